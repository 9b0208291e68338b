"""Every RPC call, on each of three nodes, so direct and forwarded: without rights, without each right, and with all."""
import asyncio
import os
import struct
import subprocess
import sys
import time
import unittest
from pathlib import Path

import capnp
from secured_world import SecuredWorld, address
from world import PATIENCE

schema = capnp.load(os.environ["PESSOA_SCHEMA"])
RESOURCES = {"T": ["--topic", "orders"], "G": ["--group", "billing"], "X": ["--transactional-id", "*"], "C": ["--cluster"]}
ROWS = {
    "Session": {"admin": "", "consumer": "", "producer": "write T", "metadata": "describe T", "joinGroup": "read G, describe T",
                "initTransactions": "write X", "sendOffsets": "write X, read G, read T", "endTransaction": "write X",
                "stableOffsets": "describe G, describe T"},
    "GroupMembership": {"heartbeat": "read G", "commit": "read G, read T", "subscribe": "read G, describe T", "leave": ""},
    "Producer": {**dict.fromkeys(("produce", "produceRecords", "produceMany", "sampleKeys"), "write T"), "appendIf": "read T, write T"},
    "Consumer": {"offset": "describe T", **dict.fromkeys(("fetch", "fetchRecords", "fetchMany", "get", "history"), "read T"),
                 **dict.fromkeys(("work", "retryLetters", "retrySelectedLetters", "discardLetters"), "read G, read T")},
    "Admin": {"createTopic": "create T", "alterTopic": "alter T, alter-configs T, alter C", "describeTopic": "describe T", "cluster": "",
              "deleteRecords": "delete T", "listGroups": "", "describeGroup": "describe G", "deleteGroup": "delete G",
              "seekGroup": "read G, read T", "deleteGroupOffsets": "delete G, read T", "beginRestore": "alter C, create T",
              "restoreBatches": "alter C, write T", "listTransactions": "", "describeTransaction": "describe X",
              "abortTransaction": "write X", **dict.fromkeys(("verifyPartition", "verifyReplica"), "describe C, read T"),
              **dict.fromkeys(("bucketStatus", "bucketReports"), "describe C"), **dict.fromkeys(("claimBucket", "purgeBucket"), "alter C"),
              "securityStatus": "describe C", "quotas": "describe-configs C",
              **dict.fromkeys(("createQueue", "alterQueue"), "alter-configs G"), "describeQueue": "describe G",
              **dict.fromkeys(("openQueue", "seekQueue", "restoreQueue"), "read G, read T"), "deleteQueue": "delete G, read T",
              **dict.fromkeys(("health", "events", "actors", "replicaStatuses", "moves", "load", "canStop", "access", "checkAccess"),
                              "describe C"),
              **dict.fromkeys(("acknowledgeRecovery", "movePartition", "configureMoves", "electLeader", "drainNode", "removeNodes",
                               "finishRestore", "changeAccess", "exportAccess", "changeHold", "pauseCommits", "resumeCommits",
                               "listArchives", "readCatalog", "readArchivedPartitions", "readArchivedGroups", "adoptArchive",
                               "rehearseArchive", "readSignsOfLife", "checkArchivedChains", "electFromBucket", "acceptLoss",
                               "readArchivedColumns", "listGroupOffsets"), "alter C"), "cutPartition": "describe T",
              "columns": "read T", "publishColumns": "write T", "changeOwnership": "write T",
              **dict.fromkeys(("compactTopic", "compactionProgress", "deleteTopic"), "delete T")},
}


def parameters(method, topic):
    named, position, at = {"topic": "orders"}, {"position": {"topic": topic}, "waitMs": 0}, {"topic": "orders"}
    group, transaction, offsets = {"group": "billing"}, {"transactionalId": "ledger"}, {"offsets": [{"at": at, "offset": 0}]}
    queue = {"queue": "billing"}
    return {
        "work": {"request": {**queue, "worker": "w", "partitions": [{"topic": topic}]}},
        **dict.fromkeys(("retryLetters", "retrySelectedLetters", "discardLetters"), {**queue, "topic": topic}),
        "sampleKeys": {"topic": topic},
        "get": {"topic": topic}, "history": {"topic": topic}, "appendIf": {"request": {"topic": topic, "records": [{"timestamp": 1}]}},
        **dict.fromkeys(("createQueue", "alterQueue"), {**queue, "validateOnly": True}), "describeQueue": queue,
        **dict.fromkeys(("openQueue", "deleteQueue"), {**queue, "topics": ["orders"]}), "seekQueue": {**queue, **offsets},
        "restoreQueue": {**queue, "partitions": [{"topicId": topic}]},
        "producer": {"idempotent": True}, "metadata": {"request": {"topics": ["orders"]}},
        "joinGroup": {"request": {**group, "topics": ["orders"]}},
        "sendOffsets": {**group, **offsets}, "stableOffsets": {**group, "partitions": [at]}, "seekGroup": {**group, **offsets},
        "commit": {"offsets": [{"at": {"topic": "public"}, "topicId": topic, "offset": 0}]}, "subscribe": {"topics": ["orders"]},
        "produce": {"request": {"topic": topic}}, "produceRecords": {"request": {"topic": topic, "records": [{}]}},
        "produceMany": {"requests": [{"topic": topic}]}, "offset": {"request": {"topic": topic}}, "fetchMany": {"requests": [position]},
        "beginRestore": {"request": {"name": "orders"}, "source": 1}, "deleteGroupOffsets": {**group, **named}, "drainNode": {"node": 99},
        **dict.fromkeys(("fetch", "fetchRecords"), {"request": position}), **dict.fromkeys(("describeGroup", "deleteGroup"), group),
        **dict.fromkeys(("initTransactions", "endTransaction", "describeTransaction", "abortTransaction"), transaction),
        "createTopic": {"request": {"name": "orders"}}, "finishRestore": {"name": "orders", "source": 1}, "removeNodes": {"nodes": [99]},
        "alterTopic": {"request": {"name": "orders", "partitions": 1, "replicas": 1, "config": [{"key": "retention.ms", "value": "-1"}]}},
        **dict.fromkeys(("describeTopic", "deleteTopic"), {"name": "orders"}),
        **dict.fromkeys(("deleteRecords", "verifyPartition", "movePartition", "electLeader", "electFromBucket", "acceptLoss"), named),
        **dict.fromkeys(("verifyReplica", "restoreBatches", "cutPartition", "columns", "publishColumns"), {"topic": topic}),
        **dict.fromkeys(("compactTopic", "compactionProgress"), {"topic": topic}),
        "changeOwnership": {"topic": topic, "action": "share"},
        "changeHold": {"action": "renew"},
        "purgeBucket": {"folder": "B" * 21 + "A"},
    }.get(method, {})


def call(target, method, given):
    # pycapnp takes the keyword `name` for itself.
    return getattr(target, method)(*given.values()) if "name" in given else getattr(target, method)(**given)


def coordinator_partition(name):
    """Of the 8 for transactions, by Kafka's murmur2; for names of whole 32-bit words."""
    def mixed(value):
        return value * 0x5bd1e995 & 0xffffffff
    state = 0x9747b28c ^ len(name)
    for word in map(mixed, struct.unpack(f"<{len(name) // 4}I", name.encode())):
        state = mixed(state) ^ mixed(word ^ word >> 24)
    state = mixed(state ^ state >> 13)
    return (state ^ state >> 15) % 8


class Listener(schema.GroupListener.Server):  # type: ignore[name-defined]
    async def assign(self, **_):
        pass

    revoke = end = assign


class RpcRights(SecuredWorld):
    def setUp(self):
        super().setUp()
        self.connections = []

    def run_async(self, test):
        async def bounded():
            try:
                await asyncio.wait_for(test(), 15 * PATIENCE)
            finally:
                self.connections.clear()
        asyncio.run(capnp.run(bounded()))

    async def connect(self, node):
        host, port = address(node.rpc)
        self.connections.append(capnp.TwoPartyClient(await capnp.AsyncIoStream.create_connection(host=host, port=port, ssl=self.tls())))
        return self.connections[-1].bootstrap().cast_as(schema.Bootstrap)

    async def session(self, node, user, **hello):
        answer = await (await self.connect(node)).login({"credentials": {"password": {"user": user, "password": f"password-of-{user}"}},
                                                         **hello})
        self.assertEqual(answer.error.message, "")
        return answer.session

    async def grant(self, wanted):
        for verb, rights in (("remove", self.granted - wanted), ("add", wanted - self.granted)):
            for operation, resource in map(str.split, rights):
                self.ok("acl", verb, "app", operation, *RESOURCES[resource])
        self.granted = wanted
        rules, deadline = await self.rules_at(self.admins[0]), time.monotonic() + PATIENCE
        for admin in self.admins[1:]:
            while await self.rules_at(admin) != rules:
                self.assertLess(time.monotonic(), deadline)
                await asyncio.sleep(0.01)

    async def rules_at(self, admin):
        answer = await admin.access()
        self.assertEqual(answer.error.message, "")
        return [rule.to_dict() for rule in answer.all.added]

    def test_every_call_has_its_rights(self):
        for interface, rows in ROWS.items():
            self.assertEqual(set(rows), set(getattr(schema, interface).schema.method_names))
        for _ in range(3):
            self.node()
        self.ok("topic", "create", "orders", "-r", "1")
        self.user("root", "--admin")
        self.user("app", "--consume", "public")
        self.granted = set()

        async def check():
            root = await self.session(self.nodes[0], "root")
            topic = (await root.metadata({"topics": ["orders"]})).metadata.topics[0].id.to_dict()
            self.admins = [(await (await self.session(node, "root")).admin()).admin for node in self.nodes]
            sessions = [await self.session(node, "app", relayed=True) for node in self.nodes]

            async def capability(session, interface):
                if interface == "GroupMembership":
                    for _ in range(PATIENCE * 10):
                        joined = await session.joinGroup(**parameters("joinGroup", topic), listener=Listener())
                        if joined.error.name == "":
                            return joined.membership
                        await asyncio.sleep(0.1)
                name = interface.lower()
                return session if interface == "Session" else getattr(await getattr(session, name)(), name)

            async def denied(targets, method):
                extra = {"listener": Listener()} if method == "joinGroup" else {}
                answers = [await call(target, method, {**parameters(method, topic), **extra}) for target in targets]
                return [any(words in str(answer) for words in ("lacks the right", "needs the cluster", "may not read"))
                        for answer in answers]

            for interface, rows in ROWS.items():
                await self.grant({"read G", "describe T"})
                targets = [await capability(session, interface) for session in sessions]
                for method, row in rows.items():
                    rights = {right for right in row.split(", ") if right}
                    with self.subTest(call=f"{interface}.{method}"):
                        for missing in rights:
                            await self.grant(rights - {missing})
                            self.assertEqual(await denied(targets, method), [True] * 3, missing)
                        await self.grant(rights)
                        self.assertEqual(await denied(targets, method), [False] * 3)

        self.run_async(check)

    def test_a_claim_needs_a_transactional_id_of_the_owner(self):
        node = self.node()
        self.ok("topic", "create", "orders")
        self.user("app", "--produce", "orders", "--transactional-id", "connect.mine.0")

        async def check():
            session = await self.session(node, "app")
            topic = (await session.metadata({"topics": ["orders"]})).metadata.topics[0].id.to_dict()
            admin = (await session.admin()).admin
            for owner, shown, error in (("source shop", "connect.shop.0", "transactional_id_denied"),
                                        ("source shop", "connect.mine.0", "invalid_argument"), ("source mine", "connect.mine.0", "")):
                self.assertEqual((await admin.changeOwnership(topic, "claim", owner, shown)).error.name, error)

        self.run_async(check)

    def test_every_node_lists_the_visible_transactions_behind_a_page_of_hidden_ones(self):
        for _ in range(3):
            self.node()
        names = [name for name in (f"id-{number:05}" for number in range(40_000)) if coordinator_partition(name) == 0][:4100]
        visible = [names[2050], names[-1]]
        self.user("root", "--admin")
        self.user("app", "--transactional-id", visible[0], "--transactional-id", visible[1])

        async def listed(session):
            admin, ids, more = (await session.admin()).admin, [], True
            while more:
                page = await admin.listTransactions(0, ids[-1] if ids else "")
                self.assertEqual((page.error.message, len(page.transactions) > 0), ("", True))
                ids, more = ids + [each.id for each in page.transactions], page.more
            return ids

        async def check():
            root = await self.session(self.nodes[0], "root")
            missing = names
            while missing:
                answers = await asyncio.gather(*(root.initTransactions(name, 60_000) for name in missing[:100]))
                missing = [name for name, answer in zip(missing, answers) if answer.error.name] + missing[100:]
            for node in self.nodes:
                self.assertEqual(await listed(await self.session(node, "app")), visible)
                self.assertEqual(await listed(await self.session(node, "root")), names)

        self.run_async(check)

    def test_a_call_without_a_row_fails_the_build(self):
        root = Path(__file__).parents[2]
        grown = (root / "schema/wire/client.capnp").read_text().replace("interface Admin {", "interface Admin {\n  wipe @99 () -> ();")
        checked = subprocess.run([sys.executable, root / "node/rpc/check_call_rights.py", self.save("schema", grown),
                                  root / "node/rpc/call_rights.cpp", self.path("stamp")], capture_output=True, text=True, check=False)
        self.assertEqual((checked.returncode, checked.stderr.split("error: ")[1:]), (1, ["Admin.wipe needs a row with its rights\n"]))

    def test_a_connection_logs_in_once_and_ends_with_its_user(self):
        node = self.node()
        self.user("app", "--consume", "orders")
        self.ok("topic", "create", "orders")

        async def check():
            for hello in ({}, {"relayed": True}):
                entry = await self.connect(node)
                self.assertIn("needs a login", (await entry.login(hello)).error.message)
                again = await entry.login({"credentials": {"password": {"user": "app", "password": "password-of-app"}}})
                self.assertIn("logs in once", again.error.message)
            session = await self.session(node, "app")
            topic = (await session.metadata({"topics": ["orders"]})).metadata.topics[0].id.to_dict()
            parked = (await session.consumer()).consumer.fetchRecords({"position": {"topic": topic}, "waitMs": 30_000})
            await session.metadata({})
            self.ok("user", "delete", "app")
            self.ok("produce", "orders", stdin=b"confidential\n")
            self.assertEqual((await parked).error.name, "topic_denied")
            with self.assertRaisesRegex(capnp.KjException, "was deleted"):
                for _ in range(100):
                    self.assertEqual((await session.metadata({})).error.name, "denied")

        self.run_async(check)


if __name__ == "__main__":
    unittest.main()
