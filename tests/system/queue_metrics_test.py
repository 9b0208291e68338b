"""The gauges of queues in /metrics, and their actors in `pessoa cluster actors`."""
import re
import signal
import unittest
import urllib.request

from queue_client import ACCEPT, REJECT, RELEASE
from queue_world import QueueWorld
from record_history import write_transaction
from world import PATIENCE

HOUR = 3600


class QueueMetrics(QueueWorld):
    def series(self, node):
        with urllib.request.urlopen(f"http://{node.at['http']}/metrics", timeout=PATIENCE) as answer:
            return re.findall(r"^pessoa_queue_((?:lag|unfinished|dead|expired)_\w+|workers){(.*)} (.*)$", answer.read().decode(), re.M)

    def gauges(self, *names, queue="mail"):
        """Of the topic "jobs", from all nodes. A state stands for its unfinished records; a missing series is None."""
        found = {}
        for node in self.running():
            for name, text, value in self.series(node):
                labels = dict(re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', text))
                if labels["queue"] == queue and labels.get("topic", "jobs") == "jobs":
                    found[labels.get("state", name)] = float(value)
        return [found.get(name) for name in names]

    def expect(self, queue="mail", **values):
        self.eventually(lambda: dict(zip(values, self.gauges(*values, queue=queue))), values)

    def expect_age(self, hours):
        self.eventually(lambda: round((self.gauges("lag_seconds")[0] or 0) / HOUR), hours)

    def test_records_are_counted_by_state_as_in_the_command(self):
        self.create_with_dead_letters(share_retry_backoff_ms=300_000, share_partition_max_record_locks=10)
        self.ok("queue", "seek", "mail", "--topic", "jobs", "--to", "start")
        self.submit(30)
        self.expect(lag_records=30, workers=0, ready=0, delayed=0, held=0, dying=0, dead_records=0, expired_records=0)
        worker = self.worker()
        worker.take(10)
        self.assertEqual([worker.acknowledge(ACCEPT, 0), worker.acknowledge(RELEASE, 1, 2), worker.acknowledge(REJECT, 3, 4, 5)], [0] * 3)
        self.expect(lag_records=26, workers=1, delayed=2, held=4, dying=0, dead_records=3)
        self.ok("topic", "delete", "dead", "--yes")
        self.assertEqual(worker.acknowledge(REJECT, 6), 0)
        worker.take(1)
        leaving = self.worker()
        leaving.take_some(max_records=3, max_bytes=1)  # three are read, and one fits
        leaving.close()
        self.expect(lag_records=26, workers=1, ready=2, delayed=3, held=4, dying=1, dead_records=3)
        described = self.ok("queue", "describe", "mail", "--output", "json").json()
        self.assertEqual([described[name] for name in ("lag", "workers", "ready", "delayed", "held", "dying", "dead")],
                         self.gauges("lag_records", "workers", "ready", "delayed", "held", "dying", "dead_records"))

    def test_the_age_is_that_of_the_oldest_unfinished_or_unread_record(self):
        self.create(share_partition_max_record_locks=2)
        for hours in 3, 2, 1:
            self.submit(1, age=hours * HOUR)
        worker = self.worker()
        worker.take(2)
        self.expect_age(3)
        self.assertEqual(worker.acknowledge(ACCEPT, 1), 0)
        self.expect(lag_records=2)
        self.expect_age(3)
        self.assertEqual(worker.acknowledge(ACCEPT, 0), 0)
        self.expect_age(1)
        worker.take(1)
        self.assertEqual(worker.acknowledge(ACCEPT, 2), 0)
        self.expect(lag_records=0, lag_seconds=0)

    def test_markers_and_aborted_records_at_the_end_are_no_lag(self):
        self.create(share_isolation_level="read_committed")
        write_transaction(self, "jobs", ["a", "b"])
        self.ok("queue", "seek", "mail", "--topic", "jobs", "--to", "2")
        self.expect(lag_records=0, lag_seconds=0)
        write_transaction(self, "jobs", ["x"] * 5, commit=False)
        self.expect(lag_records=0, lag_seconds=0)
        self.submit(1)
        self.until(lambda: self.gauges("lag_records")[0])

    def test_records_expire_while_no_worker_runs_and_are_counted_once(self):
        self.create()
        self.ok("queue", "seek", "mail", "--topic", "jobs", "--to", "start")
        self.submit(6, age=2 * HOUR)
        self.submit(4, age=HOUR)
        self.assertEqual(self.ask("delete_records", name="jobs", offset=6, timeout_ms=60_000)["low_watermark"], [6])
        self.expect(lag_records=4, expired_records=6)
        self.expect_age(1)
        self.worker().take(4)
        self.expect(lag_records=4, held=4, expired_records=6)

    def test_series_end_with_their_topic_and_queue_and_names_are_escaped(self):
        self.start()
        self.ok("topic", "create", "jobs")
        name, label = 'a"b\\c', r'a\"b\\c'
        self.ok("queue", "create", name, "--from", "jobs", "-c", "errors.deadletterqueue.topic.name=dead")
        self.ok("queue", "create", "mail", "--from", "jobs", "-c", "share.auto.offset.reset=by_duration:PT1H")
        self.submit(2)
        self.expect(queue=label, lag_records=2)
        self.expect(lag_records=None, lag_seconds=None, held=0)
        self.ok("queue", "delete", name, "--yes")
        self.expect(queue=label, lag_records=None, held=None, workers=None)
        self.ok("topic", "delete", "jobs", "--yes")
        self.expect(held=None, dead_records=None, workers=0)

    def test_only_the_coordinator_reports_and_an_unknown_lag_is_dropped(self):
        self.start_three_nodes()
        self.ok("topic", "create", "jobs", "--partitions", "3", "--replicas", "1")
        self.ok("queue", "create", "mail", "--from", "jobs")
        for partition in range(3):
            self.submit(2, partition=partition, age=HOUR)
        self.expect(lag_records=6)
        self.expect_age(1)
        coordinator, = [node for node in self.nodes if self.series(node)]
        others = [node for node in self.nodes if node is not coordinator]
        others[0].end(signal.SIGKILL)
        self.expect(lag_records=None, lag_seconds=None, expired_records=None, held=0, dead_records=0, workers=0)
        others[1].end(signal.SIGKILL)
        self.eventually(lambda: self.series(coordinator), [])

    def test_the_workers_actors_are_listed_once_below_their_dispatcher(self):
        def actors():
            listed = self.ok("cluster", "actors", "--output", "json").json()["actors"]
            return [(each["role"], each["depth"], each["group"], each.get("count")) for each in listed if "group" in each]

        self.create()
        workers = [self.worker() for _ in range(2)]
        for worker in workers:
            worker.fetch()
        self.eventually(actors, [("dispatcher", 2, "mail", None), ("member", 3, "mail", 2)])
        self.assertRegex(self.ok("cluster", "actors").out.decode(),
                         r"broker.*\n.* dispatcher +of queue 'mail'\n.* member +2 in group 'mail'")
        for worker in workers:
            worker.disconnect()
        self.eventually(actors, [("dispatcher", 2, "mail", None)])


if __name__ == "__main__":
    unittest.main(verbosity=2)
