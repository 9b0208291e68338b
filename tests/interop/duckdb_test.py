"""The command lines that SQL's refusals and the manual show, run as they stand with DuckDB's program."""
import os
import subprocess
import unittest
from pathlib import Path

from sql_world import SqlWorld
from world import BINARY, PATIENCE

MANUAL = Path(__file__).resolve().parents[2] / "docs/sql.md"
ORDERS = b"id,shop,customer,amount\n1,Porto,7,9\n2,=o'k $(x),8,100\n3,Porto,8,\n4,Porto,7,20\n"
ANSWERS = {
    "SELECT median(amount) FROM orders": "20.0",
    "SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY amount) FROM orders -- the middle\n;": "20.0",
    "WITH orders AS (SELECT sum(amount) s FROM orders GROUP BY shop), b(t) AS (SELECT s FROM orders) SELECT median(t) FROM b": "64.5",
    "SELECT id FROM orders WHERE amount > (SELECT median(amount) FROM orders) AND shop IS NOT DISTINCT FROM '=o''k $(x)'": "2",
    "SELECT id FROM (SELECT id, count(*) OVER (PARTITION BY shop ORDER BY amount DESC) n FROM orders) t WHERE n = 2": "1",
    "SELECT sum(amount) OVER () FROM orders o, shop.customers WHERE customers.id = o.customer AND name = 'Ana' LIMIT 1": "29",
    'SELECT (SELECT count_if(true) FROM changes("shop.customers") WHERE extract(year from _time) > 2000) FROM shop.customers': "4",
    "SELECT listagg(shop, '+' ORDER BY id) FROM orders WHERE customer = 7": "Porto+Porto"}


class DuckDb(SqlWorld):
    def shell(self, line):
        """Its rows as CSV."""
        path = os.pathsep.join([os.path.dirname(BINARY), os.environ["PESSOA_INTEROP_DUCKDB"], os.environ["PATH"]])
        ended = subprocess.run(["sh", "-ec", 'duckdb() { command duckdb -csv -noheader "$@"; }\n' + line], cwd=self.path(""),
                               env={**self.env, "PATH": path}, capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(ended.returncode, 0, line + ended.stderr)
        return ended.stdout.strip()

    def test_the_lines_give_the_answers(self):
        self.ok("produce", "orders", "--create", "-f", "csv", stdin=ORDERS)
        self.table("shop.customers", [(str(key), {"id": key, "name": name}) for key, name in ((7, "A"), (7, "B"), (7, "Ana"), (8, "Ana"))]
                   + [("8", None)])
        for statement, answer in ANSWERS.items():
            with self.subTest(statement):
                self.assertEqual(self.shell(self.fails(2, "DuckDB", "sql", statement).err.decode().splitlines()[-1]), answer)
        block = MANUAL.read_text().partition("## Hand records to DuckDB")[2].partition("```sh not-run\n")[2].partition("```")[0]
        self.assertIn("Porto,14.5,2", self.shell(block))

    def test_the_line_keeps_the_time_zone(self):
        self.stream("sales", [{"at": "2026-01-05T20:00:00Z"}])
        self.env["TZ"] = "America/Lima"
        for flags, answer in ((), "20:00"), (("--time-zone", "Asia/Tokyo"), "05:00"), (("--time-zone", "+05:30"), "01:30"):
            refused = self.fails(2, "DuckDB", "sql", *flags, """SELECT strftime(median("at"), '%H:%M') FROM sales""")
            self.assertEqual(self.shell(refused.err.decode().splitlines()[-1]), answer)


if __name__ == "__main__":
    unittest.main()
