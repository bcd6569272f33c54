"""Fails a Python test for errors that cannot reach its main thread.

Python only prints an exception that ends a thread, a finalizer or an atexit function, and still exits with status 0.
After this module has been imported, such an exception makes the exit status 1.
"""
import atexit
import os
import sys
import threading

from waiting import Failure

_errors = []


def check():
    """Raises Failure if such an error has occurred."""
    if _errors:
        raise Failure('\n'.join(_errors))


def _on_thread_exception(arguments):
    if arguments.exc_type is SystemExit and not arguments.exc_value.code:
        return
    # First, because printing takes time. The default hook prints nothing for sys.exit("message").
    _errors.append(f'a thread raised {arguments.exc_type.__name__}: {arguments.exc_value}')
    threading.__excepthook__(arguments)


def _on_unraisable(arguments):
    _errors.append(f'a finalizer raised {arguments.exc_type.__name__}: {arguments.exc_value}')
    sys.__unraisablehook__(arguments)


def _exit_if_failed():
    if _errors:
        sys.stdout.flush()
        print(*_errors, sep='\n', file=sys.stderr, flush=True)
        os._exit(1)  # an atexit function has no other way to change the status


threading.excepthook = _on_thread_exception
sys.unraisablehook = _on_unraisable
atexit.register(_exit_if_failed)  # runs after the functions that are registered later
