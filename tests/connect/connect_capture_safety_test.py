"""The PostgreSQL source does the database no harm, and notices a server or a log that is not as it expects."""
import json
import shutil
import subprocess
import unittest

from capture_world import CaptureWorld
from connect_servers import Postgres
from tier import long_test
from world import suspend

GENERATED = "CREATE TABLE g (id int PRIMARY KEY, note text, twice int GENERATED ALWAYS AS (id * 2) {}); INSERT INTO g VALUES (1, 'a')"


class Safety(CaptureWorld):
    def advice(self, sections):
        """The statements that `check` prints, and all its text."""
        text = self.run_command("connect", "check", self.config(sections)).out.decode()
        return "\n".join(line for line in text.splitlines() if line.endswith(";")), text

    def test_updates_work_on_a_table_with_a_stored_column(self):
        self.sql(GENERATED.format("STORED") + "; ALTER TABLE g REPLICA IDENTITY FULL")
        self.catch_up(self.source(tables="g"))
        self.sql("UPDATE g SET note = 'b'")
        self.catch_up(self.source(tables="g"))
        self.assertEqual(self.values("shop.g"), ['{"id":1,"note":"a"}', '{"id":1,"note":"b"}'])

    @long_test
    def test_a_virtual_column_is_not_published_with_full_identity(self):
        if self.server.version < 18:
            self.skipTest("virtual columns came with version 18")
        self.sql(GENERATED.format("VIRTUAL"))
        self.assertEqual(self.advice(self.source(tables="g"))[0], "")
        self.sql("ALTER TABLE g REPLICA IDENTITY FULL")
        self.check_finds(self.source(tables="g"), "virtual generated column")
        self.assertEqual(self.sql("UPDATE g SET note = 'b'; SELECT count(*) FROM pg_publication"), ["0"])

    def test_advice_spares_other_publications(self):
        self.sql(GENERATED.format("STORED") + "; CREATE PUBLICATION theirs FOR TABLE g (id, note)")
        statements, text = self.advice(self.source(tables="g"))
        self.assertIn("publication theirs has a column list", text)
        self.assertEqual(statements, "")
        self.sql(f"CREATE TABLE keyless (v int); CREATE PUBLICATION {self.database} FOR ALL TABLES WITH (publish = 'insert')")
        self.assertNotIn("SET (publish", self.check_finds(self.source(), "leaves changes out").err.decode())

    def test_reset_keeps_a_publication_with_other_tables(self):
        self.sql(f"CREATE PUBLICATION {self.database} FOR TABLE t, copy WITH (publish_via_partition_root = true)")
        self.catch_up(self.source())
        self.ok("connect", "reset", self.config(self.source()), "shop", "--yes")
        self.assertEqual(self.sql("SELECT count(*) FROM pg_publication"), ["1"])

    @long_test
    def test_check_names_what_is_left_out_or_published_needlessly(self):
        self.catch_up(self.source(tables=["t", "copy"]))
        self.sql("CREATE TABLE child () INHERITS (t)")
        self.assertRegex(self.advice(self.source())[1], "(?s)has tables that the connector does not capture.*tables inherit from")

    @long_test
    def test_a_snapshot_gives_way_while_the_cluster_takes_no_records(self):
        self.sql("INSERT INTO t SELECT generate_series(1, 1000000), 0")
        self.worker(self.config(self.source()))
        self.until(lambda: self.sql("SELECT 1 FROM pg_stat_activity WHERE query LIKE 'SELECT \"id\"%'"), "it reads")
        suspend(self.node.process)
        self.assertEqual(self.sql("SET lock_timeout = '10s'; ALTER TABLE t ADD w int; SELECT count(w) FROM t"), ["0"])

    def test_a_column_that_the_publication_hides_does_not_leave(self):
        self.sql(f"""CREATE TABLE staff (id int PRIMARY KEY, team int, salary int); INSERT INTO staff VALUES (1, 7, 98765);
                     CREATE PUBLICATION {self.database} FOR TABLE staff (id, team) WITH (publish_via_partition_root = true)""")
        self.check_finds(self.source(tables="staff"), "has a column list")
        self.assertNotIn(b"98765", self.run_command("consume", "shop.staff", "-e").out)

    @long_test
    def test_one_check_gives_all_statements(self):
        user = f"capture_{self.database}"
        self.sql(f"""CREATE ROLE {user} LOGIN PASSWORD 'right'; CREATE SCHEMA sales;
                     CREATE TABLE sales.docs (id int PRIMARY KEY, body text);
                     ALTER TABLE t REPLICA IDENTITY NOTHING, ENABLE ROW LEVEL SECURITY; INSERT INTO t VALUES (1, 1)""")
        self.env["SHOP_PASSWORD"] = "right"
        login = self.source(url=self.server.url(self.database, user), password={"env": "SHOP_PASSWORD"}, tables=["t", "sales.docs"])
        for statement in self.advice(login)[0].splitlines():
            self.sql(statement + " UPDATE t SET v = v")
        self.ok("connect", "check", self.config(login))
        self.catch_up(login)
        self.assertEqual(self.ids(), [1])

    def test_a_table_that_is_rewritten_while_the_slot_is_created(self):
        self.sql("INSERT INTO t SELECT generate_series(1, 100), 0")
        first, second, migration = self.session(), self.session(), self.session()
        waits_for = "SELECT 1 FROM pg_locks WHERE NOT granted AND transactionid = (SELECT backend_xid FROM pg_stat_activity WHERE {})"
        first("BEGIN; INSERT INTO copy VALUES (1)")
        worker = self.worker(self.config(self.source()), "-e")
        self.until(lambda: self.sql(waits_for.format("backend_xid IS NOT NULL")), "the slot waits for the first transaction")
        second("BEGIN; INSERT INTO copy VALUES (2)")
        first("COMMIT")
        self.until(lambda: self.sql(waits_for.format("backend_xid IS NOT NULL")), "the slot waits for the second transaction")
        migration("BEGIN; ALTER TABLE t ALTER v TYPE bigint")
        second("COMMIT")
        migration("COMMIT")
        self.until(lambda: worker.process.poll() == 0, "the worker ends")
        self.assertEqual(self.ids(), list(range(1, 101)))

    def test_the_servers_limits_on_time_do_not_apply(self):
        limits = ["idle_session_timeout", *(["transaction_timeout"] if self.server.version >= 17 else [])]
        self.sql(f"CREATE ROLE {self.database} LOGIN SUPERUSER PASSWORD 'right'; INSERT INTO t SELECT generate_series(1, 30000), 0;"
                 + "".join(f"ALTER ROLE {self.database} SET {limit} = '80ms';" for limit in limits))
        self.env["SHOP_PASSWORD"] = "right"
        self.catch_up(self.source(url=self.server.url(self.database, self.database), password={"env": "SHOP_PASSWORD"}))
        self.assertEqual(self.ids(), list(range(1, 30001)))

    def test_bytes_that_are_not_utf8_make_one_bad_record(self):
        self.database += "_raw"
        self.server.sql("postgres", f"CREATE DATABASE {self.database} TEMPLATE template0 ENCODING SQL_ASCII")
        self.sql("CREATE TABLE t (id int PRIMARY KEY, v varchar(9))")
        self.catch_up(self.source())
        self.sql(r"INSERT INTO t VALUES (1, convert_from('\xe9', 'SQL_ASCII')), (2, 'é')")
        self.is_blocked(self.source(), 'column "v" .* not UTF-8')
        self.catch_up(self.source(on_bad_record="skip"))
        self.assertEqual(self.rows(), [{"id": 2, "v": "é"}])

    def test_positions_of_an_older_release_go_on_without_a_snapshot(self):
        self.sql(f"""CREATE PUBLICATION {self.database} FOR TABLE t WITH (publish_via_partition_root = true); INSERT INTO t VALUES (1, 1);
                     SELECT pg_create_logical_replication_slot('{self.database}', 'pgoutput'); INSERT INTO t VALUES (2, 2)""")
        system = self.sql("SELECT system_identifier FROM pg_control_system()")[0]
        self.ok("topic", "create", "connect.shop", "-p", "1", "-c", "cleanup.policy=compact")
        self.put_records("connect.shop", ("position/log", f"streaming {system} {self.slot('confirmed_flush_lsn')[0]} 0"),
                         ("position/tables", '"public"."t" shop.t'))
        self.catch_up(self.source())
        self.assertEqual(self.changes(), [("insert", '{"id":2}', '{"id":2,"v":2}')])
        self.sql("ALTER TABLE t ADD w int DEFAULT 1")
        self.catch_up(self.source())
        self.assertEqual([row["w"] for row in self.rows()], [1, 1])

    @long_test
    def test_a_request_replaces_a_dropped_slot(self):
        self.sql("INSERT INTO t VALUES (1, 1), (2, 2)")
        self.catch_up(self.source())
        self.await_free_slot()
        self.sql(f"SELECT pg_drop_replication_slot('{self.database}'); DELETE FROM t WHERE id = 1")
        self.check_finds(self.source(), r"pessoa connect snapshot \S+toml shop")
        self.request_snapshot(self.source())
        self.catch_up(self.source())
        self.assertEqual(self.ids(), [2])

    def test_sinks_are_told_the_columns(self):
        self.sql("""CREATE DOMAIN code AS varchar(3); CREATE TYPE mood AS ENUM ('sad');
                    ALTER TABLE t ADD c code, ADD m mood, ADD n numeric(5, 2), REPLICA IDENTITY FULL""")
        self.catch_up(self.source())
        self.sql("ALTER TABLE t DROP v")
        self.catch_up(self.source())
        stored = json.loads({each["key"]: each["value"] for each in self.records("connect.shop")}["position/columns/shop.t"])
        self.assertEqual([(each["name"], each["type"], each["fallback"]) for each in stored["columns"]],
                         [("id", "integer", "integer"), ("c", "code", "character varying(3)"), ("m", "mood", "text"),
                          ("n", "numeric(5,2)", "numeric(5,2)")])
        self.assertEqual(stored["former_columns"], ["v"])
        self.check_finds({**self.source(select="'{}' AS _value"), **self.sink(source="shop")}, "has not described")


class DiskCopy(CaptureWorld):
    """The topic has the rows 1 and 2, and the database goes back to a copy with the row 1."""

    def setUp(self):
        self.server = Postgres(self.addCleanup, "fsync=off", "wal_writer_delay=10ms")
        super().setUp()
        self.data, self.copy = self.server.root / "data", self.server.root / "copy"
        self.sql("INSERT INTO t VALUES (1, 1)")
        self.catch_up(self.source())
        self.sql("CHECKPOINT")
        self.server.kill()
        subprocess.run(["cp", "-a", self.data, self.copy], check=True)
        self.server.start()
        self.sql("CREATE TABLE filler AS SELECT generate_series(1, 1000); INSERT INTO t VALUES (2, 2)")
        self.catch_up(self.source())
        self.server.kill()
        shutil.rmtree(self.data)
        self.copy.rename(self.data)

    @classmethod
    def setUpClass(cls):
        cls.databases = 0

    def check_recovers(self, ids):
        self.request_snapshot(self.source())
        self.catch_up(self.source())
        self.assertEqual(self.ids(), ids)

    def test_a_log_that_ends_before_the_position_or_has_grown_past_it(self):
        self.server.start()
        self.check_finds(self.source(), "went back in time: its log ends at")
        self.sql("INSERT INTO t VALUES (3, 3); CREATE TABLE filler AS SELECT generate_series(1, 50000); INSERT INTO t VALUES (4, 4)")
        for _ in range(2):
            self.is_blocked(self.source(), "went back in time: .* other changes")
        self.check_recovers([1, 3, 4])

    @long_test
    def test_another_timeline(self):
        (self.data / "standby.signal").touch()
        self.server.hand_over()
        self.server.start()
        self.sql("SELECT pg_promote(); CREATE TABLE filler AS SELECT generate_series(1, 50000)")
        self.check_finds(self.source(), "its timeline 2 does not continue timeline 1")
        self.check_recovers([1])


if __name__ == "__main__":
    unittest.main(verbosity=2)
