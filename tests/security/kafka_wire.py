"""Any request of Kafka's protocol, made from our definitions and filled with plausible values."""
import re
import socket
import struct
from pathlib import Path

from generator import definition
from secured_world import address
from world import PATIENCE

KAFKA = Path(definition.__file__).parents[1]
APIS = {path.stem: definition.read(str(path), path.read_text()) for path in (KAFKA / "definitions").glob("*.txt")}
VERSIONS = {name: (int(low), int(high))
            for name, low, high in re.findall(r"api_key::(\w+), \{(\d+), (\d+)\}", (KAFKA / "codec/promises.hpp").read_text())}
FORMATS = {"bool": "?", "int8": "b", "int16": "h", "int32": "i", "int64": "q", "uuid": "16s"}


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def fields_of(shape, version):
    return [field for field in shape.fields if version in field.versions and field.tag is None]


def encode(shape, version, flexible, values):
    """`values` go by field name. An array has one entry, unless its value is a list or None. A dict has one entry's own values."""
    def length(size, wide):
        return varint(size + 1) if flexible else struct.pack(">i" if wide else ">h", size)

    def one(field, value):
        if field.struct:
            return encode(field.struct, version, flexible, {**values, **value} if isinstance(value, dict) else values)
        if field.type in FORMATS:
            return struct.pack(">" + FORMATS[field.type], value if value != () else b"" if field.type == "uuid" else field.default or 0)
        if value is None or (value == () and field.null_default):
            return length(-1, field.type != "string")
        data = value.encode() if isinstance(value, str) else bytes(value)
        return length(len(data), field.type != "string") + data

    out = b""
    for field in fields_of(shape, version):
        value = values.get(field.name, ())
        if not field.is_array:
            out += b"\xff" if field.struct and field.nullable else one(field, value)
        elif value is None:
            out += length(-1, True)
        else:
            entries = value if isinstance(value, list) else [value]
            out += length(len(entries), True) + b"".join(one(field, entry) for entry in entries)
    return out + (b"\0" if flexible else b"")


class Decoder:
    """Collects every value of a message under its field's name."""

    def __init__(self, data, version, flexible):
        self.data, self.version, self.flexible, self.found = data, version, flexible, {}

    def take(self, size):
        taken, self.data = self.data[:size], self.data[size:]
        return taken

    def number(self, kind):
        return struct.unpack(">" + kind, self.take(struct.calcsize(">" + kind)))[0]

    def varint(self):
        first = self.number("B")
        return first if first < 128 else first & 127 | self.varint() << 7

    def length(self, wide):
        return max(0, self.varint() - 1 if self.flexible else self.number("i" if wide else "h"))

    def read(self, shape):
        for field in fields_of(shape, self.version):
            for _ in range(self.length(True) if field.is_array else 0 if field.struct and field.nullable and self.number("b") < 0 else 1):
                if field.struct:
                    self.read(field.struct)
                else:
                    value = self.number(FORMATS[field.type]) if field.type in FORMATS else self.take(self.length(field.type != "string"))
                    self.found.setdefault(field.name, []).append(value)
        for _ in range(self.varint() if self.flexible else 0):
            self.varint()
            self.take(self.varint())
        return self.found


class Request:
    def __init__(self, name, version=None, /, **values):
        self.api = APIS[name]
        self.version = VERSIONS[name][1] if version is None else version
        self.flexible = self.api.flexible is not None and self.version in self.api.flexible
        body = struct.pack(">hhih", self.api.key, self.version, 1, -1) + (b"\0" if self.flexible else b"")
        body += encode(self.api.messages[0].root, self.version, self.flexible, values)
        self.frame = struct.pack(">i", len(body)) + body

    def decode(self, answer):
        head = 5 if self.flexible and self.api.response_header is None else 4
        return answer and Decoder(answer[head:], self.version, self.flexible).read(self.api.messages[1].root)


class Connection:
    def __init__(self, at, tls=None):
        stream = socket.create_connection(address(at), PATIENCE)
        self.stream = tls.wrap_socket(stream, server_hostname="127.0.0.1") if tls else stream

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stream.close()

    def receive(self):
        """None when the node has closed the connection."""
        try:
            data = b""
            while missing := 4 - len(data) + (struct.unpack(">i", data[:4])[0] if len(data) >= 4 else 0):
                if not (more := self.stream.recv(min(missing, 1 << 16))):
                    return None
                data += more
            return data[4:]
        except ConnectionError:
            return None

    def ask(self, name, version=None, /, **values):
        return self.ask_at_once(Request(name, version, **values))[0]

    def ask_at_once(self, *requests):
        """Sends them all before it reads an answer."""
        self.stream.sendall(b"".join(request.frame for request in requests))
        return [request.decode(self.receive()) for request in requests]

    def log_in(self, user, password=None, acting_as=""):
        self.ask("sasl_handshake", mechanism="PLAIN")
        return self.ask("sasl_authenticate", auth_bytes=f"{acting_as}\0{user}\0{password or 'password-of-' + user}")
