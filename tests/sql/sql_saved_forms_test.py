"""Dates and amounts as spreadsheets save them: the right answer, or a failure that names the conversion."""
import csv
import io
import random
import re
import unittest
from collections import Counter, namedtuple
from datetime import datetime, timedelta
from decimal import Decimal

from csv_types_test import printed_flags
from sql_world import SqlWorld, parse
from tier import long_test

Order = namedtuple("Order", "id ordered shipped region total")
HEADER = ["Order", "Order Date", "Shipped", "Region", "Total"]


def generate_orders(seed):
    draw = random.Random(seed)
    totals = draw.sample(range(-5_000, 650_000), 300)
    for number, minutes in enumerate(draw.sample(range(400 * 24 * 60), 300)):
        ordered = datetime(2026, 1, 1) + timedelta(minutes=minutes)
        shipped = ordered.date() + timedelta(days=draw.randint(1, 40)) if draw.random() < 0.9 else None
        yield Order(number, ordered, shipped, draw.choice(["North", "Süd", "West, far"]), Decimal(totals[number]).scaleb(-2))


def us_amount(total):
    return f"${total:,.2f} " if total >= 0 else f"(${-total:,.2f})"


Form = namedtuple("Form", "delimiter encoding time date amount")
FORMS = {
    "pandas": Form(",", "utf-8", str, lambda day: f"{day:%Y-%m-%d}", lambda total: str(float(total))),
    "us": Form(",", "utf-8-sig", lambda at: f"{at.month}/{at.day}/{at.year} {at.hour}:{at:%M}",
               lambda day: f"{day.month}/{day.day}/{day.year}", us_amount),
    "german": Form(";", "utf-8-sig", lambda at: f"{at:%d.%m.%Y %H:%M}", lambda day: f"{day:%d.%m.%Y}",
                   lambda total: f"{total:,.2f} €".translate(str.maketrans(",.", ".,"))),
    "german_general": Form(";", "utf-8-sig", lambda at: f"{at:%d.%m.%Y %H:%M}", lambda day: f"{day:%d.%m.%Y}",
                           lambda total: f"{total.normalize():f}".replace(".", ",")),
}


def save(orders, form):
    text = io.StringIO()
    rows = [[each.id, form.time(each.ordered), form.date(each.shipped) if each.shipped else "", each.region, form.amount(each.total)]
            for each in orders]
    csv.writer(text, delimiter=form.delimiter).writerows([HEADER, *rows])
    return text.getvalue().encode(form.encoding)


def questions(orders, form):
    """Statements, with constants in that form, and their answers."""
    autumn, shipped = datetime(2026, 10, 1), [each for each in orders if each.shipped]
    regions = sorted({each.region for each in orders})
    months = Counter((each.ordered.year, each.ordered.month) for each in orders)
    return [
        (f"count(*) FROM t WHERE \"Order Date\" >= '{form.date(autumn)}'", [sum(each.ordered >= autumn for each in orders)]),
        ("max(Total), min(Total) FROM t", [max(each.total for each in orders), min(each.total for each in orders)]),
        ('"Order" FROM t ORDER BY Total DESC LIMIT 3', [each.id for each in sorted(orders, key=lambda each: -each.total)[:3]]),
        ('max("Order Date"), min(Shipped) FROM t',
         [max(each.ordered for each in orders), datetime.combine(min(each.shipped for each in shipped), datetime.min.time())]),
        (f"count(*) FROM t WHERE Total > '{form.amount(Decimal(1000))}'", [sum(each.total > 1000 for each in orders)]),
        ('count(*) FROM t WHERE Shipped < "Order Date"', [0]),
        ("sum(Total) FROM t GROUP BY Region ORDER BY Region",
         [sum(each.total for each in orders if each.region == region) for region in regions]),
        ("count(*) FROM t GROUP BY date_trunc('month', \"Order Date\") ORDER BY min(\"Order Date\")",
         [count for _, count in sorted(months.items())]),
        (f"count(*) FROM t WHERE Shipped BETWEEN '{form.date(datetime(2026, 2, 15))}' AND '{form.date(autumn)}'",
         [sum(datetime(2026, 2, 15).date() <= each.shipped <= autumn.date() for each in shipped)]),
        ('"Order" FROM t ORDER BY greatest(Shipped, "Order Date") DESC, "Order" LIMIT 1',
         [min(orders, key=lambda each: (datetime.max - (datetime.combine(each.shipped, datetime.min.time()) if each.shipped
                                                        else each.ordered), each.id)).id]),
    ]


def meaning(cell):
    if not isinstance(cell, str):
        return cell
    if re.match(r"\d{4}-", cell):
        return datetime.fromisoformat(cell)
    return Decimal(cell) if re.fullmatch(r"-?[\d.]+", cell) else cell


class Orders(SqlWorld):
    def answer(self, statement, topic):
        """None if the query fails."""
        ended = self.run_command("sql", "--output", "jsonl", "SELECT " + statement.replace("FROM t", "FROM " + topic))
        return None if ended.status else [meaning(cell) for line in ended.out.splitlines() for cell in parse(line).values()]

    def check_forms(self, seed, *names):
        orders = list(generate_orders(seed))
        for name in names:
            saved = save(orders, FORMS[name])
            choices = printed_flags(self.ok("produce", f"{name}_text", "--create", "-f", "csv", stdin=saved))
            self.assertEqual(list(choices), [] if name == "pandas" else [""])
            self.ok("produce", name, "--create", "-f", "csv", *choices.get("", []), stdin=saved)
            for statement, expected in questions(orders, FORMS["pandas"]):
                with self.subTest(statement, form=name, seed=seed):
                    self.assertEqual(self.answer(statement, name), expected)
            for statement, expected in questions(orders, FORMS[name]) if choices else []:
                with self.subTest(statement, form=name, seed=seed, flags=None):
                    self.assertIn(self.answer(statement, f"{name}_text"), (None, expected))

    def test_ten_questions_get_the_right_answer_with_the_printed_flags_and_no_wrong_one_without(self):
        self.check_forms(1, "pandas", "us", "german")

    @long_test
    def test_so_do_other_orders(self):
        self.check_forms(random.randrange(1 << 32), *FORMS)


class Ordering(SqlWorld):
    def columns(self, topic, **columns):
        self.stream(topic, [dict(zip(columns, row)) for row in zip(*columns.values())])

    def conversions(self, statement):
        said = self.fails(1, "order as text is wrong", "sql", statement).err.decode()
        return re.findall(r"(?:write|, or) (to_\w+\(.*?'\)(?!,\s')|(?:replace|nullif)\(.*?::numeric)", said)

    def test_each_way_of_ordering_fails_and_a_cast_to_text_keeps_the_bytes(self):
        self.columns("t", day=["9/9/2026", "12/15/2026"], later=["10/1/2026", "1/2/2027"])
        for statement in ("max({}) FROM t", "min({}) FROM t", "day FROM t ORDER BY {}", "day FROM t WHERE {} >= '10/1/2026'",
                          "day FROM t WHERE {} BETWEEN '1/1/2026' AND '10/1/2026'", "least({}, later) FROM t",
                          "day FROM t GROUP BY day HAVING max({}) > '1/1/2026'"):
            with self.subTest(statement):
                self.fails(1, "(?s)day has dates such as '9/9/2026'.*day::text", "sql", "SELECT " + statement.format("day"))
                self.assertNotIn(b"warning", self.ok("sql", "SELECT " + statement.format("day::text")).err)
        self.assertEqual(self.column("SELECT max(day::text) FROM t"), ["9/9/2026"])
        self.assertEqual(self.column("SELECT count(*) FROM t WHERE day = '9/9/2026' GROUP BY day"), [1])

    def check_conversions(self, *cases):
        for number, (cells, expected) in enumerate(cases):
            with self.subTest(cells):
                self.columns(f"t{number}", **{"The x": cells})
                conversions = self.conversions(f'SELECT max("The x") FROM t{number}')
                self.assertEqual([str(self.column(f"SELECT max({each}) FROM t{number}")[0]) for each in conversions], expected)

    def test_the_named_conversion_of_amounts_gives_the_right_answer(self):
        self.check_conversions((["$9.75 ", "$4,196.00", "($5,000.00)", ""], ["4196.00"]),
                               (["9,75\u00a0€", "4.196,50\u00a0€", "n/a"], ["4196.50"]),
                               (["9", "12,500"], ["12500", "12.500"]))

    def test_the_named_conversion_of_dates_gives_the_right_answer(self):
        self.check_conversions((["9/9/2026 6:22", "12/15/2026 16:22", ""], ["2026-12-15T16:22:00Z"]),
                               (["31.10.2026", "30.12.2026", "", "-"], ["2026-12-30"]),
                               (["2/10/2026", "11/3/2026"], ["2026-10-02", "2026-11-03"]),
                               (["2026-5-24", "2026-10-12"], ["2026-10-12"]),
                               (["9-Sep-26", "15-Dec-26"], ["2026-12-15"]),
                               (["May 9, 2026 9:05 AM", "May 9, 2026 1:05 PM"], ["2026-05-09T13:05:00Z"]))

    def test_a_conversion_is_named_only_if_it_reads_each_shape(self):
        self.check_conversions((["Mon, 05 Jan 2026 10:00:00 +0100", "Tue, 03 Feb 2026 10:00:00 -0530"], ["2026-02-03T15:30:00Z"]),
                               (["15.1.2026 10:00:00+01:00", "3.2.2026 10:00:00-05:30"], ["2026-02-03T15:30:00Z"]))
        self.columns("t", x=["1/15/2026 6:22:10 PM", "12/15/2025 7:00 AM"], born=["3/14/65", "12/15/80"])
        self.fails(1, "no one conversion fits all values of x", "sql", "SELECT max(x) FROM t")
        self.fails(1, "1970 to 2069", "sql", "SELECT max(born) FROM t")

    def test_an_arrow_is_checked_as_its_field_is(self):
        self.columns("t", o=[{"d": day, "all": [day]} for day in ("12/15/2025", "1/5/2026")])
        for statement in "max(o->'d') FROM t", "o FROM t ORDER BY o->'all'->0", "o FROM t WHERE o->'d' > '1/1/2026'":
            self.fails(1, "has dates such as", "sql", "SELECT " + statement)
        self.assertEqual(self.column("SELECT max(o->>'d'), max(to_date(o->'d', 'MM/DD/YYYY')) FROM t"), ["12/15/2025", "2026-01-05"])

    def test_hours_without_a_leading_zero_draw_a_warning_whose_cast_works(self):
        self.columns("t", t=["6:22", "10:15", "9:00"])
        for statement in "max(t) FROM t", "t FROM t WHERE t > '09:30'":
            self.assertRegex(self.ok("sql", "SELECT " + statement).err.decode(), "'6:22', which is ordered as text.*::interval")
        self.assertEqual(self.column("SELECT max(t::interval) FROM t"), ["10:15:00"])

    def test_ordinary_text_and_forms_that_sort_rightly_never_fail(self):
        columns = {"iso": ["2026-01-05", "2026-12-15 10:00"], "numbers": ["9.75", "1.234"], "versions": ["1.2.10", "1.10.3"],
                   "addresses": ["192.168.100.200", "10.100.200.100"], "codes": ["007", "12-B"], "phones": ["555 123 456", "+49 170 123"],
                   "lists": ["1,2", "10,20,30"], "notes": ["$5", "$10 for 2"], "slashes": ["2026/01/05", "2025/12/15"],
                   "other_slashes": ["2026/01/06", "2025/12/16"], "truths": ["$5", True]}
        self.columns("t", **columns)
        ended = self.ok("sql", "SELECT " + ", ".join(f"max({name})" for name in columns) + " FROM t WHERE slashes < '2027/01'")
        self.assertNotIn(b"warning", ended.err)
        self.columns("one_year", day=["01/15/2026", "12/01/2026"], price=["$9.75", "$1.20"])
        self.assertEqual(self.column("SELECT max(day), max(price) FROM one_year"), ["12/01/2026", "$9.75"])
        self.fails(1, "day has dates", "sql", "SELECT day FROM one_year WHERE day > '06/01/2025'")

    def test_text_that_may_be_versions_draws_only_a_warning(self):
        self.columns("t", docker=["19.03.12", "20.10.17"], calendar=["2026.9.1", "2026.10.1"])
        said = self.ok("sql", "SELECT max(docker), max(calendar) FROM t").err.decode()
        self.assertEqual(sorted(re.findall(r"(\w+) seems to have dates", said)), ["calendar", "docker"])

    def test_two_topics_that_each_sort_rightly_fail_when_they_are_compared(self):
        self.columns("a", id=[1], day=["12/31/2026"])
        self.table("b", [("1", {"id": 1, "day": "01/15/2027"})])
        statement = "SELECT count(*) FROM a x JOIN b y USING (id) WHERE {} < {}"
        self.assertEqual(self.conversions(statement.format("x.day", "y.day")),
                         ["to_date(x.day, 'MM/DD/YYYY')", "to_date(y.day, 'MM/DD/YYYY')"])

    def test_only_the_present_rows_of_a_table_count(self):
        self.table("t", [(key, {"x": cell}) for key, cell in (("a", "9,75"), ("b", "12,5"), ("c", "3,5"))])
        self.put("t", [("a", {"x": 9.75}), ("b", {"x": 12.5})])
        self.fails(1, "no one conversion fits", "sql", "SELECT max(x) FROM t")
        self.put("t", [("c", None)])
        self.assertEqual(self.column("SELECT max(x) FROM t"), [Decimal("12.5")])

    def test_a_continuous_query_warns_and_goes_on(self):
        self.columns("t", total=["$9.75", "$4,196.00"])
        worker = self.insert("INSERT INTO out SELECT total FROM t WHERE total > '$5.00'")
        self.await_log(worker, "total has amounts such as '$9.75'")
        self.assertEqual(self.await_written("out", 1)[0][1], {"total": "$9.75"})


if __name__ == "__main__":
    unittest.main()
