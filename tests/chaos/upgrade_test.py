#!/usr/bin/env python3
"""A rolling upgrade of three nodes from PESSOA_OLD_BIN to PESSOA_BIN, under load from both commands and librdkafka, with groups.

Every topic keeps its retention. Then a directory goes back to an older copy.
"""
from __future__ import annotations

import copy
import json
import os
import subprocess
import sys
from pathlib import Path

from cluster import BINARY, DIES_WITH_US, PATIENCE, Node, environment
from disks import Run, Scenario, expect, play
from kafka_witness import KafkaWitness
from scaling_test import await_balance
from stale_disks_test import one_stale
from witness import Witness

LOAD = "load"
WEEK = "604800000"


def ask_node(node: Node, *arguments: str) -> str:
    """Empty if the command fails."""
    done = subprocess.run([BINARY, *arguments, "--output", "json", "-b", node.address()], capture_output=True, text=True,
                          timeout=PATIENCE, check=False, env=environment())
    return done.stdout if done.returncode == 0 else ""


def check_retentions(run: Run, wanted: dict[str, str]) -> None:
    def agrees(node: Node) -> bool:
        answers = {topic: ask_node(node, "topic", "describe", topic) for topic in wanted}
        return {topic: json.loads(each)["config"]["retention.ms"] for topic, each in answers.items() if each} == wanted

    run.wait(lambda: all(map(agrees, run.nodes)), f"every node shows the retentions {wanted}")


def upgrade(run: Run) -> None:
    for topic in (LOAD, "old", "kafka"):
        run.create(topic, 3, 3)
    old_clients = copy.copy(run.cluster)
    old_clients.client = run.nodes[0].binary
    witnesses = [Witness(run.cluster, LOAD), Witness(old_clients, "old", rate=500)]
    kafka = KafkaWitness(run, "kafka")
    member = subprocess.Popen([*DIES_WITH_US, *old_clients.command("consume", "old", "-g", "old")], stdout=subprocess.DEVNULL,
                              env=environment())

    def committed() -> int:
        status, out, _ = run.cluster.ask("group", "describe", "old", "--output", "json")
        return sum(max(0, entry["committed"] or 0) for entry in json.loads(out)["offsets"]) if status == 0 else 0

    def await_progress() -> None:
        before = witnesses[1].acknowledged()
        for witness in witnesses:
            run.await_progress(witness)
        kafka.await_progress()
        run.wait(lambda: committed() > before, "the old release's group member commits")

    run.must("topic", "create", "daily", "-c", "retention.ms=1d")
    run.must("topic", "create", "endless", "-c", "retention.ms=-1")
    run.must("topic", "create", "table", "-c", "cleanup.policy=compact")
    retentions = {LOAD: WEEK, "table": WEEK, "daily": "86400000", "endless": "-1"}
    await_progress()
    for node in run.nodes:
        run.say(f"node {node.id} is upgraded")
        run.cluster.stop([node])
        node.binary = BINARY
        run.start_all()
        await_progress()
        for creator in {node.id: node, run.nodes[-1].id: run.nodes[-1]}.values():
            name = f"made-{node.id}-by-{creator.id}"
            expect(ask_node(creator, "topic", "create", name), f"{name} is not created")
            retentions[name] = "-1" if creator.binary == BINARY else WEEK
        check_retentions(run, retentions)
    logs = "".join(Path(node.home, "log").read_text(errors="replace") for node in run.nodes)
    listed = [line for line in logs.splitlines() if "the upgrade writes retention.ms=7d" in line]
    expect(listed and all((topic in listed[-1]) == (kept == WEEK) for topic, kept in retentions.items()), f"the log lists {listed}")
    run.must("topic", "alter", "made-1-by-3", "-c", "retention.ms=")
    retentions["made-1-by-3"] = "-1"
    run.must("topic", "create", "later")
    retentions["later"] = "-1"
    await_balance(run, 3)
    expect(member.poll() is None, "the old release's group member has ended")
    member.terminate()
    member.wait(PATIENCE)
    kafka.check()
    for witness in witnesses:
        run.check_witness(witness)
    one_stale(run)
    check_retentions(run, retentions)


def main() -> int:
    old = os.environ.get("PESSOA_OLD_BIN")
    if not old:
        print("chaos: FAILED: set PESSOA_OLD_BIN to the command of an earlier release; scripts/build-release makes it", file=sys.stderr)
        return 2
    if not os.access(old, os.X_OK):
        print(f"chaos: FAILED: PESSOA_OLD_BIN is {old}, which is not a program", file=sys.stderr)
        return 2
    return play(Scenario(upgrade, binary=old))


if __name__ == "__main__":
    sys.exit(main())
