"""The blocking client: the classes of pessoa.aio, run without an event loop."""
from __future__ import annotations

import contextlib
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain

from . import aio
from . import types as t
from ._job import Job
from ._native import BlockingSender, Future
from ._queue import JobLoop
from ._session import Closable
from ._settings import FilePath, for_connection
from ._waiting import BlockingWaiter, blocking, run


def _enter[T](self: T) -> T:
    return self


class Admin:
    __doc__ = aio.Admin.__doc__

    def __init__(self, core: aio.Admin) -> None:
        self._core = core

    create_topic = blocking(aio.Admin.create_topic)
    alter_topic = blocking(aio.Admin.alter_topic)
    delete_topic = blocking(aio.Admin.delete_topic)
    describe_topic = blocking(aio.Admin.describe_topic)
    list_topics = blocking(aio.Admin.list_topics)
    delete_records = blocking(aio.Admin.delete_records)
    compact_topic = blocking(aio.Admin.compact_topic)
    columns = blocking(aio.Admin.columns)
    publish_columns = blocking(aio.Admin.publish_columns)
    set_owner = blocking(aio.Admin.set_owner)
    set_committed_only = blocking(aio.Admin.set_committed_only)
    list_groups = blocking(aio.Admin.list_groups)
    describe_group = blocking(aio.Admin.describe_group)
    delete_group = blocking(aio.Admin.delete_group)
    delete_group_offsets = blocking(aio.Admin.delete_group_offsets)
    seek_group = blocking(aio.Admin.seek_group)
    create_queue = blocking(aio.Admin.create_queue)
    list_queues = blocking(aio.Admin.list_queues)
    describe_queue = blocking(aio.Admin.describe_queue)
    alter_queue = blocking(aio.Admin.alter_queue)
    seek_queue = blocking(aio.Admin.seek_queue)
    delete_queue = blocking(aio.Admin.delete_queue)
    delete_queue_offsets = blocking(aio.Admin.delete_queue_offsets)
    retry_queue = blocking(aio.Admin.retry_queue)
    list_dead_jobs = blocking(aio.Admin.list_dead_jobs)
    retry_dead_jobs = blocking(aio.Admin.retry_dead_jobs)
    discard_queue = blocking(aio.Admin.discard_queue)
    discard_dead_jobs = blocking(aio.Admin.discard_dead_jobs)
    list_transactions = blocking(aio.Admin.list_transactions)
    describe_transaction = blocking(aio.Admin.describe_transaction)
    abort_transaction = blocking(aio.Admin.abort_transaction)
    info = blocking(aio.Admin.info)
    health = blocking(aio.Admin.health)
    acknowledge_recovery = blocking(aio.Admin.acknowledge_recovery)
    verify = blocking(aio.Admin.verify)
    events = blocking(aio.Admin.events)
    actors = blocking(aio.Admin.actors)
    bucket_status = blocking(aio.Admin.bucket_status)
    claim_bucket = blocking(aio.Admin.claim_bucket)
    purge_bucket = blocking(aio.Admin.purge_bucket)
    moves = blocking(aio.Admin.moves)
    load = blocking(aio.Admin.load)
    configure_moves = blocking(aio.Admin.configure_moves)
    move_partition = blocking(aio.Admin.move_partition)
    cancel_move = blocking(aio.Admin.cancel_move)
    unpin = blocking(aio.Admin.unpin)
    elect_preferred = blocking(aio.Admin.elect_preferred)
    stop_waiting = blocking(aio.Admin.stop_waiting)
    elect_unclean = blocking(aio.Admin.elect_unclean)
    accept_loss = blocking(aio.Admin.accept_loss)
    can_stop = blocking(aio.Admin.can_stop)
    drain = blocking(aio.Admin.drain)
    undrain = blocking(aio.Admin.undrain)
    remove_nodes = blocking(aio.Admin.remove_nodes)
    cancel_removal = blocking(aio.Admin.cancel_removal)
    list_users = blocking(aio.Admin.list_users)
    create_user = blocking(aio.Admin.create_user)
    alter_user = blocking(aio.Admin.alter_user)
    delete_user = blocking(aio.Admin.delete_user)
    certificate_authority = blocking(aio.Admin.certificate_authority)
    list_rules = blocking(aio.Admin.list_rules)
    add_rules = blocking(aio.Admin.add_rules)
    remove_rules = blocking(aio.Admin.remove_rules)
    check_access = blocking(aio.Admin.check_access)
    list_quotas = blocking(aio.Admin.list_quotas)
    set_quota = blocking(aio.Admin.set_quota)
    remove_quota = blocking(aio.Admin.remove_quota)


class Consumer:
    __doc__ = aio.Consumer.__doc__

    def __init__(self, core: aio.Consumer) -> None:
        self._core = core

    close = blocking(Closable.close)
    __enter__ = _enter
    __exit__ = blocking(Closable.__aexit__)

    def __iter__(self) -> Iterator[t.Record]:
        """Follows the topics until stop()."""
        return chain.from_iterable(self._batches(bounded=False))

    def until_end(self) -> Iterator[t.Record]:
        """Reads up to where the partitions end when the loop begins. Not for a member of a group."""
        return chain.from_iterable(self._batches(bounded=True))

    def stop(self) -> None:
        """Ends the loop, poll() or process() that is running, or else the next one. Any thread and signal handler may call it."""
        self._core.stop()

    omissions = blocking(aio.Consumer.omissions)
    poll = blocking(aio.Consumer.poll)
    process = blocking(aio.Consumer.process)
    set_backlog = blocking(aio.Consumer.set_backlog)
    keep_alive = blocking(aio.Consumer.keep_alive)
    commit = blocking(aio.Consumer.commit)
    rewind = blocking(aio.Consumer.rewind)
    subscribe = blocking(aio.Consumer.subscribe)
    subscribe_matching = blocking(aio.Consumer.subscribe_matching)
    begin_at = blocking(aio.Consumer.begin_at)
    on_gap = blocking(aio.Consumer.on_gap)
    in_group = blocking(aio.Consumer.in_group)
    member_id = blocking(aio.Consumer.member_id)
    assign = blocking(aio.Consumer.assign)
    assignment = blocking(aio.Consumer.assignment)
    pause = blocking(aio.Consumer.pause)
    resume = blocking(aio.Consumer.resume)
    seek = blocking(aio.Consumer.seek)
    seek_to_start = blocking(aio.Consumer.seek_to_start)
    seek_to_end = blocking(aio.Consumer.seek_to_end)
    seek_to_time = blocking(aio.Consumer.seek_to_time)
    position = blocking(aio.Consumer.position)
    offsets = blocking(aio.Consumer.offsets)
    offsets_of = blocking(aio.Consumer.offsets_of)
    offset_at_time = blocking(aio.Consumer.offset_at_time)
    offsets_at_time = blocking(aio.Consumer.offsets_at_time)
    troubles = blocking(aio.Consumer.troubles)

    def _batches(self, bounded: bool) -> Iterator[Iterator[t.Record]]:
        run(self._core._begin_loop(bounded))
        while run(self._core._next_batch(bounded)):
            yield self._core._native


class QueueWorker:
    __doc__ = aio.QueueWorker.__doc__

    def __init__(self, core: aio.QueueWorker) -> None:
        self._core = core

    close = blocking(Closable.close)
    __enter__ = _enter
    __exit__ = blocking(Closable.__aexit__)

    def __iter__(self) -> Iterator[Job]:
        """Takes jobs until stop(), and then flushes."""
        loop = JobLoop(self._core)
        return iter(lambda: run(loop.next_job()), None)

    def stop(self) -> None:
        """Ends the loop or poll() that is running, or else the next one. Any thread and signal handler may call it."""
        self._core.stop()

    def counts(self) -> t.JobCounts:
        """This worker's jobs so far, as the cluster has confirmed them."""
        return self._core.counts()

    poll = blocking(aio.QueueWorker.poll)
    flush = blocking(aio.QueueWorker.flush)
    topics = blocking(aio.QueueWorker.topics)
    troubles = blocking(aio.QueueWorker.troubles)


class Producer(BlockingSender):
    __doc__ = aio.Producer.__doc__

    def __init__(self, core: aio.Producer) -> None:
        super().__init__(core._native)
        self._core = core

    close = blocking(Closable.close)
    __enter__ = _enter
    __exit__ = blocking(Closable.__aexit__)

    def try_send(self, topic: str, value: t.Data = None, *, key: t.Data = None, headers: t.Headers | None = None,
                 partition: int | None = None, timestamp_ms: int | None = None, delay: t.Delay | None = None,
                 due_ms: int | None = None) -> Future[t.Delivery]:
        """As send(), but raises the error "overloaded" instead of waiting."""
        return self._core.try_send(topic, value, key=key, headers=headers, partition=partition, timestamp_ms=timestamp_ms,
                                   delay=delay, due_ms=due_ms)._future

    def stats(self) -> t.ProducerStats:
        return self._core.stats()

    def send_offsets(self, consumer: Consumer) -> None:
        """Adds to the transaction how far this member of a group has read, with the record that its loop is at."""
        run(self._core.send_offsets(consumer._core))

    @contextlib.contextmanager
    def transaction(self, consumer: Consumer | None = None) -> Iterator[None]:
        """Commits at the end of the block, with the consumer's offsets. An exception aborts, and rewinds the consumer."""
        member = consumer._core if consumer else None
        run(self._core._enter_transaction(member))
        try:
            yield
        except BaseException as error:
            run(self._core._roll_back(member, error))
            raise
        run(self._core._commit(member))

    topic = blocking(aio.Producer.topic)
    flush = blocking(aio.Producer.flush)
    begin_transaction = blocking(aio.Producer.begin_transaction)
    send_group_offsets = blocking(aio.Producer.send_group_offsets)
    commit_transaction = blocking(aio.Producer.commit_transaction)
    abort_transaction = blocking(aio.Producer.abort_transaction)


class KeyedTopic:
    __doc__ = aio.KeyedTopic.__doc__

    def __init__(self, core: aio.KeyedTopic) -> None:
        self._core = core

    get = blocking(aio.KeyedTopic.get)
    get_many = blocking(aio.KeyedTopic.get_many)
    history = blocking(aio.KeyedTopic.history)
    append_if = blocking(aio.KeyedTopic.append_if)


class Cluster:
    __doc__ = aio.Cluster.__doc__

    def __init__(self, core: aio.Cluster) -> None:
        self._core = core

    close = blocking(Closable.close)
    __enter__ = _enter
    __exit__ = blocking(Closable.__aexit__)

    @property
    def id(self) -> str:
        return self._core.id

    def admin(self) -> Admin:
        return Admin(self._core.admin())

    def keyed_topic(self, name: str) -> KeyedTopic:
        """Lookups and conditional appends in a topic with index.keys=true: make one and keep it."""
        return KeyedTopic(run(self._core.keyed_topic(name)))

    def producer(self, *, transactional_id: str | None = None, settings: t.Settings | None = None) -> Producer:
        """A new producer: make one and keep it."""
        core = self._core.producer(transactional_id=transactional_id, settings=settings)
        _await_creation(core)
        return Producer(core)

    def consumer(self, *topics: str, group: str | None = None, pattern: str | None = None, auto_commit: bool | None = None,
                 settings: t.Settings | None = None) -> Consumer:
        """A new consumer of all partitions of the topics; in a group, of its share. A pattern matches whole names, and needs a group."""
        core = self._core.consumer(*topics, group=group, pattern=pattern, auto_commit=auto_commit, settings=settings)
        _await_creation(core)
        return Consumer(core)

    def queue(self, name: str, topics: str | Iterable[str] = (), *, credit: int | None = None,
              settings: t.Settings | None = None) -> QueueWorker:
        """A new worker of the queue, which is created if it is missing. Without topics, it takes those that the queue has.

        Without a credit, each job must be finished before the next is asked for. With one, so many may be unfinished.
        """
        core = self._core.queue(name, topics, credit=credit, settings=settings)
        _await_creation(core)
        return QueueWorker(core)


def _await_creation(core: aio.Producer | aio.Consumer | aio.QueueWorker) -> None:
    try:
        run(core.ready())
    except t.Error:
        run(core.close())
        raise


def connect(bootstrap: str | Sequence[str] | None = None, *, settings: t.Settings | None = None, settings_file: FilePath | None = None,
            secret_file: FilePath | None = None) -> Cluster:
    """Connects to `bootstrap` (HOST:PORT,...), else to PESSOA_BOOTSTRAP, else to the file's address, else to 127.0.0.1:18880.

    `settings` are those of docs/reference/client-settings.md, and the defaults of all producers and consumers.
    To log in, give the file that
    `pessoa user create` printed, or the cluster's secret; without them the environment's login applies.
    """
    return Cluster(run(aio.Connecting(for_connection(bootstrap, settings, settings_file, secret_file), BlockingWaiter()).__aenter__()))
