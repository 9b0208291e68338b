"""What the process of a test prints, and how it ends: the hidden cases of reported_cases.cpp.

reports_test.py TEST_TESTKIT
"""
import os
import subprocess
import sys
import unittest

PROGRAM = sys.argv[1]


def run(case, **variables):
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PESSOA_S")}
    done = subprocess.run([PROGRAM, case], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=250,
                          env={**environment, **variables}, check=False)
    return done.returncode, done.stdout


class Reports(unittest.TestCase):
    def failing(self, case, *parts, **variables):
        status, text = run(case, **variables)
        self.assertNotEqual(status, 0, text)
        for part in parts:
            self.assertIn(part, text)
        return text

    def test_a_program_that_never_yields_is_named(self):
        self.failing("never yields", "program stuck has not yielded for 2 s", "pessoa::sleep_for", "PESSOA_SEED=1")

    def test_the_first_failing_seed_prints_its_story_and_later_ones_their_number(self):
        text = self.failing("fails a check from seed 2 on", "the note of seed 2", "alone: PESSOA_SEED=2", "fails too: PESSOA_SEED=3")
        self.assertNotIn("the note of seed 1", text)
        self.assertNotIn("the note of seed 3", text)

    def test_the_environment_chooses_seeds_and_asks_for_stories(self):
        case = "fails a check from seed 2 on"
        self.assertNotIn("seed 2,", self.failing(case, "the note of seed 77", PESSOA_SEED="77"))
        self.failing(case, "PESSOA_SEED is a number", PESSOA_SEED="seven")
        status, text = run(case, PESSOA_SEEDS="1", PESSOA_STORY="1")
        self.assertEqual((status, text.count("the note of seed 1")), (0, 2), text)

    def test_a_failed_requirement_in_a_program_ends_the_test(self):
        text = self.failing("fails a requirement in a program", "1 + 1 == 3", "program asserting throws", "PESSOA_SEED=7")
        self.assertNotIn("the test has gone on", text)

    def test_the_end_of_the_world_throws_what_nothing_else_has(self):
        self.failing("fails unseen", "nobody has asked", "PESSOA_SEED=1")

    def test_a_program_that_ignores_the_end_is_abandoned_with_one_notice(self):
        status, text = run("ignores the end")
        self.assertEqual((status, text.count("program stubborn goes on after the end of its world")), (0, 1), text)

    def test_two_processes_give_the_same_traces_and_two_seeds_do_not(self):
        (status, first), (_, second) = run("prints traces"), run("prints traces")
        self.assertEqual(status, 0, first)
        traces, again = ([line for line in text.splitlines() if line.startswith("trace ")] for text in (first, second))
        self.assertEqual(traces, again)
        self.assertEqual(len({line.split()[2] for line in traces}), 3, first)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0]], verbosity=2)
