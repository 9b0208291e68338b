"""A release of the chart in a namespace of its own, which enforces the Pod Security level `restricted`. For tests inside the test bed."""
import base64
import json
import os
import shutil
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from testbed import api, images, pods
from testbed.layout import ROOT

CHART = ROOT / "deploy/helm/pessoa"
NAME = "pessoa"
IMAGE, NEXT_IMAGE, BROKEN_IMAGE = "pessoa:1", "pessoa:2", "pessoa:broken"
# The last release. scripts/build-release has put its programs into its sources.
OLD_IMAGE, OLD_TREE = "pessoa:old", Path(os.environ.get("PESSOA_OLD_TREE", "PESSOA_OLD_TREE is not set"))
OLD_CHART = OLD_TREE / CHART.relative_to(ROOT)
PESSOA = str(images.folder_of(IMAGE) / "root/usr/bin/pessoa")  # a copy, so a build may replace the original meanwhile
PATIENCE = 300  # seconds
NEVER_READY = """#!/bin/bash
[ "$1" = start ] || exec /usr/libexec/pessoa "$@"
trap 'exit 0' TERM
sleep infinity &
wait
"""


def build_images():
    images.build(IMAGE, [Path(os.environ["PESSOA_BIN"]).with_name(name) for name in images.PROGRAMS])
    images.build(OLD_IMAGE, [OLD_TREE / "build/release" / name for name in ("pessoa", "pessoa-streams")])
    images.derive(NEXT_IMAGE, IMAGE)
    root = images.derive(BROKEN_IMAGE, IMAGE)
    (root / "usr/libexec").mkdir()
    for name in images.PROGRAMS:
        (root / "usr/bin" / name).rename(root / "usr/libexec" / name)
    (root / "usr/bin/pessoa").write_text(NEVER_READY)
    (root / "usr/bin/pessoa").chmod(0o755)


def environment(**variables):
    return {name: value for name, value in os.environ.items() if not name.startswith("PESSOA_")} | variables


def run(*command, stdin="", env=None):
    """Returns the status, stdout and stderr."""
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, env=env or environment(), timeout=3 * PATIENCE)
    return done.returncode, done.stdout, done.stderr


def must(*command, **options):
    status, out, err = run(*command, **options)
    assert status == 0, f"{' '.join(map(str, command))} ended with status {status}:\n{out}{err}"
    return out


def wait_until(obstacle, patience=PATIENCE):
    """Waits until `obstacle` returns no text, and otherwise fails with its last one."""
    deadline = time.monotonic() + patience
    while text := obstacle():
        assert time.monotonic() < deadline, f"after {patience} s: {text}"
        time.sleep(1)


def is_ready(pod):
    return "deletionTimestamp" not in pod["metadata"] and any(
        condition["type"] == "Ready" and condition["status"] == "True" for condition in pod["status"].get("conditions", []))


def query(sql):
    """The values of a pipeline with one query."""
    return {"file": f"[query.only]\nsql = {json.dumps(sql)}\n"}


class ReleaseTest(unittest.TestCase):
    helm_program = "helm"
    chart = CHART

    def setUp(self):
        self.namespace = self._testMethodName.removeprefix("test_").replace("_", "-")[:30].rstrip("-")
        self.folder = Path(tempfile.mkdtemp())
        self.values = {"image": IMAGE}
        self.variables = {}
        self.bootstrap_from(f"{self.namespace}.svc", f"{NAME}-bootstrap")
        level = {"pod-security.kubernetes.io/enforce": "restricted"}
        assert api.call("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace, "labels": level}}), "the namespace exists"
        self.addCleanup(self.remove_namespace)
        self.start_client_pod()

    def remove_namespace(self):
        shutil.rmtree(self.folder)
        self.kubectl("delete", "statefulsets,deployments,jobs,services", "--all", "--wait=false")
        self.kubectl("delete", "pods", "--all", "--grace-period=1")
        self.kubectl("delete", "namespace", self.namespace, "--wait=false")
        self.kubectl("delete", "clusterroles,clusterrolebindings", f"pessoa-zones.{NAME}.{self.namespace}", "--ignore-not-found")

    def start_client_pod(self):
        """The clients of the tests use its network, so a drain must not meet it."""
        wait_until(lambda: "" if self.get("serviceaccounts/default") else "the namespace has no service account")
        security = {"runAsNonRoot": True, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
                    "seccompProfile": {"type": "RuntimeDefault"}}
        api.call("POST", f"/api/v1/namespaces/{self.namespace}/pods", {
            "metadata": {"name": "client"},
            "spec": {"nodeName": "machine-3", "terminationGracePeriodSeconds": 1,
                     "containers": [{"name": "client", "image": IMAGE, "command": ["sleep", "infinity"], "securityContext": security}]}})
        wait_until(lambda: "" if is_ready(self.get("pods/client")) else "the clients' pod is not ready")
        self.in_cluster = pods.in_network(self.namespace, "client")

    # -- Kubernetes --

    def get(self, path):
        return api.get(f"/api/v1/namespaces/{self.namespace}/{path}")

    def kubectl(self, *arguments):
        return must("kubectl", "--namespace", self.namespace, *arguments)

    def create_secret(self, name, **entries):
        api.call("POST", f"/api/v1/namespaces/{self.namespace}/secrets", {"metadata": {"name": name}, "stringData": entries})

    def use_own_secret(self, name="own"):
        self.variables["PESSOA_SECRET"] = must(PESSOA, "security", "secret").strip()
        self.create_secret(name, secret=self.variables["PESSOA_SECRET"])
        self.values["secret"] = name

    def read_secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in self.get(f"secrets/{name}").get("data", {}).items()}

    def stateful_set(self):
        return api.get(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{NAME}")

    def node_pods(self):
        return {pod["metadata"]["name"]: pod for pod in self.get(f"pods?labelSelector=app.kubernetes.io/name={NAME}")["items"]}

    def pod_ids(self):
        return {name: pod["metadata"]["uid"] for name, pod in self.node_pods().items()}

    def pod_images(self):
        return [pod["spec"]["containers"][0]["image"] for pod in self.node_pods().values()]

    def claims(self):
        return {claim["metadata"]["name"]: claim for claim in self.get("persistentvolumeclaims")["items"]}

    # -- Helm --

    def helm(self, *arguments):
        return [self.helm_program, "--namespace", self.namespace, *arguments]

    def upgrade_command(self, flags, values):
        (self.folder / "values.json").write_text(json.dumps(values))
        return self.helm("upgrade", "--install", NAME, self.chart, "--values", self.folder / "values.json", "--wait",
                         "--timeout=10m", *flags)

    def upgrade(self, *flags, **changes):
        """Installs or upgrades. When Helm has ended, the cluster must be as the values say, without any further wait."""
        self.values |= changes
        status, out, err = run(*self.upgrade_command(flags, self.values))
        self.assertEqual(status, 0, out + err + self.kubectl("get", "pods"))
        self.check_deployed()
        return out

    def failing_upgrade(self, *flags, **changes):
        """Returns what Helm has printed. Later upgrades do not have these changes."""
        status, out, err = run(*self.upgrade_command(flags, self.values | changes))
        self.assertNotEqual(status, 0, out + err)
        return out + err

    def check_deployed(self):
        if self.chart == CHART and not self.values.get("insecure"):
            self.variables["PESSOA_SECRET"] = self.read_secret(self.values.get("secret") or NAME)["secret"].strip()
        self.assertEqual(self.why_not_whole(), "")
        self.assertEqual({pod["spec"]["containers"][0]["image"] for pod in self.node_pods().values() if is_ready(pod)},
                         {self.values["image"]})

    # -- Pessoa --

    def bootstrap_from(self, domain_of_pods, service_for_kafka):
        self.variables["PESSOA_BOOTSTRAP"] = ",".join(f"{NAME}-{ordinal}.{domain_of_pods}:18880" for ordinal in range(3))
        self.kafka_bootstrap = f"{service_for_kafka}.{self.namespace}.svc:9092"

    def pessoa(self, *arguments, stdin=""):
        return must(*self.in_cluster, PESSOA, *arguments, stdin=stdin, env=environment(**self.variables))

    def await_records(self, topic, text):
        command = *self.in_cluster, PESSOA, "consume", topic, "-e"
        wait_until(lambda: "" if text in run(*command, env=environment(**self.variables))[1] else f"topic {topic} lacks {text}")

    def as_stranger(self, *arguments):
        """Runs the command in a pod, without the secret."""
        return run(*self.in_cluster, PESSOA, *arguments, env=environment(PESSOA_BOOTSTRAP=self.variables["PESSOA_BOOTSTRAP"]))

    def in_node(self, *command):
        return must(*pods.in_container(self.namespace, f"{NAME}-0"), *command)

    def report(self, *arguments):
        return json.loads(self.pessoa(*arguments, "--output", "json"))

    def nodes(self):
        """By the name of the pod."""
        return {node["rpc"].partition(".")[0]: node for node in self.report("cluster", "info")["nodes"]}

    def why_not_whole(self):
        """Whole means that each wanted pod is ready, and that these are all the members."""
        wanted = [f"{NAME}-{ordinal}" for ordinal in range(self.values.get("replicas", 3))]
        ready = sorted(name for name, pod in self.node_pods().items() if is_ready(pod))
        if ready != wanted:
            return f"the ready pods are {ready}"
        members = self.report("cluster", "info")["nodes"]
        if sorted((node["rpc"].partition(".")[0], node["state"]) for node in members) != [(name, "up") for name in wanted]:
            return f"the members are {members}"
        return ""

    def kafka_settings(self, user):
        """Creates an administrator, and returns the file of its settings for librdkafka. An open cluster needs only the address."""
        file = self.folder / f"{user}.conf"
        login = self.pessoa("user", "create", user, "--admin", "--for", "librdkafka") if "PESSOA_SECRET" in self.variables else ""
        file.write_text(f"{login}\nbootstrap.servers={self.kafka_bootstrap}\n")
        return file
