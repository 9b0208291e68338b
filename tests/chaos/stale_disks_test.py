#!/usr/bin/env python3
"""Real nodes that return with an older copy of their directory, or without a part of it. One scenario per run.

No scenario may erase an acknowledged record. If a node with the records takes part in the start, all are served without an operator.
"""
from __future__ import annotations

import json
import re
import shutil
import signal
import struct
import sys
import time
from dataclasses import replace
from pathlib import Path

from cluster import Node, loopback_places
from disks import (COMPACTED, OFFSETS, PARTITIONS, TOPIC, Record, Run, Scenario, contents, expect, expect_same_records, expect_unchanged,
                   main, parse_records)
from witness import Witness

KEYS = [f"key {number}" for number in range(40)]
DELETED = KEYS[::3]


def write_keys(run: Run, *settings: str) -> None:
    run.create(COMPACTED, 1, 3, "cleanup.policy=compact", *settings)
    run.produce(COMPACTED, [(0, key, "first") for key in KEYS])


def delete_keys(run: Run) -> None:
    run.produce(COMPACTED, [(0, key, None if key in DELETED else "second") for key in KEYS])


def back_up_stopped(run: Run, order: list[Node], *nodes: Node) -> list[Path]:
    """Stops the cluster in this order, copies the nodes' directories, and starts it again."""
    run.await_health()
    run.cluster.stop(order)
    copies = [run.back_up(node) for node in nodes]
    run.start_all()
    return copies


# -- all nodes start together: nothing is lost --

def one_stale(run: Run) -> None:
    """The node that stopped last, and so leads everything, returns from a copy that was taken while it was stopped."""
    stale = run.nodes[-1]
    run.write()
    run.commit()
    write_keys(run)
    copy, = back_up_stopped(run, run.nodes, stale)
    run.write()
    run.commit()
    delete_keys(run)
    run.await_health()
    run.cluster.stop(run.nodes)
    run.restore(stale, copy)
    run.start_all()
    run.check_whole()


def one_stale_snapshot(run: Run) -> None:
    """All nodes are killed, and a leader returns from a copy that was taken while it ran."""
    run.write()
    run.commit()
    write_keys(run)
    copies = {node.id: run.back_up(node) for node in run.nodes}
    run.await_health()
    run.write()
    run.commit()
    delete_keys(run)
    run.await_health()
    stale = run.cluster.leader(TOPIC)
    run.cluster.crash()
    run.restore(stale, copies[stale.id])
    run.start_all()
    run.check_whole()


def one_stale_under_load(run: Run) -> None:
    """The same with a producer and a consumer that run all the time: neither gets an error."""
    witness = Witness(run.cluster, TOPIC, rate=500)
    run.await_progress(witness)
    copies = {node.id: run.back_up(node) for node in run.nodes}
    run.await_progress(witness)
    (partition, _), _ = witness.evidence.acknowledged[-1]  # the producer stays with one partition for a while
    stale = run.cluster.leader(TOPIC, partition)
    run.cluster.crash()
    run.restore(stale, copies[stale.id])
    run.start_all()
    run.await_progress(witness)
    run.check_witness(witness)
    run.check_whole()


def two_stale(run: Run) -> None:
    """All nodes are killed, and two return from copies: a majority that must not elect its own controller."""
    run.write()
    copies = dict(zip((node.id for node in run.nodes), back_up_stopped(run, run.nodes, *run.nodes)))
    run.write()
    run.await_health()
    intact = run.cluster.others(run.cluster.leader(TOPIC))[0]
    run.cluster.crash()
    for node in run.cluster.others(intact):
        run.restore(node, copies[node.id])
    run.start_all()
    run.check_whole()


def three_stale(run: Run) -> None:
    """All nodes return from snapshots of different moments. A leader has the oldest, and only the newest has all records."""
    leader = run.cluster.leader(TOPIC)
    copies = []
    for node, count in zip([leader, *run.cluster.others(leader)], (100, 50, 50)):
        run.write(count)
        run.await_health()
        copies.append((node, run.back_up(node)))
    run.cluster.crash()
    for node, copy in copies:
        run.restore(node, copy)
    run.start_all()
    run.check_whole()


def without_folders(run: Run, topic: str, partitions: range) -> None:
    run.write(200)
    run.commit()
    run.await_health()
    run.cluster.stop(run.nodes)
    run.say(f"node {run.nodes[-1].id}, which stopped last, loses {len(partitions)} of the folders of {topic}")
    for partition in partitions:
        shutil.rmtree(run.folder(run.nodes[-1], topic, partition))
    run.start_all()
    run.check_whole()


def folder_removed(run: Run) -> None:
    """The only node in sync returns without a partition's folder."""
    without_folders(run, TOPIC, range(1))


def offsets_removed(run: Run) -> None:
    """The only node in sync returns without the folders of the groups' offsets."""
    without_folders(run, OFFSETS, range(3))


def metadata_removed(run: Run) -> None:
    """The node that founded the cluster returns without its metadata, and fetches it from the others."""
    founder = run.nodes[0]
    run.write()
    run.await_health()
    run.cluster.stop(run.nodes[::-1])  # the founder stays the controller, so the others are still in its first term
    run.say(f"node {founder.id} loses its metadata")
    shutil.rmtree(Path(founder.data, "metadata"))
    logged = len(founder.log())
    run.start_all()
    expect("this node leads the metadata log in term 0" not in founder.log()[logged:], "the founder has begun a second metadata log")
    run.check_voter(founder)
    run.check_whole()


# -- the other nodes run --

def deleted_keys(run: Run) -> None:
    """A follower returns from a copy that has keys whose tombstones the leader has removed since."""
    write_keys(run, "delete.retention.ms=1000", "segment.bytes=16384", "min.cleanable.dirty.ratio=0.01")
    stale = run.cluster.others(run.cluster.leader(COMPACTED))[-1]
    copy, = back_up_stopped(run, [stale], stale)
    delete_keys(run)

    def tombstones_are_gone() -> bool:
        run.produce(COMPACTED, [(0, "filler", "x" * 9000)])  # closes a segment, so that a round of compaction is due
        return not any(record.key in DELETED for record in run.served(COMPACTED))

    run.wait(tombstones_are_gone, "compaction removes the tombstones")
    run.cluster.stop([stale])
    run.restore(stale, copy)
    run.start_all()
    run.check_whole()


def copy_beside_original(run: Run) -> None:
    """A second process runs on an older copy of the controller's directory, and takes its place when it is killed."""
    run.write()
    controller = json.loads(run.must("cluster", "info", "--output", "json"))["controller"]
    original, = (node for node in run.nodes if node.id == controller)
    bystander = run.cluster.others(original)[0]
    copy = run.back_up(original)
    run.await_health()
    run.write()
    twin = replace(original, place=replace(loopback_places(1)[0], data=str(copy)), home=original.home + "-copy", process=None)
    twin.launch()
    try:
        run.wait(lambda: "directory_in_use" in twin.log(), "the copy is refused")
        expect(not twin.has_spoken(), "the copy is ready or has ended while its original runs")
        run.write()
        run.check_served()
        run.say(f"kill -9 of node {original.id}, whose copy waits")
        bystander.pause()  # so the next controller needs the copy's vote, and never sees this node down
        original.end(signal.SIGKILL)
    finally:
        run.nodes.append(twin)  # so that it ends with the cluster
    run.nodes.remove(original)
    run.wait(lambda: "leads the metadata log" in twin.log(), "the copy learns of a new controller")
    bystander.resume()
    twin.await_ready()
    run.check_whole()


# -- rollbacks that leave no trace, and what health says afterwards --

def rolled_back_in_place(run: Run) -> None:
    """One of the two replicas in sync is rolled back, and the other starts late. The third refutes the older log."""
    voters = [node["id"] for node in json.loads(run.must("cluster", "info", "--output", "json"))["nodes"] if node["voter"]]
    stale, behind, _, late = sorted(run.nodes, key=lambda node: node.id not in voters)  # the voters keep all metadata
    run.create("ledger", 1, 3)
    run.must("topic", "move", "ledger", "-p", "0", "--to", f"{stale.id},{late.id},{behind.id}")
    run.must("cluster", "moves", "-w")
    run.track("ledger")
    run.write(100, "ledger")
    copy = run.back_up(stale)
    run.await_health()
    run.write(100, "ledger")
    run.cluster.stop([behind])
    run.write(100, "ledger")
    run.cluster.crash()
    run.roll_back(stale, copy)
    run.cluster.start(run.cluster.others(late))
    expect("the directory is a copy" not in stale.log(), f"node {stale.id} has noticed the rollback by itself")
    run.await_reason("ledger", f"waits for node {late.id}")
    status, _, err = run.cluster.ask("cluster", "stop-waiting", "--yes")
    expect(status != 0 and "topic elect ledger -p 0 --unclean" in err, f"stop-waiting ended with {status}: {err}")
    run.cluster.start([late])
    run.await_in_sync()
    run.check_served()
    run.check_whole()


def roll_back_one_of_two(run: Run) -> Node:
    """One replica of `ledger` loses its second 100 records, and nobody knows. Returns the other, which is still down."""
    stale, late, _ = run.nodes
    run.create("ledger", 1, 2)
    run.must("topic", "move", "ledger", "-p", "0", "--to", f"{stale.id},{late.id}")
    run.must("cluster", "moves", "-w")
    run.track("ledger")
    run.write(100, "ledger")
    copy = run.back_up(stale)
    run.await_health()
    run.write(100, "ledger")
    run.cluster.crash()
    run.roll_back(stale, copy)
    (run.folder(late, "ledger") / "high-watermark").unlink(missing_ok=True)  # as if it had been killed before its first upkeep
    run.cluster.start(run.cluster.others(late))
    expect("the directory is a copy" not in stale.log(), f"node {stale.id} has noticed the rollback by itself")
    return late


def rollback_is_outwaited(run: Run) -> None:
    """No node that is up can tell that records are missing. The partition waits all the same, and loses none."""
    late = roll_back_one_of_two(run)
    time.sleep(12)  # longer than the wait for a replica that is only starting
    findings = json.loads(run.cluster.ask("status", "--output", "json")[1])["findings"]
    run.cluster.start([late])
    run.await_in_sync()
    run.check_served()
    expect(any(f"wait for node {late.id}" in each["message"] and "cluster stop-waiting" in each["remedy"] for each in findings),
           f"meanwhile, status said {findings}")
    run.check_whole()


def wait_is_ended(run: Run) -> None:
    """The operator goes on without the late node. Health names what that node sets aside, although it has saved no high watermark."""
    late = roll_back_one_of_two(run)
    run.await_reason(f"wait for node {late.id}")
    expect(run.cluster.ask("cluster", "stop-waiting")[0] == 2 and run.health()["leaderless"] > 0, "the wait has ended without --yes")
    run.must("cluster", "stop-waiting", "--yes")
    kept, missing = run.acknowledged["ledger"][:100], run.acknowledged["ledger"][100:]
    run.acknowledged["ledger"] = kept
    run.check_served()
    run.cluster.start([late])
    run.await_in_sync()
    expect(not run.health()["healthy"], f"healthy, although node {late.id} has set acknowledged records aside")
    check_named(run, late, "ledger", missing)
    run.check_whole()


def check_named(run: Run, node: Node, topic: str, missing: list[Record]) -> None:
    """The node has set aside these records and no others, and health says so until that is acknowledged."""
    entries = json.loads(run.offline(node, "set-aside", "--output", "json"))
    expect([entry["topic"] for entry in entries] == [topic], f"node {node.id} has set aside {entries}")
    expect_same_records(parse_records(run.offline(node, "set-aside", entries[0]["file"])), missing, f"set aside on node {node.id}")
    run.await_reason(topic, "may have been committed", f"on node {node.id}, from set-aside/{run.folder(node, topic).name}")
    run.must("cluster", "acknowledge")
    run.await_health()


def journal_without_folder(run: Run) -> None:
    """Only the journal has the records of two partitions. One has moved away, and the topic of the other is deleted."""
    other, _, node = run.nodes
    for topic in ("ledger", "deleted"):
        run.create(topic, 1, 1)
        run.must("topic", "move", topic, "-p", "0", "--to", str(node.id))
        run.must("cluster", "moves", "-w")
        run.write(10, topic)
    node.end(signal.SIGKILL)
    for topic in ("ledger", "deleted"):
        shutil.rmtree(run.folder(node, topic))
    run.await_reason("ledger", "no leader")
    run.must("topic", "delete", "deleted", "--yes")
    del run.topics["deleted"], run.acknowledged["deleted"]
    run.must("topic", "elect", "ledger", "-p", "0", "--unclean", "--node", str(other.id), "--yes")
    run.must("cluster", "acknowledge")
    node.start()
    check_named(run, node, "ledger", run.acknowledged["ledger"])
    node.end(signal.SIGKILL)
    run.start_all()  # what was acknowledged is not reported again


def stop_after_commit(run: Run) -> None:
    """A follower that stops right after a commit saves that high watermark. It does not wait for it, so a busy leader may be too late."""
    outdated = 0
    for end in range(1, 13):
        follower = run.cluster.others(run.cluster.leader(TOPIC))[0]
        run.produce(TOPIC, [(0, None, f"record {end}")])
        run.cluster.stop([follower])
        saved = run.folder(follower) / "high-watermark"
        outdated += not saved.exists() or struct.unpack_from("<q", saved.read_bytes(), 8)[0] != end
        run.start_all()
    run.say(f"{outdated} of 12 stops saved an older high watermark")
    expect(outdated <= 2, "followers do not learn the last commit before they stop")


# -- the only node with the newest records starts late: they are not served, but kept --

def restore_two(run: Run, part: str = "") -> Node:
    """Leaves the cluster stopped, with older copies on the two nodes that stopped last. Returns the third."""
    intact, *stale = run.nodes
    run.write()
    copies = back_up_stopped(run, run.nodes, *stale)
    run.write()
    run.await_health()
    run.verify(TOPIC)  # waits until the followers know the last commit
    run.cluster.stop(run.nodes)
    for node, copy in zip(stale, copies):
        run.restore(node, copy, part)
    return intact


def serve_without(run: Run, intact: Node) -> list[Record]:
    """Starts the other nodes, which reuse the offsets of the records that they lack. Returns these records."""
    run.cluster.start(run.cluster.others(intact))
    run.must("cluster", "stop-waiting", "--yes")
    before, run.acknowledged[TOPIC] = run.acknowledged[TOPIC], []
    run.write(20)
    served = set(run.served(TOPIC))
    missing = [record for record in before if record not in served]
    expect(len(missing) == 100 * PARTITIONS, f"the stale nodes should lack the second 100 records of each partition, not {len(missing)}")
    run.acknowledged[TOPIC] += [record for record in before if record in served]
    run.say(f"the nodes without node {intact.id} serve, and have taken new records")
    return missing


def older_partitions_wait(run: Run) -> None:
    """Only the partitions of two nodes go back. They know it, and lead nothing until the intact node has come."""
    intact = restore_two(run, "topics")
    run.cluster.start(run.cluster.others(intact))
    run.await_reason("leader")
    run.cluster.start([intact])
    run.await_reason("from offset 200 on may be lost")  # it stopped first, so nobody knows that it is complete
    run.must("cluster", "acknowledge")
    run.await_in_sync()
    run.check_whole()


def late_node_sets_aside(run: Run) -> None:
    """Only the partitions of two nodes go back. The intact node joins them, and sets aside what they lack."""
    intact = restore_two(run, "topics")
    for node in run.cluster.others(intact):
        Path(node.data, "log-extents.tmp").unlink()  # or they would know what they lack
    missing = serve_without(run, intact)
    run.cluster.start([intact])
    run.await_in_sync()
    run.check_served()
    kept = b"".join(contents(Path(intact.data, "set-aside")).values())
    expect(kept, f"node {intact.id} has erased {len(missing)} acknowledged records, and health says {run.health()}")

    reason = run.await_reason("lost", "pessoa set-aside", "pessoa cluster acknowledge")
    expect(re.search(r"\b100\b", reason), f"health does not name the first lost offset, 100: {reason}")
    printed = read_set_aside(run, intact)
    expect_same_records(parse_records(printed), missing, f"set aside on node {intact.id}")
    run.must("cluster", "acknowledge")
    run.await_health()
    run.must("produce", TOPIC, "-f", "json", stdin=printed)
    known = set(run.acknowledged[TOPIC])
    again = [record for record in run.served(TOPIC) if record not in known]
    expect(sorted((r.partition, r.value) for r in again) == sorted((r.partition, r.value) for r in missing),
           f"{len(again)} records came back through produce, and they are not the {len(missing)} that were set aside")
    run.acknowledged[TOPIC] += again
    run.check_whole()
    run.cluster.stop([intact])
    expect(read_set_aside(run, intact) == printed, "the stopped node prints other records than the running one")


def read_set_aside(run: Run, node: Node) -> str:
    """All that the node has set aside, as lines of JSON. The list must agree with them."""
    printed = ""
    for entry in json.loads(run.offline(node, "set-aside", "--output", "json")):
        lines = run.offline(node, "set-aside", entry["file"])
        places = [(record.partition, record.offset) for record in parse_records(lines)]
        expect(places == [(entry["partition"], offset) for offset in range(entry["firstOffset"], entry["endOffset"])]
               and entry["topic"] == TOPIC and entry["records"] == len(places) and entry["bytes"] > 0,
               f"set-aside lists {entry}, and prints {len(places)} records: {places[:1]} to {places[-1:]}")
        printed += lines
    return printed


def expect_refusal_and_recover(run: Run, intact: Node) -> None:
    """The intact node meets a majority with another history: it ends untouched, and `pessoa recover` serves its records."""
    original = list(run.acknowledged[TOPIC])
    serve_without(run, intact)
    topics = Path(intact.data, "topics")
    files, logged = contents(topics), len(intact.log())
    intact.launch()
    status = intact.await_exit()
    log = intact.log()[logged:]
    expect(status == 1 and "assert" not in log.lower(), f"node {intact.id} ended with {status}: {log.splitlines()[-1:]}")
    expect_unchanged(topics, files)
    expect("pessoa recover" in log, f"the log of node {intact.id} does not name the remedy")
    expect("not a voter" not in log, f"node {intact.id} is a voter, and says: {log.splitlines()[-1]}")
    reason = run.await_reason("history", "pessoa recover")
    expect(re.search(rf"\bnodes? {intact.id}\b", reason), f"health does not name node {intact.id}: {reason}")
    expect("another history" in run.cluster.ask("status")[1], "status does not say why the node has ended")
    run.check_served()

    run.cluster.stop(run.cluster.others(intact))
    run.say(f"pessoa recover on node {intact.id}")
    run.offline(intact, "recover", "--yes")
    run.cluster.start([intact])
    run.acknowledged[TOPIC] = original
    run.write(10)
    run.check_served()


def late_node_refuses(run: Run) -> None:
    """Two whole directories go back, and these nodes write a metadata log of their own."""
    expect_refusal_and_recover(run, restore_two(run))


def rolled_back_majority(run: Run) -> None:
    """The same after a rollback in place, and the intact node has not founded the cluster."""
    *stale, intact = run.nodes
    run.write()
    copies = back_up_stopped(run, run.nodes, *stale)
    run.write()
    run.await_health()
    run.cluster.stop([intact, *stale])
    for node, copy in zip(stale, copies):
        run.roll_back(node, copy)
    expect_refusal_and_recover(run, intact)


def stale_and_absent_voter(run: Run) -> None:
    """One directory goes back, and its node elects a controller with a node that was down since before the copy."""
    intact, stale, absent = run.nodes
    run.write()
    run.await_health()
    run.cluster.stop([absent, intact, stale])
    copy = run.back_up(stale)
    run.cluster.start([intact, stale])
    run.write()
    run.cluster.stop([intact, stale])
    run.restore(stale, copy)
    expect_refusal_and_recover(run, intact)


SCENARIOS = [Scenario(act) for act in (
    one_stale, one_stale_snapshot, one_stale_under_load, two_stale, three_stale, folder_removed, offsets_removed, metadata_removed,
    deleted_keys, copy_beside_original, late_node_sets_aside, late_node_refuses, stale_and_absent_voter, stop_after_commit,
    older_partitions_wait, rollback_is_outwaited, wait_is_ended, journal_without_folder, rolled_back_majority)]
SCENARIOS.append(Scenario(rolled_back_in_place, nodes=4))

if __name__ == "__main__":
    sys.exit(main(SCENARIOS))
