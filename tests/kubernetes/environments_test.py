"""The chart as a dependency, under a quota, with an assigned uid and a late Secret; and rendered for kubectl."""
import json

from helm_release import CHART, IMAGE, NAME, PESSOA, ReleaseTest, must, run, wait_until


class Environments(ReleaseTest):
    def test_dependency_under_a_quota_with_a_random_uid_and_a_late_secret(self):
        shop = self.folder / "shop"
        for folder in ("charts", "templates"):
            (shop / folder).mkdir(parents=True)
        (shop / "charts/pessoa").symlink_to(CHART)
        (shop / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "shop", "version": "1.0.0"}))
        (shop / "templates/objects.yaml").write_text("\n---\n".join(json.dumps({"apiVersion": "v1", **each}) for each in (
            {"kind": "Service", "metadata": {"name": "shop"}, "spec": {"ports": [{"port": 80}]}},
            {"kind": "Secret", "metadata": {"name": "late"}, "stringData": {"secret": must(PESSOA, "security", "secret")}})))
        self.kubectl("create", "quota", "quota", "--hard=limits.memory=8Gi,limits.cpu=8")
        values = {"image": IMAGE, "replicas": 1, "spread": "machines", "secret": "late",
                  "podSecurityContext": {"runAsUser": 1000680000, "runAsGroup": None, "fsGroup": 1000680000}}

        def upgrade(**changes):
            status, out, err = run(*self.helm("upgrade", "--install", "shop", shop, "--values=-", "--wait"),
                                   stdin=json.dumps({"pessoa": values | changes}))
            return status, out + err

        self.assertIn("must specify limits.cpu", upgrade(upgrade={"timeout": "3s"})[1])
        values["resources"] = {"limits": {"cpu": "1", "memory": "1Gi"}}
        status, printed = upgrade()
        self.assertEqual(status, 0, printed)
        self.variables = {"PESSOA_BOOTSTRAP": f"shop-pessoa-0.{self.namespace}.svc", "PESSOA_SECRET": self.read_secret("late")["secret"]}
        self.assertEqual(list(self.nodes()), ["shop-pessoa-0"])
        self.assertIn("fullnameOverride to shop-pessoa", upgrade(fullnameOverride="other")[1])

    def test_rendered_chart_is_applied_by_kubectl(self):
        self.values |= {"replicas": 1, "spread": "machines"}
        for topic in ("first", "second"):
            values = self.values | {"apply": {"file": f"[topics.{topic}]\n"}}
            manifests = must(*self.helm("template", NAME, CHART, "--values=-"), stdin=json.dumps(values))
            must("kubectl", "--namespace", self.namespace, "apply", "--filename=-", stdin=manifests)
            wait_until(lambda: "" if self.get_jobs() == ["Complete"] * 2 else f"the Jobs are {self.get_jobs()}")
            self.check_deployed()
            self.assertIn(topic, self.pessoa("topic", "list"))

    def get_jobs(self):
        return [line.split()[1] for line in self.kubectl("get", "jobs", "--no-headers").splitlines()]
