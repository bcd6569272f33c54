"""What happens to a group. Each fault strikes, lasts as long as its `yield`, and is taken away.
Nobody helps the brokers afterwards, except where an operator is named."""
import contextlib, shutil, signal, subprocess

import stores
from clients import PORT
from group import SEGMENT
from lab import Failure, dropped, sh, slowed, some

FAULTS = {}


def fault(steps):
    FAULTS[steps.__name__] = contextlib.contextmanager(steps)
    return FAULTS[steps.__name__]


def apart(machine, *others):
    return dropped(*(way for other in others for way in ((machine, other), (other, machine))))


@contextlib.contextmanager
def killed(*machines):
    for machine in machines:
        machine.stop(signal.SIGKILL)
    yield
    for machine in machines:
        machine.start()


@contextlib.contextmanager
def without_power(*machines):
    for machine in machines:
        machine.cut_power()
    yield
    for machine in machines:
        machine.power_on()
        machine.start()


# ---- the network

@fault
def isolate_master(g):
    with apart(g.master, g.slave, g.namesrv), g.master_alone():
        yield


@fault
def isolate_slave(g):
    with apart(g.slave, g.master, g.namesrv), g.master_alone():
        yield


@fault
def isolate_namesrv(g):
    with apart(g.namesrv, g.master, g.slave):
        yield
        g.await_health()


@fault
def part_brokers(g):
    with apart(g.master, g.slave), g.master_alone():
        yield


@fault
def drop_to_slave(g):
    with dropped((g.master, g.slave)), g.master_alone():
        yield


@fault
def drop_to_master(g):
    with dropped((g.slave, g.master)): # the slave still gets some, and may show them
        yield


@fault
def drop_replication_port(g):
    with dropped((g.master, g.slave), which=f'tcp sport {PORT + 1}'), g.master_alone():
        yield


@fault
def slow_link(g):
    with slowed(g.slave, '400kbit'): # a fifth of what is sent
        yield


@fault
def lossy_link(g):
    with dropped((g.master, g.slave), (g.slave, g.master), which=some(15)):
        yield


# ---- processes

@fault
def pause_master(g):
    with g.master.paused():
        yield


@fault
def pause_slave(g):
    with g.slave.paused(), g.master_alone():
        yield


@fault
def pause_namesrv(g):
    with g.namesrv.paused():
        yield
        g.await_health()


@fault
def kill_master(g):
    with g.risk(unless=g.awaits_copy or g.keeps_all_when_killed), killed(g.master):
        yield


@fault
def kill_slave(g):
    with killed(g.slave), g.master_alone():
        yield


@fault
def kill_namesrv(g):
    with killed(g.namesrv):
        yield
        g.await_acks()


@fault
def kill_all(g):
    with g.risk(unless=g.awaits_copy or g.keeps_all_when_killed), killed(*g.machines):
        yield


@fault
def kill_master_that_is_alone(g):
    """What it could not copy stays hidden in its next life."""
    with drop_to_slave(g):
        with kill_master(g):
            pass
        yield


@fault
def kill_slave_while_master_is_down(g):
    with kill_master(g):
        with killed(g.slave):
            pass
        if g.awaits_copy:
            g.clients.read_acknowledged(g.slave)
        yield


# ---- power

@fault
def power_cut_master(g):
    with g.risk(unless=g.awaits_copy), without_power(g.master):
        yield


@fault
def power_cut_master_while_slave_is_down(g):
    """The master is back first, and cannot ask for what it has lost."""
    with g.risk(unless=g.awaits_copy), killed(g.slave):
        with without_power(g.master):
            pass
        yield


@fault
def power_cut_slave(g):
    with without_power(g.slave), g.master_alone():
        yield


@fault
def power_cut_namesrv(g):
    with without_power(g.namesrv):
        yield


@fault
def power_cut_all(g):
    with g.risk(unless=g.awaits_disk), without_power(*g.machines):
        yield
        if not g.shows_only_durable:
            g.clients.note('risk', keeps_aside=False) # read, and on no disk yet


# ---- disks

@fault
def fill_slave(g):
    said = len(g.slave.log.read_text())
    with g.slave.filled():
        g.until('the slave says that its disk is full',
                lambda: 'disk is full' in g.slave.log.read_text()[said:])
        yield
        if not g.awaits_copy:
            g.await_acks()


@fault
def damage_slave(g):
    """A bit of its oldest message flips. It goes on; the operator finds it and has it copy anew."""
    store = g.slave.disk / 'store'
    g.slave.stop()
    with open(min((store / 'commitlog').iterdir()), 'r+b') as segment:
        data = segment.read()
        body = stores.first_message(data) + stores.HEAD.size
        segment.seek(body)
        segment.write(bytes([data[body] ^ 1]))
    if subprocess.run([g.mosaic, 'store', 'verify', store], capture_output=True).returncode != 1:
        raise Failure('mosaic store verify does not see the damage')
    g.slave.start()
    g.await_health()
    g.clients.read_around_damage(g.slave)
    yield
    g.slave.stop()
    for part in 'commitlog', 'consumequeue':
        shutil.rmtree(store / part)
    for part in 'checkpoint', 'epochFileCheckpoint':
        (store / part).unlink()
    g.slave.start()


@fault
def damage_newest_of_slave(g):
    """Among what its recovery reads, a sector is zeros."""
    g.await_disks()
    with killed(g.slave):
        folder = g.slave.disk / 'store'
        (folder / 'checkpoint').unlink(missing_ok=True) # else timing decides what it reads
        at = stores.load(folder).end - 5000
        with open(folder / f'commitlog/{at - at % SEGMENT:020}', 'r+b') as segment:
            segment.seek(at % SEGMENT // 512 * 512)
            segment.write(bytes(512))
        yield


@contextlib.contextmanager
def set_back(g, broker):
    """An operator takes a backup, and restores it later."""
    broker.stop()
    sh(f'cp -a --sparse=always {broker.disk}/store {broker.disk}/backup')
    broker.start()
    g.await_health()
    with g.risk(unless=g.awaits_copy or broker is g.slave), killed(broker):
        sh(f'cd {broker.disk}; rm -r store; mv backup store; sync -f .')
        yield


@fault
def restore_backup_at_master(g):
    with set_back(g, g.master):
        yield


@fault
def restore_backup_at_slave(g):
    with set_back(g, g.slave):
        yield


# ---- an operator changes the master

@fault
def hand_over(g):
    g.promote()
    yield


@fault
def replace_killed_master(g):
    """It dies with messages that only it has."""
    with g.risk(unless=g.awaits_copy, keeps_aside=g.keeps_all_when_killed):
        with contextlib.ExitStack() as dead:
            with drop_to_slave(g):
                yield
                dead.enter_context(killed(g.master))
            g.promote('--force')


@fault
def replace_master_without_power(g):
    with g.risk(unless=g.awaits_copy), without_power(g.master):
        g.promote('--force')
        if g.awaits_copy:
            g.clients.read_acknowledged(g.master)
        yield


@fault
def replace_isolated_master(g):
    """Producers reach both masters."""
    with g.risk(unless=g.awaits_copy, keeps_aside=True), isolate_master(g):
        g.promote('--force')
        yield


@fault
def replace_paused_master(g):
    with g.risk(unless=g.awaits_copy, keeps_aside=True), pause_master(g):
        g.promote('--force')
        yield
