"""A recent librdkafka chooses its partitions with assign() and commits, in both group protocols, with and without an instance id.

Run by `scripts/interop assign`.
"""
import contextlib
import itertools
import time
import unittest

from broker import PATIENCE, Broker
from confluent_kafka import Consumer, KafkaException, TopicPartition

VARIANTS = list(itertools.product(("classic", "consumer"), (None, "instance")))


class Assign(Broker):
    def setUp(self):
        super().setUp()
        self.numbers = self.topic("numbers")
        self.kcat("-P", "-t", self.numbers, stdin=b"".join(b"%d\n" % number for number in range(10)))

    def consumer(self, group, protocol, instance=None):
        settings = {"bootstrap.servers": self.kafka, "group.id": group, "group.protocol": protocol, "enable.auto.commit": False,
                    "auto.offset.reset": "earliest"}
        return contextlib.closing(Consumer(settings | ({"group.instance.id": instance} if instance else {})))

    def read_and_commit(self, consumer):
        """Returns the offset of the one record that it has read."""
        deadline = time.monotonic() + PATIENCE
        while (record := consumer.poll(0.1)) is None:
            self.assertLess(time.monotonic(), deadline, "no record")
        self.assertIsNone(record.error())
        self.assertEqual([result.error for result in consumer.commit(record, asynchronous=False)], [None])
        return record.offset()

    def assign_and_commit(self, group, protocol, instance):
        with self.consumer(group, protocol, instance) as consumer:
            consumer.assign([TopicPartition(self.numbers, 0)])
            return self.read_and_commit(consumer)

    def committed(self, group):
        with self.consumer(group, "classic") as consumer:
            return consumer.committed([TopicPartition(self.numbers, 0)], PATIENCE)[0].offset

    def test_a_new_group_stores_the_commit(self):
        for protocol, instance in VARIANTS:
            with self.subTest(protocol=protocol, instance=instance):
                group = self.name(f"new-{protocol}-{instance}")
                self.assertEqual([self.assign_and_commit(group, protocol, instance) for _ in range(2)], [0, 1])
                self.assertEqual(self.committed(group), 2)

    def test_a_group_whose_members_have_left_stores_the_commit(self):
        for protocol, instance in VARIANTS:
            with self.subTest(protocol=protocol, instance=instance):
                group = self.name(f"empty-{protocol}-{instance}")
                with self.consumer(group, protocol) as member:
                    member.subscribe([self.numbers])
                    self.read_and_commit(member)
                self.assertEqual(self.assign_and_commit(group, protocol, instance), 1)
                self.assertEqual(self.committed(group), 2)

    def test_a_group_with_members_refuses_the_commit(self):
        for protocol, instance in VARIANTS:
            with self.subTest(protocol=protocol, instance=instance):
                group = self.name(f"busy-{protocol}-{instance}")
                with self.consumer(group, protocol) as member:
                    member.subscribe([self.numbers])
                    self.read_and_commit(member)
                    with self.assertRaisesRegex(KafkaException, "UNKNOWN_MEMBER_ID"):
                        self.assign_and_commit(group, protocol, instance)
                self.assertEqual(self.committed(group), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
