"""A stage of the simulator's fresh default seeds, in chunks that add up. A seed that has failed is replayed until it passes."""
from __future__ import annotations

import json
import os
import random
import re
from collections.abc import Sequence
from dataclasses import dataclass

from .run import Aborted, Run

TIMEOUT_SECONDS = 7200  # for a chunk, which takes minutes unless a seed hangs


@dataclass
class Seeds:
    lister: str  # builds, and prints a fingerprint for each further argument
    simulator: str
    product: Sequence[str]  # the programs whose code the simulator runs
    count: int
    chunk: int = 100  # the simulator fails if a tenth of its seeds are idle, which happens by chance among a few

    def __call__(self, run: Run) -> None:
        record = run.record
        self.begin(run)
        for choice in dict.fromkeys(failure.part for failure in record.open_failures):
            self.run_seeds(run, choice)
            record.add_pass(choice)
        while record.done < record.total:
            run.save()
            first = random.SystemRandom().randrange(10**12)
            self.run_seeds(run, f"--seeds {first}..{first + self.chunk - 1}")
            record.done += self.chunk

    def begin(self, run: Run) -> None:
        """The count restarts with another simulator, except after a mend of a failed seed that left the product as it was."""
        record, product = run.record, ",".join(self.product)
        found = run.fingerprints(f"{self.lister} {self.simulator} {product}")
        # Failed seeds stay whatever has changed, or lucky ones would hide them.
        record.failures = [failure for failure in record.failures if failure.part.startswith("--seed")]
        is_simulator_mended = bool(record.open_failures) and found[product] == record.fingerprints.get(product)
        if found[self.simulator] != record.fingerprints.get(self.simulator) and not is_simulator_mended:
            record.done, record.seconds, record.failures = 0, 0, record.open_failures
        record.fingerprints, record.total = found, self.count

    def run_seeds(self, run: Run, choice: str) -> None:
        """A failure is saved at once, so that an interruption does not lose it."""
        failed: list[str] = []

        def add_failure(part: str, reason: str) -> None:
            failed.append(part)
            run.record.add_failure(part, reason, f"{self.simulator} {part}")
            run.save()

        def read(line: str) -> None:
            if line.startswith('{"scenario"') and '"verdict":"failed"' in line:
                result = json.loads(line)
                add_failure(f"--seed {result['seed']}", f"{result['scenario']}: {result['reason']}")
            elif crash := re.match(r"seed (\d+) ended its process", line):
                add_failure(f"--seed {crash[1]}", "the simulator crashed")

        jobs = min(len(os.sched_getaffinity(0)), self.chunk)
        ended = run.command(f"{self.simulator} {choice} --jobs {jobs}", read, TIMEOUT_SECONDS)
        if ended.problem and not failed:
            add_failure(choice, ended.problem)
        if failed:
            raise Aborted()
