"""A gRPC SimpleConsumer without a JVM. plugins/gateway-grpc/rocketmq.proto has the field numbers."""
import collections
import contextlib
import hmac
import io
import itertools
import socket
import ssl
import struct
import threading
import time

DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
SIMPLE_CONSUMER = 3
ALL_TAGS = {1: 1, 2: '*'}
OK = 20000
INVISIBLE_SECONDS = 10


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encode(message):
    """A message maps field numbers to integers, strings, bytes or messages."""
    data = b''
    for field, value in message.items():
        if isinstance(value, int):
            data += varint(field << 3) + varint(value)
        else:
            content = encode(value) if isinstance(value, dict) else value.encode() if isinstance(value, str) else value
            data += varint(field << 3 | 2) + varint(len(content)) + content
    return data


def decode(data):
    """Returns the list of values of each field. A nested message stays encoded."""
    stream, fields = io.BytesIO(data), collections.defaultdict(list)

    def number():
        byte, = stream.read(1)
        return byte if byte < 128 else byte & 127 | number() << 7

    while stream.tell() < len(data):
        key, value = number(), number()
        fields[key >> 3].append(stream.read(value) if key & 2 else value)
    return fields


class Channel:
    """An HTTP/2 connection with one call at a time. It ignores response headers, and so needs no HPACK decoder."""

    def __init__(self, connection, metadata):
        self.connection, self.metadata, self.ids = connection, metadata, itertools.count(1, 2)
        self.input = connection.makefile('rb')
        connection.sendall(b'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
        self.write(SETTINGS, 0, 0, b'')
        self.write(WINDOW_UPDATE, 0, 0, struct.pack('>I', 1 << 30))

    def write(self, kind, flags, stream, payload):
        self.connection.sendall(struct.pack('>IBBI', len(payload), kind, flags, stream)[1:] + payload)

    def open(self, method, message, flags=0):
        stream, body = next(self.ids), encode(message)
        headers = {':method': 'POST', ':scheme': 'https', ':path': f'/apache.rocketmq.v2.MessagingService/{method}', **self.metadata()}
        self.write(HEADERS, END_HEADERS, stream, b''.join(bytes([0, len(name), *name.encode(), len(value), *value.encode()])
                                                          for name, value in headers.items()))
        self.write(DATA, flags, stream, struct.pack('>xI', len(body)) + body)
        return stream

    def read(self, wanted):
        data = b''
        while True:
            size, kind, flags, stream = struct.unpack('>IBBI', b'\0' + self.input.read(9))
            payload = self.input.read(size)
            if kind in (RST_STREAM, GOAWAY):
                raise ConnectionResetError
            if kind in (SETTINGS, PING) and not flags & ACK:
                self.write(kind, ACK, 0, payload if kind == PING else b'')
            if stream == wanted and kind == DATA:
                data += payload
            if stream == wanted and flags & END_STREAM:
                return data

    def call(self, method, message):
        """Returns the merged fields of all responses."""
        responses, merged = io.BytesIO(self.read(self.open(method, message, END_STREAM))), b''
        while prefix := responses.read(5):
            merged += responses.read(int.from_bytes(prefix, 'big'))
        return decode(merged)


class SimpleConsumer(threading.Thread):
    def __init__(self, site, address, user, group, topic, events):
        super().__init__(name=f'{group}@{topic}', daemon=True)
        self.site, self.address, self.user, self.group, self.topic = site, address, user, {2: group}, {2: topic}
        self.events, self.stopping = events, threading.Event()
        self.start()

    def check_alive(self):
        assert self.is_alive(), f'{self.name} has ended'

    def is_running(self):
        return not self.stopping.is_set()

    def stop(self):
        self.check_alive()
        self.stopping.set()
        self.join()

    def metadata(self):
        now = time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())
        signature = hmac.digest(self.site.secrets[self.user].encode(), now.encode(), 'sha1').hex().upper()
        return {':authority': '{}:{}'.format(*self.address), 'content-type': 'application/grpc', 'te': 'trailers', 'grpc-timeout': '20S',
                'x-mq-client-id': self.name, 'x-mq-language': 'PYTHON', 'x-mq-date-time': now,
                'authorization': f'MQv2-HMAC-SHA1 Credential={self.user}, SignedHeaders=x-mq-date-time, Signature={signature}'}

    def run(self):
        tls = ssl.create_default_context(cafile=self.site.trust)
        tls.set_alpn_protocols(['h2'])
        while self.is_running():
            with (contextlib.suppress(OSError, struct.error),
                  tls.wrap_socket(socket.create_connection(self.address, 30), server_hostname=self.address[0]) as connection):
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.consume(Channel(connection, self.metadata))
            self.stopping.wait(1)

    def consume(self, channel):
        endpoints = {1: 3, 2: dict(enumerate(self.address, 1))}
        channel.open('Telemetry', {2: {1: SIMPLE_CONSUMER, 2: endpoints, 6: {1: self.group, 2: {1: self.topic, 2: ALL_TAGS}}}})
        while self.is_running():
            channel.call('Heartbeat', {1: self.group, 2: SIMPLE_CONSUMER})
            for queue in channel.call('QueryRoute', {1: self.topic, 2: endpoints})[2]:
                self.receive(channel, queue)
            self.stopping.wait(0.5)

    def receive(self, channel, queue):
        """Reports the same events as application.c."""
        visible = time.monotonic() + INVISIBLE_SECONDS
        request = {1: self.group, 2: queue, 3: ALL_TAGS, 4: 32, 5: {1: INVISIBLE_SECONDS}, 7: {1: 0}}
        for message in map(decode, channel.call('ReceiveMessage', request)[2]):
            system, body = decode(message[3][0]), message[4][0].decode()
            self.events.append(('received', body))
            statuses = channel.call('AckMessage', {1: self.group, 2: self.topic, 3: {1: system[3][0], 2: system[12][0]}})[1]
            if statuses and decode(statuses[0])[1] == [OK] and time.monotonic() < visible:
                self.events.append(('confirmed', body))
