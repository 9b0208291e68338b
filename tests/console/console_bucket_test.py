"""The bucket in the HTTP API and in the pages."""
import unittest
from pathlib import Path

from browser import Browser
from bucket_command_world import RECORDS, BucketCommandWorld
from console_world import ConsoleWorld


class Bucket(ConsoleWorld, BucketCommandWorld):
    @property
    def bucket(self):
        return Path(self.path("<img src=x onerror=window.injected=1>"))

    def test_the_pages_show_uploads_and_an_outage(self):
        self.start_numbered(1, *self.bucket_flags())
        self.evict("orders")
        api = self.start_console()
        printed = self.eventually(self.status, lambda status: status["topics"][0]["state"] == "current")
        self.assertEqual(api.get("bucket")["topics"], printed["topics"])
        self.assertNotIn("partitions", api.get("bucket"))
        self.assertEqual(api.get("bucket?topic=orders")["partitions"], printed["partitions"])
        self.refused(api.request("GET", "bucket?topic=missing"), 404, "missing")

        browser = Browser(self, api.url)
        browser.visit("topics/orders/partitions")
        browser.wait(lambda: browser.figure("Evicted records") == f"≤ {RECORDS}", "the evicted records")
        self.assertIn("local start", browser.text("th").lower())
        self.assertEqual(self.numbered[1].metric("pessoa_fetches_total"), 0)
        browser.click("bucket")
        browser.see("pessoa bucket --topic orders")
        browser.see("current", "td")
        browser.visit("bucket")
        browser.see(str(self.bucket))
        self.assertEqual(browser.figure("Evicted records"), str(RECORDS))
        self.ok("topic", "create", "table", "-c", "cleanup.policy=compact")
        browser.see("topic table: it is compacted", ".notice")

        self.break_bucket()
        page = api.get("topics/orders/records")
        self.assertEqual((page["done"], page["records"]), (False, []))
        self.assertIn("bucket", page["notices"][0])
        self.ok("produce", "orders", stdin=b"late\n")
        browser.see(str(self.bucket), ".notice.bad")
        browser.see("failing", "td")
        self.assertEqual((browser.find_all("main img"), browser.script("return window.injected")), ([], None))


if __name__ == "__main__":
    unittest.main()
