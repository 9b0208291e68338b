"""Sinks of earlier releases are killed between a write and its commit, and this release takes over.

PESSOA_OLD_CONNECT names pessoa-connect of release 0.4, and PESSOA_OLDER_CONNECT that of 0.3, which commits no leader epoch.
"""
import json
import os
import re
import shutil
import signal
import unittest

from capture_world import CaptureWorld
from s3_stand_in import S3StandIn
from sink_history import SinkHistory
from world import PATIENCE, suspend

OLD, OLDER = os.environ["PESSOA_OLD_CONNECT"], os.environ["PESSOA_OLDER_CONNECT"]


class Upgrade:
    count = 0

    def add_records(self):
        self.produce("shop.t", [{"id": number, "v": 0} for number in range(self.count, self.count + 3)])
        self.count += 3

    def write_with(self, program):
        self.add_records()
        worker = self.spawn([program, "run", self.config(self.sink()), "-e"])
        self.assertEqual(worker.process.wait(PATIENCE), 0, worker.log())

    def kill_in_a_write(self, program):
        self.add_records()
        self.kill_before_the_answer(lambda: self.spawn([program, "run", self.config(self.sink()), "-e"]))
        self.assertEqual(self.copied(), list(range(self.count)))
        described = self.ok("group", "describe", "connect.copy", "--output", "json").json()
        self.assertEqual([each["committed"] for each in described["offsets"]], [self.count - 3])

    def upgrade(self):
        self.add_records()
        self.catch_up(self.sink())
        self.assertEqual(self.copied(), list(range(self.count)))

    def between_changes_of_leader(self, program):
        self.write_with(program)
        self.change_leader()
        self.write_with(program)
        self.kill_in_a_write(program)
        self.change_leader()
        self.upgrade()

    def in_the_first_batch_of_a_leader(self, program):
        self.write_with(program)
        self.change_leader()
        self.kill_in_a_write(program)
        self.upgrade()

    def test_ed998e20_between_changes_of_leader(self):
        self.between_changes_of_leader(OLDER)

    def test_17c1c2f_between_changes_of_leader(self):
        self.between_changes_of_leader(OLD)

    def test_17c1c2f_in_the_first_batch_of_a_leader(self):
        self.in_the_first_batch_of_a_leader(OLD)


class InterruptedBucket(S3StandIn):
    after_write = None

    def put_object(self, request, bucket, key):
        answer = super().put_object(request, bucket, key)
        if self.after_write and key.endswith(".jsonl"):
            self.after_write()
        return answer


class Bucket(Upgrade, SinkHistory):
    def setUp(self):
        super().setUp()
        self.server = InterruptedBucket(self.addCleanup)

    def sink(self):
        return {"sink.copy": {**self.server.settings(self.path("secret")), "topics": ["shop.t"]}}

    def copied(self):
        objects = sorted(self.server.buckets["bucket"].items())
        return [json.loads(json.loads(line)["value"])["id"] for key, stored in objects if key.endswith(".jsonl")
                for line in stored.body.splitlines()]

    def kill_before_the_answer(self, start):
        self.server.after_write = lambda: self.workers[-1].process.kill()
        worker = start()
        self.assertEqual(worker.process.wait(PATIENCE), -9, worker.log())
        self.server.after_write = None

    def test_ed998e20_in_the_first_batch_of_a_leader(self):
        self.in_the_first_batch_of_a_leader(OLDER)


class Postgres(Upgrade, SinkHistory, CaptureWorld):
    def setUp(self):
        super().setUp()
        # Without a key a repeated record shows. A commit waits while the test holds the lock.
        self.sql("ALTER TABLE copy DROP CONSTRAINT copy_pkey;"
                 "CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';"
                 "CREATE CONSTRAINT TRIGGER hold AFTER INSERT ON copy INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION hold()")

    def copied(self):
        return [int(row) for row in self.sql("SELECT id FROM copy ORDER BY id")]

    def kill_before_the_answer(self, start):
        holder = self.session()
        holder("SELECT pg_advisory_lock(1)")
        worker = start()
        self.until(lambda: self.sql("SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"), "the commit waits")
        worker.process.kill()
        worker.process.wait(PATIENCE)
        holder("SELECT pg_advisory_unlock(1)")
        self.until(lambda: len(self.copied()) == self.count, "the server has finished the commit")

    def evidence(self):
        """All that the cluster and the table of offsets know."""
        offsets = self.ok("group", "describe", "connect.copy", "--output", "json").json()["offsets"]
        return (self.values("shop.t"), self.epoch("shop.t"), [each["committed"] for each in offsets],
                self.sql("SELECT next_offset FROM pessoa_offsets"))

    def check_is_in_doubt(self):
        """Both histories leave the same evidence, so the sink must not go on in either."""
        self.assertEqual(self.evidence(), ([json.dumps({"id": number, "v": 0}) for number in range(6)], 1, [3], ["6"]))
        return self.is_blocked(self.sink(), "has passed offsets 3 to 5 of shop.t-0, but its group does not know").err.decode()

    def test_ed998e20_in_the_first_batch_of_a_leader_goes_on_when_it_is_confirmed(self):
        self.write_with(OLDER)
        self.change_leader()
        self.kill_in_a_write(OLDER)
        self.ok(*re.search(r"pessoa (group seek .* --to start)", self.check_is_in_doubt())[1].split())
        self.upgrade()

    def test_ed998e20_in_a_batch_that_the_log_has_lost_is_blocked(self):
        self.write_with(OLDER)
        suspend(self.node.process)
        shutil.copytree(self.path("data"), self.path("older"))
        self.node.process.send_signal(signal.SIGCONT)
        self.produce("shop.t", [{"id": -number, "v": 0} for number in (1, 2, 3)])
        self.count = 6
        self.kill_before_the_answer(lambda: self.spawn([OLDER, "run", self.config(self.sink()), "-e"]))
        self.node.end()
        self.node = self.start(self.path("older"), "--listen", self.node.rpc, "--peer-listen", "127.0.0.1:0", new=False)
        self.count = 3
        self.add_records()
        self.check_is_in_doubt()


if __name__ == "__main__":
    unittest.main()
