"""`pessoa apply`: a listed user has the rights of its entry and no others, and all that stays is named."""
import os
import shlex
import unittest

from apply_test import ApplyWorld
from tier import long_test

AUDIT = "[users.audit]\nno_password = true\n"
READS = "consume = 'payroll'\n"
PAYROLL = "acl allow User:audit: read on topic 'payroll'"
SCHEMAS = "acl allow User:audit: read on topic '__pessoa_schemas'"
REVOKED = [f"delete {SCHEMAS}", f"delete {PAYROLL}"]


def rule(user, operation, resource):
    return f"[[acls]]\nuser = '{user}'\noperations = '{operation}'\n{resource}\n"


class Rights(ApplyWorld):
    def setUp(self):
        super().setUp()
        self.node()

    def may_read(self, user="audit"):
        return self.run_command("acl", "check", user, "read", "--topic", "payroll").status == 0

    def last_words(self, text, file="cluster.toml"):
        return self.ok("apply", self.save(file, text)).err.decode().splitlines()[-1]

    def test_a_right_that_the_entry_lacks_is_removed_whoever_gave_it(self):
        self.ok("user", "create", "audit", "--no-password", "--consume", "payroll")
        self.ok("acl", "add", "audit", "write", "--topic", "pay*", "--host", "10.0.0.0/8")
        self.ok("acl", "add", "unlisted", "read", "--topic", "payroll")
        by_hand, = self.apply(AUDIT + READS + "groups = 'g*'\ntransactional_ids = 't*'")[2:]
        self.assertRegex(by_hand, r"^delete acl allow User:audit: write on topic 'pay\*'")
        planned = self.apply(AUDIT, "--dry-run")
        self.assertEqual((planned[:2], len(planned), self.may_read()), (REVOKED, 4, True))
        self.assertEqual((self.apply(AUDIT), self.may_read(), self.may_read("unlisted")), (planned, False, True))
        self.assertIn("the cluster matches", self.last_words(AUDIT))

    def test_a_user_that_is_taken_out_is_named_until_it_is_gone(self):
        self.ok("user", "create", "audit", "--no-password", "--consume", "payroll")
        self.apply("name = 'f'\n" + AUDIT + READS)
        for _ in range(2):
            self.assertNotIn("matches", self.last_words("name = 'f'"))
        self.assertEqual((self.apply("name = 'f'"), self.leftovers), ([], [SCHEMAS, PAYROLL, "user audit"]))
        self.assertEqual((self.apply("name = 'f'", "--prune"), self.may_read()), (REVOKED, False))
        self.assertEqual((self.apply("name = 'f'", "--prune"), self.leftovers), ([], ["user audit"]))
        self.assertIn("pessoa user delete audit", self.notes)
        self.ok("user", "delete", "audit")
        self.assertIn("the cluster matches", self.last_words("name = 'f'"))

    def test_a_file_without_a_name_revokes_from_another_folder(self):
        for folder in "123":
            os.mkdir(self.path(folder))
        self.apply(AUDIT + READS, file="1/shop.toml")
        self.assertEqual((self.apply(AUDIT, file="2/shop.toml"), self.may_read()), (REVOKED, False))
        self.apply("[users.other]\nno_password = true", "--prune", file="3/shop.toml")
        self.assertEqual(self.leftovers, ["user audit"])

    @long_test
    def test_denials_quotas_and_rules_for_all_wait_for_pruning(self):
        self.ok("acl", "add", "audit", "read", "--topic", "payroll", "--deny")
        self.ok("acl", "add", "*", "read", "--topic", "news")
        self.ok("quota", "set", "--user", "audit", "--consume", "1MB")
        self.apply(AUDIT + READS + rule("*", "read", "topics = 'news'") + rule("audit", "write", "topics = 'a'\ndeny = true"))
        self.assertEqual((self.apply(AUDIT + READS), len(self.leftovers)), ([], 4))
        self.assertEqual(self.apply(AUDIT + READS, "--prune"),
                         ["delete acl allow User:*: read on topic 'news'", "delete acl deny User:audit: write on topic 'a'"])
        self.assertEqual(([each.split()[0] for each in self.leftovers], self.may_read()), (["acl", "quota"], False))

    @long_test
    def test_two_files_do_not_take_each_others_rights_away_unasked(self):
        mine = "name = 'mine'\n" + AUDIT
        self.apply("name = 'team'\n" + rule("audit", "read", "topics = 'payroll'"), file="team.toml")
        self.apply(mine)
        self.assertEqual((self.leftovers, self.may_read()), ([PAYROLL], True))
        self.apply("name = 'team'\n" + AUDIT + READS, file="team.toml")
        self.refused(1, "the file team also lists user audit", mine)
        self.assertEqual((self.apply(mine, "--allow-destructive"), self.apply(mine), self.leftovers), (REVOKED, [], []))

    @long_test
    def test_a_pruned_user_keeps_no_right_for_its_certificate(self):
        self.apply("name = 'f'\n" + AUDIT)
        self.ok("acl", "add", "audit", "read", "--topic", "payroll")
        self.assertEqual((self.apply("name = 'f'", "--prune"), self.may_read()), (["delete user audit", f"delete {PAYROLL}"], False))

    @long_test
    def test_a_run_does_not_lock_itself_out(self):
        login = "--client-settings", self.user("ci")
        self.ok("acl", "add", "ci", "all", "--cluster", "--topic", "*")
        entry = "[users.ci]\npassword_file = 'password'\n"
        self.apply("[topics.old]", *login)
        self.refused(2, "line 1: user ci would lose the right to apply this file", entry, *login)
        kept = entry + rule("ci", "all", "cluster = true")
        self.assertEqual(self.apply(kept, "--prune", "--allow-destructive", *login)[-2:],
                         ["delete topic old", "delete acl allow User:ci: all on topic '*'"])
        self.assertEqual((self.apply(kept), self.leftovers), ([], []))

    @long_test
    def test_a_listed_queue_keeps_its_dead_letters_when_their_chooser_loses_a_right(self):
        self.ok("topic", "create", "payroll")
        login = "--client-settings", self.user("ana")
        self.ok("acl", "add", "ana", "all", "--topic", "*", "--group", "*")
        queue = "[queues.q]\ntopics = 'payroll'\n"
        self.ok("queue", "create", "q", "--from", "payroll", *login)
        self.assertEqual(self.apply(queue), [])
        narrowed = queue + "[users.ana]\npassword_file = 'password'\n"
        self.assertEqual((self.apply(narrowed)[0], self.apply(narrowed)), ("alter queue q", []))
        self.assertIsNone(self.shown("queue", "describe", "q")["letterRefusal"])

    def chooser(self):
        return self.shown("queue", "describe", "q")["lettersChosenBy"]

    def test_a_run_does_not_lend_its_rights_to_a_reader_of_dead_letters(self):
        for topic in "public", "payroll":
            self.ok("topic", "create", topic)
        queue = "[queues.q]\ntopics = 'public'\n"
        self.apply(queue)
        mal = "--client-settings", self.user("mal", "--consume", "public")
        self.ok("acl", "add", "mal", "all", "--group", "q", "--topic", "q.dead")
        self.ok("queue", "alter", "q", "-c", "errors.deadletterqueue.copy.record.enable=false", *mal)
        self.assertEqual((self.apply(queue), self.chooser(), self.leftovers), ([], "User:mal", ["queue q"]))
        self.ok("queue", "alter", "q", "-c", "errors.deadletterqueue.copy.record.enable=true", *mal)
        self.ok("produce", "payroll", stdin=b"salary\n")
        self.ok("queue", "work", "q", "--from", "payroll", "-n", "1", "--", "sh", "-c", "exit 65")
        self.assertEqual((self.apply(queue), self.chooser()), ([], "User:mal"))
        self.assertIn("queue q cannot write dead letters, because User:mal chose", self.notes)
        self.assertNotIn(b"salary", self.ok("consume", "q.dead", "-e", *mal).out)
        self.ok(*shlex.split(self.notes.split("as an administrator: ")[1].splitlines()[0])[1:])
        self.assertEqual((self.apply(queue.replace("'public'", "['public', 'payroll']")), self.leftovers), ([], []))

    def test_a_revoked_right_is_not_given_back_through_dead_letters(self):
        self.ok("topic", "create", "payroll")
        eve = "--client-settings", self.user("eve")
        text = ("[queues.q]\ntopics = 'payroll'\n[users.eve]\npassword_file = 'password'\nconsume = ['payroll', 'q.dead']\n"
                "produce = 'q.dead'\n" + rule("eve", "all", "groups = 'q'"))
        self.apply(text)
        self.ok("queue", "alter", "q", "-c", "errors.deadletterqueue.topic.name=q.dead", *eve)
        narrowed = text.replace("['payroll', ", "[")
        self.assertEqual((self.apply(narrowed), self.chooser()), (["delete acl allow User:eve: read on topic 'payroll'"], "User:eve"))
        self.assertRegex(self.notes, "queue q may lose .* User:eve reads topic q.dead")
        self.assertEqual((self.apply(narrowed), self.leftovers), ([], ["queue q"]))
        self.ok("acl", "add", "eve", "read", "--topic", "payroll", "--deny")
        self.ok("acl", "add", "*", "read", "--topic", "*")
        self.assertEqual((self.apply(narrowed), self.chooser()), ([], "User:eve"))


if __name__ == "__main__":
    unittest.main()
