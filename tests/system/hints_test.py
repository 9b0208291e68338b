"""Hints name commands that exist and remedies that help, and settings are taken as people spell them."""
import json
import os
import re
import subprocess
import unittest
from pathlib import Path

from manual_test import ROOT, mistakes_of_command, offered
from tier import is_short_tier
from world import BINARY, World

SOURCE_FOLDERS = ["actors", "api", "client", "kafka", "node", "persistence", "protocol", "python", "schema", "services", "testkit", "tools"]
# Comments and characters are matched so that their quotes open no string. Adjacent literals are one text.
CPP_TOKEN = re.compile(r"""//[^\n]*|'(?:\\.|[^\\'\n])'|((?:"(?:\\.|[^"\\\n])*"\s*)+)""")
# At the start of a text or a line, in quotes, or after a colon; or anywhere before a subcommand.
HINT = re.compile(r"""(?P<lead>^ *|['`(]|: +)?(?<![\w./=-])pessoa(?P<words>(?: +(?:-{0,2}\w[\w=.@:/-]*(?<![.:])|\{\d?\}))+)""", re.M)
# Texts that begin with the product's name, and are no commands: versions, sentences, and the labels of derived keys and of offsets.
NO_COMMANDS = re.compile(r"\d|\{|(\w+ )?is |speaks |decoy|certificate|authority|began=")

COMMAND_FOR = re.compile(r'command_for\("([^"]+)"((?:[^()]|\((?:[^()]|\([^()]*\))*\))*)\)')


def texts_of(path):
    source = path.read_text(encoding="utf-8")
    if path.suffix not in (".cpp", ".hpp"):
        return re.findall(r"""['"`](pessoa [^'"`\n]*)""", source)
    built = [" ".join(("pessoa", verb, "NAME", *re.findall(r'"(-[^"]*)"', flags))) for verb, flags in COMMAND_FOR.findall(source)]
    return [re.sub(r'"\s*"', "", literal.strip()[1:-1]).replace("\\n", "\n") for literal in CPP_TOKEN.findall(source) if literal] + built


def commands_in(text):
    for found in HINT.finditer(text):
        words = found["words"].split()
        if (found["lead"] is not None or words[0] in offered()[0]) and not NO_COMMANDS.match(" ".join(words)):
            yield words


def all_commands(command=()):
    yield command
    for name in offered(*command)[0]:
        yield from all_commands((*command, name))


class Commands(World):
    maxDiff = 20_000

    def test_every_command_in_a_text_of_the_sources_exists(self):
        self.assertEqual([folder for folder in SOURCE_FOLDERS if not (ROOT / folder).is_dir()], [])
        paths = [path for folder in SOURCE_FOLDERS for path in (ROOT / folder).rglob("*") if path.suffix in (".cpp", ".hpp", ".py", ".js")]
        named = [(path, words) for path in paths for text in texts_of(path) for words in commands_in(text)]
        self.assertGreater(len(named), 150)
        self.assertEqual([f"{path.relative_to(ROOT)}: {mistake}" for path, words in named for mistake in mistakes_of_command(words)], [])

    def test_a_wrong_command_in_a_text_is_found(self):
        source = Path(self.path("a.cpp"))
        source.write_text(r"""auto a = '"'; // "pessoa no"
            fail("see 'pessoa topic "
                 "lst', or run: pessoa walk --help", "a defect of pessoa is bad; use pessoa txn list --closed",
                 command_for("group seek", name(of), "--too", 3));""")
        self.assertEqual([mistake for text in texts_of(source) for words in commands_in(text) for mistake in mistakes_of_command(words)],
                         ["'pessoa topic' has no subcommand lst", "'pessoa' has no subcommand walk",
                          "'pessoa txn list' has no flag --closed", "'pessoa group seek' has no flag --too"])

    def test_the_hint_of_a_wrong_flag_is_the_help_of_that_command(self):
        for command in list(all_commands())[::5 if is_short_tier else 1]:  # which has run each with --help
            if command not in (("simulate",), ("dev", "run")):  # they pass their arguments on
                self.fails(2, rf"\n  try: {' '.join(('pessoa', *command))} --help\n", *command, "--no-such-flag")


class Remedies(World):
    def test_an_address_without_a_host_gets_an_example(self):
        self.assertNotIn(b"try:", self.fails(2, "such as 127.0.0.1:18880", "topic", "list", "-b", "18880").err)
        self.assertNotIn(b"try:", self.fails(2, "not a valid name", "topic", "list", "--profile", "a b").err)
        Path(self.path("node.toml")).write_text("kafka-listen = 9092\n")
        self.fails(2, "the host is missing, as in 127.0.0.1:9092", "start", "--config", self.path("node.toml"), "--print-config")

    def test_help_is_a_command_too(self):
        for command in (), ("topic", "create"), ("sql",):
            self.assertEqual(self.ok("help", *command).out, self.ok(*command, "--help").out)
        self.assertIn(b"Usage: pessoa dev run", self.ok("help", "dev", "run", "--", "false").out)

    def test_a_program_with_flags_needs_two_hyphens(self):
        self.fails(2, "'-c' .*write -- before", "queue", "work", "mail", "wc", "-c")
        self.assertNotIn(b"write --", self.fails(2, "did you mean --from", "queue", "work", "mail", "--form").err)

    def test_a_scheme_is_not_taken_for_an_ipv6_address(self):
        self.fails(2, "leave out 'PLAINTEXT://'", "mirror", "run", "--from", "PLAINTEXT://127.0.0.1:1")

    def test_an_address_or_a_tilde_does_not_become_a_local_directory(self):
        self.start()
        self.ok("produce", "logs", "--create", stdin=b"line\n")
        place = Path(self.path("place"))
        place.mkdir()
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(place)
        for path, why in ("s3://lake/logs", "is an address"), ("ana@host:/logs", "is an address"), ("~/logs", "begins with ~"):
            self.fails(2, why, "backup", path)
            for connector in (f'[sink.a]\ntype = "file"\ntopics = ["logs"]\ndirectory = "{path}"\n',
                              f'[source.a]\ntype = "file"\ntopic = "logs"\npaths = ["{path}"]\n'):
                Path("c.toml").write_text(connector)
                self.fails(2, f"line 4: .*{why}", "connect", "run", "c.toml", "-e")
            self.assertIn(f"data {why}", self.ok("start", "--data", path, "--print-config").err.decode())
        self.fails(2, "begins with ~", "start", "--data", "data", "--bucket", "~/bucket", "--print-config")
        self.assertEqual(os.listdir(), ["c.toml"])
        self.ok("backup", "./monday:/at-10:00")

    def test_an_existing_user_and_a_wrong_certificate_get_no_hint_about_something_else(self):
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")
        self.start()
        self.ok("user", "create", "ana")
        self.assertNotIn(b"try:", self.fails(2, "'pessoa user alter' changes it", "user", "create", "ana").err)
        wrong = Path(self.path("wrong.pem"))
        wrong.write_text("no certificate\n")
        ended = self.run_command("start", "--data", self.path("other"), "--new", "--tls-cert", str(wrong), "--tls-key", str(wrong),
                                 *(f"--{name}=127.0.0.1:0" for name in ("listen", "peer-listen", "kafka-listen", "http-listen")))
        self.assertRegex(ended.err, b"wrong.pem has no certificate.*\n  try: pessoa start --help")

    def test_a_topic_that_the_cluster_creates_is_reported(self):
        self.start(None, "--auto-create", "on")
        self.ok("topic", "create", "orders")
        self.assertRegex(self.ok("produce", "ordrs", stdin=b"a\n").err, b"topic ordrs did not exist.*did you mean orders")
        self.assertNotIn(b"warning", self.ok("produce", "ordrs", stdin=b"a\n").err)

    def test_a_flag_with_an_empty_value_leaves_the_next_word_alone(self):
        self.start()
        self.ok("topic", "create", "t", "-p", "1")
        Path(self.path("g.csv")).write_text("a,b\n1,x\n,y\n")
        self.ok("produce", "t", "-f", "csv", "--null=", self.path("g.csv"))
        self.ok("produce", "t", "--key=", "--atomic", "-H", "--name=", stdin=b"z\n")
        self.assertEqual(self.ok("consume", "t", "--decode=", "-e", "-f", r"%k|%v\n").out.splitlines(),
                         [b'|{"a":"1","b":"x"}', b'|{"a":null,"b":"y"}', b"|z"])
        self.run_command("group", "seek", "--topic", "t", "--to", "end", "--group=", "--dry-run")
        self.ok("group", "seek", "g", "--topic", "t", "--to", "end", "--dry-run=")
        self.assertEqual(self.ok("group", "list", "--output", "json").json(), [])
        self.fails(4, "t-value", "produce", "t", "--encode=", self.path("g.csv"))
        self.assertEqual(self.ok("queue", "work", "q", "--from", "t", "-n", "1", "--", "echo", "--a=", "b").out, b"--a= b\n")
        self.assertIn(b'"--name"', self.ok("consume", "t", "-e", "-f", "json").out)

    def test_an_address_that_overrides_a_profile_says_so(self):
        address = self.start().rpc
        self.assertIn(b"wins over --profile near", self.ok("topic", "list", "-b", address, "--profile", "near").err)

    def test_a_command_in_a_hint_has_no_control_characters(self):
        self.start()
        ended = self.fails(2, "duckdb -c", "sql", "WITH RECURSIVE a AS (SELECT 'x\ty\\') SELECT * FROM a")
        word = re.search(r"duckdb -c (.*)", ended.err.decode())[1]
        self.assertTrue(word.isprintable(), word)
        printed = subprocess.run(["bash", "-c", f"printf %s {word}"], capture_output=True, check=True).stdout
        self.assertIn(b"SELECT 'x\ty\\'", printed)

    def test_a_node_logs_json_also_when_it_cannot_start(self):
        data = self.path('a "b"')
        node = self.start(data, "--log-format", "json")
        second = self.run_command("start", "--data", data, "--log-format", "json", "--listen", "127.0.0.1:0", "--kafka-listen", "off",
                                  "--http-listen", "off", "--peer-listen", "127.0.0.1:0")
        self.assertEqual(node.end(), 0)
        lines = [json.loads(line) for line in (node.errors() + second.err.decode()).splitlines()]
        self.assertEqual({tuple(line) for line in lines}, {("time", "level", "part", "message")})
        self.assertRegex(lines[0]["time"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")
        self.assertIn(("info", "node", "stopped"), [(line["level"], line["part"], line["message"]) for line in lines])
        self.assertEqual((second.status, lines[-1]["level"]), (1, "error"))
        self.assertIn(data, lines[-1]["message"])

    def test_usual_spellings_are_accepted(self):
        for level in "INFO", "warn":
            self.start(self.path(level), "--log-level", level, "--listen-first", "off", "--memory-budget", "512MB")
        self.ok("topic", "create", "t", "-c", "retention.ms=1y", "-c", "segment.ms=2w")
        config = self.ok("topic", "describe", "t", "--output", "json").json()["config"]
        self.assertEqual((config["retention.ms"], config["segment.ms"]), (str(365 * 86_400_000), str(14 * 86_400_000)))
        self.assertRegex(self.ok("topic", "describe", "t").out, rb"segment.ms +14d")

    def test_the_type_of_a_connector_may_be_spelled_postgresql(self):
        def refusal(name):
            Path(self.path("c.toml")).write_text(f'[source.shop]\ntype = "{name}"\n')
            return self.fails(2, "url", "connect", "check", self.path("c.toml")).err
        self.assertEqual({refusal("postgresql"), refusal("PostgreSQL")}, {refusal("postgres")})

    def test_client_settings_may_have_quotes_and_comments(self):
        address = self.start().rpc
        del self.env["PESSOA_BOOTSTRAP"]
        file = Path(self.path("client.conf"))
        for form in '"{}"', "'{}'  # ours", "{} # it's \"ours\"", "{}\t#":
            file.write_text(f"bootstrap.servers = {form.format(address)}\nlinger.ms={form.format(5)}\n")
            self.ok("topic", "list", "--client-settings", str(file))
        for other, warns in ("{}", True), ('"{}"', False):  # a password may have quotes of its own
            file.write_text(f'bootstrap.servers={other.format(address)}\nsasl.password="secret"\n')
            said = self.fails(2, "need security.protocol", "topic", "list", "--client-settings", str(file)).err
            self.assertEqual((b"sasl.password is taken with its quotes" in said, b"secret" in said), (warns, False))

    def test_the_help_begins_with_what_pessoa_does(self):
        self.assertRegex(self.ok("--help").out.splitlines()[0], rb"^Pessoa stores streams of events .* Kafka's clients")

    def test_applications_and_connectors_are_listed(self):
        self.start()
        self.assertIn(b"no stream application", self.ok("streams", "list").err)
        self.assertIn(b"no connector", self.ok("connect", "list").err)
        Path(self.path("app.log")).write_text("{}\n")
        Path(self.path("c.toml")).write_text('[source.logs]\ntype = "file"\npaths = ["app.log"]\ntopic = "logs"\n')
        self.ok("connect", "run", self.path("c.toml"), "-e")
        self.assertRegex(self.ok("connect", "list").out, rb"\nlogs +source file +0 +1 stopped\n")
        self.assertEqual([each["name"] for each in self.ok("connect", "list", "--output", "json").json()["connectors"]], ["logs"])
        self.ok("produce", "mine.topology", "--create", stdin=b"no application\n")
        self.ok("topic", "create", "out")
        worker = self.enterContext(subprocess.Popen([BINARY, "sql", "--name", "copy", "INSERT INTO out SELECT * FROM logs"], env=self.env,
                                                    stderr=subprocess.DEVNULL))
        self.addCleanup(worker.kill)
        self.ok("consume", "out", "-n", "1")
        self.assertRegex(self.ok("streams", "list").out, rb"\ncopy +Stable +1 +1 +\d+ +running +\S+ +\S+ +\S+\n$")
        self.assertEqual([each["application"] for each in self.ok("streams", "list", "--output", "json").json()["applications"]], ["copy"])
        Path(self.path("grouped.conf")).write_text("group.id=billing\ngroup.instance.id=first\n")
        grouped = "--client-settings", self.path("grouped.conf")
        self.assertIn(b"\ncopy ", self.ok("streams", "list", *grouped).out)
        self.assertIn(b"\nlogs ", self.ok("connect", "list", *grouped).out)
        consumed = self.ok("consume", "out", "-e", *grouped)
        self.assertEqual((consumed.out, b"give -g" in consumed.err), (b"{}\n", True))


if __name__ == "__main__":
    unittest.main(verbosity=2)
