"""Exactly-once programs of Apache Kafka and Flink on three nodes, unchanged. In each test a leader and the program are killed."""
from __future__ import annotations

import glob
import os
import re
import subprocess
import unittest
from collections import Counter

import java_test
from broker import PATIENCE
from java_test import TOOLS, lines
from jvm import JavaServer


class Streams(java_test.Java):
    def test_exactly_once_v2(self) -> None:
        for topic in ("text", "kinds", "words", "windows", "counted-kinds"):
            self.ok("topic", "create", topic, "-p", "3")
        self.ok("produce", "kinds", "-f", "%k=%v\n", stdin=b"one=odd\ntwo=even\nthree=odd\n")
        arguments = ("WordCount", self.kafka, self.path("state"), "exactly_once_v2")
        program = self.spawn(*arguments)
        for round_number in range(3):
            self.ok("produce", "text", stdin=b"one two three\n" * 20_000)
            self.until(program, "WordCount", lambda: int(self.newest("words").get("one", 0)) > 20_000 * round_number)
            if round_number == 0:
                self.kill_leader("words")
            elif round_number == 1:
                program.kill()
                program.wait(PATIENCE)
                program = self.spawn(*arguments)
        self.until(program, "WordCount", lambda: sum(map(int, self.newest("counted-kinds").values())) >= 180_000)
        self.until(program, "WordCount", lambda: sum(map(int, self.newest("words").values())) >= 180_000)
        program.terminate()
        program.wait(PATIENCE)
        self.assertEqual(self.newest("words"), dict.fromkeys(("one", "two", "three"), "60000"))
        self.assertEqual(self.newest("counted-kinds"), {"odd": "120000", "even": "60000"})


class Connect(java_test.ConnectWorkers):
    def copied(self) -> Counter[bytes]:
        return Counter(self.ok("consume", "lines", "-e").out.splitlines())

    def test_exactly_once_source(self) -> None:
        self.ok("topic", "create", "lines", "-p", "3")
        self.configure(exactly_once_source_support="enabled", session_timeout_ms="6000", heartbeat_interval_ms="1000",
                       scheduled_rebalance_max_delay_ms="0")
        worker = self.worker()
        self.write(range(30_000))
        self.connector("source", connector_class="FileStreamSource", file=self.path("in"), topic="lines", exactly_once_support="required")
        self.until(worker, "ConnectDistributed", self.copied)
        self.kill_leader("lines")
        self.write(range(30_000, 90_000))
        self.until(worker, "ConnectDistributed", lambda: len(self.copied()) > 30_000)
        worker.kill()
        worker.wait(PATIENCE)
        self.write(range(90_000, 100_000))
        worker = self.worker()
        self.until(worker, "ConnectDistributed", lambda: len(self.copied()) == 100_000)
        self.assertTrue(self.copied() == Counter(lines(range(100_000)).splitlines()), "some lines were copied twice")


class Flink(java_test.Java):
    def copied(self, *flags: str) -> Counter[bytes]:
        return Counter(self.ok("consume", "out", "-e", *flags).out.splitlines())

    def job(self, naming: str, *restore: str) -> JavaServer:
        return JavaServer(self, "ExactlyOnceCopy", self.kafka, self.path("checkpoints"), naming, *restore,
                          jars=os.environ["PESSOA_INTEROP_FLINK"])

    def copy(self, naming: str) -> None:
        for topic in ("in", "out"):
            self.ok("topic", "create", topic, "-p", "3")
        self.ok("produce", "in", stdin=lines(range(20_000)))
        job = self.job(naming)
        self.until(job.process, "ExactlyOnceCopy", self.copied)
        self.ok("produce", "in", stdin=lines(range(20_000, 30_000)))
        self.kill_leader("out")
        self.until(job.process, "ExactlyOnceCopy", lambda: len(self.copied()) == 30_000)
        self.ok("produce", "in", stdin=lines(range(30_000, 50_000)))
        self.until(job.process, "ExactlyOnceCopy", lambda: len(self.copied("--uncommitted")) > 31_000)
        job.process.kill()
        job.process.wait(PATIENCE)
        self.ok("produce", "in", stdin=lines(range(50_000, 55_000)))
        newest = max(glob.glob(self.path("checkpoints", "*", "chk-*", "_metadata")), key=os.path.getmtime)
        job = self.job(naming, os.path.dirname(newest))
        self.until(job.process, "ExactlyOnceCopy", lambda: len(self.copied()) == 55_000)
        self.assertTrue(self.copied() == Counter(lines(range(55_000)).splitlines()), "some lines were copied twice")

    def test_exactly_once_sink_with_new_ids(self) -> None:
        self.copy("INCREMENTING")

    def test_exactly_once_sink_with_pooled_ids(self) -> None:
        self.copy("POOLING")


class Tool(java_test.Java):
    def test_kafka_transactions(self) -> None:
        tool = TOOLS + "TransactionsCommand"
        self.ok("topic", "create", "t", "-p", "1")
        for name in ("first", "second"):
            with open(self.path("pessoa.log"), "ab") as log:
                writer = subprocess.Popen([os.environ["PESSOA_BIN"], "produce", "t", "--atomic", "--transactional-id", name],
                                          stdin=subprocess.PIPE, stderr=log, env=self.env)
            self.addCleanup(writer.communicate)
            self.addCleanup(writer.kill)
            assert writer.stdin is not None
            writer.stdin.write(name.encode() + b"\n")
            writer.stdin.flush()
            self.until(writer, "pessoa", lambda: name.encode() in self.ok("consume", "t", "-e", "--uncommitted").out)
        self.ok("produce", "t", stdin=b"plain\n")
        self.kill_leader("t")
        self.until(writer, "pessoa", lambda: len(re.findall(r"\sOngoing", self.ok("txn", "list").out.decode())) == 2)
        self.assertRegex(self.tool(tool, "list"), r"first\s+[123]\s+\d+\s+Ongoing")
        self.assertRegex(self.tool(tool, "describe", "--transactional-id", "first"), r"first\s+\d+\s+0\s+Ongoing\s+300000\s.*t-0")
        where = ("--topic", "t", "--partition", "0")
        self.assertCountEqual(re.findall(r"^\d+\s.*\s([01])\s*$", self.tool(tool, "describe-producers", *where), re.M), ["0", "1"])
        self.assertNotRegex(self.tool(tool, "find-hanging", *where, "--max-transaction-timeout", "0"), r"(?m)^t\s")
        self.tool(tool, "abort", *where, "--start-offset", "0")
        self.tool(tool, "forceTerminateTransaction", "--transactionalId", "second")
        self.until(writer, "pessoa", lambda: self.ok("consume", "t", "-e").out == b"plain\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
