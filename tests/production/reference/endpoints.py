"""Compares the responses of the masters with those of the endpoints."""
import re

from cluster import BROKERS, ENDPOINTS
from conversation import Conversation
from sites import ROOT, eventually, in_parallel, pull_fields, require, require_none

SERVICE_NOT_AVAILABLE = 14


def request_table(cluster):
    """Returns the codes of a broker's requests by name, and the names of those that an endpoint relays."""
    rows = re.findall(r'^\| (\d+) \| (\w+) \| (\w*)', cluster.mosaic('plugins', 'requests'), re.MULTILINE)
    queries = re.findall(r'^\tREQ_(\w+),$', (ROOT / 'plugins/modules/gateway/endpoint/tools.c').read_text(), re.MULTILINE)
    of_clients = {name for _, name, category in rows if category in ('produce', 'consume', 'connection')}
    return {name: int(code) for code, name, _ in rows}, of_clients.union(queries) - {'GET_ROUTEINFO_BY_TOPIC'}


def requests(cluster, broker):
    """Returns the fields, as the Java client sends them, of requests whose result stays the same."""
    sample = cluster.past.samples[broker]
    queue = {'bname': broker, 'topic': 'shop_history', 'queueId': 0}
    pending = queue | {'topic': 'shop_pending', 'consumerGroup': 'shop_failing'}
    pull = queue | pull_fields('shop_history', 0, int(sample['queueOffset']) - 1, 1)  # from the archive
    return {
        'PULL_MESSAGE': pull,
        'LITE_PULL_MESSAGE': pull,
        'PEEK_MESSAGE': queue | {'consumerGroup': 'shop_failing', 'maxMsgNums': 1},
        'POLLING_INFO': pending,
        'QUERY_CONSUMER_OFFSET': pending,
        'SEARCH_OFFSET_BY_TIMESTAMP': queue | {'timestamp': 0},
        'GET_MIN_OFFSET': queue,
        'GET_MAX_OFFSET': queue,
        'GET_EARLIEST_MSG_STORETIME': queue,
        'VIEW_MESSAGE_BY_ID': {'topic': 'shop_history', 'offset': sample['log_offset']},
        'GET_CONSUMER_LIST_BY_GROUP': {'consumerGroup': 'shop_crowd' if broker == 'broker-z' else 'shop_billing'},
    }


def results(connection, codes, table):
    with connection:
        responses = {name: connection.call(codes[name], fields) for name, fields in table.items()}
    return {name: (r['code'], r['remark'], r.get('extFields'), r['body']) for name, r in responses.items()}


def differences(cluster):
    codes, _ = request_table(cluster)
    for broker in cluster.past.samples:
        table = requests(cluster, broker)
        direct = results(cluster.connect_master(broker, 'shop'), codes, table)
        yield from (f'{name} fails at {broker}: {result}' for name, result in direct.items() if result[0] != 0)
        for host in ENDPOINTS:
            relayed = results(cluster.connect(f'{host}:8080', 'shop'), codes, table)
            yield from (f'{name} for {broker} returns {relayed[name]} through {host}, but {direct[name]} directly'
                        for name in table if relayed[name] != direct[name])


def check_endpoints(cluster):
    require_none(differences(cluster))


def for_each(conversations, action, connect, server):
    with connect(server) as connection:
        for conversation in conversations:
            action(conversation, connection)


def compare_conversations(cluster, broker):
    codes, relayed = request_table(cluster)
    routes = (f'{cluster.master(broker).name}:10911', True), (f'{ENDPOINTS[0]}:8080', False), (f'{ENDPOINTS[1]}:8080', True)
    direct, *others = conversations = [Conversation(cluster, codes, broker, *route) for route in routes]
    try:
        for_each(conversations, Conversation.create, cluster.connect_master, broker)
        in_parallel(Conversation.run, conversations)
    finally:
        for_each(conversations, Conversation.delete, cluster.connect_master, broker)
        for host in cluster.nameservers:
            for_each(conversations, Conversation.delete_routes, cluster.connect, f'{host}:9876')
    assert not (unmatched := relayed ^ set(dict(direct.results))), f'conversation.py and the program differ in {unmatched}'
    require_none(f'{request} {other} returns {result}, but {expected} directly' for other in others
                 for (request, expected), (_, result) in zip(direct.results, other.results, strict=True) if result != expected)


def require_unavailable(cluster, broker):
    """Directly, every request fails. No other master may respond in this one's place."""
    codes, relayed = request_table(cluster)
    names = relayed - {'HEART_BEAT', 'UNREGISTER_CLIENT'}  # these ignore a broker name
    with cluster.connect(f'{ENDPOINTS[0]}:8080') as endpoint:
        for name in names:
            endpoint.write(codes[name], {'bname': broker, 'topic': 'shop_orders', 'b': 'shop_orders'})
        responses = [endpoint.read() for _ in names]
    require(all(response['code'] == SERVICE_NOT_AVAILABLE for response in responses), f'{broker} is unreachable, but: {responses}')


def compare_every_request(cluster, brokers, unreachable=()):
    def compare(broker):
        if broker in BROKERS:
            compare_conversations(cluster, broker)
        else:  # the endpoints take some time to learn that it has come or gone
            eventually(require_unavailable if broker in unreachable else compare_conversations, cluster, broker)
    in_parallel(compare, (*brokers, *unreachable))
