"""The secured cluster of mixed_test.py, and its clients as child processes."""
from __future__ import annotations

import json
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pessoa

import network
import small_disks
from cluster import DIES_WITH_US, PATIENCE, Cluster, Node, Trouble, environment, until
from disks import expect
from mixed_judge import COMPACTED, LEDGER, PLAIN, TRIMMED, Stored
from mixed_load import NEEDS_NEW_PRODUCER, PARTITIONS, PASSWORD, USER
from sites import SITES, counter_at

LIBRARIES = {"native": sys.executable, "librdkafka": "/usr/bin/python3"}
ROLES = ("idempotent", "transactional", "reader", "copier")
WRITTEN = (PLAIN, LEDGER, TRIMMED, COMPACTED)
COPIES = tuple(f"{library}-copy" for library in LIBRARIES)
TOPICS = (*WRITTEN, *COPIES)
ATTEMPT_SECONDS = 5  # for an operation during a fault
NODE_FLAGS = ("--offsets-partitions", str(PARTITIONS), "--upkeep-interval", "1s", "--coordinator-log-records", "300",
              "--replica-lag-max", "3s", "--workers", "2")
SITE_FLAGS = ("--round-trip", "80ms", "--leader-rack", SITES[0], "--metrics-open", "on")
EVICTION = ("-c", "local.retention.ms=1000")  # so soon that the groups, too, read from the bucket after a fault


class Client:
    def __init__(self, library: str, role: str, bootstrap: str, root: Path, rack: str) -> None:
        self.library, self.role, self.bootstrap, self.root, self.rack = library, role, bootstrap, root, rack
        self.name = f"{library}-{role}"
        self.history = root / f"{self.name}.history"
        self.is_transactional = role in ("transactional", "copier")
        self.sessions = 0
        self.process = self.launch()

    def launch(self) -> subprocess.Popen[bytes]:
        self.sessions += 1
        program = Path(__file__).with_name(f"mixed_{self.library}.py")
        with self.history.open("ab") as history, (self.root / f"{self.name}.log").open("ab") as log:
            return subprocess.Popen([*DIES_WITH_US, LIBRARIES[self.library], "-B", str(program), self.role, f"{self.name}-{self.sessions}",
                                     self.bootstrap, str(self.root), self.rack], stdin=subprocess.DEVNULL, stdout=history, stderr=log,
                                    env=environment())

    def supervise(self) -> None:
        """A producer starts again after it was fenced or killed, or has met a known defect of librdkafka."""
        if (status := self.process.poll()) is not None:
            expect(self.is_transactional and status in (NEEDS_NEW_PRODUCER, -signal.SIGALRM, -signal.SIGKILL),
                   f"{self.name} ended with status {status}")
            self.process = self.launch()

    def successes(self) -> int:
        with self.history.open() as lines:
            return sum(line.startswith(("commit ", "read ", "copied ")) for line in lines)

    def finish(self) -> None:
        self.process.terminate()
        until(lambda: self.process.poll() is not None, f"{self.name} finishes its writes")
        expect(self.process.returncode == 0, f"{self.name} ended with status {self.process.returncode}")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class World:
    def __init__(self, root: Path, nodes: int, cleanup: ExitStack, has_sites: bool, has_bucket: bool) -> None:
        self.root, self.has_bucket = root, has_bucket
        self.store = root / "store"  # around the bucket, which a starting node would otherwise create anew in an outage
        self.store.mkdir()
        bucket = ("--bucket", str(self.store / "bucket"), "--bucket-interval", "500ms") if has_bucket else ()
        login = ("--secret-file", str(root / "secret"))
        places = small_disks.mount(str(root), network.places(nodes), cleanup)
        if has_sites:
            places = [replace(place, inside=(*place.inside, "env", f"PESSOA_RACK={SITES[index % len(SITES)]}"))
                      for index, place in enumerate(places)]
        self.cluster = Cluster(str(root), places, [*NODE_FLAGS, *(SITE_FLAGS if has_sites else ()), *bucket, *login])
        cleanup.callback(self.cluster.close)
        self.cluster.login = login
        self.nodes = self.cluster.nodes
        self.clients: list[Client] = []
        self.trimmed: set[Stored] = set()  # what was read of TRIMMED before DeleteRecords could remove it
        self.removable: dict[int, int] = {}  # by partition, the offset up to which that is
        self.prepare()
        for library, rack in zip(LIBRARIES, SITES[1:]):
            bootstrap = self.cluster.bootstrap if library == "native" else self.kafka_bootstrap
            for role in ROLES:
                self.clients.append(Client(library, role, bootstrap, root, rack if has_sites else ""))
                cleanup.callback(self.clients[-1].kill)

    @property
    def kafka_bootstrap(self) -> str:
        return ",".join(node.address(3) for node in self.nodes)

    def at(self, site: str) -> list[Node]:
        return self.nodes[SITES.index(site)::len(SITES)]

    def await_nearby_reads(self) -> None:
        """Each library has a site of its own."""
        def serves(site: str) -> bool:
            return any(counter_at(node.address(2), "pessoa_follower_bytes_out_total") for node in self.at(site))

        self.wait(lambda: all(map(serves, SITES[1:])), "both libraries read from followers")

    def await_eviction(self) -> None:
        def has_evicted(topic: str) -> bool:
            described = json.loads(self.insist("topic", "describe", topic, "--output", "json"))
            return all("localStart" in each for each in described["partitions"])

        self.wait(lambda: all(map(has_evicted, (PLAIN, LEDGER, *COPIES))), "all partitions evict records")

    def prepare(self) -> None:
        for topic in TOPICS:
            compaction = ("-c", "cleanup.policy=compact", "-c", "min.cleanable.dirty.ratio=0.01") if topic == COMPACTED else ()
            self.insist("topic", "create", topic, "-p", str(self.partitions(topic)), "-r", "3", "-c",
                        f"segment.bytes={16384 if compaction else 65536}", *compaction, *(EVICTION if self.has_bucket else ()))
        (self.root / "password").write_text(PASSWORD)
        rights = [word for topic in TOPICS for word in ("--produce", topic, "--consume", topic)]
        (self.root / "app.profile").write_text(self.insist("user", "create", USER, "--password-file", str(self.root / "password"), "--for",
                                                           "profile", *rights, "--group", "*", "--transactional-id", "*"))
        (self.root / "authority.pem").write_text(self.insist("security", "authority"))
        self.settle()

    @staticmethod
    def partitions(topic: str) -> int:
        """The internal topics have at least so many."""
        return 1 if topic == COMPACTED else PARTITIONS

    def watch(self) -> None:
        self.cluster.check_running()
        for client in self.clients:
            client.supervise()

    def wait(self, holds: Callable[[], object], what: str, patience: float = 2 * PATIENCE) -> None:
        deadline = time.monotonic() + patience
        while not holds():
            expect(time.monotonic() < deadline, f"{what}: not within {patience:.0f} s")
            self.watch()
            time.sleep(0.5)

    def idle(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self.wait(lambda: time.monotonic() >= end, "time passes")

    def insist(self, *arguments: str) -> str:
        """The output of a command that must succeed sooner or later."""
        deadline = time.monotonic() + 2 * PATIENCE
        while True:
            status, out, err = self.cluster.ask(*arguments)
            if status == 0:
                return out
            expect(time.monotonic() < deadline, f"pessoa {' '.join(arguments)} still ends with {status}: {out}{err}")
            self.idle(0.5)

    def attempt(self, *arguments: str) -> bool:
        command = [*DIES_WITH_US, "timeout", "-s", "KILL", str(ATTEMPT_SECONDS), *self.cluster.command(*arguments)]
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False, env=environment()).returncode == 0

    def settle(self) -> None:
        """Healthy, without moves, and without the ids of replaced nodes."""
        ids = {node.id for node in self.nodes}
        self.wait(lambda: {node["id"] for node in json.loads(self.insist("cluster", "info", "--output", "json"))["nodes"]} == ids,
                  "replaced nodes are removed")
        self.wait(lambda: not json.loads(self.insist("cluster", "moves", "--output", "json"))["moves"], "all moves end")
        self.insist("cluster", "health")

    def await_progress(self) -> None:
        for client, before in [(client, client.successes()) for client in self.clients]:
            self.wait(lambda: client.successes() > before, f"{client.name} makes progress")  # noqa: B023

    def read(self, topic: str) -> list[Stored]:
        return parse(topic, self.insist("consume", topic, "-e", "-f", "%p %o %v\n"))

    def read_with_librdkafka(self, topic: str) -> list[Stored]:
        settings = ("security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-256", f"sasl.username={USER}", f"sasl.password={PASSWORD}",
                    f"ssl.ca.location={self.root / 'authority.pem'}", "isolation.level=read_committed", "fetch.wait.max.ms=20")
        done = subprocess.run(["kcat", "-C", "-e", "-q", "-b", self.kafka_bootstrap, "-t", topic, "-f", "%p %o %s\n",
                               *(word for setting in settings for word in ("-X", setting))],
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
        if done.returncode != 0:
            raise Trouble(f"kcat ended with {done.returncode}: {done.stderr}")
        return parse(topic, done.stdout)

    def remember_trimmed(self) -> None:
        for record in self.read_with_librdkafka(TRIMMED):
            self.trimmed.add(record)
            self.removable[record.partition] = record.offset + 1

    def trim(self) -> bool:
        """Deletes the records that remember_trimmed() has read."""
        settings = {"request.timeout.ms": 2000, "default.api.timeout.ms": ATTEMPT_SECONDS * 1000}
        try:
            with pessoa.connect(self.cluster.bootstrap, secret_file=self.root / "secret", settings=settings) as cluster:
                for partition, offset in self.removable.items():
                    cluster.admin().delete_records((TRIMMED, partition), offset)
        except pessoa.Error as error:
            print(f"chaos: DeleteRecords failed: {error.code}", flush=True)
            return False
        return bool(self.removable)


def parse(topic: str, lines: str) -> list[Stored]:
    return sorted(Stored(topic, int(partition), int(offset), value) for partition, offset, value in map(str.split, lines.splitlines()))
