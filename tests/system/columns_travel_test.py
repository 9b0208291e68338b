"""A topic's description of its columns outlasts nodes, and comes along with backups, the bucket and mirrors."""
import json
import signal
import unittest

from bucket_command_world import BucketCommandWorld
from confluent_kafka.admin import AdminClient, ConfigResource
from mirror_world import MirrorWorld
from secured_world import SecuredWorld
from tier import long_test
from world import PATIENCE

SMALL = {"columns": [{"name": "preço", "type": "decimal", "scale": 2}]}
# Longer than several strings of Kafka's protocol.
LARGE = {"columns": [{"name": f"coluna número {number}", "type": "text"} for number in range(2500)]}


class Described:
    def describe(self, topic, description, *flags):
        self.ok("topic", "columns", topic, "--set", "-", "--publisher", "query totals", *flags, stdin=json.dumps(description).encode())
        self.assertEqual(self.columns(topic, *flags)["publisher"], "query totals")

    def columns(self, topic, *flags):
        shown = self.run_command("topic", "columns", topic, "--output", "json", *flags)
        return shown.json() if shown.status == 0 else shown


class Restores(Described, BucketCommandWorld):
    @long_test
    def test_a_description_outlasts_a_failover_and_a_snapshot(self):
        self.start_three_nodes()
        self.ok("topic", "create", "orders")
        for number in range(40):  # more than the metadata log has between two snapshots
            self.describe("orders", {"columns": LARGE["columns"][number:]})
        wanted = self.columns("orders")
        self.assertIn("número 39", json.dumps(wanted, ensure_ascii=False))
        self.nodes[0].end(signal.SIGKILL)
        late = self.start(self.path("4"), "--peer-listen", "127.0.0.1:0", "--join", self.nodes[1].at["peer"], new=False)
        for node in self.nodes[1], late:
            self.eventually(lambda node=node: self.columns("orders", "-b", node.rpc), lambda found: found == wanted)

    def test_a_restored_cluster_has_it_and_passes_it_on(self):
        self.start(self.path("first"))
        for topic in "orders", "plain":
            self.ok("produce", topic, "--create", stdin=b"1\n")
        self.describe("orders", SMALL)
        wanted = self.columns("orders")
        self.ok("backup", self.path("backup"))

        self.start(self.path("second"), *self.bucket_flags())
        self.ok("restore", self.path("backup"))
        self.assertEqual([self.columns("orders"), self.columns("plain")], [wanted, None])
        self.describe("orders", LARGE)
        wanted = self.columns("orders")
        self.ok("restore", self.path("backup"))
        self.assertEqual(self.columns("orders"), wanted)
        self.eventually(self.status, lambda status: status["partitions"] and not status["waiting"]
                        and all(partition["uploadedEnd"] == 1 for partition in status["partitions"]))
        self.nodes[-1].end()

        self.start(self.path("third"), *self.bucket_flags())
        self.ok("restore", str(self.bucket))
        self.assertEqual([self.columns("orders"), self.columns("plain")], [wanted, None])


class Mirrors(Described, MirrorWorld):
    def test_a_copy_follows_the_description_and_kafkas_clients_do_not_see_it(self):
        at_source = ("-b", self.source.rpc)
        for topic in "orders", "removed":
            self.at_source("produce", topic, "--create", stdin=b"1\n")
            self.describe(topic, SMALL, *at_source)
        mirror = self.mirror()
        self.until_copied("orders", "removed")
        self.assertIsNotNone(self.columns("removed"))
        self.assertEqual(self.columns("orders"), self.columns("orders", *at_source))
        mirror.stop()

        self.describe("orders", LARGE, *at_source)
        self.at_source("topic", "columns", "removed", "--remove")
        self.ok(*self.promotion())
        self.assertEqual([self.columns("orders"), self.columns("removed")], [self.columns("orders", *at_source), None])

        admin = AdminClient({"bootstrap.servers": self.node.kafka})
        [settings] = admin.describe_configs([ConfigResource("topic", "orders")]).values()
        names = list(settings.result(PATIENCE))
        self.assertIn("retention.ms", names)
        self.assertEqual([name for name in names if "columns" in name], [])


class Rights(SecuredWorld):
    def test_a_writer_cannot_take_over_the_description_of_another_user(self):
        self.node()
        self.ok("topic", "create", "orders")
        users = {name: {"PESSOA_CLIENT_SETTINGS": self.user(name, "--produce", "orders"), "PESSOA_SECRET_FILE": ""}
                 for name in ("first", "second")}
        load = ("produce", "orders", "-f", "csv", "--number-column")
        self.ok(*load, "net", stdin=b"id,net\na,1\n", env=users["first"])
        wanted = self.ok("topic", "columns", "orders", "--output", "json").json()
        self.assertIn(b"User:first", self.ok(*load, "gross", stdin=b"id,gross\na,1\n", env=users["second"]).err)
        self.fails(5, "'alter'", "topic", "columns", "orders", "--remove", env=users["second"])
        self.fails(5, "'read'", "topic", "columns", "orders", env=users["second"])
        self.assertEqual(self.ok("topic", "columns", "orders", "--output", "json").json(), wanted)

        self.ok("acl", "add", "second", "alter", "--topic", "orders")
        self.ok("topic", "columns", "orders", "--remove", env=users["second"])
        self.assertIsNone(self.ok("topic", "columns", "orders", "--output", "json").json())


if __name__ == "__main__":
    unittest.main()
