"""Topics with framed records, and commands that run in the background."""
import base64
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import time

from registry_world import RegistryWorld, avro_record
from world import BINARY, PATIENCE

ORDER = avro_record("Order", id="long", shop="string")


def avro_long(number):
    rest, out = (number << 1) ^ (number >> 63), b""
    while rest > 127:
        rest, out = rest >> 7, out + bytes([rest & 127 | 128])
    return out + bytes([rest])


def avro_string(text):
    return avro_long(len(text.encode())) + text.encode()


def order(number, shop="Porto"):
    return avro_long(number) + avro_string(shop)


def json_lines(objects):
    return b"".join(json.dumps(each, separators=(",", ":")).encode() + b"\n" for each in objects)


def parse_lines(text):
    return [json.loads(line) for line in text.splitlines()]


class Running:
    def __init__(self, world, *arguments):
        self.files = [tempfile.TemporaryFile(dir=world.root) for _ in range(2)]
        self.process = subprocess.Popen([BINARY, *arguments], stdin=subprocess.DEVNULL, stdout=self.files[0], stderr=self.files[1],
                                        env=world.env)
        world.addCleanup(self.remove)

    @property
    def out(self):
        return os.pread(self.files[0].fileno(), 1 << 24, 0)

    @property
    def err(self):
        return os.pread(self.files[1].fileno(), 1 << 24, 0).decode(errors="replace")

    def until(self, holds):
        deadline = time.monotonic() + PATIENCE
        while not holds():
            assert self.process.poll() is None and time.monotonic() < deadline, f"{self.process.args}: {self.out!r} {self.err}"
            time.sleep(0.02)

    def wait(self):
        return self.process.wait(PATIENCE)

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.wait()

    def remove(self):
        self.process.kill()
        self.wait()
        for file in self.files:
            file.close()


class RecordsWorld(RegistryWorld):
    def create(self, *topics, partitions=1, compacted=False):
        for topic in topics:
            self.ok("topic", "create", topic, "-p", str(partitions), *(["-c", "cleanup.policy=compact"] if compacted else []))

    def save(self, name, content):
        pathlib.Path(self.path(name)).write_bytes(content)
        return self.path(name)

    def write(self, topic, *records):
        """A record is its value, or a pair of key and value."""
        def field(data):
            return None if data is None else {"base64": base64.b64encode(data).decode()}
        pairs = [record if isinstance(record, tuple) else (None, record) for record in records]
        self.ok("produce", topic, "-f", "json", stdin=json_lines({"key": field(key), "value": field(value)} for key, value in pairs))

    def stored(self, topic):
        """The keys and values as bytes."""
        def field(data):
            return base64.b64decode(data["base64"]) if isinstance(data, dict) else None if data is None else data.encode()
        return [(field(each["key"]), field(each["value"])) for each in parse_lines(self.ok("consume", topic, "-e", "-f", "json").out)]

    def work(self, topic, count, *arguments):
        """Runs a worker until its output topic has so many records, and returns its stderr."""
        worker = Running(self, *arguments)
        worker.until(lambda: self.run_command("consume", topic, "-e", "-f", ".").out.count(b".") >= count)
        self.assertEqual(worker.stop(), 0, worker.err)
        return worker.err
