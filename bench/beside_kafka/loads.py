"""The loads of the comparison. Each runs once against one contestant and returns its figures by name."""
import ctypes
import json
import os
import re
import subprocess
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from servers import HOST, PATIENCE_SECONDS, Cluster

RECORD_BYTES = 1024
FLOOD = "build/release/bench/flood"
WAITING_CLIENTS = "build/release/bench/waiting_clients"
BARE_DISK_SECONDS = 1.5
LIBC = ctypes.CDLL(None, use_errno=True)
Figures = dict[str, float]


@dataclass(frozen=True)
class Shape:
    """What bench/flood.cpp writes. The sizes follow its constants."""
    partitions: int
    batch_kib: int

    @property
    def batch_bytes(self) -> int:
        return 61 + 1009 * self.batch_kib

    @property
    def batches_in_flight(self) -> int:
        return 5 * min(1000 // self.batch_kib, self.partitions)


@dataclass
class Contestant:
    name: str
    cluster: Cluster
    topic_settings: dict[str, str]
    slow: bool = False  # flat out, it writes a tenth of the bytes; that is too few to time their reading

    def part_of(self, amount: int) -> int:
        return max(1, amount // 10) if self.slow else amount

    @contextmanager
    def topic(self, partitions: int) -> Iterator[str]:
        name = self.cluster.create_topic(partitions, self.topic_settings)
        yield name
        self.cluster.delete_topic(name)

    def measure(self, *client: object) -> tuple[str, float]:
        """Returns the client's output, and the CPU seconds that the servers used meanwhile."""
        os.sync()  # the write-back of the previous run must not count for this one
        before = self.cluster.cpu_seconds()
        patience = PATIENCE_SECONDS * (5 if self.slow else 1)
        done = subprocess.run([str(word) for word in client], capture_output=True, text=True, timeout=patience)
        if done.returncode != 0:
            raise RuntimeError(f"a client of {self.name} ended with status {done.returncode}: {done.stderr[-1000:]}")
        return done.stdout, self.cluster.cpu_seconds() - before


def sync_each(files: list[int]) -> None:
    for file in files:
        os.fdatasync(file)


def sync_file_system(files: list[int]) -> None:
    if LIBC.syncfs(files[0]) != 0:
        raise OSError(ctypes.get_errno(), "syncfs failed")


def append_and_sync(home: Path, shape: Shape, megabytes: int, sync: Callable[[list[int]], None]) -> float:
    """Appends the batches that are in flight, with one write to each file, syncs, and goes on with the next files. Returns MB/s."""
    batches = Counter(number % shape.partitions for number in range(shape.batches_in_flight))
    pieces = [os.urandom(count * shape.batch_bytes) for count in batches.values()]
    with tempfile.TemporaryDirectory(dir=home) as directory, ExitStack() as cleanup:
        files = [cleanup.enter_context(Path(directory, str(number)).open("ab", buffering=0)).fileno() for number in range(shape.partitions)]
        os.sync()
        written, first, begin = 0, 0, time.monotonic()
        while written < megabytes * 1e6 and time.monotonic() - begin < BARE_DISK_SECONDS:
            touched = [files[(first + number) % shape.partitions] for number in batches]
            written += sum(map(os.write, touched, pieces))
            sync(touched)
            first += shape.batches_in_flight
        seconds = time.monotonic() - begin
    return written / 1e6 / seconds


class Loads:
    def __init__(self, jars: str, records: int, megabytes: int) -> None:
        self.jars = jars
        self.java = ["java", "-Xms512M", "-Xmx1G", "-cp", self.jars]
        self.records = records
        self.megabytes = megabytes

    def flood(self, who: Contestant, shape: Shape) -> Figures:
        figures: Figures = {}
        with who.topic(shape.partitions) as topic:
            leader = f"{HOST}:{who.cluster.leader_port(topic)}"
            for verb in ("write",) if who.slow else ("write", "read"):
                text, cpu = who.measure(FLOOD, verb, leader, topic, "--partitions", shape.partitions, "--batch-kib", shape.batch_kib,
                                        "--megabytes", who.part_of(self.megabytes))
                seen = json.loads(text)
                figures |= {f"{verb}, MB/s": seen["mb_s"], f"{verb}, CPU s/GB": cpu * 1000 / seen["mb"]}
        return figures

    def bare_disk(self, home: Path, shape: Shape) -> Figures:
        """MB/s for each way to sync."""
        return {name: append_and_sync(home, shape, self.megabytes, sync)
                for name, sync in (("fdatasync", sync_each), ("syncfs", sync_file_system))}

    def flat_out(self, who: Contestant, partitions: int, batch_bytes: int = 16384, read: bool = True) -> Figures:
        records = who.part_of(self.records)
        gigabytes = records * RECORD_BYTES / 1e9
        with who.topic(partitions) as topic:
            text, cpu = who.measure(
                *self.java, "org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server", who.cluster.bootstrap, "--topic", topic,
                "--num-records", records, "--record-size", RECORD_BYTES, "--throughput", -1,
                "--command-property", "acks=all", f"batch.size={batch_bytes}")
            total = re.search(rf"^{records} records sent, ([\d.]+) records/sec", text, re.MULTILINE)
            if total is None:
                raise RuntimeError(f"{who.name} did not take all records: {text[-1000:]}")
            figures = {"write, MB/s": float(total[1]) * RECORD_BYTES / 1e6, "write, CPU s/GB": cpu / gigabytes}
            if read and not who.slow:
                passes = 2  # the first one warms the client
                text, cpu = who.measure(*self.java, "Clients", "read", who.cluster.bootstrap, topic, partitions, records)
                figures |= {"read, MB/s": json.loads(text)["mb_s"], "read, CPU s/GB": cpu / gigabytes / passes}
            return figures

    def steady(self, who: Contestant, partitions: int) -> Figures:
        seconds, warm_up = 5, 3
        with who.topic(partitions) as topic:
            text, _ = who.measure(*self.java, "Clients", "steady", who.cluster.bootstrap, topic, round(10e6 / RECORD_BYTES), RECORD_BYTES,
                                  seconds, warm_up)
            return {f"{key}, ms": json.loads(text)[key] for key in ("p50", "p99")}

    def wide(self, who: Contestant, partitions: int) -> Figures:
        seconds, warm_up = 4, 8
        with who.topic(partitions) as topic:
            text, _ = who.measure(*self.java, "Clients", "wide", who.cluster.bootstrap, topic, partitions, seconds, warm_up)
            return {"p50, ms": json.loads(text)["p50"]}

    def waiting(self, who: Contestant, clients: int) -> Figures:
        # The bare client reads no metadata, so all its partitions need the same leader.
        partitions = 16 if len(who.cluster.processes) == 1 else 1
        with who.topic(partitions) as topic:
            text, cpu = who.measure(WAITING_CLIENTS, f"{HOST}:{who.cluster.leader_port(topic)}", topic, "--partitions", partitions,
                                    "--clients", clients)
            seen = json.loads(text)
            return {"records/s": seen["per_s"], "CPU us/record": cpu * 1e6 / seen["requests"]}
