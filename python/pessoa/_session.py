"""A connection with its open producers and consumers, and the order in which they are closed."""
from __future__ import annotations

import atexit
import sys
import weakref
from types import TracebackType
from typing import TypeVar

from . import _native
from ._waiting import BlockingWaiter, Waiter, run
from .types import Error

CLOSE_TIMEOUT = 30.0
# Ctrl-C and a cancelled task must not wait long for a cluster that does not answer.
INTERRUPTED_CLOSE_TIMEOUT = 2.0

_Self = TypeVar("_Self", bound="Closable")


class Closable:
    async def _close(self, timeout: float, failed: bool) -> None:
        """`failed`: the program may not have finished its work on the last records."""
        raise NotImplementedError

    async def close(self, timeout: float = CLOSE_TIMEOUT) -> None:
        """Delivers what was sent, commits what was processed, and raises if that fails within `timeout` seconds."""
        if not timeout >= 0:
            raise ValueError("a timeout is a number of seconds, 0 or more")
        await self._close(timeout, failed=False)

    async def __aenter__(self: _Self) -> _Self:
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
        self.consumers: list[Closable] = []
        _open_sessions.add(self)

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


@atexit.register
def _close_open_sessions() -> None:
    interrupted = isinstance(getattr(sys, "last_value", None), KeyboardInterrupt)
    for session in list(_open_sessions):
        session.waiter = BlockingWaiter()  # no event loop runs any more
        try:
            run(session._close(INTERRUPTED_CLOSE_TIMEOUT if interrupted else CLOSE_TIMEOUT, failed=True))
        except Error as error:
            _report(error)
