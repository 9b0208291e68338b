"""The rights that `pessoa queue` needs: each command passes with only its rights, and is denied without any one of them."""
import unittest

from kafka_wire import Connection
from secured_world import SecuredWorld

DENIED = 5
RESOURCES = {"queue": ("--group", "mail"), "jobs": ("--topic", "jobs"), "letters": ("--topic", "mail.dead")}
COMMANDS = {
    "describe mail": "describe queue",
    "work mail --from jobs -e -- true": "read queue, read jobs",
    "alter mail -c share.order=none": "alter-configs queue",
    "alter mail -c errors.deadletterqueue.topic.name=mail.dead": "alter-configs queue, read jobs, write letters",
    "dead mail": "describe queue, read letters",
    "retry mail": "read queue, read jobs, read letters",
    "seek mail --to end --topic jobs": "read queue, read jobs",
    "delete mail --topic jobs --yes": "delete queue, read jobs",
    "delete mail --yes": "delete queue",
    "create mail --from jobs": "alter-configs queue, read jobs, write letters",
}


class QueueRights(SecuredWorld):
    def setUp(self):
        super().setUp()
        self.node()
        self.users = {}
        self.ok("topic", "create", "jobs", "-p", "1")

    def settings_with(self, rights):
        if tuple(rights) not in self.users:
            name = f"user-{len(self.users)}"
            self.users[tuple(rights)] = self.user(name)
            for operation, resource in map(str.split, rights):
                self.ok("acl", "add", name, operation, *RESOURCES[resource])
        return self.users[tuple(rights)]

    def prepare(self, command):
        """The queue has a dead letter, unless it is to be created."""
        self.ok("produce", "jobs", stdin=b"job\n")
        self.ok("queue", "work", "mail", "--from", "jobs", "-e", "--", "sh", "-c", "exit 65")
        if command.startswith("create"):
            self.ok("queue", "delete", "mail", "--yes")

    def status(self, command, rights):
        verb, *rest = command.split()
        return self.run_command("queue", verb, "--client-settings", self.settings_with(rights), *rest)

    def test_each_command_needs_its_rights_and_no_others(self):
        for command, needed in COMMANDS.items():
            rights = needed.split(", ")
            self.prepare(command)
            for missing in rights:
                with self.subTest(command=command, missing=missing):
                    ended = self.status(command, [right for right in rights if right != missing])
                    self.assertEqual(ended.status, DENIED, ended)
            with self.subTest(command=command):
                ended = self.status(command, rights)
                self.assertEqual(ended.status, 0, ended)

    def test_a_worker_cannot_create_its_queue_with_the_right_to_read_it(self):
        ended = self.status("work mail --from jobs -e -- true", ["read queue", "read jobs"])
        self.assertEqual(ended.status, DENIED, ended)
        self.assertIn(b"cannot be created", ended.err)
        self.assertEqual(self.ok("queue", "list", "--output", "json").json(), [])

    def test_a_kafka_member_gets_no_copies_and_no_foreign_topic_without_the_right_to_write_letters(self):
        self.ok("topic", "create", "taken.dead")
        self.ok("group", "seek", "readers", "--topic", "jobs", "--to", "start")
        self.user("ana", "--consume", "jobs", "--produce", "own.dead", *(f"--group={queue}" for queue in ("mail", "taken", "own")))
        member = self.enterContext(Connection(self.nodes[0].kafka, self.tls()))
        member.log_in("ana")
        for queue, topic, copies in ("mail", r"mail\.dead", "false"), ("taken", r"taken-\d+\.dead", "false"), ("own", r"own\.dead", "true"):
            beat = {"group_id": queue, "member_id": "m", "member_epoch": 0, "subscribed_topic_names": "jobs"}
            self.await_everywhere(lambda _, values=beat: member.ask("share_group_heartbeat", **values)["error_code"] == [0])
            config = self.ok("queue", "describe", queue, "--output", "json").json()["config"]
            self.assertRegex(config["errors.deadletterqueue.topic.name"], f"^{topic}$")
            self.assertEqual(config["errors.deadletterqueue.copy.record.enable"], copies)

    def test_the_lists_say_what_the_user_may_not_see(self):
        self.prepare("list")
        for group in "billing", "secret":
            self.ok("group", "seek", group, "--topic", "jobs", "--to", "start")
        login = "--client-settings", self.user("ana")
        for group in "billing", "mail":
            self.ok("acl", "add", "ana", "describe", "--group", group)
        ended = self.ok("group", "list", "--output", "json", *login)
        self.assertEqual([(row["id"], row["topics"], row["hiddenTopics"]) for row in ended.json()], [("billing", [], 1), ("mail", [], 1)])
        self.assertIn(b"only the groups that you may describe", ended.err)
        self.assertIn(b"'billing' and 1 more leave out topics", ended.err)
        self.ok("acl", "add", "ana", "describe", "--cluster")
        self.ok("acl", "add", "ana", "describe", "--topic", "jobs")
        ended = self.ok("group", "list", "--output", "json", *login)
        self.assertEqual([(row["id"], row["lag"]) for row in ended.json()], [("billing", 1), ("mail", 0), ("secret", None)])
        self.assertEqual(ended.err, b"warning: you may not describe group 'secret'\n")


if __name__ == "__main__":
    unittest.main()
