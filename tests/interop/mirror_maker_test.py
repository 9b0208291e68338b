"""MirrorMaker 2 moves topics and a group from Apache Kafka to three nodes, with the configuration of docs/reference/mirror.md.

Run by `scripts/interop mirror_maker`.
"""
import json
import os
import re
import time
import unittest

from broker import PATIENCE, ROOT, Broker, Record, World
from jvm import ApacheKafka, JavaServer
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

PARTITIONS = {"orders": 3, "documents": 1}
SETTINGS = {"orders": {"retention.ms": "86400000"}, "documents": {"cleanup.policy": "compact", "max.message.bytes": "104857600"}}
DELETED = 20  # records at the start of each partition of "orders", so that offsets differ between the clusters


def documented_configuration(**addresses):
    with open(os.path.join(ROOT, "docs", "reference", "mirror.md"), encoding="utf-8") as file:
        text, = re.findall(r"^```properties\n(.*?)^```", file.read().partition("\n## MirrorMaker 2\n")[2], re.M | re.S)
    for cluster, address in addresses.items():
        text, count = re.subn(rf"^({cluster}\.bootstrap\.servers = ).*", rf"\g<1>{address}", text, flags=re.M)
        assert count == 1, f"the configuration has no address of {cluster}"
    return text


def without_offsets(records):
    """Each partition's records in their order."""
    return [record._replace(offset=None) for record in sorted(records, key=lambda record: record.partition)]


class MirrorMaker(World):
    def setUp(self):
        super().setUp()
        self.source = ApacheKafka(self, os.environ["PESSOA_INTEROP_KAFKA"])
        self.start_three_nodes()
        self.target = ",".join(node.kafka for node in self.nodes)
        client = {"bootstrap.servers": self.source.address, "log_level": 2}
        self.admin = AdminClient(client)
        self.admin.list_topics(timeout=2 * PATIENCE)
        self.producer = Producer(client | {"message.max.bytes": 10_000_000, "enable.idempotence": True})
        self.sent = {topic: [] for topic in PARTITIONS}
        self.addCleanup(vars(self).pop, "admin")
        self.addCleanup(vars(self).pop, "producer")

    def create(self, topic):
        self.admin.create_topics([NewTopic(topic, PARTITIONS[topic], 1, config=SETTINGS[topic])])[topic].result(PATIENCE)

    def send(self, topic, values):
        """Each value to each partition, with a key of its own and a header."""
        now = int(time.time() * 1000)
        for value in values:
            for partition in range(PARTITIONS[topic]):
                number = len(self.sent[topic])
                record = Record(partition, None, now - number, b"key-%d" % number, value, [("number", b"%d" % number)])
                self.producer.produce(topic, value, record.key, partition, timestamp=record.timestamp, headers=record.headers)
                self.sent[topic].append(record)
        self.assertEqual(self.producer.flush(PATIENCE), 0)

    def commit(self, group, offset):
        consumer = Consumer({"bootstrap.servers": self.source.address, "group.id": group})
        consumer.commit(offsets=[TopicPartition("orders", p, offset) for p in range(3)], asynchronous=False)
        consumer.close()

    def alter(self, topic, name, value):
        entry = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET if value else AlterConfigOpType.DELETE)
        resource = ConfigResource("topic", topic, incremental_configs=[entry])
        self.admin.incremental_alter_configs([resource])[resource].result(PATIENCE)

    def until_equal(self, ask, expected, what):
        deadline = time.monotonic() + 2 * PATIENCE
        while (found := ask()) != expected:
            if time.monotonic() > deadline or self.mirror.process.poll() is not None:
                problems = dict.fromkeys(re.findall(r"(?:ERROR|\w+Exception:) .*", self.mirror.log()))
                self.fail(f"{what}: {found!r:.300} instead of {expected!r:.300}\n" + "\n".join(problems)[-4000:])
            time.sleep(0.5)

    def copied(self, topic, *flags):
        lines = self.run_command("consume", topic, "-e", "-f", "json", *flags).out.splitlines()
        return without_offsets(map(Broker.from_json, lines))

    def state(self, *command):
        """The JSON of a command, or nothing if its subject does not exist yet."""
        return json.loads(self.run_command(*command, "--output", "json").out or "{}")

    def committed(self, group):
        return [at["committed"] for at in self.state("group", "describe", group).get("offsets", []) if at["committed"] >= 0]

    def until_copied(self, topic):
        self.until_equal(lambda: self.copied(topic), without_offsets(self.sent[topic]), f"the records of {topic}")

    def until_settings_are(self, topic, settings):
        """Asks as a Kafka client, which gets the values as they were given."""
        admin = AdminClient({"bootstrap.servers": self.target})
        resource = ConfigResource("topic", topic)

        def described():
            answer = admin.describe_configs([resource])[resource]
            return answer.exception(PATIENCE) or {name: answer.result()[name].value for name in settings}

        self.until_equal(described, settings, f"the settings of {topic}")

    def test_records_group_offsets_and_settings_are_copied(self):
        self.create("orders")
        self.send("orders", [b"order %d" % number for number in range(DELETED + 100)])
        for deleted in self.admin.delete_records([TopicPartition("orders", p, DELETED) for p in range(3)]).values():
            deleted.result(PATIENCE)
        del self.sent["orders"][:3 * DELETED]
        self.commit("billing", DELETED + 100)
        self.commit("audit", DELETED + 50)

        with open(self.path("mirror.properties"), "w", encoding="utf-8") as file:
            file.write(documented_configuration(kafka=self.source.address, pessoa=self.target))
        self.mirror = JavaServer(self, "org.apache.kafka.connect.mirror.MirrorMaker", self.path("mirror.properties"))
        self.until_copied("orders")
        self.until_settings_are("orders", SETTINGS["orders"])

        with self.subTest("a group continues with the first record that it has not read"):
            self.until_equal(lambda: self.committed("billing"), [100] * 3, "the group's offsets")
            self.send("orders", [b"unread"])
            self.until_copied("orders")
            self.assertEqual(self.copied("orders", "-g", "billing"), without_offsets(self.sent["orders"][-3:]))

        with self.subTest("a group that lags is not moved forward"):
            # MirrorMaker remembers few pairs of offsets, and leaves out a partition for which it has none that is early enough.
            self.until_equal(lambda: bool(self.committed("audit")), True, "an offset of the group")
            self.assertLessEqual(max(self.committed("audit")), 50)
            print(f"a group at record 50 continues at {self.committed('audit')}, ", end="", flush=True)

        with self.subTest("a changed setting and a removed one follow"):
            self.alter("orders", "segment.ms", "3600000")
            self.alter("orders", "retention.ms", None)
            self.until_settings_are("orders", {"segment.ms": "3600000", "retention.ms": "-1"})

        with self.subTest("a compacted topic with a limit of 100 MiB"):
            self.create("documents")
            self.send("documents", [b"small", b"large" * 1_000_000, None])
            self.until_settings_are("documents", SETTINGS["documents"])
            self.until_copied("documents")


if __name__ == "__main__":
    unittest.main(verbosity=2)
