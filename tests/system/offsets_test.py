"""Counts and ends on topics with transactions and compaction, where offsets are not records."""
import re
import select
import subprocess
import time
import unittest
import urllib.request

from record_history import Transaction, await_markers, counts_to_try, read_values, seeded, write_history
from tier import is_short_tier, long_test
from world import BINARY, PATIENCE, World


class Counts(World):
    def lags(self, group):
        offsets = self.ok("group", "describe", group, "--output", "json").json()["offsets"]
        return [each["lag"] for each in offsets]

    def check_counts(self, values):
        def read(*flags):
            return read_values(self, "t", len(values), *flags)
        self.assertEqual(read(), values)
        for count in counts_to_try(values)[::3 if is_short_tier else 1]:
            last = [each[-count:] for each in values]
            self.assertEqual(read("-o", f"-{count}"), last, count)
            self.assertEqual(read("-o", f"+{count}"), [each[count:] for each in values], count)
            self.ok("group", "seek", "g", "--topic", "t", "--to", f"-{count}")
            self.assertEqual(self.lags("g"), [len(each) for each in last], count)
            self.ok("group", "seek", "g", "--shift-by", "1")
            self.assertEqual(self.lags("g"), [len(each[1:]) for each in last], count)
            self.ok("group", "seek", "g", "--shift-by", "-3")
            self.assertEqual(self.lags("g"), [min(len(tail[1:]) + 3, len(each)) for tail, each in zip(last, values)], count)
        before = self.lags("g")
        self.fails(2, "count from the start.*--shift-by 1", "group", "seek", "g", "--to", "+1")
        self.assertEqual(self.lags("g"), before)
        self.ok("group", "seek", "g", "--to", "start")
        self.ok("group", "seek", "g", "--shift-by", "1")
        self.assertEqual(self.lags("g"), [len(each[1:]) for each in values])
        self.assertEqual(read("-o", "-9:-2"), [each[-9:-2] for each in values])
        self.assertEqual(read("-o", "+2:+9"), [each[2:9] for each in values])
        self.assertEqual((read("-o", "-0"), read("-o", "+0")), ([[] for _ in values], values))
        self.assertEqual(read("-g", "new", "-o", "-3"), [each[-3:] for each in values])
        self.assertEqual(self.ok("bench", "consume", "--topic", "t", "--output", "json").json()["records"], sum(map(len, values)))

    def test_counts_leave_out_markers_and_aborted_records(self):
        self.start()
        self.ok("topic", "create", "t", "-p", "3")
        self.check_counts(write_history(self, "t", 3, seeded()))
        everything = read_values(self, "t", 3, "--uncommitted")
        self.assertEqual(read_values(self, "t", 3, "--uncommitted", "-o", "-5"), [each[-5:] for each in everything])

    def test_a_shift_does_not_count_from_a_deleted_offset(self):
        self.start()
        self.ok("produce", "t", "--create", stdin=b"a\nb\n")
        self.ok("group", "seek", "g", "--topic", "t", "--to", "start")
        self.ok("topic", "truncate", "t", "--yes")
        self.ok("produce", "t", stdin=b"c\nd\n")
        for count in "1", "-1":
            refused = self.run_command("group", "seek", "g", "--shift-by", count)
            self.assertIn(b"holds 2 to 4, not 0", refused.err)
            self.assertNotEqual(refused.status, 0)

    def test_counts_leave_out_compacted_records(self):
        node = self.start(None, "--upkeep-interval", "100ms")
        self.ok("topic", "create", "t", "-p", "2")
        written = write_history(self, "t", 2, seeded(), keys=25)
        self.ok("produce", "t", "-p", "0", "-k", "k1", stdin=b"old\n" * 50 + b"new\n")
        self.ok("topic", "alter", "t", "-c", "cleanup.policy=compact", "-c", "max.compaction.lag.ms=100")

        def is_compacted():
            keys = self.ok("consume", "t", "-e", "-f", "%p%k\\n").out.split()
            return len(keys) == len(set(keys))
        node.until(is_compacted)
        self.assertTrue(is_compacted())
        values = read_values(self, "t", 2)
        self.assertLessEqual(set(values[1]), set(written[1]))
        self.check_counts(values)

    def test_a_large_lag_is_marked_as_an_upper_bound(self):
        self.start()
        self.ok("produce", "t", "--create", "--atomic", stdin=(b"x" * 999 + b"\n") * 3000)
        await_markers(self)
        for to, expected in ("start", (3001, False)), ("-10", (10, True)):
            self.ok("group", "seek", "g", "--topic", "t", "--to", to)
            described, = self.ok("group", "describe", "g", "--output", "json").json()["offsets"]
            self.assertEqual((described["lag"], described["lagExact"]), expected)
            text = self.ok("group", "describe", "g").out
            self.assertEqual((b" <=3001 " in text, b"at most; counted by offsets" in text), (to == "start",) * 2)


class BehindAnOpenTransaction(World):
    NAMED = rb"offsets 2 to 4 of t\[0\], held back by transaction 'loader'"

    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.ok("topic", "create", "t", "-p", "2")
        self.ok("produce", "t", "-p", "0", "-k", "a", stdin=b"0\n1\n")
        self.ok("produce", "t", "-p", "1", "-k", "b", stdin=b"other\n")
        self.transaction = Transaction(self, "t", "loader")
        self.transaction.write(["0 k 2\n"])
        self.ok("produce", "t", "-p", "0", "-k", "a", stdin=b"3\n4\n")

    def start_waiting(self, *command):
        process = self.enterContext(subprocess.Popen([BINARY, *command], stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=self.env))
        self.addCleanup(process.kill)
        return process

    def outputs_after_the_commit(self, *commands):
        readers = [self.start_waiting(*command) for command in commands]
        for reader in readers:
            self.assertRegex(reader.stderr.readline(), b"waiting for open transactions: " + self.NAMED, reader.args)
        self.transaction.end(commit=True)
        outputs = [sorted(reader.communicate(timeout=PATIENCE)[0].decode().split()) for reader in readers]
        self.assertEqual([reader.returncode for reader in readers], [0] * len(readers))
        return outputs

    def test_a_reader_with_an_end_waits_for_it(self):
        everything = [*"01234", "other"]
        cases = {("-e",): everything, ("-o", ":end"): everything, ("-e", "-g", "g"): everything, ("-e", "-o", "-1"): ["4", "other"],
                 ("--latest", "-f", "%v\n"): ["2", "4", "other"], ("-p", "0", "-o", "4", "-e"): ["4"]}
        self.assertEqual(self.outputs_after_the_commit(*(("consume", "t", *flags) for flags in cases)), list(cases.values()))

    def test_a_reader_that_is_interrupted_in_that_wait_fails(self):
        reader = self.start_waiting("consume", "t", "-e")
        self.assertRegex(reader.stderr.readline(), self.NAMED)
        reader.terminate()
        self.assertEqual((reader.communicate(timeout=PATIENCE)[0], reader.returncode), (b"", 1))

    def test_commands_that_do_not_wait_name_it(self):
        self.assertRegex(self.ok("group", "seek", "g", "--topic", "t", "--to", "end").err, self.NAMED)
        self.node.until(lambda: re.search(self.NAMED, self.ok("group", "describe", "g").err))  # once it has lasted
        self.fails(1, self.NAMED.decode(), "consume", "t", "-p", "0", "-o", "4")

    @long_test
    def test_a_query_a_benchmark_and_a_count_from_the_end_wait_for_it(self):
        outputs = self.outputs_after_the_commit(["sql", "--output", "csv", "SELECT _value AS v FROM t"],
                                                ["consume", "t", "-p", "0", "-o", "-3:-1"], ["bench", "consume", "--topic", "t"])
        self.assertEqual(outputs[:2], [[*"01234", "other", "v"], ["2", "3"]])

    def test_a_reader_that_misses_nothing_is_silent(self):
        for flags in ["-e", "-p", "1"], ["-e", "--uncommitted"], ["-p", "0", "-o", "0:2"], ["-e", "-n", "1"]:
            self.assertEqual(self.ok("consume", "t", *flags).err, b"", flags)
        self.transaction.end(commit=True)
        ended = self.ok("consume", "t", "-e", "-p", "0")
        self.assertEqual((ended.out, ended.err), (b"0\n1\n2\n3\n4\n", b""))

    def test_a_reader_that_waits_there_names_it_once_and_goes_on_after_the_commit(self):
        readers = []
        for name, flags in ("alone", []), ("member", ["-g", "g"]):
            log = self.enterContext(open(self.path(name), "w+b"))
            process = self.enterContext(subprocess.Popen([BINARY, "consume", "t", "-n", "6", *flags], stdout=subprocess.DEVNULL, stderr=log,
                                                         env=self.env))
            self.addCleanup(process.kill)
            readers.append((process, log))

        def said(log):
            with open(log.name, "rb") as file:
                return file.read()
        deadline = time.monotonic() + PATIENCE
        while not all(b"loader" in said(log) for _, log in readers):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.1)
        self.transaction.end(commit=True)
        for process, log in readers:
            self.assertEqual(process.wait(PATIENCE), 0)
            self.assertRegex(said(log), self.NAMED)
            self.assertEqual(said(log).count(b"loader"), 1)

    @long_test
    def test_a_reader_of_many_partitions_checks_them_in_turn(self):
        def messages_beside_fetches():
            with urllib.request.urlopen(f"http://{self.node.at['http']}/metrics", timeout=PATIENCE) as answer:
                counts = dict(re.findall(r"^pessoa_(\w+)_total (\d+)$", answer.read().decode(), re.M))
            return int(counts["rpc_received_messages"]) - 2 * int(counts["fetches"])
        partitions, messages_per_check = 400, 8
        self.ok("topic", "create", "wide", "-p", str(partitions))
        self.ok("produce", "wide", "-p", "60", stdin=b"first\n")
        Transaction(self, "wide", "slow").write(["60 k held\n"])
        reader = self.enterContext(subprocess.Popen([BINARY, "consume", "wide", "-o", "start"], stdout=subprocess.PIPE,
                                                    stderr=subprocess.PIPE, env=self.env))
        self.addCleanup(reader.kill)
        self.assertTrue(select.select([reader.stdout], [], [], PATIENCE)[0])
        before = messages_beside_fetches()
        self.assertTrue(select.select([reader.stderr], [], [], PATIENCE)[0])
        self.assertIn(b"wide[60], held back by transaction 'slow'", reader.stderr.readline())
        self.assertLess(messages_beside_fetches() - before, partitions * messages_per_check)


if __name__ == "__main__":
    unittest.main(verbosity=2)
