"""Readers of a view never see an update as a delete and an insert."""
import random
import signal
import unittest
from decimal import Decimal

from table_world import Outputs, TableWorld

ORDERS, LANDS = 12, {0: "PT", 1: "PT", 2: "SE", 3: "NO"}
STEPS = 4  # that each worker publishes at least
SOURCE = "FROM orders o JOIN customers c ON c.id = o.customer"
TOTALS = "count(*) AS n, sum(o.amount) AS total, max(o.amount) AS largest"
# Each group of `single` has one row, and `exact` loses a group as soon as its count differs.
QUERIES = {"lands": f"SELECT c.land, {TOTALS} {SOURCE} GROUP BY 1",
           "exact": f"SELECT c.land, {TOTALS} {SOURCE} GROUP BY 1 HAVING count(*) = 3",
           "single": f"SELECT o.id, {TOTALS} FROM orders o GROUP BY 1",
           "everything": f"SELECT {TOTALS} FROM orders o",
           "hops": f"SELECT window_start, {TOTALS} FROM orders o GROUP BY hop(o.at, '2 minutes', every => '1 minute')"}


class Updates(TableWorld):
    def write_orders(self, ids):
        self.put("orders", [(str(i), {"id": i, "customer": i % len(LANDS), "at": f"2026-01-05T10:0{i % 5}:00Z",
                                      "amount": str(Decimal(self.rng.randrange(10**6)).scaleb(-self.rng.randrange(3)))}) for i in ids])

    def start_workers(self):
        return [self.insert(f"INSERT INTO {target} {select}") for target, select in QUERIES.items()]

    def await_answers(self, outputs):
        def canonical(rows):
            return sorted(sorted((name, str(value)) for name, value in row.items()) for row in rows)

        def difference():
            self.check_running()
            outputs.read()
            found = {target: canonical(outputs.rows(target).values()) for target in QUERIES}
            return next((f"{target} has {found[target]}, not {rows}" for target, rows in expected.items() if found[target] != rows), "")

        expected = {target: canonical(self.select(select)) for target, select in QUERIES.items()}
        self.wait(difference)

    def test_no_other_count_and_no_tombstone_appears_while_only_amounts_change(self):
        self.rng = random.Random(1)
        self.table("customers", [(str(i), {"id": i, "land": land}) for i, land in LANDS.items()])
        self.table("orders", partitions=2)
        self.write_orders(range(ORDERS))
        workers = self.start_workers()
        self.await_topics(*QUERIES)
        outputs = Outputs(self, *QUERIES)
        self.await_answers(outputs)
        counts = {target: {key: row["n"] for key, row in outputs.rows(target).items()} for target in QUERIES}
        outputs.records.clear()

        for how in (signal.SIGKILL, signal.SIGTERM):
            others = self.start_workers()
            for _ in range(STEPS):
                self.write_orders(self.rng.choices(range(ORDERS), k=40))
                self.await_answers(outputs)
            self.await_groups({f"sql-{target}": 2 for target in QUERIES})
            self.write_orders(self.rng.choices(range(ORDERS), k=200))
            self.end(workers, how)
            workers = others
        self.await_answers(outputs)
        for target in QUERIES:
            self.assertGreater(len(outputs.records[target]), 2 * STEPS, target)
            self.assertEqual({(key, row and row["n"]) for key, row in outputs.records[target]}, set(counts[target].items()), target)


if __name__ == "__main__":
    unittest.main()
