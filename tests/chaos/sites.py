"""A cluster of `pessoa dev run`, whose proxies give it a distance between sites."""
from __future__ import annotations

import json
import os
import subprocess
import tempfile
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from cluster import BINARY, DIES_WITH_US, PATIENCE, Cluster, Trouble, environment

SITES = ("east", "west", "north")


def site_flags(round_trip_ms: int) -> list[str]:
    """The first site leads."""
    return ["--sites", ",".join(SITES), "--round-trip", f"{round_trip_ms}ms", "--leader-rack", SITES[0]]


class DevCluster(Cluster):
    """Its nodes belong to `dev run`, so they are named by their ids."""

    def __init__(self, root: str, binary: str, control: str) -> None:
        super().__init__(root, [])
        self.binary, self.control = binary, control
        self.members: dict[int, Any] = {node["id"]: node for node in self.dev("status")["nodes"]}

    @property
    def bootstrap(self) -> str:
        return ",".join(node["rpc"] for node in self.members.values())

    def dev(self, *arguments: str) -> Any:
        done = subprocess.run([self.binary, "dev", *arguments, "--output", "json"], capture_output=True, text=True, timeout=2 * PATIENCE,
                              check=False, env={**environment(), "PESSOA_DEV": self.control})
        if done.returncode != 0:
            raise Trouble(f"dev {' '.join(arguments)} ended with {done.returncode}: {done.stderr}")
        return json.loads(done.stdout)

    def must(self, *arguments: str) -> str:
        status, out, err = self.ask(*arguments)
        if status != 0:
            raise Trouble(f"{' '.join(arguments)} ended with {status}: {out}{err}")
        return out

    def create_topic(self, name: str, partitions: int) -> None:
        self.must("topic", "create", name, "-p", str(partitions))

    def at(self, site: str) -> set[int]:
        return {number for number, node in self.members.items() if node["rack"] == site}

    def counter(self, name: str) -> float:
        """The sum over all nodes."""
        return sum(counter_at(node["http"], name) for node in self.members.values())

    def log_of(self, number: int) -> str:
        with open(os.path.join(os.path.dirname(self.members[number]["data"]), "log"), errors="replace", encoding="utf-8") as log:
            return log.read()

    def logs(self) -> str:
        """The end of each node's log."""
        return "".join(f"--- node {number} ---\n{self.log_of(number)[-4000:]}" for number in self.members)

    def logged(self, text: str) -> list[str]:
        """The lines of all nodes that contain it."""
        return [f"node {number}: {line}" for number in self.members for line in self.log_of(number).splitlines() if text in line]


def counter_at(address: str, name: str) -> float:
    with urllib.request.urlopen(f"http://{address}/metrics", timeout=PATIENCE) as page:
        return sum(float(line.split()[-1]) for line in page.read().decode().splitlines() if line.startswith((name + " ", name + "{")))


@contextmanager
def dev_cluster(flags: Sequence[str], binary: str = BINARY, **variables: str) -> Iterator[DevCluster]:
    """`variables` reach the nodes, as their settings."""
    with tempfile.TemporaryDirectory(prefix="pessoa-sites-") as root:
        command = [*DIES_WITH_US, binary, "dev", "run", *flags, "--", "sh", "-c", 'echo "$PESSOA_DEV"; cat']
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                              env={**environment(), **variables, "HOME": root, "TMPDIR": root}) as run:
            assert run.stdout is not None
            if not (control := run.stdout.readline().strip()):
                raise Trouble(f"dev run {' '.join(flags)} did not start")
            yield DevCluster(root, binary, control)
