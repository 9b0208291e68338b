"""The page of streams shows why a query has failed, with its statement and its counts."""
import unittest

from browser import Browser
from console_world import MARKUP, ConsoleWorld
from world import PATIENCE

NOTE = MARKUP + "\x1b[2J\u202e"
STATEMENT = f"INSERT INTO totals SELECT shop, sum(amount) AS total\nFROM orders WHERE shop <> '{NOTE}' GROUP BY shop"


class Streams(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.api = self.start_console()
        self.browser = Browser(self, self.api.url)

    def test_a_failed_query_is_shown_first_with_its_error_as_text(self):
        self.write("orders", [{"shop": "Porto", "amount": 1}, {"shop": "Porto", "amount": "<b id=injected>"}])
        self.spawn("sql", "--name", "copy", "INSERT INTO copies SELECT _value AS _value FROM orders")
        self.fails(1, "offset 1", "sql", STATEMENT)
        self.browser.visit("streams")
        self.browser.wait(lambda: self.browser.text("h2 .badge").split() == ["failed", "running"], "both conditions")
        self.assertRegex(self.browser.text(".report .notice.bad"),
                         r"(?s)An error ended a worker.*topic orders, partition 0, offset 1: .*<b id=injected>.*Try: .*--on-bad-record")
        self.assertIn(STATEMENT.replace("\x1b", r"\u001b").replace("\u202e", r"\u202e"), self.browser.text(".statement"))
        self.assertEqual((self.browser.find_all("#injected, .report img"), self.browser.script("return window.injected")), ([], None))
        self.browser.resize(390, 800)
        edges = self.browser.script("return [...document.querySelectorAll('.report > *')].map(e => e.getBoundingClientRect().left"
                                    " + e.scrollWidth)")
        self.assertLessEqual(max(edges), 390)

        worker = self.spawn("sql", "--on-bad-record", "skip", STATEMENT)
        self.until(lambda: self.api.get("streams")["applications"][1]["counts"]["badRecords"] == 1, "the record is skipped")
        worker.terminate()
        self.assertEqual(worker.wait(PATIENCE), 0)
        self.browser.see("stopped on purpose", ".card header")
        self.browser.see("Past error", "summary")
        self.assertEqual(self.browser.find_all(".report .notice.bad"), [])
        self.assertEqual([each.text for each in self.browser.find_all(".stat.warn :is(span, strong)")], ["Bad records", "1"])


if __name__ == "__main__":
    unittest.main()
