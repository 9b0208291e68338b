"""usage: failure_summary.py RESULTS.xml CTEST.log

Prints each failed test of ctest's JUnit file with the few lines of its output that give the reason. Only ctest's own
log tells a timeout or a signal from an ordinary failure.
"""
import os
import re
import shlex
import sys
from pathlib import Path
from xml.etree import ElementTree

LINES_MAX = 8  # for one test
COLUMNS_MAX = 240
TESTS_MAX = 10
# Where the reason begins, for each kind of test. The first pattern that matches counts.
REASONS = [
    r"^\S+:\d+: FAILED:$",  # Catch2
    r"^(?:FAIL|ERROR): \w+ \(",  # unittest
    r"^E  ",  # pytest
    r"FAILED: ",  # the scenarios on real processes, and ninja
    r"assertion failed: |^==\d+==ERROR: |^\S+:\d+:(?:\d+:)? ",  # assertions, sanitizers, compilers and linters
]


def without_traceback(lines: list[str]) -> list[str]:
    """Keeps the innermost frame of a test file, and the exception."""
    out: list[str] = []
    frame: list[str] = []
    in_traceback = False
    for line in lines:
        if line.startswith("Traceback (most recent call last)"):
            in_traceback, frame = True, []
        elif in_traceback and line.startswith(" "):
            if line.startswith('  File "') and ("_test.py" in line or not frame):
                frame = [line]
        else:
            out += [*frame, line]
            in_traceback, frame = False, []
    return out


def reason_of(output: str) -> list[str]:
    lines = without_traceback([line for line in output.splitlines() if line.strip(" -=.")])
    for pattern in REASONS:
        for number, line in enumerate(lines):
            if re.search(pattern, line):
                return lines[number:number + LINES_MAX]
    return lines[-LINES_MAX:]


def summary(results: ElementTree.Element, log: str, build: str) -> list[str]:
    verdicts = dict(re.findall(r"^\t *\d+ - (.*) \(([^()]+)\)$", log, re.M))
    out = []
    failed = [case for case in results.iter("testcase") if case.get("status") == "fail" or is_not_started(case)]
    for case in failed[:TESTS_MAX]:
        name = case.get("name", "")
        out.append(f"test: FAILED: {name} ({verdicts.get(name, 'Failed')}, after {float(case.get('time', 0)):.0f} s)")
        out += ["    " + line[:COLUMNS_MAX] for line in reason_of(case.findtext("system-out", ""))]
        pattern = "^" + re.sub(r"[][()^$.*+?|\\]", r"\\\g<0>", name) + "$"
        out.append(f"    again: ctest --test-dir {shlex.quote(build)} --output-on-failure -R {shlex.quote(pattern)}")
    if len(failed) > TESTS_MAX:
        out.append(f"test: and {len(failed) - TESTS_MAX} more, which ctest lists above")
    return out


def is_not_started(case: ElementTree.Element) -> bool:
    """ctest writes a missing program or a failed fixture as skipped, like a test that asked to be skipped."""
    skipped = case.find("skipped")
    return skipped is not None and not skipped.get("message", "").startswith(("SKIP_", "Disabled"))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print("\n".join(summary(ElementTree.parse(sys.argv[1]).getroot(), Path(sys.argv[2]).read_text(errors="replace"),
                            os.path.relpath(Path(sys.argv[1]).parent))))
