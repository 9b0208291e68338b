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
from readers import readers_of
from tree import Tree

AFFECT_EVERYTHING = ("CMakeLists.txt", "CMakePresets.json", "tests/CMakeLists.txt", "scripts/setup", "scripts/build", "scripts/test")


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
        for output, inputs in self.graph.inputs.items():
            for path in inputs:
                self.dependents[path].add(output)
            if "/CMakeFiles/" in output:
                folder = os.path.relpath(output.split("/CMakeFiles/")[0], build)
                self.dependents[self.absolute(f"{folder}/CMakeLists.txt")].add(output)
        for file in tree.code:
            for include in file.includes:
                if header := tree.resolve(file, include):
                    self.dependents[self.absolute(header)].add(self.absolute(file.path))
        self.add_python_files()

    def add_python_files(self) -> None:
        by_name = defaultdict(list)
        for file in self.tree.files:
            if file.suffix == ".py":
                by_name[os.path.basename(file.path)].append(self.absolute(file.path))
        for reader in self.readers:
            for name in by_name.keys() & {*reader.names, *(module + ".py" for module in reader.modules)}:
                for path in by_name[name]:
                    self.dependents[path].add(self.absolute(reader.path))
        for link in Path(self.build, "python/package/pessoa").glob("*"):  # tests have this package on their PYTHONPATH
            self.dependents[str(link.resolve())].add(str(link))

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


class Change:
    def __init__(self, project: Project, changed: list[str], all_tests: list[Test]) -> None:
        """`changed` is relative to the root of the tree."""
        self.project = project
        self.doubts: list[str] = []  # the reasons to run everything
        self.fixtures: dict[str, list[Test]] = defaultdict(list)
        for test in all_tests:
            for name in test.values("FIXTURES_SETUP"):
                self.fixtures[name].append(test)
        self.named = {path for test in all_tests for path in project.uses(test)} - {project.tree.root}
        self.affected = reachable({start for path in changed for start in self.starts_of(path)}, project.dependents)
        self.affected |= {folder for path in self.affected for folder in self.folders_of(path)}

    def folders_of(self, path: str) -> list[str]:
        parts = path.split("/")
        return ["/".join(parts[:count]) for count in range(self.project.tree.root.count("/") + 1, len(parts))]

    def starts_of(self, path: str) -> set[str]:
        """The file, and those that depend on it in ways that the graph does not have."""
        project, absolute = self.project, self.project.absolute(path)
        readers = {project.absolute(reader.path) for reader in project.readers if reader.may_read(path)}
        is_used = bool(project.dependents.get(absolute)) or any(is_below(absolute, named) for named in self.named)
        test_folder = "/".join(path.split("/")[:2]) + "/CMakeLists.txt"
        if path.endswith(".md"):
            pass
        elif path in AFFECT_EVERYTHING or path.startswith(("cmake/", ".ci/")) or path.endswith(".cmake"):
            self.doubts.append(f"{path} is part of the build")
        elif path not in project.tree.by_path:
            self.doubts.append(f"{path} was removed")
        elif not is_used and path.startswith("tests/") and test_folder in project.tree.by_path:
            readers.add(project.absolute(test_folder))
        elif not is_used and not readers:
            self.doubts.append(f"nothing is known to use {path}")
        return {absolute, *readers}

    def needs(self, test: Test) -> set[str]:
        """With what its fixtures use."""
        setups = [setup for name in test.values("FIXTURES_REQUIRED") for setup in self.fixtures[name]]
        return self.project.uses(test).union(*map(self.needs, setups))

    def affects(self, test: Test) -> bool:
        return bool(self.doubts) or not self.affected.isdisjoint(self.needs(test))

    def targets(self, tests: list[Test]) -> list[str]:
        """What to build: every affected program, and what these tests need."""
        graph = self.project.graph
        if self.doubts or any(not test.command for test in tests):
            return ["short_tier"]
        needed = {path for test in tests for path in self.needs(test) if is_below(path, graph.build)}
        return sorted(os.path.relpath(path, graph.build) for path in graph.short_tier
                      if (graph.is_linked(path) and path in self.affected) or any(is_below(path, each) for each in needed))
