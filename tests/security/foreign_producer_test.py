"""A user sends its own transactional id with another user's producer id. The request is refused, and the other user notices nothing."""
import time
import unittest

from kafka_batch import TRANSACTIONAL, batch
from kafka_wire import Connection
from secured_world import SecuredWorld
from world import PATIENCE

COORDINATOR_IS_BUSY = {14, 15, 16, 51}
INVALID_PRODUCER_ID_MAPPING, INVALID_TXN_STATE, TRANSACTIONAL_ID_AUTHORIZATION_FAILED, TRANSACTION_ABORTABLE = 49, 48, 53, 120
REFUSALS = {INVALID_PRODUCER_ID_MAPPING, INVALID_TXN_STATE, TRANSACTIONAL_ID_AUTHORIZATION_FAILED, TRANSACTION_ABORTABLE}


class Client:
    """A user with a transactional id of its name, in the versions of the protocol in which a write begins the transaction."""

    def __init__(self, world, name):
        self.name = name
        world.user(name, "--produce", "orders", "--consume", "orders", "--group", "billing", "--transactional-id", name)
        self.connect(world)
        self.ask("find_coordinator", 3, key="billing", key_type=0)
        self.ask("find_coordinator", 3, key=name, key_type=1)
        answer = self.ask("init_producer_id", 5, transaction_timeout_ms=60_000)
        world.assertEqual(answer["error_code"], [0])
        self.producer = {"producer_id": answer["producer_id"][0], "producer_epoch": answer["producer_epoch"][0]}
        self.ask("offset_fetch", 5, group_id="billing", topics=None)
        self.connect(world)  # a group's coordinator takes no offsets from a connection that is older than itself

    def connect(self, world):
        self.connection = Connection(world.nodes[0].kafka, world.tls())
        world.addCleanup(self.connection.stream.close)
        world.assertEqual(self.connection.log_in(self.name)["error_code"], [0])

    def ask(self, api, version, **values):
        deadline = time.monotonic() + PATIENCE
        while True:
            answer = self.connection.ask(api, version, transactional_id=self.name, **values)
            if answer["error_code"][0] not in COORDINATOR_IS_BUSY or time.monotonic() > deadline:
                return answer
            time.sleep(0.02)

    def produce(self, owner, sequence):
        records = batch(self.name.encode(), *owner.producer.values(), sequence, TRANSACTIONAL)
        return self.ask("produce", 12, acks=-1, timeout_ms=10_000, name="orders", records=records)["error_code"][0]

    def commit_offset(self, owner, offset):
        return self.ask("txn_offset_commit", 5, group_id="billing", name="orders", committed_offset=offset,
                        **owner.producer)["error_code"][0]


class ForeignProducer(SecuredWorld):
    def setUp(self):
        super().setUp()
        self.node("--offsets-partitions", "1")
        self.ok("topic", "create", "orders")
        self.owner, self.other = Client(self, "owner"), Client(self, "other")

    def write_as_owner(self, sequence):
        self.assertEqual(self.owner.produce(self.owner, sequence), 0)
        self.assertEqual(self.owner.commit_offset(self.owner, 1), 0)

    def check_commit(self, records):
        self.assertEqual(self.owner.ask("end_txn", 5, committed=True, **self.owner.producer)["error_code"], [0])
        self.await_everywhere(lambda _: self.ok("consume", "orders", "-e").out)
        self.assertEqual(self.ok("consume", "orders", "-e", "--uncommitted").out.split(), [b"owner"] * records)
        self.await_everywhere(lambda _: self.offsets())
        self.assertEqual(self.offsets(), [1])

    def offsets(self):
        return [entry["committed"] for entry in self.ok("group", "describe", "billing", "--output", "json").json()["offsets"]]

    def check_nothing_has_begun(self):
        self.assertEqual(self.owner.ask("describe_transactions", 0, transactional_ids="owner")["transaction_state"], [b"Empty"])
        self.write_as_owner(0)
        self.check_commit(1)

    def test_a_record_does_not_begin_the_transaction(self):
        self.assertIn(self.other.produce(self.owner, 0), REFUSALS)
        self.check_nothing_has_begun()

    def test_an_offset_does_not_begin_the_transaction(self):
        self.assertIn(self.other.commit_offset(self.owner, 99), REFUSALS)
        self.check_nothing_has_begun()

    def test_a_record_does_not_enter_the_open_transaction(self):
        self.write_as_owner(0)
        self.assertIn(self.other.produce(self.owner, 1), REFUSALS)
        self.write_as_owner(1)
        self.check_commit(2)

    def test_an_offset_does_not_enter_the_open_transaction(self):
        self.write_as_owner(0)
        self.assertIn(self.other.commit_offset(self.owner, 99), REFUSALS)
        self.check_commit(1)


if __name__ == "__main__":
    unittest.main()
