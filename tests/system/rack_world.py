"""Three nodes, each in a rack of its own: node 1 in east, 2 in west, 3 in north."""
import time

from world import PATIENCE, Node, World

RACKS = ("east", "west", "north")


class RackWorld(World):
    def start_racks(self, *flags, flags_of=((), (), ())):
        for rack, own in zip(RACKS, flags_of):
            join = ("--join", self.nodes[0].at["peer"]) if self.nodes else ()
            node = Node(self, self.path(rack), "--peer-listen", "127.0.0.1:0", "--rack", rack, *join, *flags, *own, new=not join)
            self.assertTrue(node.ready.startswith("ready "), node.errors())
        self.east, self.west, self.north = self.nodes
        self.env["PESSOA_BOOTSTRAP"] = self.east.rpc
        self.ok("cluster", "health", "-e")

    def until(self, holds, what):
        deadline = time.monotonic() + PATIENCE
        while not (found := holds()):
            self.assertLess(time.monotonic(), deadline, f"waiting for {what}")
            time.sleep(0.02)
        return found

    def partitions(self, topic):
        return self.ok("topic", "describe", topic, "--output", "json").json()["partitions"]

    def place(self, topic, nodes, partition=0):
        """Pins a partition to these nodes. The first one leads."""
        def is_placed():
            found = self.partitions(topic)[partition]
            return found["leader"] == nodes[0] and sorted(found["replicas"]) == sorted(found["isr"]) == sorted(nodes)
        self.ok("topic", "move", topic, "-p", str(partition), "--to", ",".join(map(str, nodes)))
        self.until(is_placed, f"{topic} on {nodes}")

    def topic_led_by_east(self, topic, *flags):
        self.ok("topic", "create", topic, *flags)
        self.place(topic, [1, 3, 2])

    def bytes_out(self):
        """For consumers, by node."""
        return [node.metric("pessoa_bytes_out_total") for node in self.nodes]

    def share_of(self, node, before):
        """Of the bytes since `before`, which bytes_out() gave."""
        grown = [now - then for now, then in zip(self.bytes_out(), before)]
        return grown[self.nodes.index(node)] / sum(grown)
