"""Scenarios as a user writes them, and the stories that they print."""
import json
import os
import pty
import re
import shutil
import subprocess
import tempfile
import unittest

SIM = os.environ["PESSOA_SIM"]
PRODUCT = os.environ["PESSOA_BIN"]
PATIENCE = int(os.environ.get("PESSOA_PATIENCE", "280"))

CUT = """cluster = { nodes = 5, seconds = 60 }
timeline = [
  { at = "10s", do = "cut_off", who = "leader t1/0", until = "30s" },
  { at = "40s", do = "kill", who = "controller", for = "5s" },
]
expect = { write_pause_max = "15s" }
"""


def small(*steps, seconds=12, workload="", more=""):
    return (f"cluster = {{ nodes = 3, seconds = {seconds}, topics = 1, partitions = 2 }}\n"
            f"workload = {{ writers = 2, plain_writers = 0, readers = 1{workload} }}\n{more}\n"
            f"timeline = [{', '.join('{ ' + step + ' }' for step in steps)}]\n")


def sim(*arguments, stderr=subprocess.PIPE):
    return subprocess.run([SIM, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr, timeout=PATIENCE, text=True)


class Story(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.folder)
        self.file = os.path.join(self.folder, "mine.toml")

    def play(self, text, *arguments, status=0, stderr=subprocess.PIPE):
        with open(self.file, "w", encoding="utf-8") as file:
            file.write(text)
        run = sim("--scenario", self.file, *arguments, stderr=stderr)
        self.assertEqual(run.returncode, status, run.stderr)
        return run

    def assert_lines(self, story, *patterns):
        """The story has such lines, in this order."""
        lines = iter(story.splitlines())
        for pattern in patterns:
            self.assertTrue(any(re.search(pattern, line) for line in lines), f"{pattern!r} is missing in\n{story}")

    def test_a_scripted_failover_passes_and_prints_the_same_story_again(self):
        run = self.play(CUT, "--seed", "7", "--story")
        old = re.search(r"10\.000  node (\d), leader of t1/0, is cut off", run.stderr).group(1)
        controller = re.search(r"40\.000  node (\d), controller, is killed", run.stderr).group(1)
        self.assert_lines(run.stderr, "is cut off", f"node {old} is fenced", rf" 1\d\.\d+  node [^{old}] leads t1/0, epoch 1$",
                          r"t1/0 takes writes again, after \d+\.\d\d s", rf"30\.000  node {old} is reconnected",
                          f"node {old} is in sync for .*t1/0", "is killed", f"node [^{controller}] is the controller",
                          rf"45\.000  node {controller} starts", r"45\.000  calm", r"^passed: [\d,]+ acknowledged, 0 lost, \d+ doubled")
        self.assertRegex(run.stderr, rf"node {old} drops \d+ uncommitted records? of t\d/\d")
        self.assertNotIn("probes", run.stderr)
        self.assertEqual(json.loads(run.stdout)["faults"], {"cut_off": 1, "kill": 1})
        again = self.play(CUT, "--seed", "7", "--story")
        self.assertEqual((again.stdout, again.stderr), (run.stdout, run.stderr))

    def test_a_failing_seed_names_the_fault_that_caused_it(self):
        text = small('at = "1s", do = "full_disk", who = "node 1", free = "1TiB", for = "1s"',  # harmless
                     'at = "3s", do = "cut_off", who = "leader t1/0", for = "6s"')
        run = self.play(text, "--seeds", "1..10", "--plant", "compare_offsets_alone", "--stop-at-first", status=1)
        self.assert_lines(run.stderr, "FAILED", r"3\.000  node \d, leader of t1/0, is cut off", "leads t1/0, epoch 1", "FAILED", "again: ")
        seed = str(json.loads(run.stdout.splitlines()[-1])["seed"])
        self.play(text, "--seed", seed)
        enough = self.play(text, "--shrink", seed, "--plant", "compare_offsets_alone", status=1).stderr.split("is enough:")[1]
        self.assertEqual(re.findall(r'do = "(\w+)"', enough), ["cut_off"])

    def test_a_failing_seed_names_every_drawn_fault(self):
        unseen = {"cut_off", "kill"}
        for seed in range(1, 101):
            run = sim("--seed", str(seed), "--scenario", "leader_alone", "--plant", "compare_offsets_alone")
            if run.returncode == 0:
                continue
            self.assertEqual(run.returncode, 1, run.stderr)
            faults = json.loads(run.stdout)["faults"]
            self.assertEqual(run.stderr.count("is cut off"), faults.get("cut_off", 0))
            self.assertEqual(run.stderr.count("is killed") - run.stderr.count("is killed before the last read"), faults.get("kill", 0))
            self.assertRegex(run.stderr, r"node \d leads t1/\d, epoch")
            unseen -= faults.keys()
            if not unseen:
                return
        self.fail(f"no failing seed has the faults {sorted(unseen)}")

    def test_each_fault_has_its_effect(self):
        leader = 'at = "2s", who = "leader t1/0", for = "5s", '
        for step, pause_min, lines in [
            (leader + 'do = "kill"', 0, ["is killed", "leads t1/0", r"7\.000  node \d starts"]),
            (leader + 'do = "stop"', 0, ["is told to stop", "has stopped", r"7\.000  node \d starts"]),
            (leader + 'do = "power"', 0.5, ["loses power", "leads t1/0", r"7\.000  node \d starts"]),
            (leader + 'do = "pause"', 0.5, ["is paused", "leads t1/0", r"7\.000  node \d resumes"]),
            (leader + 'do = "cut_link", to = "follower t1/0"', 0.5, ["is cut off from node", "link down", r"7\.000 .* reconnected to"]),
            (leader + 'do = "slow_link", to = "all", delay = "80ms"', 0.2, ["a delay of 80 ms", r"7\.000 .* without delay"]),
            (leader + 'do = "slow_disk", delay = "200ms"', 0.2, ["has a slow disk", r"7\.000 .* working disk"]),
            (leader + 'do = "hung_disk"', 4, ["has a hung disk", r"7\.000 .* working disk", "takes writes again"]),
            ('at = "2s", who = "all", for = "5s", do = "full_disk"', 4, ["has a full disk", r"7\.000 .* disk space again"]),
            ('at = "2s", who = "all", for = "5s", do = "power"', 5, ["loses power"] * 3 + [r"7\.000  node \d starts"] * 3),
            ('at = "2s", who = "node 2", do = "kill"', 0, [r"2\.000  node 2.* is killed", r"2\.000  node 2 starts"]),
        ]:
            with self.subTest(step=step):
                run = self.play(small(step), "--story")
                self.assert_lines(run.stderr, *lines, "^passed")
                self.assertGreater(json.loads(run.stdout)["writePauseSeconds"], pause_min)

    def test_overlapping_steps_heal_at_the_later_end(self):
        run = self.play(small('at = "1s", do = "kill", who = "node 2", until = "6s"', 'at = "2s", do = "power", who = "node 2", for = "1s"',
                              'at = "1s", do = "full_disk", who = "node 3", for = "2s"',
                              'at = "2s", do = "full_disk", who = "node 3", for = "2s"'), "--story")
        self.assertEqual(re.findall(r"(\S+)  node 2 starts", run.stderr), ["6.000"])
        self.assertEqual(re.findall(r"(\S+)  node 3 has disk space", run.stderr), ["4.000"])

    def test_a_site_is_cut_off_and_its_leaders_return(self):
        run = self.play('cluster = { nodes = 4, seconds = 14, topics = 1, sites = ["east", "west", "north"], round_trip = "80ms" }\n'
                        'node = { leader-rack = "east" }\n'
                        'timeline = [ { at = "2s", do = "cut_off", who = "site east", for = "5s" } ]', "--story")
        east = re.findall(r"node (\d), at site east, is cut off", run.stderr)
        self.assertEqual(len(east), 2, run.stderr)
        self.assertNotRegex(run.stderr, r"links? down between node [{0}] and nodes? [^\n]*[{0}]".format("".join(east)))
        leaders = re.findall(r"node (\d) leads t1/0", run.stderr[run.stderr.index("is cut off"):])
        self.assertNotIn(leaders[0], east, run.stderr)
        self.assertIn(leaders[-1], east, run.stderr)
        self.assertIn("follower_served_read", json.loads(run.stdout)["probes"])

    def test_the_coordinator_of_a_group_is_a_target(self):
        step = 'at = "6s", do = "kill", who = "coordinator g", for = "2s"'
        run = self.play(small(step, workload=", group_members = 2"), "--story")
        self.assert_lines(run.stderr, "coordinator of g, is killed", "__consumer_offsets/\\d takes writes again|first write to __consumer")

    def test_a_step_without_a_target_fails_the_run(self):
        for who, reason in [("leader t9/0", "Valid are: t1"), ("follower t1/2", "the last partition of t1 is 1"),
                            ("node 4", "the nodes of the cluster are"), ("coordinator g", "no consumer group"),
                            ("site east", "the cluster has no sites")]:
            with self.subTest(who=who):
                run = self.play(small(f'at = "0s", do = "kill", who = "{who}"'), status=1)
                self.assertEqual(json.loads(run.stdout)["reason"], "steps_find_targets")
                self.assertIn(reason, run.stderr)

    def test_an_unmet_expectation_fails_the_run(self):
        for expect, reason in [('write_pause_max = "1s"', r"t1/\d took no writes for [3-5]\.\d+s, from 2"),
                               ("acknowledged_min = 1000000", "acknowledged_min is 1000000"), ("failed_max = 0", "failed_max is 0")]:
            with self.subTest(expect=expect):
                more = f"expect = {{ {expect} }}\nclient = {{ delivery.timeout.ms = 1000, request.timeout.ms = 500 }}"
                run = self.play(small('at = "2s", do = "kill", who = "all", for = "3s"', more=more), status=1)
                self.assertEqual(json.loads(run.stdout)["reason"], "expectations_hold")
                self.assertRegex(run.stderr, reason)

    def test_a_drawn_run_becomes_a_timeline_with_the_same_faults(self):
        drawn = sim("--seed", "3", "--scenario", "leader_alone", "--timeline", self.file)
        self.assertEqual(drawn.returncode, 0, drawn.stderr)
        scripted = sim("--seed", "3", "--scenario", self.file)
        self.assertEqual(scripted.returncode, 0, scripted.stderr)
        self.assertEqual(json.loads(scripted.stdout)["faults"], json.loads(drawn.stdout)["faults"])

    def test_an_empty_list_of_faults_passes_without_any(self):
        line = json.loads(self.play("cluster = { seconds = 8 }\nfault = []", "--seed", "1").stdout)
        self.assertEqual((line["verdict"], line["faults"]), ("ok", {}))

    def test_a_file_whose_faults_never_strike_is_explained(self):
        run = self.play('cluster = { nodes = 3, seconds = 8 }\ndraw = { node = false, topics = false, clients = false }\n'
                        'fault = [ { kind = "cut_off", percent = 100, after = "voters" }, { kind = "kill", percent = 0 } ]',
                        "--seed", "1", status=1)
        self.assert_lines(run.stderr, "is idle", "cut_off waits for the moment 'voters'", "kill happens in 0 percent")

    def test_the_example_passes_with_and_without_its_comments(self):
        example = sim("--example").stdout
        self.assertEqual(json.loads(self.play(example).stdout)["verdict"], "ok")
        everything = re.sub(r"# (\{|node =|topic =|client =)", r"\1", example)
        self.assertEqual(len(json.loads(self.play(everything).stdout)["faults"]), 6)

    def test_the_story_is_the_default_in_a_terminal_and_changes_nothing(self):
        text = small('at = "1s", do = "kill", who = "node 2"', seconds=4)
        quiet = self.play(text)
        self.assertEqual(quiet.stderr, "1 seed: 0 failed, 0 idle\n")
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        self.assertEqual(self.play(text, stderr=terminal).stdout, quiet.stdout)
        self.assertIn(b"is killed", os.read(screen, 4096))
        self.assertRegex(self.play(text, "--probes").stderr, r"probes, and how often.*\n  \w+ +\d+")

    def test_without_the_simulator_the_command_names_its_package(self):
        alone = shutil.copy(PRODUCT, self.folder)
        run = subprocess.run([alone, "simulate"], stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE, text=True)
        self.assertEqual(run.returncode, 1)
        self.assertIn("pessoa-testkit", run.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
