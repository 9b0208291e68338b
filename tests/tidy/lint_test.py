#!/usr/bin/env python3
"""lint.py on small trees, with the real clang-tidy and the project's checks."""
import json
import os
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

    def lint(self, status, *arguments, env=None):
        done = subprocess.run([sys.executable, HERE / "lint.py", "--root", self.root, "--build", self.root / "build",
                               "--cache", self.cache, *arguments], capture_output=True, text=True, timeout=60, env=env)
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


class CacheTest(SmallTree):
    """Each case ends with a finding that a clean run before it must not hide."""

    RATIO = "double ratio(number a, number b) { return 2.0 * (a / b); }\n"
    TEMPLATE = "#pragma once\ntemplate <class T> double ratio(T a, T b) { return 2.0 * (a / b); }\n"

    def set_flags(self, flags):
        self.write("build/compile_commands.json", json.dumps([{"command": f"g++ -I{self.root} {flags}"}]))

    def test_a_generated_header_and_its_includes_lint_only_their_includers(self):
        self.set_flags(f"-I{self.root}/build/generated")
        self.write("build/generated/wire.h", '#include "lib/number.hpp"\n')
        self.write("lib/number.hpp", "using number = double;\n")
        self.write("lib/ratio.cpp", '#include "wire.h"\n' + self.RATIO)
        self.lint(0)
        self.write("lib/number.hpp", "using number = int;\n")
        self.assertIn("(1 unchanged", self.lint(1))
        self.write("lib/number.hpp", "using number = double;\n")
        self.write("build/generated/wire.h", "using number = int;\n")
        self.assertIn("(2 unchanged", self.lint(1))

    def test_an_upgraded_library_lints_its_includers(self):
        header = Path(self.enterContext(tempfile.TemporaryDirectory()), "library.h")
        self.set_flags(f"-isystem {header.parent}")
        header.write_text("using number = double;\n")
        self.write("lib/ratio.cpp", "#include <library.h>\n" + self.RATIO)
        self.lint(0)
        header.write_text("using number = int;\n")
        self.assertIn("(1 unchanged", self.lint(1))

    def test_a_macro_of_ours_lints_only_the_files_that_name_it(self):
        self.write("lib/ratio.cpp", "using number = PESSOA_NUMBER;\n" + self.RATIO)
        self.set_flags("-DPESSOA_NUMBER=double")
        self.lint(0)
        self.set_flags("-DPESSOA_NUMBER=int -Dadded_EXPORTS -I/added")
        self.assertIn("(1 unchanged", self.lint(1))

    def test_a_chosen_file_answers_for_the_templates_that_it_instantiates(self):
        self.write("lib/ratio.hpp", self.TEMPLATE)
        self.write("lib/new.cpp", '#include "lib/ratio.hpp"\ndouble half() { return ratio(1, 2); }\n')
        self.assertIn("lib/ratio.hpp:2:", self.lint(1, "--only", "lib/new.cpp"))

    def test_a_header_that_leaves_the_list_of_old_files_lints_its_includers(self):
        self.write("lib/old.hpp", self.TEMPLATE)
        self.write("lib/new.cpp", '#include "lib/old.hpp"\ndouble half() { return ratio(1, 2); }\n')
        self.lint(0)
        self.write("tests/tidy/unlinted.txt", "lib/old.cpp\n")
        self.assertIn("lib/old.hpp:2:", self.lint(1))

    def test_other_checks_lint_all_files(self):
        checks = (self.root / ".clang-tidy").read_text()
        self.write(".clang-tidy", checks.replace("  bugprone-integer-division,\n", ""))
        self.write("lib/new.cpp", faulty("new_source"))
        self.lint(0)
        self.write(".clang-tidy", checks)
        self.lint(1)

    def test_a_file_that_is_edited_during_the_run_is_not_remembered(self):
        self.write("lib/new.cpp", faulty("new_source"))
        self.write("build/bin/clang-tidy-22", f"""#!/bin/sh
            [ "$1" = --version ] || [ -z "$EDIT" ] || : >{self.root}/lib/new.cpp
            exec {shutil.which("clang-tidy-22")} "$@"
            """)
        (self.root / "build/bin/clang-tidy-22").chmod(0o755)
        env = {**os.environ, "PATH": f"{self.root}/build/bin:{os.environ['PATH']}"}
        self.lint(0, env={**env, "EDIT": "1"})
        self.write("lib/new.cpp", faulty("new_source"))
        self.lint(1, env=env)


if __name__ == "__main__":
    unittest.main()
