"""Sinks and sources go on from the state that releases 0.3 and 0.4 left. A sink of 0.3 commits no leader epoch."""
import json
import re
import shutil
import signal
import struct
import subprocess
import unittest

from capture_world import CaptureWorld
from connect_servers import UNPRIVILEGED, Postgres
from kafka_batch import crc32c
from s3_stand_in import S3StandIn, Stored
from sink_history import SinkHistory
from state_world import StateWorld, made_by
from world import PATIENCE, suspend


class KilledSink:
    """The old sink was killed between a write and its commit."""
    count = 0

    def add_records(self):
        self.produce("shop.t", [{"id": number, "v": 0} for number in range(self.count, self.count + 3)])
        self.count += 3

    def write(self):
        self.add_records()
        self.catch_up(self.sink())
        self.assertEqual(self.copied(), list(range(self.count)))

    def kill_in_a_write(self):
        self.add_records()
        self.kill_before_the_answer()

    def open_with(self, release, name, count):
        self.open(release, name)
        self.count = count
        described = self.ok("group", "describe", "connect.copy", "--output", "json").json()
        self.assertEqual(([each["committed"] for each in described["offsets"]], len(self.copied())), ([count - 3], count))

    @made_by("0.3", "0.4")
    def make_between_changes_of_leader(self):
        self.write()
        self.change_leader()
        self.write()
        self.kill_in_a_write()

    @made_by("0.3", "0.4")
    def make_first_batch_of_a_leader(self):
        self.write()
        self.change_leader()
        self.kill_in_a_write()

    def test_0_3_between_changes_of_leader(self):
        self.open_with("0.3", "between_changes_of_leader", 9)
        self.write()

    def test_0_4_between_changes_of_leader(self):
        self.open_with("0.4", "between_changes_of_leader", 9)
        self.write()

    def test_0_4_in_the_first_batch_of_a_leader(self):
        self.open_with("0.4", "first_batch_of_a_leader", 6)
        self.write()


class InterruptedBucket(S3StandIn):
    after_write = None

    def put_object(self, request, bucket, key):
        answer = super().put_object(request, bucket, key)
        if self.after_write and key.endswith(".jsonl"):
            self.after_write()
        return answer


class Bucket(KilledSink, StateWorld, SinkHistory):
    def setUp(self):
        super().setUp()
        self.server = InterruptedBucket(self.addCleanup)
        self.objects = self.server.buckets["bucket"]

    def keep(self, target):
        (self.outside / "bucket.json").write_text(json.dumps({key: [body.decode(), *rest] for key, (body, *rest) in self.objects.items()}))
        super().keep(target)

    def open(self, release, name):
        super().open(release, name)
        for key, (body, *rest) in json.loads((self.outside / "bucket.json").read_text()).items():
            self.objects[key] = Stored(body.encode(), *rest)

    def sink(self):
        return {"sink.copy": {**self.server.settings(self.path("secret")), "topics": ["shop.t"]}}

    def copied(self):
        return [json.loads(json.loads(line)["value"])["id"] for key, stored in sorted(self.objects.items()) if key.endswith(".jsonl")
                for line in stored.body.splitlines()]

    def kill_before_the_answer(self):
        self.server.after_write = lambda: self.workers[-1].process.kill()
        worker = self.worker(self.config(self.sink()), "-e")
        self.assertEqual(worker.process.wait(PATIENCE), -signal.SIGKILL, worker.log())

    def test_0_3_in_the_first_batch_of_a_leader(self):
        self.open_with("0.3", "first_batch_of_a_leader", 6)
        self.write()


class DatabaseWorld(StateWorld, SinkHistory, CaptureWorld):
    def keep(self, target):
        dump = subprocess.run(self.server.command("pg_dump", "--clean", "--if-exists", "-t", "copy", "-t", "pessoa_offsets", self.database),
                              stdout=subprocess.PIPE, text=True, check=True, timeout=PATIENCE).stdout
        (self.outside / "copy.sql").write_text(re.sub(r"(?m)^\\(un)?restrict .*\n", "", dump))  # older versions of psql lack these
        super().keep(target)

    def open(self, release, name):
        super().open(release, name)
        self.sql((self.outside / "copy.sql").read_text())

    def copied(self):
        return [int(row) for row in self.sql("SELECT id FROM copy ORDER BY id")]


class Appends(KilledSink, DatabaseWorld):
    def setUp(self):
        super().setUp()
        self.sql("ALTER TABLE copy DROP CONSTRAINT copy_pkey")  # so that a repeated record shows

    def kill_before_the_answer(self):
        self.sql("CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';"
                 "CREATE CONSTRAINT TRIGGER hold AFTER INSERT ON copy INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION hold()")
        holder = self.session()
        holder("SELECT pg_advisory_lock(1)")
        worker = self.worker(self.config(self.sink()), "-e")
        self.until(lambda: self.sql("SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"), "the commit waits")
        worker.process.kill()
        worker.process.wait(PATIENCE)
        holder("SELECT pg_advisory_unlock(1)")
        self.until(lambda: len(self.copied()) == self.count, "the server has finished the commit")
        self.sql("DROP FUNCTION hold CASCADE")

    @made_by("0.3")
    def make_batch_that_the_log_has_lost(self):
        self.write()
        suspend(self.node.process)
        shutil.copytree(self.path("data"), self.path("older"))
        self.node.process.send_signal(signal.SIGCONT)
        self.produce("shop.t", [{"id": -number, "v": 0} for number in (1, 2, 3)])
        self.count = 6
        self.kill_before_the_answer()
        self.node.end()
        shutil.rmtree(self.path("data"))
        shutil.move(self.path("older"), self.path("data"))
        self.node = self.start(new=False)
        self.count = 3
        self.add_records()

    def check_is_in_doubt(self, name):
        """Both histories leave the same evidence, so the sink must not go on in either."""
        self.open_with("0.3", name, 6)
        self.assertEqual(self.values("shop.t"), [json.dumps({"id": number, "v": 0}) for number in range(6)])
        return self.is_blocked(self.sink(), "has passed offsets 3 to 5 of shop.t-0, but its group does not know").err.decode()

    def test_0_3_in_the_first_batch_of_a_leader_goes_on_when_it_is_confirmed(self):
        self.ok(*re.search(r"pessoa (group seek .* --to start)", self.check_is_in_doubt("first_batch_of_a_leader"))[1].split())
        self.write()

    def test_0_3_in_a_batch_that_the_log_has_lost_is_blocked(self):
        self.check_is_in_doubt("batch_that_the_log_has_lost")


class Table(DatabaseWorld):
    """A sink that copies a compacted topic by key."""

    def put(self, *ids):
        self.put_records("shop.t", *((json.dumps({"id": abs(n)}), json.dumps({"id": n}) if n > 0 else None) for n in ids))

    def begin(self, *settings):
        self.ok("topic", "create", "shop.t", "-p", "1", *(word for each in ("cleanup.policy=compact", *settings) for word in ("-c", each)))
        self.put(1, 2, 3)

    @made_by("0.3", "0.4")
    def make_copy(self):
        self.begin()
        self.catch_up(self.sink())

    @made_by("0.4")
    def make_deletion_mark(self):
        """Compaction removes a tombstone that the sink has not read. The mark does not say whether that was only a marker."""
        self.begin("segment.ms=100", "min.cleanable.dirty.ratio=0", "delete.retention.ms=1")
        self.catch_up(self.sink())
        self.put(-2)
        self.until(lambda: '{"id": 2}' not in {each["key"] for each in self.records("shop.t")}, "the tombstone is removed")
        self.put(4)

    def test_the_deletion_mark_of_0_4_blocks_until_it_is_accepted(self):
        self.open("0.4", "deletion_mark")
        said = self.fails(1, "(?s)may have removed .*TRUNCATE", "connect", "run", self.config(self.sink()), "-e").err.decode()
        self.assertEqual(self.copied(), [1, 2, 3])
        self.ok(*re.search("pessoa (group seek [^;]*)", said)[1].split())
        self.catch_up(self.sink())
        self.assertEqual(self.copied(), [1, 2, 3, 4])

    def check_blocks_at_a_replaced_topic(self, release):
        self.open(release, "copy")
        self.catch_up(self.sink())  # these releases did not store the topic's id
        self.ok("topic", "delete", "shop.t", "--yes")
        self.ok("topic", "create", "shop.t", "-p", "1", "-c", "cleanup.policy=compact")
        self.put(4)
        self.is_blocked(self.sink(), "TRUNCATE")
        self.assertEqual(self.copied(), [1, 2, 3])
        self.ok("connect", "acknowledge", self.config(self.sink()), "copy")
        self.catch_up(self.sink())
        self.assertEqual(self.copied(), [1, 2, 3, 4])

    def test_0_3_blocks_at_a_replaced_topic_until_that_is_acknowledged(self):
        self.check_blocks_at_a_replaced_topic("0.3")

    def test_0_4_blocks_at_a_replaced_topic_until_that_is_acknowledged(self):
        self.check_blocks_at_a_replaced_topic("0.4")


class Capture(DatabaseWorld):
    """A source and a sink. The source's positions name its server's id, a place in its log, and ids of its catalogue.

    So each server here gets the same ids, runs the same statements, and has its slot at that place.
    """
    SCHEMA = """CREATE TYPE priority AS ENUM ('low', 'high');
                CREATE TABLE t (id int PRIMARY KEY, amount numeric(8, 2), priority priority);
                CREATE PUBLICATION postgres FOR TABLE t WITH (publish_via_partition_root);
                CREATE TABLE copy (LIKE t INCLUDING ALL);
                INSERT INTO t VALUES (1, 1.10, 'low'), (2, 2.20, 'high'), (3, 3.30, NULL)"""
    CAPTURED = "INSERT INTO t VALUES (4, 4.40, 'low'); UPDATE t SET amount = 1.11 WHERE id = 1; DELETE FROM t WHERE id = 2"
    NEXT_LOG_FILE = "SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal();"

    def start_server(self):
        server = self.server = Postgres(self.addCleanup, "fsync=off", "autovacuum=off", "wal_writer_delay=10ms")
        server.kill()
        file = server.root / "data/global/pg_control"
        control = bytearray(file.read_bytes())
        end = next(at for at in range(8, 512, 4) if control[at:at + 4] == struct.pack("I", crc32c(control[:at])))
        control[:8] = struct.pack("Q", 7_000_000_000_000_000_000)
        control[end:end + 4] = struct.pack("I", crc32c(control[:end]))
        file.write_bytes(control)
        subprocess.run([*UNPRIVILEGED, server.bin / "pg_resetwal", "-f", "-x", "10000", "-o", "20000", "-l", "000000010000000000000010",
                        "data"], cwd=server.root, check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE)
        server.start()
        self.database = "postgres"
        self.sql(self.SCHEMA)

    def capture_and_copy(self):
        self.await_free_slot()
        said = self.catch_up(self.source())
        self.catch_up(self.sink())
        self.assertEqual(self.differences(), [])
        return said

    @made_by("0.3", "0.4")
    def make_streaming(self):
        self.start_server()
        self.sql(self.NEXT_LOG_FILE)
        self.capture_and_copy()
        self.sql(self.CAPTURED)
        self.capture_and_copy()
        self.await_free_slot()
        (self.outside / "slot").write_text(*self.slot("confirmed_flush_lsn"))

    def check_goes_on(self, release):
        self.start_server()
        self.sql(f"SELECT pg_create_logical_replication_slot('postgres', 'pgoutput'); {self.CAPTURED}; {2 * self.NEXT_LOG_FILE}")
        self.open(release, "streaming")
        self.sql(f"SELECT pg_replication_slot_advance('postgres', '{(self.outside / 'slot').read_text()}')")
        before = self.changes()
        self.assertEqual(len(before), 6)
        self.sql("INSERT INTO t VALUES (5, 5.50, 'high'); UPDATE t SET priority = 'low' WHERE id = 3; DELETE FROM t WHERE id = 4")
        self.assertNotIn("snapshot", self.capture_and_copy())
        self.assertEqual(self.ok("topic", "owner", "shop.t").out, b"source shop\n")
        self.assertEqual(self.changes(), before + [("insert", '{"id":5}', '{"id":5,"amount":"5.50","priority":"high"}'),
                                                   ("update", '{"id":3}', '{"id":3,"amount":"3.30","priority":"low"}'),
                                                   ("delete", '{"id":4}', None)])

    def test_0_3_goes_on_without_a_snapshot(self):
        self.check_goes_on("0.3")

    def test_0_4_goes_on_without_a_snapshot(self):
        self.check_goes_on("0.4")


if __name__ == "__main__":
    unittest.main()
