"""Development clusters that are spread over sites."""
import unittest

from user import User, until

SITES = ("--sites", "east,west,north")


class Sites(unittest.TestCase):
    def setUp(self):
        self.user = User()
        self.addCleanup(self.user.close)

    def leaders(self):
        return {partition["leader"] for partition in self.user.pessoa("topic", "describe", "orders")["partitions"]}

    def refusal(self, *arguments, status=2):
        return self.user.run("pessoa", "dev", *arguments, status=status).stderr

    def test_bad_flags_start_nothing(self):
        for flags, words in [(("--sites", "east"), "2 to 9 names"), (("--sites", "a,a"), "named twice"), (("--sites", "a,,b"), "no name"),
                             (("--round-trip", "80ms"), "need sites"), ((*SITES, "--round-trip", "1s"), "at most 250ms"),
                             ((*SITES, "--leader-rack", "south"), "one of east, west, north")]:
            self.assertIn(words, self.refusal("up", *flags))
            self.assertIn(words, self.refusal("run", *flags, "--", "true"))
        self.assertEqual(self.user.processes(), [])

    def test_a_scenario_names_sites_and_a_failed_run_keeps_them(self):
        scenario = self.user.write("cut.toml", 'cluster = { sites = ["a", "b"], round_trip = "10ms" }\n'
                                               'timeline = [{ at = "0s", do = "cut_off", who = "site b", for = "200ms" }]\n')
        kept = self.user.run("pessoa", "dev", "run", "--scenario", scenario, "--", "sh", "-c", "sleep 1; exit 1", status=1).stderr
        with open(kept.split(" are kept in ")[1].strip() + "/timeline.toml") as timeline:
            text = timeline.read()
        for words in ('sites = ["a","b"]', 'round-trip = "10ms"', 'who = "site b"'):
            self.assertIn(words, text)

    def test_a_new_topic_can_be_read_at_once_from_a_distant_leader(self):
        self.user.run("pessoa", "dev", "run", "--sites", "near,far", "--round-trip", "250ms", "--leader-rack", "far", "--",
                      "sh", "-c", "pessoa topic create orders && pessoa consume orders -g billing -e")

    def test_two_nodes_at_each_site(self):
        self.user.enter_run(*SITES, "-n", "6", "--round-trip", "40ms", "--leader-rack", "west")
        self.assertIn("site west: nodes 2, 5", self.user.run("pessoa", "dev", "status").stdout)
        self.assertEqual([node["rack"] for node in self.user.pessoa("cluster", "info")["nodes"]], ["east", "west", "north"] * 2)
        self.user.run("pessoa", "topic", "create", "orders", "-p", "4")
        self.assertEqual(self.leaders(), {2, 5})
        self.assertGreaterEqual(self.user.pessoa("bench", "produce", "--topic", "orders", "--records", "10")["latencyMs"]["p50"], 40)

        self.user.run("pessoa", "topic", "alter", "orders", "-c", "leader.rack=north")
        until(lambda: self.leaders() == {3, 6}, "north leads")
        self.user.run("pessoa", "topic", "alter", "orders", "-c", "leader.rack=south")
        until(lambda: "no node is in the rack 'south'" in self.user.run("pessoa", "cluster", "health", status=None).stdout, "a note")

        self.assertIn("the sites are east, west, north", self.refusal("fault", "cut_off", "site south", status=4))
        self.assertEqual(self.user.pessoa("dev", "fault", "cut_off", "site north")["nodes"], [3, 6])
        inside = self.user.pessoa("dev", "status")["nodes"][2]["http"]
        metrics = ("python3", "-c", f"import urllib.request as r; print(r.urlopen('http://{inside}/metrics').read().decode())")
        until(lambda: "\npessoa_peers_up 1\n" in self.user.run(*metrics).stdout, "node 3 reaches node 6 alone")


if __name__ == "__main__":
    unittest.main(verbosity=2)
