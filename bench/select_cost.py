"""CPU time of queries that end, with the node's, beside DuckDB on the same JSON in a file."""
import json
import math
import os
import random
import statistics
import subprocess
import sys

from thread_shares import cpu_seconds
from world import BINARY, World

CUSTOMERS = 50_000
TARGET = 1.5  # times DuckDB's CPU time
SELECTS = {
    "filter": "SELECT count(*) FROM orders WHERE amount > 900 AND shop = 'shop-1'",
    "few groups": "SELECT shop, count(*), sum(amount) FROM orders GROUP BY shop",
    "many groups": "SELECT customer, sum(amount) AS total FROM orders GROUP BY customer ORDER BY 2 DESC, 1 LIMIT 10",
    "join": "SELECT c.land, sum(o.amount) FROM orders o JOIN customers c ON c.id = o.customer GROUP BY 1",
    "first rows": "SELECT id, amount FROM orders ORDER BY amount DESC, id LIMIT 10",
    "table": "SELECT shop, sum(amount) FROM latest(orders) GROUP BY shop",
    "ranks": "SELECT count(*) FROM (SELECT row_number() OVER (PARTITION BY shop ORDER BY amount DESC) AS n FROM orders) s WHERE n <= 10",
    "not exists": "SELECT count(*) FROM customers c WHERE NOT EXISTS (SELECT 1 FROM orders o WHERE o.customer = c.id)"}
# It prints the CPU time of the query alone, without that of starting Python.
DUCKDB = """import duckdb, sys, time
for name in "orders", "customers":
    duckdb.sql(f"CREATE VIEW {name} AS FROM read_json('{sys.argv[1]}/{name}', format = 'newline_delimited')")
began = time.process_time()
duckdb.sql(sys.argv[2].replace("latest(orders)", "orders")).fetchall()
print(time.process_time() - began)"""


def write_topics(world: World, count: int) -> None:
    chance = random.Random(1)
    orders = ({"id": i, "shop": f"shop-{int(chance.paretovariate(1)) % 100}", "customer": chance.randrange(CUSTOMERS),
               "amount": chance.randrange(100_000) / 100, "address": {"street": "x" * chance.randrange(40), "zip": f"{i % 9999:04}"},
               "tags": ["new", "paid"][:i % 3], "note": "y" * 60} for i in range(count))
    customers = ({"id": i, "name": f"name-{i}", "land": f"land-{i % 30}"} for i in range(CUSTOMERS))
    for topic, rows, settings in ("orders", orders, []), ("customers", customers, ["-c", "cleanup.policy=compact"]):
        with open(world.path(topic), "w") as file:
            file.writelines(json.dumps(row, separators=(",", ":")) + "\n" for row in rows)
        world.ok("topic", "create", topic, "-p", "4", *settings)
        world.ok("produce", topic, "--key-field", "id", world.path(topic))


def pessoa_seconds(world: World, program: str, select: str) -> float | None:
    """None if the program refuses the statement."""
    node = [world.nodes[0].process.pid]
    before = sum(cpu_seconds(node).values())
    query = subprocess.Popen([program, "sql", "--memory", "4GiB", select], env=world.env, stdout=subprocess.DEVNULL,
                             stderr=subprocess.DEVNULL)
    _, status, usage = os.wait4(query.pid, 0)
    return usage.ru_utime + usage.ru_stime + sum(cpu_seconds(node).values()) - before if status == 0 else None


def duckdb_seconds(world: World, select: str) -> float:
    return float(subprocess.run([sys.executable, "-c", DUCKDB, world.path(""), select], check=True, capture_output=True).stdout)


def compare_selects(world: World, records: int, rounds: int, other: str | None) -> bool:
    """Whether all queries meet the target."""
    write_topics(world, records)
    programs = {"Pessoa": BINARY, **({"the other build": other} if other else {})}
    met = True
    for name, select in SELECTS.items():
        runs = [[duckdb_seconds(world, select), *(pessoa_seconds(world, each, select) for each in programs.values())]
                for _ in range(rounds)]
        medians = [statistics.median(known) if (known := [one for one in each if one is not None]) else None for each in zip(*runs)]
        print(f"{name:12}", *(f"{kind} fails" if seconds is None else f"{kind} {seconds / records * 1e6:5.2f} us a record"
                              for kind, seconds in zip(["DuckDB", *programs], medians)), sep="  ", end="  ")
        ratio = medians[1] / medians[0] if medians[0] and medians[1] else math.inf
        print(f"{ratio:.2f} times DuckDB's; the target is {TARGET}: {'met' if ratio <= TARGET else 'MISSED'}", flush=True)
        met &= ratio <= TARGET
    return met
