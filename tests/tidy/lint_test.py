#!/usr/bin/env python3
"""lint.py on small trees, with the real clang-tidy and the project's checks."""
import json
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent


def clean(name):
    return f"inline double {name}(int a) {{ return 2.0 * a; }}\n"


def faulty(name):
    return f"inline double {name}(int a, int b) {{ return 2.0 * (a / b); }}\n"


class SmallTree(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        self.cache = self.root / "build/cache"
        shutil.copy(HERE.parents[1] / ".clang-tidy", self.root)
        self.write("tests/tidy/unlinted.txt", "lib/old.hpp\nlib/old.cpp\n")
        self.write("lib/old.hpp", "#pragma once\n" + faulty("old_header"))
        self.write("lib/old.cpp", faulty("old_source"))
        self.write("lib/new.cpp", '#include "lib/old.hpp"\n' + clean("new_source"))
        # As in a unity build with g++'s precompiled headers: no source has a command of its own.
        command = f"g++ -I{self.root} -DANSWER=42 -Winvalid-pch -include cmake_pch.hxx -c unity_0_cxx.cxx"
        self.write("build/compile_commands.json", json.dumps([{"command": command, "file": "unity_0_cxx.cxx"}]))

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def lint(self, status, *arguments):
        done = subprocess.run([sys.executable, HERE / "lint.py", "--root", self.root, "--build", self.root / "build",
                               "--cache", self.cache, *arguments], capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr


class LintTest(SmallTree):
    def test_findings_in_old_files_pass_even_when_a_new_file_includes_them(self):
        self.assertIn("0 findings in 1 files", self.lint(0))

    def test_an_old_file_is_linted_when_it_is_named(self):
        self.assertIn("lib/old.cpp:1:", self.lint(1, self.root / "lib/old.cpp"))

    def test_a_finding_in_a_new_header_fails_though_no_new_source_includes_it(self):
        self.write("lib/new.hpp", "#pragma once\n" + faulty("new_header"))
        output = self.lint(1)
        self.assertRegex(output, r"lib/new.hpp:2:.*bugprone-integer-division")
        self.assertNotIn("old.hpp", output)

    def test_only_the_named_files_are_linted(self):
        self.write("lib/a.cpp", faulty("a"))
        self.assertIn("0 findings in 1 files", self.lint(0, "--only", "lib/new.cpp", "--only", "lib/old.cpp"))
        self.lint(1, "--only", "lib/a.cpp")

    def test_another_work_tree_uses_the_same_cache(self):
        self.lint(0)
        cache = self.cache
        self.setUp()
        self.cache = cache
        self.assertIn("(1 unchanged since a clean run)", self.lint(0))

    def test_a_finding_in_a_new_test_fails(self):
        self.write("tests/new_test.cpp", "static_assert(ANSWER == 42);\n" + faulty("new_test"))
        self.assertRegex(self.lint(1), r"tests/new_test.cpp:2:.*bugprone-integer-division[\s\S]* 1 findings")

    def test_files_with_the_same_local_names_are_all_linted(self):
        for name in "abc":
            self.write(f"lib/{name}.cpp", "namespace {\n" + clean("helper") + "}\n")
        self.lint(0)
        for name in "abc":
            self.write(f"lib/{name}.cpp", "namespace {\n" + faulty("helper") + "}\n")
        output = self.lint(1)
        self.assertIn("3 findings", output)
        self.assertNotIn("redefinition", output)

    def test_a_file_that_does_not_compile_fails_and_hides_no_other(self):
        self.write("lib/a.cpp", '#include "lib/missing.hpp"\n')
        self.write("lib/b.cpp", faulty("b"))
        output = self.lint(1)
        self.assertIn("'lib/missing.hpp' file not found", output)
        self.assertIn("lib/b.cpp:1:", output)

    def test_a_clean_file_is_cached_until_a_header_of_it_changes(self):
        self.write("lib/old.hpp", "#pragma once\nusing number = double;\n")
        self.write("lib/new.cpp", '#include "lib/old.hpp"\ndouble ratio(number a, number b) { return 2.0 * (a / b); }\n')
        self.assertIn("(0 unchanged", self.lint(0))
        self.assertIn("(1 unchanged", self.lint(0))
        self.write("lib/old.hpp", "#pragma once\nusing number = int;\n")
        self.lint(1)
        self.lint(1)

    def test_a_broken_configuration_fails(self):
        self.write(".clang-tidy", "Checks: '-*'\n")
        self.assertIn("clang-tidy failed on lib/new.cpp", self.lint(1))


class RecordTest(SmallTree):
    def setUp(self):
        super().setUp()
        self.write(".gitignore", "build\n")
        self.write("lib/number.hpp", "#pragma once\nusing number = double;\n")
        self.write("lib/middle.hpp", '#pragma once\n#include "lib/number.hpp"\n')
        self.write("lib/ratio.cpp", '#include "lib/middle.hpp"\ndouble ratio(number a, number b) { return 2.0 * (a / b); }\n')
        self.git("init", "--quiet")
        self.commit()
        self.assertIn("0 findings in 4 files", self.lint(0, "--record"))
        self.commit()
        self.record = self.root / "tests/tidy/linted_commit.txt"

    def git(self, *arguments):
        subprocess.run(["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false",
                        *arguments], check=True)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--quiet", "--message", "change")

    def test_an_unchanged_tree_lints_nothing_unless_all_is_asked_for(self):
        self.assertIn("in 0 files", self.lint(0))
        self.assertIn("in 4 files", self.lint(0, "--all"))

    def test_a_fault_in_a_changed_or_new_file_fails_before_and_after_its_commit(self):
        for path in "lib/new.cpp", "lib/middle.hpp", "lib/added.cpp":
            with self.subTest(path=path):
                self.setUp()
                with (self.root / path).open("a") as file:
                    file.write(faulty("planted"))
                self.assertRegex(self.lint(1), path + ":.*bugprone-integer-division")
                self.commit()
                self.lint(1)

    def test_a_changed_header_lints_its_indirect_includers_and_no_other_file(self):
        self.write("lib/number.hpp", "#pragma once\nusing number = int;\n")
        self.assertRegex(self.lint(1), r"lib/ratio.cpp:2:[\s\S]* 1 findings in 3 files")

    def test_a_changed_schema_lints_the_includers_of_its_generated_header(self):
        self.write("lib/wire.capnp", "")
        self.write("build/lib/wire.capnp.h", "")
        self.write("build/compile_commands.json", json.dumps([{"command": f"g++ -I{self.root} -I{self.root}/build"}]))
        self.write("lib/codec.cpp", '#include "lib/wire.capnp.h"\n')
        self.commit()
        self.lint(0, "--record")
        self.write("lib/wire.capnp", "# changed\n")
        self.assertIn("in 1 files", self.lint(0))

    def test_a_file_that_leaves_the_list_of_old_files_is_linted(self):
        self.write("tests/tidy/unlinted.txt", "lib/old.hpp\n")
        self.assertIn("lib/old.cpp:1:", self.lint(1))

    def test_all_files_are_linted_without_the_recorded_commit(self):
        for text in "0" * 40, "HEAD", "":
            self.record.write_text(text + "\n")
            self.assertIn("in 4 files", self.lint(0))

    def test_all_files_are_linted_with_other_checks(self):
        self.write(".clang-tidy", (self.root / ".clang-tidy").read_text() + "# changed\n")
        self.assertIn("in 4 files", self.lint(0))

    def test_the_record_moves_only_to_a_clean_commit(self):
        before = self.record.read_text()
        self.write("lib/a.cpp", faulty("a"))
        self.commit()
        self.lint(1, "--record")
        self.write("lib/a.cpp", clean("a"))
        self.assertIn("commit the changes", self.lint(2, "--record"))
        self.assertEqual(self.record.read_text(), before)
        self.commit()
        self.lint(0, "--record")
        self.assertIn("in 0 files", self.lint(0))


if __name__ == "__main__":
    unittest.main()
