"""Records per client CPU second of the Python package beside confluent-kafka, against the cluster of `pessoa dev run`.

Each measurement is a process of its own, and counts the CPU time of all its threads from connecting to closing. Both producers are
idempotent with acks=all; both consumers are members of a group, and verify checksums. confluent-kafka reads 500 records a call, its
quickest way. All other settings are each client's defaults.
"""
from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable

import confluent_kafka

import pessoa


def pessoa_produce(topic: str, count: int, value: bytes) -> None:
    with pessoa.connect() as cluster:
        producer = cluster.producer()
        for _ in range(count):
            producer.send(topic, value)
        producer.flush()


def confluent_produce(topic: str, count: int, value: bytes) -> None:
    producer = confluent_kafka.Producer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP"], "enable.idempotence": True})
    for _ in range(count):
        while True:
            try:
                producer.produce(topic, value)
                break
            except BufferError:
                producer.poll(0.1)
    producer.flush()


def pessoa_consume(topic: str, count: int, value: bytes) -> None:
    remaining = count * len(value)
    with pessoa.connect() as cluster:
        for record in cluster.consumer(topic, group=topic):
            remaining -= len(record.value or b"")
            if remaining == 0:
                break


def confluent_consume(topic: str, count: int, value: bytes) -> None:
    remaining = count * len(value)
    consumer = confluent_kafka.Consumer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP"], "group.id": topic,
                                         "auto.offset.reset": "earliest", "check.crcs": True})
    consumer.subscribe([topic])
    while remaining > 0:
        for message in consumer.consume(500, 0.1):
            remaining -= len(message.value() or b"")
    consumer.close()


LOADS: dict[str, Callable[[str, int, bytes], None]] = {
    load.__name__: load for load in (pessoa_produce, confluent_produce, pessoa_consume, confluent_consume)}


def measure(load: str, topic: str, options: argparse.Namespace) -> float:
    command = [sys.executable, "-B", __file__, "--records", str(options.records), "--size", str(options.size), "--load", load, topic]
    return options.records / float(subprocess.run(command, check=True, stdout=subprocess.PIPE, timeout=600).stdout)


def compare(options: argparse.Namespace) -> None:
    rates: dict[str, list[float]] = {load: [] for load in LOADS}
    with pessoa.connect() as cluster:
        admin = cluster.admin()
        for number, client in enumerate(["pessoa", "confluent"] * options.rounds):
            topic = admin.create_topic(f"measured-{number}", partitions=1).name
            for verb in ("produce", "consume"):
                rates[f"{client}_{verb}"].append(measure(f"{client}_{verb}", topic, options))
                stored = admin.describe_topic(topic).partitions[0].high_watermark
                if stored != options.records:
                    sys.exit(f"{client} has stored {stored} records instead of {options.records}")
            admin.delete_topic(topic)

    def summary(values: list[float]) -> str:
        return f"{statistics.median(values) / 1e6:.2f} M ({min(values) / 1e6:.2f} to {max(values) / 1e6:.2f})"

    print(f"records of {options.size} bytes per client CPU second; medians of {options.rounds} rounds of {options.records}")
    for verb in ("produce", "consume"):
        ours, theirs = rates[f"pessoa_{verb}"], rates[f"confluent_{verb}"]
        print(f"{verb}: pessoa {summary(ours)}, confluent-kafka {confluent_kafka.__version__} {summary(theirs)}, "
              f"ratio {statistics.median(ours) / statistics.median(theirs):.2f}")


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be 1 or more")
    return int(text)


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/python", description=__doc__)
    parser.add_argument("--rounds", type=positive, default=5)
    parser.add_argument("--records", type=positive, default=1_000_000)
    parser.add_argument("--size", type=positive, default=100, help="of a value, in bytes")
    parser.add_argument("--load", nargs=2, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.load is None:
        return compare(options)
    load, topic = options.load
    started = time.process_time()
    LOADS[load](topic, options.records, os.urandom(options.size))
    print(time.process_time() - started)


if __name__ == "__main__":
    main()
