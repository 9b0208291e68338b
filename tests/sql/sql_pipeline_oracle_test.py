"""Generated tables pass through a source, continuous queries and a sink that creates its tables, which equal PostgreSQL's own answers.

A round has the tables, queries, changes and kills of one seed. PESSOA_SEED is that of the first round, and PESSOA_QUERIES the
number of queries in the long test; 20 replay one of its rounds.
"""
import json
import os
import random
import signal
import time
import unittest
from collections import Counter

from connect_servers import Postgres
from connect_world import ConnectWorld
from statements import quoted
from table_world import TableWorld
from tier import long_test
from typed_statements import draw_queries
from typed_tables import DEFINITIONS, draw_tables
from world import PATIENCE

SEED = int(os.environ.get("PESSOA_SEED", "1"))
QUERIES_IN_A_ROUND = 20
# A sink may choose a wider type, and text for an enum. Numbers, times and booleans must be such.
COMPARE = """
    CREATE SCHEMA copy; CREATE SCHEMA expected;
    CREATE FUNCTION categories(regclass) RETURNS TABLE (name name, category "char") LANGUAGE sql AS $$
        SELECT attname, typcategory FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
        WHERE attrelid = $1 AND attnum > 0 AND typcategory IN ('N', 'D', 'B') AND typname NOT IN ('money', 'regtype') $$;
    CREATE FUNCTION compare(target text, results text, has_null_key text) RETURNS json LANGUAGE plpgsql AS $$
    DECLARE answer json;
    BEGIN
        EXECUTE format('WITH ours AS (SELECT ROW(%2$s)::text AS r FROM copy.%1$I),
                             theirs AS (SELECT ROW(%2$s)::text AS r FROM expected.%1$I)
            SELECT json_build_object(''rows'', (SELECT count(*) FROM theirs),
                ''null_key'', EXISTS (SELECT FROM expected.%1$I WHERE %3$s),
                ''missing'', ARRAY(TABLE theirs EXCEPT ALL TABLE ours ORDER BY 1 LIMIT 3),
                ''surplus'', ARRAY(TABLE ours EXCEPT ALL TABLE theirs ORDER BY 1 LIMIT 3),
                ''mistyped'', ARRAY(SELECT name FROM (SELECT * FROM categories($1) EXCEPT SELECT * FROM categories($2)) c))',
            target, results, has_null_key) INTO answer USING ('expected.' || target)::regclass, ('copy.' || target)::regclass;
        RETURN answer;
    EXCEPTION WHEN OTHERS THEN RETURN json_build_object('rows', 0, 'null_key', false, 'error', SQLERRM);
    END $$;"""


def comparison(target, results):
    has_null_key = " OR ".join(["false", *(f'"{each.name}" IS NULL' for each in results if each.is_key)])
    return f"SELECT compare('{target}', {quoted(', '.join(each.comparable() for each in results))}, {quoted(has_null_key)});\n"


class Round:
    def __init__(self, world, seed, count):
        self.world, self.seed, self.rng = world, seed, random.Random(seed)
        self.tables = draw_tables(self.rng)
        self.queries = {f"out{number}": query for number, query in enumerate(draw_queries(self.rng, self.tables, count))}
        self.database, self.steps, self.running = f"round{seed}", [], {}
        self.filled, self.with_null_keys = set(), set()
        world.server.sql("postgres", f"CREATE DATABASE {self.database} TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C.UTF-8'")
        self._sql(DEFINITIONS + COMPARE + "".join(table.create() for table in self.tables)
                  + "".join(f"CREATE VIEW expected.{target} AS {query.theirs};\n" for target, query in self.queries.items()))
        server = {"type": "postgres", "url": world.server.url(self.database)}
        self.files = {
            "source": world.config({"source.db": {**server, "tables": [table.name for table in self.tables], "topic": "db.{table}",
                                                  "slot": self.database, "partitions": self.rng.randint(1, 2)}}),
            "sink": world.config({"sink.copy": {**server, "topics": list(self.queries), "table": "copy.{topic}", "create": True}})}
        world.ok("connect", "run", self.files["source"], "-e")
        self._start(["source", *self.queries])
        world.await_topics(*self.queries)
        self._start(["sink"])

    def _sql(self, text):
        return self.world.server.sql(self.database, text)

    def _start(self, names):
        for name in names:
            if name in self.files:
                self.running[name] = self.world.worker(self.files[name])
                continue
            # One worker in four lacks the local state.
            directory = self.world.path(f"state-{self.seed}-{self.rng.choice([0, 0, 0, len(self.world.workers)])}")
            self.running[name] = self.world.insert(f"INSERT INTO {name} {self.queries[name].ours}", "--state-dir", directory)

    def _write(self):
        for table in self.rng.sample(self.tables, len(self.tables)):
            self._sql(table.change())

    def _kill(self, names):
        self._write()
        self.world.end([self.running[name] for name in names], signal.SIGKILL)
        self._write()
        self._start(names)

    def kill_queries(self):
        self._kill(list(self.queries))

    def kill_connectors(self):
        self._kill(list(self.files))

    def kill_node(self):
        self._write()
        self.world.node.end(signal.SIGKILL)
        self._write()
        self.world.start_node(self.seed, "--listen", self.world.node.rpc, new=False)

    def empty_table(self):
        table = self.rng.choice(self.tables[:3])
        self._sql(f"DELETE FROM {table.name}")
        self.compare()
        self._sql(table.fill())

    def add_label(self):
        self._sql("ALTER TYPE level ADD VALUE 'zealous' BEFORE 'medium'")
        for column in (each for table in self.tables for each in table.others if each.kind == "enum"):
            column.values = [*column.values, "zealous", "zealous"]
        self._write()

    def _report(self, findings):
        """By the name of a query or a connector."""
        lines = [f"{name}: {self.queries[name].ours if name in self.queries else ''}\n  {found}\n  {self.running[name].log()[-700:]}"
                 for name, found in findings.items()]
        return (f"seed {self.seed}, after {', '.join(self.steps) or 'the start'}:\n" + "\n".join(lines)
                + f"\nsource: {self.running['source'].log()[-700:]}\nsink: {self.running['sink'].log()[-2000:]}")

    def _differences(self):
        ended = {name: "it has ended" for name, worker in self.running.items() if worker.process.poll() is not None}
        if ended:
            self.world.fail(self._report(ended))
        answers = self._sql("".join(comparison(target, query.results) for target, query in self.queries.items()))
        found = dict(zip(self.queries, map(json.loads, answers), strict=True))
        self.rows = {target: answer.pop("rows") for target, answer in found.items()}
        self.with_null_keys.update(target for target, answer in found.items() if answer.pop("null_key"))
        return {target: answer for target, answer in found.items() if any(answer.values())}

    def _wrong_columns(self, target):
        results = self.queries[target].results
        answers = map(json.loads, self._sql("".join(comparison(target, [each]) for each in results)))
        return {each.name: answer for each, answer in zip(results, answers, strict=True) if answer.get("missing") or answer.get("surplus")}

    def compare(self):
        deadline = time.monotonic() + PATIENCE
        while wrong := self._differences():
            if time.monotonic() > deadline:
                self.world.fail(self._report({target: self._wrong_columns(target) or answer for target, answer in wrong.items()}))
            time.sleep(0.3)
        self.filled.update(target for target, count in self.rows.items() if count > 0)
        self.world.counts.update(comparisons=len(self.queries), rows=sum(self.rows.values()))

    def run(self):
        self.compare()
        steps = [self.kill_queries, self.kill_connectors, self.kill_node, self.empty_table, self.add_label]
        for step in self.rng.sample(steps, len(steps)):
            self.steps.append(step.__name__)
            step()
            self.compare()
        # Nothing that is still on its way may spoil a result.
        self.world.await_groups({f"sql-{target}": 1 for target in self.queries})
        self.world.wait(lambda: any(task["lag"] for task in self.world.tasks("copy")) and "the sink lags")
        self.compare()
        self.world.end(list(self.running.values()), signal.SIGKILL)
        self.world.counts.update(query.shape for query in self.queries.values())
        self.world.counts["with rows"] += len(self.filled)
        self.world.counts["NULL keys"] += len(self.with_null_keys)
        self.world.counts["renamed keys"] += sum(any(each.is_key and each.is_renamed() for each in query.results)
                                                 for query in self.queries.values())


class GeneratedPipelines(ConnectWorld, TableWorld):
    def start_node(self, seed, *flags, new=True):
        self.node = self.start(self.path(f"data-{seed}"), *flags, new=new)

    def check(self, count):
        self.server = Postgres(self.addCleanup, "fsync=off", "timezone=UTC", "jit=off")
        self.counts = Counter()
        for seed, done in enumerate(range(0, count, QUERIES_IN_A_ROUND), SEED):
            self.node.end(signal.SIGKILL)
            self.start_node(seed)
            Round(self, seed, min(QUERIES_IN_A_ROUND, count - done)).run()
            print(f"seed {seed}, {min(done + QUERIES_IN_A_ROUND, count)} queries: {dict(self.counts)}", flush=True)
        self.assertGreaterEqual(self.counts["with rows"], 0.8 * count, "too many results were always empty")
        for case in "NULL keys", "renamed keys", "total":
            self.assertGreaterEqual(self.counts[case], 0.1 * count, f"too few queries of the case {case}")

    def test_a_query_of_each_shape(self):
        self.check(7)

    @long_test
    def test_200_queries(self):
        self.check(int(os.environ.get("PESSOA_QUERIES", "200")))


if __name__ == "__main__":
    unittest.main(verbosity=2)
