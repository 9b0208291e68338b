"""Nodes that others reach elsewhere than where they listen: behind mapped ports, or on every address of a machine.

All of it runs in a network of its own, where every port is free and the only address is the loopback.
"""
import asyncio
import concurrent.futures
import signal
import socket
import threading
import unittest

from own_network import enter
from world import PATIENCE, Node, World

HOST = "127.0.0.1"  # where ports are mapped
GATE = "127.0.0.9"  # who brings what comes through a mapped port


class MappedPorts:
    """What comes to a port of HOST goes on to another address, as with `podman run -p`."""

    def __init__(self):
        self.loop = asyncio.new_event_loop()
        self.servers = []
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()

    def map(self, port, to):
        async def carry(reader, writer):
            try:
                while data := await reader.read(1 << 16):
                    writer.write(data)
                    await writer.drain()
            except OSError:
                pass
            writer.close()

        async def accept(reader, writer):
            try:
                far_reader, far_writer = await asyncio.open_connection(*to, local_addr=(GATE, 0))
            except OSError:  # the node does not run
                writer.close()
                return
            await asyncio.gather(carry(reader, far_writer), carry(far_reader, writer))

        self.servers.append(asyncio.run_coroutine_threadsafe(asyncio.start_server(accept, HOST, port), self.loop).result())

    def end(self):
        """Requires: the nodes have ended, and with them all that is carried."""
        async def close():
            for server in self.servers:
                server.close()
            await asyncio.gather(*(asyncio.all_tasks() - {asyncio.current_task()}))

        asyncio.run_coroutine_threadsafe(close(), self.loop).result(PATIENCE)
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()


def callers(address):
    """The hosts from which connections to this host came that are open now."""
    wanted = socket.inet_aton(address)[::-1].hex().upper()
    found = set()
    with open("/proc/net/tcp", encoding="ascii") as table:
        for line in list(table)[1:]:
            local, remote, state = line.split()[1:4]
            if state == "01" and local.startswith(wanted) and int(local.split(":")[1], 16) in (21000, 21001):
                found.add(socket.inet_ntoa(bytes.fromhex(remote.split(":")[0])[::-1]))
    return found


class Mapped(World):
    def setUp(self):
        self.ports = MappedPorts()
        self.addCleanup(self.ports.end)  # after the nodes, which the cleanup of setUp ends
        super().setUp()

    def flags(self, number):
        return ["--listen", f"127.0.1.{number}:21000", "--advertise", f"{HOST}:{22000 + number}",
                "--peer-listen", f"127.0.1.{number}:21001", "--peer-advertise", f"{HOST}:{23000 + number}"]

    def test_nodes_behind_mapped_ports_are_one_cluster_also_after_a_restart_of_all(self):
        for number in (1, 2, 3):
            self.ports.map(22000 + number, (f"127.0.1.{number}", 21000))
            self.ports.map(23000 + number, (f"127.0.1.{number}", 21001))
            join = ["--join", f"{HOST}:23001"] if number > 1 else []
            self.start(self.path(str(number)), *self.flags(number), *join, new=not join)
        self.env["PESSOA_BOOTSTRAP"] = f"{HOST}:22001"
        self.ok("cluster", "health", "-e")
        nodes = self.ok("cluster", "info", "--output", "json").json()["nodes"]
        self.assertEqual([node["rpc"] for node in nodes], [f"{HOST}:{22000 + number}" for number in (1, 2, 3)])
        self.ok("topic", "create", "orders", "-p", "3", "-r", "3")
        lines = [b"%d" % i for i in range(3_000)]
        self.ok("produce", "orders", stdin=b"\n".join(lines) + b"\n")
        for node in self.nodes:
            node.end(signal.SIGKILL)

        # None becomes ready before it has found another.
        with concurrent.futures.ThreadPoolExecutor() as together:
            again = list(together.map(lambda number: Node(self, self.path(str(number)), *self.flags(number), new=False), (1, 2, 3)))
        for node in again:
            self.assertRegex(node.ready, "^ready ", node.errors())
        self.ok("cluster", "health", "-e")
        read = self.ok("consume", "orders", "-o", "start", "-e").out.split()
        self.assertEqual(sorted(read, key=int), lines)
        for number in (1, 2, 3):
            self.assertEqual(callers(f"127.0.1.{number}"), {GATE})


class Everywhere(World):
    def test_a_node_that_listens_everywhere_stays_alone_until_it_says_where_it_is(self):
        def refused(pattern, number, *flags):
            return self.fails(2, pattern, "start", "--data", self.path(str(number)), "--listen", f"{HOST}:0", "--kafka-listen", "off",
                              "--http-listen", "off", *flags)

        self.env["PESSOA_INSECURE"] = "true"
        everywhere = ["--peer-listen", "0.0.0.0:21001"]
        first = self.start(self.path("1"), *everywhere)
        self.ok("topic", "create", "t")
        refused("start node 1 again with --advertise HOST", 2, "--join", f"{HOST}:21001")
        self.assertEqual(first.end(), 0)
        self.assertEqual(self.start(self.path("1"), *everywhere, new=False).end(), 0)

        first = self.start(self.path("1"), *everywhere, "--advertise", HOST, new=False)
        elsewhere = ["--peer-listen", "0.0.0.0:21002"]
        refused("0.0.0.0:21002: give --advertise HOST", 2, "--join", f"{HOST}:21001", *elsewhere)
        second = self.start(self.path("2"), "--join", f"{HOST}:21001", *elsewhere, "--advertise", HOST, new=False)
        self.assertEqual(second.at["node"], "2")
        self.assertEqual(second.end(), 0)
        refused("0.0.0.0:21002: give --advertise HOST", 2, *elsewhere)
        self.assertEqual(first.end(), 0)
        refused("0.0.0.0:21001: give --advertise HOST", 1, *everywhere)


if __name__ == "__main__":
    enter()
    unittest.main(verbosity=2)
