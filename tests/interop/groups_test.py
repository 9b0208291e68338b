"""Consumer groups of kcat, python3-kafka and python3-confluent-kafka: members share a topic, die, come back, and see every record."""
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest

from broker import FOREIGN, HERE, PATIENCE, Broker, native
from tier import long_test
from world import BINARY, World

sys.path.insert(0, os.path.join(os.path.dirname(HERE), "chaos"))
from cluster import Cluster, loopback_places  # noqa: E402

MEMBER = os.path.join(HERE, "group_member.py")
NATIVE_MEMBER = os.environ.get("PESSOA_NATIVE_MEMBER", "")
KCAT_SETTINGS = {"auto.offset.reset": "earliest", "session.timeout.ms": 6000, "heartbeat.interval.ms": 500,
                 "auto.commit.interval.ms": 100, "topic.metadata.refresh.interval.ms": 1000}


class Member:
    """A process that reads as a member of a group; `seen` are its lines, as (partition, offset, value)."""

    def __init__(self, test, words):
        self.log = tempfile.TemporaryFile(dir=test.root)
        # A session of its own: when the shell that began the tests ends, the kernel hangs up on a paused member of the shell's.
        self.process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.log, env=test.env,
                                        start_new_session=True)
        self.seen = []
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            partition, offset, value = line.decode().rstrip("\n").split(" ", 2)
            self.seen.append((int(partition), int(offset), value))

    def kill(self):
        self.process.kill()
        self.wait()

    def leave(self):
        self.process.terminate()
        self.wait()

    def wait(self):
        self.process.wait(PATIENCE)
        self.reader.join(PATIENCE)

    def errors(self):
        return os.pread(self.log.fileno(), 1 << 20, 0).decode(errors="replace")

    def end(self):
        if self.process.poll() is None:
            self.process.kill()
        self.wait()
        self.process.stdin.close()
        self.process.stdout.close()
        self.log.close()


class Sharing(Broker):
    """Verbs for members of one group, and the records that they shall see."""

    def setUp(self):
        super().setUp()
        self.members, self.sent = [], []
        self.group = self.name("group")

    def member(self, kind, topic, *flags):
        if kind == "kcat":
            settings = [word for key, value in KCAT_SETTINGS.items() for word in ("-X", f"{key}={value}")]
            words = ["kcat", "-b", self.kafka, *settings, "-u", "-q", "-f", "%p %o %s\\n", "-G", self.group, topic]
        elif kind == "pessoa":
            words = [BINARY, "consume", topic, "-g", self.group, "-f", "%p %o %v\\n", *flags]
        elif kind == "client":
            words = [NATIVE_MEMBER, self.env["PESSOA_BOOTSTRAP"], topic, *flags, f"group.id={self.group}", "auto.offset.reset=earliest",
                     "enable.auto.commit=false"]
        else:
            words = [os.path.join(HERE, "debian_python"), MEMBER, kind, self.kafka, self.group, topic, *flags]
        member = Member(self, words)
        self.addCleanup(member.end)
        self.members.append(member)
        return member

    def send(self, topic, count):
        """So many records more, spread over the partitions by their keys."""
        lines = [f"record-{len(self.sent) + i}" for i in range(count)]
        self.kcat("-P", "-t", topic, "-K", ":", stdin="".join(f"{line}:{line}\n" for line in lines).encode())
        self.sent += lines

    def until(self, holds, what):
        deadline = time.monotonic() + PATIENCE
        while not holds():
            told = "\n".join(f"{len(m.seen)} seen, {m.process.poll()}: {m.errors()[-500:]}" for m in self.members)
            self.assertLess(time.monotonic(), deadline, f"{what}: not in time\n{told}")
            time.sleep(0.05)

    def until_all_work(self, topic, *members):
        """Each of them has read something that was sent from now on."""
        before = {member: len(member.seen) for member in members}
        while not all(len(member.seen) > count for member, count in before.items()):
            self.send(topic, 20)
            time.sleep(0.2)
            self.until(lambda: len(self.seen()) > 0, "the first record")

    def seen(self):
        return {value for member in self.members for _, _, value in member.seen}

    def until_all_is_seen(self):
        self.until(lambda: self.seen() >= set(self.sent), "every record is seen")

    def check_sees_only_committed(self, start_member):
        """A client with its default isolation level, on a topic that `pessoa topic create` has made."""
        from confluent_kafka import Producer  # not above: modules that import this one choose a newer release afterwards
        topic = self.topic("committed")
        producer = Producer({"bootstrap.servers": self.kafka, "transactional.id": self.group, "log_level": 0})
        producer.init_transactions(PATIENCE)

        def transact(values, end):
            producer.begin_transaction()
            for value in values:
                producer.produce(topic, value)
            producer.flush(PATIENCE)
            end(PATIENCE)

        many = ["x" * 300_000] * 40  # more than eleven responses
        transact(many, producer.abort_transaction)
        transact(["first"], producer.commit_transaction)
        transact(many, producer.abort_transaction)
        member = start_member(topic)
        self.until(lambda: member.seen, "the first record")
        transact(["lost"], producer.abort_transaction)
        transact(["last"], producer.commit_transaction)
        self.until(lambda: len(member.seen) >= 2, "the last record")
        member.leave()
        self.assertEqual([value[:10] for _, _, value in member.seen], ["first", "last"])


class Groups(Sharing):
    def share_and_take_over(self, *kinds):
        topic = self.topic("shared", 4)
        self.send(topic, 100)
        members = [self.member(kind, topic) for kind in kinds]
        self.until_all_work(topic, *members)
        self.until_all_is_seen()
        members[0].kill()
        self.send(topic, 500)
        self.until_all_is_seen()
        return topic, members

    @long_test
    def test_two_kcat_share_a_topic_and_one_takes_over(self):
        self.share_and_take_over("kcat", "kcat")

    @long_test
    def test_two_of_kafka_python(self):
        self.share_and_take_over("kafka-python", "kafka-python")

    @long_test
    def test_two_of_confluent(self):
        self.share_and_take_over("confluent", "confluent")

    def test_three_different_clients_are_one_group(self):
        topic, members = self.share_and_take_over("kcat", "kafka-python", "confluent")
        members[1].leave()
        members.append(self.member("kcat", topic))
        self.until_all_work(topic, members[2], members[3])
        self.until_all_is_seen()

    def test_who_comes_later_begins_where_the_group_is(self):
        for kind in ("kcat", "kafka-python", "confluent"):
            with self.subTest(kind=kind):
                self.members, self.sent, self.group = [], [], self.name("group-" + kind)
                topic = self.topic(kind, 2)
                self.send(topic, 200)
                first = self.member(kind, topic)
                self.until_all_is_seen()
                first.leave()
                self.send(topic, 10)
                second = self.member(kind, topic)
                self.until_all_is_seen()
                self.assertEqual(len(second.seen), 10, second.seen[:20])

    @long_test
    @native
    def test_members_and_offsets_outlive_the_node(self):
        topic = self.topic("lasting", 4)
        self.send(topic, 200)
        members = [self.member(kind, topic) for kind in ("kcat", "kafka-python", "confluent")]
        self.until_all_work(topic, *members)
        for _ in range(2):
            self.node.end(9)
            self.node = self.start(None, "--kafka-listen", self.kafka, new=False)
            self.send(topic, 200)
            self.until_all_is_seen()
        for member in members:
            member.leave()
        self.send(topic, 10)
        late = self.member("confluent", topic)
        self.until_all_is_seen()
        # kcat commits now and then, the others after each read: few come twice.
        self.assertLess(len(late.seen), 200)

    @native
    def test_the_command_shows_and_deletes_groups(self):
        self.assertEqual(self.ok("group", "list", "--output", "json").json(), [])
        self.fails(4, "no consumer group", "group", "describe", self.group)
        topic = self.topic("shown", 2)
        self.send(topic, 100)
        member = self.member("confluent", topic)
        self.until_all_is_seen()
        told = lambda: self.ok("group", "describe", self.group, "--output", "json").json()  # noqa: E731
        self.until(lambda: all(at["lag"] == 0 for at in told()["offsets"]) and len(told()["offsets"]) == 2, "all is committed")
        group = told()
        self.assertEqual((group["id"], group["state"], len(group["members"])), (self.group, "Stable", 1))
        self.assertEqual(group["members"][0]["clientId"], "confluent")
        self.assertEqual(group["members"][0]["assignment"], [{"topic": topic, "partition": p} for p in (0, 1)])
        self.assertEqual(sum(at["committed"] for at in group["offsets"]), 100)
        for command in (("delete", self.group, "--yes"), ("seek", self.group, "--to", "start")):
            self.fails(1, "has members", "group", *command)
        member.leave()
        self.send(topic, 50)
        self.assertEqual(sum(at["lag"] for at in told()["offsets"]), 50)
        self.assertTrue(all(0 <= at["lagSeconds"] < PATIENCE for at in told()["offsets"]))
        self.assertIn("Empty", self.ok("group", "describe", self.group).out.decode())
        self.assertEqual([g["id"] for g in self.ok("group", "list", "--output", "json").json()], [self.group])
        self.ok("group", "delete", self.group, "--yes")
        self.assertEqual(self.ok("group", "list", "--output", "json").json(), [])

    @unittest.skipIf(FOREIGN, "looks at times that a broker may set otherwise")
    def test_a_static_member_that_is_started_again_disturbs_nobody(self):
        topic = self.topic("static", 2)
        members = [self.member("confluent", topic, name) for name in ("one", "two")]
        self.until_all_work(topic, *members)
        self.until_all_is_seen()
        parts = {partition for partition, _, _ in members[0].seen[-5:]}
        members[0].kill()
        again = self.member("confluent", topic, "one")
        self.until_all_work(topic, again, members[1])
        self.until_all_is_seen()
        self.assertEqual({partition for partition, _, _ in again.seen}, parts)


class SharingOnACluster(Sharing):
    """The same on three nodes."""

    def setUp(self):
        World.setUp(self)
        self.topics_made, self.members, self.sent, self.group = 0, [], [], "group"
        self.cluster = Cluster(self.path("cluster"), loopback_places(3))
        self.addCleanup(self.cluster.close)
        self.kafka = ",".join(node.address(3) for node in self.cluster.nodes)
        self.env["PESSOA_BOOTSTRAP"] = self.cluster.bootstrap

    def go_on_whichever_node_is_killed(self, *kinds):
        self.cluster.create_topic("t", 4)
        self.send("t", 100)
        members = [self.member(kind, "t") for kind in kinds]
        self.until_all_work("t", *members)
        self.cluster.await_health("__consumer_offsets")
        for node in self.cluster.nodes:  # one of them coordinates the group
            node.end(signal.SIGKILL)
            self.send("t", 200)
            self.until_all_is_seen()
            node.start()
            self.cluster.await_health("__consumer_offsets")
        for member in members:
            member.leave()
        self.send("t", 10)
        late = self.member(kinds[-1], "t")
        self.until_all_is_seen()
        self.assertLess(len(late.seen), 200)  # the group has not gone back


@unittest.skipIf(FOREIGN, "nodes of ours are killed")
class OnACluster(SharingOnACluster):
    def test_members_go_on_whichever_node_is_killed(self):
        self.go_on_whichever_node_is_killed("kcat", "kafka-python", "confluent")


if __name__ == "__main__":
    unittest.main(verbosity=2)
