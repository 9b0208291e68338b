#!/usr/bin/env python3
"""Real nodes in trouble: killed, paused, restarted, cut off, out of disk. One scenario per run; judge.py says what must hold.

PESSOA_CHAOS_SECONDS is the length of a scenario, PESSOA_CHAOS_SEED repeats its choices, PESSOA_CHAOS_NODES is the size of the cluster.
"""
from __future__ import annotations

import glob
import os
import random
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

import network
from cluster import BINARY, PATIENCE, Cluster, Node, Place, Trouble, environment, loopback_places, until
from judge import judge
from witness import Witness

SECONDS = float(os.environ.get("PESSOA_CHAOS_SECONDS", "15"))
NODES = int(os.environ.get("PESSOA_CHAOS_NODES", "3"))
SEED = int(os.environ.get("PESSOA_CHAOS_SEED", str(random.SystemRandom().randrange(1 << 32))))
TOPIC = "chaos"
PROBES = "probes"  # a topic for records that the judge does not know
PARTITIONS = 3
SKIPPED = 77  # for ctest


class Run:
    """What a scenario has at hand."""

    def __init__(self, cluster: Cluster, witness: Witness) -> None:
        self.cluster, self.witness = cluster, witness
        self.random = random.Random(SEED)
        self.end = time.monotonic() + SECONDS
        self.blows = 0

    def goes_on(self) -> bool:
        """Between two blows: the cluster is whole, and records are acknowledged again. At least one blow is struck."""
        self.cluster.await_health(TOPIC)
        self.progress("after the cluster got healthy")
        return self.blows == 0 or time.monotonic() < self.end

    def progress(self, when: str, records: int = 200) -> None:
        before = self.witness.acknowledged()
        until(lambda: self.witness.acknowledged() >= before + records, f"{records} more acknowledged records {when}")

    def say(self, what: str) -> None:
        self.blows += 1
        print(f"chaos: {self.witness.acknowledged():7} acknowledged: {what}", flush=True)

    def victim(self) -> Node:
        """A leader every other time."""
        if self.random.random() < 0.5:
            return self.cluster.leader(TOPIC, self.random.randrange(PARTITIONS))
        return self.random.choice(self.cluster.nodes)

    def survives_one(self) -> bool:
        return len(self.cluster.nodes) >= 3


def kill(run: Run) -> None:
    """kill -9 of one node, and every third time of all at once."""
    while run.goes_on():
        victims = run.cluster.nodes if run.blows % 3 == 2 else [run.victim()]
        run.say(f"kill -9 of {names(victims)}")
        for node in victims:
            assert node.process is not None
            node.process.send_signal(signal.SIGKILL)
        for node in victims:
            node.end(signal.SIGKILL)
        if len(victims) == 1 and run.survives_one():
            run.progress(f"while node {victims[0].id} is dead")
        for node in victims:
            node.launch()
        for node in victims:
            node.await_ready()


def acknowledge_tails(run: Run) -> None:
    """A node that was not awaited cannot know that its tail was never committed. The judge knows."""
    def is_healthy() -> bool:
        status, out, _ = run.cluster.ask("cluster", "health")
        if "may have been committed" in out and "committed records" not in out:
            run.cluster.ask("cluster", "acknowledge")
        return status == 0

    until(is_healthy, "the cluster is healthy with the late node")


def power(run: Run) -> None:
    """All nodes die at once, and find on their return that their machines were started again: without their notes they must think so.
    Every other time two of three are told to go on alone."""
    while run.goes_on():
        run.say("all machines lose their power")
        for node in run.cluster.nodes:
            assert node.process is not None
            node.process.send_signal(signal.SIGKILL)
        for node in run.cluster.nodes:
            node.end(signal.SIGKILL)
            os.remove(os.path.join(node.data, "boot"))
        late = run.random.choice(run.cluster.nodes) if run.survives_one() and run.blows % 2 == 0 else None
        back = [node for node in run.cluster.nodes if node is not late]
        for node in back:
            node.launch()
        for node in back:
            node.await_ready()
        if late is not None:
            status, _, err = run.cluster.ask("cluster", "stop-waiting", "--yes")
            if status != 0:
                raise Trouble(f"pessoa cluster stop-waiting ended with {status}: {err}")
        run.progress(f"after the power loss, with {names(back)}")
        if late is not None:
            late.start()
            acknowledge_tails(run)


def pause(run: Run) -> None:
    """SIGSTOP: a node that is silent, and comes back believing what it believed."""
    while run.goes_on():
        node = run.victim()
        run.say(f"pause of {names([node])}")
        node.pause()
        if run.survives_one():
            run.progress(f"while node {node.id} is paused")
        time.sleep(run.random.uniform(0, 2))
        node.resume()


def roll(run: Run) -> None:
    """Every node is stopped in order and started again, and no client gets an error."""
    while run.goes_on():
        for node in run.cluster.nodes:
            run.say(f"restart of {names([node])}")
            status = node.end(signal.SIGTERM)
            if status != 0:
                raise Trouble(f"node {node.id} ended with {status} after SIGTERM\n{node.last_words()}")
            node.start()
            run.cluster.await_health(TOPIC)
    if run.witness.errors:
        raise Trouble(f"an error reached the producer: {run.witness.errors[0]}")


def cuts(run: Run) -> None:
    """Nodes that do not hear each other, in one direction or both; clients reach all of them."""
    while run.goes_on():
        node = run.victim()
        others = [other for other in run.cluster.nodes if other is not node]
        if run.random.random() < 0.3:
            others = [run.random.choice(others)]
        deaf, mute = run.random.choice([(True, True), (True, False), (False, True)])
        run.say(f"node {node.id} and {names(others)}: " + " and ".join(["receives no heartbeats"] * deaf + ["is not heard"] * mute))
        for other in others:
            if deaf:
                network.drop(node.place, other.place.host)
            if mute:
                network.drop(other.place, node.place.host)
        run.progress("while a node is cut off")
        time.sleep(run.random.uniform(0, 2))
        for each in run.cluster.nodes:
            network.heal(each.place)


def disk(run: Run) -> None:
    """A disk that others fill: writing is refused or goes elsewhere, nothing is lost, and it ends by itself."""
    while run.goes_on():
        node = run.cluster.leader(TOPIC)
        run.say(f"the disk of {names([node])} is full")
        ballast = os.path.join(os.path.dirname(node.data), "ballast")
        room = shutil.disk_usage(os.path.dirname(ballast)).free
        with open(ballast, "wb") as file:
            os.posix_fallocate(file.fileno(), 0, room - (1 << 20))
        until(lambda: "disk_full" in node.complaints(), f"node {node.id} says that its disk is full")
        time.sleep(run.random.uniform(0, 2))
        os.remove(ballast)


def broken_disk(run: Run) -> None:
    """A leader's disk takes no more writes to its logs: others lead, and a restart brings the node back."""
    while run.goes_on():
        node = run.cluster.leader(TOPIC, run.random.randrange(PARTITIONS))
        assert node.process is not None
        topic = run.cluster.describe(TOPIC)["id"]
        logs = [os.path.getsize(log) for log in glob.glob(os.path.join(node.data, "topics", f"{topic}-*", "*.log"))]
        run.say(f"writes to the logs of {names([node])} fail")
        resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (max(logs), resource.RLIM_INFINITY))
        until(lambda: all(p["leader"] != node.id for p in run.cluster.describe(TOPIC)["partitions"]),
              f"other nodes lead what node {node.id} has led")
        run.progress(f"while node {node.id} has a broken disk")
        node.end(signal.SIGTERM)
        node.start()


def hung_disk(run: Run) -> None:
    """The syncs of a node hang while it answers heartbeats. The first victim is the controller, and the clients' first address."""
    run.cluster.create_topic(PROBES, PARTITIONS)
    run.cluster.await_health(PROBES)
    while run.goes_on():
        node = run.victim() if run.blows else run.cluster.nodes[0]
        run.say(f"the disk of {names([node])} hangs")
        switch = hang_file(run.cluster.root, node.place)
        switch.touch()
        began = time.monotonic()
        for partition in range(PARTITIONS):
            command = run.cluster.command("produce", PROBES, "-p", str(partition), "--delivery-timeout", f"{PATIENCE:.0f}s")
            done = subprocess.run(command, input="probe\n", capture_output=True, text=True, check=False, env=environment())
            if done.returncode != 0:
                raise Trouble(f"partition {partition} takes no record while the disk of node {node.id} hangs: {done.stderr}")
        print(f"chaos: every partition took a record within {time.monotonic() - began:.1f} s", flush=True)
        run.progress(f"while the disk of node {node.id} hangs")
        switch.unlink()
        run.cluster.await_health(PROBES)


def fenced_disk(run: Run) -> None:
    """A node whose disk hangs is fenced while one of its partitions is idle. It never stores that, and must still send writers on."""
    run.cluster.create_topic(PROBES, PARTITIONS)
    run.cluster.await_health(PROBES)
    node = run.cluster.leader(PROBES)
    run.say(f"the disk of {names([node])} hangs")
    switch = hang_file(run.cluster.root, node.place)
    switch.touch()
    others = run.cluster.others(node)
    # A metadata record that the node cannot store.
    subprocess.run([BINARY, "topic", "create", "unstored", "-b", others[0].address()], capture_output=True, check=False, env=environment())
    until(lambda: any(f"node {node.id} stores no metadata" in other.log() for other in others), f"node {node.id} is fenced")
    done = subprocess.run([BINARY, "produce", PROBES, "-p", "0", "--delivery-timeout", f"{PATIENCE:.0f}s", "-b", node.address()],
                          input="probe\n", capture_output=True, text=True, check=False, env=environment())
    if done.returncode != 0:
        raise Trouble(f"a client that begins at the fenced node {node.id} gets no acknowledgement: {done.stderr}")
    run.progress(f"while the disk of node {node.id} hangs")
    switch.unlink()
    run.cluster.await_health(PROBES)


def hang_file(root: str, place: Place) -> Path:
    return Path(root, f"hang-{place.port}")


def names(nodes: Sequence[Node]) -> str:
    return ("node " if len(nodes) == 1 else "nodes ") + ", ".join(str(node.id) for node in nodes)


# -- what a scenario needs of the machine --

def on_loopback(_: str) -> tuple[list[Place], list[str]]:
    return loopback_places(NODES), []


def with_failing_writes(_: str) -> tuple[list[Place], list[str]]:
    """A write beyond the limit of a file's size gives an error, and no signal that ends the process."""
    return [replace(place, inside=("env", "--ignore-signal=XFSZ")) for place in loopback_places(NODES)], []


def with_hanging_syncs(root: str) -> tuple[list[Place], list[str]]:
    preload = f"LD_PRELOAD={os.environ.get('PESSOA_SLOW_DISK', Path(BINARY).resolve().parent / 'bench' / 'libslow_disk.so')}"
    places = [replace(place, inside=("env", preload, f"PESSOA_SLOW_HANG_FILE={hang_file(root, place)}"))
              for place in loopback_places(NODES)]
    return places, ["--replica-lag-max", "2s"]


def in_namespaces(_: str) -> tuple[list[Place], list[str]]:
    return network.places(NODES), []


def on_small_disks(root: str) -> tuple[list[Place], list[str]]:
    places = []
    for place in loopback_places(NODES):
        mount = os.path.join(root, f"disk-{place.port}")
        os.mkdir(mount)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256m", "pessoa-chaos", mount], check=True)
        places.append(Place(place.host, place.port, data=os.path.join(mount, "data")))
    return places, ["--disk-reserve", "16MiB"]


Scenario = tuple[Callable[[Run], None], Callable[[str], tuple[list[Place], list[str]]], str]
SCENARIOS: dict[str, Scenario] = {  # what it does, where its nodes live, the namespaces that it needs
    "kill": (kill, on_loopback, ""),
    "power": (power, on_loopback, ""),
    "pause": (pause, on_loopback, ""),
    "roll": (roll, on_loopback, ""),
    "cuts": (cuts, in_namespaces, "net"),
    "disk": (disk, on_small_disks, "mount"),
    "broken_disk": (broken_disk, with_failing_writes, ""),
    "hung_disk": (hung_disk, with_hanging_syncs, ""),
    "fenced_disk": (fenced_disk, with_hanging_syncs, ""),
}


def play(name: str) -> int:
    act, make_places, _ = SCENARIOS[name]
    with tempfile.TemporaryDirectory(prefix="pessoa-chaos-") as root:
        os.environ.update(HOME=root, XDG_CONFIG_HOME=os.path.join(root, "config"))  # what clients remember goes too
        places, extra = make_places(root)
        cluster = Cluster(root, places, extra)
        try:
            cluster.create_topic(TOPIC, PARTITIONS)
            witness = Witness(cluster, TOPIC)
            run = Run(cluster, witness)
            act(run)
            verdict = judge(witness.finish())
        except Exception:
            for node in cluster.nodes:
                print(f"--- the last words of node {node.id} ---\n{node.last_words()}", file=sys.stderr)
            raise
        finally:
            cluster.close()
            for place in places:
                if place.data:
                    subprocess.run(["umount", os.path.dirname(place.data)], check=True)
    print(f"chaos: {name}: {run.blows} blows, {verdict}")
    for error in witness.errors:
        print(f"chaos: a producer ended early: {error}")
    return 1 if verdict.findings else 0


def main() -> int:
    if len(sys.argv) != 2 or sys.argv[1] not in SCENARIOS:
        print(f"usage: chaos_test.py {'|'.join(SCENARIOS)}", file=sys.stderr)
        return 2
    name = sys.argv[1]
    namespaces = SCENARIOS[name][2]
    if namespaces == "net" and NODES < 2:
        print("chaos: SKIPPED: one node has nobody to be cut off from")
        return SKIPPED
    if namespaces and (missing := network.enter(namespaces)):
        print(f"chaos: SKIPPED: {missing}")
        return SKIPPED
    print(f"chaos: {name}, {NODES} nodes, PESSOA_CHAOS_SEED={SEED}, at least {SECONDS:.0f} s", flush=True)
    try:
        return play(name)
    except Trouble as trouble:
        print(f"chaos: FAILED: {trouble}", file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main())
