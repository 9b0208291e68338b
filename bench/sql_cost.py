"""Records per CPU second of a worker, also beside another build; and the memory of oversized queries.

--flink, --selects and --views measure against targets instead. They can be combined, and end with 1 if a target is missed.
"""
import argparse
import json
import os
import random
import statistics
import subprocess
import sys
import time

from continuous_cases import CASES
from flink_cost import compare_with_flink
from select_cost import compare_selects
from sql_processes import one_node
from view_cost import measure_views, running
from world import BINARY, World

SHOPS, START_MS, WINDOW_MS = 100, 1_767_607_200_000, 60_000
QUERIES = {
    "filter": ["INSERT INTO {} SELECT * FROM orders WHERE cents > 9000"],
    "windowed sum": ["--grace", "0s", "INSERT INTO {} SELECT shop, window_start, window_end, sum(cents) AS total FROM orders "
                                      "GROUP BY shop, tumble(at, '1 minute')"]}
TABLE_QUERIES = {
    "join of tables": "SELECT o.id, o.cents, s.land FROM latest(orders) o JOIN shops s ON s.name = o.shop",
    "sum of a table": "SELECT shop, count(*) AS n, sum(cents) AS total FROM latest(orders) GROUP BY 1",
    "sum of a join": "SELECT s.land, count(*) AS n, sum(o.cents) AS total FROM latest(orders) o JOIN shops s ON s.name = o.shop GROUP BY 1"}
OVERSIZED = ["SELECT * FROM orders", "SELECT * FROM latest(orders) LIMIT 1", "SELECT id FROM orders ORDER BY note",
             "SELECT id, max(note) FROM orders GROUP BY 1", "SELECT count(DISTINCT _value) FROM orders", "SELECT DISTINCT * FROM orders",
             "SELECT count(*) FROM orders GROUP BY id, session(at, '1 s')",
             "INSERT INTO out SELECT a.id FROM orders a JOIN latest(orders) b ON a.id = b.id"]


def write_orders(world: World, count: int) -> dict[str, int]:
    """Returns the number of results of each query."""
    chance, large, windows = random.Random(1), 0, set()
    with open(world.path("orders"), "w") as file:
        for i in range(count):
            order = {"id": i, "shop": f"shop-{chance.randrange(SHOPS)}", "cents": (cents := chance.randrange(10_000)), "paid": True,
                     "at": START_MS + i, "note": "x" * 60}
            large += cents > 9000
            windows.add((order["shop"], i // WINDOW_MS))
            print(i, json.dumps(order, separators=(",", ":")), file=file)
        # A later minute in every partition closes the others.
        for i in range(count, count + 100):
            print(i, json.dumps({"shop": "last", "cents": 0, "at": START_MS + count + 2 * WINDOW_MS}), file=file)
    world.ok("topic", "create", "orders", "-p", "4")
    world.ok("produce", "orders", "-f", "%k %v\n", world.path("orders"))
    return {"filter": large, "windowed sum": len(windows)}


def await_rows(world: World, target: str, rows: int) -> None:
    """Until the latest results stand for so many rows: each for its `n`, or else for one."""
    counts: dict[bytes, int] = {}
    with running(world, "consume", target, "-o", "start", "-f", "%k\t%v\n") as reader:
        for line in reader.stdout or ():
            key, value = line.split(b"\t")
            count = json.loads(value).get("n", 1)
            rows -= count - counts.get(key, 0)
            counts[key] = count
            if rows <= 0:
                return
    raise RuntimeError(f"the results in {target} lack {rows} rows")


def cpu_seconds(world: World, command: list[str], target: str, results: int, over_tables: bool = False) -> float:
    world.ok("topic", "create", target, "-p", "4", *(["-c", "cleanup.policy=compact"] if over_tables else []))
    worker = subprocess.Popen(command, env=world.env, stderr=subprocess.DEVNULL)
    try:
        if over_tables:
            await_rows(world, target, results)
        else:
            world.ok("consume", target, "-o", "start", "-n", str(results), "-f", "%o")
    finally:
        worker.terminate()
    usage = os.wait4(worker.pid, 0)[2]
    return usage.ru_utime + usage.ru_stime


def measure_rates(world: World, options: argparse.Namespace, results: dict[str, int]) -> None:
    for name, words in QUERIES.items():
        rates = []
        for _ in range(options.rounds):
            target = f"out{time.monotonic_ns()}"
            command = [BINARY, "sql", *(word.format(target) for word in words)]
            rates.append(options.records / cpu_seconds(world, command, target, results[name]))
        print(f"{name:13} {statistics.median(rates):9,.0f} records per CPU second ({min(rates):,.0f} to {max(rates):,.0f})")


def compare_builds(world: World, options: argparse.Namespace, results: dict[str, int]) -> None:
    world.ok("topic", "create", "shops", "-c", "cleanup.policy=compact")
    shops = "".join(json.dumps({"name": f"shop-{i}", "land": f"land-{i % 10}"}) + "\n" for i in range(SHOPS))
    world.ok("produce", "shops", "--key-field", "name", stdin=shops.encode())
    cases = {name: (sql, results[name]) for name, sql in QUERIES.items()}
    for name, select in TABLE_QUERIES.items():
        cases[name] = (["INSERT INTO {} " + select], options.records)
    for name, (words, count) in cases.items():
        rates: tuple[list[float], list[float]] = [], []
        for _ in range(options.rounds):
            for each, program in zip(rates, (BINARY, options.builds)):
                target = f"out{time.monotonic_ns()}"
                command = [program, "sql", *(word.format(target) for word in words)]
                each.append(options.records / cpu_seconds(world, command, target, count, name in TABLE_QUERIES))
        our_rate, their_rate = (statistics.median(each) for each in rates)
        print(f"{name:15} {our_rate:9,.0f} records per CPU second, the other build {their_rate:9,.0f}  {our_rate / their_rate:.2f}",
              flush=True)


def measure_memory(world: World, mebibytes: int) -> None:
    for statement in OVERSIZED:
        # A child of this process would inherit its peak.
        ended = subprocess.run(["/usr/bin/time", "-q", "-f", "%M", BINARY, "sql", "--memory", f"{mebibytes}MiB", statement], env=world.env,
                               stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, timeout=600)
        outcome = "stopped" if "needs more than" in ended.stderr else "DID NOT STOP"
        print(f"{int(ended.stderr.split()[-1]) / 1024 / mebibytes:.2f} times --memory, {outcome}: {statement}")


def meets_targets(options: argparse.Namespace) -> bool:
    met = options.flink is None or compare_with_flink(options)
    if options.selects:
        with one_node() as world:
            met &= compare_selects(world, options.records, options.rounds, options.other)
    if options.views:
        with one_node() as world:
            met &= measure_views(world, options.records, options.rounds, options.memory or 32)
    print("all targets are met" if met else "a target is MISSED")
    return met


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--other", metavar="PESSOA", help="another build, for --selects")
    parser.add_argument("--builds", metavar="PESSOA", help="instead, compare SQL over streams and tables with that of another build")
    parser.add_argument("--memory", type=int, metavar="MIB", help="measure oversized queries instead; needs GNU time")
    parser.add_argument("--selects", action="store_true", help="compare queries that end with DuckDB, and with --other")
    parser.add_argument("--views", action="store_true", help="the delays, takeover and memory of views; they spill at --memory (32)")
    parser.add_argument("--flink", nargs="*", choices=[case.name for case in CASES],
                        help="compare these continuous queries (all) with Flink SQL; needs Java and Maven")
    parser.add_argument("--checkpoint-seconds", type=int, default=10, metavar="S", help="between Flink's checkpoints (10)")
    parser.add_argument("--jars", default="build/interop/java/flink-sql", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.flink is not None or options.selects or options.views:
        sys.exit(0 if meets_targets(options) else 1)
    with one_node() as world:
        results = write_orders(world, options.records)
        if options.memory:
            measure_memory(world, options.memory)
        elif options.builds:
            compare_builds(world, options, results)
        else:
            measure_rates(world, options, results)


if __name__ == "__main__":
    main()
