"""The pages say what to do next, and lead there."""
import signal
import subprocess
import unittest
from pathlib import Path

from browser import Browser
from browser_world import BrowserWorld
from console_world import ConsoleWorld
from local_server import LocalServer
from tier import long_test


class Advice(BrowserWorld):
    def setUp(self):
        super().setUp()
        self.ok("topic", "create", "orders", "-p", "4", "-c", "retention.ms=-1")

    def test_every_finding_can_be_opened_and_has_a_remedy(self):
        self.write("orders", ["a"])
        for number in range(6):
            self.api.call("PUT", f"groups/g{number}/offsets", {"to": "start", "topics": ["orders"]})
        self.browser.visit("overview")
        self.browser.see("and 3 more of this kind")
        self.browser.find(".findings summary").click()
        for number in range(6):
            self.browser.see(f"group g{number} has no members", ".findings")
        self.browser.see("Remedy: start a consumer", ".findings details")

    @long_test
    def test_a_reset_explains_and_takes_a_time_of_day(self):
        self.browser.set_zone("UTC")
        self.api.call("POST", "topics/orders/records", {"value": "old", "partition": 0, "timestamp": 1000})
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")
        self.browser.visit("groups/billing")
        self.browser.click("Reset offsets")
        self.assertIn("06:30 (today)", self.browser.text("dialog"))
        for typed in "06:30", "6:30":
            self.browser.fill(to=typed + "\n")
            self.browser.see("orders\t0\t0\t1", "dialog tr")
            self.browser.see("T06:30:00", "dialog .command")

    @long_test
    def test_the_page_of_something_deleted_has_no_table_and_no_buttons(self):
        self.write("orders", ["a"])
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")
        self.ok("queue", "create", "mail", "--from", "orders")
        for route in "groups/billing", "queues/mail", "topics/orders":
            self.browser.visit(route)
            self.browser.find("td")
            self.api.call("DELETE", route)
            self.browser.find(".notice.bad")
            self.assertEqual([each.text for each in self.browser.find_all("main :is(td, button, canvas)") if each.is_displayed()], [])
        self.write("orders", ["of the new topic"])
        self.browser.see("of the new topic", "td")

    @long_test
    def test_a_partition_that_does_not_exist_is_an_error(self):
        self.write("orders", ["a"])
        self.browser.visit("topics/orders?partition=9")
        self.assertEqual(self.browser.find_all(".records td"), [])
        self.browser.see("9", ".notice.bad")

    @long_test
    def test_a_bad_record_is_a_link(self):
        self.write("orders", [{"n": 1}, "no JSON"], "-p", "2")
        self.run_command("sql", "INSERT INTO copies SELECT n + 1 AS n FROM orders")
        self.env["no_proxy"] = "*"
        url = LocalServer(self.addCleanup, lambda _: (200, "")).url
        Path(self.path("connect.toml")).write_text(f'[sink.webhook]\ntype = "http"\ntopics = ["orders"]\nurl = "{url}"\nselect = "n"\n')
        self.spawn("connect", "run", self.path("connect.toml"))
        for route in "streams", "connectors", "overview":
            self.browser.visit(route)
            self.browser.click("topic orders, partition 2, offset 1")
            self.browser.wait(lambda: self.browser.text(".records .value") == "no JSON", "that record alone")

    @long_test
    def test_the_busiest_partition_is_on_the_first_screen(self):
        for number in range(15):
            self.api.call("POST", "topics", {"name": f"quiet-{number}"})
            self.api.call("POST", f"topics/quiet-{number}/records", {"value": "a"})
        self.browser.visit("load")
        writer = self.spawn("produce", "orders", "-p", "3", stdin=subprocess.PIPE)

        def find_link():
            writer.stdin.write(b"x" * 20_000 + b"\n")
            writer.stdin.flush()
            return self.browser.script("""return [...document.querySelectorAll('main a')].some(link => link.textContent === 'orders/3'
                && link.getBoundingClientRect().bottom < innerHeight)""")
        self.browser.wait(find_link, "the partition")


class LostNodes(ConsoleWorld):
    @long_test
    def test_each_failure_of_the_cluster_has_its_own_remedy(self):
        self.start_three_nodes()
        self.ok("topic", "create", "orders", "-p", "12")
        self.env["PESSOA_BOOTSTRAP"] = self.nodes[0].rpc
        api = self.start_console()
        browser = Browser(self, api.url)
        browser.visit("overview")
        self.nodes[1].end(signal.SIGKILL)
        browser.see("node 2 is down\nRemedy: start it again", ".findings")
        self.nodes[2].end(signal.SIGKILL)
        browser.see("no node leads the metadata log", ".findings")
        browser.wait(lambda: not browser.find(".findings summary").click(), "the other findings")
        browser.see("cannot be reached", ".findings details")
        for finding in api.get("status")["findings"]:
            self.assertNotRegex(finding["remedy"], "^do what the message says|^$", finding)


if __name__ == "__main__":
    unittest.main(verbosity=2)
