"""Readers that count or append, when the PostgreSQL source takes a new snapshot."""
import json
import re
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from tier import long_test
from world import BINARY, PATIENCE

TOTAL = "SELECT sum(v) FROM changes(shop.t)"
SUMS = "SELECT 'all' AS _key, sum(v) AS v FROM changes(shop.t)"
FOLLOW = ("sql", "--follow", SUMS)
REPEAT = "offset .*a new snapshot has sent this row again"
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
        self.fails(1, "may have sent", *FOLLOW)
        self.fails(1, "may have sent", "sql", TOTAL + " WHERE header('again') IS NULL")
        self.assertEqual(self.total(" WHERE (header('maybe-again') IS NULL OR true)"), 31)

    def test_the_first_snapshot_after_a_reset_marks_the_rows_that_it_repeats(self):
        self.await_free_slot()
        self.ok("connect", "reset", self.config(self.source()), "shop", "--yes")
        self.sql("UPDATE t SET v = 21 WHERE id = 2; INSERT INTO copy VALUES (5, 50)")
        source = self.source(tables=["t", "copy"])
        self.catch_up(source)
        self.sql("INSERT INTO t VALUES (3, 30)")
        self.catch_up(source)
        for topic, expected in (("shop.t", [(10,), (20,), (10, "again"), (21, "maybe-again"), (30,)]), ("shop.copy", [(50,)])):
            self.assertEqual([(json.loads(each["value"])["v"], *(name for name in each["headers"] if "again" in name))
                              for each in self.records(topic)], expected)

    def migrate(self):
        self.sql("ALTER TABLE t ADD w int DEFAULT 7; ALTER TABLE copy ADD w int; INSERT INTO t VALUES (3, 30)")
        self.catch_up(self.source())

    def worker_for_sums(self):
        return self.spawn([BINARY, "sql", f"INSERT INTO sums {SUMS}"])

    def follow_until(self, total, statement=SUMS, *flags):
        follower = self.spawn([BINARY, "sql", "--follow", statement, *flags])
        self.until(lambda: f'all\t{{"v":{total}}}' in follower.log(), f"the sum is {total}")
        self.assertEqual(follower.stop(), 0)
        self.assertEqual(re.findall(r'all\t{"v":(\d+)}', follower.log())[-1], str(total))

    def log_sink(self, condition="", **more):
        return self.sink(table="log", select='*, NULL AS _key FROM changes("shop.t")' + condition, **more)

    def file_sink(self):
        return {"sink.lines": {"type": "file", "topics": ["shop.t"], "directory": self.path("lines"), "format": "values"}}

    def written_ids(self):
        return sorted(json.loads(line)["id"] for path in Path(self.path("lines")).glob("shop.t/*/[0-9]*/*")
                      for line in path.read_text().splitlines())

    def test_sinks_and_aggregates_get_each_row_once_through_migrations(self):
        sinks = {**self.log_sink(), **self.file_sink(), "sink.table": self.sink()["sink.copy"]}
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
        self.follow_until(61, SUMS, "--client-config", "group.id=of-the-profile")
        self.until(lambda: self.read("sums", 1)[-1][1] == '{"v":61}', "the worker's sum")

    @long_test
    def test_readers_stop_at_a_repeated_row_whose_earlier_record_is_gone(self):
        self.ok("topic", "alter", "shop.t", "-c", "segment.ms=100", "-c", "min.cleanable.dirty.ratio=0", "-c", "max.compaction.lag.ms=200")
        self.sql("ALTER TABLE t ADD w int DEFAULT 7")
        self.catch_up(self.source())
        self.until(lambda: len(self.records("shop.t")) == 2, "the compaction")
        self.fails(1, REPEAT, *FOLLOW)
        self.assertEqual(self.worker_for_sums().process.wait(PATIENCE), 1)
        self.is_blocked(self.file_sink(), "no earlier record")
        self.is_blocked(self.log_sink(), "no earlier record")
        self.catch_up(self.log_sink(repeated_rows="keep"))
        self.assertEqual(self.sql("SELECT id FROM log ORDER BY 1"), ["1", "2"])

    @long_test
    def test_an_update_that_was_missed_together_with_a_migration_is_not_skipped(self):
        self.lose_slot("UPDATE t SET v = 21 WHERE id = 2; ALTER TABLE t ADD w int DEFAULT 7")
        self.assertIn((2, "maybe-again"), self.snapshot())
        self.fails(1, "may have sent", *FOLLOW)
        self.is_blocked(self.file_sink(), "may have sent")
        self.assertEqual(self.written_ids(), [1, 2])

    @long_test
    def test_after_a_migration_readers_follow_their_setting(self):
        self.assertEqual(self.jobs(), [1, 2])
        self.migrate()
        with self.subTest("SQL"):
            self.fails(1, REPEAT, "sql", TOTAL)
            self.fails(1, REPEAT, "sql", "INSERT INTO out SELECT id FROM changes(shop.t)")
            self.assertEqual(self.total(" WHERE header('again') IS NULL"), 60)
        with self.subTest("continuous aggregates"):
            for condition, total in ("", 60), (" WHERE header('again') IS NULL", 60), (" WHERE (header('again') IS NULL OR true)", 120):
                self.follow_until(total, SUMS + condition)
        with self.subTest("queue"):
            self.assertEqual(json.loads(self.fails(1, REPEAT, *WORK, "--", "cat").out)["id"], 3)
            self.assertEqual(self.jobs("--repeated-rows", "skip"), [])
        with self.subTest("sinks"):
            self.is_blocked(self.log_sink(repeated_rows="stop"), REPEAT)
            self.catch_up(self.log_sink(repeated_rows="skip"))
            self.assertEqual(self.sql("SELECT id FROM log ORDER BY 1"), ["1", "2", "3"])

    @long_test
    def test_readers_stop_if_they_could_not_use_the_earlier_record(self):
        self.migrate()
        self.fails(1, REPEAT, "sql", "--follow", "SELECT sum(v) AS v, sum(w) AS w FROM changes(shop.t)")
        self.is_blocked(self.log_sink(" WHERE w > 0"), "no earlier record")

    @long_test
    def test_readers_go_on_after_migrations_that_rewrite_the_table(self):
        for change in "ADD u uuid DEFAULT gen_random_uuid()", "ALTER v TYPE numeric(10, 2)", "ALTER v TYPE numeric(12, 4)":
            self.sql(f"ALTER TABLE t {change}")
            self.catch_up(self.source())
            self.assertIn("are skipped", self.catch_up(self.file_sink()))
        self.assertEqual(self.written_ids(), [1, 2])
        self.sql("ALTER TABLE t ALTER v TYPE numeric(12, 4) USING v + 1")
        self.catch_up(self.source())
        self.is_blocked(self.file_sink(), "may have sent")

    @long_test
    def test_a_running_sink_notices_a_new_primary_key(self):
        self.worker(self.config(self.log_sink()))
        self.until(lambda: len(self.sql("TABLE log")) == 2, "the first rows")
        self.sql("ALTER TABLE log ADD PRIMARY KEY (id); ALTER TABLE t ADD w int DEFAULT 7")
        self.catch_up(self.source())
        self.until(lambda: not self.differences(copy="log"), "the new values")

    @long_test
    def test_only_a_migration_alone_explains_the_changed_rows_of_partitions(self):
        self.sql("CREATE TYPE tone AS ENUM ('red', 'blue'); CREATE TABLE p (id tone PRIMARY KEY, v int) PARTITION BY LIST (id);"
                 "CREATE TABLE p1 PARTITION OF p FOR VALUES IN ('red'); CREATE TABLE p2 (LIKE p); INSERT INTO p VALUES ('red', 1)")
        source = self.source(tables=["t", "p"])
        self.catch_up(source)
        for header, statement in (
                ("again", "ALTER TABLE p ATTACH PARTITION p2 DEFAULT; ALTER TABLE p ADD w int DEFAULT 7"),
                ("maybe-again", "ALTER TABLE p1 SET UNLOGGED; UPDATE p SET v = 2; ALTER TABLE p1 SET LOGGED; ALTER TABLE p DROP w"),
                ("maybe-again", "ALTER TABLE p ALTER v TYPE text"),
                ("maybe-again", "ALTER TYPE tone RENAME VALUE 'red' TO 'pink'")):
            self.sql(statement)
            self.catch_up(source)
            self.assertIn(header, [each for each in self.records("shop.p") if each["value"]][-1]["headers"], statement)

    @long_test
    def test_a_key_of_several_rows_keeps_its_latest_value(self):
        self.ok("connect", "reset", self.config(self.source()), "shop", "--yes")
        self.ok("topic", "delete", "shop.t", "--yes")
        source = self.source(select="*, 'all' AS _key")
        self.catch_up(source)
        self.request_snapshot(source)
        self.catch_up(source)
        self.assertEqual(json.loads([each for each in self.records("shop.t") if each["key"] == "all"][-1]["value"])["v"], 20)


if __name__ == "__main__":
    unittest.main(verbosity=2)
