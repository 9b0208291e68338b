"""`pessoa connect rights` and `pessoa sql --rights` print all that a worker needs, and no more."""
import subprocess
import unittest

from local_server import LocalServer
from secured_world import SecuredWorld
from world import BINARY

CONNECTORS = """
[source.lines]
type = "file"
paths = ["orders.log"]
topic = "orders"
on_bad_record = "dead-letter"

[sink.copy]
type = "file"
topics = ["orders"]
directory = "copy"
"""
STATEMENT = "INSERT INTO totals SELECT s.city, sum(o.amount) AS total FROM orders o JOIN shops s ON o.shop = s.id GROUP BY s.city"


class WorkerRights(SecuredWorld):
    def rights(self, *command):
        return self.ok(*command).out.decode().splitlines()

    def user_with(self, name, rights):
        login = self.user(name)
        for operation, kind, pattern in map(str.split, rights):
            self.ok("acl", "add", name, operation, f"--{kind}", pattern)
        return ["--client-settings", login]

    def test_workers_run_with_their_rights_and_read_nothing_else(self):
        self.node()
        self.ok("topic", "create", "shops", "--config", "cleanup.policy=compact")
        self.ok("produce", "shops", "--key", "a", stdin=b'{"id": "a", "city": "Porto"}\n')
        self.save("orders.log", '{"shop": "a", "amount": 2}\n')
        file = self.save("connect.toml", CONNECTORS)
        connector = self.user_with("connector", self.rights("connect", "rights", file))
        self.ok("connect", "run", file, "-e", *connector)
        self.fails(5, "shops", "consume", "shops", "-e", *connector)

        sql = ["sql", STATEMENT, "--name", "cities", "--on-bad-record", "dead-letter"]
        query = self.user_with("query", self.rights(*sql, "--rights"))
        with subprocess.Popen([BINARY, *sql, *query], env=self.env) as process:
            try:
                self.await_everywhere(lambda _: b"totals" in self.ok("topic", "list").out)
                self.await_everywhere(lambda _: b'"total":2' in self.ok("consume", "totals", "-e").out)
            finally:
                process.terminate()
        self.assertEqual(process.returncode, 0)
        self.fails(5, "connect.lines", "consume", "connect.lines", "-e", *query)
        self.fails(5, "orders", "produce", "orders", *query, stdin=b"{}\n")

    def test_a_team_runs_a_query_within_its_prefix_and_another_user_goes_on_with_it(self):
        def count_to(total, *login):
            self.ok("produce", "pay.in", stdin=b"{}\n")
            with subprocess.Popen([BINARY, "sql", statement, *login], env=self.env) as process:
                try:
                    self.await_everywhere(lambda _: f'{{"n":{total}}}'.encode() in self.run_command("consume", "pay.out", "-e").out)
                finally:
                    process.terminate()

        self.node()
        self.ok("topic", "create", "pay.in")
        statement = "INSERT INTO pay.out SELECT count(*) AS n FROM pay.in"
        team = self.user_with("pay", [f"all {kind} pay.*" for kind in ("topic", "group", "transactional-id")])
        count_to(1, *team)
        count_to(2)
        self.assertEqual(self.ok("consume", "pay.out", "-e").out, b'{"n":1}\n{"n":2}\n')
        self.assertNotIn(b"sql-", self.ok("topic", "list").out)
        self.ok("streams", "delete", "pay.out.query", "--yes")
        self.fails(5, "cannot see whether the query sql-pay.out", "sql", statement, *team)

    def test_each_kind_of_query_runs_and_reads_nothing_of_one_whose_name_extends_its_own(self):
        self.node()
        self.ok("topic", "create", "salaries", "-p", "1", "--config", "cleanup.policy=compact")
        self.ok("topic", "create", "orders", "-p", "1")
        self.ok("topic", "create", "payments", "-p", "1")
        for topic in "salaries", "orders", "payments":
            self.ok("produce", topic, "--key", "a", stdin=b'{"id": "a", "amount": 2, "at": "2026-01-01T00:00:00Z"}\n')
        statements = {"totals": "SELECT o.id, p.amount AS total FROM orders o JOIN payments p ON o.id = p.id"
                                " AND p.at BETWEEN o.at AND o.at + INTERVAL '1 minute'",
                      "totals.eu": "SELECT id, sum(amount) AS total FROM salaries GROUP BY id",
                      "totals.us": "SELECT id, sum(amount) AS total FROM payments GROUP BY id"}
        logins = {}
        for target, select in statements.items():
            sql = ["sql", f'INSERT INTO "{target}" {select}', *(["--grace", "0s"] if "JOIN" in select else [])]
            logins[target] = self.user_with(target, self.rights(*sql, "--rights"))
            with subprocess.Popen([BINARY, *sql, *logins[target]], env=self.env) as process:
                try:
                    self.await_everywhere(lambda _: b'"total":2' in self.run_command("consume", target, "-e").out)
                finally:
                    process.terminate()
            self.assertEqual(process.returncode, 0)
        for target, part in (("totals.eu", "view.changelog"), ("totals.eu", "_reports.changelog"), ("totals.us", "groups.repartition"),
                             ("totals.us", "totals.changelog")):
            topic = f"sql-{target}.{part}"
            self.ok("consume", topic, "-e", *logins[target])
            self.fails(5, topic, "consume", topic, "-e", *logins["totals"])
        for name in "sql-totals.eu.view.changelog.0", "sql-totals.us.payments.0":
            self.fails(5, name, "produce", "totals", "--atomic", "--transactional-id", name, *logins["totals"], stdin=b"{}\n")

    def test_the_parts_of_a_file_run_with_their_rights(self):
        self.node()
        server = LocalServer(self.addCleanup, lambda _: (422, "no"))
        file = self.save("parts.toml", f"""
            source.tick = {{ type = "schedule", cron = "* * * * * *", topic = "ticks" }}
            query.jobs.sql = "INSERT INTO jobs SELECT time FROM ticks"
            worker.mail = {{ topics = ["jobs"], url = "{server.url}" }}""")
        login = self.user_with("parts", self.rights("run", "--rights", file))
        with subprocess.Popen([BINARY, "run", file, *login], env=self.env) as process:
            try:
                self.await_everywhere(lambda _: b"time" in self.run_command("consume", "mail.dead", "-e").out)
            finally:
                process.terminate()
        self.assertEqual(process.returncode, 0)

    def test_rights_need_neither_a_cluster_nor_the_other_system(self):
        file = self.save("connect.toml", """
            [client]
            sasl.password = { env = "UNSET" }
            [source.shop]
            type = "postgres"
            url = "postgresql://localhost/shop"
            tables = ["Orders", 'eu."Order Items"']
            topic = "{schema}.{table}"
            [source.back]
            type = "s3"
            region = "eu-west-1"
            bucket = "archive"
            credentials_from = "variables"
            restore = true
            topic = "back.{topic}"
            [sink.copy]
            type = "postgres"
            url = "postgresql://localhost/copy"
            topics = ["sales"]
            source = "other"
            decode = true
            """)
        rights = self.rights("connect", "rights", file)
        self.assertEqual([line.split()[2] for line in rights if line.startswith("write")], ["back.*", "eu.Order_Items", "public.orders"])
        self.assertEqual([line.split()[2] for line in rights if line.startswith("read")],
                         ["__pessoa_schemas", "back.*", "connect.other", "eu.Order_Items", "public.orders", "sales"])
        self.assertEqual([line.split()[2] for line in rights if "transactional" in line], ["connect.back.0", "connect.shop.0"])
        self.assertEqual(self.rights("sql", "SELECT * FROM a", "--decode", "--rights"), ["read topic __pessoa_schemas", "read topic a"])
        self.fails(2, "a*", "sql", 'SELECT * FROM "a*"', "--rights")


if __name__ == "__main__":
    unittest.main()
