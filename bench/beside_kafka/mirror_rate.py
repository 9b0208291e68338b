"""The rate of `pessoa mirror` from one broker of Apache Kafka to one node, beside `pessoa restore` of the same records, in turn."""
import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from servers import PATIENCE_SECONDS, Cluster

RECORD_BYTES = 1000
TARGET = 0.7


def fill(kafka: Cluster, arguments: argparse.Namespace) -> tuple[str, int]:
    """The topic, and the end of each of its partitions."""
    topic = kafka.create_topic(arguments.partitions, {})
    producer = Producer({"bootstrap.servers": kafka.bootstrap, "enable.idempotence": True, "batch.size": arguments.batch, "linger.ms": 100})
    value, count = os.urandom(RECORD_BYTES), arguments.megabytes * 1_000_000 // RECORD_BYTES // arguments.partitions
    for _ in range(count):
        for partition in range(arguments.partitions):
            producer.produce(topic, value, partition=partition)
        while len(producer) > 50_000:
            producer.poll(0.01)
    if producer.flush(PATIENCE_SECONDS) != 0:
        raise RuntimeError("Kafka has not taken all records")
    return topic, count


class Copies:
    def __init__(self, arguments: argparse.Namespace, kafka: Cluster, pessoa: Cluster) -> None:
        self.arguments, self.kafka, self.pessoa = arguments, kafka, pessoa
        self.topic, self.end = fill(kafka, arguments)
        self.backup = str(pessoa.home / "backup")

    def command(self, *words: str) -> list[str]:
        return [self.arguments.pessoa, *words, "-b", self.pessoa.rpc]

    def run(self, *words: str) -> None:
        done = subprocess.run(self.command(*words), check=False, capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"pessoa {' '.join(words)} has failed: {done.stderr}")

    def mirror(self) -> float:
        """The seconds until a consumer can read the last record of each partition."""
        settings = {"bootstrap.servers": self.pessoa.bootstrap, "group.id": "unused", "log_level": 0}
        log = self.pessoa.home / "mirror.log"
        with closing(Consumer(settings)) as reader, log.open("w") as out:
            began = time.monotonic()
            with subprocess.Popen(self.command("mirror", "run", "--from", self.kafka.bootstrap), stdout=out, stderr=out) as mirror:
                try:
                    for partition in range(self.arguments.partitions):
                        while not self.has_all(reader, partition):
                            if mirror.poll() is not None or time.monotonic() > began + 10 * PATIENCE_SECONDS:
                                raise RuntimeError(f"the mirror has not copied all records: {log.read_text()}")
                            time.sleep(0.02)
                    return time.monotonic() - began
                finally:
                    mirror.terminate()

    def has_all(self, reader: Consumer, partition: int) -> bool:
        known = reader.list_topics(timeout=PATIENCE_SECONDS).topics.get(self.topic)
        if known is None or any(each.leader < 0 for each in known.partitions.values()):
            return False
        return bool(reader.get_watermark_offsets(TopicPartition(self.topic, partition), PATIENCE_SECONDS)[1] == self.end)

    def restore(self) -> float:
        began = time.monotonic()
        self.run("restore", self.backup)
        return time.monotonic() - began

    def make_backup(self) -> None:
        """Also warms Kafka up."""
        self.mirror()
        self.run("mirror", "promote", "--from", self.kafka.bootstrap)
        self.run("backup", self.backup)

    def rate_of(self, copy: Callable[[], float]) -> float:
        self.run("topic", "delete", self.topic, "--yes")
        self.pessoa.wait_until_idle(10)
        os.sync()
        return float(self.arguments.megabytes / copy())


def main() -> int:
    parser = argparse.ArgumentParser(prog="bench/mirror", description=__doc__)
    parser.add_argument("--jars", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--pessoa", required=True, metavar="PATH")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--megabytes", type=int, default=2000, help="of records; the disk needs three times as much")
    parser.add_argument("--partitions", type=int, default=16)
    parser.add_argument("--batch", type=int, default=65536, metavar="BYTES", help="the producer's batch.size")
    arguments = parser.parse_args()
    mirrored, restored = [], []
    with tempfile.TemporaryDirectory(prefix="pessoa-bench-") as home, ExitStack() as cleanup:
        kafka, pessoa = Cluster(Path(home, "kafka")), Cluster(Path(home, "pessoa"))
        cleanup.callback(kafka.stop)
        cleanup.callback(pessoa.stop)
        kafka.start_kafka(arguments.jars, 1)
        pessoa.start_pessoa([arguments.pessoa, "start"], 1)
        copies = Copies(arguments, kafka, pessoa)
        copies.make_backup()
        for _ in range(arguments.rounds):
            mirrored.append(copies.rate_of(copies.mirror))
            restored.append(copies.rate_of(copies.restore))
            print(f"mirror {mirrored[-1]:.0f} MB/s, restore {restored[-1]:.0f} MB/s", flush=True)
    mirror, restore = statistics.median(mirrored), statistics.median(restored)
    print(f"medians: mirror {mirror:.0f} MB/s, restore {restore:.0f} MB/s, ratio {mirror / restore:.2f} (target {TARGET})")
    return int(mirror < TARGET * restore)


if __name__ == "__main__":
    sys.exit(main())
