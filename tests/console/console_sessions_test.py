"""What users of a secured cluster see of each other, and what they are told about their rights."""
import http.client
import http.server
import os
import ssl
import threading
import unittest

from browser import Browser
from console_login_test import basic
from console_world import ConsoleWorld
from secured_world import SecuredWorld
from tier import long_test

SAMPLES = "return Object.values(Chart.instances).flatMap(chart => chart.data.datasets[0].data).filter(point => point.y).length"


class Proxy(http.server.BaseHTTPRequestHandler):
    """Ends TLS, and forwards each request with its Host header."""

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        connection = http.client.HTTPConnection("127.0.0.1", self.server.console_port)
        connection.request(self.command, self.path, body or None, dict(self.headers))
        with connection.getresponse() as answer:
            self.send_response(answer.status)
            for name, value in answer.getheaders():
                if name.lower() not in ("connection", "transfer-encoding"):
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(answer.read())
        connection.close()

    do_GET = do_POST = do_DELETE = forward

    def log_message(self, *arguments):
        pass


class Sessions(ConsoleWorld, SecuredWorld):
    def setUp(self):
        super().setUp()
        self.node()
        self.user("ana", "--admin")
        self.user("bob")
        self.write("payroll", ["confidential"] * 7)
        self.ok("group", "seek", "billing", "--topic", "payroll", "--to", "start")

    def watch_lag_as_ana(self):
        browser = Browser(self, self.start_console().url)
        browser.visit("groups/billing?search=confidential")
        browser.log_in("ana")
        browser.wait(lambda: browser.script(SAMPLES), "the chart")
        return browser

    def assert_nothing_is_left(self, browser):
        browser.see("Log out bob")
        browser.see("bob", ".notice.bad")
        self.assertEqual(browser.script(SAMPLES), 0)
        self.assertNotIn("confidential", browser.driver.current_url)

    def test_the_next_user_starts_from_an_empty_page(self):
        browser = self.watch_lag_as_ana()
        browser.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})
        browser.log_in("bob")
        self.assert_nothing_is_left(browser)

    @long_test
    def test_a_login_in_another_tab_empties_this_one(self):
        browser = self.watch_lag_as_ana()
        first = browser.driver.current_window_handle
        browser.script("Object.defineProperty(document, 'hidden', {value: true})")  # as a tab in the background is
        browser.driver.switch_to.new_window("tab")
        browser.resize(1360, 860)
        browser.visit("topics")
        browser.click("Log out ana")
        browser.see("Log in", "h1")
        browser.log_in("bob")
        browser.driver.switch_to.window(first)
        self.assert_nothing_is_left(browser)

    @long_test
    @unittest.skipIf(os.environ.get("PESSOA_SANITIZE"), "a sanitizer's library must be loaded first")
    def test_a_session_lasts_while_its_page_is_visible_and_expires_when_it_is_not(self):
        def set_clock(minutes):
            os.replace(self.save("next-clock", f"+{minutes}m"), self.path("clock"))
        set_clock(0)
        plain, self.env = self.env, {**self.env, "LD_PRELOAD": "/usr/$LIB/faketime/libfaketimeMT.so.1", "FAKETIME_NO_CACHE": "1",
                                     "FAKETIME_TIMESTAMP_FILE": self.path("clock"), "FAKETIME_DONT_FAKE_MONOTONIC": "0"}
        api = self.start_console()
        self.env = plain
        browser = Browser(self, api.url)
        browser.visit("groups/billing?search=confidential")
        browser.log_in("ana")
        for minutes in 20, 40:
            set_clock(minutes)
            known = browser.script(SAMPLES)
            browser.wait(lambda: browser.script(SAMPLES) > known + 1, "further samples")
        set_clock(71)
        browser.log_in("bob")
        self.assert_nothing_is_left(browser)

    @long_test
    def test_the_login_works_behind_a_proxy_that_ends_tls(self):
        proxy = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy))
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*self.certificate("proxy", "/CN=proxy"))
        proxy.socket = tls.wrap_socket(proxy.socket, server_side=True, do_handshake_on_connect=False)
        proxy.handle_error = lambda *_: None  # the browser drops connections
        url = f"https://127.0.0.1:{proxy.server_port}"
        proxy.console_port = self.start_console("--public-url", url).port
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        self.addCleanup(proxy.shutdown)
        browser = Browser(self, url, "--ignore-certificate-errors")
        browser.visit("topics/payroll")
        browser.log_in("ana")
        browser.click("Produce")
        browser.fill(value="through the proxy")
        browser.click("Produce")
        browser.see("through the proxy", "td")
        cookie, = browser.driver.execute_cdp_cmd("Network.getAllCookies", {})["cookies"]
        self.assertTrue(cookie["secure"] and cookie["httpOnly"])
        browser.click("Log out ana")
        browser.see("Log in", "h1")

    def test_a_user_without_rights_is_sent_to_an_administrator(self):
        api = self.start_console()
        browser = Browser(self, api.url)
        browser.visit("topics")
        browser.log_in("bob")
        for route in "load", "moves", "bucket", "actors", "failover", "access":
            browser.visit(route)
            self.assertRegex(browser.text(".notice.bad"), "ask an administrator for a rule", route)
        for route in "topics", "groups", "queues", "streams", "connectors":
            browser.visit(route)
            self.assertIn("that you may see", browser.text(".empty"), route)
        for route in api.get("routes")["routes"]:
            for headers in basic("bob"), basic("bob", "wrong"):
                if route["method"] == "GET":
                    self.assertNotIn(b"--secret-file", api.request("GET", route["path"].replace("{topic}", "payroll"), None, headers).body)

    @long_test
    def test_every_user_that_is_created_can_get_a_rule_and_be_deleted(self):
        api = self.start_console()
        browser = Browser(self, api.url)
        browser.visit("access")
        browser.log_in("ana")
        browser.click("Create user")
        browser.fill(name="pia \n")
        self.assertTrue(browser.find_all("dialog [name=name]:invalid"))
        browser.fill(name="..\n")
        browser.see("The password of ..")
        browser.click("✕")
        browser.click("Add rule")
        browser.fill(principal="..", name="payroll\n")
        browser.see("topic payroll", "td")
        api.call("POST", "users", {"name": "pia "}, basic("ana"))
        for name in "..", "pia ":
            browser.wait(lambda: browser.script("""const row = [...document.querySelectorAll('tr')].find(row =>
                row.querySelector('b')?.textContent === arguments[0]); row?.querySelector('button').click(); return row""", name), name)
            browser.fill(confirmation=name.strip() + "\n")
            browser.dialog_closes()
        self.assertEqual([user["name"] for user in self.ok("user", "list", "--output", "json").json()], ["ana", "bob"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
