"""Consumer groups of kafkajs, franz-go and sarama, and of clients that speak Kafka's newer protocol (KIP-848): members share a
topic, die, come back, and see every record. Run by scripts/interop groups, which fetches the clients."""
import os
import re
import shutil
import subprocess
import sys
import unittest

from broker import HERE, PATIENCE, native
from groups_test import MEMBER, Member, Sharing, SharingOnACluster

CLIENTS = os.environ["PESSOA_INTEROP_CLIENTS"]  # a folder with go/bin, npm and java
JARS = os.path.join(CLIENTS, "java", "4.4.0")


class ConsoleConsumer(Member):
    """Kafka's own program, which has a format of its own."""

    def read(self):
        for line in self.process.stdout:
            found = re.fullmatch(rb"Partition:(\d+)\tOffset:(\d+)\t(.*)\n", line)
            if found:
                self.seen.append((int(found[1]), int(found[2]), found[3].decode()))


class Foreign(Sharing):
    """Verbs for members that are not in Debian. A kind is CLIENT, or CLIENT/consumer for Kafka's newer protocol."""

    flags = ("--group-session", "6s")

    def member(self, kind, topic, *flags):
        client, _, protocol = kind.partition("/")
        if client == "kafkajs":
            beside = os.path.join(CLIENTS, "npm", "kafkajs_member.cjs")  # a module is found from where the script lies
            shutil.copyfile(os.path.join(HERE, "npm", "kafkajs_member.cjs"), beside)
            words = ["node", beside, self.kafka, self.group, topic]
        elif client in ("franz", "sarama"):
            words = [os.path.join(CLIENTS, "go", "bin", client), self.kafka, self.group, topic, protocol or "classic"]
        elif kind == "confluent/consumer":
            words = [sys.executable, "-B", MEMBER, "confluent-consumer", self.kafka, self.group, topic, *flags]
        elif client == "java":
            settings = {"auto.offset.reset": "earliest", "auto.commit.interval.ms": 100}
            settings |= {"group.protocol": "consumer"} if protocol else {"session.timeout.ms": 6000, "heartbeat.interval.ms": 500}
            words = ["java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", JARS + "/*",
                     "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", self.kafka, "--topic", topic, "--group",
                     self.group, "--formatter-property", "print.partition=true", "--formatter-property", "print.offset=true",
                     *(word for pair in settings.items() for word in ("--command-property", "%s=%s" % pair))]
        else:
            return super().member(kind, topic, *flags)
        member = (ConsoleConsumer if client == "java" else Member)(self, words)
        self.addCleanup(member.end)
        self.members.append(member)
        return member

    def share_and_take_over(self, *kinds):
        """All but the first go on when it is killed; one more comes, and begins where the group is."""
        topic = self.topic("shared", 4)
        self.send(topic, 100)
        members = [self.member(kind, topic) for kind in kinds]
        self.until_all_work(topic, *members)
        self.until_all_is_seen()
        members[0].kill()
        self.send(topic, 500)
        self.until_all_is_seen()
        members.append(self.member(kinds[0], topic))
        self.until_all_work(topic, *members[1:])
        self.until_all_is_seen()
        for member in members[1:]:
            member.leave()
        seen = [place[:2] for member in self.members for place in member.seen]
        print(f"{len(seen) - len(set(seen))} of {len(self.sent)} records twice, ", end="", flush=True)
        late = self.member(kinds[0], topic)
        self.send(topic, 10)
        self.until_all_is_seen()
        self.assertLess(len(late.seen), 100)


class Classic(Foreign):
    def test_two_of_java(self):
        self.share_and_take_over("java", "java")

    def test_three_of_kafkajs(self):  # it shares partitions in a way that no other client knows
        self.share_and_take_over("kafkajs", "kafkajs", "kafkajs")

    def test_two_of_franz_go(self):
        self.share_and_take_over("franz", "franz")

    def test_two_of_sarama(self):
        self.share_and_take_over("sarama", "sarama")

    @native
    def test_sarama_reads_only_committed_records(self):
        self.check_sees_only_committed(lambda topic: self.member("sarama", topic))

    @native
    def test_java_reads_only_committed_records(self):
        self.check_sees_only_committed(lambda topic: self.member("java", topic))

    def test_three_different_clients_are_one_group(self):
        self.share_and_take_over("sarama", "franz", "kcat")


class Consumer(Foreign):
    """group.protocol=consumer"""

    def until_all_work(self, topic, *members):
        super().until_all_work(topic, *members)
        self.assertEqual(self.of_the_newer_protocol(), [self.group])

    def of_the_newer_protocol(self):
        """The groups that librdkafka's administration finds of it, with members that have a part."""
        script = """if True:
            import sys
            from confluent_kafka import ConsumerGroupType
            from confluent_kafka.admin import AdminClient
            admin = AdminClient({"bootstrap.servers": sys.argv[1]})
            found = [group.group_id for group in admin.list_consumer_groups(types={ConsumerGroupType.CONSUMER}).result().valid]
            for group, told in admin.describe_consumer_groups(found).items():
                print(group, *[len(member.assignment.topic_partitions) for member in told.result().members])"""
        ended = subprocess.run([sys.executable, "-B", "-c", script, self.kafka], capture_output=True, text=True, timeout=PATIENCE,
                               env=self.env)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        groups = [line.split() for line in ended.stdout.splitlines()]
        for group, *parts in groups:
            self.assertEqual(sum(map(int, parts)), 4, group)
        return [group for group, *_ in groups]

    def test_two_of_java(self):
        self.share_and_take_over("java/consumer", "java/consumer")

    def test_two_of_confluent(self):
        self.share_and_take_over("confluent/consumer", "confluent/consumer")

    def test_two_of_franz_go(self):
        self.share_and_take_over("franz/consumer", "franz/consumer")

    def test_three_different_clients_are_one_group(self):
        self.share_and_take_over("franz/consumer", "java/consumer", "confluent/consumer")

    def test_topics_by_a_pattern(self):
        first = self.topic("logs-1", 2)
        member = self.member("confluent/consumer", "^logs-[0-9]+")
        self.send(first, 20)
        self.until_all_is_seen()
        self.send(self.topic("logs-2", 2), 20)
        self.send(self.topic("other", 2), 1)
        del self.sent[-1]
        self.until_all_is_seen()
        self.assertEqual(len(member.seen), 40)


class BothProtocols(Foreign):
    """The members of a living group are replaced, one after the other, by members that speak another protocol."""

    def replace(self, before, after):
        topic = self.topic("moving", 4)
        self.send(topic, 100)
        present = [self.member(kind, topic) for kind in before]
        self.until_all_work(topic, *present)
        for kind in after:
            present.append(self.member(kind, topic))
            self.until_all_work(topic, *present)
            present.pop(0).leave()
            self.until_all_work(topic, *present)
        self.until_all_is_seen()
        seen = [place[:2] for member in self.members for place in member.seen]
        print(f"{len(seen) - len(set(seen))} of {len(self.sent)} records twice, ", end="", flush=True)

    def test_confluent_moves_to_the_newer_protocol(self):
        self.replace(["confluent", "confluent"], ["confluent/consumer", "confluent/consumer"])

    def test_confluent_moves_back(self):
        self.replace(["confluent/consumer", "confluent/consumer"], ["confluent", "confluent"])

    def test_java_moves_to_the_newer_protocol_and_back(self):
        self.replace(["java", "java"], ["java/consumer", "java/consumer", "java", "java"])

    def test_clients_of_all_kinds_are_one_group(self):
        self.replace(["kcat", "franz", "pessoa"], ["confluent/consumer"])


class OnACluster(Foreign, SharingOnACluster):
    def test_members_go_on_whichever_node_is_killed(self):
        self.go_on_whichever_node_is_killed("franz/consumer", "java/consumer", "confluent/consumer")


if __name__ == "__main__":
    unittest.main(verbosity=2)
