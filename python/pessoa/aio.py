"""The client for asyncio. docs/python.md is the manual.

    async with pessoa.aio.connect() as cluster:
        await cluster.producer().send("orders", b"paid", key=b"42")
        async for record in cluster.consumer("orders", group="billing"):
            print(record.value)
"""
from __future__ import annotations

from collections.abc import Generator, Iterable, Sequence
from types import TracebackType
from typing import Any

from . import _native
from ._admin import Admin
from ._consumer import Consumer
from ._keyed import KeyedTopic
from ._producer import PendingDelivery, Producer
from ._queue import QueueWorker
from ._session import Closable, Session
from ._settings import FilePath, as_text, as_topics, for_connection
from ._waiting import AsyncioWaiter, Waiter
from .types import Error, Settings

__all__ = ["Admin", "Cluster", "Connecting", "Consumer", "KeyedTopic", "PendingDelivery", "Producer", "QueueWorker", "connect"]


class Cluster(Closable):
    """A connection, which its producers, consumers, workers and admins share. It reconnects by itself; closing it closes them."""

    def __init__(self, session: Session, settings: dict[str, str]) -> None:
        self._session = session
        self._group = settings.get("group.id")

    @property
    def id(self) -> str:
        return self._session.native.id

    def admin(self) -> Admin:
        return Admin(self._session)

    async def keyed_topic(self, name: str) -> KeyedTopic:
        """Lookups and conditional appends in a topic with index.keys=true: make one and keep it."""
        return KeyedTopic(await self._session.waiter.result(self._session.native.keyed_topic(name)), self._session.waiter)

    def producer(self, *, transactional_id: str | None = None, settings: Settings | None = None) -> Producer:
        """A new producer: make one and keep it."""
        return Producer(self._session, as_text(settings, {"transactional.id": transactional_id}))

    def consumer(self, *topics: str, group: str | None = None, pattern: str | None = None, auto_commit: bool | None = None,
                 settings: Settings | None = None) -> Consumer:
        """A new consumer of all partitions of the topics; in a group, of its share. A pattern matches whole names, and needs a group."""
        if not all(isinstance(topic, str) for topic in topics):
            raise TypeError("each topic is an argument of its own, and a str: consumer('orders', 'payments')")
        if topics and pattern is not None:
            raise Error("invalid_argument", "both topics and a pattern are given", "give one of them")
        chosen = as_text(settings, {"group.id": group, "enable.auto.commit": None if auto_commit is None else str(auto_commit).lower()})
        return Consumer(self._session, chosen, topics, pattern, in_group=bool(chosen.get("group.id", self._group)))

    def queue(self, name: str, topics: str | Iterable[str] = (), *, credit: int | None = None,
              settings: Settings | None = None) -> QueueWorker:
        """A new worker of the queue, which is created if it is missing. Without topics, it takes those that the queue has.

        Without a credit, each job must be finished before the next is asked for. With one, so many may be unfinished.
        """
        return QueueWorker(self._session, name, as_topics(topics), credit, as_text(settings))

    async def _close(self, timeout: float, failed: bool) -> None:
        await self._session._close(timeout, failed)


class Connecting:
    """The result of connect(): await it, or use it in `async with`."""

    def __init__(self, settings: dict[str, str], waiter: Waiter) -> None:
        self._settings = settings
        self._waiter = waiter

    def __await__(self) -> Generator[Any, None, Cluster]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Cluster:
        native = await self._waiter.result(_native.connect(self._settings))
        self._cluster = Cluster(Session(native, self._waiter), self._settings)
        return self._cluster

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        await self._cluster.__aexit__(kind, error, traceback)


def connect(bootstrap: str | Sequence[str] | None = None, *, settings: Settings | None = None, settings_file: FilePath | None = None,
            secret_file: FilePath | None = None) -> Connecting:
    """Connects as pessoa.connect() does."""
    return Connecting(for_connection(bootstrap, settings, settings_file, secret_file), AsyncioWaiter())
