"""From an empty cluster and one file: PostgreSQL, two views, a sink, an Iceberg table, a schedule and a worker by URL."""
import json
import os
import random
import unittest
from datetime import datetime

from capture_world import CaptureWorld
from lake_world import LakeWorld
from run_world import RunWorld
from tier import long_test

SEED = int(os.environ.get("PESSOA_SEED", "1"))
TOTALS = "SELECT shop, sum(amount) AS total, count(*) AS orders FROM {} GROUP BY shop"


class Pipeline(RunWorld, LakeWorld, CaptureWorld):  # type: ignore[misc]  # rows() is that of the lake
    def change(self, chance):
        rows = [(chance.randrange(200), chance.randrange(6), chance.randrange(1, 900)) for _ in range(40)]
        self.sql("".join(f"INSERT INTO orders VALUES ({id}, {shop}, {amount}) ON CONFLICT (id) DO UPDATE SET shop = {shop}, "
                         f"amount = {amount};" for id, shop, amount in rows) + f"DELETE FROM orders WHERE id % 17 = {chance.randrange(17)}")

    def is_exact(self):
        largest = self.run_command("consume", "largest", "--latest", "-f", "%v\n").out
        expected = self.sql(f"SELECT max(total) FROM ({TOTALS.format('orders')}) t")
        return ([str(json.loads(line)["total"]) for line in largest.splitlines()] == expected
                and not self.differences(f"(({TOTALS.format('orders')}))", "totals") and self.total("shop_orders") > 0
                and sorted(f"{row['id']}|{row['shop']}|{row['amount']}" for row in self.rows("shop_orders"))
                == sorted(self.sql("TABLE orders")))

    def differences(self, query, table):
        return self.sql(f"({query} EXCEPT TABLE {table}) UNION ALL (TABLE {table} EXCEPT {query})")

    def check(self, kills):
        chance = random.Random(SEED)
        self.serve()
        self.sql("""CREATE TABLE orders (id int PRIMARY KEY, shop int NOT NULL, amount int);
                    CREATE TABLE totals (shop int PRIMARY KEY, total bigint, orders bigint)""")
        self.change(chance)
        file = self.config({
            **self.source(tables=["orders"]), **self.sink(topics=["totals"], table="totals"),
            "query.totals": {"sql": "INSERT INTO totals " + TOTALS.format("shop.orders")},
            "query.largest": {"sql": "INSERT INTO largest SELECT max(total) AS total FROM totals"},
            "sink.lake": {"type": "iceberg", "topics": ["shop.*"], "to": str(self.lake), "interval": "500ms"},
            "source.tick": {"type": "schedule", "cron": "* * * * * *", "topic": "jobs"},
            "worker.reports": {"topics": ["jobs"], "url": self.url}})
        self.ok("run", "--check", file)
        processes = [self.run_file(file)]
        self.until(self.is_exact, "the first results are exact")
        self.assertNotRegex(processes[0].log(), "error|blocked")
        processes.append(self.run_file(file))
        for _ in range(kills):
            self.change(chance)
            processes.pop(0).process.kill()
            processes.append(self.run_file(file))
            self.change(chance)
            self.until(self.is_exact, "the results are exact")
        written = self.values("jobs")
        self.until(lambda: {each.body.decode() for each in self.requests} >= set(written), "each job is posted")
        times = [int(datetime.fromisoformat(json.loads(value)["time"]).timestamp()) for value in written]
        self.assertEqual(times, list(range(times[0], times[0] + len(times))))
        self.assertEqual(len({(each.body, each.headers["Idempotency-Key"]) for each in self.requests}),
                         len({each.body for each in self.requests}))
        self.assertEqual([each.stop() for each in processes], [0, 0], [each.log()[-2000:] for each in processes])

    def test_two_processes_share_the_file_while_one_is_killed(self):
        self.check(2)

    @long_test
    def test_twenty_kills(self):
        self.check(20)


if __name__ == "__main__":
    unittest.main(verbosity=2)
