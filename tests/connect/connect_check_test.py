"""`connect check` finds in one round what `run` would, and a healthy source raises no alarm."""
import re
import time
import unittest
import urllib.request
from pathlib import Path

from connect_postgres_sink_test import SinkWorld
from connect_world import ConnectWorld
from tier import long_test
from world import PATIENCE

HEADING = "  run in the database, as a superuser or the owner:\n"


def statements_in(section):
    return "".join(re.findall(r"^    .*;\n", section.partition(HEADING)[2], re.M))


class Check(SinkWorld):
    def check(self, sections, status=1):
        checked = self.run_command("connect", "check", self.config(sections))
        self.assertEqual(checked.status, status, checked)
        return checked.out.decode()

    def source(self, name="shop", **more):
        return {f"source.{name}": {"type": "postgres", "url": self.server.url(self.database), "tables": ["t"], "topic": "shop.{table}",
                                   "slot": f"{self.database}_{name}", **more}}

    def mend_in_one_round(self, **settings):
        self.sql("""CREATE SCHEMA closed; CREATE TABLE closed.t (id int PRIMARY KEY); REVOKE CREATE ON SCHEMA public FROM PUBLIC""")
        topics = {"shop.t": "closed", "shop.a": "public", "shop.b": "absent", "shop.c": "absent"}
        for topic, schema in topics.items():
            self.describe(topic, {"id": "integer", "v": "text"}, schema=schema)
            self.produce(topic, [{"id": 1, "v": topic}])
        sink = self.sink(topics=list(topics), source="shop", **self.writer, **settings)
        said = self.check(sink)
        self.sql(statements_in(said))
        self.assertNotIn(HEADING, self.check(sink, 0))
        self.catch_up(sink)
        self.assertEqual(self.sql("TABLE closed.t; TABLE a; TABLE absent.b; TABLE absent.c"), [f"1|{topic}" for topic in topics])
        return said

    def test_statements_of_one_round_prepare_the_tables(self):
        said = self.mend_in_one_round()
        for problem in ("may not use schema", "has no column", "may not change", 'no table "public"."a"', "no schema", "pessoa_offsets"):
            self.assertRegex(said, f"problem: .*{problem}")
        self.assertEqual(said.count("CREATE SCHEMA"), 1)

    @long_test
    def test_statements_of_one_round_let_the_sink_create_them(self):
        self.assertNotIn('CREATE TABLE "', statements_in(self.mend_in_one_round(create=True)))

    def test_a_tables_name_is_escaped(self):
        name = '"ö\x1b[2J\nFORGED"'
        self.sql(f"CREATE UNLOGGED TABLE {name} (id int PRIMARY KEY)")
        self.check_finds(self.source(tables=[name], topic="shop.all"), re.escape(r'"ö\x1b[2J\x0aFORGED" is a view, or'))

    def test_problems_of_all_connectors_are_listed(self):
        other = {"sink.other": self.sink(topics=["x", "y"], table="{topic}", replicas=3)["sink.copy"]}
        said = self.check({**self.sink(), **other})
        self.assertCountEqual(re.findall("problem: (.*)", said), [
            *(f'there is no table "public"."{name}"' for name in "txy"), *(f"topic {name} does not exist" for name in ("shop.t", "x", "y")),
            "replicas is 3, and the number of nodes is 1"])

    @long_test
    def test_records_that_retention_has_taken_are_a_problem(self):
        self.sql("CREATE TABLE t (id int)")
        self.produce("shop.t", [{"id": 1}])
        self.catch_up(self.sink())
        self.produce("shop.t", [{"id": 2}])
        self.ok("topic", "alter", "shop.t", "-c", "retention.ms=1")
        self.until(lambda: not self.values("shop.t"), "retention deletes the records")
        self.check_finds(self.sink(), "offset 1 is gone, and was never written")

    @long_test
    def test_sink_that_is_ahead_of_a_restored_cluster_is_a_problem(self):
        self.sql("CREATE TABLE t (id int)")
        self.produce("shop.t", [{"id": 1}])
        self.back_up()
        self.produce("shop.t", [{"id": 2}])
        self.catch_up(self.sink())
        self.restore_elsewhere()
        self.assertIn("destination is ahead of the restored cluster", self.check(self.sink()))
        self.sql("UPDATE pessoa_offsets SET next_offset = 1")
        self.check(self.sink(), 0)
        self.assertEqual(self.sql("SELECT count(*) FROM pessoa_offsets"), ["1"])

    @long_test
    def test_sink_needs_the_right_to_read_its_source(self):
        self.node = self.start(self.path("secured"), "--secret-file", self.path("secret"))
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")
        self.describe("shop.t", {"id": "integer"})
        self.produce("shop.t", [{"id": 1}])
        Path(self.path("password")).write_text("password-of-app\n")
        login = self.ok("user", "create", "app", "--password-file", self.path("password"), "--for", "profile").out
        Path(self.path("login")).write_bytes(login)
        self.ok("acl", "add", "app", "all", "--topic", "connect.copy*", "--group", "connect.copy*")
        self.ok("acl", "add", "app", "read", "--topic", "shop.t")
        as_app = (self.config(self.sink(source="shop", create=True)), "--client-settings", self.path("login"))
        self.assertIn(b"may not read topic connect.shop", self.run_command("connect", "check", *as_app).out)
        said = self.fails(1, "may not read topic connect.shop", "connect", "run", *as_app, "-e").err.decode()
        self.ok(*re.search("pessoa (acl add .*)", said)[1].replace("USER", "app").split())
        self.ok("connect", "run", *as_app, "-e")
        self.assertEqual(self.sql("TABLE t"), ["1"])

    def test_topics_are_compared_with_those_of_the_sources(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE copy (LIKE t)")
        said = self.check({**self.source(), **self.source("twin"), **self.sink(topics=["shop.t", "shop.tt"], table="copy")})
        problems = re.findall("problem: (.*)", said)
        self.assertEqual(len(problems), 2, said)
        self.assertIn("connector shop writes topic shop.t too", problems[0])
        self.assertEqual(problems[1], "topic shop.tt does not exist")

    @long_test
    def test_fresh_pair_of_databases_takes_one_round(self):
        origin = self.new_database()
        self.server.sql(origin, """CREATE TABLE t (id int PRIMARY KEY, n numeric(6, 2)); INSERT INTO t VALUES (1, 2);
                                   CREATE SCHEMA s; CREATE TABLE s.empty (id int PRIMARY KEY)""")
        both = {**self.source(url=self.server.url(origin), tables=["t", "s.empty"]),
                **self.sink(topics=["shop.t", "shop.empty"], source="shop", **self.writer)}
        self.sql(statements_in(self.check(both).partition("copy (sink postgres)")[2]))
        worker = self.worker(self.config(both))
        self.until(lambda: self.sql("TABLE t; TABLE s.empty") == ["1|2.00"], "the row arrives")
        self.assertNotIn("blocked", worker.log())


class Running(ConnectWorld):
    def source(self):
        return {"source.logs": {"type": "file", "paths": [self.path("a.log")], "topic": "logs"}}

    def test_source_has_no_lag(self):
        Path(self.path("a.log")).write_text("line\n")
        self.catch_up(self.source())
        self.ok("group", "seek", "reader", "--topic", "connect.logs", "--to", "start")

        def lag_series():
            with urllib.request.urlopen(f"http://{self.node.at['http']}/metrics", timeout=PATIENCE) as answer:
                return re.findall(r'^pessoa_group_lag_\w+{group="(.*?)"', answer.read().decode(), re.M)

        self.until(lambda: lag_series().count("reader") == 2, "the metrics have another group's lag in that topic")
        self.assertEqual(set(lag_series()), {"reader"})
        offsets = self.ok("group", "describe", "connect.logs", "--output", "json").json()["offsets"]
        self.assertEqual([(each["lag"], each["lagSeconds"]) for each in offsets], [(0, 0)])

    @long_test
    def test_sink_looks_for_a_missing_topic_without_growing_pauses(self):
        Path(self.path("archive")).mkdir()
        sink = {"sink.archive": {"type": "file", "topics": ["late"], "directory": "archive"}}
        self.worker(self.config({**self.source(), **sink}))
        self.await_state("archive", "blocked")
        attempts, deadline = set(), time.monotonic() + 12
        while time.monotonic() < deadline:
            attempts.add(self.tasks("archive")[0]["lastError"]["time"])
            time.sleep(0.2)
        self.assertGreater(len(attempts), 10)
        self.ok("topic", "create", "late")
        self.await_state("archive", "running")


if __name__ == "__main__":
    unittest.main(verbosity=2)
