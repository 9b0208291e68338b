"""Runs the commands of docs/tutorial.md in one shell, and compares their output with the page."""
import contextlib
import os
import re
import select
import signal
import subprocess
import time
import unittest

from world import BINARY, PATIENCE, World

PAGE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs", "tutorial.md")
# These commands only show state that changes in the background. They are repeated until it is the state on the page.
REPEATABLE = re.compile(r"pessoa (group describe|topic describe|cluster health|get)|sort ")


def placement(row):
    """Leaders and the order of replicas follow from the topic's random id. A leader is one of the in-sync replicas."""
    partition, leader, replicas, in_sync = row.groups()
    return f"{partition} {'LEADER' if leader in in_sync else leader} EPOCH {sorted(replicas.split(','))} {sorted(in_sync.split(','))}"


# The parts of the output that differ from run to run.
VARYING = [(r"^port \d+ is taken: .*\n", ""), (r"^(\d) (\d) \d+ (\d,\d,\d) ([\d,]+)", placement),
           (r"127\.0\.0\.1:\d+", "ADDRESS"), (r"^cluster [\w-]{22} ", "cluster ID "), (r"^(\d up) \d+", r"\1 PID"),
           (r"pessoa-cli-\d+-\d+", "MEMBER"), (r"^epoch \d+$", "epoch N"), (r"^(orders( \d+){4}) [\d.]+", r"\1 SECONDS")]


def steps():
    """(command, output) for each line of a console block that begins with "$ "; a trailing backslash or pipe continues it."""
    with open(PAGE, encoding="utf-8") as file:
        blocks = re.findall(r"^```console\n(.*?)^```", file.read(), re.M | re.S)
    return [re.fullmatch(r"((?:[^\n]*[\\|]\n)*[^\n]*)\n(.*)", step, re.S).groups()
            for block in blocks for step in re.split(r"^\$ ", block, flags=re.M)[1:]]


def normalized(output):
    text = "\n".join(" ".join(line.split()) for line in output.splitlines())
    for pattern, replacement in VARYING:
        text = re.sub(pattern, replacement, text, flags=re.M)
    return text


class Tutorial(World):
    def setUp(self):
        super().setUp()
        os.mkdir(self.path("bin"))
        os.symlink(BINARY, self.path("bin", "pessoa"))
        self.env.update(PATH=self.path("bin") + os.pathsep + self.env["PATH"], LC_ALL="C")
        self.addCleanup(self.run_command, "dev", "down", "--purge")
        self.shell = subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, cwd=self.env["HOME"],
                                      env=self.env, start_new_session=True)
        self.addCleanup(self.end_shell)
        self.commands_run = 0

    def end_shell(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.pid, signal.SIGKILL)  # with its background jobs
        self.shell.communicate(timeout=PATIENCE)

    def execute(self, command):
        """The exit status, and both streams as a terminal would show them."""
        self.commands_run += 1
        path = self.path(f"output-{self.commands_run}")  # a background job keeps writing to its own
        self.shell.stdin.write(f"{{ {command}\n}} </dev/null >'{path}' 2>&1; echo $?\n".encode())
        self.assertTrue(select.select([self.shell.stdout], [], [], PATIENCE)[0], f"{command} does not end")
        status = int(self.shell.stdout.readline())
        with open(path, encoding="utf-8") as file:
            return status, file.read().replace(self.env["HOME"], "~")

    def test_each_command_prints_what_the_page_shows(self):
        self.assertGreater(len(steps()), 15)
        for command, shown in steps():
            deadline = time.monotonic() + PATIENCE
            status, output = self.execute(command)
            while REPEATABLE.match(command) and (status or normalized(output) != normalized(shown)) and time.monotonic() < deadline:
                time.sleep(0.1)
                status, output = self.execute(command)
            self.assertEqual(normalized(output), normalized(shown), f"\n$ {command}\n{output}")
            self.assertEqual(status, 0, command)


if __name__ == "__main__":
    unittest.main()
