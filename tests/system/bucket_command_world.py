"""Nodes whose bucket is a directory, for the tests of what operators see."""
import time
from pathlib import Path

from world import PATIENCE, World

RECORDS = 300


class BucketCommandWorld(World):
    @property
    def bucket(self):
        return Path(self.path("bucket"))

    def bucket_flags(self, bucket=None):
        return ["--bucket", str(bucket or self.bucket), "--bucket-interval", "200ms", "--upkeep-interval", "100ms"]

    def start_numbered(self, number, *flags):
        """Node 1 creates the cluster. A node that has run before gets its ports back."""
        former = getattr(self, "numbered", {})
        if number in former:
            former[number].end()
            flags += ("--listen", former[number].rpc, "--peer-listen", former[number].at["peer"])
        else:
            flags += ("--peer-listen", "127.0.0.1:0") + (("--join", former[1].at["peer"]) if former else ())
        self.numbered = {**former, number: self.start(self.path(str(number)), *flags, new=not former)}
        self.env["PESSOA_BOOTSTRAP"] = self.numbered[1].rpc
        return self.numbered[number]

    def eventually(self, read, holds):
        """The first value of read() for which `holds` is true."""
        deadline = time.monotonic() + PATIENCE
        while not holds(value := read()):
            self.assertLess(time.monotonic(), deadline, value)
            time.sleep(0.05)
        return value

    def status(self, *flags):
        return self.run_command("bucket", "--output", "json", *flags).json()

    def evict(self, topic, *flags):
        """Creates the topic with RECORDS records in partition 0, in three objects or more, and waits until they have left the disks."""
        self.ok("topic", "create", topic, "-c", "local.retention.ms=1", *flags)
        for end in range(RECORDS // 3, RECORDS + 1, RECORDS // 3):
            self.ok("produce", topic, "-p", "0", stdin=b"".join(b"%d\n" % number for number in range(end - RECORDS // 3, end)))
            self.eventually(lambda: self.status("--topic", topic)["partitions"][0], lambda first, end=end: first["localStart"] == end)

    def topics_folder(self):
        return self.bucket / self.status()["archive"] / "topics"

    def objects(self, topic):
        """Of partition 0, oldest first."""
        folder = self.topics_folder() / self.ok("topic", "describe", topic, "--output", "json").json()["id"] / "0"
        return sorted(folder.iterdir(), reverse=True)

    def break_bucket(self):
        (self.bucket / ".tmp").rename(self.path("work-folder"))
        (self.bucket / ".tmp").touch()

    def mend_bucket(self):
        (self.bucket / ".tmp").unlink()
        Path(self.path("work-folder")).rename(self.bucket / ".tmp")
