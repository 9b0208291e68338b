"""A stage, and the rule that says for which commits its result counts."""
from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path

from .records import Record, load_records
from .repository import changed_paths
from .run import Run


@dataclass
class Stage:
    name: str
    about: str
    job: Callable[[Run], None]
    prepare: Sequence[str] = ()  # commands that run first, also when the stage continues
    ignores: Sequence[str] = ()  # patterns of the paths that the stage neither builds nor reads; * also matches /


@dataclass
class State:
    stage: Stage
    record: Record | None
    outdated_by: str = ""

    @property
    def has_passed(self) -> bool:
        return self.record is not None and self.record.has_passed and not self.outdated_by


def why_outdated(stage: Stage, record: Record, root: Path, commit: str) -> str:
    paths = changed_paths(root, record.commit, commit)
    if paths is None:
        return "an unknown commit"
    return next((path for path in paths if not any(fnmatchcase(path, pattern) for pattern in stage.ignores)), "")


def state_of(stage: Stage, root: Path, commit: str, folder: Path) -> State:
    """Has the record that counts for the commit, or else the newest one."""
    states = [State(stage, record, why_outdated(stage, record, root, commit)) for record in load_records(folder / stage.name)]
    return min(states, key=lambda state: bool(state.outdated_by), default=State(stage, None))
