"""`pessoa mirror promote` does not exit with 0 while a group, a schema or a record differs from the source's."""
import re
import signal
import time
import unittest
from pathlib import Path

from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource
from kafka_wire import Connection
from mirror_world import MirrorWorld
from tier import long_test
from world import BINARY, PATIENCE, suspend

COMPACTED = "-c", "cleanup.policy=compact", "-c", "segment.ms=100", "-c", "min.cleanable.dirty.ratio=0"


class MirrorPromotion(MirrorWorld):
    def create(self, topic, *flags, count=100):
        self.at_source("topic", "create", topic, "-p", "1", *flags)
        self.write(topic, count)

    def assert_promotions(self, expected):
        """Side by side, since each takes 2 s. A refusal is asked for again, with more time, if it has not got as far as its reason."""
        def start(flags, seconds):
            return self.spawn([BINARY, *self.promotion("--timeout", f"{seconds}s", "--topic", *flags.split())])

        running = {flags: start(flags, 3 if status else PATIENCE) for flags, (status, _) in expected.items()}
        for flags, (status, words) in expected.items():
            one = running[flags]
            if one.process.wait(PATIENCE) == 3 and not re.search(words, one.log()):
                one = start(flags, PATIENCE // 3)
            self.assertEqual(one.process.wait(PATIENCE), status, f"{flags}: {one.log()}")
            self.assertRegex(one.log(), words)

    def test_groups_that_would_not_resume_exactly(self):
        for topic in "rewound", "moved", "live", "queued", "pending", "deleted", "recreated":
            self.create(topic)
            self.commit(topic, topic, 50)
        self.ok("topic", "create", "own", "-p", "1")
        self.ok("queue", "create", "queued", "--from", "own")
        producer = self.transactional("open")
        producer.begin_transaction()
        producer.send_offsets_to_transaction([TopicPartition("pending", 0, 60)],
                                             self.consumer(self.source, "pending").consumer_group_metadata(), PATIENCE)
        self.spawn([BINARY, "consume", "live", "--group", "live", "-b", self.source.rpc])
        self.mirror("--topic", "recreated")
        blocked = self.mirror("--topic", "queued")
        mirror = self.mirror(*(word for topic in ("rewound", "moved", "live", "pending", "deleted") for word in ("--topic", topic)))
        for name in "rewound", "moved", "pending", "deleted", "recreated":
            self.until(lambda: self.committed(name) == {(name, 0): 50}, f"the offset of {name}")
        self.assertEqual(mirror.stop(), 0)

        for name in "deleted", "recreated":
            self.at_source("group", "delete", name, "--yes")
        self.commit("rewound", "rewound", 20)
        self.commit("moved", "moved", 70, self.node)
        self.assert_promotions({"rewound": (3, "'rewound' is further in the destination(?s:.*)pessoa group delete"),
                                "live": (3, "'live' still has members at the source"),
                                "pending": (3, "an open transaction at the source has offsets of group 'pending'"),
                                "moved --keep-group moved": (0, "'moved' is further"),
                                "deleted": (0, "offsets of 0 groups")})
        self.until(lambda: "the destination has a queue of this name" in blocked.log(), "the second pass over the groups")
        self.assertEqual(blocked.stop(), 3)
        self.commit("recreated", "recreated", 10)
        self.fails(3, "nothing was promoted", *self.promotion("--topic", "queued", "--timeout", "500ms"))
        self.assertIn(b"not copied: group 'queued'", self.fails(3, "", "mirror", "status", "--topic", "queued").out)
        self.ok("group", "delete", "rewound", "--yes")
        self.assert_promotions({"rewound": (0, "offsets of 1 group"), "live --keep-group live": (0, "offsets of 1 group"),
                                "queued --keep-group queued": (0, "not copied: group 'queued'")})
        self.assertEqual([self.committed(name)[name, 0] for name in ("rewound", "moved", "deleted")], [20, 70, 50])
        self.until(lambda: self.committed("recreated") == {("recreated", 0): 10}, "the recreated group moves back")

    @long_test
    def test_a_tombstone_that_is_removed_during_a_short_pause(self):
        self.create("keyed", *COMPACTED, "-c", "delete.retention.ms=1", count=0)
        producer = self.producer()
        producer.produce("keyed", "secret", "gone")
        producer.flush(PATIENCE)
        mirror = self.mirror()
        self.until_copied("keyed")
        suspend(mirror.process)
        self.write("keyed", 1, producer=producer)  # for the fetch that waits
        producer.produce("keyed", None, "gone")

        def is_compacted():
            self.write("keyed", 1, producer=producer)
            return b"gone" not in self.at_source("consume", "keyed", "-e", "-f", "%k").out

        self.until(is_compacted, "the source removes the tombstone")
        mirror.process.send_signal(signal.SIGCONT)
        self.until_copied("keyed")
        self.fails(3, "may have removed a tombstone", *self.promotion())

    def test_a_copy_waits_for_groups_unless_the_source_has_another_delete_retention(self):
        self.create("keyed", *COMPACTED)
        self.create("limited", *COMPACTED, "-c", "delete.retention.ms=1h")
        self.create("freed", *COMPACTED, "-c", "delete.retention.ms=1h")
        self.mirror()
        self.until_copied("keyed", "limited", "freed")
        self.at_source("topic", "alter", "freed", "-c", "delete.retention.ms=1d")
        self.ok(*self.promotion())
        admin = AdminClient({"bootstrap.servers": self.node.kafka, "log_level": 0})
        answers = admin.describe_configs([ConfigResource("topic", name) for name in ("keyed", "limited", "freed")])
        self.assertEqual([each.name for each, answer in answers.items() if answer.result(PATIENCE)["delete.retention.ms"].source == 1],
                         ["limited"])

    def test_records_that_one_side_has_removed(self):
        self.create("cut")
        self.create("widened")
        self.create("keyed", *COMPACTED, "-c", "delete.retention.ms=100", count=0)
        self.create("uncompacted", *COMPACTED, count=0)
        producer = self.producer()
        for topic in "expired", "unread":
            self.create(topic, "-c", "retention.ms=3600000", count=0)
            for age in 7200, 0:
                producer.produce(topic, "v", partition=0, timestamp=int(time.time() - age) * 1000)
                producer.flush(PATIENCE)
        self.commit("slow", "unread", 0)
        for topic in "keyed", "uncompacted":
            producer.produce(topic, "secret", "gone")
        producer.flush(PATIENCE)
        mirror = self.mirror()
        self.until_copied("cut", "widened", "keyed", "uncompacted", "expired", "unread")
        self.assertEqual(mirror.stop(), 0)

        def is_compacted(topic):
            self.write(topic, 1, producer=producer)
            return all(one[0] > 0 and (topic != "keyed" or one[2] != b"gone") for one in self.records(self.source, topic))

        for topic in "keyed", "uncompacted":
            producer.produce(topic, None, "gone")
            self.until(lambda: is_compacted(topic), f"the source compacts {topic}")
        for node in self.source, self.node:
            self.ok("topic", "alter", "uncompacted", "-c", "cleanup.policy=delete", "-b", node.rpc)
        with Connection(self.node.kafka) as connection:
            for topic, start in ("cut", 60), ("expired", 1), ("unread", 1):
                connection.ask("delete_records", 1, name=topic, offset=start, timeout_ms=1000 * PATIENCE)
        self.assertIn(b"this topic is a mirror", self.ok("topic", "alter", "widened", "--partitions", "2").err)
        self.assert_promotions({"cut": (3, "offsets 0 to 59 of partition 0 were removed here"),
                                "expired": (0, "offsets 0 to 0 of expired-0 have expired"),
                                "unread": (3, "'slow' has yet to read the offsets 0 to 0"),
                                "keyed": (3, "incomplete.*tombstone"),
                                "uncompacted": (0, "promoted 1 topic"),
                                "widened": (3, "widened")})
        self.assertIn("the copy has to be deleted", self.report("widened", 1)["reason"])

    def test_a_move_in_stages_notices_newer_schemas(self):
        for topic in "first", "second":
            self.create(topic, count=1)
        self.at_source("schema", "add", "first-value", "-", "--type", "avro", stdin=b'"string"')
        mirror = self.mirror()
        self.until_copied("first", "second", "__pessoa_schemas")
        self.assertEqual(mirror.stop(), 0)
        self.ok("mirror", "promote", "--force", "--topic", "first", "--topic", "__pessoa_schemas")
        self.ok("schema", "add", "own-value", "-", "--type", "avro", stdin=b'"int"')
        self.fails(3, "not watched", *self.promotion("--timeout", "1ms"))  # a schema of its own is no obstacle
        self.at_source("schema", "add", "second-value", "-", "--type", "avro", stdin=b'"long"')
        self.fails(3, "schemas have changed(?s:.*)--no-schemas", *self.promotion())
        mirror = self.mirror()
        self.until(lambda: "schemas have changed" in "".join(self.status()["leftOut"]), "the status says so")
        self.assertEqual(mirror.stop(), 3)
        self.ok(*self.promotion("--no-schemas"))


class ProgramsOnAPromotedMirror(MirrorWorld):
    """For each name, a source reads a file into a topic, an application counts its records, and a sink writes them to a directory."""

    def connectors(self, name, kind):
        sections = {"source": f'[source.{name}-in]\ntype = "file"\npaths = ["{self.path(name)}.log"]\ntopic = "{name}"\n',
                    "sink": f'[sink.{name}-out]\ntype = "file"\ntopics = ["{name}"]\ndirectory = "{self.path(name)}"\n'
                            'format = "values"\n'}
        path = Path(self.path(f"{name}-{kind}.toml"))
        path.write_text(sections[kind])
        return "connect", "run", path, "-e"

    def append(self, name, number):
        with open(self.path(f"{name}.log"), "a", encoding="utf-8") as file:
            file.write(f"{number}\n")

    def tally(self, name):
        return "sql", "--name", f"{name}-app", f"""INSERT INTO "{name}-totals" SELECT 'all' AS _key, count(*) AS n FROM {name}"""

    def send(self, name, number, node):
        self.append(name, number)
        for kind in "source", "sink":
            self.ok(*self.connectors(name, kind), "-b", node.rpc)

    def count(self, name, total, node):
        worker = self.spawn([BINARY, *self.tally(name), "-b", node.rpc])
        self.until(lambda: self.run_command("consume", f"{name}-totals", "-e", "-b", node.rpc).out.endswith(b'{"n":%d}\n' % total),
                   f"the total is {total}")
        self.assertEqual(worker.stop(), 0)

    def written(self, name):
        return "".join(file.read_text() for file in sorted(Path(self.path(name)).glob("*/*/0/*.jsonl"), key=lambda one: one.name)).split()

    def run_and_mirror(self, name, *left_out):
        self.at_source("topic", "create", name, "-p", "1")
        self.send(name, 1, self.source)
        self.count(name, 1, self.source)
        self.at_source("group", "seek", f"connect.{name}-out", "--topic", name, "--to", "start")  # as if the sink had been killed
        for topic in left_out:
            self.at_source("topic", "delete", topic, "--yes")
        mirror = self.mirror()
        self.until_copied(*(one["name"] for one in self.at_source("topic", "list", "--output", "json").json()))
        self.until(lambda: any(self.committed(f"{name}-app").values()), "the application's offsets")
        self.assertEqual(mirror.stop(), 0)

    def test_all_go_on_exactly_after_a_promotion(self):
        self.run_and_mirror("moved")
        self.ok(*self.promotion())
        self.send("moved", 2, self.node)
        self.assertEqual([self.written("moved"), self.ok("consume", "moved", "-e").out], [["1", "2"], b"1\n2\n"])
        self.count("moved", 2, self.node)

    def test_each_says_why_it_cannot_after_a_forced_promotion(self):
        self.run_and_mirror("lost", "connect.lost-out")  # so that the sink can start before the promotion
        self.send("lost", 2, self.source)
        for command in self.connectors("lost", "sink"), self.connectors("lost", "source"), self.tally("lost"):
            self.fails(1, "not promoted yet", *command)
        self.assertIn(b"pessoa queue seek", self.ok("mirror", "promote", "--force").err)
        self.fails(1, "without --force(?s:.*)pessoa connect reset", *self.connectors("lost", "source"))
        self.fails(1, "without --force(?s:.*)pessoa streams reset", *self.tally("lost"))
        self.produce("lost", ["3", "4", "5"])
        self.fails(1, "ahead.* up to offset 4, and the mirror up to 2", *self.connectors("lost", "sink"))
        max(Path(self.path("lost")).glob("*/*/0/*.jsonl")).unlink()
        self.ok(*self.connectors("lost", "sink"))
        self.assertEqual(self.written("lost"), ["1", "3", "4", "5"])

    @long_test
    def test_an_application_refuses_offsets_that_are_not_the_sources(self):
        self.run_and_mirror("kept")
        self.at_source("group", "seek", "kept-app", "--to", "start")
        self.ok(*self.promotion("--keep-group", "kept-app"))
        self.fails(1, "with the application's group", *self.tally("kept"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
