"""Equal operations need equal rights in Kafka's protocol, in the command, which uses RPC, and in the console's API.

Each operation must pass for a user with only its rights, and fail for each user who has all rights but one of them.
"""
import base64
import struct
import subprocess
import unittest
from typing import NamedTuple, Optional

from console_world import ConsoleWorld
from kafka_batch import TRANSACTIONAL, batch
from kafka_wire import Connection
from secured_world import SecuredWorld
from world import BINARY

KAFKA_DENIALS = {29, 30, 31, 53}
EVERYTHING = {"topic": "*", "group": "*", "transactional-id": "*", "cluster": "kafka-cluster"}
TOPIC = {"name": "orders", "timeout_ms": 10_000}
COMMIT: dict[str, object] = {**TOPIC, "group_id": "billing"}
LEDGER: dict[str, object] = {"transactional_id": "ledger", "transaction_timeout_ms": 600_000}
SETTINGS = {"resource_type": 2, "resource_name": "orders", "configuration_keys": None}
RULE = {"principal": "User:other", "operation": "read", "resource": "topic", "name": "orders"}
RATE = struct.unpack(">q", struct.pack(">d", 1e6))[0]


class Operation(NamedTuple):
    rights: str
    api: str
    values: dict
    command: Optional[str]  # None: there is no such command
    route: Optional[str]  # likewise
    body: Optional[dict] = None
    version: Optional[int] = None


OPERATIONS = {
    "produce": Operation("write topic", "produce", {**TOPIC, "acks": 1, "records": batch(b"a", -1, -1, -1)},
                         "produce orders", "POST topics/orders/records", {"value": "a"}, 9),
    "consume": Operation("read topic", "fetch", {"topic": "orders"}, "consume orders -e", "GET topics/orders/records", version=11),
    "look up offsets": Operation("describe topic", "list_offsets", {**TOPIC, "timestamp": -1, "replica_id": -1, "current_leader_epoch": -1},
                                 "topic describe orders", "GET topics/orders"),
    "describe a topic": Operation("describe topic", "metadata", TOPIC, "topic describe orders", "GET topics/orders"),
    "create a topic": Operation("create topic", "create_topics",
                                {**TOPIC, "num_partitions": 1, "replication_factor": 1, "assignments": [], "configs": []},
                                "topic create orders", "POST topics", {"name": "orders"}),
    "delete a topic": Operation("delete topic", "delete_topics", {**TOPIC, "topic_names": "orders"},
                                "topic delete orders --yes", "DELETE topics/orders", version=5),
    "add partitions": Operation("alter topic", "create_partitions", {**TOPIC, "count": 2, "assignments": None},
                                "topic alter orders --partitions 3", "PATCH topics/orders", {"partitions": 4}),
    "change settings": Operation("alter-configs topic", "incremental_alter_configs",
                                 {"resource_type": 2, "resource_name": "orders", "name": "retention.ms", "value": "-1"},
                                 "topic alter orders -c retention.ms=-1", "PATCH topics/orders", {"config": {"retention.ms": "-1"}}),
    "change replicas": Operation("alter cluster", "alter_partition_reassignments", {**TOPIC, "replicas": [1]},
                                 "topic alter orders --replicas 1", "PATCH topics/orders", {"replicas": 1}),
    "delete records": Operation("delete topic", "delete_records", TOPIC, None, "DELETE topics/orders/records?before=0"),
    "describe a group": Operation("describe group", "describe_groups", {"groups": "billing"},
                                  "group describe billing", "GET groups/billing"),
    "fetch offsets": Operation("describe group", "offset_fetch", {"group_id": "billing", "topics": None},
                               "group describe billing", "GET groups/billing/offsets", version=7),
    "consume in a group": Operation("read group, read topic", "offset_commit", COMMIT, "consume orders -e --group billing", None),
    "reset offsets": Operation("read group, read topic", "offset_commit", COMMIT, "group seek billing --to start --topic orders",
                               "PUT groups/billing/offsets", {"to": "start", "topics": ["orders"]}),
    "delete offsets": Operation("delete group, read topic", "offset_delete", COMMIT,
                                "group delete billing --topic orders --yes", "DELETE groups/billing/offsets?topic=orders"),
    "delete a group": Operation("delete group", "delete_groups", {"groups_names": "billing"},
                                "group delete billing --yes", "DELETE groups/billing"),
    "begin a transaction": Operation("write transactional-id, write topic", "add_partitions_to_txn", {**TOPIC, **LEDGER},
                                     "produce orders --atomic --transactional-id ledger", None),
    "describe a transaction": Operation("describe transactional-id", "describe_transactions", {"transactional_ids": "ledger"},
                                        "txn describe ledger", None),
    "abort a transaction": Operation("write transactional-id", "end_txn", LEDGER, "txn abort ledger --yes",
                                     "POST transactions/abort", {"id": "ledger"}, 3),
    "list moves": Operation("describe cluster", "list_partition_reassignments", TOPIC, "cluster moves", "GET moves"),
    "list users": Operation("describe cluster", "describe_user_scram_credentials", {"users": None}, "user list", "GET users"),
    "create a user": Operation("alter cluster", "alter_user_scram_credentials",
                               {"deletions": [], "name": "first", "mechanism": 1, "iterations": 4096, "salt": b"salt",
                                "salted_password": bytes(32)}, "user create second", "POST users", {"name": "third"}),
    "list rules": Operation("describe cluster", "describe_acls",
                            {"resource_type": 1, "pattern_type": 1, "operation": 1, "permission_type": 1}, "acl list", "GET acls"),
    "add a rule": Operation("alter cluster", "create_acls",
                            {"resource_type": 2, "resource_name": "orders", "principal": "User:other", "host": "*", "operation": 3,
                             "permission_type": 3}, "acl add other read --topic orders", "POST acls", RULE),
    "list quotas": Operation("describe-configs cluster", "describe_client_quotas", {"components": []}, "quota list", "GET quotas"),
    "set a quota": Operation("alter-configs cluster", "alter_client_quotas",
                             {"entity_type": "user", "entity_name": "other", "key": "producer_byte_rate", "value_bits": RATE},
                             "quota set --user other --produce 1M", "POST quotas",
                             {"user": "other", "quota": "producer_byte_rate", "rate": 1e6}),
}
# These rights on the cluster stand in for those on a topic.
ALTERNATIVES = {"create topic": "create cluster", "delete topic": "delete cluster"}


def basic(name):
    return {"Authorization": "Basic " + base64.b64encode(f"{name}:password-of-{name}".encode()).decode()}


class EqualRights(ConsoleWorld, SecuredWorld):
    def setUp(self):
        super().setUp()
        self.only = self.node()
        self.context = self.tls()
        self.logins = {}
        self.producer = {}
        self.console = self.start_console()
        self.root_user = self.log_in("root", "--admin")

    def log_in(self, name, *flags):
        settings = self.user(name, *flags)
        connection = self.enterContext(Connection(self.only.kafka, self.context))
        self.assertEqual(connection.log_in(name)["error_code"], [0])
        return name, settings, connection

    def user_with(self, allowed, denied=()):
        key = tuple(allowed), tuple(denied)
        if key not in self.logins:
            name, _, _ = self.logins[key] = self.log_in(f"user-{len(self.logins)}")
            for permission, rights in ("allow", allowed), ("deny", denied):
                for operation, resource, *only in map(str.split, rights):
                    self.console.call("POST", "acls", {"principal": name, "permission": permission, "operation": operation,
                                                       "resource": resource, "name": only[0] if only else EVERYTHING[resource]},
                                      basic("root"))
        return self.logins[key]

    def prepare(self, name):
        """Gives the operation something to work on."""
        root = self.root_user[2]
        if name == "create a topic":
            root.ask("delete_topics", 5, **OPERATIONS["delete a topic"].values)
            return
        root.ask("create_topics", **OPERATIONS["create a topic"].values)
        root.ask("find_coordinator", coordinator_keys="billing")
        self.until(lambda: root.ask("offset_commit", **COMMIT)["error_code"] == [0])
        if "transaction" in name:
            self.open_transaction("ledger")

    def open_transaction(self, name):
        root = self.root_user[2]
        root.ask("find_coordinator", coordinator_keys=name, key_type=1)
        values = {**TOPIC, **LEDGER, "transactional_id": name}

        def initialized():
            answer = root.ask("init_producer_id", **values)
            return answer["error_code"] == [0] and {field: answer[field][0] for field in ("producer_id", "producer_epoch")}
        self.producer = self.until(initialized)
        self.until(lambda: root.ask("add_partitions_to_txn", **values, **self.producer)["error_code"] == [0])

    def outcomes(self, name, login):
        operation, (user, settings, connection) = OPERATIONS[name], login
        self.prepare(name)
        codes = set(connection.ask(operation.api, operation.version, **operation.values, **self.producer)["error_code"]) - {0}
        found = {"kafka": "denied" if codes & KAFKA_DENIALS else codes or "done"}
        if operation.command:
            self.prepare(name)
            ended = self.run_command(*operation.command.split(), "--client-settings", settings, stdin=b"a\n")
            found["command"] = {0: "done", 5: "denied"}.get(ended.status, ended)
        if not operation.route:
            return found
        self.prepare(name)
        answer = self.console.request(*operation.route.split(), operation.body, basic(user))
        return {**found, "console": {200: "done", 201: "done", 403: "denied"}.get(answer.status, answer)}

    def test_equal_operations_need_equal_rights(self):
        for name, operation in OPERATIONS.items():
            rights = operation.rights.split(", ")
            for missing in rights:
                with self.subTest(operation=name, missing=missing):
                    denied = [missing, ALTERNATIVES[missing]] if name in ("create a topic", "delete a topic") else [missing]
                    outcomes = self.outcomes(name, self.user_with([f"all {resource}" for resource in EVERYTHING], denied))
                    self.assertEqual(outcomes, dict.fromkeys(outcomes, "denied"))
            with self.subTest(operation=name):
                outcomes = self.outcomes(name, self.user_with(rights))
                self.assertEqual(outcomes, dict.fromkeys(outcomes, "done"))

    def test_a_reader_with_nothing_to_fetch_needs_the_right_to_read(self):
        self.prepare("consume")
        _, settings, _ = self.user_with(["describe topic", "read group"])
        command = "consume", "orders", "-e", "--client-settings", settings
        with self.subTest("alone"):
            self.fails(5, "orders", *command)
        # The partition stays with the first member, so the second fetches nothing, however long it waits.
        first = self.enterContext(subprocess.Popen([BINARY, "consume", "orders", "-g", "billing"], env=self.env, stderr=subprocess.DEVNULL))
        self.addCleanup(first.kill)
        self.until(lambda: b"orders" in self.run_command("group", "members", "billing").out)
        self.fails(5, "orders", *command, "-g", "billing")

    def listed(self, login, noun, route, api, field, **values):
        """The ids that each of the three shows."""
        user, settings, connection = login
        return [sorted(each.decode() for each in connection.ask(api, **values).get(field, [])),
                [row["id"] for row in self.ok(noun, "list", "--output", "json", "--client-settings", settings).json()],
                [row["id"] for row in self.console.call("GET", route, None, basic(user))[route]]]

    def test_lists_show_the_same_transactions(self):
        self.prepare("list transactions")
        self.open_transaction("loader")
        for allowed, denied, visible in (([], [], []), (["describe cluster"], [], []), (["write transactional-id loader"], [], ["loader"]),
                                         (["describe transactional-id"], ["describe transactional-id loader"], ["ledger"]),
                                         (["describe transactional-id"], [], ["ledger", "loader"])):
            self.assertEqual(self.listed(self.user_with(allowed, denied), "txn", "transactions", "list_transactions", "transactional_id",
                                         state_filters=[], producer_id_filters=[]), [visible] * 3, (allowed, denied))

    def test_lists_show_the_same_groups(self):
        self.prepare("list groups")
        for allowed, visible in (["read group other"], []), (["read group billing"], ["billing"]), (["describe cluster"], ["billing"]):
            self.assertEqual(self.listed(self.user_with(allowed), "group", "groups", "list_groups", "group_id",
                                         states_filter=[], types_filter=[]), [visible] * 3, allowed)

    def test_a_blocked_reader_learns_the_ids_that_it_may_describe(self):
        self.prepare("consume")
        for name in "ledger", "loader":
            self.open_transaction(name)
            records = batch(b"a", self.producer["producer_id"], self.producer["producer_epoch"], 0, TRANSACTIONAL)
            self.assertEqual(self.root_user[2].ask("produce", 9, **TOPIC, transactional_id=name, acks=-1, records=records)["error_code"],
                             [0])
        user, _, _ = self.user_with(["read topic", "describe transactional-id loader"])
        blocked = self.console.call("GET", "topics/orders/records", None, basic(user))["blocked"]
        self.assertEqual([each["transactions"] for each in blocked], [["loader"]])

    def test_settings_are_part_of_a_topic_except_in_kafkas_protocol(self):
        """The one difference: Pessoa's clients of every release read settings from the metadata, and Kafka's expect Kafka's rule."""
        self.prepare("see settings")
        for allowed, in_kafka, in_pessoa in (([], False, False), (["describe topic"], False, True), (["write topic"], False, True),
                                             (["describe-configs topic"], True, False),
                                             (["describe topic", "describe-configs topic"], True, True)):
            user, settings, connection = self.user_with(allowed)
            shown = [b"retention.ms" in connection.ask("describe_configs", **SETTINGS).get("name", []),
                     b"retention.ms" in self.run_command("topic", "describe", "orders", "--output", "json",
                                                         "--client-settings", settings).out,
                     self.console.request("GET", "topics/orders", None, basic(user)).status == 200]
            self.assertEqual(shown, [in_kafka, in_pessoa, in_pessoa], allowed)


if __name__ == "__main__":
    unittest.main()
