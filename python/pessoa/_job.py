"""The records that a queue hands out."""
from __future__ import annotations

import asyncio
import contextlib
import traceback
from types import TracebackType
from typing import TYPE_CHECKING

from . import _native
from .types import Error

if TYPE_CHECKING:
    from ._queue import QueueWorker

Reason = str | BaseException


class Job:
    """One delivery of a record. `with job:` accepts it, and releases it after an exception.

    Any thread may finish it, and no call waits. The first of accept(), release(), reject() and give_back() counts.
    A job that is dropped without one is released.
    """

    __slots__ = ("record", "topic", "partition", "offset", "timestamp_ms", "key", "value", "headers", "deliveries", "_native", "_worker")

    def __init__(self, native: _native.Job, worker: QueueWorker) -> None:
        self._native = native
        self._worker: QueueWorker | None = worker  # keeps it open until the job is finished
        self.record = native.record()
        self.topic, self.partition, self.offset, self.timestamp_ms, self.key, self.value, self.headers = self.record
        self.deliveries = native.deliveries()  # 1 at the first

    @property
    def lost(self) -> bool:
        """The worker holds the job no longer. Another one may have it, so stop working on it."""
        return self._native.is_lost()

    def accept(self) -> None:
        """The record is done, once the cluster has confirmed it. The worker's flush() and close() wait for that."""
        if not self._finished(self._native.accept()):
            raise self._too_late()

    def release(self, reason: Reason = "") -> None:
        """The record is delivered again after a delay, or dies at the delivery limit. Its dead letter then has the reason."""
        self._finished(self._native.release(_reason_text(reason)))

    def reject(self, reason: Reason = "") -> None:
        """The record dies at once."""
        if not self._finished(self._native.reject(_reason_text(reason))):
            raise self._too_late()

    def give_back(self) -> None:
        """For a job that was not tried: the record is delivered again at once, and this delivery does not count."""
        self._finished(self._native.give_back())

    def __enter__(self) -> Job:
        if self._native.is_revoked():
            raise self._too_late()
        self._note_work()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        if error is None:
            return self.accept()
        with contextlib.suppress(Error):  # in a fork; it would replace the program's own exception
            if isinstance(error, (KeyboardInterrupt, asyncio.CancelledError)):
                self.give_back()
            else:
                self.release(error)

    def __repr__(self) -> str:
        return f"Job(topic={self.topic!r}, partition={self.partition}, offset={self.offset}, deliveries={self.deliveries})"

    def _note_work(self) -> None:
        if worker := self._worker:
            worker._has_worked = True

    def _finished(self, in_time: bool) -> bool:
        self._note_work()
        self._worker = None
        return in_time

    def _too_late(self) -> Error:
        return Error("invalid_argument", f"{self!r} has gone back to the queue, because its loop has ended or its worker was closed",
                     "finish jobs before the worker is closed; to keep one beyond its loop, give queue() a credit")


def _reason_text(reason: Reason) -> str:
    if isinstance(reason, BaseException):
        reason = "".join(traceback.format_exception_only(type(reason), reason)).strip()
    return str(reason).encode(errors="backslashreplace").decode()  # a file's name can have surrogates
