"""The pages in Chromium, against three nodes. A script error or a violation of the policy fails a test."""
import http.server
import json
import threading
import unittest
from pathlib import Path
from urllib.parse import quote

from selenium.webdriver.common.keys import Keys

from browser import Browser
from console_world import MARKUP, ConsoleWorld
from tier import is_short_tier

PAGES = ["overview", "topics", "topics/orders", "topics/orders/partitions", "topics/orders/consumers", "topics/orders/settings",
         "groups", "groups/billing", "queues", "queues/mail", "query", "transactions", "streams", "connectors", "failover", "actors",
         "mirrors", "load", "moves", "bucket", "access", "schemas"]


class EmptyPage(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(b"<body>another site</body>")

    def log_message(self, *arguments):
        pass


class Pages(ConsoleWorld):
    """Few tests with several steps each, because a cluster and a browser take seconds to start."""

    def setUp(self):
        super().setUp()
        self.start_three_nodes()
        self.api = self.start_console()
        self.browser = Browser(self, self.api.url)

    def test_a_user_creates_produces_searches_tails_resets_and_deletes(self):
        self.create_topic()
        self.produce_and_read_a_large_integer()
        self.import_and_search()
        self.tail()
        self.reset_group()
        self.change_setting_and_delete()

    def create_topic(self):
        self.browser.visit("topics")
        self.browser.see("No topics yet")
        self.browser.click("Create topic")
        self.browser.fill(name="or ders", partitions="2")
        self.browser.click("Create")
        self.browser.see("or ders", "dialog .notice.bad")
        self.browser.fill(name="orders")
        self.browser.see("pessoa topic create orders -p 2", "dialog")
        self.browser.click("Create")
        self.browser.see("No records yet")

    def produce_and_read_a_large_integer(self):
        value = '{"id":9223372036854775807,"price":1.10,"tags":[],"text":"a, \\"b\\": {"}'
        self.browser.click("Produce")
        self.browser.fill(key="42", value=value)
        self.browser.click("Produce")
        self.browser.see(value, "td")
        self.browser.find("tbody button").click()
        self.browser.see('{\n  "id": 9223372036854775807,\n  "price": 1.10,\n  "tags": [],\n  "text": "a, \\"b\\": {"\n}', "pre")
        self.browser.click("Hex")
        self.browser.see("00000000  34 32", "pre")
        self.browser.click("Send again")
        self.browser.click("Send")
        self.browser.see("at offset 1")
        self.browser.press(Keys.ESCAPE)
        self.browser.dialog_closes()
        self.assertEqual(self.ok("consume", "orders", "-e").out.decode(), f"{value}\n" * 2)

    def import_and_search(self):
        Path(self.path("in.jsonl")).write_text("".join(json.dumps({"key": str(n), "value": f"order-{n}"}) + "\n" for n in range(300)))
        self.browser.click("Import")
        self.browser.find("[name=file]").send_keys(self.path("in.jsonl"))
        self.browser.click("Import")
        self.browser.see("100 records", "h2")
        self.browser.click("More")
        self.browser.see("302 records", "h2")
        self.browser.fill(contains="order-29\n")
        self.browser.see("11 records in 302 searched")
        self.browser.driver.refresh()  # the filter is in the URL
        self.browser.see("11 records in 302 searched")

    def tail(self):
        self.browser.fill(contains="live")
        self.browser.click("Tail")
        self.browser.wait(lambda: self.ok("produce", "orders", stdin=b"live-first\n") and "live-first" in self.browser.text("td"),
                          "the tail")
        self.ok("produce", "orders", "-p", "0", stdin="".join(f"live-{n}\n" for n in range(1500)).encode())
        self.browser.see("live-1499", "td")
        self.assertEqual(len(self.browser.find_all("tbody tr")), 1000)
        self.browser.click("Stop")
        self.browser.see("Stopped")

    def reset_group(self):
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "end")
        self.browser.click("Consumer groups")
        self.browser.click("billing")
        self.browser.click("Reset offsets")
        self.browser.fill(to="-3")
        self.browser.click("Preview")
        self.browser.see("-3", "dialog td")
        self.assertEqual([each["lag"] for each in self.api.get("groups/billing")["offsets"]], [0, 0])
        self.browser.click("Reset offsets")
        self.browser.wait(lambda: self.browser.figure("Lag") == "6", "the new lag")

    def change_setting_and_delete(self):
        self.browser.visit("topics/orders/settings")
        self.browser.find("[aria-label='Edit retention.ms']").click()
        self.browser.fill(value="2d\n")
        self.browser.click("Save")
        self.browser.wait(lambda: self.browser.figure("Retention") == "2d", "the new retention")
        self.browser.click("Delete topic")
        self.browser.fill(confirmation="order\n")
        self.assertEqual(self.api.get("topics/orders")["name"], "orders")
        self.browser.fill(confirmation="orders\n")
        self.browser.see("No topics yet")

    def test_markup_stays_text_and_a_foreign_page_changes_nothing(self):
        self.ok("topic", "create", "orders")
        record = {"key": MARKUP, "value": MARKUP + "\u202e\x1b", "headers": [{"key": MARKUP, "value": MARKUP}]}
        self.api.call("POST", "topics/orders/records", record)
        self.spawn("consume", "orders", "-g", MARKUP)
        self.until(lambda: self.api.request("GET", "groups/" + quote(MARKUP, safe="")).json().get("members"))
        encoded = quote(MARKUP, safe="")
        for route in "groups", "groups/" + encoded, "actors", "topics/" + encoded, "topics/orders?contains=" + encoded:
            self.browser.visit(route)
            self.browser.see(MARKUP, "main")
            self.assertEqual(self.browser.find_all("main img, #injected"), [], route)
        self.browser.find("tbody button").click()
        self.browser.see(MARKUP + "\\u202e\\u001b", "pre")
        self.assertEqual(self.browser.text("dialog").count(MARKUP), 4)
        self.assertIsNone(self.browser.script("return window.injected"))
        self.assertEqual(self.browser.errors(), [])

        # The check for errors does see a violation.
        self.assertEqual(self.browser.script("try { document.body.innerHTML = 'a' } catch (e) { return e.name }"), "TypeError")
        self.assertRegex(str(self.browser.errors()), "TrustedHTML")
        self.attempt_changes_from_another_port()
        self.assertEqual(len(self.api.get("topics/orders/records")["records"]), 1)

    def attempt_changes_from_another_port(self):
        site = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), EmptyPage))
        threading.Thread(target=site.serve_forever, daemon=True).start()
        self.addCleanup(site.shutdown)
        self.browser.driver.get(f"http://127.0.0.1:{site.server_port}/")
        read = self.browser.driver.execute_async_script("""const [topic, done] = arguments, records = topic + '/records';
            const body = '{"value":"x"}';
            Promise.allSettled([
              fetch(records).then(answer => answer.text()),
              fetch(topic, {method: 'DELETE'}),
              fetch(records, {method: 'POST', body, headers: {'Content-Type': 'application/json'}}),
              fetch(records, {method: 'POST', body, mode: 'no-cors'}),
              fetch(records, {method: 'POST', body: new Blob([body]), mode: 'no-cors'}),
            ]).then(outcomes => done(outcomes[0].status));""", self.api.url + "/api/v1/topics/orders")
        self.assertEqual(read, "rejected")
        self.browser.script("""const form = document.createElement('form');
            Object.assign(form, {method: 'post', enctype: 'text/plain', action: arguments[0]});
            form.append(Object.assign(document.createElement('input'), {name: '{"value":"', value: '"}'}));
            document.body.appendChild(form).submit();""", self.api.url + "/api/v1/topics/orders/records")
        self.browser.see("may change nothing")
        self.browser.errors()  # those of the foreign page

    def test_every_page_works_narrow_in_both_themes_and_by_keyboard(self):
        self.ok("produce", "orders", "--create", "--atomic", stdin=b"a" * 500 + b"\n")
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")
        self.ok("queue", "create", "mail", "--from", "orders")
        self.ok("cluster", "health", "-e")
        self.browser.resize(380, 700)
        for route in ("topics/orders", "groups/billing", "failover", "moves", "access") if is_short_tier else PAGES:
            self.browser.visit(route)
            self.browser.wait(lambda: not self.browser.find_all(".notice.bad"), route + " without an error")
            self.assertLessEqual(self.browser.script("return document.documentElement.scrollWidth"), 380, route)

        def brightness():
            return int(self.browser.script("return getComputedStyle(document.body).backgroundColor.match(/\\d+/)[0]"))
        self.browser.resize(1200, 800)
        self.browser.prefer("light")
        self.assertGreater(brightness(), 200)
        self.browser.prefer("dark")
        self.assertLess(brightness(), 50)
        self.browser.click("Light or dark")
        self.browser.driver.refresh()
        self.browser.wait(lambda: brightness() > 200, "the chosen theme")

        for label in "Topics", "orders", "Produce":
            self.tab_to(label)
            self.browser.press(Keys.ENTER)
        self.browser.press("key", Keys.TAB, Keys.TAB, "typed")
        self.tab_to("Produce")
        self.browser.press(Keys.ENTER)
        self.browser.see("typed", "td")

    def tab_to(self, label):
        def arrives():
            self.browser.press(Keys.TAB)
            return self.browser.script("return document.activeElement.textContent") == label
        self.browser.wait(arrives, f"the focus on {label}")


if __name__ == "__main__":
    unittest.main()
