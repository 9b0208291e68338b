#!/usr/bin/env python3
"""A rolling upgrade of three nodes under load, from PESSOA_OLD_BIN to PESSOA_BIN. Then a directory goes back to an older copy."""
from __future__ import annotations

import os
import sys

from cluster import BINARY
from disks import Run, Scenario, play
from stale_disks_test import one_stale
from witness import Witness

LOAD = "load"
SKIPPED = 77  # for ctest


def upgrade(run: Run) -> None:
    run.create(LOAD, 3, 3)
    witness = Witness(run.cluster, LOAD)
    run.await_progress(witness)
    for node in run.nodes:
        run.say(f"node {node.id} is upgraded")
        run.cluster.stop([node])
        node.binary = BINARY
        run.start_all()
        run.await_progress(witness)
    run.check_witness(witness)
    one_stale(run)


def main() -> int:
    old = os.environ.get("PESSOA_OLD_BIN")
    if not old:
        print("chaos: SKIPPED: set PESSOA_OLD_BIN to the pessoa command of the previous release")
        return SKIPPED
    if not os.access(old, os.X_OK):
        print(f"chaos: FAILED: PESSOA_OLD_BIN is {old}, which is not a program", file=sys.stderr)
        return 2
    return play(Scenario(upgrade, binary=old))


if __name__ == "__main__":
    sys.exit(main())
