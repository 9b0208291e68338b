"""A user without root, with an installed pessoa and a HOME and TMPDIR of their own."""
import json
import os
import pwd
import shutil
import signal
import socket
import subprocess
import tempfile
import time

PATIENCE = 120  # seconds that anything may take before the test gives up


def until(holds, what):
    deadline = time.monotonic() + PATIENCE
    while not (outcome := holds()):
        assert time.monotonic() < deadline, f"never came true: {what}"
        time.sleep(0.05)
    return outcome


class User:
    def __init__(self):
        nobody = pwd.getpwnam("nobody")
        self.identity = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []} if os.getuid() == 0 else {}
        # Root's own TMPDIR, like its checkout, may be closed to others.
        self.root = tempfile.mkdtemp(prefix="pessoa dev;-", dir="/tmp" if self.identity else None)
        for folder in ("bin", "lib/pessoa", "home", "tmp"):
            os.makedirs(self.path(folder))
        shutil.copy(os.environ["PESSOA_BIN"], self.path("bin"))
        shutil.copy(os.environ["PESSOA_FAULTS_LIBRARY"], self.path("lib/pessoa"))
        shutil.copy(os.path.join(os.path.dirname(__file__), "shop.py"), self.root)
        if self.identity:
            subprocess.run(["chown", "-R", f"{nobody.pw_uid}:{nobody.pw_gid}", self.root], check=True)
        self.env = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        # The virtual environment lies in the checkout too, so python3 is the system's.
        self.env.update(HOME=self.path("home"), TMPDIR=self.path("tmp"), PATH=self.path("bin") + ":/usr/bin:/bin")
        self.started = []

    def close(self):
        for pid in self.processes():
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
        for process in self.started:
            process.communicate(timeout=PATIENCE)
        shutil.rmtree(self.root, ignore_errors=True)

    def path(self, name):
        return os.path.join(self.root, name)

    def write(self, name, text):
        with open(self.path(name), "w") as file:
            file.write(text)
        os.chmod(self.path(name), 0o644)
        return name

    def processes(self):
        """The pids of all that run with this HOME."""
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                with open(f"/proc/{pid}/environ", "rb") as file:
                    if f"HOME={self.env['HOME']}".encode() in file.read().split(b"\0"):
                        found.append(int(pid))
            except OSError:
                pass
        return found

    def start(self, *command):
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        self.started.append(subprocess.Popen(command, env=self.env, cwd=self.root, text=True, **pipes, **self.identity))
        return self.started[-1]

    def run(self, *command, status=0, stdin=""):
        ended = subprocess.run(command, env=self.env, cwd=self.root, text=True, input=stdin, capture_output=True, timeout=PATIENCE,
                               **self.identity)
        assert status in (None, ended.returncode), f"{command} ended with {ended.returncode}:\n{ended.stdout}{ended.stderr}"
        return ended

    def pessoa(self, *arguments):
        return json.loads(self.run("pessoa", *arguments, "--output", "json").stdout)

    def shop(self, *arguments):
        return json.loads(self.run("python3", "shop.py", *arguments).stdout)

    def enter_run(self, *flags):
        """Starts `dev run`; all further commands are as inside it. It ends with its stdin."""
        process = self.start("pessoa", "dev", "run", *flags, "--", "sh", "-c", "env; echo; sleep 1000 & cat")
        while line := process.stdout.readline().strip():
            if line.startswith(("PESSOA_", "KAFKA_")):
                self.env.update([line.split("=", 1)])
        assert "PESSOA_DEV" in self.env, process.communicate(timeout=PATIENCE)
        return process

    def ask(self, *lines):
        """The answers of the control socket, over one connection."""
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(PATIENCE)
            control.connect(self.env["PESSOA_DEV"])
            control.sendall("".join((line if isinstance(line, str) else json.dumps(line)) + "\n" for line in lines).encode())
            with control.makefile() as answers:
                return [json.loads(answers.readline()) for _ in lines]

    def states(self):
        return [node["state"] for node in self.pessoa("dev", "status")["nodes"]]
