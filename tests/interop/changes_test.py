"""Three nodes as an admin's tool meets them: each answers for changes of topics, and leaders alone for their records.

python3-kafka asks a node of its own choice, so the requests are sent by hand here, to one node after the other.
"""
from __future__ import annotations

import signal
import time
import unittest
from typing import Any

from kafka import KafkaProducer
from kafka.admin import KafkaAdminClient
from kafka.protocol.admin import CreatePartitionsRequest, DescribeConfigsRequest
from kafka.protocol.api import Request, Response
from kafka.protocol.metadata import MetadataRequest
from kafka.protocol.types import Array, Boolean, Int8, Int16, Int32, Int64, Schema, String

from broker import PATIENCE
from world import World

TOPIC = 2  # a kind of resource
SET = 0  # an operation on a setting
NOT_LEADER, TIMED_OUT, NOT_CONTROLLER = 6, 7, 41
text = String("utf-8")


def api(key: int, question: Schema, told: Schema) -> type[Request]:
    """Version 0 of a request that python3-kafka 2.0.2 does not know."""
    names = {"API_KEY": key, "API_VERSION": 0}
    answer = type("Answer", (Response,), {**names, "SCHEMA": told})
    return type("Question", (Request,), {**names, "SCHEMA": question, "RESPONSE_TYPE": answer})


IncrementalAlterConfigs = api(
    44,
    Schema(("resources", Array(("type", Int8), ("name", text), ("configs", Array(("name", text), ("operation", Int8), ("value", text))))),
           ("validate_only", Boolean)),
    Schema(("throttle_time_ms", Int32),
           ("resources", Array(("error", Int16), ("message", text), ("type", Int8), ("name", text)))))
DeleteRecords = api(
    21,
    Schema(("topics", Array(("name", text), ("partitions", Array(("index", Int32), ("offset", Int64))))), ("timeout", Int32)),
    Schema(("throttle_time_ms", Int32),
           ("topics", Array(("name", text), ("partitions", Array(("index", Int32), ("start", Int64), ("error", Int16)))))))
DescribeLogDirs = api(
    35,
    Schema(("topics", Array(("name", text), ("partitions", Array(Int32))))),
    Schema(("throttle_time_ms", Int32),
           ("results", Array(
               ("error", Int16), ("directory", text),
               ("topics", Array(
                   ("name", text),
                   ("partitions", Array(("index", Int32), ("size", Int64), ("lag", Int64), ("future", Boolean)))))))))


class Changes(World):
    def setUp(self) -> None:
        super().setUp()
        self.start_three_nodes()
        self.kafka = [node.kafka for node in self.nodes]
        self.admin = KafkaAdminClient(bootstrap_servers=self.kafka, request_timeout_ms=PATIENCE * 1000)
        self.addCleanup(self.admin.close)
        self.ok("topic", "create", "t", "-p", "3")

    def ask(self, node: int, request: Request) -> Any:
        client = self.admin._client
        if client.cluster.broker_metadata(node) is None:
            client.poll(future=client.cluster.request_update())
        future = self.admin._send_request_to_node(node, request)
        self.admin._wait_for_futures([future])
        return future.value

    def set_retention(self, node: int, milliseconds: int) -> int:
        """The error's number."""
        change = (TOPIC, "t", [("retention.ms", SET, str(milliseconds))])
        (error, message, kind, name), = self.ask(node, IncrementalAlterConfigs([change], False)).resources
        self.assertEqual((kind, name, message is None), (TOPIC, "t", error == 0))
        return error

    def retention(self, node: int) -> int:
        resource, = self.ask(node, DescribeConfigsRequest[0]([(TOPIC, "t", ["retention.ms"])])).resources
        return int(resource[4][0][1])

    def test_whichever_node_is_asked_changes_the_topic_and_knows_it(self) -> None:
        for node in (1, 2, 3):
            self.assertEqual(self.set_retention(node, 60_000 + node), 0)
            self.assertEqual(self.retention(node), 60_000 + node)
            more = CreatePartitionsRequest[0]([("t", (3 + node, None))], PATIENCE * 1000, False)
            self.assertEqual(self.ask(node, more).topic_errors, [("t", 0, None)])
            (_, _, _, partitions), = self.ask(node, MetadataRequest[1](["t"])).topics
            self.assertEqual(len(partitions), 3 + node)
            for told in self.nodes:
                self.until_described(told.rpc, str(60_000 + node), 3 + node)

    def until_described(self, rpc: str, retention: str, partitions: int) -> None:
        """What one node has decided, the others hear of a moment later."""
        deadline = time.monotonic() + PATIENCE
        while True:
            topic = self.ok("topic", "describe", "t", "-b", rpc, "--output", "json").json()
            if (topic["config"]["retention.ms"], len(topic["partitions"])) == (retention, partitions):
                return
            self.assertLess(time.monotonic(), deadline, topic)

    def test_changes_go_on_without_the_controller_of_before(self) -> None:
        controller = self.ask(1, MetadataRequest[1](["t"])).controller_id
        self.nodes[controller - 1].end(signal.SIGKILL)
        deadline = time.monotonic() + PATIENCE
        for node in {1, 2, 3} - {controller}:
            while (error := self.set_retention(node, 70_000 + node)) != 0:
                self.assertIn(error, (NOT_CONTROLLER, TIMED_OUT))  # clients ask again after either
                self.assertLess(time.monotonic(), deadline)
            self.assertEqual(self.retention(node), 70_000 + node)

    def test_leaders_delete_records_and_every_node_tells_of_its_copies(self) -> None:
        producer = KafkaProducer(bootstrap_servers=self.kafka, acks="all")
        self.addCleanup(producer.close, 0)
        for future in [producer.send("t", b"x" * 1000, partition=index) for index in range(3) for _ in range(5)]:
            future.get(PATIENCE)
        told = {node: self.ask(node, DeleteRecords([("t", [(index, 3) for index in range(3)])], PATIENCE * 1000)).topics
                for node in (1, 2, 3)}
        for index in range(3):
            answers = [topics[0][1][index] for topics in told.values()]
            self.assertEqual(sorted(answers), [(index, -1, NOT_LEADER), (index, -1, NOT_LEADER), (index, 3, 0)])
            self.assertEqual(self.ok("consume", "t", "-p", str(index), "-e", "-f", "%o ").out, b"3 4 ")
        for node in self.nodes:
            topic = self.ok("topic", "describe", "t", "-b", node.rpc, "--output", "json").json()
            self.assertEqual([partition["logStart"] for partition in topic["partitions"]], [3, 3, 3])
        deadline = time.monotonic() + PATIENCE
        for node in (1, 2, 3):
            while True:  # replicas may hear a moment later how far consumers may read
                (error, _, topics), = self.ask(node, DescribeLogDirs(None)).results
                self.assertEqual((error, [name for name, _ in topics]), (0, ["t"]))
                copies = topics[0][1]
                if all(lag == 0 for _, _, lag, _ in copies):
                    break
                self.assertLess(time.monotonic(), deadline)
            self.assertEqual([index for index, *_ in copies], [0, 1, 2])
            self.assertTrue(all(size > 5000 for _, size, _, _ in copies), copies)


if __name__ == "__main__":
    unittest.main(verbosity=2)
