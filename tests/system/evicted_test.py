"""Everything that reads records or lists offsets, over records that only the bucket has."""
import json
import re
import signal
import time
import unittest
import urllib.request
from pathlib import Path

import confluent_kafka

from evicted_world import FOR_EVER, EvictedWorld, lines
from kafka_batch import batch, batch_of
from record_history import read_values, seeded
from tier import long_test
from world import PATIENCE, find_files

EARLIEST, LARGEST_TIME, EARLIEST_LOCAL, LATEST_TIERED = -2, -3, -4, -5
CORRUPT_MESSAGE, INVALID_CONFIG = 2, 40


class ThreeNodes(EvictedWorld):
    def write_transactions(self, draw):
        """Two producers overlap, and abort a third of their transactions. Times are out of order.

        Returns the committed values of both partitions, and the offset and time of all records of the first."""
        producers = [confluent_kafka.Producer({"bootstrap.servers": self.kafka, "transactional.id": name, "log_level": 0,
                                               "retry.backoff.ms": 10}) for name in "ab"]
        stored, aborted = [], set()
        began = int(time.time() * 1000) - 3_600_000
        for producer in producers:
            producer.init_transactions(PATIENCE)
        for step in range(6):
            for producer in producers:
                producer.begin_transaction()
            for number in range(400):
                writer = draw.randrange(2)
                producers[writer].produce("orders", f"{step}.{writer}.{number:01000}", partition=draw.randrange(2),
                                          timestamp=began + 1000 * step + draw.randrange(1500),
                                          on_delivery=lambda error, record: stored.append(record))
            for writer, producer in enumerate(producers):
                self.assertEqual(producer.flush(PATIENCE), 0)
                if (step + writer) % 3 == 0:
                    aborted.add(f"{step}.{writer}")
                    producer.abort_transaction(PATIENCE)
                else:
                    producer.commit_transaction(PATIENCE)
            if step % 2 == 1:
                self.until(lambda: self.list_offset("orders", LATEST_TIERED) >= stored[-1].offset() // 2, "an upload")
        records = sorted((record.partition(), record.offset(), record.timestamp()[1], record.value().decode()) for record in stored)
        return ([[value for index, _, _, value in records if index == wanted and value[:3] not in aborted] for wanted in range(2)],
                [(offset, at) for index, offset, at, _ in records if index == 0])

    def check_reading(self, committed, times, draw):
        self.assertTrue(read_values(self, "orders", 2) == committed)
        self.assertTrue(self.read_with_librdkafka("orders", 2) == committed)
        newest = max(at for _, at in times)
        for wanted in 0, newest, newest + 1, *(draw.choice(times)[1] + draw.randrange(2) for _ in range(8)):
            self.assertEqual(self.list_offset("orders", wanted), next((offset for offset, at in times if at >= wanted), -1), wanted)
        self.assertEqual(self.list_offset("orders", EARLIEST), 0)

    def test_all_is_read_once_after_a_kill_a_restart_and_a_move(self):
        draw = seeded()
        self.start_with_bucket(3)
        self.create("orders", "-p", "2", "-r", "3")
        committed, times = self.write_transactions(draw)
        self.await_eviction("orders")
        self.check_reading(committed, times, draw)
        end = self.partitions("orders")[0]["logEnd"]
        self.assertEqual([self.list_offset("orders", place) for place in (EARLIEST_LOCAL, LATEST_TIERED)], [end, end - 1])

        first = self.partitions("orders")[0]["leader"]
        rack = f"r{first % 3 + 1}"  # of a follower, which has no more of these records than the leader
        self.assertTrue(read_values(self, "orders", 2, "--rack", rack) == committed)
        self.assertTrue(self.read_with_librdkafka("orders", 2, **{"client.rack": rack}) == committed)

        self.running[first].end(signal.SIGKILL)
        self.assertTrue(read_values(self, "orders", 2) == committed)
        self.restart(first)
        self.ok("cluster", "health", "-e")
        self.place("orders", [first])
        self.check_reading(committed, times, draw)
        self.place("orders", [first % 3 + 1])
        self.check_reading(committed, times, draw)

    def place(self, topic, nodes):
        self.ok("topic", "move", topic, "-p", "0", "--to", ",".join(map(str, nodes)))
        self.until(lambda: (found := self.partitions(topic)[0])["replicas"] == nodes and found["leader"] == nodes[0], "the move")

    def test_a_new_replica_copies_no_evicted_record_and_knows_their_producers(self):
        self.start_with_bucket(2)
        self.create("t", "-r", "1")
        self.place("t", [1])
        once = batch(b"once", self.ask(self.running[1], "init_producer_id", transactional_id=None)["producer_id"][0], 0, 0)

        def send():
            found = self.ask(self.leader("t"), "produce", 9, name="t", acks=-1, timeout_ms=FOR_EVER, records=once)
            return found["error_code"] == [0] and found["base_offset"]
        self.assertEqual(self.until(send, "the batch"), [0])
        self.write_evicted("t", lines(0, 10_000))
        self.place("t", [2])
        self.assertEqual(self.until(send, "its retry"), [0])
        self.assertLess(sum(file.stat().st_size for file in Path(self.path("2")).rglob("*.log") if "metadata" not in str(file)), 100_000)
        self.assertTrue(self.ok("consume", "t", "-e").out == b"once\n" + lines(0, 10_000))


class LittleMemory(EvictedWorld):
    def test_readers_do_not_wait_for_the_downloads_of_a_slow_one(self):
        self.bucket, self.running = Path(self.path("bucket")), {}
        self.launch(1, "--peer-listen", "127.0.0.1:0", "--bucket-memory", "16MiB", new=True)
        partitions, records = 28, lines(0, 900, 1000)  # four times the memory for blocks
        self.ok("topic", "create", "wide", "-p", str(partitions), "-c", "local.retention.ms=1", "-c", "remote.storage.enable=false")
        for index in range(partitions):
            self.ok("produce", "wide", "-p", str(index), stdin=records)
        self.ok("topic", "alter", "wide", "-c", "remote.storage.enable=true")
        self.create("other")
        self.write_evicted("other", records)
        self.await_eviction("wide")

        def downloaded_blocks():
            return (self.running[1].metric("pessoa_bucket_downloaded_bytes_total") - before) / len(records)
        before = self.running[1].metric("pessoa_bucket_downloaded_bytes_total")
        self.fetch("wide", dict.fromkeys(range(partitions), 0), partition_max_bytes=1000, max_wait_ms=0)
        self.until(lambda: downloaded_blocks() > 5, "the first downloads")
        self.assertTrue(self.ok("consume", "other", "-e").out == records)
        self.assertTrue(self.ok("consume", "wide", "-p", str(partitions - 1), "-e").out == records)
        self.assertLess(downloaded_blocks(), partitions - 1)

    def evict_large_records(self, *sizes):
        """Both partitions get them. The memory for blocks is 7 MiB, and a batch above that comes in parts."""
        self.bucket, self.running = Path(self.path("bucket")), {}
        self.launch(1, "--peer-listen", "127.0.0.1:0", "--bucket-memory", "16MiB", new=True)
        self.create("big", "-p", "2", "-c", "max.message.bytes=33000000")
        records = b"".join(b"x" * size + b"\n" for size in sizes)
        for partition in "01":
            self.ok("produce", "big", "-p", partition, stdin=records)
        self.await_eviction("big")
        return records

    def test_batches_that_come_in_parts_are_downloaded_once(self):
        records = self.evict_large_records(10, 15_000_000, 5, 8_000_000, 7)
        self.assertEqual(sorted(map(len, self.ok("consume", "big", "-e").out.split())), sorted(map(len, 2 * records.split())))
        self.assertLess(self.running[1].metric("pessoa_bucket_downloaded_bytes_total"), 2.1 * len(records))

    @long_test
    def test_a_slow_reader_keeps_its_parts_when_another_displaces_their_batch(self):
        records = self.evict_large_records(15_000_000)
        self.ok("quota", "set", "--client-id", "pessoa-cli", "--consume", "2MiB")
        slow, out, _ = self.begin("consume", "big", "-p", "0", "-e")
        self.until(lambda: self.running[1].metric("pessoa_bucket_downloaded_bytes_total") > len(records), "the download")
        other = Path(self.path("settings"))
        other.write_text("client.id=other\n")
        self.assertTrue(self.ok("consume", "big", "-p", "1", "-e", "--client-settings", str(other)).out == records)
        with self.outage():
            time.sleep(4)  # longer than the quota's pause, and then the wait of the next fetch
        self.assertEqual(slow.wait(PATIENCE), 0)
        self.assertTrue(out.read_bytes() == records)
        self.assertLess(self.running[1].metric("pessoa_rpc_sent_bytes_total"), 2.2 * len(records))


class OneNode(EvictedWorld):
    def setUp(self):
        super().setUp()
        self.start_with_bucket()
        self.node = self.running[1]

    def append(self, records, partition=0):
        """One batch. The partition may not be open yet."""
        asked = {"name": "t", "index": partition, "acks": -1, "timeout_ms": FOR_EVER, "records": records}
        self.until(lambda: self.ask(self.node, "produce", 9, **asked)["error_code"] == [0], "the batch")

    @long_test
    def test_a_restart_keeps_the_log_start(self):
        self.create("t")
        self.ok("produce", "t", "-f", "%d %v\n", stdin=b"1000 a\n3000 b\n2000 c\n")
        self.await_eviction("t")
        self.node.end(signal.SIGKILL)
        self.restart(1)
        self.assertEqual(self.ok("consume", "t", "-e").out, b"a\nb\nc\n")
        self.assertEqual([self.list_offset("t", place) for place in (EARLIEST, LARGEST_TIME, EARLIEST_LOCAL, 1001)], [0, 1, 3, 1])
        self.assertEqual(self.ok("consume", "t", "-e", "-o", "-2").out, b"b\nc\n")

    def test_deleted_records_leave_the_bucket(self):
        def stored_bytes(pattern):
            sizes = []
            for file in find_files(self.bucket, pattern):
                try:
                    sizes.append(file.stat().st_size)
                except FileNotFoundError:
                    pass
            return sum(sizes)
        parts = [lines(first, first + 1000) for first in range(0, 4000, 1000)]
        part_bytes = 120_000  # a little more than one has
        self.create("t")
        self.write_evicted("t", *parts)
        pattern = self.folder_pattern("t")
        self.assertGreater(stored_bytes(pattern), 3 * part_bytes)

        self.assertEqual(self.ask(self.node, "delete_records", name="t", offset=1500, timeout_ms=FOR_EVER)["low_watermark"], [1500])
        self.assertTrue(self.ok("consume", "t", "-e").out == lines(1500, 4000))
        self.assertEqual(self.list_offset("t", 0), 1500)
        self.until(lambda: stored_bytes(pattern) < 3 * part_bytes, "DeleteRecords")

        self.ok("topic", "alter", "t", "-c", "retention.bytes=150000")
        self.until(lambda: stored_bytes(pattern) < 2 * part_bytes, "retention.bytes")
        start = self.list_offset("t", EARLIEST)
        self.assertLess(start, 3000)
        self.assertTrue(self.ok("consume", "t", "-e").out == lines(start, 4000))

        self.ok("topic", "alter", "t", "-c", "retention.ms=1")
        self.until(lambda: stored_bytes(pattern) < 1000, "retention.ms")
        self.assertEqual(self.ok("consume", "t", "-e").out, b"")

        self.ok("topic", "delete", "t", "--yes")
        self.until(lambda: stored_bytes(pattern) == 0, "the deletion of the topic")

    def test_queues_queries_and_backups(self):
        written = [b'{"n":%d}\n' % number for number in range(6)]
        self.create("t", "-c", "remote.storage.enable=true")
        self.write_evicted("t", b"".join(written[:3]), b"".join(written[3:]))
        self.assertEqual(self.ok("sql", "select sum(n) as s from t", "--output", "jsonl").json(), {"s": 15})

        self.node.end()
        self.restart(1)  # its memory has no blocks
        done = self.ok("queue", "work", "q", "--from", "t", "-e", "--", "sh", "-c", "grep -v 4 || exit 65")
        self.assertEqual(done.out, b"".join(written[:4] + written[5:]))
        self.assertEqual(self.ok("consume", "q.dead", "-n", "1").out, written[4])

        self.running[1].end()
        self.restart(1)
        self.ok("backup", self.path("backup"), "--topic", "t")
        plain = self.start(self.path("plain"))
        self.ok("restore", self.path("backup"))
        self.assertEqual(self.ok("consume", "t", "-e").out, b"".join(written))
        found = self.ask(plain, "describe_configs", resource_type=2, resource_name="t", configuration_keys=None)
        settings = dict(zip(found["name"], found["value"]))
        self.assertEqual([settings.get(name) for name in (b"local.retention.ms", b"local.retention.bytes", b"remote.storage.enable")],
                         [b"1", None, b"true"])

        self.fails(2, "needs a bucket: start the nodes with --bucket", "topic", "create", "u", "-c", "remote.storage.enable=true")
        altered = self.ok("topic", "alter", "t", "-c", "local.retention.ms=1h")
        self.assertIn(b"no effect until the nodes are started with --bucket", altered.err)
        self.assertNotIn(b"local.retention", self.ok("topic", "describe", "t").out)

    @long_test
    def test_a_mirror_copies_evicted_records_and_keeps_its_own_settings(self):
        self.create("t")
        self.write_evicted("t", lines(0, 500), lines(500, 1000))
        self.start(self.path("copy"))
        self.begin("mirror", "run", "--from", self.node.kafka)
        self.until(lambda: self.run_command("consume", "t", "-e").out == lines(0, 1000), "the copy")
        self.assertNotIn(b"local.retention", self.ok("topic", "describe", "t", "--output", "json").out)

    @long_test
    def test_a_formerly_compacted_range_is_read_to_its_end(self):
        self.create("t", "-c", "cleanup.policy=compact", "-c", "min.cleanable.dirty.ratio=0", "-c", "segment.ms=100")
        for number in range(12):
            keys = [b"kept%d" % number] if number % 5 == 0 else [b"same"] * 20
            self.append(batch_of([(key, b"v" * 500) for key in keys]))
        self.until(lambda: self.ok("produce", "t", "-k", "same", stdin=b"last\n") and b"v" not in self.ok(
            "consume", "t", "-e", "-o", "1:81").out, "compaction")
        self.assertEqual(self.objects("t"), [])
        self.ok("topic", "alter", "t", "-c", "cleanup.policy=delete")
        self.write_evicted("t", b"plain\n")
        left = self.ok("consume", "t", "-e", "-f", "%k\n").out.split()
        self.assertEqual([key for key in left if key != b"same"], [b"kept0", b"kept5", b"kept10"])
        self.assertEqual(self.read_with_librdkafka("t"), [self.ok("consume", "t", "-e").out.decode().split()])
        self.assertEqual(self.ok("consume", "t", "-o", "50", "-n", "1", "-f", "%o %k").out, b"81 kept5")

    def test_a_topic_that_gains_compact_keeps_its_evicted_records(self):
        self.create("t", "-c", "segment.ms=100", "-c", "min.cleanable.dirty.ratio=0", "-c", "delete.retention.ms=1")
        self.ok("produce", "t", "-f", "%k %v\n", stdin=b"gone old\nkept old\n")
        self.await_eviction("t")
        self.ok("topic", "alter", "t", "-c", "cleanup.policy=compact")
        self.ok("produce", "t", "-f", "%k %v\n", "-Z", "null", stdin=b"gone null\nother first\nother second\n")

        def has_compacted():
            self.ok("produce", "t", "-k", "other", stdin=b"last\n")
            return b"first" not in self.ok("consume", "t", "-e").out
        self.until(has_compacted, "compaction")
        before = self.node.metric("pessoa_compactions_total")
        self.until(lambda: has_compacted() and self.node.metric("pessoa_compactions_total") >= before + 2, "two more rounds")
        self.assertEqual(sorted(self.ok("consume", "t", "--latest").out.splitlines()), [b"kept\told", b"other\tlast"])
        self.assertEqual([self.list_offset("t", place) for place in (EARLIEST, EARLIEST_LOCAL, LATEST_TIERED)], [0, 2, 1])

    def test_a_damaged_or_missing_object_is_reported_and_never_skipped(self):
        def flip_last_byte(file):
            data = file.read_bytes()
            file.write_bytes(data[:-1] + bytes([data[-1] ^ 1]))
        for topic, harm in ("damaged", flip_last_byte), ("missing", Path.unlink):
            self.create(topic)
            self.write_evicted(topic, b"a\n", b"b\n", b"c\n")
            file = self.objects(topic)[1]
            intact = file.read_bytes()
            harm(file)
            self.assertIn(self.fails(1, re.escape(file.name), "consume", topic, "-e").out, (b"", b"a\n"))
            self.fails(1, re.escape(file.name), "backup", self.path(f"backup-{topic}"), "--topic", topic)
            self.assertEqual(self.ok("consume", topic, "-e", "-o", "2").out, b"c\n")
            if topic == "missing":
                self.fails(1, re.escape(file.name), "queue", "work", "q", "--from", topic, "-e", "--", "true")
            self.assertIn(file.name.encode(), self.run_command("cluster", "health").out)
            consumer = self.librdkafka(topic)
            consumer.assign([confluent_kafka.TopicPartition(topic, 0, 1)])
            self.assertEqual(consumer.poll(PATIENCE).error().code(), CORRUPT_MESSAGE)
            consumer.unassign()
            file.write_bytes(intact)
        self.until(lambda: all(self.run_command("consume", topic, "-e").out == b"a\nb\nc\n" for topic in ("damaged", "missing")),
                   "the mended objects")

    def test_one_fetch_serves_all_evicted_partitions(self):
        self.create("t", "-p", "4")
        for index in range(4):
            self.append(batch_of([(None, bytes(1000))] * 2), index)
        self.await_eviction("t")
        from_start = dict.fromkeys(range(4), 0)
        # An answer does not wait for bytes that no block has, nor does the size of a batch hold it up.
        self.assertIn([0, 1], self.fetch("t", from_start, min_bytes=1 << 20)[0])
        self.until(lambda: self.fetch("t", from_start)[0] == [[0, 1]] * 4, "all blocks")
        self.assertEqual(self.fetch("t", from_start, partition_max_bytes=10)[0], [[0, 1], [], [], []])
        self.assertEqual(self.fetch("t", from_start, max_bytes=5000)[0], [[0, 1], [0, 1], [], []])

    def lag_seconds(self):
        with urllib.request.urlopen(f"http://{self.node.at['http']}/metrics", timeout=PATIENCE) as page:
            found = re.search(r'^pessoa_group_lag_seconds{group="g",topic="t"} (.*)$', page.read().decode(), re.M)
        return found and float(found[1])

    def test_readers_wait_out_an_outage_or_fail(self):
        self.create("t", "-p", "2")
        self.append(batch_of([(None, b'{"n":1}')] * 3, age=3600))
        self.ok("group", "seek", "g", "--topic", "t", "--to", "start")
        self.await_eviction("t")
        Path(self.path("settings")).write_text("default.api.timeout.ms=1500\n")
        impatient = ("--client-settings", self.path("settings"))
        Path(self.path("sink.toml")).write_text('[sink.a]\ntype = "file"\ntopics = ["t"]\ndirectory = "archive"\nformat = "values"\n')
        counting = "SELECT 'all' AS _key, count(*) AS n FROM t GROUP BY tumble(_time, '1 second')"
        prompt = ("--grace", "0s", "--close-when-idle", "1s")
        with self.outage():
            self.ok("produce", "t", "-p", "1", stdin=b'{"n":2}\n')
            waiting = [self.begin("consume", "t", "-e"), self.begin("sql", "select sum(n) as s from t", "--output", "jsonl"),
                       self.begin("connect", "run", self.path("sink.toml"), "-e"),
                       self.begin("queue", "work", "q", "--from", "t", "-e", "--", "sh", "-c", "cat; echo")]
            endless = [self.begin("sql", *prompt, "--follow", counting), self.begin("sql", *prompt, f"INSERT INTO counts {counting}"),
                       self.begin("queue", "work", "r", "--from", "t", "--", "true")]
            failing = self.begin("backup", self.path("backup"), *impatient)

            # The other partition is served at once, also with a batch that is larger than it may give.
            self.assertEqual(self.fetch("t", {0: 0, 1: 0}, partition_max_bytes=10)[0], [[], [0]])
            began = time.monotonic()
            records, answer = self.fetch("t", {0: 0, 1: 1}, max_wait_ms=300)
            self.assertEqual((records, answer["high_watermark"], answer["log_start_offset"]), ([[], []], [3, 1], [0, 0]))
            self.assertGreater(time.monotonic() - began, 0.29)
            self.assertGreater(self.until(self.lag_seconds, "a lag"), 3599)
            self.fails(3, "bucket", "consume", "t", "-e", "-o", "@-2h", *impatient)

            self.assertNotEqual(failing[0].wait(PATIENCE), 0)
            self.assertIn("have not come from the bucket", failing[2].read_text())
            warning = "t-0: the records at offset 0 have not come from the bucket"
            self.until(lambda: all(warning in err.read_text() for _, _, err in waiting + endless), "warnings")
            self.assertEqual([process.poll() for process, _, _ in waiting], [None] * 4)
        self.assertEqual([process.wait(PATIENCE) for process, _, _ in waiting], [0] * 4)
        self.assertEqual(waiting[0][1].read_bytes(), b'{"n":2}\n' + b'{"n":1}\n' * 3)
        self.assertEqual(json.loads(waiting[1][1].read_text()), {"s": 5})
        self.assertEqual([file.read_text() for file in sorted(Path(self.path("archive")).rglob("*.jsonl"))], ['{"n":1}\n' * 3, '{"n":2}\n'])
        self.assertEqual(waiting[3][1].read_bytes(), b'{"n":2}\n' + b'{"n":1}\n' * 3)
        # A partition that could not be read was not idle, so its older records are not late.
        self.until(lambda: b'"n":3' in endless[0][1].read_bytes(), "the preview's window")
        self.until(lambda: b'"n":3' in self.ok("consume", "counts", "-e").out, "the worker's window")


if __name__ == "__main__":
    unittest.main(verbosity=2)
