"""The changelog's breaks that need the last release, whose command PESSOA_OLD_BIN names. Each test meets one, and follows its step."""
import json
import os
import shlex
import subprocess
import time
import unittest

from letter_rights_test import TOPIC, LetterWorld
from queue_command_test import CommandWorld
from secured_world import SecuredWorld
from world import PATIENCE, Ended

OLD = os.environ["PESSOA_OLD_BIN"]
TABLE = ("-c", "cleanup.policy=compact")


class Releases(SecuredWorld):
    def start_old(self, name, *flags, new=True):
        return self.start(self.path(name), "--peer-listen", "127.0.0.1:0", *flags, new=new,
                          prefix=("sh", "-c", f'exec {shlex.quote(OLD)} "$@"'))

    def upgrade(self, node, name, *flags):
        self.assertEqual(node.end(), 0)
        return self.start(self.path(name), "--listen", node.rpc, "--kafka-listen", node.kafka, "--peer-listen", node.at["peer"], *flags,
                          new=False)

    def old(self, *arguments, stdin=b"", status=0):
        done = subprocess.run([OLD, *arguments], input=stdin, capture_output=True, timeout=PATIENCE, env=self.env, check=False)
        ended = Ended(done.returncode, done.stdout, done.stderr)
        self.assertEqual(ended.status, status, ended)
        return ended


class RightsSteps(Releases, LetterWorld):
    def setUp(self):
        super().setUp()
        self.secret = "--secret-file", self.path("secret")
        self.first = self.start_old("1", *self.secret)
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")

    def test_a_dead_letter_topic_with_further_readers_is_chosen_again(self):
        self.create_topics()
        self.grant("ana")
        self.create()
        self.work("payroll", "-e")
        second = self.start_old("2", "--join", self.first.at["peer"], *self.secret, new=False)
        self.ok("cluster", "health", "-e")
        second.end()  # so it leads nothing, and still keeps the feature level down
        self.upgrade(self.first, "1", *self.secret)
        self.copies("news", b"weather")
        self.withholds("payroll", b"salary", "not known who chose")
        self.fails(1, "finish the upgrade", "queue", "alter", "mail", "-c", f"{TOPIC}=mine")
        self.upgrade(second, "2", "--join", self.first.at["peer"], *self.secret)
        self.await_everywhere(lambda _: "upgrade" not in self.described()["letterRemedy"])
        self.ok("queue", "alter", "mail", "-c", f"{TOPIC}=mine")
        self.work("payroll", "-e")
        self.assertEqual(self.letters(), [b"weather", b"salary"])

    def test_a_right_given_by_hand_is_written_into_the_file(self):
        entry = "[users.app]\nno_password = true\n"
        self.old("apply", self.save("wanted.toml", entry))
        self.old("acl", "add", "app", "read", "--topic", "orders")
        self.upgrade(self.first, "1", *self.secret)
        self.assertEqual(self.ok("apply", self.path("wanted.toml"), "--dry-run").out,
                         b"delete acl allow User:app: read on topic 'orders'\n")
        self.ok("apply", self.save("wanted.toml", entry + "consume = 'orders'\n"))
        self.ok("acl", "check", "app", "read", "--topic", "orders")


class Steps(CommandWorld, Releases):
    def topic(self, name):
        return self.ok("topic", "describe", name, "--output", "json").json()

    def test_an_open_node_beyond_loopback_gets_a_secret_or_the_variable(self):
        proxied = ("--kafka-advertise", "node.invalid")
        self.assertEqual(self.start_old("data", *proxied).end(), 0)
        self.fails(2, "--secret-file.*--insecure", "start", "--data", self.path("data"), *proxied)
        self.env["PESSOA_INSECURE"] = "true"
        node = self.upgrade(self.start_old("data", *proxied), "data", *proxied)
        self.assertEqual(os.stat(self.path("data")).st_mode & 0o777, 0o700)
        del self.env["PESSOA_INSECURE"]
        self.upgrade(node, "data", *proxied, "--secret-file", self.save("secret", self.ok("security", "secret").out))
        self.ok("topic", "list")

    def test_a_permissive_cluster_enforces_unless_it_is_relaxed_again(self):
        secret = ("--secret-file", self.path("secret"))

        def mode():
            return self.ok("security", "status", "--output", "json", *secret).json()["nodes"][0]["mode"]

        for name, expected in ("left", "enforcing"), ("relaxed", "permissive"):
            node = self.start_old(name, *secret)
            self.old("security", "relax", *secret)
            node = self.upgrade(node, name, *secret)
            if name == "relaxed":
                self.ok("security", "relax", *secret)
            self.upgrade(node, name, *secret, "--enforce-after", "1s")
            time.sleep(3)
            self.until(lambda: mode() == expected)  # noqa: B023

    def test_relaxing_waits_for_the_last_node(self):
        secret = ("--secret-file", self.path("secret"))
        first = self.start_old("1", *secret)
        second = self.start_old("2", *secret, "--join", first.at["peer"], new=False)
        self.upgrade(first, "1", *secret)
        self.assertIn(b"upgrade node 2 first", self.run_command("security", "relax", *secret).err)
        self.upgrade(second, "2", *secret)
        self.ok("security", "relax", *secret)

    def test_a_restored_topic_is_given_its_week(self):
        bucket = ("--bucket", self.path("bucket"), "--bucket-interval", "1s")
        os.mkdir(self.path("bucket"))
        node = self.start_old("old", *bucket)
        self.old("topic", "create", "orders", "-c", "remote.storage.enable=true")
        self.old("produce", "orders", stdin=b"a\n")
        self.old("backup", self.path("backup"))
        self.until(lambda: [each["uploadedEnd"] for each in self.old("bucket", "--output", "json").json()["partitions"]] == [1])
        node.end()
        for source, flags in ("backup", ()), ("bucket", bucket):
            self.start(self.path("from-" + source), *flags)
            self.ok("restore", self.path(source))
            self.assertEqual((self.topic("orders")["config"]["retention.ms"], self.ok("consume", "orders", "-e").out), ("-1", b"a\n"))
            self.ok("topic", "alter", "orders", "-c", "retention.ms=7d")
            self.assertEqual(self.topic("orders")["config"]["retention.ms"], "604800000")

    def test_a_file_that_names_the_week_keeps_it(self):
        node = self.start_old("data")
        self.old("apply", self.save("wanted.toml", "[topics.left]\n[topics.named]\n"))
        self.upgrade(node, "data")
        self.ok("apply", self.save("wanted.toml", '[topics.left]\n[topics.named]\nconfig.retention.ms = "7d"\n'))
        self.assertEqual([self.topic(name)["config"]["retention.ms"] for name in ("left", "named")], ["-1", "604800000"])

    def test_a_table_keeps_an_unlimited_lag_and_is_compacted_on_request_after_the_last_node(self):
        first = self.start_old("1")
        second = self.start_old("2", "--join", first.at["peer"], new=False)
        self.old("topic", "create", "left", *TABLE)
        self.old("topic", "create", "history", *TABLE)
        self.old("topic", "alter", "history", "-c", "max.compaction.lag.ms=unlimited")
        self.old("produce", "left", "-k", "ana", stdin=b"old\nnew\n")
        self.upgrade(first, "1")
        self.fails(1, "node 2", "topic", "compact", "left")
        self.upgrade(second, "2")
        lags = [int(self.topic(name)["config"]["max.compaction.lag.ms"]) for name in ("left", "history")]
        self.assertEqual(lags, [604_800_000, 2**63 - 1])
        self.ok("topic", "compact", "left")
        self.assertEqual(self.ok("consume", "left", "-e").out, b"new\n")

    def test_a_key_outlives_the_upgrade_if_its_retention_was_raised(self):
        node = self.start_old("data", "--upkeep-interval", "1d")
        for topic in "left", "raised":
            self.old("topic", "create", topic, "-c", "index.keys=true", "-c", "retention.ms=1s")
            self.old("produce", topic, "-k", "ana", stdin=b"1\n")
        time.sleep(1.1)  # beyond the retention
        self.assertEqual(self.old("get", "left", "ana").out, b"1\n")
        self.old("topic", "alter", "raised", "-c", "retention.ms=1h")
        self.upgrade(node, "data", "--upkeep-interval", "1d")
        self.assertEqual(self.ok("get", "raised", "ana").out, b"1\n")
        self.fails(4, "'ana'", "get", "left", "ana")

    def test_an_owner_reaches_a_destination_that_is_upgraded(self):
        source = self.start(self.path("source"))
        for topic in "restored", "mirrored":
            self.ok("produce", topic, "--create", stdin=b"a\n")
            self.ok("topic", "owner", topic, "--source", "shop")
        self.ok("backup", self.path("backup"), "--topic", "restored")
        node = self.start_old("data")
        self.fails(1, "upgrade", "restore", self.path("backup"))
        mirror = self.background("mirror", "run", "--from", source.kafka, "--topic", "mirrored")
        self.says(mirror, "cannot store the owner")
        self.until(lambda: self.run_command("consume", "mirrored", "-e").out == b"a\n")
        self.ok("topic", "alter", "mirrored", "-c", "retention.ms=1h", "-b", source.rpc)
        self.until(lambda: self.topic("mirrored")["config"]["retention.ms"] == "3600000")
        self.upgrade(node, "data")
        self.ok("restore", self.path("backup"))
        self.until(lambda: [self.topic(name).get("owner") for name in ("restored", "mirrored")] == ["source shop"] * 2)

    def test_a_worker_that_reads_due_times_is_upgraded_before_the_nodes(self):
        def send():
            self.ok("produce", "timed", "--at", "1700000000000", stdin=b"{}\n")

        node = self.start_old("data")
        self.old("topic", "create", "timed", "-c", "index.due=true")
        send()
        self.background("sql", "--name", "new", 'INSERT INTO "by-new" SELECT * FROM timed')
        self.until(lambda: self.run_command("consume", "by-new", "-e").out == b"{}\n")
        self.upgrade(node, "data")
        send()
        self.assertEqual(self.ok("consume", "by-new", "-o", "start", "-n", "2", "-f", "%h\\n").out.count(b"pessoa.due="), 2)
        self.assertIn(b"pessoa-due", self.old("streams", "run", "old", "--from", "timed", "--to", "by-old", status=1).err)

    def test_a_seek_back_passes_dead_jobs_that_are_discarded_or_after_the_upgrade(self):
        first = self.start_old("1")
        self.prepare("a")
        self.drain("exit 65")
        second = self.start_old("2", "--join", first.at["peer"], new=False)
        self.ok("cluster", "health", "-e")
        self.upgrade(first, "1")
        self.ok("cluster", "health", "-e")
        self.fails(1, "upgrade", "queue", "seek", "mail", "--to", "start")
        self.ok("queue", "discard", "mail", "--all")
        self.ok("queue", "seek", "mail", "--to", "start")
        self.assertEqual(self.drain("cat; exit 65").out, b"a")
        self.upgrade(second, "2", "--join", first.at["peer"])
        self.until(lambda: self.run_command("queue", "seek", "mail", "--to", "start").status == 0)
        self.assertEqual(self.drain("cat").out, b"a")

    def test_a_writer_that_may_not_read_a_table_names_its_partitioner(self):
        self.start_old("data", "--secret-file", self.path("secret"))
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")
        self.old("topic", "create", "t", "-p", "4", *TABLE)
        self.old("produce", "t", "-k", "ana", stdin=b"1\n")
        writer = {"PESSOA_SECRET_FILE": "", "PESSOA_CLIENT_SETTINGS": self.user("writer", "--produce", "t")}
        self.fails(5, "partitioner", "produce", "t", "-k", "ana", stdin=b"2\n", env=writer)
        self.ok("produce", "t", "-k", "ana", "--partitioner", "murmur2", stdin=b"3\n", env=writer)
        self.assertEqual(self.ok("consume", "t", "--latest").out, b"ana\t3\n")

    def test_the_last_release_reads_an_export_without_its_number_of_partitions(self):
        self.start()
        self.ok("topic", "create", "t", "-p", "2")
        self.ok("produce", "t", stdin=b"a\n")
        line = self.ok("consume", "t", "-e", "-f", "json").json()
        self.assertIn(b"partitions", self.old("produce", "t", "-f", "json", stdin=json.dumps(line).encode(), status=1).err)
        del line["partitions"]
        self.old("produce", "t", "-f", "json", stdin=json.dumps(line).encode())
        self.assertEqual(self.ok("consume", "t", "-e").out, b"a\na\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
