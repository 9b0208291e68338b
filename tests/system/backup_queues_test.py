"""Queues in `pessoa backup` and `pessoa restore`."""
import json
import unittest
from pathlib import Path

from kafka_batch import batch_of, crc32c
from queue_client import ACCEPT, REJECT, RELEASE, Worker
from queue_world import QueueWorld
from record_history import Transaction, seeded
from secured_world import SecuredWorld
from tier import is_short_tier, long_test

DELIVERY_LIMIT = 3


class SavedQueues(QueueWorld):
    def setUp(self):
        super().setUp()
        self.directory = Path(self.path("backup"))

    def back_up(self, *flags):
        return self.ok("backup", self.directory, "--output", "json", *flags).json()

    def restore(self, *flags):
        return self.ok("restore", self.directory, "--output", "json", *flags).json()

    def new_cluster(self):
        self.nodes[-1].end()
        self.start(self.path(f"data-{len(self.nodes)}"))

    def manifest(self):
        return json.loads((self.directory / "manifest.json").read_text())

    def saved_progress(self, topic="jobs"):
        """Of its only queue."""
        entry, = (entry for entry in self.manifest()["backup"]["topics"] if entry["name"] == topic)
        queue, = entry["queues"]
        return queue["partitions"]

    def described(self, *fields):
        queue = self.ok("queue", "describe", "mail", "--output", "json").json()
        return [queue[field] for field in fields]

    def names(self, noun):
        return [entry["name"] for entry in self.ok(noun, "list", "--output", "json").json() if not entry["name"].startswith("__")]

    def retry(self):
        return self.ok("queue", "retry", "mail", "--output", "json").json()["retried"]

    def decide(self, verdict, *offsets):
        """Takes just these records, which are the next ones."""
        worker = self.worker()
        self.assertEqual([job.offset for job in worker.take(len(offsets))], list(offsets))
        self.assertEqual(worker.acknowledge(verdict, *offsets), 0)
        worker.close()
        self.eventually(lambda: self.described("dying", "workers"), [0, 0])

    def left(self):
        """The offsets that can be delivered now."""
        worker = self.worker()
        jobs = self.deliverable(worker)
        worker.close()
        self.eventually(lambda: self.described("workers"), [0])
        return [offset for offset, _ in jobs]

    def assert_note(self, report, pattern):
        self.assertRegex("\n".join(report["notes"]), pattern)

    def create_with_a_retried_and_a_dead_record(self):
        """Record 0 has a letter and is accepted, 1 is dead, and 2 is unread."""
        self.create_with_dead_letters()
        self.submit(3)
        self.decide(REJECT, 0)
        self.assertEqual(self.retry(), 1)
        self.decide(ACCEPT, 0)
        self.decide(REJECT, 1)


class Model:
    """The records of one partition, as the verdicts leave them."""

    def __init__(self):
        self.unfinished, self.dead = {}, set()  # the first has the deliveries so far

    def decide(self, offset, verdict):
        self.unfinished[offset] += 1
        if verdict == REJECT or (verdict == RELEASE and self.unfinished[offset] >= DELIVERY_LIMIT):
            self.dead.add(offset)
        if verdict == ACCEPT or offset in self.dead:
            del self.unfinished[offset]

    def retry(self):
        self.unfinished.update(dict.fromkeys(self.dead, 0))
        self.dead = set()


class RoundTrip(SavedQueues):
    def work(self, models, draw):
        """The workers stay, and hold some records."""
        for partition, model in enumerate(models):
            worker = self.worker(partition)
            for _ in range(12):
                first = self.submit(8, partition=partition)
                model.unfinished.update(dict.fromkeys(range(first, first + 8), 0))
                for job in worker.take_some(max_records=draw.randint(4, 8)):
                    verdict = draw.choice([ACCEPT, ACCEPT, RELEASE, RELEASE, RELEASE, REJECT, None])
                    model.decide(job.offset, verdict)
                    if verdict:
                        self.assertEqual(worker.acknowledge(verdict, job.offset), 0)
        self.eventually(lambda: self.described("dying"), [0])

    def drain(self, models):
        for partition, model in enumerate(models):
            worker = self.worker(partition)
            jobs = worker.take(len(model.unfinished))
            self.assertEqual({job.offset: job.deliveries - 1 for job in jobs}, model.unfinished, f"partition {partition}")
            self.assertEqual(self.deliverable(worker), [])
            worker.close(accepted=sorted(model.unfinished))
            model.unfinished = {}

    def compare_with_a_model(self, *flags):
        draw, models = seeded(), [Model() for _ in range(4)]
        self.create_with_dead_letters(share_delivery_count_limit=DELIVERY_LIMIT, share_retry_backoff_ms=1)
        self.ok("topic", "alter", "jobs", "--partitions", "4")
        self.submit(5, partition=3)  # which no worker reads
        models[3].unfinished = dict.fromkeys(range(5), 0)
        self.work(models[:3], draw)
        self.assertEqual(self.retry(), sum(len(model.dead) for model in models))
        for model in models:
            model.retry()
        self.work(models[:2], draw)
        settings, dead = self.settings(), sum(len(model.dead) for model in models)
        self.assertEqual(self.back_up(*flags)["queues"], 1)

        self.new_cluster()
        report = self.restore()
        self.assertEqual((report["queues"], report["notes"]), (1, []))
        self.assertEqual((self.settings(), self.described("dead", "held", "expired")), (settings, [dead, 0, 0]))
        self.drain(models)
        self.assertEqual(self.retry(), dead)
        for model in models:
            model.retry()
        self.drain(models)
        self.assertEqual((self.retry(), self.described("dead", "lag")), (0, [0, 0]))

    def test_exactly_the_unfinished_records_are_delivered_and_the_dead_ones_retried(self):
        self.compare_with_a_model()

    @long_test
    def test_likewise_without_a_cut(self):
        self.compare_with_a_model("--no-cut")

    def test_suspects_and_dying_records_stay_what_they_are(self):
        self.create(errors_deadletterqueue_topic_name="dead", share_delivery_count_limit=2)
        self.submit(4)
        worker = self.worker()
        worker.take(3)
        self.assertEqual((worker.acknowledge(REJECT, 0), worker.acknowledge(RELEASE, 1, 2)), (0, 0))
        worker.take(2)
        self.assertEqual(worker.acknowledge(RELEASE, 1), 0)
        worker.disconnect()
        self.eventually(lambda: self.described("held"), [0])
        self.assert_note(self.back_up(), "dead-letter topic dead, which this run has not saved")
        saved = self.saved_progress()
        self.assertEqual([(run["first"], run["state"], run["deliveries"], run["suspect"]) for run in saved[0]["open"][:3]],
                         [(0, "rejected", 1, False), (1, "exhausted", 2, False), (2, "ready", 2, True)])
        self.new_cluster()
        self.assert_note(self.restore(), "queue 'mail' lacks its dead-letter topic.*'pessoa topic create dead -p 1 -c retention.ms=-1'")
        self.directory = Path(self.path("second"))
        self.back_up()
        self.assertEqual(self.saved_progress(), saved)
        self.ok("topic", "create", "dead", "-p", "1", "-c", "retention.ms=-1")
        worker = self.worker()
        self.assertEqual([job[:2] for job in worker.take(1)], [(2, 3)])  # beside it, the worker gets nothing
        self.assertEqual(worker.acknowledge(ACCEPT, 2), 0)
        self.assertEqual(self.deliverable(worker), [(3, 1)])
        self.eventually(lambda: [letter.headers["__dlq.errors.offset"] for letter in self.letters()], [b"0", b"1"])

    def test_a_partition_that_was_added_begins_at_its_start(self):
        self.create(share_auto_offset_reset="latest")
        self.submit(2)
        worker = self.worker()
        self.eventually(lambda: worker.fetch() or self.positions(), [(2, 0)])
        self.ok("topic", "alter", "jobs", "--partitions", "2")
        self.submit(1)
        self.submit(1, partition=1)
        self.back_up()
        self.new_cluster()
        self.restore()
        self.assertEqual([self.deliverable(self.worker(partition)) for partition in (0, 1)], [[(2, 1)], [(0, 1)]])

    def test_only_a_backup_with_queues_has_the_new_format(self):
        name = "100%41 \"é\"\x1b"
        self.start()
        self.ok("topic", "create", "jobs", "-p", "1")
        self.assertNotIn(b"queue", self.ok("backup", self.directory).out)
        self.assertEqual((self.manifest()["format"], "queues" in json.dumps(self.manifest())), (1, False))
        self.configure(name, share_order="key")
        self.assert_note(self.back_up("--topic", "jobs"), "left out because of --topic: 1 queue")
        self.assertEqual(self.manifest()["format"], 1)
        self.assertIn(b"0 groups, and 1 queue: ", self.ok("backup", self.directory).out)
        self.assertEqual(self.manifest()["format"], 3)

        self.new_cluster()
        self.assertEqual((self.restore("--topic", "jobs")["queues"], self.names("queue")), (0, []))
        self.assertEqual((self.restore()["queues"], self.names("queue")), (1, [name]))
        self.directory = Path(self.path("second"))
        self.back_up()
        saved, = self.manifest()["backup"]["queues"]
        self.assertEqual((saved["name"], saved["config"]["share.order"]), ('100%2541 "%C3%A9"%1B', "key"))
        self.ok("queue", "delete", name, "--yes")
        self.assert_note(self.back_up(), r"\\x1[bB]' was not found in the cluster: it is removed from the backup")
        self.assertEqual(self.manifest()["format"], 1)


class TheLog(SavedQueues):
    def test_removed_records_count_as_expired(self):
        self.create()
        self.submit(10)
        self.decide(RELEASE, 0, 1, 2)
        self.assertEqual(self.ask("delete_records", name="jobs", offset=7, timeout_ms=60_000)["low_watermark"], [7])
        self.back_up()
        self.new_cluster()
        self.restore()
        self.assertEqual((self.left(), self.described("expired")), ([7, 8, 9], [7]))

    def test_a_position_beyond_the_saved_records_moves_back(self):
        self.create()
        self.submit(3)
        self.assertEqual(max(self.ask_coordinator("alter_share_group_offsets", topic_name="jobs", start_offset=50)["error_code"]), 0)
        self.assert_note(self.back_up(), r"queue 'mail' was at offset 50 of jobs\[0\], beyond the saved records: .* end, 3")
        self.new_cluster()
        self.restore()
        self.submit(2)
        self.assertEqual(self.left(), [3, 4])

    def test_records_of_an_open_transaction_are_not_delivered_and_hold_up_no_others(self):
        self.create(committed_only=False, share_isolation_level="read_uncommitted")
        self.configure("careful", share_retry_backoff_ms=0)
        self.submit(1)
        Transaction(self, "jobs", "undecided").write(["0 k undecided\n"])
        self.submit(1)
        self.worker().take(3)
        self.worker(queue="careful").take(1)
        self.assertEqual(self.back_up()["queues"], 2)
        self.new_cluster()
        self.restore()
        self.assertEqual(self.deliverable(self.worker(queue="careful")), [(0, 2), (2, 1)])
        self.assertEqual((self.left(), self.described("expired")), ([0, 2, 3], [1]))


class SomeTopics(SavedQueues):
    def test_the_dead_letter_topic_may_be_restored_before_or_after_the_others(self):
        self.create_with_a_retried_and_a_dead_record()
        self.back_up()
        for first in "jobs", "dead":
            with self.subTest(first=first):
                self.new_cluster()
                report = self.restore("--topic", first)
                if first == "jobs":
                    self.assert_note(report, "lacks its dead-letter topic dead.*restore it with --topic dead")
                    self.decide(ACCEPT, 2)
                self.restore()
                self.assertEqual((self.retry(), self.left()), (1, [1] if first == "jobs" else [1, 2]))

    @long_test
    def test_either_topic_may_be_restored_in_place(self):
        self.create_with_a_retried_and_a_dead_record()
        self.back_up()
        self.decide(ACCEPT, 2)
        self.configure(share_order="key")
        self.ok("topic", "delete", "jobs", "--yes")
        report = self.restore("--topic", "jobs")
        self.assert_note(report, "(?s)queue 'mail' exists, and keeps its settings.*dead, which is not from this backup")
        self.assertEqual((self.settings()["share.order"], self.retry()), ("key", 1))
        self.decide(ACCEPT, 1, 2)
        self.ok("topic", "delete", "dead", "--yes")
        self.restore("--topic", "dead")
        self.assertEqual((self.retry(), self.left()), (0, []))

    @long_test
    def test_a_mark_fits_the_letters_of_an_earlier_or_later_run(self):
        self.create_with_a_retried_and_a_dead_record()
        self.back_up()
        self.decide(REJECT, 2)
        self.assertEqual(self.retry(), 2)
        self.decide(ACCEPT, 1, 2)
        self.assert_note(self.back_up("--topic", "jobs"), "dead-letter topic dead, which this run has not saved")
        with_two_letters = self.directory
        self.directory = Path(self.path("second"))
        self.back_up("--topic", "jobs")
        self.back_up("--topic", "dead")
        self.new_cluster()
        self.restore()
        self.assertEqual((len(self.letters()), self.retry(), self.left()), (3, 0, []))

        self.directory = with_two_letters
        self.new_cluster()
        self.restore()
        self.directory = Path(self.path("third"))
        self.back_up()
        self.assertEqual(self.saved_progress()[0]["marks"], [{"topic": "dead", "id": self.saved_id("dead"), "next": 2}])

    def saved_id(self, topic):
        return next(entry["id"] for entry in self.manifest()["backup"]["topics"] if entry["name"] == topic)

    @long_test
    def test_progress_is_as_old_as_the_records_of_its_topic(self):
        def other_worker():
            return Worker(self.connect(self.leader("other")), "mail", self.topic_id("other"))

        def finish_one_in_each():
            self.decide(ACCEPT, self.submit(1))
            offset, worker = self.produce("other", 0, batch_of([(None, b"job")])), other_worker()
            worker.take(1)
            worker.close(accepted=[offset])
            self.eventually(lambda: self.described("workers"), [0])

        def ends():
            return [self.saved_progress(topic)[0]["end"] for topic in ("jobs", "other")]

        self.create()
        self.ok("topic", "create", "other", "-p", "1")
        finish_one_in_each()
        self.assert_note(self.back_up("--topic", "jobs"), "queue 'mail' reads topic other, which this run has not saved")
        self.back_up("--topic", "other")
        finish_one_in_each()
        self.assertNotIn("queue", "".join(self.back_up("--topic", "jobs")["notes"]))
        self.assertEqual(ends(), [2, 1])
        self.ok("queue", "delete", "mail", "--yes")
        self.assert_note(self.back_up("--topic", "jobs"), "queue 'mail' was not found in the cluster: the backup keeps")
        self.assertEqual([entry["name"] for entry in self.manifest()["backup"]["topics"] if "queues" in entry], ["other"])
        self.ok("group", "seek", "mail", "--topic", "jobs", "--to", "1")
        self.assert_note(self.back_up("--topic", "jobs"), "'mail' is a consumer group now")
        self.assertEqual(self.manifest()["format"], 1)
        self.ok("group", "delete", "mail", "--yes")
        self.configure(share_auto_offset_reset="earliest")
        other_worker().take(1)
        self.assert_note(self.back_up("--topic", "other"), "'mail' is a queue now")
        self.back_up("--topic", "other")
        self.new_cluster()
        self.assertEqual([self.restore()[field] for field in ("groups", "queues")], [0, 1])


class Obstacles(SavedQueues):
    def setUp(self):
        super().setUp()
        self.create_with_a_retried_and_a_dead_record()
        self.ok("group", "seek", "readers", "--topic", "jobs", "--to", "1")
        self.back_up()
        self.new_cluster()

    def refused(self, pattern):
        self.fails(1, pattern, "restore", self.directory)
        self.assertEqual(self.names("topic"), [])

    def group_member(self, group, epoch):
        answer = self.ask_coordinator("consumer_group_heartbeat", group=group, member_id="member", member_epoch=epoch,
                                      subscribed_topic_names="jobs", rebalance_timeout_ms=10_000, topic_partitions=[])
        self.assertEqual(answer["error_code"], [0])

    def test_an_interrupted_restore_goes_on_and_a_repeated_one_moves_no_queue(self):
        self.group_member("readers", 0)
        self.fails(1, "stop the group's consumers", "restore", self.directory)
        self.group_member("readers", -1)
        self.assertEqual(self.restore()["notes"], [])
        self.assertEqual(self.retry(), 1)
        self.decide(ACCEPT, 1, 2)
        worker = self.worker()
        self.assertEqual(self.deliverable(worker), [])
        self.assertEqual(self.restore()["queues"], 1)
        self.assertEqual((self.retry(), self.deliverable(worker)), (0, []))
        worker.close()
        self.ok("queue", "delete", "mail", "--yes")
        self.assertEqual((self.restore()["queues"], self.names("queue")), (0, []))

    def test_nothing_is_created_while_a_name_is_taken_or_workers_run(self):
        self.group_member("mail", 0)
        self.refused("(?s)'mail' is a consumer group in the cluster.*pessoa group delete")
        self.group_member("mail", -1)
        self.run_command("group", "delete", "mail", "--yes")
        self.configure("readers", share_order="key")
        self.refused("(?s)'readers' is a queue in the cluster.*pessoa queue delete")
        self.ok("queue", "delete", "readers", "--yes")
        self.heartbeat("member")
        self.refused("(?s)queue 'mail' cannot be restored: it has workers.*stop the queue's workers")
        self.heartbeat("member", -1, None)
        self.assert_note(self.restore(), "queue 'mail' exists, and keeps its settings.* 'errors.deadletterqueue.topic.name=dead'")
        self.assertEqual(self.left(), [2])

    def test_nothing_is_created_from_damaged_values(self):
        def run(first, count, state="ready"):
            return {"first": first, "count": count, "state": state, "deliveries": 1, "suspect": False}

        intact = json.dumps(self.manifest()["backup"])
        for part, field, value, pattern in (
                ("partition", "end", 4, "queue 'mail' in topic jobs is invalid: \"end\" is '4', and must be a whole number from 0 to 3"),
                ("partition", "end", 1.5, '"end"'), ("partition", "dead", -1, '"dead"'), ("partition", "series", 1 << 63, '"series"'),
                ("partition", "partition", 1 << 32, '"partition"'), ("partition", "open", None, "wrong type"),
                ("partition", "open", [run(0, 4)], '"count"'), ("partition", "open", [run(0, 2), run(1, 1)], '"first"'),
                ("partition", "open", [run(0, 1, "held")], "ready, exhausted or rejected"),
                ("partition", "marks", [{"topic": "dead", "id": "dead", "next": 1}], "the id of a topic"),
                ("progress", "firstPartitions", 2, '"firstPartitions"'), ("progress", "name", "post", "no such queue"),
                ("queue", "name", "readers", "both a queue and a consumer group"),
                ("queue", "config", {"share.order": "size"}, "queue 'mail' cannot be restored: share.order"))[::4 if is_short_tier else 1]:
            with self.subTest(part=part, field=field, value=value):
                body = json.loads(intact)
                progress = body["topics"][1]["queues"][0]
                {"queue": body["queues"][0], "progress": progress, "partition": progress["partitions"][0]}[part][field] = value
                checksum = crc32c(json.dumps(body, separators=(",", ":")).encode())
                (self.directory / "manifest.json").write_text(json.dumps({"format": 3, "crc32c": checksum, "backup": body}))
                self.refused(pattern)
        self.assertEqual(self.names("queue"), [])


class Rights(SecuredWorld):
    def test_a_backup_fails_or_says_what_its_user_may_not_see(self):
        def notes():
            return "\n".join(self.ok("backup", self.path("backup"), "--output", "json", env=as_app).json()["notes"])

        self.node()
        for topic in "jobs", "hidden":
            self.ok("topic", "create", topic, "-p", "1")
        self.ok("queue", "create", "mail", "--from", "jobs", "--from", "hidden")
        as_app = {"PESSOA_SECRET_FILE": "", "PESSOA_CLIENT_SETTINGS": self.user("app", "--consume", "jobs")}
        self.assertIn("any queues and groups that your user may not describe are left out", notes())
        self.ok("acl", "add", "app", "describe", "--cluster")
        self.fails(5, "queue 'mail' cannot be saved", "backup", self.path("backup"), env=as_app)
        self.ok("acl", "add", "app", "describe", "--group", "mail")
        self.assertRegex(notes(), "(?s)queue 'mail' reads 1 topic that your user may not describe.*dead-letter topic mail.dead")
        self.ok("topic", "delete", "jobs", "--yes")
        self.ok("queue", "delete", "mail", "--yes")
        self.ok("acl", "add", "app", "alter", "--cluster")
        self.fails(5, "queue 'mail' cannot be restored.*nothing was restored", "restore", self.path("backup"), env=as_app)


if __name__ == "__main__":
    unittest.main(verbosity=2)
