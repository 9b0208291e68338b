"""Views under --follow: what needs a node, a clock or the command."""
import signal
import time
import unittest

from sql_world import SqlWorld, parse
from world import BINARY, PATIENCE


class Views(SqlWorld):
    def follow(self, statement, *flags):
        return self.spawn([BINARY, "sql", "--follow", *flags, statement])

    def await_results(self, view, expected):
        def results():
            lines = [line.split("\t") for line in view.log().split("\n")[:-1] if "\t" in line]
            return {key: parse(value) for key, value in dict(lines).items() if value != "null"}

        self.until(lambda: results() == expected, f"the view has {expected}")

    def test_the_orders_of_a_customer_are_one_document(self):
        self.table("customers", [("1", {"id": 1, "name": "Ana"})])
        self.table("orders", [("7", {"id": 7, "customer": 1, "total": 5})], 3)
        view = self.follow("""SELECT c.name, (SELECT json_agg(json_build_object('id', o.id, 'total', o.total) ORDER BY o.id)
                                              FROM orders o WHERE o.customer = c.id) AS orders FROM customers c""")
        self.await_results(view, {"1": {"name": "Ana", "orders": [{"id": 7, "total": 5}]}})
        self.put("customers", [("2", {"id": 2, "name": "Bo"})])
        self.put("orders", [("7", {"id": 7, "customer": 2, "total": 6}), ("6", {"id": 6, "customer": 2, "total": 1})])
        self.await_results(view, {"1": {"name": "Ana", "orders": None},
                                  "2": {"name": "Bo", "orders": [{"id": 6, "total": 1}, {"id": 7, "total": 6}]}})
        view.process.terminate()
        self.assertEqual(view.process.wait(PATIENCE), 0)
        self.assertNotIn("sql-", self.ok("topic", "list").out.decode())

    def test_the_best_products_of_a_stream_follow_its_new_partitions(self):
        self.stream("sales", [{"kind": "tea", "name": name, "n": n} for name, n in (("a", 1), ("b", 2), ("c", 3))])
        view = self.follow("""SELECT kind AS _key, string_agg(name, ' ' ORDER BY place) AS best
                              FROM (SELECT kind, name, row_number() OVER (PARTITION BY kind ORDER BY sum(n) DESC) AS place
                                    FROM sales GROUP BY kind, name) s WHERE place <= 2 GROUP BY kind""")
        self.await_results(view, {"tea": {"best": "c b"}})
        self.ok("topic", "alter", "sales", "-p", "2")
        self.produce("sales", [{"kind": "tea", "name": "a", "n": 9}], "-p", "1")
        self.await_results(view, {"tea": {"best": "a c"}})

    def test_a_row_leaves_when_the_clock_passes_it(self):
        self.table("orders", [("old", {"at": time.time() - 7200}), ("new", {"at": time.time()})])
        view = self.follow("SELECT count(*) AS n FROM orders WHERE at > now() - interval '1 hour'")
        self.await_results(view, {"{}": {"n": 1}})
        self.put("orders", [("new", {"at": time.time() - 3598})])
        self.await_results(view, {"{}": {"n": 0}})

    def test_a_bad_row_holds_the_results_back_until_it_is_corrected(self):
        self.table("accounts", [("1", {"n": 1}), ("2", {"n": "many"})])
        statement = "SELECT sum(n) AS total FROM accounts"
        view, skipping = self.follow(statement), self.follow(statement, "--on-bad-record", "skip")
        self.await_log(view, "the results wait until this row is corrected or deleted: topic accounts, partition 0, offset 1")
        self.assertNotIn("total", view.log())
        self.await_results(skipping, {"{}": {"total": 1}})
        self.await_log(skipping, "bad rows left out: 1")
        self.put("accounts", [("2", {"n": 2})])
        self.await_results(view, {"{}": {"total": 3}})

    def test_it_waits_for_a_node_that_is_down(self):
        self.table("t", [("1", {"n": 1})])
        view = self.follow("SELECT sum(n) AS total FROM t", "--client-config", "default.api.timeout.ms=1000",
                           "--client-config", "request.timeout.ms=1000")
        self.await_results(view, {"{}": {"total": 1}})
        node = self.nodes[0].process
        node.send_signal(signal.SIGSTOP)
        self.addCleanup(node.send_signal, signal.SIGCONT)
        self.await_log(view, "waiting: ")
        node.send_signal(signal.SIGCONT)
        self.put("t", [("2", {"n": 2})])
        self.await_results(view, {"{}": {"total": 3}})

    def test_it_begins_anew_when_its_rows_are_truncated(self):
        self.table("t", [("1", {"n": 1})])
        view = self.follow("SELECT sum(n) AS total FROM t")
        self.await_results(view, {"{}": {"total": 1}})
        self.ok("topic", "truncate", "t", "--yes")
        self.put("t", [("2", {"n": 100})])
        self.await_results(view, {"{}": {"total": 100}})
        self.assertNotIn("101", view.log())

    def test_it_checks_its_names_at_the_first_record(self):
        self.table("t")
        view = self.follow("SELECT count(*) AS n, max(amuont) FROM t")
        self.await_results(view, {"{}": {"n": 0, "max": None}})
        self.put("t", [("1", {"amount": 3})])
        self.assertEqual(view.process.wait(PATIENCE), 1)
        self.assertIn("but some have amount", view.log())

    def test_it_stops_at_an_unknown_name_at_its_memory_and_at_a_deleted_topic(self):
        self.table("t", [(str(i), {"id": i}) for i in range(20_000)])
        self.fails(1, "no record of t has the member price", "sql", "--follow", "SELECT sum(price) FROM t")
        self.fails(1, "more than 1 MiB of memory", "sql", "--follow", "--memory", "1MiB", "SELECT DISTINCT id FROM t")
        view = self.follow("SELECT count(*) AS n FROM t")
        self.await_results(view, {"{}": {"n": 20_000}})
        self.ok("topic", "delete", "t", "--yes")
        self.assertEqual(view.process.wait(PATIENCE), 4)


if __name__ == "__main__":
    unittest.main(verbosity=2)
