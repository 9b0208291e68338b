"""The build as Ninja knows it: which files are made from which. All paths are absolute."""
from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from pathlib import Path

_STATEMENT = re.compile(r"^build ((?:\$.|[^$:\n])+): (\S+)(.*)$", re.M)
_WORD = re.compile(r"(?:\$.|[^$ ])+")
_UNITY_SOURCE = re.compile(r'^#include "(.+)"$', re.M)


def reachable(starts: Iterable[str], edges: Mapping[str, set[str]]) -> set[str]:
    found = set(starts)
    queue = list(found)
    while queue:
        new = edges.get(queue.pop(), set()) - found
        found |= new
        queue += new
    return found


class BuildGraph:
    def __init__(self, build: str) -> None:
        self.build = build
        self.rules: dict[str, str] = {}  # of each output
        self.inputs: dict[str, set[str]] = defaultdict(set)
        for outputs, rule, inputs in _STATEMENT.findall(Path(build, "build.ninja").read_text()):
            if rule == "RERUN_CMAKE":
                continue
            for output in self.paths_in(outputs):
                self.rules[output] = rule
                self.inputs[output] |= self.paths_in(inputs)
        for batch in {path for paths in self.inputs.values() for path in paths if "/Unity/unity_" in path and path.endswith(".cxx")}:
            self.inputs[batch] |= set(map(os.path.normpath, _UNITY_SOURCE.findall(Path(batch).read_text())))
        self.short_tier = {path for path in reachable([os.path.join(build, "short_tier")], self.inputs)
                           if self.rules.get(path, "phony") != "phony" and "/CMakeFiles/" not in path}

    def paths_in(self, text: str) -> set[str]:
        words = (re.sub(r"\$(.)", r"\1", word.removeprefix("${cmake_ninja_workdir}")) for word in _WORD.findall(text))
        return {os.path.normpath(os.path.join(self.build, word)) for word in words if word not in ("|", "||")}
