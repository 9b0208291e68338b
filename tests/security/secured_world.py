"""Secured nodes, their users and certificates."""
import ssl
import subprocess
import time
from pathlib import Path

from world import PATIENCE, Node, World


class SecuredWorld(World):
    """Commands are an administrator's unless they name other settings."""

    def node(self, *flags):
        join = ["--join", self.nodes[0].at["peer"]] if self.nodes else []
        node = Node(self, self.path(str(len(self.nodes))), "--peer-listen", "127.0.0.1:0", "--secret-file", self.path("secret"),
                    *join, *flags, new=not join)
        self.assertTrue(node.ready.startswith("ready "), node.errors())
        self.env.update(PESSOA_BOOTSTRAP=self.nodes[0].rpc, PESSOA_SECRET_FILE=self.path("secret"))
        return node

    def save(self, name, content):
        Path(self.path(name)).write_bytes(content if isinstance(content, bytes) else content.encode())
        return self.path(name)

    def authority(self):
        return self.save("authority.pem", self.ok("security", "authority").out)

    def tls(self):
        return ssl.create_default_context(cafile=self.authority())

    def user(self, name, *grants, family="profile"):
        """Returns the path of its settings. Its password is password-of-NAME."""
        password = self.save("password", f"password-of-{name}\r\n")
        settings = self.save(f"{name}.{family}", self.ok("user", "create", name, "--password-file", password, "--for", family, *grants).out)
        self.await_everywhere(lambda node: name in [user["name"]
                                                    for user in self.ok("user", "list", "--output", "json", "-b", node.rpc).json()])
        return settings

    def await_everywhere(self, holds):
        deadline = time.monotonic() + PATIENCE
        while not all(holds(node) for node in self.nodes if node.process.poll() is None):
            self.assertLess(time.monotonic(), deadline)

    def certificate(self, name, subject, *extensions, issuer=None, days=2):
        """Writes NAME.pem and NAME.key."""
        def openssl(*arguments):
            return subprocess.run(["openssl", *arguments], cwd=self.root, check=True, capture_output=True, timeout=PATIENCE)
        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", f"{name}.key", "-utf8", "-subj", subject]
        if issuer is None:
            openssl("req", "-x509", *key, "-addext", "keyUsage=keyCertSign,digitalSignature", "-out", f"{name}.pem")
        else:
            if not any(each.startswith("basicConstraints") for each in extensions):
                extensions += ("basicConstraints=CA:FALSE",)
            openssl("req", *key, "-out", "request")
            validity = ["-days", str(days)]
            if days < 0 and b"-not_after" in openssl("x509", "-help").stderr:  # these versions refuse an end before the start
                validity = ["-not_before", "20200101000000Z", "-not_after", "20200102000000Z"]
            openssl("x509", "-req", "-in", "request", "-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key", *validity,
                    "-extfile", self.save("extensions", "\n".join(extensions)), "-out", f"{name}.pem")
        return self.path(f"{name}.pem"), self.path(f"{name}.key")

    def kcat(self, *arguments, stdin=""):
        return subprocess.run(["kcat", *arguments], input=stdin, capture_output=True, text=True, timeout=PATIENCE, env=self.env,
                              check=False)


def address(text):
    host, port = text.rsplit(":", 1)
    return host, int(port)
