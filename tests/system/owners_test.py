"""Owned topics refuse other writers, and committed-only topics hide uncommitted records from Kafka's clients."""
import subprocess
import threading
import unittest

import confluent_kafka
import kafka
from bucket_command_world import BucketCommandWorld
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic
from evicted_world import EvictedWorld
from mirror_world import MirrorWorld
from rack_world import RackWorld
from secured_world import SecuredWorld
from stream_world import StreamWorld
from world import BINARY, PATIENCE


class Clients:
    def transactor(self, node, name="app"):
        producer = confluent_kafka.Producer({"bootstrap.servers": node.kafka, "transactional.id": name, "log_level": 0, "linger.ms": 0})
        producer.init_transactions(PATIENCE)
        return producer

    def transact(self, producer, topic, values, ending=None):
        """`ending` is "commit", "abort", or None to leave it open."""
        producer.begin_transaction()
        for value in values:
            producer.produce(topic, value)
        producer.flush(PATIENCE)
        if ending:
            getattr(producer, ending + "_transaction")(PATIENCE)

    def read_with_kafka_python(self, node, topic, end):
        """With its defaults, until its position is `end`."""
        consumer = kafka.KafkaConsumer(bootstrap_servers=node.kafka, auto_offset_reset="earliest")
        self.addCleanup(consumer.close)
        at, values = kafka.TopicPartition(topic, 0), []
        consumer.assign([at])

        def has_all():
            values.extend(record.value for record in consumer.poll(50).get(at, []))
            return consumer.position(at) >= end

        self.until(has_all, f"kafka-python reaches offset {end}")
        return values

    def read_uncommitted(self, node, topic, end, **settings):
        """With librdkafka, until it reports the end of the partition."""
        consumer = confluent_kafka.Consumer({"bootstrap.servers": node.kafka, "group.id": "unused", "enable.partition.eof": True,
                                             "isolation.level": "read_uncommitted", "check.crcs": True, "log_level": 0, **settings})
        self.addCleanup(consumer.close)
        consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
        values = []
        while (record := consumer.poll(PATIENCE)).error() is None:
            values.append(record.value())
        self.assertEqual((record.error().code(), record.offset()), (confluent_kafka.KafkaError._PARTITION_EOF, end))
        return values

    def ownership(self, topic, *flags):
        shown = self.ok("topic", "describe", topic, "--output", "json", *flags).json()
        return shown.get("owner"), shown["committedOnly"]

    def end_of(self, topic):
        return self.ok("topic", "describe", topic, "--output", "json").json()["partitions"][0]["highWatermark"]


class Isolation(Clients, StreamWorld):
    def test_kafka_python_does_not_read_the_rows_of_a_failed_atomic_load(self):
        load = subprocess.Popen([BINARY, "produce", "orders", "--create", "--atomic", "-f", "json"], stdin=subprocess.PIPE,
                                stderr=subprocess.DEVNULL, env=self.env)
        self.addCleanup(load.kill)
        load.stdin.write(b'{"value":"lost"}\n' * 3)
        load.stdin.flush()
        self.until(lambda: self.run_command("consume", "orders", "--uncommitted", "-o", "start", "-e").out.count(b"lost") == 3, "its rows")
        load.communicate(b"no JSON\n", PATIENCE)
        self.assertNotEqual(load.returncode, 0)
        self.until(lambda: self.end_of("orders") == 4, "the marker")
        self.assertEqual(self.read_with_kafka_python(self.node, "orders", 4), [])
        self.produce("orders", ["kept"], "--atomic")
        self.assertEqual(self.read_with_kafka_python(self.node, "orders", 6), [b"kept"])
        self.assertEqual(self.ok("consume", "orders", "--uncommitted", "-o", "start", "-e").out.split(), [b"lost"] * 3 + [b"kept"])

    def test_kafka_python_passes_an_aborted_batch_that_fills_its_first_fetch(self):
        self.ok("topic", "create", "orders")
        producer = self.transactor(self.node)
        self.transact(producer, "orders", [b"x" * 600_000] * 2, "abort")
        self.transact(producer, "orders", [b"kept"], "commit")
        self.assertEqual(self.read_with_kafka_python(self.node, "orders", 5), [b"kept"])

    def test_kafka_python_waits_behind_a_first_aborted_record_for_an_open_transaction(self):
        self.ok("topic", "create", "orders")
        failing, slow = self.transactor(self.node), self.transactor(self.node, "slow")
        self.transact(failing, "orders", [b"aborted"])
        self.transact(slow, "orders", [b"kept"])
        failing.abort_transaction(PATIENCE)
        commit = threading.Timer(1, slow.commit_transaction, [PATIENCE])  # a reader that begins later passes too
        commit.start()
        self.addCleanup(commit.join)
        self.assertEqual(self.read_with_kafka_python(self.node, "orders", 4), [b"kept"])

    def test_readers_pass_long_aborted_ranges_and_wait_for_open_transactions(self):
        self.ok("topic", "create", "orders")
        producer = self.transactor(self.node)
        self.transact(producer, "orders", [b"first"], "commit")
        self.transact(producer, "orders", [b"x" * 300_000] * 40, "abort")  # more than eleven responses
        self.transact(producer, "orders", [b"second"], "commit")
        self.transact(producer, "orders", [b"open"])
        self.produce("orders", ["behind"])
        self.assertEqual(self.read_with_kafka_python(self.node, "orders", 45), [b"first", b"second"])
        producer.abort_transaction(PATIENCE)
        self.until(lambda: self.end_of("orders") == 48, "the marker")
        wanted = [b"first", b"second", b"behind"]
        self.assertEqual(self.read_with_kafka_python(self.node, "orders", 48), wanted)
        self.assertEqual(self.read_uncommitted(self.node, "orders", 48), wanted)

    def test_kafkas_topics_keep_kafkas_rule_and_the_command_changes_either(self):
        admin = AdminClient({"bootstrap.servers": self.node.kafka})
        admin.create_topics([NewTopic("theirs", 1, 1)])["theirs"].result(PATIENCE)
        self.ok("topic", "create", "ours")
        producer = self.transactor(self.node)
        for topic in "theirs", "ours":
            self.transact(producer, topic, [b"aborted"], "abort")
            self.until(lambda topic=topic: self.end_of(topic) == 2, "the marker")
        self.assertEqual([self.read_uncommitted(self.node, topic, 2) for topic in ("theirs", "ours")], [[b"aborted"], []])
        self.ok("topic", "isolation", "theirs", "--committed")
        self.ok("topic", "isolation", "ours", "--as-asked")
        self.assertEqual([self.read_uncommitted(self.node, topic, 2) for topic in ("theirs", "ours")], [[], [b"aborted"]])

    def test_a_queue_runs_no_aborted_job_whatever_its_setting(self):
        self.ok("topic", "create", "jobs")
        self.transact(self.transactor(self.node), "jobs", [b"aborted"], "abort")
        self.produce("jobs", ["kept"])
        self.ok("queue", "create", "mail", "--from", "jobs", "-c", "share.isolation.level=read_uncommitted")
        self.assertEqual(self.ok("queue", "work", "mail", "-e", "--", "cat").out, b"kept")

    def test_a_querys_output_becomes_committed_only_unless_another_owns_it(self):
        self.produce("orders", [{"n": 1}], "--create")
        for topic in "copies", "taken":
            self.ok("topic", "create", topic)
        self.ok("topic", "isolation", "copies", "--as-asked")
        self.ok("topic", "owner", "taken", "--source", "shop")
        self.spawn([BINARY, "sql", "INSERT INTO copies SELECT n FROM orders"])
        self.read("copies", 1)
        self.assertEqual(self.ownership("copies"), (None, True))
        self.fails(1, "belongs to source shop", "sql", "INSERT INTO taken SELECT n FROM orders")
        self.ok("topic", "owner", "taken", "--query", "sql-taken")
        self.spawn([BINARY, "sql", "INSERT INTO taken SELECT n FROM orders"])
        self.assertEqual((len(self.read("taken", 1)), self.ownership("taken")), (1, ("query sql-taken", True)))


class Strangers(Clients, StreamWorld):
    def setUp(self):
        super().setUp()
        self.ok("topic", "create", "orders", "-c", "index.keys=true")
        self.ok("topic", "owner", "orders", "--source", "shop")

    def test_every_other_writer_is_refused_with_the_way_on(self):
        way_on = "belongs to source shop.*pessoa topic owner orders --clear"
        for flags in (), ("--atomic",), ("--if-absent",):
            self.fails(1, way_on, "produce", "orders", "-k", "1", *flags, stdin=b"stranger\n")
        python = kafka.KafkaProducer(bootstrap_servers=self.node.kafka)
        self.addCleanup(python.close)
        with self.assertRaises(kafka.errors.PolicyViolationError):
            python.send("orders", b"stranger", b"1").get(PATIENCE)
        for rival in "connect.shops.0", "connect.shop.eu.0":
            with self.assertRaises(confluent_kafka.KafkaException):
                self.transact(self.transactor(self.node, rival), "orders", [b"stranger"], "commit")
        self.assertRegex(self.node.errors(), way_on)
        self.assertEqual(self.ok("consume", "orders", "--uncommitted", "-o", "start", "-e").out, b"")

        self.ok("produce", "orders", "-k", "1", "--atomic", "--transactional-id", "connect.shop.0", stdin=b"owner\n")
        self.ok("topic", "truncate", "orders", "--yes")
        self.ok("topic", "owner", "orders", "--clear")
        self.ok("produce", "orders", "-k", "1", stdin=b"anybody\n")
        self.assertEqual(self.read("orders", 1), [("1", "anybody")])

    def test_a_queue_sends_no_dead_letters_there(self):
        self.produce("jobs", ["job"], "--create")
        refused = self.run_command("queue", "create", "mail", "--from", "jobs", "-c", "errors.deadletterqueue.topic.name=orders")
        self.assertNotEqual(refused.status, 0, refused)
        self.assertIn(b"belongs to source shop", refused.err)

    def test_settings_neither_show_nor_drop_the_owner_and_a_copy_has_none(self):
        admin = AdminClient({"bootstrap.servers": self.node.kafka})
        [settings] = admin.describe_configs([ConfigResource("topic", "orders")]).values()
        self.assertEqual([name for name in settings.result(PATIENCE) if "owner" in name or "committed" in name], [])
        [altered] = admin.alter_configs([ConfigResource("topic", "orders", {"retention.ms": "5000"})]).values()
        altered.result(PATIENCE)
        self.assertEqual(self.ok("topic", "owner", "orders").out, b"source shop\n")
        self.assertIn(b"owner     source shop", self.ok("topic", "describe", "orders").out)
        self.fails(1, "orders --clear", "topic", "isolation", "orders", "--as-asked")
        self.fails(2, "is no owner", "topic", "owner", "orders", "--source", "a b")
        self.ok("topic", "copy", "orders", "copy")
        self.assertEqual(self.ownership("copy"), (None, True))


class Followers(Clients, RackWorld):
    def test_a_follower_hides_aborted_records(self):
        self.start_racks()
        self.topic_led_by_east("orders")
        producer = self.transactor(self.east)
        self.transact(producer, "orders", [b"x" * 100_000], "abort")
        self.transact(producer, "orders", [b"y" * 100_000], "commit")
        self.until(lambda: self.end_of("orders") == 4, "the marker")
        before = self.bytes_out()
        self.assertEqual(self.read_uncommitted(self.east, "orders", 4, **{"client.rack": "west"}), [b"y" * 100_000])
        self.assertGreater(self.share_of(self.west, before), 0.9)


class Evicted(Clients, EvictedWorld):
    def test_aborted_records_in_the_bucket_stay_hidden(self):
        self.start_with_bucket()
        self.create("orders")
        producer = self.transactor(self.nodes[0])
        self.transact(producer, "orders", [b"aborted"], "abort")
        self.transact(producer, "orders", [b"kept"], "commit")
        self.until(lambda: self.end_of("orders") == 4, "the marker")
        self.await_eviction("orders")
        self.assertEqual(self.read_with_kafka_python(self.nodes[0], "orders", 4), [b"kept"])


class Travels(Clients):
    WANTED = [("source shop", True), (None, True), (None, False)]

    def make_three(self, *flags):
        for topic in "owned", "committed", "plain":
            self.ok("produce", topic, "--create", *flags, stdin=b"1\n")
        self.ok("topic", "owner", "owned", "--source", "shop", *flags)
        self.ok("topic", "isolation", "plain", "--as-asked", *flags)

    def all_three(self):
        return [self.ownership(topic) for topic in ("owned", "committed", "plain")]


class Restores(Travels, BucketCommandWorld):
    def test_a_backup_and_the_bucket_keep_owner_and_isolation(self):
        self.start(self.path("first"))
        self.make_three()
        self.ok("backup", self.path("backup"))
        self.start(self.path("second"), *self.bucket_flags())
        self.ok("restore", self.path("backup"))
        self.assertEqual(self.all_three(), self.WANTED)
        self.eventually(self.status, lambda status: status["partitions"] and not status["waiting"]
                        and all(partition["uploadedEnd"] == 1 for partition in status["partitions"]))
        self.nodes[-1].end()
        self.start(self.path("third"), *self.bucket_flags())
        self.ok("restore", str(self.bucket))
        self.assertEqual(self.all_three(), self.WANTED)
        self.fails(1, "belongs to source shop", "produce", "owned", stdin=b"2\n")
        self.assertEqual(self.ok("consume", "owned", "-o", "start", "-e").out, b"1\n")


class Mirrors(Travels, MirrorWorld):
    def test_a_mirror_writes_an_owned_topic_and_follows_its_owner(self):
        self.make_three("-b", self.source.rpc)
        mirror = self.mirror()
        self.until_copied("owned", "committed", "plain")
        self.assertEqual(self.all_three(), self.WANTED)
        mirror.stop()
        self.at_source("topic", "owner", "owned", "--clear")
        self.at_source("topic", "isolation", "owned", "--as-asked")
        self.at_source("topic", "owner", "plain", "--query", "totals")
        self.ok(*self.promotion())
        self.assertEqual(self.all_three(), [(None, False), (None, True), ("query totals", True)])


class Rights(SecuredWorld):
    def test_a_writer_cannot_hand_a_topic_over(self):
        self.node()
        self.ok("topic", "create", "orders")
        writer = {"PESSOA_CLIENT_SETTINGS": self.user("writer", "--produce", "orders"), "PESSOA_SECRET_FILE": ""}
        self.fails(5, "'alter'", "topic", "owner", "orders", "--source", "mine", env=writer)
        self.fails(5, "'alter'", "topic", "isolation", "orders", "--as-asked", env=writer)
        self.ok("acl", "add", "writer", "alter", "--topic", "orders")
        self.ok("topic", "owner", "orders", "--source", "mine", env=writer)


if __name__ == "__main__":
    unittest.main()
