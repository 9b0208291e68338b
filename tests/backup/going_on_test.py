"""Stream applications and connectors go on after a restore, with exact results, or say why they cannot."""
import re
import shlex
import shutil
import unittest
from pathlib import Path

from backup_world import BackupWorld, versions
from connect_world import toml_text
from tier import long_test
from world import BINARY

TALLY = ("--name", "tally", "INSERT INTO totals SELECT page AS _key, count(*) AS n FROM clicks GROUP BY page")


class Applications(BackupWorld):
    def click(self, count):
        self.produce("clicks", [{"page": "home"}] * count)

    def await_total(self, total):
        self.until(lambda: self.read("totals", 1)[-1][1] == f'{{"n":{total}}}', f"the total is {total}")

    def count_three_clicks(self):
        self.ok("topic", "create", "clicks", "-p", "1")
        self.click(3)
        worker = self.worker(*TALLY)
        self.await_total(3)
        return worker

    def test_an_application_goes_on_from_the_cut_and_not_from_its_local_state(self):
        worker = self.count_three_clicks()
        self.assertEqual(self.back_up()["notes"], [])
        self.click(100)
        self.await_total(103)
        self.assertEqual(worker.stop(), 0)
        self.restore_elsewhere()
        self.click(2)
        worker = self.worker(*TALLY)
        self.await_total(5)
        self.assertIn("is rebuilt, because it is from before the restore", worker.log())
        self.assertEqual(worker.stop(), 0)
        self.click(1)
        self.worker(*TALLY)
        self.await_total(6)

    @long_test
    def test_an_application_goes_on_after_two_restores_in_a_row(self):
        self.assertEqual(self.count_three_clicks().stop(), 0)
        for _ in range(2):
            shutil.rmtree(self.directory, ignore_errors=True)
            self.back_up()
            self.restore_elsewhere()
        self.click(2)
        self.worker(*TALLY)
        self.await_total(5)

    def test_an_application_refuses_offsets_that_were_restored_without_its_state(self):
        self.assertEqual(self.count_three_clicks().stop(), 0)
        self.back_up()
        self.restore_elsewhere("--topic", "clicks", "--topic", "totals")
        for _ in range(2):
            self.fails(1, "were restored without its state", "sql", *TALLY)
        self.ok("restore", self.directory, "--topic", "tally.*")
        self.click(1)
        self.worker(*TALLY)
        self.await_total(4)

    def test_an_application_refuses_topics_of_different_cuts(self):
        worker = self.count_three_clicks()
        self.back_up()
        self.click(1)
        self.await_total(4)
        self.assertEqual(worker.stop(), 0)
        self.back_up("--topic", "clicks")
        self.assert_note(self.restore_elsewhere(), "saved by different runs")
        self.fails(1, "topics tally.topology and clicks were not restored from the same backup", "sql", *TALLY)

    @long_test
    def test_an_application_refuses_an_input_that_was_restored_alone(self):
        worker = self.count_three_clicks()
        self.back_up()
        self.click(2)
        self.await_total(5)
        self.assertEqual(worker.stop(), 0)
        self.restore_in_place("clicks")
        self.fails(1, "topics tally.topology and clicks were not restored from the same backup", "sql", *TALLY)

    @long_test
    def test_an_application_refuses_state_that_was_restored_again_beside_a_used_input(self):
        self.assertEqual(self.count_three_clicks().stop(), 0)
        self.back_up()
        self.restore_elsewhere()
        self.click(2)
        worker = self.worker(*TALLY)
        self.await_total(5)
        self.assertEqual(worker.stop(), 0)
        own = [topic["name"] for topic in self.manifest()["backup"]["topics"] if topic["name"].startswith("tally.")]
        self.assert_note(self.restore_in_place(*own), "topic clicks has been used since it was restored")
        self.fails(1, "were not restored from the same backup", "sql", *TALLY)

    def test_an_application_goes_on_when_its_missing_topics_are_restored_later(self):
        self.assertEqual(self.count_three_clicks().stop(), 0)
        self.back_up()
        self.assert_note(self.restore_elsewhere("--topic", "clicks", "--topic", "totals"), "tally gets its offsets without its state")
        self.ok("restore", self.directory, "--topic", "tally.topology")
        self.fails(1, "(?s)is missing.*restore it from the same backup", "sql", *TALLY)
        self.ok("restore", self.directory)
        self.click(2)
        self.worker(*TALLY)
        self.await_total(5)

    @long_test
    def test_an_application_warns_of_restored_offsets_without_state(self):
        self.assertEqual(self.count_three_clicks().stop(), 0)
        self.back_up()
        self.restore_elsewhere("--topic", "clicks")
        self.fails(1, "were restored without its state", "sql", *TALLY)
        self.ok("group", "seek", "tally", "--topic", "clicks", "--to", "1")
        worker = self.worker(*TALLY)
        self.until(lambda: "has no state, and begins at its group's offsets in the restored topic clicks" in worker.log(),
                   "the worker warns")


class Connectors(BackupWorld):
    def definition(self, sections):
        path = Path(self.path("connectors.toml"))
        path.write_text(toml_text(sections))
        return path

    def source(self):
        return self.definition({"source.web": {"type": "file", "paths": [self.path("access.log")], "topic": "access"}})

    def append(self, line):
        with open(self.path("access.log"), "a", encoding="utf-8") as file:
            file.write(line + "\n")

    def test_a_running_source_goes_on_with_exact_lines(self):
        self.append("first")
        self.ok("topic", "create", "bulk", "-p", "1")
        self.write("bulk", versions("old"))
        source = self.spawn([BINARY, "connect", "run", self.source()])
        self.read("access", 1)
        slow = self.slow_backup("bulk")
        self.append("second")
        self.until(lambda: self.ok("topic", "describe", "access", "--output", "json").json()["partitions"][0]["highWatermark"] >= 4,
                   "the second line is committed")
        self.lift_quota()
        self.assertEqual(self.finish(slow)["notes"], [])
        self.assertEqual(source.stop(), 0)
        self.restore_elsewhere()
        self.append("third")
        self.ok("connect", "run", self.source(), "-e")
        self.assertEqual(self.lines("access"), ["first", "second", "third"])

    def test_a_source_refuses_a_topic_of_another_cut(self):
        for line, flags in (("first", ()), ("second", ("--topic", "connect.web"))):
            self.append(line)
            self.ok("connect", "run", self.source(), "-e")
            self.back_up(*flags)
        self.restore_elsewhere()
        self.append("third")
        self.fails(1, "topics connect.web and access were not restored to the same moment", "connect", "run", self.source(), "-e")

    def send(self, line):
        self.append(line)
        return self.ok("connect", "run", self.source(), "-e")

    @long_test
    def test_a_source_refuses_a_topic_that_went_back_without_its_positions(self):
        self.send("first")
        self.back_up()
        for _ in range(2):
            self.send("second")
            self.restore_in_place("access")
            self.fails(1, "were not restored to the same moment", "connect", "run", self.source(), "-e")
            self.restore_in_place("access", "connect.web")
        self.send("third")
        self.assertEqual(self.lines("access"), ["first", "second", "second", "third"])

    def accept_doubt(self, pattern):
        """It writes nothing before that."""
        before = self.lines("access")
        for _ in range(2):
            said = self.fails(1, pattern, "connect", "run", self.source(), "-e").err.decode()
        self.assertEqual(self.lines("access"), before)
        self.ok(*shlex.split(re.findall(r"to accept that: pessoa (.*)", said)[-1]))

    def test_a_source_blocks_if_only_its_topic_was_restored(self):
        self.send("first")
        self.back_up()
        self.restore_elsewhere("--topic", "access")
        self.accept_doubt("has no positions, so it may repeat what the topic has")
        self.send("second")
        self.assertEqual(self.lines("access"), ["first", "first", "second"])
        self.restore_elsewhere("--topic", "connect.web")
        self.ok("topic", "create", "access")
        self.assertIn(b"gets only the records behind the stored positions", self.send("third").err)

    def test_a_source_blocks_if_its_positions_went_back_alone(self):
        self.send("first")
        self.back_up()
        self.send("second")
        self.restore_in_place("connect.web")
        self.accept_doubt("the positions were restored without topic access")
        self.assertNotIn(b"restored", self.send("third").err)

    def start_with_bucket(self):
        self.node.end()
        self.node = self.start(self.path(f"data-{len(self.nodes)}"), "--bucket", self.path("bucket"), "--bucket-interval", "200ms",
                               "--upkeep-interval", "100ms")

    def await_upload(self, topic, end):
        def has_catalog():
            try:
                return any(topic.encode() in file.read_bytes() for file in Path(self.path("bucket")).glob("*/catalog/*"))
            except FileNotFoundError:
                return False
        self.until(lambda: has_catalog() and self.run_command("bucket", "--topic", topic, "--json").json()["partitions"][0]["uploadedEnd"]
                   == end, "the upload")

    def stop_uploads_at(self, topic, end):
        self.await_upload(topic, end)
        self.ok("topic", "alter", topic, "-c", "remote.storage.enable=false")

    def test_a_source_and_a_sink_that_are_ahead_of_a_bucket_block(self):
        self.start_with_bucket()
        self.ok("topic", "create", "orders", "-p", "1")
        self.archive("a")
        self.stop_uploads_at("orders", 1)
        self.archive("lost")
        self.send("first")
        self.stop_uploads_at("access", 2)
        self.send("lost")
        self.back_up()
        self.start_with_bucket()
        self.ok("restore", self.path("bucket"))
        self.ok("restore", self.directory, "--topic", "connect.web")
        self.fails(1, "access was restored from a bucket, and connect.web from a backup", "connect", "run", self.source(), "-e")
        self.produce("orders", ["b", "c"])
        self.fails(1, "up to offset 2, and the bucket up to 1", "connect", "run", self.sink(), "-e")
        self.objects()[-1].unlink()
        self.archive()
        self.archive("d")
        self.assertEqual(self.archived(), ["a", "b", "c", "d"])

    @long_test
    def test_a_sink_names_the_way_on_after_a_second_restore_from_a_bucket(self):
        self.start_with_bucket()
        self.ok("topic", "create", "orders", "-p", "1")
        for end, value in enumerate("ab", 1):
            self.archive(value)
            self.await_upload("orders", end)
            self.start_with_bucket()
            self.ok("restore", self.path("bucket"))
        refusal = self.fails(1, "from another restore", "connect", "run", self.sink(), "-e").err.decode()
        later, former = (Path(self.path("archive"), name, "0") for name in re.search(r"move (\S+) away.*there to (\S+)", refusal).groups())
        for file in later.glob("*.jsonl"):
            file.rename(former / file.name)
        self.archive("c")
        self.assertEqual(self.archived(), ["a", "b", "c"])

    def sink(self):
        return self.definition({"sink.archive": {"type": "file", "topics": ["orders"], "directory": self.path("archive"),
                                                 "format": "values"}})

    def archive(self, *values):
        self.produce("orders", values)
        self.ok("connect", "run", self.sink(), "-e")

    def objects(self):
        return sorted(Path(self.path("archive")).glob("orders/*/0/*.jsonl"), key=lambda file: file.name)

    def archived(self):
        return "".join(file.read_text() for file in self.objects()).split()

    def test_a_sink_goes_on_behind_what_it_has_stored_under_the_former_id(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.archive("a")
        self.produce("orders", ["b"])
        self.back_up()
        self.archive()  # the saved group does not know of "b"
        self.restore_elsewhere()
        self.archive("c")
        self.assertEqual(self.archived(), ["a", "b", "c"])
        self.assertEqual(len({file.parent.parent for file in self.objects()}), 2)

    def test_a_sink_that_is_ahead_blocks_until_its_remedy_is_applied(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.archive("a")
        self.back_up()
        self.archive("lost")
        self.restore_elsewhere()
        self.produce("orders", ["b", "c"])
        self.fails(1, r"(?s)destination is ahead.* up to offset 2, and the backup up to 1.*the object that covers offset 1",
                   "connect", "run", self.sink(), "-e")
        self.objects()[-1].unlink()
        self.archive()
        self.assertEqual(self.archived(), ["a", "b", "c"])

    @long_test
    def test_a_sink_that_has_written_after_another_restore_is_ahead(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.archive("a")
        self.back_up()
        self.restore_elsewhere()
        self.archive("b")
        self.restore_elsewhere()
        self.fails(1, "has records from another restore of topic orders", "connect", "run", self.sink(), "-e")
        shutil.rmtree(self.objects()[-1].parent.parent)
        self.archive("b")
        self.assertEqual(self.archived(), ["a", "b"])

    @long_test
    def test_a_sink_that_has_a_partition_added_after_the_backup_is_ahead(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.archive("a")
        self.back_up()
        self.ok("topic", "alter", "orders", "--partitions", "2")
        self.ok("produce", "orders", "-p", "1", stdin=b"lost\n")
        self.archive()
        self.restore_elsewhere()
        self.fails(1, "partition 1 of topic orders, which was added after the backup", "connect", "run", self.sink(), "-e")

    @long_test
    def test_a_sink_that_has_passed_a_transaction_open_at_the_cut_is_ahead(self):
        self.ok("topic", "create", "orders", "-p", "1")
        self.archive("a")
        unfinished = self.open_transaction("slow", "orders")
        self.back_up()
        unfinished.commit_transaction()
        self.archive()
        self.restore_elsewhere()
        self.fails(1, "and the backup up to 1", "connect", "run", self.sink(), "-e")


if __name__ == "__main__":
    unittest.main(verbosity=2)
