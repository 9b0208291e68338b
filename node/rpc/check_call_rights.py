"""Fails the build when a call of the RPC schema has no row in the table of rights. Usage: SCHEMA TABLE STAMP"""
from __future__ import annotations

import re
import sys
from pathlib import Path

# The login itself, and the interface that clients implement.
UNGUARDED = {"Bootstrap", "Login", "GroupListener"}


def calls_of(schema: str) -> set[str]:
    """Nested interfaces only continue a call that was admitted."""
    interfaces = re.findall(r"^interface (\w+)[^{]*\{(.*?)^\}", re.sub(r"#.*", "", schema), re.MULTILINE | re.DOTALL)
    return {f"{name}.{method}" for name, body in interfaces if name not in UNGUARDED
            for method in re.findall(r"(\w+)\s+@\d+\s*\(", re.sub(r"interface \w+ \{.*?\}", "", body, flags=re.DOTALL))}


def main() -> int:
    schema, table, stamp = map(Path, sys.argv[1:])
    calls = calls_of(schema.read_text(encoding="utf-8"))
    rows = set(re.findall(r'\{"([A-Z]\w+\.\w+)",', table.read_text(encoding="utf-8")))
    for call in sorted(calls ^ rows):
        print(f"{table}: error: {call} " + ("needs a row with its rights" if call in calls else "is no call of the schema"),
              file=sys.stderr)
    if calls != rows:
        return 1
    stamp.touch()
    return 0


if __name__ == "__main__":
    sys.exit(main())
