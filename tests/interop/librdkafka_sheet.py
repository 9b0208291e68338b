"""The score sheet of librdkafka's tests: librdkafka_results.md, made of librdkafka.txt and of the outcomes of a run.

librdkafka_sheet.py RESULTS, where RESULTS are the lines of JSON that librdkafka_test.py wrote.
"""
import collections
import json
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROWS = os.path.join(HERE, "librdkafka.txt")
SHEET = os.path.join(HERE, "librdkafka_results.md")

# One test number: its name, Apache Kafka's outcome, "in" or "out" of the default run, and the reason or a remark.
Row = collections.namedtuple("Row", "number name apache scope reason")

HEAD = """# The results of librdkafka's tests

`librdkafka_sheet.py` generates this page from `librdkafka.txt` and the results of a run.
`docs/internals/interop.md` says how the tests run, and what the results mean.

librdkafka {version} brings {tests} tests, of which {local} need no broker. The table has the others, one row for each test
number, and how each ended on Apache Kafka {apache} and on Pessoa. For a test that was not run, the last column says what it needs.

**{passed} of the {scope} tests of the default run pass.** Not run: {out}.

| Test | Apache Kafka | Pessoa | Reason, remark |
|---|---|---|---|
"""


def read_rows():
    """Number -> Row, of librdkafka.txt."""
    rows = {}
    with open(ROWS, encoding="utf-8") as file:
        for line in file:
            if line[:1].isdigit():
                name, apache, scope, *reason = line.split(None, 3)
                rows[name[:4]] = Row(name[:4], name, apache, scope, reason[0].strip() if reason else "")
    return rows


def read_outcomes(path):
    with open(path, encoding="utf-8") as file:
        return {told["test"]: told["outcome"] for told in map(json.loads, file)}


def main(results):
    rows, outcomes = read_rows(), read_outcomes(results)
    inside = [row for row in rows.values() if row.scope == "in"]
    text = HEAD.format(version="2.15.1", tests=198, local=75, apache="4.0.1", scope=len(inside), out=len(rows) - len(inside),
                       passed=sum(outcomes.get(row.number) == "passed" for row in inside))
    for row in rows.values():
        ours = outcomes.get(row.number, "not run") if row.scope == "in" else "not run"
        text += f"| {row.name} | {row.apache} | {ours} | {row.reason} |\n"
    with open(SHEET, "w", encoding="utf-8") as file:
        file.write(text)


if __name__ == "__main__":
    main(sys.argv[1])
