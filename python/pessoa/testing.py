"""A real cluster for tests, with faults on command. docs/reference/fault-injection.md lists them.

pessoa.pytest_plugin makes it a fixture.
"""
from __future__ import annotations

import contextlib
import json
import os
import select
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping
from typing import Any

from ._blocking import Cluster, connect
from .types import Error, Settings

_TIMEOUT = 120.0
_VARIABLES = ("PESSOA_BOOTSTRAP", "KAFKA_BOOTSTRAP", "KAFKA_BOOTSTRAP_SERVERS", "PESSOA_HTTP", "PESSOA_DEV")
# The command of `pessoa dev run`. It ends with its stdin, so the cluster goes even if this process is killed.
_KEEPER = "import json, os, sys; print(json.dumps(dict(os.environ)), flush=True); sys.stdin.readline()"


class ClusterError(Exception):
    """The test cluster did not start, or does not recover."""


class Fault:
    """A fault in force. As a context manager it is healed at the end of the block, which fails if the fault never struck."""

    def __init__(self, cluster: DevCluster, status: dict[str, Any]) -> None:
        self._cluster = cluster
        self._id = status["id"]
        self._description = f"{status['do']} on {status['who']}"
        self.nodes: list[int] = status["nodes"]

    @property
    def hits(self) -> int:
        """The dropped acknowledgements, affected disk operations or nodes so far."""
        return int(self._cluster._request(command="status", id=self._id)["fault"]["hits"])

    def heal(self) -> None:
        self._cluster._request(command="heal", id=self._id)

    def __enter__(self) -> Fault:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        __tracebackhide__ = True  # pytest shows the test's own line
        self.heal()
        if kind is None and self.hits == 0:
            raise AssertionError(f"the fault {self._description} never struck: nothing in the block met it")


class DevCluster:
    """The cluster of a `pessoa dev run`, found by the variables that the command sets."""

    def __init__(self, environment: Mapping[str, str]) -> None:
        self.environment = {name: environment[name] for name in _VARIABLES if name in environment}
        self.bootstrap = self.environment["PESSOA_BOOTSTRAP"]
        self.kafka = self.environment["KAFKA_BOOTSTRAP_SERVERS"]
        self._cleanup = contextlib.ExitStack()
        self._connections: list[Cluster] = []

    @classmethod
    def start(cls, nodes: int = 3, *, command: str | None = None) -> DevCluster:
        """Starts a cluster on free ports, which close() or the end of this process removes."""
        command = command or os.environ.get("PESSOA_BIN") or "pessoa"
        program = shutil.which(command)
        if not program:
            raise ClusterError(f"the command {command!r} was not found: install the package pessoa, or put its path into PESSOA_BIN")
        environment = {name: value for name, value in os.environ.items() if not name.startswith("PESSOA_")}
        with contextlib.ExitStack() as cleanup:
            log = cleanup.enter_context(tempfile.TemporaryFile())
            # A session of its own, so that Ctrl-C leaves the cluster to the tests' teardown.
            process = subprocess.Popen([program, "dev", "run", "-n", str(nodes), "--faults", "--", sys.executable, "-I", "-c", _KEEPER],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, env=environment, start_new_session=True)
            cleanup.callback(_stop, process)
            assert process.stdout
            line = process.stdout.readline() if select.select([process.stdout], [], [], _TIMEOUT)[0] else b""
            if not line:
                raise ClusterError(f"'{command} dev run' did not start a cluster:\n"
                                   + os.pread(log.fileno(), 1 << 16, 0).decode(errors="replace"))
            cluster = cls(json.loads(line))
            cluster._cleanup = cleanup.pop_all()
        return cluster

    def connect(self, settings: Settings | None = None) -> Cluster:
        """A new connection, which is closed after the test."""
        self._connections.append(self._connect(settings))
        return self._connections[-1]

    def fault(self, kind: str, target: str | None = None, *, duration: str | float | None = None, **options: str | int | bool) -> Fault:
        """Returns when the fault is in force. It lasts for `duration` ("250ms", or seconds), or until it is healed.

        The options are those of `pessoa dev fault`: to, one_way, delay, free, topic, count.
        """
        request: dict[str, Any] = {**options, "command": "fault", "do": kind}
        if target is not None:
            request["who"] = target
        if duration is not None:
            request["for"] = duration if isinstance(duration, str) else f"{round(duration * 1000)}ms"
        return Fault(self, self._request(**request)["fault"])

    def heal(self) -> None:
        """Ends all faults, and waits until the cluster is healthy."""
        self._request(command="heal")
        deadline = time.monotonic() + _TIMEOUT
        with self._connect() as cluster:
            while not (health := cluster.admin().health()).healthy:
                if time.monotonic() > deadline:
                    raise ClusterError(f"the cluster is not healthy {_TIMEOUT:.0f} s after its last fault: {'; '.join(health.reasons)}")
                time.sleep(0.05)

    @contextlib.contextmanager
    def isolated(self) -> Iterator[None]:
        """After the block: heals the cluster, closes the block's connections, and deletes its topics and its groups without members."""
        with self._connect() as cluster:
            topics = {topic.name for topic in cluster.admin().list_topics()}
            groups = {group.id for group in cluster.admin().list_groups()}
        earlier_connections = len(self._connections)
        try:
            yield
        finally:
            self.heal()
            self._close_connections(keep=earlier_connections)
            with self._connect() as cluster:
                admin = cluster.admin()
                for group in {group.id for group in admin.list_groups()} - groups:
                    with contextlib.suppress(Error):  # a member that is left keeps it
                        admin.delete_group(group)
                for topic in {topic.name for topic in admin.list_topics()} - topics:
                    if not topic.startswith("__"):
                        admin.delete_topic(topic)

    def close(self) -> None:
        with self._cleanup:
            self._close_connections(keep=0)

    def __enter__(self) -> DevCluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _connect(self, settings: Settings | None = None) -> Cluster:
        return connect(self.bootstrap, settings={"security.protocol": "plaintext", "bootstrap.wait.ms": 30_000, **(settings or {})})

    def _close_connections(self, keep: int) -> None:
        while len(self._connections) > keep:
            with contextlib.suppress(Error):  # records that the test's faults have failed
                self._connections.pop().close()

    def _request(self, **request: Any) -> dict[str, Any]:
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(_TIMEOUT)
            try:
                control.connect(self.environment["PESSOA_DEV"])
                control.sendall(json.dumps(request).encode() + b"\n")
                with control.makefile("rb") as lines:
                    answer: dict[str, Any] = json.loads(lines.readline())
            except (OSError, ValueError) as error:
                raise ClusterError(f"'pessoa dev run' does not answer at {self.environment['PESSOA_DEV']}: {error}") from None
        if not answer["ok"]:
            raise Error(answer["code"], answer["error"], "docs/reference/fault-injection.md lists the faults and their targets")
        return answer


def _stop(process: subprocess.Popen[bytes]) -> None:
    try:
        # A line, because a forked child of the tests may keep the pipe open.
        process.communicate(b"\n", timeout=_TIMEOUT)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()
