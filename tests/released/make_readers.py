"""make_readers.py BROKER: lets four groups read the topic Scanned, which must have 40 empty queues. make_stores runs it.

The groups' entries in mosaicFirstStarts then show each kind of reader, and the queues that were read without offsets."""
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
import remoting

SEND, QUERY_OFFSET, COMMIT_OFFSET, HEARTBEAT, CREATE_GROUP, LITE_PULL, POP = 10, 14, 15, 34, 200, 361, 200050
OK, NO_OFFSET, NO_MESSAGE_IN_TIME = 0, 22, 210
TOPIC = 'Scanned'
READ_QUEUES, UNREAD_QUEUES = (0, 31, 33), (1, 32)  # a slot has the bits of 32 queues

client = remoting.Client(sys.argv[1], 60)


def request(code, expected=(OK,), body=b'', **fields):
    status = client.ask(code, body, **{'topic': TOPIC, 'queueId': 0, **fields})[0]
    assert status in expected, (code, fields, status)


def start(group, kind, *more_topics):
    subscriptions = [{'topic': topic, 'subString': '*'} for topic in (TOPIC, *more_topics)]
    request(HEARTBEAT, body={'clientID': 'reader', 'consumerDataSet': [
        {'groupName': group, 'consumeType': kind, 'messageModel': 'CLUSTERING', 'subscriptionDataSet': subscriptions}]})
    request(QUERY_OFFSET, (OK, NO_OFFSET), consumerGroup=group)


start('scanners', 'CONSUME_ACTIVELY')

request(CREATE_GROUP, body={'groupName': 'pullers'})
request(COMMIT_OFFSET, consumerGroup='pullers', commitOffset=0)
start('pullers', 'CONSUME_ACTIVELY')

start('listeners', 'CONSUME_ACTIVELY')
start('listeners', 'CONSUME_PASSIVELY', '%RETRY%listeners')

request(CREATE_GROUP, body={'groupName': 'waiters'})
request(POP, (NO_MESSAGE_IN_TIME,), consumerGroup='waiters', maxMsgNums=1, invisibleTime=60000, pollTime=0, initMode=0)

for queue in *READ_QUEUES, *UNREAD_QUEUES:
    request(SEND, body=b'scanned', producerGroup='writer', queueId=queue, defaultTopic='TBW102', defaultTopicQueueNums=1,
            sysFlag=0, bornTimestamp=0, flag=0)
for queue in READ_QUEUES:
    request(LITE_PULL, consumerGroup='scanners', queueId=queue, queueOffset=0, maxMsgNums=32, sysFlag=0, commitOffset=0,
            suspendTimeoutMillis=0, subVersion=0)
