"""Random statements that mean the same to Pessoa and to PostgreSQL, over the tables of SCHEMA.

They leave out the differences that the reference lists: two members that are strings are equal only by their bytes, so one
side of an equality of numbers or times always has a type, and so has a group's key unless it is an integer or text.
"""
from dataclasses import dataclass

SCHEMA = {"orders": {"id": "numeric", "customer": "numeric", "qty": "numeric", "price": "numeric", "big": "numeric", "shop": "text",
                     "note": "text", "paid": "boolean", "at": "timestamptz"},
          "customers": {"id": "numeric", "credit": "numeric", "name": "text", "land": "text", "since": "timestamptz"},
          "payments": {"id": "numeric", "order_id": "numeric", "amount": "numeric", "at": "timestamptz"}}
INTEGER_COLUMNS = {"id", "customer", "qty", "order_id"}
WORDS = ["Porto", "porto", "Faro", "Évora", "ÅSA", "a_b", "50%", " pad ", "o'k", "a,b,c", "x@y.pt", "日本", "back\\slash", ""]


@dataclass
class Expression:
    text: str
    type: str
    is_member: bool = False  # it has no type until it is used


@dataclass
class Statement:
    ours: str
    theirs: str
    types: list
    is_ordered: bool = False
    has_exact_scales: bool = True  # false where the first of several equal values is shown


def quoted(text):
    return "'" + text.replace("'", "''") + "'"


class Generator:
    def __init__(self, random):
        self.random = random
        self.columns = []

    def pick(self, *choices):
        """Calls the choice if it is a function."""
        choice = self.random.choice(choices)
        return choice() if callable(choice) else choice

    def use(self, **aliases):
        self.columns = [(f"{alias}.{name}" if len(aliases) > 1 else name, kind)
                        for alias, table in aliases.items() for name, kind in SCHEMA[table].items()]

    def member(self, kind):
        names = [name for name, each in self.columns if each == kind]
        return Expression(self.random.choice(names), kind, True) if names else Expression(f"NULL::{kind}", kind)

    def any(self, kind, depth):
        """A member may have no type yet."""
        if kind in ("numeric", "text", "boolean", "timestamptz") and self.random.random() < 0.35:
            return self.member(kind)
        return Expression(self.typed(kind, depth), kind)

    def typed(self, kind, depth):
        if depth > 0 and self.random.random() < 0.15:
            return self.choice_among(kind, depth - 1)
        return getattr(self, kind)(depth - 1)

    def choice_among(self, kind, depth):
        one, other = self.typed(kind, depth), self.any(kind, depth).text
        return self.pick(lambda: f"coalesce({other}, {one})", lambda: f"nullif({one}, {other})",
                         lambda: f"CASE WHEN {self.condition(depth)} THEN {other} ELSE {one} END",
                         lambda: f"CASE WHEN {self.condition(depth)} THEN {one} WHEN {self.condition(0)} THEN NULL END",
                         lambda: f"CASE {self.member('text').text} WHEN 'Porto' THEN {one} WHEN 'Faro' THEN {other} END")

    def condition(self, depth):
        return self.any("boolean", depth).text

    # -- an expression of each type ---

    def numeric(self, depth):
        if depth < 0:
            return self.pick("0.5", "2.50", "(-1.005)", "100.0", "1e3", "0.001", "99999999999999999999", "12345.6789",
                             lambda: self.member("numeric").text + "::numeric")

        def n():
            return self.any("numeric", depth).text

        def other():
            return self.pick(n, lambda: self.bigint(depth - 1))

        return self.pick(lambda: f"({n()} {self.pick('+', '-', '*')} {other()})", lambda: f"({other()} {self.pick('+', '-', '*')} {n()})",
                         lambda: f"({n()} {self.pick('/', '/', '%')} nullif({other()}, 0))", lambda: f"(- {n()})",
                         lambda: f"{self.pick('abs', 'floor', 'ceil', 'round')}({n()})",
                         lambda: f"round({n()}, {self.random.randint(-3, 6)})",
                         lambda: f"({n()})::numeric(900, {self.random.randint(0, 4)})", lambda: f"({n()})::text::numeric",
                         lambda: f"extract(epoch from {self.typed('interval', depth)})",
                         lambda: "extract({} from {})".format(
                             self.pick("year", "quarter", "month", "week", "day", "dow", "isodow", "doy", "hour", "minute", "second",
                                       "milliseconds", "microseconds", "epoch"), self.any("timestamptz", depth).text))

    def bigint(self, depth):
        if depth < 0:
            return self.pick(lambda: f"({self.random.randint(-9, 9)})", lambda: f"({self.member('numeric').text} % 10)::bigint")
        one, other = self.typed("bigint", depth), self.bigint(-1)
        return self.pick(f"({one} {self.pick('+', '-', '*')} {other})", f"({one} {self.pick('/', '%')} nullif({other}, 0))", f"abs({one})",
                         lambda: f"length({self.any('text', depth).text})", lambda: f"({self.condition(depth)})::boolean::int")

    def text(self, depth):
        if depth < 0:
            return quoted(self.pick(*WORDS)) + "::text"

        def t():
            return self.any("text", depth).text

        def small():
            return self.random.randint(-2, 5)

        return self.pick(lambda: f"({t()} || {self.any(self.pick('text', 'text', 'numeric', 'bigint'), depth).text})",
                         lambda: f"{self.pick('lower', 'upper', 'trim')}({t()})",
                         lambda: f"trim({self.pick('leading', 'trailing', 'both')} {quoted(self.pick('Po', 'Éa ', '本'))} from {t()})",
                         lambda: f"replace({t()}, {quoted(self.pick('o', 'ar', '', ','))}, {t()})",
                         lambda: f"split_part({t()}, {quoted(self.pick(',', 'o', '', '@y'))}, {small() or 1})",
                         lambda: f"substring({t()} from {small()})", lambda: f"substring({t()}, {small()}, {abs(small())})",
                         lambda: f"substring({t()} from {quoted(self.pick('o.', '@(.*)$', '[A-Z]([a-z]+)', '(x)?o'))})",
                         lambda: f"({self.typed(self.pick('boolean', 'bigint', 'numeric'), depth)})::text")

    def timestamptz(self, depth):
        if depth < 0:
            return self.pick("timestamptz '2026-01-05 10:20:00+01'", "'2024-02-29'::timestamptz",
                             lambda: self.member("timestamptz").text + "::timestamptz")
        time = self.any("timestamptz", depth).text
        field = self.pick("second", "minute", "hour", "day", "week", "month", "quarter", "year", "milliseconds")
        return self.pick(f"date_trunc('{field}', {time})", lambda: f"({time} {self.pick('+', '-')} {self.typed('interval', depth)})",
                         lambda: f"to_timestamp(1767600000 + {self.bigint(-1)} * 4000.25)")

    def interval(self, depth):
        if depth < 0:
            return f"interval {quoted(self.pick('1 hour', '90 minutes', '1.5 days', '1h 30m', '-2 weeks', '01:02:03.5', '250 ms'))}"
        return self.pick(lambda: f"({self.any('timestamptz', depth).text} - {self.typed('timestamptz', depth)})",
                         lambda: f"({self.typed('interval', depth)} {self.pick('+', '-')} {self.interval(-1)})",
                         lambda: f"({self.interval(-1)} * {self.bigint(-1)})", lambda: f"({self.interval(-1)} / 4)")

    def boolean(self, depth):
        kind = self.pick("numeric", "numeric", "text", "text", "timestamptz", "bigint", "interval", "boolean")
        if depth < 0:
            kind = self.pick("numeric", "text", "timestamptz")
        left, negation = self.any(kind, depth).text, self.pick("", "NOT ")

        def typed():
            return self.typed(kind, depth)

        order, equality = self.pick("<", "<=", ">", ">="), self.pick("=", "<>", "!=")
        constant = {"numeric": "100", "text": "'Porto'", "timestamptz": "'2026-01-05 10:03:00'"}.get(kind) or typed()
        choices = [f"({left} {self.pick(order, equality)} {constant})", lambda: f"({left} {self.pick(order, equality)} {typed()})",
                   f"({left} IS {negation}NULL)", lambda: f"({left} IS {negation}DISTINCT FROM {typed()})",
                   lambda: f"({left} {negation}IN ({typed()}, {self.pick('NULL', constant, constant)}))",
                   lambda: f"({left} {negation}BETWEEN {typed()} AND {typed()})"]
        if kind in ("numeric", "text"):
            choices.append(f"({self.member(kind).text} {order} {self.member(kind).text})")
        if kind == "text":
            pattern = quoted(self.pick("P%", "%o", "%o%o%", "_ar_", "%\\%", "a\\_b", "é%", "%", "", "__", "%\\\\%"))
            choices += [f"({left} {negation}{self.pick('LIKE', 'ILIKE')} {pattern})",
                        f"({left} {self.pick('~', '~*', '!~', '!~*')} {quoted(self.pick('^P', 'o$', 'a.*o', '[0-9]+%', 'R|S'))})"]
        if depth >= 0:
            choices += [lambda: f"({self.condition(depth)} {self.pick('AND', 'OR')} {self.condition(depth)})"] * 3
            choices += [lambda: f"(NOT {self.condition(depth)})",
                        lambda: f"({self.condition(depth)} IS {negation}{self.pick('TRUE', 'FALSE', 'UNKNOWN')})"]
        return self.pick(*choices)

    # -- parts of statements ---

    def value(self, depth=3):
        return self.any(self.pick("numeric", "numeric", "text", "boolean", "timestamptz", "bigint", "interval"), depth)

    def key(self):
        value = self.value(1)
        if value.is_member and value.type != "text" and value.text.split(".")[-1] not in INTEGER_COLUMNS:
            return Expression(f"{value.text}::{value.type}", value.type)
        return value

    def failing(self):
        """It may fail for some rows. No simplification can remove the failure."""
        number, text = self.member("numeric").text, self.member("text").text
        return self.pick(Expression(f"100 / {number}", "numeric"), Expression(f"7 % ({number} % 10)::bigint", "bigint"),
                         Expression(f"({number} * {number})::bigint", "bigint"), Expression(f"{number}::numeric(4, 1)", "numeric"),
                         Expression(f"({text} || '1')::numeric", "numeric"), Expression(f"({number} || '')::bigint", "bigint"),
                         Expression(f"{number}::smallint", "bigint"), Expression(f"substring({text}, 1, ({number} % 10)::int)", "text"))

    def aggregate(self):
        number = self.any(self.pick("numeric", "numeric", "bigint"), 1).text
        extreme = self.any(self.pick("numeric", "text", "interval"), 1) if self.random.random() < 0.8 else self.key()
        out = self.pick(Expression("count(*)", "bigint"), Expression(f"count({self.value(1).text})", "bigint"),
                        Expression(f"count(DISTINCT {self.key().text})", "bigint"), Expression(f"sum({number})", "numeric"),
                        Expression(f"avg({number})", "numeric"), Expression(f"sum({self.typed('interval', 1)})", "interval"),
                        *([Expression(f"{self.pick('min', 'max')}({extreme.text})", extreme.type)] * 2 * (extreme.type != "boolean")))
        if self.random.random() < 0.25:
            out.text += f" FILTER (WHERE {self.condition(1)})"
        return out

    def source(self):
        join = self.pick("JOIN", "LEFT JOIN")

        def with_condition(text, **aliases):
            self.use(**aliases)
            return text + self.pick("", lambda: f" AND {self.condition(1)}")

        def alone(table):
            self.use(o=table)
            return table

        return self.pick(lambda: alone("orders"), lambda: alone("orders"), lambda: alone("orders"), lambda: alone("customers"),
                         lambda: with_condition(f"orders o {join} customers c ON c.id = o.customer", o="orders", c="customers"),
                         lambda: with_condition(f"customers c {join} orders o ON c.id = o.customer", o="orders", c="customers"),
                         lambda: with_condition(f"orders o {join} customers c ON o.customer = c.id {self.pick('JOIN', 'LEFT JOIN')} "
                                                "customers d ON d.land = c.land AND d.id % 3 = o.qty", o="orders", c="customers",
                                                d="customers"),
                         lambda: with_condition(f"orders o {join} payments p ON p.order_id = o.id AND " + self.pick(
                             "p.at BETWEEN o.at AND o.at + interval '1 minute'",
                             "o.at > p.at - interval '30 seconds' AND o.at - interval '10 seconds' < p.at"), o="orders", p="payments"))

    def where(self):
        return self.pick("", lambda: f" WHERE {self.condition(2)}", lambda: f" WHERE {self.condition(1)} AND {self.condition(1)}")

    def order(self, count):
        """By all columns, so that only equal rows can change places."""
        keys = [f"{self.pick(i + 1, f'c{i}')}{self.pick('', ' DESC')}{self.pick('', '', ' NULLS FIRST', ' NULLS LAST')}"
                for i in self.random.sample(range(count), count)]
        return f" ORDER BY {', '.join(keys)}" + self.pick("", f" LIMIT {self.random.randint(0, 12)}")

    @staticmethod
    def items(values):
        return ", ".join(f"{value.text} AS c{i}" for i, value in enumerate(values))

    # -- statements ---

    def projection(self):
        source, fails = self.source(), self.random.random() < 0.15
        values = [self.value() for _ in range(self.random.randint(1, 4))] + [self.failing()] * fails
        text = f"SELECT {self.items(values)} FROM {source}{self.where()}"
        return Statement(text, text, [value.type for value in values])

    def sorted(self):
        source = self.source()
        values = [self.key() for _ in range(self.random.randint(1, 3))]
        text = f"SELECT {self.pick('', 'DISTINCT ')}{self.items(values)} FROM {source}{self.where()}{self.order(len(values))}"
        return Statement(text, text, [value.type for value in values], True, False)

    def grouped(self):
        source = self.source()
        keys = [self.key() for _ in range(self.random.randint(0, 2))]
        values = keys + [self.aggregate() for _ in range(self.random.randint(1, 3))]
        grouping = ", ".join(self.pick(str(i + 1), f"c{i}") for i in range(len(keys)))
        order = self.pick("", lambda: self.order(len(values)))
        text = (f"SELECT {self.items(values)} FROM {source}{self.where()}{' GROUP BY ' * bool(keys)}{grouping}"
                + self.pick("", "", " HAVING count(*) > 2", f" HAVING sum({self.member('numeric').text}) > 50") + order)
        return Statement(text, text, [value.type for value in values], bool(order), False)

    def windowed(self):
        self.use(o="orders")
        key, size, kind = self.key(), self.pick(20, 60, 300), self.pick("tumble", "hop", "session")
        advance = size // self.pick(2, 4) if kind == "hop" else size
        bounds = [Expression(name, "timestamptz") for name in ("window_start", "window_end")]
        values = [key, *bounds, self.aggregate(), self.aggregate()]
        rows = f"orders WHERE at IS NOT NULL AND {self.condition(1)}"
        window = f"{kind}(at, '{size} seconds'" + (f", every => '{advance} s')" if kind == "hop" else ")")
        if kind == "session":
            # Windows count whole milliseconds.
            with_bounds = f"""SELECT *, min(t) OVER s AS window_start, max(t) OVER s AS window_end FROM (
                SELECT *, sum(begins) OVER (PARTITION BY k ORDER BY t) AS number FROM (
                SELECT *, coalesce(t - lag(t) OVER (PARTITION BY k ORDER BY t) > interval '{size} s', true)::int AS begins FROM (
                SELECT *, {key.text} AS k, date_trunc('milliseconds', at) AS t FROM {rows}) a) b) c WINDOW s AS (PARTITION BY k, number)"""
        else:
            with_bounds = f"""SELECT *, window_start + interval '{size} s' AS window_end FROM (
                SELECT *, date_bin('{advance} s', at, 'epoch') - n * interval '{advance} s' AS window_start
                FROM generate_series(0, {size // advance - 1}) n, {rows}) a"""
        return Statement(f"SELECT {self.items(values)} FROM {rows} GROUP BY 1, {window}",
                         f"SELECT {self.items(values)} FROM ({with_bounds}) w GROUP BY 1, 2, 3", [value.type for value in values],
                         False, False)

    def statement(self):
        return self.pick(self.projection, self.projection, self.projection, self.sorted, self.grouped, self.grouped, self.windowed)
