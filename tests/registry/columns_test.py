"""pessoa topic columns, and the descriptions of CSV loads and of the registry."""
import json
import re
import unittest

from records_world import RecordsWorld
from registry_world import avro_record
from secured_world import SecuredWorld

PAYMENT = avro_record("Payment", id="long", currency=("string", "EUR"))
KEYED = {"columns": [{"name": "id", "type": "integer", "bits": 32, "nullable": False}, {"name": "note", "type": "text"}],
         "key": [{"name": "k", "column": "id"}, {"name": "n", "column": "note"}]}
TYPED = ("--number-column", "AMOUNT", "--date-column", "day=DD.MM.YYYY")
ROWS = b"id,amount,day\n007,1.50,31.12.2026\n"


class ColumnsWorld(RecordsWorld):
    def shown(self, *flags):
        return self.ok("topic", "columns", "t", "--output", "json", *flags).json()

    def types(self):
        return {column["name"]: column["type_text"] for column in self.shown()["columns"]}

    def publish(self, description, *flags):
        return self.ok("topic", "columns", "t", "--set", "-", *flags, stdin=json.dumps(description).encode())

    def load(self, rows, *flags, env=None):
        return self.ok("produce", "t", "-f", "csv", *flags, stdin=rows, env=env).err.decode()

    def follow_remedy(self, said):
        self.ok(*re.search("'pessoa (topic columns .*?)'", said)[1].split())


class Open(ColumnsWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.create("t")

    def test_a_description_is_set_shown_and_removed(self):
        before = self.ok("topic", "describe", "t", "--output", "json").json()
        self.assertIsNone(self.shown())
        self.publish(KEYED)
        shown = self.shown()
        self.assertEqual((shown["publisher"], shown["source"], shown["key"]), ("command", "published", KEYED["key"]))
        self.assertEqual(self.ok("topic", "describe", "t", "--output", "json").json(), {**before, "description": shown})
        text = self.ok("topic", "columns", "t").out
        self.assertRegex(text, rb"described by command\n.*\nid +integer\(32\) +no\nnote +text +yes\nkey: k \(column id\), n ")
        self.assertTrue(self.ok("topic", "describe", "t").out.endswith(text))
        self.publish(shown, "--publisher", "query totals")
        self.assertEqual(self.shown(), {**shown, "publisher": "query totals"})
        self.ok("topic", "columns", "t", "--remove")
        self.assertIsNone(self.shown())

    def test_mistakes_in_a_file_are_refused(self):
        for column, pattern in (({"type": "intger"}, "'a' has the unknown type 'intger'; the types are json, "),
                                ({"type": "text", "nulable": False}, "'a' cannot have 'nulable'"),
                                ({"type": "list", "elements": {"type": "txt"}}, "unknown type 'txt'"),
                                ({"type": "text", "default": None}, "has a default"), ({"type": "enum"}, "needs a list"),
                                ({"type": "enum", "labels": ["x" * 140_000]}, "the limit is 131072")):
            self.fails(2, pattern, "topic", "columns", "t", "--set", "-", stdin=json.dumps({"columns": [{"name": "a", **column}]}).encode())
        self.fails(2, "not JSON", "topic", "columns", "t", "--set", "-")
        self.fails(4, "cannot open", "topic", "columns", "t", "--set", self.path("missing"))
        self.fails(2, "either", "topic", "columns", "t", "--set", "-", "--remove")
        self.fails(4, "missing", "topic", "columns", "missing", "--remove")
        self.assertIsNone(self.shown())

    def test_names_stay_text_in_a_terminal(self):
        odd = "a\x1b[2J\nb\u202e"
        self.publish({"columns": [{"name": odd, "type": "enum", "labels": [odd]}], "key": [{"name": odd}]}, "--publisher", "p\u202e")
        text = self.ok("topic", "columns", "t").out
        self.assertEqual((text.isascii(), text.count(b"\n"), text.count(b"\x1b")), (True, 4, 0))

    def test_the_newest_schema_takes_precedence_and_keeps_the_key(self):
        self.add_schema("t-value", avro_record("Payment", id="long"))
        newest = self.add_schema("t-value", PAYMENT)
        self.assertIn(b"t-value takes precedence for readers that decode", self.publish(KEYED).err)
        shown = self.shown()
        self.assertEqual((shown["publisher"], shown["columns"][1]["default"], shown["published"]["publisher"], shown["key"]),
                         (f"schema {newest} of subject t-value", "EUR", "command", [{"name": "k", "column": "id"}, {"name": "n"}]))
        self.assertRegex(self.ok("topic", "describe", "t").out, rb'(?s)default "EUR".*takes precedence.*described by command')

    def test_a_renamed_protobuf_field_gets_no_zero_value(self):
        self.add_schema("t-value", 'syntax = "proto3"; message M { int32 qty = 1; }', extension="proto")
        self.ok("produce", "t", "--encode", stdin=b'{"qty":5}')
        self.add_schema("t-value", 'syntax = "proto3"; message M { int32 count = 1; int32 vat = 2; }', extension="proto")
        self.assertEqual([column.get("default") for column in self.shown()["columns"]], [None, 0])
        self.assertEqual(self.ok("sql", "--decode", "--output", "csv", "SELECT coalesce(count, qty) AS n, vat FROM t").out, b"n,vat\n5,0\n")

    def test_loads_keep_the_description_true_of_all_records(self):
        self.assertNotIn("warning", self.load(ROWS, *TYPED))
        self.assertEqual((self.shown()["publisher"], self.types()), ("CSV load", {"id": "json", "amount": "decimal", "day": "date"}))
        self.assertEqual(self.stored("t"), [(None, b'{"id":"007","amount":1.50,"day":"2026-12-31"}')])
        more = self.save("more.csv", b"amount,day,shop\n2,01.01.2027,Porto\n")
        self.assertNotIn("warning", self.load(ROWS, *TYPED, more, "-"))
        self.assertEqual(self.types(), {"id": "json", "amount": "decimal", "day": "date", "shop": "json"})
        self.assertIn("declared other types for 'day'", self.load(b"amount,day\n3,soon\n", *TYPED[:2]))
        merged = self.shown()
        self.assertEqual(self.types(), {"id": "json", "amount": "decimal", "day": "json", "shop": "json"})
        said = self.load(b"amount,vat\nx,y\n")
        self.assertRegex(said, "differs in 'amount', 'vat' .* give that load's flags")
        self.assertNotIn("warning", self.load(b"amount,day\n4,later\n", *TYPED[:2]))
        self.assertEqual(self.shown(), merged)
        self.follow_remedy(said)
        self.assertNotIn("warning", self.load(b"amount,vat\nx,1\n") + self.load(ROWS, *TYPED))
        self.assertIsNone(self.shown())

    def test_a_load_replaces_only_its_own_description_and_only_in_an_empty_topic(self):
        self.load(ROWS, "--skip", "1", "--numbers")
        self.assertIsNone(self.shown())
        self.load(ROWS, "--skip", "1", *TYPED)
        self.load(b"a,b\n2027-01-04 10:00,2027-01-04 10:00+01\n", "--date-column", "a=YYYY-MM-DD HH24:MI",
                  "--date-column", "b=YYYY-MM-DD HH24:MIOF")
        self.assertEqual(self.types(), {"a": "timestamp", "b": "timestamp with zone"})
        self.publish(KEYED)
        said = self.load(ROWS, *TYPED)
        self.assertRegex(said, "warning: .* described by 'command'")
        self.assertNotIn("again", said)  # the rows are loaded
        self.assertEqual((self.shown()["publisher"], len(self.stored("t"))), ("command", 2))
        self.follow_remedy(said)
        self.assertIsNone(self.shown())


class Secured(SecuredWorld, ColumnsWorld):
    def login(self, name, *grants):
        return {"PESSOA_SECRET_FILE": "", "PESSOA_CLIENT_SETTINGS": self.user(name, *grants)}

    def test_each_step_needs_its_right(self):
        self.node()
        self.create("t")
        writer, reader, watcher = self.login("writer", "--produce", "t"), self.login("reader"), self.login("watcher")
        self.ok("acl", "add", "reader", "read", "--topic", "t")
        self.ok("acl", "add", "watcher", "describe", "--topic", "*")
        self.assertNotIn("warning", self.load(ROWS, *TYPED, env=writer) + self.load(ROWS, *TYPED, env=writer))
        self.assertEqual((self.types()["day"], self.shown()["open"]), ("date", True))
        self.add_schema("t-value", PAYMENT)

        watched = self.ok("topic", "describe", "t", "--output", "json", env=watcher)
        self.assertEqual(("description" in watched.json(), watched.err), (False, b""))
        self.fails(5, "read", "topic", "columns", "t", env=watcher)
        read = self.ok("topic", "columns", "t", env=reader)
        self.assertIn(b"described by CSV load", read.out)
        self.assertIn(b"is not shown", read.err)
        self.assertEqual(self.ok("topic", "describe", "t", env=reader).err, b"")
        count = ("sql", "--output", "csv", "SELECT sum(amount) AS s FROM t")
        self.fails(5, "are in subject t-value, which cannot be read", *count, "--decode", env=reader)
        self.assertEqual(self.ok(*count, env=reader).out, b"s\n3.00\n")
        self.fails(5, "alter", "topic", "columns", "t", "--remove", env=writer)


if __name__ == "__main__":
    unittest.main()
