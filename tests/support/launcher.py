"""Starts `mosaic run`, and servers that are compared with it, for tests in Python."""
import atexit
import contextlib
import json
import os
import re
import select
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from ports import free_port
from waiting import Failure, until

__all__ = ['Server', 'await_log', 'fail', 'free_port', 'launch', 'require_status', 'stop_together']

TIMEOUT_SECONDS = 300  # the benchmarks recover large stores
LOG_CHARACTERS = 16000  # enough for a sanitizer's report


def enter_context(case, manager):
    """Replaces TestCase.enterContext(), which the Python 3.10 of Ubuntu 22.04 lacks."""
    stack = contextlib.ExitStack()
    case.addCleanup(stack.close)
    return stack.enter_context(manager)


if sys.version_info < (3, 11):  # noqa: UP036
    import unittest
    unittest.TestCase.enterContext = enter_context


class Server:
    """A command that a test starts, stops and restarts in a directory. stop() sets `process` to None."""

    stop_seconds = 120  # None: no limit

    def __init__(self, name, directory, log):
        self.name, self.dir, self.log = name, directory, log
        self.command = self.environment = self.process = None

    def use_config(self, program, config, file='mosaic.json'):
        """Writes the configuration file, and sets the command to `program run file`."""
        Path(self.dir, file).write_text(json.dumps(config))
        self.command = [program, 'run', file]

    def start(self, wait=True):
        self.process = launch(self.wrap(self.command), self.log, wait, self.dir, self.environment)

    def wrap(self, command):
        """Returns the command line to run. A subclass can put the command into a namespace."""
        return command

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def check_alive(self):
        """Fails if the process has exited without stop()."""
        if (process := self.process) and process.poll() is not None:
            raise Failure(_with_log(f'{self.name} ended by itself with status {process.returncode}', self.log))

    def stop(self, how=signal.SIGTERM):
        """Requires exit status 0 after SIGTERM, so that a sanitizer's finding fails the test."""
        self.check_alive()
        process, self.process = self.process, None
        if process and self.end(process, how) != 0 and how == signal.SIGTERM:
            raise Failure(_with_log(f'{self.name} stopped with status {process.returncode}', self.log))

    def end(self, process, how):
        """Sends the signal and returns the exit status."""
        process.send_signal(how)
        return self._wait(process)

    def await_exit(self, status):
        """Waits until the process exits by itself, and requires that status. -N means signal N."""
        process, self.process = self.process, None
        if self._wait(process) != status:
            raise Failure(_with_log(f'{self.name} exited with status {process.returncode}, not {status}', self.log))

    def _wait(self, process):
        try:
            return process.wait(self.stop_seconds)
        except subprocess.TimeoutExpired:
            raise Failure(_with_log(f'{self.name} did not stop within {self.stop_seconds} s', self.log)) from None

    def kill(self):
        self.stop(signal.SIGKILL)

    def await_log(self, text, count=1):
        await_log(self.log, text, count)

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def paused(self):
        """Enters the block only when the pause has taken effect."""
        self.pause()
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        try:
            yield
        finally:
            self.resume()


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
        process = subprocess.Popen(command, cwd=cwd, env=env, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        atexit.register(_kill, process)
        if wait and not _becomes_ready(process, notify):
            fail(f'{" ".join(map(str, command))} did not become ready', log)
    return process


def stop_together(servers):
    """Like stop() for each server, but signals all of them first. A master then has no successor to wait for."""
    running = [server for server in servers if server.process]
    for server in running:
        server.check_alive()
    for server in running:
        server.process.terminate()
        server.resume()
    for server in running:
        server.await_exit(0)


def require_status(command, actual, expected, output):
    """Fails unless a command's exit status is `expected`: a number, a tuple of numbers, or None for any but a signal."""
    if not (actual >= 0 if expected is None else actual in (expected if isinstance(expected, tuple) else [expected])):
        raise Failure(f'{command}: status {actual}, expected {"no signal" if expected is None else expected}\n{output}')


def await_log(log, text, count=1):
    """Waits until `count` lines of the file contain the text."""
    try:
        until(f'"{text}" in the log', lambda: len(re.findall(re.escape(text) + '.*', log.read_text())) >= count)
    except Failure as failure:
        raise Failure(_with_log(failure, log)) from None


def fail(message, log):
    """Ends the test with the message and the end of the log."""
    sys.exit(_with_log(message, log))


def _with_log(message, log):
    return f'{message}\n---- end of {log} ----\n{Path(log).read_text(errors="replace")[-LOG_CHARACTERS:]}'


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
