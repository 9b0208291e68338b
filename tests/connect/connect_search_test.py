"""The Elasticsearch sink, on a stand-in, or on a real server (scripts/interop connect_search)."""
import json
import os
import re
import unittest

from connect_servers import DIRECT, Search
from connect_world import ConnectWorld
from search_stand_in import Refusal, SearchStandIn
from tier import long_test

IS_REAL = "PESSOA_SEARCH_ZIP" in os.environ


class SearchWorld(ConnectWorld):
    def setUp(self):
        super().setUp()
        self.index = self.id().split(".")[-1].replace("_", ".", 1)

    def sink(self, **more):
        return {"sink.search": {"type": "elasticsearch", "topics": ["orders"], "url": self.server.url, "index": self.index, **more}}

    def ask(self, method, path, body=None):
        status, answer = self.server.request(method, path, body)
        self.assertEqual(status, 200, path)
        return answer

    def put_document(self, name, document, **action):
        lines = [{"index": {"_index": self.index, "_id": name, **action}}, document]
        self.assertLess(self.ask("POST", "_bulk", lines)["items"][0]["index"]["status"], 300)

    def meta(self):
        return self.ask("GET", f"{self.index}/_mapping")[self.index]["mappings"].get("_meta", {})

    def numbers(self):
        return sorted(document["n"] for document in self.server.documents(self.index).values())

    def topic_id(self):
        return self.ok("topic", "describe", "orders", "--output", "json").json()["id"]

    def recreate_topic(self):
        self.ok("topic", "delete", "orders", "--yes")
        self.ok("topic", "create", "orders")

    def begin_topic_at_offset_1(self):
        self.produce("orders", ["expires"])
        self.ok("topic", "alter", "orders", "-c", "retention.ms=1")
        self.until(lambda: not self.values("orders"), "retention deletes the record")
        self.ok("topic", "alter", "orders", "-c", "retention.ms=-1")

    def run_earlier_release(self, *records):
        """Leaves what the previous release left: committed offsets, ids without the topic's id, and a claim only for keys."""
        self.put_records("orders", *({"partition": 0, "key": key, "value": json.dumps(document)} for key, document in records))
        for offset, (key, document) in enumerate(records):
            self.put_document(key or f"orders-0-{offset}", document, version_type="external", version=offset)
        if any(key for key, _ in records):
            self.ask("PUT", f"{self.index}/_mapping", {"_meta": {"pessoa": {"topic": "orders", "id": self.topic_id(), "partitions": 1}}})
        self.catch_up({"sink.search": {**self.sink()["sink.search"], "index": self.index + "-unused", "select": "* WHERE false"}})


class OnAnyServer(SearchWorld):
    @classmethod
    def setUpClass(cls):
        cls.server = (Search if IS_REAL else SearchStandIn)(cls.addClassCleanup)

    def test_repeats_have_no_effect(self):
        odd = 'a"}}\n{"delete":{"_id":"b'
        self.put_records("orders", ("a", '{"n":1}'), ("b", '{\r\n"n":2}'), (odd, '{"n":3}'), ("a", None), ("never", None),
                         (None, '{"n":4}'))
        expected = {"b": {"n": 2}, odd: {"n": 3}, f"orders-{self.topic_id()}-0-5": {"n": 4}}
        self.assertIn("will be created", self.ok("connect", "check", self.config(self.sink())).out.decode())
        self.assertEqual(self.server.request("GET", self.index)[0], 404)
        self.catch_up(self.sink())
        self.assertEqual(self.server.documents(self.index), expected)
        self.ok("connect", "reset", self.config(self.sink()), "search", "--yes")
        self.catch_up(self.sink(select="* FROM changes(orders) WHERE n = 1"))
        self.assertEqual(self.server.documents(self.index), expected)

    def test_bad_records_become_dead_letters(self):
        bad = [("text", '{"n":"not a number"}'), ("list", "[1]"), ("x" * 513, "{}"), ("", "{}"), ("broken", "{"), ("id", '{"_id":"x"}')]
        self.put_records("orders", ("first", '{"n":1}'), *bad, ("last", '{"n":2}'))
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assertEqual(set(self.server.documents(self.index)), {"first", "last"})
        self.assertCountEqual([(each["key"], each["value"]) for each in self.records("connect.search.dead")], bad)

    @long_test
    def test_request_above_the_servers_limit_is_halved(self):
        self.put_records("orders", *((str(n), json.dumps({"text": "word " * 180_000})) for n in range(12)))
        self.catch_up(self.sink())
        self.assertEqual(len(self.server.documents(self.index)), 12)

    @long_test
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
        self.check_finds(self.sink(), "offsets do not compare")

    @long_test
    def test_document_that_breaks_a_limit_is_bad_also_in_a_batch_of_its_own(self):
        self.ask("PUT", self.index, {"mappings": {"properties": {"word": {"type": "keyword"}}}})
        bad = ['{"a":[1,"x"]}', json.dumps({"word": "x" * 33_000}), json.dumps({f"f{n}": n for n in range(1100)}), '{"b":[{"c":1},1]}',
               '{"twice":1,"twice":2}', '{"_source":1}', '{"":1}']
        self.produce("orders", bad)
        self.assertIn("0 records written", self.catch_up(self.sink(on_bad_record="dead-letter")))
        self.assertEqual(self.values("connect.search.dead"), bad)

    def test_stopped_sink_takes_up_a_changed_mapping(self):
        self.ask("PUT", self.index, {"mappings": {"dynamic": "strict", "properties": {"n": {"type": "long"}}}})
        self.produce("orders", [{"n": 0}, {"n": 1}, {"n": 2, "new": 1}, {"n": 3}])
        worker = self.worker(self.config(self.sink()))
        self.await_state("search", "blocked")
        self.assertRegex(worker.log(), "bad record at topic orders, partition 0, offset 2: .*strict")
        self.assertEqual(self.tasks("search")[0]["lag"], 2)
        self.ask("PUT", f"{self.index}/_mapping", {"properties": {"new": {"type": "long"}}})
        self.until(lambda: self.numbers() == [0, 1, 2, 3], "the document arrives")

    def test_records_without_keys_of_a_recreated_topic_are_all_indexed(self):
        self.produce("orders", [{"n": 0}, {"n": 1}])
        self.catch_up(self.sink())
        self.recreate_topic()
        self.produce("orders", [{"n": 2}, {"n": 3}, {"n": 4}])
        self.catch_up(self.sink())
        self.assertEqual(self.numbers(), [0, 1, 2, 3, 4])

    def test_index_that_was_filled_by_other_means_takes_no_keys(self):
        self.put_document("a", {"n": -1})
        self.begin_topic_at_offset_1()
        self.put_records("orders", ("a", '{"n":1}'))
        self.check_finds(self.sink(on_bad_record="skip"), "has documents that the sink has not written")
        self.is_blocked(self.sink(), "has documents that the sink has not written")
        self.ok("connect", "check", self.config(self.sink(select="*, NULL AS _key")))
        self.catch_up(self.sink(select="*, NULL AS _key"))
        self.assertEqual(self.numbers(), [-1, 1])

    @long_test
    def test_new_sink_on_a_topic_with_expired_records_creates_its_index(self):
        self.begin_topic_at_offset_1()
        self.produce("orders", [{"n": 1}])
        self.ok("connect", "check", self.config(self.sink()))
        self.catch_up(self.sink())
        self.assertEqual(list(self.server.documents(self.index)), [f"orders-{self.topic_id()}-0-1"])

    def test_alias_takes_records_without_keys_through_a_rollover_and_none_with_keys(self):
        self.ask("PUT", self.index + "-1", {"aliases": {self.index: {}}})
        self.produce("orders", [{"n": 0}])
        self.catch_up(self.sink())
        self.ask("PUT", self.index + "-2", {"aliases": {self.index: {"is_write_index": True}}})
        self.produce("orders", [{"n": 1}])
        self.assertNotIn("warning", self.catch_up(self.sink()))
        self.assertEqual(list(self.server.documents(self.index + "-2")), [f"orders-{self.topic_id()}-0-1"])
        self.ok("connect", "reset", self.config(self.sink()), "search", "--yes")
        self.put_records("orders", ("a", '{"n":2}'))
        self.check_finds(self.sink(), "is an alias")

    def test_deleted_index_blocks_until_the_loss_is_accepted(self):
        self.put_records("orders", ("a", '{"n":0}'))
        worker = self.worker(self.config(self.sink(on_bad_record="skip")))
        self.until(lambda: [task["lag"] for task in self.tasks("search")] == [0], "the document arrives")
        self.ask("DELETE", self.index)
        self.put_records("orders", ("b", '{"n":1}'))
        self.await_state("search", "blocked")
        self.assertIn("does not exist, but the sink", self.run_command("connect", "check", self.config(self.sink())).out.decode())
        self.ask("PUT", self.index, {})
        self.until(lambda: "is new, but the sink" in worker.log(), "an empty index is refused too")
        self.assertEqual(self.numbers(), [])
        self.ask("PUT", f"{self.index}/_mapping", json.loads(re.search(r'\{"_meta".*?\}\}', worker.log())[0]))
        self.until(lambda: self.numbers() == [1], "the next document arrives")

    def test_faults_of_the_index_skip_no_record(self):
        self.ask("PUT", self.index, {})
        self.put_records("orders", ("a", '{"n":0}'))
        for setting, value, remedy in (("blocks.write", True, "remove the block"), ("blocks.read_only", True, "remove the block"),
                                       ("blocks.read_only_allow_delete", True, "free disk space"),
                                       ("default_pipeline", "absent", "create the ingest pipeline")):
            self.ask("PUT", f"{self.index}/_settings", {f"index.{setting}": value})
            self.check_finds(self.sink(on_bad_record="skip"), remedy)
            self.ask("PUT", f"{self.index}/_settings", {f"index.{setting}": None})
        self.catch_up(self.sink())
        self.assertEqual(self.numbers(), [0])

    @long_test
    def test_destinations_that_cannot_work_are_named(self):
        self.produce("orders", [{"@timestamp": 1}])
        self.ask("PUT", "_index_template/streams", {"index_patterns": ["stream-*"], "data_stream": {}})
        self.ask("POST", "_bulk", [{"create": {"_index": "stream-a"}}, {"@timestamp": 1}])
        self.ask("PUT", "routed", {"mappings": {"_routing": {"required": True}}, "aliases": {"both": {}}})
        self.ask("PUT", "other", {"aliases": {"both": {}}})
        for index, words in {"stream-a": "is a data stream", "routed": "does not require routing", "both": "has no write index"}.items():
            self.check_finds(self.sink(index=index, on_bad_record="skip"), words)
        self.is_blocked(self.sink(index="stream-b"), "a data stream takes no versioned documents")

    def test_check_lists_all_problems_and_changes_nothing(self):
        self.put_document("a", {"n": 0})
        self.ask("PUT", f"{self.index}/_settings", {"index.default_pipeline": "absent", "index.blocks.write": True})
        for topic in ("orders", "more"):
            self.ok("topic", "create", topic, "-c", "cleanup.policy=compact")
        checked = self.run_command("connect", "check", self.config(self.sink(topics=["orders", "more"]))).out.decode()
        for words in ("index.blocks.write", "which does not exist", "has not written", "topics orders and more have keys"):
            self.assertEqual(checked.count(words), 1, checked)
        self.assertEqual(self.meta(), {})

    def test_conflicts_are_counted_and_warned_of_once(self):
        self.put_records("orders", ("a", '{"n":0}'))
        self.catch_up(self.sink())
        self.put_document("a", {"n": -1}, version_type="external", version=100)
        worker = self.worker(self.config(self.sink(on_bad_record="skip")), "--http-listen", "127.0.0.1:0")
        self.until(lambda: "has 1 task" in worker.log(), "it starts")
        url = re.search(r"metrics at (\S+)", worker.log())[1]
        for count in (1, 2):
            self.put_records("orders", ("a", '{"n":1}'), (f"good {count}", '{"n":2}'), ("bad", '{"n":"text"}'))
            wanted = [f'pessoa_connect_{name}_total{{connector="search"}} {count}\n' for name in ("conflicts", "bad_records")]
            self.until(lambda wanted=wanted: all(map(DIRECT.open(url, timeout=30).read().decode().count, wanted)), "the metrics")
        self.assertEqual(worker.log().count("equal or higher version"), 1)

    def test_earlier_release_keeps_its_ids_until_the_topic_is_recreated(self):
        self.ok("topic", "create", "orders", "-p", "3")
        self.run_earlier_release((None, {"n": 0}))
        self.put_records("orders", *({"partition": partition, "value": '{"n":1}'} for partition in range(3)))
        self.catch_up(self.sink())
        self.ok("connect", "reset", self.config(self.sink()), "search", "--yes")
        self.catch_up(self.sink())
        self.assertEqual(set(self.server.documents(self.index)), {"orders-0-0", "orders-0-1", "orders-1-0", "orders-2-0"})
        self.recreate_topic()
        self.put_records("orders", (None, '{"n":2}'), ("key", '{"n":3}'))
        self.catch_up(self.sink())
        self.assertEqual(self.numbers(), [0, 1, 1, 1, 2, 3])

    @long_test
    def test_earlier_release_may_share_its_index_with_a_topic_without_records(self):
        self.run_earlier_release((None, {"n": 0}))
        self.ok("topic", "create", "idle")
        self.ok("connect", "check", self.config(self.sink(topics=["orders", "idle"])))

    @long_test
    def test_earlier_release_keeps_its_claim_also_through_an_alias_until_that_rolls_over(self):
        self.ask("PUT", self.index, {"aliases": {self.index + "-alias": {}}})
        self.run_earlier_release(("a", {"n": 0}), ("b", {"n": 1}))
        claim = self.meta()["pessoa"]
        sink = self.sink(index=self.index + "-alias")
        self.put_records("orders", ("a", None), (None, '{"n":2}'))
        self.ok("connect", "check", self.config(sink))
        self.catch_up(sink)
        self.assertEqual((set(self.server.documents(self.index)), self.meta()["pessoa"]), ({"b", "orders-0-3"}, claim))
        self.ask("PUT", self.index + "-2", {"aliases": {self.index + "-alias": {"is_write_index": True}}})
        self.put_records("orders", ("b", None))
        self.check_finds(sink, "is an alias")

    def test_a_restore_blocks_also_records_without_keys(self):
        self.produce("orders", [{"n": 0}])
        self.back_up()
        self.produce("orders", [{"n": 1}])
        self.catch_up(self.sink())
        self.restore_elsewhere()
        self.check_finds(self.sink(), "from before its restore, and may be ahead of it")
        self.ok("connect", "reset", self.config(self.sink()), "search", "--yes")
        self.catch_up(self.sink(index=self.index + "-2"))
        self.assertEqual(list(self.server.documents(self.index + "-2").values()), [{"n": 0}])

    def test_an_index_with_keys_remembers_deletions_for_an_hour_unless_it_has_its_own_time(self):
        self.put_records("orders", ("a", '{"n":0}'))
        self.ask("PUT", self.index + "-own", {"settings": {"index.gc_deletes": "5m"}})
        for name, wanted in (self.index, "1h"), (self.index + "-own", "5m"):
            self.catch_up({f"sink.for-{wanted}": self.sink(index=name)["sink.search"]})
            self.assertEqual(self.ask("GET", name)[name]["settings"]["index"].get("gc_deletes"), wanted)

    def test_a_computed_id_needs_one_partition_or_a_key_of_one_member(self):
        self.ok("topic", "create", "orders", "-p", "2")
        self.put_records("orders", ('{"id":7}', '{"n":0}'))
        for settings in {"select": "*, n AS _key"}, {"select": "*, _key.id AS _key"}:
            self.check_finds(self.sink(**settings), "may be the same in two of them")
        self.ok("topic", "columns", "orders", "--set", "-", stdin=b'{"columns": [], "open": true, "key": [{"name": "id"}]}')
        self.catch_up(self.sink(select="*, _key.id AS _key"))
        self.assertEqual(self.server.documents(self.index), {"7": {"n": 0}})

    @long_test
    def test_after_a_restore_no_document_is_dropped_for_its_id_or_version(self):
        self.put_records("orders", ("key", '{"n":0}'))
        self.catch_up(self.sink())
        self.back_up()
        self.produce("orders", [{"n": 1}])
        self.catch_up(self.sink())
        self.restore_elsewhere()
        self.put_records("orders", (None, '{"n":2}'), ("key", '{"n":3}'))
        self.check_finds(self.sink(), "from before its restore, and may be ahead of it")
        self.ask("PUT", f"{self.index}/_mapping", {"_meta": {"pessoa_sink": self.meta()["pessoa_sink"]}})
        self.catch_up(self.sink())
        self.assertEqual(self.numbers(), [1, 2, 3])


@unittest.skipIf(IS_REAL, "the real servers have neither ingest processors nor users, and cannot be made to fail")
class WithFaults(SearchWorld):
    def setUp(self):
        super().setUp()
        self.server = SearchStandIn(self.addCleanup)

    def use_pipeline(self, pipeline):
        self.server.pipelines["own"] = pipeline
        self.ask("PUT", self.index, {"settings": {"index.default_pipeline": "own"}})

    def bulk_requests(self):
        return [request.body for request in self.server.requests if request.path.startswith("/_bulk")]

    def test_pipeline_that_changes_the_id_blocks(self):
        self.use_pipeline(lambda action, document: action.update(_id="other") or document)
        self.put_records("orders", ("a", '{"n":0}'))
        self.is_blocked(self.sink(), "was stored under the id .other.")

    def test_pipeline_that_drops_or_fails_does_not_count_as_written(self):
        failures = {2: Refusal(500, "fail_processor", "no"), 3: Refusal(400, "illegal_argument", "Provided Grok expressions do not match")}

        def pipeline(_, document):
            if document["n"] in failures:
                raise failures[document["n"]]
            return None if document["n"] == 1 else document

        self.use_pipeline(pipeline)
        self.produce("orders", [{"n": n} for n in range(4)])
        said = self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assertRegex(said, r"(?s)drops documents.*1 records written, 1 filtered out, 2 bad")
        self.assertEqual((self.numbers(), len(self.bulk_requests())), ([0], 1))

    def test_pipeline_that_chooses_another_index_blocks_keys(self):
        self.use_pipeline(lambda action, document: action.update(_index="elsewhere") or document)
        self.put_records("orders", ("a", "{}"), ("a", None))
        for _ in range(2):
            self.is_blocked(self.sink(), "was stored in elsewhere")

    @long_test
    def test_refused_record_is_not_resent_while_the_index_is_unchanged(self):
        self.produce("orders", [{"_id": 1}])
        self.worker(self.config(self.sink()))
        self.until(lambda: sum(request.path == f"/{self.index}" for request in self.server.requests if request.method == "GET") >= 3,
                   "it has looked for a change")
        self.assertEqual(len(self.bulk_requests()), 2)

    def test_items_are_retried_after_429_503_and_a_broken_body(self):
        def items(*statuses):
            return 200, json.dumps({"items": [{"index": {"status": status}} for status in statuses]})

        script = [items(201, 429), (200, '{"items":[{"ind'), items(503)]
        self.server.fault = lambda request: request.path.startswith("/_bulk") and script and script.pop(0)
        self.produce("orders", [{"n": 1}, {"n": 2}])
        self.assertIn("2 records written", self.catch_up(self.sink(on_bad_record="skip")))
        self.assertEqual((self.numbers(), len(self.bulk_requests())), ([1, 2], 4))

    def test_document_that_fails_the_whole_request_is_found(self):
        unparsed = 400, json.dumps(Refusal(400, "x_content_parse", "Duplicate field").answer)
        self.server.fault = lambda request: (b'"n": 3' in request.body and unparsed) or (b'"n": 5' in request.body and (413, ""))
        self.produce("orders", [{"n": n} for n in range(8)])
        self.catch_up(self.sink(on_bad_record="skip"))
        self.assertEqual(self.numbers(), [0, 1, 2, 4, 6, 7])

    @long_test
    def test_unknown_refusal_blames_the_document_only_if_another_is_stored(self):
        unknown = {"index": Refusal(400, "illegal_argument", "something new").answer}
        script = [[unknown, unknown], [unknown, {"index": {"status": 201}}]]
        self.server.fault = lambda request: request.path.startswith("/_bulk") and (200, json.dumps({"items": script[0]}))
        self.produce("orders", [{"n": 0}, {"n": 1}])
        self.is_blocked(self.sink(on_bad_record="skip"), "something new")
        script.pop(0)
        self.assertIn("1 records written, 0 filtered out, 1 bad", self.catch_up(self.sink(on_bad_record="skip")))

    def test_a_sink_that_may_only_write_blocks_until_it_has_its_rights(self):
        self.run_earlier_release((None, {"n": 0}))
        denied = 403, json.dumps(Refusal(403, "security", "no permissions").answer)
        self.server.fault = lambda request: not request.path.startswith("/_bulk") and denied
        self.produce("orders", [{"n": 1}])
        self.check_finds(self.sink(), "no permissions")
        self.server.fault = None
        self.catch_up(self.sink())
        self.assertEqual(set(self.server.indexes[self.index].documents), {"orders-0-0", "orders-0-1"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
