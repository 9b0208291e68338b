#!/usr/bin/env python3
"""Kafka's consumers meet changes of coordinators, assignments and leaders. One scenario per run."""
from __future__ import annotations

import sys
from typing import Any

from confluent_kafka import OFFSET_STORED, Consumer, TopicPartition

from cluster import PATIENCE
from disks import Run, Scenario, expect, main
from kafka_clients import settings, transactional_producer
from producers_test import ask

GROUP, INPUT = "billing", "input"
OFFSET_OUT_OF_RANGE, NOT_LEADER, NOT_COORDINATOR, UNSTABLE_OFFSET_COMMIT = 1, 6, 16, 88


def open_transaction(run: Run) -> tuple[Any, Any]:
    """A consumer, and a producer whose commit moves the group to the second record of partition 0."""
    run.cluster.create_topic(INPUT, 2)
    expect(run.cluster.ask("produce", INPUT, "-p", "0", stdin="first\nsecond\n")[0] == 0, "the input was not written")
    consumer = Consumer({**settings(run), "group.id": GROUP, "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    producer = transactional_producer(run, {"transaction.timeout.ms": 300_000})
    producer.begin_transaction()
    producer.send_offsets_to_transaction([TopicPartition(INPUT, 0, 1)], consumer.consumer_group_metadata(), PATIENCE)
    return consumer, producer


def commit_and_read(consumer: Any, producer: Any) -> None:
    producer.commit_transaction(PATIENCE)
    record = consumer.poll(PATIENCE)
    expect(record is not None and record.value() == b"second", f"the consumer has read {record and record.value()}")


def assignment_during_offset_fetch(run: Run) -> None:
    consumer, producer = open_transaction(run)
    consumer.committed([TopicPartition(INPUT, 1)], PATIENCE)  # connects to the coordinator
    for partition in 0, 1:
        consumer.incremental_assign([TopicPartition(INPUT, partition)])
    consumer.committed([TopicPartition(INPUT, 1)], PATIENCE)  # is answered after the fetch of partition 0
    unstable = ask(run.nodes[0], "offset_fetch", 7, group_id=GROUP, name=INPUT, require_stable=True)["committed_offset"]
    expect(unstable == [OFFSET_STORED], f"an unstable partition has the offset {unstable}")
    commit_and_read(consumer, producer)


def move_during_offset_fetch(run: Run) -> None:
    consumer, producer = open_transaction(run)
    consumer.subscribe([INPUT])
    run.wait(lambda: consumer.poll(0.1) is None and bool(consumer.assignment()), "the member has its partitions")

    found = ask(run.nodes[0], "find_coordinator", 4, coordinator_keys=GROUP)["node_id"]
    former = next(node for node in run.nodes if node.id in found)
    run.must("node", "drain", str(former.id))

    def error_codes(version: int, is_stable: bool) -> list[int]:
        return sorted(ask(former, "offset_fetch", version, group_id=GROUP, name=INPUT, require_stable=is_stable)["error_code"])

    run.wait(lambda: error_codes(7, False) == [NOT_COORDINATOR], "the coordinator has moved")
    commit_and_read(consumer, producer)
    expect(error_codes(1, False) == [NOT_COORDINATOR] and error_codes(3, False) == [NOT_COORDINATOR] * 2, "the partition lacks the error")
    for version in 7, 9:
        expect(error_codes(version, True) == [NOT_COORDINATOR, UNSTABLE_OFFSET_COMMIT], f"version {version} does not ask for a retry")


def offset_beyond_an_unconfirmed_leader(run: Run) -> None:
    """A client without epochs may have read that far from a successor of which the leader knows nothing."""
    run.cluster.create_topic(INPUT, 1)
    run.cluster.await_health(INPUT)
    leader = run.cluster.leader(INPUT)

    def error_code() -> int:
        return max(ask(leader, "fetch", 4, replica_id=-1, topic=INPUT, fetch_offset=5, partition_max_bytes=1000)["error_code"])

    run.wait(lambda: error_code() == OFFSET_OUT_OF_RANGE, "the confirmed leader refuses the offset")
    for node in run.cluster.others(leader):
        node.pause()
    code = error_code()
    for node in run.cluster.others(leader):
        node.resume()
    expect(code == NOT_LEADER, f"a leader whose followers are silent has answered with error {code}")


if __name__ == "__main__":
    sys.exit(main([Scenario(move_during_offset_fetch), Scenario(assignment_during_offset_fetch, nodes=1),
                   Scenario(offset_beyond_an_unconfirmed_leader)]))
