"""Throughput of three secured nodes beside three open ones, in turn. The secured client is a user with SCRAM and rules."""
from __future__ import annotations

import argparse
import json
import statistics
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster import Cluster, environment, loopback_places

TOPIC = "measured"


class Subject:
    def __init__(self, cluster: Cluster, root: str, admin: list[str]) -> None:
        self.cluster = cluster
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
    parser.add_argument("--records", type=int, default=200_000, help="of 1 KiB")
    options = parser.parse_args()
    rates: dict[tuple[str, bool], list[float]] = {}
    for secured in (False, True) * options.rounds:
        with started(secured) as subject:
            for verb in ("produce", "consume"):
                rates.setdefault((verb, secured), []).append(subject.rate(verb, options.records))
    for verb in ("produce", "consume"):
        plain, encrypted = (statistics.median(rates[verb, secured]) for secured in (False, True))
        print(f"{verb}: {encrypted:.0f} MB/s against {plain:.0f}, ratio {encrypted / plain:.2f}", flush=True)


if __name__ == "__main__":
    main()
