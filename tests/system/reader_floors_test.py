"""Compaction waits for groups and queues."""
import glob
import os
import unittest

from world import World

DAY = 24 * 3600
FAKETIME = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
EAGER = ("-p", "1", "-c", "segment.ms=100", "-c", "min.cleanable.dirty.ratio=0")
COMPACT = ("-c", "cleanup.policy=compact")


class Floors(World):
    def put(self, topic, *records):
        self.ok("produce", topic, "-f", "%k=%v\\n", "-Z", "GONE", stdin="".join(f"{each}\n" for each in records).encode())

    def keys(self, topic, *flags):
        return self.ok("consume", topic, "-e", "-f", "%k", *flags).out.decode()

    def await_keys(self, topic, keys):
        self.nodes[0].until(lambda: self.keys(topic) == keys)
        self.assertEqual(self.keys(topic), keys)

    def await_other_rounds(self):
        """A topic without readers is compacted twice, so any other has had its chance."""
        self.ok("topic", "create", "witness", *EAGER, *COMPACT)
        for _ in range(2):
            self.put("witness", "w=1", "w=2")
            self.await_keys("witness", "w")
        self.ok("topic", "delete", "witness", "--yes")

    def status(self):
        return " ".join(self.run_command("status").out.decode().split())


class Queues(Floors):
    def test_compaction_that_is_turned_on_under_a_queue_waits_for_its_jobs(self):
        self.start(None, "--upkeep-interval", "50ms")
        self.ok("topic", "create", "jobs", *EAGER)
        self.ok("queue", "create", "mail", "--from", "jobs")
        self.put("jobs", "k=1", "k=2", "k=3")
        self.ok("topic", "alter", "jobs", *COMPACT, "-c", "delete.retention.ms=1")
        self.await_other_rounds()
        done = self.path("done")
        worked = self.ok("queue", "work", "mail", "-e", "--", "sh", "-c", 'cat >> "$0"', done)
        with open(done) as jobs:
            self.assertEqual(sorted(jobs.read().replace("\n", "")), ["1", "2", "3"])
        self.assertNotIn(b"compacted", worked.err)
        self.await_keys("jobs", "k")


@unittest.skipUnless(FAKETIME, "it needs libfaketime")
class Days(Floors):
    def setUp(self):
        super().setUp()
        self.days = 0
        self.pass_days(0)
        self.start(None, "--upkeep-interval", "50ms",
                   prefix=("env", "LD_PRELOAD=" + FAKETIME[0], "FAKETIME_TIMESTAMP_FILE=" + self.path("clock"), "FAKETIME_NO_CACHE=1",
                           "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0",
                           "ASAN_OPTIONS=" + os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"))

    def pass_days(self, days):
        self.days += days
        with open(self.path("clock.new"), "w") as clock:
            clock.write(f"+{self.days * DAY}")
        os.replace(self.path("clock.new"), self.path("clock"))

    def test_by_default_an_idle_table_loses_replaced_values_within_days_whatever_their_timestamps(self):
        self.ok("topic", "create", "users", "-p", "1", *COMPACT, "-c", "message.timestamp.after.max.ms=unlimited")
        for years in 1, 200, 200:
            self.ok("produce", "users", "-f", "%d %k=%v\\n", "--literal-times", stdin=f"{years * 365 * DAY * 1000} a=1\n".encode())
        self.pass_days(3)
        self.await_keys("users", "a")

    def delete_behind_a_group(self, topic, *settings):
        self.ok("topic", "create", topic, *EAGER, *COMPACT, *settings)
        self.put(topic, "a=1", "b=1")
        self.assertEqual(self.keys(topic, "-g", topic + "-copy", "-o", "start"), "ab")
        self.put(topic, "a=GONE")
        self.await_keys(topic, "ba")

    def await_status(self, text, is_there=True):
        self.nodes[0].until(lambda: (text in self.status()) == is_there)
        self.assertEqual(text in self.status(), is_there, self.status())

    def test_a_group_that_pauses_for_days_gets_its_tombstone_unless_the_topic_has_its_own_limit(self):
        self.delete_behind_a_group("users")
        self.delete_behind_a_group("limited", "-c", f"delete.retention.ms={DAY * 1000}")
        self.pass_days(2)
        self.await_keys("limited", "b")
        self.await_other_rounds()
        self.assertEqual(self.keys("users", "-g", "users-copy"), "a")
        self.await_keys("users", "b")

    def test_the_status_names_readers_that_hold_records_for_a_week_and_their_remedies_end_that(self):
        self.delete_behind_a_group("users")
        self.ok("topic", "create", "jobs", *EAGER, *COMPACT)
        self.ok("queue", "create", "mail", "--from", "jobs")
        self.put("jobs", "k=1", "k=2")
        self.pass_days(6)
        self.await_other_rounds()
        self.assertNotIn("more than a week", self.status())
        self.pass_days(2)
        self.await_status("group 'users-copy' has held tombstones in topic 'users' for more than a week")
        self.await_status("queue 'mail' holds up the compaction of topic 'jobs'")
        for remedy in "group delete users-copy --topic users --yes", "queue delete mail --topic jobs --yes":
            self.assertIn("pessoa " + remedy, self.status())
            self.ok(*remedy.split())
        self.await_keys("users", "b")
        self.await_keys("jobs", "k")
        self.await_status("more than a week", False)


if __name__ == "__main__":
    unittest.main()
