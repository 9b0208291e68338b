"""pip builds the Python package from a git URL, in a Debian that has only the tools and packages which the manual names.

pip_test.py ROOT.tar
"""
from __future__ import annotations

import re
import subprocess
import sys
import tomllib
import unittest
from pathlib import Path

import conda
import debian_root
import tree_repository

TREE = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TREE / "tests/system"))

from world import World  # noqa: E402

TAR = sys.argv[1]
PYTHON = "/opt/venv/bin/python"
PROGRAM = """
import pessoa
with pessoa.connect() as cluster:
    cluster.admin().create_topic("first", 1)
    cluster.producer().send("first", "built by pip").result()
    print(*(record.value.decode() for record in cluster.consumer("first").until_end()))
"""


class Pip(World):
    def test_the_tree_is_built_and_reads_its_record(self) -> None:
        debian = debian_root.unpack(TAR)
        [packages] = re.findall(r"^sudo apt-get install (.*)", (TREE / "docs/python.md").read_text().replace("\\\n", " "), re.M)
        subprocess.run(debian.command("apt-get", "install", "-y", "--no-install-recommends", *packages.split()), check=True)
        # Only this machine's pip knows the way to the index. The backend asks for Ninja, which that system lacks.
        requirements = tomllib.loads((TREE / "python/pyproject.toml").read_text())["build-system"]["requires"]
        subprocess.run([sys.executable, "-m", "pip", "download", "--quiet", "--dest", debian.at("opt/wheels"), *requirements, "ninja"],
                       check=True)
        tree_repository.create(debian.at("opt/pessoa.git"))
        path = f"PATH={conda.install_toolchain(debian)}:/usr/bin:/bin"
        debian_root.leave_network()

        debian.ok(path, "python3", "-m", "venv", "/opt/venv")
        subprocess.run(debian.command(path, PYTHON, "-m", "pip", "install", "--no-index", "--find-links", "/opt/wheels",
                                      "git+file:///opt/pessoa.git#subdirectory=python"), check=True)
        self.assertEqual(debian.ok(f"PESSOA_BOOTSTRAP={self.start().rpc}", PYTHON, "-c", PROGRAM), "built by pip\n")


if __name__ == "__main__":
    debian_root.enter()
    unittest.main(argv=[sys.argv[0]], verbosity=2)
