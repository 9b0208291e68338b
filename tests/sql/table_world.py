"""A world for continuous queries over tables: their outputs as they grow, and compaction that forgets deletions."""
import json
import signal
import time
from collections import defaultdict

from sql_world import SqlWorld, parse
from world import BINARY, PATIENCE

COMPACTED_SOON = ("-c", "cleanup.policy=compact", "-c", "segment.ms=500", "-c", "min.cleanable.dirty.ratio=0")


class Outputs:
    """The committed records of some topics, from one `pessoa consume` that keeps running."""

    def __init__(self, world, *topics):
        self.reader = world.spawn([BINARY, "consume", *topics, "-o", "start", "-f", "json"])
        self.position = 0
        self.records = defaultdict(list)  # by topic: keys and parsed values
        self.latest = defaultdict(dict)

    def read(self):
        """Returns the topics that have new records."""
        assert self.reader.process.poll() is None, self.reader.log()[-1000:]
        with self.reader.path.open("rb") as file:
            file.seek(self.position)
            *lines, _ = file.read().split(b"\n")
        self.position += sum(map(len, lines)) + len(lines)
        records = [json.loads(line) for line in lines if line.startswith(b"{")]
        for each in records:
            value = each["value"] and parse(each["value"])
            self.records[each["topic"]].append((each["key"], value))
            self.latest[each["topic"]][each["key"]] = value
        return {each["topic"] for each in records}

    def rows(self, topic):
        return {key: value for key, value in self.latest[topic].items() if value is not None}


class TableWorld(SqlWorld):
    def wait(self, obstacle, patience=PATIENCE):
        """Until it returns no text."""
        deadline = time.monotonic() + patience
        while text := obstacle():
            self.assertLess(time.monotonic(), deadline, text)
            time.sleep(0.2)

    def results(self, topic):
        return {key: value for key, value in dict(self.written(topic)).items() if value is not None}

    def await_results(self, topic, expected):
        self.wait(lambda: (found := self.results(topic)) != expected
                  and f"{topic} has {found}, not {expected}\n{self.workers[-1].log()[-2000:]}")

    def await_condition(self, application, condition):
        """Returns its description."""
        def difference():
            answers.append(self.run_command("streams", "describe", application, "--output", "json"))
            return (not answers[-1].out or answers[-1].json()["condition"] != condition) and f"not {condition}: {answers[-1]}"

        answers = []
        self.wait(difference)
        return answers[-1].json()

    def topic_names(self):
        return {each["name"] for each in self.ok("topic", "list", "--output", "json").json()}

    def await_topics(self, *names):
        def missing():
            self.check_running()
            lacking = set(names) - self.topic_names()
            return lacking and f"the topics {lacking} are missing"

        self.wait(missing)

    def check_running(self):
        """All workers that the test has not ended."""
        for worker in self.workers:
            if not getattr(worker, "is_ended", False):
                self.assertIsNone(worker.process.poll(), f"{worker.process.args}\n{worker.log()[-2000:]}")

    def end(self, workers, how=signal.SIGTERM):
        self.check_running()
        for worker in workers:
            worker.is_ended = True
            worker.process.send_signal(how)
        for worker in workers:
            self.assertEqual(worker.process.wait(PATIENCE), 0 if how == signal.SIGTERM else -how, worker.log())

    def await_groups(self, members):
        """Each application has this number of workers, and has committed all its input."""
        def unsettled():
            self.check_running()
            listed = self.run_command("group", "list", "--output", "json")
            if listed.status != 0:
                return str(listed)
            groups = {each["id"]: each for each in listed.json()}
            for name, count in members.items():
                group = groups.get(name, {})
                if (group.get("state", "").lower(), group.get("members"), group.get("lag")) != ("stable", count, 0):
                    return f"{name} should have {count} workers and no lag: {group}"
            return ""

        self.wait(unsettled)

    def delete_unseen(self, topic, tombstones):
        """Compaction removes them before it returns. The topic has the settings COMPACTED_SOON."""
        def remaining():
            keys = set(self.ok("consume", topic, "-o", "start", "-e", "-f", "%k\n").out.decode().splitlines()) & dict(tombstones).keys()
            return keys and f"{topic} still has the keys {keys}"

        self.ok("topic", "alter", topic, "-c", "delete.retention.ms=1")
        self.put(topic, tombstones)
        self.wait(remaining)
        self.ok("topic", "alter", topic, "-c", "delete.retention.ms=1d")
