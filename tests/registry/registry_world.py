"""A cluster with schemas, for the tests of the registry and of the tools that use it."""
import json
import pathlib
import struct

from world import World

STORE = "__pessoa_schemas"


def avro_record(name, **fields):
    """A field is a type, or a pair of a type and its default."""
    return {"type": "record", "name": name,
            "fields": [{"name": field, "type": kind[0], "default": kind[1]} if isinstance(kind, tuple) else {"name": field, "type": kind}
                       for field, kind in fields.items()]}


def framed(schema_id, data):
    return b"\0" + struct.pack(">i", schema_id) + data


class RegistryWorld(World):
    has_small_ids = True  # as the stores of earlier releases have, whose ids can be mistaken for each other

    def setUp(self):
        super().setUp()
        if self.has_small_ids:
            self.env["PESSOA_FIRST_SCHEMA_ID"] = "1"

    def add_schema(self, subject, schema, *flags, extension="avsc"):
        """Registers a text, or the JSON of anything else, with `pessoa schema add`, and returns its id."""
        file = pathlib.Path(self.path(f"schema.{extension}"))
        file.write_text(schema if isinstance(schema, str) else json.dumps(schema))
        return self.ok("schema", "add", subject, str(file), "--output", "json", *flags).json()["id"]
