"""Rules about words in any tracked text: hosts and paths of one machine, links that lead nowhere, long lines."""
from __future__ import annotations

import os
import re

from layers import SEES, SEES_ALL
from tree import File, Report, Tree, line_of

# Split, so that this file does not name them.
HOSTS = [".".join(parts) for parts in (
    ("deb", "debian", "org"), ("security", "debian", "org"), ("registry", "npmjs", "org"), ("pypi", "org"),
    ("files", "pythonhosted", "org"), ("repo", "maven", "apache", "org"), ("repo1", "maven", "org"), ("crates", "io"),
    ("proxy", "golang", "org"), ("rubygems", "org"), ("registry", "yarnpkg", "com"))]
_HOST = re.compile("|".join(rf"(?<![\w-]){re.escape(h)}\b" for h in HOSTS))
_PATH = re.compile(r"(?<![\w.$}~*-])/(?:wo" + r"rk|ho" + r"me)/[\w.-]*")

_FENCE = re.compile(r"^(```|~~~).*?^\1[^\n]*$", re.M | re.S)
_LINK = re.compile(r"(?<!!)\[[^\]\n]*\]\(([^()\s]+)(?:\s+\"[^\"]*\")?\)|!\[[^\]\n]*\]\(([^()\s]+)\)")
_REFERENCE = re.compile(r"^\[[^\]\n]+\]:\s+(\S+)", re.M)
_TICKED = re.compile(r"(?<!`)`([^`\n]+)`(?!`)")
_REPO_PATH = re.compile(r"^([\w.-]+)(?:/[\w.@+-]+)*/?$")
_HEADING = re.compile(r"^#{1,6}\s+(.*?)\s*#*$", re.M)
# A first word that makes a backticked word with a slash a path of the tree.
FOLDERS = set(SEES) | SEES_ALL | {"services", "tools", "docs", "scripts", "cmake", ".ci", "changelog"}
MADE_LATER = ("tests/fuzz/corpus/",)  # grows; a text may name a corpus that is still empty


def hosts(tree: Tree, report: Report) -> None:
    for file in tree.texts:
        if not any(host in file.text for host in HOSTS):  # much quicker than the pattern
            continue
        for match in _HOST.finditer(file.text):
            report(file.path, line_of(file.text, match.start()),
                   f"{match.group()}: the machine's own configuration says where packages come from")


def machine_paths(tree: Tree, report: Report) -> None:
    for file in tree.texts:
        for match in _PATH.finditer(file.text):
            report(file.path, line_of(file.text, match.start()), f"{match.group()} is a path of one machine")


def _blank_fences(text: str) -> str:
    return _FENCE.sub(lambda m: re.sub(r"[^\n]", " ", m.group()), text)


def anchors(text: str) -> set[str]:
    """The anchors a Markdown reader makes of the headings."""
    found = set()
    for match in _HEADING.finditer(_blank_fences(text)):
        heading = re.sub(r"[`*]|\[([^\]]*)\]\([^)]*\)", r"\1", match.group(1)).lower()
        found.add(re.sub(r"[^\w\- ]", "", heading).replace(" ", "-"))
    return found


def links(tree: Tree, report: Report) -> None:
    for file in tree.files:
        if file.suffix != ".md":
            continue
        text = _blank_fences(file.text)
        here = os.path.dirname(file.path)
        without_code = _TICKED.sub(lambda m: " " * len(m.group()), text)
        for pattern in (_LINK, _REFERENCE):
            for match in pattern.finditer(without_code):
                target = next(g for g in match.groups() if g)
                if re.match(r"[a-z][a-z0-9+.-]*:", target):
                    continue
                _check_link(tree, report, file, line_of(text, match.start()), here, target)
        for match in _TICKED.finditer(text):
            _check_ticked(tree, report, file, line_of(text, match.start()), match.group(1))


def _check_link(tree: Tree, report: Report, file: File, line: int, here: str, target: str) -> None:
    path, _, anchor = target.partition("#")
    full = os.path.normpath(os.path.join(here, path)) if path else file.path
    if full.startswith("..") or not tree.exists(full):
        report(file.path, line, f"link to {target}: there is no {full}")
    elif anchor and full in tree.by_path and full.endswith(".md") and anchor not in anchors(tree.by_path[full].text):
        report(file.path, line, f"link to {target}: {full} has no such heading")


def _check_ticked(tree: Tree, report: Report, file: File, line: int, word: str) -> None:
    path = re.sub(r"(?::\d+(?:-\d+)?|\(\))$", "", word.split(" ")[0])  # `scripts/build --preset dev`, `a/b.cpp:12`
    match = _REPO_PATH.match(path)
    if not match or "/" not in path or match.group(1) not in FOLDERS or path.startswith(MADE_LATER) or "NAME" in path:
        return
    if not tree.exists(path):
        report(file.path, line, f"`{path}` does not exist")


# -- tests and functions that documents name ---

# `module: a sentence that is true`, `system.kill: test_every_reported_record_survives`
_NAMED_TEST = re.compile(r"^[a-z_]\w*(?:[ .][a-z_]\w*)?: (.+)$")
_NAMED_CODE = re.compile(r"^(\w+(?:::\w+)+)(?:\(.*\))?$")
FOREIGN = {"std", "caf", "kj", "capnp", "leveldb"}
PROMISES = "docs/internals/guarantee-tests.md"  # the document whose sentences are test cases


def names(tree: Tree, report: Report) -> None:
    """What a document names exists: functions as `class::function` in all of them, tests in the list of guarantees."""
    words: set[str] = set()
    literals: set[str] = set()
    scripts: set[str] = set()
    for file in tree.files:
        if file.is_code or file.suffix == ".capnp":
            words |= set(re.findall(r"\w+", file.text))
        if file.folder == "tests" and file.is_code:
            joined = re.sub(r'"\s*\n\s*"', "", file.without_comments)
            literals |= set(re.findall(r'"((?:\\.|[^"\\\n])*)"', joined))
        elif file.folder == "tests" and file.suffix == ".py":
            scripts |= set(re.findall(r"\bdef (test_\w+)\(", file.text))
    for file in tree.files:
        if file.suffix != ".md":
            continue
        text = _blank_fences(file.text)
        for match in _TICKED.finditer(text):
            line = line_of(text, match.start())
            code = _NAMED_CODE.match(match.group(1))
            if code and code.group(1).split("::")[0] not in FOREIGN:
                for part in code.group(1).split("::"):
                    if part not in words:
                        report(file.path, line, f"`{match.group(1)}`: no code has {part}")
            test = _NAMED_TEST.match(match.group(1)) if file.path == PROMISES else None
            if test and not {test.group(0), test.group(1)} & literals and test.group(1) not in scripts:
                report(file.path, line, f"`{match.group(1)}` is no test")


# -- documents and failures that are cited ---

_DOCUMENT = re.compile(r"(?<![\w/.*-])(?:[\w.-]+/)*[A-Za-z][\w-]*\.md\b")
FAILURES = "docs/internals/known-failures.md"
_FAILURE_ROW = re.compile(r"^\| ([A-Z]\d+) \|", re.M)
# "failures C4, C5", "Catalogue: R1 to R9, S14"; the list may go on behind the next line's // or #
_FAILURES_CITED = re.compile(r"(?:\bfailures|\bCatalogue:)((?:[\s#/,]|\b(?:and|to)\b|[A-Z]\d+\b)+)")
_FAILURE = re.compile(r"([A-Z])(\d+)(?:\s+to\s+[A-Z](\d+))?")


def citations(tree: Tree, report: Report) -> None:
    """Documents and failures that are cited exist, and a failure stands in the list only if something cites it."""
    documents = {os.path.basename(file.path) for file in tree.files if file.suffix == ".md"}
    listed = tree.by_path[FAILURES].text if FAILURES in tree.by_path else ""
    rows = {match.group(1): line_of(listed, match.start()) for match in _FAILURE_ROW.finditer(listed)}
    cited: set[str] = set()
    for file in tree.texts:
        if file.path.startswith("tests/tidy/") or file.path == FAILURES:
            continue
        for match in _DOCUMENT.finditer("" if file.suffix == ".md" else file.text):
            name = match.group()
            if not (tree.exists(name) if "/" in name else name in documents):
                report(file.path, line_of(file.text, match.start()), f"there is no {name}")
        for match in _FAILURES_CITED.finditer(file.text):
            for letter, first, last in _FAILURE.findall(match.group(1)):
                for number in range(int(first), int(last or first) + 1):
                    cited.add(f"{letter}{number}")
                    if f"{letter}{number}" not in rows:
                        report(file.path, line_of(file.text, match.start()), f"{FAILURES} has no row {letter}{number}")
    for name in rows.keys() - cited:
        report(FAILURES, rows[name], f"nothing cites {name}")


# -- sentences without a noun as their subject ---

_COMMENT = re.compile(r"^[ \t]*//[/!]?(.*)$|[ \t]//[/!]?(.*)$", re.M)
# At the beginning of a comment, or behind the end of a sentence; a question is no such sentence.
_NO_NOUN = re.compile(r"(?:^\s*|(?<=[.:!?]) )(?:Who|What)(?:ever)?\b[^.:?]*(?![^.:?]*\?)(?=[.:]|$)")
SUBJECTS_MAX = "tests/tidy/subjects_max.txt"


def comment_blocks(text: str) -> list[tuple[int, str]]:
    """Each comment of C++ with its first line: lines that follow each other are one, a comment behind code is its own."""
    blocks: list[tuple[int, str]] = []
    last = -1
    for match in _COMMENT.finditer(text):
        line = line_of(text, match.start())
        if match.group(1) is not None and last == line - 1:
            blocks[-1] = (blocks[-1][0], f"{blocks[-1][1]} {match.group(1).strip()}")
        else:
            blocks.append((line, (match.group(1) or match.group(2) or "").strip()))
        last = line if match.group(1) is not None else -1
    return blocks


def subjects(tree: Tree, report: Report) -> None:
    """Comments that begin a sentence with "Who" or "What" as its subject. Their number may only fall."""
    found = [(file.path, line) for file in tree.code for line, text in comment_blocks(file.text) for _ in _NO_NOUN.finditer(text)]
    most = int(tree.by_path[SUBJECTS_MAX].text) if SUBJECTS_MAX in tree.by_path else 0
    print(f"  {len(found)} sentences, at most {most} ({SUBJECTS_MAX})")
    if len(found) > most:
        for path, line in found:
            report(path, line, 'a sentence begins with "Who" or "What": name the thing (docs/internals/style.md)')


# -- warnings: counted, never red ---

COLUMNS = 120


def columns(tree: Tree, warn: Report) -> None:
    for file in tree.code:
        for number, line in enumerate(file.text.split("\n"), 1):
            if len(line) > COLUMNS:
                warn(file.path, number, f"{len(line)} columns")


def test_sleeps(tree: Tree, warn: Report) -> None:
    for file in tree.code:
        if file.folder == "tests":
            for match in re.finditer(r"\b(?:sleep_for|sleep_until|usleep|nanosleep)\b", file.bare):
                warn(file.path, line_of(file.bare, match.start()), "waits for time instead of for a condition")
