"""A PostgreSQL sink without `source` follows the description of its topic. The tests run the remedies as they are printed."""
import json
import re
import shlex
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from tier import long_test
from world import BINARY

ID = {"name": "id", "type": "integer", "nullable": False}
TOTAL = {"name": "total", "type": "decimal"}
LAND = {"name": "land", "type": "text"}
BY_ID, BY_LAND = [{"name": "id", "column": "id"}], [{"name": "land", "column": "land"}]
TYPES = "SELECT attname || ' ' || format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 'r'::regclass AND attnum > 0 " \
        "ORDER BY attnum"


def enum(*labels):
    return {"name": "priority", "type": "enum", "labels": labels}


class ResultWorld(CaptureWorld):
    def describe(self, columns, key, topic="r", policy="compact", **more):
        self.run_command("topic", "create", topic, "-c", f"cleanup.policy={policy}")
        self.ok("topic", "columns", topic, "--set", "-", stdin=json.dumps({"columns": columns, "key": key, **more}).encode())

    def put(self, *pairs, topic="r"):
        self.put_records(topic, *([None if each is None else json.dumps(each) for each in pair] for pair in pairs))

    def sink(self, **more):
        return super().sink(**{"topics": ["r"], "table": "r", **more})

    def table(self, columns="*"):
        return sorted(self.sql(f"SELECT {columns} FROM r"))

    def await_table(self, rows, columns="*"):
        self.until(lambda: self.sql("SELECT to_regclass('r')") == ["r"] and self.table(columns) == rows, f"the table has {rows}")

    def follow_advice(self, message):
        """Returns the statements."""
        statements = re.search(r"run: ([A-Z].*)", message)[1]
        self.sql(statements)
        if reset := re.search(r"pessoa (connect reset \S+ \w+ --yes)", message):
            self.ok(*shlex.split(reset[1]))
        return statements

    def mend_after_refusal(self, pattern):
        """The advice is the same in `check` and with `create`, and satisfies all three."""
        checked = self.run_command("connect", "check", self.config(self.sink())).out.decode()
        blocked = self.check_finds(self.sink(create=True), pattern).err.decode()
        said = self.check_finds(self.sink(), pattern).err.decode()
        statements = self.follow_advice(said)
        self.assertIn(statements.split("; ")[-1], checked)
        self.assertIn(statements, blocked)
        self.assertNotIn("warning", self.catch_up(self.sink()))
        self.ok("connect", "check", self.config(self.sink(create=True)))


class Keys(ResultWorld):
    def test_a_tombstone_finds_the_row_of_a_renamed_key(self):
        self.sql("CREATE TABLE r (order_id int PRIMARY KEY, id int)")
        self.describe([{**ID, "name": "order_id"}, ID], [{"name": "id", "column": "order_id"}])
        self.put(({"id": 1}, {"order_id": 1, "id": 2}), ({"id": 2}, {"order_id": 2, "id": 1}), ({"id": 1}, None))
        self.assertNotIn("warning", self.catch_up(self.sink()))
        self.assertEqual(self.table(), ["2|1"])

    def test_another_key_gets_its_enum_and_records_of_the_former_one_are_named(self):
        self.describe([ID, TOTAL], BY_ID)
        self.put(({"id": 1}, {"id": 1, "total": 1}))
        self.catch_up(self.sink(create=True))
        self.describe([enum("low", "high"), TOTAL], [{"name": "priority", "column": "priority"}])
        self.put(({"id": 1}, None), *(({"priority": each}, {"priority": each, "total": 1}) for each in ("high", "low")))
        said = self.check_finds(self.sink(create=True), "former key, first .*pessoa topic delete r --yes").err.decode()
        self.follow_advice(said)
        self.assertEqual(self.sql("SELECT typtype FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attname = 'priority' LIMIT 1"),
                         ["e"])
        self.is_blocked(self.sink(create=True), "skipping such records can keep deleted rows.*pessoa topic delete r --yes")

    def test_a_tombstone_finds_the_row_of_a_window_by_its_end(self):
        self.sql("CREATE TABLE r (window_end timestamptz PRIMARY KEY, total numeric)")
        self.describe([{"name": "window_end", "type": "timestamp", "nullable": False}, TOTAL],
                      [{"name": "window_start", "column": "window_end", "column_later_ms": 60000}])
        times = [f"2026-01-05T10:0{minute}:00Z" for minute in range(3)]
        self.put(*(({"window_start": times[i]}, {"window_end": times[i + 1], "total": i}) for i in (0, 1)),
                 ({"window_start": times[1]}, None))
        self.assertNotIn("warning", self.catch_up(self.sink()))
        self.assertEqual(self.table("total"), ["0"])

    def test_a_table_without_a_key_draws_the_statement_for_one_row(self):
        self.sql("CREATE TABLE r (total numeric)")
        self.describe([TOTAL], [])
        self.put(*(({}, {"total": each}) for each in (None, 10, 30.5)))
        self.mend_after_refusal("topic r has only one row, but .* has no key")
        self.assertEqual(self.table(), ["30.5"])
        self.put(({}, None))
        self.catch_up(self.sink())
        self.assertEqual(self.table(), [])

    def test_a_primary_key_draws_the_statement_for_a_key_with_null(self):
        self.sql("CREATE TABLE r (land text PRIMARY KEY, total numeric)")
        self.describe([LAND, TOTAL], BY_LAND)
        self.put(*(({"land": land}, {"land": land, "total": total}) for land, total in (("PT", 1), (None, 2), (None, 3))))
        self.check_finds(self.sink(create=True), 'can have NULL in "land"')
        self.follow_advice(self.is_blocked(self.sink(), "offset 1: it has null for the primary key").err.decode())
        self.assertNotIn("warning", self.catch_up(self.sink()))
        self.assertEqual(self.table(), ["PT|1", "|3"])
        self.put(({"land": None}, None))
        self.catch_up(self.sink())
        self.assertEqual(self.table(), ["PT|1"])

    def test_members_of_the_key_that_no_column_has_are_stored(self):
        self.describe([LAND, TOTAL], [{"name": "land"}, {"name": "shop"}])
        keys = [{"land": land, "shop": shop} for land in ("PT", "pt", None) for shop in (1, None)]
        self.put(*((key, {"land": "pt", "total": total}) for total in (1, 2) for key in keys), *((keys[i], None) for i in (0, 3, 5)))
        self.assertNotIn("warning", self.catch_up(self.sink(create=True)))
        self.assertEqual(self.table("key_land, shop, land, total"), ["PT||pt|2", "pt|1|pt|2", "|1|pt|2"])

    @long_test
    def test_a_table_with_another_key_or_other_columns_draws_statements_that_make_it_fit(self):
        self.describe([{**LAND, "nullable": False}, TOTAL], [*BY_LAND, {"name": "shop"}])
        self.put(*(({"land": "PT", "shop": shop}, {"land": "PT", "total": total}) for shop, total in ((1, 1), (2, 2), (1, 3))))
        for table in ("land text, total numeric", "land text PRIMARY KEY, total numeric", "n serial PRIMARY KEY, land text",
                      "old int PRIMARY KEY, land json, total int"):
            with self.subTest(table):
                self.sql(f"DROP TABLE IF EXISTS r; CREATE TABLE r ({table})")
                said = self.run_command("connect", "run", self.config(self.sink()), "-e").err.decode()
                self.assertRegex(said, r'error: .*topic r has the key \("land", "shop"\), but')
                self.follow_advice(said)
                self.assertNotIn("warning", self.catch_up(self.sink()))
                self.assertEqual(self.table("shop, total"), ["1|3", "2|2"])
                self.ok("connect", "reset", self.config(self.sink()), "copy", "--yes")

    @long_test
    def test_topics_with_one_row_each_need_their_own_tables(self):
        self.sql("CREATE TABLE r (land text PRIMARY KEY, total numeric)")
        for topic in ("r", "other"):
            self.describe([LAND, TOTAL], [], topic)
            self.put(*(({}, {"land": topic, "total": total}) for total in (1, 2)), topic=topic)
        said = self.is_blocked(self.sink(topics=["r", "other"]), "put {topic} into table").err.decode()
        self.assertNotIn("TRUNCATE", said)
        self.ok("connect", "reset", self.config(self.sink()), "copy", "--yes")
        self.check_finds(self.sink(topics=["r", "other"], table="both", create=True), "would meet in .*both")
        self.ok("connect", "reset", self.config(self.sink()), "copy", "--yes")
        self.assertNotIn("warning", self.catch_up(self.sink(topics=["r", "other"], table="own_{topic}", create=True)))
        self.assertEqual(self.sql("TABLE own_r; TABLE own_other"), ["r|2", "other|2"])

    @long_test
    def test_a_user_who_may_only_insert_is_told_the_right_to_update(self):
        self.sql("CREATE USER appender PASSWORD 'secret'; CREATE TABLE r (id int UNIQUE NULLS NOT DISTINCT); "
                 "GRANT INSERT ON r TO appender; GRANT CREATE ON SCHEMA public TO appender")
        self.env["SECRET"] = "secret"
        sink = self.sink(url=self.server.url(self.database, "appender"), password={"env": "SECRET"})
        self.describe([ID], BY_ID)
        self.put(({"id": 1}, {"id": 1}), ({"id": 2}, {"id": 2}))
        self.follow_advice(self.is_blocked(sink, "may not change").err.decode())
        self.put(({"id": 1}, None))
        self.assertNotIn("warning", self.catch_up(sink))
        self.assertEqual(self.table(), ["2"])

    @long_test
    def test_the_tombstone_of_a_former_spelling_leaves_the_row_of_the_present_one(self):
        self.describe([TOTAL, LAND], [{"name": "total", "column": "total"}])
        self.put(({"total": "2.5"}, {"total": "2.5"}), ({"total": "2.50"}, {"total": "2.50"}), ({"total": "2.5"}, None),
                 ({"total": 7.5}, {"total": "7.50"}), ({"total": 7.5}, None))
        self.catch_up(self.sink(create=True))
        self.assertEqual(self.table("total"), ["2.50"])


class WithoutCreate(ResultWorld):
    def test_any_unique_index_with_the_described_key_serves(self):
        self.sql("CREATE TABLE r (id int UNIQUE, total numeric)")
        self.describe([ID, TOTAL], BY_ID)
        self.put(*(({"id": each}, {"id": each, "total": total}) for each, total in ((1, 1), (2, 1), (1, 2))), ({"id": 2}, None))
        self.assertNotIn("warning", self.catch_up(self.sink()))
        self.assertEqual(self.table(), ["1|2"])

    def test_a_history_is_appended_only_if_that_is_meant(self):
        self.sql("CREATE TABLE r (id int, total numeric)")
        self.describe([ID, TOTAL], BY_ID)
        self.put(*(({"id": 1}, {"id": 1, "total": total}) for total in (1, 2)))
        select = re.search(r"keep every version, only set select = '(.*?)'", self.is_blocked(self.sink(), "has no key").err.decode())[1]
        self.put(({"id": 1}, {"id": 1, "total": 3}), ({"id": 1}, None))
        self.assertNotIn("warning", self.catch_up(self.sink(select=select)))
        self.assertEqual(self.table(), ["1|1", "1|2", "1|3"])

    @long_test
    def test_the_right_to_read_the_topic_is_enough(self):
        self.start(self.path("secured"), "--secret-file", self.path("secret"))
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")
        self.sql("CREATE TABLE r (order_id int PRIMARY KEY)")
        self.describe([{**ID, "name": "order_id"}], [{"name": "id", "column": "order_id"}])
        self.put(*(({"id": each}, {"order_id": each}) for each in (1, 2)), ({"id": 1}, None))
        Path(self.path("login")).write_bytes(self.ok("user", "create", "copier").out)
        self.ok("acl", "add", "copier", "read", "--topic", "r")
        for resource in ("topic", "group", "transactional-id"):
            self.ok("acl", "add", "copier", "all", f"--{resource}", "connect.copy*")
        self.env.update(PESSOA_SECRET_FILE="", PESSOA_CLIENT_SETTINGS=self.path("login"))
        self.fails(5, "lacks the right", "produce", "r", "--key-field", "id", stdin=b'{"id":1}')
        self.ok("connect", "check", self.config(self.sink()))
        self.assertNotIn("warning", self.catch_up(self.sink()))
        self.assertEqual(self.table(), ["2"])


class Creation(ResultWorld):
    def test_each_kind_gets_a_type_that_keeps_its_values_and_no_text_is_pasted(self):
        trap = "int); DROP TABLE t; --"
        cases = [({"type": "integer", "bits": 16}, 7, "smallint", "7"),
                 ({"type": "decimal", "precision": 4, "scale": 1}, "12345.670", "numeric", "12345.670"),
                 ({"type": "float", "bits": 32}, 0.1, "real", "0.1"),
                 ({"type": "text", "length": 3, "padded": True}, "a  ", "bpchar", "a  "),
                 ({"type": "bytes"}, "AQI=", "bytea", "\\x0102"),
                 ({"type": "bytes", "hex": True}, "\\x0102", "bytea", "\\x0102"),
                 ({"type": "date"}, "5874897-12-31", "date", "31.12.5874897"),
                 ({"type": "timestamp", "zone": False}, "infinity", "timestamp without time zone", "infinity"),
                 ({"type": "interval"}, "1 mon 02:00:00", "interval", "1 mon 02:00:00"),
                 ({"type": "json"}, {"b": 1, "a": 1e30}, "json", '{"b": 1, "a": 1e+30}'),
                 ({"type": "json"}, "PT", "json", '"PT"'),
                 ({"type": "list", "elements": {"type": "integer"}}, [1, None], "bigint[]", "{1,NULL}"),
                 ({"type": "list", "elements": {"type": "list"}}, [[1], []], "json", "[[1], []]"),
                 ({"type": "other", "type_name": "inet"}, "10.0.0.1/8", "inet", "10.0.0.1/8"),
                 ({"type": "other", "type_name": "character varying(3)[]"}, "{a,b}", "text[]", "{a,b}"),
                 ({"type": "other", "type_name": trap}, "x", "text", "x"),
                 ({"type": "enum", "labels": ["x" * 64]}, "x" * 64, "text", "x" * 64)]
        names = [f'{number}" {trap}' for number in range(len(cases))]
        self.describe([{"name": name, **case[0]} for name, case in zip(names, cases)], None, policy="delete")
        self.put(*[(None, {name: case[1] for name, case in zip(names, cases)})] * 2)
        self.catch_up(self.sink(create=True))
        self.assertEqual(self.sql(TYPES), [f"{name} {case[2]}" for name, case in zip(names, cases)])
        self.assertEqual(self.table(), ["|".join(case[3] for case in cases)] * 2)
        self.assertEqual(self.sql("SELECT count(*) FROM t"), ["0"])

    def test_a_running_sink_waits_for_the_description_and_follows_its_changes(self):
        self.ok("topic", "create", "r", "-c", "cleanup.policy=compact")
        self.worker(self.config(self.sink(create=True)))
        self.until(lambda: "has no description" in str(self.tasks("copy")), "the status has the reason")
        self.describe([ID, {**TOTAL, "type": "integer"}, LAND], BY_ID)
        self.put(*(({"id": each}, {"id": each, "total": 1, "land": "PT"}) for each in (1, 2)))
        self.await_table(["1|1|PT", "2|1|PT"])
        self.sql("ALTER TABLE r ADD note text; UPDATE r SET note = 'mine'")
        self.describe([ID, TOTAL, {"name": "paid", "type": "boolean"}], BY_ID)
        self.put(({"id": 1}, {"id": 1, "total": 1.5, "paid": True}), ({"id": 2}, {"id": 2}))
        self.await_table(["1|1.5||mine|t", "2|||mine|"])

    def test_an_enum_keeps_its_order_while_it_changes(self):
        def put_and_sort(*labels):
            self.put(*(({"priority": each}, {"priority": each}) for each in labels))
            self.catch_up(self.sink(create=True))
            return self.sql("SELECT priority FROM r ORDER BY 1")

        key = [{"name": "priority", "column": "priority"}]
        self.describe([enum("low", "it's high")], key)
        self.put(({"priority": "gone"}, None))
        self.assertEqual(put_and_sort("it's high", "former", "low"), ["low", "it's high", "former"])
        self.describe([enum("none", "low", "fair", "medium", "it's high")], key)
        self.assertEqual(put_and_sort("medium", "fair", "none"), ["none", "low", "fair", "medium", "it's high", "former"])
        self.describe([enum("medium", "low")], key)
        self.assertEqual(put_and_sort("low")[:2], ["medium", "low"])

    def test_a_field_of_an_earlier_statement_gets_a_column_that_later_records_clear(self):
        self.describe([ID, TOTAL], BY_ID)
        self.put(({"id": 1}, {"id": 1, "sum": 5}), ({"id": 2}, {"id": 2, "sum": 6}))
        self.assertIn('ADD COLUMN IF NOT EXISTS "sum" json', self.catch_up(self.sink(create=True)))
        self.put(({"id": 1}, {"id": 1, "total": 5}))
        self.catch_up(self.sink(create=True))
        self.assertEqual(self.table(), ["1|5|", "2||6"])

    def test_a_type_that_becomes_known_replaces_json(self):
        unknown = [{"name": each, "type": "json"} for each in ("land", "total")]
        self.describe(unknown, BY_LAND)
        self.catch_up(self.sink(create=True))
        self.describe([LAND, unknown[1]], BY_LAND)
        self.put(({"land": "PT"}, {"land": "PT", "total": "1.50"}))
        self.catch_up(self.sink(create=True))
        self.assertEqual(self.table(), ['PT|"1.50"'])
        self.describe([LAND, TOTAL], BY_LAND)
        self.follow_advice(self.catch_up(self.sink(create=True)))
        self.assertNotIn("warning", self.catch_up(self.sink(create=True)))
        self.assertEqual((self.sql(TYPES), self.table()), (["land text", "total numeric"], ["PT|1.50"]))

    @long_test
    def test_a_key_that_becomes_text_is_written_again(self):
        key, noon = [{"name": "at", "column": "at"}], {"at": "2026-01-05T12:00:00Z"}
        self.describe([{"name": "at", "type": "timestamp"}, TOTAL], key)
        self.put((noon, {**noon, "total": 1}))
        self.catch_up(self.sink(create=True))
        self.describe([{"name": "at", "type": "text"}, TOTAL], key)
        self.put((noon, {**noon, "total": 2}))
        self.follow_advice(self.check_finds(self.sink(create=True), "does not fit topic r any more").err.decode())
        self.catch_up(self.sink(create=True))
        self.assertEqual(self.table(), ["2026-01-05T12:00:00Z|2"])

    @long_test
    def test_a_view_that_prevents_a_wider_type_is_named(self):
        self.sql("CREATE TABLE r (id int PRIMARY KEY); CREATE VIEW report AS TABLE r")
        self.describe([ID], BY_ID)
        self.put(({"id": 2**40}, {"id": 2**40}))
        self.check_finds(self.sink(create=True), r"(?s)while a view or a rule uses it: report.*drop that view")
        self.sql("DROP VIEW report")
        self.catch_up(self.sink(create=True))
        self.assertEqual(self.table(), [str(2**40)])

    @long_test
    def test_a_field_with_the_name_of_a_system_column_is_a_bad_record(self):
        self.describe([ID], BY_ID)
        self.put(({"id": 1}, {"id": 1, "xmax": 5}), ({"id": 2}, {"id": 2}))
        self.catch_up(self.sink(create=True, on_bad_record="skip"))
        self.assertEqual(self.table(), ["2"])

    @long_test
    def test_a_running_sink_waits_while_the_description_is_removed(self):
        self.describe([ID], BY_ID)
        self.put(({"id": 1}, {"id": 1}))
        self.worker(self.config(self.sink(create=True)))
        self.await_table(["1"])
        self.ok("topic", "columns", "r", "--remove")
        self.put(({"id": 2}, {"id": 2}), ({"id": 1}, None))
        self.until(lambda: "has no description" in str(self.tasks("copy")), "the status has the reason")
        self.describe([ID], BY_ID)
        self.await_table(["2"])

    @long_test
    def test_another_description_loses_no_stored_value(self):
        self.describe([ID, TOTAL, {"name": "day", "type": "date"}], BY_ID)
        self.put(({"id": 1}, {"id": 1, "total": 1.5, "day": "2026-01-05"}))
        self.catch_up(self.sink(create=True))
        self.describe([ID, {**TOTAL, "type": "integer"}, {"name": "day", "type": "integer"}], BY_ID)
        self.put(({"id": 2}, {"id": 2, "total": 2, "day": 5}))
        self.catch_up(self.sink(create=True))
        self.assertEqual(self.table(), ["1|1.5|2026-01-05", "2|2|5"])

    @long_test
    def test_it_blocks_without_a_description_a_key_or_a_possible_name(self):
        self.assertRegex(self.run_command("connect", "check", self.config(self.sink(create=True))).out.decode(), "topic r does not exist")
        self.ok("topic", "create", "r", "-c", "cleanup.policy=compact")
        self.check_finds(self.sink(create=True), "topic r has no description")
        for name in ("x" * 64, "xmax"):
            self.describe([{**ID, "name": name}], [])
            self.check_finds(self.sink(create=True), "no column of PostgreSQL can have the name")
        self.describe([ID, TOTAL], None)
        self.put(*(({"id": 1}, {"id": 1, "total": total}) for total in (1, 2)))
        self.follow_advice(self.check_finds(self.sink(create=True), "is a table whose key has no description").err.decode())
        self.check_finds(self.sink(create=True), "give the table a primary key")
        self.sql("ALTER TABLE r ADD PRIMARY KEY (id)")
        self.catch_up(self.sink(create=True))
        self.assertEqual(self.table(), ["1|2"])

    @long_test
    def test_it_refuses_to_round_and_to_create_a_dropped_table_again(self):
        self.sql("CREATE TABLE r (id int PRIMARY KEY, total numeric(4, 1))")
        self.describe([ID, TOTAL], BY_ID)
        self.put(({"id": 1}, {"id": 1, "total": 1.5}), ({"id": 2}, {"id": 2, "total": 1.25}))
        self.is_blocked(self.sink(create=True), "would store '1.25' as '1.3'")
        self.sql("DROP TABLE r")
        self.check_finds(self.sink(create=True), "although the sink has written records")

    @long_test
    def test_without_create_a_missing_table_draws_its_statement(self):
        self.describe([LAND, enum("low")], BY_LAND)
        self.put(*(({"land": None}, {"land": None, "priority": each}) for each in ("low", "new")))
        self.follow_advice(self.check_finds(self.sink(), "there is no table .*, and create is not set").err.decode())
        self.catch_up(self.sink())
        self.assertEqual(self.table(), ["|new"])

    @long_test
    def test_a_history_of_a_table_is_appended(self):
        self.describe([ID, TOTAL], BY_ID)
        self.put(*(({"id": 1}, {"id": 1, "total": total}) for total in (1, 2)), ({"id": 1}, None))
        self.assertNotIn("warning", self.catch_up(self.sink(create=True, select="*, NULL AS _key FROM changes(r)")))
        self.assertEqual(self.table(), ["1|1", "1|2"])

    @long_test
    def test_a_sink_that_decodes_takes_columns_and_defaults_from_the_schema(self):
        def register(*fields):
            schema = {"type": "record", "name": "r", "fields": [{"name": "order_id", "type": "int"}, *fields]}
            self.ok("schema", "add", "r-value", "-", "--type", "avro", stdin=json.dumps(schema).encode())

        def write(number, **more):
            line = json.dumps({"id": number}) + "\t" + json.dumps({"order_id": number, **more})
            self.ok("produce", "r", "--encode", "-f", "%k\t%v\n", stdin=f"{line}\n".encode())

        self.describe([{**ID, "name": "order_id"}], [{"name": "id", "column": "order_id"}])
        register()
        write(1)
        write(2)
        land = {"name": "land", "type": "string", "default": "PT"}
        register(land)
        self.put(({"id": 2}, None))
        self.worker(self.config(self.sink(create=True, decode=True)))
        self.await_table(["1|PT"])
        register(land, {"name": "n", "type": "long", "default": 0})
        write(3, land="SE", n=4)
        self.await_table(["1|PT|", "3|SE|4"])
        self.assertEqual(self.sql(TYPES), ["order_id integer", "land text", "n bigint"])


class Queries(ResultWorld):
    def start_query(self, topic, select):
        return self.spawn([BINARY, "sql", f"INSERT INTO {topic} {select}"])

    def start_orders(self):
        self.sql("CREATE TABLE orders (id int PRIMARY KEY, land text, amount numeric, at timestamptz); "
                 "ALTER TABLE orders REPLICA IDENTITY FULL; "
                 "INSERT INTO orders VALUES (1, 'PT', 10, '2026-01-05 10:00Z'), (2, NULL, 20.5, '2026-01-05 11:00Z'), "
                 "(3, 'se', 30, '2026-01-05 12:00Z')")
        self.catch_up(self.source(tables=["orders"]))

    def await_equal(self, table, columns, select):
        wanted = sorted(self.sql(select))
        self.until(lambda: self.sql(f"SELECT to_regclass('{table}')") == [table]
                   and sorted(self.sql(f"SELECT {columns} FROM {table}")) == wanted, f"{table} has {wanted}")

    def follow_status(self, words):
        """Runs the statements of the remedy that has these words."""
        told = []

        def is_told():
            told.extend(text for task in self.tasks("copy") for text in map(str, task.values()) if words in text)
            return told

        self.until(is_told, "the sink blocks")
        self.sql(re.search(r"TRUNCATE [^'\\]*", told[0])[0])

    def test_ordinary_results_fit_the_tables_that_the_sink_creates(self):
        same = {"renamed": "SELECT id AS order_id, amount FROM {}", "total": "SELECT sum(amount) AS total FROM {}",
                "lands": "SELECT land, count(*) AS n FROM {} GROUP BY land"}
        queries = {name: (each.format("shop.orders"), each.format("orders")) for name, each in same.items()}
        queries["hours"] = ("SELECT window_end, count(*) AS n FROM shop.orders GROUP BY tumble(at, '1 hour')",
                            "SELECT date_trunc('hour', at) + '1 hour', count(*) FROM orders GROUP BY 1")
        self.start_orders()
        for name, (ours, _) in queries.items():
            self.start_query(name, ours)
        self.worker(self.config({**self.source(tables=["orders"]), **self.sink(topics=list(queries), table="{topic}", create=True)}))
        for change in ("", "UPDATE orders SET land = NULL, amount = 1 WHERE id = 1; DELETE FROM orders WHERE id = 3",
                       "UPDATE orders SET land = 'NO'"):
            self.sql(change)
            for name, (_, theirs) in queries.items():
                self.await_equal(name, "*", theirs)

    @long_test
    def test_a_query_that_starts_over_with_another_key_leaves_no_former_row(self):
        self.start_orders()
        self.worker(self.config(self.sink(create=True)))
        query = None
        for key in ("land", "upper(land) AS land", "id"):
            select = f"SELECT {key}, sum(amount) AS total FROM {{}} GROUP BY 1"
            if query:
                query.stop()
                self.ok("streams", "reset", "sql-r", "--yes")
                self.ok("topic", "delete", "r", "--yes")
            query = self.start_query("r", select.format("shop.orders"))
            if key != "land":
                self.follow_status("DROP CONSTRAINT" if key == "id" else "TRUNCATE")
            self.await_equal("r", key.split()[-1] + ", total", select.format("orders"))

    @long_test
    def test_a_changed_where_reaches_the_rows_that_the_table_has(self):
        self.start_orders()
        self.worker(self.config(self.sink(create=True)))
        for land in ("PT", "se"):
            select = f"SELECT id AS order_id, land FROM {{}} WHERE land = '{land}'"
            query = self.start_query("r", select.format("shop.orders"))
            self.await_equal("r", "*", select.format("orders"))
            query.stop()

    @long_test
    def test_an_added_aggregate_leaves_no_group_that_has_vanished_meanwhile(self):
        self.start_orders()
        self.worker(self.config(self.sink(create=True)))
        select = "SELECT land, count(*) AS n FROM {} GROUP BY land"
        query = self.start_query("r", select.format("shop.orders"))
        self.await_equal("r", "*", select.format("orders"))
        query.stop()
        self.ok("streams", "reset", "sql-r", "--yes")
        self.assertIn(b"copy", self.ok("topic", "delete", "r", "--yes").err)
        self.sql("DELETE FROM orders WHERE land = 'PT'")
        self.await_free_slot()
        self.catch_up(self.source(tables=["orders"]))
        select = select.replace(" FROM", ", sum(amount) AS total FROM")
        self.start_query("r", select.format("shop.orders"))
        self.follow_status("TRUNCATE")
        self.await_equal("r", "*", select.format("orders"))

    @long_test
    def test_a_query_that_starts_before_its_source_gets_typed_columns(self):
        self.ok("topic", "create", "shop.orders", "-c", "cleanup.policy=compact")
        select = "SELECT land, max(amount) AS largest FROM {} GROUP BY land"
        self.start_query("r", select.format("shop.orders"))
        self.worker(self.config(self.sink(create=True)))
        self.await_table([])
        self.start_orders()
        self.await_equal("r", "*", select.format("orders"))
        self.assertEqual(self.sql(TYPES), ["land text", "largest numeric"])


if __name__ == "__main__":
    unittest.main()
