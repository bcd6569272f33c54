"""Apache RocketMQ's Java remoting, Java gRPC and Go clients, each sending to and consuming from its own topic.

An application's name is its topic: java, java4, go or grpc. A remoting client has two push consumers, and its name may
end with -orderly or -broadcast. It gets that word as CONSUMER_MODE, and prints `position MEMBER QUEUE OFFSET` for each message."""
import collections
import itertools
import os
import subprocess
import threading
import time
from pathlib import Path
from typing import NamedTuple

import failures  # noqa: F401 - installs its hooks
from waiting import until

ROOT = Path(__file__).resolve().parents[2]
TOPICS = 'java', 'grpc', 'go'
LATE_SECONDS = 1


class FailedSend(NamedTuple):
    when: float
    waited_seconds: float
    text: str


class Application:
    def __init__(self, name: str, command: list[str], environment: dict[str, str]) -> None:
        self.name, self.mode = name, name.partition('-')[2] or 'concurrent'
        environment = environment | {'CONSUMER_MODE': self.mode}
        self.positions: set[tuple[str, str, int]] = set()  # the member if it broadcasts, the queue and the offset
        self.has_positions = name != 'grpc'  # otherwise, equal bodies count as repeats
        self.repeats: list[float] = []
        self.overtakers: list[str] = []
        self.times: dict[str, dict[str, float]] = {'acked': {}, 'received': {}}  # by body
        self.failures: list[FailedSend] = []
        with open(f'{name}.log', 'w') as log:
            self.process = subprocess.Popen(command, env=os.environ | environment, text=True, start_new_session=True,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        send_began = 0.0
        for line in self.process.stdout or ():
            now, (kind, _, rest) = time.monotonic(), line.partition(' ')
            if kind == 'began':
                send_began = now
            elif kind == 'failed':
                self.failures.append(FailedSend(now, now - send_began, f'{time.strftime("%T")} {rest.strip()}'))
            elif kind == 'received' and not self.has_positions and rest.split()[0] in self.times[kind]:
                self.repeats.append(now)
            elif kind in self.times:
                self.times[kind].setdefault(rest.split()[0], now)
            elif kind == 'position' and self.has_positions:
                self.note_position(*rest.split())

    def note_position(self, member: str, queue: str, text: str) -> None:
        reader, offset = member if self.mode == 'broadcast' else '', int(text)
        if (reader, queue, offset) in self.positions:
            self.repeats.append(time.monotonic())
        if self.mode == 'orderly' and offset > 0 and (reader, queue, offset - 1) not in self.positions:
            self.overtakers.append(f'offset {offset} of queue {queue}')
        self.positions.add((reader, queue, offset))

    def await_service(self) -> None:
        """Waits for further acknowledgements, and then until every acknowledged message has been received."""
        assert self.process.poll() is None, f'the {self.name} client has exited'
        count = len(self.times['acked'])
        until(f'the {self.name} client to send', lambda: len(self.times['acked']) > count + 20)
        acked = set(self.times['acked'])
        until(f'the {self.name} client to receive all messages', lambda: acked <= set(self.times['received']), pause=0.5)
        assert not self.overtakers, f'the {self.name} client has received messages too early: {self.overtakers}'
        if self.mode == 'broadcast':
            wanted = {position[1:] for position in self.positions.copy()}
            until(f'both members of {self.name} to receive all messages', lambda: self.count_members_with(wanted) == 2, pause=0.5)

    def count_members_with(self, wanted: set[tuple[str, int]]) -> int:
        counts = collections.Counter(position[0] for position in self.positions.copy() if position[1:] in wanted)
        return sum(count == len(wanted) for count in counts.values())

    def failed_since(self, began: float) -> list[str]:
        return [failure.text for failure in self.failures if failure.when >= began]

    def repeats_since(self, began: float) -> int:
        return sum(when >= began for when in self.repeats)

    def pauses(self, began: float) -> tuple[float, float]:
        """Returns the longest time between acknowledgements, and the time from `began` until the last late message arrived.

        A message is late if it arrives more than LATE_SECONDS after the acknowledgement of the one before."""
        acked = {body: when for body, when in self.times['acked'].copy().items() if when >= began}
        times = [began, *acked.values()]
        arrivals = (self.times['received'].get(body, 0) for body in acked)
        late = [arrival - began for before, arrival in zip(times, arrivals, strict=False) if arrival - before > LATE_SECONDS]
        return max(b - a for a, b in itertools.pairwise(times)), max(late, default=0)

    def longest_delay(self, began: float) -> float:
        """Returns the longest time since `began` that an acknowledged message has waited for its first delivery."""
        acked = self.times['acked']
        return max((when - max(acked.get(body, when), began) for body, when in self.times['received'].copy().items()), default=0)

    def report(self, began: float) -> str:
        sending, receiving = self.pauses(began)
        return (f'  {self.name}: {len(self.failed_since(began))} sends failed, longest pause {sending:.1f} s, '
                f'longest delay {self.longest_delay(began):.1f} s, last late delivery after {receiving:.1f} s, {self.repeats_since(began)} repeats')


def start_applications(namesrvs: str, gateway: str, credentials: str, names: tuple[str, ...] = TOPICS,
                       interval_ms: int = 25, ports: tuple[int, int] = (9876, 8081)) -> list[Application]:
    """Takes host names, separated by commas, and the text of a credentials file. The Go client needs ports that accept plain text.

    `ports` are those of the NameServers and of the gateway."""
    _, user, _, secret = credentials.split()[-4:]
    environment = {'NAMESRV_ADDR': ';'.join(f'{host}:{ports[0]}' for host in namesrvs.split(',')), 'HOME': str(Path.cwd()),
                   'ACCESS_KEY': user, 'SECRET_KEY': secret, 'SEND_INTERVAL_MS': str(interval_ms), 'SECOND_CONSUMER_MS': '0'}
    jvm, options = f'{ROOT}/tests/interop/jvm', ['-Xmx128m', f'-Duser.home={Path.cwd()}']
    programs = {
        'java': [jvm, 'java', *options, '-Dtls.enable=true', 'Shop'],
        'java4': [jvm, 'apache4', *options, '-Dtls.enable=true', 'Shop'],
        'grpc': [jvm, 'grpc', *options, 'Bank'],
        'go': [f'{ROOT}/build/interop/go/interop', 'ledger']}
    commands = {name: [*programs[name.partition('-')[0]], name, f'{name}_readers', *([f'{gateway}:{ports[1]}'] if name == 'grpc' else [])]
                for name in names}
    applications = [Application(name, command, environment) for name, command in commands.items()]
    for application in applications:
        application.await_service()
    return applications


def await_and_report(applications: list[Application], what: str, began: float) -> None:
    for application in applications:
        application.await_service()
    print(what, *(application.report(began) for application in applications), sep='\n', flush=True)
