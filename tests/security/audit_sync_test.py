"""A change is answered as done only when its line in the audit log is on the disk."""
import contextlib
import json
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic
from kafka_wire import Connection, Request
from secured_world import SecuredWorld
from world import PATIENCE


class AuditSync(SecuredWorld):
    def start_below(self, prefix, log):
        if not shutil.which(prefix[0]) or subprocess.run([*prefix, "true"], capture_output=True, timeout=PATIENCE).returncode != 0:
            self.skipTest(f"{prefix[0]} does not work here")
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")
        return self.start(self.path("data"), "--secret-file", self.path("secret"), "--audit-log", log, prefix=prefix)

    def test_a_failed_sync_reaches_the_callers_of_both_protocols(self):
        log = self.path("audit.log")
        node = self.start_below(["strace", "-D", "-f", "--seccomp-bpf", "-o", self.path("trace"), "-P", log, "-e", "trace=fdatasync",
                                 "-e", "inject=fdatasync:error=EIO:when=2..4"], log)
        self.ok("user", "create", "root", "--admin", "--password-file", self.save("password", "root-secret"))
        self.fails(1, "the change is made, but the audit log may lack it.*Input/output error.*\n  try: check the outcome",
                   "topic", "create", "first")
        admin = AdminClient({"bootstrap.servers": node.kafka, "security.protocol": "sasl_ssl", "sasl.mechanism": "PLAIN",
                             "sasl.username": "root", "sasl.password": "root-secret", "ssl.ca.location": self.authority()})
        with self.assertRaisesRegex(KafkaException, "the audit log may lack it"):
            admin.create_topics([NewTopic("second", 1)])["second"].result(PATIENCE)
        self.ok("topic", "isolation", "second", "--committed")  # the client repeats this request
        self.assertEqual(Path(log).read_text().count("only committed records"), 2)
        admin.create_topics([NewTopic("third", 1)])["third"].result(PATIENCE)
        self.assertEqual(self.ok("topic", "list", "--output", "json").out.count(b'"name"'), 3)

    def test_a_change_is_recorded_although_its_caller_has_left(self):
        node = self.node()
        self.user("root", "--admin")
        context = self.tls()
        for number in range(5):
            with Connection(node.kafka, context) as connection:
                connection.log_in("root")
                connection.stream.sendall(Request("create_topics", name=f"orphan-{number}", num_partitions=1, replication_factor=1,
                                                  assignments=[], configs=[], timeout_ms=10000).frame)
        self.ok("topic", "create", "later")
        created = set(re.findall(r"orphan-\d+", self.ok("topic", "list").out.decode()))
        self.assertTrue(created)
        self.assertEqual(created - set(re.findall(r"orphan-\d+", Path(self.path("0", "audit.log")).read_text())), set())

    def start_on_small_disk(self, size):
        """Returns the node, and the folder of its audit log."""
        Path(self.path("disk")).mkdir()
        node = self.start_below(["unshare", "--user", "--map-root-user", "--mount", "sh", "-c",
                                 f'mount -t tmpfs -o size={size} none "$0" && exec "$@"', self.path("disk")], self.path("disk", "log"))
        self.ok("topic", "create", "bulk")
        return node, Path(f"/proc/{node.process.pid}/root" + self.path("disk"))

    def fill(self, disk):
        with contextlib.suppress(OSError):
            (disk / "filler").write_bytes(bytes(2 << 20))
        self.assertEqual(shutil.disk_usage(disk).free, 0)

    def test_a_rotation_on_a_full_disk_keeps_the_reserve(self):
        _, disk = self.start_on_small_disk("17m")
        with open(disk / "log", "ab") as log:
            log.write(b"\n" * (16 << 20))
        subprocess.run(["fallocate", "--keep-size", "--length", str((16 << 20) + (300 << 10)), disk / "log"], check=True, timeout=PATIENCE)
        self.fill(disk)
        self.ok("topic", "delete", "bulk", "--yes")
        self.assertIn("deleted topic 'bulk'", (disk / "log").read_text()[-1000:])

    def test_a_deletion_on_a_full_disk_is_recorded_whatever_else_was_denied(self):
        node, disk = self.start_on_small_disk("1m")
        self.fill(disk)
        context = self.tls()
        for number in range(30):  # more than a block of lines
            with Connection(node.kafka, context) as connection:
                connection.log_in(f"stranger-{number}", "guess")
        self.ok("topic", "delete", "bulk", "--yes")
        lines = (disk / "log").read_text().splitlines()
        self.assertIn("deleted topic 'bulk'", lines[-1])
        self.assertIn("lost", [json.loads(line)["event"] for line in lines])


if __name__ == "__main__":
    unittest.main()
