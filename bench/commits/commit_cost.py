"""Counts what one commit of a lone record of 1 KB costs three nodes, while a consumer waits for it.

What the nodes do when idle, and to connect the client, is subtracted. Ends with status 1 above the budget, and with 77 if
system calls cannot be counted here.
"""
import argparse
import os
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from counters import ALLOCATIONS, SYSTEM_CALLS, WAKE_UPS, Event, Threads, Tracer, TracingUnavailable
from servers import HOST, Cluster
from steady_runs import (argument_parser, batches_appended, built, empty_cluster, metric_total, minimal_client, native_client, positive,
                         run_load, run_main, scratch_directory)

# The budget: for all three nodes together, with the minimal client. Lower it whenever a change lowers a count.
BUDGET = {WAKE_UPS: 14, SYSTEM_CALLS: 43, ALLOCATIONS: 270}
# More for a commit whose journals threads write: where io_uring is refused, and for a while after the disk has stalled.
THREADS_SURCHARGE = {WAKE_UPS: 13, SYSTEM_CALLS: 12, ALLOCATIONS: 20}

RATE = 80  # a commit's short timers expire before the next record
IDLE_SECONDS = 0.5
ATTEMPTS_MAX = 4  # a stall of the machine adds work to one attempt, but a regression to all
CORES = 2  # a node chooses its threads by its cores
SKIPPED = 77
Cost = dict[Event, float]


@dataclass
class Window:
    counts: Counter[Event]
    seconds: float
    commits: float


@dataclass
class Meter:
    cluster: Cluster
    client: list[str]
    read_counts: Callable[[], Counter[Event]]

    def observe(self, action: Callable[[], object]) -> Window:
        batches = batches_appended(self.cluster)
        time.sleep(1 / RATE)
        before, begin = self.read_counts(), time.monotonic()
        action()
        time.sleep(1 / RATE)
        end = time.monotonic()
        return Window(self.read_counts() - before, end - begin, batches_appended(self.cluster) - batches)

    def cost(self, records: int) -> Cost:
        """A long run less a short one, less idling for the difference of their times."""
        short = self.observe(lambda: run_load(self.client, RATE, 1))
        long = self.observe(lambda: run_load(self.client, RATE, 1 + records))
        idle = self.observe(lambda: time.sleep(max(IDLE_SECONDS, records / RATE / 2)))
        idle_share, commits = (long.seconds - short.seconds) / idle.seconds, long.commits - short.commits
        if commits < 1:
            raise RuntimeError("the client sent all records in one batch; raise --records")
        return {event: (long.counts[event] - short.counts[event] - idle_share * idle.counts[event]) / commits
                for event in long.counts | short.counts | idle.counts}


def total(cost: Cost, kind: str) -> float:
    return sum(count for event, count in cost.items() if event.kind == kind)


def rounds_so_far(cluster: Cluster) -> tuple[float, float]:
    return metric_total(cluster, "pessoa_storage_commit_rounds_total"), metric_total(cluster, "pessoa_storage_async_rounds_total")


def measure(meter: Meter, kinds: list[str], options: argparse.Namespace) -> tuple[Cost, dict[str, float]]:
    """Returns the counts, and their budget."""
    for attempt in range(1, ATTEMPTS_MAX + 1):
        before = rounds_so_far(meter.cluster)
        cost = meter.cost(options.records)
        rounds, async_rounds = (late - early for early, late in zip(before, rounds_so_far(meter.cluster)))
        budget = {kind: BUDGET[kind] + (1 - async_rounds / rounds) * THREADS_SURCHARGE[kind] for kind in kinds}
        totals = {kind: total(cost, kind) for kind in kinds}
        if options.native or all(0 < count <= budget[kind] for kind, count in totals.items()):
            break
        print(f"attempt {attempt}:", ", ".join(f"{count:.1f} {kind}" for kind, count in totals.items()), file=sys.stderr)
    for kind, count in totals.items():
        if count <= 0:
            raise RuntimeError(f"no {kind} were counted; use a pessoa without a sanitizer or an allocator of its own")
    return cost, budget


def print_table(cost: Cost, threads: Threads, leader_pid: int, options: argparse.Namespace) -> None:
    def print_row(name: str, part: Cost) -> None:
        together = sum(part.values())
        leader = sum(count for event, count in part.items() if threads.field(event.thread_id, "Tgid") == str(leader_pid))
        if abs(together) >= 0.05:
            print(f"{name:36}{leader:z8.1f}{(together - leader) / 2:z15.1f}{together:10.1f}")

    print(f"{'':36}  leader  each follower  together")
    for kind in BUDGET:
        of_kind = {event: count for event, count in cost.items() if event.kind == kind}
        print_row(kind, of_kind)
        parts: dict[str, Cost] = defaultdict(dict)
        for event, count in of_kind.items():
            thread = (threads.field(event.thread_id, "Name") or "(ended)") if options.by_thread else ""
            if name := f"{thread} {event.call if options.by_call else ''}".strip():
                parts[name][event] = count
        for name in sorted(parts):
            print_row(f"  {name}", parts[name])


def parse_options() -> argparse.Namespace:
    parser = argument_parser("bench/commit_cost", __doc__)
    parser.add_argument("pessoa", nargs="?", type=Path, metavar="PESSOA", help="the program to measure")
    parser.add_argument("--by-thread", action="store_true", help="split the counts by the name of the thread")
    parser.add_argument("--by-call", action="store_true", help="split the system calls by their name")
    parser.add_argument("--native", action="store_true", help="use `pessoa bench end-to-end` as the client; it has no budget")
    parser.add_argument("--records", type=positive(int), default=100, metavar="N", help="more give steadier counts (100)")
    return parser.parse_args()


def main(cleanup: ExitStack) -> int:
    options = parse_options()
    pessoa, library = built(options.pessoa or options.build / "pessoa"), built(options.build / "bench/libcount_allocations.so")
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:CORES])
    directory, cluster = scratch_directory(cleanup), empty_cluster(cleanup)
    cluster.start_pessoa(["env", f"LD_PRELOAD={library}", f"PESSOA_ALLOCATIONS_DIRECTORY={directory}", pessoa, "start"], 3)
    topic = cluster.create_topic(1, {})
    threads = Threads([process.pid for process in cluster.processes], directory)
    leader_pid = threads.pids[cluster.addresses.index(f"{HOST}:{cluster.leader_port(topic)}")]
    client = native_client(pessoa, cluster, topic) if options.native else [*minimal_client(options.build, cluster, topic), "--lone"]
    run_load(client, RATE, 20)  # the first commits create files

    status = 0
    cost, budget = measure(Meter(cluster, client, threads.counts), [WAKE_UPS, ALLOCATIONS], options)
    try:
        calls, calls_budget = measure(Meter(cluster, client, Tracer(threads, cleanup).counts), [SYSTEM_CALLS], options)
        cost, budget = cost | calls, budget | calls_budget
    except TracingUnavailable as reason:
        print(f"bench/commit_cost: system calls are not counted: {reason}", file=sys.stderr)
        status = SKIPPED
    print_table(cost, threads, leader_pid, options)
    if options.native:
        return status
    print("budget:", ", ".join(f"{limit:.0f} {kind}" for kind, limit in budget.items()))
    if exceeded := [kind for kind, limit in budget.items() if total(cost, kind) > limit]:
        print(f"FAILED: too many {' and '.join(exceeded)}; compare --by-thread --by-call with an earlier build")
        return 1
    return status


if __name__ == "__main__":
    run_main("bench/commit_cost", main)
