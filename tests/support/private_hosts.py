"""Gives a test its own network and its own /etc/hosts, so that it can use host names and fixed ports."""
import atexit
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

UNSHARE = ['unshare', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']


class PrivateHosts:
    """The constructor restarts the test in new namespaces. There, only the names given to set() resolve."""

    def __init__(self):
        if not os.environ.get('MOSAIC_IN_LAB'):
            if not shutil.which('ip') or subprocess.run([*UNSHARE, 'true'], check=False).returncode != 0:
                print('skipped: this user cannot create namespaces, or `ip` is not installed')
                sys.exit(77)
            os.execvpe(UNSHARE[0], [*UNSHARE, sys.executable, *sys.argv], os.environ | {'MOSAIC_IN_LAB': 'yes'})
        subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)
        self.dir = Path(tempfile.mkdtemp(prefix='mosaic-hosts-'))
        atexit.register(shutil.rmtree, self.dir, ignore_errors=True)
        self.names = {}
        self.replace('hosts', '')
        self.replace('nsswitch.conf', 'passwd: files\ngroup: files\nhosts: files\n')
        self.set('localhost', '127.0.0.1')

    def replace(self, name, text):
        """Replaces a file in /etc."""
        if not (self.dir / name).exists():
            (self.dir / name).touch()
            subprocess.run(['mount', '--bind', self.dir / name, f'/etc/{name}'], check=True)
        (self.dir / name).write_text(text)

    def set(self, name, ip):
        """Overwrites /etc/hosts without truncating it, so that other names resolve at all times."""
        self.names[name] = ip
        with open(self.dir / 'hosts', 'r+') as hosts:
            hosts.write(''.join(f'{address:40}{host}\n' for host, address in self.names.items()))
