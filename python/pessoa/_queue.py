"""A queue's worker, as coroutines."""
from __future__ import annotations

import math
import time
import warnings
import weakref
from collections.abc import AsyncIterator, Sequence

from . import _native
from . import types as t
from ._job import Job
from ._session import CLOSE_TIMEOUT, INTERRUPTED_CLOSE_TIMEOUT, Closable, Session

_CREDIT_MAX = 1_000_000
# Seconds without room, after which a program that has never begun or finished a job is warned.
_STALL_WARNING_AFTER = 10.0
_HOW_TO_FINISH = "use 'with job:', or call accept(), release() or reject()"


class QueueWorker(Closable):
    """Takes the jobs of a queue, for one task or thread at a time.

    It stays open until it or its cluster is closed, or the program has neither it nor an unfinished job of it any more.
    """

    def __init__(self, session: Session, name: str, topics: Sequence[str], credit: int | None, settings: dict[str, str]) -> None:
        if credit is not None and not isinstance(credit, int):
            raise TypeError(f"the credit is an int, not {type(credit).__name__}")
        if credit is not None and not 1 <= credit <= _CREDIT_MAX:
            raise ValueError(f"the credit is a number of jobs, from 1 to {_CREDIT_MAX:,}")
        session.forget_closed()
        self._session = session
        self._native = _native.QueueWorker(session.native, name, topics, settings)
        self._membership = _Membership(session, self._native, name)
        self._credit = credit
        self._has_worked = False
        self._stop_requested = False
        self._waiting = False
        self._taker: object = None  # stands for the loop or poll() that has last asked for jobs
        self._fetch: _native.Future[None] | None = None  # outlives an interrupted wait, whose error must not get lost
        weakref.finalize(self, self._membership.abandon).atexit = False

    async def ready(self) -> None:
        """Waits until the worker has found its queue and topics, and raises if that failed. Other calls do so too."""
        await self._session.waiter.result(self._native.ready())

    def __aiter__(self) -> AsyncIterator[Job]:
        """Takes jobs until stop(), and then flushes."""
        return JobLoop(self)

    async def poll(self, timeout: float | None = None) -> list[Job]:
        """Returns as many jobs as the credit has room for, as soon as there are any; none after `timeout` seconds or stop()."""
        if timeout is not None and not timeout >= 0:
            raise ValueError("a timeout is a number of seconds, 0 or more")
        self._require_open()
        job = await self._next_job(object(), math.inf if timeout is None else timeout)
        return [job, *iter(self._take, None)] if job else []

    def stop(self) -> None:
        """Ends the loop or poll() that is running, or else the next one. Any thread and signal handler may call it."""
        self._stop_requested = True
        self._native.interrupt()

    async def flush(self, timeout: float = CLOSE_TIMEOUT) -> None:
        """Waits until the cluster has answered for every finished job; counts() then says how."""
        await self._session.waiter.result(self._native.flush(timeout))
        self._membership.warn_of_losses()

    def counts(self) -> t.JobCounts:
        """This worker's jobs so far, as the cluster has confirmed them."""
        return self._native.counts()

    async def topics(self) -> list[str]:
        return await self._session.waiter.result(self._native.topics())

    async def troubles(self) -> list[str]:
        """Why requests have failed lately, newest last. The client retries them by itself."""
        return await self._session.waiter.result(self._native.troubles())

    async def _close(self, timeout: float, failed: bool) -> None:
        await self._membership._close(timeout, failed)

    def _require_open(self) -> None:
        if self._membership.closing:
            raise t.Error("shutting_down", "the worker was closed", "make a new worker")

    def _take(self) -> Job | None:
        native = self._native.take()
        return Job(native, self) if native else None

    async def _next_job(self, taker: object, timeout: float) -> Job | None:
        """None: the time is over, or the worker is stopped or closed."""
        if self._waiting:
            raise t.Error("invalid_argument", "another thread or task is waiting for this worker's jobs",
                          "give each its own worker, or let one loop with a credit hand the jobs out")
        self._waiting = True
        try:
            if self._credit is None and self._native.unfinished():
                self._native.revoke("the program has asked for the next job without finishing this one")
                raise t.Error("invalid_argument", "the previous job was not finished, so it is released",
                              f"{_HOW_TO_FINISH}; if other threads or tasks finish the jobs, give queue() a credit")
            self._taker = taker
            await self._session.waiter.pass_turn()  # a backlog must not starve other tasks
            job = await self._await_job(time.monotonic() + timeout)
        except BaseException:
            self._end_taking()
            raise
        finally:
            self._waiting = False
        if job is None:
            self._end_taking()
        return job

    async def _await_job(self, deadline: float) -> Job | None:
        has_waited = False
        while not self._membership.closing:
            change = self._native.change()  # before the checks, so that it misses nothing that other threads do
            if dropped := self._native.take_dropped():
                raise t.Error("invalid_argument", f"the program has dropped {dropped} of its jobs unfinished, so they are released",
                              _HOW_TO_FINISH)
            if self._stop_requested:
                self._stop_requested = False
                break
            if job := self._take():
                return job
            remaining = max(deadline - time.monotonic(), 0)
            if has_waited and remaining == 0:
                break
            has_waited = True
            if (room := (self._credit or 1) - self._native.unfinished()) > 0:
                await self._fetch_jobs(room, remaining)
            else:
                await self._await_room(change, remaining)
        return None

    async def _fetch_jobs(self, count: int, timeout: float) -> None:
        fetch = self._fetch = self._fetch or self._native.fetch(count, timeout)
        await self._session.waiter.wait(fetch)
        self._fetch = None
        if not self._membership.closing:
            fetch.result()
            self._membership.warn_of_losses()

    async def _await_room(self, change: _native.Future[None], timeout: float) -> None:
        changed = await self._session.waiter.wait(change, min(timeout, _STALL_WARNING_AFTER))
        if not changed and timeout > _STALL_WARNING_AFTER and not self._has_worked:
            self._has_worked = True
            warnings.warn(f"the worker of queue {self._membership.name!r} has used up its credit, and no job was finished yet: "
                          f"{_HOW_TO_FINISH}", RuntimeWarning)

    def _end_taking(self) -> None:
        if not self._session.native.inherited:
            self._native.give_back_unseen()

    def _end_loop(self, taker: object) -> None:
        if self._taker is not taker or self._session.native.inherited:
            return
        self._native.give_back_unseen()
        if self._credit is None:
            self._native.revoke("the program has left its loop without finishing the job")


class JobLoop(AsyncIterator[Job]):
    """Not a generator, which would be finished by a cancelled wait."""

    def __init__(self, worker: QueueWorker) -> None:
        self._worker = worker
        self._taker: object = None

    async def next_job(self) -> Job | None:
        worker = self._worker
        if self._taker is None:
            worker._require_open()
            self._taker = object()
        job = await worker._next_job(self._taker, math.inf)
        if job is None and not worker._membership.closing:
            await worker.flush()
        return job

    async def __anext__(self) -> Job:
        if job := await self.next_job():
            return job
        raise StopAsyncIteration

    def __del__(self) -> None:
        """An iterator learns of a break or an exception only in this way."""
        if self._taker is not None:
            self._worker._end_loop(self._taker)


class _Membership(Closable):
    """The part of a worker that the session keeps until it has left the queue. It does not keep the QueueWorker alive."""

    def __init__(self, session: Session, native: _native.QueueWorker, name: str) -> None:
        self.name = name
        self.closing: _native.Future[None] | None = None
        self._session = session
        self._native = native
        self._created = native.ready()
        self._losses = 0
        session.consumers.append(self)

    def warn_of_losses(self) -> None:
        known, self._losses = self._losses, self._native.counts().lost
        if self._losses > known:
            warnings.warn(f"the worker of queue {self.name!r} has lost its hold on {self._losses} of its jobs so far, "
                          "so they may run again", RuntimeWarning)

    def abandon(self) -> None:
        """Runs as a finalizer, on any thread, so it must not wait."""
        if not self.closing and not self._session.native.inherited:
            self._session.await_later(self, self._begin_closing(CLOSE_TIMEOUT, interrupted=False))

    def _begin_closing(self, timeout: float, interrupted: bool) -> _native.Future[None]:
        if not self.closing:
            self._native.give_back_unseen()
            self._native.revoke(None if interrupted else "the worker was closed before the job was finished")
            self.closing = self._native.close(timeout)
        return self.closing

    async def _close(self, timeout: float, failed: bool) -> None:
        if self._session.native.inherited or self not in self._session.consumers:
            return
        closing = self._begin_closing(timeout, interrupted=failed and timeout == INTERRUPTED_CLOSE_TIMEOUT)
        # The call itself ends after the timeout, but an interrupted one may be ahead of it.
        ended = await self._session.waiter.wait(closing, timeout + 1)
        if not self._session.forget(self):
            return
        if not ended:
            raise t.Error("timed_out", f"the cluster has not confirmed the last jobs of queue {self.name!r}",
                          "expect them to run again", "unknown")
        try:
            self._created.result()
        except t.Error:
            return  # it has had no jobs
        closing.result()
        self.warn_of_losses()
