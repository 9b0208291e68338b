"""The PostgreSQL source under statements that change a table without row changes in the log."""
import json
import unittest

from capture_world import CaptureWorld
from tier import long_test

PARTITIONED = """CREATE TABLE p (id int PRIMARY KEY, v int) PARTITION BY RANGE (id);
                 CREATE TABLE a PARTITION OF p FOR VALUES FROM (0) TO (10); CREATE TABLE b PARTITION OF p FOR VALUES FROM (10) TO (20);
                 INSERT INTO p VALUES (1), (2), (11)"""


class Partitions(CaptureWorld):
    def setUp(self):
        super().setUp()
        self.sql(PARTITIONED)
        self.catch_up(self.source(tables="p"))

    def run_with(self, truncate="block"):
        return self.catch_up(self.source(tables="p", truncate=truncate))

    def later_changes(self):
        return [(operation, json.loads(key)["id"]) for operation, key, _ in self.changes("shop.p")[3:]]

    def check_removal(self, statement, cause):
        self.sql(statement)
        self.is_blocked(self.source(tables="p"), f'topic shop.p has 2 rows that "public"."p" no longer has: a partition was {cause}')
        self.check_finds(self.source(tables="p"), "no longer has")
        self.assertEqual(self.later_changes(), [])
        self.run_with("snapshot")
        self.assertEqual(self.later_changes(), [("delete", 1), ("delete", 2)])

    def test_truncated(self):
        self.check_removal("TRUNCATE a", "truncated")

    @long_test
    def test_detached(self):
        self.check_removal("ALTER TABLE p DETACH PARTITION a", "detached or dropped")

    @long_test
    def test_dropped_under_skip_keeps_its_rows_with_a_warning(self):
        self.sql("DROP TABLE a")
        self.assertIn("may keep rows", self.run_with("skip"))
        self.run_with("block")
        self.assertEqual(self.later_changes(), [])

    def test_only_the_rows_of_an_attached_table_are_sent(self):
        self.sql("""CREATE TABLE c (LIKE p); INSERT INTO c VALUES (21), (22); ALTER TABLE p ATTACH PARTITION c FOR VALUES FROM (20) TO (30);
                    BEGIN; CREATE TABLE d (LIKE p); INSERT INTO d VALUES (31); ALTER TABLE p ATTACH PARTITION d DEFAULT; COMMIT""")
        self.run_with()
        self.assertCountEqual(self.later_changes(), [("snapshot", 21), ("snapshot", 22), ("snapshot", 31)])

    @long_test
    def test_a_created_partition_needs_no_snapshot(self):
        self.sql("CREATE TABLE c PARTITION OF p DEFAULT; INSERT INTO p VALUES (21)")
        self.run_with()
        self.assertEqual(self.later_changes(), [("insert", 21)])

    @long_test
    def test_vacuum_full_does_not_block(self):
        self.sql("VACUUM FULL a")
        self.run_with()
        self.assertEqual(self.ids("shop.p"), [1, 2, 11])

    @long_test
    def test_one_that_came_and_went_while_no_worker_ran(self):
        self.sql("CREATE TABLE c PARTITION OF p DEFAULT; INSERT INTO p VALUES (21); DROP TABLE c")
        self.is_blocked(self.source(tables="p"), "has 1 row that")
        self.request_snapshot(self.source(tables="p"), "--table", "p")
        self.run_with()
        self.assertEqual(self.ids("shop.p"), [1, 2, 11])

    def test_unlogged(self):
        self.sql("ALTER TABLE a SET UNLOGGED; INSERT INTO p VALUES (3)")
        self.check_finds(self.source(tables="p"), "partition a of .* is unlogged")
        self.sql("ALTER TABLE a SET LOGGED")
        self.run_with()
        self.assertEqual(self.ids("shop.p"), [1, 2, 3, 11])

    @long_test
    def test_a_new_one_without_full_identity_is_warned_of_and_loses_nothing(self):
        self.sql("ALTER TABLE p ADD body text, ALTER body SET STORAGE EXTERNAL;"
                 + "".join(f"ALTER TABLE {name} REPLICA IDENTITY FULL;" for name in "pab"))
        worker = self.worker(self.config(self.source(tables="p")))
        self.await_state("shop", "running")
        self.sql("CREATE TABLE c PARTITION OF p DEFAULT; INSERT INTO p VALUES (21, 0, repeat('x', 9000))")
        self.until(lambda: "ALTER TABLE c REPLICA IDENTITY FULL" in worker.log(), "a warning")
        self.sql("UPDATE c SET v = 1")
        self.await_state("shop", "blocked")
        self.sql("ALTER TABLE c REPLICA IDENTITY FULL")
        self.until(lambda: self.rows("shop.p")[-1] == {"id": 21, "v": 1, "body": "x" * 9000}, "the update arrives")

    def test_a_partition_beside_its_parent_is_refused(self):
        self.check_finds(self.source(tables=["p", "a"]), "published as those of its parent")


class Migrations(CaptureWorld):
    def setUp(self):
        super().setUp()
        self.sql("INSERT INTO t VALUES (1, 10), (2, 20)")
        self.catch_up(self.source())

    def after(self, statements, **settings):
        self.sql(statements)
        self.catch_up(self.source(**settings))
        return self.rows()

    def test_a_column_with_a_default(self):
        self.assertEqual(self.after("ALTER TABLE t ADD w int DEFAULT 7; ALTER TABLE t ALTER w DROP DEFAULT"),
                         [{"id": 1, "v": 10, "w": 7}, {"id": 2, "v": 20, "w": 7}])

    def test_statements_that_change_no_row_send_none(self):
        self.after("CREATE INDEX ON t (v); VACUUM FULL t; CLUSTER t USING t_pkey; REINDEX TABLE CONCURRENTLY t")
        self.after("ALTER TABLE t ADD w int, ALTER v SET NOT NULL, ALTER v SET DEFAULT 1, REPLICA IDENTITY FULL")
        self.assertEqual(len(self.changes()), 2)

    def test_columns_that_are_renamed_dropped_or_added_again(self):
        self.assertEqual(self.after("ALTER TABLE t RENAME v TO w"), [{"id": 1, "w": 10}, {"id": 2, "w": 20}])
        self.assertEqual(self.after("ALTER TABLE t DROP w, ADD w int"), [{"id": 1, "w": None}, {"id": 2, "w": None}])
        self.assertEqual(self.after("ALTER TABLE t ADD v int")[0], {"id": 1, "w": None, "v": None})
        self.assertEqual(self.after("ALTER TABLE t DROP v, ADD x int; UPDATE t SET x = 1; ALTER TABLE t RENAME x TO y")[0],
                         {"id": 1, "w": None, "y": 1})

    def test_a_rewrite_that_changes_keys(self):
        self.assertEqual(self.after("ALTER TABLE t ALTER id TYPE int USING id + 1"), [{"id": 2, "v": 10}, {"id": 3, "v": 20}])

    @long_test
    def test_under_skip_no_snapshot_writes_tombstones(self):
        self.after("ALTER TABLE t ALTER id TYPE bigint USING id + 1", truncate="skip")
        self.assertEqual(self.ids(), [1, 2, 3])

    @long_test
    def test_a_renamed_label_and_a_column_that_is_no_longer_generated(self):
        self.after("CREATE TYPE mood AS ENUM ('sad'); ALTER TABLE t ADD m mood, ADD g int GENERATED ALWAYS AS (id * 2) STORED;"
                   "UPDATE t SET m = 'sad'")
        self.assertEqual(self.after("ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'")[0], {"id": 1, "v": 10, "m": "blue"})
        self.assertEqual(self.after("ALTER TABLE t ALTER g DROP EXPRESSION")[0], {"id": 1, "v": 10, "m": "blue", "g": 2})

    def start_over(self):
        self.await_free_slot()
        self.ok("topic", "delete", "shop.t", "--yes")
        self.ok("connect", "reset", self.config(self.source()), "shop", "--yes")

    @long_test
    def test_truncate_under_snapshot_with_select(self):
        self.start_over()
        settings = {"truncate": "snapshot", "select": "*, 'k' || _key.id AS _key WHERE v < 50", "topic": "keyed", "shared": True}
        self.catch_up(self.source(**settings))
        self.put_records("keyed", ("foreign", '{"id":99}'))
        self.sql("TRUNCATE t; INSERT INTO t VALUES (2, 60), (3, 30)")
        self.catch_up(self.source(**settings))
        self.assertEqual(self.ids("keyed"), [3, 99])

    def test_a_new_filter_removes_the_rows_that_have_stopped_matching(self):
        select = "* WHERE v < 50"
        self.catch_up(self.sink(select=select))
        self.after("UPDATE t SET v = 60 WHERE id = 1")
        self.assertNotIn("warning", self.catch_up(self.sink(select=select)))
        self.assertEqual(self.sql("SELECT id FROM copy"), ["2"])
        self.after("UPDATE t SET v = 70 WHERE id = 2; INSERT INTO t VALUES (3, 30)", select=select)
        self.assertEqual(self.ids(), [1, 3])
        self.request_snapshot(self.source(select=select))
        self.catch_up(self.source(select=select))
        self.assertEqual(self.ids(), [3])
        self.catch_up(self.sink(select=select))
        self.assertEqual(self.sql("SELECT id FROM copy"), ["3"])

    def test_a_key_from_the_value_blocks_because_tombstones_would_lack_it(self):
        self.start_over()
        self.is_blocked(self.source(select="*, id AS _key", on_bad_record="skip"), "from more than _key")

    def test_another_replica_identity(self):
        self.sql("""ALTER TABLE t ALTER v SET NOT NULL; CREATE UNIQUE INDEX by_v ON t (v); ALTER TABLE t REPLICA IDENTITY USING INDEX by_v;
                    DELETE FROM t WHERE id = 1; UPDATE t SET id = 3""")
        self.check_finds(self.source(), "replica identity other than its primary key")
        self.assertEqual(self.after("ALTER TABLE t REPLICA IDENTITY DEFAULT"), [{"id": 3, "v": 20}])
        self.assertNotIn('{"id":null}', [key for _, key, _ in self.changes()])

    def test_a_changed_key_blocks_until_a_snapshot_is_requested(self):
        worker = self.worker(self.config(self.source()))
        self.await_state("shop", "running")
        self.sql("ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, v); INSERT INTO t VALUES (1, 11)")
        self.until(lambda: "primary key of" in worker.log(), "it blocks")
        self.assertEqual(len(self.changes()), 2)
        self.request_snapshot(self.source(), "--table", "t")
        self.until(lambda: sorted((row["id"], row["v"]) for row in self.rows()) == [(1, 10), (1, 11), (2, 20)], "the new keys")

    def test_a_table_that_is_added_removed_and_added_again(self):
        self.sql("INSERT INTO copy VALUES (5, 5), (6, 6)")
        self.catch_up(self.source(tables=["t", "copy"]))
        self.assertEqual(self.ids("shop.copy"), [5, 6])
        self.after("DELETE FROM copy WHERE id = 5")
        self.catch_up(self.source(tables=["t", "copy"]))
        self.assertEqual(self.ids("shop.copy"), [6])
        self.assertEqual(len(self.changes()), 2)

    @long_test
    def test_a_topic_that_is_deleted_is_filled_again(self):
        self.ok("topic", "delete", "shop.t", "--yes")
        self.after("INSERT INTO t VALUES (3, 30)")
        self.assertEqual(self.ids(), [1, 2, 3])

    def test_keys_stay_in_their_partition_when_the_topic_gains_some(self):
        self.ok("topic", "alter", "shop.t", "--partitions", "4", "-c", "allow.more.partitions=true")
        self.sql("INSERT INTO t SELECT generate_series(3, 20), 0; DELETE FROM t WHERE id < 3")
        self.assertIn("keeps to the first 1", self.catch_up(self.source()))
        self.assertEqual({record["partition"] for record in self.records("shop.t")}, {0})

    def test_a_key_with_several_spellings_needs_one_partition(self):
        self.sql("""CREATE EXTENSION citext; CREATE TABLE named (n int, id citext, PRIMARY KEY (n, id));
                    CREATE TABLE loose (id numeric PRIMARY KEY);
                    ALTER TABLE named REPLICA IDENTITY FULL; ALTER TABLE loose REPLICA IDENTITY FULL;
                    CREATE TABLE exact (a numeric(9, 2), b char(3), c uuid, PRIMARY KEY (a, b, c));
                    INSERT INTO named VALUES (1, 'Ana'); INSERT INTO loose VALUES (1.0)""")
        source = self.source(tables=["t", "exact", "named", "loose"], partitions=4)
        self.ok("topic", "create", "shop.loose", "-p", "2", "-c", "cleanup.policy=compact")
        self.is_blocked(source, r"(?s)shop.named must have one partition.*id \(citext\).*pessoa topic create shop.named -p 1")
        self.ok("topic", "create", "shop.named", "-p", "1", "-c", "cleanup.policy=compact")
        self.is_blocked(source, r"(?s)shop.loose must have one partition.*id \(numeric\).*pessoa topic delete shop.loose")
        self.ok("topic", "delete", "shop.loose", "--yes")
        self.ok("topic", "create", "shop.loose", "-p", "1", "-c", "cleanup.policy=compact")
        self.catch_up(source)
        self.assertEqual([len(self.records(topic)) for topic in ("shop.named", "shop.loose")], [1, 1])
        self.assertEqual(len(self.ok("topic", "describe", "shop.exact", "--output", "json").json()["partitions"]), 4)

    def test_a_table_that_is_created_again(self):
        self.sql("DROP TABLE t; CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (3, 30)")
        statement = self.check_finds(self.source(), "dropped and created again").err.decode().split("run: ")[-1]
        self.assertEqual(self.after(statement), [{"id": 3, "v": 30}])

    def test_changes_that_the_publication_left_out_for_a_time(self):
        self.after(f"""ALTER PUBLICATION {self.database} SET (publish = 'insert'); DELETE FROM t WHERE id = 1;
                       ALTER PUBLICATION {self.database} SET (publish = 'insert, update, delete, truncate')""")
        self.assertEqual(self.ids(), [2])

    @long_test
    def test_a_publication_that_is_created_again(self):
        self.sql(f"DROP PUBLICATION {self.database}; INSERT INTO t VALUES (3, 30)")
        self.check_finds(self.source(), "was dropped, so changes are lost")
        self.sql(f"CREATE PUBLICATION {self.database} FOR TABLE t WITH (publish_via_partition_root = true)")
        if self.server.version < 18:
            self.is_blocked(self.source(), "(?s)the log cannot be read.*pessoa connect snapshot /.*toml shop")
            self.request_snapshot(self.source())
        self.catch_up(self.source())
        self.assertEqual(self.ids(), [1, 2, 3])

    def test_a_running_worker_takes_a_request_for_one_table(self):
        both = self.source(tables=["t", "copy"])
        self.sql("INSERT INTO copy VALUES (5, 5)")
        self.catch_up(both)
        worker = self.worker(self.config(both))
        self.until(lambda: self.slot("active") == ["t"], "it streams")
        self.fails(2, "no table .absent", "connect", "snapshot", self.config(both), "shop", "--table", "absent")
        self.assertIn("the running worker takes it", self.request_snapshot(both, "--table", "copy", "--all-rows"))
        self.read("shop.copy", 2)
        self.assertEqual(len(self.changes()), 2)
        self.assertNotIn("blocked", worker.log())

    @long_test
    def test_other_tables_go_on_while_a_snapshot_waits_for_a_writer(self):
        both = self.source(tables=["t", "copy"])
        self.catch_up(both)
        writer = self.session()
        writer("BEGIN; UPDATE t SET v = 11 WHERE id = 1")
        self.request_snapshot(both, "--table", "t", "--all-rows")
        worker = self.worker(self.config(both))
        self.until(lambda: "taking a new snapshot" in worker.log(), "it begins")
        self.sql("INSERT INTO copy VALUES (5, 5)")
        self.read("shop.copy", 1)
        writer("COMMIT")
        self.until(lambda: len(self.changes()) >= 4, "the snapshot")
        self.assertEqual(self.rows(), [{"id": 1, "v": 11}, {"id": 2, "v": 20}])

    @long_test
    def test_a_long_snapshot_follows_changes_and_gives_way_to_a_migration(self):
        self.after("INSERT INTO t SELECT generate_series(3, 300000), 0")
        worker = self.worker(self.config(self.source()))
        self.request_snapshot(self.source())
        self.until(lambda: self.sql("SELECT 1 FROM pg_stat_activity WHERE query LIKE 'SELECT \"id\"%'"), "it reads")
        self.sql("ALTER TABLE t ADD w int DEFAULT 7")
        for number in range(1, 300000, 3000):
            self.sql(f"UPDATE t SET v = 1 WHERE id = {number}; DELETE FROM t WHERE id = {number + 1}")
        self.assertEqual(worker.stop(), 0)
        self.assertIn("has given way", worker.log())
        self.catch_up(self.source())
        self.assertEqual([f"{row['id']}|{row['v']}|{row['w']}" for row in self.rows()], self.sql("SELECT * FROM t ORDER BY id"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
