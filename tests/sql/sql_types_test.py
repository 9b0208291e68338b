"""Queries compute by the description of a topic. Each topic NAME has a twin plain_NAME with the same records and no description."""
import json
import re
import unittest
from pathlib import Path

from table_world import TableWorld
from tier import long_test
from world import PATIENCE


def enum(*labels):
    return {"type": "enum", "labels": list(labels)}


PRIORITY = enum("low", "medium", "high")
INTEGER = {"type": "integer", "bits": 32}
PADDED = {"type": "text", "length": 4, "padded": True}


class Types(TableWorld):
    def describe(self, topic, **columns):
        """A column is its type's name, or its JSON without the name."""
        file = Path(self.path("columns.json"))
        file.write_text(json.dumps({"columns": [{"name": name, **({"type": each} if isinstance(each, str) else each)}
                                                for name, each in columns.items()]}))
        self.ok("topic", "columns", topic, "--set", file)

    def twins(self, topic, rows, **columns):
        """A row has the values of the columns, in their order."""
        for name in topic, "plain_" + topic:
            self.stream(name, [dict(zip(columns, row)) for row in rows])
        self.describe(topic, **columns)

    def answer(self, statement):
        """All cells, and what it has said."""
        ended = self.ok("sql", "--output", "csv", "--exact-cells", statement)
        return " ".join(ended.out.decode().splitlines()[1:]), ended.err.decode()

    def gives(self, statement, expected):
        """Without a warning."""
        cells, said = self.answer(statement)
        self.assertEqual(cells, expected, statement)
        self.assertNotIn("warning", said, statement)

    def await_rows(self, topic, *rows):
        def difference():
            self.check_running()
            found = [row for row in dict(self.written(topic)).values() if row is not None]
            return sorted(found, key=str) != sorted(rows, key=str) and f"{topic} has {found}"

        self.wait(difference)

    def await_failure(self, worker, status=1):
        worker.is_ended = True
        self.assertEqual(worker.process.wait(PATIENCE), status, worker.log())
        return worker.log()

    def start_over(self, said):
        commands = re.findall(r"pessoa ([^;\n]* --yes)", said)[-2:]
        self.assertEqual(len(commands), 2, said)
        for command in commands:
            self.ok(*command.split())


class Continuous(Types):
    def priorities(self, *labels, **rows):
        self.table("t", [(key, {"p": p}) for key, p in rows.items()])
        if labels:
            self.describe("t", p=enum(*labels))

    def test_enums_over_a_stream_and_a_table(self):
        self.priorities("low", "medium", "high", a="high", b="low", c="medium")
        extremes = "SELECT min(p) AS least, max(p) AS most, count(*) FILTER (WHERE p >= 'medium') AS n FROM "
        self.insert(f"INSERT INTO present {extremes} t")
        self.insert(f"INSERT INTO ever {extremes} changes(t)")
        for topic in "present", "ever":
            self.await_rows(topic, {"least": "low", "most": "high", "n": 2})
        self.put("t", [("a", "{\"p\":\"medium\"}"), ("b", None)])
        self.await_rows("present", {"least": "medium", "most": "medium", "n": 2})
        self.await_rows("ever", {"least": "low", "most": "high", "n": 3})

    def test_a_former_name_that_older_records_have_is_not_read_silently(self):
        self.table("t", [("a", {"amount": 1}), ("a", {"total": 1})])
        self.describe("t", total=INTEGER)
        for source in "t", "changes(t)":
            self.fails(1, "amount is no column of topic t", "sql", f"INSERT INTO out SELECT sum(amount) AS n FROM {source}")

    def test_keys_go_by_type_in_groups_and_joins_also_after_a_restart(self):
        def sales(*rows):
            self.produce("sales", [{"code": code, "price": price, "pad": pad} for code, price, pad in rows])

        self.stream("sales")
        self.describe("sales", code="text", price="decimal", pad=PADDED)
        self.table("names", [(code, {"code": code}) for code in ("1.1", "1.10")])
        self.describe("names", code="text")
        statement = ("INSERT INTO out SELECT n.code, price, pad, count(*) AS n FROM sales s JOIN names n ON n.code = s.code "
                     "GROUP BY 1, 2, 3")
        sales(("1.1", "5.00", "AB  "), ("1.10", "5.00", "AB  "), ("01.1", "5", "AB"))
        worker = self.insert(statement)
        self.await_written("out", 2)
        self.end([worker])
        sales(("1.1", "5", "AB"))
        self.insert(statement)
        self.await_rows("out", *({"code": code, "price": "5.00", "pad": "AB  ", "n": n} for code, n in (("1.1", 2), ("1.10", 1))))

    def test_a_join_of_streams_goes_by_type(self):
        at = "2026-01-05T10:00:00Z"
        for topic, rows in ("a", [("1.1", "AB  "), ("2", "X")]), ("b", [("1.10", "AB"), ("1.1", "AB"), ("2", "X   ")]):
            self.twins(topic, [(*row, at) for row in rows], code="text", pad=PADDED, at="timestamp")
        select = "SELECT b.code FROM a JOIN b ON a.code = b.code AND a.pad = b.pad AND b.at BETWEEN a.at AND a.at + interval '1 minute'"
        self.gives(select, "1.1 2")
        self.insert("INSERT INTO out " + select, "--grace", "1s")
        self.await_groups({"sql-out": 1})
        self.assertEqual(sorted(row["code"] for _, row in self.await_written("out", 2)), ["1.1", "2"])

    def test_a_misfit_is_a_bad_record(self):
        self.twins("t", [(5,), ("5.5",), (8,)], qty=INTEGER)
        statement = "INSERT INTO out SELECT qty / 2 AS half FROM t"
        self.fails(1, "offset 1: qty is '5.5', which does not fit its described type integer", "sql", statement)
        self.insert(statement, "--on-bad-record", "dead-letter")
        self.assertEqual([row["half"] for _, row in self.await_written("out", 2)], [2, 4])
        self.assertEqual(self.await_written("sql-out.dead", 1), [(None, {"qty": "5.5"})])

    def test_an_added_label_fits_the_state_and_another_order_does_not(self):
        self.priorities("low", "high", a="high", b="low")
        statement = "INSERT INTO out SELECT max(p) AS most, count(*) AS n FROM changes(t)"
        worker = self.insert(statement)
        self.await_rows("out", {"most": "high", "n": 2})
        self.describe("t", p=PRIORITY)
        self.put("t", [("c", {"p": "medium"})])
        self.await_rows("out", {"most": "high", "n": 3})
        self.assertNotIn("start over", worker.log())

        self.describe("t", p=enum("high", "medium", "low"))
        self.assertRegex(self.await_failure(worker), r"(?s)max\(p\) was stored under labels.*restore the former description")
        self.describe("t", p=PRIORITY)
        self.put("t", [("d", {"p": "low"})])
        worker = self.insert(statement)
        self.await_rows("out", {"most": "high", "n": 4})
        self.end([worker])
        self.describe("t", p=enum("high", "medium", "low"))
        self.start_over(self.fails(2, "no longer fits the stored state", "sql", statement).err.decode())
        self.insert(statement)
        self.await_rows("out", {"most": "low", "n": 4})

    def test_a_table_is_read_again_under_another_order(self):
        self.priorities("low", "medium", "high", a="high", b="low", c="medium")
        self.insert("INSERT INTO most SELECT max(p) AS most FROM t")
        self.insert("INSERT INTO urgent SELECT p FROM t WHERE p > 'medium'")
        self.await_rows("most", {"most": "high"})
        self.await_rows("urgent", {"p": "high"})
        self.describe("t", p=enum("high", "medium", "low"))
        self.await_rows("most", {"most": "low"})
        self.await_rows("urgent", {"p": "low"})
        self.put("t", [("b", None), ("a", None)])
        self.await_rows("most", {"most": "medium"})

    def test_a_key_of_another_type_fits_a_view_and_not_the_state_of_a_stream(self):
        self.table("t", [("a", {"code": "5"}), ("b", {"code": "5.0"})])
        self.describe("t", code="text")
        statement = "INSERT INTO out SELECT count(*) AS n FROM changes(t) GROUP BY code"
        worker = self.insert(statement)
        self.insert("INSERT INTO present SELECT count(*) AS n FROM t GROUP BY code")
        for topic in "out", "present":
            self.await_rows(topic, {"n": 1}, {"n": 1})
        self.describe("t", code="decimal")
        said = self.await_failure(worker)
        self.await_rows("present", {"n": 2})
        self.assertIn("the key code was stored for described text, and now has described numbers", said)
        self.start_over(said)
        self.insert(statement)
        self.await_rows("out", {"n": 2})

    @long_test
    def test_a_changed_type_in_the_filter_of_a_stream_stops_it_until_that_is_accepted(self):
        self.priorities("low", "medium", "high", a="high", b="high", c="low")
        statement = "INSERT INTO out SELECT count(*) AS n FROM changes(t) WHERE p > 'medium'"
        worker = self.insert(statement)
        self.await_rows("out", {"n": 2})
        self.describe("t", p=enum("high", "medium", "low"))
        said = self.await_failure(worker)
        self.assertRegex(said, "(?s)the type or the default of p in t has changed.*--accept-changed-types")
        self.fails(2, "--accept-changed-types", "sql", statement + " AND _key <> 'z'")
        for count, flags in (3, ["--accept-changed-types"]), (4, []):
            worker = self.insert(statement, *flags)
            self.put("t", [("d", {"p": "low" if count == 3 else "medium"}), ("d", {"p": "medium" if count == 3 else "low"})])
            self.await_rows("out", {"n": count})
            self.end([worker])
        self.start_over(said)
        self.ok("topic", "delete", "t", "--yes")
        self.priorities("high", "medium", "low", c="low", d="low")
        self.insert(statement)
        self.await_rows("out", {"n": 2})

    def test_a_query_that_began_before_the_description(self):
        self.priorities(a="high", b="medium")
        statement = "INSERT INTO out SELECT max(p) AS most, count(*) AS n FROM changes(t)"
        stored = self.insert(statement)
        reread = self.insert("INSERT INTO present SELECT max(p) AS most FROM t")
        self.await_rows("out", {"most": "medium", "n": 2})
        self.await_rows("present", {"most": "medium"})
        self.describe("t", p=PRIORITY)
        self.assertIn("no longer fits the stored state", self.await_failure(stored))
        self.await_rows("present", {"most": "high"})
        self.assertNotIn("warning", reread.log())

        self.put("t", [("c", {"p": "high"})])
        self.start_over(stored.log())
        self.insert(statement)
        self.await_rows("out", {"most": "high", "n": 3})

    def test_a_query_without_results_takes_a_late_description(self):
        self.priorities()
        worker = self.insert("INSERT INTO out SELECT max(p) AS most, count(*) AS n FROM changes(t)")
        self.await_groups({"sql-out": 1})
        self.describe("t", p=PRIORITY)
        self.put("t", [("a", {"p": "high"}), ("b", {"p": "medium"})])
        self.await_rows("out", {"most": "high", "n": 2})
        self.assertNotRegex(worker.log(), "start over|another statement")

    def test_an_aggregate_of_release_05_goes_on_unless_it_needs_the_description(self):
        self.priorities(a="high", b="medium")
        statement = "INSERT INTO out SELECT max(p) AS most, count(*) AS n FROM changes(t)"
        worker = self.insert(statement)
        self.await_rows("out", {"most": "medium", "n": 2})
        self.end([worker])
        self.pretend_release("sql-out", "0.5")
        self.describe("t", p={"type": "text"})
        self.put("t", [("c", {"p": "high"})])
        worker = self.insert(statement)
        self.await_rows("out", {"most": "medium", "n": 3})
        self.end([worker])
        self.describe("t", p=PRIORITY)
        self.put("t", [("c", {"p": "high"})])
        self.start_over(self.await_failure(self.insert(statement), 2))
        self.insert(statement)
        self.await_rows("out", {"most": "high", "n": 4})


if __name__ == "__main__":
    unittest.main()
