"""Tables that Kafka's clients have written."""
import json
from pathlib import Path

from confluent_kafka import Producer

from console_world import ConsoleWorld
from world import PATIENCE

TABLE = ("-c", "cleanup.policy=compact")
KEYS = [f"k{number}" for number in range(20)]
ROWS = ("-f", "%k %v\\n", "-Z", "NULL")


def rows(keys, value):
    return "".join(f"{key} {value}\n" for key in keys).encode()


def settings(world, line):
    """The flags for a command with this client setting."""
    Path(world.path("client.conf")).write_text(line + "\n")
    return "--client-settings", world.path("client.conf")


class KeysWorld(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.kafka = self.start().kafka

    def librdkafka(self, topic, keys, value="v", **settings):
        failures = []
        producer = Producer({"bootstrap.servers": self.kafka, **settings})
        for key in keys:
            producer.produce(topic, value, key, on_delivery=lambda error, _: error and failures.append(error))
        self.assertEqual((producer.flush(PATIENCE), failures), (0, []))

    def put(self, topic, records):
        self.ok("produce", topic, "-f", "json", stdin="\n".join(map(json.dumps, records)).encode())

    def latest(self, topic):
        return dict(line.split() for line in self.ok("consume", topic, "--latest", "-f", "%k %v\\n").out.decode().splitlines())

    def exported(self, topic):
        return [json.loads(line) for line in self.ok("consume", topic, "-e", "-f", "json").out.splitlines()]

    def places(self, topic):
        found = {}
        for record in self.exported(topic):
            found.setdefault(record["key"], set()).add(record["partition"])
        return found

    def split_keys(self, topic):
        return sorted(key for key, partitions in self.places(topic).items() if len(partitions) > 1)

    def described(self, topic):
        return self.ok("topic", "describe", topic, "--output", "json").json()
