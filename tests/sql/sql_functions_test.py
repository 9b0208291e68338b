"""Formats, padding, JSON's arrows and dates give PostgreSQL's results. PESSOA_FORMATS and PESSOA_SEED choose the generated ones."""
import json
import os
import random
import re
import subprocess
import unittest
from collections import Counter
from decimal import Decimal

from connect_servers import Postgres
from format_cases import number_case, printing_case, reading_case
from sql_world import SqlWorld, parse
from statements import quoted
from tier import is_short_tier, long_test
from world import BINARY, PATIENCE

COUNT = int(os.environ.get("PESSOA_FORMATS", "6" if is_short_tier else "100"))
SEED = int(os.environ.get("PESSOA_SEED", "1"))
ZONES = ["UTC", "Europe/Berlin", "America/St_Johns"]
FAILED = "fails"
# Only errors in data count as failures, and so do times outside our years.
ANSWERS = f"""CREATE FUNCTION answers(expression text, kind text, inputs json) RETURNS json LANGUAGE plpgsql AS $$
    DECLARE input text; answer text; results text[] = '{{}}';
    BEGIN
        FOR input IN SELECT json_array_elements_text(inputs) LOOP
            BEGIN EXECUTE format('SELECT (%s)::text FROM (SELECT $1::%s AS x) t', expression, kind) INTO answer USING input;
            EXCEPTION WHEN data_exception OR program_limit_exceeded THEN answer = '{FAILED}'; END;
            results = array_append(results, answer);
        END LOOP;
        RETURN to_json(results);
    END $$;"""
DATES = ["2026-5-24", "2026-05-4 6:22", "2026/5/24", "2026.05.24", "2026-5-24T6:2:3.5Z", "2026-5-24 23:30-05", "2026-5-24 6:22 PM",
         "2026-5-24 12:01 am", "2026-5-24 13:00 PM", "24 May 2026", "may 24, 2026", "24-SEP-2026 10:00:05 +01:30", "2026-Jan-05",
         "January 5 2026, 1:02:03 UTC", "2026-2-30", "2026-13-1", "2026-5-24 25:00", "2026-5", "5 Mai 2026", "2026-5-24x", None]
DOCUMENTS = [{"a": {"b": [1, "x", {"c": True}], "n": 1.5}, "s": "é\"\n", "0": "zero", "": 1, "t": '{"b":1}', "z": None},
             [1, [2, 3], "s", None], {}, [], "text", 7, True, None]


class AgainstPostgres(SqlWorld):
    def setUp(self):
        super().setUp()
        self.server = Postgres(self.addCleanup, "fsync=off", "jit=off")
        self.server.sql("postgres", ANSWERS)
        self.topics = 0

    def ours(self, topic, number, expression, zone, count):
        """As `pessoa sql` starts it, in a third of the time."""
        ended = subprocess.run(["pessoa sql", "--output", "jsonl", "--on-bad-record", "skip", "--time-zone", zone,
                                f"SELECT n, ({expression})::text AS v FROM {topic} WHERE c = {number}"],
                               executable=BINARY + "-streams", env=self.env, capture_output=True, timeout=PATIENCE)
        self.assertEqual(ended.returncode, 0, ended.stderr.decode())
        found = {row["n"]: row["v"] for row in map(parse, ended.stdout.splitlines())}
        return [found.get(n, FAILED) for n in range(count)]

    def answers(self, cases):
        """A case is an expression of x, PostgreSQL's type for x, a zone, and values. Yields both answers for each value."""
        self.topics += 1
        topic = f"t{self.topics}"
        self.stream(topic, [{"c": c, "n": n, "x": x} for c, case in enumerate(cases) for n, x in enumerate(case[3])])
        script = ""
        for expression, kind, zone, values in cases:
            inputs = [json.dumps(each, separators=",:", ensure_ascii=False) for each in values] if kind == "json" else list(values)
            script += f"SET timezone = '{zone}'; SELECT answers({quoted(expression)}, '{kind}', {quoted(json.dumps(inputs))});\n"
        for number, (case, theirs) in enumerate(zip(cases, self.server.sql("postgres", script), strict=True)):
            expression, _, zone, values = case
            for row in zip(values, self.ours(topic, number, expression, zone, len(values)), json.loads(theirs), strict=True):
                yield case, *row

    def compare(self, cases):
        """Returns the share that fails in both."""
        differences, outcomes = [], Counter()
        for (expression, _, zone, _), value, ours, theirs in self.answers(cases):
            outcomes[ours == FAILED] += 1
            if ours != theirs and not (ours == FAILED and re.search(r" BC$|^\d{5,}-", theirs or "")):
                differences.append(f"{expression} of {value!r} in {zone}: {ours!r}, PostgreSQL {theirs!r}")
        print(f"seed {SEED}: {outcomes.total()} values, {outcomes[True]} fail, {len(differences)} differ")
        self.assertFalse(bool(differences), "\n".join(sorted(differences, key=len)[:15]))
        return outcomes[True] / outcomes.total()

    def compare_printed_times(self, rng):
        cases = [printing_case(rng) for _ in range(COUNT)] + [("", ["2026-01-05"]), ("YYYY", [None])]
        self.assertEqual(self.compare([(f"to_char({rng.choice(['x', 'x', 'date(x)'])}, {quoted(form)})", "timestamptz",
                                        rng.choice(ZONES), times) for form, times in cases]), 0)

    def compare_read_times(self, rng):
        shapes = ["to_date(x, {})", "to_char(to_timestamp(x, {}), 'YYYY-MM-DD HH24:MI:SS.US OF ') || CASE WHEN to_timestamp(x, {})"
                  " < '0001-01-01 00:00Z' THEN ' BC' ELSE '' END"]
        cases = [reading_case(rng) for _ in range(COUNT)] + [("MM/DD/YYYY HH24:MI", ["12/15/2026 6:22", "3/29/2026 2:30", None])] * 2
        share = self.compare([(shapes[n % 2].replace("{}", quoted(form)), "text", rng.choice(ZONES), texts)
                              for n, (form, texts) in enumerate(cases)])
        self.assertTrue(0.05 < share < 0.6, share)

    def compare_numbers(self, rng):
        """We fail where PostgreSQL gives another number than the text spells, and may do so for damaged text."""
        cases = [(f"to_number(x, {quoted(form)})", "text", "UTC", texts) for form, texts in (number_case(rng) for _ in range(COUNT))]
        differences, outcomes = [], Counter()
        for (expression, _, _, spelt), text, ours, theirs in self.answers(cases):
            outcomes["equal" if ours == theirs != FAILED else "both fail" if ours == theirs else "we fail"] += 1
            # It can lose a zero at either end, and be right by luck.
            is_exact = theirs != FAILED and Decimal(theirs) == spelt[text] and not re.search(r"^\D*0|0\D*$", text)
            is_wrong = ours != FAILED and spelt[text] is not None and abs(Decimal(ours) - spelt[text]) >= 1
            if is_wrong or (ours != theirs and (ours != FAILED or is_exact)):
                differences.append(f"{expression} of {text!r}: {ours!r}, PostgreSQL {theirs!r}")
        print(f"seed {SEED}: {dict(outcomes)}")
        self.assertFalse(bool(differences), "\n".join(sorted(differences, key=len)[:15]))
        self.assertGreater(outcomes["equal"], outcomes.total() / 4)

    def compare_texts(self, _):
        texts = ["", "7", "Évora", "東京🙂", "a longer text", None]
        self.compare([("concat(lpad(x, 5), '|', rpad(x, 7, 'é🙂.'), lpad(x, 2, '0'), lpad(x, -1), rpad(x, 9, ''), lpad(x, 3, NULL),"
                       " rpad(x, NULL), 1.50, NULL, x = '7', date '2026-01-05', x)", "text", "UTC", texts),
                      ("lpad(x, 4, x)", "text", "UTC", texts), ("length(lpad('a', x, 'bc'))", "int", "UTC", [0, 1, 10**6, 10**9, None])])

    def compare_arrows(self, _):
        paths = ["->>'s'", "->'a'->'b'->>1", "->'a'->'b'->-1->>'c'", "->>'a'", "->>0", "->>'0'", "->1->>-2", "->>-5", "->>''", "->>'z'",
                 "->'t'->>'b'", "->'a'->>'n'", "->>NULL::text", "->>('s' || '')", "->>3", "->>2000000000"]
        self.compare([("concat(" + ", '|', ".join(f"coalesce(x{path}, 'NULL')" for path in paths) + ")", "json", "UTC", DOCUMENTS),
                      ("x::json->'a'->>0", "text", "UTC", ['{"a": [5]}', '{"a": 1, "a": ["b"]}', '"a"', "{", "a", None])])

    def compare_dates(self, _):
        days = ["2026-03-28", "2026-03-29", "2026-10-25", "2026-10-26", None]
        sums = ["x::date + interval '23:59:59'", "interval '24 hours' + x::date", "x::date - interval '1 day 22 hours'",
                "x::date + interval '1 hour' + interval '8 hours'", "x::date + interval '2:30'"]
        self.compare([("x::text::date", "text", "Asia/Tokyo", [*DATES, "20260105", "20261305"]),
                      ("extract(epoch from x::timestamptz)", "text", "Asia/Tokyo", DATES),
                      ("concat(date(x), ' ', extract(isoyear from x))", "timestamptz", "Asia/Tokyo",
                       ["2027-01-01 20:00Z", "2027-01-03 20:00Z"]),
                      ("concat(" + ", ' ', ".join(f"extract(epoch from ({each})::timestamptz), extract(hour from {each}),"
                                                  f" to_char({each}, ' DD HH24:MI '), ({each}) - x::date" for each in sums) + ")",
                       "text", "Europe/Berlin", days)])

    def test_functions(self):
        for compare in (self.compare_printed_times, self.compare_read_times, self.compare_numbers, self.compare_texts,
                        self.compare_arrows, self.compare_dates):
            with self.subTest(compare.__name__):
                compare(random.Random(SEED))


class Functions(SqlWorld):
    def test_current_date_is_that_of_the_zone_and_only_in_a_query_that_ends(self):
        self.stream("t", [{"day": "24.12.2026"}])
        for zone in "+14:00", "-12:00":
            [row] = self.select("SELECT current_date, now()::text", f"--time-zone={zone}")
            self.assertEqual(row["current_date"], row["now"][:10])
        self.fails(2, "current_date stand only on one side(?s:.*)_time", "sql", "INSERT INTO out SELECT current_date FROM t")
        self.insert("INSERT INTO out SELECT date(_time) > '2020-01-01' AS recent, to_date(day, 'DD.MM.YYYY') AS day FROM t")
        self.assertEqual(self.await_written("out", 1)[0][1], {"recent": True, "day": "2026-12-24"})


class Rules(SqlWorld):
    def test_codes_are_equal_alike_in_filters_groups_and_joins(self):
        loads = {"plain": [], "numbers": ["--numbers"]}
        for name, flags in loads.items():
            self.table(name)
            self.ok("produce", name, "-f", "csv", "--key-field", "id", *flags, stdin=b"id,code,one\na,007,x\nb,7,x\nc,7,x\nd,+7,x\ne,8,x\n")
        for name in loads:
            ended = self.ok("sql", "--output", "csv", f"SELECT count(*) FILTER (WHERE code = '007'), count(*) FILTER (WHERE code IN ('7')),"
                            f" count(nullif(code, '+7')) FROM {name}")
            self.assertEqual((ended.out.split()[1], b"warning" in ended.err), (b"1,2,4", False))
            self.assertEqual(self.column(f"SELECT count(*) FROM {name} GROUP BY code ORDER BY 1"), [1, 1, 1, 2])
            for join in "ON a.code = b.code", "ON a.one = b.one WHERE a.code = b.code":
                self.assertEqual(self.column(f"SELECT count(*) FROM plain a JOIN {name} b {join}"), [7])

    def begin_under(self, release, statement, *flags):
        """Its input t has one record."""
        worker = self.insert(statement, *flags)
        self.await_written("out", 1)
        self.assertEqual(worker.stop(), 0)
        self.pretend_release("sql-out", release)

    def later_result(self, record, statement, *flags):
        """And whether the worker has named the earlier release."""
        count = len(self.written("out"))
        self.produce("t", [record])
        worker = self.insert(statement, *flags)
        result = self.await_written("out", count + 1)[-1][1]
        self.assertEqual(worker.stop(), 0)
        return list(result.values()), "began under release 0.5 or earlier" in worker.log()

    def test_later_records_of_a_query_of_release_05_follow_the_reference(self):
        record = {"day": "2026-03-29", "n": 7}
        self.stream("t", [record])
        query = ("INSERT INTO out SELECT extract(hour from day::date + interval '9 hours') AS h, greatest(n, '8') AS g FROM t "
                 "WHERE code IS NULL OR code = '007'", "--time-zone", "Europe/Berlin")
        self.begin_under("0.5", *query)
        self.assertEqual([self.later_result(record, *query) for _ in range(2)], [([9, 8], True), ([9, 8], False)])
        self.assertRegex(dict(self.written("sql-out.topology"))["#stages"]["statement"], r"^\d+; rules 3; rules 2$")
        self.produce("t", [{**record, "code": 7}])
        self.fails(1, "code has the number 7, which equals '007' only as a number", "sql", *query)

    def test_later_results_of_a_query_of_release_04_drop_the_fraction_and_use_the_zone(self):
        record = {"at": "2026-01-05T10:00:00Z", "qty": 7}
        self.stream("t", [record])
        query = "INSERT INTO out SELECT sum(qty::int) / 4 AS part, max(at::timestamptz)::text AS at FROM t", "--time-zone", "Europe/Berlin"
        self.begin_under("0.4", *query)
        self.assertEqual(self.later_result(record, *query), ([3, "2026-01-05T11:00:00+01:00"], True))

    def test_a_query_of_an_earlier_release_has_no_sample(self):
        self.stream("t", [{"a": "5", "b": "5"}])
        statement = "INSERT INTO out SELECT a, a = b AS same FROM t"
        self.begin_under("0.5", statement)
        self.assertEqual(self.later_result({"a": "5.00", "b": "5"}, statement)[0], ["5.00", False])
        self.assertEqual(self.later_result({"a": "", "b": "5"}, statement)[0], ["", False])

    def test_a_query_of_an_earlier_release_gets_a_check_of_its_names(self):
        self.stream("t", [{"a": 1, "gone": 1}])
        statement = "INSERT INTO out SELECT a, gone FROM t"
        self.begin_under("0.5", statement)
        self.ok("topic", "truncate", "t", "--yes")
        self.produce("t", [{"a": 2}])
        self.assertIn("no record of t has the member gone", self.run_command("sql", statement).err.decode())
        self.insert(statement + " WHERE gone IS NULL OR gone > 0")
        self.assertEqual(self.await_written("out", 2)[-1][1], {"a": 2, "gone": None})

    def test_a_query_of_a_later_release_is_refused(self):
        self.stream("t", [{"n": 1}])
        stages = {"version": 1, "stages": [{"inputs": ["t"], "outputs": []}], "statement": "1; rules 200; rules 2"}
        self.table("sql-later.topology", [("#stages", stages)])
        self.fails(1, "a later release", "sql", "INSERT INTO later SELECT n FROM t")

    @long_test
    def test_a_constant_that_is_like_a_date_fails_a_continuous_query(self):
        self.table("t", [("1", {"day": "2026-01-05", "note": "2 days"}), ("2", {"day": "2026/01/05", "note": "soon"})])
        self.fails(1, "is a time, and '5.1.2026' is not", "sql", "INSERT INTO out SELECT note FROM t WHERE day <> '5.1.2026'")


if __name__ == "__main__":
    unittest.main(verbosity=2)
