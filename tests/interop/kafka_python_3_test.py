"""kafka-python 3, from PyPI, produces and consumes. Run by `scripts/interop kafka_python_3`."""
import itertools
import unittest

from kafka import KafkaConsumer, KafkaProducer, TopicPartition

from broker import PATIENCE, Broker

VALUES = [b"record %d" % number for number in range(100)]


class KafkaPython3(Broker):
    def setUp(self):
        super().setUp()
        self.orders = self.topic("orders")
        producer = KafkaProducer(bootstrap_servers=self.kafka)
        self.addCleanup(producer.close, 0)
        sent = [producer.send(self.orders, value) for value in VALUES]
        self.assertEqual([future.get(PATIENCE).offset for future in sent], list(range(len(VALUES))))

    def consumer(self, **settings):
        consumer = KafkaConsumer(self.orders, bootstrap_servers=self.kafka, auto_offset_reset="earliest", enable_auto_commit=False,
                                 consumer_timeout_ms=PATIENCE * 1000, **settings)
        self.addCleanup(consumer.close)
        return consumer

    def assert_reads(self, consumer, values):
        self.assertEqual([record.value for record in itertools.islice(consumer, len(values))], values)

    def test_a_consumer_finds_the_start_and_the_end(self):
        consumer, partition = self.consumer(), TopicPartition(self.orders, 0)
        self.assert_reads(consumer, VALUES)
        self.assertEqual(consumer.end_offsets([partition]), {partition: len(VALUES)})

    def test_a_group_goes_on_behind_its_commit(self):
        group = self.name("billing")
        first = self.consumer(group_id=group)
        self.assert_reads(first, VALUES[:40])
        first.commit()
        first.close()
        self.assert_reads(self.consumer(group_id=group), VALUES[40:])


if __name__ == "__main__":
    unittest.main(verbosity=2)
