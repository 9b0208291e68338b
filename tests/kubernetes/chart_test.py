"""What the chart renders and refuses, and how a pod starts its node. These tests need Helm, but no cluster."""
import json
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy/helm/pessoa"


def template(values, name="pessoa", *flags):
    return subprocess.run(["helm", "template", name, CHART, "--namespace=streams", "--values=-", *flags],
                          input=json.dumps({"image": "pessoa:1", **values}), capture_output=True, text=True, timeout=60)


class Chart(unittest.TestCase):
    def render(self, *flags, **values):
        done = template(values, "pessoa", *flags)
        self.assertEqual(done.returncode, 0, done.stderr)
        return {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all(done.stdout) if each}

    def node_template(self, **values):
        return self.render(**values)["StatefulSet", "pessoa"]["spec"]["template"]

    def test_chart_refuses_values_that_cannot_work(self):
        for values, words in (({"image": ""}, "set the value image"), ({"replica": 5}, "replica"), ({"replicas": 0}, "replicas"),
                              ({"storage": {"size": "20GB"}}, "size"), ({"settings": {"data": "/x"}}, "remove settings.data"),
                              ({"external": {"enabled": True}}, "needs external.host"),
                              ({"insecure": True, "external": {"enabled": True, "host": "h"}}, "remove insecure"),
                              ({"insecure": True, "secret": "s"}, "remove insecure"),
                              ({"settings": {"insecure": True}}, "settings.insecure"),
                              ({"podLabels": {"app.kubernetes.io/name": "x"}}, "remove it from podLabels"),
                              ({"external": {"enabled": True, "host": "h", "type": "LoadBalancer"}}, "{ordinal}"),
                              ({"console": {"enabled": True}}, "console.tlsSecret"),
                              ({"queries": {"q": {"sql": "x"}}}, "[query.NAME]"), ({"connectors": {"c": {"config": "x"}}}, "pipelines"),
                              ({"pipelines": {"p": {"replicas": 1}}}, "file"), ({"apply": {"prune": True}}, "need apply.file")):
            with self.subTest(values):
                done = template(values)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(words, done.stderr)
        self.assertIn("host names", template({}, "my.pessoa").stderr)

    def test_chart_renders_the_values_of_the_manual_without_a_secret_of_its_own(self):
        blocks = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/kubernetes.md").read_text(), re.S)
        values = {key: value for block in blocks if "namespace:" not in block for key, value in yaml.safe_load(block).items()}
        objects = self.render(podMonitor={"enabled": True}, **values)
        self.assertLessEqual({("Deployment", "pessoa-pipeline-shop"), ("Service", "pessoa-2-external"), ("PodMonitor", "pessoa")},
                             set(objects))
        self.assertEqual([each.get("data") for (kind, _), each in objects.items() if kind == "Secret"], [None])
        self.assertEqual(objects["ConfigMap", "pessoa-apply"]["data"]["apply.toml"], values["apply"]["file"])
        self.assertEqual(sorted(objects["ConfigMap", "pessoa-pipeline-shop"]["data"]), ["ca.pem", "pipeline.toml"])

    def pods(self, *flags, **values):
        """The templates of all kinds of pods, by the name of their part."""
        objects = self.render(*flags, pipelines={"p": {"file": "x"}}, console={"enabled": True, "insecure": True}, **values)
        return {each["metadata"]["labels"]["app.kubernetes.io/name"]: each["spec"]["template"]
                for (kind, _), each in objects.items() if kind in ("StatefulSet", "Deployment", "Job")}

    def test_chart_gives_the_secret_only_to_nodes_and_jobs(self):
        def holders(**values):
            return {name for name, pod in self.pods(**values).items() for volume in pod["spec"].get("volumes", [])
                    if volume.get("secret", {}).get("secretName") == values.get("secret", "pessoa")}

        self.assertEqual(holders(), {"pessoa", "pessoa-prepare", "pessoa-rollout"})
        self.assertEqual(holders(secret="own"), holders())
        self.assertEqual(holders(insecure=True), set())

    def test_chart_leaves_the_ids_to_openshift_and_labels_every_pod(self):
        for name, pod in self.pods("--api-versions=security.openshift.io/v1", podLabels={"a": "b"}, podAnnotations={"c": "d"}).items():
            self.assertEqual(sorted(pod["spec"]["securityContext"]), ["fsGroupChangePolicy", "runAsNonRoot", "seccompProfile"], name)
            self.assertEqual((pod["metadata"]["labels"]["a"], pod["metadata"]["annotations"]["c"]), ("b", "d"), name)
        self.assertNotIn("runAsUser", self.node_template(podSecurityContext={"runAsUser": None})["spec"]["securityContext"])

    def test_chart_listens_on_both_families(self):
        for name, pod in self.pods(external={"enabled": True, "host": "[2001:db8::1]"}).items():
            self.assertNotIn("0.0.0.0", json.dumps(pod), name)
        self.assertIn({"name": "PESSOA_HOST", "value": "::"}, self.node_template()["spec"]["containers"][0]["env"])

    def test_chart_restarts_no_node_for_a_change_of_size(self):
        self.assertEqual(self.node_template(), self.node_template(replicas=5, storage={"size": "1Ti"}))

    def test_chart_passes_settings_as_they_were_written(self):
        settings = {"auto-create": True, "memory-budget": 2 ** 31, "oauth-issuer": 'a "$(POD_NAME)"'}
        variables = {each["name"]: each.get("value") for each in self.node_template(settings=settings)["spec"]["containers"][0]["env"]}
        self.assertEqual([variables["PESSOA_AUTO_CREATE"], variables["PESSOA_MEMORY_BUDGET"], variables["PESSOA_OAUTH_ISSUER"]],
                         ["on", "2147483648", 'a "$$(POD_NAME)"'])

    def test_chart_lets_only_pods_within_the_count_join(self):
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "pessoa").write_text('#!/bin/sh\necho "$@"\n')
            Path(folder, "pessoa").chmod(0o755)

            def arguments(pod, count):
                variables = {"PATH": f"{folder}:{os.defpath}", "POD_NAME": f"a-b-{pod}", "NODE_COUNT": str(count), "DOMAIN": "d",
                             "DNS_CACHE_SECONDS": "0", "PESSOA_RACK": "r", "PESSOA_DATA": folder}
                return subprocess.run(["bash", CHART / "files/start-node.sh"], env=variables, capture_output=True, text=True,
                                      check=True, timeout=60).stdout.strip()

            self.assertEqual(arguments(0, 1), "start --new")
            self.assertEqual(arguments(1, 2), "start --new --join a-b-0.d:18881,a-b-1.d:18881 --rejoin on")
            self.assertEqual(arguments(10, 11), "start --new --join a-b-0.d:18881,a-b-1.d:18881,a-b-2.d:18881 --rejoin on")
            self.assertEqual(arguments(3, 3), "start")
            self.assertEqual(arguments(1, 1), "start")


if __name__ == "__main__":
    unittest.main(verbosity=2)
