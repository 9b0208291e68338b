#!/usr/bin/env python3
"""Full disks end no node, and have a way out. One scenario per run."""
from __future__ import annotations

import json
import shlex
import shutil
import subprocess
import sys
import time

from confluent_kafka import Consumer, Producer

from cluster import BINARY, PATIENCE, environment
from disks import GROUP, PARTITIONS, TOPIC, Run, Scenario, expect, main
from kafka_clients import settings, transact, transactional_producer
from small_disks import MIB, RESERVE, fill, make_room

LAST_BYTE_SECONDS = 6  # long enough for the nodes to sync their segments


def filled_by_transaction(run: Run) -> None:
    """One transaction fills the followers' disks before the leader's. Its abort completes, and retention frees the space."""
    run.create("bulk", 1, 3, "segment.bytes=262144")
    producer = transactional_producer(run, {"transaction.timeout.ms": 4000})
    expect(transact(producer, "bulk", [0], "committed"), "a transaction fails in a healthy cluster")
    for node in run.cluster.others(run.cluster.leader("bulk")):
        fill(node, RESERVE + 6 * MIB)  # a disk counts as full until an eighth more than the reserve is free
    producer.begin_transaction()
    for _ in range(200):
        producer.produce("bulk", bytes(100_000), partition=0)
        if producer.flush(1):
            break
    expect(len(producer) > 0, "the transaction does not stall")
    run.await_reason("is full")
    producer.purge()
    del producer
    run.must("topic", "alter", "bulk", "-c", "retention.ms=1000")

    def state() -> str:
        return str(json.loads(run.must("txn", "describe", "ledger", "--output", "json"))["state"])

    run.wait(lambda: state().lower().replace("_", "") in ("completeabort", "empty"), "the abort completes")
    run.wait(lambda: run.health()["healthy"], "retention frees the space")
    run.must("topic", "alter", "bulk", "-c", "retention.ms=3600000")
    run.produce("bulk", [(0, None, "later")])
    values = [record.value for record in run.served("bulk")]
    expect(values in (["later"], ["committed", "later"]), f"{len(values)} records are read after the abort")


def last_byte(run: Run) -> None:
    """Another program takes the last byte of every disk, soon after the first records. Writing resumes when it gives them back."""
    run.write(2)
    deadline = time.monotonic() + LAST_BYTE_SECONDS
    while time.monotonic() < deadline:
        for node in run.nodes:
            fill(node, 0)
        time.sleep(0.5)
        run.cluster.check_running()
    for node in run.nodes:
        make_room(node)
    run.await_health()
    run.write(2)
    run.check_served()
    expect(run.verify()["ok"], "the replicas differ")


def group_reads(run: Run) -> None:
    """With all disks below the reserve, a member joins its group, reads the rest and commits."""
    run.write(10)
    run.commit()
    done = len(run.acknowledged[TOPIC])
    run.write(10)
    unread = {record.value for record in run.acknowledged[TOPIC][done:]}
    for node in run.nodes:
        fill(node, RESERVE // 2)
    run.wait(lambda: all("disk_full" in node.complaints() for node in run.nodes), "all disks are full")
    consumer = Consumer({**settings(run), "group.id": GROUP, "enable.auto.commit": False})
    consumer.subscribe([TOPIC])
    values: list[str] = []

    def has_read() -> bool:
        values.extend((message.value() or b"").decode() for message in consumer.consume(100, 0.1) if not message.error())
        return len(values) >= len(unread)

    run.wait(has_read, "the member reads")
    expect(sorted(values) == sorted(map(str, unread)), f"the member has read {values}")
    consumer.commit(asynchronous=False)
    consumer.close()
    run.committed = dict.fromkeys(run.committed, 20)
    run.check_served()


def evicted(run: Run) -> None:
    """With a bucket, disks that have lost their last byte make room by themselves, and then take several times that space."""
    def write_bulk(mebibytes: int) -> None:
        run.produce(TOPIC, [(number % PARTITIONS, None, f"{next(run.serial):065536}") for number in range(16 * mebibytes)])

    write_bulk(40)
    for node in run.nodes:
        fill(node, 0)
    run.say("all disks are full")
    run.wait(lambda: all(shutil.disk_usage(node.data).free > 2 * RESERVE for node in run.nodes), "every disk has room")
    run.await_health()
    run.say("every disk has room")
    write_bulk(120)
    run.say("three times that room is written")
    run.await_health()
    run.check_served()
    expect(run.verify()["ok"], "the replicas differ")


def await_warning(run: Run, *words: str) -> str:
    """The command that `pessoa status` prints for the finding with these words."""
    commands: list[str] = []

    def look() -> bool:
        findings = json.loads(run.cluster.ask("status", "--output", "json")[1])["findings"]
        commands.extend(each["command"] for each in findings if all(word in each["message"] for word in words))
        return bool(commands)

    run.wait(look, f"status has a finding with {words}")
    run.say(f"status says {words}, and prints: {commands[0]}")
    return commands[0]


def fill_without_retention(run: Run, remedy: str, *topic_settings: str) -> None:
    run.create("bulk", 1, len(run.nodes), *topic_settings)
    for node in run.nodes:
        fill(node, RESERVE + 24 * MIB)
    producer = Producer({**settings(run), "message.timeout.ms": 2000})
    acknowledged: list[int | None] = []
    failures: list[object] = []
    warnings = ""
    for _ in range(1000):
        producer.produce("bulk", bytes(200_000),
                         on_delivery=lambda error, message: failures.append(error) if error else acknowledged.append(message.offset()))
        producer.flush(PATIENCE)
        if failures:
            break
        if "will be full in" not in warnings:
            warnings = run.cluster.ask("status", "--output", "json")[1]
            time.sleep(0.05)  # the growth must last for several upkeeps
    expect(failures, "the disk does not fill")
    expect("will be full in" in warnings and "without a retention: bulk" in warnings, f"status has not warned: {warnings}")
    run.cluster.stop(run.nodes)
    run.cluster.start(run.nodes)  # they forget the growth
    for node in run.nodes:
        fill(node, 0)
    command = await_warning(run, "has no room", "without a retention: bulk")
    served = [int(line) for line in run.must("consume", "bulk", "-e", "-f", "%o\\n").split()]
    expect(len(acknowledged) > 100 and set(acknowledged) <= set(served), f"of {len(acknowledged)} records, {len(served)} are left")
    expect(command.startswith(f"pessoa topic {remedy} bulk"), f"the remedy is {command}")
    subprocess.run([BINARY, *shlex.split(command)[1:]], timeout=PATIENCE, check=True, env=environment())
    run.wait(lambda: all(shutil.disk_usage(node.data).free > RESERVE + 2 * MIB for node in run.nodes), "the remedy frees the disks")
    run.await_health()
    run.write(2)


def without_retention(run: Run) -> None:
    """A topic fills the disks. `pessoa status` warns before, nothing is lost, and its remedy makes room at the last byte."""
    fill_without_retention(run, "alter", "segment.bytes=1MiB")


def without_retention_in_one_segment(run: Run) -> None:
    fill_without_retention(run, "truncate")


def held_by_queue(run: Run) -> None:
    """A queue without workers lets a table fill the disk. `pessoa status` names it, and its remedy frees the disk."""
    run.create("table", 1, 1, "cleanup.policy=compact", "segment.bytes=1MiB")
    run.must("queue", "create", "idle", "--from", "table")
    fill(run.nodes[0], RESERVE + 24 * MIB)
    producer = Producer({**settings(run), "message.timeout.ms": 2000})
    failures: list[object] = []
    for number in range(1000):
        producer.produce("table", bytes(200_000), key=str(number % 5),
                         on_delivery=lambda error, _: failures.append(error) if error else None)
        producer.flush(PATIENCE)
        if failures:
            break
    expect(failures, "the disk does not fill")
    await_warning(run, "the compacted topic table takes the most")
    command = await_warning(run, "queue 'idle' holds up the compaction of topic 'table'")
    subprocess.run([BINARY, *shlex.split(command)[1:]], timeout=PATIENCE, check=True, env=environment())
    run.wait(lambda: shutil.disk_usage(run.nodes[0].data).free > RESERVE + 8 * MIB, "the remedy frees the disk")
    run.await_health()
    expect(sorted(run.must("consume", "table", "--latest", "-f", "%k\\n").split()) == list("01234"), "the table has lost keys")
    run.write(2)


SCENARIOS = [Scenario(without_retention, own_disks=True), Scenario(without_retention_in_one_segment, nodes=1, own_disks=True),
             Scenario(held_by_queue, nodes=1, own_disks=True),
             *(Scenario(act, own_disks=True) for act in (filled_by_transaction, last_byte, group_reads)),
             Scenario(evicted, own_disks=True, bucket=True)]

if __name__ == "__main__":
    sys.exit(main(SCENARIOS))
