"""`pessoa cluster events` on real nodes."""
import json
import re
import signal
import subprocess
import threading
import unittest

from world import BINARY, PATIENCE, World


class Events(World):
    def setUp(self):
        super().setUp()
        self.start_three_nodes()
        self.ok("topic", "create", "orders", "-p", "1")
        self.ok("produce", "orders", stdin=b"one\n")
        self.leader = self.ok("topic", "describe", "orders", "--output", "json").json()["partitions"][0]["leader"]
        self.env["PESSOA_BOOTSTRAP"] = self.nodes[self.leader % 3].rpc

    def fail_over(self):
        self.nodes[self.leader - 1].end(signal.SIGKILL)
        self.ok("produce", "orders", stdin=b"two\n")

    def restart_old_leader(self):
        old = self.nodes[self.leader - 1]
        bootstrap = self.env["PESSOA_BOOTSTRAP"]
        self.start(self.path(str(self.leader)), "--listen", old.rpc, "--peer-listen", old.at["peer"], new=False)
        self.env["PESSOA_BOOTSTRAP"] = bootstrap
        self.ok("cluster", "health", "-e")

    def events(self, *flags):
        return [json.loads(line) for line in self.ok("cluster", "events", "--output", "json", *flags).out.splitlines()]

    def test_a_failover_is_listed_in_order_through_any_node(self):
        self.fail_over()
        self.assertIn(f"the events of node {self.leader} are missing".encode(), self.ok("cluster", "events").err)
        self.restart_old_leader()
        events = self.events()
        since = events[[event["kind"] for event in events].index("link_down"):]
        steps = [(event["kind"], event["node"] == self.leader) for event in since
                 if event["kind"] in ("fenced", "elected", "first_ack", "in_sync")]
        self.assertEqual(steps[:4], [("fenced", True), ("elected", False), ("first_ack", False), ("in_sync", True)])
        self.assertIn(steps[4:], ([], [("elected", True)]))  # it gets its partition back a moment later
        self.assertEqual({event["recordedBy"] for event in events}, {1, 2, 3})
        self.assertEqual({event["recordedBy"] for event in self.events("--node", "2")}, {2})
        self.assertRegex(self.ok("cluster", "events").out.decode(), re.compile(r"^20\S+Z  node \d leads orders/0, epoch 1$", re.M))
        self.fails(1, "there is no node 9", "cluster", "events", "--node", "9")

    def test_watch_follows_a_failover_and_a_restart(self):
        with subprocess.Popen([BINARY, "cluster", "events", "-w", "--output", "json"], env=self.env,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as watch:
            watchdog = threading.Timer(PATIENCE, watch.kill)
            watchdog.start()
            self.addCleanup(watchdog.cancel)
            events = map(json.loads, watch.stdout)
            self.assertTrue(any(event["kind"] == "registered" for event in events))
            self.fail_over()
            self.assertTrue(any(event["kind"] == "first_ack" and event["topic"] == "orders" for event in events))
            self.restart_old_leader()
            self.assertTrue(any(event["kind"] == "link_up" and event["recordedBy"] == self.leader for event in events))
            watch.send_signal(signal.SIGINT)
            self.assertIn(f"node {self.leader} has restarted".encode(), watch.communicate()[1])
            self.assertEqual(watch.returncode, 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
