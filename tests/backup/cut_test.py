"""A backup is one moment of the cluster, and that moment stays readable while it is copied."""
import signal
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from backup_world import BUSY_COMPACTION, KEYS, BackupWorld, versions
from confluent_kafka import Consumer, TopicPartition
from kafka_wire import Connection
from tier import long_test
from world import PATIENCE


class Cut(BackupWorld):
    def test_an_open_transaction_is_left_out_until_it_is_committed(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.produce("orders", ["before"] * 10)
        unfinished = self.open_transaction("slow", "orders")
        self.produce("orders", ["plain"] * 500)
        self.produce("orders", ["atomic"] * 500, "--atomic")
        first = self.back_up()
        self.assertEqual((first["notes"], self.manifest()["format"]), ([], 2))
        source = self.node
        self.assertEqual(self.restore_elsewhere()["cut"], first["cut"])
        later = ["plain"] * 500 + ["atomic"] * 500
        self.assertEqual(self.lines("orders"), ["before"] * 10 + later)
        origin, = self.ok("topic", "describe", "orders", "--output", "json").json()["origins"]
        self.assertEqual(origin, {"id": self.manifest()["backup"]["topics"][0]["id"], "cut": first["cut"], "ends": [1012],
                                  "stableEnds": [10]})

        self.env["PESSOA_BOOTSTRAP"] = source.rpc
        unfinished.commit_transaction(PATIENCE)
        self.back_up()
        self.assertEqual((self.manifest()["format"], list(self.directory.glob("*.tail.*"))), (1, []))
        self.restore_elsewhere()
        self.assertEqual(self.lines("orders"), ["before"] * 10 + ["in a transaction"] + later)

    def test_a_transaction_has_its_records_and_offsets_or_neither(self):
        for topic in ("in", "out"):
            self.ok("topic", "create", topic, "-p", "1")
        self.produce("in", ["input"] * 100)
        self.open_transaction("crashed", "out")
        consumer = Consumer({"bootstrap.servers": self.node.kafka, "group.id": "copier", "log_level": 0})
        self.addCleanup(consumer.close)
        for name, offset in (("committed", 60), ("open", 100)):
            producer = self.open_transaction(name, "out")
            producer.send_offsets_to_transaction([TopicPartition("in", 0, offset)], consumer.consumer_group_metadata(), PATIENCE)
            if name == "committed":
                producer.commit_transaction(PATIENCE)
        self.back_up()
        self.restore_elsewhere()
        self.assertEqual((self.lines("out"), self.committed("copier")), (["in a transaction"], [60]))

    def test_the_offsets_of_a_group_may_fill_several_pages(self):
        self.ok("topic", "create", "orders", "-p", "300")
        metadata = "m" * 4000
        consumer = Consumer({"bootstrap.servers": self.node.kafka, "group.id": "wide", "log_level": 0})
        self.addCleanup(consumer.close)
        with Connection(self.node.kafka) as connection:
            consumer.commit(offsets=[TopicPartition("orders", 0, 0)], asynchronous=False)
            for partition in range(300):
                connection.ask("offset_commit", 2, group_id="wide", generation_id_or_member_epoch=-1, name="orders",
                               partition_index=partition, committed_offset=0, committed_metadata=metadata)
        self.back_up()
        offsets = self.manifest()["backup"]["topics"][0]["groups"][0]["offsets"]
        self.assertEqual(offsets, [{"partition": partition, "committed": 0, "metadata": metadata} for partition in range(300)])

    def create_prices(self):
        self.ok("topic", "create", "prices", "-p", "1", *BUSY_COMPACTION)
        self.write("prices", versions("old"))

    def await_compaction(self):
        self.until(lambda: not any(value.startswith("old") for value in self.lines("prices")), "compaction has removed the old values")

    def test_compaction_waits_for_the_copy(self):
        self.create_prices()
        slow = self.slow_backup("prices")
        self.write("prices", versions("new"))
        time.sleep(2)  # ten rounds of upkeep
        self.lift_quota()
        self.assertEqual(self.finish(slow)["notes"], [])
        self.await_compaction()
        self.restore_elsewhere()
        self.assertEqual(self.lines("prices", "%k %v"), [f"{key} {value}" for key, value in versions("old")])

    @long_test
    def test_a_deletion_of_records_waits_for_the_copy(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.write("orders", versions("old"))
        slow = self.slow_backup("orders")
        with Connection(self.node.kafka) as connection, ThreadPoolExecutor() as background:
            deletion = background.submit(connection.ask, "delete_records", 1, name="orders", offset=1900, timeout_ms=30_000)
            time.sleep(1)
            self.assertFalse(deletion.done())
            self.lift_quota()
            self.assertEqual(self.finish(slow)["notes"], [])
            self.assertEqual(deletion.result(PATIENCE)["low_watermark"], [1900])
        self.restore_elsewhere()
        self.assertEqual(self.lines("orders", "%k"), KEYS)

    def test_records_that_retention_removes_are_named(self):
        self.ok("topic", "create", "orders", "-p", "1", "-c", "segment.bytes=65536")
        self.write("orders", versions("old"))
        slow = self.slow_backup("orders")
        self.ok("topic", "alter", "orders", "-c", "retention.bytes=100000")
        self.until(lambda: self.log_start("orders") > 1500, "retention has removed records")
        self.lift_quota()
        self.assert_note(self.finish(slow), r"offsets 0 to 1\d\d\d of orders\[0\] are missing")

    @long_test
    def test_a_partition_begins_after_the_records_that_retention_removes_from_its_tail(self):
        self.ok("topic", "create", "orders", "-p", "1", "-c", "segment.bytes=65536")
        self.produce("orders", ["before"])
        unfinished = self.open_transaction("slow", "orders")
        self.write("orders", versions("old"))
        slow = self.slow_backup("orders")
        unfinished.commit_transaction(PATIENCE)
        self.ok("topic", "alter", "orders", "-c", "retention.bytes=100000")
        self.until(lambda: self.log_start("orders") > 1500, "retention has removed records")
        self.lift_quota()
        self.assert_note(self.finish(slow), r"offsets 0 to 1\d\d\d of orders\[0\] are missing")
        self.restore_elsewhere()
        self.assertGreater(self.log_start("orders"), 1500)

    def log_start(self, topic):
        return self.ok("topic", "describe", topic, "--output", "json").json()["partitions"][0]["logStart"]

    def test_a_partition_without_a_leader_is_named_at_the_timeout(self):
        self.nodes.pop().end()
        self.start_three_nodes()
        self.ok("topic", "create", "single", "-p", "3", "-r", "1")
        self.nodes[-1].end(signal.SIGKILL)
        self.fails(3, r"single-\d has no leader", "backup", self.directory, "--timeout", "3s")

    @long_test
    def test_a_stopped_backup_lets_compaction_go_on_and_fails(self):
        self.create_prices()
        stopped = self.hold_backup("prices")
        self.write("prices", versions("new"))
        self.await_compaction()
        ended = self.end_of(stopped)
        self.assertEqual(ended.status, 3, ended)
        self.assertIn(b"the backup's hold has expired", ended.err)
        self.assertFalse((self.directory / "manifest.json").exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
