"""Continuous queries: keys and tombstones, bad records, joined tables, changed statements, and previews."""
import json
import unittest
import zlib

from sql_world import SqlWorld
from tier import long_test
from world import BINARY, PATIENCE


class Insert(SqlWorld):
    def await_results(self, topic, expected):
        """None for a key whose result is deleted."""
        self.until(lambda: dict(self.written(topic)) == expected, f"{topic} has {expected}")

    def test_a_query_over_a_table_keeps_its_keys_and_deletes_rows(self):
        self.table("people", [(key, {"name": name, "land": "PT"}) for key, name in (("1", "Ana"), ("2", "Bo"), ("3", "Cy"))])
        self.insert("INSERT INTO portuguese SELECT name FROM people WHERE land = 'PT'")
        self.await_results("portuguese", {"1": {"name": "Ana"}, "2": {"name": "Bo"}, "3": {"name": "Cy"}})
        self.put("people", [("4", {"name": "Di", "land": "SE"}), ("1", {"name": "Ana", "land": "SE"}), ("3", None)])
        self.await_results("portuguese", {"1": None, "2": {"name": "Bo"}, "3": None})
        self.assertEqual(len(self.written("portuguese")), 5)
        self.assertEqual(self.column("SELECT name FROM portuguese"), ["Bo"])

    @long_test
    def test_a_row_that_is_skipped_as_bad_loses_its_result(self):
        self.table("t", [("a", {"n": 2})])
        self.insert("INSERT INTO out SELECT 6 / n::int AS x FROM t", "--on-bad-record", "dead-letter")
        self.await_results("out", {"a": {"x": 3}})
        self.put("t", [("a", {"n": 0}), ("b", {"n": 3})])
        self.await_results("out", {"a": None, "b": {"x": 2}})
        self.assertEqual(len(self.await_written("sql-out.dead", 1)), 1)
        self.assertIn(b"division by zero", self.ok("consume", "sql-out.dead", "-o", "start", "-e", "-f", "json").out)

    @long_test
    def test_a_failed_expression_is_not_called_a_failure_to_decode(self):
        self.table("t", [("a", {"n": 0})])
        for topic, select in ("copy", "6 / n::int"), ("total", "sum(6 / n::int)"):
            self.fails(1, "offset 0: division by zero", "sql", f"INSERT INTO {topic} SELECT {select} AS x FROM changes(t)")
            self.await_log(self.insert(f"INSERT INTO view_{topic} SELECT {select} AS x FROM t"), "offset 0: division by zero")

    def test_a_new_or_changed_query_refuses_a_misspelt_member(self):
        self.stream("t", [{"id": 1, "amount": 1}, "no JSON", {"id": 2, "amounts": [2]}])
        self.table("people", [("1", {"id": 1, "name": "Ana"})])
        self.fails(1, "(?s)no record of t has the member Amount, but some have amount.*write amount", "sql",
                   "INSERT INTO out SELECT Amount FROM t")
        self.fails(1, "no record of people has the member nmae", "sql",
                   "INSERT INTO out SELECT p.nmae FROM t JOIN people p ON p.id = t.id")
        self.assertNotIn(b"out", self.ok("topic", "list").out)
        # Only the last record has `amounts`, and none has a name like `note`.
        self.fails(1, "no record of t has the member note", "sql", "INSERT INTO out SELECT amounts, note FROM t")
        statement = "INSERT INTO out SELECT amounts, coalesce(note, '') AS note, Id IS NULL AS is_new FROM t"
        worker = self.insert(statement, "--on-bad-record", "skip")
        self.await_written("out", 2)
        self.assertEqual(worker.stop(), 0)
        self.fails(1, "the member amuonts", "sql", statement.replace("amounts", "amuonts"))

        # A query that has begun goes on.
        self.produce("t", [{"notes": "none"}])
        self.insert(statement)
        self.assertEqual(self.await_written("out", 3)[2][1], {"amounts": None, "note": "", "is_new": True})

    @long_test
    def test_the_names_of_a_new_query_are_checked_beyond_the_sample(self):
        self.stream("t", [{"amounts": 1}] * 120_000)
        self.fails(1, "but some have amounts", "sql", "INSERT INTO out SELECT amount FROM t WHERE amount > 0")
        self.produce("t", [{"amount": 1}])
        self.insert("INSERT INTO out SELECT amount FROM t WHERE amount > 0")
        self.await_written("out", 1)

    def test_with_having_a_result_cannot_have_the_name_of_another_key(self):
        self.stream("t", [{"land": "SE"}])
        statement = "INSERT INTO {} SELECT lower(land) AS land, count(*) AS n FROM t GROUP BY {}"
        self.fails(2, "the result land differs from the GROUP BY key", "sql", statement.format("out", "land HAVING count(*) > 0"))
        for topic, groups, key in ("reshaped", "land", '{"land":"SE"}'), ("plain", "1 HAVING count(*) > 0", '{"land":"se"}'):
            self.insert(statement.format(topic, groups))
            self.assertEqual(self.await_written(topic, 1), [(key, {"land": "se", "n": 1})])

    def test_an_inner_join_keeps_records_without_a_row_as_dead_letters(self):
        """A key of NULL, and a row that fails the table's own conditions, make no record unmatched."""
        self.stream("t", [{"id": 2}, {"id": None}, {"id": 3, "note": "x"}, {"id": 4}, {"id": 1}])
        self.table("people", [(str(n), {"id": n, "land": land}) for n, land in ((1, "PT"), (2, "SE"), (4, "SE"))] + [("4", None)])
        unmatched = [{"id": 3, "note": "x"}, {"id": 4}]
        for topic, join, flags, results, letters in (
                ("plain", "JOIN people p ON p.id = t.id", (), [2, 1], unmatched),
                ("skips", "JOIN people p ON p.id = t.id", ("--on-bad-record", "skip"), [2, 1], unmatched),
                ("in_on", "JOIN people p ON p.id = t.id AND p.land = 'PT'", (), [1], unmatched),
                ("in_where", "JOIN people p ON p.id = t.id WHERE p.land = 'PT'", (), [1], unmatched),
                ("filtered", "JOIN people p ON p.id = t.id WHERE t.id <> 3", (), [2, 1], unmatched[1:]),
                ("drops", "JOIN people p ON p.id = t.id AND p.land = 'PT'", ("--drop-unmatched",), [1], []),
                ("optional", "LEFT JOIN people p ON p.id = t.id", (), [2, None, 3, 4, 1], [])):
            with self.subTest(topic):
                worker = self.insert(f"INSERT INTO {topic} SELECT t.id FROM t {join}", *flags)
                self.assertEqual([row["id"] for _, row in self.await_written(topic, len(results))], results)
                self.assertEqual(worker.stop(), 0)
                self.assertEqual([row for _, row in self.written(f"sql-{topic}.dead")], letters)
        letter = json.loads(self.ok("consume", "sql-plain.dead", "-o", "start", "-n", "1", "-f", "json").out)
        headers = {each["key"]: each["value"] for each in letter["headers"]}
        self.assertEqual((headers["pessoa.topic"], headers["pessoa.offset"]), ("t", "2"))
        self.assertIn("people", headers["pessoa.reason"])
        self.assertNotIn(b"sql-drops.dead", self.ok("topic", "list").out)

    def test_a_row_that_leaves_and_enters_the_conditions_of_its_table_still_counts_as_a_row(self):
        self.stream("t", [{"id": 1}])
        self.table("people", [("1", {"id": 1, "land": "PT"}), ("9", {"id": 9, "land": "PT"})])
        self.insert("INSERT INTO out SELECT t.id, count(*) AS n FROM t JOIN people p ON p.id = t.id AND p.land = 'PT' GROUP BY 1")
        self.await_results("out", {'{"id":1}': {"id": 1, "n": 1}})
        for step, (row, count, letters) in enumerate((({"id": 1, "land": "SE"}, 1, 0), ({"id": 2, "land": "SE"}, 1, 1),
                                                      ({"id": 1, "land": "PT"}, 2, 1), (None, 2, 2)), 1):
            self.put("people", [("1", row)])
            self.produce("t", [{"id": 1}, {"id": 9}])
            self.await_results("out", {'{"id":1}': {"id": 1, "n": count}, '{"id":9}': {"id": 9, "n": step}})
            self.assertEqual(self.written("sql-out.dead"), [(None, {"id": 1})] * letters)

    @long_test
    def test_records_without_a_row_are_counted(self):
        self.stream("t", [{"id": 1}, {"id": None}, {"id": 2}])
        self.table("people", [("1", {"id": 1, "name": "Ana"})])
        worker = self.insert("INSERT INTO out SELECT p.name FROM t JOIN people p ON p.id = t.id")
        self.await_log(worker, "without a matching row: 1 so far, the last in topic t, partition 0, offset 2, which found none in people")

    def test_a_record_waits_for_its_row_until_the_grace_is_over(self):
        self.stream("t", [{"id": n} for n in range(1, 100)])
        self.table("people", [("1", {"id": 1, "name": "Ana"})])
        join = "SELECT p.name FROM t LEFT JOIN people p ON p.id = t.id"
        patient = self.insert(f"INSERT INTO patient {join}", "--grace", "1h")
        brief = self.insert(f"INSERT INTO brief {join}", "--grace", "1s")
        self.assertEqual([value["name"] for _, value in self.await_written("brief", 99)], ["Ana"] + [None] * 98)
        self.await_log(brief, "without a matching row")
        self.await_written("patient", 1)
        self.put("people", [("2", {"id": 2, "name": "Bo"})])
        self.assertEqual([value["name"] for _, value in self.await_written("patient", 2)], ["Ana", "Bo"])
        self.assertEqual((patient.stop(), "without a matching row" in patient.log()), (0, False))

    def test_a_record_sees_the_rows_that_were_written_while_its_transaction_was_open(self):
        self.stream("t", [{"id": 1}])
        self.table("people", [("1", {"id": 1, "name": "first"})])
        writer = self.open_transaction("t", "slow", '{"id":2}')
        join = "SELECT p.name FROM t LEFT JOIN people p ON p.id = t.id"
        self.insert(f"INSERT INTO out {join}")
        query = self.spawn([BINARY, "sql", join])
        self.await_written("out", 1)
        self.await_log(query, "held back by transaction 'slow'")
        self.put("people", [("2", {"id": 2, "name": "second"})])
        writer.communicate(timeout=PATIENCE)
        with self.subTest("continuous"):
            self.assertEqual([value["name"] for _, value in self.await_written("out", 2)], ["first", "second"])
        self.assertEqual(query.process.wait(PATIENCE), 0)
        self.assertIn("second", query.log())

    @long_test
    def test_a_stream_behind_an_empty_table_sees_the_rows_of_its_transaction(self):
        self.stream("t", [{"id": 1}])
        self.ok("topic", "create", "people", "-c", "cleanup.policy=compact")
        writer = self.open_transaction("t", "slow", '{"id":2}')
        query = self.spawn([BINARY, "sql", "SELECT p.name FROM people p JOIN t ON p.id = t.id"])
        self.await_log(query, "held back by transaction 'slow'")
        self.put("people", [("2", {"id": 2, "name": "Porto"})])
        writer.communicate(timeout=PATIENCE)
        self.assertEqual(query.process.wait(PATIENCE), 0)
        self.assertIn("Porto", query.log())

    def test_a_group_that_ceases_to_satisfy_having_gets_a_tombstone(self):
        def move(*moves):
            self.produce("moves", [{"account": account, "n": n} for account, n in moves])

        self.stream("moves")
        move((7, 1), ("7", 9), (None, 8), (3, 2))
        self.insert("INSERT INTO rich (id, total) SELECT account, sum(n) FROM moves GROUP BY account HAVING sum(n) > 5")
        for moves, total in ((), 10), (((7.0, -9), (7, -1)), None), (((7, 6),), 6):
            move(*moves)
            self.await_results("rich", {'{"id":7}': total and {"id": 7, "total": total}, '{"id":null}': {"id": None, "total": 8}})
        self.assertEqual(self.column("SELECT total FROM rich ORDER BY 1"), [6, 8])

    def test_a_running_aggregate_combines_records_and_is_exact_through_kills(self):
        select = ("SELECT k, count(*) AS n, count(v) AS known, sum(v) AS total, avg(v) AS mean, min(v) AS low, max(v) AS high, "
                  "bool_and(v > 0) AS positive, count(*) FILTER (WHERE v > 100) AS large FROM t GROUP BY k HAVING k > 0")
        self.stream("t", partitions=3)
        part = 20_000
        for number in range(3):
            records = [{"k": i % 5, "v": None if i % 7 == 0 else f"{i - 50}.{i % 100:02}"}
                       for i in range(number * part, (number + 1) * part)]
            self.produce("t", records[:part // 2])
            worker = self.insert("INSERT INTO out " + select)
            self.await_written("out", len(self.written("out")) + 1)
            self.produce("t", records[part // 2:])
            worker.process.kill()
        self.insert("INSERT INTO out " + select)
        self.await_results("out", {f'{{"k":{row["k"]}}}': row for row in self.select(select)})
        counts = [row["n"] for key, row in self.written("out") if key == '{"k":1}']
        self.assertEqual((counts, counts[-1]), (sorted(set(counts)), 3 * part // 5))
        self.assertLess(len(counts), counts[-1] / 10)

    def test_a_bad_record_adds_nothing_to_a_running_aggregate(self):
        self.stream("t", [{"a": 1, "b": 1}, {"a": 10, "b": "x"}, {"a": 100, "b": 100}])
        self.insert("INSERT INTO out SELECT count(*) AS n, sum(a) AS a, sum(b) AS b FROM t", "--on-bad-record", "dead-letter")
        self.await_results("out", {"{}": {"n": 2, "a": 101, "b": 101}})
        self.assertEqual(self.written("sql-out.dead"), [(None, {"a": 10, "b": "x"})])

    def test_bad_records_follow_the_policy_and_errors_behind_an_aggregate_stop(self):
        self.stream("t", [{"n": 1}, {"n": "n/a"}, {"n": -1}])
        self.put("t", [("gone", None)])
        self.fails(1, "topic t, partition 0, offset 1: .*n: 'n/a' is not a number", "sql", "INSERT INTO a SELECT n + 1 AS m FROM t")
        worker = self.insert("INSERT INTO a SELECT n + 1 AS m FROM t", "--on-bad-record", "dead-letter")
        self.assertEqual(self.await_written("a", 2), [(None, {"m": 2}), (None, {"m": 0})])
        self.assertEqual(self.await_written("sql-a.dead", 1), [(None, {"n": "n/a"})])
        self.await_log(worker, "skipped for a null key or value: 1")
        self.fails(1, "cannot be computed: division by zero", "sql", "--on-bad-record", "skip",
                   "INSERT INTO b SELECT 1 / sum(n) AS x FROM t")

    def test_a_changed_statement_continues_only_if_its_state_fits(self):
        self.stream("t", [{"k": "a", "n": 1}])
        worker = self.insert("INSERT INTO out SELECT k, sum(n), count(*) FROM t GROUP BY k")
        self.await_written("out", 1)
        self.assertEqual(worker.stop(), 0)
        self.fails(1, r"(?s)was: .*count\(\*\) sum\(n\).* is: .*max\(n\).*--name", "sql",
                   "INSERT INTO out SELECT k, max(n) FROM t GROUP BY k")
        self.produce("t", [{"k": "a", "n": 100}, {"k": "a", "n": 2}])
        self.insert("insert into out select count(*) as rows, x.k, SUM(x.n) * 2 as twice from t x where n < 9 group by 2")
        self.assertEqual(self.await_written("out", 2)[1:], [('{"k":"a"}', {"rows": 2, "k": "a", "twice": 6})])

    def test_a_query_that_has_read_records_cannot_gain_an_aggregate(self):
        self.stream("t", [{"k": "a"}])
        worker = self.insert("INSERT INTO out SELECT k FROM t")
        self.await_written("out", 1)
        self.assertEqual(worker.stop(), 0)
        self.fails(1, "(?s)without this aggregate.*streams reset sql-out", "sql", "INSERT INTO out SELECT k, count(*) FROM t GROUP BY k")

    def test_a_reset_query_refuses_earlier_results_or_deletes_or_keeps_them(self):
        self.stream("t", [{"k": "a"}, {"k": "b"}], partitions=2)
        counts = "INSERT INTO out SELECT count(*) FROM t {} GROUP BY k"
        worker = self.insert(counts.format(""))
        self.await_written("out", 2)
        self.assertEqual(worker.stop(), 0)
        self.ok("streams", "reset", "sql-out", "--yes")
        self.fails(1, "(?s)earlier results.*--earlier-results delete", "sql", counts.format(""))
        self.assertEqual(len(self.written("out")), 2)
        for _ in range(2):
            self.insert(counts.format("WHERE k = 'a'"), "--earlier-results", "delete")
        self.await_results("out", {'{"k":"a"}': {"count": 1}, '{"k":"b"}': None})
        self.insert(counts.format("WHERE k = 'b'"), "--name", "other", "--earlier-results", "keep")
        self.await_results("out", {'{"k":"a"}': {"count": 1}, '{"k":"b"}': {"count": 1}})

    def test_a_failed_start_does_not_hide_earlier_results(self):
        self.stream("t", [{"k": "a"}])
        self.table("out", [('{"k":"b"}', {"count": 1})])
        self.fails(1, "key", "sql", "INSERT INTO out SELECT k FROM t")
        self.fails(1, "earlier results", "sql", "INSERT INTO out SELECT count(*) FROM t GROUP BY k")

    def test_a_joined_table_loses_the_rows_that_its_topic_has_lost(self):
        self.stream("orders", [{"customer": 1}])
        self.table("people", [("1", {"id": 1, "name": "gone"})])
        self.insert("INSERT INTO out SELECT c.name FROM orders o LEFT JOIN people c ON c.id = o.customer")
        self.await_written("out", 1)
        self.ok("topic", "truncate", "people", "--yes")
        self.put("people", [("2", {"id": 2, "name": "kept"})])
        self.produce("orders", [{"customer": 1}, {"customer": 2}])
        self.assertEqual([value["name"] for _, value in self.await_written("out", 3)], ["gone", None, "kept"])

    def test_using_needs_its_member_in_one_of_the_earlier_topics(self):
        self.stream("a", [{"x": 1}])
        self.table("b", [("1", {"x": 1, "y": 2})])
        self.table("c", [("1", {"y": 2, "z": 3})])
        for first in "a", "latest(b) a":
            self.fails(1, "has the member z", "sql", f"INSERT INTO bad SELECT c.z FROM {first} JOIN b USING (x) JOIN c USING (z)")
        self.insert("INSERT INTO out SELECT c.z FROM a JOIN b USING (x) JOIN c USING (y)")
        self.assertEqual(self.await_written("out", 1)[0][1], {"z": 3})
        self.table("first", [("1", {"x": 1})])
        self.insert("INSERT INTO joined SELECT c.z FROM first JOIN b USING (x) JOIN c USING (y)")
        self.await_results("joined", {"1": {"z": 3}})
        self.ok("topic", "truncate", "b", "--yes")
        self.await_results("joined", {"1": None})

    def test_workers_of_one_name_need_the_same_statement(self):
        self.stream("t", [{"n": 1}, {"n": 2}])
        first, other = "INSERT INTO out SELECT n FROM t WHERE n = 1", "INSERT INTO out SELECT n FROM t WHERE n = 2"
        worker = self.insert(first)
        self.await_written("out", 1)
        self.fails(1, "(?s)have another statement.*--name", "sql", other)
        self.fails(1, "other flags", "sql", "--time-zone", "Asia/Tokyo", first)
        twin = self.insert(first.replace(" WHERE", "\n  WHERE") + ";")
        self.assertEqual(worker.stop(), 0)
        self.await_log(twin, "has 1 task")
        self.assertEqual(twin.stop(), 0)
        self.await_log(self.insert(other), "has run with another statement")

    def test_a_quiet_worker_says_that_windows_remain_open(self):
        self.stream("t", [{"at": 1767607200}, {"at": 1767607201.5}])
        statement = "INSERT INTO out SELECT window_end, count(*) FROM t GROUP BY tumble(at, '1 second')"
        worker = self.insert(statement, "--grace", "0s")
        self.await_log(worker, "--close-when-idle")
        self.assertEqual(self.await_written("out", 1),
                         [('{"window_start":"2026-01-05T10:00:00Z"}', {"window_end": "2026-01-05T10:00:01Z", "count": 1})])
        self.assertEqual(worker.stop(), 0)
        self.insert(statement, "--grace", "0s", "--close-when-idle", "200ms")
        self.assertEqual(len(self.await_written("out", 2)), 2)

    def test_a_record_that_is_left_out_moves_time_no_further_than_its_timestamp(self):
        def write(kind, second, written_at):
            self.put("t", [{"value": json.dumps({"kind": kind, "at": 1767607200 + second}), "timestamp": (1767607200 + written_at) * 1000}])

        self.stream("t")
        write("sale", 0, 0)
        write("sale", 1, 1)
        write("booking", 86400, 1)
        self.insert("INSERT INTO out SELECT count(*) FROM t WHERE kind = 'sale' GROUP BY tumble(at, '1 second')", "--grace", "0s")
        self.await_written("out", 1)
        write("sale", 1, 1)
        write("visit", 2, 2)
        self.assertEqual([value["count"] for _, value in self.await_written("out", 2)], [1, 2])

    def test_a_backlog_after_idleness_is_not_late(self):
        def write(seconds):
            self.put("t", [{"value": json.dumps({"at": 1767607200 + second}), "partition": second % 4} for second in seconds])

        self.stream("t", partitions=4)
        write(range(4))
        statement = "INSERT INTO out SELECT count(*) FROM t GROUP BY tumble(at, '1 second')"
        worker = self.insert(statement, "--grace", "0s", "--close-when-idle", "200ms")
        self.await_written("out", 4)
        self.assertEqual(worker.stop(), 0)
        write(range(100, 20_100))
        worker = self.insert(statement, "--grace", "0s")
        self.until(lambda: "late records" in worker.log() or self.column("SELECT count(*) FROM out") == [20_000], "the backlog is read")
        self.assertNotIn("late records", worker.log())

    def test_a_preview_prints_and_stores_nothing(self):
        self.stream("orders", [{"customer": 1}, {"customer": 2}], 3)
        self.table("people", [("1", {"id": 1, "land": "PT"})], 2)
        preview = self.spawn([BINARY, "sql", "--follow",
                              "SELECT c.land, count(*) FROM orders o JOIN people c ON c.id = o.customer GROUP BY 1"])
        self.await_log(preview, '{"land":"PT"}\t{"land":"PT","count":1}')
        self.put("people", [("3", {"id": 3, "land": "PT"})])
        self.produce("orders", [{"customer": 3}])
        self.await_log(preview, '"count":2}')
        self.ok("topic", "alter", "orders", "-p", "4")
        self.assertEqual(preview.process.wait(PATIENCE), 4)
        self.assertIn("more partitions", preview.log())
        self.assertNotIn("sql-", self.ok("topic", "list").out.decode())
        self.produce("orders", [{"customer": i} for i in range(20_000)])
        self.fails(1, "the state of the preview", "sql", "--follow", "--memory", "1MiB", "SELECT count(*) FROM orders GROUP BY customer")

    def test_a_record_waits_for_its_table_and_sees_the_present_row(self):
        self.stream("orders")
        self.table("people", [("1", {"id": 1, "name": "old"})])
        worker = self.insert("INSERT INTO out SELECT c.name FROM orders o LEFT JOIN people c ON c.id = o.customer")
        self.produce("orders", [{"customer": 1}])
        self.await_written("out", 1)
        writer = self.open_transaction("people", "slow", '{"id":2,"name":"second"}')
        self.await_log(worker, "held back by transaction 'slow'")
        self.put("people", [("1", {"id": 1, "name": "new"})])
        self.produce("orders", [{"customer": 1}, {"customer": 2}, {}])
        writer.communicate(timeout=PATIENCE)
        self.await_written("out", 4)
        self.ok("topic", "alter", "people", "-p", "2", "-c", "allow.more.partitions=true")
        self.put("people", [{"key": "3", "value": '{"id":3,"name":"third"}', "partition": 1}, {"key": "1", "value": None, "partition": 0}])
        self.produce("orders", [{"customer": 3}, {"customer": 1}])
        self.assertEqual([value["name"] for _, value in self.await_written("out", 6)], ["old", "new", "second", None, "third", None])
        self.ok("topic", "delete", "people", "--yes")
        self.assertEqual(worker.process.wait(PATIENCE), 4)
        self.assertRegex(worker.log(), "error: .*people")

    def test_a_row_of_a_table_has_a_result_for_each_of_its_matches(self):
        self.table("people", [("1", {"land": "PT"})])
        self.table("cities", [("Porto", {"land": "PT"}), ("Faro", {"land": "PT"})])
        self.insert("INSERT INTO pairs SELECT c._key AS city FROM people p JOIN cities c ON c.land = p.land")
        self.await_results("pairs", {f'{{"people":"1","cities":"{city}"}}': {"city": city} for city in ("Faro", "Porto")})
        self.insert("INSERT INTO out SELECT c._key AS city FROM cities c JOIN people p ON c.land = p.land")
        self.await_results("out", {city: {"city": city} for city in ("Faro", "Porto")})

    def test_a_query_continues_after_a_restore(self):
        self.stream("t", [{"n": 1}])
        statement = "INSERT INTO out SELECT sum(n) FROM t"
        worker = self.insert(statement)
        self.await_written("out", 1)
        self.assertEqual(worker.stop(), 0)
        self.ok("backup", self.path("backup"))
        self.start(self.path("other"))
        self.ok("restore", self.path("backup"))
        self.produce("t", [{"n": 2}])
        self.insert(statement)
        self.assertEqual(self.await_written("out", 2), [("{}", {"sum": 1}), ("{}", {"sum": 3})])

    def join_fresh_customers(self, count):
        """Each order is sent when its customer is acknowledged. Odd customers go where librdkafka's partitioner puts them."""
        self.stream("orders", partitions=3)
        self.table("customers", partitions=5)
        statement = "INSERT INTO joined SELECT o.id, c.id AS found FROM orders o LEFT JOIN customers c ON c.id = o.id"
        worker = self.insert(statement)
        self.await_log(worker, "has 3 tasks")
        with open(self.path("customers.json"), "w") as file:
            for i in range(count):
                place = {"partition": zlib.crc32(str(i).encode()) % 5} if i % 2 else {}
                print(json.dumps({"key": str(i), "value": f'{{"id":{i}}}', **place}), file=file)
        writers = self.spawn(["bash", "-o", "pipefail", "-c", """"$0" produce customers -f json --rate 10000 --report '%k %v' "$1" |
                              "$0" produce orders -f '%k %v\\n'""", BINARY, self.path("customers.json")])
        self.ok("consume", "joined", "-o", "start", "-n", str(count // 10))
        self.assertEqual(worker.stop(), 0)
        self.insert(statement)
        self.assertEqual(writers.process.wait(PATIENCE), 0, writers.log())
        self.until(lambda: self.column("SELECT count(*) FROM joined") >= [count], "all orders are joined")
        self.assertEqual(self.column("SELECT count(*), count(DISTINCT id), count(*) FILTER (WHERE found = id) FROM joined"), [count] * 3)

    def test_orders_written_just_after_their_customers_find_them(self):
        self.join_fresh_customers(20_000)

    @long_test
    def test_100000_orders_find_their_customers(self):
        self.join_fresh_customers(100_000)


if __name__ == "__main__":
    unittest.main(verbosity=2)
