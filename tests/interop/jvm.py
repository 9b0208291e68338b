"""Java programs of the tests: their command line, and brokers of Apache Kafka."""
from __future__ import annotations

import glob
import os
import subprocess
from collections.abc import Mapping

from broker import PATIENCE, World
from world import reserve_port

JARS = os.environ["PESSOA_INTEROP_JAVA"]  # a folder of jars and compiled classes


def java_command(program: str, *arguments: str, level: str = "warn", jars: str = JARS) -> list[str]:
    return ["java", "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", f"-Dorg.slf4j.simpleLogger.defaultLogLevel={level}",
            "-cp", f"{jars}/*:{jars}", program, *arguments]


class JavaServer:
    """A Java program that runs until the test ends."""

    def __init__(self, test: World, program: str, *arguments: str, jars: str = JARS) -> None:
        self.log_path = test.path(program + ".log")
        self.command, self.env = java_command(program, *arguments, jars=jars), test.env
        self.start()
        test.addCleanup(self.kill)

    def start(self) -> None:
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.env)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait(PATIENCE)

    def log(self) -> str:
        with open(self.log_path, encoding="utf-8", errors="replace") as file:
            return file.read()


def write_properties(path: str, settings: Mapping[str, object]) -> str:
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{name}={value}\n" for name, value in settings.items())
    return path


def reserve_address(test: World) -> str:
    """For a server that needs its port in its configuration."""
    holder = reserve_port()
    test.addCleanup(holder.close)
    return f"127.0.0.1:{holder.getsockname()[1]}"


class ApacheKafka(JavaServer):
    """One broker. It listens at `address` some seconds later; clients wait for that by themselves.

    It is its own controller, or has a ZooKeeper if the jars do, unless it joins the cluster of `first` as broker 2.
    """

    def __init__(self, test: World, jars: str, more: dict[str, object] | None = None, listeners: tuple[str, ...] = (),
                 first: ApacheKafka | None = None) -> None:
        self.address = reserve_address(test)
        self.controller: str = first.controller if first else reserve_address(test)
        number = 2 if first else 1
        self.data = test.path(f"kafka-{number}")
        listeners += (f"PLAINTEXT://{self.address}",)
        settings = {"log.dirs": self.data, "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
                    "log.cleaner.dedupe.buffer.size": 8 << 20, **(more or {})}
        has_zookeeper = bool(glob.glob(f"{jars}/zookeeper-*.jar"))
        if has_zookeeper:
            settings |= {"broker.id": number, "zookeeper.connect": self.controller, "zookeeper.session.timeout.ms": 4000,
                         "zookeeper.connection.timeout.ms": 1000 * PATIENCE}
        else:
            settings |= {"process.roles": "broker" if first else "broker,controller", "node.id": number,
                         "controller.quorum.voters": f"1@{self.controller}", "controller.listener.names": "CONTROLLER"}
            listeners += () if first else (f"CONTROLLER://{self.controller}",)
        path = write_properties(self.data + ".properties", settings | {"listeners": ",".join(listeners)})
        if not has_zookeeper:
            command = java_command("kafka.tools.StorageTool", "format", "-t", "cGVzc29hLWludGVyb3AtMQ", "-c", path, jars=jars)
            formatted = subprocess.run(command, capture_output=True, timeout=PATIENCE, env=test.env, check=False)
            test.assertEqual(formatted.returncode, 0, formatted)
        elif not first:
            host, port = self.controller.split(":")
            zookeeper = {"dataDir": test.path("zookeeper"), "clientPortAddress": host, "clientPort": port, "tickTime": 500,
                         "admin.enableServer": "false"}
            JavaServer(test, "org.apache.zookeeper.server.ZooKeeperServerMain", write_properties(test.path("zoo.cfg"), zookeeper),
                       jars=jars)
        super().__init__(test, "kafka.Kafka", path, jars=jars)
