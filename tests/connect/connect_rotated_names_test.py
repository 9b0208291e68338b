"""Which files the file source takes for rotated forms of a log, under programs other than logrotate."""
import gzip
import os
import shutil
import signal
import socket
import tarfile
import time
import unittest
from contextlib import contextmanager
from pathlib import Path

import connect_file_identity_test as identity
from connect_world import ConnectWorld
from tier import long_test
from world import suspend

CLOCK_TICK = 0.02


class RotatedNames(ConnectWorld):
    def setUp(self):
        super().setUp()
        self.logs = Path(self.path("logs"))
        self.logs.mkdir()

    def source(self, *globs):
        return {"source.logs": {"type": "file", "paths": [f"logs/{glob}" for glob in globs], "topic": "logs"}}

    def run_once(self, *globs):
        return self.catch_up(self.source(*globs))

    def run_in_doubt(self, pattern, *globs):
        return self.accept_doubt(self.source(*globs), pattern)

    def start_worker(self, *globs):
        """Its session outlasts a pause."""
        config = Path(self.config(self.source(*globs)))
        config.write_text(config.read_text().replace("session.timeout.ms = 2000", "session.timeout.ms = 45000"))
        return self.worker(str(config))

    @contextmanager
    def paused(self, worker):
        suspend(worker.process)
        try:
            yield
        finally:
            worker.process.send_signal(signal.SIGCONT)

    def write(self, name, *lines):
        time.sleep(CLOCK_TICK)
        identity.append(self.logs / name, lines)

    def move(self, name, target):
        """Unlike gzip, its compression gives the file a new time."""
        if name.endswith(".gz") or not target.endswith(".gz"):
            return (self.logs / name).rename(self.logs / target)
        time.sleep(CLOCK_TICK)
        (self.logs / target).write_bytes(gzip.compress((self.logs / name).read_bytes()))
        return (self.logs / name).unlink()

    def await_line(self, line):
        self.until(lambda: line in self.values("logs"), f"{line} is sent")

    def expect(self, *lines):
        self.assertEqual(sorted(self.values("logs")), sorted(lines))

    # -- files outside the globs ---

    def test_siblings_are_not_read(self):
        self.write("web", "a")
        self.write("web-2", "history")
        self.write("app.log", "b")
        self.run_once("web", "app.log")
        for name in ("web-2", "web_8080", "web-20240131.csv", "web.1", "app.log.4711"):
            self.write(name, name)
        (self.logs / "web-20240201.csv").write_text("a,b\n", encoding="utf-16")
        self.assertNotIn("warning", self.run_once("web", "app.log"))
        self.move("app.log", "app.log.1")
        self.write("app.log", "c")
        self.write("app.log.1.sha256", "checksum")
        self.write("app.log.4711", "more")
        with tarfile.open(self.logs / "app.log-20240131.tar.gz", "w:gz") as archive:
            archive.add(self.logs / "app.log.1")
        self.run_in_doubt("app.log.4711 is not read", "web", "app.log")
        self.assertNotIn("warning", self.run_once("web", "app.log"))
        self.expect("a", "b", "c")

    @long_test
    def test_sibling_is_not_read_by_a_running_worker(self):
        self.write("web", "a")
        self.write("web-2", "history")
        worker = self.start_worker("web")
        self.read("logs", 1)
        self.write("web-2", "now")
        self.move("web", "web.1")
        self.write("web", "b")
        self.await_line("b")
        self.assertEqual(worker.stop(), 0)
        self.run_once("web")
        self.expect("a", "b")

    def test_missed_rotations_are_read_and_announced_once(self):
        names = {"down": ("down.2", "down.1"), "up": ("up.1.gz", "up.2.gz"), "day": ("day-20241231", "day-20250101")}
        for log in names:
            self.write(log, f"{log} first")
        self.run_once(*names)
        for log, targets in names.items():
            for target in targets:
                self.move(log, target)
                self.write(log, f"after {target}")
        said = self.run_once(*names) + self.run_once(*names)
        for _, missed in names.values():
            self.assertEqual(said.count(f"{missed} matches no glob, and is read"), 1, said)
        self.expect(*(f"{log} first" for log in names), *(f"after {target}" for targets in names.values() for target in targets))

    @long_test
    def test_copy_of_a_log_that_was_last_seen_empty_is_read(self):
        self.write("app.log")
        self.run_once("app.log")
        self.write("app.log", "a")
        shutil.copyfile(self.logs / "app.log", self.logs / "app.log.1")
        os.truncate(self.logs / "app.log", 0)
        self.write("app.log", "b")
        self.run_once("app.log")
        self.expect("a", "b")

    def test_lines_of_an_empty_log_that_are_truncated_unseen_are_reported(self):
        for log in ("app.log", "kept.log", "idle.log"):
            self.write(log)
        self.run_once("*.log")
        for log in ("app.log", "kept.log"):
            self.write(log, log)
        shutil.copyfile(self.logs / "kept.log", self.logs / "kept.log.1")
        for log in ("app.log", "kept.log"):
            os.truncate(self.logs / log, 0)
        said = self.run_in_doubt("app.log has changed .* those lines are lost", "*.log")
        self.assertEqual(said.count("in doubt"), 1, said)
        self.expect("kept.log")
        self.assertNotIn("warning", self.run_once("*.log"))

    def test_files_that_a_link_has_passed_are_read_or_reported(self):
        def point_to(name):
            self.write(name, name)
            (self.logs / "current").unlink(missing_ok=True)
            (self.logs / "current").symlink_to(name)

        for name in ("day-7.log", "day-8.log"):
            point_to(name)
        self.run_once("current")
        self.write("other-9.log", "foreign")
        for name in ("day-9.log", "day-10.log", "day-11.log"):
            point_to(name)
        self.move("day-10.log", "day-10.log.gz")
        point_to("day-12.log")
        self.run_in_doubt("day-10.log.gz is not read; .* lost", "current")
        self.assertEqual(self.values("logs"), ["day-8.log", "day-9.log", "day-11.log", "day-12.log"])
        point_to("day-13.log")
        self.assertNotIn("warning", self.run_once("current"))
        self.assertEqual(self.values("logs")[4:], ["day-13.log"])

    @long_test
    def test_logs_of_another_instance_beside_the_target_of_a_link_are_not_read(self):
        forms = {"front": "app-{port}-{day}.log", "back": "{day}-{port}.log"}
        for day in (20270101, 20270102):
            for link, form in forms.items():
                self.write(form.format(port=8080, day=day), "ours")
                (self.logs / link).unlink(missing_ok=True)
                (self.logs / link).symlink_to(form.format(port=8080, day=day))
            said = self.run_once(*forms) if day == 20270101 else self.run_in_doubt("20270101-8081.log is not read", *forms)
            for form in forms.values():
                self.write(form.format(port=8081, day=day), "theirs")
        self.assertNotIn("app-8081", said)
        self.expect(*["ours"] * 4)

    def test_line_that_goes_on_after_it_was_sent_is_reported(self):
        for log in ("split.log", "whole.log"):
            (self.logs / log).write_text("start")
            os.utime(self.logs / log, (1, 1))
        self.run_once("*.log")
        self.write("split.log", "end")
        self.write("whole.log", "", "next")
        said = self.run_in_doubt("split.log continues at byte 5 a line", "*.log")
        self.assertNotIn("whole.log", said)

    def test_missed_rotation_to_the_name_of_a_sibling_is_reported(self):
        self.write("app.log", "a")
        self.run_once("app.log")
        for number in (1, 2):
            self.move("app.log", f"app-{number}.log")
            self.write("app.log", f"after {number}")
        self.run_in_doubt("app-2.log may be a rotated form of", "app.log")
        self.run_once("app*.log")
        self.expect("a", "after 1", "after 2")

    @long_test
    def test_missed_rotations_of_log4j_are_reported(self):
        self.write("app.log", "a")
        worker = self.start_worker("app.log")
        self.read("logs", 1)
        self.move("app.log", "app-1.log")
        self.write("app-1.log", "b")
        self.await_line("b")
        with self.paused(worker):
            self.move("app-1.log", "app-1.log.gz")
            self.write("app.log", "missed")
            self.move("app.log", "app-2.log.gz")
            self.write("app.log", "c")
        self.until(lambda: "app-2.log.gz may be a rotated form of" in worker.log(), "the worker warns")
        self.await_line("c")
        self.assertEqual(worker.stop(), 0)
        self.assertNotIn("app-1.log.gz", worker.log())
        self.run_in_doubt("to accept that", "app.log")
        self.write("app.log", "missed too")
        self.move("app.log", "app-3.log.gz")
        self.write("app.log", "d")
        self.run_in_doubt("app.log was .* the rest is lost", "app.log")

    # -- files from before the first run ---

    def test_old_file_is_not_read_when_it_is_compressed(self):
        names = {"day": ("day.20240130-100000", "day.20240130-100000.gz", "day.20240131-100000"), "app": ("app.1", "app.2.gz", "app.1")}
        for log, (old, _, _) in names.items():
            self.write(old, "old")
            self.write(log, "a")
        self.run_once(*names)
        for log, (old, compressed, rotated) in names.items():
            self.move(old, compressed)
            self.move(log, rotated)
            self.write(log, "b")
        self.run_once(*names)
        self.run_once(*names)
        self.expect("a", "a", "b", "b")

    @long_test
    def test_old_files_are_not_read_when_their_directory_is_copied(self):
        self.write("app.log.2", "older")
        self.move("app.log.2", "app.log.2.gz")
        self.write("app.log.1", "old")
        self.write("app.log", *identity.numbered(0, 200))
        self.write("short.log.1", "old")
        self.write("short.log", "like a new file")
        self.run_once("*.log", "*.gz")
        time.sleep(CLOCK_TICK)
        shutil.copytree(self.logs, self.path("copy"), copy_function=shutil.copyfile)
        shutil.rmtree(self.logs)
        os.rename(self.path("copy"), self.logs)
        self.run_in_doubt("short.log was deleted or overwritten", "*.log", "*.gz")
        self.expect(*identity.numbered(0, 200), *["like a new file"] * 2)

    @long_test
    def test_file_that_the_earlier_release_has_read_is_not_repeated(self):
        self.write("0.log.20240130-100000", "read")
        self.write("0.log", "read too")
        position = identity.FileIdentity.first_version(self.logs / "0.log")
        identity.FileIdentity.store_positions(self, {"host": socket.gethostname(), **position})
        self.run_once("0.log")
        self.move("0.log.20240130-100000", "0.log.20240130-100000.gz")
        self.move("0.log", "0.log.20240131-100000")
        self.write("0.log", "new")
        self.run_once("0.log")
        self.expect("new")

    # -- compression by other programs ---

    def test_docker_rotates_twice_between_scans(self):
        self.write("c-json.log", "a")
        worker = self.start_worker("*-json.log")
        self.read("logs", 1)
        with self.paused(worker):
            for line in "bc":
                if line == "c":
                    self.move("c-json.log.1.gz", "c-json.log.2.gz")
                self.move("c-json.log", "c-json.log.1")
                self.write("c-json.log", line)
                self.move("c-json.log.1", "c-json.log.1.gz")
        self.await_line("b")
        self.await_line("c")
        self.assertEqual(worker.stop(), 0)
        self.run_once("*-json.log")
        self.expect("a", "b", "c")

    @long_test
    def test_logback_compresses_from_a_temporary_name(self):
        self.write("app.log", "a")
        worker = self.start_worker("app*")
        self.read("logs", 1)
        self.move("app.log", "app.2024-01-31.0.log123456789012.tmp")
        self.write("app.log", "b")
        self.await_line("b")
        self.move("app.2024-01-31.0.log123456789012.tmp", "app.2024-01-31.0.log.gz")
        self.write("app.log", "c")
        self.await_line("c")
        self.assertEqual(worker.stop(), 0)
        self.run_once("app*")
        self.expect("a", "b", "c")

    @long_test
    def test_quiet_files_are_neither_repeated_nor_split(self):
        self.write("0.log", "a")
        self.write("app.log", "b")
        (self.logs / "0.1.log").write_text("c\nfirst half, ")
        worker = self.start_worker("*.log")
        self.read("logs", 3)
        with self.paused(worker):
            self.move("0.log", "0.log.20240130-100000")
            self.move("app.log", "app.log.1")
            self.write("0.log", "d")
            self.write("app.log", "e")
        self.await_line("e")
        with (self.logs / "app.log").open("a") as file:
            file.write("ends the wait")
        self.move("app.log", "app.log.0")
        time.sleep(25)
        self.await_line("ends the wait")
        self.write("0.1.log", "second half")
        self.until(lambda: any(line.endswith("second half") for line in self.values("logs")), "the line is complete")
        self.assertEqual(worker.stop(), 0)
        self.move("0.log.20240130-100000", "0.log.20240130-100000.gz")
        self.move("0.log", "0.log.20240131-100000")
        self.write("app.log.1", "late")
        self.move("app.log.1", "app.log.2.gz")
        self.move("app.log.0", "app.log.1")
        self.run_in_doubt("was rotated within a line", "*.log")
        self.expect(*"abcde", "ends the wait", "first half, second half", "late")


if __name__ == "__main__":
    unittest.main(verbosity=2)
