"""A job is copied to a dead-letter topic only while the user who chose that topic may read it. Otherwise it waits."""
import json
import shlex
import unittest

from kafka_wire import Connection
from secured_world import SecuredWorld
from tier import long_test
from token_issuer import SigningKey, oauth_flags

TOPIC = "errors.deadletterqueue.topic.name"


class LetterWorld(SecuredWorld):
    def described(self):
        return self.ok("queue", "describe", "mail", "--output", "json").json()

    def letters(self):
        return self.ok("consume", "mine", "-e").out.split()

    def work(self, topic, *flags):
        """Rejects the jobs."""
        self.ok("queue", "work", "mail", "--from", topic, *flags, "--", "sh", "-c", "exit 65")

    def copies(self, topic, job):
        self.ok("produce", topic, stdin=job + b"\n")
        self.work(topic, "-e")
        self.assertIn(job, self.letters())

    def is_held_up(self):
        return any(b"letters cannot be written" in self.run_command("cluster", "health", "-b", node.rpc).out
                   for node in self.nodes if node.process.poll() is None)

    def withholds(self, topic, job, cause):
        self.ok("produce", topic, stdin=job + b"\n")
        self.work(topic, "-n", "1")
        self.await_everywhere(lambda _: job in self.letters() or self.is_held_up())
        self.assertNotIn(job, self.letters())
        queue = self.described()
        self.assertEqual(queue["dying"], 1)
        self.assertRegex(queue["letterRefusal"], cause)

    def follow_remedy(self, job):
        """As an administrator. The job gets its letter after all."""
        command = self.described()["letterRemedy"].split("the jobs: ")[1]
        self.ok(*shlex.split(command)[1:])
        self.await_everywhere(lambda _: job in self.letters())
        self.assertEqual((self.letters().count(job), self.described()["letterRefusal"]), (1, None))

    def create_topics(self):
        for topic in "news", "payroll", "mine":
            self.ok("topic", "create", topic, "-p", "1")

    def create(self, *login):
        self.ok("queue", "create", "mail", "--from", "news", "-c", f"{TOPIC}=mine", *login)

    def grant(self, user):
        self.ok("acl", "add", user, "all", "--group", "mail", "--topic", "mine")
        self.ok("acl", "add", user, "read", "--topic", "news")


class Letters(LetterWorld):
    def setUp(self):
        super().setUp()
        self.node()
        self.create_topics()
        self.ana = "--client-settings", self.user("ana")
        self.grant("ana")

    def test_a_topic_that_joins_later_is_not_copied_and_status_says_why(self):
        self.create(*self.ana)
        self.copies("news", b"weather")
        cause = "User:ana chose the dead-letter topic 'mine' from 127.0.0.1, and lacks the right 'read' on topic 'payroll'"
        self.withholds("payroll", b"salary", cause)
        self.assertIn(cause.encode(), self.ok("queue", "describe", "mail").err)
        findings = self.run_command("status", "--output", "json").json()["findings"]
        finding, = (each for each in findings if each["part"] == "queues" and cause in each["message"])
        self.assertEqual((finding["severity"], finding["remedy"]), ("failed", self.described()["letterRemedy"]))
        self.ok("queue", "alter", "mail", "-c", "share.delivery.count.limit=3")
        self.assertEqual(self.described()["lettersChosenBy"], "User:ana")
        self.follow_remedy(b"salary")

    @long_test
    def test_a_revoked_right_stops_the_copies_until_it_is_back(self):
        self.create()
        self.ok("queue", "alter", "mail", "-c", f"{TOPIC}=mine", *self.ana)
        for job, denial in (b"first", ("read", "--topic", "news", "--host", "127.0.0.0/8")), (b"second", ("write", "--topic", "mine")):
            self.ok("acl", "add", "ana", *denial, "--deny")
            self.withholds("news", job, f"lacks the right '{denial[0]}'")
            self.ok("acl", "remove", "ana", *denial, "--deny")
            self.await_everywhere(lambda _, awaited=job: awaited in self.letters() and self.described()["dying"] == 0)

    @long_test
    def test_a_deleted_user_has_no_rights_also_by_the_rules_for_all(self):
        self.grant("*")
        self.create(*self.ana)
        self.ok("user", "delete", "ana")
        self.withholds("news", b"weather", "User:ana .* has been deleted")
        self.assertRegex(self.described()["letterRemedy"], "^choose a dead-letter topic")
        self.follow_remedy(b"weather")

    @long_test
    def test_a_restore_does_not_lend_its_rights_to_the_saved_choice(self):
        self.create(*self.ana)
        self.work("payroll", "-e")
        self.ok("backup", self.path("backup"))
        self.ok("queue", "delete", "mail", "--yes")
        for topic in "news", "payroll", "mine":
            self.ok("topic", "delete", topic, "--yes")
        self.ok("restore", self.path("backup"))
        self.copies("news", b"weather")
        self.withholds("payroll", b"salary", "not known who chose .* User:ana could read jobs of topic 'payroll'")
        self.follow_remedy(b"salary")

    @long_test
    def test_a_choice_through_kafkas_api_for_a_queue_without_topics(self):
        client = self.enterContext(Connection(self.nodes[0].kafka, self.tls()))
        client.log_in("ana")
        answer = client.ask("incremental_alter_configs", resource_type=32, resource_name="mail", name=TOPIC, value="mine")
        self.assertEqual(answer["error_code"], [0])
        self.withholds("payroll", b"salary", "User:ana .* lacks the right 'read'")


class OtherLogins(LetterWorld):
    @long_test
    def test_tokens_and_certificates_need_no_account_but_the_right(self):
        key = SigningKey(self.path("ec"), "ES256", "only")
        self.node("--tls-client-ca", self.certificate("ca", "/CN=client authority")[0],
                  *oauth_flags(self.save("jwks.json", json.dumps({"keys": [key.public()]}))))
        self.create_topics()
        certificate, secret = self.certificate("client", "/CN=bob", issuer="ca")
        logins = {"app": "security.protocol=sasl_ssl\nsasl.mechanism=OAUTHBEARER\n"
                         f"sasl.oauthbearer.token.file={self.save('token', key.token())}",
                  "CN=bob": f"security.protocol=ssl\nssl.certificate.location={certificate}\nssl.key.location={secret}"}
        for user, settings in logins.items():
            self.grant(user)
            self.create("--client-settings", self.save("settings", f"ssl.ca.location={self.authority()}\n{settings}\n"))
            self.copies("news", b"for-" + user.encode())
            self.ok("acl", "remove", user, "read", "--topic", "news")
            self.withholds("news", b"not-for-" + user.encode(), f"User:{user} .* lacks the right 'read'")
            self.follow_remedy(b"not-for-" + user.encode())
            self.await_everywhere(lambda _: self.run_command("queue", "delete", "mail", "--yes").status == 0)
            self.ok("topic", "delete", "news", "--yes")
            self.ok("topic", "create", "news", "-p", "1")

    @long_test
    def test_a_choice_in_an_open_cluster_holds_where_no_reader_gains_by_it(self):
        node = self.start(self.path("data"), "--peer-listen", "127.0.0.1:0")
        self.create_topics()
        self.create()
        node.end()
        self.env["PESSOA_SECRET_FILE"] = self.save("secret", self.ok("security", "secret").out)
        self.start(self.path("data"), "--peer-listen", node.at["peer"], "--secret-file", self.path("secret"), new=False)
        self.ok("acl", "add", "ana", "read", "--topic", "mine")
        findings = self.run_command("status", "--output", "json").json()["findings"]
        self.assertRegex(str([each["message"] for each in findings if each["part"] == "queues"]),
                         "User:ana could read jobs of topic .*news.* when the cluster enforces")
        self.ok("security", "enforce", "--yes")
        self.grant("ana")
        self.copies("news", b"weather")
        self.withholds("payroll", b"salary", "not known who chose")
        self.follow_remedy(b"salary")


if __name__ == "__main__":
    unittest.main()
