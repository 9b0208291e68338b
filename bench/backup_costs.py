"""What a backup costs the commits, also when it is killed, and the rates of backup and restore beside a synced copy."""
from __future__ import annotations

import argparse
import json
import os
import random
import shutil
import statistics
import subprocess
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from cluster import PATIENCE, Cluster, Trouble, environment, loopback_places, until
from confluent_kafka import Producer

PARTITIONS = 100
MIB = 1 << 20


def run(cluster: Cluster, *arguments: str) -> tuple[str, int]:
    """The output of a command, and its peak memory in bytes."""
    with subprocess.Popen(cluster.command(*arguments), stdout=subprocess.PIPE, text=True, env=environment()) as process:
        assert process.stdout is not None
        out = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        raise Trouble(f"pessoa {' '.join(arguments)} has failed")
    return out, usage.ru_maxrss * 1024


class Committer:
    """Commits one small transaction after the other, into a compacted topic and another."""

    def __init__(self, cluster: Cluster) -> None:
        self.producer = Producer({"bootstrap.servers": cluster.nodes[0].address(3), "transactional.id": "bench", "linger.ms": 0})
        self.producer.init_transactions(PATIENCE)
        self.longest = 0.0
        self.commits = 0
        self.stopped = False
        self.thread = threading.Thread(target=self.commit_until_stopped)
        self.thread.start()

    def commit_until_stopped(self) -> None:
        while not self.stopped:
            self.producer.begin_transaction()
            self.producer.produce("wide", "value", partition=self.commits % PARTITIONS)
            self.producer.produce("compacted", "value", "key")
            self.producer.flush(PATIENCE)
            began = time.monotonic()
            self.producer.commit_transaction(PATIENCE)
            self.longest = max(self.longest, time.monotonic() - began)
            self.commits += 1

    def longest_during(self, action: Callable[[], object]) -> float:
        self.longest = 0.0
        action()
        commits = self.commits
        until(lambda: self.commits > commits + 1, "commits go on")
        return self.longest

    def close(self) -> None:
        self.stopped = True
        self.thread.join()


def compactions(cluster: Cluster) -> float:
    with urllib.request.urlopen(f"http://{cluster.nodes[0].address(2)}/metrics", timeout=PATIENCE) as page:
        return next(float(line.split()[1]) for line in page.read().decode().splitlines() if line.startswith("pessoa_compactions_total"))


def kill_backup(cluster: Cluster, directory: Path, after: float) -> float:
    """The seconds from the kill until compaction is seen to go on."""
    with subprocess.Popen(cluster.command("backup", str(directory)), stdout=subprocess.DEVNULL, env=environment()) as backup:
        time.sleep(after)
        backup.kill()
    killed = time.monotonic()
    time.sleep(0.5)  # a round that is under way ends
    before = compactions(cluster)
    until(lambda: compactions(cluster) > before, "compaction goes on")
    return time.monotonic() - killed


def measure_commits(root: Path, rounds: int) -> None:
    directory = root / "backup"
    with closing(Cluster(str(root), loopback_places(3), ("--upkeep-interval", "200ms"))) as cluster:
        cluster.create_topic("wide", PARTITIONS)
        run(cluster, "topic", "create", "compacted", "-p", "1", "-r", "3", "-c", "cleanup.policy=compact", "-c", "segment.ms=200",
            "-c", "min.cleanable.dirty.ratio=0")
        run(cluster, "group", "seek", "reader", "--topic", "wide", "--to", "start")
        cluster.await_health("wide")
        with closing(Committer(cluster)) as committer:
            until(lambda: committer.commits > 2 * PARTITIONS, "every partition has had a commit")
            quiet, beside = [], []
            for _ in range(rounds):
                quiet.append(committer.longest_during(lambda: time.sleep(1)))
                beside.append(committer.longest_during(lambda: run(cluster, "backup", str(directory))))
            for name, longest in (("without a backup", quiet), ("beside a backup", beside)):
                print(f"longest commit {name}: median {statistics.median(longest):.3f} s, at most {max(longest):.3f} s")
            resumed: list[float] = []
            # The cut is made in the first tenths of a second.
            delays = [committer.longest_during(lambda: resumed.append(kill_backup(cluster, directory, random.uniform(0.02, 0.3))))
                      for _ in range(rounds)]
            print(f"after kill -9: commits wait at most {max(delays):.1f} s, and compaction {max(resumed):.1f} s")


def timed(action: Callable[[], object]) -> float:
    os.sync()
    began = time.monotonic()
    action()
    return time.monotonic() - began


def copy_synced(source: Path, target: Path) -> None:
    target.mkdir()
    for file in source.iterdir():
        with file.open("rb") as read, (target / file.name).open("wb") as written:
            shutil.copyfileobj(read, written, MIB)
            written.flush()
            os.fsync(written.fileno())


def measure_round(root: Path, gib: float, peaks: list[int]) -> dict[str, float]:
    """The seconds of each step, on one node."""
    saved = root / "backup"
    with closing(Cluster(str(root), loopback_places(1))) as cluster:
        cluster.create_topic("large", PARTITIONS)
        records = str(int(gib * (1 << 30) / 1024))
        out = {"bench": timed(lambda: run(cluster, "bench", "produce", "--topic", "large", "--records", records)),
               "backup": timed(lambda: peaks.append(run(cluster, "backup", str(saved))[1]))}
        run(cluster, "topic", "delete", "large", "--yes")
        out["restore"] = timed(lambda: peaks.append(run(cluster, "restore", str(saved))[1]))
        run(cluster, "topic", "delete", "large", "--yes")
    out["copy"] = timed(lambda: copy_synced(saved, root / "copy"))
    manifest = json.loads((saved / "manifest.json").read_text())
    size = sum(partition["bytes"] for partition in manifest["backup"]["topics"][0]["partitions"])
    print(f"{size / MIB:.0f} MiB: " + ", ".join(f"{name} {size / MIB / seconds:.0f} MiB/s" for name, seconds in out.items()), flush=True)
    return out


def measure_rates(root: Path, rounds: int, gib: float) -> None:
    peaks: list[int] = []
    measured = []
    for _ in range(rounds):
        with tempfile.TemporaryDirectory(dir=root) as own:
            measured.append(measure_round(Path(own), gib, peaks))
    for step in ("backup", "restore"):
        ratio = statistics.median(max(one["bench"], one["copy"]) / one[step] for one in measured)
        print(f"{step}: {ratio:.2f} of the slower of bench and copy")
    print(f"peak memory: {max(peaks) / MIB:.0f} MiB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", choices=["commits", "rates"])
    parser.add_argument("--rounds", type=int, help="default: 20 for commits, 3 for rates")
    parser.add_argument("--gib", type=float, default=5, help="of records, for rates")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="pessoa-bench-") as root:
        if options.what == "commits":
            measure_commits(Path(root), options.rounds or 20)
        else:
            measure_rates(Path(root), options.rounds or 3, options.gib)


if __name__ == "__main__":
    main()
