"""franz-go and Kafka's Java tools against a secured node: each mechanism, a certificate, kafka-acls and kafka-configs."""
import os
import subprocess
import unittest
from pathlib import Path

from jvm import java_command
from secured_world import SecuredWorld
from world import PATIENCE


class SecuredClients(SecuredWorld):
    def tool(self, name, *arguments, stdin=""):
        ended = subprocess.run(java_command("org.apache.kafka.tools." + name if "." not in name else name, "--bootstrap-server",
                                            self.nodes[0].kafka, *arguments),
                               input=stdin, capture_output=True, text=True, timeout=PATIENCE, env=self.env, check=False)
        self.assertEqual(ended.returncode, 0, ended)
        return ended.stdout

    def test_franz_go_logs_in(self):
        node = self.node("--tls-client-ca", self.certificate("ca", "/CN=client authority")[0])
        self.ok("topic", "create", "orders")
        self.user("app", "--produce", "orders")
        self.ok("acl", "add", "CN=app", "write", "--topic", "orders")
        logins = [(mechanism, "app", "password-of-app") for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN")]
        logins.append(("certificate", *self.certificate("client", "/CN=app", issuer="ca")))
        for login in logins:
            subprocess.run([os.environ["PESSOA_FRANZ_LOGIN"], node.kafka, self.authority(), *login], check=True, timeout=PATIENCE)
        self.assertEqual(self.ok("consume", "orders", "-e").out.decode().split(), [login[0] for login in logins])

    def test_tools_create_a_user_who_then_writes_and_reads(self):
        self.node("--tls-client-ca", self.certificate("ca", "/CN=client authority")[0])
        self.ok("topic", "create", "orders")
        printed = self.user("root", "--admin", family="java")
        root = ["--command-config", printed]
        entity = [*root, "--entity-type", "users", "--entity-name", "app"]
        self.tool("kafka.admin.ConfigCommand", *entity, "--alter", "--add-config",
                  "SCRAM-SHA-256=[password=password-of-app],SCRAM-SHA-512=[password=password-of-app]")
        self.tool("AclCommand", *root, "--add", "--allow-principal", "User:app", "--allow-principal", "User:CN=app", "--producer",
                  "--consumer", "--topic", "orders", "--group", "billing")
        self.assertIn("principal=User:app, host=*, operation=WRITE", self.tool("AclCommand", *root, "--list"))
        scram = Path(printed).read_text().replace('root"', 'app"')
        pair = self.save("pair.pem", "".join(Path(part).read_text() for part in self.certificate("client", "/CN=app", issuer="ca")))
        logins = [scram, scram.replace("SHA-256", "SHA-512"), scram.replace("SCRAM-SHA-256", "PLAIN").replace("scram.Scram", "plain.Plain"),
                  scram.replace("SASL_SSL", "SSL") + f"ssl.keystore.type=PEM\nssl.keystore.location={pair}\n"]
        for number, login in enumerate(logins):
            self.tool("ConsoleProducer", "--producer.config", self.save("app", login), "--topic", "orders", "--sync", stdin=f"{number}\n")
        read = self.tool("org.apache.kafka.tools.consumer.ConsoleConsumer", "--consumer.config", self.save("app", scram), "--topic",
                         "orders",
                         "--group", "billing", "--from-beginning", "--max-messages", "4")
        self.assertEqual(read.split(), ["0", "1", "2", "3"])
        self.tool("AclCommand", *root, "--remove", "--force", "--topic", "orders")
        self.assertEqual({rule["resource"] for rule in self.ok("acl", "list", "--output", "json").json()}, {"group"})


if __name__ == "__main__":
    unittest.main()
