"""Apache RocketMQ's Java remoting, Java gRPC and Go clients, each sending to and consuming from its own topic."""
import itertools
import os
import subprocess
import threading
import time
from pathlib import Path

import failures  # noqa: F401 - installs its hooks
from waiting import until

ROOT = Path(__file__).resolve().parents[2]
TOPICS = 'java', 'grpc', 'go'


class Application:
    def __init__(self, name: str, command: list[str], environment: dict[str, str]) -> None:
        self.name = name
        self.times: dict[str, dict[str, float]] = {'acked': {}, 'received': {}}  # by body
        self.failures: list[tuple[float, str]] = []
        with open(f'{name}.log', 'w') as log:
            self.process = subprocess.Popen(command, env=os.environ | environment, text=True, start_new_session=True,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        for line in self.process.stdout or ():
            kind, _, rest = line.partition(' ')
            if kind == 'failed':
                self.failures.append((time.monotonic(), f'{time.strftime("%T")} {rest.strip()}'))
            elif kind in self.times:
                self.times[kind].setdefault(rest.split()[0], time.monotonic())

    def await_service(self) -> None:
        """Waits for further acknowledgements, and then until every acknowledged message has been received."""
        assert self.process.poll() is None, f'the {self.name} client has exited'
        count = len(self.times['acked'])
        until(f'the {self.name} client to send', lambda: len(self.times['acked']) > count + 20)
        acked = set(self.times['acked'])
        until(f'the {self.name} client to receive all messages', lambda: acked <= set(self.times['received']), pause=0.5)

    def failed_since(self, began: float) -> list[str]:
        return [text for when, text in self.failures if when >= began]

    def report(self, began: float) -> str:
        acked = {body: when for body, when in self.times['acked'].copy().items() if when >= began}
        pause = max(b - a for a, b in itertools.pairwise([began, *acked.values()]))
        delay = max(self.times['received'].get(body, when) - when for body, when in acked.items())
        return (f'  {self.name}: {len(acked)} sends acknowledged, {len(self.failed_since(began))} failed, '
                f'longest pause {pause:.1f} s, slowest delivery {delay:.1f} s')


def start_applications(namesrv: str, gateway: str, credentials: str) -> list[Application]:
    """Takes two host names and the text of a credentials file. The Go client needs ports that accept plain text."""
    _, user, _, secret = credentials.split()[-4:]
    environment = {'NAMESRV_ADDR': f'{namesrv}:9876', 'HOME': str(Path.cwd()), 'ACCESS_KEY': user, 'SECRET_KEY': secret,
                   'SEND_INTERVAL_MS': '25', 'SECOND_CONSUMER_MS': '0'}
    jvm, options = f'{ROOT}/tests/interop/jvm', ['-Xmx128m', f'-Duser.home={Path.cwd()}']
    commands = {
        'java': [jvm, 'java', *options, '-Dtls.enable=true', 'Shop', 'java', 'java_readers'],
        'grpc': [jvm, 'grpc', *options, 'Bank', 'grpc', 'grpc_readers', f'{gateway}:8081'],
        'go': [f'{ROOT}/build/interop/go/interop', 'ledger', 'go', 'go_readers']}
    applications = [Application(name, command, environment) for name, command in commands.items()]
    for application in applications:
        application.await_service()
    return applications


def await_and_report(applications: list[Application], what: str, began: float) -> None:
    for application in applications:
        application.await_service()
    print(what, *(application.report(began) for application in applications), sep='\n', flush=True)
