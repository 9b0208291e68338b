"""examples/word_count.cpp and examples/revenue.cpp, built against the installed package, on a real node."""
import json
import os
import sys
import unittest
from collections import Counter
from pathlib import Path

TREE = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TREE / "tests" / "system"))

from stream_world import StreamWorld  # noqa: E402

EXAMPLES = Path(os.environ["PESSOA_EXAMPLES"])


class Examples(StreamWorld):
    def test_words_are_counted_exactly_although_workers_are_killed(self):
        real = TREE.parent / "shared" / "data" / "logs" / "hdfs.log"
        lines = (real if real.exists() else TREE / "docs" / "operating.md").read_bytes().splitlines(keepends=True)
        self.ok("topic", "create", "lines", "-p", "4")
        command = [EXAMPLES / "word_count", self.node.rpc, "lines", "counts"]
        workers = [self.spawn(command), self.spawn(command)]
        for part in range(3):
            self.ok("produce", "lines", "-f", "%v\\n", stdin=b"".join(lines[part::3]))
            if part < 2:
                self.read("counts", 1)
                workers[part].process.kill()
                workers.append(self.spawn(command))
        expected = Counter(word.decode() for line in lines for word in line.split())
        counts = Counter()
        for word, count in self.read("counts", expected.total()):
            counts[word] += 1
            self.assertEqual(int(count), counts[word], word)
        self.assertEqual(counts, expected)

    def test_revenue_comes_by_minute_and_a_bad_order_becomes_a_dead_letter(self):
        self.ok("topic", "create", "orders", "-p", "1")
        orders = [("Porto", 250, True, 1000), ("Faro", 1, False, 2000), ("Porto", 50, True, 59_999), ("Faro", 7, True, 70_000)]
        self.produce("orders", ["{"] + [dict(zip(("shop", "cents", "paid", "placed"), order)) for order in orders])
        self.spawn([EXAMPLES / "revenue", self.node.rpc, "orders", "revenue"])
        [(shop, result)] = self.read("revenue", 1)
        self.assertEqual((shop, json.loads(result)), ("Porto", {"start": 0, "end": 60_000, "value": 300}))
        self.assertEqual(self.read("sales.dead", 1), [("", "{")])

    def test_each_is_below_forty_lines(self):
        for name in ("word_count.cpp", "revenue.cpp"):
            self.assertLess(len((TREE / "examples" / name).read_text().splitlines()), 40)


if __name__ == "__main__":
    unittest.main()
