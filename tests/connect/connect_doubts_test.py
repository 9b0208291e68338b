"""A source that is in doubt blocks until a person decides, and a blocked one shows its lag."""
import gzip
import os
import subprocess
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from connect_file_identity_test import append, numbered, text
from connect_world import ConnectWorld


class Lags(ConnectWorld):
    def await_lag(self, name, is_right):
        self.until(lambda: any(task["state"] == "blocked" and is_right(task["gauges"].get("lag_bytes", 0)) for task in self.tasks(name)),
                   "the blocked task shows its lag")


class Files(Lags):
    def setUp(self):
        super().setUp()
        self.log = Path(self.path("app.log"))

    def source(self, **more):
        return {"source.logs": {"type": "file", "paths": ["app.log*"], "topic": "logs", **more}}

    def test_a_doubt_outlasts_its_run_and_lines_go_on_meanwhile(self):
        append(self.log, ["first"])
        self.catch_up(self.source())
        self.log.write_bytes(text(["another"]))
        self.check_finds(self.source(), "was truncated or overwritten")
        self.check_finds(self.source(), "was truncated or overwritten")
        worker = self.worker(self.config(self.source()))
        append(self.log, ["later"])
        self.read("logs", 3)
        self.await_state("logs", "blocked")
        self.follow_acceptance(worker.log())
        self.await_state("logs", "running")
        self.assertEqual(worker.stop(), 0)
        self.catch_up(self.source())
        self.assertEqual(self.values("logs"), ["first", "another", "later"])

    def test_the_setting_accepts_stored_and_new_doubts(self):
        append(self.log, ["first"])
        self.catch_up(self.source())
        self.log.write_bytes(text(["another"]))
        self.is_blocked(self.source(), "overwritten")
        self.log.unlink()
        self.assertIn("app.log was deleted", self.catch_up(self.source(on_doubt="accept")))
        self.catch_up(self.source())

    def test_a_copy_that_stalls_is_not_sent_again(self):
        content = text(numbered(0, 1000))
        self.log.write_bytes(content)
        self.catch_up(self.source())
        for in_place in True, False:
            if not in_place:
                self.log.rename(self.path("away"))
            self.log.write_bytes(content[:100])
            self.is_blocked(self.source(), "app.log has only the beginning of the")
            self.log.write_bytes(content)
            self.run_command("connect", "run", self.config(self.source()), "-e")
            self.assertEqual(self.values("logs"), numbered(0, 1000))

    def test_a_new_log_with_the_former_beginning_is_read_once_that_is_accepted(self):
        append(self.log, numbered(0, 1000))
        self.catch_up(self.source())
        self.log.write_bytes(text(numbered(0, 2)))
        self.accept_doubt(self.source(), "has only the beginning")
        self.catch_up(self.source())
        self.assertEqual(self.values("logs"), numbered(0, 1000) + numbered(0, 2))

    def test_an_old_compressed_file_is_known_under_a_new_name_and_time(self):
        packed = gzip.compress(text(["old"]))
        Path(self.path("app.log.2.gz")).write_bytes(packed)
        os.utime(self.path("app.log.2.gz"), (1e9, 1e9))
        append(self.log, ["first"])
        self.catch_up(self.source())
        Path(self.path("app.log.3.gz")).write_bytes(packed)
        os.unlink(self.path("app.log.2.gz"))
        self.catch_up(self.source())
        self.assertEqual(self.values("logs"), ["first"])

    def test_rotated_files_that_expire_and_dated_ones_that_are_compressed_are_no_doubt(self):
        dated = [Path(self.path(f"day-{day}.log")) for day in range(4)]
        for day in range(4):
            append(self.log, [f"line {day}"])
            append(dated[day], [f"day {day}"])
            self.catch_up(self.source(paths=["app.log*", "day-*"]))
            self.log.replace(self.path("app.log.1"))
            subprocess.run(["gzip", dated[day]], check=True)
        self.assertEqual(len(self.values("logs")), 8)

    def test_a_compressed_file_of_no_log_is_a_doubt(self):
        Path(self.path("dump.gz")).write_bytes(gzip.compress(text(["line"])))
        self.accept_doubt(self.source(paths="*.gz"), "dump.gz is compressed, and is no rotated form")
        self.catch_up(self.source(paths="*.gz"))

    def test_an_unfinished_line_waits_while_its_file_is_open_for_writing(self):
        with self.log.open("wb", buffering=0) as file:
            file.write(b"whole\nfirst half, ")
            os.utime(self.log, (1e9, 1e9))
            self.catch_up(self.source())
            file.write(b"second half")
        self.catch_up(self.source())
        self.assertEqual(self.values("logs"), ["whole", "first half, second half"])

    def test_a_line_with_a_nul_is_bad_and_the_lag_counts_all_behind_the_position(self):
        self.log.write_bytes(b"a\0b\nrest\n")
        worker = self.worker(self.config(self.source()))
        self.await_lag("logs", lambda lag: lag == 9)
        self.assertIn("it has a NUL byte", worker.log())
        append(self.log, ["more"])
        self.await_lag("logs", lambda lag: lag == 14)

    def test_a_file_that_cannot_be_read_blocks_and_counts_as_lag(self):
        Path(self.path("app.log.wide")).write_text("wide\n", encoding="utf-16")
        append(self.log, ["first"])
        self.worker(self.config(self.source()))
        self.await_lag("logs", lambda lag: lag == 12)
        self.read("logs", 1)


class Tables(Lags, CaptureWorld):
    def test_a_blocked_source_shows_how_far_the_log_has_grown(self):
        self.catch_up(self.source())
        self.sql("TRUNCATE t")
        self.await_free_slot()
        self.worker(self.config(self.source()))
        self.await_state("shop", "blocked")
        self.sql("INSERT INTO t SELECT generate_series(1, 20000), 0")
        self.await_lag("shop", lambda lag: lag > 1_000_000)

    def test_a_label_that_was_added_used_and_renamed_unseen_gets_a_snapshot(self):
        self.sql("CREATE TYPE mood AS ENUM ('ok'); ALTER TABLE t ADD m mood")
        self.catch_up(self.source())
        self.sql("ALTER TYPE mood ADD VALUE 'sad'; INSERT INTO t VALUES (1, 0, 'sad'); ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'")
        self.catch_up(self.source())
        self.assertEqual(self.rows(), [{"id": 1, "v": 0, "m": "blue"}])

    def test_an_unlogged_update_beside_a_rewrite_of_all_partitions_may_be_new(self):
        self.sql("CREATE TABLE p (id int PRIMARY KEY, v int) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF p DEFAULT;"
                 "INSERT INTO p VALUES (1, 1)")
        self.catch_up(self.source(tables="p"))
        self.sql("ALTER TABLE p1 SET UNLOGGED; UPDATE p SET v = 2; ALTER TABLE p1 SET LOGGED; ALTER TABLE p ALTER v TYPE bigint")
        self.catch_up(self.source(tables="p"))
        self.assertIn("maybe-again", self.records("shop.p")[-1]["headers"])

    def reset(self):
        self.await_free_slot()
        self.ok("connect", "reset", self.config(self.source()), "shop", "--yes")

    def test_the_first_snapshot_after_a_reset_deletes_absent_rows(self):
        self.sql("INSERT INTO t VALUES (1, 0), (2, 0)")
        self.catch_up(self.source())
        self.reset()
        self.sql("DELETE FROM t WHERE id = 1")
        self.catch_up(self.source())
        self.assertEqual(self.ids(), [2])

    def test_keys_of_another_form_block_also_after_a_reset(self):
        self.sql("INSERT INTO t VALUES (1, 0)")
        self.catch_up(self.source())
        self.reset()
        keyed = self.source(select="*, _key.id AS _key")
        for _ in range(2):
            self.is_blocked(keyed, "the keys of topic shop.t have the members .id., and the source's now have no members")
            self.await_free_slot()
        self.assertEqual(len(self.records("shop.t")), 1)
        self.ok("topic", "delete", "shop.t", "--yes")
        self.reset()
        self.catch_up(keyed)
        self.assertEqual([each["key"] for each in self.records("shop.t")], ["1"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
