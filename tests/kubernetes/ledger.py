"""Producers that write through a whole test, and record each acknowledgement and its wait. tests/chaos/judge.py judges their records."""
import contextlib
import itertools
import subprocess
import sys
import threading
import time
from pathlib import Path

from helm_release import PATIENCE, PESSOA, environment, wait_until
from judge import Evidence, judge, parse

WAIT_SECONDS_MAX = 5
PAUSE_SECONDS = 0.04  # between two records
RECORD = "%p %o %v"


class Ledger:
    """One producer with a topic of its own, and a reader that follows it. Each record has another key, so all partitions get some."""

    def __init__(self, test, topic, producer):
        self.test, self.topic = test, topic
        self.evidence = Evidence()
        self.sent_at = []  # by the record's number
        self.waits = {}  # likewise
        self.ending = threading.Event()
        self.log = test.folder / f"{topic}.log"
        self.producer = self.spawn(producer)
        self.reader = self.spawn([PESSOA, "consume", topic, "-f", RECORD + "\\n"])
        self.threads = [threading.Thread(target=work, daemon=True) for work in (self.feed, self.note_acknowledgements, self.follow)]
        for thread in self.threads:
            thread.start()

    def spawn(self, command):
        with open(self.log, "ab") as log:
            process = subprocess.Popen([*self.test.in_cluster, *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                       env=environment(**self.test.variables))
        self.test.addCleanup(process.wait)
        self.test.addCleanup(process.kill)
        return process

    def feed(self):
        with contextlib.suppress(BrokenPipeError), self.producer.stdin as pipe:
            for number in itertools.count():
                if self.ending.wait(PAUSE_SECONDS):
                    return
                self.sent_at.append(time.monotonic())
                pipe.write(b"%d:1 %d\n" % (number, number))
                pipe.flush()

    def note_acknowledgements(self):
        with self.producer.stdout as lines:
            for at, value in map(parse, lines):
                number = int(value.split()[1])
                self.waits[number] = time.monotonic() - self.sent_at[number]
                self.evidence.acknowledged.append((at, value))

    def follow(self):
        with self.reader.stdin, self.reader.stdout as lines:
            for line in lines:
                self.evidence.followed.append(parse(line))

    def longest_wait(self, begin):
        """Of the records from this number on, and of a second's worth of new ones."""
        numbers = range(begin, len(self.sent_at) + int(1 / PAUSE_SECONDS))

        def obstacle():
            assert self.producer.poll() is None and self.reader.poll() is None, f"a client has ended: {self.log.read_text()[-3000:]}"
            missing = sum(number not in self.waits for number in numbers)
            return f"{missing} records of {self.topic} are not acknowledged: {self.log.read_text()[-3000:]}" if missing else ""

        wait_until(obstacle)
        return max(self.waits[number] for number in numbers)

    def verdict(self):
        self.ending.set()
        assert self.producer.wait(PATIENCE) == 0, self.log.read_text()[-3000:]
        self.threads[1].join()
        assert len(self.waits) == len(self.sent_at), f"{len(self.waits)} of {len(self.sent_at)} records were acknowledged"
        evidence = self.evidence
        stored = self.test.pessoa("consume", self.topic, "-e", "-f", RECORD + "\\n")
        evidence.stored = [parse(line.encode()) for line in stored.splitlines()]
        wait_until(lambda: "the reader lags" if len(evidence.followed) < len(evidence.stored) else "")
        # librdkafka has no offset for a batch whose answer was lost, and that the answer to a later one has confirmed.
        places = {value: at for at, value in evidence.stored}
        evidence.acknowledged = [(places.get(value, at) if at[1] < 0 else at, value) for at, value in evidence.acknowledged]
        return judge(evidence)


class Load:
    """A ledger of Pessoa's client, and one of librdkafka."""

    def __init__(self, test):
        self.test = test
        self.slow_steps = []
        producers = {"native": [PESSOA, "produce", "native", "-f", "%k:%v\\n", "--report", RECORD],
                     "librdkafka": [sys.executable, Path(__file__).with_name("librdkafka_pipe.py"), test.kafka_settings("ledger"),
                                    "librdkafka"]}
        for topic in producers:
            test.pessoa("topic", "create", topic, "--partitions", "10")
        self.ledgers = [Ledger(test, topic, command) for topic, command in producers.items()]
        for ledger in self.ledgers:
            ledger.longest_wait(0)

    @contextlib.contextmanager
    def step(self, name, may_pause=False):
        began, begins = time.monotonic(), [len(ledger.sent_at) for ledger in self.ledgers]
        yield
        seconds = time.monotonic() - began
        waits = {ledger.topic: ledger.longest_wait(begin) for ledger, begin in zip(self.ledgers, begins)}
        line = f"{name}: took {seconds:.0f} s; the longest wait was " + ", ".join(f"{wait:.2f} s ({who})" for who, wait in waits.items())
        print(f"{time.strftime('%T')} {line}", flush=True)
        if max(waits.values()) > WAIT_SECONDS_MAX and not may_pause:
            self.slow_steps.append(line)

    def check(self):
        """Ends the load. A slow step fails the test only here, so that the later steps show their figures too."""
        for ledger in self.ledgers:
            verdict = ledger.verdict()
            print(f"{ledger.topic}: {verdict}", flush=True)
            self.test.assertEqual(verdict.findings, [])
        self.test.assertEqual(self.slow_steps, [], f"an acknowledgement took more than {WAIT_SECONDS_MAX} s")
