"""Nodes with a directory as their bucket, and topics whose records leave the disks at once."""
import contextlib
import os
import subprocess
import time
from pathlib import Path

import confluent_kafka

from kafka_batch import records_in
from kafka_wire import Connection
from world import BINARY, PATIENCE, World, find_files

FOR_EVER = 2000 * PATIENCE  # ms; a request that waited so long would fail the test


def lines(first, end, width=100):
    return b"".join(b"%0*d\n" % (width, number) for number in range(first, end))


class EvictedWorld(World):
    def start_with_bucket(self, count=1):
        """Node N is in the rack rN."""
        self.bucket = Path(self.path("bucket"))
        self.running = {}
        for number in range(1, count + 1):
            join = ("--join", self.running[1].at["peer"]) if self.running else ()
            self.launch(number, "--peer-listen", "127.0.0.1:0", *join, new=not join)
        self.ok("cluster", "health", "-e")

    def launch(self, number, *flags, new=False):
        self.running[number] = self.start(self.path(str(number)), "--bucket", str(self.bucket), "--bucket-interval", "200ms",
                                          "--upkeep-interval", "100ms", "--rack", f"r{number}", "--offsets-partitions", "1", *flags,
                                          new=new)
        self.env["PESSOA_BOOTSTRAP"] = ",".join(node.rpc for node in self.running.values())

    def restart(self, number):
        at = self.running[number].at
        self.launch(number, "--listen", at["rpc"], "--peer-listen", at["peer"], "--kafka-listen", at["kafka"])

    @property
    def kafka(self):
        return ",".join(node.kafka for node in self.running.values())

    def until(self, holds, what):
        deadline = time.monotonic() + PATIENCE
        while not (found := holds()):
            self.assertLess(time.monotonic(), deadline, f"waiting for {what}\n" + "".join(node.errors()[-2000:] for node in self.nodes))
            time.sleep(0.02)
        return found

    def begin(self, *arguments):
        """Returns the process, and the files of its stdout and stderr."""
        out, err = (Path(self.path(f"{arguments[0]}-{time.monotonic_ns()}.{name}")) for name in ("out", "err"))
        with out.open("wb") as stdout, err.open("wb") as stderr:
            process = subprocess.Popen([BINARY, *arguments], stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, env=self.env)
        self.addCleanup(process.wait, PATIENCE)
        self.addCleanup(process.kill)
        return process, out, err

    # -- topics ---

    def create(self, topic, *flags):
        self.ok("topic", "create", topic, "-c", "local.retention.ms=1", "-c", "segment.bytes=16KiB", *flags)

    def partitions(self, topic):
        return self.ok("topic", "describe", topic, "--output", "json").json()["partitions"]

    def leader(self, topic, partition=0):
        return self.running[self.partitions(topic)[partition]["leader"]]

    def await_eviction(self, topic):
        self.until(lambda: all(each.get("localStart", each["logStart"]) == each["logEnd"] for each in self.partitions(topic)),
                   f"the eviction of {topic}")

    def write_evicted(self, topic, *parts):
        """No object has records of two parts."""
        for part in parts:
            self.ok("produce", topic, "-p", "0", stdin=part)
            self.await_eviction(topic)

    # -- the bucket ---

    def folder_pattern(self, topic):
        return f"*/topics/{self.ok('topic', 'describe', topic, '--output', 'json').json()['id']}/*/*"

    def objects(self, topic):
        """The oldest first."""
        return sorted(find_files(self.bucket, self.folder_pattern(topic)), reverse=True)

    @contextlib.contextmanager
    def outage(self):
        os.rename(self.bucket, self.path("away"))
        yield
        os.rename(self.path("away"), self.bucket)

    # -- Kafka's protocol ---

    def ask(self, node, api, version=None, **values):
        with Connection(node.kafka) as connection:
            return connection.ask(api, version, **values)

    def list_offset(self, topic, timestamp):
        found = self.ask(self.leader(topic), "list_offsets", 9, name=topic, timestamp=timestamp)
        self.assertEqual(found["error_code"], [0])
        return found["offset"][0]

    def fetch(self, topic, offsets, **values):
        """`offsets` go by partition. Returns the offsets of the records of each, and the whole answer."""
        asked = {"max_bytes": 1 << 24, "partition_max_bytes": 1 << 20, "min_bytes": 1, "max_wait_ms": FOR_EVER, **values}
        found = self.ask(self.leader(topic), "fetch", 11, topic=topic, forgotten_topics_data=[], **asked,
                         partitions=[{"partition": index, "fetch_offset": offset} for index, offset in offsets.items()])
        self.assertFalse(any(found["error_code"]), found)
        return [[record.offset for record in records_in(data)] for data in found["records"]], found

    def librdkafka(self, topic, partitions=1, **settings):
        consumer = confluent_kafka.Consumer({"bootstrap.servers": self.kafka, "group.id": "unused", "enable.auto.commit": False,
                                             "isolation.level": "read_committed", "auto.offset.reset": "error", "log_level": 0,
                                             "enable.partition.eof": True, "fetch.wait.max.ms": 50, "fetch.error.backoff.ms": 50,
                                             **settings})
        self.addCleanup(consumer.close)
        consumer.assign([confluent_kafka.TopicPartition(topic, index, 0) for index in range(partitions)])
        return consumer

    def read_with_librdkafka(self, topic, partitions=1, **settings):
        """The values of each partition."""
        consumer = self.librdkafka(topic, partitions, **settings)
        values, ended = [[] for _ in range(partitions)], set()

        def has_all():
            for record in consumer.consume(10_000, 0.05):
                if record.error():
                    self.assertEqual(record.error().code(), confluent_kafka.KafkaError._PARTITION_EOF, record.error())
                    ended.add(record.partition())
                else:
                    values[record.partition()].append(record.value().decode())
            return len(ended) == partitions
        self.until(has_all, f"the end of {topic}")
        consumer.unassign()
        return values
