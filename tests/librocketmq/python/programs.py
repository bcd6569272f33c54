"""programs.py FUNCTION TOPIC: the applications that cases.py runs as processes. They never shut a client down."""
import itertools
import multiprocessing
import os
import sys
import threading
import time

from rocketmq.client import ConsumeStatus, Message, Producer, PushConsumer

SECONDS = 120  # only ends a hang


def message(topic, body):
    result = Message(topic)
    result.set_body(body)
    return result


def sender(topic):
    """Starts a producer, and returns a function that sends a message and returns its ID."""
    producer = Producer(topic, timeout=SECONDS * 1000)
    producer.start()
    return lambda: producer.send_sync(message(topic, 'body')).msg_id


def application(topic):
    send = sender(topic)
    masters_id = send()

    def respond(_, start_response):
        start_response('200 OK', [])
        return [f'{masters_id} {send()}'.encode()]

    return respond


def fork_while_sending(topic):
    """Prints the IDs of all messages. Each child uses the inherited producer and a new one.

    The senders are plain threads: on PyPy, a child can inherit the locked queue of a ThreadPoolExecutor, and hang at its exit.
    """
    send = sender(topic)

    def report(send_one):
        os.write(1, f'{send_one()}\n'.encode())

    def keep_sending(is_sending, finished):
        for number in range(33):
            report(send)
            if number == 3:
                is_sending.set()
        finished.append(True)

    for _ in range(8):
        is_sending, finished = threading.Event(), []
        threads = [threading.Thread(target=keep_sending, args=(is_sending, finished)) for _ in range(3)]
        for thread in threads:
            thread.start()
        assert is_sending.wait(SECONDS)
        child = multiprocessing.get_context('fork').Process(target=lambda: (report(send), report(sender(topic))), daemon=True)
        child.start()
        child.join(SECONDS / 2)
        assert child.exitcode == 0, child.exitcode
        for thread in threads:
            thread.join()
        assert len(finished) == len(threads), 'a send has failed'


def exit_during(topic, work, n_calls):
    send, calls, is_running = sender(topic), itertools.count(1), threading.Event()
    for _ in range(50):
        send()

    def on_message(_):
        if next(calls) == n_calls:
            is_running.set()
        work(send)
        return ConsumeStatus.CONSUME_SUCCESS

    consumer = PushConsumer(topic)
    consumer.set_thread_count(4)
    consumer.subscribe(topic, on_message)
    consumer.start()
    assert is_running.wait(SECONDS)
    return consumer


def exit_with_busy_callbacks(topic):
    return exit_during(topic, lambda send: send(), 100)


def exit_with_blocked_callback(topic):
    return exit_during(topic, lambda _: time.sleep(2 * SECONDS), 1)


if __name__ == '__main__':
    running_consumer = globals()[sys.argv[1]](sys.argv[2])  # it owns the callback, so it must stay referenced
    sys.exit(7 if running_consumer else 0)
