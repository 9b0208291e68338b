"""`pessoa bucket` says what a restore would lack, and a rehearsing cluster says that it saves nothing."""
import subprocess
import unittest

from bucket_command_world import RECORDS, BucketCommandWorld
from kafka_wire import Connection
from world import BINARY, PATIENCE, find_files


class Unsaved(BucketCommandWorld):
    def start_without_early_permit(self):
        """With the default upkeep interval, ten listings take five minutes."""
        return self.start_numbered(1, "--bucket", str(self.bucket), "--bucket-interval", "200ms")

    def waiting(self):
        return [lack["kind"] for lack in self.ok("bucket", "--json").json()["waiting"]]

    def await_first(self, **wanted):
        return self.eventually(lambda: self.status("--topic", "a")["partitions"][0],
                               lambda found: all(found.get(name) == value for name, value in wanted.items()))

    def delete_records(self, node, topic, before):
        with Connection(node.kafka) as connection:
            answer = connection.ask("delete_records", name=topic, offset=before, timeout_ms=1000 * PATIENCE)
        self.assertEqual(answer["low_watermark"], [before])

    def test_a_first_drill_has_the_offsets_and_a_restart_shows_what_waits_for_the_permit(self):
        self.start_without_early_permit()
        self.ok("produce", "a", "--create", stdin=b"".join(b"%d\n" % number for number in range(20)))
        self.ok("consume", "a", "-g", "billing", "-n", "10")
        self.eventually(lambda: [file.read_bytes() for file in find_files(self.bucket, "*/groups/*")],
                        lambda found: any(b"billing" in content for content in found))
        self.eventually(self.waiting, lambda kinds: not kinds)
        self.await_first(state="current", uploadedEnd=20, savedStart=0)

        node = self.start_without_early_permit()
        self.await_first(state="current")
        self.eventually(self.waiting, lambda kinds: not kinds)  # it has found the saved ones
        self.ok("consume", "a", "-g", "billing", "-n", "5")
        self.assertIn("group_offsets", self.waiting())
        self.delete_records(node, "a", 3)
        self.assertIn("deleted records below offset 3", self.await_first(state="waiting", logStart=3, savedStart=0)["reason"])
        self.assertRegex(self.ok("bucket").out.decode(), r"(?s)waiting  group offsets at node 1.*no copy of the cluster.*\na .* waiting: ")
        self.assertGreater(node.metric("pessoa_bucket_offsets_waiting_seconds"), 0)
        self.assertEqual(node.metric(r'pessoa_bucket_partitions\{state="waiting"\}'), 1)
        self.ok("cluster", "health")

        self.start_numbered(1, *self.bucket_flags())
        self.await_first(state="current", savedStart=3)
        self.eventually(self.waiting, lambda kinds: not kinds)

    def test_records_behind_an_open_transaction_wait(self):
        node = self.start_numbered(1, *self.bucket_flags())
        self.ok("produce", "a", "--create", stdin=b"first\n")
        self.await_first(state="current", uploadedEnd=1)
        with subprocess.Popen([BINARY, "produce", "a", "-p", "0", "--atomic"], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL,
                              env=self.env) as writer:
            writer.stdin.write(b"open\n")
            writer.stdin.flush()
            self.eventually(lambda: self.ok("topic", "describe", "a", "--output", "json").json()["partitions"][0],
                            lambda first: first["highWatermark"] == 2)
            self.ok("produce", "a", "-p", "0", stdin=b"behind\n")
            held = self.status("--topic", "a")["partitions"][0]
            self.assertEqual((held["state"], held["uploadedEnd"]), ("waiting", 1))
            self.assertIn("open transaction", held["reason"])
            for name in "waiting_bytes", "waiting_seconds", r'partitions\{state="waiting"\}':
                self.eventually(lambda name=name: node.metric("pessoa_bucket_" + name), lambda value: value > 0)
        self.await_first(state="current", uploadedEnd=4, waitingBytes=0)

    def test_records_wait_and_what_is_never_saved_is_named(self):
        self.start_numbered(1, "--bucket", str(self.bucket))
        self.ok("produce", "a", "--create", stdin=b"one\n")
        self.await_first(state="waiting", uploadedEnd=None)
        self.assertEqual(self.status()["leftOut"], [])
        self.ok("topic", "create", "table", "-c", "cleanup.policy=compact")
        self.ok("topic", "create", "scratch", "-c", "remote.storage.enable=false")
        self.ok("queue", "create", "jobs", "--from", "a")
        self.assertEqual({(lack["kind"], lack["name"]) for lack in self.status()["leftOut"]},
                         {("topic", "table"), ("topic", "scratch"), ("queues", None)})
        self.assertRegex(self.ok("bucket").out.decode(), "left out topic table: .*compacted.*'pessoa backup'")
        self.assertEqual([lack["name"] for lack in self.status("--topic", "table")["leftOut"]], ["table", None])

    def test_an_idle_node_renews_its_sign_of_life(self):
        self.start_numbered(1, *self.bucket_flags())
        sign = self.eventually(lambda: list(find_files(self.bucket, "*/alive/1")), bool)[0]
        first = sign.read_bytes()
        self.eventually(sign.read_bytes, lambda content: content != first)

    def test_a_rehearsal_says_so_keeps_its_own_records_and_follows_deletions(self):
        original = self.start_numbered(1, *self.bucket_flags())
        self.evict("a")
        oldest, archive = self.objects("a")[0], self.status()["archive"]
        rehearsal = self.start(self.path("rehearsal"), "--peer-listen", "127.0.0.1:0", *self.bucket_flags())
        self.ok("restore", str(self.bucket), "--rehearse", "--archive", archive)
        self.ok("produce", "a", stdin=b"test\n")
        self.await_first(state="rehearsing", localStart=RECORDS)
        status = self.ok("bucket", "--json").json()
        self.assertEqual((status["rehearsal"], status["nodes"][0]["state"], status["nodes"][0]["mayEvict"]), (True, "rehearsing", False))
        for command in ["bucket"], ["cluster", "health"]:
            self.assertIn(b"rehearses a restore", self.ok(*command).out)
        self.assertEqual((rehearsal.metric("pessoa_bucket_rehearsal"), rehearsal.metric("pessoa_bucket_ready")), (1, 1))
        for command in ["claim"], ["purge", "S" * 21 + "A"]:
            self.assertIn(b"rehearses a restore", self.run_command("bucket", *command, "--yes").err)
        self.eventually(lambda: self.status("-b", original.rpc)["otherArchives"], lambda others: not others)

        self.delete_records(original, "a", RECORDS // 3)
        self.eventually(oldest.exists, lambda exists: not exists)
        self.run_command("consume", "a", "-e")
        self.await_first(logStart=RECORDS // 3)
        self.assertEqual(self.ok("consume", "a", "-e").out.split(), [b"%d" % number for number in range(RECORDS // 3, RECORDS)] + [b"test"])
        self.assertEqual(self.status("-b", original.rpc)["problems"], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
