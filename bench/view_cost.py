"""Views: their memory, the delay from a change to its result, and a takeover."""
import json
import random
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from sql_processes import cpu_seconds
from world import BINARY, World

SHOPS, LANDS = 1000, 10
CHANGES_PER_ROUND, TARGET_MS = 300, 100
LIFETIME_SECONDS = 1800  # of any process, so that no wait for its output is endless
SELECT = "SELECT s.land, count(*) AS n, sum(o.cents) AS total FROM {} o JOIN shops s ON s.name = o.shop GROUP BY 1"


def peak_mebibytes(process: subprocess.Popen[bytes]) -> float:
    return int(Path(f"/proc/{process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def write_table(world: World, topic: str, rows: Iterator[dict[str, object]], key: str) -> None:
    Path(world.path(topic)).write_text("".join(json.dumps(each) + "\n" for each in rows))
    world.ok("topic", "create", topic, "-p", "4", "-c", "cleanup.policy=compact")
    world.ok("produce", topic, "--key-field", key, world.path(topic))


@contextmanager
def running(world: World, *arguments: str) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen([BINARY, *arguments], env=world.env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          bufsize=0 if arguments[0] == "produce" else -1) as process:
        bound = threading.Timer(LIFETIME_SECONDS, process.kill)
        bound.start()
        try:
            yield process
        finally:
            bound.cancel()
            process.kill()


class Output:
    """The results of one query, as a consumer gets them."""

    def __init__(self, reader: subprocess.Popen[bytes]) -> None:
        assert reader.stdout
        self.lines = reader.stdout
        self.counts: dict[str, int] = {}  # of each land

    def read_until(self, holds: Callable[[], bool]) -> None:
        while not holds():
            if not (line := self.lines.readline()):
                raise RuntimeError("the consumer has ended before the view had the expected result")
            key, value = line.split(b"\t")
            if value.startswith(b"{"):
                self.counts[json.loads(key)["land"]] = json.loads(value)["n"]
            else:
                self.counts.pop(json.loads(key)["land"], None)

    def await_count(self, rows: int) -> None:
        self.read_until(lambda: sum(self.counts.values()) == rows)

    def await_land(self, land: str) -> None:
        self.read_until(lambda: land in self.counts)


@contextmanager
def inserting(world: World, select: str, *flags: str) -> Iterator[tuple[subprocess.Popen[bytes], Output]]:
    target = f"out{time.monotonic_ns()}"
    world.ok("topic", "create", target, "-p", "4", "-c", "cleanup.policy=compact")
    with (running(world, "consume", target, "-o", "start", "-f", "%k\t%v\n") as reader,
          running(world, "sql", *flags, f"INSERT INTO {target} {select}") as worker):
        yield worker, Output(reader)


def measure_memory(world: World, rows: int, mebibytes: int) -> None:
    for topic, count, memory in (("tenth", rows // 10, mebibytes), ("orders", rows, mebibytes), ("orders", rows, 100 * mebibytes)):
        with inserting(world, SELECT.format(topic), "--memory", f"{memory}MiB") as (worker, output):
            output.await_count(count)
            print(f"{count:,} rows with --memory {memory}MiB: {cpu_seconds(worker):.2f} CPU s, {peak_mebibytes(worker):.0f} MiB at most",
                  flush=True)


def report_delays(table: str, delays: list[float]) -> bool:
    p99 = 1000 * statistics.quantiles(delays, n=100, method="inclusive")[98]
    print(f"from a producer of the {table} table through the view to a consumer: {1000 * statistics.median(delays):.0f} ms, "
          f"{p99:.0f} ms at p99; the target is {TARGET_MS}: {'met' if p99 <= TARGET_MS else 'MISSED'}", flush=True)
    return p99 <= TARGET_MS


def send(writer: subprocess.Popen[bytes], **row: object) -> float:
    assert writer.stdin
    began = time.monotonic()
    writer.stdin.write(json.dumps(row).encode() + b"\n")
    return began


def measure_delays(world: World, rows: int, changes: int) -> bool:
    draw = random.Random(2)
    with (inserting(world, SELECT.format("tenth")) as (worker, output),
          running(world, "produce", "tenth", "--key-field", "id") as orders,
          running(world, "produce", "shops", "--key-field", "name") as shops):
        def add_order(number: int) -> float:
            began = send(orders, id=-number, shop=f"shop-{number % SHOPS}", cents=1)
            output.await_count(rows + number)
            return time.monotonic() - began

        def move_shop(number: int) -> float:
            """To a new land. The shop has at least the order that add_order gave it."""
            began = send(shops, name=f"shop-{number % SHOPS}", land=f"new-{number}")
            output.await_land(f"new-{number}")
            return time.monotonic() - began

        def delays(change: Callable[[int], float]) -> Iterator[float]:
            for number in range(1, changes + 1):
                time.sleep(draw.random() / 20)
                yield change(number)

        output.await_count(rows)
        assert isinstance(worker.args, list)
        with running(world, *worker.args[1:]):
            met = [report_delays("first", list(delays(add_order))), report_delays("joined", list(delays(move_shop)))]
            worker.kill()
            print(f"from a kill to the standby's first result: {add_order(changes + 1):.2f} s")
    return all(met)


def measure_views(world: World, rows: int, rounds: int, mebibytes: int) -> bool:
    """Whether the delays meet their target."""
    draw = random.Random(1)
    write_table(world, "shops", ({"name": f"shop-{i}", "land": f"land-{i % LANDS}"} for i in range(SHOPS)), "name")
    for topic, count in (("orders", rows), ("tenth", rows // 10)):
        write_table(world, topic, ({"id": i, "shop": f"shop-{draw.randrange(SHOPS)}", "cents": draw.randrange(10_000), "note": "x" * 60}
                                   for i in range(count)), "id")
    measure_memory(world, rows, mebibytes)
    return measure_delays(world, rows // 10, rounds * CHANGES_PER_ROUND)
