"""Continuous queries go on from the state that earlier releases left, also that of flags, and write no result twice."""
import base64
import struct
import unittest
from decimal import Decimal

from state_world import StateWorld, made_by
from table_world import TableWorld
from world import BINARY

PROMPT = ("--grace", "0s")
MIDNIGHT = 1767571200_000  # in UTC


class QueryWorld(StateWorld, TableWorld):
    def settle(self, name, topic, count, *arguments):
        """Runs a worker until its topic has so many results and it has committed all its input, and returns its log."""
        def lag():  # the list of groups has none in 0.4
            group = self.ok("group", "describe", name, "--output", "json").json()
            return (group["state"] != "Stable" or any(each["lag"] for each in group["offsets"])) and str(group)

        worker = self.spawn([BINARY, *arguments])
        self.await_written(topic, count)
        self.wait(lag)
        self.end([worker])
        return worker.log()

    def query(self, select, count, *flags):
        return self.settle("sql-out", "out", count, "sql", *flags, f"INSERT INTO out {select}")

    def values_written(self):
        return [list(value.values()) for _, value in self.written("out")]


class Tables(QueryWorld):
    ORDERS, CUSTOMERS = 40, 5
    WRITTEN = ORDERS + 6  # by the old query
    COPY = "SELECT id, amount FROM orders WHERE amount > 0"
    JOIN = "SELECT o.id, o.amount, c.land FROM orders o JOIN customers c ON c.id = o.customer"
    CHANGES = "SELECT count(*) AS n, sum(amount) AS total FROM changes(orders)"

    def change(self, ids, amount):
        self.put("orders", [(str(i), {"id": i, "customer": i % self.CUSTOMERS, "amount": amount}) for i in ids])

    def move(self, customer, land):
        self.put("customers", [(str(customer), land and {"id": customer, "land": land})])

    def begin(self, select):
        self.table("customers", [(str(i), {"id": i, "land": "PT"}) for i in range(self.CUSTOMERS)])
        self.table("orders", partitions=4)
        self.table("out", partitions=4)
        self.change(range(self.ORDERS), 1)
        self.query(select, self.ORDERS)
        self.change(range(5), 2)
        self.put("orders", [("39", None)])
        self.query(select, self.ORDERS + 5)

    def follow(self, select, *flags):
        """Runs the query until its output has the rows that the statement gives now, and returns its log."""
        def difference():
            self.check_running()
            found = sorted(str(row) for row in dict(self.written("out")).values() if row)
            return found != expected and f"the output has {found}, not {expected}\n{worker.log()}"

        expected = sorted(map(str, self.select(select)))
        worker = self.insert(f"INSERT INTO out {select}", *flags)
        self.await_groups({"sql-out": 1})
        self.wait(difference)
        self.end([worker])
        return worker.log()

    def check_written_once(self, count):
        records, latest = self.written("out"), {}
        for key, value in records:
            self.assertNotEqual(latest.get(key, "nothing"), value, f"the result of {key} is repeated")
            latest[key] = value
        self.assertEqual(len(records), self.WRITTEN + count)

    @made_by("0.4")
    def make_copy(self):
        self.begin(self.COPY)

    def test_a_copy_continues(self):
        self.open("0.4", "copy")
        self.change(range(3), 3)
        self.put("orders", [("38", None)])
        self.follow(self.COPY)
        self.check_written_once(4)

    def test_a_changed_copy_writes_the_results_that_differ(self):
        self.open("0.4", "copy")
        self.follow(self.COPY + " AND id >= 10")
        self.check_written_once(10)

    def test_a_copy_deletes_the_result_of_a_skipped_row(self):
        self.open("0.4", "copy")
        self.put("orders", [("1", {"id": 1, "amount": "n/a"})])
        self.query(self.COPY, self.WRITTEN + 1, "--on-bad-record", "skip")
        self.assertNotIn("1", self.results("out"))
        self.check_written_once(1)

    @made_by("0.4")
    def make_join(self):
        """Release 0.4 revises no results, so those of the customer who has moved are outdated."""
        self.begin(self.JOIN)
        self.move(0, "SE")

    def test_a_join_continues_and_revises_only_its_outdated_results(self):
        self.open("0.4", "join")
        self.change([1, 2], 3)
        self.follow(self.JOIN)
        self.move(1, None)
        self.follow(self.JOIN)
        self.change([2], 4)
        self.follow(self.JOIN, "--state-dir", self.path("elsewhere"))
        self.check_written_once(2 + 2 * self.ORDERS // self.CUSTOMERS + 1)

    @made_by("0.4")
    def make_changes(self):
        self.begin(self.CHANGES)

    def test_an_aggregate_of_changes_keeps_its_results_and_warns(self):
        self.open("0.4", "changes")
        self.change(range(3), 3)
        self.assertIn("changes() counts every version of a row", self.follow(self.CHANGES))
        self.assertEqual(self.values_written()[-1], [self.ORDERS + 5 + 3, self.ORDERS + 5 * 2 + 3 * 3])


class Streams(QueryWorld):
    BERLIN = ("--time-zone", "Europe/Berlin")
    DAYS = "SELECT n, count(*) AS c, sum(1) / 4 AS part FROM t GROUP BY n, tumble(at, '1 day')"
    GROUPS = "SELECT a, count(*) AS n, sum(x) AS total FROM t GROUP BY a"
    PAIRS = """SELECT o.id, p.amount FROM orders o LEFT JOIN payments p
               ON p.id = o.id AND p.at BETWEEN o.at - interval '1 minute' AND o.at + interval '1 minute'"""
    LOOKUP = "SELECT o.id, c.land FROM orders o JOIN customers c ON c.id = o.customer"

    @staticmethod
    def sales(*times):
        return [{"at": f"2026-01-0{at}:00+01:00", "n": ""} for at in times]

    @made_by("0.4")
    def make_days(self):
        self.stream("t", self.sales("5T23:30", "6T00:30", "6T12:00"))
        self.query(self.DAYS, 1, *self.BERLIN, *PROMPT)

    def test_windows_of_days_go_on_as_24_hours(self):
        self.open("0.4", "days")
        self.produce("t", self.sales("7T00:30", "9T12:00"))
        self.fails(1, "'24 hours'", "sql", *self.BERLIN, *PROMPT, f"INSERT INTO out {self.DAYS}")
        self.query(self.DAYS.replace("1 day", "24 hours"), 2, *self.BERLIN, *PROMPT)
        self.assertEqual(self.values_written(), [["", 2, 0.5], ["", 2, 0]])

    @made_by("0.4")
    def make_groups(self):
        self.stream("t", [{"a": a, "x": 1} for a in (1, "", None, "2026-01-05T10:00:00Z", "2026-01-05T11:00:00+01:00")])
        self.query(self.GROUPS, 5)

    def test_the_spellings_of_a_time_become_one_group(self):
        self.open("0.4", "groups")
        keys = [row[0] for row in self.values_written()]
        self.assertEqual(len(set(keys)), 5)
        self.produce("t", [{"a": a, "x": 10} for a in (1, "", None, "2026-01-05T10:00:00Z", "2026-01-05T11:00:00+01:00")])
        self.query(self.GROUPS, 5 + 2 + 4)
        self.assertCountEqual([list(each.values()) for each in self.results("out").values()],
                              [[1, 2, 11], ["", 2, 11], [None, 2, 11], ["2026-01-05T10:00:00Z", 4, 22]])

    @made_by("0.4")
    def make_pairs(self):
        """Records wait on both sides."""
        self.stream("orders", [{"id": i, "at": MIDNIGHT + i} for i in (1, 2, 3)])
        self.stream("payments", [{"id": i, "at": MIDNIGHT + i, "amount": 10 * i} for i in (1, 4)])
        self.query(self.PAIRS, 1, *PROMPT)

    def test_a_join_of_streams_finds_the_waiting_records(self):
        self.open("0.4", "pairs")
        self.assertEqual(self.values_written(), [[1, 10]])
        for topic, first in ("orders", 4), ("payments", 2):
            self.produce(topic, [{"id": first, "at": MIDNIGHT + 5, "amount": 20}])
        self.query(self.PAIRS, 3, *PROMPT)
        for topic in "orders", "payments":
            self.produce(topic, [{"id": 9, "at": MIDNIGHT + 3600_000, "amount": 90}])
        self.query(self.PAIRS, 5, *PROMPT)
        self.assertCountEqual(self.values_written(), [[1, 10], [2, 20], [3, None], [4, 40], [9, 90]])

    @made_by("0.4")
    def make_lookup(self):
        self.table("customers", [("1", {"id": 1, "land": "PT"})])
        self.stream("orders", [{"id": 1, "customer": 1}])
        self.query(self.LOOKUP, 1)

    def test_a_join_of_a_stream_with_a_table_continues(self):
        self.open("0.4", "lookup")
        self.put("customers", [("1", {"id": 1, "land": "SE"})])
        self.produce("orders", [{"id": 2, "customer": 1}])
        self.query(self.LOOKUP, 2)
        self.assertEqual(self.values_written(), [[1, "PT"], [2, "SE"]])


class Flags(QueryWorld):
    """Each window is open with records of both shops when the old worker stops."""
    OLD = [{"shop": shop, "at": MIDNIGHT + 1000 * second, "cents": second} for second in (0, 10, 65, 80, 93) for shop in "ab"]
    NEW = [{"shop": shop, "at": MIDNIGHT + 1000 * second, "cents": second} for second in (100, 110, 170) for shop in "ab"]
    # The flags of each kind, its SQL, and its windows in seconds. A session's end is the time of its last record.
    WINDOWS = {"tumbling": (["--window", "1m"], "tumble(at, '1 minute')", [(0, 60), (60, 120), (120, 180)]),
               "hopping": (["--window", "1m", "--advance", "30s"], "hop(at, '1 minute', every => '30 seconds')",
                           [(start, start + 60) for start in range(-30, 180, 30)]),
               "sessions": (["--session", "20s"], "session(at, '20 seconds')", [(0, 10), (65, 110), (170, 170)])}
    BOUNDS = ", ".join(f"(extract(epoch FROM window_{name}) * 1000)::bigint AS {name}" for name in ("start", "end"))
    TOTALS = "max(cents) AS max, count(*) AS n, sum(cents) AS sum, min(cents) AS min, avg(cents) AS mean"
    LAST = {"shop": "c", "at": MIDNIGHT + 3600_000, "cents": 0}
    COUNT = "INSERT INTO out SELECT {} count(*) AS n FROM orders GROUP BY _key"

    def expected(self, name, until):
        """The windows that end before this second."""
        out = []
        for start, end in (window for window in self.WINDOWS[name][2] if window[1] < until):
            cents = [sale["cents"] for sale in self.OLD + self.NEW
                     if sale["shop"] == "a" and start <= sale["cents"] < end + (name == "sessions")]
            out += [(shop, {"start": MIDNIGHT + 1000 * start, "end": MIDNIGHT + 1000 * end, "n": len(cents), "sum": sum(cents),
                            "min": min(cents), "max": max(cents), "mean": Decimal(sum(cents)) / len(cents)}) for shop in "ab"]
        return out

    def in_sql(self, name, totals=TOTALS, window=None, key="shop", topic="sales"):
        return ("sql", "--name", name, *PROMPT, f"""INSERT INTO {name} SELECT {key} AS _key, {self.BOUNDS}, {totals}
                                                    FROM {topic} GROUP BY {key}, {window or self.WINDOWS[name][1]}""")

    def check_windows(self, name):
        expected = self.expected(name, 3600)
        self.settle(name, name, len(expected), *self.in_sql(name))
        self.assertCountEqual(self.written(name), expected, name)
        self.assertNotIn(f"{name}.by-key".encode(), self.ok("topic", "list").out)

    @made_by("0.4", "0.6")
    def make_windows(self):
        self.stream("sales", self.OLD)
        totals = [word for name in ("sum", "min", "max", "mean") for word in (f"--{name}", f"{name}=value->>'cents'")]
        for name, (flags, _, _) in self.WINDOWS.items():
            self.settle(name, name, len(self.expected(name, 93)), "streams", "run", name, "--from", "sales", "--to", name,
                        "--key", "value->>'shop'", "--time", "value->>'at'", "--count", "n", *totals, *flags, *PROMPT)

    def check_windows_close_with_all_their_records(self, release):
        self.open(release, "windows")
        self.produce("sales", [*self.NEW, self.LAST])
        for name in self.WINDOWS:
            self.check_windows(name)

    def test_windows_of_0_4(self):
        self.check_windows_close_with_all_their_records("0.4")

    def test_windows_of_0_6(self):
        self.check_windows_close_with_all_their_records("0.6")

    @staticmethod
    def waiting(sale):
        operands = b"=\0" + 4 * struct.pack("<bq", 1, sale["cents"])
        return {"key": sale["shop"], "value": {"base64": base64.b64encode(operands).decode()}, "timestamp": sale["at"]}

    def test_keys_that_sqlite_may_have_respelt_are_refused(self):
        self.open("0.6", "windows")
        for name, stored, keys, reason in (("tumbling", "1", ("shop", "shop::text"), "numbers or booleans"),
                                           ("hopping", "1.5", ("shop::text",), "spell otherwise"),
                                           ("sessions", "12345678901234567168", ("shop",), "spell otherwise")):
            self.put(f"{name}.by-key.repartition", [self.waiting(self.NEW[0] | {"shop": stored})])
            for key in keys:
                self.fails(1, reason, *self.in_sql(name, key=key))
        self.assertIn("goes on in SQL", self.settle("hopping", "hopping", 0, *self.in_sql("hopping", key="shop || ''")))

    def test_records_that_wait_in_the_repartition_count_once(self):
        self.open("0.6", "windows")
        self.put("hopping.by-key.repartition", [self.waiting(sale) for sale in self.NEW[:4]])
        self.produce("sales", [*self.NEW[4:], self.LAST])
        self.check_windows("hopping")

    def test_a_statement_that_does_not_fit_changes_nothing(self):
        self.open("0.6", "windows")
        self.produce("sales", [*self.NEW, self.LAST])
        self.stream("other", self.OLD)
        for reason, arguments in (("size 60000 ms", self.in_sql("tumbling", window="tumble(at, '2 minutes')")),
                                  (r"no total for sum\(cents\)", self.in_sql("tumbling", "sum(cents) AS max")),
                                  (r"no total for sum\(cents\)", self.in_sql("tumbling", "2 * sum(cents) AS sum")),
                                  (r"sum\(value->>'cents'\) of --sum", self.in_sql("tumbling", "sum(at) AS sum")),
                                  ("of --count", self.in_sql("tumbling", "count(*) FILTER (WHERE cents > 5) AS n")),
                                  ("of --max", self.in_sql("tumbling", "max(cents) FILTER (WHERE cents > 5) AS max")),
                                  ("value->>'shop' of --key", self.in_sql("tumbling", key="_key")),
                                  ("has not read topic other", self.in_sql("tumbling", topic="other")),
                                  ("other operators", ("sql", "--name", "tumbling", "INSERT INTO tumbling SELECT * FROM sales"))):
            self.fails(1, f"(?s){reason}.*streams reset tumbling", *arguments)
        self.check_windows("tumbling")

    @made_by("0.4")
    def make_count(self):
        """Without --key it has no repartition topic, and its workers left no reports."""
        self.stream("orders", partitions=2)
        self.put("orders", [(key, {}) for key in "abcd"])
        self.settle("count", "out", 4, "streams", "run", "count", "--from", "orders", "--to", "out", "--count", "n")

    def test_a_count_without_a_repartition_goes_on_and_begins_to_report(self):
        def described(*names):
            return list(map(self.ok("streams", "describe", "count", "--output", "json").json().get, names))

        self.open("0.4", "count")
        self.assertEqual(described("condition", "statement", "counts"), ["inactive", None, None])
        for count, key in enumerate("bd", 5):
            self.put("orders", [(key, {})])
            self.settle("count", "out", count, "sql", "--name", "count", self.COUNT.format("_key AS _key,"))
        self.assertCountEqual(self.written("out"), [*((key, {"n": 1}) for key in "abcd"), ("b", {"n": 2}), ("d", {"n": 2})])
        self.assertIn("count(*)", described("statement")[0])

    def test_results_under_other_keys_replace_the_former_ones(self):
        self.open("0.4", "count")
        self.ok("topic", "alter", "out", "-c", "cleanup.policy=compact")
        self.put("orders", [("b", {})])
        self.settle("count", "out", 4 + 8 + 1, "sql", "--name", "count", self.COUNT.format(""))
        self.assertEqual(self.results("out"), {f'{{"_key":"{key}"}}': {"n": 1 + (key == "b")} for key in "abcd"})


if __name__ == "__main__":
    unittest.main()
