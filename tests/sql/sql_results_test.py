"""An INSERT describes its results, and follows the descriptions of its sources."""
import json
import re
import shlex
import signal
import unittest
from pathlib import Path

from table_world import TableWorld
from tier import long_test
from world import BINARY, PATIENCE, suspend

ID = {"name": "id", "type": "integer", "bits": 32, "nullable": False}
LAND = {"name": "land", "type": "text", "length": 2}
AMOUNT = {"name": "amount", "type": "decimal", "precision": 10, "scale": 2}
NET = dict(AMOUNT, name="net")
PRIORITY = {"name": "priority", "type": "enum", "labels": ["low", "high"], "nullable": False}
AT = {"name": "at", "type": "timestamp", "zone": True}
ORDERS = [ID, LAND, AMOUNT, PRIORITY, AT]
BY_ID = [{"name": "id", "column": "id"}]
ORDER = {"id": 1, "land": "PT", "amount": "10.50", "priority": "low", "at": "2026-01-05T10:00:30Z"}
RESTART = "the view reads its topics again: topic orders has another description"


def key_of(number):
    return json.dumps({"id": number}, separators=(",", ":"))


def renamed(column, name):
    return {**column, "name": name}


def nullable(column):
    return {field: value for field, value in column.items() if field != "nullable"}


class Results(TableWorld):
    def publish(self, topic, columns, key=BY_ID, **more):
        file = Path(self.path("columns.json"))
        file.write_text(json.dumps({"columns": columns, **({} if key is None else {"key": key}), **more}))
        self.ok("topic", "columns", topic, "--set", file)

    def described(self, topic, columns, rows=(), **more):
        self.table(topic)
        self.publish(topic, columns, **more)
        self.put_rows(topic, *rows)

    def put_rows(self, topic, *rows):
        self.put(topic, [(key_of(row["id"]), row) for row in rows])

    def description(self, topic):
        """Empty while there is none."""
        ended = self.run_command("topic", "columns", topic, "--output", "json")
        found = (ended.status == 0 and ended.out.strip() and ended.json()) or {}
        for column in found.get("columns", ()):
            column.pop("type_text", None)
        return found

    def await_description(self, topic):
        self.until(lambda: self.check_running() or self.description(topic), f"{topic} is described")
        return self.description(topic)

    def names(self, topic):
        return [column["name"] for column in self.description(topic).get("columns", ())]

    def describe_all(self, selects, *flags):
        workers = [self.insert(f"INSERT INTO out{len(self.workers)} {select}", *flags) for select in selects]
        found = [self.await_description(f"out{self.workers.index(worker)}") for worker in workers]
        self.end(workers)
        return found

    def rows(self, topic):
        return [row for row in dict(self.written(topic)).values() if row is not None]

    def await_rows(self, topic, *rows):
        self.until(lambda: self.check_running() or self.rows(topic) == list(rows), f"{topic} has {rows}")

    def await_failure(self, worker):
        worker.is_ended = True
        self.assertEqual(worker.process.wait(PATIENCE), 1, worker.log())
        return worker.log()


class Description(Results):
    def test_columns_have_the_types_of_what_is_written(self):
        self.described("orders", ORDERS, [ORDER])
        self.table("plain", [("1", {"id": 1, "note": "x"})])
        expected = {
            "id": ID, "land": LAND, "amount": AMOUNT, "nullif(priority, 'low')": nullable(PRIORITY), "_key.id": ID,
            "coalesce(land, 'unknown')": {"type": "text", "nullable": False}, "coalesce(priority, 'high')": PRIORITY,
            "CASE WHEN id = 1 THEN 'none' ELSE priority END": {"type": "text"},
            "coalesce(amount, id)": {"type": "decimal", "nullable": False},
            "coalesce(land, other)": {"type": "json"}, "other": {"type": "json"}, "NULL": {"type": "json"}, "_key": {"type": "text"},
            "amount * 2": {"type": "decimal"}, "id > 0": {"type": "boolean"}, "at::date": {"type": "date"}, "_time": AT,
            "length(land)": {"type": "integer", "bits": 64}, "at - interval '1 hour'": AT, "'x'": {"type": "text", "nullable": False},
            "_time - at": {"type": "interval"}}
        computed, star, joined, totals = self.describe_all([
            "SELECT " + ", ".join(f"{text} AS c{i}" for i, text in enumerate(expected)) + " FROM orders",
            "SELECT o.*, 5 AS id FROM orders o", "SELECT * FROM plain p LEFT JOIN orders o ON o.id = p.id",
            "SELECT count(*) AS n, sum(amount) AS total, max(priority) AS top FROM orders"])
        self.assertEqual(computed["publisher"], "query sql-out0")
        for i, (text, column) in enumerate(expected.items()):
            with self.subTest(text):
                self.assertEqual(computed["columns"][i], renamed(column, f"c{i}"))
        self.assertEqual(star["columns"], [renamed(ID, "o.id"), *ORDERS[1:], {**ID, "bits": 64}])
        self.assertEqual((star.get("open"), star["key"]), (None, [{"name": "id", "column": "o.id"}]))
        self.assertEqual(joined["columns"], [renamed(nullable(column), "o." + column["name"]) for column in ORDERS])
        self.assertEqual((joined.get("open"), joined.get("key")), (True, None))
        self.assertEqual(totals["columns"], [{**ID, "name": "n", "bits": 64}, {"name": "total", "type": "decimal"},
                                             renamed(nullable(PRIORITY), "top")])

    def check_keys(self, expected, *flags):
        for (select, key), found in zip(expected.items(), self.describe_all(expected, *flags)):
            with self.subTest(select):
                self.assertEqual(None if "key" not in found else [tuple(member.values()) for member in found["key"]], key)

    def test_the_key_names_the_columns_with_its_values(self):
        self.described("orders", ORDERS, [ORDER])
        self.described("notes", [renamed(ID, "order_id")], key=[{"name": "order_id", "column": "order_id"}])
        self.check_keys({
            "SELECT id AS order_id, amount FROM orders": [("id", "order_id")],
            "SELECT amount, id + 1 AS id FROM orders": [("id",)],
            "SELECT n.order_id FROM orders o JOIN notes n ON n.order_id = o.id": [("id", "order_id")],
            "SELECT n.order_id FROM orders o LEFT JOIN notes n ON n.order_id = o.id": [("id",)],
            "SELECT sum(amount) AS total FROM orders": [],
            "SELECT land AS country, count(*) AS n FROM orders GROUP BY land, priority": [("country", "country"), ("priority",)],
            "SELECT lower(land) AS land, count(*) AS n FROM orders GROUP BY land": [("land",)],
            "SELECT window_end AS until FROM orders GROUP BY hop(at, '2 minutes', every => '1 minute')":
                [("window_start", "until", 120000)],
            "SELECT id FROM changes(orders)": None})

    def test_the_end_of_a_local_day_is_no_key(self):
        self.described("orders", ORDERS, [ORDER])
        self.check_keys({"SELECT window_end FROM orders GROUP BY tumble(at, '1 day')": [("window_start",)],
                         "SELECT window_end, window_start AS day FROM orders GROUP BY tumble(at, '1 day')": [("day", "day")]},
                        "--time-zone", "Europe/Lisbon")

    @long_test
    def test_keys_of_streams_and_of_chains(self):
        self.described("orders", ORDERS, [ORDER])
        self.stream("clicks")
        self.check_keys({"SELECT window_end FROM orders GROUP BY tumble(at, '1 minute')": [("window_start", "window_end", 60000)],
                         "SELECT id::bigint AS id FROM orders": [("id", "id")],
                         "SELECT _key.id AS k FROM orders": [("id", "k")],
                         "SELECT id FROM orders JOIN orders b USING (id)": [("id", "id")],
                         "SELECT page, count(*) AS n FROM clicks GROUP BY page": [("page", "page")],
                         "SELECT page FROM latest(clicks)": None})
        self.check_keys({"SELECT window_end AS until FROM out0": [("window_start", "until", 60000)]})
        self.check_keys({"SELECT page, window_start FROM clicks GROUP BY page, session(_time, '1 minute')": None}, "--grace", "0s")

    def test_a_refused_statement_and_a_second_query_leave_the_description(self):
        self.described("orders", ORDERS, [ORDER])
        first = self.insert("INSERT INTO totals SELECT sum(amount) AS total FROM changes(orders)")
        self.await_written("totals", 1)
        self.fails(1, "another statement", "sql", "INSERT INTO totals SELECT sum(amount) AS other FROM changes(orders)")
        self.end([first])
        statement = "INSERT INTO totals SELECT count(*) AS n FROM changes(orders)"
        second = self.insert(statement, "--name", "second", "--earlier-results", "keep")
        self.await_log(second, "and start this again")
        self.end([second])
        self.assertEqual(self.names("totals"), ["total"])
        self.ok(*shlex.split(re.search(r"run 'pessoa (.*?)'", second.log())[1]))
        self.insert(statement, "--name", "second")
        self.assertEqual(self.await_description("totals")["publisher"], "query second")

    def test_a_result_names_its_own_columns_that_have_json_null(self):
        for topic, with_header in ("a", 1), ("b", 2):
            self.described(topic, [ID, {"name": "doc", "type": "json"}, {"name": "other", "type": "json"}])
            self.put(topic, [{"key": key_of(number), "value": json.dumps({"id": number, "doc": None, "other": None}),
                              "headers": {"json-nulls": '["doc"]'} if number == with_header else {}} for number in (1, 2)])
        for number, (select, expected) in enumerate((
                ("doc AS d, other AS doc FROM a", [["d"], None]),
                ("b.doc FROM a JOIN b ON b.id = a.id", [None, ["doc"]]),
                ("* FROM a JOIN b ON b.id = a.id", [["a.doc"], ["b.doc"]]))):
            self.insert(f"INSERT INTO out{number} SELECT {select}")
            self.await_written(f"out{number}", 2)
            lines = self.ok("consume", f"out{number}", "-o", "start", "-e", "-f", "%k\t%h\n").out.decode().splitlines()
            self.assertEqual([(found := re.search(r"\[.*\]", line)) and json.loads(found[0]) for line in sorted(lines)], expected)

    def test_an_unmatched_row_has_null_in_each_described_column(self):
        self.table("orders", [("1", {"id": 1})])
        self.described("notes", [ID, LAND])
        join = " FROM orders o LEFT JOIN notes n ON n.id = o.id"
        self.assertEqual(self.select("SELECT *" + join), [{"o.id": 1, "n.id": None, "n.land": None}])
        self.assertEqual(self.select("SELECT n.*" + join), [{"id": None, "land": None}])
        self.insert("INSERT INTO out SELECT o.id AS number, n.*" + join)
        self.await_rows("out", {"number": 1, "id": None, "land": None})
        self.assertEqual(self.names("out"), ["number", "id", "land"])

    def test_an_unmatched_record_of_a_stream_has_null_too(self):
        self.stream("clicks", ['{"id":1}'])
        self.stream("views", ['{"id":2,"land":"PT"}'])
        self.publish("views", [ID, LAND], key=None)
        self.described("notes", [ID, LAND])
        self.insert("INSERT INTO noted SELECT n.* FROM clicks c LEFT JOIN notes n ON n.id = c.id")
        self.insert("INSERT INTO viewed SELECT v.* FROM clicks c LEFT JOIN views v ON v.id = c.id "
                    "AND v._time BETWEEN c._time AND c._time + interval '1 second'", "--grace", "0s", "--close-when-idle", "1s")
        for topic in "noted", "viewed":
            self.await_rows(topic, {"id": None, "land": None})


class ChangedSource(Results):
    def rename_amount(self):
        self.publish("orders", [ID, NET])
        self.put_rows("orders", {"id": 1, "net": "10.00"}, {"id": 2, "net": "25.00"})

    def begin(self, statement, *rows):
        self.described("orders", [ID, AMOUNT], [{"id": 1, "amount": "10.00"}, {"id": 2, "amount": "20.00"}])
        worker = self.insert(statement)
        self.await_rows("out", *rows)
        return worker

    def test_a_renamed_column_stops_an_aggregate_before_any_wrong_result(self):
        statement = "INSERT INTO out SELECT sum(amount) AS total FROM orders"
        worker = self.begin(statement, {"total": 30})
        before = self.written("out")
        self.rename_amount()
        said = self.await_failure(worker)
        self.assertRegex(said, "orders no longer has the column amount, which the query reads; it has 'id', 'net'")
        self.assertIn(b"no longer has the column amount", self.run_command("streams", "describe", "sql-out").out)
        self.fails(1, "no longer has the column amount", "sql", statement)
        self.fails(1, "no longer has the column amount", "sql", statement + " WHERE coalesce(amount, 0) > 0")
        self.fails(1, "no longer has the column amount", "sql",
                   "INSERT INTO out SELECT sum(coalesce(amount, 0) + coalesce(net, 0)) FROM orders")
        self.assertEqual(self.written("out"), before)

        self.assertIn("write its new name", said)
        self.insert(statement.replace("amount", "net"))
        self.await_rows("out", {"total": 35})

    def test_a_query_over_a_stream_goes_on_with_both_names(self):
        statement = "INSERT INTO out SELECT {} AS amount FROM changes(orders)"
        worker = self.begin(statement.format("amount"), {"amount": "10.00"}, {"amount": "20.00"})
        self.rename_amount()
        remedy = re.search(r"coalesce\(NEW_NAME, amount\)", self.await_failure(worker))[0].replace("NEW_NAME", "net")
        worker = self.insert(statement.format(remedy))
        self.await_written("out", 4)
        self.end([worker])
        self.put_rows("orders", {"id": 3, "net": "5.00"})
        self.insert(statement.format(remedy))
        self.assertEqual([row["amount"] for _, row in self.await_written("out", 5)], ["10.00", "20.00", "10.00", "25.00", "5.00"])

    def test_a_column_of_a_joined_table_is_watched_while_no_record_comes(self):
        self.table("payments", [("1", {"id": 1})])
        statement = "INSERT INTO out SELECT o.{} AS amount FROM payments p JOIN orders o ON o.id = p.id"
        worker = self.begin(statement.format("amount"), {"amount": "10.00"})
        self.publish("orders", [ID, NET])
        self.assertIn("no longer has the column amount", self.await_failure(worker))
        self.put_rows("orders", {"id": 1, "net": "11.00"})
        self.insert(statement.format("net"))
        self.await_rows("out", {"amount": "11.00"})
        self.assertEqual(len(self.written("out")), 2)

    def test_a_dropped_column_is_taken_out(self):
        worker = self.begin("INSERT INTO out SELECT id, amount FROM orders WHERE id = 1", {"id": 1, "amount": "10.00"})
        self.publish("orders", [ID])
        self.assertIn("if it was dropped, take it out", self.await_failure(worker))
        self.insert("INSERT INTO out SELECT id FROM orders WHERE id = 1")
        self.await_rows("out", {"id": 1})
        self.assertEqual(self.names("out"), ["id"])

    def test_a_query_of_release_05_stops_at_a_renamed_column_too(self):
        statement = "INSERT INTO out SELECT amount FROM changes(orders)"
        self.end([self.begin(statement, {"amount": "10.00"}, {"amount": "20.00"})])
        self.pretend_release("sql-out", "0.5")
        worker = self.insert(statement)
        self.put_rows("orders", {"id": 3, "amount": "5.00"})
        self.await_written("out", 3)
        self.rename_amount()
        self.assertIn("topic orders no longer has the column amount", self.await_failure(worker))
        self.assertEqual(len(self.written("out")), 3)

    def test_a_chain_follows_an_added_column_and_stops_at_a_renamed_one(self):
        first = self.begin("INSERT INTO out SELECT * FROM orders", {"id": 1, "amount": "10.00"}, {"id": 2, "amount": "20.00"})
        second = self.insert("INSERT INTO total SELECT sum(amount) AS total FROM out")
        self.await_rows("total", {"total": 30})
        wider = {**AMOUNT, "precision": 12, "scale": 3}
        self.publish("orders", [ID, wider, LAND])
        self.put_rows("orders", {"id": 3, "amount": "3.000", "land": "PT"})
        self.await_rows("total", {"total": 33})
        self.assertEqual(self.description("out")["columns"], [ID, wider, LAND])
        self.assertEqual(len(self.written("out")), 3)
        self.assertIn(RESTART, first.log())
        self.rename_amount()
        self.assertIn("topic out no longer has the column amount", self.await_failure(second))
        self.assertEqual(self.rows("total"), [{"total": 33}])
        self.end([first])

    def test_a_description_that_comes_late_or_is_removed(self):
        self.table("orders")
        right = self.insert("INSERT INTO out SELECT id AS number, amount FROM orders")
        wrong = self.insert("INSERT INTO typo SELECT amout FROM orders")
        self.assertNotIn("key", self.await_description("out"))
        self.await_description("typo")
        self.publish("orders", [ID, AMOUNT])
        self.assertIn("has the member amout, but its description has amount", self.await_failure(wrong))
        self.put_rows("orders", {"id": 1, "amount": "1.00"})
        self.await_written("out", 1)
        self.assertEqual(self.description("out")["key"], [{"name": "id", "column": "number"}])
        self.ok("topic", "columns", "orders", "--remove")
        self.put_rows("orders", {"id": 2, "amount": "2.00"})
        self.await_written("out", 2)
        self.assertIn("no longer describes all columns", right.log())
        self.assertEqual({column["type"] for column in self.description("out")["columns"]}, {"json"})

    def test_names_are_checked_by_a_closed_description(self):
        self.described("orders", [ID, AMOUNT, {"name": "buyer", "type": "record", "columns": [LAND]}])
        self.fails(1, r"(?s)member amout, but its description has amount.*write amount", "sql", "INSERT INTO out SELECT amout FROM orders")
        self.fails(1, "also test it with IS NULL", "sql", "INSERT INTO out SELECT amout FROM orders")
        self.insert("INSERT INTO absent SELECT amout FROM orders WHERE amout IS NULL")
        self.await_description("absent")
        self.fails(1, "description has buyer.land", "sql", "INSERT INTO out SELECT buyer.lnad FROM orders")
        # Older records have a name that the description lacks, and lack one that it has.
        self.put_rows("orders", {"id": 1, "amounts": 5})
        self.insert("INSERT INTO former SELECT amounts FROM orders")
        self.insert("INSERT INTO out SELECT amount FROM orders")
        self.await_rows("former", {"amounts": 5})
        self.await_rows("out", {"amount": None})


class ThreeNodes(Results):
    @long_test
    def test_a_query_goes_on_while_each_node_is_lost_in_turn(self):
        self.node.end()
        self.nodes.remove(self.node)
        self.start_three_nodes()
        self.described("orders", [ID, AMOUNT], [{"id": 0, "amount": "1.00"}])
        worker = self.spawn([BINARY, "sql", "INSERT INTO out SELECT sum(amount) AS total FROM orders"])
        self.await_rows("out", {"total": 1})
        for number, node in enumerate(self.nodes, 1):
            suspend(node.process)
            self.env["PESSOA_BOOTSTRAP"] = ",".join(other.rpc for other in self.nodes if other is not node)
            self.publish("orders", [ID, AMOUNT, renamed(LAND, f"land{number}")])
            self.put_rows("orders", {"id": number, "amount": "1.00"})
            self.await_rows("out", {"total": 1 + number})
            node.process.send_signal(signal.SIGCONT)
            self.ok("cluster", "health", "-e")
        self.assertEqual([row["total"] for _, row in self.written("out")], [1, 2, 3, 4])
        self.end([worker])


if __name__ == "__main__":
    unittest.main()
