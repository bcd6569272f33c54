"""What the tests with real brokers share, and the cases that every S3 server must pass."""
import json
import shutil
import sys
from pathlib import Path

from s3_mock import ACCESS_KEY, SECRET_KEY

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'monitoring'))
from monitored import NAMESRV, Case, broker, mosaic, until


def runtime_info(process):
    with process.post_request(28, {}) as connection:
        return json.loads(connection.read()['body'])['table']


class ArchiveCase(Case):
    def start_broker(self, archive, **more):
        return self.start(namesrv=NAMESRV, broker=broker(archive={'interval': '200ms', **archive},
                                                         **{'flush': {'plugin': 'flush-sync'}, **more}))

    def client(self, process, *words, **options):
        result = mosaic(*words, '--namesrv', process.namesrv, **options)
        self.assertEqual(result.returncode, 0, result.stderr + process.log.read_text())
        return result.stdout

    def produce(self, process, bodies):
        """All go to one queue."""
        self.client(process, 'produce', 'Orders', '--sharding-key', 'k', '--timeout', '100', input='\n'.join(bodies))

    def consume(self, process, count, *words):
        return self.client(process, 'consume', 'Orders', '--from', 'first', '--count', str(count), '--format', '%b\\n',
                           *words).split()

    def await_upload(self, process):
        """The plugin polls the broker, so its own lag can be 0 before it has seen the last message."""
        def is_archived():
            values = runtime_info(process)
            return values['mosaicArchiveEnd'] == values['commitLogMaxOffset']
        until('the log is archived', is_archived)

    def command(self, process, action, *words, status=0):
        result = mosaic('archive', action, 'mosaic.json', *words, cwd=process.dir)
        self.assertEqual(result.returncode, status, result.stdout + result.stderr)
        return result.stdout + result.stderr

    def check(self, archive, *, status=0, flags=('--archive',)):
        file = self.directory() / 'mosaic.json'
        file.write_text(json.dumps({'broker': broker(archive={key: value for key, value in archive.items() if value})}))
        result = mosaic('check', file, *flags, cwd=file.parent)
        self.assertEqual(result.returncode, status, result.stdout + result.stderr)
        return result.stdout + result.stderr

    def lose_disk_and_restore(self, process):
        process.stop()
        shutil.rmtree(process.dir / 'store')
        self.assertIn('The store is restored', self.command(process, 'restore'))
        process.start()


class S3Cases:
    """For an ArchiveCase with `url`."""

    def write_keys(self, secret=SECRET_KEY, **more):
        self.keys.with_suffix('.new').write_text(
            '\ufeff' + json.dumps({'accessKey': ACCESS_KEY, 'secretKey': secret, **more}) + '\r\n', encoding='utf-8')
        self.keys.with_suffix('.new').replace(self.keys)

    def s3_options(self, **more):
        self.keys = self.directory() / 'keys.json'
        self.write_keys()
        return {'plugin': 'archive-s3', 'url': self.url, 'prefix': f'/tests/{self._testMethodName}/',
                'credentials': str(self.keys), **more}

    def test_a_broker_is_restored_from_the_bucket(self):
        process = self.start_broker(self.s3_options(batch='64KiB', grace='0s'), name='broker_a')
        bodies = [f'{i}-' + 'x' * 1000 for i in range(300)]
        self.produce(process, bodies)
        self.await_upload(process)
        self.lose_disk_and_restore(process)
        self.produce(process, ['new'])
        self.assertEqual(self.consume(process, 301), [*bodies, 'new'])
        until('the old claims go', lambda: process.metric('mosaic_plugin_archive_requests_total', 'delete'))
        self.await_upload(process)
        process.stop()
        self.assertNotIn('level=warn plugin=archive-s3', process.log.read_text())
        self.assertIn('The archive is intact', self.command(process, 'verify'))

    def test_check_tries_the_bucket(self):
        self.assertIn('deleting an object work', self.check(self.s3_options()))
        self.assertIn('the bucket does not exist', self.check(self.s3_options(url=self.url + '-other'), status=1))

    def test_wrong_keys_are_named_and_replaced_without_a_restart(self):
        options = self.s3_options()
        self.write_keys('wrong')
        process = self.start_broker(options)
        self.produce(process, ['one'])
        process.await_log('HTTP 403 SignatureDoesNotMatch: the server rejects the keys')
        self.assertIn('the server rejects the keys', self.command(process, 'verify', status=1))
        self.write_keys()
        self.await_upload(process)

    def test_a_wrong_location_is_not_an_empty_archive(self):
        process = self.start_broker(self.s3_options(url=self.url + '-other'))
        process.await_log('the bucket does not exist')
        self.assertIn('has no archive of the broker broker-a',
                      self.command(process, 'verify', '--set', f'broker.archive.url={self.url}', status=1))
