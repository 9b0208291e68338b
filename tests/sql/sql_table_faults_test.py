"""Views and plain copies of tables: bad rows, changed statements, topics and offsets, and previews."""
import json
import re
import signal
import unittest

from table_world import COMPACTED_SOON, TableWorld
from tier import long_test
from world import BINARY, PATIENCE, suspend

SOURCE = "FROM orders o JOIN customers c ON c.id = o.customer"
TOTALS = "INSERT INTO out SELECT g, count(*) AS n FROM t GROUP BY g"
JOIN = f"INSERT INTO out SELECT c.land {SOURCE}"
COPY = "INSERT INTO out SELECT n FROM t WHERE land = '{}'"


def totals(**counts):
    return {f'{{"g":"{group}"}}': {"g": group, "n": n} for group, n in counts.items()}


class Faults(TableWorld):
    def await_output(self, topic, expected):
        self.await_results(topic, expected)
        self.check_running()

    def await_missing(self, application, rows, results):
        def difference():
            counts = self.ok("streams", "describe", application, "--output", "json").json().get("counts") or {}
            return (counts.get("missingRows"), counts.get("missingResults")) != (rows, results) and str(counts)

        self.wait(difference)

    def test_rows_and_results_are_missing_only_while_they_are_bad(self):
        self.table("orders", [("1", {"customer": 1, "n": 6}), ("2", {"customer": 2, "n": 4}), ("3", {"customer": 2, "n": 2})])
        self.table("customers", [("1", {"id": 1, "rate": 1}), ("2", {"id": 2, "rate": 1})])
        self.insert(f"INSERT INTO out SELECT 24 / sum(o.n * c.rate)::int AS x {SOURCE}", "--on-bad-record", "skip")
        self.await_output("out", {"{}": {"x": 2}})
        self.put("orders", [("3", {"customer": 2, "n": "n/a"})])
        self.put("customers", [("1", {"id": 1, "rate": "n/a"})])
        self.await_output("out", {"{}": {"x": 6}})
        self.put("customers", [("2", {"id": 2, "rate": 0}), ("9", "no JSON")])
        self.await_output("out", {})
        self.await_missing("sql-out", 3, 1)
        self.put("customers", [("1", {"id": 1, "rate": 4}), ("9", None)])
        self.await_output("out", {"{}": {"x": 1}})
        self.await_missing("sql-out", 1, 0)

    def test_a_large_row_with_several_matches_is_grouped_and_revised(self):
        self.table("customers", [("1", {"id": 1, "text": "x" * 600_000})])
        self.table("orders", [(str(i), {"customer": 1, "id": i}) for i in range(2)])
        self.insert("INSERT INTO out SELECT length(max(c.text)) AS size, count(*) AS n FROM customers c JOIN orders o ON o.customer = c.id")
        self.await_output("out", {"{}": {"size": 600_000, "n": 2}})
        self.put("orders", [("0", None)])
        self.await_output("out", {"{}": {"size": 600_000, "n": 1}})

    def test_a_changed_statement_applies_to_all_rows(self):
        def select(items="window_start AS minute, sum(n)", rest="", size="1 minute"):
            return f"INSERT INTO out SELECT {items} FROM t {rest} GROUP BY tumble(at, '{size}')"

        self.table("t", [(str(i), {"n": i, "at": f"2026-01-05T10:0{i // 2}:00Z"}) for i in range(4)])
        first, second = ({"minute": f"2026-01-05T10:0{i}:00Z"} for i in range(2))
        keys = [f'{{"minute":"{each["minute"]}"}}' for each in (first, second)]
        worker = self.insert(select(), "--grace", "1s")
        self.await_output("out", {keys[0]: first | {"sum": 1}, keys[1]: second | {"sum": 5}})
        self.assertIn("--grace and --close-when-idle have no effect", worker.log())
        self.end([worker])
        start = {"start": first["minute"]}
        worker = self.insert(select("window_start AS start, max(n)", size="2 minutes"))
        self.await_output("out", {f'{{"start":"{first["minute"]}"}}': start | {"max": 3}})
        self.end([worker])
        self.insert(select("window_start AS minute, sum(n) * 10 AS tens", "WHERE n > 2"))
        self.await_output("out", {keys[1]: second | {"tens": 30}})

    def await_no_lag(self, application):
        """The group's own lag leaves out the partitions without an offset."""
        def lag():
            described = self.run_command("streams", "describe", application, "--output", "json")
            if described.status != 0:
                return str(described)
            lags = {task["lag"] for stage in described.json()["stages"] for task in stage["tasks"]}
            return (lags, described.json()["workers"]) != ({0}, 1) and str(described)

        self.wait(lag)

    def run_copy(self, statement, **expected):
        worker = self.insert(statement)
        self.await_output("out", {key: {"n": n} for key, n in expected.items()})
        self.await_no_lag("sql-out")
        self.end([worker])
        return worker.log()

    def start_copy(self):
        self.ok("topic", "create", "t", "-p", "2", *COMPACTED_SOON)
        self.put("t", [(key, {"n": n, "land": land}) for key, n, land in (("a", 1, "PT"), ("b", 2, "SE"), ("c", 3, "PT"))])
        self.assertNotIn("warning", self.run_copy(COPY.format("PT"), a=1, c=3))

    def test_a_changed_query_over_one_table_applies_to_all_rows(self):
        self.start_copy()
        self.run_copy(COPY.format("SE"), b=2)
        self.run_copy(COPY.format("SE").replace("SELECT n", "SELECT n * 10 AS n"), b=20)

    def expire(self, topic):
        self.ok("topic", "alter", topic, "-c", "cleanup.policy=delete", "-c", "retention.ms=1")
        self.wait(lambda: self.ok("consume", topic, "-o", "start", "-e").out.decode())
        self.ok("topic", "alter", topic, "-c", "retention.ms=7d")

    @long_test
    def test_a_changed_query_keeps_the_results_of_rows_that_retention_has_deleted(self):
        copy = COPY.replace("FROM t", "FROM latest(t)")
        self.ok("topic", "create", "t", "-p", "1", "-c", "retention.ms=7d")
        self.put("t", [("a", {"n": 1, "land": "PT"})])
        self.run_copy(copy.format("PT"), a=1)
        self.expire("t")
        self.put("t", [("b", {"n": 2, "land": "PT"}), ("c", {"n": 3, "land": "SE"})])
        self.run_copy(copy.format("PT"), a=1, b=2)
        self.put("t", [("d", {"n": 4, "land": "SE"})])
        said = self.run_copy(copy.format("SE"), a=1, b=2, d=4)
        self.ok(*re.search("applies only to later records.* pessoa (group seek .*)", said)[1].split())
        self.run_copy(copy.format("SE"), a=1, c=3, d=4)

    @long_test
    def test_a_view_refuses_a_table_that_has_got_retention_and_follows_one_that_has_lost_its_rows(self):
        self.start_copy()
        self.expire("t")
        self.fails(1, "pessoa topic alter t", "sql", COPY.replace("FROM t", "FROM latest(t)").format("PT"))
        self.assertEqual(self.results("out"), {"a": {"n": 1}, "c": {"n": 3}})
        self.ok("topic", "alter", "t", "-c", "cleanup.policy=compact")
        self.put("t", [("d", {"n": 4, "land": "PT"})])
        self.run_copy(COPY.format("PT"), d=4)

    @long_test
    def test_a_seek_skips_no_row_of_a_table(self):
        self.start_copy()
        self.put("t", [("d", {"n": 4, "land": "PT"})])
        self.ok("group", "seek", "sql-out", "--to", "end")
        self.run_copy(COPY.format("PT"), a=1, c=3, d=4)

    @long_test
    def test_a_row_with_a_long_key_follows_a_changed_statement(self):
        long_key = "k" * 5000
        self.table("out")  # without an index, which limits its keys
        self.start_copy()
        self.put("t", [(long_key, {"n": 4, "land": "PT"})])
        self.run_copy(COPY.format("PT"), a=1, c=3, **{long_key: 4})
        self.run_copy(COPY.format("SE"), b=2)

    @long_test
    def test_a_copy_recovers_from_lost_offsets(self):
        self.start_copy()
        self.delete_unseen("t", [("a", None)])
        self.ok("group", "delete", "sql-out", "--yes")
        self.assertNotIn("warning", self.run_copy(COPY.format("PT"), c=3))

    @long_test
    def test_a_plain_copy_stops_at_missed_deletions(self):
        self.ok("topic", "create", "out", "-p", "2", "-c", "cleanup.policy=compact,delete", "-c", "retention.ms=7d")
        self.start_copy()
        self.delete_unseen("t", [("a", None)])
        for land in "PT", "SE":
            self.fails(1, "may keep deleted keys", "sql", COPY.format(land))
        self.ok("streams", "reset", "sql-out", "--yes")
        self.ok("topic", "delete", "out", "--yes")
        self.run_copy(COPY.format("PT"), c=3)

    @long_test
    def test_a_joined_table_may_lose_tombstones_but_no_rows(self):
        self.table("orders", [(str(i), {"customer": i}) for i in range(3)])
        self.ok("topic", "create", "customers", *COMPACTED_SOON)
        self.put("customers", [(str(i), {"id": i}) for i in range(3)])
        self.ok("topic", "create", "lands", "-c", "retention.ms=7d")
        statement = f"INSERT INTO out SELECT count(*) {SOURCE}"
        self.fails(1, "pessoa topic alter lands", "sql", statement + " LEFT JOIN latest(lands) l ON l.id = c.id")
        worker = self.insert(statement)
        self.await_output("out", {"{}": {"count": 3}})
        for count in (2, 1):
            suspend(worker.process)
            # It answers any fetch that waits, so that the tombstone does not.
            self.put("customers", [("0", {"id": 0})])
            self.delete_unseen("customers", [(str(count), None)])
            worker.process.send_signal(signal.SIGCONT)
            self.await_output("out", {"{}": {"count": count}})

    def test_statements_that_differ_only_inside_quotes_are_told_apart(self):
        self.table("t", [("1", {"state": "paid"}), ("2", {"price": "0.00", "state": "paid"}), ("3", {"sta te": "paid"})])
        select = """INSERT INTO out SELECT coalesce(price, '0.00') AS p, count(*) FROM t WHERE "{}" = 'paid' GROUP BY 1"""
        for name, count in (("sta te", 1), ("state", 2)):
            worker = self.insert(select.format(name))
            self.await_output("out", {'{"p":"0.00"}': {"p": "0.00", "count": count}})
            self.end([worker])

    @long_test
    def test_an_open_transaction_holds_a_joined_table_back_and_retention_ends_the_worker(self):
        self.table("orders", [("1", {"customer": 1}), ("2", {"customer": 2})])
        self.ok("topic", "create", "customers", "-c", "retention.ms=-1")
        self.put("customers", [("1", {"id": 1, "land": "PT"})])
        worker = self.insert(JOIN.replace("customers", "latest(customers)"))
        self.await_output("out", {"1": {"land": "PT"}})
        writer = self.open_transaction("customers", "slow", '{"id":2,"land":"SE"}')
        self.put("orders", [("3", {"customer": 1})])
        self.await_output("out", dict.fromkeys("13", {"land": "PT"}))
        writer.communicate(timeout=PATIENCE)
        self.await_output("out", dict.fromkeys("13", {"land": "PT"}) | {"2": {"land": "SE"}})
        self.ok("topic", "alter", "customers", "-c", "retention.ms=1", "-c", "segment.ms=500")
        self.await_failure(worker, 1, "pessoa topic alter customers")

    def await_failure(self, worker, status, pattern):
        worker.is_ended = True
        self.assertEqual(worker.process.wait(PATIENCE), status, worker.log())
        self.assertRegex(worker.log(), pattern)
        self.assertEqual(self.ok("streams", "describe", "sql-out", "--output", "json").json()["condition"], "failed")

    def start_totals(self):
        self.table("t", [("1", {"g": "a"}), ("2", {"g": "b"})])
        worker = self.insert(TOTALS)
        self.await_output("out", totals(a=1, b=1))
        return worker

    @long_test
    def test_an_output_that_is_replaced_under_a_worker_is_filled_again(self):
        worker = self.start_totals()
        suspend(worker.process)
        self.ok("topic", "delete", "out", "--yes")
        self.table("out")
        self.put("t", [("3", {"g": "a"})])
        worker.process.send_signal(signal.SIGCONT)
        self.await_output("out", totals(a=2, b=1))

    @long_test
    def test_an_output_from_an_older_backup_is_corrected(self):
        self.end([self.start_totals()])
        self.ok("backup", self.path("backup"))
        self.start(self.path("second"))
        self.ok("restore", self.path("backup"))
        self.put("t", [("2", None)])
        worker = self.insert(TOTALS)
        self.await_output("out", totals(a=1))
        self.end([worker])
        self.ok("topic", "delete", "out", "--yes")
        self.ok("restore", self.path("backup"), "--topic", "out")
        self.assertEqual(self.results("out"), totals(a=1, b=1))
        self.insert(TOTALS)
        self.await_output("out", totals(a=1))

    @long_test
    def test_a_join_follows_a_table_whose_keys_have_other_partitions(self):
        self.table("customers", [("1", {"id": 1, "land": "PT"}), ("2", {"id": 2, "land": "SE"})])
        for partitions, customer, land in ("01", 1, "PT"), ("10", 2, "SE"):
            self.table("orders", partitions=2)
            for key, partition in zip("12", partitions):
                self.produce("orders", [{"customer": customer}], "-k", key, "-p", partition)
            worker = self.insert(JOIN)
            self.await_output("out", dict.fromkeys("12", {"land": land}))
            self.end([worker])
            self.ok("topic", "delete", "orders", "--yes")

    def test_an_outdated_version_of_a_row_is_not_bad(self):
        self.table("t", [("1", {"n": 1}), ("2", {"n": "n/a"}), ("2", {"n": 2})])
        self.insert("INSERT INTO out SELECT sum(n) FROM t")
        self.assertEqual(self.await_written("out", 1), [("{}", {"sum": 3})])

    @long_test
    def test_rows_of_a_former_table_are_not_missing(self):
        self.table("customers", [("1", {"id": 1, "land": "PT"})])
        self.table("orders", [("1", {"customer": 1}), ("2", "no JSON")])
        self.table("others", [("3", {"customer": 1})])
        for topic, key, missing in (("orders", "1", 1), ("others", "3", 0)):
            worker = self.insert(JOIN.replace("orders", topic), "--on-bad-record", "skip")
            self.await_output("out", {key: {"land": "PT"}})
            self.await_missing("sql-out", missing, 0)
            self.end([worker])
        self.await_missing("sql-out", 0, 0)

    @long_test
    def test_the_status_names_missing_rows_and_missing_results(self):
        self.table("t", [("1", {"n": "n/a"}), ("2", {"n": 0})])
        self.insert("INSERT INTO out SELECT 6 / sum(n)::int AS x FROM t", "--on-bad-record", "skip")
        self.await_condition("sql-out", "running")
        self.await_missing("sql-out", 1, 1)
        both = "leaves out 1 bad row of a table, and cannot compute 1 result"
        self.wait(lambda: both not in (text := " ".join(self.run_command("status").out.decode().split())) and text)
        self.wait(lambda: "division by zero" not in (text := self.ok("streams", "describe", "sql-out").out.decode()) and text)

    @long_test
    def test_results_move_when_the_output_gains_partitions(self):
        def rows():
            """A key with results in two partitions counts twice."""
            latest = {(each["partition"], each["key"]): each["value"]
                      for each in map(json.loads, self.ok("consume", "out", "-o", "start", "-e", "-f", "json").out.splitlines())}
            return sorted((key, value) for (_, key), value in latest.items() if value is not None)

        def await_land(land):
            self.wait(lambda: self.check_running() or (found := rows()) != [(key, f'{{"land":"{land}"}}') for key in keys] and str(found))

        keys = sorted(map(str, range(20)))
        self.table("out", partitions=2)  # without an index, which keeps that number
        self.table("orders", [(key, {"customer": 1}) for key in keys], 2)
        self.table("customers", [("1", {"id": 1, "land": "PT"})])
        self.insert(JOIN)
        self.await_written("out", 20)
        self.ok("topic", "alter", "out", "-p", "3", "-c", "allow.more.partitions=true")
        self.put("customers", [("1", {"id": 1, "land": "SE"})])
        await_land("SE")

    def test_a_preview_follows_both_tables(self):
        self.table("orders", [("1", {"customer": 1, "n": "1.50"}), ("2", {"customer": 1, "n": 2})], 2)
        self.table("customers", [("1", {"id": 1, "land": "PT"})])
        preview = self.spawn([BINARY, "sql", "--follow", f"SELECT c.land, sum(o.n) {SOURCE} GROUP BY 1"])
        self.await_log(preview, '{"land":"PT"}\t{"land":"PT","sum":3.50}')
        self.put("orders", [("1", None)])
        self.put("customers", [("1", {"id": 1, "land": "SE"})])
        self.await_log(preview, '{"land":"PT"}\tnull')
        self.await_log(preview, '{"land":"SE"}\t{"land":"SE","sum":2}')


if __name__ == "__main__":
    unittest.main(verbosity=2)
