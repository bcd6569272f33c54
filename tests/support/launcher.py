"""Starts `mosaic run`, and servers that are compared with it, for tests in Python."""
import atexit
import contextlib
import os
import select
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from ports import free_port

__all__ = ['fail', 'free_port', 'launch']

TIMEOUT_SECONDS = 300  # the benchmarks recover large stores


def launch(command, log, wait=True, cwd=None, env=None):
    """Starts the command, appends its output to the file `log` and returns its subprocess.Popen.

    With `wait`, returns when the process has reported READY=1, as Mosaic does for systemd. If it exits
    or times out before that, the test ends with the log. The process is killed when the test exits.
    """
    env = dict(env or os.environ)
    with contextlib.ExitStack() as stack:
        if wait:
            env['NOTIFY_SOCKET'] = stack.enter_context(tempfile.TemporaryDirectory()) + '/notify'
            notify = stack.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
            notify.bind(env['NOTIFY_SOCKET'])
        output = stack.enter_context(open(log, 'a'))
        process = subprocess.Popen(command, cwd=cwd, env=env, stdout=output, stderr=output)
        atexit.register(_kill, process)
        if wait and not _becomes_ready(process, notify):
            fail(f'{" ".join(map(str, command))} did not become ready', log)
    return process


def fail(message, log):
    """Ends the test with the message and the end of the log."""
    sys.exit(f'{message}\n---- end of {log} ----\n{Path(log).read_text(errors="replace")[-4000:]}')


def _becomes_ready(process, notify):
    deadline = time.monotonic() + TIMEOUT_SECONDS
    with open(os.pidfd_open(process.pid), 'rb', buffering=0) as exited:
        while notify in select.select([notify, exited], [], [], max(deadline - time.monotonic(), 0))[0]:
            if b'READY=1' in notify.recv(4096):
                return True
    return False


def _kill(process):
    process.kill()  # does nothing if the process has exited
    process.wait()
