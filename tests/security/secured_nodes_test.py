"""The secret, TLS on every port, and certificates that change while a node runs."""
import base64
import http.client
import os
import shutil
import socket
import ssl
import subprocess
import threading
import unittest
from pathlib import Path

from secured_world import SecuredWorld, address
from world import BINARY, PATIENCE, Node


class SecuredNodes(SecuredWorld):
    def refused(self, words, name, *flags, new=False):
        node = Node(self, self.path(name), "--peer-listen", "127.0.0.1:0", *flags, new=new)
        self.assertEqual(node.ready, "")
        self.assertNotEqual(node.process.wait(PATIENCE), 0)
        self.assertRegex(node.errors(), words)

    def test_kcat_writes_with_the_printed_settings_only(self):
        self.addCleanup(self.run_command, "dev", "down", "--purge")
        kafka = self.ok("dev", "up", "-n", "3", "--secure", "--output", "json").json()["nodes"][0]["kafka"]
        self.ok("topic", "create", "orders", "-p", "3")
        settings = self.save("app", self.ok("user", "create", "app", "--produce", "orders", "--for", "librdkafka").out)
        self.ok("cluster", "health", "-e")
        self.assertEqual(self.kcat("-F", settings, "-P", "-t", "orders", stdin="with\n").returncode, 0)
        self.assertNotEqual(self.kcat("-b", kafka, "-P", "-t", "orders", "-X", "message.timeout.ms=1000", stdin="without\n").returncode, 0)
        self.assertIn("authorization failed", self.kcat("-F", settings, "-C", "-t", "orders", "-e").stderr)
        self.ok("dev", "kill", "1")
        self.assertEqual(self.ok("consume", "orders", "-e").out, b"with\n")

    def test_a_node_without_the_secret_never_joins(self):
        first = self.node()
        self.env.pop("PESSOA_SECRET_FILE")
        join = ["--join", first.at["peer"]]
        self.refused("a node needs its secret", "none", *join)
        self.refused("unknown authority.*different secrets", "other", *join, "--secret-file",
                     self.save("foreign", self.ok("security", "secret").out))
        self.refused("copy it from another node", "missing", *join, "--secret-file", self.path("absent"))
        secret = Path(self.path("secret")).read_text()
        self.refused("damaged or cut off", "cut", *join, "--secret-file", self.save("short", secret[:-9]))
        self.refused("is no secret", "words", *join, "--secret-file", self.save("phrase", "correct horse battery staple"))
        self.fails(5, "this cluster is secured", "topic", "list")
        self.env["PESSOA_SECRET"] = secret
        second = Node(self, self.path("second"), "--peer-listen", "127.0.0.1:0", *join, new=False)
        self.assertTrue(second.ready.startswith("ready node=2 "), second.errors())
        shown = self.ok("start", "--print-config")
        self.assertNotIn(secret.strip()[16:], (shown.out + shown.err).decode() + "".join(node.errors() for node in self.nodes))

    def test_the_secret_never_falls_back_to_an_open_node(self):
        node = self.start(self.path("open"), "--peer-listen", "127.0.0.1:0")
        secret = self.save("foreign", self.ok("security", "secret").out)
        ended = self.run_command("topic", "list", "--secret-file", secret)
        self.assertTrue(ended.status != 0 and b"TLS" in ended.err, ended)
        self.fails(5, "has no secret", "user", "create", "app")
        self.assertNotIn("is open", node.errors())

    def test_users_and_rules_outlive_restarts_and_snapshots(self):
        node = self.node("--metadata-snapshot-interval", "4KiB")
        self.assertEqual([os.stat(self.path(name)).st_mode & 0o777 for name in ("secret", "0")], [0o600, 0o700])
        app = self.user("app", "--produce", "pay*")
        for number in range(40):
            self.ok("acl", "add", "app", "read", "--topic", f"{number}-{'x' * 200}")
        self.assertEqual(node.end(), 0)
        self.env.pop("PESSOA_SECRET_FILE")
        self.refused("belongs to a secured cluster", "0")
        self.start(self.path("0"), "--secret-file", self.path("secret"), new=False)
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")
        self.ok("topic", "create", "payments")
        self.ok("produce", "payments", "--client-settings", app, stdin=b"1\n")
        self.assertEqual(len(self.ok("acl", "list", "--output", "json").json()), 42)

    def test_the_secret_is_rotated_while_nodes_run(self):
        first = self.node()
        old, new = Path(self.path("secret")).read_bytes(), self.ok("security", "secret").out
        self.save("secret", b"\xef\xbb\xbf# new first\r\n" + new.strip() + b"\r\n" + old)
        first.until(lambda: "were reloaded" in first.errors())
        self.ok("topic", "list", "--secret-file", self.save("new", new))
        self.save("secret", new)
        first.until(lambda: first.errors().count("were reloaded") == 2)
        self.fails(5, "TLS", "topic", "list", "--secret-file", self.save("old", old))
        self.node()

    def test_a_restart_adds_further_names_to_the_certificate(self):
        def connect(node, name):
            with socket.create_connection(address(node.kafka), PATIENCE) as plain:
                trust.wrap_socket(plain, server_hostname=name).close()

        before = self.node()
        trust = self.tls()
        self.assertRaises(ssl.SSLCertVerificationError, connect, before, "pessoa.streams.svc")
        before.process.terminate()
        before.process.wait(PATIENCE)
        after = Node(self, self.path("0"), "--peer-listen", "127.0.0.1:0", "--secret-file", self.path("secret"),
                     "--tls-names", "pessoa.streams.svc,192.0.2.7", new=False)
        for name in ("pessoa.streams.svc", "192.0.2.7", "localhost"):
            connect(after, name)
        self.assertRaises(ssl.SSLCertVerificationError, connect, after, "other.streams.svc")

    def test_certificates_are_replaced_under_load(self):
        authority, _ = self.certificate("ca", "/CN=test authority")
        served = self.certificate("node", "/CN=first", "subjectAltName=IP:127.0.0.1", issuer="ca")
        node = self.node("--tls-cert", served[0], "--tls-key", served[1])
        self.ok("topic", "create", "orders")
        app = self.user("app", "--produce", "orders")
        self.fails(5, "'CN=first' is from an unknown authority", "topic", "list", "--client-settings", app)
        self.save("app.profile", Path(app).read_text() + f"ssl.ca.location={authority}\n")
        self.fails(5, "is for another name", "topic", "list", "--client-settings", app, "-b", node.rpc.replace("127.0.0.1", "localhost"))

        def install(pair):
            for source, target in zip(pair, served):
                shutil.copy(source, target)

        def subject():
            with ssl.create_default_context(cafile=authority).wrap_socket(socket.create_connection(address(node.kafka)),
                                                                          server_hostname="127.0.0.1") as stream:
                return stream.getpeercert()["subject"][0][0][1]

        stop, statuses = threading.Event(), []
        lasting = subprocess.Popen([BINARY, "produce", "orders", "--client-settings", app], stdin=subprocess.PIPE, env=self.env, bufsize=0)
        self.addCleanup(lasting.kill)

        def load():
            while not stop.wait(0.05):
                lasting.stdin.write(b"lasting\n")
                statuses.append(self.run_command("produce", "orders", "--client-settings", app, stdin=b"new\n").status)

        loader = threading.Thread(target=load)
        loader.start()
        self.addCleanup(stop.set)
        second = self.certificate("second", "/CN=second", "subjectAltName=IP:127.0.0.1", issuer="ca")
        install(second[:1])
        node.until(lambda: "does not belong" in node.errors())
        self.assertEqual(subject(), "first")
        install(second)
        node.until(lambda: subject() == "second")
        stop.set()
        loader.join()
        lasting.stdin.close()
        self.assertEqual((subject(), set(statuses), lasting.wait(PATIENCE)), ("second", {0}, 0))
        self.assertEqual(len(self.ok("consume", "orders", "-e").out.split()), 2 * len(statuses))
        install(self.certificate("expired", "/CN=expired", "subjectAltName=IP:127.0.0.1", issuer="ca", days=-1))
        node.until(lambda: "has expired" in node.errors())
        self.fails(5, "'CN=expired' has expired", "topic", "list", "--client-settings", app)

    def test_metrics_need_a_login_and_probes_do_not(self):
        node = self.node()
        self.user("app")
        self.user("watcher")
        self.ok("acl", "add", "watcher", "describe", "--cluster")

        def get(path, login=None, tls=self.tls()):
            where = address(node.at["http"])
            connection = http.client.HTTPSConnection(*where, context=tls) if tls else http.client.HTTPConnection(*where)
            self.addCleanup(connection.close)
            connection.request("GET", path, headers={"Authorization": b"Basic " + base64.b64encode(login)} if login else {})
            return connection.getresponse()

        right = b"watcher:password-of-watcher"
        self.assertEqual([get("/readyz", tls=None).status, get("/livez").status, get("/metrics", right, tls=None).status], [200, 200, 403])
        self.assertEqual([get("/metrics", login).status for login in (None, b"watcher:wrong", b"nothing", b"app:password-of-app")],
                         [401, 401, 401, 403])
        self.assertIn(b"pessoa_tls_certificate_expiry_timestamp_seconds ", get("/metrics", right).read())

    def test_settings_that_would_leave_a_node_open_are_refused(self):
        start = ["start", "--data", self.path("data"), "--new"]
        self.fails(2, "PESSOA_SECRET is empty", *start, env={"PESSOA_SECRET": ""})
        self.fails(2, "secret-file is empty", *start, env={"PESSOA_SECRET_FILE": ""})
        self.fails(2, "needs the cluster's secret", *start, "--tls-cert", "a", "--tls-key", "b")


if __name__ == "__main__":
    unittest.main()
