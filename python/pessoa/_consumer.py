"""The consumer, as coroutines."""
from __future__ import annotations

import math
import time
from collections.abc import AsyncIterator, Sequence

from . import _native
from . import types as t
from ._session import Closable, Session

Partitions = Sequence[tuple[str, int]]
Ends = dict[t.TopicPartition, int]


class Consumer(Closable):
    """Reads records, for one task or thread at a time. It stays open until it or its cluster is closed.

    In a loop, a record is processed when the loop asks for the next one. The record at which a loop is left, by an exception
    or by break, is not committed and comes again. The records of poll() are processed at the next poll(), or at close().
    """

    def __init__(self, session: Session, settings: dict[str, str], topics: Sequence[str], pattern: str | None, in_group: bool) -> None:
        self._session = session
        self._native = _native.Consumer(session.native, settings, topics, pattern)
        self._in_group = in_group
        self._closed = False
        session.consumers.append(self)

    async def ready(self) -> None:
        """Waits until the consumer is created and has found its topics, and raises if that failed. Other calls do so too."""
        await self._session.waiter.result(self._native.ready())

    def __aiter__(self) -> AsyncIterator[t.Record]:
        """Follows the topics until stop()."""
        return _Loop(self, bounded=False)

    def until_end(self) -> AsyncIterator[t.Record]:
        """Reads up to where the partitions end when the loop begins. Not for a member of a group."""
        return _Loop(self, bounded=True)

    async def poll(self, timeout: float | None = None) -> list[t.Record]:
        """Returns up to max.poll.records as soon as there are any; none after `timeout` seconds or stop()."""
        if timeout is not None and not timeout >= 0:
            raise ValueError("a timeout is a number of seconds, 0 or more")
        deadline = time.monotonic() + (math.inf if timeout is None else timeout)
        await self._session.waiter.pass_turn()  # a loop of polls that never wait must not starve other tasks
        await self._begin()
        while not self._stopped():
            if self._native.fill() and (records := self._native.take_batch()):
                return records
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                break
            await self._session.waiter.wait(self._native.wait(remaining))
        return []

    def stop(self) -> None:
        """Ends the loop or poll() that is running, or else the next one. Any thread and signal handler may call it."""
        self._native.stop_requested = True
        self._native.interrupt()

    async def commit(self) -> None:
        """Commits all records that were returned, also the one that a loop is at."""
        await self._session.waiter.result(self._native.commit())

    async def rewind(self) -> None:
        """Goes back to the group's committed offsets, after an aborted transaction."""
        await self._session.waiter.result(self._native.rewind())

    async def subscribe(self, *topics: str) -> None:
        """Replaces the topics of a member of a group."""
        await self._session.waiter.result(self._native.subscribe(topics))

    async def assign(self, partitions: Partitions) -> None:
        """Replaces the partitions of a consumer without a group. Those that stay keep their position."""
        await self._session.waiter.result(self._native.assign(partitions))

    async def assignment(self) -> list[t.TopicPartition]:
        """In a group, the assignment changes while the program asks for records."""
        return await self._session.waiter.result(self._native.assignment())

    async def pause(self, partitions: Partitions) -> None:
        await self._session.waiter.result(self._native.pause(partitions))

    async def resume(self, partitions: Partitions) -> None:
        await self._session.waiter.result(self._native.resume(partitions))

    async def seek(self, partition: tuple[str, int], offset: int) -> None:
        await self._session.waiter.result(self._native.seek(partition, offset))

    async def seek_to_start(self, partitions: Partitions | None = None) -> None:
        """None means all assigned partitions."""
        await self._seek(self._native.seek_to_start(partitions), partitions)

    async def seek_to_end(self, partitions: Partitions | None = None) -> None:
        """Records that are stored after this call has returned will be read."""
        await self._seek(self._native.seek_to_end(partitions), partitions)

    async def seek_to_time(self, timestamp_ms: int, partitions: Partitions | None = None) -> None:
        """To the first record that is not older, or to the end if there is none."""
        await self._seek(self._native.seek_to_time(timestamp_ms, partitions), partitions)

    async def position(self, partition: tuple[str, int]) -> int:
        """The offset of the next record."""
        return (await self._session.waiter.result(self._native.positions([partition])))[0]

    async def offsets(self, partition: tuple[str, int]) -> t.OffsetRange:
        """The readable offsets of any partition, assigned or not."""
        return (await self._session.waiter.result(self._native.offsets([partition])))[0]

    async def _seek(self, sought: _native.Future[None], partitions: Partitions | None) -> None:
        await self._session.waiter.result(sought)
        # The client looks the offsets up in the background.
        await self._session.waiter.result(self._native.positions(await self.assignment() if partitions is None else partitions))

    async def _begin(self) -> None:
        if self._closed:
            raise t.Error("shutting_down", "the consumer was closed", "make a new consumer")
        while not self._native.begin():
            await self.ready()

    async def _begin_loop(self, bounded: bool) -> Ends | None:
        """Returns where a bounded loop ends."""
        if bounded and self._in_group:
            raise t.Error("invalid_argument", "a member of a group has no end of its own", "iterate over the consumer, or leave group out")
        await self._begin()
        if not bounded:
            return None
        partitions = await self.assignment()
        ranges = await self._session.waiter.result(self._native.offsets(partitions))
        return {partition: offsets.end for partition, offsets in zip(partitions, ranges)}

    async def _next_batch(self, ends: Ends | None) -> bool:
        """Waits until there are records to hand out. False: the loop ends."""
        while not self._stopped() and not (ends is not None and await self._reached(ends)):
            if self._native.fill():
                return True
            # A position also moves without records, over aborted transactions and markers.
            await self._session.waiter.wait(self._native.wait(math.inf if ends is None else 0.02))
        return False

    async def _reached(self, ends: Ends) -> bool:
        positions = await self._session.waiter.result(self._native.positions(list(ends)))
        for partition, position in zip(list(ends), positions):
            if position >= ends[partition]:
                del ends[partition]
        return not ends

    def _stopped(self) -> bool:
        if not self._native.stop_requested:
            return self._closed
        self._native.stop_requested = False
        return True

    async def _close(self, timeout: float, failed: bool) -> None:
        if self._session.native.inherited or self._closed:
            return
        self._closed = True
        self._session.consumers.remove(self)
        created, drained = self._native.ready(), self._native.drain(timeout, not failed)
        # The drain itself ends after the timeout, but an interrupted call may be ahead of it.
        if not await self._session.waiter.wait(drained, timeout + 1):
            raise t.Error("timed_out", "the consumer is still waiting for the cluster", "its last records will be read again", "unknown")
        try:
            created.result()
        except t.Error:
            return  # it has read nothing
        drained.result()


class _Loop(AsyncIterator[t.Record]):
    """Not a generator, which would be finished by a cancelled wait."""

    def __init__(self, consumer: Consumer, bounded: bool) -> None:
        self._consumer = consumer
        self._bounded = bounded
        self._begun = False
        self._ends: Ends | None = None

    async def __anext__(self) -> t.Record:
        consumer = self._consumer
        if not self._begun:
            self._ends = await consumer._begin_loop(self._bounded)
            self._begun = True
        while (record := next(consumer._native, None)) is None:
            await consumer._session.waiter.pass_turn()  # a backlog must not starve other tasks
            if not await consumer._next_batch(self._ends):
                raise StopAsyncIteration
        return record
