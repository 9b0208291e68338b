#!/usr/bin/env python3
"""The steps of `scripts/test --changed`, in build/PRESET.

usage: changed.py PRESET build BASE LIST [CTEST OPTION...]   builds what the change affects, and writes its tests to LIST, for ctest -I
       changed.py PRESET lint BASE                           runs the linters on the changed files
       changed.py PRESET base [BASE]                         prints the commit to compare with

LIST is empty if no test is affected. Exit status: 0 done, 1 failed, 2 usage.
"""
from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PRESET = "".join(sys.argv[1:2])
BUILD = str(ROOT / "build" / PRESET)
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tests/tidy"))

from selection import Change, Project, list_tests  # noqa: E402
from tree import CODE, Tree  # noqa: E402

LINTER_SETTINGS = (".clang-format", ".clang-tidy", ".flake8", "mypy.ini", "tests/tidy/")


def git(*arguments: str) -> str | None:
    done = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False)
    return done.stdout if done.returncode == 0 else None


def print_base(given: str | None) -> int:
    if given:
        base = git("rev-parse", "--verify", f"{given}^{{commit}}")
    else:
        base = git("merge-base", "HEAD", "origin/main") or git("merge-base", "HEAD", "main") or git("rev-parse", "--verify", "HEAD")
    if not base:
        print(f"scripts/test: git knows no commit {given or 'HEAD'} here. Name another one, or leave out --changed.", file=sys.stderr)
        return 2
    print(base.strip())
    return 0


def changed_files(base: str) -> list[str]:
    listings = git("diff", "-z", "--name-only", "--no-renames", "--relative", base), git("ls-files", "-z", "--others", "--exclude-standard")
    if None in listings:
        sys.exit(f"test: git cannot compare the tree with {base}")
    return sorted({path for listing in listings for path in (listing or "").split("\0") if path})


def changes_linters(changed: list[str]) -> bool:
    return any(path.startswith(LINTER_SETTINGS) and not path.endswith(".md") for path in changed)


def build_targets(targets: list[str]) -> None:
    if targets and subprocess.run([ROOT / "scripts/build", "--preset", PRESET, *targets], check=False).returncode != 0:
        sys.exit(1)


def build(base: str, list_file: Path, options: list[str]) -> int:
    list_file.write_text("")
    changed = changed_files(base)
    print(f"test: {len(changed)} {'file differs' if len(changed) == 1 else 'files differ'} from {base[:8]}", flush=True)
    if not changed:
        print("test: nothing was tested. Name the commit before your change, as in --changed HEAD~1.", file=sys.stderr)
        return 2
    build_targets(["build.ninja"])
    project = Project(Tree(str(ROOT)), BUILD)
    # The cases of a unit test are known only once its program is built.
    build_targets(Change(project, changed, list_tests(BUILD, [])).targets([]))
    change = Change(project, changed, list_tests(BUILD, []))
    tests = list_tests(BUILD, options)
    if not tests:
        print(f"test: no test matches the options. ctest --test-dir build/{PRESET} -N lists their names.", file=sys.stderr)
        return 2
    chosen = [test for test in tests if (changes_linters(changed) if "linter" in test.values("LABELS") else change.affects(test))]
    build_targets(change.targets(chosen))
    if [test.name for test in list_tests(BUILD, options)] != [test.name for test in tests]:  # an outdated program had other cases
        return build(base, list_file, options)
    for reason in change.doubts[:3]:
        print(f"test: every test but the linters runs, because {reason}")
    print(f"test: {len(chosen)} of {len(tests)} tests can be affected")
    if chosen:
        list_file.write_text("0,0,0," + ",".join(str(test.number) for test in chosen) + "\n")
    return 0


def lint(base: str) -> int:
    changed = changed_files(base)
    if changes_linters(changed):  # their tests lint all files
        return 0
    present = [path for path in changed if (ROOT / path).is_file()]
    code, python = ([path for path in present if os.path.splitext(path)[1] in suffixes] for suffixes in (CODE, {".py", ".pyi"}))
    commands = []
    if code:
        commands += [[sys.executable, "tests/tidy/tidy.py", *(f"--only={path}" for path in code), "format"],
                     [sys.executable, "tests/tidy/lint.py", "--build", BUILD, *(f"--only={path}" for path in code)]]
    if python:
        commands += [["flake8", *python], ["mypy", "--cache-dir", f"{BUILD}/mypy"]]  # mypy's cache knows what has changed
    statuses = [subprocess.run(command, cwd=ROOT, check=False).returncode for command in commands]
    return 0 if set(statuses) <= {0, 77} else 1  # 77: skipped, with the reason


if __name__ == "__main__":
    match sys.argv[2:]:
        case ["base", *given]:
            sys.exit(print_base(given[0] if given else None))
        case ["build", commit, path, *ctest_options]:
            sys.exit(build(commit, Path(path), ctest_options))
        case ["lint", commit]:
            sys.exit(lint(commit))
    print(__doc__, file=sys.stderr)
    sys.exit(2)
