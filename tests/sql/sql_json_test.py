"""JSON that a statement builds, lists, md5, and intervals of months."""
import itertools
import json
import unittest
from pathlib import Path

from captured_world import CapturedWorld
from connect_world import ConnectWorld
from table_world import TableWorld

DOCUMENTS = ['{"b": 1, "aa": {"y": [1.50], "x": null}, "c": "b"}', '{"b": {"z": 2}, "": "é\\n"}', '["b", 1, ["b"], "c", null]', "[]", "{}",
             '"b"', "7", "true", None]
SPELLINGS = ["[1]", "[1.0]", '["1"]', "[9]", "[10]", "[1, null]", '{"a": 1, "b": [2]}', '{"b": [2.0], "a": 1}', '{"aa": true}', None]
NUMBER_LISTS = ["{1,2}", "{1.0,2.00}", "{{1,2}}", "{NaN,NULL}", "{}", None]
TIMES = ["2024-01-31 10:00Z", "2024-02-29 23:30Z", "2026-02-28 01:30Z", "1969-12-31 12:00Z", None]
SPANS = ["1 month", "-1 year -2 mons +3 days -04:05:06", "13 months -1 day", "30 days", "100 years 0.5 seconds", "0", None]


class AgainstPostgres(CapturedWorld):
    def test_expressions(self):
        self.create("docs", "a jsonb, b jsonb", itertools.product(DOCUMENTS, repeat=2))
        self.create("cells",
                    "n int, d numeric, t text, ok bool, at timestamp, day date, span interval, bytes bytea, list int[], words text[]",
                    [(1, "1.50", "b", True, "2026-01-05 10:00:00.5", "2026-01-05", "1 mon", r"\x00ff", "{1,2}", '{b,"c d"}'),
                     (2, "-7", '{"k": 1e2, "a": 1, "a": [2]}', False, "2026-01-05", "0987-06-05", "0", "", "{{3,NULL},{4,5}}", "{NULL}"),
                     (3, "0", "é\"", True, None, None, None, None, "{}", r'{"NULL","é\""}'), (None,) * 8 + ("[0:0]={7}", None)])
        self.create("times", "at timestamptz, day date, span interval",
                    [(at, at, span) for at, span in itertools.product(TIMES, SPANS)])
        self.create("arrays", "oks bool[], prices numeric(5, 2)[], times timestamptz(3)[], docs jsonb[]",
                    [("{t,f}", "{1.1,NaN}", '{"2026-01-05 10:00Z"}', r'{"{\"a\": \"}\"}","[1]"}'),
                     ("{f,NULL}", "{2,3}", "{infinity}", "{}")])
        self.create("pairs", "a jsonb, b jsonb, ns numeric[], ms numeric[]",
                    [(*documents, *lists) for documents, lists in zip(itertools.product(SPELLINGS, repeat=2),
                                                                      itertools.cycle(itertools.product(NUMBER_LISTS, repeat=2)))])
        self.create("mixed", "c char(4), t text, v varchar(9), day date, at timestamp, tz timestamptz, b bytea",
                    itertools.product(["ab", None], ["ab ", None], ["ab"], ["2026-03-29", "infinity", None], ["2026-03-29", None],
                                      ["2026-03-28 23:00Z"], [r"\x00ff"]))
        self.follow()
        with self.subTest("values"):
            self.compare("pairs", ["a = b", "a < b", "a >= b", "a = '[1.00]'", "greatest(a, b) = a", "ns = ms", "ns = '{1,2.0}'",
                                   "coalesce(ns, ARRAY[1.0, 2]) IS DISTINCT FROM ms"])
            self.compare("mixed", ["coalesce(c, t, v) = 'ab'", "length(coalesce(t, c))", "CASE WHEN id > 5 THEN c ELSE t END",
                                   "ARRAY[v, c]", "coalesce(day, at)", "least(day, at, tz)", "coalesce(at, day, tz) = tz",
                                   "b || b || 'a'"], "Europe/Berlin")
        with self.subTest("operators"):
            self.compare("docs", ["a::jsonb || b", """a::jsonb || '{"b": 0}'""", """'["x"]'::jsonb || a""", """a::jsonb || '"x"'""",
                                  "a - 'b'", "a - ARRAY['b', 'c']", "a - '{aa,c}'::text[]", "a::jsonb - 0", "a::jsonb - -2", "a::jsonb - 9",
                                  "a::jsonb = b", "coalesce(a::jsonb, '[]')", "jsonb_build_object('k', a, 'b', 1, 'k', b)->'k'",
                                  """jsonb_build_object('b', a->'b', 'a', 1) = '{"a": 1, "b": 1}'""", "json_build_array(a, b) IS NULL"])
        with self.subTest("functions"):
            self.compare("cells", ["json_build_object('n', n, 'd', d, 't', t, 'ok', ok, 'at', at, 'day', day, 'span', span, 'b', bytes)",
                                   "json_build_object(t, n + 1, n, d * 2, ok, json_build_array())", "json_build_object()", "to_json(d)",
                                   "jsonb_build_array(1.0, '1', NULL, n > 1, day + 1, span * 2, ARRAY[n, 2])", "to_jsonb(t)", "t::jsonb",
                                   "t::json->'a'", "md5(t)", "md5(bytes)", "md5(n::text || '')", "substring(t from 1 for 2)"])
        with self.subTest("lists"):
            self.compare("cells", ["n = ANY(list)", "n <> ALL(list)", "4 < ANY(list)", "n <= ALL(list)", "t = ANY(words)",
                                   "'c d' = ANY(words)",
                                   "'NULL' <> ALL(words)", "n = ANY(ARRAY[1, NULL])", "n <> ALL('{1, 3}')", "n = ANY('{}')",
                                   "d = ANY('{1.5,-7}'::numeric[])", "n > ALL(ARRAY[0, 1])", "day < ANY('{2000-01-01}')",
                                   "n = ANY('{{1},{3}}')", "'{1,NULL}'::int[]"])
        with self.subTest("arrays"):
            self.compare("cells", ["list[1]", "list[0]", "list[3]", "list[2][1] / 3", "list[1][2]", "words[2]", "words[1] = 'b'",
                                   "to_json(list)", "json_build_object('w', words)", "words = ARRAY['b', 'c d']"])
            self.compare("arrays", ["oks[2]", "prices[1] + prices[2]", "to_json(prices)", "times[1] + interval '1 day'", "docs[1]",
                                    "docs[2]", "docs[1][1]", "docs[1]->>'a'", "true = ANY(oks)", "1.1 = ANY(prices)", "to_json(docs)",
                                    "oks || oks"])
        for zone in "UTC", "Europe/Berlin":
            with self.subTest("months", zone=zone):
                self.compare("times", ["at + span", "at - span", "to_char(day + span, 'YYYY-MM-DD HH24:MI:SS')", "at + interval '1' year",
                                       "extract(year from day - interval '3' month)"], zone)
        with self.subTest("intervals"):
            self.compare("times", ["(span + interval '1.5 years 1.5 mons')::text", "(-span)::text", "(span * 1.5)::text",
                                   "(span / 7)::text", "span = interval '1 mon'", "span + span > '1 year'",
                                   *(f"extract({unit} from span)" for unit in ("year", "month", "day", "hour", "minute", "second",
                                                                               "epoch"))])


class Fields(TableWorld, ConnectWorld):
    def test_text_is_joined_as_text(self):
        self.stream("t", [{"name": "int", "doc": {"a": 1}, "more": {"b": 2}, "n": 5}])
        self.assertEqual(self.column("SELECT 'x' || doc, name || doc, doc::text || more, name || '[]', n || n, n - 1, doc || '{\"c\": 3}', "
                                     "lower(name) || to_json(doc) FROM t"),
                         ['x{"a":1}', 'int{"a":1}', '{"a":1}{"b":2}', "int[]", "55", 4, {"a": 1, "c": 3}, 'int{"a":1}'])
        self.fails(1, r"write a::jsonb \|\| b to merge them", "sql", "SELECT doc || more FROM t")

    def test_mistakes_are_refused(self):
        self.stream("t", [{"n": 5}])
        for rest, pattern in (("json_build_object('a')", "a value for each name"), ("n = ANY('a,b')", "no array"), ("1::json", "to_json"),
                              ("n LIKE ANY('{a}')", "ANY and ALL follow"), ("'{'::jsonb", "is not JSON"),
                              ("n::int[]", "leave the cast out")):
            self.fails(2, pattern, "sql", f"SELECT {rest} FROM t")
        self.fails(2, "date_trunc", "sql", "SELECT count(*) FROM t GROUP BY tumble(_time, '1 month 1 day')")
        self.fails(1, "5 is not a list", "sql", "SELECT 1 = ANY(n) FROM t")

    def test_continuous_queries_and_connectors_have_them(self):
        rows = [{"tags": ["a", "b"], "span": "1 mon"}, {"tags": ["b"], "span": "1 year 1 day"}, {"tags": [], "span": "1 mon"}]
        self.table("t", [(str(number), row) for number, row in enumerate(rows)])
        for target, source in ("of_table", "t"), ("of_stream", "changes(t)"):
            self.insert(f"INSERT INTO {target} SELECT json_build_object('sum', sum(span::interval), 'max', max(span::interval)) AS doc "
                        f"FROM {source} WHERE 'b' = ANY(tags)")
            self.until(lambda topic=target: self.written(topic)[-1:]
                       == [("{}", {"doc": {"sum": "1 year 1 mon 1 day", "max": "1 year 1 day"}})], "it has the total")
        self.put("t", [("1", None)])
        self.until(lambda: self.written("of_table")[-1][1] == {"doc": {"sum": "1 mon", "max": "1 mon"}}, "the row is taken back")
        self.catch_up({"sink.out": {"type": "file", "topics": ["t"], "directory": self.path("out"),
                                    "select": """SELECT tags - 'a' || '["c"]' AS tags FROM changes(t) WHERE 'a' = ANY(tags)"""}})
        self.assertEqual([json.loads(each.read_text())["value"] for each in Path(self.path("out")).rglob("*.jsonl")],
                         ['{"tags":["b","c"]}'])

    def test_a_join_of_streams_can_span_a_month(self):
        self.stream("a", [{"id": 1, "at": "2026-01-01T00:00:00Z"}, {"id": 2, "at": "2026-02-01T00:00:00Z"}])
        self.stream("b", [{"id": 1, "at": "2026-02-01T00:00:00Z"}, {"id": 2, "at": "2026-03-02T00:00:00Z"}])
        self.assertEqual(self.column("SELECT a.id FROM a JOIN b ON a.id = b.id AND b.at BETWEEN a.at AND a.at + interval '1 month'"), [1])


if __name__ == "__main__":
    unittest.main(verbosity=2)
