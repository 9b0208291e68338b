"""The manual's example: two captured tables, joined and summed by minute into a third, which equals PostgreSQL's own result."""
import re
import shlex
import signal
import unittest
from pathlib import Path

from connect_servers import Postgres
from table_world import TableWorld
from tier import long_test
from world import BINARY

SECTION = (Path(__file__).resolve().parents[2] / "docs/sql.md").read_text().partition("## From PostgreSQL to PostgreSQL")[2]
ADD_ORDERS = """
    INSERT INTO orders (customer, amount, rate, at)
        SELECT nullif(i % 51, 0), i * 1.37, (ARRAY[1, 1.0, 2.50, 2.5, 0.125])[i % 5 + 1],
               timestamptz '2026-01-05 10:00Z' + i * 7919 % 500 * interval '2.5 s' FROM generate_series(1, 500) i;"""
SHOP = """
    CREATE TABLE customers (id bigint PRIMARY KEY, land text);
    CREATE TABLE orders (id serial PRIMARY KEY, customer bigint, amount numeric(10, 2), rate numeric, at timestamptz);
    INSERT INTO customers SELECT i, (ARRAY['PT', 'SE', NULL])[i % 3 + 1] FROM generate_series(1, 48) i;""" + ADD_ORDERS
JOINED = "FROM orders LEFT JOIN customers c ON c.id = customer"
# The statement that reads a sink's table, and the one that computes its rows.
REVENUE = ("SELECT * FROM revenue", f"SELECT coalesce(land, 'unknown'), date_trunc('minute', at), sum(amount) {JOINED} GROUP BY 1, 2")
PERIODS = ("SELECT * FROM periods", f"SELECT coalesce(land, '?'), date_bin('5 min', at, 'epoch'), sum(amount) {JOINED} GROUP BY 1, 2")
RATES = ("SELECT trim_scale(rate), orders, mean FROM rates", "SELECT trim_scale(rate), count(*), avg(amount) FROM orders GROUP BY 1")
VARIANTS = {
    "periods": ("land text, period timestamptz, total numeric, PRIMARY KEY (land, period)",
                "SELECT coalesce(c.land, '?') AS land, window_start AS period, sum(o.amount) AS total FROM shop.orders o "
                "LEFT JOIN shop.customers c ON c.id = o.customer GROUP BY 1, tumble(o.at, '5 minutes')"),
    "rates": ("rate numeric PRIMARY KEY, orders bigint, mean numeric",
              "SELECT rate::numeric AS rate, count(*) AS orders, avg(amount) AS mean FROM shop.orders GROUP BY 1")}
UPDATES = "UPDATE orders SET amount = amount + 0.01, at = at + interval '40 s' WHERE id % 3 = 0; UPDATE orders SET rate = 3.10 WHERE id = 7"
DELETES = "DELETE FROM orders WHERE id % 7 = 1 OR at < '2026-01-05 10:05Z' OR rate = 2.5; DELETE FROM customers WHERE id % 10 = 4"
MOVE = "UPDATE customers SET land = 'NO' WHERE id IN (1, 2); INSERT INTO customers VALUES (50, 'DK')"
MIGRATION = "ALTER TABLE orders ALTER amount TYPE numeric(12, 3) USING amount * 1.005, ADD note int DEFAULT 1"


class FromPostgresToPostgres(TableWorld):
    def start_example(self, *variants):
        self.server = Postgres(self.addCleanup, "fsync=off")
        self.server.sql("postgres", "CREATE USER shop PASSWORD 'secret'; CREATE DATABASE shop OWNER shop")
        self.change(SHOP + self.block("sql"))
        self.env.update(SHOP_PASSWORD="secret")
        self.file = Path(self.path("shop.toml"))
        settings = self.block("toml").replace("localhost", f"127.0.0.1:{self.server.port}")
        self.file.write_text(settings + "".join(settings[settings.index("[sink."):].replace("revenue", name) for name in variants))
        for name in variants:
            self.change(f"CREATE TABLE {name} ({VARIANTS[name][0]})")
            self.table(name)
        self.server.sql("shop", "\n".join(re.findall(r"(?m)^ +(.*;)$", self.run_command("connect", "check", self.file).out.decode())))
        self.running = []
        for command in re.split(r"(?m)^pessoa ", self.block("sh not-run"))[1:]:
            words = shlex.split(command.replace("shop.toml", str(self.file)))
            if words[-1] == "&":
                self.running.append(self.spawn([BINARY, *words[:-1], *["--client-config", "session.timeout.ms=4000"] * ("sql" in words)]))
            else:
                self.ok(*words)
        self.running += [self.insert(f"INSERT INTO {name} {VARIANTS[name][1]}") for name in variants]

    @staticmethod
    def block(language):
        return SECTION.partition(f"```{language}\n")[2].partition("```")[0]

    def change(self, statements):
        self.server.sql("shop", "SET ROLE shop;" + statements)

    def await_exact(self, *pairs):
        """Returns the number of rows."""
        def difference():
            self.check_running()
            for (read, _), rows in zip(pairs, expected):
                if (found := set(self.server.sql("shop", read))) != rows:
                    return (f"{read} lacks {sorted(rows - found)[:3]}, and has {sorted(found - rows)[:3]}\n"
                            + "\n".join(worker.log()[-1000:] for worker in self.running))
            return ""

        expected = [set(self.server.sql("shop", computed)) for _, computed in pairs]
        self.wait(difference)
        return sum(map(len, expected))

    def test_the_manuals_example(self):
        self.start_example()
        self.assertGreater(self.await_exact(REVENUE), 50)
        for statements in (UPDATES, DELETES, MOVE):
            self.change(statements)
            self.assertGreater(self.await_exact(REVENUE), 30)

    def restart(self, worker):
        self.end([worker], signal.SIGKILL)
        self.running[self.running.index(worker)] = self.spawn(worker.process.args)

    @long_test
    def test_the_example_and_its_variants_while_workers_and_a_node_are_killed(self):
        self.node.end()
        for each in (self.nodes.pop().log, *self.node.ports):
            each.close()
        self.start_three_nodes()
        self.start_example(*VARIANTS)
        self.await_exact(REVENUE, PERIODS, RATES)
        # The last one brings the rate 2.5 back in another spelling.
        steps = [UPDATES, DELETES, MOVE, MIGRATION, "all rows", "TRUNCATE orders", ADD_ORDERS, "TRUNCATE customers",
                 "DELETE FROM orders WHERE rate = 2.5; INSERT INTO orders (rate, at) VALUES (2.500, now())"]
        for number, step in enumerate(steps):
            if step == "all rows":
                self.ok("connect", "snapshot", self.file, "shop", "--all-rows")
                self.until(lambda: self.repeats_of_each_order() >= 2, "the rows are repeated, as after the migration")
            else:
                self.change(step)
            self.restart(self.running[number % len(self.running)])
            if step == MOVE:
                self.nodes[0].end(signal.SIGKILL)
            self.assertEqual(self.await_exact(REVENUE, PERIODS, RATES) == 0, step == "TRUNCATE orders")

    def repeats_of_each_order(self):
        headers = self.ok("consume", "shop.orders", "-o", "start", "-e", "-f", "%h\n").out.decode()
        return headers.count("again=") / int(self.server.sql("shop", "SELECT count(*) FROM orders")[0])


if __name__ == "__main__":
    unittest.main(verbosity=2)
