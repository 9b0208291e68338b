"""Administration, as coroutines."""
from __future__ import annotations

from collections.abc import Mapping, Sequence

from . import types as t
from ._settings import as_text
from ._session import Session


class Admin:
    """Topics, groups, transactions and nodes. Each call waits up to default.api.timeout.ms."""

    def __init__(self, session: Session) -> None:
        self._native = session.native
        self._result = session.waiter.result

    async def create_topic(self, name: str, partitions: int | None = None, *, replicas: int | None = None,
                           config: t.Settings | None = None, exist_ok: bool = False) -> t.Topic:
        """None is the cluster's default. With `exist_ok`, an existing topic is returned as it is."""
        try:
            return await self._result(self._native.create_topic(name, partitions, replicas, as_text(config)))
        except t.Error as error:
            if not exist_ok or error.code != "topic_exists":
                raise
        return (await self.describe_topic(name)).topic

    async def alter_topic(self, name: str, *, partitions: int | None = None, replicas: int | None = None,
                          config: t.Settings | None = None) -> t.Topic:
        """`partitions` is the new total. An empty value in `config` restores the default."""
        return await self._result(self._native.alter_topic(name, partitions, replicas, as_text(config)))

    async def delete_topic(self, name: str) -> None:
        await self._result(self._native.delete_topic(name))

    async def describe_topic(self, name: str) -> t.TopicDescription:
        """The topic, with the offsets and size of each partition."""
        return await self._result(self._native.describe_topic(name))

    async def list_topics(self) -> list[t.Topic]:
        return await self._result(self._native.list_topics())

    async def delete_records(self, partition: tuple[str, int], before: int | None = None) -> int:
        """Removes the records below an offset, or all. Returns the new start of the log."""
        return await self._result(self._native.delete_records(partition, before))

    async def list_groups(self) -> list[t.Group]:
        return await self._result(self._native.list_groups())

    async def describe_group(self, group: str) -> t.GroupDescription:
        return await self._result(self._native.describe_group(group))

    async def delete_group(self, group: str) -> None:
        """Deletes a group without members, and its offsets."""
        await self._result(self._native.delete_group(group))

    async def delete_group_offsets(self, group: str, topic: str) -> None:
        await self._result(self._native.delete_group_offsets(group, topic))

    async def seek_group(self, group: str, offsets: Mapping[tuple[str, int], int] | Mapping[t.TopicPartition, int]) -> None:
        """Sets the offsets of a group without members."""
        await self._result(self._native.seek_group(group, dict(offsets.items())))

    async def list_transactions(self) -> list[t.Transaction]:
        return await self._result(self._native.list_transactions())

    async def describe_transaction(self, transactional_id: str) -> t.Transaction:
        return await self._result(self._native.describe_transaction(transactional_id))

    async def abort_transaction(self, transactional_id: str) -> None:
        """Aborts the open transaction, as its timeout would."""
        await self._result(self._native.abort_transaction(transactional_id))

    async def info(self) -> t.ClusterInfo:
        return await self._result(self._native.info())

    async def health(self) -> t.Health:
        return await self._result(self._native.health())

    async def moves(self) -> t.MoveReport:
        """The progress of moves and removals."""
        return await self._result(self._native.moves())

    async def move_partition(self, partition: tuple[str, int], nodes: Sequence[int]) -> t.Decision:
        """Begins a move, after which the partition is pinned. The first node becomes the preferred leader."""
        return await self._result(self._native.move_partition(partition, nodes))

    async def cancel_move(self, partition: tuple[str, int]) -> t.Decision:
        return await self._result(self._native.cancel_move(partition))

    async def unpin(self, partition: tuple[str, int]) -> t.Decision:
        """Lets balancing move the partition again."""
        return await self._result(self._native.unpin(partition))

    async def elect_preferred(self, partition: tuple[str, int]) -> t.Decision:
        return await self._result(self._native.elect_preferred(partition))

    async def can_stop(self, nodes: Sequence[int]) -> t.Decision:
        """The nodes can stop together if the answer has no obstacles."""
        return await self._result(self._native.can_stop(nodes))

    async def drain(self, node: int, *, force: bool = False) -> t.Decision:
        """Moves leadership away from a node that is about to stop."""
        return await self._result(self._native.drain(node, force))

    async def undrain(self, node: int) -> t.Decision:
        return await self._result(self._native.undrain(node))

    async def remove_nodes(self, nodes: Sequence[int], *, lower_replicas: bool = False) -> t.Decision:
        """Begins the removal; moves() shows its progress."""
        return await self._result(self._native.remove_nodes(nodes, lower_replicas))

    async def cancel_removal(self, nodes: Sequence[int]) -> t.Decision:
        return await self._result(self._native.cancel_removal(nodes))
