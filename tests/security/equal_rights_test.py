"""Equal operations need equal rights in Kafka's protocol, in the command, which uses RPC, and in the console's API.

Each operation must pass for a user with only its rights, and fail for each user who has all rights but one of them.
"""
import base64
import struct
import unittest
from typing import NamedTuple, Optional

from console_world import ConsoleWorld
from kafka_batch import batch
from kafka_wire import Connection
from secured_world import SecuredWorld

KAFKA_DENIALS = {29, 30, 31, 53}
EVERYTHING = {"topic": "*", "group": "*", "transactional-id": "*", "cluster": "kafka-cluster"}
TOPIC = {"name": "orders", "timeout_ms": 10_000}
COMMIT: dict[str, object] = {**TOPIC, "group_id": "billing"}
RULE = {"principal": "User:other", "operation": "read", "resource": "topic", "name": "orders"}
RATE = struct.unpack(">q", struct.pack(">d", 1e6))[0]


class Operation(NamedTuple):
    rights: str
    api: str
    values: dict
    command: Optional[str]  # None: there is no such command
    route: str
    body: Optional[dict] = None
    version: Optional[int] = None


OPERATIONS = {
    "produce": Operation("write topic", "produce", {**TOPIC, "acks": 1, "records": batch(b"a", -1, -1, -1)},
                         "produce orders", "POST topics/orders/records", {"value": "a"}, 9),
    "consume": Operation("read topic", "fetch", {"topic": "orders"}, "consume orders -e", "GET topics/orders/records", version=11),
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
    "reset offsets": Operation("read group, read topic", "offset_commit", COMMIT, "group seek billing --to start --topic orders",
                               "PUT groups/billing/offsets", {"to": "start", "topics": ["orders"]}),
    "delete offsets": Operation("delete group, read topic", "offset_delete", COMMIT,
                                "group delete billing --topic orders --yes", "DELETE groups/billing/offsets?topic=orders"),
    "delete a group": Operation("delete group", "delete_groups", {"groups_names": "billing"},
                                "group delete billing --yes", "DELETE groups/billing"),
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
                for operation, resource in map(str.split, rights):
                    self.console.call("POST", "acls", {"principal": name, "permission": permission, "operation": operation,
                                                       "resource": resource, "name": EVERYTHING[resource]}, basic("root"))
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

    def outcomes(self, name, login):
        operation, (user, settings, connection) = OPERATIONS[name], login
        self.prepare(name)
        codes = set(connection.ask(operation.api, operation.version, **operation.values)["error_code"]) - {0}
        found = {"kafka": "denied" if codes & KAFKA_DENIALS else codes or "done"}
        if operation.command:
            self.prepare(name)
            ended = self.run_command(*operation.command.split(), "--client-settings", settings, stdin=b"a\n")
            found["command"] = {0: "done", 5: "denied"}.get(ended.status, ended)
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


if __name__ == "__main__":
    unittest.main()
