"""A site is a set of hosts in the lab (examples/clusters/lab.sh) that share NameServers, users and a CA."""
import contextlib
import json
import os
import re
import select
import signal
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import launcher
import remoting
from waiting import Failure

ROOT = Path(__file__).resolve().parents[3]
PATIENCE_SECONDS = int(os.environ.get('PATIENCE_SECONDS', '180'))
PULL_MESSAGE, QUERY_CONSUMER_OFFSET, GET_MAX_OFFSET, GET_MIN_OFFSET, GET_ROUTE, GET_BROKER_CLUSTER_INFO = 11, 14, 30, 31, 105, 106
QUERY_NOT_FOUND = 22
TIMED_OUT = re.compile('timed out|the time is over|still does not respond')
FAILURES = Failure, *remoting.NO_RESPONSE


def lab(*words):
    subprocess.run(['bash', '-ec', '. "$0"; "$@"', ROOT / 'examples/clusters/lab.sh', *words], check=True)


@contextlib.contextmanager
def silent_dns():
    """Suspends the lab's DNS server, so that each lookup waits for its timeout. That includes the test's own lookups."""
    pid = int(Path('lab/dns.pid').read_text())
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def require(condition, problem):
    if not condition:
        raise Failure(problem)


def require_none(problems):
    problems = list(problems)
    require(not problems, '\n'.join(problems[:30]))


def eventually(action, *arguments, **options):
    """Repeats the action until it does not fail, and returns its result.

    Use it only to wait for a state, or while a step disturbs the cluster."""
    began = time.monotonic()
    while True:
        try:
            return action(*arguments, **options)
        except FAILURES:
            for host in Host.all:
                host.check_alive()
            if (waited := time.monotonic() - began) > PATIENCE_SECONDS:
                raise
        time.sleep(min(0.2 + waited / 5, 5))


def unless_slow(action):
    """Returns the action's result. The tools' timeouts are fixed, so a timeout, and no other failure, gets a second attempt.

    The action must change nothing. A repeated change may find its work done, and so hide a first attempt that hangs."""
    try:
        return action()
    except Failure as failure:
        if not TIMED_OUT.search(str(failure)):
            raise
        print(f'  repeated after a timeout: {failure}')
    return action()


def in_parallel(action, items, threads=8):
    with ThreadPoolExecutor(threads) as pool:
        return list(pool.map(action, items))


class Host(launcher.Server):
    """A machine with one Mosaic process. `generated` is the directory from `mosaic init` that has its files."""

    all = ()

    def __init__(self, name, generated):
        if not Path(name).exists():
            lab('lab_add_host', name)
        super().__init__(name, Path(name).resolve(), Path(name, 'mosaic.log').resolve())
        self.file, self.store = self.dir / 'etc/mosaic.json', self.dir / f'mosaic-data/{name}/broker'
        self.command = ['mosaic', 'run', str(self.file)]
        self.kept = {}  # open connections, by port
        self.intact = {}  # the content of each damaged file
        self.deploy(generated)
        Host.all += (self,)

    def deploy(self, generated):
        (self.dir / 'etc.new').symlink_to(Path(generated, 'hosts', self.name).resolve())
        (self.dir / 'etc.new').replace(self.dir / 'etc')

    def wrap(self, command):
        return ['setsid', 'nsenter', '--net', '--target', (self.dir / 'network.pid').read_text().strip(), *command]

    def connection(self, site, port=10911):
        """Returns the administrator's connection. It stays open, because TLS handshakes are most of the test's cost."""
        if port not in self.kept:
            self.kept[port] = site.connect(f'{self.name}:{port}')
        return self.kept[port]

    def config(self):
        return json.loads(self.intact.get(self.file) or self.file.read_text())

    @contextlib.contextmanager
    def editing(self):
        config = self.config()
        yield config
        self.file.write_text(json.dumps(config, indent=2))

    def reload(self):
        self.process.send_signal(signal.SIGHUP)

    def damage_files(self):
        """Overwrites the configuration, the users, the certificates and the keys."""
        self.intact = {file: file.read_bytes() for file in self.file.parent.iterdir()}
        for file in self.intact:
            file.write_text(',')

    def repair_files(self):
        for file, content in self.intact.items():
            file.write_bytes(content)
        self.intact = {}


class Connection(remoting.Client):
    def __init__(self, site, address, user):
        super().__init__(address, 60)
        self.user, self.secret = user, site.secrets[user]
        self.lock, self.tls = threading.Lock(), site.tls
        self.connect()

    def connect(self):
        return super().connect(tls=self.tls)

    def call(self, code, fields=None, body=b''):
        """Any thread may call it. Reconnects first if the server has closed the connection, as at a restart."""
        with self.lock:
            if self.socket and self.has_ended():
                self.close()
            try:
                return super().call(code, fields, body)
            except remoting.NO_RESPONSE:
                self.close()
                raise

    def has_ended(self):
        poll = select.poll()
        poll.register(self.socket, select.POLLRDHUP)
        return bool(poll.poll(0))

    def sign(self, fields, body):
        return remoting.signed(self.user, self.secret, remoting.as_strings(fields), body)

    def succeed(self, code, body=b'', **fields):
        response = self.call(code, fields, body)
        require(response['code'] == 0, f'request {code} to {self.address}: code {response["code"]}, {response["remark"]}')
        return response

    def committed(self, group, topic, queue):
        """Returns the group's offset, or None."""
        response = self.call(QUERY_CONSUMER_OFFSET, {'consumerGroup': group, 'topic': topic, 'queueId': queue, 'setZeroIfNotFound': 'false'})
        require(response['code'] in (0, QUERY_NOT_FOUND), f'{self.address} returns no offset of {group}: {response}')
        return int(response['extFields']['offset']) if response['code'] == 0 else None

    def records(self, topic, queue):
        offset, end = (int(self.succeed(code, topic=topic, queueId=queue)['extFields']['offset']) for code in (GET_MIN_OFFSET, GET_MAX_OFFSET))
        while offset < end:
            response = self.succeed(PULL_MESSAGE, **pull_fields(topic, queue, offset, 1024))
            yield from remoting.records(response['body'])
            offset = int(response['extFields']['nextBeginOffset'])


class Site:
    def __init__(self, name, nameservers, *init_options):
        subprocess.check_output(['mosaic', 'init', name, '--nameservers', ','.join(nameservers), *init_options])
        self.name, self.nameservers, self.hosts = name, nameservers, {}
        self.trust, self.credentials = (str(Path(name, 'admin', file).resolve()) for file in ('ca.pem', 'admin.credentials'))
        self.tls = ssl.create_default_context(cafile=self.trust)
        users = json.loads(Path(name, 'authority/users.json').read_text())['users']
        self.secrets = {user['username']: user['password'] for user in users}

    @property
    def namesrv(self):
        return ';'.join(f'{host}:9876' for host in self.nameservers)

    def environment(self):
        return {'NAMESRV_ADDR': self.namesrv, 'MOSAIC_TLS_TRUST': self.trust, 'MOSAIC_CREDENTIALS': self.credentials}

    def attempt(self, *words, program='mosaic', tenant=None, **options):
        """Runs a command as the administrator or a tenant, and returns its subprocess.CompletedProcess."""
        user = {'MOSAIC_CREDENTIALS': str(Path(self.name, 'tenants', tenant, f'{tenant}.credentials'))} if tenant else {}
        return subprocess.run([program, *map(str, words)], env=os.environ | self.environment() | user, capture_output=True, text=True,
                              errors='replace', timeout=900, check=False, start_new_session=True, **{'input': '', **options})

    def mosaic(self, *words, status=0, error='', **options):
        """Requires the exit status and a part of the error output, and returns the output."""
        result = self.attempt(*words, **options)
        if result.returncode < 0:  # not a Failure, so it is never retried
            raise RuntimeError(f'a command has crashed: {result}')
        require(result.returncode == status and error in result.stderr,
                f'mosaic {" ".join(map(str, words))}: exit status {result.returncode}, expected {status} {error}: '
                f'{result.stderr[-1500:]}{result.stdout[-1500:]}')
        return result.stdout

    def query(self, *words, **options):
        """Like mosaic(), for a command that changes nothing. Repeats it once after a timeout."""
        return unless_slow(lambda: self.mosaic(*words, **options))

    def admin(self, *words):
        return json.loads(self.query('admin', *words, '--json'))

    def https(self, host, path, body=None, token=None):
        headers = {'X-Mosaic-Console': '1', 'Content-Type': 'application/json'} | ({'Authorization': f'Bearer {token}'} if token else {})
        request = urllib.request.Request(f'https://{host}:5557/{path}', None if body is None else json.dumps(body).encode(), headers)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.tls))
        try:
            with opener.open(request, timeout=PATIENCE_SECONDS) as response:
                return response.read().decode()
        except urllib.error.HTTPError as error:
            raise Failure(f'/{path.partition("?")[0]} of {host}: status {error.code}: {error.read().decode()}') from None

    def connect(self, address, user='admin'):
        return Connection(self, address, user)

    def ask_nameserver(self, code, **fields):
        running = next(name for name in self.nameservers if self.hosts[name].is_running())
        return remoting.lenient_json(self.hosts[running].connection(self, 9876).succeed(code, **fields)['body'])

    def master(self, broker):
        table = self.ask_nameserver(GET_BROKER_CLUSTER_INFO)['brokerAddrTable']
        name = table.get(broker, {}).get('brokerAddrs', {}).get('0', '').partition(':')[0]
        require(name in self.hosts, f'{broker} has no master')
        return self.hosts[name]

    def connect_master(self, broker, user='admin'):
        return self.connect(f'{self.master(broker).name}:10911', user)

    def start(self, *hosts):
        in_parallel(Host.start, hosts)
        self.await_ready(*hosts)

    def await_ready(self, *hosts):
        for host in hosts:
            eventually(self.https, host.name, 'health/ready')

    def stored(self, topic):
        """Returns the broker, queue, offset and body of each message that a new consumer finds."""
        route, messages = self.ask_nameserver(GET_ROUTE, topic=topic), []
        masters = {row['brokerName']: row['brokerAddrs'].get('0') for row in route['brokerDatas']}
        for row in route['queueDatas']:
            require(masters.get(broker := row['brokerName']), f'{broker} has no master')
            master = self.hosts[masters[broker].partition(':')[0]].connection(self)
            messages += [(broker, queue, *record) for queue in range(row['readQueueNums']) for record in master.records(topic, queue)]
        return messages

    def bodies(self, topic):
        return {body.decode() for *_, body in self.stored(topic)}


def pull_fields(topic, queue, offset, count):
    return {'consumerGroup': 'TOOLS_CONSUMER', 'topic': topic, 'queueId': queue, 'queueOffset': offset, 'maxMsgNums': count,
            'sysFlag': 4, 'commitOffset': 0, 'suspendTimeoutMillis': 0, 'subscription': '*', 'subVersion': 0, 'expressionType': 'TAG'}


def send_fields(topic, queue=0, flags=0, **properties):
    return {'producerGroup': 'shop_senders', 'topic': topic, 'defaultTopic': 'TBW102', 'defaultTopicQueueNums': 1, 'queueId': queue,
            'sysFlag': flags, 'bornTimestamp': int(time.time() * 1000), 'flag': 0,
            'properties': ''.join(f'{name}\x01{value}\x02' for name, value in properties.items())}
