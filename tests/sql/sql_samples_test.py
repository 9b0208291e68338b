"""The sample that settles the types of a continuous query's fields, and checks its names and orders."""
import signal
import unittest

from table_world import TableWorld
from tier import long_test
from world import PATIENCE

SETTLED = "a source has its first records"
PRICES = [{"price": "5.00"}, {"price": "5"}, {"price": ""}]
BY_PRICE = "SELECT price, count(*) AS n FROM t GROUP BY price"
MISFIT = "price is 'n/a', but had only numbers or times when the query began; cast it with ::text"
DOLLARS = [{"total": "$9.75"}, {"total": "$4,196.00"}]


class Samples:
    """What holds for a query over a stream and for a view."""

    def create(self, topic, rows=()):
        self.next_key = 0
        (self.table if self.is_view else self.stream)(topic)
        self.add(topic, rows)

    def add(self, topic, rows):
        self.put(topic, [(str(key), row) for key, row in enumerate(rows, self.next_key)])
        self.next_key += len(rows)

    def await_counts(self, expected):
        def difference():
            self.check_running()
            found = sorted((tuple(row.values()) for row in self.results("out").values()), key=str)
            return found != sorted(expected, key=str) and f"out has {found}\n{self.workers[-1].log()}"

        self.wait(difference)

    def await_failure(self, worker):
        worker.is_ended = True
        self.assertEqual(worker.process.wait(PATIENCE), 1, worker.log())
        return worker.log()

    def start_on_nothing(self, statement):
        worker = self.insert(statement)
        self.await_condition("sql-out", "running")
        return worker

    def test_insert_and_select_agree(self):
        self.create("t", [{"price": price, "label": label, "version": version} for price, label, version in (
            ("5.00", "5.00", "1.1"), ("5", "5", "1.10"), ("", "", "1.1"), ("7", "n/a", "2"))])
        for topic, select, count in (("prices", BY_PRICE, 3), ("labels", "SELECT label, count(*) AS n FROM t GROUP BY label", 4),
                                     ("versions", "SELECT version::text AS v, count(*) AS n FROM t GROUP BY 1", 3),
                                     ("rows", "SELECT *, price IS NULL AS a, label IS NULL AS b, price = version AS c FROM t", 4)):
            expected = sorted(self.select(select), key=str)
            self.assertEqual(len(expected), count)
            worker = self.insert(f"INSERT INTO {topic} {select}")
            self.until(lambda: sorted(self.results(topic).values(), key=str) == expected, f"{topic} has {expected}")
            self.end([worker])
            self.assertNotIn("warning", worker.log())

    def test_values_stay_values_through_a_restart_and_other_text_is_bad(self):
        self.create("t", PRICES)
        statement = "INSERT INTO out " + BY_PRICE
        worker = self.insert(statement, "--on-bad-record", "dead-letter")
        self.await_counts([("5.00", 2), (None, 1)])
        self.end([worker], signal.SIGKILL)
        self.add("t", [{"price": "n/a"}, {"price": "5.0"}, {"price": ""}])
        self.assertEqual(len(self.select(BY_PRICE)), 5)  # a new sample finds text
        self.insert(statement, "--on-bad-record", "dead-letter")
        self.await_counts([("5.00", 3), (None, 2)])
        self.assertEqual(len(self.await_written("sql-out.dead", 1)), 1)
        self.assertIn(MISFIT, self.ok("consume", "sql-out.dead", "-o", "start", "-e", "-f", "json").out.decode())

    def test_text_stays_text_when_its_record_is_gone(self):
        self.create("t", [{"price": "n/a"}, *PRICES])
        statement = "INSERT INTO out " + BY_PRICE
        worker = self.insert(statement)
        self.await_counts([("n/a", 1), ("5.00", 1), ("5", 1), ("", 1)])
        self.end([worker])
        if self.is_view:
            self.put("t", [("0", None)])
        else:
            self.ok("topic", "truncate", "t", "--yes")
        self.add("t", PRICES)
        self.assertEqual(len(self.select(BY_PRICE)), 2)  # a new sample finds values
        self.insert(statement)
        self.await_counts([("n/a", 1)] * (not self.is_view) + [("5.00", 2), ("5", 2), ("", 2)])

    def test_the_first_record_of_an_empty_input_settles_the_types(self):
        self.create("t")
        statement = "INSERT INTO out " + BY_PRICE
        worker = self.start_on_nothing(statement)
        self.add("t", PRICES[:1])
        self.await_counts([("5.00", 1)])
        self.assertNotRegex(worker.log(), "warning|another statement")
        self.end([worker], signal.SIGKILL)
        self.add("t", [*PRICES[1:], {"price": "n/a"}])
        self.insert(statement, *self.skipping_flags)
        self.check_misfit_after([("5.00", 2), (None, 1)])

    def test_the_first_row_of_an_empty_joined_table_settles_its_types(self):
        self.create("t", [{"id": 1}])
        self.table("offers")
        self.insert("INSERT INTO out SELECT o.price, count(*) AS n FROM t LEFT JOIN offers o ON o.id = t.id WHERE t.id > 1 GROUP BY 1")
        self.await_groups({"sql-out": 1})
        self.put("offers", [("2", {"id": 2, "price": "5.00"})])
        self.add("t", [{"id": 2}])
        self.await_counts([("5.00", 1)])
        self.put("offers", [("3", {"id": 3, "price": "5"}), ("4", {"id": 4, "price": ""})])
        self.add("t", [{"id": 3}, {"id": 4}])
        self.await_counts([("5.00", 2), (None, 1)])

    def test_unknown_names_and_wrong_orders_fail_before_anything_is_written(self):
        self.create("t", [{**row, "span": "2 days", "day": "2026-01-05", "label": label, "price": "5.00"}
                          for row, label in zip(DOLLARS, ("5", "n/a"))])
        for select, error in (("totl FROM t", "no record of t has the member totl, but some have total"),
                              ("discount FROM t", "no record of t has the member discount"),
                              ("total FROM t WHERE total > '$5.00'", r"(?s)total has amounts such as '\$9.75'.*::numeric"),
                              ("max(span) AS m FROM t", "(?s)span has the text '2 days'.*::interval"),
                              ("day FROM t WHERE day <> '5.1.2026'", "is a time, and '5.1.2026' is not"),
                              ("price FROM t WHERE price = label", "the numbers in price are matched with label"),
                              ("day AS label FROM t GROUP BY label", "'label' in GROUP BY is both an alias")):
            with self.subTest(select):
                self.fails(1, error, "sql", "SELECT " + select)
                self.fails(1, error, "sql", "INSERT INTO out SELECT " + select)
                self.assertEqual(self.written("out"), [])

    def test_an_empty_input_has_its_names_and_orders_checked_at_its_first_record(self):
        self.create("t")
        workers = {}
        for topic, select, error in (("typo", "totl FROM t", "member totl, but some have total"),
                                     ("ordered", "total FROM t WHERE total > '$10.00'", "total has amounts such as")):
            workers[topic, error] = self.insert(f"INSERT INTO {topic} SELECT {select}")
            self.await_condition(f"sql-{topic}", "running")
        self.add("t", DOLLARS)
        for (topic, error), worker in workers.items():
            self.assertIn(error, self.await_failure(worker))
            self.assertEqual(self.written(topic), [])

    def test_a_changed_statement_has_its_orders_checked(self):
        self.create("t", DOLLARS)
        statement = "INSERT INTO out SELECT total, count(*) AS n FROM t {} GROUP BY 1"
        worker = self.insert(statement.format(""))
        self.await_written("out", 2)
        self.end([worker])
        self.add("t", DOLLARS)
        self.fails(1, "total has amounts such as", "sql", statement.format("WHERE total > '$5.00'"))
        self.assertEqual(len(self.written("out")), 2)

    def test_a_preview_of_an_empty_input_checks_its_names_at_the_first_record(self):
        """A preview cannot be seen to wait, so the INSERT gives it the time to start."""
        self.create("t")
        wrong, right = (self.insert(f"SELECT {name}, count(*) AS n FROM t GROUP BY 1", "--follow") for name in ("prce", "price"))
        self.insert("INSERT INTO out " + BY_PRICE)
        self.await_condition("sql-out", "running")
        self.add("t", PRICES[:1])
        self.await_log(right, '"n":1}')
        self.add("t", PRICES[2:])
        self.await_log(right, '{"price":null,"n":1}')
        self.assertIn("member prce, but some have price", self.await_failure(wrong))

    @long_test
    def test_text_beyond_the_sample_is_bad(self):
        self.create("t", PRICES * 3400 + [{"price": "n/a"}])
        self.insert("INSERT INTO out " + BY_PRICE, *self.skipping_flags)
        self.check_misfit_after([("5.00", 6800), (None, 3400)])


class OfStreams(Samples, TableWorld):
    is_view = False
    skipping_flags = ("--on-bad-record", "skip")

    def check_misfit_after(self, counts):
        self.await_counts(counts)
        self.await_log(self.workers[-1], MISFIT)

    def test_other_text_stops_the_query_unless_a_cast_keeps_it(self):
        self.create("t", PRICES)
        worker = self.insert("INSERT INTO out SELECT price FROM t")
        self.await_counts([("5.00",), ("5",), (None,)])
        self.add("t", [{"price": "n/a"}])
        self.assertIn("topic t, partition 0, offset 3: " + MISFIT, self.await_failure(worker))
        self.insert("INSERT INTO out SELECT price::text AS price FROM t")
        self.assertEqual(self.await_written("out", 4)[3][1], {"price": "n/a"})

    def test_a_join_of_streams_waits_for_the_first_record_of_its_second(self):
        self.create("t", PRICES[:1])
        self.stream("u")
        worker = self.insert("INSERT INTO out SELECT u.price FROM t JOIN u ON u.price = t.price "
                             "AND u._time BETWEEN t._time AND t._time + interval '1 hour'", "--grace", "1h")
        self.await_groups({"sql-out": 1})
        self.produce("u", [{"price": "5"}])
        self.assertEqual(self.await_written("out", 1), [("0", {"price": "5"})])
        self.assertIn(SETTLED, worker.log())


class OfViews(Samples, TableWorld):
    is_view = True
    skipping_flags = ()

    def check_misfit_after(self, counts):
        self.assertIn(MISFIT, self.await_condition("sql-out", "stalled")["lastError"]["message"])
        self.put("t", [(str(self.next_key - 1), None)])
        self.await_counts(counts)

    def test_a_new_statement_takes_a_new_sample(self):
        self.create("t", PRICES)
        former = self.insert("INSERT INTO out " + BY_PRICE)
        self.await_counts([("5.00", 2), (None, 1)])
        self.add("t", [{"price": "n/a"}])
        self.await_condition("sql-out", "stalled")
        self.end([former])
        self.insert("INSERT INTO out " + BY_PRICE + " HAVING count(*) > 0")
        self.await_counts([("n/a", 1), ("5.00", 1), ("5", 1), ("", 1)])


if __name__ == "__main__":
    unittest.main(verbosity=2)
