"""Schemas and records in the forms that Confluent's clients and converters send."""
import base64
import hashlib
import json
import unittest
import uuid

from registry_world import RegistryWorld, avro_record
from rest_world import RestWorld, schema_body

ADDRESS = avro_record("shop.Address", city="string")
ORDER = avro_record("shop.Order", home="Address", work=["null", "shop.Address"])
OPEN = {"type": "object", "required": ["id"], "properties": {"id": {"type": "integer"}}}
WIDER = OPEN | {"properties": {"id": {"type": "integer"}, "coupon": {"type": "string"}}}
CLOSED = {"additionalProperties": False}


def proto(text):
    return schema_body('syntax = "proto3"; ' + text, schemaType="PROTOBUF")


def reference(subject):
    return [{"name": "shop.Address", "subject": subject, "version": 1}]


class ClientForms(RestWorld, RegistryWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.api = self.start_registry()

    def version(self, route, body):
        return self.api.call("POST", "subjects/" + route, body)["version"]

    def round_trip(self, subject, value):
        self.ok("produce", subject, "--create", f"--encode={subject}", stdin=json.dumps(value).encode())
        self.assertEqual(self.ok("consume", subject, "-e", "--decode").json(), value)

    def test_avro_is_found_inlined_and_with_javas_strings(self):
        self.api.register("address", ADDRESS)
        number = self.api.register("s", ORDER, references=reference("address"))

        def inlined(city):
            return avro_record("shop.Order", home=avro_record("Address", city=city), work=["null", "Address"])
        self.assertEqual(self.version("s", schema_body(inlined("string"))), 1)
        self.assertEqual(self.api.register("s", inlined("string")), number)
        for_java = schema_body(inlined({"type": "string", "avro.java.string": "String"}))
        self.assertEqual([self.version(route, for_java) for route in ("s", "s/versions", "s")], [1, 2, 2])
        self.assert_error(40403, self.api.request("POST", "subjects/s", schema_body(inlined("bytes"))),
                          'nearest is version 2: shop.Address/city/type is "string" there, and "bytes"')

    def test_protobuf_is_found_in_the_order_of_a_printer(self):
        self.version("s/versions", proto("message A { oneof o { int32 a = 1; } message B {} map<string, B> m = 2; } message C {}"))
        printed = """message A { repeated .A.MEntry m = 2; oneof o { int32 a = 1; }
                     message MEntry { option map_entry = true; string key = 1; .A.B value = 2; } message B {} }"""
        self.assertEqual(self.version("s", proto('option java_package = "com.shop";' + printed + "message C {}")), 1)
        self.assert_error(40403, self.api.request("POST", "subjects/s", proto("message C {}" + printed)), "the messages")
        self.version("t/versions", proto("message A { int32 a = 1; int32 b = 2; }"))
        swapped = proto("message A { int32 b = 2; int32 a = 1; }")
        self.assertEqual([self.version("t/versions" + query, swapped) for query in ("?normalize=true", "")], [1, 2])

    def test_confluents_options_need_no_import_and_no_dot(self):
        meta = '[(confluent.field_meta) = {params: [{key: "connect.type", value: "int16"}], rules: [{name: "r", expr: "true"}]}]'
        for subject, head in (("a", "package shop;"), ("b", 'package io.confluent.demo; import "confluent/meta.proto";')):
            self.version(subject + "/versions", proto(head + f"""import "confluent/type/decimal.proto";
                message Value {{ int32 n = 1 {meta}; confluent.type.Decimal price = 2; }}"""))
            self.round_trip(subject, {"n": 1, "price": "12.50"})

    def test_googles_common_types_have_their_fields(self):
        self.version("s/versions", proto('import "google/type/money.proto"; message A { google.type.Money price = 1; }'))
        self.round_trip("s", {"price": {"currency_code": "EUR", "units": 3, "nanos": 0}})

    def test_validation_can_be_turned_off(self):
        sloppy = schema_body(avro_record("A", text=("string", None)))
        self.assertEqual(self.api.call("PUT", "config", {"validateFields": False}), {"validateFields": False})
        for subject in "s", "t":
            self.api.call("PUT", "config/" + subject, {"validateNewSchemas": False})
        self.api.call("PUT", "config/s", {"compatibility": "FULL"})
        self.assertEqual(self.api.call("GET", "config/s"), {"compatibilityLevel": "FULL", "validateNewSchemas": False})
        self.assertEqual(self.version("s/versions", sloppy), 1)
        self.api.call("DELETE", "config/t")
        self.assert_error(42201, self.api.request("POST", "subjects/t/versions", sloppy))

    def test_a_subject_that_refers_to_itself_is_deleted_whole(self):
        self.api.call("PUT", "config/s", {"compatibility": "NONE"})
        self.api.register("s", ADDRESS)
        self.api.register("s", ORDER, references=reference("s"))
        self.assert_error(42206, self.api.request("DELETE", "subjects/s/versions/1"), "Version 2 of .*delete that first")
        self.api.call("DELETE", "subjects/s/versions/2")
        self.api.call("DELETE", "subjects/s/versions/1")
        self.api.call("DELETE", "subjects/s?permanent=true")
        self.api.call("PUT", "config/s", {"compatibility": "NONE"})
        self.api.register("s", ADDRESS)
        self.api.register("s", ORDER, references=reference("s"))
        for query in "", "?permanent=true":
            self.assertEqual(self.api.call("DELETE", "subjects/s" + query), [1, 2])

    def test_force_skips_the_comparison_and_an_import_replaces_a_deleted_version(self):
        self.api.register("s", '"int"')
        self.assertEqual(self.version("s/versions?force=true", schema_body('"string"')), 2)
        self.api.call("DELETE", "subjects/s")
        self.api.call("PUT", "mode/s", {"mode": "IMPORT"})
        self.api.register("s", '"long"', id=9, version=1)
        found = self.api.call("GET", "schemas/ids/9")
        self.assertEqual([found[name] for name in ("subject", "version", "deleted")], ["s", 1, False])

    def test_a_guid_or_a_header_names_the_schema(self):
        body = proto("message A {} message B { int32 n = 1; }")
        guid = hashlib.md5(body["schema"].encode()).digest()
        self.assertEqual(self.api.call("POST", "subjects/t-value/versions", body).get("guid"), str(uuid.UUID(bytes=guid)))

        def write(value, *headers):
            value, *headers = ({"base64": base64.b64encode(each).decode()} for each in (value, *headers))
            record = {"value": value, "headers": [{"key": "__value_schema_id", "value": each} for each in headers]}
            self.ok("produce", "t", "--create", "-f", "json", stdin=json.dumps(record).encode())
        by_guid, by_id, data = b"\1" + guid + b"\2\2", b"\0\0\0\0\1\2\2", b"\x08\x05"
        for record in [by_guid + data], [data, by_guid], [data, by_id], [by_id + data, by_guid]:
            write(*record)
        for flags in (), ("--registry", self.api.url):
            self.assertEqual(self.ok("consume", "t", "-e", "--decode", *flags).out, b'{"n":5}\n' * 4)
        self.assertEqual(self.ok("sql", "--decode", "--output", "csv", "SELECT sum(n) FROM t").out, b"sum\n20\n")
        write(b"\1" * 20)
        self.fails(1, "is not in the registry", "consume", "t", "-e", "--decode")

    def test_a_decoded_copy_has_no_id_headers(self):
        self.api.register("s", '"long"')
        headers = [{"key": name, "value": "\0\0\0\0\1"} for name in ("__key_schema_id", "__value_schema_id", "other")]
        self.ok("produce", "t", "--create", "-f", "json", stdin=json.dumps({"key": "\2", "value": "\4", "headers": headers}).encode())
        self.ok("schema", "trust", "t")
        printed = self.ok("consume", "t", "-e", "--decode", "-f", "json").json()
        self.assertEqual([each["key"] for each in printed["headers"]], ["other"])

    def test_an_encoded_record_loses_the_id_header_of_its_input(self):
        self.api.register("payment", avro_record("Payment", cents="long", a="long", b="long", c="long", d="long", e="long"))
        self.api.register("t-value", avro_record("Order", n="long"))
        record = {"value": {"n": 5}, "headers": [{"key": "__value_schema_id", "value": "\0\0\0\0\1"}]}
        self.ok("produce", "t", "--create", "-f", "json", "--encode", stdin=json.dumps(record).encode())
        self.assertEqual(self.ok("consume", "t", "-e", "--decode").json(), {"n": 5})

    def test_a_header_without_an_id_spares_the_other_part(self):
        self.api.register("s", '"long"')
        record = {"key": "k", "value": "\0\0\0\0\1\4", "headers": [{"key": "__key_schema_id", "value": "x"}]}
        self.ok("produce", "t", "--create", "-f", "json", stdin=json.dumps(record).encode())
        self.fails(1, "has no schema id(?s:.*)only the values", "consume", "t", "-e", "--decode")
        self.assertEqual(self.ok("consume", "t", "-e", "--decode=values").out, b"2\n")

    def test_a_refusal_names_a_level_at_which_the_schema_passes(self):
        self.api.register("s", OPEN, schemaType="JSON")
        for schema, level in (WIDER, "FORWARD"), (OPEN | {"title": "again"}, "BACKWARD"), ({"type": "string"}, "NONE"):
            body = schema_body(schema, schemaType="JSON")
            self.assert_error(409, self.api.request("POST", "subjects/s/versions", body), f"^(?!.*be added).*--set {level}'")
            self.ok("schema", "compatibility", "s", "--set", level)
            self.version("s/versions", body)

    def test_an_open_first_version_draws_advice_in_time(self):
        add = ("schema", "add", "s", "-", "--type", "json")
        self.assertIn(b"delete this version now", self.ok(*add, stdin=json.dumps(OPEN).encode()).err)
        self.ok("schema", "delete", "s", "--yes")
        for schema in OPEN, WIDER:
            self.assertNotIn(b"warning", self.ok(*add, stdin=json.dumps(schema | CLOSED).encode()).err)
        self.assertIn(b"set the level FORWARD", self.ok("schema", "add", "t", *add[3:], stdin=json.dumps(OPEN).encode()).err)
        self.ok("schema", "compatibility", "t", "--set", "FORWARD")
        self.add_schema("t", WIDER, extension="json")

    def test_a_protobuf_file_keeps_its_messages(self):
        body = proto("\r// orders\rmessage A { int32 n = 1; }\r")
        self.assert_error(42201, self.api.request("POST", "subjects/s/versions", body), "end lines with line feeds")
        self.version("t/versions", body | {"schema": body["schema"].replace("\r", "\r\n")})
        self.add_schema("s", body["schema"], extension="proto")
        self.round_trip("s", {"n": 1})
        self.assertIn(b"defines no message", self.ok("schema", "add", "u", "-", "--type", "protobuf", stdin=b"package a;").err)

    def test_a_slip_in_json_has_its_line_and_cause(self):
        for kind in "avro", "json":
            add = ("schema", "add", kind, "-", "--type", kind)
            self.fails(1, "line 2, column 17: nothing follows this comma", *add, stdin=b'{\n"type": "string",\n}')
            self.fails(1, "line 1, column 1: JSON has no comments", *add, stdin=b'// text\n{"type": "string"}')
            self.fails(1, "line 1, column 2: .*double quotes", *add, stdin=b"{'type': 'string'}")
            self.ok(*add, stdin=b'{\n"type": "string"\n}')


if __name__ == "__main__":
    unittest.main()
