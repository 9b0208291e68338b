"""The PostgreSQL source publishes the description of each table, and only what is true of its records."""
import json
import unittest

from capture_world import CaptureWorld
from tier import long_test
from world import BINARY

ID = {"name": "id", "type": "integer", "bits": 32, "nullable": False}
V = {"name": "v", "type": "integer", "bits": 32}
KEY = [{"name": "id", "column": "id"}]
TYPES = {
    "boolean": {"type": "boolean"},
    "smallint NOT NULL": {"type": "integer", "bits": 16, "nullable": False},
    "bigint": {"type": "integer", "bits": 64},
    "oid": {"type": "integer", "bits": 64},
    "real": {"type": "float", "bits": 32},
    "double precision": {"type": "float", "bits": 64},
    "numeric": {"type": "decimal"},
    "numeric(1000, 2)": {"type": "decimal", "precision": 1000, "scale": 2},
    "numeric(5)": {"type": "decimal", "precision": 5, "scale": 0},
    "small_amount": {"type": "decimal", "precision": 8, "scale": 3},
    "text": {"type": "text"},
    "varchar(7)": {"type": "text", "length": 7},
    "char(3)": {"type": "text", "length": 3, "padded": True},
    "bytea": {"type": "bytes", "hex": True},
    "uuid": {"type": "uuid"},
    "date": {"type": "date"},
    "time(0)": {"type": "time", "precision": 0},
    "timestamp": {"type": "timestamp", "zone": False},
    "timestamptz(3)": {"type": "timestamp", "precision": 3, "zone": True},
    "interval day to hour": {"type": "interval"},
    "jsonb NOT NULL": {"type": "json"},
    "mood": {"type": "enum", "type_name": "mood", "labels": ["sad", "so so", "glad"]},
    "humour": {"type": "enum", "type_name": "mood", "labels": ["sad", "so so", "glad"]},
    "varchar(3)[]": {"type": "list", "type_name": "character varying(3)[]", "elements": {"type": "text", "length": 3}},
    "mood[]": {"type": "other", "type_name": "mood[]"},
    "timetz": {"type": "other", "type_name": "time with time zone"},
    "inet": {"type": "other", "type_name": "inet"}}
MOOD = "CREATE TYPE mood AS ENUM ('sad', 'glad'); ALTER TYPE mood ADD VALUE 'so so' BEFORE 'glad';"


class DescribingWorld(CaptureWorld):
    def described(self, topic="shop.t"):
        shown = self.run_command("topic", "columns", topic, "--output", "json")
        found = shown.json() if shown.status == 0 else None
        for column in found["columns"] if found else []:
            del column["type_text"]
        return found

    def columns(self, topic="shop.t"):
        return (self.described(topic) or {}).get("columns")


class SourceColumns(DescribingWorld):
    def test_an_empty_table_of_all_types(self):
        types = dict(TYPES)
        if self.server.version >= 15:
            types["numeric(3, -2)"] = {"type": "decimal", "precision": 3, "scale": -2}
        columns = "".join(f'"{name}" {name}, ' for name in types)
        self.sql(MOOD + f"""CREATE DOMAIN humour AS mood; CREATE DOMAIN amount AS numeric(8, 3); CREATE DOMAIN small_amount AS amount;
                            CREATE TABLE wide (id int, {columns} twice int GENERATED ALWAYS AS (id * 2) STORED, PRIMARY KEY (uuid, id));
                            ALTER TABLE wide REPLICA IDENTITY FULL""")
        self.catch_up(self.source(tables=["t", "wide"]))
        types["uuid"] = {"type": "uuid", "nullable": False}
        self.assertEqual(self.described("shop.wide"),
                         {"source": "published", "publisher": "connector shop", "key": [{"name": "uuid", "column": "uuid"}, *KEY],
                          "columns": [ID, *({"name": name, **described} for name, described in types.items())]})
        self.assertEqual(self.columns(), [ID, V])

    def test_it_follows_columns_and_labels_before_their_first_record(self):
        def await_record(number):
            self.until(lambda: f'"id":{number},' in reader.log(), f"row {number} is written")

        self.sql(MOOD)
        self.worker(self.config(self.source()))
        self.until(self.columns, "the topic is described")
        reader = self.spawn([BINARY, "consume", "shop.t", "-o", "start"])
        self.sql("ALTER TABLE t ADD m mood; INSERT INTO t VALUES (0, 0, 'sad')")
        await_record(0)
        labels = ["sad", "so so", "glad"]
        self.assertEqual(self.columns(), [ID, V, {"name": "m", "type": "enum", "type_name": "mood", "labels": labels}])
        # These follow each other faster than the source looks at the catalogue by itself.
        for number in range(1, 6):
            self.sql(f"ALTER TYPE mood ADD VALUE 'm{number}' AFTER 'sad'; INSERT INTO t VALUES ({number}, 0, 'm{number}')")
            await_record(number)
            labels.insert(1, f"m{number}")
            self.assertEqual(self.columns()[2]["labels"], labels)
        self.sql("ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'")
        self.until(lambda: self.columns()[2]["labels"][0] == "blue", "the label is renamed")
        self.sql("ALTER TABLE t DROP m; ALTER TABLE t RENAME v TO w")
        self.until(lambda: self.columns() == [ID, {**V, "name": "w"}], "the columns have changed")

    def test_a_column_is_nullable_while_older_records_may_have_null(self):
        def filled():
            self.catch_up(self.source())
            return [column["name"] for column in self.columns() if column.get("nullable") is False]

        self.sql("ALTER TABLE t ADD kept int NOT NULL, ADD loosened int NOT NULL; INSERT INTO t VALUES (1, NULL, 1, 1)")
        self.assertEqual(filled(), ["id", "kept", "loosened"])
        self.sql("UPDATE t SET v = 1; ALTER TABLE t ALTER v SET NOT NULL, ALTER loosened DROP NOT NULL, ADD late int NOT NULL DEFAULT 1")
        self.assertEqual(filled(), ["id", "kept"])
        self.ok("topic", "delete", "shop.t", "--yes")
        self.assertEqual(filled(), ["id", "v", "kept", "late"])

    def test_a_column_that_was_null_between_two_runs_is_nullable(self):
        self.sql("ALTER TABLE t ALTER v SET NOT NULL")
        self.catch_up(self.source())
        self.assertEqual(self.columns(), [ID, {**V, "nullable": False}])
        self.sql("ALTER TABLE t ALTER v DROP NOT NULL; INSERT INTO t VALUES (1, NULL);")
        self.sql("UPDATE t SET v = 1; ALTER TABLE t ALTER v SET NOT NULL")
        for _ in range(2):
            self.await_free_slot()
            self.catch_up(self.source())
            self.assertEqual(self.columns(), [ID, V])

    def test_the_select_of_a_source_compares_by_type_and_describes_each_table(self):
        def source(condition):
            self.await_free_slot()
            return self.source(tables=["t", "u"], select=["* FROM shop.t", f"id, m AS mood FROM shop.u WHERE {condition}"])

        self.sql(MOOD + """CREATE TABLE u (id int PRIMARY KEY, m mood, secret int);
                           INSERT INTO u VALUES (1, 'sad'), (2, 'so so'), (3, 'glad')""")
        self.catch_up(source("m >= 'so so'"))
        self.assertEqual(self.ids("shop.u"), [2, 3])
        self.assertEqual((self.columns(), self.described()["key"]), ([ID, V], KEY))
        self.assertEqual(self.columns("shop.u"),
                         [ID, {"name": "mood", "type": "enum", "type_name": "mood", "labels": ["sad", "so so", "glad"]}])
        self.is_blocked(source("m >= 'so-so'"), "(?s)so-so.* is no label .*write one of its labels")

    def test_settings_that_change_the_records(self):
        def described(**settings):
            self.catch_up(self.source(**settings))
            found = self.described()
            return found and (found["columns"], found.get("key"))

        self.assertEqual(described(select="* WHERE v > 0"), ([ID, V], KEY))
        self.assertEqual(described(select="id AS n, v > 0 AS has_some"),
                         ([{**ID, "name": "n"}, {"name": "has_some", "type": "boolean"}], [{"name": "id", "column": "n"}]))
        self.assertEqual(described(select="v AS _value"), None)

    @long_test
    def test_records_with_a_schema_are_described_by_the_registry(self):
        schema = json.dumps({"type": "record", "name": "t", "fields": [{"name": "id", "type": "int"}]})
        self.ok("schema", "add", "rows", "-", "--type", "avro", stdin=schema.encode())
        self.catch_up(self.source())
        self.assertEqual(self.columns(), [ID, V])
        self.catch_up(self.source(encode="rows"))
        self.assertIsNone(self.described())

    def test_the_description_of_another_publisher_stays_until_it_is_removed(self):
        other = [{"name": "x", "type": "text"}]
        self.ok("topic", "create", "shop.t", "-c", "cleanup.policy=compact")
        self.ok("topic", "columns", "shop.t", "--set", "-", stdin=json.dumps({"columns": other}).encode())
        self.sql("INSERT INTO t VALUES (1, 1)")
        worker = self.worker(self.config(self.source()))
        self.until(self.ids, "the row is written")
        self.assertRegex(worker.log(), "warning: .*described by .command.*'pessoa topic columns shop.t --remove'")
        self.assertEqual(self.columns(), other)
        self.ok("topic", "columns", "shop.t", "--remove")
        self.until(lambda: self.columns() == [ID, V], "the source has published its own")

    @long_test
    def test_a_description_that_has_grown_too_large_is_taken_back(self):
        self.sql(MOOD + "ALTER TABLE t ADD m mood")
        self.catch_up(self.source())
        self.assertEqual(len(self.columns()), 3)
        self.sql("".join(f"ALTER TYPE mood ADD VALUE '{number:060}';" for number in range(2200)) + "INSERT INTO t VALUES (1, 1, 'sad')")
        self.assertIn("warning: the columns of topic shop.t are not described", self.catch_up(self.source()))
        self.assertEqual((self.described(), self.ids()), (None, [1]))


if __name__ == "__main__":
    unittest.main(verbosity=2)
