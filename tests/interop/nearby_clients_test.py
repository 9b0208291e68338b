"""Consumers of several clients name their rack: they read from the follower there, and leave it when it cannot serve them.

Run by `scripts/interop nearby`.
"""
import os
import signal
import sys
import unittest

from groups_test import MEMBER, Member
from jvm import java_command
from kafka_wire import Connection
from rack_world import RackWorld
from world import BINARY, suspend

CLIENTS = os.environ["PESSOA_INTEROP_CLIENTS"]
PARTITIONS, RECORDS = 3, 10_000  # of 1 kB


class Nearby(RackWorld):
    def command_of(self, client):
        brokers = self.east.kafka
        settings = ["auto.offset.reset=earliest", "client.rack=west"]
        file = os.path.join(self.root, "client.properties")
        with open(file, "w") as out:
            out.write(settings[0] + "\n")
        go = ["env", "CLIENT_RACK=west", os.path.join(CLIENTS, "go", "bin", client), brokers, "readers", "orders"]
        return {
            "pessoa": [BINARY, "consume", "orders", "-g", "readers", "-f", "%p %o %v\\n", "--rack", "west", "--client-settings", file],
            "java": java_command("StaticMember", "orders", f"bootstrap.servers={brokers}", "group.id=readers", *settings),
            "kcat": ["kcat", "-b", brokers, *(f"-X{each}" for each in settings), "-u", "-q", "-f", "%p %o %s\\n",
                     "-G", "readers", "orders"],
            "confluent": ["env", "CLIENT_RACK=west", sys.executable, "-B", MEMBER, "confluent", brokers, "readers", "orders"],
            "franz": [*go, "classic"],
            "sarama": go,
        }[client]

    def write(self, count):
        for partition in range(PARTITIONS):
            self.ok("produce", "orders", "-p", str(partition), stdin=(b"x" * 1000 + b"\n") * count)
        self.end += count

    def read_all(self, may_repeat=False):
        """Each record, and in order."""
        self.until(lambda: len({seen[:2] for seen in self.member.seen[:]}) == PARTITIONS * self.end, "all records")
        for partition in range(PARTITIONS):
            offsets = [offset for index, offset, _ in self.member.seen if index == partition]
            self.assertEqual(list(dict.fromkeys(offsets)) if may_repeat else offsets, list(range(self.end)))

    def read_newest(self):
        self.write(1)
        newest = {(partition, self.end - 1) for partition in range(PARTITIONS)}
        self.until(lambda: newest <= {seen[:2] for seen in self.member.seen[-1000:]}, "the newest records")

    def return_to_the_follower(self):
        served = self.west.metric("pessoa_follower_bytes_out_total")
        self.until(lambda: self.write(1) or self.west.metric("pessoa_follower_bytes_out_total") > served, "the follower to serve")

    def delete_unread_records(self):
        suspend(self.member.process)
        for _ in range(3):  # the first may still go into the answer to a fetch that waits
            self.write(1)
        for partition in range(PARTITIONS):
            with Connection((self.east, self.north)[partition % 2].kafka) as leader:
                deleted = leader.ask("delete_records", name="orders", partition_index=partition, offset=self.end, timeout_ms=60_000)
            self.assertEqual(deleted["low_watermark"], [self.end])
        self.member.process.send_signal(signal.SIGCONT)

    def place_all(self, *others):
        for partition in range(PARTITIONS):
            self.place("orders", [*((1, 3), (3, 1))[partition % 2], *others], partition)

    def read_nearby(self, client, leaves_dead_follower=True):
        self.start_racks()
        self.ok("topic", "create", "orders", "-p", str(PARTITIONS))
        self.place_all(2)
        self.end, before = 0, self.bytes_out()
        self.write(RECORDS // 2)
        self.member = Member(self, self.command_of(client))
        self.addCleanup(self.member.end)
        self.read_all()
        self.write(RECORDS // 2)
        self.read_all()
        share = self.share_of(self.west, before)
        print(f"{client}: {share:.4f} of the bytes from its own rack", flush=True)
        self.assertGreaterEqual(share, 0.99)

        # Java rejoins its group when the replicas' racks change, and commits no position that it is just validating.
        may_repeat = client == "java"
        self.place_all()  # the leaders stay, and the follower refuses from now on
        self.write(1)
        self.read_all(may_repeat)
        self.place_all(2)
        self.return_to_the_follower()
        self.read_all(may_repeat)

        self.delete_unread_records()  # the leaders keep their epochs too, and only they can make the consumer reset
        self.read_newest()
        if leaves_dead_follower:
            self.return_to_the_follower()
            self.west.end(signal.SIGKILL)
            self.read_newest()

    def test_our_client(self):
        self.read_nearby("pessoa")

    def test_java(self):
        self.read_nearby("java")

    def test_debians_librdkafka(self):
        self.read_nearby("kcat", leaves_dead_follower=False)  # before 2.1.0, only after five minutes

    def test_a_recent_librdkafka(self):
        self.read_nearby("confluent")

    def test_franz_go(self):
        self.read_nearby("franz")

    def test_sarama(self):
        self.read_nearby("sarama")


if __name__ == "__main__":
    unittest.main(verbosity=2)
