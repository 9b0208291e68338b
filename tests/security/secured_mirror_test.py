"""`pessoa mirror` needs the rights in its destination that its manual names, and says which one is missing."""
import subprocess
import unittest
from pathlib import Path

from secured_world import SecuredWorld
from world import BINARY, Node


class SecuredMirror(SecuredWorld):
    def test_the_rights_in_the_destination(self):
        source = Node(self, self.path("source"))
        at_source = {"PESSOA_BOOTSTRAP": source.rpc, "PESSOA_SECRET_FILE": ""}
        self.ok("topic", "create", "orders", env=at_source)
        self.ok("produce", "orders", stdin=b"1\n2\n", env=at_source)
        self.ok("consume", "orders", "-g", "billing", "-o", "start", "-n", "1", env=at_source)
        self.addCleanup(self.nodes.append, self.nodes.pop())
        destination = self.node()
        as_mirror = {"PESSOA_CLIENT_SETTINGS": self.user("mirror"), "PESSOA_SECRET_FILE": ""}
        run, promote = (("mirror", verb, "--from", source.kafka) for verb in ("run", "promote"))

        for operation in "create", "read", "write", "alter", "alter-configs", "delete":
            self.ok("acl", "add", "mirror", operation, "--topic", "orders")
        self.fails(5, "'alter' on the cluster", *run, env=as_mirror)
        self.ok("acl", "add", "mirror", "alter", "--cluster")
        log = Path(self.path("log"))
        with log.open("wb") as out, subprocess.Popen([BINARY, *run], env=self.env | as_mirror, stdout=out, stderr=out) as mirror:
            destination.until(lambda: "__mirror" in log.read_text())
            for operation in "read", "delete":
                self.ok("acl", "add", "mirror", operation, "--group", "__mirror*")
            destination.until(lambda: self.run_command("consume", "orders", "-e").out == b"1\n2\n")
            mirror.kill()
        self.assertRegex(log.read_text(), "cannot report its state.*__mirror")

        self.fails(3, "group 'billing'.*nothing was promoted", *promote, "--timeout", "3s", env=as_mirror)
        self.ok("acl", "add", "mirror", "read", "--group", "billing")
        self.ok("topic", "alter", "orders", "--partitions", "2", "-c", "retention.ms=-1", env=at_source)
        self.assertEqual(self.ok(*promote, "--output", "json", env=as_mirror).json()["notes"], [])
        self.assertEqual(self.ok("consume", "orders", "-g", "billing", "-n", "1").out, b"2\n")


if __name__ == "__main__":
    unittest.main()
