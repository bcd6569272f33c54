"""Producers, consumers and messages, with the API of rocketmq-client-python 2.0.0."""
from ..consts import MessageProperty
from ..exceptions import NullPointerException, ffi_check
from ..ffi import MessageModel, dll
from ._consumer import ConsumeStatus, PushConsumer
from ._message import Message, ReceivedMessage
from ._producer import (
    Producer,
    SendResult,
    SendStatus,
    TransactionMQProducer,
    TransactionStatus,
)

__all__ = ['ConsumeStatus', 'Message', 'MessageModel', 'MessageProperty', 'NullPointerException', 'Producer',
           'PushConsumer', 'ReceivedMessage', 'SendResult', 'SendStatus', 'TransactionMQProducer', 'TransactionStatus',
           'dll', 'ffi_check']
