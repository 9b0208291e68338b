"""Other users of the machine can read no record and no secret that the programs store, whatever the umask."""
import os
import stat
import unittest
import uuid
from pathlib import Path

from console_world import ConsoleWorld
from world import find_files


def mode_of(path):
    return stat.S_IMODE(os.stat(path).st_mode)


def open_to(root, bits):
    found = []
    for path in [Path(root), *find_files(Path(root), "**/*")]:
        try:
            if mode_of(path) & bits:
                found.append(str(path))
        except FileNotFoundError:
            pass
    return found


def open_up(root):
    """As release 0.6 has left it."""
    for path in [Path(root), *find_files(Path(root), "**/*")]:
        path.chmod(0o755 if path.is_dir() else 0o644)


class FileModes(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.addCleanup(os.umask, os.umask(0))

    def upload(self, topic):
        self.ok("topic", "create", topic, "-c", "remote.storage.enable=true")
        self.ok("produce", topic, stdin=b"private\n")
        self.until(lambda: all(each["uploadedEnd"] == 1 for each in self.ok("bucket", "--output", "json").json()["partitions"]))
        return [each for each in Path(self.path("bucket")).iterdir() if each.name != ".tmp" and each.is_dir()]

    def start_with_bucket(self):
        return self.start(None, "--bucket", self.path("bucket"), "--bucket-interval", "100ms")

    def test_data_bucket_and_backup_are_private_also_if_they_exist(self):
        for name in "bucket", "backup":
            os.mkdir(self.path(name), 0o755)
        node = self.start_with_bucket()
        [archive] = self.upload("first")
        self.ok("backup", self.path("backup"))
        self.assertEqual(node.end(), 0)
        for root in self.path("data"), archive, self.path("backup"):
            self.assertEqual(open_to(root, 0o077), [])
            open_up(root)
        self.start_with_bucket()
        self.upload("second")
        self.ok("backup", self.path("backup"))
        self.assertEqual([mode_of(root) for root in (self.path("data"), archive, self.path("backup"))], [0o700] * 3)
        self.assertEqual(mode_of(self.path("bucket")), 0o755)

    def test_a_group_that_may_write_a_setgid_bucket_shares_it(self):
        os.mkdir(self.path("bucket"), 0o777)
        os.chmod(self.path("bucket"), 0o2777)
        self.start_with_bucket()
        [archive] = self.upload("first")
        self.assertEqual((mode_of(archive), open_to(archive, 0o007)), (0o2770, []))

    def test_a_umask_shares_no_bucket_and_older_archives_are_closed(self):
        older, foreign = self.path("bucket", str(uuid.uuid4())), self.path("bucket", "photos")
        for folder in self.path("bucket"), older, foreign:
            os.mkdir(folder, 0o775)
        self.start_with_bucket()
        archives = [each for each in self.upload("first") if each.name != "photos"]
        self.assertEqual(([open_to(each, 0o077) for each in archives], mode_of(foreign)), ([[], []], 0o775))

    def test_a_directory_that_is_refused_keeps_its_mode(self):
        os.makedirs(self.path("site", "pages"), 0o755)
        self.start()
        for command in ("start", "--new", "--data"), ("backup",):
            self.assertNotEqual(self.run_command(*command, self.path("site")).status, 0)
        self.assertEqual(mode_of(self.path("site")), 0o777)

    def test_a_volume_that_is_not_ours_keeps_its_mode_and_its_content_is_private(self):
        self.assertEqual(self.start().end(), 0)
        open_up(self.path("data"))
        # Only root can give it away, as fsGroup does; a sticky directory is not ours alone either.
        mode = 0o2775 if os.geteuid() == 0 else 0o1777
        if os.geteuid() == 0:
            os.chown(self.path("data"), 1, 0)
        os.chmod(self.path("data"), mode)
        node = self.start()
        self.assertEqual(mode_of(self.path("data")), mode)
        self.assertEqual([path.name for path in Path(self.path("data")).iterdir() if path.suffix != ".tmp" and mode_of(path) & 0o077], [])
        self.assertNotIn("other users", node.errors())

    def test_the_state_of_a_worker_is_private(self):
        self.start()
        self.write("orders", [{"shop": "Porto"}])
        os.makedirs(self.path("state", "sql-totals"))
        self.spawn("sql", "INSERT INTO totals SELECT shop, count(*) AS n FROM orders GROUP BY shop", "--state-dir", self.path("state"))
        self.until(lambda: b"Porto" in self.run_command("consume", "totals", "-e").out)
        self.assertEqual((mode_of(self.path("state")), open_to(self.path("state", "sql-totals"), 0o077)), (0o777, []))


if __name__ == "__main__":
    unittest.main(verbosity=2)
