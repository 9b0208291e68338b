"""Queries that end: the command, refusals, transactions and memory."""
import csv
import io
import os
import select
import subprocess
import unittest
from pathlib import Path

from sql_world import SqlWorld
from world import BINARY, PATIENCE

ORDERS = [{"id": 1, "shop": "Porto", "amount": "121.50", "at": "2026-01-05T10:00:05Z", "items": [{"Sku": "a"}], "my-name": 1},
          {"id": 2, "shop": "Évora", "amount": 9, "at": 1767607220, "Time": "T"}]
BOUND = "ON a.id = b.id AND b.at BETWEEN a.at AND a.at + interval '1 hour'"
# The statement with a ^ before the place that the error must name, and a part of the error.
REFUSED = [
    ("SELECT * FROM my^-topic", '"my-topic"'), ("SELECT ^user FROM orders", '"user"'), ("SELECT * FROM ^order", '"order"'),
    ("SELECT 'é', id,\n  ^end FROM orders", '"end"'), ("SELECT value^#>>'{a}' FROM orders", "customer.address.city"),
    ("WITH ^RECURSIVE a AS (SELECT 1) SELECT * FROM a", "duckdb -c"), ("SELECT id FROM orders ^EXCEPT SELECT 1", "NOT EXISTS"),
    ("SELECT ^sum(id) OVER () FROM orders", "tumble"), ("^DELETE FROM orders", "only SELECT"),
    ("SELECT id FROM orders OFFSET ^-1", "OFFSET 10"),
    ("SELECT * FROM orders a, ^people b", "WHERE"),
    ("SELECT * FROM orders a NATURAL JOIN ^people b", "needs ON"), ("SELECT * FROM orders a JOIN ^people b ON a.id < b.id", "equality"),
    ("SELECT ^id FROM orders a JOIN people b ON a.id = b.id", "a.id or b.id"),
    ("INSERT INTO out SELECT * FROM orders a JOIN ^pairs b ON a.id = b.id", "BETWEEN"),
    (f"INSERT INTO out SELECT count(*) FROM orders a JOIN pairs b {BOUND} GROUP BY ^tumble(a.at, '1 s')", "cannot have a window"),
    ("SELECT id::^float FROM orders", "numeric"), ("SELECT at::timestamptz + ^interval '1 moon' FROM orders", "2 months"),
    ("SELECT ^shop, count(*) FROM orders", "GROUP BY"), ("SELECT id FROM orders WHERE ^count(*) > 1", "HAVING"),
    ("SELECT sum(id) AS total FROM orders HAVING ^total > 1", "repeat its expression"), ("SELECT ^median(id) FROM orders", "avg"),
    ("SELECT at::date ^- at FROM orders", "x::date"), ("SELECT coalesce(^at, date '2026-12-31') FROM orders", "x::date"),
    ("SELECT ^stddev(amount) FROM orders GROUP BY shop", "no function 'stddev'"), ("SELECT ^interval '1.5' hour", "'90' minute"),
    ("SELECT ^percentile_cont(0.5) WITHIN GROUP (ORDER BY id) FROM orders", "duckdb -c"),
    ("INSERT INTO out SELECT id FROM orders OFFSET ^1", "ends"),
    ("SELECT CASE WHEN id > 0 THEN 1 ^/ 0 END FROM orders", "division by zero"),
    ("SELECT lower(shop) ^> 5 FROM orders", "cast"), ("SELECT 1^/0 FROM orders", "division by zero"),
    ("SELECT 1;^ SELECT 2", "one at a time"), ("SELECT ^`shop` FROM orders", "double quotes"),
    ("SELECT id FROM orders WHERE shop = ^‘Porto’", "single quotes"), ("SELECT id FROM orders WHERE amount^\u00a0> 1", "ordinary space"),
    ("SELECT id FROM orders WHERE amount^≥100", ">="), ("SELECT id FROM orders WHERE amount > ^–1", "write -"),
    ("SELECT shop ~ ^'(' FROM orders", "RE2"), ("SELECT id FROM orders ORDER BY ^2", "position"),
    ("SELECT id FROM orders ^FOR UPDATE", "lock"), (r"SELECT shop ~ ^'\bo' FROM orders", r"(^|\W)"),
    (r"SELECT shop ~ ^'\w{900}' FROM orders", "[A-Za-z0-9_]"),
    ("SELECT count(*) FROM orders GROUP BY ^hop(at, '1 min', '5 min')", "every =>"),
    ("SELECT ^tumble(at, '1 s') FROM orders GROUP BY 1", "window_start"),
    ("INSERT INTO out SELECT ^now() FROM orders", "WHERE"),
    ("INSERT INTO out SELECT id ^+ 1 FROM people", "AS"), ("INSERT INTO out SELECT id ^+ 1 FROM orders", "AS"),
    ("INSERT INTO out SELECT count(*) FROM people GROUP BY ^session(at, '1 s')", "tumble or hop"),
    ("INSERT INTO orders SELECT * FROM ^orders", "own results"),
    ("INSERT INTO out ^VALUES (1)", "pessoa produce"), ("INSERT INTO out SELECT id FROM orders ON ^CONFLICT DO NOTHING", "leave it out")]


class Select(SqlWorld):
    def test_the_forms_that_refusals_name_work(self):
        self.stream("orders", [{"id": 1, "customer": 7, "at": "2026-01-05T10:00:00Z"}])
        self.table("people", [("7", {"id": 7})])
        for refused, advice, followed in (
                ("1 FROM orders o, people c", "WHERE c.id = o.customer", "1 FROM orders o, people c WHERE c.id = o.customer"),
                ("customer FROM orders INTERSECT SELECT id FROM people", "use IN",
                 "1 FROM orders WHERE customer IN (SELECT id FROM people)"),
                ("count(*) OVER (ORDER BY at) FROM orders", "tumble(at, '1 minute')",
                 "count(*) FROM orders GROUP BY tumble(at, '1 minute')"),
                ("percentile_disc(0) WITHIN GROUP (ORDER BY id) FROM orders", "min or max", "min(id) FROM orders"),
                ("interval '1.5' hour", "interval '90' minute, or interval '1 hour 30 minutes'",
                 "(interval '90' minute = interval '1 hour 30 minutes')::int"),
                ("1 OFFSET -1", "OFFSET 10", "1 OFFSET 10"),
                ("at::timestamp FROM orders", "use timestamptz", "count(at::timestamptz) FROM orders"),
                ("coalesce(at, date '2026-01-01') FROM orders", "x::date", "count(coalesce(at::date, date '2026-01-01')) FROM orders")):
            with self.subTest(refused):
                self.assertIn(advice, self.fails(2, "try: ", "sql", "SELECT " + refused).err.decode())
                self.assertEqual(self.column("SELECT " + followed), [] if "OFFSET" in advice else [1])
        self.stream("payments", [{"id": 1}])
        bound = "AND b._time BETWEEN a._time AND a._time + interval '1 hour'"
        for sources, advice in (("orders a, payments b WHERE a.id = b.id", "add to WHERE: "),
                                ("orders a JOIN payments b USING (id)", "add: ")):
            self.assertIn(advice + bound, self.fails(2, "try: ", "sql", "INSERT INTO out SELECT a.id FROM " + sources).err.decode())
        self.insert("INSERT INTO paid (id, _key) SELECT a.id, a.customer FROM orders a, payments b WHERE a.id = b.id " + bound,
                    "--grace", "0s")
        self.assertEqual(self.await_written("paid", 1)[0][1], {"id": 1, "_key": 7})

    def test_the_line_for_duckdb_has_the_time_zone(self):
        for flags, zone in ((), "UTC"), (("--time-zone", "Asia/Tokyo"), "Asia/Tokyo"), (("--time-zone=-0330",), "GMT-03:30"):
            self.assertIn(f"SET TimeZone = $${zone}$$;", self.fails(2, "duckdb", "sql", *flags, "SELECT median(1)").err.decode())

    def test_no_line_for_duckdb_is_printed_that_would_misread_a_subscript(self):
        self.stream("t")
        said = self.fails(2, "x->>0", "sql", "SELECT median(id) FROM t WHERE tags[0] = 'red'").err
        self.assertNotIn(b"duckdb -c", said)
        self.fails(2, "duckdb -c", "sql", "SELECT sum(1) OVER (), (string_to_array(tags, ','))[1], ARRAY[1] FROM t")

    def test_a_time_that_becomes_text_is_in_the_time_zone(self):
        self.stream("t", [{"at": "2026-01-05T10:00:00.5Z"}])
        self.assertEqual(self.column("SELECT at::timestamptz::text FROM t", "--time-zone=-03:30"), ["2026-01-05T06:30:00.5-03:30"])
        self.insert("INSERT INTO out SELECT date_trunc('month', at)::text AS m FROM t GROUP BY date_trunc('month', at)",
                    "--time-zone", "Europe/Berlin")
        self.assertEqual(self.await_written("out", 1)[0][1], {"m": "2026-01-01T00:00:00+01:00"})

    def test_statements_outside_the_subset_are_refused_with_their_position(self):
        self.stream("orders", ["not JSON, and never read"])
        self.stream("pairs", [{"a": 1}])
        self.table("people")
        for marked, remedy in REFUSED:
            with self.subTest(marked):
                before = marked.partition("^")[0].split("\n")
                ended = self.fails(2, rf"line {len(before)}, column {len(before[-1]) + 1}: (?s:.*)try: ", "sql", marked.replace("^", ""))
                self.assertIn(remedy, ended.err.decode())
        self.assertEqual(self.column("SELECT 0" + " + 1" * 990), [990])
        self.assertEqual(self.column("SELECT '‘a’\u00a0≥' AS \"‘b’\" -- `c`"), ["‘a’\u00a0≥"])
        self.fails(1, "a record's own key is _key", "sql", "SELECT key FROM pairs")
        self.fails(2, "more than 2000 tokens", "sql", "SELECT 0" + " + 1" * 5000)
        self.fails(4, "no topic 'ordrs'", "sql", "SELECT * FROM ordrs")
        self.fails(2, "no record is late", "sql", "--grace", "1s", "SELECT 1")
        self.fails(2, "--grace 10s", "sql", "INSERT INTO out SELECT count(*) FROM orders GROUP BY tumble(at, '1 s')")
        self.assertNotIn("out", self.ok("topic", "list").out.decode().split())

    def test_a_statement_comes_from_an_argument_a_file_or_stdin(self):
        text = "-- a comment\r\nSELECT 'é' AS Name;\r\n"
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            Path(self.path("query.sql")).write_bytes(text.encode(encoding))
            self.assertEqual(self.ok("sql", "--file", self.path("query.sql")).out.decode(), "Name\né\n")
        self.assertEqual(self.ok("sql", stdin=text.encode()).out.decode(), "Name\né\n")
        self.fails(2, "--file", "sql", "query.sql")
        self.fails(2, "empty", "sql")

    def test_formats(self):
        self.stream("orders", [*ORDERS, {"shop": "=1+1\x1b[0m", "amount": -5, "id": None}])
        self.assertEqual(self.ok("sql", "SELECT shop, amount FROM orders").out.decode().splitlines(),
                         ["shop         amount", "Porto        121.50", "Évora             9", "=1+1\\x1b[0m      -5"])
        self.assertEqual(self.ok("sql", "SELECT id FROM orders LIMIT 1").err, b"1 row\n")
        rows = list(csv.DictReader(io.StringIO(self.ok("sql", "--output", "csv", "SELECT * FROM orders").out.decode())))
        self.assertEqual([(row["shop"], row["amount"], row["items"], row["Time"]) for row in rows],
                         [("Porto", "121.50", '[{"Sku":"a"}]', ""), ("Évora", "9", "", "T"), ("'=1+1\x1b[0m", "-5", "", "")])
        self.assertIn(b"\n=1+1", self.ok("sql", "--output", "csv", "--exact-cells", "SELECT shop FROM orders").out)
        self.assertEqual(self.ok("sql", "--output", "csv", "SELECT id, shop FROM orders WHERE false").out, b"id,shop\n")
        with open("/dev/full", "wb") as full:
            self.assertEqual(subprocess.run([BINARY, "sql", "SELECT * FROM orders"], stdout=full, stderr=subprocess.DEVNULL, env=self.env,
                                            timeout=PATIENCE).returncode, 1)

    def test_the_time_zone_is_checked_and_its_lack_draws_a_notice(self):
        self.assertIn(b"read as UTC", self.ok("sql", "SELECT '2026-07-01 00:30'::timestamptz").err)
        self.fails(2, "not a time zone", "sql", "--time-zone", "Lisbon", "SELECT 1")

    def test_the_look_ahead_reads_a_whole_stream_and_the_latest_rows_of_a_table(self):
        self.stream("t", [{"a": "", "b": ""}] + [{"a": "1", "b": "1"}] * 30_000 + [{"a": "x"}])
        self.assertEqual(self.column("SELECT a, b FROM t LIMIT 1"), ["", None])
        self.table("rows", [("1", {"n": ""}), ("2", {"n": "old"}), ("2", {"n": "4"})], 2)
        self.assertEqual(self.column("SELECT count(*) FROM rows a JOIN rows b USING (n)"), [1])

    def test_a_bad_record_is_named_or_skipped_and_counted(self):
        self.stream("t", [{"n": 4}, {"n": "21,53"}, {"n": 0}, "{", "[1]", '{"n":1e999}'])
        self.put("t", [("gone", None)])
        self.assertEqual(self.fails(1, "topic t, partition 0, offset 1: n: '21,53' is not a number", "sql", "SELECT 8 / n FROM t").out, b"")
        ended = self.ok("sql", "--on-bad-record", "skip", "--output", "csv", "SELECT count(*), sum(8 / n)::int FROM t")
        self.assertEqual(ended.out, b"count,sum\n1,2\n")
        self.assertRegex(ended.err.decode(), r"tombstones skipped: 1\nwarning: bad records skipped: 5, the first in .* offset 1")

    def test_it_waits_for_an_open_transaction_and_leaves_out_aborted_records(self):
        self.stream("t", [{"n": 1}])
        self.open_transaction("t", "loader", '{"n":10}')
        self.produce("t", [{"n": 100}])
        query = self.spawn([BINARY, "sql", "SELECT sum(n) FROM t"])
        self.await_log(query, "held back by transaction 'loader'")
        self.produce("t", [{"n": 1000}])
        self.ok("txn", "abort", "loader", "--yes")
        self.assertEqual(query.process.wait(PATIENCE), 0)
        self.assertIn("sum\n101\n", query.log())

    def test_progress_appears_in_a_terminal(self):
        self.stream("t", [{"n": 1}])
        writer = self.open_transaction("t", "loader", '{"n":10}')
        screen, terminal = os.openpty()
        self.addCleanup(os.close, screen)
        with subprocess.Popen([BINARY, "sql", "SELECT sum(n) FROM t"], stdout=subprocess.PIPE, stderr=terminal, env=self.env) as query:
            os.close(terminal)
            shown = os.read(screen, 4096) if select.select([screen], [], [], PATIENCE)[0] else b""
            writer.communicate(timeout=PATIENCE)
            self.assertEqual(query.communicate(timeout=PATIENCE)[0], b"sum\n 11\n")
        self.assertIn(b"% of the input read", shown)

    def test_a_topic_that_is_created_again_before_it_is_read_stops_the_query(self):
        self.stream("t", [{"id": 1}])
        self.table("people")
        writer = self.open_transaction("people", "loader", '{"id":1}')
        query = self.spawn([BINARY, "sql", "SELECT t.id FROM t LEFT JOIN people p ON p.id = t.id"])
        self.await_log(query, "held back")
        self.ok("topic", "delete", "t", "--yes")
        self.stream("t", [{"id": 2}, {"id": 3}])
        writer.communicate(timeout=PATIENCE)
        self.assertEqual(query.process.wait(PATIENCE), 4)
        self.assertIn("deleted and created again", query.log())

    def test_an_oversized_query_stops_and_names_what_grew(self):
        limit = 2
        self.stream("t", partitions=3)
        self.ok("produce", "t", "-f", "%k %v\n",
                stdin="".join(f'{i} {{"id":{i},"text":"{i:0100}"}}\n' for i in range(limit * 9000)).encode())
        for statement, grew in (("SELECT * FROM t", "the rows of the output"),
                                ("INSERT INTO out SELECT a.id FROM t a JOIN latest(t) b ON a.id = b.id", "the table t")):
            with self.subTest(statement):
                query = self.spawn([BINARY, "sql", "--memory", f"{limit}MiB", statement])
                self.assertEqual(query.process.wait(PATIENCE), 1)
                self.assertRegex(query.log(), f"more than {limit} MiB of memory, with .* for .*{grew}.*\n.*--memory")


if __name__ == "__main__":
    unittest.main(verbosity=2)
