"""Topics that refuse records without a registered schema, and the nodes' care for the store's topic."""
import base64
import json
import subprocess
import unittest

from confluent_kafka.admin import AdminClient, ConfigResource

from registry_world import STORE, RegistryWorld, avro_record, framed
from secured_world import SecuredWorld
from world import PATIENCE

ORDER = avro_record("Order", amount="long")
WIDER = avro_record("Order", amount="long", shop=("string", ""))


def line(value, key=None):
    def part(data):
        return None if data is None else {"base64": base64.b64encode(data).decode()}
    return json.dumps({"key": part(key), "value": part(value)}).encode() + b"\n"


class Guards(RegistryWorld):
    def prepare(self):
        if not self.nodes:
            self.start()
        self.ok("topic", "create", "orders", "-p", "3")
        first = self.add_schema("orders-value", ORDER)
        self.ok("schema", "require", "orders")
        return first

    def accepts(self, value, key=None):
        for partition in "012":
            self.ok("produce", "orders", "-f", "json", "-p", partition, stdin=line(value, key))

    def refuses(self, reason, value, key=None):
        self.fails(1, reason, "produce", "orders", "-f", "json", stdin=line(value, key))

    def setting(self):
        return self.ok("topic", "describe", "orders", "--output", "json").json()["config"]["value.schema.ids"]

    def test_only_nulls_and_ids_of_the_subject_pass(self):
        self.start_three_nodes()
        first = self.prepare()
        foreign = self.add_schema("other-value", '"int"')
        self.accepts(framed(first, b"\x02"), key=b"any key")
        self.accepts(None, key=b"k")
        for value in (b"", b"{}", b"\0\0\0\0", b"\1" + framed(first, b"")[1:]):
            self.refuses("without a schema id", value)
        self.refuses(f"schema id {foreign}, which", framed(foreign, b"\x02"))
        second = self.add_schema("orders-value", WIDER)
        self.accepts(framed(second, b"\x02\x00"))
        self.ok("schema", "delete", "orders-value", "--version", "1", "--yes")
        self.refuses(f"schema id {first}, which", framed(first, b"\x02"))
        self.ok("schema", "require", "orders", "--off")
        self.accepts(b"{}")
        self.add_schema("orders-value", WIDER)
        self.assertEqual(self.setting(), "")

    def test_keys_are_guarded_on_their_own(self):
        first = self.prepare()
        self.fails(4, "orders-key has no schema", "schema", "require", "orders", "--keys")
        key = self.add_schema("orders-key", '"string"')
        self.ok("schema", "require", "orders", "--keys")
        self.accepts(framed(first, b"\x02"), key=framed(key, b"\x00"))
        self.refuses("key without a schema id", framed(first, b"\x02"), key=b"k")

    def test_a_kafka_client_gets_error_87(self):
        self.prepare()
        sent = subprocess.run(["kcat", "-P", "-b", self.nodes[0].kafka, "-t", "orders", "-z", "gzip"], input=b"x" * 1000 + b"\n",
                              capture_output=True, timeout=PATIENCE, env=self.env)
        self.assertIn(b"Broker failed to validate record", sent.stderr)
        self.assertEqual(self.ok("consume", "orders", "-e").out, b"")

    def test_kafkas_tools_see_a_guard_as_read_only_and_do_not_replace_it(self):
        self.prepare()
        before = self.setting()
        admin = AdminClient({"bootstrap.servers": self.nodes[0].kafka})
        for done in admin.alter_configs([ConfigResource("topic", "orders", set_config={"segment.ms": "86400000"})]).values():
            done.result(PATIENCE)
        shown = next(iter(admin.describe_configs([ConfigResource("topic", "orders")]).values())).result(PATIENCE)["value.schema.ids"]
        self.assertEqual((shown.value, shown.is_read_only), (before, True))

    def test_a_lower_revision_is_ignored_and_one_of_an_earlier_store_blocks_nothing(self):
        self.prepare()
        self.ok("topic", "alter", "orders", "-c", "value.schema.ids=900:77")
        self.ok("topic", "alter", "orders", "-c", "value.schema.ids=899:78")
        self.assertEqual(self.setting(), "900:77")
        self.accepts(framed(self.add_schema("orders-value", ORDER), b"\x02"))
        self.fails(2, "REVISION:ID", "topic", "alter", "orders", "-c", "value.schema.ids=1,2")

    def test_a_topic_that_is_created_again_is_not_guarded(self):
        self.prepare()
        self.ok("topic", "delete", "orders", "--yes")
        self.add_schema("orders-value", WIDER)
        self.ok("topic", "create", "orders", "-p", "3")
        self.add_schema("orders-value", WIDER)
        self.accepts(b"{}")


class Rights(RegistryWorld, SecuredWorld):
    def test_a_refused_user_changes_nothing_and_blocks_nobody(self):
        self.node()
        self.ok("topic", "create", "orders")
        self.add_schema("orders-value", ORDER)
        app, author, owner = (("--client-settings", self.user(name, "--produce", topic))
                              for name, topic in (("app", "orders"), ("author", STORE), ("owner", "orders")))
        self.ok("acl", "add", "owner", "alter-configs", "--topic", "orders")
        self.fails(5, STORE, "schema", "require", "orders", *owner)
        self.ok("produce", "orders", stdin=b"unguarded\n")
        self.ok("schema", "require", "orders")
        wider = json.dumps(WIDER).encode()
        self.fails(5, "alter-configs", "schema", "add", "orders-value", "-", "--type", "avro", *author, stdin=wider)
        self.fails(5, "alter-configs", "schema", "delete", "orders-value", "--yes", *author)
        self.assertEqual(json.loads(self.ok("schema", "show", "orders-value").out), ORDER)
        self.ok("topic", "alter", "orders", "-c", "value.schema.ids=9:1,7")  # as while another registration is under way
        self.assertEqual(self.add_schema("orders-value", ORDER, *app), 1)
        self.ok("topic", "delete", "orders", "--yes")
        self.fails(5, "require orders --off", "schema", "add", "orders-value", "-", "--type", "avro", *author, stdin=wider)
        self.ok("schema", "require", "orders", "--off")
        self.assertEqual(self.add_schema("orders-value", WIDER, *author), 2)


class StoreTopic(RegistryWorld):
    def test_nothing_shortens_it_or_adds_partitions(self):
        self.start()
        self.fails(1, "one partition", "topic", "create", STORE, "-p", "2")
        self.add_schema("s", ORDER)
        for setting in ("retention.ms=1000", "retention.bytes=1", "cleanup.policy=compact", "flush.messages=100", "value.schema.ids=1:1"):
            self.fails(2, STORE, "topic", "alter", STORE, "-c", setting)
        self.fails(1, "one partition", "topic", "alter", STORE, "-p", "2")
        self.fails(1, "no transactions", "produce", STORE, "--atomic", stdin=b"x\n")
        self.assertEqual(self.ok("topic", "describe", STORE, "--output", "json").json()["config"]["retention.ms"], "-1")
        self.assertNotIn(STORE.encode(), self.ok("topic", "list").out)

    def test_malformed_records_are_skipped_and_a_later_format_says_to_upgrade(self):
        self.start()
        self.add_schema("s", ORDER)
        self.ok("produce", STORE, stdin=b'nonsense\n{"format":1}\n')
        self.assertEqual(self.add_schema("s", WIDER), 2)
        self.ok("produce", STORE, stdin=b'{"format":2,"revision":3}\n')
        self.fails(1, "upgrade", "schema", "list")


if __name__ == "__main__":
    unittest.main()
