"""A broker with `ioThreads`. The simulator lacks threads, OpenSSL and the watchdog."""
import contextlib
import ctypes
import os
import re
import socket
import ssl
import sys
import urllib.error
import urllib.request
from pathlib import Path

from fixture import skip, until
from pki import Certificate

sys.path.insert(0, str(Path(__file__).parents[2] / 'production/reference'))
from simple_consumer import END_STREAM, Channel, decode

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_FOR_THREADS = 17, 0x4206, 0x4207, 0x40000000
GET_RUNTIME_INFO = 28
GRPC_OK = 20000


def io_threads(server):
    """Returns the thread ids by name."""
    names = {(task / 'comm').read_text().strip(): int(task.name) for task in Path(f'/proc/{server.process.pid}/task').iterdir()}
    return {name: tid for name, tid in names.items() if name.startswith('io-')}


def split(address):
    host, port = address.split(':')
    return host, int(port)


@contextlib.contextmanager
def stopped(thread):
    libc = ctypes.CDLL(None)
    if libc.ptrace(PTRACE_SEIZE, thread, None, None) != 0:
        skip('this user cannot trace a thread')
    assert libc.ptrace(PTRACE_INTERRUPT, thread, None, None) == 0
    os.waitpid(thread, WAIT_FOR_THREADS)
    try:
        yield
    finally:
        assert libc.ptrace(PTRACE_DETACH, thread, None, None) == 0


def test_a_wrapped_transport_stays_on_the_core_thread(lab):
    server = lab.server(broker={'ioThreads': 2})
    server.prepare()
    assert 'cannot run on I/O threads' not in lab.run('check', server.dir / 'mosaic.json')
    server.config['plugins'] = {'path': [str(Path(lab.mosaic).parent / 'tests/production/reference/plugins')]}
    server.config['broker']['transport'] |= {'plugin': 'transport-allow', 'from': '127.0.0.0/8', 'inner': {'plugin': 'transport-tcp'}}
    server.prepare()
    assert ('broker.ioThreads: transport-allow+transport-tcp cannot run on I/O threads, so it stays on the core thread'
            in lab.run('check', server.dir / 'mosaic.json'))
    server.start()
    assert lab.client(server.address).ask(GET_RUNTIME_INFO)[0] == 0
    assert not io_threads(server)


def test_one_reload_serves_all_threads(lab):
    lab.require_plugin('transport-tls')
    ca, file = Certificate(lab.dir, 'Root CA'), lab.dir / 'live.pem'
    server = lab.server(broker={'ioThreads': 3})

    def install():
        return Certificate(lab.dir, 'node', issuer=ca, hosts=[server.ip]).install(file)

    def served():
        """Returns the certificates of three simultaneous connections, which have a thread each."""
        context = ssl.create_default_context(cafile=ca.pem)
        sockets = [context.wrap_socket(socket.create_connection(split(server.address), 60), server_hostname=server.ip) for _ in range(3)]
        certificates = {s.getpeercert(binary_form=True) for s in sockets}
        for s in sockets:
            s.close()
        return certificates

    server.config['broker']['transport'] |= {'plugin': 'transport-tls', 'dial': 'plain', 'reloadInterval': '1h', **install()}
    server.start()
    assert sorted(io_threads(server)) == ['io-1', 'io-2', 'io-3']
    before = served()
    install()
    server.reload()
    server.await_log('event=tls_reloaded')
    after = served()
    assert len(before) == len(after) == 1 and before != after
    server.stop()
    assert server.log.read_text().count('event=tls_reloaded') == 1


def test_each_thread_reports_its_busy_time(lab):
    server = lab.server(broker={'ioThreads': 2})
    server.config['http'] = {'listen': (http := server.new_address())}
    server.start()
    clients = [lab.client(server.address) for _ in range(2)]

    def busy_seconds():
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f'http://{http}/metrics', timeout=60) as response:
            found = re.findall(r'^mosaic_io_thread_busy_seconds_total{.*thread="(.*?)".*} (\S+)$', response.read().decode(), re.MULTILINE)
        return {thread: float(seconds) for thread, seconds in found}

    def has_grown():
        for client in clients:
            assert client.ask(GET_RUNTIME_INFO)[0] == 0
        now = busy_seconds()
        return any(now[thread] > before[thread] for thread in now) and len(set(now.values())) == 2

    before = until('a complete scrape', busy_seconds)
    assert sorted(before) == sorted(io_threads(server))
    until('each thread to have its own, growing busy time', has_grown)
    assert 'mosaicIoThreadSustainedBusyPercent' in str(clients[0].ask(GET_RUNTIME_INFO))


def test_the_watchdog_and_the_liveness_check_cover_a_blocked_thread(lab):
    server = lab.server(broker={'ioThreads': 2})
    server.config['http'] = {'listen': (http := server.new_address())}
    server.start()

    def live():
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f'http://{http}/health/live', timeout=60) as response:
                return response.status
        except urllib.error.HTTPError as error:
            return error.code

    assert live() == 200
    with stopped(io_threads(server)['io-2']):
        server.await_log('thread=io-2')
        assert live() == 503
    until('the liveness check to pass again', lambda: live() == 200)


def unread_bytes(port):
    """Returns the input that waits in the kernel for the server with this port."""
    rows = [line.split() for line in Path('/proc/net/tcp').read_text().splitlines()[1:]]
    return sum(int(row[4].split(':')[1], 16) for row in rows if row[1].endswith(f':{port:04X}'))


def test_grpc_input_stays_in_the_sockets_while_the_core_thread_is_stalled(lab):
    lab.require_plugin('gateway-grpc')
    server = lab.server(broker={'ioThreads': 1})
    gateway = server.new_address()
    server.config['broker']['gateways'] = [{'plugin': 'gateway-grpc', 'listen': gateway}]
    server.start()
    until('the topic', lambda: lab.run('admin', 'create-topic', 'T', '--queues', 1, status=(0, 1)).status == 0)
    headers = {':authority': gateway, 'content-type': 'application/grpc', 'te': 'trailers', 'x-mq-client-id': 'c'}
    request = {1: {1: {2: 'T'}, 3: {3: 'id', 6: 1}, 4: 'x'}}
    io_thread = Path(f'/proc/{server.process.pid}/task/{io_threads(server)["io-1"]}/status')

    def is_stored(channel):
        return decode(channel.call('SendMessage', request)[1][0])[1][0] == GRPC_OK

    with contextlib.ExitStack() as stack:
        channels = [Channel(stack.enter_context(socket.create_connection(split(gateway), 120)), lambda: headers) for _ in range(20)]
        until('the route', lambda: all(map(is_stored, channels)))
        with stopped(server.process.pid):
            for channel in channels * 250:  # 1 MB; the thread takes about 2,000 of these calls
                channel.open('SendMessage', request, END_STREAM)
            until('the I/O thread to stop reading',
                  lambda: 'S (sleeping)' in io_thread.read_text() and unread_bytes(split(gateway)[1]) > 200_000)
        assert all(map(is_stored, channels))
        for channel in channels:
            channel.input.close()
