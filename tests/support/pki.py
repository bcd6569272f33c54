"""Certificates for tests. Needs the openssl program."""
import subprocess
import tempfile
import time
from pathlib import Path

AUTHORITY = b"""
[authority]
database = issued
new_certs_dir = .
rand_serial = yes
default_md = sha256
copy_extensions = copy
policy = names
[names]
commonName = supplied
"""


class Certificate:
    """NAME.pem and NAME.key in a directory. Without `hosts`, it is an authority. The file includes `chain`."""

    def __init__(self, directory, name, issuer=None, hosts=None, usage='serverAuth,clientAuth', days=90, common_name=None,
                 chain=()):
        self.pem, self.key = Path(directory) / f'{name}.pem', Path(directory) / f'{name}.key'
        if hosts:
            names = ','.join(f'{"IP" if host[0].isdigit() else "DNS"}:{host}' for host in hosts)
            extensions = ['basicConstraints=CA:FALSE', f'subjectAltName={names}', f'extendedKeyUsage={usage}']
        else:
            extensions = ['basicConstraints=critical,CA:TRUE', 'keyUsage=critical,keyCertSign']
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes',
                        '-days', str(days), '-subj', f'/CN={common_name or name}', '-keyout', self.key, '-out', self.pem,
                        *(['-CA', issuer.pem, '-CAkey', issuer.key] if issuer else []),
                        *(word for extension in extensions for word in ('-addext', extension))], check=True, capture_output=True)
        self.pem.write_text(''.join(certificate.pem.read_text() for certificate in (self, *chain)))

    def install(self, path):
        """Replaces the file at once with the certificate and its key. Returns the options that name it."""
        staged = path.with_suffix('.new')
        staged.write_text(self.pem.read_text() + self.key.read_text())
        staged.replace(path)
        return {'certificate': str(path), 'key': str(path)}

    def expired_copy(self, issuer):
        """Returns the text of a copy that `issuer` has signed, and that has expired a day ago."""
        request = subprocess.check_output(['openssl', 'x509', '-x509toreq', '-in', self.pem, '-key', self.key, '-copy_extensions', 'copy',
                                           '-ext', 'basicConstraints,keyUsage'])
        start, end = (time.strftime('%Y%m%d%H%M%SZ', time.gmtime(time.time() - days * 86400)) for days in (2, 1))
        # Only `openssl ca` accepts dates in the past in both OpenSSL 3.0 and 3.5.
        with tempfile.TemporaryDirectory() as directory:
            for name, content in ('config', AUTHORITY), ('issued', b''), ('request', request):
                Path(directory, name).write_bytes(content)
            return subprocess.run(['openssl', 'ca', '-batch', '-notext', '-config', 'config', '-name', 'authority', '-in', 'request',
                                   '-cert', issuer.pem.resolve(), '-keyfile', issuer.key.resolve(), '-startdate', start, '-enddate', end],
                                  cwd=directory, check=True, capture_output=True, text=True).stdout
