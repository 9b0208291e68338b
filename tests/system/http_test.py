"""The HTTP listener as scripts see it, and what happens to those who take it for another one."""
import json
import os
import re
import socket
import struct
import subprocess
import time
import unittest
import urllib.request

from world import BINARY, PATIENCE, World

MANUAL = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs", "reference", "metrics.md")
ALERTS = os.path.join(os.path.dirname(MANUAL), "..", "..", "packaging", "prometheus", "alerts.yml")


def table(exposition):
    """The rows of docs/reference/metrics.md: each family of /metrics with its type, labels and meaning."""
    help_of = dict(re.findall(r"^# HELP (\S+) (.*)$", exposition, re.M))
    rows = []
    # The series of topics have a section of their own, and appear only after some seconds.
    for name, kind in re.findall(r"^# TYPE (?!pessoa_topic_)(\S+) (.*)$", exposition, re.M):
        series = re.search(rf"^{name}(?:_bucket)?\{{(.*)\}} ", exposition, re.M)
        labels = [f"`{label}`" for label in re.findall(r'(\w+)="', series[1]) if label != "le"] if series else []
        rows.append(f"| `{name}` | {kind} | {', '.join(labels)} | {help_of[name]} |\n")
    return "| Name | Type | Labels | Meaning |\n|---|---|---|---|\n" + "".join(rows)


class Http(World):
    def page(self, node, name):
        with urllib.request.urlopen(f"http://{node.at['http']}/{name}", timeout=PATIENCE) as answer:
            self.assertEqual(answer.status, 200)
            return answer.read().decode()

    def test_http_answers_health_and_metrics(self):
        node = self.start()
        for name in ("livez", "readyz", "metrics"):
            self.assertNotIn("pessoa_bucket", self.page(node, name))

    def test_requests_of_both_protocols_are_timed_by_their_kind(self):
        node = self.start()
        self.ok("topic", "create", "orders", "-c", "index.keys=true")

        def figure(series):
            return float(re.search(rf"^pessoa_request_seconds_{re.escape(series)} (.*)$", self.page(node, "metrics"), re.M)[1])

        self.assertEqual(figure('count{request="produce"}'), 0)
        self.ok("produce", "orders", "-k", "a", stdin=b"1\n")
        self.ok("get", "orders", "a")
        self.assertEqual((figure('count{request="produce"}'), figure('count{request="lookup"}')), (1, 1))
        self.assertGreater(figure('sum{request="produce"}'), 0)
        # Kafka's Fetch, version 4: it waits 300 ms for a record at offset 1.
        fetch = struct.pack(">hhih iiiib ih6s iiqi", 1, 4, 7, -1, -1, 300, 1, 1000, 0, 1, 6, b"orders", 1, 0, 1, 1000)
        host, port = node.kafka.rsplit(":", 1)
        with socket.create_connection((host, int(port)), timeout=PATIENCE) as client:
            client.sendall(struct.pack(">i", len(fetch)) + fetch)
            self.assertTrue(client.recv(4))
        self.assertEqual((figure('bucket{request="fetch",le="0.25"}'), figure('count{request="fetch"}')), (0, 1))
        self.assertGreater(figure('sum{request="fetch"}'), 0.25)

    def test_the_manual_lists_every_metric(self):
        source = self.start(self.path("source"))
        self.ok("topic", "create", "copy")
        node = self.start(None, "--bucket", self.path("bucket"))
        mirror = self.enterContext(subprocess.Popen([BINARY, "mirror", "run", "--from", source.kafka], env=self.env))
        self.addCleanup(mirror.kill)
        node.until(lambda: "pessoa_mirror_lag_records" in self.page(node, "metrics"))
        self.ok("topic", "create", "orders")
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")  # a group's lag is shown once it has offsets
        self.ok("queue", "create", "mail", "--from", "orders")
        made = table(self.page(node, "metrics"))
        with open(MANUAL, encoding="utf-8") as stream:
            text = stream.read()
        begin = text.index("| Name |")
        if "PESSOA_WRITE_DOCS" in os.environ:
            with open(MANUAL, "w", encoding="utf-8") as stream:
                stream.write(text[:begin] + made)
        else:
            self.assertEqual(text[begin:], made, "PESSOA_WRITE_DOCS=1 with this test writes the table of docs/reference/metrics.md anew")

    def test_the_alert_rules_use_only_metrics_that_exist_and_the_manual_lists_them(self):
        with open(ALERTS, encoding="utf-8") as rules, open(MANUAL, encoding="utf-8") as manual:
            rules, manual = rules.read(), manual.read()
        used = set(re.findall(r"\bpessoa_\w+", rules))
        self.assertIn("pessoa_cluster_has_controller", used)
        self.assertEqual(used - set(re.findall(r"^\| `(pessoa_\w+)` \|", manual, re.M)), set())
        self.assertEqual(re.findall(r"alert: (\w+)", rules), re.findall(r"^\| `(Pessoa\w+)` \|", manual, re.M))

    def test_a_group_is_behind_by_records_and_by_the_age_of_the_oldest(self):
        node = self.start()
        self.ok("topic", "create", "orders")
        hour = 3600
        old = (time.time() - hour) * 1000
        lines = [json.dumps({"value": "v", "timestamp": int(old) + i}) for i in range(3)]
        self.ok("produce", "orders", "-f", "json", stdin="\n".join(lines).encode())

        def lag(unit):
            series = f'pessoa_group_lag_{unit}{{group="billing",topic="orders"}} '
            return [float(line[len(series):]) for line in self.page(node, "metrics").splitlines() if line.startswith(series)]

        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")
        self.assertEqual(lag("records"), [3])
        (age,) = lag("seconds")
        self.assertGreaterEqual(age, hour - 1)
        self.assertLess(age, hour + 2 * PATIENCE)
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "end")
        self.assertEqual(lag("records") + lag("seconds"), [0, 0])

    def test_a_client_on_the_http_port_is_told(self):
        node = self.start()
        self.fails(1, "(?i)http", "topic", "list", "-b", node.at["http"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
