"""A confirmation does what its dialog has shown, or nothing."""
import unittest

from selenium.webdriver.common.keys import Keys

from browser_world import BrowserWorld
from record_history import await_markers
from tier import long_test

# The answers to dry runs wait for release().
HOLD_PREVIEWS = """const send = fetch, released = new Promise(resolve => window.release = resolve);
    window.fetch = async (url, options) => {
      const answer = await send(url, options);
      if ((await options.body?.text())?.includes('"dryRun":true')) {
        window.isHeld = true;
        await released;
        setTimeout(() => window.isShown = true, 300);
      }
      return answer;
    };"""


class Previews(BrowserWorld):
    def setUp(self):
        super().setUp()
        self.write("orders", range(40))

    def committed(self):
        return self.api.get("groups/billing")["offsets"][0]["committed"]

    def stored(self):
        return self.api.get("topics/orders?count=true")["records"]

    def open_reset(self):
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "20")
        self.browser.visit("groups/billing")
        self.browser.click("Reset offsets")

    def test_a_reset_goes_to_the_previewed_offsets_and_shows_the_former_ones(self):
        self.open_reset()
        self.browser.fill(to="end\n")
        self.browser.see("20\t40\t+20", "dialog tr")
        self.write("orders", range(5))
        self.browser.click("Reset offsets")
        self.until(lambda: self.committed() != 20)
        self.assertEqual(self.committed(), 40)
        self.browser.see("The offsets are reset", "dialog")
        self.browser.see("20\t40\t+20", "dialog tr")

    @long_test
    def test_a_reset_is_refused_if_the_group_has_moved_or_the_records_are_gone(self):
        self.open_reset()
        for change, reason in ((("PUT", "groups/billing/offsets", {"to": "30"}), "offsets or topics have changed"),
                               (("DELETE", "topics/orders/records?before=10"), "have been deleted")):
            self.browser.fill(to="start\n")
            self.browser.see("orders", "dialog td")
            self.api.call(*change)
            self.browser.click("Reset offsets")
            self.browser.see(reason, "dialog .notice.bad")
            self.assertEqual((self.committed(), self.browser.find_all("dialog td")), (30, []))

    @long_test
    def test_an_edit_while_the_preview_loads_leaves_nothing_to_confirm(self):
        self.open_reset()
        self.browser.script(HOLD_PREVIEWS)
        self.browser.fill(to="-1\n")
        self.browser.wait(lambda: self.browser.script("return window.isHeld"), "the preview")
        self.browser.press("0")
        self.browser.script("release()")
        self.browser.wait(lambda: self.browser.script("return window.isShown"), "its answer")
        self.assertNotIn("Reset offsets", self.browser.text("dialog button"))
        self.assertEqual(self.browser.find_all("dialog td"), [])

    def test_enter_only_previews(self):
        self.open_reset()
        for _ in range(3):
            self.browser.press(Keys.ENTER)
            self.browser.wait(lambda: not self.browser.find_all("[aria-busy=true]"), "the answer")
        self.assertEqual(self.committed(), 20)
        self.browser.see("20\t0\t-20", "dialog tr")

    def test_an_abort_spares_the_next_transaction(self):
        first = self.hold_transaction(self.api, "orders", "writer")
        self.browser.visit("transactions")
        self.browser.click("Abort")
        first.communicate()
        await_markers(self)
        self.hold_transaction(self.api, "orders", "writer")
        self.browser.click("Abort")
        self.browser.see("has already ended", "dialog .notice.bad")
        self.assertEqual(self.api.get("transactions")["transactions"][0]["state"], "Ongoing")

    def kill_jobs(self, count):
        self.write("jobs", range(count))
        self.ok("queue", "work", "mail", "--from", "jobs", "-e", "--", "sh", "-c", "exit 65")

    def spares_later_jobs(self, verb):
        self.kill_jobs(1)
        self.browser.visit("queues/mail")
        self.browser.click(verb + " all")
        self.browser.wait(lambda: verb in self.browser.text("dialog button"), "the confirmation")
        shown = self.browser.text("dialog")
        self.kill_jobs(5)
        self.browser.click(verb)
        self.browser.dialog_closes()
        self.assertEqual([job["letter"] for job in self.api.get("queues/mail/dead")["jobs"]], [1, 2, 3, 4, 5])
        self.assertIn(" 1 dead job\n", shown)

    def test_discard_all_spares_the_jobs_that_die_later(self):
        self.spares_later_jobs("Discard")
        plan = self.api.call("POST", "queues/mail/discard", {"dryRun": True})["plan"]
        self.refused(self.api.request("POST", "queues/mail/retry", {"plan": plan}), 409, "since the preview")
        self.api.call("POST", "queues/mail/discard", {"letters": [2]})
        for given, status in (plan, 409), ("other", 409), (plan + ".x", 400), ("", 400):
            self.refused(self.api.request("POST", "queues/mail/discard", {"plan": given}), status, "preview|plan")
        self.assertEqual(self.api.get("queues/mail")["dead"], 4)

    @long_test
    def test_retry_all_spares_the_jobs_that_die_later(self):
        self.spares_later_jobs("Retry")

    def test_a_setting_that_deletes_records_counts_them_and_needs_the_name(self):
        self.browser.visit("topics/orders/settings")
        self.browser.find("[aria-label='Edit retention.ms']").click()
        self.browser.fill(value="30\n")
        self.browser.see("This deletes 40 records", "dialog")
        self.assertRegex(self.browser.text("dialog"), "goes from .* to 30 ?ms")
        self.browser.click("Save")
        self.assertNotEqual(self.api.get("topics/orders")["config"]["retention.ms"], "30")
        self.browser.fill(confirmation="orders\n")
        self.browser.dialog_closes()
        self.assertEqual(self.api.get("topics/orders")["config"]["retention.ms"], "30")

    @long_test
    def test_a_setting_that_was_shown_as_harmless_is_refused_once_it_deletes(self):
        def preview(name, value):
            answer = self.api.call("PATCH", "topics/orders", {"config": {name: value}, "dryRun": True})
            return answer["records"], answer["recordsExact"]
        self.assertEqual([preview("retention.ms", ""), preview("retention.bytes", "1"), preview("retention.bytes", "1GB"),
                          preview("cleanup.policy", "compact")], [(0, True), (40, False), (0, True), (40, False)])
        self.ok("topic", "create", "late", "-c", "retention.ms=-1")
        self.browser.visit("topics/late/settings")
        self.browser.find("[aria-label='Edit retention.ms']").click()
        self.browser.fill(value="1h\n")
        self.browser.see("to 1h", "dialog")
        self.api.call("POST", "topics/late/records", {"value": "old", "timestamp": 1000})
        self.browser.click("Save")
        self.browser.see("since the preview", "dialog .notice.bad")

    def test_a_deletion_of_records_is_counted_and_ends_where_its_preview_did(self):
        self.browser.visit("topics/orders/settings")
        self.browser.click("Delete records")
        self.browser.fill(before="@-1d\n")
        self.browser.see("This deletes 0 records", "dialog")
        self.assertNotIn("Delete", self.browser.text("dialog button"))
        self.browser.fill(before="end\n")
        self.browser.see("This deletes 40 records", "dialog")
        self.write("orders", range(3))
        self.browser.fill(confirmation="orders\n")
        self.browser.see("Deleted 40 records")
        self.assertEqual(self.stored(), 3)

    @long_test
    def test_a_topic_that_was_created_again_is_not_deleted(self):
        self.browser.visit("topics/orders/settings")
        self.browser.click("Delete topic")
        self.ok("topic", "delete", "orders", "--yes")
        self.write("orders", range(2))
        self.browser.fill(confirmation="orders\n")
        self.browser.see("created again", "dialog .notice.bad")
        self.assertEqual(self.stored(), 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
