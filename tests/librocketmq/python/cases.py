"""The cases that both rocketmq-client-python on librocketmq.so and mosaic-rocketmq pass. The caller starts the servers."""
import os
import queue
import socket
import subprocess
import sys
import unittest
from http.client import HTTPConnection
from pathlib import Path

from rocketmq.client import (
    ConsumeStatus,
    Producer,
    PushConsumer,
    SendStatus,
    TransactionMQProducer,
    TransactionStatus,
)
from rocketmq.exceptions import ProducerSendSyncFailed
from rocketmq.ffi import MessageModel

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / 'support'))
from programs import SECONDS, message
from waiting import until

NAMESRV = os.environ['NAMESRV_ADDR']


def mosaic(*words, check=True):
    return subprocess.run([os.environ['MOSAIC_BUILD'] + '/mosaic', *words, '--namesrv', NAMESRV],
                          stdout=subprocess.PIPE, text=True, check=check, timeout=SECONDS)


def create_topic(name, n_queues):
    mosaic('admin', 'create-topic', name, '--queues', str(n_queues))
    until(f'the route of {name}', lambda: mosaic('admin', 'topic', name, check=False).returncode == 0)


class Case(unittest.TestCase):
    """Each case has a topic and a group with its name. Several runs can share the servers."""

    def setUp(self):
        self.name = f'{self._testMethodName}_{os.getpid()}'
        create_topic(self.name, 4)

    def start(self, client):
        client.set_name_server_address(NAMESRV)
        client.start()
        self.addCleanup(client.shutdown)
        return client

    def producer(self, **options):
        return self.start(Producer(self.name, timeout=SECONDS * 1000, **options))

    def transaction_producer(self, check):
        producer = TransactionMQProducer(self.name, check)
        producer.set_timeout(SECONDS * 1000)
        return self.start(producer)

    def run_program(self, name, status=0, script='programs.py'):
        result = subprocess.run([sys.executable, '-B', HERE / script, name, self.name],
                                stdout=subprocess.PIPE, text=True, timeout=SECONDS, check=False)
        self.assertEqual(result.returncode, status)
        return result.stdout.split()

    def subscribe(self, read=lambda m: m.body, expression='*', accept=lambda _: True, **options):
        """Returns a function that waits for the next n results of read()."""
        results = queue.Queue()

        def on_message(received):
            results.put(read(received))
            return ConsumeStatus.CONSUME_SUCCESS if accept(received) else ConsumeStatus.RECONSUME_LATER

        consumer = PushConsumer(self.name, **options)
        consumer.set_thread_count(2)
        consumer.subscribe(self.name, on_message, expression)
        self.start(consumer)
        return lambda n: [results.get(timeout=SECONDS) for _ in range(n)]


class Messages(Case):
    def test_fields(self):
        sent = message(self.name, '两杯茶')
        sent.set_tags('paid')
        sent.set_keys('order-1')
        sent.set_property('city', '杭州')
        result = self.producer().send_sync(sent)
        self.assertEqual(result.status, SendStatus.OK)
        take = self.subscribe(lambda m: (m.topic, str(m), m.tags, m.keys, m['city'].decode(), m['absent'], m.id,
                                         m.queue_offset, m.store_size > 0, m.born_timestamp > 0, m.store_timestamp > 0))
        self.assertEqual(take(1), [(self.name, '两杯茶', b'paid', b'order-1', '杭州', b'', result.msg_id,
                                    result.offset, True, True, True)])

    def test_oneway_compressed_and_delayed(self):
        producer = self.producer(compress_level=9)
        delayed = message(self.name, 'delayed')
        delayed.set_delay_time_level(1)
        producer.send_sync(delayed)
        producer.send_oneway(message(self.name, 'oneway'))
        producer.send_sync(message(self.name, 'x' * 50_000))
        self.assertCountEqual(self.subscribe()(3), [b'delayed', b'oneway', b'x' * 50_000])

    def test_order_and_tags(self):
        producer = self.producer(orderly=True)
        for i in range(30):
            sent = message(self.name, str(i))
            sent.set_tags('abc'[i % 3])
            producer.send_orderly_with_sharding_key(sent, 'customer')
        take = self.subscribe(lambda m: (int(m.body), m['__SHARDINGKEY']), 'a || c', orderly=True)
        self.assertEqual(take(20), [(i, b'customer') for i in range(30) if i % 3 != 1])

    def test_retry(self):
        create_topic('%RETRY%' + self.name, 1)
        self.producer().send_sync(message(self.name, 'again'))
        take = self.subscribe(lambda m: (m.topic, m.reconsume_times), accept=lambda m: m.reconsume_times > 0)
        self.assertEqual(take(2), [(self.name, 0), (self.name, 1)])

    def test_exception_in_callback(self):
        producer, failures = self.producer(orderly=True), {b'1', b'3'}
        for i in range(5):
            producer.send_orderly_with_sharding_key(message(self.name, str(i)), 'customer')

        def accept(received):
            if received.body in failures:
                failures.remove(received.body)
                raise RuntimeError('an intended failure')
            return True

        take = self.subscribe(lambda m: int(m.body), accept=accept, orderly=True)
        for expected in 0, 1, 1, 2, 3, 3, 4:
            self.assertEqual(take(1), [expected])

    def test_broadcast(self):
        producer, seen = self.producer(), []
        self.subscribe(lambda m: seen.append(m.body), message_model=MessageModel.BROADCASTING)
        # A new broadcasting consumer skips the messages that precede its first pull.
        until('a broadcast', lambda: producer.send_sync(message(self.name, 'news')) and seen, pause=0.2)
        self.assertEqual(seen[0], b'news')

    def test_transactions(self):
        def check(half):
            return TransactionStatus.ROLLBACK if half.body == b'ROLLBACK' else TransactionStatus.COMMIT

        producer = self.transaction_producer(check)
        for outcome in 'ROLLBACK', 'COMMIT', 'UNKNOWN':
            producer.send_message_in_transaction(message(self.name, outcome), lambda m, _: TransactionStatus[str(m)])
        take, seen = self.subscribe(), set()
        while len(seen) < 2:  # Apache RocketMQ can check, and so commit, a transaction twice
            seen.update(take(1))
        self.assertEqual(seen, {b'COMMIT', b'UNKNOWN'})

    def test_error(self):
        with self.assertRaisesRegex(ProducerSendSyncFailed, '2048'):
            self.producer(max_message_size=2048).send_sync(message(self.name, 'x' * 3000))


class TransactionChecks(Case):
    """Not for Apache RocketMQ, which can also check a committed transaction again."""

    def test_exception_in_transaction(self):
        checked = []

        def check(half):
            checked.append(half.body)
            if half.body == b'invalid' and checked.count(half.body) == 1:
                raise RuntimeError('an intended failure')
            return TransactionStatus.COMMIT

        producer = self.transaction_producer(check)
        # 'invalid' raises in both callbacks. The other two messages leave a stale COMMIT on each callback's stack.
        for outcome in 'UNKNOWN', 'COMMIT', 'invalid':
            producer.send_message_in_transaction(message(self.name, outcome), lambda m, _: TransactionStatus[str(m)])
        until('a second check', lambda: checked.count(b'invalid') >= 2)


class Processes(Case):
    def assert_stored_once(self, ids):
        self.assertEqual(len(set(ids)), len(ids))
        self.assertCountEqual(self.subscribe(lambda m: m.id)(len(ids)), ids)

    def test_gunicorn_preload(self):
        with socket.create_server(('127.0.0.1', 0)) as listener:
            # Each request ends its worker, so the master forks again.
            server = subprocess.Popen([sys.executable, '-B', '-m', 'gunicorn', '--preload', '--workers=2',
                                       '--max-requests=1', '--log-level=warning', '--no-control-socket',
                                       f'--bind=fd://{listener.fileno()}', f'programs:application("{self.name}")'],
                                      cwd=HERE, pass_fds=[listener.fileno()], stderr=subprocess.PIPE, text=True)
            address = listener.getsockname()
        self.addCleanup(server.kill)
        ids = set()
        for _ in range(5):
            connection = HTTPConnection(*address, timeout=SECONDS)
            connection.request('GET', '/')
            with connection.getresponse() as response:
                self.assertEqual(response.status, 200)
                ids.update(response.read().decode().split())
        server.terminate()
        self.assertNotRegex(server.communicate(timeout=SECONDS)[1], 'SIGSEGV|SIGABRT|code 13[49]')
        self.assertEqual((server.returncode, len(ids)), (0, 6))
        self.assert_stored_once(ids)

    def test_fork_while_sending(self):
        self.assert_stored_once(self.run_program('fork_while_sending'))

    def test_exit_with_busy_callbacks(self):
        self.run_program('exit_with_busy_callbacks', 7)

    def test_exit_with_blocked_callback(self):
        self.run_program('exit_with_blocked_callback', 7)


if __name__ == '__main__':
    unittest.main()
