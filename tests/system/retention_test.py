"""Nothing expires by default, however long the clock runs; and a node's setting gives new topics a retention."""
import glob
import pathlib
import time
import unittest

from confluent_kafka import Consumer
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from world import PATIENCE, World

WEEK, MONTH = "604800000", "2592000000"


class RetentionWorld(World):
    def until(self, holds):
        self.node.until(holds)
        self.assertTrue(holds(), self.node.errors())

    def restart(self, *flags, prefix=()):
        self.assertEqual(self.node.end(), 0)
        self.node = self.start(None, "--upkeep-interval", "100ms", *flags, new=False, prefix=prefix)

    def retention(self, topic):
        return self.ok("topic", "describe", topic, "--output", "json").json()["config"]["retention.ms"]


class DaysLater(RetentionWorld):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.ok("topic", "create", "weekly", "-c", "retention.ms=7d")
        self.ok("produce", "weekly", stdin=b"x\n")
        self.ok("group", "seek", "orphan", "--topic", "weekly", "--to", "start")

    def go_to_day(self, day, *flags):
        libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        self.assertTrue(libraries, "libfaketime is not installed (scripts/setup installs it)")
        self.restart(*flags, prefix=("env", f"LD_PRELOAD={libraries[0]}", f"FAKETIME=+{day}d", "FAKETIME_DONT_FAKE_MONOTONIC=1"))

    def groups(self):
        return [group["id"] for group in self.ok("group", "list", "--output", "json").json()]

    def await_clean_up(self):
        """An explicit retention has removed its record, and a group has gone with the topic of its only offset."""
        self.until(lambda: self.ok("consume", "weekly", "-e").out == b"")
        self.ok("topic", "delete", "weekly", "--yes")
        self.until(lambda: "orphan" not in self.groups())

    def read_in_group(self, count, **settings):
        consumer = Consumer({"bootstrap.servers": self.node.kafka, "group.id": "billing", **settings})
        consumer.subscribe(["orders"])
        values, deadline = [], time.monotonic() + PATIENCE
        while len(values) < count and time.monotonic() < deadline:
            values += [message.value() for message in consumer.consume(1, 0.2) if not message.error()]
        consumer.close()
        return values

    def test_jobs_wait_and_rows_count_after_eight_days(self):
        self.ok("produce", "jobs", "--create", stdin=b"a\nb\nc\n")
        self.ok("queue", "create", "mail", "--from", "jobs")
        self.ok("produce", "sales", "--create", "-f", "csv", stdin=b"amount\n10\n5\n")
        self.go_to_day(8)
        self.await_clean_up()
        with self.subTest("jobs"):
            self.assertEqual(self.ok("queue", "work", "mail", "-e", "--", "cat").out.replace(b"\n", b""), b"abc")
        with self.subTest("rows"):
            self.ok("produce", "sales", "-f", "csv", stdin=b"amount\n1\n")
            self.assertEqual(self.ok("sql", "SELECT sum(amount) AS total FROM sales", "--output", "json").json(), {"total": 16})

    def test_a_librdkafka_group_goes_on_after_eight_days(self):
        self.ok("produce", "orders", "--create", stdin=b"first\n")
        self.assertEqual(self.read_in_group(1, **{"auto.offset.reset": "earliest"}), [b"first"])
        self.go_to_day(6)
        self.ok("produce", "orders", stdin=b"a\nb\nc\n")
        self.go_to_day(8)
        self.await_clean_up()
        self.assertEqual(self.read_in_group(3), [b"a", b"b", b"c"])

        with self.subTest("the setting lets offsets expire"):
            self.go_to_day(16, "--offsets-retention", "7d")
            self.until(lambda: self.groups() == [])


class NodeDefault(RetentionWorld):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.ok("topic", "create", "earlier")
        self.restart("--default-retention", "30d", "--auto-create", "on")

    def test_it_is_written_into_new_topics_only(self):
        self.assertIn(b"records are kept 30 days", self.ok("topic", "create", "new").err)
        self.ok("produce", "automatic", stdin=b"x\n")
        self.ok("topic", "create", "own", "-c", "retention.ms=unlimited")
        self.ok("topic", "create", "table", "-c", "cleanup.policy=compact")
        self.ok("topic", "create", "reset")
        self.ok("topic", "alter", "reset", "-c", "retention.ms=")
        self.ok("group", "seek", "billing", "--topic", "new", "--to", "start")
        self.restart("--log.retention.hours", "168")
        self.ok("topic", "create", "weekly")
        self.restart("--default-retention", "7d")
        self.ok("topic", "create", "as-before")
        wanted = {"earlier": "-1", "new": MONTH, "automatic": MONTH, "own": "-1", "table": "-1", "reset": "-1", "weekly": WEEK,
                  "as-before": WEEK, "__consumer_offsets": "-1"}
        self.assertEqual({topic: self.retention(topic) for topic in wanted}, wanted)

    def test_kafkas_clients_see_it(self):
        admin = AdminClient({"bootstrap.servers": self.node.kafka})
        admin.create_topics([NewTopic("new", 1)])["new"].result(PATIENCE)

        def setting(kind, name, key):
            [described] = admin.describe_configs([ConfigResource(kind, name)]).values()
            entry = described.result(PATIENCE)[key]
            return entry.value, entry.is_default

        self.assertEqual([setting("broker", "1", "log.retention.ms"), setting("topic", "new", "retention.ms"),
                          setting("topic", "earlier", "retention.ms")], [(MONTH, False), (MONTH, False), ("-1", True)])

    def test_apply_leaves_it_alone(self):
        file = pathlib.Path(self.path("wanted.toml"))
        file.write_text("[topics.new]\n[topics.earlier]\n")
        self.assertIn(b"create topic new: the nodes' default of retention.ms=30d", self.ok("apply", str(file)).out)
        self.assertEqual(self.ok("apply", str(file), "--output", "json").json()["changes"], [])
        self.assertEqual([self.retention("new"), self.retention("earlier")], [MONTH, "-1"])

    def test_a_restored_topic_keeps_what_it_kept(self):
        self.ok("backup", self.path("backup"))
        self.ok("topic", "delete", "earlier", "--yes")
        self.ok("restore", self.path("backup"))
        self.assertEqual(self.retention("earlier"), "-1")


class Truncate(RetentionWorld):
    def test_it_deletes_the_records_and_keeps_the_offsets(self):
        self.node = self.start()
        self.ok("topic", "create", "logs", "-p", "2")
        for partition in "01":
            self.ok("produce", "logs", "-p", partition, stdin=b"a\nb\n")
        self.fails(2, "--yes", "topic", "truncate", "logs")
        self.fails(4, "missing", "topic", "truncate", "missing", "--yes")
        self.ok("topic", "truncate", "logs", "--yes")
        self.ok("produce", "logs", "-p", "1", stdin=b"c\n")
        self.assertEqual(self.ok("consume", "logs", "-e", "-f", "%o %v\\n").out, b"2 c\n")

    def test_it_refuses_a_table_that_a_group_reads(self):
        self.node = self.start()
        created = self.ok("topic", "create", "prices", "-c", "cleanup.policy=compact,delete", "-c", "retention.ms=1h")
        with self.subTest("the retention has a unit"):
            self.assertIn(b"records are kept 1h", created.err)
        self.ok("produce", "prices", "-k", "tea", stdin=b"3\n")
        self.ok("consume", "prices", "-g", "cache", "-e")
        self.assertIn(b"pessoa group delete cache --topic prices --yes", self.run_command("topic", "truncate", "prices", "--yes").err)
        self.assertEqual(self.ok("consume", "prices", "-e").out, b"3\n")
        self.ok("group", "delete", "cache", "--topic", "prices", "--yes")
        self.ok("topic", "truncate", "prices", "--yes")


if __name__ == "__main__":
    unittest.main(verbosity=2)
