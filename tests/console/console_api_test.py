"""The routes of the HTTP API, against real nodes."""
import csv
import io
import json
import subprocess
import unittest
from pathlib import Path
from urllib.parse import quote

from console_world import COUNT_BY_KEY, ROOT, ConsoleWorld
from record_history import Transaction, counts_to_try, read_values, seeded, write_history

RAW = {"Content-Type": "application/octet-stream"}


class Api(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.api = self.start_console()
        self.api.call("POST", "topics", {"name": "orders", "partitions": 2})

    def values(self, query):
        page = self.api.get("topics/orders/records?" + query)
        self.assertTrue(page["done"], page)
        return sorted(record["value"] for record in page["records"])

    def produce_numbers(self, count):
        self.api.call("POST", "topics/orders/records", [{"key": f"k{n % 3}", "value": f"{n:03}", "partition": n % 2,
                                                         "headers": [{"key": "tens", "value": str(n // 10)}]} for n in range(count)])

    def test_reports_are_those_of_the_commands(self):
        self.produce_numbers(4)
        self.ok("consume", "orders", "-g", "billing", "-n", "4")
        for route, words in {"cluster": "cluster info", "health": "cluster health", "moves": "cluster moves"}.items():
            self.assertEqual(self.api.get(route), self.ok(*words.split(), "--output", "json").json())
        self.assertEqual(self.api.get("groups/billing"),
                         {**self.ok("group", "describe", "billing", "--output", "json").json(), "protocolType": "consumer", "warnings": []})
        self.assertEqual(self.api.get("actors")["actors"], self.ok("cluster", "actors", "--output", "json").json()["actors"])
        self.assertEqual(self.api.get("throughput")["endOffsets"], {"orders": 4})

    def test_a_topic_is_created_listed_altered_purged_and_deleted(self):
        self.api.call("POST", "topics", {"name": "Payments", "config": {"retention.ms": "2d"}})
        self.refused(self.api.request("POST", "topics", {"name": "orders"}), 409, "orders")
        self.assertEqual([topic["name"] for topic in self.api.get("topics?search=pay")["topics"]], ["Payments"])
        self.produce_numbers(10)
        page = self.api.get("topics?skip=1&limit=1&sizes=true")
        self.assertEqual((page["total"], [(topic["name"], topic["records"]) for topic in page["topics"]]), (2, [("orders", 10)]))
        self.api.call("PATCH", "topics/Payments", {"partitions": 3})
        topic = self.api.get("topics/Payments")
        self.assertEqual((len(topic["partitions"]), topic["config"]["retention.ms"]), (3, "172800000"))
        self.refused(self.api.request("DELETE", "topics/orders/records?before=6"), 400, "ends at 5")
        self.api.call("DELETE", "topics/orders/records?before=4")
        self.assertEqual(self.values(""), ["008", "009"])
        self.api.call("DELETE", "topics/orders")
        self.refused(self.api.request("GET", "topics/orders"), 404, "orders")

    def test_records_come_back_byte_for_byte_in_the_form_of_consume(self):
        lines = b'\xef\xbb\xbf{"key":"a","value":{"id": 9223372036854775807}}\r\n{"key":{"base64":"/w=="},"value":null}\r\n'
        stored = self.api.call("POST", "topics/orders/records?partition=1", lines, {"Content-Type": "application/x-ndjson"})
        self.assertEqual(stored, {"acknowledged": 2, "records": [{"partition": 1, "offset": 0}, {"partition": 1, "offset": 1}]})
        self.api.call("POST", "topics/orders/records?partition=1&key=raw", b"\x00\xff\n", RAW)
        records = self.api.get("topics/orders/records")["records"]
        self.assertEqual([(record["key"], record["value"]) for record in records],
                         [("a", '{"id": 9223372036854775807}'), ({"base64": "/w=="}, None), ("raw", {"base64": "AP8K"})])
        for large in 'a€"\n'.encode() * 40_000, bytes(range(256)) * 1001:  # a stream writes these in pieces
            self.api.call("POST", "topics/orders/records?partition=1&key=" + quote(',"value":'), large, RAW)
        self.assertEqual(self.api.request("GET", "topics/orders/records?format=jsonl").body,
                         self.ok("consume", "orders", "-e", "-f", "json").out)

    def test_a_bad_body_stores_nothing_and_a_failed_record_is_named(self):
        self.refused(self.api.request("POST", "topics/orders/records", b'{"value":"a"}\n{"vlaue":"b"}'), 400, "record 2.*vlaue")
        self.refused(self.api.request("POST", "topics/orders/records", b""), 400, "no record")
        self.refused(self.api.request("POST", "topics/ordrs/records", {"value": "a"}), 404, "ordrs")
        self.refused(self.api.request("POST", "topics/orders/records", [{"value": "a"}, {"value": "x" * (2 << 20)}]), 413, "record 2")
        self.assertEqual(self.values(""), [])
        self.ok("topic", "create", "strict", "-p", "2", "-c", "message.timestamp.after.max.ms=60000")
        mixed = self.api.request("POST", "topics/strict/records",
                                 [{"value": "a", "partition": 1, "timestamp": 4_000_000_000_000}, {"value": "b", "partition": 0}])
        self.assertEqual((mixed.status, mixed.json()["records"]), (400, [{"error": "invalid_timestamp"}, {"partition": 0, "offset": 0}]))

    def test_offsets_and_filters_choose_records(self):
        self.produce_numbers(30)
        self.assertEqual(self.values("offset=-1"), ["028", "029"])
        self.assertEqual(self.values("offset=2:4&partition=1"), ["005", "007"])
        self.assertEqual(self.values("offset=+14&partition=0"), ["028"])
        self.assertEqual(self.values("key=k1&header=tens=2"), ["022", "025", "028"])
        self.assertEqual(self.values("contains=17"), ["017"])
        self.assertEqual(self.values("contains=.*"), [])
        self.assertEqual(len(self.values("offset=@-1h&header=tens")), 30)
        self.refused(self.api.request("GET", "topics/orders/records?partition=0&offset=99"), 400, "holds 0 to 15")
        self.refused(self.api.request("GET", "topics/orders/records?contians=a"), 400, "did you mean contains")

    def test_a_cursor_yields_each_record_once_and_belongs_to_its_topic(self):
        self.produce_numbers(30)
        page = self.api.get("topics/orders/records?limit=7&offset=0:12")
        seen = page["records"]
        for _ in range(30):
            page = self.api.get("topics/orders/records?limit=7&cursor=" + page["cursor"])
            seen += page["records"]
            if page["done"]:
                break
        self.assertEqual(sorted(record["value"] for record in seen), [f"{n:03}" for n in range(24)])
        self.refused(self.api.request("GET", "topics/orders/records?cursor=a.b"), 400, "cursor")
        self.api.call("DELETE", "topics/orders")
        self.api.call("POST", "topics", {"name": "orders", "partitions": 2})
        self.refused(self.api.request("GET", "topics/orders/records?cursor=" + page["cursor"]), 404, "deleted")

    def test_a_scan_ends_behind_the_marker_of_a_transaction(self):
        self.ok("produce", "orders", "--atomic", stdin=b"a\nb\n")
        self.until(lambda: self.values("") == ["a", "b"])
        self.assertEqual(len(self.api.get("transactions")["transactions"]), 1)

    def test_a_preview_is_cut_between_characters(self):
        self.api.call("POST", "topics/orders/records", {"value": "€" * 5000})
        record, = self.api.get("topics/orders/records?preview=4096")["records"]
        self.assertEqual((record["value"], record["valueBytes"], record["truncated"]), ("€" * 1365, 15000, True))

    def test_followers_get_new_records_as_lines_or_events(self):
        self.produce_numbers(2)
        with self.api.open("GET", "topics/orders/records?offset=end&follow=true&limit=1") as lines, \
                self.api.open("GET", "topics/orders/records?offset=end&follow=true", headers={"Accept": "text/event-stream"}) as events:
            self.api.call("POST", "topics/orders/records", {"value": "new"})
            self.assertEqual(json.loads(lines.read())["value"], "new")
            start, _, cursor = (events.readline().decode().strip().removeprefix("id: ") for _ in range(3))
            self.assertEqual(json.loads(events.readline().removeprefix(b"data: "))["value"], "new")
        self.api.call("POST", "topics/orders/records", {"value": "missed"})
        resumed = self.api.request("GET", "topics/orders/records?offset=start&follow=true&limit=1", headers={"Last-Event-ID": cursor})
        self.assertEqual(resumed.json()["value"], "missed")
        resumed = self.api.request("GET", "topics/orders/records?offset=end&follow=true&limit=1", headers={"Last-Event-ID": start})
        self.assertEqual(resumed.json()["value"], "new")

    def test_the_last_records_are_counted_as_records(self):
        values = write_history(self, "orders", 2, seeded())
        for count in counts_to_try(values):
            self.assertEqual(self.values(f"offset=-{count}&limit=9999"), sorted(values[0][-count:] + values[1][-count:]), count)
        self.api.call("PUT", "groups/g/offsets", {"to": "-3", "topics": ["orders"]})
        self.assertEqual([each["lag"] for each in self.api.get("groups/g")["offsets"]], [len(each[-3:]) for each in values])
        self.api.call("DELETE", "topics/orders/records?before=-2")
        self.assertEqual(read_values(self, "orders", 2), [each[-2:] for each in values])

    def test_an_open_transaction_is_named(self):
        transaction = Transaction(self, "orders", "loader")
        transaction.write(["0 k open\n"])
        self.produce_numbers(4)
        blocked = [{"partition": 0, "lastStableOffset": 0, "endOffset": 3, "transactions": ["loader"]}]
        for query, expected in ("offset=-10", blocked), ("offset=:end", blocked), ("partition=1", []), ("offset=0:0", []):
            self.assertEqual(self.api.get("topics/orders/records?" + query)["blocked"], expected, query)
        follower = self.api.request("GET", "topics/orders/records?follow=true&limit=1")
        self.assertIn("'loader'", follower.headers["Pessoa-Blocked"])
        self.assertIn("'loader'", self.api.call("PUT", "groups/g/offsets", {"to": "end", "topics": ["orders"]})["warnings"][0])

    def test_no_cell_of_an_export_is_a_formula(self):
        formulas = ["=1+1", "+A1", "-1+1", "@SUM(A1)", "\t1", "\r1", "  =1", "＝1"]
        self.api.call("POST", "topics/orders/records?partition=0", [{"key": text, "value": text, "headers": [{"key": text, "value": ""}]}
                                                                    for text in formulas + ['a,"b"\nc', 'a;=1;"=2\n=3']])
        answer = self.api.request("GET", "topics/orders/records?format=csv")
        self.assertEqual(answer.headers["Content-Disposition"], 'attachment; filename="orders.csv"')
        rows = [row[3:] for row in csv.reader(io.StringIO(answer.body.decode("utf-8-sig"), newline=""))]
        self.assertEqual(rows[:-2], [["key", "value", "headers"]] + [[f"'{text}", f"'{text}", f"'{text}="] for text in formulas])
        self.assertEqual([row[1] for row in rows[-2:]], ['a,"b"\nc', "a;'=1;'\"=2\n'=3"])

    def test_a_reset_has_a_preview_and_is_refused_while_the_group_has_members(self):
        self.produce_numbers(10)
        name = "bill/ing ?"
        group = "groups/" + quote(name, safe="")
        self.api.call("PUT", group + "/offsets", {"to": "end", "topics": ["orders"]})
        preview = self.api.call("PUT", group + "/offsets", {"to": "-2", "partitions": [1], "dryRun": True})
        self.assertEqual(preview["offsets"], [{"topic": "orders", "partition": 1, "old": 5, "new": 3, "difference": -2}])
        self.assertEqual([each["lag"] for each in self.api.get(group)["offsets"]], [0, 0])
        self.api.call("PUT", group + "/offsets", {"to": "-2"})
        self.assertEqual([each["lag"] for each in self.api.get(group + "/offsets")["offsets"]], [2, 2])
        member = self.spawn("consume", "orders", "-g", name, stdout=subprocess.PIPE)
        member.stdout.readline()
        self.refused(self.api.request("PUT", group + "/offsets", {"to": "start"}), 409, "member")
        member.terminate()
        member.wait()
        self.api.call("DELETE", group + "/offsets?topic=orders")
        self.api.call("PUT", group + "/offsets", {"to": "end", "topics": ["orders"]})
        self.api.call("DELETE", group)
        self.assertEqual(self.api.get("groups"), {"groups": []})

    def test_stream_applications_and_connectors_are_listed_with_their_state(self):
        for name in "totals", "not-an-application.topology":
            self.api.call("POST", "topics", {"name": name})
        self.api.call("POST", "topics/not-an-application.topology/records", {"key": "a", "value": "b"})
        Path(self.path("c.toml")).write_text(f'[sink.archive]\ntype = "file"\ntopics = ["orders"]\ndirectory = "{self.path("out")}"\n')
        self.spawn("connect", "run", self.path("c.toml"))
        self.spawn("sql", "--name", "tally", COUNT_BY_KEY)
        self.until(lambda: [(each["application"], each["workers"]) for each in self.api.get("streams")["applications"]] == [("tally", 1)])
        self.until(lambda: [task["state"] for each in self.api.get("connectors")["connectors"]
                            for task in each["tasks"]] == ["running"] * 2)

    def test_the_routes_and_their_parameters_are_those_of_the_openapi_file(self):
        assert_documented(self, self.api, with_dev=False)

    def test_the_console_outlives_its_cluster(self):
        self.nodes[0].end()
        late = self.start_console()
        self.assertEqual(late.request("GET", "/").status, 200)
        self.assertEqual(late.request("GET", "health").status, 503)
        self.start(None, "--listen", self.nodes[0].rpc)
        for console in late, self.api:
            self.assertEqual(console.get("topics/orders")["name"], "orders")


def assert_documented(test, console, with_dev):
    served = console.get("openapi.json")
    test.assertEqual(served, json.loads((ROOT / "tools/console/openapi.json").read_text()))
    documented = {(method.upper(), "/api/v1" + path):
                  sorted(each["name"] for each in operation.get("parameters", []) if each["in"] == "query")
                  for path, methods in served["paths"].items() for method, operation in methods.items()
                  if with_dev or not path.startswith("/dev")}
    test.assertEqual({(each["method"], each["path"]): sorted(each["parameters"]) for each in console.get("routes")["routes"]}, documented)


if __name__ == "__main__":
    unittest.main()
