"""Queries compute by the description of a topic. Each topic NAME has a twin plain_NAME with the same records and no description."""
import json
import re
import unittest
from decimal import Decimal
from pathlib import Path

from table_world import TableWorld
from tier import long_test
from world import PATIENCE


def enum(*labels):
    return {"type": "enum", "labels": list(labels)}


PRIORITY = enum("low", "medium", "high")
INTEGER = {"type": "integer", "bits": 32}
PADDED = {"type": "text", "length": 4, "padded": True}
LOCAL_TIME = {"type": "timestamp", "zone": False}
RESTART = "the description of a source has changed"


class Types(TableWorld):
    def describe(self, topic, **columns):
        """A column is its type's name, or its JSON without the name."""
        file = Path(self.path("columns.json"))
        file.write_text(json.dumps({"columns": [{"name": name, **({"type": each} if isinstance(each, str) else each)}
                                                for name, each in columns.items()]}))
        self.ok("topic", "columns", topic, "--set", file)

    def twins(self, topic, rows, **columns):
        """A row has the values of the columns, in their order."""
        for name in topic, "plain_" + topic:
            self.stream(name, [dict(zip(columns, row)) for row in rows])
        self.describe(topic, **columns)

    def answer(self, statement, *flags):
        """All cells, and what it has said."""
        ended = self.ok("sql", "--output", "csv", "--exact-cells", *flags, statement)
        return " ".join(ended.out.decode().splitlines()[1:]), ended.err.decode()

    def gives(self, statement, expected, *flags, guessed=None):
        """Without a warning. `guessed` is the result over the twins, whose names the statement has in braces."""
        cells, said = self.answer(re.sub("[{}]", "", statement), *flags)
        self.assertEqual(cells, expected, statement)
        self.assertNotIn("warning", said, statement)
        if guessed is not None:
            self.assertEqual(self.answer(re.sub(r"\{(\w+)\}", r"plain_\1", statement), *flags)[0], guessed, statement)

    def await_rows(self, topic, *rows):
        def difference():
            self.check_running()
            found = [row for row in dict(self.written(topic)).values() if row is not None]
            return sorted(found, key=str) != sorted(rows, key=str) and f"{topic} has {found}"

        self.wait(difference)

    def await_failure(self, worker, status=1):
        worker.is_ended = True
        self.assertEqual(worker.process.wait(PATIENCE), status, worker.log())
        return worker.log()

    def start_over(self, said):
        commands = re.findall(r"pessoa ([^;\n]* --yes)", said)[-2:]
        self.assertEqual(len(commands), 2, said)
        for command in commands:
            self.ok(*command.split())


class Ending(Types):
    def test_enums_have_the_order_of_their_labels(self):
        self.twins("t", [(1, "high"), (2, "low"), (3, "medium"), (4, None)], id=INTEGER, p=PRIORITY)
        self.gives("SELECT id FROM {t} WHERE p >= 'medium'", "1 3", guessed="3")
        self.gives("SELECT id FROM {t} WHERE 'medium' > p", "2", guessed="1 2")
        self.gives("SELECT id FROM {t} WHERE p BETWEEN 'medium' AND 'high'", "1 3", guessed="")
        self.gives("SELECT id FROM {t} ORDER BY p", "2 3 1 4", guessed="1 2 3 4")
        self.gives("SELECT min(p), max(p) FROM {t}", "low,high", guessed="high,medium")
        self.gives("SELECT p FROM {t} WHERE id < 4 GROUP BY p HAVING max(p) > 'low' ORDER BY 1 DESC", "high medium", guessed="medium")
        self.gives("SELECT DISTINCT coalesce(p, 'low') FROM {t} ORDER BY 1", "low medium high", guessed="high low medium")
        self.gives("SELECT greatest(p, 'medium') FROM {t} WHERE id < 3", "high medium", guessed="medium medium")
        self.gives("SELECT id FROM {t} WHERE p IN ('low', 'high') AND p LIKE '%h'", "1")

    def test_a_constant_beside_a_time_takes_its_type(self):
        self.twins("t", [(None, None, None)], at={"type": "timestamp", "zone": True}, local=LOCAL_TIME, day="date")
        self.gives("SELECT coalesce(at, '2026-07-05 10:00'), coalesce(local, '2026-07-05'), coalesce(day, '2026-07-05 10:00') FROM t",
                   "2026-07-05T09:00:00Z,2026-07-05,2026-07-05", "--time-zone", "Europe/Lisbon")

    def test_empty_text_can_be_a_label(self):
        self.twins("t", [(1, "low"), (2, ""), (3, "high")], id=INTEGER, p=enum("low", "", "high"))
        self.gives("SELECT id FROM {t} WHERE p >= ''", "2 3", guessed="1 2 3")
        self.gives("SELECT id FROM t WHERE p = ''", "2")

    def test_a_constant_must_be_a_label(self):
        self.twins("t", [("high",), ("low",)], p=PRIORITY)
        for test in "p > 'i'", "p = 'i'", "p IN ('low', 'i')", "least(p, 'i') = 'low'", "p > lower('I')":
            self.fails(2, r"(?s)i. is no label of p, which has .low., .medium., .high.*::text", "sql", f"SELECT p FROM t WHERE {test}")
        self.gives("SELECT p FROM t WHERE p::text > 'i'", "low")

    def test_a_constant_must_have_the_type_of_a_number_a_time_or_an_interval(self):
        self.twins("t", [(1000, "10:00:00", "1 day")], n=INTEGER, clock="time", span="interval")
        for test, constant in ("n <>", "'1,000'"), ("clock <", "'9:30 PM'"), ("span <", "'2 dyas'"):
            said = self.fails(2, f"{constant} is no value of", "sql", f"SELECT n FROM t WHERE {test} {constant}").err.decode()
            self.gives(f"SELECT n FROM t WHERE {test} " + re.search("such as (.*); or cast", said)[1], "1000")
        self.gives("SELECT n FROM t WHERE n::text <> 'n/a' AND n <> ''", "1000")

    def test_a_type_whose_order_is_unknown_is_not_ordered_as_text(self):
        self.twins("t", [("9.0.0.1", [9], "0a:00"), ("10.0.0.1", [10], "09:00")], ip={"type": "other", "type_name": "inet"},
                   tags={"type": "list", "elements": INTEGER}, mac={"type": "other", "type_name": "macaddr"})
        for rest in ("ip FROM t ORDER BY 1", "max(ip) FROM t", "ip FROM t WHERE '9.9.9.9' < ip", "greatest(ip, ip) FROM t",
                     "ip FROM t WHERE ip BETWEEN '1.0.0.0' AND '9.9.9.9'", "ip FROM t ORDER BY tags"):
            self.fails(2, "(?s)has the type (inet|list), whose order.*::text", "sql", f"SELECT {rest}")
        self.gives("SELECT ip FROM t WHERE ip = '9.0.0.1'", "9.0.0.1")
        self.gives("SELECT ip FROM t ORDER BY tags->0", "9.0.0.1 10.0.0.1")
        self.assertEqual(self.answer("SELECT min(ip::text), min(mac) FROM t")[0], "10.0.0.1,09:00")

    def test_the_length_of_bytes_counts_bytes(self):
        self.twins("t", [("\\x", ""), ("\\x0a", "Cg=="), ("\\x0a0b", "Cgs="), ("\\x0a0b0c", "CgsM")], hex={"type": "bytes", "hex": True},
                   base64="bytes")
        self.gives("SELECT length(hex), length(base64) FROM {t} ORDER BY 1", "0,0 1,1 2,2 3,3", guessed="2,0 4,4 6,4 8,4")

    def test_an_enum_keeps_its_order_beside_other_values(self):
        self.twins("t", [("high", "medium", "medium", "urgent", "red"), ("low", "high", "high", "low", "red")],
                   p=PRIORITY, word="text", other="json", longer=enum("low", "medium", "high", "urgent"), colour=enum("red", "high"))
        for beside in "word", "other", "lower(word)":
            self.gives(f"SELECT p FROM {{t}} WHERE p > {beside}", "high", guessed="low")
        self.gives("SELECT p FROM {t} WHERE longer < 'high' AND p <= longer", "low")
        self.gives("SELECT p FROM t WHERE colour = p", "")
        self.stream("u", [{"a": "high", "b": "medium"}])
        self.describe("u", a=PRIORITY, b=enum("low", "medium", "high", "urgent"))
        self.gives("SELECT a > b, b > a, greatest(a, b) FROM u", "true,false,high")
        for ordered in "p < colour", "greatest(p, colour)":
            self.fails(2, "(?s)enums with different orders.*::text", "sql", f"SELECT {ordered} FROM t")
        self.gives("SELECT p::text < colour::text, p = colour, coalesce(p, colour) FROM t LIMIT 1", "true,false,high")

    def test_a_renamed_enum_keeps_its_order_under_both_names(self):
        for topic in "t", "plain_t":
            self.stream(topic, [{"old": "high"}, {"new": "low"}, {"new": "medium"}])
        self.describe("t", new=PRIORITY)
        self.gives("SELECT max(coalesce(new, old)) FROM {t}", "high", guessed="medium")
        self.gives("SELECT coalesce(old, new) AS p FROM {t} WHERE coalesce(new, old) > 'low' GROUP BY 1 ORDER BY 1",
                   "medium high", guessed="medium")

    def test_a_former_name_that_older_records_have_is_not_read_silently(self):
        self.stream("s", [{"amount": 18}, {"total": 100}])
        self.table("t", [("a", {"amount": 1, "net": 1}), ("a", {"total": 1, "Net": 1})])
        for topic in "s", "t":
            self.describe(topic, total=INTEGER, Net=INTEGER)
        cells, said = self.answer("SELECT sum(amount) FROM s")
        self.assertEqual(cells, "18")
        remedy = re.search(r"amount is no column of topic s.*write (coalesce.*?\))", said)[1]
        self.gives(f"SELECT sum({remedy.replace('NEW_NAME', 'total')}) FROM s", "118")
        self.assertIn("amount is no column of topic t", self.answer("SELECT sum(amount) FROM t")[1])
        self.assertNotEqual(self.run_command("sql", "SELECT sum(net) FROM t").status, 0)
        self.await_log(self.insert("INSERT INTO out SELECT sum(amount) AS n FROM t"), "amount is no column of topic t")

    def test_nested_columns_and_members_of_the_key(self):
        self.table("t", [(json.dumps({"p": p}), {"p": p, "inner": {"p": p}, "all": [p]}) for p in ("high", "low", "medium")])
        Path(self.path("t.json")).write_text(json.dumps({
            "columns": [{"name": "p", **PRIORITY}, {"name": "inner", "type": "record", "columns": [{"name": "p", **PRIORITY}]},
                        {"name": "all", "type": "list", "elements": PRIORITY}], "key": [{"name": "p", "column": "p"}]}))
        self.ok("topic", "columns", "t", "--set", self.path("t.json"))
        self.gives("""SELECT max(_key.p), max(t.inner.p), max("all"[0]), max("inner"->'p'), max("inner"->>'p') FROM t""",
                   "high,high,high,high,medium")

    def test_codes_are_text_in_filters_groups_joins_and_order(self):
        codes = ["007", "7", "7.0", "10", "9"]
        self.twins("t", [(code,) for code in codes], code="text")
        self.table("names", [(code, {"code": code}) for code in codes])
        self.describe("names", code="text")
        for code in codes:
            self.gives(f"SELECT code FROM t WHERE code = '{code}'", code)
        self.gives("SELECT code, count(*) FROM t GROUP BY code ORDER BY code", "007,1 10,1 7,1 7.0,1 9,1")
        self.gives("SELECT count(DISTINCT code), max(code) FROM {t}", "5,9", guessed="4,10")
        self.gives("SELECT n.code FROM t JOIN names n ON n.code = t.code", " ".join(codes))
        self.gives("SELECT n.code FROM t JOIN names n USING (code)", " ".join(codes))
        self.gives("SELECT code FROM {t} WHERE code > '8'", "9", guessed="10 9")

    def test_a_code_is_no_number_in_a_filter_or_a_join(self):
        self.twins("t", [("007",), ("7",)], code="text")
        self.table("numbers", [("7", {"n": 7})])
        self.describe("numbers", n=INTEGER)
        self.gives("SELECT code FROM t JOIN numbers ON n = code", "7")
        self.gives("SELECT code FROM t JOIN numbers ON n = code::int", "007 7")
        cells, said = self.answer("SELECT code FROM t WHERE code = 7")
        self.assertEqual(cells, "007 7")
        self.assertRegex(said, "warning: .*007")

    def test_numbers_are_equal_by_value_and_keep_their_spelling(self):
        self.twins("t", [("5.00",), ("5",), (5,), ("NaN",), ("10",), ("-Infinity",)], n="decimal")
        self.gives("SELECT n FROM {t} WHERE n = '5.0'", "5.00 5 5", guessed="5")
        self.gives("SELECT n, count(*) FROM {t} GROUP BY n ORDER BY n", "-Infinity,1 5.00,3 10,1 NaN,1")
        self.gives("SELECT min(n), max(n), count(DISTINCT n) FROM {t}", "-Infinity,NaN,4", guessed="5.00,NaN,5")
        self.gives("SELECT n FROM t WHERE n > 7", "NaN 10")
        self.fails(1, "NaN", "sql", "SELECT sum(n) FROM t")

    def test_times_intervals_and_dates(self):
        self.twins("t", [("2 days", "9:05:00", "2026-03-29", "2026-03-29T00:30:00", "2026-03-29T01:00:00+01:00"),
                         ("10 days", "10:00:00", "infinity", "2026-03-29T02:30:00", "2026-03-29T00:00:00Z"),
                         ("1 mon", "23:00:00", "0044-03-15 BC", "2026-03-29T03:15:00", "2026-03-29T06:00:00Z")],
                   span="interval", clock="time", day="date", wall=LOCAL_TIME, at="timestamp")
        self.gives("SELECT min(span), max(span), min(clock), min(day), max(day) FROM t", "2 days,1 mon,9:05:00,0044-03-15 BC,infinity")
        self.fails(1, "::interval", "sql", "SELECT span FROM plain_t WHERE span > '3 days'")
        self.gives("SELECT span FROM t WHERE span > '3 days' AND clock >= '10:00'", "10 days 1 mon")
        self.gives("SELECT count(*) FROM t WHERE day = '2026/03/29' AND at = '2026-03-29'", "1", "--time-zone", "UTC")
        self.gives("SELECT count(DISTINCT at), max(at) - min(at) FROM t", "2,06:00:00")
        self.gives("SELECT day + 3, sum(span) FROM t WHERE clock < '10:00' GROUP BY 1", "2026-04-01,2 days")
        # The clocks of Berlin skip 02:30 on that day.
        self.gives("SELECT max(wall) FROM {t}", "2026-03-29T03:15:00", "--time-zone", "Europe/Berlin", guessed="2026-03-29T02:30:00")

    def test_padded_and_empty_text(self):
        self.twins("t", [("AB  ", "1"), ("AB", ""), ("ABC ", "2")], code=PADDED, note="text")
        self.gives("SELECT count(*) FROM {t} WHERE code = 'AB'", "2", guessed="1")
        self.gives("SELECT code || '.', length(code), count(*) FROM {t} GROUP BY code ORDER BY code", "AB.,2,2 ABC.,3,1",
                   guessed="AB.,2,1 AB  .,4,1 ABC .,4,1")
        self.assertEqual(self.column("SELECT code FROM t WHERE code LIKE '% '"), ["AB  ", "ABC "])
        self.gives("SELECT count(note) FROM {t}", "3", guessed="2")

    def test_uuids_bytes_and_booleans(self):
        name = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"
        self.twins("t", [(name, "/w==", True), (name.upper(), "AA==", False)], id="uuid", data="bytes", ok="boolean")
        self.gives("SELECT count(DISTINCT id), max(data) FROM {t}", "1,/w==", guessed="2,AA==")
        self.gives(rf"SELECT data FROM t WHERE id = '{name.replace('-', '')}' AND data = '\xff' AND ok = 'yes'", "/w==")

    def test_a_column_of_one_described_source_needs_no_alias(self):
        self.twins("orders", [(1, 7, "2.50")], id=INTEGER, customer=INTEGER, amount="decimal")
        self.table("customers", [("7", {"id": 7, "land": "PT", "extra": "x"})])
        self.describe("customers", id=INTEGER, land="text")
        joined = "SELECT {} FROM {} o JOIN customers c ON c.id = o.customer"
        self.gives("SELECT land, sum(amount) FROM orders o JOIN customers c ON c.id = customer GROUP BY c.land ORDER BY land", "PT,2.50")
        for column, topic, pattern, cell in (("id", "orders", r"several topics.*write (o\.id) or c\.id", "1"),
                                             ("extra", "orders", r"no topic of the join.*(c\.extra)", "x"),
                                             ("lnad", "orders", r"did you mean .(land).\?", "PT"),
                                             ("land", "plain_orders", r"does not begin with the alias.*(c\.land)", "PT")):
            said = self.fails(2, "(?s)" + pattern, "sql", joined.format(column, topic)).err.decode()
            self.gives(joined.format(re.search(pattern, said, re.S)[1], topic), cell)

    def test_misfits_are_read_as_without_a_description_and_counted(self):
        self.twins("t", [(1, "low"), (2, "odd"), ("three", "high"), (None, "high")], id={**INTEGER, "nullable": False}, p=PRIORITY)
        cells, said = self.answer("SELECT p FROM t ORDER BY p")
        self.assertEqual(cells, "low high high odd")
        self.assertRegex(said, "do not fit the description of t.*: 1; the first is in .*offset 1, where p is .odd.")
        self.assertRegex(self.answer("SELECT id, p FROM t")[1], "do not fit the description of t.*: 3;")
        for topic in "t", "plain_t":
            self.fails(1, "offset 2.*three", "sql", f"SELECT sum(id) FROM {topic}")
        self.table("rows", [("1", {"p": "odd"}), ("2", {"p": "odd"}), ("1", {"p": "low"}), ("2", None)])
        self.describe("rows", p=PRIORITY)
        self.gives('SELECT max(p) FROM "rows"', "low")


class Continuous(Types):
    def priorities(self, *labels, **rows):
        self.table("t", [(key, {"p": p}) for key, p in rows.items()])
        if labels:
            self.describe("t", p=enum(*labels))

    def test_enums_over_a_stream_and_a_table(self):
        self.priorities("low", "medium", "high", a="high", b="low", c="medium")
        extremes = "SELECT min(p) AS least, max(p) AS most, count(*) FILTER (WHERE p >= 'medium') AS n FROM "
        self.insert(f"INSERT INTO present {extremes} t")
        self.insert(f"INSERT INTO ever {extremes} changes(t)")
        for topic in "present", "ever":
            self.await_rows(topic, {"least": "low", "most": "high", "n": 2})
        self.put("t", [("a", "{\"p\":\"medium\"}"), ("b", None)])
        self.await_rows("present", {"least": "medium", "most": "medium", "n": 2})
        self.await_rows("ever", {"least": "low", "most": "high", "n": 3})

    def test_keys_go_by_type_in_groups_and_joins_also_after_a_restart(self):
        def sales(*rows):
            self.produce("sales", [{"code": code, "price": price, "pad": pad} for code, price, pad in rows])

        self.stream("sales")
        self.describe("sales", code="text", price="decimal", pad=PADDED)
        self.table("names", [(code, {"code": code}) for code in ("1.1", "1.10")])
        self.describe("names", code="text")
        statement = ("INSERT INTO out SELECT n.code, price, pad, count(*) AS n FROM sales s JOIN names n ON n.code = s.code "
                     "GROUP BY 1, 2, 3")
        sales(("1.1", "5.00", "AB  "), ("1.10", "5.00", "AB  "), ("01.1", "5", "AB"))
        worker = self.insert(statement)
        self.await_written("out", 2)
        self.end([worker])
        sales(("1.1", "5", "AB"))
        self.insert(statement)
        self.await_written("out", 3)
        self.await_rows("out", *({"code": code, "price": "5.00", "pad": "AB  ", "n": n} for code, n in (("1.1", 2), ("1.10", 1))))

    def test_a_join_of_streams_goes_by_type(self):
        at = "2026-01-05T10:00:00Z"
        for topic, rows in ("a", [("1.1", "AB  "), ("2", "X")]), ("b", [("1.10", "AB"), ("1.1", "AB"), ("2", "X   ")]):
            self.twins(topic, [(*row, at) for row in rows], code="text", pad=PADDED, at="timestamp")
        select = "SELECT b.code FROM a JOIN b ON a.code = b.code AND a.pad = b.pad AND b.at BETWEEN a.at AND a.at + interval '1 minute'"
        self.gives(select, "1.1 2")
        self.insert("INSERT INTO out " + select, "--grace", "1s")
        self.await_groups({"sql-out": 1})
        self.assertEqual(sorted(row["code"] for _, row in self.await_written("out", 2)), ["1.1", "2"])

    def test_it_tells_of_misfits(self):
        self.twins("t", [(5,), ("5.5",)], qty=INTEGER)
        worker = self.insert("INSERT INTO out SELECT qty / 2 AS half FROM t")
        self.assertEqual([row["half"] for _, row in self.await_written("out", 2)], [2, Decimal("2.75")])
        self.await_log(worker, "are read as without one: 1 so far")

    def test_an_added_label_fits_the_state_and_another_order_does_not(self):
        self.priorities("low", "high", a="high", b="low")
        statement = "INSERT INTO out SELECT max(p) AS most, count(*) AS n FROM changes(t)"
        worker = self.insert(statement)
        self.await_rows("out", {"most": "high", "n": 2})
        self.describe("t", p=PRIORITY)
        self.put("t", [("c", {"p": "medium"})])
        self.await_rows("out", {"most": "high", "n": 3})
        self.assertNotIn("start over", worker.log())

        self.describe("t", p=enum("high", "medium", "low"))
        self.assertRegex(self.await_failure(worker), r"(?s)max\(p\) was stored under labels.*restore the former description")
        self.describe("t", p=PRIORITY)
        self.put("t", [("d", {"p": "low"})])
        worker = self.insert(statement)
        self.await_rows("out", {"most": "high", "n": 4})
        self.end([worker])
        self.describe("t", p=enum("high", "medium", "low"))
        self.start_over(self.fails(2, "no longer fits the stored state", "sql", statement).err.decode())
        self.insert(statement)
        self.await_rows("out", {"most": "low", "n": 4})

    def test_a_table_is_read_again_under_another_order(self):
        self.priorities("low", "medium", "high", a="high", b="low", c="medium")
        self.insert("INSERT INTO most SELECT max(p) AS most FROM t")
        self.insert("INSERT INTO urgent SELECT p FROM t WHERE p > 'medium'")
        self.await_rows("most", {"most": "high"})
        self.await_rows("urgent", {"p": "high"})
        self.describe("t", p=enum("high", "medium", "low"))
        self.await_rows("most", {"most": "low"})
        self.await_rows("urgent", {"p": "low"})
        self.put("t", [("b", None), ("a", None)])
        self.await_rows("most", {"most": "medium"})

    def test_a_key_of_another_type_does_not_fit_the_state(self):
        self.table("t", [("a", {"code": "5"}), ("b", {"code": "5.0"})])
        self.describe("t", code="text")
        statement = "INSERT INTO out SELECT count(*) AS n FROM t GROUP BY code"
        worker = self.insert(statement)
        self.await_rows("out", {"n": 1}, {"n": 1})
        self.describe("t", code="decimal")
        said = self.await_failure(worker)
        self.assertIn("the key code was stored for described text, and now has described numbers", said)
        self.start_over(said)
        self.insert(statement)
        self.await_rows("out", {"n": 2})

    @long_test
    def test_a_changed_type_in_the_filter_of_a_stream_applies_to_later_records(self):
        self.priorities("low", "medium", "high", a="high", b="high", c="low")
        statement = "INSERT INTO out SELECT count(*) AS n FROM changes(t) WHERE p > 'medium'"
        worker = self.insert(statement)
        self.await_rows("out", {"n": 2})
        self.describe("t", p=enum("high", "medium", "low"))
        self.await_log(worker, "the type or the default of p in t has changed, which applies only to later records")
        self.put("t", [("d", {"p": "low"})])
        self.await_rows("out", {"n": 3})
        self.end([worker])
        self.start_over(worker.log())
        self.insert(statement)
        self.await_rows("out", {"n": 2})

    def test_a_query_that_began_before_the_description(self):
        self.priorities(a="high", b="medium")
        statement = "INSERT INTO out SELECT max(p) AS most, count(*) AS n FROM changes(t)"
        stored = self.insert(statement)
        reread = self.insert("INSERT INTO present SELECT max(p) AS most FROM t")
        self.await_rows("out", {"most": "medium", "n": 2})
        self.await_rows("present", {"most": "medium"})
        self.describe("t", p=PRIORITY)
        self.await_rows("present", {"most": "high"})
        self.assertNotIn("warning", reread.log())

        self.await_log(stored, "began before topic t had a description")
        self.end([stored])
        self.put("t", [("c", {"p": "high"})])
        stored = self.insert(statement)
        self.await_rows("out", {"most": "medium", "n": 3})
        self.end([stored])
        self.assertIn("enums sort as text", stored.log())
        self.start_over(stored.log())
        self.insert(statement)
        self.await_rows("out", {"most": "high", "n": 3})

    def test_a_query_without_results_takes_a_late_description(self):
        self.priorities()
        worker = self.insert("INSERT INTO out SELECT max(p) AS most FROM changes(t)")
        self.await_groups({"sql-out": 1})
        self.describe("t", p=PRIORITY)
        self.put("t", [("a", {"p": "high"}), ("b", {"p": "medium"})])
        self.assertEqual([row["most"] for _, row in self.await_written("out", 2)], ["high", "high"])
        self.assertIn(RESTART, worker.log())
        self.assertNotIn("start over", worker.log())

    def test_a_query_of_release_05_keeps_its_rules_and_says_so(self):
        self.priorities("low", "medium", "high", a="high", b="medium")
        stages = {"version": 1, "stages": [{"inputs": ["t"], "outputs": []}], "statement": "1; rules 2"}
        self.table("sql-out.topology", [("#stages", stages)])
        worker = self.insert("INSERT INTO out SELECT max(p) AS most FROM t")
        self.await_rows("out", {"most": "medium"})
        self.assertRegex(worker.log(), "began under an earlier release.* description of topic t.*enums sort as text")


if __name__ == "__main__":
    unittest.main()
