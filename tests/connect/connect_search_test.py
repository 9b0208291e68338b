"""The Elasticsearch sink, on a real server (scripts/interop connect_search)."""
import json
import unittest

from connect_servers import Search
from connect_world import ConnectWorld


class OnSearch(ConnectWorld):
    @classmethod
    def setUpClass(cls):
        cls.server = Search(cls.addClassCleanup)

    def setUp(self):
        super().setUp()
        self.index = self.id().split(".")[-1]

    def sink(self, **more):
        return {"sink.search": {"type": "elasticsearch", "topics": ["orders"], "url": self.server.url, "index": self.index, **more}}

    def test_repeats_have_no_effect(self):
        odd = 'a"}}\n{"delete":{"_id":"b'
        self.put_records("orders", ("a", '{"n":1}'), ("b", '{\r\n"n":2}'), (odd, '{"n":3}'), ("a", None), ("never", None),
                         (None, '{"n":4}'))
        expected = {"b": {"n": 2}, odd: {"n": 3}, "orders-0-5": {"n": 4}}
        self.assertIn("will be created", self.ok("connect", "check", self.config(self.sink())).out.decode())
        self.catch_up(self.sink())
        self.assertEqual(self.server.documents(self.index), expected)
        self.ok("connect", "reset", self.config(self.sink()), "search", "--yes")
        self.catch_up(self.sink(where="value->>'n' = 1", key="CASE WHEN value IS NULL THEN 'other' ELSE key END"))
        self.assertEqual(self.server.documents(self.index), expected)

    def test_bad_records_become_dead_letters(self):
        bad = [("text", '{"n":"not a number"}'), ("list", "[1]"), ("x" * 513, "{}"), ("", "{}"), ("broken", "{"), ("id", '{"_id":"x"}')]
        self.put_records("orders", ("first", '{"n":1}'), *bad, ("last", '{"n":2}'))
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assertEqual(set(self.server.documents(self.index)), {"first", "last"})
        self.assertCountEqual([(each["key"], each["value"]) for each in self.records("connect.search.dead")], bad)

    def test_request_above_the_servers_limit_is_halved(self):
        self.put_records("orders", *((str(n), json.dumps({"text": "word " * 180_000})) for n in range(12)))
        self.catch_up(self.sink())
        self.assertEqual(len(self.server.documents(self.index)), 12)

    def test_closed_index_blocks_until_it_is_opened(self):
        self.server.request("PUT", self.index, {"mappings": {"_meta": {"owner": "shop"}}})
        self.put_records("orders", ("a", "{}"))
        self.catch_up(self.sink())
        self.assertEqual(self.server.request("GET", f"{self.index}/_mapping")[1][self.index]["mappings"]["_meta"]["owner"], "shop")
        self.server.request("POST", f"{self.index}/_close")
        self.put_records("orders", ("b", "{}"))
        self.worker(self.config(self.sink(on_bad_record="skip")))
        self.await_state("search", "blocked")
        self.server.request("POST", f"{self.index}/_open")
        self.until(lambda: len(self.server.documents(self.index)) == 2, "the document arrives")

    def test_more_partitions_block_a_keyed_index(self):
        self.put_records("orders", ("a", "{}"))
        self.catch_up(self.sink())
        self.ok("topic", "alter", "orders", "--partitions", "2")
        self.put_records("orders", ("a", "{}"))
        self.is_blocked(self.sink(), "offsets do not compare")


if __name__ == "__main__":
    unittest.main()
