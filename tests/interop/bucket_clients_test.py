"""Three nodes on MinIO take five times the size of their disks, with aborted transactions and kills. Three clients read it all.

Run by `scripts/interop bucket`. The topic has the default settings, so only the full disks evict. PESSOA_DISK_MIB is their size.
"""
import bisect
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from contextlib import ExitStack, closing
from dataclasses import replace

import confluent_kafka

import network
import small_disks
from cluster import BINARY, DIES_WITH_US, PATIENCE, Cluster, environment, loopback_places
from connect_servers import Minio
from jvm import java_command

DISK_BYTES = int(os.environ.get("PESSOA_DISK_MIB", "128")) << 20
TOPIC, PARTITIONS = "orders", 3
RECORD_BYTES, TRANSACTION_RECORDS = 10_000, 300
KILLS, SEARCHES = 4, 100


def value_of(number):
    return b"%010d" % number * (RECORD_BYTES // 10)


class FiveTimesTheDisks(unittest.TestCase):
    def setUp(self):
        seed = int(os.environ.get("PESSOA_TEST_SEED", random.randrange(1 << 32)))
        print(f"PESSOA_TEST_SEED={seed}", flush=True)
        self.draw = random.Random(seed)
        cleanup = self.enterContext(ExitStack())
        root = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-bucket-"))
        os.environ.update(HOME=root, XDG_CONFIG_HOME=os.path.join(root, "config"))
        minio = Minio(cleanup.callback)
        login = ("env", "-u", "AWS_SESSION_TOKEN", f"AWS_ACCESS_KEY_ID={minio.USER}", f"AWS_SECRET_ACCESS_KEY={minio.PASSWORD}")
        places = small_disks.mount(root, [replace(place, inside=login) for place in loopback_places(3)], cleanup, DISK_BYTES)
        flags = ("--bucket", f"s3://bucket/prod?endpoint={minio.url}", "--upkeep-interval", "1s", "--offsets-partitions", "1")
        self.cluster = cleanup.enter_context(closing(Cluster(root, places, flags)))
        self.kafka = ",".join(node.address(3) for node in self.cluster.nodes)
        self.cluster.create_topic(TOPIC, PARTITIONS)
        self.cluster.await_health(TOPIC)

    def write(self):
        """Returns the numbers of the committed records of each partition."""
        producer = confluent_kafka.Producer({"bootstrap.servers": self.kafka, "transactional.id": "writer", "log_level": 0,
                                             "reconnect.backoff.max.ms": 500, "transaction.timeout.ms": 1000 * int(2 * PATIENCE)})
        producer.init_transactions(PATIENCE)
        committed = [[] for _ in range(PARTITIONS)]
        transactions = 5 * DISK_BYTES // (RECORD_BYTES * TRANSACTION_RECORDS) + 1
        kills = {(number + 1) * transactions // (KILLS + 1) for number in range(KILLS)}
        for transaction in range(transactions):
            numbers = range(transaction * TRANSACTION_RECORDS, (transaction + 1) * TRANSACTION_RECORDS)
            victim = None
            if transaction in kills:
                self.cluster.await_health(TOPIC)
                victim = self.cluster.leader(TOPIC, self.draw.randrange(PARTITIONS))
            producer.begin_transaction()
            for number in numbers:
                producer.produce(TOPIC, value_of(number), partition=number % PARTITIONS)
            if victim:
                victim.end(signal.SIGKILL)
            self.assertEqual(producer.flush(PATIENCE), 0, self.cluster.ask("bucket"))
            if self.end_transaction(producer, self.draw.random() < 0.8):
                for index in range(PARTITIONS):
                    committed[index] += [number for number in numbers if number % PARTITIONS == index]
            if victim:
                victim.start()
        return committed

    @staticmethod
    def end_transaction(producer, commits):
        """Returns whether it is committed."""
        if commits:
            try:
                producer.commit_transaction(PATIENCE)
                return True
            except confluent_kafka.KafkaException as failure:
                if not failure.args[0].txn_requires_abort():
                    raise
        producer.abort_transaction(PATIENCE)
        return False

    def lines_of(self, command):
        with subprocess.Popen([*DIES_WITH_US, "timeout", str(5 * PATIENCE), *command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              bufsize=1 << 20, env=environment()) as process:
            yield from map(bytes.split, process.stdout)
        self.assertEqual(process.returncode, 0, command)

    def check_records(self, name, command, committed):
        began, read = time.monotonic(), [[] for _ in range(PARTITIONS)]
        for partition, _, value in self.lines_of(command):
            read[int(partition)].append(int(value[:10]))
            self.assertTrue(value == value_of(int(value[:10])), name)
        self.assertTrue(read == committed, f"{name} has read {list(map(len, read))} of {list(map(len, committed))} records")
        print(f"{name} has read {sum(map(len, read))} committed records in {time.monotonic() - began:.1f} s", flush=True)

    def check_times(self):
        stored = [[] for _ in range(PARTITIONS)]
        for partition, offset, at in self.lines_of(self.cluster.command("consume", TOPIC, "-e", "--uncommitted", "-f", "%p %o %d\n")):
            stored[int(partition)].append((int(at), int(offset)))
        searches = [(index := self.draw.randrange(PARTITIONS), self.draw.randint(stored[index][0][0], stored[index][-1][0]))
                    for _ in range(SEARCHES)]
        consumer = confluent_kafka.Consumer({"bootstrap.servers": self.kafka, "group.id": "unused", "log_level": 0})
        self.addCleanup(consumer.close)
        java = java_command("ReadToEnd", self.kafka, TOPIC, *("%d:%d" % each for each in searches))
        found = {
            "Java": [int(at) for at, in self.lines_of(java)],
            "librdkafka": [consumer.offsets_for_times([confluent_kafka.TopicPartition(TOPIC, *each)], PATIENCE)[0].offset
                           for each in searches],
            "pessoa": [int(at) for index, wanted in searches for at, in self.lines_of(
                self.cluster.command("consume", TOPIC, "-p", str(index), "-o", f"@{wanted}", "-n", "1", "--uncommitted", "-f", "%o\n"))]}
        for name, offsets in found.items():
            self.assertEqual(len(offsets), SEARCHES, name)
            for (index, wanted), offset in zip(searches, offsets):
                # A search may also end at a marker just before the record.
                first = bisect.bisect_left(stored[index], offset, key=lambda record: record[1])
                self.assertEqual(stored[index][first], next(record for record in stored[index] if record[0] >= wanted), (name, wanted))

    def test_all_clients_read_every_committed_record_once_and_find_times(self):
        began = time.monotonic()
        committed = self.write()
        print(f"{5 * DISK_BYTES >> 20} MiB written in {time.monotonic() - began:.1f} s", flush=True)
        self.cluster.await_health(TOPIC)
        self.check_records("pessoa", [BINARY, "consume", TOPIC, "-e", "-f", "%p %o %v\n", "-b", self.cluster.bootstrap], committed)
        self.check_records("librdkafka", ["kcat", "-C", "-e", "-q", "-b", self.kafka, "-t", TOPIC, "-f", "%p %o %s\n",
                                          "-X", "isolation.level=read_committed", "-X", "queued.max.messages.kbytes=1000000"], committed)
        self.check_records("Java", java_command("ReadToEnd", self.kafka, TOPIC), committed)
        self.check_times()
        self.cluster.check_running()


if __name__ == "__main__":
    if obstacle := network.enter("mount"):
        sys.exit(f"small disks cannot be mounted: {obstacle}")
    unittest.main()
