"""The producer, as coroutines."""
from __future__ import annotations

import contextlib
import math
import time
from collections.abc import AsyncIterator, Generator, Mapping
from typing import Any

from . import _native
from . import types as t
from ._consumer import Consumer
from ._session import INTERRUPTED_CLOSE_TIMEOUT, Closable, Session
from ._waiting import Waiter


class PendingDelivery:
    """A record in the producer's buffer. Awaiting it is optional, and returns where the record was stored."""

    __slots__ = ("_future", "_waiter")

    def __init__(self, future: _native.Future[t.Delivery], waiter: Waiter) -> None:
        self._future = future
        self._waiter = waiter

    def done(self) -> bool:
        return self._future.done()

    def __await__(self) -> Generator[Any, None, t.Delivery]:
        return self._waiter.result(self._future).__await__()


class Producer(Closable):
    """Writes records, at most once and in order. It stays open until it or its cluster is closed."""

    def __init__(self, session: Session, settings: dict[str, str]) -> None:
        self._session = session
        self._native = _native.Producer(session.native, settings)
        session.producers.append(self)

    async def ready(self) -> None:
        """Waits until the producer is created, and raises if that failed. Other calls do so too."""
        await self._session.waiter.result(self._native.ready())

    async def enqueue(self, topic: str, value: t.Data = None, *, key: t.Data = None, headers: t.Headers | None = None,
                      partition: int | None = None, timestamp_ms: int | None = None, delay: t.Delay | None = None,
                      due_ms: int | None = None) -> PendingDelivery:
        """Returns when the record is in the buffer. That waits up to max.block.ms for room and for the topic's metadata."""
        waiter = self._session.waiter
        future = self._native.try_send(True, topic, value, key, headers, partition, timestamp_ms, delay, due_ms)
        if future is None:
            accepted = self._native.send(topic, value, key, headers, partition, timestamp_ms, delay, due_ms)
            return PendingDelivery(await waiter.result(accepted), waiter)
        return PendingDelivery(future, waiter)

    async def send(self, topic: str, value: t.Data = None, *, key: t.Data = None, headers: t.Headers | None = None,
                   partition: int | None = None, timestamp_ms: int | None = None, delay: t.Delay | None = None,
                   due_ms: int | None = None) -> t.Delivery:
        """Returns when the record is stored. A cancelled call may still store it."""
        return await (await self.enqueue(topic, value, key=key, headers=headers, partition=partition, timestamp_ms=timestamp_ms,
                                         delay=delay, due_ms=due_ms))

    def try_send(self, topic: str, value: t.Data = None, *, key: t.Data = None, headers: t.Headers | None = None,
                 partition: int | None = None, timestamp_ms: int | None = None, delay: t.Delay | None = None,
                 due_ms: int | None = None) -> PendingDelivery:
        """As enqueue(), but raises the error "overloaded" instead of waiting."""
        future = self._native.try_send(False, topic, value, key, headers, partition, timestamp_ms, delay, due_ms)
        if future is None:
            raise t.Error("overloaded", f"the producer's buffer is full, or it is not ready for topic {topic} yet",
                          "wait a little and retry", "retriable")
        return PendingDelivery(future, self._session.waiter)

    async def topic(self, name: str) -> t.Topic:
        """The topic's metadata. A cluster that creates topics automatically creates it now."""
        await self.ready()
        return await self._session.waiter.result(self._native.topic(name))

    async def flush(self, timeout: float | None = None) -> None:
        """Waits until all records are answered. Raises the first of their errors that the program has not seen."""
        waiter = self._session.waiter
        deadline = time.monotonic() + (math.inf if timeout is None else timeout)
        queued = self._native.ready()
        if not await waiter.wait(queued, timeout):
            raise t.Error("timed_out", "records are still waiting for room or metadata", "allow more time", "unknown")
        queued.result()
        await waiter.result(self._native.flush(max(deadline - time.monotonic(), 0)))

    def stats(self) -> t.ProducerStats:
        return self._native.stats()

    async def begin_transaction(self) -> None:
        await self._session.waiter.result(self._native.begin_transaction())

    async def send_offsets(self, consumer: Consumer) -> None:
        """Adds to the transaction how far this member of a group has read, with the record that its loop is at."""
        await self._session.waiter.result(self._native.send_consumer_offsets(consumer._native))

    async def send_group_offsets(self, group: str, offsets: Mapping[tuple[str, int], int] | Mapping[t.TopicPartition, int]) -> None:
        """Adds to the transaction the next offsets to read, for a group whose partitions the program assigns itself."""
        await self._session.waiter.result(self._native.send_group_offsets(group, dict(offsets.items())))

    async def commit_transaction(self) -> None:
        """Waits for all records, then commits. After an error that is in doubt, call it again."""
        await self._session.waiter.result(self._native.end_transaction(True))

    async def abort_transaction(self) -> None:
        await self._session.waiter.result(self._native.end_transaction(False))

    @contextlib.asynccontextmanager
    async def transaction(self, consumer: Consumer | None = None) -> AsyncIterator[None]:
        """Commits at the end of the block, with the consumer's offsets. An exception aborts, and rewinds the consumer."""
        await self._enter_transaction(consumer)
        try:
            yield
        except BaseException as error:
            await self._roll_back(consumer, error)
            raise
        await self._commit(consumer)

    async def _enter_transaction(self, consumer: Consumer | None) -> None:
        try:
            await self.begin_transaction()
        except BaseException as error:
            # An interrupted call goes on and opens its transaction. A call out of turn must leave the earlier one alone.
            if not (isinstance(error, t.Error) and error.code == "invalid_transaction_state"):
                await self._roll_back(consumer, error)
            raise

    async def _commit(self, consumer: Consumer | None) -> None:
        try:
            if consumer:
                await self.send_offsets(consumer)
        except BaseException as error:
            await self._roll_back(consumer, error)
            raise
        try:
            await self.commit_transaction()
        except t.Error as error:
            if consumer and error.code == "transaction_aborted":
                await consumer.rewind()
            raise

    async def _roll_back(self, consumer: Consumer | None, cause: BaseException) -> None:
        timeout = None if isinstance(cause, Exception) else INTERRUPTED_CLOSE_TIMEOUT
        # The transaction cannot commit even if the abort fails, so the program's own exception stays.
        await self._session.waiter.wait(self._native.end_transaction(False), timeout)
        if consumer:
            rewound = consumer._native.rewind()
            # Without the rewind, a program that goes on would skip records.
            if await self._session.waiter.wait(rewound, timeout) and timeout is None:
                rewound.result()

    async def _close(self, timeout: float, failed: bool) -> None:
        if self._session.native.inherited or self not in self._session.producers:
            return
        self._session.producers.remove(self)
        waiter = self._session.waiter
        deadline = time.monotonic() + timeout
        try:
            await waiter.wait(self._native.ready(), timeout)
        finally:
            closed = self._native.close(max(deadline - time.monotonic(), 0))
        await waiter.result(closed)
