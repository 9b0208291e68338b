"""Continuous queries give the rows of their SELECT, across restarts and kills. PESSOA_QUERIES and PESSOA_SEED choose them."""
import json
import os
import random
import signal
import unittest
from datetime import timedelta

from rows import START, as_record, make_rows, rows_of
from sql_world import SqlWorld
from statements import Expression, Generator, Statement
from world import PATIENCE

COUNT = int(os.environ.get("PESSOA_QUERIES", "10"))
SEED = int(os.environ.get("PESSOA_SEED", "1"))
AT_ONCE = 10
# Each part of the input covers 900 s, in any order, and a payment lies at most 61 s from its order.
PART_SECONDS, GRACE = 900, "1000s"
PARTITIONS = {"orders": 2, "payments": 3, "customers": 2, "people": 2}


def continuous_query(generator):
    """The queries leave out the records that close their windows, whose id is 0."""
    pick, join = generator.pick, generator.pick("JOIN", "LEFT JOIN")
    source = pick("stream", "stream", "table", "stream with table", "streams")
    text, tables = {
        "stream": ("orders o", {"o": "orders"}),
        "table": ("people o", {"o": "customers"}),
        "stream with table": (f"orders o {join} customers c ON c.id = o.customer", {"o": "orders", "c": "customers"}),
        "streams": (f"orders o {join} payments p ON p.order_id = o.id AND p.at BETWEEN o.at - interval '1 s' AND o.at + interval '1 min'",
                    {"o": "orders", "p": "payments"})}[source]
    generator.use(**tables)
    if len(tables) > 1 and generator.random.random() < 0.5:
        text += f" AND {generator.condition(1)}"
    text += " WHERE o.id > 0" + pick("", lambda: f" AND {generator.condition(1)}")
    shape = "rows" if source == "table" else pick("rows", "groups", *["windows"] * 2 * (source != "streams"))
    if shape == "rows":
        values = [generator.value(2) for _ in range(3)]
    else:
        aggregates = [each for each in (generator.aggregate() for _ in range(3)) if "(DISTINCT " not in each.text]
        values = [generator.key(), Expression("count(*)", "bigint"), *aggregates]
        text += " GROUP BY 1"
        if shape == "windows":
            values += [Expression(name, "timestamptz") for name in ("window_start", "window_end")]
            text += pick(", tumble(o.at, '5 min')", ", hop(o.at, '5 min', every => '2 min')", ", session(o.at, '1 min')")
        text += pick("", " HAVING count(*) % 3 > 0")
    select = f"SELECT {generator.items(values)} FROM {text}"
    return Statement(select, select, [value.type for value in values], False, shape == "rows")


class Equivalence(SqlWorld):
    def setUp(self):
        super().setUp()
        self.rng = random.Random(SEED)
        self.parts = 0

    def create_inputs(self):
        for name, count in PARTITIONS.items():
            (self.stream if name in ("orders", "payments") else self.table)(name, partitions=count)
        self.put("customers", [(str(row["id"]), as_record(row, self.rng)) for row in make_rows(self.rng)["customers"]])

    def write_part(self):
        rows = make_rows(self.rng)
        for row in rows["orders"] + rows["payments"]:
            row["at"] += timedelta(seconds=self.parts * PART_SECONDS)
        for name in ("orders", "payments"):
            self.put(name, [(str(self.rng.random()), as_record(row, self.rng)) for row in rows[name]])
        self.put("people", [(str(row["id"]), self.rng.choice([as_record(row, self.rng)] * 3 + [None])) for row in rows["customers"]])
        self.parts += 1

    def close_windows(self):
        self.parts += 4
        value = json.dumps({"id": 0, "order_id": 0, "at": int(START.timestamp()) + self.parts * PART_SECONDS})
        for name in ("orders", "payments"):
            self.put(name, [{"value": value, "partition": partition} for partition in range(PARTITIONS[name])])

    def start_query(self, target, statement):
        needs_grace = "JOIN payments" in statement.ours or "window_start" in statement.ours
        return self.insert(f"INSERT INTO {target} {statement.ours}", *["--grace", GRACE] * needs_grace)

    def await_commits(self, workers):
        for target, worker in workers.items():
            self.until(lambda: worker.process.poll() is not None or self.has_read(target), f"{target} has committed")
            self.assertIsNone(worker.process.poll(), worker.log())

    def has_read(self, target):
        described = self.run_command("streams", "describe", f"sql-{target}", "--output", "json")
        return described.status == 0 and all(task["lag"] == 0 for stage in described.json()["stages"] for task in stage["tasks"])

    def compare(self, queries, workers):
        """Returns the number of rows."""
        def results(target):
            return rows_of(self.select(f"SELECT * FROM {target}"), queries[target])

        expected = {target: rows_of(self.select(each.ours), each) for target, each in queries.items()}
        self.await_commits(workers)
        for target, worker in workers.items():
            self.until(lambda: results(target) == expected[target], f"{queries[target].ours} gives its SELECT's rows")
            self.assertEqual(worker.stop(), 0, worker.log())
            self.assertEqual(results(target), expected[target], queries[target].ours)
        return sum(map(len, expected.values()))

    def test_generated_queries(self):
        generator, rows = Generator(self.rng), 0
        for batch in range(COUNT // AT_ONCE):
            if batch > 0:
                self.node.end(signal.SIGKILL)
                self.node = self.start(self.path(f"data-{batch}"))
                self.workers.clear()
            self.create_inputs()
            queries = {f"out{i}": continuous_query(generator) for i in range(AT_ONCE)}
            self.write_part()
            workers = {target: self.start_query(target, each) for target, each in queries.items()}
            self.await_commits(workers)
            self.write_part()
            for worker in workers.values():
                worker.process.send_signal(self.rng.choice([signal.SIGTERM, signal.SIGKILL]))
                worker.process.wait(PATIENCE)
            workers = {target: self.start_query(target, each) for target, each in queries.items()}
            self.await_commits(workers)
            self.write_part()
            self.await_commits(workers)
            self.close_windows()
            rows += self.compare(queries, workers)
        print(f"seed {SEED}: {COUNT} queries, {rows} rows")
        self.assertGreater(rows, 5 * COUNT)

    def test_the_examples_while_workers_and_a_node_are_killed(self):
        self.node.end()
        self.nodes.pop().log.close()
        self.start_three_nodes()
        self.create_inputs()
        queries = {target: Statement(text, text, types) for target, text, types in (
            ("portuguese", "SELECT id AS c0, name AS c1 FROM people WHERE land = 'PT'", ["numeric", "text"]),
            ("revenue", "SELECT shop AS c0, window_start AS c1, sum(price) AS c2 FROM orders WHERE id > 0 "
                        "GROUP BY shop, tumble(at, '1 minute')", ["text", "timestamptz", "numeric"]),
            ("unpaid", "SELECT o.id AS c0 FROM orders o LEFT JOIN payments p ON p.order_id = o.id AND p.at BETWEEN o.at AND o.at + "
                       "interval '1 minute' WHERE p.order_id IS NULL AND o.id > 0", ["numeric"]))}
        workers = {target: self.start_query(target, each) for target, each in queries.items()}
        for step in range(3):
            others = [self.start_query(target, each) for target, each in queries.items()]
            self.await_commits(workers)
            self.write_part()
            if step == 1:
                self.rng.choice(self.nodes).end(signal.SIGKILL)
            for worker in others:
                worker.process.kill()
            self.await_commits(workers)
        self.close_windows()
        self.assertGreater(self.compare(queries, workers), 100)


if __name__ == "__main__":
    unittest.main()
