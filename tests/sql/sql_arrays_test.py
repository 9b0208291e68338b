"""PostgreSQL's arrays arrive as lists, and a topic that began with their text keeps it."""
import json
import unittest

from captured_world import CapturedWorld

COLUMNS = "tags text[], ns int[], fs float8[], oks bool[], prices numeric(5, 2)[], raw bytea[], own ratios, docs jsonb[]"
ROWS = [(r'{vip,"new york","NULL",NULL,"a\"\\,{",""}', "{{1,2},{3,NULL}}", "{1e30,NaN}", "{t,f}", "{1.5}", r'{"\\x00"}', "{0.5}",
         '{"null"}'),
        ("{vip}", "[0:1]={5,6}", "{}", "{t}", "{}", None, None, None)]
LISTS = [{"tags": ["vip", "new york", "NULL", None, 'a"\\,{', ""], "ns": [[1, 2], [3, None]], "fs": [1e30, "NaN"], "oks": [True, False],
          "prices": ["1.50"], "raw": ["\\x00"], "own": [0.5], "docs": '{"null"}'},
         {"tags": ["vip"], "ns": "[0:1]={5,6}", "fs": [], "oks": [True], "prices": [], "raw": None, "own": None, "docs": None}]
EXPRESSIONS = ["tags[1]", "tags[0]", "ns[0]", "ns[2][1]", "prices[1] * 2", "'new york' = ANY(tags)", "tags = '{vip}'", "to_json(tags)"]


class Arrays(CapturedWorld):
    def setUp(self):
        super().setUp()
        self.sql("CREATE DOMAIN ratios AS real[]")
        self.create("t", COLUMNS, ROWS)
        self.follow()

    def rows(self):
        latest = {json.loads(each["key"])["id"]: json.loads(each["value"]) for each in self.records("t")}
        return [{name: cell for name, cell in latest[number].items() if name != "id"} for number in sorted(latest)]

    def check_copy(self):
        self.catch_up({"sink.copy": self.database(topics=["t"], table="copy", create=True)})
        self.assertEqual(self.sql("TABLE copy ORDER BY id"), self.sql("TABLE t ORDER BY id"))

    def test_they_are_lists_in_a_snapshot_and_in_the_log(self):
        self.sql("INSERT INTO t SELECT id + 2, tags, ns, fs, oks, prices, raw, own, docs FROM t")
        self.follow()
        self.assertEqual(self.rows(), LISTS * 2)
        self.assertRegex(self.ok("topic", "columns", "t").out.decode(), r"prices +list of decimal\(5,2\)")
        self.assertEqual(self.ok("sql", "SELECT ns FROM t").err.count(b"warning"), 0)
        self.compare("t", [*EXPRESSIONS, "oks = '{true}'", "tags || '{x}'", "coalesce(own, '{2}')"])
        self.check_copy()

    def test_a_topic_that_began_with_text_keeps_it_until_it_is_filled_again(self):
        self.check_copy()
        key = "position/table/t"
        state = json.loads({each["key"]: each["value"] for each in self.records("connect.db")}[key])
        del state["has_lists"]
        self.put_records("connect.db", (key, json.dumps(state)))
        self.sql("UPDATE t SET id = id")
        self.follow()
        self.assertEqual([row["oks"] for row in self.rows()], ["{t,f}", "{t}"])
        self.assertRegex(self.ok("topic", "columns", "t").out.decode(), r"tags +other \(text\[\]\)")
        self.compare("t", EXPRESSIONS)
        self.check_copy()
        self.ok("topic", "delete", "t", "--yes")
        self.follow()
        self.assertEqual(self.rows(), LISTS)


if __name__ == "__main__":
    unittest.main(verbosity=2)
