"""Starts Mosaic processes with an HTTP listener, for the tests of this directory."""
import functools
import http.client
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ['MOSAIC_BUILD']).resolve()
MOSAIC = str(BUILD / 'mosaic')
DEADLINE_SECONDS = 120

sys.path.insert(0, str(SOURCE / 'tests/support'))
import launcher
import remoting
import waiting
from launcher import free_port

until = functools.partial(waiting.until, seconds=DEADLINE_SECONDS, pause=0.1)


def mosaic(*words, **options):
    return subprocess.run([MOSAIC, *words], capture_output=True, text=True, timeout=DEADLINE_SECONDS,
                          check=False, **options)


def broker(name='broker-a', **more):
    return {'name': name, 'address': '127.0.0.1', 'vipPort': False, 'transport': {'listen': '127.0.0.1:0'},
            'store': {'dir': 'store', 'segment': '1MiB'}, **more}


def replica(namesrv, broker_id, plugin='repl-sync'):
    """The replication port is the broker's port plus 1, so that port must be free too."""
    return broker(namesrv=[namesrv], id=broker_id, role='slave' if broker_id else 'master',
                  transport={'listen': f'127.0.0.1:{free_port()}'}, replication={'plugin': plugin})


NAMESRV = {'listen': '127.0.0.1:0', 'kvConfig': 'kv.json'}


class Process(launcher.Server):
    def __init__(self, directory, config):
        super().__init__('mosaic', directory, directory / 'log')
        self.use_config(MOSAIC, config)
        self.start()

    def start(self):
        self.log.write_text('')
        super().start()
        self.await_log('an ack survives')  # printed together with the addresses
        self.namesrv = self._printed(r'listening: NameServer ([0-9.:]+)')
        self.broker = self._printed(r'listening: .*broker \S+ ([0-9.:]+)')
        self.url = self._printed(r'http: +(\S+)/ ')
        self.port = self.url and int(self.url.rsplit(':', 1)[1])

    def _printed(self, pattern):
        found = re.search(pattern, self.log.read_text())
        return found and found[1]

    def get(self, path, method='GET', headers=None):
        """Returns the status and the body."""
        connection = http.client.HTTPConnection('127.0.0.1', self.port, timeout=DEADLINE_SECONDS)
        try:
            connection.request(method, path, headers=headers or {})
            response = connection.getresponse()
            return response.status, response.read().decode()
        finally:
            connection.close()

    def metric(self, name, *labels):
        """Returns the sum of the series that have all the labels, or None."""
        values = [float(line.rsplit(' ', 1)[1]) for line in self.get('/metrics')[1].splitlines()
                  if re.match(name + '[{ ]', line) and all(label in line for label in labels)]
        return sum(values) if values else None

    def await_metric(self, value, name, *labels):
        """Retries, because a scrape on an overloaded machine can be incomplete."""
        until(f'{name}{labels} is {value}', lambda: self.metric(name, *labels) == value)

    def post_request(self, code, fields, body=b''):
        """Sends a remoting request to the broker, and returns the client without reading the response."""
        connection = remoting.Client(self.broker, DEADLINE_SECONDS)
        connection.write(code, fields, body)
        return connection

    def post_send(self, topic, queue=0):
        return self.post_request(310, {'a': 'P', 'b': topic, 'c': 'TBW102', 'd': '4', 'e': str(queue), 'f': '0',
                                       'g': '1', 'h': '0'}, b'body')

    def send(self, topic, queue=0):
        return response_code(self.post_send(topic, queue))


def response_code(connection):
    with connection:
        return connection.read()['code']


class Case(unittest.TestCase):
    def directory(self):
        return Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, **config):
        """Starts a process, and checks after the test that the process stops cleanly."""
        config.setdefault('http', {'listen': '127.0.0.1:0'})
        process = Process(self.directory(), {key: value for key, value in config.items() if value is not None})
        self.addCleanup(process.stop)
        return process
