"""With its default settings, the registry refuses what it cannot vouch for. Each printed remedy works."""
import json
import struct
import unittest

from records_world import ORDER, RecordsWorld, json_lines, order, parse_lines
from registry_world import STORE, avro_record, framed

# For each format, texts that have it and texts that do not.
FORMATS = {
    "date": (["2028-02-29"], ["2027-02-29", "2027-1-9", "2027-01-09\n", "2027-01-09T00:00:00Z"]),
    "date-time": (["2027-01-09T18:00:00.5+01:00", "2016-12-31t23:59:60z"], ["2027-01-09T18:00:00", "2027-01-09 24:00:00Z"]),
    "time": (["18:00:00Z", "00:29:60+00:30"], ["18:00", "18:60:00Z", "22:59:60Z"]),
    "duration": (["P1Y2M3DT4H5M6S", "PT36H", "P2W"], ["P", "PT", "P1W2D", "P1H"]),
    "email": (["a.b+c@example.org", '"a b"@[127.0.0.1]'], ["a..b@example.org", "a@", "a@b@c", "a@[127.0.0.300]"]),
    "hostname": (["a-1.example"], ["-a", "a_b", "a" * 64, "a." * 127 + "a"]),
    "ipv4": (["192.0.2.1"], ["192.0.2", "192.0.2.256", "192.0.2.1\0x"]),
    "ipv6": (["::ffff:192.0.2.1"], ["1::2::3"]),
    "uri": (["urn:a:b", "https://example.org/a%20b?c#d", "ftp://u:p@[::1]:21"],
            ["/a", "https://example.org/a b", "a:%zz", "ftp://a:port/", "ftp://[::1::]", "ftp://a/[x]", "ftp://a@b@c/"]),
    "uri-reference": (["../a#b", ""], ["a#b#c", "://x"]),
    "uuid": (["123e4567-E89B-12d3-a456-426614174000"], ["123e4567e89b12d3a456426614174000"]),
    "json-pointer": (["", "/a~0/0"], ["a", "/~2"]),
    "money": (["anything"], []),
}


class Refusals(RecordsWorld):
    has_small_ids = False

    def setUp(self):
        super().setUp()
        self.start()
        self.create("t")

    def encodes(self, subject, value):
        return self.run_command("produce", "t", f"--encode={subject}", "-f", "%v\\n", stdin=json_lines([value]))

    def test_an_id_of_another_registry_or_of_a_deleted_store_is_unknown(self):
        first = self.add_schema("t-value", ORDER)
        self.assertGreaterEqual(first, 1 << 24)
        self.create("other", "copy")
        self.write("other", framed(1, order(7)))
        self.fails(1, "schema id 1 is not in the registry", "consume", "other", "-e", "--decode")
        self.write("copy", framed(first, order(7)))
        self.assertEqual(parse_lines(self.ok("consume", "copy", "-e", "--decode").out), [{"id": 7, "shop": "Porto"}])
        self.ok("topic", "delete", STORE, "--yes")
        self.assertNotEqual(self.add_schema("copy-value", avro_record("Other", count="long", label="string")), first)
        self.fails(1, "is not in the registry", "consume", "copy", "-e", "--decode")

    def test_a_binary_key_is_not_read_by_a_small_id_of_another_subject(self):
        self.env["PESSOA_FIRST_SCHEMA_ID"] = "1"
        self.add_schema("names", '"string"')
        self.write("t", (struct.pack(">q", 0x01046869), framed(1, b"\x02a")))
        self.fails(1, "(?s)key could be misread.*--decode=values.*schema trust t", "consume", "t", "-e", "--decode")
        self.assertEqual(self.ok("consume", "t", "-e", "--decode=values").out, b'"a"\n')
        self.ok("schema", "trust", "t")
        self.assertEqual(self.ok("consume", "t", "-e", "--decode", "-f", "%k").out, b'"hi"')

    def test_a_scale_stays(self):
        def price(scale):
            return avro_record("Price", amount={"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": scale})
        self.add_schema("s", price(2))
        wider = self.save("wider.avsc", json.dumps(price(4)).encode())
        self.fails(1, "scales SUBJECT --set FREE", "schema", "add", "s", wider)
        self.ok("schema", "scales", "s", "--set", "FREE")
        self.ok("schema", "add", "s", wider)
        self.add_schema("day", {"type": "int", "logicalType": "date"})
        self.fails(1, "different logical types", "schema", "add", "day",
                   self.save("time.avsc", b'{"type":"long","logicalType":"timestamp-millis"}'))

    def test_a_value_that_fits_two_branches_must_name_one(self):
        schema_id = self.add_schema("s", avro_record("Event", what=[avro_record("Sale", id="long"), avro_record("Refund", id="long")],
                                                     count=["int", "long"]))
        self.assertIn(b'both Sale and Refund of its union; name one in JSON, as in {"Sale":VALUE}',
                      self.encodes("s", {"what": {"id": 1}, "count": 2}).err)
        self.assertEqual(self.encodes("s", {"what": {"Refund": {"id": 1}}, "count": 2}).status, 0)
        self.assertEqual(self.stored("t"), [(None, framed(schema_id, b"\x02\x02\x00\x04"))])

    def test_only_the_branches_that_are_taken_can_be_in_doubt(self):
        self.add_schema("nested", [avro_record("A", p=["string", "bytes"], k="int"), avro_record("B", p="string", k="string")])
        self.assertEqual([self.encodes("nested", {"p": "abcd", "k": k}).status for k in ("x", 1)], [0, 1])
        self.add_schema("map", ["string", {"type": "map", "values": "string"}])
        self.assertEqual([self.encodes("map", value).status for value in ({"string": "a"}, {"map": {"string": "a"}})], [1, 0])

    def test_a_string_that_could_be_its_json_is_refused(self):
        self.add_schema("s", ["null", "string", {"type": "array", "items": "int"}])
        for text in "null", "[1]":
            self.fails(1, "(?s)allows both.*no record was written", "produce", "t", "--encode=s", "-f", "json",
                       stdin=json_lines([{"value": text}]))
        values = ["null", None, "[1]", [1]]
        self.ok("produce", "t", "--encode=s", "-f", "%v\\n", stdin=json_lines(values))
        self.assertEqual(parse_lines(self.ok("consume", "t", "-e", "--decode").out), values)

    def test_formats_and_counts_of_items_are_checked(self):
        counted = {"contains": {"const": 1}, "minContains": 2, "maxContains": 3}
        self.add_schema("s", {"properties": {"ones": counted, **{name: {"format": name} for name in FORMATS}}}, extension="json")
        for name, (good, bad) in {**FORMATS, "ones": ([[1, 0, 1], [1, 1, 1], "no list"], [[1, 0], [1] * 4])}.items():
            self.ok("produce", "t", "--encode=s", stdin=json_lines({name: each} for each in good))
            for value in bad:
                self.assertRegex(self.encodes("s", {name: value}).err, b"not in the format|items fit", (name, value))

    def test_a_schema_that_cannot_be_checked_wholly_encodes_nothing(self):
        draft = "http://json-schema.org/draft-07/schema#"
        for number, (schema, cause) in enumerate((
                ({"type": "string", "pattern": "^(?!x)"}, "pattern"), ({"format": "iri"}, "format iri"),
                ({"$vocabulary": {}}, "vocabulary"), ({"$schema": "urn:our:dialect"}, "another dialect"),
                ({"$schema": draft, "not": {"$id": "urn:a", "$ref": "#/definitions/b", "definitions": {"b": False}}}, "beside"))):
            self.add_schema(f"s{number}", schema, extension="json")
            self.assertRegex(self.encodes(f"s{number}", "x").err.decode(), f"(?s)does not check .*{cause}.*a version without that")
        self.assertEqual(self.stored("t"), [])
        self.add_schema("s0", {"type": "string"}, extension="json")
        self.assertEqual(self.encodes("s0", "x").status, 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
