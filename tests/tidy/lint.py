#!/usr/bin/env python3
"""Runs clang-tidy on the C++ files, except those that unlinted.txt lists and those that the cache knows as clean.

usage: lint.py --build DIR [--jobs N] [--cache DIR] [--only FILE]... [FILE...]
       lint.py --update-list

--build DIR     a build tree in which the generated headers have been built
--cache DIR     where clean files are remembered, for all work trees (default: pessoa/lint in the user's cache)
--only FILE     lint no other file than this one, a path from the root
--jobs N        how many clang-tidy processes run at once (default: one per core)
FILE...         lint these too, even if they are listed
--update-list   rewrite unlinted.txt after listed files were moved or removed; needs the git history

Exit status: 0 clean, 1 findings, 2 usage.
"""
from __future__ import annotations

import argparse
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from layers import reached  # noqa: E402
from lint_cache import CLANG, CLANG_TIDY, Fingerprints, forget_unused, remember  # noqa: E402
from tree import Tree  # noqa: E402

UNLINTED = "tests/tidy/unlinted.txt"
UNLINTED_COMMIT = "63af63f"
# clang-tidy spends most of its time in the headers of libraries, so files share a translation unit.
BATCH_FILES_MAX = 40
# The build precompiles these for every target with actors, and sources rely on it.
CAF_PRELUDE = ["#include <caf/event_based_actor.hpp>", "#include <caf/typed_event_based_actor.hpp>"]
_DIAGNOSTIC = re.compile(r"^(?:(.+?):\d+:\d+: )?(?:error|warning): .*\[([\w.,-]+)\]$", re.M)
_NOTE = re.compile(r"^(.+?):\d+:\d+: note: in instantiation of ", re.M)


@dataclass(frozen=True)
class Finding:
    path: str  # from the root of the tree; empty if clang-tidy names no file
    is_compile_error: bool
    text: str


def compiler_flags(build: Path) -> list[str]:
    """The include paths and macros of all targets together.

    One set for all files serves headers and unity builds too, which have no command of their own. It leaves out g++'s
    precompiled headers, which clang cannot read.
    """
    flags: dict[str, str] = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = iter(shlex.split(entry["command"]))
        for word in words:
            if word == "-isystem":
                word += next(words)
            if word.startswith(("-I", "-isystem", "-D")) and not word.endswith("_EXPORTS"):  # CMake's, for each shared library
                flags.setdefault(word.split("=")[0], word)
    return ["-xc++", "-std=c++23", "-w", "-ferror-limit=0", *flags.values()]


def batches_of(paths: list[str]) -> list[list[str]]:
    """Tests apart from the product; neighbours in the tree, which include the same headers, together."""
    batches = []
    for is_test in (False, True):
        group = sorted(path for path in paths if path.startswith("tests/") == is_test)
        count = -(-len(group) // BATCH_FILES_MAX)
        batches += [group[len(group) * i // count:len(group) * (i + 1) // count] for i in range(count)]
    return batches


class Linter:
    def __init__(self, tree: Tree, build: Path, reported: set[str]) -> None:
        self.tree, self.build, self.reported = tree, build, reported
        self.work = build / "lint"
        self.work.mkdir(exist_ok=True)
        self.flags = compiler_flags(build)
        self.config = Path(tree.root, ".clang-tidy")

    def lint(self, batch: list[str]) -> set[Finding]:
        """Files that compile alone may clash in one unit, by a local name. Those are linted again without the others."""
        findings = self.run_clang_tidy(batch)
        broken = {finding.path for finding in findings if finding.is_compile_error}
        if not broken or len(batch) == 1:
            return findings
        if broken < set(batch):
            return {finding for finding in findings if finding.path not in broken} | self.lint(sorted(broken))
        return self.lint(batch[:len(batch) // 2]) | self.lint(batch[len(batch) // 2:])

    def unit_of(self, batch: list[str]) -> str:
        """Headers come first, so that the using-directives of one source do not reach the headers of the next."""
        files = [self.tree.by_path[path] for path in batch]
        lines = list(CAF_PRELUDE) if any("caf" in reached(self.tree, file) for file in files) else []
        lines += [f'#include "{self.tree.root}/{file.path}"' for file in files if file.is_header]
        if len(batch) > 1:
            lines += [f"#include <{include.name}>" for file in files for include in file.includes]
        lines += [f'#include "{self.tree.root}/{file.path}"' for file in files if not file.is_header]
        return "\n".join(dict.fromkeys(lines)) + "\n"

    def path_of(self, printed: str) -> str:
        return os.path.relpath((self.build / printed).resolve(), self.tree.root)

    def run_clang_tidy(self, batch: list[str]) -> set[Finding]:
        with tempfile.NamedTemporaryFile("w", dir=self.work, suffix=".cpp") as unit:
            unit.write(self.unit_of(batch))
            unit.flush()
            done = subprocess.run(
                [CLANG_TIDY, "--quiet", f"--config-file={self.config}", "--header-filter=.*", unit.name, "--", *self.flags],
                cwd=self.build, capture_output=True, text=True, errors="replace")
        matches = list(_DIAGNOSTIC.finditer(done.stdout))
        if done.returncode < 0 or (done.returncode > 0 and not matches):
            return {Finding("", True, f"clang-tidy failed on {' '.join(batch)}:\n{done.stdout}{done.stderr}")}
        findings = set()
        for match, end in zip(matches, [m.start() for m in matches[1:]] + [len(done.stdout)]):
            text = done.stdout[match.start():end].rstrip()
            path = self.path_of(match[1]) if match[1] else ""
            is_compile_error = match[2].startswith("clang-diagnostic-error")
            if "file not found" in match[0]:
                path = ""  # clang stops there, so no file of the batch counts as linted
            elif is_compile_error and path not in batch:  # in a template: the file that instantiates it is broken
                path = next((p for p in map(self.path_of, reversed(_NOTE.findall(text))) if p in batch), path)
            if is_compile_error or path in self.reported:
                findings.add(Finding(path, is_compile_error, text.replace(self.tree.root + "/", "")))
        return findings


def lint(tree: Tree, build: Path, also: list[str], chosen: set[str], cache: Path, jobs: int) -> int:
    started = time.monotonic()
    unlinted = set(tree.by_path[UNLINTED].text.splitlines())
    # A chosen file can cause a finding in a template of a file that is not chosen.
    linter = Linter(tree, build, {file.path for file in tree.code} - unlinted | set(also))
    paths = sorted(linter.reported & chosen)
    hashes = Fingerprints(tree.root, str(build), linter.flags, [linter.config.read_text(), Path(__file__).read_text()], unlinted)
    fingerprints = {path: hashes.of(path) for path in paths}
    pending = {path for path in paths if not (cache / fingerprints[path]).exists()}
    remember(cache, [fingerprints[path] for path in paths if path not in pending])
    forget_unused(cache)

    def lint_and_remember(batch: list[str]) -> set[Finding]:
        """A finding in a template may depend on the file that instantiates it, so its whole batch stays out of the cache."""
        if not (findings := linter.lint(batch)):
            remember(cache, [fingerprints[path] for path in batch if hashes.is_unchanged(path)])
        return findings

    with ThreadPoolExecutor(jobs) as pool:
        results = list(pool.map(lint_and_remember, batches_of(list(pending))))
    texts = sorted({finding.text for findings in results for finding in findings})
    for text in texts:
        print(text)
    print(f"lint: {len(texts)} findings in {len(paths)} files ({len(paths) - len(pending)} unchanged since a clean run), "
          f"{time.monotonic() - started:.0f} s")
    return 1 if texts else 0


def update_list(tree: Tree) -> int:
    def git(*arguments: str) -> list[str]:
        return subprocess.run(["git", "-C", tree.root, *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()

    try:
        old = set(git("ls-tree", "-r", "--name-only", UNLINTED_COMMIT))
        old |= set(git("diff", "--find-renames", "-l0", "--diff-filter=R", "--name-only", UNLINTED_COMMIT))
    except (OSError, subprocess.CalledProcessError):
        print(f"lint: the history back to {UNLINTED_COMMIT} is missing. Fetch it, or edit {UNLINTED} by hand.", file=sys.stderr)
        return 2
    header = f"# The C++ files of commit {UNLINTED_COMMIT}, at today's paths. lint.py skips them; never add a new file here.\n"
    Path(tree.root, UNLINTED).write_text(header + "".join(file.path + "\n" for file in tree.code if file.path in old))
    return 0


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--root", default=str(Path(__file__).resolve().parents[2]))
    parser.add_argument("--build", type=Path)
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)))
    parser.add_argument("--cache", type=Path, default=Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "pessoa/lint"))
    parser.add_argument("--only", action="append")
    parser.add_argument("--update-list", action="store_true")
    parser.add_argument("files", nargs="*")
    options = parser.parse_args(arguments)
    tree = Tree(options.root)
    if options.update_list:
        return update_list(tree)
    if not options.build or not (options.build / "compile_commands.json").exists():
        parser.error("--build must name a build tree, such as build/dev after scripts/test")
    if not shutil.which(CLANG_TIDY) or not shutil.which(CLANG):
        parser.error(f"{CLANG} or {CLANG_TIDY} is not installed; run scripts/setup")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    also = [os.path.relpath(os.path.realpath(name), tree.root) for name in options.files]
    for path in also:
        if path not in tree.by_path or not tree.by_path[path].is_code:
            parser.error(f"{path} is not a C++ file of the tree")
    return lint(tree, options.build.resolve(), also, {*(options.only or tree.by_path), *also}, options.cache, options.jobs)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
