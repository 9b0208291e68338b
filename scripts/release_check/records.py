"""The results of one stage, as they are stored: STAGE/record.json, beside the log."""
from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path

from .repository import Refusal

REPORT = "a sanitizer's report"  # a part that never passes, because a race seldom shows twice


@dataclass
class Failure:
    part: str
    reason: str
    replay: str
    is_open: bool = True  # until the part passes


@dataclass
class Record:
    """A part is a test, a command or a seed. Its fingerprint is a hash of the programs and files that it uses."""

    folder: Path
    commit: str = ""  # of the last run, to which the fingerprints belong
    is_finished: bool = False
    seconds: float = 0  # since the stage last began without a result
    done: int = 0
    total: int = 0
    fingerprints: dict[str, str] = field(default_factory=dict)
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

    def keep_unchanged(self, fingerprints: Mapping[str, str]) -> None:
        """Forgets the results of all parts that are gone, or have another fingerprint now. A report stays until any part changes."""
        unchanged = {part for part, fingerprint in fingerprints.items() if self.fingerprints.get(part) == fingerprint}
        if fingerprints == self.fingerprints:
            unchanged.add(REPORT)
        self.passed = [part for part in self.passed if part in unchanged]
        self.failures = [failure for failure in self.failures if failure.part in unchanged]
        self.fingerprints = dict(fingerprints)
        if not unchanged:
            self.seconds = 0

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


def load_record(folder: Path) -> Record:
    file = folder / "record.json"
    if not file.exists():
        return Record(folder)
    try:
        fields = json.loads(file.read_text())
        fields["failures"] = [Failure(**failure) for failure in fields["failures"]]
        return Record(folder, **fields)
    except (ValueError, TypeError, KeyError) as error:
        raise Refusal(f"{file} is damaged ({error}). Remove it, and its stage starts anew") from error
