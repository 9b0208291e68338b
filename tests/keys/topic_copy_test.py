"""pessoa topic copy"""
import signal
import subprocess
import time
import unittest

from kafka import KafkaConsumer

from keys_world import KEYS, ROWS, TABLE, KeysWorld, rows, settings
from record_history import Transaction, seeded, write_transaction
from world import PATIENCE


class Copy(KeysWorld):
    def by_key(self, topic):
        found = {}
        for each in self.exported(topic):
            found.setdefault(each["key"], []).append((each["value"], each["timestamp"], each["headers"]))
        return found

    def groups(self):
        return self.ok("group", "list", "--output", "json").json()

    def test_records_settings_and_columns_arrive(self):
        random = seeded()
        self.ok("topic", "create", "from", "-p", "3", *TABLE, "-c", "min.compaction.lag.ms=3650d", "-c", "max.message.bytes=3000000")
        self.ok("topic", "columns", "from", "--set", "-", stdin=b'{"columns":[{"name":"n","type":"integer"}]}')
        now = time.time_ns() // 1_000_000
        self.put("from", [{"key": random.choice(KEYS), "value": random.choice([None, "", f'{{"n":{number}}}']),
                           "timestamp": now - random.randrange(10 ** 9), "headers": [{"key": "h", "value": random.choice([None, "x"])}]}
                          for number in range(500)])
        self.ok("produce", "from", "-k", "large", stdin=b"x" * 2_000_000)
        self.ok("topic", "alter", "from", "-c", "message.timestamp.type=LogAppendTime", "-c", "message.timestamp.before.max.ms=1s")
        count = random.randrange(1, 8)
        self.assertIn(b"copied 501 records", self.ok("topic", "copy", "from", "to", "--partitions", str(count)).err)
        self.assertEqual((self.by_key("to"), self.split_keys("to")), (self.by_key("from"), []))
        source, copy = self.described("from"), self.described("to")
        self.assertEqual((copy["config"], copy["description"], len(copy["partitions"])), (source["config"], source["description"], count))
        self.assertEqual(self.groups(), [])

    def test_a_row_that_was_moved_to_another_partition_stays(self):
        self.ok("topic", "create", "from", "-p", "3", *TABLE)
        now = time.time_ns() // 1_000_000
        for old, new in (2, 0), (0, 2):
            self.put("from", [{"key": f"from{old}", "value": value, "timestamp": now + late, "partition": partition}
                              for value, late, partition in (("old", 0, old), (None, 1, old), ("new", 1, new))])
        self.ok("topic", "copy", "from", "to")
        self.assertEqual({key: versions[-1][0] for key, versions in self.by_key("to").items()}, {"from0": "new", "from2": "new"})

    def test_a_row_that_may_have_been_moved_or_deleted_needs_a_choice(self):
        self.ok("topic", "create", "from", "-p", "3", *TABLE)
        now = time.time_ns() // 1_000_000
        self.put("from", [{"key": key, "value": value, "timestamp": now - age, "partition": partition} for key, value, age, partition in (
            ("moved", "row", 9, 2), ("moved", None, 1, 2), ("moved", "row", 9, 0), ("tie", "low", 5, 0), ("tie", "high", 5, 1),
            ("gone", "old", 9, 0), ("gone", "new", 5, 1), ("gone", None, 1, 1), ("missed", "row", 9, 0), ("missed", None, 1, 1))])
        self.fails(1, "(?s)of 2 keys, such as 'moved'.*--in-doubt keep.*--in-doubt delete", "topic", "copy", "from", "keep")
        self.assertEqual(self.exported("keep"), [])
        for choice, wanted in ("keep", {"moved": "row", "tie": "high"}), ("delete", {"tie": "high"}):
            self.ok("topic", "copy", "from", choice, "--in-doubt", choice)
            self.assertEqual(self.latest(choice), wanted)

    def test_a_tombstone_whose_row_may_have_been_removed_is_in_doubt(self):
        self.ok("topic", "create", "from", "-p", "2", *TABLE)
        now = time.time_ns() // 1_000_000
        self.put("from", [{"key": "k", "value": "row", "timestamp": now - 9, "partition": 1}])
        self.ok("topic", "truncate", "from", "--yes")
        self.put("from", [{"key": "k", "value": None, "timestamp": now, "partition": 1},
                          {"key": "k", "value": "row", "timestamp": now - 9, "partition": 0}])
        self.fails(1, "of 1 key, 'k'", "topic", "copy", "from", "to")

    def test_the_copy_keeps_the_codec(self):
        self.ok("topic", "create", "from")
        self.ok("produce", "from", "-z", "zstd", stdin=b"x" * 500_000)
        self.ok("topic", "copy", "from", "to")
        self.assertEqual(self.by_key("to"), self.by_key("from"))
        self.assertLess(sum(each["bytes"] for each in self.start_console().call("GET", "topics/to")["partitions"]), 50_000)

    def test_a_limit_for_each_partition_is_not_given_to_fewer(self):
        self.ok("topic", "create", "from", "-p", "8", "-c", "retention.bytes=2000000")
        self.fails(1, "(?s)for each partition.*-c retention.bytes=SIZE", "topic", "copy", "from", "to", "-p", "1")
        self.ok("topic", "copy", "from", "to", "-p", "1", "-c", "retention.bytes=16000000")

    def test_the_sources_producers_can_go_on_with_the_copy(self):
        self.ok("topic", "create", "from", "-p", "3", *TABLE)
        self.librdkafka("from", KEYS)
        self.assertIn(b"placed by crc32", self.ok("topic", "copy", "from", "to", "-p", "5").err)
        self.librdkafka("to", KEYS)
        self.assertEqual(self.split_keys("to"), [])
        self.ok("topic", "copy", "from", "indexed", "-c", "index.keys=true")
        self.assertEqual(self.ok("get", "indexed", "k7").out, b"v\n")

    def test_the_newest_version_of_a_split_key_wins(self):
        self.ok("topic", "create", "from", "-p", "2", *TABLE)
        now = time.time_ns() // 1_000_000
        self.put("from", [{"key": key, "value": value, "partition": partition, "timestamp": now + age} for partition, key, value, age in (
            (0, "a", None, -50), (0, "b", "old", -40), (1, "c", "only", -10), (1, "a", "from a slow clock", -90), (1, "b", "new", -5))])
        self.assertRegex(self.ok("topic", "copy", "from", "to").err.decode(), "several partitions: 2; .* left out: 1")
        self.assertEqual(sorted(self.ok("consume", "to", "--latest", "-f", "%k %v\\n").out.splitlines()), [b"b new", b"c only"])

    def test_only_committed_records_are_copied_and_an_open_transaction_is_awaited(self):
        self.ok("topic", "create", "from", "-p", "2")
        self.ok("produce", "from", "-p", "1", stdin=b"keyless\n")
        write_transaction(self, "from", ["aborted"], commit=False)
        transaction = Transaction(self, "from", "slow")
        transaction.write(["0 k open\n"])
        self.fails(3, "run this command again", "topic", "copy", "from", "to", *settings(self, "default.api.timeout.ms=1000"))
        transaction.end(True)
        self.ok("topic", "copy", "from", "to")
        self.assertEqual(sorted(each["value"] for each in self.exported("to")), ["keyless", "open"])

    def test_it_refuses_a_target_that_would_not_be_a_copy(self):
        for topic in "from", "used":
            self.ok("produce", topic, "--create", stdin=b"v\n")
        self.fails(1, "'used' has records that are not of an unfinished copy", "topic", "copy", "from", "used")
        self.ok("topic", "create", "empty", "-c", "message.timestamp.type=LogAppendTime")
        self.fails(1, "exists with 1 partitions", "topic", "copy", "from", "empty", "-p", "2")
        self.fails(1, "would replace the records' times", "topic", "copy", "from", "empty")
        self.fails(2, "into itself", "topic", "copy", "from", "from")
        self.fails(4, "absent", "topic", "copy", "absent", "new")
        self.assertEqual([len(self.exported(topic)) for topic in ("used", "empty")], [1, 0])

    def stop_within_copy(self, target):
        """A copy that has written records, and is suspended."""
        process = self.spawn("topic", "copy", "from", target, "-p", "3", stderr=subprocess.PIPE)
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline:
            process.send_signal(signal.SIGSTOP)
            found = self.run_command("topic", "describe", target, "--output", "json")
            if found.status == 0 and any(each["logEnd"] > 0 for each in found.json()["partitions"]):
                return process
            process.send_signal(signal.SIGCONT)
            time.sleep(0.005)
        self.fail("the copy has written nothing")

    def fill(self):
        self.ok("topic", "create", "from", "-p", "2")
        self.ok("produce", "from", *ROWS, stdin=b"".join(rows(KEYS, number) for number in range(3000)))

    def values(self, topic):
        lines = self.ok("consume", topic, "-e", "-f", "%k %v\\n").out.splitlines()
        return sorted(lines, key=lambda line: line.split()[0])

    def test_a_killed_copy_is_finished_without_doubling(self):
        self.fill()
        self.stop_within_copy("to").kill()
        self.ok("topic", "copy", "from", "to", "-p", "3")
        self.assertEqual(self.values("to"), self.values("from"))
        reader = KafkaConsumer("to", bootstrap_servers=self.kafka, auto_offset_reset="earliest", consumer_timeout_ms=1500)
        self.addCleanup(reader.close)
        self.assertEqual(sum(1 for _ in reader), 60_000)

    def test_a_source_that_grows_is_reported_and_the_next_run_adds_the_rest(self):
        self.fill()
        for target in "to", "disturbed":
            process = self.stop_within_copy(target)
            self.ok("produce", "from", *ROWS, stdin=rows(KEYS, "late"))
            process.send_signal(signal.SIGCONT)
            self.assertRegex(process.communicate(timeout=PATIENCE)[1].decode(), "(?s)further records.*run this command again")
            self.assertEqual(process.returncode, 1)
        self.assertIn(b"copied 40 more records", self.ok("topic", "copy", "from", "to").err)
        self.assertEqual(self.values("to"), self.values("from"))

        self.ok("produce", "disturbed", stdin=b"other\n")
        self.fails(1, "not of an unfinished copy", "topic", "copy", "from", "disturbed")
        self.ok("topic", "delete", "disturbed", "--yes")
        self.ok("topic", "copy", "from", "disturbed", "-p", "3")
        self.assertEqual((self.values("disturbed"), self.groups()), (self.values("from"), []))


if __name__ == "__main__":
    unittest.main()
