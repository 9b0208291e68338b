"""consume --decode, produce --encode and queue work --decode."""
import subprocess
import unittest

from records_world import ORDER, RecordsWorld, Running, avro_string, json_lines, order, parse_lines
from registry_world import STORE, avro_record, framed
from secured_world import SecuredWorld
from tier import long_test
from world import BINARY


class Records(RecordsWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.create("orders")
        self.value = self.add_schema("orders-value", ORDER)
        self.key = self.add_schema("orders-key", '"string"')

    def record(self, key, number):
        return framed(self.key, avro_string(key)), framed(self.value, order(number))

    def consume(self, *flags):
        return self.ok("consume", "--decode", "orders", "-e", *flags).out.decode()


class Consume(Records):
    @long_test
    def test_an_empty_cell_does_not_change_how_later_cells_are_read(self):
        self.ok("schema", "trust", "orders")
        answer = {"type": "enum", "name": "Answer", "symbols": ["TRUE", "FALSE"]}
        self.add_schema("orders-answers", avro_record("Row", n="int", e=["null", answer]))
        self.ok("produce", "orders", "-f", "csv", "--encode=orders-answers", stdin=b"n,e\n1,TRUE\n2,\n3,TRUE\n")
        self.assertEqual(self.consume().split(), ['{"n":1,"e":"TRUE"}', '{"n":2,"e":null}', '{"n":3,"e":"TRUE"}'])

    @long_test
    def test_a_key_gets_the_type_of_its_json_schema(self):
        for kind, printed in (("string", '"123"'), ("integer", "123")):
            self.create(kind)
            self.add_schema(f"{kind}-key", {"type": kind}, "--type", "json")
            self.ok("produce", kind, "-f", r"%k\t%v\n", "--encode-keys", stdin=b"123\tx\n")
            self.ok("produce", kind, "-f", "csv", "--key-field", "id", "--encode-keys", stdin=b"id,a\n123,1\n")
            self.assertEqual(self.ok("consume", kind, "-e", "--decode", "-f", r"%k\n").out.decode().split(), [printed] * 2)

    def test_a_table_of_values_that_are_not_decoded_names_the_flag(self):
        self.write("orders", self.record("a", 1), self.record("b", 2))
        self.assertEqual(self.ok("consume", "orders", "-e", "-f", "csv").err.count(b"--decode prints it as JSON"), 1)
        self.assertEqual(self.ok("consume", "orders", "-e", "-f", "csv", "--decode").err, b"")

    def test_every_format_prints_the_json(self):
        self.write("orders", self.record("a", 2**63 - 1), (b"plain", b'{"id":2,"shop":"Faro"}'), (self.record("a", 0)[0], None))
        first, second = '{"id":9223372036854775807,"shop":"Porto"}', '{"id":2,"shop":"Faro"}'
        self.assertEqual(self.consume("-f", r"%k %v\n", "-Z", "NULL"), f'"a" {first}\nplain {second}\n"a" NULL\n')
        self.assertEqual(self.consume("-f", "jsonl"), f"{first}\n{second}\n")
        self.assertEqual(self.consume("-f", "csv"), "id,shop\n9223372036854775807,Porto\n2,Faro\n")
        self.assertEqual(self.consume("-f", "csv", "-g", "table"), "id,shop\n9223372036854775807,Porto\n2,Faro\n")
        self.assertEqual(self.consume("-f", "csv", "--columns", "%k,shop", "-n", "1"), "key,shop\na,Porto\n")
        self.assertEqual([(each["key"], each["value"]) for each in parse_lines(self.consume("-f", "json"))],
                         [("a", {"id": 2**63 - 1, "shop": "Porto"}), ("plain", second), ("a", None)])
        self.assertEqual(parse_lines(self.consume("--embed-json"))[1]["value"], {"id": 2, "shop": "Faro"})

    def test_only_the_chosen_parts_are_decoded(self):
        key, value = self.record("a", 1)
        self.write("orders", (key, value))
        for flags, expected in (([], key + value), (["--decode=keys"], b'"a"' + value),
                                (["--decode=values"], key + b'{"id":1,"shop":"Porto"}')):
            self.assertEqual(self.ok("consume", "orders", "-e", "-f", "%k%v", *flags).out, expected)
        self.fails(2, "neither keys nor values", "consume", "orders", "--decode=all")
        self.fails(1, "give --decode", "consume", "orders", "-e", "-f", "jsonl")

    def test_latest_decodes_only_what_it_prints(self):
        self.write("orders", (self.record("a", 0)[0], framed(99, b"")), self.record("b", 2), self.record("a", 3))
        self.assertEqual(self.consume("--latest"), '"b"\t{"id":2,"shop":"Porto"}\n"a"\t{"id":3,"shop":"Porto"}\n')
        self.assertEqual(self.consume("--latest", "-f", "csv"), "id,shop\n2,Porto\n3,Porto\n")

    def test_a_bad_record_stops_it_and_is_not_committed(self):
        self.write("orders", self.record("a", 1), framed(99, b""), framed(self.value, b"\2\x7f"), (framed(77, b"abc"), b"plain"))
        first = b'{"id":1,"shop":"Porto"}\n'
        reason = r"topic orders, partition 0, offset 1: in its value, schema id 99[\s\S]*-p 0 -o 2"
        for flags, printed in (([], first), (["-g", "readers"], first), (["-g", "readers"], b"")):
            self.assertEqual(self.fails(1, reason, "consume", "orders", "--decode", *flags).out, printed)
        self.fails(1, "offset 2: in its value, the data does not fit schema 1: shop", "consume", "orders", "--decode", "-o", "2")
        self.fails(1, "offset 3: in its key.*--decode=values", "consume", "orders", "--decode", "-o", "3")
        self.assertEqual(self.ok("consume", "orders", "--decode=values", "-o", "3", "-e").out, b"plain\n")

    def test_a_follower_finds_new_schemas_also_in_a_new_store(self):
        self.ok("schema", "trust", "orders")
        reader = Running(self, "consume", "orders", "--decode")
        self.write("orders", framed(self.add_schema("other-value", '"long"'), b"\x0e"))
        reader.until(lambda: reader.out == b"7\n")
        self.ok("topic", "delete", STORE, "--yes")
        for subject, schema in (("a", '"null"'), ("b", '"float"')):
            self.add_schema(subject, schema)
        self.assertEqual(self.add_schema("c", '"boolean"'), 3)
        Running(self, "produce", "orders", "--rate", "5", self.save("records", (framed(3, b"\1") + b"\n") * 300))
        reader.until(lambda: reader.out.endswith(b"true\n"))
        self.assertEqual(reader.stop(), 0)

    def test_the_command_starts_without_libcurl(self):
        self.assertNotIn("curl", subprocess.run(["ldd", BINARY], capture_output=True, text=True, check=True).stdout)


class Produce(Records):
    def test_every_format_gives_the_same_bytes(self):
        value = b'{"shop":"Porto","id":7}'
        inputs = [(["-k", "Porto"], value + b"\n\n"), (["-f", r"%k\t%v\n"], b'"Porto"\t' + value), (["--key-field", "shop"], value),
                  (["-f", "json"], b'{"key":"Porto","value":' + value + b"}"),
                  (["-f", "json"], json_lines([{"key": "Porto", "value": value.decode()}])),
                  (["-f", "csv", "--key-field", "shop"], b"id,shop\n7,Porto\n")]
        for flags, text in inputs:
            self.ok("produce", "--encode", "orders", "--encode-keys", *flags, stdin=text)
        self.assertEqual(self.stored("orders"), [self.record("Porto", 7)] * len(inputs))

    @long_test
    def test_the_string_null_is_kept_in_a_key_field_and_refused_elsewhere(self):
        optional = self.add_schema("orders-optional", ["null", "string"])
        produce = "produce", "orders", "--encode-keys=orders-optional"
        self.ok(*produce, "-f", "csv", "--key-field", "name", stdin=b"name,n\nnull,1\n")
        self.ok(*produce, "--key-field", "name", stdin=b'{"name":"null"}')
        with self.subTest("key field"):
            self.assertEqual([key for key, _ in self.stored("orders")], [framed(optional, b"\x02" + avro_string("null"))] * 2)
        record = b'{"key":"null","value":"null"}\n'
        for flag in "--encode-keys", "--encode":
            self.fails(1, "allows both", "produce", "orders", f"{flag}=orders-optional", "-f", "json", stdin=record)
        self.ok("produce", "orders", "--encode-keys", "-f", "json", stdin=record)

    def test_decoded_json_records_are_encoded_to_the_same_bytes(self):
        cases = {"avsc": ['"a"', '"12"', r'"\"a\""', '"{}"', '""', "12", "null", '{"base64":"AA=="}'],
                 "json": ['"12"', "12", '"true"', "[1]", "null", '{"base64":"AA=="}']}
        schemas = {"avsc": ["null", "long", "string", avro_record("Wrapped", base64="string")], "json": {"title": "any"}}
        for kind, values in cases.items():
            self.create(f"{kind}1", f"{kind}2")
            self.add_schema(kind, schemas[kind], extension=kind)
            flags = [f"--encode={kind}", f"--encode-keys={kind}"]
            self.ok("produce", f"{kind}1", *flags, "-f", r"%k\t%v\n", "-Z", "-",
                    stdin="".join(f"{each}\t{each}\n" for each in [*values, "-"]).encode())
            self.ok("schema", "trust", f"{kind}1")
            self.ok("produce", f"{kind}2", *flags, "-f", "json", stdin=self.ok("consume", f"{kind}1", "--decode", "-e", "-f", "json").out)
            self.assertEqual(self.stored(f"{kind}2"), self.stored(f"{kind}1"))
            self.assertEqual(self.stored(f"{kind}2")[-1], (None, None))

    def test_the_schema_types_the_cells_of_a_table(self):
        self.ok("schema", "trust", "orders")
        self.add_schema("avro", avro_record("Row", zip="string", count="int", paid="boolean", weight=["null", "double"],
                                            tags={"type": "array", "items": "int"}))
        self.add_schema("proto", 'syntax = "proto3"; message Other {} message Row { string zip = 1; int32 count = 2; bool paid = 3; '
                                 'optional double weight = 4; repeated int32 tags = 5; }', extension="proto")
        table = b'zip,count,paid,weight,tags\n1000,7,true,,[]\n,-1,FALSE,1.5,"[1,2]"\n'
        for flags in (["--encode=avro"], ["--encode=proto", "--message", "Row"]):
            self.ok("produce", "orders", "-f", "csv", *flags, stdin=table)
            self.assertEqual([{"weight": None, **row} for row in parse_lines(self.consume("-o", "-2"))],
                             [{"zip": "1000", "count": 7, "paid": True, "weight": None, "tags": []},
                              {"zip": "", "count": -1, "paid": False, "weight": 1.5, "tags": [1, 2]}])
            self.fails(1, "line 4: the value cannot be encoded.*count", "produce", "orders", "-f", "csv", *flags,
                       stdin=table + b"1,1.5,true,,[]\n")

    def test_a_json_file_with_an_object_on_each_line_needs_no_format(self):
        with open(self.path("orders.json"), "w") as file:
            file.write('{"id":1,"shop":"Porto"}\n')
        self.ok("produce", "orders", "--encode", self.path("orders.json"))
        self.assertEqual(self.consume(), '{"id":1,"shop":"Porto"}\n')

    def test_a_bad_line_ends_the_input(self):
        lines = json_lines([{"id": 1, "shop": "Porto"}, {"id": 2, "shop": 5}, {"id": 3, "shop": "Porto"}])
        self.fails(1, "no record was written", "produce", "orders", "--encode", "--atomic", stdin=lines)
        self.fails(1, r"standard input: record 2: the value cannot be encoded.*orders-value.*shop[\s\S]*--skip 1", "produce", "orders",
                   "--encode", stdin=lines)
        report = self.ok("produce", "orders", "--encode", "--skip", "2", "--report", "%v", stdin=lines).out
        self.assertEqual(report, b'{"id":3,"shop":"Porto"}\n')
        self.assertEqual([each["id"] for each in parse_lines(self.consume())], [1, 3])

    def test_mistakes_are_refused_before_anything_is_written(self):
        self.fails(4, "new-value.* has no schema", "produce", "new", "--create", "--encode")
        self.fails(4, "new", "topic", "describe", "new")
        self.fails(1, "cannot open orders-value.*--encode=SUBJECT", "produce", "orders", "--encode", "orders-value")
        self.fails(2, "--message needs --encode", "produce", "orders", "--message", "Order")
        self.fails(2, "--encode-keys needs keys", "produce", "orders", "--encode-keys")
        self.fails(2, "--registry has no effect", "produce", "orders", "--registry-ca", "ca.pem")

    @long_test
    def test_a_guarded_topic_names_the_remedy(self):
        self.ok("schema", "require", "orders")
        line = b'{"id":1,"shop":"Porto"}\n'
        self.fails(1, "without a schema id.*--encode", "produce", "orders", stdin=line)
        self.add_schema("other", avro_record("Other", id="long", shop="string"))
        self.fails(1, "schema id 3, which the topic does not accept", "produce", "orders", "--encode=other", stdin=line)
        self.ok("produce", "orders", "--encode", stdin=line)
        self.assertEqual(self.consume(), line.decode())


class Queue(Records):
    def test_jobs_are_decoded_and_bad_ones_rejected(self):
        self.write("orders", framed(99, b""), self.record("a", 1))
        ended = self.ok("queue", "work", "jobs", "--from", "orders", "-e", "--decode", "--", "sh", "-c", 'echo "$PESSOA_JOB_KEY $(cat)"')
        self.assertEqual(ended.out, b'a {"id":1,"shop":"Porto"}\n')
        self.assertRegex(ended.err.decode(), r"offset 0.*schema id 99.*rejected[\s\S]*1 accepted, 0 released, 1 rejected")


class Rights(SecuredWorld, RecordsWorld):
    def test_a_denial_makes_no_record_bad(self):
        self.node()
        self.create("orders")
        self.write("orders", framed(self.add_schema("orders-value", ORDER), order(1)))
        reader, stranger = self.user("reader", "--consume", "orders"), self.user("stranger")
        self.ok("acl", "add", "stranger", "read", "--topic", "orders")
        del self.env["PESSOA_SECRET_FILE"]
        select = ("sql", "--decode", "--on-bad-record", "skip", "--output", "jsonl", "SELECT id FROM orders", "--client-settings")
        self.assertEqual(self.ok(*select, reader).out, b'{"id":1}\n')
        self.fails(5, STORE, *select, stranger)
        self.fails(5, STORE, "consume", "orders", "-e", "--decode", "--client-settings", stranger)


if __name__ == "__main__":
    unittest.main(verbosity=2)
