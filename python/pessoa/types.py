"""The values that the client returns, and its error. The extension module fills their fields by position."""
from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Literal, NamedTuple

Data = bytes | bytearray | memoryview | str | None  # a str is sent as UTF-8
Headers = Mapping[str, Data] | Sequence[tuple[str, Data]]
Settings = Mapping[str, str | int | bool]
Delay = float | timedelta  # a number is seconds
Operation = Literal["all", "read", "write", "create", "delete", "alter", "describe", "cluster-action", "describe-configs", "alter-configs",
                    "idempotent-write"]
Resource = Literal["topic", "group", "cluster", "transactional-id"]
QuotaKind = Literal["producer_byte_rate", "consumer_byte_rate", "controller_mutation_rate"]


class Error(Exception):
    """A failure of the client or the cluster. docs/reference/errors.md lists the codes, reasons and categories."""

    present_offset: int | None = None  # of "condition_failed": the key's newest record; None: the key is absent

    def __init__(self, code: str, message: str, hint: str = "", category: str = "request", attempts: int = 0,
                 last_causes: Sequence[str] = (), reason: str = "") -> None:
        super().__init__(code, message, hint, category, attempts, last_causes, reason)
        self.code = code
        self.reason = reason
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


class KeyedRecord(NamedTuple):
    partition: int
    offset: int
    timestamp_ms: int
    value: bytes | None  # None: a tombstone, which only a history has
    headers: tuple[tuple[str, bytes | None], ...]


class HistoryPage(NamedTuple):
    records: list[KeyedRecord]  # oldest first
    next: int  # the `start` of the following page, or of a later look
    has_more: bool
    may_lack_records: bool  # retention, a deletion, compaction or a loss may have removed some from `start` on


class OffsetGap(NamedTuple):
    """Offsets that a consumer has skipped, because the log no longer had the first of them."""

    partition: TopicPartition
    start: int
    end: int  # where reading goes on


class OffsetRange(NamedTuple):
    start: int
    end: int  # one past the last readable record


class Omission(NamedTuple):
    """Offsets that until_end() has left out."""

    partition: TopicPartition
    start: int
    end: int  # one past the last
    cause: str  # "deleted"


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
    default_retention_ms: int = -1  # that a new topic gets if it is given no retention.ms; -1: none


@dataclass(frozen=True)
class Health:
    healthy: bool
    reasons: list[str]
    nodes_down: list[int]
    leaderless: int
    under_replicated: int
    below_wanted: int
    notes: list[str]
    under_min_isr: int = 0
    remedies: dict[str, str] = field(default_factory=dict)  # for some of the reasons and notes


@dataclass(frozen=True)
class Partition:
    index: int
    leader: int  # -1: there is none now
    epoch: int
    replicas: list[int]
    isr: list[int]
    pinned: bool


@dataclass(frozen=True)
class TopicOrigin:
    """A topic whose records a restore has copied from a cut, at the same offsets."""

    id: str
    cut: str  # topics with the same cut were saved at one moment
    ends: list[int]  # by partition; later offsets are other records than that topic had
    stable_ends: list[int]  # from there on, the records of transactions that were open at the cut are missing


@dataclass(frozen=True)
class Topic:
    name: str
    id: str
    wanted_replicas: int
    partitions: list[Partition]
    config: dict[str, str]
    restore_source: int = 0  # identifies the backup that it was restored from; 0: none
    restoring: bool = False  # it refuses clients until that restore has finished
    origins: list[TopicOrigin] = field(default_factory=list)
    mirror: bool = False  # `pessoa mirror` has created it; until its promotion it is `restoring`, and refuses only producers
    columns_digest: int = 0  # changes with the answer of Admin.columns(); 0: there is no description
    owner: str = ""  # "source shop" or "query totals"; empty: anybody may write
    committed_only: bool = False  # Kafka's clients get only committed records, whatever their isolation level


@dataclass(frozen=True)
class PublishedColumns:
    """A writer's description of a topic's records. It is not enforced."""

    publisher: str
    json: str  # docs/reference/columns.md
    owner: str = ""  # the user that has published it; empty: any writer may speak for the publisher


@dataclass(frozen=True)
class PartitionDescription:
    partition: Partition
    log_start: int
    high_watermark: int
    log_end: int
    bytes: int
    error: Error | None  # the leader could not be asked, and the offsets are -1
    local_start: int = -1  # the first offset on the disks; records below it are in the bucket only
    tombstones_end: int = 0  # one past the last tombstone that compaction has removed
    owner: str = ""  # behind log_end the leader takes only this writer's records


@dataclass(frozen=True)
class TopicDescription:
    topic: Topic
    partitions: list[PartitionDescription]
    chosen_config: dict[str, str] | None = None  # the settings that were set explicitly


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
    metadata: dict[TopicPartition, str] = field(default_factory=dict)  # the text that a client has committed with an offset, if any
    unassigned: list[TopicPartition] = field(default_factory=list)  # of a stable group: subscribed, but no member has them


@dataclass(frozen=True)
class JobCounts:
    accepted: int
    released: int
    rejected: int
    lost: int  # their locks ended first, or their topic was deleted


@dataclass(frozen=True)
class QueueCounts:
    ready: int  # admitted, and not delivered yet
    delayed: int  # they wait for another delivery
    held: int
    dying: int  # their dead letters are not written yet
    dead: int  # and not put back
    expired: int  # retention or compaction removed them before they were finished
    scheduled: int = 0  # their due time has not come


@dataclass(frozen=True)
class QueuePartition:
    """An offset that is not known, or does not exist yet, is -1."""

    partition: TopicPartition
    start: int  # all records below it are finished
    end: int  # none from it on has been admitted
    counts: QueueCounts
    log_start: int
    high_watermark: int
    next: int  # where the queue reads next
    lag: int | None  # the unfinished and the unread records; at most, because markers and aborted records have offsets too
    next_due_ms: int | None = None  # of the scheduled jobs, which are no lag
    scheduled_unread: int = 0  # those among the records from `next` on
    overdue: int = 0  # jobs below `next` that have become due, and are not admitted yet
    has_counted_jobs: bool = True  # False: the leader's index has not answered


@dataclass(frozen=True)
class QueueDescription:
    name: str
    config: dict[str, str]  # every setting with its value in force
    chosen_config: dict[str, str]  # those that were set, also when the queue was created
    workers: int  # the most that one node serves, or Kafka's members
    partitions: list[QueuePartition]
    hidden_topics: int  # that the user may not describe, and that are left out
    topics: list[str]
    counts: QueueCounts
    lag: int | None  # None: that of a partition is not known
    next_due_ms: int | None = None  # of the scheduled jobs
    letters_chosen_by: str = ""  # "User:NAME" or "secret": the login whose rights dead letters need; empty if it is not known
    letter_refusal: str = ""  # why the access rules allow no dead letters for one of its topics; empty if they do
    letter_remedy: str = ""


@dataclass(frozen=True)
class ExpiredLetter:
    letter: int  # its offset in partition 0 of the dead-letter topic
    partition: TopicPartition  # of its record
    offset: int


@dataclass(frozen=True)
class RetryReport:
    letter_topic: str
    retried: int
    expired: list[ExpiredLetter]  # their records are gone; a later retry does not list them again
    foreign: int  # letters of a deleted topic, or of an earlier queue with this name; they are skipped
    left: int  # the queue had no room for them in time: call retry_queue() again
    deleted: int = 0  # offsets of the letters' topic that were deleted before the retry had read them
    discarded: int = 0  # by a discard, in place of `retried`


@dataclass(frozen=True)
class DeadJob:
    letter: int  # its offset in partition 0 of the dead-letter topic
    partition: TopicPartition  # of its record
    offset: int
    deliveries: int
    died_ms: int
    reason: str
    key_start: bytes | None  # the first 200 bytes of the letter's copy
    value_start: bytes | None


@dataclass(frozen=True)
class DeadJobPage:
    letter_topic: str
    jobs: list[DeadJob]  # oldest first
    next: int | None  # `first` for the following page
    dead: int  # the queue's count, which includes records whose letters are gone
    hidden_topics: int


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
class LoadMove:
    partition: TopicPartition
    from_node: int
    to_node: int
    copies: bool  # the replica moves; otherwise only the leadership
    time_ms: int
    why: str


@dataclass(frozen=True)
class MoveReport:
    moves: list[Move]  # at most 1,000
    total: int
    removals: list[Removal]
    paused: bool
    bytes_per_second: int
    settled: bool  # nothing is left to do
    balancing: bool = False  # more moves or changes of leaders are about to be planned
    load_moves: list[LoadMove] = field(default_factory=list)  # the newest first, finished or not; at most 100


@dataclass(frozen=True)
class Load:
    """The rates are bytes a second over the nodes' last interval of reports, which is usually 10 s."""
    produced: int
    consumed: int
    replicated: int  # counted both where they are sent and where they are received
    stored_bytes: int  # on disk: of a partition one replica, otherwise all


@dataclass(frozen=True)
class NodeLoad:
    node: int
    load: Load | None  # None: it has no recent report
    free_bytes: int


@dataclass(frozen=True)
class TopicLoad:
    topic: str
    load: Load


@dataclass(frozen=True)
class PartitionLoad:
    partition: TopicPartition
    leader: int
    load: Load
    is_too_heavy: bool  # it overloads whichever node leads it


@dataclass(frozen=True)
class ClusterLoad:
    nodes: list[NodeLoad]
    topics: list[TopicLoad]  # the 200 busiest, the busiest first, and the 200 largest of the others
    partitions: list[PartitionLoad]  # 100 of each


@dataclass(frozen=True)
class BucketNode:
    id: int
    state: str  # such as "ready" or "failing"; docs/reference/bucket.md lists them
    bucket: str  # empty if it runs without --bucket
    may_upload: bool
    has_permit: bool  # it may delete objects
    foreign_catalogs: list[str]  # keys that a copy of the cluster has written
    problem: str  # with its remedy
    memory_bytes: int
    error: Error | None  # it did not answer
    may_evict: bool = False
    eviction_problems: list[str] = field(default_factory=list)  # why it keeps records that are due to leave its disk


@dataclass(frozen=True)
class BucketPartition:
    """docs/reference/bucket.md lists the states. With "unknown", no leader has answered, and the numbers mean nothing."""

    partition: TopicPartition
    leader: int
    state: str
    reason: str  # why it waits
    log_start: int
    local_start: int  # records below it are in the bucket only
    uploaded_end: int  # -1: nothing is uploaded, or it is not known
    objects: int
    bucket_bytes: int
    abandoned_objects: int  # of a history that the log has lost
    waiting_bytes: int
    waiting_for: float | None  # seconds
    damage: str  # names a missing or damaged object
    saved_start: int = -1  # the log start that a restore would have; -1: as for uploaded_end


@dataclass(frozen=True)
class BucketLack:
    """Something that a restore from the bucket would lack now."""

    kind: str  # waiting: "group_offsets", "catalog". Left out: "topic", "queues", "access"
    name: str  # of a topic; else empty
    reason: str
    node: int  # that has to save it, or -1
    waiting_for: float | None  # seconds


@dataclass(frozen=True)
class BucketStatus:
    bucket: str  # empty if the cluster has none
    archive: str  # the cluster's folder in it; empty until it has chosen one
    nodes: list[BucketNode]
    partitions: list[BucketPartition]  # of the topics that the user may describe
    folders: list[str]  # ids of topics that the bucket has and this cluster does not know
    other_archives: list[str]
    survey_error: Error | None  # those two could not be listed now
    complete: bool  # every node and leader has answered
    rehearsal: bool = False  # the cluster only reads the archive
    waiting: list[BucketLack] = field(default_factory=list)  # is still to be saved, besides the partitions
    left_out: list[BucketLack] = field(default_factory=list)  # is never saved


@dataclass(frozen=True)
class RemainingCopy:
    """A place that may still have values which were replaced or deleted. docs/reference/command.md lists the kinds."""
    kind: str
    message: str
    remedy: str


@dataclass(frozen=True)
class Compaction:
    remaining: list[RemainingCopy]  # empty if no file of any node has such a value


@dataclass(frozen=True)
class Verification:
    replicas: int  # that were read to their end
    bytes: int
    problems: list[str]  # empty if all replicas are intact and equal


@dataclass(frozen=True)
class Event:
    """docs/reference/command.md lists the kinds. A number that does not apply is -1."""

    recorded_by: int
    time_ms: int
    index: int  # of the metadata log
    kind: str
    from_metadata: bool  # other nodes may report it too, with the same index, kind and node
    node: int
    topic: str  # empty if it is not about a partition
    partition: int
    epoch: int
    records: int  # that were truncated
    text: str


class EventPosition(NamedTuple):
    process: int  # another number after each start of the node
    sequence: int


@dataclass(frozen=True)
class EventPage:
    events: list[Event]  # oldest first
    next: EventPosition
    missed: int  # events before these that the node has discarded
    more: bool  # the next call will not wait
    error: Error | None  # the node could not be asked: there are no events, and `next` has not moved


@dataclass(frozen=True)
class Actor:
    role: str
    depth: int  # an actor's parent is the last one before it with a lower depth
    partition: TopicPartition | None
    epoch: int | None
    other_node: int | None  # that a peer stands for, or that a replica or controller follows
    group: str
    count: int  # the members of a group have one entry


@dataclass(frozen=True)
class User:
    name: str
    admin: bool
    mechanisms: list[str]  # "SCRAM-SHA-256", "SCRAM-SHA-512"; empty if it has no password


@dataclass(frozen=True)
class Rule:
    """An access rule, such as Rule("app", "read", "topic", "pay*")."""

    user: str  # a name, the subject of a certificate, or "*" for all
    operation: Operation
    resource: Resource
    name: str = ""  # a name, a prefix such as "pay*", or "*" for all; empty for the cluster
    deny: bool = False  # wins over all rules that allow
    host: str = "*"  # an address, or a network such as 10.0.0.0/8
    literal: bool = False  # the "*" that ends a longer name is part of that name


@dataclass(frozen=True)
class Verdict:
    """True if the operation is allowed."""

    allowed: bool
    reason: str

    def __bool__(self) -> bool:
        return self.allowed


@dataclass(frozen=True)
class Quota:
    user: str | None  # "*" is each user without a quota of its own
    client_id: str | None  # likewise
    kind: QuotaKind
    rate: float  # bytes or partitions in a second, on each node
