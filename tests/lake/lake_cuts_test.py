"""The Iceberg sink commits at cuts: each snapshot of a captured table shows one commit of the database."""
import os
import random
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from lake_world import LakeWorld

SEED = int(os.environ.get("PESSOA_SEED", "1"))
ACCOUNTS = 40


class Cuts(LakeWorld, CaptureWorld):  # type: ignore[misc]  # rows() is that of the lake
    def open_accounts(self, count):
        self.sql(f"""DROP TABLE t; CREATE TABLE t (id int PRIMARY KEY, balance int, moves int, note text);
                     ALTER TABLE t REPLICA IDENTITY FULL;
                     INSERT INTO t SELECT generate_series(1, {count}), 100, 0""")

    def states(self):
        """The total and the moves of each snapshot that has rows."""
        table = self.table("shop_t")
        scans = (table.scan(snapshot_id=each.snapshot_id, selected_fields=("balance", "moves")).to_arrow().to_pydict()
                 for each in table.snapshots() if each.summary["total-records"] != "0")
        return [(sum(rows["balance"]), sum(rows["moves"])) for rows in scans]

    def test_every_snapshot_has_the_total(self):
        chance = random.Random(SEED)
        self.open_accounts(ACCOUNTS)
        self.worker(self.config(self.source(partitions=8)))
        flags = "shop.*", "--interval", "30ms"
        sink = self.lake_worker(*flags)
        script = Path(self.path("transfers.sql"))
        script.write_text("".join("BEGIN;" + "".join(
            f"UPDATE t SET balance = balance + {change}, moves = moves + 1 WHERE id = {chance.randint(1, ACCOUNTS)};"
            for change in (7, -7)) + "COMMIT; SELECT FROM pg_sleep(0.003);\n" for _ in range(50_000)))
        writer = self.spawn(self.server.command("psql", "-XqAt", "-f", str(script), self.database))
        for fault in (None, "compaction", "stop"):
            if fault == "compaction":
                self.run_command("topic", "compact", "shop.t")
            if fault == "stop":
                self.assertEqual(sink.stop(), 0)
                sink = self.lake_worker(*flags)
            wanted = 8 + (len(self.metadata("shop_t")[0]["snapshots"]) if fault else 0)
            self.until(lambda: self.total("shop_t") and len(self.metadata("shop_t")[0]["snapshots"]) >= wanted, f"it goes on after {fault}")
        writer.process.kill()
        self.until(lambda: self.states()[-1][1] == int(self.sql("SELECT sum(moves) FROM t")[0]), "it is current")
        self.assertEqual(sink.stop(), 0)
        states = self.states()
        self.assertEqual(sum(row["moves"] for row in self.rows("shop_t")), states[-1][1])
        self.assertEqual({total for total, _ in states}, {100 * ACCOUNTS}, f"seed {SEED}")
        self.assertEqual(states, sorted(states))

    def test_it_waits_for_the_rest_of_a_transaction(self):
        self.open_accounts(20_000)
        source = self.source(partitions=2)
        self.catch_up(source)
        self.fill("shop.t")
        self.sql("""BEGIN; UPDATE t SET balance = 0 WHERE id > 1;
                    UPDATE t SET balance = 2000000, note = repeat('x', 3000000) WHERE id = 1; COMMIT""")
        config = Path(self.config(source))
        config.write_text('memory = "1MiB"\n' + config.read_text())
        self.fails(1, "too large", "connect", "run", str(config), "-e")
        self.lake_worker("shop.t", "--interval", "50ms", "--name", "lake")
        self.await_state("lake", "waiting")
        self.assertEqual(self.states(), [(2_000_000, 0)])


if __name__ == "__main__":
    unittest.main()
