"""Connectors that decode and encode."""
import base64
import json
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from connect_world import ConnectWorld, toml_text
from framed_records import ORDER, OtherRegistry, avro, binary, bytes_of
from registry_world import RegistryWorld, avro_record, framed
from s3_stand_in import S3StandIn
from secured_world import SecuredWorld
from tier import long_test

LARGE = 2**63 - 1


class FileWorld(ConnectWorld, RegistryWorld):
    def sink(self, **more):
        return {"sink.out": {"type": "file", "topics": ["orders"], "directory": self.path("out"), "object_age": "10ms", "decode": True,
                             **more}}

    def source(self, lines, **more):
        Path(self.path("in.jsonl")).write_text("".join(json.dumps(line) + "\n" for line in lines))
        return {"source.in": {"type": "file", "paths": [self.path("in.jsonl")], "topic": "orders", "encode": True, **more}}

    def written(self):
        lines = [json.loads(line) for file in sorted(Path(self.path("out")).rglob("*.jsonl")) for line in file.read_text().splitlines()]
        return [(line["key"], line["value"]) for line in lines]

    def stored(self, topic="orders"):
        return [(bytes_of(record["key"]), bytes_of(record["value"])) for record in self.records(topic)]

    def checked(self, sections, status):
        ended = self.run_command("connect", "check", self.config(sections))
        self.assertEqual(ended.status, status, ended)
        return ended.out.decode()


class Sinks(FileWorld):
    def test_select_sees_json_and_a_dead_letter_has_the_original_bytes(self):
        order, name = self.add_schema("orders-value", ORDER), self.add_schema("orders-key", '"string"')
        bad = [(None, binary(999, 1, "unknown")), (None, binary(order, 1)), (binary(999, "a"), binary(order, 1, "pen"))]
        self.put_records("orders", (binary(name, "a"), binary(order, LARGE, "tea")), (binary(name, "b"), binary(order, 2, "ink")), *bad,
                         ("plain", '{"item":"tea"}'), (binary(name, "a"), None))
        self.is_blocked(self.sink(select="* WHERE item = 'tea'"), "offset 2: its value cannot be decoded: schema id 999")
        said = self.catch_up(self.sink(select="* WHERE item = 'tea'", on_bad_record="dead-letter"))
        self.assertIn("3 bad", said)
        self.assertEqual(self.written(), [("a", f'{{"id":{LARGE},"item":"tea"}}'), ("plain", '{"item":"tea"}'), ("a", None)])
        self.assertEqual(self.stored("connect.out.dead"), [(bytes_of(key), bytes_of(value)) for key, value in bad])

    def test_select_has_the_enums_and_defaults_of_the_newest_schema(self):
        def add(*symbols, **more):
            return self.add_schema("orders-value",
                                   avro_record("Order", id="long", p={"type": "enum", "name": "P", "symbols": symbols}, **more))

        first = add("low", "medium", "high")
        second = add("low", "medium", "high", currency=("string", "EUR"))
        self.put_records("orders", (None, binary(first, 1, 0)), (None, binary(first, 2, 2)), (None, binary(second, 3, 2, "USD")))
        self.worker(self.config(self.sink(select="id WHERE p >= 'medium' AND currency = 'EUR'")))
        self.until(lambda: self.written() == [(None, '{"id":2}')], "the order with high is written")
        third = add("low", "medium", "high", "burning", currency=("string", "EUR"))
        self.put_records("orders", (None, binary(third, 4, 3, "EUR")))
        self.until(lambda: self.written()[1:] == [(None, '{"id":4}')], "the order with the added symbol is written")

    def test_binary_data_with_its_schema_id_in_a_header_is_bad(self):
        headers = [{"key": "__value_schema_id", "value": "\1" + "g" * 16}]
        self.put_records("orders", {"value": '{"item":"tea"}', "headers": headers}, {"value": "\2\6tea", "headers": headers})
        self.is_blocked(self.sink(), "offset 1: its value cannot be decoded.*__value_schema_id")

    def test_a_part_with_new_bytes_loses_its_id_header(self):
        order, name = self.add_schema("orders-value", ORDER), self.add_schema("orders-key", '"string"')
        headers = [{"key": "__key_schema_id", "value": binary(name)}, {"key": "__value_schema_id", "value": binary(order)}]
        self.put_records("orders", {"key": "\2a", "value": "\2\6tea", "headers": headers})
        for number, (settings, kept) in enumerate((({}, []), ({"decode": "values"}, ["__key_schema_id"]),
                                                   ({"decode": False, "select": "*, 'b' AS _key"}, ["__value_schema_id"]))):
            directory = Path(self.path(f"out{number}"))
            self.catch_up({f"sink.out{number}": self.sink(**settings, directory=str(directory))["sink.out"]})
            [file] = directory.rglob("*.jsonl")
            self.assertEqual([each["key"] for each in json.loads(file.read_text())["headers"]], kept)

    def test_values_alone_are_decoded_and_records_that_outgrow_the_memory_are_written_in_parts(self):
        wide = self.add_schema("orders-value", avro_record("Wide", **{"n" * 100_000: "long"}))
        self.put_records("orders", *((binary(999, n), binary(wide, n)) for n in range(30)))
        config = Path(self.config(self.sink(decode="values", object_age="60s")))
        config.write_text('memory = "1MiB"\n' + config.read_text())
        self.ok("connect", "run", str(config), "-e")
        self.assertEqual([(bytes_of(key), *json.loads(value).values()) for key, value in self.written()],
                         [(framed(999, avro(n)), n) for n in range(30)])
        self.assertLess(max(file.stat().st_size for file in Path(self.path("out")).rglob("*.jsonl")), 1 << 20)

    def test_an_outage_or_a_denial_of_another_registry_skips_nothing(self):
        other = OtherRegistry(self.addCleanup)
        login = "Basic " + base64.b64encode(b"ana:second").decode()
        password = Path(self.path("password"))
        password.write_text("first")
        sections = self.sink(on_bad_record="skip", registry={"url": other.url, "user": "ana", "password": {"file": str(password)}})
        self.put_records("orders", (None, binary(70, 1, "tea")), (None, binary(71, 2, "ink")), (None, binary(70, 3, "pen")))
        other.fault = lambda request: (503, "")
        self.assertIn("the schemas cannot be read", self.checked(sections, 1))
        worker = self.worker(self.config(sections))
        self.await_state("out", "retrying")
        other.fault = lambda request: request.headers["Authorization"] != login and (401, "")
        self.await_state("out", "blocked")
        self.assertEqual(self.written(), [])
        password.write_text("second")
        self.until(lambda: len(self.written()) == 2, "two records")
        self.assertEqual([json.loads(value)["id"] for _, value in self.written()], [1, 3])
        self.assertEqual(worker.stop(), 0)
        self.assertIn("1 bad", worker.log())
        self.assertNotRegex(worker.log(), "first|second")

    def test_mistakes_in_the_settings_are_named(self):
        for sections, pattern in [
                (self.sink(decode="yes"), 'decode must be true, "keys" or "values"'), (self.sink(encode=True), "no setting 'encode'"),
                (self.sink(registry="http://127.0.0.1"), "registry must be a table"),
                (self.sink(registry={"url": "http://ana:secret@127.0.0.1"}), "registry.url has a user or a password"),
                (self.sink(registry={"url": "http://127.0.0.1", "user": "ana"}), "registry.password is missing"),
                (self.sink(decode=False, registry={"url": "http://127.0.0.1"}), "registry needs decode"),
                (self.source([], encode=1), "encode must be true, or the name of a subject"),
                (self.source([], encode=False, message="Order"), "message needs encode")]:
            self.fails(2, pattern, "connect", "check", self.config(sections))


class Sources(FileWorld):
    @long_test
    def test_a_json_schema_is_checked_wholly_or_refused(self):
        self.add_schema("orders-value", {"type": "object", "required": ["id"], "format": "order"}, extension="json")
        self.is_blocked(self.source([{}]), "cannot be encoded.*'id'")
        self.add_schema("loose", {"type": "string", "format": "iri"}, extension="json")
        self.is_blocked(self.source(["a"], encode="loose"), "cannot be validated")

    @long_test
    def test_a_part_with_new_bytes_loses_its_id_header(self):
        self.add_schema("orders-value", ORDER)
        headers = [{"key": name, "value": binary(7)} for name in ("__key_schema_id", "__value_schema_id")]
        self.put_records("orders", {"key": "a", "value": '{"id":1,"item":"tea"}', "headers": headers})
        bucket = S3StandIn(self.addCleanup).settings(self.path("secret"))
        self.catch_up({"sink.out": {**bucket, "prefix": "p", "topics": "orders"}})
        for copy, settings, kept in (("encoded", {"encode": "orders-value"}, "__key_schema_id"),
                                     ("keyed", {"select": "*, 'b' AS _key"}, "__value_schema_id")):
            self.catch_up({f"source.{copy}": {**bucket, "prefix": "p", "restore": True, "topic": copy, **settings}})
            self.assertEqual(list(self.records(copy)[0]["headers"]), [kept])

    def test_a_time_in_another_unit_needs_a_setting(self):
        self.add_schema("orders-value", avro_record("Order", at={"type": "long", "logicalType": "timestamp-millis"}))
        self.is_blocked(self.source([{"at": 1767607205}]), "looks like seconds.*literal_times = true")
        self.catch_up(self.source([{"at": 1767607205}], literal_times=True))
        self.assertEqual(self.stored(), [(None, framed(1, avro(1767607205)))])

    def test_a_guarded_topic_takes_encoded_lines_and_a_dead_letter_has_the_line(self):
        lines = [{"id": LARGE, "item": "tea"}, {"id": 2, "colour": "red", "item": "ink"}, {"id": -3, "item": "pen"}]
        self.check_finds(self.source(lines), "there is no subject 'orders-value'")
        self.add_schema("orders-value", avro_record("Order", id="long", item="string", gone="int"))
        order, name = self.add_schema("orders-value", ORDER), self.add_schema("names", '"string"')
        self.check_finds(self.source(lines, message="Order"), "change the setting message")
        self.ok("topic", "create", "orders")
        self.ok("schema", "require", "orders")
        plain = self.source(lines, encode=False, on_bad_record="skip")
        self.assertIn("the connector does not encode", self.checked(plain, 0))
        self.is_blocked(plain, "schema")
        self.catch_up(self.source(lines, select="*, item AS _key", encode_keys="names", on_bad_record="dead-letter"))
        self.assertEqual(self.stored(), [(framed(name, avro(item)), framed(order, avro(number, item)))
                                         for number, item in ((LARGE, "tea"), (-3, "pen"))])
        [letter] = self.records("connect.in.dead")
        self.assertEqual(json.loads(letter["value"]), lines[1])
        self.assertRegex(letter["headers"]["pessoa.reason"], "its value cannot be encoded.*colour")

    def test_a_protobuf_message_is_chosen_and_another_registry_gives_its_own_ids(self):
        proto = self.add_schema("shop", 'syntax = "proto3"; message Other {} message Order { int64 id = 1; string item = 2; }',
                                extension="proto")
        self.catch_up(self.source([{"id": 5, "item": "tea"}], encode="shop", message="Order"))
        self.ok("connect", "reset", self.config(self.source([{"id": 5, "item": "tea"}])), "in", "--yes")
        self.catch_up(self.source([{"id": 5, "item": "tea"}], registry={"url": OtherRegistry(self.addCleanup).url}))
        self.assertEqual(self.stored(), [(None, framed(proto, b"\2\2\x08\5\x12\3tea")), (None, framed(70, avro(5, "tea")))])

    def test_an_archive_is_restored_as_it_was_or_through_json_and_without_its_guard(self):
        order, name = self.add_schema("orders-value", ORDER), self.add_schema("orders-key", '"string"')
        self.put_records("orders", (binary(name, "17"), binary(order, LARGE, "tea")), (binary(name, 'a "b"'), None))
        self.ok("schema", "require", "orders")
        bucket = S3StandIn(self.addCleanup).settings(self.path("secret"))
        for copy, decoding, encoding in [("raw", {}, {}),
                                         ("json", {"decode": True}, {"encode": "orders-value", "encode_keys": "orders-key"})]:
            self.catch_up({f"sink.to-{copy}": {**bucket, "prefix": copy, "topics": "orders", **decoding}})
            self.catch_up({f"source.from-{copy}": {**bucket, "prefix": copy, "restore": True, "topic": copy, **encoding}})
            self.assertEqual(self.stored(copy), self.stored())
            self.put_records(copy, ("no", "schema"))


class Secured(SecuredWorld, RegistryWorld):
    def test_a_sink_without_the_right_to_schemas_blocks_instead_of_skipping(self):
        self.node()
        line = json.dumps({"value": binary(self.add_schema("orders-value", ORDER), 1, "tea")})
        self.ok("produce", "orders", "--create", "-f", "json", stdin=line.encode())
        login = "--client-settings", self.user("ana")
        for resource in ["--topic", "orders"], ["--topic", "connect.out"], ["--group", "connect.out"]:
            self.ok("acl", "add", "ana", "all", *resource)
        config = self.save("out.toml", toml_text({"sink.out": {"type": "file", "topics": "orders", "directory": self.path("out"),
                                                               "decode": True, "on_bad_record": "skip"}}))
        self.assertIn(b"__pessoa_schemas", self.run_command("connect", "check", config, *login).out)
        self.fails(1, "the schemas cannot be read.*__pessoa_schemas", "connect", "run", config, "-e", *login)
        self.ok("acl", "add", "ana", "read", "--topic", "__pessoa_schemas")
        self.assertIn(b"1 records written", self.ok("connect", "run", config, "-e", *login).err)

    def test_a_writer_that_cannot_mark_its_topic_names_the_command_that_does(self):
        self.node()
        other = OtherRegistry(self.addCleanup)
        self.add_schema("names", '"string"')
        self.ok("topic", "create", "orders", "-p", "1")
        login = "--client-settings", self.user("ana")
        self.ok("acl", "add", "ana", "all", "--topic", "orders")
        self.ok("acl", "add", "ana", "read", "--topic", "__pessoa_schemas")
        produce = ("produce", "orders", "--encode", "--registry", other.url, *login)
        self.fails(1, "pessoa schema trust orders --off", *produce, stdin=b'{"id":1,"item":"tea"}')
        self.ok("schema", "trust", "orders", "--off")
        self.assertNotIn(b"warning", self.ok(*produce, stdin=b'{"id":1,"item":"tea"}').err)

    def test_a_restore_that_could_not_note_the_origin_notes_it_when_it_runs_again(self):
        self.node()
        self.add_schema("orders-value", ORDER)
        self.ok("produce", "orders", "--create", "--encode", stdin=b'{"id":1,"item":"tea"}')
        self.ok("backup", self.path("saved"), "--no-cut")
        for topic in "orders", "__pessoa_schemas":
            self.ok("topic", "delete", topic, "--yes")
        self.add_schema("orders-value", avro_record("Payment", cents="long", bank="string"))
        restore = ("restore", self.path("saved"), "--no-schemas", "--client-settings", self.user("ana"))
        for rule in ("all", "--cluster"), ("all", "--topic", "orders"), ("read", "--topic", "__pessoa_schemas"):
            self.ok("acl", "add", "ana", *rule)
        self.assertRegex(self.ok(*restore).err, b"run this again.*__pessoa_schemas")
        self.ok("acl", "add", "ana", "write", "--topic", "__pessoa_schemas")
        self.assertNotIn(b"run this again", self.ok(*restore).err)
        self.fails(1, "another schema store", "consume", "orders", "-e", "--decode")


class Postgres(CaptureWorld, RegistryWorld):
    has_small_ids = False

    COLUMNS = "id bytea PRIMARY KEY, n bigint, price numeric(30,4), at timestamptz, local timestamp, day date, note text"
    ROW = avro_record("Row", id="bytes", n="long", price={"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 4},
                      at={"type": "long", "logicalType": "timestamp-micros"},
                      local={"type": "long", "logicalType": "local-timestamp-micros"},
                      day={"type": "int", "logicalType": "date"}, note=["null", "string"])

    def test_types_and_deletions_pass_exactly_through_a_snapshot_and_the_log(self):
        row, key = self.add_schema("shop.wide-value", self.ROW), self.add_schema("shop.wide-key", avro_record("Key", id="bytes"))
        values = f"{LARGE}, -12345678901234567890123456.789, '2026-01-05 11:00:05.000001+01', '1969-12-31 23:59:59.5', '1970-01-03', NULL"
        self.sql(f"CREATE TABLE wide ({self.COLUMNS}); ALTER TABLE wide REPLICA IDENTITY FULL; "
                 f"INSERT INTO wide VALUES ('\\x00ff', {values}), ('\\x01', {values})")
        sections = {**self.source(tables=["wide"], encode=True, encode_keys=True),
                    **self.sink(topics=["shop.wide"], table="other", source="shop", create=True, decode=True)}
        self.catch_up(sections)
        self.sql(f"INSERT INTO wide VALUES ('', {values}); DELETE FROM wide WHERE id = '\\x01'")
        self.catch_up(sections)
        rest = LARGE, (-123456789012345678901234567890).to_bytes(13, "big", signed=True), 1767607205000001, -500000, 2, 0
        self.assertEqual([(bytes_of(each), bytes_of(value)) for _, each, value in self.changes("shop.wide")],
                         [(framed(key, avro(each)), framed(row, avro(each, *rest))) for each in (b"\0\xff", b"\1", b"")]
                         + [(framed(key, avro(b"\1")), None)])
        self.assertEqual((self.differences("wide", "other"), self.sql("SELECT count(*) FROM other")), ([], ["2"]))

    @long_test
    def test_a_numeric_key_is_deleted_although_the_schema_has_given_it_a_scale(self):
        self.add_schema("shop.priced-value", avro_record("Row", id={"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}))
        self.sql("CREATE TABLE priced (id numeric PRIMARY KEY); ALTER TABLE priced REPLICA IDENTITY FULL; "
                 "INSERT INTO priced VALUES (10), (2.5), (3)")
        sections = {**self.source(tables=["priced"], encode=True),
                    **self.sink(topics=["shop.priced"], table="other", source="shop", create=True, decode=True)}
        self.catch_up(sections)
        self.sql("DELETE FROM priced WHERE id <> 3")
        self.catch_up(sections)
        self.assertEqual(self.sql("SELECT id::text FROM other"), ["3"])

    def test_a_sink_deletes_by_a_plain_key_and_never_stores_base64_as_bytes(self):
        row = self.add_schema("rows", avro_record("Row", id="string", parts={"type": "array", "items": "bytes"}))
        name = self.add_schema("names", '"string"')
        self.sql("CREATE TABLE named (id text PRIMARY KEY, parts bytea[])")
        self.put_records("shop.t", *((binary(name, each), binary(row, each, 2, b"\xff\0", b"", 0)) for each in ("a", "b")),
                         (binary(name, "a"), None), ("c", r'{"id":"c","parts":["\\x07"]}'), ("d", '{"id":"d","parts":["no base64"]}'))
        self.is_blocked(self.sink(table="named"), "offset 0: its value has a schema id; set decode = true")
        self.is_blocked(self.sink(table="named", decode=True), "offset 4: .* column 'parts' is not base64")
        self.assertEqual(self.sql("SELECT concat(id, ' ', encode(parts[1], 'hex'), ' ', length(parts[2])) FROM named ORDER BY id"),
                         ["b ff00 0", "c 07 "])

    def test_a_sweep_compares_encoded_keys_and_they_keep_their_schema(self):
        self.add_schema("shop.t-value", avro_record("Row", id="int", v="int"))
        key = self.add_schema("shop.t-key", avro_record("Key", id="int"))
        source = self.source(encode=True, encode_keys=True, truncate="skip", on_bad_record="skip")
        self.sql("INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)")
        self.catch_up(source)
        self.sql("TRUNCATE t; INSERT INTO t VALUES (1, 1), (3, NULL)")  # the schema refuses the row 3, which still exists
        self.request_snapshot(source)
        self.catch_up({**source, **self.sink(decode=True)})
        self.assertEqual([bytes_of(each) for _, each, value in self.changes() if value is None], [framed(key, avro(2))])
        self.assertEqual(self.sql("SELECT id FROM copy ORDER BY id"), ["1", "3"])
        self.check_finds(self.source(encode=True), f"have the schema id {key}, and would now get no schema")
        newer = self.add_schema("shop.t-key", avro_record("Key", id="long"))
        self.check_finds(source, f"have the schema id {key}, and would now get the schema id {newer}")
        self.ok("topic", "delete", "shop.t", "--yes")
        for _ in range(2):
            self.catch_up(source)
        self.assertEqual([bytes_of(each) for _, each, _ in self.changes()], [framed(newer, avro(1))])


if __name__ == "__main__":
    unittest.main(verbosity=2)
