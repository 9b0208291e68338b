"""Queries of earlier releases go on: those over tables as views, and those over streams with today's keys for their groups."""
import json
import re
import shlex
import unittest
from pathlib import Path

from earlier_state import EarlierWorld, cell, compact, entry, integer, record, row, short_sized, sortable

TEN = 1767607200_000  # 2026-01-05T10:00:00Z
MINUTE = 60_000
REPARTITION = "sql-out.groups.repartition"
VIEW_TOPICS = {"sql-out.topology", "sql-out._reports.changelog", "sql-out.view.changelog"}
BINARY_KEY = b"\xff\x01"
SUMS = "INSERT INTO out SELECT g, sum(n) AS n FROM t GROUP BY g"
COPY = "INSERT INTO out SELECT n FROM t"


def encoded(value):
    return value if value is None or isinstance(value, bytes) else compact(value).encode()


class Tables(EarlierWorld):
    """A view reads only the keys of the stored rows and groups, so these have no values here."""

    def setUp(self):
        super().setUp()
        self.table("t", partitions=2)
        self.table("out", partitions=2)

    def write(self, topic, rows):
        self.put(topic, [record(encoded(key), encoded(value)) for key, value in rows])

    def fill(self):
        self.write("t", [(key, {"g": g, "n": n, "at": TEN + n * MINUTE // 2})
                         for key, g, n in ((b"1", "a", 1), (b"2", "b", 2), (BINARY_KEY, "a", 3))])

    def leave_rows(self, statement, results, **others):
        self.commit_ends("t")
        self.write("out", results)
        self.create_state("rows.changelog", [record(b"r" + key, entry(b"")) for key, _ in results], 2)
        self.record_topology(statement, [(["t"], "out")], {}, **others)

    def leave_groups(self, statement, groups, **others):
        """Each has its stored key, and its result's key and value."""
        self.commit_ends("t")
        self.write("out", [result for _, *result in groups])
        entries = [each for stored, key, _ in groups
                   for each in (record(b"v" + stored, entry(b"")), record(b"k" + stored, entry(encoded(key))))]
        self.record_topology(statement, [(["t"], REPARTITION), ([REPARTITION], "out")], {
            "rows": ("rows of a table; codec version 1; grouped by groups for totals", self.create_state("rows.changelog", (), 2)),
            "groups": ("groups of the table rows", self.create_state("groups.repartition", (), 2)),
            "totals": ("aggregate of the groups groups; codec version 1; from table t", self.create_state("totals.changelog", entries, 2))
        }, partitions=2, **others)
        self.commit_ends(REPARTITION)

    def leave_sums(self):
        self.fill()
        self.leave_groups(SUMS, [(cell(g), {"g": g}, {"g": g, "n": n}) for g, n in (("a", 4), ("b", 2))])

    def leave_copy(self, **others):
        self.fill()
        self.leave_rows(COPY, [(b"1", {"n": 1}), (b"2", {"n": 2}), (BINARY_KEY, {"n": 3})], **others)

    def check_view(self, worker, before, differences):
        """It has added just these records to the output, and has replaced the state."""
        def added():
            return [each for place, each in self.history("out").items() if place not in before]

        self.await_log(worker, "the query goes on as a view")
        self.await_log(worker, "this worker has 1 task")
        self.until(lambda: len(added()) >= len(differences), "the differences are written")
        self.await_groups({"sql-out": 1})
        self.end([worker])
        self.assertCountEqual(added(), [(encoded(key), encoded(value)) for key, value in differences])
        self.assertEqual({name for name in self.topic_names() if name.startswith("sql-out.")}, VIEW_TOPICS)
        self.fails(1, "belongs to query sql-out", "produce", "out", "-k", "x", stdin=b"{}\n")

    def adopt(self, statement, differences, *flags):
        before = self.history("out")
        self.check_view(self.insert(statement, *flags), before, differences)

    def refuse(self, status, pattern, statement):
        """Returns the error."""
        before = self.snapshot()
        refused = self.fails(status, pattern, "sql", statement)
        self.assertEqual(self.snapshot(), before)
        return refused.err.decode()

    def test_a_copy(self):
        self.leave_copy()
        self.write("t", [(b"1", None), (b"2", {"n": 5}), (b"4", {"n": 4})])
        self.adopt(COPY, [(b"1", None), (b"2", {"n": 5}), (b"4", {"n": 4})])

    def test_a_copy_of_release_0_5_has_stored_no_rows(self):
        self.leave_copy(release="0.5")
        self.ok("topic", "delete", "sql-out.rows.changelog", "--yes")
        self.adopt(COPY + " WHERE n < 3", [(BINARY_KEY, None)])

    def test_a_row_whose_tombstone_compaction_has_removed(self):
        self.leave_copy()
        self.write("out", [(b"gone", {"n": 9})])
        self.put("sql-out.rows.changelog", [record(b"rgone", entry(b""))])
        self.adopt(COPY, [(b"gone", None)])

    def test_a_join(self):
        statement = "INSERT INTO out SELECT t.n, c.land FROM t JOIN c ON c.g = t.g"
        self.fill()
        self.table("c", [("a", {"g": "a", "land": "PT"}), ("b", {"g": "b", "land": "NO"})])
        self.leave_rows(statement, [(key, {"n": n, "land": land})
                                    for key, n, land in ((b"1", 1, "PT"), (b"2", 2, "SE"), (BINARY_KEY, 3, "PT"))])
        self.adopt(statement, [(b"2", {"n": 2, "land": "NO"})])

    def test_an_aggregate(self):
        self.leave_sums()
        self.write("t", [(b"2", {"g": "c", "n": 5})])
        self.adopt(SUMS, [({"g": "b"}, None), ({"g": "c"}, {"g": "c", "n": 5})])

    def test_an_aggregate_without_group_by(self):
        statement = "INSERT INTO out SELECT sum(n) AS n FROM t"
        self.fill()
        self.leave_groups(statement, [(b"", {}, {"n": 6})])
        self.adopt(statement, [])

    def test_an_aggregate_with_windows(self):
        statement = "INSERT INTO out SELECT window_start AS minute, sum(n) AS n FROM t GROUP BY tumble(at, '1 minute')"
        keys = [{"minute": f"2026-01-05T10:0{i}:00Z"} for i in range(2)]
        self.fill()
        self.leave_groups(statement, [(b"\x80" + sortable(TEN + i * MINUTE)[1:], keys[i], keys[i] | {"n": n})
                                      for i, n in enumerate((1, 5))])
        self.write("t", [(BINARY_KEY, None)])
        self.adopt(statement, [(keys[1], keys[1] | {"n": 2})])

    def add_key_schema(self, topic, name, kind):
        """It gets the id 1."""
        Path(self.path("key.avsc")).write_text(json.dumps({"type": "record", "name": "Key", "fields": [{"name": name, "type": kind}]}))
        self.ok("schema", "add", f"{topic}-key", self.path("key.avsc"), env={"PESSOA_FIRST_SCHEMA_ID": "1"})

    def test_a_copy_that_decodes_its_keys(self):
        first, second = (b"\0\0\0\0\1" + integer(number) for number in (1, 200))
        self.add_key_schema("t", "id", "int")
        self.write("t", [(first, {"n": 1}), (second, {"n": 2})])
        self.leave_rows(COPY, [(first, {"n": 1}), (second, {"n": 2})], flags={"decode": "keys"})
        self.write("t", [(first, {"n": 7})])
        self.adopt(COPY, [(first, {"n": 7})], "--decode=keys")

    def test_an_aggregate_that_encodes_its_keys(self):
        self.add_key_schema("out", "g", "string")
        self.fill()
        self.leave_groups(SUMS, [(cell(g), b"\0\0\0\0\1\2" + g.encode(), {"g": g, "n": n}) for g, n in (("a", 4), ("b", 2))],
                          flags={"encode_keys": ""})
        self.write("t", [(b"2", None)])
        self.adopt(SUMS, [(b"\0\0\0\0\1\2b", None)], "--encode-keys")

    def test_it_waits_for_the_workers_of_its_statement_and_refuses_those_of_another(self):
        self.leave_sums()
        old = self.join_group(REPARTITION)
        self.refuse(1, "running workers of sql-out have another statement", SUMS + " HAVING sum(n) > 2")
        self.write("t", [(b"2", {"g": "b", "n": 5})])
        before = self.snapshot()
        worker = self.insert(SUMS)
        self.await_log(worker, "it becomes a view when you have stopped them")
        self.assertEqual(self.snapshot(), before)
        self.write("out", [({"g": "b"}, {"g": "b", "n": 5})])  # as the old worker does
        before = self.history("out")
        self.write("t", [(b"1", None)])
        old.is_ended = True
        old.stop()
        self.check_view(worker, before, [({"g": "a"}, {"g": "a", "n": 3})])

    def check_rows_of_another_writer(self, statement):
        self.write("out", [(b"removed", {"n": 8}), (b"removed", None), (b"other", {"n": 9})])
        error = self.refuse(1, "(?s)out has records that query sql-out has not written.*UNION ALL", statement)
        self.ok(*shlex.split(re.search("run: pessoa (.*)", error)[1]))
        self.adopt(statement, [(b"other", None)])

    def test_a_copy_refuses_rows_of_another_writer_until_it_is_given_the_output(self):
        self.leave_copy()
        self.check_rows_of_another_writer(COPY)

    def test_so_does_an_aggregate(self):
        self.leave_sums()
        self.check_rows_of_another_writer(SUMS)

    def test_a_division_of_described_integers_stops_with_the_edit_that_keeps_its_results(self):
        statement = "INSERT INTO out SELECT n / 2 AS n FROM t"
        self.write("t", [(b"1", {"n": 3})])
        self.ok("topic", "columns", "t", "--set", "-", stdin=b'{"columns": [{"name": "n", "type": "integer", "bits": 32}]}')
        self.leave_rows(statement, [(b"1", b'{"n":1.5000000000000000}')], readColumns=["t n"],
                        types=compact({"topics": ["t"], "stored": {}, "columns": {"n in t": [""]}}))
        error = self.refuse(2, "a division of integer columns now drops its fraction", statement)
        self.adopt(re.search("to keep the former results, write: (.*)", error)[1], [])


def stored_sum(key, total, is_visible):
    return integer(is_visible) + row(key) + integer(1) + cell(total)


class Streams(EarlierWorld):
    """`SELECT k, sum(n)` in three partitions. A group is its key, its sum and the second after 10:00 of its one record."""
    PARTITIONS = 3
    # How each groups by time, and what its definition says of that.
    KINDS = {"running": ("", "aggregate"), "tumble": (", tumble(at, '1 minute')", "tumbling window, size 60000 ms, grace 0 ms"),
             "session": (", session(at, '1 minute')", "session, gap 60000 ms, grace 0 ms")}
    AB, BA = {"a": 1, "b": 2}, {"b": 2, "a": 1}
    # The first is the normal spelling.
    TIMES = "2026-01-05T10:00:00Z", "2026-01-05T11:00:00+01:00", "2026-01-05 10:00:00"

    def setUp(self):
        super().setUp()
        self.stream("s", partitions=self.PARTITIONS)

    def leave(self, kind, groups, pending=(), release="0.6", rest="", where=""):
        """The records of `pending` wait in the repartition."""
        def send(some):
            self.put(REPARTITION, [record(cell(key), row(key, n), timestamp=TEN + 1000 * second) for key, n, second in some])

        window, definition = self.KINDS[kind]
        self.statement = f"INSERT INTO out SELECT k, sum(n) AS n FROM s {where} GROUP BY k{window} {rest}"
        self.flags = ("--grace", "0s") if window else ()
        self.ok("topic", "create", "out", "-p", str(self.PARTITIONS), *([] if window else ["-c", "cleanup.policy=compact"]))
        topics = self.create_state("groups.repartition", (), self.PARTITIONS)
        if window:
            topics |= self.create_state("groups.changelog", (), self.PARTITIONS)
        send(groups)
        partitions = {key: partition for (partition, _), (key, _) in self.history(REPARTITION).items()}
        self.commit_ends(REPARTITION)
        send(pending)
        entries = []
        for key, n, second in groups:
            time, stored, is_visible = TEN + 1000 * second, cell(key), not window and not rest
            value = entry(stored_sum(key, n, is_visible), time)
            pairs = {"running": [(b"v" + stored, value)],
                     "tumble": [(b"x" + sortable(time - time % MINUTE + MINUTE) + stored, value)],
                     "session": [(b"s" + short_sized(stored) + sortable(time), value),
                                 (b"x" + sortable(time + MINUTE + 1) + stored, entry())]}
            entries += [record(*each, partition=partitions[stored]) for each in pairs[kind]]
            if is_visible:
                self.put("out", [(compact({"k": key}), compact({"k": key, "n": n}))])
        definition += f"; codec version 1; from stream s; group by k{'; time at' * bool(window)}; aggregates sum(n)"
        types = {"topics": [], "stored": {"sum(n)": ["numeric"], "the key k": [""]}, "columns": {"k in s": [""], "n in s": [""]}}
        self.record_topology(self.statement, [(["s"], REPARTITION), ([REPARTITION], "out")],
                             {"groups": ("repartition; codec version 1", topics),
                              "totals": (definition, self.create_state("totals.changelog", entries, self.PARTITIONS))},
                             release, self.PARTITIONS, **({"types": compact(types)} if release == "0.6" else {}))

    def go_on(self, records, expected):
        """The windows close. Each result is its key, as any of a tuple of spellings, and its sum. Returns the log."""
        def difference():
            self.check_running()
            values = [value for _, value in self.written("out")] if self.flags else self.results("out").values()
            found = [(next((keys for keys, _ in expected if value["k"] in keys), value["k"]), int(value["n"])) for value in values]
            return sorted(found, key=str) != sorted(expected, key=str) and f"{found}, not {expected}\n{worker.log()}"

        for partition in range(self.PARTITIONS):
            self.produce("s", [{"k": key, "n": n, "at": TEN + 1000 * second} for key, n, second in records if partition == 0]
                         + [{"k": 0, "n": 0, "at": TEN + 60 * MINUTE}] * bool(self.flags), "-p", str(partition))
        worker = self.insert(self.statement, *self.flags)
        self.wait(difference)
        self.await_groups({"sql-out": 1})
        self.end([worker])
        self.assertFalse(difference())
        return worker.log()

    def test_objects_as_keys(self):
        ab, yz, zy = (self.AB,), {"y": 1, "z": 2}, {"z": 2, "y": 1}
        self.leave("running", [(self.AB, 1, 0), (self.BA, 2, 0), (zy, 4, 0), ("x", 8, 0)],
                   [(self.BA, 16, 0), ("x", 32, 0), (self.AB, 64, 0)])
        self.assertIn("the keys of this release: 2", self.go_on([(self.BA, 128, 0), (yz, 256, 0)], [(ab, 211), ((yz,), 260), (("x",), 40)]))
        self.assertNotIn("the keys of this release", self.go_on([(self.AB, 1, 0)], [(ab, 212), ((yz,), 260), (("x",), 40)]))

    def test_merged_groups_may_satisfy_having(self):
        self.leave("running", [(self.AB, 3, 0), (self.BA, 4, 0), ({"z": 2, "y": 1}, 4, 0)], rest="HAVING sum(n) > 5")
        self.go_on([], [((self.AB,), 7)])

    def test_a_key_that_only_waits_in_the_repartition(self):
        self.leave("running", [("x", 1, 0)], [(self.BA, 2, 0)])
        self.go_on([(self.AB, 4, 0)], [(("x",), 1), ((self.AB,), 6)])

    def test_objects_in_windows(self):
        self.leave("tumble", [(self.AB, 1, 0), (self.BA, 2, 10), (self.BA, 4, 70), ("x", 8, 0)], [(self.BA, 16, 20), ("x", 32, 30)])
        self.go_on([(self.BA, 64, 40), (self.AB, 128, 80)], [((self.AB,), 83), ((self.AB,), 132), (("x",), 40)])

    def test_objects_in_sessions(self):
        """The second spelling bridges two sessions of the first, and has a later one."""
        self.leave("session", [(self.AB, 1, 0), (self.AB, 2, 100), (self.BA, 4, 50), (self.BA, 8, 300), ("x", 16, 0)], [(self.BA, 32, 150)])
        self.go_on([(self.AB, 64, 330)], [((self.AB,), 39), ((self.AB,), 72), (("x",), 16)])

    def check_times(self, kind):
        self.leave(kind, [(key, 2**i, i) for i, key in enumerate([*self.TIMES, "soon"])], [(self.TIMES[1], 16, 5)], "0.4")
        said = self.go_on([("2026-01-05T12:00:00+02:00", 32, 6)], [(self.TIMES, 55), (("soon",), 8)])
        self.assertIn("began under release 0.5 or earlier", said)

    def test_spellings_of_a_time(self):
        self.check_times("running")

    def test_times_in_windows(self):
        self.check_times("tumble")

    def test_times_in_sessions(self):
        self.check_times("session")

    def check_empty_text(self, kind):
        self.leave(kind, [("", 1, 0), (None, 2, 1), ("7", 4, 2)], [("", 8, 3)], "0.4", where="WHERE coalesce(k + 1, 1) > 0")
        self.go_on([("", 16, 4), (None, 32, 5)], [((None,), 59), (("7",), 4)])

    def test_empty_text_among_numbers(self):
        self.check_empty_text("running")

    def test_empty_text_in_windows(self):
        self.check_empty_text("tumble")

    def test_empty_text_in_sessions(self):
        self.check_empty_text("session")

    def test_it_does_not_take_the_rules_of_a_release_for_another_statement(self):
        self.leave("running", [("x", 1, 0)], release="0.5")
        self.assertNotIn("another statement", self.go_on([("x", 2, 0)], [(("x",), 3)]))

    def test_empty_text_stays_a_key_of_a_field_that_is_not_converted(self):
        self.leave("running", [("", 1, 0), (None, 2, 0), ("7", 4, 0)], release="0.4")
        self.assertNotIn("the keys of this release", self.go_on([("", 8, 0)], [(("",), 9), ((None,), 2), (("7",), 4)]))

    def refuse(self, pattern, *arguments):
        before = self.snapshot()
        self.fails(1, pattern, "sql", *arguments)
        self.assertEqual(self.snapshot(), before)

    def test_no_group_moves_while_old_workers_run(self):
        self.leave("running", [(self.AB, 1, 0), (self.BA, 2, 0)])
        old = self.join_group("s")
        self.refuse("(?s)running workers of sql-out keep groups apart.*stop them first", self.statement)
        old.is_ended = True
        old.stop()
        self.go_on([], [((self.AB,), 3)])

    def test_a_view_does_not_delete_the_state_of_a_stream(self):
        self.leave("running", [("x", 1, 0)])
        self.table("t", [("1", {"g": "a", "n": 1})])
        self.refuse("(?s)the state of a query over a stream, which a view would delete.*--name", SUMS)
        self.go_on([("x", 2, 0)], [(("x",), 3)])

    def test_windows_of_days_in_utc_go_on_as_24_hours(self):
        statement = "INSERT INTO out SELECT k, sum(n) AS n FROM s GROUP BY k, tumble(at, '1 day')"
        midnight, count = TEN + 14 * 60 * MINUTE, self.PARTITIONS
        self.stream("out")
        groups = self.create_state("groups.repartition", (), count) | self.create_state("groups.changelog", (), count)
        self.put(REPARTITION, [record(cell("x"), row("x", 1), timestamp=TEN)])
        self.record_topology(statement, [(["s"], REPARTITION), ([REPARTITION], "out")], {
            "groups": ("repartition; codec version 1", groups),
            "totals": ("tumbling window, size 86400000 ms, grace 0 ms; codec version 1; from stream s in zone Europe/Berlin; group by k; "
                       "time at; aggregates sum(n)", self.create_state("totals.changelog", (), count))}, "0.4", count,
            {"zone": "Europe/Berlin"})
        flags = "--grace", "0s", "--time-zone", "Europe/Berlin"
        self.refuse("(?s)the stored windows begin at midnight UTC.*'24 hours'", *flags, statement)
        for partition in range(count):
            self.produce("s", [{"k": "x", "n": 2, "at": midnight + shift} for shift in (-MINUTE, MINUTE)], "-p", str(partition))
        self.insert(statement.replace("1 day", "24 hours"), *flags)
        self.assertEqual(self.await_written("out", 1), [('{"k":"x","window_start":"2026-01-05T00:00:00Z"}', {"k": "x", "n": 7})])

    def leave_join(self, key):
        """One record of `a` waits for its partner."""
        self.statement = """INSERT INTO out SELECT a.n, b.m FROM a JOIN b
                            ON b.k = a.k AND b.at BETWEEN a.at - interval '1 minute' AND a.at + interval '1 minute'"""
        for topic in "a", "b", "out":
            self.stream(topic)
        waiting = record(b"l" + sortable(TEN - TEN % (MINUTE + 1)) + short_sized(cell(key)) + sortable(TEN) + sortable(0),
                         entry(integer(0) + integer(0) + cell(None) + row(self.TIMES[0], key, 1), TEN))
        names = {side: ("repartition; codec version 1", self.create_state(f"{side}.repartition") | self.create_state(f"{side}.changelog"))
                 for side in ("left", "right")}
        names["matches"] = ("join, within 60000 ms, grace 0 ms; codec versions 1 and 1; layout 2; from stream a join stream b "
                            "on a.k = b.k; times a.at and b.at; columns a.at a.k a.n b.at b.k b.m",
                            self.create_state("matches.changelog", [waiting]))
        left, right = "sql-out.left.repartition", "sql-out.right.repartition"
        self.record_topology(self.statement, [(["a"], left), ([left, right], "out"), (["b"], right)], names, "0.4")
        for topic in left, right:
            self.commit_ends(topic)

    def test_a_join_refuses_waiting_records_whose_keys_have_changed(self):
        self.leave_join(self.TIMES[1])
        self.refuse("(?s)1 waiting record.*miss.*--close-when-idle.*streams reset sql-out", "--grace", "0s", self.statement)

    def test_a_join_finds_a_waiting_record_whose_key_has_the_normal_spelling(self):
        self.leave_join(self.TIMES[0])
        self.produce("b", [{"k": self.TIMES[1], "m": 2, "at": self.TIMES[0]}])
        self.insert(self.statement, "--grace", "0s")
        self.assertEqual([value for _, value in self.await_written("out", 1)], [{"n": 1, "m": 2}])


if __name__ == "__main__":
    unittest.main(verbosity=2)
