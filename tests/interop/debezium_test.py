"""MariaDB through Debezium, a view and the PostgreSQL sink, against MariaDB's own answers (scripts/interop debezium)."""
import os
import random
import subprocess
import unittest

from capture_world import CaptureWorld
from cluster import until
from connect_servers import UNPRIVILEGED, Server
from jvm import JavaServer, reserve_address, write_properties
from world import BINARY, PATIENCE

SEED = int(os.environ.get("PESSOA_SEED", "1"))
TABLES = """CREATE DATABASE shop; USE shop;
    CREATE TABLE customers (id int PRIMARY KEY, land varchar(20) DEFAULT 'PT');
    CREATE TABLE orders (id bigint PRIMARY KEY, customer int, amount decimal(20, 2), day date, placed datetime(6))"""
TOTALS = """SELECT coalesce(c.land, 'none') AS land, count(*) AS n, sum(o.amount) AS total, max(o.day) AS last_day
            FROM {0}orders{1} o JOIN {0}customers{1} c ON o.customer = c.id GROUP BY 1"""


class MariaDb(Server):
    def __init__(self, on_exit):
        super().__init__(on_exit)
        self.hand_over()
        files = ["--no-defaults", f"--datadir={self.root}/data"]
        subprocess.run([*UNPRIVILEGED, "mariadb-install-db", *files, "--auth-root-authentication-method=normal"], check=True,
                       capture_output=True, cwd=self.root, timeout=120)
        self.launch(["/usr/sbin/mariadbd", *files, "--bind-address=127.0.0.1", f"--port={self.port}", f"--socket={self.root}/socket",
                     "--log-bin=log", "--binlog-format=ROW", "--server-id=1", "--character-set-server=utf8mb4"])
        self.await_ready(lambda: self.run("SELECT 1").returncode == 0)

    def run(self, text):
        return subprocess.run(["mariadb", "--no-defaults", "-BN", "-uroot", "-h127.0.0.1", f"-P{self.port}",
                               "--default-character-set=utf8mb4"], input=text, capture_output=True, encoding="utf-8", check=False,
                              timeout=PATIENCE)

    def sql(self, text):
        """The lines that it prints, with | between columns."""
        done = self.run(text)
        done.check_returncode()
        return done.stdout.replace("\t", "|").splitlines()


def random_statement(chance):
    number, customer = chance.randint(1, 60), chance.randint(1, 8)
    land = chance.choice(["'PT'", "'Côte'", "NULL"])
    day = f"{chance.choice([1969, 2027])}-0{chance.randint(1, 9)}-1{chance.randint(0, 9)}"
    return chance.choice([
        f"REPLACE INTO customers VALUES ({customer}, {land})",
        *[f"REPLACE INTO orders (id, customer, amount, day, placed) "
          f"VALUES ({number}, {customer}, {chance.randint(-10**4, 10**15)} / 100, '{day}', '{day} 23:59:59.25')"] * 4,
        f"UPDATE orders SET amount = amount - 0.01, customer = {customer} WHERE id % 7 = {number % 7}",
        f"UPDATE IGNORE orders SET id = id + 1 WHERE id = {number}",
        f"DELETE FROM orders WHERE id = {number}"])


class Debezium(CaptureWorld):
    def start_debezium(self, database):
        """With Kafka Connect's usual converter, and the one setting that the manual asks for."""
        worker = {"bootstrap.servers": self.node.kafka, "offset.storage.file.filename": self.path("offsets"),
                  "offset.flush.interval.ms": 2000, "plugin.discovery": "service_load", "listeners": f"http://{reserve_address(self)}",
                  "value.converter.replace.null.with.default": "false",
                  **{f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")}}
        connector = {"name": "shop", "connector.class": "io.debezium.connector.mariadb.MariaDbConnector", "topic.prefix": "db",
                     "database.hostname": "127.0.0.1", "database.port": database.port, "database.user": "root", "database.password": "",
                     "database.server.id": 2, "database.include.list": "shop", "include.schema.changes": "false",
                     "schema.history.internal.kafka.bootstrap.servers": self.node.kafka, "schema.history.internal.kafka.topic": "history"}
        return JavaServer(self, "org.apache.kafka.connect.cli.ConnectStandalone", write_properties(self.path("worker.properties"), worker),
                          write_properties(self.path("shop.properties"), connector))

    def copy_of(self, statement):
        return self.sql(statement) if self.sql("SELECT to_regclass('totals') IS NOT NULL AND to_regclass('orders') IS NOT NULL") == ["t"] \
            else None

    def test_a_view_and_the_sink_equal_mariadb_after_updates_and_deletes(self):
        chance, database = random.Random(SEED), MariaDb(self.addCleanup)

        def change():
            database.sql("USE shop;" + ";".join(random_statement(chance) for _ in range(300)))

        def await_copies():
            for ours, theirs in (("SELECT land, n, total::numeric(30, 2), last_day FROM totals", TOTALS.format("shop.", "")),
                                 ("SELECT id, customer, amount::numeric(30, 2), to_char(placed, 'YYYY-MM-DD HH24:MI:SS.US') "
                                  "FROM orders", "SELECT id, customer, amount, placed FROM shop.orders")):
                wanted = sorted(database.sql(theirs))
                try:
                    until(lambda ours=ours, wanted=wanted: sorted(self.copy_of("SET datestyle = ISO;" + ours) or []) == wanted, ours, 60)
                finally:
                    self.assertEqual(sorted(self.copy_of("SET datestyle = ISO;" + ours) or []), wanted,
                                     f"seed {SEED}: {[each.log()[-1500:] for each in (debezium, *self.workers)]}")

        database.sql(TABLES)
        change()
        for topic in "db.shop.orders", "db.shop.customers":
            self.ok("topic", "create", topic, "-p", "3")
        debezium = self.start_debezium(database)
        until(lambda: all(self.records(f"db.shop.{name}") for name in ("orders", "customers")), "the snapshot", 180)
        for topic in "db.shop.orders", "db.shop.customers":
            self.ok("topic", "columns", topic, "--envelope", "debezium")
        self.spawn([BINARY, "sql", "INSERT INTO totals " + TOTALS.format('"db.shop.', '"'), "--state-dir", self.path("view")])
        self.worker(self.config({f"sink.{table}": self.sink(topics=[topic], table=table, create=True)["sink.copy"]
                                 for table, topic in {"totals": "totals", "orders": "db.shop.orders"}.items()}))
        await_copies()
        for kills in False, True:
            change()
            if kills:
                debezium.kill()
                database.sql("ALTER TABLE shop.orders ADD note text")
                change()
                debezium.start()
            await_copies()


if __name__ == "__main__":
    unittest.main(verbosity=2)
