"""CPU time of continuous queries, with the node's, beside Flink SQL. bench/README.md says what counts."""
import argparse
import json
import statistics
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition
from continuous_cases import CASES, Backlog, Case, Results
from flink_job import flink_command
from sql_processes import compiler_seconds, cpu_seconds, one_node
from world import BINARY, PATIENCE, World

PARTITIONS = 4
MEBIBYTES = 4096  # Flink's heap, and Pessoa's --memory
BACKLOG_SECONDS = 600  # the longest that a worker may take for one


class Output:
    """The committed results of a case."""

    def __init__(self, case: Case, kafka: str) -> None:
        self.case = case
        self.values: dict[object, bytes] = {}
        self.consumer = Consumer({"bootstrap.servers": kafka, "group.id": "bench", "enable.auto.commit": False,
                                  "isolation.level": "read_committed", "fetch.queue.backoff.ms": 10})
        self.consumer.assign([TopicPartition("results", partition, OFFSET_BEGINNING) for partition in range(PARTITIONS)])

    def close(self) -> None:
        self.consumer.close()

    def read(self, seconds: float) -> bool:
        """Whether there were any records."""
        messages = self.consumer.consume(50_000, seconds)
        for message in messages:
            if error := message.error():
                raise KafkaException(error)
            key = message.key() if self.case.grouped else (message.partition(), message.offset())
            if (value := message.value()) is None:
                self.values.pop(key, None)
            else:
                self.values[key] = value
        return bool(messages)

    def results(self) -> Results:
        return Counter(tuple(row[column] for column in self.case.output) for row in map(json.loads, self.values.values()))

    def await_results(self, expected: Results, worker: subprocess.Popen[bytes]) -> None:
        """A group's result must be the expected one. The results of a join are only counted: parsing them would let the worker idle."""
        deadline = time.monotonic() + BACKLOG_SECONDS
        while worker.poll() is None and time.monotonic() < deadline:
            if self.read(0.05) and (self.results() == expected if self.case.grouped else len(self.values) >= len(expected)):
                return
        self.verify(expected)

    def verify(self, expected: Results) -> None:
        if (results := self.results()) != expected:
            missing, wrong = expected - results, results - expected
            raise RuntimeError(f"{self.case.name}: {missing.total()} results are missing, such as {list(missing)[:3]}, "
                               f"and {wrong.total()} are wrong, such as {list(wrong)[:3]}")


@contextmanager
def working(world: World, command: list[str]) -> Iterator[subprocess.Popen[bytes]]:
    log = Path(world.path("worker.log"))
    with (log.open("wb") as file,
          subprocess.Popen(command, env=world.env, stdin=subprocess.PIPE, stdout=file, stderr=file) as worker):
        try:
            yield worker
        except RuntimeError as failure:
            failure.add_note(f"The log of {command[0]} ends with:\n{log.read_text(errors='replace')[-4000:]}")
            raise
        finally:
            worker.kill()


def pessoa_command(case: Case) -> list[str]:
    select = case.select.format(time="millis")
    return [BINARY, "sql", "--memory", f"{MEBIBYTES}MiB", *(["--grace", "0s"] if "{time}" in case.select else []),
            "INSERT INTO results " + select]


def write_uncommitted(producer: Producer, backlog: Backlog) -> None:
    producer.begin_transaction()
    for number, (topic, key, value) in enumerate(backlog.records, 1):
        producer.produce(topic, value, key)
        if number % 50_000 == 0:  # its queue holds twice as many
            producer.flush(PATIENCE)
    producer.flush(PATIENCE)


def take_turn(world: World, case: Case, backlogs: list[Backlog], command: list[str]) -> tuple[float, float]:
    """Microseconds of the worker and of the node for each measured record."""
    node = world.nodes[0]
    for topic, compacted in *((topic, case.over_tables) for topic in case.inputs), ("results", case.grouped):
        world.ok("topic", "create", topic, "-p", str(PARTITIONS), *(["-c", "cleanup.policy=compact"] if compacted else []))
    producer = Producer({"bootstrap.servers": node.kafka, "transactional.id": "bench", "transaction.timeout.ms": 600_000,
                         "partitioner": "murmur2_random", "linger.ms": 50})
    producer.init_transactions(PATIENCE)
    worker_seconds = node_seconds = 0.0
    with closing(producer), closing(Output(case, node.kafka)) as output, working(world, command) as worker:
        for backlog in backlogs:
            write_uncommitted(producer, backlog)
            worker_before, node_before = cpu_seconds(worker) - compiler_seconds(worker), cpu_seconds(node.process)
            producer.commit_transaction(PATIENCE)
            output.await_results(backlog.results, worker)
            if backlog.measured:
                worker_seconds += cpu_seconds(worker) - compiler_seconds(worker) - worker_before
                node_seconds += cpu_seconds(node.process) - node_before
        output.read(1)
        output.verify(backlogs[-1].results)
    rows = sum(len(backlog.records) for backlog in backlogs if backlog.measured)
    return 1e6 * worker_seconds / rows, 1e6 * node_seconds / rows


def compare_case(case: Case, options: argparse.Namespace) -> bool:
    backlogs = list(case.backlogs(options.records))
    commands: dict[str, Callable[[World], list[str]]] = {
        "Pessoa": lambda _: pessoa_command(case),
        "Flink": lambda world: flink_command(case, world.nodes[0].kafka, options.jars, world.path("tmp"), MEBIBYTES,
                                             options.checkpoint_seconds)}
    turns: dict[str, list[tuple[float, float]]] = {name: [] for name in commands}
    for _ in range(options.rounds):
        for name, command in commands.items():
            with one_node() as world:
                turns[name].append(take_turn(world, case, backlogs, command(world)))
    medians = {}
    for name, each in turns.items():
        totals = [worker + node for worker, node in each]
        medians[name] = statistics.median(totals)
        worker, node = map(statistics.median, zip(*each))
        print(f"{case.name:12} {name:7} {medians[name]:6.2f} µs a row ({min(totals):.2f} to {max(totals):.2f}), "
              f"worker {worker:.2f}, node {node:.2f}")
    ratio = medians["Pessoa"] / medians["Flink"]
    print(f"{case.name:12} {ratio:.2f} of Flink's CPU time, with exact results; the target is {case.target}: "
          f"{'met' if ratio <= case.target else 'MISSED'}", flush=True)
    return ratio <= case.target


def compare_with_flink(options: argparse.Namespace) -> bool:
    """Whether all targets are met."""
    print(f"{options.records:,} rows after as many to warm up. Starts and Java's JIT compiler do not count. "
          f"Flink writes a checkpoint every {options.checkpoint_seconds} s.", flush=True)
    return all([compare_case(case, options) for case in CASES if not options.flink or case.name in options.flink])
