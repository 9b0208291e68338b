"""Continuous queries that set whole keys and values, with --decode and --encode."""
import base64
import json
import unittest

from records_world import ORDER, RecordsWorld, Running, avro_long, avro_string, order
from registry_world import avro_record, framed

RUN = ("sql", "--name", "app")
FOLLOW = ("sql", "--follow")


class Streams(RecordsWorld):
    has_small_ids = False

    def setUp(self):
        super().setUp()
        self.start()
        self.create("orders")
        self.value, self.key = self.add_schema("orders-value", ORDER), self.add_schema("names", '"string"')

    def name(self, text):
        return framed(self.key, avro_string(text))

    def follow(self, lines, *arguments):
        follower = Running(self, *FOLLOW, *arguments)
        follower.until(lambda: follower.out.count(b"\n") >= lines)
        self.assertEqual(follower.stop(), 0, follower.err)
        return follower.out

    def test_a_preview_decodes_and_a_worker_checks_the_encoding(self):
        self.write("orders", (self.name("a"), framed(self.value, order(2**62))), (self.name("b"), framed(self.value, order(1))))
        self.assertEqual(self.follow(1, "--decode", "SELECT * FROM orders WHERE _key = 'a'"),
                         b'{"id":4611686018427387904,"shop":"Porto"}\n')
        self.assertEqual(self.follow(2, "--decode", "SELECT _key AS _key, sum(id) AS n FROM orders GROUP BY _key"),
                         b'a\t{"n":4611686018427387904}\nb\t{"n":1}\n')
        self.fails(1, "offset 0.*give --decode", *FOLLOW, "SELECT * FROM orders WHERE id > 0")
        self.add_schema("small", avro_record("Small", id="int", note=("string", "none")))
        insert = (*RUN, "--decode", "INSERT INTO out SELECT id FROM orders", "--encode=small")
        self.fails(2, "--encode-keys needs GROUP BY or AS _key", *insert, "--encode-keys=names")
        self.fails(1, "offset 0.*cannot be encoded.*id", *insert)
        self.work("out", 1, *insert, "--on-bad-record", "skip")
        self.assertEqual(self.ok("consume", "out", "-e", "--decode", "-f", "%v").out, b'{"id":1,"note":"none"}')

    def test_keys_and_dead_letters_keep_their_bytes(self):
        unknown, misfit = (self.name("b"), framed(99, b"\xff")), (b"c", b'{"id":"x"}')
        self.write("orders", (self.name("a"), b'{"id":1,"shop":"Porto"}'), unknown, misfit, (self.name("a"), None))
        self.create("copy")
        flags = (*RUN, "INSERT INTO copy SELECT * FROM latest(orders)", "--decode", "--encode=orders-value")
        self.fails(1, "offset 1.*schema id 99", *flags)
        self.work("copy", 4, *flags, "--on-bad-record", "dead-letter")
        self.assertEqual(self.stored("copy"), [(self.name("a"), framed(self.value, order(1))), (self.name("b"), None), (b"c", None),
                                               (self.name("a"), None)])
        self.assertEqual(self.stored("app.dead"), [unknown, misfit])

    def test_a_rewritten_value_loses_its_id_header_and_a_kept_key_does_not(self):
        header = {"base64": base64.b64encode(framed(self.add_schema("numbers", '"long"'), b"")).decode()}
        headers = [{"key": name, "value": header} for name in ("__key_schema_id", "__value_schema_id")]
        self.ok("produce", "orders", "-f", "json", stdin=json.dumps({"key": "\2", "value": "\4", "headers": headers}).encode())
        self.work("copy", 1, *RUN, "--decode", "INSERT INTO copy SELECT _value::int + 5 AS _value FROM orders")
        self.assertEqual(self.ok("consume", "copy", "-e", "--decode", "-f", "%k %v").out, b"1 7")

    def test_totals_go_on_with_new_flags_and_schemas(self):
        flags = (*RUN, "INSERT INTO totals SELECT shop AS _key, sum(id) AS n FROM orders GROUP BY shop")
        self.write("orders", b'{"id":1,"shop":"Porto"}')
        self.work("totals", 1, *flags)
        total = self.add_schema("totals-value", avro_record("Total", n="long"))
        self.write("orders", framed(self.value, order(2)))
        self.fails(1, "with --encode-keys by schema id", *flags, "--decode", "--encode", "--encode-keys=names")
        self.work("totals", 2, *flags, "--decode", "--encode")
        self.assertEqual(self.stored("totals"), [(b"Porto", b'{"n":1}'), (b"Porto", framed(total, avro_long(3)))])
        self.write("orders", framed(self.value, order(4)))
        self.fails(1, "cannot be encoded.*orders-value", *flags, "--decode", "--encode=orders-value", "--on-bad-record", "skip")
        self.work("totals", 3, *flags, "--decode")
        self.assertEqual(self.stored("totals")[2:], [(b"Porto", b'{"n":7}')])

    def test_the_keys_of_totals_are_encoded(self):
        self.write("orders", framed(self.value, order(2)))
        self.work("totals", 1, *RUN, "--decode", "--encode-keys=names",
                  "INSERT INTO totals SELECT shop AS _key, count(*) AS n FROM orders GROUP BY shop")
        self.assertEqual(self.stored("totals"), [(self.name("Porto"), b'{"n":1}')])

    def test_state_that_is_made_of_keys_needs_the_same_decoding(self):
        flags = (*RUN, "INSERT INTO counts SELECT _key AS _key, count(*) AS n FROM orders GROUP BY _key")
        for count, key in enumerate((self.name("a"), b"a"), 1):
            self.write("orders", (key, b"1"))
            self.work("counts", count, *flags, "--decode")
        self.assertEqual(self.stored("counts")[-1], (b"a", b'{"n":2}'))
        self.fails(1, "with --decode of keys", *flags, "--decode=values")


if __name__ == "__main__":
    unittest.main()
