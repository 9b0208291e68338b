"""Three stream workers on three nodes sum amounts by key and window, while workers and nodes are killed, paused and wiped.

The committed results must equal a batch computation. Before the faults, the time of one takeover is measured.
"""
from __future__ import annotations

import argparse
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

from cluster import DIES_WITH_US, Cluster, Trouble, environment, loopback_places, until
from supervised import Worker, check_restarts

PARTITIONS, KEYS = 6, 50
WINDOW_MS, GRACE_MS, SESSION_SECONDS = 1000, 500, 2
RECORDS_PER_TICK, TICK_SECONDS = 10, 0.01
START_MS = 1_767_607_200_000
TOTALS = "count(*) AS n, sum(amount) AS sum FROM events GROUP BY key"
BOUNDS = 'extract(epoch FROM window_start)::bigint * 1000 AS start, extract(epoch FROM window_end)::bigint * 1000 AS "end"'
APPLICATIONS = {
    "totals": [f"INSERT INTO totals SELECT key AS _key, {TOTALS}"],
    "windows": [f"INSERT INTO windows SELECT key AS _key, {BOUNDS}, {TOTALS}, tumble(at, '{WINDOW_MS} ms')", "--grace", f"{GRACE_MS}ms"]}


class Run:
    def __init__(self, root: Path, cleanup: ExitStack) -> None:
        self.root, self.cleanup = root, cleanup
        self.cluster = Cluster(str(root), loopback_places(3))
        cleanup.callback(self.cluster.close)
        for topic in ("events", *APPLICATIONS):
            self.cluster.create_topic(topic, PARTITIONS)
        self.events: list[dict[str, int]] = []
        self.faults: Counter[str] = Counter()
        self.feeder = self.spawn("produce", "events", "-f", "%p %v\n", "--delivery-timeout", "1d", stdin=subprocess.PIPE)
        self.seen: dict[str, list[tuple[float, str, str]]] = {name: [] for name in APPLICATIONS}
        for name in APPLICATIONS:
            reader = self.spawn("consume", name, "-f", "%k %v\n", stdout=subprocess.PIPE)
            threading.Thread(target=self.collect, args=(reader, self.seen[name]), daemon=True).start()
        self.workers = {(name, number): self.start_worker(name, number) for name in APPLICATIONS for number in range(3)}

    def start_worker(self, name: str, number: int) -> Worker:
        worker = Worker(self.cluster.command(
            "sql", "--name", name, *APPLICATIONS[name], "--state-dir", str(self.root / f"state-{name}-{number}"),
            "--client-config", f"session.timeout.ms={SESSION_SECONDS * 1000}"), self.root / f"{name}-{number}.log")
        self.cleanup.callback(worker.kill)
        return worker

    def spawn(self, *arguments: str, stdin: int | None = None, stdout: int | None = None) -> subprocess.Popen[bytes]:
        process = subprocess.Popen([*DIES_WITH_US, *self.cluster.command(*arguments)], stdin=stdin, stdout=stdout,
                                   stderr=subprocess.DEVNULL, env=environment())
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process

    @staticmethod
    def collect(reader: subprocess.Popen[bytes], into: list[tuple[float, str, str]]) -> None:
        assert reader.stdout is not None
        for line in reader.stdout:
            key, value = line.decode().split()
            into.append((time.monotonic(), key, value))

    def feed(self, stop: threading.Event, choice: random.Random) -> None:
        assert self.feeder.stdin is not None
        now = START_MS + GRACE_MS

        def write(partition: int, key: int, at: int) -> None:
            assert self.feeder.stdin is not None
            self.events.append({"key": key, "amount": len(self.events), "at": at})
            self.feeder.stdin.write(f"{partition} {json.dumps(self.events[-1])}\n".encode())

        while not stop.wait(TICK_SECONDS):
            now += 10
            for _ in range(RECORDS_PER_TICK):
                write(choice.randrange(PARTITIONS), choice.randrange(KEYS), now - choice.randrange(GRACE_MS))
            self.feeder.stdin.flush()
        for partition in range(PARTITIONS):  # closes all other windows
            write(partition, KEYS, now + 10 * WINDOW_MS)
        self.feeder.stdin.close()

    def wait(self, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while True:
            self.cluster.check_running()
            for name, worker in self.workers.items():
                if worker.process.poll() not in (None, -signal.SIGKILL):
                    # A worker that starts while no node answers gives up, as every command does.
                    if "error:" in (words := worker.log.read_text()[-1500:]) and "connect" not in words:
                        raise Trouble(f"worker {name} has stopped: {words}")
                worker.supervise()
            if time.monotonic() >= deadline:
                return
            time.sleep(0.1)

    def latest_totals(self) -> dict[str, dict[str, int]]:
        return {key: json.loads(value) for _, key, value in self.seen["totals"][:]}

    def measure_takeover(self) -> float:
        """From a worker's kill until every key has a result for an event that came later."""
        until(lambda: self.cluster.ask("streams", "describe", "totals")[1].startswith("totals: 3 workers, Stable"), "three workers run")
        self.wait(1.5)
        killed = time.monotonic()
        self.workers["totals", 0].kill()
        counted = Counter(str(event["key"]) for event in self.events[:])

        def caught_up() -> bool:
            return Counter({key: total["n"] for key, total in self.latest_totals().items()}) > counted + Counter(counted.keys())

        until(caught_up, "the others take over")
        return time.monotonic() - killed

    def strike(self, choice: random.Random) -> None:
        name, worker = choice.choice(list(self.workers.items()))
        kind = choice.choice(["killed", "paused", "wiped"])
        if kind == "paused":
            worker.pause(choice.choice([1, 4 * SESSION_SECONDS]))
        else:
            worker.kill()
        if kind == "wiped":
            shutil.rmtree(self.root / f"state-{name[0]}-{name[1]}", ignore_errors=True)
        self.faults[f"workers {kind}"] += 1
        node = choice.choice(self.cluster.nodes)
        kind = choice.choice(["killed", "paused", "wiped"])
        node.pause() if kind == "paused" else node.end(signal.SIGKILL)
        if kind == "wiped":
            for replica in Path(node.data, "topics").iterdir():
                shutil.rmtree(replica)
        self.wait(choice.uniform(0.5, 3))
        node.resume() if kind == "paused" else node.start()
        self.faults[f"nodes {kind}"] += 1
        self.cluster.await_health("events")
        self.wait(choice.uniform(1, 4))

    def expected(self) -> tuple[dict[str, dict[str, int]], Counter[tuple[str, str]]]:
        """The final totals, and each window once."""
        counts, sums = Counter[int](), Counter[int]()
        window_counts, window_sums = Counter[tuple[int, int]](), Counter[tuple[int, int]]()
        for event in self.events:
            counts[event["key"]] += 1
            sums[event["key"]] += event["amount"]
            if event["key"] != KEYS:
                window = (event["key"], event["at"] // WINDOW_MS * WINDOW_MS)
                window_counts[window] += 1
                window_sums[window] += event["amount"]
        return ({str(key): {"n": counts[key], "sum": sums[key]} for key in counts},
                Counter((str(key), f'{{"start":{start},"end":{start + WINDOW_MS},"n":{n},"sum":{window_sums[key, start]}}}')
                        for (key, start), n in window_counts.items()))

    def judge(self) -> None:
        totals, windows = self.expected()

        def complete() -> bool:
            self.wait(0)
            counted = sum(total["n"] for total in self.latest_totals().values())
            return counted >= len(self.events) and len(self.seen["windows"]) >= windows.total()

        try:
            until(complete, "all results are there")
        except Trouble as trouble:
            print(trouble, file=sys.stderr)
        self.wait(1)
        if (found := Counter((key, value) for _, key, value in self.seen["windows"])) != windows:
            raise Trouble(f"windows: too many {list(found - windows)[:5]}, missing {list(windows - found)[:5]}")
        counts: dict[str, int] = {}
        for _, key, value in self.seen["totals"]:  # a commit writes one result for each key that has got events
            if (count := json.loads(value)["n"]) <= counts.get(key, 0):
                raise Trouble(f"totals: key {key} has the count {count} after {counts.get(key, 0)}")
            counts[key] = count
        if (latest := self.latest_totals()) != totals:
            wrong = [(key, latest.get(key), totals.get(key)) for key in latest | totals if latest.get(key) != totals.get(key)]
            raise Trouble(f"totals: found and expected {wrong[:5]}")
        print(f"{len(self.events)} events; {len(totals)} totals and {windows.total()} windows equal the batch computation; "
              f"{dict(self.faults)}")
        check_restarts(self.workers.values(), self.faults)

    def run(self, seconds: float, seed: int) -> None:
        stop = threading.Event()
        feeding = threading.Thread(target=self.feed, args=(stop, random.Random(seed)), daemon=True)
        feeding.start()
        print(f"results flowed again {self.measure_takeover():.2f} s after a kill (session timeout {SESSION_SECONDS} s)", flush=True)
        choice, deadline = random.Random(seed + 1), time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.strike(choice)
        stop.set()
        feeding.join()
        if self.feeder.wait(120) != 0:
            raise Trouble("not all events were written")
        self.judge()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=float(os.environ.get("PESSOA_CHAOS_SECONDS", "12")))
    seed = int(os.environ.get("PESSOA_CHAOS_SEED", random.SystemRandom().randrange(10**9)))
    print(f"seed {seed}", flush=True)
    with ExitStack() as cleanup:
        root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-streams-")))
        try:
            Run(root, cleanup).run(parser.parse_args().seconds, seed)
        except Trouble as trouble:
            print(f"failed: {trouble}", file=sys.stderr)
            for log in sorted(root.glob("*.log")):
                print(f"{log.name}: {log.read_text(errors='replace')[-1500:]}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
