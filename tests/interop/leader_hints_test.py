"""A recent librdkafka on three nodes: it fetches by topic id, and follows leader hints when leadership moves.

Run by `scripts/interop leader_hints`.
"""
import logging
import re
import time
import unittest

from broker import PATIENCE, World
import confluent_kafka

PARTITIONS = 6
HINT = r"updated with leader 3 and epoch"  # librdkafka logs this for a hint, and not for an answer to Metadata


class KeptLog(logging.Handler):
    """What one client logs."""

    def __init__(self):
        super().__init__()
        self.lines = []
        self.logger = logging.Logger("librdkafka")
        self.logger.addHandler(self)

    def emit(self, record):
        self.lines.append(record.getMessage())

    def has(self, pattern):
        return any(re.search(pattern, line) for line in self.lines)


class LeaderHints(World):
    def setUp(self):
        super().setUp()
        self.start_three_nodes()
        self.ok("topic", "create", "orders", "-p", str(PARTITIONS))
        common = {"bootstrap.servers": ",".join(node.kafka for node in self.nodes), "debug": "protocol,metadata,topic"}
        self.producer_log, self.consumer_log = KeptLog(), KeptLog()
        self.producer = confluent_kafka.Producer({**common, "enable.idempotence": True, "logger": self.producer_log.logger})
        self.consumer = confluent_kafka.Consumer({**common, "group.id": "unused", "enable.auto.commit": False,
                                                  "logger": self.consumer_log.logger})
        self.addCleanup(self.consumer.close)
        self.consumer.assign([confluent_kafka.TopicPartition("orders", index, 0) for index in range(PARTITIONS)])
        self.rounds = 0

    def round_trip(self):
        """One more record in each partition, written once and read once."""
        value, errors, read = b"%d" % self.rounds, [], []
        for index in range(PARTITIONS):
            self.producer.produce("orders", value, partition=index, on_delivery=lambda error, _: errors.append(error))
        self.producer.flush(PATIENCE)
        self.assertEqual(errors, [None] * PARTITIONS)
        deadline = time.monotonic() + PATIENCE
        while len(read) < PARTITIONS and time.monotonic() < deadline:
            if (record := self.consumer.poll(0.1)) is not None:
                self.assertIsNone(record.error())
                read.append((record.partition(), record.offset(), record.value()))
        self.assertEqual(sorted(read), [(index, self.rounds, value) for index in range(PARTITIONS)])
        self.rounds += 1

    def leaders(self):
        return {each["leader"] for each in self.ok("topic", "describe", "orders", "--output", "json").json()["partitions"]}

    def test_it_follows_leadership_back_to_a_node_that_has_returned(self):
        self.round_trip()
        self.assertTrue(self.producer_log.has(r"Sent ProduceRequest \(v1[01],"))
        self.assertTrue(self.consumer_log.has(r"Sent FetchRequest \(v16,"))
        self.assertEqual(self.nodes[2].end(), 0)
        self.round_trip()
        # On another port, which the clients can learn only from an answer.
        node = self.start(self.path("3"), "--peer-listen", self.nodes[2].at["peer"], new=False)
        node.until(lambda: 3 in self.leaders())
        self.assertIn(3, self.leaders())
        self.round_trip()
        self.producer.poll(0)
        for log in (self.producer_log, self.consumer_log):
            self.assertTrue(log.has(HINT), "\n".join(log.lines[-200:]))


if __name__ == "__main__":
    unittest.main(verbosity=2)
