"""A node, a directory for its backup, and a backup that can be held in the middle of its copy."""
import json
import signal
import subprocess
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from stream_world import StreamWorld
from world import BINARY, PATIENCE, Ended, suspend

BUSY_COMPACTION = ("-c", "cleanup.policy=compact", "-c", "segment.bytes=65536", "-c", "min.cleanable.dirty.ratio=0", "-c", "segment.ms=200")
KEYS = [f"key-{number}" for number in range(2000)]


def versions(name):
    return [(key, name.ljust(1000, ".")) for key in KEYS]


class BackupWorld(StreamWorld):
    backup_flags: tuple[str, ...] = ()

    def setUp(self):
        super().setUp()
        self.directory = Path(self.path("backup"))

    def back_up(self, *flags):
        return self.ok("backup", self.directory, "--output", "json", *self.backup_flags, *flags).json()

    def restore_in_place(self, *topics):
        for topic in topics:
            self.ok("topic", "delete", topic, "--yes")
        return self.ok("restore", self.directory, "--output", "json", *(f"--topic={topic}" for topic in topics)).json()

    def restore_elsewhere(self, *flags):
        """Commands go to the new cluster from then on."""
        self.node = self.start(self.path(f"data-{len(self.nodes)}"))
        return self.ok("restore", self.directory, "--output", "json", *flags).json()

    def saved_bytes(self, topic):
        identifier = self.ok("topic", "describe", topic, "--output", "json").json()["id"]
        return b"".join(file.read_bytes() for file in self.directory.glob(f"{identifier}.*.batches"))

    def manifest(self):
        return json.loads((self.directory / "manifest.json").read_text())

    def begin_backup(self, *flags):
        return self.begin("backup", self.directory, "--output", "json", *self.backup_flags, *flags)

    def begin(self, *arguments):
        process = subprocess.Popen([BINARY, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                   env=self.env, bufsize=0, start_new_session=True)  # a stopped member can make a group get SIGHUP
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def slow_backup(self, topic):
        """A backup that has its first bytes of the topic, which needs about 2 MB. It is slow until lift_quota()."""
        self.ok("quota", "set", "--client-id", "*", "--consume", "30k")
        process = self.begin_backup()
        self.until(lambda: self.saved_bytes(topic), "the backup has begun to copy")
        return process

    def lift_quota(self):
        self.ok("quota", "remove", "--client-id", "*")

    def hold_backup(self, topic):
        """As slow_backup(), but it is stopped."""
        process = self.slow_backup(topic)
        suspend(process)
        self.lift_quota()
        self.assertIsNone(process.poll())
        return process

    def end_of(self, process):
        process.send_signal(signal.SIGCONT)
        out, err = process.communicate(timeout=PATIENCE)
        return Ended(process.returncode, out, err)

    def finish(self, process):
        ended = self.end_of(process)
        self.assertEqual(ended.status, 0, ended)
        return ended.json()

    def producer(self, **settings):
        return Producer({"bootstrap.servers": self.node.kafka, "log_level": 0, "batch.size": 16_000, **settings})

    def write(self, topic, records, partition=0):
        """Pairs of key and value, in small batches."""
        producer = self.producer()
        for key, value in records:
            producer.produce(topic, value, key, partition=partition)
        self.assertEqual(producer.flush(PATIENCE), 0)

    def open_transaction(self, name, topic):
        producer = self.producer(**{"transactional.id": name, "transaction.timeout.ms": 600_000})
        producer.init_transactions(PATIENCE)
        producer.begin_transaction()
        producer.produce(topic, "in a transaction", partition=0)
        self.assertEqual(producer.flush(PATIENCE), 0)
        return producer

    def commit(self, group, topic, *offsets):
        consumer = Consumer({"bootstrap.servers": self.node.kafka, "group.id": group, "log_level": 0})
        for offset in offsets:
            consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
        consumer.close()

    def committed(self, group):
        return [entry["committed"] for entry in self.ok("group", "describe", group, "--output", "json").json()["offsets"]]

    def lines(self, topic, pattern="%v"):
        return self.ok("consume", topic, "-e", "-f", pattern + "\n").out.decode().splitlines()

    def assert_note(self, report, pattern):
        self.assertRegex("\n".join(report["notes"]), pattern)
