"""librocketmq_client.py send|consume NAMESRV TOPIC COUNT: librocketmq.c in Python, with the same output."""
import itertools
import os
import sys
import threading
import time
from pathlib import Path

from rocketmq.client import ConsumeStatus, Message, Producer, PushConsumer

WARM_UP = 1000
BODY = 'x' * 1024
LOAD, NAMESRV, TOPIC, COUNT = *sys.argv[1:4], int(sys.argv[4])
handled, finished = itertools.count(1 - WARM_UP), threading.Event()


def count_message(_=None):
    n = next(handled)
    if 0 <= n <= COUNT and n % (COUNT // 10) == 0:
        resident_kib = int(Path('/proc/self/statm').read_text().split()[1]) * os.sysconf('SC_PAGE_SIZE') // 1024
        os.write(1, f'sample {n} {time.monotonic()} {time.process_time()} {resident_kib}\n'.encode())
    if n == COUNT:
        finished.set()
    return ConsumeStatus.CONSUME_SUCCESS


client = Producer('Load') if LOAD == 'send' else PushConsumer('Load')
client.set_name_server_address(NAMESRV)
if LOAD == 'consume':
    client.subscribe(TOPIC, count_message)
with client:
    while LOAD == 'send' and not finished.is_set():
        message = Message(TOPIC)
        message.set_body(BODY)
        client.send_sync(message)
        count_message()
    finished.wait()
