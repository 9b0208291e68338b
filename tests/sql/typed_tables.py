"""Random PostgreSQL tables with declared types, and the statements that fill and change them."""
from dataclasses import dataclass

from statements import quoted

LABELS = ["low", "medium", "high", "10", "9", "", "Urgent"]
DEFINITIONS = f"""CREATE TYPE level AS ENUM ({", ".join(map(quoted, LABELS))}); CREATE TYPE pair AS (n int, t text);
                  CREATE DOMAIN amount AS numeric(12, 2); CREATE DOMAIN code AS varchar(30);"""
NUMBER_TEXTS = ["9", "10", "007", "7", "", "1.10", "1.1", "1e3", "-0", "0"]
TIME_TEXTS = ["2026-01-05", "2026-01-05T00:00:00Z", "2026-01-05 01:00:00+01", "2026-01-04T23:30:00-02:00", "", "2025-12-31"]
WORDS = ["Évora", "a", "B", " pad ", "pad", "true", "t", "null", "o'k", 'a"b\\', "日本", "12/15/2026", "{}"]
SMALL = ["-7", "0", "1", "2", "9", "10", "300"]
AMOUNTS = ["0", "1.1", "1.10", "9", "10.00", "-2.5", "0.01", "99999.99"]
TIMES = ["2026-01-05 00:00", "2026-01-05 09:59:59.999999", "2026-01-05 10:00", "2026-01-05 10:00:00.5", "2026-01-05 10:20",
         "2025-12-31 23:30", "2024-02-29 12:00", "1969-07-20 20:17:40"]
# The kinds that queries compute with: their types, each with its values.
COMPUTED = {
    "integer": [("smallint", SMALL), ("integer", [*SMALL, "1000000"]), ("bigint", [*SMALL, "9007199254740993", "9007199254740992"])],
    "numeric": [("numeric", [*AMOUNTS, "1e-12", "12345678901234567890.123"]), ("numeric(10, 3)", AMOUNTS), ("numeric(9)", AMOUNTS),
                ("amount", AMOUNTS)],
    "boolean": [("boolean", ["true", "false"])],
    "date": [("date", ["2026-01-05", "2026-01-06", "2025-12-31", "2024-02-29", "1969-07-20", "0987-06-05"])],
    "timestamp": [("timestamp", TIMES), ("timestamp(0)", TIMES)],
    "timestamptz": [("timestamptz", [*TIMES, "2026-01-05 01:00+01"]), ("timestamptz(3)", TIMES)],
    "enum": [("level", LABELS)],
    "text": [("text", NUMBER_TEXTS), ("code", NUMBER_TEXTS), ("text", TIME_TEXTS), ("varchar(40)", NUMBER_TEXTS + WORDS)]}
FLOATS = ["0.1", "-0", "1e-30", "3e38", "16777217", "NaN", "Infinity", "-Infinity"]
DOCUMENTS = ['{"a": [1, 2.50, {"b": null}], "c": ""}', "[]", '"text"', '"7"', '""', "1.10", "true", "12345678901234567890123",
             '{"z": 1e2, "a": 2, "a": 3}']
# These are only copied, as are the values of the kinds above that are not finite.
COPIED = {
    "real": FLOATS, "double precision": [*FLOATS, "1.7976931348623157e308", "5e-324"], "numeric": ["NaN", "Infinity", "1.500"],
    "bigint": ["-9223372036854775808", "9223372036854775807"], "oid": ["0", "4294967295"], "money": ["1234.5", "-0.01"],
    "char(4)": ["a", "007", "", "abcd"], "name": ["9", ""], '"char"': ["a", "7"], "text": ["line\nbreak\t", "\\x00", "😀", ""],
    "bytea": ["", "\\x00ff", "abcd"], "uuid": ["a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"], "bit(3)": ["010"], "varbit": ["", "0010"],
    "date": ["infinity", "0044-03-15 BC", "12026-01-05"], "timestamp": ["-infinity", "0044-03-15 12:00 BC"],
    "timestamptz": ["infinity", "12026-01-05 10:00Z"], "time": ["00:00", "24:00", "06:22:00.000001"], "timetz": ["06:22+05:30"],
    "interval": ["1 year 2 months", "-1 day +02:00:00.5", "36 hours", "0"], "json": DOCUMENTS, "jsonb": DOCUMENTS,
    "inet": ["10.0.0.1", "::1/64"], "cidr": ["10.0.0.0/8"], "macaddr": ["08:00:2b:01:02:03"], "point": ["(1.5,-2)"],
    "int4range": ["[1,5)", "empty"], "tstzrange": ["[2026-01-05 10:00Z,)"], "tsvector": ["a:1 fat:2", ""], "pg_lsn": ["16/B374D848"],
    "integer[]": ["{}", "{{1,2},{NULL,4}}"], "text[]": ['{"a,b",""}'], "level[]": ["{high,9}"], "pair": ['(1,"a b")', "(,)"],
    "xml": ['<a b="1"> x </a>', ""], "jsonpath": ["$.a[*] ? (@ > 1)"], "tsquery": ["a & !fat"], "macaddr8": ["08:00:2b:01:02:03:04:05"],
    "line": ["{1,-1,0.5}"], "lseg": ["[(0,0),(1,1)]"], "box": ["(1,1),(0,0)"], "path": ["[(0,0),(1,1)]", "((0,0),(1,1),(2,0))"],
    "polygon": ["((0,0),(1,1),(2,0))"], "circle": ["<(0,0),1.5>"], "int8range": ["(,5]"], "numrange": ["(1.10,2]"],
    "daterange": ["[2026-01-05,infinity)"], "tsrange": ["[2026-01-05 10:00,)"], "tid": ["(1,2)"], "xid": ["7"], "xid8": ["7"],
    "pg_snapshot": ["10:20:10,14"], "regtype": ["integer"], "interval day to second(1)": ["1 day 02:00:00.5"],
    "numeric[]": ["{1.10,NaN}", "[0:1]={1,2}"], "jsonb[]": ['{"{}","null",NULL}'], "bytea[]": ['{"\\\\x00"}'],
    "timestamptz[]": ['{"2026-01-05 10:00Z"}'], "char(2)[]": ["{a}"], "pair[]": ['{"(1,a)"}']}
KEYS = {"integer": ("integer", [str(number) for number in range(-2, 22)]),
        "text": ("text", NUMBER_TEXTS + WORDS),
        "numeric": ("numeric(6, 2)", [str(number / 4) for number in range(-2, 22)]),
        "date": ("date", [f"2026-01-{day:02}" for day in range(1, 25)]),
        "timestamptz": ("timestamptz", [f"2026-01-05 10:00:{number / 2}Z" for number in range(24)])}


@dataclass
class Column:
    name: str
    kind: str | None  # none: it is only copied
    type: str
    values: list
    is_nullable: bool = True

    def draw(self, rng):
        return "NULL" if self.is_nullable and rng.random() < 0.2 else quoted(rng.choice(self.values))


class Table:
    """No two tables have a column of the same name. `link` refers to the key of `parent`, which has one column."""

    def __init__(self, rng, name, parent=None, has_wide_key=False, has_all_types=False):
        self.rng, self.name, self.parent = rng, name, parent
        kind = rng.choice(["integer", "text", *KEYS])
        self.key = [Column(f"{name}_id", kind, *KEYS[kind], False)]
        if has_wide_key:
            kind = rng.choice(["enum", "boolean"])
            self.key.insert(rng.randrange(2), Column(f"{name}_part", kind, *COMPUTED[kind][0], False))
        self.others = [Column(f"{name}_{kind}{number}", kind, *each, rng.random() < 0.8) for kind, types in COMPUTED.items()
                       for number, each in enumerate(types if has_all_types else rng.choices(types, k=2))]
        if has_all_types:
            self.others += [Column(f"{name}_copied{number}", None, *each) for number, each in enumerate(COPIED.items())]
            self.others += [Column(f"{name}_{each}_null", None, each, ["null", "1"]) for each in ("json", "jsonb")]
        if parent:
            self.link = Column(f"{name}_link", parent.key[0].kind, parent.key[0].type, parent.key[0].values)
            self.others.append(self.link)
        self.columns = rng.sample(self.key + self.others, len(self.key + self.others))

    def create(self):
        columns = "".join(f"{each.name} {each.type}{' NOT NULL' * (not each.is_nullable)}, " for each in self.columns)
        return (f"CREATE TABLE {self.name} ({columns}PRIMARY KEY ({self._key_names()})); ALTER TABLE {self.name} REPLICA IDENTITY FULL;\n"
                + self.fill())

    def fill(self):
        return "".join(self._insert() for _ in range(40))

    def change(self):
        return "".join(self.rng.choice([self._insert] * 5 + [self._update] * 3 + [self._delete] + [self._change_key])()
                       for _ in range(20))

    def _key_names(self):
        return ", ".join(each.name for each in self.key)

    def _draw(self, columns):
        return ", ".join(each.draw(self.rng) for each in columns)

    def _some_rows(self):
        column = self.rng.choice([each for each in self.columns if each.kind not in (None, "boolean")])
        return f"{column.name} IS NOT DISTINCT FROM {column.draw(self.rng)}"

    def _insert(self):
        return f"INSERT INTO {self.name} VALUES ({self._draw(self.columns)}) ON CONFLICT DO NOTHING;\n"

    def _update(self):
        changes = ", ".join(f"{each.name} = {each.draw(self.rng)}" for each in self.rng.sample(self.others, len(self.others) // 4))
        return f"UPDATE {self.name} SET {changes} WHERE {self._some_rows()};\n"

    def _delete(self):
        names = self._key_names()
        return (f"DELETE FROM {self.name} WHERE ({names}) IN "
                f"(SELECT {names} FROM {self.name} WHERE {self._some_rows()} ORDER BY {names} LIMIT 2);\n")

    def _change_key(self):
        names, key = self._key_names(), self._draw(self.key)
        return (f"UPDATE {self.name} SET ({names}) = ROW({key}) "
                f"WHERE ({names}) = (SELECT {names} FROM {self.name} WHERE {self._some_rows()} ORDER BY {names} LIMIT 1) "
                f"AND NOT EXISTS (SELECT FROM {self.name} WHERE ({names}) = ({key}));\n")


def draw_tables(rng):
    """Sales refer to shops, and those to lands."""
    lands = Table(rng, "land")
    shops = Table(rng, "shop", lands)
    return [Table(rng, "sale", shops, has_wide_key=rng.random() < 0.5), shops, lands, Table(rng, "wide", has_all_types=True)]
