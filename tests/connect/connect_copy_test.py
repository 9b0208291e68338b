"""The manual's file for copying a database, on two fresh databases and with users who have no rights yet."""
import re
import unittest
from pathlib import Path

from connect_servers import Postgres
from connect_world import ConnectWorld

MANUAL = Path(__file__).resolve().parents[2] / "docs/connect.md"
TABLES = ("customers", "products", "orders", "order_items", "returns")
SHOP = """
    CREATE TYPE state AS ENUM ('open', 'paid');
    CREATE TABLE customers (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name text NOT NULL, email text UNIQUE, tags text[]);
    CREATE TABLE products (code varchar(12) PRIMARY KEY, price numeric(10, 2), facts jsonb);
    CREATE TABLE orders (id int, day date, customer bigint REFERENCES customers, state state, PRIMARY KEY (id, day))
        PARTITION BY RANGE (day);
    CREATE TABLE orders_2026 PARTITION OF orders FOR VALUES FROM ('2026-01-01') TO ('2027-01-01');
    CREATE TABLE order_items (order_id int, product varchar(12), quantity int, PRIMARY KEY (order_id, product));
    CREATE TABLE returns (id uuid PRIMARY KEY, at timestamptz);
    INSERT INTO customers (name, email, tags) VALUES ('first', 'first@example.com', '{a,b}'), ('second', NULL, NULL);
    INSERT INTO products VALUES ('tea', 4.5, '{"grams": 100}');
    INSERT INTO orders VALUES (1, '2026-03-01', 1, 'open'); INSERT INTO order_items VALUES (1, 'tea', 2)"""


class CopyOfADatabase(ConnectWorld):
    def test_one_check_one_file_and_one_run(self):
        server = Postgres(self.addCleanup, "fsync=off")
        server.sql("postgres", """CREATE DATABASE shop; CREATE DATABASE reporting;
                                  CREATE USER capture PASSWORD 'reads'; CREATE USER writer PASSWORD 'writes'""")
        server.sql("shop", SHOP)
        self.env.update(SHOP_PASSWORD="reads", REPORTING_PASSWORD="writes")
        text = MANUAL.read_text().partition("## Copy a database")[2].partition("```toml\n")[2].partition("```")[0]
        file = Path(self.path("copy.toml"))
        file.write_text(text.replace("localhost", f"127.0.0.1:{server.port}"))

        reports = self.run_command("connect", "check", file).out.decode().split("reporting (sink postgres)")
        for database, report in zip(("shop", "reporting"), reports, strict=True):
            server.sql(database, "\n".join(re.findall(r"(?m)^ +(.*;)$", report)))
        worker = self.worker(file)

        def are_equal():
            present = server.sql("reporting", f"SELECT 1 FROM pg_tables WHERE tablename IN {TABLES}")
            query = ";".join(f"SELECT to_jsonb(t) FROM {table} t ORDER BY 1" for table in TABLES)
            return len(present) == len(TABLES) and server.sql("shop", query) == server.sql("reporting", query)

        self.until(are_equal, "the copy has the first rows")
        server.sql("shop", """UPDATE orders SET state = 'paid'; DELETE FROM customers WHERE name = 'second'; TRUNCATE order_items;
                              ALTER TABLE products ADD channel text DEFAULT 'web'; INSERT INTO returns VALUES (gen_random_uuid(), now())""")
        self.until(are_equal, "the copy follows changes and a migration")
        self.assertNotIn("blocked", worker.log())


if __name__ == "__main__":
    unittest.main()
