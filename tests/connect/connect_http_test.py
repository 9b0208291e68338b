"""The HTTP sink, and answers that real servers cannot be made to give, from a small local server."""
import json
import ssl
import subprocess
import threading
import time
import unittest
from collections import namedtuple
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from connect_world import ConnectWorld

Request = namedtuple("Request", "method path headers body time")


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        request = Request(self.command, self.path, self.headers, body, time.monotonic())
        self.server.requests.append(request)
        status, text, headers = (*self.server.answer(request), {})[:3]
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(text.encode())}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text.encode())

    do_GET = do_POST = do_PUT = serve

    def log_message(self, *_):
        pass


class Http(ConnectWorld):
    def serve(self, answer, tls=None):
        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.answer, server.requests = answer, []
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.requests = server.requests
        self.url = f"http{'s' if tls else ''}://127.0.0.1:{server.server_port}"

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

    def test_after_a_restore_no_document_is_dropped_for_its_id_or_version(self):
        meta = {}

        def answer(request):
            if request.method == "PUT":
                meta.update(json.loads(request.body)["_meta"])
            if request.method != "POST":
                return 200, json.dumps({"index": {"mappings": {"_meta": meta}}})
            return 200, json.dumps({"items": [{"index": {"status": 201}}] * (request.body.count(b"\n") // 2)})

        self.serve(answer)
        sink = {"sink.search": {"type": "elasticsearch", "topics": ["events"], "url": self.url, "index": "index"}}
        self.put_records("events", ("key", "{}"))
        self.catch_up(sink)
        self.back_up()
        self.restore_elsewhere()
        self.put_records("events", (None, "{}"), ("key", "{}"))
        self.is_blocked(sink, "from before its restore, and may be ahead of it")
        meta.clear()
        self.catch_up(sink)
        self.assertRegex(self.requests[-1].body, rb'"_id":"events-[\w-]{22}-0-1"')

    def test_retry_after_is_honoured_and_a_bad_record_is_sent_once(self):
        script = [(200, ""), (429, "", {"Retry-After": "1"}), (503, ""), (200, ""), (422, "no good"), (200, "")]
        self.serve(lambda _: script.pop(0))
        self.produce("events", ["a", "b", "c", "d"])
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assertEqual([request.body for request in self.requests], [b"a", b"b", b"b", b"b", b"c", b"d"])
        self.assertGreaterEqual(self.requests[2].time - self.requests[1].time, 1)
        self.assertEqual([(each["value"], each["headers"]["pessoa.reason"]) for each in self.records("connect.hook.dead")],
                         [("c", "HTTP 422: no good")])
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

    def test_redirects_and_denials_block_without_showing_secrets(self):
        self.serve(lambda request: (307, "", {"Location": "/there"}) if request.path == "/moved" else (401, f"{request.headers}"))
        self.produce("events", ["a"])
        self.is_blocked(self.sink(url=self.url + "/moved"), "redirects are not followed")
        self.assertEqual(len(self.requests), 1)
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

    def test_bulk_items_are_retried_after_429_and_a_broken_body(self):
        def items(*statuses):
            return 200, json.dumps({"items": [{"index": {"status": status}} for status in statuses]})

        script = [items(201, 429), (200, '{"items":[{"ind'), items(409), items(409, 201)]
        self.serve(lambda _: script.pop(0))
        self.produce("events", [{"n": 1}, {"n": 2}])
        self.assertIn("2 records written", self.catch_up(self.sink(type="elasticsearch", index="events")))
        self.assertEqual((len(self.requests), len({request.body for request in self.requests})), (4, 1))

    def test_object_store_without_conditional_writes_is_refused(self):
        self.serve(lambda _: (200, ""))
        self.produce("events", ["a"])
        self.is_blocked(self.sink(type="s3", bucket="b"), "ignores If-None-Match")
        self.assertEqual({request.path for request in self.requests}, {"/b/.pessoa-probe"})

    def test_damaged_listing_is_retried_and_tokens_are_sent(self):
        script = [(200, "<ListBucketResult><Contents><Key>a"), (500, ""), (200, "<ListBucketResult/>")]
        self.serve(lambda _: script.pop(0))
        self.env.update(KEY="k3y", SESSION="s3ssion")
        said = self.catch_up({"source.lake": {"type": "s3", "url": self.url, "bucket": "b", "topic": "lake", "access_key": "id",
                                              "secret_key": {"env": "KEY"}, "session_token": {"env": "SESSION"}}})
        self.assertIn("is damaged", said)
        self.assertEqual([request.headers["x-amz-security-token"] for request in self.requests], ["s3ssion"] * 3)
        self.assertIn("x-amz-security-token", self.requests[0].headers["Authorization"])


if __name__ == "__main__":
    unittest.main()
