"""librdkafka as a client of steady_clients.py. usage: steady_librdkafka.py BOOTSTRAP TOPIC PARTITION GROUP"""
from __future__ import annotations

import itertools
import sys
import threading
import time
from typing import Any

from confluent_kafka import Consumer, Producer, libversion


def consume(bootstrap: str, topic: str, group: str) -> None:
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest",
                         "auto.commit.interval.ms": 100})
    consumer.subscribe([topic])
    while True:
        consumer.poll(1)


def report(error: Any, message: Any) -> None:
    if error is None:
        print(message.partition(), message.offset(), message.value().decode(), flush=True)
    else:
        print(f"not delivered: {error}", file=sys.stderr, flush=True)


def main() -> None:
    bootstrap, topic, partition, group = sys.argv[1:]
    print(f"librdkafka {libversion()[0]}", file=sys.stderr, flush=True)
    threading.Thread(target=consume, args=(bootstrap, topic, group), daemon=True).start()
    producer = Producer({"bootstrap.servers": bootstrap})
    for number in itertools.count():
        producer.produce(topic, str(number), partition=int(partition), on_delivery=report)
        producer.poll(0)
        time.sleep(0.02)


if __name__ == "__main__":
    main()
