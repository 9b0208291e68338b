"""The console of a secured cluster. It is started with the secret, which it must never lend."""
import base64
import re
import socket
import ssl
import unittest
from pathlib import Path

from browser import Browser
from console_world import MARKUP, ConsoleWorld
from record_history import Transaction
from secured_world import SecuredWorld


def basic(name, password=None):
    return {"Authorization": "Basic " + base64.b64encode(f"{name}:{password or 'password-of-' + name}".encode()).decode()}


class Login(ConsoleWorld, SecuredWorld):
    def setUp(self):
        super().setUp()
        self.node()
        self.user("ana", "--admin")
        for topic in "orders", "payroll":
            self.ok("produce", topic, "--create", stdin=b"confidential\n")

    def test_nothing_is_served_without_a_login(self):
        api = self.start_console()
        for route in api.get("routes")["routes"]:
            if not route["path"].endswith(("/session", "/routes")):
                answer = api.request(route["method"], route["path"])
                if route["method"] == "HEAD":
                    self.assertEqual(answer.status, 401)
                else:
                    self.refused(answer, 401, "secured")
        for headers in basic("ana", "wrong"), basic("nobody"), {"Authorization": "Bearer guess"}, {"Authorization": "Basic !"}:
            self.assertEqual(api.request("GET", "topics", headers=headers).status, 401)

    def test_probes_need_no_login_and_a_foreign_authority_is_logged(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))  # a hung node, which must not hide the other
        api = self.start_console("-b", f"127.0.0.1:{silent.getsockname()[1]},{self.nodes[0].rpc}")
        self.assert_probes_follow(api, self.nodes[0])
        stranger, _ = self.certificate("stranger", "/CN=stranger")
        settings = self.save("stranger.conf", f"security.protocol=sasl_ssl\nssl.ca.location={stranger}\n")
        self.assertEqual(self.start_console("--client-settings", settings).request("GET", "/readyz").status, 503)
        self.until(lambda: re.search("not ready: .*unknown authority", Path(self.path("console.log")).read_text()), "the reason")

    def test_one_user_cannot_hold_both_query_slots(self):
        self.user("bob", "--admin")
        api, count = self.start_console(), {"statement": "SELECT count(*) FROM payroll"}
        holder = Transaction(self, "orders", "loader")
        holder.write(["0 k {}\n"])
        with api.open("POST", "query", {"statement": "SELECT count(*) FROM orders", "progress": True}, basic("ana")):
            self.refused(api.request("POST", "query", count, basic("ana")), 503, "one for each user")
            self.assertEqual(api.call("POST", "query", count, basic("bob"))["rows"], [[1]])
        self.until(lambda: api.request("POST", "query", count, basic("ana")).status == 200, "her turn is free again")

    def test_the_cluster_decides_what_each_user_sees(self):
        api, ana = self.start_console(), basic("ana")
        bob = basic("bob", api.call("POST", "users", {"name": "bob"}, ana)["password"])
        rule = api.call("POST", "acls", {"principal": "bob", "operation": "describe", "resource": "topic", "name": "ord",
                                         "prefixed": True}, ana)
        self.assertEqual(api.get("acls", ana)["acls"], self.ok("acl", "list", "--output", "json").json())
        self.assertEqual(api.get("topics", ana)["total"], 2)
        self.assertEqual([topic["name"] for topic in api.get("topics", bob)["topics"]], ["orders"])
        for method, route, body in (("GET", "topics/orders/records", None), ("POST", "topics/orders/records", {"value": "a"}),
                                    ("POST", "query", {"statement": "SELECT _value FROM orders"}),
                                    ("DELETE", "topics/orders", None), ("GET", "users", None),
                                    ("POST", "users", {"name": "eve", "admin": True})):
            self.refused(api.request(method, route, body, bob), 403, "bob")
        api.call("POST", "acls", {**rule, "operation": "read"}, ana)
        self.assertEqual(api.get("topics/orders/records", bob)["records"][0]["value"], "confidential")
        self.assertEqual(api.call("POST", "query", {"statement": "SELECT _value FROM orders"}, bob)["rows"], [["confidential"]])
        api.call("DELETE", "acls", rule, ana)
        self.refused(api.request("DELETE", "acls", rule, ana), 404, "no rule")
        api.call("DELETE", "users/bob", None, ana)
        self.assertEqual(api.get("acls", ana)["acls"], [])
        self.until(lambda: api.request("GET", "topics/orders/records", None, bob).status == 401, "the deleted user to be logged out")

    def test_cookies_and_tokens_last_until_the_logout(self):
        certificate, key = self.certificate("console", "/CN=console")
        trust = ssl.create_default_context(cafile=certificate)
        trust.check_hostname = False
        api = self.start_console("--tls-cert", certificate, "--tls-key", key, tls=trust)
        login = {"user": "ana", "password": "password-of-ana"}
        cookie, *attributes = api.request("POST", "session", login).headers["Set-Cookie"].split("; ")
        self.assertLessEqual({"HttpOnly", "SameSite=Strict", "Secure"}, set(attributes))
        token = api.call("POST", "session", {**login, "bearer": True})["token"]
        for headers in {"Cookie": "other=1; " + cookie}, {"Authorization": "Bearer " + token}:
            self.assertEqual(api.get("session", headers)["user"], "ana")
            api.call("DELETE", "session", None, headers)
            self.refused(api.request("GET", "topics", None, headers), 401, "expired")
        api.tls = None
        self.refused(api.request("GET", "topics", None, basic("ana")), 400, "TLS")
        self.fails(2, "without TLS", "console", "--listen", "127.0.0.1:0", "--public-url", "http://console.invalid")

    def test_one_user_cannot_use_up_the_sessions(self):
        api = self.start_console()
        for name in "bob", "eve":
            self.user(name)

        def log_in(name):
            login = {"user": name, "password": "password-of-" + name, "bearer": True}
            return {"Authorization": "Bearer " + api.call("POST", "session", login)["token"]}
        early = log_in("ana")
        flood = [log_in("eve") for _ in range(70)]
        late = [log_in("bob"), log_in("bob"), log_in("ana")]
        flood += [log_in("eve") for _ in range(5)]
        self.assertEqual([api.get("session", each)["user"] for each in [early, *late, flood[0], flood[-1]]],
                         ["ana", "bob", "bob", "ana", None, "eve"])

    def test_an_administrator_manages_users_and_rules_in_the_browser(self):
        browser = Browser(self, self.start_console().url)
        browser.visit("access")
        browser.fill(user="ana", password="wrong\n")
        browser.see("password is wrong")
        browser.fill(password="password-of-ana\n")
        browser.click("Create user")
        browser.fill(name="bob\n")
        password = browser.find(".secret code").text
        browser.click("✕")
        for name, operation in ("orders", "describe"), (MARKUP, "read"):
            browser.click("Add rule")
            browser.fill(principal="bob", operation=operation, resource="group" if name == MARKUP else "topic", name=name + "\n")
            browser.dialog_closes()
            browser.see(name, "td")
        browser.click("Set quota")
        browser.fill(user=MARKUP, clientId="*", rate="2KiB\n")
        browser.see("there is no user '" + MARKUP, "dialog .notice.warn")
        browser.click("✕")
        browser.dialog_closes()
        browser.see("producer_byte_rate", "td")
        self.assertEqual(self.ok("quota", "list", "--output", "json").json(),
                         [{"user": MARKUP, "clientId": "*", "quota": "producer_byte_rate", "rate": 2048}])
        browser.click("Remove", "Quotas")
        browser.click("Remove")
        browser.see("No client is limited")
        browser.click("Log out ana")
        browser.fill(user="bob", password=password + "\n")
        browser.click("Topics")
        browser.click("orders")
        browser.see("bob", ".notice.bad")
        self.assertEqual(browser.figure("Records"), "≤ 1")  # counting would need the right to read
        self.assertNotIn("confidential", browser.text())


if __name__ == "__main__":
    unittest.main()
