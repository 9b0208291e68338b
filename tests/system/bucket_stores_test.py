"""The stores behind --bucket: their contract on a server of S3, and nodes with wrong addresses, keys and certificates.

The server is a stand-in, or the program that PESSOA_MINIO or PESSOA_SEAWEED names. Every address has an endpoint on loopback.
"""
import os
import re
import socket
import ssl
import subprocess
import time
import unittest
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

from bucket_stores_world import ID, SECRET, SERVER, TOKEN, Stores, on_the_stand_in
from cluster import until
from connect_servers import Minio, Seaweed
from local_server import LocalServer
from s3_stand_in import refusal
from tier import long_test
from world import PATIENCE, reserve_port


class Contract(Stores):
    def check(self, address):
        if SERVER is Seaweed:
            self.env["TEST_BUCKET_WALKS_FOLDERS"] = "1"
        ended = subprocess.run([os.environ["PESSOA_STORES_TEST"], "[.s3]"], env={**self.env, "TEST_BUCKET": address}, text=True,
                               errors="replace", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=5 * PATIENCE, check=False)
        self.assertEqual(ended.returncode, 0, ended.stdout[:6000])

    def test_with_the_bucket_in_the_host_and_no_prefix(self):
        self.check(f"s3://bucket?endpoint={self.serve().url.replace('127.0.0.1', 'localhost')}&addressing=host")

    def test_with_a_prefix_among_others(self):
        server = self.serve()
        for key in ("a b+ä/prod-2/x", "a b+ä/prod0"):
            server.put(key, b"another's")
        server.put("a b+ä/prod/", b"")
        self.check(f"s3://bucket/a b+ä/prod?endpoint={server.url}")
        self.assertLessEqual({"a b+ä/prod-2/x", "a b+ä/prod0"}, set(server.keys("a b")))

    @on_the_stand_in
    @long_test
    def test_on_a_server_without_ranges_or_checksums_whose_first_pages_are_empty(self):
        server = self.serve()

        def quirks(request):
            query = parse_qs(urlsplit(request.path).query)
            if "x-amz-checksum-sha256" in request.headers:
                return refusal(501, "NotImplemented")
            if "list-type" in query and "continuation-token" not in query:
                token = query.get("start-after", ["!"])[0].encode().hex()
                return 200, f"<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>{token}</NextContinuationToken>" \
                            "</ListBucketResult>"
            stored = server.buckets["bucket"].get(request.path.removeprefix("/bucket/"))
            return (200, stored.body) if stored and request.method == "GET" else None

        server.fault = quirks
        self.check(f"s3://bucket/prod?endpoint={server.url}")


class BadInput(Stores):
    def test_mistakes_that_stop_the_start_make_no_directory_and_show_no_secret(self):
        closed = reserve_port()
        self.addCleanup(closed.close)
        place = f"127.0.0.1:{closed.getsockname()[1]}"
        address = f"s3://bucket/prod?endpoint=http://{place}"
        Path(self.path("wrong")).write_text(f"{ID} {SECRET}\n")
        Path(self.path("pair")).write_text(f"{ID}:{SECRET}\n")
        os.symlink(self.root, self.path("link"))
        login = {"AWS_ACCESS_KEY_ID": ID, "AWS_SECRET_ACCESS_KEY": SECRET}
        for flags, env, problem in [
                ([address], {}, "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"),
                ([address], {"AWS_SECRET_ACCESS_KEY": SECRET}, "needs credentials"),
                ([address], {**login, "AWS_SESSION_TOKEN": f"{TOKEN}\nX: y"}, "control character"),
                ([address], {**login, "AWS_REGION": "eu west"}, "AWS_REGION must"),
                ([address, "--bucket-credentials", SECRET], login, "bucket-credentials: No such file"),
                ([address, "--bucket-credentials", self.root], login, "bucket-credentials: it is a directory"),
                ([address, "--bucket-credentials", self.path("wrong")], login, "line 1 must be like"),
                ([address, "--bucket-credentials", self.path("pair")], login, "lacks a line aws_access_key_id"),
                ([f"s3://{ID}:{SECRET}@bucket?endpoint=http://{place}"], login, "--bucket has a login"),
                ([f"s3://bucket?endpoint=http://{ID}:{SECRET}@{place}"], login, "has a login"),
                ([f"{address}&key={SECRET}"], login, "unknown option"),
                ([f"s3://bucket?endpoint=https://{place}&ca={self.path('none')}"], login, "ca .* is missing"),
                ([self.path("link", "data", "bucket")], {}, "within one another"),
                ([self.root], {}, "within one another"),
                ([self.path("bucket"), "--bucket-memory", "1MiB"], {}, "16MiB to 1TiB")]:
            with self.subTest(problem):
                ended = self.fails(2, problem, "start", "--data", self.path("data"), "--new", "--listen", "127.0.0.1:0", "--peer-listen",
                                   "127.0.0.1:0", "--kafka-listen", "off", "--http-listen", "off", "--bucket", *flags, env=env)
                self.assertNotIn(b"made-up", ended.out + ended.err)
                self.assertFalse(os.path.exists(self.path("data")))
        printed = self.ok("start", "--bucket", address, "--print-config", env=login).out.decode()
        self.assertIn(address, printed)
        self.assertNotIn("made-up", printed)

    def test_a_wrong_key_and_a_wrong_bucket(self):
        server = self.serve()
        if SERVER is not Seaweed:  # it creates a missing bucket at an administrator's first write
            self.assert_named(self.start_on(f"s3://other/prod?endpoint={server.url}"), "s3://other", "NoSuchBucket", "create the bucket")
        self.log_in(server.USER, SECRET)
        self.assert_named(self.start_on(f"s3://bucket/prod?endpoint={server.url}"), "HTTP 403", "check the credentials in the AWS_*")

    def test_an_endpoint_that_is_closed_and_a_directory_without_its_parent(self):
        closed = reserve_port()
        self.addCleanup(closed.close)
        self.log_in(ID, SECRET)
        place = f"127.0.0.1:{closed.getsockname()[1]}"
        self.assert_named(self.start_on(f"s3://bucket?endpoint=http://{place}"), place, "connect")
        self.assert_named(self.start_on(self.path("none", "bucket")), self.path("none", "bucket"), "check the path")

    @on_the_stand_in
    def test_servers_that_repeat_the_login_or_are_not_the_buckets(self):
        self.log_in(ID, SECRET)
        self.env["AWS_SESSION_TOKEN"] = TOKEN
        for answer, words in [
                (lambda request: (400, f"<Error><Code>ExpiredToken</Code><Message>{request.headers['x-amz-security-token']} of {ID}"
                                       "</Message></Error>"), ["ExpiredToken: *** of ***", "check the credentials"]),
                (lambda request: (404, str(request.headers)), ["HTTP 404; check endpoint"]),
                (lambda _: refusal(301, "PermanentRedirect", {"x-amz-bucket-region": "eu-west-1"}), ["give region=eu-west-1"])]:
            with self.subTest(words):
                self.assert_named(self.start_on(f"s3://bucket?endpoint={LocalServer(self.addCleanup, answer).url}"), *words)

    @on_the_stand_in
    def test_only_the_named_authority_is_trusted(self):
        for name in ("right", "wrong"):
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout",
                            f"{name}.key", "-out", f"{name}.pem", "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1"],
                           cwd=self.root, check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.path("right.pem"), self.path("right.key"))
        plain = self.serve()
        server = LocalServer(self.addCleanup, plain.follow_rules, context)
        for option in ("", f"&ca={self.path('wrong.pem')}"):
            self.assert_named(self.start_on(f"s3://bucket?endpoint={server.url}{option}"), "give its authority as ca=FILE")
        self.assertEqual(server.requests, [])
        self.start_on(f"s3://bucket?endpoint={server.url}&ca={self.path('right.pem')}")
        until(lambda: plain.buckets["bucket"], "it has written a catalog")

    def test_the_file_of_credentials_wins_and_is_read_again(self):
        server = self.serve()
        file = Path(self.path("credentials"))
        file.write_text(f"[default]\naws_access_key_id = {ID}\naws_secret_access_key = {SECRET}\n")
        node = self.start_on(f"s3://bucket/prod?endpoint={server.url}", "--bucket-credentials", str(file))
        until(lambda: "check the credentials in the file" in self.health(), "health names the key")
        file.write_text(f"[default]\naws_access_key_id = {server.USER}\naws_secret_access_key = {server.PASSWORD}\n")
        until(lambda: self.run_command("cluster", "health").status == 0, "the new key is used")
        file.unlink()
        before = server.keys("prod/")
        self.ok("topic", "create", "orders")
        until(lambda: set(server.keys("prod/")) - set(before), "the last key still writes a catalog")
        self.assertNotIn("made-up", node.errors())

    @on_the_stand_in
    def test_conflicts_and_overload_pass(self):
        server = self.serve()
        failures = [refusal(409, "ConditionalRequestConflict"), refusal(503, "SlowDown")]
        server.fault = lambda request: request.method == "PUT" and failures and failures.pop()
        self.start_on(f"s3://bucket/prod?endpoint={server.url}")
        until(lambda: not failures and self.run_command("cluster", "health").status == 0 and server.keys("prod/"), "it has a catalog")

    def await_upload(self, server):
        self.ok("produce", "orders", "--create", stdin=b"one\n")
        until(lambda: any("/topics/" in key for key in server.keys("prod/")) and self.run_command("cluster", "health").status == 0,
              "the record is uploaded")

    @on_the_stand_in
    def test_a_policy_that_demands_encryption_is_met_by_the_address(self):
        server = self.serve()
        demanded = {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": "arn:aws:kms:r:1:key/k"}

        def policy(request):
            given = {name: request.headers[name] for name in demanded if name in request.headers}
            if request.method == "PUT":
                return given != demanded and refusal(403, "AccessDenied")
            return given and refusal(400, "InvalidArgument")

        server.fault = policy
        address = f"s3://bucket/prod?endpoint={server.url}"
        self.assert_named(self.start_on(address), "AccessDenied", "give encryption=")
        self.assert_named(self.start_on(f"{address}&encryption=AES256"), "allows the encryption and kms-key")
        self.start_on(f"{address}&encryption=aws:kms&kms-key=arn:aws:kms:r:1:key/k", "--bucket-interval", "200ms")
        self.await_upload(server)

    @on_the_stand_in
    @long_test
    def test_a_server_that_ignores_or_refuses_conditional_writes_is_named(self):
        server = self.serve()

        def overwrite(request):
            if request.method == "PUT":
                server.buckets["bucket"].pop(request.path.removeprefix("/bucket/"), None)

        server.fault = overwrite
        self.assert_named(self.start_on(f"s3://bucket/prod?endpoint={server.url}"), "If-None-Match", "conditional writes")
        server.fault = lambda request: "If-None-Match" in request.headers and refusal(501, "NotImplemented")
        self.assert_named(self.start_on(f"s3://bucket/prod?endpoint={server.url}"), "HTTP 501", "conditional writes")

    @on_the_stand_in
    @long_test
    def test_the_pauses_between_attempts_grow_and_follow_retry_after(self):
        server = self.serve()
        failures = [refusal(503, "SlowDown", {"Retry-After": "2"})] + [refusal(500, "InternalError")] * 4

        def is_write(request):
            return request.method == "PUT" and "/topics/" in request.path and "receipt" not in request.path

        server.fault = lambda request: is_write(request) and failures and failures.pop()
        node = self.start_on(f"s3://bucket/prod?endpoint={server.url}", "--bucket-interval", "200ms")
        self.await_upload(server)
        times = [request.time for request in server.requests if is_write(request)]
        self.assertEqual(len(times), 6)
        for before, after, pause in zip(times, times[1:], (0.045, 0.095, 0.195, 0.395, 1.995)):
            self.assertGreaterEqual(after - before, pause)
        self.assertEqual((node.metric("pessoa_bucket_retries_total"), node.metric("pessoa_bucket_errors_total")), (5, 0))

    @unittest.skipUnless(SERVER is Minio, "needs a server with lifecycle rules")
    def test_a_lifecycle_rule_stops_eviction_until_it_is_removed(self):
        server = self.serve()
        server.put("", b"<LifecycleConfiguration><Rule><ID>company</ID><Status>Enabled</Status><Filter><Prefix>prod/</Prefix></Filter>"
                       b"<Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>", query="?lifecycle=")
        self.start_on(f"s3://bucket/prod?endpoint={server.url}", "--bucket-interval", "200ms")
        self.ok("topic", "create", "orders", "-p", "1", "-c", "local.retention.ms=1", "-c", "retention.ms=-1")
        self.ok("produce", "orders", stdin=b"one\n")

        def partition():
            return self.run_command("bucket", "--topic", "orders", "--json").json()["partitions"][0]

        until(lambda: partition()["uploadedEnd"] == 1 and 'rule-id="company"' in self.health(), "health names the rule")
        self.assertEqual(partition()["localStart"], 0)
        self.assertEqual(server.request("DELETE", "", query="?lifecycle=")[0], 204)
        until(lambda: partition()["localStart"] == 1 and self.run_command("cluster", "health").status == 0, "it evicts again")

    @on_the_stand_in
    def test_an_upload_that_fails_with_status_200_is_repeated(self):
        server = self.serve()
        server.fault = lambda request: request.method == "PUT" and "/topics/" in request.path and refusal(200, "InternalError")
        self.start_on(f"s3://bucket/prod?endpoint={server.url}", "--bucket-interval", "200ms")
        self.ok("produce", "orders", "--create", stdin=b"one\n")

        def states():
            partitions = self.run_command("bucket", "--topic", "orders", "--json").json()["partitions"]
            return [(each["state"], each["uploadedEnd"]) for each in partitions]

        until(lambda: states() == [("failing", None)], "the failure is shown")
        server.fault = None
        until(lambda: states() == [("current", 1)], "the record is uploaded")
        self.assertTrue(any("/topics/" in key for key in server.keys("prod/")))

    @on_the_stand_in
    def test_a_listing_that_is_none_or_out_of_order_is_not_believed(self):
        server = self.serve()
        keys = "".join(f"<Contents><Key>{key}</Key></Contents>" for key in "ba")
        for page, words in [("<html/>", "no listing of S3"), (f"<ListBucketResult>{keys}</ListBucketResult>", "out of order")]:
            server.fault = lambda request, page=page: "list-type" in request.path and (200, page)
            self.assert_named(self.start_on(f"s3://bucket?endpoint={server.url}"), words)

    @on_the_stand_in
    def test_a_restore_waits_for_a_slow_listing_and_ends_with_what_is_left_out(self):
        server = self.serve()
        address = f"s3://bucket?endpoint={server.url}"
        node = self.start_on(address, "--bucket-interval", "1s")
        self.ok("topic", "create", "prices", "-p", "1", "-c", "cleanup.policy=compact")
        self.ok("produce", "orders", "--create", stdin=b"one\n")
        until(lambda: self.run_command("bucket", "--output", "json").out.count(b'"current"') > 0, "the record is uploaded")
        until(lambda: any(b"orders" in each.body and b"prices" in each.body for each in server.buckets["bucket"].copy().values()),
              "a catalog has both topics")
        node.end()

        def delay_the_listing_of_topics(request):
            if re.search(r"prefix=[^&]*topics(%2F|/)(&|$)", request.path) and "start-after" not in request.path:
                time.sleep(4)
        self.start_on(address)
        server.fault = delay_the_listing_of_topics
        ended = self.ok("restore", "s3://bucket", "--rehearse")
        self.assertIn("topic prices is left out", ended.err.decode().splitlines()[-1])

    def start_on_a_silent_server(self):
        listener = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(listener.close)
        listener.settimeout(PATIENCE)
        self.log_in(ID, SECRET)
        node = self.start_on(f"s3://bucket?endpoint=http://127.0.0.1:{listener.getsockname()[1]}")
        self.addCleanup(listener.accept()[0].close)
        return node

    def test_a_node_stops_while_its_requests_hang(self):
        node = self.start_on_a_silent_server()
        began = time.monotonic()
        self.assertEqual(node.end(), 0)
        self.assertLess(time.monotonic() - began, 10)

    @unittest.skipUnless(SERVER is Minio, "takes 20 s")
    def test_a_request_that_hangs_ends_at_its_deadline(self):
        self.assert_named(self.start_on_a_silent_server(), "timed out")


if __name__ == "__main__":
    unittest.main(verbosity=2)
