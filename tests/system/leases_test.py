"""Keys that expire, through the command."""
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


class Leases(CommandWorld):
    def create(self, *flags):
        self.ok("topic", "create", "leases", "-p", "1", "-c", "index.keys=true", "-c", f"retention.ms={LEASE_MS}", *flags)

    def take(self, holder, key="nightly"):
        return self.run_command("produce", "leases", "-k", key, "--if-absent", stdin=holder + b"\n").status

    def outlive(self):
        """Until all records so far are beyond the retention. Other keys keep their segment young."""
        end = time.monotonic() + LEASE_MS / 1000 + 0.05
        self.until(lambda: self.ok("produce", "leases", "-k", "other", stdin=b"{}\n") and time.monotonic() > end)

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
