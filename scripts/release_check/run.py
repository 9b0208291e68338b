"""One run of a stage: its commands run in the clone, write to its log, and count towards its time."""
from __future__ import annotations

import math
import os
import re
import shlex
import time
from collections.abc import Callable, Mapping
from pathlib import Path

from .processes import Exit, Job, Processes
from .records import Record


class Aborted(Exception):
    """The stage cannot go on. Its record has the failure."""


class Run:
    def __init__(self, processes: Processes, clone: Path, record: Record) -> None:
        self.processes, self.clone, self.record = processes, clone, record
        self.saved_at = time.monotonic()

    def save(self) -> None:
        now = time.monotonic()
        self.record.seconds += now - self.saved_at
        self.saved_at = now
        self.record.save()

    def fingerprints(self, line: str) -> dict[str, str]:
        """Runs a command that prints `fingerprint HASH NAME` for each part."""
        found = {name: fingerprint for fingerprint, name in re.findall(r"^fingerprint (\w+) (.*)$", self.require(line), re.M)}
        if not found:
            raise self.abort(line, "it lists nothing")
        return found

    def begin(self, fingerprints: Mapping[str, str]) -> None:
        """These are the stage's parts now. Earlier results count for those whose fingerprints are the same."""
        self.record.keep_unchanged(fingerprints)
        self.count()

    def count(self) -> None:
        """Saves how many of the stage's parts have passed."""
        self.record.done, self.record.total = len(self.record.fingerprints.keys() & self.record.passed), len(self.record.fingerprints)
        self.save()

    def job(self, line: str, log: Path, on_line: Callable[[str], None], on_exit: Callable[[Exit], None]) -> Job:
        """The line has a shell's quotes, and may begin with NAME=VALUE. Our other variables are unset, since many shorten a test."""
        environment = {name: value for name, value in os.environ.items()
                       if not name.startswith("PESSOA_") or name == "PESSOA_SKIP_PACKAGES"}
        words = shlex.split(line)
        while variable := re.fullmatch(r"(\w+)=(.*)", words[0]):
            environment[variable[1]] = variable[2]
            del words[0]
        heading = f"\nrelease-check: {time.strftime('%F %T')}: {line[:200]}"
        for file in {self.record.log, log}:
            with file.open("a") as stream:
                print(heading if file == log else f"{heading} writes to {log}", file=stream)
        return Job(words, environment, log, on_line, on_exit)

    def command(self, line: str, on_line: Callable[[str], None] = lambda _: None, timeout_seconds: float = math.inf) -> Exit:
        exits: list[Exit] = []
        job = self.job(line, self.record.log, on_line, exits.append)
        job.timeout_seconds = timeout_seconds
        self.processes.run([job], self.clone)
        return exits[0]

    def require(self, line: str) -> str:
        """Returns the output of a command without which the stage cannot go on."""
        output: list[str] = []
        if problem := self.command(line, output.append).problem:
            raise self.abort(line, problem)
        return "\n".join(output)

    def abort(self, line: str, reason: str) -> Aborted:
        self.record.add_failure(line, reason, line)
        return Aborted()
