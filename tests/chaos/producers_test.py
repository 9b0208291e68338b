#!/usr/bin/env python3
"""Kafka's producers meet lost answers, moves, restored snapshots and topics that are created again. One scenario per run."""
from __future__ import annotations

import shutil
import signal
import subprocess
import sys
import time
from typing import Any

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from kafka_batch import batch
from kafka_wire import Connection

from cluster import DIES_WITH_US, PATIENCE, Node, environment
from disks import TOPIC, Run, Scenario, expect, main
from kafka_clients import settings, transact, transactional_producer
from lossy_proxy import LossyProxy
from scaling_test import add_nodes

SINGLE = "single"  # a topic with one partition and one replica
NOT_ENOUGH_REPLICAS, DUPLICATE_SEQUENCE_NUMBER = 19, 46
# Java also retries OUT_OF_ORDER_SEQUENCE_NUMBER, 45, while an earlier batch has no answer.
RETRIABLE = {3, 5, 6, 7, 19, 20, 45, 56}


def ask(node: Node, api: str, version: int, **values: Any) -> Any:
    with Connection(node.address(3)) as connection:
        return connection.ask(api, version, **values)


def new_producer_id(run: Run) -> int:
    answers: list[Any] = []

    def has_one() -> bool:
        answers.append(ask(run.nodes[0], "init_producer_id", 4, transactional_id=None))
        return bool(answers[-1]["error_code"] == [0])

    run.wait(has_one, "a producer gets its id")
    return int(answers[-1]["producer_id"][0])


def send(node: Node, topic: str, records: bytes) -> tuple[int, int]:
    """The error code and the offset."""
    answer = ask(node, "produce", 9, acks=-1, timeout_ms=10_000, name=topic, records=records)
    return answer["error_code"][0], answer["base_offset"][0]


def move_single(run: Run, node: Node) -> None:
    run.must("topic", "move", SINGLE, "-p", "0", "--to", str(node.id))
    run.must("cluster", "moves", "-w")
    run.wait(lambda: ask(node, "list_offsets", 4, replica_id=-1, name=SINGLE, timestamp=-1)["error_code"] == [0], f"node {node.id} leads")


def expect_committed(run: Run, topic: str, wanted: list[tuple[int, str]]) -> None:
    """The last transaction was committed, and its markers may still be on their way."""
    def found() -> list[tuple[int, str | None]]:
        return [(record.partition, record.value) for record in sorted(run.served(topic))]

    run.wait(lambda: wanted[-1] in found(), "the last transaction is read")
    expect(found() == wanted, f"read {found()[-6:]}, but committed were {wanted[-6:]}")


def abort_unanswered(run: Run, late: bool) -> None:
    """librdkafka aborts before it retries a batch, and gives that batch's sequence to the next one."""
    node, = run.nodes
    proxy = LossyProxy((node.place.host, node.place.port + 3), late)
    run.cluster.stop([node])
    node.extra = [*node.extra, "--kafka-advertise", proxy.address]
    run.start_all()
    producer = transactional_producer(run, {"bootstrap.servers": proxy.address, "retry.backoff.ms": 1000})
    producer.list_topics(TOPIC, PATIENCE)
    producer.begin_transaction()
    producer.produce(TOPIC, "aborted", partition=0)
    expect(proxy.has_broken.wait(PATIENCE), "the producer has sent nothing")
    expect(proxy.has_reconnected.wait(PATIENCE), "the producer does not connect again")  # now the batch waits for its retry
    producer.abort_transaction(PATIENCE)
    proxy.mend()
    values = ["second"] if transact(producer, TOPIC, (0, 1), "second") else []
    run.say(f"the transaction after the abort is {'committed' if values else 'aborted'}")
    expect(transact(producer, TOPIC, (0, 1), "third"), "the producer cannot commit after its abort")
    wanted = [(partition, value) for partition in (0, 1) for value in (*values, "third")]
    run.wait(lambda: sum(record.value == "third" for record in run.served(TOPIC)) == 2, "both records of the last transaction are read")
    expect_committed(run, TOPIC, wanted)


def abort_after_lost_answer(run: Run) -> None:
    """The aborted batch is stored. The next transaction is whole, or fails."""
    abort_unanswered(run, late=False)


def abort_before_late_request(run: Run) -> None:
    """The aborted batch arrives within the next transaction, and is never read."""
    abort_unanswered(run, late=True)


def retry_at_new_replica(run: Run) -> None:
    """A batch is deleted and its partition moves. The new replica still recognises the batch's retry."""
    old, new = run.nodes
    run.create(SINGLE, 1, 1)
    move_single(run, old)
    records = batch(b"once", new_producer_id(run), 0, 0)
    expect(send(old, SINGLE, records) == (0, 0), "the batch is refused")
    deleted = ask(old, "delete_records", 1, name=SINGLE, offset=1, timeout_ms=10_000)
    expect(deleted["low_watermark"] == [1], f"DeleteRecords answers {deleted}")
    move_single(run, new)
    error, offset = send(new, SINGLE, records)
    expect((error, offset) == (0, 0) or error == DUPLICATE_SEQUENCE_NUMBER, f"the retry got error {error} and offset {offset}")
    expect(not run.served(SINGLE), "the batch is stored again")


def overtaken_first_batch(run: Run) -> None:
    """A producer's second batch arrives before its first, as Java's does after a change of the leader."""
    node, = run.nodes
    producer_id = new_producer_id(run)
    batches = [batch(b"%d" % sequence, producer_id, 0, sequence) for sequence in range(3)]
    error, offset = send(node, TOPIC, batches[1])
    expect(error in RETRIABLE, f"the batch that overtook the first got error {error} and offset {offset}")
    answers = [send(node, TOPIC, records) for records in batches]
    expect(answers == [(0, 0), (0, 1), (0, 2)], f"the retries got these errors and offsets: {answers}")
    expect([record.value for record in run.served(TOPIC)] == ["0", "1", "2"], "the records are not stored in order")


def overtaken_at_new_leader(run: Run) -> None:
    """A batch reaches a new leader before the one that the former leader has refused."""
    old, new = run.nodes
    run.create(SINGLE, 1, 1)
    move_single(run, old)
    producer_id = new_producer_id(run)
    first, *others = (batch(b"%d" % sequence, producer_id, 0, sequence) for sequence in range(3))
    expect(send(old, SINGLE, first) == (0, 0), "the first batch is refused")
    move_single(run, new)
    error, _ = send(new, SINGLE, others[1])
    expect(error == NOT_ENOUGH_REPLICAS, f"the batch that overtook another got error {error}")
    answers = [send(new, SINGLE, records) for records in others]
    expect(answers == [(0, 1), (0, 2)], f"the retries got these errors and offsets: {answers}")


def coordinator_behind(run: Run) -> None:
    """The coordinator returns from older snapshots than the partition. A restarted producer commits after at most one abort."""
    coordinators = list(run.nodes)
    producer = transactional_producer(run, {"retry.backoff.ms": 10})
    add_nodes(run, 1)  # after the coordinators' topic is placed
    run.create(SINGLE, 1, 1)
    move_single(run, run.nodes[-1])
    values = [f"before {number}" for number in range(21)]
    expect(transact(producer, SINGLE, [0], values[0]), "a transaction fails in a healthy cluster")
    expect_committed(run, SINGLE, [(0, values[0])])
    copies = [run.back_up(node) for node in coordinators]
    expect(all(transact(producer, SINGLE, [0], value) for value in values[1:]), "a transaction fails in a healthy cluster")
    expect_committed(run, SINGLE, [(0, value) for value in values])
    del producer
    run.cluster.crash()
    for node, copy in zip(coordinators, copies):
        run.restore(node, copy)
    run.cluster.start(run.nodes)
    run.await_in_sync()
    producer = transactional_producer(run, {"transaction.timeout.ms": 10_000})
    expect(any(transact(producer, SINGLE, [0], "after") for _ in range(2)), "two transactions of the restarted producer have failed")
    expect_committed(run, SINGLE, [(0, value) for value in (*values, "after")])


def topic_created_again(run: Run) -> None:
    """The new topic's leader epoch is above the old one's, because librdkafka ignores a lower one since its release 2.1."""
    first, second, third = run.nodes
    producer = Producer({**settings(run), "topic.metadata.refresh.interval.ms": 1000, "message.timeout.ms": 20_000})

    def write(value: str) -> None:
        errors = []
        producer.produce(SINGLE, value, partition=0, on_delivery=lambda error, _: errors.append(error))
        producer.flush(PATIENCE)
        expect(errors == [None], f"the running producer cannot write '{value}': {errors}")

    def leader_epoch(node: Node) -> int:
        return int(ask(node, "metadata", 9, name=SINGLE)["leader_epoch"][0])

    run.create(SINGLE, 1, 1)
    for node in (first, second, third):
        move_single(run, node)
    write("old")
    old = leader_epoch(third)
    run.must("topic", "delete", SINGLE, "--yes")
    admin = AdminClient(settings(run))
    admin.create_topics([NewTopic(SINGLE, 1, replica_assignment=[[first.id]])])[SINGLE].result(PATIENCE)
    run.track(SINGLE)
    move_single(run, first)
    expect(leader_epoch(first) > old, f"the new topic has leader epoch {leader_epoch(first)}, and the old one had {old}")
    write("new")
    expect([record.value for record in run.served(SINGLE)] == ["new"], "the new topic does not have exactly the new record")


def end_at_marker(run: Run) -> None:
    """`consume -e` ends although a marker is the last that it must read, and the producer never pauses."""
    producer = transactional_producer(run, {"retry.backoff.ms": 10})
    expect(transact(producer, TOPIC, [0], "first"), "a transaction fails in a healthy cluster")
    expect_committed(run, TOPIC, [(0, "first")])
    with subprocess.Popen([*DIES_WITH_US, *run.cluster.command("consume", TOPIC, "-e")], stdout=subprocess.PIPE, text=True,
                          env=environment()) as reader:
        assert reader.stdout is not None
        first = reader.stdout.readline()
        deadline = time.monotonic() + 10
        while reader.poll() is None and time.monotonic() < deadline:
            transact(producer, TOPIC, [0], "later")
            time.sleep(0.05)
        reader.kill()
        expect(reader.wait() == 0, "consume -e does not end while the producer writes")
        expect(first + reader.stdout.read() == "first\n", "consume -e has not printed exactly the first record")


def replaced_at_same_address(run: Run) -> None:
    """No list of brokers has a killed node beside the new one that has taken its address."""
    asked, _, node = run.nodes
    node.end(signal.SIGKILL)
    shutil.rmtree(node.data)
    node.id, node.join = 0, asked.address(1)
    node.start()

    def lists_new_node() -> bool:
        answer = ask(asked, "metadata", 8, name=TOPIC)
        expect(len(set(answer["port"])) == len(answer["port"]), f"brokers {answer['node_id']} have the ports {answer['port']}")
        return 4 in answer["node_id"]

    run.wait(lists_new_node, "the new node is listed")


UNBALANCED = ("PESSOA_BALANCE=off",)
SCENARIOS = [Scenario(abort_after_lost_answer, nodes=1), Scenario(abort_before_late_request, nodes=1),
             Scenario(retry_at_new_replica, nodes=2, variables=UNBALANCED), Scenario(overtaken_first_batch, nodes=1),
             Scenario(overtaken_at_new_leader, nodes=2, variables=UNBALANCED),
             Scenario(coordinator_behind, variables=UNBALANCED), Scenario(topic_created_again, variables=UNBALANCED),
             Scenario(end_at_marker, nodes=1), Scenario(replaced_at_same_address)]

if __name__ == "__main__":
    sys.exit(main(SCENARIOS))
