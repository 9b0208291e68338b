"""Runs Nexmark's queries with pessoa::streams and Kafka Streams in turn, on one node, and compares their results.

A worker first processes a warm-up. It is then paused while the measured input is written, and its CPU time is taken from there
until its group has no lag. Memory is the process's peak resident size.
"""
from __future__ import annotations

import argparse
import json
import os
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterable
from contextlib import ExitStack
from pathlib import Path

from nexmark_events import bid, events

QUERIES = ["q1", "q2", "q5", "q8", "q11"]
ENGINES = ["pessoa", "kafka"]
PARTITIONS = 4
PAUSED_SESSION_MS, TAKEOVER_SESSION_MS = 120_000, 6000
PATIENCE_SECONDS = 1200


class Bench:
    def __init__(self, options: argparse.Namespace, cleanup: ExitStack) -> None:
        self.options, self.cleanup = options, cleanup
        self.root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-nexmark-", dir=options.build)))
        self.pessoa = str(options.build / "pessoa")
        self.runs = 0
        node = self.spawn([self.pessoa, "start", "--new", "--data", str(self.root / "node"), "--listen", "127.0.0.1:0", "--peer-listen",
                           "127.0.0.1:0", "--kafka-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0"], stdout=subprocess.PIPE)
        assert node.stdout is not None
        self.at = dict(word.split("=") for word in node.stdout.readline().decode().split()[1:])

    def spawn(self, command: list[str], stdin: int | None = None, stdout: int | None = None) -> subprocess.Popen[bytes]:
        with (self.root / "log").open("ab") as log:
            process = subprocess.Popen(command, stdin=stdin, stdout=stdout, stderr=log)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process

    def command(self, *words: str) -> list[str]:
        return [self.pessoa, *words, "-b", self.at["rpc"]]

    def ask(self, *words: str, check: bool = True) -> bytes:
        return subprocess.run(self.command(*words), capture_output=True, check=check).stdout

    def new_application(self) -> str:
        self.runs += 1
        for topic in ("bids", "auctions", "persons", "out"):
            self.ask("topic", "create", f"run{self.runs}-{topic}", "-p", str(PARTITIONS), "-c", "retention.ms=-1")
        return f"run{self.runs}"

    def delete_topics(self, application: str) -> None:
        for topic in re.findall(rf'"({application}[-.][^"]+)"', self.ask("topic", "list", "--output", "json").decode()):
            self.ask("topic", "delete", topic, "--yes")

    def worker(self, engine: str, query: str, application: str, session_ms: int) -> subprocess.Popen[bytes]:
        arguments = [query, application, tempfile.mkdtemp(dir=self.root), str(session_ms)]
        if engine == "pessoa":
            return self.spawn([str(self.options.build / "bench" / "nexmark_worker"), self.at["rpc"], *arguments])
        return self.spawn(["java", f"-Xmx{self.options.heap}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp",
                           f"{self.options.jars}/*:{self.options.jars}", "Nexmark", self.at["kafka"], *arguments])

    def save(self, name: str, records: Iterable[tuple[str, int, str]]) -> dict[str, int]:
        """Writes a file for each topic; returns their numbers of records."""
        counts: dict[str, int] = {}
        with ExitStack() as files:
            opened = {topic: files.enter_context((self.root / f"{name}.{topic}").open("w")) for topic in ("bids", "auctions", "persons")}
            for topic, key, value in records:
                opened[topic].write(f"{key} {value}\n")
                counts[topic] = counts.get(topic, 0) + 1
        return counts

    def load(self, application: str, name: str, topics: Iterable[str]) -> None:
        for topic in topics:
            self.ask("produce", f"{application}-{topic}", "-f", "%k %v\n", str(self.root / f"{name}.{topic}"))

    def await_no_lag(self, application: str, worker: subprocess.Popen[bytes], records: int) -> None:
        """Until the inputs are committed up to `records` in all. A repartition topic ends with a marker, which Kafka may not pass."""
        began = time.monotonic()
        while worker.poll() is None and time.monotonic() < began + PATIENCE_SECONDS:
            offsets = json.loads(self.ask("group", "describe", application, "--output", "json", check=False) or "{}").get("offsets", [])
            inputs = [each for each in offsets if "repartition" not in each["topic"]]
            if sum(each["committed"] for each in inputs) >= records and all(each["lag"] <= 1 for each in offsets):
                return
            time.sleep(max(0.1, (time.monotonic() - began) / 100))  # each question takes CPU from the worker
        sys.exit(f"nexmark: the worker has not finished:\n{(self.root / 'log').read_text()[-3000:]}")

    def results(self, query: str, application: str) -> list[bytes]:
        """Of q5, the last maximum of each window."""
        lines = self.ask("consume", f"{application}-out", "-e", "-f", "%k %v\n").splitlines()
        return sorted({line.split()[0]: line for line in lines}.values() if query == "q5" else lines)

    def throughput(self, engine: str, query: str, warm: dict[str, int], measured: dict[str, int]) -> tuple[float, float, list[bytes]]:
        application = self.new_application()
        self.load(application, "warm", warm)
        worker = self.worker(engine, query, application, PAUSED_SESSION_MS)
        self.await_no_lag(application, worker, sum(warm.values()))
        worker.send_signal(signal.SIGSTOP)
        self.load(application, "measured", measured)
        before = cpu_seconds(worker)
        worker.send_signal(signal.SIGCONT)
        self.await_no_lag(application, worker, sum(warm.values()) + sum(measured.values()))
        rate, memory = sum(measured.values()) / (cpu_seconds(worker) - before), peak_mib(worker)
        time.sleep(1)  # for a second stage
        worker.kill()
        results = self.results(query, application)
        self.delete_topics(application)
        return rate, memory, results

    def compare(self, query: str) -> None:
        count = self.options.events * (6 if query == "q8" else 1)  # it reads 8 % of them
        warm, measured = self.save("warm", events(query, 0, count)), self.save("measured", events(query, count, count))
        rates: dict[str, list[float]] = {engine: [] for engine in self.options.engines}
        memory: dict[str, list[float]] = {engine: [] for engine in self.options.engines}
        first: list[bytes] | None = None
        for _ in range(self.options.rounds):
            for engine in self.options.engines:
                rate, peak, results = self.throughput(engine, query, warm, measured)
                rates[engine].append(rate)
                memory[engine].append(peak)
                first = first or results
                if results != first or not results:
                    sys.exit(f"nexmark: {query}: {engine} has other results: {len(results)} against {len(first)}, "
                             f"such as {sorted(set(results) ^ set(first))[:4]}")
        medians = [(statistics.median(rates[engine]), statistics.median(memory[engine])) for engine in self.options.engines]
        figures = "  ".join(f"{engine} {rate:9,.0f} records/CPU s {peak:4.0f} MiB"
                            for engine, (rate, peak) in zip(self.options.engines, medians))
        ratios = f"  records {medians[0][0] / medians[-1][0]:.2f}, memory {medians[0][1] / medians[-1][1]:.2f}"
        print(f"{query:4}{figures}{ratios}  ({len(first or [])} equal results)", flush=True)

    def latency(self, engine: str) -> None:
        """q1 at 2,000 bids a second with two workers, of which one is then killed."""
        application = self.new_application()
        workers = [self.worker(engine, "q1", application, TAKEOVER_SESSION_MS) for _ in range(2)]
        feeder = self.spawn(self.command("produce", f"{application}-bids", "-f", "%k %v\n"), stdin=subprocess.PIPE)
        reader = self.spawn(self.command("consume", f"{application}-out", "-f", "%d\n"), stdout=subprocess.PIPE)
        assert feeder.stdin is not None
        delays: list[tuple[float, float]] = []  # when the bid was made, and how long its result took

        def collect() -> None:
            assert reader.stdout is not None
            for line in reader.stdout:
                delays.append((int(line) / 1000, time.time() - int(line) / 1000))

        threading.Thread(target=collect, daemon=True).start()
        began = time.time()
        while (now := time.time()) < began + 38:
            feeder.stdin.write("".join(f"{key} {bid(key, key, 100, int(now * 1000))}\n" for key in range(20)).encode())
            feeder.stdin.flush()
            if now > began + 25:
                workers[0].kill()
            time.sleep(0.01)
        for process in (*workers, feeder, reader):
            process.kill()
        steady = statistics.quantiles([delay for made, delay in delays if began + 15 < made < began + 24], n=100)
        takeover = max(delay for made, delay in delays if made > began + 24)
        print(f"{engine}: latency p50 {steady[49] * 1000:.0f} ms, p99 {steady[98] * 1000:.0f} ms; after a kill, results flow again in "
              f"{takeover:.2f} s (session timeout {TAKEOVER_SESSION_MS / 1000:.0f} s)", flush=True)

    def growth(self, keys: int) -> None:
        """Counts by key: each key once in a scattered order, then a tenth of them again."""
        seconds: dict[int, list[float]] = {keys // 10: [], keys: []}
        for count in seconds:
            self.save(str(count), (("bids", number % count * 2654435761 % 2**32, "1") for number in range(count + count // 10)))
        for _ in range(self.options.rounds):
            for count in seconds:
                application = self.new_application()
                self.load(application, str(count), ["bids"])
                began, worker = time.monotonic(), self.worker("pessoa", "keys", application, PAUSED_SESSION_MS)
                self.await_no_lag(application, worker, count + count // 10)
                seconds[count].append(time.monotonic() - began)
                print(f"{count:,} keys: {seconds[count][-1]:.1f} s, {cpu_seconds(worker):.1f} CPU s, {peak_mib(worker):.0f} MiB, "
                      f"of which program code {status_mib(worker, 'RssFile'):.0f}", flush=True)
                worker.kill()
                self.delete_topics(application)
        growth = statistics.median(seconds[keys]) / statistics.median(seconds[keys // 10])
        print(f"ten times the keys take {growth:.1f} times as long")


def cpu_seconds(process: subprocess.Popen[bytes]) -> float:
    fields = Path(f"/proc/{process.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def status_mib(process: subprocess.Popen[bytes], field: str) -> float:
    return int(Path(f"/proc/{process.pid}/status").read_text().split(f"{field}:")[1].split()[0]) / 1024


def peak_mib(process: subprocess.Popen[bytes]) -> float:
    return status_mib(process, "VmHWM")


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/nexmark", description=__doc__)
    parser.add_argument("--jars", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--build", type=Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("queries", nargs="*", metavar="QUERY", help=f"of {', '.join(QUERIES)} and latency (all)")
    parser.add_argument("--engines", nargs="+", choices=ENGINES, default=ENGINES)
    parser.add_argument("--events", type=int, default=1_000_000, help="of the warm-up, and again of the measurement (%(default)s)")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--heap", default="256m", help="of the JVM (%(default)s)")
    parser.add_argument("--keys", type=int, help="instead of queries: count this many keys, and a tenth as many")
    options = parser.parse_args()
    if unknown := set(options.queries) - {*QUERIES, "latency"}:
        parser.error(f"there is no query {unknown.pop()}")
    with ExitStack() as cleanup:
        bench = Bench(options, cleanup)
        if options.keys:
            return bench.growth(options.keys)
        for query in options.queries or [*QUERIES, "latency"]:
            if query != "latency":
                bench.compare(query)
            for engine in options.engines if query == "latency" else []:
                bench.latency(engine)


if __name__ == "__main__":
    main()
