"""Records that were written with one schema store, in a cluster that has another."""
import json
import pathlib
import unittest

from import_test import lines, version
from mirror_world import MirrorWorld
from records_world import Running
from registry_world import STORE, RegistryWorld, avro_record, framed
from tier import long_test

ORDER, PAYMENT = avro_record("Order", shop="long", quantity="long"), avro_record("Payment", account="long", cents="long")
ORDERED, PAID = b'{"shop":7,"quantity":3}\n', b'{"account":7,"cents":3}\n'
DATA = framed(1, b"\x0e\x06")  # fits both
READ = ("consume", "orders", "-e", "--decode")
REFUSAL = "topic orders, partition 0, offset 0: .*another schema store(?s:.*)registry.*pessoa schema trust orders"


class Provenance(MirrorWorld, RegistryWorld):
    def register_at_source(self):
        self.add_schema("orders-value", ORDER, "-b", self.source.rpc)

    def source_registry(self):
        return self.serve_registry("-b", self.source.rpc)

    def serve_registry(self, *flags):
        registry = Running(self, "registry", "--listen", "127.0.0.1:0", *flags)
        registry.until(lambda: b"\n" in registry.out)
        return "--registry", registry.out.decode().split("url=")[1].split()[0]

    def write_at_source(self, data=DATA):
        self.at_source("topic", "create", "orders", "-p", "1")
        self.at_source("produce", "orders", stdin=data)

    def copy(self, *flags, also=()):
        mirror = self.mirror(*flags)
        self.until_copied("orders", *also)
        mirror.stop()
        return mirror.log()

    def assert_refused(self):
        self.assertEqual(self.fails(1, REFUSAL, *READ).out, b"")

    def move_by_backup(self, *flags):
        self.ok("backup", self.path("second"), *flags)
        self.env["PESSOA_BOOTSTRAP"] = self.start_node("third").rpc
        self.ok("restore", self.path("second"))

    def test_no_reader_decodes_a_mirror_by_the_destinations_schemas_or_skips_it(self):
        self.register_at_source()
        self.write_at_source()
        self.add_schema("orders-value", PAYMENT)
        self.assertIn("--no-schemas", self.copy())
        self.assert_refused()
        self.copy("--no-schemas")
        skipping = ("--decode", "--on-bad-record", "skip")
        self.fails(1, REFUSAL, "sql", *skipping, "SELECT * FROM orders")
        self.fails(1, REFUSAL, "sql", *skipping, "INSERT INTO cents SELECT cents FROM orders")
        self.fails(1, REFUSAL, "sql", *skipping, "--follow", "SELECT * FROM orders")
        sink = pathlib.Path(self.path("sink.toml"))
        sink.write_text(f'[sink.out]\ntype = "file"\ntopics = ["orders"]\ndirectory = "{self.path("out")}"\n'
                        'decode = true\non_bad_record = "skip"\n')
        self.assertRegex(self.run_command("connect", "run", sink, "-e").err.decode(), REFUSAL)
        self.assertEqual(self.ok(*READ, *self.source_registry()).out, ORDERED)

        self.ok("mirror", "promote", "--force")
        self.ok("produce", "orders", "--encode", stdin=PAID)
        self.fails(1, REFUSAL, "queue", "work", "jobs", "--from", "orders", "--decode", "--", "true")
        self.assertEqual(self.ok(*READ, "-o", "1").out, PAID)
        self.move_by_backup()
        self.assert_refused()
        self.assertEqual(self.ok(*READ, "-o", "1").out, PAID)

    def test_a_mirror_is_decoded_where_both_stores_agree(self):
        self.register_at_source()
        self.write_at_source()
        self.add_schema("orders-value", json.dumps(ORDER, indent=1))
        self.mirror("--no-schemas")
        self.until(lambda: self.run_command(*READ).out == ORDERED, "the ids are compared")

    def test_a_schema_that_is_registered_after_the_mirror_needs_trust(self):
        self.write_at_source()
        self.copy()
        self.add_schema("orders-value", ORDER)
        self.assert_refused()
        self.ok("schema", "trust", "orders")
        self.assertEqual(self.ok(*READ).out, ORDERED)

    @long_test
    def test_ids_that_are_given_out_after_a_promotion_do_not_hold_for_the_copies(self):
        self.add_schema("names", '"string"', "-b", self.source.rpc)
        self.write_at_source(framed(2, DATA[5:]))
        self.copy(also=[STORE])
        self.ok("mirror", "promote", "--force")
        self.assertEqual(self.add_schema("orders-value", PAYMENT), 2)
        self.assert_refused()
        self.move_by_backup()
        self.assert_refused()

    def test_imported_ids_hold_for_the_mirror(self):
        self.write_at_source()
        self.at_source("topic", "create", "_schemas", "-p", "1")
        self.at_source("produce", "_schemas", "-f", "json", stdin=lines(version("orders-value", 1, 1, ORDER)))
        self.copy(also=["_schemas"])
        self.ok("schema", "import", "--topic", "_schemas")
        self.assertEqual(self.ok(*READ).out, ORDERED)
        self.ok("mirror", "promote", "--force")
        self.move_by_backup()
        self.assertEqual(self.ok(*READ).out, ORDERED)

    def test_a_restore_without_schemas_copies_and_its_advice_decodes(self):
        self.register_at_source()
        self.write_at_source()
        self.at_source("backup", self.path("saved"), "--no-cut")
        self.add_schema("orders-value", PAYMENT)
        self.fails(1, "--no-schemas", "restore", self.path("saved"))
        self.ok("restore", self.path("saved"), "--no-schemas")
        self.assert_refused()
        self.assertEqual(self.ok(*READ, *self.source_registry()).out, ORDERED)
        self.fails(1, REFUSAL, *READ, *self.serve_registry())
        self.move_by_backup("--no-cut")
        self.assert_refused()

    @long_test
    def test_an_unknown_id_is_decoded_after_either_remedy(self):
        self.register_at_source()
        self.ok("produce", "orders", "--create", "-p", "0", stdin=DATA)
        self.fails(1, "name that by its URL or import its schemas", *READ)
        self.assertEqual(self.ok(*READ, *self.source_registry()).out, ORDERED)
        self.ok("produce", "_schemas", "--create", "-p", "0", "-f", "json", stdin=lines(version("orders-value", 1, 1, ORDER)))
        self.ok("schema", "import", "--topic", "_schemas")
        self.assertEqual(self.ok(*READ).out, ORDERED)

    def test_a_store_that_replaces_a_deleted_one_does_not_decode_its_records(self):
        self.add_schema("orders-value", ORDER)
        self.ok("produce", "orders", "--create", "-p", "0", "--encode", stdin=ORDERED)
        self.ok("backup", self.path("own"))
        self.add_schema("orders-value", PAYMENT, "-b", self.source.rpc)
        self.at_source("backup", self.path("other"), "--topic", STORE)
        for replace in (lambda: self.add_schema("orders-value", PAYMENT), lambda: self.ok("restore", self.path("other"))):
            self.ok("topic", "delete", STORE, "--yes")
            replace()
            self.assert_refused()
        self.ok("topic", "delete", STORE, "--yes")
        mirror = self.mirror()
        self.until_copied(STORE)
        self.assertEqual(mirror.stop(), 0)
        self.assertIn("own topics, such as orders", mirror.log())
        self.ok("topic", "delete", STORE, "--yes")
        self.ok("restore", self.path("own"), "--topic", STORE)
        self.assertEqual(self.ok(*READ).out, ORDERED)

    def test_records_that_were_encoded_with_another_registry_need_it(self):
        self.register_at_source()
        other = self.source_registry()
        self.add_schema("payments-value", PAYMENT)
        self.ok("produce", "orders", "--create", "-p", "0", "--encode", *other, stdin=ORDERED)
        self.assert_refused()
        self.assertEqual(self.ok(*READ, *other).out, ORDERED)
        self.fails(1, "another registry's(?s:.*)--registry", "produce", "orders", "--encode=payments-value", stdin=PAID)
        self.ok("produce", "orders", "--encode", *other, stdin=ORDERED)
        self.ok("produce", "another", "--create", "--encode=payments-value", stdin=PAID)
        self.ok("schema", "trust", "orders")
        self.ok("produce", "orders", "--encode=payments-value", stdin=PAID)

    def test_the_clusters_own_records_are_not_decoded_by_another_registry(self):
        self.register_at_source()
        other = self.source_registry()
        self.add_schema("orders-value", PAYMENT)
        self.ok("produce", "orders", "--create", "-p", "0", "--encode", stdin=PAID)
        self.fails(1, "of its own(?s:.*)trust orders --off", *READ, *other)
        self.fails(1, "of its own", "produce", "orders", "--encode", *other, stdin=ORDERED)
        self.assertEqual(self.ok(*READ).out, PAID)
        self.ok("schema", "trust", "orders", "--off")
        self.ok("produce", "orders", "--encode", *other, stdin=ORDERED)
        self.assertEqual(self.ok(*READ, *other).out, ORDERED * 2)
        self.assert_refused()

    @long_test
    def test_the_warning_also_comes_behind_foreign_records(self):
        self.register_at_source()
        self.write_at_source()
        self.at_source("backup", self.path("saved"), "--no-cut")
        self.add_schema("payments-value", PAYMENT)
        self.ok("restore", self.path("saved"), "--no-schemas")
        self.ok("produce", "orders", stdin=DATA)
        self.fails(1, "belongs to payments-value", *READ, "-o", "1")

    def test_a_producers_id_that_belongs_to_another_topic_is_refused(self):
        self.add_schema("payments-value", PAYMENT)
        self.ok("produce", "orders", "--create", stdin=DATA)
        self.fails(1, "(?s)belongs to payments-value.*schema trust orders", *READ)
        self.ok("schema", "trust", "orders")
        self.assertNotIn(b"belongs", self.ok(*READ).err)

    @long_test
    def test_an_id_that_the_topics_own_subject_lacks_is_refused(self):
        self.add_schema("shop.Payment", PAYMENT)
        self.ok("produce", "orders", "--create", stdin=DATA)
        self.assertNotIn(b"warning", self.ok(*READ).err)
        self.add_schema("orders-value", ORDER)
        self.fails(1, "(?s)belongs to shop.Payment.*--registry", *READ)
        self.register_at_source()
        self.assertEqual(self.ok(*READ, *self.source_registry()).out, ORDERED)

    def test_a_topic_that_mirror_maker_has_filled_is_refused(self):
        self.add_schema("shop.Payment", PAYMENT)
        for topic in "orders", "refunds", "kafka.refunds":
            self.ok("produce", topic, "--create", stdin=DATA)
        keys = [json.dumps(["MirrorSourceConnector", {"cluster": "kafka", "partition": 0, "topic": each}])
                for each in ("orders", "refunds")] + ["[", '["MirrorSourceConnector",1]']
        self.produce("mm2-offsets.kafka.internal", [{"key": key, "value": '{"offset":0}'} for key in keys], "--create", "-f", "json")
        for topic in "orders", "kafka.refunds":
            self.fails(1, "MirrorMaker has copied records here from 'kafka'", "consume", topic, *READ[2:])
        self.ok("consume", "refunds", *READ[2:])
        self.ok("schema", "trust", "orders")
        self.assertNotIn(b"warning", self.ok(*READ).err)

    def test_the_mirror_brings_the_schemas_once_an_unused_store_is_deleted(self):
        self.register_at_source()
        self.write_at_source()
        self.add_schema("orders-value", PAYMENT)
        self.assertIn("delete it if no record here has a schema", self.copy())
        self.ok("topic", "delete", STORE, "--yes")
        self.copy(also=[STORE])
        self.assertEqual(self.ok(*READ).out, ORDERED)

    @long_test
    def test_the_advice_for_own_topics_beside_a_mirrored_store_ends_their_misreading(self):
        self.register_at_source()
        self.write_at_source()
        self.ok("produce", "payments", "--create", stdin=DATA)
        self.assertIn(f"delete topic {STORE} here, and give --no-schemas", self.copy(also=[STORE]))
        self.ok("topic", "delete", STORE, "--yes")
        self.copy("--no-schemas")
        self.fails(1, "not in the registry", "consume", "payments", *READ[2:])
        self.assertEqual(self.ok(*READ, *self.source_registry()).out, ORDERED)

    @long_test
    def test_schemas_that_the_source_gains_after_a_promotion_need_its_registry(self):
        self.add_schema("names", '"string"', "-b", self.source.rpc)
        self.at_source("produce", "first", "--create", stdin=b"x")
        mirror = self.mirror()
        self.until_copied("first", STORE)
        mirror.stop()
        self.ok("mirror", "promote", "--force")
        self.register_at_source()
        self.write_at_source(framed(2, DATA[5:]))
        self.assertIn("give --no-schemas, and decode those records with --registry URL", self.copy())
        self.assertNotIn("have changed", self.copy("--no-schemas"))
        self.assertEqual(self.ok(*READ, *self.source_registry()).out, ORDERED)

    @long_test
    def test_a_restore_replaces_a_store_that_its_backup_contains(self):
        self.add_schema("names", '"string"', "-b", self.source.rpc)
        self.register_at_source()
        self.write_at_source(framed(2, DATA[5:]))
        self.at_source("backup", self.path("saved"), "--no-cut")
        self.add_schema("names", '"string"')
        self.fails(1, f"delete topic {STORE}, and run the command again", "restore", self.path("saved"))
        self.ok("topic", "delete", STORE, "--yes")
        self.ok("restore", self.path("saved"))
        self.assertEqual(self.ok(*READ).out, ORDERED)

    @long_test
    def test_schemas_that_a_backup_has_missed_decode_again_after_its_advice(self):
        self.add_schema("names", '"string"')
        self.ok("backup", self.path("saved"))
        self.add_schema("orders-value", ORDER)
        self.ok("produce", "orders", "--create", "-p", "0", "--encode", stdin=ORDERED)
        self.ok("topic", "delete", STORE, "--yes")
        self.assertIn(b"register those again first", self.ok("restore", self.path("saved"), "--topic", STORE).err)
        self.add_schema("orders-value", ORDER)
        self.ok("schema", "trust", "orders")
        self.assertEqual(self.ok(*READ).out, ORDERED)

    @long_test
    def test_a_connector_that_is_refused_decodes_with_the_setting_that_it_names(self):
        self.register_at_source()
        self.ok("produce", "orders", "--create", "-p", "0", stdin=DATA)
        self.add_schema("orders-value", PAYMENT)
        sink = pathlib.Path(self.path("sink.toml"))
        sink.write_text(f'[sink.out]\ntype = "file"\ntopics = ["orders"]\ndirectory = "{self.path("out")}"\ndecode = true\n'
                        'format = "values"\n')
        self.fails(1, "with the setting registry", "connect", "run", sink, "-e")
        sink.write_text(sink.read_text() + f'registry = {{ url = "{self.source_registry()[1]}" }}\n')
        self.ok("connect", "run", sink, "-e")
        self.assertIn(ORDERED, [each.read_bytes() for each in pathlib.Path(self.path("out")).rglob("*") if each.is_file()])


if __name__ == "__main__":
    unittest.main(verbosity=2)
