"""Sinks, stream applications and continuous queries that are stopped while compaction removes tombstones."""
import json
import re
import shlex
import struct
import unittest
from pathlib import Path

import world
from connect_servers import Postgres
from search_stand_in import SearchStandIn
from sink_history import SinkHistory, kafka_text
from tier import long_test
from world import BINARY, PATIENCE

FORGETFUL = ("-c", "cleanup.policy=compact", "-c", "segment.ms=100", "-c", "min.cleanable.dirty.ratio=0", "-c", "delete.retention.ms=1")
MISSED = r"compaction has removed (tombstones between offsets \d+ and|a tombstone at offset) \d+ of shop.t-\d"
ACCEPTANCE = r"pessoa group seek \S+ --accept-missed-deletions"
COPY = ("sql", "--name", "copy", "INSERT INTO out SELECT * FROM shop.t")
SET_BACK = "UPDATE pessoa_offsets SET next_offset = 0"


class ForgetfulTopic(SinkHistory):
    def create(self, *flags):
        self.ok("topic", "create", "shop.t", "-p", "1", *FORGETFUL, *flags)

    def put(self, *ids):
        self.put_records("shop.t", *((json.dumps({"id": n}), json.dumps({"id": n})) for n in ids))

    def delete(self, *ids):
        self.put_records("shop.t", *((json.dumps({"id": n}), None) for n in ids))

    def await_compaction(self, *deleted):
        keys = {f'{{"id":{n}}}' for n in deleted}
        self.until(lambda: not keys & {each["key"].replace(" ", "") for each in self.records("shop.t")}, "the tombstones are removed")

    def delete_unseen(self, *ids):
        self.delete(*ids)
        self.await_compaction(*ids)

    def moves(self, group):
        """Each way to change a group's offsets, with its name."""
        def seek(place):
            return place, lambda: self.ok("group", "seek", group, "--to", place)
        return [seek("start"), seek("end"), ("Kafka's commit", lambda: self.set_position(group, "shop.t", 0)),
                ("deletion", lambda: self.ok("group", "delete", group, "--yes"))]

    def follow(self, said, pattern):
        """Runs the command that a remedy names."""
        words = shlex.split(re.search(pattern, said.decode() if isinstance(said, bytes) else said)[0])
        return self.ok(*words[1:])


class PostgresSink(ForgetfulTopic):
    @classmethod
    def setUpClass(cls):
        cls.server = Postgres(cls.addClassCleanup, "fsync=off")
        cls.databases = 0

    def setUp(self):
        super().setUp()
        self.database = self.new_database()
        self.sink = {"sink.copy": {"type": "postgres", "url": self.server.url(self.database), "topics": ["shop.t"], "table": "t"}}

    def new_database(self):
        type(self).databases += 1
        name = f"db{self.databases}"
        self.server.sql("postgres", f"CREATE DATABASE {name}")
        self.server.sql(name, "CREATE TABLE t (id int PRIMARY KEY)")
        return name

    def rows(self, database=None):
        return [int(each) for each in self.server.sql(database or self.database, "SELECT id FROM t ORDER BY id")]

    def test_a_deletion_in_another_partition_blocks_a_sink_that_has_started_again(self):
        self.ok("topic", "create", "shop.t", "-p", "2", "-c", "cleanup.policy=compact")
        self.put(1, 2, 3)
        self.catch_up(self.sink)
        first = self.records("shop.t")[0]
        self.put_records("shop.t", {"key": first["key"], "value": None, "partition": 1 - first["partition"]})
        self.is_blocked(self.sink, "(?s)of topic shop.t is in partitions 0 and 1.*pessoa topic copy shop.t NEW")
        self.assertEqual(self.rows(), [1, 2, 3])

    def test_a_sink_that_has_missed_deletions_is_blocked_and_its_remedy_gives_an_exact_copy(self):
        origin = self.new_database()
        source = {"source.shop": {"type": "postgres", "url": self.server.url(origin), "tables": ["t"], "topic": "shop.{table}",
                                  "slot": self.database}}
        self.create()
        self.server.sql(origin, "INSERT INTO t SELECT generate_series(1, 6)")
        self.catch_up(source)
        self.catch_up(self.sink)
        self.server.sql(origin, "DELETE FROM t WHERE id IN (2, 5); INSERT INTO t VALUES (7)")
        self.catch_up(source)
        self.await_compaction(2, 5)
        self.check_finds(self.sink, MISSED)
        said = self.is_blocked(self.sink, MISSED).err
        self.assertEqual(self.rows(), [1, 2, 3, 4, 5, 6])
        self.server.sql(self.database, re.search(r"'(TRUNCATE [^']*)'", said.decode())[1])
        self.assertIn(b"empty its destination", self.follow(said, r"pessoa connect reset .*?--yes").err)
        self.assertNotIn("tombstone", self.catch_up(self.sink))
        self.assertEqual(self.rows(), self.rows(origin))
        self.assertEqual(self.rows(), [1, 3, 4, 6, 7])

    def test_a_source_does_not_take_its_compacted_tombstone_for_a_lost_record(self):
        source = {"source.shop": {"type": "postgres", "url": self.server.url(self.database), "tables": ["t"], "topic": "shop.{table}",
                                  "slot": self.database}}
        self.create()
        for change in ("INSERT INTO t VALUES (1), (2)", "DELETE FROM t WHERE id = 2"):
            self.server.sql(self.database, change)
            self.catch_up(source)
        self.await_compaction(2)
        self.assertNotIn("has lost", self.catch_up(source))

    def test_a_sink_that_has_missed_nothing_goes_on(self):
        self.create()
        self.ok("topic", "alter", "shop.t", "-c", "cleanup.policy=delete")
        self.put(1, 2, 3)
        self.delete(2)
        self.catch_up(self.sink)
        self.ok("topic", "alter", "shop.t", "-c", "cleanup.policy=compact")
        # Only a producer's newest marker stays.
        for row in (4, 5, 6):
            self.produce("shop.t", [{"id": row}], "-k", json.dumps({"id": row}), "--atomic", "--transactional-id", "shop")
        self.await_compaction(2)

        def marks():
            files = world.find_files(Path(self.path("data")), "**/purged")
            return [struct.unpack_from("<qq", file.read_bytes(), 8) for file in files]

        self.until(lambda: any(end > 4 and tombstones_end == 4 for end, tombstones_end in marks()), "a later marker is removed")
        self.ok("connect", "check", self.config(self.sink))
        self.assertNotIn("tombstone", self.catch_up(self.sink))
        self.assertEqual(self.rows(), [1, 3, 4, 5, 6])

    @long_test
    def test_one_command_lets_a_sink_go_on_with_the_deleted_keys_of_all_partitions(self):
        def write(*records):
            self.put_records("shop.t", *({"key": json.dumps({"id": n}), "value": value, "partition": n % 2} for n, value in records))

        self.ok("topic", "create", "shop.t", "-p", "2", *FORGETFUL)
        write(*((n, json.dumps({"id": n})) for n in (1, 2, 3, 4)))
        self.catch_up(self.sink)
        write((1, None), (2, None))
        self.await_compaction(1, 2)
        self.put(5)
        said = self.is_blocked(self.sink, MISSED).err
        self.follow(said, r"pessoa group seek [^;]*")
        self.ok("connect", "check", self.config(self.sink))
        self.catch_up(self.sink)
        self.assertEqual(self.rows(), [1, 2, 3, 4, 5])

    @long_test
    def test_no_move_of_the_offsets_hides_a_missed_deletion(self):
        self.create()
        self.put(1, 2, 3)
        self.catch_up(self.sink)
        self.delete_unseen(2)
        self.put(4)
        for name, move in (*self.moves("connect.copy"), ("table", lambda: self.server.sql(self.database, SET_BACK))):
            with self.subTest(name):
                move()
                self.is_blocked(self.sink, MISSED)
        self.assertEqual(self.rows(), [1, 2, 3])

    @long_test
    def test_a_seek_of_a_deleted_group_is_judged_by_the_offset_in_the_database(self):
        def seek_anew():
            self.ok("group", "delete", "connect.copy", "--yes")
            self.ok("group", "seek", "connect.copy", "--topic", "shop.t", "--to", "end")

        self.create()
        self.ok("topic", "alter", "shop.t", "-c", "cleanup.policy=delete")
        self.put(1, 2, 3)
        self.delete(3)
        self.catch_up(self.sink)
        self.ok("topic", "alter", "shop.t", "-c", "cleanup.policy=compact")
        self.put(4)
        self.catch_up(self.sink)
        self.await_compaction(3)
        seek_anew()
        self.assertNotIn("tombstone", self.catch_up(self.sink))
        self.delete_unseen(2)
        seek_anew()
        self.is_blocked(self.sink, MISSED)

    @long_test
    def test_a_sink_that_began_after_the_deletions_goes_on_in_the_middle(self):
        self.create()
        self.put(1, 2, 3, 4)
        self.delete_unseen(4)
        self.server.sql(self.database, "ALTER TABLE t ADD CONSTRAINT small CHECK (id < 3)")
        self.is_blocked(self.sink, "offset 2")
        self.server.sql(self.database, "ALTER TABLE t DROP CONSTRAINT small")
        self.assertNotIn("tombstone", self.catch_up(self.sink))
        self.assertEqual(self.rows(), [1, 2, 3])

    @long_test
    def test_a_restored_cluster_tells_the_sink_too(self):
        self.create()
        self.put(1, 2, 3)
        self.catch_up(self.sink)
        self.delete_unseen(2)
        self.back_up()
        self.restore_elsewhere()
        self.is_blocked(self.sink, MISSED)

    @long_test
    def test_a_replica_that_was_copied_afterwards_tells_the_sink_too(self):
        self.node.end()
        self.addCleanup(self.nodes.append, self.nodes.pop())
        self.start_three_nodes()
        self.create("-r", "1")
        self.put(1, 2, 3)
        self.catch_up(self.sink)
        self.delete_unseen(2)

        def replicas():
            return self.ok("topic", "describe", "shop.t", "--output", "json").json()["partitions"][0]["replicas"]

        other = replicas()[0] % 3 + 1
        self.ok("topic", "move", "shop.t", "-p", "0", "--to", str(other))
        self.until(lambda: replicas() == [other], "the partition has moved")
        self.is_blocked(self.sink, MISSED)


class OtherReaders(ForgetfulTopic):
    def test_a_sink_that_appends_blocks_until_the_loss_is_accepted(self):
        sink = {"sink.files": {"type": "file", "topics": ["shop.t"], "directory": self.path("out")}}
        self.create()
        self.put(1, 2)
        self.catch_up(sink)
        self.delete_unseen(2)
        self.put(3)
        self.follow(self.check_finds(sink, MISSED).err, ACCEPTANCE)
        self.assertIn("1 records written", self.catch_up(sink))

    def test_an_acceptance_covers_no_later_loss_in_an_idle_partition(self):
        def write(partition, number, value):
            self.put_records("shop.t", {"key": json.dumps({"id": number}), "value": value, "partition": partition})

        def miss_deletion(partition, number):
            write(partition, number, None)
            self.await_compaction(number)
            write(partition, number + 10, "{}")

        sink = {"sink.files": {"type": "file", "topics": ["shop.t"], "directory": self.path("out")}}
        self.ok("topic", "create", "shop.t", "-p", "2", *FORGETFUL)
        for partition in 0, 1:
            write(partition, partition, "{}")
        self.catch_up(sink)
        miss_deletion(0, 0)
        self.follow(self.check_finds(sink, MISSED).err, ACCEPTANCE)
        self.catch_up(sink)
        miss_deletion(1, 1)
        self.check_finds(sink, MISSED)

    def test_a_key_in_two_partitions_blocks_a_search_sink(self):
        server = SearchStandIn(self.addCleanup)
        self.ok("topic", "create", "shop.t", "-p", "2", "-c", "cleanup.policy=compact")
        self.put_records("shop.t", *({"key": "1", "value": json.dumps({"id": n}), "partition": n} for n in (0, 1)))
        sink = {"sink.search": {"type": "elasticsearch", "topics": ["shop.t"], "url": server.url, "index": "t"}}
        self.is_blocked(sink, "the key '1' of topic shop.t is in partitions 0 and 1")

    def test_a_sink_that_starts_again_reads_little_of_its_table(self):
        server = SearchStandIn(self.addCleanup)
        self.ok("topic", "create", "shop.t", "-p", "2", "-c", "cleanup.policy=compact")
        self.put_records("shop.t", *((str(n), json.dumps({"text": "v" * 50_000})) for n in range(400)))
        sink = {"sink.search": {"type": "elasticsearch", "topics": ["shop.t"], "url": server.url, "index": "t"}}

        def bytes_of_a_run():
            before = self.node.metric("pessoa_bytes_out_total")
            self.catch_up(sink)
            return self.node.metric("pessoa_bytes_out_total") - before

        self.catch_up(sink)
        self.assertLess(bytes_of_a_run(), 8_000_000)
        with self.subTest("after a seek it reads the keys once"):
            self.ok("group", "seek", "connect.search", "--topic", "shop.t", "--to", "end")
            self.assertGreater(bytes_of_a_run(), 20_000_000)
            self.assertLess(bytes_of_a_run(), 8_000_000)

    def test_its_state_is_not_truncated(self):
        self.create()
        self.catch_up({"sink.files": {"type": "file", "topics": ["shop.t"], "directory": self.path("out")}})
        self.fails(2, "pessoa connect reset FILE files --yes", "topic", "truncate", "connect.files", "--yes")

    @long_test
    def test_a_search_sink_is_blocked_and_its_remedy_gives_an_exact_index(self):
        server = SearchStandIn(self.addCleanup)

        def sink(index):
            return {"sink.search": {"type": "elasticsearch", "topics": ["shop.t"], "url": server.url, "index": index}}

        self.create()
        self.put(1, 2, 3)
        self.catch_up(sink("first"))
        self.delete_unseen(2)
        said = self.check_finds(sink("first"), MISSED + "(?s:.*)set index to the name of a new one").err
        self.follow(said, r"pessoa connect reset .*?--yes")
        self.catch_up(sink("second"))
        self.assertEqual(sorted(document["id"] for document in server.documents("second").values()), [1, 3])

    def test_a_search_sink_may_be_moved_only_if_it_has_missed_nothing(self):
        server = SearchStandIn(self.addCleanup)
        sink = {"sink.search": {"type": "elasticsearch", "topics": ["shop.t"], "url": server.url, "index": "t"}}
        self.create()
        self.ok("topic", "alter", "shop.t", "-c", "cleanup.policy=delete")
        self.put(1, 2, 3)
        self.delete(3)
        self.catch_up(sink)
        self.ok("topic", "alter", "shop.t", "-c", "cleanup.policy=compact")
        self.await_compaction(3)
        self.ok("group", "seek", "connect.search", "--to", "start")
        self.assertNotIn("tombstone", self.catch_up(sink))
        self.delete_unseen(2)
        for name, move in self.moves("connect.search"):
            with self.subTest(name):
                move()
                said = self.is_blocked(sink, MISSED).err
        self.follow(said, ACCEPTANCE)
        self.put(4)
        self.catch_up(sink)
        self.assertEqual(sorted(document["id"] for document in server.documents("t").values()), [1, 2, 4])

    @long_test
    def test_a_seek_of_a_deleted_group_to_the_end_hides_no_missed_deletion(self):
        server = SearchStandIn(self.addCleanup)
        sink = {"sink.search": {"type": "elasticsearch", "topics": ["shop.t"], "url": server.url, "index": "t"}}
        self.create()
        self.put(1, 2)
        self.catch_up(sink)
        self.delete_unseen(2)
        self.ok("group", "delete", "connect.search", "--yes")
        self.ok("group", "seek", "connect.search", "--topic", "shop.t", "--to", "end")
        self.follow(self.is_blocked(sink, MISSED).err, ACCEPTANCE)
        self.catch_up(sink)

    @long_test
    def test_local_state_is_rebuilt_only_if_it_has_missed_deletions(self):
        changelog = "count.totals.changelog"
        self.ok("topic", "create", "orders", "-p", "1")

        def count(machine, key):
            self.produce("orders", [{"n": 1}], "-k", key)
            worker = self.spawn([BINARY, "sql", "--name", "count", "--state-dir", self.path(machine),
                                 "INSERT INTO counts SELECT _key AS _key, count(*) AS n FROM orders GROUP BY _key"])
            self.read("counts", len(self.workers))
            self.assertEqual(worker.stop(), 0)
            return worker.log()

        count("a", "x")
        self.ok("topic", "alter", changelog, *FORGETFUL[2:])
        self.assertNotIn("rebuilt", count("a", "x"))
        count("b", "y")  # it opens the task with a tombstone
        self.until(lambda: all(each["value"] is not None for each in self.records(changelog)), "the tombstones are removed")
        self.assertIn("is rebuilt, because compaction has removed", count("a", "x"))
        self.assertEqual([json.loads(value)["n"] for _, value in self.read("counts", 4)], [1, 2, 1, 3])

    def keys(self, topic):
        found = self.run_command("consume", topic, "--latest", "-f", "%k\n").out.decode().splitlines()
        return sorted(json.loads(key)["id"] for key in found)

    def run_until(self, command, keys):
        worker = self.spawn(command)
        self.until(lambda: self.keys("out") == keys, f"the output has {keys}")
        self.assertEqual(worker.stop(), 0)
        return worker.log()

    def create_output(self):
        """With retention, a copy takes record by record, and is no view."""
        self.ok("topic", "create", "out", "-p", "1", "-c", "cleanup.policy=compact,delete", "-c", "retention.ms=86400000")

    def stops_until_its_remedy_is_followed(self, *arguments):
        command = [BINARY, *arguments]
        self.create()
        self.create_output()
        self.put(1, 2, 3)
        self.run_until(command, [1, 2, 3])
        self.delete_unseen(2)
        self.put(4)
        worker = self.spawn(command)
        self.assertNotEqual(worker.process.wait(PATIENCE), 0)
        self.assertRegex(worker.log(), MISSED)
        self.assertEqual(self.keys("out"), [1, 2, 3])
        self.follow(worker.log(), r"pessoa streams reset \S+ --yes")
        self.ok("topic", "delete", "out", "--yes")
        self.create_output()
        self.assertNotIn("tombstone", self.run_until(command, [1, 3, 4]))

    def test_a_view_recovers(self):
        command = [BINARY, "sql", "INSERT INTO out SELECT id FROM shop.t"]
        self.create()
        self.put(1, 2, 3)
        self.run_until(command, [1, 2, 3])
        self.delete_unseen(2)
        self.put(4)
        self.assertNotRegex(self.run_until(command, [1, 3, 4]), MISSED)

    @long_test
    def test_a_stream_application_that_is_moved_stops_until_it_may_keep_the_keys(self):
        command = [BINARY, *COPY]
        self.create()
        self.create_output()
        self.put(1, 2, 3)
        self.run_until(command, [1, 2, 3])
        self.delete_unseen(2)
        self.put(4)
        group, = (each["id"] for each in self.ok("group", "list", "--output", "json").json())
        self.ok("group", "seek", group, "--to", "start")
        worker = self.spawn(command)
        self.until(lambda: worker.process.poll() is not None or 4 in self.keys("out"), "the query stops or goes on")
        self.assertRegex(worker.log(), MISSED)
        self.assertNotEqual(worker.process.wait(PATIENCE), 0)
        self.follow(worker.log(), ACCEPTANCE)
        self.run_until(command, [1, 2, 3, 4])

    def test_a_copy_without_offsets_goes_on_only_while_the_table_has_its_tombstones(self):
        self.create_output()
        self.ok("topic", "create", "shop.t", "-p", "1", "-c", "cleanup.policy=compact")
        self.put(1, 2, 3)
        self.run_until([BINARY, *COPY], [1, 2, 3])
        self.ok("group", "delete", "copy", "--yes")
        self.delete(1)
        self.assertNotIn("warning", self.run_until([BINARY, *COPY], [2, 3]))
        self.ok("group", "delete", "copy", "--yes")
        self.ok("topic", "alter", "shop.t", *FORGETFUL)
        self.delete_unseen(2)
        self.put(4)
        said = self.fails(1, "(?s)offsets in the table shop.t are gone.*pessoa streams reset copy", *COPY).err
        self.follow(said, r"pessoa group seek .* --to start")
        self.run_until([BINARY, *COPY], [2, 3, 4])
        self.ok("group", "delete", "copy", "--yes")
        self.fails(1, "are gone", *COPY)
        self.ok("topic", "delete", "out", "--yes")
        self.ok("streams", "reset", "copy", "--yes")
        self.create_output()
        self.run_until([BINARY, *COPY], [3, 4])

    @long_test
    def test_a_stream_application_that_copies_a_table_stops(self):
        self.stops_until_its_remedy_is_followed("sql", "--name", "copy", "INSERT INTO out SELECT * FROM shop.t WHERE id > 0")

    def test_a_backup_copies_the_partition_again_only_if_it_has_missed_deletions(self):
        def generation():
            self.back_up()
            topic, = json.loads(Path(self.path("backup", "manifest.json")).read_text())["backup"]["topics"]
            return topic["partitions"][0]["generation"]

        self.create()
        self.put(1, 2, 3)
        self.assertEqual([generation(), generation()], [0, 0])
        self.delete_unseen(2)
        self.assertEqual([generation(), generation()], [1, 1])
        self.restore_elsewhere()
        self.assertEqual(self.keys("shop.t"), [1, 3])

    def test_the_error_for_lost_records_names_the_topic_and_the_file(self):
        sink = {"sink.files": {"type": "file", "topics": ["shop.t"], "directory": self.path("out")}}
        self.ok("topic", "create", "shop.t", "-p", "1")
        self.put(1)
        self.catch_up(sink)
        self.put(2, 3)
        self.delete_records("shop.t", 2)
        path = Path(self.config(sink)).rename(self.path("my connectors.toml"))
        remedy = f"pessoa connect reset '{path}' files --yes"
        said = self.run_command("connect", "run", str(path), "-e").err.decode()
        with self.subTest("topic"):
            self.assertIn("shop.t-0: offset 1 is outside the log, which goes from 2 to 3", said)
        self.assertIn(remedy, said)
        self.assertIn(remedy, self.run_command("connect", "check", str(path)).out.decode())
        self.assertIn(remedy, self.tasks("files")[0]["lastError"]["remedy"])

    def test_accepting_deletions_excludes_a_new_offset(self):
        self.fails(2, "--to is required", "group", "seek", "g")
        self.fails(2, "keeps the offsets", "group", "seek", "g", "--to", "end", "--accept-missed-deletions")

    def test_accepting_deletions_leaves_the_offsets_of_kafka_clients_alone(self):
        accept = "group", "seek", "g", "--accept-missed-deletions"
        for topic in "theirs", "ours":
            self.ok("topic", "create", topic, "-p", "1")
        self.ok("group", "seek", "other", "--topic", "ours", "--to", "start")  # creates the topic of offsets
        self.ask_kafka(8, 6, kafka_text("g") + struct.pack(">i", -1) + kafka_text("") + struct.pack(">i", 1) + kafka_text("theirs")
                       + struct.pack(">iiqi", 1, 0, 0, -1) + kafka_text("pessoas notes"))
        with self.subTest("topic"):
            self.fails(1, "no committed offsets in topic ours", *accept, "--topic", "ours")
        self.fails(1, "no offsets of a sink or stream application", *accept)
        self.ok("group", "seek", "g", "--topic", "ours", "--to", "start")
        self.assertIn(b"left out theirs-0", self.ok(*accept).err)
        self.fails(1, "no offsets of a sink or stream application", *accept, "--topic", "theirs")  # they still have no mark

    def test_a_queue_worker_that_is_to_end_fails_once_for_lost_jobs(self):
        self.ok("topic", "create", "jobs", "-p", "1")
        work = ("queue", "work", "mail", "--from", "jobs", "-e", "--", "true")
        self.produce("jobs", ["first"])
        self.assertNotIn(b"lost", self.ok(*work).err)
        self.ok("queue", "create", "unused", "--from", "jobs")
        self.produce("jobs", ["a", "b", "c"])
        self.ok("topic", "alter", "jobs", "-c", "retention.ms=1")
        self.until(lambda: not self.values("jobs"), "retention deletes the jobs")
        self.ok("topic", "alter", "jobs", "-c", "retention.ms=-1")
        unused = ("queue", "work", "unused", "-e", "--", "true")
        self.fails(1, "queue unused has lost up to 4 jobs", *unused)
        self.produce("jobs", ["last"])
        said = self.fails(1, "(?s)1 accepted.*queue mail has lost up to 3 jobs", *work).err
        self.assertIn(b"the queue has lost 3 offsets of jobs-0", said)
        for again in work, unused:
            self.ok(*again)


if __name__ == "__main__":
    unittest.main(verbosity=2)
