"""What the file source takes for the same file, for a copy and for text, and how it searches."""
import gzip
import lzma
import os
import random
import shutil
import socket
import subprocess
import unittest
from pathlib import Path

from connect_world import ConnectWorld
from tier import long_test
from world import BINARY, PATIENCE


def numbered(start, end):
    return [f"line {number}" for number in range(start, end)]


def text(lines):
    return "".join(line + "\n" for line in lines).encode()


def append(path, lines):
    with open(path, "ab") as file:
        file.write(text(lines))


def crc32c(data):
    value = 0xffffffff
    for byte in data:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ (0x82f63b78 if value & 1 else 0)
    return value ^ 0xffffffff


class FileIdentity(ConnectWorld):
    def setUp(self):
        super().setUp()
        self.logs = Path(self.path("logs"))
        self.logs.mkdir()
        self.log = self.logs / "app.log"

    def source(self, *paths):
        return {"source.logs": {"type": "file", "paths": list(paths or ["logs/app.log*"]), "topic": "logs"}}

    def run_quietly(self, *paths):
        self.assertNotIn("warning", self.catch_up(self.source(*paths)))

    def expect(self, lines):
        self.assertEqual(self.values("logs"), lines)

    def expect_in_any_order(self, lines):
        self.assertEqual(sorted(self.values("logs")), sorted(lines))

    def replace_by_copy(self, path):
        subprocess.run(["cp", "-a", path, self.path("copy")], check=True, timeout=PATIENCE)
        shutil.rmtree(path) if path.is_dir() else path.unlink()
        os.rename(self.path("copy"), path)

    def store_positions(self, positions):
        self.ok("topic", "create", "connect.logs", "--partitions", "1", "-c", "cleanup.policy=compact")
        self.put_records("connect.logs", *((f"position/{key}", value) for key, value in positions.items()))

    @staticmethod
    def first_version(path, device_change=0, is_read=True):
        """The position that release 0.3 stored."""
        status, content = path.stat(), path.read_bytes() if is_read else b""
        head = content[:1024]
        return {f"file/{status.st_dev + device_change}/{status.st_ino}": f"{len(content)} {len(head)} {crc32c(head)} 0 {path}"}

    def without_privileges(self, *arguments):
        drop = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] if os.geteuid() == 0 else []
        return [*drop, BINARY, "connect", *arguments]

    # -- identity ---

    def test_copy_of_the_folder_or_the_file_is_the_same(self):
        append(self.logs / "app.log.1", numbered(0, 3))
        append(self.log, numbered(3, 100))
        self.run_quietly()
        self.replace_by_copy(self.logs)
        append(self.log, numbered(100, 110))
        self.run_quietly()
        self.replace_by_copy(self.log)
        self.run_quietly()
        self.expect(numbered(0, 110))

    @long_test
    def test_folder_is_replaced_while_the_worker_runs(self):
        append(self.log, numbered(0, 200))
        self.worker(self.config(self.source()))
        self.read("logs", 200)
        self.logs.rename(self.path("former"))
        subprocess.run(["cp", "-a", self.path("former"), self.logs], check=True, timeout=PATIENCE)
        append(self.log, ["last"])
        self.until(lambda: "last" in self.values("logs"), "the copy is read")
        self.expect(numbered(0, 200) + ["last"])

    @long_test
    def test_folder_may_be_away_for_a_run_or_move(self):
        append(self.log, numbered(0, 200))
        self.run_quietly()
        away = self.logs.rename(self.path("away"))
        self.accept_doubt(self.source(), "app.log was deleted")
        shutil.copytree(away, self.logs)
        append(self.log, numbered(200, 210))
        self.run_quietly()
        shutil.copytree(self.logs, self.path("moved"))
        self.run_quietly("moved/app.log*")
        self.expect(numbered(0, 210))

    @long_test
    def test_new_device_number_changes_nothing(self):
        append(self.log, numbered(0, 200))
        self.run_quietly()
        stored = {record["key"]: record["value"] for record in self.records("connect.logs") if record["key"].startswith("position/file")}
        device = self.log.stat().st_dev
        (key, value), = stored.items()
        changed = (key.replace(f"/{device}/", f"/{device + 1}/"), value.replace(f" {device} ", f" {device + 1} ", 1))
        self.assertNotEqual(changed, (key, value))
        self.put_records("connect.logs", (key, None), changed)
        append(self.log, numbered(200, 210))
        self.run_quietly()
        self.expect(numbered(0, 210))

    def test_files_that_begin_alike_are_all_read(self):
        banner = [f"# {number} of the banner" for number in range(100)]
        files = {"app.log.1": banner, "app.log": banner + ["a"], "app-2.log": banner, "b.log": banner, "c.log": ["ok"], "d.log": ["ok"]}
        for age, (name, lines) in enumerate(files.items()):
            append(self.logs / name, lines)
            os.utime(self.logs / name, (1e9 + age, 1e9 + age))
        self.run_quietly("logs/*")
        self.expect(sum(files.values(), []))

    def test_successor_with_the_same_beginning_is_another_file(self):
        long = numbered(0, 1000)
        pairs = {"same": (["ok"], ["ok"]), "header": (["id,name"], ["id,name", "1,a"]),
                 "middle": (long, [line.replace("line 500", "LINE 500") for line in long])}
        for name, (first, _) in pairs.items():
            append(self.logs / name, first)
        self.run_quietly("logs/*")
        for name, (_, second) in pairs.items():
            (self.logs / name).unlink()
            append(self.logs / name, second)
        self.accept_doubt(self.source("logs/*"), "was deleted or overwritten")
        self.expect_in_any_order([line for pair in pairs.values() for lines in pair for line in lines])

    def test_grown_replacement_continues_in_doubt(self):
        append(self.log, numbered(0, 5))
        self.run_quietly()
        self.replace_by_copy(self.log)
        append(self.log, numbered(5, 7))
        self.accept_doubt(self.source(), "begins with the same 35 bytes")
        self.expect(numbered(0, 7))

    # -- copies ---

    def test_copy_that_is_being_made_is_no_new_file(self):
        content = text(numbered(0, 5000))
        self.log.write_bytes(content)
        worker = self.worker(self.config(self.source()))
        self.read("logs", 5000)
        for name, whole in (("app.log.1", content), ("app.log.2.gz", gzip.compress(content))):
            (self.logs / name).write_bytes(whole[:len(whole) // 2])
            self.until(lambda name=name: f"{name} is a copy of" in worker.log(), "the half is recognised")
            with (self.logs / name).open("ab") as file:
                file.write(whole[len(whole) // 2:])
        self.log.write_bytes(text(["last"]))
        self.until(lambda: "last" in self.values("logs"), "the truncated file is read")
        self.assertEqual(worker.stop(), 0)
        self.accept_doubt(self.source(), "was truncated")
        self.run_quietly()
        self.expect(numbered(0, 5000) + ["last"])

    @long_test
    def test_copy_that_lacks_the_last_lines_read_is_no_new_file(self):
        append(self.log, numbered(0, 300))
        self.run_quietly()
        shutil.copyfile(self.log, self.path("copy"))
        append(self.log, numbered(300, 310))
        self.run_quietly()
        os.rename(self.path("copy"), self.logs / "app.log.1")
        self.log.write_bytes(text(numbered(310, 320)))
        self.accept_doubt(self.source(), "copytruncate")
        self.expect(numbered(0, 320))

    @long_test
    def test_several_copies_before_a_truncation_are_one_log(self):
        append(self.log, numbered(0, 200))
        self.run_quietly()
        for turn in (1, 2):
            append(self.log, numbered(turn * 200, turn * 200 + 200))
            shutil.copyfile(self.log, self.logs / f"app.log.{3 - turn}")
        self.log.write_bytes(text(["last"]))
        self.accept_doubt(self.source(), "copytruncate")
        self.expect(numbered(0, 600) + ["last"])

    def test_rotated_files_from_before_the_first_run_need_a_glob(self):
        append(self.logs / "app.log.1", ["old"])
        append(self.log, numbered(0, 3))
        self.run_quietly("logs/app.log")
        subprocess.run(["gzip", self.logs / "app.log.1"], check=True, timeout=PATIENCE)
        append(self.logs / "app.log.lock", ["1234"])
        append(self.logs / "app.2.log", ["of another process"])
        self.run_quietly("logs/app.log")
        self.expect(numbered(0, 3))

    # -- bytes that are no lines ---

    def test_holes_are_skipped_in_doubt(self):
        with self.log.open("wb") as file:
            file.seek(20 << 30)
            file.write(b"ab\nc\n")
            file.seek(40 << 30)
            file.write(b"d\n" + bytes(100_000))
        self.accept_doubt(self.source(), "has a hole")
        with self.log.open("r+b") as file:
            file.seek((40 << 30) + 2)
            file.write(b"e\n")
        self.run_quietly()
        self.expect(["ab", "c", "d", "e"])

    def test_shredded_file_gives_no_records(self):
        append(self.log, numbered(0, 300))
        worker = self.worker(self.config(self.source()))
        self.read("logs", 300)
        with self.log.rename(self.logs / "app.log.1").open("r+b") as file:
            file.write(random.Random(1).randbytes(4096))
        self.until(lambda: "has random bytes" in worker.log(), "the source notices")
        append(self.log, ["last"])
        self.read("logs", 301)
        self.expect(numbered(0, 300) + ["last"])

    def test_compression_is_recognised_by_content(self):
        append(self.log, numbered(0, 3))
        self.run_quietly()
        self.log.unlink()
        (self.logs / "app.log.3").write_bytes(gzip.compress(text(numbered(0, 4))) + gzip.compress(text(numbered(4, 6))))
        (self.logs / "app.log.2").write_bytes(lzma.compress(text(["unreadable"])))
        cut = self.logs / "app.log.1"
        whole = gzip.compress(text(numbered(6, 3000)))
        cut.write_bytes(whole[:len(whole) // 2])
        append(self.log, ["last"])
        said = self.is_blocked(self.source(), "app.log.1 is cut off").err.decode()
        self.assertIn("app.log.2 is compressed with xz", said)
        self.assertIn("last", self.values("logs"))
        cut.write_bytes(whole)
        self.accept_doubt(self.source(), "app.log.2 is compressed with xz")
        self.catch_up(self.source())
        self.expect_in_any_order(numbered(0, 3000) + ["last"])

    # -- globs ---

    def test_two_stars_match_any_number_of_directories(self):
        names = ["top.log", "a/one.log", "a/b/c/three.log"]
        for name in names + ["a/other.txt", ".hidden/x.log"]:
            (self.logs / name).parent.mkdir(parents=True, exist_ok=True)
            append(self.logs / name, [name])
        (self.logs / "a" / "loop").symlink_to(self.logs)
        self.run_quietly("logs/**/*.log")
        self.expect_in_any_order(names)

    def test_unreadable_paths_do_not_stop_the_others(self):
        for name in "abc":
            (self.logs / name).mkdir()
            append(self.logs / name / "x.log", [name])
        config = self.config(self.source("logs/*/*.log"))
        self.ok("connect", "run", config, "-e")
        (self.logs / "c" / "wide.log").write_text("wide\n", encoding="utf-16")
        for path in (self.logs / "a", self.logs / "b" / "x.log"):
            path.chmod(0)
            self.addCleanup(path.chmod, 0o700)
        append(self.logs / "c" / "x.log", ["c2"])
        causes = (r"cannot search \S+/a/: Permission", r"cannot read \S+/b/x.log: Permission", "wide.log is UTF-16")
        ended = self.spawn(self.without_privileges("run", config, "-e"))
        self.assertEqual(ended.process.wait(PATIENCE), 1)
        self.assertEqual(self.values("logs")[3:], ["c2"])
        for cause in causes:
            self.assertRegex(ended.log(), cause)
        worker = self.spawn(self.without_privileges("run", config))
        self.until(lambda: "is blocked" in worker.log(), "the worker blocks")
        for path in (self.logs / "a", self.logs / "b" / "x.log"):
            path.chmod(0o700)
        for name in "ab":
            append(self.logs / name / "x.log", [name + "2"])
        self.read("logs", 6)
        self.expect_in_any_order(["a", "a2", "b", "b2", "c", "c2"])
        (self.logs / "c" / "wide.log").unlink()
        self.await_state("logs", "running")

    def test_check_lists_every_problem(self):
        for name in ("app.log.1", "app.log.2"):
            (self.logs / name).write_text(name, encoding="utf-16")
        append(self.log, ["a"])
        self.log.chmod(0)
        checked = self.spawn(self.without_privileges("check", self.config(self.source())))
        self.assertEqual(checked.process.wait(PATIENCE), 1)
        for cause in ("app.log.1 is UTF-16", "app.log.2 is UTF-16", "app.log: Permission denied"):
            self.assertIn(cause, checked.log())

    # -- stored positions ---

    def test_check_finds_positions_that_run_refuses(self):
        append(self.log, ["a"])
        self.store_positions({"host": "elsewhere", "file/1/2": "nonsense"})
        self.check_finds(self.source(), "position of file/1/2 is damaged")
        self.assertIn(b"on host elsewhere", self.run_command("connect", "check", self.config(self.source())).out)

    def test_positions_of_the_first_version_stay_valid(self):
        first, old, other = self.logs / "app.log.1", self.logs / "app.log.2.gz", self.logs / "other.log"
        old.write_bytes(gzip.compress(text(["read before it was compressed"])))
        append(first, numbered(0, 10))
        append(self.log, numbered(10, 300))
        append(other, ["other"] * 2)
        for age, path in enumerate((old, first)):
            os.utime(path, (1e9 + age, 1e9 + age))
        self.store_positions({"host": socket.gethostname(), **self.first_version(old, is_read=False), **self.first_version(first),
                              **self.first_version(self.log), **self.first_version(other, device_change=1)})
        append(self.log, numbered(300, 310))
        os.utime(self.log, (1e9 + 2, 1e9 + 2))
        for number, path in ((4, old), (3, first), (2, self.log)):
            path.rename(self.logs / f"app.log.{number}{'.gz' if path == old else ''}")
        subprocess.run(["gzip", self.logs / "app.log.2", self.logs / "app.log.3"], check=True, timeout=PATIENCE)
        (self.logs / "app.log.1.gz").write_bytes(gzip.compress(text(numbered(310, 320))))
        append(self.log, numbered(320, 330))
        append(other, ["more"])
        source = self.source("logs/app.log*", "logs/other.log")
        self.assertNotIn("lost", self.catch_up(source))
        self.replace_by_copy(self.logs)
        self.assertNotIn("lost", self.catch_up(source))
        self.assertEqual([value for value in self.values("logs") if value != "more"], numbered(300, 330))
        self.assertEqual(self.values("logs").count("more"), 1)

    @long_test
    def test_rotated_file_is_followed_while_a_deleted_one_is_closed(self):
        append(self.log, ["first"])
        append(self.logs / "gone.log", ["gone"])
        self.worker(self.config(self.source("logs/*.log")))
        self.read("logs", 2)
        rotated = self.log.rename(self.logs / "app.log.1")
        (self.logs / "gone.log").unlink()
        self.until(lambda: [task["gauges"].get("files") for task in self.tasks("logs")] == [1], "the deleted file is closed")
        append(rotated, ["late"])
        self.read("logs", 3)
        self.expect_in_any_order(["first", "gone", "late"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
