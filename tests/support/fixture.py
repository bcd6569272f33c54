"""The fixture for tests with real processes; see "Writing a test" in CONTRIBUTING.md.

tests/process/run passes a new Lab to each case. After the case, the Lab sends SIGTERM to all its servers.
The case fails if a server had exited by itself, if a server exits with a status other than 0, or if a thread has
raised an exception. A case therefore calls kill() or await_exit() on a server that cannot stop normally.
"""
import ctypes
import errno
import os
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent.parent / 'failover'))
import group
import launcher
import rig
from ports import free_port
from waiting import Failure, until

__all__ = ['Failure', 'Lab', 'Skipped', 'skip', 'until']

COMMAND_SECONDS = 120
SYS_IO_URING_SETUP = 425  # on x86-64 and 64-bit Arm


class Skipped(BaseException):
    """Ends a case that this machine cannot run. `except Exception` does not catch it."""


def skip(reason):
    raise Skipped(reason)


def has_io_uring():
    """A kernel that allows the call rejects only its null pointer."""
    ctypes.CDLL(None, use_errno=True).syscall(SYS_IO_URING_SETUP, 1, None)
    return ctypes.get_errno() == errno.EFAULT


def merged(defaults, changes):
    """Returns the defaults with the changes applied at every level. The value None removes a key."""
    result = dict(defaults)
    for key, value in changes.items():
        if value is None:
            result.pop(key, None)
        elif isinstance(value, dict) and isinstance(result.get(key, {}), dict):
            result[key] = merged(result.get(key, {}), value)
        else:
            result[key] = value
    return result


class Output(str):
    """A command's standard output followed by its standard error. Also has `stdout`, `stderr` and `status`."""

    def __new__(cls, result):
        output = super().__new__(cls, result.stdout + result.stderr)
        output.stdout, output.stderr, output.status = result.stdout, result.stderr, result.returncode
        return output


class Server(rig.Server):
    """`mosaic run` in the directory `dir`, with its own loopback address `ip`. Its ports survive a restart.

    `address` is the broker's HOST:PORT, `namesrv` is the NameServer's, and new_address() reserves another.
    Each start() writes the dictionary `config` to mosaic.json. launcher.Server has the other methods."""

    def __init__(self, lab, name, sections):
        super().__init__(lab, name)
        self.namesrv = self.new_address()
        defaults = {
            'namesrv': {'listen': self.namesrv, 'kvConfig': 'kv.json'},
            'broker': {'transport': {'listen': self.address}, 'retention': {'diskForce': 0},
                       'store': {'dir': 'store', 'segment': '8MiB'}}}
        if sections.get('namesrv', {}) is None and (others := lab.namesrv_addresses()):
            defaults['broker']['namesrv'] = others
        self.config = merged(defaults, sections)

    def reload(self):
        """Writes `config` and sends SIGHUP. Does not wait for the result."""
        self.prepare()
        self.process.send_signal(signal.SIGHUP)


class Lab(rig.Lab):
    """The servers, commands and connections of one case. `dir` is its scratch directory, and `mosaic` the program."""

    def __init__(self, mosaic):
        super().__init__(mosaic)
        self.environment = {**os.environ, 'HOME': str(self.dir)}  # of commands; a case may add credentials
        self.clients, self.groups = [], []

    # ---- servers ----

    def server(self, name=None, **sections):
        """Returns a server that has not been started: by default, a NameServer and a broker in one process.

        Each keyword is a section of the configuration, and is merged into the defaults. With broker=None, the process
        is only a NameServer. With namesrv=None, it is only a broker, and registers with the lab's NameServers."""
        return Server(self, name or f'server{len(self.servers)}', sections)

    def start(self, name=None, **sections):
        """Like server(), but also starts the server and waits until it is ready, and its broker has registered."""
        server = self.server(name, **sections)
        server.start()
        if 'namesrv' not in server.config:  # otherwise, readiness includes the registration
            for address in server.config['broker'].get('namesrv', []):
                server.await_log(f'event=nameserver_registered address={address} ')
        return server

    def start_group(self, replicas=3, namesrvs=1, **broker):
        """Starts NameServers with coord-raft and a broker group with automatic failover; returns a group.Group.

        The keywords are merged into each replica's `broker` section. On return, all replicas are in sync,
        and the topic group.TOPIC has one queue with at least one message."""
        self.require_plugin('coord-raft')
        self.start_coordinator('raft', namesrvs)
        brokers = group.Group(self, [group.Replica(self, f'replica{i}', i) for i in range(replicas)])
        self.groups.append(brokers)
        for replica in brokers.replicas:
            replica.config = merged(replica.config, {'broker': broker})
            replica.start()
        until('the topic', lambda: self.run('admin', 'create-topic', group.TOPIC, '--queues', 1, status=(0, 1)).status == 0)
        brokers.await_health()
        return brokers

    def namesrv_addresses(self):
        return [server.config['namesrv']['listen'] for server in self.servers if 'namesrv' in server.config]

    def require_plugin(self, name):
        """Skips the case if the plugin is not built, or cannot run on this machine."""
        if not (Path(self.mosaic).parent / 'plugins' / f'{name}.so').exists():
            skip(f'{name} is not built')
        if name == 'store-uring' and not has_io_uring():
            skip('this machine has no io_uring')

    # ---- commands and clients ----

    def run(self, *words, status=0, stdin='', env=None):
        """Runs `mosaic WORDS...` in `dir`, with the lab's NameServers in NAMESRV_ADDR, and returns its Output.

        Fails unless the exit status is `status`, or one of them if it is a tuple. `env` adds variables."""
        words = [str(word) for word in words]
        result = subprocess.run([self.mosaic, *words], cwd=self.dir, env=self._environment(env), input=stdin, text=True,
                                errors='replace', capture_output=True, timeout=COMMAND_SECONDS, check=False)
        launcher.require_status(f'mosaic {" ".join(words)}', result.returncode, status, Output(result))
        return Output(result)

    def spawn(self, *words, env=None):
        """Starts `mosaic WORDS...` like run(), but returns a launcher.Server at once. Its `log` has the output."""
        name = f'{words[0]}{len(self.servers)}'
        command = launcher.Server(name, self.dir, self.dir / f'{name}.log')
        command.command, command.environment = [self.mosaic, *map(str, words)], self._environment(env)
        command.config = {}
        self.servers.append(command)
        command.start(wait=False)
        return command

    def client(self, address):
        """Returns a remoting.Client for HOST:PORT, which is closed after the case."""
        self.clients.append(rig.Connection(address))
        return self.clients[-1]

    def _environment(self, additions):
        # Without a NameServer, an unused port keeps the command away from the default address.
        addresses = self.namesrv_addresses() or [f'127.0.0.1:{free_port()}']
        return {**self.environment, 'NAMESRV_ADDR': ';'.join(addresses), **(additions or {})}

    # ---- teardown ----

    def finish(self):
        for brokers in self.groups:
            brokers.stop.set()
        for client in self.clients:
            client.close()
        super().finish()
