"""A view goes on in a restored cluster, and in a promoted mirror."""
import unittest

from mirror_world import MirrorWorld
from world import BINARY, PATIENCE

VIEW = "INSERT INTO totals SELECT shop, sum(amount) AS total FROM sales GROUP BY shop"


class ViewsTravel(MirrorWorld):
    def setUp(self):
        super().setUp()
        self.at_source("topic", "create", "sales", "-p", "2", "-c", "cleanup.policy=compact")
        self.sell(self.source, one=("a", 1), two=("a", 2), three=("b", 4), four=("c", 8))
        self.first = self.view(self.source)
        self.await_totals(self.source, a=3, b=4, c=8)

    def sell(self, node, **sales):
        lines = (f'{key}={{"shop":"{sale[0]}","amount":{sale[1]}}}\n' if sale else f"{key}=GONE\n" for key, sale in sales.items())
        self.ok("produce", "sales", "-f", "%k=%v\\n", "-Z", "GONE", "-b", node.rpc, stdin="".join(lines).encode())

    def view(self, node):
        return self.spawn([BINARY, "sql", VIEW, "-b", node.rpc])

    def await_totals(self, node, **totals):
        wanted = [f'{{"shop":"{shop}","total":{total}}}' for shop, total in totals.items()]
        latest = "consume", "totals", "--latest", "-f", "%v\\n", "-b", node.rpc
        self.until(lambda: sorted(self.run_command(*latest).out.decode().split()) == wanted, f"the totals {totals}")

    def assert_owns_and_is_well(self):
        self.assertRegex(self.run_command("produce", "totals", "--key", "k", stdin=b"{}\n").err, b"query sql-totals")
        self.until(lambda: not self.run_command("status", "--output", "json").json()["findings"], "no findings")
        described = self.ok("streams", "describe", "sql-totals", "--output", "json").json()
        self.assertEqual((described["condition"], described["statement"]), ("running", VIEW))

    def assert_goes_on(self):
        self.sell(self.node, one=("a", 16), three=None)
        self.view(self.node)
        self.await_totals(self.node, a=18, c=8)
        self.assertEqual(len(self.read("totals", 5)), 5, "only the differences are written")
        self.assert_owns_and_is_well()

    def test_a_backup_of_a_running_view(self):
        self.at_source("backup", self.path("backup"))
        self.ok("restore", self.path("backup"))
        self.assertEqual(self.ok("sql", "SELECT sum(total) FROM totals", "--output", "jsonl").json(), {"sum": 15})
        self.assert_goes_on()

    def test_a_backup_without_its_own_topics(self):
        self.at_source("backup", self.path("backup"), "--topic", "sales", "--topic", "totals")
        self.ok("restore", self.path("backup"))
        self.assert_goes_on()

    def test_a_promoted_mirror(self):
        mirror = self.mirror()
        self.assertEqual(self.first.stop(), 0)
        self.until_copied("sales", "totals", "sql-totals.topology", "sql-totals.view.changelog")
        self.assertEqual(self.ok("sql", "SELECT sum(total) FROM totals", "--output", "jsonl").json(), {"sum": 15})
        early = self.view(self.node)
        self.assertNotEqual(early.process.wait(PATIENCE), 0)
        self.assertIn("mirror promote", early.log())
        mirror.stop()
        self.ok(*self.promotion())
        self.assert_goes_on()

    def test_a_forced_promotion_whose_results_lag(self):
        mirror = self.mirror()
        self.until_copied("sales", "totals", "sql-totals.topology", "sql-totals.view.changelog")
        self.first.process.kill()
        self.sell(self.source, two=("a", 32))
        self.until_copied("sales")
        mirror.stop()
        self.source.end()
        self.ok("mirror", "promote", "--force")
        self.view(self.node)
        self.await_totals(self.node, a=33, b=4, c=8)
        self.assert_owns_and_is_well()


if __name__ == "__main__":
    unittest.main(verbosity=2)
