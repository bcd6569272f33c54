"""A broker with `ioThreads`. The simulator lacks threads, OpenSSL and the watchdog."""
import ctypes
import os
import socket
import ssl
import urllib.error
import urllib.request
from pathlib import Path

from fixture import skip, until
from pki import Certificate

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_FOR_THREADS = 17, 0x4206, 0x4207, 0x40000000
GET_RUNTIME_INFO = 28


def io_threads(server):
    """Returns the thread ids by name."""
    names = {(task / 'comm').read_text().strip(): int(task.name) for task in Path(f'/proc/{server.process.pid}/task').iterdir()}
    return {name: tid for name, tid in names.items() if name.startswith('io-')}


def split(address):
    host, port = address.split(':')
    return host, int(port)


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
    libc, thread = ctypes.CDLL(None), io_threads(server)['io-2']
    if libc.ptrace(PTRACE_SEIZE, thread, None, None) != 0:
        skip('this user cannot trace a thread')
    assert libc.ptrace(PTRACE_INTERRUPT, thread, None, None) == 0
    os.waitpid(thread, WAIT_FOR_THREADS)
    try:
        server.await_log('thread=io-2')
        assert live() == 503
    finally:
        assert libc.ptrace(PTRACE_DETACH, thread, None, None) == 0
    until('the liveness check to pass again', lambda: live() == 200)
