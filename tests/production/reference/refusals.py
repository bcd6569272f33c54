"""A step with what a healthy cluster must refuse. The checks after it show that nothing has changed."""
from audit import GROUP, TOPIC
from changes import NO_PERMISSION
from cluster import ENDPOINTS, NAME
from commands import Console
from past import POP_MESSAGE, SEND_MESSAGE, UPDATE_CONSUMER_OFFSET
from sites import PULL_MESSAGE, pull_fields, require, send_fields
from waiting import Failure

QUERY_MESSAGE, VIEW_MESSAGE_BY_ID = 12, 33
# Each has the status 1, and this text in its error.
COMMANDS = {
    'admin can-stop z1': 'cannot be stopped safely',
    'admin forget-broker broker-z': 'reports broker-z as down',
    'admin coordinator remove-host mq2': 'still running',
    'promote broker-z': 'no slave',
    'store repair z1/mosaic-data/z1/broker': 'in use by a running broker',
}
COMMANDS_OF_OTHER_TENANT = [f'admin topic {TOPIC}', f'admin delete-topic {TOPIC}', f'admin reset-offsets {GROUP} {TOPIC} --to last',
                            f'admin set-rule bank_app Topic:shop_* Sub --cluster {NAME}']


def refuse_requests(cluster):
    """Both kinds of user of the tenant bank try the topic of shop, at each broker and through each endpoint."""
    queue = {'bname': 'broker-z', 'consumerGroup': 'bank_orderly', 'topic': TOPIC, 'queueId': 0}
    reads = {PULL_MESSAGE: pull_fields(TOPIC, 0, 3, 1) | queue,
             QUERY_MESSAGE: queue | {'key': 'audit', 'maxNum': 1, 'beginTimestamp': 0, 'endTimestamp': 2 ** 62}}
    writes = {SEND_MESSAGE: send_fields(TOPIC) | {'bname': 'broker-z'}, UPDATE_CONSUMER_OFFSET: queue | {'consumerGroup': GROUP, 'commitOffset': 3},
              POP_MESSAGE: queue | {'maxMsgNums': 1, 'initMode': 0, 'invisibleTime': 60_000, 'pollTime': 0, 'bornTime': 0},
              VIEW_MESSAGE_BY_ID: {'bname': 'broker-z', 'topic': 'bank_ledger', 'offset': cluster.past.samples['broker-z']['log_offset']}}
    targets = {f'{host.name}:10911': reads for host in cluster.replicas()}
    targets |= dict.fromkeys(('z1:10911', *(f'{host}:8080' for host in ENDPOINTS)), reads | writes)
    for address, requests in targets.items():
        with cluster.connect(address) as connection:
            for connection.user in 'bank', 'bank_app':
                connection.secret = cluster.secrets[connection.user]
                for code, fields in requests.items():
                    response = connection.call(code, fields, b'intruder' * (code == SEND_MESSAGE))
                    require(response['code'] == NO_PERMISSION, f'{address} responds to request {code} of {connection.user} with {response}')


def refuse_console(cluster):
    console = Console(cluster, 'z1', 'bank')
    topics = {row['topic'] for row in console.query('topics')['rows']}
    require('bank_ledger' in topics and all(topic.startswith('bank_') for topic in topics), f'the console shows {topics} to bank')
    for path, body in ('messages', {'topic': TOPIC}), ('topic/delete', {'topic': TOPIC}), ('users', None):
        try:
            response = console.request(path, body)
        except Failure as failure:
            response = str(failure)
        require('status 403' in response, f'/api/{path} responds to bank with {response}')


def refusals(cluster):
    """Tries unsafe commands, and lets a tenant try the topics and groups of another."""
    for command, error in COMMANDS.items():
        cluster.mosaic(*command.split(), status=1, error=error)
    for command in COMMANDS_OF_OTHER_TENANT:
        cluster.mosaic(*command.split(), tenant='bank', status=1, error='permission')
    refuse_requests(cluster)
    refuse_console(cluster)
