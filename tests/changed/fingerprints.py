#!/usr/bin/env python3
"""Builds what tests need, and prints a hash of the programs and files that each one uses. scripts/release-check keeps results under it.

usage: fingerprints.py PRESET tests PATHS [CTEST OPTION...]   for each of ctest's tests; all of them also use PATHS
       fingerprints.py PRESET files PATHS...                  for each argument

PATHS are files and folders from the root of the tree, joined by commas. Each line of the result is `fingerprint HASH NAME`.
Exit status: 0 done, 1 failed, 2 usage.
"""
from __future__ import annotations

import functools
import hashlib
import json
import os
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tests/tidy"))

from readers import Reader, module_names  # noqa: E402
from selection import Project, Suite, Test, is_below, list_tests  # noqa: E402
from tree import File, Tree  # noqa: E402

# ctest lists these too, but they do not change what a test does.
SCHEDULING = {"COST", "PROCESSORS", "RUN_SERIAL", "RESOURCE_LOCK", "LABELS"}


def hash_of(path: str) -> str:
    if not os.path.isfile(path):
        return "missing"
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def opens(reader: Reader, file: File) -> bool:
    """Narrower than may_read(), which would make most results depend on the manual."""
    name = os.path.basename(file.path)
    if file.is_code and not file.path.startswith(("tests/", "examples/")):  # it counts as part of a program
        return False
    if file.suffix == ".md" and name not in reader.names and ".md" not in reader.suffixes:
        return False
    return reader.may_read(file.path)


class Inputs:
    """A program counts by its bytes, so a change of its sources that leaves it as it was changes no hash."""

    def __init__(self, project: Project) -> None:
        self.project, self.root, self.build = project, project.tree.root, project.build
        self.outputs = {path for path, rule in project.graph.rules.items()
                        if rule not in ("phony", "CLEAN", "HELP") and "/CMakeFiles/" not in path and not path.endswith(".a")}
        self.scripts = {project.absolute(reader.path): reader for reader in project.readers if reader.path.endswith(".py")}
        self.modules: dict[str, set[str]] = defaultdict(set)
        for path in self.scripts:
            for name in module_names(path):
                self.modules[name].add(path)
        self.hash_of = functools.cache(hash_of)
        self.opened = functools.cache(self.files_opened_by)

    def files_opened_by(self, script: str) -> set[str]:
        reader = self.scripts[script]
        named = {self.project.absolute(file.path) for file in self.project.tree.files if opens(reader, file)}
        return named.union(*(self.modules[name] for name in reader.modules))

    def built_files(self, path: str) -> set[str]:
        if path == self.build:
            beside = {each for each in self.outputs if os.path.dirname(each) == path}
            return beside | {f"{path}/client.capnp"} | self.built_files(f"{path}/python/package")
        if path == f"{self.build}/python/package":  # CMake links the modules into it
            modules = {str(each) for each in Path(path, "pessoa").glob("*") if each.is_symlink()}
            return modules | {each for each in self.outputs if is_below(each, path)}
        return {path} if path in self.outputs or path.endswith(".capnp") else set()  # tests make the other files

    def files_of(self, paths: Iterable[str]) -> set[str]:
        """With the files that scripts among them import or open."""
        found: set[str] = set()
        for path in paths:
            if is_below(path, self.build):
                found |= self.built_files(path)
            elif is_below(path, self.root):
                relative = os.path.relpath(path, self.root)
                found |= {self.project.absolute(each) for each in self.project.tree.by_path if relative == "." or is_below(each, relative)}
            else:
                found |= {str(each) for each in (Path(path), *Path(path).rglob("*")) if each.is_file() and each.suffix != ".pyc"}
        queue = list(found)
        while queue:
            if (path := queue.pop()) in self.scripts:
                queue += self.opened(path) - found
                found |= self.opened(path)
        return found

    def of_test(self, test: Test, suite: Suite) -> set[str]:
        paths = {path for path in suite.needs(test) if not path.endswith("CMakeLists.txt")}  # its definition counts instead
        if any(variable == f"PESSOA_BIN={self.build}/pessoa" for variable in test.values("ENVIRONMENT")):
            paths.add(self.build)
        return self.files_of(paths)

    def targets(self, files: set[str]) -> list[str]:
        return sorted(os.path.relpath(path, self.build) for path in files & self.outputs)

    def fingerprint(self, definition: str, files: set[str]) -> str:
        lines = [definition.replace(self.root, "")]
        lines += [f"{os.path.relpath(path, self.root)} {self.hash_of(path)}" for path in sorted(files)]
        return hashlib.sha256("\n".join(lines).encode()).hexdigest()


def definition_of(test: Test) -> str:
    return json.dumps([test.name, test.command, {name: value for name, value in test.properties.items() if name not in SCHEDULING}])


def build_targets(preset: str, targets: list[str]) -> None:
    if targets and subprocess.run([ROOT / "scripts/build", "--preset", preset, *targets], check=False).returncode != 0:
        sys.exit(1)


def main(preset: str, kind: str, arguments: list[str]) -> int:
    build_targets(preset, ["build.ninja"])
    project = Project(Tree(str(ROOT)), str(ROOT / "build" / preset))
    inputs = Inputs(project)

    def files_of(paths: str) -> set[str]:
        found: set[str] = set()
        for path in filter(None, paths.split(",")):
            if not (files := inputs.files_of([project.absolute(path)])):
                sys.exit(f"fingerprints: {path} is neither in the tree nor made by the preset {preset}")
            found |= files
        return found

    if kind == "files":
        parts = {paths: (paths, files_of(paths)) for paths in arguments}
    else:
        common, suite = files_of(arguments[0]), Suite(project, list_tests(project.build, []))
        parts = {test.name: (definition_of(test), common | inputs.of_test(test, suite))
                 for test in list_tests(project.build, arguments[1:])}
    build_targets(preset, inputs.targets(set().union(*(files for _, files in parts.values()))))
    for name, (definition, files) in parts.items():
        print("fingerprint", inputs.fingerprint(definition, files), name)
    return 0


if __name__ == "__main__":
    if len(sys.argv) < 4 or sys.argv[2] not in ("tests", "files"):
        print(__doc__, file=sys.stderr)
        sys.exit(2)
    sys.exit(main(sys.argv[1], sys.argv[2], sys.argv[3:]))
