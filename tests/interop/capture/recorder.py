"""A TCP relay that records what it forwards, and a decoder of remoting frames. They share no code with Mosaic."""
import contextlib
import json
import socket
import struct
import threading
import time

IS_RESPONSE, IS_ONEWAY = 1, 2
MAX_PER_OUTCOME = 8
NAMES = 'topic', 'b', 'consumerGroup', 'group', 'delayLevel', 'commitOrRollback', 'brokerId', 'order', 'statsName', 'key'


class Relay:
    """Each entry of `connections` is a list of (time in ms, is from the client, bytes)."""

    def __init__(self, address, target):
        self.address, self.target, self.connections = '{}:{}'.format(*address), target, []
        self.listener = socket.create_server(address)
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            client, _ = self.listener.accept()
            try:
                server = socket.create_connection(self.target)
            except OSError:
                client.close()
                continue
            self.connections.append(chunks := [])
            for arguments in (client, server, True, chunks), (server, client, False, chunks):
                threading.Thread(target=self._forward, args=arguments, daemon=True).start()

    @staticmethod
    def _forward(source, sink, is_from_client, chunks):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                chunks.append((time.time_ns() // 1000000, is_from_client, data))
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_WR)


def _binary_header(data):
    code, language, version, opaque, flag, length = struct.unpack_from('>hbhiii', data)
    header = {'code': code, 'language': language, 'version': version, 'opaque': opaque, 'flag': flag, 'extFields': {}}
    if length:
        header['remark'] = data[17:17 + length].decode()
    rest = data[21 + length:]
    while rest:
        key_end = 2 + int.from_bytes(rest[:2], 'big')
        end = key_end + 4 + int.from_bytes(rest[key_end:key_end + 4], 'big')
        header['extFields'][rest[2:key_end].decode()] = rest[key_end + 4:end].decode()
        rest = rest[end:]
    return header


def decode(frame):
    end = 8 + int.from_bytes(frame[5:8], 'big')
    is_binary, body = frame[4] == 1, frame[end:]
    decoded = {'hex': frame.hex(), 'serialize': 'ROCKETMQ' if is_binary else 'JSON', 'body_len': len(body),
               'header': (_binary_header if is_binary else json.loads)(frame[8:end])}
    if body and b'\0' not in body:
        with contextlib.suppress(UnicodeDecodeError):
            decoded['body_utf8'] = body.decode()
    return decoded


def _frames(chunks):
    pending = {True: b'', False: b''}
    for at_ms, is_from_client, data in chunks:
        data = pending[is_from_client] + data
        while len(data) >= (end := 4 + int.from_bytes(data[:4], 'big')):
            yield at_ms, is_from_client, decode(data[:end])
            data = data[end:]
        pending[is_from_client] = data


def exchanges(relay, server):
    """Yields the requests in both directions. `response` is None if there was none."""
    for chunks in relay.connections:
        requests, found = {}, []
        for at_ms, is_from_client, frame in _frames(list(chunks)):
            header = frame['header']
            if header['flag'] & IS_RESPONSE:
                requests.pop((not is_from_client, header['opaque']))['response'] = frame
                continue
            found.append({'direction': f'client->{server}' if is_from_client else f'{server}->client', 'at_ms': at_ms,
                          'oneway': bool(header['flag'] & IS_ONEWAY), 'request': frame, 'response': None})
            requests[is_from_client, header['opaque']] = found[-1]
        yield from found


def select(recorded):
    """Drops the repetitions, and keeps a few exchanges for each request code and outcome."""
    outcomes = {}
    for exchange in sorted(recorded, key=lambda exchange: exchange['at_ms']):
        request, response = exchange['request'], exchange['response']
        fields = request['header'].get('extFields', {})
        outcome = (request['header']['code'], exchange['direction'], request['serialize'], exchange['oneway'],
                   response['header']['code'] if response else -1)
        properties = tuple(sorted(pair.split('\1')[0] for pair in fields.get('i', '').split('\2')))
        variant = *sorted(fields), *map(fields.get, NAMES), properties, request['body_len'] // 64
        variants = outcomes.setdefault(outcome, {})
        if len(variants) < MAX_PER_OUTCOME * (2 if any(properties) else 1):
            variants.setdefault(variant, exchange)
    return [exchange for outcome in sorted(outcomes) for exchange in outcomes[outcome].values()]
