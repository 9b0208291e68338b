"""Users, access rules and quotas in a backup."""
import stat
import unittest
from pathlib import Path

from secured_world import SecuredWorld
from tier import long_test


class SavedAccess(SecuredWorld):
    def setUp(self):
        super().setUp()
        self.directory = self.path("backup")
        self.file = Path(self.directory, "access.json")

    def fill_cluster(self):
        self.node()
        self.ok("topic", "create", "orders")
        self.ok("produce", "orders", stdin=b"record\n")
        self.user("app", "--consume", "orders")
        self.user("root", "--admin")
        self.ok("acl", "add", "app", "read", "--group", "pay%41*", "--host", "10.0.0.0/8", "--deny")
        self.ok("quota", "set", "--user", "app", "--consume", "10MB")
        self.ok("quota", "set", "--client-id", "*", "--produce", "20MB")

    def new_cluster(self, *flags):
        self.nodes[-1].end()
        self.start(self.path(f"data-{len(self.nodes)}"), *flags)

    def state(self):
        return [self.ok(noun, "list", "--output", "json").json() for noun in ("user", "acl", "quota")]

    def notes(self, *arguments, env=None):
        return "\n".join(self.ok(*arguments, self.directory, "--output", "json", env=env).json()["notes"])

    def test_they_are_restored_on_request_and_never_over_existing_ones(self):
        self.fill_cluster()
        users, rules, quotas = self.state()
        self.assertRegex(self.notes("backup"), r"the backup has 2 users, \d+ access rules and 2 quotas")
        self.assertEqual(stat.S_IMODE(self.file.stat().st_mode), 0o600)
        self.new_cluster("--secret-file", self.path("secret"))
        self.assertIn("--access restores them", self.notes("restore"))
        self.assertEqual(self.state(), [[], [], []])
        self.ok("user", "create", "root", "--password-file", self.save("password", "another password"))
        self.ok("quota", "set", "--user", "app", "--consume", "5MB")
        notes = self.notes("restore", "--access")
        self.assertIn("user 'root' exists", notes)
        self.assertRegex(notes, "quota consumer_byte_rate of user 'app'.* exists")
        self.assertEqual(self.state(), [[{**user, "admin": False} for user in users], rules,
                                        [{**quota, "rate": 5e6} if quota["user"] == "app" else quota for quota in quotas]])
        as_app = {"PESSOA_SECRET_FILE": ""}
        self.assertEqual(self.ok("consume", "orders", "-e", "--client-settings", self.path("app.profile"), env=as_app).out, b"record\n")
        self.assertIn("added 0 users, 0 access rules and 0 quotas", self.notes("restore", "--access"))
        self.ok("topic", "delete", "orders", "--yes")
        self.ok("topic", "create", "orders")
        self.ok("user", "delete", "app")
        self.assertIn("added 1 user", self.notes("restore", "--access-only"))
        self.fails(2, "restores no topic", "restore", self.directory, "--access-only", "--topic", "orders")

    def test_a_backup_says_what_it_has_left_out(self):
        self.fill_cluster()
        self.assertIn("left out because of --topic", self.notes("backup", "--topic", "orders"))
        as_app = {"PESSOA_SECRET_FILE": "", "PESSOA_CLIENT_SETTINGS": self.path("app.profile")}
        self.assertRegex(self.notes("backup", env=as_app), "(?s)users are left out: .*rules are left out: .*quotas are left out: ")
        self.assertFalse(self.file.exists())
        self.fails(4, "the backup has no users", "restore", self.directory, "--access")
        self.notes("backup")
        saved = self.file.read_bytes()
        self.assertIn("users are left out, and their earlier backup stays", self.notes("backup", env=as_app))
        self.assertEqual(self.file.read_bytes(), saved)

    def test_a_user_who_cannot_see_the_internal_topics_gets_a_cut_with_offsets(self):
        self.fill_cluster()
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "end")
        self.ok("acl", "add", "app", "read", "--group", "billing")
        self.ok("acl", "add", "app", "describe-configs", "--topic", "orders")
        self.ok("acl", "add", "app", "alter", "--cluster")
        as_app = {"PESSOA_SECRET_FILE": "", "PESSOA_CLIENT_SETTINGS": self.path("app.profile")}
        report = self.ok("backup", self.directory, "--output", "json", env=as_app).json()
        self.assertEqual((report["groups"], report["cut"] is None), (1, False))

    def test_a_permissive_cluster_keeps_the_verifiers_from_a_caller_without_a_login(self):
        self.fill_cluster()
        self.ok("security", "relax")
        self.assertIn("users are left out", self.notes("backup", env={"PESSOA_SECRET_FILE": ""}))
        self.assertNotIn("storedKey", self.file.read_text())

    @long_test
    def test_nothing_is_restored_from_a_damaged_file_or_on_an_open_cluster(self):
        self.fill_cluster()
        self.notes("backup")
        del self.env["PESSOA_SECRET_FILE"]
        self.new_cluster()
        self.fails(5, "this cluster has no secret.*nothing was restored", "restore", self.directory, "--access")
        self.file.write_text(self.file.read_text().replace('"admin": false', '"admin": true'))
        self.fails(1, "access.json cannot be used: it does not match its checksum", "restore", self.directory, "--access")
        self.assertNotIn(b"orders", self.ok("topic", "list").out)


if __name__ == "__main__":
    unittest.main(verbosity=2)
