"""A program for a release's Python package runs with the current package, which the simulator cannot load.

PROGRAM is that program, PACKAGE the directory sdk/python/rocketmq, and LIBRARY the package's librocketmq.so."""
import os
import shutil
import subprocess
import sys

HANG_SECONDS = 300


def test_the_program_runs(lab):
    package = shutil.copytree(os.environ['PACKAGE'], lab.dir / 'site/rocketmq')
    shutil.copy(os.environ['LIBRARY'], package / 'ffi/librocketmq.so')  # as in the wheel
    server = lab.start(broker={'delayLevels': ' '.join(['1s'] * 18), 'transactions': {'firstCheck': '0s', 'checkInterval': '200ms'}})
    for topic in 'Orders', 'Steps', 'Payments', 'Retried':
        lab.run('admin', 'create-topic', topic, '--queues', 1)
    for group in 'kitchen', 'steps', 'accounts', 'retriers':
        lab.run('admin', 'create-group', group, '--start', 'first')
    environment = {**lab.environment, 'NAMESRV_ADDR': server.namesrv, 'PYTHONPATH': str(package.parent)}
    subprocess.run([sys.executable, '-B', os.environ['PROGRAM']], cwd=lab.dir, env=environment, check=True, timeout=HANG_SECONDS)
