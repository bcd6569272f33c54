"""The account of all changes to definitions and settings. Each is read back from every broker, slaves included, after its
command and again after each step."""
import json
import re
from typing import NamedTuple

import remoting
from account import differences
from sites import GET_ROUTE, eventually, require, require_none

GET_BROKER_CONFIG, GET_TOPIC_CONFIG, GET_GROUP_CONFIG, GET_USER, GET_ACL = 26, 351, 352, 3004, 3009
TOPIC_NOT_EXIST, GROUP_NOT_EXIST = 17, 26


class Fact(NamedTuple):
    kind: str  # a key of READERS
    name: object
    value: object  # the expected value or members, or None if it must not exist
    brokers: tuple  # no other broker may have it


def read_json(connection, code, absent=0, **fields):
    response = connection.call(code, fields)
    require(response['code'] in (0, absent), f'request {code} to {connection.address}: {response}')
    return json.loads(response['body'] or 'null')


def read_rule(connection, name):
    user, resource = name
    policies = read_json(connection, GET_USER, username=user) and read_json(connection, GET_ACL, subject=f'User:{user}')
    entries = [entry for policy in (policies or {}).get('policies', ()) for entry in policy['entries']]
    return next((entry for entry in entries if entry['resource'] == resource), None)


def read_setting(connection, name):
    return dict(re.findall(r'^(\w+)=(.*)$', connection.succeed(GET_BROKER_CONFIG)['body'].decode(), re.MULTILINE))[name]


READERS = {
    'topic': lambda connection, name: read_json(connection, GET_TOPIC_CONFIG, TOPIC_NOT_EXIST, topic=name),
    'group': lambda connection, name: read_json(connection, GET_GROUP_CONFIG, GROUP_NOT_EXIST, group=name),
    'user': lambda connection, name: read_json(connection, GET_USER, username=name),
    'rule': read_rule,
    'setting': read_setting,
    'offset': lambda connection, name: connection.committed(*name[:3]),  # the group, topic and queue
}
PER_BROKER = 'setting', 'offset'  # other brokers have their own values


class Definitions:
    def __init__(self, cluster):
        self.cluster, self.facts = cluster, {}

    def change(self, words, *facts, **options):
        """Runs the command, which must establish the facts."""
        self.cluster.mosaic(*words, **options)
        self.expect(*facts)

    def expect(self, *facts):
        """Requires the facts now and after each step. A restart undoes a setting, so that is required only now."""
        self.facts.update({fact[:2]: fact for fact in facts if fact.kind != 'setting'})
        self.check(facts)
        for fact in facts:
            if fact.kind == 'topic':
                eventually(self.check_routes, fact)

    def check(self, facts=None):
        """A master must have a change when its command has ended. A slave may still be applying it."""
        facts, master = facts or list(self.facts.values()), self.cluster.master('broker-a')
        for host, broker in self.cluster.brokers():
            if broker == 'broker-a' and host != master:
                eventually(self.check_host, host, broker, facts)
            else:
                self.check_host(host, broker, facts)

    def check_host(self, host, broker, facts):
        connection = host.connection(self.cluster)
        for fact in facts:
            if broker not in fact.brokers and (fact.kind in PER_BROKER or (fact.kind, broker) == ('group', 'broker-b')):
                continue  # add-broker copies all groups
            require_none(differences(f'at {host.name}, the {fact.kind} {fact.name}', READERS[fact.kind](connection, fact.name),
                                     fact.value if broker in fact.brokers else None))

    def check_routes(self, fact):
        expected = {broker: {name: value for name, value in fact.value.items() if name != 'attributes'}
                    for _, broker in self.cluster.brokers() if fact.value and broker in fact.brokers}
        for host in self.cluster.replicas():
            response = host.connection(self.cluster, 9876).call(GET_ROUTE, {'topic': fact.name})
            rows = {row['brokerName']: row for row in remoting.lenient_json(response['body'] or b'{}').get('queueDatas', ())}
            require(rows.keys() == expected.keys(), f'at {host.name}, the route of {fact.name} has {list(rows)} instead of {list(expected)}')
            require_none(differences(f'at {host.name}, the route of {fact.name}', rows, expected))
