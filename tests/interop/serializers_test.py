"""Confluent's serializers for Python and Go exchange records with each other and with our command, through `pessoa registry`.

Run by `scripts/interop serializers`, which builds serializers/ into the folder that PESSOA_INTEROP_SERIALIZERS names.
"""
import contextlib
import importlib
import json
import os
import pathlib
import subprocess
import sys
import unittest

from broker import HERE, PATIENCE, ROOT, Broker

BUILT = os.environ["PESSOA_INTEROP_SERIALIZERS"]
sys.path[:0] = [os.path.join(BUILT, "python"), os.path.join(ROOT, "tests", "console"), os.path.join(ROOT, "tests", "registry")]

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition  # noqa: E402
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer  # noqa: E402
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer  # noqa: E402
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer  # noqa: E402
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer  # noqa: E402
from confluent_kafka.serialization import MessageField, SerializationContext  # noqa: E402
from google.protobuf import json_format  # noqa: E402
from registry_world import avro_record  # noqa: E402
from rest_world import RestWorld  # noqa: E402
from shop.order_pb2 import Order  # noqa: E402

ORDER = {"id": 2**62 + 1, "customer": {"name": "Zoë"}, "tags": ["a", ""]}
FULL_ORDER = ORDER | {"stock": {"a": 0, "b": -1}, "card": None, "cash": False, "gift_note": "", "lines": [{"article_id": "x"}],
                      "state": "PAID", "placed": "2026-01-05T10:00:05.123456789Z", "due": "2026-02-28", "delivery": "WEDNESDAY"}
# In Protobuf's own JSON, which its libraries read.
GOOGLE_ORDER = FULL_ORDER | {"due": {"year": 2026, "month": 2, "day": 28}}


class Serializers(Broker, RestWorld):
    def setUp(self):
        super().setUp()
        self.url = self.start_registry().url
        self.orders = self.topic("orders")
        self.context = SerializationContext("orders", MessageField.VALUE)
        self.conf = {}

    def register_in_advance(self, schema):
        """From here on the registry refuses changes, and the serializers ask for none."""
        self.client().register_schema("orders-value", schema)
        self.url = self.start_registry("--read-only").url
        self.conf, self.env["AUTO_REGISTER"] = {"auto.register.schemas": False}, "false"

    def client(self):
        """A new one, which has nothing cached."""
        return self.enterContext(SchemaRegistryClient({"url": self.url}))

    def go(self, *arguments, stdin=""):
        ended = subprocess.run([os.path.join(BUILT, "serializers"), *arguments], input=stdin, capture_output=True, text=True,
                               timeout=PATIENCE, env=self.env)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return ended.stdout.splitlines()

    def write_in_go(self, kind, value):
        self.go("write", kind, self.url, self.kafka, "orders", stdin=json.dumps(value))

    def write_in_python(self, serializer, value):
        producer = Producer({"bootstrap.servers": self.kafka})
        producer.produce("orders", serializer(value, self.context), headers=self.context.headers)
        self.assertEqual(producer.flush(PATIENCE), 0)

    def write_with_command(self, value, *flags):
        self.ok("produce", "orders", "--encode", *flags, stdin=json.dumps(value).encode() + b"\n")

    def assert_all_read(self, kind, deserializer, expected, shown, parse=json.loads):
        """Three records, of which `expected` is the libraries' form and `shown` our command's."""
        with contextlib.closing(Consumer({"bootstrap.servers": self.kafka, "group.id": "python"})) as consumer:
            consumer.assign([TopicPartition("orders", 0, OFFSET_BEGINNING)])
            values = [record.value() for record in consumer.consume(3, PATIENCE)]
        self.assertEqual([deserializer(value, self.context) for value in values], [expected] * 3)
        self.assertEqual([parse(line) for line in self.go("read", kind, self.url, self.kafka, "orders", "3")], [expected] * 3)
        self.assertEqual([json.loads(line) for line in self.ok("consume", "orders", "-e", "--decode").out.splitlines()], [shown] * 3)
        self.assertEqual(len({value[:5] for value in values}), 1, "one schema has several ids")

    def with_reference(self, kind, text, name, referenced):
        self.client().register_schema(name, Schema(referenced, kind))
        return Schema(text, kind, [SchemaReference(name, name, 1)])

    def test_avro(self, prepare=lambda schema: None):
        order = avro_record("shop.Order", id="long", customer="shop.Customer", tags={"type": "array", "items": "string"})
        customer = {"type": "record", "name": "shop.Customer", "fields": [{"name": "name", "type": "string"}]}
        schema = self.with_reference("AVRO", json.dumps(order), "shop.Customer", json.dumps(customer))
        prepare(schema)
        self.write_in_python(AvroSerializer(self.client(), schema, conf=self.conf), ORDER)
        self.write_in_go("avro", ORDER)
        self.write_with_command(ORDER)
        self.assert_all_read("avro", AvroDeserializer(self.client()), ORDER, ORDER)

    def test_json_schema(self, prepare=lambda schema: None):
        order = {"title": "Order", "type": "object", "required": ["id"],
                 "properties": {"id": {"type": "integer"}, "customer": {"$ref": "customer.json"}, "tags": {"type": "array"}}}
        customer = {"type": "object", "properties": {"name": {"type": "string"}}}
        schema = self.with_reference("JSON", json.dumps(order), "customer.json", json.dumps(customer))
        prepare(schema)
        self.write_in_python(JSONSerializer(schema, self.client(), conf=self.conf), ORDER)
        self.write_in_go("json", ORDER)
        self.write_with_command(ORDER)
        self.assert_all_read("json", JSONDeserializer(None, schema_registry_client=self.client()), ORDER, ORDER)

    def exchange_protobuf(self, first, kind="protobuf", message=Order, value=GOOGLE_ORDER, shown=FULL_ORDER, flags=()):
        """The first writer decides whether the registry holds text or a descriptor."""
        expected = json_format.ParseDict(value, message())
        writers = {"python": lambda: self.write_in_python(ProtobufSerializer(message, self.client(), self.conf), expected),
                   "go": lambda: self.write_in_go(kind, value),
                   "command": lambda: self.write_with_command(shown, *flags)}
        for write in [writers.pop(first), *writers.values()]:
            write()
        self.assert_all_read(kind, ProtobufDeserializer(message, schema_registry_client=self.client()), expected, shown,
                             lambda line: json_format.Parse(line, message()))

    def test_protobuf_registered_by_python(self):
        self.exchange_protobuf("python")

    def test_protobuf_registered_by_go(self):
        self.exchange_protobuf("go")

    def test_protobuf_registered_from_its_source(self, prepare=lambda schema: None):
        order, customer = (pathlib.Path(HERE, "serializers", "shop", name).read_text() for name in ("order.proto", "customer.proto"))
        schema = self.with_reference("PROTOBUF", order, "shop/customer.proto", customer)
        self.client().register_schema("orders-value", schema)
        prepare(schema)
        self.exchange_protobuf("command")

    def test_protobuf_nested_message_behind_a_map(self):
        line = {"article_id": "x"}
        self.exchange_protobuf("python", "line", Order.Line, line, line, ("--message", "Order.Line"))

    def test_avro_without_auto_registration(self):
        self.test_avro(self.register_in_advance)

    def test_json_schema_without_auto_registration(self):
        self.test_json_schema(self.register_in_advance)

    def test_protobuf_without_auto_registration(self):
        self.test_protobuf_registered_from_its_source(self.register_in_advance)

    def test_a_guid_in_a_header(self):
        self.context.headers = []
        order = json_format.ParseDict(GOOGLE_ORDER, Order())
        self.write_in_python(ProtobufSerializer(Order, self.client(), {"schema.id.serializer": header_schema_id_serializer}), order)
        self.assertEqual(self.ok("consume", "orders", "-e", "--decode").json(), FULL_ORDER)
        data = self.ok("consume", "orders", "-e", "-f", "%v").out
        self.assertEqual(ProtobufDeserializer(Order, schema_registry_client=self.client())(data, self.context), order)

    def test_googles_common_types_are_built_in(self):
        def filled(message):
            for field in message.DESCRIPTOR.fields:
                if field.message_type is None:
                    value = field.name if field.type == field.TYPE_STRING else field.number
                    json_format.ParseDict({field.name: [value] if field.default_value == [] else value}, message)
            return message
        for name in "Color DateTime Decimal Expr Fraction Interval LatLng Money Phone_Number Postal_Address Quaternion".split():
            file, name = name.lower(), name.replace("_", "")
            message = filled(getattr(importlib.import_module(f"google.type.{file}_pb2"), name)())
            text = f'syntax = "proto3"; import "google/type/{file}.proto"; message A {{ google.type.{name} a = 1; }}'
            self.client().register_schema(file, Schema(text, "PROTOBUF"))
            value = json.dumps({"a": json_format.MessageToDict(message)}).encode()
            self.ok("produce", file, "--create", f"--encode={file}", stdin=value)
            self.assertTrue(self.ok("consume", file, "-e", "-f", "%v").out.endswith(message.SerializeToString()), name)

    def test_franz_go(self):
        self.assertEqual(self.go("franz", self.url), [
            "types: 3", "created: 2 1", "created: 3 2", "created: 3 2", "avro: AVRO", "json: JSON",
            "subjects: [a/b.proto keys notes orders]", "all: 5 2", "by id: [{a/b.proto a/b.proto 1}] [orders] [{orders 2}]",
            "texts: true true", "found: 1 2", "referenced by: 2", "still referenced: 42206", "incompatible: false true 409",
            "levels: BACKWARD FULL", "modes: READWRITE READONLY", "deleted: [1 2] [a/b.proto keys notes orders]", "gone: 40401"])


if __name__ == "__main__":
    unittest.main()
