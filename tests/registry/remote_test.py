"""Reading the schemas of another registry: a second cluster's, and a mock that fails in many ways."""
import base64
import http.server
import itertools
import json
import ssl
import subprocess
import threading
import time
import unittest

from records_world import ORDER, RecordsWorld, Running, order
from registry_world import avro_record, framed
from tier import long_test
from world import PATIENCE

LINE = b'{"id":1,"shop":"Porto"}\n'
SCHEMA = (200, {"schema": json.dumps(ORDER)})
MISSING = (404, {"error_code": 40403, "message": "Schema not found"})


def referring(schema, *names):
    return 200, {"schema": json.dumps(schema), "references": [{"name": name, "subject": name, "version": 1} for name in names]}


class SecondCluster(RecordsWorld):
    def test_schemas_with_references_come_from_its_registry(self):
        self.start(self.path("other"))
        self.add_schema("a/b c", 'syntax = "proto3"; message Money { int64 cents = 1; }', extension="proto")
        number = self.add_schema("orders-value", 'syntax = "proto3"; import "money.proto"; message Order { Money price = 1; }',
                                 "--reference", "money.proto=a/b c:1", extension="proto")
        registry = Running(self, "registry", "--listen", "127.0.0.1:0")
        registry.until(lambda: b"\n" in registry.out)
        url = registry.out.decode().split("url=")[1].split()[0]
        self.start()
        self.create("orders")
        self.ok("produce", "orders", "--encode", "--registry", url + "/", stdin=b'{"price":{"cents":5}}')
        self.assertEqual(self.stored("orders"), [(None, framed(number, b"\0\x0a\x02\x08\x05"))])
        self.fails(1, "schema id 2 is not in the registry", "consume", "orders", "-e", "--decode")
        self.env["PESSOA_REGISTRY"] = url
        self.assertEqual(self.ok("consume", "orders", "-e", "--decode").out, b'{"price":{"cents":5}}\n')
        self.assertEqual(self.ok("sql", "--decode", "--output", "csv", "SELECT price.cents FROM orders").out, b"cents\n5\n")
        self.assertIn(b"record(cents integer(64))", self.ok("topic", "columns", "orders").out)
        self.fails(4, "has no subject .other.", "produce", "orders", "--encode=other")


class Mock(RecordsWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.create("orders", compacted=True)
        self.write("orders", (b"a", b'{"id":0}'), (b"b", framed(7, order(1))))
        self.requests = []
        self.answer = lambda path: SCHEMA

    def serve(self, tls=None):
        test = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                test.requests.append((self.path, self.headers["Authorization"]))
                status, body = test.answer(self.path)
                body = body if isinstance(body, bytes) else json.dumps(body).encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.send_header("Location", "/elsewhere")
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.handle_error = lambda *_: None  # clients that hang up
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.env["PESSOA_REGISTRY"] = f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
        return self.env["PESSOA_REGISTRY"]

    def refuses(self, status, pattern, *flags, env=None):
        return self.fails(status, pattern, "consume", "orders", "-e", "--decode", *flags, env=env)

    def test_its_newest_schema_gives_defaults_unless_it_refuses_to_name_it(self):
        self.serve()
        query = ("sql", "--decode", "--output", "csv", "SELECT vat FROM orders WHERE id = 1")
        newest = avro_record("Order", id="long", shop="string", vat=("int", 23))
        self.answer = lambda path: (200, {"id": 8, "schema": json.dumps(newest)}) if path.endswith("/latest") else SCHEMA
        self.assertEqual(self.ok(*query).out, b"vat\n23\n")
        self.assertIn(b"schema 8 of subject orders-value", self.ok("topic", "columns", "orders").out)
        for refusal in MISSING, (403, b""), (405, b""):
            self.answer = lambda path: refusal if path.endswith("/latest") else SCHEMA
            ended = self.run_command(*query[:-1], "SELECT shop FROM orders WHERE id = 1")
            expected = (True, b"shop\nPorto\n", False) if refusal is MISSING else (False, b"", True)
            self.assertEqual((ended.status == 0, ended.out, b"orders-value, which cannot be read" in ended.err), expected)

    def test_only_confluents_codes_make_a_record_bad(self):
        self.serve()
        skipping = ("sql", "--decode", "--on-bad-record", "skip", "SELECT id FROM orders")
        for answer, status, pattern in (((404, b"<html>"), 1, "HTTP 404"), ((404, {"error_code": 404}), 1, "HTTP 404"),
                                        ((401, {"error_code": 40403}), 5, "denies access"), ((302, b""), 1, "redirect"),
                                        ((200, b"[" * 100_000), 1, "something else"), ((200, {"schema": 1}), 1, "something else")):
            self.answer = lambda path, answer=answer: MISSING if path.endswith("/latest") else answer
            self.fails(status, pattern, *skipping)
        self.answer = lambda path: (401, b"")
        self.fails(5, "denies access", "sql", "--decode", "--on-bad-record", "skip", "--follow", "SELECT * FROM orders")
        self.fails(5, "denies access", "sql", "--decode", "--on-bad-record", "skip", "INSERT INTO ids SELECT id FROM orders")
        self.fails(5, "denies access", "queue", "work", "jobs", "--from", "orders", "--decode", "--", "true")
        self.assertEqual({path for path, _ in self.requests},
                         {"/schemas/ids/7?subject=orders-value", "/subjects/orders-value/versions/latest"})
        for answer in (MISSING, (200, {"schema": "{"}), (200, {"schema": "", "schemaType": "XML"})):
            self.answer = lambda path, answer=answer: MISSING if path.endswith("/latest") else answer
            self.assertIn(b"bad records skipped: 1", self.ok(*skipping).err)

    def test_a_schema_with_rules_for_writers_encodes_nothing(self):
        self.serve()
        produce = ("produce", "orders", "--key", "c", "--encode")
        for kind in ("domainRules", "encodingRules"):
            self.answer = lambda path, kind=kind: (200, {**SCHEMA[1], "id": 7, "ruleSet": {kind: [{"name": "pii", "type": "ENCRYPT"}]}})
            self.fails(1, "rule 'pii'", *produce, stdin=LINE)
        self.assertEqual(self.ok("consume", "orders", "-e", "--decode").out, b'{"id":0}\n' + LINE)
        idle = {"domainRules": [{"name": "off", "disabled": True}, {"name": "in", "mode": "READ"}], "migrationRules": [{"name": "up"}]}
        self.answer = lambda path: (200, {**SCHEMA[1], "id": 7, "ruleSet": idle})
        self.ok(*produce, stdin=LINE)
        self.assertEqual(self.stored("orders")[2:], [(b"c", framed(7, order(1)))])

    @long_test
    def test_a_subject_without_rules_encodes_instead(self):
        self.serve()
        rules = {"ruleSet": {"domainRules": [{"name": "pii", "type": "ENCRYPT"}]}}
        self.answer = lambda path: (200, {**SCHEMA[1], "id": 7, **rules} if "orders-value" in path else {**SCHEMA[1], "id": 8})
        self.fails(1, "a subject without rules", "produce", "orders", "--key", "c", "--encode", stdin=LINE)
        self.ok("produce", "orders", "--key", "c", "--encode=plain", stdin=LINE)
        self.assertEqual(self.stored("orders")[2:], [(b"c", framed(8, order(1)))])

    def test_references_are_sought_in_the_context_of_their_subject(self):
        self.serve()
        outer = {**referring(avro_record("Outer", id="Id"), "Id")[1], "id": 8, "subject": ":.eu:outer"}
        self.answer = lambda path: (200, outer if "outer" in path else {"schema": json.dumps(
            avro_record("Id", n="long" if path.startswith("/subjects/%3A.eu%3AId/") else "double"))})
        self.ok("produce", "orders", "--key", "c", "--encode=:.eu:outer", stdin=b'{"id":{"n":1}}')
        self.assertEqual(self.stored("orders")[-1], (b"c", framed(8, b"\2")))

    def test_an_id_is_sought_in_the_context_of_its_topic_and_then_anywhere(self):
        self.serve()
        payment = (200, {"schema": json.dumps(avro_record("Payment", cents="long", bank="string"))})
        for with_subject, without in (SCHEMA, payment), (MISSING, SCHEMA):
            self.answer = {"/schemas/ids/7?subject=orders-value": with_subject, "/schemas/ids/7": without}.get
            self.assertEqual(self.ok("consume", "orders", "-e", "--decode").out, b'{"id":0}\n' + LINE)

    def test_an_unknown_guid_in_a_header_is_named(self):
        self.serve()
        self.answer = lambda path: (404, b"") if "/guids/" in path else SCHEMA
        for value, is_named in (('{"id":1}', False), ("\2\nPorto", True)):
            record = {"key": "c", "value": value, "headers": [{"key": "__value_schema_id", "value": "\1" + "g" * 16}]}
            self.ok("produce", "orders", "-f", "json", stdin=json.dumps(record).encode())
            self.assertEqual(b"__value_schema_id" in self.run_command("consume", "orders", "-e", "--decode").err, is_named)

    def test_every_reader_waits_out_an_outage(self):
        self.serve()
        self.answer = lambda path: MISSING if path.endswith("/latest") else (503, MISSING[1])
        self.create("events")
        self.write("events", b'{"shop":"b"}')
        skip = ("--decode", "--on-bad-record", "skip")
        finite = [("consume", "orders", "-e", "--decode"), ("consume", "orders", "-e", "--decode", "-g", "readers"),
                  ("sql", *skip, "--output", "jsonl", "SELECT * FROM orders"),
                  ("queue", "work", "jobs", "--from", "orders", "-e", "--decode", "--", "sh", "-c", "cat; echo")]
        workers = {"copy": ("sql", *skip, "INSERT INTO copy SELECT * FROM orders"),
                   "joined": ("sql", *skip, "INSERT INTO joined SELECT o.* FROM events e JOIN orders o ON e.shop = o._key")}
        follow = ("sql", *skip, "--follow", "SELECT * FROM orders")

        def start(commands):
            started = [Running(self, *each) for each in commands]
            for each in started:
                each.until(lambda each=each: "waiting for schema 7" in each.err and "HTTP 503" in each.err)
            return started

        for each, status in zip(start([finite[0], finite[1], follow, *workers.values()]), (1, 1, 0, 0, 0)):
            self.assertEqual(each.stop(), status, each.err)
            self.assertNotIn(LINE, each.out)
        readers, writers, [follower] = start(finite), start(workers.values()), start([follow])
        self.assertEqual(readers[0].out, b'{"id":0}\n')
        self.answer = lambda path: MISSING if path.endswith("/latest") else SCHEMA
        for each in readers:
            self.assertEqual((each.wait(), each.out.count(LINE), each.err.count("waiting for schema")), (0, 1, 1), each.err)
        follower.until(lambda: LINE in follower.out)
        self.assertEqual((follower.stop(), follower.out.count(LINE), follower.err.count("waiting for schema")), (0, 1, 1), follower.err)
        for topic, each in zip(workers, writers):
            each.until(lambda topic=topic: self.run_command("consume", topic, "-e").out.endswith(LINE))
            self.assertEqual(each.stop(), 0)

    def test_a_query_waits_for_the_newest_schema(self):
        self.serve()
        self.answer = lambda path: (503, b"")
        select = "SELECT id, vat FROM orders WHERE id = 1"

        def start():
            started = [Running(self, "sql", "--decode", *each) for each in (("--output", "jsonl", select), ("INSERT INTO copy " + select,))]
            for each in started:
                each.until(lambda each=each: "waiting for the registry" in each.err and "HTTP 503" in each.err)
            return started

        self.assertEqual([(each.stop(), each.out) for each in start()], [(143, b""), (0, b"")])
        reader, writer = start()
        newest = {"id": 8, "schema": json.dumps(avro_record("Order", id="long", shop="string", vat=("int", 23)))}
        self.answer = lambda path: (200, newest) if path.endswith("/latest") else SCHEMA
        self.assertEqual((reader.wait(), reader.out), (0, b'{"id":1,"vat":23}\n'))
        writer.until(lambda: reader.out in self.run_command("consume", "copy", "-e").out)

    def test_a_query_does_not_spin_while_the_registry_contradicts_itself(self):
        self.serve()
        versions = itertools.count(8)
        self.answer = lambda path: SCHEMA if "/ids/" in path else (200, {"id": 8, "schema": json.dumps(
            avro_record("Order", id="long", shop="string", vat=("int", next(versions))))})
        began = time.monotonic()
        writer = Running(self, "sql", "--decode", "INSERT INTO copy SELECT id FROM orders WHERE id = 1")
        writer.until(lambda: writer.err.count("the description of a source has changed") >= 4)
        self.assertGreater(time.monotonic() - began, 3)
        self.answer = lambda path: (200, {**SCHEMA[1], "id": 7})
        writer.until(lambda: b'{"id":1}' in self.run_command("consume", "copy", "-e").out)
        self.assertEqual(writer.stop(), 0, writer.err)

    def test_a_signal_ends_the_wait_for_a_silent_registry(self):
        self.serve()
        released = threading.Event()
        self.addCleanup(released.set)
        self.answer = lambda path: released.wait(PATIENCE) and SCHEMA
        reader = Running(self, "consume", "orders", "--decode")
        reader.until(lambda: self.requests)
        reader.process.terminate()
        self.assertEqual((reader.process.wait(20), reader.out), (0, b'{"id":0}\n'))

    def test_references_are_bounded(self):
        self.serve()

        def name_in(path):
            return path.split("/")[2]

        schemas = {"ids": referring(avro_record("Order", id="long", shop="Shop"), "Shop", "Unused"),
                   "Shop": referring({"type": "fixed", "name": "Shop", "size": 6}, "Unused"), "Unused": referring(avro_record("Unused"))}
        self.answer = lambda path: schemas.get(name_in(path), MISSING)
        self.assertIn(base64.b64encode(b"\x0aPorto"), self.ok("consume", "orders", "-e", "--decode").out)
        self.assertEqual([path for path, _ in self.requests],
                         ["/schemas/ids/7?subject=orders-value", "/subjects/Shop/versions/1?deleted=true",
                          "/subjects/Unused/versions/1?deleted=true"])
        schemas["Unused"] = referring(avro_record("Unused"), "Shop")
        self.refuses(1, "Shop. needs itself")
        del schemas["Unused"]
        self.refuses(1, "Unused. does not exist")
        self.answer = lambda path: referring(ORDER, name_in(path) + "x")
        self.refuses(1, "more than 100 references")
        self.answer = lambda path: (200, b" " * (9 << 20))
        self.fails(1, "its answer is too large", "produce", "orders", "--encode")

    def test_the_login_is_sent_and_never_shown(self):
        url = self.serve().replace("//", "//ana:hunter%2F2@") + "/base"
        self.ok("consume", "orders", "-e", "--decode", env={"PESSOA_REGISTRY": url})
        self.answer = lambda path: (401, b"hunter:3 is wrong")
        said = self.refuses(5, "PESSOA_REGISTRY_LOGIN", "--registry", url.replace("ana:hunter%2F2@", ""),
                            env={"PESSOA_REGISTRY_LOGIN": "rui:hunter:3"}).err
        self.assertEqual(self.requests, [("/base/schemas/ids/7?subject=orders-value", "Basic " + base64.b64encode(login).decode())
                                         for login in (b"ana:hunter/2", b"rui:hunter:3")])
        for wrong in (url.replace("%2F", "/"), url + "?a", url.removeprefix("http://"), url.replace("http", "ftp")):
            said += self.refuses(2, "the registry's URL", env={"PESSOA_REGISTRY": wrong}).err
        self.refuses(2, "the registry's URL", "--registry", "")
        self.assertNotIn(b"hunter", said)

    def test_https_is_verified(self):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key.pem",
                        "-out", "ca.pem", "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1"],
                       cwd=self.root, check=True, capture_output=True, timeout=PATIENCE)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.path("ca.pem"), self.path("key.pem"))
        self.serve(tls)
        self.refuses(2, "certificate[^$]*--registry-ca")
        self.assertEqual(self.requests, [])
        self.assertIn(LINE, self.ok("consume", "orders", "-e", "--decode", "--registry-ca", self.path("ca.pem")).out)


if __name__ == "__main__":
    unittest.main(verbosity=2)
