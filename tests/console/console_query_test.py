"""SQL in the console: the route of queries and its page, and the record browser's conditions."""
import json
import resource
import shlex
import unittest
from decimal import Decimal
from http.client import IncompleteRead
from urllib.parse import urlencode

from browser import Browser
from console_world import MARKUP, ConsoleWorld
from tier import long_test

HOURS = "SELECT count(*) FROM orders GROUP BY tumble(_time, '1 hour')"
EXACT = '{"id":9223372036854775807123,"price":1.10,"tags":[9007199254740993]}'


class Queries(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.api = self.start_console()
        self.write("orders", [{"n": n, "shop": "ab"[n % 2]} for n in range(1200)])

    def ask(self, statement, **options):
        return self.api.request("POST", "query", {"statement": statement, **options})

    def select(self, statement, **options):
        answer = self.ask(statement, **options)
        self.assertEqual(answer.status, 200, answer)
        return json.loads(answer.body, parse_float=Decimal)

    def write_faulty_records(self):
        self.write("faulty", [{"n": 1, "at": "2026-01-02 03:04"}, {"n": "many"}, "no JSON", {"n": 2}])
        self.api.call("POST", "topics/faulty/records", {"key": "gone", "value": None})

    def test_a_result_is_exact_and_says_when_it_is_cut(self):
        totals = self.select("SELECT shop, sum(n) AS total FROM orders GROUP BY 1 ORDER BY 2 DESC")
        self.assertEqual((totals["columns"], totals["rows"]), (["shop", "total"], [["b", 360000], ["a", 359400]]))
        for clause, rows, truncated in (("", 1000, True), ("WHERE n < 1000", 1000, False), ("WHERE n <= 1000", 1000, True),
                                        ("LIMIT 1000", 1000, False), ("LIMIT 1100", 1000, True), ("LIMIT 3", 3, False)):
            result = self.select("SELECT n FROM orders " + clause)
            self.assertEqual((len(result["rows"]), result["truncated"]), (rows, truncated), clause)
        self.assertEqual(self.select("SELECT n FROM orders ORDER BY n DESC")["rows"], [[n] for n in range(1199, 199, -1)])
        self.write("exact", [EXACT])
        self.assertEqual(self.select("SELECT * FROM exact")["rows"], [[9223372036854775807123, Decimal("1.10"), [9007199254740993]]])
        self.assertEqual(self.select("SELECT id + 1, tags, absent FROM exact WHERE absent IS NULL", textCells=True)["rows"],
                         [["9223372036854775807124", "[9007199254740993]", None]])
        self.refused(self.ask("SELECT absent FROM exact"), 400, "no record of exact has the member absent")

    def test_everything_that_a_result_lacks_is_reported_without_flags(self):
        self.write_faulty_records()
        statement = "SELECT sum(n), max(at::timestamptz), min(absent) FROM faulty WHERE absent IS NULL"
        stopped = self.ask(statement)
        self.refused(stopped, 400, "topic faulty, partition 0, offset 1")
        self.assertIn("skip bad records", stopped.json()["error"]["hint"])
        result = self.select(statement, skipBadRecords=True)
        self.assertEqual((result["rows"][0][0], result["badRecords"], result["skippedTombstones"]), (3, 2, 1))
        self.assertRegex(result["firstBadRecord"], "offset 1: .*many")
        self.assertEqual(result["warnings"], [])
        self.assertRegex(self.select(HOURS, timeZone="+05:30")["warnings"][0], "aligned to UTC")
        self.assertRegex(result["notices"][0], "read as UTC")
        zoned = self.select(statement, skipBadRecords=True, timeZone="+01:00")
        self.assertEqual((zoned["rows"][0][1][:16], zoned["notices"]), ("2026-01-02T02:04", []))
        self.refused(self.ask(statement, timeZone="Mars"), 400, "not a time zone")
        self.assertNotIn("--", str(result))
        for failing in (statement, "SELECT at AT TIME ZONE 'UTC' FROM faulty", "SELECT at::timestamp FROM faulty",
                        "SELECT 1 / (count(*) - 1200) FROM orders"):
            self.assertNotIn("--", self.ask(failing).json()["error"]["hint"], failing)

    def test_errors_have_reasons_and_quote_the_input_as_it_is(self):
        def error_of(*request):
            return self.api.request("POST", *request).json()["error"]

        self.assertEqual(error_of("topics", {"name": "t", "config": {"no.such.setting": "1"}})["reason"], "unknown_topic_setting")
        self.assertEqual(error_of("query", {"statement": "SELECT 1", "unheardOf": 1})["reason"], "invalid_api_argument")
        self.assertEqual(self.ask("SELECT * FROM missing").json()["error"]["reason"], "")
        self.write("flags", [{"n": "-f csv"}])
        self.assertIn("-f csv", self.ask("SELECT n::bigint FROM flags").json()["error"]["message"])

    def test_refusals_name_the_place_or_the_command(self):
        self.refused(self.ask("SELECT n\nFROM orders WHERE"), 400, r"(?s)^line 2, column \d+.*\^$")
        self.refused(self.ask("SELECT * FROM missing"), 404, "missing")
        insert = "INSERT INTO copy SELECT * FROM orders WHERE shop = 'a'"
        refusal = self.ask(insert)
        self.refused(refusal, 400, "INSERT")
        self.assertEqual(shlex.split(refusal.json()["error"]["hint"])[-3:], ["pessoa", "sql", insert])
        self.api = self.start_console("--read-only")
        self.assertEqual(self.select("SELECT count(*) FROM orders")["rows"], [[1200]])

    def test_memory_is_bounded_for_state_and_for_the_answer(self):
        self.write("wide", [{"n": n, "text": "x" * 1000} for n in range(1000)])
        for statement, purpose in (("SELECT count(DISTINCT replace(text, 'x', '{}') || n) FROM wide".format("y" * 100), ""),
                                   ("SELECT replace(text, 'x', '{}') FROM wide".format("\x01" * 20), "the answer")):
            failure = self.ask(statement)
            self.refused(failure, 503, "more than 64 MiB.*" + purpose)
            self.assertNotIn("--", failure.json()["error"]["hint"])
        self.assert_within_memory(self.api)

    def test_like_ends_soon_on_a_long_text(self):
        like = "SELECT lpad('a', 2000000, 'a') LIKE '%' || lpad('b', 20000, '{}') || '%' AS found"
        self.assertEqual(self.api.call("POST", "query", {"statement": like.format("a")})["rows"], [[False]])
        self.refused(self.api.request("POST", "query", {"statement": like.format("_")}), 400, "100 million steps")

    def test_a_wait_is_named_and_only_two_queries_run(self):
        producer = self.hold_transaction(self.api, "orders", "loader")
        count = "SELECT count(*) FROM orders"
        self.refused(self.ask(count, timeoutSeconds=3), 504, "within 3 s.*transaction 'loader'")
        first, second = (self.enterContext(self.api.open("POST", "query", {"statement": count, "progress": True})) for _ in range(2))
        self.refused(self.ask(count), 503, "2 queries")
        second.close()
        self.until(lambda: self.ask("SELECT n FROM orders LIMIT 1").status == 200, "the turn of the caller who has gone")
        self.until(lambda: b"loader" in first.readline(), "the notice")
        producer.stdin.close()
        result = json.loads(first.read().splitlines()[-1])
        self.assertEqual(result["rows"], [[1201]])
        self.assertRegex(result["notices"][0], "^waited for .*loader")

    def test_the_deepest_statements_do_not_depend_on_the_stack_limit(self):
        limits = resource.getrlimit(resource.RLIMIT_STACK)
        resource.setrlimit(resource.RLIMIT_STACK, (256 << 10, limits[1]))
        try:
            self.api = self.start_console()
        finally:
            resource.setrlimit(resource.RLIMIT_STACK, limits)
        for terms in 100, 400, 990, 5000:
            for progress in False, True:
                self.assertIn(self.ask(f"SELECT {'+'.join('n' * terms)} FROM orders LIMIT 2", progress=progress).status, (200, 400))

    def search(self, topic, **parameters):
        return self.api.request("GET", f"topics/{topic}/records?" + urlencode(parameters))

    def test_an_export_warns_of_absent_members(self):
        for form in "jsonl", "csv":
            warning, = json.loads(self.search("orders", where="shpo = 'a'", format=form).headers["Pessoa-Warnings"])
            self.assertRegex(warning, "shpo is NULL.*no such member")
        export = self.search("orders", where="shop = 'a'", format="jsonl")
        self.assertEqual((len(export.body.splitlines()), export.headers["Pessoa-Warnings"]), (600, None))
        self.write("odd", [{f"ü\r\n{n}" * 200: 1 for n in range(20)}])
        warning, = json.loads(self.search("odd", where="n = 1", format="jsonl").headers["Pessoa-Warnings"])
        self.assertIn("n is NULL", warning)

    def test_a_condition_chooses_records_and_counts_the_bad_ones(self):
        def offsets(where, **more):
            return [record["offset"] for record in self.search("orders", where=where, **more).json()["records"]]
        self.assertEqual(offsets("n > 1195 AND shop = 'a'"), [1196, 1198])
        self.assertEqual(offsets("n < 20", contains=": 1"), [1, *range(10, 20)])
        self.assertEqual((offsets("1 = 2"), offsets("true", limit=2)), ([], [0, 1]))
        for where in "count(*) > 1", "n > 1 ORDER BY n", "n >", "", "true; SELECT 1":
            self.refused(self.search("orders", where=where), 400, ".")
        self.write_faulty_records()
        page = self.search("faulty", where="n > 1 OR absent").json()
        self.assertEqual(([record["offset"] for record in page["records"]], page["badRecords"]), ([3], 2))
        self.assertRegex(page["firstBadRecord"], "^topic faulty, partition 0, offset 1: ")
        self.assertRegex(page["warnings"][0], "absent")
        self.assertRegex(self.search("faulty", where="at < timestamptz '2026-01-03'").json()["notices"][0], "UTC; you can")
        for zone, count in ("+01:00", 1), ("-01:00", 0):
            self.assertEqual(len(self.search("faulty", where="at < '2026-01-02T03:00:00Z'", timeZone=zone).json()["records"]), count)

        with self.assertRaises(IncompleteRead) as stopped:
            self.search("faulty", where="n > 1", format="jsonl")
        self.assertIn(b"offset 1", stopped.exception.partial)
        for policy, lines in ("skip", 1), ("report", 3):
            self.assertEqual(len(self.search("faulty", where="n > 1", format="jsonl", onBadRecord=policy).body.splitlines()), lines)

    @long_test
    def test_the_record_browser_has_a_condition(self):
        self.write_faulty_records()
        browser = Browser(self, self.api.url)
        browser.visit("topics/faulty")
        browser.fill(where="n > 1\n")
        browser.see("1 record in 5 searched")
        browser.see("2 bad records", ".notice")
        export = browser.find("a[href*=jsonl]").get_attribute("href")
        self.assertEqual(self.api.request("GET", export.removeprefix(self.api.url)).json()["offset"], 3)
        browser.click("Tail")
        browser.wait(lambda: self.write("faulty", ["bad", {"n": 77}]) or "77" in browser.text("td"), "the tail")
        browser.see("bad record", ".notice")
        browser.fill(where="n >> 1\n")
        browser.see("^", ".notice.bad pre")

    def test_the_page_shows_results_refusals_and_waits(self):
        browser = Browser(self, self.api.url)

        def run(statement):
            browser.fill(statement=statement)
            browser.click("Run")
        self.write("exact", [EXACT, {MARKUP: MARKUP}])
        self.write_faulty_records()
        browser.visit("query")
        run("SELECT * FROM exact")
        browser.see("9223372036854775807123\n1.10\n[9007199254740993]", "td code")
        self.assertEqual((browser.text("th").count(MARKUP), browser.text("td").count(MARKUP)), (1, 1))
        self.assertEqual(browser.find_all("main img, #injected"), [])
        run("SELECT n FROM orders")
        browser.see("cut after 1,000 rows", ".notice.warn")
        run("SELECT median(n) FROM orders")
        browser.see("^", ".notice.bad pre")
        self.assertIn("monospace", browser.find(".notice.bad pre").value_of_css_property("font-family"))
        run("INSERT INTO copy SELECT * FROM orders")
        browser.see("pessoa sql 'INSERT INTO copy SELECT * FROM orders'", ".notice.bad")
        run("SELECT sum(n), max(at::timestamptz), min(absent) FROM faulty WHERE absent IS NULL")
        browser.see("topic faulty, partition 0, offset 1", ".notice.bad")
        browser.find("[name=skipBadRecords]").click()
        browser.click("Run")
        for text in "Skipped 2 bad records", "1 tombstone skipped", "read as UTC", "--on-bad-record skip":
            browser.see(text, "main")
        browser.find("[name=timeZone]").send_keys("+05:30")
        run(HOURS)
        browser.see("aligned to UTC", ".notice.warn")
        self.hold_transaction(self.api, "orders", "loader")
        run("SELECT count(*) FROM orders")
        browser.see("transaction 'loader'", ".notice")
        browser.click("Cancel")
        browser.see("cancelled")
        browser.driver.refresh()
        self.assertEqual(browser.find("[name=statement]").get_property("value"), "SELECT count(*) FROM orders")


if __name__ == "__main__":
    unittest.main(verbosity=2)
