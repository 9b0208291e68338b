"""One secured cluster goes through all that commonly happens to it, each step by one command, under two producers with ledgers."""
from helm_release import BROKEN_IMAGE, IMAGE, NAME, NEXT_IMAGE, ReleaseTest, wait_until
from ledger import Load
from testbed.layout import ZONES


class Story(ReleaseTest):
    def test_story_of_upgrades_resizing_and_failures(self):
        self.upgrade()
        self.assertEqual(sorted(node["rack"] for node in self.nodes().values()), ["a", "b", "c"])
        load = Load(self)
        with load.step("an upgrade"):
            self.upgrade(image=NEXT_IMAGE)
        with load.step("an upgrade to an image that never becomes ready"):
            printed = self.failing_upgrade(image=BROKEN_IMAGE, upgrade={"timeout": "30s"})
            self.assertRegex(printed, f"{NAME}-[0-2].*ready")
            self.assertEqual(sorted(self.pod_images()), [NEXT_IMAGE, NEXT_IMAGE, BROKEN_IMAGE])
        with load.step("its repair"):
            self.upgrade(image=IMAGE)
        first_pods = self.pod_ids()
        for count in (5, 3, 5):
            with load.step(f"to {count} nodes"):
                self.upgrade(replicas=count)
                self.await_balance()
        self.assertLessEqual(first_pods.items(), self.pod_ids().items(), "resizing has restarted a pod")
        with load.step("a drained machine"):
            self.drain_a_machine_of_zone_a()
        with load.step("a lost volume"):
            self.lose_the_volume_of(f"{NAME}-0")  # the pod that would found a new cluster
        load.check()

    def await_balance(self):
        def obstacle():
            empty = [name for name, node in self.nodes().items() if not node["replicas"]]
            return f"{empty} have no replicas" if empty else "" if self.report("cluster", "moves")["settled"] else "replicas are moving"

        wait_until(obstacle)
        racks = {node["id"]: node["rack"] for node in self.nodes().values()}
        for partition in self.report("topic", "describe", "native")["partitions"]:
            self.assertEqual(sorted(racks[node] for node in partition["replicas"]), ["a", "b", "c"])

    def drain_a_machine_of_zone_a(self):
        """Only that zone has a second machine, to which a volume can follow."""
        machine = next(pod["spec"]["nodeName"] for pod in self.node_pods().values() if ZONES[pod["spec"]["nodeName"]] == "a")
        self.addCleanup(self.kubectl, "uncordon", machine)
        self.kubectl("drain", machine, "--delete-emptydir-data", "--timeout=5m")
        wait_until(self.why_not_whole)
        self.assertNotIn(machine, [pod["spec"]["nodeName"] for pod in self.node_pods().values()])

    def lose_the_volume_of(self, pod):
        former = self.nodes()[pod]["id"]
        self.kubectl("delete", f"persistentvolumeclaim/data-{pod}", f"pod/{pod}")
        wait_until(self.why_not_whole)
        self.assertNotEqual(self.nodes()[pod]["id"], former)
        self.await_balance()
