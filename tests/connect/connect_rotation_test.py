"""The file source under the real logrotate, judged against the numbered lines that were written.

All cases of a test share one source and one topic. Each has its own directory, and its name in each of its lines.
"""
import gzip
import itertools
import os
import shutil
import signal
import subprocess
import threading
import time
import unittest
from collections import Counter, defaultdict
from pathlib import Path

from connect_world import ConnectWorld
from tier import long_test
from world import PATIENCE, suspend

LOGROTATE = shutil.which("logrotate", path=os.environ["PATH"] + ":/usr/sbin")
DATES = ["dateext", "dateformat -%Y%m%d-%s"]
MODES = {
    "create": ["create"],
    "nocreate": ["nocreate"],
    "copy": ["copy"],
    "copy-compress": ["copy", "compress"],
    "copytruncate": ["copytruncate"],
    "copytruncate-compress": ["copytruncate", "compress"],
    "copytruncate-delaycompress": ["copytruncate", "compress", "delaycompress"],
    "copytruncate-olddir": ["copytruncate", "olddir old"],
    "copytruncate-rotate0": ["copytruncate", "rotate 0"],
    "renamecopy": ["renamecopy"],
    "renamecopy-olddir-compress": ["renamecopy", "olddir old", "compress"],
    "compress": ["create", "compress"],
    "delaycompress": ["create", "compress", "delaycompress"],
    "zstd": ["create", "compress", f"compresscmd {shutil.which('zstd')}", "compressext .zst"],
    "xz": ["create", "compress", f"compresscmd {shutil.which('xz')}", "compressext .xz", "compressoptions -0"],
    "dateext": ["create", *DATES],
    "dateext-compress": ["create", "compress", *DATES],
    "extension": ["create", "extension .log"],
    "olddir": ["create", "olddir old"],
    "rotate0": ["create", "rotate 0"],
    "rotate1": ["create", "rotate 1"],
    "shred": ["create", "compress", "shred", "shredcycles 1"],
    "shred-rotate0": ["create", "rotate 0", "shred", "shredcycles 1"],
}
COMMON_MODES = ("create", "copy", "copytruncate", "compress", "shred")


class Case:
    """A program that logs, and the directory of its log. Each new file begins with the same banner."""

    def __init__(self, root, mode, appends, reopens, matches_rotated):
        self.mode, self.appends, self.reopens = mode, appends, reopens
        self.name = "_".join((mode, "append" if appends else "write", "reopen" if reopens else "keep", "all" if matches_rotated else "one"))
        self.directory = Path(root, self.name)
        self.directory.mkdir(0o755)
        (self.directory / "old").mkdir(0o755)
        self.log = self.directory / "app.log"
        self.glob = str(self.directory / "**" / "app*" if matches_rotated else self.log)
        self.banner = f"{self.name} starts"
        self.written = []
        self.open()

    def open(self):
        self.descriptor = os.open(self.log, os.O_WRONLY | os.O_CREAT | (os.O_APPEND if self.appends else 0), 0o644)
        if os.lseek(self.descriptor, 0, os.SEEK_END) == 0:
            self.put([self.banner])

    def close(self):
        os.close(self.descriptor)

    def put(self, lines):
        os.write(self.descriptor, "".join(line + "\n" for line in lines).encode())
        self.written += lines

    def is_moved(self):
        try:
            return not os.path.samestat(os.fstat(self.descriptor), self.log.stat())
        except FileNotFoundError:
            return True

    def write(self, count):
        if self.reopens and self.is_moved():
            self.close()
            self.open()
        self.put([f"{self.name} {len(self.written) + number}" for number in range(count)])

    def stanza(self):
        return "\n".join([f'"{self.log}" {{', "rotate 9", "missingok", *MODES[self.mode], "}\n"])

    def on_disk(self):
        """The numbered lines that rotation has left, in formats that the source reads."""
        lines = set()
        for path in self.directory.rglob("app*"):
            content = path.read_bytes()
            if path.suffix == ".gz":
                content = gzip.decompress(content)
            if path.suffix == ".zst":
                content = subprocess.run(["zstd", "-d"], input=content, capture_output=True, check=True, timeout=PATIENCE).stdout
            if path.suffix != ".xz":
                lines.update(content.replace(b"\0", b"").decode(errors="replace").split("\n"))
        return lines & set(self.written) - {self.banner}


class Rotation(ConnectWorld):
    def prepare(self, modes):
        self.cases = [Case(self.root, mode, *choices) for mode in modes for choices in itertools.product((True, False), repeat=3)]
        for case in self.cases:
            self.addCleanup(case.close)
        self.rules = Path(self.path("logrotate.conf"))
        self.rules.write_text("".join(case.stanza() for case in self.cases))
        self.rules.chmod(0o644)
        self.sections = {"source.logs": {"type": "file", "paths": [case.glob for case in self.cases], "topic": "logs"}}
        self.said = ""
        self.rotated_at = 0
        self.write()

    def write(self, count=40):
        for case in self.cases:
            case.write(count)

    def rotate(self):
        if any("dateext" in case.mode for case in self.cases):
            self.until(lambda: int(time.time()) > self.rotated_at, "the next second, for a new name")
        ended = subprocess.run([LOGROTATE, "--force", "--state", self.path("logrotate.state"), self.rules], capture_output=True,
                               timeout=PATIENCE * 5, env=self.env)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        self.rotated_at = int(time.time())

    def sent(self):
        return self.run_command("consume", "logs", "-o", "start", "-e").out.decode(errors="replace").split("\n")[:-1]

    def start_worker(self):
        """Its session outlasts a pause."""
        config = Path(self.config(self.sections))
        config.write_text(config.read_text().replace("session.timeout.ms = 2000", "session.timeout.ms = 45000"))
        worker = self.worker(str(config))
        self.await_lines_on_disk(worker)
        return worker

    def await_lines_on_disk(self, worker):
        expected = set().union(*(case.on_disk() for case in self.cases))
        deadline = time.monotonic() + PATIENCE
        while missing := expected - set(self.sent()):
            cases = sorted({line.split()[0] for line in missing})
            self.assertLess(time.monotonic(), deadline, f"lines are skipped in {cases}: {worker.log()}")
            time.sleep(0.2)

    def finish(self, worker):
        self.await_lines_on_disk(worker)
        self.assertEqual(worker.stop(), 0)
        self.said += worker.log()
        self.judge()

    def run_to_end(self):
        """Accepts all doubts. One may have held a file back."""
        for _ in range(3):
            ended = self.run_command("connect", "run", self.config(self.sections), "-e")
            self.said += ended.err.decode(errors="replace")
            if ended.status == 0:
                return
            self.follow_acceptance(ended.err.decode(errors="replace"))
        self.fail(self.said[-2000:])

    def judge(self):
        """No line is foreign or repeated. One may be missing only if no file has it, and then there is a doubt."""
        self.run_to_end()
        sent = defaultdict(list)
        for line in self.sent():
            sent[line.partition(" ")[0]].append(line)
        faults = {}
        for case in self.cases:
            lines = sent.pop(case.name, [])
            missing = Counter(case.written) - Counter(lines)
            doubts = [line for line in self.said.splitlines() if f"/{case.name}/" in line and "in doubt" in line]
            if extra := Counter(lines) - Counter(case.written):
                faults[case.name] = f"{sum(extra.values())} repeated or foreign, such as {min(extra)!r}; {doubts}"
            elif skipped := set(missing) & case.on_disk():
                faults[case.name] = f"{len(skipped)} skipped, such as {min(skipped)!r}"
            elif missing and not doubts:
                faults[case.name] = f"{len(missing)} lost without a doubt, such as {min(missing)!r}"
            elif doubts and case.reopens and case.mode in ("create", "nocreate", "copy", "dateext", "extension", "olddir"):
                faults[case.name] = f"a false doubt: {doubts[0]}"
        faults.update({repr(start[:40]): "foreign bytes" for start in list(sent)[:5]})
        self.assertFalse(faults, "".join(f"\n{name}: {fault}" for name, fault in faults.items()))

    def rotate_while_stopped(self, modes, rotations):
        self.prepare(modes)
        self.said += self.catch_up(self.sections)
        for _ in range(2):
            for _ in range(rotations):
                self.write()
                self.rotate()
                self.write()
            self.judge()

    def rotate_while_running(self, modes, rotations):
        """The worker is paused, so that each rotation meets unread lines."""
        self.prepare(modes)
        worker = self.start_worker()
        for _ in range(2):
            suspend(worker.process)
            for _ in range(rotations):
                self.write()
                self.rotate()
                self.write()
            worker.process.send_signal(signal.SIGCONT)
            self.await_lines_on_disk(worker)
        self.finish(worker)

    def test_common_modes_while_no_worker_runs(self):
        self.rotate_while_stopped(COMMON_MODES, 2)

    def test_common_modes_while_a_worker_runs(self):
        self.rotate_while_running(COMMON_MODES, 1)

    def test_logs_that_come_and_go_during_a_pause_are_a_doubt(self):
        self.prepare(["rotate0", "rotate1"])
        worker = self.start_worker()
        suspend(worker.process)
        for _ in range(3):
            time.sleep(0.6)  # longer than one rotation takes
            self.rotate()
            self.write()
        worker.process.send_signal(signal.SIGCONT)
        self.finish(worker)

    @long_test
    def test_all_modes_with_one_rotation_while_no_worker_runs(self):
        self.rotate_while_stopped(MODES, 1)

    @long_test
    def test_all_modes_with_several_rotations_while_no_worker_runs(self):
        self.rotate_while_stopped(MODES, 3)

    @long_test
    def test_all_modes_with_one_rotation_while_a_worker_is_paused(self):
        self.rotate_while_running(MODES, 1)

    @long_test
    def test_all_modes_with_several_rotations_while_a_worker_is_paused(self):
        self.rotate_while_running(MODES, 3)

    @long_test
    def test_all_modes_while_programs_write_and_a_worker_reads(self):
        self.prepare(MODES)
        worker = self.start_worker()
        for _ in range(3):
            done = threading.Event()

            def keep_writing(done=done):
                for _ in range(PATIENCE * 50):
                    if done.wait(0.1):
                        return
                    self.write(2)

            writer = threading.Thread(target=keep_writing)
            writer.start()
            try:
                self.rotate()
            finally:
                done.set()
                writer.join()
            self.write()
            self.await_lines_on_disk(worker)
        self.finish(worker)


if __name__ == "__main__":
    unittest.main(verbosity=2)
