"""Keeps programs working that call `dll` to avoid the leaks and the cut bodies of Apache's package.

Each function applies to this package's objects, and passes those that the program has created in C on to the library.
"""
from __future__ import annotations

from ctypes import string_at
from typing import Any

from ..ffi import dll
from ._client import started
from ._handle import owned
from ._message import Message

_destroy_c_message, _set_c_body = dll.DestroyMessage, dll.SetByteMessageBody


def _destroy_message(message: Any) -> Any:
    return 0 if isinstance(message, Message) else _destroy_c_message(message)


def _set_body(message: Any, body: Any, length: Any) -> Any:
    if not isinstance(message, Message):
        return _set_c_body(message, body, length)
    Message.set_body(message, string_at(body, length))
    return 0


def _replace_destroy(c_type: str) -> None:
    destroy, shut_down = getattr(dll, f'Destroy{c_type}'), getattr(dll, f'Shutdown{c_type}')

    def destroy_unless_owned(handle: Any) -> Any:
        address = getattr(handle, 'value', handle)
        if address not in owned:
            return destroy(handle)
        status = shut_down(handle)
        started.pop(address, None)
        return status

    setattr(dll, f'Destroy{c_type}', destroy_unless_owned)


def install() -> None:
    _replace_destroy('Producer')
    _replace_destroy('PushConsumer')
    vars(dll).update(DestroyMessage=_destroy_message, SetByteMessageBody=_set_body)
