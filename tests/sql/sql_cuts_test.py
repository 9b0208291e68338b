"""Queries see a database's tables as they were at a commit."""
import itertools
import random
import signal
import subprocess
import time
import unittest

from captured_world import CapturedWorld
from table_world import COMPACTED_SOON
from tier import is_short_tier
from world import PATIENCE

TOTAL = 40 * 1000
# Each commit counts itself, and moves money between two accounts, or between an account and the vault.
BANK = """
    CREATE TABLE accounts (id int PRIMARY KEY, balance bigint NOT NULL);
    CREATE TABLE vault (id int PRIMARY KEY, balance bigint NOT NULL, commits bigint NOT NULL);
    INSERT INTO accounts SELECT i, 1000 FROM generate_series(1, 40) i; INSERT INTO vault VALUES (1, 0, 0);"""
TRANSFERS = """
    DO $$ DECLARE payer int; amount bigint; BEGIN
        PERFORM setseed(0.5);
        LOOP
            payer = 1 + floor(random() * 40);
            DELETE FROM accounts WHERE id = payer RETURNING balance INTO amount;
            INSERT INTO accounts VALUES (1 + floor(random() * 40), coalesce(amount, 0) + 7)
                ON CONFLICT (id) DO UPDATE SET balance = accounts.balance + excluded.balance;
            UPDATE vault SET balance = balance - 7, commits = commits + 1;
            COMMIT;
            PERFORM pg_sleep(0.003);
        END LOOP;
    END $$"""
SUM = "SELECT (SELECT sum(balance) FROM accounts) + balance AS total, commits FROM vault"
SPREAD = """INSERT INTO spread SELECT (id % 10)::text AS _key, sum(balance) AS n, 0 AS commits FROM accounts GROUP BY id % 10
            UNION ALL SELECT 'vault', balance, commits FROM vault"""


class Cuts(CapturedWorld):
    def setUp(self):
        super().setUp()
        self.sql(BANK)
        self.file = self.config({"source.db": self.database(tables=["accounts", "vault"], topic="{table}")})

    def session(self, statement):
        """It stays open."""
        psql = self.enterContext(subprocess.Popen(self.server.command("psql", "-XqAt", "postgres"), stdin=subprocess.PIPE,
                                                  stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(psql.kill)
        psql.stdin.write(statement + ";\n")
        psql.stdin.flush()
        return psql

    def restart_node(self):
        former = self.node
        former.end(signal.SIGKILL)
        self.node = self.start(None, "--upkeep-interval", "200ms", "--listen", former.rpc, new=False)

    def test_every_select_and_every_cut_of_a_view_has_the_constant_total(self):
        self.ok("topic", "create", "accounts", "-p", "8", *COMPACTED_SOON)
        self.ok("topic", "create", "vault", "-p", "1", *COMPACTED_SOON)
        starts = {"source": lambda: self.worker(self.file), "view": lambda: self.insert(SPREAD)}
        running = {name: start() for name, start in starts.items()}
        self.until(lambda: self.written("spread"), "the view has results")
        self.session(TRANSFERS)
        draw, commits = random.Random(1), {SUM: [], "SELECT sum(n) AS total, max(commits) AS commits FROM spread": []}
        for victim in itertools.islice(itertools.cycle(["source", "view", "node"]), 3 if is_short_tier else 15):
            deadline, before = time.monotonic() + PATIENCE, {statement: len(set(seen)) for statement, seen in commits.items()}
            while any(len(set(seen)) < before[statement] + 8 for statement, seen in commits.items()):
                self.assertLess(time.monotonic(), deadline, [each.log()[-1000:] for each in running.values()])
                for statement, seen in commits.items():
                    [row] = self.select(statement)
                    self.assertEqual(row["total"], TOTAL, statement)
                    seen.append(row["commits"])
            time.sleep(draw.random() / 10)
            if victim == "node":
                self.restart_node()
            else:
                self.end([running[victim]], signal.SIGKILL)
                running[victim] = starts[victim]()
        self.sql("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE query LIKE '%setseed%' AND pid <> pg_backend_pid()")
        last = {"total": TOTAL, "commits": int(self.sql("SELECT commits FROM vault")[0])}
        for statement, seen in commits.items():
            self.assertEqual(seen, sorted(seen))
            self.until(lambda statement=statement: self.select(statement) == [last], "the last commit")

    def test_during_a_later_snapshot_a_select_reads_the_last_cut_and_says_its_age(self):
        self.ok("topic", "create", "accounts", "-p", "1", *COMPACTED_SOON, "-c", "index.keys=true")
        source = self.worker(self.file)
        self.until(lambda: self.written("vault"), "the first snapshot")
        self.assertEqual(self.select(SUM), [{"total": TOTAL, "commits": 0}])
        lock = self.session("BEGIN; LOCK vault; SELECT 'locked'")
        self.assertEqual(lock.stdout.readline(), "locked\n")
        self.ok("connect", "snapshot", self.file, "db")
        self.until(lambda: any(task["gauges"].get("pending_snapshots") for task in self.tasks("db")), "the snapshot waits")
        self.sql("UPDATE accounts SET balance = 0")
        self.until(lambda: self.written("accounts")[-1][1]["balance"] == 0, "the update has arrived")
        self.until(lambda: b"as they were" in self.ok("sql", SUM).err, "the query says the age")
        held = self.fails(1, "may be left", "topic", "compact", "accounts", "--wait", "3s")
        self.assertIn(b"source db has not finished a snapshot", held.out)
        self.assertEqual(self.column("SELECT sum(balance) FROM accounts"), [TOTAL])
        self.assertEqual(self.column("""SELECT balance FROM accounts WHERE _key = '{"id":1}'"""), [1000])
        self.assertNotIn("accounts", self.ok("group", "describe", "connect.db").out.decode())
        lock.kill()
        self.until(lambda: self.column("SELECT sum(balance) FROM accounts") == [0], "the snapshot has ended")
        self.ok("topic", "compact", "accounts")
        self.assertEqual(source.stop(), 0)

    def test_the_cut_at_a_start_is_no_recovery_of_a_blocked_source(self):
        source = self.worker(self.file)
        self.until(lambda: self.written("vault"), "the first snapshot")
        self.sql("TRUNCATE accounts")
        failures = set()

        def has_failed_often():
            failures.update(task["lastError"]["time"] for task in self.tasks("db") if task["lastError"])
            return len(failures) >= 3

        self.until(has_failed_often, "the source has tried three times")
        self.assertNotIn("has recovered", source.log())

    def test_before_the_first_snapshot_has_ended_a_select_waits_and_fails(self):
        self.sql("ALTER TABLE vault ADD note text DEFAULT repeat('x', 5000); ALTER TABLE vault REPLICA IDENTITY FULL")
        self.ok("topic", "create", "vault", "-c", "cleanup.policy=compact", "-c", "max.message.bytes=1024")
        self.fails(1, "too large", "connect", "run", self.file, "-e")
        view = self.insert(SPREAD)
        self.fails(1, "accounts has no complete state yet: the first snapshot of source db has written about",
                   "sql", "SELECT count(*) FROM accounts")
        self.assertIn("has no complete state yet", view.log())
        self.ok("topic", "alter", "vault", "-c", "max.message.bytes=100000")
        self.ok("connect", "run", self.file, "-e")
        self.assertEqual(self.column("SELECT count(*) FROM accounts"), [40])
        self.assertEqual(sum(value["n"] for _, value in self.await_written("spread", 11)), TOTAL)


if __name__ == "__main__":
    unittest.main(verbosity=2)
