"""The life of the parts of one file: its checks, their waits and failures, and SIGHUP."""
import json
import re
import unittest
from pathlib import Path

from run_world import RunWorld


def copy(source, target, **more):
    return {f"query.{target}": {"sql": f"INSERT INTO {target} SELECT n FROM {source}", **more}}


class Mistakes(RunWorld):
    def test_each_command_names_the_line_of_a_mistake_in_any_table_and_changes_nothing(self):
        good = '[topics.made]\n[query.fine]\nsql = "INSERT INTO b SELECT n FROM made"\n'
        for text, pattern in {
                '[query.q]\nsql = "SELECT 1 FROM a"': r"line 5: \[query.q\] sql is refused: it writes no topic\n.*INSERT INTO",
                '[query.q]\nsql = "INSERT INTO b SELEC"': r"line 5: \[query.q\] sql is refused",
                '[query.q]\nsql = "INSERT INTO b SELECT n FROM a"': r"line 5: .*application sql-b, as \[query.fine\]",
                '[query.q]\nsql = "INSERT INTO c SELECT n FROM a"\ngrace = "soon"': r"line 6: \[query.q\] grace is wrong",
                '[query.q]\nsql = "INSERT INTO c SELECT n FROM a"\ngrase = "1s"': "line 6: .*did you mean grace",
                '[query.q]\nfile = "absent.sql"': "line 5: .*file cannot be read",
                '[worker.w]\ntopics = ["a"]\nurl = "localhost:80"': r"line 6: \[worker.w\] url must be a URL",
                '[source.s]\ntype = "schedule"\ntopic = "a"\ncron = "0 25 * * *"': "line 7: .*'25' is no hour",
                '[sink.s]\ntype = "nothing"': "line 5: .*type must be one of",
                "[topics.t]\npartitons = 1": "line 5: .*did you mean partitions",
                "[queries.v]": r"line 4: .*\n?.*query"}.items():
            file = Path(self.path("bad.toml"))
            file.write_text(good + text)
            for command in ["run"], ["apply"]:
                with self.subTest(text=text, command=command):
                    self.fails(2, "bad.toml " + pattern, *command, str(file))
        self.fails(2, r"stdin line 5: \[query.q\]", "apply", "-", stdin=(good + '[query.q]\nsql = "SELECT 1"').encode())
        self.assertEqual(self.ok("topic", "list", "--output", "json").json(), [])

    def test_run_needs_no_password_of_a_user_and_apply_no_secret_of_a_part(self):
        file = self.config({"users.ana": {"password_env": "UNSET"}, "schemas.a-value": {"file": "absent.avsc"}, **copy("a", "b")})
        self.ok("run", "--dry-run", file)
        file = Path(self.config({"topics.a": {}, "worker.w": {"topics": ["a"], "url": {"env": "UNSET"}}}))
        file.write_text(f'bootstrap = "{self.env["PESSOA_BOOTSTRAP"]}"\n' + file.read_text())
        self.ok("apply", str(file), env={"PESSOA_BOOTSTRAP": "127.0.0.1:1"})
        self.ok("topic", "describe", "a")

    def test_the_file_of_the_manual_is_right(self):
        page = (Path(__file__).parents[2] / "docs/reference/run.md").read_text(encoding="utf-8")
        self.ok("run", "--dry-run", "/dev/stdin", stdin=re.search(r"(?s)```toml\n(.*?)```", page)[1].encode())

    def test_connect_leaves_out_no_part_silently(self):
        file = self.config({"sink.out": {"type": "file", "topics": ["b"], "directory": "out"}, **copy("a", "b")})
        for verb in "run", "check", "rights":
            self.fails(2, r"would leave out \[query.b\]\n.*pessoa run", "connect", verb, file)

    def test_check_tests_each_part_and_changes_nothing(self):
        self.serve()
        self.produce("a", [{"n": 1}])
        sections = {**copy("a", "b"), **copy("b", "c"), "sink.out": {"type": "file", "topics": ["c"], "directory": "out"},
                    "worker.w": {"topics": ["c"], "url": self.url}}
        self.assertEqual(self.ok("run", "--check", self.config(sections)).out.count(b"  ok\n"), 4)
        self.fails(1, "needs --grace", "run", "--check", self.config(
            {"query.q": {"sql": "INSERT INTO q SELECT count(*) FROM a GROUP BY tumble(_time, '1 minute')"}}))
        checked = self.run_command("run", "--check", self.config({**copy("absent", "d"), "worker.w": {
            "topics": ["a"], "url": self.url, "token": {"env": "UNSET"}}}))
        self.assertEqual(checked.status, 1)
        self.assertRegex(checked.out.decode(), "(?s)topic absent does not exist.*'UNSET' is not set")
        self.assertEqual([each["name"] for each in self.ok("topic", "list", "--output", "json").json()], ["a"])
        self.assertEqual(self.requests, [])


class Life(RunWorld):
    def test_parts_wait_quietly_for_each_other_and_for_declared_topics(self):
        Path(self.path("c.sql")).write_text("\ufeff-- the second step\r\nINSERT INTO c SELECT n FROM b;\r\n", encoding="utf-8")
        file = self.config({"topics.a": {"partitions": 2}, **copy("a", "b"), "query.c": {"file": "c.sql"}})
        process = self.run_file(file, "--log-format", "json")
        self.await_line(process, "waiting for topic a, which the file declares; create it with: pessoa apply")
        self.ok("apply", file)
        self.produce("a", [{"n": 1}])
        self.await_values("c", ['{"n":1}'])
        self.assertEqual(process.stop(), 0)
        lines = [json.loads(line) for line in process.log().splitlines()]
        self.assertEqual({line["level"] for line in lines}, {"info"}, lines)
        self.assertEqual({line.get("part") for line in lines}, {None, "query.b", "query.c"})
        self.assertRegex(lines[0]["time"], r"^\d{4}-\d\d-\d\dT[\d:.]+Z$")

    def test_sighup_ends_the_wait_for_a_topic_that_is_no_longer_declared(self):
        self.produce("a", [{"n": 1}])
        file = self.config({"topics.b": {}, **copy("a", "b")})
        process = self.run_file(file)
        self.await_line(process, "waiting for topic b")
        self.reload(process, file, copy("a", "b"))
        self.await_values("b", ['{"n":1}'])

    def test_a_part_that_fails_stops_no_other_and_starts_again(self):
        self.produce("a", [{"n": 1}])
        process = self.run_file(self.config({**copy("a", "b"), **copy("a", "c"), **copy("late", "d")}), "--http-listen", "127.0.0.1:0")
        self.await_values("b", ['{"n":1}'])
        self.until(lambda: "query.d: it has ended" in self.page(process, "/readyz")[1], "it is not ready")
        self.assertIn('pessoa_run_part_ended{part="query.d"} 1', self.page(process, "/metrics")[1])
        self.produce("late", [{"n": 2}])
        self.await_values("d", ['{"n":2}'])
        self.until(lambda: self.page(process, "/readyz")[0] == 200, "it is ready")
        self.assertRegex(self.page(process, "/metrics")[1], r"# TYPE pessoa_streams_tasks gauge\n(pessoa_streams_tasks\{.*\n){3}#")
        self.assertEqual(process.stop(), 0)

    def test_the_status_says_that_a_part_had_failed(self):
        process = self.run_file(self.config(copy("absent", "b")))
        self.await_line(process, "query.b: it starts again in")
        self.assertEqual(process.stop(), 1)
        self.assertIn("these parts had failed: query.b", process.log())

    def test_sighup_restarts_only_what_has_changed_and_a_mistake_changes_nothing(self):
        self.produce("a", [{"n": 1}])
        kept = {**copy("a", "kept"), "sink.out": {"type": "file", "topics": ["a"], "directory": "out"}}
        file = self.config({**kept, **copy("a", "changed"), **copy("a", "gone")})
        process = self.run_file(file)
        for topic in "kept", "changed", "gone":
            self.await_values(topic, ['{"n":1}'])
        self.assertRegex(self.reload(process, file, {"query.changed": {"sql": "INSERT"}}), r"line 3: (.|\n)*nothing was changed")
        changed = {"query.changed": {"sql": "INSERT INTO changed SELECT n * 10 AS n FROM a"}}
        said = self.reload(process, file, {**kept, **changed, **copy("a", "new")})
        self.assertRegex(said, r"(?s)stopping \[query.gone\].*restarting \[query.changed\].* starting \[query.new\]")
        for part in "changed", "gone":
            self.await_line(process, f"query.{part}: 1 records read")
        self.produce("a", [{"n": 2}])
        for topic, values in {"kept": [1, 2], "new": [1, 2], "changed": [1, 20], "gone": [1]}.items():
            self.await_values(topic, [f'{{"n":{n}}}' for n in values])
        self.assertNotRegex(process.log(), r"\[query.kept\]|\[sink.out\]|query.kept: \d+ records read")
        self.assertEqual(process.stop(), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
