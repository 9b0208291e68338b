"""Two clusters, and mirrors between them. Commands go to the destination, unless they are given to at_source()."""
import json
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from kafka_wire import Connection
from stream_world import StreamWorld
from world import BINARY, PATIENCE


class MirrorWorld(StreamWorld):
    def setUp(self):
        super().setUp()
        self.source = self.start_node("source")
        self.env["PESSOA_BOOTSTRAP"] = self.node.rpc

    def start_node(self, name, *flags, like=None):
        """With `like`, it takes the place of that node."""
        bootstrap = self.env["PESSOA_BOOTSTRAP"]
        places = ("--listen", like.rpc, "--kafka-listen", like.kafka, "--peer-listen", like.at["peer"]) if like else (
            "--peer-listen", "127.0.0.1:0")
        node = self.start(self.path(name), "--upkeep-interval", "200ms", *places, *flags, new=not like)
        self.env["PESSOA_BOOTSTRAP"] = bootstrap
        return node

    def at_source(self, *arguments, stdin=b""):
        return self.ok(*arguments, "-b", self.source.rpc, stdin=stdin)

    def mirror(self, *flags):
        return self.spawn([BINARY, "mirror", "run", "--from", self.source.kafka, *flags])

    def promotion(self, *flags):
        return "mirror", "promote", "--from", self.source.kafka, *flags

    def producer(self, node=None, **settings):
        return Producer({"bootstrap.servers": (node or self.source).kafka, "log_level": 0, "linger.ms": 1, **settings})

    def write(self, topic, count, partition=0, producer=None, keys=1 << 30, size=10):
        producer = self.producer() if producer is None else producer
        for number in range(count):
            producer.produce(topic, f"{time.time_ns()}".ljust(size, "."), f"{number % keys}", partition, headers=[("n", f"{number}")])
        self.assertEqual(producer.flush(PATIENCE), 0)

    def trim(self, topic, start):
        with Connection(self.source.kafka) as connection:
            answer = connection.ask("delete_records", 1, name=topic, offset=start, timeout_ms=1000 * PATIENCE)
        self.assertEqual(answer["low_watermark"], [start])

    def transactional(self, name):
        producer = self.producer(**{"transactional.id": name})
        producer.init_transactions(PATIENCE)
        return producer

    def consumer(self, node, group="unused"):
        consumer = Consumer({"bootstrap.servers": node.kafka, "group.id": group, "enable.auto.commit": False, "check.crcs": True,
                             "enable.partition.eof": True, "fetch.wait.max.ms": 20, "log_level": 0})
        self.addCleanup(consumer.close)
        return consumer

    def records(self, node, topic, partition=0):
        """The committed ones, as librdkafka reads them."""
        consumer, found = self.consumer(node), []
        consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING)])
        while (one := consumer.poll(PATIENCE)) is not None and not one.error():
            found.append((one.offset(), one.timestamp(), one.key(), one.value(), one.headers()))
        self.assertEqual(one.error().code(), KafkaError._PARTITION_EOF)
        consumer.unassign()
        return found

    def described(self, topic, node=None):
        ended = self.run_command("topic", "describe", topic, "--output", "json", "-b", (node or self.node).rpc)
        return ended.json() if ended.status == 0 else {"partitions": []}

    def ends(self, topic, node=None, bound="highWatermark"):
        return [partition[bound] for partition in self.described(topic, node)["partitions"]]

    def until_copied(self, *topics):
        for topic in topics:
            self.until(lambda: self.ends(topic) == self.ends(topic, self.source), f"the copy of {topic}")

    def assert_equal_records(self, topic):
        for partition in range(len(self.ends(topic, self.source))):
            self.assertEqual(self.records(self.node, topic, partition), self.records(self.source, topic, partition))

    def status(self):
        return json.loads(self.run_command("mirror", "status", "--output", "json").out or '{"partitions": [], "leftOut": []}')

    def report(self, topic, partition=0):
        return next((one for one in self.status()["partitions"] if (one["topic"], one["partition"]) == (topic, partition)), {})

    def until_state(self, topic, state, reason="", since=0):
        """Of a report that is newer than `since`."""
        def has_it():
            one = self.report(topic)
            return one.get("state") == state and reason in one["reason"] and one["reportedMs"] > since * 1000
        self.until(has_it, f"{topic} is {state}: {reason}")

    def commit(self, group, topic, offset, node=None):
        self.consumer(node or self.source, group).commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)

    def committed(self, group):
        ended = self.run_command("group", "describe", group, "--output", "json")
        return {(one["topic"], one["partition"]): one["committed"] for one in ended.json()["offsets"]} if ended.status == 0 else {}
