"""librdkafka as the client of kafka_witness.py: an idempotent producer, and a member of a group, until stdin ends.

usage: librdkafka_load.py BOOTSTRAP TOPIC. Prints "acknowledged|followed PARTITION OFFSET VALUE", and "error TEXT".
"""
from __future__ import annotations

import itertools
import select
import sys
import time
from typing import Any

from confluent_kafka import Consumer, KafkaError, Producer

PATIENCE = 60  # seconds


def main() -> None:
    bootstrap, topic = sys.argv[1:]
    unread: set[bytes] = set()

    def report(kind: str, error: Any, message: Any) -> None:
        if error:
            print(f"error {error}", flush=True)
        else:  # a batch whose answer was lost, and that the answer to a later one has confirmed, has no offset
            offset = -1 if message.offset() is None else message.offset()
            print(kind, message.partition(), offset, message.value().decode(), flush=True)

    def read() -> None:
        for message in consumer.consume(1000, 0.01):
            report("followed", message.error(), message)
            unread.discard(message.value())

    def report_fatal(error: KafkaError) -> None:  # the others are lost connections, which the client opens again
        if error.fatal():
            report("", error, None)

    common: dict[str, Any] = {"bootstrap.servers": bootstrap, "error_cb": report_fatal}
    consumer = Consumer({**common, "group.id": topic, "auto.offset.reset": "earliest", "auto.commit.interval.ms": 100})
    consumer.subscribe([topic])
    producer = Producer({**common, "enable.idempotence": True, "debug": "eos"})
    for number in itertools.count():
        if select.select([sys.stdin], [], [], 0)[0]:
            break
        value = b"1 %d" % number
        unread.add(value)
        producer.produce(topic, value, key=str(number), on_delivery=lambda error, message: report("acknowledged", error, message))
        producer.poll(0)
        read()
    producer.flush(PATIENCE)
    deadline = time.monotonic() + PATIENCE
    while unread and time.monotonic() < deadline:
        read()
    if unread:
        print(f"error {len(unread)} records were not read", flush=True)
    consumer.close()


if __name__ == "__main__":
    main()
