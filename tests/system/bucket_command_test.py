"""`pessoa bucket`, and the bucket in health and metrics."""
import re
import shutil
import signal
import unittest
import urllib.request

from bucket_command_world import RECORDS, BucketCommandWorld
from tier import long_test
from world import PATIENCE

STRAY, OTHER_ARCHIVE = "S" * 21 + "A", "O" * 21 + "A"


class BucketCommand(BucketCommandWorld):
    def reasons(self, node):
        return "\n".join(self.run_command("cluster", "health", "--output", "json", "-b", node.rpc).json()["reasons"])

    def all_nodes_say(self, pattern):
        for node in self.numbered.values():
            self.eventually(lambda node=node: self.reasons(node), lambda reasons: re.search(pattern, reasons))

    def start_three(self):
        for number in 1, 2, 3:
            self.start_numbered(number, *self.bucket_flags())
        self.ok("cluster", "health", "-e")

    def test_without_a_bucket_each_command_says_how_to_get_one(self):
        self.start()
        self.ok("produce", "orders", "--create", stdin=b"a\n")
        for words in [], ["claim", "--yes"], ["purge", STRAY, "--yes"], ["give-up", "orders", "-p", "0", "--yes"]:
            self.fails(4, "(?s)has no bucket.*--bucket s3://", "bucket", *words)
        self.assertEqual((self.status()["bucket"], self.status()["partitions"]), (None, []))
        self.assertEqual(self.run_command("bucket", "--json").json(), self.status())
        self.assertNotIn(b"did you mean", self.fails(2, "unknown command", "bucket", "purg").err)
        self.fails(2, "not the id of a folder", "bucket", "purge", "../x", "--yes")
        self.assertNotIn(b"local start", self.ok("topic", "describe", "orders").out)
        self.assertNotIn("localStart", self.ok("topic", "describe", "orders", "--output", "json").json()["partitions"][0])

    def test_three_nodes_report_uploads_an_outage_and_a_silent_node(self):
        self.start_three()
        self.evict("orders", "-p", "3", "-r", "1")
        self.ok("topic", "create", "table", "-c", "cleanup.policy=compact")
        self.every_node_gives_the_same_figures()
        self.an_outage_is_named_and_stops_no_restart()
        self.a_silent_node_is_named()

    def every_node_gives_the_same_figures(self):
        files = self.objects("orders")
        for node in self.nodes:
            status = self.eventually(lambda node=node: self.status("-b", node.rpc),
                                     lambda status: [topic["state"] for topic in status["topics"]] == ["current", "local_only"])
            first = status["partitions"][0]
            self.assertEqual((status["bucket"], status["complete"], status["problems"]), (str(self.bucket), True, []))
            self.assertEqual([first[name] for name in ("logStart", "localStart", "uploadedEnd", "objects", "waitingBytes")],
                             [0, RECORDS, RECORDS, len(files), 0])
            self.assertTrue(0 < first["bucketBytes"] <= sum(file.stat().st_size for file in files))
            described = self.ok("topic", "describe", "orders", "--output", "json", "-b", node.rpc).json()["partitions"]
            self.assertEqual([each.get("localStart") for each in described], [RECORDS, None, None])
        self.assertRegex(self.ok("bucket").out.decode(), rf"orders +3 +{len(files)} .* {RECORDS} +0 B +current\ntable .*compacted")
        self.assertRegex(self.ok("bucket", "--topic", "orders").out.decode(), rf"local start.*\n +0 +\d +0 +{RECORDS} +{RECORDS} ")
        self.assertRegex(self.ok("topic", "describe", "orders").out.decode(), rf"local start.*\n.* 0 +{RECORDS} +{RECORDS} +{RECORDS}\n")
        roles = [actor["role"] for actor in self.ok("cluster", "actors", "--output", "json").json()["actors"]]
        self.assertEqual((roles.count("bucket"), roles.count("archiver")), (3, 4))
        self.fails(4, "missing", "bucket", "--topic", "missing")
        self.assertEqual([sum(node.metric("pessoa_bucket_" + name) for node in self.nodes)
                          for name in ("objects", "stored_bytes", "evicted_records", "ready")],
                         [len(files), first["bucketBytes"], RECORDS, 3])

    def an_outage_is_named_and_stops_no_restart(self):
        self.break_bucket()
        self.ok("produce", "orders", "-p", "0", stdin=b"late\n")
        first = self.eventually(lambda: self.status()["partitions"][0], lambda first: first["state"] == "failing")
        self.assertGreater(first["waitingBytes"], 0)
        self.assertEqual(self.run_command("bucket").status, 3)
        leader = self.numbered[first["leader"]]
        self.all_nodes_say(f"node {first['leader']}: .*{re.escape(str(self.bucket))}")
        self.eventually(lambda: leader.metric("pessoa_bucket_ready"), lambda ready: ready == 0)
        for name in "waiting_bytes", "waiting_seconds", "errors_total", r'partitions\{state="failing"\}':
            self.assertGreater(leader.metric("pessoa_bucket_" + name), 0, name)
        self.fails(3, "may still exist", "bucket", "give-up", "orders", "-p", "0", "--yes")
        for node in self.nodes:
            with urllib.request.urlopen(f"http://{node.at['http']}/readyz?in-sync", timeout=PATIENCE) as answer:
                self.assertEqual(answer.status, 200)
        self.mend_bucket()
        self.eventually(lambda: self.status()["partitions"][0], lambda first: first["uploadedEnd"] == RECORDS + 1)
        self.ok("cluster", "health", "-e")

    def a_silent_node_is_named(self):
        self.numbered[3].end(signal.SIGKILL)
        ended = self.run_command("bucket")
        self.assertEqual(ended.status, 3)
        self.assertRegex(ended.out.decode(), r"(?s)node 3 does not answer.*orders\[\d\]: .*orders +3 +\? +\?")
        status = self.status()
        self.assertEqual((status["complete"], status["topics"][0]["objects"], status["nodes"][2]["state"]), (False, None, "unknown"))
        lost = next(each["partition"] for each in status["partitions"] if each["state"] == "unknown")
        self.fails(3, "try again", "bucket", "give-up", "orders", "-p", str(lost), "--yes")

    def test_a_rolling_restart_adds_a_bucket_and_a_node_with_another_is_named(self):
        for number in 1, 2, 3:
            self.start_numbered(number)
        for number in 1, 2, 3:
            self.ok("cluster", "health", "-e")
            self.start_numbered(number, *self.bucket_flags())
            if number == 1:
                self.eventually(lambda: self.run_command("cluster", "health", "--output", "json", "-b", self.numbered[2].rpc).json(),
                                lambda health: health["healthy"] and "--bucket" in "".join(health["notes"]))
        self.eventually(self.status, lambda status: [node["state"] for node in status["nodes"]] == ["ready"] * 3)
        for flags, words in ([], "no --bucket"), (self.bucket_flags(self.path("other")), "--bucket " + self.path("other")):
            self.start_numbered(3, *flags)
            self.all_nodes_say(re.escape(f"node 3 has {words}, and the cluster's records are in {self.bucket}: restart"))
            ended = self.run_command("bucket", "-b", self.numbered[3].rpc)
            self.assertEqual((ended.status, f"problem  node 3 has {words}" in ended.out.decode()), (3, True), ended)

    def test_the_records_of_a_stuck_partition_are_given_up(self):
        self.start_numbered(1, *self.bucket_flags())
        self.evict("orders")
        self.fails(1, "is not stuck", "bucket", "give-up", "orders", "-p", "0", "--yes")
        self.fails(4, r"no partition orders\[7\]", "bucket", "give-up", "orders", "-p", "7", "--yes")
        files = self.objects("orders")
        self.numbered[1].end()
        for file in files[1:]:
            file.unlink()
        node = self.start_numbered(1, *self.bucket_flags())
        self.ok("produce", "orders", stdin=b"kept\n")
        intact = self.eventually(lambda: self.status()["partitions"][0], lambda first: first["state"] == "stuck")["uploadedEnd"]
        self.assertEqual(len(self.ok("consume", "orders", "-n", str(intact)).out.split()), intact)
        self.all_nodes_say(rf"orders\[0\]: uploads have stopped.* {intact} to {RECORDS - 1}.*copy.*'pessoa bucket give-up orders -p 0'")
        self.assertEqual((self.run_command("bucket").status, node.metric(r'pessoa_bucket_partitions\{state="stuck"\}')), (3, 1))
        self.fails(2, f"(?s)would delete .* 0 to {RECORDS - 1} .*--yes", "bucket", "give-up", "orders", "-p", "0")
        self.assertEqual(self.status()["partitions"][0]["logStart"], 0)
        self.assertIn(b"0 to %d are deleted" % (RECORDS - 1), self.ok("bucket", "give-up", "orders", "-p", "0", "--yes").err)
        self.eventually(lambda: self.status()["partitions"][0], lambda first: first["uploadedEnd"] == RECORDS + 1)
        self.ok("cluster", "health", "-e")
        self.assertEqual(self.ok("consume", "orders", "-e").out, b"kept\n")

    @long_test
    def test_the_records_of_a_damaged_object_are_given_up(self):
        node = self.start_numbered(1, *self.bucket_flags())
        self.evict("orders")
        oldest = self.objects("orders")[0]
        content = oldest.read_bytes()
        oldest.write_bytes(content[:-20] + bytes([content[-20] ^ 1]) + content[-19:])
        self.fails(1, "damaged", "consume", "orders", "-e")
        self.all_nodes_say(rf"orders\[0\]: .*{oldest.name}.* is damaged.*give-up orders -p 0 --before OFFSET")
        self.assertEqual(node.metric("pessoa_bucket_damaged_partitions"), 1)
        end = int(re.search(r"offsets 0 to (\d+)", self.status()["partitions"][0]["damage"])[1]) + 1
        self.fails(2, "--before OFFSET", "bucket", "give-up", "orders", "-p", "0", "--yes")
        self.fails(2, f"at most {RECORDS}", "bucket", "give-up", "orders", "-p", "0", "--before", str(RECORDS + 1), "--yes")
        self.ok("bucket", "give-up", "orders", "-p", "0", "--before", str(end), "--yes")
        self.ok("cluster", "health", "-e")
        self.assertEqual(self.ok("consume", "orders", "-e").out.split(), [b"%d" % number for number in range(end, RECORDS)])

    def test_no_records_are_given_up_for_an_object_that_the_disks_or_a_copy_can_replace(self):
        self.start_numbered(1, *self.bucket_flags())
        self.ok("topic", "create", "orders", "-p", "1")
        for end in 1, 2, 3:
            self.ok("produce", "orders", stdin=b"a\n")
            self.eventually(lambda: self.status()["partitions"][0], lambda first, end=end: first["uploadedEnd"] == end)
        _, middle, newest = self.objects("orders")
        self.numbered[1].end()
        middle.unlink()
        self.start_numbered(1, *self.bucket_flags())
        self.ok("topic", "alter", "orders", "-c", "local.retention.ms=1")
        self.all_nodes_say("is missing.*no record from offset 1 on is lost.*eviction stops.*copy the readable records")
        self.numbered[1].end()
        newest.write_bytes(newest.read_bytes()[:30])
        self.start_numbered(1, *self.bucket_flags())
        self.all_nodes_say("the partition's newest")
        self.fails(3, "the partition's newest, so put a sound copy back", "bucket", "give-up", "orders", "-p", "0", "--yes")

    def test_a_tombstone_stays_while_the_bucket_has_its_key(self):
        """Otherwise the key would come back when compaction is switched off, and its record is evicted."""
        self.start_numbered(1, *self.bucket_flags())
        compaction = "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0", "delete.retention.ms=1"
        self.ok("topic", "create", "uploaded", "-p", "1")
        self.ok("topic", "create", "local", "-p", "1", "-c", "remote.storage.enable=false")
        for topic in "uploaded", "local":
            self.ok("produce", topic, "-k", "gone", stdin=b"secret\n")
        self.eventually(lambda: self.status("--topic", "uploaded")["partitions"][0], lambda first: first["uploadedEnd"] == 1)
        for topic in "uploaded", "local":
            told = self.ok("topic", "alter", topic, *(f"--config={one}" for one in compaction), "-c", "local.retention.ms=-1").err
            self.assertIn(b"a compacted topic is not uploaded", told)
            self.ok("produce", topic, "-k", "gone", "-Z", "null", stdin=b"null\n")

        def offsets_after_a_write():
            for topic in "uploaded", "local":
                self.ok("produce", topic, "-k", "filler", stdin=b"x\n")
            return [[int(word) for word in self.ok("consume", topic, "-e", "-f", "%o ").out.split()] for topic in ("uploaded", "local")]

        kept = self.eventually(offsets_after_a_write, lambda found: found[1][0] > 1)[0]
        for _ in range(3):  # more passes of compaction than the other topic needed to lose its tombstone
            kept = self.eventually(offsets_after_a_write, lambda found, last=kept[-1]: last not in found[0])[0]
        self.assertEqual(kept[0], 1)

    def test_health_says_where_records_are_that_older_disks_lack(self):
        self.start_numbered(1, *self.bucket_flags())
        self.evict("orders")
        self.numbered[1].end()
        shutil.copytree(self.path("1"), self.path("older"))
        self.start_numbered(1, *self.bucket_flags())
        self.ok("produce", "orders", stdin=b"lost\n")
        self.eventually(lambda: self.status()["partitions"][0], lambda first: first["uploadedEnd"] == RECORDS + 1)
        self.numbered[1].end()
        shutil.rmtree(self.path("1"))
        shutil.move(self.path("older"), self.path("1"))
        self.start_numbered(1, *self.bucket_flags())
        self.all_nodes_say("pessoa bucket claim")
        self.ok("bucket", "claim", "--yes")
        self.all_nodes_say(rf"orders\[0\]: .* from offset {RECORDS} on .* abandoned objects .*set-aside.*acknowledge")
        self.eventually(lambda: self.ok("bucket").out, lambda text: b"orders has 1 abandoned object " in text)
        self.ok("cluster", "acknowledge")
        self.ok("cluster", "health", "-e")

    def test_a_foreign_catalog_is_claimed_and_stray_folders_are_purged(self):
        node = self.start_numbered(1, *self.bucket_flags())
        self.evict("orders")
        topics = self.topics_folder()
        own = max((topics.parent / "catalog").iterdir())
        foreign = own.with_name(own.name[:-2] + ("11" if own.name[-2:] != "11" else "22"))
        foreign.write_bytes(own.read_bytes())
        self.all_nodes_say("pessoa bucket claim")
        self.assertEqual(node.metric("pessoa_bucket_permit"), 0)
        self.fails(2, f"(?s)would remove.*{foreign.name}.*--yes", "bucket", "claim")
        self.assertTrue(foreign.exists())
        self.ok("bucket", "claim", "--yes")
        self.assertFalse(foreign.exists())
        self.ok("cluster", "health", "-e")

        strays = {STRAY: topics / STRAY / "0" / "1", OTHER_ARCHIVE: self.bucket / OTHER_ARCHIVE / "catalog" / "1"}
        for file in strays.values():
            file.parent.mkdir(parents=True)
            file.write_text("x")
        status = self.eventually(self.status, lambda status: status["nodes"][0]["hasPermit"])
        self.assertEqual((status["folders"], status["otherArchives"]), ([STRAY], [OTHER_ARCHIVE]))
        self.assertIn(f"'pessoa bucket purge {STRAY}'", self.ok("bucket").out.decode())
        for name, file in strays.items():
            self.fails(2, f"(?s)would delete .*{name}.*--yes", "bucket", "purge", name)
            self.assertTrue(file.exists())
            self.ok("bucket", "purge", name, "--yes")
            self.assertFalse(file.exists())
            self.fails(4, name, "bucket", "purge", name)
            self.assertIn(f"asked to purge folder {name}", node.errors())
        for name in self.objects("orders")[0].parents[1].name, status["archive"]:
            self.assertNotEqual(self.run_command("bucket", "purge", name, "--yes").status, 0)
        self.assertEqual(len(self.ok("consume", "orders", "-e").out.split()), RECORDS)

    @long_test
    def test_more_partitions_than_one_answer_holds_are_listed_once(self):
        self.start_numbered(1, "--bucket", str(self.bucket))
        self.ok("topic", "create", "many", "-p", "2001")
        self.ok("topic", "create", "one")
        self.assertEqual([(each["topic"], each["partition"]) for each in self.status()["partitions"]],
                         [("many", index) for index in range(2001)] + [("one", 0)])


if __name__ == "__main__":
    unittest.main(verbosity=2)
