"""What a query makes of members that nobody has declared: empty cells, misspelt names, and names that aliases hide."""
import re
import unittest
from decimal import Decimal

from sql_world import SqlWorld
from tier import is_short_tier, long_test

ORDERS = b"id,amount,note,paid\n1,5,,t\n2,,7,\n3,200,gift,f\n"


class EmptyCells(SqlWorld):
    def load(self, topic="t", *flags):
        self.stream(topic)
        return self.ok("produce", topic, "-f", "csv", *flags, stdin=ORDERS).err.decode()

    def test_produce_keeps_them_and_names_the_flag(self):
        self.assertRegex(self.load(), "line 3: column 'amount' .*-Z ''")
        self.assertEqual(self.written("t")[1][1]["amount"], "")
        self.assertNotIn("warning", self.load("nulls", "-Z", ""))
        self.assertIsNone(self.written("nulls")[1][1]["amount"])

    def test_they_are_null_among_numbers_unless_compared_with_empty_text(self):
        self.load()
        for statement, expected in (
                ("id FROM t WHERE amount IS NOT NULL ORDER BY amount DESC NULLS LAST LIMIT 1", ["3"]),
                ("count(amount), sum(amount), avg(amount) FROM t", [2, 205, Decimal("102.5")]),
                ("CASE WHEN amount < 100 THEN 's' WHEN amount IS NULL THEN 'none' ELSE 'l' END FROM t", ["s", "none", "l"]),
                ("count(DISTINCT amount), count(note), count(paid) FROM t", [2, 3, 3]),
                ("count(paid), count(*) FILTER (WHERE paid) FROM t", [2, 1]), ("note FROM t WHERE id < 3 LIMIT 1", [""]),
                ("coalesce(note, amount) + 1 FROM t WHERE id = 1", [6]), ("* FROM t WHERE id = 2", ["2", None, "7", ""]),
                ("id FROM t WHERE amount = '' OR amount > 100", ["2", "3"]), ("amount FROM t WHERE trim(amount) IN ('')", [""]),
                ("CASE amount WHEN '' THEN 0 ELSE amount END FROM t", [5, 0, 200])):
            with self.subTest(statement):
                self.assertEqual(self.column("SELECT " + statement), expected)

    def test_all_records_of_a_stream_decide_and_the_latest_of_a_table(self):
        self.stream("t", [{"a": "", "b": {"c": ""}, "d": ""}] + [{"a": "1", "b": {"c": "2026-01-05"}}] * 30_000 + [{"a": "x"}])
        self.assertEqual(self.column("SELECT a, b.c, d FROM t LIMIT 1"), ["", None, ""])
        self.assertIn(b"::numeric", self.ok("sql", "SELECT count(d) FROM t").err)
        self.assertEqual(self.column("SELECT count(d::numeric) FROM t"), [0])
        self.table("rows", [("1", {"n": ""}), ("2", {"n": "old"}), ("3", {"n": "gone"}), ("2", {"n": "4"}), ("3", None)], 2)
        self.assertEqual(self.column("SELECT count(n) FROM rows"), [1])
        self.assertEqual(self.column("SELECT count(*) FROM rows a JOIN rows b USING (n)"), [1])

    @long_test
    def test_a_search_for_empty_text_finds_it_however_it_is_written(self):
        self.load()
        for condition in ("length(amount) = 0", "length(trim(amount)) < 1", "NOT length(amount) > 0", r"amount ~ '^\s*$'",
                          "amount !~ '.'", "amount NOT LIKE '_%'", "amount || 'x' = 'x'", "nullif(length(amount), 0) IS NULL AND id > 1",
                          "CASE length(amount) WHEN 0 THEN true END", "length(amount::text) = 0 OR amount > 1000"):
            with self.subTest(condition):
                self.assertEqual(self.column("SELECT id, amount FROM t WHERE " + condition), ["2", ""])
        self.insert("INSERT INTO out SELECT id, amount * 2 AS twice FROM t WHERE length(amount) = 0")
        self.assertEqual(self.await_written("out", 1)[0][1], {"id": "2", "twice": None})

    def test_other_uses_as_text_warn_and_both_remedies_work(self):
        self.load()
        for rest, expected, warns in (("", [], True), (" OR amount IS NULL", ["2"], False), (" OR amount = ''", ["2"], False)):
            ended = self.ok("sql", "--output", "csv", "SELECT id FROM t WHERE amount !~ '^[0-9]+$'" + rest)
            self.assertEqual((ended.out.decode().split()[1:], b"find it with IS NULL" in ended.err), (expected, warns))

    @long_test
    def test_a_search_that_keeps_them_among_numbers_warns_and_both_remedies_work(self):
        self.load()
        for test, count, warns in ("length(amount) = 0", 3, True), ("amount IS NULL", 2, False), ("trim(amount) = ''", 3, False):
            ended = self.ok("sql", "--output", "csv", f"SELECT sum(amount), count(amount), count(*) FILTER (WHERE {test}) FROM t")
            self.assertEqual((ended.out.split()[1], b"IS NULL in place of that test" in ended.err), (b"205,%d,1" % count, warns))

    def test_a_reset_leaves_no_empty_key_beside_null(self):
        """The record of its stages stands in for a query that began under the first rules."""
        self.load()
        self.table("sql-out.topology", [("#stages", {"version": 1, "stages": [{"inputs": ["t"], "outputs": []}], "statement": "1"})])
        query = "INSERT INTO out SELECT amount, sum(amount) FROM t GROUP BY amount"

        def keys_after(count):
            worker = self.insert(query)
            keys = [key for key, _ in self.await_written("out", count)]
            self.assertEqual(worker.stop(), 0)
            self.ok("streams", "reset", "sql-out", "--yes")
            return keys, worker.log()
        self.assertIn('{"amount":""}', keys_after(3)[0])
        refused = self.insert(query)
        self.until(lambda: refused.process.poll() is not None or len(self.written("out")) > 3, "the query decides")
        self.assertRegex(refused.log(), '{"amount":""}(?s:.*)pessoa topic delete out --yes')
        self.assertEqual(len(self.written("out")), 3)
        self.insert(query.replace("out", "another", 1))
        self.await_written("another", 3)
        self.ok("topic", "delete", "out", "--yes")
        keys, said = keys_after(3)
        self.assertEqual((set(keys), "earlier result" in said), ({'{"amount":"5"}', '{"amount":null}', '{"amount":"200"}'}, False))
        self.assertIn("out has earlier results", keys_after(6)[1])

    def test_a_continuous_query_goes_by_its_statement(self):
        self.load()
        self.insert("INSERT INTO out SELECT *, amount IS NULL AS unknown, amount * 2 AS twice FROM t")
        self.assertEqual(self.await_written("out", 3)[1][1],
                         {"id": "2", "amount": None, "note": "7", "paid": "", "unknown": True, "twice": None})


class Spellings(SqlWorld):
    def setUp(self):
        super().setUp()
        self.stream("t")
        self.ok("produce", "t", "-f", "csv", stdin=b"id,qty,price,version,zip,label,at\n"
                b"1,5,5.00,1.1,07,5,2026-01-05\n2,5,5,1.10,7,5.00,2026-01-05T01:00:00+01:00\n3,0,0.00,1.2,7,n/a,2026-01-06\n4,1,,1.2,7,,\n")

    def test_numbers_and_times_match_by_value_and_keep_their_text(self):
        self.table("prices", [("a", {"price": "5.0", "at": "2026-01-05 00:00:00"})])
        for statement, expected in (
                ("price, count(*) FROM t GROUP BY price ORDER BY price", ["0.00", 1, "5.00", 2, None, 1]),
                ("DISTINCT price FROM t", ["5.00", "0.00", None]), ("id FROM t WHERE qty = price", ["1", "2", "3"]),
                ("id FROM t WHERE price IS DISTINCT FROM qty", ["4"]), ("id FROM t WHERE price = label", []),
                ("count(DISTINCT price), count(DISTINCT at), count(DISTINCT zip), count(DISTINCT label) FROM t", [2, 2, 2, 4]),
                ("count(DISTINCT coalesce(price, '0.00')), count(DISTINCT coalesce(at, '2026-01-06')) FROM t", [2, 2]),
                ("t.id, p.price FROM t JOIN prices p USING (price, at)", ["1", "5.0", "2", "5.0"]),
                ("id FROM t WHERE version = '1.10'", ["2"])):
            with self.subTest(statement):
                self.assertEqual(self.column("SELECT " + statement), expected)
        self.stream("fine", [{"at": f"2026-01-05T00:00:00.00000000{digit}Z"} for digit in "12"])
        self.assertEqual(self.column("SELECT count(DISTINCT at) FROM fine"), [2])

    def test_a_doubt_draws_a_warning_whose_remedies_work(self):
        for statement, expected, warning in (
                ("count(DISTINCT version) FROM t", 2, "cast it with ::text"), ("count(DISTINCT version::text) FROM t", 3, None),
                ("count(DISTINCT version::numeric) FROM t", 2, None), ("count(*) FROM t WHERE price = '5'", 1, "without quotes"),
                ("count(*) FROM t WHERE price = 5", 2, None)):
            ended = self.ok("sql", "--output", "csv", "SELECT " + statement)
            self.assertEqual(ended.out.split()[1], b"%d" % expected, statement)
            self.assertRegex(ended.err.decode(), warning or r"\A(?s:(?!warning).)*\Z")

    def check(self, statement, expected, warning=None):
        with self.subTest(statement):
            ended = self.ok("sql", "--output", "csv", "SELECT " + statement)
            self.assertEqual(ended.out.decode().split()[1:], expected)
            self.assertRegex(ended.err.decode(), warning or r"\A(?s:(?!warning).)*\Z")

    @long_test
    def test_the_alternatives_of_a_choice_are_judged_together(self):
        self.stream("v", [{"ver": each, "n": n} for each, n in (("1.0", "1"), ("1.0", "1"), (None, None), ("2.0.1", "2"))])
        for choice in "coalesce(ver, '1.0')", "CASE WHEN ver IS NULL THEN '1.0' ELSE ver END":
            self.check(f"count(DISTINCT {choice}) FROM v", ["2"])
            self.check(f"DISTINCT {choice} FROM v", ["1.0", "2.0.1"])
            self.check(f"count(*) FROM v GROUP BY {choice} ORDER BY 1", ["1", "3"])
        self.check("count(DISTINCT coalesce(n, '1.0')) FROM v", ["2"], "with ::text")
        self.check("count(DISTINCT coalesce(n::text, '1.0')) FROM v", ["3"])
        self.stream("s")
        self.ok("produce", "s", "-f", "csv", stdin=b"sale,price\n5.00,6.00\n,5.00\n,n/a\n")
        self.check("count(DISTINCT coalesce(sale, price)) FROM s", ["2"], "sale are matched as text")
        self.check("count(DISTINCT coalesce(sale::text, price)) FROM s", ["2"], r"\A(?s:(?!matched as text).)*\Z")

    @long_test
    def test_members_that_are_compared_are_judged_together(self):
        for topic, codes in ("rooms", "1.10 1.11 2.10"), ("short", "1.1 2.1"), ("o", "1.1 1.10"), ("c", "1.1 1.10 2.0.1"):
            self.table(topic, [(each, {"v": each}) for each in codes.split()])
        for a, b in ("rooms", "short"), ("short", "rooms"):
            self.check(f"count(*) FROM {a} a JOIN {b} b ON a.v = b.v", ["2"], "with ::text if they do")
            self.check(f"count(*) FROM {a} a JOIN {b} b ON a.v::text = b.v::text", ["0"])
            self.check(f"count(*) FROM {a} a JOIN {b} b ON a.v::numeric = b.v::numeric", ["2"])
        for join in "o JOIN c ON o.v = c.v", "c JOIN o USING (v)":
            self.check(f"o.v, c.v AS w FROM {join} ORDER BY o.v::text", ["1.1,1.1", "1.10,1.10"], "matched as text")

    @long_test
    def test_text_that_only_looks_like_its_constant_or_sorts_wrongly_is_reported(self):
        self.stream("p", [{"day": "2026-01-05", "span": span, "t": t, "code": "ab   "}
                          for span, t in (("10 days", "09:30:00"), ("2 days", "10:00:00"))])
        for statement, error in (
                ("count(*) FROM p WHERE day = '2026-1-5'", "is a time, and '2026-1-5' is not"),
                ("count(*) FROM p WHERE day NOT IN ('20260105')", "is a time, and '20260105' is not"),
                ("count(*) FROM p WHERE span > '3 days'", "::interval"),
                ("length(max(span)) FROM p", "::interval"), ("t FROM p ORDER BY span LIMIT 1", "::interval"),
                ("count(*) FROM p WHERE t = '09:30'", "::interval"), ("count(*) FROM p WHERE t <= '10:00'", "::interval")):
            self.fails(1, error, "sql", "SELECT " + statement)
        for statement, expected, warning in (
                ("count(*) FROM p WHERE day = '2026-01-05' AND day <> 'never'", "2", None),
                ("count(*) FROM p WHERE span::interval > '3 days'", "1", None),
                ("count(*) FROM p WHERE t::interval <= '10:00'", "2", None), ("max(t) FROM p WHERE t <= '10:00:00'", "10:00:00", None),
                ("count(*) FROM p WHERE code = 'ab'", "0", "trim"), ("count(*) FROM p WHERE trim(code) = 'ab'", "2", None)):
            self.check(statement, [expected], warning)
        self.stream("plain", [{"x": each} for each in ("27 inch monitor", "2 year warranty", "09:30", "5m")])
        self.check("min(x) FROM plain", ["09:30"])
        self.stream("long", [{"x": "1 year 2 mons 3 days"}])
        self.fails(1, "ordered as text", "sql", "SELECT min(x) FROM long")
        self.check("length(min(x::text)) FROM long", ["20"])

    def test_a_join_of_tables_warns_if_it_takes_codes_for_numbers(self):
        self.table("a", [("1", {"v": "1.1"}), ("2", {"v": "2.0.1"})])
        self.table("b", [("1", {"v": "1.10"})])
        self.await_log(self.insert("INSERT INTO out SELECT a.v FROM a JOIN b ON a.v = b.v"), "not all such text is a number")

    @long_test
    def test_times_without_a_zone_draw_the_notice(self):
        self.check("count(DISTINCT at) FROM t", ["2"], "read as UTC")

    @long_test
    def test_a_continuous_query_groups_the_spellings_of_a_time_together(self):
        for topic, key, count in ("plain", "at", 3), ("times", "at::timestamptz", 3), ("texts", "at::text", 4):
            worker = self.insert(f"INSERT INTO {topic} SELECT count(*) FROM t GROUP BY {key}")
            self.assertEqual(len(dict(self.await_written(topic, 4))), count)
            self.assertEqual((worker.stop(), "times in several forms" in worker.log()), (0, False))

    def test_a_continuous_query_joins_them_as_one_value(self):
        spellings = "2026-01-05T00:00:00Z", "2026-01-05T01:00:00+01:00"
        self.stream("s", [{"at": each} for each in spellings])
        self.stream("r", [{"at": "2026-01-05 00:00:00+00"}])
        self.table("days", [("1", {"at": "2026-01-05", "name": "Monday"})])
        self.insert("INSERT INTO named SELECT s.at, d.name FROM s LEFT JOIN days d ON d.at = s.at")
        self.insert("INSERT INTO paired SELECT s.at FROM s JOIN r ON r.at = s.at "
                    "AND r._time BETWEEN s._time AND s._time + interval '1 hour'", "--grace", "1h")
        self.assertEqual([value for _, value in self.await_written("named", 2)], [{"at": each, "name": "Monday"} for each in spellings])
        self.assertEqual({value["at"] for _, value in self.await_written("paired", 2)}, set(spellings))

    def test_a_continuous_query_keeps_its_keys_and_says_so(self):
        for topic, key, count in ("plain", "price", 4), ("numbers", "price::numeric", 3), ("texts", "price::text", 4):
            worker = self.insert(f"INSERT INTO {topic} SELECT count(*) FROM t GROUP BY {key}")
            self.assertEqual(len(dict(self.await_written(topic, 4))), count)
            self.assertEqual((worker.stop(), "price is matched as text" in worker.log()), (0, topic == "plain"))


class Names(SqlWorld):
    def test_a_slip_fails_and_its_remedies_work(self):
        self.stream("t", [{"id": 1}] * 1500)
        self.put("t", [('{"shopId":1}', {"status": 1, "amount": 5, "deviceInfo": {"osName": "x"}, "items": [{"qty": 1}], "line1": "a",
                                         "Größe": 1, "at": "2026-01-05"})])
        slips = ("Status", "amont", "amuont", "deviceInfo.osname", "deviceinfo.os_name", "items[0].qyt", "_key.shop_id", "GRÖßE")
        for slip in ("Status", "items[0].qyt") if is_short_tier else slips:
            with self.subTest(slip):
                ended = self.fails(1, "no record of t has the member", "sql", f"SELECT count({slip}) FROM t")
                right = re.search(r"try: write (\S+);", ended.err.decode())[1]
                self.assertEqual((ended.out, self.column(f"SELECT count({right}) FROM t")), (b"", [1]))
                self.assertEqual(self.column(f"SELECT count({slip}) FROM t WHERE {slip} IS NULL"), [0])
                self.assertEqual(self.column(f"SELECT count(coalesce({slip}, {right})) FROM t"), [1])
        for absent in ("discount", "line2", "ip", "deviceinfo.model"):
            self.assertIn(b"is NULL so far", self.ok("sql", f"SELECT count({absent}) FROM t").err)
        self.fails(1, "write at;", "sql", "SELECT count(*) FROM t WHERE amount > 0 GROUP BY tumble(At, '1 day')")

    @long_test
    def test_advice_quotes_keywords_and_uses_aliases(self):
        self.stream("t", [{"id": 1, "order": {"end": 2}, "user": 3}])
        self.table("group", [("1", {"id": 1})])
        for status, statement, wrong, advice, expected in (
                (1, "SELECT {} FROM t", "ordre.end", r"write (\S+);", [2]), (1, "SELECT {} FROM t", "usre", r"write (\S+);", [3]),
                (2, "SELECT {} FROM t GROUP BY id", '"user"', r"write (min\S+)", [3]),
                (2, 'SELECT {} FROM t a JOIN "group" USING (id) GROUP BY id', "a.user", r"write (min\S+)", [3]),
                (2, 'SELECT {} FROM t JOIN "group" ON t.id = "group".id', "id", r"write t.id or (\S+)", [1]),
                (2, 'SELECT t.id FROM t JOIN t "left" ON t.id = "left".id {}', "", r"add to ON: (.*?);", [1])):
            with self.subTest(statement):
                right = re.search(advice, self.fails(status, advice, "sql", statement.format(wrong)).err.decode())[1]
                self.assertEqual(self.column(statement.format(right)), expected)

    @long_test
    def test_a_limit_neither_hides_a_slip_nor_invents_one(self):
        self.stream("t", [{"userId": 1}, {"userid": 2}])
        self.assertEqual(self.column("SELECT userid FROM t LIMIT 1"), [None])
        self.fails(1, "write userId", "sql", "SELECT UserID FROM t LIMIT 1")
        self.table("people", [("1", {"id": 1})])
        self.fails(1, "of people has the member ID", "sql", "SELECT count(*) FROM t JOIN people p ON p.ID = t.userId")

    def test_a_similar_topic_is_named(self):
        self.stream("pageViews", [{}])
        ended = self.fails(4, "did you mean pageViews", "sql", "SELECT count(*) FROM pageviews")
        self.assertEqual(self.column("SELECT count(*) FROM " + ended.err.decode().partition("try: write ")[2]), [1])

    def test_an_alias_does_not_silently_hide_a_member_in_group_by(self):
        self.stream("sales", [{"shop": "Porto", "region": "north"}, {"shop": "Braga", "region": "north"}])
        self.assertEqual(self.column("SELECT region AS shop, count(*) FROM sales GROUP BY shop, region"), ["north", 1] * 2)
        self.assertIn(b"choose another alias", self.ok("sql", "SELECT region AS shop FROM sales GROUP BY shop").err)
        self.assertEqual(self.column("SELECT min(region) AS area FROM sales GROUP BY shop"), ["north"] * 2)
        for keys in ("area", "area, region"):
            ended = self.ok("sql", f"SELECT region AS area FROM sales GROUP BY {keys}")
            self.assertEqual((ended.out, ended.err), (b"area\nnorth\n", b"1 row\n"))
        self.await_log(self.insert("INSERT INTO out SELECT region AS shop FROM sales GROUP BY shop, region"), "choose another alias")

    def test_using_finds_its_member_among_several_topics(self):
        for topic, row in (("a", {"x": 1, "y": 2, "id": 1}), ("b", {"x": 1, "id": 2}), ("c", {"y": 2, "id": 1, "z": 3})):
            self.table(topic, [("1", row)])
        join = "SELECT x FROM a JOIN b USING (x) JOIN c "
        ended = self.ok("sql", join + "USING (y)")
        self.assertEqual((ended.out, ended.err), (b"x\n1\n", b"1 row\n"))
        self.assertIn(b"nothing matches c", self.ok("sql", join + "USING (z)").err)
        self.fails(1, "USING is ambiguous.*with ON", "sql", join + "USING (id)")
        self.assertEqual(self.column(join + "ON c.id = a.id"), [1])
        for item, key in ("y", "y"), ("a.y", "y"), ("y", "a.y"), ("a.y + 0", "y"):
            self.assertEqual(self.column(f"SELECT {item}, count(*) FROM a JOIN b USING (x) JOIN c USING (y) GROUP BY {key}"), [2, 1])


if __name__ == "__main__":
    unittest.main(verbosity=2)
