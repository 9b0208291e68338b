"""What a continuous query makes of members that nobody has declared: empty cells, misspelt names, and names that aliases hide."""
import unittest

from sql_world import SqlWorld
from tier import long_test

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

    @long_test
    def test_a_continuous_search_for_empty_text_finds_it(self):
        self.load()
        self.insert("INSERT INTO out SELECT id, amount * 2 AS twice FROM t WHERE length(amount) = 0")
        self.assertEqual(self.await_written("out", 1)[0][1], {"id": "2", "twice": None})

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

    def check_counts(self, key, expected):
        topic = f"out{len(self.workers)}"
        worker = self.insert(f"INSERT INTO {topic} SELECT count(*) FROM t GROUP BY {key}")
        self.until(lambda: sorted(row["count"] for row in dict(self.written(topic)).values()) == expected, f"{key} has {expected}")
        self.assertEqual((worker.stop(), "warning" in worker.log()), (0, False), worker.log())

    def test_a_join_of_tables_does_not_take_codes_for_numbers(self):
        self.table("a", [("1", {"v": "1.1"}), ("2", {"v": "2.0.1"})])
        self.table("b", [("1", {"v": "1.10"})])
        self.fails(1, "(?s)the numbers in b.v are matched with a.v.*::text", "sql", "INSERT INTO out SELECT a.v FROM a JOIN b ON a.v = b.v")
        self.insert("INSERT INTO out SELECT b.v FROM a LEFT JOIN b ON a.v::text = b.v::text")
        self.assertEqual(dict(self.await_written("out", 2)), {"1": {"v": None}, "2": {"v": None}})

    @long_test
    def test_a_continuous_query_groups_the_spellings_of_a_time_together(self):
        for key, counts in ("at", [1, 1, 2]), ("at::timestamptz", [1, 1, 2]), ("at::text", [1, 1, 1, 1]):
            self.check_counts(key, counts)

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

    def test_a_continuous_query_groups_the_spellings_of_a_number_together(self):
        for key, counts in ("price", [1, 1, 2]), ("price::numeric", [1, 1, 2]), ("price::text", [1, 1, 1, 1]), ("label", [1, 1, 1, 1]):
            self.check_counts(key, counts)


class Names(SqlWorld):
    def test_a_similar_topic_is_named(self):
        self.stream("pageViews", [{}])
        ended = self.fails(4, "did you mean pageViews", "sql", "SELECT count(*) FROM pageviews")
        self.assertEqual(self.column("SELECT count(*) FROM " + ended.err.decode().partition("try: write ")[2]), [1])

    def test_an_alias_does_not_silently_hide_a_member_in_group_by(self):
        self.stream("sales", [{"shop": "Porto", "region": "north"}, {"shop": "Braga", "region": "north"}])
        self.fails(1, "(?s)'shop' in GROUP BY is both an alias.*position", "sql",
                   "INSERT INTO out SELECT region AS shop FROM sales GROUP BY shop, region")


if __name__ == "__main__":
    unittest.main(verbosity=2)
