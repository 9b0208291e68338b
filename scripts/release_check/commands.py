"""A stage that consists of commands. Those that have passed with the same programs and files are not repeated."""
from __future__ import annotations

import shlex
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from .processes import Exit, Job
from .run import Run
from .skips import Skips


@dataclass
class Commands:
    lister: str  # builds, and prints a fingerprint for each further argument
    uses: Mapping[str, Sequence[str]]  # for each command, the programs, files and folders
    at_once: int = 1  # with more, each command writes to a log of its own, which is named after its last word
    alone: Collection[str] = ()  # the commands that need the whole machine
    prepare_option: str = ""  # makes a command only fetch and build, which would starve the tests of another

    def __call__(self, run: Run) -> None:
        paths = {line: ",".join(used) for line, used in self.uses.items()}
        found = run.fingerprints(f"{self.lister} {shlex.join(dict.fromkeys(paths.values()))}")
        run.begin({line: found[used] for line, used in paths.items()})
        pending = [line for line in self.uses if line not in run.record.passed and self.prepare(run, line)]
        shared = [line for line in pending if line not in self.alone and self.at_once > 1]
        run.processes.run([self.job(run, line) for line in shared], run.clone, self.at_once)
        for line in pending:
            if line not in shared:
                run.processes.run([self.job(run, line)], run.clone)

    def prepare(self, run: Run, line: str) -> bool:
        if problem := self.prepare_option and run.command(f"{line} {self.prepare_option}").problem:
            run.record.add_failure(line, f"its preparation failed with {problem}", line)
        return not problem

    def job(self, run: Run, line: str) -> Job:
        skips = Skips()
        log = run.record.log if self.at_once == 1 else run.record.folder / f"{Path(line.split()[-1]).name}.log"

        def add_result(ended: Exit) -> None:
            if problem := ended.problem or skips.problem:
                run.record.add_failure(line, problem if log == run.record.log else f"{problem}; see {log}", line)
            else:
                run.record.add_pass(line)
            run.count()

        return run.job(line, log, skips.read, add_result)
