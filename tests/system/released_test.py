"""What earlier releases left behind goes on: their data opens whole, and programs written for them run unchanged."""
import fcntl
import json
import os
import pathlib
import runpy
import signal
import subprocess
import unittest

from offset_records import read_offsets
from world import BINARY, PATIENCE, World

CHECK = os.environ["PESSOA_RELEASED_CHECK"]
PROGRAMS = [path for path in os.environ["PESSOA_RELEASED_PROGRAMS"].split(":") if path]


class Released(World):
    def ends_well(self, *command):
        ended = subprocess.run(command, capture_output=True, timeout=2 * PATIENCE, text=True, env=self.env)
        self.assertEqual(ended.returncode, 0, ended.stdout + ended.stderr)

    def test_data_opens_whole(self):
        self.ends_well(CHECK, BINARY)

    def test_offsets_of_63af63f_are_read_in_kafkas_format(self):
        release, home = pathlib.Path(CHECK).parent / "63af63f", pathlib.Path(self.root)
        script = runpy.run_path(str(release / "cluster.py"))
        cluster = script["Cluster"](BINARY, home)
        lock = (release / "cluster.py").open()
        self.addCleanup(lock.close)
        fcntl.flock(lock, fcntl.LOCK_EX)  # its nodes have fixed addresses
        self.addCleanup(cluster.end, signal.SIGKILL)
        self.ends_well("tar", "-I", "zstd", "-xf", release / "killed.tar.zst", "-C", home)
        for node in script["NODES"]:
            cluster.start(node)
        cluster.wait()
        wanted = {(name.removeprefix("group "), topic, partition): offset
                  for name, offsets in json.loads((home / "wanted.json").read_text()).items() if name.startswith("group ")
                  for topic, partition, offset in offsets}
        self.assertEqual({name[0] for name in wanted}, {"native", "classic", "placed", "living"})
        read = read_offsets("127.63.63.1:28892")
        self.assertEqual({name: value[0] for name, value in read.items() if value[0] > 0}, wanted)

    def test_programs_run_unchanged(self):
        self.assertTrue(PROGRAMS)
        for program in PROGRAMS:
            with self.subTest(program=os.path.basename(program)):
                self.ends_well(program, self.start(self.path(os.path.basename(program))).rpc)


if __name__ == "__main__":
    unittest.main()
