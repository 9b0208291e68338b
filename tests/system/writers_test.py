"""What Kafka's producers are promised and told with their own default settings."""
import json
import signal
import unittest

import confluent_kafka

from kafka_batch import batch
from kafka_wire import Connection, Request
from rack_world import RackWorld
from tier import long_test
from world import PATIENCE, suspend


class Writers(RackWorld):
    def producer(self, node, **settings):
        return confluent_kafka.Producer({"bootstrap.servers": node.kafka, "linger.ms": 0, "log_level": 0, **settings})

    def write(self, producer, topic, **record):
        """Returns the error, if there is one."""
        reports = []
        producer.produce(topic, b"value", on_delivery=lambda error, _: reports.append(error), **record)
        self.assertEqual(producer.flush(PATIENCE), 0)
        return reports[0]

    def test_acks_1_waits_for_the_followers_unless_the_topic_allows_less(self):
        self.start_racks()
        self.topic_led_by_east("safe")
        self.topic_led_by_east("quick")
        patient = self.producer(self.east, acks=1)
        hasty = self.producer(self.east, **{"acks": 1, "message.timeout.ms": 1000})
        self.assertIsNone(self.write(patient, "safe"))
        self.until(lambda: self.write(hasty, "safe") is None, "a connection")
        for node in (self.west, self.north):
            suspend(node.process)
        self.assertIsNotNone(self.write(hasty, "safe"))
        for node in (self.west, self.north):
            node.process.send_signal(signal.SIGCONT)

        self.ok("cluster", "health", "-e")
        self.ok("topic", "alter", "quick", "-c", "leader.acks.enable=true")
        self.place("quick", [1, 3, 2])
        self.assertIsNone(self.write(patient, "quick"))
        for node in (self.west, self.north):
            suspend(node.process)
        self.assertIsNone(self.write(patient, "quick"))

    def test_acks_1_is_refused_below_the_minimum_unless_the_topic_allows_less(self):
        self.start_racks()
        self.topic_led_by_east("t", "-c", "min.insync.replicas=3")
        producer = self.producer(self.east, acks=1, retries=0)
        self.until(lambda: self.write(producer, "t") is None, "a connection")
        self.north.end(signal.SIGKILL)
        self.until(lambda: len(self.partitions("t")[0]["isr"]) == 2, "a smaller in-sync set")
        self.assertEqual(self.write(producer, "t").code(), confluent_kafka.KafkaError.NOT_ENOUGH_REPLICAS)
        self.ok("topic", "alter", "t", "-c", "leader.acks.enable=true")
        self.until(lambda: self.write(producer, "t") is None, "Kafka's rule")

    def test_librdkafka_is_woken_after_it_has_sent_offsets_and_can_still_commit(self):
        node = self.start(None, "--peer-listen", "127.0.0.1:0")
        self.ok("topic", "create", "t")
        events = []
        producer = self.producer(node, **{"transactional.id": "app", "stats_cb": lambda text: events.append(json.loads(text)),
                                          "statistics.interval.ms": 100})
        consumer = confluent_kafka.Consumer({"bootstrap.servers": node.kafka, "group.id": "g"})
        self.addCleanup(consumer.close)
        producer.init_transactions(PATIENCE)
        producer.begin_transaction()
        self.assertIsNone(self.write(producer, "t"))
        producer.send_offsets_to_transaction([confluent_kafka.TopicPartition("t", 0, 1)], consumer.consumer_group_metadata(), PATIENCE)

        def connections():
            producer.poll(0.2)
            return events[-1]["brokers"]["TxnCoordinator"]["connects"] if events else 0
        before = self.until(connections, "statistics")
        self.until(lambda: connections() > before, "a new connection")
        producer.commit_transaction(PATIENCE)
        self.assertEqual(consumer.committed([confluent_kafka.TopicPartition("t", 0)], PATIENCE)[0].offset, 1)

    def test_the_log_and_the_status_give_the_reason_that_librdkafka_hides(self):
        self.start_racks()
        self.ok("topic", "create", "table", "-p", "2", "-c", "index.keys=true", "-c", "cleanup.policy=compact")
        self.place("table", [2, 1, 3], 0)
        self.place("table", [2, 1, 3], 1)
        producer = self.producer(self.east)
        for _ in range(3):
            self.assertNotIn("murmur2", self.write(producer, "table", key=b"a").str())
        self.until(lambda: "partitioner=murmur2_random" in self.west.errors(), "the node has written its log")
        self.assertEqual(self.west.errors().count("partitioner=murmur2_random"), 1)
        self.assertRegex(self.ok("status", "--all").out.decode(), r"(?s)topic table.*partitioner=murmur2_random")
        self.ok("topic", "delete", "table", "--yes")
        self.until(lambda: b"murmur2" not in self.ok("status", "--all").out, "the end of the notice")

    @long_test
    def test_the_log_and_the_status_say_that_new_producers_have_to_wait(self):
        node = self.start(None)
        self.ok("topic", "create", "t")
        self.ok("produce", "t", stdin=b"first\n")
        with Connection(node.kafka) as connection:
            for first in range(1_000_000, 1_100_000, 200):
                answers = connection.ask_at_once(*(Request("produce", 9, name="t", index=0, acks=-1, timeout_ms=1000 * PATIENCE,
                                                           records=batch(b"", producer, 0, 0)) for producer in range(first, first + 200)))
        self.assertEqual([answer["error_code"] == [0] for answer in answers[-2:]], [True, False])
        self.assertEqual(node.errors().count("100000 idempotent producers"), 1)
        self.assertRegex(self.ok("status", "--all").out.decode(), r"(?s)topic t .*--producers-max")


if __name__ == "__main__":
    unittest.main()
