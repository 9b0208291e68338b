"""The records that Consumer.process() hands out."""
from __future__ import annotations

from . import _native
from .types import Record


class Task:
    """A record that the program processes in its own time. Discarding a task without done() ends process() with an error."""

    __slots__ = ("record", "_native")

    def __init__(self, record: Record, native: _native.Task) -> None:
        self.record = record
        self._native = native

    def done(self) -> None:
        """The record is processed. Any thread may call it, in any order; a repetition does nothing."""
        self._native.done()
