"""Continuous queries as stream applications, and pessoa streams describe and reset."""
import json
import re
import shutil
import subprocess
import unittest
import urllib.request
from decimal import Decimal
from pathlib import Path

from record_history import Transaction, write_transaction
from stream_world import StreamWorld
from tier import long_test
from world import BINARY, PATIENCE

START_MS = 1_767_607_200_000
BOUNDS = ", ".join(f'extract(epoch FROM window_{each})::bigint * 1000 - {START_MS} AS "{each}"' for each in ("start", "end"))
REVENUE = (f"SELECT shop AS _key, {BOUNDS}, count(*) AS orders, sum(cents) AS cents FROM orders WHERE paid "
           "GROUP BY shop, tumble(at, '1 minute')")
COUNT = ["--name", "count", "INSERT INTO counts SELECT shop AS _key, count(*) AS n FROM orders GROUP BY shop"]


def order(shop, cents, at, paid=True):
    """A number `at` counts from START_MS."""
    return {"shop": shop, "cents": cents, "at": at if isinstance(at, str) else START_MS + at, "paid": paid}


class Orders(StreamWorld):
    def setUp(self):
        super().setUp()
        self.ok("topic", "create", "orders", "-p", "2")

    def orders(self, *values, partition=0):
        self.produce("orders", values, "-p", str(partition))

    def preview(self, lines, statement, *flags):
        """What --follow prints, as soon as there are so many lines."""
        path = Path(self.path("preview"))
        with path.open("wb") as file, subprocess.Popen([BINARY, "sql", "--follow", statement, *flags], stdout=file, env=self.env) as reader:
            try:
                self.until(lambda: reader.poll() is not None or path.read_text().count("\n") >= lines, f"{lines} results")
            finally:
                reader.terminate()
        self.assertEqual(reader.returncode, 0)
        return path.read_text().splitlines()


class Preview(Orders):
    def test_it_closes_windows_and_stores_nothing(self):
        self.orders(order("Porto", 250, 1000), {"paid": False}, order("Porto", 50, "2026-01-05T10:01:01Z"), order("Faro", 1, 200_000))
        self.orders(order("Porto", 1, 2000), order("Faro", 1, 200_000), partition=1)
        self.assertEqual(self.preview(2, REVENUE, "--grace", "10s"), ['Porto\t{"start":0,"end":60000,"orders":2,"cents":251}',
                                                                      'Porto\t{"start":60000,"end":120000,"orders":1,"cents":50}'])
        self.assertEqual([topic["name"] for topic in self.ok("topic", "list", "--output", "json").json()], ["orders"])
        self.assertEqual(self.ok("group", "list", "--output", "json").json(), [])

    def test_numbers_booleans_and_names_stay_exact(self):
        self.orders('{"id":9007199254740993,"x":0.30000000000000004,"ok":true,"gr\\u00fc\\u00df":"a\\"b","list":[1,{"a":null}]}')
        [line] = self.preview(1, 'SELECT id, x, ok, "grüß" AS "say ""hi""", list, absent AS none FROM orders WHERE absent IS NULL')
        self.assertEqual(line, '{"id":9007199254740993,"x":0.30000000000000004,"ok":true,"say \\"hi\\"":"a\\"b",'
                               '"list":[1,{"a":null}],"none":null}')

    def test_each_aggregate_and_each_kind_of_window(self):
        self.ok("topic", "create", "sales", "-p", "1")
        self.produce("sales", [order("a", 2**63 - 1, 0), order("a", None, 1000), order("a", 1.5, 9000), order("b", 0, 60_000)])

        def results(count, columns, window, *flags):
            statement = f"SELECT 'all' AS _key, {columns} FROM sales WHERE shop = 'a'" + (window and f" GROUP BY {window}")
            lines = self.preview(count, statement, *(("--grace", "0s") if window else ()), *flags)
            return [json.loads(line.split("\t")[1], parse_float=Decimal) for line in lines]

        *_, totals = results(1, "count(*) AS n, sum(cents), min(cents), max(cents), avg(cents)", "")
        self.assertEqual(totals, {"n": 3, "sum": 2**63 + Decimal("0.5"), "min": 1.5, "max": 2**63 - 1, "avg": 2**62 + Decimal("0.3")})
        self.assertEqual(results(2, f"{BOUNDS}, count(*) AS n", "session(at, '5 seconds')"),
                         [{"start": 0, "end": 1000, "n": 2}, {"start": 9000, "end": 9000, "n": 1}])
        self.assertEqual([each["n"] for each in results(3, "count(*) AS n", "hop(at, '10 seconds', every => '5 seconds')")], [2, 3, 1])
        self.assertEqual([each["n"] for each in results(3, "count(*) AS n", "tumble(at, '10 seconds')", "--emit", "updates")], [1, 2, 3])

    def test_inputs_are_merged_by_time_in_whatever_order_they_are_fetched(self):
        for topic, step in ("sales", 1000), ("returns", 250):
            self.ok("topic", "create", topic, "-p", "1")
            self.produce(topic, [order("a", 1, at) for at in range(0, 6_002_000, step)])
        results = self.preview(100, "SELECT count(*) AS n FROM (SELECT at FROM sales UNION ALL SELECT at FROM returns) s "
                                    "GROUP BY tumble(at, '1 minute')", "--grace", "0s")
        self.assertEqual([json.loads(line)["n"] for line in results], [300] * 100)

    def test_a_record_is_never_part_of_a_statement(self):
        self.orders("'); DROP TABLE x; --")
        self.assertEqual(self.preview(1, "SELECT _topic || ':' || _value AS _value FROM orders"), ["orders:'); DROP TABLE x; --"])

    def test_a_failing_expression_makes_a_bad_record(self):
        cases = [("{", "JSON"), ('{"n":"7 m"}', "number"), ('{"n":1e999}', "JSON")]
        total = "SELECT 1 AS _key, sum(n) AS n FROM bad{}"
        for offset, (value, reason) in enumerate(cases):
            self.ok("topic", "create", f"bad{offset}", "-p", "1")
            self.produce(f"bad{offset}", ['{"n":1}'] * offset + [value])
            self.fails(1, f"(?s)topic bad{offset}, partition 0, offset {offset}: .*{reason}.*--on-bad-record",
                       "sql", "--follow", total.format(offset))
        skipping = self.worker("--follow", total.format(1), "--on-bad-record", "skip")
        self.until(lambda: '1\t{"n":1}\n' in skipping.log(), "the sum of the good record")
        self.assertEqual((skipping.stop(), "bad records skipped: 1" in skipping.log()), (0, True))

    def test_statements_that_cannot_work_are_refused_before_anything_is_read(self):
        cases = [("needs --grace", "--follow", REVENUE), ("read its own results", "INSERT INTO orders SELECT * FROM orders"),
                 ("stop, skip", "--follow", "SELECT * FROM orders", "--on-bad-record", "x")]
        for reason, *words in cases:
            with self.subTest(words=words):
                self.fails(2, reason, "sql", *words)


class Workers(Orders):
    def describe(self, application):
        return self.ok("streams", "describe", application, "--output", "json").json()

    def test_the_lag_counts_records(self):
        def lag():
            task = self.describe("copy")["stages"][0]["tasks"][0]
            return task["lag"], task["lagExact"]

        def metrics():
            with urllib.request.urlopen(re.search(r"http://\S+", worker.log())[0], timeout=PATIENCE) as page:
                return page.read().decode()

        worker = self.worker("--name", "copy", "INSERT INTO copies SELECT _value AS _value FROM orders", "--metrics-listen", "127.0.0.1:0")
        write_transaction(self, "orders", ["1", "2"])
        self.read("copies", 2)
        write_transaction(self, "orders", ["3"], commit=False)
        self.until(lambda: lag() == (0, True), "no lag")
        self.until(lambda: 'pessoa_streams_lag{application="copy"} 0\n' in metrics(), "no lag in the metrics")
        self.assertEqual(worker.stop(), 0)
        write_transaction(self, "orders", ["4"], commit=False)
        self.assertEqual(lag(), (0, True))
        write_transaction(self, "orders", ["5", "6"])
        self.assertEqual(lag(), (2, True))
        self.assertNotIn(b"<=", self.ok("streams", "describe", "copy").out)
        Transaction(self, "orders", "open").write(["0 k 7\n"])
        self.until(lambda: lag() == (3, False), "the open transaction counts by offsets")
        for command in ["list"], ["describe", "copy"]:
            self.assertRegex(self.ok("streams", *command).out.decode(), r"(?s) <=3\b.*at most; counted by offsets")

    def test_workers_share_the_tasks_and_results_survive_their_end(self):
        revenue = ["--name", "revenue", "--grace", "10s", f"INSERT INTO revenue {REVENUE}"]
        first, second = self.worker(*revenue, "--metrics-listen", "127.0.0.1:0"), self.worker(*revenue)
        self.until(lambda: all("has 2 tasks" in each.log() for each in (first, second)), "each worker has two tasks")
        described = self.describe("revenue")
        self.assertEqual([(stage["inputs"], stage["outputs"]) for stage in described["stages"]],
                         [(["orders"], ["revenue.groups.repartition"]), (["revenue.groups.repartition"], ["revenue"])])
        self.assertEqual(len({task["owner"] for stage in described["stages"] for task in stage["tasks"]}), 2)
        self.assertIn("tumbling window, size 60000 ms", self.ok("streams", "describe", "revenue").out.decode())
        self.fails(1, "has workers: 2", "streams", "reset", "revenue", "--yes")
        self.orders(order("Porto", 250, 1000))
        self.assertEqual(second.stop(), 0, second.log())
        self.orders(order("Porto", 50, 2000), order("Faro", 1, 70_000), partition=1)
        self.orders(order("Faro", 1, 70_000))
        self.assertEqual(self.read("revenue", 1), [("Porto", '{"start":0,"end":60000,"orders":2,"cents":300}')])
        self.orders(order("Porto", 1, 0))
        self.until(lambda: "late records: 1 so far" in first.log(), "the late record is reported")
        address = re.findall(r"http://\S+", first.log())[-1]  # it has started again at its first record

        def shown():
            with urllib.request.urlopen(address, timeout=PATIENCE) as page:
                return 'pessoa_streams_late_records_total{application="revenue"} 1' in page.read().decode()

        self.until(shown, "the metrics have it")

    @long_test
    def test_workers_of_one_name_need_the_same_statement(self):
        copy = "INSERT INTO copies SELECT {} AS _value FROM orders"
        self.orders({})
        first = self.worker(copy.format(1))
        self.read("copies", 1)
        self.fails(1, "other statement", "sql", copy.format(2))
        self.assertEqual(first.stop(), 0)
        rivals = {value: self.worker(copy.format(value)) for value in "34"}
        self.until(lambda: any(each.process.poll() == 1 for each in rivals.values()), "one of two that start together fails")
        self.orders({})
        self.orders({}, partition=1)
        values = sorted(value for _, value in self.read("copies", 3))
        [winner] = [value for value, each in rivals.items() if each.process.poll() is None]
        self.assertEqual(values, ["1", winner, winner])

    def test_the_last_window_closes_when_idle(self):
        self.orders(order("Porto", 1, 900))
        self.worker(f"INSERT INTO out SELECT 1 AS _key, {BOUNDS}, count(*) AS n FROM orders GROUP BY tumble(at, '1 second')",
                    "--grace", "0s", "--close-when-idle", "300ms")
        self.assertEqual(self.read("out", 1), [("1", '{"start":0,"end":1000,"n":1}')])

    def count_once(self, total, *flags):
        self.orders(order("Porto", 1, 0))
        worker = self.worker(*COUNT, *flags)
        results = self.read("counts", total)
        self.assertEqual(worker.stop(), 0, worker.log())
        return results[-1][1]

    def test_state_comes_back_from_the_cluster_and_reset_starts_over(self):
        self.count_once(1)
        shutil.rmtree(self.path("home", ".local", "state", "pessoa", "streams"))
        self.assertEqual(self.count_once(2), '{"n":2}')
        self.fails(1, r"(?s)totals was: .*count\(.*totals is: .*sum\(.*streams reset count",
                   "sql", *COUNT[:-1], COUNT[-1].replace("count(*)", "sum(cents)"))
        self.fails(2, "--yes", "streams", "reset", "count")
        self.ok("streams", "reset", "count", "--yes")
        self.assertNotIn(b"count.", self.ok("topic", "list").out)
        self.fails(4, "no stream application", "streams", "describe", "count")
        self.assertEqual(self.count_once(3, "--earlier-results", "keep"), '{"n":3}')

    def test_lost_state_or_lost_offsets_stop_the_application(self):
        self.count_once(1)
        self.ok("group", "delete", "count", "--yes")
        self.fails(1, "has state but no committed offset", "sql", *COUNT)
        self.ok("topic", "delete", "count.totals.changelog", "--yes")
        for _ in range(2):
            self.fails(1, "count.totals.changelog was deleted", "sql", *COUNT)
        self.ok("topic", "delete", "count.topology", "--yes")  # as after a restore from a bucket
        self.ok("streams", "reset", "count", "--yes")
        self.assertNotIn(b"count.", self.ok("topic", "list").out)
        self.fails(4, "no stream application", "streams", "reset", "count", "--yes")

    def test_input_that_was_deleted_unread_stops_it_until_it_is_told_to_go_on(self):
        self.count_once(1)
        self.orders(order("Porto", 1, 0), order("Porto", 1, 0))
        self.ok("topic", "alter", "orders", "-c", "retention.ms=1")
        self.until(lambda: self.ok("topic", "describe", "orders", "--output", "json").json()["partitions"][0]["logStart"] == 3,
                   "retention removes the records")
        self.ok("topic", "alter", "orders", "-c", "retention.ms=-1")
        stopped = self.fails(1, "topic orders, partition 0, offset 1 is gone", "sql", *COUNT)
        self.ok(*re.search(r"pessoa (group seek .*)", stopped.err.decode())[1].split())
        self.assertEqual(self.count_once(2), '{"n":2}')

    def test_a_bad_record_stops_it_behind_its_last_commit_and_can_become_a_dead_letter(self):
        self.orders(order("Porto", 1, 0), "nonsense", order("Porto", 1, 0))
        self.fails(1, "topic orders, partition 0, offset 1", "sql", *COUNT)
        self.assertEqual(self.describe("count")["stages"][0]["tasks"][0]["lag"], 2)
        self.worker(*COUNT, "--on-bad-record", "dead-letter")
        self.until(lambda: self.read("counts", 1)[-1][1] == '{"n":2}', "both good records are counted")
        self.assertEqual(self.read("count.dead", 1), [("", "nonsense")])

    def test_results_that_their_topic_refuses_stop_it(self):
        self.orders("x")
        self.ok("topic", "create", "compacted", "-c", "cleanup.policy=compact")
        self.fails(1, "topic orders, partition 0, offset 0", "sql", "INSERT INTO compacted SELECT _value AS _value FROM orders")
        self.fails(1, "(?s)topic orders, partition 0, offset 0.*max.message.bytes", "sql",
                   "INSERT INTO out SELECT lpad(_value, 1200000, '0') AS _value FROM orders")

    def test_inputs_must_exist_and_fit_together(self):
        self.fails(4, "no topic 'nothing'", "sql", "INSERT INTO out SELECT * FROM nothing")
        self.ok("topic", "create", "more", "-p", "3")
        self.fails(1, "have 3 and 2 partitions", "sql",
                   "INSERT INTO totals SELECT count(*) AS n FROM (SELECT shop FROM orders UNION ALL SELECT shop FROM more) s GROUP BY shop")
        worker = self.worker("--name", "a", "INSERT INTO out SELECT * FROM orders")
        self.until(lambda: "has 2 tasks" in worker.log(), "the worker runs")
        self.fails(1, "running workers of a have .*other statement", "sql", "--name", "a", "INSERT INTO out SELECT * FROM more")

    def test_new_partitions_are_taken_up_by_a_stage_without_state(self):
        worker = self.worker(*COUNT)
        self.until(lambda: "tasks" in worker.log(), "it runs")
        self.ok("topic", "alter", "orders", "-p", "3")
        self.orders(order("Porto", 1, 0), partition=2)
        self.assertEqual(self.read("counts", 1), [("Porto", '{"n":1}')])

    def test_deleting_a_topic_stops_the_workers_that_need_it(self):
        worker = self.worker(*COUNT)
        self.orders(order("Porto", 1, 0))
        self.read("counts", 1)
        self.ok("topic", "delete", "orders", "--yes")
        self.assertNotEqual(worker.process.wait(PATIENCE), 0)
        self.assertRegex(worker.log(), "topic orders(, partition .)? was deleted")

    @long_test
    def test_deleting_an_input_stops_a_worker_that_has_none_of_its_partitions(self):
        self.ok("topic", "create", "single", "-p", "1")
        copy = ["--name", "copy", "INSERT INTO out SELECT * FROM single", "--state-dir"]
        workers = [self.worker(*copy, self.path(name)) for name in ("first", "second")]
        self.until(lambda: any("has 1 task" in worker.log() for worker in workers), "one runs")
        self.until(lambda: len(self.ok("group", "describe", "copy", "--output", "json").json()["members"]) == 2, "both have joined")
        self.ok("topic", "delete", "single", "--yes")
        for worker in workers:
            self.assertEqual(worker.process.wait(PATIENCE), 4)
            self.assertRegex(worker.log(), "topic single(, partition 0)? was deleted.*\\s*.*pessoa streams reset copy")


class OlderDisks(Orders):
    def restart(self, change):
        self.node.end()
        change()
        self.node = self.start(None, "--listen", self.node.rpc, "--peer-listen", "127.0.0.1:0", new=False)

    def go_back(self):
        shutil.rmtree(self.path("data"))
        shutil.move(self.path("older"), self.path("data"))

    def count_on(self, machine, results, *shops):
        """One commit for each record. Returns the worker's log."""
        worker = self.worker("--name", "count", "INSERT INTO counts SELECT _key AS _key, count(*) AS n FROM orders GROUP BY _key",
                             "--state-dir", self.path(machine))
        for number, shop in enumerate(shops, results + 1):
            self.produce("orders", [f"{shop} 1"], "-p", "0", "-f", "%k %v\n")
            self.read("counts", number)
        self.assertEqual(worker.stop(), 0)
        return worker.log()

    def test_local_state_of_a_lost_history_is_rebuilt_and_other_state_is_kept(self):
        self.count_on("a", 0, "kept")
        self.restart(lambda: shutil.copytree(self.path("data"), self.path("older")))
        self.assertNotIn("rebuilt", self.count_on("a", 1, "lost"))
        self.restart(self.go_back)  # it leads in the same epoch as before
        self.count_on("b", 1, "new", "kept")
        said = self.count_on("a", 3, "lost", "new")
        self.assertEqual({key: json.loads(value)["n"] for key, value in self.read("counts", 5)}, {"kept": 2, "lost": 1, "new": 2})
        self.assertIn("is rebuilt, because it has changes that the changelog has lost", said)
        self.assertNotIn("rebuilt", self.count_on("b", 5, "new"))
        self.assertEqual([json.loads(value)["n"] for key, value in self.read("counts", 6) if key == "new"], [1, 2, 3])


if __name__ == "__main__":
    unittest.main(verbosity=2)
