"""Clients that run through all the trouble and write down what they are told: a producer, a reader, and a look at the high watermark."""
from __future__ import annotations

import json
import subprocess
import threading
import time

from cluster import DIES_WITH_US, PATIENCE, Cluster, Trouble, environment
from judge import Evidence, Watermark, parse

TICK = 0.01  # seconds between two handfuls of records


class Witness:
    """Writes to and reads from every partition of a topic, from the start to finish()."""

    def __init__(self, cluster: Cluster, topic: str, rate: int = 2000) -> None:
        self.cluster = cluster
        self.topic = topic
        self.handful = max(1, int(rate * TICK))
        self.evidence = Evidence()
        self.errors: list[str] = []  # of producers that ended before they were told to
        self.newest: dict[int, int] = {}  # by partition: what the reader saw
        self.ending = threading.Event()
        self.reader = self.spawn("consume", topic, "-f", "%p %o %v\\n", stdin=subprocess.DEVNULL)
        self.threads = [threading.Thread(target=work, daemon=True) for work in (self.produce, self.follow, self.watch)]
        for thread in self.threads:
            thread.start()

    def spawn(self, *arguments: str, stdin: int) -> subprocess.Popen[bytes]:
        return subprocess.Popen([*DIES_WITH_US, *self.cluster.command(*arguments)], stdin=stdin, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, env=environment())

    # -- the producer: one process after the other, should one fail --

    def produce(self) -> None:
        session = 0
        while not self.ending.is_set():
            session += 1
            process = self.spawn("produce", self.topic, "--report", "%p %o %v", stdin=subprocess.PIPE)
            feeder = threading.Thread(target=self.feed, args=(process, session), daemon=True)
            feeder.start()
            assert process.stdout is not None and process.stderr is not None
            for line in process.stdout:
                self.evidence.acknowledged.append(parse(line))
            error = process.stderr.read().decode(errors="replace")
            if process.wait() != 0:
                self.errors.append(error)
                time.sleep(TICK)
            feeder.join()

    def feed(self, process: subprocess.Popen[bytes], session: int) -> None:
        assert process.stdin is not None
        number = 0
        try:
            while not self.ending.is_set() and process.poll() is None:
                process.stdin.write(b"".join(b"%d %d\n" % (session, number + i) for i in range(self.handful)))
                process.stdin.flush()
                number += self.handful
                time.sleep(TICK)
            process.stdin.close()
        except (BrokenPipeError, ValueError):
            pass

    # -- the readers --

    def follow(self) -> None:
        assert self.reader.stdout is not None
        for line in self.reader.stdout:
            at, value = parse(line)
            self.evidence.followed.append((at, value))
            self.newest[at[0]] = at[1]

    def watch(self) -> None:
        while not self.ending.wait(0.2):
            saw = dict(self.newest)
            status, out, _ = self.cluster.ask("topic", "describe", self.topic, "--output", "json")
            if status not in (0, 3) or not out:  # 3: from a node without a controller
                continue
            for partition in json.loads(out)["partitions"]:
                if partition["highWatermark"] >= 0:  # -1: its leader could not be asked
                    self.evidence.watermarks.append(
                        Watermark(partition["index"], partition["highWatermark"], saw.get(partition["index"], -1)))

    # -- progress, and the end --

    def acknowledged(self) -> int:
        return len(self.evidence.acknowledged)

    def finish(self) -> Evidence:
        """Ends the producer, waits until the reader has everything, and reads all of it once more. Requires: a healthy cluster."""
        self.ending.set()
        producer, follower, watcher = self.threads
        producer.join(2 * PATIENCE)
        watcher.join(2 * PATIENCE)
        if producer.is_alive() or watcher.is_alive():
            raise Trouble("a client does not end")
        status, out, err = self.cluster.ask("consume", self.topic, "-e", "-f", "%p %o %v\\n")
        if status != 0:
            raise Trouble(f"reading everything back ended with {status}: {err}")
        self.evidence.stored = [parse(line.encode()) for line in out.splitlines()]
        deadline = time.monotonic() + PATIENCE
        while len(self.evidence.followed) < len(self.evidence.stored) and time.monotonic() < deadline and self.reader.poll() is None:
            time.sleep(TICK)
        self.reader.terminate()
        follower.join(PATIENCE)
        if len(self.evidence.followed) < len(self.evidence.stored):
            assert self.reader.stderr is not None
            raise Trouble(f"the reader that follows saw {len(self.evidence.followed)} of {len(self.evidence.stored)} records: "
                          + self.reader.stderr.read().decode(errors="replace"))
        return self.evidence
