"""Partitions are copied several at a time, and the files of compacted ones follow their logs."""
import contextlib
import os
import pty
import subprocess
import sys
import unittest

from backup_world import BUSY_COMPACTION, BackupWorld
from tier import long_test
from world import BINARY, PATIENCE

STEADY = [(f"key-{number}", "v" * 1000) for number in range(100)]
# A child's peak includes that of the process that has started it, so a small one does.
PEAK_KIB = ("import resource, subprocess, sys; subprocess.run(sys.argv[1:], check=True);"
            "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)")


class Transfers(BackupWorld):
    def compact(self, records):
        self.ok("topic", "alter", "prices", "-c", "min.compaction.lag.ms=0")
        self.until(lambda: len(self.lines("prices", "%k")) == records, "compaction has removed the old values")

    def create_resting_topic(self):
        self.ok("topic", "create", "prices", "-p", "1", *BUSY_COMPACTION, "-c", "min.compaction.lag.ms=3600000")

    def test_the_file_of_a_compacted_partition_shrinks_with_its_log(self):
        self.create_resting_topic()
        self.write("prices", [("oldest", "stays"), *STEADY * 10])
        whole = self.back_up()["bytes"]
        self.compact(len(STEADY) + 1)
        self.assertLess(self.back_up()["bytes"], whole / 5)
        self.write("prices", [("newest", "is added")])
        self.assertLess(self.back_up()["bytesCopied"], 1000)
        self.restore_elsewhere()
        self.assertEqual(self.lines("prices", "%k"), ["oldest", *dict(STEADY), "newest"])

    def delete_key(self, backs_up_the_tombstone_first):
        self.create_resting_topic()
        self.write("prices", [("customer", "confidential"), *STEADY])
        self.back_up()
        self.write("prices", [("customer", None)])
        if backs_up_the_tombstone_first:
            self.assertLess(self.back_up()["bytesCopied"], 1000)
        self.assertTrue(b"confidential" in self.saved_bytes("prices"))
        self.compact(len(STEADY) + 1)
        # The round of compaction may not have reached the tombstone's own segment yet.
        self.until(lambda: self.back_up() and b"confidential" not in self.saved_bytes("prices"), "the value has left the backup")

    def test_a_deleted_value_leaves_the_backup_once_it_has_left_the_log(self):
        self.delete_key(backs_up_the_tombstone_first=True)

    def test_a_value_that_is_deleted_and_compacted_between_two_runs_leaves_the_backup(self):
        self.delete_key(backs_up_the_tombstone_first=False)

    @long_test
    def test_a_slow_partition_does_not_hold_up_the_next(self):
        for topic in ("large", "small"):
            self.ok("topic", "create", topic, "-p", "1")
        self.write("large", STEADY * 20)
        self.write("small", [("key", "value")])
        slow = self.slow_backup("small")
        self.assertIsNone(slow.poll())
        self.lift_quota()
        self.finish(slow)
        self.restore_elsewhere()
        self.assertEqual((len(self.lines("large", "%k")), self.lines("small")), (2000, ["value"]))

    def on_terminal(self, *arguments):
        """Returns what the command has written to stderr."""
        master, terminal = pty.openpty()
        self.addCleanup(os.close, master)
        subprocess.run([BINARY, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=terminal, env=self.env,
                       timeout=PATIENCE, check=True)
        os.close(terminal)
        shown = b""
        with contextlib.suppress(OSError):  # the end of a terminal's output
            while part := os.read(master, 65536):
                shown += part
        return shown.decode()

    def test_only_a_terminal_gets_a_progress_bar(self):
        self.ok("topic", "create", "orders", "-p", "3")
        self.produce("orders", ["record"] * 100)
        self.assertNotRegex(self.ok("backup", self.path("plain")).err, b"[%\r]")
        self.assertRegex(self.on_terminal("backup", self.directory), r"backing up \[#+\] 100%")
        self.ok("topic", "delete", "orders", "--yes")
        self.assertRegex(self.on_terminal("restore", self.directory), r"restoring \[#+\] 100%")

    @long_test
    def test_large_batches_are_copied_within_256_mib(self):
        self.ok("topic", "create", "large", "-p", "6", "-c", "max.message.bytes=32000000")
        for partition in range(6):
            self.ok("produce", "large", "-p", str(partition), "-z", "none", stdin=(b"x" * 30_000_000 + b"\n") * 2)
        for verb in ("backup", "restore"):
            measured = subprocess.run([sys.executable, "-c", PEAK_KIB, BINARY, verb, self.directory], capture_output=True, env=self.env,
                                      timeout=3 * PATIENCE, check=True)
            self.assertLess(int(measured.stdout.split()[-1]), 256 << 10, verb)
            self.ok("topic", "delete", "large", "--yes")


if __name__ == "__main__":
    unittest.main(verbosity=2)
