"""How old is a record of 1 KB when a consumer has it, and what does its commit cost the servers?

The rows take turns in each round, and the table has the medians of the rounds:
  floor        three processes that only forward, sync and answer
  minimal      three nodes of Pessoa, with steady_client on one partition
  native       the same nodes, with `pessoa bench end-to-end`
  one-replica  one node, with `pessoa bench end-to-end`
  disk         a loop that appends the records to a file and syncs it

Ends with status 1 if the last PESSOA misses a target. To compare two builds in about a minute:
  bench/latency old=OLD/pessoa new=build/release/pessoa --rows minimal native --loads steady --seconds 2
"""
import argparse
import json
import math
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from latency_report import Figures, Results
from servers import Cluster
from steady_runs import (BUILDS, RECORD_BYTES, argument_parser, batches_appended, built, empty_cluster, minimal_client, native_client,
                         positive, run_load, run_main, scratch_directory)

ROWS = ["floor", "minimal", "native", "one-replica", "disk"]
LONE_RATE = 300
WARM_UP_RATE = 10_000
Run = Callable[[int, int], Figures]  # takes the rate and the number of records


def cpu_figures(cpu_seconds: float, commits: float, node_seconds: float) -> Figures:
    return {"commitCpuMs": 1000 * cpu_seconds / commits, "nodeCpuPercent": 100 * cpu_seconds / node_seconds}


def run_floor(command: list[str], rate: int, records: int) -> Figures:
    result = run_load(command, rate, records)
    return result["latencyMs"] | cpu_figures(result["nodesCpuSeconds"], result["requests"], 3 * records / rate)


def run_cluster(cluster: Cluster, client: list[str], rate: int, records: int) -> Figures:
    batches_before = batches_appended(cluster)
    cpu_before = cluster.cpu_seconds()
    result = run_load(client, rate, records)
    cpu = cluster.cpu_seconds() - cpu_before
    commits = result["requests"] if cluster.is_kafka else batches_appended(cluster) - batches_before
    return result["latencyMs"] | cpu_figures(cpu, commits, len(cluster.processes) * records / rate)


def run_disk(rate: int, records: int) -> Figures:
    ages: list[float] = []
    with tempfile.TemporaryFile() as file:
        begin = time.monotonic()
        while len(ages) < records:
            time.sleep(max(0, begin + len(ages) / rate - time.monotonic()))
            due = range(len(ages), min(records, 1 + int((time.monotonic() - begin) * rate)))
            file.write(b"r" * (len(due) * RECORD_BYTES))
            file.flush()
            os.fdatasync(file)
            synced = time.monotonic() - begin
            ages += (synced - index / rate for index in due)
    ages.sort()
    return {name: 1000 * ages[math.ceil(share * records) - 1] for name, share in (("p50", 0.5), ("p99", 0.99), ("p999", 0.999))}


def warmed_up(cluster: Cluster, client: list[str], seconds: float) -> Run:
    """Pessoa creates its journal's files meanwhile, and Kafka's JVM compiles."""
    run_load(client, WARM_UP_RATE, math.ceil(WARM_UP_RATE * seconds))
    return partial(run_cluster, cluster, client)


def pessoa_rows(pessoa: str, options: argparse.Namespace, cleanup: ExitStack) -> Iterator[tuple[str, Run]]:
    for nodes, possible in (3, ["minimal", "native"]), (1, ["one-replica"]):
        rows = [row for row in possible if row in options.rows]
        if not rows:
            continue
        cluster = empty_cluster(cleanup)
        cluster.start_pessoa([pessoa, "start"], nodes)
        for row in rows:
            if row == "minimal":
                client = minimal_client(options.build, cluster, cluster.create_topic(1, {}))
            else:
                client = native_client(pessoa, cluster, cluster.create_topic(options.partitions, {}))
            yield row, warmed_up(cluster, client, options.warm_up / len(rows))


def kafka_rows(options: argparse.Namespace, cleanup: ExitStack) -> Iterator[tuple[str, Run]]:
    cluster = empty_cluster(cleanup)
    cluster.start_kafka(str(BUILDS / "beside_kafka/lib/*"), 3)
    for row, factor in ("unsynced", 12), ("synced", 2):
        topic = cluster.create_topic(1, {"flush.messages": "1"} if row == "synced" else {})
        yield row, warmed_up(cluster, minimal_client(options.build, cluster, topic), factor * options.warm_up)


def start_rows(programs: dict[str, str], options: argparse.Namespace, cleanup: ExitStack) -> dict[str, Run]:
    rows: dict[str, Run] = {}
    if "floor" in options.rows:
        rows["floor"] = partial(run_floor, [built(options.build / "bench/floor"), str(scratch_directory(cleanup))])
    for name, pessoa in programs.items():
        rows |= {f"{name}, {row}": run for row, run in pessoa_rows(pessoa, options, cleanup)}
    if options.kafka:
        rows |= {f"Kafka, {row}": run for row, run in kafka_rows(options, cleanup)}
    if "disk" in options.rows:
        rows["disk"] = run_disk
    return rows


def with_stolen_time(run: Run, rate: int, records: int) -> Figures:
    def ticks() -> list[int]:  # of all cores, by their use; the eighth is `steal`
        return [int(word) for word in Path("/proc/stat").read_text().split()[1:9]]

    before = ticks()
    figures = run(rate, records)
    passed = [late - early for early, late in zip(before, ticks())]
    return figures | {"stolenPercent": 100 * passed[-1] / max(1, sum(passed))}


def named_programs(words: list[str]) -> dict[str, str]:
    programs = {}
    for word in words:
        name, _, path = word.partition("=")
        if name in programs:
            raise RuntimeError(f"{name} is given twice; name each program, as in old=PATH new=PATH")
        programs[name] = built(Path(path or name))
    return programs


def parse_options() -> argparse.Namespace:
    parser = argument_parser("bench/latency", __doc__)
    add = parser.add_argument
    add("pessoa", nargs="*", metavar="[NAME=]PESSOA", help="each runs its own nodes and native client")
    add("--rows", nargs="+", choices=ROWS, default=ROWS[:3], metavar="ROW", help="(floor minimal native)")
    add("--kafka", action="store_true", help="also Apache Kafka with steady_client, unsynced and synced; needs a JDK and Maven")
    add("--loads", nargs="+", choices=["steady", "lone"], default=["steady", "lone"], help=f"lone is {LONE_RATE} records/s (both)")
    add("--rounds", type=positive(int), default=7, metavar="N", help="(7)")
    add("--seconds", type=positive(float), default=3, metavar="S", help="for one row and load in a round (3)")
    add("--warm-up", type=positive(float), default=6, metavar="S", help="for each cluster; Kafka gets 14 times as long (6)")
    add("--megabytes", type=positive(float), default=10, metavar="M", help="a second, of the steady load (10)")
    add("--partitions", type=positive(int), default=3, metavar="N", help="for the native client (3)")
    add("--each-round", action="store_true", help="also print the p99 of each round")
    add("--output", choices=["text", "json"], default="text")
    return parser.parse_intermixed_args()


def main(cleanup: ExitStack) -> int:
    options = parse_options()
    programs = named_programs(options.pessoa or [f"Pessoa={options.build / 'pessoa'}"])
    rows = start_rows(programs, options, cleanup)
    rates = {"steady": math.ceil(options.megabytes * 1e6 / RECORD_BYTES), "lone": LONE_RATE}
    results = Results(list(programs), {load: rates[load] for load in options.loads})
    for number in range(options.rounds):
        print(f"round {number + 1} of {options.rounds}", file=sys.stderr)
        for load, rate in results.rates.items():
            # A row inherits the write-back of the one before it, so the order alternates.
            for row in list(rows)[::-1 if number % 2 else 1]:
                results.add(load, row, with_stolen_time(rows[row], rate, math.ceil(rate * options.seconds)))
    print(json.dumps(results.as_json()) if options.output == "json" else "\n".join(results.as_text(options.each_round)))
    return 0 if results.meets_targets() else 1


if __name__ == "__main__":
    run_main("bench/latency", main)
