"""`pessoa mirror` with a source that loses, replaces or removes its records, and with topics that are in its way."""
import shutil
import time
import unittest
from pathlib import Path

from kafka_wire import Connection
from mirror_world import MirrorWorld


class MirrorFaults(MirrorWorld):
    def create(self, *topics):
        for topic in topics:
            self.at_source("topic", "create", topic, "-p", "1")
            self.write(topic, 10)

    def test_a_source_that_went_back_or_was_recreated_stops_and_the_copy_stays(self):
        topics = "shorter", "rewritten", "recreated", "deleted"
        self.create(*topics, "intact")
        self.source.end()
        shutil.copytree(self.path("source"), self.path("older"))
        self.source = self.start_node("source", like=self.source)
        for topic in topics:
            self.write(topic, 10)
        mirror = self.mirror()
        self.until_copied(*topics, "intact")
        copied = [self.records(self.node, topic) for topic in topics]

        self.source.end()
        elsewhere = self.start(self.path("older"), "--peer-listen", self.source.at["peer"], new=False)
        self.env["PESSOA_BOOTSTRAP"] = self.node.rpc
        self.write("rewritten", 30, producer=self.producer(elsewhere))
        for topic in "recreated", "deleted":
            self.ok("topic", "delete", topic, "--yes", "-b", elsewhere.rpc)
        self.ok("topic", "create", "recreated", "-p", "1", "-c", "retention.ms=1", "-b", elsewhere.rpc)
        elsewhere.end()
        self.until_state("intact", "stopped", self.source.kafka)
        self.source = self.start_node("older", like=self.source)
        self.commit("billing", "recreated", 0)

        reasons = "it ends at offset 10, and the copy at 20", "other records", "created again", "deleted at the source"
        for topic, reason in zip(topics, reasons):
            self.until(lambda: reason in self.report(topic)["reason"], f"{topic}: {reason}")
        self.until_state("intact", "copying")
        self.fails(3, "went back.*nothing was promoted", *self.promotion("--topic", "rewritten"))
        self.assertEqual(mirror.stop(), 3)

        # The state outlives the mirror, although the source has grown since.
        began = time.time()
        self.write("shorter", 30)
        self.mirror()
        for topic in topics:
            self.until_state(topic, "stopped", since=began)
        self.assertEqual([self.records(self.node, topic) for topic in topics], copied)
        self.assertEqual((self.committed("billing"), self.described("recreated")["config"]["retention.ms"]), ({}, "-1"))
        self.assertRegex(self.fails(3, "", "mirror", "status").out.decode(), r"rewritten\[0\] is stopped: the source went back")

        self.ok("topic", "delete", "rewritten", "--yes")
        self.until_state("rewritten", "copying")
        self.until_copied("rewritten")
        self.assert_equal_records("rewritten")

    def test_removed_offsets_and_lost_reports_make_a_copy_incomplete_for_good(self):
        self.create("trimmed", "forgotten")
        self.at_source("topic", "create", "empty", "-p", "1")
        repartitions = {"app.words.repartition": "copying", "my-app-words-repartition": "copying", "app.expiring.repartition": "incomplete",
                        "app.unread.repartition": "incomplete", "disk-jobs-repartition": "incomplete"}
        for topic in repartitions:
            self.at_source("topic", "create", topic, "-p", "1", "-c", "retention.ms=" + ("1d" if "expiring" in topic else "-1"))
            self.write(topic, 10)
        mirror = self.mirror()
        self.until_copied("trimmed", "forgotten", "empty", *repartitions)
        copied_at = time.time()
        self.until_state("empty", "copying", since=copied_at + 1)
        self.assertEqual(mirror.stop(), 0)
        for topic in "trimmed", "empty", *repartitions:
            self.write(topic, 20)
            self.trim(topic, 15)
        for group, topic in zip(("app", "my-app", "app", "app", "other"), repartitions):
            self.at_source("group", "seek", group, "--topic", topic, "--to", "15")
        self.trim("app.unread.repartition", 16)
        self.ok("group", "delete", "__mirror", "--topic", "forgotten", "--yes")

        mirror = self.mirror()
        self.until_copied("trimmed", "empty", *repartitions)
        mirror.process.kill()
        mirror.process.wait()
        late = f"copy={self.described('trimmed')['id']} state=copying end=10 caught_up=0 at=0"  # the report of a second mirror
        with Connection(self.node.kafka) as connection:
            answer = connection.ask("offset_commit", 5, group_id="__mirror", name="trimmed", committed_offset=10, committed_metadata=late)
        self.assertEqual(answer["error_code"], [0])
        self.assertEqual(self.report("trimmed")["state"], "incomplete")
        began = time.time()
        self.mirror()
        self.until_state("trimmed", "incomplete", "offsets 10 to 14", since=began)
        self.until_state("empty", "incomplete", "offsets 0 to 14", since=began)
        self.until_state("forgotten", "incomplete", "lost its report", since=began)
        for topic, state in repartitions.items():
            self.until_state(topic, state, since=began)
        self.fails(3, r"trimmed\[0\] is incomplete", *self.promotion(), "--topic", "trimmed")
        self.assertEqual(self.records(self.node, "trimmed")[-15:], self.records(self.source, "trimmed"))
        self.assertIn(b"trimmed[0] is incomplete", self.ok("mirror", "promote", "--force", "--topic", "trimmed").out)
        self.ok("produce", "trimmed", stdin=b"own\n")
        self.assertNotIn(b"__mirror", self.ok("group", "list").out)

    def test_connections_of_a_burst_of_checks_are_closed_again(self):
        self.at_source("topic", "create", "wide", "-p", "64")
        mirror = self.mirror()
        self.until(lambda: [one["state"] for one in self.status()["partitions"]] == ["copying"] * 64, "all partitions are checked")
        port = f":{int(self.source.kafka.rpartition(':')[2]):04X}"

        def connections():
            rows = [line.split() for line in Path(f"/proc/{mirror.process.pid}/net/tcp").read_text().splitlines()]
            return sum(row[2].endswith(port) and row[3] == "01" for row in rows)

        self.until(lambda: 0 < connections() <= 5, "the mirror keeps few connections")

    def test_an_existing_topic_is_never_touched_and_mistakes_are_named(self):
        self.create("taken", "free")
        self.commit("billing", "taken", 5)
        self.ok("topic", "create", "taken", "-p", "1", "-c", "retention.ms=12345678")
        self.ok("produce", "taken", stdin=b"own\n")
        run = "mirror", "run", "--from", self.source.kafka
        self.fails(1, "topic taken: it exists in the destination", *run, "--topic", "taken")
        self.fails(4, "no topic of the source matches", *run, "--topic", "fre")
        self.fails(2, "is the destination itself", "mirror", "run", "--from", self.node.kafka)
        self.fails(2, "give --from, or --force", "mirror", "promote")
        self.fails(3, "topics without a copy: free", *self.promotion("--topic", "free"))

        mirror = self.mirror()
        self.until(lambda: self.report("free").get("position") == 10, "the other topic is copied")
        self.assertIn(b"not copied: topic taken", self.fails(3, "", "mirror", "status").out)
        self.fails(3, "topic taken: it exists", *self.promotion())
        self.ok("mirror", "promote", "--force")
        self.assertEqual(mirror.stop(), 3)
        self.assertEqual((self.ends("taken"), self.described("taken")["config"]["retention.ms"], self.committed("billing")),
                         ([1], "12345678", {}))

    def test_a_mirror_of_a_mirror_has_its_own_reports(self):
        self.create("orders")
        self.commit("billing", "orders", 5)
        self.mirror()
        self.until(lambda: self.committed("billing"), "the first copy")
        self.source, self.node = self.node, self.start_node("third")
        self.env["PESSOA_BOOTSTRAP"] = self.node.rpc
        self.mirror()
        self.until(lambda: self.committed("billing") == {("orders", 0): 5}, "the second copy")
        self.assert_equal_records("orders")
        self.assertEqual((self.report("orders")["source"], self.report("orders")["state"]), (self.source.kafka, "copying"))


if __name__ == "__main__":
    unittest.main()
