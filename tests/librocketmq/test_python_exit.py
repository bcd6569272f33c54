"""Shutdowns from __del__ while Python finalizes, and frozen servers, which the simulator lacks.
LIBRARY is librocketmq.so."""
import signal
import subprocess
import sys
import time

from fixture import until

QUERY_CONSUMER_OFFSET, CREATE_TOPIC, ROUTE = 14, 17, 105
HANG_SECONDS = 120

# Sends a, b, c and d. The callback for c never finishes: it blocks, or runs until Python ends its thread.
JOB = r'''
import ctypes, os, signal, ssl, sys, threading, time
lib, options = ctypes.CDLL(os.environ['LIBRARY']), sys.argv[1:]
class Handle(ctypes.c_void_p): pass
lib.CreatePushConsumer.restype = lib.CreateProducer.restype = lib.CreateMessage.restype = Handle
lib.GetMessageBody.restype = ctypes.c_char_p
reached = threading.Event()

def on_message(_, message):
    if lib.GetMessageBody(message) == b'c':
        reached.set()
        while True:
            time.sleep(0.001 if 'busy' in options else 1000)
    return 0

class Worker:
    def __del__(self, destroy=lib.DestroyPushConsumer, write=os.write, sleep=time.sleep):
        sleep(0.05)  # lets the busy thread end
        write(1, b'%d' % destroy(self.consumer))

callback = ctypes.CFUNCTYPE(ctypes.c_int, Handle, Handle)(on_message)
worker = sys.worker = Worker()  # the callback's frame keeps this module's variables alive
consumer = worker.consumer = lib.CreatePushConsumer(b'billing')
del worker
lib.SetPushConsumerThreadCount(consumer, 1)
lib.SetPushConsumerMessageModel(consumer, 0 if 'broadcasting' in options else 1)
lib.Subscribe(consumer, b'Orders', b'*')
lib.RegisterMessageCallback(consumer, callback)
producer, message = lib.CreateProducer(b'shop'), lib.CreateMessage(b'Orders')
lib.SetProducerSendMsgTimeout(producer, 60000)
assert lib.StartPushConsumer(consumer) == 0 and lib.StartProducer(producer) == 0
for body in b'a', b'b', b'c', b'd':
    lib.SetMessageBody(message, body)
    assert lib.SendMessageSync(producer, message, ctypes.create_string_buffer(512)) == 0
reached.wait()
if 'frozen' in options:
    os.kill(int(options[-1]), signal.SIGSTOP)
'''

# The shutdown of each producer waits for the frozen broker to read its one-way message.
MANY_PRODUCERS = r'''
import ctypes, os, signal, sys, time
lib = ctypes.CDLL(os.environ['LIBRARY'])
class Handle(ctypes.c_void_p): pass
lib.CreateProducer.restype = lib.CreateMessage.restype = Handle
message = lib.CreateMessage(b'Orders')
lib.SetMessageBody(message, b'a')

class Sender:
    def __init__(self):
        self.producer = lib.CreateProducer(b'shop')
        lib.SetProducerSendMsgTimeout(self.producer, 60000)
        assert lib.StartProducer(self.producer) == 0 and lib.SendMessageOneway(self.producer, message) == 0

    def __del__(self, shut_down=lib.ShutdownProducer, destroy=lib.DestroyProducer):
        shut_down(self.producer)
        destroy(self.producer)

senders = [Sender() for _ in range(300)]
os.kill(int(sys.argv[1]), signal.SIGSTOP)
print(time.monotonic())
'''

# Prints how long a shutdown takes while a broker is frozen that only an earlier producer has used.
OTHER_BROKER = r'''
import ctypes, os, signal, sys, time
lib = ctypes.CDLL(os.environ['LIBRARY'])
class Handle(ctypes.c_void_p): pass
lib.CreateProducer.restype = lib.CreateMessage.restype = Handle

def start_and_send(topic):
    producer, message = lib.CreateProducer(b'shop'), lib.CreateMessage(topic)
    lib.SetMessageBody(message, b'a')
    lib.SetProducerSendMsgTimeout(producer, 60000)
    assert lib.StartProducer(producer) == 0 and lib.SendMessageOneway(producer, message) == 0
    return producer

keeps_connection = start_and_send(b'Orders')
lib.DestroyProducer(start_and_send(b'Refunds'))
producer = start_and_send(b'Orders')
os.kill(int(sys.argv[1]), signal.SIGSTOP)
start = time.monotonic()
lib.ShutdownProducer(producer)
print(time.monotonic() - start)
'''

# Prints the status of a new producer's send while the NameServer is frozen.
SILENT_NAMESRV = r'''
import ctypes, os, signal, sys
lib = ctypes.CDLL(os.environ['LIBRARY'])
class Handle(ctypes.c_void_p): pass
lib.CreateProducer.restype = lib.CreateMessage.restype = Handle

def start_and_send(timeout_ms):
    producer, message = lib.CreateProducer(b'shop'), lib.CreateMessage(b'Refunds')
    lib.SetMessageBody(message, b'a')
    lib.SetProducerSendMsgTimeout(producer, timeout_ms)
    assert lib.StartProducer(producer) == 0
    return lib.SendMessageSync(producer, message, ctypes.create_string_buffer(512))

assert start_and_send(60000) == 0
os.kill(int(sys.argv[1]), signal.SIGSTOP)
print(start_and_send(2900))  # a route lookup takes 3 s to fail
'''


def run_job(lab, server, *options, **variables):
    lab.run('admin', 'create-topic', 'Orders', '--queues', 1)
    result = subprocess.run([sys.executable, '-c', JOB, *options], capture_output=True, text=True, timeout=HANG_SECONDS,
                            env={**lab.environment, 'NAMESRV_ADDR': server.namesrv, **variables}, check=False)
    assert (result.returncode, result.stdout) == (0, '0'), result


def committed(lab, server):
    fields = {'consumerGroup': 'billing', 'topic': 'Orders', 'queueId': 0}
    return lab.client(server.address).call(QUERY_CONSUMER_OFFSET, fields)['extFields']['offset']


def test_finished_messages_are_committed(lab):
    server = lab.start()
    run_job(lab, server)
    assert committed(lab, server) == '2'


def test_finished_messages_are_committed_over_tls(lab):
    lab.require_plugin('transport-tls')
    subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-subj', '/CN=node', '-nodes', '-keyout', 'node.key',
                    '-out', 'node.pem'], cwd=lab.dir, check=True, capture_output=True)
    tls = {'transport': {'plugin': 'transport-tls', 'certificate': f'{lab.dir}/node.pem', 'key': f'{lab.dir}/node.key',
                         'mode': 'optional', 'dial': 'plain'}}
    server = lab.start(namesrv=tls, broker=tls)
    (lab.dir / 'tls.properties').write_text(f'tls.client.trustCertPath={lab.dir}/node.pem')
    run_job(lab, server, 'busy', ROCKETMQ_TLS_PROPERTIES=f'{lab.dir}/tls.properties')
    assert committed(lab, server) == '2'


def test_a_broadcasting_consumer_does_not_skip_an_interrupted_message(lab):
    run_job(lab, lab.start(), 'busy', 'broadcasting')
    [offsets] = lab.dir.glob('.rocketmq_offsets/*/billing/offsets.Json')
    assert offsets.read_text().split()[-1] == '2'


def test_a_frozen_broker_does_not_prevent_the_exit(lab):
    server = lab.start()
    try:
        run_job(lab, server, 'frozen', str(server.process.pid))
    finally:
        server.process.send_signal(signal.SIGCONT)


def run_and_freeze(lab, program, server, frozen):
    """Returns the number that the program prints."""
    try:
        result = subprocess.run([sys.executable, '-c', program, str(frozen.process.pid)], stdout=subprocess.PIPE,
                                env={**lab.environment, 'NAMESRV_ADDR': server.namesrv}, timeout=HANG_SECONDS, check=True)
    finally:
        frozen.process.send_signal(signal.SIGCONT)
    return float(result.stdout)


def test_the_wait_for_a_frozen_broker_does_not_grow_with_the_objects(lab):
    server = lab.start()
    lab.run('admin', 'create-topic', 'Orders', '--queues', 1)
    exit_began = run_and_freeze(lab, MANY_PRODUCERS, server, server)
    assert time.monotonic() - exit_began < 15  # three times the documented limit


def start_two_servers(lab):
    """The first has the NameServer and the topic Orders. The second has the topic Refunds."""
    first = lab.start()
    lab.run('admin', 'create-topic', 'Orders', '--queues', 1)
    second = lab.start(namesrv=None, broker={'name': 'broker-b'})
    lab.client(second.address).call(CREATE_TOPIC, {'topic': 'Refunds', 'readQueueNums': 1, 'writeQueueNums': 1, 'perm': 6,
                                                   'topicFilterType': 'SINGLE_TAG'})
    namesrv = lab.client(first.namesrv)
    until('the route', lambda: namesrv.call(ROUTE, {'topic': 'Refunds'})['code'] == 0)
    return first, second


def test_a_shutdown_does_not_wait_for_the_broker_of_another_producer(lab):
    first, second = start_two_servers(lab)
    assert run_and_freeze(lab, OTHER_BROKER, first, second) < 5  # what a wait for that broker would take


def test_a_new_producer_uses_the_cached_route_if_the_namesrv_is_silent(lab):
    first, _ = start_two_servers(lab)
    assert run_and_freeze(lab, SILENT_NAMESRV, first, first) == 0
