"""Lookups and conditional appends, as coroutines."""
from __future__ import annotations

from collections.abc import Iterable

from . import _native
from . import types as t
from ._waiting import Waiter


class KeyedTopic:
    """A topic by its keys. A lookup sees every write that was acknowledged before it, and nothing of open or aborted transactions."""

    def __init__(self, native: _native.KeyedTopic, waiter: Waiter) -> None:
        self._native = native
        self._waiter = waiter

    async def get(self, key: bytes | str) -> t.KeyedRecord | None:
        """The key's newest record; None if it has none, or is deleted."""
        return await self._waiter.result(self._native.get(key))

    async def get_many(self, keys: Iterable[bytes | str]) -> list[t.KeyedRecord | None]:
        """As get(), for each key. It is no snapshot: each key is read at some moment during the call."""
        if isinstance(keys, (str, bytes)):
            raise TypeError("keys must be a list of keys: get() takes a single one")
        return await self._waiter.result(self._native.get_many(list(keys)))

    async def history(self, key: bytes | str, *, start: int = 0, limit: int = 1000) -> t.HistoryPage:
        """The key's records from the offset `start` on, oldest first, with tombstones."""
        return await self._waiter.result(self._native.history(key, start, limit))

    async def append_if(self, key: bytes | str, expected: int | None, *values: t.Data, headers: t.Headers | None = None) -> t.Delivery:
        """Appends the values, all or none, if the key's newest record has the `expected` offset; with None, if the key is absent.

        Returns the place of the last. Otherwise it raises the error "condition_failed", which has `present_offset`.
        """
        return await self._waiter.result(self._native.append_if(key, expected, values, headers))
