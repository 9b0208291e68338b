"""Continuous queries over tables that release 0.4 began go on, and write no result twice. PESSOA_OLD_BIN is its command."""
import os
import signal
import unittest
from unittest import mock

import world
from table_world import Outputs, TableWorld
from world import BINARY

OLD_BINARY = os.environ["PESSOA_OLD_BIN"]
ORDERS, CUSTOMERS = 40, 5
COPY = "SELECT id, amount FROM orders WHERE amount > 0"
JOIN = "SELECT o.id, o.amount, c.land FROM orders o JOIN customers c ON c.id = o.customer"


class ReleasedQueries(TableWorld):
    def setUp(self):
        with mock.patch.object(world, "BINARY", OLD_BINARY):
            super().setUp()
        self.amount = 0
        self.table("customers", [(str(i), {"id": i, "land": "PT"}) for i in range(CUSTOMERS)])
        self.table("orders", partitions=4)
        self.table("out", partitions=4)
        self.change(range(ORDERS))
        self.read_output()

    def read_output(self):
        self.outputs = Outputs(self, "out")

    def upgrade_node(self):
        self.end([self.outputs.reader], signal.SIGKILL)
        self.node.end()
        self.node = self.start(None, "--upkeep-interval", "200ms", new=False)
        self.read_output()

    def change(self, ids):
        """No two versions of a row are equal."""
        self.amount += 1
        self.put("orders", [(str(i), {"id": i, "customer": i % CUSTOMERS, "amount": self.amount}) for i in ids])

    def move(self, customer, land):
        self.put("customers", [(str(customer), land and {"id": customer, "land": land})])

    def start_query(self, program, select, *flags):
        return self.spawn([program, "sql", "--client-config", "session.timeout.ms=4000", *flags, f"INSERT INTO out {select}"])

    def await_results(self, select, workers=1):
        def difference():
            self.check_running()
            self.outputs.read()
            found = sorted(map(str, self.outputs.rows("out").values()))
            return found != expected and f"the output has {found}, not {expected}\n{self.workers[-1].log()}"

        expected = sorted(map(str, self.select(select)))
        self.await_groups({"sql-out": workers})
        self.wait(difference)

    def check_written_once(self, count=None):
        records, latest = self.written("out"), {}
        for key, value in records:
            self.assertNotEqual(latest.get(key, "nothing"), value, f"the result of {key} is repeated")
            latest[key] = value
        if count:
            self.assertEqual(len(records), count)

    def begin(self, select):
        old = self.start_query(OLD_BINARY, select)
        self.await_results(select)
        self.change(range(5))
        self.put("orders", [("39", None)])
        self.await_results(select)
        self.end([old])
        return ORDERS + 6

    def test_a_copy_of_a_table_continues(self):
        count = self.begin(COPY)
        self.upgrade_node()
        self.change(range(3))
        new = self.start_query(BINARY, COPY)
        self.put("orders", [("38", None)])
        self.await_results(COPY)
        self.end([new])
        self.check_written_once(count + 4)

    def test_a_changed_copy_of_a_table_writes_the_results_that_differ(self):
        count = self.begin(COPY)
        self.upgrade_node()
        changed = COPY.replace("amount > 0", "amount > 0 AND id >= 10")
        new = self.start_query(BINARY, changed)
        self.await_results(changed)
        self.end([new])
        self.check_written_once(count + 10)

    def test_a_copy_of_a_table_keeps_the_result_of_a_skipped_row_and_says_so(self):
        count = self.begin(COPY)
        self.upgrade_node()
        self.put("orders", [("1", {"id": 1, "amount": "n/a"})])
        new = self.start_query(BINARY, COPY, "--on-bad-record", "skip")
        self.await_log(new, "the row's earlier result stays in the output")
        self.end([new])
        self.check_written_once(count)

    def test_an_aggregate_of_the_command_goes_on_without_a_repartition(self):
        count = ["streams", "run", "count", "--from", "orders", "--to", "counts", "--count", "n"]
        old = self.spawn([OLD_BINARY, *count])
        self.await_written("counts", ORDERS)
        self.end([old])
        self.upgrade_node()
        self.change([1])
        self.spawn([BINARY, *count])
        self.assertEqual([value["n"] for key, value in self.await_written("counts", ORDERS + 1) if key == "1"], [1, 2])

    def test_a_join_continues_and_revises_only_its_outdated_results(self):
        count = self.begin(JOIN)
        self.move(0, "SE")
        self.upgrade_node()
        self.change([1, 2])
        new = self.start_query(BINARY, JOIN)
        self.await_results(JOIN)
        self.move(1, None)
        self.await_results(JOIN)
        self.end([new])
        new = self.start_query(BINARY, JOIN, "--state-dir", self.path("elsewhere"))
        self.change([2])
        self.await_results(JOIN)
        self.end([new])
        self.check_written_once(count + 2 + 2 * ORDERS // CUSTOMERS + 1)

    def test_a_join_continues_while_the_nodes_are_upgraded_later(self):
        count = self.begin(JOIN)
        new = self.start_query(BINARY, JOIN)
        self.change([1, 2])
        self.await_results(JOIN)
        self.end([new])
        refused = self.start_query(BINARY, "SELECT count(*) FROM orders", "--name", "total")
        refused.is_ended = True
        self.await_log(refused, "feature level 4")
        refused.process.kill()
        self.upgrade_node()
        new = self.start_query(BINARY, JOIN)
        self.move(0, "SE")
        self.await_results(JOIN)
        self.end([new])
        self.check_written_once(count + 2 + ORDERS // CUSTOMERS)

    def run_beside_old_workers(self, select):
        """Each release takes partitions over from the other. Returns the last worker."""
        self.upgrade_node()
        worker = self.start_query(OLD_BINARY, select)
        self.await_results(select)
        for program, how in ((BINARY, signal.SIGTERM), (OLD_BINARY, signal.SIGKILL), (BINARY, signal.SIGKILL)):
            earlier, worker = worker, self.start_query(program, select)
            self.change(range(0, 30, 2))
            self.await_results(select, 2)
            self.change(range(0, 30, 3))
            self.put("orders", [(str(30 + self.amount), None)])
            self.await_results(select, 2)
            self.end([earlier], how)
            self.change(range(0, 30, 5))
            self.await_results(select)
        return worker

    def test_a_copy_of_a_table_runs_beside_old_workers(self):
        self.end([self.run_beside_old_workers(COPY)])
        self.check_written_once()

    def test_a_join_runs_beside_old_workers(self):
        worker = self.run_beside_old_workers(JOIN)
        self.move(0, "SE")
        self.await_results(JOIN)
        self.end([worker])
        self.check_written_once()

    def test_an_aggregate_of_changes_keeps_its_results_and_warns(self):
        select = "SELECT count(*) AS n, sum(amount) AS total FROM changes(orders)"
        self.begin(select)
        self.upgrade_node()
        new = self.start_query(BINARY, select)
        self.change(range(3))
        self.await_results(select)
        self.await_log(new, "changes() counts every version of a row")
        self.assertEqual([row["n"] for row in self.outputs.rows("out").values()], [ORDERS + 5 + 3])


if __name__ == "__main__":
    unittest.main()
