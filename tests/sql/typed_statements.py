"""Random continuous queries over the tables of typed_tables.py. They rely on the columns' types, and cast nothing to state them.

No constant is declared as `timestamp`, which is refused.
"""
from dataclasses import dataclass

from statements import quoted
from typed_tables import COMPUTED

TIME_KINDS = ("date", "timestamp", "timestamptz")
ORDERED_KINDS = [kind for kind in COMPUTED if kind != "boolean"]
# Kinds whose order or equality differs from that of their text come more often.
KINDS = [*COMPUTED, "text", "text", "enum", "numeric"]


@dataclass
class Result:
    text: str
    name: str
    kind: str | None = None  # none: a column that is copied
    has_any_scale: bool = False  # of equal numbers, any may be shown
    is_key: bool = False

    def is_renamed(self):
        return self.text.rpartition(".")[2] != self.name

    def comparable(self):
        """An expression over a table of results. A copied value keeps its text; a computed one may have a wider type."""
        name = f'"{self.name}"'
        if self.has_any_scale and self.kind == "numeric":
            return f"trim_scale({name}::numeric)"
        if self.kind == "json":  # a query drops the white space between its parts
            return f"replace({name}::text, ' ', '')"
        wider = {"timestamp": "timestamptz", "enum": "text", "jsonb": "jsonb"}.get(self.kind)
        return f"{name}::{wider}" if wider else name


@dataclass
class Query:
    shape: str
    ours: str
    theirs: str
    results: list


def json_kind(column):
    return column.type if column.type in ("json", "jsonb") else None


class Expressions:
    """Over the columns of some tables. Each expression reads a column, so that constants get their type from it."""

    def __init__(self, rng, tables, is_qualified):
        self.rng, self.tables, self.is_qualified = rng, tables, is_qualified

    def pick(self, *choices):
        choice = self.rng.choice(choices)
        return choice() if callable(choice) else choice

    def name(self, table, column):
        return f"{table.name}.{column.name}" if self.is_qualified else column.name

    def column(self, kind):
        return self.rng.choice([self.name(table, each) for table in self.tables for each in table.columns if each.kind == kind])

    def constant(self, kind):
        value = self.rng.choice(self.rng.choice(COMPUTED[kind])[1])
        if kind in ("integer", "numeric", "boolean"):
            return f"({value})"
        return self.pick("", "", f"{kind} " * (kind in ("date", "timestamptz"))) + quoted(value)

    def operand(self, kind, depth):
        return self.value(kind, depth) if self.rng.random() < 0.5 else self.constant(kind)

    def value(self, kind, depth):
        draw = self.rng.random()
        if depth == 0 or draw < 0.4:
            return self.column(kind)
        return self.choice(kind, depth - 1) if draw < 0.6 or kind == "enum" else getattr(self, kind)(depth - 1)

    def choice(self, kind, depth):
        one, other = self.value(kind, depth), self.operand(kind, depth)
        if kind == "numeric":  # which of two equal numbers these give is not defined
            return self.pick(f"coalesce({one}, {other})", lambda: f"CASE WHEN {self.boolean(depth)} THEN {one} ELSE {other} END")
        return self.pick(f"{self.pick('coalesce', 'nullif', 'greatest', 'least')}({one}, {other})",
                         f"{self.pick('greatest', 'least')}({other}, {one})",
                         lambda: f"CASE WHEN {self.boolean(depth)} THEN {one} {self.pick('', f'ELSE {other} ')}END")

    # -- an expression of each kind ---

    def integer(self, depth):
        one = self.value("integer", depth)
        return self.pick(lambda: f"({one} {self.pick('+', '-')} {self.operand('integer', depth)})", f"({one} * {self.rng.randint(2, 9)})",
                         f"({one} {self.pick('%', '/')} {self.rng.randint(2, 5)})", f"abs({one})",
                         lambda: f"length({self.value('text', depth)})",
                         lambda: f"({self.value('date', depth)} - {self.value('date', depth)})")

    def numeric(self, depth):
        one = self.value("numeric", depth)
        return self.pick(lambda: f"({one} {self.pick('+', '-', '*')} {self.operand(self.pick('numeric', 'integer'), depth)})",
                         f"({one} / {self.pick(3, 0.5)})", f"round({one}, {self.rng.randint(0, 2)})",
                         f"{self.pick('abs', 'floor', 'ceil', '-')}({one})",
                         lambda: f"extract({self.pick('year', 'month', 'dow')} from {self.value(self.pick(*TIME_KINDS), depth)})")

    def text(self, depth):
        one = self.value("text", depth)
        return self.pick(lambda: f"({one} || {self.operand('text', depth)})", f"{self.pick('lower', 'upper', 'trim')}({one})",
                         f"substring({one}, {self.rng.randint(1, 2)}, 2)",
                         lambda: f"({self.value(self.pick('integer', 'numeric', 'boolean', 'date', 'enum'), depth)})::text")

    def date(self, depth):
        return self.pick(lambda: f"({self.value('date', depth)} {self.pick('+', '-')} {self.rng.randint(1, 40)})",
                         lambda: f"({self.value(self.pick('timestamp', 'timestamptz'), depth)})::date")

    def timestamp(self, depth, kind="timestamp"):
        one = self.value(kind, depth)
        return self.pick(f"date_trunc('{self.pick('second', 'hour', 'day', 'week', 'month')}', {one})",
                         f"({one} {self.pick('+', '-')} interval '{self.pick('30 minutes', '1 day', '0.5 seconds')}')")

    def timestamptz(self, depth):
        return self.timestamp(depth, "timestamptz")

    def boolean(self, depth):
        kind, negation = self.pick(*KINDS), self.pick("", "", "NOT ")
        left, order = self.value(kind, depth), self.pick("<", "<=", ">", ">=", "=", "<>")
        kindred = self.pick(*next((kinds for kinds in (TIME_KINDS, ("integer", "numeric")) if kind in kinds), [kind]))

        def operand():
            return self.operand(kind, depth)

        choices = [lambda: f"({left} {order} {operand()})", lambda: f"({self.constant(kind)} {order} {left})",
                   lambda: f"({left} {order} {self.value(kindred, depth)})", f"({left} IS {negation}NULL)",
                   lambda: f"({left} IS {negation}DISTINCT FROM {operand()})",
                   lambda: f"({left} {negation}IN ({operand()}, {operand()}, {operand()}))",
                   lambda: f"({left} {negation}BETWEEN {operand()} AND {operand()})", lambda: f"({negation}{self.column('boolean')})"]
        if kind == "text":
            choices.append(f"({left} {negation}LIKE '{self.pick('%0%', '_', '1%')}')")
        if depth > 0:
            choices += [lambda: f"({self.boolean(depth - 1)} {self.pick('AND', 'OR', 'OR')} {self.boolean(depth - 1)})"] * 2
        return self.pick(*choices)

    def filter(self, depth):
        """One condition alone leaves no row too often."""
        return f"({self.boolean(depth)} OR {self.boolean(0)})"

    def aggregate(self):
        """Its text, its kind, and whether it may have any scale."""
        ordered, counted, number = self.pick(*ORDERED_KINDS, "text", "enum"), self.pick(*KINDS), self.pick("integer", "numeric")
        text, *rest = self.pick(("count(*)", "integer", False),
                                (f"count({self.pick('', 'DISTINCT ', 'DISTINCT ')}{self.value(counted, 1)})", "integer", False),
                                (f"{self.pick('sum', 'sum', 'avg')}({self.value(number, 1)})", "numeric", False),
                                *[(f"{self.pick('min', 'max')}({self.value(ordered, 1)})", ordered, True)] * 3)
        return text + self.pick("", "", "", lambda: f" FILTER (WHERE {self.boolean(0)})"), *rest


class QueryDraft:
    def __init__(self, rng, tables, is_joined):
        self.rng, self.first = rng, rng.choice(tables[:2] if is_joined else tables[:3])
        self.draw = Expressions(rng, [self.first], rng.random() < 0.3)
        self.joins, self.results = [], []
        while is_joined and (last := self.draw.tables[-1]).parent and (not self.joins or rng.random() < 0.5):
            self.draw.tables.append(last.parent)
            condition = " = ".join(rng.sample([self.draw.name(last, last.link), self.draw.name(last.parent, last.parent.key[0])], 2))
            self.joins.append((self.draw.pick("JOIN", "LEFT JOIN"), last.parent.name,
                               condition + self.draw.pick("", "", "", lambda: f" AND {self.draw.filter(0)}")))
        self.conditions = [self.draw.filter(1)] * (rng.random() < 0.6)

    def add(self, text, kind, has_any_scale=False, is_key=False, keeps_name=False):
        """A plain column may keep its name."""
        name = text.rpartition(".")[2]
        if not name.isidentifier() or (self.rng.random() < 0.5 and not keeps_name) or any(each.name == name for each in self.results):
            name = f"{self.rng.choice(['c', 'c', 'Col '])}{len(self.results)}"
        self.results.append(Result(text, name, kind, has_any_scale, is_key))

    def add_column(self, table, column):
        """JSON's null stays apart from NULL only in a column that keeps its name; otherwise the query warns."""
        self.add(self.draw.name(table, column), json_kind(column), is_key=column in self.first.key,
                 keeps_name=bool(json_kind(column)) and "null" in column.values)

    def finish(self, shape, our_end="", their_end="", their_bounds=""):
        def select(schema, bounds, end):
            items = ", ".join(each.text + f' AS "{each.name}"' * each.is_renamed() for each in self.results)
            joins = "".join(f" {join} {schema}.{name} ON {condition}" for join, name, condition in self.joins)
            where = " WHERE " * bool(self.conditions) + " AND ".join(self.conditions)
            return f"SELECT {items} FROM {schema}.{self.first.name}{joins}{bounds}{where}{end}"

        self.rng.shuffle(self.results)
        return Query(shape, select("db", "", our_end), select("public", their_bounds, their_end), self.results)

    def rows(self):
        for column in self.first.key:
            self.add_column(self.first, column)
        self.add_column(self.draw.tables[-1], self.rng.choice(self.draw.tables[-1].others))
        for kind in self.rng.choices(KINDS, k=4):
            self.add(self.draw.value(kind, 2), kind)
        return self.finish("joined rows" if self.joins else "rows")

    def groups(self, key_count, has_windows=False):
        keys = {self.draw.value(kind, self.draw.pick(0, 0, 1)): kind for kind in self.rng.choices(KINDS, k=key_count)}
        for text, kind in keys.items():
            self.add(text, kind, has_any_scale=True, is_key=True)
        for _ in range(self.rng.randint(2, 5)):
            self.add(*self.draw.aggregate())
        extreme = self.draw.pick("enum", "text")
        having = self.draw.pick("", "", "", " HAVING count(*) % 3 > 0",
                                lambda: f" HAVING max({self.draw.column(extreme)}) >= {self.draw.constant(extreme)}")
        if not has_windows:
            end = " GROUP BY " * bool(keys) + ", ".join(keys) + having
            return self.finish("groups" if keys else "total", end, end)
        time, size = self.draw.column(self.draw.pick("timestamp", "timestamptz")), self.draw.pick("10 minutes", "1 day")
        self.conditions.append(f"{time} IS NOT NULL")
        self.add(self.draw.pick("window_start", "window_end"), "timestamp")
        start = f"date_bin('{size}', {time}, '1900-01-01')"
        return self.finish("windows", *(f" GROUP BY {', '.join([*keys, window])}{having}"
                                        for window in (f"tumble({time}, '{size}')", "window_start, window_end")),
                           f", LATERAL (SELECT {start} AS window_start, {start} + interval '{size}' AS window_end) bounds")


def draw_copy(rng, table):
    """Of all columns, by their names or by a star."""
    draft = QueryDraft(rng, [table], False)
    draft.conditions.clear()
    if rng.random() < 0.3:
        results = [Result(each.name, each.name, json_kind(each)) for each in table.columns]
        return Query("copy", f"SELECT * FROM db.{table.name}", f"TABLE {table.name}", results)
    for column in table.columns:
        draft.add_column(table, column)
    return draft.finish("copy")


def draw_queries(rng, tables, count):
    """The first is a copy of all types, and any seven others in a row have every other shape."""
    def draft(is_joined=None):
        return QueryDraft(rng, tables, rng.random() < 0.3 if is_joined is None else is_joined)

    shapes = [lambda: draft(False).groups(1), lambda: draft(True).rows(), lambda: draft().groups(0),
              lambda: draft(True).groups(rng.randint(1, 2)), lambda: draft(False).rows(), lambda: draft().groups(rng.randint(0, 1), True),
              lambda: draft().groups(2)]
    return [draw_copy(rng, tables[-1]), *(shapes[number % len(shapes)]() for number in range(count - 1))]
