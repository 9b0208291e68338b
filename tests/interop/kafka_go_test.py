"""kafka-go, which tolerates less than other clients: it crashes on consecutive empty batches, and returns every commit error.

Run by `scripts/interop kafka_go`, which builds go/kafkago below the folder that PESSOA_INTEROP_CLIENTS names.
"""
import os
import re
import unittest

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic

from broker import PATIENCE, native
from groups_test import Member, Sharing

PROGRAM = os.path.join(os.environ["PESSOA_INTEROP_CLIENTS"], "go", "bin", "kafkago")
SEGMENT_BYTES = 1 << 20  # the smallest that Kafka accepts


class KafkaGo(Sharing):
    def reader(self, topic, *arguments):
        reader = Member(self, [PROGRAM, self.kafka, topic, *map(str, arguments)])
        self.addCleanup(reader.end)
        self.members.append(reader)
        return reader

    def while_running(self, reader, holds, what):
        """Waits until `holds`, and fails at once if the reader ends."""
        self.until(lambda: reader.process.poll() is not None or holds(), what)
        self.assertIsNone(reader.process.poll(), reader.errors()[:2000])


class Compacted(KafkaGo):
    flags = ("--upkeep-interval", "100ms")

    def write(self, topic, records, *flags):
        self.kcat("-P", "-t", topic, "-K", ":", "-Z", *flags, stdin="".join(f"{key}:{value}\n" for key, value in records).encode())

    def compact(self, topic, offsets, **config):
        """Turns compaction on and waits until only `offsets` are left. The larger segments merge the old ones, gap after gap."""
        config = {key.replace("_", "."): value for key, value in config.items()}
        resource = ConfigResource("topic", topic, {"cleanup.policy": "compact", "segment.bytes": 16 * SEGMENT_BYTES, **config})
        admin = AdminClient({"bootstrap.servers": self.kafka})  # must outlive the answer
        admin.alter_configs([resource])[resource].result(PATIENCE)
        self.until(lambda: [record.offset for record in self.kcat_read(topic)] == offsets, "compaction")

    def read_across_gaps(self, *producer_flags):
        """Two runs of one key, each longer than two segments, between records that stay."""
        topic = self.topic("compacted", segment_bytes=SEGMENT_BYTES)
        keys = ["first"] + ["a"] * 40 + ["middle"] + ["b"] * 40
        records = [(key, f"{offset:060000}") for offset, key in enumerate(keys)]
        records.append(("last", "x" * 999_000))  # does not fit into the active segment, and so closes it
        self.write(topic, records, *producer_flags)
        kept = [0, 40, 41, 81, 82]
        self.compact(topic, kept)
        for start, max_bytes in ((0, 10_000_000), (0, 1000), (1, 10_000_000), (50, 1000)):
            with self.subTest(start=start, max_bytes=max_bytes):
                expected = [(0, offset, records[offset][1]) for offset in kept if offset >= start]
                reader = self.reader(topic, "from", start, max_bytes)
                self.while_running(reader, lambda: len(reader.seen) >= len(expected), "the last record")
                reader.leave()
                self.assertEqual([record[1] for record in reader.seen], [record[1] for record in expected])
                self.assertTrue(reader.seen == expected, "the values differ")

    def test_gaps_of_whole_batches(self):
        self.read_across_gaps("-X", "batch.num.messages=1")

    def test_gaps_of_an_idempotent_producer(self):
        self.read_across_gaps("-X", "batch.num.messages=1", "-X", "enable.idempotence=true")

    def test_gaps_inside_batches(self):
        self.read_across_gaps("-X", "batch.num.messages=7", "-X", "linger.ms=100")

    @native
    def test_a_gap_at_the_end_of_the_log(self):
        topic = self.topic("compacted")
        self.write(topic, [(key, "stays") for key in "xyz"] + [("a", "goes")] * 10 + [("a", "")], "-X", "batch.num.messages=1",
                   "-X", "enable.idempotence=true")
        self.compact(topic, [0, 1, 2], max_compaction_lag_ms=200, delete_retention_ms=0)
        reader = self.reader(topic, "from", 0, 10_000_000)
        inside = self.reader(topic, "from", 5, 10_000_000)
        self.while_running(reader, lambda: len(reader.seen) >= 3, "the records before the gap")
        self.kcat_read(topic)  # lasts a few fetches, which the readers spend in the gap
        self.write(topic, [("last", "follows")])
        last = (0, 14, "follows")
        self.while_running(reader, lambda: last in reader.seen, "the record after the gap")
        self.while_running(inside, lambda: last in inside.seen, "the record after the gap")
        self.assertEqual(reader.seen, [(0, offset, "stays") for offset in range(3)] + [last])
        self.assertEqual(inside.seen, [last])


class Transactions(KafkaGo):
    @native
    def test_a_committed_only_topic_hides_aborted_records_and_markers(self):
        self.check_sees_only_committed(lambda topic: self.reader(topic, "from", 0, 1_000_000))


class Rebalances(KafkaGo):
    def committed(self, topic):
        consumer = Consumer({"bootstrap.servers": self.kafka, "group.id": self.group})
        try:
            return sum(found.offset for found in consumer.committed([TopicPartition(topic, p) for p in range(4)], PATIENCE))
        finally:
            consumer.close()

    @native
    def test_a_reader_that_starts_before_its_topic_reads_it_and_its_later_partitions(self):
        topic = self.group + "-late"
        reader = self.reader(topic, "group", self.group)
        self.while_running(reader, lambda: "in generation" in reader.errors(), "the first generation")
        admin = AdminClient({"bootstrap.servers": self.kafka})
        self.while_running(reader, lambda: admin.list_groups(self.group, PATIENCE)[0].state == "Stable", "the empty assignment")
        admin.create_topics([NewTopic(topic, 1)])[topic].result(PATIENCE)
        self.kcat("-P", "-t", topic, "-p", "0", stdin=b"first\n")
        self.while_running(reader, lambda: (0, 0, "first") in reader.seen, "the record of the new topic")
        admin.create_partitions([NewPartitions(topic, 2)])[topic].result(PATIENCE)
        self.kcat("-P", "-t", topic, "-p", "1", stdin=b"second\n")
        self.while_running(reader, lambda: (1, 0, "second") in reader.seen, "the record of the new partition")

    def test_the_fetch_and_commit_loop_survives_the_rebalances_of_ten_visitors(self):
        topic = self.topic("busy", 4)
        steady = self.reader(topic, "group", self.group)

        def generations():
            return set(re.findall(r"in generation (\d+)", steady.errors()))

        def work_until(holds, what):
            """Keeps a backlog, so that a rebalance finds the members between a fetch and its commit."""
            def refill_and_check():
                if len(self.sent) - len(self.seen()) < 40:
                    self.send(topic, 40)
                return holds()
            self.while_running(steady, refill_and_check, what)

        def work_through_a_rebalance(known):
            work_until(lambda: generations() > known, "the next generation")
            read = len(steady.seen)
            work_until(lambda: len(steady.seen) >= read + 3, "commits in the new generation")

        work_through_a_rebalance(set())
        for _ in range(10):
            known = generations()
            visitor = self.reader(topic, "group", self.group)
            work_through_a_rebalance(known)
            work_until(lambda: visitor.seen, "a record for the second member")
            known = generations()
            visitor.leave()
            self.assertEqual(visitor.process.returncode, 0, visitor.errors())
            work_through_a_rebalance(known)
        self.while_running(steady, lambda: self.committed(topic) == len(self.sent), "every record is committed")
        self.assertEqual(self.seen(), set(self.sent))
        self.assertGreaterEqual(len(generations()), 21)


if __name__ == "__main__":
    unittest.main(verbosity=2)
