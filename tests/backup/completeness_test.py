"""A backup without a cut that ends with status 0 has what was acknowledged before it began, or names what it lacks."""
import json
import select
import shutil
import time
import unittest
from pathlib import Path

from backup_world import BUSY_COMPACTION, KEYS, BackupWorld, versions
from kafka_batch import crc32c
from kafka_wire import Connection
from tier import long_test
from world import BINARY, PATIENCE, suspend


class Completeness(BackupWorld):
    backup_flags = ("--no-cut",)

    def test_restored_offsets_have_the_epoch_of_the_new_log(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.produce("orders", ["a", "b", "c"])
        self.commit("billing", "orders", 2)
        self.back_up()
        self.restore_elsewhere()
        with Connection(self.node.kafka) as connection:
            answer = connection.ask("offset_fetch", 7, group_id="billing", name="orders")
        self.assertEqual(answer["committed_leader_epoch"], [0])
        self.assertEqual(self.ok("consume", "orders", "-g", "billing", "-e").out, b"c\n")

    def test_an_open_transaction_is_awaited_or_named(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.produce("orders", ["before"] * 10)
        self.open_transaction("crashed", "orders")
        self.produce("orders", ["after"] * 500)
        self.fails(3, r"offsets 10 to 510 of orders\[0\], held back by transaction 'crashed'", "backup", self.directory, "--no-cut",
                   "--timeout", "0s")
        self.assertEqual(list(self.directory.iterdir()), [])
        waiting = self.begin_backup()
        self.assertTrue(select.select([waiting.stderr], [], [], PATIENCE)[0])
        self.assertIn(b"waiting for open transactions", waiting.stderr.readline())
        self.ok("txn", "abort", "crashed", "--yes")
        self.assert_note(self.finish(waiting), "not one moment")
        self.restore_elsewhere()
        self.assertEqual(self.lines("orders"), ["before"] * 10 + ["after"] * 500)

    def test_no_group_is_ahead_of_its_records(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.produce("orders", ["record"] * 10)
        self.commit("billing", "orders", 900)
        self.assert_note(self.back_up(), r"group 'billing' was at offset 900 of orders\[0\]")
        file = self.manifest()
        offset, = file["backup"]["topics"][0]["groups"][0]["offsets"]
        self.assertEqual(offset["committed"], 10)
        offset["committed"] = 900  # as an earlier release saved it
        file["crc32c"] = crc32c(json.dumps(file["backup"], separators=(",", ":")).encode())
        (self.directory / "manifest.json").write_text(json.dumps(file))
        self.assert_note(self.restore_elsewhere(), "group 'billing' was at offset 900")
        self.assertEqual(self.committed("billing"), [10])

    def hold_during_compaction(self, replacements, *settings):
        self.ok("topic", "create", "prices", "-p", "1", *BUSY_COMPACTION, *settings)
        self.write("prices", versions("old"))
        held = self.hold_backup("prices")
        self.write("prices", replacements)
        self.until(lambda: not any(value.startswith("old") for value in self.lines("prices")), "compaction has removed the old values")
        return held

    def test_keys_that_are_replaced_during_the_copy_have_a_value(self):
        self.finish(self.hold_during_compaction(versions("new")))
        self.restore_elsewhere()
        self.assertEqual(len(set(self.lines("prices", "%k"))), len(KEYS))

    def test_latest_has_the_keys_that_are_replaced_while_it_reads(self):
        self.ok("topic", "create", "prices", "-p", "1", *BUSY_COMPACTION)
        self.write("prices", versions("old"))
        self.ok("quota", "set", "--client-id", "*", "--consume", "30k")
        reader = self.begin("consume", "prices", "--latest", "-f", "%k\n")
        self.until(lambda: self.node.metric("pessoa_bytes_out_total") > 0, "the command has begun to read")
        suspend(reader)
        self.ok("quota", "remove", "--client-id", "*")
        self.write("prices", versions("new"))
        self.until(lambda: not any(value.startswith("old") for value in self.lines("prices")), "compaction has removed the old values")
        ended = self.end_of(reader)
        self.assertEqual(ended.status, 0, ended)
        self.assertEqual(sorted(ended.out.decode().split()), sorted(KEYS))

    @long_test
    def test_keys_whose_tombstones_expire_during_the_copy_stay_deleted(self):
        held = self.hold_during_compaction([(key, None) for key in KEYS], "-c", "delete.retention.ms=1")
        self.until(lambda: not self.lines("prices", "%k"), "compaction has removed the tombstones")
        self.finish(held)
        self.restore_elsewhere()
        self.assertEqual(self.lines("prices", "%k"), [])

    @long_test
    def test_a_copy_that_stays_behind_compaction_fails(self):
        self.ok("topic", "create", "prices", "-p", "1", *BUSY_COMPACTION)
        self.write("prices", versions("old")[:300])
        self.ok("quota", "set", "--client-id", "*", "--consume", "100k")
        for _ in range(10):  # a backup rightly succeeds if compaction pauses
            shutil.rmtree(self.directory, ignore_errors=True)
            slow = self.begin_backup("--timeout", "0s")
            deadline = time.monotonic() + PATIENCE
            while slow.poll() is None and time.monotonic() < deadline:
                self.write("prices", versions("new")[:300])
            if (ended := self.end_of(slow)).status != 0:
                break
        self.assertEqual(ended.status, 3, ended)
        self.assertIn(b"prices[0] is written and compacted faster than it is copied", ended.err)
        self.assertFalse((self.directory / "manifest.json").exists())

    def test_records_that_are_deleted_during_the_copy_are_named(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.write("orders", versions("old"))
        held = self.hold_backup("orders")
        with Connection(self.node.kafka) as connection:
            self.assertEqual(connection.ask("delete_records", 1, name="orders", offset=1900, timeout_ms=30_000)["low_watermark"], [1900])
        self.assert_note(self.finish(held), r"offsets 0 to 1899 of orders\[0\] are missing")
        self.restore_elsewhere()
        self.assertEqual(self.lines("orders", "%k"), KEYS[1900:])

    def file_source(self, log):
        definition = Path(self.path("web.toml"))
        definition.write_text(f'[source.web]\ntype = "file"\npaths = ["{log}"]\ntopic = "access"\n')
        return self.spawn([BINARY, "connect", "run", definition])

    def test_a_running_source_skips_nothing_after_a_restore(self):
        log = Path(self.path("access.log"))
        log.write_text("first\n")
        self.ok("topic", "create", "bulk", "-p", "1")
        self.write("bulk", versions("old"))
        source = self.file_source(log)
        self.read("access", 1)
        held = self.hold_backup("bulk")
        with log.open("a") as file:
            file.write("second\n")
        self.read("access", 2)
        report = self.finish(held)
        self.assertEqual(source.stop(), 0)
        self.restore_elsewhere()
        with log.open("a") as file:
            file.write("third\n")
        self.file_source(log)
        self.until(lambda: "third" in self.lines("access"), "the source goes on")
        self.assertEqual(set(self.lines("access")), {"first", "second", "third"})
        self.assert_note(report, "connector web was running")

    @long_test
    def test_stream_applications_are_named(self):
        self.ok("topic", "create", "clicks", "-p", "1")
        self.produce("clicks", [{"page": 1}], "-k", "home")
        worker = self.worker("--name", "tally", "INSERT INTO totals SELECT _key AS _key, count(*) AS n FROM clicks GROUP BY _key")
        self.read("totals", 1)
        self.assert_note(self.back_up(), "stream application tally was running")
        self.assertEqual(worker.stop(), 0)
        notes = "\n".join(self.back_up()["notes"])
        self.assertNotIn("was running", notes)
        self.assertIn("stream application tally does not start after a restore", notes)


if __name__ == "__main__":
    unittest.main(verbosity=2)
