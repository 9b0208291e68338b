"""The rules of groups and queues hold for clients that speak Kafka's protocol and bring none of their own."""
import signal
import struct
import unittest

from queue_client import REJECT, RELEASE
from queue_command_test import CommandWorld
from queue_world import DELETE, QueueWorld
from record_history import write_transaction
from tier import long_test

REBALANCE_IN_PROGRESS = 27
LETTER_TOPIC = "errors.deadletterqueue.topic.name"
# The bytes of kafka-go 0.4.51 for the topic "jobs". It names version 1, and lacks that version's owned partitions.
KAFKA_GO_SUBSCRIPTION = bytes.fromhex("0001 00000001 0004 6a6f6273 ffffffff")
KAFKA_GO_NO_ASSIGNMENT = bytes.fromhex("0001 00000000 ffffffff")


class Rounds(QueueWorld):
    def join(self, assignment, member=""):
        """Returns the member's names."""
        joined = self.ask_coordinator("join_group", 1, member_id=member, session_timeout_ms=120_000, rebalance_timeout_ms=120_000,
                                      protocol_type="consumer", name="range", metadata=KAFKA_GO_SUBSCRIPTION)
        names = {"member_id": joined["member_id"][0].decode(), "generation_id": joined["generation_id"][0]}
        self.assertEqual(self.ask_coordinator("sync_group", 0, assignment=assignment, **names)["error_code"], [0])
        return names

    def await_round(self, names):
        self.eventually(lambda: self.ask_coordinator("heartbeat", 0, **names)["error_code"], [REBALANCE_IN_PROGRESS])

    def test_kafka_go_is_told_to_join_when_its_topic_appears_or_grows(self):
        self.start()
        names = self.join(KAFKA_GO_NO_ASSIGNMENT)
        self.ok("topic", "create", "jobs", "-p", "1")
        self.assertEqual(self.ok("group", "describe", "mail", "--output", "json").json()["unassigned"], [{"topic": "jobs", "partition": 0}])
        self.await_round(names)
        names = self.join(struct.pack(">hih4siii", 1, 1, 4, b"jobs", 1, 0, -1), names["member_id"])
        self.ok("topic", "alter", "jobs", "-p", "2")
        self.nodes[0].end(signal.SIGKILL)
        self.start(new=False)
        self.await_round(names)

    def starts(self, partitions):
        return [self.ask_coordinator("offset_fetch", 5, name="jobs", partition_indexes=index)["committed_offset"][0]
                for index in range(partitions)]

    def test_a_group_begins_a_topic_that_it_has_waited_for_at_its_start(self):
        self.start()
        self.join(KAFKA_GO_NO_ASSIGNMENT)
        self.ok("topic", "create", "jobs", "-p", "2")
        self.assertEqual(self.starts(2), [0, 0])

    def test_an_idle_group_begins_added_partitions_at_their_start_until_it_is_moved(self):
        self.start()
        self.ok("topic", "create", "jobs", "-p", "1")
        self.ok("produce", "jobs", stdin=b"read\n")
        self.ok("consume", "jobs", "-g", "mail", "-e")
        self.ok("topic", "alter", "jobs", "-p", "2")
        self.ok("produce", "jobs", "-p", "1", stdin=b"first\n")
        self.nodes[0].end(signal.SIGKILL)
        self.start(new=False)
        self.assertEqual(self.starts(2), [1, 0])
        self.ok("group", "seek", "mail", "--topic", "jobs", "--to", "end")
        self.assertEqual(self.starts(2), [1, 1])

    def test_a_group_that_never_commits_does_not_read_an_added_partition_at_each_start(self):
        self.start()
        self.ok("topic", "create", "jobs", "-p", "1")
        names = self.join(KAFKA_GO_NO_ASSIGNMENT)
        self.ok("topic", "alter", "jobs", "-p", "2")
        self.assertEqual(self.starts(2), [-1, 0])
        self.assertEqual(self.ask_coordinator("leave_group", 0, member_id=names["member_id"])["error_code"], [0])
        self.assertEqual(self.starts(2), [-1, -1])


class Epochs(QueueWorld):
    def commit(self, offset, epoch):
        answer = self.ask_coordinator("offset_commit", 6, member_id="", generation_id=-1, name="jobs", committed_offset=offset,
                                      committed_leader_epoch=epoch)
        self.assertEqual(answer["error_code"], [0])

    def stored_epoch(self):
        return self.ask_coordinator("offset_fetch", 5, name="jobs")["committed_leader_epoch"][0]

    def test_a_consumer_that_takes_over_from_sarama_repeats_nothing(self):
        self.start()
        self.ok("produce", "jobs", "--create", "-p", "0", stdin=b"a\n")
        self.commit(1, 0)
        self.nodes[0].end()
        self.start(new=False)
        self.ok("produce", "jobs", "-p", "0", stdin=b"b\nc\n")
        self.commit(2, 0)  # Sarama repeats the epoch that it has fetched
        self.until(lambda: self.stored_epoch() > 0)
        self.assertEqual(self.ok("consume", "jobs", "-g", "mail", "-e").out, b"c\n")
        self.commit(1, -1)
        self.assertGreaterEqual(self.stored_epoch(), 0)

    @long_test
    def test_a_loss_is_noticed_without_an_epoch_and_not_hidden_by_a_late_commit(self):
        self.start_three_nodes()
        first, follower, leader = self.nodes
        self.env["PESSOA_BOOTSTRAP"] = first.rpc
        self.ok("topic", "create", "jobs", "-p", "1", "-r", "2", "-c", "min.insync.replicas=1")
        self.ok("topic", "move", "jobs", "-p", "0", "--to", "3,2")
        self.ok("cluster", "moves", "-w")
        self.ask_coordinator("offset_fetch", 5, name="jobs")
        self.ok("cluster", "health", "-e")
        follower.end()
        self.ok("produce", "jobs", stdin=b"lost\nlost\n")
        epoch = self.ok("topic", "describe", "jobs", "--output", "json").json()["partitions"][0]["epoch"]
        self.commit(2, -1)
        leader.end(signal.SIGKILL)
        self.start(self.path("2"), "--listen", follower.rpc, "--peer-listen", follower.at["peer"], new=False)
        self.env["PESSOA_BOOTSTRAP"] = first.rpc
        self.until(lambda: self.run_command("topic", "elect", "jobs", "-p", "0", "--unclean", "--node", "2", "--yes").status == 0)
        self.ok("produce", "jobs", stdin=b"a\nb\nc\n")
        self.assertEqual(self.ok("consume", "jobs", "-g", "mail", "-e").out, b"a\nb\nc\n")
        self.commit(2, epoch)
        self.ok("consume", "jobs", "-g", "other", "-e")  # outlasts the coordinator's question
        self.assertEqual(self.ok("consume", "jobs", "-g", "mail", "-e").out, b"a\nb\nc\n")


class Defaults(CommandWorld):
    def setUp(self):
        super().setUp()
        self.start(None, "--auto-create", "off")
        self.create_as_kafka_client("jobs")

    def member(self, queue="mail"):
        self.assertEqual(self.heartbeat("member", group=queue)["error_code"], [0])
        return self.worker(queue=queue)

    def dead_jobs(self, queue):
        return [job["valueStart"] for job in self.ok("queue", "dead", queue, "--output", "json").json()["jobs"]]

    def test_a_members_queue_runs_existing_jobs_but_no_aborted_ones_and_keeps_dead_ones(self):
        write_transaction(self, "jobs", ["aborted"], commit=False)
        self.send("failing")
        worker = self.member()
        self.assertEqual([job.value for job in worker.take_some()], [b"failing"])
        self.assertEqual(self.dead_jobs("mail"), [])
        self.configure(share_retry_backoff_ms=0)
        for _ in range(9):
            self.assertEqual(worker.acknowledge(RELEASE, 2), 0)
            worker.take(1)
        self.assertEqual(worker.acknowledge(RELEASE, 2), 0)
        self.eventually(lambda: self.described("dead"), (1,))
        self.assertEqual(self.dead_jobs("mail"), ["failing"])

    def test_a_queue_whose_usual_letter_topic_is_impossible_gets_another(self):
        self.send("bad")
        self.ok("topic", "create", "taken.dead", "-c", "cleanup.policy=compact")
        for queue in "no topic/name", "taken":
            worker = self.member(queue)
            worker.take(1)
            self.assertEqual(worker.acknowledge(REJECT, 0), 0)
            self.eventually(lambda name=queue: self.positions(name), [(1, 0)])
            self.assertEqual(self.dead_jobs(queue), ["bad"])

    def test_the_settings_of_the_changelog_give_kafkas_behaviour_back(self):
        self.send("old")
        self.configure(share_auto_offset_reset="latest", share_isolation_level="read_uncommitted", share_delivery_count_limit=5,
                       share_partition_max_record_locks=2000, share_retry_backoff_ms=0, errors_deadletterqueue_topic_name="",
                       errors_deadletterqueue_copy_record_enable="false")
        worker = self.member()
        self.eventually(lambda: worker.fetch() or self.positions(), [(1, 0)])
        write_transaction(self, "jobs", ["aborted"], commit=False)
        self.assertEqual([job.value for job in worker.take_some()], [b"aborted"])
        self.assertEqual(worker.acknowledge(REJECT, 1), 0)
        self.eventually(lambda: self.described("dead"), (1,))
        self.fails(4, "mail.dead", "topic", "describe", "mail.dead")
        self.assertEqual(self.alter({LETTER_TOPIC: None}, config_operation=DELETE), (0, ""))
        self.assertEqual(self.settings()[LETTER_TOPIC], "mail.dead")


class Seeks(CommandWorld):
    def seek(self, offset):
        self.without_workers()
        self.assertFalse(any(self.ask_coordinator("alter_share_group_offsets", topic_name="jobs", start_offset=offset)["error_code"]))

    def test_kafkas_reset_keeps_scheduled_jobs(self):
        self.prepare("skipped", topic_flags=("-p", "1", "-c", "index.due=true"))
        self.ok("produce", "jobs", "--delay", "7d", stdin=b"later\n")
        self.seek(2)
        self.assertEqual(self.described("lag", "scheduled"), (0, 1))

    def test_a_seek_back_drops_the_scheduled_jobs_before_it_only_if_told_to(self):
        self.prepare(topic_flags=("-p", "1", "-c", "index.due=true"))
        self.ok("produce", "jobs", "--delay", "7d", stdin=b"later\n")
        self.send("a", "b", "c")
        self.drain("cat")
        self.ok("queue", "seek", "mail", "--to", "3")
        self.eventually(lambda: self.described("lag", "scheduled"), (1, 1))
        said = self.ok("queue", "seek", "mail", "--to", "2", "--drop-scheduled").err
        self.eventually(lambda: self.described("lag", "scheduled"), (2, 0))
        self.assertIn(b"the seek drops", said)

    def test_a_queue_is_shifted_and_not_moved_by_a_count_from_the_start(self):
        self.prepare("a", "b", topic_flags=("-p", "1"))
        self.drain("cat")
        self.send("c", "d")
        self.fails(2, "count from the start.*--shift-by 1", "queue", "seek", "mail", "--to", "+1")
        self.ok("queue", "seek", "mail", "--shift-by", "1")
        self.assertEqual(self.drain("cat").out, b"d")

    def test_kafkas_reset_revives_the_dead_jobs_that_it_delivers_again(self):
        self.prepare(*"abcd", topic_flags=("-p", "1"))
        self.drain("grep -q c || exit 65")
        self.seek(1)
        self.assertEqual((self.described("dead"), self.drain("cat").out), ((1,), b"bcd"))
        self.ok("queue", "retry", "mail")
        self.assertEqual((self.drain("cat").out, self.described("dead")), (b"a", (0,)))

    @long_test
    def test_many_letters_are_read_from_another_node(self):
        self.start_three_nodes()
        self.prepare(topic_flags=("-p", "1"))
        self.submit(5000)
        worker = self.worker()
        worker.take(5000)
        self.assertFalse(any(worker.ask("share_acknowledge", [{"first_offset": 0, "last_offset": 4999, "acknowledge_types": REJECT}])
                             ["error_code"]))
        worker.close()
        self.eventually(lambda: self.described("dead"), (5000,))
        for leader, position in ("1,2,3", 2500), ("2,3,1", 10):
            self.ok("topic", "move", "mail.dead", "-p", "0", "--to", leader)
            self.ok("cluster", "moves", "-w")
            self.seek(position)
            self.assertEqual(self.described("dead"), (position,))


class LostJobs(CommandWorld):
    def test_a_worker_that_counts_its_jobs_fails_for_the_deleted_ones_that_it_passes(self):
        self.prepare("lost", "lost", topic_flags=("-p", "1"))
        self.ok("topic", "truncate", "jobs", "--yes")
        self.send("a", "b")
        counted = ("queue", "work", "mail", "-n", "1", "--", "true")
        self.fails(1, "queue mail has lost up to 2 jobs", *counted)
        self.ok(*counted)


class Limit(CommandWorld):
    def test_status_describe_and_the_worker_name_the_limit_that_delayed_jobs_fill(self):
        setting = "share.partition.max.record.locks"
        self.prepare("down", "down", "healthy", topic_flags=("-p", "1"), share_retry_backoff_ms=300_000, share_partition_max_record_locks=2)
        worker = self.work("grep healthy >> done")
        self.says(worker, f"fill its {setting} of 2")
        self.assertIn(f"fill its {setting} of 2", self.ok("queue", "describe", "mail").err.decode())
        self.assertIn(f"fill its {setting} of 2", self.run_command("status").out.decode())
        self.assertIn(f"pessoa queue alter mail -c '{setting}=10000'", worker.errors())
        self.ok("queue", "alter", "mail", "-c", f"{setting}=10000")
        self.until(lambda: self.lines("done"))
        self.assertNotIn(setting, self.run_command("status").out.decode())


if __name__ == "__main__":
    unittest.main(verbosity=2)
