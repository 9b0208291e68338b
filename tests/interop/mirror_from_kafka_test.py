"""`pessoa mirror` with Apache Kafka as its source. librdkafka reads both sides.

Run by `scripts/interop mirror`.
"""
import glob
import os
import random
import signal
import subprocess
import threading
import time
import unittest
from contextlib import closing, contextmanager
from pathlib import Path

from jvm import ApacheKafka, java_command, reserve_address, write_properties
from secured_world import SecuredWorld
from world import BINARY, PATIENCE, suspend
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import (AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic,
                                   ScramCredentialInfo, ScramMechanism, UserScramCredentialUpsertion)

BROKER = {"transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1, "transaction.state.log.num.partitions": 1,
          "group.initial.rebalance.delay.ms": 0, "log.cleaner.backoff.ms": 200, "log.initial.task.delay.ms": 200,
          "broker.session.timeout.ms": 4000, "broker.heartbeat.interval.ms": 500}
CODECS = ("gzip", "snappy", "lz4", "zstd")


class FromKafka(SecuredWorld):
    def start_kafka(self, more=None, listeners=(), first=None):
        broker = ApacheKafka(self, os.environ["PESSOA_INTEROP_KAFKA"], BROKER | (more or {}), listeners, first)
        if not first:
            self.source, self.partitions, self.sent = broker.address, {}, 0
            self.admin = AdminClient({"bootstrap.servers": self.source, "log_level": 0})
            self.addCleanup(vars(self).pop, "admin")
        self.until(lambda: len(self.admin.list_topics(timeout=2 * PATIENCE).brokers) == (2 if first else 1), "Kafka runs")
        return broker

    @property
    def copy(self):
        return ",".join(node.kafka for node in self.nodes)

    def until(self, holds, what, seconds=PATIENCE):
        deadline = time.monotonic() + seconds
        while not holds():
            if time.monotonic() > deadline:
                logs = "".join(Path(path).read_text()[-3000:] for path in glob.glob(self.path("mirror.log")))
                self.fail(f"not within {seconds} s: {what}\n{logs}\n{self.run_command('mirror', 'status')}")
            time.sleep(0.2)

    def create(self, topic, partitions=1, replicas=1, **config):
        config = {name.replace("_", "."): str(value) for name, value in config.items()}
        self.admin.create_topics([NewTopic(topic, partitions, replicas, config=config)])[topic].result(PATIENCE)
        self.partitions[topic] = partitions

    def producer(self, **settings):
        settings = {name.replace("_", "."): value for name, value in settings.items()}
        return Producer({"bootstrap.servers": self.source, "enable.idempotence": True, "log_level": 0, "linger.ms": 2,
                         "topic.metadata.refresh.fast.interval.ms": 20} | settings)

    def send(self, topic, count, producer=None, keys=1 << 30, size=100):
        """To each partition. Every seventh record is a tombstone."""
        producer = self.producer() if producer is None else producer
        failures = []
        for _ in range(count):
            for partition in range(self.partitions[topic]):
                self.sent += 1
                producer.produce(topic, None if self.sent % 7 == 0 else b"%d" % self.sent + b"." * size, b"%d" % (self.sent % keys),
                                 partition, headers=[("number", b"%d" % self.sent)], on_delivery=lambda why, _: failures.append(why))
        self.assertEqual((producer.flush(PATIENCE), set(failures)), (0, {None}))

    def consumer(self, cluster, group="unused"):
        return closing(Consumer({"bootstrap.servers": cluster, "group.id": group, "enable.auto.commit": False, "check.crcs": True,
                                 "enable.partition.eof": True, "fetch.wait.max.ms": 50, "log_level": 0}))

    def places(self, topics):
        return [TopicPartition(topic, index, OFFSET_BEGINNING) for topic in topics for index in range(self.partitions[topic])]

    def read(self, cluster, *topics):
        """The committed records of each partition, and then its end."""
        found, deadline = {(at.topic, at.partition): [] for at in self.places(topics)}, time.monotonic() + PATIENCE
        with self.consumer(cluster) as consumer:
            consumer.assign(self.places(topics))
            unfinished = set(found)
            while unfinished:
                self.assertLess(time.monotonic(), deadline, f"{unfinished} at {cluster}")
                for one in consumer.consume(1000, 0.1):
                    place = one.topic(), one.partition()
                    if place in unfinished and not one.error():
                        found[place].append((one.offset(), one.timestamp(), one.key(), one.value(), one.headers()))
                    elif place in unfinished and one.error().code() == KafkaError._PARTITION_EOF:
                        found[place].append(one.offset())
                        unfinished.remove(place)
        return found

    def start_mirror(self, *flags, source=None):
        with open(self.path("mirror.log"), "ab") as log:
            mirror = subprocess.Popen([BINARY, "mirror", "run", "--from", source or self.source, *flags], stdin=subprocess.DEVNULL,
                                      stdout=log, stderr=log, env=self.env)
        self.addCleanup(mirror.wait, PATIENCE)
        self.addCleanup(mirror.kill)
        return mirror

    def status(self):
        out = self.run_command("mirror", "status", "--output", "json")
        return {(at["topic"], at["partition"]): at for at in out.json()["partitions"]} if out.out else {}

    def until_equal(self, *topics):
        expected = self.read(self.source, *topics)

        def has_all():
            status = self.status()
            return all((status.get(place, {}).get("position") or 0) >= records[-1] for place, records in expected.items())

        self.until(has_all, f"the copy of {topics}")
        copied = self.read(self.copy, *topics)
        for place, records in expected.items():
            self.assertEqual(next(((a, b) for a, b in zip(records, copied[place]) if a != b), None), None, place)
        return expected

    def committed(self, cluster, group, *topics):
        with self.consumer(cluster, group) as consumer:
            return [(at.offset, at.metadata) for at in consumer.committed(self.places(topics), PATIENCE)]

    def commit(self, group, topic, offset):
        with self.consumer(self.source, group) as consumer:
            consumer.commit(offsets=[TopicPartition(topic, at.partition, offset, group) for at in self.places([topic])], asynchronous=False)

    @contextmanager
    def meanwhile(self, step):
        """Repeats the step in a thread."""
        ended, failures = threading.Event(), []

        def repeat():
            try:
                while not ended.wait(0.02):
                    step()
            except Exception as failure:
                failures.append(failure)

        thread = threading.Thread(target=repeat)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()
        self.assertEqual(failures, [])


class Records(FromKafka):
    def fill_compacted(self):
        """Kafka compacts it once. After that neither side does, so both must have the same records."""
        self.create("compacted", cleanup_policy="compact", segment_ms=100, min_cleanable_dirty_ratio=0)
        producer = self.producer(compression_type="lz4")

        def has_holes():
            self.send("compacted", 30, producer, keys=100)
            records = self.read(self.source, "compacted")["compacted", 0]
            return records[-1] > 2 * len(records)

        self.until(has_holes, "Kafka compacts")
        resource = ConfigResource("topic", "compacted", incremental_configs=[
            ConfigEntry("min.compaction.lag.ms", "3600000", incremental_operation=AlterConfigOpType.SET)])
        self.admin.incremental_alter_configs([resource])[resource].result(PATIENCE)

    def test_all_kinds_of_topics_arrive_while_the_mirror_and_nodes_are_killed(self):
        self.start_kafka()
        self.fill_compacted()
        self.start_three_nodes()
        self.create("plain", 3)
        self.create("stamped", message_timestamp_type="LogAppendTime")
        self.create("transactional", 2)
        for codec in CODECS:
            self.create(codec)
        plain, compressing = self.producer(), {codec: self.producer(compression_type=codec) for codec in CODECS}
        self.send("plain", 50, plain)
        for deleted in self.admin.delete_records([TopicPartition("plain", index, 17) for index in range(3)]).values():
            deleted.result(PATIENCE)
        writers = [self.producer(transactional_id=name, compression_type=codec) for name, codec in (("a", "none"), ("b", "zstd"))]
        for writer in writers:
            writer.init_transactions(PATIENCE)
            writer.begin_transaction()
        draw = random.Random(1)

        def write():
            for topic, producer in {"plain": plain, "stamped": plain, "compacted": plain, **compressing}.items():
                self.send(topic, draw.randint(1, 20), producer)
            for writer in writers:
                self.send("transactional", draw.randint(1, 5), writer)
                if draw.random() < 0.5:
                    draw.choice((writer.commit_transaction, writer.abort_transaction))(PATIENCE)
                    writer.begin_transaction()

        def copied():
            return sum(at["position"] or 0 for at in self.status().values())

        with self.meanwhile(write):
            for number in (0, 1, 2, 0):
                before, mirror = copied(), self.start_mirror()
                self.until(lambda: copied() > before, "the mirror goes on")
                node = next(node for node in self.nodes[::-1] if node.at["node"] == str(number + 1))
                node.end(signal.SIGKILL)
                before = copied()
                self.until(lambda: copied() > before, "the mirror goes on without a node")
                mirror.kill()
                bootstrap = self.env["PESSOA_BOOTSTRAP"]
                self.start(self.path(str(number + 1)), "--listen", node.rpc, "--kafka-listen", node.kafka, "--peer-listen", node.at["peer"],
                           new=False)
                self.env["PESSOA_BOOTSTRAP"] = bootstrap
                self.ok("cluster", "health", "-e")
        writers[0].commit_transaction(PATIENCE)
        writers[1].abort_transaction(PATIENCE)
        self.start_mirror()
        self.until_equal(*self.partitions)
        self.ok("mirror", "promote", "--from", self.source)
        expected = self.read(self.source, *self.partitions)
        self.assertTrue(self.read(self.copy, *self.partitions) == expected)
        self.assertEqual(expected["plain", 0][0][0], 17)
        print(f"{sum(map(len, expected.values()))} records, ", end="", flush=True)

    def test_two_brokers_of_which_one_is_killed(self):
        shared = {"offsets.topic.replication.factor": 2, "offsets.topic.num.partitions": 4}
        second = self.start_kafka(shared, first=self.start_kafka(shared))
        self.start()
        self.create("orders", 4, 2)
        self.send("orders", 100)
        groups = [f"group-{number}" for number in range(6)]
        self.start_mirror()
        for offset in (50, 150):
            for group in groups:
                self.commit(group, "orders", offset)
            self.until_equal("orders")
            for group in groups:
                self.until(lambda: self.committed(self.copy, group, "orders") == [(offset, group)] * 4, f"the offsets of {group}")
            second.kill()
            self.send("orders", 100)
        self.until_equal("orders")
        self.until(lambda: self.run_command("mirror", "status").status == 0, "all is well")

    def test_defaults_of_the_broker_and_large_records(self):
        self.start_kafka({"log.retention.ms": -1, "log.message.timestamp.type": "LogAppendTime", "message.max.bytes": 20_000_000,
                          "log.cleanup.policy": "compact,delete"})
        self.start()
        self.create("kept")
        self.create("brief", retention_ms=7_200_000, cleanup_policy="delete")
        self.send("kept", 3, self.producer(message_max_bytes=20_000_000), size=9_000_000)
        self.send("brief", 3)
        self.start_mirror()
        self.until_equal("kept", "brief")
        admin = AdminClient({"bootstrap.servers": self.copy})
        for topic, retention, policy in (("kept", "-1", "compact,delete"), ("brief", "7200000", "delete")):
            resource = ConfigResource("topic", topic)
            found = admin.describe_configs([resource])[resource].result(PATIENCE)
            names = ("retention.ms", "cleanup.policy", "message.timestamp.type", "max.message.bytes")
            self.assertEqual([found[name].value for name in names], [retention, policy, "LogAppendTime", "20000000"])
        self.ok("mirror", "status")


class Promotion(FromKafka):
    def setUp(self):
        super().setUp()
        self.start_kafka()
        self.start()
        self.create("orders", 3)

    def read_as_java_group(self, cluster, count, reset):
        """Stops after this many records, and commits."""
        output = Path(self.path("member.out"))
        command = java_command("StaticMember", "orders", f"bootstrap.servers={cluster}", "group.id=billing", f"auto.offset.reset={reset}",
                               "isolation.level=read_committed")
        with output.open("wb") as out, subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out, stderr=subprocess.PIPE,
                                                        env=self.env) as member:
            try:
                self.until(lambda: output.read_text().count("\n") >= count or member.poll() is not None, "the group reads")
                errors = member.communicate(b"\n", PATIENCE)[1]
            finally:
                member.kill()
        self.assertEqual(member.returncode, 0, errors)
        return [tuple(map(int, line.split()[:2])) for line in output.read_text().splitlines()]

    def test_a_java_group_goes_on_with_the_next_record(self):
        writer = self.producer(transactional_id="writer")
        writer.init_transactions(PATIENCE)

        def write():
            for end in (writer.commit_transaction, writer.abort_transaction, writer.commit_transaction):
                writer.begin_transaction()
                self.send("orders", 50, writer)
                end(PATIENCE)

        write()
        mirror = self.start_mirror()
        self.until_equal("orders")
        mirror.kill()  # `promote` must copy the rest, and the group's last commit
        write()
        seen = self.read_as_java_group(self.source, 600, "earliest")
        write()
        self.ok("mirror", "promote", "--from", self.source)
        self.send("orders", 10, self.producer(bootstrap_servers=self.copy))
        seen += self.read_as_java_group(self.copy, 330, "none")
        written = [(index, record[0]) for (_, index), records in self.read(self.copy, "orders").items() for record in records[:-1]]
        self.assertEqual((sorted(seen), len(seen)), (written, 930))

    def test_offsets_of_an_open_transaction_are_not_copied(self):
        self.send("orders", 100)
        self.commit("billing", "orders", 10)
        self.start_mirror()
        self.until_equal("orders")
        self.until(lambda: self.committed(self.copy, "billing", "orders") == [(10, "billing")] * 3, "the group's offsets")
        writer = self.producer(transactional_id="writer")
        writer.init_transactions(PATIENCE)
        writer.begin_transaction()
        with self.consumer(self.source, "billing") as member:
            writer.send_offsets_to_transaction([TopicPartition("orders", 0, 90)], member.consumer_group_metadata(), PATIENCE)
        self.commit("later", "orders", 5)
        self.until(lambda: self.committed(self.copy, "later", "orders") == [(5, "later")] * 3, "another pass over the groups")
        self.assertEqual(self.committed(self.copy, "billing", "orders"), [(10, "billing")] * 3)
        self.assertNotEqual(self.run_command("mirror", "promote", "--from", self.source, "--timeout", "5s").status, 0)
        writer.commit_transaction(PATIENCE)
        self.ok("mirror", "promote", "--from", self.source)
        self.assertEqual([offset for offset, _ in self.committed(self.copy, "billing", "orders")], [90, 10, 10])

    def test_after_force_no_mirrored_record_follows_one_of_a_producer(self):
        old = self.producer()
        self.send("orders", 10, old)
        mirror = self.start_mirror()
        self.until_equal("orders")
        new = self.producer(bootstrap_servers=self.copy, retry_backoff_ms=1, retry_backoff_max_ms=5, linger_ms=0)

        def write_new():
            for partition in range(3):
                new.produce("orders", b"new", partition=partition)
            new.poll(0)

        with self.meanwhile(lambda: self.send("orders", 20, old)), self.meanwhile(write_new):
            self.until(lambda: len(new) > 30 and self.status()["orders", 0]["position"] > 100, "the mirror copies, and a producer waits")
            self.ok("mirror", "promote", "--force")
            sent = self.sent
            self.until(lambda: self.sent > sent + 6000 and len(new) < 30, "both sides are written")
        self.assertEqual(new.flush(PATIENCE), 0)
        self.assertIn(mirror.poll(), (None, 0))
        source = self.read(self.source, "orders")
        for place, records in self.read(self.copy, "orders").items():
            first_new = [record[3] for record in records[:-1]].index(b"new")
            self.assertEqual(records[:first_new], source[place][:first_new])
            self.assertEqual({record[3] for record in records[first_new:-1]}, {b"new"})


class ChangedSource(FromKafka):
    def setUp(self):
        super().setUp()
        self.kafka = self.start_kafka()
        self.start()

    def until_stopped(self, copied, since):
        self.until(lambda: all(self.status()[place]["state"] == "stopped" and "connect" not in self.status()[place]["reason"]
                               for place in copied), "the mirror stops", 35 - (time.monotonic() - since))
        print(f"after {time.monotonic() - since:.1f} s, ", end="", flush=True)
        self.send("intact", 10)
        self.until_equal("intact")
        self.assertEqual({place: at["state"] for place, at in self.status().items()},
                         dict.fromkeys(copied, "stopped") | {("intact", 0): "copying"})
        self.assertEqual(self.read(self.copy, *(topic for topic, _ in copied)), copied)
        self.assertEqual(self.run_command("mirror", "status").status, 3)
        self.assertEqual(self.run_command("mirror", "promote", "--from", self.source).status, 3)

    def mirror_of(self, *topics):
        producer = self.producer()
        for topic in (*topics, "intact"):
            self.create(topic)
            for _ in range(10):
                self.send(topic, 10, producer)
        return self.start_mirror(), self.until_equal(*topics)

    def test_truncated(self):
        mirror, copied = self.mirror_of("shorter", "rewritten")
        suspend(mirror)
        self.kafka.kill()
        for topic, _ in copied:
            segment, = glob.glob(f"{self.kafka.data}/{topic}-0/*.log")
            os.truncate(segment, os.path.getsize(segment) // 2)
        # With ZooKeeper, a broker ends if the session of its predecessor has not expired yet.
        time.sleep(5)
        self.kafka.start()
        self.send("rewritten", 200)
        mirror.send_signal(signal.SIGCONT)
        self.until_stopped(copied, time.monotonic())

    def test_deleted_and_recreated(self):
        mirror, copied = self.mirror_of("deleted", "recreated")
        suspend(mirror)
        for deleted in self.admin.delete_topics(["deleted", "recreated"], operation_timeout=PATIENCE).values():
            deleted.result(PATIENCE)
        again = [NewTopic("recreated", 1, 1)]
        self.until(lambda: not self.admin.create_topics(again)["recreated"].exception(PATIENCE), "the name is free again")
        self.send("recreated", 200)
        mirror.send_signal(signal.SIGCONT)
        self.until_stopped(copied, time.monotonic())


class SecuredKafka(FromKafka):
    def keytool(self, *arguments):
        subprocess.run(["keytool", "-noprompt", *arguments], cwd=self.root, check=True, capture_output=True, timeout=PATIENCE)

    def key_store(self, name, *extensions):
        certificate, key = self.certificate(name, f"/CN={name}", *extensions, issuer="ca")
        subprocess.run(["openssl", "pkcs12", "-export", "-in", certificate, "-inkey", key, "-passout", "pass:store-secret", "-out",
                        self.path(f"{name}.p12")], check=True, timeout=PATIENCE)
        return {"ssl.keystore.type": "PKCS12", "ssl.keystore.location": self.path(f"{name}.p12"), "ssl.keystore.password": "store-secret"}

    def test_logins_certificates_and_mistakes(self):
        self.certificate("ca", "/CN=authority")
        for kind in ("PKCS12", "JKS"):
            self.keytool("-importcert", "-file", "ca.pem", "-keystore", f"trust.{kind}", "-storetype", kind, "-storepass", "trust-secret")
        trust = {"ssl.truststore.location": self.path("trust.PKCS12"), "ssl.truststore.password": "trust-secret"}
        sasl, mutual = reserve_address(self), reserve_address(self)
        plain, scram = (f"org.apache.kafka.common.security.{name}LoginModule required" for name in ("plain.Plain", "scram.Scram"))
        self.start_kafka(self.key_store("broker", "subjectAltName=IP:127.0.0.1") | trust | {
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL",
            "listener.name.ssl.ssl.client.auth": "required", "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
            "connections.max.reauth.ms": 2000, "listener.name.sasl_ssl.plain.sasl.jaas.config": f'{plain} user_mirror="plain-secret";',
            "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": f"{scram};"}, (f"SASL_SSL://{sasl}", f"SSL://{mutual}"))
        kind = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 8192)
        credential = UserScramCredentialUpsertion("mirror", kind, b"scram-secret", b"salt")
        self.admin.alter_user_scram_credentials([credential])["mirror"].result(PATIENCE)
        self.start()
        self.create("orders", 2)

        def settings(protocol, more):
            return "--from-config", write_properties(self.path("source.properties"), trust | {"security.protocol": protocol} | more)

        def login(mechanism, module, password):
            return {"sasl.mechanism": mechanism, "sasl.jaas.config": f'{module} \\\n  username="mirror" \\\n  password="{password}";'}

        for address, protocol, more in ((mutual, "SSL", self.key_store("client")),
                                        (sasl, "SASL_SSL", login("PLAIN", plain, "plain-secret")),
                                        (sasl, "SASL_SSL", login("SCRAM-SHA-512", scram, "scram-secret"))):
            mirror = self.start_mirror(*settings(protocol, more), source=address)
            for _ in range(2):  # the second time, its first login has expired
                self.send("orders", 100)
                self.until_equal("orders")
            self.ok("mirror", "status")
            mirror.terminate()
            mirror.wait(PATIENCE)
        self.assertNotRegex(Path(self.path("mirror.log")).read_text(), "secret|closed the connection")

        good = login("PLAIN", plain, "plain-secret")
        for address, protocol, more, words in (
                (sasl, "SASL_SSL", login("PLAIN", plain, "wrong-secret"), "refuses the login"),
                (sasl, "SASL_SSL", login("SCRAM-SHA-512", scram, "wrong-secret"), "refuses the login"),
                (sasl, "SASL_SSL", login("SCRAM-SHA-256", scram, "scram-secret"), "does not offer SCRAM-SHA-256, only .*PLAIN"),
                (sasl, "SASL_SSL", good | {"ssl.truststore.location": self.path("trust.JKS")}, "keytool -importkeystore"),
                (sasl, "SASL_SSL", good | {"ssl.truststore.password": "wrong-secret"}, "is not the password of"),
                (sasl, "SSL", {}, "needs a login"),
                (mutual, "SASL_SSL", good | self.key_store("client"), "or any login"),
                (mutual, "SSL", {}, "check the client's certificate"),
                (mutual, "PLAINTEXT", dict.fromkeys(trust, ""), "expects TLS|security.protocol"),
                (self.source, "SSL", {}, "has no TLS")):
            with self.subTest(words):
                ended = self.run_command("mirror", "promote", "--from", address, "--timeout", "3s", *settings(protocol, more))
                self.assertNotEqual(ended.status, 0)
                self.assertRegex(ended.err.decode(), words)
                self.assertNotIn(b"secret", ended.err + ended.out)
        self.assertNotIn(b"may not describe", self.ok("mirror", "promote", "--from", sasl, *settings("SASL_SSL", good)).err)

    def test_a_quota_slows_the_mirror_down(self):
        self.start_kafka({"quota.window.num": 2})
        self.start()
        limit = java_command("org.apache.kafka.tools.ConfigCommand", "--bootstrap-server", self.source, "--alter",
                             "--entity-type", "clients", "--entity-name", "pessoa-mirror", "--add-config", "consumer_byte_rate=500000")
        subprocess.run(limit, check=True, capture_output=True, timeout=PATIENCE, env=self.env)
        self.create("orders")
        self.send("orders", 600, self.producer(batch_size=100_000), size=10_000)
        began = time.monotonic()
        self.start_mirror()
        self.until_equal("orders")
        self.assertGreater(time.monotonic() - began, 5)
        self.ok("mirror", "status")


if __name__ == "__main__":
    unittest.main(verbosity=2)
