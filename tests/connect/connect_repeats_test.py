"""Readers that count or append, when the PostgreSQL source takes a new snapshot."""
import json
import unittest

from capture_world import CaptureWorld
from tier import long_test

TOTAL = "SELECT sum(v) FROM changes(shop.t)"
STREAM = ("streams", "run", "sum", "--from", "shop.t", "-e", "--key", "'all'", "--sum", "v=value->>'v'")
WORK = ("queue", "work", "mailer", "--from", "shop.t", "-e")


class Repeats(CaptureWorld):
    def setUp(self):
        super().setUp()
        self.sql("INSERT INTO t VALUES (1, 10), (2, 20); CREATE TABLE log (id int, v int, w int)")
        self.catch_up(self.source())

    def total(self, rest=""):
        return self.ok("sql", "--output", "jsonl", TOTAL + rest).json()["sum"]

    def jobs(self, *flags):
        return [json.loads(line)["id"] for line in self.ok(*WORK, *flags, "--", "sh", "-c", "cat; echo").out.splitlines()]

    def snapshot(self, *flags):
        """The ids of the topic's rows afterwards, each with its headers that tell of a repeat."""
        self.request_snapshot(self.source(), *flags)
        self.catch_up(self.source())
        return [(json.loads(each["key"])["id"], *(name for name in each["headers"] if "again" in name)) for each in self.records("shop.t")]

    def lose_slot(self, statement):
        self.await_free_slot()
        self.sql(f"SELECT pg_drop_replication_slot('{self.database}'); {statement}")

    def test_after_a_lost_slot_only_the_missed_rows_are_sent(self):
        self.sql("ALTER TABLE t ADD note text")
        self.catch_up(self.source())
        self.lose_slot("INSERT INTO t VALUES (3, 30)")
        self.assertEqual(self.snapshot(), [(1,), (2,), (3,)])
        self.assertEqual(self.total(), 60)

    @long_test
    def test_rows_that_are_sent_again_have_a_header(self):
        self.lose_slot("UPDATE t SET v = 21 WHERE id = 2")
        self.assertEqual(self.snapshot()[2:], [(2, "maybe-again")])
        self.assertEqual(self.snapshot("--all-rows")[3:], [(1, "again"), (2, "again")])
        self.ok("topic", "delete", "shop.t", "--yes")
        self.assertEqual(self.snapshot(), [(1, "maybe-again"), (2, "maybe-again")])
        self.fails(1, "may have sent", *STREAM, "--repeated-rows", "skip")
        self.fails(1, "may have sent", "sql", TOTAL + " WHERE header('again') IS NULL")
        self.assertEqual(self.total(" WHERE (header('maybe-again') IS NULL OR true)"), 31)

    @long_test
    def test_after_a_migration_readers_stop_until_they_are_told_what_to_do(self):
        self.assertEqual(self.jobs(), [1, 2])
        self.lose_slot("ALTER TABLE t ADD w int DEFAULT 7; ALTER TABLE copy ADD w int; INSERT INTO t VALUES (3, 30)")
        self.snapshot()
        repeat = "offset .*a new snapshot has sent this row again"
        with self.subTest("SQL"):
            self.fails(1, repeat, "sql", TOTAL)
            self.fails(1, repeat, "sql", "INSERT INTO out SELECT id FROM changes(shop.t)")
            self.assertEqual(self.total(" WHERE header('again') IS NULL"), 60)
        with self.subTest("streams"):
            self.fails(1, repeat, *STREAM)
            self.fails(1, repeat, *(word for word in STREAM if word != "-e"), "--to", "sums")
            self.assertEqual(self.ok(*STREAM, "--where", "value->>'id' = 3").out.split()[-1], b'{"v":30}')
            for policy, total in (("skip", 60), ("keep", 90)):
                self.assertEqual(self.ok(*STREAM, "--repeated-rows", policy).out.split()[-1], b'{"v":%d}' % total)
        with self.subTest("queue"):
            self.assertEqual(self.fails(1, repeat, *WORK, "--", "cat").out, b"")
            self.assertEqual(self.jobs("--repeated-rows", "skip"), [3])
        with self.subTest("sinks"):
            self.is_blocked(self.sink(table="log"), repeat)
            self.catch_up({**self.sink(table="log", repeated_rows="skip"), "sink.table": self.sink()["sink.copy"]})
            self.assertEqual(self.sql("SELECT id FROM log ORDER BY 1"), ["1", "2", "3"])
            self.assertEqual(self.differences(), [])
            self.is_blocked({"sink.lines": {"type": "file", "topics": ["shop.t"], "directory": self.path("lines"), "format": "values"}},
                            repeat)

    @long_test
    def test_a_key_of_several_rows_keeps_its_latest_value(self):
        self.ok("connect", "reset", self.config(self.source()), "shop", "--yes")
        source = self.source(key="'all'")
        self.assertIn(b"rows from before the reset", self.ok("connect", "run", self.config(source), "-e").err)
        self.request_snapshot(source)
        self.catch_up(source)
        self.assertEqual(json.loads([each for each in self.records("shop.t") if each["key"] == "all"][-1]["value"])["v"], 20)


if __name__ == "__main__":
    unittest.main()
