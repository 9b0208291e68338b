"""`pessoa schema import`, from topics with the records that Confluent's registry and Karapace write."""
import json
import subprocess
import unittest

from registry_world import STORE, RegistryWorld, avro_record, framed
from tier import long_test
from world import BINARY, PATIENCE

ORDER = avro_record("Order", amount="long")
WIDER = avro_record("Order", amount="long", shop=("string", ""))
IMPORT = ("schema", "import", "--topic", "_schemas")


def key(keytype, subject, magic=0, **more):
    return {"keytype": keytype, "subject": subject, **more, "magic": magic}


def version(subject, number, schema_id, schema, magic=1, **more):
    text = schema if isinstance(schema, str) else json.dumps(schema)
    return (key("SCHEMA", subject, magic, version=number),
            {"subject": subject, "version": number, "id": schema_id, "schema": text, "deleted": False, **more})


def tombstone(subject, number):
    """In Karapace's order of members."""
    return {"subject": subject, "version": number, "magic": 1, "keytype": "SCHEMA"}, None


def level(subject, name, **more):
    return key("CONFIG", subject), name and {"compatibilityLevel": name, **more}


def lines(*records):
    def text(part):
        return part if part is None or isinstance(part, str) else json.dumps(part)
    return "".join(json.dumps({"key": text(k), "value": text(v)}) + "\n" for k, v in records).encode()


class Import(RegistryWorld):
    def setUp(self):
        super().setUp()
        self.start(None, "--upkeep-interval", "100ms")
        self.ok("topic", "create", "_schemas", "-p", "1")

    def mirror(self, *records):
        self.ok("produce", "_schemas", "-f", "json", stdin=lines(*records))

    def imported(self, *records, flags=()):
        if records:
            self.mirror(*records)
        return self.ok(*IMPORT, "--output", "json", *flags).json()

    def versions(self):
        subjects = self.ok("schema", "list", "--deleted", "--output", "json").json()["subjects"]
        return {each["name"]: (each["versions"], each["deletedVersions"]) for each in subjects}

    def changes(self):
        exists = self.run_command("topic", "describe", STORE).status == 0
        return [each for each in self.ok("consume", STORE, "-e").out.splitlines() if json.loads(each)["steps"]] if exists else []

    def stops(self, reason):
        before = self.changes()
        self.fails(1, reason + "(.|\n)*nothing was imported", *IMPORT)
        self.assertEqual(self.changes(), before)

    def test_ids_versions_deletions_levels_and_texts_are_kept(self):
        text = json.dumps(ORDER, indent=1)
        self.mirror(({"keytype": "NOOP", "magic": 0}, None), version("a", 2, 7, text), version("a", 5, 9, WIDER, deleted=True),
                    version("b", 1, 7, ORDER), (key("DELETE_SUBJECT", "b"), {"subject": "b", "version": 1}), version("b", 2, 9, WIDER),
                    version("c", 1, 3, "{}", schemaType="JSON", deleted=True), (key("CLEAR_SUBJECT", "c"), {"subject": "c"}),
                    version("d", 1, 40, '"int"'), tombstone("d", 1), level(None, "FULL"), level("a", "NONE"), level("b", "NONE"),
                    level("b", None), (key("MODE", None), {"mode": "READONLY"}),
                    ({"keytype": "CONTEXT", "tenant": "default", "context": ".empty", "magic": 0}, {"context": ".empty"}))
        planned = self.imported(flags=["--dry-run"])
        self.assertEqual(self.changes(), [])
        self.assertEqual(self.imported(), {**planned, "dryRun": False})
        self.assertEqual([planned[name] for name in ("schemas", "versions", "levels", "warnings")], [4, 4, 2, []])
        self.assertEqual(self.versions(), {"a": ([2], [5]), "b": ([2], [1])})
        self.assertEqual(self.ok("schema", "show", "--id", "7").out.decode(), text)
        self.assertEqual([self.ok("schema", "compatibility", name).out for name in "ab"], [b"NONE\n", b"FULL\n"])
        self.assertEqual(self.add_schema("new", '"long"'), 41)

    @long_test
    def test_a_key_of_an_old_format_does_not_revive_a_deleted_schema(self):
        self.imported(version("a", 1, 1, ORDER, magic=0), version("a", 1, 1, ORDER, deleted=True),
                      version("b", 1, 1, ORDER, magic=0), tombstone("b", 1))
        self.assertEqual(self.versions(), {"a": ([], [1])})

    def test_imported_schemas_are_found_by_their_producers(self):
        self.mirror(version("a", 1, 5, '"string"'), version("a", 2, 6, {"type": "string"}), version("b", 1, 8, "{broken"),
                    version("c", 1, 9, ORDER, metadata={"properties": {"owner": "x"}}, ruleSet={"domainRules": []}))
        self.fails(1, "(?s)the metadata of .*'c'.*--skip-unsupported", *IMPORT)
        self.assertEqual(self.changes(), [])
        self.assertRegex(" ".join(self.imported(flags=["--skip-unsupported"])["warnings"]), "schema 8 is kept")
        self.assertEqual([self.add_schema("a", '"string"'), self.add_schema("b", "{broken"),
                          self.add_schema("c", json.dumps(ORDER, sort_keys=True))], [6, 8, 9])
        self.assertEqual(len(self.changes()), 1)

    def test_records_are_decoded_by_references_that_compaction_has_put_last(self):
        references = [{"name": "Order", "subject": "o", "version": 3}]
        self.imported(version("t-value", 1, 4, avro_record("Cart", order="Order"), references=references), version("o", 3, 2, ORDER))
        self.ok("topic", "create", "t")
        self.ok("produce", "t", stdin=framed(4, b"\x06") + b"\n")
        self.assertEqual(self.ok("consume", "t", "-e", "--decode").out, b'{"order":{"amount":3}}\n')

    def test_a_repetition_takes_over_what_is_new_and_updates_guards(self):
        self.imported(version("t-value", 1, 1, ORDER), version("a", 1, 1, ORDER), version("b", 1, 1, ORDER), version("c", 1, 1, ORDER))
        self.ok("topic", "create", "t")
        self.ok("schema", "require", "t")
        before = self.changes()
        self.assertEqual((self.imported()["versions"], self.changes()), (0, before))
        done = self.imported(version("t-value", 2, 2, WIDER), version("t-value", 1, 1, ORDER, deleted=True), tombstone("a", 1),
                             tombstone("b", 1), version("b", 1, 2, WIDER))
        self.assertEqual((done["schemas"], done["versions"], done["removedVersions"]), (1, 3, 1))
        self.assertEqual(self.versions(), {"t-value": ([2], [1]), "b": ([1], []), "c": ([1], [])})
        self.assertRegex(self.ok("topic", "describe", "t", "--output", "json").json()["config"]["value.schema.ids"], r"^\d+:2$")
        self.add_schema("a", '"int"')
        self.imported()
        self.assertEqual(self.versions()["a"], ([1], []))

    @long_test
    def test_a_tombstone_alone_removes_an_imported_version_but_no_later_one(self):
        self.imported(version("a", 1, 1, ORDER), version("b", 1, 2, WIDER))
        self.add_schema("c", '"int"')
        self.ok("topic", "delete", "_schemas", "--yes")
        self.ok("topic", "create", "_schemas", "-p", "1")
        self.assertRegex(self.imported(version("b", 1, 2, WIDER), tombstone("a", 1), tombstone("c", 1))["warnings"][0], "'c' stays")
        self.assertEqual(list(self.versions()), ["b", "c"])

    def test_two_schemas_with_one_id_contexts_and_rules_stop_it_until_they_are_gone(self):
        self.mirror(version("a", 1, 1, ORDER))
        rules = {"domainRules": [{"name": "encrypt", "type": "ENCRYPT"}]}
        for record, reason, remedy in ((version("b", 1, 1, WIDER), "id 1 has two schemas", tombstone("b", 1)),
                                       (version(":.eu:a", 1, 1, WIDER), "context", tombstone(":.eu:a", 1)),
                                       (version("c", 1, 2, WIDER, ruleSet=rules), "rule set", tombstone("c", 1)),
                                       (level(None, "FULL", defaultRuleSet=rules), "rule set", level(None, None))):
            self.mirror(record)
            self.stops(reason)
            self.mirror(remedy)
        self.imported()
        self.assertEqual(json.loads(self.ok("schema", "show", "--id", "1").out), ORDER)

    def test_conflicts_with_the_store_stop_it(self):
        self.add_schema("a", ORDER)
        self.mirror(version("b", 1, 1, WIDER))
        self.stops("id 1 has another schema here")
        self.mirror(version("b", 1, 1, json.dumps(ORDER, indent=2)), version("a", 1, 2, WIDER))
        self.stops("has the id 1 here and 2 there")
        self.ok("schema", "delete", "a", "--permanent", "--yes")
        self.ok("schema", "mode", "--set", "READONLY")
        self.stops("READONLY")
        self.ok("schema", "mode", "--set", "IMPORT")
        self.assertEqual(self.imported()["versions"], 2)

    def test_invalid_records_are_skipped_only_on_request(self):
        self.fails(4, "topic", "schema", "import", "--topic", "other")
        self.stops("is empty")
        self.mirror(("junk", "junk"))
        self.stops("no record of a schema registry")
        self.mirror(version("a", 1, 2 ** 32 + 1, ORDER), version("b", 1, 1, "x", schemaType="XML"), version("c", 1, 1, ORDER))
        self.stops("3 invalid records:\n  offset 0: its key(.|\n)*offset 1: its id(.|\n)*XML")
        self.assertEqual(self.imported(flags=["--skip-invalid"])["skippedRecords"], 3)
        self.assertEqual(self.imported(("junk", None), version("a", 1, 1, ORDER), tombstone("b", 1))["versions"], 1)

    def test_records_in_several_partitions_stop_it(self):
        self.mirror(version("a", 1, 1, ORDER))
        self.ok("topic", "alter", "_schemas", "-p", "2")
        self.ok("produce", "_schemas", "-f", "json", "-p", "1", stdin=lines(tombstone("a", 1)))
        self.stops("several partitions")

    def test_an_open_transaction_stops_it_and_an_aborted_one_does_not_count(self):
        self.mirror(version("a", 1, 1, ORDER))
        with subprocess.Popen([BINARY, "produce", "_schemas", "-f", "json", "--atomic"], stdin=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, env=self.env) as writer:
            try:
                writer.stdin.write(lines(version("b", 1, 2, WIDER)))
                writer.stdin.flush()
                self.nodes[0].until(lambda: b"open transaction" in self.run_command(*IMPORT, "--dry-run").err)
                self.stops("open transaction")
                writer.stdin.write(b"not JSON\n")
                writer.stdin.close()
                self.assertEqual(writer.wait(PATIENCE), 1)
            finally:
                writer.kill()
        self.nodes[0].until(lambda: self.run_command(*IMPORT).status == 0)
        self.assertEqual(list(self.versions()), ["a"])

    def test_a_topic_that_retention_has_shortened_never_ends_with_success(self):
        self.mirror(version("a", 1, 1, ORDER))
        self.ok("topic", "alter", "_schemas", "-c", "retention.ms=1")
        self.nodes[0].until(lambda: b"lost" in self.run_command(*IMPORT, "--dry-run").err)
        self.ok("topic", "alter", "_schemas", "-c", "retention.ms=-1")
        self.mirror(version("b", 1, 2, WIDER))
        self.stops("lost its records before offset 1")
        self.assertFalse(self.fails(1, "are missing", *IMPORT, "--partial", "--output", "json").json()["complete"])
        self.assertEqual(list(self.versions()), ["b"])

    def test_a_topic_whose_first_records_are_compacted_away_is_complete(self):
        self.ok("topic", "alter", "_schemas", "-c", "cleanup.policy=compact", "-c", "segment.ms=100", "-c", "max.compaction.lag.ms=100")

        def is_compacted():
            self.mirror(version("a", 1, 1, ORDER))
            return int(self.ok("consume", "_schemas", "-e", "-f", "%o\\n").out.split()[0]) > 0
        self.nodes[0].until(is_compacted)
        self.assertTrue(is_compacted())
        self.assertTrue(self.imported()["complete"])

    def test_a_large_registry_is_written_in_several_changes_with_the_highest_id_first(self):
        self.imported(*(version("a", n, n, {"title": str(n) + '"' * 100_000}, schemaType="JSON") for n in range(1, 25)))
        changes = self.changes()
        self.assertEqual([len(change) <= 4 << 20 for change in changes], [True] * 3)
        self.assertEqual(json.loads(changes[0])["steps"][0]["id"], 24)
        self.assertEqual(self.versions(), {"a": (list(range(1, 25)), [])})


if __name__ == "__main__":
    unittest.main(verbosity=2)
