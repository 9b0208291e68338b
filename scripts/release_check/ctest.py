"""A stage of ctest's tests. Each result is saved as ctest prints it, and tests that have passed are not repeated."""
from __future__ import annotations

import json
import re
import shlex
import shutil
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from .run import Run
from .skips import Skips

PATTERN_BYTES_MAX = 16_000  # ctest refuses very long regular expressions
SANITIZER_FINDING = re.compile(rb"^SUMMARY: |runtime error: ", re.M)  # as in scripts/check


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
    command: str  # builds, and passes further options to ctest
    choice: str = ""  # options of ctest that choose the tests
    folders: Sequence[str] = ()  # if given, only the tests of these folders of tests/ run
    reports: str = ""  # the folder of the sanitizer's reports, which the command empties when it starts

    def __call__(self, run: Run) -> None:
        names = self.list_tests(run)
        run.count(names)
        passed = set(run.record.passed)
        for batch in batches([name for name in names if name not in passed]):
            try:
                Batch(self, run, names).run_tests(batch)
            finally:
                if self.reports and (run.clone / self.reports).is_dir():
                    shutil.copytree(run.clone / self.reports, run.record.folder / "reports", dirs_exist_ok=True)

    @property
    def listing(self) -> str:
        return f"{self.command} {self.choice} --show-only=json-v1"

    def list_tests(self, run: Run) -> list[str]:
        output = run.require(self.listing)
        start = re.search(r'^\{\s*"backtraceGraph"', output, re.M)
        tests = json.JSONDecoder().raw_decode(output, start.start())[0]["tests"] if start else []
        folders = {test["name"]: Path(each["value"]).name
                   for test in tests for each in test["properties"] if each["name"] == "WORKING_DIRECTORY"}
        if empty := set(self.folders) - set(folders.values()):
            raise run.abort(self.listing, f"it lists no test of {', '.join(sorted(empty))}")
        if not tests:
            raise run.abort(self.listing, "it lists no test")
        return [test["name"] for test in tests if not self.folders or folders[test["name"]] in self.folders]


class Batch:
    """One call of ctest. It also runs the fixtures of the chosen tests, and their results count too."""

    def __init__(self, job: Ctest, run: Run, all_names: list[str]) -> None:
        self.job, self.run, self.all_names = job, run, all_names
        self.running: dict[str, tuple[str, Skips]] = {}  # by ctest's number
        self.ended: set[str] = set()
        self.has_failure = False

    def run_tests(self, names: list[str]) -> None:
        problem = self.run.command(self.command_for(names), self.read).problem
        if problem and not self.has_failure:  # any of the tests may be the cause
            for name in names:
                self.run.record.remove_pass(name)
            self.run.count(self.all_names)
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
        if problem := (skips.problem if verdict == "Passed" else verdict):
            self.add_failure(name, problem)
        elif report := self.find_report():  # it does not name its test, so no test passes from here on
            self.run.record.add_failure(self.job.listing, f"a sanitizer has written {self.run.record.folder / 'reports' / report}",
                                        self.job.command)
            self.has_failure = True
        else:
            self.run.record.add_pass(name)
        self.run.count(self.all_names)

    def add_failure(self, name: str, reason: str) -> None:
        self.has_failure = True
        self.run.record.add_failure(name, reason, self.command_for([name]))

    def find_report(self) -> str:
        files = sorted((self.run.clone / self.job.reports).glob("*")) if self.job.reports else []
        return next((file.name for file in files if SANITIZER_FINDING.search(file.read_bytes())), "")
