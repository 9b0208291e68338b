"""The median age of a record when a consumer prints it: read from the follower in its rack, and from the leader, in turn.

Three nodes in three racks hold one partition. librdkafka writes records of 100 bytes with acks=all.
"""
from __future__ import annotations

import argparse
import statistics
import subprocess
import sys
import threading
import time

import confluent_kafka

from jvm import java_command
from rack_world import RackWorld
from world import BINARY, PATIENCE

RATIO_MAX = 1.3
WARM_UP = 0.25  # of the records of a run


def consumer_command(world: RackWorld, client: str, topic: str, rack: str) -> list[str]:
    """Each prints a line for a record, which ends with its value."""
    if client == "pessoa":
        return [BINARY, "consume", topic, "--rack", rack]
    if client == "librdkafka":
        return ["kcat", "-C", "-b", world.east.kafka, "-t", topic, "-X", f"client.rack={rack}", "-o", "beginning", "-u", "-q"]
    return java_command("StaticMember", topic, f"bootstrap.servers={world.east.kafka}", f"group.id={topic}", f"client.rack={rack}",
                        "auto.offset.reset=earliest", "enable.auto.commit=false")


def median_age(world: RackWorld, client: str, rack: str, options: argparse.Namespace) -> float:
    """In milliseconds."""
    topic = f"{client}-{rack}-{time.monotonic_ns()}"
    world.topic_led_by_east(topic)
    producer = confluent_kafka.Producer({"bootstrap.servers": world.east.kafka, "linger.ms": 0, "socket.nagle.disable": True})
    ages: list[float] = []

    def send() -> None:
        producer.produce(topic, b"%0100d" % time.monotonic_ns())
        producer.poll(0)

    def receive() -> None:
        for line in consumer.stdout or ():
            ages.append((time.monotonic_ns() - int(line.split()[-1])) / 1e6)

    before = world.bytes_out()
    count = int(options.seconds * options.rate)
    with subprocess.Popen(consumer_command(world, client, topic, rack), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, env=world.env) as consumer:
        receiver = threading.Thread(target=receive)
        receiver.start()
        try:
            send()
            world.until(lambda: ages, "the first record")
            began = time.monotonic()
            for number in range(count):
                time.sleep(max(0.0, began + number / options.rate - time.monotonic()))
                send()
            producer.flush(PATIENCE)
            world.until(lambda: len(ages) > count, "all records")
        finally:
            consumer.kill()
            receiver.join(PATIENCE)
    share = world.share_of(world.west if rack == "west" else world.east, before)
    if share < 0.99:
        sys.exit(f"{client} has read only {share:.3f} of its bytes in {rack}")
    return statistics.median(ages[int(count * WARM_UP) + 1:])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=12, help="of each run")
    parser.add_argument("--rate", type=int, default=200, help="records in a second")
    parser.add_argument("--clients", nargs="+", choices=("pessoa", "librdkafka", "java"), default=("pessoa", "librdkafka", "java"))
    options = parser.parse_args()
    world = RackWorld()
    world.setUp()
    worst = 0.0
    try:
        world.start_racks()
        for client in options.clients:
            rounds = [[median_age(world, client, rack, options) for rack in ("east", "west")] for _ in range(options.rounds)]
            at_leader, at_follower = (statistics.median(ages) for ages in zip(*rounds))
            worst = max(worst, at_follower / at_leader)
            print(f"{client}: {at_follower:.2f} ms at the follower, {at_leader:.2f} ms at the leader, ratio {at_follower / at_leader:.2f}",
                  flush=True)
    finally:
        world.doCleanups()
    print(f"highest ratio {worst:.2f}, target at most {RATIO_MAX}")
    return int(worst > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main())
