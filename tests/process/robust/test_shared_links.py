"""An endpoint's shared connections, with messages of the largest size. The simulator lacks sockets and threads."""
import json

from relayed import Pair, send

GET_RUNTIME_INFO = 28


def test_without_io_threads(lab):
    Pair(lab, {'ioThreads': 0}).exchange_large_messages()


def test_with_io_threads(lab):
    Pair(lab, {'ioThreads': 2}).exchange_large_messages()


def test_with_the_smallest_output_limit(lab):
    Pair(lab, {'transport': {'highPending': '4KiB'}}).exchange_large_messages()


def test_links_do_not_count_as_connections(lab):
    pair = Pair(lab, {})
    pair.master.stop()
    pair.master.config['broker']['transport']['maxConnections'] = 20
    pair.master.start()
    for _ in range(40):
        send(lab.client(pair.endpoint), 'master', b'x')
    table = json.loads(lab.client(pair.master.address).call(GET_RUNTIME_INFO)['body'])['table']
    assert int(table['mosaicSharedLinks']) == 40
    assert 'mosaicLimit_transport.maxConnections' not in table
