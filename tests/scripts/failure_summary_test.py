"""The last lines of a red scripts/test, from what the real ctest writes about tests that fail in each way."""
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SUMMARY = Path(__file__).resolve().with_name("failure_summary.py")
NOISE = "print('a line of a log\\n' * 500)\n"
TESTS = {
    "unit (a.b)": NOISE + "import unittest\nclass T(unittest.TestCase):\n    def test_sum(self):\n        self.assertEqual(1 + 1, 3)\n"
                          "unittest.main()",
    "catch": "print('tests/a.cpp:7: FAILED:\\n  CHECK( a == b )\\nwith expansion:\\n  1 == 2')\n" + NOISE + "exit(1)",
    "scenario": NOISE + "print('chaos: kill: FAILED: 3 records are lost')\nexit(1)",
    "crash": NOISE + "raise OSError('no such port')",
    "hang": "import signal\nprint('waiting for a leader', flush=True)\nsignal.pause()",
    "skipped": "exit(77)",
    "good": "print('FAILED: only a word')",
}


class Summary(unittest.TestCase):
    def test_each_failed_test_is_named_with_its_reason_in_a_few_lines(self):
        with tempfile.TemporaryDirectory() as folder:
            lines = ['add_test(missing "/no/such/program")']
            for number, (name, program) in enumerate(TESTS.items()):
                Path(folder, f"{number}.py").write_text(program)
                lines.append(f'add_test("{name}" "{sys.executable}" "{number}.py")')
            lines += ["set_tests_properties(hang PROPERTIES TIMEOUT 3)", "set_tests_properties(skipped PROPERTIES SKIP_RETURN_CODE 77)"]
            Path(folder, "CTestTestfile.cmake").write_text("\n".join(lines))
            subprocess.run(["ctest", "--output-junit", "results.xml", "-O", "ctest.log"], cwd=folder, capture_output=True, timeout=60)
            printed = subprocess.run([sys.executable, "-B", SUMMARY, "results.xml", "ctest.log"],
                                     cwd=folder, capture_output=True, text=True, timeout=60, check=True).stdout
            reasons = {part.split(" (")[0]: part for part in printed.split("test: FAILED: ")[1:]}
            self.assertEqual(set(reasons), {"missing", "unit", "catch", "scenario", "crash", "hang"})
            for name, reason in [("unit", "AssertionError: 2 != 3"), ("catch", "1 == 2"), ("scenario", "3 records are lost"),
                                 ("crash", "OSError: no such port"), ("hang", "waiting for a leader"), ("hang", "(Timeout, ")]:
                self.assertIn(reason, reasons[name])
                self.assertLessEqual(len(reasons[name].splitlines()), 10)
            again = reasons["unit"].split("again: ")[1]
            rerun = subprocess.run(again, shell=True, cwd=folder, capture_output=True, text=True, timeout=60)
            self.assertIn("1 tests failed out of 1", rerun.stdout)


if __name__ == "__main__":
    unittest.main()
