"""Workers book transfers between 100 accounts as read-process-write, while nodes and workers are killed and paused.

Transfer n moves the amount n, so each ledger must get -n and n exactly once. Each kind of client has its own ledger.
"""
from __future__ import annotations

import argparse
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

from cluster import DIES_WITH_US, Cluster, Node, Trouble, environment, loopback_places, until
from supervised import Worker, check_restarts

ACCOUNTS, PARTITIONS = 100, 10
TIMEOUT_SECONDS, GRACE_SECONDS = 10, 15  # the workers' transaction.timeout.ms, and how long a transaction may outlive it
TRANSFERS_PER_SECOND = 100
HERE = Path(__file__).parent


def worker_command(kind: str, cluster: Cluster) -> list[str]:
    kafka = ",".join(node.address(3) for node in cluster.nodes)
    if kind == "native":
        return [os.environ["PESSOA_TRANSFER"], cluster.bootstrap]
    if kind == "librdkafka":
        return [sys.executable, "-B", str(HERE / "bank_librdkafka.py"), kafka]
    jars = os.environ["PESSOA_INTEROP_JAVA"]
    return ["java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
            "-cp", f"{jars}/*:{jars}", "Transfers", kafka]


class Bank:
    def __init__(self, root: Path, kinds: list[str], cleanup: ExitStack) -> None:
        self.root, self.kinds, self.cleanup = root, kinds, cleanup
        self.cluster = Cluster(str(root), loopback_places(3))
        cleanup.callback(self.cluster.close)
        for topic in ("transfers", *kinds):
            self.cluster.create_topic(topic, PARTITIONS)
        self.expected: Counter[str] = Counter()
        self.transfers = 0
        self.oldest_open = 0.0
        self.faults: Counter[str] = Counter()
        self.feeder = self.spawn("produce", "transfers", "-f", "%k:%v\n", "--delivery-timeout", "1d", stdin=subprocess.PIPE)
        self.readers: dict[str, subprocess.Popen[bytes]] = {}
        for kind in kinds:
            with (root / f"{kind}.seen").open("wb") as seen:
                self.readers[kind] = self.spawn("consume", kind, "-f", "%k %v\n", stdout=seen.fileno())
        self.workers = [Worker([*worker_command(kind, self.cluster), "transfers", kind, f"{kind}-{number}"], root / f"{kind}.log")
                        for kind in kinds for number in (1, 2)]
        for worker in self.workers:
            cleanup.callback(worker.kill)

    def spawn(self, *arguments: str, stdin: int | None = None, stdout: int | None = None) -> subprocess.Popen[bytes]:
        with (self.root / "commands.log").open("ab") as log:
            process = subprocess.Popen([*DIES_WITH_US, *self.cluster.command(*arguments)], stdin=stdin, stdout=stdout, stderr=log,
                                       env=environment())
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process

    def feed(self, stop: threading.Event, choice: random.Random) -> None:
        assert self.feeder.stdin is not None
        while not stop.wait(1 / TRANSFERS_PER_SECOND):
            self.transfers += 1
            payer, payee = choice.sample(range(ACCOUNTS), 2)
            self.expected.update([f"{payer} -{self.transfers}", f"{payee} {self.transfers}"])
            self.feeder.stdin.write(f"{payer}:{payer} {payee} {self.transfers}\n".encode())
            self.feeder.stdin.flush()
        self.feeder.stdin.close()

    def open_seconds(self, node: Node) -> float:
        with urllib.request.urlopen(f"http://{node.address(2)}/metrics", timeout=30) as answer:
            found = re.search(r"^pessoa_transactions_oldest_open_seconds (\S+)", answer.read().decode(), re.M)
        if found is None:
            raise Trouble("the metric of open transactions is missing")
        return float(found[1])

    def watch(self) -> float:
        """Restarts workers that have ended. Returns the age of the oldest open transaction."""
        for worker in self.workers:
            worker.supervise()
        self.cluster.check_running()
        for kind, reader in self.readers.items():
            if reader.poll() is not None:
                raise Trouble(f"the reader of {kind} ended with {reader.returncode}")
        oldest = max(self.open_seconds(node) for node in self.cluster.nodes if node.process and not node.paused)
        self.oldest_open = max(self.oldest_open, oldest)
        return oldest

    def wait(self, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.watch()
            time.sleep(0.2)

    def strike(self, choice: random.Random) -> None:
        role = choice.choice(["__transaction_state", "__consumer_offsets", choice.choice(self.kinds)])
        node = self.cluster.leader(role, choice.randrange(len(self.cluster.describe(role)["partitions"])))
        worker = choice.choice(self.workers)
        if choice.random() < 0.7:
            worker.kill()
            self.faults["workers killed"] += 1
        else:
            worker.pause(choice.choice([4, TIMEOUT_SECONDS + 2]))
            self.faults["workers paused"] += 1
        if self.faults["nodes killed"] <= self.faults["nodes paused"]:
            node.end(signal.SIGKILL)
            self.wait(choice.uniform(0.5, 3))
            node.start()
            self.faults["nodes killed"] += 1
        else:
            node.pause()
            self.wait(choice.uniform(1, 4))
            node.resume()
            self.faults["nodes paused"] += 1
        self.wait(choice.uniform(2, 5))

    def seen(self, kind: str) -> Counter[str]:
        return Counter((self.root / f"{kind}.seen").read_text().splitlines())

    def read(self, kind: str, *flags: str) -> Counter[str]:
        status, out, err = self.cluster.ask("consume", kind, "-e", "-f", "%k %v\n", *flags)
        if status != 0:
            raise Trouble(f"consume ended with {status}: {err}")
        return Counter(out.splitlines())

    def judge(self, kind: str) -> None:
        kafka = subprocess.run(["kcat", "-C", "-e", "-q", "-b", self.cluster.nodes[0].address(3), "-t", kind, "-f", "%k %s\n",
                                "-X", "isolation.level=read_committed"], capture_output=True, text=True, timeout=120, check=True)
        for reader, entries in (("continuous", self.seen(kind)), ("last", self.read(kind)), ("kcat", Counter(kafka.stdout.splitlines()))):
            if entries != self.expected:
                raise Trouble(f"{kind}, {reader} reader: too many {list(entries - self.expected)[:10]}, "
                              f"missing {list(self.expected - entries)[:10]}")
        aborted = self.read(kind, "--uncommitted").total() - self.expected.total()
        print(f"{kind}: {self.expected.total()} entries, each once, sum 0; {aborted} aborted ones are hidden")

    def describe_backlog(self, kind: str) -> str:
        """Tells a stalled reader from a stalled worker, and both from lost entries."""
        unseen, unstored = self.expected - self.seen(kind), self.expected - self.read(kind)
        group = self.cluster.ask("group", "describe", f"{kind}-booking")[1] if unstored else ""
        return f"{group}{kind}: the reader lacks {unseen.total()} entries, and the ledger {unstored.total()}: {list(unstored)[:6]}"

    def await_bookings(self) -> None:
        try:
            until(lambda: self.watch() >= 0 and all(self.seen(kind).total() >= self.expected.total() for kind in self.kinds),
                  "all transfers are booked", 180)
        except Trouble as trouble:
            raise Trouble("\n".join([str(trouble), *map(self.describe_backlog, self.kinds)])) from None

    def run(self, seconds: float, seed: int) -> None:
        stop = threading.Event()
        feeding = threading.Thread(target=self.feed, args=(stop, random.Random(seed)), daemon=True)
        feeding.start()
        until(lambda: self.watch() >= 0 and all(self.seen(kind) for kind in self.kinds), "every kind of client books")
        choice, deadline = random.Random(seed + 1), time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.strike(choice)
        stop.set()
        feeding.join()
        if self.feeder.wait(120) != 0:
            raise Trouble("not all transfers were written")
        self.await_bookings()
        until(lambda: self.watch() == 0, "no transaction is open")
        for kind in self.kinds:
            self.judge(kind)
        print(f"{self.transfers} transfers; {dict(self.faults)}; the oldest open transaction had {self.oldest_open:.0f} s")
        check_restarts(self.workers, self.faults)
        if self.oldest_open > TIMEOUT_SECONDS + GRACE_SECONDS:
            raise Trouble("a transaction has outlived its timeout")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clients", nargs="+", choices=("native", "librdkafka", "java"), default=["native", "librdkafka"])
    parser.add_argument("--seconds", type=float, default=float(os.environ.get("PESSOA_CHAOS_SECONDS", "12")))
    arguments = parser.parse_args()
    seed = int(os.environ.get("PESSOA_CHAOS_SEED", random.SystemRandom().randrange(10**9)))
    print(f"seed {seed}", flush=True)
    with ExitStack() as cleanup:
        root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-bank-")))
        try:
            Bank(root, arguments.clients, cleanup).run(arguments.seconds, seed)
        except Trouble as trouble:
            for log in sorted(root.glob("*.log")):
                print(f"{log.name}: {log.read_text(errors='replace')[-3000:]}", file=sys.stderr)
            print(f"failed: {trouble}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
