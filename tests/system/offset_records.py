"""Reads committed offsets from __consumer_offsets as lag monitors do, by Kafka's published record schemas."""
import struct
import subprocess

from world import PATIENCE


class Fields:
    def __init__(self, data):
        self.data, self.at = data, 0

    def number(self, form):
        (value,) = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(form)
        return value

    def take(self, size):
        self.at += size
        return self.data[self.at - size:self.at]

    def string(self):
        return self.take(self.number("h")).decode()

    def sized(self):
        size = self.number("i")
        return None if size < 0 else Fields(self.take(size))

    def at_end(self):
        return self.at == len(self.data)


def read_offsets(brokers):
    """{(group, topic, partition): (offset, leader epoch, metadata, commit time)}, without those that were deleted."""
    dump = subprocess.run(["kcat", "-C", "-b", brokers, "-t", "__consumer_offsets", "-o", "beginning", "-e", "-q", "-X", "check.crcs=true",
                           "-f", "%K %k%R%s"], capture_output=True, timeout=PATIENCE, check=True).stdout
    records, offsets = Fields(dump), {}
    while not records.at_end():
        key_size = int(records.take(dump.index(b" ", records.at) + 1 - records.at))
        key, value = Fields(records.take(key_size)), records.sized()
        assert key.number("h") == 1, "OffsetCommitKey"
        name = (key.string(), key.string(), key.number("i"))
        assert key.at_end()
        if value is None:
            offsets.pop(name, None)
            continue
        assert value.number("h") == 3, "OffsetCommitValue"
        offsets[name] = (value.number("q"), value.number("i"), value.string(), value.number("q"))
        assert value.at_end()
    return offsets
