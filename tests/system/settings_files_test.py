"""Files of settings through each command that reads one: broken, oversized, and as people save them."""
import re
import unittest
from pathlib import Path

from world import World, reserve_port

NODE = "start", "--print-config", "--config"
APPLY = ("apply",)
CONNECT = "connect", "check"
TOML_READERS = NODE, APPLY, CONNECT, ("simulate", "--scenario"), ("dev", "run", "--scenario")


class SettingsFiles(World):
    def setUp(self):
        super().setUp()
        closed = reserve_port()
        self.addCleanup(closed.close)
        self.env["PESSOA_BOOTSTRAP"] = f"127.0.0.1:{closed.getsockname()[1]}"

    def save(self, content, name="given"):
        path = Path(self.path(name))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        return str(path)

    def refused(self, reader, text, pattern):
        with self.subTest(reader=reader, text=text[:40]):
            program = ("--", "true") if reader[0] == "dev" else ()
            ended = self.fails(2, "given " + pattern, *reader, self.save(text), *program)
            self.assertNotRegex(ended.out + ended.err, b"trus|7391")

    def test_each_command_names_a_broken_header(self):
        for reader in TOML_READERS:
            self.refused(reader, "\n[.topics]\n", r"line 2: not TOML: .*\[NAME.NAME\]")

    def test_each_command_refuses_a_name_with_many_dots(self):
        for reader in TOML_READERS:
            self.refused(reader, "\n" + "a." * 200_000 + "a = 1\n", "line 2: .*more than 32 deep")

    def test_other_mistakes_that_the_library_asserts_are_named(self):
        for text in ('[{"name": "orders"}]', "[{{ name }}]", "[étapes]", "[\n", "[[[a]]]", "a = [1, }"):
            self.refused(APPLY, text, "line [12]: not TOML")
        self.refused(APPLY, "a = 1979-05-27" + "_" * 116 + " 07:32:00", "line 1: .*underscores")

    def test_the_limits_name_their_line(self):
        self.refused(CONNECT, "[" + "a." * 200_000 + "a]", "line 1: .*more than 32 deep")
        self.refused(CONNECT, "[" + "a." * 20 + "a]\n" + "b." * 20 + "b = 1", "line 2: .*more than 32 deep")
        self.refused(CONNECT, "".join(f"t{n}.a.b = 1\n" for n in range(50_001)), "line 50001: .*more than 100000 tables")
        self.refused(CONNECT, "a = [" + "1," * 100_001 + "]", "line 1: .*more than 100000 values")
        self.refused(CONNECT, "[" + "a" * 2048 + "]\nb = 1", "line 2: .*more than 2048 bytes")

    def test_signs_in_strings_and_comments_do_not_count(self):
        signs = "[.{_" * 101
        for value in (f'"\\"{signs}"', f"'{signs}'", f'"""\n{signs}"\\\n é""""', f"'''\n{signs}''''"):
            self.refused(NODE, f"# {signs}\nx = {value}\n\n[.a]", f"line {4 + value.count(chr(10))}: not TOML")

    def test_forms_of_other_formats_get_advice(self):
        for reader in APPLY, CONNECT:
            self.refused(reader, '[topics.a]\nconfig = {\n  "retention.ms" = "30d",\n}', "line 2: .*TOML 1.0.*stay on one line")
        self.refused(APPLY, '[topics.a.config]\nindex.due = true\nindex.due.max.ms = "30d"', 'line 3: .*quote.*"index.due.max.ms"')

    def test_an_error_of_syntax_shows_no_secret(self):
        for value in ("trustno1", "7391" * 6):
            self.refused(CONNECT, f"[client]\nsasl.password = {value}\n", "line 2: not TOML")

    def test_large_files_and_pipes_are_refused(self):
        content = b"#" * (17 << 20)
        large = self.save(content)
        secret = self.save(f"[client]\nsasl.password = {{ file = '{large}' }}", "connect.toml")
        for command in ((*NODE, large), (*NODE, "/dev/stdin"), (*CONNECT, "/dev/stdin"), (*CONNECT, secret), (*APPLY, "-"),
                        ("simulate", "--scenario", large), ("dev", "run", "--scenario", large, "--", "true"),
                        ("topic", "list", "--client-settings", large), ("topic", "list", "--secret-file", large)):
            with self.subTest(command):
                self.fails(2, "has more than 16 ?MiB", *command, stdin=content if {"-", "/dev/stdin"} & set(command) else b"")

    def test_a_profile_has_limits_too(self):
        for dev, cause in (("[" * 30_000 + "]" * 30_000, "is damaged"), ("[" * 500_000 + "]" * 500_000, "more than 64 ?KiB")):
            with self.subTest(cause):
                self.save('{"bootstrap": ["127.0.0.1:0"], "dev": %s}' % dev, "home/.config/pessoa/profiles/p.json")
                self.fails(2, "p.json .*" + cause, "profile", "print", "p")

    def test_files_as_people_save_them_give_the_same_result(self):
        self.start()
        self.save("", "app.log")
        samples = {NODE: '# café\nrack = "a"\ndata = "d"\n',
                   CONNECT: '# café\n[source.a]\ntype = "file"\npaths = ["app.log"]\ntopic = "a"\n',
                   ("topic", "list", "--client-settings"): "# café\nclient.id=shop\nenable.idempotence=true\n"}
        for command, text in samples.items():
            expected = self.ok(*command, self.save(text)).out
            for encoding, end in (("utf-8-sig", "\r\n"), ("utf-16", "\r\n"), ("utf-32", "\n"), ("utf-8", "\r")):
                with self.subTest(command=command, encoding=encoding):
                    self.assertEqual(self.ok(*command, self.save(text.strip().replace("\n", end).encode(encoding))).out, expected)
        self.fails(2, "given line 1 is not UTF-8.*iconv", *NODE, self.save(samples[NODE].encode("cp1252")))

    def test_client_settings_may_have_capitals(self):
        self.start()
        command = "topic", "list", "--client-settings"
        for line in ("enable.idempotence=True", "CLIENT.ID=shop"):
            with self.subTest(line):
                self.ok(*command, self.save(line))
        self.fails(2, "line 1: .*249 bytes", *command, self.save("CLIENT.ID=" + "x" * 250))
        self.fails(2, "line 1: .*did you mean 'client.id'", *command, self.save("CLIENT.IDS=shop"))
        self.assertNotRegex(self.fails(2, "line 1 ", *command, self.save("TrustNoOne==")).err, re.compile(b"trust", re.I))


if __name__ == "__main__":
    unittest.main(verbosity=2)
