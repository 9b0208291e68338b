"""A view is a stream application for `pessoa status` and the console, and no connector."""
import time
import unittest

from browser import Browser
from console_status_test import PATIENT, StatusWorld
from world import PATIENCE

VIEW = "INSERT INTO totals SELECT shop, sum(amount) AS total FROM sales GROUP BY shop"


class Views(StatusWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.ok("topic", "create", "sales", "-p", "2", "-c", "cleanup.policy=compact")
        self.sell(1, 5)

    def sell(self, number, amount):
        self.write("sales", [{"id": number, "shop": "Porto", "amount": amount}], "--key-field", "id")

    def await_total(self, total):
        wanted = b'{"shop":"Porto","total":%d}\n' % total
        self.until(lambda: self.run_command("consume", "totals", "--latest", "-f", "%v\\n").out == wanted, f"the total {total}")

    def test_a_bad_row_is_named_until_it_is_corrected(self):
        self.spawn("sql", VIEW)
        self.await_total(5)
        self.spawn("sql", VIEW)
        api = self.start_console()
        browser = Browser(self, api.url)
        browser.visit("streams")
        browser.see("2 workers", ".card header")
        self.assertEqual((browser.text("h2 .badge"), browser.text(".statement")), ("running", VIEW))
        self.assertEqual(browser.text(".flow .chip").split(), ["sales", "totals"])
        self.assertEqual(api.get("connectors")["connectors"], [])
        self.until_quiet()

        self.sell(2, "12,50")
        browser.see("12,50", ".report .notice.bad")
        browser.see("stalled", "h2 .badge")
        browser.visit("overview")
        self.assert_named(browser, "failed", "query sql-totals is stalled.*12,50", "(?s)(?=.*12,50).*INSERT INTO totals")
        self.assertEqual([each["part"] for each in self.report(*PATIENT)["findings"]], ["queries"])
        self.sell(2, 12)
        self.await_total(17)
        self.until_quiet()

    def test_the_query_page_shows_statement_lag_and_commit(self):
        worker = self.spawn("sql", VIEW)
        self.await_total(5)
        api = self.start_console()
        browser = Browser(self, api.url)
        browser.set_zone("UTC")

        def sell_at(second):
            api.call("POST", "topics/sales/records", {"key": str(second), "value": {"id": second, "shop": "Porto", "amount": 1},
                                                      "timestamp": (began + second) * 1000})
            return time.strftime("%Y-%m-%d %H:%M:%S.000", time.gmtime(began + second))
        began = int(time.time())
        included = sell_at(60)
        browser.visit("query")
        for text in "View totals", VIEW, included, "a lag of 0 records":
            browser.see(text, ".views")
        worker.terminate()
        self.assertEqual(worker.wait(PATIENCE), 0)
        sell_at(120)
        browser.see("a lag of 1 record,", ".views")
        self.assertIn(included, browser.text(".views"))
        browser.click("Show its rows")
        browser.wait(lambda: browser.text(".result td").split() == ["Porto", "6"], "the rows")

    def test_skipped_rows_and_absent_workers_are_named(self):
        self.sell(2, "12,50")
        command = "sql", "--on-bad-record", "skip", VIEW
        worker = self.spawn(*command)
        self.await_total(5)
        self.finding("warning", "query sql-totals.* 1 .*row")
        self.sell(2, 12)
        self.await_total(17)
        self.until_quiet()

        worker.terminate()
        self.assertEqual(worker.wait(PATIENCE), 0)
        self.until_quiet()
        self.sell(3, 1)
        self.finding("warning", "query sql-totals .*1 record")
        self.assertEqual([each["part"] for each in self.report(*PATIENT)["findings"]], ["queries"])
        worker = self.spawn(*command)
        self.await_total(18)
        self.until_quiet()

        worker.kill()
        self.finding("failed", "query sql-totals has lost its workers")
        self.ok("streams", "reset", "sql-totals", "--yes")
        self.until_quiet()


if __name__ == "__main__":
    unittest.main(verbosity=2)
