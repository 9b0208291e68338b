#!/usr/bin/env python3
"""A secured cluster with idempotent, transactional and group clients of two libraries, under faults and operations from a seed."""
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

import network
from cluster import Trouble
from disks import expect
from mixed_faults import FAULTS, OPERATIONS, bucket_outage, cut_site, delete_records
from mixed_judge import LEDGER, PLAIN, History, judge
from mixed_world import COPIES, WRITTEN, Client, World


def strike(world: World, faults: Sequence[Any], seconds: float, choice: random.Random) -> None:
    """Each round has one fault, and one operation just before or during it. All of a kind occur before one repeats."""
    began = time.monotonic()
    deck: list[Any] = []
    operations: list[Any] = []
    done: Counter[str] = Counter()
    while time.monotonic() < began + seconds:
        deck = deck or choice.sample(faults, len(faults))
        operations = operations or choice.sample(OPERATIONS, len(OPERATIONS))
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
    expect(len(history.reads) == len(COPIES), f"only these groups have read: {list(history.reads)}")
    return history


def check_histories(world: World, clients: Sequence[Client]) -> None:
    """Both libraries must read the right records."""
    findings = []
    for read in (world.read, world.read_with_librdkafka):
        stored = sorted(world.trimmed.union(*map(read, WRITTEN)))
        copies = {topic: read(topic) for topic in COPIES}
        findings += [f"{read.__name__}: {line}" for line in judge(history_of(clients), stored, copies)]
    expect(not findings, "\n  ".join(findings))


def conclude(world: World) -> None:
    world.settle()
    world.await_progress()
    clients = list(world.clients)
    for client in clients:
        if client.role in ("idempotent", "transactional"):
            world.clients.remove(client)
            client.finish()

    def has_caught_up() -> bool:
        originals, ledger = len(world.read(PLAIN)), set(world.read(LEDGER))
        return (all(len(world.read(copy)) >= originals for copy in COPIES)
                and all(ledger <= set(reads) for reads in history_of(clients).reads.values()))

    world.idle(2)  # for the markers of the last transactions
    try:
        world.wait(has_caught_up, "the groups read and copy everything", 60)
    finally:
        check_histories(world, clients)  # if the groups are stuck, this may say why
    world.insist("cluster", "verify")
    world.watch()
    history = history_of(clients)
    sessions = {client.name: client.sessions for client in clients if client.is_transactional}
    print(f"chaos: mixed: passed: {len(history.committed)} writes acknowledged, {len(history.aborted)} aborted, of {len(history.begun)}; "
          f"sessions: {sessions}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--without", nargs="+", default=[], choices=[fault.__name__ for fault in FAULTS], help="faults to leave out")
    parser.add_argument("--sites", action="store_true", help="three racks, of which one leads; consumers read in the others")
    parser.add_argument("--bucket", action="store_true", help="with a bucket that has outages; records are evicted after a second")
    options = parser.parse_args()
    if obstacle := network.enter("net"):
        print(f"chaos: mixed: skipped: {obstacle}")
        return 77
    seed = int(os.environ.get("PESSOA_CHAOS_SEED", random.SystemRandom().randrange(10**9)))
    choice = random.Random(seed)
    nodes = int(os.environ.get("PESSOA_CHAOS_NODES", choice.randint(3, 5)))
    print(f"chaos: mixed: seed {seed}, {nodes} nodes", flush=True)
    with ExitStack() as cleanup:
        root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-mixed-")))
        os.environ.update(HOME=str(root), TMPDIR=str(root), XDG_CONFIG_HOME=str(root / "config"))
        try:
            world = World(root, nodes, cleanup, options.sites, options.bucket)
            world.await_progress()
            faults = [fault for fault in FAULTS if fault.__name__ not in options.without]
            if options.sites:
                world.await_nearby_reads()
                faults += [cut_site] * 3
            if options.bucket:
                world.await_eviction()
                faults += [bucket_outage] * 3
            strike(world, faults, float(os.environ.get("PESSOA_CHAOS_SECONDS", "60")), choice)
            conclude(world)
        except (Trouble, subprocess.TimeoutExpired) as trouble:
            for log in sorted([*root.glob("*/log"), *root.glob("*.log")]):
                print(f"--- {log.relative_to(root)} ---\n{log.read_text(errors='replace')[-6000:]}", file=sys.stderr)
            print(f"chaos: mixed: FAILED with seed {seed}: {trouble}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
