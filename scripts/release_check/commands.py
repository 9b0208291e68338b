"""A stage that consists of commands. Those that have passed with the same programs and files are not repeated."""
from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from .run import Run
from .skips import Skips


@dataclass
class Commands:
    lister: str  # builds, and prints a fingerprint for each further argument
    uses: Mapping[str, Sequence[str]]  # for each command, the programs, files and folders

    def __call__(self, run: Run) -> None:
        paths = {line: ",".join(used) for line, used in self.uses.items()}
        found = run.fingerprints(f"{self.lister} {shlex.join(dict.fromkeys(paths.values()))}")
        run.begin({line: found[used] for line, used in paths.items()})
        for line in self.uses:
            if line in run.record.passed:
                continue
            skips = Skips()
            if problem := run.command(line, skips.read).problem or skips.problem:
                run.record.add_failure(line, problem, line)
            else:
                run.record.add_pass(line)
            run.count()
