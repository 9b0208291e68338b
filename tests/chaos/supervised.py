"""Workers that a test kills, pauses and starts again. A restart can hide a defect, so those that no kill explains are bounded."""
from __future__ import annotations

import signal
import subprocess
import time
from collections import Counter
from collections.abc import Collection
from pathlib import Path

from cluster import DIES_WITH_US, environment, suspend
from disks import expect

GAVE_UP = -signal.SIGALRM  # the status of a librdkafka worker whose call has hung
FAULTS_PER_HANG = 20  # its known defect is rare, so frequent hangs point at a node that does not answer


class Worker:
    def __init__(self, command: list[str], log: Path) -> None:
        self.command, self.log = command, log
        self.process = self.launch()
        self.resume_at: float | None = None
        self.is_killed = False
        self.own_ends: Counter[int] = Counter()  # by status, without the test's kills

    def launch(self) -> subprocess.Popen[bytes]:
        with self.log.open("ab") as log:
            return subprocess.Popen([*DIES_WITH_US, *self.command], stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment())

    def pause(self, seconds: float) -> None:
        suspend(self.process)
        self.resume_at = time.monotonic() + seconds

    def supervise(self) -> None:
        if self.resume_at is not None and time.monotonic() > self.resume_at:
            self.process.send_signal(signal.SIGCONT)
            self.resume_at = None
        if (status := self.process.poll()) is None:
            return
        if not (self.is_killed and status == -signal.SIGKILL):
            expect(status >= 0 or status == GAVE_UP, f"a worker of {self.log.name} ended with signal {-status}")
            self.own_ends[status] += 1
        self.process, self.is_killed = self.launch(), False

    def kill(self) -> None:
        self.is_killed = True
        self.process.kill()
        self.process.wait()


def check_restarts(workers: Collection[Worker], faults: Counter[str]) -> None:
    """A worker may end by itself once for each fault of a node, and once more."""
    node_faults = sum(count for name, count in faults.items() if name.startswith("nodes "))
    ends = sum((worker.own_ends for worker in workers), Counter[int]())
    print(f"restarts of workers that ended by themselves: {ends.total()}, by status {dict(ends)}")
    for worker in workers:
        # Workers of one group have the same coordinator, so its failure can hang them all.
        expect(worker.own_ends[GAVE_UP] <= 1 + node_faults // FAULTS_PER_HANG,
               f"calls of a worker of {worker.log.name} hung {worker.own_ends[GAVE_UP]} times in {node_faults} faults")
        expect(worker.own_ends.total() <= 1 + node_faults,
               f"a worker of {worker.log.name} ended {worker.own_ends.total()} times in {node_faults} faults")
