"""A world with one node, and stream workers that end with the test."""
import json
import signal
import subprocess
import time
from pathlib import Path

from world import BINARY, PATIENCE, World


class Worker:
    def __init__(self, command, log, env):
        self.path = Path(log)
        with self.path.open("wb") as file:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file, env=env)

    def log(self):
        return self.path.read_text(errors="replace")

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(PATIENCE)


class StreamWorld(World):
    def setUp(self):
        super().setUp()
        self.node = self.start(None, "--upkeep-interval", "200ms")
        self.workers = []

    def spawn(self, command):
        worker = Worker(command, self.path(f"worker-{len(self.workers)}.log"), self.env)
        self.workers.append(worker)
        self.addCleanup(worker.process.wait, PATIENCE)
        self.addCleanup(worker.process.kill)
        return worker

    def worker(self, *arguments):
        return self.spawn([BINARY, "sql", *arguments])

    def until(self, holds, what):
        deadline = time.monotonic() + PATIENCE
        while not holds():
            self.assertLess(time.monotonic(), deadline, f"{what}: {[worker.log()[-1500:] for worker in self.workers]}")
            time.sleep(0.05)

    def produce(self, topic, values, *flags):
        lines = (value if isinstance(value, str) else json.dumps(value) for value in values)
        as_lines = () if {"-f", "--key-field"} & set(flags) else ("-f", "%v\\n")
        self.ok("produce", topic, *flags, *as_lines, "--literal-times", stdin="".join(line + "\n" for line in lines).encode())

    def read(self, topic, at_least):
        """All committed keys and values, as soon as there are so many."""
        lines = []

        def enough():
            lines[:] = self.run_command("consume", topic, "-o", "start", "-e", "-f", "%k\t%v\n").out.decode().splitlines()
            return len(lines) >= at_least

        self.until(enough, f"{at_least} records in {topic}")
        return [tuple(line.split("\t", 1)) for line in lines]
