"""Fails a Python test for errors that cannot reach its main thread.

Python only prints an exception that ends a thread, a mock server's request handler, a finalizer or an atexit
function, and still exits with status 0. After this module has been imported, such an exception makes the status 1.
"""
import atexit
import os
import socketserver
import sys
import threading
import traceback

from remoting import NO_RESPONSE
from waiting import Failure

_errors = []


def check():
    """Raises Failure if such an error has occurred."""
    if _errors:
        raise Failure('\n'.join(_errors))


def _record(place, error):
    _errors.append(f'{place} raised {type(error).__name__}: {error}'.splitlines()[0])  # first, because printing takes time
    traceback.print_exception(error)


def _on_thread_exception(arguments):
    if arguments.exc_type is not SystemExit or arguments.exc_value.code:
        _record('a thread', arguments.exc_value)


def _on_handler_exception(*_):
    error = sys.exc_info()[1]
    if not isinstance(error, NO_RESPONSE):  # a client may disconnect at any time
        _record("a mock server's handler", error)


def _on_unraisable(arguments):
    _record('a finalizer or an atexit function', arguments.exc_value)


def _exit_if_failed():
    if _errors:
        sys.stdout.flush()
        print(*_errors, sep='\n', file=sys.stderr, flush=True)
        os._exit(1)  # an atexit function has no other way to change the status


threading.excepthook = _on_thread_exception
socketserver.BaseServer.handle_error = _on_handler_exception
sys.unraisablehook = _on_unraisable
atexit.register(_exit_if_failed)  # runs after the functions that are registered later
