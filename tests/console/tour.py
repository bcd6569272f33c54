"""Fills a cluster with long names, and shows each page and dialog of the console with them."""
import time

from cluster import Server, until

BROKER = 'broker-eu-central-1a-payments-02'
TOPIC = 'PROD_ORDER_FULFILMENT_PAYMENT_CONFIRMATION_EVENTS_EU_CENTRAL_V2'
GROUP = 'GID_PROD_ORDER_FULFILMENT_INVOICE_RECONCILIATION_CONSUMER_EU_CENTRAL'
PARENT, LITE_GROUP, LITE_TOPIC = f'{TOPIC}_SESSIONS', f'{GROUP}_WEB', 'session_0f8fad5bd9cb469fa16570867728950e'
USER, SECRET = 'svc_order_fulfilment_invoice_reconciliation', 'user-secret'
CLIENT = 'invoice-reconciliation-7c9f8d6b54-x2lqp.payments.svc.cluster.local@4711#88412345678901'
KEY = 'order_7c9e6679742540de944be07fc1f90ae7'


class Tour:
    """Adds a second broker to the cluster of `server`. close() removes it."""

    def __init__(self, server, page):
        self.server, self.page = server, page
        self.second = Server(BROKER, namesrv=server.namesrv, access={})
        until('the second broker', lambda: server.api('brokers')['total'] == 2)
        self.members = [self.second.connect(), self.second.connect()]
        self.add_messages(self.members[0])
        self.add_lite_topic(self.members[0])
        self.add_user()

    def close(self):
        for member in self.members:
            member.close()
        self.second.stop()

    def send_heartbeats(self):
        """The broker removes a member that is silent for two minutes."""
        for i, member in enumerate(self.members):
            member.join(f'{CLIENT}{i}', GROUP, TOPIC, f'PAYMENT_CONFIRMED || PAYMENT_REFUNDED_{i}')

    def add_messages(self, client):
        self.server.api('topic/save', {'topic': TOPIC, 'queues': 2, 'retention': '72', 'dedup': '10m'})
        for group in GROUP, 'invoices':
            self.server.api('group/save', {'group': group, 'retry_delays': '1s,5s,10s,30s,1m,2m,3m,4m,5m,10m,20m,30m,1h,2h'})
        until('the route', lambda: self.server.call('topic', topic=TOPIC)[1].get('total') == 4)
        body = f'{{"order":"{KEY}","receipt":"https://shop.example/receipts/{KEY}/{KEY}"}}'.encode()
        self.message, _ = (client.send(TOPIC, 0, body, KEYS=KEY, TAGS='PAYMENT_CONFIRMED_BY_THE_ACQUIRING_BANK', UNIQ_KEY=f'LONG{i}')
                           for i in range(2))
        trace = f'SubBefore\1{int(time.time() * 1000)}\1region\1{GROUP}\1call\1LONG0\x010\1key\2'
        self.server.connect().send('RMQ_SYS_TRACE_TOPIC', 0, trace.encode(), KEYS='LONG0')
        client.make_dead_letter(GROUP, self.message)
        client.commit(GROUP, TOPIC, 0, 1)
        client.commit('invoices', TOPIC, 0, 0)

    def add_lite_topic(self, client):
        self.server.api('topic/save', {'topic': PARENT, 'queues': 1, 'type': 'LITE'})
        client.request(200, {'groupName': LITE_GROUP, 'attributes': {'+lite.bind.topic': PARENT, '+lite.sub.wildcard': 'true'}})
        client.send(PARENT, 0, b'hello', __LITE_TOPIC=LITE_TOPIC)

    def add_user(self):
        self.server.api('user/save', {'user': USER, 'secret': SECRET})
        self.server.api('rule/save', {'user': USER, 'resource': f'Group:{GROUP}', 'actions': 'Sub,Get,List',
                                      'from': '192.0.2.0/24,198.51.100.0/24,2001:db8:85a3::/48'})
        token = self.server.api('login', {'user': USER, 'secret': SECRET})['token']
        assert self.server.call('topic/send', {'topic': TOPIC, 'body': 'refused'}, token=token)[0] == 403

    def pages(self):
        """Returns each URL, an element that proves that the page has its data, and the buttons that open its dialogs."""
        header = '.page-header button'
        create, delete, edit = f'{header}.primary', f'{header}.danger', f'{header}.danger + button'
        broker = f'brokers/{BROKER}/127.0.0.1:{self.second.port}'
        return [
            ('?problems=all', '.problems .button'),
            ('groups', 'td .badge.error', create),
            (f'groups/{GROUP}', 'td.wrap', delete, edit, create),
            ('topics?q=PROD', 'td', create),
            (f'topics/{TOPIC}', 'td', delete, edit, f'{edit} + button'),
            ('topics/' + TOPIC * 2, '.failed'),
            ('lite', 'td'),
            ('lite?tab=groups', 'td'),
            (f'lite/{LITE_GROUP}', 'td'),
            (f'lite?tab=find&parent={PARENT}&name={LITE_TOPIC}', 'td'),
            ('messages?mode=key', '.state a'),
            (f'messages?topic={TOPIC}&mode=time&from=1', '.expander'),
            (f'messages/{BROKER}/{self.message}?group={GROUP}&format=hex', '.trace', 'td button:not(.danger)', 'td button.danger'),
            ('dead-letters', 'td'),
            (f'dead-letters/{GROUP}', 'td input', create),
            ('brokers', 'td'),
            (broker, '.facts'),
            (f'{broker}?tab=settings', 'td'),
            (f'{broker}?tab=plugins', 'td'),
            ('clients', 'td'),
            ('access', '.rule', create),
            ('access?tab=refusals', 'td'),
            (f'access/{USER}?action=Sub&resource=Group:{GROUP}', 'form + .card td', delete, edit, create,
             'td button:first-child', 'td button:last-child'),
        ]

    def screens(self):
        """Yields the name of each screen while the browser shows it."""
        page = self.page
        for view, proof, *buttons in self.pages():
            self.send_heartbeats()
            page.open(f'{self.server.url}#/{view}')
            page.wait(proof)
            page.evaluate('document.querySelector(".expander button, td input")?.click()')  # expands or selects a row
            page.wait_until_loaded()
            assert proof == '.failed' or page.text('.failed') is None, page.text('main')
            yield view
            for button in buttons:
                page.click(button)
                page.wait('dialog:not(:has(.effects:empty, .loading))')
                yield f'{view}, dialog "{page.text("dialog h2")}"'
                page.evaluate('document.querySelector("dialog").remove()')
        page.click('#log-in')
        yield 'login'
        page.type('[name=user]', USER)
        page.type('[name=secret]', SECRET)
        page.press('Enter')
        page.wait('.user', USER)
        page.wait_until_loaded()
        yield 'logged in as a tenant'
        page.click('#log-out')
        page.wait('#log-in')
