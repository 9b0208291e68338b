"""AS _key, AS _value and AS _time in an INSERT, the results of open windows, and the end of a query."""
import json
import subprocess
import unittest
from pathlib import Path

from sql_world import SqlWorld
from world import BINARY

AT = 1767607200_000
ORDERS = [{"shop": "Porto", "n": 1, "at": AT}, {"shop": 7, "n": 2, "at": AT + 1000}, {"shop": "Porto", "n": 3, "at": AT + 2000}]


class Parts(SqlWorld):
    def records(self, topic, count):
        self.read(topic, count)
        lines = self.ok("consume", topic, "-e", "-f", "json").out.decode().splitlines()
        return [(each["key"], each["value"], each["timestamp"]) for each in map(json.loads, lines)]

    def await_latest(self, topic, expected):
        self.until(lambda: dict(self.written(topic)) == expected, f"{topic} has {expected}")

    def test_a_stream_gets_other_keys_and_times_and_keeps_all_records(self):
        self.stream("orders", [*ORDERS, {"shop": None, "n": 4, "at": "2026-01-05 10:00:03Z"}])
        self.insert("INSERT INTO out SELECT n, shop AS _key, at AS _time FROM orders")
        self.assertEqual(self.records("out", 4), [("Porto", '{"n":1}', AT), ("7", '{"n":2}', AT + 1000), ("Porto", '{"n":3}', AT + 2000),
                                                  (None, '{"n":4}', AT + 3000)])
        self.insert("INSERT INTO whole SELECT *, shop AS _key FROM orders WHERE n < 4")
        self.assertEqual(self.await_written("whole", 3), [(str(each["shop"]), each) for each in ORDERS])

    def test_a_value_need_not_be_json(self):
        self.stream("log", ["INFO up", "ERROR down"])
        self.table("rows", [("a", {"name": "ana"}), ("b", {"name": "bo"}), ("b", None)])
        self.insert("INSERT INTO errors SELECT lower(_value) AS _value FROM log WHERE _value LIKE 'ERROR%'")
        self.insert("INSERT INTO names SELECT upper(name) AS _value FROM rows")
        self.assertEqual((self.read("errors", 1), self.read("names", 1)), ([("", "error down")], [("a", "ANA")]))

    def test_a_group_has_its_key_also_in_its_tombstone(self):
        self.stream("orders", ORDERS)
        self.insert("INSERT INTO out SELECT shop AS _key, sum(n) AS n FROM orders GROUP BY shop HAVING sum(n) < 10")
        self.insert("INSERT INTO total SELECT 'all' AS _key, sum(n) AS n FROM orders")
        self.await_latest("out", {"Porto": {"n": 4}, "7": {"n": 2}})
        self.produce("orders", [{"shop": "7", "n": 10}])
        self.await_latest("out", {"Porto": {"n": 4}, "7": None})
        self.await_latest("total", {"all": {"n": 16}})
        self.assertEqual(self.ok("topic", "list").out.count(b"groups.repartition"), 2)

    def test_a_key_that_two_groups_can_share_makes_a_view(self):
        self.stream("orders", ORDERS)
        self.await_log(self.insert("INSERT INTO out SELECT shop AS _key, count(*) AS c FROM orders GROUP BY shop, n"), "several results")

    def test_null_and_misplaced_parts_are_refused(self):
        self.stream("orders", [{"shop": None, "n": 1}])
        for number, (status, reason, select) in enumerate([
                (1, "_key is NULL", "shop AS _key, count(*) AS c FROM orders GROUP BY shop"),
                (1, "_value is NULL", "shop AS _value FROM orders"), (1, "_time is NULL", "n, shop AS _time FROM orders"),
                (2, "whole value", "shop AS _value, n FROM orders"), (2, "needs a value", "shop AS _key FROM orders"),
                (2, "can set _time", "count(*) AS c, max(n) AS _time FROM orders")]):
            with self.subTest(select):
                self.fails(status, reason, "sql", f"INSERT INTO out{number} SELECT {select}")

    def test_open_windows_give_updates(self):
        self.stream("orders", ORDERS)
        select = "SELECT shop AS _key, sum(n) AS n FROM orders GROUP BY shop, "
        self.insert(f"INSERT INTO out {select} tumble(at, '1 minute')", "--grace", "0s", "--emit", "updates")
        self.assertEqual(self.await_written("out", 3), [("Porto", {"n": 1}), ("7", {"n": 2}), ("Porto", {"n": 4})])
        self.fails(2, "tumble or hop", "sql", "--grace", "0s", "--emit", "updates", f"INSERT INTO other {select} session(at, '1 minute')")
        for results in select, select.replace(" AS _key", ""):
            self.fails(2, "HAVING", "sql", "--grace", "0s", "--emit", "updates",
                       f"INSERT INTO other {results} tumble(at, '1 minute') HAVING sum(n) > 0")

    def test_a_query_of_an_earlier_release_stops_before_its_results_change(self):
        self.stream("orders", ORDERS)
        for reason, select in ("now sets the time", "n, at AS _time FROM orders"), ("no record of orders has", "n, m FROM orders"):
            statement = f"INSERT INTO out SELECT {select}"
            self.produce("orders", [{"n": 1, "m": 1, "at": AT}])
            worker = self.insert(statement)
            self.read("out", 1)
            self.assertEqual(worker.stop(), 0)
            self.pretend_release("sql-out", "0.5")
            self.ok("topic", "truncate", "orders", "--yes")
            self.produce("orders", ORDERS)
            self.fails(1 if "sets" in reason else 2, reason, "sql", statement)
            self.ok("streams", "delete", "sql-out", "--yes")
            self.ok("topic", "delete", "out", "--yes")

    def test_a_refusal_names_the_added_aggregate(self):
        self.stream("orders", ORDERS)
        worker = self.insert("INSERT INTO out SELECT count(*) AS c FROM orders")
        self.read("out", 1)
        self.assertEqual(worker.stop(), 0)
        self.fails(1, r"you have added max\(n\), which", "sql", "INSERT INTO out SELECT count(*) AS c, max(n) AS most FROM orders")

    def test_a_deleted_view_leaves_its_rows_and_frees_its_topic(self):
        self.table("rows", [("a", {"n": 1})])
        view = self.insert("INSERT INTO out SELECT n FROM rows")
        self.read("out", 1)
        self.fails(1, "has workers", "streams", "delete", "sql-out", "--yes")
        self.assertIn(b"query sql-out", self.ok("topic", "owner", "out").out)
        self.assertEqual(view.stop(), 0)
        self.ok("streams", "delete", "sql-out", "--yes")
        self.put("out", [("b", {"n": 2})])
        self.assertEqual(dict(self.written("out")), {"a": {"n": 1}, "b": {"n": 2}})
        self.assertNotIn(b"sql-out", self.ok("topic", "list").out + self.ok("group", "list").out)
        self.fails(4, "no stream application", "streams", "delete", "sql-out", "--yes")

    def test_the_former_flags_are_refused_with_their_sql(self):
        said = self.fails(2, "SQL has replaced", "streams", "run", "app", "--from", "a", "--mean=m=value->>'x'", "-e").err.decode()
        self.assertRegex(said, r"\n +--from: FROM.*\n +-e: a SELECT.*\n +--mean: avg\(x\)")
        self.assertNotIn("--window", said)

    def test_no_program_links_sqlite(self):
        for name in "pessoa", "pessoa-streams", "pessoa-connect":
            needed = subprocess.run(["readelf", "-d", Path(BINARY).with_name(name)], capture_output=True, text=True, check=True).stdout
            self.assertIn("NEEDED", needed)
            self.assertNotIn("sqlite", needed)


if __name__ == "__main__":
    unittest.main()
