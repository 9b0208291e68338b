"""Beyond loopback, a node, the console and the registry need a secret or --insecure. All runs in a network of its own."""
import os
import socket
import subprocess
import unittest
import urllib.request

from console_world import ConsoleWorld
from own_network import enter
from secured_world import SecuredWorld
from world import PATIENCE, Node

BOTH_WAYS = r"not served beyond loopback .*\n  try: .*{}.*; or .*--insecure"


def has_ipv6():
    try:
        with socket.create_server(("::1", 0), family=socket.AF_INET6):
            return True
    except OSError:
        return False


def port_of(address):
    return int(address.rsplit(":", 1)[1])


class Exposure(SecuredWorld, ConsoleWorld):
    def server(self, *arguments):
        """Returns its port."""
        process = self.spawn(*arguments, stdout=subprocess.PIPE)
        ready = process.stdout.readline().decode()
        self.assertRegex(ready, "^ready url=")
        return port_of(ready)

    def test_every_listener_for_records_or_peers_is_refused_before_anything_is_created(self):
        for flags in (("--host", "0.0.0.0"), ("--host", "::"), ("--host", "::ffff:0.0.0.0"), ("--host", "127.0.0.1.invalid"),
                      ("--listen", "0.0.0.0:0"), ("--peer-listen", "[::]:0"), ("--kafka-listen", "0.0.0.0:0"),
                      ("--listeners", "outside://0.0.0.0:0"), ("--kafka-listeners", "outside://0.0.0.0:0"),
                      ("--advertise", "node.invalid"), ("--peer-advertise", "192.0.2.1"), ("--kafka-advertise", "node.invalid:9092"),
                      ("--kafka-listeners", "outside://127.0.0.1:0?advertise=node.invalid")):
            with self.subTest(flags):
                node = Node(self, self.path("data"), *flags)
                if node.ready:
                    node.end()
                self.assertEqual((node.ready, node.process.wait(PATIENCE)), ("", 2))
                self.assertRegex(node.errors(), BOTH_WAYS.format("--secret-file"))
                self.assertFalse(os.path.exists(self.path("data")))

    def test_a_file_is_checked_as_for_a_start(self):
        settings = f'data = "{self.path("data")}"\nhost = "0.0.0.0"\n'
        self.fails(2, BOTH_WAYS.format("--secret-file"), "start", "--print-config", "--config", self.save("node.toml", settings))
        printed = self.ok("start", "--print-config", "--config", self.save("node.toml", settings + "insecure = true\n"))
        self.assertIn(b"\ninsecure = true\n", printed.out)

    def test_loopback_and_the_port_for_metrics_need_nothing(self):
        hosts = ["localhost", "127.0.0.2"] + (["[::1]", "[::ffff:127.0.0.1]"] if has_ipv6() else [])
        for number, host in enumerate(hosts):
            node = self.start(self.path(str(number)), "--listen", f"{host}:0", "--http-listen", "0.0.0.0:0",
                              "--http-advertise", "node.invalid")
            self.ok("topic", "list")
            self.assertNotIn("beyond loopback", node.errors())

    def test_an_open_node_goes_on_with_the_flag_or_the_variable(self):
        for flags, variable in (("--insecure",), "false"), ((), "true"):
            self.env["PESSOA_INSECURE"] = variable
            node = self.start(None, "--listen", "0.0.0.0:0", *flags)
            self.ok("topic", "list", "-b", f"127.0.0.1:{port_of(node.rpc)}")
            self.assertIn("warning: the node is served beyond loopback (0.0.0.0)", node.errors())
            self.assertEqual(node.end(), 0)

    def test_a_secret_closes_the_node_also_beside_the_flag(self):
        node = self.start(None, "--listen", "0.0.0.0:0", "--secret-file", self.path("secret"), "--insecure")
        self.fails(5, "this cluster is secured", "topic", "list", "-b", f"127.0.0.1:{port_of(node.rpc)}")
        self.assertNotIn("beyond loopback", node.errors())

    def test_the_console_and_the_registry_take_the_variable(self):
        self.start()
        for program in "console", "registry":
            self.env.pop("PESSOA_INSECURE", None)
            self.fails(2, BOTH_WAYS.format("a secured cluster"), program, "--listen", "0.0.0.0:0")
            self.env["PESSOA_INSECURE"] = "true"
            self.server(program, "--listen", "0.0.0.0:0")
            self.fails(2, BOTH_WAYS.format("a secured cluster"), program, "--listen", "0.0.0.0:0", env={"PESSOA_INSECURE": "false"})
            self.fails(2, "give true or false", program, "--listen", "0.0.0.0:0", env={"PESSOA_INSECURE": "no"})

    def test_a_public_url_counts_by_its_host(self):
        self.start()
        self.env.pop("PESSOA_INSECURE", None)
        self.server("console", "--listen", "127.0.0.1:0", "--public-url", "http://localhost:8080")
        self.fails(2, "beyond loopback", "console", "--listen", "127.0.0.1:0", "--public-url", "http://localhost.example:8080")

    def test_two_colons_take_both_families(self):
        if has_ipv6():
            with open("/proc/sys/net/ipv6/bindv6only", "w", encoding="ascii") as of_our_network:
                of_our_network.write("1")
        self.env["PESSOA_INSECURE"] = "true"
        node = self.spawn("start", "--data", self.path("data"), "--new", "--host", "::", "--advertise", "localhost", stdout=subprocess.PIPE)
        self.assertRegex(node.stdout.readline().decode(), "^ready ")
        pages = [18882, 9400] + [self.server(program, "--listen", "[::]:0") for program in ("console", "registry")]
        self.write("orders", ["a"])
        self.spawn("sql", "INSERT INTO copied SELECT _value AS _value FROM orders", "--metrics-listen", "[::]:9400")
        self.until(lambda: self.run_command("consume", "copied", "-e").out)
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for host in ["127.0.0.1"] + (["[::1]"] if has_ipv6() else []):
            self.ok("topic", "list", "-b", host + ":18880")
            for port in 18881, 9092:
                socket.create_connection((host.strip("[]"), port), PATIENCE).close()
            for port in pages:
                with direct.open(f"http://{host}:{port}/livez", timeout=PATIENCE) as page:
                    self.assertEqual(page.status, 200)


if __name__ == "__main__":
    enter()
    unittest.main(verbosity=2)
