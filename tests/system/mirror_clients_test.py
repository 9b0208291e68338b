"""Consumers of a mirror get no error that its source would not give, and our writers say why it takes no records."""
import signal
import subprocess
import time
import unittest
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition
from mirror_world import MirrorWorld
from world import BINARY, PATIENCE, suspend


class Clients(MirrorWorld):
    def reader(self, topic):
        """One answer without a record or a marker would take it to its largest fetch size, and the next one would be an error."""
        consumer = Consumer({"bootstrap.servers": self.node.kafka, "group.id": "unused", "enable.auto.commit": False, "log_level": 0,
                             "check.crcs": True, "fetch.wait.max.ms": 20, "max.partition.fetch.bytes": 1_000_000_000})
        self.addCleanup(consumer.close)
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        return consumer

    def read_until(self, consumer, values, holds):
        def has_read():
            for record in consumer.consume(100, 0.05):
                self.assertIsNone(record.error())
                values.append(record.value())
            return holds()
        self.until(has_read, "the reader")

    def test_librdkafka_reads_aborted_transactions_without_an_error_also_from_the_bucket(self):
        self.node = self.start_node("destination", "--bucket", self.path("bucket"), "--bucket-interval", "100ms")
        self.env["PESSOA_BOOTSTRAP"] = self.node.rpc
        self.at_source("produce", "money", "--create", stdin=b"first\n")
        self.mirror()
        self.until_copied("money")
        self.ok("topic", "alter", "money", "-c", "local.retention.ms=1")
        live, values, producer = self.reader("money"), [], self.transactional("writer")

        def is_evicted():
            return self.described("money")["partitions"][0].get("localStart") == self.ends("money")[0]

        for number in range(4):
            producer.begin_transaction()
            self.write("money", 1, producer=producer)
            producer.abort_transaction()
            self.read_until(live, values, lambda: self.ends("money") == [3 + 2 * number] and is_evicted())
        self.at_source("produce", "money", stdin=b"last\n")
        self.read_until(live, values, lambda: len(values) == 2)
        self.read_until(self.reader("money"), values, lambda: len(values) == 4)
        self.assertEqual(values, [b"first", b"last"] * 2)

    def mirror_clicks(self):
        self.at_source("produce", "clicks", "--create", stdin=b"first\n")
        self.mirror()
        self.until_copied("clicks")

    def test_our_writers_say_at_once_that_the_topic_is_a_mirror(self):
        self.mirror_clicks()
        reason = "clicks'? is a mirror, and takes no records(.|\n)*pessoa mirror promote"
        self.fails(3, reason, "produce", "clicks", stdin=b"x\n")
        self.fails(3, reason, "produce", "clicks", "--atomic", stdin=b"x\n")
        self.ok("produce", "own", "--create", stdin=b"{}\n")
        Path(self.path("app.log")).write_text("line\n")
        Path(self.path("in.toml")).write_text(f'[source.in]\ntype = "file"\npaths = ["{self.path("app.log")}"]\ntopic = "clicks"\n')
        for command in (("bench", "produce", "--topic", "clicks"), ("sql", "INSERT INTO clicks SELECT * FROM own"),
                        ("connect", "run", self.path("in.toml"), "-e")):
            ended = self.run_command(*command)
            self.assertNotEqual(ended.status, 0, ended)
            self.assertRegex(ended.err.decode(), reason)
        self.assertEqual(self.ends("clicks"), [1])

    def waiting_producer(self, *flags):
        producer = self.spawn([BINARY, "produce", "clicks", self.path("input"), "--delivery-timeout", "10m", *flags])
        self.until(lambda: "clicks is a mirror, so the records wait" in producer.log(), "the warning")
        return producer

    def test_a_producer_with_a_timeout_waits_for_the_promotion_or_for_sigterm(self):
        self.mirror_clicks()
        Path(self.path("input")).write_text("x\n")
        patient, *ended = self.waiting_producer(), self.waiting_producer(), self.waiting_producer("--atomic")
        time.sleep(0.5)  # they have read their input
        for producer in ended:
            producer.process.send_signal(signal.SIGTERM)
        for producer in ended:
            self.assertNotEqual(producer.process.wait(PATIENCE), 0, producer.log())
        self.ok(*self.promotion())
        self.assertEqual(patient.process.wait(PATIENCE), 0, patient.log())
        self.assertEqual(self.ok("consume", "clicks", "-e").out, b"first\nx\n")

    def test_sigterm_ends_writers_whose_cluster_does_not_answer(self):
        self.ok("topic", "create", "t", "-p", "1")
        writers = [self.spawn([BINARY, "bench", kind, "--topic", "t", "--rate", "50", "--records", "100000"]).process
                   for kind in ("produce", "end-to-end")]
        with subprocess.Popen([BINARY, "produce", "t"], stdin=subprocess.PIPE, stderr=subprocess.PIPE, env=self.env) as producer:
            self.addCleanup(producer.kill)
            producer.stdin.write(b"stored\n")
            producer.stdin.flush()
            self.until(lambda: b"stored" in self.ok("consume", "t", "-e").out and self.ends("t")[0] > 100, "all are writing")
            suspend(self.node.process)
            producer.stdin.write(b"in doubt\n")
            producer.stdin.flush()
            time.sleep(0.5)  # it has read the line
            for writer in producer, *writers:
                writer.terminate()
            try:
                self.assertEqual(producer.wait(20), 1)
            finally:
                producer.kill()
            self.assertRegex(producer.stderr.read().decode(), "ended by SIGTERM before the cluster had acknowledged(.|\n)*1 of 2 records")
        for writer in writers:
            writer.wait(20)


if __name__ == "__main__":
    unittest.main()
