#!/usr/bin/env python3
"""Three sites, 80 ms apart, under load: a node catches up on 200 partitions without disturbing others, and a site is cut off.

The catching up is repeated for PESSOA_CHAOS_SECONDS. With that variable every site is cut off in turn, else only the leading one.
PESSOA_CHAOS_NODES is the size of the cluster.
"""
from __future__ import annotations

import copy
import json
import os
import sys
import tempfile
import time

from cluster import Trouble, until
from disks import expect
from judge import judge
from sites import SITES, DevCluster, dev_cluster, site_flags
from witness import Witness

SECONDS = float(os.environ.get("PESSOA_CHAOS_SECONDS", "0"))
NODES = os.environ.get("PESSOA_CHAOS_NODES", "3")
ROUND_TRIP_MS = 80
TOPIC, BACKLOG = "witnessed", "backlog"
PARTITIONS = 200
BACKLOG_MIB = 300 if SECONDS else 80  # more than a link may queue


def epochs(cluster: DevCluster, topic: str) -> list[int]:
    return [partition["epoch"] for partition in cluster.describe(topic)["partitions"]]


def leaders(cluster: DevCluster) -> set[int]:
    status, out, _ = cluster.ask("topic", "describe", TOPIC, "--output", "json")
    return {partition["leader"] for partition in json.loads(out)["partitions"]} if status == 0 else {-1}


def fenced(cluster: DevCluster) -> set[int]:
    return {node["id"] for node in json.loads(cluster.must("cluster", "info", "--output", "json"))["nodes"] if node["state"] != "up"}


def term(cluster: DevCluster) -> int:
    events = map(json.loads, cluster.must("cluster", "events", "--output", "json").splitlines())
    return max((event["epoch"] for event in events if event["kind"] == "controller_elected"), default=0)


def progress(witness: Witness, when: str) -> None:
    before = witness.acknowledged()
    until(lambda: witness.acknowledged() >= before + 200, f"200 more acknowledged records {when}")


def catch_up(cluster: DevCluster) -> None:
    controller = json.loads(cluster.must("cluster", "info", "--output", "json"))["controller"]
    behind = str(max(set(cluster.members) - cluster.at(SITES[0]) - {controller}))
    cluster.create_topic(BACKLOG, PARTITIONS)
    cluster.await_health(BACKLOG)
    before = term(cluster), epochs(cluster, TOPIC), epochs(cluster, BACKLOG)
    cluster.dev("stop", behind)
    cluster.must("bench", "produce", "--topic", BACKLOG, "--records", str(BACKLOG_MIB * 64), "--record-size", "16384",
                 "--partitions-touched", str(PARTITIONS))
    began = time.monotonic()
    cluster.dev("start", behind)
    cluster.await_health(BACKLOG)
    print(f"chaos: node {behind} caught up on {BACKLOG_MIB} MiB in {time.monotonic() - began:.1f} s", flush=True)
    after = term(cluster), epochs(cluster, TOPIC), epochs(cluster, BACKLOG)
    expect(after[0] <= before[0] and after[1:] == before[1:], f"there was an election: term and epochs were {before}, and are {after}")
    expect(cluster.counter("pessoa_peer_link_renewals_total") == 0, f"a link was renewed: {cluster.logged('has a new link')}")
    cluster.must("topic", "delete", BACKLOG, "--yes")


def cut_off(cluster: DevCluster, witness: Witness, site: str) -> None:
    began = time.monotonic()
    cluster.dev("fault", "cut_off", f"site {site}")
    outside = copy.copy(cluster)  # the site itself does not learn of elections
    outside.members = {number: node for number, node in cluster.members.items() if node["rack"] != site}
    until(lambda: fenced(outside) == cluster.at(site), f"the nodes in {site} are fenced")
    until(lambda: leaders(outside) <= set(outside.members), f"the leaders leave {site}")
    progress(witness, f"without {site}")
    healed = time.monotonic()
    cluster.dev("heal")
    cluster.await_health(TOPIC)
    until(lambda: leaders(cluster) == cluster.at(SITES[0]), f"all leaders are in {SITES[0]} again")
    print(f"chaos: {site} cut off: writes went on within {healed - began:.1f} s; whole {time.monotonic() - healed:.1f} s after the heal",
          flush=True)
    progress(witness, f"after {site} has returned")


def play(cluster: DevCluster) -> None:
    cluster.create_topic(TOPIC, 6)
    cluster.await_health(TOPIC)
    expect(leaders(cluster) == cluster.at(SITES[0]), f"the leaders of a new topic are {leaders(cluster)}")
    witness = Witness(cluster, TOPIC, rate=500)
    progress(witness, "at the start")
    end = time.monotonic() + SECONDS
    catch_up(cluster)
    while time.monotonic() < end:
        catch_up(cluster)
    for site in SITES if SECONDS else SITES[:1]:
        cut_off(cluster, witness, site)
    verdict = judge(witness.finish())
    expect(not verdict.findings and not witness.errors, f"{verdict}{witness.errors}")
    cluster.must("cluster", "verify")
    print(f"chaos: sites: passed: {verdict}")


def main() -> int:
    with tempfile.TemporaryDirectory(prefix="pessoa-chaos-") as home:
        os.environ.update(HOME=home, XDG_CONFIG_HOME=home)
        with dev_cluster([*site_flags(ROUND_TRIP_MS), "-n", NODES], PESSOA_LEADER_RETURN_DELAY="10s" if SECONDS else "0s") as cluster:
            try:
                play(cluster)
            except Trouble as trouble:
                print(f"{cluster.logs()}\nchaos: sites: FAILED: {trouble}", file=sys.stderr)
                return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
