"""Real NameServers, etcd members and brokers on this machine."""
import atexit
import functools
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).parent.parent / 'support'))
import failures
import launcher
import remoting
import waiting
from launcher import free_port
from waiting import Failure

READ_RECORD, SWAP_RECORD, GET_COORDINATOR = 700010, 700011, 700012
OK, CONFLICT, NOT_LEADER = 0, 2001, 2007
DEADLINE_SECONDS = 90
signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the servers are stopped

until = functools.partial(waiting.until, seconds=DEADLINE_SECONDS, pause=0.02, max_pause=0.5)


def percentiles(seconds):
    s = sorted(seconds)
    return f'median {s[len(s) // 2]:.2f} s, p99 {s[len(s) * 99 // 100]:.2f} s, maximum {s[-1]:.2f} s'


class Connection(remoting.Client):
    """The default timeout allows for a busy machine. Pass a short one if the server may be paused."""

    def __init__(self, address, timeout=30):
        super().__init__(address, timeout)


class Server(launcher.Server):
    """A process with its own directory and loopback address.

    On 127.0.0.1, another test's outgoing connection could take the port while the server is down."""

    stop_seconds = DEADLINE_SECONDS

    def __init__(self, lab, name):
        super().__init__(name, lab.dir / name, lab.dir / f'{name}.log')
        self.lab = lab
        self.dir.mkdir()
        self.ip = '127.' + '.'.join(str(random.SystemRandom().randrange(1, 255)) for _ in range(3))
        self.address = self.new_address()
        self.config = {}
        self.wrapper = []  # a command that runs the server's command
        lab.servers.append(self)

    def new_address(self):
        return f'{self.ip}:{free_port()}'

    def prepare(self):
        """Sets the command before each start, because tests change the configuration and the program."""
        self.use_config(self.lab.mosaic, self.config)

    def wrap(self, command):
        return [*self.wrapper, *command]

    def start(self, wait=True):
        self.prepare()
        super().start(wait)

    def erase(self):
        shutil.rmtree(self.dir)
        self.dir.mkdir()


class Etcd(Server):
    final_signal = signal.SIGKILL  # its stop is not under test

    def __init__(self, lab, name):
        super().__init__(lab, name)
        self.url, self.peer_url, self.flags = f'http://{self.address}', f'http://{self.new_address()}', []

    def start(self, wait=False):
        super().start(wait=False)  # a member is ready only when it has a quorum

    def prepare(self):
        members = ','.join(f'{e.name}={e.peer_url}' for e in self.lab.etcds)
        self.command = [
            'etcd', '--name', self.name, '--data-dir', 'data', '--initial-cluster', members,
            '--listen-client-urls', self.url, '--advertise-client-urls', self.url,
            '--listen-peer-urls', self.peer_url, '--initial-advertise-peer-urls', self.peer_url,
            '--heartbeat-interval', '50', '--election-timeout', '500', *self.flags]
        self.environment = {'PATH': os.environ['PATH']}


class NameServer(Server):
    def __init__(self, lab, name, coordinator):
        super().__init__(lab, name)
        if coordinator['plugin'] == 'coord-raft':
            coordinator = {'dir': 'raft', 'address': self.new_address(), **coordinator}
        self.config = {'namesrv': {'listen': self.address, 'kvConfig': 'kv.json', 'coordinator': coordinator}}

    def state(self):
        code, _, body = Connection(self.address).ask(GET_COORDINATOR)
        return json.loads(body)['state'] if code == OK else None

    def read(self, name):
        """Returns the record's bytes, or None if the coordinator is unavailable."""
        code, _, body = Connection(self.address).ask(READ_RECORD, brokerName=name)
        return body if code == OK else None

    def swap(self, name, old, new):
        return Connection(self.address).ask(SWAP_RECORD, old + new, brokerName=name, expectedBytes=len(old))[0]


class Lab:
    """The servers of one test. As a context manager, it stops and checks them, and prints their logs after a failure."""

    def __init__(self, mosaic):
        self.mosaic = str(Path(mosaic).resolve())
        self.dir = Path(tempfile.mkdtemp(prefix='mosaic-failover-'))
        self.servers, self.namesrvs, self.etcds = [], [], []

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        try:
            if not error:
                self.finish()
        except Failure as failure:
            error = failure
            raise
        finally:
            self.clean_up(error)

    def finish(self):
        launcher.stop_together(self.servers)
        failures.check()

    def clean_up(self, error):
        for server in self.servers:
            process, server.process = server.process, None
            if process:
                process.kill()
                process.wait()
        if error and os.environ.get('MOSAIC_KEEP'):
            print(f'the logs and data are in {self.dir}')
            return
        for server in self.servers if error else []:
            if server.log.exists():
                print(f'---- end of {server.log.name} ----\n{server.log.read_text(errors="replace")[-3000:]}')
        atexit.register(shutil.rmtree, self.dir, ignore_errors=True)

    def start_coordinator(self, engine, n=3, **options):
        """Starts n NameServers and, for the engine `etcd`, n etcd members."""
        if engine == 'etcd':
            self.etcds = [Etcd(self, f'etcd{i}') for i in range(n)]
            options['urls'] = ';'.join(e.url for e in self.etcds)
        self.namesrvs = [NameServer(self, f'ns{i}', {'plugin': f'coord-{engine}', **options}) for i in range(n)]
        for server in self.etcds + self.namesrvs:
            server.start()
        if engine == 'raft':
            self.run('admin', 'coordinator', 'form', '--all')
        self.await_coordinator()

    def await_coordinator(self):
        until('all NameServers to serve reads',
              lambda: self.check_alive() or all(n.state() in ('leader', 'follower') for n in self.namesrvs))

    def leader(self):
        return until('a leader', lambda: next((n for n in self.namesrvs if n.process and n.state() == 'leader'), None))

    def check_alive(self):
        for server in self.servers:
            server.check_alive()

    def run(self, *words, namesrvs=None, status=0):
        """Runs a command of the program against the NameServers and returns its output. Only a crash fails status=None."""
        addresses = ';'.join(n.address for n in namesrvs or self.namesrvs)
        result = subprocess.run([self.mosaic, *words, '--namesrv', addresses], text=True, check=False,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        launcher.require_status(f'mosaic {" ".join(words)}', result.returncode, status, result.stdout)
        return result.stdout


def require_engine(mosaic, engine):
    """Ends the test as skipped if the plugin is not built or etcd is not installed."""
    if not (Path(mosaic).parent / 'plugins' / f'coord-{engine}.so').exists():
        print(f'skipped: coord-{engine} is not built')
        sys.exit(77)
    if engine == 'etcd' and not shutil.which('etcd'):
        print('skipped: etcd is not on PATH')
        sys.exit(77)


def record(version, token=0):
    """Returns a valid group record without replicas."""
    return json.dumps({'version': version, 'term': token, 'epoch': 0, 'master': 0, 'replicas': [],
                       'inSync': []}).encode()
