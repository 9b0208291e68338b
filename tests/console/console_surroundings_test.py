"""The pages with Protobuf and JSON Schema, another registry, evicted records, and PostgreSQL."""
import re
import unittest
from pathlib import Path

from browser import Browser
from browser_world import BrowserWorld
from bucket_command_world import RECORDS, BucketCommandWorld
from connect_servers import Postgres
from console_world import MARKUP, ConsoleWorld
from framed_records import OtherRegistry, avro, binary, bytes_of
from registry_world import RegistryWorld, framed

PROTO = 'syntax = "proto3"; message Order { int64 id = 1; string item = 2; } message Refund { string reason = 1; }'
JSON_SCHEMA = {"type": "object", "properties": {"id": {"type": "integer"}, "item": {"type": "string"}}, "required": ["id"]}


class Schemas(BrowserWorld, RegistryWorld):
    def setUp(self):
        super().setUp()
        self.ok("topic", "create", "orders", "-p", "1", "-c", "index.keys=true", "-c", "retention.ms=-1")

    def last_value(self):
        return bytes_of(self.api.get("topics/orders/records")["records"][-1]["value"])

    def produce_search_query_and_append(self, schema, encoded):
        """`encoded` is the form of {"id":8,"item":"ink"} behind the schema's id."""
        browser = self.browser
        browser.visit("topics/orders")
        browser.click("Produce")
        browser.find("[name=encode]").click()
        browser.find("dialog [name=key]").send_keys("a")
        browser.fill(value='{"id":"seven"}')
        browser.click("Produce")
        browser.see("does not fit", "dialog .notice.bad")
        browser.fill(value='{"id":7,"item":"tea"}')
        browser.click("Produce")
        browser.dialog_closes()
        browser.fill(where="item = 'tea'\n")
        browser.see("1 record in 1 searched")
        browser.see(f"#{schema}", "td .badge")
        browser.visit("query")
        browser.fill(statement="SELECT id + 1000 FROM orders", decode="Values")
        browser.click("Run")
        browser.see("1007", "td")
        browser.visit("topics/orders/keys?key=a")
        browser.click("Append if unchanged")
        browser.fill(value='{"id":8,"item":"ink"}')
        browser.click("Append")
        browser.dialog_closes()
        self.assertEqual(self.last_value(), framed(schema, encoded))

    def test_protobuf(self):
        schema = self.add_schema("orders-value", PROTO, extension="proto")
        self.produce_search_query_and_append(schema, b"\0\x08\x08\x12\x03ink")
        self.browser.visit("schemas/orders-value")
        self.browser.see("message Refund", "pre")

    def test_json_schema(self):
        schema = self.add_schema("orders-value", JSON_SCHEMA, "--type", "json", extension="json")
        self.produce_search_query_and_append(schema, b'{"id":8,"item":"ink"}')

    def test_another_registry_and_its_outage(self):
        other = OtherRegistry(self.addCleanup)
        self.env["no_proxy"] = "*"
        self.browser.url = self.start_console("--registry", other.url).url
        self.produce_search_query_and_append(70, avro(8, "ink"))
        other.fault = lambda request: (503, "")
        self.api.call("POST", "topics/orders/records", {"key": "a", "value": binary(71, 9, "cup")})
        self.browser.visit("topics/orders")
        self.browser.see("1 record of the list cannot be decoded", ".notice")


class Evicted(ConsoleWorld, BucketCommandWorld):
    def test_evicted_records_are_listed_searched_and_counted_and_an_outage_is_named(self):
        self.start_numbered(1, *self.bucket_flags())
        for topic in "orders", "unread":
            self.evict(topic)
        browser = Browser(self, self.start_console().url)
        browser.visit("topics/orders?offset=start&contains=0")
        browser.see(f"{sum('0' in str(number) for number in range(RECORDS))} records in {RECORDS:,} searched")
        browser.find_all("tbody button")[0].click()
        browser.see("0", "dialog pre")
        browser.visit("topics/orders/settings")
        browser.click("Delete records")
        browser.fill(before="3\n")
        browser.see("This deletes 3 records", "dialog")
        self.break_bucket()
        browser.driver.get(f"{browser.url}/#/topics/unread?offset=start")
        browser.see("bucket", ".notice")
        self.assertNotIn("No record", browser.text())
        self.mend_bucket()
        browser.see("0", ".records .value")


class Captured(BrowserWorld):
    def test_a_source_a_view_and_a_blocked_sink(self):
        server, browser = Postgres(self.addCleanup, "fsync=off"), self.browser
        server.sql("postgres", """CREATE TABLE sales (id int PRIMARY KEY, shop text, amount int); INSERT INTO sales VALUES (1, 'Porto', 5);
                                  CREATE TABLE copy (id int PRIMARY KEY, shop text, amount int CHECK (amount >= 0));
                                  ALTER TABLE sales REPLICA IDENTITY FULL""")
        url = server.url("postgres")
        Path(self.path("connect.toml")).write_text(
            f'[source.shop]\ntype = "postgres"\nurl = "{url}"\ntables = ["sales"]\ntopic = "{{table}}"\n'
            f'[sink.copy]\ntype = "postgres"\nurl = "{url}"\ntopics = ["sales"]\ntable = "copy"\n')
        self.spawn("connect", "run", self.path("connect.toml"))
        self.until(lambda: server.sql("postgres", "TABLE copy"), "the copy")
        browser.visit("connectors")
        browser.wait(lambda: set(browser.text("td .badge").split()) == {"running"}, "both connectors")
        self.assertEqual(browser.text("h2 .badge"), "sink postgres\nsource postgres")
        browser.wait(lambda: re.search(r"(?m)^[\d.]+ [kM]?B$", browser.text("td.number")), "the source's lag")

        self.spawn("sql", "INSERT INTO totals SELECT shop, sum(amount) AS total FROM sales GROUP BY shop")
        server.sql("postgres", f"INSERT INTO sales VALUES (2, '{MARKUP}', -1)")
        browser.see("blocked", "td .badge")
        browser.see("copy_amount_check", "td")
        self.assertEqual(browser.find_all("#injected"), [])
        browser.wait(lambda: not browser.find("td .prose a").click(), "the link to the bad record")
        browser.see('"amount":-1', ".records .value")
        bad = self.api.get("topics/sales/records?contains=injected")["records"][0]
        browser.visit("query")
        browser.see(next(each["value"] for each in bad["headers"] if each["key"] == "lsn"), ".views td")


if __name__ == "__main__":
    unittest.main(verbosity=2)
