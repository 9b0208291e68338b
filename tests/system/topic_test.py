"""Topics and the cluster: the JSON that scripts rely on, exit statuses, what is told to people."""
import subprocess
import unittest

from world import BINARY, PATIENCE, World


class Topic(World):
    def setUp(self):
        super().setUp()
        self.node = self.start()

    def test_the_life_of_a_topic(self):
        created = self.ok("topic", "create", "orders", "-p", "3", "-c", "retention.ms=60000", "--output", "json")
        self.assertEqual(set(created.json()), {"name", "id", "partitions", "replicas"})
        self.assertIn(b"cluster ", created.err)
        listed = self.ok("topic", "list", "--output", "json").json()
        self.assertEqual([(t["name"], t["partitions"], t["replicas"]) for t in listed], [("orders", 3, 1)])
        found = self.ok("topic", "describe", "orders", "--output", "json").json()
        self.assertEqual(set(found), {"name", "id", "origins", "config", "wantedReplicas", "committedOnly", "partitions"})
        self.assertEqual(found["config"]["retention.ms"], "60000")
        self.assertEqual(found["id"], created.json()["id"])
        self.assertEqual([p["index"] for p in found["partitions"]], [0, 1, 2])
        for partition in found["partitions"]:
            self.assertEqual(set(partition),
                             {"index", "leader", "epoch", "replicas", "isr", "logStart", "highWatermark", "logEnd", "pinned"})
            self.assertEqual((partition["leader"], partition["replicas"], partition["isr"]), (1, [1], [1]))
            self.assertEqual((partition["logStart"], partition["highWatermark"], partition["logEnd"]), (0, 0, 0))
        self.assertRegex(self.ok("topic", "describe", "orders").out.decode(), "min.insync.replicas +0 +0: a majority")
        self.ok("topic", "alter", "orders", "--partitions", "4", "-c", "retention.ms=5000")
        found = self.ok("topic", "describe", "orders", "--output", "json").json()
        self.assertEqual((len(found["partitions"]), found["config"]["retention.ms"]), (4, "5000"))
        self.ok("topic", "alter", "orders", "-c", "retention.ms=")
        self.assertEqual(self.ok("topic", "describe", "orders", "--output", "json").json()["config"]["retention.ms"], "-1")
        self.ok("topic", "delete", "orders", "--yes")
        self.assertEqual(self.ok("topic", "list", "--output", "json").json(), [])

    def test_creation_says_what_people_should_know(self):
        err = self.ok("topic", "create", "one").err.decode()
        self.assertIn("one consumer", err)
        self.assertNotIn("retention.ms", err)
        self.assertIn(b"retention.ms=-1", self.ok("topic", "create", "two", "-c", "retention.ms=7d").err)

    def test_settings_take_units_and_the_table_shows_them(self):
        self.ok("topic", "create", "t", "-c", "retention.ms=3d", "-c", "retention.bytes=1GB")
        self.ok("topic", "alter", "t", "-c", "segment.bytes=256MiB")
        config = self.ok("topic", "describe", "t", "--output", "json").json()["config"]
        self.assertEqual([config[key] for key in ("retention.ms", "retention.bytes", "segment.bytes")],
                         ["259200000", "1000000000", "268435456"])
        rows = [" ".join(line.split()) for line in self.ok("topic", "describe", "t").out.decode().splitlines()]
        self.assertEqual([row for row in rows if "*" in row],
                         ["retention.bytes 1GB * changed from unlimited", "retention.ms 3d * changed from unlimited",
                          "segment.bytes 256MiB * changed from 1GiB"])
        self.assertIn("max.compaction.lag.ms 7d", rows)
        self.fails(2, "retention.ms='1GiB' is not .* such as .*7d", "topic", "alter", "t", "-c", "retention.ms=1GiB")

    def test_compression_type_takes_every_codec_with_a_warning(self):
        for codec in "uncompressed", "gzip", "snappy", "lz4", "zstd":
            self.assertIn(b"batches keep their producer's codec", self.ok("topic", "create", codec, "-c", f"compression.type={codec}").err)
            self.ok("produce", codec, "-z", "lz4", stdin=b"record\n")
            self.assertEqual(self.ok("consume", codec, "-e").out, b"record\n")
            self.assertRegex(self.ok("topic", "describe", codec).out.decode(), rf"compression.type +{codec} +\* acts as producer")
            self.assertEqual(self.ok("topic", "describe", codec, "--output", "json").json()["config"]["compression.type"], codec)
        self.assertIn(b"pessoa produce -z gzip", self.ok("topic", "alter", "zstd", "-c", "compression.type=gzip").err)
        for value in "producer", "":
            self.assertNotIn(b"warning", self.ok("topic", "alter", "zstd", "-c", f"compression.type={value}").err)
            self.assertRegex(self.ok("topic", "describe", "zstd").out.decode(), r"compression.type +producer *\n")
        self.fails(2, "is not one of producer, uncompressed", "topic", "alter", "zstd", "-c", "compression.type=brotli")

    def test_the_flags_of_kafkas_tools_are_understood(self):
        topic = ("--bootstrap-server", self.node.rpc, "--topic", "t")
        self.ok("topic", "create", *topic, "--partitions", "2", "--replication-factor", "1", "--config", "retention.ms=1h")
        self.ok("topic", "alter", *topic, "--partitions", "3")
        found = self.ok("topic", "describe", *topic, "--output", "json").json()
        self.assertEqual((len(found["partitions"]), found["config"]["retention.ms"]), (3, "3600000"))
        with open(self.path("input"), "wb") as file:
            file.write(b"a\nb\n")
        self.ok("produce", *topic, "-p", "0", self.path("input"))
        self.assertEqual(self.ok("consume", *topic, "--from-beginning", "--max-messages", "1", "--group", "g").out, b"a\n")
        self.assertEqual(self.ok("group", "describe", "--group", "g", "--output", "json").json()["id"], "g")

    def names(self):
        return [t["name"] for t in self.ok("topic", "list", "--output", "json").json()]

    def test_a_topic_comes_into_being_when_it_is_written_to_if_the_node_permits(self):
        self.fails(4, "pessoa topic create.*--create", "produce", "new", stdin=b"x\n")  # off by default
        self.assertEqual(self.names(), [])
        self.node.end()
        self.node = self.start(None, "--auto-create", "on", new=False)
        self.fails(4, "topic create", "consume", "new", "-e")  # who only reads creates nothing
        self.fails(4, "topic create", "topic", "describe", "new")
        self.fails(2, "topic name", "produce", "no such name", stdin=b"x\n")
        self.assertEqual(self.names(), [])
        self.ok("produce", "new", stdin=b"x\n")
        self.assertEqual(self.ok("consume", "new", "-e").out, b"x\n")
        found = self.ok("topic", "describe", "new", "--output", "json").json()
        self.assertEqual((len(found["partitions"]), found["config"]["retention.ms"]), (1, "-1"))

    def test_many_writers_at_once_make_one_topic(self):
        self.node.end()
        self.node = self.start(None, "--auto-create", "on", new=False)
        writers = [subprocess.Popen([BINARY, "produce", "shared"], stdin=subprocess.PIPE, stderr=subprocess.PIPE, env=self.env)
                   for _ in range(8)]
        for i, writer in enumerate(writers):
            writer.stdin.write(b"%d\n" % i)
            writer.stdin.close()
        for writer in writers:
            told = writer.stderr.read()
            writer.stderr.close()
            self.assertEqual(writer.wait(PATIENCE), 0, told)
        self.assertEqual(self.names(), ["shared"])
        self.assertEqual(sorted(self.ok("consume", "shared", "-e").out.split()), [b"%d" % i for i in range(8)])

    def test_what_cannot_be_is_told_with_its_status(self):
        self.ok("topic", "create", "t")
        self.fails(1, "exists", "topic", "create", "t")
        self.ok("topic", "create", "t", "--if-not-exists")
        self.fails(2, "did you mean retention.ms", "topic", "create", "u", "-c", "retention.msec=1")
        self.fails(2, "retention.ms", "topic", "create", "u", "-c", "retention.ms=soon")
        self.fails(2, "try: |--help", "topic", "create", "a b")
        self.fails(2, "partitions", "topic", "create", "u", "-p", "0")
        self.fails(1, "1", "topic", "create", "u", "--replication-factor", "2")
        self.fails(4, "topic list", "topic", "describe", "nope")
        self.fails(4, "nope", "topic", "alter", "nope", "-c", "retention.ms=1")
        self.fails(4, "nope", "topic", "delete", "nope", "--yes")
        self.fails(2, "--yes", "topic", "delete", "t")
        self.fails(2, "nothing to alter", "topic", "alter", "t")
        self.assertEqual([t["name"] for t in self.ok("topic", "list", "--output", "json").json()], ["t"])

    def test_the_cluster_is_described_and_healthy(self):
        info = self.ok("cluster", "info", "--output", "json").json()
        self.assertEqual(set(info), {"clusterId", "controller", "nodes", "stale"})
        self.assertFalse(info["stale"])
        self.assertEqual(len(info["nodes"]), 1)
        self.assertEqual(set(info["nodes"][0]), {"id", "state", "rpc", "kafka", "rack", "voter", "leaders", "replicas", "marks"})
        self.assertEqual((info["nodes"][0]["state"], info["nodes"][0]["kafka"]), ("up", self.nodes[0].kafka))
        health = self.ok("cluster", "health", "-e", "--output", "json").json()
        self.assertEqual(health, {"healthy": True, "reasons": [], "nodesDown": [], "leaderless": 0, "underReplicated": 0,
                                  "belowWanted": 0, "notes": [], "underMinIsr": 0, "remedies": {}})

    def test_where_to_connect(self):
        self.env.pop("PESSOA_BOOTSTRAP")
        for flag in ("-b", "--bootstrap", "--bootstrap-server", "--brokers"):
            self.ok("topic", "list", flag, self.node.rpc)
        self.ok("topic", "list", env={"PESSOA_BOOTSTRAP": self.node.rpc})
        self.ok("profile", "use", "mine", "-b", self.node.rpc)
        self.ok("topic", "list")
        self.ok("profile", "use", "wrong", "-b", "127.0.0.1:1")
        self.fails(1, "profile wrong", "topic", "list")
        self.ok("topic", "list", "--profile", "mine")
        self.fails(4, "did you mean mine", "topic", "list", "--profile", "mien")
        self.fails(2, "HOST:PORT", "topic", "list", "-b", "localhost:")


if __name__ == "__main__":
    unittest.main(verbosity=2)
