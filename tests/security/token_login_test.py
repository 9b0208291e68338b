"""OAUTHBEARER: Debian's Kafka clients and ours, tokens that must not pass, and their expiry."""
import json
import os
import subprocess
import time
import unittest
from pathlib import Path

import confluent_kafka
import kafka
from kafka_wire import Connection
from secured_world import SecuredWorld
from token_issuer import SigningKey, encoded, oauth_flags
from world import BINARY, PATIENCE


class TokenLogin(SecuredWorld):
    def setUp(self):
        super().setUp()
        self.rsa, self.ec = SigningKey(self.path("rsa"), "RS256", "first"), SigningKey(self.path("ec"), "ES256", "second")
        self.only = self.node(*oauth_flags(self.publish(self.rsa, self.ec)), "--kafka-listeners",
                              "inner://127.0.0.1:0?security=SASL_PLAINTEXT")
        self.ok("topic", "create", "orders")
        self.ok("acl", "add", "app", "write", "--topic", "orders")
        self.context = self.tls()

    def publish(self, *keys):
        return self.save("jwks.json", json.dumps({"keys": [{"kty": "oct", "k": "AAAA"}, *(key.public() for key in keys)]}))

    def log_in(self, token, acting_as="", connection=None):
        if connection is None:
            connection = Connection(self.only.kafka, self.context)
            self.addCleanup(connection.stream.close)
        connection.ask("sasl_handshake", mechanism="OAUTHBEARER")
        return connection, connection.ask("sasl_authenticate", auth_bytes=f"n,{acting_as},\1auth=Bearer {token}\1\1")

    def settings(self, token):
        os.replace(self.save("next token", token + "\r\n"), self.path("token"))
        return self.save("settings", f"security.protocol=sasl_ssl\nsasl.mechanism=OAUTHBEARER\nssl.ca.location={self.authority()}\n"
                                     f"sasl.oauthbearer.token.file={self.path('token')}\n")

    def test_every_client_with_both_algorithms(self):
        for key in (self.rsa, self.ec):
            token = key.token(aud=["other", "pessoa"])
            self.ok("produce", "orders", "--client-settings", self.settings(token), stdin=b"native\n")
            confluent = confluent_kafka.Producer({"bootstrap.servers": self.only.kafka, "security.protocol": "SASL_SSL",
                                                  "sasl.mechanism": "OAUTHBEARER", "ssl.ca.location": self.authority(),
                                                  "oauth_cb": lambda _, token=token: (token, time.time() + 600)})
            confluent.produce("orders", b"confluent")
            self.assertEqual(confluent.flush(PATIENCE), 0)
            provider = type("Provider", (), {"token": lambda _, token=token: token})()
            python = kafka.KafkaProducer(bootstrap_servers=self.only.kafka, security_protocol="SASL_SSL", sasl_mechanism="OAUTHBEARER",
                                         sasl_oauth_token_provider=provider, ssl_context=self.context)
            python.send("orders", b"python").get(PATIENCE)
            python.close()
        self.assertEqual(self.ok("consume", "orders", "-e").out.split(), [b"native", b"confluent", b"python"] * 2)
        self.fails(5, "User:app lacks the right 'read'", "consume", "orders", "--client-settings", self.settings(self.ec.token()))

    def test_signature_expiry_issuer_and_audience_are_always_checked(self):
        header, claims, signature = self.rsa.token().split(".")
        foreign = SigningKey(self.path("foreign"), "ES256", "second")
        refused = {
            "neither RS256": [f"{encoded({'alg': name})}.{claims}.{end}" for name, end in (("none", ""), ("HS256", signature))],
            "not signed by": [foreign.token(), foreign.token(header={"jwk": foreign.public(), "jku": self.path("jwks.json")}),
                              f"{header}.{claims}.", f"{header}.{self.rsa.token(sub='root').split('.')[1]}.{signature}",
                              self.rsa.token(header={"alg": "ES256"}), f"{self.ec.token().rsplit('.', 1)[0]}.{encoded(bytes(64))}"],
            "has expired": [self.ec.token(-1)], "no expiry": [self.ec.token(exp=None), self.ec.token(exp="never")],
            "not valid yet": [self.ec.token(nbf=time.time() + 300)], "critical": [self.ec.token(header={"crit": ["b64"]})],
            "not from the issuer": [self.ec.token(iss=None), self.ec.token(iss="https://issuer.example.org")],
            "not for the audience": [self.ec.token(aud=value) for value in (None, [], "pessoa2", ["other"])],
            "no subject": [self.ec.token(sub=value) for value in (None, "*", "ANONYMOUS", "a\nb", 7)],
            "no signed JSON Web Token": ["password", f"{header}.{claims}"]}
        for words, tokens in refused.items():
            for token in tokens:
                answer = self.log_in(token)[1]
                self.assertEqual(answer["error_code"], [58])
                self.assertIn(words, answer["error_message"][0].decode())
        self.assertEqual([self.log_in(self.ec.token(), name)[1]["error_code"] for name in ("a=app", "a=root")], [[0], [58]])
        self.fails(5, "has expired", "topic", "list", "--client-settings", self.settings(self.ec.token(-1)))
        with Connection(self.only.at["kafka.inner"]) as plain:
            self.assertEqual(plain.ask("sasl_handshake", mechanism="OAUTHBEARER")["error_code"], [33])
        self.assertEqual(self.only.end(), 0)
        self.assertNotIn(signature, self.only.errors() + Path(self.path("0", "audit.log")).read_text())

    def test_a_connection_ends_with_its_token_unless_it_logs_in_again(self):
        writer = subprocess.Popen([BINARY, "produce", "orders", "--client-settings", self.settings(self.ec.token(6))],
                                  stdin=subprocess.PIPE, env=self.env, bufsize=0)
        self.addCleanup(writer.kill)
        writer.stdin.write(b"before\n")
        self.only.until(lambda: self.ok("consume", "orders", "-e").out == b"before\n")
        self.settings(self.ec.token())
        (renewed, _), (ending, answer) = self.log_in(self.ec.token(4)), self.log_in(self.ec.token(4))
        self.assertTrue(0 < answer["session_lifetime_ms"][0] <= 4000, answer)
        self.assertEqual(self.log_in(self.ec.token(), connection=renewed)[1]["error_code"], [0])
        self.assertIsNone(self.log_in(self.ec.token(6))[0].receive())
        self.assertIsNone(ending.receive())
        self.assertEqual(renewed.ask("metadata", name="orders")["error_code"], [0, 0])
        self.assertEqual(self.log_in(self.ec.token(sub="root"), connection=renewed)[1]["error_code"], [58])
        writer.communicate(b"after\n", PATIENCE)
        self.assertEqual((writer.returncode, self.ok("consume", "orders", "-e").out), (0, b"before\nafter\n"))

    def test_keys_are_reloaded_and_bad_ones_are_named(self):
        self.publish(self.ec)
        self.only.until(lambda: "were reloaded" in self.only.errors())
        self.save("jwks.json", "<html>")
        self.only.until(lambda: "is no JSON Web Key Set" in self.only.errors())
        self.assertEqual([self.log_in(key.token())[1]["error_code"] for key in (self.rsa, self.ec)], [[58], [0]])
        start = ["start", "--data", self.path("other"), "--new"]
        self.fails(2, "has no key for ES256", *start, *oauth_flags(self.publish()))
        self.fails(2, "set all three", *start, "--oauth-jwks", self.path("jwks.json"))


if __name__ == "__main__":
    unittest.main()
