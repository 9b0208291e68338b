#!/usr/bin/env python3
"""A secured cluster with idempotent, transactional and group clients of two libraries, under faults and operations from a seed.

It has a bucket and a mirror. Between the parts of a run the mirror is promoted, and the cluster is lost and restored.
"""
from __future__ import annotations

import argparse
import os
import random
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import journal_modes
import network
import small_disks
from cluster import Cluster, Trouble
from disks import expect
from mixed_faults import FAULTS, OPERATIONS, bucket_outage, cut_site, delete_records
from mixed_judge import LEDGER, PLAIN, History, judge, judge_rehearsal
from mixed_moves import kill_mirror, promote, rehearse, restore_from_backup, restore_from_bucket
from mixed_world import COPIES, ROLES, WRITTEN, Client, World

PART_SECONDS = 300  # of faults between two restores; a run has at least two parts


def strike(world: World, faults: Sequence[Any], all_operations: Sequence[Any], seconds: float, choice: random.Random) -> None:
    """Each round has one fault, and one operation just before or during it. All of a kind occur before one repeats."""
    began = time.monotonic()
    deck: list[Any] = []
    operations: list[Any] = []
    done: Counter[str] = Counter()
    while time.monotonic() < began + seconds:
        deck = deck or choice.sample(faults, len(faults))
        operations = operations or choice.sample(all_operations, len(all_operations))
        fault, operation, is_before = deck.pop(), operations.pop(), choice.random() < 0.5
        if operation is delete_records:
            world.remember_trimmed()
        accepted = is_before and operation(world, choice)
        with fault(world, choice) as nodes:
            print(f"chaos: {time.monotonic() - began:6.1f} s: {fault.__name__} {[node.id for node in nodes]}, "
                  f"{'after' if is_before else 'with'} {operation.__name__}", flush=True)
            if not is_before:
                accepted = operation(world, choice)
            world.idle(choice.uniform(0.5, 6))
        done.update([fault.__name__, operation.__name__ + ("" if accepted else " (failed)")])
        world.idle(choice.uniform(0, 3))
        if not deck:
            world.await_progress()
    print(f"chaos: {dict(sorted(done.items()))}", flush=True)


def history_of(clients: Sequence[Client]) -> History:
    history = History()
    for client in clients:
        text = client.history.read_text()
        history.add(client.name, text[:text.rfind("\n") + 1].splitlines())
    expect(len(history.reads) == sum(client.role == "reader" for client in clients), f"only these groups have read: {list(history.reads)}")
    return history


def check_histories(world: World, cluster: Cluster, name: str) -> None:
    """Both libraries must read the right records."""
    findings = []
    for read in (world.read, world.read_with_librdkafka):
        stored = sorted(world.trimmed.union(*(read(topic, cluster) for topic in WRITTEN)))
        copies = {topic: read(topic, cluster) for topic in COPIES}
        lines = judge(history_of(world.all_clients), stored, copies)
        lines += [line for restored in world.rehearsed for line in judge_rehearsal(restored, stored)]
        findings += [f"{name}, {read.__name__}: {line}" for line in lines]
    expect(not findings, "\n  ".join(findings))


def conclude(world: World) -> None:
    """Ends all clients, promotes the mirror, and judges both clusters."""
    world.settle()
    world.await_progress()
    clients = world.all_clients
    world.finish("idempotent", "transactional")

    def has_caught_up() -> bool:
        originals, ledger = len(world.read(PLAIN)), set(world.read(LEDGER))
        return (all(len(world.read(copy)) >= originals for copy in COPIES)
                and all(ledger <= set(reads) for reads in history_of(clients).reads.values()))

    world.idle(2)  # for the markers of the last transactions
    try:
        world.wait(has_caught_up, "the groups read and copy everything", 60)
    finally:
        check_histories(world, world.cluster, "the cluster")  # if the groups are stuck, this may say why
    world.insist("cluster", "verify")
    world.finish(*ROLES)
    promote(world)
    check_histories(world, world.standby, "its promoted mirror")
    world.watch()


def run(world: World, faults: Sequence[Any], has_sites: bool, seconds: float, choice: random.Random) -> None:
    operations = [*OPERATIONS, *([rehearse] if world.has_bucket else [])]
    restores = [restore_from_bucket, restore_from_backup] if world.has_bucket else [restore_from_backup]
    first = choice.randrange(len(restores))
    parts = max(2, round(seconds / PART_SECONDS))
    for part in range(parts):
        if part > 0:
            restore = restores[(first + part) % len(restores)]
            print(f"chaos: {restore.__name__}", flush=True)
            restore(world)
        world.start_work(is_restored=part > 0)
        if has_sites:
            world.await_nearby_reads()
        if world.has_bucket:
            world.await_eviction()
        if world.journal_mode:
            journal_modes.check_mode(world.journal_mode, world.nodes)
        strike(world, faults, operations, seconds / parts, choice)
        conclude(world)
    history = history_of(world.all_clients)
    sessions = {client.name: client.sessions for client in world.all_clients if client.is_transactional}
    print(f"chaos: errors: {dict(history.errors)}")
    print((world.root / "librdkafka-idempotent.log").read_text(errors="replace"), end="")
    print(f"chaos: mixed: passed: {len(history.committed)} writes acknowledged, {len(history.aborted)} aborted, of {len(history.begun)}; "
          f"sessions: {sessions}; failed starts of the mirror: {world.mirror_restarts}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    all_faults = (*FAULTS, kill_mirror)
    parser.add_argument("--without", nargs="+", default=[], choices=[fault.__name__ for fault in all_faults], help="faults to leave out")
    parser.add_argument("--sites", action="store_true", help="three racks, of which one leads; consumers read in the others")
    parser.add_argument("--bucket", action=argparse.BooleanOptionalAction, default=True,
                        help="with a bucket that has outages; records are evicted after a second")
    parser.add_argument("--journal", choices=journal_modes.MODES,
                        help="give the nodes disks with ext4, on which they write their journals in this way; by default the disks are "
                             "in memory, where the asynchronous journal is off")
    parser.add_argument("--cpus", type=int, default=0, help="give the nodes the threads of a machine with so many")
    options = parser.parse_args()
    if obstacle := (options.journal and small_disks.why_no_ext4()) or network.enter("net"):
        print(f"chaos: mixed: skipped: {obstacle}")
        return 77
    if options.journal == journal_modes.RING_REFUSED:
        journal_modes.refuse_io_uring()
    seed = int(os.environ.get("PESSOA_CHAOS_SEED", random.SystemRandom().randrange(10**9)))
    choice = random.Random(seed)
    nodes = int(os.environ.get("PESSOA_CHAOS_NODES", choice.randint(3, 5)))
    print(f"chaos: mixed: seed {seed}, {nodes} nodes", flush=True)
    with ExitStack() as cleanup:
        root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-mixed-")))
        os.environ.update(HOME=str(root), TMPDIR=str(root), XDG_CONFIG_HOME=str(root / "config"))
        try:
            world = World(root, nodes, cleanup, options.sites, options.bucket, options.journal, options.cpus)
            faults = [fault for fault in all_faults if fault.__name__ not in options.without]
            if options.sites:
                faults += [cut_site] * 3
            if options.bucket:
                faults += [bucket_outage] * 2
            run(world, faults, options.sites, float(os.environ.get("PESSOA_CHAOS_SECONDS", "60")), choice)
        except (Trouble, subprocess.TimeoutExpired) as trouble:
            for log in sorted([*root.glob("*/log"), *root.glob("*/node-*/log"), *root.glob("*.log")]):
                print(f"--- {log.relative_to(root)} ---\n{log.read_text(errors='replace')[-6000:]}", file=sys.stderr)
            print(f"chaos: mixed: FAILED with seed {seed}: {trouble}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
