"""A proxy in front of one Kafka listener, which breaks a connection at a Produce request."""
from __future__ import annotations

import contextlib
import socket
import struct
import threading

from cluster import PATIENCE

PRODUCE = b"\0\0"


def receive(stream: socket.socket) -> bytes:
    """One request or answer, with its size."""
    size = stream.recv(4, socket.MSG_WAITALL)
    if len(size) < 4:
        raise ConnectionError("the connection is closed")
    return size + stream.recv(struct.unpack(">i", size)[0], socket.MSG_WAITALL)


class LossyProxy:
    """The first Produce request gets no answer, and its connection is closed. The same happens to all later ones until mend().

    The node gets the first request at once, or, if it is `late`, just before the first one after mend().
    """

    def __init__(self, target: tuple[str, int], late: bool) -> None:
        self.target, self.late = target, late
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.has_broken = threading.Event()
        self.has_reconnected = threading.Event()  # the client has noticed the break
        self.mended = False
        self.held = b""
        threading.Thread(target=self.accept, daemon=True).start()

    def mend(self) -> None:
        self.mended = True

    def accept(self) -> None:
        while True:
            threading.Thread(target=self.serve, args=self.listener.accept()[:1], daemon=True).start()

    def deliver(self, request: bytes) -> None:
        with socket.create_connection(self.target, PATIENCE) as node:
            node.sendall(request)
            receive(node)

    def serve(self, client: socket.socket) -> None:
        if self.has_broken.is_set():
            self.has_reconnected.set()
        with contextlib.suppress(OSError), client, socket.create_connection(self.target) as node:
            while True:
                request = receive(client)
                if request[4:6] == PRODUCE and not self.mended:
                    self.lose(request)
                    return
                if request[4:6] == PRODUCE and self.held:
                    held, self.held = self.held, b""
                    self.deliver(held)
                node.sendall(request)
                client.sendall(receive(node))

    def lose(self, request: bytes) -> None:
        if self.has_broken.is_set():
            return
        if self.late:
            self.held = request
        else:
            self.deliver(request)
        self.has_broken.set()
