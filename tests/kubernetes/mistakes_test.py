"""Upgrades with forgotten or impossible values, without hooks, and rollbacks that must not do all that they would."""
import json

from helm_release import NAME, PESSOA, ReleaseTest, must, run, wait_until


class Mistakes(ReleaseTest):
    def test_mistaken_values_change_nothing(self):
        self.use_own_secret()
        self.upgrade(replicas=1)
        before = self.kubectl("get", "statefulset", NAME, "--output=jsonpath={.spec}")
        self.assertIn("the value secret", self.failing_upgrade(secret=""))
        self.assertIn("security relax", self.failing_upgrade(secret="", insecure=True))
        self.assertIsNone(self.get(f"secrets/{NAME}"))
        self.assertIn("storage class", self.failing_upgrade(storage={"class": "other"}))
        self.assertEqual(self.kubectl("get", "statefulset", NAME, "--output=jsonpath={.spec}"), before)

    def test_mistaken_upgrade_without_the_bucket_is_refused(self):
        self.upgrade(replicas=1, insecure=True, bucket={"url": "/var/lib/pessoa/bucket"})
        status = *self.in_cluster, PESSOA, "bucket", "--output", "json", "-b", self.variables["PESSOA_BOOTSTRAP"]
        wait_until(lambda: "" if json.loads(run(*status)[1])["archive"] else "the cluster has no archive")
        self.assertIn("set bucket.url", self.failing_upgrade(bucket={"url": ""}))

    def test_mistaken_shrink_without_hooks_is_reported(self):
        self.upgrade(replicas=4, dnsCacheSeconds=0)
        must(*self.upgrade_command(["--no-hooks"], self.values | {"replicas": 3}))
        logs = ["kubectl", "--namespace", self.namespace, "logs", f"--selector=app.kubernetes.io/name={NAME}-rollout"]
        wait_until(lambda: "" if "is still a member" in run(*logs)[1] else "the rollout has not complained")
        self.upgrade(replicas=3)

    def test_mistaken_rollbacks_prune_nothing_and_block_nothing(self):
        def topics():
            return self.pessoa("topic", "list")

        first = {"file": "[topics.first]\n", "prune": True, "allowDestructive": True}
        self.upgrade(replicas=1, apply=first)
        self.upgrade(apply=first | {"file": "[topics.first]\n[topics.second]\n"})
        must(*self.helm("rollback", NAME, "1"))
        self.assertIn("second", topics())

        self.upgrade(storage={"size": "30Gi"})
        status, out, err = run(*self.helm("rollback", NAME, "1"))
        self.assertNotEqual(status, 0, out + err)
        must(*self.helm("rollback", NAME, "4"))
        self.upgrade()

        must(*self.helm("uninstall", NAME, "--wait"))
        wait_until(lambda: "pods are left" if self.node_pods() else "")
        self.assertIsNotNone(self.get(f"configmaps/{NAME}-rollback"))
        self.upgrade()
        self.assertIsNone(self.get(f"configmaps/{NAME}-rollback"))
