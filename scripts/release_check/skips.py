"""Finds skipped cases in the output of a Python test that has passed as a whole."""
from __future__ import annotations

import re

# Another stage runs the cases that are skipped for these reasons. Any other skipped case fails its test.
RUN_ELSEWHERE = {
    # The stage `all-tests` runs these.
    "scripts/test --all runs it",
    "it tests the checkers, which needs no sanitizer",
    "a real server cannot be made to fail so",
    "it needs a server that knows the issuer",
    "it needs no server",
    "the real servers have neither ingest processors nor users, and cannot be made to fail",
    "needs a server that follows the test",
    # The stages `interop` and `more-interop` run these.
    "virtual columns came with version 18",
    "needs a real STS",
    "needs a server with lifecycle rules",
    "takes 20 s",
}


class Skips:
    def __init__(self) -> None:
        self.reasons: list[str] = []
        self.count = 0

    def read(self, line: str) -> None:
        if case := re.search(r"""(?:^|\.\.\. )skipped (['"])(.*)\1$""", line):  # unittest, if it is verbose
            self.reasons.append(case[2])
        elif summary := re.match(r"OK \(.*skipped=(\d+)", line) or re.match(r"=* ?(?:\d+ \w+, )*(\d+) skipped\b.* in [\d.]+s", line):
            self.count += int(summary[1])

    @property
    def problem(self) -> str:
        if unexpected := sorted(set(self.reasons) - RUN_ELSEWHERE):
            return f"a case was skipped: {'; '.join(unexpected)}"
        if self.count > len(self.reasons):
            return "a case was skipped, and the test does not print why (unittest needs verbosity=2)"
        return ""
