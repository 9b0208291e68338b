"""Queues in the HTTP API and in Chromium."""
import unittest
from urllib.parse import quote

from browser import Browser
from console_login_test import basic
from console_world import MARKUP, ConsoleWorld
from queue_client import ACCEPT, REJECT, RELEASE
from queue_world import QueueWorld
from secured_world import SecuredWorld
from tier import long_test


class Queues(ConsoleWorld, QueueWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.ok("topic", "create", "jobs", "-p", "1")
        self.api = self.start_console()

    def create_queue(self, name="mail", locks=100):
        self.ok("queue", "create", name, "--from", "jobs", "-c", "share.retry.backoff.ms=300000", "-c",
                "share.record.lock.duration.ms=3600000", "-c", f"share.partition.max.record.locks={locks}")

    def reject(self, worker, *offsets):
        dead = self.api.get("queues/mail")["dead"]
        self.assertEqual(worker.acknowledge(REJECT, *offsets), 0)
        self.eventually(lambda: self.api.get("queues/mail")["dead"], dead + len(offsets))

    def test_the_api_describes_retries_and_deletes_as_the_command_does(self):
        self.create_queue()
        self.submit(5)
        self.ok("group", "seek", "billing", "--topic", "jobs", "--to", "start")
        worker = self.worker()
        worker.take(5)
        self.reject(worker, 0, 1)
        self.assertEqual(self.api.get("queues"), {"queues": [{"name": "mail"}]})
        self.until(lambda: self.api.get("queues/mail")["workers"] == 1)
        self.assertEqual(self.api.get("queues/mail"), self.ok("queue", "describe", "mail", "--output", "json").json())
        readers = self.api.get("topics/jobs/groups")
        self.assertEqual(([group["id"] for group in readers["groups"]], readers["queues"]), (["billing"], [{"name": "mail"}]))
        self.assertEqual(self.api.get("topics/mail.dead/groups")["queues"], [])
        self.assertEqual(self.api.get("groups/mail")["protocolType"], "share")

        for method, route in ("GET", ""), ("DELETE", ""), ("POST", "/retry"):
            self.refused(self.api.request(method, "queues/missing" + route), 404, "missing")
            self.refused(self.api.request(method, "queues/billing" + route), 400, "consumer group")
        retry = "queues/mail/retry"
        self.refused(self.api.request("GET", retry), 405, "GET")
        self.refused(self.api.request("POST", retry, {"timeoutSeconds": 31}), 400, "timeoutSeconds")
        self.refused(self.api.request("POST", retry, {}, {"Origin": "http://other.invalid"}), 403, "may change nothing")
        self.refused(self.start_console("--read-only").request("POST", retry), 403, "read-only")
        self.assertEqual(self.api.get("queues/mail")["dead"], 2)
        self.assertEqual(self.api.call("POST", retry), {"letterTopic": "mail.dead", "retried": 2, "expired": [], "foreign": 0, "left": 0})
        self.assertEqual(self.api.call("POST", retry)["retried"], 0)
        self.assertEqual([job[:2] for job in worker.take(2)], [(0, 1), (1, 1)])

        self.refused(self.api.request("DELETE", "queues/mail"), 409, "workers")
        worker.close()
        self.until(lambda: self.api.request("DELETE", "queues/mail").status == 200, "the deletion")
        self.assertEqual(self.api.get("queues"), {"queues": []})

    @long_test
    def test_a_retry_without_room_ends_and_counts_the_letters_that_are_left(self):
        self.create_queue(locks=2)
        self.submit(3)
        worker = self.worker()
        for _ in range(3):
            self.reject(worker, worker.take(1)[0].offset)
        first = self.api.call("POST", "queues/mail/retry", {"timeoutSeconds": 1})
        self.assertEqual(first["retried"] + first["left"], 3)
        self.assertGreater(first["left"], 0)
        self.assertEqual(worker.acknowledge(ACCEPT, *[job.offset for job in worker.take(first["retried"])]), 0)
        second = self.api.call("POST", "queues/mail/retry")
        self.assertEqual((second["retried"], second["left"]), (first["left"], 0))

    def test_an_operator_finds_the_dead_letters_and_retries_them(self):
        browser = Browser(self, self.api.url)
        browser.visit("queues")
        browser.see("No queues yet")
        self.create_queue()
        self.submit(10)
        worker = self.worker()
        worker.take(8)
        self.assertEqual(worker.acknowledge(RELEASE, 3), 0)
        self.reject(worker, 0, 1, 2)
        browser.wait(lambda: browser.text("tbody tr").split() == ["mail", "jobs", "7", "4", "1", "3", "0", "1"], "the queue's numbers")
        for route in "groups", "topics/jobs/consumers":
            browser.visit(route)
            browser.wait(lambda: browser.text("tbody tr").split()[:2] == ["mail", "queue"], "the queue's row")
            self.assertNotRegex(browser.text("tbody tr"), r"\d")
            self.assertTrue(browser.find("tbody a").get_attribute("href").endswith("#/queues/mail"))
        browser.visit("groups/mail")
        browser.wait(lambda: [browser.figure(name) for name in ("Lag", "Workers", "Held", "Delayed", "Dying", "Dead", "Expired")]
                     == ["7", "1", "4", "1", "0", "3", "0"], "the queue's numbers")
        browser.see("300000", "td")
        browser.click("mail.dead")
        browser.see("job 2", "td")

        self.assertEqual(self.ask("delete_records", name="jobs", offset=1, timeout_ms=60_000)["low_watermark"], [1])
        browser.visit("queues/mail")
        browser.click("Retry all")
        browser.see("pessoa queue retry mail", "dialog")
        browser.click("Retry")
        browser.see("2 records put back", "dialog")
        browser.see("1 letter expired", "dialog")
        browser.see("0\tjobs\t0\t0", "dialog tbody tr")
        browser.visit("actors")
        browser.see("queue mail", "[data-role=dispatcher]")

        browser.url = self.start_console("--read-only").url
        browser.visit("queues/mail")
        browser.see("mail.dead", "a")
        self.assertNotRegex(browser.text("main button"), "Retry|Delete")

    def test_a_dead_job_shows_its_error_output_as_text_and_is_retried_alone(self):
        self.create_queue()
        self.submit(3)
        self.ok("queue", "work", "mail", "-e", "--keep-stderr", "--", "sh", "-c", r'printf "%s\033[2J\n" "$0" >&2; exit 65', MARKUP)
        self.assertEqual(self.api.get("queues/mail/dead"), self.ok("queue", "dead", "mail", "--output", "json").json())
        self.assertEqual(self.api.get("queues/mail/dead?from=1&limit=1")["next"], 2)
        for letters in [], [-1], "1":
            self.refused(self.api.request("POST", "queues/mail/retry", {"letters": letters}), 400, "letters")
        self.refused(self.api.request("POST", "queues/mail/retry", {"letters": [3]}), 404, "no letter 3")
        browser = Browser(self, self.api.url)
        browser.visit("queues/mail")
        browser.see(MARKUP + r"\x1b[2J", ".dead-jobs")
        self.assertEqual(browser.find_all("main img, #injected"), [])
        browser.find_all(".dead-jobs tbody tr:nth-child(2) button")[0].click()
        browser.see("pessoa queue retry --letter 1 mail", "dialog")
        browser.click("Retry")
        browser.wait(lambda: [row.text.split()[0] for row in browser.find_all(".dead-jobs tbody tr")] == ["0", "2"], "the other jobs")

    @long_test
    def test_a_name_stays_text_and_its_queue_can_be_deleted(self):
        self.configure(MARKUP, share_order="key")
        browser = Browser(self, self.api.url)
        for route in "queues", "groups", "queues/" + quote(MARKUP, safe=""):
            browser.visit(route)
            browser.see(MARKUP, "main")
            self.assertEqual(browser.find_all("main img, #injected"), [], route)
        browser.see("no dead-letter topic")
        self.assertNotIn("Retry", browser.text("main button"))
        browser.click("Delete")
        browser.fill(confirmation=MARKUP + "\n")
        browser.see("No queues yet")


class QueueRights(ConsoleWorld, SecuredWorld):
    def test_the_rights_of_the_user_apply(self):
        self.node()
        self.user("bob")
        self.ok("produce", "jobs", "--create", stdin=b"a\n")
        self.ok("queue", "create", "mail", "--from", "jobs")
        self.user("ana", "--admin")
        api, bob = self.start_console(), basic("bob")
        self.assertEqual(api.get("queues", bob), {"queues": []})
        self.assertEqual(api.request("GET", "queues/mail", None, bob).status, 403)
        api.call("POST", "acls", {"principal": "bob", "operation": "describe", "resource": "group", "name": "mail"}, basic("ana"))
        queue = api.get("queues/mail", bob)
        self.assertEqual((queue["topics"], queue["hiddenTopics"], queue["partitions"]), ([], 1, []))
        self.assertEqual(api.request("DELETE", "queues/mail", None, bob).status, 403)
        self.assertEqual(api.request("POST", "queues/mail/retry", None, bob).status, 403)


if __name__ == "__main__":
    unittest.main(verbosity=2)
