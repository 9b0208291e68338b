"""The figures of the pages are those of the cluster."""
import re
import unittest
from pathlib import Path

from browser_world import BrowserWorld
from tier import long_test


class Figures(BrowserWorld):
    def read_to_the_end(self):
        while self.browser.wait(lambda: not self.browser.find_all("h2 progress"), "the records") and "More" in self.browser.text("button"):
            self.browser.click("More")

    def listed_values(self):
        """Of all pages of the list."""
        while self.browser.find_all(".pager span + button:enabled"):
            self.browser.click("Previous")
        values = self.browser.text(".records .value").split()
        while self.browser.find_all(".pager button + button:enabled"):
            self.browser.click("Next")
            values += self.browser.text(".records .value").split()
        return values

    @long_test
    def test_a_search_keeps_all_that_it_has_found(self):
        self.write("orders", [f"{'miss' if n % 2 else 'hit'}-{n}" for n in range(2526)])
        self.browser.visit("topics/orders?contains=hit")
        self.read_to_the_end()
        self.assertIn("1,263 records in 2,526 searched", self.browser.text("h2"))
        self.assertEqual(self.listed_values(), [f"hit-{n}" for n in range(0, 2526, 2)])

    def test_more_reaches_all_records_of_uneven_partitions(self):
        self.ok("topic", "create", "orders", "-p", "12")
        for partition in 0, 7:
            self.write("orders", [f"{partition}-{n}" for n in range(750)], "-p", str(partition))
        self.browser.visit("topics/orders")
        self.read_to_the_end()
        self.assertIn("1,500 records", self.browser.text("h2"))
        self.assertEqual(len(set(self.listed_values())), 1500)

    def test_a_tail_reads_new_partitions_from_their_start(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.browser.visit("topics/orders?tail=true")
        self.browser.wait(lambda: self.ok("produce", "orders", stdin=b"early\n") and "early" in self.browser.text("td"), "the tail")
        self.ok("topic", "alter", "orders", "-p", "3")
        self.write("orders", ["first", "second"], "-p", "2")
        self.browser.see("second", "td")
        self.write("orders", ["third"], "-p", "0")
        self.browser.see("third", "td")
        self.assertEqual(self.browser.text(".records .value").split()[:4], ["third", "second", "first", "early"])

    @long_test
    def test_a_url_means_the_same_in_another_time_zone(self):
        self.ok("topic", "create", "orders", "-c", "retention.ms=-1")
        self.api.call("POST", "topics/orders/records", {"value": {"at": "2026-01-01T00:30:00Z"}, "timestamp": 1767227400_000})
        for typed in {"offset": "2026-01-01 09:00\n"}, {"where": "at > timestamptz '2026-01-01 09:00'\n"}:
            with self.subTest(typed):
                self.browser.set_zone("Asia/Tokyo")
                self.browser.visit("topics")
                self.browser.visit("topics/orders")
                self.browser.fill(**typed)
                self.browser.wait(lambda: "2026" in self.browser.driver.current_url, "the filter in the URL")
                self.browser.set_zone("Europe/Lisbon")
                self.browser.driver.refresh()
                self.browser.wait(lambda: re.match(r"\d", self.browser.text("h2")), "the result")
                self.assertRegex(self.browser.text("h2"), "^1 record")

    def run_connector(self, section):
        Path(self.path("connect.toml")).write_text(section)
        self.spawn("connect", "run", self.path("connect.toml"))
        self.browser.visit("connectors")

    @long_test
    def test_a_blocked_file_source_lags_by_all_that_it_has_not_stored(self):
        Path(self.path("in.jsonl")).write_text('{"id":1}\n{"id":2}\nno JSON\n' + '{"id":333}\n' * 900)
        self.run_connector(f'[source.loader]\ntype = "file"\ntopic = "orders"\npaths = ["{self.path("in.jsonl")}"]\n'
                           'select = "*, id AS _key"\n')
        self.browser.see("blocked", "td")
        self.assertIn("9.9 kB", self.browser.text("td"))

    @long_test
    def test_a_job_that_has_died_again_is_listed_with_its_new_letter(self):
        def fail():
            self.ok("queue", "work", "mail", "--from", "jobs", "-e", "--", "sh", "-c", "exit 65")
        self.write("jobs", ["a"])
        fail()
        self.browser.visit("queues/mail")
        self.browser.see("0", ".dead-jobs td:first-child")
        # The page does not ask while it is hidden, and so misses the moment without a dead job. Its clock stands still.
        self.browser.script("""const now = Date.now();
            Date.now = () => now;
            Object.defineProperty(document, 'hidden', {value: true, configurable: true});""")
        self.api.call("POST", "queues/mail/retry")
        fail()
        self.browser.script("delete document.hidden")
        self.browser.see("1", ".dead-jobs td:first-child")


if __name__ == "__main__":
    unittest.main(verbosity=2)
