"""`pessoa group list` and `pessoa queue list`: members and lag."""
import signal
import time
import unittest

from kafka_wire import Connection
from queue_world import QueueWorld
from record_history import write_transaction
from tier import long_test
from world import PATIENCE, suspend


class Lists(QueueWorld):
    def listed(self, kind="group"):
        return {row.get("id", row.get("name")): row for row in self.ok(kind, "list", "--output", "json").json()}

    def seek(self, group, offset, *flags, topic="jobs"):
        self.ok("group", "seek", group, "--topic", topic, "--to", str(offset), *flags)

    def test_the_lists_show_who_is_behind(self):
        self.start()
        self.ok("topic", "create", "jobs", "-p", "2")
        self.submit(10)
        self.submit(3, partition=1)
        self.seek("behind", 4, "-p", "0")
        self.seek("current", "end")
        self.ok("queue", "create", "mail", "--from", "jobs")
        self.assertRegex(self.ok("group", "list").out.decode(),
                         r"members +lag\nbehind +Empty +0 +9\ncurrent +Empty +0 +0\nmail +Empty +share +0 +13\n$")
        self.assertEqual(self.listed()["behind"], {"id": "behind", "state": "Empty", "protocolType": "", "members": 0, "lag": 9,
                                                   "lagExact": True, "topics": ["jobs"], "hiddenTopics": 0, "problem": None,
                                                   "deletedUnread": 0})
        self.assertRegex(self.ok("queue", "list").out.decode(),
                         r"^name +workers +lag +held +delayed +dead +topics\nmail +0 +13 +0 +0 +0 +jobs\n$")
        worker = self.worker()
        worker.take(2)
        self.eventually(lambda: [self.listed("queue")["mail"][name] for name in ("workers", "held", "lag")], [1, 2, 13])
        described = self.ok("queue", "describe", "mail", "--output", "json").json()
        self.assertEqual({"problem": None, **described}, {**described, **self.listed("queue")["mail"]})

    def test_records_that_were_deleted_unread_are_named(self):
        self.start()
        self.ok("topic", "create", "jobs", "-p", "1")
        self.submit(5)
        self.seek("behind", 2)
        self.seek("current", "end")
        self.assertNotIn(b"warning", self.ok("group", "list").err)
        self.ask("delete_records", name="jobs", partition_index=0, offset=5, timeout_ms=1000 * PATIENCE)
        self.assertIn(b"group 'behind' leaves out records that were deleted", self.ok("group", "list").err)
        self.assertEqual({name: (row["lag"], row["deletedUnread"]) for name, row in self.listed().items()},
                         {"behind": (0, 3), "current": (0, 0)})

    def test_markers_and_aborted_records_are_no_lag(self):
        self.start()
        self.ok("topic", "create", "jobs", "-p", "1")
        for commit in True, False, True:
            write_transaction(self, "jobs", ["a", "b"], commit)
        for offset in 0, 2, 4, 8:
            self.seek(f"at-{offset}", offset)
        self.ok("topic", "isolation", "jobs", "--as-asked")
        self.ok("queue", "create", "all", "--from", "jobs", "-c", "share.isolation.level=read_uncommitted")
        self.ok("queue", "create", "committed", "--from", "jobs")
        # A slow machine may run out of time for counting.
        self.eventually(lambda: {name: row["lag"] for name, row in self.listed().items() if row["lagExact"]},
                        {"at-0": 4, "at-2": 2, "at-4": 2, "at-8": 0, "all": 6, "committed": 4})

    @long_test
    def test_thousands_of_groups_are_listed_quickly(self):
        node = self.start()
        self.ok("topic", "create", "jobs", "-p", "1")
        self.submit(2000)
        self.seek("g0", 0)
        with Connection(node.kafka) as connection:
            for number in range(2000):
                self.until(lambda: connection.ask("offset_commit", 8, group_id=f"g{number}", generation_id_or_member_epoch=-1, name="jobs",
                                                  partition_index=0, committed_offset=number)["error_code"] == [0])
        began = time.monotonic()
        rows = self.listed()
        seconds = time.monotonic() - began
        print(f"2000 groups in {seconds:.1f} s")
        self.assertEqual({name: row["lag"] for name, row in rows.items()}, {f"g{number}": 2000 - number for number in range(2000)})
        self.assertLess(seconds, PATIENCE / 4)

    def test_a_silent_node_hides_only_its_own_answers(self):
        self.start_three_nodes()
        self.ok("topic", "create", "jobs", "-p", "1")
        self.ok("topic", "create", "lone", "-p", "1", "-r", "1")
        self.submit(3)
        self.seek("fine", 1)
        self.seek("cut", 0, topic="lone")
        self.ok("queue", "create", "mail", "--from", "lone")
        silent = self.leader("lone")
        self.env["PESSOA_BOOTSTRAP"] = ",".join(node.rpc for node in self.nodes if node is not silent)
        self.addCleanup(silent.process.send_signal, signal.SIGCONT)
        suspend(silent.process)

        def answered():
            ended = self.run_command("group", "list")
            return ended.status == 0 and ended
        ended = self.until(answered)
        self.assertRegex(ended.out.decode(), r"cut +Empty +0 +\?\nfine +Empty +0 +(<=)?2\nmail +Empty +share +0 +\?\n")
        self.assertIn(b"the lag of group 'cut' and 1 more is unknown: topic lone: ", ended.err)

    @long_test
    def test_a_list_without_all_coordinators_fails(self):
        self.start_three_nodes()
        self.ok("topic", "create", "jobs", "-p", "1")
        self.seek("fine", 0)
        self.env["PESSOA_BOOTSTRAP"] = self.nodes[0].rpc
        for node in self.nodes[1:]:
            node.end(signal.SIGKILL)
        self.until(lambda: b"the list may lack groups" in (ended := self.run_command("group", "list")).err and ended.status == 3)


if __name__ == "__main__":
    unittest.main(verbosity=2)
