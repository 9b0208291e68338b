#!/usr/bin/env python3
"""The steps of `scripts/test --changed`, in build/PRESET.

usage: changed.py PRESET start                               notes the files as they are now
       changed.py PRESET build BASE LIST [CTEST OPTION...]   builds what the change affects, and writes its tests to LIST, for ctest -I
       changed.py PRESET lint                                runs the linters on the files that `build` has chosen
       changed.py PRESET pass                                notes that the short tier passes with the files of `start`

BASE is a commit, or `default` for the last pass. LIST is empty if no test is affected. Exit status: 0 done, 1 failed, 2 usage.
"""
from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PRESET = "".join(sys.argv[1:2])
BUILD = str(ROOT / "build" / PRESET)
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tests/tidy"))

from passed_files import PassedFiles  # noqa: E402
from selection import Change, Project, Suite, list_tests  # noqa: E402
from tree import CODE, Tree  # noqa: E402

LINTER_SETTINGS = (".clang-format", ".clang-tidy", ".flake8", "mypy.ini", "tests/tidy/")
LINT_COMMANDS = Path(BUILD, "changed_lint.json")
PASSED = PassedFiles(ROOT, Path(BUILD))


def git(*arguments: str) -> set[str]:
    done = subprocess.run(["git", *arguments], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        print("test: git cannot compare the tree with that commit. Name another one, or none.", file=sys.stderr)
        sys.exit(2)
    return set(done.stdout.split("\0")) - {""}


def changed_since(commit: str) -> list[str]:
    return sorted(git("diff", "-z", "--name-only", "--no-renames", "--relative", f"{commit}^{{commit}}", "--")
                  | git("ls-files", "-z", "--others", "--exclude-standard"))


def build_targets(targets: list[str]) -> None:
    if targets and subprocess.run([ROOT / "scripts/build", "--preset", PRESET, *targets], check=False).returncode != 0:
        sys.exit(1)


def lint_commands(change: Change, changed: list[str]) -> list[list[str]]:
    def present(*suffixes: str) -> list[str]:
        return [path for path in changed if os.path.splitext(path)[1] in suffixes and (ROOT / path).is_file()]

    commands = []
    if code := present(*CODE):
        commands.append([sys.executable, "tests/tidy/tidy.py", *(f"--only={path}" for path in code), "format"])
    if code := [file.path for file in change.project.tree.code if change.project.absolute(file.path) in change.affected]:
        commands.append([sys.executable, "tests/tidy/lint.py", "--build", BUILD, *(f"--only={path}" for path in code)])
    if python := present(".py", ".pyi"):
        commands.append(["flake8", *python])
    if any(path.endswith((".py", ".pyi")) for path in changed):
        commands.append(["mypy", "--cache-dir", f"{BUILD}/mypy"])  # its cache knows what has changed
    return commands


def build(base: str, list_file: Path, options: list[str]) -> int:
    list_file.parent.mkdir(parents=True, exist_ok=True)
    list_file.write_text("")
    LINT_COMMANDS.write_text("[]")
    changed, since = (PASSED.changed(), "the last pass") if base == "default" else (changed_since(base), base)
    if changed is not None:
        print(f"test: {len(changed)} {'file differs' if len(changed) == 1 else 'files differ'} from {since}", flush=True)
    if changed == [] and base == "default":
        return 0
    if changed == []:
        print("test: nothing was tested. Name the commit before your change, as in --changed HEAD~1.", file=sys.stderr)
        return 2
    build_targets(["build.ninja"])
    project = Project(Tree(str(ROOT)), BUILD)
    # The cases of a unit test are known only once its program is built.
    change = Change(Suite(project, list_tests(BUILD, [])), changed)
    for reason in change.doubts[:3]:
        print(f"test: every test runs, because {reason}", flush=True)
    build_targets(change.targets([]))
    change = Change(Suite(project, list_tests(BUILD, [])), changed)
    tests = list_tests(BUILD, options)
    if not tests:
        print(f"test: no test matches the options. ctest --test-dir build/{PRESET} -N lists their names.", file=sys.stderr)
        return 2
    lints_all = bool(change.doubts) or any(path.startswith(LINTER_SETTINGS) and not path.endswith(".md") for path in changed or ())
    chosen = [test for test in tests if (lints_all if "linter" in test.values("LABELS") else change.affects(test))]
    build_targets(change.targets(chosen))
    if [test.name for test in list_tests(BUILD, options)] != [test.name for test in tests]:  # an outdated program had other cases
        return build(base, list_file, options)
    print(f"test: {len(chosen)} of {len(tests)} tests can be affected")
    if chosen:
        list_file.write_text("0,0,0," + ",".join(str(test.number) for test in chosen) + "\n")
    if changed and not lints_all:
        LINT_COMMANDS.write_text(json.dumps(lint_commands(change, changed)))
    return 0


def lint() -> int:
    statuses = [subprocess.run(command, cwd=ROOT, check=False).returncode for command in json.loads(LINT_COMMANDS.read_text())]
    return 0 if set(statuses) <= {0, 77} else 1  # 77: skipped, with the reason


if __name__ == "__main__":
    match sys.argv[2:]:
        case ["start"]:
            PASSED.note_start()
            sys.exit(0)
        case ["build", commit, path, *ctest_options]:
            sys.exit(build(commit, Path(path), ctest_options))
        case ["lint"]:
            sys.exit(lint())
        case ["pass"]:
            PASSED.note_pass()
            sys.exit(0)
    print(__doc__, file=sys.stderr)
    sys.exit(2)
