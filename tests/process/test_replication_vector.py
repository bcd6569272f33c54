"""A master sends a slave of Apache RocketMQ the stream that Apache RocketMQ's master sent from the same store.

The simulator lacks store-mmap, which opens that store."""
import gzip
import io
import json
import socket
import struct
from pathlib import Path

VECTORS = Path(__file__).parent.parent / 'vectors'
OFFSET_BYTES = 8


def load(name):
    return json.loads(gzip.decompress((VECTORS / f'{name}.json.gz').read_bytes()))


def unpack(store, root):
    for file in store['files']:
        (path := root / file['path']).parent.mkdir(parents=True, exist_ok=True)
        with path.open('wb') as output:
            output.write(file.get('utf8', '').encode())
            for chunk in file.get('chunks', []):
                output.seek(chunk['offset'])
                output.write(bytes.fromhex(chunk['hex']))
            output.truncate(file['size'])


def read_log(stream, end):
    """Joins the blocks up to the offset `end`. Their lengths depend on timing."""
    log = b''
    while len(log) < end:
        offset, length = struct.unpack('>qi', stream.read(12))
        assert offset == len(log)
        log += stream.read(length)
    return log[:end]


def test_an_empty_slave_gets_the_captured_stream(lab):
    captured, store = load('replication'), load('store/mixed-traffic-master')
    reports = bytes.fromhex(captured['slave_hex'])
    end = int.from_bytes(reports[-OFFSET_BYTES:], 'big')
    assert end > 0
    master = lab.server(broker={'name': store['config']['brokerName'], 'cluster': store['config']['brokerClusterName'],
                                'store': {'segment': '16MiB', 'queueSegment': 600000}, 'replication': {'plugin': 'repl-async'}})
    host, port = master.address.split(':')
    unpack(store, master.dir / 'store')
    master.start()
    with socket.create_connection((host, int(port) + 1), 120) as slave, slave.makefile('rb') as stream:
        slave.sendall(reports[:OFFSET_BYTES])
        assert read_log(stream, end) == read_log(io.BytesIO(bytes.fromhex(captured['master_hex'])), end)
