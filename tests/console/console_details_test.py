"""The pages tell the truth about a cluster in use, in Chromium and at the width of a phone."""
import json
import unittest
from pathlib import Path
from urllib.parse import quote, urlencode

from browser import Browser
from console_world import COUNT_BY_KEY, ConsoleWorld
from record_history import write_transaction
from tier import long_test

LONG_ID = "billing-" + "0123456789abcdef" * 8


class Details(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.api = self.start_console()
        self.browser = Browser(self, self.api.url)

    def column(self, number):
        return self.browser.text(f"tbody td:nth-child({number})").split("\n")

    def assert_fits_a_phone(self, route, text):
        self.browser.resize(390, 800)
        self.browser.visit(route)
        self.browser.see(text, "td")
        edges = self.browser.script("return [...document.querySelectorAll('td, .scroll')].map(e => e.getBoundingClientRect().left"
                                    " + e.scrollWidth)")
        self.assertLessEqual(max(edges), 390, route)

    def test_an_open_transaction_is_named_and_can_be_aborted(self):
        self.ok("topic", "create", "payments")
        self.hold_transaction(self.api, "payments", LONG_ID)
        self.write("payments", range(200))
        self.browser.visit("topics/payments")
        self.browser.see(f"offsets 0 to 200 wait for the transaction of {LONG_ID}", ".notice")
        self.assertNotIn("No records yet", self.browser.text())
        self.assert_fits_a_phone("transactions", "payments [0]")
        self.browser.click("Abort")
        self.browser.see(f"pessoa txn abort {LONG_ID} --yes", "dialog")
        self.browser.click("Abort")
        self.browser.see("CompleteAbort", "td")
        self.refused(self.api.request("POST", "transactions/abort", {"id": LONG_ID}), 404, "transaction")
        self.browser.visit("topics/payments")
        self.browser.see("100 records", "h2")
        self.assertEqual(self.browser.find_all(".notice"), [])

    def test_a_topic_counts_its_records_or_says_that_it_has_not(self):
        self.ok("topic", "create", "t", "-c", "compression.type=zstd")
        write_transaction(self, "t", ["a", "b"])
        write_transaction(self, "t", ["c"], commit=False)
        self.browser.visit("topics/t/settings")
        self.browser.wait(lambda: self.browser.figure("Records") == "2", "the exact count")
        self.browser.see("zstd", "td code")
        self.browser.see("1 replica of 3 wanted", ".stat")
        self.write("t", ["x" * 1000] * 2000)
        self.browser.wait(lambda: self.browser.figure("Records") == "≤ 2,005", "the upper bound")
        self.browser.see("at most; counted by offsets", ".stat")

    @long_test
    def test_csv_is_imported_by_its_content_type(self):
        self.ok("topic", "create", "t")
        for route in "topics/t/records", "topics/t/records?format=csv":
            self.api.call("POST", route, b"id,city\n1,Porto\n", {"Content-Type": "text/csv; charset=utf-8"})
        self.assertEqual(self.ok("consume", "t", "-e").out, b'{"id":"1","city":"Porto"}\n' * 2)

    def import_file(self, name, content, **fields):
        Path(self.path(name)).write_text(content)
        self.browser.click("Import")
        self.browser.find("[name=file]").send_keys(self.path(name))
        self.browser.fill(**fields)

    def test_tables_and_ordinary_json_are_imported(self):
        self.ok("topic", "create", "orders")
        self.browser.visit("topics/orders")
        self.import_file("plain.jsonl", '{"id":7,"shop":"a"}\n')
        self.browser.click("Import")
        self.browser.see("give a key field, or the format jsonl", "dialog .notice.bad")
        self.browser.fill(keyField="id\n")
        self.browser.dialog_closes()
        self.import_file("table.csv", "Orders of May\n\nid;amount\n8;1.50\n9;2\n", keyField="id")
        self.browser.find("[name=numbers]").click()
        self.browser.see("-f csv --key-field id --numbers --atomic table.csv", "dialog")
        self.browser.click("Import")
        self.browser.see("give headerLine=3 to skip it", "dialog .notice.bad")
        self.browser.fill(headerLine="3\n")
        self.browser.dialog_closes()
        self.assertEqual([(each["key"], each["value"]) for each in self.api.get("topics/orders/records")["records"]],
                         [("7", '{"id":7,"shop":"a"}'), ("8", '{"id":8,"amount":1.50}'), ("9", '{"id":9,"amount":2}')])
        for query, body in (("format=csv", b"a,b\n1,2\n2,3,4\n"), ("format=csv", b'{"a":1}\n'), ("format=csv&keyField=c", b"a,b\n1,2\n"),
                            ("delimiter=,", b"{}"), ("numbers=true", b"{}"), ("format=json", b"a,b\n1,2\n"),
                            ("totals=keep", b"{}"), ("format=csv", b"a,b\nx,2\ny,3\nTotal,5\n")):
            self.refused(self.api.request("POST", "topics/orders/records?" + query, body), 400, "^(?!.*( -f |--[a-z]))")
        for choice in "skip", "keep":
            self.api.request("POST", "topics/orders/records?format=csv&totals=" + choice, b"a,b\nx,2\nTotal,2\n")
        self.assertEqual([each["value"] for each in self.api.get("topics/orders/records")["records"][3:]],
                         ['{"a":"x","b":"2"}', '{"a":"x","b":"2"}', '{"a":"Total","b":"2"}'])

    @long_test
    def test_a_time_is_read_as_the_page_shows_it(self):
        self.browser.set_zone("Asia/Tokyo")
        self.ok("topic", "create", "payments", "-c", "retention.ms=-1")
        midnight = 1767225600_000  # 2026-01-01 in UTC, and 09:00 in Tokyo
        self.api.call("POST", "topics/payments/records", [{"value": str(n), "timestamp": midnight + n * 3600_000} for n in range(-1, 3)])
        self.browser.visit("topics/payments")
        self.browser.see("2026-01-01 09:00:00.000", "td")
        for typed, values in (("2026-01-01 09:00", "0 1 2"), ("2026-01-01 10:00:00.000", "1 2"), ("2026-01-01", "-1 0 1 2"),
                              ("@2026-01-01T09:00:2026-01-01 11:00", "0 1"), ("2026-01-01T02:00:00Z", "2")):
            self.browser.fill(offset=typed + "\n")
            self.browser.wait(lambda: self.column(5) == values.split(), typed)
        self.browser.fill(offset="2026-02-31\n")
        self.browser.see("2026-02-31", ".notice.bad")
        self.assertEqual(len(self.api.get("topics/payments/records?offset=" + quote("@2026-01-01 01:00+00:00"))["records"]), 2)

        # A message keeps the case of the name with which it begins.
        self.browser.fill(offset="99\n")
        self.browser.see("payments-0 holds", ".notice.bad")
        self.assertEqual(self.browser.script("return getComputedStyle(document.querySelector('.notice.bad strong'), '::first-letter')"
                                             ".textTransform"), "none")

    @long_test
    def test_a_search_finds_every_spelling_of_a_text(self):
        spellings = {"Zürich": [r"Z\u00fcrich", r"Z\u00FCrich", r"\u005a\u00fcrich"], "/shop/pay": [r"\/shop\/pay"], "a&b": [r"a\u0026b"],
                     "1+1": [r"1\u002B1"], "😀€": [r"\ud83d\uDE00\u20ac"], 'say "hi"': [r"say \"hi\""], r"C:\new": [r"C:\\new"]}
        others = [r"Z\\u00fcrich", r"\ud83d\u20ac", "\\u00f", "\\"]
        self.write("cities", ['{"a":"%s"}' % each for text, escaped in spellings.items() for each in [text, *escaped]] + others)
        self.api.call("POST", "topics/cities/records", {"key": r'"K\u00f6ln"', "value": "", "headers": [{"key": "h", "value": r"\u00f6"}]})
        for query, count in [*(({"contains": text}, 1 + len(escaped)) for text, escaped in spellings.items()),
                             ({"contains": "Köln"}, 1), ({"key": '"Köln"'}, 1), ({"header": "h=ö"}, 1), ({"contains": r"\u002B"}, 1)]:
            self.assertEqual(len(self.api.get("topics/cities/records?" + urlencode(query))["records"]), count, query)
        self.browser.visit("topics/cities?contains=" + quote("Zürich"))
        self.browser.see("4 records in", "h2")

    def test_applications_keep_their_topics_to_themselves_but_not_their_faults(self):
        self.write("orders", ["a\t1"], "-f", r"%k\t%v\n")
        for name in "connect.events", "audit.changelog", "network.topology", "totals":
            self.ok("topic", "create", name)
        self.spawn("sql", "--name", "shop.tally", COUNT_BY_KEY)
        Path(self.path("in.jsonl")).write_text("this is no JSON, and so it blocks the connector\n")
        Path(self.path("connect.toml")).write_text(
            f'[source.loader]\ntype = "file"\ntopic = "orders"\npaths = [{json.dumps(self.path("in.jsonl"))}]\n'
            'select = "*, id AS _key"\n')
        self.spawn("connect", "run", self.path("connect.toml"))
        self.until(lambda: self.api.get("topics/totals/records")["records"], "the application's result")
        self.until(lambda: "blocked" in str(self.api.get("connectors")), "the connector to be blocked")
        self.browser.visit("topics")
        self.assertEqual(self.column(1), ["audit.changelog", "connect.events", "network.topology", "orders", "totals"])
        self.browser.find("[name=internal]").click()
        for name in "connect.loader", "shop.tally.topology":
            self.browser.see(name, "td")
        partitions = sum(topic["partitions"] for topic in self.api.get("topics?internal=true")["topics"])
        self.browser.visit("overview")
        self.browser.see("connector loader is blocked", ".findings")
        self.browser.see(f"5 partitions, and {partitions - 5} internal", ".stat")
        self.browser.see(f"of {partitions} partitions", ".stat")
        self.assert_fits_a_phone("connectors", "in.jsonl")
        self.assertGreater(self.browser.find("td:last-child").size["width"], 300)
        self.assert_fits_a_phone("streams", "0")

    def test_lists_are_sorted_across_their_pages_and_show_usage(self):
        for n in range(52):
            self.api.call("POST", "topics", {"name": f"t{n:02}"})
        for name, size in ("t51", 20_000), ("t07", 800), ("t30", 3_000):
            self.api.call("POST", f"topics/{name}/records", [{"value": "x" * (size // 2)}] * 2)
        self.browser.visit("topics")
        self.browser.click("On disk, estimated")
        self.browser.wait(lambda: self.column(1)[:3] == ["t51", "t30", "t07"], "the largest topics first")
        self.browser.click("On disk, estimated")
        self.browser.click("Next")
        self.browser.wait(lambda: self.column(1) == ["t30", "t51"], "the largest topics last")

        total = sum(topic["diskBytes"] for topic in self.api.get("topics?sizes=true&internal=true")["topics"])
        self.assertEqual(self.api.get("disk"), {"nodes": [{"id": 1, "bytes": total}], "unmeasuredPartitions": 0})
        self.browser.visit("overview")
        self.browser.see(f"{total / 1000:.1f} kB", "td")

        for group, topic, place in [(f"a{n:02}", "t07", "end") for n in range(26)] + [(LONG_ID, "t51", "start"), ("c", "t51", "-1"),
                                                                                      ("c", "t30", "start")]:
            self.api.call("PUT", f"groups/{group}/offsets", {"to": place, "topics": [topic]})
        self.browser.visit("groups")
        self.browser.click("Lag")
        self.browser.wait(lambda: self.column(5)[:3] == ["3", "2", "0"], "the largest lag first")
        self.browser.visit("topics/t51/consumers")
        self.browser.wait(lambda: (self.column(1), self.column(4)) == ([LONG_ID, "c"], ["2", "1"]), "the lag in this topic")
        for route in "groups", "topics/t51/consumers":
            self.assert_fits_a_phone(route, LONG_ID)


if __name__ == "__main__":
    unittest.main(verbosity=2)
