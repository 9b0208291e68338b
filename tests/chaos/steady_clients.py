"""Clients of each kind that depend on one node as much as a client can: it is their only bootstrap address, leads the one partition
that they write, and coordinates their group. Each writes 50 records a second with default settings, prints "PARTITION OFFSET VALUE"
for every acknowledgement, and reads the records back as a member of the group, committing every 100 ms (the native client: second).
"""
from __future__ import annotations

import os
import socket
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Sequence
from pathlib import Path

from cluster import BINARY, DIES_WITH_US, Node, Trouble, environment, until
from judge import At, parse

KINDS = ("native", "librdkafka", "java")
KAFKA = 3  # of a node's listeners
HERE = Path(__file__).resolve().parent


def kafka_string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def ask_kafka(node: Node, key: int, version: int, body: bytes) -> bytes:
    """One request over a connection of its own. Returns the body of the response."""
    request = struct.pack(">hhi", key, version, 1) + kafka_string("observer") + body
    with socket.create_connection((node.place.host, node.place.port + KAFKA), timeout=5) as connection:
        connection.sendall(struct.pack(">i", len(request)) + request)
        with connection.makefile("rb") as stream:
            size, = struct.unpack(">i", stream.read(4))
            return stream.read(size)[4:]


def group_coordinated_by(node: Node, prefix: str) -> str:
    def coordinator(group: str) -> int:
        error, found = struct.unpack_from(">hi", ask_kafka(node, 10, 0, kafka_string(group)))  # FindCoordinator
        return int(found) if error == 0 else -1

    until(lambda: coordinator(prefix) >= 0, "a group coordinator")
    for number in range(1000):
        if coordinator(f"{prefix}-{number}") == node.id:
            return f"{prefix}-{number}"
    raise Trouble(f"node {node.id} coordinates no group")


def longest_gap(times: Sequence[float], begin: float, end: float) -> float:
    within = [begin, *(at for at in times if begin < at < end), end]
    return max(later - earlier for earlier, later in zip(within, within[1:]))


class SteadyClient:
    def __init__(self, kind: str, topic: str, partition: int, node: Node, nodes: Sequence[Node], root: str) -> None:
        self.kind, self.topic, self.partition = kind, topic, partition
        self.group = group_coordinated_by(node, kind)
        self.log = Path(root, f"{kind}.log")
        self.acknowledged: list[tuple[At, str]] = []
        self.acknowledged_at: list[float] = []
        self.committed = -1
        self.committed_at: list[float] = []  # when the group's offset was seen to grow
        self.lock = threading.Lock()
        self.ending = threading.Event()
        self.processes: list[subprocess.Popen[bytes]] = []
        self.start(node, root)
        self.threads = [threading.Thread(target=self.read_acknowledgements, daemon=True),
                        *(threading.Thread(target=self.watch_commits, args=(each,), daemon=True) for each in nodes)]
        for thread in self.threads:
            thread.start()

    def start(self, node: Node, root: str) -> None:
        arguments = [node.address(KAFKA), self.topic, str(self.partition), self.group]
        if self.kind == "native":
            records = Path(root, "records")
            records.write_text("".join(f"{number}\n" for number in range(100_000)), encoding="ascii")
            self.spawn([BINARY, "produce", self.topic, "-p", str(self.partition), "--rate", "50/s", "--report", "%p %o %v",
                        "-b", node.address()], stdin=str(records))
            self.spawn([BINARY, "consume", self.topic, "-g", self.group, "-b", node.address()], stdout=subprocess.DEVNULL)
        elif self.kind == "librdkafka":
            self.spawn([sys.executable, "-B", str(HERE / "steady_librdkafka.py"), *arguments])
        else:
            self.spawn(["java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp",
                        os.environ["PESSOA_INTEROP_JAVA"] + "/*", str(HERE / "SteadyJava.java"), *arguments])

    def spawn(self, command: list[str], stdin: str = os.devnull, stdout: int = subprocess.PIPE) -> None:
        with open(stdin, "rb") as source, open(self.log, "ab") as log:
            self.processes.append(subprocess.Popen([*DIES_WITH_US, *command], stdin=source, stdout=stdout, stderr=log, env=environment()))

    def read_acknowledgements(self) -> None:
        assert self.processes[0].stdout is not None
        for line in self.processes[0].stdout:
            if line.endswith(b"\n"):  # the last one may be cut by the kill
                self.acknowledged.append(parse(line))
                self.acknowledged_at.append(time.monotonic())

    def watch_commits(self, node: Node) -> None:
        """Each node has a thread, so one that does not answer hides nothing."""
        one = struct.pack(">i", 1)
        request = kafka_string(self.group) + one + kafka_string(self.topic) + one + struct.pack(">i", self.partition)
        while not self.ending.wait(0.1):
            try:
                answer = ask_kafka(node, 9, 1, request)  # OffsetFetch
                offset, = struct.unpack_from(">q", answer, 4 + len(kafka_string(self.topic)) + 8)
            except (OSError, struct.error):
                continue
            with self.lock:
                if offset > self.committed:
                    self.committed = offset
                    self.committed_at.append(time.monotonic())

    def await_progress(self, when: str, patience: float) -> None:
        """Until more records are acknowledged than can be under way now, and the group has committed them."""
        target = (self.acknowledged[-1][0][1] if self.acknowledged else 0) + 25
        until(lambda: bool(self.acknowledged) and self.acknowledged[-1][0][1] >= target, f"{self.kind}: acknowledgements {when}", patience)
        until(lambda: self.committed >= target, f"{self.kind}: commits of the group {when}", patience)

    def stop(self) -> None:
        self.ending.set()
        for process in self.processes:
            process.kill()
            process.wait()
        for thread in self.threads:
            thread.join()
