"""A connection with its open producers, consumers and workers, and the order in which they are closed."""
from __future__ import annotations

import atexit
import sys
import weakref
from types import TracebackType
from typing import Self

from . import _native
from ._waiting import BlockingWaiter, Waiter, run
from .types import Error

CLOSE_TIMEOUT = 30.0
# Ctrl-C and a cancelled task must not wait long for a cluster that does not answer.
INTERRUPTED_CLOSE_TIMEOUT = 2.0


class Closable:
    async def _close(self, timeout: float, failed: bool) -> None:
        """`failed`: the program may not have finished its work on the last records."""
        raise NotImplementedError

    async def close(self, timeout: float = CLOSE_TIMEOUT) -> None:
        """Delivers what was sent, commits what was processed, and raises if that fails within `timeout` seconds."""
        if not timeout >= 0:
            raise ValueError("a timeout is a number of seconds, 0 or more")
        await self._close(timeout, failed=False)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        if error is None:
            return await self.close()
        try:
            await self._close(CLOSE_TIMEOUT if isinstance(error, (Exception, SystemExit)) else INTERRUPTED_CLOSE_TIMEOUT, failed=True)
        except Error as second:
            _report(second)  # raising it would replace the program's own exception


class Session(Closable):
    def __init__(self, native: _native.Connection, waiter: Waiter) -> None:
        self.native = native
        self.waiter = waiter
        self.producers: list[Closable] = []
        self.consumers: list[Closable] = []  # and the workers of queues
        self._abandoned: dict[Closable, _native.Future[None]] = {}
        _open_sessions.add(self)

    def await_later(self, worker: Closable, closing: _native.Future[None]) -> None:
        """For a worker that the program has dropped, and that is closing in the background."""
        self._abandoned[worker] = closing
        _kept_sessions.add(self)

    def forget(self, worker: Closable) -> bool:
        """False: another thread or task has done so."""
        self._abandoned.pop(worker, None)
        if not self._abandoned:
            _kept_sessions.discard(self)
        try:
            self.consumers.remove(worker)
        except ValueError:
            return False
        return True

    def forget_closed(self) -> None:
        """Reports how the closing of dropped workers has ended, and never waits."""
        for worker, closing in self._abandoned.copy().items():
            if closing.done():
                try:
                    run(worker._close(0, failed=False))
                except Error as error:
                    _report(error)

    async def await_abandoned(self) -> None:
        for closing in self._abandoned.copy().values():
            await self.waiter.wait(closing)
        self.forget_closed()

    async def _close(self, timeout: float, failed: bool) -> None:
        if self.native.inherited:
            return
        _open_sessions.discard(self)
        errors: list[Error] = []
        try:
            # Producers first: a record is not processed before its output is stored.
            for part in self.producers + self.consumers:
                try:
                    await part._close(timeout, failed or bool(errors))
                except Error as error:
                    errors.append(error)
        finally:
            closed = self.native.close()
        await self.waiter.result(closed)
        if errors:
            raise errors[0]


def _report(error: Error) -> None:
    print(f"pessoa: while closing: {error}", file=sys.stderr)


_open_sessions: weakref.WeakSet[Session] = weakref.WeakSet()
# The exit must wait for their dropped workers, even if the program has dropped the session too.
_kept_sessions: set[Session] = set()


@atexit.register
def _close_open_sessions() -> None:
    interrupted = isinstance(getattr(sys, "last_value", None), KeyboardInterrupt)
    for session in list(_open_sessions):
        session.waiter = BlockingWaiter()  # no event loop runs any more
        try:
            run(session._close(INTERRUPTED_CLOSE_TIMEOUT if interrupted else CLOSE_TIMEOUT, failed=True))
        except Error as error:
            _report(error)
