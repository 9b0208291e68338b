"""An unclean election takes records from a source's topic, while its positions survive."""
import signal
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from connect_world import ConnectWorld
from tier import long_test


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
