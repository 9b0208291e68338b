"""The offsets that a mirror gives to groups: never ahead of their results, and with a leader epoch."""
import signal
import time
import unittest

from kafka_wire import Connection
from mirror_world import MirrorWorld
from tier import long_test
from world import PATIENCE


class MirroredGroups(MirrorWorld):
    def setUp(self):
        super().setUp()
        for topic in "orders", "results":
            self.at_source("topic", "create", topic, "-p", "1")
        self.write("orders", 30)

    def open_transaction(self, name):
        """The copy of `results` ends before its record."""
        producer = self.producer(**{"transactional.id": name, "transaction.timeout.ms": 600_000})
        producer.init_transactions(PATIENCE)
        producer.begin_transaction()
        self.write("results", 1, producer=producer)
        return producer

    def offset(self, group):
        return self.committed(group).get(("orders", 0))

    def test_offsets_wait_for_the_results_and_follow_a_copy_that_always_lags(self):
        self.trim("orders", 3)
        first = self.open_transaction("first")
        self.commit("billing", "orders", 20)
        mirror = self.mirror()
        self.until(lambda: self.offset("billing") is not None, "the group has an offset")
        self.assertEqual(self.offset("billing"), 3)
        self.until(lambda: "wait for the copy of results-0" in mirror.log(), "the mirror says why")
        self.open_transaction("second")
        self.commit("billing", "orders", 30)
        first.commit_transaction(PATIENCE)
        self.until(lambda: self.offset("billing") != 3, "the group moves")
        self.assertIn(b"groups may repeat input", self.ok("mirror", "promote", "--force").err)
        self.assertEqual((self.offset("billing"), self.ends("results")), (20, [1]))

    def test_topics_that_are_not_copied_hold_nothing_back_and_offsets_have_an_epoch(self):
        self.open_transaction("open")
        self.at_source("produce", "taken", "--create", stdin=b"theirs\n")
        self.ok("topic", "create", "taken", "-p", "1")
        self.commit("billing", "orders", 20)
        self.mirror("--topic", "orders", "--topic", "taken")
        self.until(lambda: self.offset("billing") == 20, "the group's offset")
        with Connection(self.node.kafka) as connection:
            answer = connection.ask("offset_fetch", 7, group_id="billing", name="orders")
        self.assertEqual(answer["committed_leader_epoch"], [self.described("orders")["partitions"][0]["epoch"]])

    @long_test
    def test_a_copy_that_stands_still_is_reported_and_a_stopped_one_is_not_waited_for(self):
        self.open_transaction("open")
        self.commit("billing", "orders", 20)
        self.mirror()
        self.until(lambda: self.offset("billing") == 0, "the group waits")
        deadline = time.monotonic() + 60 + PATIENCE
        while not self.status()["leftOut"] and time.monotonic() < deadline:
            time.sleep(2)
        self.assertRegex(self.fails(3, "", "mirror", "status").out, b"not copied: newer group offsets.*results-0 stands still")
        self.at_source("topic", "delete", "results", "--yes")
        self.until(lambda: self.offset("billing") == 20 and not self.status()["leftOut"], "the group moves")
        self.until(lambda: self.committed("__mirror_faults"), "the copy has stopped for good")
        self.assertIn(b"group offsets have not waited", self.ok("mirror", "promote", "--force").err)

    @long_test
    def test_offsets_wait_for_a_new_partition_of_a_topic_that_was_refused_earlier(self):
        self.ok("topic", "create", "results", "-p", "1")
        mirror = self.mirror()
        self.until(lambda: "not copied: topic results" in mirror.log(), "the refusal")
        self.ok("topic", "delete", "results", "--yes")
        self.until(lambda: self.ends("results"), "the copy")
        self.at_source("topic", "alter", "results", "-p", "2")
        self.write("results", 1, partition=1)
        self.commit("billing", "orders", 20)
        self.until(lambda: self.offset("billing") == 20, "the group's offset")
        self.assertEqual(self.ends("results"), [0, 1])

    @long_test
    def test_a_group_notices_that_the_copy_has_lost_records_before_its_first_read(self):
        self.node = self.start_node("1")
        follower, leader = (self.start(self.path(number), "--peer-listen", "127.0.0.1:0", "--join", self.node.at["peer"], new=False)
                            for number in "23")
        self.env["PESSOA_BOOTSTRAP"] = self.node.rpc
        self.ok("cluster", "health", "-e")
        mirror = self.mirror("--topic", "orders")
        self.until_copied("orders")
        self.ok("topic", "alter", "orders", "-c", "min.insync.replicas=1")
        self.ok("topic", "move", "orders", "-p", "0", "--to", "3,2")
        self.ok("cluster", "moves", "-w")
        follower.end()
        self.write("orders", 2)
        self.commit("billing", "orders", 32)
        self.until(lambda: self.offset("billing") == 32, "the group's offset")
        mirror.stop()
        self.ok("mirror", "promote", "--force")
        leader.end(signal.SIGKILL)
        self.start(self.path("2"), "--listen", follower.rpc, "--peer-listen", follower.at["peer"], new=False)
        self.env["PESSOA_BOOTSTRAP"] = self.node.rpc
        self.until(lambda: self.run_command("topic", "elect", "orders", "-p", "0", "--unclean", "--node", "2", "--yes").status == 0,
                   "the unclean election")
        self.produce("orders", ["a", "b", "c"])
        self.assertEqual(self.ok("consume", "orders", "-g", "billing", "-e").out, b"a\nb\nc\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
