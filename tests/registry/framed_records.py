"""Avro written by hand, records with binary keys and values, and a stand-in for somebody else's registry."""
import base64
import json

from local_server import StandIn
from registry_world import avro_record, framed

ORDER = avro_record("Order", id="long", item="string")


def avro(*values):
    """Whole numbers, strings and bytes, one after the other."""
    out = b""
    for value in values:
        data = value.encode() if isinstance(value, str) else value
        number = data if isinstance(data, int) else len(data)
        rest = number << 1 ^ number >> 63
        while rest > 127:
            out, rest = out + bytes([rest & 127 | 128]), rest >> 7
        out += bytes([rest]) + (b"" if isinstance(data, int) else data)
    return out


def binary(schema_id, *values):
    """As a key or value of `produce -f json`."""
    return {"base64": base64.b64encode(framed(schema_id, avro(*values))).decode()}


def bytes_of(shown):
    """Of a key or value of `consume -f json`."""
    return shown.encode() if isinstance(shown, str) else shown and base64.b64decode(shown["base64"])


class OtherRegistry(StandIn):
    """Has ORDER as the schema 70 of orders-value."""

    def follow_rules(self, request):
        if request.path.split("?")[0] in ("/schemas/ids/70", "/subjects/orders-value/versions/latest"):
            return 200, json.dumps({"subject": "orders-value", "version": 1, "id": 70, "schema": json.dumps(ORDER)})
        return 404, json.dumps({"error_code": 40403 if "/ids/" in request.path else 40401, "message": "not found"})
