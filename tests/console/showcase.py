"""Screenshots of the console on a busy development cluster; scripts/screenshot runs it."""
import json
import os
import subprocess
import time
import unittest
from pathlib import Path

from browser import Browser
from console_world import ROOT, ConsoleWorld
from world import BINARY


def orders(count):
    return "".join(f"customer-{n * 7 % 41}\t" + json.dumps(
        {"order": 9007199254740993 + n, "status": ["paid", "shipped", "open"][n % 3], "total": round(9.5 + n * 13.37 % 240, 2),
         "items": [{"sku": f"BK-{n % 89:03}", "quantity": 1 + n % 3}], "gift": n % 5 == 0}) + "\n" for n in range(count))


class Showcase(ConsoleWorld):
    def fill_cluster(self):
        Path(self.path("orders")).write_text(orders(60000))
        for topic, partitions, rate in ("orders", "6", "120"), ("payments", "3", "45"), ("page-views", "4", "260"), ("shipments", "2", "9"):
            self.ok("topic", "create", topic, "-p", partitions)
            self.spawn("produce", topic, "-f", r"%k\t%v\n", "--rate", rate, self.path("orders"))
        self.ok("topic", "create", "customers", "-c", "cleanup.policy=compact")
        self.ok("produce", "customers", "-f", r"%k\t%v\n", stdin=orders(41).encode())
        Path(self.path("refund.avsc")).write_text(json.dumps(
            {"type": "record", "name": "Refund", "fields": [{"name": "order", "type": "long"}, {"name": "reason", "type": "string"}]}))
        self.ok("schema", "add", "refunds-value", self.path("refund.avsc"))
        self.write("refunds", [{"order": 9007199254740993 + n, "reason": "damaged"} for n in range(8)], "--encode")
        self.ok("schema", "require", "refunds")
        self.ok("consume", "orders", "-g", "billing", "-n", "20")
        self.spawn("consume", "payments", "-g", "fraud-check")
        self.spawn("queue", "work", "mail", "--from", "shipments", "--", "true")
        self.spawn("sql", "--name", "tally", "INSERT INTO customers SELECT _key AS _key, count(*) AS n FROM orders GROUP BY _key")
        Path(self.path("connect.toml")).write_text(
            f'[sink.archive]\ntype = "file"\ntopics = ["shipments"]\ndirectory = "{self.path("out")}"\n')
        self.spawn("connect", "run", self.path("connect.toml"))

    def fail_over(self, browser):
        browser.visit("failover")
        browser.click("Start load")
        browser.wait(lambda: len(browser.figure("Acknowledged")) > 4, "a thousand records")
        browser.click("Kill", "Node 3")
        browser.see("first write after")
        browser.click("Start", "Node 3")
        browser.see("in sync", ".lanes")
        browser.wait(lambda: not browser.find_all(".toast"), "the messages to go")

    def every_page(self, browser, folder):
        def shoot(name, width=1360):
            for variant, scheme, size in ("light", "light", (width, 860)), ("dark", "dark", (width, 860)), ("narrow", "light", (420, 860)):
                browser.prefer(scheme)
                browser.resize(*size)
                time.sleep(1.1 if browser.find_all("canvas") else 0.1)  # a chart takes its colours with the next sample
                browser.driver.save_screenshot(str(folder / f"{name}-{variant}.png"))
            browser.resize(width, 860)

        shoot("failover")
        self.ok("dev", "add")
        for route in ("moves", "overview", "topics", "topics/orders", "topics/orders/partitions", "topics/orders/consumers",
                      "topics/refunds/columns",
                      "topics/orders/settings", "query", "groups", "groups/billing", "queues", "queues/mail", "transactions", "streams",
                      "connectors", "mirrors", "actors", "bucket", "access", "topics/missing", "topics/refunds", "schemas",
                      "schemas/refunds-value"):
            browser.visit(route)
            time.sleep(12 if browser.find_all("canvas") else 0.5)
            shoot(route.replace("/", "-"))
        browser.visit("topics/orders")
        browser.find("tbody tr:first-child button").click()
        browser.see("Hex")
        shoot("record")
        browser.visit("groups/billing")
        browser.click("Reset offsets")
        browser.click("Preview")
        browser.see("Difference")
        shoot("reset")
        subprocess.run([BINARY, "simulate", "--seed", "7", "--scenario", "transactions_failover", "--html", self.path("run.html")],
                       check=True, capture_output=True)
        browser.driver.get(Path(self.path("run.html")).as_uri())
        shoot("simulation")
        self.ok("dev", "up", "--name", "secured", "--secure")
        self.addCleanup(self.run_command, "dev", "down", "--name", "secured", "--purge")
        self.ok("user", "create", "billing", "--consume", "pay*", "--group", "billing")
        settings = self.ok("user", "create", "ana", "--admin").out.decode()
        browser.url = self.start_console().url
        browser.visit("access")
        shoot("login")
        browser.fill(user="ana", password=settings.split("sasl.password=")[1])
        browser.see("Rules")
        shoot("users")

    def test_screenshots(self):
        self.addCleanup(self.run_command, "dev", "down", "--purge")
        self.ok("dev", "up", "-n", "3")
        self.fill_cluster()
        browser = Browser(self, self.start_console().url)
        browser.prefer("light")
        browser.resize(1520, 756)
        self.fail_over(browser)
        if folder := os.environ.get("PESSOA_SCREENSHOTS"):
            Path(folder).mkdir(parents=True, exist_ok=True)
            self.every_page(browser, Path(folder))
        else:
            browser.find("h1").click()  # takes the pointer off the buttons
            browser.driver.save_screenshot(str(ROOT / "docs/images/console.png"))


if __name__ == "__main__":
    unittest.main()
