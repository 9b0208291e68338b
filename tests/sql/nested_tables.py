"""Small tables with many equal values and NULLs, and their random changes, as records and as statements for PostgreSQL."""
import json
from datetime import date
from decimal import Decimal

from statements import quoted

# Each has an `id`, which is its key, and a `k` for USING. All other names are unique.
TABLES = {"orders": {"buyer": "int", "qty": "int", "price": "numeric", "note": "text", "paid": "boolean", "placed": "date",
                     "sizes": "int[]"},
          "buyers": {"age": "int", "credit": "numeric", "city": "text", "active": "boolean", "born": "date", "tags": "text[]"},
          "parts": {"stock": "int", "label": "text"},
          "visits": {"visitor": "int", "spent": "numeric", "page": "text", "mobile": "boolean", "scores": "int[]"},
          "pages": {"hits": "int", "weight": "numeric", "title": "text", "shown": "boolean", "words": "text[]"}}
TABLES = {name: {"id": "int", "k": "int", **columns} for name, columns in TABLES.items()}
DESCRIBED = ("orders", "buyers", "parts")
IDS = {"orders": 16, "buyers": 9, "parts": 5, "visits": 14, "pages": 8}
VALUES = {"int": [0, 1, 1, 2, 2, 3, 4, 5], "numeric": [Decimal(each) for each in ("-2.50", "0.00", "1.00", "2.00", "2.50", "7.25")],
          "text": ["a", "ab", "B", "b", "é", "o'k"], "boolean": [True, False], "date": [date(2026, 1, day) for day in (4, 5, 6, 31)]}
TYPES = {"int": {"type": "integer", "bits": 32}, "numeric": {"type": "decimal", "precision": 6, "scale": 2}, "text": {"type": "text"},
         "boolean": {"type": "boolean"}, "date": {"type": "date"}}
TYPES |= {kind + "[]": {"type": "list", "elements": each} for kind, each in TYPES.items()}


def description(table):
    return {"columns": [{"name": name, **TYPES[kind], "nullable": name != "id"} for name, kind in TABLES[table].items()],
            "key": [{"name": "id", "column": "id"}]}


def literal(value):
    if value is None:
        return "NULL"
    if isinstance(value, list):
        return quoted("{" + ",".join("NULL" if each is None else str(each) for each in value) + "}")
    if isinstance(value, date):
        return f"date '{value}'"
    return quoted(value) if isinstance(value, str) else str(value).lower()


class Tables:
    def __init__(self, rng):
        self.rng = rng
        self.rows = {table: {} for table in TABLES}

    def draw(self, kind):
        if self.rng.random() < 0.15:
            return None
        if kind.endswith("[]"):
            return [self.draw(kind[:-2]) for _ in range(self.rng.randrange(4))]
        return self.rng.choice(VALUES[kind])

    def record(self, table, key):
        """Described rows are spelt as the PostgreSQL source does. The others have plain numbers, and may leave out a NULL."""
        row, is_described = self.rows[table].get(key), table in DESCRIBED
        members = (f'"{name}":{value if isinstance(value, Decimal) and not is_described else json.dumps(value, default=str)}'
                   for name, value in (row or {}).items() if value is not None or is_described or self.rng.random() < 0.5)
        return f'{{"id":{key}}}', row and "{" + ",".join(members) + "}"

    def change(self, table, share):
        """Inserts, updates and deletes about that share of the rows. Returns pairs of a key and a value."""
        rows, records = self.rows[table], []
        for key in self.rng.choices(range(IDS[table]), k=max(1, int(share * IDS[table]))):
            new = {name: self.draw(kind) for name, kind in TABLES[table].items()} | {"id": key}
            name, chance = self.rng.choice(list(new)), self.rng.random()
            if chance < 0.2:
                rows.pop(key, None)
            else:
                rows[key] = rows.get(key, new) | {name: new[name]} if chance < 0.6 else new
            records.append(self.record(table, key))
        return records

    def as_statements(self):
        """They create the present rows for one session of PostgreSQL."""
        return "".join(f"CREATE TEMPORARY TABLE {table} ({', '.join(map(' '.join, columns.items()))});\n"
                       + "".join(f"INSERT INTO {table} VALUES ({', '.join(map(literal, row.values()))});\n"
                                 for row in self.rows[table].values()) for table, columns in TABLES.items())
