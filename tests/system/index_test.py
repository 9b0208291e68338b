"""Lookups, conditional appends, due times and discarded jobs, through the command."""
import json
import pathlib
import re
import shutil
import signal
import subprocess
import time
import unittest

from monitoring_test import metrics
from queue_command_test import CommandWorld
from record_history import Transaction, write_transaction
from world import BINARY, PATIENCE

KEYED = ("-c", "index.keys=true")
TIMED = ("-c", "index.due=true")
NOTE_TIME = 'echo "$(cat) $(date +%s%3N)" >> done'


def now_ms():
    return time.time_ns() // 1_000_000


class Keys(CommandWorld):
    def setUp(self):
        super().setUp()
        self.node = self.start()

    def put(self, key, value, *flags):
        return self.ok("produce", "accounts", "-k", key, "--output", "json", *flags, stdin=value).json()

    def test_get_prints_the_newest_record_and_the_history(self):
        self.ok("topic", "create", "accounts", "-p", "3", *KEYED)
        self.ok("produce", "accounts", "-f", "%k %v\\n", "-Z", "NULL", stdin=b"ana 1\nbo 2\nana 3\ncy 4\ncy NULL\n")
        self.assertEqual(self.ok("get", "accounts", "ana").out, b"3\n")
        self.assertEqual(self.ok("get", "accounts", "bo", "ana").out, b"bo\t2\nana\t3\n")
        self.assertEqual(self.ok("get", "accounts", "cy", "--all", "-Z", "NULL", "-f", "%v\\n").out, b"4\nNULL\n")
        self.assertEqual(self.ok("get", "accounts", "ana", "--output", "json").json()["key"], "ana")
        self.fails(4, "no record with the key 'cy'", "get", "accounts", "cy")
        self.assertEqual(self.fails(4, "'nobody'", "get", "accounts", "ana", "nobody").out, b"ana\t3\n")

    def test_a_miss_shows_the_form_of_the_keys(self):
        self.ok("topic", "create", "accounts", *KEYED)
        self.put('{"id":1,"shop":"north"}', b"x\n")
        self.fails(4, "keys look like.*shop.*--field", "get", "accounts", "1")
        self.assertEqual(self.ok("get", "accounts", "--field", "id=1", "--field", "shop=north").out, b"x\n")

    def test_a_conditional_write_stores_all_or_nothing(self):
        first = self.put("ana", b"opened\npaid\n", "--if-absent", "--create")["offset"]
        for condition in ["--if-absent"], ["--if-offset", str(first - 1)], ["--if-offset", "99"]:
            refused = self.fails(6, f"newest record is at offset {first}", "produce", "accounts", "-k", "ana", "--output", "json",
                                 *condition, stdin=b"a\nb\n")
            self.assertEqual((refused.json()["offset"], refused.json()["acknowledged"]), (first, 0))
        self.fails(2, "another key", "produce", "accounts", "-f", "%k %v\\n", "--if-offset", str(first), stdin=b"ana 1\nbo 2\n")
        self.fails(2, "at least one record", "produce", "accounts", "-k", "ana", "--if-offset", str(first))
        self.put("ana", b"closed\n", "--if-offset", str(first))
        self.assertEqual(self.ok("get", "accounts", "ana", "--all", "-f", "%v,").out, b"opened,paid,closed,")

    def test_a_conditional_write_stops_reading_when_its_batch_is_full(self):
        write = "produce", "accounts", "-k", "ana", "--if-absent", "--create"
        self.fails(1, "record 1048577: .*one batch", *write, stdin=b"x\n" * 1_100_000)
        self.fails(1, "do not fit into one request", *write, stdin=b"x\n" * 1_000_000)
        self.fails(1, r"record 6\d\d: .*one batch", *write, "-H", "h=" + "x" * 100_000, stdin=b"x\n" * 1000)
        self.assertEqual(self.ok("consume", "accounts", "-e").out, b"")

    def test_mistakes_get_a_remedy(self):
        self.ok("topic", "create", "plain")
        self.fails(2, "topic alter plain -c index.keys=true", "get", "plain", "ana")
        self.fails(2, "topic alter plain -c index.keys=true", "produce", "plain", "-k", "ana", "--if-absent", stdin=b"x\n")
        self.fails(2, "topic alter plain -c index.due=true", "produce", "plain", "--delay", "1s", stdin=b"x\n")
        self.assertEqual(self.ok("consume", "plain", "-e").out, b"")
        self.fails(4, "--create", "produce", "missing", "--delay", "1s", stdin=b"x\n")
        self.ok("topic", "create", "accounts", "-p", "2", *KEYED)
        self.fails(2, "at most 65536 bytes", "get", "accounts", "k" * 70_000)
        self.fails(1, "more partitions", "topic", "alter", "accounts", "-p", "3")
        outcomes = [self.run_command("produce", "accounts", "-k", "ana", "-p", str(index), stdin=b"x\n") for index in range(2)]
        self.assertEqual(sorted(each.status for each in outcomes), [0, 1])
        self.assertIn(b"partitioner=murmur2_random", outcomes[0].err + outcomes[1].err)

    def test_a_dry_run_finds_what_the_cluster_would_refuse(self):
        self.fails(2, "waiting jobs", "topic", "create", "both", "-c", "index.due=true", "-c", "cleanup.policy=compact,delete")
        self.ok("topic", "create", "jobs", *TIMED)
        for text, reason in (('[topics.a.config]\n"index.keys" = true\n"local.retention.ms" = 1\n', "all records on the disks"),
                             ("[topics.jobs]\n", "cannot be turned off")):
            pathlib.Path("wanted.toml").write_text('name = "test"\n' + text)
            self.fails(2, reason, "apply", "wanted.toml", "--dry-run")

    def test_older_records_are_indexed_and_checked(self):
        self.ok("topic", "create", "accounts", "-p", "2")
        self.ok("topic", "create", "mixed", "-p", "2")
        self.put("ana", b"old\n")
        for index in range(2):
            self.ok("produce", "mixed", "-k", "ana", "-p", str(index), stdin=b"x\n")
        for topic in "accounts", "mixed":
            self.ok("topic", "alter", topic, *KEYED)
        self.until(lambda: re.search(rb"index of mixed\[.\] cannot be used: its record at offset 0", self.run_command("status").out))
        self.assertEqual(self.ok("get", "accounts", "ana").out, b"old\n")
        self.assertNotIn("index.keys.unchecked", self.ok("topic", "describe", "accounts", "--output", "json").json()["config"])
        unchecked = self.ok("topic", "describe", "mixed", "--output", "json").json()["config"]["index.keys.unchecked"]
        self.ok("topic", "alter", "mixed", "-c", "index.keys.unchecked=" + unchecked)
        self.fails(2, r"offset 0 of mixed\[.\] has a key of another partition", "get", "mixed", "ana")
        self.ok("topic", "alter", "mixed", "-c", "index.keys=false")
        self.until(lambda: b"cannot be used" not in self.run_command("status").out)

    def test_a_record_that_no_lookup_returns_does_not_lock_its_key(self):
        self.ok("topic", "create", "accounts", "-p", "1", *KEYED, "-c", "max.message.bytes=16777216")
        value = b"x" * (8 << 20) + b"\n"
        self.put("ana", value, "--if-absent")
        refusal = self.fails(1, "read it with", "get", "accounts", "ana").err.decode()
        self.assertNotIn("max.message.bytes", refusal)
        self.assertEqual(self.ok(*re.search("'pessoa (consume .*)'", refusal)[1].split()).out, value)
        self.fails(6, "at offset 0", "produce", "accounts", "-k", "ana", "--if-absent", stdin=b"1\n")
        self.put("ana", b"small\n", "--if-offset", "0")
        self.assertEqual(self.ok("get", "accounts", "ana").out, b"small\n")

    def test_a_history_says_what_a_loss_took_and_so_does_its_backup(self):
        for topic in "accounts", "whole":
            self.ok("topic", "create", topic, "-p", "1", *KEYED)
        for value in b"first", b"second", b"third":
            self.put("k", value + b"\n")
        for commits in True, False, True:
            write_transaction(self, "whole", ["x"], commits)
        self.ok("get", "accounts", "k", "--all")
        self.node.end()
        for segment in pathlib.Path(self.path("data")).glob("topics/*/*.log"):
            segment.write_bytes(segment.read_bytes().replace(b"second", b"damage"))
        self.start(new=False)
        self.run_command("consume", "accounts", "-e")
        self.until(lambda: self.run_command("topic", "accept-loss", "accounts", "-p", "0").status == 0)
        self.ok("backup", self.path("backup"))
        for is_restored in False, True:
            if is_restored:
                self.start(self.path("restored"))
                self.ok("restore", self.path("backup"))
            history = self.ok("get", "accounts", "k", "--all")
            self.assertEqual((history.out, b"may have removed" in history.err), (b"0\tfirst\n2\tthird\n", True))
            self.assertEqual(self.ok("get", "whole", "k", "--all").err, b"")

    def test_the_manuals_copy_keeps_the_newest_record_of_each_key(self):
        keys = [f"k{number}" for number in range(20)]
        self.ok("topic", "create", "old", "-p", "2")
        self.ok("produce", "old", "-f", "%k %v\\n", stdin="".join(f"{key} first\n" for key in keys).encode())
        self.ok("topic", "alter", "old", "-p", "3")
        self.ok("produce", "old", "-f", "%k %v\\n", stdin="".join(f"{key} second\n" for key in keys).encode())
        self.ok("produce", "old", "-f", "json", stdin=b'{"key": "k0", "value": "from a slow clock", "timestamp": %d}' % (now_ms() - 60_000))
        commands = (pathlib.Path(__file__).parents[2] / "docs/reference/index.md").read_text().split("```sh\n")[-1].split("```")[0]
        subprocess.run(["bash", "-o", "pipefail", "-c", 'pessoa() { "$0" "$@"; }\n' + commands, BINARY], check=True, timeout=PATIENCE,
                       env=self.env | {"PESSOA_BOOTSTRAP": self.node.rpc})
        self.assertEqual([self.ok("get", "new", key).out for key in keys], [b"from a slow clock\n"] + [b"second\n"] * 19)

    def test_a_lookup_waits_for_a_transaction_and_skips_aborted_records(self):
        self.ok("topic", "create", "accounts", "-p", "1", *KEYED)
        self.put("ana", b"plain\n")
        for commit, expected in (False, b"plain\n"), (True, b"doubtful\n"):
            transaction = Transaction(self, "accounts", "t")
            transaction.write(["0 ana doubtful\n"])
            with open(self.path("found"), "wb") as out:
                lookup = self.background("get", "accounts", "ana", stdout=out)
            self.fails(4, "'bo'", "get", "accounts", "bo")
            self.assertIsNone(lookup.poll())
            transaction.end(commit)
            self.ends(lookup)
            self.assertEqual(pathlib.Path("found").read_bytes(), expected)

    def test_deleted_records_are_not_found(self):
        self.ok("topic", "create", "accounts", "-p", "1", *KEYED)
        self.ok("produce", "accounts", "-f", "%k %v\\n", stdin=b"ana 1\nbo 2\nbo 3\n")
        self.assertEqual(self.ok("get", "accounts", "ana").out, b"1\n")
        self.assertEqual(self.ask("delete_records", name="accounts", partition_index=0, offset=2, timeout_ms=10_000)["error_code"], [0])
        self.fails(4, "'ana'", "get", "accounts", "ana")
        history = self.ok("get", "accounts", "bo", "--all")
        self.assertEqual(history.out, b"2\t3\n")
        self.assertIn(b"may have removed records", history.err)

    def test_a_lost_or_damaged_index_is_built_again(self):
        self.ok("topic", "create", "accounts", "-p", "2", *KEYED)
        self.ok("produce", "accounts", "-f", "%k %v\\n", stdin=b"".join(b"k%d %d\n" % (n % 500, n) for n in range(2000)))
        folder = pathlib.Path(self.path("data"), "tables", "index")

        def damage():
            for file in folder.iterdir():
                file.write_bytes(bytes(byte ^ (at % 97 == 0) for at, byte in enumerate(file.read_bytes())))
        for harm in damage, lambda: shutil.rmtree(folder):
            self.assertEqual(self.ok("get", "accounts", "k7", "k499").out, b"k7\t1507\nk499\t1999\n")
            self.node.end(signal.SIGKILL)
            harm()
            self.node = self.start(new=False)
        self.assertEqual(len(self.ok("get", "accounts", "k7", "--all").out.splitlines()), 4)

    def test_sql_reads_one_key_from_the_index(self):
        lines = b"".join(b'k%d {"n":%d}\n' % (n % 2, n) for n in range(5000))
        lines += b'gone {"n":1}\ngone NULL\nother {"n":1,"nn":2}\n'
        for topic, settings in ("accounts", KEYED), ("plain", ()):
            self.ok("topic", "create", topic, "-p", "3", *settings)
            self.ok("produce", topic, "-f", "%k %v\\n", "-Z", "NULL", stdin=lines)
        statements = ["SELECT count(*), sum(n), max(_offset), count(nn) FROM {} WHERE _key = 'k1' AND n > 2",
                      "SELECT n FROM latest({}) WHERE 'k0' = _key", "SELECT n FROM latest({}) WHERE _key = 'gone'",
                      "SELECT count(*) FROM {} WHERE _key = 'k1' OR n = 2"]
        for statement in statements:
            self.assertEqual(*(self.ok("sql", statement.format(topic)).out for topic in ("accounts", "plain")))
        self.put("bad", b"no JSON\n")
        self.fails(1, "not JSON", "sql", "SELECT sum(n) FROM accounts")
        self.assertIn(b"6250000", self.ok("sql", "SELECT sum(n) FROM accounts WHERE _key = 'k1'").out)

    def test_a_new_topic_of_the_same_name_has_no_old_keys(self):
        self.put("ana", b"old\n", "--if-absent", "--create")
        self.ok("topic", "delete", "accounts", "--yes")
        self.put("bo", b"new\n", "--if-absent", "--create")
        self.fails(4, "'ana'", "get", "accounts", "ana")


class DueTimes(CommandWorld):
    def done(self):
        return {value: int(at) for value, at in map(str.split, self.lines("done"))}

    def test_a_job_runs_at_its_time_and_is_no_lag_before(self):
        self.prepare("now", topic_flags=TIMED)
        due = now_ms() + 3000
        self.ok("produce", "jobs", "--at", str(due), stdin=b"soon\n")
        self.ok("produce", "jobs", "--delay", "7d", stdin=b"later\n")
        self.assertEqual(self.ok("consume", "jobs", "-e").out.count(b"\n"), 3)
        worker = self.work(NOTE_TIME)
        self.until(lambda: "soon" in self.done())
        self.assertGreaterEqual(self.done()["soon"], due)
        worker.terminate()
        self.ends(worker)
        self.assertEqual(self.described("lag", "scheduled"), (0, 1))
        self.assertGreater(self.described()["nextDueMs"], due + 6 * 86_400_000)
        self.assertIn(b"not due yet: 1 scheduled job", self.drain(NOTE_TIME).err)
        self.assertEqual(len(self.lines("done")), 2)

    def test_a_job_that_is_due_is_lag_without_workers_and_outlives_a_kill(self):
        self.prepare(topic_flags=TIMED)
        self.ok("produce", "jobs", "--delay", "7d", stdin=b"later\n")
        self.assertEqual(self.described("lag", "scheduled"), (0, 1))
        self.ok("produce", "jobs", "--delay", "2s", stdin=b"soon\n")
        self.drain(NOTE_TIME)
        self.nodes[0].end(signal.SIGKILL)
        self.start(new=False)
        self.eventually(lambda: self.described("lag", "scheduled"), (1 - len(self.done()), 1))
        self.drain(NOTE_TIME)
        self.assertEqual([line.split()[0] for line in self.lines("done")], ["soon"])

    def test_a_seek_says_how_many_jobs_it_drops(self):
        self.prepare(topic_flags=TIMED)
        self.ok("produce", "jobs", "--delay", "7d", stdin=b"a\nb\n")
        self.without_workers()
        self.ok("queue", "seek", "mail", "--to", "end")
        self.assertEqual(self.described("lag", "scheduled"), (0, 2))
        self.assertIn(b"drops 2 scheduled jobs", self.ok("queue", "seek", "mail", "--to", "end", "--drop-scheduled").err)
        self.assertEqual(self.described("lag", "scheduled"), (0, 0))
        self.ok("queue", "seek", "mail", "--to", "start")
        self.assertEqual(self.described("lag", "scheduled"), (0, 2))

    def test_a_new_queue_skips_finished_jobs_and_keeps_scheduled_ones(self):
        self.prepare(topic_flags=TIMED)
        self.ok("produce", "jobs", stdin=b"finished\n")
        self.ok("produce", "jobs", "--delay", "1ms", stdin=b"finished\n")
        time.sleep(0.01)
        self.ok("produce", "jobs", "--delay", "7d", stdin=b"later\n")
        self.ok("produce", "jobs", "--delay", "3s", stdin=b"soon\n")
        self.ok("queue", "seek", "mail", "--to", "end", "--keep-scheduled")
        self.until(lambda: self.described("lag", "scheduled") == (1, 1))
        self.ok("queue", "work", "mail", "-e", "--", "sh", "-c", NOTE_TIME)
        self.assertEqual(list(self.done()), ["soon"])
        self.without_workers()
        self.assertIn(b"would drop 1 scheduled job", self.ok("queue", "seek", "mail", "--to", "end", "--drop-scheduled", "--dry-run").err)

    def test_all_reports_count_due_jobs_as_lag_from_their_time(self):
        def lags():
            found = metrics(self.nodes[0])
            listed, = self.ok("queue", "list", "--output", "json").json()
            labels = '{queue="mail",topic="jobs"}'
            return [listed["lag"], found.get("pessoa_queue_lag_records" + labels), found.get("pessoa_queue_lag_seconds" + labels)]
        self.prepare(topic_flags=TIMED)
        old = b"%d old\n" % (now_ms() - 3 * 86_400_000)
        self.ok("produce", "jobs", "--delay", "7d", "-f", "%d %v\\n", stdin=old * 5)
        self.until(lambda: lags() == [0, 0, 0])
        for is_read in True, False:
            self.ok("produce", "jobs", "--delay", "2s", "-f", "%d %v\\n", stdin=old * 3)
            if is_read:
                self.ok("queue", "work", "mail", "-e", "--", "true")
            self.until(lambda: (found := lags())[:2] == [3, 3] and 0 < found[2] < 600)
            self.ok("queue", "work", "mail", "-e", "--", "true")

    def test_wrong_times_and_settings_are_refused(self):
        self.prepare(topic_flags=TIMED)
        for text, remedy in ("tomorrow", "RFC 3339"), ("1800000000", "neither seconds"), (str(now_ms() * 1000), "index.due.max.ms"):
            self.fails(1, remedy, "produce", "jobs", "-H", "pessoa-due=" + text, stdin=b"x\n")
        self.fails(2, "RFC 3339", "produce", "jobs", "--at", "2027-03-01 09:00", stdin=b"x\n")
        self.fails(1, "index.due.max.ms", "produce", "jobs", "--delay", "400d", stdin=b"x\n")
        self.assertEqual(self.ok("consume", "jobs", "-e").out, b"")
        self.fails(2, "cannot be turned off", "topic", "alter", "jobs", "-c", "index.due=false")
        self.fails(2, "compaction", "topic", "alter", "jobs", "-c", "cleanup.policy=compact")

    def test_retention_keeps_a_waiting_job(self):
        self.start(None, "--upkeep-interval", "100ms")
        self.prepare("old", topic_flags=(*TIMED, "-p", "1", "-c", "retention.ms=200", "-c", "segment.ms=100"))
        self.until(lambda: self.ok("consume", "jobs", "-e").out == b"")
        self.ok("produce", "jobs", "--delay", "7d", stdin=b"waits\n")
        self.ok("produce", "control", "--create", stdin=b"x\n")
        self.ok("topic", "alter", "control", "-c", "retention.ms=1000", "-c", "segment.ms=100")
        self.until(lambda: self.ok("consume", "control", "-e").out == b"")
        self.assertEqual(self.ok("consume", "jobs", "-e").out, b"waits\n")

    def test_an_aborted_job_never_runs(self):
        self.prepare(topic_flags=(*TIMED, "-p", "1"))
        record = {"value": "aborted", "headers": [{"key": "pessoa-due", "value": str(now_ms() + 1500)}]}
        self.run_command("produce", "jobs", "--atomic", "-f", "json", stdin=json.dumps(record).encode() + b"\nnot a record\n")
        write_transaction(self, "jobs", ["plain"])
        self.ok("produce", "jobs", "--atomic", "--delay", "1600ms", stdin=b"committed\n")
        self.work(NOTE_TIME)
        self.until(lambda: "committed" in self.done())
        self.assertEqual(set(self.done()), {"plain", "committed"})

    def test_a_topic_without_the_index_refuses_the_header(self):
        self.prepare()
        send = "produce", "jobs", "-H", f"pessoa-due={now_ms() + 60_000}"
        self.fails(1, "header pessoa-due.*topic alter jobs -c index.due=true", *send, stdin=b"x\n")
        self.ok("produce", "jobs", stdin=b"plain\n")
        self.assertEqual(self.ok("consume", "jobs", "-e").out, b"plain\n")
        self.ok("topic", "alter", "jobs", *TIMED)
        self.ok(*send, stdin=b"x\n")

    def test_a_due_job_can_die_and_be_copied_and_retried(self):
        self.prepare(topic_flags=TIMED, share_delivery_count_limit=2)
        self.ok("produce", "jobs", "--at", str(now_ms() - 1000), stdin=b"x\n")
        self.drain("exit 65")
        self.assertIn(b"pessoa.due=", self.ok("consume", "mail.dead", "-e", "-f", "%h").out)
        self.ok("topic", "copy", "jobs", "plain", "-c", "index.due=false")
        self.assertIn(b"pessoa.due=", self.ok("consume", "plain", "-e", "-f", "%h").out)
        self.ok("queue", "retry", "mail")
        self.drain("cat >> ran")
        self.assertEqual(self.lines("ran"), ["x"])

    def test_a_stream_keeps_the_due_time_and_it_counts_in_topics_with_the_index(self):
        self.prepare(topic_flags=TIMED)
        due = now_ms() + 600_000
        self.ok("produce", "jobs", "--at", str(due), stdin=b'{"n":1}\n{\n')
        self.ok("topic", "create", "plain")
        self.ok("topic", "create", "timed", *TIMED)
        self.background("sql", "--name", "first", "INSERT INTO plain SELECT * FROM jobs WHERE n = 1", "--on-bad-record", "dead-letter")
        self.background("sql", "INSERT INTO timed SELECT * FROM plain")
        self.ok("consume", "timed", "-o", "start", "-n", "1")
        for topic, header in ("plain", "pessoa.due"), ("first.dead", "pessoa.due"), ("timed", "pessoa-due"):
            self.assertIn(f"{header}={due}", self.ok("consume", topic, "-o", "start", "-n", "1", "-f", "%h").out.decode())

    def test_a_backup_carries_the_settings_and_the_waiting_jobs(self):
        self.prepare("now", topic_flags=TIMED)
        self.ok("produce", "jobs", "--delay", "7d", stdin=b"later\n")
        self.ok("produce", "accounts", "-k", "ana", "--if-absent", "--create", stdin=b"1\n")
        self.drain(NOTE_TIME)
        self.ok("backup", self.path("backup"))
        self.nodes[0].end()
        self.start(self.path("restored"))
        self.ok("restore", self.path("backup"))
        self.assertEqual(self.described("lag", "scheduled"), (0, 1))
        self.assertEqual(self.ok("get", "accounts", "ana").out, b"1\n")


class Discards(CommandWorld):
    def test_discarded_jobs_no_longer_count_and_never_run(self):
        self.prepare("a", "b", "c", topic_flags=("-p", "1"), share_delivery_count_limit=2)
        self.drain("exit 1")
        self.fails(2, "--letter, or give --all", "queue", "discard", "mail")
        self.fails(4, "no letter 9", "queue", "discard", "mail", "--letter", "1,9")
        self.assertEqual(self.ok("queue", "discard", "mail", "--letter", "1", "--output", "json").json()["discarded"], 1)
        self.ok("queue", "retry", "mail", "--letter", "0,1")
        self.assertEqual(self.ok("queue", "discard", "mail", "--all", "--output", "json").json()["discarded"], 1)
        self.assertEqual(self.ok("queue", "retry", "mail", "--output", "json").json()["retried"], 0)
        self.drain("cat >> ran")
        self.assertEqual(self.lines("ran"), [self.dead_letters()[0][0]])
        self.assertEqual((self.described("dead"), len(self.dead_letters())), ((0,), 3))
        self.assertNotIn(b"dead", self.ok("status").out)


if __name__ == "__main__":
    unittest.main()
