"""Random continuous queries over the tables of statements.SCHEMA, each with the statement that gives its result in PostgreSQL.

They run with bad records skipped. The field `rate` is only in the records, and often no number. A query that reads it, or that has an
expression which fails for some rows, has no statement for PostgreSQL, which cannot skip a row.
"""
from dataclasses import dataclass

from rows import comparable
from statements import Expression

TIMES = {"orders": "at", "payments": "at", "customers": "since"}
# The tables by alias, the conditions of their joins, and whether a row of the first can have several matches.
SOURCES = [
    ({"o": "orders"}, [], False),
    ({"c": "customers"}, [], False),
    *[({"o": "orders", "c": "customers"}, ["c.id = o.customer"], False)] * 3,
    ({"c": "customers", "o": "orders"}, ["o.customer = c.id"], True),
    ({"o": "orders", "b": "orders"}, ["b.id = o.customer"], False),
    *[({"p": "payments", "o": "orders", "c": "customers"}, ["o.id = p.order_id", "c.id = o.customer"], False)] * 2,
    ({"o": "orders", "c": "customers", "p": "payments"}, ["c.id = o.customer", "p.order_id = o.id"], True),
    ({"o": "orders", "c": "customers", "d": "customers"}, ["o.customer = c.id", "d.land = c.land AND d.id % 3 = o.qty"], True)]


@dataclass
class Version:
    """One statement of a query."""
    ours: str
    theirs: str | None
    values: list
    as_select: str  # for a query that ends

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
    """Its state depends on the sources, keys and aggregates, which stay. change() draws the rest anew."""

    def __init__(self, generator, shape, is_joined, has_bad_rows):
        self.generator, self.shape, self.has_bad_rows = generator, shape, has_bad_rows
        self.tables, conditions, self.has_many_matches = generator.pick(*(each for each in SOURCES if each[1] or not is_joined))
        (self.first, self.first_table), *joined = self.tables.items()
        self.joined_tables = {table for _, table in joined}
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
            self.aggregates.append(Expression(f"count({self.bad_value().text})", "bigint"))  # last, for without_bad_match()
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
        last = [Expression(name, kind) for name, kind in generator.columns if name.startswith(f"{list(self.tables)[-1]}.")]
        values = [generator.pick(*last), generator.value(2), generator.value(1), *[self.bad_value()] * self.has_bad_rows]
        rest = f"FROM {self.source} WHERE {where}"
        # A row with several results is bad.
        ours = f"SELECT {generator.items(values)} {rest}"
        return Version(ours,
                       f"SELECT * FROM (SELECT {generator.items(values)}, count(*) OVER (PARTITION BY {self.first}.id) AS n {rest}) r "
                       "WHERE n = 1", values, ours)

    def without_bad_match(self, where):
        """A continuous query skips a row of the first table with all its matches, and a query that ends only the bad match."""
        if not (self.has_bad_rows and self.has_many_matches):
            return where
        key, rest = f"{self.first}._key", f"FROM {self.source} WHERE {where} GROUP BY 1"
        counts = f"SELECT {key} AS k, count(*) + 0 * {self.aggregates[-1].text} AS n {rest} UNION ALL SELECT {key}, -count(*) {rest}"
        return f"{where} AND {key} IN (SELECT s.k FROM ({counts}) s GROUP BY 1 HAVING sum(s.n) = 0)"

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

        ours, as_select = (select(self.source, each, our_keys) + f" HAVING {having}" * (having != "true")
                           for each in (where, self.without_bad_match(where)))
        return Version(ours, select(their_source, their_where, their_keys) + f" HAVING {having} AND count(*) <> {divisor}", values,
                       as_select)


def draw_queries(generator, count):
    """Any six in a row have every shape. Rows without a join are left out: they stop at missed deletions."""
    kinds = [("groups", True, False), ("rows", True, False), ("total", False, False), ("windows", False, False),
             ("groups", False, False), (None, True, True)]
    queries = []
    while len(queries) < count:
        shape, is_joined, has_bad_rows = kinds[len(queries) % len(kinds)]
        query = TableQuery(generator, shape or generator.pick("groups", "groups", "rows", "total", "windows"), is_joined, has_bad_rows)
        # A query that ends gives all results of a row with several, so it cannot tell the result.
        if not (query.shape == "rows" and query.has_many_matches and has_bad_rows):
            queries.append(query)
    return queries
