"""--encode refuses records that break a JSON Schema, and times in another unit."""
import json
import unittest

from records_world import RecordsWorld, json_lines, parse_lines
from registry_world import STORE, avro_record
from tier import long_test

PAY = {"type": "object", "properties": {"amount": {"type": "number"}, "count": {"type": "integer"}}, "required": ["amount"],
       "additionalProperties": False}
SECONDS, TIME = 1767607205, "2026-01-05T10:00:05Z"
ENCODE = ("produce", "t", "--encode")


def timed(logical):
    return avro_record("Event", at=["null", {"type": "long" if "stamp" in logical else "int", "logicalType": logical}])


class EncodingChecks(RecordsWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.create("t")

    def decoded(self):
        return parse_lines(self.ok("consume", "t", "-e", "--decode").out)

    def test_a_number_in_another_unit_is_refused_and_both_remedies_work(self):
        for name in "timestamp-millis", "timestamp-micros", "date", "time-millis":
            self.add_schema(name, timed(name))
        self.add_schema("proto", 'syntax = "proto3"; import "google/protobuf/timestamp.proto";'
                        "message E { google.protobuf.Timestamp at = 1; }", extension="proto")
        for subject, number, unit, right in (
                ("timestamp-millis", SECONDS, "seconds", [TIME, SECONDS * 1000, 0, -SECONDS, 157766400000, 253402300799000]),
                ("timestamp-millis", SECONDS * 10**6, "microseconds", [TIME]), ("timestamp-micros", SECONDS * 1000, "millis", [TIME]),
                ("proto", SECONDS * 1000, "milliseconds", [TIME, SECONDS]), ("date", 46027, "a spreadsheet", ["2026-01-05", 20458]),
                ("date", 20260105, "YYYYMMDD", ["2096-01-07"]), ("time-millis", 600_000_000, "micros", ["10:00:05", 86_399_999])):
            produce, pattern = ("produce", "t", f"--encode={subject}"), f"at: {number} looks like {unit}.*--literal-times"
            self.fails(1, pattern, *produce, stdin=json_lines([{"at": number}]))
            self.fails(1, pattern, *produce, "-f", "csv", stdin=b"at\n%d\n" % number)
            self.ok(*produce, "--literal-times", stdin=json_lines([{"at": number}]))
            self.ok(*produce, stdin=json_lines({"at": each} for each in right))

    def test_a_new_worker_refuses_also_after_a_restart(self):
        self.add_schema("t-value", timed("timestamp-millis"))
        self.ok("produce", "raw", "--create", stdin=json_lines([{"at": SECONDS}]))
        run = ("sql", "--name", "app", "--encode", "INSERT INTO t SELECT * FROM raw")
        for command in ("sql", "--encode", "INSERT INTO t SELECT at FROM raw"), run, run:
            self.fails(1, "looks like seconds", *command)
        self.work("t", 1, "sql", "--encode", "INSERT INTO t SELECT at::timestamptz AS at FROM raw")
        self.work("t", 2, *run, "--literal-times")
        self.assertEqual(self.decoded(), [{"at": TIME}, {"at": "1970-01-21T11:00:07.205Z"}])

    def test_a_worker_refuses_also_by_a_version_without_an_origin(self):
        self.add_schema("names", '"string"')
        steps = [{"step": "schema", "id": 2, "type": "JSON", "text": json.dumps(PAY), "references": []},
                 {"step": "version", "subject": "t-value", "version": 1, "id": 2, "deleted": False}]
        self.ok("produce", STORE, stdin=json_lines([{"format": 1, "revision": 2, "token": "1", "steps": steps}]))
        self.ok("produce", "raw", "--create", stdin=b"{}\n")
        self.fails(1, "amount", "sql", "--encode", "INSERT INTO t SELECT * FROM raw")
        self.assertEqual(self.decoded(), [])

    def test_a_record_that_breaks_its_json_schema_is_refused(self):
        self.add_schema("pay", PAY, extension="json")
        for number, (schema, wrong, pattern, right) in enumerate((
                (PAY, {"nonsense": True}, "nonsense: ", {"amount": 1.5, "count": 2.0}), (PAY, {}, "amount", {"amount": 2**64 - 1}),
                ({"items": {"$ref": "pay.json"}}, [{"amount": 1}, {"amount": "1"}], r"\[1\].amount: .*number, not string", []),
                ({"multipleOf": 0.01}, 19.995, "no multiple", 19.99), ({"maximum": 2**62}, 2**62 + 1, "maximum", 2**62),
                ({"pattern": "^(a+)+$"}, "a" * 100_000 + "b", "pattern", "a" * 100_000),
                ({"prefixItems": [{"const": 1}], "items": False}, [1, 2], r"\[1\]", [1]))):
            self.add_schema(f"s{number}", schema, "--reference", "pay.json=pay", extension="json")
            self.fails(1, "does not fit.*" + pattern, "produce", "t", f"--encode=s{number}", stdin=json_lines([wrong]))
            self.ok("produce", "t", f"--encode=s{number}", stdin=json_lines([right]))

    @long_test
    def test_formats_large_integers_and_spaces_are_judged_rightly(self):
        large = 1234567890123456789
        for number, (schema, wrong, right) in enumerate((
                ({"oneOf": [{"type": "string", "format": name} for name in ("date", "email")]}, 1, "2026-01-05"),
                ({"uniqueItems": True}, [{"a": 1}, {"a": 1.0}], [large, large + 1, str(large), [large], [large + 1], None, 0.5]),
                ({"enum": [large]}, large + 1, large), ({"pattern": r"^\s[\s-x]\S[\S]$"}, "  a\xa0", "\xa0\u3000a\xe9"))):
            with self.subTest(schema):
                self.add_schema(f"s{number}", schema, extension="json")
                self.ok("produce", "t", f"--encode=s{number}", stdin=json_lines([right]))
                self.fails(1, "does not fit", "produce", "t", f"--encode=s{number}", stdin=json_lines([wrong]))

    @long_test
    def test_a_cell_of_digits_is_refused_by_its_pattern(self):
        self.add_schema("t-value", {"properties": {"zip": {"type": "string", "pattern": r"^\d{5}$"}}}, extension="json")
        self.fails(1, "zip: .*does not match the pattern", *ENCODE, "-f", "csv", stdin=b"zip\n1234\n")

    def test_each_row_of_csv_finds_its_branch(self):
        def branch(kind, **types):
            return {"properties": {"kind": {"const": kind}, **{name: {"type": each} for name, each in types.items()}},
                    "additionalProperties": False}
        counts = {f"n{index}": "integer" for index in range(20)}
        rows = [{"kind": "card", "code": 7, "paid": True}, {"kind": "cash", "code": "7"}, {"kind": 3, "code": None, "paid": "true"}]
        branches = [branch("card", code="integer", paid="boolean", **counts), branch("cash", code="string", **counts),
                    branch(3, code="null", paid="string", **counts)]
        self.add_schema("t-value", {"oneOf": branches}, extension="json")
        head, lines = "kind,code,paid," + ",".join(counts), [f"{line}{',1' * 20}" for line in ("card,7,true", "cash,7,", "3,,true")]
        self.ok(*ENCODE, "-f", "csv", stdin="\n".join([head, *lines, *reversed(lines)]).encode())
        self.assertEqual(self.decoded(), [row | dict.fromkeys(counts, 1) for row in rows + rows[::-1]])
        self.fails(1, "does not fit", *ENCODE, "-f", "csv", stdin=b"kind,code\ncard,seven\n")

    @long_test
    def test_a_number_beyond_a_double_passes_as_a_string(self):
        self.add_schema("t-value", {"type": ["number", "string"]}, extension="json")
        self.fails(1, "does not fit", *ENCODE, stdin=b"1e999")
        self.ok(*ENCODE, stdin=b'"1e999"')

    def test_checking_is_bounded(self):
        for count, branches in (40, 2), (10_000, 1):
            steps = {str(n): {"minimum": 0, "allOf": [{"$ref": f"#/$defs/{n + 1}"}] * branches} for n in range(count)}
            self.add_schema(f"s{count}", {"$ref": "#/$defs/0", "$defs": steps | {str(count): True}}, extension="json")
            self.fails(1, "too many steps", "produce", "t", f"--encode=s{count}", stdin=b"true")

    def test_a_csv_header_may_have_another_case(self):
        for extension, schema in (("avsc", avro_record("Pay", amount="long")), ("json", PAY),
                                  ("proto", 'syntax = "proto3"; message Pay { int32 amount = 1; }')):
            self.add_schema(extension, schema, extension=extension)
            self.ok("produce", "t", f"--encode={extension}", "-f", "csv", stdin=b"AMOUNT\n5\n")
        self.ok("produce", "t", "--encode=json", "-f", "csv", stdin=b"Amount,Count\n5,\n")
        self.assertEqual(self.decoded(), [{"amount": 5}] * 4)
        self.fails(1, "no such field", "produce", "t", "--encode=avsc", "-f", "csv", stdin=b"AMOUNT,Amount\n5,6\n")
        self.add_schema("t-value", avro_record("Both", id=("long", 0), Id=("long", 0)))
        self.fails(1, "ID: .*did you mean id", *ENCODE, "-f", "csv", stdin=b"ID\n5\n")
        self.ok(*ENCODE, "-f", "csv", stdin=b"id\n5\n")

    @long_test
    def test_an_empty_cell_is_named_as_such(self):
        decimal = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
        self.add_schema("t-value", avro_record("Sale", id="long", amount=decimal))
        self.fails(1, "amount: an empty cell does not fit the decimal", *ENCODE, "-f", "csv", stdin=b"id,amount\n1,\n")
        self.ok(*ENCODE, "-f", "csv", stdin=b"id,amount\n1,2.50\n")
        self.add_schema("t-value", avro_record("Sale", id="long", amount=["null", decimal]))
        self.ok(*ENCODE, "-f", "csv", stdin=b"id,amount\n1,\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
