"""Changes of the count of nodes and of the size of volumes: those that are refused, disturbed, or made behind Helm's back."""
import os
import subprocess

from helm_release import NAME, NEXT_IMAGE, ReleaseTest, environment, wait_until
from ledger import Load
from testbed import pods


class Resizing(ReleaseTest):
    def test_refused_count_that_would_lower_the_replication(self):
        self.upgrade()
        load = Load(self)
        before = self.pod_ids()
        with load.step("a refused count"):
            self.assertIn("allowLowerReplication", self.failing_upgrade(replicas=2))
            self.check_deployed()
            self.assertEqual((self.pod_ids(), self.get(f"configmaps/{NAME}-state")["data"]["replicas"]), (before, "3"))
        with load.step("the same count, allowed"):
            self.upgrade(replicas=2, allowLowerReplication=True)
        load.check()

    def test_surplus_pod_that_restarts_during_a_shrink_does_not_rejoin(self):
        self.upgrade(replicas=5, dnsCacheSeconds=0)
        load = Load(self)
        self.pessoa("topic", "create", "ballast", "--partitions", "10")
        self.pessoa("produce", "ballast", "-f", "%k:%v\\n", stdin="".join(f"{key}:{os.urandom(25_000).hex()}\n" for key in range(1000)))
        before = self.nodes()
        staying = {before[f"{NAME}-{ordinal}"]["id"] for ordinal in range(3)}
        with load.step("a shrink with restarts"):
            self.pessoa("cluster", "moves", "--rate", "64KiB")  # with the ballast, this holds the shrink open
            self.values["replicas"] = 3
            with subprocess.Popen(self.upgrade_command((), self.values), env=environment(), stdout=subprocess.DEVNULL) as helm:
                self.addCleanup(helm.kill)
                wait_until(lambda: "" if self.report("cluster", "moves")["removals"] else "no removal has begun")
                self.kubectl("delete", "pod", f"{NAME}-4")
                wait_until(lambda: "" if "is beyond replicas=3" in self.log_of(f"{NAME}-4") else "the pod has not restarted")
                self.pessoa("cluster", "moves", "--rate", "64MiB")
            self.assertEqual(helm.returncode, 0)
            self.check_deployed()
            wait_until(lambda: "" if len(self.node_pods()) == 3 else "the surplus pods are still there")
        with load.step("a bare kubectl scale, on the volumes of removed nodes"):
            self.kubectl("scale", "statefulset", NAME, "--replicas=4")
            wait_until(lambda: "" if self.restarts_of(f"{NAME}-3") else "the pod has not given up")
            self.assertRegex(self.kubectl("logs", f"{NAME}-3"), "(?s)is beyond replicas=3.*was removed")
        self.assertEqual({node["id"] for node in self.report("cluster", "info")["nodes"]}, staying)
        with load.step("back to the count of the values, and one more node by Helm"):
            self.kubectl("scale", "statefulset", NAME, "--replicas=3")
            self.upgrade("--force-conflicts", replicas=4)
        load.check()

    def log_of(self, pod):
        return pods.log_of(self.namespace, pod, "pessoa").read_text()

    def restarts_of(self, pod):
        return sum(each["restartCount"] for each in self.node_pods().get(pod, {}).get("status", {}).get("containerStatuses", []))

    def test_volumes_grow(self):
        self.upgrade(storage={"size": "1Gi"})
        load = Load(self)
        before = self.pod_ids()
        with load.step("larger volumes"):
            self.upgrade(storage={"size": "2Gi"})
            wait_until(lambda: "" if self.sizes() == ["2Gi"] * 3 else f"the volumes have {self.sizes()}")
            self.assertEqual(self.pod_ids(), before)
        with load.step("smaller volumes, which are refused"):
            self.assertIn("shrink", self.failing_upgrade(storage={"size": "1Gi"}))
        with load.step("one more node"):
            self.upgrade(replicas=4)
            self.assertEqual(self.sizes(), ["2Gi"] * 4)
        load.check()

    def test_interrupted_growth_leaves_a_stateful_set(self):
        """Helm stops behind the hook, at a Service that Kubernetes refuses."""
        self.upgrade(replicas=1, storage={"size": "1Gi"})
        self.failing_upgrade(storage={"size": "2Gi"}, external={"enabled": True, "host": "h", "firstNodePort": 1})
        self.assertIsNotNone(self.stateful_set())
        self.upgrade(storage={"size": "2Gi"}, image=NEXT_IMAGE)
        self.assertEqual(self.sizes(), ["2Gi"])

    def sizes(self):
        return [claim["status"]["capacity"]["storage"] for claim in self.claims().values()]
