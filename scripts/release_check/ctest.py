"""A stage of ctest's tests. Each result is saved as ctest prints it, and counts while the test's fingerprint stays."""
from __future__ import annotations

import re
import shlex
import shutil
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from .records import REPORT
from .run import Run
from .skips import Skips

PATTERN_BYTES_MAX = 16_000  # ctest refuses very long regular expressions
SANITIZER_FINDING = re.compile(rb"(WARNING|ERROR): \w+Sanitizer|^SUMMARY: |runtime error: ", re.M)  # as in scripts/check


def pattern_of(names: Sequence[str]) -> str:
    return "^(" + "|".join(re.sub(r"[][()^$.*+?|\\]", r"\\\g<0>", name) for name in names) + ")$"


def batches(names: Sequence[str]) -> Iterator[list[str]]:
    batch: list[str] = []
    size = 0
    for name in names:
        if size > PATTERN_BYTES_MAX:
            yield batch
            batch, size = [], 0
        batch.append(name)
        size += len(name.encode()) + 1
    if batch:
        yield batch


@dataclass
class Ctest:
    listing: str  # builds, and prints the fingerprint of each test
    command: str  # passes further options to ctest
    reports: str = ""  # the folder of the sanitizer's reports, which the command empties when it starts

    def __call__(self, run: Run) -> None:
        run.begin(run.fingerprints(self.listing))
        passed = set(run.record.passed)
        for batch in batches([name for name in run.record.fingerprints if name not in passed]):
            try:
                Batch(self, run).run_tests(batch)
            finally:
                if self.reports and (run.clone / self.reports).is_dir():
                    shutil.copytree(run.clone / self.reports, run.record.folder / "reports", dirs_exist_ok=True)


class Batch:
    """One call of ctest. It also runs the fixtures of the chosen tests, and their results count too."""

    def __init__(self, job: Ctest, run: Run) -> None:
        self.job, self.run = job, run
        self.running: dict[str, tuple[str, Skips]] = {}  # by ctest's number
        self.ended: set[str] = set()
        self.has_failure = False

    def run_tests(self, names: list[str]) -> None:
        problem = self.run.command(self.command_for(names), self.read).problem
        if problem and not self.has_failure:  # any of the tests may be the cause
            for name in names:
                self.run.record.remove_pass(name)
            self.run.count()
            raise self.run.abort(self.job.listing, f"{problem}, although no test failed")
        for name in names:
            if name not in self.ended:
                self.add_failure(name, "ctest printed no result")

    def command_for(self, names: Sequence[str]) -> str:
        return f"{self.job.command} --verbose -R {shlex.quote(pattern_of(names))}"

    def read(self, line: str) -> None:
        if start := re.fullmatch(r" +Start +(\d+): (.*)", line):
            self.running[start[1]] = start[2], Skips()
        elif (output := re.match(r"(\d+): (.*)", line)) and output[1] in self.running:
            self.running[output[1]][1].read(output[2])
        elif (result := re.match(r" *\d+/\d+ Test +#(\d+): (.*)", line)) and result[1] in self.running:
            name, skips = self.running.pop(result[1])
            self.add_result(name, " ".join(result[2].removeprefix(name).lstrip(" .*").split()), skips)

    def add_result(self, name: str, verdict: str, skips: Skips) -> None:
        self.ended.add(name)
        verdict = re.sub(r" [\d.]+ sec$", "", verdict)
        if report := self.find_report():
            self.run.record.add_failure(REPORT, f"see {self.run.record.folder / 'reports' / report}", self.job.command)
        if problem := (skips.problem if verdict == "Passed" else verdict):
            self.add_failure(name, problem)
        elif report:  # it does not name its test, so no test passes from here on
            self.add_failure(name, "it may have caused the report")
        else:
            self.run.record.add_pass(name)
        self.run.count()

    def add_failure(self, name: str, reason: str) -> None:
        self.has_failure = True
        self.run.record.add_failure(name, reason, self.command_for([name]))

    def find_report(self) -> str:
        files = sorted((self.run.clone / self.job.reports).glob("*")) if self.job.reports else []
        return next((file.name for file in files if SANITIZER_FINDING.search(file.read_bytes())), "")
