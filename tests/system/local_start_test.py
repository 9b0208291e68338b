"""Replicas that evict: a disk that fills up, and a follower that the leader's local start has outrun."""
import shutil
import signal
import unittest
from pathlib import Path

from evicted_world import EvictedWorld, lines


class ThreeReplicas(EvictedWorld):
    def begin_topic(self, *settings):
        """Returns the number of a follower."""
        self.start_with_bucket(3)
        self.ok("topic", "create", "t", "-p", "1", "-r", "3", *settings)
        self.ok("produce", "t", stdin=lines(0, 1000))
        return self.partitions("t")[0]["leader"] % 3 + 1

    def segment_bytes(self, number):
        topic = self.ok("topic", "describe", "t", "--output", "json").json()["id"]
        folder = Path(self.path(str(number))) / "topics" / f"{topic}-0"
        try:
            return sum(file.stat().st_size for file in folder.iterdir() if file.suffix == ".log")
        except FileNotFoundError:  # evicted meanwhile
            return -1

    def await_empty_disks(self):
        self.until(lambda: [self.segment_bytes(number) for number in self.running] == [0, 0, 0], "three empty logs")

    def test_a_follower_that_is_short_of_space_makes_all_replicas_evict(self):
        follower = self.begin_topic()
        self.running[follower].end(signal.SIGTERM)
        at = self.running[follower].at
        self.launch(follower, "--listen", at["rpc"], "--peer-listen", at["peer"], "--kafka-listen", at["kafka"],
                    "--disk-reserve", str(min(shutil.disk_usage(self.bucket).free // 3, 1 << 40)))
        self.await_empty_disks()
        self.assertNotEqual(self.partitions("t")[0]["leader"], follower)
        self.ok("produce", "t", stdin=lines(1000, 2000))
        self.await_empty_disks()
        self.assertTrue(self.ok("consume", "t", "-e").out == lines(0, 2000))

    def test_an_outrun_follower_begins_at_the_local_start_and_can_lead(self):
        follower = self.begin_topic("-c", "local.retention.ms=1")
        self.await_empty_disks()
        self.running[follower].end(signal.SIGKILL)
        self.write_evicted("t", lines(1000, 2000))
        self.restart(follower)
        self.until(lambda: follower in self.partitions("t")[0]["isr"], "the follower")
        self.ok("cluster", "verify")
        self.ok("topic", "move", "t", "-p", "0", "--to", str(follower))
        self.until(lambda: self.partitions("t")[0]["replicas"] == [follower], "the move")
        self.assertTrue(self.ok("consume", "t", "-e").out == lines(0, 2000))
        self.assertEqual(self.ok("set-aside", "--data", self.path(str(follower))).out, b"")


if __name__ == "__main__":
    unittest.main()
