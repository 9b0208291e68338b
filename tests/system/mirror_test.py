"""`pessoa mirror` between two clusters: what arrives, also with kills, and the promotion."""
import random
import signal
import threading
import time
import unittest

from mirror_world import MirrorWorld
from world import PATIENCE

SCHEMA = b'{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}'


class Mirror(MirrorWorld):
    def test_an_indexed_copy_gets_new_partitions_and_checks_its_keys_again(self):
        keys = [f"k{number}" for number in range(12)]
        self.at_source("topic", "create", "t", "-p", "1", "-c", "retention.ms=-1", "-c", "index.keys=true")
        self.at_source("produce", "t", "-f", "%k %v\\n", stdin="".join(f"{key} first\n" for key in keys).encode())
        mirror = self.mirror()
        self.until_copied("t")
        self.assertEqual(self.ok("get", "t", "k1").out, b"first\n")
        self.assertEqual(mirror.stop(), 0, mirror.log())
        self.at_source("topic", "alter", "t", "-p", "4", "-c", "index.keys=")
        self.at_source("produce", "t", "-f", "%k %v\\n", stdin="".join(f"{key} second\n" for key in keys).encode())
        self.ok(*self.promotion("--topic", "t"))
        self.assert_equal_records("t")
        self.assertNotIn(b"correct the setting", self.fails(2, "has a key of another partition", "get", "t", "k1").err)

    def test_a_copys_history_may_lack_what_was_trimmed_but_not_for_transactions(self):
        for topic in "trimmed", "money":
            self.at_source("topic", "create", topic, "-p", "1", "-c", "retention.ms=-1", "-c", "index.keys=true")
        self.at_source("produce", "trimmed", "-k", "k", stdin=b"1\n2\n3\n")
        self.trim("trimmed", 1)
        producer = self.transactional("t")
        for commits in True, False, True:
            producer.begin_transaction()
            producer.produce("money", b"x", b"k")
            producer.flush()
            producer.commit_transaction() if commits else producer.abort_transaction()
        self.mirror()
        self.until_copied("trimmed", "money")
        self.assertIn(b"may have removed", self.ok("get", "trimmed", "k", "--all").err)
        history = self.ok("get", "money", "k", "--all")
        self.assertEqual((len(history.out.splitlines()), history.err), (2, b""))

    def test_records_settings_groups_and_schemas_arrive_and_are_promoted(self):
        self.at_source("topic", "create", "plain", "-p", "2", "-c", "retention.ms=-1", "-c", "max.message.bytes=20000000",
                       "-c", "leader.rack=east", "-c", "flush.messages=100")
        self.write("plain", 100, producer=self.producer(**{"compression.type": "zstd", "linger.ms": 200}))
        self.write("plain", 1, 1, self.producer(**{"message.max.bytes": 20_000_000}), size=9_000_000)
        self.trim("plain", 37)
        self.at_source("topic", "create", "money", "-p", "1")
        first, second = self.transactional("first"), self.transactional("second")
        for commits in (True, False, False, True, False):
            for producer in first, second:
                producer.begin_transaction()
                self.write("money", 3, producer=producer)
            first.commit_transaction() if commits else first.abort_transaction()
            second.abort_transaction() if commits else second.commit_transaction()
        self.at_source("topic", "create", "typed", "-p", "1")
        self.at_source("schema", "add", "typed-value", "-", "--type", "avro", stdin=SCHEMA)
        self.at_source("produce", "typed", stdin=b"before the guard\n")
        self.at_source("schema", "require", "typed")
        self.at_source("produce", "typed", "--encode", stdin=b'{"id":7}\n')
        self.commit("billing", "plain", 50)

        mirror = self.mirror()
        self.until_copied("plain", "money", "typed", "__pessoa_schemas")
        self.until(lambda: self.status().get("healthy") and not any(one["lag"] for one in self.status()["partitions"]), "no lag")
        self.assertRegex(self.ok("mirror", "status").out.decode(), rf"plain +0 +{self.source.kafka} +copying +100 +100 +0 +\d")
        for topic in "plain", "money", "typed":
            self.assert_equal_records(topic)
        config = self.described("plain")["config"]
        self.assertEqual([config[name] for name in ("retention.ms", "max.message.bytes", "leader.rack", "flush.messages")],
                         ["-1", "20000000", "", "1"])
        self.assertEqual(self.ok("consume", "typed", "-o", "1", "-e", "--decode").out, b'{"id":7}\n')
        self.fails(1, "schemas are a mirror", "schema", "add", "other-value", "-", "--type", "avro", stdin=b'"string"')
        self.assertIn("plain is a mirror that is not promoted", self.ok("backup", self.path("saved")).err.decode())
        self.until(lambda: self.committed("billing").get(("plain", 0)) == 50, "the group's offset")
        self.assertEqual(mirror.stop(), 0, mirror.log())

        # The last pass needs no running mirror.
        self.at_source("topic", "alter", "plain", "--partitions", "3", "-c", "retention.bytes=123456789")
        self.at_source("schema", "require", "typed", "--off")
        self.at_source("produce", "plain", "-p", "2", stdin=b"late\n")
        self.commit("billing", "plain", 60)
        done = self.ok(*self.promotion("--topic", "plain", "--output", "json")).json()
        self.assertEqual((done["topics"], done["groups"]), (["plain"], 1))
        self.assert_equal_records("plain")
        self.assertEqual((self.ends("plain", bound="logStart"), self.committed("billing")["plain", 0]), ([37, 0, 0], 60))
        self.assertEqual(self.described("plain")["config"]["retention.bytes"], "123456789")
        self.assertEqual(self.ok(*self.promotion("--output", "json")).json()["topics"], ["__pessoa_schemas", "money", "typed"])
        self.ok("produce", "typed", stdin=b"without a guard\n")
        self.ok("schema", "add", "other-value", "-", "--type", "avro", stdin=b'"string"')
        self.assertEqual(self.committed("__mirror"), {})
        self.fails(4, "still to be promoted", *self.promotion())
        self.fails(4, "no mirror", "mirror", "status")

    def test_two_mirrors_and_both_clusters_are_killed_under_load(self):
        self.node = self.start_node("destination")
        self.env["PESSOA_BOOTSTRAP"] = self.node.rpc
        self.at_source("topic", "create", "money", "-p", "3")
        self.at_source("topic", "create", "keyed", "-p", "1", "-c", "cleanup.policy=compact", "-c", "segment.ms=200",
                       "-c", "min.cleanable.dirty.ratio=0")
        ended, chance = threading.Event(), random.Random(7)

        def load():
            producer = self.transactional("load")
            while not ended.is_set():
                producer.begin_transaction()
                for partition in range(3):
                    self.write("money", chance.randrange(20), partition, producer)
                self.write("keyed", 5, 0, producer, keys=3)
                producer.commit_transaction() if chance.random() < 0.7 else producer.abort_transaction()

        writer = threading.Thread(target=load)
        writer.start()
        self.addCleanup(writer.join, PATIENCE)
        self.addCleanup(ended.set)
        mirrors = [self.mirror(), self.mirror()]
        for step in range(6):
            before = sum(self.ends("money"))
            self.until(lambda: sum(self.ends("money")) > before + 200, "the copy grows")
            mirrors.pop(0).process.kill()
            if step == 1:
                self.node.end(signal.SIGKILL)
                self.node = self.start_node("destination", like=self.node)
            if step == 3:
                self.source.end(signal.SIGKILL)
                self.source = self.start_node("source", like=self.source)
            mirrors.append(self.mirror())
        self.fails(3, "(still written|not watched).*nothing was promoted", *self.promotion("--timeout", "500ms"))
        ended.set()
        writer.join(PATIENCE)
        self.ok(*self.promotion())
        self.assert_equal_records("money")
        latest = [{one[2]: one for one in self.records(node, "keyed")} for node in (self.source, self.node)]
        self.assertEqual(*latest)
        self.assertEqual(self.ends("keyed"), self.ends("keyed", self.source))
        self.until(lambda: "money was promoted" in mirrors[0].log(), "the mirror leaves the topic")

    def test_an_open_transaction_holds_the_copy_its_groups_and_the_promotion(self):
        self.at_source("topic", "create", "money", "-p", "1")
        self.write("money", 4)
        producer = self.transactional("open")
        producer.begin_transaction()
        self.write("money", 3, producer=producer)
        self.write("money", 2)
        self.commit("eager", "money", 9)
        self.mirror()
        self.until(lambda: self.committed("eager") == {("money", 0): 0}, "the offset is held back")
        self.until(lambda: [self.report("money").get(name) for name in ("position", "lag")] == [4, 5], "the lag")
        self.fails(3, "money-0 has an open transaction", *self.promotion("--timeout", "3s"))
        producer.abort_transaction()
        self.ok(*self.promotion())
        self.assertEqual([one[0] for one in self.records(self.node, "money")], [0, 1, 2, 3, 7, 8])
        self.assertEqual((self.ends("money"), self.committed("eager")), ([10], {("money", 0): 9}))

    def test_after_a_forced_promotion_no_mirrored_record_follows_a_producers(self):
        self.at_source("topic", "create", "orders", "-p", "1")
        mirror = self.mirror()
        self.until_copied("orders")
        early = self.producer(self.node, **{"retry.backoff.ms": 10})
        early.produce("orders", "own", partition=0)
        producer, deadline = self.producer(), time.monotonic() + PATIENCE
        forcing = None
        while "was promoted" not in mirror.log():
            self.assertLess(time.monotonic(), deadline, mirror.log())
            self.write("orders", 5, producer=producer)
            if forcing is None and self.report("orders").get("position"):
                self.fails(4, "no selected mirror", "mirror", "promote", "--force", "--from", "other:9092")
                forcing = self.spawn([mirror.process.args[0], *self.promotion("--force")])
        self.assertEqual((forcing.process.wait(PATIENCE), early.flush(PATIENCE)), (0, 0))
        self.assertIn("the lag above is the last known one", forcing.log())
        *copied, own = self.records(self.node, "orders")
        self.assertEqual((copied, own[3]), (self.records(self.source, "orders")[:len(copied)], b"own"))
        self.assertEqual(mirror.stop(), 0, mirror.log())


if __name__ == "__main__":
    unittest.main()
