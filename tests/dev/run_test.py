"""`pessoa dev run`: health first, verbs inside it, scenarios, chaos, and what it leaves behind."""
import os
import re
import signal
import unittest

from user import PATIENCE, User, until


class Run(unittest.TestCase):
    def setUp(self):
        self.user = User()
        self.addCleanup(self.user.close)

    def left_behind(self):
        return self.user.processes() + os.listdir(self.user.path("tmp")) + os.listdir(self.user.path("home"))

    def end(self, process, status=0):
        self.user.started.remove(process)
        errors = process.communicate(timeout=PATIENCE)[1]
        self.assertEqual(process.returncode, status, errors)
        return errors

    def test_the_command_starts_on_a_healthy_cluster(self):
        self.user.run("pessoa", "dev", "run", "-n", "3", "--", "pessoa", "cluster", "health")
        self.assertEqual(self.left_behind(), [])

    def test_verbs_act_on_its_cluster(self):
        for flags in ([], ["--faults"]):
            process = self.user.enter_run("-n", "3", *flags)
            addresses = [node["kafka"] for node in self.user.pessoa("dev", "status")["nodes"]]
            self.assertEqual(",".join(addresses), self.user.env["KAFKA_BOOTSTRAP_SERVERS"])
            for verb, state in [("kill", "down"), ("start", "up"), ("pause", "paused"), ("resume", "up"), ("restart", "up")]:
                node = self.user.pessoa("dev", verb, "2")["nodes"][1]
                self.assertEqual((node["state"], node["kafka"]), (state, addresses[1]), verb)
            self.user.pessoa("dev", "add")
            self.user.pessoa("dev", "fault", "kill", "node 4")
            self.user.pessoa("dev", "kill", "1")
            self.user.pessoa("dev", "heal")
            self.assertEqual(self.user.states(), ["up"] * 4)
            refused = self.user.run("pessoa", "dev", "fault", "cut_off", "node 4", status=0 if flags else 2)
            self.assertEqual("dev run --faults" in refused.stderr, not flags)
            self.user.run("pessoa", "dev", "down", "--purge", status=2)
            self.user.run("pessoa", "dev", "status", "--name", "dev", status=4)
            self.end(process)
            until(lambda: not self.left_behind(), "all is gone")
            self.assertIn("PESSOA_DEV names a cluster that has ended", self.user.run("pessoa", "dev", "status", status=4).stderr)

    def test_nothing_outlives_kill_9(self):
        process = self.user.enter_run("-n", "3", "--faults")
        for words in (["kill", "node 1", "--for", "0s"], ["pause", "node 2"], ["hung_disk", "node 3"], ["cut_off", "node 3"]):
            self.user.pessoa("dev", "fault", *words)
        until(lambda: self.user.states() == ["up", "paused", "up"], "node 1 is back")
        self.assertGreaterEqual(len(self.user.processes()), 7)
        process.kill()
        until(lambda: not self.left_behind(), "all is gone")

    def test_the_nodes_die_with_the_guardian(self):
        process = self.user.enter_run("--faults")
        os.kill(self.user.ask({"command": "identify"})[0]["pid"], signal.SIGKILL)
        self.assertIn("was killed", self.end(process))
        until(lambda: not self.left_behind(), "all is gone")

    def test_a_failure_keeps_the_logs_and_a_timeline_that_can_be_played(self):
        scenario = self.user.write("cut.toml", """
            cluster = { nodes = 3, seconds = 60 }
            node = { replica-lag-max = "5s" }
            topic = { retention.ms = 600000 }
            timeline = [
              { at = "0.3s", do = "kill", who = "follower t2/2" },
              { at = "0s", do = "slow_link", who = "leader t1/0", to = "all", delay = "5ms", until = "0.2s" },
              { at = "0.4s", do = "drop_ack", who = "all", count = 2 },
              { at = "1h", do = "pause", who = "all", for = "1s" },
            ]
            expect = { write_pause_max = "15s" }""")
        wait = "until pessoa dev status | grep -q drop_ack; do sleep 0.05; done; "
        ended = self.user.run("pessoa", "dev", "run", "--scenario", scenario, "--", "sh", "-c",
                              wait + "pessoa topic describe t1 --output json; exit 7", status=7)
        self.assertIn('"retention.ms":"600000"', ended.stdout)
        self.assertRegex(ended.stderr, r"(?s)only the simulator .*: expect.*slow_link leader t1/0 \(node \d\).*kill follower t2/2"
                                       r".*ended before 1 of the scenario's 4 steps")
        kept = re.search("are kept in (.*)", ended.stderr)[1]
        self.assertEqual(sorted(os.path.relpath(os.path.join(folder, name), kept) for folder, _, names in os.walk(kept) for name in names),
                         ["node-1/log", "node-2/log", "node-3/log", "timeline.toml"])
        with open(kept + "/timeline.toml") as file:
            timeline = file.read()
        self.assertIn('node = { replica-lag-max = "5s" }', timeline)
        # Its drop_ack ended with the command; here it has to last until it is seen.
        self.user.write("again.toml", re.sub(r'count = 2, for = "[^"]*"', "count = 2", timeline))
        again = self.user.run("pessoa", "dev", "run", "--scenario", "again.toml", "--", "sh", "-c", wait)
        struck = [re.findall(r"(slow_link|kill) .*?node (\d)", run.stderr) for run in (ended, again)]
        self.assertEqual((struck[1], len(struck[0])), (struck[0], 2))
        self.assertEqual(self.left_behind(), [os.path.basename(kept)])

    def test_a_step_without_a_target_fails_the_run(self):
        self.user.write("a.toml", 'timeline = [{ at = "0s", do = "kill", who = "node 4" }]')
        ended = self.user.run("pessoa", "dev", "run", "--scenario", "a.toml", "--", "sleep", "1000", status=4)
        self.assertIn("the step at 0s (kill) failed: there is no node 4", ended.stderr)

    def test_a_wrong_scenario_starts_nothing(self):
        def step(keys):
            return f"\ntimeline = [\n{{ {keys} }}]"
        for text, message in [("", "has no timeline"), ("timeline = [", "line 1: not TOML"), ("timline = []", "did you mean timeline"),
                              ("fault = []", "use --chaos"), ("node = { nonsense = 1 }", "unknown setting"),
                              ("cluster = { nodes = 0 }", "number of nodes"), (step('do = "kill", who = "all"'), "line 3: .* lacks 'at'"),
                              (step('at = "1s", do = "pause", who = "all"'), "line 3: pause needs a length"),
                              (step('at = "2s", do = "pause", who = "all", until = "1s"'), "must be later"),
                              (step('at = "1s", do = "power", who = "all"'), "only in the simulator"),
                              (step('at = "1s", do = "cut_off", who = "all", for = "1s"'), "needs other nodes")]:
            ended = self.user.run("pessoa", "dev", "run", "--scenario", self.user.write("a.toml", text), "--", "true", status=2)
            self.assertRegex(ended.stderr, "a.toml.*" + message)
        self.user.run("pessoa", "dev", "run", "--scenario", "missing.toml", "--", "true", status=4)
        self.user.run("pessoa", "dev", "run", "--seed", "1", "--", "true", status=2)
        self.user.run("pessoa", "dev", "run", "--chaos", "--scenario", "a.toml", "--", "true", status=2)
        os.remove(self.user.path("lib/pessoa/libpessoa_faults.so"))
        self.assertIn("needs libpessoa_faults.so", self.user.run("pessoa", "dev", "run", "--faults", "--", "true", status=4).stderr)
        self.assertEqual(self.left_behind(), [])

    def test_a_seed_repeats_its_faults(self):
        runs = [self.user.start("pessoa", "dev", "run", "--chaos", "--seed", seed, "--", "cat") for seed in "778"]
        told = [[run.stderr.readline() for _ in range(3)] for run in runs]
        self.assertIn("--seed 7", told[0][0])
        faults = [[line.split(maxsplit=1)[1] for line in lines[1:]] for lines in told]
        self.assertEqual(faults[0], faults[1])
        self.assertNotEqual(faults[0], faults[2])
        for run in runs:
            self.end(run)
        self.assertEqual(self.left_behind(), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
