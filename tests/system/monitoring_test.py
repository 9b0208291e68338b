"""What /readyz, /metrics, `cluster info` and `cluster health` say when nodes die or are cut off.

Each node runs in a network namespace of its own, made as for tests/chaos.
"""
import os
import signal
import sys
import threading
import unittest
import urllib.error
import urllib.request

from world import PATIENCE, World, suspend

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "chaos"))

import network  # noqa: E402

SKIPPED = 77  # SKIP_RETURN_CODE in CMakeLists.txt
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))  # the nodes are not on the loopback
LAG = 'pessoa_group_lag_records{group="billing",topic="orders"}'


def page(node, name):
    """The status and the text."""
    try:
        with DIRECT.open(f"http://{node.at['http']}/{name}", timeout=PATIENCE) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()


def metrics(node):
    pairs = (line.rsplit(" ", 1) for line in page(node, "metrics")[1].splitlines() if not line.startswith("#"))
    return {name: float(value) for name, value in pairs}


def gauges(node):
    now = metrics(node)
    return {name: now[f"pessoa_cluster_{name}"] for name in ("healthy", "has_controller", "nodes_down")}


class Monitoring(World):
    @classmethod
    def setUpClass(cls):
        cls.place = dict(enumerate(network.places(3), start=1))

    def setUp(self):
        super().setUp()
        self.node = {}
        for number in (1, 2, 3):
            self.start_node(number, *(["--join", self.node[1].at["peer"]] if number > 1 else []), new=number == 1)
        self.ok("cluster", "health", "-e")
        self.ok("topic", "create", "orders", "-p", "3")
        self.ok("produce", "orders", stdin=b"one\ntwo\n")
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")
        self.await_healthy()

    def start_node(self, number, *flags, new=False):
        host = self.place[number].host
        listeners = ["--listen", f"{host}:0", "--http-listen", f"{host}:0", "--peer-listen", f"{host}:21001"]
        self.node[number] = self.start(self.path(str(number)), *listeners, *flags, new=new, prefix=self.place[number].inside)

    def eventually(self, node, read, expected):
        seen = []
        node.until(lambda: seen.append(read()) or seen[-1] == expected)
        self.assertEqual(seen[-1], expected, node.errors())

    def ask(self, node, verb):
        return self.run_command("cluster", verb, "--output", "json", "-b", node.rpc)

    def controller(self):
        return self.ask(self.node[1], "info").json()["controller"]

    def lags(self):
        return {number: now[LAG] for number, node in self.node.items() if LAG in (now := metrics(node))}

    def await_healthy(self):
        # A node that returns is healthy by its old metadata, until it reads that it was fenced. The others know better.
        expected = [({"healthy": 1, "has_controller": 1, "nodes_down": 0}, (200, "ready\n"), False)] * len(self.node)
        self.eventually(self.node[1], lambda: [(gauges(node), page(node, "readyz"), self.ask(node, "info").json()["stale"])
                                               for node in self.node.values()], expected)
        self.eventually(self.node[1], lambda: list(self.lags().values()), [2])

    def cut(self, number, *others):
        """Drops all packets between this node and the others. Clients and probes still reach it."""
        self.addCleanup(self.heal)
        for other in others:
            network.drop(self.place[number], self.place[other].host)
            network.drop(self.place[other], self.place[number].host)

    def heal(self):
        for place in self.place.values():
            network.heal(place)

    def assert_alone(self, number):
        node = self.node[number]
        others = [other for other in self.node if other != number]
        self.eventually(node, lambda: gauges(node), {"healthy": 0, "has_controller": 0, "nodes_down": 2})
        status, text = page(node, "readyz")
        self.assertEqual(status, 503)
        self.assertIn(f"this node has no controller: it cannot reach nodes {others[0]} and {others[1]}\n", text)
        now = metrics(node)
        self.assertGreaterEqual(now["pessoa_cluster_partitions_leaderless"], 1)
        self.assertGreaterEqual(now["pessoa_cluster_partitions_under_replicated"], 3)
        self.assertEqual([name for name in now if name.startswith("pessoa_group_lag")], [])

        info = self.ask(node, "info").json()
        self.assertEqual((info["stale"], info["controller"]), (True, -1))
        self.assertEqual([each["id"] for each in info["nodes"] if each["state"] != "up"], others)
        self.assertRegex(self.ok("cluster", "info", "-b", node.rpc).out.decode(), r"controller +none\nview +stale: ")
        self.fails(3, "may be outdated", "topic", "list", "-b", node.rpc)
        health = self.ask(node, "health")
        self.assertEqual((health.status, health.json()["nodesDown"]), (3, others))
        for other in others:
            self.assertTrue(any(reason.startswith(f"node {other} is down") for reason in health.json()["reasons"]), health)

    def kill_all_but(self, survivor):
        dead = [number for number in self.node if number != survivor]
        for number in dead:  # at once, so that no controller records the death of the first
            suspend(self.node[number].process)
        for number in dead:
            self.node[number].end(signal.SIGKILL)
        return dead

    def test_the_controller_says_that_the_other_two_are_dead(self):
        survivor = self.controller()
        self.kill_all_but(survivor)
        self.assert_alone(survivor)

    def test_a_follower_says_that_the_other_two_are_dead_until_they_return(self):
        survivor = self.controller() % 3 + 1
        dead = self.kill_all_but(survivor)
        self.assert_alone(survivor)
        for number in dead:
            self.start_node(number)
        self.await_healthy()

    def test_a_coordinator_that_is_cut_off_says_so_and_drops_its_lag(self):
        (alone,) = self.lags()
        others = [number for number in self.node if number != alone]
        self.cut(alone, *others)
        self.assert_alone(alone)
        for number in others:
            node = self.node[number]
            self.eventually(node, lambda: gauges(node), {"healthy": 0, "has_controller": 1, "nodes_down": 1})
            self.assertEqual(page(node, "readyz"), (200, "ready\n"))
            self.assertEqual(self.ask(node, "health").json()["nodesDown"], [alone])
        self.heal()
        self.await_healthy()

    def test_a_node_that_is_cut_off_from_the_controller_alone_is_not_ready(self):
        controller = self.controller()
        number = controller % 3 + 1
        node = self.node[number]
        self.cut(number, controller)
        reason = f"this node has no controller: it cannot reach node {controller}\n"
        self.eventually(node, lambda: page(node, "readyz"), (503, reason))
        self.assertEqual(gauges(node), {"healthy": 0, "has_controller": 0, "nodes_down": 1})

    def test_the_others_stay_ready_while_a_new_controller_is_elected(self):
        old = self.controller()
        survivors = [node for number, node in self.node.items() if number != old]
        answers, done = [], threading.Event()

        def probe(node):
            while not done.is_set():
                answers.append(page(node, "readyz"))

        probes = [threading.Thread(target=probe, args=(node,)) for node in survivors]
        for each in probes:
            each.start()
        try:
            survivors[0].until(lambda: len(answers) >= 10)
            self.node[old].end(signal.SIGKILL)
            for node in survivors:
                self.eventually(node, lambda: gauges(node), {"healthy": 0, "has_controller": 1, "nodes_down": 1})
        finally:
            done.set()
            for each in probes:
                each.join(PATIENCE)
        self.assertEqual(set(answers), {(200, "ready\n")})


if __name__ == "__main__":
    if why := network.enter("net"):
        print(f"SKIPPED: {why}")
        sys.exit(SKIPPED)
    unittest.main(verbosity=2)
