"""Producers, consumers and messages, with the API of rocketmq-client-python 2.0.0."""
from ..consts import MessageProperty
from ..exceptions import NullPointerException, ffi_check
from ..ffi import MessageModel, dll
from . import _workarounds
from ._arguments import _to_bytes, maybe_decode  # noqa: F401 (programs import it)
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
           'dll', 'ffi_check', 'maybe_decode']

# Pickles and logs name a class by its module.
for _class in (ConsumeStatus, Message, Producer, PushConsumer, ReceivedMessage, SendResult, SendStatus,
               TransactionMQProducer, TransactionStatus):
    _class.__module__ = __name__
_workarounds.install()
