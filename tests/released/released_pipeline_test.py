"""A source, a query and two sinks that release 0.5 began on a secured cluster go on with the rights that they had.

PESSOA_OLD_BIN is that release's command.
"""
import os
import random
import unittest
from unittest import mock

import secured_world
import world
from capture_world import CaptureWorld
from world import BINARY

OLD_BINARY = os.environ["PESSOA_OLD_BIN"]
TOTALS = "SELECT land, count(*) AS n, sum(amount) AS total, max(priority{}) AS top FROM {} GROUP BY land"
# The prefix of each user's own topics, groups and transactional ids; then what it reads and writes.
RIGHTS = {"capture": ("connect.shop", ["shop.*"], ["shop.*"]),
          "totals": ("sql-totals", ["shop.orders"], ["totals"]),
          "copies": ("connect.copy", ["shop.*", "connect.shop", "totals"], [])}


class ReleasedPipeline(CaptureWorld, secured_world.SecuredWorld):
    def setUp(self):
        with mock.patch.object(world, "BINARY", OLD_BINARY):
            super().setUp()
            self.node.end()
            self.flags = ("--upkeep-interval", "200ms", "--secret-file", self.path("secret"))
            self.env["PESSOA_SECRET_FILE"] = self.path("secret")
            self.node = self.start(self.path("secured"), *self.flags)
            self.settings = {name: self.user_with_rights(name, *rights) for name, rights in RIGHTS.items()}
            for topic in "shop.orders", "totals":
                self.ok("topic", "create", topic, "-c", "cleanup.policy=compact")
        self.random = random.Random(1)
        self.sql("""CREATE TYPE priority AS ENUM ('low', 'medium', 'high');
                    CREATE TABLE orders (id int PRIMARY KEY, land text, amount numeric(8, 2), priority priority);
                    ALTER TABLE orders REPLICA IDENTITY FULL;
                    CREATE TABLE totals (land text PRIMARY KEY, n bigint, total numeric, top text)""")

    def user_with_rights(self, name, prefix, reads, writes):
        settings = self.user(name)
        for kind in "--topic", "--group", "--transactional-id":
            self.ok("acl", "add", name, "all", kind, prefix + "*")
        for operation, topics in ("read", reads), ("write", writes):
            for topic in topics:
                self.ok("acl", "add", name, operation, "--topic", topic)
        return settings

    def start_program(self, program, user):
        url = self.server.url(self.database)
        sinks = {"sink.copy": {"type": "postgres", "url": url, "topics": ["shop.orders"], "table": "orders_copy", "source": "shop",
                               "create": True},
                 "sink.copy-totals": {"type": "postgres", "url": url, "topics": ["totals"], "table": "totals"}}
        arguments = {"capture": ["connect", "run", self.config(self.source(tables=["orders"]))],
                     "copies": ["connect", "run", self.config(sinks)],
                     "totals": ["sql", "--client-config", "session.timeout.ms=4000",
                                "INSERT INTO totals " + TOTALS.format("", '"shop.orders"')]}[user]
        with mock.patch.dict(self.env, PESSOA_CLIENT_SETTINGS=self.settings[user], PESSOA_SECRET_FILE=""):
            return self.spawn([program, *arguments])

    def change_and_compare(self):
        draw = self.random
        for _ in range(15):
            self.sql(f"""DELETE FROM orders WHERE id = {draw.randrange(20)};
                         INSERT INTO orders VALUES ({draw.randrange(20)}, '{draw.choice("ABCD")}', {draw.randrange(9999)} / 100.0,
                                                    '{draw.choice(["low", "medium", "high"])}')
                         ON CONFLICT (id) DO UPDATE SET land = excluded.land, amount = excluded.amount""")
        # The query keeps its rules, by which an enum's labels are text.
        self.sql("CREATE OR REPLACE VIEW expected AS " + TOTALS.format("::text", "orders"))
        self.until(lambda: self.sql("SELECT to_regclass('orders_copy') IS NOT NULL") == ["t"], "the copy is created")
        self.until(lambda: not self.differences("expected", "totals") and not self.differences("orders", "orders_copy"),
                   "both tables are exact")

    def publisher_of(self, topic):
        return self.ok("topic", "columns", topic, "--output", "json").json()["publisher"]

    def test_the_node_and_then_each_program_is_upgraded(self):
        running = {user: self.start_program(OLD_BINARY, user) for user in RIGHTS}
        self.change_and_compare()
        self.fails(1, "upgrade|release", "topic", "columns", "totals", "--set", "-", stdin=b'{"columns": []}')

        self.node.end()
        self.node = self.start(self.path("secured"), *self.flags, "--listen", self.node.rpc, new=False)
        self.change_and_compare()
        for user in RIGHTS:
            running[user].process.kill()
            running[user] = self.start_program(BINARY, user)
            self.change_and_compare()
        self.assertEqual([self.publisher_of("shop.orders"), self.publisher_of("totals")], ["connector shop", "query sql-totals"])
        for worker in running.values():
            self.assertNotIn("lacks the right", worker.log())
        self.assertEqual(self.ok("sql", 'SELECT max(priority) FROM "shop.orders"', "--output", "csv").out.split()[-1], b"high")

        self.sql("DROP VIEW expected; ALTER TABLE orders RENAME amount TO net")
        self.until(lambda: "amount" in running["totals"].log().partition("warning")[2], "the query warns")
        self.assertIsNone(running["totals"].process.poll())


if __name__ == "__main__":
    unittest.main()
