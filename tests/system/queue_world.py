"""Nodes with the topic "jobs" and the queue "mail", and verbs for them in Kafka's protocol."""
import re
import time
import urllib.request

from kafka_batch import batch_of, records_in
from kafka_wire import Connection
from queue_client import ACCEPT, Worker
from world import PATIENCE, World

GROUP_RESOURCE = 32
SET, DELETE = 0, 1
COORDINATOR_ERRORS = {14, 15, 16}
LAST = b"the last record"


def with_dots(settings):
    return {name.replace("_", "."): str(value) for name, value in settings.items()}


class QueueWorld(World):
    def create(self, *topic_flags, committed_only=True, **settings):
        """Starts a node if there is none. Unless the settings differ, no lock ends, and a failed record comes back at once."""
        if not self.nodes:
            self.start()
        if committed_only:
            self.ok("topic", "create", "jobs", "-p", "1", *topic_flags)
        else:
            self.create_as_kafka_client("jobs")
        self.configure(**{"share_retry_backoff_ms": 0, "share_record_lock_duration_ms": 3_600_000, **settings})

    def create_as_kafka_client(self, topic):
        """Unlike the command's topics, it serves uncommitted records."""
        answer = self.ask("create_topics", name=topic, num_partitions=1, replication_factor=-1, assignments=[], configs=[],
                          timeout_ms=1000 * PATIENCE)
        self.assertEqual(answer["error_code"], [0], answer)

    def create_with_dead_letters(self, *target_flags, **settings):
        self.create(errors_deadletterqueue_topic_name="dead", errors_deadletterqueue_copy_record_enable="true", **settings)
        self.ok("topic", "create", "dead", "-p", "1", *target_flags)

    def until(self, read):
        """Returns its first result that is true."""
        deadline = time.monotonic() + PATIENCE
        while not (result := read()):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.02)
        return result

    def eventually(self, read, expected):
        deadline = time.monotonic() + PATIENCE
        while (found := read()) != expected and time.monotonic() < deadline:
            time.sleep(0.02)
        self.assertEqual(found, expected)

    # -- requests ---

    def running(self):
        return [node for node in self.nodes if node.process.poll() is None]

    def running_node(self, number):
        return next((node for node in self.running() if node.at["node"] == str(number)), None)

    def ask(self, api, version=None, node=None, **values):
        with Connection((node or self.running()[0]).kafka) as connection:
            return connection.ask(api, version, **values)

    def ask_coordinator(self, api, version=None, group="mail", **values):
        def answered():
            node = self.running_node(self.ask("find_coordinator", coordinator_keys=group)["node_id"][0])
            answer = node and self.ask(api, version, node, group_id=group, group_ids=group, groups_names=group, **values)
            return answer if answer and not COORDINATOR_ERRORS & set(answer["error_code"]) else None
        return self.until(answered)

    def leader(self, topic="jobs", partition=0):
        def find():
            answer = self.ask("metadata", name=topic, allow_auto_topic_creation=False)
            return self.running_node(dict(zip(answer.get("partition_index", []), answer.get("leader_id", []))).get(partition))
        return self.until(find)

    def topic_id(self, topic="jobs"):
        return self.ask("metadata", name=topic, allow_auto_topic_creation=False)["topic_id"][0]

    def connect(self, node):
        return self.enterContext(Connection(node.kafka))

    # -- settings ---

    def alter(self, settings, queue="mail", api="incremental_alter_configs", **values):
        """Returns the error code and message."""
        answer = self.ask(api, resource_type=GROUP_RESOURCE, resource_name=queue,
                          configs=[{"name": name, "value": value} for name, value in settings.items()], **values)
        return answer["error_code"][0], answer["error_message"][0].decode()

    def configure(self, queue="mail", **settings):
        """Underscores stand for dots."""
        self.assertEqual(self.alter(with_dots(settings), queue), (0, ""))

    def settings(self, node=None):
        answer = self.ask("describe_configs", node=node, resource_type=GROUP_RESOURCE, resource_name="mail", configuration_keys=None)
        self.assertEqual(answer["error_code"], [0], answer)
        return {name.decode(): value.decode() for name, value in zip(answer["name"], answer["value"])}

    # -- records ---

    def append(self, records, partition=0, **form):
        """One batch of pairs of key and value. Returns its first offset."""
        return self.produce("jobs", partition, batch_of(records, **form))

    def produce(self, topic, partition, batch):
        def stored():
            answer = self.ask("produce", 9, self.leader(topic, partition), name=topic, index=partition, acks=-1, timeout_ms=1000 * PATIENCE,
                              records=batch)
            self.assertIn(answer["error_code"], ([0], [3], [6]), answer)
            return answer["error_code"] == [0] and answer["base_offset"]
        return self.until(stored)[0]

    def submit(self, count, **form):
        """One batch of records without keys."""
        return self.append([(None, b"job %d" % number) for number in range(count)], **form)

    def worker(self, partition=0, queue="mail"):
        return Worker(self.connect(self.leader(partition=partition)), queue, self.topic_id(), partition)

    def deliverable(self, worker):
        """Takes all that can be delivered now, as (offset, deliveries). Lowest offsets go first, so a new last record ends the wait."""
        last = self.append([(LAST, LAST)], worker.names["partition_index"])
        jobs = []
        while last not in [job.offset for job in jobs]:
            jobs += worker.take_some()
        self.assertEqual(worker.acknowledge(ACCEPT, last), 0)
        return [job[:2] for job in jobs if job.offset != last]

    def letters(self):
        answer = self.ask("fetch", 11, self.leader("dead"), topic="dead", partition_max_bytes=1 << 24, forgotten_topics_data=[])
        return records_in(b"".join(answer["records"]))

    # -- state ---

    def positions(self, queue="mail"):
        """For each partition, the first unfinished offset and the lag."""
        answer = self.ask_coordinator("describe_share_group_offsets", group=queue, topics=None)
        return list(zip(answer.get("start_offset", []), answer.get("lag", [])))

    def heartbeat(self, member, epoch=0, topics="jobs", **values):
        return self.ask_coordinator("share_group_heartbeat", member_id=member, member_epoch=epoch, subscribed_topic_names=topics, **values)

    def events(self):
        """The counters of the first running node that are not 0."""
        with urllib.request.urlopen(f"http://{self.running()[0].at['http']}/metrics", timeout=PATIENCE) as answer:
            series = re.findall(r'^pessoa_queue_records_total{event="(\w+)"} (.*)$', answer.read().decode(), re.M)
        return {event: int(float(count)) for event, count in series if float(count)}
