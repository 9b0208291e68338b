"""Readers of a table that librdkafka has written, alone or together with a producer that hashes keys otherwise."""
import json
import subprocess
import unittest

from sql_world import SqlWorld
from tier import long_test
from world import PATIENCE

ROWS = 20
SPLIT = r"(?s)the key 'k\d+' of topic t is in partitions \d and \d.*pessoa topic copy t NEW"
COUNT = "INSERT INTO out SELECT count(*) AS n FROM t"


class SplitKeys(SqlWorld):
    def setUp(self):
        super().setUp()
        self.table("t", partitions=4)
        self.kcat(json.dumps({"n": 1}))

    def kcat(self, value, *flags):
        """An empty value is a tombstone."""
        lines = "".join(f"k{key}={value}\n" for key in range(ROWS))
        subprocess.run(["kcat", "-P", "-Z", "-K=", "-b", self.node.kafka, "-t", "t", *flags], input=lines.encode(), check=True,
                       timeout=PATIENCE)

    def delete_with_another_hash(self):
        self.kcat("", "-X", "partitioner=murmur2_random")

    def await_count(self, count):
        self.until(lambda: [value for _, value in self.written("out")][-1:] == [{"n": count}], f"the count is {count}")

    def test_readers_that_end_stop_and_the_named_copy_has_the_right_rows(self):
        self.assertEqual(self.column("SELECT count(*) FROM t"), [ROWS])
        self.assertEqual(len(self.ok("consume", "t", "--latest").out.splitlines()), ROWS)
        self.delete_with_another_hash()
        self.assertEqual(self.fails(1, SPLIT, "consume", "t", "--latest").out, b"")
        self.fails(1, SPLIT, "sql", "SELECT count(*) FROM t")
        self.ok("topic", "copy", "t", "new")
        self.assertEqual(self.column("SELECT count(*) FROM new"), [0])

    def test_a_continuous_query_stops_before_its_count_is_wrong(self):
        worker = self.insert(COUNT)
        self.await_count(ROWS)
        self.assertEqual(worker.stop(), 0, worker.log())
        self.ok("consume", "sql-out.rows.changelog", "--latest")
        self.delete_with_another_hash()
        self.fails(1, SPLIT, "sql", COUNT)

    @long_test
    def test_workers_that_share_the_partitions_stop(self):
        workers = [self.insert(COUNT, "--state-dir", self.path(name)) for name in "ab"]
        self.await_count(ROWS)
        self.until(lambda: self.ok("streams", "describe", "sql-out", "--output", "json").json()["workers"] == 2, "both have tasks")
        self.delete_with_another_hash()
        for worker in workers:
            self.assertEqual(worker.process.wait(PATIENCE), 1, worker.log())
            self.assertRegex(worker.log(), SPLIT)

    def test_a_query_that_joins_the_table_stops(self):
        self.stream("s", [{"id": "k1"}])
        self.delete_with_another_hash()
        self.fails(1, SPLIT, "sql", "INSERT INTO out SELECT t.n FROM s JOIN t ON t._key = s.id")


if __name__ == "__main__":
    unittest.main(verbosity=2)
