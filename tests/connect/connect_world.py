"""A world with one node, and connect workers that end with the test."""
import json
import re
import shlex
from pathlib import Path

from stream_world import StreamWorld
from world import BINARY


def toml_value(value):
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{json.dumps(key)} = {toml_value(each)}" for key, each in value.items()) + " }"
    return json.dumps(value, ensure_ascii=False)


def toml_text(sections):
    """Of {"source.logs": {"type": "file", ...}}. A killed worker's session ends soon."""
    return "client.session.timeout.ms = 2000\n" + "".join(
        f"[{name}]\n" + "".join(f"{key} = {toml_value(value)}\n" for key, value in settings.items()) for name, settings in sections.items())


class ConnectWorld(StreamWorld):
    def setUp(self):
        super().setUp()
        self.env["no_proxy"] = "*"
        self.files = 0

    def config(self, sections):
        self.files += 1
        path = Path(self.path(f"connectors-{self.files}.toml"))
        path.write_text(toml_text(sections), encoding="utf-8")
        return str(path)

    def worker(self, *arguments):
        return self.spawn([BINARY, "connect", "run", *arguments])

    def catch_up(self, sections):
        """Returns what it has said."""
        return self.ok("connect", "run", self.config(sections), "-e").err.decode(errors="replace")

    def back_up(self, *flags):
        self.ok("backup", self.path("backup"), *flags)

    def restore_elsewhere(self):
        """Commands go to the new cluster from then on."""
        self.node = self.start(self.path(f"data-{len(self.nodes)}"))
        self.ok("restore", self.path("backup"))

    def is_blocked(self, sections, pattern):
        return self.fails(1, pattern, "connect", "run", self.config(sections), "-e")

    def follow_acceptance(self, said):
        self.ok(*shlex.split(re.findall(r"to accept that: pessoa (.*)", said)[-1]))

    def accept_doubt(self, sections, pattern):
        """A run ends in doubt, and the command that it prints settles that. Returns what it has said."""
        said = self.is_blocked(sections, pattern).err.decode(errors="replace")
        self.follow_acceptance(said)
        return said

    def check_finds(self, sections, pattern):
        """`check` and `run -e` both name the problem."""
        checked = self.run_command("connect", "check", self.config(sections))
        self.assertEqual(checked.status, 1, checked)
        self.assertRegex(checked.out.decode(), pattern)
        return self.is_blocked(sections, pattern)

    def records(self, topic):
        """As `consume -f json` prints them, with headers as a dictionary."""
        lines = self.ok("consume", topic, "-o", "start", "-e", "-f", "json").out.decode().split("\n")[:-1]
        found = [json.loads(line) for line in lines]
        return [{**record, "headers": {each["key"]: each["value"] for each in record["headers"]}} for record in found]

    def values(self, topic):
        return [record["value"] for record in self.records(topic)]

    def produce(self, topic, values, *flags):
        super().produce(topic, values, "--create", *flags)

    def put_records(self, topic, *records):
        """Pairs of key and value, or dictionaries as `consume -f json` prints them."""
        self.produce(topic, [each if isinstance(each, dict) else {"key": each[0], "value": each[1]} for each in records], "-f", "json")

    def tasks(self, name):
        status = self.run_command("connect", "status", name, "--output", "json")
        return status.json()["connectors"][0]["tasks"] if status.status == 0 else []

    def await_state(self, name, state):
        self.until(lambda: any(task["state"] == state for task in self.tasks(name)), f"a task of {name} is {state}")
