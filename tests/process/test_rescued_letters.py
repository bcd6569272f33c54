"""Resending and finding dead letters that are older than the log. The simulator lacks the command line."""
import json

from fixture import until
from small_disk import SmallBroker, small_volume

LETTERS, RETRIES = '%DLQ%billing', '%RETRY%billing'
RESEND = '--resend', 'group'
MAX_OFFSET = 30


def bury_three(lab, volume):
    broker = SmallBroker(lab, 'broker', volume)
    broker.server.config['broker'].update(index=True, indexSlots=1000, indexEntries=20000)
    broker.server.stop()
    broker.start()
    broker.leave_backlog()
    for offset in range(3):
        broker.make_dead_letter(offset)
    return broker, [row['offset_id'] for row in json.loads(broker.run('admin', 'dlq', 'billing', '--json').stdout)]


def outcomes(broker, *options, status=0):
    rows = json.loads(broker.run('admin', 'dlq', 'billing', '--json', *options, status=status).stdout)
    return [row['outcome'].split(':')[0] for row in rows]


def test_a_letter_is_resent_once_although_the_log_has_lost_its_copy(lab):
    with small_volume(lab, 'broker') as volume:
        broker, ids = bury_three(lab, volume)
        assert outcomes(broker, *RESEND, '--key', ids[1]) == ['resent']
        broker.commit('billing', RETRIES, 1)
        broker.flood()
        broker.run('admin', 'find', LETTERS, '--key', 'any')
        broker.run('admin', 'find', 'Clicks', '--key', 'any')
        assert outcomes(broker, *RESEND) == ['resent', 'resent earlier', 'resent']
        broker.server.stop()


def test_a_letter_that_is_only_counted_as_resent_must_be_selected(lab):
    with small_volume(lab, 'broker') as volume:
        broker, ids = bury_three(lab, volume)
        broker.commit('TOOLS_CONSUMER', LETTERS, 1)  # all that version 0.11 keeps of a resend
        broker.flood()
        assert outcomes(broker, *RESEND, status=1) == ['not resent', 'resent', 'resent']
        broker.flood()
        assert outcomes(broker, status=1) == ['not resent', 'resent earlier', 'resent earlier']
        # Without this group's offset, the broker could release the handled letters before they are listed.
        broker.run('admin', 'create-group', 'holder')
        broker.commit('holder', LETTERS, 0)
        assert outcomes(broker, *RESEND, '--key', ids[0]) == ['resent']
        assert outcomes(broker, *RESEND) == ['resent earlier'] * 3
        broker.commit('holder', LETTERS, 3)  # it has pulled nothing, so this marks no letter as consumed
        until('the release of the letters', lambda: broker.first_offset(LETTERS) == 3)
        assert outcomes(broker, *RESEND) == []
        assert broker.client.ask(MAX_OFFSET, topic=RETRIES, queueId=0)[1]['offset'] == '3'
        broker.server.stop()
