"""Transactions of librdkafka, the C++ client and of `pessoa produce --atomic`, as readers, operators and backups see them."""
from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import time
import unittest
import urllib.request
from collections.abc import Callable
from typing import Any

from broker import PATIENCE
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from world import BINARY, World


class Transactions(World):
    def setUp(self) -> None:
        super().setUp()
        self.start_three_nodes()
        self.kafka = ",".join(node.kafka for node in self.nodes)
        self.ok("topic", "create", "t", "-p", "2")

    def producer(self, name: str = "app", timeout_ms: int = 60_000) -> Any:
        made = Producer({"bootstrap.servers": self.kafka, "transactional.id": name, "transaction.timeout.ms": timeout_ms, "log_level": 0})
        made.init_transactions(PATIENCE)
        return made

    def begin(self, producer: Any, *values: str, topic: str = "t") -> Any:
        producer.begin_transaction()
        for number, value in enumerate(values):
            producer.produce(topic, value, value, partition=number % 2)
        self.assertEqual(producer.flush(PATIENCE), 0)
        return producer

    def read(self, *flags: str, topic: str = "t") -> list[str]:
        return sorted(self.ok("consume", topic, "-e", *flags).out.decode().split())

    def kcat(self, isolation: str) -> list[str]:
        done = subprocess.run(["kcat", "-C", "-e", "-q", "-b", self.kafka, "-t", "t", "-X", f"isolation.level={isolation}"],
                              capture_output=True, text=True, timeout=PATIENCE, check=True)
        return sorted(done.stdout.split())

    def eventually(self, ask: Callable[[], Any], expected: Any) -> None:
        """Markers follow the answer to a commit."""
        deadline = time.monotonic() + PATIENCE
        while (got := ask()) != expected and time.monotonic() < deadline:
            time.sleep(0.05)
        self.assertEqual(got, expected)

    def values(self, series: str) -> list[float]:
        pages = [urllib.request.urlopen(f"http://{node.at['http']}/metrics", timeout=PATIENCE).read().decode() for node in self.nodes]
        return [float(value) for page in pages for value in re.findall(rf"^{series} (\S+)", page, re.M)]

    def metric(self, name: str) -> float:
        return sum(self.values(f"pessoa_transactions_{name}"))

    def assert_fenced(self, call: Callable[[float], None]) -> None:
        with self.assertRaises(KafkaException) as raised:
            call(PATIENCE)
        self.assertEqual(raised.exception.args[0].code(), KafkaError._FENCED)

    def test_set_aside_leaves_out_aborted_records_and_marks_undecided_ones(self) -> None:
        producer = self.producer()
        self.begin(producer, "committed").commit_transaction(PATIENCE)
        self.begin(producer, "aborted").abort_transaction(PATIENCE)
        self.begin(producer, "committed again").commit_transaction(PATIENCE)
        self.begin(producer, "open")
        folder = self.ok("topic", "describe", "t", "--output", "json").json()["id"] + "-0"
        for node in self.nodes:
            node.end()
        shutil.copytree(self.path("1", "topics", folder), self.path("1", "set-aside", folder + ".1"))
        printed = self.ok("set-aside", "--data", self.path("1"), self.path("1", "set-aside", folder + ".1"))
        self.assertEqual([(record["value"], record["headers"]) for record in map(json.loads, printed.out.splitlines())],
                         [("committed", []), ("committed again", []), ("open", [{"key": "pessoa.transaction", "value": "undecided"}])])
        self.assertIn(b"aborted transactions are left out: 1", printed.err)
        listed, = self.ok("set-aside", "--data", self.path("1"), "--output", "json").json()
        self.assertEqual((listed["records"], listed["abortedRecords"], listed["undecidedRecords"]), (3, 1, 1))

    def test_only_committed_records_are_read_verified_and_backed_up(self) -> None:
        producer = self.producer()
        self.begin(producer, "a", "b").commit_transaction(PATIENCE)
        self.begin(producer, "x", "y").abort_transaction(PATIENCE)
        self.begin(producer, "c").commit_transaction(PATIENCE)
        self.begin(producer, "open")
        self.ok("produce", "t", "-p", "0", stdin=b"behind\n")
        self.eventually(lambda: self.kcat("read_committed"), ["a", "b", "c"])
        self.ok("topic", "isolation", "t", "--as-asked")
        everything = ["a", "b", "behind", "c", "open", "x", "y"]
        self.assertEqual((self.read("--uncommitted"), self.kcat("read_uncommitted")), (everything, everything))
        self.eventually(lambda: (self.metric("committed_total"), self.metric("aborted_total")), (2, 1))
        self.ok("cluster", "verify")
        self.fails(3, "held back by transaction 'app'", "backup", self.path("backup"), "--timeout", "0s", "--no-cut")
        producer.commit_transaction(PATIENCE)
        self.eventually(self.read, ["a", "b", "behind", "c", "open"])
        self.ok("backup", self.path("backup"))
        before = self.read("-f", "%p:%o:%v\n")
        self.ok("topic", "delete", "t", "--yes")
        self.ok("restore", self.path("backup"))
        self.assertEqual(self.read("--uncommitted", "-f", "%p:%o:%v\n"), before)

    def test_a_new_instance_fences_the_old_one(self) -> None:
        zombie = self.begin(self.producer(), "old1", "old2")
        self.begin(self.producer(), "new").commit_transaction(PATIENCE)
        self.assert_fenced(zombie.commit_transaction)
        self.eventually(self.read, ["new"])

    def test_an_operator_sees_and_aborts_an_open_transaction(self) -> None:
        self.assertEqual(self.ok("txn", "list", "--output", "json").json(), [])
        self.fails(4, "no transactional id", "txn", "describe", "app")
        stuck = self.begin(self.producer(), "stuck", "stuck2")
        self.producer("idle")
        self.ok("produce", "t", stdin=b"later\n")
        self.assertEqual([(each["id"], each["state"]) for each in self.ok("txn", "list", "--output", "json").json()],
                         [("app", "Ongoing"), ("idle", "Empty")])
        self.assertRegex(self.ok("txn", "list", "--open").out.decode(), r"\napp +Ongoing .* 1m +20[^\n]*\n$")
        self.assertEqual(self.ok("txn", "describe", "app", "--output", "json").json()["partitions"],
                         [{"topic": "t", "partition": 0}, {"topic": "t", "partition": 1}])
        self.eventually(lambda: self.metric("oldest_open_seconds") > 0, True)
        self.assertEqual(self.kcat("read_committed"), [])
        self.fails(2, "--yes", "txn", "abort", "app")
        self.fails(4, "no open transaction", "txn", "abort", "idle", "--yes")
        self.ok("txn", "abort", "app", "--yes")
        self.eventually(self.read, ["later"])
        self.assert_fenced(stuck.commit_transaction)

    def test_a_timeout_aborts_after_the_coordinator_was_killed(self) -> None:
        producer = self.begin(self.producer(timeout_ms=3000), "lost", "lost2")
        self.ok("produce", "t", stdin=b"later\n")
        leaders = [each["leader"] for each in self.ok("topic", "describe", "__transaction_state", "--output", "json").json()["partitions"]]
        producer_id = self.ok("txn", "describe", "app", "--output", "json").json()["producerId"]
        self.nodes[leaders[producer_id % len(leaders)] - 1].end(signal.SIGKILL)
        self.eventually(self.read, ["later"])
        self.assert_fenced(producer.commit_transaction)

    def test_a_deleted_topic_does_not_hold_up_the_rest(self) -> None:
        self.ok("topic", "create", "gone", "-p", "2")
        producer = self.begin(self.producer(), "a", topic="gone")
        producer.produce("t", "b")
        producer.flush(PATIENCE)
        self.ok("topic", "delete", "gone", "--yes")
        producer.commit_transaction(PATIENCE)
        self.eventually(self.read, ["b"])
        self.eventually(lambda: self.ok("txn", "describe", "app", "--output", "json").json()["state"], "CompleteCommit")

    def test_offsets_count_with_their_transaction(self) -> None:
        consumer = Consumer({"bootstrap.servers": self.kafka, "group.id": "g", "log_level": 0})
        self.addCleanup(consumer.close)
        producer = self.producer()
        for offset, end in ((3, producer.commit_transaction), (7, producer.abort_transaction)):
            self.begin(producer, "a")
            producer.send_offsets_to_transaction([TopicPartition("t", 1, offset)], consumer.consumer_group_metadata(), PATIENCE)
            end(PATIENCE)
            self.assertEqual(consumer.committed([TopicPartition("t", 1)], PATIENCE)[0].offset, 3)

    def test_markers_and_aborted_records_are_no_lag(self) -> None:
        producer = self.producer()
        self.begin(producer, "a", "b").commit_transaction(PATIENCE)
        self.begin(producer, "x").abort_transaction(PATIENCE)
        self.ok("group", "seek", "g", "--topic", "t", "--to", "1")
        self.eventually(lambda: [each["lag"] for each in self.ok("group", "describe", "g", "--output", "json").json()["offsets"]], [0, 0])
        self.eventually(lambda: self.values(r"pessoa_group_lag_seconds\{.*\}"), [0])
        self.ok("produce", "t", "-p", "0", stdin=b"unread\n")
        self.eventually(lambda: sum(self.values(r"pessoa_group_lag_seconds\{.*\}")) > 0, True)

    def test_the_cpp_client(self) -> None:
        self.ok("topic", "create", "in", "-p", "2")
        subprocess.run([os.environ["PESSOA_NATIVE_TRANSACTIONS"], self.nodes[0].rpc], env=self.env, timeout=2 * PATIENCE, check=True)
        self.eventually(lambda: sorted(self.ok("consume", "t", "-e").out.decode().splitlines()),
                        ["copied a", "copied b", "copied one c", "recovered"])

    def test_too_long_a_timeout_is_refused(self) -> None:
        with self.assertRaises(KafkaException) as raised:
            self.producer(timeout_ms=3_600_001)
        self.assertEqual(raised.exception.args[0].code(), KafkaError.INVALID_TRANSACTION_TIMEOUT)

    def test_an_atomic_write_stores_all_or_nothing(self) -> None:
        good = b"".join(b'{"n": %d}\n' % number for number in range(5000))
        failed = self.fails(1, "no record was written", "produce", "t", "--atomic", "-f", "jsonl", "--output", "json",
                            stdin=good + b"{oops\n")
        self.assertEqual(failed.json()["acknowledged"], 0)
        self.fails(1, "no record was written", "produce", "t", "--atomic", stdin=b"small\n" + b"x" * 2_000_000 + b"\n")
        self.assertEqual(self.read(), [])
        self.ok("produce", "t", "--atomic", stdin=b"")
        self.ok("produce", "t", "--atomic", "-f", "jsonl", stdin=good)
        self.eventually(lambda: sorted(json.loads(line)["n"] for line in self.ok("consume", "t", "-e").out.splitlines()), list(range(5000)))
        self.fails(2, "--acks all", "produce", "t", "--atomic", "--acks", "1")
        self.fails(2, "need --atomic", "produce", "t", "--transactional-id", "load")
        self.fails(1, "transaction-timeout-max", "produce", "t", "--atomic", "--transaction-timeout", "2h")

    def test_an_interrupted_atomic_write_leaves_nothing(self) -> None:
        for number, ending in enumerate((signal.SIGINT, signal.SIGKILL), 1):
            with subprocess.Popen([BINARY, "produce", "t", "--atomic", "--transactional-id", "load"], stdin=subprocess.PIPE,
                                  stderr=subprocess.DEVNULL, env=self.env) as writer:
                assert writer.stdin is not None
                writer.stdin.write(b"half\n")
                writer.stdin.flush()
                self.eventually(lambda: self.read("--uncommitted"), ["half"] * number)
                writer.send_signal(ending)
                self.assertNotEqual(writer.wait(PATIENCE), 0)
        self.ok("produce", "t", "--atomic", "--transactional-id", "load", stdin=b"whole\n")
        self.eventually(self.read, ["whole"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
