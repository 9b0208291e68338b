"""A world for one test file: HOME, TMPDIR and nodes of its own, and the real binary.

Every wait has a bound, every port is given by the system, and nothing of it is left behind.
"""
import glob
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.request

BINARY = os.environ["PESSOA_BIN"]
PATIENCE = int(os.environ.get("PESSOA_PATIENCE", "60"))  # seconds that anything may take before the test gives up


class Ended:
    def __init__(self, status, out, err):
        self.status, self.out, self.err = status, out, err

    def json(self):
        return json.loads(self.out.decode().splitlines()[-1])

    def __repr__(self):
        return f"status {self.status}\nstdout {self.out[-2000:]!r}\nstderr {self.err.decode(errors='replace')[-2000:]}"


def find_files(root, pattern):
    """Unlike Path.glob(), it passes over directories that vanish meanwhile."""
    return [root / name for name in glob.glob(pattern, root_dir=root, recursive=True, include_hidden=True)]


def reserve_port():
    """A socket on a port that the system chooses. It does not listen, so a node may; but the system gives that port to nobody
    else, also while the node is down."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    return holder


def suspend(process):
    """Returns when all its threads stand still. They run on after SIGSTOP until one of them has taken the signal."""
    process.send_signal(signal.SIGSTOP)
    if process.returncode is None:
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


class Node:
    """`pessoa start` in the foreground of a child process; `prefix` is a command that runs it, such as nsenter."""

    def __init__(self, world, data, *flags, new=True, prefix=()):
        self.log = tempfile.TemporaryFile(dir=world.root)
        arguments = [BINARY, "start", "--data", data, "--listen", "127.0.0.1:0", "--kafka-listen", "127.0.0.1:0",
                     "--http-listen", "127.0.0.1:0"] + (["--new"] if new else []) + list(flags)
        # Flags given twice are refused: the caller's win.
        for flag in flags:
            if flag.startswith("--") and arguments.count(flag) > 1:
                at = arguments.index(flag)
                del arguments[at:at + 2]
        self.ports = []
        for at in range(1, len(arguments)):
            if arguments[at - 1].endswith("-listen") and arguments[at] == "127.0.0.1:0" and not prefix:
                self.ports.append(reserve_port())
                arguments[at] = f"127.0.0.1:{self.ports[-1].getsockname()[1]}"
        self.process = subprocess.Popen([*prefix, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        stderr=self.log, env=world.env)
        world.nodes.append(self)
        bound = threading.Timer(PATIENCE, self.process.kill)
        bound.start()
        self.ready = self.process.stdout.readline().decode().strip()
        bound.cancel()
        self.at = dict(word.split("=", 1) for word in self.ready.split()[1:])

    @property
    def rpc(self):
        return self.at["rpc"]

    @property
    def kafka(self):
        return self.at["kafka"]

    def errors(self):
        # Not through the file's own position: the node writes at it.
        return os.pread(self.log.fileno(), 1 << 24, 0).decode(errors="replace")

    def metric(self, name):
        page = urllib.request.urlopen(f"http://{self.at['http']}/metrics", timeout=PATIENCE).read().decode()
        return float(re.search(rf"^{name} (\S+)$", page, re.M)[1])

    def until(self, holds):
        """Asks `holds` until it does, for PATIENCE at most; a node that has ended is not waited for."""
        deadline = time.monotonic() + PATIENCE
        while not holds() and self.process.poll() is None and time.monotonic() < deadline:
            try:
                self.process.wait(0.02)
            except subprocess.TimeoutExpired:
                pass

    def end(self, number=signal.SIGTERM):
        if self.process.poll() is None:
            self.process.send_signal(number)
        status = self.process.wait(PATIENCE)
        self.process.stdout.close()
        return status


class World(unittest.TestCase):
    maxDiff = 2000

    def setUp(self):
        self.root = tempfile.mkdtemp(prefix="pessoa-system-")
        home = os.path.join(self.root, "home")
        tmp = os.path.join(self.root, "tmp")
        os.makedirs(home)
        os.makedirs(tmp)
        self.env = {name: value for name, value in os.environ.items()
                    if not name.startswith(("PESSOA_", "XDG_", "KAFKA_BOOTSTRAP"))}
        self.env.update(HOME=home, TMPDIR=tmp)
        self.nodes = []
        self.addCleanup(self.clean)

    def clean(self):
        for node in self.nodes:
            if node.process.poll() is None:
                node.process.kill()
                node.process.wait(PATIENCE)
            node.process.stdout.close()
            node.log.close()
            for port in node.ports:
                port.close()
        shutil.rmtree(self.root, ignore_errors=True)

    def path(self, *names):
        return os.path.join(self.root, *names)

    def start(self, data=None, *flags, new=True, prefix=()):
        node = Node(self, data or self.path("data"), *flags, new=new, prefix=prefix)
        self.assertRegex(node.ready, r"^ready node=\d+ rpc=\S+ peer=\S+ kafka=\S+ http=\S+$", node.errors())
        self.env["PESSOA_BOOTSTRAP"] = node.rpc
        return node

    def start_three_nodes(self):
        """A healthy cluster, with its data in the folders 1, 2 and 3."""
        first = self.start(self.path("1"), "--peer-listen", "127.0.0.1:0")
        for number in "23":
            self.start(self.path(number), "--peer-listen", "127.0.0.1:0", "--join", first.at["peer"], new=False)
        self.env["PESSOA_BOOTSTRAP"] = ",".join(node.rpc for node in self.nodes)
        self.ok("cluster", "health", "-e")

    def run_command(self, *arguments, stdin=b"", env=None):
        ended = subprocess.run([BINARY, *arguments], input=stdin, capture_output=True, timeout=PATIENCE,
                               env={**self.env, **(env or {})})
        return Ended(ended.returncode, ended.stdout, ended.stderr)

    def ok(self, *arguments, stdin=b"", env=None):
        ended = self.run_command(*arguments, stdin=stdin, env=env)
        self.assertEqual(ended.status, 0, f"{arguments}: {ended}")
        return ended

    def fails(self, status, pattern, *arguments, stdin=b"", env=None):
        """It ends with this status, and its stderr says what failed and what to do."""
        ended = self.run_command(*arguments, stdin=stdin, env=env)
        self.assertEqual(ended.status, status, f"{arguments}: {ended}")
        self.assertTrue(re.search(pattern, ended.err.decode(errors="replace")), f"{arguments}: {pattern!r} not in {ended}")
        return ended
