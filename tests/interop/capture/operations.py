"""What the capture does while the Java clients are connected: mqadmin commands, and requests that no stock tool sends."""
import json
import time

from remoting import as_strings, request_frame

ONEWAY = 2
MQADMIN = '''
updateTopic -c VecCluster -t AdmFifo -r 4 -w 4 -o true -a +message.type=FIFO
updateTopic -b {broker} -t AdmGone
updateTopicPerm -b {broker} -t AdmGone -p 4
updateTopicList -b {broker} -f topics.json
updateSubGroup -c VecCluster -g CG_GONE
updateSubGroupList -b {broker} -f groups.json
updateStaticTopic -c VecCluster -t AdmStatic -qn 2
topicStatus -t VecTopic
topicList -c
clusterList
brokerStatus -b {broker}
getBrokerConfig -b {broker}
updateBrokerConfig -b {broker} -k slaveReadEnable -v false
updateBrokerConfig -b {broker} -k rocketmqHome -v elsewhere
getNamesrvConfig
updateNamesrvConfig -k enableTopicList -v true
updateNamesrvConfig -k kvConfigPath -v elsewhere
updateKvConfig -s Space -k colour -v red
updateOrderConf -t AdmFifo -m get
consumerProgress -g CG_VEC
consumerProgress -g CG_VEC_POP -t VecPop
consumerConnection -g CG_VEC
consumerStatus -g CG_VEC -i 192.0.2.2@c4
getConsumerConfig -g CG_VEC
producerConnection -g PG_VEC -t VecTopic
producer -b {broker}
brokerConsumeStats -b {broker}
statsAll -t VecTopic
queryMsgByKey -t VecTopic -k K1
queryMsgByKey -t VecTopic -k NoKey
queryMsgByOffset -t VecTopic -b vec-a -i 0 -o 0
queryMsgById -t VecTopic -i {first_id}
queryMsgById -t VecTopic -i {first_id} -g CG_VEC -d 192.0.2.2@c4
queryCq -t VecTopic -q 0 -i 0 -b {broker}
resetOffsetByTime -g CG_VEC -t VecTopic -s now
resetOffsetByTime -g CG_NONE -t VecTopic -s now
haStatus -b {broker}
resetMasterFlushOffset -b {broker} -o 0
updateColdDataFlowCtrGroupConfig -b {broker} -g CG_VEC -v 1000
getColdDataFlowCtrInfo -b {broker}
removeColdDataFlowCtrGroupConfig -b {broker} -g CG_VEC
setCommitLogReadAheadMode -b {broker} -m 0
cleanExpiredCQ -b {broker}
cleanUnusedTopic -b {broker}
deleteExpiredCommitLog -b {broker}
wipeWritePerm -b vec-a
addWritePerm -b vec-a
deleteSubGroup -c VecCluster -g CG_GONE
deleteTopic -c VecCluster -t AdmGone
deleteKvConfig -s Space -k colour
'''
MQADMIN_FILES = {'topics.json': [{'topicName': 'AdmListed', 'readQueueNums': 2, 'writeQueueNums': 2, 'perm': 6}],
                 'groups.json': [{'groupName': 'CG_LISTED'}]}
QUEUE = {'topic': 'VecTopic', 'consumerGroup': 'CG_RAW', 'queueId': 0}
PULL = {**QUEUE, 'queueOffset': 0, 'maxMsgNums': 2, 'sysFlag': 0, 'commitOffset': 0, 'suspendTimeoutMillis': 0, 'subVersion': 0,
        'expressionType': 'TAG'}
SEND = {'producerGroup': 'PG_VEC', 'topic': 'VecTopic', 'defaultTopic': 'TBW102', 'defaultTopicQueueNums': 4, 'queueId': 1, 'sysFlag': 0,
        'bornTimestamp': 1, 'flag': 0, 'properties': 'TAGS\1TagA\2UNIQ_KEY\1RAW'}
LOCK = {'consumerGroup': 'CG_RAW', 'clientId': 'raw', 'mqSet': [{'topic': 'VecTopic', 'brokerName': 'vec-a', 'queueId': 0}]}
END = {'producerGroup': 'PG_VEC', 'tranStateTableOffset': 0, 'commitLogOffset': 1, 'commitOrRollback': 8, 'fromTransactionCheck': 'false',
       'msgId': 'RAW'}
# (code, fields, body)
TO_BROKER = [
    (10, SEND, b'long field names'),
    (11, {**PULL, 'sysFlag': 4, 'subscription': '*', 'queueOffset': 999}),
    (11, {**PULL, 'sysFlag': 4, 'subscription': 'NoTag'}),
    (11, {**PULL, 'consumerGroup': 'CG_VEC', 'subVersion': 2 ** 62}),
    (11, {**PULL, 'topic': 'VecReq', 'consumerGroup': 'CG_VEC_RR', 'queueOffset': 999}),
    (12, {'topic': 'VecTopic'}),
    (14, {**QUEUE, 'consumerGroup': 'CG_RAW2', 'setZeroIfNotFound': 'false'}),
    (14, {'topic': 'VecTopic'}),
    (15, {**QUEUE, 'commitOffset': 1}),
    (15, {**QUEUE, 'topic': 'NoTopic', 'commitOffset': 1}),
    (29, {**QUEUE, 'timestamp': 1, 'boundaryType': 'UPPER'}),
    (30, QUEUE), (30, {**QUEUE, 'queueId': 'first'}), (31, QUEUE), (32, QUEUE),
    (33, {'topic': 'VecTopic', 'offset': 1 << 40}),
    (37, END),
    (38, {'consumerGroup': 'CG_NONE'}),
    (41, {}, LOCK), (42, {}, LOCK),
    (203, {'consumerGroup': 'CG_RAW'}),
    (223, {'topic': 'VecTopic', 'group': 'CG_VEC'}),
    (300, QUEUE), (303, {'topic': 'VecTopic', 'group': 'CG_VEC'}),
    (308, {'topic': 'VecTopic', 'compareGroup': 'CG_VEC'}),
    (314, {'topic': 'VecTopic', 'srcGroup': 'CG_VEC', 'destGroup': 'CG_RAW2', 'offline': 'true'}),
    (315, {'statsName': 'TOPIC_PUT_NUMS', 'statsKey': 'NoTopic'}),
    (343, {'group': 'CG_VEC'}), (345, {'topic': 'VecTopic', 'group': 'CG_VEC'}),
    (351, {'topic': 'VecTopic'}), (351, {'topic': 'NoTopic'}), (352, {'group': 'CG_VEC'}),
    (353, {'topic': 'VecTopic', 'group': 'CG_RAW2', 'readable': 'true'}),
    (354, {'topic': 'VecTopic'}),
    (370, {'topic': 'VecTopic', 'recallHandle': 'invalid'}),
    (906, {}),
    (200051, {**QUEUE, 'topic': 'VecPop'}),
    (200052, {**QUEUE, 'topic': 'VecPop', 'maxMsgNums': 2}),
    (200055, {**QUEUE, 'topic': 'VecPop'}),
    *((code, {}) for code in (13, 21, 22, 43, 45, 60, 61, 201, 305, 318, 355, 402, 903, 1007, 99999)),
]
TO_NAMESRV = [
    (100, {'namespace': 'Space', 'key': 'size', 'value': 'large'}),
    (101, {'namespace': 'Space', 'key': 'size'}), (101, {'namespace': 'Space', 'key': 'none'}),
    (219, {'namespace': 'Space'}), (219, {'namespace': 'NoSpace'}),
    (216, {'topic': 'NoTopic'}),
    (217, {'topic': 'AdmListed'}, {'queueDatas': [{'brokerName': 'vec-a', 'perm': 6, 'readQueueNums': 2, 'writeQueueNums': 2}]}),
    (901, {'clusterName': 'VecCluster', 'brokerName': 'vec-a'}), (777, {}),
    (224, {'cluster': 'VecCluster'}),
    *((code, {}) for code in (304, 311, 312, 313)),
]


def _call(client, code, fields, body=b''):
    return client.call(code, as_strings(fields), body)


def _first_id(address):
    return f'7F000001{int(address.split(":")[1]):08X}{0:016X}'


def _pop(broker):
    born_ms = time.time_ns() // 1000000 + 60000  # the broker refuses a pop that is older than 500 ms
    queue = {'topic': 'VecPop', 'consumerGroup': 'CG_RAW', 'queueId': 1, 'bornTime': born_ms, 'pollTime': 0}
    pop = {**queue, 'maxMsgNums': 2, 'invisibleTime': 60000, 'initMode': 0}
    _call(broker, 200054, queue)
    popped = _call(broker, 200050, pop)['extFields']
    _call(broker, 200151, {}, {'brokerName': 'vec-a', 'acks': [
        {'c': 'CG_RAW', 't': 'VecPop', 'r': '0', 'so': 0, 'q': 1, 'rq': int(popped['reviveQid']), 'pt': int(popped['popTime']), 'it': 60000,
         'b': 'AQ=='}]})
    _call(broker, 200050, {**pop, 'consumerGroup': 'CG_RAW2', 'order': 'true', 'attemptId': 'first'})
    _call(broker, 200050, {**pop, 'topic': 'AdmFifo'})


def send_requests(broker, namesrv):
    for group in 'CG_RAW', 'CG_RAW2':
        _call(broker, 200, {}, {'groupName': group})
    for request in TO_BROKER:
        _call(broker, *request)
    _call(broker, 323, {'topic': 'VecTopic', 'msgId': _first_id(broker.address)})
    _pop(broker)
    broker.socket.sendall(request_frame(905, {'minBrokerId': '0', 'minBrokerAddr': broker.address}, flag=ONEWAY))
    for request in TO_NAMESRV:
        _call(namesrv, *request)
    place = {'clusterName': 'VecCluster', 'brokerName': 'vec-a', 'brokerAddr': broker.address, 'brokerId': 0}
    _call(namesrv, 322, place, {'counter': 1, 'stateVersion': 0, 'timestamp': 1})
    _call(namesrv, 103, {**place, 'haServerAddr': broker.address, 'bodyCrc32': 1, 'compressed': 'false'}, {})


def run_mqadmin(shell, directory, broker):
    """`shell` is a process with the input and output of mqadmin/Shell.java."""
    for name, content in MQADMIN_FILES.items():
        (directory / name).write_text(json.dumps(content))
    with (directory / 'mqadmin.log').open('w') as log:
        for line in MQADMIN.format(broker=broker, first_id=_first_id(broker)).strip().splitlines():
            print(line, file=shell.stdin, flush=True)
            log.write(f'$ {line}\n')
            while (output := shell.stdout.readline()) != 'end of command\n':
                assert output, f'mqadmin has ended in: {line}'
                log.write(output)
