"""A client that sends every request that an endpoint relays. It has its own topics and groups on one broker, so that all
conversations get the same results."""
import itertools
import json
import re
import struct
import time
import uuid

import remoting
from past import HALF_MESSAGE, LITE_TOPIC
from sites import GET_ROUTE, eventually, pull_fields, require, send_fields

NAMED_BY_NO_CLIENT = ('HEART_BEAT', 'UNREGISTER_CLIENT', 'GET_CONSUMER_LIST_BY_GROUP', 'CHECK_CLIENT_CONFIG', 'QUERY_ASSIGNMENT',
                      'LOCK_BATCH_MQ', 'UNLOCK_BATCH_MQ', 'BATCH_ACK_MESSAGE')
RETURN_RECORDS = 'PULL_MESSAGE', 'LITE_PULL_MESSAGE', 'QUERY_MESSAGE', 'VIEW_MESSAGE_BY_ID', 'PEEK_MESSAGE', 'POP_MESSAGE', 'POP_LITE_MESSAGE'
# Times, log offsets and choices by load. An endpoint does not offer the short form of heartbeats.
VARYING_FIELDS = {'msgId', 'recallHandle', 'popTime', 'reviveQid', 'timestamp', 'indexLastUpdateTimestamp', 'indexLastUpdatePhyoffset',
                  'IS_SUPPORT_HEART_BEAT_V2'}
COMMIT, SUSPEND_WITH_SUBSCRIPTION, IS_ONEWAY = 8, 6, 2
SYSTEM_ERROR, NO_PERMISSION, INVALID_PARAMETER = 1, 16, 29


def compact(fields):
    return dict(zip('abcdefghi', fields.values(), strict=True))


def log_offset(sent):
    return int(sent['msgId'][-16:], 16)


class Conversation:
    def __init__(self, cluster, codes, broker, address, names_broker):
        self.cluster, self.codes, self.broker, self.address, self.names_broker = cluster, codes, broker, address, names_broker
        self.name = f'shop_{uuid.uuid4().hex[:12]}'  # of its client, topic and group
        self.lite, self.retry = f'{self.name}_lite', f'%RETRY%{self.name}'
        self.queue = {'consumerGroup': self.name, 'topic': self.name, 'queueId': 0}
        self.results, self.opaques, self.connection = [], itertools.count(1), None

    def __str__(self):
        return f'for {self.broker} at {self.address}, {"with" if self.names_broker else "without"} broker names'

    def create(self, master):
        for name, topic, group in (self.name, '', {}), (self.lite, '+message.type=LITE', {'+lite.bind.topic': self.lite}):
            master.succeed(self.codes['UPDATE_AND_CREATE_TOPIC'], topic=name, readQueueNums=1, writeQueueNums=1, perm=6,
                           topicFilterType='SINGLE_TAG', order='false', attributes=topic)
            master.succeed(self.codes['UPDATE_AND_CREATE_SUBSCRIPTIONGROUP'], {'groupName': name, 'attributes': group})

    def delete(self, master):
        for group in self.name, self.lite:
            master.succeed(self.codes['DELETE_SUBSCRIPTIONGROUP'], groupName=group, cleanOffset='true')
        for topic in self.name, self.lite, self.retry:
            master.succeed(self.codes['DELETE_TOPIC_IN_BROKER'], topic=topic)

    def delete_routes(self, nameserver):
        for topic in self.name, self.lite, self.retry:
            nameserver.succeed(self.codes['DELETE_TOPIC_IN_NAMESRV'], topic=topic)

    def exchange(self, request, body, fields):
        """Returns the response. Meanwhile, it confirms the master's requests."""
        body = body if isinstance(body, bytes) else json.dumps(body).encode()
        connection = self.connection
        connection.socket.sendall(remoting.request_frame(self.codes[request], connection.sign(fields, body), body, opaque=next(self.opaques)))
        while not (frame := connection.frame())['flag'] & remoting.IS_RESPONSE:
            if not frame['flag'] & IS_ONEWAY:
                connection.socket.sendall(remoting.response_frame(0, frame['opaque'], b'{}'))
        return frame

    def call(self, request, body=b'', code=0, is_report=False, **fields):
        """Records the result, and returns its fields. A report has times and rates, so only its first member's name counts."""
        if (self.names_broker or is_report) and request not in NAMED_BY_NO_CLIENT:
            fields['bname'] = self.broker
        response = self.exchange(request, body, fields)
        require(response['code'] == code, f'{request} {self} returns {response}')
        fields, body = response.get('extFields') or {}, response['body']
        if request in RETURN_RECORDS:
            body = list(remoting.records(body))
        elif is_report:
            body = re.findall(rb'"\w+":', body)[:1]
        result = response['remark'], {name: value for name, value in fields.items() if name not in VARYING_FIELDS}, body
        self.results.append((request, repr(result).replace(self.name, 'NAME')))
        return fields

    def await_route(self, topic):
        if self.address.endswith(':8080'):
            eventually(self.connection.succeed, GET_ROUTE, topic=topic)
        else:
            eventually(self.cluster.ask_nameserver, GET_ROUTE, topic=topic)

    def message(self, key, **properties):
        return send_fields(self.name, KEYS=key, UNIQ_KEY=f'{self.name}{key}', **properties) | {'producerGroup': self.name}

    def run(self):
        with self.cluster.connect(self.address, 'admin') as self.connection:
            self.await_route(self.name)
            self.await_route(self.lite)
            self.join()
            sent = self.produce()
            self.pull(sent)
            self.pop()
            self.inspect(sent)
            self.call('UNREGISTER_CLIENT', clientID=self.name, consumerGroup=self.name, producerGroup=self.name)
            self.call('GET_CONSUMER_LIST_BY_GROUP', code=SYSTEM_ERROR, consumerGroup=self.name)

    def join(self):
        name = self.name
        subscription = {'topic': name, 'subString': '*', 'expressionType': 'TAG'}
        member = {'clientId': name, 'consumerGroup': name}
        self.call('MOSAIC_WHO_AM_I', is_report=True)
        self.call('CHECK_CLIENT_CONFIG', {'clientId': name, 'group': name, 'subscriptionData': subscription})
        self.call('HEART_BEAT', {'clientID': name, 'producerDataSet': [{'groupName': name}],
                                 'consumerDataSet': [{'groupName': name, 'subscriptionDataSet': [subscription]}]})
        self.call('GET_CONSUMER_LIST_BY_GROUP', consumerGroup=name)
        self.call('QUERY_ASSIGNMENT', member | {'topic': name, 'strategyName': 'AVG', 'messageModel': 'CLUSTERING'})
        for request in 'LOCK_BATCH_MQ', 'UNLOCK_BATCH_MQ':
            self.call(request, member | {'mqSet': [{'brokerName': self.broker, 'topic': name, 'queueId': 0}]})

    def produce(self):
        sent = self.call('SEND_MESSAGE', b'first', **self.message('first'))
        self.call('SEND_MESSAGE_V2', b'second', **compact(self.message('second')))
        self.call('SEND_BATCH_MESSAGE', struct.pack('>5I5sH', 27, 0, 0, 0, 5, b'batch', 0), **compact(self.message('batch')), m='true')
        self.call('SEND_REPLY_MESSAGE', b'reply', **self.message('reply', REPLY_TO_CLIENT=self.name))
        self.call('SEND_REPLY_MESSAGE_V2', b'reply', **compact(self.message('reply2', REPLY_TO_CLIENT=self.name)))
        timer = self.call('SEND_MESSAGE', b'timer', **self.message('timer', TIMER_DELAY_SEC=3600))
        half = self.call('SEND_MESSAGE', b'half', **self.message('half', flags=HALF_MESSAGE, TRAN_MSG='true', PGROUP=self.name))
        del self.results[-2:]  # their offsets are those of queues that all topics share
        self.call('RECALL_MESSAGE', topic=self.name, producerGroup=self.name, recallHandle=timer['recallHandle'])
        self.call('END_TRANSACTION', producerGroup=self.name, commitLogOffset=log_offset(half), tranStateTableOffset=half['queueOffset'],
                  commitOrRollback=COMMIT, msgId=f'{self.name}half')
        return sent

    def pull(self, sent):
        name, queue = self.name, self.queue
        waiting = {'consumerGroup': name, 'sysFlag': SUSPEND_WITH_SUBSCRIPTION, 'suspendTimeoutMillis': 30_000}
        self.call('CONSUMER_SEND_MSG_BACK', offset=log_offset(sent), group=name, delayLevel=1, originTopic=name, maxReconsumeTimes=16)
        self.await_route(self.retry)
        self.call('PULL_MESSAGE', **pull_fields(self.retry, 0, 0, 1) | waiting)
        self.call('LITE_PULL_MESSAGE', **pull_fields(name, 0, 0, 32) | waiting)
        self.call('UPDATE_CONSUMER_OFFSET', **queue, commitOffset=1)
        for request in 'QUERY_CONSUMER_OFFSET', 'GET_MIN_OFFSET', 'GET_MAX_OFFSET', 'GET_EARLIEST_MSG_STORETIME', 'SEARCH_OFFSET_BY_TIMESTAMP':
            self.call(request, **queue, timestamp=0)
        self.call('QUERY_MESSAGE', topic=name, key='first', maxNum=32, beginTimestamp=0, endTimestamp=2 ** 63 - 1)
        self.call('VIEW_MESSAGE_BY_ID', topic=name, offset=log_offset(sent))

    def pop(self):
        name, lite, queue = self.name, self.lite, self.queue
        # Each request finds messages at once. The poll time keeps it from expiring on a busy machine.
        times = {'invisibleTime': 60_000, 'pollTime': 30_000, 'bornTime': int(time.time() * 1000)}
        for request in 'PEEK_MESSAGE', 'NOTIFICATION', 'POLLING_INFO':
            self.call(request, **queue, **times, maxMsgNums=1)
        popped = self.call('POP_MESSAGE', **queue, **times, maxMsgNums=3, initMode=0)
        receipt = f'1 {popped["popTime"]} 60000 {popped["reviveQid"]} 0 {self.broker} 0'
        self.call('ACK_MESSAGE', **queue, extraInfo=f'{receipt} 1', offset=1)
        self.call('CHANGE_MESSAGE_INVISIBLETIME', **queue, extraInfo=f'{receipt} 2', offset=2, invisibleTime=60_000)
        third = {'c': name, 't': name, 'r': '0', 'so': 1, 'q': 0, 'rq': int(popped['reviveQid']), 'pt': int(popped['popTime']), 'b': 'BA=='}
        self.call('BATCH_ACK_MESSAGE', {'brokerName': self.broker, 'acks': [third]})
        self.call('LITE_SUBSCRIPTION_CTL', {'subscriptionSet': [{'action': 'PARTIAL_ADD', 'clientId': name, 'group': lite, 'topic': lite,
                                                                 'liteTopicSet': ['chat']}]})
        self.call('SEND_MESSAGE', b'hello', **send_fields(lite, UNIQ_KEY=lite, **{LITE_TOPIC: 'chat'}))
        self.call('POP_LITE_MESSAGE', **times, clientId=name, consumerGroup=lite, topic=lite, maxMsgNum=1)

    def inspect(self, sent):
        """Sends the requests of tools, which always name the broker."""
        name, lite = self.name, self.lite
        for request in 'GET_TOPIC_CONFIG', 'QUERY_TOPIC_CONSUME_BY_WHO', 'MOSAIC_GET_SETTINGS':
            self.call(request, bname=self.broker, topic=name, action='Get')
        for request in ('GET_TOPIC_STATS_INFO', 'GET_CONSUME_STATS', 'GET_CONSUMER_CONNECTION_LIST', 'GET_CONSUMER_RUNNING_INFO',
                        'INVOKE_BROKER_TO_GET_CONSUMER_STATUS', 'MOSAIC_GET_OWN_SUMMARY', 'MOSAIC_GET_DELIVERY', 'MOSAIC_GET_FINDINGS'):
            self.call(request, is_report=True, **self.queue, group=name, clientId=name, of='topics', commitLogOffset=log_offset(sent))
        for request in 'GET_PARENT_TOPIC_INFO', 'GET_LITE_TOPIC_INFO', 'GET_LITE_GROUP_INFO':
            self.call(request, is_report=True, topic=lite, parentTopic=lite, group=lite, liteTopic='chat', topK=1)
        self.call('MOSAIC_GET_PENDING', is_report=True, mirror=name)
        self.call('MOSAIC_HOLD_PENDING', code=INVALID_PARAMETER, bname=self.broker, mirror=name)
        for request in 'MOSAIC_APPEND_COPIES', 'MOSAIC_COPY_OFFSETS':
            self.call(request, code=NO_PERMISSION, bname=self.broker, topic=name, mirror=name, phase='copy')  # the topic is not a mirror's
