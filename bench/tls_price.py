"""Throughput and failover of three secured nodes beside three open ones, in turn. The secured client is a user with SCRAM and rules."""
from __future__ import annotations

import argparse
import json
import signal
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster import Cluster, environment, loopback_places, until

TOPIC = "measured"


class Subject:
    def __init__(self, cluster: Cluster, root: str, admin: list[str]) -> None:
        self.cluster, self.admin = cluster, admin
        self.user: list[str] = []
        self.run("cluster", "health", "-e", *admin)
        self.run("topic", "create", TOPIC, "-p", "3", "-r", "3", *admin)
        if admin:
            Path(root, "app").write_text(self.run("user", "create", "app", "--produce", TOPIC, "--consume", TOPIC, *admin))
            self.user = ["--client-settings", f"{root}/app"]
        self.run("cluster", "health", "-e", *admin)

    def run(self, *arguments: str) -> str:
        return subprocess.run(self.cluster.command(*arguments), check=True, capture_output=True, text=True, timeout=300,
                              env={**environment(), "XDG_CONFIG_HOME": self.cluster.root}).stdout

    def rate(self, verb: str, records: int) -> float:
        report = self.run("bench", verb, "--topic", TOPIC, "--records", str(records), "--output", "json", *self.user)
        return float(json.loads(report)["megabytesPerSecond"])

    def failovers(self, kills: int) -> list[float]:
        """Milliseconds from kill -9 of a leader to the acknowledgement of a record that is written after it."""
        acknowledged = threading.Semaphore(0)
        command = self.cluster.command("produce", TOPIC, "-p", "0", "--report", "%o", *self.user)
        gaps = []
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, env=environment()) as producer:
            def listen() -> None:
                for _ in producer.stdout or ():
                    acknowledged.release()

            def write() -> None:
                assert producer.stdin is not None
                producer.stdin.write(b"record\n")
                if not acknowledged.acquire(timeout=60):
                    raise TimeoutError("no acknowledgement within 60 s")

            threading.Thread(target=listen, daemon=True).start()
            for _ in range(kills):
                write()
                leader = json.loads(self.run("topic", "describe", TOPIC, "--output", "json", *self.admin))["partitions"][0]["leader"]
                victim = next(node for node in self.cluster.nodes if node.id == leader)
                began = time.monotonic()
                victim.end(signal.SIGKILL)
                write()
                gaps.append(1000 * (time.monotonic() - began))
                victim.start()
                until(lambda: not any(node.complaints() for node in self.cluster.nodes), "all nodes are ready")
                self.run("cluster", "health", "-e", *self.admin)
            assert producer.stdin is not None
            producer.stdin.close()
        return gaps


@contextmanager
def started(secured: bool) -> Iterator[Subject]:
    with tempfile.TemporaryDirectory(prefix="pessoa-bench-") as root:
        secret = ["--secret-file", f"{root}/secret"] if secured else []
        cluster = Cluster(root, loopback_places(3), secret)
        try:
            yield Subject(cluster, root, secret)
        finally:
            cluster.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--records", type=int, default=300_000, help="of 1 KiB")
    parser.add_argument("--kills", type=int, default=100)
    options = parser.parse_args()
    rates: dict[tuple[str, bool], list[float]] = {}
    for secured in (False, True) * options.rounds:
        with started(secured) as subject:
            for verb in ("produce", "consume"):
                rates.setdefault((verb, secured), []).append(subject.rate(verb, options.records))
    for verb in ("produce", "consume") if options.rounds else ():
        plain, encrypted = (statistics.median(rates[verb, secured]) for secured in (False, True))
        print(f"{verb}: {encrypted:.0f} MB/s against {plain:.0f}, ratio {encrypted / plain:.2f}", flush=True)
    for secured in (False, True) if options.kills else ():
        with started(secured) as subject:
            gaps = sorted(subject.failovers(options.kills))
        kind = "secured" if secured else "open"
        print(f"failover, {kind}: median {statistics.median(gaps):.0f} ms, longest of {len(gaps)} {gaps[-1]:.0f} ms", flush=True)


if __name__ == "__main__":
    main()
