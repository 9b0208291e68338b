#!/usr/bin/env python3
"""Runs tests under strace, and names each file that a test opens or starts although a change of it would not select that test.

usage: audit.py BUILD [CTEST OPTION...]

The tests must be built. Exit status: 0 nothing is missed, 1 something is or a test has failed, 2 usage.
"""
from __future__ import annotations

import functools
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tests/tidy"))

from selection import Change, Project, Suite, is_below, list_tests  # noqa: E402
from tree import Tree  # noqa: E402

STRACE = ["strace", "--follow-forks", "--seccomp-bpf", "--successful-only", "--decode-fds=path", "--trace=open,openat,execve"]
_FILE = re.compile(r'execve\("(/[^"]+)"|= \d+<(/[^>]+)>$', re.M)
_COMPILED_MODULE = re.compile(r"__pycache__/(\w+)\..*pyc$")


def traced(command: list[str]) -> tuple[bool, set[str]]:
    """Whether the command has passed, and the files that it has used."""
    with tempfile.NamedTemporaryFile("r") as trace:
        done = subprocess.run([*STRACE, f"--output={trace.name}", *command], stdout=subprocess.DEVNULL, check=False)
        return done.returncode == 0, {os.path.normpath(_COMPILED_MODULE.sub(r"\1.py", started or opened))
                                      for started, opened in _FILE.findall(trace.read())}


def main(build: str, options: list[str]) -> int:
    project = Project(Tree(str(ROOT)), build)
    suite = Suite(project, list_tests(build, []))
    change_of = functools.cache(lambda path: Change(suite, [path]))
    findings = 0
    for test in list_tests(build, options):
        has_passed, files = traced(["ctest", "--test-dir", build, *options, "-I", f"0,0,0,{test.number}"])
        missed = [path for path in sorted(os.path.relpath(each, ROOT) for each in files)
                  if path in project.tree.by_path and not change_of(path).affects(test)]
        missed += [path for path in sorted(files & project.graph.short_tier) if not any(is_below(path, each) for each in suite.needs(test))]
        findings += len(missed) + (not has_passed)
        print(f"{test.name}: {'passed' if has_passed else 'FAILED'}, {len(missed)} missed", *missed, sep="\n  ", flush=True)
    return 1 if findings else 0


if __name__ == "__main__":
    if len(sys.argv) < 2 or not Path(sys.argv[1], "build.ninja").exists():
        print(__doc__, file=sys.stderr)
        sys.exit(2)
    sys.exit(main(os.path.realpath(sys.argv[1]), sys.argv[2:]))
