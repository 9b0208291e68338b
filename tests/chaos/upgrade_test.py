#!/usr/bin/env python3
"""A rolling upgrade of three nodes from PESSOA_OLD_BIN to PESSOA_BIN, under load from both commands and librdkafka, with groups.

Then a directory goes back to an older copy.
"""
from __future__ import annotations

import copy
import json
import os
import subprocess
import sys

from cluster import BINARY, DIES_WITH_US, PATIENCE, environment
from disks import Run, Scenario, expect, play
from kafka_witness import KafkaWitness
from scaling_test import await_balance
from stale_disks_test import one_stale
from witness import Witness

LOAD = "load"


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

    await_progress()
    for node in run.nodes:
        run.say(f"node {node.id} is upgraded")
        run.cluster.stop([node])
        node.binary = BINARY
        run.start_all()
        await_progress()
    await_balance(run, 3)
    expect(member.poll() is None, "the old release's group member has ended")
    member.terminate()
    member.wait(PATIENCE)
    kafka.check()
    for witness in witnesses:
        run.check_witness(witness)
    one_stale(run)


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
