"""Rules, users and quotas that can match nothing are refused, and doubtful ones are warned of."""
import base64
import re
import subprocess
import unittest

from console_world import ConsoleWorld
from kafka_wire import Connection
from secured_world import SecuredWorld
from tier import is_short_tier, long_test
from world import PATIENCE

ROOT = {"Authorization": "Basic " + base64.b64encode(b"root:password-of-root").decode()}
KAFKA_RULE = {"resource_type": 2, "resource_name": "*.pii", "principal": "User:intern", "host": "*", "operation": 3}
ALLOW, DENY = 3, 2


class UnmatchedEntries(ConsoleWorld, SecuredWorld):
    def setUp(self):
        super().setUp()
        self.only = self.node("--tls-client-ca", self.certificate("ca", "/CN=client authority")[0])
        self.user("root", "--admin")
        self.user("intern")

    def refuses(self, words, *command):
        with self.subTest(command=command):
            self.fails(2, "can never match: .*" + re.escape(words), *command)

    def warnings(self, *command):
        return "\n".join(line for line in self.ok(*command).err.decode().splitlines() if line.startswith("warning:"))

    def listed(self, noun):
        return self.ok(noun, "list", "--output", "json").json()

    def test_the_command_refuses_them(self):
        for topic, words in (("*.pii", "takes no pattern"), ("eu.*.pii", "takes no pattern"), ("eu-[0-9]*", "takes no pattern"),
                             (".*", "no regular expression"), ("**", "no regular expression"), ("eu.pii,us.pii", "one rule for each"),
                             ("eu.pii ", "characters"), ("x" * 250, "characters")):
            self.refuses(words, "acl", "add", "intern", "read", "--topic", "orders", "--topic", topic, "--deny")
        self.refuses("takes no pattern", "user", "create", "app", "--consume", "*.pii")
        self.refuses("takes no pattern", "user", "alter", "intern", "--produce", "*.pii")
        self.refuses("no regular expression", "acl", "add", "intern", "read", "--group", ".*")
        self.refuses("choose one of all, read", "acl", "add", "intern", "write", "--group", "billing", "--deny")
        self.refuses("choose one of", "acl", "add", "intern", "idempotent-write", "--topic", "orders")
        self.refuses("all hosts", "acl", "add", "intern", "read", "--topic", "orders", "--host", "0.0.0.0", "--deny")
        self.refuses("IPv4 address", "acl", "add", "intern", "read", "--topic", "orders", "--host", "::ffff:127.0.0.1", "--deny")
        self.refuses("'CN=app,title=boss,SN=x'", "acl", "add", "CN=app,T=boss,SURNAME=x", "read", "--topic", "orders", "--deny")
        for name, words in ("intern*", "patterns or lists"), ("intern,root", "patterns or lists"), ("intern ", "blank"):
            self.refuses(words, "acl", "add", name, "read", "--topic", "orders", "--deny")
            self.refuses(words, "quota", "set", "--user", name, "--produce", "1M")
        self.refuses("write 'intern'", "quota", "set", "--user", "User:intern", "--produce", "1M")
        self.fails(2, "pii", "acl", "check", "intern", "read", "--topic", "*.pii")
        self.assertEqual([len(self.listed(noun)) for noun in ("user", "acl", "quota")], [2, 0, 0])

    def test_each_spelling_of_a_subject_leads_to_the_one_that_matches(self):
        self.ok("produce", "orders", "--create", stdin=b"record\n")
        self.ok("acl", "add", "*", "read", "--topic", "orders")
        for subject, *others in (("/O=shop/CN=app", "CN=app, O=shop", "cn=app,o=shop", "/O=shop/CN=app", "O = shop, CN = app"),
                                 ("/O=shop/CN=joão", "CN=jo\\C3\\A3o,O=shop"),
                                 ("/C=PT/O=Shop, Inc./CN=till 1", 'CN=till 1, O="Shop, Inc.", C=PT'),
                                 ("/CN=ana/emailAddress=a@b.c", "1.2.840.113549.1.9.1=#16056140622e63,CN=ana", "E=a@b.c, CN=ana")
                                 )[:1 if is_short_tier else None]:
            certificate, key = self.certificate("client", subject, issuer="ca")
            printed = [subprocess.run(["openssl", "x509", "-noout", "-subject", "-nameopt", form, "-in", certificate], check=True,
                                      capture_output=True, text=True, timeout=PATIENCE).stdout.strip()
                       for form in ("RFC2253,-esc_msb", "oneline", "sep_comma_plus_space,esc_2253,esc_msb,utf8")]
            name = printed[0].removeprefix("subject=")
            for spelling in printed + others:
                words = "'" + name + "'"
                self.refuses(words, "acl", "add", spelling, "read", "--topic", "orders", "--deny")
                self.refuses(words, "user", "create", spelling, "--no-password")
            settings = self.save("settings", f"security.protocol=ssl\nssl.ca.location={self.authority()}\n"
                                             f"ssl.certificate.location={certificate}\nssl.key.location={key}\n")
            self.ok("acl", "add", name, "read", "--topic", "orders", "--deny")
            self.fails(5, "lacks the right 'read'", "consume", "orders", "-e", "--client-settings", settings)
        self.assertIn("usually begins with it", self.warnings("acl", "add", "O=shop,CN=app", "read", "--topic", "orders"))
        self.assertEqual(self.warnings("user", "create", "CN=app,O=shop", "--no-password"), "")
        self.refuses("'CN=app,O=shop'", "acl", "add", "O=shop,CN=app", "write", "--topic", "orders", "--deny")

    def test_doubtful_ones_are_stored_with_a_warning(self):
        for words, *command in (("no user 'intren' (did you mean 'intern'?)", "acl", "add", "intren", "write", "--topic", "orders"),
                                ("no user 'nobody'", "quota", "set", "--user", "nobody", "--produce", "1M"),
                                ("is no pattern", "quota", "set", "--client-id", "app-*", "--produce", "1M"),
                                ("is no pattern", "acl", "add", "intern", "read", "--group", "*-test"),
                                ("is an administrator", "acl", "add", "root", "read", "--topic", "orders", "--deny"),
                                ("allows only describe", "acl", "add", "intern", "write", "--group", "billing"),
                                ("only a token", "user", "create", "app", "--no-password")):
            self.assertIn(words, self.warnings(*command))

    def test_entries_that_match_pass_in_silence(self):
        for command in (("user", "create", "CN=ana, O=shop", "--consume", "eu.*", "--group", "a b/c*"),
                        ("acl", "add", "CN=ana, O=shop", "all", "--topic", "*", "--cluster"),
                        ("user", "create", "CN=*.example.com", "--no-password", "--produce", "..*"),
                        ("acl", "add", "User:intern", "read", "--topic", ".hidden"), ("acl", "add", "ANONYMOUS", "read", "--group", "*"),
                        ("quota", "set", "--user", "*", "--client-id", "*", "--produce", "1M"), ("acl", "list")):
            self.assertEqual(self.warnings(*command), "", command)

    def test_the_console_refuses_them(self):
        api = self.start_console()
        for route, body in (("acls", {"principal": "intern", "operation": "read", "resource": "topic", "name": "pay*"}),
                            ("acls", {"principal": "CN=app, O=shop", "operation": "read", "resource": "topic", "name": "orders"}),
                            ("quotas", {"user": "User:intern", "quota": "producer_byte_rate", "rate": 1000})):
            self.refused(api.request("POST", route, body, ROOT), 400, "can never match")

    @long_test
    def test_the_console_warns_of_doubtful_ones(self):
        api = self.start_console()
        for route, field, body in (("acls", "principal", {"operation": "read", "resource": "topic", "name": "orders"}),
                                   ("quotas", "user", {"quota": "producer_byte_rate", "rate": 1000})):
            self.assertNotIn("warnings", api.call("POST", route, {**body, field: "intern"}, ROOT))
            stored = api.call("POST", route, {**body, field: "intren"}, ROOT)
            self.assertIn("did you mean 'intern'?", stored["warnings"][0])
            api.call("DELETE", route, stored, ROOT)

    def test_a_caller_who_may_not_list_users_sets_a_quota_for_any_name(self):
        self.user("a,b")
        self.assertEqual(self.warnings("quota", "set", "--user", "a,b", "--consume", "1M"), "")
        limited = "--client-settings", self.user("operator")
        self.ok("acl", "add", "operator", "alter-configs", "--cluster")
        self.assertIn("you may not list users", self.warnings("quota", "set", "--user", "a,b", "--produce", "1M", *limited))
        self.assertEqual(self.warnings("quota", "set", "--user", "intern", "--produce", "1M", *limited), "")
        self.assertEqual([quota["user"] for quota in self.listed("quota")], ["a,b", "a,b", "intern"])
        self.only.end()
        del self.env["PESSOA_SECRET_FILE"]
        self.start(self.path("open"))
        self.refuses("patterns or lists", "quota", "set", "--user", "a,b", "--produce", "1M")

    def test_kafka_clients_store_no_such_denial_and_stored_rules_stay_usable(self):
        with Connection(self.only.kafka, self.tls()) as root:
            root.log_in("root")
            refusal = root.ask("create_acls", **KAFKA_RULE, permission_type=DENY)
            self.assertEqual(refusal["error_code"], [42])
            self.assertIn(b"can never match", refusal["error_message"][0])
            self.assertEqual(root.ask("create_acls", **KAFKA_RULE, permission_type=ALLOW)["error_code"], [0])
        self.only.until(lambda: "can never match" in self.only.errors())
        self.assertIn("can never match", self.only.errors())
        self.assertIn("can never match", self.warnings("acl", "list"))
        rules = self.listed("acl")
        self.ok("topic", "create", "orders")
        self.ok("backup", self.path("backup"))
        self.only.end()
        self.start(self.path("new"), "--secret-file", self.path("secret"))
        self.ok("restore", self.path("backup"), "--access")
        self.assertEqual(self.listed("acl"), rules)
        self.ok("acl", "remove", "intern", "read", "--topic", "*.pii")


if __name__ == "__main__":
    unittest.main(verbosity=2)
