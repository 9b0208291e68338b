"""`pessoa dev up --console`: the buttons, the sample load, the timeline and the supervision tree."""
import re
import unittest

from browser import Browser
from console_api_test import assert_documented
from console_login_test import basic
from console_world import Console, ConsoleWorld
from tier import long_test

LOAD = "topics/console-sample-load"


class Failover(ConsoleWorld):
    def dev_up(self, nodes, *flags):
        self.addCleanup(self.run_command, "dev", "down", "--purge")
        started = self.ok("dev", "up", "-n", nodes, "--console", "--registry-port", "0", *flags)
        return Console(re.search(r"the console is at (\S+)", started.err.decode())[1])

    def test_a_killed_leader_gets_a_successor_and_no_record_is_lost(self):
        api = self.dev_up("3")
        self.ok("cluster", "health", "-e")
        browser = Browser(self, api.url)
        browser.visit("failover")
        browser.click("Start load")
        browser.wait(lambda: browser.figure("Acknowledged") not in ("–", "0"), "an acknowledgement")
        leader = api.get(LOAD)["partitions"][0]["leader"]
        browser.click("Kill", f"Node {leader}")
        browser.see(f"Node {leader} was lost")
        browser.see("first write after")
        for step in "link down", "fenced", "elected", "first ack":
            browser.see(step, ".lanes")
        self.assertRegex(browser.text(".lanes .delay"), r"\+\d+ ms")

        browser.click("Supervision tree")
        browser.see(f"Node {leader}\ndown")
        browser.wait(lambda: re.search(r"console-sample-load/0\s+leader\s+epoch [1-9]", browser.text(".tree")), "the successor")
        browser.click("Overview")
        browser.see("The cluster is unhealthy")

        browser.click("Failover")
        browser.click("Start", f"Node {leader}")
        browser.see("in sync", ".lanes")
        browser.click("Pause", f"Node {leader}")
        browser.click("Resume", f"Node {leader}")
        browser.click("Stop and verify")
        browser.see("all were read again")
        stored = len(self.ok("consume", "console-sample-load", "-e").out.split())
        self.assertEqual([browser.figure(label) for label in ("Acknowledged", "Lost", "Doubled")], [f"{stored:,}", "0", "0"])

    def test_a_node_without_a_controller_warns_of_outdated_pages(self):
        browser = Browser(self, self.dev_up("3").url)
        self.ok("cluster", "health", "-e")
        self.ok("topic", "create", "orders")
        browser.visit("topics")
        browser.see("orders")
        self.assertNotIn("out of date", browser.text())
        for node in "23":
            self.ok("dev", "kill", node)
        browser.see("This page may be out of date")

    @long_test
    def test_a_pause_counts_while_it_lasts_and_nothing_is_green_before_it_is_verified(self):
        browser = Browser(self, self.dev_up("3").url)
        self.ok("cluster", "health", "-e")
        browser.visit("failover")
        browser.click("Start load")
        browser.wait(lambda: browser.figure("Acknowledged") not in ("–", "0"), "an acknowledgement")
        for node in "23":
            self.ok("dev", "kill", node)
        browser.wait(lambda: re.fullmatch(r"([5-9]|\d\d)(\.\d)? s", browser.figure("Longest pause")), "a pause of seconds")
        self.assertEqual(browser.find_all(".stat.good"), [])
        browser.see("not verified", ".stat")

    def test_the_counters_see_a_loss_and_a_duplicate(self):
        api = self.dev_up("1")
        api.call("POST", "dev/load")
        self.until(lambda: api.get("dev")["load"]["read"] > 30)
        api.call("POST", LOAD + "/records", api.get(LOAD + "/records?partition=1&limit=1")["records"][0])
        self.until(lambda: api.get("dev")["load"]["doubled"] == 1)
        api.call("DELETE", LOAD + "/records?partition=0&before=2")
        api.call("DELETE", "dev/load")
        self.until(lambda: api.get("dev")["load"]["state"] == "stopped")
        load = api.get("dev")["load"]
        self.assertEqual((load["lost"], load["doubled"], load["error"]), (2, 1, None))

    def test_the_routes_take_only_node_ids_and_only_for_the_cluster_of_the_profile(self):
        api = self.dev_up("1")
        assert_documented(self, api, with_dev=True)
        self.assertFalse(api.get("dev")["canCut"])
        for route, pattern in ("--help/kill", "node id"), ("1%3Bid/kill", "node id"), ("1/down", "no action"), ("9/kill", "node 9"):
            self.refused(api.request("POST", "dev/nodes/" + route), 400, pattern)
        published = self.start_console("--public-url", "https://console.invalid", "--insecure")
        self.refused(published.request("POST", "dev/nodes/1/kill"), 404, "nothing at")
        self.start()
        other = self.start_console()
        self.assertFalse(other.get("session")["dev"])
        self.refused(other.request("POST", "dev/nodes/1/kill"), 404, "another cluster")
        self.assertEqual(api.get("dev")["nodes"][0]["state"], "up")
        self.ok("dev", "down")
        self.assertRaises(ConnectionRefusedError, api.socket)

    def test_on_a_secured_cluster_only_an_administrator_may_kill(self):
        api = self.dev_up("1", "--secure")

        def user(name, *flags):
            return basic(name, self.ok("user", "create", name, *flags).out.decode().split("sasl.password=")[1].strip())
        ana, bob = user("ana", "--admin"), user("bob", "--produce", "*")
        self.refused(api.request("POST", "dev/nodes/1/kill"), 401, "secured")
        self.refused(api.request("POST", "dev/nodes/1/kill", None, bob), 403, "bob may not")
        self.assertEqual(api.call("POST", "dev/nodes/1/kill", None, ana)["nodes"][0]["state"], "down")
        self.assertEqual(api.call("POST", "dev/nodes/1/start", None, ana)["nodes"][0]["state"], "up")

    @long_test
    def test_a_node_is_cut_off_and_healed(self):
        api = self.dev_up("3", "--faults")
        self.ok("cluster", "health", "-e")
        browser = Browser(self, api.url)
        browser.visit("failover")

        def faults():
            return [(fault["do"], fault["nodes"]) for fault in self.ok("dev", "status", "--output", "json").json()["faults"]]
        browser.click("Cut off", "Node 3")
        self.until(lambda: faults() == [("cut_off", [3])])
        browser.see("link down", ".lanes")
        browser.click("Heal all cuts")
        self.until(lambda: faults() == [])
        self.ok("cluster", "health", "-e")


if __name__ == "__main__":
    unittest.main(verbosity=2)
