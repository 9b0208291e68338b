"""A node in the foreground: how it starts, what it refuses, how it ends."""
import ctypes
import os
import pathlib
import signal
import socket
import struct
import subprocess
import time
import unittest

from world import BINARY, PATIENCE, World


class Start(World):
    def test_it_says_when_it_serves_and_ends_cleanly(self):
        begun = time.monotonic()
        node = self.start()
        print(f"start to ready: {(time.monotonic() - begun) * 1000:.0f} ms")
        self.assertEqual(node.end(signal.SIGTERM), 0)
        node = self.start(new=False)  # a known directory needs no flag
        self.assertEqual(node.end(signal.SIGINT), 0)

    def test_a_signal_while_it_starts_ends_it(self):
        self.start().end()
        for _ in range(10):  # at whatever moment it arrives
            process = subprocess.Popen([BINARY, "start", "--data", self.path("data"), "--listen", "127.0.0.1:0", "--kafka-listen",
                                        "127.0.0.1:0", "--http-listen", "off"],
                                       stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, env=self.env)
            told = process.stderr.readline()  # it says what it does: its signals are taken by now
            process.send_signal(signal.SIGTERM)
            told += process.stderr.read()
            process.stderr.close()
            self.assertEqual(process.wait(PATIENCE), 0, told)
        node = self.start(new=False)
        self.assertEqual(node.end(), 0)

    def test_starting_the_command_takes_no_time_worth_mentioning(self):
        begun = time.monotonic()
        for _ in range(10):
            self.ok("version")
        print(f"pessoa version: {(time.monotonic() - begun) * 100:.1f} ms")

    def test_an_empty_directory_without_a_wish_is_a_usage_error_with_both_commands(self):
        ended = self.fails(2, "--new", "start", "--data", self.path("empty"), "--listen", "127.0.0.1:0")
        self.assertIn(b"--join", ended.err)

    def test_wrong_flags_and_values_are_usage_errors(self):
        data = ["start", "--data", self.path("d")]
        self.fails(2, "did you mean --listen", *data, "--lisen", "127.0.0.1:0")
        self.fails(2, "HOST:PORT", *data, "--listen", "18880")
        self.fails(2, "memory-budget", *data, "--memory-budget", "lots")
        self.fails(2, "--data", "start", "--new")
        self.assertFalse(os.path.exists(self.path("d")))

    def test_nodes_of_several_clusters_share_a_machine_without_naming_their_peer_ports(self):
        first = self.start()
        second = self.start(self.path("other"))
        self.assertNotEqual(first.at["peer"], second.at["peer"])
        self.assertRegex(second.at["peer"], r"^127\.0\.0\.1:\d+$")
        self.fails(1, "peer-listen", "start", "--data", self.path("third"), "--new", "--listen", "127.0.0.1:0",
                   "--kafka-listen", "off", "--http-listen", "off", "--peer-listen", first.at["peer"])

    def test_a_node_joins_with_the_address_of_another(self):
        first = self.start()
        second = self.start(self.path("second"), "--join", first.at["peer"], new=False)
        self.assertEqual(second.at["node"], "2")
        self.assertEqual(second.end(), 0)
        again = self.start(self.path("second"), new=False)
        self.assertEqual(again.at["node"], "2")

    def test_threads_follow_the_cpus_that_the_node_may_use(self):
        def threads(name, *flags, prefix=()):
            node = self.start(self.path(name), "--peer-listen", "127.0.0.1:0", *flags, prefix=prefix)
            names = [task.read_text().strip() for task in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm")]
            return sorted(name for name in names if name.startswith(("caf.", "pessoa-net")))

        confined = threads("confined", prefix=("taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))))
        self.assertEqual(confined, threads("one", "--workers", "1", "--network-threads", "1"))
        self.assertEqual(len(threads("more", "--workers", "2", "--network-threads", "2")), len(confined) + 2)

    def test_a_cluster_of_large_and_small_nodes_replicates(self):
        first = self.start(self.path("first"), "--cpus", "8")
        nodes = [first, *(self.start(self.path(f"with-{cpus}"), "--join", first.at["peer"], "--cpus", cpus, new=False) for cpus in "23")]
        for node, data_loops in zip(nodes, (4, 0, 2)):
            names = [task.read_text().strip() for task in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm")]
            self.assertEqual(sum(name.startswith("pessoa-data") for name in names), data_loops)
            self.assertEqual("pessoa-journal" in names, data_loops > 0)
        self.ok("cluster", "health", "-e")
        self.ok("topic", "create", "t", "-p", "6", "-r", "3")
        lines = [b"%d" % number for number in range(1000)]
        self.ok("produce", "t", stdin=b"\n".join(lines))
        self.assertCountEqual(self.ok("consume", "t", "-e").out.split(), lines)
        for node in nodes:
            self.assertEqual(node.end(), 0)

    def test_a_directory_in_use_is_refused_untouched(self):
        self.start().until(lambda: os.path.exists(self.path("data", "ballast")))
        before = sorted(os.listdir(self.path("data")))
        self.fails(1, "(?i)in use|uses this", "start", "--data", self.path("data"), "--listen", "127.0.0.1:0",
                   "--kafka-listen", "off", "--http-listen", "off")
        self.assertEqual(sorted(os.listdir(self.path("data"))), before)

    def test_a_foreign_directory_is_refused_untouched(self):
        os.makedirs(self.path("mine"))
        with open(self.path("mine", "thesis.txt"), "w") as file:
            file.write("years of work")
        self.fails(1, "try: ", "start", "--data", self.path("mine"), "--new", "--listen", "127.0.0.1:0",
                   "--kafka-listen", "off", "--http-listen", "off")
        self.assertEqual(os.listdir(self.path("mine")), ["thesis.txt"])

    def test_a_directory_that_the_user_may_not_write_names_its_owner(self):
        def drop_file_rights():  # of root; prctl(2), capabilities(7)
            drop_from_bounding_set, dac_override, dac_read_search = 24, 1, 2
            for capability in dac_override, dac_read_search:
                ctypes.CDLL(None).prctl(drop_from_bounding_set, capability, 0, 0, 0)
        os.mkdir(self.path("mount"))
        self.addCleanup(os.chmod, self.path("mount"), 0o700)
        secured = ["--secret-file", self.path("secret")]
        for mode, data, flags in (0o555, "mount", []), (0o555, "mount/data", []), (0, "mount", secured):
            os.chmod(self.path("mount"), mode)
            ended = subprocess.run([BINARY, "start", "--data", self.path(data), "--new", "--listen", "127.0.0.1:0", "--kafka-listen", "off",
                                    "--peer-listen", "127.0.0.1:0", "--http-listen", "off", *flags], capture_output=True, text=True,
                                   env=self.env, timeout=PATIENCE, check=False, preexec_fn=drop_file_rights)
            self.assertEqual(ended.returncode, 1, ended.stderr)
            self.assertRegex(ended.stderr, rf"Permission denied\n  try: \S*/mount belongs to user {os.geteuid()}, .*chown -R")

    def test_a_port_in_use_is_named(self):
        with socket.socket() as holder:
            holder.bind(("127.0.0.1", 0))
            holder.listen()
            port = holder.getsockname()[1]
            for listener in ("--listen", "--kafka-listen", "--http-listen"):
                at = {"--listen": "127.0.0.1:0", "--kafka-listen": "off", "--http-listen": "off", listener: f"127.0.0.1:{port}"}
                self.fails(1, f"{listener[2:]}: .*{port}.*(?s:.*){listener}", "start", "--data", self.path("data"), "--new",
                           *[word for pair in at.items() for word in pair])

    def test_an_address_that_the_machine_lacks_ends_with_a_status_that_systemd_restarts(self):
        self.fails(1, "does not have that address", "start", "--new", "--data", self.path("data"), "--listen", "192.0.2.1:0",
                   "--insecure")

    def test_a_directory_as_the_configuration_file_is_named(self):
        self.fails(2, "is a directory", "start", "--config", self.root)

    def test_probes_that_connect_and_close_leave_no_line_in_the_log(self):
        node = self.start()
        self.ok("cluster", "health", "-e")
        for port in ("rpc", "kafka", "peer", "http"):
            host, number = node.at[port].rsplit(":", 1)
            for linger in (struct.pack("ii", 1, 0), struct.pack("ii", 0, 0)) * 40:  # a reset, and an ordinary close
                with socket.create_connection((host, int(number)), PATIENCE) as probe:
                    probe.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
        self.ok("cluster", "health")
        self.assertEqual(node.end(), 0)
        # A probe that a busy node has not looked at by its stop is refused as any connection is.
        self.assertEqual([line for line in node.errors().splitlines() if "connection" in line and "the node is stopping" not in line], [])

    def test_a_port_that_needs_more_rights_is_denied(self):
        with open("/proc/sys/net/ipv4/ip_unprivileged_port_start", encoding="ascii") as first_free:
            if int(first_free.read()) < 2:
                self.skipTest("here every port may be had without rights")
        drop_from_bounding_set, net_bind_service = 24, 10  # prctl(2), capabilities(7)
        ended = subprocess.run([BINARY, "start", "--data", self.path("data"), "--new", "--listen", "127.0.0.1:1", "--kafka-listen", "off",
                                "--http-listen", "off"], capture_output=True, env=self.env, timeout=PATIENCE, check=False,
                               preexec_fn=lambda: ctypes.CDLL(None).prctl(drop_from_bounding_set, net_bind_service, 0, 0, 0))
        self.assertEqual(ended.returncode, 5, ended.stderr)
        self.assertIn(b"ports below 1024", ended.stderr)

    def test_a_wrong_port_is_told_and_closes_only_itself(self):
        node = self.start()
        self.ok("topic", "create", "t")
        host, port = node.rpc.rsplit(":", 1)
        for nonsense in (b"GET / HTTP/1.1\r\nHost: x\r\n\r\n", b"\xff" * 64, b"\x00\x00\x00\x10\x00\x12\x00\x00" * 4):
            with socket.create_connection((host, int(port)), PATIENCE) as wrong:
                wrong.settimeout(PATIENCE)
                wrong.sendall(nonsense)
                wrong.shutdown(socket.SHUT_WR)
                try:
                    while wrong.recv(4096):
                        pass
                except ConnectionResetError:
                    pass
        self.assertIn(b"t", self.ok("topic", "list").out)

    def test_nobody_there_is_an_error_with_the_address(self):
        with socket.socket() as free:
            free.bind(("127.0.0.1", 0))
            port = free.getsockname()[1]
            self.fails(1, f"(?s)127.0.0.1:{port}.*try: ", "topic", "list", "-b", f"127.0.0.1:{port}")
            self.fails(3, f"127.0.0.1:{port}", "produce", "t", "-b", f"127.0.0.1:{port}", "--delivery-timeout", "300ms")
            unhealthy = self.run_command("cluster", "health", "-b", f"127.0.0.1:{port}", "--output", "json")
            self.assertEqual((unhealthy.status, unhealthy.json()["healthy"]), (3, False))


if __name__ == "__main__":
    unittest.main(verbosity=2)
