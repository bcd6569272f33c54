"""The shape of the reference cluster: its hosts, plugins, users and topics."""
from pathlib import Path

from sites import Host, Site, require

NAME = 'DefaultCluster'
BROKERS = 'broker-a', 'broker-z'
ENDPOINTS = 'mq2', 'z1'
SEGMENT_BYTES = 64 * 1024

EVERYWHERE, ONLY_FIRST, ONLY_LAST = ('--cluster', NAME), ('--broker', 'broker-a'), ('--broker', 'broker-z')
TOPICS = {
    'shop_orders': EVERYWHERE,
    'shop_history': EVERYWHERE,  # its oldest messages are only in the archive
    'shop_expired': EVERYWHERE,  # its queues are empty
    'shop_filler': EVERYWHERE,
    'shop_pending': EVERYWHERE,  # its messages wait for something
    'shop_held': EVERYWHERE,
    'shop_chats': (*EVERYWHERE, '--type', 'lite'),
    'shop_events': ONLY_LAST,
    'shop_unused': ONLY_LAST,
    'shop_skewed': ONLY_LAST,  # only one of its queues grows
    'shop_jobs': ONLY_LAST,
    'bank_ledger': (*ONLY_FIRST, '--type', 'fifo', '--dedup', '20s'),
    'bank_transfers': ONLY_FIRST,
    'bank_batches': EVERYWHERE,
    'other_news': ('--cluster', 'Other'),
}


def wrap_store(broker):
    broker['store'] = {'plugin': 'store-cipher', 'inner': {'plugin': 'store-mmap', **broker['store']}}


def shrink(broker):
    broker.update(indexSlots=1000, indexEntries=100000, autoCreateTopic=False, autoCreateGroup=False)
    broker['store'].update(segment=SEGMENT_BYTES, queueSegment=20000)
    broker['gateways'][0]['autoCreate'] = False


class Cluster(Site):
    """broker-a has three replicas with different stores. broker-z has no slave, and broker-o belongs to another cluster."""

    def __init__(self, application, is_large):
        super().__init__('east', ['mq1', 'mq2', 'mq3'], '--hosts', 'mq1,mq2,mq3', '--tenant', 'shop', '--tenant', 'bank',
                         '--listen-on-host')
        self.application, self.is_large = application, is_large
        self.past = self.workload = None
        self.scraped = {}  # the series of the previous check of the alerts
        self.once('init', 'singles', '--from', 'east', '--hosts', 'z1,o1,b1', '--layout', 'masters')
        failover = {'relayOnStop': '35s', 'timeout': '10s'} if is_large else {'relayOnStop': '3s'}
        for name in self.nameservers:  # on an overloaded machine, any replica can be much slower than the others
            self.add_host(name, 'east', failover=failover | {'slaveTolerance': '1s'})
        self.add_host('z1', 'singles', name='broker-z')
        self.add_host('o1', 'singles', name='broker-o', cluster='Other')

    def add_host(self, name, generated, /, **settings):
        host = self.hosts[name] = Host(name, generated)
        with host.editing() as config:
            config['plugins'] = {'path': [str(self.application.parent / 'plugins')]}
            if not self.is_large:
                config['http']['seriesLimit'] = 40
            broker = config['broker']
            shrink(broker)
            broker.update(settings, namesrv=self.namesrv.split(';'), traceTopic=True, hooks=[{'plugin': 'hook-audit'}],
                          retention={'interval': '1s', 'pause': '0ms'})
            broker['transport'] = {'plugin': 'transport-allow', 'from': '192.0.2.0/24,127.0.0.0/8',
                                   'listen': broker['transport'].pop('listen'), 'inner': broker['transport']}
            if name in ENDPOINTS:
                broker['endpoint'] = {'listen': '0.0.0.0:8080', 'advertise': f'{name}:8080'}
            if name == 'mq2':
                broker['store'].update(plugin='store-uring', fallback='store-mmap')
            if name in ('mq3', 'z1'):
                wrap_store(broker)
        return host

    def replicas(self):
        return [self.hosts[name] for name in self.nameservers]

    def enable_archive(self):
        Path('archive').mkdir()
        for host in self.hosts.values():
            with host.editing() as config:
                config['broker']['archive'] = {'plugin': 'archive-dir', 'path': str(Path('archive').resolve()),
                                               'batch': '4MiB' if self.is_large else '256KiB', 'interval': '3s'}

    def create_user(self, tenant):
        """Creates the user of a tenant's applications. Unlike the tenant, it is not in the users file."""
        user = f'{tenant}_app'
        self.secrets[user] = f'the-secret-of-{user}'
        for broker in BROKERS:
            result = self.attempt('admin', 'create-user', user, '--secret-file', '-', '--broker', broker, input=self.secrets[user])
            require(result.returncode == 0 or 'exist' in result.stderr, result.stderr)
        for kind in 'Topic', 'Group':
            self.mosaic('admin', 'set-rule', user, f'{kind}:{tenant}_*', 'Pub,Sub,Get', *EVERYWHERE)

    def create_topic(self, topic, *options):
        self.mosaic('admin', 'create-topic', topic, '--queues', 2, *options)
