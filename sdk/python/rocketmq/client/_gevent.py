"""Callbacks run on real threads, also after gevent has replaced Python's threads with greenlets."""
from __future__ import annotations

import _thread
import sys
from typing import Callable


def prepare_for_callbacks() -> None:
    """Creates the hub of this thread. A callback can hang if it creates gevent's first hub at the same time."""
    if 'gevent.monkey' in sys.modules:
        sys.modules['gevent'].get_hub()


def start_real_thread(function: Callable[[], None]) -> None:
    """A greenlet that a callback starts would never run after the callback has returned."""
    monkey = sys.modules.get('gevent.monkey')
    start = monkey.get_original('_thread', 'start_new_thread') if monkey else _thread.start_new_thread
    start(function, ())
