"""The rates that clients with a quota reach on one node, and a steady client's p99 without and with a greedy one beside it, in turn."""
from __future__ import annotations

import argparse
import json
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from cluster import Cluster, environment, loopback_places

QUOTA = 5_000_000


class Subject:
    """The client id `greedy` has the quota."""

    def __init__(self, cluster: Cluster, seconds: int) -> None:
        self.cluster, self.seconds = cluster, seconds
        self.records = QUOTA * seconds // 1024
        Path(cluster.root, "greedy").write_text("client.id=greedy\n")
        self.greedy = ["--client-settings", f"{cluster.root}/greedy"]
        self.kcat = ["kcat", "-b", cluster.nodes[0].address(3), "-X", "client.id=greedy", "-t", "bulk"]
        for topic in ("bulk", "steady"):
            cluster.create_topic(topic, 3)
        cluster.ask("quota", "set", "--client-id", "greedy", "--produce", str(QUOTA), "--consume", str(QUOTA))

    def bench(self, verb: str, topic: str, *flags: str) -> list[str]:
        return self.cluster.command("bench", verb, "--topic", topic, "--output", "json", *flags)

    def share_of_quota(self, command: list[str], stdin: bytes = b"") -> float:
        time.sleep(2)  # earlier debts are paid
        began = time.monotonic()
        subprocess.run(command, input=stdin, stdout=subprocess.DEVNULL, check=True, timeout=10 * self.seconds, env=environment())
        return self.records * 1024 / (time.monotonic() - began) / QUOTA

    def shares(self) -> dict[str, float]:
        count = str(self.records)
        return {"native produce": self.share_of_quota(self.bench("produce", "bulk", "--records", count, *self.greedy)),
                "kafka produce": self.share_of_quota([*self.kcat, "-P"], (b"x" * 1024 + b"\n") * self.records),
                "native consume": self.share_of_quota(self.bench("consume", "bulk", "--records", count, *self.greedy)),
                "kafka consume": self.share_of_quota([*self.kcat, "-C", "-q", "-c", count])}

    def steady_p99(self, beside_greedy: bool) -> float:
        greedy = self.bench("produce", "bulk", "--records", "100M", *self.greedy) if beside_greedy else ["true"]
        with subprocess.Popen(greedy, stdout=subprocess.DEVNULL, env=environment()) as other:
            try:
                report = subprocess.run(self.bench("produce", "steady", "--rate", "1000", "--duration", f"{self.seconds}s"), check=True,
                                        capture_output=True, timeout=10 * self.seconds, env=environment()).stdout
            finally:
                other.kill()
        return float(json.loads(report)["latencyMs"]["p99"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=10)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="pessoa-bench-") as root:
        cluster = Cluster(root, loopback_places(1))
        try:
            subject = Subject(cluster, options.seconds)
            for name, share in subject.shares().items():
                print(f"{name}: {share:.2f} of {QUOTA / 1e6:.0f} MB/s", flush=True)
            rounds = [(subject.steady_p99(False), subject.steady_p99(True)) for _ in range(options.rounds)]
        finally:
            cluster.close()
    alone, beside = (statistics.median(column) for column in zip(*rounds))
    print(f"p99 of 1,000 records a second: {beside:.2f} ms beside the greedy client, {alone:.2f} alone, ratio {beside / alone:.2f}")


if __name__ == "__main__":
    main()
