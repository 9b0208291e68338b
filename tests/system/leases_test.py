"""Keys that expire, through the command."""
import glob
import json
import pathlib
import re
import signal
import subprocess
import time
import unittest

from queue_command_test import CommandWorld
from record_history import Transaction
from tier import long_test
from world import BINARY, PATIENCE

LEASE_MS = 1500


class LeaseWorld(CommandWorld):
    def create(self, *flags):
        self.ok("topic", "create", "leases", "-p", "1", "-c", "index.keys=true", "-c", f"retention.ms={LEASE_MS}", *flags)

    def take(self, holder, key="nightly"):
        return self.run_command("produce", "leases", "-k", key, "--if-absent", stdin=holder + b"\n").status

    def outlive(self):
        """Until all records so far are beyond the retention. Other keys keep their segment young."""
        end = time.monotonic() + LEASE_MS / 1000 + 0.05
        self.until(lambda: self.ok("produce", "leases", "-k", "other", stdin=b"{}\n") and time.monotonic() > end)


class Leases(LeaseWorld):
    def test_a_key_ends_at_its_retention_and_never_comes_back(self):
        node = self.start()
        self.create()
        future = {"key": "nightly", "value": '{"n":2}', "timestamp": time.time_ns() // 1_000_000 + 600_000}
        self.ok("produce", "leases", "-f", "json", stdin=f'{{"key":"nightly","value":{{"n":1}}}}\n{json.dumps(future)}\n'.encode())
        self.outlive()
        self.assertEqual(self.ok("sql", "SELECT _offset FROM leases WHERE _key = 'nightly'", "--output", "jsonl").out, b"")
        self.fails(4, "'nightly'", "get", "leases", "nightly")
        self.fails(6, "it is absent", "produce", "leases", "-k", "nightly", "--if-offset", "1", stdin=b"late\n")
        self.ok("topic", "alter", "leases", "-c", "retention.ms=-1")
        node.end(signal.SIGKILL)
        self.start(new=False)
        self.assertIn(b"may have removed", self.fails(4, "'nightly'", "get", "leases", "nightly", "--all").err)
        self.assertEqual([self.take(b"host-2"), self.take(b"host-3")], [0, 6])

    def test_a_condition_alone_finds_the_lease_over(self):
        self.start()
        self.create("-c", "cleanup.policy=compact,delete")
        self.assertEqual(self.take(b"host-1"), 0)
        self.outlive()
        self.assertEqual(self.take(b"host-2"), 0)

    def test_an_older_open_transaction_holds_the_answer_up(self):
        self.start()
        self.create()
        transaction = Transaction(self, "leases", "t")
        transaction.write(["0 unrelated x\n"])
        self.assertEqual(self.take(b"host-1"), 0)
        self.outlive()
        lookup = self.background("get", "leases", "nightly", stdout=subprocess.DEVNULL)
        self.fails(4, "'nobody'", "get", "leases", "nobody")
        self.assertIsNone(lookup.poll())
        transaction.end(False)
        self.ends(lookup, 4)

    def test_the_manuals_lease_has_one_holder(self):
        self.start()
        manual = (pathlib.Path(__file__).parents[2] / "docs/keys.md").read_text()
        script = re.search(r"(?s)```sh\n(pessoa topic create leases.*?)```", manual)[1]
        subprocess.run(["bash", "-ec", 'pessoa() { "$0" "$@"; }\n' + script, BINARY], check=True, timeout=PATIENCE, env=self.env,
                       capture_output=True)
        self.assertEqual(self.take(b"host-2"), 6)

    @long_test
    def test_an_expired_key_stays_absent_at_the_next_leader_and_in_a_backup(self):
        self.start_three_nodes()
        self.create()
        self.assertEqual(self.take(b"host-1"), 0)
        self.outlive()
        self.fails(4, "'nightly'", "get", "leases", "nightly")
        self.ok("topic", "alter", "leases", "-c", "retention.ms=-1")
        self.ok("backup", self.path("backup"))
        self.leader("leases").end(signal.SIGKILL)
        self.fails(4, "'nightly'", "get", "leases", "nightly")
        self.start(self.path("restored"))
        self.ok("restore", self.path("backup"))
        self.fails(4, "'nightly'", "get", "leases", "nightly")


class Unseen(LeaseWorld):
    """No lookup meets the expired record."""

    def expire(self, upkeep="1h"):
        self.node = self.start(None, "--upkeep-interval", upkeep)
        self.create()
        self.ok("produce", "leases", "-k", "nightly", stdin=b'{"n":1}\n')
        self.outlive()

    def test_a_raised_retention_brings_no_key_back(self):
        self.expire()
        self.ok("produce", "leases", "-k", "young", stdin=b"{}\n")
        self.ok("topic", "alter", "leases", "-c", "retention.ms=1d")
        self.fails(6, "it is absent", "produce", "leases", "-k", "nightly", "--if-offset", "0", stdin=b"late\n")
        self.outlive()
        self.ok("get", "leases", "young")
        self.assertNotIn(b"index.keys.expired", self.ok("topic", "describe", "leases", "--output", "json").out)

    @long_test
    def test_a_leader_that_was_down_at_the_raise_brings_no_key_back(self):
        self.start_three_nodes()
        self.create("-r", "1")
        self.assertEqual(self.take(b"host-1"), 0)
        over = time.monotonic() + LEASE_MS / 1000 + 0.05
        leader = self.leader("leases")
        leader.end(signal.SIGKILL)
        self.until(lambda: time.monotonic() > over and self.run_command("topic", "alter", "leases", "-c", "retention.ms=-1").status == 0)
        self.start(self.path(str(self.nodes.index(leader) + 1)), "--listen", leader.rpc, "--peer-listen", leader.at["peer"], new=False)
        self.fails(4, "'nightly'", "get", "leases", "nightly")

    def test_a_clock_that_goes_back_brings_no_key_back(self):
        libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        self.assertTrue(libraries, "libfaketime is not installed (scripts/setup installs it)")
        self.expire("50ms")
        self.outlive()  # many upkeeps
        self.node.end(signal.SIGKILL)
        self.start(new=False, prefix=("env", f"LD_PRELOAD={libraries[0]}", "FAKETIME=-1h", "FAKETIME_DONT_FAKE_MONOTONIC=1"))
        self.fails(4, "'nightly'", "get", "leases", "nightly")

    def test_readers_of_tables_agree_with_a_lookup(self):
        self.expire()
        self.assertNotIn(b"nightly", self.ok("sql", "SELECT _key FROM leases", "--output", "jsonl").out)
        self.assertNotIn(b"nightly", self.ok("consume", "leases", "--latest", "-f", "%k\\n").out)

    def test_a_copy_lacks_the_key(self):
        self.expire()
        self.ok("topic", "copy", "leases", "copied")
        self.fails(4, "'nightly'", "get", "copied", "nightly")

    def test_a_backup_lacks_the_key(self):
        self.expire()
        self.ok("backup", self.path("backup"))
        self.ok("topic", "delete", "leases", "--yes")
        self.ok("restore", self.path("backup"))
        self.fails(4, "'nightly'", "get", "leases", "nightly")

    def test_delayed_jobs_cannot_hold_keys_that_expire(self):
        self.start()
        both = ("topic", "create", "both", "-c", "index.keys=true", "-c", "index.due=true")
        refused = self.run_command(*both, "-c", "retention.ms=1h")
        self.assertIn(b"set retention.ms=-1", refused.err)
        self.ok(*both, "-c", "retention.ms=-1")
        self.assertIn(b"a waiting job", self.run_command("topic", "alter", "both", "-c", "retention.ms=1h").err)

    def test_a_miss_in_an_empty_topic_has_no_empty_advice(self):
        self.start()
        self.create()
        self.assertNotIn(b"try:", self.fails(4, "'nightly'", "get", "leases", "nightly").err)


class CutOff(CommandWorld):
    def test_a_lookup_fails_soon_when_the_leader_is_alone(self):
        self.start_three_nodes()
        self.ok("produce", "accounts", "-k", "ana", "--if-absent", "--create", stdin=b"1\n")
        partition = self.ok("get", "accounts", "ana", "--output", "json").json()["partition"]
        leader = self.leader("accounts", partition)
        for node in self.nodes:
            if node is not leader:
                node.end(signal.SIGKILL)
        self.fails(3, "(?s)^error: the leader of partition .* reaches neither a controller.*start the nodes", "get", "accounts", "ana")
        for number, node in enumerate(self.nodes[:3], 1):
            if node is not leader:
                self.start(self.path(str(number)), "--listen", node.rpc, "--peer-listen", node.at["peer"], new=False)
        self.until(lambda: self.run_command("get", "accounts", "ana").out == b"1\n")


if __name__ == "__main__":
    unittest.main()
