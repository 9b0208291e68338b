"""Two nodes of three open the data of the release in PESSOA_EXAMPLE_SOURCES: they serve its records, and take new ones."""
import fcntl
import json
import os
import pathlib
import runpy
import signal
import subprocess
import unittest

from cluster import until
from world import BINARY, PATIENCE, World

RELEASE = pathlib.Path(os.environ["PESSOA_EXAMPLE_SOURCES"])
FIELDS = ("partition", "offset", "timestamp", "key", "value", "headers")


def saved_records(wanted):
    """By topic. Releases before 0.4 saved them as lists."""
    if "topics" not in wanted:
        return {name.removeprefix("topic "): topic[3] for name, topic in wanted.items() if name.startswith("topic ")}
    return {name: [[record[field] for field in FIELDS] for record in wanted[name]] for name in wanted["topics"] if name in wanted}


class MissingNode(World):
    def opens_without(self, archive, missing):
        home = pathlib.Path(self.root)
        cluster = runpy.run_path(str(RELEASE / "cluster.py"))["Cluster"](BINARY, home)
        lock = (RELEASE.parent / "63af63f" / "cluster.py").open()
        self.addCleanup(lock.close)
        fcntl.flock(lock, fcntl.LOCK_EX)  # the nodes of all releases have the same fixed addresses
        self.addCleanup(cluster.end, signal.SIGKILL)
        subprocess.run(["tar", "-I", "zstd", "-xf", RELEASE / archive, "-C", home], check=True, timeout=PATIENCE)
        present = [node for node in (1, 2, 3) if node != missing]
        for node in present:
            cluster.start(node, *getattr(cluster, "bucket", ()))
        until(lambda: all("ready node=" in (home / f"{node}.log").read_text() for node in present), "both nodes are ready")
        cluster.run("cluster", "stop-waiting", "--yes")

        wanted = saved_records(json.loads((home / "wanted.json").read_text()))
        self.assertGreater(sum(map(len, wanted.values())), 100)
        lines = cluster.run("consume", *wanted, "-o", "start", "-e", "-f", "json").splitlines()
        seen = {(record["topic"], record["partition"], record["offset"]): record for record in map(json.loads, lines)}
        for topic, records in wanted.items():
            found = [seen.get((topic, partition, offset), {}) for partition, offset, *_ in records]
            self.assertEqual([[record.get(field) for field in FIELDS] for record in found], records, topic)

        topic = "jobs" if "jobs" in wanted else "orders"
        cluster.run("produce", topic, text="one more\n")
        self.assertIn("one more", cluster.run("consume", topic, "-o", "start", "-e").splitlines())

    def test_after_a_stop(self):
        self.opens_without("stopped.tar.zst", missing=1)

    def test_after_a_kill(self):
        self.opens_without("killed.tar.zst", missing=3)


if __name__ == "__main__":
    unittest.main()
