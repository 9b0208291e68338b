"""`pessoa dev`: processes that outlive the command, and clusters that die with theirs."""
import json
import os
import signal
import stat
import subprocess
import time
import unittest

from world import BINARY, PATIENCE, World


def alive(pid):
    try:
        with open(f"/proc/{pid}/stat") as file:
            return file.read().rsplit(")", 1)[1].split()[0] not in "ZX"
    except OSError:
        return False


def await_gone(pid):
    """Waits for the end of a process that is not our child. Some builds of Python lack os.pidfd_open."""
    deadline = time.monotonic() + PATIENCE
    while alive(pid) and time.monotonic() < deadline:
        time.sleep(0.02)
    return not alive(pid)


def processes_of(home):
    """The pids of every pessoa with this HOME, except children that were asked to end."""
    found = []
    for pid in os.listdir("/proc"):
        try:
            with open(f"/proc/{int(pid)}/environ", "rb") as file:
                ours = f"HOME={home}".encode() in file.read().split(b"\0")
            if ours and os.path.samefile(f"/proc/{pid}/exe", BINARY):
                found.append(int(pid))
        except (OSError, ValueError):
            pass
    return found


class Dev(World):
    def setUp(self):
        super().setUp()
        self.addCleanup(self.run_command, "dev", "down", "--purge")

    def up(self):
        nodes = self.ok("dev", "up", "--output", "json").json()["nodes"]
        self.assertEqual(set(nodes[0]), {"id", "state", "pid", "rpc", "peer", "kafka", "http", "data"})
        self.assertRegex(nodes[0]["peer"], r"^127\.0\.0\.1:\d+$")
        self.assertRegex(nodes[0]["kafka"], r"^127\.0\.0\.1:\d+$")
        return nodes[0]

    def test_a_node_is_started_killed_paused_and_ended(self):
        self.ok("profile", "use", "former", "-b", "127.0.0.1:1")
        node = self.up()
        self.assertEqual((node["id"], node["state"]), (1, "up"))
        self.assertTrue(alive(node["pid"]))
        self.ok("produce", "t", "--create", stdin=b"one\n")  # through the selected profile

        killed = self.ok("dev", "kill", "1", "--output", "json").json()["nodes"][0]
        self.assertEqual((killed["state"], killed["pid"]), ("down", None))
        self.assertFalse(alive(node["pid"]))
        self.fails(1, "(?s)profile dev.*try: ", "topic", "list")

        started = self.ok("dev", "start", "1", "--output", "json").json()["nodes"][0]
        self.assertEqual((started["state"], started["rpc"]), ("up", node["rpc"]))
        self.assertEqual(self.ok("consume", "t", "-e").out, b"one\n")

        self.assertEqual(self.ok("dev", "pause", "1", "--output", "json").json()["nodes"][0]["state"], "paused")
        self.assertEqual(self.ok("dev", "resume", "1", "--output", "json").json()["nodes"][0]["state"], "up")
        self.assertEqual(self.ok("dev", "stop", "1", "--output", "json").json()["nodes"][0]["state"], "down")
        self.assertEqual(self.up()["rpc"], node["rpc"])  # up starts a stopped cluster again
        self.ok("dev", "restart", "1")
        self.assertEqual(self.ok("consume", "t", "-e").out, b"one\n")

        last = self.ok("dev", "status", "--output", "json").json()["nodes"][0]
        self.ok("dev", "down", "--purge")
        self.assertFalse(alive(last["pid"]))
        self.assertFalse(os.path.exists(last["data"]))
        self.assertEqual(json.loads(self.ok("profile", "list", "--output", "json").out),
                         [{"name": "former", "selected": True, "bootstrap": ["127.0.0.1:1"]}])

    def test_start_without_a_majority_leaves_the_node_running_and_returns(self):
        self.ok("dev", "up", "-n", "3")
        self.ok("cluster", "health", "-e")
        self.ok("produce", "t", "--create", stdin=b"one\n")
        for number in "123":
            self.ok("dev", "kill", number)
        first = self.ok("dev", "start", "1", "--output", "json")
        self.assertIn(b"waits for a majority of the nodes: node 2 is down, node 3 is down", first.err)
        self.assertTrue(alive(first.json()["nodes"][0]["pid"]))
        second = self.ok("dev", "start", "2", "--output", "json")
        self.assertNotIn(b"majority", second.err)
        self.assertEqual([node["state"] for node in second.json()["nodes"]], ["up", "up", "down"])
        self.ok("cluster", "stop-waiting", "--yes")
        self.assertEqual(self.ok("consume", "t", "-n", "1").out, b"one\n")

    def test_records_lie_below_home_and_only_their_owner_reads_them(self):
        node = self.ok("dev", "up", "--output", "json", env={"XDG_DATA_HOME": "relative"}).json()["nodes"][0]
        cluster = self.path("home", ".local", "share", "pessoa", "dev")
        self.assertTrue(node["data"].startswith(cluster + "/"), node)
        self.assertEqual(stat.S_IMODE(os.stat(cluster).st_mode), 0o700)

    def test_several_begin_at_once(self):
        names = [f"c{i}" for i in range(6)]
        homes = [self.path(name) for name in names]
        begun = []
        for home in homes:
            os.makedirs(home)
            begun.append(subprocess.Popen([BINARY, "dev", "up", "--output", "json"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                          stderr=subprocess.PIPE, env={**self.env, "HOME": home}))
            self.addCleanup(self.run_command, "dev", "down", "--purge", env={"HOME": home})
        ended = [one.communicate(timeout=PATIENCE) for one in begun]
        for one, (out, err) in zip(begun, ended):
            self.assertEqual(one.returncode, 0, err.decode(errors="replace"))
        ports = [json.loads(out)["nodes"][0]["rpc"] for out, _ in ended]
        self.assertEqual(len(set(ports)), len(ports), ports)

    def test_a_cluster_keeps_its_ports_though_somebody_else_has_the_defaults(self):
        other = self.path("other")
        os.makedirs(other)
        self.addCleanup(self.run_command, "dev", "down", "--purge", env={"HOME": other})
        self.ok("dev", "up", env={"HOME": other})  # has the defaults, or whoever had them before
        node = self.up()
        for verb in ("stop", "kill"):
            self.ok("dev", verb, "1")
            again = self.up()
            self.assertEqual([again[key] for key in ("rpc", "kafka", "http")], [node[key] for key in ("rpc", "kafka", "http")])
        with open("/proc/sys/net/ipv4/ip_local_port_range") as file:
            outgoing = int(file.read().split()[0])
        for key in ("rpc", "kafka", "http"):
            self.assertLess(int(node[key].rsplit(":", 1)[1]), outgoing)

    def test_an_up_that_fails_leaves_no_process(self):
        os.makedirs(self.path("home", ".config", "pessoa", "profiles", "dev.json"))  # a profile cannot be written there
        self.assertNotEqual(self.run_command("dev", "up").status, 0)
        self.assertEqual(processes_of(self.env["HOME"]), [])

    def test_an_up_that_is_broken_off_leaves_no_process(self):
        up = subprocess.Popen([BINARY, "dev", "up"], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              env=self.env)
        deadline = time.monotonic() + PATIENCE
        while len(processes_of(self.env["HOME"])) < 2 and up.poll() is None and time.monotonic() < deadline:
            pass
        up.send_signal(signal.SIGTERM)
        _, err = up.communicate(timeout=PATIENCE)
        if up.returncode != 0:  # else the node was ready before the signal came
            self.assertEqual(processes_of(self.env["HOME"]), [], err)

    def test_up_does_not_hold_its_readers_pipe(self):
        out = subprocess.run(["sh", "-c", f"x=$({BINARY} dev up); echo \"$x\""], capture_output=True, env=self.env, timeout=PATIENCE)
        self.assertEqual(out.returncode, 0, out)
        self.assertIn(b"127.0.0.1:", out.stdout)

    def test_what_is_not_there_is_told(self):
        self.fails(4, "dev up", "dev", "status")
        self.fails(4, "dev up", "dev", "add")
        self.up()
        self.fails(4, "no node 7", "dev", "kill", "7")
        self.fails(2, "node's number", "dev", "kill", "one")
        self.ok("dev", "kill", "1")
        self.fails(1, "down", "dev", "pause", "1")

    def test_several_nodes_are_started_each_on_its_own_ports(self):
        nodes = self.ok("dev", "up", "-n", "3", "--output", "json").json()["nodes"]
        self.assertEqual([(node["id"], node["state"]) for node in nodes], [(1, "up"), (2, "up"), (3, "up")])
        self.assertEqual(len({node[key] for node in nodes for key in ("rpc", "peer", "kafka", "http")}), 12)
        self.assertEqual(len(self.ok("cluster", "info", "--output", "json").json()["nodes"]), 3)
        profile = self.ok("profile", "list", "--output", "json").json()
        self.assertEqual(profile[0]["bootstrap"], [node["rpc"] for node in nodes])
        self.ok("dev", "kill", "3")
        added = self.ok("dev", "add", "--output", "json").json()["nodes"]
        self.assertEqual([(node["id"], node["state"]) for node in added], [(1, "up"), (2, "up"), (3, "down"), (4, "up")])
        self.ok("dev", "down")
        again = self.ok("dev", "up", "--output", "json").json()["nodes"]  # all at once: they need each other
        self.assertEqual([(node["id"], node["state"], node["rpc"]) for node in again],
                         [(node["id"], "up", node["rpc"]) for node in added])


class DevRun(World):
    def left_behind(self):
        return os.listdir(self.path("tmp"))

    def test_the_command_gets_a_cluster_and_its_status_is_ours(self):
        script = (f"test -n \"$PESSOA_BOOTSTRAP\" && {BINARY} produce t --create && {BINARY} consume t -e && exit 7")
        ended = self.run_command("dev", "run", "--", "sh", "-c", script, stdin=b"hello\n")
        self.assertEqual((ended.status, ended.out), (7, b"hello\n"), ended)
        self.assertEqual(self.left_behind(), [])
        self.assertEqual(self.run_command("dev", "run", "--", "sh", "-c", "kill -TERM $$").status, 128 + signal.SIGTERM)
        self.fails(127, "cannot run", "dev", "run", "--", "/nowhere/at/all")
        several = self.run_command("dev", "run", "-n", "2", "--", "sh", "-c", "echo $PESSOA_BOOTSTRAP")
        self.assertEqual(several.out.count(b":"), 2, several)
        self.assertEqual(self.left_behind(), [])

    def test_everything_goes_when_the_parent_is_killed(self):
        read, write = os.pipe()
        script = f"sleep 1000 & echo $$ $! $PESSOA_BOOTSTRAP >&{write}; wait"
        parent = subprocess.Popen([BINARY, "dev", "run", "--", "sh", "-c", script], stdin=subprocess.PIPE, pass_fds=[write],
                                  env=self.env)
        os.close(write)
        with os.fdopen(read) as told:
            command, grandchild, address = told.readline().split()
        self.assertTrue(self.ok("topic", "list", "-b", address))
        guardians = [pid for pid in processes_of(self.env["HOME"]) if pid != parent.pid]
        self.assertGreaterEqual(len(guardians), 2)  # the guardian and the node
        parent.kill()
        parent.wait(PATIENCE)
        parent.stdin.close()
        for pid in [int(command), int(grandchild)] + guardians:
            self.assertTrue(await_gone(pid), pid)
        self.assertEqual(self.left_behind(), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
