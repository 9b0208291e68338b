"""The Keys tab, with schemas, long values, long histories and odd keys."""
import json
import random
import unittest

from selenium.webdriver.common.keys import Keys

from browser_world import BrowserWorld
from console_world import MARKUP
from framed_records import ORDER, avro, binary, bytes_of
from registry_world import RegistryWorld, framed
from tier import long_test


class Lookups(BrowserWorld, RegistryWorld):
    def setUp(self):
        super().setUp()
        self.ok("topic", "create", "orders", "-p", "1", "-c", "index.keys=true", "-c", "retention.ms=-1")

    def put(self, *records):
        self.api.call("POST", "topics/orders/records", list(records))

    def stored(self):
        return self.api.get("topics/orders/records")["records"]

    def append(self, value):
        self.browser.click("Append if unchanged")
        self.browser.fill(value=value)
        self.browser.click("Append")
        self.browser.dialog_closes()

    def test_values_are_encoded_as_the_topics_are(self):
        order = self.add_schema("orders-value", ORDER)
        self.put({"key": "a", "value": binary(order, 1, "tea")})
        for key in "a", "new":
            self.browser.visit("topics/orders/keys?key=" + key)
            self.append('{"id":2,"item":"ink"}')
            self.assertEqual(bytes_of(self.stored()[-1]["value"]), framed(order, avro(2, "ink")))
            self.browser.see(f"#{order}", "td .badge")

    def test_an_encoded_key_is_found_and_stays_encoded(self):
        name = self.add_schema("orders-key", '"string"')
        self.put({"key": binary(name, "ana"), "value": "first"})
        self.browser.visit("topics/orders/keys?key=ana")
        self.assertIn("first", self.browser.text("main"))
        self.append("second")
        self.assertEqual([bytes_of(each["key"]) for each in self.stored()], [framed(name, avro("ana"))] * 2)
        self.put({"key": "ana", "value": "plain"})
        self.browser.click("Look up")
        self.browser.wait(lambda: self.browser.text("pre").split() == ["second", "plain"], "both keys")

    @long_test
    def test_the_dialog_begins_with_the_present_record(self):
        headers = [{"key": MARKUP, "value": {"base64": "/wA="}}]
        self.put({"key": "a", "value": "one\r\ntwo", "headers": headers})
        self.browser.visit("topics/orders/keys?key=a")
        self.browser.click("Append if unchanged")
        self.assertEqual(self.browser.value("value"), "one\ntwo")
        self.browser.click("Append")
        self.browser.dialog_closes()
        self.assertEqual([(each["value"], each["headers"]) for each in self.stored()], [("one\r\ntwo", headers)] * 2)
        self.assertEqual(self.browser.find_all("#injected"), [])

    @long_test
    def test_enter_stores_nothing_and_an_empty_value_is_refused(self):
        self.browser.visit("topics/orders/keys?key=a")
        self.browser.click("Append if unchanged")
        self.browser.find("[name=value]").send_keys(Keys.ENTER, Keys.BACKSPACE)
        self.browser.wait(lambda: not self.browser.find_all("[aria-busy=true]"), "an answer")
        self.assertEqual(self.stored(), [])
        self.browser.click("Append")
        self.assertTrue(self.browser.find_all("dialog [name=value]:invalid"))

    @long_test
    def test_a_conflict_shows_the_other_value_and_can_be_settled(self):
        self.put({"key": "a", "value": "first"})
        self.browser.visit("topics/orders/keys?key=a")
        self.browser.click("Append if unchanged")
        self.browser.fill(value="mine")
        self.put({"key": "a", "value": "theirs"})
        self.browser.click("Append")
        for text in "still at offset 1", "theirs", "--if-offset 1":
            self.browser.see(text, "dialog")
        self.browser.click("Append")
        self.browser.dialog_closes()
        self.assertEqual([each["value"] for each in self.stored()], ["first", "theirs", "mine"])

    @long_test
    def test_a_value_is_shown_whole(self):
        self.put(*({"key": "a", "value": "x" * 5000 + end} for end in ("older", "newest")))
        self.browser.visit("topics/orders/keys?key=a")
        self.assertIn("xnewest", self.browser.text("main"))
        self.browser.find("[aria-label='Open offset 0']").click()
        self.browser.see("xolder", "dialog")

    def test_the_history_begins_with_the_newest_and_goes_both_ways(self):
        draw = random.Random(7)
        keys = [draw.choice("ab") for _ in range(500)] + ["b"] * 2000
        self.put(*({"key": key, "value": json.dumps(n)} for n, key in enumerate(keys)))
        wanted = [str(n) for n, key in enumerate(keys) if key == "a"][::-1]
        self.browser.visit("topics/orders/keys?key=a")
        for button, first in (None, 0), ("Older", 100), ("Older", 200), ("Newer", 100), ("Newer", 0):
            if button:
                self.browser.click(button)
            self.browser.wait(lambda: self.browser.text("tbody td:first-child").split() == wanted[first:first + 100], f"from {first} on")
        for limit in 1, 7, len(wanted), 1000:
            found, page = [], {"more": True, "next": 9999}
            while page["more"]:
                page = self.api.get(f"topics/orders/keys/a/history?newestFirst=true&limit={limit}&from={page['next']}")
                found += [each["value"] for each in page["records"]]
            self.assertEqual(found, wanted)

    @long_test
    def test_names_of_dots_are_names(self):
        for name in ".", "..":
            self.put({"key": name, "value": "of" + name})
            self.browser.visit("topics/orders/keys?key=" + name)
            self.assertIn("of" + name, self.browser.text("main"))
            self.append("next")
            self.assertEqual(self.stored()[-1]["key"], name)
            self.ok("group", "seek", name, "--topic", "orders", "--to", "end")
            self.browser.visit("groups/" + name)
            self.browser.see("orders", "td")
        for route, name in ("topics/orders/keys/a", ".."), ("topics/orders/keys/-", "a"), ("topics", "."), ("topics/-", ".."):
            self.assertEqual(self.api.request("GET", route, None, {"Pessoa-Name": name}).status, 400)

    @long_test
    def test_the_button_is_level_with_its_field(self):
        self.browser.visit("topics/orders/keys")
        field, button = (self.browser.find(f"main form {each}").rect for each in ("input", "button"))
        self.assertAlmostEqual(field["y"], button["y"], delta=2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
