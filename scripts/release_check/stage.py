"""A stage of the check, and its result for a commit."""
from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from .records import Record
from .run import Run


@dataclass
class Stage:
    name: str
    about: str
    job: Callable[[Run], None]
    prepare: Sequence[str] = ()  # commands that run first, also when the stage continues
    is_required: bool = True  # for a release; the others run only when they are named


@dataclass
class State:
    stage: Stage
    record: Record
    commit: str

    @property
    def is_current(self) -> bool:
        """Only a run can tell which results of another commit still count, because it compares the built programs."""
        return self.record.commit == self.commit

    @property
    def has_passed(self) -> bool:
        return self.is_current and self.record.has_passed

    @property
    def has_failed(self) -> bool:
        return self.is_current and bool(self.record.open_failures)
