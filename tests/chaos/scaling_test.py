#!/usr/bin/env python3
"""Real nodes join, are drained and are removed, and partitions move, while clients write and read. One scenario per run."""
from __future__ import annotations

import functools
import json
import os
import shutil
import signal
import struct
import subprocess
import sys
import time
import urllib.error
import urllib.request
from typing import Any

from cluster import BINARY, PATIENCE, Node, environment, loopback_places
from disks import TOPIC, Run, Scenario, expect, main
from kafka_witness import KafkaWitness
from steady_clients import ask_kafka
from witness import Witness

QUIET_SECONDS = float(os.environ.get("PESSOA_CHAOS_QUIET_SECONDS", "5"))


def add_nodes(run: Run, count: int) -> None:
    first = next(node for node in run.nodes if node.process)
    for place in loopback_places(count):
        node = Node(place, os.path.join(run.cluster.root, f"added-{next(run.serial)}"), first.address(1), first.extra)
        run.nodes.append(node)
        node.start()


def info(run: Run) -> Any:
    return json.loads(run.must("cluster", "info", "--output", "json"))


def moves(run: Run) -> Any:
    return json.loads(run.must("cluster", "moves", "--output", "json"))


def by_id(run: Run, wanted: int) -> Node:
    return next(node for node in run.nodes if node.id == wanted)


def refused(run: Run, status: int, words: str, *arguments: str) -> None:
    found, out, err = run.cluster.ask(*arguments)
    expect(found == status and words in out + err, f"pessoa {' '.join(arguments)} ended with {found}: {out}{err}")


def await_balance(run: Run, voters: int) -> None:
    def is_even(nodes: Any, count: str) -> bool:
        return bool(max(node[count] for node in nodes) - min(node[count] for node in nodes) <= 1)

    def is_balanced() -> bool:
        nodes = info(run)["nodes"]
        return (len(nodes) == len(run.nodes) and sum(node["voter"] for node in nodes) == voters
                and is_even(nodes, "replicas") and is_even(nodes, "leaders"))

    run.must("cluster", "moves", "-w")
    run.wait(is_balanced, f"{len(run.nodes)} nodes, {voters} voters, and counts that differ by at most one")
    run.await_health()
    run.say("replicas/leaders: " + " ".join(f"{node['replicas']}/{node['leaders']}" for node in info(run)["nodes"]))


def remove(run: Run, ids: list[int], *options: str) -> None:
    """Returns when they are gone. Their processes go on running."""
    run.must("node", "remove", ",".join(map(str, ids)), "--yes", *options)
    run.must("cluster", "moves", "-w")
    run.wait(lambda: not {node["id"] for node in info(run)["nodes"]} & set(ids), f"nodes {ids} are removed")
    for node in [by_id(run, each) for each in ids]:
        run.nodes.remove(node)
        if node.process is not None:
            run.wait(lambda: "removed" in node.complaints(), f"node {node.id} knows that it is removed")  # noqa: B023
            run.cluster.stop([node])


def metadata_end(node: Node) -> int:
    """By DescribeQuorum, version 0."""
    topic = b"\x13__cluster_metadata"
    answer = ask_kafka(node, 55, 0, b"\x00\x02" + topic + b"\x02" + bytes(4) + bytes(3))
    error, _leader, _term, end = struct.unpack_from(">hiiq", answer, answer.index(topic) + len(topic) + 5)
    expect(error == 0, f"DescribeQuorum ended with error {error}")
    return int(end)


def grow_and_shrink(run: Run) -> None:
    """1, 3, 4, 7, 3 and 1 nodes; one of the removed nodes is dead."""
    for topic in ("native", "kafka"):
        run.must("topic", "create", topic, "-p", "12")
        run.track(topic)
    witness, kafka = Witness(run.cluster, "native", rate=500), KafkaWitness(run, "kafka")

    def check_step(voters: int) -> None:
        await_balance(run, voters)
        run.await_progress(witness)
        kafka.await_progress()

    kafka.await_progress()
    run.must("topic", "delete", TOPIC, "--yes")
    del run.topics[TOPIC]
    for count, voters in ((2, 3), (1, 3), (3, 5)):
        add_nodes(run, count)
        check_step(voters)
    by_id(run, 5).end(signal.SIGKILL)
    remove(run, [1, 4, 5, 7])
    check_step(3)
    refused(run, 3, "--lower-replicas", "node", "remove", "2,3", "--yes")
    remove(run, [2, 3], "--lower-replicas")
    check_step(1)
    before = metadata_end(run.nodes[0])
    time.sleep(QUIET_SECONDS)
    expect(metadata_end(run.nodes[0]) == before, "metadata records were written after the last step")
    run.check_witness(witness)
    kafka.check()


def interrupted_moves(run: Run) -> None:
    """The source, the target and the controller are killed in the middle of a move, which ends all the same."""
    run.must("topic", "create", "bulk", "-r", "3")
    run.track("bulk")
    run.must("topic", "move", "bulk", "-p", "0", "--to", "1,2,3")
    await_balance(run, 3)
    run.produce("bulk", [(0, None, f"{number} " + "x" * 4000) for number in range(10_000)])
    run.must("cluster", "moves", "--pause", "--rate", "512KiB")
    witness = Witness(run.cluster, TOPIC, rate=200)
    run.must("topic", "move", "bulk", "-p", "0", "--to", "4,2,3")
    copied = 0

    def has_advanced() -> bool:
        status, out, _ = run.cluster.ask("cluster", "moves", "--output", "json")
        return status == 0 and any((move["bytesCopied"] or 0) > copied for move in json.loads(out)["moves"])

    for role in ("source", "target", "controller"):
        run.wait(has_advanced, "the move advances")
        node = {"source": run.cluster.leader("bulk"), "target": by_id(run, 4), "controller": by_id(run, info(run)["controller"])}[role]
        move, = moves(run)["moves"]
        copied = move["bytesCopied"] or copied
        run.say(f"the {role}, node {node.id}, is killed after {copied} bytes")
        node.end(signal.SIGKILL)
        run.start_all()
    run.must("cluster", "moves", "--rate", "64MiB", "-w")
    partition, = run.cluster.describe("bulk")["partitions"]
    expect(partition["replicas"] == [4, 2, 3] and partition["pinned"], f"after the move: {partition}")
    run.wait(lambda: not run.folder(by_id(run, 1), "bulk").exists(), "the old replica is deleted")
    run.check_witness(witness)
    run.check_served()
    expect(run.verify()["ok"], "the replicas differ")


def rolling_restart(run: Run) -> None:
    """Each node is drained, restarted and undrained, and a second operator is refused meanwhile."""
    witness = Witness(run.cluster, TOPIC, rate=500)
    for node in list(run.nodes):
        run.must("node", "can-stop", str(node.id), "-e")
        run.must("node", "drain", str(node.id), "--for", "1h")
        refused(run, 3, "counted as stopped", "node", "drain", str(node.id % 3 + 1))
        run.cluster.stop([node])
        refused(run, 3, "cannot stop", "node", "can-stop", str(node.id % 3 + 1))
        node.start()
        run.await_progress(witness)
        with urllib.request.urlopen(f"http://{node.address(2)}/readyz?in-sync", timeout=PATIENCE) as answer:
            expect(answer.status == 200, "it is in sync, and not ready")
        now = info(run)
        described = now["nodes"][node.id - 1]
        expect(described["marks"] == ["drained"] and described["leaders"] == 0 and now["controller"] != node.id, f"drained: {now}")
        expect("drained" in " ".join(run.health()["notes"]), "health does not mention the drain")
        run.must("node", "undrain", str(node.id))
    await_balance(run, 3)
    run.check_witness(witness)


def replaced_volumes(run: Run) -> None:
    """Each node in turn loses its directory, as soon as the readiness probe of the one before allows."""
    def is_in_sync(node: Node) -> bool:
        try:
            with urllib.request.urlopen(f"http://{node.address(2)}/readyz?in-sync", timeout=PATIENCE):
                return True
        except urllib.error.HTTPError:
            return False

    run.must("cluster", "moves", "--rate", "1MiB")
    run.produce(TOPIC, [(number % 2, None, f"{number} " + "x" * 100) for number in range(20_000)])
    for node in run.nodes:
        run.cluster.stop([node])
        shutil.rmtree(node.data)
        node.id, node.join = 0, run.cluster.others(node)[0].address(1)
        node.start()
        run.wait(functools.partial(is_in_sync, node), f"node {node.id} is in sync")
        run.say(f"node {node.id} is in sync")
    run.check_served()


def unclean_election(run: Run) -> None:
    """The only node with the newest records is dead and is removed: the operator must accept the loss."""
    run.create("pair", 1, 2)
    run.must("topic", "move", "pair", "-p", "0", "--to", "3,2")
    run.must("cluster", "moves", "-w")
    run.write(10, "pair")
    run.await_health()
    run.cluster.stop([by_id(run, 2)])
    run.write(10, "pair")
    sink = os.path.join(run.cluster.root, "sink.toml")
    with open(sink, "w") as file:
        file.write('[sink.a]\ntype = "file"\ntopics = ["pair"]\ndirectory = "archive"\nformat = "values"\n')
    run.must("connect", "run", sink, "-e")
    for group in ("early", "level", "late"):
        run.must("consume", "pair", "-g", group, "-o", "start", "-e")
    run.must("group", "seek", "sought", "--topic", "pair", "--to", "18")
    run.must("consume", "pair", "-g", "idle", "-o", "end", "-e")
    by_id(run, 3).end(signal.SIGKILL)
    by_id(run, 2).start()
    run.wait(lambda: run.health()["leaderless"] == 1, "the partition has no leader")
    refused(run, 0, "--unclean", "node", "remove", "3", "--lower-replicas", "--yes")
    run.wait(lambda: "ends at offset 10" in "".join(run.cluster.ask("topic", "elect", "pair", "-p", "0", "--unclean")[1:]),
             "the command prints the known ends")
    expect(run.health()["leaderless"] == 1, "a leader was elected without --yes")
    refused(run, 0, "sinks stop with a remedy", "topic", "elect", "pair", "-p", "0", "--unclean", "--yes")
    run.await_reason("pair")
    expect(run.served("pair") == run.acknowledged["pair"][:10], "the elected log is not served")
    # The readers stand at offset 20: first beyond the end, then at it, then before it.
    new = [f"new {number}" for number in range(15)]
    for count, groups in (5, ["early"]), (10, ["level"]), (15, ["late", "sought", "idle"]):
        run.must("produce", "pair", stdin="".join(line + "\n" for line in new[count - 5:count]))
        for group in groups:
            for expected in new[:count], []:
                read = run.must("consume", "pair", "-g", group, "-e").splitlines()
                expect(read == expected, f"group {group} has read {read}")
    refused(run, 1, "has passed offsets 10 to 19", "connect", "run", sink, "-e")
    run.must("group", "seek", "connect.a", "--topic", "pair", "--partition", "0", "--to", "start")
    run.must("connect", "run", sink, "-e")
    run.must("cluster", "moves", "-w")
    expect([node["id"] for node in info(run)["nodes"]] == [1, 2], "node 3 is not removed")
    run.must("cluster", "acknowledge")
    run.wait(lambda: run.health()["healthy"], "the cluster is healthy")


def bad_requests(run: Run) -> None:
    """Each gets a refusal with its remedy, and changes nothing. A removed directory does not start."""
    run.write(10)
    await_balance(run, 3)
    before = metadata_end(run.nodes[0])
    refused(run, 2, "no node 9", "topic", "move", TOPIC, "-p", "0", "--to", "1,2,9")
    refused(run, 2, "twice", "topic", "move", TOPIC, "-p", "0", "--to", "1,2,2")
    refused(run, 1, "not moving", "topic", "move", TOPIC, "-p", "0", "--cancel")
    refused(run, 2, "16KiB", "cluster", "moves", "--rate", "10")
    refused(run, 2, "--yes", "node", "remove", "3")
    refused(run, 3, "remove fewer nodes", "node", "remove", "1,2,3", "--lower-replicas", "--yes")
    refused(run, 4, "no node 9", "node", "drain", "9")
    expect(metadata_end(run.nodes[0]) == before, "a refused request has written metadata")
    removed = by_id(run, 3)
    remove(run, [3], "--lower-replicas")
    again = subprocess.run([BINARY, "start", "--data", removed.data, "--listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0",
                            "--kafka-listen", "off", "--http-listen", "off"], capture_output=True, text=True, timeout=PATIENCE,
                           check=False, env=environment())
    expect(again.returncode != 0 and "removed" in again.stderr, f"the removed directory starts: {again}")
    run.check_served()


SCENARIOS = [Scenario(grow_and_shrink, nodes=1), Scenario(interrupted_moves, nodes=4), Scenario(rolling_restart),
             Scenario(replaced_volumes), Scenario(unclean_election), Scenario(bad_requests)]

if __name__ == "__main__":
    sys.exit(main(SCENARIOS))
