"""Clients on a machine that reaches only the node ports, with TLS and a login."""
import re
import sys

from helm_release import PESSOA, ReleaseTest, must, run
from testbed.layout import MACHINE_ADDRESSES
from testbed.network import OUTSIDE

HOST = MACHINE_ADDRESSES["machine-2"]
RPC, KAFKA = f"{HOST}:30880", f"{HOST}:30881"
KEYS = range(60)  # enough for every partition, and so for every node
PYTHON_CLIENT = f"""
import sys
import pessoa

with pessoa.connect(settings_file=sys.argv[1]) as cluster:
    producer = cluster.producer()
    for key in {KEYS}:
        producer.send("orders", f"python {{key}}", key=str(key))
    producer.flush()
    for record in cluster.consumer("orders").until_end():
        print(record.value.decode())
"""


def lines_of(*clients):
    return sorted(f"{client} {key}" for client in clients for key in KEYS)


def keyed(client):
    return "".join(f"{key}:{client} {key}\n" for key in KEYS)


class Outside(ReleaseTest):
    def test_outside_kcat_the_command_and_python_write_and_read(self):
        self.upgrade(external={"enabled": True, "host": HOST})
        self.pessoa("topic", "create", "orders", "--partitions", "6")
        kcat = [*OUTSIDE, "kcat", "-F", self.create_user("kcat", "librdkafka"), "-t", "orders"]
        profile = self.create_user("app", "profile")
        login = ["--client-settings", profile]

        must(*kcat, "-P", "-K:", stdin=keyed("kcat"))
        must(*OUTSIDE, PESSOA, "produce", "orders", "-f", "%k:%v\\n", *login, stdin=keyed("command"))
        read = {"Python": must(*OUTSIDE, sys.executable, "-c", PYTHON_CLIENT, profile),
                "the command": must(*OUTSIDE, PESSOA, "consume", "orders", "-e", *login), "kcat": must(*kcat, "-C", "-e")}
        for client, text in read.items():
            self.assertEqual(sorted(text.splitlines()), lines_of("kcat", "command", "python"), client)

        self.assertNotEqual(run(*OUTSIDE, PESSOA, "topic", "list", "-b", RPC)[0], 0)
        self.assertNotEqual(run(*OUTSIDE, "kcat", "-L", "-b", KAFKA)[0], 0)

    def create_user(self, name, client):
        """Returns the file of its settings. The command has run in a pod, so the file must not need that pod's files."""
        text = self.in_node("pessoa", "user", "create", name, "--produce", "orders", "--consume", "orders", "--for", client,
                            "-b", "localhost:18884")
        file = self.folder / f"{name}.conf"
        if client == "librdkafka":  # as docs/security.md says
            (self.folder / "ca.pem").write_text("".join(re.findall(r"^#ca (.*\n)", text, re.MULTILINE)))
            text += f"ssl.ca.location={self.folder}/ca.pem\n"
        file.write_text(text)
        return file
