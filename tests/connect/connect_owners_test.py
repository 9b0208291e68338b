"""Sources claim their tables, and share their other topics."""
import os
import subprocess
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from connect_world import ConnectWorld
from tier import long_test
from world import PATIENCE


class Claims(CaptureWorld):
    def setUp(self):
        super().setUp()
        self.sql("INSERT INTO t VALUES (1, 1), (2, 2)")

    def owner(self, topic="shop.t"):
        return self.ok("topic", "owner", topic).out.decode().strip()

    def intrude(self):
        return self.run_command("produce", "shop.t", "-k", "stranger", stdin=b"{}\n")

    @long_test
    def test_a_source_owns_its_table_through_a_reset(self):
        self.catch_up(self.source())
        self.assertIn(b"belongs to source shop", self.intrude().err)
        self.ok("connect", "reset", self.config(self.source()), "shop", "--yes")
        self.assertEqual(self.owner(), "source shop")
        self.catch_up(self.source())
        self.assertEqual(self.ids(), [1, 2])

    @long_test
    def test_a_topic_with_only_its_own_records_is_claimed_later(self):
        shared = self.source(shared=True)
        self.catch_up(shared)
        self.sql(f"DELETE FROM t WHERE id = 2; SELECT pg_drop_replication_slot('{self.database}')")
        self.request_snapshot(shared)
        self.catch_up(shared)
        self.assertEqual((self.changes()[-1], self.owner()), (("delete", '{"id":2}', None), ""))  # a tombstone that names no source
        self.catch_up(self.source())
        self.assertEqual(self.owner(), "source shop")

    def test_a_strangers_record_stops_the_source_until_it_shares_or_is_handed_the_topic(self):
        self.catch_up(self.source())
        self.catch_up(self.source(shared=True))
        self.assertEqual(self.intrude().status, 0)
        self.sql("INSERT INTO t VALUES (3, 3)")
        self.is_blocked(self.source(), "(?s)has records that source shop has not written.*shared = true"
                                       ".*pessoa topic owner shop.t --source shop")
        self.assertEqual((len(self.records("shop.t")), self.intrude().status), (3, 0))
        self.catch_up(self.source(shared=True))
        self.ok("topic", "owner", "shop.t", "--source", "shop")
        self.sql("INSERT INTO t VALUES (4, 4)")
        self.catch_up(self.source())
        self.assertEqual((len(self.records("shop.t")), self.intrude().status), (6, 1))

    def test_a_renamed_source_is_handed_its_table(self):
        self.catch_up(self.source())
        renamed = {"source.store": self.source(slot=self.database + "_store")["source.shop"]}
        self.check_finds(renamed, "(?s)belongs to source shop.*pessoa topic owner shop.t --source store")
        self.ok("topic", "owner", "shop.t", "--source", "store")
        self.catch_up(renamed)
        self.assertEqual(self.ids(), [1, 2])
        self.is_blocked(self.source(), "belongs to source store")

    @long_test
    def test_a_running_source_claims_again(self):
        self.worker(self.config(self.source()))
        self.read("shop.t", 2)
        self.ok("topic", "owner", "shop.t", "--clear")
        self.until(lambda: self.owner() == "source shop", "the claim after --clear")
        self.ok("topic", "delete", "shop.t", "--yes")
        self.run_command("topic", "create", "shop.t", "-c", "cleanup.policy=compact")
        self.until(lambda: self.owner() == "source shop", "the claim of the new topic")

    @long_test
    def test_a_worker_that_may_only_write_does_not_start_again_until_it_may_read(self):
        self.node = self.start(self.path("secured"), "--secret-file", self.path("secret"))
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")
        self.ok("topic", "create", "shop.t", "-c", "cleanup.policy=compact")
        Path(self.path("password")).write_text("password-of-worker\n")
        login = self.ok("user", "create", "worker", "--password-file", self.path("password"), "--produce", "shop.t", "--for", "profile")
        Path(self.path("login")).write_bytes(login.out)
        self.ok("acl", "add", "worker", "all", *(f"--{kind}=connect.shop*" for kind in ("topic", "group", "transactional-id")))
        run = ("connect", "run", self.config(self.source()), "-e", "--client-settings", self.path("login"))
        self.ok(*run)
        self.assertEqual(self.owner(), "source shop")
        self.ok("topic", "owner", "shop.t", "--clear")
        self.sql("INSERT INTO t VALUES (3, 3)")
        self.fails(1, "lacks the right 'read' on topic 'shop.t'", *run)
        self.assertEqual((self.ids(), self.owner()), ([1, 2], ""))
        self.ok("acl", "add", "worker", "read", "--topic", "shop.t")
        self.sql("INSERT INTO t VALUES (4, 4)")
        self.ok(*run)
        self.assertEqual((self.ids(), self.owner()), ([1, 2, 3, 4], "source shop"))

    def test_file_sources_share_a_topic_that_becomes_committed_only(self):
        self.ok("topic", "create", "logs")
        self.ok("topic", "isolation", "logs", "--as-asked")
        for name in "ab":
            Path(self.path(name)).write_text(name + "\n")
        self.catch_up({f"source.{name}": {"type": "file", "paths": [self.path(name)], "topic": "logs"} for name in "ab"})
        self.produce("logs", ["c"])
        self.assertCountEqual(self.values("logs"), "abc")
        self.assertEqual(self.ok("topic", "isolation", "logs").out, b"committed records only\n")


class OwnSource(ConnectWorld):
    def run_source(self, **settings):
        file = self.config({"source.mine": {"type": "one-row", **settings}})
        return subprocess.run([os.environ["PESSOA_OWN_TABLE"], "run", file, "-e"], env=self.env, capture_output=True, text=True,
                              timeout=PATIENCE, check=False)

    def check_step(self, command=(), **settings):
        self.produce("rows", ["stranger"], "--create")
        blocked = self.run_source()
        self.assertEqual(blocked.returncode, 1, blocked.stderr)
        self.assertRegex(blocked.stderr, "(?s)shared = true.*pessoa topic owner rows --source mine")
        if command:
            self.ok(*command)
        ended = self.run_source(**settings)
        self.assertEqual((ended.returncode, self.values("rows")), (0, ["stranger", "own"]), ended.stderr)

    def test_it_shares_a_topic_with_a_strangers_record(self):
        self.check_step(shared=True)
        self.produce("rows", ["more"])

    def test_it_is_handed_a_topic_with_a_strangers_record(self):
        self.check_step(("topic", "owner", "rows", "--source", "mine"))
        self.fails(1, "belongs to source mine", "produce", "rows", stdin=b"more\n")


if __name__ == "__main__":
    unittest.main()
