"""Keys, due times and discarded jobs in the HTTP API and in Chromium."""
import unittest
from urllib.parse import quote

from browser import Browser
from console_world import MARKUP, ConsoleWorld

ANA = "topics/accounts/keys/ana"


class Keys(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.create()
        self.api = self.start_console()

    def create(self):
        self.ok("topic", "create", "accounts", "-p", "3", "-c", "index.keys=true", "-c", "retention.ms=-1")

    def append(self, body, route=ANA, **headers):
        return self.api.request("POST", route, body, {name.replace("_", "-"): value for name, value in headers.items()})

    def test_an_etag_guards_an_append(self):
        self.refused(self.api.request("GET", ANA), 404, "no record")
        self.refused(self.append({"value": "x"}), 428, "If-Match")
        self.refused(self.append({"value": "x"}, If_Match="0"), 400, "ETag")
        first = self.append([{"value": "a"}, {"value": {"n": 1}}], If_None_Match="*")
        tag, found = first.headers["ETag"], self.api.request("GET", ANA)
        self.assertEqual((first.json()["offset"], found.headers["ETag"], found.json()["value"]), (1, tag, '{"n": 1}'))
        self.refused(self.append({"key": "bo", "value": "x"}, If_Match=tag), 400, "its key")
        second = self.append({"value": "c"}, If_Match=tag)
        for condition in {"If_Match": tag}, {"If_None_Match": "*"}:
            late = self.append({"value": "late"}, **condition)
            self.refused(late, 412, "offset 2")
            self.assertEqual(late.headers["ETag"], second.headers["ETag"])
        page = self.api.get(ANA + "/history?from=1&limit=1")
        self.assertEqual(([each["offset"] for each in page["records"]], page["next"], page["more"]), ([1], 2, True))
        self.ok("topic", "delete", "accounts", "--yes")
        self.create()
        self.assertEqual(self.append([{"value": "a"}] * 3, If_None_Match="*").json()["offset"], 2)
        self.refused(self.append({"value": "x"}, If_Match=second.headers["ETag"]), 412, "offset 2")

    def test_preconditions_follow_rfc_9110(self):
        def status(method, **headers):
            body = {"value": "x"} if method == "POST" else None
            return self.api.request(method, ANA, body, {name.replace("_", "-"): value for name, value in headers.items()}).status

        self.assertEqual([status("POST", If_Match="*"), status("GET", If_Match="*"), status("DELETE"), status("HEAD")], [412] + [404] * 3)
        tag = self.append({"value": "a"}, If_None_Match='"other"').headers["ETag"]
        for method in "GET", "HEAD":
            self.assertEqual([status(method, If_None_Match=each) for each in (tag, "W/" + tag, "*", '"a,b"')], [304, 304, 304, 200])
            self.assertEqual([status(method, If_Match=each) for each in (tag, "W/" + tag, "*", '"a,b"')], [200, 412, 200, 412])
        for method in "POST", "DELETE":
            self.assertEqual([status(method, If_Match="W/" + tag), status(method, If_None_Match=f'"a", W/{tag}'),
                              status(method, If_Match=tag, If_None_Match="*")], [412] * 3)
        self.assertEqual([status("POST", If_Match=f'"a,b", {tag}'), status("DELETE", If_Match=tag), status("POST", If_Match="*"),
                          status("DELETE"), status("GET")], [200, 412, 200, 200, 404])
        self.assertEqual([each["value"] for each in self.api.get(ANA + "/history")["records"]], ["a", "x", "x", None])
        self.refused(self.append({"value": "lost"}, "topics/accounts/records?key=ana", If_Match=tag), 400, "does not evaluate")

    def test_a_lookup_returns_bare_values_and_many_keys(self):
        self.api.call("POST", "topics/accounts/records", [{"key": "ana", "value": '{"n": 1.10}'}, {"key": "bo", "value": MARKUP},
                                                          *({"key": str(n), "value": str(n)} for n in range(150))])
        for key, value, kind in ("ana", '{"n": 1.10}', "application/json"), ("bo", MARKUP, "application/octet-stream"):
            found, head = (self.api.request(method, f"topics/accounts/keys/{key}/value") for method in ("GET", "HEAD"))
            self.assertEqual((found.body.decode(), found.headers["Content-Type"]), (value, kind))
            self.assertEqual((head.body, int(head.headers["Content-Length"])), (b"", len(found.body)))
        keys = [str(n) for n in range(160, -1, -1)] + ["7"]
        found = self.api.call("POST", "topics/accounts/keys", {"keys": keys})["records"]
        self.assertEqual([each and each["value"] for each in found], [key if int(key) < 150 else None for key in keys])
        self.assertEqual(self.api.call("POST", "topics/accounts/keys", {"keys": []}), {"records": []})

    def test_a_webhook_keeps_its_body_its_chosen_headers_and_its_trace(self):
        self.ok("topic", "create", "hooks", "-p", "1")
        route = "topics/hooks/records?format=raw&keepHeader=X-Signature&keepHeader=X-Absent"
        sent = {"Content-Type": "application/x-www-form-urlencoded", "X-Signature": "sha256=1", "X-Other": "2", "traceparent": "00-a-b-01"}
        self.assertEqual(self.api.request("POST", route, b"a=1&b=%20 \n", sent).status, 200)
        self.api.request("POST", "topics/hooks/records", {"value": "x", "headers": {"traceparent": "own"}}, {"traceparent": "00-a-b-01"})
        self.assertEqual(self.ok("consume", "hooks", "-e", "-f", "%v|%h;").out,
                         b"a=1&b=%20 \n|traceparent=00-a-b-01,x-signature=sha256=1;x|traceparent=own;")
        self.refused(self.api.request("POST", route, b"a", {**sent, "Origin": "https://evil.example"}), 403, "may change nothing")
        self.refused(self.api.request("POST", route + "&keepHeader=Cookie", b"a", sent), 400, "would store a login")

    def test_only_an_allowed_origin_gets_consent(self):
        shop, asking = "https://shop.example", {"Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": "if-match"}
        self.assertIsNone(self.api.request("GET", "topics", None, {"Origin": shop}).headers["Access-Control-Allow-Origin"])
        self.api = self.start_console("--allowed-origins", "https://Shop.example:443/,http://localhost:3000")
        preflight = self.api.request("OPTIONS", ANA, None, {"Origin": shop, **asking})
        self.assertEqual((preflight.status, preflight.headers["Access-Control-Allow-Headers"]), (204, "if-match"))
        for answer in preflight, self.append({"value": "a"}, Origin=shop, If_None_Match="*"), self.append({}, "nothing", Origin=shop):
            self.assertEqual(answer.headers["Access-Control-Allow-Origin"], shop)
            self.assertIsNone(answer.headers["Access-Control-Allow-Credentials"])
        self.assertEqual(self.api.get(ANA)["value"], "a")
        for method in "OPTIONS", "DELETE":
            refusal = self.api.request(method, ANA, None, {"Origin": "https://shop.example.evil.example", **asking})
            self.assertEqual((refusal.status, refusal.headers["Access-Control-Allow-Origin"]), (403, None))

    def test_a_delay_is_scheduled_and_a_dead_job_is_discarded(self):
        self.refused(self.api.request("POST", "topics/accounts/records?delay=1h", {"value": "x"}), 400, "index.due")
        self.ok("topic", "create", "jobs", "-c", "index.due=true")
        self.refused(self.api.request("POST", "topics/jobs/records?at=soon", {"value": "x"}), 400, "RFC 3339")
        self.api.call("POST", "topics/jobs/records?delay=1h", {"value": "later"})
        self.api.call("POST", "topics/jobs/records", [{"value": "fails"}] * 2)
        self.ok("queue", "work", "mail", "--from", "jobs", "-e", "--", "sh", "-c", "exit 65")
        self.assertEqual(self.api.call("POST", "queues/mail/discard", {"letters": [0]})["discarded"], 1)
        browser = Browser(self, self.api.url)
        browser.visit("queues/mail")
        browser.wait(lambda: browser.figure("Scheduled") == "1", "the scheduled job")
        browser.click("Discard all")
        browser.click("Discard")
        browser.see("No job is dead now")
        self.assertEqual(browser.errors(), [])

    def test_the_page_looks_a_key_up_and_appends(self):
        key = "a/b " + MARKUP
        self.append({"value": MARKUP}, "topics/accounts/keys/" + quote(key, safe=""), If_None_Match="*")
        browser = Browser(self, self.api.url)
        browser.visit("topics/accounts")
        browser.click("Keys")
        browser.see("Look up")
        browser.fill(key=key)
        browser.click("Look up")
        browser.see(MARKUP, "pre")
        browser.click("Append if unchanged")
        browser.fill(value="next")
        browser.click("Append")
        browser.see("Offset 1, at")
        browser.see("next", "pre")
        self.assertEqual(browser.errors(), [])


if __name__ == "__main__":
    unittest.main()
