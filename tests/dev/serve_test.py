"""`pessoa dev serve`: a cluster that a test owns, and that ends with it."""
import json
import os
import signal
import unittest

from tier import long_test
from user import PATIENCE, User, until

# Starts the cluster from a thread, which has left the kernel before the line is passed on.
STARTS_IN_A_THREAD = """
import os, subprocess, sys, threading, time
lines = []
def start():
    lines.append(subprocess.Popen(["pessoa", "dev", "serve"], stdout=subprocess.PIPE, text=True).stdout.readline())
thread = threading.Thread(target=start)
thread.start()
thread.join()
while len(os.listdir("/proc/self/task")) > 1:
    time.sleep(0.01)
print(lines[0], end="", flush=True)
sys.stdin.read()
"""


class Serve(unittest.TestCase):
    def setUp(self):
        self.user = User()
        self.addCleanup(self.user.close)

    def left_behind(self):
        return self.user.processes() + os.listdir(self.user.path("tmp")) + os.listdir(self.user.path("home"))

    def addresses(self, process):
        line = process.stdout.readline()
        self.assertTrue(line, line or process.stderr.read())
        return json.loads(line)

    def test_it_prints_its_addresses_selects_nothing_and_ends_on_sigterm(self):
        process = self.user.start("pessoa", "dev", "serve", "-n", "2")
        served = self.addresses(process)
        self.assertEqual(served["kafkaBootstrap"].split(","), [node["kafka"] for node in served["nodes"]])
        self.user.run("pessoa", "cluster", "health", "-b", served["bootstrap"])
        self.assertEqual(self.user.pessoa("profile", "list"), [])
        self.user.env.update(served["env"])
        self.user.pessoa("dev", "kill", "2")
        self.assertEqual(self.user.states(), ["up", "down"])
        process.terminate()
        self.assertEqual(process.wait(PATIENCE), 0)
        self.assertEqual((self.left_behind(), process.stdout.read()), ([], ""))

    def test_it_outlives_the_thread_that_started_it_but_not_its_killed_parent(self):
        parent = self.user.start("python3", "-c", STARTS_IN_A_THREAD)
        self.user.env.update(self.addresses(parent)["env"])
        self.user.run("pessoa", "produce", "orders", "--create", stdin="one\n")
        self.assertEqual(self.user.run("pessoa", "consume", "orders", "-e").stdout, "one\n")
        parent.kill()
        until(lambda: not self.left_behind(), "all is gone")

    @long_test
    def test_it_can_end_with_another_process_than_its_parent(self):
        owner = self.user.start("cat")
        shell = self.user.start("sh", "-c", f"pessoa dev serve --faults --parent {owner.pid} & wait")
        self.user.env.update(self.addresses(shell)["env"])
        shell.kill()
        shell.wait(PATIENCE)
        self.user.pessoa("dev", "fault", "slow_disk", "node 1")
        self.user.pessoa("dev", "heal")
        self.user.pessoa("dev", "restart", "1")
        owner.kill()
        until(lambda: not self.left_behind(), "all is gone")
        self.assertIn("there is no process", self.user.run("pessoa", "dev", "serve", "--parent", str(owner.pid), status=2).stderr)

    @long_test
    def test_nothing_outlives_kill_9_of_itself_or_of_its_guardian(self):
        for target in "itself", "guardian":
            process = self.user.start("pessoa", "dev", "serve")
            self.user.env.update(self.addresses(process)["env"])
            os.kill(process.pid if target == "itself" else self.user.ask({"command": "identify"})[0]["pid"], signal.SIGKILL)
            self.assertEqual(process.wait(PATIENCE), -signal.SIGKILL if target == "itself" else 1)
            until(lambda: not self.left_behind(), "all is gone")

    @long_test
    def test_it_ends_if_nobody_reads_its_addresses(self):
        self.assertIn("could not be written", self.user.run("sh", "-c", "pessoa dev serve | true").stderr)
        self.assertEqual(self.left_behind(), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
