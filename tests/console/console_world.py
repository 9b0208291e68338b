"""A running console, and requests to it."""
import http.client
import json
import os
import signal
import socket
import subprocess
import time
from pathlib import Path
from urllib.parse import urlsplit

from world import BINARY, PATIENCE, World, suspend

ROOT = Path(__file__).resolve().parents[2]
MEMORY_MAX = 200 << 20
MARKUP = '<img src=x onerror="window.injected=1"></script><b id=injected>&amp;'
COUNT_BY_KEY = "INSERT INTO totals SELECT _key AS _key, count(*) AS n FROM orders GROUP BY _key"


class Answer:
    def __init__(self, response):
        self.status, self.headers, self.body = response.status, response.headers, response.read()

    def json(self):
        return json.loads(self.body)

    def __repr__(self):
        return f"{self.status} {self.body[:1000]!r}"


class Console:
    def __init__(self, url, process=None, tls=None):
        self.url, self.process, self.tls = url, process, tls
        self.port = urlsplit(url).port

    def connect(self):
        if self.tls:
            return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=PATIENCE, context=self.tls)
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)

    def open(self, method, route, body=None, headers=None):
        """The response, unread. A body other than bytes is sent as JSON."""
        connection = self.connect()
        content = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        typed = {} if body is None else {"Content-Type": "application/json"}
        connection.request(method, route if route.startswith("/") else "/api/v1/" + route, content,
                           {"Connection": "close", **typed, **(headers or {})})
        return connection.getresponse()

    def request(self, method, route, body=None, headers=None):
        with self.open(method, route, body, headers) as response:
            return Answer(response)

    def call(self, method, route, body=None, headers=None):
        """The JSON of a request that must succeed."""
        answer = self.request(method, route, body, headers)
        assert answer.status in (200, 201), f"{method} {route}: {answer}"
        return answer.json()

    def get(self, route, headers=None):
        return self.call("GET", route, None, headers)

    def socket(self):
        return socket.create_connection(("127.0.0.1", self.port), timeout=PATIENCE)

    def peak_memory(self):
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) << 10


class ConsoleWorld(World):
    def spawn(self, *arguments, **options):
        """A command that runs until the test ends."""
        process = subprocess.Popen([BINARY, *arguments], env=self.env,
                                   **{"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, **options})
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def start_console(self, *flags, tls=None):
        log = self.enterContext(open(self.path("console.log"), "ab"))
        process = self.spawn("console", "--listen", "127.0.0.1:0", *flags, stdout=subprocess.PIPE, stderr=log)
        ready = process.stdout.readline().decode()
        self.assertRegex(ready, r"^ready url=\S+$", Path(log.name).read_text())
        self.addCleanup(self.stop_console, process)
        return Console(ready.strip().removeprefix("ready url="), process, tls)

    def stop_console(self, process):
        process.terminate()
        self.assertEqual(process.wait(PATIENCE), 0, Path(self.path("console.log")).read_text())

    def write(self, topic, values, *flags):
        """Each value as JSON, unless it is a string."""
        lines = "".join((value if isinstance(value, str) else json.dumps(value)) + "\n" for value in values)
        self.ok("produce", topic, "--create", *flags, stdin=lines.encode())

    def hold_transaction(self, api, topic, name):
        """A producer with one record in an open transaction in partition 0. It commits when its input is closed."""
        def end():
            return api.get("topics/" + topic)["partitions"][0]["highWatermark"]
        before = end()
        producer = self.spawn("produce", topic, "-p", "0", "--atomic", "--transactional-id", name, stdin=subprocess.PIPE)
        producer.stdin.write(b'{"held":true}\n')
        producer.stdin.flush()
        self.until(lambda: end() > before, "the open transaction")
        return producer

    def refused(self, answer, status, pattern):
        self.assertEqual(answer.status, status, answer)
        error = answer.json()["error"]
        self.assertRegex(error["message"], pattern)
        self.assertTrue(error["name"] and error["hint"], error)

    def until(self, holds, what="the condition"):
        """The first true value of holds()."""
        deadline = time.monotonic() + PATIENCE
        while not (value := holds()):
            self.assertLess(time.monotonic(), deadline, f"waited in vain for {what}")
            time.sleep(0.05)
        return value

    def assert_probes_follow(self, api, node):
        """Pauses the cluster's only node for a while."""
        def probe(path):
            answer = api.request("GET", path, headers={"Host": "other.invalid"})
            return answer.status, answer.body
        self.until(lambda: probe("/readyz") == (200, b"ok\n"), "readiness")
        suspend(node.process)
        try:
            self.assertEqual([probe("/readyz"), probe("/livez")], [(503, b"not ready\n"), (200, b"ok\n")])
        finally:
            node.process.send_signal(signal.SIGCONT)
        self.until(lambda: probe("/readyz")[0] == 200, "readiness after the pause")

    def assert_within_memory(self, console):
        if not os.environ.get("PESSOA_SANITIZE"):  # a sanitizer multiplies it
            self.assertLess(console.peak_memory(), MEMORY_MAX)
