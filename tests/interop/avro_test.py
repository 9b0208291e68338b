"""The registry's verdicts on Avro schemas beside those of Java's Avro, and our Avro records beside those of fastavro.

Run by `scripts/interop avro`.
"""
import base64
import collections
import datetime
import decimal
import importlib.resources
import io
import json
import random
import subprocess
import sys
import unittest
import uuid

import fastavro
from avro_pairs import kind, pair
from jvm import java_command
from records_world import RecordsWorld, json_lines, parse_lines
from registry_world import avro_record, framed
from rest_world import RestWorld, schema_body

PAIRS, RECORDS, INVALID_SCHEMA = 10_000, 1000, 42201
# Java 1.12.1 also refuses an object as the default of a recursive field, and a name without a namespace inside a namespace.
STRICTER_IN_JAVA = ("invalid Schema fields not set yet", "invalid Undefined schema")


class Verdicts(RestWorld):
    def verdict(self, api, subject, reader, writer):
        answer = api.request("POST", f"subjects/{subject}/versions", schema_body(writer))
        if answer.status == 200:
            answer = api.request("POST", f"compatibility/subjects/{subject}/versions/latest", schema_body(reader))
        if answer.status == 200:
            return "compatible" if answer.json()["is_compatible"] else "incompatible"
        self.assert_error(INVALID_SCHEMA, answer)
        return "invalid"

    def test_verdicts_equal_those_of_java(self):
        self.start()
        api = self.start_registry()
        pairs = [pair(seed) for seed in range(PAIRS * 3 // 2)]
        java = subprocess.run(java_command("AvroVerdicts"), input="".join("\t".join(each) + "\n" for each in pairs), capture_output=True,
                              text=True, check=True, timeout=600).stdout.splitlines()
        counts, different = collections.Counter(), []
        for seed, (texts, theirs) in enumerate(zip(pairs, java, strict=True)):
            ours = self.verdict(api, f"pair-{seed}", *texts)
            if ours == theirs.split()[0]:
                counts[ours] += 1
            elif theirs.startswith(STRICTER_IN_JAVA):
                counts["invalid only in Java"] += 1
            else:
                different.append((seed, ours, theirs, *texts))
        print(dict(counts), file=sys.stderr)
        self.assertEqual(different[:3], [], f"{len(different)} verdicts differ")
        self.assertGreaterEqual(counts["compatible"] + counts["incompatible"], PAIRS)
        self.assertGreater(min(counts["compatible"], counts["incompatible"]), PAIRS / 3)
        self.assertLess(counts["invalid only in Java"], PAIRS / 500)


def logical(base, name, **more):
    return {"type": base, "logicalType": name, **more}


def connect(base, name, **more):
    return {"type": base, "connect.version": 1, "connect.name": name, **more}


def optional(schema):
    return ["null", schema], None


def money(precision, scale):
    return connect("bytes", "org.apache.kafka.connect.data.Decimal", logicalType="decimal", precision=precision, scale=scale,
                   **{"connect.parameters": {"scale": str(scale), "connect.decimal.precision": str(precision)}})


ROW = avro_record(
    "Value", id=({"type": "int", "connect.default": 0}, 0), small=optional({"type": "int", "connect.type": "int16"}), title="string",
    price=money(10, 2), huge=optional(money(64, 20)), photo=optional("bytes"), weight=optional("float"), paid=(["boolean", "null"], False),
    tags=optional({"type": "array", "items": ["null", "string"]}), pairs=optional({"type": "map", "values": ["null", "string"]}),
    born=optional(connect("int", "io.debezium.time.Date")), changed=connect("long", "io.debezium.time.MicroTimestamp"),
    zoned=optional(connect("string", "io.debezium.time.ZonedTimestamp")),
    day=connect("int", "org.apache.kafka.connect.data.Date", logicalType="date"),
    clock=connect("int", "org.apache.kafka.connect.data.Time", logicalType="time-millis"),
    at=optional(connect("long", "org.apache.kafka.connect.data.Timestamp", logicalType="timestamp-millis")),
    amount=optional({**avro_record("VariableScaleDecimal", scale="int", value="bytes"), "namespace": "io.debezium.data"}))
SOURCE = avro_record("Source", version="string", ts_ms="long", lsn=optional("long"),
                     snapshot=([connect("string", "io.debezium.data.Enum", **{"connect.default": "false"}), "null"], "false"))
ENVELOPE = {**avro_record("Envelope", before=optional(ROW), after=optional("Value"),
                          source={**SOURCE, "namespace": "io.debezium.connector.postgresql"}, op="string", ts_ns=optional("long"),
                          transaction=optional(avro_record("event.block", id="string", total_order="long"))),
            "namespace": "shop.public.orders", "connect.name": "shop.public.orders.Envelope"}
OTHER_LOGICAL = avro_record(
    "Others", at=logical("long", "timestamp-micros"), local_ms=logical("long", "local-timestamp-millis"),
    local=logical("long", "local-timestamp-micros"), clock=logical("long", "time-micros"), id=logical("string", "uuid"),
    fixed={**logical("fixed", "decimal", precision=38, scale=9), "name": "Wide", "size": 16}, whole=money(300, 0))


class Values:
    """Draws values of a schema, each as fastavro has it and as our JSON should."""

    def __init__(self):
        self.chance, self.named = random.Random(1), {}

    def integer(self, bits):
        size = self.chance.choice([1, 7, bits - 1])
        return self.chance.choice([-2 ** size, 2 ** size - 1, self.chance.randrange(-2 ** size, 2 ** size)])

    def text(self):
        return "".join(self.chance.choices('ab "\\\n\0\x7fé€😀', k=self.chance.randrange(12)))

    def logical(self, schema):
        name = schema["logicalType"]
        if name == "uuid":
            value = uuid.UUID(bytes=self.chance.randbytes(16))
            return value, str(value)
        if name == "decimal":
            bound = 10 ** self.chance.randint(1, schema["precision"])
            value = decimal.Decimal(f"{self.chance.randrange(1 - bound, bound)}e-{schema['scale']}")
            return value, f"{value:f}"
        micros = self.chance.randrange(3_652_059 * 86_400_000_000)
        moment = datetime.datetime.min + datetime.timedelta(microseconds=micros - micros % (1000 if name.endswith("millis") else 1))
        text = moment.isoformat(timespec="microseconds").rstrip("0").rstrip(".")
        if name == "date":
            return moment.date(), text[:10]
        if name.startswith("time-"):
            return moment.time(), text[11:]
        return (moment, text) if name.startswith("local") else (moment.replace(tzinfo=datetime.UTC), text + "Z")

    def draw(self, schema, depth=0):
        chance, what = self.chance, kind(schema)
        if what in self.named:
            return self.draw(self.named[what], depth)
        if what == "union":
            return self.draw(chance.choice(schema), depth)
        if isinstance(schema, dict) and "logicalType" in schema:
            return self.logical(schema)
        if what in ("bytes", "fixed"):
            data = chance.randbytes(schema["size"] if what == "fixed" else chance.randrange(70))
            return data, base64.b64encode(data).decode()
        count = chance.randrange(4) if depth < 8 else 0
        if what == "array":
            items = [self.draw(schema["items"], depth + 1) for _ in range(count)]
            return [item[0] for item in items], [item[1] for item in items]
        if what in ("record", "map"):
            types = ({field["name"]: field["type"] for field in schema["fields"]} if what == "record"
                     else {self.text(): schema["values"] for _ in range(count)})
            members = {name: self.draw(each, depth + 1) for name, each in types.items()}
            return {name: both[0] for name, both in members.items()}, {name: both[1] for name, both in members.items()}
        value = chance.choice(schema["symbols"]) if what == "enum" else {
            "null": None, "boolean": count < 2, "int": self.integer(32), "long": self.integer(64), "string": self.text(),
            "float": chance.randrange(-4000, 4000) / 8, "double": chance.uniform(-1, 1) * 10.0 ** chance.randrange(-300, 300)}[what]
        return value, value


class RoundTrips(RecordsWorld):
    def round_trip(self, schema):
        self.start()
        self.create("theirs", "ours")
        schema_id = self.add_schema("ours-value", schema)
        values = Values()
        parsed = fastavro.parse_schema(schema, values.named)
        native, plain = zip(*(values.draw(parsed) for _ in range(RECORDS)))
        written = []
        for value in native:
            fastavro.schemaless_writer(data := io.BytesIO(), parsed, value)
            written.append(framed(schema_id, data.getvalue()))

        self.write("theirs", *written)
        decoded = self.ok("consume", "theirs", "-e", "--decode", "-f", "%v\n").out
        for ours, expected in zip(parse_lines(decoded), plain, strict=True):
            self.assertEqual(json_lines([ours]), json_lines([expected]))

        self.ok("produce", "ours", "--encode", stdin=decoded)
        for (_, data), value, theirs in zip(self.stored("ours"), native, written, strict=True):
            self.assertEqual(fastavro.schemaless_reader(io.BytesIO(data[5:]), parsed), value)
            self.assertEqual(data[:5], theirs[:5])

    def test_the_interop_schema_of_avro(self):
        self.round_trip(json.loads(importlib.resources.read_text("avro", "interop.avsc")))

    def test_an_envelope_in_the_style_of_debezium(self):
        self.round_trip(ENVELOPE)

    def test_the_other_logical_types(self):
        self.round_trip(OTHER_LOGICAL)


if __name__ == "__main__":
    unittest.main()
