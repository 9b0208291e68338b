"""Clusters of Pessoa and of Apache Kafka on loopback, behind one interface."""
import base64
import os
import re
import socket
import subprocess
import time
from contextlib import closing, suppress
from pathlib import Path

from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

HOST = "127.0.0.1"
PATIENCE_SECONDS = 120
KAFKA_DELETE_DELAY_SECONDS = 1  # a deleted topic must not fill the disk for the next round
# The options of Kafka's own start script, with a heap of 2 GB.
BROKER_JVM = ["-server", "-Xms2G", "-Xmx2G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
              "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15"]


def free_ports(count: int) -> list[int]:
    listeners = [socket.create_server((HOST, 0)) for _ in range(count)]
    ports = [each.getsockname()[1] for each in listeners]
    for each in listeners:
        each.close()
    return ports


class Cluster:
    """Server processes. Every topic has a replica on each of them."""

    def __init__(self, home: Path) -> None:
        home.mkdir()
        self.home = home
        self.processes: list[subprocess.Popen[str]] = []
        self.addresses: list[str] = []
        self.rpc = ""  # of a Pessoa node
        self.http_addresses: list[str] = []  # of all Pessoa nodes
        self.is_kafka = False
        self.topics_made = 0

    @property
    def bootstrap(self) -> str:
        return ",".join(self.addresses)

    def start_pessoa(self, command: list[str], nodes: int) -> None:
        entry = ["--new"]
        for node in range(nodes):
            listeners = [word for flag in ("listen", "peer-listen", "kafka-listen", "http-listen") for word in (f"--{flag}", f"{HOST}:0")]
            log = self.home / f"{node}.log"
            with log.open("w") as errors:
                process = subprocess.Popen([*command, "--data", str(self.home / str(node)), *entry, *listeners],
                                           stdout=subprocess.PIPE, stderr=errors, text=True)
            self.processes.append(process)
            assert process.stdout is not None
            ready = dict(re.findall(r"(\w+)=(\S+)", process.stdout.readline()))
            if not ready:
                raise RuntimeError(f"{' '.join(command)} did not start: {log.read_text()}")
            self.addresses.append(ready["kafka"])
            self.rpc = ready["rpc"]
            self.http_addresses.append(ready["http"])
            entry = ["--join", ready["peer"]]

    def start_kafka(self, jars: str, nodes: int, more_settings: dict[str, int] | None = None) -> None:
        self.is_kafka = True
        ports = free_ports(2 * nodes)
        voters = ",".join(f"{node}@{HOST}:{ports[nodes + node]}" for node in range(nodes))
        cluster_id = base64.urlsafe_b64encode(b"beside kafka....").decode().rstrip("=")
        for node in range(nodes):
            self.addresses.append(f"{HOST}:{ports[node]}")
            settings = {
                "process.roles": "broker,controller",
                "node.id": node,
                "controller.quorum.voters": voters,
                "controller.listener.names": "CONTROLLER",
                "listeners": f"PLAINTEXT://{self.addresses[node]},CONTROLLER://{HOST}:{ports[nodes + node]}",
                "log.dirs": self.home / str(node),
                "log.segment.delete.delay.ms": 1000 * KAFKA_DELETE_DELAY_SECONDS,
                "log.initial.task.delay.ms": 1000,
                **(more_settings or {}),
            }
            file = self.home / f"{node}.properties"
            file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
            subprocess.run(["java", "-cp", jars, "kafka.tools.StorageTool", "format", "-t", cluster_id, "-c", str(file)],
                           check=True, capture_output=True)
            with (self.home / f"{node}.log").open("w") as log:
                self.processes.append(subprocess.Popen(["java", *BROKER_JVM, "-cp", jars, "kafka.Kafka", str(file)],
                                                       stdout=log, stderr=log, text=True))
        admin = self.admin()
        for _ in range(PATIENCE_SECONDS):
            if len(admin.list_topics(timeout=PATIENCE_SECONDS).brokers) == nodes:
                return
            time.sleep(1)
        raise RuntimeError(f"Kafka did not start: {(self.home / '0.log').read_text()}")

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def admin(self) -> AdminClient:
        return AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})

    def create_topic(self, partitions: int, settings: dict[str, str]) -> str:
        self.topics_made += 1
        name = f"t{self.topics_made}"
        replicas = len(self.processes)
        admin = self.admin()
        wanted = NewTopic(name, partitions, replicas, config={"min.insync.replicas": str(replicas // 2 + 1), **settings})
        admin.create_topics([wanted], operation_timeout=30)[name].result()
        seconds = 0.3 + partitions * replicas / 150
        if self.is_kafka:
            time.sleep(seconds)  # it answers before its brokers have made the logs
        self.wait_until_led(name, partitions)
        self.wait_until_idle(seconds)
        return name

    def wait_until_led(self, topic: str, partitions: int) -> None:
        """Only the leader of a partition answers a search for an offset."""
        end = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < end:
            settings = {"bootstrap.servers": self.bootstrap, "group.id": "unused", "enable.auto.commit": False, "log_level": 0}
            with closing(Consumer(settings)) as consumer, suppress(KafkaException):
                found = consumer.offsets_for_times([TopicPartition(topic, number, 0) for number in range(partitions)], timeout=10)
                if not any(each.error for each in found):
                    return
            time.sleep(0.2)
        raise RuntimeError(f"topic {topic} has partitions without a leader")

    def delete_topic(self, name: str) -> None:
        admin = self.admin()
        admin.delete_topics([name], operation_timeout=30)[name].result()
        # The removal of the files must not count for the next run.
        if self.is_kafka:
            time.sleep(KAFKA_DELETE_DELAY_SECONDS)
        self.wait_until_idle(10)

    def wait_until_idle(self, seconds_max: float) -> None:
        """Idle: each server uses less than a tenth of a core."""
        step, end = 0.25, time.monotonic() + seconds_max
        while time.monotonic() < end:
            before = self.cpu_seconds()
            time.sleep(step)
            if self.cpu_seconds() - before < 0.1 * step * len(self.processes):
                return

    def leader_port(self, topic: str) -> int:
        # The broker that answers may not have heard of a new topic yet.
        for _ in range(PATIENCE_SECONDS):
            known = self.admin().list_topics(topic, timeout=PATIENCE_SECONDS)
            first = known.topics[topic].partitions.get(0)
            if first is not None and first.leader in known.brokers:
                return known.brokers[first.leader].port
            time.sleep(1)
        raise RuntimeError(f"topic {topic} has no leader")

    def cpu_seconds(self) -> float:
        # The id is that of clock_getcpuclockid(3), which Python lacks. /proc counts only in ticks of 10 ms.
        return sum(time.clock_gettime(~process.pid << 3 | 2) for process in self.processes)

    def resident_mb(self) -> float:
        pages = sum(int(Path(f"/proc/{process.pid}/statm").read_text().split()[1]) for process in self.processes)
        return pages * os.sysconf("SC_PAGE_SIZE") / 1e6
