"""The lag of a group in `group describe` and in the metrics, and the deletion of offsets that it no longer needs."""
import json
import re
import signal
import subprocess
import time
import unittest
import urllib.request

from record_history import Transaction, await_markers, write_transaction
from world import BINARY, PATIENCE, World


class GroupLag(World):
    def metric(self, unit):
        """By topic, from all nodes."""
        found = {}
        for node in self.nodes:
            with urllib.request.urlopen(f"http://{node.at['http']}/metrics", timeout=PATIENCE) as answer:
                series = re.findall(rf'^pessoa_group_lag_{unit}{{group="g",topic="(.*)"}} (.*)$', answer.read().decode(), re.M)
            found.update((topic, float(value)) for topic, value in series)
        return found

    def described(self):
        offsets = self.ok("group", "describe", "g", "--output", "json").json()["offsets"]
        return [(each["topic"], each["partition"], each["committed"], each["lag"]) for each in offsets]

    def eventually(self, read, expected):
        self.nodes[0].until(lambda: read() == expected)
        self.assertEqual(read(), expected)

    def topic_with_offsets(self, name, *flags):
        self.ok("topic", "create", name, *flags)
        self.ok("produce", name, stdin=b"a\nb\nc\nd\ne\n")
        self.ok("group", "seek", "g", "--topic", name, "--to", "start")

    def member(self, topic):
        process = subprocess.Popen([BINARY, "consume", topic, "-g", "g"], stdout=subprocess.DEVNULL, env=self.env)
        self.addCleanup(process.wait, PATIENCE)
        self.addCleanup(process.send_signal, signal.SIGKILL)
        self.eventually(lambda: (topic, 0, 5, 0) in self.described(), True)

    def test_removed_records_do_not_count(self):
        self.start(None, "--upkeep-interval", "200ms")
        self.topic_with_offsets("t")
        self.ok("topic", "alter", "t", "-c", "retention.ms=1")
        self.eventually(lambda: self.ok("topic", "describe", "t", "--output", "json").json()["partitions"][0]["logStart"], 5)
        self.ok("topic", "alter", "t", "-c", "retention.ms=-1")
        self.ok("produce", "t", stdin=b"x\ny\n")
        self.assertEqual(self.described(), [("t", 0, 0, 2)])
        self.assertEqual(self.metric("records"), {"t": 2})

    def test_a_group_that_has_read_every_record_has_no_lag(self):
        self.start()
        self.ok("topic", "create", "t")
        write_transaction(self, "t", ["a", "b"])
        self.ok("group", "seek", "g", "--topic", "t", "--to", "2")  # before the marker, where Kafka's clients commit
        for aborted in [], ["x"], ["x" * 1000] * 3000:
            if aborted:
                write_transaction(self, "t", aborted, commit=False)
            self.eventually(lambda: self.metric("records"), {"t": 0})
            self.assertEqual((self.metric("seconds"), self.described()), ({"t": 0}, [("t", 0, 2, 0)]))
        self.ok("produce", "t", stdin=b"unread\n")
        self.assertGreaterEqual(self.metric("records")["t"], 1)
        self.assertEqual(self.described(), [("t", 0, 2, 1)])

    def test_what_an_open_transaction_holds_back_is_lag_until_it_aborts(self):
        self.start()
        self.ok("topic", "create", "t")
        self.ok("produce", "t", stdin=b"read\n")
        self.ok("group", "seek", "g", "--topic", "t", "--to", "1")
        transaction = Transaction(self, "t", "writer")
        transaction.write(["0 k a\n", "0 k b\n"])
        self.eventually(lambda: self.metric("records"), {"t": 2})
        offset, = json.loads(self.ok("group", "describe", "g", "--output", "json").out)["offsets"]
        self.assertEqual((offset["lag"], offset["lagExact"]), (2, False))
        transaction.end(commit=False)
        await_markers(self)
        self.eventually(lambda: self.metric("records"), {"t": 0})
        self.assertEqual(self.described(), [("t", 0, 1, 0)])

    def test_an_added_partition_counts_from_its_start(self):
        self.start()
        self.topic_with_offsets("t")
        self.ok("topic", "alter", "t", "--partitions", "3")
        self.ok("produce", "t", "-p", "1", stdin=b"x\ny\n")
        self.assertEqual(self.described(), [("t", 0, 0, 5), ("t", 1, -1, 2)])
        self.assertRegex(self.ok("group", "describe", "g").out.decode(), r"\nt +1 +- +2 +2 +\d+")
        self.eventually(lambda: self.metric("records"), {"t": 7})

    def test_the_metrics_include_partitions_that_the_coordinator_lacks(self):
        self.start_three_nodes()
        self.ok("topic", "create", "t", "--partitions", "3", "--replicas", "1")
        hour = 3600
        record = json.dumps({"value": "v", "timestamp": int((time.time() - hour) * 1000)}).encode()
        for partition in "012":
            self.ok("produce", "t", "-p", partition, "-f", "json", stdin=record)
        self.ok("group", "seek", "g", "--topic", "t", "--to", "start")
        self.eventually(lambda: self.metric("records"), {"t": 3})
        self.eventually(lambda: self.metric("seconds").get("t", 0) >= hour - 1, True)

    def test_offsets_in_a_topic_are_deleted_unless_a_member_subscribes_to_it(self):
        node = self.start()
        self.topic_with_offsets("old")
        self.topic_with_offsets("new")
        self.member("new")
        self.fails(2, "confirm with --yes", "group", "delete", "g", "--topic", "old")
        self.fails(1, "subscribe to topic 'new'", "group", "delete", "g", "--topic", "new", "--yes")
        self.fails(4, "no topic", "group", "delete", "g", "--topic", "other", "--yes")
        self.fails(4, "no consumer group 'h'", "group", "delete", "h", "--topic", "old", "--yes")
        self.assertEqual(self.metric("records"), {"old": 5, "new": 0})
        self.ok("group", "delete", "g", "--topic", "old", "--yes")
        self.assertEqual(self.described(), [("new", 0, 5, 0)])
        self.assertEqual(self.metric("records"), {"new": 0})
        self.assertIn("deleted offsets of consumer group 'g'", node.errors())
        self.fails(4, "no offsets in topic 'old'", "group", "delete", "g", "--topic", "old", "--yes")


if __name__ == "__main__":
    unittest.main(verbosity=2)
