"""The values that the client returns, and its error. The extension module fills their fields by position."""
from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

Data = bytes | bytearray | memoryview | str | None  # a str is sent as UTF-8
Headers = Mapping[str, Data] | Sequence[tuple[str, Data]]
Settings = Mapping[str, str | int | bool]


class Error(Exception):
    """A failure of the client or the cluster. docs/reference/errors.md lists the codes and categories."""

    def __init__(self, code: str, message: str, hint: str = "", category: str = "request", attempts: int = 0,
                 last_causes: Sequence[str] = ()) -> None:
        super().__init__(code, message, hint, category, attempts, last_causes)
        self.code = code
        self.message = message
        self.hint = hint
        self.category = category
        self.attempts = attempts
        self.last_causes = list(last_causes)

    @property
    def in_doubt(self) -> bool:
        """The request may have been carried out."""
        return self.category == "unknown"

    @property
    def retriable(self) -> bool:
        """Nothing was done, and the same request may succeed later."""
        return self.category in ("retriable", "refresh")

    def __str__(self) -> str:
        lines = [f"{self.code}: {self.message}" + (f" (tried {self.attempts} times)" if self.attempts > 1 else "")]
        lines += [f"  because: {cause}" for cause in self.last_causes]
        return "\n".join(lines + ([f"  try: {self.hint}"] if self.hint else []))


class TopicPartition(NamedTuple):
    topic: str
    partition: int


class Record(NamedTuple):
    topic: str
    partition: int
    offset: int
    timestamp_ms: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...]


class Delivery(NamedTuple):
    """Where a record was stored. With acks=0 the offset is -1."""

    partition: int
    offset: int
    timestamp_ms: int


class OffsetRange(NamedTuple):
    start: int
    end: int  # one past the last readable record


@dataclass(frozen=True)
class ProducerStats:
    records_sent: int
    records_stored: int
    records_failed: int
    batches_sent: int
    batches_repeated: int
    bytes_sent: int
    buffered_bytes: int


@dataclass(frozen=True)
class Node:
    id: int
    rpc: str  # HOST:PORT; empty if there is no such listener
    kafka: str
    http: str
    peer: str
    rack: str
    state: str  # "up", "down", "fenced"
    voter: bool
    leaders: int
    replicas: int
    marks: list[str]  # "drained", "leaving", "lost", "low", "full", "diverged"


@dataclass(frozen=True)
class ClusterInfo:
    id: str
    controller: int
    nodes: list[Node]


@dataclass(frozen=True)
class Health:
    healthy: bool
    reasons: list[str]
    nodes_down: list[int]
    leaderless: int
    under_replicated: int
    below_wanted: int
    notes: list[str]


@dataclass(frozen=True)
class Partition:
    index: int
    leader: int  # -1: there is none now
    epoch: int
    replicas: list[int]
    isr: list[int]
    pinned: bool


@dataclass(frozen=True)
class Topic:
    name: str
    id: str
    wanted_replicas: int
    partitions: list[Partition]
    config: dict[str, str]


@dataclass(frozen=True)
class PartitionDescription:
    partition: Partition
    log_start: int
    high_watermark: int
    log_end: int
    bytes: int
    error: Error | None  # the leader could not be asked, and the offsets are -1


@dataclass(frozen=True)
class TopicDescription:
    topic: Topic
    partitions: list[PartitionDescription]


@dataclass(frozen=True)
class Group:
    id: str
    state: str  # "Stable", "PreparingRebalance", "CompletingRebalance", "Empty"
    protocol_type: str


@dataclass(frozen=True)
class GroupMember:
    id: str
    instance_id: str
    client_id: str
    host: str
    assignment: list[TopicPartition]


@dataclass(frozen=True)
class GroupDescription:
    group: Group
    epoch: int
    protocol: str
    members: list[GroupMember]
    offsets: dict[TopicPartition, int]  # the next records to read


@dataclass(frozen=True)
class Transaction:
    id: str
    state: str  # "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"
    producer_id: int
    producer_epoch: int
    timeout: float  # seconds
    started_ms: int | None
    partitions: list[TopicPartition]


@dataclass(frozen=True)
class Decision:
    """The controller's answer about moves or nodes, in sentences for people."""

    obstacles: list[str]  # of can_stop(); empty if the nodes can stop
    notes: list[str]


@dataclass(frozen=True)
class Move:
    partition: TopicPartition
    replicas: list[int]
    target: list[int]
    reason: str
    waits_for: str  # empty while it runs
    bytes_copied: int
    bytes_left: int


@dataclass(frozen=True)
class Removal:
    node: int
    replicas: int
    waits_for: str


@dataclass(frozen=True)
class MoveReport:
    moves: list[Move]  # at most 1,000
    total: int
    removals: list[Removal]
    paused: bool
    bytes_per_second: int
    settled: bool  # nothing is left to do
