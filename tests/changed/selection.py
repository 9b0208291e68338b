"""Chooses the programs and the tests that changed files can affect. README.md beside this file has the rules."""
from __future__ import annotations

import json
import os
import subprocess
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from build_graph import BuildGraph, reachable
from readers import module_names, readers_of
from tree import CODE, PUBLIC_INCLUDES, File, Tree

AFFECT_EVERYTHING = ("CMakeLists.txt", "CMakePresets.json", "tests/CMakeLists.txt", "scripts/setup", "scripts/build", "scripts/test",
                     "scripts/short-tier.sh", "requirements.txt", ".python-version")


@dataclass
class Test:
    number: int  # for ctest -I, with the options that listed it
    name: str
    command: list[str]  # empty while its program is not built
    properties: dict[str, Any]
    defined_in: str

    def values(self, name: str) -> list[str]:
        return list(self.properties.get(name, []))


def list_tests(build: str, options: list[str]) -> list[Test]:
    listed = json.loads(subprocess.run(["ctest", "--test-dir", build, "--show-only=json-v1", "--fixture-exclude-any", ".*", *options],
                                       stdout=subprocess.PIPE, check=True).stdout)
    graph = listed["backtraceGraph"]

    def outermost_file(node: int) -> str:
        parent = graph["nodes"][node].get("parent")
        return str(graph["files"][graph["nodes"][node]["file"]]) if parent is None else outermost_file(parent)

    return [Test(number, test["name"], test.get("command", []), {each["name"]: each["value"] for each in test.get("properties", [])},
                 outermost_file(test["backtrace"]) if "backtrace" in test else "")
            for number, test in enumerate(listed["tests"], 1)]


def is_below(path: str, folder: str) -> bool:
    return path == folder or path.startswith(folder + "/")


class Project:
    """The tree and its build, as a graph from each file to those that depend on it."""

    def __init__(self, tree: Tree, build: str) -> None:
        self.tree, self.build, self.graph = tree, build, BuildGraph(build)
        self.readers = readers_of(tree.files)
        self.dependents: dict[str, set[str]] = defaultdict(set)
        self.importers: dict[str, set[str]] = defaultdict(set)
        for output, inputs in self.graph.inputs.items():
            for path in inputs:
                self.dependents[path].add(output)
            if "/CMakeFiles/" in output:
                folder = os.path.relpath(output.split("/CMakeFiles/")[0], build)
                self.dependents[self.absolute(f"{folder}/CMakeLists.txt")].add(output)
        self.add_includes()
        self.add_scripts()

    def add_includes(self) -> None:
        """Also of the sources that are generated or lie outside the tree. An include of a removed header keeps its edge."""
        outside = {path for paths in self.graph.inputs.values() for path in paths
                   if os.path.splitext(path)[1] in CODE and os.path.relpath(path, self.tree.root) not in self.tree.by_path}
        for file in (*self.tree.code, *(File(self.tree.root, path) for path in outside if os.path.isfile(path))):
            for include in file.includes:
                if (generated := f"{self.build}/generated/{include.name}") in self.graph.rules:
                    headers = [generated]
                elif header := self.tree.resolve(file, include):
                    headers = [header]
                else:
                    headers = [root + include.name for root in ("", *PUBLIC_INCLUDES)]
                for header in headers:
                    self.dependents[self.absolute(header)].add(self.absolute(file.path))

    def add_scripts(self) -> None:
        for reader in self.readers:
            for name in reader.modules | {name for name in reader.names if name.endswith(".py")}:
                self.importers[name].add(self.absolute(reader.path))
        for script in self.readers:
            if script.path.endswith(".py"):
                self.dependents[self.absolute(script.path)] |= self.importers_of(script.path)
            elif os.path.splitext(script.path)[1] not in CODE:
                self.dependents[self.absolute(script.path)] |= self.readers_of(script.path)
        for link in Path(self.build, "python/package/pessoa").glob("*"):  # tests have this package on their PYTHONPATH
            self.dependents[str(link.resolve())].add(str(link))

    def importers_of(self, path: str) -> set[str]:
        """With those that run it by its name."""
        return {importer for name in (*module_names(path), os.path.basename(path)) for importer in self.importers[name]}

    def readers_of(self, path: str) -> set[str]:
        return {self.absolute(reader.path) for reader in self.readers if reader.may_read(path)}

    def built_from_neighbours(self, path: str) -> set[str]:
        """What the build makes from files of this kind in this folder. It may find them by a pattern, which a removed one matched."""
        folder, suffix = os.path.dirname(path), os.path.splitext(path)[1]
        neighbours = [each for each in self.tree.by_path if os.path.dirname(each) == folder and os.path.splitext(each)[1] == suffix]
        return {made for each in neighbours for made in self.dependents.get(self.absolute(each), ()) if is_below(made, self.build)}

    def absolute(self, path: str) -> str:
        return os.path.normpath(os.path.join(self.tree.root, path))

    def uses(self, test: Test) -> set[str]:
        """The files and folders that a test's definition names."""
        words = [*test.command, *test.values("REQUIRED_FILES")]
        found = {test.defined_in}
        for variable in test.values("ENVIRONMENT"):
            name, _, value = variable.partition("=")
            if name == "PESSOA_BIN":  # it starts the programs beside it
                found |= {path for path in self.graph.short_tier if os.path.dirname(path) == os.path.dirname(value)}
            else:
                words += [path for path in value.split(":") if name != "PYTHONPATH" or is_below(path, self.build)]
        for word in words:
            if self.tree.root in word:
                found.add(os.path.normpath(word[word.index(self.tree.root):].split("::")[0]))  # pytest's FILE::TEST
        if test.values("REQUIRED_FILES") or "tidy" in test.values("LABELS"):
            found.discard(self.build)
        return found - {""}


class Suite:
    """All tests of a build."""

    def __init__(self, project: Project, tests: list[Test]) -> None:
        self.project = project
        self.fixtures: dict[str, list[Test]] = defaultdict(list)
        for test in tests:
            for name in test.values("FIXTURES_SETUP"):
                self.fixtures[name].append(test)
        self.named = {path for test in tests for path in project.uses(test)} - {project.tree.root}

    def needs(self, test: Test) -> set[str]:
        """With what its fixtures use."""
        setups = [setup for name in test.values("FIXTURES_REQUIRED") for setup in self.fixtures[name]]
        return self.project.uses(test).union(*map(self.needs, setups))


class Change:
    def __init__(self, suite: Suite, changed: list[str] | None) -> None:
        """`changed` is relative to the root of the tree; None means that any file may have changed."""
        self.suite, self.project = suite, suite.project
        self.doubts: list[str] = ["this build tree has not passed yet"] if changed is None else []  # the reasons to run everything
        self.affected = reachable({start for path in changed or () for start in self.starts_of(path)}, self.project.dependents)
        self.affected |= {folder for path in self.affected for folder in self.folders_of(path)}

    def folders_of(self, path: str) -> list[str]:
        parts = path.split("/")
        return ["/".join(parts[:count]) for count in range(self.project.tree.root.count("/") + 1, len(parts))]

    def starts_of(self, path: str) -> set[str]:
        """The file, and those that depend on it in ways that the graph does not have."""
        project, absolute = self.project, self.project.absolute(path)
        starts = project.readers_of(path)
        suffix = os.path.splitext(path)[1]
        is_removed = path not in project.tree.by_path
        users = project.dependents.get(absolute, set())
        if is_removed:
            users = users | project.built_from_neighbours(path) | (project.importers_of(path) if suffix == ".py" else set())
        is_used = bool(users) or any(is_below(absolute, named) for named in self.suite.named)
        test_folder = "/".join(path.split("/")[:2]) + "/CMakeLists.txt"
        if path.startswith(("../", "third_party/")):
            self.doubts.append(f"{path} has changed outside the tree")
        elif suffix == ".md":
            pass
        elif (path in AFFECT_EVERYTHING or path.startswith(("cmake/", ".ci/")) or suffix == ".cmake"
              or (is_removed and path.endswith("CMakeLists.txt"))):
            self.doubts.append(f"{path} is part of the build")
        elif not is_used and path.startswith("tests/") and test_folder in project.tree.by_path:
            starts.add(project.absolute(test_folder))
        # The graph has all includes and imports, and the short tier runs no benchmark.
        elif not is_used and not starts and suffix not in (*CODE, ".py") and not path.startswith("bench/"):
            self.doubts.append(f"nothing is known to use {path}")
        return {absolute, *starts, *users}

    def affects(self, test: Test) -> bool:
        return bool(self.doubts) or not self.affected.isdisjoint(self.suite.needs(test))

    def targets(self, tests: list[Test]) -> list[str]:
        """What to build: all that is affected, and what these tests need."""
        graph = self.project.graph
        if self.doubts or any(not test.command for test in tests):
            return ["short_tier"]
        needed = {path for test in tests for path in self.suite.needs(test) if is_below(path, graph.build)}
        needed |= {link for path in needed for link in self.project.dependents.get(path, ()) if "SYMLINK" in graph.rules.get(link, "")}
        return sorted(os.path.relpath(path, graph.build) for path in graph.short_tier
                      if path in self.affected or any(is_below(path, each) for each in needed))
