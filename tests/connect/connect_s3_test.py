"""The S3 sink and source, on a real MinIO (scripts/interop connect_s3)."""
import gzip
import unittest
from concurrent.futures import ThreadPoolExecutor

from connect_servers import Minio
from connect_world import ConnectWorld


class OnMinio(ConnectWorld):
    @classmethod
    def setUpClass(cls):
        cls.server = Minio(cls.addClassCleanup)

    def setUp(self):
        super().setUp()
        self.prefix = f"{self.id().split('.')[-1]} +é&?%/"

    def connector(self, name, **more):
        return {name: {**self.server.settings(self.path("secret")), "prefix": self.prefix, **more}}

    def contents(self, topic):
        found = [{name: each[name] for name in ("partition", "key", "value", "headers", "timestamp")} for each in self.records(topic)]
        return sorted(found, key=lambda record: record["partition"])

    def test_restored_topic_equals_the_original(self):
        self.ok("topic", "create", "orders", "-p", "3", "-c", "retention.ms=-1")
        odd = [None, "", {"base64": "/wA="}, "a\nb", '{"base64":"AA=="}']
        restore = self.connector("source.back", restore=True, topic="restored.{topic}", tasks=2)
        for turn, compression in enumerate(("none", "zstd")):
            self.put_records("orders", *({"partition": n % 2, "key": odd[n % 5], "value": odd[n // 5 % 5], "timestamp": 1000 * turn + n,
                                          "headers": {"n": str(n), "none": None}} for n in range(3000)))
            self.catch_up(self.connector("sink.lake", topics="orders", compression=compression, object_size="10KiB"))
            self.catch_up(restore)
            self.assertEqual(self.contents("restored.orders"), self.contents("orders"))
        described = self.ok("topic", "describe", "restored.orders", "--output", "json").json()
        self.assertEqual((len(described["partitions"]), described["config"]["retention.ms"]), (3, "-1"))

    def test_missing_link_blocks_the_restore(self):
        for value in "abc":
            self.produce("orders", [value])
            self.catch_up(self.connector("sink.lake", topics="orders"))
        self.server.request("DELETE", [key for key in self.server.keys(self.prefix) if key.endswith(".jsonl")][1])
        self.is_blocked(self.connector("source.back", restore=True, topic="back"), "the object for offset 1 is missing")
        self.assertEqual(self.values("back"), ["a"])

    def test_source_reads_each_version_of_an_object_once(self):
        source = self.connector("source.lake", topic="lake", tasks=3)
        large = [f"large {n}" for n in range(500_000)]
        for key, content in {"b/a+b c%41.txt": b"\xef\xbb\xbfplus\r\nno end",
                             "c/é&<>.gz": gzip.compress(b"one\n") + gzip.compress(b"two\n"),
                             "empty": b"", "d/large": "\n".join(large).encode()}.items():
            self.server.put(self.prefix + key, content)
        worker = self.worker(self.config(source))
        self.read("lake", 10)
        worker.process.kill()
        self.catch_up(source)
        self.server.put(self.prefix + "a/sorts first", b"late\n")
        self.server.put(self.prefix + "b/a+b c%41.txt", b"replaced\n")
        self.assertIn("was replaced", self.catch_up(source))
        values = [value for _, value in self.read("lake", 0)]
        self.assertEqual([value for value in values if value.startswith("large")], large)
        self.assertCountEqual([value for value in values if not value.startswith("large")],
                              ["plus", "no end", "one", "two", "late", "replaced"])

    def test_listing_has_several_pages(self):
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda n: self.server.put(f"{self.prefix}{n:04}", b"%d\n" % n), range(1010)))
        self.catch_up(self.connector("source.lake", topic="lake"))
        self.assertEqual(self.values("lake"), [str(n) for n in range(1010)])

    def test_damaged_object_is_named_and_the_others_are_read(self):
        self.server.put(self.prefix + "a.gz", gzip.compress(b"cut\n")[:12])
        self.server.put(self.prefix + "b", b"whole\n")
        self.is_blocked(self.connector("source.lake", topic="lake"), "a.gz. is cut off")
        self.assertEqual(self.values("lake"), ["whole"])

    def test_wrong_credentials_and_a_missing_bucket_block(self):
        self.produce("orders", ["a"])
        self.env["WRONG"] = "wrong-secret"
        self.check_finds(self.connector("sink.a", topics="orders", secret_key={"env": "WRONG"}), r"SignatureDoesNotMatch[^$]*credentials")
        self.check_finds(self.connector("source.b", topic="b", bucket="absent"), "NoSuchBucket")

    def test_host_addressing(self):
        self.produce("orders", ["a"])
        self.catch_up(self.connector("sink.lake", topics="orders", addressing="host",
                                     url=self.server.url.replace("127.0.0.1", "localhost")))
        self.assertEqual(len([key for key in self.server.keys(self.prefix) if key.endswith(".jsonl")]), 1)


if __name__ == "__main__":
    unittest.main()
