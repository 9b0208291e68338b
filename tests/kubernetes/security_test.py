"""A release is secured by default, each worker has only its rights, and an open release of the last version gets there by an upgrade."""
import json
import re
import shlex

from helm_release import CHART, IMAGE, NAME, OLD_CHART, OLD_IMAGE, PESSOA, ReleaseTest, environment, must, query, run, wait_until
from ledger import Load

TOPICS = {"file": "[topics.orders]\n[topics.payroll]\n"}
STATEMENT = "INSERT INTO totals SELECT shop, sum(amount) AS total FROM orders GROUP BY shop"
TOTALS = {"totals": query(STATEMENT)}
ORDER = '{"shop": "a", "amount": 2}\n'


class Security(ReleaseTest):
    def test_default_release_is_closed_and_workers_have_only_their_rights(self):
        notes = self.upgrade()
        self.check_closed()
        login = self.folder / "ana.conf"
        login.write_text(self.in_node(*shlex.split(re.search(r"-- (pessoa user create .*) >", notes)[1])))
        self.assertEqual(self.as_stranger("topic", "create", "first", "--client-settings", login)[0], 0)

        def copy_of(topic):
            return {"copy": {"file": f'[sink.copy]\ntype = "file"\ntopics = ["{topic}"]\ndirectory = "/tmp/copy"\n'}}

        self.upgrade(apply=TOPICS, pipelines=TOTALS | copy_of("payroll"), registry={"enabled": True, "insecure": True})
        self.pessoa("produce", "orders", stdin=ORDER)
        self.await_records("totals", '"total":2')
        connector = self.login_of("pipeline-copy")
        self.assertEqual(self.readable_with(self.login_of("pipeline-totals")), ["orders", "totals"])
        self.assertEqual(self.readable_with(connector), ["payroll"])
        self.assertNotIn("password", self.read_secret(f"{NAME}-logins")[f"{NAME}-registry"])

        self.upgrade(pipelines=copy_of("totals"))
        self.assertEqual(self.readable_with(connector), ["totals"])
        self.assertEqual([user["name"] for user in self.report("user", "list")], ["ana", f"chart.{NAME}-pipeline-copy"])
        self.assertNotIn(f"{NAME}-pipeline-totals", self.read_secret(f"{NAME}-logins"))

    def check_closed(self):
        """On the ports for Pessoa's clients, Kafka's clients, metrics and peers."""
        node = f"{NAME}-0.{NAME}.{self.namespace}.svc"
        self.assertIn("TLS", self.as_stranger("topic", "list")[2])
        self.assertNotEqual(run(*self.in_cluster, "kcat", "-L", "-m", "2", "-b", self.kafka_bootstrap)[0], 0)
        answer = must(*self.in_cluster, "curl", "--silent", "--write-out", "%{http_code}", f"http://{node}:18882/metrics")
        self.assertRegex(answer, "40[13]$")
        _, _, log = run(*self.in_cluster, "timeout", "5", PESSOA, "start", "--data", self.folder / "stranger", "--join", f"{node}:18881",
                        "--host", self.get("pods/client")["status"]["podIP"], "--insecure")
        self.assertIn("--secret-file", log.rpartition(node)[2])
        self.assertEqual(self.why_not_whole(), "")

    def login_of(self, part):
        """A copy of the files that the part's pod has."""
        logins = self.read_secret(f"{NAME}-logins")
        (self.folder / "authority.pem").write_text(logins["authority.pem"])
        (self.folder / part).write_text(logins[f"{NAME}-{part}"].replace("/etc/pessoa-login", str(self.folder)))
        return self.folder / part

    def readable_with(self, login):
        return [topic for topic in ("orders", "payroll", "totals")
                if self.as_stranger("consume", topic, "-e", "--client-settings", login)[0] == 0]

    def test_workers_follow_a_rotation_of_the_secret(self):
        self.upgrade(replicas=1, apply=TOPICS, pipelines=TOTALS)
        old, new = self.read_secret(NAME)["secret"], must(PESSOA, "security", "secret")
        for lines in ([old, new], [new]):
            self.kubectl("patch", "secret", NAME, "--patch", json.dumps({"stringData": {"secret": "".join(lines)}}))
            self.variables["PESSOA_SECRET"] = "".join(lines)
            ask = *self.in_cluster, PESSOA, "security", "authority"
            wait_until(lambda: "" if run(*ask, env=environment(**self.variables))[1].count("BEGIN") == len(lines) else "the node lags")
            self.upgrade()
        self.pessoa("produce", "orders", stdin=ORDER)
        self.await_records("totals", '"total":2')

    def install_last_release(self, **values):
        self.chart = OLD_CHART
        self.upgrade(image=OLD_IMAGE, **values)
        self.chart = CHART

    def test_open_release_is_secured_by_one_upgrade(self):
        self.install_last_release(replicas=1, apply=TOPICS, queries={"totals": {"sql": STATEMENT}})
        self.pessoa("produce", "orders", stdin=ORDER)
        self.await_records("totals", '"total":2')
        self.upgrade(image=IMAGE, queries={}, pipelines=TOTALS)
        self.assertNotEqual(self.as_stranger("topic", "list")[0], 0)
        self.pessoa("produce", "orders", stdin=ORDER)
        self.await_records("totals", '"total":4')

    def test_kept_volumes_of_an_open_release_are_installed_open_and_then_secured(self):
        self.install_last_release(replicas=1, apply=TOPICS)
        self.pessoa("produce", "orders", stdin=ORDER)
        must(*self.helm("uninstall", NAME, "--wait"))
        wait_until(lambda: "pods are left" if self.node_pods() else "")
        self.assertIn("kept volumes", self.failing_upgrade(image=IMAGE))
        self.upgrade(image=IMAGE, insecure=True)
        self.upgrade(insecure=False)
        self.assertNotEqual(self.as_stranger("topic", "list")[0], 0)
        self.assertEqual(self.pessoa("consume", "orders", "-e"), ORDER)

    def test_workers_whose_prefixes_nest_are_refused(self):
        queries = {"a": query("INSERT INTO totals SELECT * FROM eu"), "b": query('INSERT INTO "totals.eu" SELECT * FROM payroll')}
        self.assertIn("sql-totals.eu.*", self.failing_upgrade(replicas=1, pipelines=queries))
        self.assertFalse(self.node_pods())

    def test_sink_of_all_topics_is_refused(self):
        lake = {"lake": {"file": '[sink.lake]\ntype = "iceberg"\ntopics = ["*"]\nto = "/tmp/lake"\n'}}
        self.assertIn("would also open connect.*", self.failing_upgrade(replicas=1, pipelines=lake))
        self.assertFalse(self.node_pods())

    def test_clients_without_a_login_keep_a_release_open(self):
        self.install_last_release()
        load = Load(self)
        with load.step("an upgrade that stays open"):
            self.upgrade(image=IMAGE, insecure=True)
        self.assertIsNone(self.get(f"secrets/{NAME}"))
        with load.step("an upgrade that brings the secret"):
            printed = self.failing_upgrade(insecure=False)
        self.assertRegex(printed, f"(?s)still serves everyone.* at {self.get('pods/client')['status']['podIP']} .*user create")
        load.check()
        self.in_node("pessoa", "security", "enforce", "--yes")
        self.upgrade(insecure=False)
        self.assertNotEqual(self.as_stranger("topic", "list")[0], 0)
