"""Random CSV files with empty cells, and statements that use their numbers and times mostly without casts."""
from datetime import timedelta

from rows import START
from statements import Expression, Generator, Statement

COLUMNS = {"id": "numeric", "qty": "numeric", "price": "numeric", "big": "numeric", "at": "timestamptz", "due": "timestamptz"}


def make_csv(rng):
    """Each column has a value in at least one row. Equal prices and times have several spellings, and meet those of other columns."""
    forms = rng.sample(["%Y-%m-%dT%H:%M:%SZ", "%Y-%m-%d %H:%M:%S", "%Y-%m-%d %H:%M:%S+01"], rng.choice([1, 3]))
    gaps = [0] + [rng.choice([0.05, 0.3, 0.8]) for _ in range(5)]
    count = rng.choice([3, 20, 60])
    full, lines = rng.randrange(count), [",".join(COLUMNS)]
    for i in range(count):
        price, day = rng.choice([rng.randint(-20, 600) / 4, rng.randint(0, 12)]), START + timedelta(rng.randint(-4, 4))
        at = rng.choice([START + timedelta(minutes=rng.randint(-3000, 3000)), day.replace(hour=rng.randint(0, 1), minute=0, second=0)])
        cells = [i, rng.randint(0, 12), format(price, rng.choice([".2f", ".2f", "g"])), rng.randint(-10**20, 10**20),
                 at.strftime(rng.choice(forms)), day.date()]
        lines.append(",".join("" if i != full and rng.random() < gap else str(cell) for cell, gap in zip(cells, gaps)))
    return "".join(line + "\n" for line in lines)


class CsvGenerator(Generator):
    def __init__(self, random, tables):
        super().__init__(random)
        self.tables, self.columns = tables, list(COLUMNS.items())

    def source(self):
        return self.random.choice(self.tables)

    def key(self):
        kind = self.pick("numeric", "timestamptz")
        a, b = self.member(kind).text, self.member(kind).text
        return Expression(self.pick(a, a, a, f"{self.pick('coalesce', 'greatest', 'least')}({a}, {b})", lambda: self.typed(kind, 1),
                                    f"CASE WHEN {a} IS NULL THEN {b} ELSE {a} END"), kind)

    def value(self, depth=2):
        return self.pick(self.key, lambda: self.any(self.pick("numeric", "timestamptz", "boolean"), depth))

    def failing(self):
        return self.key()

    def condition(self, depth):
        kind = self.pick("numeric", "timestamptz")
        a, b = self.member(kind).text, self.member(kind).text
        constant = "5" if kind == "numeric" else "'2026-01-05'"
        return self.pick(f"({a} IS NULL)", f"({a} IS NOT NULL)", f"({a} >= {b})", f"({a} = {b})", f"({a} <> {constant})",
                         f"({a} < {constant} OR {b} IS NULL)", lambda: self.boolean(depth - 1))

    def aggregate(self):
        key, number = self.key(), self.member("numeric").text
        return self.pick(Expression(f"count({self.pick('', 'DISTINCT ')}{key.text})", "bigint"),
                         Expression(f"{self.pick('min', 'max')}({key.text})", key.type),
                         Expression(f"{self.pick('sum', 'avg')}({number})", "numeric"),
                         Expression(f"100 * sum(CASE WHEN {self.condition(0)} THEN 1 ELSE 0 END) / count(*)", "bigint"))

    def joined(self):
        column = self.pick("qty", "price", "due")
        other = self.pick(column, "at" if column == "due" else "price")
        text = (f"SELECT a.id AS c0, b.price AS c1 FROM {self.source()} a" + self.pick(
            ", {} b WHERE a.{c} = b.{d}", " JOIN {} b USING ({c})", " LEFT JOIN {} b ON a.{c} = b.{d}"
        ).format(self.tables[0], c=column, d=other))
        return Statement(text, text, ["numeric"] * 2)

    def statement(self):
        return self.pick(*[self.projection, self.sorted, self.grouped] * 3, self.joined)
