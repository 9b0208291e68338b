"""Large groups and large revisions stay within --memory and the writer's buffer, and no transaction times out.

PESSOA_TABLE_ROWS sets their size.
"""
import os
import re
import unittest
import urllib.request
from pathlib import Path

from sql_world import parse
from table_world import TableWorld
from tier import long_test
from world import BINARY, PATIENCE, reserve_port

ROWS = int(os.environ.get("PESSOA_TABLE_ROWS", "1000000"))
MEMORY_MIB, WRITER_MIB = 128, 64
LONG_PATIENCE = PATIENCE + ROWS // 500


@long_test
class LargeTables(TableWorld):
    def write(self, topic, lines):
        Path(self.path("lines")).write_text("".join(line + "\n" for line in lines))
        self.ok("produce", topic, "-f", "%k %v\n", "-Z", "null", self.path("lines"))

    def start_query(self, select):
        self.port = self.enterContext(reserve_port()).getsockname()[1]
        self.table("out")
        self.query = self.spawn([BINARY, "sql", "--memory", f"{MEMORY_MIB}MiB", "--metrics-listen", f"127.0.0.1:{self.port}",
                                 f"INSERT INTO out {select}"])

    def results_from(self, offset):
        return [parse(line) for line in self.ok("consume", "out", "-o", str(offset), "-e", "-Z", "null").out.splitlines()]

    def await_result(self, row):
        def difference():
            self.check_running()
            newest = self.results_from(-20)
            return row not in newest and f"the newest results are {newest[-2:]}, not {row}\n{self.query.log()[-2000:]}"

        self.wait(difference, LONG_PATIENCE)

    def end_of_output(self):
        return self.ok("topic", "describe", "out", "--output", "json").json()["partitions"][0]["highWatermark"]

    def check_limits(self):
        peak = int(re.search(r"VmHWM:\s*(\d+) kB", Path(f"/proc/{self.query.process.pid}/status").read_text())[1]) / 1024
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/metrics", timeout=PATIENCE) as answer:
            restarts = re.search(r"(?m)^pessoa_streams_task_restarts_total\S* (\S+)$", answer.read().decode())[1]
        print(f"{self._testMethodName}: {ROWS} rows, a peak of {peak:.0f} MiB, {restarts} restarts of tasks")
        self.assertLess(peak, MEMORY_MIB + WRITER_MIB)
        self.assertEqual(float(restarts), 0, self.query.log())
        self.end([self.query])

    def test_a_group_of_distinct_values_loses_its_maximum_again_and_again(self):
        losses = ROWS // 10
        self.table("readings")
        # The factor is prime, so the values come in a scattered order.
        self.write("readings", (f'{v} {{"v":{v}}}' for v in (i * 15_485_863 % ROWS for i in range(ROWS))))
        self.start_query("SELECT max(v) AS largest, count(DISTINCT v) AS n FROM readings")
        self.await_result({"largest": ROWS - 1, "n": ROWS})
        filled = self.end_of_output()
        self.write("readings", (f"{ROWS - 1 - i} null" for i in range(losses)))
        self.await_result({"largest": ROWS - losses - 1, "n": ROWS - losses})
        counts = [row["n"] for row in self.results_from(filled)]
        self.assertEqual(self.results_from(filled), [{"largest": n - 1, "n": n} for n in sorted(set(counts), reverse=True)])
        self.check_limits()

    def test_a_customer_with_very_many_orders_moves(self):
        self.table("customers", [("1", {"id": 1, "land": "PT"})])
        self.table("orders")
        self.write("orders", (f'{i} {{"customer":1,"amount":"0.25"}}' for i in range(ROWS)))
        self.start_query("SELECT c.land, count(*) AS n, sum(o.amount) AS total FROM orders o JOIN customers c ON c.id = o.customer "
                         "GROUP BY 1")
        self.await_result({"land": "PT", "n": ROWS, "total": ROWS / 4})
        self.put("customers", [("1", {"id": 1, "land": "SE"})])
        self.await_result({"land": "SE", "n": ROWS, "total": ROWS / 4})
        self.assertIn(None, self.results_from(-20), "the empty group has a tombstone")
        self.check_limits()


if __name__ == "__main__":
    unittest.main(verbosity=2)
