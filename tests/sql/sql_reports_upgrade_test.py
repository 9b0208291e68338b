"""The workers and the tools of the release PESSOA_OLD_BIN work beside the reports of workers."""
import os
import subprocess
import unittest

from sql_reports_test import COUNT, GOOD, SHORT_SESSION, Reports
from world import PATIENCE

OLD = os.environ["PESSOA_OLD_BIN"]


class EarlierRelease(Reports):
    def old(self, *arguments):
        return subprocess.run([OLD, *arguments], env=self.env, capture_output=True, timeout=PATIENCE, check=True, text=True).stdout

    def start_old(self):
        return self.spawn([OLD, *COUNT, *SHORT_SESSION, "--on-bad-record", "skip"])

    def count_to(self, total):
        for partition in "01":
            self.produce("orders", ["nonsense", GOOD], "-p", partition)
        self.until(lambda: self.written("counts")[-1:] == [("Porto", {"n": total})], f"the count is {total}")

    def test_workers_of_both_releases_take_turns(self):
        self.stream("orders", partitions=2)
        old = self.start_old()
        self.count_to(2)
        self.assertEqual([self.describe("count")[name] for name in ("condition", "statement", "counts")], ["running", None, None])
        self.assertEqual(old.stop(), 0)
        self.assertEqual(self.describe("count")["condition"], "inactive")

        new = self.start_count("--on-bad-record", "skip")
        self.count_to(4)
        old = self.start_old()
        self.await_condition("count", "running", 2)
        self.assertIn("count: 2 workers", self.old("streams", "describe", "count"))
        self.assertEqual(new.stop(), 0)
        self.count_to(6)
        old.process.kill()
        self.await_condition("count", "inactive", 0)
        self.assertEqual(self.counts("count"), (0, 2))

        new = self.start_count("--on-bad-record", "skip")
        self.count_to(8)
        self.assertEqual(new.stop(), 0)
        self.assertEqual(self.counts("count"), (0, 4))
        self.old("streams", "reset", "count", "--yes")
        self.assertNotIn(b"count.", self.ok("topic", "list").out)


if __name__ == "__main__":
    unittest.main()
