"""What a query makes of members that nobody has declared: empty cells, misspelt names, and names that aliases hide."""
import re
import unittest
from decimal import Decimal

from sql_world import SqlWorld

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

    def test_a_continuous_query_goes_by_its_statement(self):
        self.load()
        self.insert("INSERT INTO out SELECT *, amount IS NULL AS unknown, amount * 2 AS twice FROM t")
        self.assertEqual(self.await_written("out", 3)[1][1],
                         {"id": "2", "amount": None, "note": "7", "paid": "", "unknown": True, "twice": None})


class Names(SqlWorld):
    def test_a_slip_fails_and_its_remedies_work(self):
        self.stream("t", [{"id": 1}] * 1500)
        self.put("t", [('{"shopId":1}', {"status": 1, "amount": 5, "deviceInfo": {"osName": "x"}, "items": [{"qty": 1}], "line1": "a",
                                         "Größe": 1, "at": "2026-01-05"})])
        for slip in ("Status", "amont", "amuont", "deviceInfo.osname", "deviceinfo.os_name", "items[0].qyt", "_key.shop_id", "GRÖßE"):
            with self.subTest(slip):
                ended = self.fails(1, "no record of t has the member", "sql", f"SELECT count({slip}) FROM t")
                right = re.search(r"try: write (\S+);", ended.err.decode())[1]
                self.assertEqual((ended.out, self.column(f"SELECT count({right}) FROM t")), (b"", [1]))
                self.assertEqual(self.column(f"SELECT count({slip}) FROM t WHERE {slip} IS NULL"), [0])
                self.assertEqual(self.column(f"SELECT count(coalesce({slip}, {right})) FROM t"), [1])
        for absent in ("discount", "line2", "ip", "deviceinfo.model"):
            self.assertIn(b"is NULL so far", self.ok("sql", f"SELECT count({absent}) FROM t").err)
        self.fails(1, "write at;", "sql", "SELECT count(*) FROM t WHERE amount > 0 GROUP BY tumble(At, '1 day')")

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


if __name__ == "__main__":
    unittest.main()
