"""Java programs of the tests: their command line, and a single Apache Kafka broker."""
from __future__ import annotations

import os
import socket
import subprocess

from broker import PATIENCE, World

JARS = os.environ["PESSOA_INTEROP_JAVA"]  # a folder of jars and compiled classes


def java_command(program: str, *arguments: str, level: str = "warn", jars: str = JARS) -> list[str]:
    return ["java", "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", f"-Dorg.slf4j.simpleLogger.defaultLogLevel={level}",
            "-cp", f"{jars}/*:{jars}", program, *arguments]


class JavaServer:
    """A Java program that runs until the test ends."""

    def __init__(self, test: World, program: str, *arguments: str, jars: str = JARS) -> None:
        self.log_path = test.path(program + ".log")
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(java_command(program, *arguments, jars=jars), stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, env=test.env)
        test.addCleanup(self.process.wait, PATIENCE)
        test.addCleanup(self.process.kill)

    def log(self) -> str:
        with open(self.log_path, encoding="utf-8", errors="replace") as file:
            return file.read()


class ApacheKafka(JavaServer):
    """One broker that is its own controller. It listens at `address` some seconds later; clients wait for that by themselves."""

    def __init__(self, test: World, jars: str) -> None:
        # The controller's address must be in the configuration, so port 0 cannot be used.
        with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
            self.address, controller = (f"127.0.0.1:{free.getsockname()[1]}" for free in (first, second))
        settings = {"process.roles": "broker,controller", "node.id": 1, "controller.quorum.voters": f"1@{controller}",
                    "listeners": f"PLAINTEXT://{self.address},CONTROLLER://{controller}", "controller.listener.names": "CONTROLLER",
                    "log.dirs": test.path("kafka"), "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
                    "log.cleaner.dedupe.buffer.size": 8 << 20}
        path = test.path("server.properties")
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(f"{name}={value}\n" for name, value in settings.items())
        formatted = subprocess.run(java_command("kafka.tools.StorageTool", "format", "-t", "cGVzc29hLWludGVyb3AtMQ", "-c", path, jars=jars),
                                   capture_output=True, timeout=PATIENCE, env=test.env, check=False)
        test.assertEqual(formatted.returncode, 0, formatted)
        super().__init__(test, "kafka.Kafka", path, jars=jars)
