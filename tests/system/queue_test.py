"""Queues (Kafka's share groups) on real nodes, request by request. No test has an upper bound on a time, except PATIENCE."""
import itertools
import signal
import time
import unittest
from unittest import mock
from concurrent.futures import ThreadPoolExecutor

from kafka_batch import GZIP, HEADER, batch_of
from queue_client import ACCEPT, CLOSE, GAP, REJECT, RELEASE, RENEW, Worker, verdicts
from queue_world import DELETE, QueueWorld
from record_history import Transaction, await_markers, write_transaction
from tier import long_test

UNKNOWN_MEMBER, INVALID_CONFIG, NOT_EMPTY, GROUP_NOT_FOUND, UNKNOWN_TOPIC_ID = 25, 40, 68, 69, 100
INVALID_RECORD_STATE, SESSION_NOT_FOUND, WRONG_SESSION_EPOCH, TOO_MANY_SESSIONS = 121, 122, 123, 133


def offsets(jobs):
    return [job.offset for job in jobs]


def deliveries(jobs):
    return [job[:2] for job in jobs]


def each(numbers, count):
    return [(offset, count) for offset in numbers]


def accept(jobs):
    return verdicts(ACCEPT, offsets(jobs))


class Delivery(QueueWorld):
    def test_many_workers_share_one_partition(self):
        self.create()
        for _ in range(8):
            self.submit(100)
        workers = [self.worker() for _ in range(16)]
        first = [worker.take(7) for worker in workers]  # all hold records at once
        taken = [job for jobs in first for job in jobs]

        def work(worker, jobs):
            while jobs or len(taken) < 800:
                jobs = worker.fetch(accept(jobs), max_records=7)
                taken.extend(jobs)

        with ThreadPoolExecutor(len(workers)) as pool:
            list(pool.map(work, workers, first))
        self.assertEqual(sorted(taken), [(offset, 1, None, b"job %d" % (offset % 100)) for offset in range(800)])
        self.assertEqual(self.positions(), [(800, 0)])
        self.configure("audit", share_auto_offset_reset="earliest")
        self.assertEqual(deliveries(self.worker(queue="audit").take(800)), each(range(800), 1))

    def test_an_answer_has_exactly_the_acquired_records(self):
        self.create()
        worker = self.worker()
        for attributes in 0, GZIP:
            for version, mode in (1, 0), (2, 0), (2, 1):
                with self.subTest(attributes=attributes, version=version, mode=mode):
                    first = self.submit(10, attributes=attributes)
                    parts = [worker.take_some(max_records=4, version=version, share_acquire_mode=mode) for _ in range(3)]
                    self.assertEqual([[(job.offset - first, job.value) for job in part] for part in parts],
                                     [[(at, b"job %d" % at) for at in part] for part in (range(4), range(4, 8), range(8, 10))])
                    self.assertEqual(worker.acknowledge(RELEASE, first + 1, first + 5, first + 6), 0)
                    self.assertEqual(deliveries(worker.take_some()), each([first + 1, first + 5, first + 6], 2))
        self.submit(10, attributes=GZIP)
        self.assertEqual(len(worker.take_some()), 10)
        self.assertEqual(HEADER.unpack_from(worker.batches)[5], GZIP, "a whole batch is sent as it is stored")

    def test_the_byte_limit_leaves_the_other_records_ready(self):
        self.create()
        self.append([(None, bytes(1000))] * 10)
        worker, other = self.worker(), self.worker()
        self.assertEqual(deliveries(worker.take_some(max_bytes=3500)), each(range(3), 1))
        self.assertLessEqual(len(worker.batches), 3500)
        self.assertEqual(deliveries(worker.take_some(max_bytes=1)), [(3, 1)])
        self.assertEqual(self.deliverable(other), each(range(4, 10), 1))

    def test_only_the_holder_decides_and_the_metrics_count_it(self):
        self.create(share_delivery_count_limit=2)
        self.submit(6)
        holder, other = self.worker(), self.worker()
        holder.take(5)
        other.take(1)
        for verdict in ACCEPT, RELEASE, REJECT, RENEW:
            self.assertEqual([other.acknowledge(verdict, offset) for offset in (0, 99)], [INVALID_RECORD_STATE] * 2, verdict)
        self.assertEqual([holder.acknowledge(verdict, offset) for offset, verdict in enumerate((ACCEPT, RELEASE, REJECT, GAP, RENEW))],
                         [0] * 5)
        self.assertEqual(holder.acknowledge(ACCEPT, 0), 0, "an acceptance can be repeated")
        self.assertEqual(holder.acknowledge(RELEASE, 0), INVALID_RECORD_STATE)
        self.assertEqual(holder.acknowledge(ACCEPT, 1), INVALID_RECORD_STATE)
        self.assertEqual(holder.acknowledge(ACCEPT, 4, 5), INVALID_RECORD_STATE)  # 4 is accepted all the same
        self.assertEqual(deliveries(other.take(2)), [(1, 2), (3, 2)])
        mixed = other.ask("share_acknowledge", [{"first_offset": 3, "last_offset": 5, "acknowledge_types": [RELEASE, ACCEPT, ACCEPT]}])
        self.assertEqual(mixed["error_code"], [0, 0])
        other.close()
        self.assertEqual(deliveries(holder.take(1)), [(1, 3)])
        holder.disconnect()
        self.eventually(self.positions, [(6, 0)])
        self.eventually(self.events, {"delivered": 9, "accepted": 3, "released": 3, "lost": 2, "dead": 3})

    def test_a_lock_ends_and_runs_from_the_last_renewal(self):
        self.create(share_record_lock_duration_ms=1000)
        self.submit(1)
        holder, other = self.worker(), self.worker()
        began = time.monotonic()
        holder.take(1)
        jobs = other.fetch(max_wait_ms=300)
        renewing = time.monotonic()
        if holder.acknowledge(RENEW, 0) == 0:  # else the machine was too slow
            began = renewing
        self.assertEqual(deliveries(jobs or other.take(1)), [(0, 2)])
        self.assertGreater(time.monotonic() - began, 0.95)
        self.assertEqual(holder.acknowledge(ACCEPT, 0), INVALID_RECORD_STATE)

    def test_a_waiting_fetch_is_answered_by_a_new_or_released_record(self):
        self.create()
        first, second = self.worker(), self.worker()
        self.assertEqual((self.deliverable(first), second.fetch()), ([], []))
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(first.take_some, max_wait_ms=600_000)
            self.submit(1)
            self.assertEqual(deliveries(waiting.result()), [(1, 1)])
            waiting = pool.submit(second.take_some, max_wait_ms=600_000)
            self.assertEqual(first.acknowledge(RELEASE, 1), 0)
            self.assertEqual(deliveries(waiting.result()), [(1, 2)])

    def test_the_delay_doubles_and_holds_up_no_other_record(self):
        self.create(share_retry_backoff_ms=100)
        self.submit(1)
        worker = self.worker()
        worker.take(1)
        for count, delay in (2, 0.1), (3, 0.2), (4, 0.4):
            began = time.monotonic()
            self.assertEqual(deliveries(worker.take_some(verdicts(RELEASE, [0]))), [(0, count)])
            self.assertGreater(time.monotonic() - began, 0.95 * delay)
        self.configure("patient", share_auto_offset_reset="earliest", share_retry_backoff_ms=300_000)
        worker = self.worker(queue="patient")
        worker.take(1)
        self.assertEqual(worker.acknowledge(RELEASE, 0), 0)
        self.assertEqual(self.deliverable(worker), [])

    def test_a_stuck_record_takes_only_one_place(self):
        self.create(share_partition_max_record_locks=10)
        self.submit(501)
        stuck, worker = self.worker(), self.worker()
        stuck.take(1)
        finished = []
        while len(finished) < 500:
            jobs = worker.take_some()
            self.assertLessEqual(len(jobs), 9)
            self.assertEqual(worker.acknowledge(ACCEPT, *offsets(jobs)), 0)
            finished += deliveries(jobs)
        self.assertEqual((finished, self.positions()), (each(range(1, 501), 1), [(0, 1)]))
        self.assertEqual((stuck.acknowledge(ACCEPT, 0), self.positions()), (0, [(501, 0)]))

    @long_test
    def test_a_backlog_on_many_partitions_starves_neither_them_nor_another_queue(self):
        self.create()
        self.submit(1)
        self.ok("topic", "create", "backlog", "-p", "64")
        self.configure("slow", share_auto_offset_reset="earliest")
        megabyte = batch_of([(None, bytes(1000))] * 1000)
        for partition in range(64):
            self.produce("backlog", partition, megabyte)
        slow = Worker(self.connect(self.nodes[0]), "slow", self.topic_id("backlog"))
        slow.ask("share_fetch", partitions=[{"partition_index": partition} for partition in range(64)], max_records=0)
        served, other, jobs = set(), self.worker(), []
        for _ in range(5000):  # a small part of the backlog
            answer = slow.ask("share_fetch", topics=[], max_records=1, max_wait_ms=100)
            served.update(index for index, records in zip(answer.get("partition_index", []), answer.get("records", [])) if records)
            if len(served) == 64 and (jobs := other.fetch(max_wait_ms=10)):
                break
            time.sleep(0.005)  # the partitions' turns are counted in time
        self.assertEqual((len(served), deliveries(jobs)), (64, [(0, 1)]))

    def test_records_of_one_key_go_one_after_the_other(self):
        self.create(share_order="key")
        self.append([(key, b"") for key in (b"a", b"b", b"a", None, None, b"b", b"a")])
        first, second, third = self.worker(), self.worker(), self.worker()
        self.assertEqual(self.deliverable(first), each([0, 1, 3, 4], 1))
        self.assertEqual(self.deliverable(second), [])
        self.assertEqual((first.acknowledge(RELEASE, 0), first.acknowledge(ACCEPT, 1, 3, 4)), (0, 0))
        self.assertEqual(self.deliverable(second), [(0, 2), (5, 1)])
        second.close(accepted=[5])
        self.assertEqual(self.deliverable(third), [(0, 3)])
        self.assertEqual(third.acknowledge(REJECT, 0), 0)
        self.assertEqual(deliveries(first.take_some()), [(2, 1)])
        first.disconnect()
        self.assertEqual(deliveries(third.take_some()), [(2, 2)])
        self.assertEqual(deliveries(third.take_some(verdicts(ACCEPT, [2]))), [(6, 1)])


class Sessions(QueueWorld):
    def test_epochs_are_checked(self):
        self.create()
        self.submit(2)
        worker = self.worker()

        def refusals(epoch):
            return [worker.ask(api, share_session_epoch=epoch)["error_code"] for api in ("share_fetch", "share_acknowledge")]

        self.assertEqual(refusals(1), [[SESSION_NOT_FOUND]] * 2)
        self.assertEqual(refusals(CLOSE), [[SESSION_NOT_FOUND]] * 2)
        worker.take(1)
        self.assertEqual(refusals(worker.epoch + 1), [[WRONG_SESSION_EPOCH]] * 2)
        self.assertEqual(worker.acknowledge(ACCEPT, 0, share_session_epoch=0), WRONG_SESSION_EPOCH)
        self.assertEqual(deliveries(worker.take_some(topics=[])), [(1, 1)], "the session remembers its partitions")
        worker.epoch = 0
        self.assertEqual(worker.fetch(max_wait_ms=0), [])
        self.assertEqual(worker.acknowledge(ACCEPT, 0, 1), 0, "a new session keeps the holds")
        worker.close()
        self.assertEqual(refusals(1), [[SESSION_NOT_FOUND]] * 2)

    def test_one_connection_has_at_most_100_sessions(self):
        self.create()
        connection, topic_id = self.connect(self.nodes[0]), self.topic_id()
        *admitted, last = [Worker(connection, "mail", topic_id) for _ in range(101)]
        self.assertEqual([worker.ask("share_fetch")["error_code"][0] for worker in (*admitted, last)], [0] * 100 + [TOO_MANY_SESSIONS])
        self.assertEqual(self.deliverable(self.worker()), [])
        admitted[0].close()
        self.eventually(lambda: last.ask("share_fetch")["error_code"][0], 0)

    def test_only_the_end_of_the_last_connection_is_a_loss(self):
        self.create()
        self.submit(3)
        worker, other = self.worker(), self.worker()
        worker.take(3)
        first, worker.connection = worker.connection, self.connect(self.nodes[0])
        self.assertEqual(worker.acknowledge(ACCEPT, 0), 0)
        worker.disconnect()
        self.assertEqual(self.deliverable(other), [])
        worker.connection = first
        self.assertEqual(worker.acknowledge(ACCEPT, 1), 0)
        worker.disconnect()
        self.assertEqual(deliveries(other.take_some()), [(2, 2)])

    def test_closing_applies_its_acknowledgements_and_loses_the_rest(self):
        self.create(share_delivery_count_limit=2, share_retry_backoff_ms=300_000)
        for api in "share_acknowledge", "share_fetch":
            first, worker = self.submit(2), self.worker()
            worker.take(2)
            self.assertEqual(max(worker.ask(api, verdicts(ACCEPT, [first]), share_session_epoch=CLOSE)["error_code"]), 0)
            self.assertEqual(self.deliverable(self.worker()), [(first + 1, 2)])


class DeadLetters(QueueWorld):
    def test_a_record_that_kills_its_workers_spares_its_neighbours(self):
        self.create_with_dead_letters(share_delivery_count_limit=3)
        self.append([(b"key", b"poison" if number == 250 else b"job") for number in range(500)], headers={"trace": b"7"})
        worker, jobs, finished, crashes = self.worker(), [], [], []
        while len(finished) < 499 or len(crashes) < 3:
            jobs = worker.take_some(accept(jobs))
            if 250 in offsets(jobs):
                crashes.append(len(jobs))
                worker.disconnect()
                worker, jobs = self.worker(), []
            finished += offsets(jobs)
        worker.close(accepted=offsets(jobs))
        self.assertEqual((crashes, sorted(finished)), ([500, 500, 1], [*range(250), *range(251, 500)]))
        self.eventually(self.positions, [(500, 0)])
        facts = {"topic": b"jobs", "partition": b"0", "offset": b"250", "group": b"mail", "delivery.count": b"3",
                 "message": b"Offset delivery count exceeded the threshold.", "series": mock.ANY}
        self.assertEqual(self.letters(),
                         [(0, b"key", b"poison", {"trace": b"7", **{"__dlq.errors." + name: value for name, value in facts.items()}})])

    def test_a_record_at_which_its_workers_close_dies_alone(self):
        self.create_with_dead_letters(share_delivery_count_limit=5)
        for releases in False, True:  # librdkafka and Java leave the unfinished records held, and franz-go releases them
            with self.subTest(releases=releases):
                first = self.submit(10)
                poison, counts, finished = first + 3, [], []
                while len(counts) < 5 or len(finished) < 9:
                    self.assertLessEqual(len(counts), 5, counts)
                    worker = self.worker()
                    jobs = worker.take_some()
                    done = list(itertools.takewhile(lambda offset: offset != poison, offsets(jobs)))
                    counts += [job.deliveries for job in jobs if job.offset == poison]
                    finished += done
                    last_words = verdicts(ACCEPT, done) + verdicts(RELEASE, offsets(jobs)[len(done):] if releases else [])
                    self.assertFalse(any(worker.ask("share_acknowledge", last_words, share_session_epoch=CLOSE)["error_code"]))
                    if len(counts) == 5:
                        self.eventually(lambda: self.positions()[0][1], 9 - len(finished))
                self.assertEqual((counts, sorted([poison, *finished])), ([1, 2, 3, 4, 5], list(range(first, first + 10))))
        self.assertEqual([letter.headers["__dlq.errors.offset"] for letter in self.letters()], [b"3", b"13"])

    def test_a_letter_may_exceed_the_targets_limit(self):
        self.create_with_dead_letters("-c", "max.message.bytes=2000")
        self.append([(None, b"large" * 20_000)])
        worker = self.worker()
        worker.take(1)
        self.assertEqual(worker.acknowledge(REJECT, 0), 0)
        letter, = self.until(self.letters)
        self.assertEqual((letter.value, letter.headers["__dlq.errors.message"]), (b"large" * 20_000, b"Offset rejected by client."))

    def test_records_wait_for_a_missing_target_and_every_node_says_so(self):
        def notes():
            return [self.ok("cluster", "health", "--output", "json", "-b", node.rpc).json()["notes"] for node in self.nodes]

        self.start_three_nodes()
        self.create(errors_deadletterqueue_topic_name="dead", errors_deadletterqueue_copy_record_enable="false")
        self.submit(2)
        worker = self.worker()
        worker.take(2)
        self.assertEqual(worker.acknowledge(REJECT, 0, 1), 0)
        self.eventually(notes, [["queue 'mail': its dead letters cannot be written: there is no topic 'dead'; create it"]] * 3)
        self.assertEqual((self.deliverable(worker), self.positions()), ([], [(0, 2)]))
        self.ok("topic", "create", "dead", "-p", "1")
        self.eventually(self.positions, [(3, 0)])
        self.assertEqual([(letter.value, letter.headers["__dlq.errors.offset"]) for letter in self.letters()], [(None, b"0"), (None, b"1")])
        self.eventually(notes, [[]] * 3)


class Failures(QueueWorld):
    def test_exactly_the_unaccepted_records_return_after_the_leader_is_killed(self):
        self.start_three_nodes()
        self.create("--replicas", "3")
        self.submit(200)
        self.ok("cluster", "health", "-e")
        worker = self.worker()
        worker.take(200)
        self.assertEqual(worker.acknowledge(ACCEPT, *range(0, 200, 2)), 0)
        self.leader().end(signal.SIGKILL)
        successor = self.worker()
        self.assertEqual(sorted(deliveries(successor.take(100))), each(range(1, 200, 2), 2))
        self.assertEqual(self.deliverable(successor), [])

    def test_settings_progress_and_counts_survive_a_restart(self):
        self.create_with_dead_letters(share_delivery_count_limit=7)
        self.submit(6)
        worker = self.worker()
        worker.take(4)
        self.assertEqual([worker.acknowledge(verdict, offset) for offset, verdict in enumerate((RELEASE, ACCEPT, REJECT, RELEASE))],
                         [0] * 4)
        settings = self.settings()
        for count, ending in enumerate((signal.SIGKILL, signal.SIGTERM), 1):
            self.nodes[-1].end(ending)
            self.start(new=False)
            self.assertEqual(self.settings(), settings)
            worker = self.worker()
            self.assertEqual(self.deliverable(worker), [(0, count + 1), (3, count + 1), (4, count), (5, count)])
            self.assertEqual(worker.acknowledge(RELEASE, 0, 3, 4, 5), 0)
            worker.close()
            worker.disconnect()
        self.eventually(self.positions, [(0, 4)])
        self.assertEqual([letter.value for letter in self.letters()], [b"job 2"])


class TheLog(QueueWorld):
    def test_read_committed_skips_aborted_records_and_waits_for_open_ones(self):
        self.create(committed_only=False, share_partition_max_record_locks=10)
        self.configure("eager", share_isolation_level="read_uncommitted")
        write_transaction(self, "jobs", ["aborted"] * 50, commit=False)
        write_transaction(self, "jobs", ["committed"])
        undecided = Transaction(self, "jobs", "undecided")
        undecided.write(["0 k undecided\n"])
        self.submit(1)
        self.assertEqual([job.value for job in self.worker(queue="eager").take(53)],
                         [b"aborted"] * 50 + [b"committed", b"undecided", b"job 0"])
        worker = self.worker()
        self.assertEqual(worker.take_some(), [(51, 1, b"k", b"committed")])
        self.assertEqual(worker.fetch(verdicts(ACCEPT, [51])), [])
        undecided.end(commit=False)
        await_markers(self)
        self.assertEqual(self.deliverable(worker), [(54, 1)])
        self.assertEqual((worker.acknowledge(ACCEPT, 54), self.positions()), (0, [(57, 0)]))

    def test_deleted_records_expire_unless_they_are_held(self):
        self.create()
        self.submit(20)
        worker = self.worker()
        worker.take(10)
        self.assertEqual(worker.acknowledge(RELEASE, *range(6)), 0)
        self.assertEqual(self.ask("delete_records", name="jobs", offset=15, timeout_ms=60_000)["low_watermark"], [15])
        self.assertEqual(self.deliverable(worker), each(range(15, 20), 1))
        self.assertEqual(worker.acknowledge(ACCEPT, 6, 7, 8, *range(15, 20)), 0)
        self.assertEqual(worker.acknowledge(RELEASE, 9), 0)
        self.assertEqual(self.deliverable(worker), [])
        self.assertEqual(self.positions(), [(22, 0)])
        self.eventually(lambda: self.events().get("expired"), 12)

    def test_compaction_waits_for_open_records(self):
        def stored():
            return [int(offset) for offset in self.ok("consume", "jobs", "-e", "-f", "%o\\n").out.split()]

        self.start(None, "--upkeep-interval", "50ms")
        self.create("-c", "cleanup.policy=compact", "-c", "segment.bytes=16384", "-c", "min.cleanable.dirty.ratio=0.01")
        self.append([(key, b"old") for key in (b"a", b"kept", b"b")])
        self.append([(b"c", b"old")])
        worker = self.worker()
        worker.take(4)
        self.assertEqual(worker.acknowledge(RELEASE, *range(4)), 0)
        for key in b"a", b"a", b"b", b"c", b"d":  # each fills a segment, and the last segment is never compacted
            self.append([(key, bytes(16_000))])
        self.nodes[0].end(signal.SIGKILL)  # the dispatcher has the old batches in its cache
        self.start(None, "--upkeep-interval", "50ms", new=False)
        worker = self.worker()
        self.assertEqual(self.deliverable(worker), [*each(range(4), 2), *each(range(4, 9), 1)])
        self.assertEqual((worker.acknowledge(ACCEPT, *range(9)), self.positions()), (0, [(10, 0)]))
        self.eventually(stored, [1, 5, 6, 7, 8, 9])

    def test_a_topic_of_the_same_name_begins_anew(self):
        self.create()
        self.submit(5)
        old = self.worker()
        old.take(5)
        self.assertEqual(old.acknowledge(ACCEPT, 0, 1, 2), 0)
        self.ok("topic", "delete", "jobs", "--yes")
        self.eventually(self.positions, [])
        self.ok("topic", "create", "jobs", "-p", "1")
        self.submit(5)
        self.assertEqual(old.acknowledge(ACCEPT, 3), UNKNOWN_TOPIC_ID)
        self.assertEqual(self.deliverable(self.worker()), each(range(5), 1))

    def test_the_first_position_follows_the_setting_but_added_partitions_begin_at_their_start(self):
        self.create(share_auto_offset_reset="latest")
        self.configure("recent", share_auto_offset_reset="by_duration:PT1H")
        self.submit(2, age=7200)
        self.submit(2, age=60)
        self.assertEqual(self.deliverable(self.worker(queue="recent")), [(2, 1), (3, 1)])
        worker = self.worker()
        self.eventually(lambda: worker.fetch() or self.positions(), [(5, 0)])
        self.assertEqual(self.deliverable(worker), [])
        joined = self.heartbeat("member")
        self.assertEqual((joined["topic_id"], joined["partitions"]), ([self.topic_id()], [0]))
        self.ok("topic", "alter", "jobs", "--partitions", "2")
        self.submit(3, partition=1)
        self.eventually(lambda: self.heartbeat("member", joined["member_epoch"][0], None).get("partitions"), [0, 1])
        self.assertEqual(self.deliverable(self.worker(partition=1)), each(range(3), 1))


class Administration(QueueWorld):
    def test_any_node_changes_and_shows_settings(self):
        self.start_three_nodes()
        for limit, node in enumerate(self.nodes, 10):
            self.assertEqual(self.alter({"share.delivery.count.limit": str(limit)}, node=node), (0, ""))
            self.assertEqual([self.settings(other)["share.delivery.count.limit"] for other in self.nodes], [str(limit)] * 3)
        self.configure(share_order="key", share_heartbeat_interval_ms=5000)
        self.assertEqual(self.alter({"share.delivery.count.limit": None}, config_operation=DELETE), (0, ""))
        self.assertEqual([self.settings()[name] for name in ("share.delivery.count.limit", "share.order")], ["10", "key"])
        self.assertEqual(self.alter({"share.retry.backoff.ms": "7"}, api="alter_configs"), (0, ""))
        self.assertEqual([self.settings()[name] for name in ("share.retry.backoff.ms", "share.order")], ["7", "none"])

    def test_bad_settings_change_nothing(self):
        self.create()
        self.ok("topic", "create", "compacted", "-c", "cleanup.policy=compact")
        self.deliverable(self.worker())
        before = self.settings()
        for name, value, reason in (("share.delivery.count.limit", "1", "2 to 1000"), ("share.delivery.count.limit", "many", "2 to 1000"),
                                    ("share.record.lock.duration.ms", "999", "1000 to 3600000"),
                                    ("share.partition.max.record.locks", "10001", "1 to 10000"), ("share.retry.backoff.ms", "-1", "from 0"),
                                    ("share.auto.offset.reset", "by_duration:1h", "PT1H"), ("share.order", "offset", "none or key"),
                                    ("share.isolation.level", "serializable", "read_committed"),
                                    ("share.oder", "key", "did you mean share.order"),
                                    ("errors.deadletterqueue.topic.name", "__consumer_offsets", "internal"),
                                    ("errors.deadletterqueue.topic.name", "compacted", "compacted"),
                                    ("errors.deadletterqueue.topic.name", "jobs", "read")):
            with self.subTest(name=name, value=value):
                code, message = self.alter({"errors.deadletterqueue.copy.record.enable": "false", name: value})
                self.assertEqual(code, INVALID_CONFIG)
                self.assertIn(reason, message)
        self.assertEqual(self.alter({"share.oder": None}, config_operation=DELETE), (0, ""))
        self.assertEqual(self.alter({"share.order": "key"}, validate_only=True), (0, ""))
        self.assertEqual(self.alter({"share.order": "key"}, "other", validate_only=True), (0, ""))
        self.assertEqual((self.settings(), self.listed()), (before, [(b"mail", b"share")]))

    def listed(self, *types):
        answer = self.ask("list_groups", states_filter=[], types_filter=list(types))
        return sorted(zip(answer.get("group_id", []), answer.get("group_type", [])))

    def seek(self, offset, **values):
        return max(self.ask_coordinator("alter_share_group_offsets", topic_name="jobs", start_offset=offset, **values)["error_code"])

    def delete_offsets(self, **values):
        return max(self.ask_coordinator("delete_share_group_offsets", topic_name="jobs", **values)["error_code"])

    def delete_queue(self):
        return self.ask_coordinator("delete_groups")["error_code"][0]

    def test_seek_and_delete_need_a_queue_without_members_and_workers(self):
        def described():
            answer = self.ask_coordinator("share_group_describe")
            return answer["group_state"], answer.get("member_id"), answer.get("topic_name")

        def refusals():
            return [self.seek(0), self.delete_offsets(), self.delete_queue()]

        self.create()
        self.submit(10)
        self.assertEqual(self.heartbeat("member", 1, None)["error_code"], [UNKNOWN_MEMBER])
        self.assertEqual(self.heartbeat("member")["error_code"], [0])
        self.assertEqual((described(), refusals()), (([b"Stable"], [b"member"], [b"jobs"]), [NOT_EMPTY] * 3))
        self.assertEqual(self.heartbeat("member", -1, None)["error_code"], [0])
        self.assertEqual(described(), ([b"Empty"], None, None))

        worker = self.worker()
        worker.take(6)
        self.assertEqual((worker.acknowledge(ACCEPT, 0, 1, 4), worker.acknowledge(RELEASE, 3)), (0, 0))
        self.assertEqual((self.positions(), refusals()), ([(2, 7)], [NOT_EMPTY] * 3))
        worker.close()
        self.eventually(lambda: self.seek(1), 0)
        self.assertEqual(self.positions(), [(1, 9)])
        worker = self.worker()
        self.assertEqual(deliveries(worker.take(9)), each(range(1, 10), 1))
        worker.close(accepted=range(1, 10))

        self.eventually(self.delete_offsets, 0)
        self.assertEqual((self.positions(), self.listed("share"), self.listed("classic")), ([], [(b"mail", b"share")], []))
        worker = self.worker()
        self.assertEqual(deliveries(worker.take(10)), each(range(10), 1))
        worker.close()
        self.eventually(self.delete_queue, 0)
        self.assertEqual((self.listed(), self.delete_queue()), ([], GROUP_NOT_FOUND))
        self.assertEqual(self.seek(8, group="new"), 0)
        self.assertEqual(deliveries(self.worker(queue="new").take_some()), [(8, 1), (9, 1)])

    def test_a_name_is_a_queue_or_a_consumer_group(self):
        self.create()
        self.submit(3)
        self.worker().take(1)
        member = {"member_id": "member", "subscribed_topic_names": "jobs", "name": "jobs"}
        for api, values in (("join_group", {"member_id": "", "protocol_type": "consumer", "session_timeout_ms": 10_000}),
                            ("consumer_group_heartbeat", {"rebalance_timeout_ms": 10_000, "topic_partitions": []}),
                            ("offset_commit", {"member_id": ""}), ("consumer_group_describe", {})):
            self.assertIn(GROUP_NOT_FOUND, self.ask_coordinator(api, **{**member, **values})["error_code"], api)
        self.assertEqual(self.ask_coordinator("offset_fetch", 7, name="jobs")["committed_offset"], [-1])

        self.ok("group", "seek", "readers", "--topic", "jobs", "--to", "1")
        for api in "share_group_heartbeat", "share_group_describe", "alter_share_group_offsets", "delete_share_group_offsets":
            self.assertIn(GROUP_NOT_FOUND, self.ask_coordinator(api, group="readers", topic_name="jobs", **member)["error_code"], api)
        self.assertEqual(self.alter({"share.order": "key"}, "readers")[0], INVALID_CONFIG)
        self.assertEqual(self.worker(queue="readers").fetch(), [])
        self.assertEqual((self.listed(), self.positions()), ([(b"mail", b"share"), (b"readers", b"classic")], [(0, 3)]))

    def test_commands_say_that_it_is_a_queue(self):
        self.create()
        self.submit(3)
        worker = self.worker()
        worker.take(1)
        worker.close(accepted=[0])
        self.assertRegex(self.ok("group", "list").out.decode(), "mail +Empty +share")
        self.assertIn(b"pessoa queue describe mail", self.ok("group", "describe", "mail").err)
        self.fails(1, "pessoa queue seek", "group", "seek", "mail", "--to", "start")
        self.fails(1, "is a queue", "group", "seek", "mail", "--topic", "jobs", "--to", "start")
        self.fails(1, "pessoa queue delete", "group", "delete", "mail", "--topic", "jobs", "--yes")
        self.fails(2, "is a queue", "consume", "jobs", "--group", "mail", "-e")
        report = self.ok("backup", self.path("backup"), "--output", "json").json()
        self.assertEqual((report["groups"], report["queues"]), (0, 1))
        self.assertEqual(self.positions(), [(1, 2)])
        self.eventually(lambda: self.run_command("group", "delete", "mail", "--yes").status, 0)
        self.assertEqual(self.listed(), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
