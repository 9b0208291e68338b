"""The runner of the files of cases notices each kind of difference, and names its line. The argument is the runner."""
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

RUNNER = sys.argv.pop(1)
TOPIC = 'stream t\n  {"n": 1.50}\n  {"n": 2}\n'
# Each follows TOPIC: the text, the line of the failure, and a part of the report.
WRONG = [
    ("query SELECT n FROM t\n  [1.5] [2]", 4, "found    2 rows [1.50] [2]"),
    ("query SELECT n FROM t\n  [2] [1.50]", 4, "expected 2 rows [2] [1.50]"),
    ("query SELECT n FROM t\n  [2] [1.50] [2]\n  unordered", 4, "expected 3 rows"),
    ('query SELECT n FROM t\n  {"m": 1.50} {"m": 2}', 4, '{"n":2}'),
    ("query SELECT n FROM t\n  no rows", 4, "expected 0 rows"),
    ("query SELECT n FROM t\n  [1.50] [2]\n  warning n", 4, "missing: warning n"),
    ("append t\n  key=a tombstone\nquery SELECT n FROM t\n  [1.50] [2]", 6, "unexpected: skipped tombstones: 1"),
    ("query SELECT n FROM t\n  error zero", 4, "missing: error zero"),
    ("query SELECT n / (n - n) FROM t\n  no rows", 4, "unexpected: error"),
    ("query SELECT n / (n - n) FROM t\n  refused zero", 4, "missing: refused zero"),
    ("query SELECT n / (n - n) FROM t\n  error zero ... division", 4, "missing: error"),
    ("query SELECT n / (n - n) FROM t\n  error division ... zero\n  try nothing at all", 4, "unexpected: try"),
    ("query SELECT 1,\n  | 'é', n^othing(n) FROM t\n  refused nothing", 4, "missing: refused line 2, column 7:"),
    ("case one\nstream u\ncase two\nquery SELECT 1 FROM u\n  no rows", 7, "there is no topic u"),
    ("query SELECT n FROM t", 4, "expects nothing"), ("query SELECT 1\n  [1", 5, "is no JSON"), ("qurey SELECT 1", 4, "unknown word"),
    ("set zone Lisbon", 4, "cannot set"), ("append t\n  partition=1 {}", 5, "no such partition"), ("", 0, "has no query")]


class Runner(unittest.TestCase):
    def run_text(self, text):
        file = Path(self.enterContext(tempfile.TemporaryDirectory()), "case.txt")
        file.write_text(TOPIC + text + "\n")
        return subprocess.run([RUNNER, file], capture_output=True, encoding="utf-8", timeout=60)

    def test_a_right_file_passes(self):
        ended = self.run_text("query SELECT n FROM t\n  [2] [1.50]\n  unordered\n"
                              "query SELECT 1,\n  | 'é', ^nothing(n) FROM t\n  refused nothing")
        self.assertEqual(ended.returncode, 0, ended.stdout)
        self.assertIn("0 of 2 queries failed", ended.stdout)

    def test_a_wrong_file_fails_at_its_line(self):
        for text, line, report in WRONG:
            with self.subTest(text):
                ended = self.run_text(text)
                self.assertEqual(ended.returncode, 1, ended.stdout)
                self.assertIn(f"case.txt:{line}: ", ended.stdout)
                self.assertIn(report, ended.stdout)


if __name__ == "__main__":
    unittest.main()
