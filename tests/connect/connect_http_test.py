"""The HTTP sink, and answers that real servers cannot be made to give, from a small local server."""
import json
import ssl
import subprocess
import unittest

from connect_world import ConnectWorld
from local_server import LocalServer
from tier import long_test
from world import BINARY


class Http(ConnectWorld):
    def serve(self, answer, tls=None):
        server = LocalServer(self.addCleanup, answer, tls)
        self.requests, self.url = server.requests, server.url

    def sink(self, **more):
        return {"sink.hook": {"type": "http", "topics": ["events"], "url": self.url, **more}}

    def test_records_are_posted_with_keys_as_data(self):
        self.serve(lambda _: (204, ""))
        self.put_records("events", ("a\r\nX-Evil: 1", '{"n":1}'), ("b", None))
        self.env["TOKEN"] = "t0ken"
        self.catch_up(self.sink(token={"env": "TOKEN"}, headers={"Content-Type": "text/plain"}))
        first, second = self.requests
        self.assertEqual((first.body, first.headers["Pessoa-Key"], first.headers["X-Evil"]), (b'{"n":1}', "a%0D%0AX-Evil%3A%201", None))
        self.assertEqual((first.headers["Authorization"], first.headers.get_all("Content-Type")), ("Bearer t0ken", ["text/plain"]))
        self.assertRegex(second.headers["Idempotency-Key"], r"^[\w-]{22}-0-1$")
        self.assertEqual((second.body, second.headers["Pessoa-Tombstone"]), (b"", "true"))

    def test_a_trace_passes_on(self):
        self.serve(lambda _: (204, ""))
        self.put_records("events", {"key": "a", "value": "1", "headers": {"traceparent": "00-a-b-01", "tracestate": "a\r\nb"}})
        self.catch_up(self.sink())
        self.assertEqual([self.requests[0].headers[name] for name in ("traceparent", "tracestate")], ["00-a-b-01", None])

    def test_after_a_restore_the_saved_records_keep_their_keys_and_later_ones_get_new_ones(self):
        self.serve(lambda _: (204, ""))
        self.produce("events", ["saved"])
        self.back_up()
        self.produce("events", ["lost"])
        self.catch_up(self.sink())
        self.restore_elsewhere()
        self.produce("events", ["new"])
        self.catch_up(self.sink())
        self.assertEqual([request.body for request in self.requests], [b"saved", b"lost", b"saved", b"new"])
        saved, lost, repeated, new = (request.headers["Idempotency-Key"] for request in self.requests)
        self.assertEqual(saved, repeated)
        self.assertNotEqual(lost, new)

    @long_test
    def test_a_promotion_changes_no_key_and_later_records_get_new_ones(self):
        self.serve(lambda _: (204, ""))
        self.produce("events", ["copied"])
        source, self.node = self.node, self.start(self.path("destination"))
        mirror = self.spawn([BINARY, "mirror", "run", "--from", source.kafka])
        self.until(lambda: self.run_command("consume", "events", "-e").out, "the copy")
        self.assertEqual(mirror.stop(), 0)
        worker = self.worker(self.config(self.sink()))
        self.until(lambda: self.requests, "the first request")
        self.ok("mirror", "promote", "--force")
        self.assertIn(b", mirrored", self.ok("topic", "describe", "events").out)
        self.produce("events", ["new"])
        self.until(lambda: self.requests[-1].body == b"new", "the second request")
        self.assertEqual(worker.stop(), 0)
        self.ok("group", "seek", "connect.hook", "--to", "start")
        self.catch_up(self.sink())
        copied, new, *repeated = (request.headers["Idempotency-Key"] for request in self.requests)
        self.assertEqual(repeated, [copied, new])
        self.assertNotEqual(copied[:22], new[:22])

    @long_test
    def test_empty_key_differs_from_none(self):
        self.serve(lambda _: (204, ""))
        self.put_records("events", ("", "1"), (None, "2"))
        self.catch_up(self.sink())
        self.assertEqual([request.headers["Pessoa-Key"] for request in self.requests], ["", None])

    def test_lasting_conflict_is_a_bad_record_and_a_passing_one_is_not(self):
        passing = [(409, "in progress")]
        self.serve(lambda request: (409, "exists") if request.body == b"b" else passing.pop() if passing else (200, ""))
        self.produce("events", ["a", "b", "c"])
        self.assertIn("2 records written", self.catch_up(self.sink(on_bad_record="dead-letter")))
        self.assertEqual(self.values("connect.hook.dead"), ["b"])

    def test_a_dead_letter_keeps_a_due_time_under_another_name(self):
        self.serve(lambda _: (400, "bad"))
        self.ok("topic", "create", "events", "-c", "index.due=true")
        self.produce("events", ["a"], "--at", "1700000000000")
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assertEqual(self.records("connect.hook.dead")[0]["headers"]["pessoa.due"], "1700000000000")

    @long_test
    def test_conflict_after_a_gateway_timeout_waits_for_the_first_request(self):
        script = [(504, ""), *[(409, "in progress")] * 4, (200, "")]
        self.serve(lambda _: script.pop(0))
        self.produce("events", ["a"])
        self.assertIn("1 records written", self.catch_up(self.sink(on_bad_record="skip")))

    def test_headers_that_are_too_large_blame_the_key_only_if_the_rest_fits(self):
        self.serve(lambda request: (431 if len(str(request.headers)) > 1500 else 200, ""))
        self.put_records("events", ("é" * 400, "long"), ("short", "short"))
        self.is_blocked(self.sink(on_bad_record="dead-letter", headers={"X-Large": "x" * 2000}), r"HTTP 431[^$]*shorten the token")
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assertEqual((self.values("connect.hook.dead"), self.requests[-1].body), (["long"], b"short"))

    def test_refusal_of_the_url_or_the_content_type_skips_no_record(self):
        self.serve(lambda request: (int(request.path[1:]), ""))
        self.produce("events", ["a"])
        for status, remedy in {404: "check the url", 410: "check the url", 414: "shorten the url", 415: "Content-Type"}.items():
            self.is_blocked(self.sink(url=f"{self.url}/{status}", on_bad_record="skip"), rf"HTTP {status}[^$]*{remedy}")

    def test_check_lists_all_problems(self):
        self.serve(lambda _: (200, ""))
        self.produce("events", ["a"])
        self.env["BROKEN"] = "a\tb"
        sink = self.sink(token={"env": "NO_TOKEN"}, headers={"A": {"env": "NO_HEADER"}, "B": {"env": "BROKEN"}})
        checked = self.run_command("connect", "check", self.config(sink))
        for words in ("NO_TOKEN", "NO_HEADER", "header B has a control character"):
            self.assertIn(words, checked.out.decode())
        self.assertEqual((checked.status, self.requests), (1, []))

    def test_retry_after_is_honoured_and_a_bad_record_is_sent_once(self):
        script = [(200, ""), (429, "", {"Retry-After": "1"}), (503, ""), (200, ""), (422, "no good: " + "é" * 300), (200, "")]
        self.serve(lambda _: script.pop(0))
        self.produce("events", ["a", "b", "c", "d"])
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assertEqual([request.body for request in self.requests], [b"a", b"b", b"b", b"b", b"c", b"d"])
        self.assertGreaterEqual(self.requests[2].time - self.requests[1].time, 1)
        self.assertEqual([(each["value"], each["headers"]["pessoa.reason"]) for each in self.records("connect.hook.dead")],
                         [("c", "HTTP 422: no good: " + "é" * 195 + "...")])
        headers = self.records("connect.hook.dead")[0]["headers"]
        self.assertEqual([headers[f"pessoa.{name}"] for name in ("topic", "partition", "offset", "origin")],
                         ["events", "0", "2", "topic events, partition 0, offset 2"])

    def test_stopped_partition_does_not_resend_and_the_other_goes_on(self):
        self.serve(lambda request: (400 if request.body == b"bad" else 200, ""))
        self.ok("topic", "create", "events", "-p", "2")
        self.put_records("events", {"partition": 0, "value": "bad"})
        self.worker(self.config(self.sink()))
        self.await_state("hook", "blocked")
        for count in range(2, 12):
            self.put_records("events", {"partition": 1, "value": "good"})
            self.until(lambda count=count: len(self.requests) >= count, "the other partition")
        self.assertEqual([request.body for request in self.requests], [b"bad"] + [b"good"] * 10)

    def test_refused_batch_is_halved(self):
        self.serve(lambda request: (400 if b"13\n" in request.body else 200, ""))
        self.produce("events", [str(n) for n in range(100)])
        self.catch_up(self.sink(batch=True, format="values", on_bad_record="skip"))
        stored = b"".join(request.body for request in self.requests if b"13\n" not in request.body)
        self.assertEqual(stored.decode().split(), [str(n) for n in range(100) if n != 13])
        self.assertLess(len(self.requests), 30)

    def test_a_batch_comes_again_with_the_same_offsets_from_another_worker(self):
        self.serve(lambda _: (204 if is_up else 503, ""))
        is_up = False
        self.produce("events", ["a", "b"])
        worker = self.worker(self.config(self.sink(batch=True, format="values")))
        self.until(lambda: self.requests, "the first attempt")
        self.assertEqual(worker.stop(), 0)
        is_up = True
        self.produce("events", ["c"])
        self.catch_up(self.sink(batch=True, format="values"))
        self.assertEqual({(request.headers["Pessoa-Offsets"][23:], request.body) for request in self.requests},
                         {("0-0-2", b"a\nb\n"), ("0-2-3", b"c\n")})

    def test_redirects_and_denials_block_without_showing_secrets(self):
        self.serve(lambda request: (307, "", {"Location": "/there"}) if request.path == "/moved" else (401, f"{request.headers}"))
        self.produce("events", ["a"])
        self.is_blocked(self.sink(url=self.url + "/moved"), "redirects are not followed")
        self.assertEqual({request.path for request in self.requests}, {"/moved"})  # a blocked task tries again
        self.env["SECRET"] = "hunter2"
        for login in ({"token": {"env": "SECRET"}}, {"user": "u", "password": {"env": "SECRET"}}):
            said = self.is_blocked(self.sink(**login), r"HTTP 401: .*Authorization: \w+ \*\*\*").err.decode()
            self.assertNotIn("hunter2", said + json.dumps(self.records("connect.hook")))

    def test_https_is_verified(self):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key.pem",
                        "-out", "ca.pem", "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1"],
                       cwd=self.root, check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.path("ca.pem"), self.path("key.pem"))
        self.serve(lambda _: (200, ""), tls)
        self.produce("events", ["a"])
        self.check_finds(self.sink(), r"certificate[^$]*ca_file")
        self.catch_up(self.sink(ca_file="ca.pem"))
        self.assertEqual([request.body for request in self.requests], [b"a"])

    def test_object_store_without_conditional_writes_is_refused(self):
        self.serve(lambda _: (200, ""))
        self.produce("events", ["a"])
        self.is_blocked(self.sink(type="s3", bucket="b"), "ignores If-None-Match")
        self.assertEqual({request.path for request in self.requests}, {"/b/.pessoa-probe"})

    def test_damaged_listing_is_retried_and_tokens_are_sent(self):
        script = [(200, "<ListBucketResult><Contents><Key>a"), (200, ""), (500, ""), (200, "<ListBucketResult/>")]
        self.serve(lambda _: script.pop(0))
        self.env.update(KEY="k3y", SESSION="s3ssion")
        said = self.catch_up({"source.lake": {"type": "s3", "url": self.url, "bucket": "b", "topic": "lake", "access_key": "id",
                                              "secret_key": {"env": "KEY"}, "session_token": {"env": "SESSION"}}})
        self.assertIn("is damaged", said)
        self.assertEqual([request.headers["x-amz-security-token"] for request in self.requests], ["s3ssion"] * 4)
        self.assertIn("x-amz-security-token", self.requests[0].headers["Authorization"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
