"""Three registries take concurrent changes while they and nodes are killed, and the store's leader is paused.

usage: failures_test.py [Failures.test_short | Failures.test_long]
"""
import collections
import http.client
import itertools
import random
import signal
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from registry_world import STORE, avro_record
from rest_world import RestWorld, schema_body
from world import PATIENCE, Node, suspend

WRITERS = 6


class Failures(RestWorld):
    def setUp(self):
        super().setUp()
        self.start_three_nodes()
        self.running = {int(node.at["node"]): (node, self.path(folder)) for node, folder in zip(self.nodes, "123")}
        self.registries = [self.start_registry() for _ in range(3)]
        self.registries[0].call("PUT", "config", {"compatibility": "NONE"})
        self.lock, self.done = threading.Lock(), threading.Event()
        self.versions = {}  # the id and the text by subject and version, as they were answered
        self.deleted = set()
        self.counts = collections.Counter()

    def count(self, what):
        with self.lock:
            self.counts[what] += 1

    def try_request(self, registry, *request):
        """None if the registry or the cluster is down."""
        try:
            answer = registry.request(*request)
        except (OSError, http.client.HTTPException):
            self.count("broken connections")
            return None
        if answer.status != 500:
            return answer
        self.assertIn(answer.json()["error_code"], (50001, 50002), answer)
        self.count(answer.json()["error_code"])
        return None

    def insist(self, *request):
        return self.until(lambda: self.try_request(random.choice(self.registries), *request), f"an answer to {request}")

    def answers_of_all(self, route):
        answers = [answer for registry in list(self.registries) if (answer := self.try_request(registry, "GET", route))]
        with self.lock:
            self.counts["reads after changes"] += len(answers)
        return answers

    def register(self, subject, body):
        answer = self.insist("POST", f"subjects/{subject}/versions", body)
        self.assertEqual(answer.status, 200, answer)
        version, entry = answer.json()["version"], (answer.json()["id"], body["schema"])
        with self.lock:
            self.assertNotIn((subject, version), self.versions)
            self.versions[subject, version] = entry
        for seen in self.answers_of_all(f"subjects/{subject}/versions/{version}"):
            self.assertEqual((seen.json().get("id"), seen.json().get("schema")), entry, seen)
        self.count("changes")
        return version

    def delete(self, subject, version):
        route = f"subjects/{subject}/versions/{version}"
        answer = self.insist("DELETE", route)
        self.assertTrue(answer.status == 200 or answer.json()["error_code"] == 40406, answer)  # an earlier attempt was stored
        self.deleted.add((subject, version))
        for seen in self.answers_of_all(route):
            self.assertEqual(seen.status, 404, seen)
        self.count("changes")

    def write_changes(self, writer):
        """Writers compete for the versions of shared subjects, and for the ids of equal schemas."""
        try:
            for step in itertools.takewhile(lambda _: not self.done.is_set(), itertools.count()):
                if step % 3 == 0:
                    subject, name = f"own-{writer}", f"Equal{step}"
                else:
                    subject, name = f"shared-{step % 5}", f"Of{writer}Step{step}"
                version = self.register(subject, schema_body(avro_record(name, id="long")))
                if step % 7 == 6:
                    self.delete(subject, version)
        finally:
            self.done.set()

    def leader(self):
        def known():
            ended = self.run_command("topic", "describe", STORE, "--output", "json")
            return ended.status == 0 and [node for node in [ended.json()["partitions"][0]["leader"]] if node in self.running]
        return self.until(known, "a leader")[0]

    def await_changes(self, count):
        wanted = self.counts["changes"] + count
        self.until(lambda: self.counts["changes"] >= wanted or self.done.is_set(), "further changes")

    def await_health(self):
        deadline = time.monotonic() + PATIENCE
        while (ended := self.run_command("cluster", "health")).status != 0:
            self.assertLess(time.monotonic(), deadline, f"{ended}\n{[node.errors()[-3000:] for node, _ in self.running.values()]}")
            time.sleep(0.1)

    def kill_registry(self):
        at = random.randrange(3)
        self.registries[at].process.kill()
        self.registries[at].process.wait(PATIENCE)
        self.registries[at] = self.start_registry()

    def kill_node(self, number):
        node, data = self.running[number]
        node.end(signal.SIGKILL)
        self.await_changes(10)
        again = Node(self, data, "--listen", node.rpc, "--peer-listen", node.at["peer"], new=False)
        self.assertTrue(again.ready.startswith("ready "), again.errors())
        self.running[number] = again, data
        self.await_health()

    def kill_leader(self):
        self.kill_node(self.leader())

    def kill_follower(self):
        self.kill_node(random.choice(sorted(set(self.running) - {self.leader()})))

    def pause_leader(self):
        """Until its successor has taken changes, so that it wakes up with an outdated log."""
        process = self.running[self.leader()][0].process
        suspend(process)
        try:
            self.await_changes(2 * WRITERS)
        finally:
            process.send_signal(signal.SIGCONT)
        self.await_health()

    def run_faults(self, changes, between):
        faults = [self.kill_registry, self.kill_leader, self.kill_registry, self.pause_leader, self.kill_follower]
        began = time.monotonic()
        with ThreadPoolExecutor(WRITERS) as pool:
            writers = [pool.submit(self.write_changes, writer) for writer in range(WRITERS)]
            try:
                for turn, fault in enumerate(itertools.cycle(faults)):
                    self.await_changes(between)
                    if self.done.is_set() or (turn >= 4 and self.counts["changes"] >= changes):
                        break
                    fault()
                    self.count(fault.__name__)
            finally:
                self.done.set()
                for writer in writers:
                    writer.result()
        print(f"{dict(self.counts)} in {time.monotonic() - began:.0f} s")
        self.assertGreaterEqual(self.counts["changes"], changes)
        self.assertGreater(self.counts["reads after changes"], 2 * changes)

        schemas = set(self.versions.values())
        self.assertEqual(len({schema_id for schema_id, _ in schemas}), len(schemas), "an id has two schemas")
        self.assertEqual(len({text for _, text in schemas}), len(schemas), "a schema has two ids")
        for registry in *self.registries, self.start_registry():
            stored = self.until(lambda: self.try_request(registry, "GET", "schemas?deleted=true")).json()
            self.assertEqual({(each["subject"], each["version"]): (each["id"], each["schema"]) for each in stored}, self.versions)
            self.assertEqual({(each["subject"], each["version"]) for each in stored if each.get("deleted")}, self.deleted)

    def test_short(self):
        self.run_faults(changes=100, between=15)

    def test_long(self):
        self.run_faults(changes=3000, between=60)


if __name__ == "__main__":
    unittest.main()
