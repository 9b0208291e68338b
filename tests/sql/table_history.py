"""Random changes to the tables of statements.SCHEMA, as records and as statements for PostgreSQL."""
from decimal import Decimal

from rows import as_record, make_rows
from statements import SCHEMA, quoted

AMOUNTS = [Decimal(text) for text in ("1", "1.0", "2.50", "2.5", "-2.5", "7", "0.250", "0", "0.00")]
RATES = [1, 2, "2.50", None, 3, "n/a"]


class TableHistory:
    """Its methods return records, as pairs of a key and a value."""

    def __init__(self, rng):
        self.rng = rng
        self.rows = {table: {} for table in SCHEMA}

    def draw_rows(self, table):
        rows = make_rows(self.rng)[table]
        for row in rows:
            for name in sorted(row.keys() & {"price", "credit", "amount"}):
                row[name] = self.rng.choice([row[name], self.rng.choice(AMOUNTS), self.rng.choice(AMOUNTS)])
            row["rate"] = self.rng.choice(RATES)
        return rows

    def put(self, table, row):
        self.rows[table][row["id"]] = row
        return str(row["id"]), as_record(row, self.rng)

    def remove(self, table, key, value=None):
        self.rows[table].pop(key, None)
        return str(key), value

    def fill(self, table):
        return [self.put(table, row) for row in self.draw_rows(table) if self.rng.random() < 0.9]

    def delete(self, table, share):
        """At least one row, if there is any."""
        keys = sorted(self.rows[table])
        return [self.remove(table, key) for key in self.rng.sample(keys, min(len(keys), 1 + int(share * len(keys))))]

    def change(self, table):
        records, drawn = [], self.draw_rows(table)
        for new in self.rng.choices(drawn, k=len(drawn) // 3):
            old, name, chance = self.rows[table].get(new["id"], new), self.rng.choice(list(new)), self.rng.random()
            if chance < 0.15:
                records.append(self.remove(table, new["id"], self.rng.choice([None, None, None, "no JSON"])))
            else:
                records.append(self.put(table, old if chance < 0.25 else old | {name: new[name]} if chance < 0.6 else new))
        return records

    def as_statements(self):
        """They create the present rows for one session of PostgreSQL."""
        text = ""
        for table, columns in SCHEMA.items():
            text += f"CREATE TEMPORARY TABLE {table} ({', '.join(map(' '.join, columns.items()))});\n"
            for row in self.rows[table].values():
                values = ("NULL" if row[name] is None else quoted(str(row[name])) for name in columns)
                text += f"INSERT INTO {table} VALUES ({', '.join(values)});\n"
        return text
