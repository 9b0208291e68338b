"""Apache Kafka's own Java programs on three nodes, unchanged: its console tools, Connect and Streams.

In each test a node that leads dies in the middle, and what comes out is compared with what went in.
"""
from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import time
import unittest
import urllib.request
from collections import Counter
from collections.abc import Callable, Iterable
from typing import Any

from broker import PATIENCE
from jvm import JARS, java_command
from world import World

TOOLS = "org.apache.kafka.tools."


class Java(World):
    def setUp(self) -> None:
        super().setUp()
        self.start_three_nodes()
        self.kafka = ",".join(node.kafka for node in self.nodes)

    def spawn(self, program: str, *arguments: str, **options: Any) -> subprocess.Popen[bytes]:
        """Runs until it is told to end, or the test ends; its log is NAME.log in the test's folder."""
        log = self.path(program.rpartition(".")[2] + ".log")
        with open(log, "ab") as file:
            process = subprocess.Popen(java_command(program, *arguments, level="info"), stderr=file, env=self.env, **options)
        self.addCleanup(process.wait, PATIENCE)
        self.addCleanup(process.kill)
        return process

    def log(self, program: str) -> str:
        with open(self.path(program + ".log"), encoding="utf-8", errors="replace") as file:
            return file.read()

    def tool(self, program: str, *arguments: str, stdin: bytes = b"") -> str:
        """What one of the console tools prints, on either stream."""
        ended = subprocess.run(java_command(program, "--bootstrap-server", self.kafka, *arguments), input=stdin, env=self.env,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE, check=False)
        told = ended.stdout.decode()
        self.assertEqual(ended.returncode, 0, f"{program} {arguments}: {told[-3000:]}")
        return told

    def until(self, process: subprocess.Popen[bytes], program: str, holds: Callable[[], Any]) -> Any:
        """Asks until it holds; `process` must live as long."""
        deadline = time.monotonic() + 2 * PATIENCE
        while not (held := holds()):
            self.assertLess(time.monotonic(), deadline, self.log(program)[-4000:])
            try:
                process.wait(0.1)
                self.fail(f"{program} has ended: {self.log(program)[-4000:]}")
            except subprocess.TimeoutExpired:
                pass
        return held

    def kill_leader(self, topic: str) -> None:
        leader = self.ok("topic", "describe", topic, "--output", "json").json()["partitions"][0]["leader"]
        self.nodes[leader - 1].end(signal.SIGKILL)

    def newest(self, topic: str) -> dict[str, str]:
        """The last value of each key."""
        lines = self.ok("consume", topic, "-e", "-f", "%k=%v\n").out.decode().splitlines()
        return dict(line.rsplit("=", 1) for line in lines)


def lines(numbers: Iterable[int]) -> bytes:
    return b"".join(b"line %d\n" % number for number in numbers)


class Tools(Java):
    def test_topics_and_their_settings(self) -> None:
        topics, configs = TOOLS + "TopicCommand", CONFIGS
        self.tool(topics, "--create", "--topic", "t", "--partitions", "3", "--replication-factor", "3",
                  "--config", "cleanup.policy=compact")
        self.tool(topics, "--alter", "--topic", "t", "--partitions", "4")
        told = self.tool(topics, "--describe", "--topic", "t")
        self.assertRegex(told, r"PartitionCount: 4\s+ReplicationFactor: 3\s+Configs: cleanup.policy=compact")
        self.assertEqual(len(re.findall(r"Leader: [123]\s+Replicas: [123],[123],[123]\s+Isr: [123],[123],[123]", told)), 4, told)
        of_t = ("--entity-type", "topics", "--entity-name", "t")
        self.tool(configs, "--alter", *of_t, "--add-config", "retention.ms=123456")
        self.assertIn("retention.ms=123456", self.tool(configs, "--describe", *of_t))
        self.tool(configs, "--alter", *of_t, "--delete-config", "retention.ms")
        self.assertNotIn("retention.ms", self.tool(configs, "--describe", *of_t))
        self.assertIn("broker.id=2", self.tool(configs, "--describe", "--all", "--entity-type", "brokers", "--entity-name", "2"))
        self.tool(topics, "--delete", "--topic", "t")
        self.assertEqual(self.tool(topics, "--list").split(), [])

    def test_records_and_groups(self) -> None:
        self.ok("topic", "create", "t", "-p", "4")
        # Small batches reach every partition. The consumer can end before it has a position to commit for an empty one.
        producer = self.spawn(PRODUCER, "--bootstrap-server", self.kafka, "--topic", "t", "--producer-property", "batch.size=256",
                              stdin=subprocess.PIPE)
        assert producer.stdin is not None
        producer.stdin.write(lines(range(1000)))
        producer.stdin.flush()
        self.until(producer, "ConsoleProducer", lambda: self.ok("consume", "t", "-e", "-f", "%v\n").out)
        self.kill_leader("t")
        producer.stdin.write(lines(range(1000, 2000)))
        producer.stdin.close()
        self.assertEqual(producer.wait(PATIENCE), 0, self.log("ConsoleProducer")[-3000:])

        consumer, groups = TOOLS + "consumer.ConsoleConsumer", TOOLS + "consumer.group.ConsumerGroupCommand"
        read = self.tool(consumer, "--topic", "t", "--from-beginning", "--group", "g", "--max-messages", "2000")
        self.assertEqual(Counter(re.findall(r"^line \d+$", read, re.M)), Counter(lines(range(2000)).decode().splitlines()))
        self.assertEqual(self.tool(groups, "--list").split()[-1], "g")
        self.assertEqual(self.lags(self.tool(groups, "--describe", "--group", "g")), [0] * 4)
        self.assertRegex(self.tool(groups, "--describe", "--group", "g", "--state"), r"g\s+\S+\s+\([123]\).*\sEmpty\s+0")
        self.tool(groups, "--group", "g", "--reset-offsets", "--to-earliest", "--topic", "t", "--execute")
        self.assertEqual(sum(self.lags(self.tool(groups, "--describe", "--group", "g"))), 2000)
        self.tool(groups, "--group", "g", "--delete")
        self.assertNotIn("g", self.tool(groups, "--list").splitlines())
        ends = re.findall(r"^t:\d:(\d+)$", self.tool(TOOLS + "GetOffsetShell", "--topic", "t"), re.M)
        self.assertEqual((len(ends), sum(map(int, ends))), (4, 2000))
        newest: dict[str, tuple[int, str]] = {}  # by partition: the largest timestamp, and its first offset
        for line in self.ok("consume", "t", "-e", "-f", "%p %d %o\n").out.decode().splitlines():
            partition, timestamp, offset = line.split()
            if int(timestamp) > newest.get(partition, (-1, ""))[0]:
                newest[partition] = (int(timestamp), offset)
        found = self.tool(TOOLS + "GetOffsetShell", "--topic", "t", "--time", "max-timestamp")
        self.assertEqual(dict(re.findall(r"^t:(\d):(\d+)$", found, re.M)), {p: offset for p, (_, offset) in newest.items()})

    @staticmethod
    def lags(told: str) -> list[int]:
        return [int(lag) for lag in re.findall(r"^g\s+t\s+\d+\s+\d+\s+\d+\s+(\d+)", told, re.M)]


class ConnectWorkers(Java):
    started = False

    def configure(self, **more: str) -> None:
        settings = {"bootstrap.servers": self.kafka, "group.id": "connect", "listeners": "http://127.0.0.1:0",
                    "key.converter": "org.apache.kafka.connect.storage.StringConverter",
                    "value.converter": "org.apache.kafka.connect.storage.StringConverter", "offset.flush.interval.ms": "1000",
                    "offset.storage.partitions": "3", "status.storage.partitions": "2"}
        for kind in ("config", "offset", "status"):
            settings |= {f"{kind}.storage.topic": f"connect-{kind}", f"{kind}.storage.replication.factor": "3"}
        settings |= {key.replace("_", "."): value for key, value in more.items()}
        with open(self.path("worker.properties"), "w", encoding="utf-8") as file:
            file.writelines(f"{key}={value}\n" for key, value in settings.items())

    def worker(self) -> subprocess.Popen[bytes]:
        """A distributed worker, and where it takes requests."""
        told = len(re.findall("REST server listening", self.log("ConnectDistributed"))) if self.started else 0
        self.started = True
        worker = self.spawn("org.apache.kafka.connect.cli.ConnectDistributed", self.path("worker.properties"))
        found = self.until(worker, "ConnectDistributed", lambda: re.findall(
            r"REST server listening at (http://\S+?)/?,.*?ready to handle requests", self.log("ConnectDistributed"), re.S)[told:])
        self.rest = found[0]
        return worker

    def connector(self, name: str, **config: str) -> None:
        config = {key.replace("_", "."): value for key, value in config.items()}
        request = urllib.request.Request(f"{self.rest}/connectors/{name}/config", json.dumps(config).encode(),
                                         {"Content-Type": "application/json"}, method="PUT")
        with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
            self.assertEqual(answer.status, 201)

    def write(self, numbers: Iterable[int]) -> None:
        with open(self.path("in"), "ab") as file:
            file.write(lines(numbers))

    def written(self) -> Counter[str]:
        if not os.path.exists(self.path("out")):
            return Counter()
        with open(self.path("out"), encoding="utf-8") as file:
            return Counter(file.read().splitlines())


class Connect(ConnectWorkers):
    def test_a_file_goes_through_a_topic_into_another(self) -> None:
        self.configure()
        worker = self.worker()
        self.write(range(1000))
        self.connector("source", connector_class="FileStreamSource", file=self.path("in"), topic="lines",
                       topic_creation_default_partitions="3", topic_creation_default_replication_factor="3")
        self.connector("sink", connector_class="FileStreamSink", tasks_max="2", file=self.path("out"), topics="lines")
        self.until(worker, "ConnectDistributed", lambda: len(self.written()) == 1000)
        self.kill_leader("lines")
        self.write(range(1000, 2000))
        self.until(worker, "ConnectDistributed", lambda: len(self.written()) == 2000)
        # Connectors and how far they were are in the cluster: a new worker goes on.
        worker.terminate()
        worker.wait(PATIENCE)
        worker = self.worker()
        self.write(range(2000, 3000))
        self.until(worker, "ConnectDistributed", lambda: len(self.written()) == 3000)
        written = self.written()
        self.assertEqual(set(written), set(lines(range(3000)).decode().splitlines()))
        print(f"{written.total() - 3000} of 3000 lines twice, ", end="", flush=True)


class Streams(Java):
    def test_words_are_counted(self) -> None:
        for topic in ("text", "kinds", "words", "windows", "counted-kinds"):
            self.ok("topic", "create", topic, "-p", "3")
        self.ok("produce", "kinds", "-f", "%k=%v\n", stdin=b"one=odd\ntwo=even\nthree=odd\n")
        self.ok("produce", "text", stdin=b"one two three\n" * 1000)
        program = self.spawn("WordCount", self.kafka, self.path("state"))
        self.until(program, "WordCount", lambda: self.newest("words") == dict.fromkeys(("one", "two", "three"), "1000"))
        self.kill_leader("text")
        self.ok("produce", "text", stdin=b"one two three\n" * 1000)
        self.until(program, "WordCount", lambda: self.newest("words") == dict.fromkeys(("one", "two", "three"), "2000"))
        self.until(program, "WordCount", lambda: self.newest("counted-kinds") == {"odd": "4000", "even": "2000"})
        windows: Counter[str] = Counter()

        def in_windows() -> Counter[str]:
            windows.clear()
            for window, count in self.newest("windows").items():
                windows[window.partition("@")[0]] += int(count)
            return windows

        self.until(program, "WordCount", lambda: in_windows() == dict.fromkeys(("one", "two", "three"), 2000))


# Kafka 4 has moved these.
BEFORE_4 = any("-3." in name for name in os.listdir(JARS) if name.startswith("kafka-tools"))
PRODUCER = ("kafka.tools." if BEFORE_4 else TOOLS) + "ConsoleProducer"
CONFIGS = ("kafka.admin." if BEFORE_4 else TOOLS) + "ConfigCommand"

if __name__ == "__main__":
    unittest.main(verbosity=2)
