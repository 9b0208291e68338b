"""A cluster that gets its secret later enforces it by itself, unless a client or a user holds it open."""
import time
import unittest

from console_world import ConsoleWorld
from kafka_wire import Connection
from secured_world import SecuredWorld
from world import Node

WAIT = 3  # seconds


class SelfEnforcing(SecuredWorld, ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.env.update(PESSOA_ENFORCE_AFTER=f"{WAIT}s", PESSOA_INSECURE="true")
        self.secret = ["--secret-file", self.save("secret", self.ok("security", "secret").out)]

    def restart(self, index, *flags):
        old = self.members[index]
        self.assertEqual(old.end(), 0)
        self.members[index] = Node(self, self.path(str(index + 1)), "--listen", old.rpc, "--peer-listen", old.at["peer"], *flags, new=False)
        self.assertTrue(self.members[index].ready, self.members[index].errors())

    def modes(self):
        return [node["mode"] for node in self.ok("security", "status", "--output", "json", *self.secret).json()["nodes"]]

    def report(self):
        return " ".join(self.run_command("status", *self.secret).out.decode().split())

    def test_a_client_of_any_node_holds_it_open_and_is_named(self):
        self.start_three_nodes()
        self.members = list(self.nodes)
        for index in 0, 1:
            self.restart(index, *self.secret)
        self.assertIn("node 3 has no secret", self.ok("cluster", "health", *self.secret, "-b", self.members[0].rpc).out.decode())
        self.restart(2, *self.secret)
        controller = self.ok("cluster", "info", "--output", "json", *self.secret).json()["controller"]
        with Connection(self.members[controller % 3].kafka) as stranger:
            for _ in range(4 * (WAIT + 2)):
                self.assertIsNotNone(stranger.ask("describe_topic_partitions", name="orders"))
                time.sleep(0.25)
            self.assertRegex(self.report(), "at the earliest; .* by at most a week in all: User:ANONYMOUS at 127.0.0.1 .*enforce --yes")
        self.until(lambda: self.modes() == ["enforcing"] * 3)
        self.fails(5, "this cluster is secured", "topic", "list")
        self.assertNotIn("permissive", self.report())

    def test_a_node_without_the_secret_joins_only_after_the_choice_to_relax(self):
        self.members = [self.start(self.path("1"), "--peer-listen", "127.0.0.1:0")]
        self.restart(0, *self.secret, "--enforce-after", "25h")
        join = "--peer-listen", "127.0.0.1:0", "--join", self.members[0].at["peer"]
        stranger = Node(self, self.path("2"), *join, new=False)
        self.assertEqual(stranger.ready, "")
        self.assertIn("a new node needs its secret", stranger.errors())
        self.assertEqual(self.modes(), ["permissive"])
        self.ok("security", "relax", *self.secret)
        self.assertTrue(Node(self, self.path("2"), *join, new=False).ready)
        self.assertEqual(self.modes(), ["permissive", "open"])

    def test_the_choice_to_relax_outlasts_a_restart(self):
        self.members = [self.start(self.path("1"), "--peer-listen", "127.0.0.1:0")]
        self.restart(0, *self.secret, "--enforce-after", "25h")
        self.until(lambda: "enforces its security in 25h at the earliest" in self.report())
        self.ok("security", "relax", *self.secret)
        self.restart(0, *self.secret, "--enforce-after", "1s")
        time.sleep(WAIT)
        self.assertEqual(self.modes(), ["permissive"])
        self.assertIn("as 'pessoa security relax' has chosen", self.report())
        self.restart(0, *self.secret, "--enforce-after", "25h")
        self.ok("topic", "list")
        self.assertIn("would be refused if the cluster enforced its security: User:ANONYMOUS", self.report())
        self.ok("security", "enforce", "--yes", *self.secret)
        self.until(lambda: self.modes() == ["enforcing"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
