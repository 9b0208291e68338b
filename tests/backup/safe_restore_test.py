"""A restore is whole or says what it lacks, and harms no cluster that still runs."""
import os
import shutil
import signal
import unittest
from pathlib import Path

from restore_world import RestoreWorld
from s3_stand_in import S3StandIn
from tier import long_test
from world import PATIENCE, find_files, suspend

FOR_EVER = ("-c", "retention.ms=-1")
EVICTED = ("-c", "local.retention.ms=1", *FOR_EVER)


class SafeRestore(RestoreWorld):
    def archive_of_objects(self, count):
        """Object N has the record N."""
        self.new_cluster()
        self.ok("topic", "create", "orders", "-p", "1", *FOR_EVER)
        for number in range(count):
            self.produce("orders", [str(number).ljust(3000, ".")])
            self.await_uploads("orders")
        archive = self.status()["archive"]
        objects = self.objects(archive)[::-1]
        self.assertEqual(len(objects), count)
        return objects

    def use(self, node):
        self.node = node
        self.env["PESSOA_BOOTSTRAP"] = node.rpc

    def second_cluster(self):
        self.use(self.start_node(self.path(f"data-{len(self.nodes)}")))
        self.ok("cluster", "health", "-e")
        return self.node

    def content(self, archive):
        return {file: file.read_bytes() for file in (self.bucket / archive).rglob("*") if file.is_file()}

    def await_sign(self, archive):
        sign = self.bucket / archive / "alive" / "1"
        seen = set()
        self.until(lambda: sign.exists() and (seen.add(sign.read_bytes()) or len(seen) == 3), "a sign of life has followed the upload")

    def restart(self, data):
        self.node.end(signal.SIGKILL)
        self.use(self.start_node(data, new=False))
        self.cluster.append(self.node)

    @long_test
    def test_verify_says_which_records_of_a_gap_the_disks_still_have(self):
        self.archive_of_objects(4)[2].unlink()
        ended = self.fails(3, "copy all readable records below the offset of --before.*--before 3", "cluster", "verify", "--bucket")
        self.assertIn(b"lacks offsets 2 to 2, but the disks still have them", ended.out)
        self.assertEqual(self.lines("orders", "%o"), ["0", "1", "2", "3"])

    @long_test
    def test_missing_newest_objects_are_a_gap_without_their_receipt_too(self):
        objects = self.archive_of_objects(6)
        archive = self.status()["archive"]
        self.await_sign(archive)
        self.new_cluster()
        for file in (*objects[4:], objects[0].parent.with_suffix(".receipt")):
            file.unlink()
        signs = self.bucket / archive / "alive"
        shutil.copy(signs / "1", signs / "2")  # of a node that no later cluster has
        gap = f"(?s)offsets 4 to 5 cannot be read: the newest objects are missing.*{objects[4].name}.*"
        self.fails(1, gap + "nothing was restored", "restore", self.bucket)
        self.assertNotIn(b"give-up", self.fails(1, gap + "all other records are restored", "restore", self.bucket, "--allow-gaps").err)
        self.ok("cluster", "verify", "--bucket")
        self.produce("orders", ["new"])
        self.await_uploads("orders")
        self.new_cluster()
        self.restore("--rehearse")
        self.assertEqual(self.lines("orders", "%o"), ["0", "1", "2", "3", "4"])

    def test_verify_finds_missing_newest_objects_and_a_restart_uploads_them_again(self):
        objects = self.archive_of_objects(3)
        self.await_sign(self.status()["archive"])
        objects[2].unlink()
        objects[2].parent.with_suffix(".receipt").unlink()
        ended = self.fails(3, "restart node 1", "cluster", "verify", "--bucket")
        self.assertIn(b"lacks offsets 2 to 2, but the disks still have them", ended.out)
        self.assertNotIn(b"give-up", ended.err)
        self.restart(self.data)
        self.until(objects[2].exists, "the record is uploaded again")
        self.assertEqual(self.ok("cluster", "verify", "--bucket", "--output", "json").json()["objects"], 3)

    @long_test
    def test_a_missing_object_of_groups_is_a_gap(self):
        self.new_cluster(1, "--offsets-partitions", "4")
        self.ok("topic", "create", "orders", "-p", "1", *FOR_EVER)
        self.produce("orders", ["a", "b"])
        self.await_uploads("orders")
        groups = [f"reader-{number}" for number in range(5)]
        for group in groups:
            self.commit(group, "orders", 1)
        for group in groups:
            self.await_object("groups", group.encode())
        archive = self.status()["archive"]
        self.await_sign(archive)
        self.new_cluster()
        lost = next(file for file in (self.bucket / archive / "groups").iterdir() if b"reader-0" in file.read_bytes())
        kept = [group for group in groups if group.encode() not in lost.read_bytes()]
        lost.unlink()
        gap = f"(?s)groups/{lost.name} is missing.*"
        self.fails(1, gap + "nothing was restored", "restore", self.bucket)
        self.fails(1, gap + "all other records are restored", "restore", self.bucket, "--allow-gaps")
        self.assertEqual(self.committed(kept[0]), [1])
        self.fails(1, "had gaps when it was restored", "restore", self.bucket)

    def test_verify_finds_damage_to_the_catalog_and_the_groups_and_its_remedies_help(self):
        folder = self.bucket / self.small_archive("orders", *FOR_EVER)
        self.commit("billing", "orders", 1)
        self.await_object("groups", b"billing")
        self.until(lambda: not self.status()["waiting"], "all is saved")
        verify = ("cluster", "verify", "--bucket")
        self.ok(*verify)
        for file in (folder / "catalog").iterdir():
            os.truncate(file, 40)
        self.assertEqual(self.fails(3, "bucket claim --yes", *verify).out.count(b"cannot be used"), 1)
        self.ok("bucket", "claim", "--yes")
        self.until(lambda: self.run_command(*verify).status == 0, "the catalog is written anew")

        saved = next(file for file in (folder / "groups").iterdir() if b"billing" in file.read_bytes())

        def has_found_damage():  # the node may write the object once more after the claim
            os.truncate(saved, saved.stat().st_size - 1)
            ended = self.run_command(*verify)
            return ended.status == 3 and f"groups/{saved.name} ".encode() in ended.out and b"restart the nodes" in ended.err
        self.until(has_found_damage, "the damage is found")
        self.restart(self.data)
        self.until(lambda: self.run_command(*verify).status == 0, "the offsets are saved anew")

        shutil.rmtree(folder / "catalog")
        self.assertIn(b"has no catalog", self.fails(3, "bucket claim --yes", *verify).out)
        self.ok("bucket", "claim", "--yes")
        self.until(lambda: self.run_command(*verify).status == 0, "there is a catalog again")

    @long_test
    def test_health_of_a_rehearsal_names_the_records_that_the_other_cluster_has_deleted(self):
        archive = self.small_archive("orders", *FOR_EVER)
        original = self.node
        rehearsal, data = self.second_cluster(), self.path(f"data-{len(self.nodes) - 1}")
        self.restore("--rehearse")
        self.use(original)
        self.ok("topic", "delete", "orders", "--yes")
        self.until(lambda: not self.objects(archive), "the objects are deleted")
        self.use(rehearsal)
        self.restart(data)
        self.until(lambda: "may have deleted the records" in repr(self.run_command("cluster", "health")), "health names the gap")
        ended = self.run_command("cluster", "health")
        self.assertEqual(ended.status, 3)
        self.assertIn("offsets 0 to 2", repr(ended))
        self.ok("topic", "delete", "orders", "--yes")
        self.ok("cluster", "health", "-e")

    def test_missing_and_short_objects_are_named_until_they_are_back_or_given_up(self):
        objects = self.archive_of_objects(6)
        self.assertEqual(self.ok("cluster", "verify", "--bucket", "--output", "json").json()["objects"], 6)
        sound = objects[3].read_bytes()
        for file in objects[:2]:
            file.unlink()
        objects[3].write_bytes(sound[:-1])
        gaps = (fr"(?s)orders\[0\]: offsets 0 to 1 cannot be read: object \S*{objects[0].name} is missing.*"
                fr"offsets 3 to 3 cannot be read: object \S*{objects[3].name} is cut short")
        self.new_cluster()
        self.fails(1, gaps + ".*nothing was restored.*--allow-gaps", "restore", self.bucket)
        self.fails(1, gaps, "restore", self.bucket, "--rehearse")
        self.assertEqual(self.ok("topic", "list", "--output", "json").json(), [])

        self.fails(1, gaps + ".*give-up orders -p 0 --before 4", "restore", self.bucket, "--allow-gaps")
        self.fails(1, gaps, "restore", self.bucket)
        self.assertRegex(self.fails(3, "give-up orders -p 0 --before 4", "cluster", "verify", "--bucket").out.decode(), gaps)
        objects[3].write_bytes(sound)
        self.fails(1, "give-up orders -p 0 --before 2", "restore", self.bucket)
        self.ok("bucket", "give-up", "orders", "-p", "0", "--before", "2", "--yes")
        self.assertEqual(self.lines("orders", "%o"), ["2", "3", "4", "5"])
        self.restore()
        self.ok("cluster", "verify", "--bucket")

    @long_test
    def test_a_topic_whose_whole_folder_is_missing_is_named(self):
        archive = self.small_archive("orders", *FOR_EVER)
        self.await_sign(archive)
        self.new_cluster()
        shutil.rmtree(self.bucket / archive / "topics")
        self.fails(1, "(?s)offsets 0 to 2 cannot be read: all objects in .* are missing.*nothing was restored", "restore", self.bucket)
        self.fails(1, "all other records are restored", "restore", self.bucket, "--allow-gaps")
        self.fails(1, "had gaps when it was restored", "restore", self.bucket)
        self.produce("orders", ["d"])
        self.await_uploads("orders")
        self.assertEqual(self.lines("orders", "%o %v"), ["3 d"])
        self.ok("cluster", "verify", "--bucket")

    def test_verify_says_that_it_has_not_read_the_records_of_objects(self):
        self.archive_of_objects(1)
        self.assertRegex(self.ok("cluster", "verify", "--bucket", "orders").err, b"were not checked; 'pessoa consume orders")
        self.assertNotIn(b"not checked", self.ok("cluster", "verify").err)

    @long_test
    def test_a_partition_without_objects_has_a_leader_too(self):
        self.archive_of_objects(1)
        self.ok("topic", "create", "empty", "-p", "1")
        self.assertNotIn(b"--unclean", self.fails(1, "has a leader", "topic", "elect", "empty", "-p", "0", "--from-bucket").err)

    @long_test
    def test_verify_finds_evicted_records_without_any_object(self):
        self.fails(4, "has no archive", "cluster", "verify", "--bucket")
        archive = self.small_archive("orders", *EVICTED)
        self.until(lambda: self.status()["partitions"][0]["localStart"] == 3, "the records are evicted")
        folder = self.objects(archive)[0].parent
        self.until(folder.with_suffix(".receipt").exists, "the upload has its receipt")
        shutil.rmtree(folder)
        self.assertIn(b"0.receipt says that it was uploaded", self.fails(3, "put the objects back", "cluster", "verify", "--bucket").out)
        folder.with_suffix(".receipt").unlink()
        self.assertIn(b"offsets 0 to 2 cannot be read", self.fails(3, "--before 3", "cluster", "verify", "--bucket").out)

    def test_the_status_names_an_index_whose_records_are_only_in_the_bucket(self):
        self.small_archive("orders", *FOR_EVER, "-c", "index.keys=true")
        self.new_cluster()
        self.restore("--rehearse")
        finding = b"the index of orders[0] cannot be used: its records below offset 3 are only in the bucket"
        self.until(lambda: finding in b" ".join(self.run_command("status").out.split()), "the status names the index")

    def test_a_running_cluster_is_not_taken_over_and_a_rehearsal_leaves_it_alone(self):
        archive = self.small_archive("orders", *FOR_EVER)
        original = self.node
        self.until(lambda: find_files(self.bucket / archive, "alive/*"), "the node has shown that it runs")
        rehearsal = self.second_cluster()
        self.fails(1, "(?s)still runs: node 1 .*--rehearse", "restore", self.bucket)
        self.assertEqual(self.ok("topic", "list", "--output", "json").json(), [])

        suspend(original.process)
        self.addCleanup(original.process.send_signal, signal.SIGCONT)
        before = self.content(archive)
        report = self.restore("--rehearse")
        self.assert_note(report, "this is a rehearsal")
        self.assert_note(report, "no group offsets")
        self.produce("orders", ["test"])
        self.commit("tester", "orders", 4)
        self.assertEqual(self.lines("orders"), ["a", "b", "c", "test"])
        self.assert_note(self.restore("--rehearse"), "was restored before")
        self.fails(2, "(?s)has rehearsed.*start a new cluster", "restore", self.bucket)
        self.assertNotEqual(self.run_command("bucket", "claim", "--yes").status, 0)
        self.assertEqual(self.content(archive), before)
        original.process.send_signal(signal.SIGCONT)

        self.use(original)
        self.produce("orders", ["d", "e"])
        self.await_uploads("orders")
        self.ok("cluster", "health", "-e")
        self.use(rehearsal)
        self.assertEqual(self.lines("orders"), ["a", "b", "c", "test"])

        self.new_cluster()
        self.assert_note(self.restore(), "watching the archive")
        self.assertEqual(self.lines("orders"), ["a", "b", "c", "d", "e"])
        self.fails(2, "has taken over", "restore", self.bucket, "--rehearse")
        self.second_cluster()
        self.fails(1, "still runs", "restore", self.bucket)

    def test_an_error_of_the_store_gets_a_hint_about_the_bucket(self):
        server = S3StandIn(self.addCleanup)
        self.address = f"s3://bucket/prod?endpoint={server.url}"
        self.node_env = {"AWS_ACCESS_KEY_ID": server.USER, "AWS_SECRET_ACCESS_KEY": server.PASSWORD}
        self.new_cluster()
        del server.buckets["bucket"]
        ended = self.fails(2, "(?s)NoSuchBucket.*'pessoa bucket' says whether", "restore", "s3://bucket/prod")
        self.assertNotIn(b"topic create", ended.err)

    def test_an_archive_without_signs_of_life_is_restored_at_once(self):
        archive = self.small_archive()
        self.new_cluster()
        shutil.rmtree(self.bucket / archive / "alive", ignore_errors=True)
        self.assert_note(self.restore(), "no signs of life")
        self.assertEqual(self.lines("orders"), ["a", "b", "c"])

    def test_a_partition_whose_only_replica_is_lost_continues_from_its_objects(self):
        self.new_cluster(3)
        self.ok("topic", "create", "orders", "-p", "1", "-r", "1", *EVICTED)
        self.ok("topic", "move", "orders", "-p", "0", "--to", "3")
        self.until(lambda: self.describe("orders")["partitions"][0]["replicas"] == [3], "node 3 has the only replica")
        self.produce("orders", ["a", "b", "c"])
        self.await_uploads("orders")
        elect = ("topic", "elect", "orders", "-p", "0")
        self.fails(1, "has a leader", *elect, "--from-bucket", "--yes")
        self.cluster.pop().end(signal.SIGKILL)
        self.join()
        self.until(lambda: b"--from-bucket" in repr(self.run_command("cluster", "health")).encode(), "health offers the objects")
        self.assertRegex(self.ok("node", "remove", "3", "--yes").err, b"--from-bucket.*--unclean")
        self.fails(2, "also give up the records in the bucket.*--from-bucket", *elect, "--unclean", "--node", "4")
        self.fails(2, "from offset 0 to below 3", *elect, "--from-bucket")
        self.ok(*elect, "--from-bucket", "--node", "4", "--yes")
        self.produce("orders", ["d"])
        self.assertEqual(self.lines("orders", "%o %v"), ["0 a", "1 b", "2 c", "3 d"])
        self.await_uploads("orders")
        self.assertEqual(self.status()["partitions"][0]["abandonedObjects"], 0)
        self.ok("cluster", "acknowledge")
        self.ok("cluster", "health", "-e")

        self.new_cluster()
        self.restore()
        self.assertEqual(self.lines("orders"), ["a", "b", "c", "d"])

    @long_test
    def test_a_replica_that_returns_after_the_bucket_took_its_place_sets_its_later_records_aside(self):
        self.new_cluster(3)
        self.ok("topic", "create", "orders", "-p", "1", "-r", "1", *FOR_EVER)
        self.ok("topic", "move", "orders", "-p", "0", "--to", "3")
        self.until(lambda: self.describe("orders")["partitions"][0]["replicas"] == [3], "node 3 has the only replica")
        self.produce("orders", ["a", "b"])
        self.await_uploads("orders")
        self.ok("topic", "alter", "orders", "-c", "remote.storage.enable=false")
        self.until(lambda: self.status()["partitions"][0]["state"] == "local_only", "uploads have ended")
        self.produce("orders", ["lost"])
        self.cluster.pop().end(signal.SIGKILL)
        self.until(lambda: self.run_command("topic", "elect", "orders", "-p", "0", "--from-bucket", "--yes").status == 0, "it is resumed")
        self.produce("orders", ["c"])
        data = Path(self.path(f"data-{len(self.nodes) - 1}"))
        self.cluster.append(self.start_node(str(data), "--join", self.cluster[0].at["peer"], new=False))
        self.until(lambda: any(b"lost" in file.read_bytes() for file in find_files(data, "set-aside/*/records")), "the record is set aside")
        self.ok("topic", "move", "orders", "-p", "0", "--to", "3")
        self.until(lambda: self.describe("orders")["partitions"][0]["replicas"] == [3], "it has moved back")
        self.assertEqual(self.lines("orders", "%o %v"), ["0 a", "1 b", "2 c"])

    @long_test
    def test_a_rehearsal_of_many_partitions_beside_uploads_and_retention_survives_a_restart(self):
        self.new_cluster()
        self.ok("topic", "create", "orders", "-p", "40", *FOR_EVER)
        self.ok("topic", "create", "brief", "-p", "2", "-c", "retention.ms=500")
        values = []
        for number in range(10):
            values += [f"{number}-{index}" for index in range(40)]
            producer = self.producer()
            for index, value in enumerate(values[-40:]):
                producer.produce("orders", value, partition=index)
            self.assertEqual(producer.flush(PATIENCE), 0)
            self.await_ends("orders")
        self.await_uploads("orders", "brief")
        self.assertGreaterEqual(self.ok("cluster", "verify", "--bucket", "--output", "json").json()["objects"], 400)
        original, archive = self.node, self.status()["archive"]
        self.begin("bench", "produce", "--topic", "brief", "--rate", "50/s", "--duration", "10m")
        self.until(lambda: any(one["topic"] == "brief" and one["logStart"] > 0 for one in self.status()["partitions"]), "retention runs")
        rehearsal, data = self.second_cluster(), self.path(f"data-{len(self.nodes) - 1}")
        self.restore("--rehearse")
        rehearsal.end(signal.SIGKILL)
        self.use(self.start_node(data, new=False))
        self.assertEqual(sorted(self.lines("orders")), sorted(values))
        self.assertIn("rehearses a restore", repr(self.run_command("cluster", "health")))
        self.use(original)
        self.ok("cluster", "health", "-e")
        self.ok("cluster", "verify", "--bucket")
        self.assertEqual(self.status()["archive"], archive)

    @long_test
    def test_a_restored_cluster_with_several_epochs_can_be_mirrored(self):
        self.small_archive("orders", *FOR_EVER)
        for values in (["d", "e"], ["f", "g"]):
            self.node.end(signal.SIGKILL)
            self.cluster = [self.start_node(self.data, new=False)]
            self.node = self.cluster[0]
            self.produce("orders", values)
            self.await_uploads("orders")
        self.new_cluster()
        self.restore()
        source = self.node
        self.use(self.start(self.path("copy")))
        self.begin("mirror", "run", "--from", source.kafka)
        self.until(lambda: self.run_command("consume", "orders", "-e").out.split() == [bytes([c]) for c in b"abcdefg"], "all is copied")


if __name__ == "__main__":
    unittest.main(verbosity=2)
