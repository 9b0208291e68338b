"""Mirrors, owners and racks in the HTTP API and in Chromium."""
import unittest

from browser import Browser
from console_login_test import basic
from console_world import MARKUP, ConsoleWorld
from mirrored_topics import MirroredTopic
from secured_world import SecuredWorld


class Mirrors(ConsoleWorld):
    def test_the_api_reports_as_the_command_does(self):
        node = self.start()
        api = self.start_console()
        self.assertEqual(api.get("mirrors"), {"healthy": True, "leftOut": [], "partitions": []})
        self.ok("topic", "create", "plain")
        orders = MirroredTopic(self, node, "orders", 2)
        MirroredTopic(self, node, "clicks").report(end=3, behind=2)
        orders.report(0, end=5, state="stopped", reason="the source went back")
        self.assertEqual(api.get("mirrors"), self.run_command("mirror", "status", "--output", "json").json())
        status = api.get("mirrors?topic=orders")
        self.assertEqual([(each["state"], each["lag"]) for each in status["partitions"]], [("stopped", 5), ("stale", None)])
        documented = api.get("openapi.json")["components"]["schemas"]["MirroredPartition"]["required"]
        self.assertEqual(set(status["partitions"][0]), set(documented))
        self.assertEqual([api.get("mirrors?topic=" + name)["healthy"] for name in ("orders", "clicks", "plain")], [False, True, True])
        self.refused(api.request("GET", "mirrors?topic=missing"), 404, "missing")
        self.refused(api.request("GET", "mirrors?topic=a%20b"), 400, "a b")
        self.assertEqual({topic["name"]: topic.get("mirror") for topic in api.get("topics")["topics"]},
                         {"clicks": {"promoted": False}, "orders": {"promoted": False}, "plain": None})
        self.assertEqual((api.get("groups")["groups"], api.get("topics/orders/groups")["groups"]), ([], []))

        self.refused(api.request("POST", "topics/orders/records", {"value": "early"}), 409, "is a mirror")
        orders.promote()
        api.call("POST", "topics/orders/records", {"value": "late"})
        self.assertEqual([record["value"] for record in api.get("topics/orders/records")["records"]], ["late"])
        self.assertEqual([each["topic"] for each in api.get("mirrors")["partitions"]], ["clicks"])

    def test_an_owned_topic_shows_its_owner_and_takes_no_records(self):
        self.start()
        api = self.start_console()
        api.call("POST", "topics", {"name": "orders"})
        self.assertTrue(api.get("topics/orders")["committedOnly"])
        self.ok("topic", "owner", "orders", "--source", "shop")
        self.assertEqual(api.get("topics/orders")["owner"], "source shop")
        self.refused(api.request("POST", "topics/orders/records", {"value": "stranger"}), 409, "belongs to source shop")

    def test_an_operator_finds_a_stopped_mirror_and_its_texts_stay_text(self):
        node = self.start(None, "--rack", MARKUP)
        browser = Browser(self, self.start_console().url)
        browser.visit("mirrors")
        browser.see("No topic is being mirrored")
        orders = MirroredTopic(self, node, "orders", 2)
        orders.report(0, end=1200, behind=30, source=MARKUP, left_out="left " + MARKUP)
        orders.report(1, end=34, state="stopped", reason="why " + MARKUP, source=MARKUP)
        for route, texts in (("overview", ["orders is stopped: why " + MARKUP, "left " + MARKUP, "\t" + MARKUP]),
                             ("topics/orders", ["a mirror of " + MARKUP, "lag of 1,234 records and 30 s: why " + MARKUP]),
                             ("mirrors", ["why " + MARKUP, "left " + MARKUP]), ("mirrors/orders", ["copying", "why " + MARKUP])):
            browser.visit(route)
            for text in texts:
                browser.see(text, "main")
            self.assertEqual(browser.find_all("main img, #injected"), [], route)
        self.assertEqual([browser.figure(name) for name in ("State", "Lag", "Behind by")], ["stopped", "1,234", "30 s"])
        for partition in 0, 1:
            orders.report(partition, age=7200)
        browser.see("check that 'pessoa mirror run' is running")
        browser.wait(lambda: [browser.figure(name) for name in ("State", "Lag", "Behind by")] == ["stale", "0", "2 h"], "a stale mirror")
        browser.visit("topics")
        browser.see("mirror", "tbody .badge")
        orders.promote()
        browser.wait(lambda: "mirror" not in browser.text("tbody"), "the mark to go")


class RunningMirror(ConsoleWorld, SecuredWorld):
    def test_a_user_reads_the_copy_and_is_told_why_it_takes_no_records(self):
        source = self.start(self.path("source"))
        self.write("orders", ["from the source"])
        destination = self.start(self.path("destination"), "--secret-file", self.path("secret"))
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")
        self.nodes.remove(source)  # or the users would be awaited there too
        self.addCleanup(self.nodes.append, source)
        self.user("bob", "--consume", "orders", "--produce", "orders")
        self.user("ana", "--admin")
        self.spawn("mirror", "run", "--from", source.kafka, "-b", destination.rpc)
        api = self.start_console()
        self.until(lambda: [each["position"] for each in api.get("mirrors", basic("ana"))["partitions"]] == [1], "the copy")
        self.refused(api.request("GET", "mirrors", None, basic("bob")), 403, "__mirror")

        browser = Browser(self, api.url)
        browser.visit("topics/orders")
        browser.fill(user="bob", password="password-of-bob\n")
        browser.see("from the source", "td")
        browser.see("Its state is unknown")
        browser.click("Produce")
        browser.click("Produce")
        browser.see("pessoa mirror promote", "dialog .notice.bad")


if __name__ == "__main__":
    unittest.main()
