"""A test on the Python launcher, or a case for the fixture: starts a server and applies $ACTIONS to it; see selftest."""
import atexit
import os
import shutil
import signal
import socket
import socketserver
import sys
import tempfile
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
import launcher


def raise_error(*_):
    raise ValueError('on purpose')


def in_thread(function, *arguments):
    thread = threading.Thread(target=function, args=arguments)
    thread.start()
    thread.join()


def fail_in_handler():
    with socketserver.TCPServer(('127.0.0.1', 0), raise_error) as mock, socket.create_connection(mock.server_address):
        mock.handle_request()


def apply_actions(server):
    server.stop_seconds = int(os.environ['STOP_LIMIT_MS']) / 1000
    actions = {
        'kill': server.kill, 'await': lambda: server.await_exit(0), 'start': server.start,
        'thread': lambda: in_thread(raise_error), 'thread_exit': lambda: in_thread(sys.exit, 'on purpose'),
        'handler': fail_in_handler, 'finalizer': type('Finalized', (), {'__del__': raise_error})}
    for action in os.environ['ACTIONS'].split():
        if action in actions:
            actions[action]()
        else:
            server.process.send_signal(signal.Signals[f'SIG{action}'])
            os.waitid(os.P_PID, server.process.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT)


def test_on_the_fixture(lab):
    apply_actions(lab.start())
    if 'COMMAND_STATUS' in os.environ:
        lab.run('consume', status=int(os.environ['COMMAND_STATUS']))


if __name__ == '__main__':
    directory = Path(tempfile.mkdtemp())
    atexit.register(shutil.rmtree, directory)
    plain = launcher.Server('broker', directory, directory / 'log')
    plain.use_config(Path(os.environ['MOSAIC_BUILD'], 'mosaic'), {})
    plain.start()
    apply_actions(plain)
