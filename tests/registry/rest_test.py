"""Confluent's REST API, as `pessoa registry` serves it."""
import base64
import json
import re
import signal
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import ANY
from urllib.parse import quote

from registry_world import STORE, avro_record
from rest_world import MEDIA_TYPE, Registry, RestWorld, schema_body
from secured_world import SecuredWorld
from world import suspend

FIRST = avro_record("Order", id="long")
SECOND = avro_record("Order", id="long", note=("string", ""))
BREAKING = avro_record("Order", id="long", price="double")
PROTO = 'syntax = "proto3";\n// a comment\nmessage M { string a = 1; }\n'
# The same, as a FileDescriptorProto of the file m.proto.
DESCRIPTOR = base64.b64encode(b'\n\x07m.proto"\x11\n\x01M\x12\x0c\n\x01a\x18\x01 \x01(\tR\x01ab\x06proto3').decode()


class Scales(RestWorld):
    def test_a_changed_scale_is_logged_or_refused_as_the_setting_says(self):
        def price(scale):
            return avro_record("Order", price={"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": scale})

        def command(verb, schema):
            return self.run_command("schema", verb, "s", "-", "--type", "avro", stdin=json.dumps(schema).encode())

        self.node = self.start()
        api = self.start_registry()
        self.ok("schema", "scales", "--set", "free")
        self.assertEqual([api.register("s", price(2)), api.register("s", price(3))], [1, 2])
        self.assertRegex(Path(self.path("registry.log")).read_text(), "warning: version 2 of subject 's' changes Order.price")
        self.assertEqual(self.ok("schema", "scales", "--set", "fixed").out, b"FIXED\n")
        refused = api.request("POST", "subjects/s/versions", schema_body(price(4)))
        self.assert_error(409, refused, "scales are FIXED: Order.price")
        self.assertFalse(api.call("POST", "compatibility/subjects/s/versions/latest", schema_body(price(4)))["is_compatible"])
        self.assertEqual([command(verb, price(4)).status != 0 for verb in ("check", "add")], [True, True])
        self.assertEqual(api.register("s", price(2)), 1)  # serializers of earlier versions still start
        self.ok(*re.search("'pessoa (.*)'", refused.json()["message"])[1].replace("SUBJECT", "s").split())
        self.assertEqual(api.register("s", price(4)), 3)
        self.assertEqual(self.ok("schema", "scales", "s", "--unset").out, b"FIXED\n")


class Routes(RestWorld):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.api = self.start_registry()

    def fails_with(self, code, method, route, body=None, pattern=".", headers=None):
        self.assert_error(code, self.api.request(method, route, body, headers), pattern)

    def test_an_empty_registry_answers_without_creating_the_store(self):
        for route, expected in {"": {}, "subjects": [], "schemas": [], "contexts": ["."], "contexts?contextPrefix=.a": [],
                                "schemas/types": ["JSON", "PROTOBUF", "AVRO"], "config": {"compatibilityLevel": "BACKWARD"},
                                "mode": {"mode": "READWRITE"}}.items():
            self.assertEqual(self.api.get(route), expected, route)
        for route in "1", "1/schema", "1/subjects", "1/versions", "x", "4294967297":
            self.fails_with(40403, "GET", "schemas/ids/" + route)
        for route in "", "/1", "/latest/schema", "/1/referencedby":
            self.fails_with(40401, "GET", "subjects/s/versions" + route)
        self.fails_with(40401, "POST", "subjects/s", schema_body(FIRST))
        self.fails_with(40401, "DELETE", "subjects/s")
        self.fails_with(404, "GET", "associations/resources/-/orders?resourceType=topic")
        self.fails_with(404, "GET", "api/v1/topics")
        self.fails_with(405, "PUT", "subjects/s", {}, "POST or DELETE")
        self.fails(4, STORE, "topic", "describe", STORE)

    def test_schemas_are_registered_found_and_listed(self):
        api = self.api
        self.assertEqual([api.register("a", FIRST), api.register("a", SECOND), api.register("a", FIRST), api.register("b", SECOND),
                          api.register("ab", "{}", schemaType="JSON")], [1, 2, 1, 2, 3])
        live = {"deleted": False, "guid": ANY}
        first = live | {"subject": "a", "version": 1, "id": 1, "schema": json.dumps(FIRST)}
        second = live | {"subject": "a", "version": 2, "id": 2, "schema": json.dumps(SECOND)}
        other = live | {"subject": "ab", "version": 1, "id": 3, "schemaType": "JSON", "schema": "{}"}
        for route, expected in {
                "subjects": ["a", "ab", "b"], "subjects/": ["a", "ab", "b"], "/subjects?unknown=1": ["a", "ab", "b"],
                "subjects?subjectPrefix=a": ["a", "ab"], "subjects?subjectPrefix=:*:": ["a", "ab", "b"],
                "subjects?subjectPrefix=:.:b": ["b"], "subjects?offset=1&limit=1": ["ab"], "subjects?offset=9&limit=-1": [],
                "subjects/a/versions": [1, 2], "subjects/:.:a/versions/?offset=1": [2], "contexts/./subjects/a/versions": [1, 2],
                "subjects/a/versions/1": first, "subjects/a/versions/latest": second, "subjects/a/versions/-1": second,
                "subjects/a/versions/1/schema": FIRST, "subjects/a/versions/1?format=serialized": first,
                "schemas/ids/1?subject=b": first, "schemas/ids/1/schema": FIRST,
                "schemas/ids/3?fetchMaxId=True": other | {"maxId": 3}, "schemas/ids/2?subject=b": second | {"subject": "b", "version": 1},
                "schemas/ids/2/subjects": ["a", "b"], "schemas/ids/2/versions?limit=1": [{"subject": "a", "version": 2}],
                "schemas?subjectPrefix=a": [first, second, other], "schemas?latestOnly=true&limit=2": [second, other]}.items():
            self.assertEqual(api.get(route), expected, route)
        self.assertEqual(api.call("POST", "subjects/a?normalize=false", schema_body(json.dumps(FIRST, indent=2, sort_keys=True))), first)
        self.fails_with(40403, "POST", "subjects/b", schema_body(FIRST))
        self.fails_with(40402, "GET", "subjects/a/versions/3")
        for version in "0", "-2", "new", "2147483648":
            self.fails_with(42202, "GET", "subjects/a/versions/" + version)
        self.assertEqual(api.register("c", '"string"'), api.register("d", {"type": "string"}))

    def test_a_subject_may_have_any_printable_name(self):
        names = sorted(["a/b.proto", "a b+c", "100%", "größe", "<b>\"", "latest"])
        for name in names:
            self.api.register(quote(name, safe=""), FIRST)
            self.assertEqual(self.api.get(f"subjects/{quote(name, safe='')}/versions/1")["subject"], name)
        for name in "%00", "%FF", ":.:", ":.other:s", "x" * 1025:
            self.fails_with(42208, "POST", f"subjects/{name}/versions", schema_body(FIRST))
        for route in "subjects?subjectPrefix=:.other:", "config/:.other:", "schemas/ids/1?subject=:.other:s":
            self.fails_with(42208, "GET", route, pattern="context")
        self.fails_with(42208, "PUT", "config/%FF", {"compatibility": "NONE"})
        self.fails_with(404, "DELETE", "subjects//versions")
        self.assertEqual(self.api.get("subjects"), names)

    def test_deletion_is_soft_and_then_permanent(self):
        api = self.api
        api.register("s", FIRST)
        api.register("s", SECOND)
        self.fails_with(40407, "DELETE", "subjects/s/versions/2?permanent=true")
        self.assertEqual(api.call("DELETE", "subjects/s/versions/latest"), 2)
        self.fails_with(40406, "DELETE", "subjects/s/versions/2")
        self.fails_with(40402, "GET", "subjects/s/versions/2")
        self.fails_with(40403, "POST", "subjects/s", schema_body(SECOND))
        self.assertTrue(api.call("POST", "subjects/s?deleted=true", schema_body(SECOND))["deleted"])
        self.assertEqual([api.get(f"subjects/s/versions?{flag}=true") for flag in ("x", "deleted", "deletedOnly", "deletedAsNegative")],
                         [[1], [1, 2], [2], [1, -2]])
        self.assertEqual([api.get("schemas/ids/2/schema"), api.get("subjects/s/versions/2/schema?deleted=true")], [SECOND, SECOND])
        self.assertEqual([api.get("schemas/ids/2/subjects"), api.get("schemas/ids/2/subjects?deleted=true")], [[], ["s"]])
        self.assertEqual([len(api.get("schemas")), len(api.get("schemas?deleted=true"))], [1, 2])
        self.fails_with(400, "DELETE", "subjects/s/versions/2?permanent=yes")
        self.assertEqual(api.call("DELETE", "subjects/s/versions/2?permanent=true"), 2)
        self.fails_with(40403, "GET", "schemas/ids/2")

        self.fails_with(40405, "DELETE", "subjects/s?permanent=true")
        self.assertEqual(api.get("subjects?deletedOnly=true"), [])
        self.assertEqual(api.call("DELETE", "subjects/s"), [1])
        self.fails_with(40404, "DELETE", "subjects/s")
        self.assertEqual([api.get("subjects"), api.get("subjects?deleted=true"), api.get("subjects?deletedOnly=true")], [[], ["s"], ["s"]])
        self.assertEqual(api.call("DELETE", "subjects/s?permanent=true"), [1])
        self.assertEqual(api.get("subjects?deleted=true"), [])
        self.assertEqual(api.register("s", BREAKING), 3)

    def test_compatibility_is_checked_and_configured(self):
        api = self.api

        def check(route, schema):
            return api.call("POST", "compatibility/subjects/s/" + route, schema_body(schema))
        self.assertEqual(check("versions/latest", FIRST), {"is_compatible": True})
        self.fails_with(40402, "POST", "compatibility/subjects/s/versions/1", schema_body(FIRST))
        api.register("s", FIRST)
        self.assertEqual(check("versions/1?verbose=true", SECOND), {"is_compatible": True, "messages": []})
        self.assertEqual(check("versions", BREAKING), {"is_compatible": False})
        self.assertIn("price", check("versions/latest?verbose=true", BREAKING)["messages"][0])
        self.assertFalse(check("versions?verbose=true", "{")["is_compatible"])
        self.fails_with(42201, "POST", "compatibility/subjects/s/versions", schema_body("{"))
        self.fails_with(40402, "POST", "compatibility/subjects/s/versions/2", schema_body(FIRST))
        self.fails_with(409, "POST", "subjects/s/versions", schema_body(BREAKING), "BACKWARD.*price")

        self.fails_with(40408, "GET", "config/s")
        self.fails_with(40401, "DELETE", "config/s")
        for body in {}, {"compatibility": "SOME"}, {"compatibility": 1}, {"compatibilityLevel": "FULL", "normalize": True}:
            self.fails_with(42203, "PUT", "config", body)
        self.assertEqual(api.call("PUT", "config", {"normalize": True}), {"normalize": True})
        self.assertEqual(api.call("PUT", "config/:.:", {"compatibility": "full"}), {"compatibility": "FULL"})
        self.assertEqual(api.get("config/s?defaultToGlobal=true"), {"compatibilityLevel": "FULL"})
        api.call("PUT", "config/s", {"compatibility": "FORWARD", "alias": "", "defaultRuleSet": None, "validateFields": False})
        self.assertEqual(api.get("config/s"), {"compatibilityLevel": "FORWARD"})
        self.assertEqual(api.register("s", BREAKING), 2)
        self.assertEqual(api.call("DELETE", "config/s"), {"compatibilityLevel": "FORWARD"})
        self.assertEqual(api.call("DELETE", "config"), {"compatibilityLevel": "FULL"})
        self.assertEqual(api.get("config/"), {"compatibilityLevel": "BACKWARD"})

    def test_modes_refuse_changes_or_import_ids(self):
        api = self.api
        api.register("s", FIRST)
        self.fails_with(40409, "GET", "mode/s")
        self.fails_with(42204, "PUT", "mode", {"mode": "FORWARD"})
        self.assertEqual(api.call("PUT", "mode", {"mode": "READONLY"}), {"mode": "READONLY"})
        self.assertEqual(api.get("mode/s?defaultToGlobal=true"), {"mode": "READONLY"})
        self.assertEqual(api.register("s", FIRST), 1)
        self.fails_with(42205, "POST", "subjects/s/versions", schema_body(SECOND))
        self.fails_with(42205, "DELETE", "subjects/s")
        self.assertEqual(api.call("DELETE", "mode"), {"mode": "READONLY"})

        self.fails_with(42205, "POST", "subjects/s/versions", schema_body(SECOND, id=70))
        self.fails_with(42205, "PUT", "mode/s", {"mode": "IMPORT"})
        api.call("PUT", "mode/s?force=true", {"mode": "IMPORT"})
        self.assertEqual(api.get("mode/s"), {"mode": "IMPORT"})
        self.assertEqual(api.call("POST", "subjects/s/versions", schema_body(BREAKING, id=70, version=7)),
                         {"id": 70, "version": 7, "guid": ANY})
        self.fails_with(42205, "POST", "subjects/s/versions", schema_body(SECOND, id=70))
        self.fails_with(42207, "POST", "subjects/s/versions", schema_body(SECOND, id=71, version=7))
        self.assertEqual(api.call("DELETE", "mode/s"), {"mode": "IMPORT"})
        self.assertEqual(api.call("POST", "subjects/s", schema_body(BREAKING))["id"], 70)
        self.assertEqual([api.register("t", BREAKING), api.register("u", SECOND, id=-1, version=0)], [70, 71])

        self.api = self.start_registry("--read-only")
        self.assertEqual([self.api.register("t", BREAKING), self.api.call("POST", "subjects/t", schema_body(BREAKING))["id"]], [70, 70])
        for request in ("POST", "subjects/v/versions", schema_body(FIRST)), ("DELETE", "subjects/t"), ("PUT", "mode", {"mode": "READONLY"}):
            self.fails_with(40301, *request, pattern="read-only")

    def test_a_referenced_version_stays(self):
        api = self.api
        api.register("order", FIRST)
        parcel, reference = avro_record("Parcel", order="Order"), {"name": "Order", "subject": "order", "version": 1}
        for references in [], {}, [{"name": "Order"}], [7], [{**reference, "version": 2}], [{**reference, "version": 0}], [reference] * 101:
            self.fails_with(42201, "POST", "subjects/parcel/versions", schema_body(parcel, references=references))
        self.assertEqual(api.register("parcel", parcel, references=[{**reference, "subject": ":.:order", "version": -1}]), 2)
        self.assertEqual(api.get("schemas/ids/2")["references"], [reference])
        self.fails_with(42210, "GET", "schemas/ids/2?format=resolved")
        self.assertEqual(api.get("subjects/order/versions/latest/referencedby"), [2])
        self.fails_with(42206, "DELETE", "subjects/order/versions/1", pattern="parcel")
        self.fails_with(42206, "DELETE", "subjects/order")
        api.call("DELETE", "subjects/parcel")
        self.assertEqual([api.get("subjects/order/versions/1/referencedby" + query) for query in ("", "?deleted=true")], [[], [2]])
        self.assertEqual(api.call("DELETE", "subjects/order"), [1])

    def test_protobuf_is_found_and_served_in_both_spellings(self):
        api = self.api
        self.assertEqual(api.register("text", PROTO, schemaType="PROTOBUF"), 1)
        self.assertEqual(api.call("POST", "subjects/text", schema_body(DESCRIPTOR, schemaType="PROTOBUF"))["schema"], PROTO)
        self.assertEqual(api.register("descriptor", DESCRIPTOR, schemaType="PROTOBUF"), 1)
        self.assertEqual(api.request("GET", "schemas/ids/1/schema").body.decode(), PROTO)
        for route in "schemas/ids/1", "subjects/text/versions/1":
            serialized = api.get(route + "?format=serialized")["schema"]
            self.assertIn(b"\n\x01a\x18\x01 \x01(\t", base64.b64decode(serialized, validate=True))
        renamed = base64.b64encode(base64.b64decode(DESCRIPTOR).replace(b"\x01M", b"\x01N")).decode()
        self.assertEqual(api.register("renamed", renamed, schemaType="PROTOBUF"), 2)
        self.assertIn("message N", api.get("schemas/ids/2")["schema"])

    def test_bad_and_unsupported_requests_store_nothing(self):
        route = "subjects/s/versions"
        for code, body in [(422, b""), (400, b"{"), (400, b"[]"), (400, b'{"schema":"\xff"}'), (400, b"[" * 3_000_000),
                           (400, b'{"x":[' + b"0," * 3_000_000 + b"0]}"), (42201, {}), (42201, {"schema": FIRST}),
                           (42201, schema_body("record")), (42201, schema_body("[" * 100_000)), (42209, schema_body(" " * 2**20 + '"int"')),
                           (42201, schema_body(FIRST, schemaType="XML")), (42201, schema_body(FIRST, id=1.5)),
                           (42202, schema_body(FIRST, version=2**31)),
                           (42210, schema_body(FIRST, ruleSet={"domainRules": [{"type": "ENCRYPT"}]})),
                           (42210, schema_body(FIRST, metadata={"properties": {"owner": ""}}))]:
            self.fails_with(code, "POST", route, body)
        self.fails_with(413, "POST", route, None, "1 MiB", {"Content-Length": str(17 << 20)})
        for field in {"alias": "t"}, {"compatibilityGroup": "major"}, {"validateFields": True}, {"compatibilityPolicy": "LENIENT"}:
            self.fails_with(42210, "PUT", "config/s", {"compatibility": "NONE", **field}, next(iter(field)))
        for code, query in (400, "offset=-1"), (400, "limit=x"), (400, "limit=%"), (42210, "format=logical"), (42210, "ruleType=CEL"):
            self.fails_with(code, "GET", "schemas?" + query)
        self.fails_with(40408, "GET", "config/s")
        self.assertEqual(self.api.get("subjects"), [])

        self.api.register("s", FIRST, schemaType=None, references=None, ruleSet={"domainRules": []}, metadata={"tags": {}}, unknown=1)
        largest = '{"type":"int","doc":"' + "é" * (2**19 - 12) + '" }'
        self.assertEqual(len(largest.encode()), 2**20)
        self.assertEqual(self.api.get(f"schemas/ids/{self.api.register('large', largest)}")["schema"], largest)
        self.assert_within_memory(self.api)

    def test_it_has_the_guards_of_the_console(self):
        body = schema_body(FIRST)
        self.fails_with(421, "GET", "subjects", None, "this registry.*--allowed-hosts.*--public-url", {"Host": "other.invalid"})
        self.fails_with(403, "POST", "subjects/s/versions", body, headers={"Origin": "http://other.invalid"})
        self.fails_with(415, "POST", "subjects/s/versions", body, MEDIA_TYPE.replace("+", "."), {"Content-Type": "text/plain"})
        for kind in "application/json", "application/vnd.schemaregistry+json", MEDIA_TYPE:
            headers = {"Content-Type": kind + "; charset=utf-8", "Accept": kind + ", */*"}
            answer = self.api.request("POST", "subjects/s/versions", body, headers)
            self.assertEqual((answer.status, answer.headers["Content-Type"]), (200, kind))
        self.fails(2, "the registry is not served beyond", "registry", "--listen", "127.0.0.1:0", "--public-url", "http://r.invalid")
        named = self.start_registry("--public-url", "http://r.invalid:8081", "--allowed-hosts", "registry", "--insecure")
        for host in "r.invalid:8081", "registry:80":
            self.assertEqual(named.get("subjects", {"Host": host}), ["s"])
        for path in "livez", "readyz":
            self.until(lambda: named.request("GET", path, None, {"Host": "other.invalid"}).status == 200, path)

    def test_a_store_that_is_deleted_and_filled_again_is_read_anew(self):
        self.api.register("old", FIRST)
        self.ok("topic", "delete", STORE, "--yes")
        self.assertEqual(self.start_registry().register("new", SECOND), 1)
        self.assertEqual([self.api.get("subjects"), self.api.get("schemas/ids/1/schema")], [["new"], SECOND])
        self.ok("topic", "delete", STORE, "--yes")
        self.assertEqual(self.api.get("subjects"), [])
        self.assertEqual(self.api.register("third", BREAKING), 1)


class Secured(RestWorld, SecuredWorld):
    def create_owner(self):
        self.user("owner", "--produce", STORE)
        self.ok("acl", "add", "owner", "create", "--topic", STORE)

    def test_callers_have_the_rights_of_their_users(self):
        self.node()
        self.create_owner()
        self.user("producer", "--produce", "orders")
        self.user("consumer", "--consume", "orders", "--group", "g")
        self.user("nobody")
        certificate, key = self.certificate("registry", "/CN=localhost")
        tls = self.tls()
        tls.load_verify_locations(certificate)
        tls.check_hostname = False
        api = self.start_registry("--tls-cert", certificate, "--tls-key", key, tls=tls)
        self.assertEqual(api.get(""), {})
        self.assertIn("Basic", api.request("GET", "subjects").headers["WWW-Authenticate"])
        for stranger in api, api.as_user("owner", "wrong"):
            self.assert_error(401, stranger.request("GET", "subjects"))
        self.assertEqual(api.as_user("owner").register("orders-value", FIRST), 1)
        for name in "producer", "consumer":
            reader = api.as_user(name)
            self.assertEqual([reader.get("schemas/ids/1/schema"), reader.register("orders-value", FIRST)], [FIRST, 1])
            self.assert_error(40301, reader.request("POST", "subjects/orders-value/versions", schema_body(SECOND)), STORE)
            self.assert_error(40301, reader.request("DELETE", "subjects/orders-value"))
        for route in "schemas/ids/1", "subjects", "config":
            self.assert_error(40301, api.as_user("nobody").request("GET", route), STORE)

        self.ok("acl", "add", "consumer", "read", "--deny", "--topic", STORE)
        self.ok("user", "delete", "producer")
        self.until(lambda: api.as_user("consumer").request("GET", "schemas/ids/1").status == 403, "the end of the right")
        self.until(lambda: api.as_user("producer").request("GET", "schemas/ids/1").status == 401, "the end of the login")
        self.assertEqual(api.as_user("owner").get("subjects/orders-value/versions"), [1])

    def test_a_registry_that_cannot_serve_is_not_ready(self):
        node = self.node()
        without_secret = {name: "" for name in ("PESSOA_SECRET_FILE", "PESSOA_SECRET")}
        start = "registry", "--listen", "127.0.0.1:0"
        self.assertEqual(self.fails(5, "restart the registry with --client-settings", *start, env=without_secret).out, b"")
        stranger, _ = self.certificate("stranger", "/CN=stranger")
        settings = self.save("stranger.conf", f"security.protocol=sasl_ssl\nssl.ca.location={stranger}\n".encode())
        self.assertEqual(self.fails(5, "security authority", *start, "--client-settings", settings).out, b"")

        self.addCleanup(node.process.send_signal, signal.SIGCONT)
        suspend(node.process)
        waiting = self.spawn(*start, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertIn(b"not ready until the cluster answers", waiting.stdout.readline())
        node.process.send_signal(signal.SIGCONT)
        self.assertIn(b"ready url=", waiting.stdout.readline() + waiting.stdout.readline())

    def test_a_registry_that_runs_while_the_cluster_is_secured_names_the_remedy(self):
        self.node()
        self.ok("security", "relax")
        secret = self.env.pop("PESSOA_SECRET_FILE")
        api = self.start_registry()
        self.assertEqual(api.get("subjects"), [])
        self.ok("security", "enforce", "--yes", "--secret-file", secret)
        self.until(lambda: api.request("GET", "subjects").status == 403, "the refusal")
        self.assert_error(40301, api.request("GET", "subjects"), "restart the registry with --client-settings")

    def test_known_ids_are_answered_while_others_wait_for_the_cluster(self):
        node = self.node()
        self.create_owner()
        self.user("late", "--produce", STORE)
        api = self.start_registry().as_user("owner")
        api.register("s", FIRST)
        for stop in signal.SIGSTOP, signal.SIGKILL:
            node.process.send_signal(stop)
            requests = [("GET", "subjects"), ("GET", "schemas/ids/2"), ("POST", "subjects/s/versions", schema_body(SECOND))] * 12
            with ThreadPoolExecutor(40) as pool:
                began = time.monotonic()
                waiting = [pool.submit(api.request, *request) for request in requests]
                waiting.append(pool.submit(api.as_user("late").request, "GET", "schemas/ids/1"))
                answered = 0
                while not all(each.done() for each in waiting):
                    self.assertEqual(api.get("schemas/ids/1/schema"), FIRST)
                    answered += sum(not each.done() for each in waiting) > 30
                    time.sleep(0.05)
            self.assertLess(time.monotonic() - began, 20)
            self.assertGreater(answered, 5)
            for each in waiting:
                self.assert_error(50001, each.result())


class Development(RestWorld):
    def test_dev_up_starts_a_registry_and_dev_down_stops_it(self):
        self.fails(2, "--console", "dev", "up", "--registry-port", "0")
        self.addCleanup(self.run_command, "dev", "down", "--purge")
        url = re.search(r"the registry is at (\S+)", self.ok("dev", "up", "--console", "--registry-port", "0").err.decode())[1]
        self.assertEqual(Registry(url).register("s", FIRST), 1)
        self.assertEqual(self.ok("dev", "up", "--console", "--output", "json").json()["registry"], url)
        self.assertIn(f"registry: {url}\n", self.ok("dev", "status").out.decode())
        self.ok("dev", "down")
        self.assertRaises(ConnectionRefusedError, Registry(url).socket)
        self.assertNotIn("registry", self.ok("dev", "status", "--output", "json").json())


if __name__ == "__main__":
    unittest.main()
