"""A topic of Debezium's change events is a table for SQL, views and sinks. scripts/interop debezium runs the real one."""
import base64
import json
import os
import random
import unittest
from decimal import Decimal
from pathlib import Path

from capture_world import CaptureWorld
from world import BINARY

SEED = int(os.environ.get("PESSOA_SEED", "1"))
ID = {"type": "int32", "optional": False, "field": "id"}
COLUMNS = [ID, {"type": "string", "field": "land"},
           {"type": "bytes", "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": "2"}, "field": "amount"}]


def unscaled(number):
    return base64.b64encode(number.to_bytes(number.bit_length() // 8 + 1, "big", signed=True)).decode()


def with_schema(fields, payload):
    return json.dumps({"schema": {"type": "struct", "fields": fields}, "payload": payload}, separators=(",", ":"))


def event(operation, number, row=None, columns=COLUMNS, key=ID):
    parts = [{"type": "struct", "fields": columns, "field": name} for name in ("before", "after")]
    return (with_schema([key], {"id": number}),
            with_schema(parts, {"before": None, "after": row and {"id": number, **row}, "source": {}, "op": operation}))


class Debezium(CaptureWorld):
    def setUp(self):
        super().setUp()
        self.ok("topic", "create", "db.orders", "-p", "1")
        self.ok("topic", "columns", "db.orders", "--envelope", "debezium")

    def select(self, statement):
        return [json.loads(line, parse_float=Decimal) for line in self.ok("sql", statement, "--output", "json").out.decode().splitlines()]

    def change(self, chance, rows):
        """Random events, which `rows` follows."""
        events = []
        for _ in range(60):
            number = chance.randint(1, 15)
            if number in rows and chance.random() < 0.4:
                del rows[number]
                events += [event("d", number), *[(event("d", number)[0], None)] * chance.randint(0, 1)]
                continue
            operation = "u" if number in rows else chance.choice("cr")
            rows[number] = land, cents = chance.choice(["PT", "BR"]), chance.randint(-10**6, 10**20)
            events.append(event(operation, number, {"land": land, "amount": unscaled(cents)}))
        self.put_records("db.orders", *events)

    def test_sql_a_view_and_sinks_follow_updates_and_deletes(self):
        chance, rows = random.Random(SEED), {}
        self.change(chance, rows)
        self.sql("CREATE TABLE orders (id int PRIMARY KEY, land text, amount numeric);"
                 "CREATE TABLE pt (id int PRIMARY KEY, amount numeric)")
        totals = 'SELECT land, count(*) AS n, sum(amount) AS total FROM "db.orders" GROUP BY land'
        self.spawn([BINARY, "sql", "INSERT INTO totals " + totals, "--state-dir", self.path("view")])
        for _ in range(3):
            self.change(chance, rows)
            wanted = [{"land": land, "n": len(amounts), "total": Decimal(sum(amounts)) / 100} for land in ("BR", "PT")
                      if (amounts := [cents for own, cents in rows.values() if own == land])]
            self.assertEqual(self.select(totals + " ORDER BY land"), wanted, f"seed {SEED}")
            self.assertEqual(self.select('SELECT count(*) AS n FROM "db.orders"'), [{"n": len(rows)}])
            self.until(lambda: self.run_command("topic", "describe", "totals").status == 0, "the view begins")
            self.until(lambda wanted=wanted: self.run_command("sql", "SELECT land FROM totals").status == 0
                       and self.select("SELECT * FROM totals ORDER BY land") == wanted, "the view is current")
            self.catch_up({**self.sink(topics=["db.orders"], table="orders"),
                           "sink.pt": self.sink(topics=["db.orders"], table="pt", select="id, amount WHERE land = 'PT'")["sink.copy"]})
            self.assertEqual(self.sql("SELECT id, land, (amount * 100)::numeric(30) FROM orders ORDER BY id"),
                             [f"{number}|{land}|{cents}" for number, (land, cents) in sorted(rows.items())])
            self.assertEqual(self.sql("SELECT id FROM pt ORDER BY id"), [str(number) for number in sorted(rows) if rows[number][0] == "PT"])

    def test_the_newest_event_describes_the_table_that_a_sink_creates(self):
        day = {"type": "int32", "name": "io.debezium.time.Date", "field": "day"}
        self.put_records("db.orders", event("c", 1, {"land": "PT", "amount": unscaled(150)}),
                         event("c", 2, {"land": None, "amount": None, "day": 1}, [*COLUMNS, day]), (event("d", 3)[0], None))
        self.ok("topic", "columns", "db.orders", "--envelope", "debezium")
        self.catch_up(self.sink(topics=["db.orders"], table="orders", create=True))
        self.assertEqual(self.sql("SELECT id + 1, upper(land), amount * 2, day - '1970-01-01' FROM orders ORDER BY id"),
                         ["2|PT|3.00|", "3|||1"])
        self.assertEqual(self.sql("SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'orders'::regclass "
                                  "AND contype = 'p'"), ["PRIMARY KEY (id)"])

    def test_logical_types_get_their_usual_form(self):
        cases = {"io.debezium.time.Date": (-1, "1969-12-31"), "io.debezium.time.MicroTime": (-90_000_500_000, "-25:00:00.5"),
                 "io.debezium.time.Timestamp": (-1, "1969-12-31T23:59:59.999"),
                 "io.debezium.time.NanoTimestamp": (86_400_000_000_001, "1970-01-02T00:00:00.000000001"),
                 "io.debezium.data.Json": ('{"a": [1.10]}', {"a": [Decimal("1.10")]}),
                 "io.debezium.data.VariableScaleDecimal": ({"scale": 3, "value": unscaled(-5)}, Decimal("-0.005"))}
        columns = [{"name": name, "field": name[12:]} for name in cases] + [{"items": {"name": "io.debezium.time.Date"}, "field": "days"}]
        self.put_records("db.orders", event("c", 1, {**{name[12:]: pair[0] for name, pair in cases.items()}, "days": [0, None]}, columns))
        self.assertEqual(self.select('SELECT * FROM "db.orders"'),
                         [{"id": 1, **{name[12:]: pair[1] for name, pair in cases.items()}, "days": ["1970-01-01", None]}])

    def test_events_without_schemas_are_rows_too(self):
        self.put_records("db.orders", *(('{"id":2}', json.dumps({"after": {"id": 2, "land": land}, "op": "u"})) for land in ("PT", "AO")))
        self.assertEqual(self.select('SELECT _key.id AS id, land FROM "db.orders"'), [{"id": 2, "land": "AO"}])

    def test_a_key_with_another_schema_is_refused(self):
        self.put_records("db.orders", event("c", 1, {"v": 0}), event("d", 1, key={**ID, "type": "int64"}))
        self.fails(1, "its key has another schema", "sql", 'SELECT count(*) FROM "db.orders"')
        self.is_blocked(self.sink(topics=["db.orders"]), "offset 1: its key has another schema")

    def test_a_copy_has_plain_keys_and_follows_deletions(self):
        self.put_records("db.orders", event("c", 1, {"land": "PT"}), event("c", 2, {"land": "BR"}), event("d", 1))
        for name, source in {"rows": '"db.orders"', "versions": 'changes("db.orders")'}.items():
            self.spawn([BINARY, "sql", f"INSERT INTO {name} SELECT * FROM {source}", "--state-dir", self.path(name)])
        self.assertEqual([json.loads(value)["id"] for _, value in self.read("versions", 2)], [1, 2])
        self.read("rows", 1)
        self.assertEqual(self.select("SELECT _key.id AS id, land FROM rows"), [{"id": 2, "land": "BR"}])

    def test_the_lake_has_the_rows_of_a_topic_that_is_not_compacted(self):
        self.put_records("db.orders", event("c", 1, {"land": "PT"}), event("c", 2, {"land": "BR"}), event("d", 1))
        self.ok("topic", "columns", "db.orders", "--envelope", "debezium")
        self.ok("lake", "run", "db.orders", "--to", self.path("lake"), "-e")
        self.assertRegex(self.ok("lake", "verify", "db.orders", "--to", self.path("lake")).out.decode(), r"\b1 rows? equal")

    def test_events_that_give_no_row_are_bad_records(self):
        for record, reason in ((event("t", 1), "was truncated"), ((event("c", 1)[0], '{"id":1}'), "no change event of Debezium"),
                               (event("u", 1, {"land": "__debezium_unavailable_value"}), "lacks the value of its column .land."),
                               (event("u", 1, {"tags": ["__debezium_unavailable_value"]}), "lacks the value of its column .tags."),
                               (event("u", 1, {"amount": "1,5"}), "does not fit the type")):
            self.put_records("db.orders", record)
            self.fails(1, reason, "sql", 'SELECT count(*) FROM "db.orders"')
        self.is_blocked(self.sink(topics=["db.orders"]), "offset 0: its table was truncated")
        self.fails(2, "the only --envelope is debezium", "topic", "columns", "db.orders", "--envelope", "maxwell")

    def test_an_archive_keeps_the_events(self):
        record = event("d", 1)
        self.put_records("db.orders", record)
        self.catch_up({"sink.archive": {"type": "file", "topics": ["db.orders"], "directory": "archive", "format": "values"}})
        self.assertEqual([path.read_text() for path in Path(self.path("archive")).rglob("*.jsonl")], [record[1] + "\n"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
