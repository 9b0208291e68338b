"""Queues on one node of Apache Kafka and of Pessoa, in turn, with one partition. Prints a table of medians.

rate: confirmed acceptances of Java's share consumers. redelivery: from a signal to a worker until a waiting one has its job.
stuck: Pessoa's rate and memory with and without a record that is held for ever. order: jobs of 50 ms under `pessoa queue work`.
"""
import argparse
import itertools
import select
import signal
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

from confluent_kafka import Producer
from servers import PATIENCE_SECONDS, Cluster

ROWS = ("rate", "redelivery", "stuck", "order")
# For one node, and so that it assigns partitions sooner.
KAFKA_SETTINGS = {"offsets.topic.replication.factor": 1, "share.coordinator.state.topic.replication.factor": 1,
                  "share.coordinator.state.topic.min.isr": 1, "group.share.heartbeat.interval.ms": 500,
                  "group.share.min.heartbeat.interval.ms": 500, "group.share.assignment.interval.ms": 0}
HOLDING_JOB = ["sh", "-c", 'value=$(head -c 4); echo "$value"; [ "$value" != hold ] || exec sleep 3600']
Process = subprocess.Popen[bytes]


@contextmanager
def running(command: Sequence[str]) -> Iterator[Process]:
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, bufsize=0) as process:
        try:
            yield process
        finally:
            process.kill()


def next_line(process: Process, seconds: float = PATIENCE_SECONDS) -> str | None:
    assert process.stdout is not None
    if not select.select([process.stdout], [], [], seconds)[0]:
        return None
    line = process.stdout.readline()
    if not line:
        raise RuntimeError("a worker has ended (see above)")
    return line.decode().strip()


def await_hold(process: Process) -> None:
    while (line := next_line(process)) != "hold":
        if line is None:
            raise RuntimeError("the job was not delivered")


def send(cluster: Cluster, topic: str, records: Sequence[tuple[str | None, str]]) -> None:
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    for key, value in records:
        producer.produce(topic, value, key)
    producer.flush(PATIENCE_SECONDS)


class Measurements:
    def __init__(self, arguments: argparse.Namespace, kafka: Cluster, pessoa: Cluster, row: str) -> None:
        self.arguments, self.kafka, self.pessoa = arguments, kafka, pessoa
        self.queues = (f"{row}-{number}" for number in itertools.count())

    def java(self, cluster: Cluster, topic: str, *words: object) -> list[str]:
        return ["java", "-Xmx1g", "-XX:+UseParallelGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", self.arguments.jars,
                "QueueWorkers", cluster.bootstrap, topic, *map(str, words)]

    def command(self, verb: str, queue: str, topic: str, *words: str) -> list[str]:
        return [self.arguments.pessoa, "queue", verb, queue, "-b", self.pessoa.rpc, "--from", topic, *words]

    def compare(self, name: str, sides: dict[str, Callable[[], float]], rounds: int | None = None) -> None:
        """The ratio is that of the last side to the first."""
        runs: dict[str, list[float]] = {side: [] for side in sides}
        for number in range(rounds or self.arguments.rounds):
            for side in list(sides)[::-1 if number % 2 else 1]:
                runs[side].append(sides[side]())
        medians = [statistics.median(values) for values in runs.values()]
        cells = [f"{side} {median:,.0f} ({min(each):,.0f} to {max(each):,.0f})" for (side, each), median in zip(runs.items(), medians)]
        print(f"| {name} | {'; '.join(cells)} | {medians[-1] / medians[0]:.2f} |", flush=True)

    def filled_topic(self, cluster: Cluster, first: str = "ping") -> str:
        topic = cluster.create_topic(1, {})
        send(cluster, topic, [(None, first)])
        subprocess.run(self.java(cluster, topic, "fill", self.arguments.records), check=True)
        cluster.wait_until_idle(10)
        return topic

    def acceptances(self, cluster: Cluster, topic: str, workers: int, queue: str | None = None) -> float:
        words = queue or next(self.queues), workers, self.arguments.records, self.arguments.seconds
        with running(self.java(cluster, topic, "rate", *words)) as process:
            return float(next_line(process) or "nan")

    def rate(self) -> None:
        topics = {cluster: self.filled_topic(cluster) for cluster in (self.kafka, self.pessoa)}
        for workers in 16, 1:
            self.acceptances(self.kafka, topics[self.kafka], workers)  # for its compiler
        for workers in 1, 16:
            self.compare(f"records/s, {workers} Java workers",
                         {name: partial(self.acceptances, cluster, topics[cluster], workers)
                          for name, cluster in (("Kafka", self.kafka), ("Pessoa", self.pessoa))})

    def redelivery_ms(self, cluster: Cluster, is_native: bool, sent: signal.Signals) -> float:
        topic, queue = cluster.create_topic(1, {}), next(self.queues)
        worker = self.command("work", queue, topic, "--", *HOLDING_JOB) if is_native else self.java(cluster, topic, "hold", queue)
        send(cluster, topic, [(None, "hold")])
        with running(worker) as first:
            await_hold(first)
            with running(worker) as second:
                for _ in range(PATIENCE_SECONDS):  # the first worker takes nothing more, so a ping shows that the second waits
                    send(cluster, topic, [(None, "ping")])
                    if next_line(second, 0.3):
                        break
                time.sleep(0.5)
                began = time.monotonic()
                first.send_signal(sent)
                await_hold(second)
                return 1000 * (time.monotonic() - began)

    def redelivery(self) -> None:
        def sides(sent: signal.Signals) -> dict[str, Callable[[], float]]:
            return {"Java on Kafka": partial(self.redelivery_ms, self.kafka, False, sent),
                    "Java on Pessoa": partial(self.redelivery_ms, self.pessoa, False, sent),
                    "`queue work`": partial(self.redelivery_ms, self.pessoa, True, sent)}
        self.compare("redelivery after SIGKILL, ms", sides(signal.SIGKILL))
        self.compare("redelivery after SIGSTOP, ms", sides(signal.SIGSTOP), rounds=1)

    def stuck(self) -> None:
        topic = self.filled_topic(self.pessoa, "hold")
        growth: dict[bool, list[float]] = {False: [], True: []}

        def run(is_stuck: bool) -> float:
            queue, before = next(self.queues), self.pessoa.resident_mb()
            subprocess.run(self.command("create", queue, topic), check=True, capture_output=True)
            with ExitStack() as holding:
                if is_stuck:
                    await_hold(holding.enter_context(running(self.command("work", queue, topic, "--", *HOLDING_JOB))))
                rate = self.acceptances(self.pessoa, topic, 16, queue)
                growth[is_stuck].append(self.pessoa.resident_mb() - before)
            return rate
        self.compare("records/s, 16 Java workers", {"none stuck": partial(run, False), "one stuck": partial(run, True)})
        print(f"| growth of the node's memory, MB | none stuck {statistics.median(growth[False]):.1f}; "
              f"one stuck {statistics.median(growth[True]):.1f} | |", flush=True)

    def order(self) -> None:
        topic = self.pessoa.create_topic(1, {})
        send(self.pessoa, topic, [(f"key-{number % 1000}", "job") for number in range(20_000)])

        def jobs_per_minute(workers: int) -> float:
            queue = next(self.queues)
            subprocess.run(self.command("create", queue, topic, "-c", "share.order=key"), check=True, capture_output=True)
            with tempfile.NamedTemporaryFile() as done, ExitStack() as all_workers:
                job = ["sh", "-c", 'sleep 0.05; echo >> "$0"', done.name]
                for _ in range(workers):
                    all_workers.enter_context(running(self.command("work", queue, topic, "--", *job)))
                time.sleep(2)
                before = Path(done.name).stat().st_size
                time.sleep(self.arguments.seconds)
                finished = Path(done.name).stat().st_size - before
            return float(60 * finished / self.arguments.seconds)
        self.compare("ordered jobs a minute, 1,000 keys", {"1 worker": partial(jobs_per_minute, 1), "16": partial(jobs_per_minute, 16)})


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/queues", description=__doc__)
    parser.add_argument("--jars", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--pessoa", default="build/release/pessoa")
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=ROWS)
    parser.add_argument("--rounds", type=int, choices=range(1, 100), metavar="N", default=3)
    parser.add_argument("--seconds", type=int, choices=range(1, 60), metavar="S", default=3, help="of each round")
    parser.add_argument("--records", type=int, default=4_000_000, help="of 100 bytes, for the rates")
    arguments = parser.parse_args()
    with ExitStack() as cleanup:
        home = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        kafka, pessoa = Cluster(home / "kafka"), Cluster(home / "pessoa")
        for cluster in kafka, pessoa:
            cleanup.callback(cluster.stop)
        if {"rate", "redelivery"} & set(arguments.rows):
            kafka.start_kafka(arguments.jars, 1, KAFKA_SETTINGS)
        pessoa.start_pessoa([arguments.pessoa, "start"], 1)
        print("| | median (range) | ratio |\n|---|---|---:|")
        for row in arguments.rows:
            getattr(Measurements(arguments, kafka, pessoa, row), row)()


if __name__ == "__main__":
    main()
