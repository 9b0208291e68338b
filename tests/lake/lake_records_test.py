"""Tables of all records: types and their changes, partitions, bounds, and the command."""
import base64
import datetime
import json
import re
import shutil
import subprocess
import unittest
from decimal import Decimal
from pathlib import Path

import pyarrow.parquet

from lake_world import LakeWorld, unused_files, without_own
from sink_history import SinkHistory
from world import BINARY

UTC = datetime.timezone.utc
KEEP = "-c", "keep_misfits=true"


def as_bytes(raw):
    return {"base64": base64.b64encode(raw).decode()}


class Records(LakeWorld, SinkHistory):
    def test_each_record_is_one_row_after_several_runs(self):
        self.ok("topic", "create", "shop.Orders", "-p", "3")
        self.assertEqual(self.ok(*self.arguments("run", "shop.*"), "-e").out.decode().count(str(self.lake / "shop_orders")), 3)
        self.assertEqual(self.rows("shop_orders"), [])
        for start in (0, 50):
            self.put_records("shop.Orders", *((f"k{n % 7}", json.dumps({"n": n})) for n in range(start, start + 50)))
            self.assertIn("50 records written", self.fill("shop.*"))
        rows = self.rows("shop_orders")
        self.assertEqual([(row["_topic_partition"], row["_offset"], row["_key"], json.dumps({"n": row["n"]})) for row in rows],
                         sorted((each["partition"], each["offset"], each["key"], each["value"]) for each in self.records("shop.Orders")))
        _, newest = self.metadata("shop_orders")
        self.fill("shop.*")
        self.assertEqual(self.metadata("shop_orders")[1], newest, "nothing has changed")
        self.assertEqual(self.verify("shop.Orders")["equal"], 100)
        self.assertEqual(unused_files(self.lake / "shop_orders"), [])

    def test_types_are_inferred_and_misfits_can_be_kept(self):
        self.produce("t",
                     ['{"n": 9, "total": 9, "at": "2026-01-05T10:00:00Z", "day": "2026-01-05", "ok": true, "tags": [], "v": 1, "V": 2}',
                      '{"n": 10, "total": 121.50, "items": [{"sku": "a", "n": 1}, null, {"sku": "b"}], "who": {"name": "\\u00e9"}}',
                      '{"n": "n/a", "at": "2026-01-05T10:00:00.0000001Z", "_offset": 7, "ratio": 0.30000000000000004, "items": []}',
                      '{"n": 11, "n": 12, "who": {"name": [1]}, "with space.and dot": 1}'])
        self.assertNotIn("warning", self.fill("t", *KEEP))
        rows = self.rows("t")
        at = datetime.datetime(2026, 1, 5, 10, tzinfo=UTC)
        self.assertEqual(without_own(rows), [
            {"n": 9, "total": 9, "at": at, "day": at.date(), "ok": True, "v": 1},
            {"n": 10, "total": Decimal("121.5"), "items": [{"sku": "a", "n": 1}, None, {"sku": "b", "n": None}], "who": {"name": "é"}},
            {"at": at, "ratio": 0.30000000000000004, "items": []},
            {"n": 12, "who": {"name": None}, "with space.and dot": 1}])
        self.assertEqual([row["_rest"] for row in rows],
                         ['{"tags":[],"V":2}', None, '{"n":"n/a","at":"2026-01-05T10:00:00.0000001Z","_offset":7}',
                          '{"who":{"name":[1]}}'])
        self.assertEqual([self.verify("t", *KEEP)[key] for key in ("differs", "equal")], [False, 4])
        self.assertEqual([self.verify("t")["differs"], self.verify("t")["misfits"]["count"]], [True, 3])

    def test_no_two_fields_have_one_path(self):
        for value in ({"log": {"level": "y"}, "l": [1], "a.b": 1}, {"Log.level": "x", "l.element": 2, "a": {"b": 2, "c": 3}}):
            self.produce("t", [value])
            self.fill("t", *KEEP)
        rows = self.rows("t")
        self.assertEqual(without_own(rows), [{"log": {"level": "y"}, "l": [1], "a.b": 1}, {"a": {"c": 3}}])
        self.assertEqual(rows[1]["_rest"], '{"Log.level":"x","l.element":2,"a":{"b":2}}')
        self.assertEqual(self.verify("t", *KEEP)["equal"], 2)

    def test_sums_and_averages_of_a_query_are_numbers_and_dates_may_have_empty_cells(self):
        self.ok("produce", "sales", "--create", "-f", "csv", "--number-column", "amount",
                stdin=b"shop,amount,day\nPorto,121.50,2026-01-05\nFaro,9,\nPorto,300,\nPorto,8.50,\n")
        self.spawn([BINARY, "sql", "INSERT INTO totals SELECT shop, sum(amount) AS total, avg(amount) AS mean FROM sales GROUP BY shop"])
        self.until(lambda: b"430" in self.run_command("consume", "totals", "-o", "start", "-e").out, "the query has all sales")
        self.fill("totals", "sales")
        self.assertEqual(self.types("sales")["day"], "date")
        self.assertEqual({row["shop"]: (row["total"], round(row["mean"], 10), row["_rest"]) for row in self.rows("totals")},
                         {"Porto": (430, Decimal("143.3333333333"), None), "Faro": (9, 9, None)})

    def test_days_out_of_order_share_their_files(self):
        days = [datetime.date(2024, 1, 1) + datetime.timedelta(days=n * 37 % 100) for n in range(1000)]
        self.produce("t", [{"day": each.isoformat()} for each in days])
        self.fill("t", "--partition-by", "day(day)")
        self.assertLessEqual(len(list((self.lake / "t/data").iterdir())), 200)
        self.assertEqual(self.verify("t")["equal"], 1000)

    def test_bytes_stay_bytes(self):
        self.put_records("t", {"key": as_bytes(b"\0\0\0\0\0\0\0\xff"), "value": as_bytes(b"\0\0\0\0\x07\xfe"), "timestamp": 1,
                               "headers": [{"key": "h", "value": as_bytes(b"\xff")}, {"key": "h", "value": None}]},
                         ("k", "plain text"), ("k", None), ("k", "[1]"))
        self.assertIn("3 records written, 1 filtered out", self.fill("t"))
        rows = self.rows("t")
        self.assertEqual(without_own(rows),
                         [{"_value": b"\0\0\0\0\x07\xfe", "_key_bytes": b"\0\0\0\0\0\0\0\xff"}, {"_value": b"plain text"},
                          {"_value": b"[1]"}])
        self.assertEqual(rows[0]["_headers"], [{"key": "h", "value": b"\xff"}, {"key": "h", "value": None}])
        self.assertEqual(rows[0]["_timestamp"], datetime.datetime.fromtimestamp(0.001, UTC))
        self.assertEqual(self.verify("t")["equal"], 3)

    def test_records_with_a_schema_are_decoded(self):
        schema = Path(self.path("order.avsc"))
        schema.write_text(json.dumps({"type": "record", "name": "order", "fields": [
            {"name": "total", "type": {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}},
            {"name": "at", "type": {"type": "int", "logicalType": "time-millis"}}, {"name": "raw", "type": "bytes"},
            {"name": "stock", "type": {"type": "map", "values": {"type": "array", "items": "int"}}}]}))
        self.ok("schema", "add", "t-value", str(schema))
        self.produce("t", [{"total": "-12.50", "at": "10:00:05", "raw": "AP8=", "stock": {"a": [1, 2], "b": []}}], "--encode")
        self.fill("t")
        self.assertEqual(without_own(self.rows("t")), [{"total": Decimal("-12.5"), "at": "10:00:05", "raw": b"\0\xff",
                                                        "stock": {"a": [1, 2], "b": []}}])
        self.assertEqual(self.verify("t")["equal"], 1)

    def test_a_small_table_is_rewritten_for_a_wider_number(self):
        self.produce("t", [{"total": 9, "items": [{"n": 1}], "tags": []}])
        self.fill("t", *KEEP)
        former_id = self.table("t").schema().find_field("total").field_id
        self.produce("t", ['{"total": 121.50, "items": [{"n": 2, "sku": "a"}], "tags": ["x"]}'])
        self.cannot_fill("too large for rewrite_limit\n.*-c rewrite_limit=.*-c keep_misfits=true", "t", "-c", "rewrite_limit=1")
        self.fill("t", "-c", "rewrite_limit=1", *KEEP)
        self.assertEqual([(row["total"], row["_rest"]) for row in self.rows("t")], [(9, '{"tags":[]}'), (None, '{"total":121.50}')])
        self.assertEqual(self.verify("t", *KEEP)["equal"], 2)
        self.produce("t", [{"total": 0.25}])
        self.assertIn("rewritten to change total from long to decimal(38,9)", self.fill("t"))
        self.assertEqual(without_own(self.rows("t")), [{"total": 9, "items": [{"n": 1, "sku": None}], "tags": []},
                                                       {"total": Decimal("121.5"), "items": [{"n": 2, "sku": "a"}], "tags": ["x"]},
                                                       {"total": Decimal("0.25")}])
        self.assertGreater(self.table("t").schema().find_field("total").field_id, former_id)
        self.assertEqual(self.verify("t")["equal"], 3)

    def test_a_description_promotes_and_retypes(self):
        self.ok("topic", "create", "t")
        small = [{"name": "n", "type": "integer", "bits": 32}, {"name": "price", "type": "decimal", "precision": 5, "scale": 2}]
        self.describe("t", *small)
        self.produce("t", [{"n": 1, "price": "1.50"}, {"n": 2}])
        self.fill("t")
        files = set((self.lake / "t/data").iterdir())
        wide = [{"name": "n", "type": "integer"}, {"name": "price", "type": "decimal", "precision": 20, "scale": 2},
                {"name": "new", "type": "text"}]
        self.describe("t", *wide)
        self.fill("t")
        self.assertEqual(self.types("t"), {"n": "long", "price": "decimal(20, 2)", "new": "string"})
        self.assertEqual(set((self.lake / "t/data").iterdir()), files)
        self.assertEqual(without_own(self.rows("t", "n = 1")), [{"n": 1, "price": Decimal("1.5")}])
        self.describe("t", {"name": "n", "type": "text"}, *wide[1:])
        self.produce("t", [{"n": "three"}])
        self.cannot_fill('n from long to string, and is too large.*\n.*-c rewrite_limit="1GiB"', "t", "-c", "rewrite_limit=1")
        self.fill("t", "-c", "rewrite_limit=1GiB")
        self.assertEqual(without_own(self.rows("t")), [{"n": "1", "price": Decimal("1.5")}, {"n": "2"}, {"n": "three"}])
        self.assertEqual(self.verify("t")["notCompared"]["columns"], ["n"])

    def test_filters_find_rows_at_the_bounds_of_files(self):
        texts = ["a" * 40, "a" * 15 + "\x7f" + "z", "\U0010ffff" * 20, "é" * 15 + "ÿÿ"]
        for number, text in enumerate(texts):
            self.produce("t", [{"text": text, "amount": -0.5 - 128 * number, "real": 1e-20 * -number}])
            self.fill("t")
        for number, text in enumerate(texts):
            self.assertEqual([row["_offset"] for row in self.rows("t", f"text = '{text}'")], [number])
        self.assertEqual([row["_offset"] for row in self.rows("t", "amount < -128")], [1, 2, 3])
        for path in (self.lake / "t/data").iterdir():
            self.assertTrue(all(each.metadata[b"PARQUET:field_id"] for each in pyarrow.parquet.read_schema(path)))

    def test_days_are_those_of_utc_also_beyond_the_open_files(self):
        start = datetime.datetime(1969, 12, 1, 23, 30, tzinfo=UTC)
        times = [start + datetime.timedelta(days=n % 70) for n in range(140)]
        self.produce("t", [*({"at": each.isoformat()} for each in times), {"other": 1}])
        self.cannot_fill("cannot be partitioned by created, which is none of its columns", "t", "--partition-by", "day(created)")
        self.fill("t", "--partition-by", "day(at)", "--memory", "1MiB")
        self.assertEqual([row["at"] for row in self.rows("t")], [*times, None])
        self.assertEqual([row["_offset"] for row in self.rows("t", "\"at\" = '1970-01-01T23:30:00+00:00'")], [31, 101])
        self.assertEqual([row["_offset"] for row in self.rows("t", "\"at\" = '1969-12-31T23:30:00+00:00'")], [30, 100])
        before_1970 = self.table("t").scan("at = '1969-12-31T23:30:00+00:00'")
        self.assertEqual(sorted(before_1970.to_arrow()["_offset"].to_pylist()), [30, 100])
        self.assertLessEqual(len(list(before_1970.plan_files())), 2)
        self.produce("t", [{"at": times[-1].isoformat()}])
        self.fill("t", "--partition-by", "hour(at)")
        self.assertEqual([row["_offset"] for row in self.rows("t", "\"at\" > '1970-02-08T23:00:00+00:00'")], [69, 139, 141])

    def test_the_place_must_be_the_topics_own(self):
        self.produce("a.b", [{"n": 1}])
        self.produce("a-b", [{"n": 2}])
        self.fails(2, "would both be the table a_b", *self.arguments("run", "a.b", "a-b"))
        self.fill("a.b")
        self.cannot_fill("is the table of topic a.b", "a-b")
        self.produce("notes", [{"n": 1}])
        (self.lake / "notes").mkdir()
        (self.lake / "notes/mine.txt").write_text("keep")
        self.cannot_fill("has files of another table or program, such as mine.txt", "notes")
        shutil.copytree(self.lake, self.path("moved"))
        self.cannot_fill("was made in", "a.b", "--to", self.path("moved"))
        shutil.rmtree(self.lake / "a_b")
        self.fill("a.b")
        self.assertEqual(without_own(self.rows("a_b")), [{"n": 1}])

    def test_mistakes_are_refused_with_a_remedy(self):
        self.produce("t", [{"n": 1}])
        for pattern, *flags in (("must be day", "--partition-by", "month(at)"), ("did you mean deletes", "-c", "delete=rewrite"),
                                ("is an address", "--to", "gs://bucket/x"), ("would misread", "--to", self.path("a#b")),
                                ("with its unit", "--interval", "60")):
            self.fails(2, pattern, *self.arguments("run", "t", *flags))
        self.fails(2, "--to is missing", "lake", "run", "t")
        self.cannot_fill(r"no topic matches shop\.\*", "shop.*")
        self.fails(4, "has no table there", *self.arguments("verify", "t"))
        self.assertFalse(self.lake.exists())

    def test_records_that_are_gone_block_the_sink(self):
        self.ok("topic", "create", "t", "-p", "1")
        self.produce("t", [{"n": 0}])
        self.fill("t")
        self.produce("t", [{"n": 1}, {"n": 2}])
        self.delete_records("t", 2)
        self.cannot_fill("offsets 1 to 1 of topic t, partition 0 are gone(.|\n)*-c skip_gaps=true", "t")
        self.fill("t", "-c", "skip_gaps=true")
        self.assertEqual(without_own(self.rows("t")), [{"n": 0}, {"n": 2}])
        self.assertEqual(self.verify("t")["notCompared"]["rowsWithoutRecords"], 1)

    def test_a_gap_at_the_end_is_found_by_verify_and_skipped_once(self):
        self.ok("topic", "create", "t", "-p", "1")
        self.produce("t", [{"n": 0}])
        self.fill("t")
        self.produce("t", [{"n": 1}, {"n": 2}])
        self.delete_records("t", 3)
        self.assertEqual([self.verify("t")[key] for key in ("differs", "lostOffsets")], [True, 2])
        self.fill("t", "-c", "skip_gaps=true")
        self.fill("t")
        self.assertFalse(self.verify("t")["differs"])

    def test_a_new_table_begins_at_the_oldest_record(self):
        self.ok("topic", "create", "t", "-p", "1")
        self.produce("t", [{"n": 0}])
        self.fill("t")
        self.produce("t", [{"n": 1}, {"n": 2}])
        self.delete_records("t", 2)
        shutil.rmtree(self.lake / "t")
        self.fill("t")
        self.assertEqual((without_own(self.rows("t")), self.verify("t")["differs"]), ([{"n": 2}], False))

    def test_a_gap_in_an_added_partition_or_a_new_topic_blocks_too(self):
        self.ok("topic", "create", "t", "-p", "1")
        self.produce("t", [{"n": 0}])
        self.fill("t")
        self.ok("topic", "alter", "t", "-p", "2")
        self.produce("t", [{"n": 1}, {"n": 2}], "-p", "1")
        self.delete_records("t", 1, 1)
        self.cannot_fill("offsets 0 to 0 of topic t, partition 1 are gone", "t")
        self.ok("topic", "delete", "t", "--yes")
        self.ok("topic", "create", "t", "-p", "1")
        self.produce("t", [{"n": 3}, {"n": 4}])
        self.delete_records("t", 1)
        self.cannot_fill("offsets 0 to 0 of topic t, partition 0 are gone", "t")
        self.cannot_fill("whose offsets would occur again(.|\n)*pessoa lake acknowledge", "t", "-c", "skip_gaps=true")
        self.ok(*self.arguments("acknowledge", "t"))
        self.fill("t", "-c", "skip_gaps=true")
        self.assertEqual(sorted(row["n"] for row in self.rows("t")), [0, 4])

    def test_select_keeps_the_described_types(self):
        self.ok("topic", "create", "t")
        self.describe("t", {"name": "price", "type": "decimal", "precision": 5, "scale": 2}, {"name": "code", "type": "text"},
                      {"name": "real", "type": "float"}, {"name": "any", "type": "json"}, {"name": "exact", "type": "decimal"})
        self.produce("t", [{"price": "1.50", "code": "2026-01-05", "real": 1, "any": {"a": 1}, "exact": 2}])
        select = "-c", "select=price, code, real, \"any\", price / 2 AS half, exact AS kept, exact * 2 AS exact, real * 1e30 AS huge"
        self.fill("t", *select)
        self.assertEqual(self.types("t"), {"price": "decimal(5, 2)", "code": "string", "real": "double", "any": "string",
                                           "half": "decimal(38, 9)", "kept": "string", "exact": "long", "huge": "double"})
        self.assertEqual(self.verify("t", *select)["equal"], 1)

    def test_a_column_that_becomes_a_quotient_keeps_small_values(self):
        self.produce("shares", [{"share": 2}])
        self.fill("shares")
        self.produce("t", [{"n": 1}])
        self.spawn([BINARY, "sql", "INSERT INTO shares SELECT n / 30000.0 AS share FROM t"])
        self.until(lambda: b"333" in self.run_command("consume", "shares", "-e").out, "the query has written its result")
        self.fill("shares")
        self.assertEqual(sorted(row["share"] for row in self.rows("shares")), [Decimal("0.000033333333333333333333"), 2])

    def test_an_inferred_decimal_becomes_text_without_added_zeros(self):
        self.produce("t", [{"n": 20}, {"n": 1.5}])
        self.fill("t")
        self.describe("t", {"name": "n", "type": "text"})
        self.fill("t")
        self.assertEqual(sorted(row["n"] for row in self.rows("t")), ["1.5", "20"])

    def test_new_topics_and_partitions_are_followed(self):
        self.ok("topic", "create", "shop.a", "-p", "1")
        worker = self.lake_worker("shop.*", "--interval", "200ms", "--name", "lake")
        self.await_state("lake", "running")
        self.ok("topic", "alter", "shop.a", "-p", "2")
        self.produce("shop.a", [{"n": 1}], "-p", "1")
        self.produce("shop.b", [{"n": 2}])
        self.until(lambda: self.total("shop_a") == self.total("shop_b") == 1, "both tables have their row")
        self.until(lambda: {(task["state"], task["lag"]) for task in self.tasks("lake")} == {("running", 0)}, "the status has caught up")
        self.assertEqual(worker.stop(), 0)

    def test_arrow_does_not_replace_the_programs_openssl(self):
        self.produce("t", [{"n": 1}])
        ended = subprocess.run([BINARY, *self.arguments("run", "t"), "-e"], env={**self.env, "LD_DEBUG": "bindings"}, check=True,
                               capture_output=True, text=True, timeout=120)
        bindings = re.findall(r"binding file (\S+) \[\d+\] to (\S+) \[\d+\]: normal symbol `((?:EVP|RAND|CRYPTO)_\w+)", ended.stderr)
        self.assertIn("libparquet", ended.stderr)
        own = [(user, origin) for user, origin, _ in bindings if not re.search("lib(parquet|arrow)", user)]
        self.assertTrue(own)
        self.assertEqual([each for each in own if "libcrypto.so" not in each[1]], [])


if __name__ == "__main__":
    unittest.main()
