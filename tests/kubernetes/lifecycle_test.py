"""Rollbacks, refused upgrades, uninstalling, a single node, the adoption of the plain manifests, and Helm 3."""
import json
import re

import yaml
from helm_release import BROKEN_IMAGE, IMAGE, NAME, NEXT_IMAGE, ReleaseTest, is_ready, must, wait_until
from ledger import Load
from testbed.layout import HELM_3, ROOT

PLAIN_MANIFESTS = ROOT / "tests/kubernetes/plain_manifests"


class Lifecycle(ReleaseTest):
    def test_rollback_of_a_failed_upgrade_and_of_a_larger_count(self):
        self.upgrade()
        load = Load(self)
        with load.step("a failed upgrade and its rollback"):
            self.failing_upgrade(image=BROKEN_IMAGE, upgrade={"timeout": "20s"})
            must(*self.helm("rollback", NAME, "1", "--wait"))
            self.check_deployed()
        with load.step("a fourth node with another image, and the rollback of both"):
            self.upgrade(image=NEXT_IMAGE, replicas=4)
            must(*self.helm("rollback", NAME, "1", "--wait"))
            self.values = {"image": IMAGE}
            self.check_deployed()
        load.check()

    def test_upgrade_stops_no_node_that_a_topic_needs(self):
        self.upgrade()
        self.pessoa("topic", "create", "strict", "--config", "min.insync.replicas=3")
        before = self.pod_ids()
        self.assertIn("upgrade.allowPause", self.failing_upgrade(image=NEXT_IMAGE, upgrade={"timeout": "5s"}))
        self.assertEqual(self.pod_ids(), before)
        self.upgrade(image=NEXT_IMAGE, upgrade={"allowPause": True})
        self.assertIn("strict", self.kubectl("get", "events", "--field-selector=reason=WritesPause"))

    def test_uninstall_keeps_the_volumes_and_the_secret(self):
        self.upgrade()
        secret = self.read_secret(NAME)
        self.pessoa("topic", "create", "kept")
        self.pessoa("produce", "kept", stdin="before\n")
        must(*self.helm("uninstall", NAME, "--wait"))
        wait_until(lambda: "pods are left" if self.node_pods() else "")
        self.assertEqual(sorted(self.claims()), [f"data-{NAME}-{ordinal}" for ordinal in range(3)])
        self.kubectl("delete", "secret", NAME)
        self.assertIn("restore that Secret", self.failing_upgrade())
        self.create_secret(NAME, **secret)
        self.upgrade()
        self.assertEqual(self.pessoa("consume", "kept", "-e"), "before\n")
        self.assertEqual(self.read_secret(NAME), secret)

    def test_single_node_is_installed_upgraded_and_joined_by_two(self):
        self.assertIn("writes pause", self.upgrade(replicas=1))
        load = Load(self)
        with load.step("an upgrade of a single node", may_pause=True):
            self.upgrade(image=NEXT_IMAGE)
        with load.step("from 1 to 3 nodes"):
            self.upgrade(replicas=3)
        load.check()

    def start_plain_manifests(self, folder):
        manifests = must("kubectl", "kustomize", folder).replace("image: pessoa\n", f"image: {IMAGE}\n")
        must("kubectl", "--namespace", self.namespace, "apply", "--filename=-", stdin=manifests)
        wait_until(lambda: "" if sum(map(is_ready, self.node_pods().values())) == 3 else "the pods are not ready")

    def test_adoption_of_a_cluster_of_the_plain_manifests(self):
        self.use_own_secret(NAME)
        self.start_plain_manifests(PLAIN_MANIFESTS)
        self.bootstrap_from(f"{NAME}.{self.namespace}.svc", NAME)
        ids = {name: node["id"] for name, node in self.nodes().items()}
        load = Load(self)
        self.bootstrap_from(f"{self.namespace}.svc", f"{NAME}-bootstrap")  # only for later commands
        with load.step("the adoption"):
            self.upgrade("--take-ownership", image=NEXT_IMAGE)
        load.check()
        self.upgrade(image=IMAGE)
        self.assertEqual({name: node["id"] for name, node in self.nodes().items()}, ids)

    def test_refused_adoptions_name_what_would_be_lost(self):
        (self.folder / "base").symlink_to(PLAIN_MANIFESTS)
        changes = [{"op": "add", "path": "/spec/volumeClaimTemplates/0/spec/storageClassName", "value": "standard"},
                   {"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--auto-create=on"},
                   {"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--insecure"},
                   {"op": "add", "path": "/spec/template/spec/tolerations", "value": [{"key": "data", "operator": "Exists"}]}]
        (self.folder / "kustomization.yaml").write_text(json.dumps({
            "resources": ["base"], "labels": [{"pairs": {"team": "data"}, "includeSelectors": True}],
            "patches": [{"target": {"kind": "StatefulSet"}, "patch": json.dumps(changes)}]}))
        self.start_plain_manifests(self.folder)
        before = self.pod_ids()
        self.assertRegex(self.failing_upgrade("--take-ownership", "--rollback-on-failure"), "storage.class to .{1,2}standard")
        self.assertIsNotNone(self.stateful_set())
        self.values["storage"] = {"class": "standard"}
        for _ in "service", "budget":
            must("bash", "-c", re.search(r"kubectl -n .*?\]'", self.failing_upgrade("--take-ownership"))[0])
        self.assertIn("would lose their settings auto-create", self.failing_upgrade("--take-ownership"))
        self.values["settings"] = {"auto-create": "on"}
        printed = self.failing_upgrade("--take-ownership")
        missing = yaml.safe_load("\n".join(re.findall(r"\\n  (\w+: [\[{][^\\]*)", printed)))
        self.assertEqual(sorted(missing), ["affinity", "podLabels", "tolerations"])
        self.values |= missing
        self.assertIn("its secret and more nodes", self.failing_upgrade("--take-ownership", replicas=4))
        must(*self.helm("uninstall", NAME, "--wait"))
        self.assertIsNotNone(self.stateful_set())
        self.assertIsNotNone(self.get(f"services/{NAME}"))
        self.assertEqual(self.pod_ids(), before)
        self.upgrade("--take-ownership", insecure=True)

    def test_helm_3_installs_upgrades_and_reports_a_failure(self):
        self.helm_program = HELM_3 / "bin/helm"
        self.upgrade(replicas=4, dnsCacheSeconds=0, spread="machines")
        self.assertEqual({name: node["rack"] for name, node in self.nodes().items()},
                         {name: pod["spec"]["nodeName"] for name, pod in self.node_pods().items()})
        load = Load(self)
        with load.step("a failed upgrade with Helm 3"):
            self.failing_upgrade(image=BROKEN_IMAGE, upgrade={"timeout": "20s"})
        with load.step("its repair, with fewer nodes"):
            self.upgrade(replicas=3)
        load.check()
