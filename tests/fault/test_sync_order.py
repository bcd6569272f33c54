"""The real program syncs a file before it renames it, and the directory afterwards.

The disk model cannot run the commands, nor a store with symbolic links. sync_trace.c records their calls instead."""
import json
import os
import shutil
from fnmatch import fnmatch
from pathlib import Path

from fixture import until


class Trace:
    """The calls of the processes that have run with `environment`."""

    def __init__(self, lab, name):
        self.file = lab.dir / f'{name}.trace'
        self.environment = {'LD_PRELOAD': os.environ['SYNC_TRACE_LIBRARY'], 'SYNC_TRACE': str(self.file)}
        self.wrapper = ['env', *(f'{key}={value}' for key, value in self.environment.items())]

    def events(self):
        lines = self.file.read_text().split('\n')[:-1]  # a running server may be writing the last one
        return [line.split('\t') for line in lines]

    def replay(self):
        """Returns the targets of all renames, those whose directory is not synced, and the files that are not synced."""
        renamed, unsynced_names, unsynced_files = set(), set(), set()
        for event, *parts in self.events():
            path = Path(*parts[:2])
            if event == 'write':
                unsynced_files.add(path)
            elif event == 'sync':
                unsynced_files.discard(path)
                unsynced_names = {name for name in unsynced_names if name.parent != path}
            elif event == 'symlink':
                assert path not in unsynced_names, f'a link to {path} could outlast that name'
            elif event == 'rename':
                target = Path(*parts[2:])
                assert path not in unsynced_files, f'{path} became {target} without a sync'
                renamed.add(target)
                unsynced_names.add(target)
        return renamed, unsynced_names, unsynced_files

    def expect_replaced(self, *patterns):
        """Requires that some file of each pattern was renamed into place, and that all their names are durable."""
        renamed, unsynced_names, _ = self.replay()
        for pattern in patterns:
            assert any(fnmatch(path, f'*/{pattern}') for path in renamed), (pattern, renamed)
            assert not [path for path in unsynced_names if fnmatch(path, f'*/{pattern}')], unsynced_names

    def expect_all_synced(self):
        _, unsynced_names, unsynced_files = self.replay()
        assert not unsynced_names | unsynced_files, (unsynced_names, unsynced_files)

    def durable_names(self):
        """Returns the files and directories whose parent was synced after their first event."""
        seen, durable = set(), set()
        for event, *parts in self.events():
            path = Path(*parts[:2])
            if event == 'sync':
                durable |= {name for name in seen if name.parent == path}
            seen.add(path)
        return durable


def create_server(lab, store=None, **broker):
    return lab.server(broker={'store': {'segment': '64KiB', 'queueSegment': '2000', **(store or {})},
                              'indexSlots': 50, 'indexEntries': 60, **broker})


def fill(lab):
    """Stores messages in four segments."""
    lab.run('admin', 'create-topic', 'Orders', '--queues', 1)
    lab.run('produce', 'Orders', stdin=''.join(os.urandom(1500).hex() + '\n' for _ in range(70)))


def segment(number):
    return f'{number << 16:020}'


def test_a_broker_and_a_nameserver(lab):
    server, trace = create_server(lab), Trace(lab, 'first')
    server.wrapper = trace.wrapper
    server.start()
    fill(lab)
    assert lab.client(server.namesrv).call(100, {'namespace': 'space', 'key': 'key', 'value': 'value'})['code'] == 0
    trace.expect_replaced('kv.json')
    server.stop()
    trace.expect_replaced('config/topics.json', f'commitlog/{segment(3)}')

    (server.dir / 'store/commitlog' / segment(1)).unlink()
    trace = Trace(lab, 'gap')
    server.wrapper = trace.wrapper
    server.start()
    trace.expect_replaced(f'commitlog/{segment(1)}')


def test_a_commit_log_in_another_directory(lab):
    server, trace = create_server(lab, store={'commitLog': str(lab.dir.resolve() / 'disk')}), Trace(lab, 'broker')
    server.wrapper = trace.wrapper
    server.start()
    fill(lab)
    server.stop()
    trace.expect_replaced('disk/0*')


def test_a_repair(lab):
    server, trace = create_server(lab), Trace(lab, 'repair')
    server.start()
    fill(lab)
    server.stop()
    store = server.dir / 'store'
    (store / 'commitlog' / segment(1)).unlink()
    os.truncate(store / 'commitlog' / segment(2), 30000)
    (store / 'consumequeue/Orders/0' / segment(0)).write_bytes(b'damaged!' * 250)
    with open(store / 'commitlog' / segment(0), 'r+b') as file:
        file.seek(10000)
        file.write(b'damaged!')
    os.truncate(next((store / 'index').iterdir()), 10)
    output = lab.run('store', 'repair', store, '--index', '50:60', env=trace.environment)
    assert 'restored to its full size' in output and 'index: rebuilt' in output, output
    trace.expect_replaced(f'commitlog/{segment(1)}', 'consumequeue/Orders/0/*', 'checkpoint', 'cut/*')
    trace.expect_all_synced()


def test_a_restore_from_the_archive(lab):
    archive = {'plugin': 'archive-dir', 'path': str(lab.dir / 'archive'), 'interval': '200ms'}
    server, trace = create_server(lab, archive=archive), Trace(lab, 'restore')
    server.start()
    fill(lab)
    broker = lab.client(server.address)

    def is_archived():
        values = json.loads(broker.call(28)['body'])['table']
        return values['mosaicArchiveEnd'] == values['commitLogMaxOffset']
    until('the upload', is_archived)
    server.stop()
    shutil.rmtree(server.dir / 'store')
    lab.run('archive', 'restore', server.dir / 'mosaic.json', '--set', f'broker.store.dir={server.dir / "store"}',
            env=trace.environment)
    trace.expect_replaced('commitlog/*', 'config/archive.json')
    trace.expect_all_synced()


def test_the_output_of_init(lab):
    output, trace = lab.dir.resolve() / 'etc', Trace(lab, 'init')
    lab.run('init', output, '--tls', env=trace.environment)
    names = {output, *output.rglob('*')}
    assert output / 'mosaic.json' in names, names
    assert names <= trace.durable_names(), names - trace.durable_names()
    trace.expect_all_synced()
