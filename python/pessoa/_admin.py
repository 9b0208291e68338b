"""Administration, as coroutines."""
from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import astuple

from . import types as t
from ._settings import as_text, as_topics
from ._session import Session


class Admin:
    """Topics, groups, queues, transactions, nodes, users, access rules and quotas. Each call waits up to default.api.timeout.ms."""

    def __init__(self, session: Session) -> None:
        self._native = session.native
        self._result = session.waiter.result
        # A worker whose loop was just left would still count as one, and its last jobs as held.
        self._await_abandoned = session.await_abandoned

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

    async def compact_topic(self, topic: str, *, patience: float = 30) -> t.Compaction:
        """Erases the values that were replaced or deleted so far from the nodes' files, however long that takes.

        Waits up to `patience` seconds for what is in the way, such as a node that is down, and then names it in the result.
        """
        return await self._result(self._native.compact_topic(topic, patience))

    async def columns(self, topic: str) -> t.PublishedColumns | None:
        """The published description of the topic's columns. A schema in the registry is not looked at."""
        return await self._result(self._native.columns(topic))

    async def publish_columns(self, topic: str, publisher: str, json: str, *, replace: bool = False, owner: str = "") -> None:
        """Empty JSON removes it. Another publisher's stays unless you pass `replace`; only then does `owner` count."""
        await self._result(self._native.publish_columns(topic, publisher, json, owner, replace))

    async def set_owner(self, topic: str, owner: str) -> None:
        """Hands the topic to "source NAME" or "query NAME", whatever records it has; "" lets anybody write it."""
        await self._result(self._native.set_owner(topic, owner))

    async def set_committed_only(self, topic: str, committed_only: bool) -> None:
        """True: Kafka's clients get only committed records, whatever their isolation level."""
        await self._result(self._native.set_committed_only(topic, committed_only))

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

    async def create_queue(self, name: str, topics: str | Iterable[str] = (), *, config: t.Settings | None = None,
                           exist_ok: bool = False) -> bool:
        """Also creates its dead-letter topic. With `exist_ok`, an existing queue stays as it is, and the result is False."""
        created = await self._result(self._native.create_queue(name, as_topics(topics), as_text(config)))
        if not created and not exist_ok:
            raise t.Error("invalid_argument", f"queue {name!r} exists already", "change it with alter_queue(), or pass exist_ok=True")
        return created

    async def list_queues(self) -> list[str]:
        return await self._result(self._native.list_queues())

    async def describe_queue(self, name: str) -> t.QueueDescription:
        await self._await_abandoned()
        return await self._result(self._native.describe_queue(name))

    async def alter_queue(self, name: str, *, config: t.Settings) -> None:
        """An empty value restores the default, but an empty dead-letter topic means none. One that is missing is created."""
        await self._result(self._native.alter_queue(name, as_text(config)))

    async def seek_queue(self, name: str, offsets: Mapping[tuple[str, int], int] | Mapping[t.TopicPartition, int], *,
                         keep_due_after_ms: int | None = None, drop_scheduled: bool = False) -> None:
        """Sets where a queue without workers goes on. It forgets the unfinished records of those partitions.

        Dead jobs from the offsets on run again, and no longer count as dead. Jobs that a seek forward passes still run if they are
        due after now, or after `keep_due_after_ms`, unless `drop_scheduled` is true.
        """
        if drop_scheduled and keep_due_after_ms is not None:
            raise ValueError("keep_due_after_ms contradicts drop_scheduled: leave out one of them")
        kept = 2**63 - 1 if keep_due_after_ms is None else keep_due_after_ms
        await self._await_abandoned()
        await self._result(self._native.seek_queue(name, dict(offsets.items()), None if drop_scheduled else kept))

    async def delete_queue(self, name: str) -> None:
        """Deletes a queue without workers. Its dead-letter topic stays."""
        await self._await_abandoned()
        await self._result(self._native.delete_queue(name, []))

    async def delete_queue_offsets(self, name: str, topic: str) -> None:
        """A queue without workers forgets its progress in the topic."""
        await self._await_abandoned()
        await self._result(self._native.delete_queue(name, [topic]))

    async def retry_queue(self, name: str, *, timeout: float = 30) -> t.RetryReport:
        """Puts the records of the present dead letters back, each once. Gives up after `timeout` seconds without room: see `left`."""
        await self._await_abandoned()
        return await self._result(self._native.retry_queue(name, timeout))

    async def list_dead_jobs(self, name: str, *, first: int = 0, limit: int = 1000) -> t.DeadJobPage:
        """The jobs of a queue that are dead now, from the letter `first` on."""
        return await self._result(self._native.list_dead_jobs(name, first, limit))

    async def retry_dead_jobs(self, name: str, letters: Iterable[int], *, timeout: float = 30) -> t.RetryReport:
        """As retry_queue(), for these letters only."""
        await self._await_abandoned()
        return await self._result(self._native.retry_dead_jobs(name, list(letters), timeout))

    async def discard_queue(self, name: str) -> t.RetryReport:
        """Gives all dead jobs up: they no longer count as dead, and no retry runs them. Their letters stay readable."""
        await self._await_abandoned()
        return await self._result(self._native.discard_dead_jobs(name, None))

    async def discard_dead_jobs(self, name: str, letters: Iterable[int]) -> t.RetryReport:
        """As discard_queue(), for these letters only."""
        await self._await_abandoned()
        return await self._result(self._native.discard_dead_jobs(name, list(letters)))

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

    async def acknowledge_recovery(self) -> None:
        """health() reports a `pessoa recover`, and lost records, until this call."""
        await self._result(self._native.acknowledge_recovery())

    async def verify(self, partition: tuple[str, int]) -> t.Verification:
        """Reads and compares all replicas, however long that takes. A damaged one is repaired afterwards."""
        return await self._result(self._native.verify(partition))

    async def events(self, node: int, after: tuple[int, int] = t.EventPosition(0, 0), *, wait: float = 0) -> t.EventPage:
        """The node's events after the `next` of an earlier page. If there are none, waits up to `wait` seconds, and at most 10."""
        return await self._result(self._native.events(node, after, wait))

    async def actors(self, node: int) -> list[t.Actor]:
        """The node's supervision tree, parents first."""
        return await self._result(self._native.actors(node))

    async def bucket_status(self, *, survey: bool = False) -> t.BucketStatus:
        """The uploaded and the waiting records. With `survey` the bucket's folders are listed now, which costs a request for each."""
        return await self._result(self._native.bucket_status(survey))

    async def claim_bucket(self) -> t.Decision:
        """Takes the bucket from a copy of this cluster that has stopped for good."""
        return await self._result(self._native.claim_bucket())

    async def purge_bucket(self, folder: str) -> t.Decision:
        """Deletes one of the status's `folders` or `other_archives`. After a timeout it goes on, and another call waits for it."""
        return await self._result(self._native.purge_bucket(folder))

    async def moves(self) -> t.MoveReport:
        """The progress of moves and removals."""
        return await self._result(self._native.moves())

    async def load(self) -> t.ClusterLoad:
        """The traffic and sizes of the nodes, and of the heaviest topics and partitions."""
        return await self._result(self._native.load())

    async def configure_moves(self, *, paused: bool | None = None, bytes_per_second: int | None = None) -> t.Decision:
        """Pauses or resumes balancing, and limits the copying of each node. None changes nothing."""
        return await self._result(self._native.configure_moves(paused, bytes_per_second))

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

    async def stop_waiting(self, partition: tuple[str, int]) -> t.Decision:
        """After a restart of all its replicas, the partition no longer waits for in-sync ones that are down."""
        return await self._result(self._native.stop_waiting(partition))

    async def elect_unclean(self, partition: tuple[str, int], *, node: int | None = None, validate_only: bool = False,
                            from_bucket: bool = False) -> t.Decision:
        """Gives a partition without a leader one that may lack acknowledged records: `node`, or the one with the best log.

        With `from_bucket` it continues behind its objects in the bucket, on a node without a replica.
        """
        return await self._result(self._native.elect_unclean(partition, node, validate_only, from_bucket))

    async def accept_loss(self, partition: tuple[str, int]) -> t.Decision:
        """Continues a partition whose only replica is damaged, without the lost records. The notes name their offsets."""
        return await self._result(self._native.accept_loss(partition))

    async def can_stop(self, nodes: Sequence[int]) -> t.Decision:
        """The nodes can stop together if the answer has no obstacles."""
        return await self._result(self._native.can_stop(nodes))

    async def drain(self, node: int, *, force: bool = False, keep: float = 0) -> t.Decision:
        """Moves leadership away from a node that is about to stop. For `keep` seconds it does not count as lost."""
        return await self._result(self._native.drain(node, force, keep))

    async def undrain(self, node: int) -> t.Decision:
        return await self._result(self._native.undrain(node))

    async def remove_nodes(self, nodes: Sequence[int], *, lower_replicas: bool = False) -> t.Decision:
        """Begins the removal; moves() shows its progress."""
        return await self._result(self._native.remove_nodes(nodes, lower_replicas))

    async def cancel_removal(self, nodes: Sequence[int]) -> t.Decision:
        return await self._result(self._native.cancel_removal(nodes))

    async def list_users(self) -> list[t.User]:
        return await self._result(self._native.list_users())

    async def create_user(self, name: str, password: str | None, *, admin: bool = False, rules: Iterable[t.Rule] = ()) -> None:
        """Creates the user and the rules together. Without a password, it logs in with a certificate or a token."""
        await self._result(self._native.create_user(name, password, admin, [astuple(rule) for rule in rules]))

    async def alter_user(self, name: str, *, password: str | None = None, admin: bool | None = None) -> None:
        """None changes nothing. Connections with the former password end."""
        await self._result(self._native.alter_user(name, password, admin))

    async def delete_user(self, name: str) -> None:
        """Also removes the rules that allow it something. Denials stay."""
        await self._result(self._native.delete_user(name))

    async def certificate_authority(self) -> str:
        """The value for a client's ssl.ca.pem. Empty if the nodes show the operator's own certificate."""
        return await self._result(self._native.certificate_authority())

    async def list_rules(self) -> list[t.Rule]:
        return await self._result(self._native.list_rules())

    async def add_rules(self, rules: Iterable[t.Rule]) -> None:
        """Adds all, or none. A rule that exists is no error."""
        await self._result(self._native.add_rules([astuple(rule) for rule in rules]))

    async def remove_rules(self, rules: Iterable[t.Rule]) -> None:
        """Removes all, or none if one of them does not exist."""
        await self._result(self._native.remove_rules([astuple(rule) for rule in rules]))

    async def check_access(self, user: str, operation: t.Operation, resource: t.Resource, name: str = "", *, host: str = "*") -> t.Verdict:
        """Whether the user may do this from the address `host`, and by which rule."""
        return await self._result(self._native.check_access(astuple(t.Rule(user, operation, resource, name, host=host))))

    async def list_quotas(self) -> list[t.Quota]:
        return await self._result(self._native.list_quotas())

    async def set_quota(self, kind: t.QuotaKind, rate: float | str, *, user: str | None = None, client_id: str | None = None) -> None:
        """Limits a user, a client id, or both, to a rate such as 1e6 or "10MiB". "*" is each one without a quota of its own."""
        await self._result(self._native.set_quota(user, client_id, kind, rate))

    async def remove_quota(self, kind: t.QuotaKind | None = None, *, user: str | None = None, client_id: str | None = None) -> None:
        """Without a kind, removes all quotas of this user or client id."""
        await self._result(self._native.remove_quota(user, client_id, kind))
