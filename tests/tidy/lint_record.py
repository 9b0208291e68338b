"""The commit that the tree records as free of clang-tidy's findings, and the files whose findings may differ from it."""
from __future__ import annotations

import re
import subprocess
from collections import defaultdict
from pathlib import Path

from tree import CODE, Tree

RECORD = "tests/tidy/linted_commit.txt"
UNLINTED = "tests/tidy/unlinted.txt"
LINTER = (".clang-tidy", "tests/tidy/lint.py")
KAFKA_GENERATOR = ("kafka/definitions/", "kafka/generator/", "kafka/generate.py")


def git(tree: Tree, *arguments: str) -> str | None:
    try:
        done = subprocess.run(["git", "-c", "safe.directory=*", "-C", tree.root, *arguments], capture_output=True, text=True, check=False)
    except OSError:
        return None
    return done.stdout if done.returncode == 0 else None


def recorded_commit(tree: Tree) -> str:
    """Empty unless the record has a whole hash: a name such as HEAD would exempt every file."""
    found = re.search(r"^[0-9a-f]{40}$", tree.by_path[RECORD].text if RECORD in tree.by_path else "", re.M)
    return found[0] if found else ""


def paths_changed_since(tree: Tree, commit: str) -> set[str] | None:
    """Includes uncommitted and new files. None if git does not know the commit."""
    changed = git(tree, "diff", "-z", "--name-only", "--no-renames", "--relative", f"{commit}^{{commit}}", "--")
    new = git(tree, "ls-files", "-z", "--others", "--exclude-standard")
    return None if changed is None or new is None else set((changed + new).split("\0")) - {""}


def with_includers(tree: Tree, paths: set[str]) -> set[str]:
    """A generated header changes with the files from which it is generated."""
    includers: dict[str, set[str]] = defaultdict(set)
    for file in tree.code:
        for include in file.includes:
            includers[tree.resolve(file, include) or include.name].add(file.path)
    found = set(paths)
    if any(path.endswith(".capnp") for path in paths):
        found |= {header for header in includers if header.endswith(".capnp.h")}
    if any(path.startswith(KAFKA_GENERATOR) for path in paths):
        found |= {header for header in includers if header.startswith("kafka/messages/")}
    queue = list(found)
    while queue:
        new = includers[queue.pop()] - found
        found |= new
        queue += new
    return found


def files_to_lint(tree: Tree) -> tuple[set[str], str]:
    """Returns the files, and a phrase that says how they were chosen."""
    everything = {file.path for file in tree.code}
    commit = recorded_commit(tree)
    if not commit:
        return everything, f"all files, because {RECORD} names no commit"
    changed = paths_changed_since(tree, commit)
    if changed is None:
        return everything, f"all files, because git does not know the recorded commit {commit[:8]}"
    if settings := sorted(changed.intersection(LINTER)):
        return everything, f"all files, because {settings[0]} has changed since {commit[:8]}"
    exempt_then = set((git(tree, "show", f"{commit}:./{UNLINTED}") or "").splitlines())
    return (with_includers(tree, changed) | exempt_then) & everything, f"the files that differ from {commit[:8]}, and their includers"


def committed_head(tree: Tree) -> str:
    """Empty if a file that matters to the linter has uncommitted changes."""
    commit = (git(tree, "rev-parse", "--verify", "HEAD") or "").strip()
    changed = paths_changed_since(tree, commit) if commit else None
    if changed is None or any(Path(path).suffix in {*CODE, ".capnp"} or path.startswith((*LINTER, *KAFKA_GENERATOR, UNLINTED))
                              for path in changed):
        return ""
    return commit


def move_record(tree: Tree, commit: str) -> None:
    Path(tree.root, RECORD).write_text(f"# clang-tidy finds nothing in this commit. Only `lint.py --record` writes this file.\n{commit}\n")
