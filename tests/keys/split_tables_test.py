"""Readers and copies of a table that has a key in two partitions."""
import subprocess
import time
import unittest

from keys_world import KEYS, ROWS, TABLE, KeysWorld, rows
from tier import long_test
from world import PATIENCE

SPLIT = "(?s)the key '.*' of .* is in partitions .*pessoa topic copy"
# A copy of such a table takes record by record, and is no view.
RETAINED = ("-c", "cleanup.policy=compact,delete", "-c", "retention.ms=86400000")


class SplitWorld(KeysWorld):
    def split_table(self, topic):
        self.ok("topic", "create", topic, "-p", "3", *TABLE)
        self.ok("produce", topic, "-p", "2", *ROWS, stdin=b'x {"v":1}\ny {"v":1}\n')
        self.ok("produce", topic, "-p", "0", *ROWS, stdin=b'x {"v":2}\ny NULL\n')

    def work(self, command, topic, count):
        """Runs a worker until its output has so many records."""
        worker = self.spawn(*command)
        self.until(lambda: len(self.run_command("consume", topic, "-e").out.splitlines()) == count, f"{count} results")
        worker.terminate()
        self.assertEqual(worker.wait(PATIENCE), 0)


class Copies(SplitWorld):
    def test_a_replay_does_not_hide_it(self):
        self.split_table("from")
        export = self.ok("consume", "from", "-e", "-f", "json").out
        for topic, flags in ("piped", ("-p", "6", *TABLE)), ("posted", ("-p", "6", *TABLE)), ("same", ("-p", "3", *TABLE)), ("stream", ()):
            self.ok("topic", "create", topic, *flags)
        self.fails(1, SPLIT, "produce", "same", "-f", "json", "-p", "0", "--skip", "4", stdin=export)
        self.fails(1, SPLIT, "produce", "piped", "-f", "json", stdin=export)
        api = self.start_console()
        answer = api.request("POST", "topics/posted/records", api.request("GET", "topics/from/records?format=jsonl").body)
        self.assertRegex(answer.body.decode(), SPLIT)
        self.assertEqual(self.exported("posted"), [])
        for topic in "same", "stream":
            self.ok("produce", topic, "-f", "json", stdin=export)
        self.fails(1, SPLIT, "consume", "same", "--latest")

    def test_a_table_and_its_wider_copy_are_replayed_together(self):
        for topic, partitions in ("narrow", "2"), ("wide", "3"), ("both", "5"):
            self.ok("topic", "create", topic, "-p", partitions, *TABLE)
        for topic in "narrow", "wide":
            self.ok("produce", topic, *ROWS, stdin=rows(KEYS, topic))
        self.put("both", self.exported("narrow") + self.exported("wide"))
        self.assertEqual(self.latest("both"), dict.fromkeys(KEYS, "wide"))

    def test_a_stream_application_does_not_hide_it(self):
        self.split_table("from")
        for name, condition in ("plain", ""), ("filtered", "WHERE v IS NOT NULL"):
            self.ok("topic", "create", name, "-p", "3", *RETAINED)
            self.fails(1, SPLIT, "sql", f'INSERT INTO {name} SELECT * FROM "from" {condition}')
        self.ok("topic", "create", "versions", "-p", "3")
        self.work(("sql", 'INSERT INTO versions SELECT * FROM "from"'), "versions", 4)

    def test_a_name_alone_makes_no_changelog(self):
        self.split_table("app.price.changelog")
        self.fails(1, SPLIT, "consume", "app.price.changelog", "--latest")
        self.ok("topic", "create", "app.topology")
        self.ok("consume", "app.price.changelog", "--latest")

    def test_the_empty_key_is_explained_and_mended(self):
        self.ok("topic", "create", "t", "-p", "2", *TABLE)
        now = time.time_ns() // 1_000_000
        self.put("t", [{"key": key, "value": value, "partition": partition, "timestamp": now - age}
                       for key, value, partition, age in (("", "new", 0, 5), ("", "first", 1, 1), ("", "old", 1, 9))])
        self.fails(1, "librdkafka places an empty key at random", "consume", "t", "--latest")
        self.ok("topic", "copy", "t", "mended")
        self.assertEqual(self.ok("consume", "mended", "--latest").out, b"\tnew\n")


class Workers(SplitWorld):
    RUN = ("sql", "--name", "app", "INSERT INTO out SELECT length(_value) AS n FROM t")

    def stray_behind_many_rows(self):
        """Returns the stray's usual partition."""
        self.ok("topic", "create", "t", "-p", "2", *RETAINED)
        self.ok("topic", "create", "probe", "-p", "2")
        self.ok("produce", "probe", "-k", "stray", stdin=b"v\n")
        usual, = self.places("probe")["stray"]
        for _ in range(2):
            self.ok("produce", "t", *ROWS, stdin=rows(KEYS, "v" * 5000))
        self.ok("produce", "t", "-k", "stray", "-p", str(1 - usual), stdin=b"v\n")
        return usual

    def test_a_stray_is_remembered_after_a_restart(self):
        usual = self.stray_behind_many_rows()
        self.work(self.RUN, "out", 41)
        self.ok("produce", "t", "-k", "stray", "-p", str(usual), stdin=b"v\n")
        self.fails(1, SPLIT, *self.RUN)

    def test_a_restart_reads_little_of_the_table_and_still_checks_it(self):
        self.ok("topic", "create", "t", "-p", "2", *RETAINED)
        self.ok("produce", "t", *ROWS, stdin=rows(KEYS * 20, "v" * 50_000))
        self.work(self.RUN, "out", 400)
        self.ok("produce", "t", *ROWS, stdin=rows(KEYS, "v"))
        before = self.nodes[0].metric("pessoa_bytes_out_total")
        self.work(self.RUN, "out", 420)
        self.assertLess(self.nodes[0].metric("pessoa_bytes_out_total") - before, 8_000_000)
        usual, = self.places("t")["k0"]
        self.ok("produce", "t", "-k", "k0", "-p", str(1 - usual), stdin=b"v\n")
        self.fails(1, SPLIT, *self.RUN)

    def test_the_empty_key_is_remembered_after_a_restart(self):
        self.ok("topic", "create", "t", "-p", "2", *RETAINED)
        for _ in range(2):
            self.ok("produce", "t", *ROWS, stdin=rows(KEYS, "v" * 5000))
        self.put("t", [{"key": "", "value": "v", "partition": 0}])
        self.work(self.RUN, "out", 41)
        self.put("t", [{"key": "", "value": "v", "partition": 1}])
        self.fails(1, "librdkafka places an empty key at random", *self.RUN)

    def test_its_own_topics_are_not_truncated(self):
        self.ok("topic", "create", "t")
        self.ok("produce", "t", *ROWS, stdin=rows(KEYS, "v"))
        self.work(("sql", "--name", "app", "INSERT INTO out SELECT _key AS _key, count(*) AS n FROM t GROUP BY _key"), "out", 20)
        own = [name for name in self.ok("topic", "list").out.decode().split() if name.startswith("app.")]
        self.assertEqual({name.split(".")[-1] for name in own} - {"dead"}, {"changelog", "repartition", "topology"})
        for name in set(own) - {"app.dead"}:
            self.fails(2, "pessoa streams reset app --yes", "topic", "truncate", name, "--yes")
        self.ok("topic", "create", "shop.price.changelog", *TABLE)
        for name in "out", "shop.price.changelog":
            self.ok("topic", "truncate", name, "--yes")

    @long_test
    def test_a_worker_without_new_records_notices_the_other_workers(self):
        usual = self.stray_behind_many_rows()
        self.work(self.RUN, "out", 41)
        workers = [self.spawn(*self.RUN, "--state-dir", self.path(name), stderr=subprocess.PIPE) for name in "ab"]
        self.until(lambda: self.ok("streams", "describe", "app", "--output", "json").json()["workers"] == 2, "both have tasks")
        self.ok("produce", "t", "-k", "stray", "-p", str(usual), stdin=b"v\n")
        for worker in workers:
            self.assertRegex(worker.communicate(timeout=PATIENCE)[1].decode(), SPLIT)

    def test_a_window_counts_a_key_of_two_partitions_once(self):
        self.ok("topic", "create", "t", "-p", "2")
        now = time.time_ns() // 1_000_000
        self.put("t", [{"key": "k", "value": "v", "partition": partition, "timestamp": now} for partition in (0, 1)])
        statement = "INSERT INTO out SELECT _key AS _key, count(*) AS n FROM t GROUP BY _key, tumble(_time, '1 minute')"
        self.work(("sql", "--grace", "1s", "--emit", "updates", statement), "out", 2)
        self.assertEqual(self.ok("consume", "out", "-e", "-f", "%k %v\n").out, b'k {"n":1}\nk {"n":2}\n')

    def test_an_aggregate_merges_the_keys_of_two_partitioners(self):
        for topic in "a", "b":
            self.ok("topic", "create", topic, "-p", "3")
        self.librdkafka("a", KEYS)
        self.ok("produce", "b", *ROWS, stdin=rows(KEYS, "v"))
        self.ok("topic", "create", "out", *TABLE)
        self.spawn("sql", "INSERT INTO out SELECT k AS _key, count(*) AS n "
                          "FROM (SELECT _key AS k FROM a UNION ALL SELECT _key FROM b) s GROUP BY k")
        self.until(lambda: self.latest("out") == dict.fromkeys(KEYS, '{"n":2}'), "each key has both records")


if __name__ == "__main__":
    unittest.main()
