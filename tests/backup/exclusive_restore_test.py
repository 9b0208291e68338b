"""The offsets of a topic that is being restored belong to the backup's batches. The restore is made call by call."""
import asyncio
import gzip
import os
import struct
import unittest

import capnp
from backup_world import BUSY_COMPACTION, BackupWorld
from kafka_batch import crc32c
from kafka_wire import Connection, varint
from secured_world import address
from tier import long_test
from world import PATIENCE

schema = capnp.load(os.environ["PESSOA_SCHEMA"])
UNKNOWN_TOPIC_OR_PARTITION = 3
GZIP = 1
APP = {"transactional_id": "app", "transaction_timeout_ms": 60_000}


def ask(node, request, **values):
    """None if the node closes the connection, as a new coordinator does."""
    with Connection(node.kafka) as connection:
        return connection.ask(request, 1, **values)


def record(key, value):
    body = bytes(3) + varint(2 * len(key)) + key + varint(2 * len(value)) + value + b"\0"
    return varint(2 * len(body)) + body


def sealed(records, attributes=0):
    """A batch with one record, without its base offset."""
    time = 4_000_000_000_000  # retention keeps it
    body = struct.pack(">hiqqqhii", attributes, 0, time, time, -1, -1, -1, 1) + records
    return struct.pack(">iibI", len(body) + 9, -1, 2, crc32c(body)) + body


def stored(offset, value):
    return struct.pack(">q", offset) + sealed(record(b"key", value))


class ExclusiveRestore(BackupWorld):
    def restoring(self, steps, config=(), mirror=False):
        """Creates the topic `orders` for a restore, awaits the steps, and finishes the restore."""
        async def restore():
            host, port = address(self.node.rpc)
            client = capnp.TwoPartyClient(await capnp.AsyncIoStream.create_connection(host=host, port=port))
            session = (await client.bootstrap().cast_as(schema.Bootstrap).login({})).session
            self.admin = (await session.admin()).admin
            settings = [dict(zip(("key", "value"), each.split("="))) for each in config if each != "-c"]
            begun = await self.admin.beginRestore({"name": "orders", "partitions": 1, "replicas": 1, "config": settings}, 7,
                                                  mirror=mirror)
            self.topic, self.index = begun.topic.to_dict(), begun.index
            try:
                await steps()
                self.assertEqual((await self.admin.finishRestore("orders", 7)).error.name, "")
            finally:
                del self.admin
        asyncio.run(capnp.run(asyncio.wait_for(restore(), 3 * PATIENCE)))

    def send(self, *batches):
        return self.admin.restoreBatches(self.topic["id"], 0, b"".join(batches), self.index)

    async def store(self, *batches):
        for _ in range(10 * PATIENCE):
            error = (await self.send(*batches)).error
            if error.name != "leader_not_available":
                break
            await asyncio.sleep(0.1)
        self.assertEqual(error.message, "")

    def new_instance(self, node):
        """Of the producer APP. It is answered once the markers of the earlier instance are written."""
        answer = {}

        def has_one():
            ask(node, "find_coordinator", key="app", key_type=1)
            answer.update(ask(node, "init_producer_id", **APP) or {})
            return answer.get("error_code") == [0]

        self.until(has_one, "the producer gets its id")
        return {"transactional_id": "app", "producer_id": answer["producer_id"][0], "producer_epoch": answer["producer_epoch"][0]}

    def test_a_transaction_cannot_add_the_topic(self):
        async def steps():
            await self.store(stored(0, b"first"))
            added = ask(self.node, "add_partitions_to_txn", **self.new_instance(self.node), name="orders", partitions=0)
            self.new_instance(self.node)
            await self.store(stored(1, b"second"), stored(2, b"third"))
            self.codes = added["error_code"]

        self.restoring(steps)
        self.assertEqual(self.lines("orders"), ["first", "second", "third"])
        self.assertEqual(self.codes, [UNKNOWN_TOPIC_OR_PARTITION])

    def test_a_repeated_batch_is_compared(self):
        async def steps():
            await self.store(stored(0, b"first"), stored(1, b"second"))
            await self.store(stored(1, b"second"), stored(2, b"third"))
            refusal = (await self.send(stored(1, b"SECOND"))).error
            self.assertEqual(refusal.name, "invalid_record")
            self.assertRegex(refusal.message, "offset 1 of .* has another batch")

        self.restoring(steps)
        self.assertEqual(self.lines("orders"), ["first", "second", "third"])

    def test_a_repeated_batch_is_compared_after_its_eviction(self):
        self.node = self.start(self.path("archived"), "--bucket", self.path("bucket"), "--bucket-interval", "200ms",
                               "--upkeep-interval", "100ms")

        def is_evicted():
            partitions = self.run_command("bucket", "--topic", "orders", "--output", "json").json()["partitions"]
            return [each["localStart"] for each in partitions] == [2]

        async def steps():
            await self.store(stored(0, b"first"), stored(1, b"second"))
            self.until(is_evicted, "the batches are evicted")
            self.assertRegex((await self.send(stored(1, b"SECOND"))).error.message, "offset 1 of .* has another batch")
            await self.store(stored(1, b"second"), stored(2, b"third"))

        self.restoring(steps, ["local.retention.bytes=0", "local.retention.ms=1"])
        self.assertEqual(self.lines("orders"), ["first", "second", "third"])

    def test_a_batch_may_be_repeated_after_its_compaction(self):
        async def steps():
            batches = [stored(offset, b"%d" % offset) for offset in range(10)]
            await self.store(*batches)
            self.until(lambda: self.node.metric("pessoa_compactions_total") > 0, "the topic is compacted")
            await self.store(*batches)

        self.restoring(steps, BUSY_COMPACTION, mirror=True)
        self.assertEqual(self.lines("orders"), ["9"])

    def test_compaction_waits_for_the_queues_that_a_restore_sets_last(self):
        async def steps():
            await self.store(*(stored(offset, b"%d" % offset) for offset in range(10)))
            self.ok("topic", "create", "witness", "-p", "1", *BUSY_COMPACTION)
            self.ok("produce", "witness", "-f", "%k=%v\\n", stdin=b"k=1\nk=2\n")
            self.until(lambda: self.lines("witness") == ["2"], "a later topic is compacted")
            self.assertEqual(self.node.metric("pessoa_compactions_total"), 1)

        self.restoring(steps, BUSY_COMPACTION)
        self.until(lambda: self.lines("orders") == ["9"], "the restored topic is compacted")

    def test_the_calls_of_a_connection_keep_their_order(self):
        slow = sealed(gzip.compress(record(b"key", bytes(20_000_000))), GZIP)

        async def steps():
            await self.store(stored(0, b"first"))
            calls = [self.send(struct.pack(">q", 1) + slow), *(self.send(stored(offset, b"next")) for offset in range(2, 10))]
            self.assertEqual([(await call).end for call in calls], list(range(2, 11)))

        self.restoring(steps)

    @long_test
    def test_the_node_answers_while_it_checks_batches(self):
        slow = sealed(gzip.compress(record(b"key", bytes(50_000_000))), GZIP)
        batches = [struct.pack(">q", offset) + (slow if offset < 30 else sealed(b"no record")) for offset in range(31)]
        answered = []

        async def note(call):
            answered.append((await call).error.name)

        async def steps():
            await asyncio.gather(note(self.send(*batches)), note(self.admin.cluster()))

        self.restoring(steps)
        self.assertEqual(answered, ["", "invalid_record"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
