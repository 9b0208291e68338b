"""An HTTP server on loopback, in a thread of the test, that records its requests."""
import threading
import time
from collections import namedtuple
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

Request = namedtuple("Request", "method path headers body time")


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        request = Request(self.command, self.path, self.headers, body, time.monotonic())
        with self.server.lock:
            self.server.requests.append(request)
            status, content, headers = (*self.server.answer(request), {})[:3]
        content = content.encode() if isinstance(content, str) else content
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(content)}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(content)

    do_DELETE = do_GET = do_HEAD = do_OPTIONS = do_POST = do_PUT = serve

    def handle(self):
        try:
            super().handle()
        except ConnectionError:  # tests kill workers
            pass

    def log_message(self, *_):
        pass


class LocalServer:
    """`answer` gets one request at a time, and returns the status, the body and perhaps headers."""

    def __init__(self, on_exit, answer, tls=None):
        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.requests = []
        vars(server).update(answer=answer, requests=self.requests, lock=threading.Lock())
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        on_exit(server.server_close)
        on_exit(server.shutdown)
        self.url = f"http{'s' if tls else ''}://127.0.0.1:{server.server_port}"


class StandIn(LocalServer):
    """Follows the rules of another system, in follow_rules(). `fault` may answer a request instead."""

    def __init__(self, on_exit):
        self.fault = None
        super().__init__(on_exit, lambda request: (self.fault and self.fault(request)) or self.follow_rules(request))

    def follow_rules(self, request):
        raise NotImplementedError
