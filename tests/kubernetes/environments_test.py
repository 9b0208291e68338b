"""The chart as a dependency, under a quota, with an assigned uid and a late Secret; and rendered for kubectl."""
import json
import tempfile
from pathlib import Path

from helm_release import CHART, NAME, OLD_CHART, OLD_IMAGE, PESSOA, ReleaseTest, must, query, run, wait_until


class Environments(ReleaseTest):
    def make_parent(self, chart, *objects):
        parent = Path(tempfile.mkdtemp(dir=self.folder))
        for folder in ("charts", "templates"):
            (parent / folder).mkdir()
        (parent / "charts/pessoa").symlink_to(chart)
        (parent / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "shop", "version": "1.0.0"}))
        (parent / "templates/objects.yaml").write_text("\n---\n".join(json.dumps({"apiVersion": "v1", **each}) for each in objects))
        return parent

    def upgrade_parent(self, release, parent, fails=False, **changes):
        status, out, err = run(*self.helm("upgrade", "--install", release, parent, "--values=-", "--wait"),
                               stdin=json.dumps({"pessoa": self.values | changes}))
        self.assertEqual(status != 0, fails, out + err)
        return out + err

    def test_dependency_under_a_quota_with_a_random_uid_and_a_late_secret(self):
        secret = must(PESSOA, "security", "secret")
        shop = self.make_parent(CHART, {"kind": "Service", "metadata": {"name": "shop"}, "spec": {"ports": [{"port": 80}]}},
                                {"kind": "Secret", "metadata": {"name": "late"}, "stringData": {"secret": secret}})
        self.kubectl("create", "quota", "quota", "--hard=limits.memory=8Gi,limits.cpu=8")
        self.values |= {"replicas": 1, "spread": "machines", "secret": "late",
                        "podSecurityContext": {"runAsUser": 1000680000, "runAsGroup": None, "fsGroup": 1000680000}}
        self.assertIn("must specify limits.cpu", self.upgrade_parent("shop", shop, fails=True, upgrade={"timeout": "3s"}))
        self.values["resources"] = {"limits": {"cpu": "1", "memory": "1Gi"}}
        self.upgrade_parent("shop", shop)
        self.variables = {"PESSOA_BOOTSTRAP": f"shop-pessoa-0.{self.namespace}.svc", "PESSOA_SECRET": secret}
        self.assertEqual(list(self.nodes()), ["shop-pessoa-0"])
        self.assertIn("fullnameOverride to shop-pessoa", self.upgrade_parent("shop", shop, fails=True, fullnameOverride="other"))

    def test_secured_dependency_of_the_last_release_keeps_its_name_and_its_worker(self):
        self.use_own_secret()
        self.values |= {"replicas": 1, "apply": {"file": "[topics.a]\n"}, "pipelines": {"q": query("INSERT INTO b SELECT n FROM a")}}
        self.upgrade_parent(NAME, self.make_parent(OLD_CHART), image=OLD_IMAGE)
        parent = self.make_parent(CHART)
        self.assertIn(f"fullnameOverride to {NAME}", self.upgrade_parent(NAME, parent, fails=True))
        self.upgrade_parent(NAME, parent, fullnameOverride=NAME)
        self.check_deployed()
        log = self.kubectl("logs", f"--selector=app.kubernetes.io/name={NAME}-rollout", "--tail=-1")
        self.assertRegex(log, f"(?s)added the rule.*replacing {NAME}-0", "the worker has waited for the nodes")
        self.pessoa("produce", "a", stdin='{"n": 1}\n')
        self.await_records("b", '"n":1')

    def test_rendered_chart_is_applied_by_kubectl(self):
        self.values |= {"replicas": 1, "spread": "machines"}
        for topic in ("first", "second"):
            values = self.values | {"apply": {"file": f"[topics.{topic}]\n"}}
            manifests = must(*self.helm("template", NAME, CHART, "--values=-"), stdin=json.dumps(values))
            must("kubectl", "--namespace", self.namespace, "apply", "--filename=-", stdin=manifests)
            wait_until(lambda: "" if self.get_jobs() == ["Complete"] * 2 else f"the Jobs are {self.get_jobs()}")
            self.check_deployed()
            self.assertIn(topic, self.pessoa("topic", "list"))

    def test_failed_rollout_of_a_rendered_chart_is_repeated_by_the_step_of_the_manual(self):
        self.values |= {"replicas": 1, "spread": "machines", "apply": {"file": "[topics.a]\npartitions = 1\n"}}
        good = must(*self.helm("template", NAME, CHART, "--values=-"), stdin=json.dumps(self.values))
        # The Jobs keep their names, as when the cause lies outside the values.
        for manifests, state in ((good.replace("partitions = 1", "partitons = 1"), "Failed"), (good, "Complete")):
            self.kubectl("delete", "jobs", f"--selector=app.kubernetes.io/instance={NAME}")
            must("kubectl", "--namespace", self.namespace, "apply", "--filename=-", stdin=manifests)
            wait_until(lambda: "" if self.get_jobs() == [state] * 2 else f"the Jobs are {self.get_jobs()}")
        self.check_deployed()

    def get_jobs(self):
        return [line.split()[1] for line in self.kubectl("get", "jobs", "--no-headers").splitlines()]
