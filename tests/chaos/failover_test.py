#!/usr/bin/env python3
"""The leader of a partition is killed every five seconds and started again. librdkafka, with its defaults, must not pause for long.

The producer's pauses are judged. Those of a consumer are only printed, because it waits 500 ms by itself after a failed fetch.
The limit assumes a machine that has nothing else to do.
"""
from __future__ import annotations

import argparse
import itertools
import os
import signal
import sys
import tempfile
import threading
import time
from contextlib import ExitStack
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition, libversion

from cluster import PATIENCE, Cluster, Trouble, loopback_places, until
from steady_clients import longest_gap

TOPIC = "orders"
KAFKA = 3  # the number of a node's Kafka port
INTERVAL = 5.0
PAUSE_MAX = 0.5


class Clients:
    """A producer of a hundred records a second, and a consumer of them."""

    def __init__(self, bootstrap: str, debug: str) -> None:
        self.settings: dict[str, str] = {"bootstrap.servers": bootstrap, "log_level": "0"}
        self.debug = {"debug": debug, "log_level": "7"} if debug else {}
        self.acknowledged: dict[int, bytes] = {}
        self.read: dict[int, bytes] = {}
        self.acknowledged_at: list[float] = []
        self.read_at: list[float] = []
        self.errors: list[str] = []
        self.writing, self.reading = True, True
        self.writer, self.reader = threading.Thread(target=self.produce, daemon=True), threading.Thread(target=self.consume, daemon=True)
        self.writer.start()
        self.reader.start()

    def delivered(self, error: Any, message: Any) -> None:
        if error is not None:
            self.errors.append(f"a record was not delivered: {error}")
            return
        self.acknowledged[message.offset()] = message.value()
        self.acknowledged_at.append(time.monotonic())

    def produce(self) -> None:
        producer = Producer({**self.settings, **self.debug})
        for number in itertools.takewhile(lambda _: self.writing, itertools.count()):
            producer.produce(TOPIC, str(number), on_delivery=self.delivered)
            time.sleep(0.01)
            producer.poll(0)
        if left := producer.flush(PATIENCE):
            self.errors.append(f"{left} records were never answered")

    def consume(self) -> None:
        consumer = Consumer({**self.settings, "group.id": "billing"})
        consumer.assign([TopicPartition(TOPIC, 0, OFFSET_BEGINNING)])
        while self.reading:
            if (message := consumer.poll(0.1)) is not None and message.error() is None:
                offset, value = message.offset(), message.value()
                assert offset is not None and value is not None
                self.read[offset] = value
                self.read_at.append(time.monotonic())
        consumer.close()

    def stop(self) -> None:
        self.writing = self.reading = False
        self.writer.join(PATIENCE)
        self.reader.join(PATIENCE)

    def check_records(self) -> None:
        self.writing = False
        self.writer.join(2 * PATIENCE)
        until(lambda: max(self.acknowledged) in self.read, "the consumer reads the last record")
        lost = sum(self.read.get(offset) != value for offset, value in self.acknowledged.items())
        if lost or self.errors:
            raise Trouble(f"{lost} acknowledged records are lost; {self.errors[:3]}")


def play(cluster: Cluster, clients: Clients, kills: int) -> None:
    until(lambda: len(clients.read_at) >= 100, "the clients get going")
    rounds: list[tuple[int, float, float]] = []  # the node, when it was killed, and when it was ready again
    begin = time.monotonic()
    for number in range(1, kills + 1):
        leader = cluster.leader(TOPIC)
        killed = time.monotonic()
        leader.end(signal.SIGKILL)
        leader.start()
        rounds.append((leader.id, killed, time.monotonic()))
        time.sleep(max(0.0, begin + number * INTERVAL - time.monotonic()))
    time.sleep(2 * INTERVAL + 2)  # the leadership returns to the preferred node, which must not cause a pause either
    ends = [killed for _, killed, _ in rounds[1:]] + [time.monotonic()]
    cluster.check_running()
    for number, ((node, killed, ready), end) in enumerate(zip(rounds, ends), 1):
        writing, reading = (longest_gap(times, killed, end) for times in (clients.acknowledged_at, clients.read_at))
        print(f"chaos: kill {number:2}: node {node} was back after {ready - killed:.2f} s; "
              f"longest pause of the producer {writing:.2f} s, of the consumer {reading:.2f} s")
    clients.check_records()
    longest = longest_gap(clients.acknowledged_at, begin, ends[-1])
    verdict = f"the producer of librdkafka {libversion()[0]} paused for {longest:.2f} s"
    if longest > PAUSE_MAX:
        raise Trouble(verdict)
    print(f"chaos: failover: passed: {verdict} at most, and {len(clients.acknowledged)} acknowledged records were read")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("--debug", default="", metavar="CONTEXTS", help="the producer's setting 'debug', such as broker,metadata")
    options = parser.parse_args()
    with ExitStack() as stack:
        root = stack.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-chaos-"))
        os.environ.update(HOME=root, TMPDIR=root, XDG_CONFIG_HOME=os.path.join(root, "config"))
        cluster = Cluster(root, loopback_places(3), ["--offsets-partitions", "3"])
        stack.callback(cluster.close)
        try:
            cluster.create_topic(TOPIC, 1)
            cluster.await_health(TOPIC)
            clients = Clients(",".join(node.address(KAFKA) for node in cluster.nodes), options.debug)
            stack.callback(clients.stop)
            play(cluster, clients, options.kills)
        except Trouble as trouble:
            for node in cluster.nodes:
                print(f"--- the log of node {node.id} ---\n{node.log() if options.debug else node.last_words()}", file=sys.stderr)
            print(f"chaos: failover: FAILED: {trouble}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
