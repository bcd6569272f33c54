"""Many dead letters, and many matches of a key. The simulator lacks the command line and the console."""
import csv
import json
import shutil
import signal
import subprocess
import urllib.request

from fixture import until
from relay import Relay

SEND, SEND_BACK, MAX_OFFSET, QUERY_OFFSET, UPDATE_OFFSET = 10, 36, 30, 14, 15
PULL, POP, ACK, QUERY_MESSAGE, VIEW_MESSAGE = 11, 200050, 200051, 12, 33
SYSTEM_ERROR, SYSTEM_BUSY = 1, 2


class Shop:
    """A broker with the console, the topic T and the group G."""

    def __init__(self, lab, server=None, **options):
        self.lab, self.server = lab, server or lab.server(broker={'flush': {'plugin': 'flush-async'}, **options})
        self.http = self.server.new_address()
        self.server.config['http'] = {'listen': self.http, 'changes': True}
        self.server.start()
        self.client = lab.client(self.server.address)
        until('the topic', lambda: lab.run('admin', 'create-topic', 'T', '--queues', 1, status=(0, 1)).status == 0)
        until('the route', lambda: lab.run('admin', 'route', 'T', status=(0, 1)).status == 0)
        lab.run('admin', 'create-group', 'G')
        assert self.client.ask(UPDATE_OFFSET, consumerGroup='G', topic='T', queueId=0, commitOffset=0)[0] == 0

    def send(self, body, topic='T', **properties):
        """Returns the offset ID."""
        text = ''.join(f'{name}\1{value}\2' for name, value in {'UNIQ_KEY': f'id-{body[:9]}', **properties}.items())
        code, fields, _ = self.client.ask(SEND, body.encode(), producerGroup='P', topic=topic, queueId=0, sysFlag=0, flag=0,
                                          defaultTopic='TBW102', defaultTopicQueueNums=1, bornTimestamp=1, properties=text)
        assert code == 0
        return fields['msgId']

    def bury(self, offset_id):
        assert self.client.ask(SEND_BACK, group='G', offset=int(offset_id[-16:], 16), delayLevel=-1)[0] == 0

    def bury_new(self, n):
        for i in range(n):
            self.bury(self.send(str(i)))
        return [str(i) for i in range(n)]

    def count(self, topic):
        return int(self.client.ask(MAX_OFFSET, topic=topic, queueId=0)[1]['offset'])

    def bodies(self, topic):
        return self.lab.run('consume', topic, '--from', 'first', '--count', self.count(topic), '--format', '%b\n').stdout.split()

    def letters(self, *options):
        return json.loads(self.lab.run('admin', 'dlq', 'G', '--json', *options).stdout)

    def outcomes(self, *options):
        return [row['outcome'] for row in self.letters(*options)]

    def fetch(self, path, body=None):
        request = urllib.request.Request(f'http://{self.http}/{path}', body and json.dumps(body).encode(),
                                         {'X-Mosaic-Console': '1', 'Content-Type': 'application/json', 'Host': 'localhost'})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return response.read().decode()

    def resend_in_console(self, letters):
        rows = json.loads(self.fetch('api/dead-letters/resend', {'group': 'G', 'to': 'group', 'letters': letters}))['rows']
        return [row['outcome'] for row in rows]

    def not_resent(self):
        return next(row['not_resent'] for row in json.loads(self.fetch('api/groups'))['rows'] if row['group'] == 'G')

    def count_searches(self):
        return sum(int(line.split()[-1]) for line in self.fetch('metrics').splitlines()
                   if line.startswith('rocketmq_rpc_latency_milliseconds_count') and '"query_message"' in line)


def test_several_rounds_keep_the_order_and_search_each_topic_once(lab):
    shop = Shop(lab)
    bodies = shop.bury_new(600)
    assert shop.outcomes() == ['dead'] * 600
    assert shop.count_searches() == 3 * 600
    assert shop.outcomes('--resend', 'topic') == ['resent'] * 600
    assert shop.outcomes('--resend', 'group') == ['resent earlier'] * 600
    assert shop.bodies('T') == bodies * 2 and shop.not_resent() == 0


def test_an_export_page_has_256_letters(lab):
    shop = Shop(lab)
    bodies = shop.bury_new(300)
    first = json.loads(shop.fetch('api/dead-letters/export', {'group': 'G', 'format': 'csv'}))
    rest = json.loads(shop.fetch('api/dead-letters/export', {'group': 'G', 'format': 'csv', 'cursor': first['cursor']}))
    assert [(page['count'], page['has_more']) for page in (first, rest)] == [(256, True), (44, False)]
    assert [row['body'] for row in csv.DictReader((first['text'] + rest['text']).splitlines())] == bodies


def test_an_export_requests_only_small_messages_ahead(lab):
    relay = Relay(lab)
    lab.servers[0].stop()
    shop = Shop(lab, lab.servers[0])

    def export(bodies, size=len):
        messages = [{'broker': 'broker-a', 'offset_id': shop.send(body), 'bytes': size(body)} for body in bodies]
        relay.counts.clear()
        text = json.loads(shop.fetch('api/messages/export', {'messages': messages, 'format': 'jsonl'}))['text']
        return [json.loads(line)['body'] for line in text.splitlines()], relay.counts[VIEW_MESSAGE]

    large, small = ['x' * 600_000] * 4, [str(i) for i in range(16)]
    assert export(large) == (large[:2], 2)
    mixed = ['small'] + ['x' * 1_100_000] * 3
    assert export(mixed) == (mixed[:2], 2)
    # If the sizes are wrong, a large response is not kept, but requested again.
    assert export(mixed, lambda _: 0) == (mixed[:2], 5)
    # Only a request that was sent ahead is repeated.
    relay.intercept = lambda code, _: SYSTEM_BUSY if code == VIEW_MESSAGE and relay.counts[code] == 2 else None
    assert export(small) == (small, 17)


def test_a_killed_resend_is_completed_by_the_next(lab):
    shop = Shop(lab)
    bodies = shop.bury_new(1500)
    assert shop.resend_in_console(shop.letters()[:1]) == ['resent']
    assert shop.not_resent() == 1499  # of a queue that is too long to count again
    command = lab.spawn('admin', 'dlq', 'G', '--resend', 'group')
    while shop.count('%RETRY%G') == 1:
        assert command.process.poll() in (None, 0)
    command.process.kill()
    command.await_exit(command.process.wait())
    assert set(shop.outcomes('--resend', 'group')) <= {'resent earlier', 'resent'}
    assert shop.bodies('%RETRY%G') == bodies and shop.not_resent() == 0


def test_the_count_follows_letters_that_are_resent_in_any_order(lab):
    shop = Shop(lab)
    shop.bury_new(5)
    letters = shop.letters()
    assert shop.resend_in_console([letters[0], letters[3], letters[3]]) == ['resent', 'resent', 'resent_earlier']
    assert shop.not_resent() == 3
    assert shop.outcomes('--resend', 'group', '--key', 'id-4') == ['resent']
    assert shop.not_resent() == 2
    assert shop.bodies('%RETRY%G') == ['0', '3', '4']


def test_the_record_needs_no_key_index(lab):
    shop = Shop(lab, index=False)
    shop.bury_new(3)
    assert shop.outcomes('--resend', 'group', '--key', 'id-1') == ['resent']
    shop.server.kill()
    shop.server.start()
    shop.client = lab.client(shop.server.address)
    assert shop.outcomes('--resend', 'group') == ['resent', 'resent earlier', 'resent']
    assert shop.bodies('%RETRY%G') == ['1', '0', '2']


def test_a_record_that_cannot_be_saved_is_reported(lab):
    shop = Shop(lab)
    shop.bury_new(1)
    obstacle = shop.server.dir / 'store/config/consumerOffset.json.tmp'
    until('the end of a save', lambda: not subprocess.run(['mkdir', obstacle], check=False).returncode)
    assert 'may not have recorded' in lab.run('admin', 'dlq', 'G', '--resend', 'group')
    obstacle.rmdir()
    assert shop.outcomes() == ['resent earlier']


def test_an_incomplete_search_is_reported_and_resends_nothing(lab):
    shop = Shop(lab)
    shop.bury_new(3)
    assert shop.outcomes('--resend', 'group', '--key', 'id-0') == ['resent']
    shop.server.stop()
    index = shop.server.dir / 'store' / 'index'
    shutil.rmtree(index)
    index.symlink_to('missing/directory')
    shop.server.start()
    shop.server.await_log('index_broken')
    shop.client = lab.client(shop.server.address)

    def check() -> None:
        output = lab.run('admin', 'dlq', 'G', '--resend', 'group', status=1)
        assert output.count('resent earlier') == 1 and output.count('cannot check') == 2 and shop.count('%RETRY%G') == 1
        assert shop.not_resent() == 2
        assert 'the search is incomplete' in lab.run('admin', 'find', 'T', '--key', 'id-1', status=1)
        output = lab.run('admin', 'why', 'T', '--key', 'other', status=1)
        assert 'cannot tell whether' in output and output.count('may be missing') == 1
        page = shop.fetch('api/messages', {'mode': 'key', 'topic': 'T', 'key': 'id-1'})
        assert 'the search is incomplete' in page, page

    # For a second, the broken index still has its entries in memory. After that, a search for them fails.
    check()
    query = {'topic': 'T', 'key': 'id-1', 'maxNum': 1, 'beginTimestamp': 0, 'endTimestamp': 1 << 50}
    until('a failed search', lambda: shop.client.ask(QUERY_MESSAGE, **query)[0] == SYSTEM_ERROR)
    check()


def test_a_search_reports_a_damaged_match_and_a_resend_continues(lab):
    shop = Shop(lab)
    shop.bury(shop.send('original', UNIQ_KEY='id'))
    shop.send('intact', UNIQ_KEY='other')
    shop.server.stop()
    shop.server.start()
    with min(shop.server.dir.glob('store/commitlog/0*')).open('r+b') as segment:
        segment.seek(segment.read(4096).index(b'original'))
        segment.write(b'O')
    assert 'may match are damaged' in lab.run('admin', 'find', 'T', '--key', 'id', status=1)
    assert 'may match are damaged' in lab.run('admin', 'why', 'T', '--key', 'id', status=1)
    assert 'may match are damaged' in shop.fetch('api/messages', {'mode': 'key', 'topic': 'T', 'key': 'id'})
    assert 'intact' in lab.run('admin', 'find', 'T', '--key', 'other')
    assert shop.outcomes('--resend', 'group') == ['resent']


def test_a_quota_delays_the_copies_and_keeps_their_order(lab):
    shop = Shop(lab, hooks=[{'plugin': 'hook-quota', 'per': 'group', 'match': 'mosaic-admin', 'messages': 2000, 'burst': '10ms'}])
    bodies = shop.bury_new(300)
    assert shop.outcomes('--resend', 'group') == ['resent'] * 300
    assert shop.bodies('%RETRY%G') == bodies


def test_a_redelivered_original_counts_for_its_earlier_letters_only(lab):
    shop = Shop(lab)
    first = shop.send('a')
    shop.bury(first)
    shop.send('b')
    shop.send('b', '%DLQ%G', RETRY_TOPIC='T')  # a client's own letter lacks the original's offset ID
    for offset in 0, 1:
        lab.run('admin', 'redeliver', 'G', 'T', 0, offset, '--yes')
    assert shop.not_resent() == 0
    assert [row['state'] for row in json.loads(shop.fetch('api/dead-letters', {'group': 'G'}))['rows']] == ['resent'] * 2
    shop.bury(first)
    assert shop.outcomes('--resend', 'group') == ['resent earlier', 'resent earlier', 'resent']
    assert shop.bodies('%RETRY%G') == ['a', 'b', 'a']


def test_the_copy_of_a_letter_does_not_count_for_its_twin(lab):
    shop = Shop(lab)
    original = shop.send('a')
    shop.bury(original)
    shop.bury(original)
    assert shop.resend_in_console(shop.letters()[:1]) == ['resent']
    assert shop.outcomes() == ['resent earlier', 'dead']


def test_a_broker_that_dies_is_reported_once(lab):
    shop = Shop(lab)
    shop.bury_new(3000)
    command = lab.spawn('admin', 'dlq', 'G')
    until('the first searches', shop.count_searches, pause=0)
    command.process.send_signal(signal.SIGSTOP)
    is_early = shop.count_searches() < 3 * 2500
    shop.server.kill()
    command.process.send_signal(signal.SIGCONT)
    status = command.process.wait()
    command.await_exit(1 if is_early else status)
    assert command.log.read_text().count('mosaic admin:') == status


def test_find_returns_each_match_of_a_second_once(lab):
    shop = Shop(lab)
    bodies = [str(i) for i in range(500)]
    for body in bodies:
        shop.send(body, KEYS='k k')
    found = json.loads(lab.run('admin', 'find', 'T', '--key', 'k', '--json').stdout)
    assert sorted(row['body'] for row in found) == sorted(bodies)


def test_find_returns_matches_that_exceed_one_response(lab):
    shop = Shop(lab)
    for i in range(6):
        shop.send(str(i) * 3_000_000, KEYS='k')
    found = json.loads(lab.run('admin', 'find', 'T', '--key', 'k', '--json').stdout)
    assert sorted(row['offset'] for row in found) == list(range(6))


def test_a_cursor_continues_within_a_second(lab):
    shop = Shop(lab)
    ids = [shop.send(str(i), KEYS='k') for i in range(150)]
    cursor = {'archives': {}, 'pass': 0, 'logs': {'broker-a': [int(ids[100][-16:], 16), 1 << 50]}}
    page = json.loads(shop.fetch('api/messages', {'mode': 'key', 'topic': 'T', 'key': 'k', 'cursor': cursor}))
    assert sorted(row['offset'] for row in page['rows']) == list(range(100))


def test_discarded_letters_are_handled_after_a_kill(lab):
    shop = Shop(lab)
    shop.bury_new(3)
    assert 'will discard dead letters: 3, group G' in lab.run('admin', 'dlq', 'G', '--discard', status=1).stderr
    assert shop.outcomes('--discard', '--dry-run') == ['dead'] * 3 and shop.not_resent() == 3
    assert shop.outcomes('--discard', '--key', 'id-1', '--yes') == ['discarded']
    shop.server.kill()
    shop.server.start()
    shop.client = lab.client(shop.server.address)
    until('the route', lambda: lab.run('admin', 'route', 'T', status=(0, 1)).status == 0)
    assert shop.not_resent() == 2
    assert 'it has been discarded' in lab.run('admin', 'why', 'T', '--key', 'id-1', '--group', 'G', status=(0, 1)).stdout
    assert shop.outcomes('--resend', 'group') == ['resent', 'discarded earlier', 'resent']
    assert shop.not_resent() == 0 and shop.count('%RETRY%G') == 2
    assert shop.outcomes('--discard') == ['resent earlier', 'discarded earlier', 'resent earlier']
    assert shop.outcomes('--resend', 'group', '--include-handled') == ['resent earlier', 'resent', 'resent earlier']


def test_the_console_discards_letters(lab):
    shop = Shop(lab)
    shop.bury_new(2)
    letter = shop.letters()[0]
    request = {'group': 'G', 'letters': [{key: letter[key] for key in ('broker', 'offset_id')}] * 2}
    preview = json.loads(shop.fetch('api/dead-letters/discard', {**request, 'preview': True}))
    assert [entry['kind'] for entry in preview['impact']] == ['discarded'] and shop.not_resent() == 2
    assert json.loads(shop.fetch('api/dead-letters/discard', request))['outcome'] == 'done'
    rows = json.loads(shop.fetch('api/dead-letters', {'group': 'G'}))['rows']
    assert sorted((row['state'], row['handled']) for row in rows) == [('dead', False), ('discarded', True)]
    assert shop.resend_in_console(request['letters'][:1]) == ['discarded_earlier'] and shop.not_resent() == 1


def test_letters_are_consumed_only_from_where_a_group_started(lab):
    shop = Shop(lab)
    shop.bury_new(3)
    lab.run('admin', 'create-group', 'refunds')
    place = {'consumerGroup': 'refunds', 'topic': '%DLQ%G', 'queueId': 0}
    assert shop.client.ask(PULL, **place, queueOffset=1, maxMsgNums=32, sysFlag=4, commitOffset=0, suspendTimeoutMillis=0,
                           subscription='*', subVersion=0)[0] == 0
    assert shop.client.ask(UPDATE_OFFSET, **place, commitOffset=3)[0] == 0
    assert shop.outcomes() == ['dead', 'consumed', 'consumed'] and shop.not_resent() == 1
    assert 'will delete unconsumed messages: 1' in lab.run('admin', 'delete-topic', '%DLQ%G', status=1).stderr
    assert shop.outcomes('--resend', 'group') == ['resent', 'consumed', 'consumed']
    assert 'dead_letters' not in lab.run('doctor', status=(0, 1)).stdout


def test_letters_that_a_filter_or_a_reset_has_skipped_are_not_consumed(lab):
    shop = Shop(lab)
    for i, tag in enumerate('aba'):
        shop.bury(shop.send(str(i), TAGS=tag))
    lab.run('admin', 'create-group', 'refunds')
    place = {'consumerGroup': 'refunds', 'topic': '%DLQ%G', 'queueId': 0}

    def read(offset, tags):
        fields = shop.client.ask(PULL, **place, queueOffset=offset, maxMsgNums=1, sysFlag=4, commitOffset=0,
                                 suspendTimeoutMillis=0, subscription=tags, subVersion=0)[1]
        assert shop.client.ask(UPDATE_OFFSET, **place, commitOffset=fields['nextBeginOffset'])[0] == 0

    read(0, 'a')
    read(1, 'a')
    assert shop.outcomes() == ['consumed', 'dead', 'dead']
    for offset in 1, 2:
        read(offset, '*')
    assert shop.outcomes() == ['consumed'] * 3
    shop.bury(shop.send('3'))
    lab.run('admin', 'reset-offsets', 'refunds', '%DLQ%G', '--to', 'last', '--yes')
    shop.server.stop()
    shop.server.start()
    until('the route', lambda: lab.run('admin', 'route', 'T', status=(0, 1)).status == 0)
    assert shop.outcomes('--resend', 'group') == ['consumed'] * 3 + ['resent']


def test_letters_that_the_filter_of_a_pop_has_skipped_are_not_consumed(lab):
    shop = Shop(lab)
    for i, tag in enumerate('ab'):
        shop.bury(shop.send(str(i), TAGS=tag))
    lab.run('admin', 'create-group', 'refunds')
    place = {'consumerGroup': 'refunds', 'topic': '%DLQ%G', 'queueId': 0}
    pop = {'maxMsgNums': 1, 'invisibleTime': 60000, 'pollTime': 0, 'bornTime': 2**42, 'initMode': 0, 'expType': 'TAG', 'exp': 'a'}
    fields = shop.client.ask(POP, **place, **pop)[1]
    receipt = f'0 {fields["popTime"]} 60000 {fields["reviveQid"]} 0 broker-a 0 0'
    assert shop.client.ask(ACK, **place, offset=0, extraInfo=receipt)[0] == 0
    assert not shop.client.ask(POP, **place, **pop)[2]
    assert shop.client.ask(QUERY_OFFSET, **place)[1]['offset'] == '2'
    assert shop.outcomes() == ['consumed', 'dead']


def test_a_discard_survives_a_failover(lab):
    group = lab.start_group()
    lab.run('admin', 'create-group', 'G')
    lab.run('admin', 'create-topic', '%DLQ%G', '--queues', 1)
    for key in 'ab':
        until('a send', lambda key=key: lab.run('produce', '%DLQ%G', 'dead', '--key', key, status=(0, 1)).status == 0)
    lab.run('admin', 'dlq', 'G', '--discard', '--key', 'b', '--yes')
    master = next(row['address'] for row in json.loads(lab.run('admin', 'cluster', '--json').stdout) if row['id'] == 0)
    next(server for server in group.replicas if server.address == master).kill()
    until('the new master', lambda: lab.run('produce', '%DLQ%G', 'dead', status=(0, 1)).status == 0)
    listing = until('the list', lambda: (out := lab.run('admin', 'dlq', 'G', '--json', status=(0, 1))).status == 0 and out.stdout)
    assert [row['outcome'] for row in json.loads(listing)][:3] == ['dead', 'discarded earlier', 'dead']
