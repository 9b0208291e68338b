"""Faults on a cluster of `pessoa dev up`, whose guardian outlives the command that started it."""
import os
import signal
import unittest

from user import PATIENCE, User, until


class Up(unittest.TestCase):
    def setUp(self):
        self.user = User()
        self.addCleanup(self.user.close)

    def down(self, *flags):
        self.assertNotIn("killed", self.user.run("pessoa", "dev", "down", *flags).stderr)
        self.assertEqual(self.user.processes(), [])

    def test_signals_need_no_flag_and_the_flag_keeps_the_data(self):
        directory = self.user.path("d" * 120)  # longer than the address of a Unix socket
        before, = self.user.pessoa("dev", "up", "--dir", directory)["nodes"]
        self.user.run("pessoa", "produce", "orders", "--create", stdin="one\n")
        self.user.pessoa("dev", "fault", "kill", "leader orders/0", "--for", "200ms")
        until(lambda: self.user.states() == ["up"], "it is back")
        self.assertIn("dev up --faults", self.user.run("pessoa", "dev", "fault", "hung_disk", "all", status=2).stderr)
        self.assertIn("runs without --faults", self.user.run("pessoa", "dev", "up", "--faults", status=2).stderr)
        self.user.pessoa("dev", "fault", "pause", "node 1")
        self.down()

        after, = self.user.pessoa("dev", "up", "--faults")["nodes"]
        self.assertEqual(after["data"], before["data"])
        self.assertEqual(self.user.run("pessoa", "consume", "orders", "-e").stdout, "one\n")
        self.user.pessoa("dev", "fault", "hung_disk", "all")
        self.assertIn("fault 1: hung_disk all (node 1), until it is healed", self.user.run("pessoa", "dev", "status").stdout)
        self.down("--purge")
        self.assertFalse(os.path.exists(directory))

    def test_down_takes_the_directory_of_up(self):
        directory = self.user.path("chosen")
        self.user.pessoa("dev", "up", "--name", "other", "--dir", directory)
        self.assertIn("no development cluster is in", self.user.run("pessoa", "dev", "down", "--dir", "/", status=4).stderr)
        self.down("--dir", directory)

    def test_records_move_to_its_bucket_and_come_back_after_an_outage(self):
        def local_start():
            return self.user.pessoa("topic", "describe", "orders")["partitions"][0].get("localStart", 0)

        self.user.env["PESSOA_BUCKET_INTERVAL"] = "200ms"
        self.user.env["PESSOA_UPKEEP_INTERVAL"] = "200ms"
        self.user.pessoa("dev", "up")
        self.user.run("pessoa", "topic", "create", "orders", "--config", "local.retention.ms=1", "--config", "segment.ms=100")
        lines = "".join(f"{number}\n" for number in range(1000))
        self.user.run("pessoa", "produce", "orders", stdin=lines)
        until(local_start, "records are evicted")
        self.assertIn("all nodes", self.user.run("pessoa", "dev", "fault", "bucket_down", "node 1", status=2).stderr)
        first, second = (self.user.pessoa("dev", "fault", "bucket_down") for _ in range(2))
        self.assertTrue(first["struck"])
        self.user.pessoa("dev", "heal", str(second["id"]))
        self.user.pessoa("dev", "restart", "1")
        until(lambda: "the bucket" in self.user.run("pessoa", "cluster", "health", status=None).stdout, "health names it")
        self.user.run("pessoa", "produce", "orders", stdin="last\n")
        reader = self.user.start("pessoa", "consume", "orders", "-e")
        self.user.pessoa("dev", "heal")
        self.assertEqual(reader.communicate(timeout=PATIENCE)[0], lines + "last\n")
        self.down("--purge")
        self.assertEqual(os.listdir(self.user.path("home/.local/share/pessoa")), [])

    def test_a_cluster_without_a_bucket_stays_so(self):
        self.user.env["PESSOA_BUCKET"] = ""
        self.user.pessoa("dev", "up")
        self.down()
        del self.user.env["PESSOA_BUCKET"]
        self.user.pessoa("dev", "up")
        self.assertIn("this cluster has none", self.user.run("pessoa", "dev", "fault", "bucket_down", status=2).stderr)
        self.assertFalse(os.path.exists(self.user.path("home/.local/share/pessoa/dev/bucket")))
        self.down()

    def test_links_of_a_secure_cluster_are_cut(self):
        self.user.pessoa("dev", "up", "-n", "3", "--faults", "--secure")
        self.user.run("pessoa", "cluster", "health", "-e")
        self.assertIn("inside TLS", self.user.run("pessoa", "dev", "fault", "drop_ack", status=2).stderr)
        self.user.pessoa("dev", "fault", "cut_off", "controller")
        until(lambda: self.user.run("pessoa", "cluster", "health", status=None).returncode == 3, "it is unhealthy")
        self.assertEqual([fault["do"] for fault in self.user.pessoa("dev", "heal")["faults"]], ["cut_off"])
        self.user.run("pessoa", "cluster", "health", "-e")
        self.down()

    def test_sites_stay_until_they_are_changed(self):
        nodes = self.user.pessoa("dev", "up", "--sites", "east,west,north", "--leader-rack", "west")["nodes"]
        self.assertEqual([node["rack"] for node in nodes], ["east", "west", "north"])
        self.user.run("pessoa", "produce", "orders", "--create", stdin="one\n")
        self.assertIn("pessoa dev down", self.user.run("pessoa", "dev", "up", "--leader-rack", "north", status=2).stderr)
        self.down()
        self.user.env["PESSOA_LEADER_RETURN_DELAY"] = "0s"  # of nodes that stop together, some cannot leave in order
        self.user.pessoa("dev", "up", "--leader-rack", "north", "--round-trip", "10ms")
        until(lambda: self.user.pessoa("topic", "describe", "orders")["partitions"][0]["leader"] == 3, "north leads")
        self.assertEqual(self.user.pessoa("dev", "fault", "cut_off", "site west")["nodes"], [2])
        self.down()

    def test_up_replaces_a_guardian_that_was_killed(self):
        node, = self.user.pessoa("dev", "up", "--faults")["nodes"]
        guardian, = set(self.user.processes()) - {node["pid"]}
        os.kill(guardian, signal.SIGKILL)
        until(lambda: self.user.states() == ["down"], "the node has died with it")
        self.user.pessoa("dev", "up")
        self.user.pessoa("dev", "fault", "slow_disk", "all")
        self.down()


if __name__ == "__main__":
    unittest.main(verbosity=2)
