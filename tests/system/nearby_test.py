"""Consumers that name their rack, on three real nodes: the command, librdkafka 2.0.2, and bare Fetch requests."""
import json
import signal
import ssl
import subprocess
import unittest
from pathlib import Path

import confluent_kafka

from kafka_wire import Connection
from rack_world import RackWorld
from tier import long_test
from world import BINARY, PATIENCE, reserve_port, suspend

NOT_LEADER, OUT_OF_RANGE, NOT_AUTHORIZED = 6, 1, 29
FOR_EVER = 2000 * PATIENCE  # ms; a fetch that waited so long would fail the test


def lines(first, end, width=1):
    return b"".join(b"%0*d\n" % (width, number) for number in range(first, end))


def fetch_on(connection, offset, rack="west", topic="orders", **values):
    """The fields of the one partition."""
    asked = {"max_bytes": 1 << 20, "partition_max_bytes": 1 << 20, "min_bytes": 1, "forgotten_topics_data": [], **values}
    found = connection.ask("fetch", 11, topic=topic, fetch_offset=offset, rack_id=rack, **asked)
    return {name: each[-1] for name, each in found.items()}


def fetch(at, offset, *more, **values):
    with Connection(at) as connection:
        return fetch_on(connection, offset, *more, **values)


class NearbyWorld(RackWorld):
    def named(self, offset=0, at=None):
        """The replica that the leader names for west."""
        return fetch(at or self.east.kafka, offset)["preferred_read_replica"]

    def begin(self, verb, *arguments):
        """Its output goes to the files VERB.out and VERB.err."""
        with open(self.path(f"{verb}.out"), "wb") as out, open(self.path(f"{verb}.err"), "wb") as err:
            process = subprocess.Popen([BINARY, verb, *arguments], stdin=subprocess.DEVNULL, stdout=out, stderr=err, env=self.env,
                                       start_new_session=True)
        self.addCleanup(process.wait, PATIENCE)
        self.addCleanup(process.kill)
        return process

    def follow(self):
        """Returns a function that gives the records that the command has printed so far."""
        self.begin("consume", "orders", "--rack", "west")
        return Path(self.path("consume.out")).read_bytes

    def librdkafka(self, **settings):
        consumer = confluent_kafka.Consumer({"bootstrap.servers": self.east.kafka, "group.id": "unused", "enable.auto.commit": False,
                                             "client.rack": "west", "fetch.wait.max.ms": 100, "fetch.error.backoff.ms": 50,
                                             "log_level": 0, **settings})
        self.addCleanup(consumer.close)
        consumer.assign([confluent_kafka.TopicPartition("orders", 0, 0)])
        return consumer

    def take(self, consumer, count):
        taken = []

        def has_all():
            for record in consumer.consume(count - len(taken), 0.1):
                self.assertIsNone(record.error())
                taken.append(record.value() + b"\n")
            return len(taken) == count
        self.until(has_all, f"{count} records")
        return b"".join(taken)


class Reading(NearbyWorld):
    def test_the_bytes_come_from_the_own_rack(self):
        self.start_racks()
        self.ok("topic", "create", "wide", "-p", "6")
        written = lines(0, 3000, 1000)
        self.ok("produce", "wide", stdin=written)
        self.topic_led_by_east("large", "-c", "max.message.bytes=32MiB")
        large = b"x" * (9 << 20) + b"\n"  # comes in parts
        self.ok("produce", "large", stdin=large)
        self.ok("cluster", "health", "-e")
        for arguments in (("consume", "wide", "-e", "--rack", "west"), ("consume", "wide", "-e", "-g", "readers", "--rack", "west")):
            before = self.bytes_out()
            ended = self.ok(*arguments)
            self.assertEqual(sorted(ended.out.split()), written.split())
            self.assertNotIn(b"warning", ended.err)
            self.assertGreaterEqual(self.share_of(self.west, before), 0.99)
        before = self.bytes_out()
        self.assertTrue(self.ok("consume", "large", "-e", "--rack", "west").out == large)
        self.assertEqual(self.share_of(self.west, before), 1)
        self.assertGreater(self.west.metric("pessoa_follower_bytes_out_total"), len(large))
        self.assertGreater(self.east.metric("pessoa_fetches_redirected_total"), 0)

        before = self.bytes_out()
        ended = self.ok("consume", "large", "-e", "--rack", "wets")
        self.assertRegex(ended.err, b"no node is in rack 'wets'")
        self.assertEqual(self.share_of(self.east, before), 1)
        self.fails(2, "--rack names no rack", "consume", "wide", "--rack", "")

    def test_a_follower_reports_no_end_before_an_acknowledged_record(self):
        self.start_racks()
        for number in range(5):
            topic = f"t{number}"
            self.topic_led_by_east(topic)
            self.ok("produce", topic, stdin=b"one\n")
            with Connection(self.west.kafka) as connection:
                self.ok("produce", topic, stdin=b"two\n")
                told = fetch_on(connection, 1, topic=topic, max_wait_ms=0, min_bytes=0, isolation_level=number % 2)
            self.assertEqual(told["last_stable_offset" if number % 2 else "high_watermark"], 2)

    def test_the_end_is_the_leaders(self):
        """The follower has had no consumer, so it hears of the last commit late."""
        self.start_racks()
        self.topic_led_by_east("orders")
        for count in range(1, 4):
            self.ok("produce", "orders", stdin=b'{"n":1}\n')
            self.assertEqual(len(self.ok("consume", "orders", "-e", "--rack", "west").out.split()), count)
        self.ok("produce", "orders", stdin=b'{"n":1}\n')
        counted = self.ok("sql", "select count(*) as c from orders", "--output", "jsonl", "--client-config", "client.rack=west")
        self.assertEqual(counted.json(), {"c": 4})

        # A window closes only if the application finds its input idle.
        self.ok("topic", "create", "counts")
        served = self.west.metric("pessoa_follower_bytes_out_total")
        self.begin("sql", "INSERT INTO counts SELECT count(*) AS c FROM orders GROUP BY tumble(_time, '1 second')",
                   "--grace", "0s", "--close-when-idle", "1s", "--client-config", "client.rack=west")
        self.until(lambda: sum(json.loads(line)["c"] for line in self.ok("consume", "counts", "-e").out.splitlines()) == 4, "windows")
        self.assertGreater(self.west.metric("pessoa_follower_bytes_out_total"), served)

    def test_a_follower_serves_what_it_has_and_leaves_the_rest_to_the_leader(self):
        self.start_racks()
        self.topic_led_by_east("orders")
        self.ok("produce", "orders", stdin=lines(0, 10))
        self.until(lambda: self.named(10) == 2, "a redirect")
        redirect = fetch(self.east.kafka, 10, max_wait_ms=FOR_EVER)
        self.assertEqual([redirect[name] for name in ("preferred_read_replica", "high_watermark", "records")], [2, 10, b""])
        self.assertEqual(fetch(self.west.kafka, 0, max_wait_ms=FOR_EVER)["records"], fetch(self.east.kafka, 0, "east")["records"])
        for rack in "", "north":
            self.assertEqual(fetch(self.west.kafka, 0, rack)["error_code"], NOT_LEADER)
        self.assertEqual(fetch(self.west.kafka, 0, current_leader_epoch=1000)["error_code"], NOT_LEADER)
        with Connection(self.west.kafka) as connection:  # a wait may end a moment early, and is then empty
            errors = (fetch_on(connection, 11, max_wait_ms=50)["error_code"] for _ in range(100))
            self.assertEqual(next(filter(None, errors), 0), NOT_LEADER)
        self.assertEqual(fetch(self.east.kafka, 11)["error_code"], OUT_OF_RANGE)

        consumer = self.librdkafka(**{"auto.offset.reset": "earliest"})
        self.assertEqual(self.take(consumer, 10), lines(0, 10))
        with Connection(self.east.kafka) as connection:
            self.assertEqual(connection.ask("delete_records", name="orders", offset=7, timeout_ms=FOR_EVER)["low_watermark"], [7])
        self.assertEqual(fetch(self.west.kafka, 6)["error_code"], NOT_LEADER)
        self.assertEqual(fetch(self.east.kafka, 6)["error_code"], OUT_OF_RANGE)
        self.assertEqual(self.ok("consume", "orders", "-e", "--rack", "west").out, lines(7, 10))
        for outside in 3, 1000:  # only the leader can make it reset
            consumer.seek(confluent_kafka.TopicPartition("orders", 0, outside))
            self.assertEqual(self.take(consumer, 3), lines(7, 10))

    @long_test
    def test_an_idle_follower_learns_of_each_commit(self):
        self.start_racks()
        self.topic_led_by_east("orders")
        producer = confluent_kafka.Producer({"bootstrap.servers": self.east.kafka, "linger.ms": 0})
        self.until(lambda: self.named() == 2, "a redirect")
        with Connection(self.west.kafka) as connection:
            for offset in range(20):
                producer.produce("orders", b"x")
                self.assertEqual(producer.flush(PATIENCE), 0)
                self.assertEqual(fetch_on(connection, offset, max_wait_ms=FOR_EVER)["high_watermark"], offset + 1)

    def test_transactions_are_read_as_at_the_leader(self):
        self.start_racks()
        self.topic_led_by_east("orders")
        producer = confluent_kafka.Producer({"bootstrap.servers": self.east.kafka, "transactional.id": "writer", "log_level": 3})
        producer.init_transactions(PATIENCE)

        def write(value):
            producer.begin_transaction()
            producer.produce("orders", value)
            self.assertEqual(producer.flush(PATIENCE), 0)
        write(b"aborted")
        producer.abort_transaction(PATIENCE)
        write(b"first")
        producer.commit_transaction(PATIENCE)
        write(b"open")  # at offset 4
        self.ok("produce", "orders", stdin=b"behind\n")
        self.until(lambda: fetch(self.west.kafka, 0)["high_watermark"] == 6, "the follower")
        at_leader, at_follower = (fetch(node.kafka, 0, rack, isolation_level=1) for node, rack in ((self.east, ""), (self.west, "west")))
        self.assertEqual(at_follower, at_leader)
        self.assertEqual((at_follower["last_stable_offset"], at_follower["first_offset"]), (4, 0))

        before = self.bytes_out()
        consumer = self.librdkafka(**{"isolation.level": "read_committed"})
        followed = self.follow()
        self.assertEqual(self.take(consumer, 1), b"first\n")
        self.until(lambda: followed() == b"first\n", "the committed record")
        producer.abort_transaction(PATIENCE)
        self.assertEqual(self.take(consumer, 1), b"behind\n")
        self.until(lambda: followed() == b"first\nbehind\n", "the record behind the transaction")
        self.assertEqual(self.share_of(self.west, before), 1)

        # A backup's hold lowers what followers may compact, and must not lower what they serve.
        self.ok("produce", "orders", stdin=lines(0, 2000, 1000))
        self.take(consumer, 2000)
        self.ok("quota", "set", "--client-id", "*", "--consume", "30k")
        backup = self.begin("backup", self.path("backup"))
        self.until(lambda: any(file.stat().st_size for file in Path(self.path("backup")).glob("*.batches")), "the backup's copy")
        suspend(backup)
        self.ok("quota", "remove", "--client-id", "*")
        served = self.west.metric("pessoa_follower_bytes_out_total")
        write(b"aborted")
        producer.abort_transaction(PATIENCE)
        write(b"last")
        producer.commit_transaction(PATIENCE)
        self.assertEqual(self.take(consumer, 1), b"last\n")
        self.until(lambda: followed() == b"first\nbehind\n" + lines(0, 2000, 1000) + b"last\n", "the last record")
        self.assertGreater(self.west.metric("pessoa_follower_bytes_out_total"), served)
        self.assertIsNone(backup.poll())


class Choosing(NearbyWorld):
    def test_only_a_replica_that_can_serve_is_named(self):
        listener = ("--kafka-listeners", "outside://127.0.0.1:0")
        self.start_racks("--replica-lag-max", "1s", flags_of=(listener, (), listener))
        self.topic_led_by_east("orders")
        self.ok("produce", "orders", stdin=lines(0, 1))
        self.until(lambda: self.named() == 2, "a redirect")
        self.assertEqual(self.named(at=self.east.at["kafka.outside"]), -1)
        self.assertEqual(fetch(self.east.at["kafka.outside"], 0, "north")["preferred_read_replica"], 3)

        self.ok("node", "drain", "2")
        self.until(lambda: self.named() == -1, "the leader to serve")
        self.until(lambda: fetch(self.west.kafka, 0)["error_code"] == NOT_LEADER, "the drained follower to refuse")
        self.ok("node", "undrain", "2")
        self.until(lambda: self.named() == 2, "a redirect")

        followed = self.follow()
        self.until(lambda: followed() == lines(0, 1), "the first record")
        suspend(self.west.process)
        self.ok("produce", "orders", stdin=lines(1, 2))
        self.assertNotIn(2, self.partitions("orders")[0]["isr"])
        self.assertEqual(self.named(), -1)
        self.until(lambda: followed() == lines(0, 2), "the record that the follower lacks")
        self.assertEqual(Path(self.path("consume.err")).read_text(), "")
        self.west.process.send_signal(signal.SIGCONT)
        self.until(lambda: self.named() == 2, "a redirect")

    def test_consumers_go_on_when_the_replica_moves_and_the_leader_dies(self):
        self.start_racks()
        self.env["PESSOA_BOOTSTRAP"] = self.north.rpc
        self.topic_led_by_east("orders", "-c", "min.insync.replicas=1")
        followed = self.follow()
        consumer = self.librdkafka(**{"bootstrap.servers": self.north.kafka, "auto.offset.reset": "error"})
        written = 0

        def pass_a_record():
            nonlocal written
            written += 1
            self.ok("produce", "orders", stdin=lines(written - 1, written))
            self.assertEqual(self.take(consumer, 1), lines(written - 1, written))
            self.until(lambda: followed() == lines(0, written), f"record {written}")

        def pass_records_through_west():
            served = self.west.metric("pessoa_follower_bytes_out_total")
            self.until(lambda: pass_a_record() or self.west.metric("pessoa_follower_bytes_out_total") > served, "the follower to serve")
        pass_records_through_west()
        self.place("orders", [1, 3])  # the leader stays, so new metadata does not send librdkafka back
        pass_a_record()
        self.place("orders", [1, 3, 2])
        pass_records_through_west()
        self.east.end(signal.SIGKILL)
        pass_records_through_west()

    def test_the_command_leaves_a_dead_follower(self):
        """librdkafka does so from version 2.1.0 on: see tests/interop/nearby_clients_test.py."""
        self.start_racks()
        self.topic_led_by_east("orders")
        self.ok("produce", "orders", stdin=lines(0, 1))
        self.until(lambda: self.named(1) == 2, "a redirect")
        followed = self.follow()
        self.until(lambda: followed() == lines(0, 1), "the first record")
        self.assertEqual(self.east.metric("pessoa_bytes_out_total"), 0)
        self.west.end(signal.SIGKILL)
        self.ok("produce", "orders", stdin=lines(1, 2))
        self.until(lambda: followed() == lines(0, 2), "the next record")
        self.assertEqual(Path(self.path("consume.err")).read_text(), "")

    @long_test
    def test_a_follower_that_the_client_cannot_reach_is_left_out(self):
        with reserve_port() as closed:
            self.start_racks(flags_of=((), ("--advertise", f"127.0.0.1:{closed.getsockname()[1]}"), ()))
            self.topic_led_by_east("orders")
            self.ok("produce", "orders", stdin=lines(0, 10))
            self.until(lambda: self.named() == 2, "a redirect")
            ended = self.ok("consume", "orders", "-e", "--rack", "west")
        self.assertEqual((ended.out, ended.err), (lines(0, 10), b""))
        self.assertEqual(self.west.metric("pessoa_bytes_out_total"), 0)


class Limits(NearbyWorld):
    def test_rules_and_quotas_hold_at_the_follower(self):
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")
        self.start_racks("--secret-file", self.path("secret"))
        self.topic_led_by_east("orders")
        self.ok("produce", "orders", stdin=lines(0, 300, 1000))
        Path(self.path("password")).write_text("password-of-ana")
        self.ok("user", "create", "ana", "--password-file", self.path("password"), "--consume", "other")
        tls = ssl.create_default_context(cadata=self.ok("security", "authority").out.decode())

        def as_ana():
            with Connection(self.west.kafka, tls) as connection:
                return fetch_on(connection, 0) if connection.log_in("ana")["error_code"] == [0] else {}
        self.assertEqual(self.until(as_ana, "the user")["error_code"], NOT_AUTHORIZED)
        self.ok("acl", "add", "ana", "read", "--topic", "orders")
        self.assertEqual(self.until(lambda: (found := as_ana())["records"] and found, "the rule")["throttle_time_ms"], 0)
        self.ok("quota", "set", "--user", "ana", "--consume", "10kB")
        self.until(lambda: as_ana()["throttle_time_ms"] > 0, "the quota")


if __name__ == "__main__":
    unittest.main(verbosity=2)
