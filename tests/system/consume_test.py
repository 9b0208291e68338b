"""`pessoa consume` with several topics, with keys and tombstones, and in a group whose readers or topics misbehave."""
import json
import os
import re
import signal
import subprocess
import tempfile
import time
import unittest

from world import BINARY, PATIENCE, World, suspend


def numbers(begin, end):
    return b"".join(b"%d\n" % i for i in range(begin, end))


def content(file):
    return os.pread(file.fileno(), 1 << 26, 0)


class OneNode(World):
    def setUp(self):
        super().setUp()
        self.start()

    def fill(self, topic, partitions, lines):
        """Each partition gets these lines."""
        self.ok("topic", "create", topic, "-p", str(partitions))
        for partition in range(partitions):
            self.ok("produce", topic, "-p", str(partition), stdin=lines)

    def consumer(self, *arguments, stdout=None):
        """A running `consume`; its output goes to the file `out` unless `stdout` is given."""
        out, err = tempfile.TemporaryFile(dir=self.root), tempfile.TemporaryFile(dir=self.root)
        process = subprocess.Popen([BINARY, "consume", *arguments], stdout=stdout or out, stderr=err, env=self.env, bufsize=0)
        process.out, process.err = out, err
        for cleanup in (out.close, err.close, (process.stdout or out).close, process.wait, process.kill):
            self.addCleanup(cleanup)
        return process

    def until(self, holds, process):
        deadline = time.monotonic() + PATIENCE
        while not holds():
            self.assertIsNone(process.poll(), content(process.err))
            self.assertLess(time.monotonic(), deadline, content(process.err))
            time.sleep(0.05)

    def committed(self):
        return [at["committed"] for at in self.ok("group", "describe", "g", "--output", "json").json()["offsets"]]

    def members(self):
        return self.ok("group", "members", "g", "--output", "json").json()


class Printing(OneNode):
    def test_several_topics_are_read_alone_and_in_a_group(self):
        self.fill("a", 2, b"1\n")
        self.fill("b", 2, b"2\n3\n")
        expected = [b"a01", b"a11", b"b02", b"b03", b"b12", b"b13"]

        def read(*words):
            return sorted(self.ok("consume", *words, "-e", "-f", "%t%p%v\\n").out.split())
        self.assertEqual(read("a", "b", "a"), expected)
        self.assertEqual(read("--topic", "a", "--topic", "b", "-p", "1", "-o", "-1"), [b"a11", b"b13"])
        self.assertEqual(read("a", "b", "-g", "g"), expected)
        self.assertEqual(self.committed(), [1, 1, 2, 2])
        self.fails(4, "missing", "consume", "a", "missing")

    def test_partitions_that_are_added_to_one_of_several_topics_are_followed(self):
        self.fill("a", 2, b"old\n")
        self.fill("b", 1, b"old\n")
        reader = self.consumer("a", "b", "-n", "4")
        self.until(lambda: content(reader.out) == b"old\n" * 3, reader)
        self.ok("topic", "alter", "b", "--partitions", "2")
        self.ok("produce", "b", "-p", "1", stdin=b"new\n")
        self.assertEqual(reader.wait(PATIENCE), 0)
        self.assertEqual(content(reader.out), b"old\n" * 3 + b"new\n")

    def test_latest_prints_the_newest_value_of_each_key_that_is_not_deleted(self):
        self.ok("produce", "t", "--create", "-f", "%k=%v\\n", "-Z", "-", stdin=b"a=1\nb=1\nc=1\n-=keyless\na=2\nb=-\nc=\n")
        latest = self.ok("consume", "t", "--latest")
        self.assertEqual(latest.out, b"a\t2\nc\t\n")
        self.assertIn(b"without a key: 1", latest.err)
        self.assertEqual(self.ok("consume", "t", "--latest", "-o", ":5", "-n", "2", "-f", "%k%o ").out, b"b1 c2 ")
        self.assertEqual(self.ok("consume", "t", "-e", "-o", "-2", "-Z", "NULL").out, b"NULL\n\n")

    def test_json_values_are_embedded_on_request(self):
        self.fill("t", 1, b'{"price":1.50}\ntext\n')

        def values(*flags):
            return [json.loads(line)["value"] for line in self.ok("consume", "t", "-e", *flags).out.splitlines()]
        self.assertEqual(values("--output", "json"), ['{"price":1.50}', "text"])
        self.assertEqual(values("-f", "json", "--embed-json"), [{"price": 1.5}, "text"])


class InAGroup(OneNode):
    def test_it_fails_at_a_gap_until_it_is_moved_or_told_to_skip(self):
        node = self.start(self.path("quick"), "--upkeep-interval", "100ms")
        self.fill("t", 1, b"read\nlost\n")
        for group in "moved", "told":
            self.ok("consume", "t", "-g", group, "-n", "1")
        self.ok("topic", "alter", "t", "-c", "retention.ms=1")
        node.until(lambda: self.run_command("consume", "t", "-o", "1:2").status != 0)
        self.ok("topic", "alter", "t", "-c", "retention.ms=-1")
        self.ok("produce", "t", stdin=b"next\n")
        for _ in range(2):
            failed = self.fails(1, "offset 1 is outside the log", "consume", "t", "-g", "moved", "-e")
        self.ok(*re.search(r"'pessoa (group seek [^']*)'", failed.err.decode())[1].split())
        self.assertEqual(self.ok("consume", "t", "-g", "moved", "-e").out, b"next\n")
        for group, reset, expected in ("told", "earliest", b"next\n"), ("new", "latest", b""):
            with open(self.path("settings"), "w") as file:
                file.write(f"auto.offset.reset={reset}\n")
            self.assertEqual(self.ok("consume", "t", "-g", group, "-e", "--client-settings", file.name).out, expected)
        self.assertEqual(self.ok("consume", "t", "-g", "early", "-e", "-o", "start", "--client-settings", file.name).out, b"next\n")

    def test_after_head_the_group_continues_at_the_next_record(self):
        self.fill("t", 1, numbers(0, 1000))
        for flags, begin in (((), 0), (("-e",), 3)):
            member = self.consumer("t", "-g", "g", *flags, stdout=subprocess.PIPE)
            head = subprocess.Popen(["head", "-n", "3"], stdin=member.stdout, stdout=subprocess.PIPE)
            member.stdout.close()
            self.assertEqual(head.communicate(timeout=PATIENCE)[0], numbers(begin, begin + 3))
            self.assertEqual(member.wait(PATIENCE), 0)
            self.assertEqual(self.committed(), [begin + 3])
        self.assertEqual(self.ok("consume", "t", "-g", "g", "-e").out, numbers(6, 1000))
        self.assertEqual(self.committed(), [1000])

    def test_bytes_that_stay_in_the_pipe_are_not_committed(self):
        self.fill("t", 1, numbers(0, 20000))
        member = self.consumer("t", "-g", "g", stdout=subprocess.PIPE)
        for _ in range(5000):
            member.stdout.readline()  # unbuffered
        self.until(lambda: self.committed() == [5000], member)
        member.terminate()
        self.assertEqual(member.wait(PATIENCE), 0)
        self.assertEqual(self.committed(), [5000])

    def test_a_caller_may_wait_for_the_exit_before_it_reads(self):
        self.fill("t", 1, numbers(0, 100))
        member = self.consumer("t", "-g", "g", "-e", stdout=subprocess.PIPE)
        self.assertEqual(member.wait(PATIENCE), 0)
        self.assertEqual(member.stdout.read(), numbers(0, 100))
        self.assertEqual(self.committed(), [100])

    def test_output_that_cannot_be_written_is_an_error_and_is_not_committed(self):
        self.fill("t", 1, numbers(0, 10))
        with open("/dev/full", "wb") as full:
            member = self.consumer("t", "-g", "g", stdout=full)
        self.assertEqual(member.wait(PATIENCE), 1)
        self.assertIn(b"No space left", content(member.err))
        self.assertEqual(self.committed(), [0])

    def test_a_member_with_blocked_output_gives_partitions_up_and_nothing_is_skipped(self):
        self.fill("t", 2, numbers(0, 50000))
        words = ("t", "-g", "g", "-f", "%p:%v\\n")
        blocked = self.consumer(*words, stdout=subprocess.PIPE)
        seen = [blocked.stdout.readline().strip() for _ in range(10)]
        second = self.consumer(*words)
        self.until(lambda: content(second.out).count(b":49999\n") == 1, second)
        blocked.terminate()
        self.assertEqual(blocked.wait(PATIENCE), 0)
        self.until(lambda: content(second.out).count(b":49999\n") == 2, second)
        seen += content(second.out).split()
        self.assertEqual((len(seen), len(set(seen))), (100000, 100000))

    def test_a_member_without_partitions_names_the_member_that_has_them(self):
        self.fill("t", 1, b"x\n")
        first = self.consumer("t", "-g", "g")
        self.until(lambda: content(first.out), first)
        owner = self.members()[0]["id"].encode()
        second = self.consumer("t", "-g", "g")
        self.until(lambda: b"they are read by " + owner in content(second.err), second)
        self.assertEqual(self.ok("consume", "t", "-g", "g", "-e").out, b"")

    def test_a_member_reads_a_recreated_topic_from_its_start(self):
        for partitions in (1, 2):  # with the same number the group does not rebalance
            topic = f"t{partitions}"
            self.fill(topic, 1, numbers(0, 100))
            member = self.consumer(topic, "-g", topic, "-o", "-50")
            self.until(lambda: content(member.out), member)
            suspend(member)  # so that it has offsets to commit
            self.ok("topic", "delete", topic, "--yes")
            self.fill(topic, partitions, b"new\n" * 200)
            member.send_signal(signal.SIGCONT)
            self.until(lambda: content(member.out).count(b"new\n") == 200 * partitions, member)
            self.assertIn(b"was deleted and recreated", content(member.err))
            member.terminate()
            self.assertEqual(member.wait(PATIENCE), 0, content(member.err))
            self.assertEqual(self.ok("consume", topic, "-g", topic, "-e").out, b"")

    def test_a_member_whose_topic_is_deleted_says_so_commits_the_others_and_leaves(self):
        self.fill("kept", 1, numbers(0, 10))
        self.fill("t", 1, numbers(0, 10))
        member = self.consumer("kept", "t", "-g", "g", stdout=subprocess.PIPE)
        for _ in range(20):  # records that stay in the pipe for 2 s are not committed
            member.stdout.readline()
        self.ok("topic", "delete", "t", "--yes")
        member.communicate(timeout=PATIENCE)
        self.assertEqual(member.returncode, 4)
        self.assertIn(b"topic t was deleted", content(member.err))
        self.assertEqual((self.members(), self.committed()), ([], [10]))

    def test_seek_takes_kafkas_words_and_single_partitions(self):
        self.fill("t", 3, numbers(0, 5))
        self.ok("group", "seek", "g", "--topic", "t", "--to", "latest")
        self.ok("group", "seek", "g", "--to", "earliest", "-p", "1")
        self.assertEqual(self.committed(), [5, 0, 5])
        self.fails(4, "t has no partition 3", "group", "seek", "g", "--to", "start", "-p", "3")


if __name__ == "__main__":
    unittest.main(verbosity=2)
