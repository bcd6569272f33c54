"""The cases of cases.py, and those that only mosaic-rocketmq passes. The caller starts the servers."""
import contextlib
import copy
import ctypes
import gc
import json
import os
import pickle
import queue
import signal
import socket
import sys
import threading
import unittest
import weakref
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from cases import (  # noqa: F401 (unittest finds the classes here)
    NAMESRV,
    Case,
    Messages,
    Processes,
    TransactionChecks,
    create_topic,
    mosaic,
    until,
)
from programs import SECONDS, message
from rocketmq import client, exceptions
from rocketmq.client import (
    ConsumeStatus,
    Message,
    Producer,
    PushConsumer,
    ReceivedMessage,
    TransactionMQProducer,
    TransactionStatus,
    dll,
)
from rocketmq.consts import MessageProperty
from wheel_programs import COUNT

sys.unraisablehook = lambda lost: (print('ctypes or a finalizer has swallowed', repr(lost.exc_value)), os._exit(1))
IS_PYPY = sys.implementation.name == 'pypy'
RAISED = [RuntimeError('intended'), StopIteration(), GeneratorExit(), SystemExit(0), KeyboardInterrupt()]
RETURNED = [None, False, 0.0, '0', 7, 2**32, 2**64]


def fail_with(failure):
    if isinstance(failure, BaseException):
        raise failure
    return failure


def is_collected(reference):
    gc.collect()
    return reference() is None


def count_stored(topic):
    return sum(row['max_offset'] for row in json.loads(mosaic('admin', 'topic', topic, '--json').stdout))


def count_committed(topic):
    """The group has the topic's name."""
    rows = json.loads(mosaic('admin', 'group', topic, '--json').stdout)['progress']
    return sum(row['consumed'] or 0 for row in rows if row['topic'] == topic)


def relay(listener, on_request):
    """Connects the first client to the NameServer, and passes each of its requests to on_request() beforehand."""
    def copy_all(source, target, inspect):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                inspect(data)
                target.sendall(data)

    with listener.accept()[0] as client, socket.create_connection(NAMESRV.rsplit(':', 1)) as server:
        threading.Thread(target=copy_all, args=[server, client, len], daemon=True).start()
        copy_all(client, server, on_request)


class BinaryMessages(Case):
    def test_bodies_outlive_the_callback(self):
        bodies = [b'\0', b'a\0b', b'\xff\xfe', bytearray(range(256)), memoryview(bytes(50_000))]
        producer = self.producer()
        for body in bodies:
            sent = message(self.name, body)
            sent.set_property(MessageProperty.BUYER_ID, 'buyer')
            producer.send_orderly_with_sharding_key(pickle.loads(pickle.dumps(sent)), 'key')
        kept = pickle.loads(pickle.dumps(self.subscribe(lambda m: m, orderly=True)(len(bodies))))
        self.assertEqual([(m.body, m['BUYER_ID'], m.queue_offset, m.tags, m.reconsume_times) for m in kept],
                         [(bytes(body), b'buyer', i, b'', 0) for i, body in enumerate(bodies)])
        self.assertEqual((bytes(kept[1]), str(kept[2])), (b'a\0b', '\ufffd\ufffd'))
        self.assertEqual(kept[1].commit_log_offset - kept[0].commit_log_offset, kept[0].store_size)

    def test_each_topic_has_its_callback(self):
        other, seen = self.name + '_other', queue.Queue()
        create_topic(other, 1)
        consumer, producer = PushConsumer(self.name), self.producer()
        for topic in self.name, other:
            producer.send_sync(message(topic, 'body'))
            consumer.subscribe(topic, lambda m, own=topic: seen.put((own, m.topic)) or ConsumeStatus.CONSUME_SUCCESS)
        self.start(consumer)
        self.assertCountEqual([seen.get(timeout=SECONDS) for _ in range(2)], [(self.name, self.name), (other, other)])


class Arguments(unittest.TestCase):
    def test_bad_arguments(self):
        sent, producer, consumer = Message('topic'), Producer('group'), PushConsumer('group')
        for error, text, call in [
            (ValueError, 'topic contains a NUL', lambda: Message('a\0b')),
            (ValueError, 'value contains a NUL', lambda: sent.set_property('name', b'a\0b')),
            (ValueError, 'sharding key contains a NUL', lambda: producer.send_orderly_with_sharding_key(sent, 'a\0')),
            (ValueError, 'timeout does not fit', lambda: producer.set_timeout(2**32 + 1)),
            (TypeError, 'timeout must be an integer', lambda: producer.set_timeout(1.5)),
            (TypeError, 'body must be str or bytes, not int', lambda: sent.set_body(5)),
            (TypeError, 'must be a Message', lambda: producer.send_sync('text')),
            (TypeError, 'must be callable', lambda: consumer.subscribe('topic', '*')),
            (TypeError, 'cannot be pickled', lambda: pickle.dumps(producer)),
            (exceptions.NullPointerException, 'group is None', lambda: Producer(None)),
            (exceptions.ProducerStartFailed, 'compression level', lambda: producer.set_compress_level(10)),
            (exceptions.ProducerSendOnewayFailed, 'not started', lambda: producer.send_oneway(sent)),
            (exceptions.ProducerSendOrderlyFailed, 'not started', lambda: producer.send_orderly_with_sharding_key(sent, 'k')),
            (exceptions.ProducerException, 'not started',
             lambda: TransactionMQProducer('group', print).send_message_in_transaction(sent, print)),
            (exceptions.PushConsumerStartFailed, 'no message callback', consumer.start),
        ]:
            with self.subTest(text), self.assertRaisesRegex(error, text):
                call()

    def test_mocks(self):
        self.assertEqual(mock.Mock(spec_set=ReceivedMessage, body=b'body').body, b'body')
        for fake in mock.Mock(spec=ReceivedMessage), mock.create_autospec(ReceivedMessage, instance=True):
            self.assertEqual([hasattr(fake, name) for name in ('body', 'id', 'queue_offset', 'absent')], [True] * 3 + [False])

    def test_copies_and_names(self):
        for original in Producer('group'), PushConsumer('group'):
            self.assertIs(copy.copy(original), original)
            self.assertIs(copy.deepcopy([original])[0], original)
        self.assertEqual({kind.__module__ for kind in (Message, Producer, client.SendResult)}, {'rocketmq.client'})
        self.assertEqual([client.maybe_decode(b'a'), client.maybe_decode('a'), client._to_bytes('a'), client._to_bytes(None)],
                         ['a', 'a', b'a', None])


class Failures(Case):
    def test_consumer_retries(self):
        create_topic('%RETRY%' + self.name, 1)
        producer, failures, retried = self.producer(), RAISED + RETURNED, queue.Queue()
        ids = [producer.send_sync(message(self.name, str(i))).msg_id for i in range(len(failures))]

        def on_message(received):
            if received.reconsume_times == 0:
                return fail_with(failures[int(received.body)])
            retried.put(received.id)
            return ConsumeStatus.CONSUME_SUCCESS

        consumer = PushConsumer(self.name)
        consumer.subscribe(self.name, on_message)
        with self.assertLogs('rocketmq', 'ERROR') as logs:
            self.start(consumer)
            self.assertCountEqual([retried.get(timeout=SECONDS) for _ in ids], ids)
        self.assertCountEqual([record.args[0] for record in logs.records], ids)
        self.assertIn('RuntimeError: intended', ''.join(logs.output))

    def test_transactions_stay_undecided(self):
        """Each failure occurs in the executor, and again in the first check. The second check rolls back."""
        failures, checks, raised = RAISED + RETURNED, [], []

        def check(half):
            checks.append(int(half.body))
            return fail_with(failures[int(half.body)]) if checks.count(int(half.body)) == 1 else TransactionStatus.ROLLBACK

        producer = self.transaction_producer(check)
        with self.assertLogs('rocketmq', 'ERROR') as logs:
            for i, failure in enumerate(failures):
                try:
                    producer.send_message_in_transaction(message(self.name, str(i)), lambda _, f: fail_with(f), failure)
                except (SystemExit, KeyboardInterrupt) as error:
                    raised.append(error)
            until('the second checks', lambda: all(checks.count(i) >= 2 for i in range(len(failures))))
        self.assertEqual(raised, RAISED[-2:])
        self.assertEqual(len(logs.records), 2 * len(failures) - len(raised))
        self.assertEqual(count_stored(self.name), 0)

    def test_signal_during_half_message(self):
        """A relay to the NameServer sends the signal while the main thread waits in the library for the route."""
        checked, interrupted = threading.Event(), threading.Event()

        def interrupt(request):
            if self.name.encode() in request and not interrupted.is_set():
                interrupted.set()
                signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        producer = TransactionMQProducer('interrupted', lambda _: checked.set() or TransactionStatus.ROLLBACK)
        producer.set_timeout(SECONDS * 1000)
        with socket.create_server(('127.0.0.1', 0)) as listener:
            threading.Thread(target=relay, args=[listener, interrupt], daemon=True).start()
            producer.set_name_server_address(f'127.0.0.1:{listener.getsockname()[1]}')
            with producer:
                with self.assertRaises(exceptions.ProducerException if IS_PYPY else KeyboardInterrupt):
                    producer.send_message_in_transaction(message(self.name, 'half'), lambda *_: TransactionStatus.COMMIT)
                self.assertTrue(checked.wait(SECONDS))
        self.assertEqual(count_stored(self.name), 0)


class Lifetimes(Case):
    def test_dropped_clients(self):
        """A started consumer or checker keeps running. All clients are freed after their shutdown."""
        seen = queue.Queue()
        consumer = PushConsumer(self.name)
        consumer.subscribe(self.name, lambda m: seen.put(m.body) or ConsumeStatus.CONSUME_SUCCESS)
        consumer.start()
        producer = TransactionMQProducer(self.name, lambda _: TransactionStatus.COMMIT, timeout=SECONDS * 1000)
        producer.start()
        producer.send_message_in_transaction(message(self.name, 'checked'), lambda *_: TransactionStatus.UNKNOWN)
        references = weakref.ref(consumer), weakref.ref(producer)
        del consumer, producer
        gc.collect()
        self.assertEqual(seen.get(timeout=SECONDS), b'checked')
        for reference in references:
            reference().shutdown()
            until('the collection', lambda dropped=reference: is_collected(dropped))

    def test_dropped_producers_close_their_connections(self):
        def count_descriptors():
            gc.collect()
            return len(os.listdir('/proc/self/fd'))

        before = count_descriptors()
        producer = Producer(self.name, timeout=SECONDS * 1000)
        producer.start()
        producer.send_sync(message(self.name, 'body'))
        self.assertGreater(count_descriptors(), before)
        del producer
        until('the descriptors', lambda: count_descriptors() <= before)

    def test_finalizers_in_cycles(self):
        """The first finalizer resurrects the producer, and the second shuts it down."""
        topic, survivors = self.name, []

        class Service:
            def __init__(self, producer, finish):
                self.producer, self.finish, self.cycle = producer, finish, self

            def __del__(self):
                self.producer.send_sync(message(topic, 'body'))
                self.finish(self.producer)

        producer = Producer(self.name, timeout=SECONDS * 1000)
        address = int(producer._handle)
        producer.start()
        Service(producer, survivors.append)
        del producer
        until('the first finalizer', lambda: (gc.collect(), survivors)[1])
        gc.collect()
        self.assertIn(address, client._handle.owned)
        Service(survivors.pop(), Producer.shutdown)
        until('the release', lambda: (gc.collect(), address not in client._handle.owned)[1])
        self.assertEqual(count_stored(self.name), 2)

    def test_workarounds_for_apaches_package(self):
        producer, sent, seen = self.producer(), Message(self.name), queue.Queue()
        self.assertEqual(dll.SetByteMessageBody(sent._handle, b'a\0b', 3), 0)
        producer.send_sync(sent)
        consumer = PushConsumer(self.name)
        consumer.subscribe(self.name, lambda m: seen.put(m.body) or ConsumeStatus.CONSUME_SUCCESS)
        self.start(consumer)
        self.assertEqual(seen.get(timeout=SECONDS), b'a\0b')
        self.assertEqual([dll.DestroyMessage(sent), dll.DestroyMessage(sent._handle), dll.DestroyProducer(producer._handle),
                          dll.DestroyProducer(ctypes.c_void_p(producer._handle)), dll.DestroyPushConsumer(consumer._handle),
                          dll.DestroyProducer(dll.CreateProducer(b'group'))], [0] * 6)
        self.assertEqual(count_committed(self.name), 1)
        with self.assertRaisesRegex(exceptions.ProducerSendSyncFailed, 'shut down'):
            producer.send_sync(sent)

    def test_use_after_shutdown(self):
        with Producer(self.name, timeout=SECONDS * 1000) as producer:
            producer.send_sync(message(self.name, 'body'))
        producer.shutdown()
        with self.assertRaisesRegex(exceptions.ProducerSendSyncFailed, 'shut down'):
            producer.send_sync(message(self.name, 'body'))
        consumer = PushConsumer(self.name)
        consumer.subscribe(self.name, lambda _: ConsumeStatus.CONSUME_SUCCESS)
        with consumer as entered, ThreadPoolExecutor(2) as threads:
            self.assertIs(entered, consumer)
            list(threads.map(PushConsumer.shutdown, [consumer] * 2))
        with self.assertRaisesRegex(exceptions.PushConsumerStartFailed, 'shut down'):
            consumer.start()

    def test_shutdown_in_callback(self):
        self.producer().send_sync(message(self.name, 'body'))
        consumer = PushConsumer(self.name)
        reference = weakref.ref(consumer)
        consumer.subscribe(self.name, lambda _: reference().shutdown() or ConsumeStatus.CONSUME_SUCCESS)
        consumer.start()
        del consumer
        until('the collection', lambda: is_collected(reference), pause=0.2)
        self.assertEqual(count_committed(self.name), 1)


class Coroutines(Case if IS_PYPY else object):
    """Only PyPy includes the module greenlet, on which gevent builds."""

    def test_transactions_end_in_any_order(self):
        from greenlet import getcurrent, greenlet
        producer, main = self.transaction_producer(lambda _: TransactionStatus.UNKNOWN), getcurrent()

        def send():
            return producer.send_message_in_transaction(message(self.name, 'body'), lambda *_: main.switch())

        senders = [greenlet(send) for _ in range(6)]
        for sender in senders:
            sender.switch()
        self.assertEqual([sender.switch(TransactionStatus.COMMIT).status for sender in senders], [client.SendStatus.OK] * 6)
        producer.shutdown()
        producer.start()  # fails unless the shutdown has ended
        until('the commits', lambda: count_stored(self.name) == 6)


class Exits(Case):
    def assert_commits(self, program, count=COUNT):
        output = self.run_program(program, script='wheel_programs.py')
        self.assertEqual((count_stored(self.name), count_committed(self.name)), (COUNT, count))
        return output

    def test_during_last_callback(self):
        self.assert_commits('exit_during_last_callback')

    def test_after_shutdown_in_callback(self):
        self.assert_commits('exit_after_shutdown_in_callback')

    def test_forked_worker(self):
        self.assert_commits('exit_of_forked_worker')

    def test_forked_child(self):
        self.assert_commits('exit_of_forked_child')

    def test_ctrl_c_with_blocked_callback(self):
        self.assertEqual(self.assert_commits('interrupt_shutdown', COUNT - 1), ['interrupted'])

    def test_ctrl_c_while_waiting(self):
        self.assertEqual(self.assert_commits('interrupt_wait'), ['interrupted'])

    def test_finalizer(self):
        self.run_program('send_in_finalizer_at_exit', script='wheel_programs.py')
        self.assertEqual(count_stored(self.name), 0 if IS_PYPY else 1)  # PyPy runs no finalizers at exit

    def test_oneway(self):
        self.run_program('send_oneway_and_exit', script='wheel_programs.py')
        until('all messages', lambda: count_stored(self.name) == 200)


if __name__ == '__main__':
    unittest.main()
