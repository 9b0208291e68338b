"""The file source and sink, and the runtime through them: settings, sharing, status, bad records, reset."""
import gzip
import json
import os
import re
import shutil
import signal
import unittest
from pathlib import Path

from connect_servers import DIRECT
from connect_world import ConnectWorld, toml_text
from record_history import Transaction, write_transaction
from tier import long_test
from world import suspend


class Files(ConnectWorld):
    def setUp(self):
        super().setUp()
        self.log = Path(self.path("app.log"))

    def source(self, name="logs", **more):
        return {f"source.{name}": {"type": "file", "paths": ["app.log"], "topic": name, **more}}

    def sink(self, **more):
        return {"sink.archive": {"type": "file", "topics": ["logs"], "directory": "archive", **more}}

    def append(self, numbers, path=None):
        with (path or self.log).open("a") as file:
            file.writelines(f"line {number}\n" for number in numbers)

    def expect_lines(self, count):
        self.assertEqual([value for _, value in self.read("logs", count)], [f"line {number}" for number in range(count)])

    def archived(self):
        return [line for path in sorted(Path(self.path("archive")).rglob("*.jsonl")) for line in path.read_text().splitlines()]

    @long_test
    def test_growing_file_arrives_once_through_kills_and_rotations(self):
        config = self.config(self.source())
        count = 0
        for turn in range(4):
            worker = self.worker(config)
            for _ in range(2):
                self.append(range(count, count + 20_000))
                self.read("logs", count + 1)
                count += 20_000
            worker.process.kill()
            self.append(range(count, count + 10))
            count += 10
            if turn % 2 == 0:
                self.log.rename(self.path(f"app.log.{turn}"))
        self.ok("connect", "run", config, "-e")
        self.expect_lines(count)

    @long_test
    def test_renamed_file_is_finished_while_the_worker_runs(self):
        self.append(range(5))
        self.worker(self.config(self.source()))
        self.read("logs", 5)
        rotated = self.log.rename(self.path("app.log.1"))
        self.append(range(5, 10), rotated)
        self.append(range(10, 15))
        self.expect_lines(15)

    def test_paused_worker_adds_nothing_after_its_successor(self):
        config = self.config(self.source())
        self.append(range(100))
        first = self.worker(config)
        self.read("logs", 100)
        second = self.worker(config)
        self.until(lambda: "stands by" in second.log(), "the second worker joins")
        suspend(first.process)
        self.append(range(100, 200))
        self.read("logs", 200)
        first.process.send_signal(signal.SIGCONT)
        self.assertEqual(second.stop(), 0)
        self.append(range(200, 300))
        self.expect_lines(300)

    def test_line_ends_and_marks_give_the_same_records(self):
        variants = {"lf": b"um\n\ndois \xc3\xa9\n", "crlf": b"um\r\n\r\ndois \xc3\xa9\r\n", "mark": b"\xef\xbb\xbfum\n\ndois \xc3\xa9\n",
                    "open": b"um\n\ndois \xc3\xa9", "latin": b"um\n\ndois \xe9\n"}
        sections = {}
        for name, content in variants.items():
            Path(self.path(name)).write_bytes(content)
            sections.update(self.source(name, paths=name))
        self.catch_up(sections)
        for name in variants:
            self.assertEqual(self.values(name), ["um", "", {"base64": "ZG9pcyDp"} if name == "latin" else "dois é"], name)
        with open(self.path("open"), "ab") as file:
            file.write(b"\r\ntres\n")
        self.catch_up(sections)
        self.assertEqual(self.values("open")[2:], ["dois é", "tres"])

    @long_test
    def test_utf16_is_named_and_other_files_are_read(self):
        self.append(range(3))
        Path(self.path("app.log.2.gz")).write_bytes(gzip.compress(b"old\n"))
        self.assertIn("app.log.2.gz is compressed", self.catch_up(self.source(paths="app.log*")))
        for encoding in ("utf-16", "utf-16-le"):
            Path(self.path("app.log.w")).write_text("wide\n", encoding=encoding)
            self.check_finds(self.source(paths="app.log*"), r"app.log.w is UTF-16\s.*iconv")
        self.expect_lines(3)

    def test_overwritten_and_truncated_files_start_at_zero(self):
        self.append(range(3))
        self.catch_up(self.source())
        self.log.write_text("".join(f"line {number}\n" for number in range(3, 9)))
        self.accept_doubt(self.source(), "overwritten")
        worker = self.worker(self.config(self.source()))
        self.append([9])
        self.read("logs", 10)
        self.log.write_text("line 10\n")
        self.expect_lines(11)
        self.assertIn("copytruncate", worker.log())

    def test_oversized_lines_follow_the_policy(self):
        self.log.write_text(f"a\n{'x' * (2 << 20)}\nb\n{'y' * (9 << 20)}\nc\n")
        self.is_blocked(self.source(), r"(?s)bad record at \S+app.log, byte 2: it is too large for topic logs.*on_bad_record")
        self.assertIn("3 records written, 0 filtered out, 2 bad", self.catch_up(self.source("kept", on_bad_record="dead-letter")))
        self.assertEqual(self.values("kept"), ["a", "b", "c"])
        first, second = self.records("connect.kept.dead")
        self.assertEqual(first["value"], "x" * (2 << 20))
        self.assertEqual(first["headers"]["pessoa.origin"], f"{self.log}, byte 2")
        self.assertIn("the limit is", second["headers"]["pessoa.reason"])

    def test_select_filters_and_changes_records(self):
        self.log.write_text('{"id":1,"level":"error"}\n{"id":2,"level":"info"}\nnot json\n{"id":3,"level":"error"}\n')
        said = self.catch_up({**self.source(select="*, id AS _key WHERE level = 'error'", on_bad_record="skip"),
                              **self.sink(format="values", select="'#' || _key AS _value")})
        self.assertIn("logs: 2 records written, 1 filtered out, 1 bad", said)
        self.assertEqual(self.archived(), ["#1", "#3"])

    def test_sink_files_form_a_chain_through_kills(self):
        config = self.config({**self.source(), **self.sink(object_size="20KiB", object_age="50ms")})
        for turn in range(3):
            self.append(range(turn * 20_000, (turn + 1) * 20_000))
            worker = self.worker(config)
            self.until(lambda turn=turn: len(self.archived()) > turn * 20_000, "the sink writes")
            worker.process.kill()
        self.ok("connect", "run", config, "-e")
        self.assertEqual(self.archived(), self.ok("consume", "logs", "-o", "start", "-e", "-f", "json").out.decode().splitlines())
        self.assertEqual(len(self.archived()), 60_000)
        paths = sorted(Path(self.path("archive")).rglob("*.jsonl"))
        self.assertEqual([int(os.getxattr(path, "user.pessoa.next-offset")) for path in paths[:-1]], [int(path.stem) for path in paths[1:]])

    def test_stored_offset_wins_and_lost_offsets_block(self):
        self.produce("logs", ["a", "b"])
        self.catch_up(self.sink(format="values"))
        self.ok("group", "seek", "connect.archive", "--to", "start")
        self.produce("logs", ["c"])
        self.catch_up(self.sink(format="values"))
        self.assertEqual(self.archived(), ["a", "b", "c"])
        self.produce("logs", ["d", "e"])
        self.ok("topic", "alter", "logs", "-c", "retention.ms=1")
        self.until(lambda: not self.values("logs"), "retention deletes the records")
        self.is_blocked(self.sink(format="values"), "offset 3 is gone, and was never written")

    def test_sink_blocks_at_the_offsets_that_an_older_disk_uses_again(self):
        def restart(change):
            self.node.end()
            change()
            self.node = self.start(None, "--listen", self.node.rpc, "--peer-listen", "127.0.0.1:0", new=False)

        def go_back():
            shutil.rmtree(self.path("data"))
            os.rename(self.path("older"), self.path("data"))
        self.produce("logs", "abc")
        self.catch_up(self.sink(format="values"))
        restart(lambda: shutil.copytree(self.path("data"), self.path("older")))
        self.produce("logs", "de")
        self.catch_up(self.sink(format="values"))
        restart(go_back)
        for values in "x", "y", "z":  # the log ends before, at and beyond the destination's offset
            self.produce("logs", values)
            self.is_blocked(self.sink(format="values"), "has passed offsets 3 to 4 of logs-0, but the partition has lost")
        self.ok("group", "delete", "connect.archive", "--yes")
        self.is_blocked(self.sink(format="values"), "has passed offsets 3 to 4 of logs-0, but its group does not know")
        for path in Path(self.path("archive")).rglob("*.jsonl"):
            if int(path.stem) >= 3:
                path.unlink()
        self.ok("group", "seek", "connect.archive", "--topic", "logs", "--partition", "0", "--to", "start")
        self.catch_up(self.sink(format="values"))
        self.assertEqual(self.archived(), list("abcxyz"))

        # As in a crash, only the commit after a write is lost. The bad record stops the first attempt before its write.
        restart(lambda: None)
        self.put_records("logs", ("k", "two\nlines"), ("k", "v"))
        self.is_blocked(self.sink(format="values"), "bad record")
        restart(lambda: shutil.copytree(self.path("data"), self.path("older")))
        self.catch_up(self.sink(format="values", on_bad_record="skip"))
        restart(go_back)
        self.produce("logs", "w")
        self.catch_up(self.sink(format="values"))
        self.assertEqual(self.archived(), list("abcxyzvw"))

    def test_sink_stops_behind_the_last_good_record(self):
        self.put_records("logs", ("k", "a"), ("k", "two\nlines"), ("k", "c"))
        self.is_blocked(self.sink(format="values"), "bad record at topic logs, partition 0, offset 1: its value has a line break")
        self.assertEqual(self.archived(), ["a"])
        self.assertRegex(self.ok("connect", "status").out.decode(), r"logs-0 +stopped +2 [^$]*last error, \d+ s ago: bad record")

    def test_the_lag_of_a_sink_counts_records(self):
        def lags():
            return [(task["lag"], task["lagExact"]) for task in self.tasks("archive")]

        self.ok("topic", "create", "logs")
        worker = self.worker(self.config(self.sink(object_age="10ms")), "--http-listen", "127.0.0.1:0")
        self.await_state("archive", "running")
        url = re.search(r"metrics at (\S+)", worker.log())[1]
        for commit in True, False:
            write_transaction(self, "logs", ["a", "b"], commit)
            self.until(lambda: lags() == [(0, True)], "no lag")
            self.until(lambda: b'pessoa_connect_lag{connector="archive"} 0\n' in DIRECT.open(url, timeout=30).read(), "no lag in metrics")
        self.assertEqual(worker.stop(), 0)
        write_transaction(self, "logs", ["c"], commit=False)
        self.assertEqual(lags(), [(0, True)])
        write_transaction(self, "logs", ["d", "e"])
        self.assertEqual(lags(), [(2, True)])
        Transaction(self, "logs", "open").write(["0 k f\n"])
        self.until(lambda: lags() == [(3, False)], "the open transaction counts by offsets")
        self.assertRegex(self.ok("connect", "status").out.decode(), r"(?s) <=3 .*at most; counted by offsets")

    def test_status_metrics_and_a_missing_topic(self):
        worker = self.worker(self.config(self.sink(object_age="10ms")), "--http-listen", "127.0.0.1:0")
        self.await_state("archive", "blocked")
        self.assertIn("pessoa topic create logs", self.tasks("archive")[0]["lastError"]["remedy"])
        self.produce("logs", ["a"])
        self.until(lambda: [(task["state"], task["lag"]) for task in self.tasks("archive")] == [("running", 0)], "it recovers")
        url = re.search(r"metrics at (\S+)", worker.log())[1]
        self.until(lambda: b'pessoa_connect_records_written_total{connector="archive"} 1\n' in DIRECT.open(url, timeout=30).read(),
                   "metrics")
        self.assertEqual(worker.stop(), 0)

    def test_differing_worker_is_refused_and_reset_starts_over(self):
        self.append(range(2))
        config = self.config(self.source())
        worker = self.worker(config)
        self.read("logs", 2)
        self.check_finds(self.source(topic="other"), "running workers of connector logs have other settings: topic")
        self.fails(1, "has workers: 1", "connect", "reset", config, "logs", "--yes")
        self.assertEqual(worker.stop(), 0)
        self.check_finds({"sink.logs": self.sink()["sink.archive"]}, "was a source file, and is now a sink file")
        self.fails(2, "--yes", "connect", "reset", config, "logs")
        self.ok("connect", "reset", config, "logs", "--yes")
        self.fails(4, "no connector", "connect", "status", "logs")
        self.catch_up(self.source())
        self.assertEqual(self.values("logs"), ["line 0", "line 1"] * 2)

    def test_check_changes_nothing(self):
        said = self.ok("connect", "check", self.config({**self.source(), **self.sink()})).out.decode()
        self.assertRegex(said, r"(?s)logs \(source file\): exactly once.*no file matches.*archive \(sink file\).*does not exist yet")
        self.assertNotIn("logs", self.ok("topic", "list").out.decode())
        self.assertFalse(os.path.exists(self.path("archive")))

    def test_toml_as_people_save_it(self):
        text = "# café\n" + toml_text(self.source())
        path = Path(self.path("saved.toml"))
        expected = self.ok("connect", "check", self.config(self.source())).out
        for content in (text.replace("\n", "\r\n").encode(), text.encode("utf-8-sig"), text.strip().encode(), text.encode("utf-16"),
                        text.replace("\n", "\r").encode()):
            path.write_bytes(content)
            self.assertEqual(self.ok("connect", "check", path).out, expected)
        for content, cause in ((text.encode("cp1252"), "is not UTF-8"), (text.replace('"', "“").encode(), "line 4: not TOML"),
                               (b"", "no connector")):
            path.write_bytes(content)
            self.fails(2, cause, "connect", "check", path)

    def test_mistakes_name_their_line_and_a_remedy(self):
        http = {"type": "http", "topics": ["logs"], "url": "http://127.0.0.1:1/"}
        for sections, cause in (({"source.a": {"type": "file", "pahts": ["x"], "topic": "a"}}, "line 4: .*did you mean paths"),
                                ({"source.a": {"type": "files"}}, "must be one of file, postgres, s3"),
                                ({"source.a": {"type": "file", "topic": "a"}}, "paths is missing"),
                                ({'source."a.b"': {"type": "file"}}, "cannot be a connector's name"),
                                ({"sources.a": {"type": "file"}}, r"\[source.NAME\]"),
                                (self.source(topic="a b"), "topic is wrong"),
                                (self.source(select="1; DROP"), "select is refused"),
                                (self.source(on_bad_record="ignore"), "stop, skip, dead-letter"),
                                (self.sink(object_age=60), "with its unit"),
                                ({"sink.a": {**http, "user": "u", "password": "hunter2"}}, "must be a secret"),
                                ({"sink.a": {**http, "url": "http://u:hunter2@127.0.0.1/"}}, "has a user or a password"),
                                ({"sink.a": {**http, "url": "file:///x"}}, "begins with http"),
                                ({"sink.a": {**http, "headers": {"A: b\r\nC": "d"}}}, "cannot be a header's name"),
                                ({"sink.a": {"type": "postgres", "topics": "a", "table": "t", "url": "postgresql://u:hunter2@127.0.0.1/d"}},
                                 "has a password")):
            with self.subTest(json.dumps(sections)):
                self.assertNotIn(b"hunter2", self.fails(2, cause, "connect", "run", self.config(sections)).err)


if __name__ == "__main__":
    unittest.main(verbosity=2)
