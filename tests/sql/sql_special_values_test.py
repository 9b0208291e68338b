"""Captured columns compute as in PostgreSQL: integers in a division, and the special and extreme values of each type."""
import itertools
import json
import re
import unittest
from decimal import Decimal
from pathlib import Path

from captured_world import CapturedWorld

INTEGERS = [0, 1, -7, 2, 46340, None]
NUMBERS = ["NaN", "Infinity", "-Infinity", "0", "-2.5", "1e40", None]
DAYS = ["infinity", "-infinity", "0044-03-15 BC", "0001-12-31 BC", "4700-01-01 BC", "0001-01-01", "9999-12-31", "12026-01-31",
        "290000-02-29", "2026-01-05", None]
TIMES = [each and re.sub(r"^[\d-]{10,}", r"\g<0> 23:30:05.25", each) for each in DAYS]
UNITS = ["year", "quarter", "month", "week", "day", "hour", "second"]
FORMAT = "'YYYY-MM-DD Dy IYYY-IW DDD YY HH24:MI'"
COMPARISONS = ["a < b", "a = b", "greatest(a, b)", "nullif(a, b)", "coalesce(a, b)"]


def pairs(values):
    return itertools.product(values, repeat=2)


class Expressions(CapturedWorld):
    def test_numbers(self):
        self.create("integers", "a int, b smallint, c bigint", [(a, b and b % 1000, a and a * 10**14) for a, b in pairs(INTEGERS)])
        self.create("numbers", "a numeric, b numeric", pairs(NUMBERS))
        self.create("floats", "a float8, b real", pairs(["NaN", "Infinity", "-Infinity", "0.5", None]))
        self.follow()
        self.compare("integers", ["a / b", "c / a", "-a / 2", "(a + 1) * 3 / b", "a / '2'", "7 / a", "a / 2.0", "a::numeric / b",
                                  "abs(a) / 2", "coalesce(a, 5) / 2", "a / length('abc')", "a / b / 2", "a % b / 2",
                                  "CASE WHEN a > 1 THEN a ELSE b END / 4"])
        self.compare("numbers", [*COMPARISONS, *(f"a {sign} b" for sign in "+-*/%"), "-a", "abs(a)", "round(a, 1)", "floor(a)", "ceil(a)",
                                 "a::int", "a::numeric(5, 1)", "a + 0 < b + 0", "a * 1 = b", "(a + 1)::text", "coalesce(a, 0)",
                                 "a * 2 = 'NaN'", "a < 'inf'::numeric", "least(a, 1)", "to_json(a)", "json_build_array(a + 1)",
                                 "to_timestamp(a)", "a + 0 IN (0, 'Infinity')"])
        self.compare("floats", [*COMPARISONS, *(f"a {sign} b" for sign in "+-*"), "a / 2", "abs(a)", "floor(b)", "a::numeric"])

    def test_times(self):
        self.create("days", "a date, b date", pairs(DAYS))
        self.create("moments", "a timestamptz, b timestamptz", pairs(TIMES))
        self.create("locals", "a timestamp, b timestamp", pairs(TIMES))
        self.create("last", "a date, b timestamptz", [("5874897-12-31", "294276-12-31 23:59:59.999999"), ("294277-01-01", "infinity"),
                                                      ("4714-11-24 BC", "4714-11-24 00:00 BC"), ("10000-01-01", "294275-01-01")])
        self.create("clocks", "a time, b interval", itertools.product(["00:00", "24:00", "06:22:00.5", None], ["1 mon -7 hours", "25:00"]))
        self.create("spans", "a interval, b interval", pairs(["80000000 years", "-80000000 years -1 day", "1 mon", "30 days", "-0.5 s"]))
        self.follow()
        shared = [*COMPARISONS, "a + interval '1 mon 1 day'", "a - interval '1 year 01:00'", f"to_char(a, {FORMAT})", "a::date",
                  "a < now()", "a::timestamptz < b", "a::timestamptz = 'infinity'", "a::date > b::date", "coalesce(a, 'infinity')",
                  *(f"extract({unit} from a)" for unit in [*UNITS[:5], "dow", "doy", "isoyear"]), "date_part('year', a)",
                  *(f"date_trunc('{unit}', a)" for unit in UNITS)]
        self.compare("days", [*shared, "a - b", "a + 1", "a - 366 < b", "greatest(a + 1, b - 1)", "(a + 1)::text"])
        for table in "moments", "locals":
            self.compare(table, [*shared, "extract(epoch from a)::bigint", "extract(second from a)",
                                 "least(b, '9999-01-01') - least(a, '20000-01-01')"])
        self.compare("moments", ["a::date", "a + interval '1 mon'", "date_trunc('day', a)", f"to_char(a, {FORMAT})"], "Asia/Tokyo")
        self.compare("last", ["a + 1", "a - 1", "a - date '2026-01-05'", "a > '294277-01-01'", "b > '294275-01-01'", "a < b"])
        self.compare("clocks", ["a + b", "a - b", "b + a", "a + '1:00'", "a - '1:00'", "extract(hour from a)", "date '2026-01-05' + a"])
        self.compare("spans", [*COMPARISONS[:2], "a + b", "a - b < b", "a * 3", "a / 2", "extract(year from a)", "extract(month from a)"])


class ContinuousQueries(CapturedWorld):
    TOTALS = ("SELECT k * 1 AS k, sum(n) AS total, avg(n) AS mean, min(n + 0) AS least, max(day + 1) AS last, min(day - 1) AS first, "
              "sum(span) AS span, sum(id) / count(*) AS middle FROM t GROUP BY 1")

    def await_totals(self, topic):
        def key(rows):
            return sorted(json.dumps(row, default=str) for row in rows)

        expected = key(json.loads(row, parse_float=Decimal, parse_int=Decimal)
                       for row in self.sql(f"SELECT row_to_json(r) FROM ({self.TOTALS}) r"))
        self.assertEqual(key(self.select(self.TOTALS)), expected)

        def difference():
            self.check_running()
            found = key(row for row in dict(self.written(topic)).values() if row)
            return found != expected and f"{found} is not {expected}"

        self.wait(difference)

    def test_special_values_enter_and_leave_their_groups(self):
        self.create("t", "k numeric, n numeric, day date, span interval",
                    [(k, n, day, "1 mon -1 day") for k in ("NaN", 1) for n, day in zip([*NUMBERS, "Infinity"], [*DAYS[:3], *DAYS[5:]])])
        self.follow()
        self.insert("INSERT INTO totals " + self.TOTALS)
        self.await_totals("totals")
        for condition in "n = 'NaN'", "n = '-Infinity'", "day = '0044-03-15 BC' OR id = 7", "n = 'Infinity'":
            self.sql(f"DELETE FROM t WHERE {condition}")
            self.follow()
            self.await_totals("totals")

    def replace_state(self, topic, key, change):
        state = json.loads({each["key"]: each["value"] for each in self.records(topic)}[key])
        self.put_records(topic, (key, json.dumps(change(state))))

    def pretend_former_query(self, application):
        """Release 0.6 records no divisions, and has no cast in its definitions."""
        def former(stages):
            types = json.loads(stages["types"])
            del types["dividesIntegers"]
            for part in "stored", "columns":
                types[part] = {name: use for name, use in types[part].items() if not name.startswith("the division")}
            return {**stages, "types": json.dumps(types), "statement": re.sub(r"^\d+", "1", stages["statement"])}

        self.replace_state(f"{application}.topology", "#stages", former)
        self.replace_state(f"{application}.topology", "totals", lambda each: json.loads(json.dumps(each).replace("::numeric", "")))

    def test_a_query_of_the_former_release_stops_and_goes_on_with_the_printed_statement(self):
        self.create("t", "qty int", [(5,)])
        self.follow()
        statement = "INSERT INTO out SELECT sum(3 * qty{0} / 2) AS total, max(qty){0} / 2 AS half FROM changes(t)"
        worker = self.insert(statement.format("::numeric"))
        self.assertEqual(self.await_written("out", 1)[-1][1], {"total": 7.5, "half": 2.5})
        self.assertEqual(worker.stop(), 0)
        self.pretend_former_query("sql-out")
        self.sql("INSERT INTO t VALUES (1, 7)")
        self.follow()
        said = self.fails(2, "now drops its fraction", "sql", statement.format("")).err.decode()
        self.assertEqual(len(self.written("out")), 1)
        for count in 2, 3:
            worker = self.insert(re.search("former results, write: (.*)", said)[1])
            self.assertEqual(self.await_written("out", count)[-1][1], {"total": 7.5 + 10.5 * (count - 1), "half": 3.5})
            self.assertEqual(worker.stop(), 0)
            self.sql(f"INSERT INTO t VALUES ({count}, 7)")
            self.follow()
        self.fails(2, "no longer fits the stored state: the division", "sql", statement.format(""))

    def test_a_connector_of_the_former_release_blocks_and_goes_on_with_the_printed_statement(self):
        def sink(select):
            return {"sink.out": {"type": "file", "topics": ["t"], "directory": self.path("out"), "select": select}}

        self.create("t", "qty int, doc jsonb", [(5, "{}")])
        self.follow()
        select = "qty / 2 AS half, doc || '[1]' AS doc"
        self.catch_up(sink(select))
        self.replace_state("connect.out", "settings", lambda settings: {**settings, "rules": 1})
        self.sql("INSERT INTO t VALUES (1, 7, '[]')")
        self.follow()
        said = self.is_blocked(sink(select), "now drops its fraction.*now merges JSON").err.decode()
        self.catch_up(sink(re.search("former results, write: (.*)", said)[1]))
        lines = [line for file in sorted(Path(self.path("out")).rglob("*.jsonl")) for line in file.read_text().splitlines()]
        self.assertEqual([json.loads(json.loads(line)["value"]) for line in lines],
                         [{"half": 2, "doc": [{}, 1]}, {"half": 3.5, "doc": "[][1]"}])


if __name__ == "__main__":
    unittest.main(verbosity=2)
