#!/usr/bin/env python3
"""One link or one disk fails while clients reach every node: writes and commits go on while the fault lasts, nothing is lost, and no
partition changes its leader more than twice.

With --measure each fault lasts 20 s, the nodes have default settings, and the longest time without an acknowledgement must be below
3 s for the native client and 5 s for Kafka's. PESSOA_INTEROP_JAVA names the jars of the Java client;
`scripts/interop partial` installs them and measures.
"""
from __future__ import annotations

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, replace
from typing import Any

import network
from cluster import BINARY, PATIENCE, Cluster, Node, Place, Trouble, environment, until
from judge import judge, parse
from steady_clients import KAFKA, KINDS, SteadyClient, longest_gap
from witness import Witness

TOPIC = "judged"
OFFSETS = "__consumer_offsets"
SKIPPED = 77  # for ctest
GAP_MAX = {"native": 3.0, "librdkafka": 5.0, "java": 5.0}  # seconds
RESUME_TIMEOUT = 25.0  # below the clients' request timeout, which would hide a node that holds their requests


@dataclass
class Roles:
    cluster: Cluster
    controller: Node
    victim: Node
    followers: list[Node]  # of the partitions that the steady clients write

    def others(self) -> list[Node]:
        return [node for node in self.cluster.nodes if node is not self.victim]


def run_at(node: Node, *arguments: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run([BINARY, *arguments, "-b", node.address()], input=stdin, capture_output=True, text=True, timeout=PATIENCE,
                          check=False, env=environment())


# -- the faults --

@contextmanager
def cut(victim: Node, others: list[Node]) -> Iterator[None]:
    for other in others:
        network.drop(victim.place, other.place.host)
        network.drop(other.place, victim.place.host)
    yield
    for node in [victim, *others]:
        network.heal(node.place)


def cut_link(roles: Roles) -> AbstractContextManager[None]:
    return cut(roles.victim, [node for node in roles.followers if node is not roles.controller])


def cut_from_controller(roles: Roles) -> AbstractContextManager[None]:
    return cut(roles.victim, [roles.controller])


def isolate(roles: Roles) -> AbstractContextManager[None]:
    return cut(roles.victim, roles.others())


@contextmanager
def one_way(roles: Roles) -> Iterator[None]:
    network.drop_calls(roles.victim.place, roles.victim.place.port + 1)
    yield
    network.heal(roles.victim.place)


@contextmanager
def full_disk(roles: Roles) -> Iterator[None]:
    disk = os.path.dirname(roles.victim.data)
    ballast = os.path.join(disk, "ballast")
    with open(ballast, "wb") as file:
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(disk).free - (1 << 20))
    yield
    reason = f"the disk of node {roles.victim.id} is full"
    until(lambda: reason in run_at(roles.others()[0], "cluster", "health").stdout, f"health at another node says '{reason}'")
    os.remove(ballast)


@dataclass(frozen=True)
class Scenario:
    fault: Callable[[Roles], AbstractContextManager[None]]
    strikes_controller: bool = False
    nodes: int = 3
    min_in_sync: int = 2
    small_disks: bool = False


SCENARIOS = {
    "cut_link": Scenario(cut_link),  # two nodes from each other; both reach the controller
    "cut_link_all_needed": Scenario(cut_link, min_in_sync=3),  # only the third node can commit
    "cut_from_followers": Scenario(cut_link, nodes=5),  # a leader from both followers; all reach the controller
    "cut_from_controller": Scenario(cut_from_controller),
    "cut_from_distant_controller": Scenario(cut_from_controller, nodes=5),  # the leader still reaches its followers
    "isolated": Scenario(isolate),
    "isolated_controller": Scenario(isolate, strikes_controller=True),
    "one_way": Scenario(one_way),  # the node can call the others, they cannot call it
    "one_way_controller": Scenario(one_way, strikes_controller=True),
    "full_disk": Scenario(full_disk, small_disks=True),
}


# -- the cluster --

def start_cluster(stack: ExitStack, places: list[Place], small_disks: bool, extra: list[str]) -> Cluster:
    root = stack.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-chaos-"))
    os.environ.update(HOME=root, XDG_CONFIG_HOME=os.path.join(root, "config"))
    if small_disks:
        disks = [os.path.join(root, f"disk-{place.host}") for place in places]
        for disk in disks:
            os.mkdir(disk)
            network.run("mount", "-t", "tmpfs", "-o", "size=256m", "pessoa-chaos", disk)
            stack.callback(network.run, "umount", disk)
        places = [replace(place, data=os.path.join(disk, "data")) for place, disk in zip(places, disks)]
        extra = [*extra, "--disk-reserve", "16MiB"]
    cluster = Cluster(root, places, extra)
    stack.callback(cluster.close)
    stack.enter_context(logs_on_failure(cluster))
    until(lambda: sum(node["voter"] for node in info(cluster)["nodes"]) == 3, "three voters")
    return cluster


@contextmanager
def logs_on_failure(cluster: Cluster) -> Iterator[None]:
    try:
        yield
    except Exception as trouble:
        print(f"chaos: {trouble}; the logs follow", file=sys.stderr)
        for node in cluster.nodes:
            print(f"--- the log of node {node.id} ---\n{node.last_words()}", file=sys.stderr)
        for kind in KINDS:
            if os.path.exists(path := os.path.join(cluster.root, f"{kind}.log")):
                with open(path, encoding="utf-8", errors="replace") as log:
                    print(f"--- the log of the client {kind} ---\n{log.read()[-4000:]}", file=sys.stderr)
        raise


def info(cluster: Cluster) -> Any:
    return json.loads(cluster.ask("cluster", "info", "--output", "json")[1])


def create_topic(cluster: Cluster, name: str, min_in_sync: int) -> None:
    status, _, err = cluster.ask("topic", "create", name, "-p", str(len(cluster.nodes)), "-r", "3",
                                 "-c", f"min.insync.replicas={min_in_sync}")
    if status != 0:
        raise Trouble(f"topic create ended with {status}: {err}")


def settled_epochs(cluster: Cluster, topics: list[str], low: Node | None = None) -> dict[str, int]:
    """The leader epoch of each partition, once all replicas are in sync and the preferred ones lead, except a node that is low."""
    epochs: dict[str, int] = {}

    def settled(topic: str) -> bool:
        partitions = cluster.describe(topic)["partitions"]
        epochs.update({f"{topic}-{p['index']}": p["epoch"] for p in partitions})
        return all(len(p["isr"]) == len(p["replicas"]) and (p["leader"] == p["replicas"][0]) != bool(low and low.id == p["replicas"][0])
                   for p in partitions)

    cluster.await_health(topics[0])
    until(lambda: all(settled(topic) for topic in topics), "every partition is in sync and led by its preferred replica")
    return epochs


def choose_roles(cluster: Cluster, scenario: Scenario, topic: str) -> tuple[Roles, int]:
    """And the partition of the topic that the victim leads. Among five nodes, the controller has no replica of it."""
    by_id = {node.id: node for node in cluster.nodes}
    controller = info(cluster)["controller"]
    for p in cluster.describe(topic)["partitions"]:
        if (p["leader"] == controller) == scenario.strikes_controller and (scenario.nodes == 3 or controller not in p["replicas"]):
            followers = [by_id[replica] for replica in p["replicas"] if replica != p["leader"]]
            return Roles(cluster, by_id[controller], by_id[p["leader"]], followers), p["index"]
    raise Trouble(f"no partition of {topic} has the replicas that the scenario needs")


def lost_records(cluster: Cluster, client: SteadyClient) -> int:
    status, out, err = cluster.ask("consume", client.topic, "-e", "-f", "%p %o %v\\n")
    if status != 0:
        raise Trouble(f"reading {client.topic} back ended with {status}: {err}")
    stored = dict(parse(line.encode()) for line in out.splitlines())
    return sum(stored.get(at) != value for at, value in client.acknowledged)


# -- a run --

def play(name: str, kinds: list[str], measure: bool) -> list[str]:
    """Returns what went wrong."""
    scenario = SCENARIOS[name]
    with ExitStack() as stack:
        # Outside measurements the lag limit must not be what ends the wait, and leaderships return at once.
        settings = [] if measure else ["--replica-lag-max", "10m", "--leader-return-delay", "0s"]
        cluster = start_cluster(stack, network.places(scenario.nodes), scenario.small_disks, settings)
        topics = [TOPIC, "steady"]
        for topic in topics:
            create_topic(cluster, topic, scenario.min_in_sync)
        settled_epochs(cluster, topics)
        roles, partition = choose_roles(cluster, scenario, "steady")
        witness = Witness(cluster, TOPIC, rate=200)
        clients = []
        for kind in kinds:
            clients.append(SteadyClient(kind, "steady", partition, roles.victim, cluster.nodes, cluster.root))
            stack.callback(clients[-1].stop)
        for client in clients:
            client.await_progress("before the fault", PATIENCE)
        # Only the fault's changes of leaders are counted; balancing adds its own, before the fault and after it.
        cluster.ask("cluster", "moves", "-w")
        cluster.ask("cluster", "moves", "--pause")
        before = settled_epochs(cluster, [*topics, OFFSETS])

        begin = time.monotonic()
        with scenario.fault(roles):
            for client in clients:
                client.await_progress("while the fault lasts", RESUME_TIMEOUT)
            time.sleep(max(0.0, begin + (20 if measure else 4) - time.monotonic()))
            for client in clients:
                client.await_progress("at the end of the fault", RESUME_TIMEOUT)
            end = time.monotonic()

        after = settled_epochs(cluster, [*topics, OFFSETS], roles.victim if scenario.small_disks else None)
        for client in clients:
            client.await_progress("after the fault", PATIENCE)
            client.stop()
        verdict = judge(witness.finish())
        changes = max(after[key] - before[key] for key in before)
        print(f"chaos: {name}: node {roles.victim.id} for {end - begin:.0f} s, at most {changes} leader changes per partition; {verdict}")
        wrong = verdict.findings + witness.errors + [f"a partition changed its leader {changes} times"] * (changes > 2)
        for client in clients:
            gap, lost = longest_gap(client.acknowledged_at, begin, end), lost_records(cluster, client)
            print(f"chaos: {name}: {client.kind:10} longest time without an acknowledgement {gap:.2f} s, without a commit of its group "
                  f"{longest_gap(client.committed_at, begin, end):.2f} s; {len(client.acknowledged)} acknowledged, {lost} lost")
            wrong += [f"{client.kind}: {lost} acknowledged records are lost"] * (lost > 0)
            wrong += [f"{client.kind}: {gap:.2f} s without an acknowledgement"] * (measure and gap >= GAP_MAX[client.kind])
    return wrong


def lone_survivor() -> list[str]:
    """The other two nodes are dead: the last one refuses writes at once, and serves what is committed."""
    with ExitStack() as stack:
        cluster = start_cluster(stack, network.places(3), False, [])
        cluster.create_topic(TOPIC, 1)
        settled_epochs(cluster, [TOPIC])
        survivor = cluster.leader(TOPIC)
        records = "".join(f"{number}\n" for number in range(100))
        if (written := run_at(survivor, "produce", TOPIC, stdin=records)).returncode != 0:
            raise Trouble(f"produce: {written.stderr}")
        for node in cluster.nodes:
            if node is not survivor:
                node.end(signal.SIGKILL)
        until(lambda: "another node may lead" in run_at(survivor, "produce", TOPIC, "--delivery-timeout", "2s", stdin="late\n").stderr,
              "the survivor refuses a record, and says why")
        read = {"pessoa consume": run_at(survivor, "consume", TOPIC, "-n", "100"),
                "kcat": subprocess.run(["kcat", "-C", "-b", survivor.address(KAFKA), "-t", TOPIC, "-o", "beginning", "-e", "-q"],
                                       capture_output=True, text=True, timeout=PATIENCE, check=False)}
    return [f"{client} read {done.stdout!r}: {done.stderr}" for client, done in read.items() if done.stdout != records]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenario", choices=[*SCENARIOS, "lone_survivor"])
    parser.add_argument("--clients", nargs="+", choices=KINDS, default=["native", "librdkafka"])
    parser.add_argument("--measure", action="store_true")
    options = parser.parse_args()
    if "java" in options.clients and "PESSOA_INTEROP_JAVA" not in os.environ:
        parser.error("the Java client needs PESSOA_INTEROP_JAVA, a folder with its jars; scripts/interop partial sets it")
    if missing := network.enter("net"):
        print(f"chaos: SKIPPED: {missing}")
        return SKIPPED
    try:
        wrong = lone_survivor() if options.scenario == "lone_survivor" else play(options.scenario, options.clients, options.measure)
    except Trouble as trouble:
        wrong = [str(trouble)]
    for line in wrong:
        print(f"chaos: FAILED: {line}", file=sys.stderr)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
