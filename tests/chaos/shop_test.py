#!/usr/bin/env python3
"""The pipeline of examples/shop under an upgrade from PESSOA_OLD_BIN, faults for PESSOA_CHAOS_SECONDS, promotions and restores."""
from __future__ import annotations

import itertools
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pessoa

import network
import shop_moves
from checker import why_not_evicted
from cluster import BINARY, Node, Trouble
from disks import expect
from mixed_faults import bucket_outage, cut, fill_to_last_byte, fill_to_reserve, kill, pause, replace_node
from programs import Failure
from shop_world import Shop, site_of

HOUR = 3600
GROWTH_MAX = 0.1


@contextmanager
def add_node(shop: Shop, _choice: random.Random) -> Iterator[list[Node]]:
    node = Node(shop.spare_place, os.path.join(shop.cluster.root, "node-4"), shop.nodes[0].address(1), shop.flags("main"))
    shop.nodes.append(node)
    node.start()
    shop.pipeline.site.disks.append(Path(node.data))
    yield [node]


@contextmanager
def kill_standby(shop: Shop, _choice: random.Random) -> Iterator[list[Node]]:
    shop.standby.close()
    yield shop.standby.nodes
    shop.standby.start(shop.standby.nodes)


@contextmanager
def crash_database(shop: Shop, _choice: random.Random) -> Iterator[list[Node]]:
    server = shop.database.server
    shop.load.stop()
    server.stop(signal.SIGQUIT)
    yield []
    server.log.unlink()
    server.start()
    shop.wait(lambda: not shop.database.why_not_ready(), "PostgreSQL recovers")
    shop.load.start()


GENTLE = (cut, pause, fill_to_reserve, fill_to_last_byte)  # they end no process
DEADLY = (kill, kill, replace_node, bucket_outage, kill_standby, crash_database)


def shuffled(cards: Sequence[Any], choice: random.Random) -> Iterator[Any]:
    """For ever. All occur before one repeats."""
    while True:
        yield from choice.sample(cards, len(cards))


def strike(shop: Shop, fault: Any, choice: random.Random, victim: str = "") -> None:
    """The victim is a worker that is killed before or during the fault, and starts again after it."""
    is_before = choice.random() < 0.5
    if victim and is_before:
        shop.pipeline.workers[victim].stop()
    with fault(shop, choice) as nodes:
        shop.say(f"{fault.__name__} {[node.id for node in nodes]}" + (f", and {victim} is killed" if victim else ""))
        shop.idle(choice.uniform(0.5, 4))
        if victim:
            shop.pipeline.workers[victim].stop()
        shop.idle(choice.uniform(0, 4))
    if victim:
        shop.pipeline.workers[victim].start()
    shop.idle(choice.uniform(1, 4))
    if choice.random() < 0.5:
        shop.await_progress()


def upgrade(shop: Shop) -> None:
    """The old release's workers run until all nodes are new."""
    for node in shop.nodes:
        shop.await_progress()
        shop.insist("node", "can-stop", str(node.id))
        shop.say(f"node {node.id} is upgraded")
        shop.cluster.stop([node])
        node.binary = BINARY
        node.start()
    shop.await_progress()
    shop.say("the workers are upgraded")
    shop.stop_workers(*shop.pipeline.workers.keys() - {"mirror"})
    shop.pipeline.site.program = BINARY
    shop.pipeline.start_capture()
    shop.pipeline.start_results()


def open_shop(shop: Shop, old_binary: str | None) -> None:
    shop.pipeline.site.program = old_binary or BINARY
    shop.load.start()
    shop.pipeline.set_up_capture()
    shop.pipeline.start_capture()
    shop.pipeline.set_up_results()
    shop.pipeline.set_up_mirror(site_of(shop.standby))
    shop.pipeline.start_results()
    shop.pipeline.start_mirror(site_of(shop.standby))
    if old_binary:
        upgrade(shop)
    else:
        shop.say("the upgrade is left out: set PESSOA_OLD_BIN to the pessoa command of the previous release")
    shop.check(shop.standby)


def endure(shop: Shop, seconds: float, choice: random.Random) -> list[str]:
    """Processes are killed in the first 30 %, and then have time to warm up for the last half. Returns what has grown in that."""
    began = time.monotonic()
    faults, victims = shuffled((*GENTLE, *DEADLY), choice), shuffled(list(shop.pipeline.workers), choice)
    for number in itertools.count():
        if number > len(GENTLE + DEADLY) and time.monotonic() > began + 0.3 * seconds:
            break
        strike(shop, add_node if number == 3 else next(faults), choice, next(victims))
    shop.settle()
    shop.check(shop.standby)

    end = time.monotonic() + 0.7 * seconds
    for fault in shuffled(GENTLE, choice):
        if time.monotonic() > end:
            break
        strike(shop, fault, choice)
        shop.idle(choice.uniform(0, 10))
    excess = shop.samples.report(seconds / 2, GROWTH_MAX)
    shop.settle()
    shop.check(shop.standby)
    shop.insist("cluster", "verify")
    return excess if seconds >= HOUR else []


def play(shop: Shop, old_binary: str | None, seconds: float, choice: random.Random) -> None:
    open_shop(shop, old_binary)
    excess = endure(shop, seconds, choice)
    shop.wait(lambda: not why_not_evicted(shop.pipeline.site, "mails"), "the oldest mails leave the disks", 300)
    first = shop.cluster
    shop.pipeline.site.run("backup", shop.root / "older")
    shop.idle(2)
    shop_moves.promote(shop)
    shop_moves.restore_last_backup(shop)
    shop_moves.restore_older_backup(shop, first)
    shop_moves.promote_by_force(shop)
    expect(not excess, f"all results are exact, but in the last half: {'; '.join(excess)}")


def main() -> int:
    if obstacle := network.enter("net"):
        print(f"chaos: shop: skipped: {obstacle}")
        return 77
    seed = int(os.environ.get("PESSOA_CHAOS_SEED", random.SystemRandom().randrange(10**9)))
    old_binary = os.environ.get("PESSOA_OLD_BIN")
    print(f"chaos: shop: seed {seed}", flush=True)
    with ExitStack() as cleanup:
        root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-shop-")))
        root.chmod(0o711)
        os.environ.update(HOME=str(root), TMPDIR=str(root), XDG_CONFIG_HOME=str(root / "config"))
        try:
            play(Shop(root, cleanup, old_binary), old_binary, float(os.environ.get("PESSOA_CHAOS_SECONDS", "120")), random.Random(seed))
        except (Trouble, Failure, pessoa.Error, subprocess.TimeoutExpired) as trouble:
            for log in sorted([*root.glob("*/*/log"), *root.glob("*/*.log")]):
                print(f"--- {log.relative_to(root)} ---\n{log.read_text(errors='replace')[-6000:]}", file=sys.stderr)
            print(f"chaos: shop: FAILED with seed {seed}: {trouble}", file=sys.stderr)
            return 1
    print("chaos: shop: passed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
