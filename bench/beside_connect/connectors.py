"""Rows per CPU second and peak memory of a connect worker, beside Kafka Connect. Both write to one Pessoa node, in turn.

Kafka Connect is one warm JVM with its default heap, at least once, with large producer batches; Debezium's events are flattened to the
row. Ours is a new process for each run, exactly once. The values of both must be equal.
"""
from __future__ import annotations

import argparse
import hashlib
import json
import os
import re
import statistics
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from cluster import DIES_WITH_US, Cluster, environment, loopback_places, until
from connect_servers import DIRECT, Postgres
from connect_world import toml_text

CASES = ("file", "snapshot", "stream")
ROWS_PER_TRANSACTION = 100


def cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def peak_mib(pid: int) -> float:
    return int(re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) / 1024


@dataclass
class Outcome:
    rows_per_cpu_second: float
    peak_mib: float
    digest: str


class Bench:
    def __init__(self, cleanup: ExitStack) -> None:
        self.cleanup = cleanup
        self.root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-bench-")))
        self.cluster = Cluster(str(self.root), loopback_places(1))
        cleanup.callback(self.cluster.close)
        self.postgres = Postgres(cleanup.callback, "fsync=off", "max_wal_size=8GB", "autovacuum=off")
        self.runs = 0
        self.java: subprocess.Popen[bytes] | None = None
        self.rest = f"http://127.0.0.1:{loopback_places(1)[0].port}"

    def spawn(self, command: list[str]) -> subprocess.Popen[bytes]:
        with (self.root / "workers.log").open("ab") as log:
            process = subprocess.Popen([*DIES_WITH_US, *command], stdout=log, stderr=log, env=environment())
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process

    def sql(self, text: str) -> list[str]:
        lines: list[str] = self.postgres.sql("postgres", text)
        return lines

    def insert(self, table: str, first: int, last: int, per_transaction: int) -> None:
        self.sql(f"""DO $$ BEGIN FOR low IN {first}..{last} BY {per_transaction} LOOP
                       INSERT INTO {table} SELECT n, n % 1000, n::bigint * 7919, md5(n::text)
                       FROM generate_series(low, least({last}, low + {per_transaction - 1})) n; COMMIT;
                     END LOOP; END $$""")

    def create_table(self, name: str) -> None:
        self.sql(f"CREATE TABLE {name} (id int PRIMARY KEY, shop int, cents bigint, note varchar(32))")

    def await_row(self, topic: str, number: int) -> None:
        def arrived() -> bool:
            time.sleep(0.2)
            return f'{{"id":{number},' in self.cluster.ask("consume", topic, "-o", "-20", "-e")[1]

        try:
            until(arrived, f"row {number} in {topic}", 900)
        except BaseException:
            print((self.root / "workers.log").read_text(errors="replace")[-3000:])
            raise

    # -- the two engines. Each starts a connector, and returns its process and the function that stops it ---

    def start_ours(self, case: str, name: str) -> tuple[int, Callable[[], object]]:
        settings = {"type": "file", "paths": name} if case == "file" else {
            "type": "postgres", "url": self.postgres.url("postgres"), "tables": name, "slot": name}
        (self.root / "ours.toml").write_text(toml_text({f"source.{name}": {**settings, "topic": f"db.public.{name}"}}))
        process = self.spawn(self.cluster.command("connect", "run", str(self.root / "ours.toml")))
        return process.pid, process.terminate

    def request(self, method: str, path: str, body: object = None) -> bool:
        try:
            data = None if body is None else json.dumps(body).encode()
            return bool(DIRECT.open(urllib.request.Request(self.rest + path, data, {"Content-Type": "application/json"}, method=method)))
        except OSError:
            return False

    def start_java(self, jars: str) -> None:
        settings = {"bootstrap.servers": self.cluster.nodes[0].address(3), "group.id": "kafka-connect", "listeners": self.rest,
                    "plugin.discovery": "service_load", "producer.batch.size": 256 << 10, "producer.linger.ms": 5}
        for part in ("key", "value"):
            settings.update({f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter",
                             f"{part}.converter.schemas.enable": "false"})
        for part in ("config", "offset", "status"):
            settings.update({f"{part}.storage.topic": f"kafka-{part}", f"{part}.storage.replication.factor": 1})
        (self.root / "worker.properties").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        self.java = self.spawn(["java", "-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp",
                                f"{jars}/*",
                                "org.apache.kafka.connect.cli.ConnectDistributed", str(self.root / "worker.properties")])
        until(lambda: self.request("GET", "/connectors"), "Kafka Connect starts", 180)

    def start_kafka(self, case: str, name: str) -> tuple[int, Callable[[], object]]:
        assert self.java is not None
        settings = {"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "file": str(self.root / name),
                    "topic": f"db.public.{name}",
                    "value.converter": "org.apache.kafka.connect.storage.StringConverter"} if case == "file" else {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "database.hostname": "127.0.0.1",
            "database.port": str(self.postgres.port), "database.user": "postgres", "database.password": "unused",
            "database.dbname": "postgres",
            "topic.prefix": "db", "plugin.name": "pgoutput", "slot.name": name, "publication.name": name, "poll.interval.ms": "50",
            "publication.autocreate.mode": "filtered", "table.include.list": f"public.{name}",
            "transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState"}
        until(lambda: self.request("PUT", f"/connectors/{name}/config", settings), "Kafka Connect takes the connector")
        return self.java.pid, lambda: self.request("DELETE", f"/connectors/{name}")

    def measure(self, engine: str, case: str, rows: int) -> Outcome:
        self.runs += 1
        name = f"run{self.runs}"
        topic = f"db.public.{name}"
        self.cluster.create_topic(topic, 1)
        if case == "file":
            with (self.root / name).open("w") as file:
                file.writelines(f'{{"id":{n},"level":"info","text":"request {n * 7919} was served from the cache in {n % 977} ms"}}\n'
                                for n in range(1, rows + 1))
        else:
            self.create_table(name)
            self.insert(name, 1, rows if case == "snapshot" else 1, rows)
        before = cpu_seconds(self.java.pid) if self.java and engine == "kafka" else 0.0
        pid, stop = (self.start_ours if engine == "pessoa" else self.start_kafka)(case, name)
        if case == "stream":
            self.await_row(topic, 1)
            before = cpu_seconds(pid)
            self.insert(name, 2, rows, ROWS_PER_TRANSACTION)
        self.await_row(topic, rows)
        speed, peak = rows / (cpu_seconds(pid) - before), peak_mib(pid)
        stop()
        digest = hashlib.sha256(self.cluster.ask("consume", topic, "-o", "start", "-e")[1].encode()).hexdigest()
        self.cluster.ask("topic", "delete", topic, "--yes")
        if case == "file":
            (self.root / name).unlink()
        else:
            until(lambda: self.sql("SELECT 1 FROM pg_replication_slots WHERE active") == [], "the slot is free")
            self.sql(f"SELECT pg_drop_replication_slot('{name}'); DROP TABLE {name}")
        return Outcome(speed, peak, digest)

    def compare(self, case: str, rows: int, rounds: int) -> bool:
        self.measure("kafka", case, rows)
        ours, theirs = zip(*((self.measure("pessoa", case, rows), self.measure("kafka", case, rows)) for _ in range(rounds)))
        speeds = [statistics.median(each.rows_per_cpu_second for each in side) for side in (ours, theirs)]
        peaks = [statistics.median(each.peak_mib for each in side) for side in (ours, theirs)]
        equal = len({each.digest for each in ours + theirs}) == 1
        print(f"{case}: {speeds[0]:,.0f} rows per CPU second against {speeds[1]:,.0f}, ratio {speeds[0] / speeds[1]:.1f}; "
              f"{peaks[0]:.0f} MiB against {peaks[1]:.0f}, ratio {peaks[0] / peaks[1]:.3f}; "
              f"values {'equal' if equal else 'DIFFER'}", flush=True)
        return equal

    def watch_memory(self, rows: int) -> None:
        self.create_table("large")
        self.insert("large", 1, rows, 1_000_000)
        pid, _ = self.start_ours("snapshot", "large")
        self.await_row("db.public.large", rows)
        print(f"a snapshot of {rows:,} rows: at most {peak_mib(pid):.0f} MiB, {cpu_seconds(pid):.1f} CPU seconds", flush=True)
        self.insert("large", rows + 1, rows + rows // 10, rows)
        self.await_row("db.public.large", rows + rows // 10)
        print(f"and a transaction of {rows // 10:,}: at most {peak_mib(pid):.0f} MiB")


def main() -> int:
    parser = argparse.ArgumentParser(prog="bench/connect", description=__doc__)
    parser.add_argument("--cases", nargs="+", choices=CASES, default=CASES)
    parser.add_argument("--rows", type=int, default=500_000, help="of a table; the file has four times as many lines")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--memory", type=int, metavar="ROWS", help="ours alone: a snapshot of so many rows, then a transaction of a tenth")
    parser.add_argument("--jars", required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    with ExitStack() as cleanup:
        bench = Bench(cleanup)
        if options.memory:
            bench.watch_memory(options.memory)
            return 0
        bench.start_java(options.jars)
        verdicts = [bench.compare(case, options.rows * (4 if case == "file" else 1), options.rounds) for case in options.cases]
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    raise SystemExit(main())
