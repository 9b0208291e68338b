"""Random views over the tables of statements.SCHEMA, each with the statement that gives its result in PostgreSQL.

They run with bad records skipped. The field `rate` is only in the records, and often no number. A query that reads it, or that has an
expression which fails for some rows, has no statement for PostgreSQL, which cannot skip a row.
"""
from dataclasses import dataclass

from rows import comparable
from statements import Expression

TIMES = {"orders": "at", "payments": "at", "customers": "since"}
# The tables by alias, and the conditions of their joins.
SOURCES = [
    ({"o": "orders"}, []),
    ({"c": "customers"}, []),
    *[({"o": "orders", "c": "customers"}, ["c.id = o.customer"])] * 3,
    ({"c": "customers", "o": "orders"}, ["o.customer = c.id"]),
    ({"o": "orders", "b": "orders"}, ["b.id = o.customer"]),
    *[({"p": "payments", "o": "orders", "c": "customers"}, ["o.id = p.order_id", "c.id = o.customer"])] * 2,
    ({"o": "orders", "c": "customers", "p": "payments"}, ["c.id = o.customer", "p.order_id = o.id"]),
    ({"o": "orders", "c": "customers", "d": "customers"}, ["o.customer = c.id", "d.land = c.land AND d.id % 3 = o.qty"])]


@dataclass
class Version:
    """One statement of a query."""
    ours: str
    theirs: str | None
    values: list

    def rows_of(self, result):
        """Of equal keys or extremes any may be shown, so their scales do not count."""
        def has_exact_scale(value):
            return not self.is_grouped or value.text.startswith(("sum(", "avg("))

        return sorted([comparable(row[f"c{i}"], value.type, has_exact_scale(value)) for i, value in enumerate(self.values)]
                      for row in result)

    @property
    def is_grouped(self):
        return "count(*)" in self.ours


class TableQuery:
    """The sources, keys and aggregates stay. change() draws the rest anew."""

    def __init__(self, generator, shape, is_joined, has_bad_rows):
        self.generator, self.shape, self.has_bad_rows = generator, shape, has_bad_rows
        self.tables, conditions = generator.pick(*(each for each in SOURCES if each[1] or not is_joined))
        (self.first, self.first_table), *joined = self.tables.items()
        self.source = f"{self.first_table} {self.first}"
        for count, ((alias, table), condition) in enumerate(zip(joined, conditions), 2):
            generator.use(**dict(list(self.tables.items())[:count]))
            self.source += f" {generator.pick('JOIN', 'LEFT JOIN')} {table} {alias} ON {condition}"
            self.source += generator.pick("", "", "", lambda: f" AND {generator.condition(1)}")
        generator.use(**self.tables)
        self.time = f"{self.first}.{TIMES[self.first_table]}"
        if shape != "rows":
            self.draw_grouping()
        self.change()

    def bad_value(self):
        rate = Expression(f"{self.generator.pick(*self.tables)}.rate * 2", "numeric")
        return self.generator.pick(rate, rate, self.generator.failing)

    def draw_grouping(self):
        generator, pick = self.generator, self.generator.pick
        number = generator.member("numeric").text
        money = pick(*(name for name, _ in generator.columns if name.endswith(("price", "credit", "amount"))))
        self.keys = [] if self.shape == "total" else [pick(
            generator.key, generator.key, lambda: generator.member("text"), Expression(f"{money}::numeric", "numeric"),
            Expression(f"{self.first}.id % 3", "numeric"), Expression(f"date_trunc('minute', {self.time})", "timestamptz"),
            *(Expression(name, kind) for name, kind in generator.columns if name.endswith(("customer", "qty", "land"))))
            for _ in range(pick(0, 1) if self.shape == "windows" else pick(1, 1, 2))]
        self.keys = list({key.text: key for key in self.keys}.values())
        self.aggregates = [Expression("count(*)", "bigint"), Expression(f"{pick('sum', 'sum', 'avg')}({money})", "numeric"),
                           pick(Expression(f"{pick('min', 'max')}({number})", "numeric"),
                                Expression(f"count(DISTINCT {number}::numeric)", "bigint")),
                           *(generator.aggregate() for _ in range(pick(0, 1, 2, 3)))]
        if self.has_bad_rows:
            self.aggregates.append(Expression(f"count({self.bad_value().text})", "bigint"))
        self.size, self.hops = pick(120, 300, 86400), pick(1, 1, 2, 3)
        self.key_names = {f"c{i}" for i in range(len(self.keys) + (self.shape == "windows"))}

    def change(self):
        generator, pick = self.generator, self.generator.pick
        generator.use(**self.tables)
        # A record that is no JSON is bad only if the query reads a field of it.
        where = f"{self.first}.id <> {generator.random.randrange(1, 13)}" + pick("", "", lambda: f" AND {generator.condition(1)}")
        self.version = self.rows(where) if self.shape == "rows" else self.groups(where)
        if self.has_bad_rows:
            self.version.theirs = None

    def rows(self, where):
        generator = self.generator
        last = [Expression(name, kind) for name, kind in generator.columns
                if len(self.tables) == 1 or name.startswith(f"{list(self.tables)[-1]}.")]
        values = [generator.pick(*last), generator.value(2), generator.value(1), *[self.bad_value()] * self.has_bad_rows]
        statement = f"SELECT {generator.items(values)} FROM {self.source} WHERE {where}"
        return Version(statement, statement, values)

    def groups(self, where):
        pick, has_windows = self.generator.pick, self.shape == "windows"
        having = pick("true", "true", "count(*) > 1", "count(*) % 3 > 0", f"{self.aggregates[1].text} > 2")
        # A result that cannot be computed is withdrawn, whereas a query that ends would fail.
        divisor = pick(-1, -2) if self.has_bad_rows else pick(-1, -2, 2, 3)
        values = [*self.keys, *[Expression("window_start", "timestamptz")] * has_windows, *self.aggregates,
                  Expression(f"60 / (count(*) - ({divisor}))", "bigint"), *[Expression("window_end", "timestamptz")] * has_windows]
        our_keys = their_keys = [str(i + 1) for i in range(len(self.keys))]
        their_source, their_where = self.source, where
        if has_windows:
            advance = self.size // self.hops
            our_keys = [*our_keys, f"tumble({self.time}, '{self.size} s')" if self.hops == 1
                        else f"hop({self.time}, '{self.size} s', every => '{advance} s')"]
            their_keys = [*their_keys, "window_start", "window_end"]
            start = f"date_bin('{advance} s', {self.time}, '1900-01-01') - n * interval '{advance} s'"
            their_source += (f", LATERAL (SELECT {start} AS window_start, {start} + interval '{self.size} s' AS window_end "
                             f"FROM generate_series(0, {self.hops - 1}) n) w")
            their_where += f" AND {self.time} IS NOT NULL"

        def select(source, condition, keys):
            return f"SELECT {self.generator.items(values)} FROM {source} WHERE {condition}{' GROUP BY ' * bool(keys)}{', '.join(keys)}"

        return Version(select(self.source, where, our_keys) + f" HAVING {having}" * (having != "true"),
                       select(their_source, their_where, their_keys) + f" HAVING {having} AND count(*) <> {divisor}", values)


def draw_queries(generator, count):
    """Any six in a row have every shape."""
    kinds = [("groups", True, False), ("rows", False, False), ("total", False, False), ("windows", False, False),
             ("groups", False, False), (None, True, True)]
    queries = []
    while len(queries) < count:
        shape, is_joined, has_bad_rows = kinds[len(queries) % len(kinds)]
        shape = shape or generator.pick("groups", "groups", "rows", "total", "windows")
        queries.append(TableQuery(generator, shape, is_joined, has_bad_rows))
    return queries
