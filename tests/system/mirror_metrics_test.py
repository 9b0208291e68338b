"""Mirrors and racks in /metrics, and in the lists of topics and groups."""
import re
import signal
import time
import unittest
import urllib.request

from mirrored_topics import MirroredTopic
from world import PATIENCE, World


def page(node):
    with urllib.request.urlopen(f"http://{node.at['http']}/metrics", timeout=PATIENCE) as answer:
        return answer.read().decode()


def series(node):
    """By name, or by state for the partitions, and then the topic: "lag_records orders". States without a partition are left out."""
    found = {}
    for name, text, value in re.findall(r"^pessoa_mirror_(\w+)(\S*) (.*)$", page(node), re.M):
        labels = dict(re.findall(r'(\w+)="(.*?)"', text))
        if "state" not in labels or float(value):
            found[f"{labels.get('state', name)} {labels.get('topic', '')}".strip()] = float(value)
    return found


class MirrorMetrics(World):
    def reporters(self):
        return {node: found for node in self.nodes if node.process.poll() is None and (found := series(node))}

    def expect(self, expected, **ages):
        """Exactly one node has these series. Times that grow may be up to PATIENCE above their entry in `ages`."""
        def read():
            found = list(self.reporters().values())
            for each in found:
                for name, least in ages.items():
                    for key in [key for key in each if key.startswith(name) and least <= each[key] <= least + PATIENCE]:
                        del each[key]
            return found
        wanted, deadline = [expected] if expected else [], time.monotonic() + PATIENCE
        while (found := read()) != wanted and time.monotonic() < deadline:
            time.sleep(0.05)
        self.assertEqual(found, wanted)

    def test_every_state_is_shown_until_the_topic_is_promoted_or_deleted(self):
        node = self.start()
        self.expect({})
        orders = MirroredTopic(self, node, "orders", 2)
        self.expect({"healthy": 0, "stale orders": 2})
        orders.report(0, position=10, end=15, behind=3)
        orders.commit(1, 0, "no report")
        self.expect({"healthy": 0, "copying orders": 1, "stale orders": 1})
        orders.report(1, end=2, behind=8)
        lag = {"lag_records orders": 7, "lag_seconds orders": 8}
        self.expect({"healthy": 1, "copying orders": 2, **lag}, report_age=0)
        self.ok("mirror", "status")

        for state, report in (("incomplete", {"state": "incomplete"}), ("stopped", {"state": "stopped"}),
                              ("stopped", {"obstacle": "the source is unreachable"})):
            orders.report(0, end=5, **report)
            self.expect({"healthy": 0, "copying orders": 1, f"{state} orders": 1, **lag}, report_age=0)
        orders.report(0, end=5, left_out="payments exists already")
        self.expect({"healthy": 0, "copying orders": 2, **lag}, report_age=0)
        orders.report(0, end=5, age=3600, behind=1000)
        self.expect({"healthy": 0, "copying orders": 1, "stale orders": 1, "lag_records orders": 7}, report_age=3600, lag_seconds=4600)

        MirroredTopic(self, node, "clicks").report(end=1)
        orders.promote()
        self.expect({"healthy": 1, "copying clicks": 1, "lag_records clicks": 1, "lag_seconds clicks": 0}, report_age=0)
        self.ok("topic", "delete", "clicks", "--yes")
        self.expect({})
        MirroredTopic(self, node, "clicks")
        self.expect({"healthy": 0, "stale clicks": 1})

    def test_one_node_reports_also_before_the_first_group_and_after_a_failover(self):
        self.start_three_nodes()
        orders = MirroredTopic(self, self.nodes[0], "orders")
        self.expect({"healthy": 0, "stale orders": 1})
        self.ok("group", "seek", "__mirror", "--topic", "orders", "--to", "start")
        coordinator, = self.until_one_reports()
        orders.node = coordinator
        orders.report(end=4, state="incomplete")
        expected = {"healthy": 0, "incomplete orders": 1, "lag_records orders": 4, "lag_seconds orders": 0}
        self.expect(expected, report_age=0)
        self.ok("cluster", "health", "-e")
        self.until_one_reports()[0].end(signal.SIGKILL)
        self.expect(expected, report_age=0)

    def until_one_reports(self):
        found = []
        self.nodes[0].until(lambda: found.append(list(self.reporters())) or len(found[-1]) == 1)
        return found[-1]

    def test_the_reports_are_no_consumer_group_and_topics_are_marked(self):
        node = self.start()
        orders = MirroredTopic(self, node, "orders")
        orders.report()
        self.ok("topic", "create", "plain")

        def marks():
            listed = {topic["name"]: topic.get("mirror") for topic in self.ok("topic", "list", "--output", "json").json()}
            self.assertEqual(self.ok("topic", "describe", "orders", "--output", "json").json()["mirror"], listed["orders"])
            return listed, re.findall(r"^(\w+) .* mirror$", self.ok("topic", "list").out.decode(), re.M)

        self.assertEqual(marks(), ({"orders": {"promoted": False}, "plain": None}, ["orders"]))
        self.assertRegex(self.ok("topic", "describe", "orders").out.decode(), r"\nmirror +not promoted")
        orders.promote()
        self.assertEqual(marks(), ({"orders": {"promoted": True}, "plain": None}, []))
        self.ok("produce", "orders", stdin=b"a\n")
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")
        self.assertEqual([group["id"] for group in self.ok("group", "list", "--output", "json").json()], ["billing"])
        self.assertEqual(re.findall(r'^pessoa_group_lag_records{group="(\w+)"', page(node), re.M), ["billing"])

    def test_a_rack_stays_one_label(self):
        node = self.start(None, "--rack", 'east",x="\\é')
        self.assertIn('\npessoa_node_info{node="1",rack="east\\",x=\\"\\\\é"} 1\n', page(node))


if __name__ == "__main__":
    unittest.main(verbosity=2)
