"""A failed upgrade is repaired by the next, which leaves nothing of it."""
import json

from helm_release import NAME, ReleaseTest, query
from testbed.layout import HELM_3


class Repair(ReleaseTest):
    def test_repair_with_helm_3(self):
        self.helm_program = HELM_3 / "bin/helm"
        self.fail_and_repair(first_node_port=31000)

    def test_repair_with_helm_4(self):
        self.fail_and_repair(first_node_port=31100)

    def fail_and_repair(self, first_node_port):
        self.upgrade(replicas=1, spread="machines")
        before = self.snapshot()
        self.assertIn("memory-budget", self.failing_upgrade(settings={"memory-budget": "1GiG"}))
        self.assertIn("no-such-thing", self.failing_upgrade(settings={"no-such-thing": 1}))
        self.assertEqual(self.snapshot(), before)

        # Helm is told to wait for the Deployment, and still shows why that does not start.
        printed = self.failing_upgrade(
            settings={"auto-create": "on"}, external={"enabled": True, "host": "h", "firstNodePort": first_node_port},
            podLabels={"team": "data"}, serviceAccountAnnotations={"role": "r"}, resources={"limits": {"memory": "2Gi"}},
            topologySpreadConstraints=[{"topologyKey": "rack", "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway"}],
            tolerations=[{"operator": "Exists"}], pipelines={"q": query("INSERT INTO b SELECT * FROM a")},
            apply={"file": "[topics.a]\npartitons = 1\n"})
        self.assertIn("did you mean partitions", printed)
        self.assertEqual(self.kubectl("get", "deployment", f"{NAME}-pipeline-q", "--output=jsonpath={.spec.replicas}"), "1")
        self.upgrade()
        self.assertEqual(self.snapshot(), before)
        self.assertEqual(self.report("user", "list"), [])

    def snapshot(self):
        """The hooks' objects stay after a failure, until the next upgrade."""
        kinds = "statefulsets,deployments,services,configmaps,serviceaccounts,secrets"
        objects = json.loads(self.kubectl("get", kinds, f"--selector=app.kubernetes.io/instance={NAME}", "--output=json"))["items"]
        return {(each["kind"], each["metadata"]["name"]): (each["metadata"].get("annotations"), each.get("spec"))
                for each in objects if each["metadata"]["name"] != f"{NAME}-prepare"}
