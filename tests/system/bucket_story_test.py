"""Upload, evict, read, rehearse, lose the cluster, restore, go on writing, and restore again.

The server is a stand-in that lists as SeaweedFS does, or the program that PESSOA_MINIO or PESSOA_SEAWEED names.
"""
import contextlib
import http.client
import itertools
import json
import random
import signal
import unittest
from collections import Counter
from urllib.parse import urlsplit

from bucket_stores_world import SERVER, Stores
from cluster import until
from local_server import StandIn
from s3_stand_in import FolderWalker, S3StandIn, refusal
from tier import long_test

NODES = 1 if SERVER is S3StandIn else 3
PARTITIONS = 12  # servers differ in where they list 1.receipt beside 1/ and 10/


class Relay(StandIn):
    """Passes each request on as it is, with the Host that it was signed for."""

    def __init__(self, on_exit, url):
        self.place = urlsplit(url).netloc
        super().__init__(on_exit)

    def follow_rules(self, request):
        headers = {name: value for name, value in request.headers.items() if name != "Expect"}
        with contextlib.closing(http.client.HTTPConnection(self.place, timeout=60)) as connection:
            connection.request(request.method, request.path, request.body or None, headers)
            answer = connection.getresponse()
            own = ("content-length", "transfer-encoding", "connection", "date", "server")
            return answer.status, answer.read(), {name: value for name, value in answer.getheaders() if name.lower() not in own}


class Story(Stores):
    def setUp(self):
        super().setUp()
        self.server = (FolderWalker if SERVER is S3StandIn else SERVER)(self.addCleanup)
        self.log_in(self.server.USER, self.server.PASSWORD)
        self.written, self.cluster = {}, []

    def relay(self):
        return Relay(self.addCleanup, self.server.url)

    def use(self, cluster):
        self.cluster = cluster
        self.env["PESSOA_BOOTSTRAP"] = ",".join(node.rpc for node in cluster)

    def new_cluster(self, url, size):
        cluster = []
        for _ in range(size):
            cluster.append(self.start(self.path(f"data-{len(self.nodes)}"), "--peer-listen", "127.0.0.1:0", "--upkeep-interval", "300ms",
                                      "--bucket-interval", "500ms", "--bucket", f"s3://bucket/prod?endpoint={url}",
                                      *(("--join", cluster[0].at["peer"]) if cluster else ()), new=not cluster))
        self.use(cluster)
        until(lambda: len(states := [node["state"] for node in self.status()["nodes"]]) == size and set(states) == {"ready"},
              "all nodes use the bucket")

    def lose_cluster(self):
        for node in self.cluster:
            node.end(signal.SIGKILL)

    def status(self):
        return self.run_command("bucket", "--json").json()

    def records(self, *flags):
        lines = self.ok("consume", "orders", "-e", "-f", "json", *flags).out.splitlines()
        found = [((each["partition"], each["offset"]), each["value"]) for each in map(json.loads, lines)]
        self.assertEqual(len(dict(found)), len(found))
        return dict(found)

    def ends(self):
        return Counter(partition for partition, _ in self.written)

    def local_starts(self):
        return {one["partition"]: one["localStart"] for one in self.status()["partitions"] if one["topic"] == "orders"}

    def write_and_evict(self, word, partitions=PARTITIONS, each=20):
        ends = self.ends()
        new = {(partition, ends[partition] + at): f"{word}-{partition}-{at}" for partition in range(partitions) for at in range(each)}
        lines = [json.dumps({"partition": partition, "value": value}) for (partition, _), value in new.items()]
        self.ok("produce", "orders", "-f", "json", stdin="\n".join(lines).encode())
        self.written.update(new)
        until(lambda: self.local_starts() == self.ends(), "all records have left the disks")

    def await_saved_group(self):
        def is_saved():
            keys = self.server.keys(f"prod/{self.status()['archive']}/groups/")
            return any(b"billing" in self.server.request("GET", key)[1] for key in keys) and not self.status().get("waiting")

        until(is_saved, "the group's offsets are in the bucket")

    def tell(self, url, rehearsal_relay):
        self.new_cluster(url, NODES)
        self.ok("topic", "create", "orders", "-p", str(PARTITIONS), "-c", "local.retention.ms=1", "-c", "retention.ms=-1")
        for word in ("first", "second"):
            self.write_and_evict(word)
        self.assertEqual(self.records("-g", "billing"), self.written)
        self.await_saved_group()
        original, archive, billed = self.cluster, self.status()["archive"], set(self.written)

        self.new_cluster(rehearsal_relay.url, 1)
        self.ok("restore", "s3://bucket/prod", "--archive", archive, "--rehearse")
        self.assertEqual(self.records(), self.written)
        self.ok("produce", "orders", "-p", "0", stdin=b"only rehearsed\n")
        rehearsal = self.cluster
        self.use(original)
        self.write_and_evict("third")
        self.ok("cluster", "health", "-e")
        self.assertEqual([request.path for request in rehearsal_relay.requests if request.method != "GET" and archive in request.path], [])

        for word in ("fourth", "fifth"):
            self.lose_cluster()
            self.new_cluster(url, NODES)
            self.ok("restore", "s3://bucket/prod", "--archive", archive)
            self.assertEqual(self.records(), self.written)
            self.write_and_evict(word)
            for node in rehearsal:
                node.end()
        self.assertEqual(self.records(), self.written)
        self.assertEqual(set(self.records("-g", "billing")), set(self.written) - billed)
        self.ok("cluster", "health", "-e")

    @long_test
    def test_the_story(self):
        self.tell(self.server.url, self.relay())

    @long_test
    def test_the_story_with_one_request_in_twenty_answered_503(self):
        seed = random.randrange(1 << 32)
        draws, answers, relays = random.Random(seed), Counter(), [self.relay(), self.relay()]

        def throttle(_):
            answers[is_refused := draws.random() < 0.05] += 1
            return is_refused and refusal(503, "SlowDown")

        for relay in relays:
            relay.fault = throttle
        self.addCleanup(lambda: print(f"seed {seed}: {answers[True]} of {answers.total()} requests were answered 503"))
        self.tell(relays[0].url, relays[1])
        self.assertGreater(answers[True], 10)

    def restore_after_one_upload(self, relay, partitions, fault=None):
        self.new_cluster(relay.url, 1)
        self.ok("topic", "create", "orders", "-p", str(partitions), "-c", "local.retention.ms=1")
        self.write_and_evict("only", partitions, 3)
        self.lose_cluster()
        self.new_cluster(relay.url, 1)
        relay.fault = fault
        self.ok("restore", "s3://bucket/prod")
        self.assertEqual(self.records(), self.written)

    def test_three_records_come_back(self):
        self.restore_after_one_upload(self.relay(), 1)

    @long_test
    def test_a_restore_of_many_partitions_repeats_single_requests(self):
        count = itertools.count(1)
        self.restore_after_one_upload(self.relay(), 128, lambda _: next(count) % 20 == 0 and refusal(503, "SlowDown"))
        self.assertEqual(self.cluster[0].metric("pessoa_bucket_errors_total"), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
