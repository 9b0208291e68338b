"""The pipeline of examples/shop on clusters that a test can harm, with a steady load on its first database."""
from __future__ import annotations

import signal
import time
from contextlib import ExitStack
from pathlib import Path

import network
import small_disks
from checker import await_exact_results
from cluster import BINARY, Cluster, loopback_places
from clusters import HASTE, Site
from disks import expect
from growth import Samples
from mixed_world import World
from postgres import Postgres
from programs import Service
from shop_parts import SeparateParts

NODE_FLAGS = ("--offsets-partitions", "3", "--coordinator-log-records", "1000", "--replica-lag-max", "3s", "--workers", "2")
# With the defaults, the cache of the objects' headers and the metadata log would take more than the hour to reach their bounds.
SMALL_CACHE = ("--bucket-memory", "16MiB")
SHORT_METADATA_LOG = ("--metadata-snapshot-interval", "256KiB")
ORDER_SECONDS = 0.25


def site_of(cluster: Cluster) -> Site:
    return Site(Path(cluster.root), cluster.bootstrap, ",".join(node.address(3) for node in cluster.nodes),
                [Path(node.data) for node in cluster.nodes], BINARY)


class Shop(World):
    """The faults of mixed_faults.py strike its first cluster."""

    def __init__(self, root: Path, cleanup: ExitStack, old_binary: str | None) -> None:
        self.root, self.cleanup, self.began = root, cleanup, time.monotonic()
        self.store = root / "store"
        self.store.mkdir()
        self.samples = Samples()
        *places, self.spare_place = small_disks.mount(str(root), network.places(4), cleanup)
        self.database = Postgres(root / "postgres", cleanup)
        self.database.trade(100)
        (root / "load.sql").write_text(f"\\o /dev/null\nSELECT trade() \\watch {ORDER_SECONDS}\n")
        self.load = Service([*self.database.psql("shop"), "-f", root / "load.sql"], self.database.variables, root / "load.log")
        cleanup.callback(self.load.stop)

        self.clusters: list[Cluster] = []
        self.cluster = self.start_named_cluster("main", places, old_binary)
        self.nodes = self.cluster.nodes
        self.standby = self.start_named_cluster("standby", loopback_places(1))
        self.move_to(self.cluster)

    def flags(self, name: str) -> list[str]:
        bucket = ("--bucket", str((self.store if name == "main" else self.root / name) / "bucket"), *HASTE, *SMALL_CACHE)
        return [*NODE_FLAGS, *SHORT_METADATA_LOG, "--secret-file", str(self.root / name / "secret"), *bucket]

    def start_named_cluster(self, name: str, places, old_binary: str | None = None) -> Cluster:
        (self.root / name).mkdir()
        cluster = Cluster(str(self.root / name), places, self.flags(name), old_binary or BINARY)
        self.cleanup.callback(cluster.close)
        cluster.login = ("--secret-file", str(self.root / name / "secret"))
        self.clusters.append(cluster)
        return cluster

    def move_to(self, cluster: Cluster) -> None:
        """Starts no worker."""
        self.cluster, self.nodes = cluster, cluster.nodes
        self.pipeline = SeparateParts(site_of(cluster), self.database, self.root / "outbox", self.cleanup)

    def say(self, text: str) -> None:
        print(f"chaos: {time.monotonic() - self.began:6.1f} s: {text}", flush=True)

    def watch(self) -> None:
        for cluster in self.clusters:
            cluster.check_running()
        self.pipeline.check_running()
        self.load.check_running()
        self.database.server.check_running()
        processes = {f"{Path(cluster.root).name} {Path(node.home).name}": node.process
                     for cluster in self.clusters for node in cluster.nodes}
        processes |= {name: worker.process for name, worker in self.pipeline.workers.items()}
        self.samples.take({name: process.pid for name, process in processes.items() if process})

    def stop_workers(self, *names: str) -> None:
        for name in names:
            worker = self.pipeline.workers[name]
            status = worker.stop(signal.SIGTERM)
            expect(status == 0, f"{name} has ended with status {status} after SIGTERM: {worker.printed()[-1000:]}")

    def newest_payment(self) -> int:
        return int(self.database.sql("shop", "SELECT max(id) FROM payments WHERE amount > 0")[0])

    def await_progress(self) -> None:
        payment = self.newest_payment()
        self.wait((self.pipeline.outbox / f"{payment}.txt").exists, f"the mail for payment {payment} is sent")
        self.wait(lambda: self.database.sql("reporting", f"SELECT 1 FROM sales WHERE payment = {payment}"),
                  f"the sale of payment {payment} is in the second database")

    def check(self, *mirrors: Cluster) -> None:
        """The load pauses meanwhile."""
        self.await_progress()
        self.load.stop()
        await_exact_results(self.pipeline, *map(site_of, mirrors))
        self.watch()
        self.say(f"all results are exact, with {self.database.sql('shop', 'SELECT count(*) FROM payments')[0]} payments")
        self.load.start()
