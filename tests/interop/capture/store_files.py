"""Describes a store directory in the format that tests/support/vectors.h unpacks."""
import os
import struct

BLOCK = 64  # longer than a consume-queue entry, so that a queue is one chunk
STEP = 1 << 16


def _chunks(path):
    """Returns the runs of blocks that are not all zeros."""
    runs = []
    with path.open('rb') as file:
        for start in range(0, os.fstat(file.fileno()).st_size, STEP):
            if (data := file.read(STEP)) == bytes(len(data)):
                continue
            for at in range(0, len(data), BLOCK):
                if not any(block := data[at:at + BLOCK]):
                    continue
                if not runs or runs[-1][0] + len(runs[-1][1]) != start + at:
                    runs.append((start + at, bytearray()))
                runs[-1][1].extend(block)
    return [{'offset': offset, 'hex': data.hex()} for offset, data in runs]


def _file(root, path):
    entry = {'path': str(path.relative_to(root)), 'size': path.stat().st_size}
    if path.parent.name == 'config' and (data := path.read_bytes()).startswith(b'{'):
        return {**entry, 'utf8': data.decode()}
    return {**entry, 'chunks': _chunks(path)}


def queue_entries(root, topic='*'):
    return sum(size > 0 for path in root.glob(f'consumequeue/{topic}/*/*') for size, in struct.iter_unpack('>8xI8x', path.read_bytes()))


def describe(root, config, sent=()):
    return {'config': {key: str(value) for key, value in config.items()}, 'messages_sent': list(sent), 'queue_entries': queue_entries(root),
            'files': [_file(root, path) for path in sorted(root.rglob('*')) if path.is_file()]}
