"""`pessoa consume -g`, the C++ client behind it, and `pessoa group`: members share a topic, die, leave, come back, and miss no record.

Members of Kafka's clients are in the same groups.
"""
import os
import signal
import subprocess
import time
import unittest
import urllib.request

from broker import FOREIGN, PATIENCE
from groups_test import NATIVE_MEMBER, Sharing, SharingOnACluster
from world import BINARY, suspend

PLAIN_MEMBER = os.environ.get("PESSOA_PLAIN_MEMBER", "")
EXAMPLE = os.environ.get("PESSOA_GROUP_EXAMPLE", "")
TAKEN_OVER = 8  # seconds: the grace of a member that is gone, one round of the group, and a busy machine


class Members(Sharing):
    def groups(self):
        return self.ok("group", "describe", self.group, "--output", "json").json()

    def until_shared(self, *sizes):
        """So many partitions has each member."""
        def shares():
            told = self.run_command("group", "members", self.group, "--output", "json")
            return sorted(len(member["assignment"]) for member in told.json()) if told.status == 0 else []
        self.until(lambda: shares() == sorted(sizes), f"shares of {sizes}")

    def until_committed(self):
        self.until(lambda: all(at["lag"] == 0 for at in self.groups()["offsets"]), "all is committed")

    def counts(self):
        all_seen = [value for member in self.members for _, _, value in member.seen]
        return len(all_seen), len(set(all_seen))


@unittest.skipIf(FOREIGN, "members of ours")
class Natives(Members):
    def test_members_share_a_topic_and_take_over_from_one_that_is_killed(self):
        topic = self.topic("shared", 6)
        self.send(topic, 100)
        members = [self.member("pessoa", topic) for _ in range(3)]
        self.until_shared(2, 2, 2)
        self.until_all_work(topic, *members)
        self.until_all_is_seen()
        members[0].kill()
        killed = time.monotonic()
        self.send(topic, 300)
        self.until_all_is_seen()
        self.assertLess(time.monotonic() - killed, TAKEN_OVER)
        self.until_shared(3, 3)

    def test_who_leaves_has_committed_and_the_others_go_on_at_once(self):
        topic = self.topic("left", 4)
        self.send(topic, 500)
        members = [self.member("pessoa", topic) for _ in range(2)]
        self.until_shared(2, 2)
        self.until_all_is_seen()
        members[0].leave()
        self.assertEqual(members[0].process.returncode, 0, members[0].errors())
        left = time.monotonic()
        self.send(topic, 300)
        self.until_all_is_seen()
        self.assertLess(time.monotonic() - left, 3)  # it is not waited for
        members[1].leave()
        self.assertEqual(self.groups()["members"], [])
        self.assertEqual(sum(at["lag"] for at in self.groups()["offsets"]), 0)
        self.assertEqual(self.counts(), (800, 800))  # none came twice

    def test_each_command_goes_on_exactly_behind_the_one_before(self):
        topic = self.topic("parts", 3)
        self.send(topic, 1000)
        read = []
        for count in (1, 7, 300):
            read += self.ok("consume", topic, "-g", self.group, "-n", str(count)).out.split()
        self.assertEqual(len(read), 308)
        read += self.ok("consume", topic, "-g", self.group, "-e").out.split()
        self.assertEqual(sorted(line.decode() for line in read), sorted(self.sent))

    def test_what_nobody_took_from_the_pipe_is_read_again(self):
        topic = self.topic("pipe", 1)
        self.ok("produce", topic, stdin=b"".join(b"%06d %s\n" % (i, b"x" * 500) for i in range(5000)))
        process = subprocess.Popen([BINARY, "consume", topic, "-g", self.group], stdout=subprocess.PIPE, env=self.env)
        got = [process.stdout.readline() for _ in range(10)]
        process.stdout.close()
        self.assertEqual(process.wait(PATIENCE), 0)
        self.assertEqual(got[9][:6], b"000009")
        rest = self.ok("consume", topic, "-g", self.group, "-e").out.splitlines()
        self.assertEqual(rest[-1][:6], b"004999")
        self.assertEqual(rest[0][:6], b"000010")
        self.assertEqual(len(rest), 5000 - int(rest[0][:6]))

    def test_the_place_to_begin_holds_only_where_nothing_is_committed(self):
        topic = self.topic("begin", 2)
        self.send(topic, 50)
        self.assertEqual(self.ok("consume", topic, "-g", self.group, "-o", "end", "-e").out, b"")
        self.send(topic, 20)
        read = self.ok("consume", topic, "-g", self.group, "-o", "start", "-e").out.split()
        self.assertEqual(sorted(read), sorted(value.encode() for value in self.sent[50:]))
        self.fails(2, "-p cannot be used with -g", "consume", topic, "-g", self.group, "-p", "0")
        self.fails(2, "-g names no group", "consume", topic, "-g", "")

    def test_members_of_kafkas_clients_are_in_the_same_group(self):
        topic = self.topic("mixed", 8)
        self.send(topic, 100)
        members = [self.member(kind, topic) for kind in ("pessoa", "kcat", "pessoa", "confluent")]
        self.until_shared(2, 2, 2, 2)
        self.until_all_work(topic, *members)
        members[0].kill()
        members[1].leave()
        self.send(topic, 200)
        self.until_all_is_seen()
        members[3].kill()
        self.send(topic, 200)
        self.until_all_is_seen()

    def test_who_shares_in_no_way_that_the_others_know_is_told_so(self):
        topic = self.topic("ways", 2)
        self.send(topic, 10)
        sticky = self.member("sticky", topic)  # Kafka's older way, which needs a leader that knows it
        self.until_all_is_seen()
        self.fails(2, r"use an assignor that this client does not support(.|\n)*choose another group", "consume", topic, "-g", self.group)
        sticky.leave()
        self.member("pessoa", topic)
        self.until_shared(2)
        late = self.member("sticky", topic)
        late.wait()
        self.assertIn("InconsistentGroupProtocol", late.errors())

    def test_a_paused_member_is_replaced_and_comes_back_as_a_new_one(self):
        topic = self.topic("paused", 4)
        members = [self.member("pessoa", topic) for _ in range(2)]
        self.until_shared(2, 2)
        suspend(members[0].process)
        self.send(topic, 200)
        self.until_all_is_seen()
        self.until_shared(4)
        members[0].process.send_signal(signal.SIGCONT)
        self.until_shared(2, 2)
        self.until_all_work(topic, *members)
        self.until_all_is_seen()

    def test_partitions_that_are_added_are_read_from_their_start(self):
        topic = self.topic("grows", 2)
        members = [self.member("pessoa", topic, "-o", "end") for _ in range(2)]
        self.until_shared(1, 1)
        self.until_committed()
        self.ok("topic", "alter", topic, "--partitions", "6")
        self.send(topic, 200)
        self.until_all_is_seen()
        self.until_shared(3, 3)
        self.assertEqual(len(members), 2)

    def test_seek_moves_a_group_without_members(self):
        topic = self.topic("moved", 2)
        self.send(topic, 100)
        self.fails(4, "no consumer group", "group", "seek", self.group, "--to", "end")
        member = self.member("pessoa", topic)
        self.until_all_is_seen()
        self.until_committed()
        name = self.groups()["members"][0]["id"]
        self.fails(1, name, "group", "seek", self.group, "--to", "start")
        member.leave()
        planned = self.ok("group", "seek", self.group, "--to", "-10", "--dry-run", "--output", "json").json()
        self.assertEqual([part["difference"] for part in planned], [-10, -10])
        self.assertEqual(self.ok("consume", topic, "-g", self.group, "-e").out, b"")
        self.ok("group", "seek", self.group, "--to", "-10")
        self.assertEqual(sum(at["lag"] for at in self.groups()["offsets"]), 20)
        with urllib.request.urlopen(f"http://{self.node.at['http']}/metrics", timeout=PATIENCE) as page:
            self.assertIn(f'pessoa_group_lag_records{{group="{self.group}",topic="{topic}"}} 20\n', page.read().decode())
        self.assertEqual(len(self.ok("consume", topic, "-g", self.group, "-e").out.split()), 20)
        self.ok("group", "seek", "new", "--to", "end", "--topic", topic)
        self.assertEqual(self.ok("consume", topic, "-g", "new", "-e").out, b"")

    def test_describe_shows_changes_live(self):
        topic = self.topic("watched", 2)
        self.member("pessoa", topic)
        self.until_shared(2)
        watch = subprocess.Popen([BINARY, "group", "describe", self.group, "-w", "--output", "json"], stdout=subprocess.PIPE, env=self.env)
        self.addCleanup(watch.stdout.close)
        self.addCleanup(watch.kill)
        self.assertIn(b'"members":[{', watch.stdout.readline().replace(b" ", b""))
        self.member("pessoa", topic)
        while watch.stdout.readline().count(b'"clientId"') != 2:
            self.assertIsNone(watch.poll())
        watch.send_signal(signal.SIGINT)
        self.assertEqual(watch.wait(PATIENCE), 0)

    @unittest.skipUnless(os.path.isfile(EXAMPLE), "examples/group.cpp was not built")
    def test_the_example(self):
        topic = self.topic("example", 2)
        self.send(topic, 100)
        read = []
        for part in (slice(0, 100), slice(100, 150)):
            process = subprocess.Popen([EXAMPLE, self.node.rpc, topic, self.group], stdout=subprocess.PIPE, env=self.env)
            read += [process.stdout.readline().decode().strip() for _ in self.sent[part]]
            process.send_signal(signal.SIGTERM)
            self.assertEqual(process.stdout.read(), b"")
            self.assertEqual(process.wait(PATIENCE), 0)
            process.stdout.close()
            if part.start == 0:
                self.send(topic, 50)
        self.assertEqual(sorted(read), sorted(self.sent))


@unittest.skipUnless(os.path.isfile(NATIVE_MEMBER), "native_member.cpp was not built")
class ThroughTheClient(Members):
    """What `pessoa consume -g` does not use of the C++ client."""

    def test_topics_by_pattern_and_commits_by_hand(self):
        first = self.topic("log-a", 2)
        self.topic("other", 2)
        self.send(first, 50)
        member = self.member("client", "log-.*", "free")
        self.until_all_is_seen()
        later = self.topic("log-b", 2)
        self.send(later, 50)
        self.until_all_is_seen()
        self.until_committed()
        member.kill()
        self.send(later, 50)
        self.member("client", "log-.*", "free")
        self.until_all_is_seen()
        self.assertEqual(self.counts(), (150, 150))  # none came twice

    def test_who_does_not_poll_is_replaced_and_comes_back(self):
        topic = self.topic("slow", 2)
        self.send(topic, 20)
        slow = self.member("client", topic, "steps", "max.poll.interval.ms=1000")
        self.until(lambda: slow.seen, "the first batch")
        quick = self.member("pessoa", topic)
        self.until(lambda: {value for _, _, value in quick.seen} >= set(self.sent), "the other reads all")
        slow.process.stdin.write(b"\n" * 1000)
        slow.process.stdin.flush()
        self.until_shared(1, 1)
        self.assertIn("its partitions went to others", slow.errors())

    def test_a_member_with_a_name_is_replaced_at_once_and_ends(self):
        topic = self.topic("named", 2)
        self.send(topic, 20)
        flags = ("free", "group.instance.id=one", "session.timeout.ms=600000")
        old = self.member("client", topic, *flags)
        self.until_all_is_seen()
        self.until_committed()
        new = self.member("client", topic, *flags)
        old.wait()
        self.assertIn("has replaced one", old.errors())
        new.kill()
        self.send(topic, 20)
        self.member("client", topic, *flags)  # nobody waits for the end of the session
        self.until_all_is_seen()


@unittest.skipIf(FOREIGN, "nodes of ours are killed")
class NativesOnACluster(SharingOnACluster, Members):
    def test_members_go_on_whichever_node_is_killed(self):
        self.cluster.create_topic("t", 6)
        self.send("t", 100)
        members = [self.member("pessoa", "t") for _ in range(3)]
        self.until_shared(2, 2, 2)
        self.cluster.await_health("__consumer_offsets")
        for node in self.cluster.nodes:  # one of them coordinates the group
            node.end(signal.SIGKILL)
            self.send("t", 300)
            self.until_all_is_seen()
            node.start()
            self.cluster.await_health("__consumer_offsets")
        self.until_shared(2, 2, 2)
        for member in members:
            member.leave()
        self.send("t", 10)
        late = self.member("pessoa", "t")
        self.until_all_is_seen()
        self.until_committed()
        self.assertEqual(len(late.seen), 10)  # the group has not gone back

    @unittest.skipUnless(os.path.isfile(PLAIN_MEMBER), "plain_member.cpp was not built")
    def test_a_client_that_knows_one_node_only_is_a_member_through_it(self):
        self.cluster.create_topic("t", 4)
        self.send("t", 100)
        for node in self.cluster.nodes:
            words = [PLAIN_MEMBER, node.address(), self.group, "t", "4"]
            deadline = time.monotonic() + PATIENCE
            ended = subprocess.run(words, capture_output=True, timeout=PATIENCE, check=False)
            while ended.stderr.startswith(b"not_leader") and time.monotonic() < deadline:  # it has to join again
                time.sleep(0.1)
                ended = subprocess.run(words, capture_output=True, timeout=PATIENCE, check=False)
            self.assertEqual((ended.returncode, ended.stdout.split()), (0, [b"0", b"1", b"2", b"3"]), ended.stderr)
        self.assertEqual([at["committed"] for at in self.groups()["offsets"]], [1] * 4)


if __name__ == "__main__":
    unittest.main(verbosity=2)
