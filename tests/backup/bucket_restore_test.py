"""`pessoa restore` from a directory bucket, after all disks are gone."""
import json
import shutil
import signal
import unittest
from urllib.parse import unquote

from kafka_wire import Connection
from restore_world import RestoreWorld
from s3_stand_in import S3StandIn
from tier import long_test
from world import PATIENCE, find_files

SCHEMA = b'{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}'


class BucketRestore(RestoreWorld):
    def test_an_id_that_the_bucket_has_missed_decodes_nothing_until_it_is_trusted(self):
        self.new_cluster()
        self.ok("schema", "add", "names", "-", "--type", "avro", stdin=b'"string"', env={"PESSOA_FIRST_SCHEMA_ID": "1"})
        self.ok("produce", "orders", "--create", "-p", "0", stdin=b"\0\0\0\0\1\2a\n\0\0\0\0\2\2\n")
        self.await_uploads("orders", "__pessoa_schemas")
        self.new_cluster()
        self.restore()
        self.ok("schema", "add", "shop.Order", "-", "--type", "avro", stdin=SCHEMA)
        self.fails(1, "offset 1: .*another schema store", "consume", "orders", "-e", "--decode")
        self.ok("schema", "trust", "orders")
        self.assertEqual(self.ok("consume", "orders", "-e", "--decode").out, b'"a"\n{"id":1}\n')

    def test_one_command_brings_back_topics_settings_and_groups(self):
        self.new_cluster(3)
        self.ok("topic", "create", "orders", "-p", "2", "-c", "retention.ms=86400000", "-c", "max.message.bytes=2000000")
        self.ok("topic", "create", "prices", "-p", "1", "-c", "cleanup.policy=compact")
        self.ok("topic", "create", "idle", "-p", "1")
        self.ok("schema", "add", "orders-value", "-", "--type", "avro", stdin=SCHEMA)
        values = [f"{number:06}".ljust(10_000, ".") for number in range(3000)]
        self.write("orders", [(None, value) for value in values])
        for outcome in ("abort", "commit"):
            producer = self.producer(**{"transactional.id": "ledger"})
            producer.init_transactions(PATIENCE)
            producer.begin_transaction()
            producer.produce("orders", outcome, partition=1)
            producer.flush(PATIENCE)
            getattr(producer, outcome + "_transaction")(PATIENCE)
        self.until(lambda: self.describe("orders")["partitions"][1]["highWatermark"] == 4, "the markers are written")
        self.commit("billing", "orders", 1234)
        self.commit("ahead", "orders", 5000)
        self.await_uploads("orders", "idle", "prices", "__pessoa_schemas")
        self.await_object("groups", b"billing")
        self.await_object("groups", b"ahead")
        before, archive = self.describe("orders"), self.status()["archive"]
        size = sum(file.stat().st_size for file in (self.bucket / archive / "topics").rglob("*") if file.is_file())

        self.new_cluster(3)
        report = self.restore()
        self.await_uploads("orders", "__pessoa_schemas")
        self.assertLess(sum(node.metric("pessoa_bucket_downloaded_bytes_total") for node in self.cluster), size / 100)
        self.assertEqual([report[key] for key in ("topics", "partitions", "groups", "bytesCopied")], [3, 4, 2, 0])
        self.assertAlmostEqual(report["bytes"], size, delta=size / 100)
        for pattern in ("topic prices is left out: it is compacted", "topic idle has no object", "group 'ahead' was beyond",
                        "queues, .* are left out", "retention goes on in 1 topic.*--no-retention",
                        "2 groups will continue .*'ahead', 'billing'.*compacted.*pessoa group seek"):
            self.assert_note(report, pattern)
        after = self.describe("orders")
        self.assertEqual([after[key] for key in ("id", "config")], [before[key] for key in ("id", "config")])
        self.assertEqual([len(one["replicas"]) for one in after["partitions"]], [3, 3])
        self.assertEqual([self.committed("billing"), self.committed("ahead")], [[1234, -1], [3000, -1]])
        self.assertIn(b"Order", self.ok("schema", "show", "orders-value").out)
        self.assertEqual(self.status()["archive"], archive)
        self.until(lambda: [path.name for path in self.bucket.glob("[!.]*") if find_files(path, "*/**/*")] == [archive],
                   "one archive is left")
        self.ok("cluster", "health", "-e")

        self.write("orders", [(None, "new")], partition=1)
        self.assertEqual(sorted(self.lines("orders")), sorted([*values, "commit", "new"]))
        self.assertEqual(self.kafka_values("orders", 0, len(values)), values)
        self.assertEqual(self.kafka_values("orders", 1, 2), ["commit", "new"])
        self.assert_note(self.restore(), "was restored before")
        self.assertEqual(self.describe("orders")["config"]["retention.ms"], "86400000")
        self.restore("--no-retention")
        self.assertEqual(self.describe("orders")["config"]["retention.ms"], "-1")

    @long_test
    def test_offsets_wait_for_the_results_of_all_nodes_and_then_follow_them(self):
        def offsets_wait():
            return any(lack["kind"] == "group_offsets" for lack in self.status()["waiting"])

        self.new_cluster(3)
        self.ok("topic", "create", "orders", "-p", "1")
        self.ok("topic", "create", "bills", "-p", "3")
        self.produce("orders", ["a", "b", "c"])
        self.commit("billing", "orders", 1)
        self.await_uploads("orders", "bills")
        self.await_object("groups", b"billing")
        self.until(lambda: not offsets_wait(), "the offsets are saved")

        # Uploads stop at an open transaction.
        producer = self.producer(**{"transactional.id": "slow"})
        producer.init_transactions(PATIENCE)
        producer.begin_transaction()
        producer.produce("bills", "open", partition=1)
        producer.flush(PATIENCE)
        self.write("bills", [(None, "result of b")], partition=1)
        self.commit("billing", "orders", 2)
        for _ in range(6):  # each takes an interval
            self.produce("orders", ["later"])
            self.await_ends("orders")
        self.assertTrue(offsets_wait())

        producer.commit_transaction(PATIENCE)
        self.until(lambda: not offsets_wait(), "the offsets follow the results")
        self.new_cluster()
        self.restore()
        self.assertEqual(self.committed("billing"), [2])
        self.assertIn("result of b", self.lines("bills"))

    @long_test
    def test_a_group_that_starts_over_is_not_past_input_whose_new_results_are_lost(self):
        self.small_archive()
        self.commit("billing", "orders", 2)
        self.await_object("groups", b"billing")
        self.ok("topic", "create", "bills", "-p", "1")
        producer = self.producer(**{"transactional.id": "slow"})
        producer.init_transactions(PATIENCE)
        producer.begin_transaction()
        producer.produce("bills", "open", partition=0)
        producer.flush(PATIENCE)
        self.produce("bills", ["result of a", "result of b"])
        self.commit("billing", "orders", 0, 2)
        for _ in range(6):  # each takes an interval
            self.produce("orders", ["later"])
            self.await_ends("orders")
        self.new_cluster()
        self.restore()
        self.assertEqual((self.committed("billing"), self.lines("bills")), ([0], []))

    def test_a_restored_group_is_not_past_input_whose_results_are_lost(self):
        self.small_archive()
        self.ok("topic", "create", "bills", "-p", "1")
        self.commit("billing", "orders", 1)
        self.await_uploads("bills")
        self.await_object("groups", b"billing")
        producer = self.producer(**{"transactional.id": "slow"})
        producer.init_transactions(PATIENCE)
        producer.begin_transaction()
        producer.produce("bills", "open", partition=0)
        producer.flush(PATIENCE)
        self.produce("bills", ["result of b"])
        self.commit("billing", "orders", 2)
        for _ in range(6):  # each takes an interval
            self.produce("orders", ["later"])
            self.await_ends("orders")
        self.new_cluster()
        self.restore()
        self.assertEqual((self.committed("billing"), self.lines("bills")), ([1], []))

    @long_test
    def test_groups_that_a_restore_gives_other_coordinators_stay_saved_while_newer_offsets_wait(self):
        groups = [f"reader-{number}" for number in range(8)]
        folder = self.bucket / self.small_archive() / "groups"
        self.ok("topic", "create", "bills", "-p", "1")
        self.await_uploads("bills")
        for group in groups:
            self.commit(group, "orders", 1)
        for group in groups:
            self.await_object("groups", group.encode())

        # The permit takes ten upkeep intervals, so this node saves no offsets before its restart.
        self.node.end(signal.SIGKILL)
        self.data = self.path("restored")
        self.node = self.start(self.data, "--bucket", self.address, "--bucket-interval", "200ms", "--upkeep-interval", "1s",
                               "--peer-listen", "127.0.0.1:0", "--offsets-partitions", "3", new=True)
        self.cluster = [self.node]
        self.env["PESSOA_BOOTSTRAP"] = self.node.rpc
        self.ok("cluster", "health", "-e")
        self.restore()
        self.open_transaction("slow", "bills")  # no newer offsets pass from here on
        for group in groups:
            self.commit(group, "orders", 2)
        self.node.end(signal.SIGKILL)
        self.cluster = [self.start_node(self.data, new=False)]
        self.node = self.cluster[0]
        self.until(lambda: len(list(folder.iterdir())) == 3, "the surplus objects are deleted")

        self.new_cluster()
        self.restore()
        self.assertEqual([self.committed(group) for group in groups], [[1]] * len(groups))

    @long_test
    def test_a_restored_cluster_goes_on_and_is_restored_again(self):
        self.small_archive()
        self.commit("billing", "orders", 1)
        self.await_object("groups", b"billing")
        self.new_cluster(1, "--offsets-partitions", "3")
        self.assert_note(self.restore("--no-retention"), "fewer nodes than the replicas of 1 topic")
        self.node.end(signal.SIGKILL)
        self.cluster = [self.start_node(self.data, new=False)]
        self.node = self.cluster[0]
        self.produce("orders", ["d"])
        self.commit("billing", "orders", 4)
        self.commit("later", "orders", 4)
        self.await_uploads("orders")
        self.await_object("groups", b"later")
        last_epoch = self.describe("orders")["partitions"][0]["epoch"]
        self.ok("topic", "create", "expired", "-p", "1", "-c", "retention.ms=1")
        self.produce("expired", ["a", "b"])
        self.await_uploads("expired")
        self.until(lambda: any(one["topic"] == "expired" and one["bucketBytes"] == 0 for one in self.status()["partitions"]), "it is empty")

        self.new_cluster()
        self.restore()
        self.assertEqual(self.committed("billing"), [4])
        self.assertEqual(self.describe("orders")["config"]["retention.ms"], "-1")
        self.join()
        self.until(lambda: len(self.describe("orders")["partitions"][0]["isr"]) == 2, "the new node has a replica")
        self.ok("node", "drain", "1", "--force")
        self.produce("orders", ["e"])
        self.assertEqual(self.describe("orders")["partitions"][0]["leader"], 2)
        self.assertEqual(self.lines("orders", "%o %v"), ["0 a", "1 b", "2 c", "3 d", "4 e"])
        with Connection(self.cluster[1].kafka) as connection:
            ends = [connection.ask("offset_for_leader_epoch", topic="orders", leader_epoch=epoch)["end_offset"]
                    for epoch in (0, last_epoch, last_epoch + 50)]
        self.assertEqual(ends, [[3], [4], [4]])
        self.produce("expired", ["c"])
        self.assertEqual(self.describe("expired")["partitions"][0]["highWatermark"], 3)

    def test_an_interrupted_restore_changes_nothing_in_the_archive_and_continues(self):
        archive = self.small_archive()
        self.commit("billing", "orders", 2)
        self.await_object("groups", b"billing")
        self.new_cluster()

        def content():
            return {file: file.read_bytes() for file in (self.bucket / archive).rglob("*") if file.is_file()}
        before = content()
        self.ok("topic", "create", "other", "-p", "1")
        self.fails(1, "topic other exists, and a restore from a bucket needs a cluster without topics", "restore", self.bucket)
        self.ok("topic", "delete", "other", "--yes")
        with Connection(self.node.kafka) as connection:  # librdkafka can hang in close() after its topic is deleted
            def join():
                connection.ask("find_coordinator", 0, key="billing")
                answer = connection.ask("join_group", 3, group_id="billing", member_id="", protocol_type="other", name="any",
                                        session_timeout_ms=300_000, rebalance_timeout_ms=300_000)
                member.update(member_id=answer["member_id"][0])
                return answer["error_code"] == [0]
            member = {"group_id": "billing"}
            self.until(join, "the group has a member")
            connection.ask("sync_group", 2, generation_id=1, **member)
            self.fails(1, "stop the group's consumers", "restore", self.bucket)
            self.ok("topic", "delete", "orders", "--yes")
            self.fails(1, "stop the group's consumers", "restore", self.bucket)
            self.await_object("catalog", b"orders")
            self.assertEqual(connection.ask("leave_group", 2, **member)["error_code"], [0])
        self.assertEqual(content(), before)
        self.restore("--no-retention")
        self.assertEqual(self.describe("orders")["config"]["retention.ms"], "-1")
        self.assertEqual(self.committed("billing"), [2])
        self.ok("bucket", "claim", "--yes")
        self.until(lambda: self.status()["nodes"][0]["hasPermit"], "the cluster may delete objects")
        self.assertEqual(self.lines("orders"), ["a", "b", "c"])

    def test_objects_that_an_old_catalog_lacks_are_restored_or_named(self):
        catalogs = self.bucket / self.small_archive() / "catalog"
        name, old = next((file.name, file.read_bytes()) for file in sorted(catalogs.iterdir(), reverse=True))
        self.ok("topic", "alter", "orders", "-p", "3")
        self.ok("topic", "create", "late", "-p", "1")
        self.ok("produce", "orders", "-p", "2", stdin=b"d\n")
        self.produce("late", ["e"])
        self.await_uploads("orders", "late")
        late = self.describe("late")["id"]
        self.ok("backup", self.path("saved"))
        self.new_cluster()
        for file in catalogs.iterdir():
            file.unlink()
        self.fails(4, "has no catalog(.|\n)*put the catalog back", "restore", self.bucket)
        (catalogs / name).write_bytes(old[:-1])
        self.fails(1, "cannot be used(.|\n)*keep the archive's last catalog", "restore", self.bucket)
        (catalogs / name).write_bytes(old)
        self.fails(1, f"(?s)orders has objects for 3 partitions.*1 other topic.*{late}.*set-aside", "restore", self.bucket)
        self.assertEqual(sorted(self.lines("orders", "%p %v")), ["0 a", "0 b", "0 c", "2 d"])
        self.fails(1, late, "restore", self.bucket)
        self.assertIn(b"may have the only copy", self.ok("bucket").out)
        self.assertNotIn(b"delete the topic", self.fails(1, "also delete its records in the bucket", "restore", self.path("saved")).err)

    def test_several_archives_are_listed_and_damage_is_named(self):
        first = self.small_archive()
        self.produce("orders", ["d"])
        self.await_uploads("orders")
        second = self.small_archive("clicks")
        self.fails(1, "needs a cluster without topics", "restore", self.bucket, "--archive", first)
        self.new_cluster()
        listed = self.fails(2, "has 2 archives(.|\n)*--archive ID", "restore", self.bucket).err.decode()
        self.assertRegex(listed, first + r".* \d+ B +orders")
        self.assertRegex(listed, second + ".* clicks")
        self.fails(4, "has no archive", "restore", self.bucket, "--archive", "A" * 21 + "Q")
        self.fails(2, "is no id of an archive", "restore", self.bucket, "--archive", "x")
        self.fails(2, "restored as a whole", "restore", self.bucket, "--topic", "orders")
        self.fails(2, f"the cluster's bucket is {self.bucket}, not s3://events/prod", "restore", "s3://events/prod")

        newest = self.objects(first)[0]
        sound = shutil.copy(newest, self.path("object"))
        self.assertEqual([json.loads(line)["value"] for line in self.ok("set-aside", sound).out.splitlines()][-1], "d")
        newest.write_bytes(newest.read_bytes()[:-1])
        self.fails(1, "bytes are damaged", "set-aside", newest)
        newest.write_bytes(newest.read_bytes()[:30])
        self.fails(1, "no readable object", "set-aside", newest)
        self.fails(1, f"{newest.name} .* cannot be used(.|\n)*remove it", "restore", self.bucket, "--archive", first)
        self.assertEqual(self.ok("topic", "list", "--output", "json").json(), [])
        newest.unlink()
        self.fails(1, f"(?s){newest.name} is missing.*/0.receipt .*ends at offset 4; nothing was restored.*remove that receipt",
                   "restore", self.bucket, "--archive", first)
        receipt = newest.parent.with_suffix(".receipt")
        receipt.write_bytes(receipt.read_bytes()[:-1])
        self.fails(1, "0.receipt .* cannot be used", "restore", self.bucket, "--archive", first)
        receipt.unlink()
        shutil.rmtree(self.bucket / first / "alive", ignore_errors=True)
        self.restore("--archive", first)
        self.assertEqual(self.lines("orders"), ["a", "b", "c"])

    def test_an_archive_in_s3_that_still_grows_is_refused(self):
        self.fails(4, "runs without --bucket", "restore", "s3://bucket/prod")
        server = S3StandIn(self.addCleanup)
        objects = server.buckets["bucket"]
        self.address = f"s3://bucket/prod?endpoint={server.url}"
        self.node_env = {"AWS_ACCESS_KEY_ID": server.USER, "AWS_SECRET_ACCESS_KEY": server.PASSWORD}
        self.new_cluster()
        self.ok("topic", "create", "orders", "-p", "1")
        self.until(lambda: any("/catalog/" in key and b"orders" in one.body for key, one in objects.copy().items()), "it is in a catalog")
        for value in "ab":
            self.produce("orders", [value])
            self.await_ends("orders")
        self.new_cluster()
        newest = min(key for key in objects.copy() if "/0/" in key)
        del objects[newest.rpartition("/")[0] + ".receipt"]
        objects.pop(newest.partition("/topics/")[0] + "/alive/1", None)
        late, listings = objects.pop(newest), []

        def upload_before_the_last_check(request):
            if f"prefix={newest.rpartition('/')[0]}" in unquote(request.path):
                listings.append(request)
            if len(listings) == 3:
                objects[newest] = late
        server.fault = upload_before_the_last_check
        self.fails(1, "another cluster still uploads topic orders", "restore", "s3://bucket/prod")
        self.fails(1, "differs from the one in archive(.|\n)*delete the topic", "restore", "s3://bucket/prod")
        self.ok("topic", "delete", "orders", "--yes")
        self.ok("restore", "s3://bucket/prod/")
        self.assertEqual(self.lines("orders"), ["a", "b"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
