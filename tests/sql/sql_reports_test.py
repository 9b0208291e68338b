"""Workers leave their statement, their errors and their counts in the cluster, and `pessoa streams describe` shows them."""
import json
import re
import signal
import time
import unittest
from pathlib import Path

from sql_world import SqlWorld
from tier import long_test
from world import BINARY, PATIENCE, suspend

TOTALS = "INSERT INTO totals SELECT shop, sum(amount) AS total\nFROM orders GROUP BY shop"
MINUTES = "INSERT INTO minutes SELECT window_start, sum(amount) AS total FROM orders GROUP BY tumble(at, '1 minute')"
COUNT = ["sql", "--name", "count", "INSERT INTO counts SELECT shop AS _key, count(*) AS n FROM orders GROUP BY shop"]
SHORT_SESSION = ["--client-config", "session.timeout.ms=2000"]
GOOD, BAD = {"shop": "Porto", "amount": 1}, {"shop": "Porto", "amount": "12,50"}


class Reports(SqlWorld):
    def describe(self, application):
        described = self.run_command("streams", "describe", application, "--output", "json")
        return described.json() if described.status == 0 else {}

    def text(self, *arguments):
        return self.ok("streams", *arguments).out.decode()

    def await_condition(self, application, condition, workers):
        found = {}

        def holds():
            found.update(self.describe(application))
            return (found.get("condition"), found.get("workers"), bool(found.get("statement"))) == (condition, workers, True)

        self.until(holds, f"{application} is {condition} with {workers} workers")
        return found

    def counts(self, application):
        counts = self.describe(application).get("counts") or {}
        return counts.get("lateRecords"), counts.get("badRecords")

    def reports(self, application):
        """The latest value of each key."""
        return {key: value for key, value in dict(self.written(f"{application}._reports.changelog")).items() if value}

    def start_count(self, *flags):
        return self.spawn([BINARY, *COUNT, *SHORT_SESSION, *flags])

    def await_reports(self, application, workers):
        self.until(lambda: sum(each.get("state") == "running" for each in self.reports(application).values()) == workers,
                   f"{workers} workers have reported")


class Status(Reports):
    def findings(self):
        return self.ok("status", "--timeout", "30s", "--output", "json").json()["findings"]

    def await_finding(self, pattern):
        found = []

        def is_found():
            found[:] = [each for each in self.findings() if re.search(pattern, each["message"])]
            return found

        self.until(is_found, f"the status has {pattern!r}")
        self.assertEqual([(each["severity"], each["part"]) for each in found], [("warning", "queries")])
        return found[0]

    def test_late_and_unmatched_records_are_warnings_for_a_day(self):
        self.table("shops", [("Porto", {"name": "Porto"})])
        self.stream("orders", [{"shop": shop, "at": f"2026-01-05T10:0{minute}:00Z"}
                               for shop, minute in (("Porto", 0), ("Faro", 1), ("Porto", 5), ("Beja", 5))])
        worker = self.insert("INSERT INTO out SELECT count(*) FROM orders o JOIN shops s ON s.name = o.shop "
                             "GROUP BY tumble(o.at, '1 minute')", "--grace", "0s")
        self.await_written("out", 1)
        self.produce("orders", [{"shop": "Porto", "at": "2026-01-05T10:00:30Z"}])
        self.until(lambda: self.counts("sql-out") == (1, 0), "the record is late")
        self.assertEqual(worker.stop(), 0)
        self.assertIn("sql-out.dead", self.await_finding("query sql-out has had 1 late record, .*the latest at")["remedy"])
        self.assertIn("--grace", self.await_finding("query sql-out has had 2 unmatched records, .*the latest at")["remedy"])
        self.assertIn("unmatched:  2 records", self.text("describe", "sql-out"))

        self.produce("orders", [GOOD])
        self.await_finding("query sql-out has no workers")
        self.put("sql-out._reports.changelog", [("latest/late", None)])  # as release 0.5 counts, without a time
        self.await_finding("query sql-out has had 1 late record")
        self.put("sql-out._reports.changelog", [("latest/late", {"version": 1, "time": int(time.time() - 25 * 3600) * 1000})])
        self.assertEqual([kind for kind in ("late record", "unmatched record") if kind in str(self.findings())], ["unmatched record"])

    @long_test
    def test_unmatched_records_outlast_a_kill_and_are_not_counted_where_they_are_expected(self):
        def unmatched(application):
            return (self.describe(application).get("counts") or {}).get("unmatchedRecords")

        self.table("shops", [("Faro", {"name": "Faro"})])
        self.stream("orders", [GOOD, GOOD])
        join = "SELECT o.shop FROM orders o LEFT JOIN shops s ON s.name = o.shop"
        self.insert(f"INSERT INTO unknown {join} WHERE s.name IS NULL")
        for count in 2, 3:
            worker = self.insert(f"INSERT INTO out {join}")
            self.until(lambda count=count: unmatched("sql-out") == count, f"{count} records are unmatched")
            worker.process.kill()
            worker.process.wait(PATIENCE)
            self.produce("orders", [GOOD])
        self.await_written("unknown", 4)
        self.until(lambda: unmatched("sql-unknown") == 0, "the other query has reported, and counts none")


class Conditions(Reports):
    def test_a_crashed_query_differs_from_a_stopped_one(self):
        self.stream("orders", [GOOD, BAD])
        self.fails(1, "offset 1", "sql", TOTALS)
        failed = self.describe("sql-totals")
        self.assertEqual((failed["condition"], failed["statement"], failed["workers"]), ("failed", TOTALS, 0))
        self.assertRegex(failed["lastError"]["message"], "topic orders, partition 0, offset 1: .*12,50")
        self.assertIn("--on-bad-record", failed["lastError"]["remedy"])
        self.assertEqual([failed["lastError"][name] for name in ("endedWorker", "atStart", "past")], [True, False, False])
        self.assertRegex(self.text("describe", "sql-totals"),
                         r"(?s)\ncondition: +failed.*\nstatement: +INSERT.*\n +FROM orders.*\nerror: +topic orders.*\ntry: ")
        self.assertRegex(self.text("list"), r"(?s)\nsql-totals +Empty +0 +2 +\S+ +failed +0 +0 +0\n.*\nsql-totals: topic orders")

        worker = self.insert(TOTALS, "--on-bad-record", "skip")
        self.until(lambda: self.describe("sql-totals")["lastError"]["past"] and self.counts("sql-totals") == (0, 1), "it works again")
        self.assertEqual(worker.stop(), 0)
        self.fails(2, "no function", "sql", "INSERT INTO totals SELECT median(amount) AS m FROM orders")  # it leaves no trace
        stopped = self.describe("sql-totals")
        self.assertEqual((stopped["condition"], stopped["lastError"]["past"], stopped["counts"]["badRecords"]), ("stopped", True, 1))
        self.assertRegex(self.text("describe", "sql-totals"),
                         r"(?s)stopped on purpose.*\npast error: .*\nto resume: +give the statement.*0 late records, 1 bad record,")
        self.assertNotIn("topic orders", self.text("list"))

        self.ok("streams", "reset", "sql-totals", "--yes")
        self.assertNotIn(b"sql-totals", self.ok("topic", "list").out)

    @long_test
    def test_errors_at_the_start_are_kept_once_the_application_exists(self):
        self.fails(4, "there is no topic", *COUNT)
        self.assertNotIn(b"count.", self.ok("topic", "list").out)
        self.stream("orders", [GOOD])
        worker = self.start_count()
        statement = self.await_condition("count", "running", 1)["statement"]
        self.assertEqual(statement, COUNT[-1])
        other = statement.replace("count(*)", "sum(amount)")

        self.fails(1, "totals was", *COUNT[:-1], other)
        beside = self.describe("count")
        self.assertEqual((beside["condition"], beside["statement"], beside["lastError"]["past"]), ("running", statement, True))
        self.assertEqual(worker.stop(), 0)

        self.fails(1, "totals was", *COUNT[:-1], other)
        refused = self.describe("count")
        self.assertEqual((refused["condition"], refused["statement"], refused["lastError"]["atStart"]), ("failed", statement, True))
        self.assertEqual(refused["lastError"]["statement"], other)
        self.assertIn("pessoa streams reset count", refused["lastError"]["remedy"])

        Path(self.path("file")).touch()
        self.assertNotEqual(self.run_command(*COUNT, "--state-dir", self.path("file", "state")).status, 0)
        self.assertIn(self.path("file"), self.describe("count")["lastError"]["message"])

    def test_control_characters_do_not_reach_the_terminal(self):
        statement = "INSERT INTO out SELECT amount * 2 AS n, '\x1b[2J\x07\u202e<b>' AS note FROM orders"
        self.stream("orders", [{"amount": "\x1b]0;title\x07"}])
        self.fails(1, "offset 0", "sql", statement)
        self.assertEqual(self.describe("sql-out")["statement"], statement)
        self.assertIn(r"'\x1b[2J\x07\xe2\x80\xae<b>'", self.text("describe", "sql-out").lower().replace("[2j", "[2J"))
        # The planner quotes the statement in its error.
        Path(self.path("columns.json")).write_text('{"columns": [{"name": "amount", "type": "date"}]}')
        self.ok("topic", "columns", "orders", "--set", self.path("columns.json"))
        self.fails(2, "does not apply", "sql", statement)
        self.assertTrue(self.describe("sql-out")["lastError"]["atStart"])
        self.assertNotRegex(self.text("describe", "sql-out") + self.text("list"), "[\x00-\x08\x0b-\x1f\u202e]")

    @long_test
    def test_a_query_that_a_joined_table_ends_has_failed(self):
        self.stream("orders", [GOOD])
        self.table("shops", [("Porto", {"name": "Porto", "land": "PT"})])
        statement = "INSERT INTO out SELECT s.land FROM orders o JOIN shops s ON s.name = o.shop"
        worker = self.insert(statement)
        self.await_written("out", 1)
        self.put("shops", [("Faro", "no JSON")])
        self.assertEqual(worker.process.wait(PATIENCE), 1)
        for at_start in False, True:
            found = self.describe("sql-out")
            self.assertEqual((found["condition"], found["lastError"]["atStart"]), ("failed", at_start))
            self.assertIn("topic shops", found["lastError"]["message"])
            self.fails(1, "topic shops", "sql", statement)

    @long_test
    def test_killed_workers_are_not_stopped_on_purpose(self):
        self.stream("orders", [GOOD], partitions=2)
        first, second = self.start_count(), self.start_count()
        self.await_reports("count", 2)
        self.assertEqual(first.stop(), 0)
        self.assertEqual(self.describe("count")["condition"], "running")
        second.process.kill()
        self.await_condition("count", "lost", 0)

        first, second = self.start_count("--client-config", "session.timeout.ms=6000"), self.start_count()
        self.await_condition("count", "running", 2)
        self.await_reports("count", 2)
        suspend(first.process)
        self.assertEqual(second.stop(), 0)
        self.await_condition("count", "lost", 0)
        first.process.kill()

        first, second = self.start_count(), self.start_count()
        self.await_condition("count", "running", 2)
        self.await_reports("count", 2)
        first.process.kill()
        self.await_condition("count", "running", 1)
        self.assertEqual(second.stop(), 0)
        self.assertEqual(self.describe("count")["condition"], "stopped")

    @long_test
    def test_a_worker_is_stalled_while_its_output_is_offline(self):
        self.node.end()
        unused = self.nodes.pop()
        self.start_three_nodes()
        self.addCleanup(self.nodes.append, unused)
        self.stream("orders", [GOOD])
        self.ok("topic", "create", "counts", "-p", "1", "--replicas", "1")
        self.spawn([BINARY, *COUNT])
        self.await_written("counts", 1)
        leader = self.ok("topic", "describe", "counts", "--output", "json").json()["partitions"][0]["leader"]
        [node] = [each for each in self.nodes if f"node={leader} " in each.ready]
        node.end(signal.SIGKILL)
        self.produce("orders", [GOOD])
        stalled = self.await_condition("count", "stalled", 1)
        self.assertEqual((stalled["lastError"]["endedWorker"], stalled["lastError"]["past"]), (False, False))
        self.start(self.path(str(self.nodes.index(node) + 1)), "--peer-listen", node.at["peer"], new=False)
        self.env["PESSOA_BOOTSTRAP"] = self.nodes[-1].rpc
        self.assertTrue(self.await_condition("count", "running", 1)["lastError"]["past"])
        self.assertEqual(self.await_written("counts", 2)[-1][1], {"n": 2})


class Counts(Reports):
    def minutes(self, *flags):
        return self.insert(MINUTES, "--grace", "0s", "--wait-after-idle", "0s", *flags)

    def close_a_window(self, *flags):
        self.stream("orders", [{"amount": 1, "at": f"2026-03-02T03:{minute}:00Z"} for minute in (40, 45)])
        worker = self.minutes(*flags)
        self.await_written("minutes", 1)
        self.produce("orders", [{"amount": 1, "at": "2026-03-02T03:40:30Z"}, "nonsense"])
        self.until(lambda: self.counts("sql-minutes") == (1, 1), "both are counted")
        return worker

    @long_test
    def test_a_late_record_is_located_exactly(self):
        worker = self.close_a_window("--on-bad-record", "skip")
        self.await_log(worker, "late records: 1 so far, the last in topic orders, partition 0, offset 2;")

    @long_test
    def test_counts_are_exact_through_kills_and_rebalances(self):
        self.stream("orders", partitions=4)
        workers = [self.start_count("--on-bad-record", "skip") for _ in range(2)]
        self.await_condition("count", "running", 2)
        for number in range(6):
            for partition in range(4):
                self.produce("orders", [GOOD, "nonsense"] * 500, "-p", str(partition))
                if partition == number % 4:
                    workers.pop(0).process.send_signal(signal.SIGKILL if number % 3 else signal.SIGTERM)
                    workers.append(self.start_count("--on-bad-record", "skip"))
        self.until(lambda: self.written("counts")[-1:] == [("Porto", {"n": 12_000})], "all is processed")
        self.until(lambda: (self.counts("count")[1] or 0) >= 12_000, "all is counted")
        self.assertEqual([worker.stop() for worker in workers], [0, 0])
        self.assertEqual(self.counts("count"), (0, 12_000))

    @long_test
    def test_counts_outlast_seeks_and_the_reports_stay_few(self):
        copy = ["sql", "--name", "copy", "INSERT INTO out SELECT shop AS _value FROM orders", "--on-bad-record", "skip"]
        self.stream("orders")

        def run_until(total):
            worker = self.spawn([BINARY, *copy])
            self.until(lambda: self.counts("copy")[1] == total, f"{total} bad records")
            self.await_condition("copy", "running", 1)
            self.assertEqual(worker.stop(), 0)

        for total in range(1, 6):
            self.produce("orders", ["nonsense"])
            run_until(total)
            self.produce("orders", ["passed over"])
            self.ok("group", "seek", "copy", "--to", "end")
            self.assertEqual(self.counts("copy"), (0, total))
        self.assertEqual(sorted(key.split("/")[0] for key in self.reports("copy")), ["counts", "counts", "statement", "worker"])
        self.ok("group", "delete", "copy", "--yes")
        self.assertEqual(self.counts("copy"), (0, 0))
        run_until(10)

    @long_test
    def test_a_restored_application_has_its_counts_and_has_not_failed(self):
        self.close_a_window("--on-bad-record", "skip")
        self.ok("backup", self.path("backup"))
        self.start(self.path("second"))
        self.ok("restore", self.path("backup"))
        saved = len(self.written("sql-minutes._reports.changelog"))
        restored = self.describe("sql-minutes")
        self.assertEqual((restored["condition"], restored["statement"], self.counts("sql-minutes")), ("inactive", MINUTES, (1, 1)))
        self.produce("orders", ["nonsense"])
        worker = self.minutes("--on-bad-record", "skip")
        self.until(lambda: self.counts("sql-minutes") == (1, 2), "it counts on")
        self.until(lambda: len(self.written("sql-minutes._reports.changelog")) > saved, "the worker has reported")
        worker.process.kill()  # it has the same member id as the worker at the source
        self.until(lambda: self.describe("sql-minutes")["workers"] == 0, "its session expires")
        self.assertEqual(self.describe("sql-minutes")["condition"], "lost")

    @long_test
    def test_bad_rows_and_withdrawn_results_are_shown(self):
        self.table("orders", [("1", {"shop": 1, "amount": 6}), ("2", {"shop": 2, "amount": 0})])
        self.table("shops", [("1", {"id": 1, "share": 2}), ("2", {"id": 2, "share": 2})])
        statement = ("INSERT INTO out SELECT o.shop, 12 / sum(o.amount / s.share) AS n FROM orders o JOIN shops s ON s.id = o.shop "
                     "GROUP BY 1")
        worker = self.insert(statement, "--on-bad-record", "skip")
        self.await_written("out", 1)
        self.put("shops", [("1", {"id": 1, "share": 0})])

        def table_counts():
            counts = self.describe("sql-out").get("counts") or {}
            return [counts.get(name) for name in ("badRecords", "withdrawnResults", "missingRows", "missingResults")]

        self.until(lambda: table_counts() == [1, 1, 1, 1], "a row and a result are missing")
        self.assertEqual(worker.stop(), 0)
        self.assertRegex(self.text("describe", "sql-out"),
                         r"1 bad record.* 1 withdrawn result\nmissing: +1 row, .*topic orders.*zero.*\nmissing: +1 result .*zero")
        self.insert(statement, "--on-bad-record", "skip")
        self.put("shops", [("1", {"id": 1, "share": 2})])
        self.put("orders", [("2", {"shop": 2, "amount": 4})])
        self.until(lambda: table_counts() == [1, 1, 0, 0], "both are back")
        self.put("shops", [("3", "no JSON")])
        self.until(lambda: "topic shops" in (self.describe("sql-out")["counts"]["missingRowCause"] or ""), "the joined row is the cause")


class Versions(Reports):
    """Aggregates over all versions of a table's rows keep their results, and warn."""

    def change(self, key, operation, amount):
        return {"key": key, "value": amount and json.dumps({"amount": amount}), "headers": {"op": operation}}

    def warnings(self, text):
        return [line for line in text.splitlines() if "every version" in line]

    def follow(self, source, total):
        """Returns the warnings of a count."""
        follower = self.spawn([BINARY, "sql", "--follow", f"SELECT 1 AS _key, count(*) AS n FROM {source}"])
        self.await_log(follower, f'1\t{{"n":{total}}}')
        self.assertEqual(follower.stop(), 0)
        return self.warnings(follower.log())

    def test_an_aggregate_over_changes_warns_once(self):
        self.table("shop.orders", [self.change("1", "insert", 5), self.change("1", "update", 7), self.change("1", "update", 1)])
        self.table("deleted", [self.change("1", "insert", 5), self.change("1", "delete", None)])
        updates = self.insert("INSERT INTO a SELECT sum(amount) AS total FROM changes(shop.orders)")
        deletes = self.insert("INSERT INTO b SELECT sum(amount) AS total FROM changes(deleted)")
        decided = self.insert("INSERT INTO c SELECT sum(amount) AS total FROM changes(shop.orders) WHERE header('op') <> 'x'")
        for topic, total in ("a", 13), ("b", 5), ("c", 13):
            self.until(lambda: [value for _, value in self.written(topic)][-1:] == [{"total": total}], f"the total of {topic}")
        self.assertEqual([worker.stop() for worker in (updates, deletes, decided)], [0, 0, 0])
        self.assertEqual(self.warnings(updates.log()), [
            "warning: topic shop.orders, partition 0, offset 1 updates a row. changes() counts every version of a row and ignores "
            "deletes. To aggregate the present rows, write FROM shop.orders, with a new --name and output topic."])
        self.assertIn("topic deleted, partition 0, offset 1 deletes a row. changes() counts", deletes.log())
        self.assertEqual(self.warnings(decided.log()), [])
        self.assertEqual(self.warnings(self.ok("sql", "SELECT count(*) FROM changes(shop.orders)").err.decode()), [])

    def test_a_compacted_topic_without_the_header_draws_the_warning_at_once(self):
        self.table("my-prices", [("tea", {"amount": 2})])
        follower = self.spawn([BINARY, "sql", "--follow", 'SELECT count(*) AS n FROM changes("my-prices")'])
        self.await_log(follower, "topic my-prices is compacted, so its records may update rows. changes() counts")
        self.assertIn('write FROM "my-prices", with', follower.log())
        [warning] = self.follow('changes("my-prices")', 1)
        self.assertRegex(warning, 'my-prices is compacted.*write FROM "my-prices"')

    def test_an_aggregate_with_its_own_key_warns_only_of_updates(self):
        self.table("orders", [self.change("1", "snapshot", 5), self.change("2", "insert", 5)])
        self.assertEqual(self.follow("changes(orders)", 2), [])
        self.put("orders", [self.change("1", "update", 7), self.change("2", "delete", None)])
        [warning] = self.follow("changes(orders)", 3)
        self.assertRegex(warning, "topic orders, partition 0, offset 2 updates a row.*write FROM orders,")
        self.stream("log", [GOOD])
        self.assertEqual(self.follow("changes(log)", 1), [])
        self.put("log", [("1", None), ("2", GOOD)])
        self.assertIn("FROM latest(log)", self.follow("changes(log)", 2)[0])


if __name__ == "__main__":
    unittest.main(verbosity=2)
