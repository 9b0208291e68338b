"""Every API of Kafka's protocol, in its oldest and newest version: anonymous, without rights, without each right, and with all."""
import struct
import unittest

from kafka_wire import VERSIONS, Connection
from secured_world import SecuredWorld

DENIALS = {29, 30, 31, 53}
RESOURCES = {"T": ["--topic", "orders"], "G": ["--group", "billing"], "X": ["--transactional-id", "ledger"], "C": ["--cluster"]}
VALUES = {"name": "orders", "topic": "orders", "topic_names": "orders", "resource_name": "orders", "subscribed_topic_names": "orders",
          "resource_type": 2, "acks": 1, "num_partitions": 1, "replication_factor": 1, "assignments": [], "configs": [],
          "configuration_keys": None, "timeout_ms": 100, "transactional_id": "ledger", "transactional_ids": "ledger",
          "validate_only": True,
          **dict.fromkeys(("group_id", "group_ids", "groups", "groups_names", "key", "coordinator_keys"), "billing")}
BEFORE_LOGIN = {"api_versions", "sasl_handshake", "sasl_authenticate"}
# A header whose transactional bit is set. It is judged before the batch is validated.
TRANSACTIONAL_BATCH = struct.pack(">qiibIh", 0, 49, 0, 2, 0, 0x10) + bytes(38)
ROWS = {
    "produce": "write T, write X", "fetch": "read T", "describe_producers": "read T", "delete_records": "delete T",
    "create_topics": "create T", "delete_topics": "delete T", "create_partitions": "alter T", "describe_configs": "describe-configs T",
    "find_coordinator": "describe G", "describe_groups": "describe G", "consumer_group_describe": "describe G", "delete_groups": "delete G",
    "consumer_group_heartbeat": "read G, describe T", "offset_commit": "read G, read T", "offset_fetch": "describe G, describe T",
    "offset_delete": "delete G, read T", "init_producer_id": "write X", "end_txn": "write X", "add_partitions_to_txn": "write X, write T",
    "add_offsets_to_txn": "write X, read G", "txn_offset_commit": "write X, read G, read T", "describe_transactions": "describe X",
    "list_config_resources": "describe-configs C", "describe_client_quotas": "describe-configs C", "alter_client_quotas": "alter-configs C",
    **dict.fromkeys(("metadata", "list_offsets", "offset_for_leader_epoch", "describe_topic_partitions"), "describe T"),
    **dict.fromkeys(("alter_configs", "incremental_alter_configs"), "alter-configs T"),
    **dict.fromkeys(("join_group", "sync_group", "heartbeat", "leave_group"), "read G"),
    **dict.fromkeys(("describe_acls", "describe_user_scram_credentials", "describe_log_dirs", "describe_quorum",
                     "list_partition_reassignments"), "describe C"),
    **dict.fromkeys(("create_acls", "delete_acls", "alter_user_scram_credentials", "elect_leaders", "alter_partition_reassignments",
                     "unregister_broker", "write_txn_markers"), "alter C"),
    **dict.fromkeys(("describe_cluster", "list_groups", "list_transactions"), ""),
}
OLDEST = {"produce": 3, "describe_log_dirs": 3, "elect_leaders": 1}  # earlier answers cannot say why


class KafkaRights(SecuredWorld):
    def setUp(self):
        super().setUp()
        self.only = self.node()
        self.context = self.tls()
        self.ok("topic", "create", "orders")
        self.user("root", "--admin")
        self.user("app")

    def connect(self, user):
        connection = Connection(self.only.kafka, self.context)
        self.addCleanup(connection.stream.close)
        self.assertEqual(connection.log_in(user)["error_code"], [0])
        return connection

    def test_every_api_has_its_rights(self):
        self.assertEqual(set(ROWS) | BEFORE_LOGIN, set(VERSIONS))
        root = self.connect("root")
        root.ask("find_coordinator", **VALUES)
        topic_id = root.ask("metadata", **VALUES)["topic_id"][0]

        def change(verb, right):
            operation, resource = right.split()
            self.ok("acl", verb, "app", operation, *RESOURCES[resource])

        for api in sorted(ROWS, key="delete_topics".__eq__):
            app = self.connect("app")
            rights = [right for right in ROWS[api].split(", ") if right]
            values = {**VALUES, "records": TRANSACTIONAL_BATCH, **({"topic_id": topic_id} if api == "fetch" else {})}

            def denied():
                versions = (OLDEST.get(api, VERSIONS[api][0]), VERSIONS[api][1])
                return [bool(DENIALS & set(app.ask(api, version, **values)["error_code"])) for version in versions]

            with self.subTest(api=api):
                with Connection(self.only.kafka, self.context) as anonymous:
                    self.assertIsNone(anonymous.ask(api, **values))
                self.assertEqual(denied(), [bool(rights)] * 2)
                for right in rights:
                    change("add", right)
                self.assertEqual(denied(), [False] * 2)
                for right in rights:
                    change("remove", right)
                    self.assertEqual(denied(), [True] * 2, right)
                    change("add", right)
                for right in rights:
                    change("remove", right)

    def test_lists_leave_out_what_is_hidden(self):
        root, app = self.connect("root"), self.connect("app")
        root.ask("find_coordinator", **VALUES)
        root.ask("find_coordinator", **VALUES, key_type=1)
        self.only.until(lambda: root.ask("offset_commit", **VALUES)["error_code"] == [0])
        self.only.until(lambda: root.ask("init_producer_id", **VALUES, transaction_timeout_ms=1000)["error_code"] == [0])
        for api, field, values in (("metadata", "name", {"topics": None}), ("describe_topic_partitions", "name", {"topics": []}),
                                   ("list_groups", "group_id", {"states_filter": [], "types_filter": []}),
                                   ("list_transactions", "transactional_id", {"state_filters": [], "producer_id_filters": []})):
            self.assertEqual((field in root.ask(api, **values), field in app.ask(api, **values)), (True, False), api)
        by_id = app.ask("metadata", name=None, topic_id=root.ask("metadata", **VALUES)["topic_id"][0])
        self.assertEqual((by_id["error_code"], by_id["name"]), ([29], [b""]))
        self.assertEqual(app.ask("metadata", name="absent")["error_code"], [29])
        self.ok("acl", "add", "app", "read", "--group", "billing")
        self.assertNotIn("name", app.ask("offset_fetch", group_id="billing", topics=None))
        self.assertEqual(app.ask("consumer_group_heartbeat", group_id="billing", subscribed_topic_names=None,
                                 subscribed_topic_regex=".*")["error_code"], [29])
        self.ok("acl", "add", "app", "read", "--topic", "orders")
        self.assertEqual(app.ask("metadata", **VALUES, include_topic_authorized_operations=True)["topic_authorized_operations"],
                         [1 << 3 | 1 << 8])
        self.assertNotEqual(app.ask("fetch", 11, **VALUES, replica_id=1)["error_code"], [0, 0])

    def test_a_denial_wins_and_removing_a_rule_keeps_the_others(self):
        self.ok("acl", "add", "*", "write", "--topic", "pay*")
        self.ok("acl", "add", "app", "write", "--topic", "payroll", "--topic", "payments", "--deny", "--host", "10.0.0.0/8")
        self.ok("acl", "remove", "app", "write", "--topic", "payments", "--deny", "--host", "10.0.0.0/8")
        for operation, topic, host, verdict in (("write", "payroll", "10.1.2.3", "denied: by the rule deny"),
                                                ("write", "payroll", "11.0.0.1", "allowed"),
                                                ("describe", "payroll", "10.1.2.3", "allowed"),
                                                ("write", "payments", "10.1.2.3", "allowed"),
                                                ("read", "payroll", "11.0.0.1", "denied: no rule"),
                                                ("write", "pa", "11.0.0.1", "denied: no rule")):
            self.assertIn(verdict, self.run_command("acl", "check", "app", operation, "--topic", topic, "--host", host).out.decode())
        self.fails(2, "nor a network", "acl", "add", "app", "read", "--cluster", "--host", "10.0.0.0/33")
        root = self.connect("root")
        matching = {"resource_type": 2, "resource_name": "payroll", "pattern_type": 2, "operation": 1, "permission_type": 1}
        self.assertEqual(sorted(root.ask("describe_acls", **matching)["resource_name"]), [b"pay", b"payroll"])
        self.assertEqual(root.ask("delete_acls", **{**matching, "permission_type": 2})["resource_name"], [b"payroll"])
        self.assertEqual([rule["name"] for rule in self.ok("acl", "list", "--output", "json").json()], ["pay"])


if __name__ == "__main__":
    unittest.main()
