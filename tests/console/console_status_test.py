"""`pessoa status` and the overview: each kind of trouble on real processes, its command, and its end."""
import os
import re
import signal
import struct
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from browser import Browser
from bucket_command_world import BucketCommandWorld
from console_login_test import basic
from console_world import MARKUP, ROOT, ConsoleWorld
from kafka_wire import Connection
from local_server import LocalServer
from record_history import write_transaction
from s3_stand_in import S3StandIn
from secured_world import SecuredWorld
from tier import long_test
from world import BINARY, PATIENCE, Ended, suspend

PATIENT = "--timeout", f"{PATIENCE // 2}s"
ODD_NAMES = ["$(touch executed) `touch executed`; touch executed", "it's \\' ~ *", "--help", "++", "[a,b]", "list", MARKUP,
             "two\nlines\x1b[2J'; touch executed #", "é\u202e"]


class StatusWorld(ConsoleWorld):
    def report(self, *flags, env=None):
        ended = self.run_command("status", "--output", "json", *flags, env=env)
        self.assertTrue(ended.out, ended)
        report = ended.json()
        self.assertEqual([each for each in report["findings"] if not each["remedy"]], [])
        self.assertEqual(ended.status == 0, report["ok"], ended)
        return report

    def finding(self, severity, pattern, *flags):
        last = []

        def find():
            last[:] = self.report(*(flags or PATIENT))["findings"]
            return next((each for each in last if each["severity"] == severity and re.search(pattern, each["message"])), None)
        try:
            return self.until(find, pattern)
        except AssertionError as failure:
            raise AssertionError(f"{failure}: {last}") from None

    def until_quiet(self):
        try:
            self.until(lambda: not self.report(*PATIENT)["findings"])
        finally:
            self.assertIn(b"nothing needs attention", self.ok("status", *PATIENT).out)

    def paste(self, command):
        """In another directory, and without the variables that name the cluster."""
        folder = Path(self.path("elsewhere"))
        folder.mkdir(exist_ok=True)
        env = {name: value for name, value in self.env.items() if not name.startswith("PESSOA_")}
        ended = subprocess.run(["bash", "-c", command], cwd=folder, capture_output=True, timeout=PATIENCE, check=False,
                               env={**env, "PATH": os.path.dirname(BINARY) + ":" + env["PATH"]})
        self.assertEqual(list(folder.iterdir()), [], command)
        return Ended(ended.returncode, ended.stdout, ended.stderr)

    def assert_named(self, browser, severity, pattern, help_pattern):
        """The command and the overview name it, and the printed command says more."""
        finding = self.finding(severity, pattern)
        self.assertIn(f"try: {finding['command']}\n", self.run_command("status", "--all", *PATIENT).out.decode())
        self.assertRegex(self.paste(finding["command"]).out.decode(), help_pattern)
        browser.wait(lambda: re.search(pattern, browser.text(".findings"), re.M), pattern)
        browser.see(finding["command"], ".findings code")
        browser.see("Remedy: " + finding["remedy"], ".findings")

    def assert_fits_a_screen(self, out):
        self.assertLess(sum(max(1, -(-len(line) // 80)) for line in out.decode().splitlines()), 24, out.decode())

    def add_groups(self, node, names):
        self.ok("group", "seek", names[0], "--topic", "orders", "--to", "start")
        with Connection(node.kafka) as connection:
            for name in names:
                self.until(lambda: connection.ask("offset_commit", 8, group_id=name, generation_id_or_member_epoch=-1, name="orders",
                                                  partition_index=0, committed_offset=0)["error_code"] == [0])


class Troubles(StatusWorld):
    bucket, bucket_flags = BucketCommandWorld.bucket, BucketCommandWorld.bucket_flags
    break_bucket, mend_bucket = BucketCommandWorld.break_bucket, BucketCommandWorld.mend_bucket

    def cause_troubles(self):
        """One of each kind on one node, except for the cluster's own health."""
        self.source = self.start(self.path("source"), "--peer-listen", "127.0.0.1:0")
        self.write("clicks", ["one"])
        self.start(None, *self.bucket_flags())
        self.write("orders", [{"amount": 5}])
        self.ok("topic", "create", "totals")
        self.until_quiet()

        self.spawn("mirror", "run", "--from", self.source.kafka, "--topic", "clicks")
        self.until(lambda: self.run_command("mirror", "status").status == 0, "the mirror")
        self.source.end()

        self.webhook_status = 503
        server = LocalServer(self.addCleanup, lambda _: (self.webhook_status, ""))
        Path(self.path("in.jsonl")).write_text("no JSON\n")
        self.connectors = self.run_connectors(server.url, 'select = "*, id AS _key"')
        self.webhook_url = server.url

        self.write("payments", [{"amount": "12,50"}])
        self.query = "INSERT INTO totals SELECT amount * 2 AS twice FROM payments"
        self.assertNotEqual(self.spawn("sql", self.query).wait(PATIENCE), 0)

        self.ok("queue", "work", "mail", "--from", "orders", "-e", "--keep-stderr", "--", "sh", "-c", "echo bad JPEG >&2; exit 65")
        self.write("visits", ["a", "b", "c"])
        self.ok("group", "seek", "billing", "--topic", "visits", "--to", "start")
        self.break_bucket()
        self.write("visits", ["d"])

    def run_connectors(self, url, select):
        Path(self.path("connect.toml")).write_text(
            f'[source.loader]\ntype = "file"\ntopic = "loaded"\npaths = ["{self.path("in.jsonl")}"]\n{select}\n'
            f'[sink.webhook]\ntype = "http"\ntopics = ["orders"]\nurl = "{url}"\n')
        return self.spawn("connect", "run", self.path("connect.toml"))

    def test_each_trouble_is_named_with_a_command_that_helps_and_ends_when_it_is_mended(self):
        self.cause_troubles()
        api = self.start_console()
        browser = Browser(self, api.url)
        browser.visit("overview")
        for trouble in [("failed", r"bucket.*\.tmp", r"problem .*\.tmp"),
                        ("failed", "the mirror of clicks is stopped", self.source.kafka),
                        ("failed", "connector loader is blocked", "last error.*in.jsonl"),
                        ("failed", "connector webhook is retrying.*503", "last error.*503"),
                        ("failed", "query sql-totals has failed.*12,50", "(?s)(?=.*12,50).*INSERT INTO totals"),
                        ("failed", "queue mail has 1 dead job", "bad JPEG"),
                        ("warning", "queue mail has no workers", "workers +0"),
                        ("warning", "group billing has no members, and is 4 records behind", "visits +0 +0 +4 +4")]:
            self.assert_named(browser, *trouble)
        ended = self.run_command("status", *PATIENT)
        self.assertEqual(ended.status, 3, ended)
        self.assert_fits_a_screen(ended.out)
        parts = {**dict.fromkeys(["bucket", "mirrors", "connectors", "queries", "queues"], "failed"), "groups": "warning"}
        for report in self.report(*PATIENT), api.get("status?timeoutSeconds=30"):
            self.assertEqual(report["parts"], {**report["parts"], **parts})
        page = self.metrics(api, 0)
        for part, severity in parts.items():
            self.assertRegex(page, f'pessoa_status_findings{{part="{part}",severity="{severity}"}} [1-9]')

        # A connector that ends while it is blocked does not look like one that was stopped on purpose.
        self.connectors.terminate()
        self.connectors.wait(PATIENCE)
        self.finding("failed", "connector loader has no workers, and was blocked")

        self.mend_bucket()
        self.start_source_again()
        self.webhook_status = 200
        self.run_connectors(self.webhook_url, "")
        self.spawn("sql", "--on-bad-record", "skip", self.query)
        self.ok("queue", "retry", "mail")
        self.until(lambda: self.report(*PATIENT)["ok"], "only warnings")
        self.assertRegex(self.ok("status", *PATIENT).out.decode(), "(?s)1 waiting job.*4 records behind.*nothing has failed")
        self.metrics(api, 1)
        self.spawn("queue", "work", "mail", "--", "true")
        self.ok("consume", "visits", "-g", "billing", "-e")
        self.until_quiet()
        browser.see("Nothing needs attention")

    def start_source_again(self):
        bootstrap, former = self.env["PESSOA_BOOTSTRAP"], self.source
        self.start(self.path("source"), "--listen", former.rpc, "--kafka-listen", former.kafka, "--peer-listen", former.at["peer"],
                   new=False)
        self.env["PESSOA_BOOTSTRAP"] = bootstrap

    def metrics(self, api, ok):
        page = api.request("GET", "status/metrics?timeoutSeconds=30").body.decode()
        self.assertIn(f"\npessoa_status_ok {ok}\n", page)
        for name in re.findall(r"pessoa_status_\w+", (ROOT / "packaging/prometheus/alerts.yml").read_text()):
            self.assertIn(f"# TYPE {name} ", page)
        return page

    def test_a_node_that_hangs_is_named_and_the_command_does_not_wait_for_it(self):
        self.start_three_nodes()
        self.write("orders", ["a"])
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "end")
        browser = Browser(self, self.start_console().url)
        browser.visit("overview")
        silent = self.nodes[0]
        self.addCleanup(silent.process.send_signal, signal.SIGCONT)
        suspend(silent.process)
        # It is the first address. The next assertions hold before and after the controller has fenced it.
        report = self.report("--timeout", "4s")
        self.assertEqual((report["ok"], report["parts"]["cluster"]), (False, "failed"), report)
        self.assertRegex(" ".join(each["message"] for each in report["findings"]), "node 1 (does not answer|is down|is fenced)")
        alone = self.report("-b", silent.rpc, "--timeout", "300ms")
        self.assertRegex(alone["findings"][0]["message"], r"cannot be reached.* within [23]?\d?\d ms|within 300 ms")
        self.assertEqual(list(alone["parts"].values()), ["failed"] + 6 * ["unknown"])

        finding = self.finding("failed", "node 1 is (down|fenced)", "-b", self.nodes[1].rpc, "--timeout", "4s")
        self.assertRegex(self.paste(finding["command"]).out.decode(), rf"1 +(down|fenced) +{silent.rpc}")
        browser.see("The cluster is unhealthy")
        browser.see("node 1 is", ".findings")
        silent.process.send_signal(signal.SIGCONT)
        self.until_quiet()
        browser.see("Nothing needs attention")

    @long_test
    def test_a_query_is_stalled_while_its_output_is_offline_and_lost_when_it_is_killed(self):
        self.start_three_nodes()
        self.write("orders", [{"amount": 5}])
        self.ok("topic", "create", "totals", "-p", "1", "--replicas", "1")
        command = "sql", "--client-config", "session.timeout.ms=6000", "INSERT INTO totals SELECT amount FROM orders"
        worker = self.spawn(*command)
        self.until(lambda: self.ok("consume", "totals", "-e").out, "a result")
        leader = self.ok("topic", "describe", "totals", "--output", "json").json()["partitions"][0]["leader"]
        number, node = next((at + 1, each) for at, each in enumerate(self.nodes) if each.at["node"] == str(leader))
        node.end(signal.SIGKILL)
        self.write("orders", [{"amount": 6}])
        browser = Browser(self, self.start_console().url)
        browser.visit("overview")
        self.assert_named(browser, "failed", "query sql-totals is stalled", "stalled")
        self.start(self.path(str(number)), "--listen", node.rpc, "--peer-listen", node.at["peer"], new=False)
        self.until_quiet()
        worker.kill()
        self.finding("failed", "query sql-totals has lost its workers")
        self.spawn(*command)
        self.until_quiet()

    def start_on_a_bucket_that_hangs(self):
        """The group billing is about to read evicted records. Returns the event that ends the hang."""
        self.env = {name: value for name, value in self.env.items() if not name.startswith("AWS_") and not name.lower().endswith("_proxy")}
        store, released = S3StandIn(self.addCleanup), threading.Event()
        self.addCleanup(released.set)
        self.env.update(AWS_ACCESS_KEY_ID=store.USER, AWS_SECRET_ACCESS_KEY=store.PASSWORD)
        self.start(None, *self.bucket_flags(f"s3://bucket?endpoint={store.url}"))
        self.ok("topic", "create", "orders", "-p", "1", "-c", "local.retention.ms=1")
        self.write("orders", ["a", "b"])
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")
        self.until(lambda: self.run_command("bucket", "--topic", "orders", "--output", "json").json()["partitions"][0]["localStart"] == 2)
        store.fault = lambda _: released.wait(2 * PATIENCE) and None
        self.write("orders", ["c"])
        return released

    def test_the_command_does_not_wait_for_a_bucket_that_hangs(self):
        self.start_on_a_bucket_that_hangs()
        self.finding("warning", "group billing has no members, and is up to 3 records behind", "--timeout", "1s")

    @long_test
    def test_a_bucket_that_hangs_fails_when_a_request_has_timed_out(self):
        released = self.start_on_a_bucket_that_hangs()
        self.assertEqual(self.finding("failed", "timed out")["part"], "bucket")
        released.set()
        self.until(lambda: self.report(*PATIENT)["ok"], "the bucket")


class Reports(StatusWorld):
    @long_test
    def test_a_thousand_groups_fit_a_screen_and_a_report_that_is_late_is_not_ok(self):
        node = self.start()
        self.write("orders", ["a", "b"])
        self.add_groups(node, [f"g{number}" for number in range(1000)])
        ended = self.ok("status", *PATIENT)
        self.assert_fits_a_screen(ended.out)
        self.assertRegex(ended.out.decode(), r"(?s)more +99\d not shown.*nothing has failed; 1,000 warnings")
        everything = self.paste(re.findall("try: (.*)", ended.out.decode())[-1] + " " + " ".join(PATIENT))
        self.assertEqual(everything.out.count(b"try: pessoa group describe"), 1000)
        for milliseconds in 1, 3, 10, 30, 100:
            report = self.report("--timeout", f"{milliseconds}ms")
            lagging = [each for each in report["findings"] if each["severity"] == "warning"]
            self.assertTrue(len(lagging) == 1000 or report["parts"]["groups"] == "unknown" and not report["ok"], report["parts"])
        self.assertFalse(self.report("--timeout", "1ms")["ok"])
        self.fails(2, "between", "status", "--timeout", "0s")

    def test_markers_and_topics_with_borrowed_names_are_no_findings(self):
        self.start()
        self.ok("topic", "create", "orders", "-p", "1")
        write_transaction(self, "orders", ["a", "b"], True)
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "2")
        for name in "connect.events", "network.topology":
            self.write(name, ["a"])
        self.ok("topic", "create", "connect.empty")
        self.until_quiet()

    def test_any_name_can_be_printed_and_pasted(self):
        node = self.start()
        self.write("orders", ["a"])
        self.add_groups(node, ["plain", "x" * 1000, "zero\0byte", *ODD_NAMES])
        self.ok("queue", "create", "--from", "orders", "--", "-q")
        self.assertNotRegex(self.ok("status", "--all", *PATIENT).out.decode(), "[\0-\t\x0b-\x1f\u202e]")
        commands = {each["name"]: each["command"] for each in self.report(*PATIENT)["findings"]}
        for name in "plain", *ODD_NAMES:
            ended = self.paste(commands[name].replace("describe", "describe --output json", 1))
            self.assertEqual((ended.status, ended.status or ended.json()["id"]), (0, name), f"{commands[name]}: {ended}")
            self.assertNotIn(b"\x1b", self.paste(commands[name]).out)
        self.assertIn(b"name     -q\n", self.paste(commands["-q"]).out)
        self.assertEqual({commands["x" * 1000], commands["zero\0byte"]}, {"pessoa group list -b " + node.rpc})

        self.ok("profile", "use", "near", "-b", node.rpc)
        command = self.report(*PATIENT, env={"PESSOA_BOOTSTRAP": ""})["findings"][-1]["command"]
        self.assertIn("--profile near", command)
        self.assertEqual(self.paste(command).status, 0)


class Losses(StatusWorld):
    def setUp(self):
        super().setUp()
        self.node = self.start(None, "--upkeep-interval", "200ms")
        self.ok("topic", "create", "orders", "-p", "1")

    def delete_records(self, topic, before):
        with Connection(self.node.kafka) as connection:
            answer = connection.ask("delete_records", None, name=topic, partition_index=0, offset=before, timeout_ms=1000 * PATIENCE)
        self.assertEqual(answer["error_code"], [0])

    def assert_warns(self, pattern):
        """Returns how the finding's command has ended."""
        report = self.report(*PATIENT)
        found = [each for each in report["findings"] if re.search(pattern, each["message"])]
        self.assertEqual((report["ok"], len(found)), (True, 1), report)
        return self.paste(found[0]["command"])

    def test_a_sink_whose_topic_is_deleted_has_failed(self):
        self.write("orders", ["a"])
        Path(self.path("connect.toml")).write_text(f'[sink.files]\ntype = "file"\ntopics = ["orders"]\ndirectory = "{self.path("out")}"\n')
        worker = self.spawn("connect", "run", self.path("connect.toml"))
        self.until(lambda: b"running" in self.run_command("connect", "status", "files").out, "the sink")
        self.ok("topic", "delete", "orders", "--yes")
        with self.subTest("status"):
            self.assertRegex(self.run_command("status", "--all", *PATIENT).out.decode(),
                             "failed +connector files .*topic orders does not exist")
        self.assertIn(b"its topic orders does not exist", self.ok("connect", "status", "files").out)
        self.assertEqual(self.ok("connect", "status", "--output", "json").json()["connectors"][0]["missingTopics"], ["orders"])
        self.ok("topic", "create", "orders", "-p", "1")
        self.assertNotIn(b"its topic", self.run_command("status", *PATIENT).out)
        worker.terminate()
        worker.wait(PATIENCE)

    def test_records_that_were_deleted_unread_are_a_warning(self):
        self.write("orders", ["a", "b", "c"])
        self.ok("queue", "create", "mail", "--from", "orders")
        self.ok("queue", "seek", "mail", "--to", "start")
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "1")
        self.ok("group", "seek", "audit", "--topic", "orders", "--to", "end")
        self.delete_records("orders", 3)
        with self.subTest("queue"):
            self.assertIn(b"expired  3", self.assert_warns("queue mail has lost up to 3 unfinished jobs").out)
        described = self.assert_warns("group billing has no members, and has lost up to 2 unread records")
        self.assertIn(b"deleted unread", described.err)
        self.ok("group", "seek", "billing", "--to", "start")
        self.assertEqual(self.report(*PATIENT)["parts"]["groups"], "ok")

    def assert_has_remedy(self, pattern, remedy, metric):
        self.assertIn(remedy, self.finding("warning", pattern)["remedy"])
        self.assertRegex(self.ok("status", "--all", *PATIENT).out.decode(), r"\nremedy   \w")
        self.assertEqual(self.nodes[0].metric(metric), 1)

    def test_a_partition_that_no_member_of_a_stable_group_has_is_a_warning(self):
        self.ok("topic", "alter", "orders", "-p", "2")
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")
        with Connection(self.nodes[0].kafka) as member:
            topics = struct.pack(">hih", 0, 1, 6) + b"orders"
            joined = member.ask("join_group", 3, group_id="billing", session_timeout_ms=120_000, rebalance_timeout_ms=10_000, member_id="",
                                protocol_type="consumer", name="range", metadata=topics + struct.pack(">i", -1))
            member.ask("sync_group", 2, group_id="billing", generation_id=joined["generation_id"][0], member_id=joined["member_id"][0],
                       assignment=topics + struct.pack(">iii", 1, 0, -1))
            self.assert_has_remedy("group billing subscribes to orders-1, which none", "restart one of its members",
                                   'pessoa_group_unassigned_partitions{group="billing",topic="orders"}')
        described = self.ok("group", "describe", "billing", "--output", "json").json()
        self.assertEqual(described["unassigned"], [{"topic": "orders", "partition": 1}])

    def test_a_group_behind_removed_tombstones_is_a_warning(self):
        self.ok("topic", "create", "prices", "-p", "1", "-c", "cleanup.policy=compact", "-c", "delete.retention.ms=1",
                "-c", "max.compaction.lag.ms=100", "-c", "min.cleanable.dirty.ratio=0")
        self.ok("produce", "prices", "-f", "json", stdin=b'{"key": "a", "value": "1"}\n')
        self.ok("consume", "prices", "-g", "copier", "-o", "start", "-e")
        self.ok("produce", "prices", "-f", "json", stdin=b'{"key": "a", "value": null}\n')

        def is_purged():
            self.ok("produce", "prices", "-f", "json", stdin=b'{"key": "b", "value": "1"}\n')
            return b"a" not in self.ok("consume", "prices", "-o", "start", "-e", "-f", "%k").out
        self.until(is_purged)
        self.assert_has_remedy("group copier may have missed deletions in prices-0", "delete.retention.ms",
                               'pessoa_group_missed_deletions_partitions{group="copier",topic="prices"}')

    def test_dead_jobs_fail_only_while_a_letter_is_left(self):
        self.write("orders", ["a", "b"])
        self.ok("queue", "work", "mail", "--from", "orders", "-e", "--", "sh", "-c", "exit 65")
        self.delete_records("mail.dead", 1)
        listed = self.paste(self.finding("failed", "queue mail has 2 dead jobs")["command"])
        with self.subTest("hint"):
            self.assertIn(b"pessoa queue retry", listed.err)
        for name, status, lose in [("retention", 0, lambda: self.delete_records("mail.dead", 2)),
                                   ("deleted", 4, lambda: self.ok("topic", "delete", "mail.dead", "--yes")),
                                   ("created again", 0, lambda: self.ok("topic", "create", "mail.dead"))]:
            with self.subTest(name):
                lose()
                self.assert_warns("queue mail cannot retry 2 dead jobs, because the letters are gone")
                retry = self.run_command("queue", "retry", "mail")
                self.assertEqual(retry.status, status, retry)
                self.assertRegex(retry.err.decode(), "2 dead records; records whose letters are gone stay dead")

    def test_only_a_late_report_names_the_timeout(self):
        self.assertNotIn(b"--timeout", self.ok("status", *PATIENT).err)
        self.assertIn(b"raise --timeout", self.run_command("status", "--timeout", "1ms").err)
        self.node.end()
        self.assertNotIn(b"--timeout", self.run_command("status", *PATIENT).err)

    @long_test
    def test_the_console_finds_a_failed_query_among_a_thousand_topics(self):
        self.write("orders", [{"amount": "12,50"}])
        self.assertNotEqual(self.spawn("sql", "INSERT INTO totals SELECT amount * 2 AS twice FROM orders").wait(PATIENCE), 0)
        api = self.start_console()
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda n: api.call("POST", "topics", {"name": f"topic-{n}", "partitions": 1}), range(1000)))
        api.get("throughput")
        self.assertEqual(api.get("status?timeoutSeconds=30")["parts"]["queries"], "failed")
        self.assertIn(b"\npessoa_status_ok 0\n", api.request("GET", "status/metrics?timeoutSeconds=30").body)


class Rights(StatusWorld, SecuredWorld):
    def test_a_cluster_with_a_secret_that_serves_everyone_is_a_warning(self):
        self.start(self.path("0"), "--peer-listen", "127.0.0.1:0").end()
        self.nodes.pop().log.close()
        self.save("secret", self.ok("security", "secret").out)
        node = self.node("--metrics-open", "on")
        self.assertIn("pessoa security enforce", self.finding("warning", "has a secret, but is permissive")["remedy"])
        self.assertEqual((self.run_command("status", *PATIENT).status, node.metric("pessoa_cluster_permissive")), (0, 1))
        self.ok("security", "enforce")
        self.until_quiet()

    def test_it_says_what_the_caller_may_not_see(self):
        self.node()
        self.write("orders", ["a"])
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")
        self.ok("topic", "create", "connect.secret")
        self.assertEqual(self.paste(self.finding("warning", "billing")["command"]).status, 0)
        bob = "--client-settings", self.user("bob"), *PATIENT
        ended = self.run_command("status", *bob)
        self.assertEqual(ended.status, 5, ended)
        self.assertNotRegex(ended.out.decode(), "billing|secret")
        self.assertEqual(set(self.report(*bob)["parts"].values()), {"hidden"})
        api = self.start_console()
        self.assertEqual(api.get("status", basic("bob")), self.report(*bob))
        self.assertEqual(api.request("GET", "status/metrics").status, 401)

        for rule in ("describe", "--cluster"), ("describe", "--group", "*"), ("read", "--topic", "*"):
            self.ok("acl", "add", "bob", *rule)
        self.assertEqual(self.paste(self.finding("warning", "billing", *bob)["command"]).status, 0)
        shown = [each["command"] for each in api.get("status", basic("bob"))["findings"] if each["name"] == "billing"]
        self.assertEqual(shown, ["pessoa group describe billing"], "-b would leave out the login of the user's profile")
        self.ok("status", *bob)
        self.ok("acl", "add", "bob", "all", "--topic", "connect.secret", "--deny")
        self.finding("hidden", "all topics", *bob)


if __name__ == "__main__":
    unittest.main(verbosity=2)
