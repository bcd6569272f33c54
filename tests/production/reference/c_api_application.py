"""c_api_application.py produce|push [NAME=VALUE...]: like application.c, but a client of librocketmq."""
import ctypes
import itertools
import os
import select
import sys
import time
from pathlib import Path

settings = {name: value.encode() for name, _, value in (word.partition('=') for word in sys.argv[2:])}
api = ctypes.CDLL(settings['library'].decode())
api.GetMessageBody.restype = api.GetLatestErrorMessage.restype = ctypes.c_char_p
SEND_RESULT_WORDS = 34
SEND_TIMEOUT_MS = 120_000


def call(function, *arguments):
    assert api[function](*arguments) == 0, api.GetLatestErrorMessage()


def create(kind, name):
    function = api[f'Create{kind}']
    function.restype = ctypes.c_void_p
    return ctypes.c_void_p(function(name))


def create_client(kind):
    client, properties = create(kind, settings['group']), Path(f'applications/tls.{os.getpid()}.properties')
    properties.write_bytes(b'tls.client.trustCertPath=' + settings['trust'])
    call(f'Set{kind}LogPath', client, b'applications')
    call(f'Set{kind}NameServerAddress', client, settings['namesrv'])
    call(f'Set{kind}SessionCredentials', client, settings['user'], settings['secret'], b'')
    call(f'Set{kind}Ssl', client, 1)
    call(f'Set{kind}SslPropertyFile', client, bytes(properties))
    return client


def produce():
    producer, message = create_client('Producer'), create('Message', settings['topic'])
    call('SetProducerSendMsgTimeout', producer, SEND_TIMEOUT_MS)
    call('StartProducer', producer)
    for number in itertools.count():
        body = b'paid-%d' % number
        call('SetMessageBody', message, body)
        began = time.monotonic()
        has_failed = api.SendMessageSync(producer, message, (ctypes.c_int64 * SEND_RESULT_WORDS)())
        waited_ms = (time.monotonic() - began) * 1000
        kind, reason = (b'failed', api.GetLatestErrorMessage()) if has_failed else (b'acked', b'')
        os.write(1, b'%s %s waited_ms=%d %s\n' % (kind, body, waited_ms, reason))
        if select.select([sys.stdin], [], [], 0.5)[0]:
            break
    call('DestroyProducer', producer)


@ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p)
def on_message(_, message):
    os.write(1, b'received %s\n' % api.GetMessageBody(ctypes.c_void_p(message)))
    return 0


def push():
    consumer = create_client('PushConsumer')
    call('Subscribe', consumer, settings['topic'], b'*')
    call('RegisterMessageCallback', consumer, on_message)
    call('StartPushConsumer', consumer)
    sys.stdin.read()
    call('DestroyPushConsumer', consumer)


{'produce': produce, 'push': push}[sys.argv[1]]()
