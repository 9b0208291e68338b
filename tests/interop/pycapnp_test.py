"""Cap'n Proto RPC from Python, with the schema as it is installed: examples/python, and the promises of docs/reference/rpc.md."""
import asyncio
import functools
import os
import re
import signal
import subprocess
import sys
import time
import unittest

import capnp
from broker import CODECS, PATIENCE, ROOT, World
from tier import long_test

EXAMPLE = os.path.join(os.environ.get("PESSOA_EXAMPLE_SOURCES", os.path.join(ROOT, "examples")), "python", "echo.py")
SCHEMA = os.environ["PESSOA_SCHEMA"]
schema = capnp.load(SCHEMA)
CONNECTIONS: list[object] = []  # of the running test: pycapnp closes one when its client object is freed


def with_event_loop(test):
    @functools.wraps(test)
    def run(self):
        async def connected():
            try:
                await asyncio.wait_for(test(self), 2 * PATIENCE)
            finally:
                CONNECTIONS.clear()
        asyncio.run(capnp.run(connected()))
    return run


async def log_in(node, **hello):
    host, port = node.rpc.rsplit(":", 1)
    client = capnp.TwoPartyClient(await capnp.AsyncIoStream.create_connection(host=host, port=int(port)))
    CONNECTIONS.append(client)
    return (await client.bootstrap().cast_as(schema.Bootstrap).login(hello)).session


async def retried(call):
    deadline = time.monotonic() + PATIENCE
    while (reply := await call()).error.category in ("retriable", "refresh", "unknown") and time.monotonic() < deadline:
        await asyncio.sleep(0.05)
    return reply


def values(*texts):
    return [{"value": {"some": text}} for text in texts]


class Rpc(World):
    def setUp(self):
        super().setUp()
        self.start_three_nodes()

    def checked(self, reply):
        self.assertEqual(reply.error.name, "", reply.error.message)
        return reply

    def start_example(self, node, topic, group):
        with open(self.path("printed"), "wb") as out:
            example = subprocess.Popen([sys.executable, EXAMPLE, node.rpc, topic, group],
                                       stdin=subprocess.PIPE, stdout=out, bufsize=0,
                                       env={**self.env, "PESSOA_SCHEMA": SCHEMA})
        self.addCleanup(example.wait)
        self.addCleanup(example.kill)
        return example

    def printed(self):
        with open(self.path("printed"), "rb") as out:
            return [tuple(map(int, line.split())) for line in out]

    def finish_example(self, example, topic, group, count):
        """Each number is stored once, at its offset, printed once and committed."""
        example.stdin.close()
        self.assertEqual(example.wait(PATIENCE), 0)
        self.assertEqual(sorted(self.printed()), sorted((i % 3, i // 3, i) for i in range(count)))
        self.assertEqual(sorted(map(int, self.ok("consume", topic, "-e").out.split())), list(range(count)))
        offsets = self.ok("group", "describe", group, "--output", "json").json()["offsets"]
        self.assertEqual([each["committed"] for each in offsets], [count // 3] * 3)

    def test_the_example_creates_produces_and_consumes_through_each_node(self):
        for number, node in enumerate(self.nodes):
            example = self.start_example(node, f"t{number}", f"g{number}")
            example.stdin.write(b"".join(b"%d\n" % i for i in range(30)))
            self.finish_example(example, f"t{number}", f"g{number}", 30)

    @with_event_loop
    async def test_the_example_survives_a_killed_leader_through_a_node_that_leads_nothing(self):
        self.ok("topic", "create", "t", "-p", "3")
        admin = (await log_in(self.nodes[0])).admin().admin
        self.checked(await retried(lambda: admin.seekGroup("first", [{"at": {"topic": "t"}, "offset": 0}])))
        self.ok("cluster", "moves", "--pause")  # so that the new node gets no partition
        entry = self.start(self.path("4"), "--peer-listen", "127.0.0.1:0", "--join", self.nodes[0].at["peer"], new=False)
        self.ok("cluster", "health", "-e")
        example = self.start_example(entry, "t", "g")
        example.stdin.write(b"".join(b"%d\n" % i for i in range(1500)))
        entry.until(lambda: len(self.printed()) >= 30)

        direct = (await log_in(entry, followsLeaders=True)).admin().admin
        refusal = (await direct.describeGroup("g")).error
        self.assertEqual(refusal.name, "not_leader")
        coordinator = int(re.search(r"is node (\d) at ", refusal.message).group(1))
        self.assertIn(self.nodes[coordinator - 1].rpc, refusal.message)
        self.assertIn(coordinator, [each.leader for each in (await direct.describeTopic("t")).description.topic.partitions])
        self.assertEqual([node.leaders for node in (await direct.cluster()).info.nodes if node.id == 4], [0])
        self.assertEqual([member.clientId for member in (await admin.describeGroup("g")).description.members], ["echo"])
        self.nodes[coordinator - 1].end(signal.SIGKILL)

        example.stdin.write(b"".join(b"%d\n" % i for i in range(1500, 1800)))
        self.finish_example(example, "t", "g", 1800)

    @with_event_loop
    async def test_a_repeat_through_another_node_is_stored_once_after_the_leader_died(self):
        self.ok("topic", "create", "t", "-p", "1")
        topic = (await (await log_in(self.nodes[0])).admin().admin.describeTopic("t")).description.topic
        leader = self.nodes[topic.partitions[0].leader - 1]
        first = self.checked(await (await log_in(leader)).producer(idempotent=True))
        request = {"topic": topic.id, "sequence": 0, "records": values(b"a", b"b")}
        self.assertFalse(self.checked(await first.producer.produceRecords(request)).result.duplicate)
        leader.end(signal.SIGKILL)
        request["producerId"] = first.producerId
        for node in self.nodes:
            if node is not leader:
                producer = (await log_in(node)).producer().producer
                repeat = self.checked(await retried(lambda: producer.produceRecords(request))).result
                self.assertEqual((repeat.baseOffset, repeat.duplicate), (0, True))
        self.checked(await producer.produceRecords({**request, "sequence": 2, "records": values(b"c")}))
        self.assertEqual(self.ok("consume", "t", "-e").out.split(), [b"a", b"b", b"c"])

    @with_event_loop
    async def test_a_transaction_may_go_through_any_node(self):
        self.ok("topic", "create", "t", "-p", "1")
        sessions = [await log_in(node) for node in self.nodes]
        topic = (await sessions[0].admin().admin.describeTopic("t")).description.topic.id
        identity = self.checked(await retried(lambda: sessions[0].initTransactions("app"))).producer
        at = {"topic": "t", "partition": 0}
        for number, session in enumerate(sessions):
            request = {"topic": topic, "sequence": 0, "producerId": identity.id, "transactionEpoch": identity.epoch,
                       "records": values(b"%d" % number)}
            self.checked(await retried(lambda: session.producer().producer.produceRecords(request)))
            self.checked(await retried(lambda: session.sendOffsets(identity, "g", "", [{"at": at, "offset": 10 + number}])))
            if number < 2:
                identity = self.checked(await session.endTransaction("app", identity, number == 0)).next
        for session in sessions:
            fetch = session.consumer().consumer.fetchRecords
            committed = self.checked(await fetch({"position": {"topic": topic, "offset": 0}, "committed": True})).result
            self.assertEqual(([record.value.some for record in committed.records], committed.lastStable), ([b"0"], 4))
            everything = self.checked(await fetch({"position": {"topic": topic, "offset": 0}})).result
            self.assertEqual([record.offset for record in everything.records], [0, 2, 4])
        self.assertEqual((await sessions[0].stableOffsets("g", [at])).error.name, "overloaded")
        self.checked(await sessions[1].admin().admin.abortTransaction("app"))
        self.assertEqual(self.checked(await retried(lambda: sessions[2].stableOffsets("g", [at]))).offsets[0].offset, 10)

    @with_event_loop
    async def test_records_right_after_create_topic_are_stored_in_order(self):
        sessions = [await log_in(node) for node in self.nodes]
        for number in range(12):
            creator, writer = sessions[number % 3], sessions[number // 3 % 3]
            producer = writer.producer().producer
            created = self.checked(await creator.admin().admin.createTopic({"name": f"t{number}", "partitions": 6}))
            target = {"topic": created.topic.id, "atLeast": -1 if writer is creator else created.index}
            calls = [producer.produceRecords({**target, "partition": i % 6, "records": values(b"x")}) for i in range(18)]
            self.assertEqual([self.checked(await call).result.baseOffset for call in calls], [i // 6 for i in range(18)])

    @with_event_loop
    async def test_every_codec_is_fetched_as_plain_records_through_every_node(self):
        self.ok("topic", "create", "t", "-p", "1")
        lines = [b"line %d of a text that compresses well" % i for i in range(200)]
        for codec in CODECS:
            self.ok("produce", "t", "-z", codec, stdin=b"\n".join(lines))
        for node in self.nodes:
            session = await log_in(node)
            consumer = session.consumer().consumer
            position, read = {"topic": (await session.admin().admin.describeTopic("t")).description.topic.id}, []
            for _ in range(15):
                page = self.checked(await consumer.fetchRecords({"position": position, "recordsMax": 70})).result
                read += [(record.offset, record.value.some) for record in page.records]
                position = page.next
            self.assertEqual(read, list(enumerate(lines * len(CODECS))))

    @long_test
    @with_event_loop
    async def test_groups_are_administered_through_every_node(self):
        self.ok("topic", "create", "t", "-p", "1")
        admins = [(await log_in(node)).admin().admin for node in self.nodes]
        self.assertEqual((await admins[0].describeGroup("g")).error.name, "not_found")
        self.assertEqual(len(self.checked(await admins[0].listGroups(-1)).groups), 0)
        names = [f"g{number}" for number in range(9)]
        for number, name in enumerate(names):
            self.checked(await retried(lambda: admins[number % 3].seekGroup(name, [{"at": {"topic": "t"}, "offset": number}])))
        for admin in admins:
            self.assertEqual([group.id for group in self.checked(await retried(lambda: admin.listGroups(-1))).groups], names)
            for number, name in enumerate(names):
                self.assertEqual(self.checked(await admin.describeGroup(name)).description.offsets[0].committed, number)
        for name in names:
            self.checked(await admins[0].deleteGroup(name))
            self.assertEqual((await admins[1].describeGroup(name)).error.name, "not_found")


if __name__ == "__main__":
    unittest.main(verbosity=2)
