"""A world with one node, for `pessoa sql`."""
import json
import re
import subprocess
from decimal import Decimal

from stream_world import StreamWorld
from world import BINARY


def parse(line):
    """Numbers keep their digits."""
    return json.loads(line, parse_float=Decimal, parse_int=Decimal)


class SqlWorld(StreamWorld):
    def stream(self, topic, values=(), partitions=1):
        self.ok("topic", "create", topic, "-p", str(partitions))
        self.produce(topic, values)

    def table(self, topic, rows=(), partitions=1):
        self.ok("topic", "create", topic, "-p", str(partitions), "-c", "cleanup.policy=compact")
        self.put(topic, rows)

    def put(self, topic, rows):
        """Pairs of a key and a value, or dictionaries as `consume -f json` prints them. None is a tombstone."""
        def record(key, value):
            return {"key": key, "value": value if value is None or isinstance(value, str) else json.dumps(value)}

        self.produce(topic, [each if isinstance(each, dict) else record(*each) for each in rows], "-f", "json")

    def open_transaction(self, topic, name, value):
        """Returns its writer, whose communicate() commits it."""
        def end():
            described = self.ok("topic", "describe", topic, "--output", "json").json()
            return sum(partition["highWatermark"] for partition in described["partitions"])

        before = end()
        writer = subprocess.Popen([BINARY, "produce", topic, "--atomic", "--transactional-id", name, "-k", name], stdin=subprocess.PIPE,
                                  stderr=subprocess.DEVNULL, env=self.env)
        self.enterContext(writer)
        self.addCleanup(writer.kill)
        writer.stdin.write(value.encode() + b"\n")
        writer.stdin.flush()
        self.until(lambda: end() > before, "the transaction has written")
        return writer

    def select(self, statement, *flags):
        return [parse(line) for line in self.ok("sql", "--output", "jsonl", *flags, statement).out.decode().split("\n")[:-1]]

    def column(self, statement, *flags):
        return [value for row in self.select(statement, *flags) for value in row.values()]

    def insert(self, statement, *flags):
        """A killed worker's session ends soon."""
        return self.spawn([BINARY, "sql", "--client-config", "session.timeout.ms=2000", *flags, statement])

    def pretend_release(self, application, release):
        """Gives a stopped query the record of its stages that release 0.4 or 0.5 leaves: their rules, and neither types nor samples."""
        stages = json.loads(self.ok("consume", f"{application}.topology", "--latest", "-f", "%k %v\n").out.decode()
                            .partition("#stages ")[2].partition("\n")[0])
        del stages["types"]
        stages["statement"] = re.sub(";.*", {"0.4": "", "0.5": "; rules 2"}[release], stages["statement"])
        self.put(f"{application}.topology", [("#stages", stages)])

    def written(self, topic):
        """Its committed keys and parsed values, one partition after the other; nothing while it does not exist."""
        lines = self.run_command("consume", topic, "-o", "start", "-e", "-f", "json").out.decode().split("\n")[:-1]
        records = sorted(map(json.loads, lines), key=lambda each: each["partition"])
        return [(each["key"], each["value"] and parse(each["value"])) for each in records]

    def await_written(self, topic, count):
        self.until(lambda: len(self.written(topic)) >= count, f"{count} records in {topic}")
        return self.written(topic)

    def await_log(self, worker, text):
        self.until(lambda: text in worker.log(), f"the worker says {text!r}")
