"""A stage of the simulator's fresh default seeds, in chunks whose CPU time adds up. A failure restarts the count."""
from __future__ import annotations

import json
import os
import random
import re
from dataclasses import dataclass

from .records import load_records
from .run import Aborted, Run

TIMEOUT_SECONDS = 7200  # for a chunk, which takes minutes unless a seed hangs


@dataclass
class Seeds:
    simulator: str
    cpu_seconds: float
    chunk: int = 100  # the simulator fails if a tenth of its seeds are idle, which happens by chance among a few

    def __call__(self, run: Run) -> None:
        record = run.record
        record.total = self.cpu_seconds
        # Otherwise lucky seeds would hide one that has failed, on this commit or an earlier one.
        failed = {failure.part for each in load_records(record.folder.parent) for failure in each.failures}
        for choice in sorted(failed - set(record.passed)):
            if choice.startswith("--seed"):
                self.run_seeds(run, choice)
                record.add_pass(choice)
        while record.done < record.total:
            run.save()
            first = random.SystemRandom().randrange(10**12)
            cpu_seconds = self.run_seeds(run, f"--seeds {first}..{first + self.chunk - 1}")
            record.done += cpu_seconds

    def run_seeds(self, run: Run, choice: str) -> float:
        """Returns their CPU seconds. A failure is saved at once, so that an interruption does not lose it."""
        failed: list[str] = []

        def add_failure(part: str, reason: str) -> None:
            failed.append(part)
            run.record.done = 0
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
        return ended.cpu_seconds
