"""Views: their CPU time beside that of the same statement as a stream application, their memory, their delay, and a takeover."""
import json
import os
import random
import statistics
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from world import BINARY, World

SHOPS, LANDS, CHANGES = 1000, 10, 300
QUERIES = {"sum of a table": "SELECT shop, count(*) AS n, sum(cents) AS total FROM {} GROUP BY 1",
           "sum of a join": "SELECT s.land, count(*) AS n, sum(o.cents) AS total FROM {} o JOIN shops s ON s.name = o.shop GROUP BY 1"}


def as_view(select: str) -> str:
    return f"WITH results AS ({select}) SELECT * FROM results"


def cpu_seconds(process: subprocess.Popen[bytes]) -> float:
    fields = Path(f"/proc/{process.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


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
        try:
            yield process
        finally:
            process.kill()


class Output:
    """The results of one query, as a consumer gets them."""

    def __init__(self, reader: subprocess.Popen[bytes]) -> None:
        assert reader.stdout
        self.lines = reader.stdout
        self.counts: dict[bytes, int] = {}
        self.total = 0

    def await_count(self, rows: int) -> None:
        while self.total != rows:
            key, value = self.lines.readline().rstrip(b"\n").split(b"\t")
            count = json.loads(value)["n"] if value.startswith(b"{") else 0
            self.total += count - self.counts.get(key, 0)
            self.counts[key] = count


@contextmanager
def inserting(world: World, select: str, *flags: str) -> Iterator[tuple[subprocess.Popen[bytes], Output]]:
    target = f"out{time.monotonic_ns()}"
    world.ok("topic", "create", target, "-p", "4", "-c", "cleanup.policy=compact")
    with (running(world, "consume", target, "-o", "start", "-f", "%k\t%v\n") as reader,
          running(world, "sql", *flags, f"INSERT INTO {target} {select}") as worker):
        yield worker, Output(reader)


def compare_cpu(world: World, rows: int, rounds: int) -> None:
    node = world.nodes[0].process
    for name, query in QUERIES.items():
        select = query.format("orders")
        seconds: tuple[list[float], list[float]] = [], []
        for _ in range(rounds):
            for each, statement in zip(seconds, (as_view(select), select)):
                before = cpu_seconds(node)
                with inserting(world, statement) as (worker, output):
                    output.await_count(rows)
                    each.append(cpu_seconds(worker) + cpu_seconds(node) - before)
        view, application = (1e6 * statistics.median(each) / rows for each in seconds)
        print(f"{name}: {view:.2f} µs a row, worker and node, as a view, {application:.2f} as an application, {view / application:.2f}",
              flush=True)


def measure_memory(world: World, rows: int, mebibytes: int) -> None:
    for topic, count, memory in (("tenth", rows // 10, mebibytes), ("orders", rows, mebibytes), ("orders", rows, 100 * mebibytes)):
        with inserting(world, as_view(QUERIES["sum of a join"].format(topic)), "--memory", f"{memory}MiB") as (worker, output):
            output.await_count(count)
            print(f"{count:,} rows with --memory {memory}MiB: {cpu_seconds(worker):.2f} CPU s, {peak_mebibytes(worker):.0f} MiB at most",
                  flush=True)


def measure_delays(world: World, rows: int) -> None:
    draw = random.Random(2)
    with (inserting(world, as_view(QUERIES["sum of a join"].format("tenth"))) as (worker, output),
          running(world, "produce", "tenth", "--key-field", "id") as writer):
        def add_row(number: int) -> float:
            assert writer.stdin
            began = time.monotonic()
            writer.stdin.write(json.dumps({"id": -number, "shop": "shop-0", "cents": 1}).encode() + b"\n")
            output.await_count(rows + number)
            return time.monotonic() - began

        output.await_count(rows)
        assert isinstance(worker.args, list)
        with running(world, *worker.args[1:]):
            delays = []
            for number in range(1, CHANGES + 1):
                time.sleep(draw.random() / 20)
                delays.append(1000 * add_row(number))
            print(f"from a producer through the view to a consumer: {statistics.median(delays):.0f} ms, "
                  f"{statistics.quantiles(delays, n=100)[98]:.0f} ms at p99")
            worker.kill()
            print(f"from a kill to the standby's first result: {add_row(CHANGES + 1):.2f} s")


def measure_views(world: World, rows: int, rounds: int, mebibytes: int) -> None:
    draw = random.Random(1)
    write_table(world, "shops", ({"name": f"shop-{i}", "land": f"land-{i % LANDS}"} for i in range(SHOPS)), "name")
    for topic, count in (("orders", rows), ("tenth", rows // 10)):
        write_table(world, topic, ({"id": i, "shop": f"shop-{draw.randrange(SHOPS)}", "cents": draw.randrange(10_000), "note": "x" * 60}
                                   for i in range(count)), "id")
    compare_cpu(world, rows, rounds)
    measure_memory(world, rows, mebibytes)
    measure_delays(world, rows // 10)
