"""The tables of the coordinators hold nothing that their logs do not: without them, the groups have the same offsets."""
import glob
import os
import shutil
import signal
import unittest
from concurrent.futures import ThreadPoolExecutor

from tier import long_test
from world import World

GROUPS = [f"group-{number}" for number in range(12)]


def flip_a_byte(path):
    with open(path, "r+b") as file:
        content = bytearray(file.read())
        content[len(content) // 2] ^= 0x10
        file.seek(0)
        file.write(content)


class Tables(World):
    def setUp(self):
        super().setUp()
        self.start_three_nodes()
        self.running = list(self.nodes)
        self.ok("topic", "create", "orders", "-p", "2")
        for partition in "01":
            self.ok("produce", "orders", "-p", partition, stdin=b"record\n" * len(GROUPS))
        self.expected = {}
        for number, group in enumerate(GROUPS):
            self.seek(group, number)
        self.ok("group", "delete", GROUPS[0], "--yes")
        del self.expected[GROUPS[0]]
        self.await_tables()

    def seek(self, group, offset):
        self.ok("group", "seek", group, "--topic", "orders", "--to", str(offset))
        self.expected[group] = [offset, offset]

    def offsets(self):
        listed = self.ok("group", "list", "--output", "json").json()
        described = {each["id"]: self.ok("group", "describe", each["id"], "--output", "json").json() for each in listed}
        return {name: [each["committed"] for each in group["offsets"]] for name, group in described.items()}

    def tables(self, node="*"):
        return sorted(glob.glob(self.path(node, "tables", "*")))

    def await_tables(self):
        """Followers have them, too."""
        def names():
            return [[os.path.basename(table) for table in self.tables(node)] for node in "123"]
        self.running[0].until(lambda: names()[0] == names()[1] == names()[2] != [])
        self.assertTrue(names()[0] == names()[1] == names()[2] != [], names())

    def restart_all(self, number, meanwhile):
        for node in self.running:
            node.process.send_signal(number)
        for node in self.running:
            node.end(number)
        meanwhile()

        def start(name, old):
            return self.start(self.path(name), "--listen", old.rpc, "--peer-listen", old.at["peer"], new=False)
        with ThreadPoolExecutor(3) as side_by_side:  # none is ready without a majority
            self.running = list(side_by_side.map(start, "123", self.running))
        self.env["PESSOA_BOOTSTRAP"] = ",".join(node.rpc for node in self.running)
        self.ok("cluster", "health", "-e")

    def rebuilt(self):
        return sum(node.errors().count("the table is rebuilt from the log") for node in self.running)

    def test_intact_tables_are_used_again(self):
        self.restart_all(signal.SIGTERM, lambda: None)
        self.assertEqual(self.offsets(), self.expected)
        self.assertEqual(self.rebuilt(), 0)

    @long_test
    def test_tables_that_are_removed_on_all_nodes_are_rebuilt(self):
        self.restart_all(signal.SIGKILL, lambda: [shutil.rmtree(self.path(node, "tables")) for node in "123"])
        self.assertEqual(self.offsets(), self.expected)
        self.await_tables()

    def test_tables_that_are_damaged_on_all_nodes_are_rebuilt(self):
        def damage():
            for table in self.tables():
                data = glob.glob(os.path.join(table, "*.log")) + glob.glob(os.path.join(table, "*.ldb"))
                flip_a_byte(max(data, key=os.path.getsize))
        self.restart_all(signal.SIGTERM, damage)
        self.assertEqual(self.offsets(), self.expected)
        self.assertGreater(self.rebuilt(), 0)
        self.seek(GROUPS[1], 7)
        self.running[0].end(signal.SIGKILL)
        self.assertEqual(self.offsets(), self.expected)


if __name__ == "__main__":
    unittest.main(verbosity=2)
