"""`pessoa mirror` reads a secured node with each kind of login, and says what is wrong with other logins and sources."""
import subprocess
import unittest
from pathlib import Path

from secured_world import SecuredWorld
from world import BINARY, PATIENCE, Node

GRANTS = ("--consume", "orders", "--group", "billing")


class SecuredSource(SecuredWorld):
    """Commands go to the source, unless they have `env=self.at_copy`."""

    def start_both(self, *flags):
        authority, _ = self.certificate("ca", "/CN=client authority")
        self.source = self.node("--tls-client-ca", authority, *flags)
        self.ok("topic", "create", "orders")
        self.ok("produce", "orders", stdin=b"first\n")
        self.java = self.user("mirror", *GRANTS, family="java")
        self.ok("acl", "add", "mirror", "describe-configs", "--topic", "orders")
        self.copy = self.start_unsecured("copy")
        self.at_copy = {"PESSOA_BOOTSTRAP": self.copy.rpc, "PESSOA_SECRET_FILE": ""}

    def start_unsecured(self, name, *flags):
        secret = self.env.pop("PESSOA_SECRET_FILE")
        node = Node(self, self.path(name), *flags)
        self.env["PESSOA_SECRET_FILE"] = secret
        return node

    def settings(self, *lines):
        return self.save("source.properties", "\n".join(lines))

    def login(self, mechanism="SCRAM-SHA-256", password="password-of-mirror"):
        return (f"security.protocol=SASL_SSL\nssl.ca.location={self.authority()}\nsasl.mechanism={mechanism}\n"
                f"sasl.username=mirror\nsasl.password={password}")

    def assert_copies(self, settings):
        self.ok("produce", "orders", stdin=b"more\n")
        expected = self.ok("consume", "orders", "-e").out
        command = [BINARY, "mirror", "run", "--from", self.source.kafka, "--from-config", settings]
        with subprocess.Popen(command, env=self.env | self.at_copy, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as mirror:
            self.copy.until(lambda: mirror.poll() is not None or self.copied() == expected)
            mirror.terminate()
            told = mirror.communicate(timeout=PATIENCE)[0]
        self.assertEqual(self.copied(), expected, told)

    def copied(self):
        return self.run_command("consume", "orders", "-e", env=self.at_copy).out

    def assert_refused(self, words, settings, source=None):
        ended = self.run_command("mirror", "promote", "--from", (source or self.source).kafka, "--from-config", settings,
                                 "--timeout", "1s", env=self.at_copy)
        self.assertNotEqual(ended.status, 0)
        self.assertRegex(ended.err.decode(), words)
        self.assertNotIn(b"password-of", ended.out + ended.err)

    def test_each_login_and_the_mistakes(self):
        self.start_both()
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "end")
        self.assert_copies(self.java)
        self.assertIn(b"may be hidden", self.fails(3, "", "mirror", "status", env=self.at_copy).out)
        for mechanism in ("SCRAM-SHA-512", "PLAIN"):
            self.assert_copies(self.settings(self.login(mechanism)))

        def certificate_from(issuer):
            certificate, key = self.certificate("client", "/CN=mirror", issuer=issuer)
            return self.settings("security.protocol=SSL", f"ssl.ca.location={self.authority()}", f"ssl.certificate.location={certificate}",
                                 f"ssl.key.location={key}")

        self.ok("user", "create", "CN=mirror", "--no-password", "--admin")
        self.assert_copies(certificate_from("ca"))
        self.certificate("other", "/CN=other authority")
        self.assert_refused("check the client's certificate", certificate_from("other"))
        self.assert_refused("refuses the login", self.settings(self.login(password="password-of-another")))
        self.assert_refused("is not accepted.*\n?.*ssl.truststore.location", self.settings(self.login(), "ssl.ca.location="))
        self.assert_refused("security.protocol", self.settings())
        self.assert_refused("did you mean sasl.password", self.settings(self.login(), "sasl.pasword=password-of-mirror"))
        self.ok("acl", "remove", "mirror", "read", "--topic", "__pessoa_schemas")
        promote = "mirror", "promote", "--from", self.source.kafka, "--from-config", self.java
        self.fails(3, r"describe the cluster.*the schemas.*topics matching '\*'; nothing was promoted", *promote, env=self.at_copy)
        self.ok("acl", "add", "mirror", "describe", "--cluster")
        self.ok("acl", "add", "mirror", "describe", "--topic", "*")
        for name in "orders-eu", "secret*":
            self.ok("acl", "add", "mirror", "describe", "--topic", name, "--deny")
        self.fails(3, r"describe topic 'orders-eu'; all topics matching 'secret\*'; nothing", *promote, env=self.at_copy)
        self.fails(3, "describe topic 'orders-eu'; nothing", *promote, "--topic", "orders*", env=self.at_copy)
        self.ok(*promote, "--topic", "orders", env=self.at_copy)
        self.assertEqual(self.ok("consume", "orders", "-g", "billing", "-e", env=self.at_copy).out, b"more\n" * 4)

    def test_the_host_name_is_checked_unless_that_is_turned_off(self):
        authority, _ = self.certificate("servers", "/CN=server authority")
        certificate, key = self.certificate("node", "/CN=elsewhere", "subjectAltName=DNS:elsewhere.invalid", issuer="servers")
        self.start_both("--tls-cert", certificate, "--tls-key", key)
        login = Path(self.java).read_text() + f"ssl.truststore.location={authority}"
        self.assert_copies(self.settings(login, "ssl.endpoint.identification.algorithm="))
        self.assert_refused("address mismatch", self.settings(login))
        public = [line for line in login.splitlines() if not line.startswith("ssl.truststore")]
        self.assert_refused("any server with a public certificate", self.settings(*public, "ssl.endpoint.identification.algorithm="))

    def test_another_cluster_at_the_address_of_the_source_is_not_read(self):
        first = self.start(self.path("first"))
        self.ok("produce", "orders", "--create", stdin=b"first\n")
        self.copy, self.at_copy = self.start(self.path("copy")), {}
        with subprocess.Popen([BINARY, "mirror", "run", "--from", first.kafka], env=self.env, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as mirror:
            try:
                self.copy.until(self.copied)
                first.end()
                other = Node(self, self.path("other"), "--kafka-listen", first.kafka)
                self.ok("produce", "orders", "--create", "-b", other.rpc, stdin=b"a\nb\n")
                self.copy.until(lambda: b"belongs to the cluster" in self.run_command("mirror", "status").out)
                self.assertIn(b"belongs to the cluster", self.run_command("mirror", "status").out)
                self.assertEqual(self.copied(), b"first\n")
            finally:
                mirror.kill()

    def test_a_source_with_the_versions_of_kafka_2_8_and_an_older_one(self):
        self.start_both("--kafka-api-max", "Fetch=12,Metadata=11,ListOffsets=6,FindCoordinator=3,OffsetFetch=7,ListGroups=4")
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "end")
        self.assert_copies(self.java)
        older = self.start_unsecured("older", "--kafka-api-max", "Metadata=6")
        self.assert_refused("does not offer Metadata(.|\n)*2.5 or later", self.settings(), older)
        self.ok("mirror", "promote", "--from", self.source.kafka, "--from-config", self.java, "--allow-hidden", env=self.at_copy)
        self.assertEqual(self.ok("consume", "orders", "-g", "billing", "-e", env=self.at_copy).out, b"more\n")


if __name__ == "__main__":
    unittest.main()
