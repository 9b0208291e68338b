"""Static members of Kafka's Java client: one restarts, and the rebalance listener of the other is not called.

Run by `scripts/interop static_member`.
"""
import json
import re
import signal
import unittest

from broker import native
from groups_test import Member, Sharing
from jvm import java_command

CLASSIC = {"heartbeat.interval.ms": 300, "session.timeout.ms": 120_000}
COOPERATIVE = CLASSIC | {"partition.assignment.strategy": "org.apache.kafka.clients.consumer.CooperativeStickyAssignor"}


def listener_calls(member):
    return [(event, json.loads(partitions)) for event, partitions in re.findall(r"^listener: (\w+) (\[.*\])$", member.errors(), re.M)]


def owned(member):
    partitions = set()
    for event, changed in listener_calls(member):
        partitions = partitions | set(changed) if event == "assigned" else partitions - set(changed)
    return partitions


class StaticMembers(Sharing):
    flags = ("--group-session", "2m")

    def start_member(self, name):
        settings = {"bootstrap.servers": self.kafka, "group.id": self.group, "group.instance.id": name, "auto.offset.reset": "earliest",
                    **self.settings}
        member = Member(self, java_command("StaticMember", self.shared, *(f"{key}={value}" for key, value in settings.items())))
        self.addCleanup(member.end)
        self.members.append(member)
        self.running[name] = member
        self.until(lambda: owned(member), f"partitions for {name}")
        return member

    def form_group(self, settings):
        """`a` joins twice, so that its last request names a generation and partitions, which that of a new process does not."""
        self.shared, self.settings, self.running = self.topic("static", 4), settings, {}
        a, b = self.start_member("a"), self.start_member("b")
        self.until(lambda: len(owned(a)) == len(owned(b)) == 2, "two partitions each")
        self.read_new_records()

    def read_new_records(self):
        self.send(self.shared, 40)
        self.until_all_is_seen()

    def restart(self, name, other, kill=False):
        old = self.running[name]
        partitions, calls = owned(old), listener_calls(self.running[other])
        if kill:
            old.kill()
        else:
            old.process.stdin.write(b"\n")
            old.process.stdin.flush()
            old.wait()
        new = self.start_member(name)
        self.read_new_records()
        self.assertEqual(listener_calls(self.running[other]), calls, f"{other} has noticed the restart of {name}")
        self.assertEqual(owned(new), partitions)

    def test_classic_protocol(self):
        self.form_group(CLASSIC)
        self.restart("a", "b")  # the group's leader
        self.restart("b", "a", kill=True)

    def test_cooperative_assignor(self):
        self.form_group(COOPERATIVE)
        self.restart("b", "a")

    def test_consumer_protocol(self):
        self.form_group({"group.protocol": "consumer"})
        self.restart("a", "b")

    @native
    def test_after_a_restart_of_the_coordinator(self):
        self.form_group(CLASSIC)
        self.node.end(signal.SIGKILL)
        self.node = self.start(None, "--kafka-listen", self.kafka, *self.flags, new=False)
        self.read_new_records()
        self.restart("a", "b")


if __name__ == "__main__":
    unittest.main(verbosity=2)
