#!/usr/bin/env python3
"""Real nodes whose files are damaged: they repair them from other replicas, and never touch the last copy. One scenario per run."""
from __future__ import annotations

import os
import re
import sys
from pathlib import Path

from cluster import Node
from disks import FRAME_HEADER, TOPIC, Run, Scenario, contents, expect, expect_same_records, expect_unchanged, frames, main

# A variable, not a flag: releases without the scrub start with it too, and so show what happens without one.
FAST_SCRUB = ("PESSOA_SCRUB_INTERVAL=2s",)
SINGLE = "single"  # a topic with one replica


def middle_of(folder: Path) -> tuple[Path, int]:
    """A segment, and the position of a byte in it: the one before the last of a batch that has batches on both sides."""
    segment = min(folder.glob("*.log"))
    found = list(frames(segment))
    expect(len(found) >= 3, f"{segment} has only {len(found)} frames")
    position, batch = found[len(found) // 2]
    return segment, position + FRAME_HEADER + len(batch) - 2


def flip_bit(segment: Path, position: int) -> None:
    with segment.open("r+b") as file:
        byte = os.pread(file.fileno(), 1, position)[0]
        os.pwrite(file.fileno(), bytes([byte ^ 0x10]), position)


def fill(run: Run, topic: str = TOPIC) -> None:
    """Writes records, and restarts the cluster: then they are in the segments alone, and not in memory or the journal."""
    run.write(topic=topic)
    run.write(topic=topic)
    run.await_health()
    run.cluster.stop(run.nodes)
    run.start_all()


def damage(run: Run, node: Node, topic: str = TOPIC) -> bytes:
    """Flips a bit in the node's replica of partition 0, and returns the damaged segment."""
    run.say(f"a bit flips in {topic}[0] of node {node.id}")
    segment, position = middle_of(run.folder(node, topic))
    flip_bit(segment, position)
    return segment.read_bytes()


def await_set_aside(run: Run, node: Node, damaged: bytes) -> None:
    """The damaged segment is kept below set-aside/, and the node says so."""
    run.wait(lambda: "set aside" in node.log(), f"node {node.id} sets its damaged copy aside")
    run.wait(lambda: damaged in contents(Path(node.data, "set-aside")).values(), f"node {node.id} keeps the damaged segment")


def settled_leader(run: Run) -> Node:
    """The leader of partition 0, once leadership has returned to the preferred replica."""
    def is_preferred() -> bool:
        partition = run.cluster.describe(TOPIC)["partitions"][0]
        return bool(partition["leader"] == partition["replicas"][0])

    run.wait(is_preferred, "the preferred replica leads")
    return run.cluster.leader(TOPIC)


def leader_bit_flip(run: Run) -> None:
    """A consumer meets a flipped bit in the leader's segment."""
    fill(run)
    leader = settled_leader(run)
    damaged = damage(run, leader)
    run.check_served()
    await_set_aside(run, leader, damaged)
    run.check_whole()


def leader_cut_short(run: Run) -> None:
    """A consumer meets the end of the leader's segment, which was cut in the middle of a batch."""
    fill(run)
    leader = settled_leader(run)
    run.say(f"the segment of {TOPIC}[0] of node {leader.id} is cut short")
    segment, position = middle_of(run.folder(leader))
    os.truncate(segment, position)
    damaged = segment.read_bytes()
    run.check_served()
    await_set_aside(run, leader, damaged)
    run.check_whole()


def stopped_leader_cut_short(run: Run) -> None:
    """The node that stopped last, and so is the only one in sync, finds its segment cut short when it starts."""
    run.write()
    run.write()
    run.await_health()
    run.cluster.stop(run.nodes)
    run.say(f"the segment of {TOPIC}[0] of node {run.nodes[-1].id} is cut short")
    os.truncate(*middle_of(run.folder(run.nodes[-1])))
    run.start_all()
    run.check_whole()


def follower_scrub(run: Run) -> None:
    """No client reads a follower's segment, so the scrub has to find the flipped bit."""
    fill(run)
    follower = run.cluster.others(settled_leader(run))[0]
    await_set_aside(run, follower, damage(run, follower))
    run.check_whole()


def follower_verify(run: Run) -> None:
    """`cluster verify` finds the flipped bit long before the scrub would, and only in its topic."""
    run.create("intact", 1, 3)
    run.write(topic="intact")
    fill(run)
    follower = run.cluster.others(settled_leader(run))[0]
    damaged = damage(run, follower)
    run.check_served()
    report = run.verify("intact")
    expect(report["ok"] and (report["partitions"], report["replicas"]) == (1, 3), f"verify of an intact topic says {report}")
    report = run.verify(TOPIC)
    expect(any(TOPIC in problem and re.search(rf"\bnode {follower.id}\b", problem) for problem in report["problems"]),
           f"verify does not name the replica of node {follower.id}: {report}")
    await_set_aside(run, follower, damaged)
    run.wait(lambda: run.verify(TOPIC)["ok"], "verify finds the replica repaired")
    run.check_whole()


def last_copy(run: Run) -> None:
    """A node repairs a replica that others have too, and leaves the only replica of another topic as it is."""
    run.create(SINGLE, 1, 1)
    run.write()
    run.write()
    fill(run, SINGLE)
    node = run.cluster.leader(SINGLE)
    segment, position = middle_of(run.folder(node, SINGLE))
    damaged = damage(run, node, SINGLE)

    def check_reported_and_untouched() -> None:
        report = run.verify(SINGLE)
        expect(any(SINGLE in problem for problem in report["problems"]), f"verify does not name the damaged topic: {report}")
        expect(segment.exists() and segment.read_bytes() == damaged, f"the last copy was changed: {segment}")

    status, _, _ = run.cluster.ask("consume", SINGLE, "-e")
    expect(status != 0, "a consumer has read the damaged batch without an error")
    expect_same_records(run.served(SINGLE, "-n", "50"), run.acknowledged[SINGLE][:50], "the records before the damage")
    await_set_aside(run, node, damage(run, node))  # so the scrub has run on this node
    check_reported_and_untouched()
    run.wait(lambda: run.verify(TOPIC)["ok"], f"{TOPIC} is repaired")
    check_reported_and_untouched()
    run.cluster.stop([node])
    expect(segment.read_bytes() == damaged, f"the stop has changed the last copy: {segment}")
    run.say("the operator mends the bit")
    flip_bit(segment, position)
    run.start_all()
    run.check_whole()


def metadata_bit_flip(run: Run) -> None:
    """A node with a flipped bit in its metadata log fetches the metadata from the others."""
    node = run.nodes[0]
    run.write()
    run.await_health()
    run.cluster.stop(run.nodes)
    run.say(f"a bit flips in the metadata log of node {node.id}")
    flip_bit(*middle_of(Path(node.data, "metadata")))
    run.start_all()
    run.check_voter(node)
    run.check_whole()


def sole_metadata_bit_flip(run: Run) -> None:
    """A sole node has nobody to fetch the metadata from: it ends with a remedy, and changes nothing."""
    node, = run.nodes
    fill(run)
    run.cluster.stop([node])
    run.say("a bit flips in the metadata log")
    flipped = middle_of(Path(node.data, "metadata"))
    flip_bit(*flipped)
    before = {folder: contents(folder) for folder in (Path(node.data, "metadata"), Path(node.data, "topics"))}
    logged = len(node.log())
    node.launch()
    status = node.await_exit()
    log = node.log()[logged:]
    expect(status == 1, f"the node ended with {status}")
    for folder, files in before.items():
        expect_unchanged(folder, files)
    expect("metadata" in log and re.search(r"backup|snapshot|\bcopy of|pessoa recover", log) and "replica from another" not in log,
           f"the node names no remedy that a sole node has: {log.splitlines()[-2:]}")
    run.say("the operator mends the bit")
    flip_bit(*flipped)
    run.start_all()
    run.check_whole()


SCENARIOS = [
    Scenario(leader_bit_flip),
    Scenario(leader_cut_short),
    Scenario(stopped_leader_cut_short),
    Scenario(follower_scrub, variables=FAST_SCRUB),
    Scenario(follower_verify),
    Scenario(last_copy, variables=FAST_SCRUB),
    Scenario(metadata_bit_flip),
    Scenario(sole_metadata_bit_flip, nodes=1),
]

if __name__ == "__main__":
    sys.exit(main(SCENARIOS))
