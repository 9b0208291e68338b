"""The secured cluster of mixed_test.py and the destination of its mirror, and their clients as child processes."""
from __future__ import annotations

import json
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pessoa

import journal_modes
import network
import small_disks
from cluster import DIES_WITH_US, PATIENCE, Cluster, Node, Trouble, environment, loopback_places, until
from disks import expect
from mixed_judge import COMPACTED, LEDGER, MIRROR, PLAIN, RESTORED, SOURCE, TRIMMED, Stored
from mixed_load import NEEDS_NEW_PRODUCER, PARTITIONS, PASSWORD, USER
from sites import SITES, counter_at

LIBRARIES = ("native", "librdkafka")
ROLES = ("idempotent", "transactional", "reader", "copier")
WRITTEN = (PLAIN, LEDGER, TRIMMED, COMPACTED)
COPIES = tuple(f"{library}-copy" for library in LIBRARIES)
TOPICS = (*WRITTEN, *COPIES)
ATTEMPT_SECONDS = 5  # for an operation during a fault
NODE_FLAGS = ("--offsets-partitions", str(PARTITIONS), "--upkeep-interval", "1s", "--coordinator-log-records", "300",
              "--replica-lag-max", "3s", "--workers", "2")
SITE_FLAGS = ("--round-trip", "80ms", "--leader-rack", SITES[0], "--metrics-open", "on")
EVICTION = ("-c", "local.retention.ms=1000")  # so soon that the groups, too, read from the bucket after a fault


def kafka_bootstrap(cluster: Cluster) -> str:
    return ",".join(node.address(3) for node in cluster.nodes)


class Client:
    def __init__(self, library: str, role: str, root: Path, rack: str, at_mirror: bool = False) -> None:
        self.library, self.role, self.root, self.rack, self.at_mirror = library, role, root, rack, at_mirror
        self.name = f"{library}-mirror-{role}" if at_mirror else f"{library}-{role}"
        self.history = root / f"{self.name}.history"
        self.is_transactional = role in ("transactional", "copier")
        self.sessions = 0

    def start(self, cluster: Cluster, kind: str) -> None:
        self.bootstrap = cluster.bootstrap if self.library == "native" else kafka_bootstrap(cluster)
        with self.history.open("a") as history:
            print("cluster", kind, file=history)
        self.process = self.launch()

    def launch(self) -> subprocess.Popen[bytes]:
        self.sessions += 1
        program = Path(__file__).with_name(f"mixed_{self.library}.py")
        with self.history.open("ab") as history, (self.root / f"{self.name}.log").open("ab") as log:
            return subprocess.Popen([*DIES_WITH_US, sys.executable, "-B", str(program), self.role, f"{self.name}-{self.sessions}",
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
    def __init__(self, root: Path, nodes: int, cleanup: ExitStack, has_sites: bool, has_bucket: bool, journal_mode: str | None,
                 cpus: int) -> None:
        self.root, self.has_bucket, self.journal_mode, self.cpus = root, has_bucket, journal_mode, cpus
        self.store = root / "store"  # around the bucket, which a starting node would otherwise create anew in an outage
        self.store.mkdir()
        self.cleanup, self.environment = cleanup, environment()
        self.login = ("--secret-file", str(root / "secret"))
        places = small_disks.mount(str(root), network.places(nodes), cleanup, has_ext4=journal_mode is not None)
        if has_sites:
            places = [replace(place, inside=(*place.inside, "env", f"PESSOA_RACK={SITES[index % len(SITES)]}"))
                      for index, place in enumerate(places)]
        self.places, self.site_flags = places, SITE_FLAGS if has_sites else ()
        self.clients: list[Client] = []  # that are running
        self.mirror: subprocess.Popen[bytes] | None = None
        self.mirror_restarts = 0
        self.standby = Cluster(str(root), [])
        cleanup.callback(self.kill_mirror)
        self.start_cluster()
        self.archive = ""
        self.rehearsed: list[list[Stored]] = []  # the topics that rehearsals have restored
        self.trimmed: set[Stored] = set()  # what was read of TRIMMED before DeleteRecords could remove it
        self.removable: dict[int, int] = {}  # by partition, the offset up to which that is
        self.prepare()
        self.all_clients = [Client(library, role, root, rack if has_sites else "")
                            for library, rack in zip(LIBRARIES, SITES[1:]) for role in ROLES]
        self.all_clients += [Client(library, "reader", root, "", at_mirror=True) for library in LIBRARIES]

    def node_flags(self, bucket: str) -> list[str]:
        uploads = ("--bucket", str(self.store / bucket), "--bucket-interval", "500ms") if self.has_bucket else ()
        journal = journal_modes.node_flags(self.journal_mode) if self.journal_mode else ()
        return [*NODE_FLAGS, *self.login, *uploads, *journal, "--cpus", str(self.cpus)]

    def start_cluster(self) -> None:
        self.cluster = Cluster(str(self.root), self.places, [*self.node_flags("bucket"), *self.site_flags])
        self.cleanup.callback(self.cluster.close)
        self.cluster.login = self.login
        self.nodes = self.cluster.nodes

    def start_single_node(self, name: str, bucket: str) -> Cluster:
        """A new cluster with the same secret. No cut and no full disk reaches it, but the outages of the bucket do."""
        shutil.rmtree(self.root / name, ignore_errors=True)
        cluster = Cluster(str(self.root / name), loopback_places(1), self.node_flags(bucket))
        self.cleanup.callback(cluster.close)
        cluster.login = self.login
        return cluster

    def start_work(self, is_restored: bool) -> None:
        """A new mirror, and all clients."""
        self.settle()
        self.removable.clear()  # the new mirror has none of them yet
        if self.has_bucket:
            self.archive = json.loads(self.insist("bucket", "--output", "json"))["archive"]
        self.standby.close()
        self.standby = self.start_single_node("standby", "standby-bucket")
        self.add_user(self.standby)
        self.start_mirror()
        for topic in TOPICS:
            self.insist("topic", "describe", topic, at=self.standby)
            if self.has_bucket:
                self.insist("topic", "alter", topic, *EVICTION, at=self.standby)
        for client in self.all_clients:
            if client.at_mirror:
                client.start(self.standby, MIRROR)
            else:
                client.start(self.cluster, RESTORED if is_restored else SOURCE)
            self.clients.append(client)
            self.cleanup.callback(client.kill)
        self.await_progress()

    def finish(self, *roles: str) -> None:
        for client in [client for client in self.clients if client.role in roles]:
            self.clients.remove(client)
            client.finish()

    def mirror_command(self, *arguments: str) -> list[str]:
        source = ("--from", kafka_bootstrap(self.cluster), "--from-config", str(self.root / "mirror.properties"))
        return [*DIES_WITH_US, *self.standby.command("mirror", *arguments, *source)]

    def start_mirror(self) -> None:
        with (self.root / "mirror.log").open("ab") as log:
            self.mirror_log_start = log.tell()
            self.mirror = subprocess.Popen(self.mirror_command("run"), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                           env=self.environment)

    def kill_mirror(self) -> None:
        if self.mirror is not None:
            self.mirror.kill()
            self.mirror.wait()
        self.mirror = None

    def supervise_mirror(self) -> None:
        """It ends by itself only if a fault meets its start. A service manager would start it again."""
        if self.mirror is not None and (status := self.mirror.poll()) is not None:
            log = (self.root / "mirror.log").read_bytes()[self.mirror_log_start:]
            expect(status > 0 and b"shows the lag" not in log, f"the mirror ended with status {status}")
            self.mirror_restarts += 1
            self.start_mirror()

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
        (self.root / "app.profile").write_text(self.add_user(self.cluster))
        (self.root / "authority.pem").write_text(self.insist("security", "authority"))
        self.insist("user", "create", "mirror", "--password-file", str(self.root / "password"), "--admin")
        (self.root / "mirror.properties").write_text("\n".join(self.kafka_login("mirror")))

    def add_user(self, cluster: Cluster) -> str:
        """Returns its profile, which fits all clusters."""
        rights = [word for topic in TOPICS for word in ("--produce", topic, "--consume", topic)]
        return self.insist("user", "create", USER, "--password-file", str(self.root / "password"), "--for", "profile", *rights,
                           "--group", "*", "--transactional-id", "*", at=cluster)

    def kafka_login(self, user: str) -> list[str]:
        return ["security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-256", f"sasl.username={user}", f"sasl.password={PASSWORD}",
                f"ssl.ca.location={self.root / 'authority.pem'}"]

    @staticmethod
    def partitions(topic: str) -> int:
        """The internal topics have at least so many."""
        return 1 if topic == COMPACTED else PARTITIONS

    def watch(self) -> None:
        self.cluster.check_running()
        self.standby.check_running()
        self.supervise_mirror()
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

    def insist(self, *arguments: str, at: Cluster | None = None) -> str:
        """The output of a command that must succeed sooner or later."""
        deadline = time.monotonic() + 2 * PATIENCE
        while True:
            status, out, err = (at or self.cluster).ask(*arguments)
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

    def read(self, topic: str, at: Cluster | None = None) -> list[Stored]:
        return parse(topic, self.insist("consume", topic, "-e", "-f", "%p %o %v\n", at=at))

    def read_with_librdkafka(self, topic: str, at: Cluster | None = None) -> list[Stored]:
        settings = (*self.kafka_login(USER), "isolation.level=read_committed", "fetch.wait.max.ms=20")
        done = subprocess.run(["kcat", "-C", "-e", "-q", "-b", kafka_bootstrap(at or self.cluster), "-t", topic, "-f", "%p %o %s\n",
                               *(word for setting in settings for word in ("-X", setting))],
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
        if done.returncode != 0:
            raise Trouble(f"kcat ended with {done.returncode}: {done.stderr}")
        return parse(topic, done.stdout)

    def remember_trimmed(self) -> None:
        """Only records that the mirror has copied may be removed, because it would rightly call its copy incomplete."""
        described = json.loads(self.insist("topic", "describe", TRIMMED, "--output", "json", at=self.standby))
        copied = [each["highWatermark"] or 0 for each in described["partitions"]]
        for record in self.read_with_librdkafka(TRIMMED):
            self.trimmed.add(record)
            if record.offset < copied[record.partition]:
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
