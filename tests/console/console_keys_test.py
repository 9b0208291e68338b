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
        self.refused(self.append({"value": "x"}, If_Match=second.headers["ETag"]), 412, "another topic")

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
        browser.see("Offset 0: " + MARKUP)
        browser.click("Append if unchanged")
        browser.fill(value="next")
        browser.click("Append")
        browser.see("Offset 1: next")
        self.assertEqual(browser.errors(), [])


if __name__ == "__main__":
    unittest.main()
