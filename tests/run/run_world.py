"""A world with one node, and processes of `pessoa run` that end with the test."""
import re
import signal
import urllib.error
import urllib.request
from pathlib import Path

from connect_world import ConnectWorld, toml_text
from local_server import LocalServer
from world import BINARY, PATIENCE


class RunWorld(ConnectWorld):
    def run_file(self, file, *flags):
        return self.spawn([BINARY, "run", file, "--state-dir", self.path("state"), *flags])

    def reload(self, process, file, sections):
        """Returns the lines that it has said up to its verdict."""
        before = len(process.log())
        Path(file).write_text(toml_text(sections), encoding="utf-8")
        process.process.send_signal(signal.SIGHUP)
        self.until(lambda: re.search("the file is applied|nothing was changed", process.log()[before:]), "it has read the file")
        return process.log()[before:]

    def await_line(self, process, pattern):
        self.until(lambda: re.search(pattern, process.log()), f"it says {pattern}")
        return re.search(pattern, process.log())

    def page(self, process, path):
        url = self.await_line(process, r"metrics at (\S+)/metrics")[1]
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url + path, timeout=PATIENCE) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as refusal:
            with refusal:
                return refusal.code, refusal.read().decode()

    def serve(self, answer=lambda _: (204, "")):
        server = LocalServer(self.addCleanup, answer)
        self.requests, self.url = server.requests, server.url

    def await_values(self, topic, expected):
        self.until(lambda: self.run_command("consume", topic, "-e").out.decode().splitlines() == expected, f"{topic} has {expected}")
