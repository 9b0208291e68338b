"""franz-go and Kafka's Java tools against a secured node: each mechanism, a certificate, kafka-acls and kafka-configs."""
import json
import os
import subprocess
import unittest
from pathlib import Path

from jvm import java_command
from secured_world import SecuredWorld
from token_issuer import SigningKey, oauth_flags
from world import PATIENCE


class SecuredClients(SecuredWorld):
    def tool(self, name, *arguments, stdin=""):
        ended = subprocess.run(java_command("org.apache.kafka.tools." + name if "." not in name else name, "--bootstrap-server",
                                            self.nodes[0].kafka, *arguments),
                               input=stdin, capture_output=True, text=True, timeout=PATIENCE, env=self.env, check=False)
        self.assertEqual(ended.returncode, 0, ended)
        return ended.stdout

    def setUp(self):
        super().setUp()
        key = SigningKey(self.path("key"), "RS256", "only")
        self.token = key.token()
        self.node("--tls-client-ca", self.certificate("ca", "/CN=client authority")[0],
                  *oauth_flags(self.save("jwks", json.dumps({"keys": [key.public()]}))))

    def test_kafka_configs_sets_and_shows_quotas(self):
        root = ["ConfigCommand", "--command-config", self.user("root", "--admin", family="java")]
        self.tool(*root, "--user", "app", "--client-defaults", "--alter", "--add-config",
                  "producer_byte_rate=1024,controller_mutation_rate=2.5")
        self.tool(*root, "--user", "app", "--client-defaults", "--alter", "--delete-config", "producer_byte_rate")
        self.assertEqual(self.ok("quota", "list", "--output", "json").json(),
                         [{"user": "app", "clientId": "*", "quota": "controller_mutation_rate", "rate": 2.5}])
        self.ok("quota", "set", "--user", "root", "--consume", "2048")
        self.assertRegex(self.tool(*root, "--entity-type", "users", "--describe"), "(?s)consumer_byte_rate=2048.*SCRAM-SHA-256")

    def test_franz_go_logs_in(self):
        node = self.nodes[0]
        self.ok("topic", "create", "orders")
        self.user("app", "--produce", "orders")
        self.ok("acl", "add", "CN=app", "write", "--topic", "orders")
        logins = [(mechanism, "app", "password-of-app") for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN")]
        logins.append(("certificate", *self.certificate("client", "/CN=app", issuer="ca")))
        logins.append(("OAUTHBEARER", "app", self.token))
        for login in logins:
            subprocess.run([os.environ["PESSOA_FRANZ_LOGIN"], node.kafka, self.authority(), *login], check=True, timeout=PATIENCE)
        self.assertEqual(self.ok("consume", "orders", "-e").out.decode().split(), [login[0] for login in logins])

    def test_tools_create_a_user_who_then_writes_and_reads(self):
        self.ok("topic", "create", "orders")
        printed = self.user("root", "--admin", family="java")
        root = ["--command-config", printed]
        entity = [*root, "--entity-type", "users", "--entity-name", "app"]
        self.tool("ConfigCommand", *entity, "--alter", "--add-config",
                  "SCRAM-SHA-256=[password=password-of-app],SCRAM-SHA-512=[password=password-of-app]")
        self.tool("AclCommand", *root, "--add", "--allow-principal", "User:app", "--allow-principal", "User:CN=app", "--producer",
                  "--consumer", "--topic", "orders", "--group", "billing")
        self.assertIn("principal=User:app, host=*, operation=WRITE", self.tool("AclCommand", *root, "--list"))
        scram = Path(printed).read_text().replace('root"', 'app"')
        pair = self.save("pair.pem", "".join(Path(part).read_text() for part in self.certificate("client", "/CN=app", issuer="ca")))
        logins = [scram, scram.replace("SHA-256", "SHA-512"), scram.replace("SCRAM-SHA-256", "PLAIN").replace("scram.Scram", "plain.Plain"),
                  scram.replace("SASL_SSL", "SSL") + f"ssl.keystore.type=PEM\nssl.keystore.location={pair}\n"]
        bearer = "org.apache.kafka.common.security.oauthbearer.OAuthBearer"
        token_url = "file://" + self.save("token", self.token)
        self.env["JAVA_TOOL_OPTIONS"] = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={token_url}"
        logins.append(scram.replace("SCRAM-SHA-256", "OAUTHBEARER") + f"sasl.jaas.config={bearer}LoginModule required;\n"
                      f"sasl.login.callback.handler.class={bearer}LoginCallbackHandler\nsasl.oauthbearer.token.endpoint.url={token_url}\n")
        for number, login in enumerate(logins):
            self.tool("ConsoleProducer", "--command-config", self.save("app", login), "--topic", "orders", "--sync", stdin=f"{number}\n")
        read = self.tool("org.apache.kafka.tools.consumer.ConsoleConsumer", "--command-config", self.save("app", scram), "--topic",
                         "orders",
                         "--group", "billing", "--from-beginning", "--max-messages", "5")
        self.assertEqual(read.split(), ["0", "1", "2", "3", "4"])
        self.tool("AclCommand", *root, "--remove", "--force", "--topic", "orders")
        self.assertEqual({rule["resource"] for rule in self.ok("acl", "list", "--output", "json").json()}, {"group"})


if __name__ == "__main__":
    unittest.main()
