"""The CPU time of loads, exports and the PostgreSQL sink, in turn with another build. Both use one node, whose time does not count."""
import argparse
import csv
import hashlib
import json
import os
import random
import resource
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from connect_servers import Postgres
from connect_world import toml_text
from sql_processes import one_node
from world import BINARY, World

COLUMNS = "id bigint, customer text, land text, amount numeric(12,2), paid boolean, at timestamptz, note text, items jsonb"
TARGETS = {"load-json": 1 / 3, "load-keyed": 1 / 3, "load-csv": None, "export-csv": 1 / 3,
           "sink-append": 1 / 2, "sink-load": 1 / 2, "sink-update": 1 / 2}


@dataclass
class Turn:
    seconds: float
    digest: str  # of the result, which both builds must agree on


def draw_orders(chance: random.Random, ids: list[int]) -> list[dict[str, object]]:
    return [{"id": each, "customer": f"customer-{int(chance.paretovariate(0.4)) % 50_000}", "land": chance.choice(["PT", "ES", "DE", "BR"]),
             "amount": chance.randrange(100_000) / 100, "paid": chance.random() < 0.7,
             "at": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(1_767_607_200 + chance.randrange(10_000_000))),
             "note": chance.choice([None, "leave it at the door", 'ring twice, and ask for "São Jorge"']),
             "items": [{"sku": f"sku-{chance.randrange(10_000)}", "count": chance.randrange(1, 9)} for _ in range(chance.randrange(1, 5))]}
            for each in ids]


def server_seconds(pid: int) -> float:
    """Of a process, and of its children, running or ended."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    except (FileNotFoundError, ProcessLookupError):
        return 0
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK") + sum(server_seconds(int(child)) for child in children)


class Bench:
    def __init__(self, world: World, records: int, seed: int) -> None:
        self.world, self.runs = world, 0
        self.postgres = Postgres(world.addCleanup, "max_wal_size=8GB", "autovacuum=off", "shared_buffers=512MB")
        chance = random.Random(seed)
        orders = draw_orders(chance, list(range(records)))
        self.write_lines("orders.jsonl", orders)
        self.write_lines("changes.jsonl", draw_orders(chance, [int(records / 4 * chance.random() ** 2) for _ in range(records)]))
        with open(world.path("orders.csv"), "w", newline="", encoding="utf-8") as file:
            table = csv.DictWriter(file, list(orders[0]))
            table.writeheader()
            table.writerows({**order, "items": json.dumps(order["items"])} for order in orders)
        for topic, settings in ("orders", []), ("changes", ["-c", "cleanup.policy=compact", "-c", "min.compaction.lag.ms=1d"]):
            world.ok("topic", "create", topic, "-p", "1", *settings)
            world.ok("produce", topic, "--key-field", "id", world.path(f"{topic}.jsonl"))
        self.write_lines("export.jsonl", [{"key": str(order["id"]), "value": order, "timestamp": 1_767_607_200_000} for order in orders])

    def write_lines(self, name: str, objects: list[dict[str, object]]) -> None:
        with open(self.world.path(name), "w", encoding="utf-8") as file:
            file.writelines(json.dumps(each, separators=(",", ":"), ensure_ascii=False) + "\n" for each in objects)

    def run(self, *command: str) -> Turn:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        done = subprocess.run(command, capture_output=True, env=self.world.env, check=False)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        assert done.returncode == 0, done.stderr
        return Turn(after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, hashlib.sha256(done.stdout).hexdigest())

    def new_name(self) -> str:
        self.runs += 1
        return f"run{self.runs}"

    def load(self, file: str, flags: list[str], pessoa: str) -> Turn:
        topic = self.new_name()
        self.world.ok("topic", "create", topic, "-p", "1")
        seconds = self.run(pessoa, "produce", topic, *flags, self.world.path(file)).seconds
        stored = self.run(BINARY, "consume", topic, "-e", "-f", "%k %v\n")
        self.world.ok("topic", "delete", topic, "--yes")
        return Turn(seconds, stored.digest)

    def export(self, pessoa: str) -> Turn:
        return self.run(pessoa, "consume", "orders", "-e", "-f", "csv")

    def sink(self, topic: str, key: str, pessoa: str) -> Turn:
        name, sql = self.new_name(), partial(self.postgres.sql, "postgres")
        sql(f"CREATE TABLE {name} ({COLUMNS}{key})")
        file = Path(self.world.path("sink.toml"))
        file.write_text(toml_text({f"sink.{name}": {"type": "postgres", "url": self.postgres.url("postgres"), "topics": [topic],
                                                    "table": name}}))
        before = server_seconds(self.postgres.process.pid)
        seconds = self.run(pessoa, "connect", "run", str(file), "-e").seconds
        time.sleep(0.5)  # its sessions end
        seconds += server_seconds(self.postgres.process.pid) - before
        stored = sql(f"SELECT md5(string_agg(t::text, '' ORDER BY id)) FROM {name} t; DROP TABLE {name}")
        return Turn(seconds, stored[0])

    def cases(self) -> dict[str, Callable[[str], Turn]]:
        key = ", PRIMARY KEY (id)"
        return {"load-json": partial(self.load, "export.jsonl", ["-f", "json"]),
                "load-keyed": partial(self.load, "orders.jsonl", ["--key-field", "id"]),
                "load-csv": partial(self.load, "orders.csv", ["-f", "csv"]), "export-csv": self.export,
                "sink-append": partial(self.sink, "orders", ""), "sink-load": partial(self.sink, "orders", key),
                "sink-update": partial(self.sink, "changes", key)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("before", help="the other build's pessoa, with pessoa-connect beside it")
    parser.add_argument("--pessoa", default=BINARY, help="the build to compare with it")
    parser.add_argument("--cases", nargs="+", choices=TARGETS, default=list(TARGETS))
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--records", type=int, default=200_000)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    builds, has_missed = (options.before, options.pessoa), False
    with one_node() as world:
        cases = Bench(world, options.records, options.seed).cases()
        print(f"{'µs a record':12} {'before':>7} {'now':>7} {'ratio':>6} target")
        for name in options.cases:
            turns: tuple[list[Turn], list[Turn]] = [], []
            for number in range(options.rounds):
                for side in (0, 1) if number % 2 else (1, 0):
                    turns[side].append(cases[name](builds[side]))
            assert len({turn.digest for side in turns for turn in side}) == 1, f"the results of {name} differ"
            before, now = (statistics.median(turn.seconds for turn in side) * 1e6 / options.records for side in turns)
            target = TARGETS[name]
            has_missed = has_missed or (target is not None and now / before > target)
            print(f"{name:12} {before:7.2f} {now:7.2f} {now / before:6.2f} {f'{target:.2f}' if target else '':>6}", flush=True)
    return int(has_missed)


if __name__ == "__main__":
    sys.exit(main())
