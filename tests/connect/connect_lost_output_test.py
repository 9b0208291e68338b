"""An unclean election takes records from one topic of a worker, while the others survive."""
import json
import re
import shlex
import signal
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from connect_world import ConnectWorld
from tier import long_test
from world import BINARY, PATIENCE


class ThreeNodes(ConnectWorld):
    def setUp(self):
        super().setUp()
        self.node.end()
        self.nodes.clear()
        self.addCleanup(self.node.log.close)
        for port in self.node.ports:
            port.close()
        self.start_three_nodes()

    def create_output(self, topic, *flags):
        """Node 3 leads it, and node 2 follows."""
        self.ok("topic", "create", topic, "-p", "1", "-r", "2", "-c", "min.insync.replicas=1", *flags)
        self.place(topic)

    def place(self, topic):
        self.ok("topic", "move", topic, "-p", "0", "--to", "3,2")
        self.ok("cluster", "moves", "-w")

    def lose(self, topic, write):
        """Loses what `write` adds."""
        first, follower, leader = self.nodes
        self.ok("cluster", "health", "-e")
        self.env["PESSOA_BOOTSTRAP"] = first.rpc
        follower.end()
        write()
        leader.end(signal.SIGKILL)
        self.start(self.path("2"), "--listen", follower.rpc, "--peer-listen", follower.at["peer"], new=False)
        self.env["PESSOA_BOOTSTRAP"] = first.rpc
        self.until(lambda: self.run_command("topic", "elect", topic, "-p", "0", "--unclean", "--node", "2", "--yes").status == 0,
                   "the unclean election")


class Files(ThreeNodes):
    source = {"source.logs": {"type": "file", "paths": ["app.log"], "topic": "logs"}}
    loss = "topic logs, partition 0 has lost records that the source had written"

    def setUp(self):
        super().setUp()
        self.create_output("logs")

    def append(self, line):
        with Path(self.path("app.log")).open("a") as file:
            file.write(line + "\n")

    def send(self, line):
        self.append(line)
        self.catch_up(self.source)

    def test_it_blocks_until_the_loss_is_acknowledged(self):
        self.send("kept")
        self.lose("logs", lambda: self.send("lost"))
        self.append("new")
        self.is_blocked(self.source, f"(?s){self.loss}.*pessoa connect acknowledge /.*toml logs")
        self.produce("logs", "abc")  # the log is as long as before
        self.is_blocked(self.source, self.loss)
        self.fails(4, "no source", "connect", "acknowledge", self.config(self.source), "other")
        self.ok("connect", "acknowledge", self.config(self.source), "logs")
        self.catch_up(self.source)
        self.assertEqual(self.values("logs"), ["kept", "a", "b", "c", "new"])

    def test_lost_positions_block_it_before_it_repeats_a_line(self):
        self.ok("topic", "move", "logs", "-p", "0", "--to", "1")
        self.create_output("connect.logs", "-c", "cleanup.policy=compact")
        self.send("kept")
        self.lose("connect.logs", lambda: self.send("twice"))
        self.is_blocked(self.source, "connect.logs, partition 0 has lost the newest positions")
        self.accept_doubt(self.source, "has lost the newest positions")
        self.assertEqual(self.values("logs"), ["kept", "twice"])
        self.catch_up(self.source)
        self.assertEqual(self.values("logs"), ["kept", "twice", "twice"])

    @long_test
    def test_an_idle_worker_notices_it_and_a_reset_sends_all_again(self):
        def send(line, count):
            self.append(line)
            self.read("logs", count)
        self.append("kept")
        worker = self.worker(self.config(self.source))
        self.read("logs", 1)
        self.lose("logs", lambda: send("lost", 2))
        self.until(lambda: f"is blocked: {self.loss}" in worker.log(), "the worker notices the loss")
        self.assertEqual(worker.stop(), 0)
        self.ok("connect", "reset", self.config(self.source), "logs", "--yes")
        self.catch_up(self.source)
        self.assertEqual(self.values("logs"), ["kept", "kept", "lost"])


class Changelog(ThreeNodes):
    def start_counting(self):
        """On a new machine."""
        return self.spawn([BINARY, "sql", "--name", "tally", "--state-dir", self.path(f"state-{len(self.workers)}"),
                           "INSERT INTO totals SELECT _key AS _key, count(*) AS n FROM clicks GROUP BY _key"])

    def count(self, results):
        self.put_records("clicks", ("home", "1"))
        worker = self.start_counting()
        self.read("totals", results)
        self.assertEqual(worker.stop(), 0)

    def test_another_worker_stops_at_a_changelog_that_has_lost_changes(self):
        for topic in "clicks", "totals":
            self.ok("topic", "create", topic, "-p", "1", "-r", "1")
            self.ok("topic", "move", topic, "-p", "0", "--to", "1")
        self.count(1)
        names = re.findall(r"tally\.\S+", self.ok("topic", "list").out.decode())
        changelog, = (name for name in names if name.endswith("changelog") and "._" not in name)
        for name in names:
            self.ok("topic", "alter", name, "-c", "min.insync.replicas=1")
            self.ok("topic", "move", name, "-p", "0", "--to", "3,2" if name == changelog else "1")
        self.ok("cluster", "moves", "-w")
        self.lose(changelog, lambda: self.count(2))
        for _ in range(2):
            worker = self.start_counting()
            self.assertNotEqual(worker.process.wait(PATIENCE), 0)
            self.assertRegex(worker.log(), r"has lost changes, so the state lacks records of tally.groups.repartition-0 before offset \d")
        seek = shlex.split(re.search(r"pessoa (group seek .*)", worker.log())[1])
        self.until(lambda: self.run_command(*seek).status == 0, "the group is empty")
        self.count(3)
        self.assertEqual([json.loads(value)["n"] for _, value in self.read("totals", 3)], [1, 2, 2])


class Capture(ThreeNodes, CaptureWorld):
    def test_a_snapshot_makes_the_topic_equal_to_its_table_again(self):
        def change():
            self.sql("DELETE FROM t WHERE id = 1; UPDATE t SET v = 7 WHERE id = 2; INSERT INTO t VALUES (4, 0)")
            self.catch_up(self.source())
        self.create_output("shop.t", "-c", "cleanup.policy=compact")
        self.sql("INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)")
        self.catch_up(self.source())
        self.lose("shop.t", change)
        said = self.catch_up(self.source())
        self.assertEqual(self.rows(), [{"id": 2, "v": 7}, {"id": 3, "v": 0}, {"id": 4, "v": 0}])
        self.assertIn("topic shop.t, partition 0 has lost records", said)
        count = len(self.records("shop.t"))
        self.assertNotIn("has lost", self.catch_up(self.source()))
        self.assertEqual(len(self.records("shop.t")), count)


if __name__ == "__main__":
    unittest.main(verbosity=2)
