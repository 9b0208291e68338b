"""Many callers follow one topic, and a repeated write is stored once."""
import json
import re
import resource
import selectors
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from console_world import ConsoleWorld
from tier import long_test
from world import PATIENCE

RECORDS = "topics/orders/records"


class Crowd:
    """Reads many event streams on one thread, and keeps the numbers of their records."""

    def __init__(self, test):
        self.test, self.selector, self.numbers, self.rests = test, selectors.DefaultSelector(), {}, {}
        test.addCleanup(self.close)

    def close(self):
        for each in self.numbers:
            each.close()
        self.selector.close()

    def join(self, query, reads=True):
        connection = self.test.api.socket()
        connection.sendall(f"GET /api/v1/{RECORDS}?follow=true&format=events&{query} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        self.numbers[connection], self.rests[connection] = [], None
        if reads:
            self.listen(connection)
        return connection

    def listen(self, connection):
        self.selector.register(connection, selectors.EVENT_READ)

    def read_until(self, holds):
        deadline = time.monotonic() + 4 * PATIENCE
        while not all(holds(each.fileobj) for each in self.selector.get_map().values()):
            self.test.assertLess(time.monotonic(), deadline, "the subscribers have not got all")
            for key, _ in self.selector.select(1):
                self.take(key.fileobj, key.fileobj.recv(1 << 16))

    def take(self, connection, data):
        self.test.assertTrue(data, "a stream has ended")
        if self.rests[connection] is None:
            self.test.assertTrue(data.startswith(b"HTTP/1.1 200"), data)
        lines, _, self.rests[connection] = ((self.rests[connection] or b"") + data).rpartition(b"\n")
        self.numbers[connection] += map(int, re.findall(rb'"value":"#(\d+)', lines))

    def await_heads(self):
        self.read_until(lambda each: self.rests[each] is not None)

    def await_records(self, count):
        self.read_until(lambda each: len(self.numbers[each]) >= count)


class Subscribers(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.ok("topic", "create", "orders", "-p", "2", "-c", "index.keys=true")
        self.api = self.start_console()

    def post(self, numbers, padding=0, **place):
        self.api.call("POST", RECORDS, [{"key": str(n), "value": f"#{n}" + " " * padding, **place} for n in numbers])

    def check_crowd(self, count):
        limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if limit < count + 2000:
            self.skipTest(f"a process may open only {limit} files")
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        self.post(range(5))
        crowd = Crowd(self)
        for number in range(count):
            crowd.join("offset=start")
            if number % 500 == 499:
                crowd.await_heads()
        crowd.await_records(5)
        waits = []
        for first in range(5, 45, 2):
            self.post([first, first + 1], padding=100)
            began = time.monotonic()
            self.assertEqual(self.api.request("GET", "topics/orders/keys/0/value").body, b"#0")
            waits.append(time.monotonic() - began)
        crowd.await_records(45)
        self.assertEqual({tuple(sorted(each)) for each in crowd.numbers.values()}, {tuple(range(45))})
        print(f"{count} subscribers: {self.api.peak_memory() >> 20} MiB, and lookups took up to {max(waits) * 1000:.0f} ms")
        self.assert_within_memory(self.api)

    def test_more_subscribers_than_connections_get_every_record_once(self):
        self.check_crowd(600)

    @long_test
    def test_ten_thousand_subscribers_stay_within_their_memory(self):
        self.check_crowd(10_000)
        self.refused(self.api.request("GET", RECORDS + "?follow=true"), 503, "10000 callers")

    def test_subscribers_that_fall_behind_catch_up_and_hold_nobody_up(self):
        crowd = Crowd(self)
        slow = [crowd.join("offset=start", reads=False) for _ in range(40)]
        crowd.join("offset=start")
        for first in range(0, 200, 50):
            self.post(range(first, first + 50), padding=40_000)
            crowd.await_records(first + 50)
        for each in slow:
            crowd.listen(each)
        crowd.await_records(200)
        self.post([200])
        crowd.await_records(201)
        self.assertEqual({tuple(sorted(each)) for each in crowd.numbers.values()}, {tuple(range(201))})
        self.assert_within_memory(self.api)

    def test_new_partitions_are_followed_unless_the_caller_has_chosen_some(self):
        self.ok("topic", "alter", "orders", "-c", "index.keys=false")
        cursor = self.api.get(RECORDS)["cursor"]
        crowd = Crowd(self)
        whole, chosen = crowd.join("offset=end"), crowd.join("partition=0&partition=1")
        crowd.await_heads()
        self.ok("topic", "alter", "orders", "-p", "3")
        self.ok("produce", "orders", "-p", "2", stdin=b"#1\n")
        resumed = crowd.join(f"cursor={cursor}")
        crowd.read_until(lambda each: each is chosen or crowd.numbers[each])
        self.ok("produce", "orders", "-p", "0", stdin=b"#2\n")
        crowd.read_until(lambda each: 2 in crowd.numbers[each])
        self.assertEqual([crowd.numbers[each] for each in (whole, resumed, chosen)], [[1, 2], [1, 2], [2]])

    def test_a_deleted_topic_ends_its_streams_with_the_reason(self):
        with self.api.open("GET", RECORDS + "?follow=true") as stream:
            self.post([1])
            self.assertIn(b"#1", stream.readline())
            self.ok("topic", "delete", "orders", "--yes")
            self.assertIn("unknown_topic", json.loads(stream.readline())["error"]["name"])


class Repeats(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.ok("topic", "create", "orders", "-p", "1")
        self.api = self.start_console()

    def post(self, key, value, api=None, route=RECORDS, **headers):
        return (api or self.api).request("POST", route, {"value": value}, {"Idempotency-Key": key, **headers})

    def stored(self):
        return self.ok("consume", "orders", "-e").out.decode().split()

    def test_a_repeat_gets_the_first_answer_from_any_console(self):
        first = self.post("a", "paid")
        again = self.post("a", "paid", self.start_console())
        self.assertEqual((first.status, again.status, again.body), (200, 200, first.body))
        self.refused(self.post("a", "cancelled"), 422, "another request")
        self.assertEqual(self.post("b", "paid").status, 200)
        self.assertEqual(self.stored(), ["paid", "paid"])
        self.refused(self.post("c", "paid", route="topics/orders/keys/k", **{"If-Match": "*"}), 400, "keeps no Idempotency-Key")
        self.refused(self.api.request("DELETE", "topics/orders/keys/k", None, {"Idempotency-Key": "c"}), 400, "keeps no Idempotency-Key")
        self.refused(self.post("a", "paid", **{"Content-Type": "application/octet-stream"}), 422, "another request")
        self.assertEqual(self.post('"a"', "paid").body, first.body)
        self.assertEqual(self.ok("consume", "orders*", "-e").out.decode().split(), ["paid", "paid"])

    def test_atomic_writes_share_their_transactional_ids(self):
        for number in range(70):
            self.api.call("POST", RECORDS + "?atomic=true", {"value": str(number)})
        self.post("a", "paid")
        ids = set(re.findall(r"pessoa-produce-[\w-]+", self.ok("txn", "list").out.decode()))
        self.assertEqual((len(ids), len(self.stored())), (64 + 1, 71))
        self.assertEqual(sum(bool(re.fullmatch(r"pessoa-produce-\d{1,4}", each)) for each in ids), 1)

    def test_attempts_at_the_same_time_store_once(self):
        consoles = self.api, self.start_console()

        def until_stored(number):
            key, api = str(number // 4), consoles[number % 2]
            return self.until(lambda: (answer := self.post(key, f"v{key}", api)).status == 200 and answer.body)

        with ThreadPoolExecutor(4) as pool:
            answers = list(pool.map(until_stored, range(20)))
        self.assertEqual((sorted(self.stored()), len(set(answers))), ([f"v{n}" for n in range(5)], 5))

    def test_a_new_topic_of_the_same_name_knows_no_earlier_key(self):
        self.post("a", "paid")
        self.ok("topic", "delete", "orders", "--yes")
        self.ok("topic", "create", "orders", "-p", "1")
        self.until(lambda: self.post("a", "paid").status == 200 and self.stored() == ["paid"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
