"""The two ways to wait for the extension's futures.

The client is written once, as coroutines. With a BlockingWaiter they never suspend, so run() can finish them without an event loop.
"""
from __future__ import annotations

import asyncio
import functools
import itertools
import weakref
from collections.abc import Callable, Coroutine
from typing import Any, Concatenate, ParamSpec, TypeVar, cast

from ._native import Future, Notifier

T = TypeVar("T")
P = ParamSpec("P")


class Waiter:
    async def wait(self, future: Future[Any], timeout: float | None = None) -> bool:
        """Returns whether the future is done."""
        raise NotImplementedError

    async def result(self, future: Future[T]) -> T:
        await self.wait(future)
        return future.result()

    async def pass_turn(self) -> None:
        """Lets other tasks run, if there are any."""


class BlockingWaiter(Waiter):
    async def wait(self, future: Future[Any], timeout: float | None = None) -> bool:
        return future.wait(timeout)


class _LoopBridge:
    """Wakes the tasks of one event loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._notifier = Notifier()
        self._tokens = itertools.count()
        self._waiting: dict[int, asyncio.Future[None]] = {}
        loop.add_reader(self._notifier.fileno(), self._wake_finished)

    async def wait(self, loop: asyncio.AbstractEventLoop, future: Future[Any], timeout: float | None) -> None:
        token = next(self._tokens)
        self._notifier.watch(future, token)
        woken = self._waiting[token] = loop.create_future()
        timer = None if timeout is None else loop.call_later(timeout, self._wake, token)
        try:
            await woken
        finally:
            del self._waiting[token]
            if timer:
                timer.cancel()

    def _wake_finished(self) -> None:
        for token in self._notifier.take():
            self._wake(token)

    def _wake(self, token: int) -> None:
        woken = self._waiting.get(token)
        if woken and not woken.done():
            woken.set_result(None)


_bridges: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, _LoopBridge] = weakref.WeakKeyDictionary()


class AsyncioWaiter(Waiter):
    async def wait(self, future: Future[Any], timeout: float | None = None) -> bool:
        if not future.done():
            loop = asyncio.get_running_loop()
            if loop not in _bridges:
                _bridges[loop] = _LoopBridge(loop)
            await _bridges[loop].wait(loop, future, timeout)
        return future.done()

    async def pass_turn(self) -> None:
        await asyncio.sleep(0)


def run(coroutine: Coroutine[Any, Any, T]) -> T:
    try:
        coroutine.send(None)
    except StopIteration as finished:
        return cast(T, finished.value)
    raise AssertionError("a blocking call was suspended")


def blocking(method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]) -> Callable[Concatenate[Any, P], T]:
    """The blocking form of a method of pessoa.aio, for a class that has the object in `_core`."""
    @functools.wraps(method, assigned=("__name__", "__doc__"))
    def call(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return run(method(self._core, *args, **kwargs))
    return call
