"""An INSERT that runs as a view: its output, its workers, and its one recovery."""
import json
import re
import signal
import threading
import time
import unittest
from contextlib import suppress
from pathlib import Path

from connect_world import ConnectWorld
from sql_world import parse
from table_world import COMPACTED_SOON, TableWorld
from world import PATIENCE

TOTALS = "INSERT INTO totals WITH s AS (SELECT shop, {} AS n FROM sales GROUP BY shop) SELECT shop AS _key, n FROM s {}"
SUMS = TOTALS.format("sum(n)", "")


class ViewWorld(TableWorld, ConnectWorld):
    def get(self, topic, key):
        found = self.run_command("get", topic, key)
        self.assertIn(found.status, (0, 4), found)
        return parse(found.out.decode()) if found.status == 0 else None

    def sales(self, **amounts):
        self.table("sales", [(shop, {"shop": shop, "n": n}) for shop, n in amounts.items()], 3)


class Replacements(ViewWorld):
    def replace(self, topic, old, new, before, after):
        """Each lookup meanwhile gives its key's old or new answer."""
        first = self.insert(f"INSERT INTO {topic} {old}")
        self.await_results(topic, before)
        seen, is_over = [], threading.Event()

        def look():
            while not is_over.is_set():
                seen.extend((key, self.get(topic, key)) for key in before | after)

        looking = threading.Thread(target=look)
        looking.start()
        self.addCleanup(looking.join)
        self.addCleanup(is_over.set)
        written = len(self.written(topic))
        self.insert(f"INSERT INTO {topic} {new}")
        self.assertEqual(first.process.wait(PATIENCE), 0, first.log())
        self.assertIn("another statement has replaced this one", first.log())
        self.await_results(topic, after)
        is_over.set()
        looking.join()
        self.assertTrue(seen)
        self.assertEqual([each for each in seen if each[1] not in (before.get(each[0]), after.get(each[0]))], [])
        self.assertEqual({key: self.get(topic, key) for key in before | after}, dict.fromkeys(before) | after)
        self.assertEqual(len(self.written(topic)) - written, sum(before.get(key) != after.get(key) for key in before | after))

    def test_the_orders_of_a_customer(self):
        self.table("customers", [(str(i), {"id": i, "name": name}) for i, name in enumerate(["Ana", "Bo", "Cy"])])
        self.table("orders", [(str(i), {"id": i, "customer": i % 2, "total": i}) for i in range(3)], 3)
        orders = """SELECT c.name, (SELECT json_agg(o.id ORDER BY o.id) FROM orders o WHERE o.customer = c.id {}) AS orders
                    FROM customers c {}"""
        self.replace("documents", orders.format("", ""), orders.format("AND o.total > 0", "WHERE c.id < 2"),
                     {"0": {"name": "Ana", "orders": [0, 2]}, "1": {"name": "Bo", "orders": [1]}, "2": {"name": "Cy", "orders": None}},
                     {"0": {"name": "Ana", "orders": [2]}, "1": {"name": "Bo", "orders": [1]}})

    def test_the_best_products_of_each_category(self):
        self.table("products", [(name, {"kind": kind, "name": name, "sold": ord(name)}) for kind, name in zip("ttttc", "abcde")], 2)
        best = """SELECT kind AS _key, string_agg(name, ' ' ORDER BY place) AS best
                  FROM (SELECT *, row_number() OVER (PARTITION BY kind ORDER BY sold DESC) AS place FROM products) s
                  WHERE {} GROUP BY kind"""
        self.replace("best", best.format("place <= 2"), best.format("place <= 3 AND place > 1"),
                     {"t": {"best": "d c"}, "c": {"best": "e"}}, {"t": {"best": "c b"}})

    def test_the_last_24_hours(self):
        self.table("orders", [(str(hours), {"shop": shop, "at": time.time() - 3600 * hours})
                              for shop, hours in zip("aabb", (1, 20, 22, 30))])
        recent = "SELECT shop AS _key, count(*) AS n FROM orders WHERE at > now() - interval '{} hours' GROUP BY shop"
        self.replace("recent", recent.format(24), recent.format(2), {"a": {"n": 2}, "b": {"n": 1}}, {"a": {"n": 1}})
        self.put("orders", [("soon", {"shop": "c", "at": time.time() - 2 * 3600 + 5})])
        self.until(lambda: self.written("recent")[-2:] == [("c", {"n": 1}), ("c", None)], "the clock has passed the row")

    def test_a_refused_statement_leaves_no_trace(self):
        self.sales(a=1)
        self.fails(1, "has the member m", "sql", TOTALS.format("sum(m)", ""))
        self.assertEqual(self.topic_names(), {"sales"})
        view = self.insert(SUMS)
        self.await_results("totals", {"a": {"n": 1}})
        self.fails(1, "has the member m", "sql", TOTALS.format("sum(m)", ""))
        self.fails(2, "its own results", "sql", TOTALS.format("sum(n)", "WHERE n IN (SELECT n FROM totals)"))
        self.put("sales", [("a", {"shop": "a", "n": 2})])
        self.await_results("totals", {"a": {"n": 2}})
        self.assertEqual(view.stop(), 0)

    def test_a_statement_without_results_replaces_no_running_one(self):
        self.sales(a=1, b=2)
        first = self.insert(SUMS)
        self.await_results("totals", {"a": {"n": 1}, "b": {"n": 2}})
        shares = TOTALS.format("6 / (sum(n::bigint) - 1)", "")
        held = self.insert(shares)
        self.await_log(held, "the results wait until this row is corrected")
        self.put("sales", [("b", {"shop": "b", "n": 4})])
        self.await_results("totals", {"a": {"n": 1}, "b": {"n": 4}})
        self.end([first])
        self.await_condition("sql-totals", "stalled")
        self.insert(shares, "--on-bad-record", "skip")
        self.assertEqual(held.process.wait(PATIENCE), 0)
        self.await_results("totals", {"b": {"n": 2}})

    def test_a_view_over_a_view_keeps_its_results_when_a_column_goes(self):
        self.sales(a=1, b=2)
        self.insert(SUMS)
        self.await_results("totals", {"a": {"n": 1}, "b": {"n": 2}})
        large = self.insert("INSERT INTO large SELECT DISTINCT count(*) AS shops FROM totals WHERE n > 1")
        self.until(lambda: self.written("large"), "a result")
        self.insert(SUMS.replace("n FROM s ", "n AS amount FROM s "))
        self.assertEqual(large.process.wait(PATIENCE), 1, large.log())
        self.assertIn("no longer has the column n", self.await_condition("sql-large", "failed")["lastError"]["message"])
        self.assertEqual([value for _, value in self.written("large")], [{"shops": 1}])

    def test_a_view_stays_one_under_a_plain_statement(self):
        self.sales(a=1, b=2)
        self.replace("totals", SUMS.removeprefix("INSERT INTO totals"), "SELECT n FROM sales WHERE n > 1",
                     {"a": {"n": 1}, "b": {"n": 2}}, {"b": {"n": 2}})


class Recovery(ViewWorld):
    def test_a_standby_takes_over_and_writes_only_the_difference(self):
        self.sales(a=1, b=2, c=3)
        first = self.insert(SUMS)
        self.await_results("totals", {"a": {"n": 1}, "b": {"n": 2}, "c": {"n": 3}})
        second = self.insert(SUMS)
        self.await_log(second, "this worker stands by")
        self.end([first], signal.SIGKILL)
        self.put("sales", [("a", None), ("b", {"shop": "b", "n": 5})])
        self.await_results("totals", {"b": {"n": 5}, "c": {"n": 3}})
        self.assertEqual(len(self.written("totals")), 5)

    def test_it_begins_anew_when_an_input_is_truncated_replaced_or_has_lost_tombstones(self):
        self.ok("topic", "create", "sales", "-p", "1", *COMPACTED_SOON)
        self.put("sales", [(shop, {"shop": shop, "n": 1}) for shop in "abc"])
        view = self.insert(SUMS)
        self.await_results("totals", dict.fromkeys("abc", {"n": 1}))
        self.end([view])
        self.delete_unseen("sales", [("a", None)])
        self.insert(SUMS)
        self.await_results("totals", dict.fromkeys("bc", {"n": 1}))
        self.ok("topic", "truncate", "sales", "--yes")
        self.await_results("totals", {})
        self.ok("topic", "delete", "sales", "--yes")
        self.sales(d=4)
        self.await_results("totals", {"d": {"n": 4}})

    def test_it_fills_an_output_that_was_deleted_or_truncated(self):
        self.sales(a=1)
        self.insert(SUMS)
        self.await_results("totals", {"a": {"n": 1}})
        self.ok("topic", "truncate", "totals", "--yes")
        self.await_results("totals", {"a": {"n": 1}})
        self.ok("topic", "delete", "totals", "--yes")
        self.await_results("totals", {"a": {"n": 1}})

    def test_its_cut_cannot_be_moved_and_it_ends_without_its_state_topic(self):
        self.sales(a=1)
        view = self.insert(SUMS)
        self.await_results("totals", {"a": {"n": 1}})
        self.ok("topic", "delete", "sql-totals.view.changelog", "--yes")
        self.assertEqual(view.process.wait(PATIENCE), 1)
        self.assertIn("start the worker again", view.log())
        moved = self.run_command("group", "seek", "sql-totals", "--topic", "totals", "--to", "end")
        self.assertIn(b"has no position in it", moved.err)
        self.insert(SUMS)
        self.put("sales", [("a", {"shop": "a", "n": 2})])
        self.await_results("totals", {"a": {"n": 2}})

    def test_it_goes_on_in_a_restored_cluster(self):
        self.sales(a=1, b=2)
        view = self.insert(SUMS)
        self.await_results("totals", {"a": {"n": 1}, "b": {"n": 2}})
        self.end([view])
        self.back_up()
        self.restore_elsewhere()
        self.assertEqual(self.column("SELECT sum(n) FROM totals"), [3])
        self.put("sales", [("a", None)])
        self.insert(SUMS)
        self.await_results("totals", {"b": {"n": 2}})


class Memory(ViewWorld):
    def test_state_beyond_the_memory_moves_to_disk_and_a_deleted_row_leaves_the_files(self):
        def files_with(text):
            found = []
            for path in Path(self.path("state")).rglob("*"):
                with suppress(FileNotFoundError, IsADirectoryError):
                    found += [path] * (text in path.read_bytes())
            return found

        self.ok("topic", "create", "orders", "-p", "2", "-c", "cleanup.policy=compact", "-c", "max.compaction.lag.ms=6000")
        self.put("orders", [(str(i), {"customer": i % 2, "note": f"<{i}>" + "x" * 200}) for i in range(20_000)])
        self.table("customers", [(str(i), {"id": i, "land": "PT"}) for i in range(2)])
        view = self.insert("""INSERT INTO lands SELECT c.land AS _key, count(*) AS n, count(DISTINCT o.note) AS notes
                              FROM orders o JOIN customers c ON c.id = o.customer GROUP BY 1""",
                           "--memory", "1MiB", "--state-dir", self.path("state"))
        self.await_results("lands", {"PT": {"n": 20_000, "notes": 20_000}})
        self.until(lambda: files_with(b"<7>x"), "the row is on disk")
        self.put("orders", [("7", None)])
        self.put("customers", [("1", {"id": 1, "land": "SE"})])
        self.await_results("lands", {"PT": {"n": 10_000, "notes": 10_000}, "SE": {"n": 9999, "notes": 9999}})
        self.until(lambda: files_with(b"<8>x") and not files_with(b"<7>x"), "the row has left the files")
        self.assertEqual(view.stop(), 0)
        self.assertEqual(files_with(b"<8>x"), [])


class Outputs(ViewWorld):
    def test_a_bad_row_stalls_the_view_until_it_is_corrected(self):
        self.sales(a=1, b=2)
        self.insert(SUMS)
        self.insert(SUMS.replace("totals", "others"), "--on-bad-record", "dead-letter")
        self.await_results("totals", {"a": {"n": 1}, "b": {"n": 2}})
        self.put("sales", [("a", {"shop": "a", "n": "many"})])
        self.assertIn("topic sales, partition", self.await_condition("sql-totals", "stalled")["lastError"]["message"])
        self.put("sales", [("b", {"shop": "b", "n": 7})])
        self.await_results("others", {"b": {"n": 7}})
        self.assertIn("many", self.records("sql-others.dead")[0]["headers"]["pessoa.reason"])
        self.assertEqual(self.results("totals"), {"a": {"n": 1}, "b": {"n": 2}})
        self.put("sales", [("a", {"shop": "a", "n": 3})])
        self.await_results("totals", {"a": {"n": 3}, "b": {"n": 7}})
        self.await_condition("sql-totals", "running")

    def test_a_result_that_is_too_large_is_a_bad_row(self):
        self.table("texts", [(str(i), {"text": "x" * 600}) for i in range(2)])
        self.ok("topic", "create", "joined", "-c", "cleanup.policy=compact", "-c", "max.message.bytes=1024")
        view = self.insert("INSERT INTO joined SELECT length(t) AS n, t FROM (SELECT string_agg(text, '') AS t FROM texts) s")
        self.await_log(view, "exceed max.message.bytes of topic joined")
        self.put("texts", [("1", None)])
        self.await_results("joined", {"{}": {"n": 600, "t": "x" * 600}})

    def test_it_owns_and_describes_its_output(self):
        self.ok("topic", "create", "sales", "-c", "cleanup.policy=compact", "-c", "max.compaction.lag.ms=3600000")
        self.put("sales", [("a", {"shop": "a", "n": 1})])
        self.insert('INSERT INTO "shop.totals" SELECT DISTINCT shop::text, count(*) AS n FROM sales GROUP BY 1')
        self.until(lambda: self.results("shop.totals"), "a result")
        self.fails(1, "belongs to query sql-shop.totals,", "produce", "shop.totals", "-k", "x", stdin=b"{}\n")
        self.fails(1, "belongs to query", "sql", "--name", "other", 'INSERT INTO "shop.totals" SELECT DISTINCT shop FROM sales')
        self.assertRegex(self.ok("topic", "describe", "shop.totals").out.decode(), r"max\.compaction\.lag\.ms\D+(3600000|1h)")
        described = json.dumps(self.ok("topic", "columns", "shop.totals", "--output", "json").json())
        self.assertRegex(described, r'"name": "shop".*"text".*"name": "n".*"integer".*"key"')

    def test_a_select_knows_only_the_columns_of_its_output(self):
        self.sales(a=1)
        self.insert(SUMS)
        self.await_results("totals", {"a": {"n": 1}})
        self.fails(1, "has no column 'N'", "sql", "SELECT n FROM totals WHERE N IS NULL")

    def test_it_refuses_an_output_that_keeps_replaced_results(self):
        self.sales(a=1)
        self.ok("topic", "create", "totals")
        self.fails(1, "(?s)must keep the latest result.*cleanup.policy=compact", "sql", SUMS)

    def test_its_topics_follow_a_shorter_erasure_bound_of_an_input(self):
        self.sales(a=1)
        view = self.insert(SUMS)
        self.await_results("totals", {"a": {"n": 1}})
        self.end([view])
        self.ok("topic", "alter", "sales", "-c", "max.compaction.lag.ms=2000")
        self.put("sales", [("b", {"shop": "b", "n": "secret"})])
        self.insert(SUMS)
        self.await_condition("sql-totals", "stalled")
        self.put("sales", [("b", None)])
        self.await_condition("sql-totals", "running")
        self.until(lambda: "secret" not in str(self.records("sql-totals._reports.changelog")), "the reports have lost the value")
        self.assertRegex(self.ok("topic", "describe", "totals").out.decode(), r"max\.compaction\.lag\.ms\D+(2000|2s)")

    def test_each_refusal_names_the_command_that_cures_it(self):
        self.ok("topic", "create", "sales", "-c", "retention.ms=1h")
        self.produce("sales", [{"shop": "a", "n": 1}])
        self.ok("topic", "create", "totals", "-c", "retention.ms=1d")
        self.put("totals", [("stale", {"n": 9})])
        view = SUMS.replace("sum(n)", "sum(DISTINCT n)")  # a plain sum of a stream is no view
        for _ in range(3):
            refused = self.fails(1, "pessoa topic", "sql", view).err.decode()
            self.ok(*re.search("pessoa (topic (alter|owner) [^;\n]*)", refused)[1].split())
        self.insert(view)
        self.await_results("totals", {"a": {"n": 1}})


if __name__ == "__main__":
    unittest.main(verbosity=2)
