"""The manual's procedures for a new certificate and a new authority also reach the links of an endpoint.

The simulator lacks OpenSSL and threads."""
import ssl

import remoting
from fixture import until
from pki import Certificate

SEND_MESSAGE = 10
SEND = {'producerGroup': 'p', 'topic': 'Orders', 'defaultTopic': 'TBW102', 'defaultTopicQueueNums': 1, 'queueId': 0,
        'sysFlag': 0, 'bornTimestamp': 1, 'flag': 0, 'bname': 'master'}


class Host:
    """A broker whose certificate and trust file a case replaces. It talks to the NameServer on another host."""

    def __init__(self, lab, name, authority, **broker):
        self.lab, self.name = lab, name
        self.certificate, self.trust_file = lab.dir / f'{name}-live.pem', lab.dir / f'{name}-trust.pem'
        self.server = lab.server(name, namesrv=None, broker={'name': name, **broker})
        self.trust(authority)
        self.server.config['broker']['transport'] |= {
            'plugin': 'transport-tls', 'reloadInterval': '50ms', 'trust': str(self.trust_file),
            'requestClientCertificate': True, **self.issue(authority)}

    def issue(self, authority):
        return Certificate(self.lab.dir, self.name, issuer=authority, hosts=[self.server.ip]).install(self.certificate)

    def trust(self, *authorities):
        staged = self.trust_file.with_suffix('.new')
        staged.write_text(''.join(authority.pem.read_text() for authority in authorities))
        staged.replace(self.trust_file)

    def change(self, action, n_instances):
        """Runs the action, and waits until each transport instance of the broker has reloaded."""
        def n_reloads():
            return self.server.log.read_text().count('event=tls_reloaded')
        wanted = n_reloads() + n_instances
        action()
        until(f'{n_instances} reloads at {self.name}', lambda: n_reloads() >= wanted)


class Cluster:
    """A master, and another broker with an endpoint. Only the NameServer's authority never changes."""

    def __init__(self, lab, io_threads):
        lab.require_plugin('transport-tls')
        self.fixed, self.old, self.new = (Certificate(lab.dir, f'{name} CA') for name in ('fixed', 'old', 'new'))
        namesrv = lab.server('namesrv', broker=None)
        files = Certificate(lab.dir, 'namesrv', issuer=self.fixed, hosts=[namesrv.ip]).install(lab.dir / 'namesrv-live.pem')
        namesrv.config['namesrv']['transport'] = {'plugin': 'transport-tls', **files}
        namesrv.start()
        self.master = Host(lab, 'master', self.old, ioThreads=io_threads)
        self.front = Host(lab, 'front', self.old, ioThreads=io_threads)
        self.endpoint = self.front.server.new_address()
        self.front.server.config['broker']['endpoint'] = {'listen': self.endpoint, 'advertise': self.endpoint, 'brokers': ['master']}
        for host in self.master, self.front:
            host.trust(self.fixed, self.old)
            host.server.start()

    def change_master(self, action):
        self.master.change(action, 1)

    def change_front(self, action):
        self.front.change(action, 3)  # the broker's, and the endpoint's for clients and for links

    def is_served(self):
        """Sends on a new connection, which needs a new link."""
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        try:
            with remoting.Client(self.endpoint, 60).connect(tls=context) as client:
                return client.ask(SEND_MESSAGE, b'x', **SEND)[0] == 0
        except OSError:
            return False


def change_the_authority(lab, io_threads):
    c = Cluster(lab, io_threads)
    c.change_front(lambda: c.front.trust(c.fixed, c.old, c.new))  # the endpoint has not opened a link yet
    c.change_master(lambda: c.master.trust(c.fixed, c.old, c.new))
    c.change_master(lambda: c.master.issue(c.new))
    until("a link that trusts the master's new certificate", c.is_served)
    c.change_front(lambda: c.front.issue(c.new))
    c.change_front(lambda: c.front.trust(c.fixed, c.new))
    c.change_master(lambda: c.master.trust(c.fixed, c.new))
    c.master.server.stop()
    c.master.server.start()
    until("a link with the endpoint's new certificate", c.is_served)


def distrust_the_master(lab, io_threads):
    c = Cluster(lab, io_threads)
    until('a send', c.is_served)
    c.change_front(lambda: c.front.trust(c.fixed, c.old, c.new))
    c.change_front(lambda: c.front.issue(c.new))
    c.change_master(lambda: c.master.trust(c.fixed, c.old, c.new))
    until('a send', c.is_served)
    c.change_front(lambda: c.front.trust(c.fixed, c.new))
    assert not c.is_served()


def test_links_follow_a_new_authority(lab):
    change_the_authority(lab, 0)


def test_links_follow_a_new_authority_with_io_threads(lab):
    change_the_authority(lab, 2)


def test_new_links_distrust_a_removed_authority(lab):
    distrust_the_master(lab, 0)


def test_new_links_distrust_a_removed_authority_with_io_threads(lab):
    distrust_the_master(lab, 2)
