"""`pessoa cluster actors` on three real nodes: the tree follows a member's end and a node's death."""
import json
import signal
import subprocess
import tempfile
import unittest

from cluster import Cluster, environment, loopback_places, until


class Actors(unittest.TestCase):
    def setUp(self):
        root = tempfile.TemporaryDirectory(prefix="pessoa-actors-")
        self.addCleanup(root.cleanup)
        self.cluster = Cluster(root.name, loopback_places(3))
        self.addCleanup(self.cluster.close)
        self.cluster.create_topic("orders", 1)
        self.cluster.await_health("orders")

    def actors(self, role, **fields):
        status, out, _ = self.cluster.ask("cluster", "actors", "--output", "json")
        listed = json.loads(out)["actors"] if status == 0 else []
        return [a for a in listed if a["role"] == role and fields.items() <= a.items()]

    def test_the_tree_follows_members_and_nodes(self):
        self.assertEqual([a["node"] for a in self.actors("supervisor")], [1, 2, 3])
        self.assertEqual(len(self.actors("peer")), 6)
        self.assertEqual(len(self.actors("replica", topic="orders")), 3)

        consumer = subprocess.Popen(self.cluster.command("consume", "orders", "--group", "billing"),
                                    env=environment(), stdout=subprocess.DEVNULL)
        self.addCleanup(consumer.wait)
        self.addCleanup(consumer.kill)
        until(lambda: self.actors("member", group="billing", count=1), "the member's actor")
        self.assertRegex(self.cluster.ask("cluster", "actors")[1], r"coordinator .*\n.* member .*1 in group 'billing'")
        consumer.kill()
        until(lambda: not self.actors("member"), "the end of the member's actor")

        [leader] = self.actors("leader", topic="orders")
        dead = leader["node"]
        self.cluster.leader("orders").end(signal.SIGKILL)
        until(lambda: any(a["epoch"] > leader["epoch"] for a in self.actors("leader", topic="orders")), "a new leader")
        until(lambda: len(self.actors("peer")) == 2, "the end of the dead node's peer actors")
        self.assertEqual(self.actors("peer", otherNode=dead), [])
        for node, message in ((dead, f"node {dead} is down"), (9, "there is no node 9")):
            status, _, err = self.cluster.ask("cluster", "actors", "--node", str(node))
            self.assertNotEqual(status, 0)
            self.assertIn(message, err)


if __name__ == "__main__":
    unittest.main()
