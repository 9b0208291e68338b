"""A release's producer.cpp and consumer.cpp, as built in PESSOA_EXAMPLES, on three real nodes."""
import os
import subprocess
import unittest
from pathlib import Path

from world import PATIENCE, World


class Client(World):
    def lines_of(self, program, node, stdin=b""):
        ended = subprocess.run([Path(os.environ["PESSOA_EXAMPLES"], program), node.rpc, "lines"], input=stdin, capture_output=True,
                               env=self.env, timeout=PATIENCE)
        self.assertEqual(ended.returncode, 0, ended.stderr[-2000:])
        return sorted(ended.stdout.splitlines(keepends=True))

    def test_what_the_producer_writes_the_consumer_reads(self):
        self.start_three_nodes()
        self.ok("topic", "create", "lines", "-p", "3")
        lines = sorted(b"line %d with a return\r\n" % number for number in range(10_000))
        acknowledged = self.lines_of("producer", self.nodes[1], b"".join(lines))
        stored = self.ok("consume", "lines", "-o", "start", "-e", "-f", "partition %p offset %o\n").out
        self.assertTrue(acknowledged == sorted(stored.splitlines(keepends=True)), "the producer names other offsets than the topic has")
        read = self.lines_of("consumer", self.nodes[2])
        self.assertTrue(read == lines, f"the {len(read)} lines that were read are not the {len(lines)} that were written")


if __name__ == "__main__":
    unittest.main()
