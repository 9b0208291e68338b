"""`pessoa simulate --html`, opened as a file in Chromium."""
import unittest
from pathlib import Path

from browser import Browser
from console_world import MARKUP, ConsoleWorld

SCENARIO = """cluster = { nodes = 3, seconds = 6, topics = 1, partitions = 1 }
workload = { writers = 2, plain_writers = 0, readers = 1 }
timeline = [{ at = "2s", do = "kill", who = "leader t1/0", for = "2s" }]
"""


class Simulation(ConsoleWorld):
    def test_the_page_shows_faults_failovers_and_the_failed_checker(self):
        scenario, page = Path(self.path(MARKUP + ".toml")), Path(self.path("run.html"))
        scenario.parent.mkdir()  # the markup has a slash
        scenario.write_text(SCENARIO)
        run = ["simulate", "--scenario", str(scenario), "--seed", "7"]
        self.assertEqual(self.ok(*run, "--html", str(page)).out, self.ok(*run).out)  # with the hash of the trace
        browser = Browser(self)
        browser.driver.get(page.as_uri())
        browser.see("All checkers have passed")
        browser.see(MARKUP, ".command")
        browser.see("first write after")
        for step in "injected", "link down", "elected", "in sync":
            browser.see(step, ".lanes text")
        self.assertEqual(browser.script("return performance.getEntriesByType('resource')"), [])

        plant = ["simulate", "--plant", "answer_before_sync"]
        failed = self.run_command(*plant, "--seeds", "1..40", "--stop-at-first").json()
        self.assertEqual(self.run_command(*plant, "--seed", str(failed["seed"]), "--html", self.path("failed.html")).status, 1)
        browser.driver.get(Path(self.path("failed.html")).as_uri())
        browser.see(f"The checker {failed['reason']} has failed")
        browser.see(f"--seed {failed['seed']}", ".command")

    def test_bad_arguments_are_refused(self):
        self.fails(2, "one seed", "simulate", "--seeds", "1..2", "--html", self.path("run.html"))
        self.fails(2, "excludes", "simulate", "--shrink", "1", "--html", self.path("run.html"))
        Path(self.path("s.toml")).write_text(SCENARIO)
        self.fails(3, "cannot be written", "simulate", "--scenario", self.path("s.toml"), "--html", self.path("missing", "run.html"))


if __name__ == "__main__":
    unittest.main()
