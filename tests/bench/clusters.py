"""Three-server clusters of Mosaic, NATS JetStream and Apache Kafka for the benchmark `production`."""
import collections
import contextlib
import http.client
import json
import os
import re
import ssl
import subprocess
import tempfile
import uuid
from pathlib import Path

from rig import BUILD, MAX_OFFSET, TOP, Server, free_port, remoting, say, waiting

NATS_VERSION, KAFKA_VERSION = '2.15.3', '4.4.0'
HOSTS = ['127.0.0.2', '127.0.0.3', '127.0.0.4']
MOSAIC = BUILD + '/mosaic'
SOURCES, INSTALLED = Path(TOP, 'tests/bench/peers'), Path(TOP, 'build/peers')
USER = 'admin'


def output_of(command, seconds, **options):
    """Returns a command's standard output, or raises Failure with its error messages."""
    result = subprocess.run(['timeout', '--foreground', '--verbose', *map(str, [seconds, *command])],
                            capture_output=True, text=True, check=False, **options)
    if result.returncode != 0:
        raise waiting.Failure(f'exit status {result.returncode}: {result.stdout[-500:]}{result.stderr[-1000:]}')
    return result.stdout


class Cluster(contextlib.ExitStack):
    """The servers of one system. Leaving the context kills them and deletes their files.

    A subclass provides command_for(), is_up(), topic(), bench() and stored().
    """

    def __init__(self, args):
        super().__init__()
        self.args, self.servers, self.ports = args, [], collections.defaultdict(free_port)

    def start(self, flush):
        self.files = Path(self.enter_context(tempfile.TemporaryDirectory(dir=self.args.dir))).resolve()
        # The peers use this command's certificates and password too.
        output_of([MOSAIC, 'init', self.files, '--hosts', ','.join(HOSTS), '--listen-on-host', '--flush', flush,
                   '--store', self.files / 'data'], self.args.timeout)
        self.trust, self.credentials = str(self.files / 'admin/ca.pem'), self.files / 'admin/admin.credentials'
        self.password = self.credentials.read_text().partition('secretKey:')[2].strip()
        self.tls = ssl.create_default_context(cafile=self.trust)
        for host in HOSTS:
            server = Server(self.args.dir)
            self.callback(server.remove)
            server.command = list(map(str, self.command_for(host, self.files / 'hosts' / host, flush)))
            server.run()
            self.servers.append(server)
        self.wait_for('the cluster to start', self.is_up, 4 * self.args.timeout)

    def wait_for(self, what, condition, seconds):
        def attempt():
            for server in self.servers:
                server.check_alive()
            try:
                return condition()
            except (waiting.Failure, OSError):
                return False
        waiting.until(what, attempt, seconds, 0.2)

    def address(self, host, service):
        return f'{host}:{self.ports[service]}'

    def addresses(self, service):
        return [self.address(host, service) for host in HOSTS]

    def verify(self, topic, count):
        """Fails unless each replica has exactly `count` messages. Waits for a replica that is behind."""
        with contextlib.suppress(waiting.Failure):
            self.wait_for('the replicas', lambda: set(self.stored(topic)) == {count}, self.args.timeout / 3)
            return
        raise waiting.Failure(f'{count} messages were acknowledged, but the replicas have {self.stored(topic)}')


class Mosaic(Cluster):
    NAMESRV, BROKER = '9876', '10911'  # the generated ports

    def __init__(self, args, store):
        super().__init__(args)
        self.store = store

    def command_for(self, _host, directory, _flush):
        file = directory / 'mosaic.json'
        generated = json.loads(re.sub(r'(127\.0\.0\.\d):(\d+)', lambda found: self.address(*found.groups()), file.read_text()))
        if self.store:
            generated['broker']['store']['plugin'] = self.store
        file.write_text(json.dumps(generated))
        return [MOSAIC, 'run', file]

    def client(self, *arguments):
        settings = {'NAMESRV_ADDR': ';'.join(self.addresses(self.NAMESRV)), 'MOSAIC_TLS_TRUST': self.trust,
                    'MOSAIC_CREDENTIALS': str(self.credentials)}
        return output_of([MOSAIC, *arguments], self.args.timeout + self.args.seconds, env=os.environ | settings)

    def is_up(self):
        self.client('admin', 'create-topic', 'Probe', '--queues', 1)
        self.client('produce', 'Probe', 'probe')
        return 'in 3 brokers' in self.client('doctor')

    @contextlib.contextmanager
    def topic(self, name, _flush, _load):
        self.client('admin', 'create-topic', name, '--queues', self.args.queues)
        for namesrv in self.addresses(self.NAMESRV):
            self.wait_for('the route', lambda at=namesrv: self.client('admin', 'route', name, '--namesrv', at), self.args.timeout)
        yield  # deleting the topic would free no space

    def bench(self, topic, load):
        """Yields the result of a one-second warm-up, and then that of the measurement."""
        for seconds in 1, self.args.seconds:
            result = json.loads(self.client('bench', load[0], topic, *load[1:], '--group', topic,
                                            '--seconds', seconds, '--warmup', 0, '--json'))
            result['messages'] += load[0] == 'e2e'  # that mode begins with a probe
            yield result

    def stored(self, topic):
        counts = []
        for address in self.addresses(self.BROKER):
            requests = [remoting.signed(USER, self.password, {'topic': topic, 'queueId': str(queue)})
                        for queue in range(self.args.queues)]
            with remoting.Client(address, self.args.timeout).connect(tls=self.tls) as broker:
                counts.append(sum(int(broker.call(MAX_OFFSET, fields)['extFields']['offset']) for fields in requests))
        return counts


class PeerCluster(Cluster):
    """A system whose client is the Go program in peers/."""

    @classmethod
    def install(cls):
        INSTALLED.mkdir(parents=True, exist_ok=True)
        output_of(['go', 'build', '-buildvcs=false', '-o', INSTALLED / 'load'], 900, cwd=SOURCES)
        if not cls.HOME.exists():
            say('installing', cls.HOME)
            partial = INSTALLED / f'{cls.NAME}.partial'
            cls.download(partial)
            partial.rename(cls.HOME)

    def client(self, mode, topic, *options):
        """Returns a command line. GOGC keeps the client's garbage collector from competing with the servers."""
        return ['env', f'SSL_CERT_FILE={self.trust}', f'SSL_CERT_DIR={self.files}', f'PEERS_PASSWORD={self.password}', 'GOGC=800',
                INSTALLED / 'load', self.NAME, mode, topic, '--servers', ','.join(self.addresses('CLIENTS')),
                '--queues', self.args.queues, *options]

    @contextlib.contextmanager
    def topic(self, name, flush, load):
        output_of(self.client('create', name, '--flush', flush, *load[1:]), self.args.timeout)
        try:
            yield
        finally:
            output_of(self.client('delete', name), self.args.timeout)

    def bench(self, topic, load):
        """Like Mosaic.bench(). The client keeps its connections until the generator is closed."""
        command = ['timeout', '--foreground', self.args.timeout + self.args.seconds,
                   *self.client(load[0], topic, *load[1:], '--seconds', self.args.seconds)]
        with subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as client:
            try:
                for line in client.stdout:
                    yield json.loads(line)
                    client.stdin.write(b'\n')
                raise waiting.Failure(f'the load generator exited with status {client.wait()} (124 is a timeout)')
            finally:
                client.terminate()


class Nats(PeerCluster):
    NAME, HOME = 'nats', INSTALLED / f'nats-{NATS_VERSION}'

    @staticmethod
    def download(directory):
        output_of(['go', 'install', f'github.com/nats-io/nats-server/v2@v{NATS_VERSION}'], 900,
                  env=os.environ | {'GOBIN': str(directory)})

    def command_for(self, host, directory, flush):
        tls = f'tls {{ ca_file: "{self.trust}", cert_file: "{directory}/node.pem", key_file: "{directory}/node.key" }}'
        route = self.address(host, 'ROUTES')
        others = [f'nats://{address}' for address in self.addresses('ROUTES') if address != route]
        file = directory / 'server.conf'
        file.write_text(f'''
            server_name: "{HOSTS.index(host)}"
            listen: "{self.address(host, 'CLIENTS')}"
            https: "{self.address(host, 'MONITOR')}"
            {tls}
            authorization {{ user: {USER}, password: "{self.password}" }}
            cluster {{ name: production, listen: "{route}", advertise: "{route}", routes: {json.dumps(others)}, {tls} }}
            jetstream {{
                store_dir: "{directory}"
                {'sync_interval: always' if flush == 'sync' else ''}
            }}
        ''')
        return [self.HOME / 'nats-server', '--config', file]

    def reports(self):
        """Yields each server's own view of JetStream."""
        for address in self.addresses('MONITOR'):
            with contextlib.closing(http.client.HTTPSConnection(address, timeout=self.args.timeout, context=self.tls)) as monitor:
                monitor.request('GET', '/jsz?streams=true')
                yield json.load(monitor.getresponse())

    def is_up(self):
        return all(report.get('meta_cluster', {}).get('leader') for report in self.reports())

    def stored(self, topic):
        return [sum(stream['state']['messages'] for account in report['account_details']
                    for stream in account.get('stream_detail', []) if stream['name'].startswith(topic + '-'))
                for report in self.reports()]


class Kafka(PeerCluster):
    """Its flush policy belongs to the topic, so one warm cluster serves all measurements."""

    NAME, HOME = 'kafka', INSTALLED / f'kafka-{KAFKA_VERSION}'
    ID = uuid.uuid4().hex[:21] + 'A'  # 16 bytes in Base64
    JAVA = ('java', '-Djava.net.preferIPv4Stack=true', '--class-path', f'{HOME}/*')
    # A compiler thread must not exit, or its CPU time could no longer be subtracted.
    SERVER_JVM = ('-Xms1g', '-Xmx1g', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20', '-XX:-UseDynamicNumberOfCompilerThreads')

    @staticmethod
    def download(directory):
        output_of(['mvn', '--quiet', '--batch-mode', f'-Dkafka.version={KAFKA_VERSION}', f'-DoutputDirectory={directory}',
                   'dependency:copy-dependencies'], 900, cwd=SOURCES)

    def command_for(self, host, directory, _flush):
        keystore, file = directory / 'keystore.pem', directory / 'server.properties'
        keystore.write_bytes(b''.join((directory / name).read_bytes() for name in ('node.key', 'node.pem')))
        file.write_text((SOURCES / 'kafka.properties').read_text().format(
            id=HOSTS.index(host), host=host, ports=self.ports, hosts=HOSTS, directory=directory, user=USER, password=self.password))
        output_of([*self.JAVA, '-XX:TieredStopAtLevel=1', 'kafka.tools.StorageTool', 'format', '--cluster-id', self.ID,
                   '--config', file], self.args.timeout)
        # Kafka looks up its own address for each login, which can wait for a DNS timeout.
        names = directory / 'hosts'
        names.write_text(f'127.0.0.1 localhost {os.uname().nodename}\n')
        return [*self.JAVA, *self.SERVER_JVM, f'-Djdk.net.hosts.file={names}', 'kafka.Kafka', file]

    def is_up(self):
        return all('Kafka Server started' in Path(server.log).read_text() for server in self.servers)

    def stored(self, topic):
        return json.loads(output_of(self.client('count', topic), self.args.timeout))
