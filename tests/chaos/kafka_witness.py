"""As witness.py, with librdkafka: an idempotent producer and a member of a group."""
from __future__ import annotations

import subprocess
import sys
import threading
from pathlib import Path

from cluster import DIES_WITH_US, PATIENCE, environment
from disks import Record, Run, expect
from judge import Evidence, judge, parse
from steady_clients import HERE, KAFKA


class KafkaWitness:
    def __init__(self, run: Run, topic: str) -> None:
        self.run, self.topic = run, topic
        self.evidence = Evidence()
        self.errors: list[str] = []
        bootstrap = ",".join(node.address(KAFKA) for node in run.nodes)
        self.log = Path(run.cluster.root, "librdkafka.log")
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([*DIES_WITH_US, sys.executable, "-B", str(HERE / "librdkafka_load.py"), bootstrap, topic],
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, env=environment())
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            kind, _, rest = line.partition(b" ")
            if kind == b"error":
                self.errors.append(rest.decode())
            else:
                (self.evidence.acknowledged if kind == b"acknowledged" else self.evidence.followed).append(parse(rest))

    def await_progress(self) -> None:
        wanted = len(self.evidence.acknowledged) + 30
        self.run.wait(lambda: self.errors or len(self.evidence.followed) >= wanted, "librdkafka writes and reads 30 more records")
        expect(not self.errors, f"an error reached librdkafka: {self.errors[:3]}")

    def check(self) -> None:
        """Ends the load, which no error must have reached, and includes its records in later checks."""
        assert self.process.stdin is not None
        self.process.stdin.close()
        status = self.process.wait(3 * PATIENCE)
        self.reader.join(PATIENCE)
        expect(status == 0 and not self.errors, f"librdkafka ended with {status}, after {self.errors[:3]}: {self.log.read_text()[-2000:]}")
        stored = self.run.must("consume", self.topic, "-e", "-f", "%p %o %v\\n")
        self.evidence.stored = [parse(line.encode()) for line in stored.splitlines()]
        places = {value: at for at, value in self.evidence.stored}
        self.evidence.acknowledged = [(places.get(value, at) if at[1] < 0 else at, value) for at, value in self.evidence.acknowledged]
        # A group delivers at least once: after a rebalance it reads again from its last commit.
        self.evidence.followed = list(dict.fromkeys(self.evidence.followed))
        verdict = judge(self.evidence)
        # In a new producer epoch librdkafka sends its batches in doubt as new ones.
        epochs = [line for line in self.log.read_text().splitlines() if "epoch bump" in line or "Acquired" in line]
        expect(not verdict.findings, f"librdkafka: {verdict}; its producer epochs: {epochs[-10:]}")
        self.run.say(f"librdkafka: {verdict}")
        self.run.acknowledged[self.topic] += [Record(*at, value.split()[1], value) for at, value in self.evidence.acknowledged]
