"""Requests that Apache Kafka serves, although few clients send them: unusual values, and requests behind unanswered ones."""
import time
import unittest

from broker import FOREIGN, PATIENCE, Broker
from kafka_batch import TRANSACTIONAL, batch_of, records_in
from kafka_wire import Connection, Request
from queue_client import ACCEPT, Worker, verdicts

LATEST, EARLIEST = -1, -2
TOPIC, BROKER, CLIENT_METRICS, GROUP = 2, 4, 16, 32
DELETE = 1
APPEND_TIME = 0x08
ROUNDS = 20
RECORD = [(None, b"value")]


class Requests(Broker):
    def setUp(self):
        super().setUp()
        self.orders = self.topic("orders")
        self.connection = self.enterContext(Connection(self.kafka))
        self.until_served(self.list_offsets(LATEST))

    def ask(self, request):
        return self.connection.ask_at_once(request)[0]

    def served(self, *requests):
        """Sends them at once, and returns the last answer."""
        answers = self.connection.ask_at_once(*requests)
        for answer in answers:
            self.assertFalse(any(answer["error_code"]), answer)
        return answers[-1]

    def until_served(self, request):
        deadline = time.monotonic() + PATIENCE
        while any((answer := self.ask(request))["error_code"]):
            self.assertLess(time.monotonic(), deadline, answer)
            time.sleep(0.05)
        return answer

    def produce(self, batch=None, version=9, **values):
        return Request("produce", version, **{"name": self.orders, "acks": -1, "timeout_ms": 1000 * PATIENCE,
                                              "records": batch or batch_of(RECORD), **values})

    def list_offsets(self, timestamp, **values):
        return Request("list_offsets", 6, name=self.orders, timestamp=timestamp, **values)

    def fetch(self, version=11, **values):
        return Request("fetch", version, topic=self.orders, partition_max_bytes=1 << 20, forgotten_topics_data=[], **values)

    def open_transaction(self):
        """It has one record. Returns its producer's id and epoch."""
        name = self.name("till")
        self.until_served(Request("find_coordinator", 3, key=name, key_type=1))
        producer = self.until_served(Request("init_producer_id", 4, transactional_id=name, transaction_timeout_ms=600_000))
        producer = {field: producer[field][0] for field in ("producer_id", "producer_epoch")}
        self.until_served(Request("add_partitions_to_txn", 3, transactional_id=name, name=self.orders, partitions=0, **producer))
        self.served(self.produce(batch_of(RECORD, TRANSACTIONAL, (*producer.values(), 0)), transactional_id=name))
        return producer


class UnusualValues(Requests):
    def test_offsets_are_listed_for_any_replica_id(self):
        self.served(self.produce())
        for replica in 0, 1, 7, -2:
            self.assertEqual([self.served(self.list_offsets(at, replica_id=replica))["offset"] for at in (EARLIEST, LATEST)], [[0], [1]])

    def test_the_end_of_an_epoch_is_told_for_any_replica_id(self):
        self.served(self.produce())
        epoch, = self.served(self.list_offsets(LATEST))["leader_epoch"]
        answer = self.served(Request("offset_for_leader_epoch", 3, replica_id=0, topic=self.orders, leader_epoch=epoch))
        self.assertEqual(answer["end_offset"], [1])

    def test_a_fetch_session_outlasts_a_change_of_version_and_isolation(self):
        if not FOREIGN:
            self.ok("topic", "isolation", self.orders, "--as-asked")
        self.open_transaction()
        session, = self.served(self.fetch(session_epoch=0, isolation_level=1))["session_id"]
        for epoch in range(1, 6):  # the partition turns idle
            self.assertNotIn("records", self.served(self.fetch(session_id=session, session_epoch=epoch, isolation_level=1, topics=[])))
        answer = self.served(self.fetch(10, session_id=session, session_epoch=6, isolation_level=0, topics=[]))
        self.assertEqual(len(records_in(*answer["records"])), 1)

    def test_a_producers_mark_of_append_time_is_removed(self):
        self.served(self.produce(batch_of(RECORD, APPEND_TIME)))
        stored, = self.served(self.fetch())["records"]
        self.assertEqual((stored[22] & APPEND_TIME, records_in(stored)[0].value), (0, b"value"))
        self.assertEqual(self.ask(self.produce(batch_of(RECORD, APPEND_TIME)[:-2] + b"x\0"))["error_code"], [2], "the checksum counts")

    def test_every_negative_producer_id_means_none(self):
        batch = batch_of(RECORD, producer=(-2, -1, -1))
        self.assertEqual([self.served(self.produce(batch))["base_offset"] for _ in range(2)], [[0], [1]])

    def test_a_producer_id_is_given_whatever_the_old_one_was(self):
        self.until_served(Request("init_producer_id", 4))
        self.assertGreaterEqual(self.served(Request("init_producer_id", 4, producer_id=-2, producer_epoch=0))["producer_id"], [0])

    def test_an_abort_may_have_a_newer_epoch_and_may_be_repeated(self):
        producer = self.open_transaction()
        producer["producer_epoch"] += 1
        abort = Request("write_txn_markers", 1, name=self.orders, partition_indexes=0, coordinator_epoch=1000, **producer)
        self.served(abort)
        self.assertEqual(self.served(self.list_offsets(LATEST, isolation_level=1))["offset"], [2])
        self.served(abort)

    def test_a_quota_that_is_not_there_can_be_removed(self):
        for entity, name, key in ("user", "app", "request_percentage"), ("ip", "127.0.0.1", "connection_creation_rate"):
            self.served(Request("alter_client_quotas", entity_type=entity, entity_name=name, key=key, remove=True))

    def test_a_setting_that_is_not_there_can_be_deleted(self):
        for kind, resource, name in ((BROKER, "", "log.retention.ms"), (CLIENT_METRICS, "all", "interval.ms"),
                                     (GROUP, self.name("billing"), "consumer.session.timeout.ms")):
            with self.subTest(name=name):
                self.served(Request("incremental_alter_configs", resource_type=kind, resource_name=resource, name=name,
                                    config_operation=DELETE))
        broker, = self.ask(Request("metadata", topics=[]))["node_id"][:1]
        self.served(Request("alter_configs", resource_type=BROKER, resource_name=str(broker), configs=[]))

    def test_settings_of_client_metrics_can_be_described(self):
        self.served(Request("describe_configs", resource_type=CLIENT_METRICS, resource_name="none", configuration_keys=None))

    def test_a_partition_may_be_named_twice_in_acknowledgements(self):
        queue = self.name("mail")
        self.served(Request("incremental_alter_configs", resource_type=GROUP, resource_name=queue, name="share.auto.offset.reset",
                            value="earliest"))
        self.served(self.produce(batch_of(RECORD * 2)))
        worker = Worker(self.connection, queue, self.served(Request("metadata", name=self.orders))["topic_id"][0])
        self.until_served(Request("find_coordinator", 3, key=queue))
        self.until_served(Request("share_group_heartbeat", **worker.names, subscribed_topic_names=self.orders))
        worker.take(2)
        parts = [{"acknowledgement_batches": verdicts(ACCEPT, [offset])} for offset in (0, 1)]
        self.assertFalse(any(worker.ask("share_acknowledge", partitions=parts)["error_code"]))


class BehindUnansweredRequests(Requests):
    def test_offsets_follow_writes_and_deletions(self):
        for end in range(1, ROUNDS + 1):
            self.assertEqual(self.served(self.produce(), self.list_offsets(LATEST))["offset"], [end])
            deletion = Request("delete_records", name=self.orders, offset=end, timeout_ms=1000 * PATIENCE)
            self.assertEqual(self.served(deletion, self.list_offsets(EARLIEST))["offset"], [end])

    def test_a_fetch_has_the_records_of_all_earlier_writes(self):
        answer = self.served(*[self.produce()] * ROUNDS, self.fetch())
        self.assertEqual(len(records_in(*answer["records"])), ROUNDS)

    def test_a_deletion_reaches_the_record_before_it(self):
        deletion = Request("delete_records", name=self.orders, offset=1, timeout_ms=1000 * PATIENCE)
        self.assertEqual(self.served(self.produce(), deletion)["low_watermark"], [1])

    def test_the_last_of_several_commits_is_read(self):
        group = {"group_id": self.name("billing"), "name": self.orders}
        self.until_served(Request("find_coordinator", 3, key=group["group_id"]))
        commits = [Request("offset_commit", 7, **group, generation_id=-1, committed_offset=offset) for offset in range(ROUNDS)]
        self.until_served(commits[0])
        self.assertEqual(self.served(*commits, Request("offset_fetch", 5, **group, partition_indexes=0))["committed_offset"], [ROUNDS - 1])

    def test_a_topic_is_there_for_the_change_behind_its_creation(self):
        name = self.name("new")
        self.served(Request("create_topics", name=name, num_partitions=1, replication_factor=1, assignments=[], configs=[],
                            timeout_ms=1000 * PATIENCE),
                    Request("incremental_alter_configs", resource_type=TOPIC, resource_name=name, name="retention.ms", value="60000"))

    def test_fetches_of_a_session_take_turns(self):
        session, = self.served(self.fetch(session_epoch=0))["session_id"]
        self.served(*(self.fetch(session_id=session, session_epoch=epoch, min_bytes=1, max_wait_ms=20) for epoch in (1, 2, 3)))


class WithLittleMemory(Requests):
    flags = ("--memory-budget", "32MiB")

    def test_writes_that_wait_for_a_rebalance_hold_no_memory(self):
        group = self.name("billing")
        join = Request("join_group", 1, group_id=group, session_timeout_ms=600_000, rebalance_timeout_ms=600_000,
                       protocol_type="consumer", name="range", metadata=b"")
        self.until_served(Request("find_coordinator", 3, key=group))
        self.until_served(join)  # this member never joins again, so the others wait
        large = self.produce(batch_of([(None, bytes(900_000))]))
        for _ in range(50):
            waiting = self.enterContext(Connection(self.kafka))
            waiting.ask("api_versions", 0)
            waiting.stream.sendall(join.frame + large.frame[:10_000])
        self.ask(Request("api_versions", 0))
        self.served(large)


if __name__ == "__main__":
    unittest.main(verbosity=2)
