"""Three nodes as their users meet them: whichever is asked answers, and one that stops hands over first."""
import os
import shutil
import signal
import subprocess
import threading
import time
import unittest

from world import PATIENCE, World

PLAIN_CLIENT = os.environ["PESSOA_PLAIN_CLIENT"]


class Cluster(World):
    def setUp(self):
        super().setUp()
        first = self.start(self.path("1"), "--peer-listen", "127.0.0.1:0")
        for number in "23":
            self.start(self.path(number), "--peer-listen", "127.0.0.1:0", "--join", first.at["peer"], new=False)
        self.bootstrap = ",".join(node.rpc for node in self.nodes)
        self.env["PESSOA_BOOTSTRAP"] = self.bootstrap
        self.ok("cluster", "health", "-e")

    def partitions(self, topic):
        return self.ok("topic", "describe", topic, "--output", "json").json()["partitions"]

    def test_a_client_that_knows_one_node_reaches_every_partition(self):
        self.ok("topic", "create", "plain", "-p", "6")
        self.assertEqual({partition["leader"] for partition in self.partitions("plain")}, {1, 2, 3})
        for done, node in enumerate(self.nodes, start=1):
            ended = subprocess.run([PLAIN_CLIENT, node.rpc, "plain", "5"], capture_output=True, timeout=PATIENCE, text=True)
            self.assertEqual((ended.returncode, ended.stderr), (0, ""))
            self.assertEqual(ended.stdout.splitlines(), [f"{index} 0 {5 * done} {5 * done}" for index in range(6)])
            told = self.ok("topic", "describe", "plain", "-b", node.rpc, "--output", "json").json()["partitions"]
            self.assertEqual([partition["highWatermark"] for partition in told], [5 * done] * 6)

    def test_a_leader_that_is_alone_serves_its_records_and_reports_no_end(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.ok("produce", "orders", stdin=b"one\ntwo\n")
        leader = self.nodes[self.partitions("orders")[0]["leader"] - 1]
        self.env["PESSOA_BOOTSTRAP"] = leader.rpc
        for node in self.nodes:
            if node is not leader:
                node.end(signal.SIGKILL)
        self.assertEqual(self.ok("consume", "orders", "-n", "2").out, b"one\ntwo\n")
        told = self.run_command("topic", "describe", "orders", "--output", "json")
        self.assertEqual((told.status, told.json()["partitions"][0]["highWatermark"]), (3, -1))
        self.assertIn(b"may be outdated", told.err)
        self.fails(3, "may be outdated", "txn", "list")

    def test_a_node_that_stops_hands_over_and_no_producer_sees_an_error(self):
        self.ok("topic", "create", "orders", "-p", "6")
        ended = []
        writing = threading.Thread(target=lambda: ended.append(
            self.run_command("produce", "orders", "--rate", "2000/s", stdin=b"".join(b"%d\n" % i for i in range(12_000)))))
        writing.start()
        for at, node in enumerate(list(self.nodes)):
            time.sleep(0.5)
            self.assertEqual(node.end(signal.SIGTERM), 0, node.errors())
            self.assertNotIn(at + 1, {partition["leader"] for partition in self.partitions("orders")})
            self.start(self.path(str(at + 1)), "--listen", node.rpc, "--peer-listen", node.at["peer"], new=False)
            self.env["PESSOA_BOOTSTRAP"] = self.bootstrap
            self.ok("cluster", "health", "-e")
        writing.join(PATIENCE)
        self.assertEqual(ended[0].status, 0, ended[0])
        read = self.ok("consume", "orders", "-o", "start", "-e").out.split()
        self.assertEqual(sorted(read, key=int), [b"%d" % i for i in range(12_000)])

    def test_a_leader_whose_copy_is_damaged_is_replaced_and_its_copy_made_anew(self):
        self.ok("topic", "create", "orders", "-p", "1")
        lines = [b"%d" % i for i in range(20_000)]
        for at in range(0, len(lines), 4_000):
            self.ok("produce", "orders", stdin=b"\n".join(lines[at:at + 4_000]) + b"\n")
        leader = self.partitions("orders")[0]["leader"]
        topic = self.ok("topic", "describe", "orders", "--output", "json").json()["id"]
        copy = self.path(str(leader), "topics", f"{topic}-0")
        with open(os.path.join(copy, f"{0:020}.log"), "r+b") as log:
            log.seek(os.fstat(log.fileno()).st_size // 2)
            byte = log.read(1)
            log.seek(-1, os.SEEK_CUR)
            log.write(bytes([byte[0] ^ 1]))
        self.assertEqual(self.ok("consume", "orders", "-e").out.split(), lines)
        set_aside = self.path(str(leader), "set-aside")
        self.nodes[leader - 1].until(lambda: os.path.isdir(set_aside) and os.listdir(set_aside))
        self.assertEqual(len(os.listdir(set_aside)), 1)
        self.ok("cluster", "health", "-e")
        self.assertEqual(len(self.partitions("orders")[0]["isr"]), 3)
        self.assertEqual(self.ok("consume", "orders", "-e").out.split(), lines)


class Growing(World):
    def test_a_topic_of_one_node_outlives_it_once_two_more_have_joined(self):
        first = self.start(self.path("1"), "--peer-listen", "127.0.0.1:0")
        self.ok("topic", "create", "old", "-p", "3")
        lines = b"".join(b"%d\n" % i for i in range(5_000))
        self.ok("produce", "old", stdin=lines)
        for number in "23":
            self.start(self.path(number), "--peer-listen", "127.0.0.1:0", "--join", first.at["peer"], new=False)
        self.env["PESSOA_BOOTSTRAP"] = ",".join(node.rpc for node in self.nodes)

        def whole():
            partitions = self.ok("topic", "describe", "old", "--output", "json").json()["partitions"]
            return all(len(partition["isr"]) == 3 for partition in partitions)

        first.until(whole)
        self.assertTrue(whole(), first.errors())
        self.ok("cluster", "health", "-e")  # three hold the metadata, too
        first.end(signal.SIGKILL)  # and it never comes back
        read = self.ok("consume", "old", "-o", "start", "-e").out
        self.assertEqual(sorted(read.split(), key=int), lines.split())
        self.ok("produce", "old", stdin=b"more\n")

    def test_a_new_node_takes_the_place_of_a_lost_one(self):
        settings = ["--peer-listen", "127.0.0.1:0", "--node-lost-after", "5s"]
        first = self.start(self.path("1"), *settings)
        for number in "23":
            self.start(self.path(number), *settings, "--join", first.at["peer"], new=False)
        self.env["PESSOA_BOOTSTRAP"] = ",".join(node.rpc for node in self.nodes)
        self.ok("cluster", "health", "-e")
        self.ok("topic", "create", "orders", "-p", "6")
        lines = [b"%d" % i for i in range(5_000)]
        self.ok("produce", "orders", stdin=b"\n".join(lines) + b"\n")

        self.nodes[1].end(signal.SIGKILL)
        shutil.rmtree(self.path("2"))
        first.until(lambda: self.run_command("cluster", "health", "--output", "json").json()["nodesDown"])
        health = self.run_command("cluster", "health", "--output", "json")
        self.assertEqual((health.status, health.json()["nodesDown"]), (3, [2]))
        self.start(self.path("4"), *settings, "--join", first.at["peer"], new=False)
        self.ok("cluster", "health", "-e")
        partitions = self.ok("topic", "describe", "orders", "--output", "json").json()["partitions"]
        self.assertEqual([sorted(partition["isr"]) for partition in partitions], [[1, 3, 4]] * 6)

        first.end(signal.SIGKILL)  # the new copies are whole
        read = self.ok("consume", "orders", "-o", "start", "-e").out
        self.assertEqual(sorted(read.split(), key=int), lines)


if __name__ == "__main__":
    unittest.main()
