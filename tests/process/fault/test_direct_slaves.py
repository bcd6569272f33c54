"""Slaves that write with direct I/O keep what their master has acknowledged. The simulator lacks store-mmap."""
import os
import re
import subprocess
import threading
from pathlib import Path

from fixture import skip, until
from group import SEND, TOPIC

BODY_BYTES = 200_000  # one message makes a large sync


def has_buffers(replica):
    """Returns True if shared anonymous memory lies directly before or after a part of the commit log."""
    maps = Path(f'/proc/{replica.process.pid}/maps').read_text()
    return bool(re.search(r'/commitlog/\d+\n.*/dev/zero.*\n.*/commitlog/', maps))


def produce(group, client):
    for number in range(5000):  # bounds the disk space of a run that hangs
        if group.stop.wait(0.02):
            return
        body = f'{client.address} {number} '.encode().ljust(BODY_BYTES, b'.')
        code, fields, _ = client.ask(SEND, body, producerGroup='senders', topic=TOPIC, defaultTopic='TBW102',
                                     defaultTopicQueueNums=1, queueId=0, sysFlag=0, bornTimestamp=0, flag=0)
        if code == 0:
            group.note(int(fields['queueOffset']), body)


def await_buffers(group):
    master = group.master()
    slaves = [replica for replica in group.replicas if replica.process and replica is not master]
    until('buffers on the slaves', lambda: all(map(has_buffers, slaves)))
    assert not has_buffers(master)
    return master, slaves


def test_kills_and_failovers_lose_nothing(lab):
    kind = subprocess.run(['stat', '-f', '-c', '%T', lab.dir], capture_output=True, text=True, check=True).stdout.strip()
    if kind not in ('ext2/ext3', 'xfs') or os.sysconf('SC_PAGESIZE') != 4096:
        skip('buffers are used only on ext4 and XFS, with 4 KiB pages')
    group = lab.start_group(store={'segment': '32MiB', 'prefault': '1MiB'}, maxMessage='512KiB', flush={'plugin': 'flush-sync'})
    for replica in group.replicas:
        threading.Thread(target=produce, args=(group, lab.client(replica.address)), daemon=True).start()

    master, slaves = await_buffers(group)
    group.kill(master, slaves[0])
    slaves[0].start()
    group.await_health()  # the new master was buffering when the old one died
    assert group.master() is not master
    master.start()
    group.await_health()

    _, slaves = await_buffers(group)
    lab.run('admin', 'update-topic', TOPIC, '--dedup', '1m')  # a new master would have to load the window from its disk
    until('the end of the buffers', lambda: not any(map(has_buffers, slaves)))
    group.stop.set()
    group.verify()
    for replica in group.replicas:
        assert not re.search('event=log_(torn|damaged)', replica.log.read_text())
