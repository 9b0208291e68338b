"""The image and the three nodes of compose.yaml: built from the package and started, without a container engine.

image_test.py ROOT.tar BUILD
"""
from __future__ import annotations

import os
import re
import subprocess
import sys
import tempfile
import unittest

import yaml

import containers
import debian_root

TAR, BUILD = (os.path.abspath(path) for path in sys.argv[1:3])
TREE = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
sys.path.insert(0, os.path.join(TREE, "tests", "chaos"))
os.environ.setdefault("PESSOA_BIN", "")  # the nodes of tests/chaos are not ours

import network  # noqa: E402


class Images(unittest.TestCase):
    image: containers.Image
    places: list[network.Place]

    @classmethod
    def setUpClass(cls) -> None:
        context = debian_root.memory()
        os.symlink(os.path.join(TREE, "Containerfile"), os.path.join(context, "Containerfile"))
        os.symlink(BUILD, os.path.join(context, "build"))
        cls.image = containers.build(context, debian_root.unpack(TAR))
        size = subprocess.run(["du", "-sxm", cls.image.root.path], capture_output=True, text=True, check=True).stdout.split()[0]
        print(f"the image's files take {size} MiB", flush=True)
        debian_root.leave_network()
        os.environ[network.MARK] = "1"
        cls.places = network.places(3)

    def start(self, at: containers.Container, command: list[str]) -> None:
        at.start(command)
        self.addCleanup(self.stop, at)

    def stop(self, at: containers.Container) -> int:
        assert at.process is not None and at.process.stdout is not None
        if at.process.poll() is None:
            at.process.terminate()
        status = at.process.wait(debian_root.PATIENCE)
        at.process.stdout.close()
        return status

    def ok(self, at: containers.Container, *words: str, stdin: bytes = b"") -> str:
        done = subprocess.run(at.words(*words), input=stdin, capture_output=True, timeout=debian_root.PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, f"{words}: {done.stderr.decode()}")
        return done.stdout.decode()

    def volume(self, name: str) -> str:
        at = debian_root.memory()
        self.addCleanup(lambda: subprocess.run(["umount", "--lazy", at], check=True))
        return os.path.join(at, name)

    def publish(self, port: int, host: str, inner_port: int) -> None:
        published = containers.publish(port, host, inner_port)
        self.addCleanup(published.server_close)
        self.addCleanup(published.shutdown)

    def secret(self) -> dict[str, str]:
        at = containers.Container(self.image, (), {}, {})
        return {"PESSOA_SECRET": self.ok(at, *self.image.entrypoint, "security", "secret").strip()}

    def kcat(self, node: containers.Container) -> list[str]:
        """The command, as a new user of that cluster."""
        settings = self.ok(node, "pessoa", "user", "create", "app", "--admin", "--for", "librdkafka").splitlines()
        authority = self.enterContext(tempfile.NamedTemporaryFile("w", encoding="ascii"))
        authority.write(self.ok(node, "pessoa", "security", "authority"))
        authority.flush()
        logins = [word for line in settings if line.startswith(("sasl.", "security.")) for word in ("-X", line)]
        return ["kcat", *logins, "-X", f"ssl.ca.location={authority.name}"]

    def test_it_starts_without_a_secret_only_if_it_is_told_to(self) -> None:
        volumes = {self.volume("data"): self.image.volumes[0]}
        node = containers.Container(self.image, self.places[0].inside, {}, volumes)
        refused = subprocess.run(node.words(*self.image.entrypoint, *self.image.command), capture_output=True, text=True,
                                 timeout=debian_root.PATIENCE, check=False)
        self.assertEqual(refused.returncode, 2)
        self.assertRegex(refused.stderr, "PESSOA_SECRET.*PESSOA_INSECURE=true")
        node = containers.Container(self.image, self.places[0].inside, {"PESSOA_INSECURE": "true"}, volumes)
        self.start(node, [])
        self.assertRegex(node.first_line(), "^ready node=1 ")

    def test_it_has_the_public_certificate_authorities(self) -> None:
        self.assertGreater(self.image.root.ok("cat", "/etc/ssl/certs/ca-certificates.crt").count("BEGIN CERTIFICATE"), 100)

    def test_it_has_all_programs(self) -> None:
        at = containers.Container(self.image, (), {}, {})
        for program in "sql", "console", "registry", "connect", "simulate":
            self.assertIn(program, self.ok(at, "pessoa", program, "--help"))

    def test_its_user_is_that_of_the_released_image_and_its_home_is_no_data(self) -> None:
        self.assertEqual(self.image.user, "100:101")
        self.assertEqual(self.image.root.ok("stat", "-c", "%u:%g %U", self.image.volumes[0]), "100:101 pessoa\n")
        secret = self.secret()
        node = containers.Container(self.image, self.places[0].inside, secret, {self.volume("data"): self.image.volumes[0]})
        self.addCleanup(self.ok, node, "sh", "-c", 'rm -r "$HOME/.config"')
        self.ok(node, "pessoa", "profile", "use", "own", "-b", "localhost")
        self.start(node, [])
        self.assertRegex(node.first_line(), "^ready node=1 ")
        self.ok(node, "pessoa", "topic", "list")

    def test_one_container_begins_a_cluster(self) -> None:
        secret = self.secret()
        node = containers.Container(self.image, self.places[0].inside, secret, {self.volume("data"): self.image.volumes[0]})
        self.start(node, [])
        self.assertRegex(node.first_line(), "^ready node=1 ")
        self.ok(node, "pessoa", "topic", "create", "first")
        self.ok(node, "pessoa", "produce", "first", stdin=b"record\n")
        # The machine that runs the container: the command's own defaults, and a Kafka client.
        for port in (18880, 9092):
            self.publish(port, self.places[0].host, port)
        logged_in = ("env", f"PESSOA_SECRET={secret['PESSOA_SECRET']}", "pessoa")
        self.assertEqual(self.image.root.ok(*logged_in, "consume", "first", "-e"), "record\n")
        kcat = subprocess.run([*self.kcat(node), "-b", "localhost:9092", "-C", "-t", "first", "-o", "beginning", "-e", "-q"],
                              capture_output=True, timeout=debian_root.PATIENCE, check=False)
        self.assertEqual((kcat.returncode, kcat.stdout), (0, b"record\n"), kcat.stderr.decode())

    def test_three_nodes_find_each_other_and_come_back(self) -> None:
        with open(os.path.join(TREE, "compose.yaml"), encoding="utf-8") as text:
            compose = yaml.safe_load(text)
        services = compose["services"]
        self.assertEqual([name for name, service in services.items() if "build" in service], ["node-1"])
        with open(self.image.root.at("etc/hosts"), "w", encoding="ascii") as hosts:
            hosts.write("127.0.0.1 localhost\n")
            hosts.writelines(f"{place.host} {name}\n" for name, place in zip(services, self.places, strict=True))
        nodes, secret = [], self.secret()
        for service, place in zip(services.values(), self.places, strict=True):
            self.assertEqual(service["image"], "pessoa")
            # Clients outside get the published address.
            for published, setting in zip(service["ports"], ("PESSOA_KAFKA_LISTENERS", "PESSOA_LISTENERS"), strict=True):
                _, outer, inner = published.split(":")
                self.assertEqual(service["environment"][setting], f"outside://0.0.0.0:{inner}?advertise=localhost:{outer}")
                self.publish(int(outer), place.host, int(inner))
            [mount] = service["volumes"]
            volume, path = mount.split(":")
            self.assertIn(volume, compose["volumes"])
            self.assertRegex(service["environment"]["PESSOA_SECRET"], r"^\$\{PESSOA_SECRET:\?")
            nodes.append(containers.Container(self.image, place.inside, service["environment"] | secret, {self.volume(volume): path}))
            self.start(nodes[-1], service["command"])
        for node in nodes:
            self.assertRegex(node.first_line(), "^ready ")
        self.ok(nodes[0], "pessoa", "cluster", "health", "-e")
        self.ok(nodes[0], "pessoa", "topic", "create", "first", "-r", "3")
        self.ok(nodes[1], "pessoa", "produce", "first", stdin=b"record\n")
        self.assertEqual(self.ok(nodes[2], "pessoa", "consume", "first", "-e"), "record\n")
        # This machine cannot resolve the nodes' names, so the command must stay at the published ports.
        self.ok(nodes[0], "pessoa", "topic", "create", "spread", "-p", "3")
        outside = self.image.root.another()
        with open(outside.at("etc/hosts"), "w", encoding="ascii") as hosts:
            hosts.write("127.0.0.1 localhost\n")
        with open(outside.at("etc/resolv.conf"), "w", encoding="ascii"):
            pass
        logged_in = ("env", f"PESSOA_SECRET={secret['PESSOA_SECRET']}", "pessoa")
        for partition in "012":
            outside.ok(*logged_in, "produce", "spread", "-p", partition, "-b", "localhost", stdin=partition.encode())
        self.assertEqual(sorted(outside.ok(*logged_in, "consume", "spread", "-e").split()), ["0", "1", "2"])
        kcat = self.kcat(nodes[0])
        for inside, bootstrap in (((), "localhost:9093"), (self.places[0].inside, f"{self.places[1].host}:9092")):
            listed = subprocess.run([*inside, *kcat, "-b", bootstrap, "-L"], capture_output=True, text=True,
                                    timeout=debian_root.PATIENCE, check=True).stdout
            wanted = [f"node-{n}:9092" for n in (1, 2, 3)] if inside else [f"localhost:{port}" for port in (9092, 9093, 9094)]
            self.assertEqual(sorted(re.findall(r"broker \d+ at (\S+)", listed)), wanted)

        self.assertEqual(self.stop(nodes[1]), 0)
        self.start(nodes[1], services["node-2"]["command"])
        self.assertRegex(nodes[1].first_line(), "^ready ")
        self.ok(nodes[1], "pessoa", "cluster", "health", "-e")
        self.assertEqual(self.ok(nodes[1], "pessoa", "consume", "first", "-e"), "record\n")


if __name__ == "__main__":
    debian_root.enter()
    unittest.main(argv=[sys.argv[0]], verbosity=2)
