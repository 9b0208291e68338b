"""A release's connector files move records. Only the addresses and paths in them are replaced, by those of the test."""
import json
import os
import subprocess
import unittest
from pathlib import Path

from connect_servers import Postgres
from connect_world import ConnectWorld
from local_server import LocalServer
from s3_stand_in import S3StandIn
from search_stand_in import SearchStandIn
from world import PATIENCE

FILES = Path(os.environ["PESSOA_EXAMPLE_SOURCES"], "connect")


class Connectors(ConnectWorld):
    def run_file(self, name, places):
        text = (FILES / name).read_text()
        for named, ours in places.items():
            self.assertIn(named, text)
            text = text.replace(named, ours)
        self.assertNotRegex(text, "localhost")
        Path(self.path(name)).write_text(text)
        self.ok("connect", "run", self.path(name), "-e")

    def test_a_log_and_its_rotated_file_reach_the_archive(self):
        Path(self.path("app.log.1")).write_text("old\n")
        Path(self.path("app.log")).write_text("new\nnewer\n")
        self.run_file("file-source.toml", {"/var/log/app": self.root})
        self.assertCountEqual(self.values("logs"), ["old", "new", "newer"])
        self.run_file("file-sink.toml", {"/var/lib/pessoa-connect": self.root})
        archived = subprocess.run(["zstd", "-dc", *Path(self.path("archive")).rglob("*.zst")], stdin=subprocess.DEVNULL,
                                  stdout=subprocess.PIPE, check=True, timeout=PATIENCE).stdout
        self.assertCountEqual([json.loads(line)["value"] for line in archived.splitlines()], ["old", "new", "newer"])

    def test_large_orders_reach_the_webhook(self):
        server = LocalServer(self.addCleanup, lambda _: (204, ""))
        self.produce("shop.orders", [{"cents": 100_000}, {"cents": 100_001}])
        self.env["WEBHOOK_TOKEN"] = "t0ken"
        self.run_file("http-sink.toml", {"localhost:8080": server.url.removeprefix("http://")})
        self.assertEqual([(each.method, each.path, each.headers["Authorization"], json.loads(each.body)) for each in server.requests],
                         [("POST", "/orders", "Bearer t0ken", {"cents": 100_001})])

    def test_a_topic_comes_back_from_the_bucket(self):
        server = S3StandIn(self.addCleanup)
        server.buckets["lake"] = {}
        self.env["S3_SECRET_KEY"] = server.PASSWORD
        self.put_records("shop.orders", ("1", "first"), ("2", "second"))
        for name in "s3-sink.toml", "s3-source.toml":
            self.run_file(name, {"http://localhost:9000": server.url})
        self.assertEqual([(each["key"], each["value"]) for each in self.records("restored.shop.orders")], [("1", "first"), ("2", "second")])

    def test_an_index_follows_the_orders(self):
        server = SearchStandIn(self.addCleanup)
        self.put_records("shop.orders", ('{"id":1}', '{"id":1,"cents":10}'), ('{"id":2}', '{"id":2,"cents":20}'), ('{"id":2}', None))
        self.run_file("elasticsearch-sink.toml", {"http://localhost:9200": server.url})
        self.assertEqual(server.documents("orders"), {"1": {"id": 1, "cents": 10}})

    def test_each_topic_becomes_a_table_of_the_lake(self):
        self.produce("orders", [{"cents": 10}, {"cents": 20}])
        self.produce("shop.payments", [{"cents": 30}])
        self.run_file("iceberg-sink.toml", {'to = "lake"': f'to = "{self.path("lake")}"'})
        report = json.loads(self.ok("lake", "verify", "--file", self.path("iceberg-sink.toml"), "--output", "json").out)
        self.assertEqual([table["equal"] for table in report["tables"]], [2, 1])

    def test_a_table_follows_the_captured_one(self):
        server = Postgres(self.addCleanup, "fsync=off")
        server.sql("postgres", """CREATE USER capture REPLICATION PASSWORD 'reads'; CREATE DATABASE shop OWNER capture;
                                  CREATE USER writer PASSWORD 'writes'; CREATE DATABASE reporting OWNER writer""")
        orders = "CREATE TABLE orders (id int PRIMARY KEY, cents int)"
        server.sql("reporting", f"SET ROLE writer; {orders}")
        server.sql("shop", f"SET ROLE capture; {orders}; CREATE TABLE customers (id int PRIMARY KEY); INSERT INTO customers VALUES (7)")
        self.env["SHOP_PASSWORD"] = "reads"
        Path(self.path("reporting.password")).write_text("writes\n")
        address = {"localhost": f"127.0.0.1:{server.port}"}
        for change in ("INSERT INTO orders VALUES (1, 10), (2, 20)", "UPDATE orders SET cents = 11; DELETE FROM orders WHERE id = 2"):
            self.until(lambda: not server.sql("shop", "SELECT 1 FROM pg_replication_slots WHERE active"), "the slot is free")
            server.sql("shop", change)
            self.run_file("postgres-source.toml", address)
        self.run_file("postgres-sink.toml", {**address, "/etc/pessoa": self.root})
        self.assertEqual(server.sql("reporting", "TABLE orders"), ["1|11"])
        self.assertEqual(self.values("shop.customers"), ['{"id":7}'])


if __name__ == "__main__":
    unittest.main()
