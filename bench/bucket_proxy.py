"""A proxy on loopback in front of an HTTP server, which delays each request, or lets all of them hang."""
from __future__ import annotations

import contextlib
import socket
import threading
import time

CHUNK_BYTES = 1 << 20


class SlowProxy:
    def __init__(self, port: int) -> None:
        self.target = ("127.0.0.1", port)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.delay = 0.0  # seconds
        self.flows = threading.Event()  # while it is clear, connections stay open and carry nothing
        self.flows.set()
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        self.flows.set()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=self.listener.accept()[:1], daemon=True).start()

    def serve(self, client: socket.socket) -> None:
        # A connection has one request at a time, so the first bytes after an answer begin the next one.
        is_answered = threading.Event()
        is_answered.set()

        def forward(source: socket.socket, sink: socket.socket) -> None:
            chunk = memoryview(bytearray(CHUNK_BYTES))
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with contextlib.suppress(OSError):
                while size := source.recv_into(chunk):
                    self.flows.wait()
                    if sink is client:
                        is_answered.set()
                    elif is_answered.is_set():
                        is_answered.clear()
                        time.sleep(self.delay)
                    sink.sendall(chunk[:size])
            with contextlib.suppress(OSError):
                sink.shutdown(socket.SHUT_RDWR)

        with contextlib.suppress(OSError), client, socket.create_connection(self.target) as server:
            answers = threading.Thread(target=forward, args=(server, client), daemon=True)
            answers.start()
            forward(client, server)
            answers.join()
