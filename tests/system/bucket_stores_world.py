"""Nodes whose bucket is on a server of S3: a stand-in, or the program that PESSOA_MINIO or PESSOA_SEAWEED names."""
import os
import unittest
import urllib.request

from connect_servers import Minio, Seaweed
from s3_stand_in import S3StandIn
from world import PATIENCE, World

SERVER = Minio if "PESSOA_MINIO" in os.environ else Seaweed if "PESSOA_SEAWEED" in os.environ else S3StandIn
on_the_stand_in = unittest.skipUnless(SERVER is S3StandIn, "needs a server that follows the test")
ID, SECRET, TOKEN = "made-up-id", "made-up/secret+key", "made-up-token"


class Stores(World):
    def setUp(self):
        super().setUp()
        self.env = {name: value for name, value in self.env.items() if not name.startswith("AWS_") and not name.lower().endswith("_proxy")}

    def log_in(self, key, secret):
        self.env.update(AWS_ACCESS_KEY_ID=key, AWS_SECRET_ACCESS_KEY=secret)

    def serve(self):
        server = SERVER(self.addCleanup)
        self.log_in(server.USER, server.PASSWORD)
        return server

    def start_on(self, address, *flags):
        return self.start(self.path(f"data-{len(self.nodes)}"), "--peer-listen", "127.0.0.1:0", "--upkeep-interval", "100ms",
                          "--log-level", "debug", "--bucket", address, *flags)

    def health(self):
        ended = self.run_command("cluster", "health")
        return (ended.out + ended.err).decode()

    def assert_named(self, node, *words):
        """Its log and health name the problem, it serves all the same, and no output has a credential."""
        node.until(lambda: all(word in text for text in (node.errors(), self.health()) for word in words))
        self.ok("produce", "orders", "--create", stdin=b"one\n")
        self.assertEqual(self.ok("consume", "orders", "-e").out, b"one\n")
        texts = [node.errors(), self.health()]
        for text in texts:
            for word in words:
                self.assertIn(word, text)
        texts += [repr(self.run_command(verb)) for verb in ("bucket", "events")]
        texts.append(urllib.request.urlopen(f"http://{node.at['http']}/metrics", timeout=PATIENCE).read().decode())
        for secret in (ID, SECRET, TOKEN, SERVER.PASSWORD):
            self.assertNotIn(secret, "".join(texts))
        self.assertEqual(node.end(), 0)
