"""The loads of the comparison. Each runs once against one contestant and returns its figures by name."""
import json
import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from servers import HOST, PATIENCE_SECONDS, Cluster

RECORD_BYTES = 1024
WAITING_CLIENTS = "build/release/bench/waiting_clients"
Figures = dict[str, float]


@dataclass
class Contestant:
    name: str
    cluster: Cluster
    topic_settings: dict[str, str]

    @contextmanager
    def topic(self, partitions: int) -> Iterator[str]:
        name = self.cluster.create_topic(partitions, self.topic_settings)
        yield name
        self.cluster.delete_topic(name)

    def measure(self, *client: object) -> tuple[str, float]:
        """Returns the client's output, and the CPU seconds that the servers used meanwhile."""
        os.sync()  # the write-back of the previous run must not count for this one
        before = self.cluster.cpu_seconds()
        done = subprocess.run([str(word) for word in client], capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        if done.returncode != 0:
            raise RuntimeError(f"a client of {self.name} ended with status {done.returncode}: {done.stderr[-1000:]}")
        return done.stdout, self.cluster.cpu_seconds() - before


class Loads:
    def __init__(self, jars: str, records: int) -> None:
        self.jars = jars
        self.java = ["java", "-Xms512M", "-Xmx1G", "-cp", self.jars]
        self.records = records

    def flat_out(self, who: Contestant, partitions: int, batch_bytes: int = 16384, read: bool = True) -> Figures:
        gigabytes = self.records * RECORD_BYTES / 1e9
        with who.topic(partitions) as topic:
            text, cpu = who.measure(
                *self.java, "org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server", who.cluster.bootstrap, "--topic", topic,
                "--num-records", self.records, "--record-size", RECORD_BYTES, "--throughput", -1,
                "--command-property", "acks=all", f"batch.size={batch_bytes}")
            total = re.search(rf"^{self.records} records sent, ([\d.]+) records/sec", text, re.MULTILINE)
            if total is None:
                raise RuntimeError(f"{who.name} did not take all records: {text[-1000:]}")
            figures = {"write, MB/s": float(total[1]) * RECORD_BYTES / 1e6, "write, CPU s/GB": cpu / gigabytes}
            if read:
                passes = 2  # the first one warms the client
                text, cpu = who.measure(*self.java, "Clients", "read", who.cluster.bootstrap, topic, partitions, self.records)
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
