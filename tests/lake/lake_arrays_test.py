"""PostgreSQL's arrays become Iceberg's lists."""
import json
import unittest
from decimal import Decimal

from connect_servers import Postgres
from lake_world import LakeWorld


class Arrays(LakeWorld):
    def test_they_are_lists_and_odd_ones_are_kept(self):
        server = Postgres(self.addCleanup, "fsync=off")
        server.sql("postgres", """CREATE TABLE t (id int PRIMARY KEY, tags text[], prices numeric(5, 2)[]);
                                  ALTER TABLE t REPLICA IDENTITY FULL;
                                  INSERT INTO t VALUES (1, '{vip,"new york",NULL}', '{1.5}'), (2, '[0:0]={a}', '{{1},{2}}')""")
        self.catch_up({"source.db": {"type": "postgres", "url": server.url("postgres"), "tables": ["t"], "topic": "{table}"}})
        self.fill("t", "-c", "keep_misfits=true")
        self.assertEqual(self.types("t"), {"id": "int", "tags": "list<string>", "prices": "list<decimal(5, 2)>"})
        plain, odd = sorted(self.rows("t"), key=lambda row: row["id"])
        self.assertEqual((plain["tags"], plain["prices"], plain["_rest"]), (["vip", "new york", None], [Decimal("1.50")], None))
        self.assertEqual(json.loads(odd["_rest"]), {"tags": "[0:0]={a}", "prices": [["1.00"], ["2.00"]]})
        self.assertTrue(self.verify("t")["differs"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
