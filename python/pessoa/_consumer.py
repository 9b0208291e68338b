"""The consumer, as coroutines."""
from __future__ import annotations

import inspect
import logging
import math
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence

from . import _native
from . import types as t
from ._session import Closable, Session
from ._task import Task

Partitions = Sequence[tuple[str, int]]
Beginning = Callable[[t.TopicPartition], int | Awaitable[int]]
GapHandler = Callable[[t.OffsetGap], object]

# The client forgets a stop() that comes just before its process() begins, so it is repeated at this interval.
_STOP_INTERVAL = 0.1

_log = logging.getLogger("pessoa")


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
        self._beginning: Beginning | None = None
        self._gap_handler: GapHandler | None = None
        self._gaps: list[t.OffsetGap] = []
        self._processing = False
        session.consumers.append(self)

    async def ready(self) -> None:
        """Waits until the consumer is created and has found its topics, and raises if that failed. Other calls do so too."""
        await self._session.waiter.result(self._native.ready())

    def __aiter__(self) -> AsyncIterator[t.Record]:
        """Follows the topics until stop()."""
        return _Loop(self, bounded=False)

    def until_end(self) -> AsyncIterator[t.Record]:
        """Reads up to where the partitions end when the loop begins, after open transactions have ended. Not for a member of a group."""
        return _Loop(self, bounded=True)

    async def omissions(self) -> list[t.Omission]:
        """The offsets that auto.offset.reset has made the last until_end() skip."""
        return await self._session.waiter.result(self._native.omissions())

    async def poll(self, timeout: float | None = None) -> list[t.Record]:
        """Returns up to max.poll.records as soon as there are any; none after `timeout` seconds or stop()."""
        if timeout is not None and not timeout >= 0:
            raise ValueError("a timeout is a number of seconds, 0 or more")
        deadline = time.monotonic() + (math.inf if timeout is None else timeout)
        await self._session.waiter.pass_turn()  # a loop of polls that never wait must not starve other tasks
        await self._begin()
        while not self._stopped():
            if await self._fill(False) and (records := self._native.take_batch()):
                return records
            if await self._place_new_partition():
                continue
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                break
            await self._session.waiter.wait(self._native.wait(remaining, False))
        return []

    async def process(self, credit: int, take: Callable[[Task], object]) -> None:
        """Calls `take` with each record while fewer than `credit` tasks are not done. Commits stop at the first of those.

        Returns after stop(), when all tasks are done. After an exception, the records that are not done come again.
        """
        if credit < 1:
            raise ValueError("the credit is a number of records, 1 or more")
        await self._begin()
        if self._stopped():
            return
        waiter = self._session.waiter
        ended = self._native.begin_process(credit)
        try:
            self._processing = True
            while not self._closed and not ended.done():
                await waiter.wait(self._native.request_arrival(), _STOP_INTERVAL)
                if self._native.stop_requested:
                    self._native.interrupt()
                await self._serve_request(take)
                await waiter.pass_turn()
        finally:
            self._end_process()
            while not await waiter.wait(ended, _STOP_INTERVAL):
                self._native.interrupt()
        if not self._closed:
            self._stopped()
            ended.result()

    async def set_backlog(self, offsets: Mapping[tuple[str, int], int] | Mapping[t.TopicPartition, int]) -> None:
        """Names the first returned record of each partition that is not processed yet. Commits stop there until the next call."""
        await self._session.waiter.result(self._native.set_backlog(dict(offsets.items())))

    async def keep_alive(self) -> None:
        """Instead of poll(), while the program has no room for records: takes part in rebalances, and commits."""
        await self._session.waiter.result(self._native.keep_alive())
        while await self._place_new_partition():
            await self._session.waiter.result(self._native.keep_alive())

    def stop(self) -> None:
        """Ends the loop, poll() or process() that is running, or else the next one. Any thread and signal handler may call it."""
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

    async def subscribe_matching(self, pattern: str) -> None:
        """Replaces them with all topics whose whole name matches the regular expression, also those that come later."""
        await self._session.waiter.result(self._native.subscribe_matching(pattern))

    async def begin_at(self, place: Beginning) -> None:
        """`place` returns the first offset to read in each partition of a topic that is new to the group, instead of auto.offset.reset."""
        if not self._in_group:
            raise t.Error("invalid_argument", "begin_at() places only the partitions of a group, and this consumer has none",
                          "give the consumer a group, or call seek()")
        self._beginning = place
        await self._session.waiter.result(self._native.ask_for_beginnings())

    async def on_gap(self, report: GapHandler | None) -> None:
        """`report` is called when auto.offset.reset has skipped offsets, before any record from behind them. They are also logged."""
        self._gap_handler = report

    async def in_group(self) -> bool:
        """Whether the group has let this member in. Its assignment may be empty."""
        return await self._session.waiter.result(self._native.in_group())

    async def member_id(self) -> str:
        """As describe_group() lists it; empty before the member is in the group."""
        return await self._session.waiter.result(self._native.member_id())

    async def assign(self, partitions: Partitions | str) -> None:
        """Replaces the partitions of a consumer without a group; a topic's name means all of its. Those that stay keep their position."""
        if isinstance(partitions, str):
            topic = await self._session.waiter.result(self._session.native.topic(partitions))
            partitions = [(topic.name, partition.index) for partition in topic.partitions]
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
        return (await self.offsets_of([partition]))[0]

    async def offsets_of(self, partitions: Partitions) -> list[t.OffsetRange]:
        """Of many partitions at once, in their order."""
        return await self._session.waiter.result(self._native.offsets(partitions))

    async def offset_at_time(self, partition: tuple[str, int], timestamp_ms: int) -> int | None:
        """The offset of the first record that is not older, in any partition; None if there is none."""
        return (await self.offsets_at_time([partition], timestamp_ms))[0]

    async def offsets_at_time(self, partitions: Partitions, timestamp_ms: int) -> list[int | None]:
        """Of many partitions at once, in their order."""
        return await self._session.waiter.result(self._native.offsets_at_time(partitions, timestamp_ms))

    async def troubles(self) -> list[str]:
        """Why fetches have failed lately, newest last. The client retries them by itself."""
        return await self._session.waiter.result(self._native.troubles())

    async def _fill(self, bounded: bool) -> bool:
        """Whether there are records to hand out."""
        try:
            return self._native.fill(bounded)
        finally:
            await self._report_gaps()

    async def _report_gaps(self) -> None:
        """The gaps that an exception of the program's function leaves are reported by the next call."""
        self._gaps += self._native.take_gaps()
        while self._gaps:
            gap = self._gaps.pop(0)
            _log.warning("the consumer skipped %d offsets of %s-%d (%d to %d), because offset %d was deleted before it was read",
                         gap.end - gap.start, *gap.partition, gap.start, gap.end - 1, gap.start)
            if self._gap_handler is not None and inspect.iscoroutine(reported := self._gap_handler(gap)):
                await reported

    async def _serve_request(self, take: Callable[[Task], object]) -> None:
        """A method of its own, so that no variable keeps a task alive that the program has discarded."""
        request = self._native.take_request()
        await self._report_gaps()
        if request is None:
            return
        if isinstance(request, t.TopicPartition):
            await self._place(request)
        else:
            # Other awaitables are left alone: `take` may return the asyncio task that it has started.
            if inspect.iscoroutine(taken := take(Task(*request))):
                await taken
        self._native.finish_request()

    def _end_process(self) -> None:
        self._processing = False
        self._native.end_process()

    async def _place_new_partition(self) -> bool:
        """False: no partition waits for begin_at()."""
        partition = self._native.unplaced()
        if partition is not None:
            await self._place(partition)
        return partition is not None

    async def _place(self, partition: t.TopicPartition) -> None:
        assert self._beginning is not None
        answer = self._beginning(partition)
        offset = await answer if inspect.isawaitable(answer) else answer
        if not isinstance(offset, int) or offset < 0:
            raise ValueError(f"the function given to begin_at() returned {offset!r} for {partition}: return an offset, 0 or more")
        await self._session.waiter.result(self._native.set_beginning(partition, offset))

    async def _seek(self, sought: _native.Future[None], partitions: Partitions | None) -> None:
        await self._session.waiter.result(sought)
        # The client looks the offsets up in the background.
        await self._session.waiter.result(self._native.positions(await self.assignment() if partitions is None else partitions))

    async def _begin(self) -> None:
        if self._closed:
            raise t.Error("shutting_down", "the consumer was closed", "make a new consumer")
        if self._processing:
            raise t.Error("invalid_argument", "process() is reading this consumer's records", "call stop(), and wait until it has returned")
        while not self._native.begin():
            await self.ready()

    async def _begin_loop(self, bounded: bool) -> None:
        if bounded and self._in_group:
            raise t.Error("invalid_argument", "a member of a group has no end of its own", "iterate over the consumer, or leave group out")
        await self._begin()
        while bounded and not self._native.stop_requested and not self._closed:
            if await self._session.waiter.result(self._native.note_ends()):
                break

    async def _next_batch(self, bounded: bool) -> bool:
        """Waits until there are records to hand out. False: the loop ends."""
        while not self._stopped():
            if await self._fill(bounded):
                return True
            if bounded and self._native.is_at_ends():
                break
            if not await self._place_new_partition():
                await self._session.waiter.wait(self._native.wait(math.inf, bounded))
        return False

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
        self._end_process()
        created, drained = self._native.ready(), self._native.drain(timeout, not failed)
        # The drain itself ends after the timeout, but an interrupted call may be ahead of it.
        if not await self._session.waiter.wait(drained, timeout + 1):
            raise t.Error("timed_out", "the consumer is still waiting for the cluster", "its last records will be read again", "unknown")
        try:
            created.result()
        except t.Error:
            return  # it has read nothing
        await self._report_gaps()
        drained.result()


class _Loop(AsyncIterator[t.Record]):
    """Not a generator, which would be finished by a cancelled wait."""

    def __init__(self, consumer: Consumer, bounded: bool) -> None:
        self._consumer = consumer
        self._bounded = bounded
        self._begun = False

    async def __anext__(self) -> t.Record:
        consumer = self._consumer
        if not self._begun:
            await consumer._begin_loop(self._bounded)
            self._begun = True
        while (record := next(consumer._native, None)) is None:
            await consumer._session.waiter.pass_turn()  # a backlog must not starve other tasks
            if not await consumer._next_batch(self._bounded):
                raise StopAsyncIteration
        return record
