"""Readers of a table that librdkafka has written, alone or together with a producer that hashes keys otherwise."""
import json
import re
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

    def check_stalled(self):
        def described():
            return self.ok("streams", "describe", "sql-out").out.decode()

        self.until(lambda: "stalled" in described() and re.search(SPLIT, described()), "the view names the key")
        self.assertEqual([value for _, value in self.written("out")], [{"n": ROWS}])

    def test_a_view_stalls_before_its_count_is_wrong(self):
        worker = self.insert(COUNT)
        self.await_count(ROWS)
        self.assertEqual(worker.stop(), 0, worker.log())
        self.delete_with_another_hash()
        self.await_log(self.insert(COUNT), "pessoa topic copy t NEW")
        self.check_stalled()

    @long_test
    def test_so_does_its_standby_when_it_takes_over(self):
        first = self.insert(COUNT, "--state-dir", self.path("a"))
        self.await_count(ROWS)
        second = self.insert(COUNT, "--state-dir", self.path("b"))
        self.await_log(second, "stands by")
        self.delete_with_another_hash()
        self.check_stalled()
        first.process.kill()
        self.await_log(second, "has 1 task")
        self.await_log(second, "pessoa topic copy t NEW")
        self.check_stalled()

    def test_a_query_that_joins_the_table_stops(self):
        self.stream("s", [{"id": "k1"}])
        self.delete_with_another_hash()
        self.fails(1, SPLIT, "sql", "INSERT INTO out SELECT t.n FROM s JOIN t ON t._key = s.id")


if __name__ == "__main__":
    unittest.main(verbosity=2)
