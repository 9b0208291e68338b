"""`pessoa schema`, but for `import` and the effect of `require`, which have their own files."""
import json
import os
import pty
import subprocess
import unittest

from registry_world import RegistryWorld, avro_record
from world import BINARY, PATIENCE

ORDER = avro_record("Order", amount="long")
WIDER = avro_record("Order", amount="long", shop=("string", ""))
STRICTER = avro_record("Order", amount="long", city="string")


class SchemaCommand(RegistryWorld):
    def setUp(self):
        super().setUp()
        self.start()

    def schema(self, *arguments, stdin=b""):
        return self.ok("schema", *arguments, "--output", "json", stdin=stdin).json()

    def versions(self):
        return {each["name"]: (each["versions"], each["deletedVersions"]) for each in self.schema("list", "--deleted")["subjects"]}

    def on_terminal(self, *arguments, typed=b""):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, typed)
        status = subprocess.run([BINARY, "schema", *arguments], stdin=theirs, stdout=theirs, stderr=theirs, env=self.env,
                                timeout=PATIENCE).returncode
        os.write(theirs, b"<end>")
        shown = b""
        while not shown.endswith(b"<end>"):
            shown += os.read(ours, 65536)
        return status, shown

    def test_changes_that_only_pass_as_compatible_draw_a_warning(self):
        def price(scale, precision=9):
            return {"type": "record", "name": "R", "fields": [
                {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}}]}

        def choice(*types):
            return {"oneOf": [{"type": each} for each in types]}

        self.ok("schema", "scales", "--set", "FREE")
        for kind, first, harmless, doubtful, words in (
                ("avro", price(2), price(2, 12), price(3), b"R.price: one version has 3 digits"),
                ("json", choice("integer", "null"), choice("integer", "null", "string"), choice("integer", "null", "number"), b"overlap")):
            def said(verb, schema):
                return self.ok("schema", verb, kind, "-", "--type", kind, stdin=json.dumps(schema).encode()).err

            self.assertEqual((said("add", first), said("check", harmless)), (b"", b""))
            self.assertIn(words, said("check", doubtful))
            self.assertIn(words, said("add", doubtful))

    def test_each_format_is_added_listed_and_shown_so_that_it_can_be_added_again(self):
        self.assertEqual(self.schema("list"), {"subjects": []})
        texts = {"avsc": json.dumps(ORDER, indent=2), "proto": 'syntax = "proto3";\nmessage M { int32 a = 1; }\n', "json": '{"title": "é"}'}
        for number, (extension, text) in enumerate(texts.items(), 1):
            self.assertEqual(self.add_schema(extension, text, extension=extension), number)
            self.assertEqual(self.ok("schema", "show", extension).out.decode(), text)
            kind = self.schema("show", "--id", str(number))["type"]
            self.assertEqual(self.schema("add", extension, "-", "--type", kind, stdin=text.encode()),
                             {"subject": extension, "version": 1, "id": number, "created": False})
        self.add_schema("avsc", "\ufeff" + json.dumps(WIDER))
        self.assertEqual(self.schema("list")["subjects"][0], {"name": "avsc", "type": "AVRO", "versions": [1, 2], "latestId": 4,
                                                              "compatibility": "BACKWARD", "mode": "READWRITE", "guardedTopic": None})
        self.assertRegex(self.ok("schema", "list").out, rb"avsc +AVRO +1-2 +4 +BACKWARD +READWRITE +-\n")
        self.assertEqual(self.schema("show", "avsc", "--version", "1")["id"], 1)

    def test_bad_input_has_a_status_and_a_remedy_and_stores_nothing(self):
        add = ("schema", "add", "s", "-", "--type", "json")
        self.fails(2, "give --type", "schema", "add", "s", "-", stdin=b"{}")
        self.fails(4, "cannot open", "schema", "add", "s", self.path("none.avsc"))
        self.fails(1, "type must be(.|\n)*--type", *add, stdin=json.dumps(ORDER).encode())
        with open(self.path("order.json"), "w") as file:
            json.dump(ORDER, file)
        for verb in "add", "check":
            self.fails(1, "Avro needs --type avro", "schema", verb, "s", self.path("order.json"))
        self.fails(2, "more than 1MiB", *add, stdin=b" " * (1 << 20) + b"{}")
        self.fails(1, "UTF-8", *add, stdin=b'{"title":"\xff"}')
        self.fails(2, "NAME=SUBJECT", *add, "--reference", "a")
        self.fails(2, "version", *add, "--reference", "a=b:0")
        self.fails(1, "does not exist", *add, "--reference", "a=b", stdin=b"{}")
        self.fails(2, "no subject", "schema", "mode", "", "--set", "READONLY")
        self.fails(2, "either a subject", "schema", "show", "s", "--id", "1")
        self.fails(4, "not found", "schema", "show", "s")
        self.fails(4, "not found", "schema", "show", "--id", "1")
        self.fails(4, "not found", "schema", "delete", "s", "--permanent", "--yes")
        self.assertEqual(self.versions(), {})

    def test_check_gives_paths_and_reasons_by_the_level(self):
        check, stricter = ("schema", "check", "s", "-", "--type", "avro"), json.dumps(STRICTER).encode()
        self.assertIn(b"no version", self.ok(*check, stdin=stricter).err)
        self.add_schema("s", ORDER)
        self.assertRegex(self.fails(1, "", *check, stdin=stricter).out, rb"not compatible.*BACKWARD\n  .*Order\.city")
        verdict = self.fails(1, "", *check, "--version", "1", "--output", "json", stdin=stricter).json()
        self.assertEqual((verdict["compatible"], len(verdict["reasons"])), (False, 1))
        self.fails(1, r"Order\.city(.|\n)*--set FORWARD", "schema", "add", *check[2:], stdin=stricter)
        self.ok("schema", "compatibility", "s", "--set", "forward")
        self.ok(*check, stdin=stricter)
        self.assertEqual(self.versions(), {"s": ([1], [])})

    def test_references_name_a_version_and_keep_it(self):
        self.add_schema("a:b", ORDER)
        self.add_schema("a:b", WIDER)
        for flag, version in (("Order=a:b:1", 1), ("Order=a:b", 2)):
            self.add_schema("cart", avro_record("Cart", order="Order"), "--reference", flag)
            self.assertEqual(self.schema("show", "cart")["references"], [{"name": "Order", "subject": "a:b", "version": version}])
        self.assertIn(b"reference Order=a:b:2", self.ok("schema", "show", "cart").err)
        self.fails(1, "refers to", "schema", "delete", "a:b", "--yes")
        self.ok("schema", "delete", "cart", "--yes")
        self.fails(1, "refers to", "schema", "delete", "a:b", "--permanent", "--yes")
        self.assertEqual(self.versions(), {"a:b": ([1, 2], []), "cart": ([], [1, 2])})

    def test_deletion_is_confirmed_and_soft_unless_it_is_permanent(self):
        for schema in (ORDER, WIDER, avro_record("Order")):
            self.add_schema("s", schema)
        self.fails(2, "--yes", "schema", "delete", "s")
        self.assertEqual(self.on_terminal("delete", "s", typed=b"y\n")[0], 1)
        self.assertEqual(self.on_terminal("delete", "s", "--version", "3", typed=b"s\n")[0], 0)
        self.fails(4, "deleted already(.|\n)*--permanent", "schema", "delete", "s", "--version", "3", "--yes")
        self.assertTrue(self.schema("show", "s", "--version", "3", "--deleted")["versions"][0]["deleted"])
        self.assertEqual(self.schema("delete", "s", "--version", "latest", "--permanent", "--yes")["versions"], [2])
        self.assertEqual(self.versions(), {"s": ([1], [3])})
        self.assertEqual(self.schema("delete", "s", "--permanent", "--yes")["versions"], [1, 3])
        self.assertEqual(self.versions(), {})

    def test_settings_are_a_subjects_own_or_global_or_the_default(self):
        self.add_schema("s", ORDER)
        for name, default, common, own in (("compatibility", "BACKWARD", "FULL", "NONE"), ("mode", "READWRITE", "READONLY", "READWRITE")):
            for arguments, value, source in (((), default, "default"), (("--set", common), common, "global"), (("s",), common, "global"),
                                             (("s", "--set", own), own, "subject"), (("s", "--unset"), common, "global"),
                                             (("s", "--unset"), common, "global"), (("--unset",), default, "default")):
                shown = self.schema(name, *arguments)
                self.assertEqual((shown[name], shown["source"]), (value, source), arguments)
            self.fails(2, "give --set", "schema", name, common)
            self.fails(2, "is not one of", "schema", name, "--set", "often")
        self.fails(1, "force", "schema", "mode", "--set", "IMPORT")
        self.assertEqual(self.ok("schema", "mode", "--set", "IMPORT", "--force").out, b"IMPORT\n")

    def test_the_list_names_a_topic_only_while_it_requires_schemas(self):
        self.add_schema("t-value", ORDER)
        self.fails(4, "topic", "schema", "require", "t")
        self.ok("topic", "create", "t")
        self.assertEqual(self.schema("require", "t"), {"topic": "t", "subject": "t-value", "required": True, "ids": [1]})
        self.assertEqual(self.schema("list")["subjects"][0]["guardedTopic"], "t")
        self.ok("topic", "delete", "t", "--yes")
        self.assertIsNone(self.schema("list")["subjects"][0]["guardedTopic"])

    def test_a_terminal_gets_no_control_character_of_a_schema(self):
        self.add_schema("s\x9b", 'syntax = "proto3"; // \x1b[2J\nmessage M {}', extension="proto")
        for arguments in (("show", "--id", "1"), ("list",)):
            status, shown = self.on_terminal(*arguments)
            self.assertEqual(status, 0)
            self.assertIn(rb"s\xc2\x9b", shown)
            self.assertNotRegex(shown, b"[\x1b\x9b]")

    def test_completion_knows_the_verbs(self):
        self.assertIn(b'"schema") commands="add check list show delete compatibility mode scales require import trust"',
                      self.ok("completion", "bash").out)


if __name__ == "__main__":
    unittest.main()
