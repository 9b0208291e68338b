"""A topic that keeps the newest record of every key, as people use it."""
import glob
import pathlib
import signal
import unittest

from world import World

KEYS = 20


class Compaction(World):
    def records(self, topic):
        """What a consumer is given from the beginning: (offset, key, value)."""
        out = self.ok("consume", topic, "-e", "-f", "%o\\t%k\\t%v\\n").out.decode()
        return [(int(line[0]), line[1], line[2]) for line in (line.split("\t") for line in out.splitlines())]

    def put(self, topic, first, count, keys=KEYS):
        # In pieces: what one command writes may be one batch, and so one segment, of which the last is never compacted.
        for begin in range(first, first + count, 250):
            text = "".join(f"{i % keys}\tvalue {i} {'x' * 50}\n" for i in range(begin, min(begin + 250, first + count)))
            self.ok("produce", topic, "-f", "%k\\t%v\\n", stdin=text.encode())

    def must_hold_the_newest(self, topic, count):
        there = {offset: (key, value.split()[1]) for offset, key, value in self.records(topic)}
        for i in range(count - KEYS, count):
            self.assertEqual(there.get(i), (str(i % KEYS), str(i)))
        return len(there)

    def test_old_records_of_a_key_go_and_the_newest_stays_at_its_offset(self):
        node = self.start(None, "--upkeep-interval", "100ms")
        self.ok("topic", "create", "prices", "-p", "1", "-c", "cleanup.policy=compact", "-c", "segment.bytes=16384",
                "-c", "min.cleanable.dirty.ratio=0.01")
        self.put("prices", 0, 5000)
        node.until(lambda: len(self.records("prices")) < 1000)
        self.assertLess(self.must_hold_the_newest("prices", 5000), 1000)
        # The same after a kill, and for who begins in a gap.
        node.end(signal.SIGKILL)
        node = self.start(None, "--upkeep-interval", "100ms", new=False)
        self.must_hold_the_newest("prices", 5000)
        out = self.ok("consume", "prices", "-e", "-o", "100", "-f", "%o\\n").out.split()
        self.assertGreater(int(out[0]), 100)
        self.assertEqual(int(out[-1]), 4999)
        self.put("prices", 5000, 500)
        self.must_hold_the_newest("prices", 5500)

    def test_a_kill_while_segments_are_written_anew_loses_nothing(self):
        flags = ("--upkeep-interval", "10ms")
        node = self.start(None, *flags)
        self.ok("topic", "create", "prices", "-p", "1", "-c", "cleanup.policy=compact", "-c", "segment.bytes=16384",
                "-c", "min.cleanable.dirty.ratio=0.01")
        count = 0
        for _ in range(5):
            self.put("prices", count, 1500)
            count += 1500
            node.until(lambda: glob.glob(self.path("data", "topics", "*", "compacted", "*")) or len(self.records("prices")) < 1000)
            node.end(signal.SIGKILL)
            node = self.start(None, *flags, new=False)
            self.must_hold_the_newest("prices", count)
        node.until(lambda: len(self.records("prices")) < 1000)
        self.assertLess(self.must_hold_the_newest("prices", count), 1000)

    def test_with_compact_and_delete_old_segments_go_too(self):
        node = self.start(None, "--upkeep-interval", "100ms")
        self.ok("topic", "create", "prices", "-p", "1", "-c", "cleanup.policy=compact,delete", "-c", "segment.bytes=16384",
                "-c", "retention.bytes=50000")
        self.put("prices", 0, 5000, keys=5000)
        left = []

        def few_are_left():
            """A reader whose next record is removed before it gets there ends with an error, and begins again here."""
            ended = self.run_command("consume", "prices", "-e", "-f", "%o\\n")
            left[:] = [int(offset) for offset in ended.out.split()]
            return ended.status == 0 and len(left) < 2000

        node.until(few_are_left)
        self.assertLess(len(left), 2000)
        self.assertEqual(left, list(range(5000 - len(left), 5000)))

    def test_a_deleted_key_leaves_every_replica_although_nothing_more_is_written(self):
        flags = ("--peer-listen", "127.0.0.1:0", "--upkeep-interval", "100ms")
        first = self.start(self.path("1"), *flags)
        for number in "23":
            self.start(self.path(number), *flags, "--join", first.at["peer"], new=False)
        self.ok("cluster", "health", "-e")
        self.ok("topic", "create", "users", "-p", "1", "-c", "cleanup.policy=compact", "-c", "max.compaction.lag.ms=300",
                "-c", "delete.retention.ms=300")
        self.ok("produce", "users", "-f", "%k\\t%v\\n", "-Z", "GONE", stdin=b"stays\tkept\nleaves\tsecret\nleaves\tGONE\n")

        def on_disk(text):
            try:
                return any(text in path.read_bytes() for path in pathlib.Path(self.root).glob("?/topics/*/*") if path.is_file())
            except FileNotFoundError:  # it was replaced meanwhile
                return True

        self.assertTrue(on_disk(b"stays"))
        first.until(lambda: not on_disk(b"leaves"))
        self.assertFalse(on_disk(b"leaves"))
        self.assertEqual(self.records("users"), [(0, "stays", "kept")])

    def test_a_record_without_a_key_is_refused(self):
        self.start()
        self.ok("topic", "create", "prices", "-p", "1", "-c", "cleanup.policy=compact,delete")
        self.fails(1, "no key.*give it one", "produce", "prices", stdin=b"a value\n")
        self.assertEqual(self.records("prices"), [])

    def test_the_policy_of_a_living_topic_can_be_changed(self):
        node = self.start(None, "--upkeep-interval", "100ms")
        self.ok("topic", "create", "prices", "-p", "1", "-c", "segment.bytes=16384")
        self.put("prices", 0, 3000)
        self.assertEqual(len(self.records("prices")), 3000)
        self.ok("topic", "alter", "prices", "-c", "cleanup.policy=compact")
        node.until(lambda: len(self.records("prices")) < 1000)
        self.assertLess(self.must_hold_the_newest("prices", 3000), 1000)
        shown = self.ok("topic", "describe", "prices", "--output", "json").json()
        self.assertEqual(shown["config"]["cleanup.policy"], "compact")


if __name__ == "__main__":
    unittest.main()
