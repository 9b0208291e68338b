"""Continuous queries over tables: bad rows, withdrawn results, limits, changed statements and topics, notices and previews."""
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
        def difference():
            self.check_running()
            found = {key: value for key, value in dict(self.written(topic)).items() if value is not None}
            return found != expected and f"{topic} has {found}, not {expected}\n{self.workers[-1].log()}"

        self.wait(difference)

    def await_missing(self, application, rows, results):
        def difference():
            counts = self.ok("streams", "describe", application, "--output", "json").json().get("counts") or {}
            return (counts.get("missingRows"), counts.get("missingResults")) != (rows, results) and str(counts)

        self.wait(difference)

    def test_rows_and_results_are_missing_only_while_they_are_bad(self):
        self.table("orders", [("1", {"customer": 1, "n": 6}), ("2", {"customer": 2, "n": 4}), ("3", {"customer": 2, "n": 2})])
        self.table("customers", [("1", {"id": 1, "rate": 1}), ("2", {"id": 2, "rate": 1})])
        worker = self.insert(f"INSERT INTO out SELECT 24 / sum(o.n * c.rate)::int AS x {SOURCE}", "--on-bad-record", "skip")
        self.await_output("out", {"{}": {"x": 2}})
        self.put("orders", [("3", {"customer": 2, "n": "n/a"})])
        self.put("customers", [("1", {"id": 1, "rate": "n/a"})])
        self.await_output("out", {"{}": {"x": 6}})
        self.put("customers", [("2", {"id": 2, "rate": 0}), ("9", "no JSON")])
        self.await_output("out", {})
        self.await_log(worker, "the group {}: division by zero")
        self.await_missing("sql-out", 3, 1)
        self.put("customers", [("1", {"id": 1, "rate": 4}), ("9", None)])
        self.await_output("out", {"{}": {"x": 1}})
        self.await_missing("sql-out", 1, 0)

    def test_a_row_beyond_the_limit_stops_an_aggregate_and_is_not_revised_in_a_join(self):
        self.table("customers", [("1", {"id": 1, "text": "x" * 600_000})])
        self.table("orders", [(str(i), {"customer": 1, "id": i}) for i in range(2)])
        source = "FROM customers c JOIN orders o ON o.customer = c.id"
        self.fails(1, "(?s)1 MiB.*the table that has the many rows", "sql", f"INSERT INTO a SELECT max(c.text) {source}")
        self.await_log(self.insert(f"INSERT INTO b SELECT c.text {source} AND o.id = 0"), "is not stored")
        self.assertEqual([len(value["text"]) for _, value in self.await_written("b", 1)], [600_000])

    def test_a_changed_statement_applies_to_all_rows_or_is_refused(self):
        def select(items="window_start AS minute, sum(n)", rest="", size="1 minute"):
            return f"INSERT INTO out SELECT {items} FROM t {rest} GROUP BY tumble(at, '{size}')"

        self.table("t", [(str(i), {"n": i, "at": f"2026-01-05T10:0{i // 2}:00Z"}) for i in range(4)])
        first, second = ({"minute": f"2026-01-05T10:0{i}:00Z"} for i in range(2))
        keys = [f'{{"minute":"{each["minute"]}"}}' for each in (first, second)]
        worker = self.insert(select(), "--grace", "1s")
        self.await_output("out", {keys[0]: first | {"sum": 1}, keys[1]: second | {"sum": 5}})
        self.assertIn("--grace and --close-when-idle have no effect", worker.log())
        self.end([worker])
        for refused in (select(size="2 minutes"), select("window_start AS start, sum(n)"), select("window_start AS minute, max(n)")):
            self.fails(1, "(?s)totals was: .*--name", "sql", refused)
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

    def start_copy_of_release_0_5(self):
        """That release stored no rows, and recorded no output."""
        self.start_copy()
        stages = dict(self.written("sql-out.topology"))["#stages"]
        del stages["tableOutputs"]
        self.put("sql-out.topology", [("#stages", json.dumps(stages, default=int))])
        self.ok("topic", "delete", "sql-out.rows.changelog", "--yes")

    def test_a_changed_query_over_one_table_applies_to_all_rows(self):
        self.start_copy()
        self.run_copy(COPY.format("SE"), b=2)
        self.run_copy(COPY.format("SE").replace("SELECT n", "SELECT n * 10 AS n"), b=20)

    def test_a_copy_of_release_0_5_stores_rows_once_its_statement_changes(self):
        self.start_copy_of_release_0_5()
        self.put("t", [("d", {"n": 4, "land": "PT"})])
        self.run_copy(COPY.format("PT"), a=1, c=3, d=4)
        self.fails(4, "sql-out.rows.changelog", "topic", "describe", "sql-out.rows.changelog")
        self.run_copy(COPY.format("SE") + " OR n = 1", a=1, b=2)
        self.assertEqual(len(self.written("out")), 4 + 3)

    def expire(self, topic):
        self.ok("topic", "alter", topic, "-c", "cleanup.policy=delete", "-c", "retention.ms=1")
        self.wait(lambda: self.ok("consume", topic, "-o", "start", "-e").out.decode())
        self.ok("topic", "alter", topic, "-c", "retention.ms=7d")

    @long_test
    def test_a_changed_query_keeps_the_results_of_rows_that_retention_has_deleted(self):
        copy = COPY.replace("FROM t", "FROM latest(t)")
        self.ok("topic", "create", "t", "-p", "1")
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
    def test_stored_rows_that_their_topic_has_lost_keep_their_results(self):
        self.start_copy()
        self.expire("t")
        self.ok("topic", "alter", "t", "-c", "cleanup.policy=compact")
        self.put("t", [("d", {"n": 4, "land": "SE"})])
        self.assertIn("applies only to later records", self.run_copy(COPY.format("SE"), a=1, c=3, d=4))
        self.assertNotIn(None, [value for key, value in self.written("out") if key in "ac"])

    @long_test
    def test_a_seek_skips_no_row_of_a_table(self):
        self.start_copy()
        self.put("t", [("d", {"n": 4, "land": "PT"})])
        self.ok("group", "seek", "sql-out", "--to", "end")
        self.run_copy(COPY.format("PT"), a=1, c=3, d=4)

    @long_test
    def test_rows_that_are_too_large_to_store_follow_a_changed_statement(self):
        self.start_copy_of_release_0_5()
        long_key = "k" * 5000
        self.put("t", [(long_key, {"n": 4, "land": "PT"})])
        self.run_copy(COPY.format("PT"), a=1, c=3, **{long_key: 4})
        self.run_copy(COPY.format("SE"), b=2)
        self.assertIn("stays if the query misses its deletion", self.run_copy(COPY.format("PT"), a=1, c=3, **{long_key: 4}))

    @long_test
    def test_a_copy_recovers_from_lost_offsets(self):
        self.start_copy()
        self.delete_unseen("t", [("a", None)])
        self.ok("group", "delete", "sql-out", "--yes")
        self.assertNotIn("warning", self.run_copy(COPY.format("PT"), c=3))

    @long_test
    def test_a_copy_of_release_0_5_survives_lost_offsets_and_stops_at_missed_deletions(self):
        self.start_copy_of_release_0_5()
        self.ok("group", "delete", "sql-out", "--yes")
        self.assertNotIn("warning", self.run_copy(COPY.format("PT"), a=1, c=3))
        self.delete_unseen("t", [("a", None)])
        for land in "PT", "SE":
            self.assertIn(b"may keep deleted keys", self.run_command("sql", COPY.format(land)).err)
        self.ok("streams", "reset", "sql-out", "--yes")
        self.ok("topic", "delete", "out", "--yes")
        self.run_copy(COPY.format("PT"), c=3)

    @long_test
    def test_only_aggregates_of_captured_tables_say_that_totals_may_never_have_existed(self):
        headers = [{"key": "op", "value": "insert"}, {"key": "lsn", "value": "0/1"}]
        self.table("orders", [("1", {"customer": 1})])
        self.table("customers", [{"key": "1", "value": '{"id":1,"land":"PT"}', "headers": headers}])
        for target, (select, says) in enumerate(((f"count(*) {SOURCE}", True), ("count(*) FROM customers", True),
                                                 (f"c.land {SOURCE}", False), ("count(*) FROM orders", False))):
            worker = self.insert(f"INSERT INTO out{target} SELECT {select}")
            self.await_no_lag(f"sql-out{target}")
            self.end([worker])
            self.assertEqual(worker.log().count("is captured from PostgreSQL"), int(says), worker.log())

    @long_test
    def test_a_worker_warns_of_joined_tables_that_lose_rows_or_tombstones(self):
        self.table("orders", [(str(i), {"customer": i}) for i in range(3)])
        self.ok("topic", "create", "customers", *COMPACTED_SOON)
        self.put("customers", [(str(i), {"id": i}) for i in range(3)])
        self.ok("topic", "create", "lands", "-c", "retention.ms=7d")
        worker = self.insert(f"INSERT INTO out SELECT count(*) {SOURCE} LEFT JOIN latest(lands) l ON l.id = c.land")
        self.await_output("out", {"{}": {"count": 3}})
        self.await_log(worker, "retention can delete rows of the joined table lands")
        for count in (2, 1):
            self.assertNotIn("raise its delete.retention.ms", worker.log())
            suspend(worker.process)
            # It answers any fetch that waits, so that the tombstone does not.
            self.put("customers", [("0", {"id": 0})])
            self.delete_unseen("customers", [(str(count), None)])
            worker.process.send_signal(signal.SIGCONT)
            self.await_output("out", {"{}": {"count": count}})
        self.await_log(worker, "raise its delete.retention.ms")
        self.assertNotIn("rows of the joined table customers", worker.log())

    def test_statements_that_differ_only_inside_quotes_are_told_apart(self):
        self.table("t", [("1", {"state": "paid"}), ("2", {"price": "0.00", "state": "paid"}), ("3", {"sta te": "paid"})])
        select = """INSERT INTO out SELECT coalesce(price, '0.00') AS p, count(*) FROM t WHERE "{}" = 'paid' GROUP BY 1"""
        for name, count in (("sta te", 1), ("state", 2)):
            worker = self.insert(select.format(name))
            self.await_output("out", {'{"p":"0.00"}': {"p": "0.00", "count": count}})
            self.end([worker])

    @long_test
    def test_a_joined_table_that_is_blocked_or_cut_is_reported(self):
        def is_stalled():
            return self.ok("streams", "describe", "sql-out", "--output", "json").json()["condition"] == "stalled"

        self.table("orders", [("1", {"customer": 1})])
        self.ok("topic", "create", "customers", "-c", "retention.ms=-1")
        self.put("customers", [("1", {"id": 1, "land": ""})])
        worker = self.insert("INSERT INTO out SELECT c.* FROM orders o JOIN latest(customers) c ON c.id = o.customer")
        self.await_log(worker, "* has empty text in 'land'")
        self.await_written("out", 1)
        writer = self.open_transaction("customers", "slow", '{"id":2}')
        self.until(is_stalled, "the query is stalled")
        writer.communicate(timeout=PATIENCE)
        self.until(lambda: not is_stalled(), "the query runs again")
        self.ok("topic", "alter", "customers", "-c", "retention.ms=1", "-c", "segment.ms=500")
        self.await_log(worker, "were deleted without tombstones")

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
    def test_an_output_that_is_deleted_under_a_worker_stops_it_and_is_filled_again(self):
        worker = self.start_totals()
        suspend(worker.process)
        self.ok("topic", "delete", "out", "--yes")
        self.table("out")
        self.put("t", [("3", {"g": "a"})])
        worker.process.send_signal(signal.SIGCONT)
        for _ in ("created again", "deleted while the query is idle"):
            self.await_failure(worker, 4, "(?s)output topic out was deleted.*writes all results")
            worker = self.insert(TOTALS)
            self.await_output("out", totals(a=2, b=1))
            self.ok("topic", "delete", "out", "--yes")

    @long_test
    def test_an_output_is_accepted_from_a_backup_only_with_its_rows(self):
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
        for _ in range(2):
            self.fails(1, "(?s)out was not restored together with .*delete the output topic and start again", "sql", TOTALS)
        self.ok("topic", "delete", "out", "--yes")
        self.insert(TOTALS)
        self.await_output("out", totals(a=1))

    @long_test
    def test_a_join_refuses_another_table_with_as_many_partitions(self):
        def fill(topic, partitions):
            self.table(topic, partitions=2)
            for key, partition in zip("12", partitions):
                self.produce(topic, [{"customer": 1}], "-k", key, "-p", partition)

        results = {key: {"land": "PT"} for key in "12"}
        self.table("customers", [("1", {"id": 1, "land": "PT"})])
        fill("orders", "01")
        worker = self.insert(JOIN)
        self.await_output("out", results)
        self.end([worker])
        self.ok("topic", "delete", "orders", "--yes")
        for topic in ("orders", "others"):
            fill(topic, "10")
            self.fails(1, f"(?s)topic {topic} is not the one.*delete the output topic out.*streams reset sql-out",
                       "sql", JOIN.replace("orders", topic))
        self.ok("topic", "delete", "out", "--yes")
        self.ok("streams", "reset", "sql-out", "--yes")
        self.insert(JOIN)
        self.await_output("out", results)

    def test_the_remedy_for_a_bad_version_of_a_row_gives_the_exact_result(self):
        self.table("t", [("1", {"n": 1}), ("2", {"n": "n/a"}), ("2", {"n": 2})])
        statement = "INSERT INTO out SELECT sum(n) FROM t"
        seek = "group seek sql-out --topic t --partition 0 --to 2"
        self.fails(1, f"change the statement, or give --on-bad-record .*correct or delete the row.*pessoa {seek}", "sql", statement)
        self.ok(*seek.split())
        self.insert(statement)
        self.await_output("out", {"{}": {"sum": 3}})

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
        worker = self.insert("INSERT INTO out SELECT 6 / sum(n)::int AS x FROM t", "--on-bad-record", "skip")
        self.await_log(worker, "division by zero")
        self.await_missing("sql-out", 1, 1)
        both = "leaves out 1 bad row of a table, and cannot compute 1 result"
        self.wait(lambda: both not in (text := " ".join(self.run_command("status").out.decode().split())) and text)

    @long_test
    def test_an_aggregate_refuses_an_output_that_has_gained_partitions(self):
        refusal = "(?s)out has 3 partitions instead of 1.*delete the output topic"
        worker = self.start_totals()
        self.ok("topic", "alter", "out", "-p", "3", "-c", "allow.more.partitions=true")
        self.await_failure(worker, 1, refusal)
        self.fails(1, refusal, "sql", TOTALS)
        self.ok("topic", "delete", "out", "--yes")
        self.table("out", partitions=3)
        self.insert(TOTALS)
        self.await_output("out", totals(a=1, b=1))

    @long_test
    def test_a_join_refuses_an_output_that_has_gained_partitions(self):
        refusal = "(?s)out has 3 partitions instead of 2.*delete the output topic"
        self.table("orders", [(str(i), {"customer": 1}) for i in range(20)], 2)
        self.table("customers", [("1", {"id": 1, "land": "PT"})])
        worker = self.insert(JOIN)
        self.await_written("out", 20)
        self.ok("topic", "alter", "out", "-p", "3", "-c", "allow.more.partitions=true")
        self.await_failure(worker, 1, refusal)
        self.fails(1, refusal, "sql", JOIN)
        self.ok("topic", "delete", "out", "--yes")
        self.table("out", partitions=3)
        self.insert(JOIN)
        self.await_written("out", 20)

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
