"""Sixteen clients increment counters by conditional appends, while nodes are killed and cut off, and partitions move."""
import collections
import itertools
import os
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pessoa
from pessoa.testing import ClusterError, DevCluster

SECONDS = float(os.environ.get("PESSOA_COUNTER_SECONDS", "8"))
KEYS = [f"counter{number}" for number in range(100)]


class Counters:
    def __init__(self):
        self.lock = threading.Lock()
        self.newest = collections.Counter()  # the highest value that was acknowledged or read
        self.acknowledged, self.unknown = collections.defaultdict(list), collections.Counter()

    def note(self, key, value):
        with self.lock:
            self.newest[key] = max(self.newest[key], value)

    def increment(self, topic, key):
        known = self.newest[key]
        record = topic.get(key)
        value = int(record.value) if record else 0
        assert value >= known, f"{key} is stale"
        self.note(key, value)
        try:
            topic.append_if(key, record and record.offset, str(value + 1))
        except pessoa.Error as error:
            with self.lock:
                self.unknown[key] += error.in_doubt
            return
        with self.lock:
            self.acknowledged[key].append(value + 1)
        self.note(key, value + 1)


def disturb(dev, admin, end):
    for step in itertools.cycle(["kill", "cut_off", "move", "pause"]):
        if time.monotonic() > end:
            return
        partition = random.randrange(6)
        try:
            if step == "move":
                admin.move_partition(("counters", partition), random.sample([1, 2, 3], random.choice([2, 3])))
            else:
                dev.fault(step, f"leader counters/{partition}")
        except (pessoa.Error, ClusterError):
            continue  # the partition has no leader yet, or is still moving
        time.sleep(1.5)
        dev.heal()
        time.sleep(0.5)


def test_no_increment_is_lost_and_no_lookup_is_stale():
    counters = Counters()
    with DevCluster.start(3, command=os.environ["PESSOA_BIN"]) as dev, ThreadPoolExecutor(16) as pool:
        cluster = dev.connect()
        cluster.admin().create_topic("counters", 6, config={"index.keys": "true", "cleanup.policy": "compact", "segment.ms": "5000"})
        end = time.monotonic() + SECONDS

        def work(topic):
            while time.monotonic() < end:
                counters.increment(topic, random.choice(KEYS))
        workers = [pool.submit(work, dev.connect().keyed_topic("counters")) for _ in range(16)]
        disturb(dev, cluster.admin(), end)
        for worker in workers:
            worker.result()
        for key, record in zip(KEYS, cluster.keyed_topic("counters").get_many(KEYS)):
            values = counters.acknowledged[key]
            assert len(set(values)) == len(values) <= int(record.value if record else 0) <= len(values) + counters.unknown[key]
    total = sum(map(len, counters.acknowledged.values()))
    print(f"{total} increments, {counters.unknown.total()} with an unknown result")
    assert total > len(KEYS)
