"""pessoa top, and balancing by load on real nodes. The loads are measured apart from the nodes' own reports."""
import json
import shlex
import statistics
import subprocess
import threading
import time
import unittest
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from tier import long_test
from world import BINARY, PATIENCE, World

VALUE = b"x" * 1000
TRAFFIC = ("pessoa_bytes_in_total", "pessoa_bytes_out_total", r'pessoa_peer_bytes_total\{direction="out"\}',
           r'pessoa_peer_bytes_total\{direction="in"\}')


class Writer(threading.Thread):
    """Writes to each topic at its rate, in records a second."""

    def __init__(self, world, rates):
        super().__init__(daemon=True)
        self.rates, self.errors, self.ends = rates, [], threading.Event()
        self.producer = Producer({"bootstrap.servers": ",".join(node.kafka for node in world.nodes), "enable.idempotence": True,
                                  "linger.ms": 50, "log_level": 0})
        world.addCleanup(self.stop)
        self.start()

    def note(self, error, _record):
        if error:
            self.errors.append(error)

    def run(self):
        began, sent = time.monotonic(), dict.fromkeys(self.rates, 0)
        while not self.ends.wait(0.02):
            for topic, rate in self.rates.items():
                while sent[topic] < rate * (time.monotonic() - began):
                    sent[topic] += 1
                    self.producer.produce(topic, VALUE, key=b"heavy" if sent[topic] % 4 else b"light", on_delivery=self.note)
            self.producer.poll(0)

    def stop(self):
        self.ends.set()
        self.join(PATIENCE)
        return self.errors + ["unanswered"] * self.producer.flush(PATIENCE)


class LoadWorld(World):
    def start_nodes(self, count, *flags):
        first = self.start(self.path("1"), "--peer-listen", "127.0.0.1:0", *flags)
        for number in range(2, count + 1):
            self.start(self.path(str(number)), "--peer-listen", "127.0.0.1:0", "--join", first.at["peer"], *flags, new=False)
        self.env["PESSOA_BOOTSTRAP"] = ",".join(node.rpc for node in self.nodes)
        self.ok("cluster", "health", "-e")

    def create_topics(self, count):
        """Returns the names of those that node 1 leads, and of all."""
        admin = AdminClient({"bootstrap.servers": self.nodes[0].kafka})
        for made in admin.create_topics([NewTopic(f"t{number}", 1, 3) for number in range(count)]).values():
            made.result(PATIENCE)
        self.ok("cluster", "moves", "-w")
        topics = admin.list_topics(timeout=PATIENCE).topics
        return [name for name, topic in topics.items() if topic.partitions[0].leader == 1], list(topics)

    def report(self, *words):
        return json.loads(self.ok(*words, "--output", "json").out)

    def until(self, find, what, patience=PATIENCE):
        deadline = time.monotonic() + patience
        while not (found := find()):
            self.assertLess(time.monotonic(), deadline, what)
            time.sleep(0.2)
        return found


class Top(LoadWorld):
    def test_a_new_node_has_figures_at_once(self):
        self.start()
        self.assertRegex(self.ok("top").out.decode(), r"^node +produced +consumed +replicated +total +stored +free\n1 +0 B/s")

    def test_nodes_topics_and_partitions_have_their_rates_and_sizes(self):
        self.start_nodes(3, "--balance-wait", "30s")
        self.ok("topic", "create", "busy", "-p", "1")
        self.ok("topic", "create", "large", "-p", "1")
        self.ok("produce", "large", stdin=(VALUE + b"\n") * 20_000)
        writer = Writer(self, {"busy": 100})

        def steady_report():
            found = self.report("top")
            busy = next((each["load"] for each in found["topics"] if each["topic"] == "busy"), None)
            written = sum(each["load"]["produced"] > 0 for each in found["topics"])
            return busy and 80_000 < busy["produced"] < 130_000 and written == 1 and found

        found = self.until(steady_report, "the rate of the busy topic is reported")
        sizes = {each["topic"]: each["load"]["storedBytes"] for each in found["partitions"]}
        self.assertAlmostEqual(sizes["large"] / 20e6, 1, delta=0.05)
        large, = (each for each in found["topics"] if each["topic"] == "large")
        self.assertAlmostEqual(large["load"]["storedBytes"] / 60e6, 1, delta=0.05)
        self.assertEqual([each["load"]["produced"] > 0 for each in found["nodes"]].count(True), 1)
        self.assertRegex(self.ok("top", "--by-size").out.decode(), r"\ntopic .*\nlarge .*\nbusy ")
        self.assertAlmostEqual(self.nodes[0].metric(r'pessoa_topic_stored_bytes\{topic="large"\}') / 20e6, 1, delta=0.05)
        self.assertEqual(writer.stop(), [])

        self.ok("topic", "delete", "large", "--yes")
        self.assertNotIn(b"large", self.ok("top").out)
        self.nodes[2].end()
        self.assertRegex(self.fails(3, "the sums lack node 3", "top").out.decode(), r"\n3 +\? ")

    def test_only_followers_in_sync_count_and_a_signal_ends_the_wait_for_a_controller(self):
        self.start_nodes(3, "--balance-wait", "30s")
        self.ok("topic", "create", "busy", "-p", "1")
        self.nodes[2].end()
        writer = Writer(self, {"busy": 100})

        def has_one_copy():
            nodes = json.loads(self.run_command("top", "--output", "json").out or "{}").get("nodes", [])
            loads = [each["load"] for each in nodes if each.get("load") and each["load"]["produced"] > 50_000]
            return any(abs(load["replicated"] / load["produced"] - 1) < 0.1 for load in loads)

        self.until(has_one_copy, "the leader replicates each byte once")
        writer.stop()
        self.assertIn(b"nodes down        node 3", self.run_command("cluster", "health").out)
        self.assertNotIn(b"bucket", self.run_command("status").out)
        self.nodes[1].end()
        for words in (["top"], ["cluster", "moves"], ["consume", "busy", "-e"]):
            waiting = subprocess.Popen([BINARY, *words], env=self.env, stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
            self.addCleanup(waiting.kill)
            time.sleep(1)
            waiting.terminate()
            self.assertNotEqual(waiting.wait(20), 0)


class Balance(LoadWorld):
    FLAGS = ("--balance-traffic-min", "10KiB", "--balance-size-min", "100KiB")

    def test_a_leadership_moves_and_says_why(self):
        self.start_nodes(3, "--balance-wait", "6s", *self.FLAGS)
        hot, _ = self.create_topics(6)
        writer = Writer(self, dict.fromkeys(hot, 100))
        *_, heavy = self.until(lambda: self.report("cluster", "moves")["loadMoves"], "a partition moves for load", 2 * PATIENCE)
        self.assertEqual((heavy["topic"] in hot, heavy["from"], heavy["copies"]), (True, 1, False))
        self.assertRegex(heavy["why"], r"node 1 has [\d.]+ kB/s in and out, 1\.\d times the mean; this takes")
        self.assertIn(heavy["why"], self.ok("cluster", "moves").out.decode())
        self.assertIn(f"{heavy['topic']}/0 moves to node {heavy['to']} for load", self.ok("cluster", "events").out.decode())
        self.until(lambda: self.report("topic", "describe", heavy["topic"])["partitions"][0]["leader"] == heavy["to"], "it has moved")
        self.assertEqual(writer.stop(), [])

        # The next controller knows it too.
        self.nodes[self.report("cluster", "info")["controller"] - 1].end()
        self.assertIn(heavy, self.report("cluster", "moves")["loadMoves"])

    def test_the_status_names_a_partition_that_is_too_heavy(self):
        self.start_nodes(3, "--balance-wait", "6s", "--balance", "counts", *self.FLAGS)
        self.ok("topic", "create", "Shop.clicks", "-p", "1")
        Writer(self, {"Shop.clicks": 200})

        def warnings():
            findings = json.loads(self.run_command("status", "--output", "json").out)["findings"]
            return [each for each in findings if each["severity"] == "warning"]

        finding, = self.until(warnings, "the status warns", 2 * PATIENCE)
        self.assertRegex(finding["message"], r"Shop.clicks\[0\] overloads whichever node leads it")
        self.assertRegex(self.ok(*shlex.split(finding["command"])[1:]).out.decode(), r"\nheavy +\d+\nlight +\d+")

    def busiest_after_a_skewed_load(self, *flags):
        """Times the mean, in traffic and on disk."""
        self.start_nodes(6, "--balance-wait", "12s", *self.FLAGS, *flags)
        led, topics = self.create_topics(60)
        writer = Writer(self, {topic: 72 if topic in led[:6] else 2 for topic in topics})

        def traffic():
            return [sum(node.metric(name) for name in TRAFFIC) for node in self.nodes]

        time.sleep(100)
        moves, before = self.report("cluster", "moves"), traffic()
        time.sleep(20)
        rates = [now - then for now, then in zip(traffic(), before)]
        self.assertEqual(writer.stop(), [])
        self.assertEqual(self.report("cluster", "moves"), moves)
        sizes = [sum(file.stat().st_size for file in Path(self.path(str(number), "topics")).rglob("*") if file.is_file())
                 for number in range(1, 7)]
        found = [max(each) / statistics.mean(each) for each in (rates, sizes)]
        print(f"{flags}: traffic {found[0]:.2f}, disk {found[1]:.2f}, {len(moves['loadMoves'])} moves")
        return found

    @long_test
    def test_six_nodes_share_a_skewed_load(self):
        self.assertLess(max(self.busiest_after_a_skewed_load()), 1.3)

    @long_test
    def test_counts_alone_do_not_share_it(self):
        self.assertGreater(min(self.busiest_after_a_skewed_load("--balance", "counts")), 1.3)


if __name__ == "__main__":
    unittest.main()
