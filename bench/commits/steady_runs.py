"""What latency.py and commit_cost.py share: their programs, their clusters, and a steady load from either client."""
import argparse
import json
import math
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from servers import HOST, Cluster

BUILDS = Path(__file__).resolve().parents[2] / "build"
RECORD_BYTES = 1000  # as in steady_client.cpp


def positive(kind: Callable[[str], float]) -> Callable[[str], float]:
    def number(text: str) -> float:
        if not 0 < kind(text) < math.inf:
            raise argparse.ArgumentTypeError(f"{text} is not a number above 0")
        return kind(text)
    return number


def argument_parser(name: str, description: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(name, description=description, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=BUILDS / "release", metavar="DIRECTORY",
                        help="the build with the measuring programs and the default pessoa (build/release)")
    return parser


def built(path: Path) -> str:
    if not path.is_file():
        raise RuntimeError(f"{path} is missing; check the path, or run scripts/build pessoa floor steady_client count_allocations")
    return str(path.resolve())


def output_of(*command: object) -> str:
    return subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True, check=True).stdout


def scratch_directory(cleanup: ExitStack) -> Path:
    return Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-bench-")))


def empty_cluster(cleanup: ExitStack) -> Cluster:
    cluster = Cluster(scratch_directory(cleanup) / "nodes")
    cleanup.callback(cluster.stop)
    return cluster


def metric_total(cluster: Cluster, name: str) -> float:
    total = 0.0
    for address in cluster.http_addresses:
        with closing(HTTPConnection(address, timeout=60)) as connection:
            connection.request("GET", "/metrics")
            total += sum(map(float, re.findall(rf"(?m)^{name} (\S+)", connection.getresponse().read().decode())))
    return total


def batches_appended(cluster: Cluster) -> float:
    """Only leaders count them, so each is one replicated commit."""
    return metric_total(cluster, "pessoa_batches_in_total")


def minimal_client(build: Path, cluster: Cluster, topic: str) -> list[str]:
    return [built(build / "bench/steady_client"), f"{HOST}:{cluster.leader_port(topic)}", topic]


def native_client(pessoa: str, cluster: Cluster, topic: str) -> list[str]:
    return [pessoa, "bench", "end-to-end", "-b", cluster.rpc, "--topic", topic, "--record-size", str(RECORD_BYTES), "--output", "json"]


def run_load(client: list[str], rate: int, records: int) -> dict[str, Any]:
    return json.loads(output_of(*client, "--rate", rate, "--records", records))


def run_main(name: str, main: Callable[[ExitStack], int]) -> None:
    """Stops the servers and removes their data also after an error, SIGINT or SIGTERM."""
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    try:
        with ExitStack() as cleanup:
            sys.exit(main(cleanup))
    except (RuntimeError, OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"{name}: {error}")
