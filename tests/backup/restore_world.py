"""Clusters that follow each other on one directory bucket."""
import json
import signal
from pathlib import Path
from unittest import mock

from backup_world import BackupWorld
from confluent_kafka import Consumer, TopicPartition
from world import PATIENCE


class RestoreWorld(BackupWorld):
    def setUp(self):
        super().setUp()
        self.bucket = Path(self.path("bucket"))
        self.address, self.node_env = str(self.bucket), {}
        self.cluster = [self.node]
        self.env = {name: value for name, value in self.env.items() if not name.startswith("AWS_")}

    def start_node(self, data, *flags, new=True):
        with mock.patch.dict(self.env, self.node_env):
            node = self.start(data, "--bucket", self.address, "--bucket-interval", "200ms", "--upkeep-interval", "100ms",
                              "--peer-listen", "127.0.0.1:0", *flags, new=new)
        self.env["PESSOA_BOOTSTRAP"] = node.rpc
        return node

    def join(self):
        self.cluster.append(self.start_node(self.path(f"data-{len(self.nodes)}"), "--join", self.cluster[0].at["peer"], new=False))
        self.env["PESSOA_BOOTSTRAP"] = ",".join(node.rpc for node in self.cluster)

    def new_cluster(self, size=1, *flags):
        """It has nothing of the former one but the bucket."""
        for node in self.cluster:
            node.end(signal.SIGKILL)
        self.data = self.path(f"data-{len(self.nodes)}")
        self.node = self.start_node(self.data, *flags)
        self.cluster = [self.node]
        for _ in range(size - 1):
            self.join()
        self.ok("cluster", "health", "-e")

    def status(self):
        return json.loads(self.run_command("bucket", "--output", "json").out)

    def describe(self, topic):
        return self.ok("topic", "describe", topic, "--output", "json").json()

    def await_ends(self, *topics):
        def uploaded():
            ends = {(one["topic"], one["partition"]): one["uploadedEnd"] for one in self.status()["partitions"]}
            return all(ends.get((topic, index)) == one["highWatermark"] for topic in topics
                       for index, one in enumerate(self.describe(topic)["partitions"]) if one["highWatermark"] > 0)
        self.until(uploaded, "all records are uploaded")

    def await_uploads(self, *topics):
        self.await_ends(*topics)
        self.await_object("catalog", *(topic.encode() for topic in topics))

    def await_object(self, folder, *words):
        def has_words(file):
            try:
                return all(word in file.read_bytes() for word in words)
            except FileNotFoundError:
                return False
        self.until(lambda: any(map(has_words, (self.bucket / self.status()["archive"] / folder).glob("*"))), f"{folder} has {words}")

    def small_archive(self, topic="orders", *flags):
        self.new_cluster()
        self.ok("topic", "create", topic, "-p", "1", *flags)
        self.produce(topic, ["a", "b", "c"])
        self.await_uploads(topic)
        return self.status()["archive"]

    def objects(self, archive):
        """The newest is the first."""
        return sorted((self.bucket / archive / "topics").glob("*/0/*"))

    def restore(self, *flags):
        return self.ok("restore", self.bucket, "--output", "json", *flags).json()

    def kafka_values(self, topic, partition, count):
        consumer = Consumer({"bootstrap.servers": self.node.kafka, "group.id": "reader", "log_level": 0, "enable.auto.commit": False})
        self.addCleanup(consumer.close)
        consumer.assign([TopicPartition(topic, partition, -2)])
        messages = consumer.consume(count, PATIENCE)
        self.assertEqual([message.error() for message in messages if message.error()], [])
        return [message.value().decode() for message in messages]
