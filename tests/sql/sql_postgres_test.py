"""The manual's example: two captured tables, joined and summed by minute into a third."""
import re
import shlex
import unittest
from pathlib import Path

from connect_servers import Postgres
from sql_world import SqlWorld
from world import BINARY

SECTION = (Path(__file__).resolve().parents[2] / "docs/sql.md").read_text().partition("## From PostgreSQL to PostgreSQL")[2]
SHOP = """
    CREATE TABLE customers (id bigint PRIMARY KEY, land text);
    CREATE TABLE orders (id serial PRIMARY KEY, customer bigint REFERENCES customers, amount numeric(10, 2), at timestamptz);
    INSERT INTO customers SELECT i, (ARRAY['PT', 'SE', NULL])[i % 3 + 1] FROM generate_series(1, 50) i;
    INSERT INTO orders (customer, amount, at)
        SELECT nullif(i % 51, 0), i * 1.37, now() - interval '2 hours' + i * interval '1.5 s' FROM generate_series(1, 2000) i;"""
EXPECTED = """SELECT coalesce(land, 'unknown'), date_trunc('minute', at), sum(amount) FROM orders LEFT JOIN customers c ON c.id = customer
              WHERE at < now() - interval '30 minutes' GROUP BY 1, 2 ORDER BY 1, 2"""


def block(language):
    return SECTION.partition(f"```{language}\n")[2].partition("```")[0]


class FromPostgresToPostgres(SqlWorld):
    def test_the_manuals_example(self):
        server = Postgres(self.addCleanup, "fsync=off")
        server.sql("postgres", "CREATE USER shop PASSWORD 'secret'; CREATE DATABASE shop OWNER shop")
        server.sql("shop", "SET ROLE shop;" + SHOP + block("sql"))
        self.env.update(SHOP_PASSWORD="secret")
        file = Path(self.path("shop.toml"))
        file.write_text(block("toml").replace("localhost", f"127.0.0.1:{server.port}"))
        server.sql("shop", "\n".join(re.findall(r"(?m)^ +(.*;)$", self.run_command("connect", "check", file).out.decode())))
        for command in re.split(r"(?m)^pessoa ", block("sh not-run"))[1:]:
            words = shlex.split(command.replace("shop.toml", str(file)))
            if words[-1] == "&":
                self.spawn([BINARY, *words[:-1]])
            else:
                self.ok(*words)
        # Orders of the present, in every partition, close the windows without a wait for idleness.
        server.sql("shop", """BEGIN; INSERT INTO customers VALUES (51, 'NO');
                              INSERT INTO orders (customer, amount, at) VALUES (51, 0.01, now() - interval '1 hour'); COMMIT;
                              INSERT INTO orders (customer, amount, at) SELECT 1, 1, now() FROM generate_series(1, 100)""")
        expected = server.sql("shop", EXPECTED)
        self.assertGreater(len(expected), 150)
        self.until(lambda: server.sql("shop", "SELECT * FROM revenue ORDER BY 1, 2") == expected, "the third table has the sums")


if __name__ == "__main__":
    unittest.main()
