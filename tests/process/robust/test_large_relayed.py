"""Messages of the largest size pass through an endpoint's shared connections. The simulator lacks sockets and threads."""
from relayed import Pair


def test_without_io_threads(lab):
    Pair(lab, {'ioThreads': 0}).exchange_large_messages()


def test_with_io_threads(lab):
    Pair(lab, {'ioThreads': 2}).exchange_large_messages()


def test_with_the_smallest_output_limit(lab):
    Pair(lab, {'transport': {'highPending': '4KiB'}}).exchange_large_messages()
