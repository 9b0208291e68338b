"""A column holds its value, or is widened, or the sink blocks."""
import datetime
import json
import random
import unittest
from decimal import Decimal
from pathlib import Path

from lake_world import LakeWorld, without_own

KEEP = "-c", "keep_misfits=true"
PRICE = {"name": "price", "type": "decimal", "precision": 5, "scale": 2}


class Inferred(LakeWorld):
    def load(self, *runs):
        """The sink runs after each list of records."""
        for records in runs:
            self.produce("t", records, "-p", "0")
            self.assertNotIn("_rest", self.fill("t"))
        rows = self.rows("t")
        self.assertEqual({row["_rest"] for row in rows}, {None})
        self.assertEqual([self.verify("t")[key] for key in ("differs", "equal")], [False, len(rows)])
        return without_own(rows)

    def test_a_column_that_meets_another_type_becomes_text(self):
        first = {"zip": 4000, "day": "2026-01-05", "ok": True, "who": {"age": 7}, "any": 1, "list": [1], "at": "2026-01-05T10:00:00Z"}
        second = {"zip": "SW1A 1AA", "day": "2026-01-05T10:00:00Z", "ok": "maybe", "who": {"age": "old"}, "any": {"a": 1},
                  "list": [[2]], "at": "2026-01-05T10:00:00.000000001Z"}
        self.assertEqual(self.load([first], [second]), [
            {**first, "zip": "4000", "ok": "true", "who": {"age": "7"}, "any": "1", "list": "[1]"},
            {**second, "any": '{"a":1}', "list": "[[2]]"}])

    def test_a_double_that_cannot_hold_an_older_number_becomes_text(self):
        self.assertEqual(self.load([{"n": 2**53 + 1}], [{"n": 0.30000000000000004}]), [{"n": str(2**53 + 1)}, {"n": "0.30000000000000004"}])

    def test_repeated_members_cases_offsets_and_empty_values(self):
        rows = self.load(['{"a": "b", "a": "c", "Name": "x", "at": "2026-01-05T11:00:00+01:00", "tags": [], "n": 1}'],
                         ['{"a": "b", "a": null, "name": "y", "tags": ["z"], "n": ""}'])
        at = datetime.datetime(2026, 1, 5, 10, tzinfo=datetime.UTC)
        self.assertEqual(rows, [{"a": "c", "Name": "x", "at": at, "tags": "[]", "n": 1}, {"Name": "y", "tags": '["z"]'}])

    def test_untidy_records_leave_nothing_in_rest(self):
        chance = random.Random(1)

        def value(depth):
            scalars = [chance.randrange(99), 2**62 + 1, 0.5, 0.1 + 0.2, "x", "2026-01-05", "2026-01-05T10:00:00Z", True, None]
            kind = chance.randrange(8 if depth < 3 else 6)
            if kind == 6:
                return [value(depth + 1) for _ in range(chance.randrange(3))]
            return {name: value(depth + 1) for name in chance.sample("xyz", chance.randrange(3))} if kind == 7 else chance.choice(scalars)

        self.load(*([{f"c{n}": value(0) for n in chance.sample(range(60), 20)} for _ in range(2)] for _ in range(5)))

    def test_a_field_without_a_column_and_broken_json_are_bad_records(self):
        self.ok("topic", "create", "t", "-p", "1")
        self.produce("t", [{"n": 1}, {"n": 2, "größe": 1, "_offset": 7}, '{"n": 3', {"n": 4}])
        self.cannot_fill("offset 1: the field '_offset' can have no column.*keep_misfits = true", "t")
        self.assertEqual(without_own(self.rows("t")), [{"n": 1}])
        letters = "--name", "lake", "-c", "on_bad_record=dead-letter"
        self.assertIn("1 record", self.fill("t", *letters))
        self.assertEqual(without_own(self.rows("t")), [{"n": 1}, {"n": 4}])
        self.assertEqual(len(self.values("connect.lake.dead")), 2)
        self.assertEqual([self.verify("t", *letters)["notCompared"]["badRecords"], self.verify("t")["differs"]], [2, True])


class Described(LakeWorld):
    def register(self, schema, suffix=".avsc"):
        path = Path(self.path("schema" + suffix))
        path.write_text(json.dumps(schema))
        self.ok("schema", "add", "t-value", str(path))

    def register_fields(self, *fields):
        self.register({"type": "record", "name": "row", "fields": list(fields)})

    def test_a_misfit_blocks_after_the_records_before_it(self):
        self.ok("topic", "create", "t", "-p", "1")
        self.describe("t", PRICE)
        self.produce("t", [{"price": 1, "later": 2}, {"price": "1.005"}, {"price": 3}])
        self.cannot_fill("offset 1: the value .*1.005.* of the field 'price' does not fit.*decimal\\(5,2\\)", "t")
        self.assertEqual(without_own(self.rows("t")), [{"price": 1, "later": 2}])
        self.describe("t", {**PRICE, "scale": 3})
        self.fill("t")
        self.assertEqual([row["price"] for row in self.rows("t")], [1, Decimal("1.005"), 3])
        self.assertEqual(self.types("t")["price"], "decimal(6, 3)")

    def test_a_keyed_table_waits_until_the_row_is_corrected(self):
        self.create_table_topic("t")
        self.describe("t", PRICE)
        self.put("t", {"a": {"price": 1}})
        self.fill("t")
        self.put("t", {"a": {"price": "NaN"}, "b": {"price": 2}})
        self.cannot_fill("offset 1: the value .*NaN.*\n.*correct or delete that row", "t")
        self.assertEqual(self.by_key("t"), {"a": {"price": 1}})
        self.put("t", {"a": {"price": 3}})
        self.fill("t")
        self.assertEqual(self.by_key("t"), {"a": {"price": 3}, "b": {"price": 2}})

    def test_a_new_type_that_cannot_hold_an_older_row_blocks(self):
        self.produce("t", [{"at": "2026-01-05 10:00:00"}])
        self.describe("t", {"name": "at", "type": "timestamp", "zone": False})
        self.fill("t")
        self.describe("t", {"name": "at", "type": "timestamp"})
        self.cannot_fill("cannot hold the row from topic t", "t")
        self.assertEqual(self.types("t"), {"at": "timestamp"})
        self.fill("t", *KEEP)
        self.assertFalse(self.verify("t", *KEEP)["differs"])

    def test_each_record_converts_by_its_own_schema(self):
        self.register_fields({"name": "a", "type": "string"}, {"name": "b", "type": "bytes"})
        self.produce("t", [{"a": "abcd", "b": "dGV4dA=="}], "--encode", "-p", "0")
        self.fill("t")
        self.produce("t", [{"a": "efgh", "b": "dGV4dA=="}], "--encode", "-p", "0")
        self.register_fields({"name": "a", "type": "bytes"}, {"name": "b", "type": "string"}, {"name": "c", "type": "int", "default": 7})
        self.produce("t", [{"a": "AP8=", "b": "more", "c": 1}], "--encode", "-p", "0")
        for place, kind in (("lake", bytes), ("new", str)):
            self.lake = self.lake.with_name(place)
            self.fill("t")
            text = [each.encode() if kind is bytes else each for each in ("text", "text", "more")]
            self.assertEqual([(row["a"], row["b"], row["c"]) for row in self.rows("t")],
                             list(zip([b"abcd", b"efgh", b"\0\xff"], text, [7, 7, 1])))
            self.assertEqual([self.verify("t")[key] for key in ("differs", "equal")], [False, 3])

    def test_a_number_of_json_schema_is_a_number(self):
        self.register({"type": "object", "properties": {"n": {"type": "number"}}}, ".json")
        self.produce("t", [{"n": 1.5}], "--encode")
        self.fill("t")
        self.assertEqual(without_own(self.rows("t")), [{"n": Decimal("1.5")}])

    def test_a_load_describes_a_topic_whose_subject_has_outlived_it(self):
        self.register_fields({"name": "amount", "type": "int"})
        self.ok("produce", "t", "--create", "-f", "csv", "--number-column", "amount", stdin=b"shop,amount\nPorto,1.5\n")
        self.fill("t")
        self.assertEqual(without_own(self.rows("t")), [{"shop": "Porto", "amount": Decimal("1.5")}])


if __name__ == "__main__":
    unittest.main()
