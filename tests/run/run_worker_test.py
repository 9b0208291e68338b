"""Workers that post jobs to a URL: [worker.NAME], and `queue work --url`."""
import threading
import unittest
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from run_world import RunWorld
from world import PATIENCE, reserve_port


class Worker(RunWorld):
    def work(self, *flags):
        return self.ok("queue", "work", "mail", "--from", "jobs", "--url", self.url, "-e", *flags).err.decode()

    def deliveries(self, body):
        return [each.headers["Pessoa-Deliveries"] for each in self.requests if each.body == body]

    def listen(self, post, port=0):
        """With requests at the same time. `post` gets the handler, and returns the status; None closes the connection."""
        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                if status := post(self):
                    self.send_response(status)
                    self.end_headers()

            def log_message(self, *_):
                pass

        server = ThreadingHTTPServer(("127.0.0.1", port), Handler)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.url = f"http://127.0.0.1:{server.server_port}"

    def test_the_answer_decides_and_a_busy_server_uses_no_delivery(self):
        seen = Counter()

        def answer(request):
            seen[request.body] += 1
            first = {b"wrong": (422, "no such user"), b"failing": (500, ""), b"later": (500, "", {"Retry-After": "2"}),
                     b"busy": (429, ""), b"down": (503, ""), b"moved": (302, "", {"Location": "/elsewhere"})}
            return first.get(request.body, (200, "")) if seen[request.body] == 1 else (204, "")

        self.serve(answer)
        self.produce("jobs", ["fine", "wrong", "failing", "later", "busy", "down", "moved"])
        self.assertRegex(self.work(), "6 accepted, \\d released, 1 rejected")
        self.assertEqual({body.decode(): "".join(self.deliveries(body)) for body in seen},
                         {"fine": "1", "wrong": "1", "failing": "12", "later": "12", "busy": "11", "down": "11", "moved": "12"})
        first, second = (each for each in self.requests if each.body == b"later")
        self.assertGreaterEqual(second.time - first.time, 2)
        self.assertEqual(first.headers["Idempotency-Key"], second.headers["Idempotency-Key"])
        self.assertEqual(len({each.headers["Idempotency-Key"] for each in self.requests}), 7)
        self.assertIn(b"HTTP 422: no such user", self.ok("queue", "dead", "mail").out)

    def test_headers_pass_but_cannot_speak_for_the_worker(self):
        self.serve()
        headers = {"traceparent": "00-1-2-01", "Content-Type": "text/plain", "Host": "evil", "authorization": "Bearer forged",
                   "Idempotency_Key": "same", "note": "a\r\nX-Evil: 1", "a b": "é", "X-Team": "forged"}
        self.put_records("jobs", {"key": "k/1", "value": "text", "headers": headers})
        self.env["TOKEN"] = "t0ken"
        self.run_file(self.config({"worker.mail": {"topics": ["jobs"], "url": self.url, "token": {"env": "TOKEN"},
                                                   "headers": {"X-Team": "shop"}}}))
        self.until(lambda: self.requests, "the job is posted")
        sent = self.requests[0].headers
        expected = {"traceparent": "00-1-2-01", "Content-Type": "text/plain", "Host": self.url[7:], "Authorization": "Bearer t0ken",
                    "X-Team": "shop", "Pessoa-Key": "k%2F1", "Pessoa-Header-Host": "evil", "Pessoa-Header-Idempotency_Key": "same",
                    "Pessoa-Header-note": "a%0D%0AX-Evil%3A%201", "Pessoa-Header-a%20b": "%C3%A9"}
        self.assertEqual({name: sent.get_all(name) for name in expected}, {name: [value] for name, value in expected.items()})
        self.assertIsNone(sent["X-Evil"])

    def test_jobs_run_at_the_same_time_and_a_broken_connection_is_a_delivery(self):
        together, deliveries = threading.Barrier(5), []

        def post(request):
            deliveries.append(request.headers["Pessoa-Deliveries"])
            if request.headers["Pessoa-Deliveries"] == "2":
                return 204
            together.wait(PATIENCE)

        self.listen(post)
        self.produce("jobs", list("abcde"))
        self.work("-j", "5")
        self.assertEqual(deliveries, list("1111122222"))

    def test_a_job_that_is_always_refused_holds_up_no_other(self):
        self.serve(lambda request: (503 if request.body == b"0" else 204, ""))
        self.produce("jobs", [str(n) for n in range(30)])
        self.run_file(self.config({"worker.mail": {"topics": ["jobs"], "url": self.url, "concurrency": 1}}))
        self.until(lambda: len({each.body for each in self.requests}) == 30, "all jobs are posted")
        self.assertEqual(set(self.deliveries(b"0")), {"1"})

    def test_an_endpoint_that_is_down_delays_only_its_own_jobs(self):
        self.serve()
        holder, deliveries = reserve_port(), []
        self.addCleanup(holder.close)
        port = holder.getsockname()[1]
        self.produce("jobs", ["a", "b"])
        process = self.run_file(self.config({"worker.up": {"topics": ["jobs"], "url": self.url},
                                             "worker.down": {"topics": ["jobs"], "url": f"http://127.0.0.1:{port}"}}),
                                "--http-listen", "127.0.0.1:0")
        self.until(lambda: 'endpoint_up{worker="down"} 0' in self.page(process, "/metrics")[1] and len(self.requests) == 2,
                   "one endpoint has its jobs")
        self.listen(lambda request: deliveries.append(request.headers["Pessoa-Deliveries"]) or 204, port)
        self.await_line(process, "worker.down: the endpoint takes jobs again")
        self.until(lambda: deliveries == ["1", "1"], "the other has its jobs")
        self.assertEqual(process.stop(), 0)
        self.assertEqual(process.log().count("the endpoint takes no jobs"), 1)

    def test_a_secret_url_stays_out_of_the_log(self):
        self.serve(lambda request: (422, "cannot POST " + request.path))
        self.produce("jobs", ["a"])
        self.env["URL"] = self.url + "/hook/hidden-path?key=hidden-query"
        process = self.run_file(self.config({"worker.mail": {"topics": ["jobs"], "url": {"env": "URL"}},
                                             "worker.other": {"topics": ["jobs"], "url": {"env": "UNSET"}}}))
        self.await_line(process, "cannot POST")
        self.await_line(process, "worker.other: error: .*'UNSET' is not set")
        self.assertNotIn("hidden", process.log())

    def test_a_changed_worker_does_not_wait_for_the_requests_of_its_former_self(self):
        may_answer, offsets = threading.Event(), []

        def post(request):
            offsets.append(request.headers["Pessoa-Offset"])
            return 204 if len(offsets) > 1 or may_answer.wait(PATIENCE) else 500

        self.listen(post)
        self.addCleanup(may_answer.set)
        self.ok("topic", "create", "jobs", "-p", "1")
        self.produce("jobs", ["slow"])
        settings = {"topics": ["jobs"], "url": self.url}
        file = self.config({"worker.mail": settings})
        process = self.run_file(file)
        self.until(lambda: offsets, "the slow job runs")
        self.reload(process, file, {"worker.mail": {**settings, "concurrency": 2}})
        self.await_line(process, "stopping when the requests in flight are answered")
        self.produce("jobs", ["quick"])
        self.until(lambda: offsets == ["0", "1"], "the quick job runs")
        may_answer.set()
        self.assertEqual(process.stop(), 0)
        self.assertEqual(process.log().count("1 accepted"), 2)

    def test_wrong_flags_are_refused(self):
        for pattern, flags in {"either a PROGRAM": ["--url", "http://localhost", "--", "cat"], "must be a URL": ["--url", "ftp://a"],
                               "has a login": ["--url", "http://a:b@localhost"]}.items():
            self.fails(2, pattern, "queue", "work", "mail", *flags)


if __name__ == "__main__":
    unittest.main(verbosity=2)
