"""A user sees only its topics in `pessoa bucket`, and changes nothing without the right."""
import unittest

from bucket_command_world import BucketCommandWorld
from secured_world import SecuredWorld


class BucketRights(SecuredWorld, BucketCommandWorld):
    def test_a_user_sees_the_topics_that_it_may_describe(self):
        for _ in range(2):
            self.node(*self.bucket_flags())
        for topic in "orders", "salaries":
            self.ok("topic", "create", topic, "-p", "2", "-r", "1")
        user = {"PESSOA_SECRET_FILE": "", "PESSOA_CLIENT_SETTINGS": self.user("app", "--consume", "orders")}
        self.fails(5, "lacks the right", "bucket", env=user)
        self.ok("acl", "add", "app", "describe", "--cluster")
        for node in self.nodes:
            ended = self.eventually(lambda node=node: self.run_command("bucket", "--output", "json", "-b", node.rpc, env=user),
                                    lambda ended: ended.status == 0 and ended.json()["archive"])
            self.assertEqual([(each["topic"], each["partition"]) for each in ended.json()["partitions"]], [("orders", 0), ("orders", 1)])
            self.assertNotIn(b"salaries", ended.out)
            for words in ["claim"], ["purge", "S" * 21 + "A"]:
                self.fails(5, "lacks the right", "bucket", *words, "--yes", "-b", node.rpc, env=user)
        self.fails(4, "no partition", "bucket", "give-up", "salaries", "-p", "0", "--yes", env=user)
        self.assertEqual([topic["topic"] for topic in self.status()["topics"]], ["orders", "salaries"])


if __name__ == "__main__":
    unittest.main()
