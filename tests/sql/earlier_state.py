"""Lays out the topics that a query of an earlier release leaves behind. docs/internals/formats/streams.md has the bytes."""
import base64
import json
import re
import struct

from table_world import TableWorld
from world import BINARY

COMPACT = ("-c", "cleanup.policy=compact")
# What follows the checksum of a statement.
RULES = {"0.4": "", "0.5": "; rules 2", "0.6": "; rules 3; rules 2"}


def compact(value):
    return json.dumps(value, separators=(",", ":"))


def checksum(statement, decode="", encode_keys="-", zone="UTC"):
    """CRC-32C of its flags and its text, without the spaces outside quotes."""
    statement = f"decode {decode}, encode {encode_keys}/-/, zone {zone}{statement}"
    value = 0xffffffff
    for byte in re.sub(r"('[^']*')|\s", lambda found: found[1] or "", statement).encode():
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ (0x82f63b78 if value & 1 else 0)
    return value ^ 0xffffffff


def integer(number):
    rest, out = number << 1 ^ number >> 63, b""
    while rest > 127:
        rest, out = rest >> 7, out + bytes([rest & 127 | 128])
    return out + bytes([rest])


def sized(data):
    return integer(len(data)) + data


def sortable(number):
    return struct.pack(">q", number)


def short_sized(key):
    return struct.pack(">H", len(key)) + key


def cell(value):
    """As a value of a row, and except for a number also as a group's key. An object keeps the order of its members."""
    if value is None:
        return b"n"
    if isinstance(value, int):
        return b"d" + integer(value) + integer(0)
    return b"s" + sized(value.encode()) if isinstance(value, str) else b"j" + sized(compact(value).encode())


def row(*values):
    return integer(len(values)) + b"".join(map(cell, values))


def entry(value=None, time=0, extra=0):
    return integer(time) + integer(extra) + (b"" if value is None else b"=" + value)


def record(key, value, **others):
    """For `produce -f json`."""
    def encode(data):
        return {"base64": base64.b64encode(data).decode()} if isinstance(data, bytes) else data

    return {"key": encode(key), "value": encode(value), **others}


class EarlierWorld(TableWorld):
    """Its query is sql-out, and writes the topic `out`."""

    def describe_topic(self, name):
        return self.ok("topic", "describe", name, "--output", "json").json()

    def create_state(self, name, records=(), partitions=1):
        """Returns it as the topology names it."""
        topic = f"sql-out.{name}"
        self.ok("topic", "create", topic, "-p", str(partitions), *(COMPACT if name.endswith("changelog") else ("-c", "retention.ms=-1")))
        self.put(topic, records)
        return {topic: self.describe_topic(topic)["id"]}

    def record_topology(self, statement, stages, names, release="0.6", partitions=1, flags=(), **others):
        """A stage is its inputs and its output, and each name has its definition and its topics."""
        inputs = [topic for topics, _ in stages for topic in topics if not topic.startswith("sql-out.")]
        values = {name: {"definition": definition, "partitions": partitions, "topics": topics}
                  for name, (definition, topics) in names.items()}
        values["#stages"] = {"inputIds": {topic: self.describe_topic(topic)["id"] for topic in inputs},
                             "stages": [{"inputs": topics, "outputs": [output]} for topics, output in stages],
                             "statement": f"{checksum(statement, **dict(flags))}{RULES[release]}", **others}
        self.table("sql-out.topology", [(name, value | {"version": 1}) for name, value in values.items()])

    def commit_ends(self, topic):
        self.ok("group", "seek", "sql-out", "--topic", topic, "--to", "end")

    def join_group(self, topic):
        """It stands in for a running worker."""
        member = self.spawn([BINARY, "consume", topic, "--group", "sql-out"])
        self.await_groups({"sql-out": 1})
        return member

    def history(self, topic):
        """All keys and values as they are stored, by partition and offset."""
        def decode(data):
            return base64.b64decode(data["base64"]) if isinstance(data, dict) else data and data.encode()

        lines = self.ok("consume", topic, "-o", "start", "-e", "-f", "json").out.splitlines()
        return {(each["partition"], each["offset"]): (decode(each["key"]), decode(each["value"])) for each in map(json.loads, lines)}

    def snapshot(self):
        """The output and the state."""
        return {name: self.history(name) for name in self.topic_names()
                if name == "out" or name.startswith("sql-out.") and "._reports." not in name}
