"""A record batch with any producer id and sequence, for requests that kafka_wire.py sends."""
import struct
import time

from kafka_wire import varint

TRANSACTIONAL = 0x10


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def batch(value, producer_id, epoch, sequence, attributes=0):
    """Has one record, without a key."""
    record = bytes([0, 0, 0, 1]) + varint(2 * len(value)) + value + b"\0"
    now = int(time.time() * 1000)
    body = struct.pack(">hiqqqhii", attributes, 0, now, now, producer_id, epoch, sequence, 1) + varint(2 * len(record)) + record
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body
