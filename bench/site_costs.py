"""Three nodes with and without a distance between them, in turn: the median acknowledgement under steady load, and the throughput of one
partition. The client is this build's, next to the leader."""
from __future__ import annotations

import argparse
import json
import statistics
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from cluster import BINARY
from sites import DevCluster, dev_cluster, site_flags

TOPIC = "measured"


@contextmanager
def started(binary: str, round_trip_ms: int) -> Iterator[DevCluster]:
    """Without a distance there are no proxies. An earlier release knows no sites, so all its links are slowed."""
    knows_sites = binary == BINARY
    flags = [] if not round_trip_ms else site_flags(round_trip_ms) if knows_sites else ["--faults"]
    with dev_cluster(["-n", "3", *flags], binary) as cluster:
        if round_trip_ms and not knows_sites:
            cluster.dev("fault", "slow_link", "all", "--to", "all", "--delay", f"{round_trip_ms // 2}ms")
        cluster.create_topic(TOPIC, 1)
        cluster.await_health(TOPIC)
        yield cluster


def produce(cluster: DevCluster, seconds: float, *flags: str) -> Any:
    return json.loads(cluster.must("bench", "produce", "--topic", TOPIC, "--duration", f"{seconds}s", "--output", "json", *flags))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--before", metavar="PESSOA", help="the command of an earlier release, with its libpessoa_faults.so")
    parser.add_argument("--round-trip", type=int, default=80, metavar="MS", choices=range(2, 251, 2))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=5, help="of each load")
    parser.add_argument("--rate", type=int, default=1000, help="of the steady load, in records of 1 KiB a second")
    parser.add_argument("--clients", type=int, default=4, help="that write flat out; each has five batches in flight")
    options = parser.parse_args()
    builds = {"now": BINARY} | ({"before": options.before} if options.before else {})
    latencies: dict[tuple[str, int], list[float]] = defaultdict(list)
    rates: dict[tuple[str, int], list[float]] = defaultdict(list)
    for turn in range(options.rounds):
        for distance in (options.round_trip, 0):
            for name in sorted(builds, reverse=turn % 2 == 1):
                with started(builds[name], distance) as cluster:
                    latency = produce(cluster, options.seconds, "--rate", str(options.rate))["latencyMs"]["p50"]
                    rate = produce(cluster, options.seconds, "--clients", str(options.clients))["megabytesPerSecond"]
                latencies[name, distance].append(latency)
                rates[name, distance].append(rate)
                print(f"round {turn + 1}, {name:6} at {distance:3} ms: acknowledged after {latency:6.1f} ms; {rate:6.1f} MB/s", flush=True)
    for name, distance in rates:
        print(f"median,  {name:6} at {distance:3} ms: acknowledged after {statistics.median(latencies[name, distance]):6.1f} ms; "
              f"{statistics.median(rates[name, distance]):6.1f} MB/s")
    result = f"an acknowledgement takes {statistics.median(latencies['now', options.round_trip]) / options.round_trip:.2f} round trips"
    if options.before:
        far, near = (statistics.median(rates["now", each]) / statistics.median(rates["before", each]) for each in (options.round_trip, 0))
        result += f"; a partition carries {far:.2f} of the earlier release's at {options.round_trip} ms, and {near:.2f} without delay"
    print(result)


if __name__ == "__main__":
    main()
