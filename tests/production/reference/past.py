"""Gives the cluster a past and its size, and checks that they are still there."""
import time
import uuid
from functools import partial

from cluster import BROKERS, EVERYWHERE, EXPIRED_PER_QUEUE, SEGMENT_BYTES, TOPICS
from definitions import Fact
from sites import Host, eventually, in_parallel, require, send_fields

SEND_MESSAGE, UPDATE_CONSUMER_OFFSET, SEND_BACK, POP_MESSAGE, ACK_MESSAGE = 10, 15, 36, 200050, 200051
CREATE_TOPICS, DELETE_GROUP, CREATE_GROUPS = 18, 207, 225
HALF_MESSAGE = 4
LITE_TOPIC = '__LITE_TOPIC'
RELOADED = 'event=reloaded'
HOURS_12 = 12 * 3600
OLD_POP_SECONDS = 180  # leaves two minutes until the doctor reports them
RETAINED_SEGMENTS = 4
LITE_TOPICS_OF_LAST = 5
DEFINITIONS_PER_REQUEST = 5000  # each request saves the whole table
SMALL = {'topics': 50, 'groups': 60, 'lite topics': 100, 'segments': 10}
LARGE = {'topics': 20_000, 'groups': 50_000, 'lite topics': 400_000, 'segments': 3_000}


def chunks(items, size):
    return (items[at:at + size] for at in range(0, len(items), size))


class Past:
    def __init__(self, cluster):
        self.cluster, self.size = cluster, LARGE if cluster.is_large else SMALL
        self.history = set()  # the bodies in shop_history
        self.held_key = self.held_since = None  # of the unacknowledged pops
        self.samples = {}  # for each broker, the response to a send to shop_history, whose key is "sample"

    def request(self, broker, code, body=b'', **fields):
        return self.cluster.master(broker).connection(self.cluster).succeed(code, body, **fields).get('extFields')

    def pipeline(self, broker, code, items, fields_of, body=b''):
        with self.cluster.connect_master(broker) as master:
            for window in chunks(items, 200):
                for item in window:
                    master.write(code, fields_of(item), body)
                for _ in window:
                    require((response := master.read())['code'] == 0, f'request {code} to {broker}: {response}')

    def send(self, broker, topic, key, **properties):
        body, unique = f'{key} at {broker}', uuid.uuid4().hex.upper()
        if topic == 'shop_history':
            self.history.add(body)
        sent = self.request(broker, SEND_MESSAGE, body.encode(), **send_fields(topic, KEYS=key, UNIQ_KEY=unique, **properties))
        return sent | {'id': unique, 'log_offset': int(sent['msgId'][-16:], 16)}

    def fill(self, broker, segments):
        self.pipeline(broker, SEND_MESSAGE, range(segments * 4), lambda _: send_fields('shop_filler'), b'f' * (SEGMENT_BYTES * 2 // 9))

    def log_end(self, broker):
        return self.send(broker, 'shop_filler', 'end')['log_offset']

    def run_retention(self):
        """Removes everything that has been written so far from the commit logs."""
        old = []
        for broker, hosts in ('broker-a', self.cluster.replicas()), ('broker-z', [self.cluster.hosts['z1']]):
            end = self.log_end(broker)
            old += [file for host in hosts for file in (host.store / 'commitlog').glob('[0-9]' * 20) if int(file.name) <= end]
            self.fill(broker, 3 * RETAINED_SEGMENTS)
        eventually(self.remove_segments, old)

    def remove_segments(self, old):
        """The replicas' logs must begin at the same offset. Otherwise, a read of old messages can hand the master's role over."""
        def check():
            require(not (kept := [str(file) for file in old if file.exists()]), f'retention has kept {kept}')
            begins = {min((host.store / 'commitlog').glob('[0-9]' * 20)).name for host in self.cluster.replicas()}
            require(len(begins) == 1, f'the logs of the replicas begin at {begins}')
        self.limit_logs(RETAINED_SEGMENTS * SEGMENT_BYTES)
        eventually(check)
        self.limit_logs(0)
        check()

    def limit_logs(self, size):
        def limit(host):
            with host.editing() as config:
                config['broker']['retention']['size'] = size
            count = host.log.read_text().count(RELOADED)
            host.reload()
            host.await_log(RELOADED, count + 1)
        in_parallel(limit, [*self.cluster.replicas(), self.cluster.hosts['z1']])

    def create(self):
        cluster, hosts = self.cluster, self.cluster.hosts.values()
        self.expire_first_messages()
        in_parallel(Host.stop, hosts)
        cluster.enable_archive()
        cluster.start(*hosts)
        cluster.await_whole()
        for broker in BROKERS:
            self.send(broker, 'shop_history', 'archived')
        self.run_retention()
        cluster.audit.create()  # before the idle groups use up the series of the metrics
        self.grow()
        for group in 'shop_failing', 'shop_deleted':
            cluster.create_group(group, *EVERYWHERE)
        cluster.create_group('shop_chatters', '--parent', 'shop_chats', *EVERYWHERE)
        for broker in BROKERS:
            self.samples[broker] = self.send(broker, 'shop_history', 'sample')
            self.leave_pending(broker)
        cluster.mosaic('mqadmin', 'sendMessage', '-t', 'shop_filler', '-p', 'traced', '-k', 'traced', '-m', 'true')
        cluster.definitions.change(('mqadmin', 'deleteSubGroup', '-g', 'shop_deleted', '-c', EVERYWHERE[1], '-r', 'true'),
                                   Fact('group', 'shop_deleted', None, BROKERS))

    def expire_first_messages(self):
        for broker in BROKERS:
            queues = [(topic, queue) for topic, where in TOPICS.items() for queue in (0, 1)
                      if where[1] in (broker, EVERYWHERE[1]) and 'lite' not in where]
            self.pipeline(broker, SEND_MESSAGE, queues * EXPIRED_PER_QUEUE, lambda queue: send_fields(*queue, UNIQ_KEY=uuid.uuid4().hex), b'expired')
        self.run_retention()

    def grow(self):
        """Most of the size is on broker-a, where it must survive failovers."""
        first = self.log_end('broker-a')
        topics = [{'topicName': f'shop_t{n}', 'readQueueNums': 1, 'writeQueueNums': 1, 'perm': 6} for n in range(self.size['topics'])]
        groups = [{'groupName': f'shop_g{n}'} for n in range(self.size['groups'])]
        for part in chunks(topics, DEFINITIONS_PER_REQUEST):
            self.request('broker-a', CREATE_TOPICS, {'topicConfigList': part})
        for broker in BROKERS:
            for part in chunks(groups, DEFINITIONS_PER_REQUEST):
                self.request(broker, CREATE_GROUPS, {'groupConfigList': part})
            self.pipeline(broker, SEND_MESSAGE, range(self.size['lite topics'] if broker == 'broker-a' else LITE_TOPICS_OF_LAST),
                          lambda n: send_fields('shop_chats', **{LITE_TOPIC: f'chat-{n}'}), b'hello')
        self.pipeline('broker-a', UPDATE_CONSUMER_OFFSET, range(len(groups)),
                      lambda n: {'consumerGroup': f'shop_g{n}', 'topic': f'shop_t{n % len(topics)}', 'queueId': 0, 'commitOffset': 0})
        self.fill('broker-a', self.size['segments'] - (self.log_end('broker-a') - first) // SEGMENT_BYTES)

    def leave_pending(self, broker):
        topic = 'shop_pending'
        self.send(broker, topic, 'timer', TIMER_DELAY_SEC=HOURS_12)
        self.send(broker, topic, 'half', flags=HALF_MESSAGE, TRAN_MSG='true', PGROUP='shop_senders', CHECK_IMMUNITY_TIME_IN_SECONDS=HOURS_12)
        for key, level in ('retry', 18), ('dead', -1):
            sent = self.send(broker, topic, key)
            self.request(broker, SEND_BACK, offset=sent['log_offset'], group='shop_failing', delayLevel=level,
                         originMsgId=sent['id'], originTopic=topic, maxReconsumeTimes=16)
        self.samples[broker]['deadOffset'] = sent['queueOffset']
        for group in 'shop_failing', 'shop_deleted':
            self.request(broker, UPDATE_CONSUMER_OFFSET, consumerGroup=group, topic=topic, queueId=0, commitOffset=int(sent['queueOffset']) + 1)

    def renew_pops(self):
        """Replaces the unacknowledged pops, because the doctor rightly reports them after five minutes."""
        self.held_key, self.held_since = uuid.uuid4().hex, time.monotonic()
        for broker in BROKERS:
            queue = {'consumerGroup': 'shop_holding', 'topic': 'shop_held', 'queueId': 0}
            sent = self.send(broker, 'shop_held', self.held_key)
            finished = self.send(broker, 'shop_held', uuid.uuid4().hex)['queueOffset']
            self.request(broker, DELETE_GROUP, groupName='shop_holding', cleanOffset='true')
            self.request(broker, CREATE_GROUPS, {'groupConfigList': [{'groupName': 'shop_holding'}]})
            self.request(broker, UPDATE_CONSUMER_OFFSET, **queue, commitOffset=sent['queueOffset'])
            popped = self.request(broker, POP_MESSAGE, **queue, maxMsgNums=32, initMode=0, invisibleTime=HOURS_12 * 1000, pollTime=0,
                                  bornTime=int(time.time() * 1000))
            receipt = f'{sent["queueOffset"]} {popped["popTime"]} {HOURS_12 * 1000} 0 0 {broker} 0 {finished}'
            self.request(broker, ACK_MESSAGE, **queue, offset=finished, extraInfo=receipt)

    def renew_old_pops(self):
        """After a long step, checks that the pops have survived it, and replaces them."""
        if time.monotonic() - self.held_since > OLD_POP_SECONDS:
            self.check_pops()
            self.renew_pops()

    def checks(self):
        return [self.check_old_messages, self.check_dead_letters, self.check_lite_topics,
                partial(self.check_waiting, 'timer', 'scheduled'), partial(self.check_waiting, 'half', 'in_transaction'),
                partial(self.check_delivery, 'shop_pending', 'retry', 'shop_failing', 'retrying'), self.check_pops]

    def check_pops(self):
        self.check_delivery('shop_held', self.held_key, 'shop_holding', 'invisible')

    def check_old_messages(self):
        require((found := self.cluster.bodies('shop_history')) == self.history, f'shop_history has {found}')
        queues = self.cluster.admin('topic', 'shop_expired')
        require(sum(queue['min_offset'] == queue['max_offset'] == EXPIRED_PER_QUEUE for queue in queues) == 2 * len(BROKERS), f'the empty queues are {queues}')

    def check_dead_letters(self):
        require({row['broker'] for row in self.cluster.admin('dlq', 'shop_failing')} == set(BROKERS), 'a dead letter is missing')

    def check_lite_topics(self):
        count = sum(row['lite_topics'] for row in self.cluster.admin('lite-topics'))
        require(count == self.size['lite topics'] + LITE_TOPICS_OF_LAST, f'the cluster has {count} lite topics')

    def check_waiting(self, key, state):
        rows = self.cluster.admin('find', 'shop_pending', '--key', key)
        require({row['body'] for row in rows if row.get('state') == state} == {f'{key} at {at}' for at in BROKERS},
                f'a message is no longer {state}: {rows}')

    def check_delivery(self, topic, key, group, state):
        messages = self.cluster.admin('why', topic, '--key', key)['messages']
        rows = [row | {'broker': message['broker']} for message in messages for row in message['groups']]
        require({row['broker'] for row in rows if row['state'] == state} == set(BROKERS), f'a message is no longer {state}: {rows}')
        require({row['group'] for row in rows} == {group}, f'a deleted group is back: {rows}')
