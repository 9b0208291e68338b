"""What the console refuses, and its budgets."""
import http.client
import os
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from console_world import Answer, ConsoleWorld
from tier import long_test

POST = b"POST /api/v1/topics/orders/records HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/octet-stream\r\n"
CHUNKED = POST + b"Transfer-Encoding: chunked\r\n\r\n"


def read_answer(connection):
    with http.client.HTTPResponse(connection) as response:
        response.begin()
        return Answer(response)


class Guards(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.ok("topic", "create", "orders")
        self.api = self.start_console()

    def raw(self, data):
        with self.api.socket() as connection:
            connection.sendall(data)
            return read_answer(connection)

    def stored(self):
        return self.ok("consume", "orders", "-e").out

    def test_every_answer_has_the_policy_and_none_allows_other_origins(self):
        for path in "/", "/app.js", "/api/v1/health", "/nothing", "/../CMakeLists.txt":
            headers = self.api.request("GET", path, headers={"Origin": "http://other.invalid"}).headers
            self.assertRegex(headers["Content-Security-Policy"], "^default-src 'self';.*frame-ancestors 'none'; require-trusted-types-for")
            self.assertEqual((headers["X-Content-Type-Options"], headers["Cache-Control"]), ("nosniff", "no-store"))
            self.assertFalse([name for name in headers if name.lower().startswith("access-control")])
        self.refused(self.api.request("PUT", "topics"), 405, "PUT")

    def test_a_foreign_host_name_is_refused(self):
        for host in "other.invalid", f"other.invalid:{self.api.port}", "localhost.other.invalid", "localhost@other.invalid", "":
            self.refused(self.api.request("GET", "topics", headers={"Host": host}), 421, "not served as")
        self.assertEqual(self.raw(b"GET / HTTP/1.1\r\nHost: localhost\r\nHost: other.invalid\r\n\r\n").status, 421)
        self.api.get("topics", {"Host": "LOCALHOST:8080"})

    def test_a_foreign_origin_and_a_form_change_nothing(self):
        for origin in "null", "", "http://other.invalid", "http://127.0.0.1:1", f"https://127.0.0.1:{self.api.port}":
            self.refused(self.api.request("POST", "topics/orders/records", {"value": "a"}, {"Origin": origin}), 403, "may change nothing")
            self.refused(self.api.request("DELETE", "topics/orders", None, {"Origin": origin}), 403, "may change nothing")
        for kind in "text/plain", "application/x-www-form-urlencoded", "multipart/form-data", "text/plain; application/json", "":
            self.refused(self.api.request("POST", "topics/orders/records", {"value": "a"}, {"Content-Type": kind}), 415, "type")
        self.api.call("POST", "topics/orders/records", {"value": "own"}, {"Origin": self.api.url})
        self.assertEqual(self.stored(), b"own\n")

    def test_a_public_url_needs_a_login_or_consent_and_admits_only_its_origin(self):
        flags = ["--public-url", "https://Console.invalid:443/"]
        self.fails(2, "the cluster is open(.|\n)*--insecure", "console", "--listen", "127.0.0.1:0", *flags)
        self.fails(2, "not a URL without a path", "console", "--public-url", "https://console.invalid/a")
        published = self.start_console(*flags, "--insecure")
        for origin, status in ("https://console.invalid", 200), ("http://console.invalid", 403):
            answer = published.request("POST", "topics/orders/records", {"value": "a"}, {"Host": "console.invalid", "Origin": origin})
            self.assertEqual(answer.status, status)

    def test_allowed_hosts_match_with_any_port_beside_a_public_url(self):
        self.assertIn("--allowed-hosts", self.api.request("GET", "topics", headers={"Host": "console"}).json()["error"]["hint"])
        self.fails(2, "the cluster is open(.|\n)*--insecure", "console", "--listen", "127.0.0.1:0", "--allowed-hosts", "console")
        for wrong in "console:80", "http://console", "*", "*.invalid", "a,,b", "[::1]:80":
            self.fails(2, "is not a host name", "console", "--listen", "127.0.0.1:0", "--allowed-hosts", wrong)
        named = self.start_console("--allowed-hosts", "Console,console.shop.svc", "--allowed-hosts", "fd00::7",
                                   "--public-url", "https://console.invalid", "--insecure")
        for host in "console", "CONSOLE:18883", "console.shop.svc:80", "[fd00::7]:1", "console.invalid", "localhost":
            named.get("topics", {"Host": host})
        for host in "console.shop", "a.console", "console.shop.svc.other.invalid":
            self.refused(named.request("GET", "topics", headers={"Host": host}), 421, "not served as")
        for origin, status in ("http://console:18883", 200), ("http://other.invalid", 403):
            answer = named.request("POST", "topics/orders/records", {"value": "a"}, {"Host": "console:18883", "Origin": origin})
            self.assertEqual(answer.status, status)

    def test_probes_take_any_host_name_and_readiness_follows_the_cluster(self):
        self.assert_probes_follow(self.api, self.nodes[0])

    def test_a_read_only_console_refuses_every_change(self):
        viewer = self.start_console("--read-only")
        changes = [route for route in viewer.get("routes")["routes"]
                   if route["method"] not in ("GET", "HEAD") and not route["path"].endswith(("/session", "/query", "/keys"))]
        self.assertGreater(len(changes), 10)
        for route in changes:
            self.refused(viewer.request(route["method"], route["path"].replace("{topic}", "orders"), {"value": "a"}), 403, "read-only")
        self.assertEqual(viewer.get("topics/orders/records")["records"], [])

    def test_only_a_development_cluster_has_its_routes(self):
        self.assertFalse(self.api.get("session")["dev"])
        self.refused(self.api.request("POST", "dev/nodes/1/kill"), 404, "nothing at")

    def test_a_deep_body_is_refused_within_the_budget(self):
        api = self.api
        before, depth = api.peak_memory(), 4 << 20
        for body in b"[" * depth + b"]" * depth, b'{"value":' + b"[" * depth + b"]" * depth + b"x}":
            self.assertEqual(api.request("POST", "topics/orders/records", body, {"Content-Type": "application/json"}).status, 400)
        self.assertLess(api.peak_memory() - before, 80 << 20)

    def test_malformed_framing_is_refused(self):
        for status, data in [
                (400, POST + b"Content-Length: -1\r\n\r\n"),
                (400, POST + b"Content-Length: 1\r\nContent-Length: 2\r\n\r\nab"),
                (400, POST + b"Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"),
                (400, POST + b"Transfer-Encoding: gzip\r\n\r\n"),
                (400, POST + b"Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n"),
                (400, CHUNKED + b"fffffffffffffffff\r\n"),
                (400, b"GET /api/v1/topics/%zz HTTP/1.1\r\nHost: localhost\r\n\r\n"),
                (400, b"\x00\x01\x02\r\n\r\n"),
                (413, POST + b"Content-Length: 16777217\r\n\r\n"),
                (413, CHUNKED + b"1000001\r\n"),
                (431, CHUNKED + b"1;" + b"e" * 200000),
                (431, POST + b"Padding: " + b"p" * 200000)]:
            self.assertEqual(self.raw(data).status, status, data[:200])
        self.assertEqual(self.stored(), b"")
        self.refused(self.api.request("POST", "topics", b"[" * 60000), 400, "JSON object")

    def test_one_connection_takes_an_expected_body_chunks_and_pipelined_requests(self):
        with self.api.socket() as connection:
            connection.sendall(POST + b"Expect: 100-continue\r\nContent-Length: 3\r\n\r\n")
            self.assertEqual(connection.recv(25, socket.MSG_WAITALL), b"HTTP/1.1 100 Continue\r\n\r\n")
            connection.sendall(b"one")
            self.assertEqual(read_answer(connection).status, 200)
            # If the trailer counted as a header, the body would be refused as JSON.
            connection.sendall(CHUNKED + b"1\r\nt\r\n2\r\nwo\r\n0\r\nContent-Type: application/json\r\n\r\n"
                               + POST + b"Connection: close\r\nContent-Length: 5\r\n\r\nthree")
            with connection.makefile("rb") as rest:
                self.assertEqual(rest.read().count(b"HTTP/1.1 200 OK"), 2)
        self.assertEqual(self.stored(), b"one\ntwo\nthree\n")

    @long_test
    def test_a_large_body_that_queues_behind_a_stalled_one_outlasts_the_timeout_for_callers(self):
        def head(length):
            return POST + b"Expect: 100-continue\r\nContent-Length: %d\r\n\r\n" % length
        invitation = b"HTTP/1.1 100 Continue\r\n\r\n"
        with self.api.socket() as queued:
            time.sleep(3)  # so that its 30 s end before those of the stalled caller
            with self.api.socket() as stalled:
                stalled.sendall(head(16 << 20))
                self.assertEqual(stalled.recv(len(invitation), socket.MSG_WAITALL), invitation)
                queued.sendall(head(100_000))
                queued.settimeout(90)
                self.assertEqual(queued.recv(len(invitation), socket.MSG_WAITALL), invitation)
                self.assertEqual(stalled.recv(1), b"")
            queued.sendall(b"v" * 100_000)
            self.assertEqual(read_answer(queued).status, 200)
        self.assertEqual(self.stored(), b"v" * 100_000 + b"\n")

    def test_a_follower_that_has_gone_frees_its_thread_also_on_a_silent_topic(self):
        def follow_and_leave():
            with self.api.socket() as connection:
                connection.sendall(b"GET /api/v1/topics/orders/records?follow=true HTTP/1.1\r\nHost: localhost\r\n\r\nsurplus")
                return connection.recv(12, socket.MSG_WAITALL) == b"HTTP/1.1 200"
        for _ in range(40):
            self.until(follow_and_leave, "a free thread")

    def test_large_values_stalled_followers_and_searches_stay_within_the_budget(self):
        self.ok("produce", "orders", stdin=(b"\x01" * 1_000_000 + b"\n") * 8)  # six times as large in JSON
        # A sanitizer reads JSON slowly. The six bodies exceed their budget either way.
        body = [{"value": "v" * 900_000}] * (4 if os.environ.get("PESSOA_SANITIZE") else 17)
        with ThreadPoolExecutor(6) as pool:
            list(pool.map(lambda _: self.api.call("POST", "topics/orders/records", body), range(6)))
        follow = "topics/orders/records?follow=true"
        stalled = [self.enterContext(self.api.open("GET", follow)) for _ in range(40)]
        self.assertEqual({response.status for response in stalled}, {200})
        with ThreadPoolExecutor(16) as pool:
            for page in pool.map(lambda _: self.api.get("topics/orders/records?contains=absent"), range(16)):
                self.assertFalse(page["done"])
                self.assertLess(page["scannedBytes"], 66 << 20)
            self.assertIn(200, list(pool.map(lambda _: self.api.request("GET", "topics/orders/records").status, range(16))))
        self.assert_within_memory(self.api)
        self.assertEqual(self.api.request("GET", follow + "&limit=1").status, 200)


if __name__ == "__main__":
    unittest.main(verbosity=2)
