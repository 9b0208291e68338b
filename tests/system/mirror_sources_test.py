"""`pessoa mirror` with sources that differ from a plain Kafka: a provider's topics, older versions, and buckets that are down."""
import os
import signal
import time
import unittest

from confluent_kafka import TopicPartition
from mirror_world import MirrorWorld
from tier import long_test
from world import suspend

# The newest versions that Redpanda offered at the end of 2024. The node refuses later ones.
REDPANDA = "Fetch=11,Metadata=8,ListOffsets=4,OffsetFetch=7,FindCoordinator=3,ListGroups=3,DescribeAcls=1"
EVICTED = ("-c", "local.retention.ms=1", "-c", "segment.bytes=16KiB")


class Sources(MirrorWorld):
    def restart_source(self, *flags):
        self.source.end()
        self.source = self.start_node("source", *flags, like=self.source)

    def join(self, group, topic):
        """Returns a member at the source that has committed its first record."""
        member = self.consumer(self.source, group)
        member.subscribe([topic])
        self.until(lambda: member.poll(0.1) is not None or member.assignment(), "the member has joined")
        member.commit(offsets=[TopicPartition(topic, 0, 1)], asynchronous=False)
        return member

    def test_the_canary_of_amazon_msk_does_not_prevent_the_promotion(self):
        for topic in "orders", "__orders", "__amazon_msk_canary":
            self.at_source("produce", topic, "--create", stdin=b"one\n")
        self.join("amazon.msk.canary.group.broker-1", "__amazon_msk_canary")
        self.mirror()
        self.until_copied("orders", "__orders")
        promoted = self.ok(*self.promotion("--timeout", "10s", "--output", "json")).json()
        self.assertEqual(promoted["topics"], ["__orders", "orders"])
        self.assertEqual(self.ends("__amazon_msk_canary"), [])

    def test_a_source_with_the_versions_of_redpanda_is_copied_and_promoted(self):
        self.restart_source("--kafka-api-max", REDPANDA)
        self.at_source("topic", "create", "money", "-p", "2")
        producer = self.transactional("writer")
        mirror = self.mirror()
        for number in range(6):
            producer.begin_transaction()
            self.write("money", 3, number % 2, producer)
            producer.abort_transaction() if number % 3 == 1 else producer.commit_transaction()
            self.until_copied("money")
        self.assertEqual(mirror.stop(), 0, mirror.log())
        self.at_source("topic", "alter", "money", "--partitions", "3", "-c", "retention.ms=123456789")
        self.write("money", 2, 2)
        member = self.join("billing", "money")
        self.fails(3, "group 'billing' still has members", *self.promotion("--timeout", "5s"))
        member.unsubscribe()
        member.poll(0.1)
        self.ok(*self.promotion())
        self.assert_equal_records("money")
        self.assertEqual((self.committed("billing")["money", 0], self.described("money")["config"]["retention.ms"]), (1, "123456789"))
        self.ok("produce", "money", stdin=b"own\n")

    @long_test
    def test_without_topic_ids_the_records_tell_a_topic_that_was_created_again(self):
        self.restart_source("--kafka-api-max", REDPANDA)
        for topic in "idle", "busy":
            self.at_source("topic", "create", topic, "-p", "1")
            self.write(topic, 5)
        first = self.mirror()
        self.until_copied("idle", "busy")
        self.assertEqual(first.stop(), 0, first.log())
        mirror = self.mirror()
        self.write("busy", 5)
        self.until_copied("busy")
        copies = {topic: self.records(self.node, topic) for topic in ("idle", "busy")}
        # Its waiting fetch is answered before the deletion, so it gets no error, and the new topic has the same leader epoch.
        suspend(mirror.process)
        time.sleep(1)
        for topic in copies:
            self.at_source("topic", "delete", topic, "--yes")
            self.at_source("topic", "create", topic, "-p", "1", "-c", "retention.ms=123456789")
            for _ in range(4):
                self.write(topic, 5)
        mirror.process.send_signal(signal.SIGCONT)
        for topic in copies:
            self.until_state(topic, "stopped", "created again: it has other records")
        self.fails(3, "created again.*nothing was promoted", *self.promotion())
        for topic, records in copies.items():
            self.assertEqual(self.records(self.node, topic), records)
            self.assertNotEqual(self.described(topic)["config"]["retention.ms"], "123456789")

    @long_test
    def test_a_copy_goes_on_when_its_source_gains_topic_ids(self):
        self.restart_source("--kafka-api-max", REDPANDA.replace("Metadata=8", "Metadata=7"))
        self.at_source("produce", "orders", "--create", stdin=b"before\n")
        mirror = self.mirror()
        self.until_copied("orders")
        self.assertEqual(mirror.stop(), 0, mirror.log())
        self.restart_source()
        self.at_source("produce", "orders", stdin=b"after\n")
        self.ok(*self.promotion())
        self.assert_equal_records("orders")

    def test_a_source_that_is_too_old_is_refused_with_all_that_it_lacks(self):
        self.restart_source("--kafka-api-max", "Fetch=6,Metadata=5")
        self.fails(1, r"Fetch in a version from 11 to 16 \(only 4 to 6\), or Metadata .*\(only 0 to 5\)(.|\n)*MirrorMaker",
                   "mirror", "run", "--from", self.source.kafka)

    def until_evicted(self, topic, node):
        self.until(lambda: all(each.get("localStart") == each["logEnd"] for each in self.described(topic, node)["partitions"]), "eviction")

    def write_idle_and_live_topics(self):
        """Each of the eight checking threads once waited 5 s for each of six partitions."""
        self.at_source("topic", "create", "idle", "-p", "48", *EVICTED)
        self.at_source("topic", "create", "live", "-p", "1", "-c", "remote.storage.enable=false")
        self.at_source("produce", "idle", "-f", "%p %v\n", stdin=b"".join(b"%d old\n" % number for number in range(48)))
        self.write("live", 1)
        mirror = self.mirror()
        self.until_copied("idle", "live")
        return mirror

    def assert_live_topic_is_copied_during_the_outage(self):
        self.write("live", 1)
        self.mirror()
        began = time.monotonic()
        self.until_copied("live")
        self.assertLess(time.monotonic() - began, 15)

    def bucket_flags(self):
        os.makedirs(self.path("store"), exist_ok=True)
        return "--bucket", self.path("store", "bucket"), "--bucket-interval", "200ms"

    def test_an_outage_of_the_sources_bucket_holds_up_only_the_topics_in_it(self):
        flags = self.bucket_flags()
        self.restart_source(*flags)
        self.write_idle_and_live_topics().stop()
        self.until_evicted("idle", self.source)
        os.rename(self.path("store"), self.path("away"))
        self.restart_source(*flags)
        self.assert_live_topic_is_copied_during_the_outage()
        self.until(lambda: any("check its bucket" in one["reason"] for one in self.status()["partitions"]), "the reason")
        os.rename(self.path("away"), self.path("store"))
        self.write("idle", 1, 47)
        self.until_copied("idle")

    @long_test
    def test_an_outage_of_the_destinations_bucket_holds_up_only_the_topics_in_it(self):
        flags = self.bucket_flags()
        self.node = self.start_node("destination", *flags)
        self.env["PESSOA_BOOTSTRAP"] = self.node.rpc
        self.write_idle_and_live_topics().stop()
        self.ok("topic", "alter", "idle", "-c", "local.retention.ms=1")
        self.until_evicted("idle", self.node)
        os.rename(self.path("store"), self.path("away"))
        self.node.end()
        self.node = self.start_node("destination", *flags, like=self.node)
        self.assert_live_topic_is_copied_during_the_outage()


if __name__ == "__main__":
    unittest.main(verbosity=2)
