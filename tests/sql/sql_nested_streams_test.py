"""Continuous queries over streams with WITH, unnest and UNION ALL take one record at a time, and equal their SELECT."""
import json
import random
import re
import unittest
from datetime import UTC, datetime, timedelta

from table_world import TableWorld

START = datetime(2026, 1, 5, 10, tzinfo=UTC)
STATELESS = [
    "SELECT id, unnest(tags) AS tag FROM orders",
    "WITH large AS (SELECT id, shop, cents * 2 AS twice FROM orders WHERE cents > 300) SELECT id, twice FROM large WHERE shop <> 'Faro'",
    "SELECT id, cents FROM orders WHERE cents < 500 UNION ALL SELECT -id, 0 FROM orders UNION ALL SELECT id, -cents FROM refunds",
    "SELECT o.id, tag, n, l.label FROM orders o LEFT JOIN unnest(o.tags) WITH ORDINALITY AS t(tag, n) ON true "
    "LEFT JOIN labels l ON l.tag = t.tag AND l.label <> 'hidden'",
    "SELECT o.id, l.label FROM orders o, unnest(o.tags) AS tag, labels l WHERE l.tag = tag.tag",
]
GROUPED = [
    "SELECT tag, count(*) AS n, sum(o.cents) AS total FROM orders o, unnest(o.tags) AS tag GROUP BY tag HAVING count(*) > 2",
    "SELECT shop, total * 2 AS twice FROM (SELECT shop, sum(cents) AS total FROM (SELECT shop, cents FROM orders UNION ALL "
    "SELECT shop, -cents FROM refunds) s GROUP BY shop) t WHERE shop <> 'Beja'",
    "WITH tagged AS (SELECT unnest(tags) AS tag FROM orders) "
    "SELECT l.label, count(*) AS n FROM tagged t JOIN labels l ON l.tag = t.tag GROUP BY 1",
]


def at(seconds):
    return (START + timedelta(seconds=seconds)).isoformat()


def in_order(rows):
    return sorted(rows, key=lambda row: json.dumps(row, default=str))


class NestedStreams(TableWorld):
    def setUp(self):
        super().setUp()
        self.random = random.Random(1)
        self.stream("orders", self.events(0), 3)
        self.ok("topic", "alter", "orders", "-c", "retention.ms=30d")
        self.stream("refunds", self.events(1000), 3)
        self.table("labels", [(tag, {"tag": tag, "label": label}) for tag, label in (("a", "first"), ("b", "hidden"), ("c", "first"))])

    def events(self, first):
        return [{"id": first + i, "shop": self.random.choice(["Porto", "Faro", "Beja"]), "cents": self.random.randrange(1000),
                 "tags": self.random.sample("abcd", self.random.randrange(4)), "at": at(first % 1000 + i)} for i in range(40)]

    def await_rows(self, read, wanted):
        def difference():
            self.check_running()
            found = in_order(read())
            return found != in_order(wanted) and f"{found} differs from {in_order(wanted)}"

        self.wait(difference)

    def test_they_equal_their_select_through_a_restart(self):
        statements = {f"out{i}": each for i, each in enumerate(STATELESS + GROUPED)}
        for turn in range(2):
            workers = [self.insert(f"INSERT INTO {topic} {each}") for topic, each in statements.items()]
            for topic, each in statements.items():
                def read():
                    records = self.written(topic)
                    return [value for value in dict(records).values() if value] if each in GROUPED else [value for _, value in records]

                with self.subTest(each, turn=turn):
                    self.await_rows(read, self.select(each))
            self.end(workers)
            self.produce("orders", self.events(100))
            self.produce("refunds", self.events(1100))
        self.assertIn("no row in table labels", self.ok("consume", "sql-out4.dead", "-n", "1", "-f", "json").out.decode())

    def test_records_that_give_no_row_close_a_window(self):
        self.stream("clicks", [{"page": "a", "tags": ["x", "y"], "time": at(1)}, {"page": "b", "tags": ["x"], "time": at(2)},
                               {"page": "robot", "tags": ["x"], "time": at(3)}])
        self.insert("INSERT INTO minutes WITH real AS (SELECT tags, time AS at FROM clicks WHERE page <> 'robot') "
                    "SELECT tag, window_start, count(*) AS n FROM real, unnest(tags) AS tag GROUP BY tag, tumble(at, '1 minute')",
                    "--grace", "0s")
        self.produce("clicks", [{"page": "robot", "tags": [], "time": at(61)}])
        start = "2026-01-05T10:00:00Z"
        self.assertEqual([value for _, value in self.await_written("minutes", 2)],
                         [{"tag": "x", "window_start": start, "n": 2}, {"tag": "y", "window_start": start, "n": 1}])
        self.produce("clicks", [{"page": "a", "tags": ["x"], "time": at(4)}])
        self.assertEqual(self.await_written("sql-minutes.dead", 1)[0][1]["time"], at(4))

    def test_a_bad_element_makes_its_whole_record_bad(self):
        self.stream("lists", [{"ns": [1, 2]}, {"ns": [3, "x"]}, {"ns": [4]}])
        statement = "INSERT INTO doubled SELECT n * 2 AS n FROM lists, unnest(ns) AS n"
        self.assertIn("offset 1", self.run_command("sql", statement).err.decode())
        self.insert(statement, "--on-bad-record", "skip")
        self.assertEqual([value["n"] for _, value in self.await_written("doubled", 3)], [2, 4, 8])

    def test_a_changed_column_does_not_continue_the_groups(self):
        statement = "INSERT INTO shops WITH s AS (SELECT {} AS shop FROM orders) SELECT shop, count(*) AS n FROM s GROUP BY shop"
        worker = self.insert(statement.format("shop"))
        self.await_written("shops", 3)
        self.end([worker])
        refused = self.run_command("sql", statement.format("id"))
        self.assertEqual(refused.status, 1)
        self.assertIn("does not fit the state", refused.err.decode())

    def test_other_forms_need_all_records_and_the_error_has_two_statements_for_that(self):
        select = "SELECT shop, count(DISTINCT orders.cents) AS prices FROM orders GROUP BY shop"
        refused = self.run_command("sql", f"INSERT INTO prices {select}")
        self.assertNotEqual(refused.status, 0)
        creation, copy, view = re.search(r"copy, with pessoa (.*) and these two statements: (.*?); (.*)", refused.err.decode()).groups()
        self.ok(*creation.split())
        self.insert(copy)
        self.insert(view)
        self.await_rows(lambda: dict(self.written("prices")).values(), self.select(select))


if __name__ == "__main__":
    unittest.main(verbosity=2)
