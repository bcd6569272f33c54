"""The healthy applications, which run during all steps. account.py judges what they report."""
import itertools
import json
import shutil
import subprocess
import sys
import threading
import time
from collections import Counter
from pathlib import Path

from account import UNDISTURBED, Account, Between, Deliveries, Send, Sends, differences
from cluster import BROKERS, EVERYWHERE, EXPIRED_PER_QUEUE, TOPICS, brokers_at
from simple_consumer import SimpleConsumer
from sites import (
    GET_MAX_OFFSET,
    PATIENCE_SECONDS,
    ROOT,
    eventually,
    in_parallel,
    require,
    require_none,
)

GET_CONSUMER_LIST_BY_GROUP = 38
THROUGH_ENDPOINTS = 'mq2:8080;z1:8080'
# The settings are those of application.c. `c_api` selects librocketmq. Its topics stay on one broker, because
# adding and draining a broker would wait for its route refresh, which cannot be shortened.
PRODUCERS = {
    'shop_orders': {},
    'shop_events': {},
    'shop_jobs': {'sharding_key': 'report', 'interval_ms': 100_000},
    'shop_skewed': {'sharding_key': 'customer'},
    'shop_reminders': {'delay_ms': 1000, 'interval_ms': 700},
    'bank_transfers': {'c_api': 1},
    'bank_ledger': {'sharding_key': 'account', 'route_ms': 500},  # it has one attempt, so it must find a new master during the relay
    'bank_batches': {'batch': 3, 'interval_ms': 700, 'namesrv': THROUGH_ENDPOINTS},
}
# Each row is one member: its group, role, topic and settings.
CONSUMERS = [
    ('shop_billing', 'push', 'shop_orders', {}),
    ('shop_outside', 'push', 'shop_orders', {'namesrv': THROUGH_ENDPOINTS}),
    ('shop_poppers', 'pop', 'shop_orders', {}),
    ('shop_reminded', 'push', 'shop_reminders', {}),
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
# With these settings, a consumer's offsets at the brokers do not follow the ends of the queues. Neither do those of RARE.
COMMITS_OTHERWISE = {'assigned', 'offset_dir', 'job_ms'}
RARE = 'refunded'
INTERVAL_MS = 500  # between the sends of a producer without `interval_ms`
CLEAN_SENDS = 4  # of each producer, after which it has recovered: one for each queue of a topic


def user_of(topic):
    return topic.partition('_')[0] + '_app'


def jvm(jars, *words):
    return [ROOT / 'tests/interop/jvm', jars, '-Xmx128m', f'-Duser.home={Path.cwd()}', '-Dtls.enable=true',
            '-Dcom.rocketmq.remoting.client.connect.timeout=30000', *words]


class Client:
    """A process that reports its sends and deliveries as application.c does."""

    def __init__(self, name, command, sends=None, deliveries=None):
        self.name, self.log, self.is_java = name, Path(f'applications/{name}.log'), ROOT / 'tests/interop/jvm' in command
        self.sends, self.deliveries, self.count = sends, deliveries, 0
        with self.log.open('w') as log:
            self.process = subprocess.Popen(command, text=True, start_new_session=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            kind, _, rest = line.partition(' ')
            if kind in ('acked', 'failed'):
                self.sends.add(Send.parse(line))
            elif kind in ('received', 'confirmed', 'early'):
                self.deliveries.events.append((kind, rest.split()[0]))
                self.count += 1

    def is_running(self):
        return not self.process.stdin.closed

    def check_alive(self):
        assert not self.is_running() or self.process.poll() is None, self.describe_exit()

    def describe_exit(self):
        return f'{self.name} has exited with {self.process.returncode}:\n{self.log.read_text(errors="replace")[-8000:]}'

    def stop(self):
        self.check_alive()
        self.process.stdin.close()
        if self.is_java:  # it ignores its input
            self.process.terminate()
        assert self.process.wait(PATIENCE_SECONDS) == 0 or self.is_java, self.describe_exit()
        self.reader.join()


class Workload:
    def __init__(self, cluster):
        self.cluster, self.numbers = cluster, itertools.count(1)
        self.account = Account(slowness=2 if cluster.is_sanitized or cluster.is_large else 1)
        self.producers = []
        self.members = {}  # by group and topic, including those that have left
        self.deliveries = {}  # by group, topic and a broadcasting member's directory
        self.committing = []  # the Deliveries whose offsets reach the end of each queue
        self.retired = set()  # the topic and body of each message that was removed with its drained broker
        self.began = None

    def start(self):
        cluster = self.cluster
        Path('applications').mkdir()
        # Python cannot load a sanitized librocketmq.
        producers = {topic: settings for topic, settings in PRODUCERS.items() if not (cluster.is_sanitized and 'c_api' in settings)}
        consumers = [row for row in CONSUMERS if not (cluster.is_sanitized and 'c_api' in row[3])]
        places = {group: TOPICS[topic][:2] for group, _, topic, _ in reversed(CONSUMERS)}  # where its first topic is
        in_parallel(lambda group: cluster.create_group(group, '--start', 'first', *places[group]), places, threads=4)
        cluster.mosaic('admin', 'update-group', 'shop_own_offsets', '--workload', 'own-offsets', *places['shop_own_offsets'])
        for topic, settings in producers.items():
            per_second = settings.get('batch', 1) * 1000 / settings.get('interval_ms', INTERVAL_MS)
            self.account.sends[topic] = Sends(topic, brokers_at(TOPICS[topic]), 'namesrv' in settings, per_second=per_second)
        for group, role, topic, settings in consumers:
            self.join(group, role, topic, **settings)
        for topic, settings in producers.items():
            self.producers.append(self.launch(f'{topic}_senders', 'produce', topic, settings, sends=self.account.sends[topic]))
        if cluster.is_large:
            self.launch_stock_clients()
        self.began = time.monotonic()

    def launch(self, group, role, topic, settings, **accounts):
        cluster, user = self.cluster, user_of(topic)
        if role == 'grpc':
            return SimpleConsumer(cluster, settings['address'], user, group, topic, accounts['deliveries'].events)
        settings = {'group': group, 'topic': topic, 'namesrv': cluster.namesrv, 'trust': cluster.trust, 'user': user,
                    'secret': cluster.secrets[user], 'plugins': Path(shutil.which('mosaic')).parent / 'plugins', **settings}
        words = [f'{name}={value}' for name, value in settings.items()]
        is_stock = cluster.is_large and role == 'pull'
        command = jvm('java', *(f'-D{word}' for word in words), 'Puller') if is_stock else [cluster.application, role, *words]
        if 'c_api' in settings:
            library = cluster.application.parents[3] / 'sdk/librocketmq/librocketmq.so'
            command = [sys.executable, ROOT / 'tests/production/reference/c_api_application.py', role, f'library={library}', *words]
        return Client(f'{group}.{next(self.numbers)}', command, **accounts)

    def enrol(self, group, role, topic, settings):
        """Returns the account of a new member."""
        if (key := (group, topic, settings.get('offset_dir'))) not in self.deliveries:
            self.deliveries[key] = Deliveries(group, self.account.sends[topic], pops=role in ('pop', 'grpc'),
                                              is_ordered='orderly' in settings or 'assigned' in settings)
            self.account.deliveries.append(self.deliveries[key])
            if COMMITS_OTHERWISE.isdisjoint(settings) and settings.get('tags') != RARE and self.account.sends[topic].is_judged:
                self.committing.append(self.deliveries[key])
        deliveries = self.deliveries[key]
        deliveries.members += 1
        deliveries.tags += tuple(settings.get('tags', '').split(' || '))
        return deliveries

    def join(self, group, role, topic, **settings):
        member = self.launch(group, role, topic, settings, deliveries=self.enrol(group, role, topic, settings))
        self.members.setdefault((group, topic), []).append(member)
        return member

    def launch_stock_clients(self):
        """Each of these JVMs sends to and consumes from its own topic."""
        for topic, namesrv, jars, program, *gateway in (('shop_java', self.cluster.namesrv, 'java', 'Shop'),
                                                        ('shop_java_outside', THROUGH_ENDPOINTS, 'java', 'Shop'),
                                                        ('bank_java', '', 'grpc', 'Bank', 'mq3:8081')):
            group, user = f'{topic}_readers', user_of(topic)
            self.cluster.create_topic(topic, *EVERYWHERE)
            self.cluster.create_group(group, '--start', 'first', *EVERYWHERE)
            sends = self.account.sends[topic] = Sends(topic, brokers_at(EVERYWHERE), is_judged=False)
            variables = f'NAMESRV_ADDR={namesrv}', f'ACCESS_KEY={user}', f'SECRET_KEY={self.cluster.secrets[user]}', 'SEND_INTERVAL_MS=200'
            self.producers.append(Client(topic, ['env', *variables, *jvm(jars, program, topic, group, *gateway)], sends,
                                         self.enrol(group, 'push', topic, {})))

    def clients(self):
        return [client for client in itertools.chain(self.producers, *self.members.values()) if client.is_running()]

    def stop(self):
        in_parallel(lambda client: client.stop(), self.clients(), threads=32)

    def end_period(self, name, limits=UNDISTURBED):
        counts, problems = self.account.end_period(limits)
        print(f'  {name}: {counts}')
        require_none(problems)

    def await_progress(self, count=1, topics=None):
        """Waits for `count` consecutive sends of each producer that succeed at their first attempt."""
        def check(sends, position):
            for client in self.clients():
                client.check_alive()
            last = sends.all[position:][-count:]
            require(len(last) == count and all(map(Send.is_clean, last)), f'sends to {sends.topic} fail: {[s.line for s in sends.all[-count:]]}')
        topics = topics or set(self.account.sends) - {'shop_jobs'}
        for sends, position in [(sends, len(sends.all)) for topic, sends in self.account.sends.items() if topic in topics]:
            eventually(check, sends, position)

    def await_deliveries(self, groups=None):
        def check(deliveries, bodies):
            missing = deliveries.missing(bodies)
            require(not missing, f'{deliveries} has not received {len(missing)} messages, such as {sorted(missing)[:5]}')
        for deliveries, bodies in [(deliveries, deliveries.sends.acknowledged()) for deliveries in self.account.deliveries]:
            if not groups or deliveries.group in groups:
                eventually(check, deliveries, bodies)

    def await_commits(self):
        """Waits until every replica has the offsets of all that was delivered so far. These messages must never arrive again.

        Returns the ends of the queues, as queue_ends() does."""
        received = {deliveries: set(deliveries.received()) for deliveries in self.account.deliveries
                    if deliveries in self.committing or deliveries.is_ordered}  # an assigned queue never moves
        ends = self.queue_ends()
        for host, broker in self.cluster.serving_hosts():
            for deliveries in self.committing:
                least = {queue: end for (at, queue), end in ends[deliveries.sends.topic].items() if at == broker}
                eventually(self.check_committed, host, deliveries, least)
        for deliveries, bodies in received.items():
            deliveries.commits.append((time.monotonic(), bodies))
        return ends

    def check_committed(self, host, deliveries, least):
        offsets = {queue: host.connection(self.cluster).committed(deliveries.group, deliveries.sends.topic, queue) for queue in least}
        expected = {queue: Between(end, float('inf')) for queue, end in least.items() if end > EXPIRED_PER_QUEUE}
        require_none(differences(f'at {host.name}, the offset of {deliveries} in the queue', offsets, expected))

    def queue_ends(self):
        """Returns the end of each queue, by topic, and then by broker and queue."""
        masters = {broker: self.cluster.master(broker).connection(self.cluster) for broker in BROKERS}
        return {topic: {(broker, queue): int(master.succeed(GET_MAX_OFFSET, topic=topic, queueId=queue)['extFields']['offset'])
                        for broker, master in masters.items() if broker in sends.brokers for queue in (0, 1)}
                for topic, sends in self.account.sends.items()}

    def await_recovery(self):
        """Waits until the groups have their members, and a round of new messages passes without a retry or a repeat."""
        def check_members(group, topic, count):
            master = self.cluster.master(self.account.sends[topic].brokers[0]).connection(self.cluster)
            members = json.loads(master.succeed(GET_CONSUMER_LIST_BY_GROUP, consumerGroup=group)['body'])['consumerIdList']
            require(len(members) == count, f'{group} has the members {members}, but {count} are running')

        def check_round():
            positions = {deliveries: len(deliveries.events) for deliveries in self.account.deliveries if deliveries.sends.is_judged}
            self.await_progress(CLEAN_SENDS)
            require_none(f'{deliveries} still receives repeats' for deliveries, at in positions.items() if deliveries.repeats_since(at))
        for (group, topic), members in self.members.items():
            if len(members) > 1:
                eventually(check_members, group, topic, sum(member.is_running() for member in members))
        self.await_progress()
        self.await_deliveries()
        eventually(check_round)

    def check(self):
        """Waits until all that the producers have sent is delivered and stored."""
        self.await_progress()
        acknowledged = {topic: sends.acknowledged() for topic, sends in self.account.sends.items()}
        self.await_deliveries()
        for topic, bodies in acknowledged.items():
            self.check_stored(self.account.sends[topic], bodies)

    def check_stored(self, sends, acknowledged):
        stored = [(*position, body.decode()) for *position, body in self.cluster.stored(sends.topic)]
        bodies, removed = {body for *_, body in stored}, {body for topic, body in self.retired if topic == sends.topic}
        missing = acknowledged - bodies - removed
        require(not missing, f'{sends.topic} has lost {len(missing)} acknowledged messages, such as {sorted(missing)[:5]}')
        eventually(lambda: require(not (unknown := bodies - set(sends.copies)), f'{sends.topic} has {unknown}, which were never sent'))
        require_none(sends.compare_stored(stored, removed))

    def check_lag(self):
        """The lag of a running group is at most the number of messages since it was seen at the end."""
        committed = self.await_commits()
        rows = self.cluster.admin('groups')
        ends, most = self.queue_ends(), Counter()
        for deliveries in self.committing:
            for (broker, queue), offset in committed[deliveries.sends.topic].items():
                most[deliveries.group, broker] += ends[deliveries.sends.topic][broker, queue] - offset
        require_none(differences('admin groups: the lag of', {(row['group'], row['broker']): row['lag'] for row in rows},
                                 {key: Between(0, lag) for key, lag in most.items()}))

    def retire(self, broker):
        for topic in self.account.sends:
            self.retired |= {(topic, body.decode()) for at, *_, body in self.cluster.stored(topic) if at == broker}
