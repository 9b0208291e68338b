"""Rows per CPU second and peak memory of `pessoa lake`, beside Iceberg's sink for Kafka Connect. Both read one Pessoa node, in turn.

Kafka Connect is one warm JVM with one task. Both commit at the same interval, and write Parquet with zstd to a folder.
"""
from __future__ import annotations

import argparse
import json
import random
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterable
from contextlib import ExitStack
from pathlib import Path

from cluster import DIES_WITH_US, Cluster, environment, loopback_places, until
from connectors import cpu_seconds, peak_mib

INTERVAL_SECONDS = 15


def order(number: int, generator: random.Random) -> str:
    bits = generator.getrandbits(64)
    items = ",".join(f'{{"sku":"sku{(bits >> shift) % 5000}","n":{shift - 29}}}' for shift in (30, 31))
    return (f'{{"id":{number},"shop":"shop{bits >> 57}","total":{(bits >> 44) / 100:.2f},"at":{1767605400000000 + number * 137},'
            f'"note":"order note {bits}","items":[{items}]}}\n')


def newest_snapshot(table: Path) -> dict[str, str]:
    try:
        version = (table / "metadata/version-hint.text").read_text()
        return dict(json.loads((table / f"metadata/v{version}.metadata.json").read_text())["snapshots"][-1]["summary"])
    except (OSError, ValueError, LookupError):
        return {}


def live_rows(table: Path) -> int:
    summary = newest_snapshot(table)
    return int(summary.get("total-records", 0)) - int(summary.get("total-position-deletes", 0))


class LakeBench:
    def __init__(self, cleanup: ExitStack) -> None:
        self.cleanup = cleanup
        self.root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-bench-")))
        self.cluster = Cluster(str(self.root), loopback_places(1))
        cleanup.callback(self.cluster.close)

    def spawn(self, command: list[str], log: str) -> subprocess.Popen[bytes]:
        with (self.root / log).open("ab") as output:
            process = subprocess.Popen([*DIES_WITH_US, *command], stdout=output, stderr=output, env=environment(), cwd=self.root)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process

    def produce(self, topic: str, numbers: Iterable[int], *flags: str) -> None:
        generator = random.Random(1)
        with (self.root / "input").open("w") as file:
            file.writelines(order(number, generator) for number in numbers)
        with (self.root / "input").open() as file:
            subprocess.run(self.cluster.command("produce", topic, *flags), stdin=file, check=True, capture_output=True)

    def start_ours(self, topic: str) -> subprocess.Popen[bytes]:
        return self.spawn(self.cluster.command("lake", "run", topic, "--to", "ours", "--name", topic, "--interval", f"{INTERVAL_SECONDS}s"),
                          f"{topic}.log")

    def start_theirs(self, topic: str, jars: str) -> subprocess.Popen[bytes]:
        kafka, package = self.cluster.nodes[0].address(3), "org.apache.kafka.connect"
        files = {"worker": {"bootstrap.servers": kafka, "key.converter": f"{package}.storage.StringConverter",
                            "value.converter": f"{package}.json.JsonConverter", "value.converter.schemas.enable": "false",
                            "offset.storage.file.filename": "offsets", "plugin.discovery": "service_load",
                            "offset.flush.interval.ms": "2000",  # an idle task answers its coordinator only so often
                            "listeners": f"http://127.0.0.1:{loopback_places(1)[0].port}"},
                 "sink": {"name": "theirs", "connector.class": "org.apache.iceberg.connect.IcebergSinkConnector", "topics": topic,
                          "iceberg.tables": f"db.{topic}", "iceberg.tables.auto-create-enabled": "true", "iceberg.catalog.type": "hadoop",
                          "iceberg.catalog.warehouse": f"file://{self.root}/theirs", "iceberg.kafka.bootstrap.servers": kafka,
                          "iceberg.control.commit.interval-ms": str(1000 * INTERVAL_SECONDS)}}
        for name, settings in files.items():
            (self.root / name).write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        self.cluster.create_topic("control-iceberg", 1)
        return self.spawn(["java", "-Xms256M", "-Xmx2G", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", f"{jars}/*",
                           f"{package}.cli.ConnectStandalone", *files], "theirs.log")

    def compare(self, jars: str, rows: int, rounds: int) -> None:
        for topic in ("mine", "other"):
            self.cluster.create_topic(topic, 4)
        sides = [("mine", self.start_ours("mine"), self.root / "ours/mine"),
                 ("other", self.start_theirs("other", jars), self.root / "theirs/db/other")]
        speeds: dict[str, list[float]] = {"mine": [], "other": []}
        for done in range(0, rows * (rounds + 1), rows):  # the first round warms up
            for topic, process, table in sides:
                before = cpu_seconds(process.pid)
                self.produce(topic, range(done, done + rows))
                until(lambda: live_rows(table) == done + rows, f"{table} has all rows", 600)
                speeds[topic].append(rows / (cpu_seconds(process.pid) - before))
        ours, theirs = (statistics.median(each[1:]) for each in speeds.values())
        print(f"{ours:,.0f} rows per CPU second against {theirs:,.0f}, ratio {ours / theirs:.1f}; "
              f"at most {peak_mib(sides[0][1].pid):.0f} MiB against {peak_mib(sides[1][1].pid):.0f}", flush=True)
        for _, process, _ in sides:
            process.kill()

    def fill_keyed(self, keys: int) -> float:
        """Each key once, and every tenth again. Returns the CPU seconds."""
        topic = f"keys{keys}"
        self.cluster.ask("topic", "create", topic, "-p", "4", "-c", "cleanup.policy=compact")
        self.produce(topic, range(keys), "--key-field", "id")
        self.produce(topic, range(0, keys, 10), "--key-field", "id")
        began, process = time.monotonic(), self.start_ours(topic)
        until(lambda: "has caught up" in (self.root / f"{topic}.log").read_text(), f"{topic} has caught up", 3600)
        seconds, table = cpu_seconds(process.pid), self.root / "ours" / topic
        print(f"{keys:,} keys: {seconds:.1f} CPU seconds, {time.monotonic() - began:.1f} s, at most {peak_mib(process.pid):.0f} MiB; "
              f"{live_rows(table):,} rows in {newest_snapshot(table)['total-data-files']} data files", flush=True)
        process.kill()
        return seconds


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/lake", description=__doc__)
    parser.add_argument("--rows", type=int, default=500_000, help="in each round; 0 leaves the comparison out")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--keys", type=int, default=1_000_000, help="of the smaller keyed table; 0 leaves both out")
    parser.add_argument("--jars", required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    with ExitStack() as cleanup:
        bench = LakeBench(cleanup)
        if options.rows:
            bench.compare(options.jars, options.rows, options.rounds)
        if options.keys:
            few, many = bench.fill_keyed(options.keys), bench.fill_keyed(10 * options.keys)
            print(f"ten times the keys take {many / few:.1f} times the CPU time")


if __name__ == "__main__":
    main()
