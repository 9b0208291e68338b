"""Record batches for the requests that kafka_wire.py sends, and the records in its answers."""
import gzip
import struct
import time
from typing import NamedTuple, Optional

from kafka_wire import Decoder, varint

GZIP = 0x01
TRANSACTIONAL = 0x10
HEADER = struct.Struct(">qiibIhiqqqhii")
CHECKED_FROM = 21  # the checksum covers a batch from its attributes on


class Record(NamedTuple):
    offset: int
    key: Optional[bytes]
    value: Optional[bytes]
    headers: dict


def crc_of_byte(crc):
    for _ in range(8):
        crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc


CRC_TABLE = [crc_of_byte(byte) for byte in range(256)]


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 255] ^ crc >> 8
    return crc ^ 0xffffffff


def sized(data):
    return varint(1) if data is None else varint(2 * len(data)) + data


def batch_of(records, attributes=0, producer=(-1, -1, -1), headers=None, age=0):
    """`records` are pairs of key and value, each with these headers. `producer` is id, epoch and sequence. `age` is in seconds."""
    headers = headers or {}
    end = varint(2 * len(headers)) + b"".join(sized(name.encode()) + sized(value) for name, value in headers.items())
    data = b"".join(sized(b"\0\0" + varint(2 * delta) + sized(key) + sized(value) + end) for delta, (key, value) in enumerate(records))
    now = int((time.time() - age) * 1000)
    body = struct.pack(">hiqqqhii", attributes, len(records) - 1, now, now, *producer, len(records))
    body += gzip.compress(data) if attributes & GZIP else data
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body


def batch(value, producer_id, epoch, sequence, attributes=0):
    """Has one record, without a key."""
    return batch_of([(None, value)], attributes, (producer_id, epoch, sequence))


def read_record(data, base_offset):
    fields = Decoder(data[1:], 0, True)

    def take_sized():
        size = fields.varint()
        return None if size == 1 else fields.take(size // 2)

    fields.varint()  # the time
    offset, key, value = base_offset + fields.varint() // 2, take_sized(), take_sized()
    return Record(offset, key, value, {take_sized().decode(): take_sized() for _ in range(fields.varint() // 2)})


def records_in(data):
    """Of whole batches that are plain or in gzip. Verifies their checksums."""
    records = []
    while data:
        base_offset, length, _, _, crc, attributes, *_, count = HEADER.unpack_from(data)
        whole, data = data[:12 + length], data[12 + length:]
        assert crc == crc32c(whole[CHECKED_FROM:]), f"the batch at offset {base_offset} has a wrong checksum"
        body = Decoder(gzip.decompress(whole[HEADER.size:]) if attributes & GZIP else whole[HEADER.size:], 0, True)
        records += [read_record(body.take(body.varint() // 2), base_offset) for _ in range(count)]
        assert not body.data, f"the batch at offset {base_offset} has more than {count} records"
    return records
