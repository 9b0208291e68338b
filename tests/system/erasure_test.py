"""A value that was replaced or deleted leaves every file of every node. Nothing here is compressed, so a search finds it."""
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time
import unittest

from tier import long_test
from world import BINARY, PATIENCE, World, find_files

TABLE = ("-c", "cleanup.policy=compact")
PAIRS = ("-f", "%k=%v\\n", "-Z", "GONE")


class Disks(World):
    def write(self, topic, *records):
        self.ok("produce", topic, *PAIRS, stdin="".join(f"{each}\n" for each in records).encode())

    def files_with(self, text):
        for _ in range(100):
            try:
                return sorted(str(path.relative_to(self.root)) for path in find_files(pathlib.Path(self.root), "**")
                              if not path.is_dir() and text in path.read_bytes())
            except FileNotFoundError:  # its bytes may be in a file that was not listed
                pass
        self.fail("the files never stand still")

    def await_gone(self, text):
        self.nodes[-1].until(lambda: not self.files_with(text))
        self.assertEqual(self.files_with(text), [])

    def spawn(self, *arguments, stdin=subprocess.DEVNULL):
        process = subprocess.Popen([BINARY, *arguments], stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=self.env)
        self.addCleanup(lambda: (process.kill(), process.communicate(timeout=PATIENCE)))
        return process

    def remaining(self, topic, *flags):
        told = self.fails(1, "may be left", "topic", "compact", topic, "--wait", "0s", "--output", "json", *flags).json()
        self.assertFalse(told["ok"])
        return told["remaining"]

    def assert_names(self, topic, kind, words):
        """Returns the remedy."""
        remaining = self.remaining(topic)
        self.assertEqual([each["kind"] for each in remaining], [kind], remaining)
        self.assertIn(words, remaining[0]["message"])
        return remaining[0]["remedy"]

    def follow(self, remedy):
        self.ok(*re.search(r"'pessoa (.*)'", remedy)[1].split())


class ThreeNodes(Disks):
    def setUp(self):
        super().setUp()
        self.start_three_nodes()
        self.running = dict(enumerate(self.nodes, start=1))

    def create_under_load(self, *settings):
        self.ok("topic", "create", "users", "-p", "2", *TABLE, "-c", "index.keys=true", *settings)
        pathlib.Path(self.path("load")).write_text("".join(f"busy{i % 50}=load {i}\n" for i in range(100_000)))
        self.load = self.spawn("produce", "users", self.path("load"), *PAIRS, "--rate", "300")
        self.write("users", "ana=secret-deleted", "rui=secret-replaced", "eva=kept-value")
        for number in "123":
            self.assertTrue([path for path in self.files_with(b"secret-deleted") if path.startswith(number + "/journal/")])

    def delete(self):
        self.write("users", "ana=GONE", "rui=new")

    def leader(self):
        return self.ok("topic", "describe", "users", "--output", "json").json()["partitions"][0]["leader"]

    def restart(self, number):
        old, bootstrap = self.running[number], self.env["PESSOA_BOOTSTRAP"]
        self.running[number] = self.start(self.path(str(number)), "--listen", old.rpc, "--peer-listen", old.at["peer"], new=False)
        self.env["PESSOA_BOOTSTRAP"] = bootstrap

    def assert_rest_is_kept(self):
        self.assertIsNone(self.load.poll())
        self.assertEqual([self.ok("get", "users", key).out for key in ("eva", "rui")], [b"kept-value\n", b"new\n"])
        self.assertEqual(self.run_command("get", "users", "ana").status, 4)
        self.assertEqual({path[0] for path in self.files_with(b"kept-value")}, set("123"))

    def test_a_value_is_gone_after_the_bound(self):
        self.create_under_load("-c", "max.compaction.lag.ms=5s")
        self.delete()
        deadline = time.monotonic() + 5
        self.await_gone(b"secret-")
        self.assertLess(time.monotonic(), deadline + PATIENCE / 6)  # far less than an upkeep; the simulator checks the exact bound
        self.assert_rest_is_kept()

    def test_a_value_is_gone_after_the_command(self):
        self.create_under_load()
        self.delete()
        self.assertEqual(self.ok("topic", "compact", "users", "--output", "json").json(), {"topic": "users", "ok": True, "remaining": []})
        self.assertEqual(self.files_with(b"secret-"), [])
        self.assert_rest_is_kept()

    @long_test
    def test_the_bound_holds_across_a_kill_of_the_leader(self):
        self.create_under_load("-c", "max.compaction.lag.ms=5s")
        self.delete()
        leader = self.leader()
        self.running[leader].end(signal.SIGKILL)
        self.restart(leader)
        self.await_gone(b"secret-")
        self.assert_rest_is_kept()

    @long_test
    def test_the_command_waits_for_a_leader_that_is_killed(self):
        self.create_under_load()
        self.delete()
        leader = self.leader()
        command = self.spawn("topic", "compact", "users")
        self.running[leader].end(signal.SIGKILL)
        self.restart(leader)
        out, err = command.communicate(timeout=PATIENCE)
        if command.returncode != 0:  # the leader had records of the load that were not committed
            folders = re.findall(r"aside in (\S+)", out.decode())
            self.assertEqual(2 * len(folders), len(out.splitlines()), (out, err))
            for folder in folders:
                shutil.rmtree(folder)
            self.ok("topic", "compact", "users")
        self.assertEqual(self.files_with(b"secret-"), [])
        self.assert_rest_is_kept()

    @long_test
    def test_a_node_that_is_down_is_named_and_compacts_when_it_is_back(self):
        self.create_under_load()
        self.delete()
        self.running[3].end(signal.SIGKILL)
        self.assert_names("users", "node", "node 3 has not answered")
        self.assertEqual({path[0] for path in self.files_with(b"secret-")}, {"3"})
        self.running[1].end(signal.SIGKILL)
        self.restart(1)
        self.restart(3)
        self.await_gone(b"secret-")
        self.assert_rest_is_kept()

    @long_test
    def test_a_node_whose_replica_has_moved_away_purges_its_journal(self):
        self.ok("topic", "create", "users", "-p", "1", "-r", "1", *TABLE)
        self.write("users", "ana=secret-moved")
        before = self.leader()
        self.ok("topic", "move", "users", "-p", "0", "--to", str(before % 3 + 1))
        self.nodes[0].until(lambda: self.leader() != before)
        self.write("users", "ana=GONE")
        self.assertTrue([path for path in self.files_with(b"secret-") if path.startswith(f"{before}/journal/")])
        self.ok("topic", "compact", "users")
        self.assertEqual(self.files_with(b"secret-"), [])


class OneNode(Disks):
    def setUp(self):
        super().setUp()
        self.node = self.start(None, "--offsets-partitions", "1")
        self.ok("topic", "create", "users", "-p", "1", *TABLE)
        self.write("users", "ana=secret-value", "eva=kept-value")

    def test_a_topic_that_is_not_compacted_is_refused(self):
        self.ok("topic", "create", "events")
        self.fails(1, "is not compacted.*copy the others", "topic", "compact", "events")
        self.fails(4, "nowhere", "topic", "compact", "nowhere")

    def test_the_clusters_own_topics_are_refused_without_a_remedy_that_does_nothing(self):
        self.ok("consume", "users", "-g", "copier", "-e")
        refusal = self.fails(1, "is internal.*group coordinators", "topic", "compact", "__consumer_offsets")
        self.assertNotIn(b"topic alter", refusal.err)

    def test_a_key_in_two_partitions_is_named_and_a_copy_erases_it(self):
        self.ok("topic", "create", "grown", "-p", "1", *TABLE, "-c", "allow.more.partitions=true")
        self.write("grown", *(f"{key}=secret-grown" for key in "abcd"))
        self.ok("topic", "alter", "grown", "-p", "4")
        self.ok("topic", "compact", "grown")  # keys that fit no partitioner are no fault
        self.ok("produce", "grown", *PAIRS, "--partitioner", "murmur2", stdin=b"a=GONE\nb=GONE\nc=GONE\nd=GONE\n")
        remedy = self.assert_names("grown", "partition", "is in partitions 0 and")
        self.assertTrue(self.files_with(b"secret-grown"))
        self.ok(*re.search(r"'pessoa (.*)'", remedy)[1].split(), "--in-doubt", "delete")
        self.ok("topic", "delete", "grown", "--yes")
        self.ok("topic", "compact", "NEW")
        self.assertEqual(self.files_with(b"secret-grown"), [])

    def test_dead_letters_are_named_also_after_their_queue_is_deleted(self):
        self.run_command("queue", "work", "mail", "--from", "users", "-e", "--", "sh", "-c", "exit 65")
        self.node.until(lambda: self.run_command("consume", "mail.dead", "-e").out.count(b"-value") == 2)
        self.write("users", "ana=GONE")
        self.ok("queue", "work", "mail", "-e", "--", "true")
        self.assert_names("users", "queue", "mail.dead")
        self.ok("topic", "create", "others", "-p", "1", *TABLE)
        self.ok("topic", "compact", "others")
        self.ok("queue", "delete", "mail", "--yes")
        remedy = self.assert_names("users", "queue", "mail.dead")
        self.assertTrue(self.files_with(b"secret-"))
        self.follow(remedy)
        self.ok("topic", "compact", "users")
        self.assertEqual(self.files_with(b"secret-"), [])

    def test_a_queue_that_holds_many_partitions_is_named_once_and_costs_no_records(self):
        self.ok("topic", "create", "jobs", "-p", "4", *TABLE, "-c", "max.compaction.lag.ms=1s")
        self.ok("queue", "create", "mail", "--from", "jobs")
        self.write("jobs", *(f"{key}={value}" for value in ("secret-job", "new") for key in range(20)))
        with self.subTest("one line"):
            self.assert_names("jobs", "queue", "3 more replicas")

        def count_records():
            return self.ok("topic", "describe", "__consumer_offsets", "--output", "json").json()["partitions"][0]["highWatermark"]
        before = count_records()
        time.sleep(2.5)
        self.assertEqual(count_records(), before)
        self.assertTrue(self.files_with(b"secret-job"))
        self.ok("queue", "delete", "mail", "--yes")
        deadline = time.monotonic() + 1
        self.await_gone(b"secret-job")
        self.assertLess(time.monotonic(), deadline + PATIENCE / 6)

    def test_truncated_records_go_too(self):
        self.ok("topic", "truncate", "users", "--yes")
        self.assertTrue(self.files_with(b"secret-"))
        self.ok("topic", "compact", "users")
        self.assertEqual(self.files_with(b"-value"), [])

    def test_a_minimum_lag_is_named(self):
        self.ok("topic", "alter", "users", "-c", "min.compaction.lag.ms=30d")
        self.write("users", "ana=new")
        self.follow(self.assert_names("users", "min.compaction.lag.ms", "users[0] on node 1"))
        self.await_gone(b"secret-")  # by the request that has failed

    def test_a_group_that_holds_a_tombstone_is_named(self):
        self.ok("consume", "users", "-g", "copier", "-o", "start", "-e")
        self.write("users", "eva=newer")
        self.ok("topic", "compact", "users")
        self.write("users", "ana=GONE")
        remedy = self.assert_names("users", "group", "copier")
        self.assertEqual(self.files_with(b"secret-"), [])
        self.follow(remedy)
        self.ok("topic", "compact", "users")

    def test_files_that_were_set_aside_are_named(self):
        replica = os.listdir(self.path("data", "topics"))[0]
        folder = self.path("data", "set-aside", replica + ".1")
        shutil.copytree(self.path("data", "topics", replica), folder)
        self.assert_names("users", "set-aside", folder)
        shutil.rmtree(folder)
        self.ok("topic", "compact", "users")

    @long_test
    def test_a_queue_is_named_by_the_command_and_by_status(self):
        self.ok("queue", "create", "mail", "--from", "users")
        self.write("users", "ana=new")
        remedy = self.assert_names("users", "queue", "mail")
        self.ok("topic", "alter", "users", "-c", "max.compaction.lag.ms=1s")

        def is_overdue():
            return b"users[0] on node 1 is overdue" in b" ".join(self.run_command("status").out.split())
        self.node.until(is_overdue)
        self.assertTrue(is_overdue())
        self.follow(remedy)
        self.await_gone(b"secret-")
        self.node.until(lambda: not is_overdue())
        self.assertFalse(is_overdue())

    @long_test
    def test_an_open_transaction_is_named_and_its_aborted_records_go(self):
        writer = self.spawn("produce", "users", *PAIRS, "--atomic", "--transactional-id", "load", stdin=subprocess.PIPE)
        writer.stdin.write(b"rui=secret-aborted\n")
        writer.stdin.flush()
        self.node.until(lambda: self.files_with(b"secret-aborted"))
        self.write("users", "ana=new")
        self.assert_names("users", "transaction", "open since offset 2")
        self.ok("txn", "abort", "load", "--yes")
        self.ok("topic", "compact", "users")
        self.assertEqual(self.files_with(b"secret-"), [])

    @long_test
    def test_a_query_is_named(self):
        self.ok("topic", "create", "orders", "-p", "1", *TABLE)
        self.write("orders", '1={"land":"pt"}')
        statement = "INSERT INTO lands SELECT land, count(*) AS n FROM orders GROUP BY land"
        self.spawn("sql", statement, "--state-dir", self.path("state"))
        self.node.until(lambda: self.run_command("consume", "lands", "-e").out)
        for topic in "orders", "lands":
            self.assert_names(topic, "worker", "sql-lands")
        self.ok("topic", "compact", "users")

    @long_test
    def test_a_deleted_row_leaves_the_output_of_a_view(self):
        self.ok("topic", "create", "orders", "-p", "1", *TABLE)
        self.write("orders", '1={"name":"private-ana"}', '2={"name":"rui"}')
        view = self.spawn("sql", "INSERT INTO names SELECT upper(name) AS name FROM orders", "--state-dir", self.path("state"))
        self.node.until(lambda: b"PRIVATE-" in self.run_command("consume", "names", "-e").out)
        self.assertTrue(self.files_with(b"PRIVATE-"))
        self.write("orders", "1=GONE")
        self.node.until(lambda: b"1=GONE" in self.ok("consume", "names", "-e", *PAIRS).out)
        view.terminate()
        self.assertEqual(view.wait(PATIENCE), 0)
        for topic in "orders", "names":
            told = self.fails(1, "may be left", "topic", "compact", topic, "--output", "json").json()
            self.assertEqual([each["kind"] for each in told["remaining"]], ["worker"], told)
        self.assertEqual(self.files_with(b"private-") + self.files_with(b"PRIVATE-"), [])

    @long_test
    def test_a_deleted_bad_row_leaves_the_reports_of_a_view(self):
        def await_report(holds):
            def is_reported():
                return holds(self.run_command("streams", "describe", "sql-total").out)
            self.node.until(is_reported)
            self.assertTrue(is_reported())
        self.ok("topic", "create", "orders", "-p", "1", *TABLE)
        self.write("orders", '1={"n":1}')
        self.spawn("sql", "INSERT INTO total SELECT sum(n) AS n FROM orders", "--state-dir", self.path("state"))
        self.node.until(lambda: self.run_command("consume", "total", "-e").out)
        self.write("orders", '2={"n":"private-ana"}')
        await_report(lambda text: b"private-" in text)
        self.write("orders", "2=GONE")
        await_report(lambda text: b"running" in text and b"private-" not in text)
        for topic in "orders", "sql-total._reports.changelog", "sql-total.view.changelog":
            self.fails(1, "may be left", "topic", "compact", topic)
        self.assertEqual(self.files_with(b"private-"), [])

    @long_test
    def test_an_iceberg_table_is_named(self):
        self.ok("topic", "create", "orders", "-p", "1", *TABLE)
        self.write("orders", '1={"land":"pt"}')
        ended = self.run_command("lake", "run", "orders", "--to", self.path("lake"), "-e")
        if b"libpessoa_parquet" in ended.err:
            self.skipTest("it needs scripts/build --lake")
        self.assertEqual(ended.status, 0, ended)
        self.assert_names("orders", "lake", "Iceberg")


class WithBucket(Disks):
    def test_truncated_records_are_named_until_the_bucket_has_deleted_them(self):
        def start(interval, new):
            # After a restart, a node deletes nothing in the bucket for ten upkeeps.
            return self.start(None, "--bucket", self.path("bucket"), "--bucket-interval", interval, "--upkeep-interval", "100ms", new=new)

        def is_in_bucket():
            return any(path.startswith("bucket/") for path in self.files_with(b"secret-"))

        node = start("200ms", True)
        self.ok("topic", "create", "users", "-p", "1")
        self.write("users", "ana=secret-value")
        node.until(is_in_bucket)
        node.end()
        node = start("1h", False)
        self.ok("topic", "alter", "users", *TABLE)
        self.ok("topic", "truncate", "users", "--yes")
        self.assertIn("--bucket-interval", self.assert_names("users", "bucket", "users[0]"))
        self.assertTrue(is_in_bucket())
        node.end()
        start("200ms", False)
        self.ok("topic", "compact", "users")
        self.assertEqual(self.files_with(b"secret-"), [])


if __name__ == "__main__":
    unittest.main()
