"""A NameServer, a master and its slave, with clients at work; and what an operator does there."""
import collections, contextlib, json, subprocess, time

import stores
from clients import Clients, PORT, QUEUES, TOPIC, log_end, role
from lab import FOLDER, Machine, sh, until

SEGMENT = 256 * 1024
SILENCE = 1 # seconds after which a replica is taken for gone

# flush-replication, as the clusters of examples/clusters are named
MODES = {
    'sync-sync': ('flush-sync', {'plugin': 'repl-sync', 'timeout': '500ms'}),
    'async-sync': ('flush-async', {'plugin': 'repl-sync', 'timeout': '500ms'}),
    'async-durable': ('flush-async', {'plugin': 'repl-sync', 'timeout': '500ms', 'level': 'durable'}),
    'async-async': ('flush-async', {'plugin': 'repl-async'}),
}


class Group:
    def __init__(self, mosaic, mode, store):
        flush, replication = MODES[mode]
        self.mosaic, self.clients = mosaic, None
        self.awaits_copy = replication['plugin'] == 'repl-sync'
        self.shows_only_durable = 'level' in replication
        self.awaits_disk = flush == 'flush-sync' or self.shows_only_durable
        self.keeps_all_when_killed = store == 'store-mmap'
        self.machines = [Machine(name, n) for n, name in enumerate(('namesrv', 'one', 'two'), 1)]
        self.namesrv, self.master, self.slave = self.machines
        self.brokers = self.machines[1:]
        self.names = f'{self.namesrv.ip}:9876'
        self.configure(self.namesrv, namesrv={'listen': self.names, 'kvConfig': 'kv.json'})
        for id, broker in enumerate(self.brokers):
            self.configure(broker, broker={
                'role': 'slave' if id else 'master', 'id': id, 'namesrv': [self.names],
                'slaveRead': True, 'autoCreateTopic': False, 'index': False,
                'retention': {'diskForce': 0},
                'transport': {'plugin': 'transport-tcp', 'listen': f'{broker.ip}:{PORT}'},
                'store': {'plugin': store, 'dir': 'store', 'segment': SEGMENT,
                          'queueSegment': 20000},
                'flush': {'plugin': flush},
                'replication': {**replication, 'silence': f'{SILENCE}s'}})

    def configure(self, machine, **sections):
        path = FOLDER / f'{machine.name}.json'
        path.write_text(json.dumps(sections))
        machine.command = [self.mosaic, 'run', path]

    def operate(self, *words):
        """A command at the NameServer's machine, until it is done."""
        command = self.namesrv.inside(self.mosaic, *words, '--namesrv', self.names)
        with open(FOLDER / 'operator.log', 'a') as log:
            until(f'mosaic {words[0]} succeeds',
                  lambda: subprocess.run(command, stdout=log, stderr=log).returncode == 0)

    def start(self):
        for machine in self.machines:
            machine.start(wait=True)
        self.operate('admin', 'create-topic', TOPIC, '--queues', str(QUEUES))
        self.clients = Clients(self.brokers)
        self.await_health()

    def promote(self, *options):
        self.operate('promote', 'broker-a', *options)
        self.master, self.slave = self.slave, self.master

    # ---- what is awaited

    def until(self, what, condition):
        def while_all_live():
            for machine in self.machines:
                machine.check_alive()
            return condition()
        return until(what, while_all_live)

    def await_acks(self, n=20):
        enough = self.clients.n_acked[self.master] + n
        self.until(f'{self.master.name} acknowledges',
                   lambda: self.clients.n_acked[self.master] >= enough)

    def await_copy(self):
        """The slave has read a message that is sent from now on: it has all before that."""
        history, now = self.clients.history, time.monotonic()
        first = len(history)

        def is_copied():
            sent = {e['id'] for e in history[first:] if e['op'] == 'send' and e['began'] > now
                    and e['host'] == self.master.name}
            return any(e['op'] == 'read' and e['host'] == self.slave.name and e['id'] in sent
                       for e in history[first:])
        self.until(f'{self.slave.name} shows what {self.master.name} takes', is_copied)

    def await_health(self):
        self.until(f'{self.slave.name} is a slave', lambda: role(self.slave) == 'slave')
        self.await_acks()
        self.await_copy()

    # ---- what the checker is told

    @contextlib.contextmanager
    def master_alone(self):
        """Nothing that the master takes meanwhile can be confirmed by its slave."""
        host, began = self.master.name, time.monotonic()
        yield
        if self.awaits_copy:
            self.clients.note('alone', host=host, began=began)

    @contextlib.contextmanager
    def risk(self, unless, keeps_aside=False):
        """What is sent meanwhile may get lost, unless the mode promises more; nothing older."""
        began = time.monotonic()
        if not unless:
            self.await_copy()
            self.await_disks()
            self.await_acks()
        yield
        if not unless:
            self.until(f'{self.slave.name} is a slave', lambda: role(self.slave) == 'slave')
            self.clients.note('risk', began=began, keeps_aside=keeps_aside)

    def await_disks(self):
        for broker in self.brokers:
            end = until(f'{broker.name} answers', lambda: max(0, log_end(broker)))
            until(f'{broker.name} writes', lambda: stores.load(broker.disk / 'store').end >= end)
            sh(f'sync -f {broker.disk}')

    # ---- the end

    def finish(self):
        """Leaves stores that nobody writes to, all of which was read through both brokers."""
        self.clients.stop()
        self.operate('admin', 'set', f'{self.master.ip}:{PORT}', 'brokerPermission=4') # late sends
        self.until('both are level', lambda: log_end(self.master) == log_end(self.slave) > 0)
        self.await_disks()
        records = stores.load(self.master.disk / 'store').records
        for broker in self.brokers:
            self.clients.drain(broker, collections.Counter(r.queue for r in records))
        for machine in self.master, self.slave, self.namesrv:
            machine.stop()
