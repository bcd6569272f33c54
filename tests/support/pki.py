"""Certificates for tests. Needs the openssl program."""
import subprocess
from pathlib import Path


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
        return subprocess.run(['openssl', 'x509', '-req', '-CA', issuer.pem, '-CAkey', issuer.key, '-set_serial', '1', '-days', '-1',
                               '-copy_extensions', 'copy'], input=request, check=True, capture_output=True).stdout.decode()
