"""Quotas in both protocols. A busy machine only makes clients slower, so times have lower bounds; bench/quotas has the accuracy."""
import re
import struct
import time
import unittest
import urllib.request

from kafka_wire import Connection
from secured_world import SecuredWorld
from world import PATIENCE

RECORDS = (b"x" * 999 + b"\n") * 1000


def bits(rate):
    return struct.unpack(">q", struct.pack(">d", rate))[0]


class Quotas(SecuredWorld):
    def seconds_of(self, action):
        began = time.monotonic()
        action()
        return time.monotonic() - began

    def test_a_user_is_slowed_in_both_protocols_and_loses_nothing(self):
        self.node()
        self.ok("topic", "create", "orders")
        native = ["--client-settings", self.user("app", "--produce", "orders", "--consume", "orders")]
        printed = self.ok("user", "alter", "app", "--password-file", self.path("password"), "--for", "librdkafka").out
        kcat = ["-F", self.save("kcat", printed), "-t", "orders"]
        self.ok("quota", "set", "--user", "app", "--produce", "500k", "--consume", "1M/s")
        read = []
        for action in (lambda: self.ok("produce", "orders", *native, stdin=RECORDS),
                       lambda: self.kcat(*kcat, "-P", "-X", "batch.size=50000", stdin=RECORDS.decode()),
                       lambda: read.append(self.ok("consume", "orders", "-e", *native).out),
                       lambda: read.append(self.kcat(*kcat, "-C", "-e").stdout.encode())):
            self.assertGreater(self.seconds_of(action), 1.4)
        self.assertEqual(read, [RECORDS * 2] * 2)

    def test_our_producer_learns_its_quota_and_sends_small_batches(self):
        node = self.start()
        self.ok("topic", "create", "orders")
        self.ok("quota", "set", "--client-id", "*", "--produce", "2M")
        self.ok("produce", "orders", stdin=RECORDS)
        with urllib.request.urlopen(f"http://{node.at['http']}/metrics", timeout=PATIENCE) as page:
            batches = re.findall(r"^pessoa_batches_in_total (\S+)$", page.read().decode(), re.M)
        self.assertGreater(float(batches[0]), len(RECORDS) / 40_000)

    def test_a_quota_and_the_memory_budget_take_the_sizes_that_topics_take(self):
        self.start(self.path("data"), "--memory-budget", "512MB")
        self.ok("quota", "set", "--client-id", "*", "--produce", "1MB")
        self.assertIn(b"1.0 MB/s", self.ok("quota", "list").out)

    def test_client_ids_of_an_open_cluster_have_quotas_that_outlive_a_restart(self):
        node = self.start()
        self.ok("quota", "set", "--client-id", "*", "--mutations", "0.1")
        self.assertEqual(node.end(), 0)
        node = self.start(new=False)
        topic = {"num_partitions": 5, "replication_factor": 1, "assignments": [], "configs": [], "timeout_ms": 10_000}
        with Connection(node.kafka) as connection:
            self.assertEqual(connection.ask("create_topics", **topic, name="trial", validate_only=True)["throttle_time_ms"], [0])
            first = connection.ask("create_topics", **topic, name="first")
            self.assertTrue(first["error_code"] == [0] and first["throttle_time_ms"][0] > 0, first)
            for api, values in (("create_topics", {**topic, "name": "second"}), ("delete_topics", {"name": "first"}),
                                ("create_partitions", {"name": "first", "count": 6, "assignments": None})):
                self.assertEqual(connection.ask(api, **values)["error_code"], [89], api)
            self.ok("topic", "create", "by-another-client")
            self.ok("quota", "remove", "--client-id", "*")
            self.assertEqual(connection.ask("create_topics", **topic, name="second")["error_code"], [0])

    def test_the_command_and_the_apis_show_the_same_quotas(self):
        node = self.start()
        self.ok("quota", "set", "--user", "app", "--client-id", "*", "--produce", "1MiB", "--consume", "2MiB")
        self.ok("quota", "remove", "--user", "app", "--client-id", "*", "--produce")
        with Connection(node.kafka) as connection:
            def alter(**values):
                return connection.ask("alter_client_quotas", **{"entity_type": "user", "entity_name": None, "key": "producer_byte_rate",
                                                                "value_bits": bits(1000), **values})["error_code"]

            def described(**values):
                return connection.ask("describe_client_quotas", **{"entity_type": "user", **values}).get("value_bits", [])

            self.assertEqual([alter(), alter(value_bits=bits(7), validate_only=True)], [[0], [0]])
            for wrong in ({"key": "request_percentage"}, {"entity_type": "ip"}, {"entity_name": ""}, {"entity": []},
                          *({"value_bits": bits(rate)} for rate in (0, -1, float("nan"), float("inf")))):
                self.assertEqual(alter(**wrong), [42], wrong)
            self.assertEqual([described(match_type=2), described(match_type=2, strict=True), described(match_type=1),
                              described(match="app")],
                             [[bits(1000), bits(2 << 20)], [bits(1000)], [bits(1000)], [bits(2 << 20)]])
        self.assertEqual(self.ok("quota", "list", "--output", "json").json(),
                         [{"user": "*", "clientId": None, "quota": "producer_byte_rate", "rate": 1000},
                          {"user": "app", "clientId": "*", "quota": "consumer_byte_rate", "rate": 2 << 20}])
        self.fails(2, "name a --user", "quota", "set", "--produce", "1M")
        self.fails(2, "give a rate", "quota", "set", "--user", "app")
        self.fails(2, "above 0", "quota", "set", "--user", "app", "--produce", "0")
        self.fails(4, "no such quota", "quota", "remove", "--user", "nobody")


if __name__ == "__main__":
    unittest.main()
