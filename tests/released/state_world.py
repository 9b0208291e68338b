"""A world that an earlier release leaves behind, and that today's programs open: see README.md."""
import shutil
import subprocess
from pathlib import Path

from stream_world import StreamWorld

ARCHIVES = Path(__file__).resolve().parent / "states"
KEPT = ("data", "home", "outside")  # the node's, the workers' local state, and what other systems hold


def made_by(*releases):
    """Marks a method make_NAME, which make_states.py runs with the programs of these releases."""
    def mark(method):
        method.releases = releases
        return method
    return mark


class StateWorld(StreamWorld):
    def setUp(self):
        super().setUp()
        self.outside = Path(self.path("outside"))
        self.outside.mkdir()

    def folder_of(self, name):
        return f"{type(self).__name__.lower()}.{name}"

    def keep(self, target):
        self.assertEqual(self.node.end(), 0)
        for name in KEPT:
            shutil.copytree(self.path(name), target / name, ignore=shutil.ignore_patterns("ballast"))  # a megabyte of noise, made again

    def open(self, release, name):
        """Nothing in the state expires, whatever its age."""
        self.node.end()
        shutil.rmtree(self.path("data"))
        subprocess.run(["tar", "-I", "zstd", "-xf", ARCHIVES / f"{release}.tar.zst", "-C", self.root, "--strip-components=1",
                        self.folder_of(name)], check=True)
        self.node = self.start(None, "--upkeep-interval", "1d", "--offsets-retention", "3650d", new=False)
