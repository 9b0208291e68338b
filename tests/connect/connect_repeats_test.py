"""Readers that count or append, when the PostgreSQL source takes a new snapshot."""
import json
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from tier import long_test
from world import BINARY, PATIENCE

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

    def migrate(self):
        self.sql("ALTER TABLE t ADD w int DEFAULT 7; ALTER TABLE copy ADD w int; INSERT INTO t VALUES (3, 30)")
        self.catch_up(self.source())

    def worker_for_sums(self):
        return self.spawn([BINARY, *(word for word in STREAM if word != "-e"), "--to", "sums"])

    def file_sink(self):
        return {"sink.lines": {"type": "file", "topics": ["shop.t"], "directory": self.path("lines"), "format": "values"}}

    def written_ids(self):
        return sorted(json.loads(line)["id"] for path in Path(self.path("lines")).glob("shop.t/*/[0-9]*/*")
                      for line in path.read_text().splitlines())

    def test_sinks_and_aggregates_get_each_row_once_through_migrations(self):
        sinks = {**self.sink(table="log"), **self.file_sink(), "sink.table": self.sink()["sink.copy"]}
        self.catch_up(sinks)
        self.worker_for_sums()
        self.migrate()
        self.catch_up(sinks)
        self.assertEqual(self.differences(), [])
        for statement in "ALTER TABLE t DROP w", "INSERT INTO t VALUES (4, 1)":
            self.sql(statement)
            self.catch_up(self.source())
        self.catch_up(sinks)
        self.assertEqual(sum("again" in each["headers"] for each in self.records("shop.t")), 6)
        self.assertEqual(self.sql("SELECT id FROM log ORDER BY 1"), ["1", "2", "3", "4"])
        self.assertEqual(self.written_ids(), [1, 2, 3, 4])
        self.assertEqual(self.ok(*STREAM).out.split()[-1], b'{"v":61}')
        self.until(lambda: self.read("sums", 1)[-1][1] == '{"v":61}', "the worker's sum")

    @long_test
    def test_readers_stop_at_a_repeated_row_whose_earlier_record_is_gone(self):
        self.ok("topic", "alter", "shop.t", "-c", "segment.ms=100", "-c", "min.cleanable.dirty.ratio=0", "-c", "max.compaction.lag.ms=200")
        self.sql("ALTER TABLE t ADD w int DEFAULT 7")
        self.catch_up(self.source())
        self.until(lambda: len(self.records("shop.t")) == 2, "the compaction")
        self.fails(1, "no earlier record", *STREAM)
        self.assertEqual(self.worker_for_sums().process.wait(PATIENCE), 1)
        self.is_blocked(self.file_sink(), "no earlier record")
        self.is_blocked(self.sink(table="log"), "no earlier record")
        self.catch_up(self.sink(table="log", repeated_rows="keep"))
        self.assertEqual(self.sql("SELECT id FROM log ORDER BY 1"), ["1", "2"])

    @long_test
    def test_an_update_that_was_missed_together_with_a_migration_is_not_skipped(self):
        self.lose_slot("UPDATE t SET v = 21 WHERE id = 2; ALTER TABLE t ADD w int DEFAULT 7")
        self.assertIn((2, "maybe-again"), self.snapshot())
        self.fails(1, "may have sent", *STREAM, "--repeated-rows", "skip")
        self.is_blocked(self.file_sink(), "may have sent")
        self.assertEqual(self.written_ids(), [1, 2])

    @long_test
    def test_after_a_migration_readers_follow_their_setting(self):
        self.assertEqual(self.jobs(), [1, 2])
        self.migrate()
        repeat = "offset .*a new snapshot has sent this row again"
        with self.subTest("SQL"):
            self.fails(1, repeat, "sql", TOTAL)
            self.fails(1, repeat, "sql", "INSERT INTO out SELECT id FROM changes(shop.t)")
            self.assertEqual(self.total(" WHERE header('again') IS NULL"), 60)
        with self.subTest("streams"):
            self.fails(1, repeat, *STREAM, "--repeated-rows", "stop")
            self.ok(*STREAM, "--repeated-rows", "stop", "--where", "value->>'w' IS NULL")
            for policy, total in (("skip", 60), ("keep", 120)):
                self.assertEqual(self.ok(*STREAM, "--repeated-rows", policy).out.split()[-1], b'{"v":%d}' % total)
        with self.subTest("queue"):
            self.assertEqual(json.loads(self.fails(1, repeat, *WORK, "--", "cat").out)["id"], 3)
            self.assertEqual(self.jobs("--repeated-rows", "skip"), [])
        with self.subTest("sinks"):
            self.is_blocked(self.sink(table="log", repeated_rows="stop"), repeat)
            self.catch_up(self.sink(table="log", repeated_rows="skip"))
            self.assertEqual(self.sql("SELECT id FROM log ORDER BY 1"), ["1", "2", "3"])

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
