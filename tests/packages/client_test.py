"""The C++ client in a project that has nothing else of ours, out of a git URL and out of libpessoa-dev; what it builds writes to a node
and reads back.

client_test.py PACKAGES
"""
from __future__ import annotations

import glob
import os
import shutil
import subprocess
import sys
import time
import unittest

import tree_repository

HERE = os.path.dirname(os.path.abspath(__file__))
TREE = os.path.realpath(os.path.join(HERE, "..", ".."))
sys.path.insert(0, os.path.join(TREE, "tests", "system"))

from world import World  # noqa: E402

PACKAGES = sys.argv[1]


def run(*words: str, **options: object) -> str:
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                          **options)  # type: ignore[call-overload]
    assert done.returncode == 0, f"{' '.join(words)}: status {done.returncode}\n{done.stdout[-5000:]}"
    return str(done.stdout)


class Client(World):
    def project(self, name: str, *settings: str) -> str:
        """Builds the project tests/packages/NAME with the examples as its sources; returns the directory of its programs."""
        project = self.path("project")
        shutil.copytree(os.path.join(HERE, name), project)
        for example in ("producer.cpp", "consumer.cpp"):
            shutil.copy(os.path.join(TREE, "examples", example), project)
        build = os.path.join(project, "build")
        began = time.monotonic()
        run("cmake", "-S", project, "-B", build, "-G", "Ninja", *settings)
        log = run("cmake", "--build", build)
        print(f"{name}: configured and built in {time.monotonic() - began:.1f} s", flush=True)
        self.assertNotIn("warning:", log)
        return build

    def write_and_read(self, programs: str) -> None:
        node = self.start()
        self.ok("topic", "create", "first")
        run(os.path.join(programs, "producer"), node.rpc, "first", input="one\ntwo\n")
        self.assertEqual(run(os.path.join(programs, "consumer"), node.rpc, "first"), "one\ntwo\n")

    def test_a_project_that_knows_the_url_builds_the_client_and_nothing_else(self) -> None:
        repository = self.path("pessoa.git")
        tree_repository.create(repository)
        build = self.project("fetched", f"-DPESSOA_URL=file://{repository}")
        for theirs in ("node", "actors", "tests"):
            self.assertFalse(os.path.exists(os.path.join(build, "_deps", "pessoa-build", theirs)), theirs)
        self.write_and_read(build)

    def test_the_package_is_all_that_a_program_needs(self) -> None:
        [package] = glob.glob(os.path.join(PACKAGES, "libpessoa-dev_*.deb"))
        run("dpkg-deb", "-x", package, self.path("system"))
        programs = self.project("../../examples", f"-DCMAKE_PREFIX_PATH={self.path('system', 'usr')}")
        self.write_and_read(programs)
        command = [os.path.join(programs, "word_count"), self.nodes[0].rpc, "first", "counts"]
        self.ok("topic", "create", "counts", "-p", "1")
        with subprocess.Popen(command, env=self.env) as worker:
            try:
                self.assertEqual(sorted(self.ok("consume", "counts", "-n", "2", "-f", "%k=%v ").out.split()), [b"one=1", b"two=1"])
            finally:
                worker.kill()

    def test_the_testkit_package_runs_the_example_that_passes(self) -> None:
        for pattern in ("libpessoa-dev_*.deb", "pessoa-testkit_*.deb"):
            [package] = glob.glob(os.path.join(PACKAGES, pattern))
            run("dpkg-deb", "-x", package, self.path("system"))
        build = self.path("billing")
        run("cmake", "-S", os.path.join(TREE, "examples", "testkit"), "-B", build, "-G", "Ninja",
            f"-DCMAKE_PREFIX_PATH={self.path('system', 'usr')}")
        run("cmake", "--build", build)
        self.assertIn("All tests passed", run(os.path.join(build, "billing_test"), "transactional billing", env={"PESSOA_SEEDS": "2"}))


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0]], verbosity=2)
