"""The healthy applications, which run during all steps, and the account of their messages."""
import itertools
import shutil
import sys
import time
from pathlib import Path

from applications import Application
from cluster import EVERYWHERE, TOPICS
from simple_consumer import SimpleConsumer
from sites import ROOT, eventually, in_parallel, require

# The settings are those of application.c. `c_api` selects librocketmq. Its topics stay on one broker, because
# adding and draining a broker would wait for its route refresh, which cannot be shortened.
PRODUCERS = {
    'shop_orders': {},
    'shop_events': {},
    'shop_jobs': {'sharding_key': 'report', 'interval_ms': 100_000},
    'shop_skewed': {'sharding_key': 'customer'},
    'bank_transfers': {'c_api': 1},
    'bank_ledger': {'sharding_key': 'account'},
    'bank_batches': {'batch': 3, 'interval_ms': 600, 'namesrv': 'mq2:8080;z1:8080'},
}
# Each row is one member: its group, role, topic and settings.
CONSUMERS = [
    ('shop_billing', 'push', 'shop_orders', {}),
    ('shop_outside', 'push', 'shop_orders', {'namesrv': 'mq2:8080;z1:8080'}),
    ('shop_poppers', 'pop', 'shop_orders', {}),
    ('bank_orderly', 'push', 'bank_ledger', {'orderly': 1}),
    ('bank_simple', 'grpc', 'bank_batches', {'address': ('mq3', 8081)}),
    ('bank_simple', 'grpc', 'bank_ledger', {'address': ('z1', 8080)}),
    ('bank_c_api', 'push', 'bank_transfers', {'c_api': 1}),
    ('shop_c_api', 'push', 'shop_events', {'c_api': 1}),
    ('shop_rare_push', 'push', 'shop_skewed', {'tags': 'refunded'}),
    ('shop_rare_pull', 'pull', 'shop_skewed', {'tags': 'refunded', 'commits_each': 1}),
    ('shop_checkpoints', 'pull', 'shop_skewed', {'assigned': 1, 'commit_ms': 180_000}),
    ('shop_own_offsets', 'pull', 'shop_skewed', {'assigned': 1, 'never_commits': 1}),
    ('shop_long_jobs', 'push', 'shop_jobs', {'job_ms': 100_000}),
    *[('shop_crowd', 'push', 'shop_events', {})] * 3,  # more members than queues
    ('shop_caches', 'push', 'shop_events', {'offset_dir': 'applications/paid', 'tags': 'paid'}),
    ('shop_caches', 'push', 'shop_events', {'offset_dir': 'applications/refunded', 'tags': 'refunded'}),
    ('shop_adds_tag', 'push', 'shop_events', {'tags': 'paid || refunded'}),
    ('shop_drops_topic', 'push', 'shop_events', {'second_topic': 'shop_unused'}),
]


def user_of(topic):
    return topic.partition('_')[0] + '_app'


def jvm(jars, *words):
    return [ROOT / 'tests/interop/jvm', jars, '-Xmx128m', f'-Duser.home={Path.cwd()}', '-Dtls.enable=true',
            '-Dcom.rocketmq.remoting.client.connect.timeout=30000', *words]


class Client(Application):
    @property
    def received(self):
        return list(self.times['received'])

    def check_alive(self):
        assert self.process.stdin.closed or self.process.poll() is None, f'{self.name} has exited with {self.process.returncode}'

    def stop(self):
        self.process.stdin.close()
        assert self.process.wait(180) == 0, f'{self.name} has exited with {self.process.returncode}'


class Workload:
    def __init__(self, cluster):
        self.cluster, self.numbers = cluster, itertools.count(1)
        self.producers = {}  # by topic
        self.members = {}  # by group and topic, including those that have left
        self.retired = set()  # the topic and body of each message that was removed with its drained broker
        Path('applications').mkdir()
        places = {group: TOPICS[topic][:2] for group, _, topic, _ in reversed(CONSUMERS)}  # where its first topic is
        in_parallel(lambda group: cluster.mosaic('admin', 'create-group', group, '--start', 'first', *places[group]), places)
        cluster.mosaic('admin', 'update-group', 'shop_own_offsets', '--workload', 'own-offsets', *places['shop_own_offsets'])
        for group, role, topic, settings in CONSUMERS:
            self.join(group, role, topic, **settings)
        for topic, settings in PRODUCERS.items():
            self.producers[topic] = self.launch(f'{topic}_senders', 'produce', topic, settings)
        if cluster.is_large:
            self.launch_stock_clients()
        self.began = time.monotonic()

    def launch(self, group, role, topic, settings):
        cluster, user = self.cluster, user_of(topic)
        if role == 'grpc':
            return SimpleConsumer(cluster, settings['address'], user, group, topic)
        settings = {'group': group, 'topic': topic, 'namesrv': cluster.namesrv, 'trust': cluster.trust, 'user': user,
                    'secret': cluster.secrets[user], 'plugins': Path(shutil.which('mosaic')).parent / 'plugins', **settings}
        words = [f'{name}={value}' for name, value in settings.items()]
        is_stock = cluster.is_large and role == 'pull'
        command = jvm('java', *(f'-D{word}' for word in words), 'Puller') if is_stock else [cluster.application, role, *words]
        if 'c_api' in settings:
            library = cluster.application.parents[3] / 'sdk/librocketmq/librocketmq.so'
            command = [sys.executable, ROOT / 'tests/production/reference/c_api_application.py', role, f'library={library}', *words]
        return Client(f'applications/{group}.{next(self.numbers)}', command, {})

    def join(self, group, role, topic, **settings):
        member = self.launch(group, role, topic, settings)
        member.tags = tuple(settings.get('tags', '').split(' || '))
        self.members.setdefault((group, topic), []).append(member)
        return member

    def launch_stock_clients(self):
        """Each of these JVMs sends to and consumes from its own topic."""
        for topic, namesrv, jars, program, *gateway in (('shop_java', self.cluster.namesrv, 'java', 'Shop'),
                                                        ('shop_java_outside', 'mq2:8080;z1:8080', 'java', 'Shop'),
                                                        ('bank_java', '', 'grpc', 'Bank', 'mq3:8081')):
            group, user = f'{topic}_readers', user_of(topic)
            self.cluster.create_topic(topic, *EVERYWHERE)
            self.cluster.mosaic('admin', 'create-group', group, '--start', 'first', *EVERYWHERE)
            command = jvm(jars, program, topic, group, *gateway)
            client = Client(f'applications/{topic}', command, {'NAMESRV_ADDR': namesrv, 'ACCESS_KEY': user, 'SEND_INTERVAL_MS': '200',
                                                               'SECRET_KEY': self.cluster.secrets[user]})
            client.tags = ('',)
            self.producers[topic], self.members[group, topic] = client, [client]

    def acknowledged(self):
        return {topic: set(producer.times['acked']) for topic, producer in self.producers.items()}

    def check(self):
        """Waits until the producers send again, and until all that they have sent is both delivered and stored."""
        for client in itertools.chain(self.producers.values(), *self.members.values()):
            client.check_alive()
        eventually(self.check_progress, self.acknowledged())
        acknowledged = self.acknowledged()
        for group, topic in self.members:
            eventually(self.check_delivered, group, topic, acknowledged[topic])
        in_parallel(lambda item: eventually(self.check_stored, *item), acknowledged.items())
        numbers = [int(body.rpartition('-')[2]) for body in self.members['bank_orderly', 'bank_ledger'][0].received
                   if body in acknowledged['bank_ledger']]
        require(numbers == sorted(numbers), f'the orderly consumer has received {numbers}')

    def check_progress(self, before):
        for topic, bodies in self.acknowledged().items():
            require(topic == 'shop_jobs' or bodies > before[topic], f'sends to {topic} fail: {self.producers[topic].failures[-1:]}')

    def check_delivered(self, group, topic, bodies):
        members = self.members[group, topic]
        wanted = {body for member in members for body in bodies if body.startswith(member.tags)}
        missing = wanted.difference(*(member.received for member in members))
        require(not missing, f'{group} has not received {len(missing)} messages of {topic}, such as {sorted(missing)[:5]}')

    def check_stored(self, topic, bodies):
        missing = {body for body in bodies - self.cluster.bodies(topic) if (topic, body) not in self.retired}
        require(not missing, f'{topic} has lost {len(missing)} acknowledged messages, such as {sorted(missing)[:5]}')

    def retire(self, broker):
        for topic in self.producers:
            self.retired |= {(topic, body.decode()) for at, *_, body in eventually(self.cluster.stored, topic) if at == broker}
