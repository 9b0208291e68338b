"""Sinks whose destination is ahead of their group: after a reset, and as a killed worker of an earlier release leaves them."""
import json
import os
import re
import shutil
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from s3_stand_in import S3StandIn
from sink_history import SinkHistory
from tier import long_test


class KilledSinks:
    """Release 0.3 commits no epoch. Release 0.4 commits that of a batch before it writes the batch."""

    def write(self, *numbers, **settings):
        self.produce("shop.t", [{"id": number, "v": 0} for number in numbers])
        self.catch_up(self.sink(**settings))

    def lose_last_commit(self, offset, has_epoch):
        self.set_position("connect.copy", "shop.t", offset, self.epoch("shop.t") if has_epoch else -1)

    def test_killed_between_two_changes_of_leader(self):
        self.write(0)
        for first, has_epoch in (1, False), (4, True):
            self.change_leader()
            self.write(first)
            self.write(first + 1)
            self.lose_last_commit(first + 1, has_epoch)
            self.change_leader()
            self.write(first + 2)
        self.assertEqual(self.copied(), list(range(7)))

    @long_test
    def test_older_disks_block_it_without_an_epoch_too(self):
        self.write(0, 1)
        self.set_position("connect.copy", "shop.t", 2)
        self.node.end()
        shutil.copytree(self.path("data"), self.path("older"))
        self.change_leader()
        self.write(2, 3)
        self.node.end()
        shutil.rmtree(self.path("data"))
        os.rename(self.path("older"), self.path("data"))
        self.change_leader()
        for number in 12, 13, 14:  # the log ends before, at and beyond the destination's offset
            self.produce("shop.t", [{"id": number, "v": 0}])
            self.is_blocked(self.sink(), "has passed offsets 2 to 3 of shop.t-0")


class Files(KilledSinks, SinkHistory):
    def sink(self, **more):
        return {"sink.copy": {"type": "file", "topics": ["shop.t"], "directory": "archive", "format": "values", **more}}

    def copied(self):
        paths = sorted(Path(self.path("archive")).rglob("*.jsonl"))
        return [json.loads(line)["id"] for path in paths for line in path.read_text().splitlines()]

    def reset(self):
        self.ok("connect", "reset", self.config(self.sink()), "copy", "--yes")

    @long_test
    def test_killed_in_the_first_batch_of_a_leader(self):
        self.write(0)
        for number, has_epoch in (1, False), (2, True):
            self.change_leader()
            self.write(number)
            self.lose_last_commit(number, has_epoch)
            self.catch_up(self.sink())
        self.write(3)
        self.assertEqual(self.copied(), [0, 1, 2, 3])

    @long_test
    def test_reset_after_a_change_of_leader_with_a_filter_and_deleted_records(self):
        select = "* WHERE id % 2 = 0"
        self.write(0, select=select)
        self.change_leader()
        self.write(2, 4, 5, 6, select=select)
        self.write(7, select=select)
        self.delete_records("shop.t", 2)
        self.reset()
        self.write(8, select=select)
        self.assertEqual(self.copied(), [0, 2, 4, 6, 8])

    def test_check_finds_a_group_beyond_the_end_of_its_epoch_and_its_remedy_works(self):
        self.write(0)
        epoch = self.epoch("shop.t")
        self.change_leader()
        self.produce("shop.t", [{"id": 1}, {"id": 2}])
        self.ok("topic", "alter", "shop.t", "-c", "flush.messages=1000")  # where no records can be lost, the coordinator mends the epoch
        self.set_position("connect.copy", "shop.t", 3, epoch)
        checked = self.run_command("connect", "check", self.config(self.sink()))
        self.assertEqual(checked.status, 1, checked)
        self.assertIn(b"has passed offsets 1 to 2 of shop.t-0", checked.out)
        self.ok(*re.search(r"pessoa (group seek .*)", checked.out.decode())[1].split())
        self.ok("connect", "check", self.config(self.sink()))
        self.catch_up(self.sink())
        self.assertEqual(self.copied(), [0, 1, 2])

    def test_an_equal_last_object_does_not_hide_a_different_one(self):
        self.write(0)
        self.change_leader()
        self.write(1)
        self.write(2)
        next(Path(self.path("archive")).rglob("*01.jsonl")).write_text('{"id": 11, "v": 0}\n')
        self.reset()
        self.is_blocked(self.sink(), "has passed offsets 1 to 2 of shop.t-0, but its group does not know")


class Bucket(SinkHistory):
    def test_reset_after_a_change_of_leader_with_compressed_and_empty_objects(self):
        server = S3StandIn(self.addCleanup)

        def write(value, **more):
            self.produce("logs", [value])
            sink = {"sink.lake": {**server.settings(self.path("secret")), "topics": ["logs"], "select": "* WHERE _value <> 'dull'", **more}}
            self.catch_up(sink)
            return sink
        write("a")
        self.change_leader()
        write("b", compression="zstd")
        write("c")
        self.ok("connect", "reset", self.config(write("dull")), "lake", "--yes")
        write("d")
        self.assertEqual([int(Path(key).name[:20]) for key in server.keys("logs/") if ".jsonl" in key], [0, 1, 2, 3, 4])


class Postgres(KilledSinks, SinkHistory, CaptureWorld):
    def setUp(self):
        super().setUp()
        self.sql("ALTER TABLE copy DROP CONSTRAINT copy_pkey")  # so that a repeated record shows

    def copied(self):
        return [int(row) for row in self.sql("SELECT id FROM copy ORDER BY id")]


if __name__ == "__main__":
    unittest.main(verbosity=2)
