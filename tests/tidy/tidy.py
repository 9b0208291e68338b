#!/usr/bin/env python3
"""The rules of the house that a compiler does not know, as tests. README.md beside this file names them all.

usage: tidy.py [--root DIR] [--build DIR]... [--only FILE]... [--list] [--verbose] [RULE...]

Without RULE every rule runs. Findings are printed as FILE:LINE: RULE: WHAT. Exit status: 0 tidy, 1 findings, 2 usage,
77 if the only rule given cannot be checked here.
--build DIR   a build tree whose compile_commands.json says what is built (default: every build/*/)
--only FILE   look only at this file, a path from the root; for rules that judge each file alone
--list        print the names of the rules
--verbose     print each warning, not only their number
"""
from __future__ import annotations

import argparse
import os
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import errors  # noqa: E402
import layers  # noqa: E402
import seams  # noqa: E402
import texts  # noqa: E402
import words  # noqa: E402
from tree import Rule, Tree  # noqa: E402

RULES: dict[str, Rule] = {
    "layers": layers.layers,
    "cycles": layers.cycles,
    "libraries": layers.libraries,
    **{name: seams.seam(name) for name in seams.PATTERNS},
    "waits": seams.waits,
    "snapshots": words.snapshots,
    "caf-all": words.caf_all,
    "quoted": words.quoted,
    "escapes": words.escapes,
    "json-io": words.json_io,
    "toml-parser": words.toml_parser,
    "unordered": words.unordered,
    "error-texts": errors.error_texts,
    "lost-reasons": errors.lost_reasons,
    "dead-files": words.dead_files,
    "test-names": words.test_names,
    "notes": words.notes,
    "format": words.formatted,
    "hosts": texts.hosts,
    "machine-paths": texts.machine_paths,
    "links": texts.links,
    "names": texts.names,
    "citations": texts.citations,
    "subjects": texts.subjects,
}
WARNINGS: dict[str, Rule] = {  # counted and printed, never red
    "columns": texts.columns,
    "test-sleeps": texts.test_sleeps,
}


def run(tree: Tree, name: str, verbose: bool = False) -> list[tuple[str, int, str]]:
    """Runs one rule; returns its findings as (path, line, what)."""
    found: list[tuple[str, int, str]] = []
    check = RULES.get(name) or WARNINGS[name]
    check(tree, lambda path, line, what: found.append((path, line, what)))
    found = sorted(set(found))
    red = name in RULES
    if red or verbose:
        for path, line, what in found:
            print(f"{path}:{line}: {name}: {what}")
    print(f"tidy: {name}: {len(found)} {'findings' if red else 'warnings'} in {len(tree.files)} files")
    return found


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--root", default=os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
    parser.add_argument("--build", action="append", default=[])
    parser.add_argument("--only", action="append")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--verbose", action="store_true")
    parser.add_argument("rules", nargs="*")
    options = parser.parse_args(arguments)
    names = [*RULES, *WARNINGS]
    if options.list:
        print("\n".join(names))
        return 0
    for name in options.rules:
        if name not in names:
            print(f"tidy: there is no rule {name}; the rules are {', '.join(names)}", file=sys.stderr)
            return 2
    tree = Tree(options.root, options.build)
    if not tree.code:
        print(f"tidy: {tree.root} holds no code: is it the root of the tree?", file=sys.stderr)
        return 2
    if options.only:
        tree.files = [file for file in tree.files if file.path in options.only]
    red = 0
    for name in options.rules or names:
        try:
            found = run(tree, name, options.verbose)
        except words.OtherVersion as reason:
            print(f"tidy: {name}: SKIPPED: {reason}")
            if options.rules == [name]:
                return 77
            continue
        red += len(found) if name in RULES else 0
    return 1 if red else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
