"""From an open cluster to one that enforces, and back; the audit log."""
import itertools
import json
import subprocess
import threading
import unittest
from pathlib import Path

import confluent_kafka
from kafka_wire import Connection
from secured_world import SecuredWorld
from world import BINARY, PATIENCE, Node


class Load:
    """Our producer and librdkafka's, each on connections that last."""

    def __init__(self, world, name, native=(), kafka=None):
        self.name, self.written, self.failures, self.stopping = name, [], [], threading.Event()
        self.native = subprocess.Popen([BINARY, "produce", "orders", *native], stdin=subprocess.PIPE, env=world.env, bufsize=0)
        self.kafka = confluent_kafka.Producer({"bootstrap.servers": ",".join(node.kafka for node in world.members), "log_level": 0,
                                               "enable.idempotence": True, "client.id": name, "reconnect.backoff.max.ms": 500,
                                               **(kafka or {})})
        self.thread = threading.Thread(target=self.run)
        self.thread.start()
        world.addCleanup(self.native.kill)
        world.addCleanup(self.stopping.set)

    def run(self):
        for number in itertools.takewhile(lambda _: not self.stopping.wait(0.01), range(100 * 5 * PATIENCE)):
            self.written += [f"{self.name}-{kind}-{number}".encode() for kind in ("native", "kafka")]
            self.native.stdin.write(self.written[-2] + b"\n")
            self.kafka.produce("orders", self.written[-1], on_delivery=lambda error, _: error and self.failures.append(error))
            self.kafka.poll(0)

    def stop(self):
        """Returns what has failed."""
        self.stopping.set()
        self.thread.join()
        self.native.communicate(timeout=PATIENCE)
        unsent = self.kafka.flush(PATIENCE)
        del self.kafka
        return self.failures + [count for count in (unsent, self.native.returncode) if count]


class Rolling(SecuredWorld):
    def restart(self, index, *flags):
        old = self.members[index]
        self.assertEqual(old.end(), 0)
        self.members[index] = Node(self, self.path(str(index + 1)), "--listen", old.rpc, "--peer-listen", old.at["peer"],
                                   "--kafka-listen", old.kafka, *flags, new=False)
        self.assertTrue(self.members[index].ready, self.members[index].errors())

    def status(self, *flags):
        return self.ok("security", "status", "--output", "json", *self.secret, *flags).json()["nodes"]

    def await_status(self, holds, *flags):
        self.await_everywhere(lambda _: holds(self.status(*flags)))

    def test_a_cluster_is_secured_under_load(self):
        self.start_three_nodes()
        self.members = list(self.nodes)
        self.secret = ["--secret-file", self.save("secret", self.ok("security", "secret").out)]
        self.ok("topic", "create", "orders", "-p", "3", "-r", "3")
        anonymous = Load(self, "before")
        for index in range(3):
            self.restart(index, *self.secret)
            self.ok("cluster", "health", "-e")
            if index == 0:
                self.fails(5, "node [23] has no secret", "security", "enforce", "--yes", *self.secret, "-b", self.members[0].rpc)
        self.assertIn("this cluster is permissive", self.members[2].errors())
        self.fails(5, "User:ANONYMOUS lacks the right 'alter'", "user", "create", "mine", "--admin")
        self.fails(5, "User:ANONYMOUS lacks the right 'alter'", "security", "enforce", "--yes")

        self.env["PESSOA_SECRET_FILE"] = self.secret[1]
        app, authority = self.user("app"), self.authority()
        del self.env["PESSOA_SECRET_FILE"]
        moved = Load(self, "after", ["--client-settings", app],
                     {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": "app",
                      "sasl.password": "password-of-app", "ssl.ca.location": authority})
        wanted = {("User:ANONYMOUS", "kafka", "the connection has no TLS"), ("User:ANONYMOUS", "rpc", "the connection has no TLS"),
                  *(("User:app", listener, "User:app lacks the right 'write' on topic 'orders'") for listener in ("kafka", "rpc"))}
        self.await_status(lambda nodes: wanted <= {(each["principal"], each["listener"], each["reason"])
                                                   for node in nodes for each in node["tolerated"]})
        refused = self.fails(5, "would be refused\n  try: give them logins", "security", "enforce", *self.secret)
        self.assertIn(b"'before'", refused.out)
        self.ok("acl", "add", "app", "write", "--topic", "orders", *self.secret)
        self.assertEqual(anonymous.stop(), [])
        self.await_status(lambda nodes: all(node["answered"] and not node["tolerated"] for node in nodes), "--since", "2s")

        with Connection(self.members[0].kafka) as idle:
            idle.ask("api_versions", 0)
            self.ok("security", "enforce", "--since", "2s", *self.secret)
            self.assertIsNone(idle.receive())
        self.await_status(lambda nodes: [node["mode"] for node in nodes] == ["enforcing"] * 3)
        self.fails(5, "this cluster is secured", "topic", "list")
        self.restart(1, *self.secret)
        self.ok("cluster", "health", "-e", *self.secret)
        self.assertEqual(self.status()[1]["mode"], "enforcing")
        self.assertEqual(moved.stop(), [])
        self.assertEqual(sorted(self.ok("consume", "orders", "-e", *self.secret).out.split()), sorted(anonymous.written + moved.written))

        self.ok("security", "relax", *self.secret)
        self.members[2].until(lambda: not Path(self.path("3", "secured")).exists())
        self.restart(2)
        self.ok("cluster", "health", "-e")
        self.assertEqual([node["mode"] for node in self.status("-b", self.members[0].rpc)], ["permissive", "permissive", "open"])

    def test_a_new_node_follows_a_permissive_cluster(self):
        self.node()
        self.secret = []
        self.ok("security", "relax")
        second = self.node()
        self.assertEqual([node["mode"] for node in self.status()], ["permissive"] * 2)
        self.assertEqual(second.end(), 0)
        self.fails(5, "node 2 has not said", "security", "enforce")

    def test_a_node_that_was_down_enforces_before_it_serves(self):
        self.members = [self.node() for _ in range(3)]
        self.ok("cluster", "health", "-e")
        self.ok("security", "relax")
        last = self.members[2]
        last.until(lambda: not Path(self.path("2", "secured")).exists())
        self.assertEqual(last.end(), 0)
        self.ok("security", "enforce", "--yes")
        back = Node(self, self.path("2"), "--peer-listen", last.at["peer"], new=False)
        del self.env["PESSOA_SECRET_FILE"]
        self.fails(5, "this cluster is secured", "topic", "list", "-b", back.rpc)

    def test_the_audit_log_has_logins_denials_joins_and_changes(self):
        first = self.node()
        self.assertEqual(self.node().ready[:12], "ready node=2")
        self.ok("topic", "create", "payroll", "-r", "1")
        self.user("app")
        self.ok("acl", "add", "app", "describe", "--topic", "pay*", "--deny")
        context = self.tls()
        with Connection(first.kafka, context) as connection:
            connection.log_in('no"body\n', "guess-4711")
        with Connection(first.kafka) as plain:
            self.assertIsNone(plain.ask("api_versions", 0))
        with Connection(first.kafka, context) as connection:
            connection.log_in("app")
            for _ in range(50):
                connection.ask("describe_topic_partitions", name="payroll")
        self.assertEqual(first.end(), 0)
        path = Path(self.path("0", "audit.log"))
        events = [json.loads(line) for line in path.read_text().splitlines()]

        def found(**fields):
            return [event for event in events if fields.items() <= event.items()]

        self.assertEqual(len(found(event="join", resource="node 2")), 1)
        self.assertEqual(len(found(event="change", principal="Cluster:secret", operation="created topic 'payroll'", listener="rpc")), 1)
        self.assertEqual(len(found(event="login", outcome="denied", principal='User:no"body\n', operation="PLAIN")), 1)
        self.assertEqual(len(found(event="login", outcome="allowed", principal="User:app", address="127.0.0.1", listener="kafka")), 1)
        self.assertEqual(len(found(event="connection", outcome="denied", listener="kafka")), 1)
        denials = found(event="access", outcome="denied", operation="describe", resource="topic 'payroll'",
                        rule="deny User:app: describe on topic 'pay*'")
        self.assertTrue(len(denials) < 10 and sum(event["count"] for event in denials) == 50, denials)
        self.assertRegex(events[0]["time"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")
        self.assertNotRegex(path.read_text(), "guess-4711|password-of")
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)

    def test_the_audit_log_is_rotated_and_counts_its_losses(self):
        folder = Path(self.path("audit"))
        refused = Node(self, self.path("other"), "--secret-file", self.path("secret"), "--audit-log", str(folder / "log"))
        self.assertIn("cannot write the audit log", refused.errors())
        self.nodes.remove(refused)
        refused.end()
        refused.log.close()
        folder.mkdir()
        node = self.node("--audit-log", str(folder / "log"))
        with open(folder / "log", "ab") as log:
            log.truncate(16 << 20)
        self.ok("topic", "create", "first")
        node.until(lambda: (folder / "log.1").exists())
        folder.rename(self.path("away"))
        self.fails(1, "the change is made, but the audit log may lack it", "topic", "create", "second")
        node.until(lambda: "events are lost" in node.errors())
        folder.mkdir()
        self.ok("topic", "create", "third")
        self.assertEqual(node.end(), 0)
        self.assertIn('"event":"lost"', (folder / "log").read_text())


if __name__ == "__main__":
    unittest.main()
