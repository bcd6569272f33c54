"""The commands, metrics and mirror with rescued messages. The simulator lacks real files and the programs."""
import json
import shutil
import urllib.request

from fixture import until
from small_disk import PAYMENTS, SEND, SmallBroker, rescued_store, small_volume

LETTERS = '%DLQ%billing'


def marks(broker):
    return [path for path in (broker.store / 'mosaicFormat', *broker.store.glob('consumequeue/mosaic.rescued/*/*')) if path.exists()]


def saved(lab, broker):
    return [json.loads(line)['body'] for line in lab.run('store', 'saved', broker.store, '--topic', 'Payments').stdout.splitlines()]


def test_the_reports_name_the_group_and_predict_no_stop(lab):
    with small_volume(lab, 'broker') as volume:
        broker = SmallBroker(lab, 'broker', volume)
        broker.leave_backlog()
        broker.make_dead_letter(0)
        broker.flood()
        statistics = broker.statistics()
        backlog, letters = (int(statistics[f'mosaicRescuedBytes_{topic}@billing']) for topic in ('Payments', LETTERS))
        assert 0 < letters < backlog < int(statistics['mosaicRescuedBytes']) < int(statistics['mosaicRescueLimitBytes'])
        assert statistics['mosaicRescueOff'] == ''
        assert broker.metric('mosaic_consumer_rescued_bytes', '"Payments"', '"billing"') == backlog
        assert broker.metric('mosaic_consumer_rescued_bytes', LETTERS) == letters
        assert broker.metric('mosaic_consumer_lost_messages_total', LETTERS) == 0
        until("the backlog's age", lambda: broker.metric('mosaic_consumer_disk_held_ratio', '"billing"') is not None)
        for name in 'mosaic_consumer_disk_held_ratio', 'mosaic_consumer_retention_used_ratio':
            assert broker.metric(name, '"billing"') < 0.1
        checks = {check for check, group in broker.findings() if group == 'billing'}
        assert 'messages_rescued' in checks and not checks & {'group_fills_disk', 'messages_at_risk', 'messages_lost'}, checks

        assert len(marks(broker)) == 2
        broker.commit('billing', 'Payments', len(PAYMENTS))
        broker.run('admin', 'delete-topic', LETTERS, '--yes')
        until('the release', lambda: broker.metric('mosaic_rescued_bytes') == 0 and not marks(broker))
        broker.server.stop()


def test_a_deleted_dead_letter_is_counted_once(lab):
    with small_volume(lab, 'broker') as volume:
        broker = SmallBroker(lab, 'broker', volume, spareLiveGroups=False)
        broker.leave_backlog()
        broker.make_dead_letter(0)
        broker.make_dead_letter(1)
        broker.commit('billing', 'Payments', len(PAYMENTS))
        broker.flood()
        broker.server.await_log(f'event=unconsumed_messages_deleted group=billing topic={LETTERS} messages=2 ')
        assert broker.metric('mosaic_consumer_lost_messages_total', LETTERS, '"billing"') == 2
        assert ('messages_lost', 'billing') in broker.findings()

        broker.server.stop()
        broker.start()
        broker.flood()
        assert broker.metric('mosaic_consumer_lost_messages_total', LETTERS) == 0
        broker.server.stop()


def test_the_store_commands_cover_the_files_and_the_list(lab):
    broker = rescued_store(lab)
    store, rescued = broker.store, broker.store / 'rescued'
    lab.run('store', 'verify', store)
    assert 'rescued: queue 0 of Payments, 5 messages from offset 0' in lab.run('store', 'inspect', store)
    assert lab.run('store', 'saved', store, '--json').stdout.strip() == '{}'

    (rescued / 'list').write_bytes(b'damaged')
    assert 'rescued/list' in lab.run('store', 'verify', store, status=1)
    lab.run('store', 'repair', store)
    lab.run('store', 'verify', store)

    (rescued / '0').write_bytes((rescued / '0').read_bytes().replace(b'payment 2', b'Payment 2'))
    for verb in 'verify', 'repair':
        assert 'intact rescued messages in it: 4' in lab.run('store', verb, store, status=1)

    for name in 'list', 'list.bak':
        (rescued / name).unlink()
    assert '--drop-rescued' in lab.run('store', 'verify', store, status=1)
    lab.run('store', 'verify', store, '--drop-rescued', status=2)
    lab.run('store', 'repair', store, '--drop-rescued')
    lab.run('store', 'verify', store)
    assert not marks(broker)
    assert saved(lab, broker) == [body for body in PAYMENTS if body != 'payment 2']
    broker.start()
    assert broker.first_offset('Payments') == len(PAYMENTS)


def test_a_lost_directory_does_not_pass_as_nothing_rescued(lab):
    broker = rescued_store(lab)
    shutil.rmtree(broker.store / 'rescued')
    assert '--drop-rescued' in lab.run('store', 'verify', broker.store, status=1)
    broker.server.start(wait=False)
    broker.server.await_exit(1)
    broker.server.await_log('cannot find the rescued messages')
    lab.run('store', 'repair', broker.store, '--drop-rescued')
    assert not marks(broker)
    broker.start()


def test_the_directory_of_another_store_is_refused(lab):
    other, broker = rescued_store(lab, name='other'), rescued_store(lab)
    rescued = broker.store / 'rescued'
    rescued.rename(lab.dir / 'backup')
    shutil.copytree(other.store / 'rescued', rescued)
    for verb in 'verify', 'repair':
        assert 'another store' in lab.run('store', verb, broker.store, status=1)
    broker.server.start(wait=False)
    broker.server.await_exit(1)
    broker.server.await_log('--keep-rescued` instead')

    lab.run('store', 'repair', broker.store, '--drop-rescued')
    shutil.copytree(lab.dir / 'backup', rescued)
    lab.run('store', 'verify', broker.store)
    broker.start()
    assert broker.bodies('Payments') == PAYMENTS
    broker.server.stop()

    shutil.copytree(other.store / 'rescued', rescued, dirs_exist_ok=True)
    lab.run('store', 'verify', broker.store, '--keep-rescued', status=2)
    lab.run('store', 'repair', broker.store, '--keep-rescued', '--drop-rescued', status=2)
    lab.run('store', 'repair', broker.store, '--keep-rescued')
    lab.run('store', 'verify', broker.store)
    broker.start()


def test_a_trace_covers_rescued_messages(lab):
    broker = rescued_store(lab)
    broker.server.config['broker']['index'] = True
    broker.start()
    broker.create('Traces')
    fields = 'Pub', '1700000000000', 'region', 'shop', 'Payments', 'id', '', 'order', 'host', '3', '2', '0', 'offset-id', 'true'
    broker.run('produce', 'Traces', '--key', 'order', '\1'.join(fields) + '\2')
    trace = 'admin', 'trace', 'order', '--trace-topic', 'Traces'
    until('the key index', lambda: 'shop' in broker.run(*trace, status=(0, 1)).stdout)
    broker.run(*trace)


def test_the_commands_find_rescued_messages_by_key_and_id(lab):
    with small_volume(lab, 'broker') as volume:
        broker = SmallBroker(lab, 'broker', volume, lambda config: config['broker'].update(index=True, indexSlots=1000, indexEntries=9000))
        broker.leave_backlog()

        def send_order(i, body=b'order'):
            properties = f'KEYS\1shop\2UNIQ_KEY\1id-{i}\2'
            until('space', lambda: broker.client.ask(SEND, body, b='Payments', e=0, f=0, g=1, h=0, i=properties)[0] == 0)
        for i in range(100):
            send_order(i)
        broker.make_dead_letter(len(PAYMENTS))
        broker.flood()

        def find(key):
            return json.loads(broker.run('admin', 'find', 'Payments', '--key', key, '--json').stdout)
        assert sorted(row['id'] for row in find('shop')) == sorted(f'id-{i}' for i in range(100))
        row, = find('id-7')
        search = urllib.request.Request(f'http://{broker.http}/api/messages', b'{"topic": "Payments", "mode": "key", "key": "id-7"}',
                                        {'X-Mosaic-Console': '1', 'Content-Type': 'application/json'})
        with urllib.request.urlopen(search) as response:
            assert [found['id'] for found in json.load(response)['rows']] == ['id-7']
        for key, state in ('id-0', 'dead'), ('id-7', 'waiting'), (row['offset_id'], 'waiting'):
            message, = json.loads(broker.run('admin', 'why', 'Payments', '--key', key, '--json').stdout)['messages']
            assert [(group['group'], group['state']) for group in message['groups']] == [('billing', state)], message

        # An archive that is added later has newer messages than the rescue.
        broker.server.stop()
        (lab.dir / 'archive').mkdir()
        broker.server.config['broker']['archive'] = {'plugin': 'archive-dir', 'path': str(lab.dir / 'archive'), 'interval': '100ms'}
        broker.start()
        send_order(100)
        broker.flood()
        send_order(101)
        assert sorted(row['id'] for row in find('shop')) == sorted(f'id-{i}' for i in range(102))

        # A damaged match in the commit log does not hide the one in the archive.
        send_order(100, b'repeated')
        broker.server.stop()
        broker.start()
        segment, = (path for path in (broker.store / 'commitlog').glob('0*') if b'repeated' in path.read_bytes())
        with segment.open('r+b') as file:
            file.seek(file.read().index(b'repeated'))
            file.write(b'R')
        why = broker.run('admin', 'why', 'Payments', '--key', 'id-100', '--json', status=1)
        assert len(json.loads(why.stdout)['messages']) == 1 and 'may match are damaged' in why
        broker.server.stop()


def test_a_backup_and_a_start_keep_the_mark(lab):
    broker = rescued_store(lab)
    lab.run('backup', broker.store, 'copy')
    lab.run('store', 'verify', 'copy')
    assert all((lab.dir / 'copy' / path.relative_to(broker.store)).exists() for path in marks(broker))
    for path in marks(broker):
        path.unlink()
    broker.start()
    until('the mark', lambda: len(marks(broker)) == 2)


def test_a_mirror_copies_rescued_messages_and_its_target_rescues_them(lab):
    source = rescued_store(lab)
    source.start()
    with small_volume(lab, 'target') as volume:
        target = SmallBroker(lab, 'target', volume)
        (lab.dir / 'mirror.json').write_text(json.dumps({
            'name': 'east', 'source': {'namesrv': source.server.namesrv}, 'target': {'namesrv': target.server.namesrv},
            'topics': ['Payments'], 'groups': ['billing']}))
        mirror = lab.spawn('mirror', 'run', 'mirror.json')
        until('the copies', lambda: target.bodies('Payments') == PAYMENTS)
        until("the group's offset", lambda: target.metric('rocketmq_consumer_lag_messages', '"billing"') == len(PAYMENTS))
        target.create('Clicks')
        target.flood()
        assert target.bodies('Payments') == PAYMENTS

        source.commit('billing', 'Payments', len(PAYMENTS))
        until('the release', lambda: target.statistics()['mosaicRescuedBytes'] == '0')
        mirror.stop()
        target.server.stop()


def test_the_doctor_names_a_topic_that_is_too_large_for_its_time(lab):
    def named():
        report = json.loads(broker.run('doctor', '--json', status=(0, 1, 2, 3)).stdout)
        return [finding['topic'] for finding in report if finding['check'] == 'topic_too_large']

    with small_volume(lab, 'broker', mib=24) as volume:
        broker = SmallBroker(lab, 'broker', volume)
        broker.create('Audit', 'Clicks')
        for topic in 'Audit', 'Clicks':
            broker.run('admin', 'update-topic', topic, '--retention', '30d')
        broker.send('Audit', b'entry')
        for _ in range(48):
            broker.send('Clicks', bytes(250_000))
        until('the finding', named)
        assert named() == ['Clicks'] and broker.first_offset('Clicks') == 0
        broker.server.stop()
