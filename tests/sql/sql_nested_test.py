"""Generated statements with nested constructs give PostgreSQL's rows while their tables change.

PESSOA_SEED chooses them, and PESSOA_STATEMENTS is their number.
"""
import json
import os
import random
import subprocess
import time
import unittest
from collections import Counter
from decimal import Decimal

from nested_statements import CONSTRUCTS, NestedGenerator
from nested_tables import DESCRIBED, TABLES, Tables, description
from sql_oracle_test import start_oracle
from sql_world import parse
from statements import quoted
from table_world import TableWorld
from tier import is_short_tier
from world import BINARY, PATIENCE

SEED = int(os.environ.get("PESSOA_SEED", "1"))
STATEMENTS_BETWEEN_CHANGES = 50
VIEWS_AT_ONCE, CHANGES_OF_A_VIEW = 10, 4


def comparable(value, kind):
    """Equal numbers may differ in their scales, and in whether they are strings."""
    if kind.endswith("[]") and isinstance(value, list):
        return "[" + ", ".join(comparable(each, kind[:-2]) for each in value) + "]"
    if kind in ("int", "numeric") and isinstance(value, (str, Decimal)):
        return f"{(Decimal(value) + 0).normalize():f}"
    return json.dumps(value, ensure_ascii=False, default=repr)


def find_difference(query, ours, theirs, is_ordered):
    """Empty if there is none."""
    if wrong := next((list(row) for row in ours if list(row) != list(query.columns)), None):
        return f"{query.text}\n  has the columns {wrong}"
    found, expected = ([" ".join(comparable(row[name], kind) for name, kind in query.columns.items()) for row in rows]
                       for rows in (ours, theirs))
    missing, surplus = Counter(expected) - Counter(found), Counter(found) - Counter(expected)
    if missing or surplus:
        return f"{query.text}\n  of {len(expected)} rows, missing: {list(missing.elements())[:5]}, surplus: {list(surplus.elements())[:5]}"
    return f"{query.text}\n  has the order {found[:8]}, not {expected[:8]}" if is_ordered and found != expected else ""


class Nested(TableWorld):
    def setUp(self):
        super().setUp()
        self.server = start_oracle(self.addCleanup)
        self.generator, self.tables = NestedGenerator(random.Random(SEED)), Tables(random.Random(SEED))
        self.differences, self.filled = [], []
        for number, name in enumerate(TABLES):
            self.table(name, self.tables.change(name, 3), 1 + number % 3)
        for name in DESCRIBED:
            self.ok("topic", "columns", name, "--set", "-", stdin=json.dumps(description(name)).encode())

    def change_tables(self, share):
        for name in TABLES:
            self.put(name, self.tables.change(name, share))

    def ask_postgres(self, queries):
        script = self.tables.as_statements() + "".join(f"SELECT attempt({quoted(each.text)});\n" for each in queries)
        answers = [parse(line) for line in self.server.sql("oracle", script)]
        for query, answer in zip(queries, answers, strict=True):
            self.assertIsInstance(answer, list, query.text)
            self.filled += [query] * bool(answer)
        return answers

    def draw_batches(self, count, size):
        return ([self.generator.statement() for _ in range(min(size, count - done))] for done in range(0, count, size))

    def conclude(self, comparisons):
        print(f"PostgreSQL {self.server.version}, seed {SEED}: {comparisons} comparisons, {len(self.filled)} with rows, "
              f"{len(self.differences)} differ")
        self.assertFalse(bool(self.differences), "\n".join(sorted(self.differences, key=len)[:12]))
        self.assertGreater(len(self.filled), 0.6 * comparisons)


class Selects(Nested):
    def compare(self, query, theirs):
        # As `pessoa sql` starts it, in a third of the time.
        ended = subprocess.run(["pessoa sql", "--output", "jsonl", query.text], executable=BINARY + "-streams", env=self.env,
                               capture_output=True, encoding="utf-8", timeout=PATIENCE)
        if ended.returncode != 0:
            return f"{query.text}\n  status {ended.returncode}: {ended.stderr[:400]}"
        return find_difference(query, [parse(line) for line in ended.stdout.splitlines()], theirs, query.is_ordered)

    def test_queries_that_end(self):
        count = int(os.environ.get("PESSOA_STATEMENTS", "200" if is_short_tier else "2000"))
        for queries in self.draw_batches(count, STATEMENTS_BETWEEN_CHANGES):
            self.differences += filter(None, map(self.compare, queries, self.ask_postgres(queries)))
            self.change_tables(1)
        self.conclude(count)
        self.assertEqual(CONSTRUCTS.difference(*(each.constructs for each in self.filled)), set(), "no result with rows has these")


def fold(printed):
    """The present rows, from what `pessoa sql --follow` has printed so far."""
    latest = dict(line.rsplit("\t", 1) for line in printed.split("\n")[:-1] if "\t" in line)
    return [parse(value) for value in latest.values() if value != "null"]


class Views(Nested):
    def await_answers(self, followers):
        """Returns the followers that have reached PostgreSQL's answer."""
        answers, right = self.ask_postgres([query for query, _ in followers]), []
        deadline = time.monotonic() + PATIENCE
        for (query, worker), theirs in zip(followers, answers):
            while ((difference := find_difference(query, fold(worker.log()), theirs, is_ordered=False))
                   and worker.process.poll() is None and time.monotonic() < deadline):
                time.sleep(0.05)
            if worker.process.poll() is not None:
                self.differences.append(f"{query.text}\n  status {worker.process.returncode}: {worker.log()[-400:]}")
            elif difference:
                self.differences.append(difference)
            else:
                right.append((query, worker))
        return right

    def test_followed_queries(self):
        count = int(os.environ.get("PESSOA_STATEMENTS", "20" if is_short_tier else "500"))
        for queries in self.draw_batches(count, VIEWS_AT_ONCE):
            started = [(each, self.spawn([BINARY, "sql", "--follow", each.text])) for each in queries]
            followers = self.await_answers(started)
            for _ in range(CHANGES_OF_A_VIEW):
                self.change_tables(0.3)
                followers = self.await_answers(followers)
            for _, worker in started:
                worker.process.kill()
                worker.process.wait(PATIENCE)
        self.conclude(count * (1 + CHANGES_OF_A_VIEW))


if __name__ == "__main__":
    unittest.main(verbosity=2)
