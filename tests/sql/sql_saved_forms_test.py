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
    def test_a_continuous_query_fails_and_its_printed_conversion_works(self):
        self.stream("t", [{"total": "$9.75"}, {"total": "$4,196.00"}])
        said = self.fails(1, r"total has amounts such as '\$9.75'", "sql", "INSERT INTO out SELECT total FROM t WHERE total > '$5.00'").err
        self.insert(f"INSERT INTO out SELECT total FROM t WHERE {re.search('write (.*?::numeric)', said.decode())[1]} > 5")
        self.assertEqual([row["total"] for _, row in self.await_written("out", 2)], ["$9.75", "$4,196.00"])


if __name__ == "__main__":
    unittest.main()
