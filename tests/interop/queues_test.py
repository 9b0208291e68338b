"""Queues (Kafka's share groups) with Java 4.1.1 and 4.4.0, franz-go, confluent-kafka and kafka-share-groups.

Run by `scripts/interop queues`. Every worker prints "PARTITION OFFSET DELIVERY_COUNT VALUE", and then acts on the value:

    job-N       accepts
    reject-N    rejects
    fail-K-N    releases the first K deliveries
    hang-N      never finishes the first delivery
    throw-N     ends with an exception, and closes its consumer on the way out
    slow-S-N    renews for S seconds, then accepts
"""
import collections
import os
import signal
import subprocess
import sys
import time
import unittest

from broker import FOREIGN, HERE, PATIENCE
from groups_test import Member, Sharing, SharingOnACluster
from jvm import java_command
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

CLIENTS = os.environ["PESSOA_INTEROP_CLIENTS"]  # a folder with go/bin and java
EXPLICIT = ("java/4.1.1", "java/4.4.0", "franz", "confluent")
LOCK_SECONDS = 15 if FOREIGN else 3  # Kafka refuses less, unless the broker is set up for it


def jars(version):
    return os.path.join(CLIENTS, "java", f"queues-{version}")


class ArrivalTimes(list):
    """A worker's lines, and when each value came first."""

    def __init__(self, earlier):
        super().__init__(earlier)
        self.at_ms = {}

    def append(self, line):
        self.at_ms.setdefault(line[2].split()[1], time.time_ns() // 1_000_000)
        super().append(line)


class Queue(Sharing):
    """Verbs for the workers of one queue."""

    def setUp(self):
        super().setUp()
        self.admin = AdminClient({"bootstrap.servers": self.kafka, "log_level": 2})
        self.addCleanup(vars(self).pop, "admin")

    def configure(self, **settings):
        """The queue begins at the earliest records, and has Kafka's pace of retries. Underscores stand for dots."""
        pace = {} if FOREIGN else {"share_delivery_count_limit": 5, "share_retry_backoff_ms": 0}
        entries = [ConfigEntry(name.replace("_", "."), str(value), incremental_operation=AlterConfigOpType.SET)
                   for name, value in {"share_auto_offset_reset": "earliest", **pace, **settings}.items()]
        resource = ConfigResource("group", self.group, incremental_configs=entries)
        self.admin.incremental_alter_configs([resource])[resource].result(PATIENCE)

    def fresh_queue(self, word, partitions=1, **settings):
        """Returns its topic."""
        word = word.replace("/", "-")
        self.members, self.sent, self.group = [], [], self.name("queue-" + word)
        self.configure(**settings)
        return self.topic(word, partitions)

    def worker(self, kind, topic):
        """A kind is franz, confluent, java/VERSION or java/VERSION/implicit."""
        if kind == "franz":
            words = [os.path.join(CLIENTS, "go", "bin", "franz_queue"), self.kafka, self.group, topic]
        elif kind == "confluent":
            words = [sys.executable, "-B", os.path.join(HERE, "share_worker.py"), self.kafka, self.group, topic]
        else:
            version, mode = kind.split("/")[1], "implicit" if kind.endswith("/implicit") else "explicit"
            words = java_command("QueueWorker", topic, f"bootstrap.servers={self.kafka}", f"group.id={self.group}", "client.id=java",
                                 f"share.acknowledgement.mode={mode}", "max.poll.records=20", jars=jars(version))
        worker = Member(self, words)
        self.addCleanup(worker.end)
        self.members.append(worker)
        return worker

    def stop(self, *workers, all_acknowledged=True):
        for worker in workers:
            worker.process.stdin.write(b"\n")
            worker.process.stdin.flush()
        for worker in workers:
            worker.wait()
            self.assertEqual(worker.process.returncode, 0, worker.errors()[-3000:])
            if all_acknowledged:
                self.assertNotIn("not acknowledged", worker.errors())

    def submit(self, topic, *actions, codec="none"):
        """One record for each action. Returns their values."""
        values = [f"{action}-{number}" for number, action in enumerate(actions, len(self.sent))]
        self.kcat("-P", "-t", topic, "-z", codec, "-K", ":", stdin="".join(f"{value}:{value}\n" for value in values).encode())
        self.sent += values
        return values

    def send(self, topic, count):
        self.submit(topic, *["job"] * count)

    def counts(self):
        """For each value, the delivery counts with which it came."""
        found = collections.defaultdict(list)
        for worker in self.members:
            for _, _, line in list(worker.seen):
                count, value = line.split()
                found[value].append(int(count))
        return {value: sorted(counts) for value, counts in found.items()}

    def seen(self):
        return set(self.counts())

    def tool(self, *arguments):
        """The lines of kafka-share-groups, which also reports errors with status 0."""
        words = java_command("org.apache.kafka.tools.consumer.group.ShareGroupCommand", "--bootstrap-server", self.kafka, *arguments,
                             jars=jars("4.4.0"))
        ended = subprocess.run(words, capture_output=True, text=True, timeout=PATIENCE, env=self.env, check=False)
        return [line for line in (ended.stdout + ended.stderr).splitlines() if line.strip()]

    def table(self, *arguments):
        """The rows of this queue, by the names of the columns."""
        lines = [line.split() for line in self.tool(*arguments)]
        headings = [words for words in lines if words[0] == "GROUP"]
        return [dict(zip(headings[0], words)) for words in lines if words[0] == self.group]

    def lags(self):
        """Of each partition. The start offset proves nothing, because Kafka's may stay behind."""
        return [row["LAG"] for row in self.table("--describe", "--group", self.group)]

    def until_nothing_is_left(self):
        self.until(lambda: set(self.lags()) == {"0"}, "the lag is 0")


class Workers(Queue):
    def test_all_clients_share_one_partition(self):
        topic = self.fresh_queue("shared")
        for codec in "none", "gzip", "snappy", "lz4", "zstd":
            self.submit(topic, *["job"] * 150, codec=codec)
        workers = [self.worker(kind, topic) for kind in (*EXPLICIT, "java/4.1.1/implicit", "java/4.4.0/implicit")]
        self.until_all_work(topic, *workers)
        self.until_all_is_seen()
        self.stop(*workers)
        self.assertEqual(self.counts(), {value: [1] for value in self.sent})
        self.until_nothing_is_left()

    def test_accept_release_and_reject(self):
        for kind in EXPLICIT:
            with self.subTest(kind=kind):
                topic = self.fresh_queue(kind, 2, share_delivery_count_limit=3)
                deliveries = {"job": [1], "reject": [1], "fail-1": [1, 2], "fail-9": [1, 2, 3]}
                expected = {value: deliveries[value.rsplit("-", 1)[0]] for value in self.submit(topic, *list(deliveries) * 15)}
                worker = self.worker(kind, topic)
                self.until(lambda: len(worker.seen) >= sum(map(len, expected.values())), "every delivery")
                self.until_nothing_is_left()
                self.stop(worker)
                self.assertEqual(self.counts(), expected)

    def test_a_killed_workers_record_goes_to_another(self):
        for kind, successor in zip(EXPLICIT, EXPLICIT[1:] + EXPLICIT[:1]):
            with self.subTest(kind=kind):
                topic = self.fresh_queue(kind)
                stuck, = self.submit(topic, "hang")
                first = self.worker(kind, topic)
                self.until_all_is_seen()
                first.kill()
                second = self.worker(successor, topic)
                self.until(lambda: second.seen, "the second delivery")
                self.stop(second)
                self.assertEqual(self.counts(), {stuck: [1, 2]})

    def test_a_record_that_raises_an_exception_dies_alone(self):
        for kind in "confluent", "franz", "java/4.4.0":
            with self.subTest(kind=kind):
                topic = self.fresh_queue(kind)
                poison = self.submit(topic, *["job"] * 3, "throw", *["job"] * 6)[3]
                for _ in range(5):
                    self.worker(kind, topic).wait()
                self.assertEqual(self.counts()[poison], [1, 2, 3, 4, 5])
                behind, = self.submit(topic, "job")  # a sixth delivery would come before it
                last = self.worker(kind, topic)
                self.until(lambda: behind in self.seen(), "the last record")
                if not FOREIGN:  # Kafka 4.4 was seen to withhold another record from Java's consumer
                    self.until_all_is_seen()
                self.stop(last)
                self.assertEqual(self.counts()[poison], [1, 2, 3, 4, 5])

    def test_a_renewed_record_outlasts_its_lock(self):
        for kind in "java/4.4.0", "franz":
            with self.subTest(kind=kind):
                topic = self.fresh_queue(kind, share_record_lock_duration_ms=1000 * LOCK_SECONDS)
                slow, = self.submit(topic, f"slow-{LOCK_SECONDS + 3}")
                workers = [self.worker(kind, topic) for _ in range(2)]
                self.until_all_is_seen()
                self.until_nothing_is_left()
                self.stop(*workers)
                self.assertEqual(self.counts(), {slow: [1]})

    def test_aborted_records_are_left_out(self):
        for kind in EXPLICIT:
            with self.subTest(kind=kind):
                topic = self.fresh_queue(kind, share_isolation_level="read_committed")
                producer = Producer({"bootstrap.servers": self.kafka, "transactional.id": self.group})
                producer.init_transactions(PATIENCE)
                for number in range(6):
                    values = [f"job-{number}-{each}" for each in range(30)]
                    producer.begin_transaction()
                    for value in values:
                        producer.produce(topic, value)
                    producer.flush(PATIENCE)
                    if number % 2:
                        producer.commit_transaction(PATIENCE)
                        self.sent += values
                    else:
                        producer.abort_transaction(PATIENCE)
                worker = self.worker(kind, topic)
                self.until_all_is_seen()
                self.stop(worker)
                self.assertEqual(self.counts(), {value: [1] for value in self.sent})

    def test_dead_letters_have_kafkas_headers(self):
        target = self.name("dlq.letters")  # Kafka demands this prefix and this setting
        self.admin.create_topics([NewTopic(target, 1, 1, config={"errors.deadletterqueue.group.enable": "true"})])[target].result(PATIENCE)
        topic = self.fresh_queue("jobs", share_delivery_count_limit=2, errors_deadletterqueue_topic_name=target,
                                 errors_deadletterqueue_copy_record_enable="true")
        _, rejected, failing = self.submit(topic, "job", "reject", "fail-9")
        self.worker("java/4.4.0", topic)
        reader = Consumer({"bootstrap.servers": self.kafka, "group.id": self.name("reader"), "enable.auto.commit": False})
        self.addCleanup(reader.close)
        reader.assign([TopicPartition(target, 0, 0)])
        letters = {letter.value().decode(): letter for letter in reader.consume(2, PATIENCE)}
        self.assertEqual(set(letters), {rejected, failing})
        for value, offset, count in (rejected, 1, 1), (failing, 2, 2):
            headers = {name.removeprefix("__dlq.errors."): text.decode() for name, text in letters[value].headers()}
            self.assertTrue(headers.pop("message"))
            headers.pop("series", None)  # only Pessoa writes it
            self.assertEqual(headers, {"topic": topic, "partition": "0", "offset": str(offset), "group": self.group,
                                       "delivery.count": str(count)})
            self.assertEqual(letters[value].key().decode(), value)


class Tool(Queue):
    def reset(self, topic, *flags):
        return self.tool("--reset-offsets", "--group", self.group, "--topic", topic, *flags)

    def test_it_describes_resets_and_deletes(self):
        topic = self.fresh_queue("jobs")
        self.send(topic, 30)
        worker = self.worker("franz", topic)
        self.until_all_is_seen()
        self.until_nothing_is_left()
        self.assertIn(self.group, self.tool("--list"))
        self.assertEqual([row["STATE"] for row in self.table("--list", "--state")], ["Stable"])
        member, = self.table("--describe", "--group", self.group, "--members")
        self.assertEqual((member["CLIENT-ID"], member["ASSIGNMENT"]), ("franz", f"{topic}:0"))
        self.assertRegex("\n".join(self.tool("--describe", "--group", self.group, "--state")), r"Stable +1")

        with self.subTest("a queue with a worker is not changed"):
            self.assertRegex("\n".join(self.reset(topic, "--to-earliest", "--execute")), "not empty")
            self.assertRegex("\n".join(self.tool("--delete", "--group", self.group)), "(?i)not empty")
            self.assertEqual(self.lags(), ["0"])
        self.stop(worker)
        self.until(lambda: [row["STATE"] for row in self.table("--list", "--state")] == ["Empty"], "the worker has left")

        with self.subTest("records come again after a reset"):
            self.reset(topic, "--to-earliest", "--dry-run")
            self.assertEqual(self.lags(), ["0"])
            self.until(lambda: self.reset(topic, "--to-earliest", "--execute") and self.lags() == ["30"], "the reset")
            again = self.worker("confluent", topic)
            self.until(lambda: len(again.seen) >= 30, "the records")
            self.stop(again)
            self.assertEqual(self.counts(), {value: [1, 1] for value in self.sent})

        self.until(lambda: self.tool("--delete-offsets", "--group", self.group, "--topic", topic) and not self.lags(), "no offsets")
        self.assertRegex("\n".join(self.tool("--delete", "--group", self.group)), "was successful")
        self.assertNotIn(self.group, self.tool("--list"))


@unittest.skipIf(FOREIGN, "nodes of ours are killed")
class OnACluster(Queue, SharingOnACluster):
    def test_workers_go_on_whichever_node_is_killed(self):
        self.cluster.create_topic("t", 4)
        self.configure()
        workers = [self.worker(kind, "t") for kind in EXPLICIT]
        self.until_all_work("t", *workers)
        for node in self.cluster.nodes:  # one of them coordinates the queue
            self.cluster.await_health("__consumer_offsets")
            self.until_nothing_is_left()
            finished = self.counts()
            node.end(signal.SIGKILL)
            self.send("t", 200)
            self.until_all_is_seen()
            node.start()
            self.assertEqual({value: counts for value, counts in self.counts().items() if value in finished}, finished)
        self.until_all_work("t", *workers)
        self.until_nothing_is_left()
        self.stop(*workers, all_acknowledged=False)

    def test_timed_jobs_of_java_come_at_their_time_through_a_failover(self):
        self.ok("topic", "create", "t", "-p", "3", "-r", "3", "-c", "index.due=true")
        self.configure()
        worker = self.worker("java/4.4.0", "t")
        self.until_all_work("t", worker)
        worker.seen = ArrivalTimes(worker.seen)
        self.cluster.await_health("__consumer_offsets")
        for kills in False, True:
            delays = [7 * 86_400_000] * 10 + list(range(4000, 9000, 25))
            words = java_command("TimedJobs", self.kafka, "t", *map(str, delays), jars=jars("4.4.0"))
            values = subprocess.run(words, capture_output=True, text=True, timeout=PATIENCE, env=self.env, check=True).stdout.split()
            self.sent += values[10:]
            if kills:
                self.until(lambda first=values[10]: first in self.seen(), "the first job")
                self.cluster.leader("t").end(signal.SIGKILL)
            self.until_all_is_seen()
            self.assertEqual(self.seen(), set(self.sent))
            late_ms = sorted(worker.seen.at_ms[value] - int(value.split("-")[1]) for value in values[10:])
            print(f"late by {late_ms[100]} ms at the median, {late_ms[197]} ms at the 99th percentile; a leader killed: {kills}")
            self.assertGreaterEqual(late_ms[0], 0)
        self.stop(worker, all_acknowledged=False)


if __name__ == "__main__":
    unittest.main(verbosity=2)
