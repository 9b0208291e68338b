"""Random statements with nested constructs over nested_tables.TABLES, whose results SQL determines.

An order under LIMIT, DISTINCT ON, row_number or an aggregate ends with all values that are passed on, so only equal rows tie. No
expression can fail. PostgreSQL needs the collation C.
"""
from collections import Counter
from dataclasses import dataclass, field, replace

from nested_tables import DESCRIBED, TABLES, VALUES, literal

CHARACTERS_MAX, SCANS_MAX = 2500, 40  # within the limits of a statement
CONSTRUCTS = {
    "WITH", "WITH used twice", "column list", "subquery in FROM", "star", "IN", "NOT IN", "EXISTS", "NOT EXISTS", "scalar aggregate",
    "scalar with LIMIT", "scalar by key", "correlated", "further correlation", "two levels", "subquery under OR", "subquery in CASE",
    "subquery in the select list", "subquery in HAVING", "UNION", "UNION ALL", "DISTINCT", "DISTINCT ON", "LIMIT", "OFFSET",
    "row_number", "rank", "dense_rank", "JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN", "USING", "comma", "equality under OR",
    "json_agg", "array_agg", "string_agg", "bool_and", "bool_or", "aggregate with DISTINCT", "FILTER", "unnest", "ANY", "ALL",
    "IN with a row", "correlated without an equality", "correlated with a farther query", "correlated inside FROM",
    "outer column in the select list", "CROSS JOIN", "WITH ORDINALITY", "unnest in the select list", "WITH inside"}


@dataclass(frozen=True)
class Value:
    """An expression that reads a column."""
    text: str
    kind: str
    name: str = ""  # of a plain column


@dataclass
class Scope:
    columns: list
    is_described: bool = True
    outer: "Scope | None" = None
    merged: list = field(default_factory=list)  # by USING; a subquery could hide their names

    def chain(self):
        return [self, *(self.outer.chain() if self.outer else [])]


@dataclass
class Query:
    text: str
    columns: dict  # the kind of each name
    is_ordered: bool = False
    constructs: frozenset = frozenset()
    scans: int = 0  # the places in which it reads a topic


class NestedGenerator:
    def __init__(self, rng):
        self.rng = rng

    def statement(self):
        drawn = (self.draw_statement() for _ in range(100))
        return next(each for each in drawn if len(each.text) <= CHARACTERS_MAX and each.scans <= SCANS_MAX)

    def draw_statement(self):
        self.used, self.names, self.scans, self.views, self.view_uses = set(), 0, 0, {}, Counter()
        self.tables = self.rng.choice([DESCRIBED, DESCRIBED, list(TABLES), [each for each in TABLES if each not in DESCRIBED]])
        depth, definitions = self.rng.choice([1, 1, 2, 2, 3]), []
        for _ in range(self.rng.choice([0, 0, 0, 0, 1, 1, 2])):
            name, query = self.fresh("w"), self.query(depth - 1)
            names, columns = self.rename(query)
            self.views[name] = Query(name, columns, constructs=frozenset(self.used), scans=self.scans)
            self.used, self.scans = set(), 0
            definitions.append(f"{name}{names} AS ({query.text})")
        query = self.query(depth, is_outermost=True)
        prefix = "WITH " + ", ".join(definitions) + " " if definitions else ""
        return replace(query, text=prefix + query.text, constructs=frozenset(self.used), scans=self.scans)

    def fresh(self, prefix):
        self.names += 1
        return f"{prefix}{self.names}"

    def chance(self, share, construct=None):
        is_taken = self.rng.random() < share
        if is_taken and construct:
            self.used.add(construct)
        return is_taken

    def construct(self, *choices):
        chosen = self.rng.choice(choices)
        self.used.add(chosen)
        return chosen

    # -- expressions ---

    def kind(self, *scopes):
        """One that each of them has. All have an int."""
        return self.rng.choice([kind for kind in ("int", "int", "int", "text", "text", "numeric", "boolean", "date")
                                if all(any(each.kind == kind for each in scope.columns) for scope in scopes)])

    def column(self, scope, kind, seen_from=None):
        chosen = self.rng.choice([each for each in scope.columns + ([] if seen_from else scope.merged) if each.kind == kind])
        visible = (seen_from or scope).chain()
        is_unique = sum(each.name == chosen.name for level in visible for each in level.columns) == 1
        if chosen.name not in ("", "id", "k") and is_unique and all(level.is_described for level in visible) and self.chance(0.3):
            return replace(chosen, text=chosen.name)
        return chosen

    def constant(self, kind):
        return literal(self.rng.choice(VALUES[kind]))

    def value(self, scope, kind, depth=0):
        if depth > 0 and self.chance(0.6):
            return Value(self.scalar_subquery(scope, kind, depth), kind)
        if depth > 0 and self.chance(0.5, "subquery in CASE"):
            return Value(f"CASE WHEN {self.subquery_test(scope, depth)} THEN {self.operand(scope, kind)} "
                         f"ELSE {self.constant(kind)} END", kind)
        if not any(each.kind == kind for each in scope.columns):
            return Value(f"CASE WHEN {self.test(scope)} THEN {self.constant(kind)} END", kind)
        one = self.column(scope, kind)
        if self.chance(0.75):
            return one
        other, constant = self.column(scope, kind).text, self.constant(kind)
        forms = {"int": ["({0} + {1})", "({0} % 2)", "({0} - 1)"], "numeric": ["({0} * 2)", "({0} - {1})"],
                 "text": ["({0} || 'b')", "lower({0})"], "boolean": ["(NOT {0})"], "date": ["({0} + 1)"]}[kind]
        if self.chance(0.2):
            return Value(f"CASE WHEN {self.test(scope)} THEN {one.text} ELSE {self.rng.choice([other, constant, 'NULL'])} END", kind)
        form = self.rng.choice([*forms, "coalesce({0}, {2})", "coalesce({0}, {1})", "nullif({0}, {2})"])
        return Value(form.format(one.text, other, constant), kind)

    def operand(self, scope, kind):
        return self.value(scope, kind).text

    def comparison(self):
        return self.rng.choice(["=", "<>", "<>", "<", "<=", "<=", ">", ">=", ">=", "IS DISTINCT FROM"])

    def test(self, scope):
        kind = self.kind(scope)
        one = self.column(scope, kind).text
        if kind == "boolean":
            return self.rng.choice([one, f"NOT {one}", f"{one} IS NOT TRUE"])
        return self.rng.choice([f"{one} {self.comparison()} {self.constant(kind)}"] * 3 + [
            f"{one} {self.comparison()} {self.column(scope, kind).text}", f"{one} IS NOT NULL",
            f"({one} IS NULL OR {one} {self.comparison()} {self.constant(kind)})",
            f"{one} {self.rng.choice(['IN', 'NOT IN'])} ({self.constant(kind)}, {self.constant(kind)})"])

    def condition(self, scope, depth):
        if depth == 0:
            return f"({self.test(scope)} OR {self.test(scope)})" if self.chance(0.3) else self.test(scope)
        test = self.subquery_test(scope, depth)
        if self.chance(0.25, "subquery under OR"):
            return f"({test} OR {self.subquery_test(scope, depth) if self.chance(0.2) else self.test(scope)})"
        return self.rng.choice([test] * 8 + [f"NOT ({test})", f"({test}) IS NOT FALSE"])

    def across(self, one, other, operator, seen_from=None):
        """A comparison of a column of each."""
        kind = self.kind(one, other)
        sides = [self.column(each, kind, seen_from or one).text for each in (one, other)]
        if kind == "int" and self.chance(0.1):
            sides[self.rng.randrange(2)] += " + 1"
        self.rng.shuffle(sides)
        return f"{sides[0]} {operator} {sides[1]}"

    def order(self, texts):
        return ", ".join(each + self.rng.choice(["", "", " DESC", " NULLS FIRST", " DESC NULLS LAST"]) for each in texts)

    def aggregate(self, scope, kind):
        """A kind that ends in [] gives a list."""
        element = kind.removesuffix("[]")
        argument = self.operand(scope, self.kind(scope) if kind == "int" and self.chance(0.4) else element)
        name = self.construct(*{"int": ["count"], "numeric": ["sum", "min", "max", "avg"], "text": ["min", "max", "string_agg"],
                                "boolean": ["bool_and", "bool_or"], "date": ["min", "max"]}.get(kind, ["json_agg", "array_agg"]))
        if kind == "int" and self.chance(0.5):
            name, argument = self.rng.choice(["sum", "min", "max"]), self.operand(scope, "int")
        is_distinct = self.chance(0.2, "aggregate with DISTINCT")
        inside = "DISTINCT " * is_distinct + argument + ", '-'" * (name == "string_agg")
        if name.endswith("_agg"):
            first = [] if is_distinct or self.chance(0.4) else [self.operand(scope, self.kind(scope))]
            inside += " ORDER BY " + self.order([*first, argument])
        call = "count(*)" if name == "count" and self.chance(0.5) else f"{name}({inside})"
        if self.chance(0.2, "FILTER"):
            call += f" FILTER (WHERE {self.test(scope)})"
        return f"round({call}, 3)" if name == "avg" else call

    # -- subqueries in expressions ---

    def subquery_rows(self, outer, depth, correlation):
        """FROM and WHERE, and their scope. `correlation` is the share of subqueries that read the outer row."""
        if outer.outer:
            self.used.add("two levels")
        text, scope, conditions = self.sources(depth - 1, self.rng.choice([1, 1, 1, 2]), outer)
        if self.chance(0.08, "correlated without an equality"):
            conditions.append(self.rng.choice([self.across(scope, outer, self.comparison()),
                                               f"({self.across(scope, outer, '=')} OR {self.test(scope)})"]))
        elif self.chance(correlation, "correlated"):
            conditions += [self.across(scope, outer, "=") for _ in range(1 + self.chance(0.12))]
            if self.chance(0.3, "further correlation"):
                conditions.append(self.across(scope, outer, self.comparison()))
        if outer.outer and self.chance(0.3, "correlated with a farther query"):
            conditions.append(self.across(scope, outer.outer, self.rng.choice(["=", self.comparison()])))
        return self.filtered(text, scope, conditions, depth - 1), scope

    def subquery_test(self, scope, depth):
        form, kind = self.construct(*["IN", "NOT IN", "EXISTS", "NOT EXISTS", "comparison"] * 3, "ANY", "ALL"), self.kind(scope)
        if form == "comparison":
            return f"{self.operand(scope, kind)} {self.comparison()} {self.scalar_subquery(scope, kind, depth)}"
        if form.endswith("EXISTS"):
            return f"{form} (SELECT {self.rng.choice(['1', '*'])} {self.subquery_rows(scope, depth, 0.9)[0]})"
        kinds = [kind] + [self.kind(scope)] * (form.endswith("IN") and self.chance(0.15, "IN with a row"))
        operator = form if form.endswith("IN") else f"{self.rng.choice(['=', '<>', '<', '>='])} {form}"
        tested = f"({', '.join(self.operand(scope, each) for each in kinds)}) {operator}"
        scans_before = self.scans
        if self.chance(0.3):
            text = self.query(depth - 1, kinds, scope if self.chance(0.5) else None).text
        else:
            rows, inner = self.subquery_rows(scope, depth, 0.5)
            text = f"SELECT {', '.join(self.operand(inner, each) for each in kinds)} {rows}"
        self.scans += self.scans - scans_before  # a second copy may look for NULLs
        return f"{tested} ({text})"

    def scalar_subquery(self, scope, kind, depth):
        form = self.construct("scalar aggregate", "scalar aggregate", "scalar with LIMIT", "scalar by key")
        if form == "scalar by key":
            text, inner = self.table()
            inner.outer = scope
            return (f"(SELECT {self.operand(inner, kind)} FROM {text} "
                    f"WHERE {inner.columns[0].text} = {self.column(scope, 'int', inner).text})")
        rows, inner = self.subquery_rows(scope, depth, 0.7)
        if form == "scalar aggregate":
            value = self.aggregate(inner, kind)
            rows += f" HAVING count(*) {self.comparison()} {self.rng.randrange(3)}" * self.chance(0.15)
        else:
            value = self.operand(inner, kind)
        if kind == "int" and self.chance(0.2, "outer column in the select list"):
            value = self.rng.choice(["({} + {})", "coalesce({}, {})"]).format(value, self.column(scope, kind, inner).text)
        if form == "scalar aggregate":
            return f"(SELECT {value} {rows})"
        return f"(SELECT {value} {rows} ORDER BY {self.order([self.operand(inner, self.kind(inner)), value])} LIMIT 1)"

    # -- FROM ---

    def aliased(self, text, columns, is_described=True, names=""):
        alias = self.fresh("t")
        return f"{text} {alias}{names}", Scope([Value(f"{alias}.{name}", kind, name) for name, kind in columns.items()], is_described)

    def table(self):
        name = self.rng.choice(self.tables)
        self.scans += 1
        return self.aliased(name, TABLES[name], name in DESCRIBED)

    def rename(self, query):
        if not self.chance(0.25, "column list"):
            return "", query.columns
        columns = {self.fresh("c"): kind for kind in query.columns.values()}
        return f" ({', '.join(columns)})", columns

    def source(self, depth, outer):
        if self.views and self.chance(0.5):
            name = self.rng.choice(list(self.views))
            self.view_uses[name] += 1
            self.scans += self.views[name].scans
            self.used |= self.views[name].constructs | {"WITH used twice" if self.view_uses[name] > 1 else "WITH"}
            return self.aliased(name, self.views[name].columns)
        if depth == 0 or not self.chance(0.35, "subquery in FROM"):
            return self.table()
        query = self.query(depth - 1, outer=outer if outer and self.chance(0.7, "correlated inside FROM") else None)
        names, columns = self.rename(query)
        if self.chance(0.1, "WITH inside"):
            name = self.fresh("w")
            return self.aliased(f"(WITH {name}{names} AS ({query.text}) SELECT * FROM {name})", columns)
        return self.aliased(f"({query.text})", columns, names=names)

    def join_conditions(self, left, right, both):
        equality = self.across(left, right, "=", both)
        if self.chance(0.12, "equality under OR"):
            return [f"(({equality} AND {self.test(both)}) OR ({self.test(both)} AND {equality}))"]
        further = [[], [], [], [self.test(both)], [self.across(left, right, self.comparison(), both)]]
        return [equality, *self.rng.choice(further)]

    def sources(self, depth, count, outer=None):
        """The text behind FROM, its scope, and the conditions that its commas need."""
        # A full join cannot read an outer row.
        parts = [self.source(depth, outer if count == 1 else None) for _ in range(count)]
        # Each name must be unique among all sources, also the later ones.
        whole = Scope([each for _, scope in parts for each in scope.columns], all(scope.is_described for _, scope in parts), outer)
        (text, left), conditions, joinable = parts[0], [], parts[0][1].columns
        name = self.rng.choice(["k", "k", "id"])
        if count > 1 and sum(each.name == name for each in whole.columns) == count and self.chance(0.2, "USING"):
            text += "".join(f" {self.join_kind()} {each} USING ({name})" for each, _ in parts[1:])
            return text, replace(whole, merged=[Value(name, "int")] * 4), []
        for right_text, right in parts[1:]:
            is_comma, is_cross = self.chance(0.25, "comma"), count == 2 and self.chance(0.04, "CROSS JOIN")
            if is_cross:
                return f"{text} CROSS JOIN {right_text}", whole, []
            # ON sees nothing before a comma.
            earlier = left if is_comma else Scope(joinable)
            both = Scope(earlier.columns + right.columns, whole.is_described and count == 2, outer)
            joined = self.join_conditions(earlier, right, both)
            text += f", {right_text}" if is_comma else f" {self.join_kind()} {right_text} ON {' AND '.join(joined)}"
            conditions += joined * is_comma
            left, joinable = Scope(left.columns + right.columns), right.columns + joinable * (not is_comma)
        lists = [each for each in joinable if each.kind.endswith("[]")]
        if lists and self.chance(0.1, "unnest"):
            chosen, element = self.rng.choice(lists), self.fresh("c")
            is_counted = self.chance(0.3, "WITH ORDINALITY")
            columns = {element: chosen.kind[:-2]} | ({self.fresh("c"): "int"} if is_counted else {})
            unnested, scope = self.aliased(f"unnest({chosen.text})" + " WITH ORDINALITY" * is_counted, columns,
                                           names=f" ({', '.join(columns)})")
            text += self.rng.choice([", {}", " CROSS JOIN {}", " LEFT JOIN {} ON true"]).format(unnested)
            whole.columns += scope.columns * 4
        return text, whole, conditions

    def join_kind(self):
        return self.construct("JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN")

    def filtered(self, text, scope, conditions, depth):
        if self.chance(0.5 if depth else 0.25):
            conditions = [*conditions, self.condition(scope, depth)]
        self.rng.shuffle(conditions)
        return f"FROM {text}" + (" WHERE " + " AND ".join(conditions) if conditions else "")

    def rows(self, depth, outer):
        if outer:
            return self.subquery_rows(outer, depth + 1, 1)
        text, scope, conditions = self.sources(depth, self.rng.choice([1, 1, 1, 2, 2, 3]))
        return self.filtered(text, scope, conditions, depth), scope

    # -- queries ---

    def query(self, depth, kinds=None, outer=None, is_outermost=False):
        """Unless `kinds` says otherwise, the first column is an int, so that anything can be joined with it."""
        kinds = kinds or ["int", *self.rng.choices(["int", "text", "text", "numeric", "boolean", "date"], k=self.rng.randrange(3))]
        shape = self.rng.choice([self.plain] * 4 + [self.grouped] * 3 + [self.union, self.distinct_on, self.ranked])
        if is_outermost and shape == self.grouped and self.chance(0.5):
            return shape(depth, kinds + [self.rng.choice(["int[]", "text[]", "numeric[]"])], None)
        query = shape(depth, kinds, outer)
        if shape == self.distinct_on:
            return query
        is_limited = self.chance(0.2, "LIMIT")
        if not is_limited and not (is_outermost and self.chance(0.2)):
            return query
        keys = [self.rng.choice([name, str(position)]) for position, name in enumerate(query.columns, 1)]
        text = f"{query.text} ORDER BY {self.order(self.rng.sample(keys, len(keys)))}"
        if is_limited:
            text += f" LIMIT {self.rng.choice([1, 3, 5, 8])}" + f" OFFSET {self.rng.randint(1, 2)}" * self.chance(0.3, "OFFSET")
        return Query(text, query.columns, is_ordered=True)

    def select(self, items, rest, quantifier=""):
        named = {self.fresh("c"): each for each in items}
        return Query(f"SELECT {quantifier}{', '.join(f'{each.text} AS {name}' for name, each in named.items())} {rest}",
                     {name: each.kind for name, each in named.items()})

    def item(self, scope, kind, depth):
        if depth == 0 or not self.chance(0.15, "subquery in the select list"):
            return self.value(scope, kind)
        return Value(f"({self.subquery_test(scope, depth)})", kind) if kind == "boolean" else self.value(scope, kind, depth)

    def plain(self, depth, kinds, outer):
        rows, scope = self.rows(depth, outer)
        items = [self.item(scope, kind, depth) for kind in kinds]
        lists = [each for each in scope.columns if each.kind == kinds[-1] + "[]"]
        if lists and self.chance(0.15, "unnest in the select list"):
            items[-1] = Value(f"unnest({self.rng.choice(lists).text})", kinds[-1])
        return self.select(items, rows, "DISTINCT " * self.chance(0.2, "DISTINCT"))

    def grouped(self, depth, kinds, outer):
        rows, scope = self.rows(depth, outer)
        keys = [self.column(replace(scope, merged=[]), "int", scope)] * self.chance(0.8)
        keys += [self.value(scope, self.kind(scope))] * (bool(keys) and self.chance(0.3))
        # A subquery can read only a key that is a plain column.
        shown = Scope([each for each in scope.columns if keys and each.name == keys[0].name and keys[0].text in (each.text, each.name)][:1],
                      is_described=False)
        depth *= bool(keys)
        items = []
        for kind in kinds:
            fitting = [each for each in keys if each.kind == kind and each not in items]
            if fitting and self.chance(0.7):
                items.append(fitting[0])
            elif depth > 0 and kind in VALUES and self.chance(0.1, "subquery in the select list"):
                items.append(Value(self.scalar_subquery(shown, kind, depth), kind))
            else:
                items.append(Value(self.aggregate(scope, kind), kind))
        if keys:
            rows += " GROUP BY " + ", ".join(each.text for each in keys)
        total = f"{self.aggregate(scope, 'int')} {self.comparison()} "
        if depth > 0 and self.chance(0.3, "subquery in HAVING"):
            rows += " HAVING " + (total + self.scalar_subquery(shown, "int", depth) if self.chance(0.6) else self.condition(shown, depth))
        elif keys and self.chance(0.25):
            rows += f" HAVING {total}{self.constant('int')}"
        return self.select(items, rows)

    def union(self, depth, kinds, _):
        """Its branches cannot read an outer row."""
        first, *others = [(self.query if depth and self.chance(0.4) else self.plain)(max(depth - 1, 0), kinds, None)
                          for _ in range(self.rng.choice([2, 2, 3]))]

        def branch(query):
            return f"({query.text})" if " ORDER BY " in query.text or " UNION " in query.text else query.text

        return Query(branch(first) + "".join(f" {self.construct('UNION', 'UNION ALL')} {branch(each)}" for each in others), first.columns)

    def distinct_on(self, depth, kinds, outer):
        self.used.add("DISTINCT ON")
        rows, scope = self.rows(depth, outer)
        keys = list(dict.fromkeys(self.operand(scope, self.kind(scope)) for _ in range(self.rng.choice([1, 1, 2]))))
        items = [self.value(scope, kind) for kind in kinds]
        order = self.order(dict.fromkeys([*keys, self.operand(scope, self.kind(scope)), *(each.text for each in items)]))
        return replace(self.select(items, f"{rows} ORDER BY {order}", f"DISTINCT ON ({', '.join(keys)}) "), is_ordered=True)

    def ranked(self, depth, kinds, outer):
        function = self.construct("row_number", "rank", "dense_rank")
        if self.chance(0.3, "star"):
            inner = self.query(max(depth - 1, 0), kinds, outer)
            text, scope = self.aliased(f"({inner.text})", inner.columns)
            rows, items = "FROM " + text, scope.columns
        else:
            inner, (rows, scope) = None, self.rows(depth, outer)
            items = [self.value(scope, kind) for kind in kinds]
        partition = f"PARTITION BY {self.operand(scope, self.kind(scope))} " * self.chance(0.75)
        order = self.order([self.operand(scope, self.kind(scope)), *(each.text for each in items if function == "row_number")])
        window, place = f"{function}() OVER ({partition}ORDER BY {order})", self.fresh("c")
        numbered = Query(f"SELECT * {rows}", inner.columns) if inner else self.select(items, rows)
        text, scope = self.aliased(f"({numbered.text.removesuffix(' ' + rows)}, {window} AS {place} {rows})",
                                   numbered.columns | {place: "int"})
        *shown, number = scope.columns
        conditions = [self.rng.choice(["{} = 1", "{} <= 2", "{} < 4", "2 >= {}", "{} = 2", "{} BETWEEN 2 AND 3"]).format(number.text)]
        items = [number if each.kind == "int" and self.chance(0.4) else each for each in shown]
        return self.select(items, self.filtered(text, scope, conditions, 0))
