"""A stage that consists of commands. Those that have passed are not repeated."""
from __future__ import annotations

from dataclasses import dataclass

from .run import Run
from .skips import Skips


@dataclass
class Commands:
    template: str
    listing: str = ""  # a command that prints the words for {} in the template; without it the template is the only command

    def __call__(self, run: Run) -> None:
        lines = [self.template.format(word) for word in run.require(self.listing).split()] if self.listing else [self.template]
        if not lines:
            raise run.abort(self.listing, "it lists nothing")
        run.count(lines)
        for line in lines:
            if line in run.record.passed:
                continue
            skips = Skips()
            if problem := run.command(line, skips.read).problem or skips.problem:
                run.record.add_failure(line, problem, line)
            else:
                run.record.add_pass(line)
            run.count(lines)
