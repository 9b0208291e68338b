"""Records with schemas in the API and the pages, and the page of subjects."""
import json
import os
import subprocess
import unittest
from urllib.parse import quote

from browser import Browser
from console_login_test import basic
from console_world import MARKUP, ConsoleWorld
from framed_records import ORDER, OtherRegistry, avro, binary, bytes_of
from registry_world import RegistryWorld, avro_record, framed
from secured_world import SecuredWorld
from selenium.webdriver.common.keys import Keys
from tier import long_test
from world import BINARY, PATIENCE

LARGE = 2**63 - 1
TEA = f'{{"id":{LARGE},"item":"tea"}}'
RECORDS = "topics/orders/records?"


class SchemaWorld(ConsoleWorld, RegistryWorld):
    def put(self, *pairs):
        self.write("orders", [{"key": key, "value": value} for key, value in pairs], "-f", "json")

    def fill(self):
        self.order, self.name = self.add_schema("orders-value", ORDER), self.add_schema("orders-key", '"string"')
        self.put((binary(self.name, "a"), binary(self.order, LARGE, "tea")), ("b", binary(999, 2, "ink")),
                 ("c", '{"id":3,"item":"pen"}'), (binary(self.name, "d"), None))


class Open(SchemaWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.fill()
        self.api = self.start_console()

    def found(self, query):
        page = self.api.get(RECORDS + "decode=true&" + query)
        return [record["offset"] for record in page["records"]], page["badRecords"]

    def lines(self, query):
        return [json.loads(line) for line in self.api.request("GET", RECORDS + "format=jsonl&" + query).body.splitlines()]

    def test_records_are_decoded_on_request_and_a_search_counts_what_it_cannot_judge(self):
        stored = self.api.get(RECORDS)["records"]
        self.assertEqual(list(stored[0]), ["topic", "partition", "offset", "timestamp", "key", "value", "headers"])
        first, unknown, plain, _ = self.api.get(RECORDS + "decode=true")["records"]
        self.assertEqual(first, {**stored[0], "key": '"a"', "value": TEA, "keySchemaId": self.name, "valueSchemaId": self.order})
        self.assertEqual((unknown["value"], unknown["valueSchemaId"], plain), (stored[1]["value"], 999, stored[2]))
        self.assertIn("schema id 999", unknown["valueError"])
        self.assertEqual(self.api.get(RECORDS + "decode=values")["records"][0]["key"], stored[0]["key"])
        for query, expected in {f"contains={LARGE}": ([0], 1), "contains=ink": ([1], 0), "key=a": ([0], 0), "key=d": ([3], 0),
                                "key=c&contains=x": ([], 0), "header=x&contains=x": ([], 0), "where=id>2": ([0, 2], 1),
                                "where=" + quote("_key IN ('a', 'b')"): ([0, 1], 0)}.items():
            self.assertEqual(self.found(query), expected, query)
        self.refused(self.api.request("GET", RECORDS + "decode=true&onBadRecord=stop"), 400, "offset 1: its value cannot be decoded")
        self.refused(self.api.request("GET", RECORDS + "decode=yes"), 400, "no value of decode")
        self.assertEqual(self.lines("decode=true&onBadRecord=skip")[:2], [first, unknown])
        self.assertEqual(self.lines(f"decode=true&onBadRecord=skip&keepBytes=true&contains={LARGE}"), stored[:1])
        self.assertIn("offset 1", self.lines("decode=true&onBadRecord=report&contains=nothing")[0]["badRecord"])
        self.put((None, binary(self.order, 1, "x" * 100_000)))
        [large] = self.lines("decode=true&offset=4")
        self.assertEqual((json.loads(large["value"])["item"], large["valueSchemaId"]), ("x" * 100_000, self.order))

    def test_a_decoded_export_is_encoded_to_the_same_bytes(self):
        self.add_schema("any", ["null", "long", "string", ORDER])
        texts = ['"123"', "123", '"hello"', '"null"', "null", r'"\"a\""', '"[1]"', TEA, json.dumps(TEA)]
        for topic in "from", "posted", "piped", "plain":
            self.ok("topic", "create", topic, "-p", "1")
        self.ok("schema", "trust", "from")
        flags = "--encode=any", "--encode-keys=any"
        self.ok("produce", "from", *flags, "-f", r"%k\t%v\n", stdin="".join(f"{each}\t{each}\n" for each in texts).encode())

        def stored(topic):
            return [(each["key"], each["value"]) for each in self.api.get(f"topics/{topic}/records")["records"]]
        export = self.api.request("GET", "topics/from/records?format=jsonl&decode=true").body
        self.api.call("POST", "topics/posted/records?encode=any&encodeKeys=any", export)
        self.ok("produce", "piped", *flags, "-f", "json", stdin=export)
        self.ok("produce", "plain", "-f", "json", stdin=export)
        self.assertEqual((stored("posted"), stored("piped")), (stored("from"),) * 2)
        self.assertEqual(stored("plain")[:3], [("123", "123"), ("123", "123"), ("hello", "hello")])
        undecoded = self.api.request("GET", RECORDS + "format=jsonl&decode=true&onBadRecord=report").body
        self.refused(self.api.request("POST", "topics/plain/records", undecoded), 400, "could not decode this record")

    @long_test
    def test_a_decoded_table_has_string_keys_without_quotes(self):
        table = self.api.request("GET", RECORDS + "format=csv&decode=keys&offset=0:1").body
        self.assertEqual(table.splitlines()[1].split(b",")[3], b"a")

    @long_test
    def test_an_import_refuses_the_string_null_and_warns_of_empty_cells(self):
        self.add_schema("orders-optional", ["null", "string"])
        self.ok("schema", "trust", "orders")
        route = RECORDS + "encodeKeys=orders-optional"
        with self.subTest("null"):
            self.refused(self.api.request("POST", route, {"key": "null", "value": "a"}), 400, "allows both")
        with self.subTest("key field"):
            self.api.call("POST", route + "&keyField=name", {"name": "null"})
            self.assertEqual(self.lines("decode=keys&offset=4")[0]["key"], '"null"')
        self.assertIn("empty cells among numbers", str(self.api.call("POST", RECORDS + "format=csv&encode=false", b"a,b\n1,x\n,y\n")))

    def test_an_id_of_another_topic_is_not_decoded_until_the_topic_is_trusted(self):
        self.write("copy", [{"value": binary(self.order, 1, "tea")}], "-f", "json")
        route = "topics/copy/records?decode=true"
        self.assertIn("belongs to orders-value", self.api.get(route)["records"][0]["valueError"])
        queried = self.api.request("POST", "query", {"statement": "SELECT id FROM copy", "decode": True})
        self.assertRegex(str(queried.json()["error"]), "belongs to orders-value.*starting the console with --registry.*schema trust copy")
        self.ok("schema", "trust", "copy")
        self.until(lambda: "valueError" not in self.api.get(route)["records"][0], "the console has the declaration")

    def test_an_encoded_record_loses_the_id_header_of_its_input(self):
        headers = [{"key": "__value_schema_id", "value": binary(self.name)}]
        self.api.call("POST", RECORDS + "encode=orders-value", [{"value": TEA, "headers": headers}])
        self.assertEqual(self.api.get(RECORDS + "offset=4")["records"][0]["headers"], [])

    def test_a_query_decodes_and_a_body_is_encoded_as_a_whole_or_not_at_all(self):
        query = {"statement": "SELECT id FROM orders ORDER BY id", "skipBadRecords": True}
        self.assertEqual(self.api.call("POST", "query", {**query, "decode": True})["rows"], [[3], [LARGE]])
        self.assertNotIn("--decode", self.api.call("POST", "query", query)["firstBadRecord"])
        self.assertNotIn(b"--decode", self.api.request("POST", "query", {**query, "skipBadRecords": False}).body)
        self.ok("schema", "require", "orders")
        body = [{"key": "k", "value": TEA}, {"key": "l", "value": None}]
        self.refused(self.api.request("POST", RECORDS, body[:1]), 400, "schema")
        self.refused(self.api.request("POST", RECORDS + "encode=true", [*body, {"value": {"id": 1}}]), 400, "record 3: the value .*item")
        self.refused(self.api.request("POST", RECORDS + "encode=missing", body), 404, "missing")
        self.refused(self.api.request("POST", RECORDS + "message=Order", body), 400, "needs encode")
        self.api.call("POST", RECORDS + "encode=true&encodeKeys=true", body)
        self.assertEqual([(bytes_of(each["key"]), bytes_of(each["value"])) for each in self.lines("offset=4")],
                         [(framed(self.name, avro("k")), framed(self.order, avro(LARGE, "tea"))), (framed(self.name, avro("l")), None)])
        self.api.call("POST", RECORDS + "encode=true", b"id,item\n7,8\n", {"Content-Type": "text/csv"})
        self.assertEqual(bytes_of(self.lines("offset=6")[0]["value"]), framed(self.order, avro(7, "8")))
        self.ok("schema", "add", "loose", "-", "--type", "json", stdin=b'{"type": "object", "format": "iri"}')
        self.ok("topic", "create", "free")
        self.refused(self.api.request("POST", "topics/free/records?encode=loose", [{"value": {}}]), 400, "cannot be validated")

    def test_a_time_in_another_unit_needs_a_parameter(self):
        self.ok("schema", "add", "day", "-", "--type", "avro", stdin=b'{"type": "int", "logicalType": "date"}')
        self.ok("topic", "create", "days")
        route, body = "topics/days/records?encode=day", [{"value": 20260105}]
        self.assertIn("literalTimes=true", str(self.api.request("POST", route, body).json()))
        self.api.call("POST", route + "&literalTimes=true", body)

    @long_test
    def test_a_posted_record_keeps_its_json_types(self):
        text, anything = self.add_schema("text", {"type": "string"}, "--type", "json"), self.add_schema("any", {}, "--type", "json")
        self.api.call("POST", RECORDS + "encode=any&encodeKeys=text", [{"key": "42", "value": 42}])
        self.assertEqual([(bytes_of(each["key"]), bytes_of(each["value"])) for each in self.lines("offset=4")],
                         [(framed(text, b'"42"'), framed(anything, b"42"))])

    def test_subjects_have_their_versions_and_a_guarded_topic_while_it_exists(self):
        newer = self.add_schema("orders-value", avro_record("Order", id="long"))
        self.ok("schema", "require", "orders")
        subject = {"name": "orders-value", "type": "AVRO", "versions": [1, 2], "latestId": newer, "compatibility": "BACKWARD",
                   "mode": "READWRITE", "guardedTopic": "orders"}
        self.assertEqual(self.api.get("subjects")["subjects"][1], subject)
        self.assertEqual(self.api.get(f"subjects?id={self.order}")["subjects"], [{**subject, "version": 1}])
        self.assertEqual(self.api.get("subjects/orders-value?version=1"),
                         {**subject, "version": 1, "id": self.order, "schema": json.dumps(ORDER), "references": []})
        self.refused(self.api.request("GET", "subjects/orders-value?version=3"), 404, "Version 3")
        self.refused(self.api.request("GET", "subjects/missing"), 404, "missing")
        self.ok("topic", "delete", "orders", "--yes")
        self.assertIsNone(self.api.get("subjects/orders-value")["guardedTopic"])

    def test_another_registry_decodes_and_its_outage_skips_nothing(self):
        other = OtherRegistry(self.addCleanup)
        self.env["no_proxy"] = "*"
        self.api = self.start_console("--registry", other.url)
        self.put(*[(None, binary(70, n, "cup")) for n in range(50)])
        other.fault = lambda request: (503, "")
        self.assertEqual(len(self.api.get(RECORDS + "decode=true&offset=4")["records"]), 50)
        self.assertLess(len(other.requests), 10)
        self.assertEqual(self.api.request("GET", RECORDS + "decode=true&where=id=7").status, 503)
        self.assertEqual(self.api.request("GET", RECORDS + "offset=4&decode=true&onBadRecord=skip&where=id=7").status, 503)
        other.fault = None
        self.assertEqual(self.found("offset=4&where=id=7"), ([11], 0))
        self.assertTrue(self.api.get("subjects")["usesOtherRegistry"])

    @long_test
    def test_the_commands_of_dialogs_do_what_their_buttons_do(self):
        self.ok("topic", "create", "wide", "-p", "6")
        self.ok("produce", "few", "--create", "-f", "json", stdin=b'{"key":"Porto","value":"it\'s\\n","timestamp":1000,"partition":0}')
        self.ok("group", "seek", "--topic", "few", "--to", "end", "--", "-x")
        browser = Browser(self, self.api.url)

        def paste():
            subprocess.run(["bash", "-c", browser.text("dialog:last-of-type .command code")], check=True, timeout=PATIENCE,
                           env={**self.env, "PATH": os.path.dirname(BINARY) + ":" + self.env["PATH"]})
        with self.subTest("group"):
            browser.visit("groups/-x")
            browser.click("Delete")
            browser.see("group delete", "dialog .command")
            paste()
            self.assertEqual(self.ok("group", "list", "--output", "json").json(), [])
        browser.press(Keys.ESCAPE)
        browser.dialog_closes()
        browser.visit("topics/few")
        browser.find("tbody button").click()
        browser.click("Send again")
        browser.fill(target="wide")
        browser.see("produce wide", "dialog .command")
        paste()
        browser.click("Send")
        browser.see("Stored in partition")
        copies = [(each["partition"], each["key"], each["value"], each["timestamp"] > 1000)
                  for each in self.api.get("topics/wide/records")["records"]]
        self.assertEqual(copies, [(3, "Porto", "it's\n", True)] * 2)

    def test_a_condition_applies_the_defaults_of_the_newest_schema(self):
        self.add_schema("orders-value", avro_record("Order", id="long", item="string", vat=("int", 23)))
        self.assertEqual(self.found("where=" + quote("vat = 23 AND item = 'tea'")), ([0], 1))

    def test_the_columns_of_a_topic_are_shown_as_text(self):
        self.ok("topic", "create", "plain")
        self.assertEqual(self.api.get("topics/plain/columns"), {"description": None, "warnings": []})
        self.refused(self.api.request("GET", "topics/missing/columns"), 404, "missing")
        published = {"columns": [{"name": MARKUP, "type": "enum", "labels": [MARKUP]}], "key": [{"name": "k", "column": MARKUP}]}
        self.ok("topic", "columns", "orders", "--set", "-", "--publisher", MARKUP, stdin=json.dumps(published).encode())
        self.assertEqual(self.api.get("topics/orders/columns")["description"],
                         self.ok("topic", "columns", "orders", "--output", "json").json())
        browser = Browser(self, self.api.url)
        browser.visit("topics/orders/columns")
        for text in "of subject orders-value", "takes precedence", f"Described by {MARKUP}", f"enum({MARKUP})", f"Key: k (column {MARKUP})":
            browser.see(text)
        self.assertEqual(browser.find_all("#injected"), [])
        browser.visit("topics/plain/columns")
        browser.see("no description")

    def test_a_user_searches_resends_produces_queries_and_reads_a_schema(self):
        browser = Browser(self, self.api.url)
        browser.visit("topics/orders")
        browser.see(TEA, "td")
        browser.see("schema id 999", ".notice")
        browser.fill(contains=f"{LARGE}\n")
        browser.see("The search failed on 1 bad record", ".notice")
        export = self.api.request("GET", browser.find("a[href*=keepBytes]").get_attribute("href").removeprefix(self.api.url)).json()
        self.assertEqual(bytes_of(export["value"]), framed(self.order, avro(LARGE, "tea")))
        browser.find("tbody button").click()
        browser.see(f'"id": {LARGE},', "pre")
        browser.click("Send again")
        browser.click("Send")
        browser.see("2 records in 5 searched")
        browser.click(f"Schema {self.order}")
        browser.click("orders-value")
        browser.see('"name": "Order"', "pre")

        browser.visit("topics/orders")
        browser.click("Produce")
        browser.fill(value=TEA)
        browser.find("[name=encode]").click()
        browser.see("-f json --encode", "dialog")
        browser.click("Produce")
        browser.dialog_closes()
        self.assertEqual([each["value"] for each in self.lines("offset=4")], [export["value"]] * 2)
        browser.visit("query?skipBadRecords=true")
        browser.fill(statement="SELECT count(*) + 1000 FROM orders WHERE item = 'tea'", decode="Values")
        browser.click("Run")
        browser.see("1003", "td")
        browser.see("--decode=values", ".command")

        self.add_schema(MARKUP, {**ORDER, "doc": MARKUP})
        self.add_schema(MARKUP, {**ORDER, "doc": "second"})
        browser.visit("schemas")
        browser.click(MARKUP)
        browser.see('"second"', "pre")
        browser.fill(version="Version 1")
        browser.see(json.dumps(MARKUP), "pre")
        self.assertFalse(browser.find_all("#injected"))


class Secured(SchemaWorld, SecuredWorld):
    def test_a_user_without_the_right_to_schemas_gets_the_bytes_and_the_reason(self):
        self.node()
        self.fill()
        self.user("reader", "--consume", "orders")
        self.user("blind")
        self.ok("acl", "add", "blind", "read", "--topic", "orders")
        api = self.start_console()
        self.assertEqual(api.get(RECORDS + "decode=true", basic("reader"))["records"][0]["value"], TEA)
        first = api.get(RECORDS + "decode=true", basic("blind"))["records"][0]
        self.assertEqual(bytes_of(first["value"]), framed(self.order, avro(LARGE, "tea")))
        self.assertIn("__pessoa_schemas", first["valueError"])
        self.assertEqual(api.get(RECORDS + f"decode=true&contains={LARGE}", basic("blind"))["badRecords"], 3)
        for method, route, body in [("GET", "subjects", None), ("GET", "subjects/orders-value", None),
                                    ("POST", "query", {"statement": "SELECT id FROM orders", "decode": True, "skipBadRecords": True})]:
            self.refused(api.request(method, route, body, basic("blind")), 403, "__pessoa_schemas")


if __name__ == "__main__":
    unittest.main(verbosity=2)
