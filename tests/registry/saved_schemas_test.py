"""Schemas in backups and restores."""
import json
import unittest

from registry_world import STORE, RegistryWorld, avro_record

ORDER = avro_record("Order", amount="long")
WIDER = avro_record("Order", amount="long", shop=("string", ""))


class Backups(RegistryWorld):
    def save(self, *flags):
        """A guarded topic whose first record is older than the guard."""
        self.start()
        self.ok("topic", "create", "orders")
        self.ok("produce", "orders", stdin=b'{"amount":1}\n')
        self.add_schema("orders-value", ORDER)
        self.ok("schema", "require", "orders")
        self.ok("produce", "orders", "--encode", stdin=b'{"amount":2}\n')
        self.ok("backup", self.path("saved"), *flags)

    def amounts(self):
        return [json.loads(line)["amount"] for line in self.ok("consume", "orders", "-e", "--decode").out.splitlines()]

    def check_restore_elsewhere(self, *flags):
        self.start(self.path("other"))
        self.assertNotIn(b"one moment", self.ok("restore", self.path("saved"), *flags).err)
        self.assertEqual(self.amounts(), [1, 2])
        self.fails(1, "without a schema id", "produce", "orders", stdin=b"{}\n")
        self.assertEqual(self.add_schema("orders-value", WIDER), 2)
        self.ok("produce", "orders", "--encode", stdin=b'{"amount":3}\n')
        self.ok("restore", self.path("saved"), *flags)
        self.assertEqual(self.amounts(), [1, 2, 3])

    def test_schemas_and_guards_come_back(self):
        self.save()
        self.check_restore_elsewhere()

    def test_schemas_come_with_chosen_topics_and_without_a_cut(self):
        self.save("--topic", "orders", "--no-cut")
        self.check_restore_elsewhere("--topic", "orders")

    def test_a_deleted_topic_comes_back_beside_newer_schemas(self):
        self.save()
        self.ok("topic", "delete", "orders", "--yes")
        self.add_schema("orders-value", WIDER)
        self.assertIn(b"subjects stay as they are", self.ok("restore", self.path("saved")).err)
        self.ok("produce", "orders", "--encode", stdin=b'{"amount":3}\n')
        self.assertEqual(self.amounts(), [1, 2, 3])

    def test_a_store_with_other_schemas_under_the_ids_stops_the_restore(self):
        self.save()
        self.start(self.path("other"))
        self.add_schema("counts-value", '"int"')
        self.fails(1, "another schema than the backup under the id 1", "restore", self.path("saved"))
        self.fails(4, "orders", "topic", "describe", "orders")
        self.assertIn(b"keeps its saved value.schema.ids", self.ok("restore", self.path("saved"), "--no-schemas").err)
        self.assertIn(b"counts-value", self.ok("schema", "list").out)
        self.assertIn(b"new schemas get the ids of the deleted ones", self.ok("topic", "delete", STORE, "--yes").err)
        self.ok("restore", self.path("saved"))
        self.assertEqual(self.amounts(), [1, 2])

    def test_a_new_store_does_not_replace_the_one_that_a_kept_topic_needs(self):
        self.save()
        for topic in ("orders", STORE):
            self.ok("topic", "delete", topic, "--yes")
        self.add_schema("people-value", avro_record("Person", age="long"))
        self.fails(1, "which topic orders of an earlier run may need", "backup", self.path("saved"))
        self.start(self.path("other"))
        self.ok("restore", self.path("saved"))
        self.assertEqual(self.amounts(), [1, 2])

    def test_a_restore_tells_of_a_subject_that_is_deleted_by_now(self):
        self.save()
        self.ok("topic", "delete", "orders", "--yes")
        self.ok("schema", "delete", "orders-value", "--permanent", "--yes")
        self.assertRegex(self.ok("restore", self.path("saved")).err, rb"(?s)schema 1 of the backup is permanently deleted.*keeps its saved")
        self.assertEqual(self.add_schema("orders-value", ORDER), 1)
        self.ok("produce", "orders", "--encode", stdin=b'{"amount":3}\n')

    def test_an_older_store_gives_way_by_the_remedy_of_the_error(self):
        self.save()
        self.add_schema("orders-value", WIDER)
        self.ok("backup", self.path("later"), "--topic", STORE)
        self.ok("topic", "delete", STORE, "--yes")
        self.assertIn(b"their ids are free now", self.ok("restore", self.path("saved"), "--topic", STORE).err)
        self.fails(1, "the backup has all schemas of the cluster", "restore", self.path("later"))
        self.ok("topic", "delete", STORE, "--yes")
        self.ok("restore", self.path("later"))
        self.assertEqual(self.add_schema("counts-value", '"int"'), 3)


if __name__ == "__main__":
    unittest.main()
