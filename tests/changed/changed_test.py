"""scripts/test --changed in a small project of its own. Each of its tests passes while its file says "good"."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROJECT = {
    ".gitignore": "/build/\n/third_party/\n",
    "CMakePresets.json": '{"version": 6, "configurePresets": [{"name": "dev", "generator": "Ninja", "binaryDir": "build/dev"}]}',
    "CMakeLists.txt": """cmake_minimum_required(VERSION 4.4)
        project(small NONE)
        enable_testing()
        add_custom_command(OUTPUT checked COMMAND grep good ${CMAKE_SOURCE_DIR}/input && touch checked DEPENDS input)
        add_custom_target(short_tier DEPENDS checked)
        foreach(name a b)
          add_test(NAME ${name} COMMAND sh ${CMAKE_SOURCE_DIR}/judge.sh ${name} ${CMAKE_SOURCE_DIR}/${name}.txt)
        endforeach()
        """,
    "judge.sh": 'echo "$1" >>../ran; [ ! -e ../edit ] || echo good >"$2"; test -x "$2" && grep good "$2"\n',
    "a.txt": "good", "b.txt": "good", "input": "good", "unused.py": "", "lib/low.hpp": "", "lib/user.cpp": '#include "lib/low.hpp"\n',
    "../shared/data/sample": "",
    "scripts/setup": "#!/bin/sh\n",
    "tests/tidy/tidy.py": "",
    "tests/tidy/lint.py": "import sys\nprint('lint.py', *sys.argv[3:], file=open('build/ran', 'a'))\n",
    "../bin/flake8": "#!/bin/sh\n",
    "../bin/mypy": "#!/bin/sh\necho mypy >>build/ran\n",
}


class Changed(unittest.TestCase):
    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.root = self.home / "project"
        for name, text in PROJECT.items():
            self.write(name, text)
        shutil.copytree(ROOT / "tests/changed", self.root / "tests/changed")
        for name in "scripts/test", "scripts/build", "scripts/short-tier.sh", "tests/tidy/tree.py", "tests/scripts/failure_summary.py":
            self.write(name, (ROOT / name).read_text())
        self.git("init", "--initial-branch=main")
        self.commit()

    def write(self, name, text):
        path = Path(os.path.normpath(self.root / name))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments], cwd=self.root, check=True,
                       env={"PATH": os.environ["PATH"], "HOME": self.home}, capture_output=True)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "-m", "change")

    def ran(self, passes, *options):
        self.write("build/ran", "")
        done = subprocess.run([self.root / "scripts/test", *options], capture_output=True, text=True, timeout=120,
                              env={"PATH": f"{self.home}/bin:{os.environ['PATH']}", "HOME": self.home})
        self.assertEqual(done.returncode == 0, passes, done.stdout + done.stderr)
        return sorted((self.root / "build/ran").read_text().splitlines())

    def test_a_commit_hides_no_change_and_a_pass_is_not_repeated(self):
        self.assertEqual(self.ran(True), ["a", "b"])
        self.write("a.txt", "bad")
        self.commit()
        self.write("b.txt", "good too")
        self.assertEqual(self.ran(False, "--changed"), ["a", "b"])
        self.write("a.txt", "good")
        self.assertEqual(self.ran(True, "--changed"), ["b"])
        self.commit()
        self.assertEqual(self.ran(True, "--changed"), [])
        (self.root / "a.txt").chmod(0o644)
        self.assertEqual(self.ran(False, "--changed"), ["a"])

    def test_only_a_run_that_leaves_nothing_out_counts_as_a_pass(self):
        self.write("a.txt", "bad")
        self.commit()
        self.write("b.txt", "good too")
        self.assertEqual(self.ran(True, "--changed", "HEAD"), ["b"])
        self.assertEqual(self.ran(True, "-R", "b"), ["b"])
        self.assertEqual(self.ran(True, "--changed", "-R", "b"), ["b"])
        self.assertEqual(self.ran(False, "--changed"), ["a", "b"])

    def test_a_file_that_is_edited_during_the_run_has_not_passed(self):
        self.write("a.txt", "bad")
        self.write("build/edit", "")
        self.ran(True)
        (self.root / "build/edit").unlink()
        self.write("a.txt", "bad")
        self.assertIn("a", self.ran(False, "--changed"))

    def test_shared_data_and_installations_count(self):
        self.ran(True)
        for path in "../shared/data/sample", "third_party/installed":
            self.write(path, "other")
            self.write("b.txt", f"good with {path}")
            self.assertEqual(self.ran(True, "--changed"), ["a", "b"])

    def test_a_step_of_the_build_that_no_test_needs_runs(self):
        self.write("input", "bad")
        self.ran(False, "--changed", "HEAD")

    def test_the_linters_get_the_includers_of_a_header_and_notice_a_removed_module(self):
        self.write("lib/low.hpp", "int changed;")
        (self.root / "unused.py").unlink()
        self.assertEqual(self.ran(True, "--changed", "HEAD"), ["lint.py --only=lib/low.hpp --only=lib/user.cpp", "mypy"])


if __name__ == "__main__":
    unittest.main()
