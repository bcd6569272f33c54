"""Producers. Any thread can send, also in a forked child."""
from __future__ import annotations

import atexit
import weakref
from enum import IntEnum
from typing import Any, Callable, Generator, NamedTuple

from ..ffi import _Call, _Callback, _CSendResult, dll
from ._arguments import number, require_callable, text
from ._client import CalledClient, Client, log_failure, run_callback, store_result
from ._message import Message, ReceivedMessage

_UNDECIDED = 'the transaction is undecided, and the broker will check it'
_oneway_senders: weakref.WeakSet[Producer] = weakref.WeakSet()  # running, and perhaps with unsent data


class SendStatus(IntEnum):
    OK = 0
    FLUSH_DISK_TIMEOUT = 1
    FLUSH_SLAVE_TIMEOUT = 2
    SLAVE_NOT_AVAILABLE = 3


class TransactionStatus(IntEnum):
    COMMIT = 0
    ROLLBACK = 1
    UNKNOWN = 2


class SendResult(NamedTuple):
    status: SendStatus
    msg_id: str
    offset: int


class Producer(Client):
    """Sends messages between start() and shutdown(), or inside `with`. Every producer can send in order."""

    _kind = 'Producer'

    def __init__(self, group_id: str | bytes, orderly: bool = False, timeout: int | None = None,
                 compress_level: int | None = None, max_message_size: int | None = None) -> None:
        super().__init__(self._create(text(group_id, 'the group')))
        if timeout is not None:
            self.set_timeout(timeout)
        if compress_level is not None:
            self.set_compress_level(compress_level)
        if max_message_size is not None:
            self.set_max_message_size(max_message_size)

    def _create(self, group: bytes) -> Any:
        return dll.CreateProducer(group)

    def set_group(self, group_name: str | bytes) -> None:
        self._call('SetProducerGroupName', text(group_name, 'the group'))

    def set_timeout(self, timeout: int) -> None:
        """Sets the time limit of a send in milliseconds. The default is 3000."""
        self._call('SetProducerSendMsgTimeout', number(timeout, 'the timeout'))

    def set_compress_level(self, level: int) -> None:
        """Sets zlib's level for bodies of 4 KiB or more."""
        self._call('SetProducerCompressLevel', number(level, 'the compression level'))

    def set_max_message_size(self, max_size: int) -> None:
        """Sets the largest body in bytes. The default is 128 KiB."""
        self._call('SetProducerMaxMessageSize', number(max_size, 'the message size'))

    def send_sync(self, msg: Message) -> SendResult:
        """Returns when the broker has stored the message."""
        return self._request(dll.SendMessageSync, msg)

    def send_oneway(self, msg: Message) -> None:
        """Requests no response, so the message can be lost."""
        self._send(dll.SendMessageOneway, msg)
        _oneway_senders.add(self)

    def send_orderly_with_sharding_key(self, msg: Message, sharding_key: str | bytes) -> SendResult:
        """Like send_sync(), but messages with the same key go to the same queue."""
        return self._request(dll.SendMessageOrderlyByShardingKey, msg, text(sharding_key, 'the sharding key'))

    def shutdown(self) -> None:
        super().shutdown()
        _oneway_senders.discard(self)

    def _send(self, function: Callable[..., int], message: Message, *arguments: object) -> None:
        if not isinstance(message, Message):
            raise TypeError(f'the message must be a Message, not {type(message).__name__}')
        message._send(function, self._handle, *arguments)

    def _request(self, function: Callable[..., int], message: Message, *arguments: object) -> SendResult:
        result = _CSendResult()
        self._send(function, message, *arguments, result)
        return SendResult(SendStatus(result.sendStatus), result.msgId.decode(), result.offset)


@atexit.register
def _flush_oneway_sends() -> None:
    """Only a shutdown waits for the send buffers. Later exit handlers may still send, so the producer starts again."""
    for producer in list(_oneway_senders):
        if not isinstance(producer, TransactionMQProducer):  # its shutdown would also wait for a blocked checker
            producer.shutdown()
            producer.start()


def _executor(execute: Callable[[ReceivedMessage], object], interrupts: list[BaseException]) -> Generator[None, Any, None]:
    """Runs a local transaction when the library calls send(), and appends what the caller must raise again.

    A Ctrl-C during the send of the half message is raised by the next Python instruction. ctypes would swallow it at the
    start of a function, but a generator resumes inside its `try`.
    """
    try:
        call = (yield)[0]
        try:
            store_result(call, execute(ReceivedMessage(call)), TransactionStatus)
        except (Exception, GeneratorExit):
            log_failure(call, _UNDECIDED)
    except GeneratorExit:  # the half message was not sent
        raise
    except BaseException as interrupt:
        interrupts.append(interrupt)
    yield


class TransactionMQProducer(Producer, CalledClient):
    """A producer of transactions. The broker calls checker_callback(message) for each one that is undecided."""

    def __init__(self, group_id: str | bytes, checker_callback: Callable[[ReceivedMessage], TransactionStatus],
                 user_args: Any = None, timeout: int | None = None, compress_level: int | None = None,
                 max_message_size: int | None = None) -> None:
        self._checker = checker_callback
        super().__init__(group_id, False, timeout, compress_level, max_message_size)

    def _create(self, group: bytes) -> Any:
        return dll.CreateTransactionProducer(group, dll.MosaicCheck, None)

    def _on_call(self, call: _Call) -> None:
        run_callback(self._checker, call, TransactionStatus, _UNDECIDED)

    def send_message_in_transaction(self, message: Message, local_execute: Callable[[ReceivedMessage, Any], TransactionStatus],
                                    user_args: Any = None) -> SendResult:
        """Sends a half message, and lets local_execute(message, user_args) commit it or roll it back.

        If local_execute raises an exception, the transaction is undecided. An Exception is logged. Any other, such as
        KeyboardInterrupt or SystemExit, is raised again.
        """
        require_callable(local_execute, 'local_execute')
        interrupts: list[BaseException] = []
        executor = _executor(lambda half: local_execute(half, user_args), interrupts)
        next(executor)
        try:
            return self._request(dll.SendMessageTransaction, message, dll.MosaicExecute, _Callback(executor.send))
        finally:
            executor.close()
            if interrupts:
                raise interrupts.pop()
