"""Messages. They own no C memory, so they can be kept, shared between threads and pickled."""
from __future__ import annotations

from ctypes import string_at
from typing import Any, Callable

from ..consts import MessageProperty
from ..exceptions import MallocFailed, ffi_check
from ..ffi import _Call, dll
from ._arguments import binary, number, text


def _property_name(name: str | bytes | MessageProperty) -> bytes:
    return text(name.value if isinstance(name, MessageProperty) else name, 'the property name')


class Message:
    """A message to send. A str is encoded as UTF-8. Only the body may contain NUL bytes."""

    def __init__(self, topic: str | bytes) -> None:
        self.__topic = b'' if topic is None else text(topic, 'the topic')
        self.__body = b''
        self.__properties: dict[bytes, bytes] = {}

    def set_keys(self, keys: str | bytes) -> None:
        """Sets the keys for queries, separated by spaces."""
        self.__properties[b'KEYS'] = text(keys, 'the key')

    def set_tags(self, tags: str | bytes) -> None:
        self.__properties[b'TAGS'] = text(tags, 'the tag')

    def set_body(self, body: str | bytes | bytearray | memoryview) -> None:
        encoded = binary(body, 'the body')
        number(len(encoded), 'the length of the body')
        self.__body = encoded

    def set_property(self, key: str | bytes | MessageProperty, value: str | bytes) -> None:
        self.__properties[_property_name(key)] = text(value, 'the property value')

    def set_delay_time_level(self, delay_time_level: int) -> None:
        self.__properties[b'DELAY'] = b'%d' % number(delay_time_level, 'the delay level')

    @property
    def _handle(self) -> object:
        """For the functions of _workarounds.py. A program may clear it after destroying the message."""
        return self

    @_handle.setter
    def _handle(self, value: object) -> None:
        pass

    def _pass_to(self, function: Callable[..., int], producer: int, *arguments: Any) -> None:
        """Calls one of the C send functions with a temporary CMessage."""
        body, handle = self.__body, dll.CreateMessage(self.__topic)
        try:
            if not handle:
                raise MallocFailed('out of memory')
            ffi_check(dll.SetByteMessageBody(handle, body, len(body)))
            for name, value in self.__properties.copy().items():
                ffi_check(dll.SetMessageProperty(handle, name, value))
            ffi_check(function(producer, handle, *arguments))
        finally:
            dll.DestroyMessage(handle)


class ReceivedMessage:
    """A message for a callback. It stays valid afterwards. Timestamps are milliseconds since 1970."""

    # With values, because unittest.mock looks for them in the class.
    topic: str = ''
    id: str = ''
    tags: bytes = b''
    keys: bytes = b''
    body: bytes = b''
    delay_time_level: int = 0
    queue_id: int = 0
    reconsume_times: int = 0
    store_size: int = 0
    born_timestamp: int = 0
    store_timestamp: int = 0
    queue_offset: int = 0
    commit_log_offset: int = 0
    prepared_transaction_offset: int = 0

    def __init__(self, call: _Call) -> None:
        strings = call.properties[:2 * call.n_properties] if call.n_properties else []
        self.__properties: dict[bytes, bytes] = dict(zip(strings[::2], strings[1::2]))
        self.topic = call.topic.decode(errors='replace')
        self.id = call.id.decode(errors='replace')
        self.tags = self.__properties.get(b'TAGS', b'')
        self.keys = self.__properties.get(b'KEYS', b'')
        self.body = string_at(call.body, call.body_bytes) if call.body_bytes else b''
        self.delay_time_level = call.delay_level
        self.queue_id = call.queue_id
        self.reconsume_times = call.reconsume_times
        self.store_size = call.store_bytes
        self.born_timestamp = call.born_ms
        self.store_timestamp = call.store_ms
        self.queue_offset = call.queue_offset
        self.commit_log_offset = call.log_offset
        self.prepared_transaction_offset = call.prepared_offset

    def get_property(self, prop: str | bytes | MessageProperty) -> bytes:
        """Returns b'' if the message lacks the property."""
        return self.__properties.get(_property_name(prop), b'')

    def __getitem__(self, key: str | bytes | MessageProperty) -> bytes:
        return self.get_property(key)

    def __bytes__(self) -> bytes:
        return self.body

    def __str__(self) -> str:
        return self.body.decode(errors='replace')

    def __repr__(self) -> str:
        return f'<ReceivedMessage topic={self.topic!r} id={self.id!r} body={self.body!r}>'
