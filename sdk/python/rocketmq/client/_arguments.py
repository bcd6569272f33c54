"""Converts arguments for C. ctypes alone would cut a string at a NUL byte, and a number at 32 bits."""
from __future__ import annotations

import operator
from typing import Any

from ..exceptions import NullPointerException


def binary(value: str | bytes | bytearray | memoryview, what: str) -> bytes:
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    if value is None:
        raise NullPointerException(f'{what} is None')
    raise TypeError(f'{what} must be str or bytes, not {type(value).__name__}')


def text(value: str | bytes, what: str) -> bytes:
    encoded = binary(value, what)
    if b'\0' in encoded:
        raise ValueError(f'{what} contains a NUL byte')
    return encoded


def number(value: int, what: str) -> int:
    try:
        result = operator.index(value)
    except TypeError:
        raise TypeError(f'{what} must be an integer, not {type(value).__name__}') from None
    if not -2**31 <= result < 2**31:
        raise ValueError(f'{what} does not fit in 32 bits: {result}')
    return result


def maybe_decode(s: str | bytes) -> str:
    """Like _to_bytes(), this exists only for programs that import it from rocketmq.client."""
    if not isinstance(s, (str, bytes)):
        raise TypeError(f'expected str or bytes, not {type(s).__name__}')
    return s if isinstance(s, str) else s.decode()


def _to_bytes(s: Any) -> Any:
    return s.encode() if isinstance(s, str) else s


def require_callable(value: object, what: str) -> None:
    if not callable(value):
        raise TypeError(f'{what} must be callable, not {type(value).__name__}')
