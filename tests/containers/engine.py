"""Runs the image as a container engine would: as process 1, with a read-only root and a network of its own."""
import functools
import itertools
import json
import os
import signal
import ssl
import subprocess
import sys
import threading
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / 'tests/support'))
import waiting
from launcher import Server
from outside import Namespace
from private_hosts import PrivateHosts

DEADLINE_SECONDS = 240
UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # for the test's own servers
UNVERIFIED.check_hostname, UNVERIFIED.verify_mode = False, ssl.CERT_NONE
os.environ['PATH'] = f'{SOURCE}/build/container-tools/bin:{os.environ["PATH"]}:{SOURCE}/build/tools/usr/bin'

until = functools.partial(waiting.until, seconds=DEADLINE_SECONDS, pause=0.2)


def run(*command, **options):
    """Returns the output of a command that must succeed."""
    result = subprocess.run(command, text=True, capture_output=True, check=False, **options)
    assert result.returncode == 0, f'{" ".join(map(str, command))}: status {result.returncode}\n{result.stdout}{result.stderr}'
    return result.stdout


class Engine:
    """The test's own network is the containers' network. `outside` has no route to it.

    As a context manager, the engine prints the containers' logs after a failure."""

    GATEWAY = '10.88.0.1'

    def __init__(self, image, writable=()):
        """Each container gets its own copy of the directories in `writable`, as of the image's volumes."""
        if os.getuid() != 0:
            print('skipped: running the image needs root')
            sys.exit(77)
        self.hosts = PrivateHosts()
        self.dir, self.root = self.hosts.dir, Path(image) / 'root'
        self.image = json.loads((Path(image) / 'image.json').read_text())['Docker']['config']
        self.writable = [*(self.image.get('Volumes') or ()), *writable]
        self.containers, self.numbers = [], itertools.count(2)
        self.outside = Namespace()
        run('sh', '-ec', f'ip link add bridge0 up type bridge; ip address add {self.GATEWAY}/24 dev bridge0')

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        for container in self.containers if error else []:
            if container.log.exists():
                print(f'---- end of {container.log.name} ----\n{container.log.read_text(errors="replace")[-3000:]}')

    def volume(self, name, target):
        """Returns a named volume. Like Docker, fills an empty one from the image's directory `target`."""
        path, template = self.dir / 'volumes' / name, self.root / target.lstrip('/')
        path.mkdir(parents=True, exist_ok=True)
        if template.exists() and not any(path.iterdir()):
            run('cp', '-aT', template, path)
        return path

    def resolve(self, target):
        """Follows the image's links in a mount's target. bwrap would follow an absolute link outside the image."""
        path = Path('/')
        for name in Path(target).parts[1:]:
            file = self.root / path.relative_to('/') / name
            path /= file.readlink() if file.is_symlink() else name
        return path

    def client(self, environment=None, mounts=()):
        """Returns a container for commands in the outside network."""
        return Container(self, 'outside', environment, mounts, network=self.outside)


class Container(Server):
    stop_seconds = DEADLINE_SECONDS
    final_signal = signal.SIGKILL  # a test stops a container as its engine would; process 1 may ignore SIGTERM

    def __init__(self, engine, name, environment=None, mounts=(), user=None, network=None):
        """Each mount is (source, target, is_read_only). `user` is "UID:GID"."""
        number = next(engine.numbers)
        super().__init__(name, None, engine.dir / f'{name}.{number}.log')
        self.engine, self.ip = engine, f'10.88.0.{number}'
        self.variables = dict(item.split('=', 1) for item in engine.image['Env']) | (environment or {})
        self.user, self.mounts = user or engine.image['User'], list(mounts)
        self.mounts[:0] = [(engine.volume(f'anonymous{number}', target), target, False)
                           for target in engine.writable if target not in (mount[1] for mount in mounts)]
        self.network = network or self.connect(number)
        engine.containers.append(self)

    def connect(self, number):
        network = Namespace()
        run('ip', 'link', 'add', f'veth{number}', 'up', 'master', 'bridge0', 'type', 'veth',
            'peer', 'name', 'eth0', 'netns', str(network.holder.pid))
        run(*network.enter, 'sh', '-ec', f'ip address add {self.ip}/24 dev eth0; ip link set eth0 up'
            f'; ip route add default via {Engine.GATEWAY}')
        return network

    def wrap(self, command):
        """Returns the command line that runs `command` in a process namespace of its own."""
        engine, (uid, gid) = self.engine, self.user.split(':')
        words = [*self.network.enter, 'bwrap', '--unshare-pid', '--as-pid-1', '--unshare-uts', '--hostname', self.name,
                 '--ro-bind', engine.root, '/', '--proc', '/proc', '--dev', '/dev', '--clearenv']
        names = [(engine.dir / name, f'/etc/{name}', True) for name in ('hosts', 'nsswitch.conf')]
        for source, target, is_read_only in names + self.mounts:
            point = engine.root / target.lstrip('/')
            if not target.startswith(tuple(engine.writable)):  # there, bwrap can create it
                point.mkdir(parents=True, exist_ok=True) if Path(source).is_dir() else point.touch()
            words += ['--ro-bind' if is_read_only else '--bind', source, engine.resolve(target)]
        for name, value in self.variables.items():
            words += ['--setenv', name, value]
        return [*words, '--chdir', engine.image['WorkingDir'],
                'setpriv', '--reuid', uid, '--regid', gid, '--clear-groups', *command]

    def start(self, command):
        self.command = command
        super().start(wait=False)

    def run(self, *command):
        return run(*self.wrap(command), stdin=subprocess.DEVNULL)

    def succeeds(self, *command):
        self.check_alive()
        result = subprocess.run(self.wrap(command), capture_output=True, check=False)
        assert result.returncode not in range(129, 160), f'a signal has ended {command}: {result}'
        return result.returncode == 0

    def await_health(self, test=None):
        kind, *command = test or self.engine.image['Healthcheck']['Test']
        command = {'CMD': [], 'CMD-SHELL': ['sh', '-c']}[kind] + command
        until(f'{self.name} to be healthy', lambda: self.succeeds(*command))

    def send_signal(self, process, how):
        """Signals process 1, whose exit status bwrap passes on."""
        for child in Path(f'/proc/{process.pid}/task/{process.pid}/children').read_text().split():
            os.kill(int(child), how)


def start_broker(engine, name):
    """Starts the image's default broker, with an address that other containers can reach."""
    broker = Container(engine, name)
    broker.variables['MOSAIC__BROKER__ADDRESS'] = f'{broker.ip}:10911'
    broker.start(engine.image['Cmd'])
    broker.await_health()
    return broker


class Sender:
    """Sends numbered messages until finish(). Each must be acknowledged, after retries if necessary."""

    def __init__(self, client, topic):
        self.topic, self.bodies, self.is_done = topic, [], threading.Event()
        command = client.wrap(['mosaic', 'produce', topic, '--timeout', str(DEADLINE_SECONDS), '--quiet'])
        self.process = subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        self.thread = threading.Thread(target=self.feed, daemon=True)
        self.thread.start()

    def feed(self):
        with self.process.stdin as lines:
            while not self.bodies or not self.is_done.wait(0.05):
                self.bodies.append(f'message {len(self.bodies)}')
                print(self.bodies[-1], file=lines, flush=True)

    def finish(self):
        """Returns the bodies."""
        self.is_done.set()
        self.thread.join()
        assert self.process.wait() == 0, 'a send failed'
        return self.bodies


def expect_messages(client, topic, bodies):
    """Reads the topic until it has delivered all `bodies`. Retried sends can add duplicates."""
    missing = set(bodies)
    client.start(['mosaic', 'consume', topic, '--from', 'first', '--format', '%b\\n'])
    until(f'{client.name} to receive {len(missing)} messages',
          lambda: client.check_alive() or missing <= set(client.log.read_text().splitlines()))
    client.stop()
    client.log.unlink()
