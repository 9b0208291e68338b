"""How many cores a node could use: its CPU time, divided by that of its busiest thread.

Three nodes with the threads of a large machine store records with three replicas, and serve them once. CPU time does not
depend on how many cores run the threads, so a small machine shows the bound too.
"""
from __future__ import annotations

import argparse
import json
import os
import re
import statistics
import struct
import subprocess
import tempfile
from collections import Counter, defaultdict
from pathlib import Path

NODES = 3
Thread = tuple[int, int, str]  # process, thread, name


def cpu_seconds(processes: list[int]) -> dict[Thread, float]:
    return {(process, int(task.name), (task / "comm").read_text().strip()): int((task / "schedstat").read_text().split()[0]) / 1e9
            for process in processes for task in Path(f"/proc/{process}/task").iterdir()}


def read_samples(file: Path) -> list[tuple[int, ...]]:
    """Of support/sample_serial_work_posix.cpp: for each, the addresses of its actor and of its locks."""
    return [each[1:] for each in struct.iter_unpack("8Q", file.read_bytes()) if each[0]]


def report_serial_work(samples: list[tuple[int, ...]]) -> None:
    actors = Counter(each[0] for each in samples if each[0])
    locks = Counter(lock for each in samples for lock in each[1:] if lock)

    def shares(counts: Counter[int]) -> str:
        return ", ".join(f"{count / len(samples):.1%}" for _, count in counts.most_common(3))

    print(f"a node's {len(samples)} samples: {actors.total() / len(samples):.0%} in actors; the busiest actors have {shares(actors)}, "
          f"the busiest locks {shares(locks)}", flush=True)


def measure(program: str, options: argparse.Namespace) -> dict[Thread, float]:
    """CPU seconds for a gigabyte that each node has stored."""
    with tempfile.TemporaryDirectory(prefix="pessoa-bench-") as home:
        variables = {**os.environ, "HOME": home, "XDG_CONFIG_HOME": home, "XDG_STATE_HOME": home}

        def run(*arguments: object) -> str:
            return subprocess.run([program, *map(str, arguments)], check=True, capture_output=True, text=True, timeout=600,
                                  env=variables).stdout

        if "--cpus" in run("start", "--help"):
            variables["PESSOA_CPUS"] = str(options.cpus)
        else:
            variables.update(PESSOA_WORKERS=str(options.cpus), PESSOA_NETWORK_THREADS=str(max(1, options.cpus // 2)))
        if options.serial:
            variables.update(LD_PRELOAD=os.environ["PESSOA_SAMPLER"], PESSOA_SAMPLES_DIRECTORY=home)
        run("dev", "up", "-n", NODES, "--dir", f"{home}/cluster", *(["--secure"] if options.secure else []))
        if options.serial:
            del variables["LD_PRELOAD"]
        try:
            run("topic", "create", "measured", "-p", options.partitions)
            run("cluster", "health", "-e")
            processes = [node["pid"] for node in json.loads(run("dev", "status", "--output", "json"))["nodes"]]
            before = cpu_seconds(processes)
            sampled = {file: len(read_samples(file)) for each in processes if (file := Path(home, str(each))).exists()}
            load = ("--topic", "measured", "--records", options.megabytes * 1000, "--clients", 8)
            run("bench", "produce", *load, "--record-size", 1000)
            run("bench", "consume", *load)
            for file, skipped in sampled.items():
                report_serial_work(read_samples(file)[skipped:])
            return {thread: (seconds - before.get(thread, 0)) * 1000 / options.megabytes
                    for thread, seconds in cpu_seconds(processes).items()}
        finally:
            run("dev", "down", "--purge")


def report(program: str, rounds: list[dict[Thread, float]]) -> None:
    print(f"{program}: CPU seconds of a node for a gigabyte, medians of {len(rounds)} rounds")
    kinds: dict[str, list[list[float]]] = defaultdict(lambda: [[] for _ in rounds])
    for number, threads in enumerate(rounds):
        for (_, _, name), seconds in threads.items():
            kinds[re.sub(r"[-.]?\d+$", "", name)][number].append(seconds)
    for kind, seen in sorted(kinds.items()):
        together = statistics.median(sum(each) / NODES for each in seen)
        if together >= 0.01:
            busiest = statistics.median(max(each, default=0) for each in seen)
            print(f"  {kind:16}{len(seen[0]) // NODES:3} threads {together:6.2f} together {busiest:6.2f} the busiest")
    total = statistics.median(sum(threads.values()) / NODES for threads in rounds)
    busiest = statistics.median(max(threads.values()) for threads in rounds)
    print(f"  in all {total:.2f}: a node can use {total / busiest:.1f} cores, and store at most {1 / busiest:.2f} GB/s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--other", help="another build of pessoa, which is measured in turn")
    parser.add_argument("--secure", action="store_true")
    parser.add_argument("--serial", action="store_true", help="also sample the shares of actors and locks, which costs CPU time")
    parser.add_argument("--cpus", type=int, default=16)
    parser.add_argument("--megabytes", type=int, default=600)
    parser.add_argument("--partitions", type=int, default=48)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    results: dict[str, list[dict[Thread, float]]] = {each: [] for each in (os.environ["PESSOA_BIN"], options.other) if each}
    for _ in range(options.rounds):
        for program, rounds in results.items():
            rounds.append(measure(program, options))
    for program, rounds in results.items():
        report(program, rounds)


if __name__ == "__main__":
    main()
