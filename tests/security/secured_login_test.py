"""Logins of Debian's Kafka clients and of ours, and mistakes that other servers have made."""
import base64
import hashlib
import hmac
import struct
import subprocess
import unittest
from pathlib import Path

import confluent_kafka
import kafka
from kafka_wire import Connection
from secured_world import SecuredWorld
from tier import is_short_tier
from world import BINARY, PATIENCE

MECHANISMS = ("SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN")


class SecuredLogin(SecuredWorld):
    def setUp(self):
        super().setUp()
        authority, _ = self.certificate("ca", "/CN=client authority")
        self.only = self.node("--tls-client-ca", authority, "--kafka-listeners",
                              "guests://127.0.0.1:0?security=PLAINTEXT,inner://127.0.0.1:0?security=SASL_PLAINTEXT")
        self.ok("topic", "create", "orders")
        self.app = self.user("app", "--produce", "orders", "--consume", "orders", "--group", "app*")
        self.context = self.tls()

    def connect(self):
        connection = Connection(self.only.kafka, self.context)
        self.addCleanup(connection.stream.close)
        return connection

    def test_every_client_with_every_mechanism(self):
        certificate, key = self.certificate("client", "/O=shop/CN=app", issuer="ca")
        self.ok("user", "create", "CN=app,O=shop", "--no-password", "--produce", "orders", "--consume", "orders", "--group", "app*")
        trust = {"ssl.ca.location": self.authority()}
        logins = [{"security.protocol": "SASL_SSL", "sasl.mechanism": name, "sasl.username": "app", "sasl.password": "password-of-app"}
                  for name in MECHANISMS]
        logins.append({"security.protocol": "SSL", "ssl.certificate.location": certificate, "ssl.key.location": key})
        for number, login in enumerate(logins[1:] if is_short_tier else logins):
            with self.subTest(login=login):
                settings = self.save("settings", "".join(f"{name}={value}\n" for name, value in {**trust, **login}.items()))
                self.ok("produce", "orders", "--client-settings", settings, stdin=b"native\n")
                self.assertEqual(self.kcat("-F", settings, "-b", self.only.kafka, "-P", "-t", "orders", stdin="kcat\n").returncode, 0)
                confluent = confluent_kafka.Producer({"bootstrap.servers": self.only.kafka, "enable.idempotence": True, **trust, **login})
                confluent.produce("orders", b"confluent")
                self.assertEqual(confluent.flush(PATIENCE), 0)
                python = kafka.KafkaProducer(bootstrap_servers=self.only.kafka, security_protocol=login["security.protocol"],
                                             sasl_mechanism=login.get("sasl.mechanism"), sasl_plain_username="app",
                                             sasl_plain_password="password-of-app",
                                             ssl_cafile=trust["ssl.ca.location"], ssl_certfile=login.get("ssl.certificate.location"),
                                             ssl_keyfile=key)
                python.send("orders", b"python").get(PATIENCE)
                python.close()
                expected = ["native", "kcat", "confluent", "python"] * (number + 1)
                count = ["-c", str(len(expected)), "-X", "auto.offset.reset=earliest"]
                self.assertEqual(self.kcat("-F", settings, "-b", self.only.kafka, "-G", f"app-kcat{number}", *count,
                                           "orders").stdout.split(), expected)
                self.assertEqual(self.ok("consume", "orders", "-g", f"app-native{number}", "-o", "start", "-e", "--client-settings",
                                         settings).out.decode().split(), expected)

    def test_a_certificate_is_compared_whole_and_needs_our_authority(self):
        self.ok("user", "create", "CN=app,O=shop", "--no-password", "--admin")
        self.certificate("other", "/CN=other authority")
        for subject, issuer, words in (("/O=shop/OU=guests/CN=app", "ca", "User:CN=app,OU=guests,O=shop lacks"),
                                       ("/O=shop/CN=app", "other", "TLS: the other side does not accept")):
            certificate, key = self.certificate("client", subject, issuer=issuer)
            settings = f"security.protocol=ssl\nssl.ca.location={self.authority()}\n"
            settings += f"ssl.certificate.location={certificate}\nssl.key.location={key}"
            self.fails(5, words, "user", "list", "--client-settings", self.save("settings", settings))
        self.only.until(lambda: "'CN=app,O=shop' is from an unknown authority" in self.only.errors())
        self.assertIn("is from an unknown authority", self.only.errors())

    def test_denials_name_user_right_and_resource(self):
        self.ok("topic", "create", "payroll")
        user = ["--client-settings", self.app]
        self.fails(5, "User:app lacks the right 'describe' on topic 'payroll'", "produce", "payroll", *user, stdin=b"1\n")
        self.assertNotIn(b"payroll", self.ok("topic", "list", *user).out)
        self.ok("acl", "add", "app", "describe", "--topic", "payroll")
        self.fails(5, "lacks the right 'write' on topic 'payroll'", "produce", "payroll", *user, stdin=b"1\n")
        self.fails(5, "lacks the right 'read' on topic 'payroll'", "consume", "payroll", *user)
        self.fails(5, "lacks the right 'read' on group 'billing'", "consume", "orders", "-g", "billing", *user)
        self.fails(5, "lacks the right 'describe' on the cluster", "user", "create", "mine", "--admin", *user)

    def test_reports_of_workers_need_rights_on_their_topic(self):
        self.ok("produce", "orders", stdin=b"{}\nnonsense\n")
        self.ok("topic", "create", "out")
        worker = self.user("worker", "--consume", "orders", "--produce", "out")
        self.ok("acl", "add", "worker", "all", "--topic", "wide*", "--group", "wide*", "--transactional-id", "wide*")
        self.ok("acl", "add", "worker", "all", "--topic", "narrow.topology", "--group", "narrow", "--transactional-id", "narrow*")

        def crash(name):
            said = self.fails(1, "offset 1", "sql", "--name", name, "INSERT INTO out SELECT * FROM orders WHERE a IS NULL",
                              "--client-settings", worker).err
            found = self.ok("streams", "describe", name, "--output", "json", "--client-settings", worker).json()
            return b"cannot leave its reports" in said, found["condition"], "lacks the right" in (found["problem"] or "")

        self.assertEqual([crash("wide"), crash("narrow")], [(False, "failed", False), (True, "unknown", True)])

    def test_a_profile_and_workers_log_in(self):
        self.ok("produce", "orders", "-f", "%k:%v\\n", stdin=b'a:{"n":1}\na:{"n":2}\n')
        self.ok("topic", "create", "totals")
        worker = self.user("worker", "--consume", "orders", "--produce", "totals")
        for prefix in ("tally*", "connect.lines*"):
            self.ok("acl", "add", "worker", "all", "--topic", prefix, "--group", prefix, "--transactional-id", prefix)
        tally = ["sql", "--name", "tally", "--client-settings", worker,
                 "INSERT INTO totals SELECT _key AS _key, count(*) AS n FROM orders GROUP BY _key"]
        with subprocess.Popen([BINARY, *tally], env=self.env) as process:
            try:
                self.await_everywhere(lambda _: b'"n":2' in self.ok("consume", "totals", "-e").out)
            finally:
                process.terminate()
        self.save("app.log", "a line\n")
        self.ok("acl", "add", "worker", "read", "--topic", "totals")
        connector = self.save("lines.toml", '[source.lines]\ntype = "file"\npaths = ["app.log"]\ntopic = "totals"\n')
        self.ok("connect", "run", connector, "-e", "--client-settings", worker)
        self.assertRegex(self.ok("consume", "totals", "-e").out, b'"n":2}\na line\n$')
        self.save("app.log", "a line\nanother\n")
        login = '[client]\nsasl.password = { env = "WORKER_PASSWORD" }\n'
        connector = self.save("login.toml", Path(connector).read_text() + login)
        settings = Path(worker).read_text().splitlines(keepends=True)
        worker = self.save("no-password", "".join(line for line in settings if not line.startswith("sasl.password")))
        self.env["WORKER_PASSWORD"] = "password-of-worker"
        self.ok("connect", "run", connector, "-e", "--client-settings", worker)
        self.assertRegex(self.ok("consume", "totals", "-e").out, b'a line\nanother\n$')
        self.env.pop("PESSOA_SECRET_FILE")
        self.env.pop("PESSOA_BOOTSTRAP")
        self.ok("profile", "use", "shop", "--client-settings", self.app)
        self.assertEqual(len(self.ok("consume", "orders", "-e").out.split()), 2)

    def test_wrong_passwords_reveal_nothing(self):
        failures = [self.connect().log_in(user, "not-the-password") for user in ("app", "nobody")]
        self.assertEqual(failures[0], failures[1])
        self.assertEqual(failures[0]["error_code"], [58])
        salts = [self.begin_scram(self.connect(), user)[1]["s"] for user in ("nobody", "nobody", "somebody", "app")]
        self.assertEqual((salts[0] == salts[1], len(set(salts)), len(set(map(len, salts)))), (True, 3, 1))
        wrong = self.save("wrong", Path(self.app).read_text().replace("password-of-app", "not-the-password"))
        ended = self.fails(5, "wrong user name or password", "topic", "list", "--client-settings", wrong)
        self.assertNotRegex(self.only.errors() + ended.err.decode(), "not-the-password|password-of-app")

    def begin_scram(self, connection, user):
        connection.ask("sasl_handshake", mechanism="SCRAM-SHA-256")
        first = f"n={user},r=ours"
        challenge = connection.ask("sasl_authenticate", auth_bytes="n,," + first)["auth_bytes"][0].decode()
        return f"{first},{challenge}", dict(part.split("=", 1) for part in challenge.split(","))

    def test_the_whole_nonce_is_compared(self):
        for prefix, code in (("", 0), ("ours", 0), ("x", 58)):
            connection = self.connect()
            transcript, challenge = self.begin_scram(connection, "app")
            key = hmac.digest(hashlib.pbkdf2_hmac("sha256", b"password-of-app", base64.b64decode(challenge["s"]), 4096), b"Client Key",
                              "sha256")
            final = f"c=biws,r={prefix}{challenge['r']}"
            signature = hmac.digest(hashlib.sha256(key).digest(), f"{transcript},{final}".encode(), "sha256")
            proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, signature))).decode()
            self.assertEqual(connection.ask("sasl_authenticate", auth_bytes=f"{final},p={proof}")["error_code"], [code])

    def test_a_connection_keeps_its_user(self):
        self.user("root", "--admin")
        self.assertEqual(self.connect().log_in("app", acting_as="root")["error_code"], [58])
        connection = self.connect()
        self.assertEqual([connection.log_in(user)["error_code"] for user in ("app", "app", "root")], [[0], [0], [58]])

    def test_connections_end_without_a_valid_login(self):
        idle, large, former = self.connect(), self.connect(), self.connect()
        former.log_in("app")
        self.ok("user", "alter", "app", "--new-password")
        large.ask("api_versions", 0)
        large.stream.sendall(struct.pack(">i", 65537) + bytes(8))
        self.assertEqual([connection.receive() for connection in (large, former, idle)], [None] * 3)
        self.only.until(lambda: "no login within 10 s" in self.only.errors())
        for words in ("at most 65536", "has another password", "no login within 10 s"):
            self.assertIn(words, self.only.errors())

    def test_only_a_listener_that_says_so_admits_plain_text_or_anonymous_callers(self):
        at = self.only.at
        with Connection(at["kafka"]) as plain, Connection(at["kafka.inner"]) as inner, Connection(at["kafka.guests"]) as guest:
            self.assertIsNone(plain.ask("api_versions", 0))
            refusal = inner.ask("sasl_handshake", mechanism="PLAIN")
            self.assertEqual((refusal["error_code"], refusal["mechanisms"]), ([33], [b"SCRAM-SHA-256", b"SCRAM-SHA-512"]))
            self.assertEqual(guest.ask("metadata", name="orders")["error_code"], [29])
            self.ok("acl", "add", "ANONYMOUS", "read", "--topic", "orders")
            self.assertEqual(guest.ask("metadata", name="orders")["error_code"], [0, 0])


if __name__ == "__main__":
    unittest.main()
