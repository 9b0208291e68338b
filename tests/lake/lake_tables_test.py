"""Tables with the latest row of each key: updates and deletes, upkeep, verify, and what happens to topics and tables meanwhile."""
import json
import os
import random
import shutil
import subprocess
import time
import unittest

import pyarrow
import pyarrow.parquet

from lake_readers import Spark
from lake_world import HAS_SPARK, LakeWorld, unused_files, without_own
from tier import long_test
from world import BINARY, PATIENCE

COMMITS = int(os.environ.get("PESSOA_LAKE_COMMITS", "150"))


class Tables(LakeWorld):
    def change_randomly(self, model, generator, keys, count):
        changes = {str(generator.randrange(keys)): generator.choice([None, *[{"n": generator.randrange(10**6)}] * 3]) for _ in range(count)}
        model.update(changes)
        for key in [key for key, row in model.items() if row is None]:
            del model[key]
        return changes

    def test_updates_and_deletes_in_both_ways(self):
        for name, flags in (("positions", ()), ("rewrites", ("-c", "deletes=rewrite")), ("days", ("--partition-by", "day(_timestamp)"))):
            self.create_table_topic(name, 2)
            model, generator = {}, random.Random(1)
            for day, count in enumerate((400, 20, 20, 200)):
                for _ in range(2):
                    changes = self.change_randomly(model, generator, 300, count)
                    self.put_records(name, *({"key": key, "value": row and json.dumps(row), "timestamp": (day + 1) * 86_400_000}
                                             for key, row in changes.items()))
                self.fill(name, *flags)
                self.assertEqual(self.by_key(name), model)
            self.assertEqual(self.verify(name, "--memory", "1MiB")["equal"], len(model))
            deletes = [int(each.summary["total-delete-files"]) for each in self.table(name).snapshots()]
            self.assertEqual(max(deletes) > 0, name != "rewrites")
        for path in (self.lake / "positions/data").glob("*.deletes.parquet"):
            rows = pyarrow.parquet.read_table(path).to_pydict()
            self.assertEqual((len(set(rows["file_path"])), rows["pos"]), (1, sorted(rows["pos"])))

    def test_more_keys_than_the_memory_holds(self):
        self.create_table_topic("t")
        for version in (1, 2):
            self.put("t", {key: {"v": version} for key in range(0, 40_000, version)})
        self.fill("t", "--memory", "1MiB")
        self.put("t", {key: None for key in range(0, 40_000, 5)})
        self.fill("t", "--memory", "1MiB")
        self.assertEqual(self.by_key("t"), {str(key): {"v": 2 - key % 2} for key in range(40_000) if key % 5})
        self.assertEqual(self.verify("t", "--memory", "1MiB")["equal"], 32_000)

    def test_a_key_in_two_partitions_blocks_the_sink_also_after_a_restart(self):
        self.create_table_topic("t", 2)
        self.put_records("t", {"key": "a", "value": '{"n": 1}', "partition": 0}, {"key": "b", "value": None, "partition": 0})
        self.fill("t")
        self.put_records("t", {"key": "b", "value": '{"n": 1}', "partition": 1, "timestamp": 1})
        self.cannot_fill("(?s)the key 'b' of topic t is in partitions 0 and 1.*pessoa topic copy t NEW", "t")
        self.assertEqual(self.by_key("t"), {"a": {"n": 1}})

    @long_test
    def test_a_stray_key_beyond_the_sample_of_keys_blocks_the_sink(self):
        self.create_table_topic("t", 2)
        for partition, keys in (0, range(150_000)), (1, range(150_000, 300_000)):
            self.produce("t", (f"{key}={{}}" for key in keys), "-f", "%k=%v\n", "-p", str(partition))
        self.fill("t")
        self.put_records("t", {"key": "7", "value": None, "partition": 1})
        self.cannot_fill("key .*of topic t is in partitions 0 and 1", "t")

    def test_select_filters_rows_or_keeps_their_history(self):
        self.create_table_topic("t")
        self.put("t", {1: {"n": 1}, 2: {"n": 2}})
        self.put("t", {1: {"n": 10}, 3: {"n": 3}})
        common = {"type": "iceberg", "topics": ["t"]}
        file = self.config({"sink.small": {**common, "to": "small", "select": "n * 2 AS twice WHERE n < 5"},
                            "sink.history": {**common, "to": "history", "select": "*, NULL AS _key FROM changes(t)"}})
        self.ok("connect", "check", file)
        self.ok("connect", "run", file, "-e")
        for name, expected in (("small", [{"twice": 4}, {"twice": 6}]), ("history", [{"n": n} for n in (1, 2, 10, 3)])):
            self.lake = self.lake.with_name(name)
            self.assertEqual(without_own(self.rows("t")), expected)
            self.assertEqual(self.verify("--file", file, "--name", name)["equal"], len(expected))

    def test_latest_makes_a_table_of_any_topic_and_changes_a_history(self):
        self.ok("topic", "create", "u")
        self.create_table_topic("t")
        for topic in "tu":
            self.put(topic, {"a": {"n": 1}, "b": {"n": 2}})
            self.put(topic, {"a": {"n": 3}, "b": None})
        for topic, reading, expected in (("u", "latest", [3]), ("t", "changes", [1, 2, 3])):
            select = "-c", f"select=n FROM {reading}({topic})"
            self.fill(topic, *select)
            self.assertEqual(sorted(row["n"] for row in self.rows(topic)), expected)
            self.assertEqual(self.verify(topic, *select)["equal"], len(expected))
            self.ok(*self.arguments("reset", topic), "--yes")

    def test_a_bad_record_stops_the_sink_after_those_before_it(self):
        self.ok("topic", "create", "t", "-p", "1")
        self.put_records("t", ("a", '{"n": 1}'), (None, '{"n": 2}'), ("b", '{"n": 3}'))
        self.ok("topic", "alter", "t", "-c", "cleanup.policy=compact")
        self.cannot_fill("offset 1: it has no key", "t", "--name", "lake")
        self.assertEqual(self.by_key("t"), {"a": {"n": 1}})
        self.fill("t", "--name", "lake", "-c", "on_bad_record=dead-letter")
        self.assertEqual((self.by_key("t"), self.values("connect.lake.dead")), ({"a": {"n": 1}, "b": {"n": 3}}, ['{"n": 2}']))
        self.assertEqual(self.verify("t")["notCompared"]["badRecords"], 1)
        self.ok("topic", "alter", "t", "-c", "cleanup.policy=delete")
        self.cannot_fill("no longer read as a table", "t", "--name", "lake")

    def keep_changing(self, model, commits, meanwhile=lambda: None):
        """Until the table has had so many commits."""
        generator = random.Random(2)
        producer = subprocess.Popen([BINARY, "produce", "t", "-f", "json"], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                    env=self.env, text=True)
        self.addCleanup(producer.kill)
        seen = set()
        for _ in range(100 * commits):
            for key, row in self.change_randomly(model, generator, 20_000, 20).items():
                print(json.dumps({"key": key, "value": row and json.dumps(row)}), file=producer.stdin, flush=True)
            time.sleep(0.01)
            meanwhile()
            try:
                seen.add(self.metadata("t")[0]["properties"].get("pessoa.offsets"))
            except (ValueError, FileNotFoundError):
                continue
            if len(seen) > commits:
                break
        producer.communicate(timeout=PATIENCE)
        self.assertGreater(len(seen), commits)

    def test_upkeep_bounds_the_files_and_leaves_none_behind(self):
        self.create_table_topic("t", 2)
        flags = ("t", "--interval", "10ms", "--keep-snapshots", "300ms", "-c", "file_size=1MiB")
        worker, model, counts = self.lake_worker(*flags), {}, []
        self.keep_changing(model, COMMITS, lambda: counts.append(self.total("t", "data-files")))
        self.assertEqual(worker.stop(), 0)
        self.assertNotRegex(worker.log(), "retrying|blocked")
        time.sleep(0.3)
        self.fill(*flags)
        self.assertEqual(self.by_key("t"), model)
        self.assertEqual(unused_files(self.lake / "t"), [])
        table = self.table("t")
        self.assertLessEqual(max(counts), 40)
        self.assertLessEqual(len(table.current_snapshot().manifests(table.io)), 16)
        print(f"{COMMITS} commits: at most {max(counts)} data files; {len(list((self.lake / 't').rglob('*.*')))} files are left")

    def test_a_deleted_row_can_be_purged_unless_a_tag_keeps_it(self):
        self.create_table_topic("t")
        self.put("t", {key: {"n": key} for key in range(10)})
        self.fill("t")
        metadata, path = self.metadata("t")
        metadata["refs"]["audit"] = {"type": "tag", "snapshot-id": metadata["current-snapshot-id"]}
        path.write_text(json.dumps(metadata))
        self.put("t", {3: None})

        def stored_after_purge():
            self.fill("t", "-c", "deletes=rewrite", "--keep-snapshots", "0s")
            return {key for path in (self.lake / "t/data").iterdir() for key in pyarrow.parquet.read_table(path)["_key"].to_pylist()}

        self.fill("t")
        self.assertIn("3", stored_after_purge())
        metadata, path = self.metadata("t")
        del metadata["refs"]["audit"]
        path.write_text(json.dumps(metadata))
        self.assertEqual(stored_after_purge(), set("012456789"))

    def test_a_purge_leaves_no_bounds_of_erased_rows_and_adds_no_columns(self):
        self.create_table_topic("t")
        for rows in ({key: {"n": key, "card": 4111} for key in range(10)}, {0: None}):
            self.put("t", rows)
            self.fill("t", "-c", "select=n")
        purge = ["t", "-c", "deletes=rewrite", "--keep-snapshots", "0s"]
        self.cannot_fill("is filled with the setting select, which is missing now", *purge)
        self.fill(*purge, "-c", "select=n")
        table = self.table("t")
        entries = [entry for each in table.current_snapshot().manifests(table.io) for entry in each.fetch_manifest_entry(table.io, False)]
        self.assertNotIn(b"0", [entry.data_file.lower_bounds.get(table.schema().find_field("_key").field_id) for entry in entries])
        self.put("t", {1: {"n": 1, "card": 5500}})
        self.fill("t", "-c", "select=*")
        self.assertEqual(self.by_key("t")["1"], {"n": 1, "card": 5500})

    def test_a_running_sink_notices_a_deleted_table_and_a_new_cleanup_policy(self):
        self.produce("t", [{"n": 1}])
        self.fill("t")
        self.lake_worker("t", "--name", "kept", "--interval", "4s")
        self.await_state("kept", "running")
        self.fill("t", "--name", "kept", "--interval", "4s")
        shutil.rmtree(self.lake)
        self.fill("t", "--name", "kept", "--interval", "4s")  # stands by
        self.assertEqual(without_own(self.rows("t")), [{"n": 1}])
        self.ok("topic", "alter", "t", "-c", "cleanup.policy=compact")
        self.await_state("kept", "blocked")
        self.fails(1, "topic t is now compacted", *self.arguments("verify", "t"))

    def test_verify_finds_a_missing_a_doubled_and_a_changed_row(self):
        self.create_table_topic("keyed")
        for name in ("keyed", "all"):
            self.put_records(name, *({"key": str(n), "value": json.dumps({"n": n, "filler": os.urandom(500).hex()}), "partition": 0}
                                     for n in range(5)))
            self.fill(name)
            (path,) = (self.lake / name / "data").iterdir()
            size, stored = path.stat().st_size, pyarrow.parquet.read_table(path)
            rows = stored.to_pylist()
            rows[1] = rows[0]
            rows[3]["n"] = 33
            pyarrow.parquet.write_table(pyarrow.Table.from_pylist(rows, stored.schema), path, compression="zstd", store_schema=False,
                                        write_statistics=False)
            content = path.read_bytes()
            footer = len(content) - 8 - int.from_bytes(content[-8:-4], "little")
            path.write_bytes(content[:footer] + bytes(size - len(content)) + content[footer:])
            report = self.verify(name)
            self.assertEqual({kind: report[kind]["examples"] for kind in ("doubled", "missing", "changed")},
                             {kind: [f"partition 0, offset {offset}"] for kind, offset in (("doubled", 0), ("missing", 1), ("changed", 3))})
            self.assertRegex(self.run_command(*self.arguments("verify", name)).out.decode(), "DIFFERS, 2 rows equal\n  missing: 1 row, at")

    def test_a_rollback_blocks_until_the_records_may_be_written_again(self):
        self.create_table_topic("t")
        self.put("t", {1: {"n": 1}})
        self.fill("t")
        earlier = self.table("t").current_snapshot().snapshot_id
        self.put("t", {1: {"n": 2}})
        self.fill("t")
        metadata, path = self.metadata("t")
        metadata["current-snapshot-id"] = metadata["refs"]["main"]["snapshot-id"] = earlier
        path.write_text(json.dumps(metadata))
        self.cannot_fill("was rolled back", "t")
        del metadata["properties"]["pessoa.offsets"]
        path.write_text(json.dumps(metadata))
        self.fill("t")
        self.assertEqual(self.by_key("t"), {"1": {"n": 2}})

    def test_a_stale_hint_is_repaired(self):
        self.produce("t", [{"n": 1}])
        self.fill("t")
        hint = self.lake / "t/metadata/version-hint.text"
        right = hint.read_text()
        for wrong in ("1", "999", right + "\n"):
            hint.write_text(wrong)
            self.fill("t")
            self.assertEqual(hint.read_text(), right)

    def test_a_replaced_topic_blocks_until_its_table_is_deleted_or_accepted(self):
        for key in ("first", "second", "third"):
            self.run_command("topic", "delete", "t", "--yes")
            self.create_table_topic("t")
            self.put("t", {key: {"n": 1}})
            if key != "first":
                self.cannot_fill("deleted and created again(.|\n)*pessoa lake acknowledge --name", "t")
            if key == "second":
                shutil.rmtree(self.lake / "t")
            if key == "third":
                self.ok(*self.arguments("acknowledge", "t"))
            self.fill("t")
        self.assertEqual(set(self.by_key("t")), {"second", "third"})
        self.assertEqual(self.verify("t")["notCompared"]["rowsWithoutRecords"], 1)

    def test_a_replaced_topic_blocks_a_sink_that_has_not_known_the_former_one(self):
        self.create_table_topic("t")
        self.put("t", {"old": {"n": 1}})
        self.fill("t", "--name", "first")
        self.ok("topic", "delete", "t", "--yes")
        self.create_table_topic("t")
        self.put("t", {"new": {"n": 1}})
        self.cannot_fill("deleted and created again", "t", "--name", "second")
        self.assertEqual(self.verify("t")["extra"]["count"], 1)
        self.ok(*self.arguments("acknowledge", "t", "--name", "second"))
        self.assertFalse(self.verify("t", "--name", "second")["differs"])
        self.fill("t", "--name", "second")
        self.assertEqual(set(self.by_key("t")), {"old", "new"})

    def test_check_finds_missed_deletions_while_the_table_has_rows(self):
        self.create_table_topic("t", 1, "segment.ms=100", "min.cleanable.dirty.ratio=0", "delete.retention.ms=1")
        sink = {"sink.lake": {"type": "iceberg", "topics": ["t"], "to": str(self.lake)}}
        self.put("t", {1: {"n": 1}, 2: {"n": 2}})
        self.catch_up(sink)
        self.put("t", {2: None})
        self.until(lambda: [each["key"] for each in self.records("t")] == ["1"], "the tombstone is removed")
        self.check_finds(sink, "compaction has removed a tombstone at offset 2 of t-0")
        shutil.rmtree(self.lake / "t")
        self.ok("connect", "check", self.config(sink))

    def test_a_replaced_topic_blocks_after_a_restore(self):
        self.create_table_topic("t")
        self.put("t", {"old": {"n": 1}})
        self.fill("t")
        self.back_up()
        self.restore_elsewhere()
        self.fill("t")
        self.ok("topic", "delete", "t", "--yes")
        self.create_table_topic("t")
        self.put("t", {"new": {"n": 1}})
        self.cannot_fill("deleted and created again", "t")

    def test_it_blocks_if_a_restore_lacks_a_partition_of_the_table(self):
        self.create_table_topic("t")
        self.put("t", {0: {"n": 1}})
        self.back_up()
        self.ok("topic", "alter", "t", "-p", "2", "-c", "allow.more.partitions=true")
        self.put_records("t", {"key": "1", "value": '{"n":1}', "partition": 1})
        self.fill("t")
        self.restore_elsewhere()
        self.cannot_fill("ahead of the restored cluster: it has topic t, partition 1", "t")

    def test_verify_takes_a_restore_without_a_cut_for_the_same_topic(self):
        self.create_table_topic("t")
        self.put("t", {1: {"n": 1}})
        self.fill("t")
        self.back_up("--no-cut")
        self.restore_elsewhere()
        self.assertFalse(self.verify("t")["differs"])

    def test_a_table_of_all_records_blocks_after_a_restore_without_a_cut(self):
        self.produce("t", [{"n": 1}])
        self.fill("t")
        self.back_up("--no-cut")
        self.restore_elsewhere()
        self.cannot_fill("restored from a backup without a cut", "t")
        self.assertEqual(self.total("t"), 1)

    def test_it_goes_on_after_a_restore_unless_the_table_is_ahead(self):
        self.create_table_topic("t", 2)
        self.put("t", {key: {"n": 1} for key in range(6)})
        self.fill("t")
        self.put("t", {key: {"n": 2} for key in range(3)})
        self.back_up()
        self.restore_elsewhere()
        self.put("t", {0: None, 5: {"n": 3}})
        self.fill("t")
        self.assertEqual(self.by_key("t"), {"1": {"n": 2}, "2": {"n": 2}, "3": {"n": 1}, "4": {"n": 1}, "5": {"n": 3}})
        self.assertEqual(self.verify("t")["equal"], 5)
        self.restore_elsewhere()
        self.cannot_fill("ahead of|another restore", "t")

    @unittest.skipUnless(HAS_SPARK, "needs Spark: scripts/interop lake")
    def test_spark_compacts_and_expires_during_updates(self):
        self.create_table_topic("t", 2)
        self.put("t", {0: {"n": 0}})
        self.fill("t")
        spark, model, done = Spark(), {"0": {"n": 0}}, []
        catalog, _, name = spark.table_in(self.lake / "t").partition(".")
        worker = self.lake_worker("t", "--interval", "1500ms")

        def tidy():
            for call in ("rewrite_data_files(table => '{}', options => map('rewrite-all', 'true'))", "rewrite_manifests('{}')",
                         "expire_snapshots(table => '{}', older_than => TIMESTAMP '2099-01-01 00:00:00', retain_last => 1)"):
                try:
                    spark.sql(f"CALL {catalog}.system.{call.format(name)}")
                    done.append(call.partition("(")[0])
                except Exception as conflict:  # the sink has changed the same files
                    self.assertRegex(str(conflict), "(?i)conflict|cannot commit|missing|not ?found|does not exist|could not be found")

        self.keep_changing(model, 15, tidy)
        self.assertEqual(worker.stop(), 0)
        self.assertGreater(done.count("rewrite_data_files"), 2)
        self.fill("t")
        tidy()
        self.assertNotIn("pessoa.offsets", json.dumps(self.metadata("t")[0]["snapshots"]))
        self.put("t", self.change_randomly(model, random.Random(3), 20_000, 5000))
        self.fill("t")
        self.assertEqual(self.by_key("t"), model)
        self.assertEqual(self.verify("t")["equal"], len(model))
        print("Spark's calls that succeeded:", {call: done.count(call) for call in set(done)})


if __name__ == "__main__":
    unittest.main()
