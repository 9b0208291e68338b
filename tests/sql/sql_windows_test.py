"""Windows: local days, late records and open transactions."""
import json
import unittest
from collections import Counter
from datetime import datetime, timedelta, timezone
from zoneinfo import ZoneInfo

from sql_world import SqlWorld
from tier import is_short_tier, long_test
from world import PATIENCE

BERLIN = ("--time-zone", "Europe/Berlin")
PROMPT = ("--grace", "0s", "--wait-after-idle", "0s")
SALES = [{"at": f"2026-01-0{at}:00+01:00"} for at in ("5T23:30", "6T00:30", "6T12:00", "9T12:00")]
SECOND = 1767607200


class Days(SqlWorld):
    def counts(self, topic):
        return [value["count"] for _, value in self.await_written(topic, 2)]

    def test_days_are_those_of_the_zone_when_its_clocks_change(self):
        times = [datetime(2025, *day, tzinfo=timezone.utc) + timedelta(minutes=30 * i)
                 for day in ((3, 7), (3, 28), (10, 24), (10, 31)) for i in range(200)]
        self.stream("t", [{"at": each.isoformat()} for each in times])
        for name in ("America/Havana",) if is_short_tier else ("Europe/Berlin", "America/Havana", "Asia/Kolkata"):
            for size in (1, 3):
                def midnight(day, shift):
                    return int(datetime.fromordinal(day + shift).replace(tzinfo=ZoneInfo(name)).timestamp())

                days = [each.astimezone(ZoneInfo(name)).toordinal() - back for each in times for back in range(size)]
                expected = sorted((midnight(day, 0), midnight(day, size), count) for day, count in Counter(days).items())
                with self.subTest(zone=name, size=size):
                    statement = ("SELECT extract(epoch from window_start) AS a, extract(epoch from window_end) AS b, count(*) FROM t "
                                 f"GROUP BY hop(at, '{size} days', every => '1 day')")
                    self.assertEqual([tuple(row.values()) for row in self.select(statement, "--time-zone", name)], expected)
                    target = f"out{len(self.workers)}"
                    self.insert(f"INSERT INTO {target} {statement}", "--time-zone", name, *PROMPT, "--emit", "updates")
                    updates = self.await_written(target, size * len(times))
                    latest = {(row["a"], row["b"]): row["count"] for _, row in updates}
                    self.assertEqual(sorted((*bounds, count) for bounds, count in latest.items()), expected)

    def test_hours_are_no_days(self):
        self.stream("t", SALES[:3])
        for window, expected in (("tumble(at, '1 day')", [1, 2]), ("tumble(at, '24 hours')", [2, 1]),
                                 ("hop(at, '1 day', every => '1440 minutes')", [2, 1])):
            shown = self.ok("sql", "--output", "jsonl", f"SELECT count(*) FROM t GROUP BY {window}", *BERLIN)
            self.assertEqual([json.loads(line)["count"] for line in shown.out.splitlines()], expected)
            self.assertEqual(b"written in days" in shown.err, expected == [2, 1])

    def test_a_continuous_query_has_the_days_of_its_zone(self):
        self.stream("t", SALES)
        self.insert("INSERT INTO out SELECT count(*) FROM t GROUP BY tumble(at, '1 day')", *BERLIN, *PROMPT)
        self.assertEqual(self.counts("out"), [1, 2])

    def test_the_days_of_release_04_go_on_only_as_hours(self):
        """Its days were windows of 24 hours."""
        statement = "INSERT INTO out SELECT count(*) FROM t GROUP BY tumble(at, '{}')"
        self.stream("t", SALES[:3])
        worker = self.insert(statement.format("24 hours"), *BERLIN, *PROMPT)
        self.await_written("out", 1)
        self.assertEqual(worker.stop(), 0)
        self.pretend_release("sql-out", "0.4")
        self.produce("t", SALES[3:])
        self.fails(1, "(?s)begin at midnight UTC.*'24 hours'", "sql", statement.format("1 day"), *BERLIN, *PROMPT)
        self.insert(statement.format("24 hours"), *BERLIN, *PROMPT)
        self.assertEqual(self.counts("out"), [2, 1])

    @long_test
    def test_a_running_application_keeps_its_windows(self):
        def daily(name, length="1 day"):
            return f"INSERT INTO {name} SELECT count(*) FROM t GROUP BY tumble(at, '{length}')"

        self.stream("t", SALES[:3])
        for name, zone in (("utc", ()), ("berlin", BERLIN)):
            worker = self.insert(daily(name), *zone, *PROMPT)
            self.await_written(name, 1)
            self.assertEqual(worker.stop(), 0)
        self.produce("t", SALES[3:])
        for statement in daily("utc"), daily("berlin", "24 hours"):
            self.fails(1, "pessoa streams reset", "sql", statement, *BERLIN, *PROMPT)
        for name, zone, expected in (("utc", (), [2, 1]), ("berlin", BERLIN, [1, 2])):
            self.insert(daily(name), *zone, *PROMPT)
            self.assertEqual(self.counts(name), expected)


class Lateness(SqlWorld):
    def records(self, topic, count):
        self.await_written(topic, count)
        found = map(json.loads, self.ok("consume", topic, "-o", "start", "-e", "-f", "json").out.splitlines())
        return [(each["key"], each["value"], {one["key"]: one["value"] for one in each.get("headers", [])}) for each in found]

    def test_late_records_become_dead_letters_as_they_were_written(self):
        self.stream("t", [{"id": 1, "at": SECOND}, {"id": 2, "at": SECOND + 10}])
        self.stream("u", [{"id": 3, "at": SECOND + 10}])
        queries = {"sums": "SELECT count(*) FROM t GROUP BY tumble(at, '1 s')",
                   "pairs": "SELECT t.id FROM t LEFT JOIN u ON u.id = t.id AND u.at BETWEEN t.at AND t.at + interval '1 s'"}
        for topic, query in queries.items():
            self.insert(f"INSERT INTO {topic} {query}", *PROMPT)
            self.await_written(topic, 1)
        late = json.dumps({"id": 4, "at": SECOND, "unused": True})
        self.put("t", [{"key": "k", "value": late, "timestamp": 5, "headers": [{"key": "trace", "value": "x"}]},
                       ("large", {"id": 5, "at": SECOND, "unused": "x" * 900_000}), ("match", {"id": 3, "at": SECOND + 10})])
        for topic in queries:
            small, large = self.records(f"sql-{topic}.dead", 2)
            self.assertIn("late", small[2].pop("pessoa.reason"))
            self.assertEqual(small, ("k", late, {"trace": "x", "pessoa.topic": "t", "pessoa.partition": "0", "pessoa.offset": "2",
                                                 "pessoa.timestamp": "5"}))
            self.assertEqual((large[1], large[2]["pessoa.offset"]), (None, "3"))
            self.assertIn("left out for their size", large[2]["pessoa.reason"])
        self.assertEqual(self.records("pairs", 2)[1], ("match", '{"id":3}', {}))

    def test_a_late_record_has_one_letter_under_every_policy_and_through_a_kill(self):
        self.stream("t", [{"at": SECOND}, {"at": SECOND + 10}])
        for count, policy in enumerate(("stop", "skip", "dead-letter"), 1):
            worker = self.insert("INSERT INTO out SELECT count(*) FROM t GROUP BY tumble(at, '1 s')", *PROMPT, "--on-bad-record", policy)
            self.await_written("out", 1)
            self.produce("t", [{"at": SECOND, "policy": policy}])
            letters = self.records("sql-out.dead", count)
            worker.process.kill()
        self.assertEqual([(json.loads(value)["policy"], headers["pessoa.offset"]) for _, value, headers in letters],
                         [("stop", "2"), ("skip", "3"), ("dead-letter", "4")])
        self.assertEqual([value for _, value in self.written("out")], [{"count": 1}])
        self.assertNotIn(b"#provenance", self.ok("streams", "describe", "sql-out").out)

    def test_a_partition_behind_an_open_transaction_is_not_idle(self):
        self.stream("t", partitions=2)
        writer = self.open_transaction("t", "slow", json.dumps({"at": SECOND}))
        self.put("t", [{"value": json.dumps({"at": SECOND + shift}), "partition": index} for shift in (0, 100) for index in (0, 1)])
        query, flags = "SELECT count(*) FROM t GROUP BY tumble(at, '1 s')", (*PROMPT, "--close-when-idle", "200ms")
        preview, worker = self.insert(query, "--follow", *flags), self.insert("INSERT INTO out " + query, *flags)
        self.until(lambda: "waits for an open transaction" in worker.log() or self.written("out"), "the worker waits")
        self.assertIn(b"slow", self.ok("txn", "list").out)
        writer.communicate(timeout=PATIENCE)
        self.assertEqual([value["count"] for _, value in self.await_written("out", 2)], [3, 2])
        self.await_log(preview, '{"count":3}\n')


if __name__ == "__main__":
    unittest.main(verbosity=2)
