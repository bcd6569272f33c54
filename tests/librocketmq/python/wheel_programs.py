"""wheel_programs.py FUNCTION TOPIC: the applications that wheel_cases.py runs as processes."""
import atexit
import gc
import multiprocessing
import os
import signal
import sys
import threading
import time

from programs import SECONDS, message
from rocketmq.client import ConsumeStatus, Producer, PushConsumer

COUNT = 10


def start_job(topic, at_last_message=lambda _: None):
    """Sends COUNT messages to one queue, and returns when the callback has the last. It never keeps the consumer."""
    has_last = threading.Event()
    with Producer(topic, timeout=SECONDS * 1000) as producer:
        for i in range(1, COUNT + 1):
            producer.send_orderly_with_sharding_key(message(topic, str(i)), 'key')

    def on_message(received):
        if int(received.body) == COUNT:
            has_last.set()
            at_last_message(consumer)
        return ConsumeStatus.CONSUME_SUCCESS

    consumer = PushConsumer(topic)
    consumer.set_thread_count(1)
    consumer.subscribe(topic, on_message)
    consumer.start()
    assert has_last.wait(SECONDS)
    return consumer


def block(_):
    time.sleep(2 * SECONDS)


def exit_during_last_callback(topic):
    is_exiting = threading.Event()
    atexit.register(is_exiting.set)
    start_job(topic, lambda _: is_exiting.wait())
    gc.collect()


def exit_after_shutdown_in_callback(topic):
    start_job(topic, PushConsumer.shutdown)


def exit_of_forked_worker(topic):
    worker = multiprocessing.get_context('fork').Process(target=start_job, args=[topic])
    worker.start()
    worker.join()
    assert worker.exitcode == 0, worker.exitcode


def exit_of_forked_child(topic):
    """The child inherits a consumer whose callback is running in the parent."""
    has_exited = threading.Event()
    consumer = start_job(topic, lambda _: has_exited.wait())
    if os.fork() == 0:
        consumer.shutdown()
        sys.exit()
    assert os.wait()[1] == 0
    has_exited.set()


def interrupt_shutdown(topic):
    consumer = start_job(topic, block)
    threading.Timer(0.2, os.kill, [os.getpid(), signal.SIGINT]).start()
    try:
        consumer.shutdown()
    except KeyboardInterrupt:
        print('interrupted')


def interrupt_wait(topic):
    start_job(topic)
    try:
        threading.Timer(0.1, os.kill, [os.getpid(), signal.SIGINT]).start()
        threading.Event().wait()
    except KeyboardInterrupt:
        print('interrupted')


def send_in_finalizer_at_exit(topic):
    class Service:
        def __init__(self):
            self.producer, self.cycle = Producer(topic, timeout=SECONDS * 1000), self
            self.producer.start()

        def __del__(self):
            self.producer.send_sync(message(topic, 'body'))
            self.producer.shutdown()

    return Service()


def send_oneway_and_exit(topic):
    producer = Producer(topic, timeout=SECONDS * 1000, compress_level=0)
    producer.start()
    for _ in range(200):
        producer.send_oneway(message(topic, bytes(100_000)))
    return producer


if __name__ == '__main__':
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job inherits SIG_IGN
    kept = globals()[sys.argv[1]](sys.argv[2])
