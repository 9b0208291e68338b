"""Change capture and the sink, on a real PostgreSQL."""
import json
import signal
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from tier import long_test
from world import suspend

TYPES = """id bigint PRIMARY KEY, f float8, b boolean, n numeric, t text, j jsonb, at timestamptz, raw bytea, list int[], d positive,
           twice bigint GENERATED ALWAYS AS (id % 7) STORED"""
TYPED_ROW = r"""1e100, true, 0.10, E'a"\\\n\u00e9', '{"a": [1, 2.50]}', '2026-01-02 03:04:05.5+01', '\x00ff', '{1,NULL}', 7"""


class OnPostgres(CaptureWorld):
    def test_snapshot_then_changes_with_keys_and_tombstones(self):
        self.sql("INSERT INTO t VALUES (1, 10)")
        self.assertIn("max_slot_wal_keep_size is unlimited", self.catch_up(self.source()))
        self.sql("INSERT INTO t VALUES (2, NULL); UPDATE t SET v = 11 WHERE id = 1")
        self.sql("UPDATE t SET id = 3 WHERE id = 2; DELETE FROM t WHERE id = 1")
        self.catch_up({**self.source(), **self.sink()})
        self.assertEqual(self.changes(), [
            ("snapshot", '{"id":1}', '{"id":1,"v":10}'), ("insert", '{"id":2}', '{"id":2,"v":null}'),
            ("update", '{"id":1}', '{"id":1,"v":11}'),
            ("delete", '{"id":2}', None), ("update", '{"id":3}', '{"id":3,"v":null}'), ("delete", '{"id":1}', None)])
        self.assertEqual(self.sql("TABLE copy"), ["3|"])

    def test_types_are_the_same_in_snapshot_stream_and_copy(self):
        self.sql(f"""CREATE DOMAIN positive AS int CHECK (VALUE > 0); CREATE TABLE typed ({TYPES}); CREATE TABLE typed_copy ({TYPES});
                     ALTER TABLE typed REPLICA IDENTITY FULL; INSERT INTO typed VALUES (9007199254740993, {TYPED_ROW})""")
        both = {**self.source(tables="typed"), **self.sink(topics="shop.typed", table="typed_copy")}
        self.catch_up(both)
        self.sql(f"INSERT INTO typed VALUES (2, {TYPED_ROW}); INSERT INTO typed (id, f) VALUES (3, 'NaN'), (4, '-Infinity')")
        self.catch_up(both)
        rows = [json.loads(value) for value in self.values("shop.typed")]
        expected = {"f": 1e100, "b": True, "n": "0.10", "t": 'a"\\\né', "j": {"a": [1, 2.5]}, "at": "2026-01-02 02:04:05.5+00",
                    "raw": "\\x00ff", "list": [1, None], "d": 7}
        self.assertEqual(rows[:2], [{"id": 9007199254740993, **expected}, {"id": 2, **expected}])
        self.assertEqual([row["f"] for row in rows[2:]], ["NaN", "-Infinity"])
        self.assertEqual(self.differences("typed", "typed_copy"), [])

    @long_test
    def test_settings_of_the_database_change_no_value_and_a_json_null_is_copied(self):
        self.sql(f"""ALTER TABLE t ADD list text[], ADD part xml, ADD j json, REPLICA IDENTITY FULL;
                     ALTER TABLE copy ADD list text[], ADD part xml, ADD j json;
                     INSERT INTO t VALUES (1, 1, ARRAY['NULL', NULL], 'a<b/>', 'null');
                     ALTER DATABASE {self.database} SET array_nulls = off; ALTER DATABASE {self.database} SET xmloption = document""")
        self.catch_up({**self.source(), **self.sink()})
        self.assertEqual(self.sql("SELECT list, part FROM copy"), ['{"NULL",NULL}|a<b/>'])
        self.sql("INSERT INTO t (id, j) VALUES (2, NULL), (3, '\"null\"'), (4, '[null]')")
        self.sql("INSERT INTO t (id, j) VALUES (5, ' null ')")
        self.catch_up({**self.source(), **self.sink()})
        self.assertEqual(self.sql("SELECT j FROM copy ORDER BY id"), ["null", "", '"null"', "[null]", " null "])

    def test_money_in_another_form_is_refused(self):
        self.sql("ALTER TABLE t ADD price money; ALTER TABLE copy ADD price money; INSERT INTO t VALUES (1, 1, 1234.5)")
        self.catch_up({**self.source(shared=True), **self.sink()})
        self.put_records("shop.t", {"key": '{"id":2}', "value": '{"id":2,"price":"$1.234"}',
                                    "headers": [{"key": "money", "value": "-$1.234.568"}]})
        self.is_blocked(self.sink(), "price.* reads money in the form .*SET lc_monetary")
        self.assertEqual(self.differences(), [])
        self.assertEqual(self.records("shop.t")[0]["headers"]["money"], "-$1,234,567.89")

    @long_test
    def test_a_second_source_is_refused_also_if_it_cannot_see_the_first(self):
        self.node = self.start(self.path("secured"), "--secret-file", self.path("secret"))
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")
        self.sql("INSERT INTO t VALUES (1, 1); INSERT INTO copy VALUES (1, 2)")
        self.catch_up(self.source(shared=True))
        Path(self.path("password")).write_text("password-of-other\n")
        login = self.ok("user", "create", "other", "--password-file", self.path("password"), "--produce", "shop.t", "--for", "profile")
        Path(self.path("login")).write_bytes(login.out)
        self.ok("acl", "add", "other", "all", *(f"--{kind}=connect.other*" for kind in ("topic", "group", "transactional-id")))
        other = self.source(tables=["copy"], topic="shop.t", slot=self.database + "_other", shared=True)["source.shop"]
        file = self.config({"source.other": other})
        run = ("connect", "run", file, "-e", "--client-settings", self.path("login"))
        self.ok("acl", "add", "other", "read", "--topic", "shop.t")
        self.fails(1, "connector shop has written topic shop.t too", *run)
        self.assertEqual(self.rows(), [{"id": 1, "v": 1}])
        self.ok("connect", "reset", self.config(self.source()), "shop", "--yes")
        self.ok("acl", "add", "other", "read", "--topic", "connect.shop")
        self.ok(*run)
        self.ok("connect", "reset", file, "other", "--yes")
        self.ok("acl", "remove", "other", "read", "--topic", "shop.t")
        self.fails(1, "shop.t", *run)
        self.ok("acl", "add", "other", "read", "--topic", "shop.t")
        self.ok(*run)

    def test_a_second_source_of_a_topic_is_refused(self):
        self.sql("INSERT INTO t VALUES (1, 1); CREATE TABLE u (LIKE t INCLUDING ALL)")
        self.catch_up(self.source(shared=True))
        other = {"source.other": self.source(tables=["u"], topic="shop.t", slot=self.database + "_other", shared=True)["source.shop"]}
        self.is_blocked(other, "connector shop writes topic shop.t too")
        self.assertEqual(len(self.changes()), 1)
        self.ok("connect", "reset", self.config(other), "other", "--yes")

    def test_hostile_names_and_values_stay_data(self):
        table, copy = '"a""; DROP TABLE t; --"', '''"it's {table}"'''
        columns = r'''("k"" $1" text PRIMARY KEY, "v\'); --" text, excluded int, target int)'''
        self.sql(rf"""CREATE TABLE {table} {columns}; CREATE TABLE {copy} {columns}; ALTER TABLE {table} REPLICA IDENTITY FULL;
                      INSERT INTO {table} VALUES ('x''); DROP TABLE t; --', '\'), ('"', '$1')""")
        both = {**self.source(tables=[table], topic="odd"), **self.sink(topics="odd", table=copy)}
        self.catch_up(both)
        self.sql(f"UPDATE {table} SET target = 1; DELETE FROM {table} WHERE \"k\"\" $1\" LIKE 'x%'")
        self.catch_up(both)
        self.assertEqual(self.sql(f"TABLE {copy}; SELECT count(*) FROM t"), ['"|$1||1', "0"])

    def test_large_values_need_full_identity_and_are_whole(self):
        self.sql("""CREATE TABLE docs (id int PRIMARY KEY, n int, body text); ALTER TABLE docs ALTER body SET STORAGE EXTERNAL;
                    INSERT INTO docs VALUES (1, 0, repeat('x', 50000))""")
        self.check_finds(self.source(tables="docs"), "ALTER TABLE docs REPLICA IDENTITY FULL")
        self.sql("ALTER TABLE docs REPLICA IDENTITY FULL")
        self.catch_up(self.source(tables="docs"))
        self.sql("UPDATE docs SET n = 1; ALTER TABLE docs REPLICA IDENTITY DEFAULT")
        self.sql("UPDATE docs SET n = 2; ALTER TABLE docs REPLICA IDENTITY FULL")
        self.assertIn("logged without its large values", self.catch_up(self.source(tables="docs")))
        self.assertEqual([json.loads(value) for value in self.values("shop.docs")],
                         [{"id": 1, "n": n, "body": "x" * 50000} for n in (0, 1, 2)])

    @long_test
    def test_partitioned_table_and_an_added_column(self):
        self.sql("""CREATE TABLE p (id int PRIMARY KEY) PARTITION BY RANGE (id);
                    CREATE TABLE low PARTITION OF p FOR VALUES FROM (0) TO (10);
                    CREATE TABLE high PARTITION OF p DEFAULT; INSERT INTO p VALUES (1)""")
        self.catch_up(self.source(tables="p"))
        self.sql("INSERT INTO p VALUES (20); ALTER TABLE p ADD v int; INSERT INTO p VALUES (2, 5)")
        self.catch_up(self.source(tables="p"))
        self.assertEqual(self.values("shop.p"), ['{"id":1}', '{"id":20}', '{"id":2,"v":5}'])

    def test_check_finds_problems_before_anything_is_created(self):
        self.sql("""CREATE TABLE keyless (v int); CREATE TABLE late (id int PRIMARY KEY DEFERRABLE); CREATE VIEW seen AS TABLE t;
                    CREATE ROLE capture LOGIN PASSWORD 'it''s \\ right'""")
        self.check_finds(self.source(tables="absent"), "there is no table")
        self.check_finds(self.source(tables="keyless"), "has no primary key")
        self.check_finds(self.source(tables="late"), "deferrable")
        self.check_finds(self.source(tables="seen"), "is a view")
        self.check_finds(self.source(tables=["t", "copy"], topic="one"), "would meet in topic one")
        self.check_finds(self.sink(table="absent", topics="connect.shop"), "there is no table")
        login = self.source(url=self.server.url(self.database, "capture"), password={"env": "SHOP_PASSWORD"})
        self.check_finds(login, "SHOP_PASSWORD. is not set")
        self.env.update(SHOP_PASSWORD="wrong-one", PGPASSWORD="it's \\ right")
        self.assertNotIn(b"wrong-one", self.check_finds(login, "password authentication failed").err)
        self.check_finds(self.source(url=self.server.url(self.database, "capture")), "no password supplied")
        self.env["SHOP_PASSWORD"] = "it's \\ right"
        self.check_finds(login, 'GRANT SELECT ON "public"."t" TO "capture"')
        self.sql("GRANT SELECT ON t TO capture")
        statement = self.check_finds(login, "CREATE PUBLICATION").err.decode().split("run: ")[-1]
        self.assertEqual(self.sql("SELECT count(*) FROM pg_publication") + self.slot("1"), ["0"])
        self.sql(statement)
        self.check_finds(login, 'ALTER ROLE "capture" REPLICATION')
        self.sql("ALTER ROLE capture REPLICATION; INSERT INTO t VALUES (1, 1)")
        self.ok("connect", "check", self.config(login))
        self.catch_up(login)
        self.assertEqual(len(self.values("shop.t")), 1)

    def test_blocked_task_recovers_when_its_secret_is_corrected(self):
        self.sql("CREATE ROLE writer LOGIN SUPERUSER PASSWORD 'right'")
        secret = Path(self.path("password"))
        secret.write_text("not-this-one\n")
        self.put_records("shop.t", ("1", '{"id":1}'))
        self.worker(self.config(self.sink(url=self.server.url(self.database, "writer"), password={"file": "password"})))
        self.await_state("copy", "blocked")
        secret.write_text("right\r\n")
        self.await_state("copy", "running")
        self.until(lambda: self.sql("TABLE copy") == ["1|"], "the row arrives")
        self.assertNotIn("not-this-one", json.dumps(self.records("connect.copy")))

    def test_slot_that_is_foreign_ahead_or_dropped_blocks(self):
        self.sql(f"SELECT pg_create_logical_replication_slot('{self.database}', 'pgoutput')")
        self.check_finds(self.source(), "exists, but this connector has no position in it")
        self.ok("connect", "reset", self.config(self.source()), "shop", "--yes")
        self.catch_up(self.source())
        self.await_free_slot()
        self.sql(f"INSERT INTO t VALUES (1, 1); SELECT pg_replication_slot_advance('{self.database}', pg_current_wal_lsn())")
        self.is_blocked(self.source(), "ahead of the connector's")
        self.sql(f"SELECT pg_drop_replication_slot('{self.database}')")
        self.is_blocked(self.source(), "was dropped, so changes are lost")
        self.ok("connect", "reset", self.config(self.source()), "shop", "--yes")
        self.catch_up(self.source())
        self.assertEqual(self.values("shop.t"), ['{"id":1,"v":1}'])

    def test_truncate_blocks_unless_it_is_skipped(self):
        self.catch_up(self.source())
        self.sql("INSERT INTO t VALUES (1, 1); TRUNCATE t; INSERT INTO t VALUES (2, 2)")
        self.is_blocked(self.source(), "was truncated")
        self.assertEqual(len(self.values("shop.t")), 1)
        self.assertIn("was truncated", self.catch_up(self.source(truncate="skip")))
        self.assertEqual(len(self.values("shop.t")), 2)

    def test_slot_follows_the_log_of_another_database(self):
        self.worker(self.config(self.source()))
        self.await_state("shop", "running")
        end = self.server.sql("postgres",
                              "CREATE TABLE elsewhere AS SELECT generate_series(1, 10000); SELECT pg_current_wal_flush_lsn()")[0]
        self.until(lambda: self.slot(f"confirmed_flush_lsn >= '{end}'") == ["t"], "the slot moves on")

    @long_test
    def test_kills_in_a_snapshot_and_in_a_large_transaction(self):
        rows = 150_000
        self.sql(f"INSERT INTO t SELECT generate_series(1, {rows}), 0")
        config = self.config(self.source())
        Path(config).write_text('memory = "1MiB"\n' + Path(config).read_text())

        def kill_after(records):
            worker = self.worker(config)
            self.until(lambda: self.run_command("consume", "shop.t", "-o", str(records), "-n", "1", "-e").out, "records arrive")
            worker.process.kill()
            return int(self.ok("topic", "describe", "shop.t", "--output", "json").json()["partitions"][0]["highWatermark"])

        kill_after(0)
        self.sql("DELETE FROM t WHERE id = 1")
        self.ok("connect", "run", config, "-e")
        self.sql("UPDATE t SET v = 1")
        kill_after(self.records("shop.t")[-1]["offset"] + 2)
        self.catch_up({**self.source(), **self.sink()})
        self.assertEqual([key for operation, key, _ in self.changes() if operation == "update"],
                         [f'{{"id":{n}}}' for n in range(2, rows + 1)])
        self.assertEqual(self.differences(), [])

    @long_test
    def test_sink_sets_refused_rows_aside(self):
        good = [(None, json.dumps({"id": n, "v": n})) for n in range(40)]
        bad = ['{"id":50,"v":-1}', '{"id":"x"}', '{"id":51,"w":1}', '{"v":1}', "[1]", "{"]
        self.put_records("shop.t", *good[:20], *((None, value) for value in bad), *good[20:], (None, '{"id":"1","v":7}'), ("2", None))
        self.is_blocked(self.sink(), "offset 20: PostgreSQL: .*check constraint")
        self.assertEqual(self.sql("SELECT count(*) FROM copy"), ["20"])
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assertEqual(self.sql("SELECT count(*), sum(v) FROM copy"), [f"39|{sum(range(40)) + 6 - 2}"])
        self.assertCountEqual(self.values("connect.copy.dead"), bad)

    def test_sink_goes_on_after_a_restore_unless_it_is_ahead(self):
        self.sql("CREATE TABLE events (n int)")
        sink = self.sink(table="events")
        self.produce("shop.t", [{"n": 1}])
        self.back_up()
        self.produce("shop.t", [{"n": -1}])
        self.catch_up(sink)
        self.restore_elsewhere()
        self.produce("shop.t", [{"n": 2}, {"n": 3}])
        self.is_blocked(sink, "(?s)destination is ahead.*set next_offset to 1 in the row")
        self.sql("DELETE FROM events WHERE n = -1; UPDATE pessoa_offsets SET next_offset = 1")
        self.catch_up(sink)
        self.assertEqual(self.sql("SELECT n FROM events ORDER BY n"), ["1", "2", "3"])
        self.restore_elsewhere()
        self.is_blocked(sink, "(?s)records of topic shop.t from another restore.*delete the row.*only give that row the topic_id")

    @long_test
    def test_sink_blocks_after_a_restore_that_lacks_an_added_partition(self):
        self.sql("CREATE TABLE events (n int)")
        sink = self.sink(table="events")
        self.produce("shop.t", [{"n": 1}])
        self.back_up()
        self.ok("topic", "alter", "shop.t", "--partitions", "2")
        self.ok("produce", "shop.t", "-p", "1", stdin=b'{"n":-1}\n')
        self.catch_up(sink)
        self.restore_elsewhere()
        self.produce("shop.t", [{"n": 2}])
        self.is_blocked(sink, "(?s)a partition that was added after the backup.*delete the row.*and partition 1")
        self.sql("DELETE FROM events WHERE n = -1; DELETE FROM pessoa_offsets WHERE partition = 1")
        self.catch_up(sink)
        self.assertEqual(self.sql("SELECT n FROM events ORDER BY n"), ["1", "2"])

    @long_test
    def test_source_blocks_after_a_restore_if_its_slot_is_ahead(self):
        self.catch_up(self.source())
        self.back_up()
        self.sql("INSERT INTO t VALUES (1, 10)")
        saved = self.slot("confirmed_flush_lsn")
        worker = self.worker(self.config(self.source()))
        self.read("shop.t", 1)
        self.until(lambda: self.slot("confirmed_flush_lsn") != saved, "the slot has moved")
        self.assertEqual(worker.stop(), 0)
        self.await_free_slot()
        self.restore_elsewhere()
        self.is_blocked(self.source(), "(?s)ahead of the connector's.*restore.*pessoa connect reset")

    def test_paused_sink_appends_nothing_twice(self):
        self.sql("CREATE TABLE events (n int)")
        config = self.config(self.sink(table="events"))
        self.produce("shop.t", [{"n": 0}])
        first = self.worker(config)
        self.until(lambda: self.sql("TABLE events"), "the first row")
        self.produce("shop.t", [{"n": n} for n in range(1, 30_000)])
        suspend(first.process)
        self.ok("connect", "run", config, "-e")
        first.process.send_signal(signal.SIGCONT)
        self.produce("shop.t", [{"n": 30_000}])
        self.until(lambda: self.sql("SELECT max(n) FROM events") == ["30000"], "the last row")
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT n) FROM events"), ["30001|30001"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
