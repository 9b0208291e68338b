"""What a bucket costs. Speeds are ratios of runs in turn, and medians of the rounds.

hang: the tail beside a bucket that hangs. move: a partition of which 95 % are evicted. read: one reader at 20 ms per request, and 200
readers. slow: a reader beside a slow queue worker. objects: a hundred times the objects, and idle partitions. plain: no bucket, against
--before.
"""
from __future__ import annotations

import argparse
import itertools
import json
import os
import random
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from typing import Any

import takeover
from bucket_proxy import SlowProxy
from cluster import BINARY, DIES_WITH_US, PATIENCE, Cluster, Node, Trouble, environment, loopback_places, until
from connect_servers import Minio
from kafka_batch import batch
from kafka_wire import Connection
from sites import counter_at

MIB = 1 << 20
RECORDS_PER_MIB = 1024
BUCKET_MEMORY = 128 * MIB
REQUESTS = "pessoa_bucket_requests_total"


class Targets:
    def __init__(self) -> None:
        self.are_met = True

    def at_most(self, what: str, value: float, target: float) -> None:
        self.report(what, value, f"at most {target:g}", value <= target)

    def at_least(self, what: str, value: float, target: float) -> None:
        self.report(what, value, f"at least {target:g}", value >= target)

    def report(self, what: str, value: float, target: str, is_met: bool) -> None:
        self.are_met &= is_met
        print(f"{what}: {value:.3g}, target {target}{'' if is_met else ': MISSED'}", flush=True)


def run(cluster: Cluster, *arguments: str) -> str:
    status, out, err = cluster.ask(*arguments)
    if status != 0:
        raise Trouble(f"pessoa {' '.join(arguments)} ended with {status}: {err}")
    return out


def bench(cluster: Cluster, verb: str, topic: str, records: int, *flags: str) -> Any:
    return json.loads(run(cluster, "bench", verb, "--topic", topic, "--records", str(records), *flags, "--output", "json"))


def counter(node: Node, name: str) -> float:
    return counter_at(node.address(2), name)


def ask(node: Node, api: str, version: int | None = None, **values: object) -> Any:
    with Connection(node.address(3)) as connection:
        return connection.ask(api, version, **values)


@contextmanager
def beside(cluster: Cluster, *arguments: str, program: Sequence[str] = ()) -> Iterator[subprocess.Popen[bytes]]:
    """`program` follows the flags that name the cluster."""
    with subprocess.Popen([*DIES_WITH_US, *cluster.command(*arguments), *program], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL, env=environment()) as process:
        try:
            yield process
        finally:
            process.kill()


@contextmanager
def on_minio(nodes: int, interval: str = "1s") -> Iterator[tuple[Cluster, SlowProxy]]:
    with ExitStack() as cleanup:
        root = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-bench-"))
        minio = Minio(cleanup.callback)
        proxy = cleanup.enter_context(closing(SlowProxy(minio.port)))
        login = ("env", "-u", "AWS_SESSION_TOKEN", f"AWS_ACCESS_KEY_ID={minio.USER}", f"AWS_SECRET_ACCESS_KEY={minio.PASSWORD}")
        flags = ("--bucket", f"s3://bucket/bench?endpoint={proxy.url}", "--bucket-interval", interval, "--upkeep-interval", "1s",
                 "--bucket-memory", str(BUCKET_MEMORY))
        places = [replace(place, inside=login) for place in loopback_places(nodes)]
        yield cleanup.enter_context(closing(Cluster(root, places, flags))), proxy


def create_evicting(cluster: Cluster, topic: str, *flags: str) -> None:
    run(cluster, "topic", "create", topic, "-c", "local.retention.ms=1", *flags)


def await_eviction(cluster: Cluster, topic: str) -> None:
    until(lambda: all(each.get("localStart", 0) == each["logEnd"] for each in cluster.describe(topic)["partitions"]),
          f"the eviction of {topic}", 5 * PATIENCE)


def write_large_objects(cluster: Cluster, topic: str, partitions: int, records: int) -> None:
    """Uploads begin only when all is written."""
    create_evicting(cluster, topic, "-p", str(partitions), "-c", "remote.storage.enable=false")
    bench(cluster, "produce", topic, records, "--partitions-touched", str(partitions))
    run(cluster, "topic", "alter", topic, "-c", "remote.storage.enable=true")
    await_eviction(cluster, topic)


def restart(node: Node) -> float:
    """Empties its memory. Returns the seconds until it is ready."""
    node.end(signal.SIGTERM)
    began = time.monotonic()
    node.start()
    return time.monotonic() - began


def show(name: str, figures: dict[str, float]) -> None:
    print(f"{name}: " + ", ".join(f"{value:.4g} {unit}" for unit, value in figures.items()), flush=True)


def ratios_in_turn(rounds: int, runs: dict[str, Callable[[], dict[str, float]]]) -> dict[str, float]:
    """For each figure, the median of the second kind of run divided by that of the first."""
    figures: dict[str, list[dict[str, float]]] = {name: [] for name in runs}
    for number in range(rounds):
        for name in list(runs)[::-1 if number % 2 else 1]:
            figures[name].append(runs[name]())
            show(name, figures[name][-1])
    first, second = figures.values()
    return {unit: statistics.median(one[unit] for one in second) / statistics.median(one[unit] for one in first) for unit in first[0]}


# -- hang ---

def failover_seconds(cluster: Cluster) -> float:
    """The longest pause of a steady producer whose leader is killed."""
    until(lambda: len(cluster.describe(takeover.TOPIC)["partitions"][0]["isr"]) == 3, "all replicas are in sync")
    leader = cluster.leader(takeover.TOPIC)
    os.environ["PESSOA_BOOTSTRAP"] = cluster.bootstrap
    producer = takeover.Producer(BINARY, 1000, 1000)
    try:
        until(lambda: bool(producer.times), "the first acknowledgement")
        killed = time.monotonic()
        leader.end(signal.SIGKILL)
        producer.finish()
    finally:
        producer.process.kill()
    leader.start()
    return producer.gap(killed, producer.times[-1])


def measure_tail(mib: int, hangs: bool) -> dict[str, float]:
    with on_minio(3) as (cluster, proxy):
        create_evicting(cluster, "old", "-p", "6")
        bench(cluster, "produce", "old", 6 * RECORDS_PER_MIB)
        await_eviction(cluster, "old")
        create_evicting(cluster, "tail", "-p", "6")
        create_evicting(cluster, takeover.TOPIC)
        if hangs:
            proxy.flows.clear()
        with beside(cluster, "consume", "old"):
            return {"ms p99": bench(cluster, "end-to-end", takeover.TOPIC, 3000)["latencyMs"]["p99"],
                    "ms failover": 1000 * statistics.median(failover_seconds(cluster) for _ in range(3)),
                    "MB/s": bench(cluster, "produce", "tail", mib * RECORDS_PER_MIB)["megabytesPerSecond"]}


def measure_hang(options: argparse.Namespace, targets: Targets) -> None:
    mib = options.mib or 200
    ratios = ratios_in_turn(options.rounds, {"healthy": lambda: measure_tail(mib, False), "hanging": lambda: measure_tail(mib, True)})
    targets.at_least("throughput, hanging to healthy", ratios["MB/s"], 0.9)
    targets.at_most("p99", ratios["ms p99"], 1.2)
    targets.at_most("failover time", ratios["ms failover"], 1.2)


# -- move ---

def move(cluster: Cluster, topic: str, to: Node) -> None:
    run(cluster, "topic", "move", topic, "-p", "0", "--to", str(to.id))
    until(lambda: (found := cluster.describe(topic)["partitions"][0])["replicas"] == [to.id] and found["leader"] == to.id, "the move")


def measure_move(options: argparse.Namespace, targets: Targets) -> None:
    records = (options.mib or 400) * RECORDS_PER_MIB
    with on_minio(2) as (cluster, _):
        old, new = cluster.nodes
        create_evicting(cluster, "moved", "-r", "1")
        move(cluster, "moved", old)
        once = batch(b"once", ask(old, "init_producer_id", transactional_id=None)["producer_id"][0], 0, 0)

        def send(to: Node) -> None:
            until(lambda: ask(to, "produce", 9, name="moved", acks=-1, timeout_ms=10_000, records=once)["error_code"] == [0], "the batch")

        send(old)
        bench(cluster, "produce", "moved", records * 95 // 100)
        await_eviction(cluster, "moved")
        run(cluster, "topic", "alter", "moved", "-c", "local.retention.ms=-1")
        bench(cluster, "produce", "moved", records * 5 // 100)
        written, sent = counter(old, "pessoa_bytes_in_total"), counter(old, "pessoa_peer_bytes_total")
        move(cluster, "moved", new)
        targets.at_most("bytes between the nodes, to the partition's", (counter(old, "pessoa_peer_bytes_total") - sent) / written, 0.1)
        end = cluster.describe("moved")["partitions"][0]["logEnd"]
        send(new)
        targets.at_most("records that a retried batch has added", cluster.describe("moved")["partitions"][0]["logEnd"] - end, 0)
        if (read := bench(cluster, "consume", "moved", end)["records"]) != end:
            raise Trouble(f"the new replica serves {read} of {end} records")


# -- read ---

def measure_one_reader(cluster: Cluster, proxy: SlowProxy, records: int, rounds: int, targets: Targets) -> None:
    create_evicting(cluster, "long")
    bench(cluster, "produce", "long", records)
    await_eviction(cluster, "long")

    def read(delay: float) -> dict[str, float]:
        restart(cluster.nodes[0])
        proxy.delay = delay
        return {"MB/s": bench(cluster, "consume", "long", records)["megabytesPerSecond"]}

    ratios = ratios_in_turn(rounds, {"no delay": lambda: read(0), "20 ms": lambda: read(0.02)})
    targets.at_least("one reader, with the delay to without", ratios["MB/s"], 0.5)


def measure_many_readers(cluster: Cluster, proxy: SlowProxy, records: int, readers: int, targets: Targets) -> None:
    """Each has a partition of its own."""
    node = cluster.nodes[0]
    proxy.delay = 0
    write_large_objects(cluster, "wide", readers, records)
    restart(node)
    proxy.delay = 0.02
    resident, peak, peak_resident, began = counter(node, "pessoa_memory_resident_bytes"), 0.0, 0.0, time.monotonic()
    with beside(cluster, "bench", "consume", "--topic", "wide", "--records", str(records), "--clients", str(readers)) as reading:
        while reading.poll() is None and time.monotonic() < began + 10 * PATIENCE:
            peak = max(peak, counter(node, "pessoa_bucket_memory_bytes"))
            peak_resident = max(peak_resident, counter(node, "pessoa_memory_resident_bytes"))
            time.sleep(0.1)
        if reading.poll() != 0:
            raise Trouble("the readers have not read everything")
    read = counter(node, "pessoa_bytes_out_total")
    print(f"{readers} readers: {read / MIB / (time.monotonic() - began):.0f} MiB/s; "
          f"the node grew by {(peak_resident - resident) / MIB:.0f} MiB")
    targets.at_most("bytes downloaded, to those read", counter(node, "pessoa_bucket_downloaded_bytes_total") / read, 1.2)
    targets.at_most("memory in use, to --bucket-memory", peak / BUCKET_MEMORY, 1)


def measure_read(options: argparse.Namespace, targets: Targets) -> None:
    records = (options.mib or 500) * RECORDS_PER_MIB
    with on_minio(1) as (cluster, proxy):
        measure_one_reader(cluster, proxy, records, options.rounds, targets)
        measure_many_readers(cluster, proxy, 2 * records, options.readers, targets)


# -- slow ---

def measure_slow(options: argparse.Namespace, targets: Targets) -> None:
    partitions, records = 160, (options.mib or 10) * RECORDS_PER_MIB
    with on_minio(1) as (cluster, proxy):
        node = cluster.nodes[0]
        write_large_objects(cluster, "jobs", partitions, partitions * RECORDS_PER_MIB)
        write_large_objects(cluster, "other", 1, records)
        queues = itertools.count()

        def read(has_worker: bool) -> dict[str, float]:
            restart(node)
            until(lambda: all(each["state"] == "current" for each in status(cluster)["partitions"]), "the newest objects are listed")
            with ExitStack() as others:
                if has_worker:
                    others.enter_context(beside(cluster, "queue", "work", f"q{next(queues)}", "--from", "jobs",
                                                program=("--", "sleep", "0.1")))
                    until(lambda: counter(node, "pessoa_bucket_downloaded_bytes_total") > 32 * MIB, "the worker's downloads")
                time.sleep(2)
                began = time.monotonic()
                with beside(cluster, "bench", "consume", "--topic", "other", "--records", str(records)) as reading:
                    watchdog = threading.Timer(PATIENCE, reading.kill)  # wait() with a timeout would poll
                    watchdog.start()
                    code = reading.wait()
                    watchdog.cancel()
                seconds = time.monotonic() - began
                if code != 0 and seconds < PATIENCE:
                    raise Trouble(f"the reader ended with {code}")
                if code != 0:
                    print("the reader has not finished")
            return {"s": seconds}

        for delay in 0.0, 0.02:
            proxy.delay = delay
            ratios = ratios_in_turn(options.rounds, {"alone": lambda: read(False), "beside the worker": lambda: read(True)})
            targets.at_most(f"time at {1000 * delay:g} ms per request, beside the worker to alone", ratios["s"], 3)


# -- objects ---

def status(cluster: Cluster) -> Any:
    return json.loads(run(cluster, "bucket", "--output", "json"))


def count_objects(cluster: Cluster) -> int:
    return sum(each["objects"] for each in status(cluster)["partitions"])


def write_objects(cluster: Cluster, partitions: int, objects: int) -> None:
    """Until each partition has about so many."""
    def puts() -> float:
        return counter(cluster.nodes[0], REQUESTS + '{request="put"}')

    wanted = puts() + (objects - 1) * partitions - count_objects(cluster)
    with beside(cluster, "bench", "produce", "--topic", "small", "--records", "1000M", "--record-size", "10",
                "--rate", str(50 * partitions), "--partitions-touched", str(partitions)):
        until(lambda: puts() >= wanted, f"{objects} objects in a partition", PATIENCE + objects)
    await_eviction(cluster, "small")


def cold_figures(cluster: Cluster, rounds: int) -> dict[str, float]:
    """After a restart, one seek in each partition."""
    node = cluster.nodes[0]
    ends = [each["logEnd"] for each in cluster.describe("small")["partitions"]]
    measured = []
    for _ in range(rounds):
        seconds = restart(node)
        until(lambda: all(each["state"] == "current" for each in status(cluster)["partitions"]), "the newest objects are listed")
        resident, before = counter(node, "pessoa_memory_resident_bytes"), counter(node, REQUESTS + '{request="get"}')
        for index, end in enumerate(ends):
            wanted = {"partition": index, "fetch_offset": random.randrange(end), "partition_max_bytes": MIB}
            if not ask(node, "fetch", 11, topic="small", min_bytes=1, max_wait_ms=10_000, forgotten_topics_data=[], **wanted)["records"][0]:
                raise Trouble(f"no record was found for {wanted}")
        measured.append((1000 * seconds, resident / MIB, (counter(node, REQUESTS + '{request="get"}') - before) / len(ends)))
    return dict(zip(("ms to start", "MiB", "requests per seek"), map(statistics.median, zip(*measured))))


def metadata_end(node: Node) -> int:
    return int(ask(node, "describe_quorum", topic_name="__cluster_metadata")["high_watermark"][0])


def measure_idle(cluster: Cluster, partitions: int, targets: Targets) -> None:
    """The node has requests of its own, for its catalogs. So those with more partitions are compared."""
    def requests_in_fifty_intervals() -> float:
        time.sleep(1)  # each leader looks for garbage once
        before = counter(cluster.nodes[0], REQUESTS)
        time.sleep(5)
        return counter(cluster.nodes[0], REQUESTS) - before

    until(lambda: status(cluster)["nodes"][0]["hasPermit"], "the permit")
    few, added = requests_in_fifty_intervals(), 100
    run(cluster, "topic", "alter", "small", "--partitions", str(partitions + added))
    bench(cluster, "produce", "small", partitions + added, "--partitions-touched", str(partitions + added))
    await_eviction(cluster, "small")
    targets.at_most("requests of an idle partition in 50 intervals", (requests_in_fifty_intervals() - few) / added, 0.2)


def measure_objects(options: argparse.Namespace, targets: Targets) -> None:
    partitions = 10
    with on_minio(1, "100ms") as (cluster, _):
        node = cluster.nodes[0]
        create_evicting(cluster, "small", "-p", str(partitions))
        figures = []
        for objects in options.objects, 100 * options.objects:
            # The first producer after a start takes a block of ids, which is a metadata record.
            bench(cluster, "produce", "small", partitions, "--partitions-touched", str(partitions))
            await_eviction(cluster, "small")
            before = metadata_end(node)
            write_objects(cluster, partitions, objects)
            records = metadata_end(node) - before
            figures.append(cold_figures(cluster, 2 * options.rounds + 1))
            show(f"{count_objects(cluster)} objects", figures[-1])
        few, many = figures
        for unit in "ms to start", "MiB":
            targets.at_most(f"{unit}, many to few", many[unit] / few[unit], 1.1)
        if options.objects >= 100:  # the ratio of two logarithms is higher for small numbers
            targets.at_most("requests per seek, many to few", many["requests per seek"] / few["requests per seek"], 2)
        targets.at_most("metadata records", records, 0)
        measure_idle(cluster, partitions, targets)


# -- plain ---

def measure_without_bucket(binary: str, records: int) -> dict[str, float]:
    with tempfile.TemporaryDirectory(prefix="pessoa-bench-") as root, closing(Cluster(root, loopback_places(3), binary=binary)) as cluster:
        cluster.client = binary
        cluster.create_topic("plain", 6)
        cluster.await_health("plain")
        return {f"MB/s {verb}": bench(cluster, verb, "plain", records)["megabytesPerSecond"] for verb in ("produce", "consume")}


def measure_plain(options: argparse.Namespace, targets: Targets) -> None:
    records = (options.mib or 500) * RECORDS_PER_MIB
    ratios = ratios_in_turn(2 * options.rounds + 1, {"before": lambda: measure_without_bucket(options.before, records),
                                                     "now": lambda: measure_without_bucket(BINARY, records)})
    for unit, ratio in ratios.items():
        targets.at_least(f"{unit}, now to before", ratio, 0.95)


ROWS = {"hang": measure_hang, "move": measure_move, "read": measure_read, "slow": measure_slow, "objects": measure_objects,
        "plain": measure_plain}


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="+", choices=ROWS)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--mib", type=int, help="of records (hang 200, move 400, read and plain 500, slow 10)")
    parser.add_argument("--readers", type=int, default=200)
    parser.add_argument("--objects", type=int, default=3,
                        help="of each partition at first; then a hundred times as many, ten a second. Seeks are judged from 100 on")
    parser.add_argument("--before", help="the command of an earlier release, for plain")
    options = parser.parse_args(arguments)
    if "plain" in options.rows and not options.before:
        parser.error("plain needs --before")
    targets = Targets()
    for row in options.rows:
        ROWS[row](options, targets)
    return int(not targets.are_met)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
