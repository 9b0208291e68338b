"""A sink's compacted topic is deleted and created again. The tests run the remedies as they are printed."""
import json
import re
import shlex
import unittest

from capture_world import CaptureWorld
from local_server import LocalServer
from tier import long_test
from world import BINARY

REPLACED = "topic shop.t was deleted and created again, and .*copy.* still has rows of the former topic"


class Replaced(CaptureWorld):
    def fill(self, *ids, topic="shop.t", partitions=1):
        self.ok("topic", "create", topic, "-p", str(partitions), "-c", "cleanup.policy=compact")
        self.put(*ids, topic=topic)

    def put(self, *ids, topic="shop.t"):
        self.put_records(topic, *((json.dumps({"id": each}), json.dumps({"id": each, "v": 1})) for each in ids))

    def replace(self, *ids, partitions=1):
        said = self.ok("topic", "delete", "shop.t", "--yes").err.decode()
        self.fill(*ids, partitions=partitions)
        return said

    def copied(self):
        return [int(each) for each in self.sql("SELECT id FROM copy ORDER BY id")]

    def truncate_as_told(self, message):
        self.sql(re.search(r"'(TRUNCATE [^']+)'", message)[1])

    def run_as_told(self, verb, message):
        self.ok(*shlex.split(re.search(rf"pessoa (connect {verb} \S+ \w+( --yes)?)", message)[1]))

    def warnings(self):
        return self.ok("connect", "status", "copy", "--output", "json").json()["connectors"][0]["warnings"]

    def pretend_earlier_release(self):
        """Leaves the state that earlier releases write: settings without rules, and no ids of topics."""
        state = {each["key"]: each["value"] for each in self.records("connect.copy")}
        settings = json.loads(state["settings"])
        del settings["rules"]
        self.put_records("connect.copy", ("settings", json.dumps(settings)), ("position/input/shop.t", None))

    def test_a_sink_that_was_down_blocks_until_its_table_is_empty(self):
        self.fill(1, 2)
        self.catch_up(self.sink())
        self.assertRegex(self.replace(2, 3, 4, 5, partitions=3), "sink copy reads topic shop.t; its table keeps")
        message = self.check_finds(self.sink(), REPLACED).err.decode()
        self.assertEqual(self.copied(), [1, 2])
        self.truncate_as_told(message)
        self.catch_up(self.sink())
        self.assertEqual(self.copied(), [2, 3, 4, 5])
        self.assertIn("start one with 'pessoa connect run FILE'", self.ok("connect", "status", "copy").out.decode())

    def test_a_sink_goes_on_with_the_former_rows_once_they_are_acknowledged(self):
        self.fill(1)
        self.catch_up(self.sink())
        self.fails(1, "nothing to acknowledge", "connect", "acknowledge", self.config(self.sink()), "copy")
        self.replace(2)
        self.run_as_told("acknowledge", self.is_blocked(self.sink(), REPLACED).err.decode())
        self.catch_up(self.sink())
        self.assertEqual((self.copied(), self.warnings()), ([1, 2], []))

    def test_a_sink_that_has_stored_no_id_blocks_too_and_can_be_acknowledged(self):
        self.fill(1)
        self.catch_up(self.sink())
        self.pretend_earlier_release()
        self.replace(2)
        message = self.is_blocked(self.sink(), REPLACED).err.decode()
        self.assertEqual(self.copied(), [1])
        self.run_as_told("acknowledge", message)
        self.assertNotIn("warning", self.catch_up(self.sink()))
        self.assertEqual((self.copied(), self.warnings()), ([1, 2], []))

    @long_test
    def test_a_sink_that_has_stored_no_id_goes_on_with_an_unchanged_topic_and_with_an_emptied_table(self):
        self.fill(1)
        self.catch_up(self.sink())
        self.pretend_earlier_release()
        self.assertNotIn("warning", self.catch_up(self.sink()))
        self.put_records("connect.copy", ("position/input/shop.t", None))
        self.replace(2)
        self.truncate_as_told(self.is_blocked(self.sink(), REPLACED).err.decode())
        self.catch_up(self.sink())
        self.assertEqual((self.copied(), self.warnings()), ([2], []))

    @long_test
    def test_a_table_that_two_topics_share_is_filled_again_from_both(self):
        sink = self.sink(topics=["shop.t", "other"])
        self.fill(1)
        self.fill(7, topic="other")
        self.catch_up(sink)
        self.replace(2)
        message = self.is_blocked(sink, REPLACED).err.decode()
        self.truncate_as_told(message)
        self.run_as_told("reset", message)
        self.catch_up(sink)
        self.assertEqual(self.copied(), [2, 7])

    @long_test
    def test_a_sink_that_appends_and_the_sink_of_a_stream_go_on(self):
        self.sql("CREATE TABLE log (id int, v int)")
        sinks = {"sink.log": self.sink(table="log", select='* FROM changes("shop.t")')["sink.copy"], **self.sink(topics=["events"])}
        self.fill(1)
        self.put(1, topic="events")
        self.catch_up(sinks)
        self.replace(2)
        self.ok("topic", "delete", "events", "--yes")
        self.put(2, topic="events")
        self.assertNotIn("warning", self.catch_up(sinks))
        self.assertEqual((self.sql("SELECT id FROM log ORDER BY id"), self.copied()), (["1", "2"], [1, 2]))

    def test_a_sink_that_cannot_see_its_destination_blocks_until_it_is_reset(self):
        server = LocalServer(self.addCleanup, lambda _: (204, ""), None)
        sink = {"sink.copy": {"type": "http", "topics": ["shop.t"], "url": server.url}}
        self.fill(1)
        self.catch_up(sink)
        self.replace(2)
        said = self.check_finds(sink, "the destination may have rows of the former topic").err.decode()
        self.assertEqual(len(server.requests), 1)
        self.run_as_told("reset", said)
        self.catch_up(sink)
        self.assertEqual(len(server.requests), 2)

    def test_a_warning_that_an_earlier_release_has_stored_blocks_until_it_is_acknowledged(self):
        self.fill(1)
        self.catch_up(self.sink())
        self.put_records("connect.copy", ("position/replaced/shop.t", "it may have former rows"))
        self.assertRegex(" ".join(self.run_command("status").out.decode().split()), "connector copy may have a wrong copy")
        self.run_as_told("acknowledge", self.check_finds(self.sink(), "may have rows of the former topic").err.decode())
        self.catch_up(self.sink())
        self.assertEqual(self.warnings(), [])

    @long_test
    def test_the_total_of_a_changed_query_is_not_doubled_by_running_workers(self):
        self.sql("CREATE TABLE totals (land text PRIMARY KEY, total int)")
        self.ok("topic", "create", "orders", "-c", "cleanup.policy=compact")
        self.put_records("orders", *((str(n), json.dumps({"land": f"l{n % 8}", "amount": 5})) for n in range(16)))

        def query(land):
            self.ok("topic", "create", "totals", "-p", "4", "-c", "cleanup.policy=compact")
            return self.spawn([BINARY, "sql", f"INSERT INTO totals SELECT {land} AS land, sum(amount) AS total FROM orders GROUP BY 1"])

        def await_totals(first):
            self.until(lambda: self.sql("SELECT min(land), count(*), sum(total) FROM totals") == [f"{first}|8|80"], "the totals")

        running = query("land")
        file = self.config(self.sink(topics=["totals"], table="totals"))
        self.worker(file)
        self.worker(file)
        await_totals("l0")
        running.stop()
        self.assertIn(b"sink copy reads topic totals", self.ok("streams", "reset", "sql-totals", "--yes").err)
        self.ok("topic", "delete", "totals", "--yes")
        query("upper(land)")

        def remedies():
            return [task["lastError"]["remedy"] for task in self.tasks("copy") if task["state"] == "blocked"
                    and "former topic" in task["lastError"]["message"]]

        self.until(lambda: len(remedies()) == 4, "all tasks are blocked")
        await_totals("l0")
        self.truncate_as_told(remedies()[0])
        await_totals("L0")


if __name__ == "__main__":
    unittest.main()
