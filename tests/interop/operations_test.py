"""Apache Kafka's own tools for operators, unchanged, on four nodes."""
from __future__ import annotations

import json
import re
import subprocess
import time
import unittest
from typing import Any

from broker import PATIENCE
from java_test import TOOLS, Java, lines
from jvm import java_command

REASSIGN = TOOLS + "reassign.ReassignPartitionsCommand"


class Operations(Java):
    def setUp(self) -> None:
        super().setUp()
        self.start(self.path("4"), "--peer-listen", "127.0.0.1:0", "--join", self.nodes[0].at["peer"], new=False)
        self.env["PESSOA_BOOTSTRAP"] = self.nodes[0].rpc
        self.tool(TOOLS + "TopicCommand", "--create", "--topic", "t", "--replica-assignment", "1:2:3,2:3:1")
        self.ok("produce", "t", "-p", "0", "-z", "none", stdin=lines(range(100_000)))

    def file(self, content: Any) -> str:
        with open(self.path("plan.json"), "w", encoding="utf-8") as file:
            json.dump(content, file)
        return str(file.name)

    def partitions(self) -> Any:
        return self.ok("topic", "describe", "t", "--output", "json").json()["partitions"]

    def test_reassign_partitions(self) -> None:
        topics = self.file({"version": 1, "topics": [{"topic": "t"}]})
        proposed = self.tool(REASSIGN, "--generate", "--topics-to-move-json-file", topics, "--broker-list", "2,3,4")
        self.assertIn("Proposed partition", proposed)
        move = {"topic": "t", "partition": 0, "replicas": [4, 2, 3]}
        plan = ("--reassignment-json-file", self.file({"version": 1, "partitions": [move]}))
        self.ok("cluster", "moves", "--rate", "16KiB")
        self.assertIn("Successfully started", self.tool(REASSIGN, "--execute", *plan))
        self.assertIn("t-0: replicas: 4,2,3,1. adding: 4. removing: 1.", self.tool(REASSIGN, "--list"))
        self.assertIn("still in progress", self.tool(REASSIGN, "--verify", *plan))
        self.assertIn("Successfully cancelled", self.tool(REASSIGN, "--cancel", *plan))
        self.assertEqual(self.partitions()[0]["replicas"], [1, 2, 3])

        self.ok("cluster", "moves", "--rate", "64MiB")
        self.assertIn("Successfully started", self.tool(REASSIGN, "--execute", "--throttle", "1000000", *plan))
        self.ok("cluster", "moves", "-w")
        self.assertIn("is completed", self.tool(REASSIGN, "--verify", *plan))
        self.assertEqual([(each["replicas"], each["pinned"]) for each in self.partitions()], [([4, 2, 3], True), ([2, 3, 1], True)])
        self.assertEqual(self.ok("consume", "t", "-e", "-f", "%v\n").out, lines(range(100_000)))

    def test_log_dirs(self) -> None:
        def replicas() -> dict[int, Any]:
            told = self.tool(TOOLS + "LogDirsCommand", "--describe", "--topic-list", "t")
            return {broker["broker"]: each for broker in json.loads(told[told.index("{"):])["brokers"]
                    for each in broker["logDirs"][0]["partitions"] if each["partition"] == "t-0"}

        self.assertEqual({node: (each["size"] > 1e6, each["offsetLag"]) for node, each in replicas().items()},
                         {node: (True, 0) for node in (1, 2, 3)})
        self.ok("cluster", "moves", "--rate", "16KiB")
        self.ok("topic", "move", "t", "-p", "0", "--to", "4,2,3")
        self.assertGreater(replicas()[4]["offsetLag"], 0)

    def test_leader_election(self) -> None:
        def elect(kind: str, *which: str) -> str:
            return self.tool(TOOLS + "LeaderElectionCommand", "--election-type", kind, *which)

        self.assertIn("Valid replica already elected", elect("preferred", "--topic", "t", "--partition", "0"))
        self.ok("topic", "move", "t", "-p", "0", "--to", "4")
        self.ok("cluster", "moves", "-w")
        self.ok("topic", "move", "t", "-p", "0", "--to", "4,3")
        self.ok("cluster", "moves", "-w")
        self.nodes[2].end()
        self.nodes[3].end()
        self.start(self.path("3"), "--peer-listen", "127.0.0.1:0", new=False)
        deadline = time.monotonic() + PATIENCE
        while "its log ends" not in str(self.run_command("topic", "elect", "t", "-p", "0", "--unclean")):
            self.assertLess(time.monotonic(), deadline, "node 3 does not report its log")
        self.assertIn("Successfully completed leader election (UNCLEAN)", elect("unclean", "--all-topic-partitions"))
        self.assertEqual(self.partitions()[0]["leader"], 3)

    def test_metadata_quorum(self) -> None:
        told = self.tool(TOOLS + "MetadataQuorumCommand", "describe", "--status")
        self.assertRegex(told, r"LeaderId:\s+1\n")
        voters, observers = (json.loads(re.findall(name + r":\s+(.*)", told)[0]) for name in ("CurrentVoters", "CurrentObservers"))
        self.assertEqual(([each["id"] for each in voters], [each["id"] for each in observers]), ([1, 2, 3], [4]))
        told = self.tool(TOOLS + "MetadataQuorumCommand", "describe", "--replication")
        self.assertEqual(re.findall(r"Leader|Follower|Observer", told), ["Leader", "Follower", "Follower", "Observer"])

    def test_unregister(self) -> None:
        self.nodes[3].end()
        command = java_command(TOOLS + "ClusterTool", "unregister", "--bootstrap-server", self.kafka, "--id", "4")
        self.assertIn(b"no longer registered", subprocess.check_output(command, env=self.env, timeout=PATIENCE))
        self.ok("cluster", "moves", "-w")
        self.assertEqual([node["id"] for node in self.ok("cluster", "info", "--output", "json").json()["nodes"]], [1, 2, 3])


if __name__ == "__main__":
    unittest.main(verbosity=2)
