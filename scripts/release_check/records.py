"""The results of one stage on one commit, as they are stored: STAGE/COMMIT/record.json, beside the log."""
from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

from .repository import Refusal


@dataclass
class Failure:
    part: str
    reason: str
    replay: str
    is_open: bool = True  # until the part passes


@dataclass
class Record:
    """A part is a test, a command or a seed."""

    folder: Path
    commit: str
    is_finished: bool = False
    seconds: float = 0
    done: float = 0
    total: float = 0
    passed: list[str] = field(default_factory=list)
    failures: list[Failure] = field(default_factory=list)

    @property
    def log(self) -> Path:
        return self.folder / "log"

    @property
    def open_failures(self) -> list[Failure]:
        return [failure for failure in self.failures if failure.is_open]

    @property
    def has_passed(self) -> bool:
        return self.is_finished and self.done >= self.total > 0 and not self.open_failures

    def add_pass(self, part: str) -> None:
        if part not in self.passed:
            self.passed.append(part)
        for failure in self.failures:
            if failure.part == part:
                failure.is_open = False

    def add_failure(self, part: str, reason: str, replay: str) -> None:
        self.remove_pass(part)
        if (failure := Failure(part, reason, replay)) not in self.failures:
            self.failures.append(failure)

    def remove_pass(self, part: str) -> None:
        if part in self.passed:
            self.passed.remove(part)

    def save(self) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        fields = {name: value for name, value in asdict(self).items() if name != "folder"}
        draft = self.folder / "record.new"
        draft.write_text(json.dumps(fields, indent=1))
        draft.replace(self.folder / "record.json")


def load_records(stage_folder: Path) -> list[Record]:
    """The newest comes first."""
    records = []
    for file in sorted(stage_folder.glob("*/record.json"), key=lambda each: each.stat().st_mtime_ns, reverse=True):
        try:
            fields = json.loads(file.read_text())
            fields["failures"] = [Failure(**failure) for failure in fields["failures"]]
            records.append(Record(file.parent, **fields))
        except (ValueError, TypeError, KeyError) as error:
            raise Refusal(f"{file} is damaged ({error}). Remove it, and its stage starts anew") from error
    return records
