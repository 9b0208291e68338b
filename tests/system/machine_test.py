"""A node on a machine as it is: few open files, closed standard streams, a service manager that waits."""
import json
import os
import resource
import socket
import subprocess
import unittest

import world
from world import BINARY, PATIENCE, World


class Machine(World):
    def start_by(self, script):
        """As start(), but the node's process runs `script` first."""
        wrapper = self.path("wrapper")
        with open(wrapper, "w", encoding="utf-8") as file:
            file.write(f'#!/bin/sh\n{script}\nexec "{BINARY}" "$@"\n')
        os.chmod(wrapper, 0o755)
        world.BINARY = wrapper
        try:
            return self.start()
        finally:
            world.BINARY = BINARY

    def test_partitions_are_written_and_read_when_files_run_out(self):
        partitions, rounds = 600, 3
        node = self.start_by("ulimit -n 256")
        self.ok("topic", "create", "wide", "-p", str(partitions))
        sent = [(partition, f"{partition}:{turn}") for turn in range(rounds) for partition in range(partitions)]
        lines = "".join(json.dumps({"partition": partition, "value": value}) + "\n" for partition, value in sent)
        self.ok("produce", "wide", "-f", "json", stdin=lines.encode())
        got = self.ok("consume", "wide", "-e", "-f", "json").out.decode().splitlines()
        self.assertEqual(sorted((row["partition"], row["value"]) for row in map(json.loads, got)), sorted(sent))
        self.assertNotIn("offline", node.errors())
        self.assertEqual(node.end(), 0)

    def test_the_soft_limit_of_open_files_is_raised(self):
        _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        node = self.start_by("ulimit -S -n 200")
        self.assertEqual(resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE), (hard, hard))

    def test_a_file_system_that_reports_no_size_is_not_full(self):
        os.mkdir(mount := self.path("ramfs"))
        on_ramfs = ["unshare", "--user", "--map-root-user", "--mount", "sh", "-c", 'mount -t ramfs none "$0" && exec "$@"', mount]
        if subprocess.run([*on_ramfs, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("this user may not mount a ramfs")
        self.start(os.path.join(mount, "data"), prefix=on_ramfs)
        self.ok("produce", "t", "--create", stdin=b"a\n")
        self.assertEqual(self.ok("consume", "t", "-e").out, b"a\n")
        self.ok("cluster", "health")

    def service_manager(self):
        """The socket of one; the next nodes know of it."""
        manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(manager.close)
        self.env["NOTIFY_SOCKET"] = self.path("notify")
        manager.bind(self.env["NOTIFY_SOCKET"])
        manager.settimeout(PATIENCE)
        return manager

    def test_a_service_manager_hears_that_it_is_ready_and_that_it_stops(self):
        manager = self.service_manager()
        node = self.start()
        self.assertEqual(manager.recv(100), b"READY=1")
        self.assertEqual(node.end(), 0)
        self.assertEqual(manager.recv(100), b"STOPPING=1")

    def test_no_log_line_gets_into_a_file_when_streams_are_closed(self):
        manager = self.service_manager()
        closed = ["/bin/sh", "-c", 'exec "$0" "$@" <&- >&- 2>&-', BINARY]
        with subprocess.Popen([*closed, "start", "--data", self.path("quiet"), "--new", "--listen", "127.0.0.1:0", "--kafka-listen",
                               "127.0.0.1:0", "--http-listen", "off"], env=self.env) as process:
            self.addCleanup(process.kill)
            self.assertEqual(manager.recv(100), b"READY=1")
            process.terminate()
            self.assertEqual(process.wait(PATIENCE), 0)
        with open(self.path("quiet", "pessoa.lock"), "rb") as lock:
            self.assertEqual(lock.read(), b"")


if __name__ == "__main__":
    unittest.main(verbosity=2)
