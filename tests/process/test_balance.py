"""broker.balance selects queues. The simulator lacks the configuration file, the commands and the gRPC plugin."""
import json
import socket
import struct
import subprocess
import sys
from pathlib import Path

HASH = {'balance': {'plugin': 'lb-hash'}}
QUEUE_OF_KEY = 106079 % 8  # "key".hashCode() in Java
SEND, SEND_BATCH, CREATE_STATIC_TOPIC = 310, 320, 513


def start(lab, **broker):
    server = lab.start(broker=broker)
    lab.run('admin', 'create-topic', 'Orders', '--queues', 8)
    return server


def produce(lab, *options):
    """Returns the queues of eight messages."""
    lines = lab.run('produce', 'Orders', 'x', '--count', 8, '--key', 'key', *options).stdout.splitlines()
    return [json.loads(line)['queue'] for line in lines[:-1]]


def send(client, topic, properties='', code=SEND, body=b'x'):
    """Sends without a queue, and returns the queue that has the message."""
    fields = {'a': 'G', 'b': topic, 'e': -1, 'f': 0, 'g': 1, 'h': 0, 'i': properties, 'm': str(code == SEND_BATCH).lower()}
    response = client.call(code, fields, body)
    assert response['code'] == 0, response
    return int(response['extFields']['queueId'])


def static_queues(lab, server):
    """Returns the logical queues of the keys "a" to "c", whose hash codes are 97 to 99."""
    client = lab.client(server.address)
    hosted = {str(logical): [{'bname': 'broker-a', 'logicOffset': 0, 'queueId': i}] for i, logical in enumerate((5, 1, 3))}
    mapping = {'bname': 'broker-a', 'epoch': 1, 'totalQueues': 6, 'hostedQueues': hosted}
    fields = {'topic': 'Static', 'readQueueNums': 3, 'writeQueueNums': 3, 'perm': 6, 'topicFilterType': 'SINGLE_TAG'}
    assert client.call(CREATE_STATIC_TOPIC, fields, json.dumps(mapping).encode())['code'] == 0
    return [send(client, 'Static', f'KEYS\1{key}\2') for key in 'abc']


def test_produce_leaves_the_choice_to_the_broker_only_on_request(lab):
    start(lab, **HASH)
    assert produce(lab, '--broker-selects') == [QUEUE_OF_KEY] * 8
    assert sorted(produce(lab)) == list(range(8))
    assert 'cannot be combined' in lab.run('produce', 'Orders', 'x', '--broker-selects', '--sharding-key', 'k', status=2)


def test_the_broker_selects_on_request_also_for_a_fifo_group(lab):
    start(lab, **HASH)
    group = '--property', '__SHARDINGKEY=a'  # its hash code is 97
    assert 97 % 8 not in produce(lab, *group)
    assert produce(lab, *group, '--broker-selects') == [97 % 8] * 8


def test_a_batch_follows_the_key_of_its_first_message(lab):
    client = lab.client(start(lab, **HASH).address)
    properties = b'KEYS\1key\2'
    item = struct.pack('>5I', 23 + len(properties), 0, 0, 0, 1) + b'x' + struct.pack('>H', len(properties)) + properties
    assert [send(client, 'Orders', code=SEND_BATCH, body=item * 2) for _ in range(2)] == [QUEUE_OF_KEY] * 2


def test_the_plugin_selects_among_the_logical_queues_of_a_static_topic(lab):
    assert static_queues(lab, start(lab, **HASH)) == [3, 5, 1]


def test_without_a_plugin_a_static_topic_uses_its_first_queue(lab):
    assert static_queues(lab, start(lab)) == [5, 5, 5]


def test_a_proxy_uses_its_own_plugin(lab):
    lab.require_plugin('gateway-grpc')
    cluster = start(lab)
    proxy = lab.server(namesrv=None, broker={'name': 'proxy', 'namesrv': [], **HASH})
    gateway = proxy.new_address()
    proxy.config['broker']['gateways'] = [{'plugin': 'gateway-grpc', 'listen': gateway, 'proxyFor': cluster.namesrv}]
    proxy.start()
    session = subprocess.check_output([sys.executable, Path(__file__).parents[1] / 'contract/grpc_session'])
    host, port = gateway.split(':')
    with socket.create_connection((host, int(port))) as connection:
        connection.sendall(session)
        received = lab.run('consume', 'Orders', '--from', 'first', '--count', 1, '--timeout', 60, '--format', '%q')
    assert received.stdout == str(QUEUE_OF_KEY)
