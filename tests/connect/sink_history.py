"""A world whose node can change its leader epochs, and whose groups can be given the positions of earlier releases."""
import socket
import struct

from connect_world import ConnectWorld
from world import PATIENCE


def kafka_text(text):
    return struct.pack(">h", len(text)) + text.encode()


class SinkHistory(ConnectWorld):
    def change_leader(self):
        """A node that starts again leads in new epochs."""
        self.node.end()
        self.node = self.start(None, "--listen", self.node.rpc, "--peer-listen", "127.0.0.1:0", new=False)

    def epoch(self, topic):
        return self.ok("topic", "describe", topic, "--output", "json").json()["partitions"][0]["epoch"]

    def set_position(self, group, topic, offset, epoch=-1):
        """With Kafka's OffsetCommit, because `group seek` chooses the epoch itself."""
        self.ask_kafka(8, 6, kafka_text(group) + struct.pack(">i", -1) + kafka_text("") + struct.pack(">i", 1) + kafka_text(topic)
                       + struct.pack(">iiqi", 1, 0, offset, epoch) + kafka_text(""))

    def delete_records(self, topic, before, partition=0):
        self.ask_kafka(21, 0, struct.pack(">i", 1) + kafka_text(topic) + struct.pack(">iiqi", 1, partition, before, 10_000))

    def ask_kafka(self, api, version, body):
        """For a request whose answer ends with an error code."""
        request = struct.pack(">hhi", api, version, 1) + kafka_text("test") + body
        host, port = self.node.kafka.rsplit(":", 1)

        def succeeds():
            with socket.create_connection((host, int(port)), PATIENCE) as connection, connection.makefile("rb") as answers:
                connection.sendall(struct.pack(">i", len(request)) + request)
                return answers.read(struct.unpack(">i", answers.read(4))[0]).endswith(b"\0\0")
        self.until(succeeds, f"the request with the API key {api} succeeds")
