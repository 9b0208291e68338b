"""Programs tell errors apart by their code and reason. The text of an error is for people, and may change."""
from __future__ import annotations

import re
from collections.abc import Iterator

from tree import File, Report, Tree, line_of

NOT_PRODUCT = ("tests/", "bench/", "simulations/", "third_party/")
# Here only a library's text tells: the code in the Abort of a Cap'n Proto peer, and the part of an exception that is for people.
LIBRARY_SEAMS = ("client/rpc/wire_words.cpp", "node/peer/frame_stream.cpp", "services/registry/avro/parser.cpp")

TEXT = r"(?:(?:\.|->)(?:message|hint|what\(\)|getDescription\(\)(?:\.cStr\(\))?)|last_causes(?:\.\w+\(\)|\[\w+\]))"
SEARCH = r"\s*\.(?:r?find|starts_with|ends_with|contains|compare|startsWith|endsWith)\s*\(\s*[^'\s]"
IN_CPP = re.compile(rf'{TEXT}[)}}]?{SEARCH}|{TEXT}\s*[!=]=\s*"[^"]|\b(?:strstr|regex_search|regex_match)\s*\([^;,]*{TEXT}')
COPY = re.compile(rf"(\w+)\s*(?:=|\{{)\s*[\w.>()*-]*{TEXT}\}}?;")
IN_SCRIPTS = {
    ".py": re.compile(r"\bin (?:str\((?:e|error|why)\)|\w+\.(?:message|hint)\b)|\.(?:message|hint)\.(?:startswith|endswith|find)\("),
    ".js": re.compile(r"\b(?:message|hint)\??\.(?:includes|startsWith|endsWith|indexOf|match|search)\("),
}
SCRIPT_FOLDERS = ("python/pessoa/", "tools/console/pages/")
CODE_FIRST = re.compile(r"(?:\{|(?<=with_remedy)\(|(?<=error)\()\s*([\w.>()*-]+?(?:\.|->))code,")


def searches(file: File) -> Iterator[int]:
    if file.suffix in IN_SCRIPTS and file.path.startswith(SCRIPT_FOLDERS):
        yield from (match.start() for match in IN_SCRIPTS[file.suffix].finditer(file.text))
    if not file.is_code:
        return
    text = file.without_comments
    yield from (match.start() for match in IN_CPP.finditer(text))
    for copy in COPY.finditer(text):
        function_end = text.find("\n}", copy.end())
        later = re.compile(rf"(?<![\w.>]){copy[1]}{SEARCH}").search(text, copy.end(), function_end if function_end > 0 else len(text))
        if later and not (file.path in LIBRARY_SEAMS and re.search("getDescription|what", copy.group())):
            yield later.start()


def error_texts(tree: Tree, report: Report) -> None:
    for file in tree.files:
        if not file.path.startswith(NOT_PRODUCT):
            for position in searches(file):
                report(file.path, line_of(file.text, position),
                       "searches the text of an error: give it a reason in schema/error_reasons.hpp")


def bracket_end(text: str, opening: int) -> int:
    depth = 0
    for at in range(opening, len(text)):
        depth += (text[at] in "({") - (text[at] in ")}")
        if depth == 0:
            return at
    return len(text)


def lost_reasons(tree: Tree, report: Report) -> None:
    for file in tree.code:
        if file.path.startswith(NOT_PRODUCT):
            continue
        for match in CODE_FIRST.finditer(file.bare):
            arguments = file.bare[match.start():bracket_end(file.bare, match.start())]
            if match[1] + "message" in arguments and not re.search(r"(?:\.|->)reason\b|error_reason::", arguments):
                report(file.path, line_of(file.bare, match.start()), f"rewords an error, and drops {match[1]}reason")
