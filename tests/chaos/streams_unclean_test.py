#!/usr/bin/env python3
"""A stream worker runs while its input loses its newest records, and new records take their offsets. One scenario per run."""
from __future__ import annotations

import signal
import subprocess
import sys
from pathlib import Path

from cluster import DIES_WITH_US, PATIENCE, environment, suspend
from disks import Run, Scenario, expect, main
from scaling_test import by_id


def lose_input(run: Run, count: int, pauses: bool, select: str = "SELECT _value AS _value FROM pair") -> None:
    """The worker stands at offset 20, the log goes back to 10, and gets `count` new records."""
    def produce(name: str, number: int) -> None:
        run.must("produce", "pair", stdin="".join(f"{name} {each}\n" for each in range(number)))

    def results() -> list[str]:
        return run.must("consume", "out", "-o", "start", "-e").splitlines()

    def expect_refusal(status: int | None, said: str) -> None:
        run.say(said)
        expect(status == 1 and "10 to 19" in said, f"the worker's status is {status}, with the results {results()[20:]}")

    run.create("pair", 1, 2)
    run.create("out", 1, 3)
    run.must("topic", "move", "pair", "-p", "0", "--to", "3,2")
    run.must("cluster", "moves", "-w")
    produce("kept", 10)
    command = ("sql", "--name", "app", f"INSERT INTO out {select}")
    log = Path(run.cluster.root, "worker.log")
    with log.open("wb") as file:
        worker = subprocess.Popen([*DIES_WITH_US, *run.cluster.command(*command)], stdout=file, stderr=file, env=environment())
    try:
        run.wait(lambda: len(results()) == 10, "the first results")
        run.await_health()
        run.cluster.stop([by_id(run, 2)])
        produce("lost", 10)
        run.wait(lambda: len(results()) == 20, "the results of the records that will be lost")
        by_id(run, 3).end(signal.SIGKILL)
        by_id(run, 2).start()
        run.wait(lambda: run.health()["leaderless"] == 1, "the partition has no leader")
        run.must("node", "remove", "3", "--lower-replicas", "--yes")
        elect = ("topic", "elect", "pair", "-p", "0", "--unclean")
        run.wait(lambda: "ends at offset 10" in "".join(run.cluster.ask(*elect)[1:]), "the command prints the known ends")
        expect(worker.poll() is None, f"the worker has ended before the election: {log.read_text()}")
        if pauses:  # so that it never sees the shorter log
            suspend(worker)
        run.must(*elect, "--yes")
        produce("new", count)
        worker.send_signal(signal.SIGCONT)
        run.wait(lambda: worker.poll() is not None or len(results()) > 20, "the worker stops or goes on")
        expect_refusal(worker.poll(), log.read_text())
    finally:
        worker.kill()
        worker.wait(PATIENCE)
    produce("later", 15)
    status, _, said = run.cluster.ask(*command)
    expect_refusal(status, said)
    run.must("group", "seek", "app", "--topic", "pair", "--partition", "0", "--to", "10")
    with subprocess.Popen([*DIES_WITH_US, *run.cluster.command(*command)], env=environment()) as resumed:
        try:
            run.wait(lambda: len(results()) >= 35 + count, "the results of the new records")
        finally:
            resumed.terminate()
    expect(len(results()) == 35 + count, f"after the remedy, the results are {results()}")


def shorter_log(run: Run) -> None:
    lose_input(run, 5, False)


def level_log(run: Run) -> None:
    lose_input(run, 10, True)


def longer_log(run: Run) -> None:
    lose_input(run, 15, True)


def aggregate(run: Run) -> None:
    lose_input(run, 15, True, "SELECT _value AS _key, count(*) AS n FROM pair GROUP BY _value")


if __name__ == "__main__":
    sys.exit(main([Scenario(shorter_log), Scenario(level_log), Scenario(longer_log), Scenario(aggregate)]))
