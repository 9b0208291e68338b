"""A cluster of real nodes for chaos tests: children of this process, which end with it, whatever ends it.

Each node has a place: an address, and a command in front of its own (that of its network namespace, for one). Killed nodes come back on
the same address, port and directory.
"""
from __future__ import annotations

import json
import os
import select
import signal
import socket
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any

BINARY = os.environ["PESSOA_BIN"]
PATIENCE = 60.0  # seconds that a cluster may take for anything that it should do by itself
PORTS = 4  # of a node: clients, peers, HTTP, Kafka
# The child dies when the thread that started it does, also when that is killed.
DIES_WITH_US = ("setpriv", "--pdeathsig", "KILL")


def environment() -> dict[str, str]:
    """Ours, without what pessoa would take for settings."""
    return {name: value for name, value in os.environ.items() if not name.startswith("PESSOA_")}


class Trouble(Exception):
    """The cluster did not do what it should, or in time."""


@dataclass(frozen=True)
class Place:
    """Where a node runs."""
    host: str
    port: int
    inside: tuple[str, ...] = ()
    data: str = ""  # below the cluster's root, unless it says otherwise


def loopback_places(count: int) -> list[Place]:
    return [Place("127.0.0.1", reserve_ports(PORTS)) for _ in range(count)]


def reserve_ports(count: int) -> int:
    """The first of `count` ports in a row. Until this process ends, a server may listen on them, but neither another test nor an
    outgoing connection gets them, also while that server is down."""
    for _ in range(10_000):
        with ExitStack() as stack:
            holders = [stack.enter_context(socket.socket()) for _ in range(count)]
            holders[0].bind(("127.0.0.1", 0))
            first: int = holders[0].getsockname()[1]
            try:
                for port, holder in enumerate(holders[1:], first + 1):
                    holder.bind(("127.0.0.1", port))
            except (OSError, OverflowError):
                continue
            for holder in holders:
                holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # before bind(), it would share another's reservation
                holder.detach()
            return first
    raise Trouble("found no free ports in a row")


def until(holds: Callable[[], bool], what: str, patience: float = PATIENCE) -> None:
    """Asks again and again, for `patience` seconds at most."""
    deadline = time.monotonic() + patience
    while not holds():
        if time.monotonic() > deadline:
            raise Trouble(f"{what}: not within {patience:.0f} s")
        time.sleep(0.05)


def suspend(process: subprocess.Popen[Any]) -> None:
    """Returns when all its threads stand still, which is later than the signal."""
    process.send_signal(signal.SIGSTOP)
    if process.returncode is None:
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


@dataclass
class Node:
    place: Place
    home: str
    join: str = ""  # empty: it begins the cluster
    extra: Sequence[str] = ()
    id: int = 0
    process: subprocess.Popen[bytes] | None = field(default=None, repr=False)
    paused: bool = False
    binary: str = BINARY

    @property
    def data(self) -> str:
        return self.place.data or os.path.join(self.home, "data")

    def address(self, listener: int = 0) -> str:
        return f"{self.place.host}:{self.place.port + listener}"

    def start(self) -> None:
        """Returns when it is ready."""
        self.launch()
        self.await_ready()

    def launch(self) -> None:
        """Returns at once: of nodes that were all dead, none is ready before most of them run."""
        os.makedirs(self.home, exist_ok=True)
        arguments = [*DIES_WITH_US, *self.place.inside, self.binary, "start", "--data", self.data, "--listen", self.address(),
                     "--peer-listen", self.address(1), "--http-listen", self.address(2), "--kafka-listen", self.address(3),
                     *self.extra]
        if self.id == 0:
            arguments += ["--join", self.join] if self.join else ["--new"]
        with open(os.path.join(self.home, "log"), "ab") as log:
            self.process = subprocess.Popen(arguments, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log,
                                            env=environment())

    def await_ready(self) -> None:
        assert self.process is not None and self.process.stdout is not None
        readable, _, _ = select.select([self.process.stdout], [], [], PATIENCE)
        line = self.process.stdout.readline().decode().strip() if readable else ""
        if not line.startswith("ready node="):
            self.process.kill()
            raise Trouble(f"the node at {self.address()} is not ready: {line!r}\n{self.last_words()}")
        self.id = int(line.split()[1].removeprefix("node="))
        self.paused = False

    def has_spoken(self) -> bool:
        """Whether it has printed its ready line, or has ended: await_ready() will not wait."""
        assert self.process is not None and self.process.stdout is not None
        return bool(select.select([self.process.stdout], [], [], 0)[0])

    def await_exit(self) -> int:
        """For a node that should end by itself: its status."""
        assert self.process is not None
        poll = self.process.poll
        until(lambda: poll() is not None, f"node {self.id} ends by itself")
        return self.end(signal.SIGKILL)

    def end(self, number: int) -> int:
        """Sends the signal and waits for the end. The status is negative for a signal."""
        assert self.process is not None and self.process.stdout is not None
        self.process.send_signal(number)
        if self.paused and number != signal.SIGKILL:
            self.process.send_signal(signal.SIGCONT)
        try:
            return self.process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            self.process.kill()
            raise Trouble(f"node {self.id} did not end within {PATIENCE:.0f} s after signal {number}\n{self.last_words()}") from None
        finally:
            self.process.stdout.close()
            self.process = None

    def pause(self) -> None:
        assert self.process is not None
        suspend(self.process)
        self.paused = True

    def resume(self) -> None:
        assert self.process is not None
        self.process.send_signal(signal.SIGCONT)
        self.paused = False

    def complaints(self) -> str:
        """Why it is not ready, as it says itself; empty when it is."""
        try:
            with urllib.request.urlopen(f"http://{self.address(2)}/readyz", timeout=PATIENCE):
                return ""
        except urllib.error.HTTPError as refusal:
            return refusal.read().decode(errors="replace")

    def log(self) -> str:
        """Of all its starts."""
        with open(os.path.join(self.home, "log"), encoding="utf-8", errors="replace") as log:
            return log.read()

    def last_words(self) -> str:
        with open(os.path.join(self.home, "log"), "rb") as log:
            log.seek(max(0, os.path.getsize(log.name) - 4000))
            return log.read().decode(errors="replace")


class Cluster:
    def __init__(self, root: str, places: Sequence[Place], extra: Sequence[str] = (), binary: str = BINARY) -> None:
        self.root = root
        self.client = BINARY
        self.login: Sequence[str] = ()  # the flags with which commands log in to a secured cluster
        self.nodes: list[Node] = []
        try:
            for number, place in enumerate(places, 1):
                join = self.nodes[0].address(1) if self.nodes else ""
                self.nodes.append(Node(place, os.path.join(root, f"node-{number}"), join, extra, binary=binary))
                self.nodes[-1].start()
        except BaseException:
            self.close()
            raise

    @property
    def bootstrap(self) -> str:
        return ",".join(node.address() for node in self.nodes)

    def command(self, *arguments: str) -> list[str]:
        return [self.client, *arguments, "-b", self.bootstrap, *self.login]

    def ask(self, *arguments: str, stdin: str = "") -> tuple[int, str, str]:
        """Runs a command to its end: status, stdout, stderr."""
        done = subprocess.run([*DIES_WITH_US, *self.command(*arguments)], input=stdin, capture_output=True, text=True,
                              timeout=2 * PATIENCE, check=False, env=environment())
        return done.returncode, done.stdout, done.stderr

    def create_topic(self, name: str, partitions: int) -> None:
        status, _, err = self.ask("topic", "create", name, "-p", str(partitions), "-r", str(min(3, len(self.nodes))))
        if status != 0:
            raise Trouble(f"topic create ended with {status}: {err}")

    def describe(self, topic: str) -> Any:
        status, out, err = self.ask("topic", "describe", topic, "--output", "json")
        if status != 0 and not (status == 3 and out):  # a node without a controller prints what it knows
            raise Trouble(f"topic describe ended with {status}: {err}")
        return json.loads(out)

    def leader(self, topic: str, partition: int = 0) -> Node:
        """The node that leads now; waits until there is one that runs."""
        found: list[Node] = []

        def look() -> bool:
            status, out, _ = self.ask("topic", "describe", topic, "--output", "json")
            if status == 0:
                id_now = json.loads(out)["partitions"][partition]["leader"]
                found.extend(node for node in self.nodes if node.id == id_now and node.process and not node.paused)
            return bool(found)

        until(look, f"a leader of {topic}-{partition}")
        return found[0]

    def await_health(self, topic: str) -> None:
        """Healthy, and every replica of the topic in sync."""
        status, out, err = self.ask("cluster", "health", "-e", "--timeout", f"{PATIENCE:.0f}s", "--output", "json")
        if status != 0:
            raise Trouble(f"the cluster does not get healthy: {out}{err}")

        def in_sync() -> bool:
            status, out, _ = self.ask("topic", "describe", topic, "--output", "json")
            return status == 0 and all(len(p["isr"]) == len(p["replicas"]) for p in json.loads(out)["partitions"])

        until(in_sync, f"every replica of {topic} in sync")

    def check_running(self) -> None:
        """No node has ended by itself."""
        for node in self.nodes:
            if node.process is not None and node.process.poll() is not None:
                raise Trouble(f"node {node.id} ended by itself with status {node.process.returncode}: {node.log().splitlines()[-1:]}")

    def start(self, nodes: Sequence[Node]) -> None:
        """Starts them together, and returns when all are ready."""
        for node in nodes:
            node.launch()

        def ready() -> bool:
            self.check_running()
            return all(node.has_spoken() for node in nodes)

        until(ready, f"nodes {[node.id for node in nodes]} are ready")
        for node in nodes:
            node.await_ready()

    def stop(self, nodes: Sequence[Node]) -> None:
        """Stops them cleanly, in this order. The last node of a cluster keeps all partitions."""
        for node in nodes:
            status = node.end(signal.SIGTERM)
            if status != 0:
                raise Trouble(f"node {node.id} ended with {status} after SIGTERM")

    def crash(self) -> None:
        """Kills all nodes so that none sees another go: leaders and in-sync sets stay as they are."""
        for node in self.nodes:
            if node.process is not None:
                node.pause()
        self.close()

    def others(self, *nodes: Node) -> list[Node]:
        return [other for other in self.nodes if other not in nodes]

    def close(self) -> None:
        for node in self.nodes:
            if node.process is not None:
                node.end(signal.SIGKILL)
