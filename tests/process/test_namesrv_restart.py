"""The only NameServer restarts together with one of two brokers. The simulator's NameServers lack a disk, on which they keep
the names of their brokers."""
import json

import fixture

ROUTE, CLUSTER_INFO = 105, 106
SUCCESS, SYSTEM_ERROR, TOPIC_NOT_EXIST = 0, 1, 17


def test_no_client_gets_a_route_that_lacks_a_running_broker(lab):
    first = lab.start(broker={'name': 'broker-a'})
    second = lab.start(namesrv=None, broker={'name': 'broker-b'})
    lab.run('admin', 'create-topic', 'Orders')

    with second.paused():
        first.stop()
        first.start()
        client = lab.client(first.namesrv)
        cluster = client.call(CLUSTER_INFO, {'mosaicPlacement': 'true'})
        missing = client.call(ROUTE, {'topic': 'Nowhere', 'mosaicPlacement': 'true'})
        assert b'"mosaicAwaitsBrokers":true' in cluster['body']
        assert (missing['code'], missing['extFields']['mosaicAwaitsBrokers']) == (TOPIC_NOT_EXIST, 'true')
        early = client.call(ROUTE, {'topic': 'Orders'})
        uptime = client.call(ROUTE, {'topic': 'Nowhere', 'mosaicPlacement': 'true'})['extFields']['mosaicUptimeMs']
        assert early['code'] == SYSTEM_ERROR or int(uptime) >= 3500

    def brokers():
        response = client.call(ROUTE, {'topic': 'Orders', 'acceptStandardJsonOnly': 'true'})
        return json.loads(response['body'])['queueDatas'] if response['code'] == SUCCESS else []

    fixture.until('both brokers in the route', lambda: len(brokers()) == 2)
    assert b'mosaicAwaitsBrokers' not in client.call(CLUSTER_INFO, {'mosaicPlacement': 'true'})['body']


def test_a_group_that_was_already_down_delays_no_route(lab):
    first = lab.start(broker={'name': 'broker-a'})
    second = lab.start(namesrv=None, broker={'name': 'broker-b'})
    lab.run('admin', 'create-topic', 'Orders')
    second.stop()
    first.stop()
    first.start()
    client = lab.client(first.namesrv)
    fixture.until('the registration', lambda: b'broker-a' in client.call(CLUSTER_INFO, {})['body'])
    cluster = client.call(CLUSTER_INFO, {'mosaicPlacement': 'true', 'mosaicDown': 'true'})['body']
    assert b'broker-b' in cluster and b'mosaicAwaitsBrokers' not in cluster
    assert client.call(ROUTE, {'topic': 'Orders'})['code'] == SUCCESS
