"""Every API of Kafka's protocol, in its oldest and newest version: anonymous, without rights, without each right, and with all."""
import struct
import unittest

from kafka_wire import VERSIONS, Connection
from queue_client import ACCEPT, Worker
from secured_world import SecuredWorld

DENIALS = {29, 30, 31, 53}
RESOURCES = {"T": ["--topic", "orders"], "G": ["--group", "billing"], "X": ["--transactional-id", "ledger"], "C": ["--cluster"],
             "Q": ["--group", "mail"], "D": ["--topic", "dead"]}
VALUES: dict[str, object] = {
    "name": "orders", "topic": "orders", "topic_names": "orders", "resource_name": "orders", "subscribed_topic_names": "orders",
    "resource_type": 2, "acks": 1, "num_partitions": 1, "replication_factor": 1, "assignments": [], "configs": [],
    "configuration_keys": None, "timeout_ms": 100, "transactional_id": "ledger", "transactional_ids": "ledger",
    "validate_only": True,
    **dict.fromkeys(("group_id", "group_ids", "groups", "groups_names", "key", "coordinator_keys"), "billing")}
QUEUE_VALUES = {"group_id": "mail", "group_ids": "mail", "topic_name": "orders", "member_id": "worker", "max_records": 1,
                "acknowledge_types": ACCEPT, "forgotten_topics_data": []}
QUEUE_SETTINGS = {"resource_type": 32, "resource_name": "mail", "configuration_keys": None}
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
    # These two come first: for a queue with members they say nothing about topics.
    "delete_share_group_offsets": "delete Q, read T", "alter_share_group_offsets": "read Q, read T",
    "share_group_heartbeat": "read Q, describe T", **dict.fromkeys(("share_fetch", "share_acknowledge"), "read Q, read T"),
    **dict.fromkeys(("share_group_describe", "describe_share_group_offsets"), "describe Q, describe T"),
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

    def change(self, verb, *rights):
        for operation, resource in map(str.split, rights):
            self.ok("acl", verb, "app", operation, *RESOURCES[resource])

    def assert_needed(self, rights, is_denied):
        """The user "app" has no rights before and afterwards."""
        self.assertEqual(is_denied(), {bool(rights)})
        self.change("add", *rights)
        self.assertEqual(is_denied(), {False})
        for right in rights:
            self.change("remove", right)
            self.assertEqual(is_denied(), {True}, right)
            self.change("add", right)
        self.change("remove", *rights)

    def queue_worker(self, user):
        """Of a queue that begins at the first of three records."""
        root = self.connect("root")
        self.ok("produce", "orders", "-p", "0", stdin=b"a\nb\nc\n")
        self.assertEqual(root.ask("incremental_alter_configs", **QUEUE_SETTINGS, name="share.auto.offset.reset",
                                  value="earliest")["error_code"], [0])
        return Worker(self.connect(user), "mail", root.ask("metadata", **VALUES)["topic_id"][0])

    def test_every_api_has_its_rights(self):
        self.assertEqual(set(ROWS) | BEFORE_LOGIN, set(VERSIONS))
        root = self.connect("root")
        root.ask("find_coordinator", **VALUES)
        topic_id = root.ask("metadata", **VALUES)["topic_id"][0]
        self.only.until(lambda: root.ask("alter_share_group_offsets", **QUEUE_VALUES)["error_code"] == [0, 0])

        for api in sorted(ROWS, key="delete_topics".__eq__):
            app = self.connect("app")
            values = {**VALUES, "records": TRANSACTIONAL_BATCH, **({"topic_id": topic_id} if api == "fetch" else {})}
            if api.startswith("share_") or "_share_" in api:
                values |= {**QUEUE_VALUES, "topic_id": topic_id}

            def is_denied(version):
                session = {}
                if api == "share_acknowledge":
                    app.ask("share_fetch", **values)
                    session = {"share_session_epoch": 1}
                if api == "share_group_describe":  # it names topics only as those of members
                    root.ask("share_group_heartbeat", **values)
                return bool(DENIALS & set(app.ask(api, version, **values, **session)["error_code"]))

            with self.subTest(api=api):
                with Connection(self.only.kafka, self.context) as anonymous:
                    self.assertIsNone(anonymous.ask(api, **values))
                self.assert_needed([right for right in ROWS[api].split(", ") if right],
                                   lambda: set(map(is_denied, (OLDEST.get(api, VERSIONS[api][0]), VERSIONS[api][1]))))

    def test_a_worker_needs_its_rights_at_each_request(self):
        worker = self.queue_worker("app")
        self.change("add", "read Q", "read T")
        worker.take(1)
        for right, denial in ("read T", 29), ("read Q", 30):
            self.change("remove", right)
            for topics in [], [{}]:  # the session remembers the partition
                answer = worker.ask("share_fetch", topics=topics, max_wait_ms=100)
                self.assertEqual((max(answer["error_code"]), any(answer.get("records", []))), (denial, False), (right, topics))
            self.assertEqual(worker.acknowledge(ACCEPT, 0), denial)
            self.change("add", right)
        self.assertEqual(self.connect("root").ask("describe_share_group_offsets", group_id="mail", topics=None)["start_offset"], [0])
        self.assertEqual([job[:2] for job in worker.take(2)], [(1, 1), (2, 1)])
        self.assertEqual(worker.acknowledge(ACCEPT, 0, 1, 2), 0)

    def test_a_queue_hides_topics_that_may_not_be_described(self):
        self.queue_worker("root").take(1)
        app = self.connect("app")
        self.change("add", "describe Q")
        self.assertNotIn("topic_name", app.ask("describe_share_group_offsets", group_id="mail", topics=None))
        self.change("add", "describe T")
        self.assertEqual(app.ask("describe_share_group_offsets", group_id="mail", topics=None)["topic_name"], [b"orders"])

    def test_settings_of_a_queue_and_its_dead_letters_have_their_rights(self):
        self.queue_worker("root").take(1)
        self.ok("topic", "create", "dead")
        app = self.connect("app")
        incremental, all_three = "incremental_alter_configs", "alter-configs Q, write D, read T"
        for api, name, value, rights in (("describe_configs", "", "", "describe-configs Q"),
                                         ("alter_configs", "share.order", "key", "alter-configs Q"),
                                         (incremental, "share.order", "none", "alter-configs Q"),
                                         ("alter_configs", "errors.deadletterqueue.topic.name", "dead", all_three),
                                         (incremental, "errors.deadletterqueue.topic.name", "dead", all_three),
                                         (incremental, "errors.deadletterqueue.copy.record.enable", "true", all_three)):
            with self.subTest(api=api, name=name):
                def is_denied():
                    code, = app.ask(api, **QUEUE_SETTINGS, name=name, value=value)["error_code"]
                    self.assertIn(code, DENIALS | {0})
                    return {code != 0}
                self.assert_needed(rights.split(", "), is_denied)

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
