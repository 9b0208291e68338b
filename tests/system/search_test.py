"""pessoa consume over many topics and with a condition, and the formats of logs."""
import json
import subprocess
import unittest
from pathlib import Path

from stream_world import StreamWorld
from world import BINARY


class Search(StreamWorld):
    def setUp(self):
        super().setUp()
        for topic, values in (("shop.orders", [{"id": 7, "total": 5}, {"id": 8}]), ("shop.lines", [{"id": "7"}]), ("other", [{"id": 7}])):
            self.produce(topic, values, "--create", "-k", "k")

    def found(self, *arguments):
        return sorted(self.ok("consume", *arguments, "-f", "%t %o\n").out.decode().splitlines())

    def test_a_pattern_and_a_condition_choose_the_records(self):
        self.assertEqual(self.found("shop.*", "shop.orders", "-e"), ["shop.lines 0", "shop.orders 0", "shop.orders 1"])
        self.assertEqual(self.found("shop.*", "-e", "--where", "id = 7"), ["shop.lines 0", "shop.orders 0"])
        self.assertEqual(self.found("*", "-e", "--where", "total > 1 OR _topic = 'other'"), ["other 0", "shop.orders 0"])
        self.assertEqual(self.found("shop.orders", "-n", "1", "--where", "id > 7"), ["shop.orders 1"])
        self.assertEqual(self.found("shop.orders", "--latest", "--where", "id = 7"), [])

    def test_a_condition_on_the_key_finds_its_tombstone(self):
        self.ok("produce", "people", "--create", "-f", "json", stdin=b'{"key":"b","value":"1"}\n{"key":"b","value":null}\n')
        self.assertEqual(self.found("people", "-e", "--where", "_key = 'b'"), ["people 0", "people 1"])

    def test_mistakes_are_errors_and_not_empty_results(self):
        self.fails(2, "has the member idd", "consume", "shop.*", "-e", "--where", "idd = 7")
        self.fails(4, "no topic matches", "consume", "shops.*", "-e")
        self.fails(2, "aggregate", "consume", "other", "-e", "--where", "count(*) > 1")
        self.fails(2, "with -g", "consume", "other", "-g", "g", "--where", "id = 7")
        self.fails(2, "with -g", "consume", "shop.*", "-g", "g")
        self.produce("other", ["no JSON"])
        self.fails(1, "topic other, partition 0, offset 1", "consume", "other", "-e", "--where", "id = 7")
        self.assertEqual(self.found("other", "-e", "--where", "_value LIKE 'no%'"), ["other 1"])

    def test_a_follower_takes_in_new_topics(self):
        follower = self.spawn([BINARY, "consume", "shop.*", "--where", "id = 9", "-f", "found in %t\n"])
        self.produce("shop.lines", [{"id": 9}])
        self.until(lambda: "found in shop.lines" in follower.log(), "the record of a known topic")
        self.produce("shop.returns", [{"id": 1}, {"id": 9}], "--create")
        self.until(lambda: "found in shop.returns" in follower.log(), "the record of a new topic")
        self.assertEqual((follower.stop(), follower.log().count("found in")), (0, 2))

    def test_get_orders_the_fields_of_a_described_key_and_lists_few_absent_keys(self):
        self.ok("topic", "create", "rows", "-c", "index.keys=true")
        self.produce("rows", [{"a": 1, "b": 2}], "-k", '{"a":1,"b":2}')
        Path(self.path("columns.json")).write_text(json.dumps(
            {"columns": [{"name": name, "type": "integer"} for name in "ab"], "key": [{"name": name, "column": name} for name in "ab"]}))
        self.ok("topic", "columns", "rows", "--set", self.path("columns.json"))
        self.assertEqual(self.ok("get", "rows", "--field", "b=2", "--field", "a=1").json(), {"a": 1, "b": 2})
        self.fails(4, "'19' and 480 more", "get", "rows", *map(str, range(500)))

    def test_each_message_of_a_worker_has_its_time(self):
        Path(self.path("sink.toml")).write_text(f'[sink.out]\ntype = "file"\ntopics = ["other"]\ndirectory = "{self.path("out")}"\n')
        for command in (["sql", "INSERT INTO copy SELECT id FROM other"], ["connect", "run", self.path("sink.toml")],
                        ["console", "--listen", "127.0.0.1:0"], ["queue", "work", "q", "--from", "other", "--url", "http://127.0.0.1:1"]):
            for form in "json", "text":
                with self.subTest(command[0]), subprocess.Popen([BINARY, *command, "--log-format", form], env=self.env, text=True,
                                                                stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
                    line = process.stderr.readline()
                    process.terminate()
                    self.assertRegex(json.loads(line)["time"] if form == "json" else line, r"^\d{4}-\d\d-\d\dT\d\d:")


if __name__ == "__main__":
    unittest.main()
