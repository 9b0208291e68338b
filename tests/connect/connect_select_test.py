"""The setting `select`: Pessoa's SQL in sinks and sources."""
import json
import re
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from local_server import LocalServer
from search_stand_in import SearchStandIn
from tier import long_test


class Select(CaptureWorld):
    def put(self, *rows, topic="shop.t"):
        """A number is the id of a row to delete."""
        self.put_records(topic, *((json.dumps({"id": row}), None) if isinstance(row, int) else
                                  (json.dumps({"id": row["id"]}), json.dumps(row)) for row in rows))

    def create_table_topic(self):
        self.ok("topic", "create", "shop.t", "-p", "1", "-c", "cleanup.policy=compact")

    def copied(self):
        return self.sql("SELECT id, v FROM copy ORDER BY id")

    def hook(self, select, **more):
        """Returns the sink, and a function that gives the key and the body of each request."""
        server = LocalServer(self.addCleanup, lambda _: (204, ""), None)
        return ({"sink.hook": {"type": "http", "topics": ["shop.t"], "url": server.url, "select": select, **more}},
                lambda: [(each.headers["Pessoa-Key"], each.body.decode()) for each in server.requests])

    def test_a_row_that_stops_matching_is_deleted(self):
        self.create_table_topic()
        self.put(*({"id": n, "amount": "9", "state": "open"} for n in (1, 2, 3)), {"id": 4, "amount": "9", "state": "paid"})
        sink = self.sink(select="id, amount::int * 2 AS v WHERE state = 'open'")
        shown = self.ok("connect", "check", self.config(sink)).out.decode()
        self.assertIn("select passes 3 of the first 4 records", shown)
        self.assertIn('and the value {"id":1,"v":18}', shown)
        self.assertNotIn("warning", self.catch_up(sink))
        self.assertEqual(self.copied(), ["1|18", "2|18", "3|18"])
        self.put({"id": 1, "amount": "9", "state": "paid"}, 2, {"id": 4, "amount": "10", "state": "open"})
        self.catch_up(sink)
        self.assertEqual(self.copied(), ["3|18", "4|20"])

    def describe(self, **labels):
        columns = [{"name": "id", "type": "integer"}, *({"name": name, "type": "enum", "labels": each} for name, each in labels.items())]
        self.ok("topic", "columns", "shop.t", "--set", "-", stdin=json.dumps({"columns": columns}).encode())

    def test_a_sink_follows_the_description_of_its_topic(self):
        self.create_table_topic()
        self.describe(p=["low", "medium", "high"])
        self.put({"id": 1, "p": "low"}, {"id": 2, "p": "high"})
        self.check_finds(self.sink(select="id, 0 AS v WHERE p > 'mid'"), "mid. is no label of p")
        sink = self.sink(select="id, 0 AS v WHERE p >= 'medium'")
        self.assertIn('the value {"id":2,"v":0}', self.ok("connect", "check", self.config(sink)).out.decode())
        worker = self.worker(self.config(sink))
        self.until(lambda: self.copied() == ["2|0"], "the row with high is copied")
        self.describe(p=["low", "medium", "high", "burning"])
        self.put({"id": 3, "p": "burning"})
        self.until(lambda: self.copied() == ["2|0", "3|0"], "the row with the added label is copied")

        self.describe(rank=["low", "medium", "high", "burning"])
        self.put({"id": 2, "rank": "high"}, {"id": 4, "rank": "high"})
        self.await_state("copy", "blocked")
        self.assertRegex(worker.log(), "select reads p, which topic shop.t no longer has.*coalesce")
        self.assertEqual(self.copied(), ["2|0", "3|0"])
        worker.process.terminate()
        worker.process.wait()
        self.catch_up(self.sink(select="id, 0 AS v WHERE coalesce(rank, p) >= 'medium'"))
        self.assertEqual(self.copied(), ["2|0", "3|0", "4|0"])

    def test_a_source_filters_by_the_types_of_its_table(self):
        self.sql("CREATE TYPE priority AS ENUM ('low', 'medium', 'high'); ALTER TABLE t ADD p priority;"
                 "INSERT INTO t VALUES (1, 0, 'low'), (2, 0, 'high')")
        self.is_blocked(self.source(select="* WHERE p > 'mid'"), "mid. is no label of p")
        self.worker(self.config(self.source(select="* WHERE p >= 'medium'")))
        self.until(lambda: self.run_command("topic", "describe", "shop.t").status == 0, "the topic is created")
        self.until(lambda: self.ids() == [2], "the row with high is captured")
        self.sql("ALTER TYPE priority ADD VALUE 'burning'")
        self.sql("INSERT INTO t VALUES (3, 0, 'burning')")
        self.until(lambda: self.ids() == [2, 3], "the row with the added label is captured")

    def test_a_misspelt_name_blocks_before_anything_is_written(self):
        self.create_table_topic()
        self.put({"id": 1, "amount": 5})
        message = self.check_finds(self.sink(select="id, amuont AS v"), "select reads amuont, .* but some have amount").err.decode()
        self.assertEqual(self.copied(), [])
        self.catch_up(self.sink(select="id, " + re.search(r"write (\w+);", message)[1] + " AS v"))
        self.assertEqual(self.copied(), ["1|5"])

    def test_statements_that_do_not_fit_a_connector_are_refused_with_a_remedy(self):
        query = ".*\n  let a continuous query"
        for select, pattern in (("count(*) AS n", "(?s)cannot aggregate" + query),
                                ("SELECT a.id FROM shop.t a JOIN u ON u.id = a.id", "(?s)cannot join" + query),
                                ("DISTINCT id", "(?s)DISTINCT" + query),
                                ("id WHERE id IN (SELECT 1)", "(?s)cannot have a subquery.*with pessoa sql"),
                                ("id ORDER BY id", "never ends"),
                                ("INSERT INTO a SELECT * FROM shop.t", "no INSERT"),
                                ("WHERE id > 1", r"begin with \*"),
                                ("id + 1", "has no name"),
                                ("id AS _key", "needs one value"),
                                ("*, v + 1 AS v", r"(?s)\* has the field v too.*list the fields"),
                                ("*, *", "two stars"),
                                ("id, v AS _value", "whole value"),
                                ("* WHERE id\u00a0> 1", "column 11: .*no-break space"),
                                ("* FROM shop.u", "not in topics"),
                                (["* FROM shop.t", "*"], "each needs FROM")):
            with self.subTest(select):
                self.fails(2, pattern, "connect", "check", self.config(self.sink(select=select)))
        for sections, pattern in ((self.sink(select="*", where="1"), "where is replaced by SQL"),
                                  (self.source(key="key"), "key is replaced by SQL"),
                                  (self.source(value="value"), "value is replaced by SQL"),
                                  (self.sink(delete_unmatched=True), "delete_unmatched is replaced by SQL"),
                                  (self.sink(select="* FROM shop.t", topics=["shop.t", "u"]), "no statement for topic u"),
                                  (self.sink(select="id", source="shop"), r"can only have \* and WHERE"),
                                  (self.sink(select="*", time_zone="Mars"), "time_zone is wrong"),
                                  (self.source(select="id, _offset"), "do not have yet")):
            with self.subTest(pattern):
                self.fails(2, pattern, "connect", "check", self.config(sections))

    def test_mistakes_of_copied_text_are_named(self):
        text = Path(self.config(self.sink(select="* WHERE value IS NULL"))).read_text()
        for broken, pattern in ((f"```toml\n{text}```\n", "code fence"),
                                (text.replace("type = ", "type\u00a0= "), "no-break space"),
                                (text.replace("type = ", "type =\u00a0"), "no-break space"),
                                (text.replace("value IS", "value\u00a0IS"), "no-break space"),
                                (text.replace('"postgres"', "“postgres”"), "straight quotes")):
            with self.subTest(pattern):
                Path(self.path("broken.toml")).write_bytes(broken.encode())
                self.fails(2, pattern, "connect", "check", self.path("broken.toml"))

    @long_test
    def test_a_name_that_a_later_record_has_or_that_is_tested_for_null_is_no_mistake(self):
        self.create_table_topic()
        self.put(*({"id": n, "amounts": "x" * 2000} for n in range(1500)))
        self.is_blocked(self.sink(select="id, amount AS v"), "some have amounts")
        sink, requests = self.hook("id FROM changes(shop.t) WHERE amount IS NULL AND id = 0")
        self.catch_up(sink)
        self.assertEqual([body for _, body in requests()], ['{"id":0}'])
        self.put({"id": 0, "amount": 5})
        self.catch_up(self.sink(select="id, amount AS v"))
        self.assertEqual(self.sql("SELECT count(*), sum(v) FROM copy"), ["1500|5"])

    def test_a_field_that_no_record_has_blocks_unless_it_is_tested_for_null(self):
        self.create_table_topic()
        self.put({"id": 1})
        self.check_finds(self.sink(select="id, discount AS v"), "discount, which no record of topic shop.t has")
        self.assertEqual(self.copied(), [])
        self.assertNotIn("warning", self.catch_up(self.sink(select="id, discount AS v WHERE discount IS NULL OR discount > 0")))
        self.assertEqual(self.copied(), ["1|"])

    def test_a_new_source_blocks_at_a_field_that_its_first_lines_lack(self):
        source = {"type": "file", "paths": self.path("lines"), "topic": "lines"}
        Path(self.path("lines")).touch()
        self.catch_up({"source.lines": {**source, "select": "id, discount"}})
        Path(self.path("lines")).write_text('{"id":1}\n')
        self.is_blocked({"source.lines": {**source, "select": "id, discount"}}, "discount, which no record for topic lines has")
        self.catch_up({"source.lines": {**source, "select": "id, coalesce(discount, NULL) AS discount"}})
        self.assertEqual(self.values("lines"), ['{"id":1,"discount":null}'])

    def test_a_field_that_a_record_has_shown_may_be_absent_until_select_changes(self):
        lines = Path(self.path("lines"))

        def both(select):
            return {"source.lines": {"type": "file", "paths": str(lines), "topic": "shop.t", "select": select}}, self.sink(select=select)

        for line in '{"id":1,"v":1}', '{"id":2}':
            with lines.open("a") as file:
                print(line, file=file)
            self.assertNotIn("warning", self.catch_up(both("id, v")[0]))
        self.catch_up(both("id, v")[1])
        self.ok("topic", "truncate", "shop.t", "--yes")
        self.put({"id": 3})
        self.ok("connect", "check", self.config(both("id, v")[1]))
        self.catch_up(both("id, v")[1])
        self.assertEqual(self.copied(), ["1|1", "2|", "3|"])
        self.put({"id": 4})
        with lines.open("a") as file:
            print('{"id":5}', file=file)
        for changed in both("id, rebate AS v"):
            self.is_blocked(changed, "select reads rebate")

    def test_a_topic_that_is_created_again_must_show_its_fields_again(self):
        sink = {"sink.out": {"type": "file", "directory": self.path("out"), "topics": ["prices"], "select": "id, price AS amount"}}
        self.produce("prices", [{"id": 1, "price": 5}])
        self.catch_up(sink)
        self.ok("topic", "delete", "prices", "--yes")
        self.produce("prices", [{"id": 2, "cost": 5}])
        self.is_blocked(sink, "select reads price")

    def test_a_filtered_stream_must_say_whether_it_deletes_rows(self):
        self.put({"id": 1, "v": 1}, {"id": 1, "v": 0})
        said = self.check_finds(self.sink(select="* WHERE v > 0"), "would leave an earlier row").err.decode()
        self.assertEqual(self.copied(), [])
        self.catch_up(self.sink(select="* " + re.search(r"(FROM changes\S+)", said)[1] + " WHERE v > 0"))
        self.assertEqual(self.copied(), ["1|1"])
        self.put({"id": 1, "v": 0})
        self.catch_up(self.sink(select="* " + re.search(r"(FROM latest\S+)", said)[1] + " WHERE v > 0"))
        self.assertEqual(self.copied(), [])
        hook, requests = self.hook("* WHERE v > 0")
        self.assertNotIn("warning", self.catch_up(hook))
        self.assertEqual(len(requests()), 1)

    def test_a_sink_that_appends_must_say_that_it_filters_versions(self):
        self.create_table_topic()
        self.put({"id": 1, "v": 1}, {"id": 1, "v": 0})
        hook, requests = self.hook("* WHERE v > 0", batch=True)
        said = self.check_finds(hook, "has stopped matching WHERE").err.decode()
        self.assertEqual(requests(), [])
        hook["sink.hook"]["select"] = "* " + re.search(r"(FROM changes\S+\))", said)[1] + " WHERE v > 0"
        self.catch_up(hook)
        self.assertEqual(len(requests()), 1)

    @long_test
    def test_a_new_key_also_names_the_deleted_documents(self):
        server = SearchStandIn(self.addCleanup)
        sink = {"type": "elasticsearch", "topics": ["shop.t"], "url": server.url, "index": "t"}
        self.create_table_topic()
        self.put({"id": 1, "v": 1}, {"id": 2, "v": 1}, {"id": 3, "v": 1}, {"id": 2, "v": 0}, 3)
        message = self.check_finds({"sink.search": {**sink, "select": "v, id AS _key"}}, "from more than _key").err.decode()
        self.catch_up({"sink.search": {**sink, "select": "v, " + re.search("as in (.* AS _key)", message)[1] + " WHERE v > 0"}})
        self.assertEqual(server.documents("t"), {"1": {"v": 1}})
        self.catch_up({"sink.events": {**sink, "index": "events", "select": "*, NULL AS _key"}})
        self.assertEqual(len(server.documents("events")), 4)

    @long_test
    def test_changes_leave_out_deletions_and_bad_records_are_set_aside(self):
        self.create_table_topic()
        self.put({"id": 1, "v": 9, "at": "2026-07-01 00:30"}, {"id": 1, "v": 0}, 1, {"id": 2, "v": "n/a"})
        sink, requests = self.hook("SELECT extract(epoch FROM at::timestamptz)::bigint % 86400 AS _value, v AS _key "
                                   "FROM changes(shop.t) WHERE v > 5;", on_bad_record="dead-letter", time_zone="Europe/Lisbon")
        self.catch_up(sink)
        self.assertEqual(requests(), [("9", str(23 * 3600 + 1800))])
        (letter,) = self.records("connect.hook.dead")
        self.assertIn("'n/a' is not a number", letter["headers"]["pessoa.reason"])

    @long_test
    def test_a_source_filters_a_table_that_a_sink_still_creates(self):
        self.sql("INSERT INTO t VALUES (1, 1), (2, 1), (3, 0)")
        both = {**self.source(select="* WHERE v > 0 AND header('op') IS NOT NULL"), **self.sink(table="made", source="shop", create=True)}
        self.catch_up(both)
        self.assertEqual(self.sql("SELECT id FROM made ORDER BY id"), ["1", "2"])
        self.sql("UPDATE t SET v = 1 - v WHERE id IN (1, 3)")
        self.await_free_slot()
        self.catch_up(both)
        self.assertEqual(self.sql("SELECT id FROM made ORDER BY id"), ["2", "3"])

    @long_test
    def test_a_source_has_a_statement_for_each_table_and_checks_its_names(self):
        self.sql("CREATE TABLE u (id int PRIMARY KEY, amount int, secret int); INSERT INTO u VALUES (1, 2, 3); INSERT INTO t VALUES (4, 5)")

        def source(*statements):
            self.await_free_slot()
            return self.source(tables=["t", "u"], select=list(statements))

        message = self.check_finds(source("id, amount FROM shop.u"), "no statement for topic shop.t").err.decode()
        unchanged = re.search("add '(.*)' to copy", message)[1]
        self.is_blocked(source("id, amuont FROM shop.u", unchanged), "some have amount")
        self.catch_up(source("id, amount FROM shop.u", unchanged))
        self.assertEqual((self.rows(), self.values("shop.u")), ([{"id": 4, "v": 5}], ['{"id":1,"amount":2}']))

    @long_test
    def test_a_source_keeps_its_key_until_its_topic_starts_over(self):
        def both(select):
            self.await_free_slot()
            return {**self.source(**({"select": select} if select else {})), **self.sink()}

        self.sql("INSERT INTO t VALUES (1, 1), (2, 2)")
        self.catch_up(both("*"))
        keyed = "*, _key.id AS _key"
        message = self.check_finds(both(keyed), "another expression for the key").err.decode()
        self.fails(1, "another expression for the key", "connect", "snapshot", self.config(both(keyed)), "shop")
        self.assertEqual(self.copied(), ["1|1", "2|2"])
        self.ok(*re.search("'pessoa (topic delete .*?)'", message)[1].split())
        self.sql("TRUNCATE copy")
        for name in "copy", "shop":
            self.ok("connect", "reset", self.config(both(keyed)), name, "--yes")
        self.catch_up(both(keyed))
        self.assertEqual(self.copied(), ["1|1", "2|2"])
        filtered = both("*,  (_key.id) as _key WHERE v > 1")
        self.request_snapshot(filtered)
        self.catch_up(filtered)
        self.assertEqual(self.copied(), ["2|2"])
        self.is_blocked(both(None), "another expression for the key")

    def test_after_a_reset_a_source_goes_on_only_with_keys_of_the_same_form(self):
        keyed = self.source(select="*, _key.id AS _key")
        for number in range(2):
            self.sql(f"INSERT INTO t VALUES ({number}, 1)")
            self.catch_up(keyed)
            self.await_free_slot()
            self.ok("connect", "reset", self.config(keyed), "shop", "--yes")
        self.sql("INSERT INTO t VALUES (2, 1)")
        self.is_blocked(self.source(select="*, _key AS _key"), "a row would have two keys")
        self.assertEqual({each["key"] for each in self.records("shop.t")}, {"0", "1"})

    @long_test
    def test_a_computed_primary_key_needs_the_same_key(self):
        self.create_table_topic()
        self.sql("CREATE TABLE codes (code text PRIMARY KEY)")
        self.put_records("shop.t", *[(json.dumps({"code": code}),) * 2 for code in "ab"], ('{"code": "a"}', None))
        select = "upper(code) AS code"
        message = self.check_finds(self.sink(table="codes", select=select), "another .*code.* in its value").err.decode()
        self.assertEqual(self.sql("TABLE codes"), [])
        mended = self.sink(table="codes", select=select + ", " + re.search("write (upper.*? AS _key)", message)[1])
        self.ok("connect", "check", self.config(mended))
        self.catch_up(mended)
        self.assertEqual(self.sql("TABLE codes"), ["B"])
        sink = self.sink(select="id + 1 AS id", topics=["shop.u"])
        self.put({"id": 1}, 1, topic="shop.u")
        message = self.check_finds(sink, "another .*id.* in its value").err.decode()
        sink["sink.copy"]["select"] += ", " + re.search(r"write (NULL AS _key FROM \S+)", message)[1].replace("topic", "shop.u")
        self.ok("connect", "reset", self.config(sink), "copy", "--yes")
        self.catch_up(sink)
        self.assertEqual(self.copied(), ["2|"])

    def test_a_sink_deletes_the_earlier_version_of_a_skipped_row(self):
        self.create_table_topic()
        self.put({"id": 1, "v": "1"}, {"id": 3, "v": "3"}, {"id": 3, "v": "n/a"})
        self.is_blocked(self.sink(select="id, v::int AS v"), "offset 2: select fails")
        self.assertEqual(self.copied(), ["1|1", "3|3"])
        self.catch_up(self.sink(select="id, v::int AS v", on_bad_record="skip"))
        self.assertEqual(self.copied(), ["1|1"])

    def test_a_source_deletes_the_earlier_version_of_a_row_that_it_sets_aside(self):
        self.sql("DROP TABLE t; CREATE TABLE t (id int PRIMARY KEY, v text); ALTER TABLE t REPLICA IDENTITY FULL;"
                 "INSERT INTO t VALUES (1, '1'), (3, '3')")
        source = self.source(select="id, v::int AS v", on_bad_record="dead-letter")
        self.catch_up(source)
        self.sql("UPDATE t SET v = 'n/a' WHERE id = 3")
        self.catch_up(source)
        self.assertEqual(self.rows(), [{"id": 1, "v": 1}])
        self.assertEqual([json.loads(each) for each in self.values("connect.shop.dead")], [{"id": 3, "v": "n/a"}])

    @long_test
    def test_a_field_of_the_star_with_the_name_of_a_result_is_bad(self):
        self.put({"id": 1, "v": 1})
        self.is_blocked(self.sink(select="*, 7 AS v"), r"\* has the field v too; list the fields")
        self.catch_up(self.sink(select="id, 7 AS v"))
        self.assertEqual(self.copied(), ["1|7"])


if __name__ == "__main__":
    unittest.main()
