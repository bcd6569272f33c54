"""Each reason for which `mosaic admin coordinator` or `forget-broker` refuses, alone. The simulator lacks the command line.

tests/unit/namesrv/test_records.c has the NameServer's own reasons, and fault/test_refusals_forming.py those that take a minute."""
from mock_cluster import CLEAN_BROKER, NAME, SYSTEM_ERROR, WIPE_PERMISSION, Cluster

COORDINATOR = 'admin', 'coordinator'
FORM = *COORDINATOR, 'form'


def set_states(c, state):
    for namesrv in c.namesrvs:
        namesrv.coordinator['state'] = state


def test_forming_with_a_wrong_list(lab):
    c = Cluster(lab)
    c.listed.append(c.namesrvs[1])
    c.refuses(FORM, f'--namesrv lists the NameServer {c.namesrvs[1].address} twice')
    c.listed *= 4
    c.refuses(FORM, '--namesrv may list at most')
    del c.listed[2]
    c.refuses(FORM, 'has 3 voters (NameServers that vote in its elections), but --namesrv lists only 2')
    del c.listed[2]
    set_states(c, 'unformed')
    c.refuses(FORM, '--namesrv lists fewer than 3 NameServers')


def test_forming_with_an_unfit_nameserver(lab):
    c = Cluster(lab)
    unfit = c.namesrvs[2]
    unfit.is_down = True
    c.refuses(FORM, unfit.address)
    unfit.coordinator = {'plugin': 'coord-etcd', 'state': 'leader'}
    c.refuses(FORM, 'uses the plugin "coord-etcd", which needs no forming step')
    unfit.coordinator['self'] = {'id': 'of another cluster', 'address': f'{unfit.host}:9878'}
    c.refuses(FORM, 'has coordinator data, but is not a member')


def test_no_record_changes_without_a_leader(lab):
    c = Cluster(lab)
    for words in ('remove-replica', NAME, 3), ('delete-record', NAME), ('remove-host', c.third.host):
        set_states(c, 'candidate')
        c.refuses((*COORDINATOR, *words), 'the failover coordinator has no leader; try again')
        c.namesrvs[0].refusals[CLEAN_BROKER] = SYSTEM_ERROR
        c.refuses((*COORDINATOR, *words), 'refused by the mock')
    set_states(c, 'candidate')
    c.refuses((*COORDINATOR, 'status'), 'so no replica group can fail over')


def test_removing_what_is_not_named_exactly(lab):
    c = Cluster(lab)
    for host in c.third.host[:-1], c.third.host + '0':
        assert 'no replica is on the host' in c.run(*COORDINATOR, 'remove-host', host, status=1)
    assert 'ID must not be empty' in c.run(*COORDINATOR, 'remove-replica', NAME, '', status=2)
    assert not c.changes


def test_only_a_broker_that_is_down_is_forgotten(lab):
    c = Cluster(lab)
    reason = 'as down; "mosaic doctor" lists the brokers that are down'
    c.down_groups = ['broker-c']
    c.refuses(('admin', 'forget-broker', 'broker-b'), reason, lambda: c.down_groups.append('broker-b'))
    c.down_groups = [NAME]  # and also registered
    assert reason in c.run('admin', 'forget-broker', NAME, status=1)
    assert not c.changes
    c.down_groups = ['broker-b']
    c.namesrvs[1].refusals[WIPE_PERMISSION] = SYSTEM_ERROR
    assert 'this NameServer may still report the broker' in c.run('admin', 'forget-broker', 'broker-b', status=1)
