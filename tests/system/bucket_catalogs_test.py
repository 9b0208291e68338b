"""Catalogs in a directory bucket: topics that come and go, group offsets, wrong and emptied buckets, and copies of a cluster."""
import os
import shutil
import signal
import time
import unittest
from pathlib import Path

from bucket_command_world import RECORDS, BucketCommandWorld
from kafka_wire import Connection
from tier import long_test
from world import PATIENCE, suspend

ALL = [b"%d" % number for number in range(RECORDS)]


def files_in(folder):
    """Tolerates folders that vanish meanwhile."""
    return sorted(Path(at, name) for at, _, names in os.walk(folder) for name in names if Path(at).name != ".tmp")


class Catalogs(BucketCommandWorld):
    def read(self, topic, *flags):
        return self.ok("consume", topic, "-e", *flags).out.split()

    def catalogs(self):
        return files_in(self.topics_folder().parent / "catalog")

    def wait_for_nodes(self, *flags, **wanted):
        return self.eventually(lambda: self.status(*flags)["nodes"],
                               lambda nodes: all(node[key] == value for node in nodes for key, value in wanted.items()))

    def wait_for_content(self, folder, holds):
        def read():
            try:
                return [file.read_bytes() for file in files_in(folder)]
            except FileNotFoundError:
                return None
        self.eventually(read, lambda contents: contents is not None and holds(contents))

    def test_catalogs_and_folders_follow_the_topics_across_a_failover(self):
        for number in 1, 2, 3:
            self.start_numbered(number, *self.bucket_flags())
        self.ok("cluster", "health", "-e")
        self.evict("orders", "-c", "retention.ms=123456789")
        archive = self.topics_folder().parent
        self.wait_for_content(archive / "catalog", lambda found: len(found) == 1 and b"123456789" in found[0])
        self.assertEqual(self.read("orders", "-g", "billing"), ALL)
        self.wait_for_content(archive / "groups", lambda found: any(b"billing" in content for content in found))

        # Pulsar 9962: a deleted topic's objects stayed.
        first = self.objects("orders")[0]
        self.ok("topic", "delete", "orders", "--yes")
        self.numbered[1].end(signal.SIGKILL)
        self.env["PESSOA_BOOTSTRAP"] = self.numbered[2].rpc
        self.eventually(lambda: files_in(first.parents[1]), lambda files: not files)
        self.start_numbered(1, *self.bucket_flags())
        self.evict("orders")
        self.assertNotEqual(self.objects("orders")[0], first)
        self.wait_for_content(archive / "catalog", lambda found: len(found) == 1 and b"123456789" not in found[0])
        self.wait_for_content(archive / "groups", lambda found: found and not any(b"billing" in content for content in found))

        first.parent.mkdir(parents=True, exist_ok=True)
        first.write_bytes(b"a late upload")
        self.eventually(first.exists, lambda exists: not exists)
        self.assertEqual(self.read("orders"), ALL)
        self.assertEqual((self.status()["folders"], self.status()["otherArchives"]), ([], []))

    def test_a_wrong_bucket_gets_nothing_and_costs_no_record(self):
        self.start_numbered(1, *self.bucket_flags())
        self.evict("orders")
        wrong = Path(self.path("wrong"))
        node = self.start_numbered(1, *self.bucket_flags(wrong))
        self.ok("topic", "create", "later", "-c", "local.retention.ms=1")
        self.ok("produce", "later", stdin=b"kept\n")
        self.wait_for_nodes(state="no_catalog")
        time.sleep(1)  # five bucket intervals, in which nothing is to happen
        self.assertEqual((files_in(wrong), self.read("later")), ([], [b"kept"]))
        self.assertEqual(node.errors().count(f"start this node with --bucket '{self.bucket}'"), 1, node.errors())
        self.start_numbered(1, *self.bucket_flags())
        self.assertEqual(self.read("orders"), ALL)
        self.eventually(lambda: self.status("--topic", "later")["partitions"][0], lambda first: first["localStart"] == 1)

    @long_test
    def test_a_bucket_that_has_moved_goes_on_under_its_new_name(self):
        self.start_numbered(1, *self.bucket_flags())
        self.evict("orders")
        self.numbered[1].end()
        moved = self.bucket.rename(self.path("moved"))
        self.start_numbered(1, *self.bucket_flags(moved))
        self.assertEqual(self.read("orders"), ALL)
        self.wait_for_nodes(hasPermit=True)
        self.assertEqual(self.ok("bucket", "--output", "json").json()["bucket"], str(moved))

    def test_an_emptied_bucket_is_named_and_begins_anew_after_a_claim(self):
        self.start_numbered(1, *self.bucket_flags())
        self.evict("evicted")
        self.ok("topic", "create", "local")
        self.ok("produce", "local", stdin=b"kept\n")
        self.eventually(lambda: self.status("--topic", "local")["partitions"][0], lambda first: first["uploadedEnd"] == 1)
        before = self.topics_folder().parent
        before.rename(self.path("lost"))
        self.wait_for_nodes(state="no_catalog", mayUpload=False)
        self.assertIn(b"pessoa bucket claim", self.fails(3, "", "cluster", "health").out)
        self.ok("topic", "alter", "local", "-c", "local.retention.ms=1")

        self.assertIn(b"begins anew", self.ok("bucket", "claim", "--yes").err)
        self.assertNotEqual(self.topics_folder().parent, before)
        self.eventually(lambda: self.status("--topic", "local")["partitions"][0], lambda first: first["localStart"] == 1)
        self.assertEqual(self.read("local"), [b"kept"])
        self.eventually(lambda: self.status("--topic", "evicted")["partitions"][0], lambda first: first["state"] == "stuck")
        self.ok("bucket", "give-up", "evicted", "-p", "0", "--yes")
        self.ok("cluster", "health", "-e")

    def test_a_bucket_without_catalogs_is_claimed_only_with_all_its_objects(self):
        self.start_numbered(1, *self.bucket_flags())
        self.evict("orders")
        objects, catalogs = self.objects("orders"), self.topics_folder().parent / "catalog"
        self.numbered[1].end()
        shutil.rmtree(catalogs)
        self.start_numbered(1, *self.bucket_flags())
        self.wait_for_nodes(state="no_catalog")
        for missing in objects[:2]:
            away = missing.rename(self.path("away"))
            self.fails(1, "objects of orders/0 are missing", "bucket", "claim", "--yes")
            away.rename(missing)
        self.assertIn(b"objects, but no catalog", self.ok("bucket", "claim", "--yes").err)
        self.assertEqual(self.read("orders"), ALL)

    def test_a_copy_of_a_running_cluster_deletes_nothing_of_the_original(self):
        original = self.start_numbered(1, *self.bucket_flags())
        for topic in "trimmed", "deleted":
            self.evict(topic)
        self.assertEqual(self.read("trimmed", "-g", "billing"), ALL)
        groups = self.topics_folder().parent / "groups"
        self.wait_for_content(groups, lambda found: any(b"billing" in content for content in found))
        objects = self.objects("trimmed") + self.objects("deleted")
        suspend(original.process)
        shutil.copytree(self.path("1"), self.path("copy"))
        original.process.send_signal(signal.SIGCONT)

        copy = self.start(self.path("copy"), "--peer-listen", "127.0.0.1:0", *self.bucket_flags(), new=False)
        self.assertEqual(self.read("trimmed", "-g", "of-the-copy"), ALL)
        with Connection(copy.kafka) as connection:
            answer = connection.ask("delete_records", name="trimmed", offset=RECORDS, timeout_ms=1000 * PATIENCE)
        self.assertEqual(answer["low_watermark"], [RECORDS])
        self.ok("topic", "delete", "deleted", "--yes")
        for node in original, copy:
            self.wait_for_nodes("-b", node.rpc, state="shared", hasPermit=False)
            self.assertIn(b"pessoa bucket claim", self.fails(3, "", "cluster", "health", "-b", node.rpc).out)
        listings = r'pessoa_bucket_requests_total\{request="list"\}'
        enough = copy.metric(listings) + 30  # three times those of a permit
        self.eventually(lambda: copy.metric(listings), lambda count: count > enough)
        self.assertEqual([file for file in objects if not file.exists()], [])
        self.wait_for_content(groups, lambda found: not any(b"of-the-copy" in content for content in found))

        # The original reads from the bucket, and not from its memory.
        original = self.start_numbered(1, *self.bucket_flags())
        self.assertEqual((self.read("trimmed"), self.read("deleted")), (ALL, ALL))

        self.run_command("bucket", "claim", "--yes")  # it fails if the copy is quick
        self.wait_for_nodes(state="shared", hasPermit=False)
        copy.end()
        self.ok("bucket", "claim", "--yes")
        self.wait_for_nodes(state="ready", hasPermit=True)
        self.assertEqual((len(self.catalogs()), self.read("trimmed"), self.read("deleted")), (1, ALL, ALL))
        folder = self.objects("deleted")[0].parent
        self.ok("topic", "delete", "deleted", "--yes")
        self.eventually(lambda: files_in(folder), lambda files: not files)

    def check_deletes_only_after_a_claim(self, heir, objects):
        self.assertEqual(self.read("orders"), ALL)
        self.ok("topic", "delete", "orders", "--yes")
        listings = r'pessoa_bucket_requests_total\{request="list"\}'
        enough = heir.metric(listings) + 30  # three times those of a permit
        self.eventually(lambda: heir.metric(listings), lambda count: count > enough)
        self.assertEqual([file for file in objects if not file.exists()], [])
        self.assertIn(b"pessoa bucket claim --yes", self.ok("status", "--all").out)
        self.ok("bucket", "claim", "--yes")
        self.eventually(lambda: [file for file in objects if file.exists()], lambda left: not left)
        self.assertNotIn(b"claim", self.ok("status", "--all").out)

    def test_a_copy_of_a_stopped_cluster_deletes_nothing_until_it_claims_the_bucket(self):
        self.start_numbered(1, *self.bucket_flags())
        self.evict("orders")
        objects = self.objects("orders")
        original = self.start_numbered(1, *self.bucket_flags())
        self.wait_for_nodes(state="ready", hasPermit=True)  # a restart needs no claim
        original.end()
        shutil.copytree(self.path("1"), self.path("copy"))
        copy = self.start(self.path("copy"), "--peer-listen", "127.0.0.1:0", *self.bucket_flags(), new=False)
        self.check_deletes_only_after_a_claim(copy, objects)

    def test_a_restored_cluster_deletes_nothing_until_it_claims_the_bucket(self):
        original = self.start_numbered(1, *self.bucket_flags())
        self.evict("orders")
        objects = self.objects("orders")
        suspend(original.process)
        restored = self.start(self.path("restored"), "--peer-listen", "127.0.0.1:0", *self.bucket_flags())
        for _ in range(2):
            self.ok("restore", str(self.bucket))
        self.check_deletes_only_after_a_claim(restored, objects)


if __name__ == "__main__":
    unittest.main(verbosity=2)
