"""Rules about words in code: calls that are never right, test names, iteration over unordered containers, dead files."""
from __future__ import annotations

import json
import os
import re
import shutil
import subprocess

from tree import PUBLIC_INCLUDES, Report, Tree, line_of

_SNAPSHOT = re.compile(r"\bGetSnapshot\s*\(")
_UNQUALIFIED_QUOTED = re.compile(r"(?<![\w:.])(?<!string )quoted\(")
# \0 and \n stand between adjacent literals.
_OPEN_COMMAND = re.compile(r'\bpessoa(?: [\0\n]*(?:[a-z-]+|FILE))+ (?:\{\}|"\s*[+,](?!\s*(?:shell_word|std::to_string)\())')
_RAW_STDERR = re.compile(r"\bstd::cerr\b|\bstderr\b")
_NO_REMEDIES = ("tests/", "bench/", "examples/", "third_party/")
_JSON_TEMPLATE = re.compile(r"json::(?:parse|accept)\(|(?:\.|->)dump\(")
_TOML_PARSER = re.compile(r"\btoml::parse(?:_file)?\b|\bTOML_ENABLE_PARSER\b|#\s*include\s*<toml\+\+/")
_TEST_NAME = re.compile(r'\b(?:TEST_CASE|TEST_CASE_METHOD|TEMPLATE_TEST_CASE|TEMPLATE_LIST_TEST_CASE|SCENARIO)\s*\('
                        r'(?:\s*[\w:<>]+\s*,)?\s*((?:"(?:\\.|[^"\\\n])*"\s*)+)')
_UNORDERED = re.compile(r"\bunordered_(?:map|set|multimap|multiset)\s*<")
_DECLARED = re.compile(r"\s*(?:const\b\s*)?[&*]?\s*([A-Za-z_]\w*)\s*(?=[;={,)\[(]|$)", re.M)
NOTES = ("TODO" + "(now)", "FIX" + "ME")


def snapshots(tree: Tree, report: Report) -> None:
    for file in tree.code:
        for match in _SNAPSHOT.finditer(file.bare):
            report(file.path, line_of(file.bare, match.start()),
                   "a LevelDB snapshot keeps old versions alive, which compaction of 1.23 can then expose")


def caf_all(tree: Tree, report: Report) -> None:
    for file in tree.code:
        for include in file.includes:
            if include.name == "caf/all.hpp":
                report(file.path, include.line, "costs three seconds and 300 MB per file: include what is used")


def escapes(tree: Tree, report: Report) -> None:
    for file in tree.code:
        if file.path.startswith(_NO_REMEDIES):
            continue
        text = re.sub(r'"(\s*)"(?=[^,);])', lambda match: "\0" + match[1].replace(" ", "\0") + "\0", file.without_comments)
        for match in _OPEN_COMMAND.finditer(text):
            report(file.path, line_of(text, match.start()), "a name follows a command: use command_for() or shell_word()")
        if file.path.startswith(("client/", "services/", "tools/")):
            for match in _RAW_STDERR.finditer(file.bare):
                report(file.path, line_of(file.bare, match.start()), "this escapes nothing: use the console, or print_to_stderr()")


def quoted(tree: Tree, report: Report) -> None:
    for file in tree.code:
        if any(include.name == "node/stream/foreign_protocol.hpp" for include in file.includes):  # its quoted() takes no string
            continue
        for match in _UNQUALIFIED_QUOTED.finditer(file.bare):
            report(file.path, line_of(file.bare, match.start()),
                   "write pessoa::quoted: for a std::string, the headers of g++ 14 make this std::quoted")


def json_io(tree: Tree, report: Report) -> None:
    """Public headers and the programs outside the product cannot see schema/base/json_io.hpp."""
    exempt = ("schema/base/json_io.cpp", "tests/", "bench/", "examples/", *PUBLIC_INCLUDES)
    for file in tree.code:
        if not file.path.startswith(exempt):
            for match in _JSON_TEMPLATE.finditer(file.bare):
                report(file.path, line_of(file.bare, match.start()),
                       "this compiles JSON's parser or printer once more: use schema/base/json_io.hpp")


def toml_parser(tree: Tree, report: Report) -> None:
    for file in tree.code:
        if file.path not in ("schema/files/toml_file.cpp", "schema/files/toml_library.hpp"):
            for match in _TOML_PARSER.finditer(file.without_comments):
                report(file.path, line_of(file.without_comments, match.start()),
                       "toml++ alone aborts on some input: use schema/files/toml_file.hpp")


def test_names(tree: Tree, report: Report) -> None:
    for file in tree.code:
        for match in _TEST_NAME.finditer(file.without_comments):
            if ";" in match.group(1):
                report(file.path, line_of(file.without_comments, match.start()),
                       "a ';' in a test name makes a phantom test that runs nothing and passes")


def notes(tree: Tree, report: Report) -> None:
    for file in tree.texts:
        for word in NOTES:
            start = file.text.find(word)
            while start >= 0:
                report(file.path, line_of(file.text, start), f"{word} is for work in hand; do it, or say soon or someday")
                start = file.text.find(word, start + 1)


CLANG_FORMAT = "clang-format-14"


class OtherVersion(Exception):
    """The installed tool would judge differently from the one that the tree follows."""


def formatted(tree: Tree, report: Report) -> None:
    if not shutil.which(CLANG_FORMAT) and not shutil.which("clang-format"):
        report(".clang-format", 1, "clang-format is not installed: run scripts/setup")
        return
    if not shutil.which(CLANG_FORMAT):
        raise OtherVersion(f"the tree has the layout of {CLANG_FORMAT}, which is not installed; other versions break lines differently")
    names = [file.path for file in tree.code]
    done = subprocess.run([CLANG_FORMAT, "--dry-run", *names], cwd=tree.root, capture_output=True, text=True, check=False)
    lines: dict[str, int] = {}
    for match in re.finditer(r"^([^:\n]+):(\d+):\d+: warning: code should be clang-formatted", done.stderr, re.M):
        lines.setdefault(match.group(1), int(match.group(2)))
    for path, line in lines.items():
        report(path, line, "not in house format from here on: run scripts/check --format")


# -- unordered containers ---

def _after_arguments(text: str, at: int) -> int:
    """The position behind the template arguments whose '<' stands just before `at`."""
    depth = 1
    while at < len(text) and depth:
        depth += {"<": 1, ">": -1}.get(text[at], 0)
        at += 1
    return at


def unordered_names(text: str) -> set[str]:
    """Names of variables and members declared with an unordered type, directly or through an alias of this text."""
    names: set[str] = set()
    aliases: set[str] = set()
    for match in _UNORDERED.finditer(text):
        end = _after_arguments(text, match.end())
        before = re.search(r"\busing\s+(\w+)\s*=\s*(?:std::)?$", text[:match.start()])
        if before:
            aliases.add(before.group(1))
            continue
        declared = _DECLARED.match(text, end)
        if declared:
            names.add(declared.group(1))
    for alias in aliases:
        for match in re.finditer(rf"\b{alias}\b(?!\s*=)", text):
            declared = _DECLARED.match(text, match.end())
            if declared:
                names.add(declared.group(1))
    return names


def unordered(tree: Tree, report: Report) -> None:
    """A heuristic: names are looked up in the file and in the header of the same name."""
    for file in tree.code:
        if file.folder not in ("protocol", "actors", "api", "kafka"):
            continue
        names = unordered_names(file.bare)
        header = os.path.splitext(file.path)[0] + ".hpp"
        if header != file.path and header in tree.by_path:
            names |= unordered_names(tree.by_path[header].bare)
        for name in sorted(names):
            loop = rf"\bfor\s*\([^;()]*(?:\([^()]*\)[^;()]*)*[^:]:(?!:)\s*[^;:]*?(?<!\w){name}\s*\)"
            begin = rf"(?<!\w){name}\s*(?:\.|->)\s*c?begin\s*\(|\bbegin\s*\(\s*(?:[\w.]|->)*?(?<!\w){name}\s*\)"
            for match in re.finditer(f"{loop}|{begin}", file.bare):
                report(file.path, line_of(file.bare, match.start()),
                       f"{name} has no order of its own: a run could not be replayed; use an ordered container")


# -- files that no target builds ---

# Built by a configuration of their own; for these the list in their CMakeLists.txt is what counts.
BUILT_ELSEWHERE = ("tests/fuzz/", "tests/install/", "examples/", "python/")


def sources_of(unit: str) -> list[str]:
    """The sources that a translation unit compiles: itself, or those that a unity batch includes."""
    if os.path.basename(os.path.dirname(unit)) != "Unity" or not os.path.exists(unit):
        return [unit]
    with open(unit, encoding="utf-8") as stream:
        return re.findall(r'^#include "(.+)"$', stream.read(), re.MULTILINE)


def dead_files(tree: Tree, report: Report) -> None:
    built: set[str] = set()
    known = False
    for build in tree.builds:
        commands = os.path.join(build, "compile_commands.json")
        if os.path.exists(commands):
            known = True
            with open(commands, encoding="utf-8") as stream:
                for command in json.load(stream):
                    built |= {os.path.relpath(os.path.realpath(source), tree.root)
                              for source in sources_of(os.path.join(command["directory"], command["file"]))}
    for file in tree.code:
        if file.suffix not in (".cpp", ".cc"):
            continue
        elsewhere = file.path.startswith(BUILT_ELSEWHERE)
        if known and not elsewhere:
            if file.path not in built:
                report(file.path, 1, "no target builds this file")
        elif file.path not in built and not named_in_cmake(tree, file.path):
            report(file.path, 1, "no CMakeLists.txt names this file")


def named_in_cmake(tree: Tree, path: str) -> bool:
    """Whether a CMakeLists.txt at or above the file names it, as a path from there."""
    folder = os.path.dirname(path)
    while True:
        lists = os.path.join(folder, "CMakeLists.txt").lstrip("/")
        if lists in tree.by_path:
            text = re.sub(r"#[^\n]*", "", tree.by_path[lists].text)
            here = os.path.relpath(path, folder or ".")
            name = re.escape(re.sub(r"_fuzz\.cpp$", "", here))  # pessoa_fuzz(NAME) builds NAME_fuzz.cpp
            if re.search(rf"(?<![\w./-]){re.escape(here)}(?![\w./-])|\bpessoa_fuzz\(\s*{name}[\s)]", text):
                return True
        if not folder:
            return False
        folder = os.path.dirname(folder)
