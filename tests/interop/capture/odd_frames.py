"""Malformed and unusual frames, and the reaction of the capture's own servers to each."""
import json
import socket
import struct

SILENCE_SECONDS = 10
TOPIC_CONFIG, ROUTE = 351, 105


def _frame(header, serialize=0):
    return struct.pack('>II', 4 + len(header), serialize << 24 | len(header)) + header


def _json(code=TOPIC_CONFIG, fields=(('topic', 'NoTopic'),), without=None, **changes):
    header = {'code': code, 'flag': 0, 'language': 'JAVA', 'opaque': 3, 'version': 479, 'extFields': dict(fields), **changes}
    return _frame(json.dumps({key: value for key, value in header.items() if key != without}).encode())


def _binary(code, fields):
    return _frame(struct.pack('>hbhiiii', code, 0, 479, 3, 0, 0, len(fields)) + fields, serialize=1)


QUEUE = {'topic': 'VecTopic', 'consumerGroup': 'CG_ODD', 'queueId': '0'}
PROXY_V2 = b'\r\n\r\n\0\r\nQUIT\n\x21\x11' + struct.pack('>H8BHH', 12, 192, 0, 2, 1, 192, 0, 2, 2, 40000, 10911)
CASES = {
    'broker': {
        'ordinary': _json(),
        'language in lower case': _json(language='java'),
        'language is a number': _json(language=9),
        'no language': _json(without='language'),
        'oneway': _json(flag=2),
        'response without a request': _json(flag=1),
        'header longer than its frame': struct.pack('>II', 12, 50) + b'{"code":',
        'frame length 0': bytes(16),  # the server waits for 12 bytes, to recognize a PROXY prefix
        'frame length one above the limit': struct.pack('>II', (16 << 20) - 3, 2) + b'{}' + bytes(8),
        'frame length far above the limit': struct.pack('>II', 100 << 20, 2) + b'{}' + bytes(8),
        'unknown serialization': _frame(_json()[8:], serialize=7),
        'PROXY v1 prefix': b'PROXY TCP4 192.0.2.1 192.0.2.2 40000 10911\r\n' + _json(),
        'PROXY v2 prefix': PROXY_V2 + _json(),
        'field is a number': _json(fields={'topic': 7}),
        'field is null': _json(fields={'topic': None}),
        'no fields': _json(12, without='extFields'),
        'pull without its offset': _json(11, QUEUE),
        'offset query without its group': _json(14, {'topic': 'VecTopic'}),
        'queue id is not a number': _json(30, {**QUEUE, 'queueId': 'first'}),
        'boolean in upper case': _json(14, {**QUEUE, 'setZeroIfNotFound': 'FALSE'}),
        'binary header with an empty value': _binary(TOPIC_CONFIG, b'\0\5topic\0\0\0\0'),
        'binary header with a negative code': _binary(-2, b''),
    },
    'nameserver': {
        'route for the oldest version': _json(ROUTE, {'topic': 'VecTopic'}, version=0),
        'route for the first version with standard JSON': _json(ROUTE, {'topic': 'VecTopic'}, version=401),
        'route in standard JSON on request': _json(ROUTE, {'topic': 'VecTopic', 'acceptStandardJsonOnly': 'true'}, version=0),
    },
}


def _reaction(address, data):
    with socket.create_connection(address, SILENCE_SECONDS) as connection, connection.makefile('rb') as stream:
        connection.sendall(data)
        try:
            length = stream.read(4)
        except TimeoutError:
            return {'received_hex': '', 'closed_by_server': False}
        except ConnectionResetError:
            length = b''
        return {'received_hex': (length + stream.read(int.from_bytes(length, 'big'))).hex(), 'closed_by_server': not length}


def record(addresses):
    return [{'case': name, 'server': server, 'sent_hex': data.hex(), **_reaction(addresses[server], data)}
            for server, cases in CASES.items() for name, data in cases.items()]
