"""The data of the release in PESSOA_EXAMPLE_SOURCES opens whole."""
import fcntl
import json
import os
import pathlib
import runpy
import shutil
import signal
import subprocess
import time
import unittest

from offset_records import read_offsets
from world import BINARY, PATIENCE, World

RELEASE = pathlib.Path(os.environ["PESSOA_EXAMPLE_SOURCES"])


class Released(World):
    def ends_well(self, *command):
        ended = subprocess.run(command, capture_output=True, timeout=5 * PATIENCE, text=True, env=self.env)
        self.assertEqual(ended.returncode, 0, ended.stdout + ended.stderr)
        return ended.stdout

    def test_data_opens_whole(self):
        # The script opens the data of every release in its folder, so it gets a folder with this one alone.
        os.mkdir(self.path("released"))
        os.symlink(RELEASE, self.path("released", RELEASE.name))
        said = self.ends_well(shutil.copy(RELEASE.parent / "check", self.path("released")), BINARY)
        self.assertRegex(said, r"(?m)^[1-9]\d* data dir")
        self.assertNotIn("left out", said)

    def start_killed(self):
        home = pathlib.Path(self.root)
        script = runpy.run_path(str(RELEASE / "cluster.py"))
        cluster = script["Cluster"](BINARY, home)
        lock = (RELEASE.parent / "63af63f" / "cluster.py").open()
        self.addCleanup(lock.close)
        fcntl.flock(lock, fcntl.LOCK_EX)  # its nodes have fixed addresses
        self.addCleanup(cluster.end, signal.SIGKILL)
        self.ends_well("tar", "-I", "zstd", "-xf", RELEASE / "killed.tar.zst", "-C", home)
        for node in script["NODES"]:
            cluster.start(node)
        cluster.wait()
        return cluster

    def test_the_flags_of_ed998e20_go_on_in_sql(self):
        def totals():
            lines = (line.split("\t") for line in cluster.run("consume", "tallies", "--latest").splitlines())
            return {key: json.loads(value) for key, value in lines}

        cluster = self.start_killed()
        statement = "INSERT INTO tallies SELECT _key AS _key, count(*) AS n, sum(cents) AS cents FROM sales GROUP BY _key"
        cluster.run("produce", "sales", "-f", r"%k\t%v\n", text="".join(f'k{i % 10}\t{{"cents":0.1}}\n' for i in range(30)))
        worker = self.enterContext(subprocess.Popen([BINARY, "sql", "--name", "tally", "--state-dir", self.path("state"), statement],
                                                    env=cluster.env))
        self.addCleanup(worker.kill)
        expected = {f"k{i}": {"n": 103, "cents": 200.3} for i in range(10)}
        deadline = time.monotonic() + PATIENCE
        while totals() != expected and worker.poll() is None and time.monotonic() < deadline:
            time.sleep(0.2)
        self.assertEqual(totals(), expected)

    def test_offsets_of_63af63f_are_read_in_kafkas_format(self):
        home = self.start_killed().home
        wanted = {(name.removeprefix("group "), topic, partition): offset
                  for name, offsets in json.loads((home / "wanted.json").read_text()).items() if name.startswith("group ")
                  for topic, partition, offset in offsets}
        self.assertEqual({name[0] for name in wanted}, {"native", "classic", "placed", "living"})
        read = read_offsets("127.63.63.1:28892")
        self.assertEqual({name: value[0] for name, value in read.items() if value[0] > 0}, wanted)


if __name__ == "__main__":
    unittest.main()
