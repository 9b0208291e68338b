"""The S3 sink and source, on a stand-in, or on a real MinIO (scripts/interop connect_s3)."""
import bz2
import gzip
import hashlib
import io
import itertools
import lzma
import os
import random
import subprocess
import tarfile
import unittest
import zipfile
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from connect_servers import Minio
from connect_world import ConnectWorld
from credential_issuer import Issuer
from s3_stand_in import S3StandIn, refusal
from tier import long_test
from world import BINARY, PATIENCE

IS_REAL = "PESSOA_MINIO" in os.environ


def zstd_frame(content):
    """With one block that is not compressed, of less than 256 bytes."""
    return b"\x28\xb5\x2f\xfd\x20" + bytes([len(content)]) + (len(content) << 3 | 1).to_bytes(3, "little") + content


def unreadable_objects():
    """By the words that name their format."""
    text = b"".join(b"line %d\n" % n for n in range(1000))
    zipped, tarred = io.BytesIO(), io.BytesIO()
    with zipfile.ZipFile(zipped, "w") as archive:
        archive.writestr("lines", text)
    with tarfile.open(fileobj=tarred, mode="w:gz") as archive:
        archive.addfile(tarfile.TarInfo("lines"))
    return {"compressed with bzip2": bz2.compress(text), "compressed with xz": lzma.compress(text), "a ZIP archive": zipped.getvalue(),
            "compressed with zlib": zlib.compress(text), "compressed twice": gzip.compress(gzip.compress(text)),
            "a tar archive": tarred.getvalue(), "a Parquet file": b"PAR1\x15\x00\x15\x0c" + text,
            "compressed with Snappy": b"\xff\x06\x00\x00sNaPpY" + text, "binary data": random.Random(1).randbytes(5000)}


class S3World(ConnectWorld):
    def setUp(self):
        super().setUp()
        self.prefix = f"{self.id().split('.')[-1]} +é&?%/"

    def connector(self, name, **more):
        return {name: {**self.server.settings(self.path("secret")), "prefix": self.prefix, **more}}

    def contents(self, topic):
        found = [{name: each[name] for name in ("partition", "key", "value", "headers", "timestamp")} for each in self.records(topic)]
        return sorted(found, key=lambda record: record["partition"])

    def chain(self):
        return [key for key in self.server.keys(self.prefix) if key.endswith(".jsonl")]

    def archive(self, values):
        """An object for each."""
        for value in values:
            self.produce("orders", [value])
            self.catch_up(self.connector("sink.lake", topics="orders"))

    def restore(self):
        return self.connector("source.back", restore=True, topic="back")

    def set_positions(self, name, positions):
        self.put_records(f"connect.{name}", *((f"position/{key}", value) for key, value in positions.items()))


class OnAnyServer(S3World):
    @classmethod
    def setUpClass(cls):
        cls.server = (Minio if IS_REAL else S3StandIn)(cls.addClassCleanup)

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

    def test_restore_into_more_partitions_places_keys_anew(self):
        rows = [(f"k{n}", "v") for n in range(20)]
        for topic, partitions in ("orders", "2"), ("back", "5"):
            self.ok("topic", "create", topic, "-p", partitions)
            self.put_records(topic, *rows)
        self.catch_up(self.connector("sink.lake", topics="orders"))
        self.catch_up(self.restore())
        places = self.ok("consume", "back", "-e", "-f", "%k %p\\n").out.splitlines()
        self.assertEqual((len(places), len(set(places))), (40, 20))

    def test_restore_does_not_place_the_keys_of_a_table_anew(self):
        self.ok("topic", "create", "orders", "-p", "2")
        self.ok("topic", "create", "back", "-p", "5", "-c", "cleanup.policy=compact")
        self.put_records("orders", *({"key": "k", "value": str(n), "partition": n} for n in (0, 1)))
        self.catch_up(self.connector("sink.lake", topics="orders"))
        self.is_blocked(self.restore(), "(?s)more partitions than the archived one.*pessoa topic copy back NEW")
        self.assertEqual(self.values("back"), [])

    def test_missing_link_blocks_the_restore(self):
        self.archive("abc")
        self.server.request("DELETE", self.chain()[1])
        self.check_finds(self.restore(), "the object for offset 1 is missing")
        self.assertEqual(self.values("back"), ["a"])

    @long_test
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
        self.accept_doubt(source, "was replaced")
        self.catch_up(source)
        values = [value for _, value in self.read("lake", 0)]
        self.assertEqual([value for value in values if value.startswith("large")], large)
        self.assertCountEqual([value for value in values if not value.startswith("large")],
                              ["plus", "no end", "one", "two", "late", "replaced"])

    @long_test
    def test_listing_has_several_pages(self):
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda n: self.server.put(f"{self.prefix}{n:04}", b"%d\n" % n), range(1010)))
        self.catch_up(self.connector("source.lake", topic="lake"))
        self.assertEqual(self.values("lake"), [str(n) for n in range(1010)])

    def test_damaged_object_is_named_and_the_others_are_read(self):
        self.server.put(self.prefix + "a.gz", gzip.compress(b"cut\n")[:12])
        self.server.put(self.prefix + "b", b"whole\n")
        self.check_finds(self.connector("source.lake", topic="lake"), "a.gz. is cut off")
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
        self.assertEqual(len(self.chain()), 1)

    def test_compression_is_recognised_by_content(self):
        skippable = b"\x50\x2a\x4d\x18\x01\x00\x00\x00x"
        objects = {"firehose": gzip.compress(b"1\n"),
                   "padded.gz": gzip.compress(b"2\n") + bytes(7) + gzip.compress(b"3\n") + bytes(5 << 20),
                   "frames": skippable + zstd_frame(b"4\n") + zstd_frame(b"5\n") + bytes(9),
                   "plain.gz": b"6\n", "gzip.zst": gzip.compress(b"7"),
                   "like Parquet": b"PAR1\n", "like bzip2": b"BZh caf\xe9\n", "colours": b"\x1b[1m\x01\n"}
        for key, content in objects.items():
            self.server.put(self.prefix + key, content)
        self.catch_up(self.connector("source.lake", topic="lake"))
        self.assertCountEqual(self.values("lake"), [*"1234567", "PAR1", {"base64": "QlpoIGNhZuk="}, "\x1b[1m\x01"])

    def test_other_formats_are_all_named_and_make_no_records(self):
        objects = unreadable_objects()
        for number, content in enumerate([*objects.values(), b"text\n"]):
            self.server.put(f"{self.prefix}{number}", content)
        source = self.connector("source.lake", topic="lake", on_bad_record="skip")
        checked = self.run_command("connect", "check", self.config(source)).out.decode()
        said = self.is_blocked(source, "cannot be read as lines").err.decode()
        for number, words in enumerate(objects):
            for text in (checked, said):
                self.assertIn(f"/{number}' is {words}, and cannot be read as lines", text)
        self.assertEqual(self.values("lake"), ["text"])

    def test_nothing_is_skipped_without_a_warning(self):
        self.archive("a")
        self.server.put(self.prefix + "mine/topic.json", b"mine\n")
        self.server.put(self.prefix + "notes.txt", b"notes\n")
        said = self.catch_up(self.connector("source.lines", topic="lake"))
        self.assertRegex(said, r"orders/[\w-]{22}/topic.json describes the topic of an S3 sink")
        self.assertEqual({"mine", "notes"} - set(self.values("lake")), set())
        self.assertRegex(self.catch_up(self.connector("source.back", restore=True, topic="{topic}.back")),
                         "notes.txt. is not an object of a sink")

    def test_same_content_is_not_read_again_and_positions_stay_valid(self):
        source = self.connector("source.lake", topic="lake")
        self.server.put(self.prefix + "again", b"once\n")
        self.catch_up(source)
        objects = {"again": (b"once\n", None), "plain": (b"old\n1\n", "4"), "named.gz": (gzip.compress(b"old\n2\n"), "4"),
                   "raw bytes were counted": (gzip.compress(b"3\n4\n5\n"), "4"), "unnamed": (gzip.compress(b"old\n6\n"), "x4"),
                   "finished": (b"old\n", "done")}
        for key, (content, _) in objects.items():
            self.server.put(self.prefix + key, content)
        self.set_positions("lake", {f"object/{self.prefix}{key}": f'{taken} "{hashlib.md5(content).hexdigest()}"'
                                    for key, (content, taken) in objects.items() if taken})
        self.catch_up(source)
        self.assertCountEqual(self.values("lake"), ["once", *"123456"])

    def test_a_restore_waits_for_an_archive_and_for_its_first_object(self):
        self.check_finds(self.restore(), "no objects of a sink were found")
        self.archive("abc")
        first = self.chain()[0]
        content = self.server.request("GET", first)[1]
        self.server.request("DELETE", first)
        self.check_finds(self.restore(), "begins at offset 1")
        self.server.put(first, content, headers={"x-amz-meta-next-offset": "1"})
        self.catch_up(self.restore())
        self.assertEqual(self.values("back"), ["a", "b", "c"])

    @long_test
    def test_restore_goes_on_from_an_earlier_release_and_names_an_object_that_comes_late(self):
        self.archive("abc")
        first = self.chain()[0]
        content = self.server.request("GET", first)[1]
        self.server.request("DELETE", first)
        self.accept_doubt(self.restore(), "begins at offset 1")
        self.catch_up(self.restore())
        self.set_positions("back", {f"chain/{first.rpartition('/')[0]}/": "2 0"})
        self.catch_up(self.restore())
        self.assertEqual(self.values("back"), ["b", "c", "c"])
        self.server.put(first, content, headers={"x-amz-meta-next-offset": "1"})
        self.check_finds(self.restore(), "has appeared after the restore of its partition began at offset 1")

    @long_test
    def test_bucket_with_object_lock_is_written(self):
        self.server.put("", b"", bucket="locked", headers={"x-amz-bucket-object-lock-enabled": "true"})
        self.server.put("", b"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
                        b"<Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>",
                        query="?object-lock=", bucket="locked")
        self.produce("orders", ["a"])
        self.catch_up(self.connector("sink.lake", topics="orders", bucket="locked"))
        self.assertEqual(sum(key.endswith(".jsonl") for key in self.server.keys(self.prefix, "locked")), 1)

    def test_check_of_a_sink_lists_all_problems_and_changes_nothing(self):
        self.ok("topic", "create", "orders", "-p", "2")
        self.put_records("orders", *({"partition": partition, "value": "a"} for partition in range(2)))
        self.ok("connect", "check", self.config(self.connector("sink.lake", topics="orders")))
        self.assertEqual(self.server.keys(self.prefix), [])
        self.catch_up(self.connector("sink.lake", topics="orders"))
        for key in self.chain():
            self.server.put(key, b"copied without metadata")
        checked = self.run_command("connect", "check", self.config(self.connector("sink.lake", topics="orders"))).out.decode()
        self.assertEqual(checked.count("has lost its next-offset"), 2, checked)
        sink = self.connector("sink.other", topics="orders", prefix="long/" * 200,
                              access_key={"env": "NO_ID"}, secret_key={"env": "NO_KEY"})
        self.assertRegex(self.run_command("connect", "check", self.config(sink)).out.decode(), "(?s)shorter prefix.*NO_ID.*NO_KEY")

    @long_test
    def test_check_finds_a_destination_that_is_ahead_of_a_restored_cluster(self):
        self.archive("a")
        self.back_up()
        self.archive("b")
        self.restore_elsewhere()
        self.check_finds(self.connector("sink.lake", topics="orders"), "ahead of the restored cluster")


@unittest.skipIf(IS_REAL, "a real server cannot be made to fail so")
class WithFaults(S3World):
    def setUp(self):
        super().setUp()
        self.server = S3StandIn(self.addCleanup)

    def refuse_oldest_object(self, answer):
        self.server.fault = lambda request: request.path.endswith("0" * 20 + ".jsonl") and request.method == "GET" and answer

    @long_test
    def test_unreadable_oldest_object_blocks_its_chain(self):
        self.archive("ab")
        self.refuse_oldest_object(refusal(403, "InvalidObjectState"))
        self.is_blocked(self.restore(), "InvalidObjectState")
        self.assertEqual(self.values("back"), [])
        self.check_finds(self.restore(), "restore the object from its archive")
        self.server.fault = None
        self.catch_up(self.restore())
        self.assertEqual(self.values("back"), ["a", "b"])

    @long_test
    def test_oldest_object_that_is_deleted_before_it_is_read_blocks_its_chain(self):
        self.archive("ab")
        self.refuse_oldest_object(refusal(403, "AccessDenied"))
        self.is_blocked(self.restore(), "AccessDenied")
        self.server.fault = None
        self.server.request("DELETE", self.chain()[0])
        self.is_blocked(self.restore(), "the object for offset 0 is missing")
        self.assertEqual(self.values("back"), [])

    @long_test
    def test_etag_without_quotes_is_the_same(self):
        self.server.put(self.prefix + "a", b"once\n")
        self.catch_up(self.connector("source.lake", topic="lake"))
        objects = self.server.buckets["bucket"]
        objects.update({key: stored._replace(etag=stored.etag.strip('"')) for key, stored in objects.items()})
        self.catch_up(self.connector("source.lake", topic="lake"))
        self.assertEqual(self.values("lake"), ["once"])

    def upload(self, key, content):
        """With a new ETag each time, as under KMS encryption."""
        self.server.put(self.prefix + key, content)
        objects = self.server.buckets["bucket"]
        objects[self.prefix + key] = objects[self.prefix + key]._replace(etag=f'"{len(self.server.requests)}"')

    def test_object_with_a_new_etag_is_read_again_only_if_its_lines_differ(self):
        source = self.connector("source.lake", topic="lake")
        versions = {"same": (b"a\nb", b"a\nb"), "packed": (gzip.compress(b"c\n", 1), gzip.compress(b"c\n", 9)),
                    "other": (b"d\ne\n", b"d\nf\n"), "longer": (b"g\n", b"g\nh\n"), "shorter": (b"i\nj\n", b"i\n"),
                    "joined": (b"k\nl\n", b"kl\n\n")}
        for key, contents in versions.items():
            self.upload(key, contents[0])
        self.catch_up(source)
        for key, contents in versions.items():
            self.upload(key, contents[1])
        self.assertEqual(self.is_blocked(source, "was replaced").err.count(b"in doubt"), 3)
        self.assertCountEqual(self.values("lake"), "abcdeghijkl")
        self.upload("other", versions["other"][0])
        self.accept_doubt(source, "all 2 doubts")
        for _ in range(2):
            self.catch_up(source)
            self.assertCountEqual(self.values("lake"), [*"abcdeghijkl", "i", "kl", ""])
            self.upload("joined", versions["joined"][1])

    def test_a_deleted_object_that_returns_is_not_read_again_and_another_under_its_name_is(self):
        source = self.connector("source.lake", topic="lake")
        for content in b"a\n", None, b"a\n", None, b"b\n":
            self.upload("inbox", content) if content else self.server.buckets["bucket"].clear()
            self.catch_up(source)
        self.assertEqual(self.values("lake"), ["a", "b"])

    def test_an_object_that_is_deleted_before_it_is_read_is_a_doubt(self):
        def delete_at_read(request):
            if request.path.endswith("/brief"):
                self.server.buckets["bucket"].clear()

        self.upload("brief", b"a\n")
        self.server.fault = delete_at_read
        self.accept_doubt(self.connector("source.lake", topic="lake"), "brief was deleted before its end was read")
        self.catch_up(self.connector("source.lake", topic="lake"))

    def test_a_running_worker_reads_a_replaced_object_once_that_is_accepted(self):
        source = self.connector("source.lake", topic="lake")
        self.upload("latest", b"a\nb\n")
        self.catch_up(source)
        self.upload("latest", b"b\nc\n")
        worker = self.worker(self.config(source))
        self.await_state("lake", "blocked")
        self.assertEqual((self.values("lake"), self.tasks("lake")[0]["gauges"]["lag_bytes"]), (["a", "b"], 4))
        self.follow_acceptance(worker.log())
        self.read("lake", 4)
        self.await_state("lake", "running")
        self.assertEqual(worker.stop(), 0)
        self.upload("latest", b"d\n")
        self.assertIn("was replaced", self.catch_up(self.connector("source.lake", topic="lake", on_doubt="accept")))
        self.assertEqual(self.values("lake"), list("abbcd"))

    def test_binary_data_that_begins_with_text_is_a_bad_record(self):
        self.upload("mixed", b"header\n" * 1000 + b"\x01\0\x02\n")
        self.is_blocked(self.connector("source.lake", topic="lake"), "byte 7000: it has a NUL byte")

    @long_test
    def test_object_that_gets_a_new_etag_while_it_is_read_is_continued(self):
        source = self.connector("source.lake", topic="lake")
        lines = [f"{n} {'x' * 50_000}" for n in range(100)]
        self.upload("large", "\n".join(lines).encode())
        self.server.fault = lambda request: request.headers.get("Range", "").startswith("bytes=4") and refusal(403, "AccessDenied")
        self.is_blocked(source, "AccessDenied")
        self.assertTrue(0 < len(self.values("lake")) < len(lines))
        self.server.fault = None
        for _ in range(2):
            self.upload("large", "\n".join(lines).encode())
            self.catch_up(source)
            self.assertEqual([value.split()[0] for value in self.values("lake")], [line.split()[0] for line in lines])

    def test_host_addressing_refuses_an_ip_address(self):
        for url in (self.server.url.replace("127.0.0.1", "[::1]"), self.server.url):
            sink = self.connector("sink.lake", topics="orders", addressing="host", url=url)
            self.fails(2, "addressing cannot be .* IP address", "connect", "check", self.config(sink))

    def test_wrong_region_is_named(self):
        self.server.fault = lambda _: refusal(301, "PermanentRedirect", {"x-amz-bucket-region": "eu-west-1"})
        self.check_finds(self.connector("source.lake", topic="lake"), 'set region = "eu-west-1"')

    def test_object_that_is_too_large_is_halved_down_to_the_record(self):
        self.server.fault = lambda request: ".jsonl" in request.path and len(request.body) > 1000 and refusal(400, "EntityTooLarge")
        values = [str(n) * 200 for n in range(10)]
        self.produce("orders", [*values[:5], "x" * 2000, *values[5:]])
        self.catch_up(self.connector("sink.lake", topics="orders", on_bad_record="dead-letter"))
        self.catch_up(self.restore())
        self.assertEqual((self.values("back"), self.values("connect.lake.dead")), (values, ["x" * 2000]))

    @long_test
    def test_faults_of_the_bucket_skip_no_record_and_passing_ones_are_retried(self):
        self.produce("orders", ["a"])
        sink = self.connector("sink.lake", topics="orders", on_bad_record="skip")
        for status, code, remedy in ((507, "XMinioStorageFull", "free some space"), (400, "ExpiredToken", "renew session_token"),
                                     (413, "QuotaExceeded", "raise the quota"), (501, "NotImplemented", "conditional writes"),
                                     (403, "RequestTimeTooSkewed", "clock")):
            self.server.fault = lambda request, answer=refusal(status, code): ".jsonl" in request.path and answer
            self.is_blocked(sink, remedy)
        script = [refusal(400, "BadDigest"), refusal(409, "ConditionalRequestConflict")]
        self.server.fault = lambda request: ".jsonl" in request.path and script and script.pop()
        self.assertIn("1 records written", self.catch_up(sink))

    def test_failure_with_status_200_is_no_upload(self):
        script = [refusal(200, "InternalError"), (200, "<html>Sign in to this network</html>")]
        self.server.fault = lambda request: ".jsonl" in request.path and request.method == "PUT" and script and script.pop()
        self.archive("a")
        self.assertEqual((script, len(self.chain())), ([], 1))

    def test_server_that_refuses_checksums_is_written_without(self):
        self.server.fault = lambda request: "x-amz-checksum-sha256" in request.headers and refusal(501, "NotImplemented")
        self.archive("a")
        self.assertEqual(len(self.chain()), 1)

    def test_reads_are_repeated_one_by_one(self):
        self.archive("a")
        answers = itertools.cycle([refusal(503, "SlowDown"), None])
        self.server.fault = lambda _: next(answers)
        self.ok("connect", "check", self.config(self.restore()))
        self.catch_up(self.restore())
        self.assertEqual(self.values("back"), ["a"])

    def test_policy_that_demands_encryption(self):
        self.archive("a")
        self.produce("orders", ["b"])
        self.server.fault = lambda request: (request.method == "PUT" and request.headers["x-amz-server-side-encryption"] != "AES256"
                                             and refusal(403, "AccessDenied"))
        self.is_blocked(self.connector("sink.lake", topics="orders"), "set encryption")
        self.catch_up(self.connector("sink.lake", topics="orders", encryption="AES256"))
        self.assertEqual(len(self.chain()), 2)


@unittest.skipIf(IS_REAL, "it needs a server that knows the issuer")
class WithTemporaryCredentials(S3World):
    def setUp(self):
        super().setUp()
        self.issuer = Issuer(self.addCleanup, Path(self.root))
        self.server = self.issuer.store
        self.env = {name: value for name, value in self.env.items() if not name.startswith("AWS_")}
        self.env.update(self.issuer.web_identity(), **self.issuer.container(), **self.issuer.profiles())

    def keyless(self, name, **more):
        return {name: {"type": "s3", "url": self.server.url, "bucket": "bucket", "prefix": self.prefix, **more}}

    def test_no_provider_is_asked_unless_the_file_says_so(self):
        self.env.update(AWS_PROFILE="process", AWS_DEFAULT_REGION="eu-west-1", AWS_ENDPOINT_URL=self.issuer.url)
        self.produce("orders", ["a"])
        self.is_blocked(self.keyless("sink.anonymous", topics="orders"), "HTTP 403")
        sink = self.connector("sink.lake", topics="orders")
        for said in (self.catch_up(sink), self.catch_up(self.restore()), self.ok("connect", "check", self.config(sink)).out.decode()):
            for variable, setting in (("AWS_PROFILE", "profile"), ("AWS_DEFAULT_REGION", "region"), ("AWS_ENDPOINT_URL", "url"),
                                      ("AWS_WEB_IDENTITY_TOKEN_FILE", "credentials_from to web-identity")):
                self.assertRegex(said, f"{variable} is ignored.*set {setting}")
        self.assertEqual(self.issuer.requests, [])
        self.assertEqual(self.server.signers(), {(self.server.USER, "us-east-1")})

    @long_test
    def test_a_sink_changes_between_all_providers_without_a_reset(self):
        self.archive("a")
        for way, setting in (("web-identity", {"credentials_from": "web-identity"}), ("container", {"credentials_from": "container"}),
                             ("process", {"profile": "process"})):
            self.produce("orders", [way])
            self.catch_up(self.keyless("sink.lake", topics="orders", **setting))
            self.assertEqual(self.issuer.way_of(self.server.requests[-1]), way)
        self.catch_up(self.keyless("source.back", restore=True, topic="back", profile="role"))
        self.assertEqual(self.values("back"), ["a", "web-identity", "container", "process"])

    @long_test
    def test_credentials_are_renewed_and_a_refusal_of_the_issuer_blocks(self):
        self.issuer.lifetime = 2
        source = self.keyless("source.back", topic="back", credentials_from="container", interval="1s")
        worker = self.worker(self.config(source))
        self.until(lambda: len(self.server.signers()) >= 3, "it has signed with three keys")
        worker.stop()
        self.issuer.fault = lambda _: (403, "")
        self.check_finds(self.keyless("source.other", topic="other", credentials_from="container"), "container endpoint.*HTTP 403")

    def test_settings_that_contradict_each_other(self):
        for sections, problem in ((self.connector("sink.lake", topics="orders", profile="process"), "cannot stand beside"),
                                  (self.keyless("sink.lake", topics="orders", profile="p", credentials_from="container"), "profile needs"),
                                  (self.connector("sink.lake", topics="orders", kms_key="k"), "kms_key needs")):
            self.fails(2, problem, "connect", "run", self.config(sections), "-e")


@unittest.skipIf(IS_REAL, "it needs no server")
class InDirectory(ConnectWorld):
    def sink(self, **more):
        return self.config({"sink.archive": {"type": "file", "topics": ["logs"], "directory": "archive", "format": "values", **more}})

    def test_record_above_the_limit_of_file_sizes_is_bad(self):
        self.produce("logs", ["a", "x" * 5000, "b"])
        done = subprocess.run(["prlimit", "--fsize=4096", BINARY, "connect", "run", self.sink(on_bad_record="skip"), "-e"],
                              env=self.env, capture_output=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual("".join(path.read_text() for path in sorted(Path(self.path("archive")).rglob("*.jsonl"))), "a\nb\n")

    @long_test
    def test_check_finds_a_lost_attribute_and_changes_nothing(self):
        self.produce("logs", ["a"])
        self.ok("connect", "check", self.sink())
        self.assertFalse(Path(self.path("archive")).exists())
        self.ok("connect", "run", self.sink(), "-e")
        written = next(Path(self.path("archive")).rglob("*.jsonl"))
        os.removexattr(written, "user.pessoa.next-offset")
        written.with_name(".writing-1").touch()
        self.assertIn("has lost its next-offset", self.run_command("connect", "check", self.sink()).out.decode())
        self.assertTrue(written.with_name(".writing-1").exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
