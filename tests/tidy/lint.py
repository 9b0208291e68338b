#!/usr/bin/env python3
"""Runs clang-tidy on the C++ files that differ from the commit in linted_commit.txt, or include one that does.

It lints all files if git does not know that commit, and never those that unlinted.txt lists.

usage: lint.py --build DIR [--jobs N] [--cache DIR] [--all | --record | --only FILE...] [FILE...]
       lint.py --update-list

--all           lint all files, whatever the record says
--build DIR     a build tree in which the generated headers have been built
--cache DIR     where clean files are remembered, for all work trees (default: pessoa/lint in the user's cache)
--only FILE     lint no other file than this one, a path from the root
--record        if nothing is found, record the present commit as clean; commit the record afterwards
--jobs N        how many clang-tidy processes run at once (default: one per core)
FILE...         lint these too, even if they are listed
--update-list   rewrite unlinted.txt after listed files were moved or removed; needs the git history

Exit status: 0 clean, 1 findings, 2 usage.
"""
from __future__ import annotations

import argparse
import hashlib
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
from lint_record import RECORD, UNLINTED, committed_head, files_to_lint, move_record  # noqa: E402
from tree import Tree  # noqa: E402

UNLINTED_COMMIT = "63af63f"
# clang-tidy spends most of its time in the headers of libraries, so files share a translation unit.
BATCH_FILES_MAX = 40
CACHE_SECONDS = 30 * 86400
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
            if word.startswith(("-I", "-isystem", "-D")):
                flags.setdefault(word.split("=")[0], word)
    return ["-xc++", "-std=c++20", "-w", "-ferror-limit=0", *flags.values()]


def batches_of(paths: list[str]) -> list[list[str]]:
    """Tests apart from the product; neighbours in the tree, which include the same headers, together."""
    batches = []
    for is_test in (False, True):
        group = sorted(path for path in paths if path.startswith("tests/") == is_test)
        count = -(-len(group) // BATCH_FILES_MAX)
        batches += [group[len(group) * i // count:len(group) * (i + 1) // count] for i in range(count)]
    return batches


class Linter:
    def __init__(self, tree: Tree, build: Path, paths: list[str]) -> None:
        self.tree, self.build, self.paths = tree, build, set(paths)
        self.work = build / "lint"
        self.work.mkdir(exist_ok=True)
        self.flags = compiler_flags(build)
        self.config = Path(tree.root, ".clang-tidy")
        version = subprocess.run(["clang-tidy", "--version"], capture_output=True, text=True, check=True).stdout
        self.setup = [version, self.config.read_text(), Path(__file__).read_text()]
        self.setup += sorted(flag.replace(str(build), "BUILD").replace(tree.root, "ROOT") for flag in self.flags)
        # Stands for the generated headers.
        self.setup += [file.text for file in tree.files
                       if file.suffix == ".capnp" or file.path.startswith(("kafka/definitions/", "kafka/generator/"))]

    def fingerprint(self, path: str) -> str:
        """Changes with the file, the headers of ours that it reaches, and the setup."""
        seen, queue = {path}, [path]
        while queue:
            file = self.tree.by_path[queue.pop()]
            for include in file.includes:
                header = self.tree.resolve(file, include)
                if header and header in self.tree.by_path and header not in seen:
                    seen.add(header)
                    queue.append(header)
        texts = [*self.setup, path, *(self.tree.by_path[p].text for p in sorted(seen))]
        return hashlib.sha256("\0".join(texts).encode()).hexdigest()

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
                ["clang-tidy", "--quiet", f"--config-file={self.config}", "--header-filter=.*", unit.name, "--", *self.flags],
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
            if is_compile_error or path in self.paths:
                findings.add(Finding(path, is_compile_error, text.replace(self.tree.root + "/", "")))
        return findings


def remember(cache: Path, fingerprints: list[str]) -> None:
    """An empty file for each, so that several runs can share the folder."""
    try:
        cache.mkdir(parents=True, exist_ok=True)
        for fingerprint in fingerprints:
            (cache / fingerprint).touch()
        for entry in cache.glob("[0-9a-f]" * 64):
            if time.time() - entry.stat().st_mtime > CACHE_SECONDS:
                entry.unlink(missing_ok=True)
    except OSError as failure:
        print(f"lint: the next run starts again, because the cache cannot be written: {failure}")


def lint(tree: Tree, build: Path, also: list[str], chosen: set[str], cache: Path, jobs: int) -> int:
    started = time.monotonic()
    unlinted = set(tree.by_path[UNLINTED].text.splitlines()) - set(also)
    paths = [file.path for file in tree.code if file.path not in unlinted and file.path in chosen]
    linter = Linter(tree, build, paths)
    fingerprints = {path: linter.fingerprint(path) for path in paths}
    pending = [path for path in paths if not (cache / fingerprints[path]).exists()]
    batches = batches_of(pending)
    with ThreadPoolExecutor(jobs) as pool:
        results = list(pool.map(linter.lint, batches))
    # A finding in a template may depend on the file that instantiates it, so its whole batch stays out of the cache.
    unclean = {path for batch, findings in zip(batches, results) if findings for path in batch}
    remember(cache, [fingerprints[path] for path in paths if path not in unclean])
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
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--all", action="store_true")
    choice.add_argument("--record", action="store_true")
    choice.add_argument("--only", action="append")
    parser.add_argument("--update-list", action="store_true")
    parser.add_argument("files", nargs="*")
    options = parser.parse_args(arguments)
    tree = Tree(options.root)
    if options.update_list:
        return update_list(tree)
    if not options.build or not (options.build / "compile_commands.json").exists():
        parser.error("--build must name a build tree, such as build/dev after scripts/test")
    if not shutil.which("clang-tidy"):
        parser.error("clang-tidy is not installed; run scripts/setup")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    also = [os.path.relpath(os.path.realpath(name), tree.root) for name in options.files]
    for path in also:
        if path not in tree.by_path or not tree.by_path[path].is_code:
            parser.error(f"{path} is not a C++ file of the tree")
    commit = committed_head(tree) if options.record else ""
    if options.record and not commit:
        parser.error("--record names a commit, so commit the changes to C++ files and to the linter first")
    if options.only:
        chosen = set(options.only)
    elif options.all:
        chosen = set(tree.by_path)
    else:
        chosen, how = files_to_lint(tree)
        print(f"lint: {how}", flush=True)
    status = lint(tree, options.build.resolve(), also, chosen | set(also), options.cache, options.jobs)
    if commit and status == 0:
        move_record(tree, commit)
        print(f"lint: recorded {commit[:8]} as clean; commit {RECORD}")
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
