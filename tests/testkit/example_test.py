"""examples/testkit as a user has it: copied out of the tree, and built against the installed package alone.

example_test.py BUILD COMPILER FLAGS [TEST...]

PESSOA_BUILT_TESTKIT_EXAMPLE names a folder in which it is built already, for the tests that only run it.
"""
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

TREE = os.path.realpath(os.path.join(os.path.dirname(__file__), "..", ".."))
BUILD, COMPILER, FLAGS = sys.argv[1:4]


def run(*words, **variables):
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PESSOA_S")}
    return subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=500,
                          env={**environment, **variables}, check=False)


def succeed(*words, **variables):
    done = run(*words, **variables)
    assert done.returncode == 0, f"{' '.join(words)}: status {done.returncode}\n{done.stdout[-5000:]}"
    return done.stdout


def text_of(*path):
    with open(os.path.join(*path), encoding="utf-8") as file:
        return file.read()


class Example(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if built := os.environ.get("PESSOA_BUILT_TESTKIT_EXAMPLE"):
            cls.programs = built
            return
        work = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.prefix, project, cls.programs = (os.path.join(work, name) for name in ("usr", "billing", "build"))
        shutil.copytree(os.path.join(TREE, "examples", "testkit"), project)
        configure = ["cmake", "-S", project, "-B", cls.programs, "-G", "Ninja", f"-Dpessoa_ROOT={cls.prefix}",
                     f"-DCMAKE_CXX_COMPILER={COMPILER}", f"-DCMAKE_CXX_FLAGS={FLAGS}"]
        succeed("cmake", "--install", BUILD, "--prefix", cls.prefix, "--component", "client")
        cls.without_testkit = run(*configure)
        succeed("cmake", "--install", BUILD, "--prefix", cls.prefix, "--component", "testkit")
        succeed(*configure)
        succeed("cmake", "--build", cls.programs, "-j", "2")

    def test_it_finds_double_billing_with_a_seed_that_repeats_it(self):
        program = os.path.join(self.programs, "billing_test")
        found = run(program, "plain billing", PESSOA_SEEDS="3")
        self.assertNotEqual(found.returncode, 0, found.stdout)
        self.assertNotIn("orders.size()", found.stdout)
        self.assertNotIn("abandoned", found.stdout)
        bills = re.search(r"bills.size\(\) == 500 \)\nwith expansion:\n  (\d+)", found.stdout)
        story = re.search(r"the story of seed.*?alone: PESSOA_SEED=(\d+)\n", found.stdout, re.S)
        self.assertTrue(bills and story, found.stdout)
        self.assertGreater(int(bills[1]), 500)
        self.assertRegex(story[0], r"2.000  node \d, leader of orders/0, is killed\n(.*\n)* +8.000  program billing is killed\n")
        again = run(program, "plain billing", PESSOA_SEED=story[1]).stdout
        self.assertIn(story[0], again)
        self.assertIn(bills[0], again)

    def test_it_passes_with_a_transaction(self):
        passed = succeed(os.path.join(self.programs, "billing_test"), "transactional billing", PESSOA_SEEDS="5")
        self.assertRegex(passed, r"^Filters: .*\n=+\nAll tests passed \(18 assertions")

    def test_the_headers_need_neither_caf_nor_kj(self):
        include = os.path.join(self.prefix, "include")
        headers = glob.glob(os.path.join(include, "pessoa", "testkit", "*.hpp")) + [os.path.join(include, "pessoa", "testkit.hpp")]
        needed = succeed(COMPILER, "-std=c++20", "-M", "-I", include, "-I", os.path.join(include, "pessoa", "words"), "-x", "c++", *headers)
        self.assertIn("testkit/world.hpp", needed)
        self.assertNotRegex(needed, r"/(caf|kj|capnp|leveldb)/")

    def test_cmake_names_the_missing_package(self):
        self.assertNotEqual(self.without_testkit.returncode, 0)
        self.assertIn("pessoa-testkit", self.without_testkit.stdout)

    def test_the_manual_shows_this_file(self):
        self.assertIn(text_of(TREE, "examples", "testkit", "billing_test.cpp"), text_of(TREE, "docs", "testing-your-programs.md"))


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]], verbosity=2)
