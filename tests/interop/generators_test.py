"""The schemas that Avro's and Protobuf's generators embed in Java classes are found in a registry that has their source files.

Run by `scripts/interop generators`.
"""
import base64
import json
import pathlib
import re
import subprocess
import unittest

from jvm import java_command
from rest_world import RestWorld, schema_body
from world import PATIENCE

ADDRESS = {"type": "record", "name": "Address", "namespace": "shop.common", "doc": "Où livrer", "fields": [
    {"name": "city", "type": {"type": "string", "doc": "misplaced"}, "order": "ascending", "doc": None},
    {"name": "kind", "type": {"type": "enum", "name": "Kind", "symbols": ["HOME", "WORK"], "default": "HOME"}}]}
ADDRESS_PROTO = 'syntax = "proto3"; package shop; message Address { string city_name = 1; }'
ORDER_PROTO = """syntax = "proto3"; package shop; import "google/protobuf/timestamp.proto"; import "address.proto";
option java_package = "com.shop";
message Order { // with a comment
  oneof payment { string card = 5; bool cash = 2 [deprecated = true]; }
  message Line { string article_id = 1 [json_name = "sku"]; }
  map<string, Line> lines = 3; optional string note = 4; Address home = 1; google.protobuf.Timestamp at = 6; reserved 9 to 11;
}"""


def order_with(address):
    return {"type": "record", "name": "shop.Order", "aliases": ["Sale", "old.Bill"], "owner": {"team": "shop"}, "fields": [
        {"name": "id", "type": {"type": "string", "logicalType": "uuid"}, "aliases": ["number"]},
        {"name": "home", "type": address},
        {"name": "work", "type": ["null", "shop.common.Address"], "default": None},
        {"name": "tags", "type": {"type": "map", "values": {"type": "array", "name": "misplaced", "items": "string"}}, "default": {}},
        {"name": "note", "type": ["string", "null"], "default": "", "pii": True},
        {"name": "weight", "type": "double", "default": "1"},
        {"name": "share", "type": "float", "default": 0},
        {"name": "price", "type": {"type": "fixed", "name": "Price", "size": 8, "logicalType": "decimal", "precision": 9, "scale": 2}},
        {"name": "parts", "type": {"type": "array", "items": "Order"}}]}


def embedded_bytes(source, start):
    """The string literals that follow `start` in a Java file."""
    literal = rb'"(?:[^"\\]|\\.)*"'
    run = re.search(re.escape(start) + rb"(?:[\s+,]*" + literal + b")+", source.read_bytes())[0]
    return b"".join(each[1:-1] for each in re.findall(literal, run)).decode("unicode_escape").encode("latin-1")


class Generators(RestWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.api, self.folder = self.start_registry(), pathlib.Path(self.root)

    def generate(self, command, files):
        for name, text in files.items():
            (self.folder / name).write_text(text)
        ended = subprocess.run([*command, *files], cwd=self.folder, capture_output=True, timeout=PATIENCE, env=self.env)
        self.assertEqual(ended.returncode, 0, ended.stderr)

    def assert_found(self, subject, number, text, **fields):
        self.assertEqual(self.api.call("POST", "subjects/" + subject, schema_body(text.decode(), **fields))["id"], number)

    def check_avro(self, number, *schemas):
        self.generate(java_command("GenerateClasses"), {f"{n}.avsc": json.dumps(each) for n, each in enumerate(schemas)})
        for strings in "CharSequence", "String", "Utf8":
            self.assert_found("orders", number, embedded_bytes(self.folder / strings / "shop/Order.java", b"Parser().parse("))

    def test_avro_in_one_file(self):
        self.check_avro(self.api.register("orders", order_with(ADDRESS)), order_with(ADDRESS))

    def test_avro_with_a_reference(self):
        self.api.register("address", ADDRESS)
        order = order_with("shop.common.Address")
        references = [{"name": "shop.common.Address", "subject": "address", "version": 1}]
        self.check_avro(self.api.register("orders", order, references=references), ADDRESS, order)

    def test_protobuf_with_and_without_a_reference(self):
        self.generate(["protoc", "--java_out=."], {"address.proto": ADDRESS_PROTO, "order.proto": ORDER_PROTO})
        for name, text, references in (("Address", ADDRESS_PROTO, []),
                                       ("Order", ORDER_PROTO, [{"name": "address.proto", "subject": "Address", "version": 1}])):
            fields = {"schemaType": "PROTOBUF", "references": references}
            descriptor = embedded_bytes(next(self.folder.rglob(name + "OuterClass.java")), b"descriptorData = {")
            self.assert_found(name, self.api.register(name, text, **fields), base64.b64encode(descriptor), **fields)


if __name__ == "__main__":
    unittest.main()
