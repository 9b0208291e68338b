"""pessoa streams run with --decode and --encode."""
import base64
import json
import unittest

from records_world import ORDER, RecordsWorld, avro_long, avro_string, order
from registry_world import avro_record, framed

RUN = ("streams", "run", "app", "--from", "orders")


class Streams(RecordsWorld):
    has_small_ids = False

    def setUp(self):
        super().setUp()
        self.start()
        self.create("orders")
        self.value, self.key = self.add_schema("orders-value", ORDER), self.add_schema("names", '"string"')

    def name(self, text):
        return framed(self.key, avro_string(text))

    def test_a_preview_decodes_and_checks_the_encoding(self):
        self.write("orders", (self.name("a"), framed(self.value, order(2**62))), (self.name("b"), framed(self.value, order(1))))
        self.assertEqual(self.ok(*RUN, "-e", "--decode", "--where", "key = 'a'").out, b'{"id":4611686018427387904,"shop":"Porto"}\n')
        self.assertEqual(self.ok(*RUN, "-e", "--decode", "--sum", "n=value->>'id'").out, b'a\t{"n":4611686018427387904}\nb\t{"n":1}\n')
        self.add_schema("small", avro_record("Small", id="int", note=("string", "none")))
        select = (*RUN, "-e", "--decode", "--select", "id=value->'id'")
        self.fails(1, "offset 0.*cannot be encoded.*id", *select, "--encode=small")
        self.assertEqual(self.ok(*select, "--encode=small", "--on-bad-record", "skip").out, b'{"id":1,"note":"none"}\n')
        self.fails(2, "name the subject", *select, "--encode")
        self.fails(2, "--encode-keys needs --key", *select, "--encode-keys=names")
        self.fails(1, "offset 0.*give --decode", *RUN, "-e", "--where", "value->>'id' > 0")

    def test_keys_and_dead_letters_keep_their_bytes(self):
        unknown, misfit = (self.name("b"), framed(99, b"\xff")), (b"c", b'{"id":"x"}')
        self.write("orders", (self.name("a"), b'{"id":1,"shop":"Porto"}'), unknown, misfit, (self.name("a"), None))
        flags = (*RUN, "--to", "copy", "--decode", "--encode=orders-value")
        self.fails(1, "offset 1.*schema id 99", *flags)
        self.work("copy", 2, *flags, "--on-bad-record", "dead-letter")
        self.assertEqual(self.stored("copy"), [(self.name("a"), framed(self.value, order(1))), (self.name("a"), None)])
        self.assertEqual(self.stored("app.dead"), [unknown, misfit])

    def test_a_rewritten_value_loses_its_id_header_and_a_kept_key_does_not(self):
        header = {"base64": base64.b64encode(framed(self.add_schema("numbers", '"long"'), b"")).decode()}
        headers = [{"key": name, "value": header} for name in ("__key_schema_id", "__value_schema_id")]
        self.ok("produce", "orders", "-f", "json", stdin=json.dumps({"key": "\2", "value": "\4", "headers": headers}).encode())
        self.work("copy", 1, *RUN, "--to", "copy", "--decode", "--value", "value + 5")
        self.assertEqual(self.ok("consume", "copy", "-e", "--decode", "-f", "%k %v").out, b"1 7")

    def test_totals_go_on_with_new_flags_and_schemas(self):
        flags = (*RUN, "--to", "totals", "--key", "value->>'shop'", "--sum", "n=value->>'id'")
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
        self.work("totals", 1, *RUN, "--to", "totals", "--key", "value->>'shop'", "--count", "n", "--decode", "--encode-keys=names")
        self.assertEqual(self.stored("totals"), [(self.name("Porto"), b'{"n":1}')])

    def test_state_that_is_made_of_keys_needs_the_same_decoding(self):
        self.write("orders", (self.name("a"), b"1"), (b"a", b"2"))
        flags = (*RUN, "--to", "counts", "--key", "key", "--count", "n")
        self.work("counts", 2, *flags, "--decode")
        self.assertEqual(self.stored("counts")[-1], (b"a", b'{"n":2}'))
        self.fails(1, "with --decode of keys", *flags, "--decode=values")


if __name__ == "__main__":
    unittest.main()
