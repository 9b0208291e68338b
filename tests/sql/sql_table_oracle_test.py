"""Generated views over tables equal their SELECT after each disturbance. PESSOA_QUERIES and PESSOA_SEED choose them.

PostgreSQL computes the expected rows. For queries with bad rows, the same statement does as a query that ends.
"""
import os
import random
import signal
import unittest
from collections import Counter

from rows import as_record
from sql_oracle_test import start_oracle
from sql_world import parse
from statements import Generator, quoted
from table_history import TableHistory
from table_statements import draw_queries
from table_world import COMPACTED_SOON, Outputs, TableWorld
from tier import long_test
from world import suspend

SEED = int(os.environ.get("PESSOA_SEED", "1"))
AT_ONCE = int(os.environ.get("PESSOA_AT_ONCE", "12"))  # twelve queries need about half a core
PARTITIONS = {"orders": 2, "customers": 2, "payments": 1}
REREAD = "the view reads its topics again"
# The lines of workers that show that a disturbance has had its effect.
RECOVERIES = {"rereads after missed deletions": REREAD, "standbys": "this worker stands by"}


class Batch:
    """Queries that follow one history of the tables. run() draws the disturbances, and compares after each."""

    def __init__(self, world, seed, count):
        self.world, self.seed, self.rng = world, seed, random.Random(seed)
        self.queries = {f"out{i}": query for i, query in enumerate(draw_queries(Generator(self.rng), count))}
        self.history = TableHistory(self.rng)
        self.workers = {target: [] for target in self.queries}
        self.policies = {target: self.rng.choice(["skip", "skip", "dead-letter"]) for target in self.queries}
        self.steps = []
        for table, partitions in PARTITIONS.items():
            world.ok("topic", "create", table, "-p", str(partitions), *COMPACTED_SOON)
            world.put(table, self.history.fill(table))
        self._start()
        self._write()
        world.await_topics(*self.queries)
        self.outputs = Outputs(world, *self.queries)

    def _start(self, targets=None):
        for target in targets or self.queries:
            # One worker in four lacks the local state.
            directory = self.world.path(f"state-{self.seed}-{self.rng.choice([0, 0, 0, len(self.world.workers)])}")
            self.workers[target].append(self.world.insert(
                f"INSERT INTO {target} {self.queries[target].version.ours}", "--state-dir", directory,
                "--on-bad-record", self.policies[target]))

    def _end(self, how, keep=0):
        self.world.end([workers.pop(0) for workers in self.workers.values() for _ in range(len(workers) - keep)], how)

    def _processes(self):
        return [worker.process for workers in self.workers.values() for worker in workers]

    def _write(self):
        for table in self.rng.sample(list(PARTITIONS), len(PARTITIONS)):
            self.world.put(table, self.history.change(table))

    def _forget(self, *tables):
        for table in tables:
            rows = dict(self.history.rows[table])
            tombstones = self.history.delete(table, 0.2)
            # The same rows again answer the fetches that wait in their partitions, so that the tombstones do not.
            self.world.put(table, [(key, as_record(rows[int(key)], random.Random(0))) for key, _ in tombstones])
            self.world.delete_unseen(table, tombstones)

    def _rereads(self, tables):
        """The number that each worker has reported, of those that read one of these tables."""
        return {worker: worker.log().count(REREAD) for target, query in self.queries.items()
                if set(query.tables.values()).intersection(tables) for worker in self.workers[target]}

    def truncation(self):
        self._write()
        table = self.rng.choice(list(PARTITIONS))
        self.world.put(table, self.history.delete(table, 1))
        self.compare()
        self.world.put(table, self.history.fill(table))

    def kill(self):
        self._write()
        self._end(signal.SIGKILL)
        self._write()
        self._start()

    def rebalance(self):
        self._start()
        self._write()
        self.compare()
        self._write()
        self._end(self.rng.choice([signal.SIGTERM, signal.SIGKILL]), keep=1)
        self._write()

    def changed_statement(self):
        self._write()
        self._end(signal.SIGTERM)
        for query in self.queries.values():
            query.change()
        self._start()
        self._write()

    def long_outage(self):
        self._end(self.rng.choice([signal.SIGTERM, signal.SIGKILL]))
        self._write()
        self._forget("orders", *self.rng.sample(["customers", "payments"], self.rng.randrange(3)))
        self._start()

    def long_pause(self):
        def missing_reread():
            self.world.check_running()
            return next((f"seed {self.seed}: no table is read again: {worker.process.args}\n{worker.log()[-1500:]}"
                         for worker, count in self._rereads(tables).items() if count == before[worker]), "")

        for process in self._processes():
            suspend(process)
        self._write()
        self._write()
        tables = ["customers", *self.rng.sample(["orders", "payments"], self.rng.randrange(2))]
        self._forget(*tables)
        before = self._rereads(tables)
        for process in self._processes():
            process.send_signal(signal.SIGCONT)
        self.world.wait(missing_reread)

    def _expected(self):
        versions = {target: query.version for target, query in self.queries.items()}
        asked = {target: each for target, each in versions.items() if each.theirs}
        answers = self.world.server.sql("oracle", self.history.as_statements()
                                        + "".join(f"SELECT attempt({quoted(each.theirs)});\n" for each in asked.values()))
        results = dict(zip(asked, map(parse, answers), strict=True))
        for target, each in versions.items():
            self.world.assertNotIsInstance(results.get(target), str, each.theirs)
            self.world.counts["comparisons with " + ("PostgreSQL" if each.theirs else "a query that ends")] += 1
            if not each.theirs:
                results[target] = self.world.select(each.ours, "--on-bad-record", "skip")
        return {target: each.rows_of(results[target]) for target, each in versions.items()}

    def _difference(self, target, expected):
        query, rows = self.queries[target], self.outputs.rows(target)
        try:
            found = query.version.rows_of(rows.values())
        except (KeyError, ValueError, ArithmeticError, AttributeError, TypeError):
            found = [["results of an earlier statement"]]
        missing, surplus = ([row for row in one if one.count(row) > other.count(row)][:3]
                            for one, other in ((expected, found), (found, expected)))
        # A sink deletes by the key, so that must be spelt as the value is.
        misspelt = [] if query.shape == "rows" else [
            (key, value) for key, value in rows.items()
            if {name: str(each) for name, each in parse(key).items()} != {name: str(value[name]) for name in query.key_names}][:3]
        if not (missing or surplus or misspelt):
            return ""
        return (f"seed {self.seed}, after {', '.join(self.steps) or 'the start'}: {target}: {query.version.ours}\n  missing: {missing}\n"
                f"  surplus: {surplus}\n  keys that differ from their values: {misspelt}\n{self.workers[target][-1].log()[-1500:]}")

    def compare(self):
        expected, differences = self._expected(), {}

        def first_difference():
            self.world.check_running()
            for target in self.outputs.read() | (self.queries.keys() - differences.keys()):
                differences[target] = self._difference(target, expected[target])
            return min(filter(None, differences.values()), key=len, default="")

        self.world.wait(first_difference)
        self.world.await_groups({f"sql-{target}": len(workers) for target, workers in self.workers.items()})
        self.world.wait(first_difference)
        self.world.counts["rows"] += sum(map(len, expected.values()))

    def run(self, disturbances):
        self.compare()
        steps = [self.truncation, self.kill, self.rebalance, self.changed_statement, self.long_outage, self.long_pause]
        for step in self.rng.sample(steps, disturbances):
            self.steps.append(step.__name__)
            step()
            self.compare()
        self._end(signal.SIGTERM)
        self.world.end([self.outputs.reader], signal.SIGKILL)
        self.world.counts["tombstones"] += sum(value is None for records in self.outputs.records.values() for _, value in records)
        for name, line in RECOVERIES.items():
            self.world.counts[name] += sum(line in worker.log() for worker in self.world.workers)


class GeneratedQueries(TableWorld):
    def check(self, count, disturbances):
        self.server = start_oracle(self.addCleanup)
        self.counts = Counter()
        for seed, done in enumerate(range(0, count, AT_ONCE), SEED):
            if done > 0:
                self.node.end(signal.SIGKILL)
                self.node = self.start(self.path(f"data-{seed}"), "--upkeep-interval", "200ms")
                self.workers.clear()
            Batch(self, seed, min(AT_ONCE, count - done)).run(disturbances)
            print(f"seed {seed}, {min(done + AT_ONCE, count)} queries: {dict(self.counts)}", flush=True)
        for name, least in {"rows": 15 * count, "tombstones": 5 * count, **dict.fromkeys(RECOVERIES, count / 4)}.items():
            self.assertGreaterEqual(self.counts[name], least, f"too few {name}")

    def test_a_query_of_each_shape(self):
        self.check(6, disturbances=6)

    @long_test
    def test_500_queries(self):
        self.check(int(os.environ.get("PESSOA_QUERIES", "500")), disturbances=4)


if __name__ == "__main__":
    unittest.main(verbosity=2)
