#!/usr/bin/env python3
"""Real nodes with one command line form a cluster, in every order of starting, and one of them is wiped."""
from __future__ import annotations

import itertools
import json
import os
import shutil
import signal
import tempfile
import time
import unittest

from cluster import Cluster, Node, loopback_places, until


class ListedNode(Node):
    """Its whole command line is in `extra`, for every start."""

    def launch(self):
        self.id = self.id or -1  # keeps Node from adding --new or --join
        super().launch()

    def wipe(self):
        self.end(signal.SIGKILL)
        shutil.rmtree(self.data)


class Forming(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="pessoa-forming-")
        self.addCleanup(folder.cleanup)
        self.root = folder.name
        os.environ.update(HOME=self.root, TMPDIR=self.root, XDG_CONFIG_HOME=os.path.join(self.root, "config"))

    def make(self, count=3):
        cluster = Cluster(tempfile.mkdtemp(dir=self.root), [])
        cluster.nodes = [ListedNode(place, os.path.join(cluster.root, f"node-{i}")) for i, place in enumerate(loopback_places(count))]
        self.give_list(cluster)
        self.addCleanup(cluster.close)
        return cluster

    def give_list(self, cluster):
        for node in cluster.nodes:
            node.extra = ["--new", "--join", ",".join(listed.address(1) for listed in cluster.nodes[:3])]

    def must(self, cluster, *arguments, stdin=""):
        status, out, err = cluster.ask(*arguments, stdin=stdin)
        self.assertEqual(status, 0, err)
        return out

    def info(self, cluster, node):
        one = Cluster(cluster.root, [])
        one.nodes = [node]
        return json.loads(self.must(one, "cluster", "info", "--output", "json"))

    def the_one_cluster(self, cluster):
        [cluster_id] = {self.info(cluster, node)["clusterId"] for node in cluster.nodes}
        return cluster_id

    def write_one(self, cluster):
        cluster.create_topic("orders", 1)
        self.must(cluster, "produce", "orders", stdin="kept\n")

    def assert_kept(self, cluster, cluster_id):
        self.assertEqual(self.the_one_cluster(cluster), cluster_id)
        self.assertEqual(self.must(cluster, "consume", "orders", "-e"), "kept\n")

    def await_line(self, node, words):
        until(lambda: words in node.log(), f"the log of {node.address(1)} says {words!r}")

    def test_every_order_of_starting_and_any_node_wiped(self):
        for order in itertools.permutations(range(3)):
            with self.subTest(order=order):
                cluster = self.make()
                early, last = [cluster.nodes[i] for i in order[:2]], cluster.nodes[order[2]]
                for node in early:
                    node.launch()
                    self.await_line(node, last.address(1))
                self.assertFalse(any(node.has_spoken() for node in early))
                last.launch()
                for node in cluster.nodes:
                    node.await_ready()
                cluster_id = self.the_one_cluster(cluster)
                self.write_one(cluster)
                wiped = cluster.nodes[order[0]]
                wiped.wipe()
                wiped.start()
                until(lambda: sorted(cluster.describe("orders")["partitions"][0]["isr"])  # noqa: B023
                      == sorted(node.id for node in cluster.nodes), "the new node has the lost replica")  # noqa: B023
                self.assert_kept(cluster, cluster_id)
                cluster.close()

    def test_two_wiped_nodes_found_nothing_while_the_third_is_down(self):
        cluster = self.make()
        cluster.start(cluster.nodes)
        cluster.nodes[2].end(signal.SIGKILL)
        for node in cluster.nodes[:2]:
            node.wipe()
        for node in cluster.nodes[:2]:
            os.remove(os.path.join(node.home, "log"))
            node.launch()
        time.sleep(3)
        for node in cluster.nodes[:2]:
            self.assertIn(cluster.nodes[2].address(1), node.log())
            self.assertFalse(os.path.exists(os.path.join(node.data, "identity")))
            self.assertEqual(node.end(signal.SIGTERM), 0)

    def test_a_later_node_has_the_same_line_and_all_addresses_may_change(self):
        cluster = self.make(4)
        cluster.start(cluster.nodes[:3])
        cluster.nodes[3].start()
        cluster_id = self.the_one_cluster(cluster)
        self.write_one(cluster)
        places = loopback_places(4)
        cluster.crash()
        for node, place in zip(cluster.nodes, places, strict=True):
            node.place = place
        self.give_list(cluster)
        cluster.start(cluster.nodes)
        self.assert_kept(cluster, cluster_id)

    def test_nodes_with_different_lists_say_so(self):
        cluster = self.make()
        cluster.nodes[2].extra = ["--new", "--join", ",".join(node.address(1) for node in cluster.nodes[::-1])]
        for node in cluster.nodes:
            node.launch()
        self.await_line(cluster.nodes[0], f"{cluster.nodes[2].address(1)}: it is empty, and has another --join list")
        self.assertFalse(any(node.has_spoken() for node in cluster.nodes))

    def test_a_list_of_only_the_node_itself_is_refused(self):
        [node] = self.make(1).nodes
        node.launch()
        self.assertEqual(node.await_exit(), 2)
        self.assertIn("leave --join out", node.log())

    def test_a_wiped_first_node_with_new_alone_refuses_a_second_cluster(self):
        cluster = Cluster(self.root, loopback_places(3))
        self.addCleanup(cluster.close)
        self.write_one(cluster)
        cluster.await_health("orders")
        first = cluster.nodes[0]
        cluster_id = self.the_one_cluster(cluster)
        first.end(signal.SIGKILL)
        shutil.rmtree(first.data)
        first.id = 0
        first.launch()
        self.assertEqual(first.await_exit(), 1)
        [first.join] = [node.address(1) for node in cluster.nodes if f"pessoa start --join {node.address(1)}" in first.log()]
        first.start()
        self.assert_kept(cluster, cluster_id)


if __name__ == "__main__":
    unittest.main()
