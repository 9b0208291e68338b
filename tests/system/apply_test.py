"""`pessoa apply`: plans, mistakes, destructive changes and pruning, on open and on secured nodes."""
import json
import os
import signal
import subprocess
import unittest
from pathlib import Path

from secured_world import SecuredWorld
from tier import long_test
from world import BINARY, PATIENCE, reserve_port

EXAMPLE = str(Path(os.environ.get("PESSOA_EXAMPLE_SOURCES", Path(__file__).resolve().parents[2] / "examples"), "apply", "shop.toml"))
PRUNE = ("--prune", "--allow-destructive")


def avro(*fields, name="Order"):
    return json.dumps({"type": "record", "name": name, "fields": [{"name": each, "type": kind} for each, kind in fields]})


def subject(name, schema, more=""):
    return f"[schemas.{name}]\ntype = 'avro'\ntext = '{schema}'\n{more}\n"


class ApplyWorld(SecuredWorld):
    def apply(self, text, *flags, file="cluster.toml", env=None):
        """The plan that was carried out, as 'ACTION KIND NAME'."""
        plan = self.ok("apply", self.save(file, text), "--output", "json", *flags, env=env).json()
        self.notes = "\n".join(plan["notes"])
        self.leftovers = [f"{each['kind']} {each['name']}" for each in plan.get("leftovers", [])]
        self.assertEqual({change["done"] for change in plan["changes"]} - {"--dry-run" not in flags}, set())
        return [f"{change['action']} {change['kind']} {change['name']}" for change in plan["changes"]]

    def refused(self, status, pattern, text, *flags, env=None):
        return self.fails(status, pattern, "apply", self.save("cluster.toml", text), "--wait", "0s", *flags, env=env)

    def shown(self, *command):
        return self.ok(*command, "--output", "json").json()

    def names(self, noun, *flags):
        return sorted(each["name"] for each in self.shown(noun, "list", *flags))

    def config(self, noun, name, key):
        return self.shown(noun, "describe", name)["config"][key]

    def login(self, user, password):
        settings = (f"security.protocol=sasl_ssl\nssl.ca.location={self.authority()}\n"
                    f"sasl.username={user}\nsasl.password={password}\n")
        return "--client-settings", self.save("login", settings)


class OpenCluster(ApplyWorld):
    def setUp(self):
        super().setUp()
        self.start()

    def test_a_mistake_names_its_line_and_changes_nothing(self):
        self.ok("topic", "create", "old", "-p", "2")
        self.ok("schema", "add", "old-value", self.save("old.avsc", avro(("id", "long"))))
        mistakes = [
            (2, "[topics.a]\npartitons = 3", "no key 'partitons'; did you mean partitions"),
            (1, "[topic.a]", "did you mean topics"),
            (1, "[topics.shop.orders]", "needs quotes"),
            (2, "[topics.a]\npartitions = ", "not TOML"),
            (2, "[topics.a]\npartitions\u00a0= 1", "no-break space"),
            (2, "[topics.a]\npartitions = 0", "partitions"),
            (2, "[topics.a.config]\nretenton.ms = '1d'", "did you mean retention.ms"),
            (2, "[topics.a.config]\nretention.ms = '1 week'", "retention.ms"),
            (2, "[topics.a.config]\nremote.storage.enable = true", "--bucket"),
            (1, "[topics.__pessoa_apply]", "own topics"),
            (2, "[topics.old]\npartitions = 1", "has 2 partitions"),
            (2, "[topics.a]\nreplicas = 2", "the cluster has 1 node"),
            (2, "[queues.q]\ntopics = ['missing']", "does not exist"),
            (2, "[queues.q.config]\nshare.ordr = 'key'", "did you mean share.order"),
            (1, "[queues.q]\n[topics.'q.dead'.config]\ncleanup.policy = 'compact'", "would lose dead letters"),
            (2, "[users.a]\npassword_env = 'UNSET'", "'UNSET' is not set"),
            (2, "[users.a]\npassword_file = 'missing'", "missing"),
            (1, "[users.a]\nadmin = true", "exactly one of password_file"),
            (2, "[users.a]\npassword = 'trustno1'\nno_password = true", "keep the password out"),
            (2, "[users.a]\npassword = trustno1", "not TOML"),
            (1, "[users.a]\nno_password = true", "has no secret"),
            (1, "[[acls]]\nuser = 'a'\noperations = 'read'\ntopics = 'a'\nhost = 'web'", "nor an address"),
            (3, "[[quotas]]\nclient_id = 'a'\nproduce = 'fast'", "produce"),
            (3, subject("old-value", avro(("id", "boolean"))), "incompatible"),
            (3, subject("new-value", "{"), "Invalid schema"),
            (4, subject("new-value", avro(), "required = true"), "topic new, which is missing")]
        for line, text, pattern in mistakes:
            with self.subTest(text):
                ended = self.refused(2, rf"cluster\.toml line {line + 1}: .*{pattern}", f"[topics.fine]\n{text}\n")
                self.assertNotIn(b"trus", ended.out + ended.err)
        self.assertEqual([name for name in self.names("topic", "--internal") if name != "__consumer_offsets"], ["__pessoa_schemas", "old"])

    def test_changes_that_lose_records_or_move_keys_need_the_flag(self):
        def topic(*settings, partitions=1):
            return f"[topics.t]\npartitions = {partitions}\n[topics.t.config]\n" + "\n".join(settings) + "\n"
        month, compact = "retention.ms = '30d'", "cleanup.policy = 'compact'"
        self.apply(topic(month))
        for text in (topic("retention.ms = '29d'"), topic(month, "retention.bytes = '1TB'"), topic(month, partitions=2),
                     topic(month, "cleanup.policy = ['compact', 'delete']")):
            ended = self.refused(1, "--allow-destructive", text + "[topics.harmless]")
            self.assertRegex(ended.out.decode(), r"alter topic t: .*\(destructive: ")
        self.assertEqual(self.apply(topic(compact), "--dry-run", "--allow-destructive"), ["alter topic t"])
        self.assertEqual((self.names("topic"), self.apply(topic(month))), (["t"], []))

        self.assertEqual(self.apply(topic("retention.ms = 'unlimited'", "compression.type = 'lz4'")), ["alter topic t"])
        self.assertEqual(self.apply(topic("retention.ms = -1", "compression.type = 'lz4'")), [])
        self.apply(topic(compact, partitions=2), "--allow-destructive")
        described = self.shown("topic", "describe", "t")
        self.assertEqual((len(described["partitions"]), described["config"]["retention.ms"]), (2, "-1"))
        self.refused(1, "older records are deleted", topic(month, partitions=2))
        self.refused(1, "sooner", topic(compact, "delete.retention.ms = '1m'", partitions=2), "--dry-run")
        self.refused(1, "no longer wait for groups", topic(compact, "delete.retention.ms = '2d'", partitions=2), "--dry-run")
        daily = topic(compact, "delete.retention.ms = '1d'", partitions=2)
        self.refused(1, "no longer wait for groups", daily)
        self.assertEqual((self.apply(daily, "--allow-destructive"), self.apply(daily)), (["alter topic t"], []))

    def test_pruning_removes_only_what_this_file_has_created(self):
        self.ok("topic", "create", "earlier")
        self.apply("".join(f"[topics.{name}]\n" for name in ("earlier", "gone", "kept", "recreated", "shared")))
        self.assertEqual(self.apply("[topics.shared]\n[topics.other]", *PRUNE, file="other.toml"), ["create topic other"])
        self.ok("topic", "delete", "recreated", "--yes")
        self.ok("topic", "create", "recreated")
        self.assertEqual(self.apply("[topics.kept]"), [])
        self.assertRegex(self.notes, "topic gone .* --prune")
        self.refused(1, "topic gone: its records are deleted", "[topics.kept]", "--prune")
        self.refused(2, "the file is empty", "# nothing\n", "--prune")
        self.assertEqual(self.apply("[topics.kept]", *PRUNE), ["delete topic gone"])
        self.assertEqual(self.names("topic"), ["earlier", "kept", "other", "recreated", "shared"])

        self.apply("name = 'mine'\n[topics.kept]")
        self.nodes[0].end(signal.SIGKILL)
        self.start(new=False)
        self.assertEqual(self.apply("name = 'mine'", *PRUNE, file="moved.toml"), ["delete topic kept"])
        self.assertEqual(self.apply("", *PRUNE, file="other.toml"), ["delete topic other", "delete topic shared"])
        self.fails(2, "stdin: --prune must tell this file from others", "apply", "-", *PRUNE)

    @long_test
    def test_encodings_and_line_ends_make_no_difference(self):
        text = "[topics.t]\npartitions = 2\n" + f"[schemas.t-value]\ntype = 'avro'\ntext = '''\n{avro(('id', 'long'))}\n'''\n"
        self.assertEqual(len(self.apply(text)), 2)
        for encoding, end in (("utf-8-sig", "\r\n"), ("utf-16", "\r\n"), ("utf-8", "\r")):
            self.assertEqual(self.apply(text.replace("\n", end).encode(encoding)), [])
            self.refused(2, "line 2: ", text.replace("= 2", "= 1").replace("\n", end).encode(encoding))

    @long_test
    def test_queues_follow_the_file(self):
        topics = "[topics.a]\n[topics.b]\n"
        self.apply(topics + "[queues.q]\ntopics = 'a'\nconfig.share.delivery.count.limit = 3")
        changed = topics + "[queues.q]\ntopics = ['a', 'b']\nconfig.share.retry.backoff.ms = '2s'"
        self.assertEqual([self.apply(changed), self.apply(changed)], [["alter queue q"], []])
        self.assertEqual([self.config("queue", "q", key) for key in ("share.delivery.count.limit", "share.retry.backoff.ms")],
                         ["10", "2000"])
        self.ok("queue", "create", "by-hand", "--from", "b")
        self.refused(2, "topic b cannot be pruned, because queue by-hand", "", *PRUNE)
        self.refused(2, "line 2: .*dead letters of queue by-hand", "[topics.'by-hand.dead']\nconfig.cleanup.policy = 'compact'")
        self.refused(1, "queue q", topics, "--prune")
        self.assertEqual(self.apply("[topics.b]", *PRUNE), ["delete queue q", "delete topic a"])
        self.assertEqual((self.names("queue"), self.names("topic")), (["by-hand"], ["b", "by-hand.dead", "q.dead"]))

    @long_test
    def test_schemas_refer_to_each_other_change_and_are_pruned(self):
        def file(kind, level=""):
            return ("[topics.a]\n" + subject("money", avro(("cents", "long"), name="Money"))
                    + subject("a-value", avro(("id", kind), ("price", "Money")), f"references = 'Money=money'\nrequired = true\n{level}"))
        self.assertEqual(self.apply(file("int")), ["create topic a", "create schema money", "create schema a-value"])
        self.assertEqual(self.apply(file("int")), [])
        self.assertNotEqual(self.run_command("produce", "a", stdin=b"plain\n").status, 0)
        self.refused(2, "incompatible", file("string"))
        changed = file("string", "compatibility = 'none'")
        self.assertEqual([self.apply(changed), self.apply(changed)], [["alter schema a-value"], []])
        self.assertRegex(self.config("topic", "a", "value.schema.ids"), ":2,3$")
        self.assertEqual(self.apply(file("int")), ["alter schema a-value"])
        self.assertIn("latest version stays 2", self.notes)
        self.assertEqual(self.apply("[topics.a]", "--prune"), ["delete schema a-value", "delete schema money"])
        self.assertEqual(self.shown("schema", "list")["subjects"], [])
        self.ok("produce", "a", stdin=b"plain\n")

    @long_test
    def test_a_killed_run_is_completed_and_still_owns_its_topics(self):
        text = "".join(f"[topics.t{number}]\n" for number in range(60))
        for least in (1, 20, 40):
            with subprocess.Popen([BINARY, "apply", self.save("cluster.toml", text)], env=self.env, stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL) as run:
                self.nodes[0].until(lambda: len(self.names("topic")) >= least)
                run.kill()
        self.apply(text)
        self.assertEqual((len(self.names("topic")), self.apply(text)), (60, []))
        self.apply("", *PRUNE)
        self.assertEqual(self.names("topic"), [])

    def test_a_subject_that_release_0_6_has_recorded_without_an_id_is_pruned(self):
        self.apply("name = 'f'\n" + subject("old", avro(("id", "long"))))
        self.ok("produce", "__pessoa_apply", "-f", "%k %v\\n", stdin=b'["created","schema","old"] ["f",""]\n')
        self.assertEqual(self.apply("name = 'f'", *PRUNE), ["delete schema old"])

    @long_test
    def test_an_unconfirmed_creation_counts_only_while_the_file_lists_the_topic(self):
        self.apply("name = 'f'\n[topics.first]")
        for name in ("listed", "unlisted"):
            self.ok("produce", "__pessoa_apply", "-f", "%k %v\\n", stdin=f'["created","topic","{name}"] ["f",""]\n'.encode())
            self.ok("topic", "create", name)
        self.assertEqual(self.apply("name = 'f'\n[topics.listed]", *PRUNE), ["delete topic first"])
        self.assertEqual(self.apply("name = 'f'", *PRUNE), ["delete topic listed"])

    @long_test
    def test_a_restored_cluster_takes_the_file_and_prunes_no_restored_topic(self):
        self.apply("[topics.a]\npartitions = 2")
        self.ok("backup", self.path("backup"))
        self.start(self.path("second"))
        self.apply("[topics.b]")
        self.ok("restore", self.path("backup"))
        self.assertEqual(self.apply("[topics.a]\npartitions = 2\n[topics.b]"), [])
        self.assertEqual(self.apply("", *PRUNE), ["delete topic b"])

    @long_test
    def test_a_bucket_is_restored_into_a_cluster_that_has_had_a_file(self):
        bucket = "--bucket", self.path("bucket"), "--bucket-interval", "200ms", "--upkeep-interval", "100ms"
        text = "[topics.a.config]\nremote.storage.enable = true\nlocal.retention.ms = 1"
        lost = self.start(self.path("lost"), *bucket)
        self.apply(text)
        self.ok("produce", "a", stdin=b"kept\n")
        lost.until(lambda: "localStart" in self.shown("topic", "describe", "a")["partitions"][0])
        lost.end()
        self.start(self.path("new"), *bucket)
        self.apply("[[quotas]]\nclient_id = 'c'\nconsume = '1MB'", file="quotas.toml")
        self.ok("restore", self.path("bucket"))
        self.assertEqual((self.apply(text), self.apply("", *PRUNE), self.names("topic")), ([], [], ["a"]))

    @long_test
    def test_a_mirror_has_a_file_of_its_own_which_leaves_the_copies_alone(self):
        source = self.nodes[0]
        self.apply("[topics.a]")
        self.start(self.path("second"))
        mirror = subprocess.Popen([BINARY, "mirror", "run", "--from", source.kafka], env=self.env, stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL)
        self.addCleanup(mirror.wait, PATIENCE)
        self.addCleanup(mirror.kill)
        self.nodes[1].until(lambda: self.names("topic") == ["a"])
        self.refused(2, "line 1: topic a .* is a mirror", "[topics.a]\npartitions = 2", "--allow-destructive")
        self.assertEqual(self.apply("[topics.b]", *PRUNE), ["create topic b"])


class SecuredCluster(ApplyWorld):
    def test_the_example_is_applied_once_and_a_new_password_is_noticed(self):
        self.node()
        self.env.update(CHECKOUT_PASSWORD="first-secret", SHIPPING_PASSWORD="other-secret")
        planned = self.ok("apply", EXAMPLE, "--dry-run")
        self.assertEqual((self.names("user"), self.names("topic")), ([], []))
        first = self.ok("apply", EXAMPLE)
        self.assertEqual(first.out, planned.out)
        self.assertIn(b"create topic orders: 6 partitions, retention.ms=30d\n", first.out)
        self.assertEqual(self.shown("apply", EXAMPLE), {"changes": [], "leftovers": [], "notes": [], "dryRun": False})
        self.assertEqual(self.config("queue", "shipping", "share.retry.backoff.ms"), "5000")
        self.assertRegex(self.ok("quota", "list").out.decode(), "checkout .* producer_byte_rate +10.5 MB/s")
        self.ok("acl", "check", "shipping", "read", "--topic", "customers", "--host", "10.1.2.3")
        self.ok("produce", "orders", "--encode", *self.login("checkout", "first-secret"),
                stdin=b'{"id": 1, "customer": "ana", "cents": 5}\n')

        second = self.ok("apply", EXAMPLE, env={"CHECKOUT_PASSWORD": "second-secret\n"})
        self.assertEqual(second.out, b"alter user checkout: new password\n")
        self.fails(5, "password", "topic", "list", *self.login("checkout", "first-secret"))
        self.ok("topic", "list", *self.login("checkout", "second-secret"))
        self.assertNotIn(b"-secret", first.out + first.err + second.err)

    def test_pruning_spares_what_was_deleted_and_created_again_by_hand(self):
        self.node()
        schema = avro(("id", "long"))

        def things(name):
            return f"[users.{name}]\nno_password = true\n[queues.{name}]\ntopics = 'a'\n" + subject(name, schema)

        def create_again(name):
            self.ok("user", "delete", name)
            self.ok("user", "create", name, "--no-password")
            self.ok("queue", "delete", name, "--yes")
            self.ok("queue", "create", name, "--from", "a")
            self.ok("schema", "delete", name, "--yes")
            self.ok("schema", "add", name, self.save("order.avsc", schema))

        base = "name = 'f'\n[topics.a]\n"
        self.apply(base + things("own") + things("again") + things("listed") + things("old"))
        for kind in ("user", "queue", "schema"):  # as release 0.6 has recorded them
            self.ok("produce", "__pessoa_apply", "-f", "%k %v\\n", stdin=f'["created","{kind}","old"] ["f",""]\n'.encode())
        for name in ("again", "listed", "old"):
            create_again(name)
        self.ok("user", "alter", "own", "--admin")
        self.ok("user", "create", "root", "--no-password", "--admin")
        self.ok("queue", "alter", "own", "-c", "share.delivery.count.limit=3")
        self.ok("schema", "add", "own", self.save("order.avsc", avro()))
        self.assertEqual(self.apply(base + things("listed"), *PRUNE), ["delete schema own", "delete queue own", "delete user own"])
        self.assertEqual(self.notes.count("again is not known to be the one that this file has created"), 3)
        self.assertEqual(self.apply(base, *PRUNE), [])
        for kind, *flags in ("user",), ("queue", "--yes"), ("schema", "--yes"):
            self.ok(kind, "delete", "again", *flags)

    @long_test
    def test_pruning_spares_the_last_administrator_and_what_was_made_by_hand(self):
        self.node()
        self.save("root.txt", "\ufeffroot-secret\r\n")
        root = "[users.root]\npassword_file = 'root.txt'\nadmin = true\n"
        self.ok("acl", "add", "other", "read", "--topic", "by-hand")
        self.apply(root + "[users.app]\nno_password = true\nproduce = 'a'\n[[quotas]]\nuser = '*'\nmutations = 50.5")
        self.refused(2, "user root is the last administrator", "", *PRUNE)
        self.refused(2, "line 3: user root is the last administrator", root.replace("true", "false"))
        self.assertEqual([change.split()[1] for change in self.apply(root, "--prune", *self.login("root", "root-secret"))],
                         ["user", "acl", "acl", "quota"])
        self.assertEqual((self.names("user"), self.names("acl"), self.shown("quota", "list")), (["root"], ["by-hand"], []))

    @long_test
    def test_an_administrator_changes_its_own_password_and_cannot_prune_itself(self):
        self.node()
        admins = {name: f"[users.{name}]\npassword_env = 'PASSWORD'\nadmin = true\n" for name in "ab"}
        self.apply(admins["a"] + admins["b"] + "[topics.old]", env={"PASSWORD": "one"})
        self.refused(2, "its own login", admins["b"], *PRUNE, *self.login("a", "one"), env={"PASSWORD": "one"})
        self.assertEqual(self.apply(admins["a"], *PRUNE, *self.login("a", "one"), env={"PASSWORD": "two"}),
                         ["delete user b", "delete topic old", "alter user a"])
        self.assertEqual(self.apply(admins["a"], *self.login("a", "two"), env={"PASSWORD": "two"}), [])

    @long_test
    def test_a_refused_creation_is_reported_and_owns_nothing(self):
        self.node()
        login = "--client-settings", self.user("team")
        self.ok("acl", "add", "team", "all", "--topic", "a*", "--topic", "__pessoa_apply")
        ended = self.refused(5, "topic b: .*(\n.*)*1 of 2 changes are made", "[topics.a]\n[topics.b]", "--output", "json", *login)
        self.assertEqual([change["done"] for change in ended.json()["changes"]], [True, False])
        self.ok("topic", "create", "b")
        self.assertEqual(self.apply("[topics.a]\n[topics.b]"), [])
        self.assertEqual(self.apply("", *PRUNE), ["delete topic a"])

    @long_test
    def test_it_waits_for_a_cluster_that_is_still_starting(self):
        port = self.enterContext(reserve_port())
        address = f"127.0.0.1:{port.getsockname()[1]}"
        self.save("secret", self.ok("security", "secret").out)
        text = "[topics.t]\nreplicas = 3\n[queues.q]\ntopics = 't'\n[users.u]\npassword_file = 'secret'\n" + subject("t-value", avro())
        with subprocess.Popen([BINARY, "apply", self.save("cluster.toml", text), "--wait", f"{PATIENCE}s", "-b", address,
                               "--secret-file", self.path("secret")], env=self.env, stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE, text=True) as run:
            self.assertIn("waiting for a node", run.stderr.readline())
            self.node("--listen", address)
            self.assertTrue(any("waiting for more nodes" in line for line in run.stderr))
            self.node()
            self.node()
            self.assertEqual(run.wait(PATIENCE), 0, run.stderr.read())
        for node in self.nodes:
            self.assertEqual(self.apply(text, "-b", node.rpc), [])
        self.refused(1, "copies of the records", text.replace("= 3", "= 2"))


if __name__ == "__main__":
    unittest.main()
