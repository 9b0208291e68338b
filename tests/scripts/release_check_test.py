"""scripts/release-check in a repository of its own, with the stages of release_stand_ins.py."""
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

STAND_INS = Path(__file__).resolve().with_name("release_stand_ins.py")
PATIENCE = 60
A, B, C = "a: one (1+1)", "b.two", "c.three"


class ReleaseCheck(unittest.TestCase):
    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root, self.control = self.home / "repository", self.home / "control"
        for folder in (self.root, self.control, self.home / "shared/released"):
            folder.mkdir(parents=True)
        (self.home / "shared/released/check").touch()
        (self.control / "ran").touch()
        self.env = {"PATH": os.environ["PATH"], "HOME": str(self.home), "CONTROL": str(self.control), "SEEDS": "100",
                    "PESSOA_SHORT_TIER": "1"}
        self.git("init")
        self.simulator = f"#!/bin/sh\nexec '{sys.executable}' -S -B '{STAND_INS}' simulator \"$@\"\n"
        (self.root / "simulator").touch(0o755)
        self.commit({".gitignore": "/build/\n", "source": "1", "other": "1", "simulator": self.simulator})
        self.seen = 0

    def git(self, *arguments):
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments], cwd=self.root, env=self.env,
                              check=True, capture_output=True, text=True).stdout

    def commit(self, files):
        for name, text in files.items():
            (self.root / name).write_text(text)
        self.git("add", "--all")
        self.git("commit", "-m", "change")
        return self.git("rev-parse", "HEAD")[:8]

    def behave(self, part, behaviour=""):
        (self.control / part).write_text(behaviour)

    def start(self, *arguments):
        process = self.enterContext(subprocess.Popen([sys.executable, "-S", "-B", STAND_INS, "check", self.root, *arguments], env=self.env,
                                                     cwd=self.root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        self.addCleanup(process.terminate)
        return process

    def finish(self, process, status):
        """Returns the parts that have run since the last call."""
        self.output = process.communicate(timeout=PATIENCE)[0]
        self.assertEqual(process.returncode, status, self.output)
        self.rows = {cells[0]: cells[1:] for line in self.output.splitlines() if len(cells := re.split(" {2,}", line)) > 1}
        ran = (self.control / "ran").read_text().splitlines()[self.seen:]
        self.seen += len(ran)
        return ran

    def check(self, status, *arguments):
        return self.finish(self.start(*arguments), status)

    def results(self):
        return [self.rows[stage][0] for stage in ("tests", "suites", "seeds")]

    def start_until_it_hangs(self, part, *arguments):
        self.behave(part, "hang")
        process = self.start(*arguments)
        deadline = time.monotonic() + PATIENCE
        while not (self.control / "pids").exists():
            self.assertTrue(time.monotonic() < deadline and process.poll() is None, f"{part} did not start")
            time.sleep(0.01)
        self.behave(part)
        return process

    def assert_no_process_is_left(self):
        self.assertEqual([pid for pid in (self.control / "pids").read_text().split() if Path("/proc", pid).exists()], [])

    def test_a_result_counts_while_the_files_that_its_part_uses_are_unchanged(self):
        self.behave("x", "leave a server")
        (self.root / "source").write_text("uncommitted")
        self.assertEqual(self.check(3, "suites"), ["x", "y"])
        self.assert_no_process_is_left()
        self.assertEqual(self.results(), ["not run", "passed", "not run"])
        self.assertEqual(self.check(0), [A, B, C, "chunk 1"])
        self.assertEqual(self.rows["stage"], ["result", "commit", "time", "log"])
        self.assertIn(f"Test #2: {B}", (self.root / self.rows["tests"][3]).read_text())

        second = self.commit({"source": "1", "page.txt": ""})
        self.assertEqual(self.check(3, "--table"), [])
        self.assertEqual(self.results(), ["not compared"] * 3)
        shutil.rmtree(self.root / "build")
        self.assertEqual(self.check(0), [])
        self.assertEqual(self.rows["tests"][:2], ["passed", second])

        self.commit({"other": "2"})
        self.assertEqual(self.check(0), [B, "y"])
        self.commit({"source": "2"})
        self.assertEqual(self.check(0), [A, B, C, "x", "y"])

    def test_a_stage_outside_the_gate_runs_only_when_it_is_named_and_its_failure_counts(self):
        self.assertNotIn("z", self.check(0))
        self.assertNotIn("extra", self.output)
        self.behave("z", "fail")
        self.assertEqual(self.check(1, "extra"), ["z"])
        self.assertEqual(self.rows["(extra)"][0], "FAILED (0 of 1)")
        self.assertIn("3 of 3 required stages", self.output)

    def test_a_failure_is_forgotten_when_its_files_have_changed(self):
        self.behave(B, "fail")
        self.check(1, "tests")
        self.behave(B)
        self.commit({"other": "2"})
        self.assertEqual(self.check(3, "tests"), [B])
        self.assertEqual(self.rows["tests"][0], "passed")

    def test_a_failure_does_not_stop_the_others_and_only_it_is_repeated(self):
        self.behave(A, "fail")
        self.behave("x", "fail")
        self.assertEqual(self.check(1), [A, B, C, "x", "y", "chunk 1"])
        self.assertEqual(self.results(), ["FAILED (2 of 3)", "FAILED (1 of 2)", "passed"])
        self.assertRegex(self.output, r"tests: a: one \(1\+1\): Failed\n    again: .* -R '\^\(a: one ")
        self.behave(A)
        self.behave("x")
        self.assertEqual(self.check(0), [A, "x"])
        self.assertEqual(self.rows["tests"][0], "passed (earlier failures: 1)")

    def test_nothing_that_is_skipped_passes_unless_another_stage_runs_it(self):
        for part, behaviour in {A: "skip", B: "skip case", C: "vanish", "x": "skip quietly", "y": "skip in pytest"}.items():
            self.behave(part, behaviour)
        self.check(1, "tests", "suites")
        self.assertEqual(self.results()[:2], ["FAILED (0 of 3)", "FAILED (0 of 2)"])
        self.assertIn("needs a JDK", self.output)
        for part in (A, B, C, "x", "y"):
            self.behave(part, "skip long case")
        self.check(0)

    def test_a_stage_without_parts_fails(self):
        self.behave("list nothing")
        self.check(1, "tests")
        self.assertIn("fingerprints: it lists nothing", self.output)
        (self.control / "list nothing").unlink()
        self.check(0)

    def test_a_failure_beside_tests_that_pass_makes_them_run_again(self):
        self.behave(B, "fail afterwards")
        self.assertEqual(self.check(1, "tests"), [A, B])
        self.behave(B, "report")
        self.assertEqual(self.check(1, "tests"), [A, B, C])
        self.assertIn("data race", Path(re.search(r"a sanitizer's report: see (.*)", self.output)[1]).read_text())
        self.behave(B)
        # A report does not name its test, so A is repeated too if its result was read after the report was written.
        self.assertIn(self.check(1, "tests"), ([B], [A, B]))
        self.assertEqual(self.rows["tests"][0], "FAILED (3 of 3)")  # a lucky run mends no race
        self.commit({"other": "mended"})
        self.assertEqual(self.check(3, "tests"), [B])

    def test_a_stopped_check_leaves_no_process_and_continues(self):
        process = self.start_until_it_hangs(B)
        self.check(2)
        self.assertIn("another check is running", self.output)
        process.send_signal(signal.SIGINT)
        self.finish(process, 130)
        self.assert_no_process_is_left()
        self.assertEqual(self.results(), ["unfinished (1 of 3)", "not run", "not run"])
        self.assertEqual(self.check(0), [B, C, "x", "y", "chunk 1"])

    def test_suites_are_prepared_first_and_run_side_by_side_unless_they_need_the_machine(self):
        self.behave("p", "wait for s")  # so it outlives r, whose end must not end it
        self.behave("r", "leave a server")
        self.behave("s", "skip case")
        ran = self.check(1, "beside")
        self.assert_no_process_is_left()
        self.assertEqual(ran[:4], [f"{name} --prepare" for name in "pqrs"])
        self.assertEqual((sorted(ran[4:-2]), ran[-2:]), (["p", "r", "s"], ["p ends", "q"]))
        self.assertEqual(self.rows["(beside)"][0], "FAILED (3 of 4)")
        log = Path(re.search(r"part s: a case was skipped: needs a JDK; see (.*)", self.output)[1])
        self.assertEqual(re.findall("output of (.)", log.read_text()), ["s"])
        self.behave("s")
        self.assertEqual(self.check(3, "beside"), ["s --prepare", "s"])

    def test_a_suite_that_cannot_be_prepared_fails_alone(self):
        self.behave("r --prepare", "fail")
        self.assertEqual(sorted(self.check(1, "beside")[4:]), ["p", "q", "s"])
        self.assertIn("part r: its preparation failed with status 1", self.output)

    def test_a_stop_ends_all_suites_that_run_and_fails_none(self):
        self.behave("p", "wait for nothing")
        process = self.start_until_it_hangs("r", "beside")
        process.terminate()
        self.finish(process, 143)
        self.assert_no_process_is_left()
        self.assertEqual(self.rows["(beside)"][0], "unfinished (0 of 4)")

    def test_seeds_add_up_and_a_mend_of_the_simulator_keeps_their_count(self):
        self.env["SEEDS"] = "400"
        process = self.start_until_it_hangs("chunk 3", "seeds")
        process.terminate()
        self.finish(process, 143)
        self.assert_no_process_is_left()
        self.behave("chunk 4", "fail")
        self.assertEqual(self.check(1, "seeds"), ["chunk 4"])
        self.assertEqual(self.rows["seeds"][0], "FAILED (200 of 400)")
        self.assertRegex(self.output, "mixed: no_loss\n    again: ./simulator --seed 7\n")

        self.commit({"simulator": self.simulator + "# half mended\n"})
        self.behave("seed 7", "crash")
        self.assertEqual(self.check(1, "seeds"), ["seed 7"])
        self.commit({"simulator": self.simulator + "# mended\n"})
        self.behave("seed 7")
        self.assertEqual(self.check(3, "seeds"), ["seed 7", "chunk 5", "chunk 6"])

    def test_any_other_change_of_the_simulator_restarts_the_count(self):
        self.env["SEEDS"] = "200"
        self.behave("chunk 2", "fail")
        self.check(1, "seeds")
        self.commit({"simulator": self.simulator + "# the product is mended\n", "source": "2"})
        self.assertEqual(self.check(3, "seeds"), ["seed 7", "chunk 3", "chunk 4"])
        self.commit({"simulator": self.simulator + "# a new checker\n"})
        self.assertEqual(self.check(3, "seeds"), ["chunk 5", "chunk 6"])

    def test_it_refuses_what_would_give_a_wrong_result(self):
        self.check(2, "nonesuch")
        self.assertIn("choose from tests, suites, seeds", self.output)
        (self.home / "shared/released/check").unlink()
        self.check(2)
        self.assertIn("lacks released/check", self.output)
        (self.root / "scripts").mkdir()
        (self.root / "scripts/release-check").touch()
        self.check(2)
        self.assertIn("Commit them first", self.output)


if __name__ == "__main__":
    unittest.main()
