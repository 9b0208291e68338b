"""The PostgreSQL sink on a real server: bad records and bad destinations, changed tables, and tables that follow a description."""
import json
import re
import subprocess
import unittest

from connect_servers import Postgres
from connect_world import ConnectWorld
from tier import long_test
from world import BINARY, PATIENCE


class SinkWorld(ConnectWorld):
    """Each test has a database, and a role `writer` without rights in it."""

    @classmethod
    def setUpClass(cls):
        cls.server = Postgres(cls.addClassCleanup, "fsync=off")
        cls.server.sql("postgres", "CREATE ROLE writer LOGIN PASSWORD 'right'")
        cls.databases = 0

    def setUp(self):
        super().setUp()
        self.database = self.new_database()
        self.env["WRITER_PASSWORD"] = "right"
        self.writer = {"url": self.server.url(self.database, "writer"), "password": {"env": "WRITER_PASSWORD"}}

    def new_database(self):
        type(self).databases += 1
        self.server.sql("postgres", f"CREATE DATABASE db{self.databases}")
        return f"db{self.databases}"

    def sql(self, text):
        return self.server.sql(self.database, text)

    def sink(self, **more):
        table = {} if "source" in more else {"table": "t"}
        return {"sink.copy": {"type": "postgres", "url": self.server.url(self.database), "topics": ["shop.t"], **table, **more}}

    def describe(self, topic, columns, key=("id",), former=(), schema="public", name=None, superseded_before=0):
        """As the source `shop` would. A column's value is its type, or its type and the fallback."""
        listed = [{"name": column, "type": kind, "fallback": kind} if isinstance(kind, str) else
                  {"name": column, "type": kind[0], "fallback": kind[1]} for column, kind in columns.items()]
        described = {"schema": schema, "name": name or topic.split(".")[-1], "columns": listed, "key": key, "former_columns": former,
                     "origin": "", "superseded_before": superseded_before}
        self.put_records("connect.shop", (f"position/columns/{topic}", json.dumps(described)))


class OnPostgres(SinkWorld):
    def put(self, *rows, topic="shop.t", op="insert", lsn="0/1"):
        """A number is the id of a row to delete."""
        headers = [{"key": "op", "value": op}, {"key": "lsn", "value": lsn}]
        self.put_records(topic, *({"key": json.dumps({"id": row}), "value": None} if isinstance(row, int) else
                                  {"value": json.dumps(row), "headers": headers} for row in rows))

    def reasons(self):
        """Of the dead letters, by the row's id."""
        return {json.loads(each["value"] or each["key"])["id"]: each["headers"]["pessoa.reason"]
                for each in self.records("connect.copy.dead")}

    def assert_reasons(self, expected):
        found = self.reasons()
        self.assertCountEqual(found, expected, found)
        for row, pattern in expected.items():
            self.assertRegex(found[row], pattern)

    def await_rows(self, query, expected):
        self.until(lambda: self.sql(query) == expected, f"{query} gives {expected}")

    def await_error(self, text):
        self.until(lambda: any(task["lastError"] and text in task["lastError"]["message"] for task in self.tasks("copy")), text)

    def types(self, table="t"):
        return self.sql(f"""SELECT attname || ' ' || format_type(atttypid, atttypmod) FROM pg_attribute
                            WHERE attrelid = '{table}'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum""")

    # -- bad records ---

    def test_refusals_of_one_row_are_bad_records(self):
        self.sql("""
            CREATE TABLE t (id int PRIMARY KEY, q tsquery, parent int REFERENCES t DEFERRABLE INITIALLY DEFERRED, u text UNIQUE);
            CREATE TABLE log (id int); CREATE VIEW checked AS SELECT * FROM log WHERE id <> 5 WITH CHECK OPTION;
            CREATE FUNCTION judge() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
              IF NEW.id = 1 THEN RAISE 'not one'; END IF;
              IF NEW.id = 2 THEN RAISE 'not two' USING ERRCODE = 'U0002'; END IF;
              ASSERT NEW.id <> 3;
              IF NEW.id = 4 THEN CASE NEW.id WHEN 0 THEN NULL; END CASE; END IF;
              INSERT INTO checked VALUES (NEW.id);
              RETURN NEW; END $$;
            CREATE TRIGGER judge BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION judge();
            ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (true) WITH CHECK (id <> 6);
            GRANT ALL ON t, checked TO writer; GRANT CREATE ON SCHEMA public TO writer""")
        large = "".join(str(n * n * 7919 % 1000003) for n in range(3000))
        self.put({"id": 0, "u": "a"}, *({"id": n} for n in range(1, 7)), {"id": 7, "q": "a & & b"}, {"id": 8, "parent": 99},
                 {"id": 9, "u": "a"}, {"id": 10, "u": large}, {"id": 11}, 99)
        self.assertIn("3 records written", self.catch_up(self.sink(on_bad_record="dead-letter", **self.writer)))
        self.assertEqual(self.sql("SELECT id FROM t ORDER BY id"), ["0", "11"])
        self.assert_reasons({1: "P0001", 2: "U0002", 3: "P0004", 4: "20000", 5: "44000", 6: "42501", 7: "42601", 8: "23503", 9: "23505",
                             10: "54000"})

    def test_rows_that_are_passed_over_do_not_count_as_written(self):
        self.sql("""
            CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (2, 0), (3, 0), (4, 0), (5, 0), (6, 0), (7, 0);
            CREATE FUNCTION nothing() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
            CREATE TRIGGER a BEFORE INSERT ON t FOR EACH ROW WHEN (NEW.id = 1) EXECUTE FUNCTION nothing();
            CREATE TRIGGER b BEFORE UPDATE OR DELETE ON t FOR EACH ROW WHEN (OLD.id IN (2, 3)) EXECUTE FUNCTION nothing();
            CREATE TRIGGER c BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
            CREATE RULE keep AS ON DELETE TO t WHERE OLD.id = 4 DO INSTEAD NOTHING;
            ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (id <> 5);
            CREATE TABLE events (id int); CREATE RULE drop_some AS ON INSERT TO events WHERE NEW.id = 8 DO INSTEAD NOTHING;
            GRANT ALL ON t, events TO writer; GRANT CREATE ON SCHEMA public TO writer""")
        self.put({"id": 0, "v": 1}, {"id": 1, "v": 1}, {"id": 2, "v": 1}, {"id": 6, "v": 0}, 3, 4, 5, 7)
        self.assertIn("3 records written", self.catch_up(self.sink(on_bad_record="dead-letter", **self.writer)))
        self.put({"id": 8}, {"id": 9}, topic="events")
        self.catch_up(self.sink(topics="events", table="events", on_bad_record="dead-letter", **self.writer))
        self.assertEqual(self.sql("SELECT id FROM t UNION SELECT id FROM events ORDER BY id"), ["0", "2", "3", "4", "5", "6", "9"])
        self.assert_reasons({1: "discarded", 2: "discarded", 3: "kept the row", 4: "kept the row", 5: "may hide", 8: "discarded"})

    @long_test
    def test_a_table_with_children_needs_a_primary_key(self):
        self.sql("""
            CREATE TABLE t (id int); CREATE TABLE child () INHERITS (t);
            CREATE FUNCTION route() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO child VALUES (NEW.*); RETURN NULL; END';
            CREATE TRIGGER route BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION route()""")
        self.put({"id": 1})
        self.check_finds(self.sink(), "has child tables and no primary key")
        self.sql("ALTER TABLE t ADD PRIMARY KEY (id)")
        self.catch_up(self.sink())
        self.assertEqual(self.sql("TABLE child"), ["1"])

    def test_values_are_rounded_only_if_the_setting_allows_it(self):
        self.sql("""CREATE DOMAIN price AS numeric(6, 2);
                    CREATE TABLE t (id int PRIMARY KEY, n numeric(6, 2), p price, day date, at timestamptz(0), wall timestamp)""")
        exact = {"n": 1.5, "p": "2.500", "day": "2026-01-02", "at": "2026-01-02T03:04:05+01:00", "wall": "2026-01-02T03:04:05Z"}
        changed = {"n": 1.005, "p": "0.001", "day": "2026-01-02 10:00", "at": "2026-01-02 03:04:05.5Z", "wall": "2026-01-02 03:04:05+01"}
        self.put({"id": 0, **exact}, *({"id": n, **exact, name: value} for n, (name, value) in enumerate(changed.items(), 1)), {"id": 9})
        self.is_blocked(self.sink(), "offset 1: column 'n' would store '1.005' as '1.01'.*allow_rounding = true")
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assert_reasons({n: f"column '{name}' would store" for n, name in enumerate(changed, 1)})
        self.put({"id": 10, "n": 1.005})
        self.catch_up(self.sink(allow_rounding=True))
        self.assertEqual(self.sql("SELECT id, n, p FROM t ORDER BY id"), ["0|1.50|2.50", "9||", "10|1.01|"])

    def test_rounding_is_noticed_in_ranges_composites_and_offsets(self):
        self.sql("""CREATE TYPE item AS (name text, price numeric(6, 2));
                    CREATE TABLE t (id int PRIMARY KEY, days daterange, spans tsrange[], many datemultirange, item item, items item[],
                                    clock time)""")
        exact = [("days", "[2026-01-01, 2026-01-05]"), ("days", "empty"), ("days", "(,infinity)"), ("many", "{[2026-01-01,2026-01-05)}"),
                 ("spans", ['["2026-01-01 10:00:00.5",)']), ("item", {"price": 1.5, "name": "a"}), ("item", "(a,1.50)"),
                 ("items", [{"price": 1}]), ("clock", "10:00:00.5"), ("clock", "10:00+00")]
        changed = [("days", "[2026-01-01 10:00,)"), ("many", "{[2026-01-01,2026-01-05 10:00)}"), ("spans", ["[2026-01-01 10:00+01,)"]),
                   ("item", {"price": 1.005}), ("item", "(a,1.005)"), ("items", [{"price": 1.005}]), ("clock", "10:00+01")]
        self.put(*({"id": n, name: value} for n, (name, value) in enumerate(exact + changed)))
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assert_reasons({n: f"column '{name}' would store" for n, (name, _) in enumerate(changed, len(exact))})

    @long_test
    def test_rounding_is_noticed_in_floats_money_arrays_times_and_strings(self):
        self.sql("""CREATE DOMAIN price AS numeric(6, 2); CREATE DOMAIN ratios AS real[];
                    CREATE TABLE t (id int PRIMARY KEY, r real, d float8, m money, a numeric(6, 2)[], p price[], rs ratios,
                                    at timestamptz, ats timestamp[], span interval, s varchar(2), ss varchar(2)[], n name)""")
        exact = [("r", 0.1), ("r", "0.100000001"), ("r", 0.10000000149011612), ("r", "NaN"), ("r", None), ("d", 0.1 + 0.2), ("d", 1e23),
                 ("d", "0.10000000000000001"), ("d", "-inf"), ("d", "0x10"), ("d", 5e-324), ("d", -0.0), ("m", "$1,200.50"), ("m", 0),
                 ("m", -1.5), ("a", [[1.5, None], [2, 3]]), ("a", "{1.25}"), ("a", []), ("p", [1.5]), ("rs", [0.1, "NaN"]),
                 ("at", "2026-01-02T03:04:05.123456000Z"), ("ats", ["2026-01-02 03:04:05.5"]), ("span", "1.1234567 days"),
                 ("s", "é "), ("s", 12), ("ss", ["a ", None]), ("n", "x" * 63)]
        changed = [("r", 0.123456789012), ("r", 16777217), ("d", 2**53 + 1), ("d", "0.12345678901234567891"), ("m", 1.005),
                   ("m", "$0.001"), ("a", [[1, 2], [3, 1.005]]), ("a", "{1.005}"), ("p", [1.005]), ("rs", [16777217]),
                   ("at", "2026-01-02T03:04:05.123456001Z"), ("ats", ["2026-01-02 03:04:05+01"]), ("span", "0.0000001 seconds"),
                   ("s", "ab "), ("ss", ["ab "]), ("n", "x" * 64)]
        self.put(*({"id": n, name: value} for n, (name, value) in enumerate(exact + changed)), {"id": 99, "s": "abc"})
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assert_reasons({99: "too long", **{n: f"column '{name}' would store" for n, (name, _) in enumerate(changed, len(exact))}})
        self.assertEqual(self.sql("SELECT count(*) FROM t"), [str(len(exact))])

    @long_test
    def test_a_tombstone_deletes_its_rounded_key_only_if_rounding_is_allowed(self):
        self.sql("CREATE TABLE t (id numeric(6, 2) PRIMARY KEY); INSERT INTO t VALUES (1.005), (2.005)")
        for key, settings in ((1.005, {}), (2.005, {"allow_rounding": True})):
            self.put_records("shop.t", (json.dumps({"id": key}), None))
            self.catch_up(self.sink(**settings))
        self.assertEqual(self.sql("TABLE t"), ["1.01"])

    def test_identity_columns_and_domains_with_defaults(self):
        self.sql("""CREATE DOMAIN label AS text NOT NULL DEFAULT 'none';
                    CREATE TABLE t (id int PRIMARY KEY, serial int GENERATED ALWAYS AS IDENTITY, v int, l label)""")
        self.put({"id": 1, "serial": 7, "v": 1}, {"id": 1, "serial": 7, "v": 2}, {"id": 1, "serial": 8, "v": 3})
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assertEqual(self.sql("TABLE t"), ["1|7|2|none"])
        self.assert_reasons({1: "identity column 'serial'"})

    def test_json_keeps_its_text(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, j json)")
        texts = [' {"a" :1} ', r'"\u00e9\/"', r'["\u0000"]']
        self.put_records("shop.t", *({"value": f'{{"id":{n},"j":{text}}}', "headers": [{"key": "op", "value": "insert"}]}
                                     for n, text in enumerate(texts)), (None, '{"id": 3, "j": [1] }'))
        self.catch_up(self.sink())
        self.assertEqual(self.sql("SELECT concat('<', j, '>') FROM t ORDER BY id"), [f"<{text}>" for text in (*texts, "[1]")])

    def test_copy_stores_what_single_statements_do(self):
        texts = ["", "a\tb\nc\rd\\", "\\N", "\\.", "é😀\"", None, 12, 1.50, True, "null"]
        rows = [{"id": n, "s": text, "j": text, "b": {"k": text}, "n": n / 4, "raw": "\\x00ff", "at": "2026-01-02T03:04:05.25Z"}
                for n, text in enumerate(texts * 10)]
        columns = "id int {}, s text, j json, b jsonb, n numeric(6, 2), raw bytea, at timestamptz, own int DEFAULT 7"
        self.sql(f"""CREATE TABLE appended ({columns.format('')}); CREATE TABLE loaded ({columns.format('PRIMARY KEY')});
                     CREATE TABLE updated (LIKE loaded INCLUDING ALL); INSERT INTO updated (id) VALUES (0);
                     CREATE TABLE repeated (LIKE loaded INCLUDING ALL);
                     ALTER DATABASE {self.database} SET log_statement = 'mod'""")
        tables = "appended", "loaded", "updated", "repeated"
        for table in tables:
            self.put(*rows * (2 if table == "repeated" else 1), topic=table)
        self.catch_up(self.sink(topics=list(tables), table="{topic}"))
        stored = [self.sql(f"SELECT md5(t::text) FROM {table} t ORDER BY id") for table in tables]
        self.assertEqual((len(stored[0]), stored), (100, [stored[2]] * 4))
        copied = re.findall(r'COPY "public"."(\w+)"', (self.server.root / "server.log").read_text())
        self.assertEqual([table in copied for table in tables], [True, True, False, True])

    def test_staged_updates_store_what_a_user_without_temporary_tables_does(self):
        texts = ["", "a\tb\nc\rd\\", "\\N", "é😀\"", None, 1.50, "null", "too long for it"]
        rows = [{"id": n, "s": text, "j": text, "v": "many" if n == 1500 else n} for n, text in enumerate(texts[:-1] * 500)]
        rows[2500]["s"] = texts[-1]
        self.sql(f"""CREATE TABLE staged (id int PRIMARY KEY, s varchar(12), j json, v int CHECK (v <> 3000), own int DEFAULT 7);
                     INSERT INTO staged SELECT n, 'old', '1', 0, 8 FROM generate_series(0, 4000, 2) n;
                     CREATE TABLE plain (LIKE staged INCLUDING ALL); INSERT INTO plain TABLE staged;
                     GRANT ALL ON plain TO writer; GRANT ALL ON SCHEMA public TO writer;
                     REVOKE TEMPORARY ON DATABASE {self.database} FROM public; ALTER DATABASE {self.database} SET log_statement = 'ddl'""")
        self.put(*rows)
        log = self.server.root / "server.log"
        before = log.read_text().count("pessoa_given")
        for table, login in ("plain", self.writer), ("staged", {}):
            sink = {f"sink.{table}": self.sink(table=table, on_bad_record="skip", **login)["sink.copy"]}
            self.assertIn("3,497 records written, 0 filtered out, 3 bad", self.catch_up(sink))
            self.assertEqual(log.read_text().count("pessoa_given") > before, table == "staged")
        self.assertEqual(*(self.sql(f"SELECT md5(t::text) FROM {table} t ORDER BY id") for table in ("staged", "plain")))

    def test_a_large_batch_gives_the_rows_of_small_ones(self):
        one = {"id": 1}
        cases = {  # the table, its records, and the rows that follow
            "renewed": ("(id int PRIMARY KEY, v int, x text DEFAULT 'new'); INSERT INTO renewed VALUES (1, 1, 'old')",
                        [(one, None), (one, {"id": 1, "v": 2})], ["1|2|new"]),
            "emptied": ("(id int PRIMARY KEY, v int, x text); INSERT INTO emptied VALUES (1, 1, 'old')",
                        [(one, {"id": 1, "v": 2, "x": "new"}), (one, {"id": 1, "v": 3})], ["1|3|"]),
            "history": ("(id int, v int, PRIMARY KEY (id, v))", [(one, {"id": 1, "v": v}) for v in (1, 2)], ["1|1", "1|2"]),
            "parted": ("""(id int PRIMARY KEY, v int) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parted DEFAULT;
                          CREATE FUNCTION add() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.v = NEW.v + OLD.v; RETURN NEW; END';
                          CREATE TRIGGER adding BEFORE UPDATE ON part FOR EACH ROW EXECUTE FUNCTION add()""",
                       [(one, {"id": 1, "v": v}) for v in (1, 2, 4)], ["1|7"])}
        for name, (table, records, _) in cases.items():
            self.ok("topic", "create", name, "-p", "1", "-c", "cleanup.policy=compact", "-c", "min.compaction.lag.ms=1d")
            self.sql(f"CREATE TABLE {name} {table}")
            others = [({"id": n}, {"id": n, "v": 0}) for n in range(2, 1200)]
            self.put_records(name, *[(json.dumps(key), row and json.dumps(row)) for key, row in records + others])
        self.catch_up(self.sink(topics=list(cases), table="{topic}"))
        self.assertEqual({name: self.sql(f"SELECT * FROM {name} WHERE id = 1 ORDER BY v") for name in cases},
                         {name: rows for name, (_, _, rows) in cases.items()})

    def test_a_large_batch_of_a_table_stores_its_last_versions_and_a_trigger_sees_all(self):
        self.ok("topic", "create", "shop.t", "-p", "1", "-c", "cleanup.policy=compact", "-c", "min.compaction.lag.ms=1d")
        self.sql("""CREATE TABLE t (id int PRIMARY KEY, v int); CREATE TABLE watched (LIKE t INCLUDING ALL); CREATE TABLE seen (v int);
                    CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO seen VALUES (NEW.v); RETURN NULL; END';
                    CREATE TRIGGER seeing AFTER INSERT OR UPDATE ON watched FOR EACH ROW EXECUTE FUNCTION see()""")
        changes = [({"id": n % 307}, {"id": n % 307, "v": n} if n % 10 else None) for n in range(1500)]
        self.put_keyed(*changes)
        latest = {key["id"]: row for key, row in changes}
        for table in "t", "watched":
            self.catch_up({f"sink.{table}": self.sink(table=table)["sink.copy"]})
            self.assertEqual(self.sql(f"TABLE {table} ORDER BY id"), [f"{key}|{row['v']}" for key, row in latest.items() if row])
        self.assertEqual(self.sql("SELECT count(*) FROM seen"), ["1350"])

    def test_a_bad_record_among_copied_ones_is_found(self):
        self.sql("CREATE TABLE t (id int CHECK (id <> 70), v int)")
        self.put(*({"id": n, "v": "many" if n == 40 else n} for n in range(100)))
        self.catch_up(self.sink(on_bad_record="dead-letter"))
        self.assert_reasons({40: "22P02", 70: "23514"})
        self.assertEqual(self.sql("SELECT count(*) FROM t"), ["98"])

    # -- keys and missing fields ---

    def put_keyed(self, *records, topic="shop.t"):
        self.put_records(topic, *((json.dumps(key), value and json.dumps(value)) for key, value in records))

    def test_two_keys_that_meet_in_one_row_block_until_the_primary_key_is_wider(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, name text, total int)")
        self.ok("topic", "create", "shop.t", "-p", "1", "-c", "cleanup.policy=compact")
        ana, al, bo = {"id": 1, "name": "Ana"}, {"id": 1, "name": "Al"}, {"id": 2, "name": "Bo"}
        self.put_keyed((ana, {**ana, "total": 1}), (bo, bo), (ana, {**ana, "total": 2}), (bo, None), (al, {**al, "total": 2}), (ana, None))
        sink = self.sink(on_bad_record="skip")
        self.is_blocked(sink, '(?s)offset 0 has .name., which the primary key .*add "name" to the primary key')
        self.assertEqual(self.sql("TABLE t"), [])
        self.sql("ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, name)")
        self.assertNotIn("warning", self.catch_up(sink))
        self.assertEqual(self.sql("TABLE t"), ["1|Al|2"])

    @long_test
    def test_tombstone_does_not_delete_the_row_of_another_key(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, name text)")
        self.put_keyed(({"id": 1, "name": "Al"},) * 2, ({"id": 1, "name": "Ana"}, None))
        self.is_blocked(self.sink(), "offset 1 has 'name', which the primary key")

    @long_test
    def test_the_keys_of_events_may_have_further_members(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, status text)")
        new, paid = {"id": 1, "status": "new"}, {"id": 1, "status": "paid"}
        self.put_keyed((new, new), (paid, paid))
        self.assertNotIn("warning", self.catch_up(self.sink()))
        self.assertEqual(self.sql("TABLE t"), ["1|paid"])

    def test_key_that_differs_from_its_row_blocks(self):
        self.sql("CREATE TABLE t (id text PRIMARY KEY); CREATE TABLE days (id timestamptz PRIMARY KEY)")
        self.put_keyed(({"id": "2026-01-02T00:00:00Z"}, {"id": "2026-01-02T00:00:00.000Z"}), topic="shop.days")
        self.put_keyed(({"id": 1}, {"id": "1"}), ({"other": "A"}, {"id": "a"}), ("B", {"id": "b"}))
        self.assertNotIn("warning", self.catch_up(self.sink(topics=["shop.t", "shop.days"], table="{table}")))
        self.put_keyed(({"id": "SE"}, {"id": "se"}))
        self.is_blocked(self.sink(), 'has another "id" in its value than in its key')
        self.catch_up(self.sink(select="*, NULL AS _key FROM changes(shop.t)"))
        self.put_keyed(({"id": "2026-01-02T00:00:00Z"}, {"id": "2026-01-03T00:00:00Z"}), topic="shop.days")
        self.is_blocked(self.sink(topics=["shop.days"], table="days"), 'has another "id" in its value')

    def test_a_record_replaces_each_column_that_the_sink_has_filled(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, a text, b text, c int DEFAULT 7, own int)")
        self.put({"id": 1, "a": "x", "b": "x", "c": 1}, {"id": 2, "a": "x", "b": "x", "c": 1})
        self.catch_up(self.sink())
        self.sql("UPDATE t SET own = 5")
        for row, settings in ((1, {}), (2, {"partial_updates": True})):
            self.put({"id": row, "a": "y"})
            self.assertNotIn("warning", self.catch_up(self.sink(**settings)))
        self.assertEqual(self.sql("TABLE t ORDER BY id"), ["1|y||7|5", "2|y|x|1|5"])

    def test_a_table_without_a_key_collects_versions_only_if_that_is_meant(self):
        self.sql("CREATE TABLE t (id int, v int)")
        self.ok("topic", "create", "shop.t", "-p", "1", "-c", "cleanup.policy=compact")
        self.put_keyed(*(({"id": 1}, {"id": 1, "v": v}) for v in (1, 2)))
        said = self.check_finds(self.sink(), "would get each version of a row").err.decode()
        self.catch_up(self.sink(select="* " + re.search(r"FROM changes\S+", said)[0]))
        self.assertEqual(self.sql("TABLE t"), ["1|1", "1|2"])

    # -- bad destinations ---

    def test_missing_partition_blocks_even_with_skip(self):
        self.sql("""CREATE TABLE t (id int PRIMARY KEY CHECK (id <> 2)) PARTITION BY RANGE (id);
                    CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (10)""")
        self.put({"id": 1}, {"id": 2}, {"id": None}, {"id": 11}, {"id": 3})
        self.is_blocked(self.sink(on_bad_record="skip"), "(?s)offset 3: .*no partition.*create a partition")
        self.sql("CREATE TABLE high PARTITION OF t DEFAULT")
        self.catch_up(self.sink(on_bad_record="skip"))
        self.assertEqual(self.sql("TABLE t ORDER BY id"), ["1", "3", "11"])

    @long_test
    def test_required_column_that_no_record_has_blocks_even_with_skip(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, v int NOT NULL)")
        self.put({"id": 1}, {"id": 2})
        self.is_blocked(self.sink(on_bad_record="skip"), 'no record has had the field "v"')
        self.put({"id": 3, "v": 3})
        self.assertIn("2 bad", self.catch_up(self.sink(on_bad_record="skip")))

    @long_test
    def test_tables_that_refuse_every_row_block_even_with_skip(self):
        self.sql("""
            CREATE TABLE ruled (id int); CREATE RULE r AS ON INSERT TO ruled DO INSTEAD NOTHING;
            CREATE TABLE closed (id int); ALTER TABLE closed ENABLE ROW LEVEL SECURITY;
            CREATE TABLE late (id int PRIMARY KEY DEFERRABLE); CREATE VIEW seen AS TABLE late; CREATE TABLE broken (id int);
            CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO absent VALUES (1); RETURN NEW; END';
            CREATE TRIGGER audit BEFORE INSERT ON broken FOR EACH ROW EXECUTE FUNCTION audit();
            GRANT ALL ON ALL TABLES IN SCHEMA public TO writer; GRANT CREATE ON SCHEMA public TO writer""")
        self.put({"id": 1})
        for table, cause in (("ruled", "has a rule"), ("closed", "row security"), ("late", "deferrable"), ("seen", "is a view")):
            self.check_finds(self.sink(table=table, on_bad_record="skip", **self.writer), cause)
        self.is_blocked(self.sink(table="broken", on_bad_record="skip", **self.writer), "42P01")

    @long_test
    def test_second_unique_index_blocks_a_snapshot_even_with_skip(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, u text UNIQUE); INSERT INTO t VALUES (1, 'a'), (2, 'b')")
        self.put({"id": 1, "u": "b"}, {"id": 2, "u": "a"}, op="snapshot")
        self.is_blocked(self.sink(on_bad_record="skip"), "(?s)t_u_key.*drop that constraint")
        self.sql("ALTER TABLE t DROP CONSTRAINT t_u_key")
        self.catch_up(self.sink(on_bad_record="skip"))
        self.assertEqual(self.sql("TABLE t ORDER BY id"), ["1|b", "2|a"])

    def test_changed_table_is_taken_up_without_a_restart(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, n real, s varchar(1), gone int)")
        self.put({"id": 1}, {"id": 2, "added": 2})
        self.worker(self.config(self.sink()))
        self.await_error("has no column 'added'")
        self.assertEqual(self.sql("SELECT id FROM t"), ["1"])
        self.sql("ALTER TABLE t ADD added int")
        self.await_rows("SELECT added FROM t WHERE id = 2", ["2"])
        self.sql("ALTER TABLE t ALTER n TYPE float8, DROP gone")
        self.put({"id": 3, "n": 0.123456789})
        self.await_rows("SELECT n FROM t WHERE id = 3", ["0.123456789"])
        self.put({"id": 4, "s": "long"})
        self.await_error("too long")
        self.sql("ALTER TABLE t ALTER s TYPE text")
        self.await_rows("SELECT s FROM t WHERE id = 4", ["long"])
        self.sql("BEGIN; DROP TABLE t; CREATE TABLE t (other text PRIMARY KEY, id int); COMMIT")
        self.put({"id": 5, "other": "x"}, {"id": 6, "other": "x"})
        self.await_rows("TABLE t", ["x|6"])

    # -- many tables ---

    def test_table_names_come_from_topics(self):
        self.sql('CREATE TABLE "copy_Big-Orders" (id int); CREATE TABLE copy_t (id int); CREATE SCHEMA s; CREATE TABLE s."a.b" (id int)')
        for number, topic in enumerate(("shop.Big-Orders", "shop.t", "a.b")):
            self.put({"id": number}, topic=topic)
        self.catch_up(self.sink(topics=["shop.Big-Orders", "shop.t"], table="COPY_{table}"))
        self.catch_up(self.sink(topics="a.b", table="s.{topic}"))
        self.assertEqual(self.sql('TABLE "copy_Big-Orders"; TABLE copy_t; TABLE s."a.b"'), ["0", "1", "2"])

    def test_wrong_settings_are_refused(self):
        for settings, cause in (({"create": True, "select": "id"}, "create needs the records as"),
                                ({"table": "{tabel}"}, "table must be a name as in SQL"),
                                ({"table": '"open'}, "must be a name"), ({"table": "a..b"}, "must be a name"),
                                ({"table": "x" * 60 + "{topic}"}, "more than 63 bytes"), ({"source": "a.b"}, "source must be the NAME"),
                                ({"source": "shop", "value": "value"}, "value is replaced by SQL")):
            self.fails(2, cause, "connect", "check", self.config(self.sink(**settings)))

    def test_create_makes_schemas_and_tables_and_pastes_no_text(self):
        self.sql("CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE victim (id int)")
        self.describe("shop.t", {"id": "bigint", "n": "numeric(10,2)", "at": "timestamp(3) with time zone[]", "m": ("public.mood", "text"),
                                 "d": ("public.absent", "integer"), 'a"b': "interval year to month",
                                 "x": ("int); DROP TABLE victim; --", "int -- "), "y": ("no such type", "character(3)")})
        self.describe("shop.empty", {"a": "text", "b": "integer"}, key=("b", "a"), schema='New "one"', name="Empty")
        self.put({"id": 1, "n": "1.50", "m": "ok"})
        self.ok("topic", "create", "shop.empty", "--partitions", "3")
        sink = self.sink(topics=["shop.t", "shop.empty"], source="shop", create=True)
        self.assertIn("will run CREATE SCHEMA", self.ok("connect", "check", self.config(sink)).out.decode())
        self.assertEqual(self.sql("SELECT to_regclass('t'), to_regclass('pessoa_offsets')"), ["|"])
        self.catch_up(sink)
        self.assertEqual(self.types(), ["id bigint", "n numeric(10,2)", "at timestamp(3) with time zone[]", "m mood", "d integer",
                                        'a"b interval year to month', "x text", "y character(3)"])
        self.assertEqual(self.sql("""SELECT id, n, m FROM t; TABLE victim; SELECT pg_get_constraintdef(oid) FROM pg_constraint
                                     WHERE contype = 'p' AND conrelid = '"New ""one\"""."Empty"'::regclass"""),
                         ["1|1.50|ok", "PRIMARY KEY (b, a)"])
        self.sql("DROP TABLE t")
        self.check_finds(sink, "(?s)although the sink has written.*pessoa connect reset")
        self.ok("connect", "reset", self.config(sink), "copy", "--yes")
        self.catch_up(sink)
        self.assertEqual(self.sql("SELECT id FROM t"), ["1"])

    def test_a_table_in_another_database_is_not_created_with_only_the_later_rows(self):
        self.describe("shop.t", {"id": "integer"})
        self.put({"id": 1})
        self.catch_up(self.sink(source="shop", create=True))
        self.put({"id": 2})
        self.database = self.new_database()
        sink = self.sink(source="shop", create=True)
        said = self.check_finds(sink, "would lack the records of topic shop.t").err.decode()
        self.sql(re.findall(r"without the earlier ones, run: (.*)", said)[-1])
        self.catch_up(sink)
        self.assertEqual(self.sql("TABLE t"), ["2"])
        self.database = self.new_database()
        sink = self.sink(source="shop", create=True)
        self.is_blocked(sink, "pessoa connect reset")
        self.ok("connect", "reset", self.config(sink), "copy", "--yes")
        self.catch_up(sink)
        self.assertEqual(self.sql("TABLE t ORDER BY id"), ["1", "2"])

    def test_create_follows_the_description_while_it_runs(self):
        self.describe("shop.t", {"id": "integer", "n": "numeric(6,1)", "s": "text"})
        self.put({"id": 1, "n": "0.1", "s": "abc"}, op="snapshot")
        self.worker(self.config(self.sink(source="shop", create=True)))
        self.await_rows("SELECT to_regclass('t')", ["t"])
        self.await_rows("TABLE t", ["1|0.1|abc"])
        self.describe("shop.t", {"id": "integer", "n": "numeric(6,1)", "s": "text", "added": "date"})
        self.put({"id": 2, "added": "2026-01-02"})
        self.await_rows("SELECT to_jsonb(t)->>'added' FROM t WHERE id = 2", ["2026-01-02"])
        self.describe("shop.t", {"id": "bigint", "n": "numeric(6,3)", "s": "text", "added": "date"})
        self.put({"id": 1, "n": "0.100", "s": "abc"}, op="snapshot", lsn="0/2")
        self.await_rows("SELECT n FROM t WHERE id = 1", ["0.100"])
        self.describe("shop.t", {"id": "bigint", "n": "numeric", "s": "text", "added": "date"})
        self.put({"id": 2, "n": "0.0625"})
        self.await_rows("SELECT n FROM t WHERE id = 2", ["0.0625"])
        self.describe("shop.t", {"id": "bigint", "n": "numeric(6,3)", "s": "integer"}, former=["added"])
        self.put({"id": 1, "n": "0.125", "s": 3}, op="snapshot", lsn="0/3")
        self.await_rows("SELECT to_jsonb(t)->'s' FROM t WHERE id = 1", ["3"])
        self.assertEqual(self.types(), ["id bigint", "n numeric(6,3)", "s_old1 text", "added date", "s integer"])
        self.assertEqual(self.sql("SELECT s_old1 FROM t WHERE id = 1"), ["abc"])

    @long_test
    def test_records_from_before_a_migration_do_not_block_a_new_copy(self):
        self.describe("shop.t", {"id": "integer", "s": "integer"}, former=["gone"], superseded_before=2)
        self.put({"id": 1, "s": "abc", "gone": 1}, {"id": 2, "s": "2", "gone": 1})
        self.put({"id": 1, "s": 3}, op="snapshot", lsn="0/2")
        self.put_records("shop.t", (None, '{"id":3,"s":"not from the source"}'))
        self.is_blocked(self.sink(source="shop", create=True), "bad record at .*offset 3")
        self.assertEqual(self.sql("TABLE t ORDER BY id"), ["1|3", "2|2"])

    def test_refused_records_are_left_out_only_if_they_have_a_successor(self):
        self.sql("""CREATE TYPE e AS ENUM ('new');
                    CREATE TABLE t (id int PRIMARY KEY, v e, n int NOT NULL CHECK (n > 0), up int REFERENCES t INITIALLY DEFERRED)""")
        self.describe("shop.t", {"id": "integer", "v": ("public.e", "text"), "n": "integer", "up": "integer"}, superseded_before=16)
        self.put({"id": 1, "v": "old", "n": 1}, {"id": 2}, {"id": 3, "n": 1}, {"id": 4, "n": 0}, {"id": 5, "n": 1, "up": 99},
                 {"id": 6, "n": 1, "unknown": 1}, lsn="0/F")
        self.put({"id": 1, "v": "new", "n": 1}, {"id": 7, "n": "no number"}, {"id": 8, "n": 1}, op="snapshot", lsn="0/10")
        self.assertIn("3 records written, 5 filtered out, 1 bad", self.catch_up(self.sink(source="shop", on_bad_record="dead-letter")))
        self.assertEqual(self.sql("SELECT id, v FROM t ORDER BY id"), ["1|new", "3|", "8|"])
        self.assert_reasons({7: "22P02"})

    def test_tombstone_is_done_if_no_row_can_have_its_key_but_is_never_outdated(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2); CREATE TABLE r AS SELECT 2 AS id;"
                 "ALTER TABLE r ADD FOREIGN KEY (id) REFERENCES t")
        self.describe("shop.t", {"id": "integer"}, superseded_before=16)
        headers = [{"key": "op", "value": "delete"}, {"key": "lsn", "value": "0/1"}]
        self.put_records("shop.t", *({"key": json.dumps({"id": key}), "value": None, "headers": headers} for key in (5 * 10**9, 1, "x", 2)))
        self.is_blocked(self.sink(source="shop"), "offset 3: .*foreign key")
        self.assertEqual(self.sql("TABLE t"), ["2"])

    def test_tombstone_deletes_only_its_own_spelling_of_a_key(self):
        self.sql("""CREATE EXTENSION citext; CREATE TABLE t (id citext PRIMARY KEY); CREATE TABLE n (id numeric PRIMARY KEY);
                    CREATE TABLE wide (id numeric(9, 2) PRIMARY KEY)""")
        for table, kind, old, new, gone in (("t", ("public.citext", "text"), "User1", "user1", "User2"), ("n", "numeric", "1", "1.0", "2"),
                                            ("wide", "integer", 3, 1, 2)):
            self.describe(f"shop.{table}", {"id": kind})
            self.put({"id": old}, {"id": gone}, {"id": new}, topic=f"shop.{table}")
            self.put_records(f"shop.{table}", *((json.dumps({"id": key}), None) for key in (old, gone)))
        self.catch_up(self.sink(source="shop", topics=["shop.t", "shop.n", "shop.wide"]))
        self.assertEqual(self.sql("TABLE t; TABLE n; TABLE wide"), ["user1", "1.0", "1.00"])

    def test_described_column_that_a_record_lacks_is_null(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, n int DEFAULT 5, own int DEFAULT 6); INSERT INTO t VALUES (1, 1, 1)")
        self.describe("shop.t", {"id": "integer", "n": "integer"})
        self.put({"id": 1}, {"id": 2})
        self.catch_up(self.sink(source="shop"))
        self.assertEqual(self.sql("TABLE t ORDER BY id"), ["1||1", "2||6"])

    def test_column_that_the_source_has_dropped_is_emptied_once(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, gone int, own int); INSERT INTO t VALUES (0, 1, 1)")
        self.describe("shop.t", {"id": "integer"}, former=["gone"])
        self.put({"id": 1, "gone": 1})
        self.assertNotIn("warning", self.catch_up(self.sink(source="shop")))
        self.assertEqual(self.sql("TABLE t ORDER BY id"), ["0||1", "1||"])
        self.sql("UPDATE t SET gone = 2")
        self.put({"id": 1})
        self.catch_up(self.sink(source="shop"))
        self.assertEqual(self.sql("TABLE t ORDER BY id"), ["0|2|1", "1|2|"])

    def test_a_dropped_column_is_emptied_also_without_the_setting_source(self):
        self.sql("CREATE TABLE people (id int PRIMARY KEY, card text); ALTER TABLE people REPLICA IDENTITY FULL;"
                 "INSERT INTO people VALUES (1, '4111'); CREATE TABLE t (LIKE people INCLUDING ALL)")
        source = {"source.shop": {"type": "postgres", "url": self.server.url(self.database), "tables": ["people"], "topic": "shop.t",
                                  "slot": self.database}}
        for change in ("SELECT", "ALTER TABLE people DROP card; INSERT INTO people VALUES (2)"):
            self.sql(change)
            self.catch_up(source)
            self.catch_up(self.sink())
        self.assertEqual(self.sql("TABLE t ORDER BY id"), ["1|", "2|"])

    @long_test
    def test_a_partition_of_the_source_table_is_refused_also_after_a_restart(self):
        self.sql("""CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id);
                    CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (10); INSERT INTO t VALUES (1)""")
        self.catch_up({"source.shop": {"type": "postgres", "url": self.server.url(self.database), "tables": ["t"], "topic": "shop.t",
                                       "slot": self.database}})
        self.check_finds(self.sink(source="shop", table="low"), "is the source's own table")
        self.server.kill()
        self.server.start()
        self.check_finds(self.sink(source="shop"), "is the source's own table")

    @long_test
    def test_new_types_apply_to_the_next_record_although_the_old_ones_take_it(self):
        columns = {"id": "integer", "x": "real", "zip": "integer", "s": "character varying(5)"}
        self.describe("shop.t", columns)
        self.put({"id": 0})
        self.worker(self.config(self.sink(source="shop", create=True)))
        self.await_rows("SELECT to_regclass('t')", ["t"])
        self.await_rows("SELECT id FROM t", ["0"])
        changes = (("x", "double precision", 0.123456789012), ("zip", "character varying(9)", "01234"),
                   ("s", "character varying(20)", "hello "))
        for row, (name, kind, value) in enumerate(changes, 1):
            columns[name] = kind
            self.describe("shop.t", columns)
            self.put({"id": row, name: value})
            self.await_rows("SELECT max(id) FROM t", [str(row)])
            self.assertEqual(self.sql(f"SELECT {name} || '.' FROM t WHERE id = {row}"), [f"{value}."])

    def test_source_table_itself_is_refused(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)")
        source = {"source.shop": {"type": "postgres", "url": self.server.url(self.database), "tables": ["t"], "topic": "shop.{table}"}}
        self.check_finds({**source, **self.sink(source="shop")}, "is the source's own table")
        self.sql("UPDATE t SET v = 2")
        self.check_finds(self.sink(source="shop", create=True), "is the source's own table")
        self.assertEqual(self.sql("TABLE t"), ["1|2"])
        self.catch_up({**source, **self.sink(source="shop", create=True, table="other")})
        self.assertEqual(self.sql("TABLE other"), ["1|2"])

    @long_test
    def test_create_keeps_wider_types_and_says_how_to_fill_a_new_column(self):
        self.sql("CREATE TABLE t (id bigint PRIMARY KEY, s varchar(9), n smallint); INSERT INTO t VALUES (5000000000, 'long one', 1)")
        self.describe("shop.t", {"id": "integer", "s": "character varying(2)", "n": "integer", "v": "integer"})
        self.put({"id": 1})
        sink, advice = self.sink(source="shop", create=True), 'ADD COLUMN .*"v".*fill it with: pessoa connect snapshot FILE shop'
        self.assertRegex(self.ok("connect", "check", self.config(sink)).out.decode(), advice)
        self.assertRegex(self.catch_up(sink), "differed from the source's.*" + advice)
        self.assertEqual(self.types(), ["id bigint", "s character varying(9)", "n integer", "v integer"])

    @long_test
    def test_strings_do_not_keep_json_or_longer_strings(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, j text, s varchar(5))")
        self.describe("shop.t", {"id": "integer", "j": "jsonb", "s": "text"})
        self.put({"id": 1, "j": "quoted", "s": "hello "})
        self.check_finds(self.sink(source="shop"), '(?s)column "j" .* can change .*column "s" .* can change')

    def test_view_that_prevents_a_change_of_type_is_found(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY, v int); CREATE VIEW ids AS SELECT id FROM t; CREATE VIEW w AS TABLE t")
        self.describe("shop.t", {"id": "integer", "v": "bigint"})
        self.put({"id": 1})
        self.check_finds(self.sink(source="shop", create=True), "cannot get type bigint while a view or a rule uses it: w")
        self.sql("DROP VIEW w")
        self.catch_up(self.sink(source="shop", create=True))

    @long_test
    def test_table_in_another_schema_is_not_created_with_only_the_later_rows(self):
        sink = self.sink(source="shop", create=True)
        self.describe("shop.t", {"id": "integer"})
        self.put({"id": 1})
        self.catch_up(sink)
        self.describe("shop.t", {"id": "integer"}, schema="z")
        self.put({"id": 2})
        self.check_finds(sink, 'no table "z"."t", although the sink has written')
        self.ok("connect", "reset", self.config(sink), "copy", "--yes")
        self.catch_up(sink)
        self.assertEqual(self.sql("TABLE z.t ORDER BY id"), ["1", "2"])

    def test_without_create_the_printed_statements_make_the_table_fit(self):
        self.sql("CREATE TABLE t (id bigint, n numeric(6, 1), f real, at timestamp, wide numeric, s text, own int NOT NULL)")
        self.describe("shop.t", {"id": "integer", "n": "numeric(6,2)", "f": "double precision", "at": "timestamp with time zone",
                                 "wide": "numeric(6,2)", "s": "uuid", "added": "text"})
        self.put({"id": 1, "n": "0.25", "added": "a"})
        sink = self.sink(source="shop", on_bad_record="skip")
        said = self.check_finds(sink, 'has no column "added"').err.decode()
        self.sql(said.split("run: ")[-1])
        self.catch_up(sink)
        self.assertEqual(self.types(), ["id bigint", "n numeric(6,2)", "f double precision", "at timestamp with time zone", "wide numeric",
                                        "s text", "own integer", "added text"])
        self.assertEqual(self.sql("SELECT id, n, added FROM t"), ["1|0.25|a"])
        self.describe("shop.t", {"id": "integer", "added": "text"}, key=("id", "added"))
        self.check_finds(sink, r'primary key of .* is \("id"\), and the source\'s is \("id", "added"\)')

    @long_test
    def test_sink_reads_only_committed_descriptions(self):
        self.describe("shop.t", {"id": "integer"})
        self.put({"id": 1})
        with subprocess.Popen([BINARY, "produce", "connect.shop", "--atomic", "-f", "%k %v\n"], stdin=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, text=True, env=self.env) as producer:
            print("position/columns/shop.t aborted", file=producer.stdin, flush=True)
            described = ("topic", "describe", "connect.shop", "--output", "json")
            self.until(lambda: self.ok(*described).json()["partitions"][0]["highWatermark"] > 1, "the transaction has a record")
            producer.terminate()
            producer.wait(PATIENCE)
        self.catch_up(self.sink(source="shop", create=True))
        self.assertEqual(self.sql("TABLE t"), ["1"])

    @long_test
    def test_topic_without_a_description_blocks(self):
        self.put({"id": 1})
        self.check_finds(self.sink(source="shop", create=True), "connector shop has not described the table of topic shop.t")

    @long_test
    def test_alter_does_not_queue_behind_a_long_reader(self):
        self.sql("CREATE TABLE t (id int PRIMARY KEY)")
        self.describe("shop.t", {"id": "integer", "v": "integer"})
        self.put({"id": 1, "v": 1})
        with subprocess.Popen(self.server.command("psql", "-XqAt", self.database), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True, env={}) as reader:
            print("BEGIN; SELECT count(*) FROM t;", file=reader.stdin, flush=True)
            self.assertEqual(reader.stdout.readline(), "0\n")
            self.worker(self.config(self.sink(source="shop", create=True)))
            self.await_error("lock timeout")
        self.await_rows("TABLE t", ["1|1"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
