"""The choice of tests, on this project's own build. usage: selection_test.py BUILD"""
import os
import subprocess
import sys
import tempfile
import unittest
from collections import defaultdict
from dataclasses import replace
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/tidy"))

from build_graph import reachable  # noqa: E402
from fingerprints import Inputs, definition_of  # noqa: E402
from selection import Change, Project, Suite, list_tests  # noqa: E402
from tree import Tree  # noqa: E402

BUILD = str(Path(sys.argv.pop(1)).resolve())


class Selection(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.project = Project(Tree(str(ROOT)), BUILD)
        cls.inputs = Inputs(cls.project)
        cls.all_tests = list_tests(BUILD, [])
        cls.suite = Suite(cls.project, cls.all_tests)
        cls.tests = {test.name: test for test in cls.all_tests}

    def check(self, path, runs, spares=(), builds=(), leaves=(), is_removed=False):
        self.assertEqual((ROOT / path).exists(), not is_removed, path)
        change = Change(self.suite, [path])
        self.assertEqual(change.doubts, [])
        self.assertEqual([name for name in (*runs, *spares) if change.affects(self.tests[name])], list(runs))
        targets = change.targets([self.tests[name] for name in runs])
        self.assertEqual([name for name in (*builds, *leaves) if name in targets], list(builds))

    def test_a_source_affects_the_tests_that_start_its_program(self):
        self.check("services/connect/connectors/lines.cpp", ["connect.files", "registry.connect", "tidy: layers"],
                   ["chaos: kill", "console.login", "sql.select"],
                   builds=["pessoa-connect", "tests/connect/test_connect", "tests/programs/pessoa+connect/pessoa"],
                   leaves=["tests/actors/test_actors", "tests/simulations/plain_sim"])
        self.check("services/sql/evaluator/casts.cpp", ["sql.select", "console.query", "connect.files", "system.topic"], ["chaos: judge"],
                   builds=["pessoa-streams", "pessoa-console"])
        self.check("tools/console/api/router.cpp", ["console.api", "registry.rest"], ["sql.select", "connect.files"])

    def test_a_library_of_the_node_affects_all_tests_on_nodes(self):
        self.check("protocol/group/classic_members.cpp", ["chaos: kill", "connect.files", "simulations.few_seeds"], ["chaos: judge"],
                   builds=["tests/protocol/test_protocol"], leaves=["tests/client/test_client", "pessoa-streams", "pessoa-sim"])

    def test_a_header_affects_the_sources_that_include_it(self):
        self.check("schema/http/s3_signature.hpp", ["connect.s3", "system.bucket_stores"], builds=["tests/schema/test_s3"],
                   leaves=["tests/protocol/test_protocol"])

    def test_generated_sources_follow_their_inputs(self):
        self.check("tools/console/pages/style.css", ["console.pages"], ["system.topic"], builds=["pessoa-console"])
        self.check("schema/wire/peer.capnp", ["chaos: kill"], builds=["tests/schema/test_wire"])

    def test_a_fixture_passes_its_inputs_on(self):
        self.check("examples/word_count.cpp", ["examples: stream applications"], ["system.topic"], builds=["libpessoa_streams.so"],
                   leaves=["tests/actors/test_actors"])

    def test_python_files_affect_their_importers(self):
        self.check("tests/connect/s3_stand_in.py", ["connect.s3", "system.bucket_stores"], ["system.topic"])
        self.check("python/pessoa/aio.py", ["python.aio", "python.plugin"], ["chaos: kill"])

    def test_a_page_affects_the_tests_that_read_it(self):
        self.check("docs/queues.md", ["system.manual", "tidy: links"], ["connect.files", "system.tutorial", "system.streams"])
        self.check("docs/tutorial.md", ["system.tutorial"])
        self.check("services/connect/README.md", ["tidy: links"], ["connect.files"])

    def test_a_source_affects_the_tests_of_the_bugs_planted_in_it(self):
        self.check("services/connect/connectors/postgres/pgoutput.cpp", ["fuzz: every target has a bug to find"])

    def test_a_module_of_a_package_affects_its_importers(self):
        for module in "ctest", "command", "__init__":  # from release_check import command
            self.check(f"scripts/release_check/{module}.py", ["scripts: release-check"], ["system.topic"])
        self.check("scripts/release_check/stages.py", ["scripts: every"])  # through a script without a suffix

    def test_a_script_affects_the_tests_of_the_scripts_that_use_it(self):
        self.assertIn(str(ROOT / "scripts/wheel"), self.project.dependents[str(ROOT / "scripts/versions.sh")])

    def test_a_removed_file_affects_only_what_used_it(self):
        self.check("tools/console/api/removed.cpp", ["console.api"], ["system.topic"], is_removed=True)
        self.check("kafka/definitions/removed.txt", ["chaos: kill"], ["chaos: judge"], is_removed=True)  # the build globs these
        self.check("python/pessoa/removed.py", ["python.aio"], ["chaos: kill"], is_removed=True)
        self.check("tests/fuzz/corpus/uuid/removed", ["corpus: uuid"], ["chaos: kill"], is_removed=True)
        tree = Tree(str(ROOT))
        removed = ["tests/connect/s3_stand_in.py", "tests/support/temporary_directory.hpp"]
        tree.files = [file for file in tree.files if file.path not in removed]
        tree.by_path = {file.path: file for file in tree.files}
        change = Change(Suite(Project(tree, BUILD), self.all_tests), removed)
        self.assertEqual([change.affects(self.tests[name]) for name in ("connect.s3", "system.topic")], [True, False])
        self.assertIn("tests/persistence/test_persistence", change.targets([]))

    def test_the_graph_has_each_file_that_the_compiler_has_read(self):
        inputs = defaultdict(set)
        for path, dependents in self.project.dependents.items():
            for dependent in dependents:
                inputs[dependent].add(path)
        missed = {}
        records = subprocess.run(["ninja", "-C", BUILD, "-n", "-t", "deps"], capture_output=True, text=True, check=True).stdout
        for record in filter(None, records.split("\n\n")):
            output, *read = (os.path.normpath(os.path.join(BUILD, line.split(": #deps")[0].strip())) for line in record.splitlines())
            ours = {path for path in read if path.startswith(f"{ROOT}/") and "/third_party/" not in path}
            ours -= {path for path in ours if path.startswith(f"{ROOT}/cmake/")}  # a change there affects everything
            if not (unknown := ours - reachable([output], inputs)) or output not in self.project.graph.rules:
                continue
            if all(map(os.path.exists, [output, *ours])) and os.path.getmtime(output) > max(map(os.path.getmtime, ours)):  # not outdated
                missed |= dict.fromkeys(unknown, output)
        self.assertEqual(missed, {})

    def test_a_folders_build_file_affects_its_targets_and_tests(self):
        self.check("tests/sql/CMakeLists.txt", ["sql.select"], ["system.topic"], builds=["tests/sql/test_sql"])

    def test_in_doubt_everything_runs(self):
        unnamed = next(ROOT.glob(".container*")).name  # no test names it
        for path in "cmake/toolchain.cmake", "CMakeLists.txt", "removed/CMakeLists.txt", unnamed:
            with self.subTest(path=path):
                change = Change(self.suite, [path])
                self.assertTrue(all(map(change.affects, self.all_tests)))
                self.assertEqual(change.targets([]), ["short_tier"])

    def used_by(self, name):
        files = self.inputs.of_test(self.tests[name], self.suite)
        return {os.path.relpath(path, BUILD if path.startswith(BUILD + "/") else ROOT) for path in files}

    def test_a_fingerprint_has_the_programs_and_scripts_of_its_test_and_no_others(self):
        used = self.used_by("chaos: upgrade")
        self.assertLessEqual({"tests/programs/pessoa/pessoa", "tests/chaos/upgrade_test.py", "tests/chaos/cluster.py",
                              "scripts/build-release"}, used)
        unused = ("pessoa-connect", "pessoa-sim", ".cpp", "sql_select_test.py", "hacking.md", "lint.py")
        self.assertEqual([path for path in used if path.endswith(unused)], [])
        used = self.used_by("chaos: shop")
        self.assertLessEqual({"pessoa-connect", "python/package/pessoa/aio.py", "examples/shop/pipeline.py"}, used)
        self.assertNotIn("clean", used)  # a target of Ninja beside the programs
        self.assertNotIn("docs/queues.md", self.used_by("interop.kcat"))
        self.assertIn("docs/queues.md", self.used_by("system.manual"))

    def test_a_fingerprint_changes_with_a_file_and_with_the_definition(self):
        inputs, test = Inputs(self.project), self.tests["system.topic"]
        with tempfile.NamedTemporaryFile() as file:
            before = inputs.fingerprint(definition_of(test), {file.name})
            self.assertEqual(inputs.fingerprint(definition_of(test), {file.name}), before)
            self.assertNotEqual(inputs.fingerprint(definition_of(replace(test, command=[*test.command, "-k"])), {file.name}), before)
            file.write(b"changed")
            file.flush()
            self.assertNotEqual(Inputs(self.project).fingerprint(definition_of(test), {file.name}), before)


if __name__ == "__main__":
    unittest.main()
