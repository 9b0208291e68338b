"""The PostgreSQL sink commits at cuts: each read of its tables shows one commit of the source's database, and never an older one."""
import itertools
import os
import random
import signal
import unittest
from pathlib import Path

from capture_world import CaptureWorld
from tier import long_test
from world import BINARY

SEED = int(os.environ.get("PESSOA_SEED", "1"))
TABLES = ("checking", "savings")
STATE = "SELECT sum(balance), sum(moves) FROM (SELECT balance, moves FROM {0}.checking UNION ALL SELECT balance, moves FROM {0}.savings) s"
HOLD = """CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
          CREATE TRIGGER hold AFTER INSERT ON copied.savings EXECUTE FUNCTION hold()"""
TOO_LARGE = "repeat('x', 3000000)"


def transfer(chance, accounts):
    """One transaction."""
    amount = chance.randint(1, 50)
    return "BEGIN; " + "".join(f"UPDATE {chance.choice(TABLES)} SET balance = balance + {change}, moves = moves + 1 "
                               f"WHERE id = {chance.randint(1, accounts)}; " for change in (amount, -amount)) + "COMMIT;\n"


class Bank(CaptureWorld):
    def open_accounts(self, count):
        self.total = 200 * count
        self.sql("CREATE SCHEMA copied;" + "".join(f"""
            CREATE TABLE {table} (id int PRIMARY KEY, balance int, moves int, note text); ALTER TABLE {table} REPLICA IDENTITY FULL;
            CREATE TABLE copied.{table} (LIKE {table} INCLUDING ALL);
            INSERT INTO {table} SELECT generate_series(1, {count}), 100, 0;""" for table in TABLES))

    def bank(self, **more):
        return self.source(**{"tables": list(TABLES), "partitions": 8, **more})

    def copy(self, **more):
        return self.sink(**{"topics": [f"shop.{table}" for table in TABLES], "table": "copied.{table}", **more})

    def with_little_memory(self, sections):
        config = Path(self.config(sections))
        config.write_text('memory = "1MiB"\n' + config.read_text())
        return str(config)

    def state(self, schema="copied"):
        return self.sql(STATE.format(schema))[0]

    def await_copy(self):
        self.until(lambda: self.state() == self.state("public"), "the copy catches up")
        for table in TABLES:
            self.assertEqual(self.differences(table, f"copied.{table}"), [])

    def await_offsets(self):
        self.until(lambda: {(task["state"], task["lag"]) for task in self.tasks("copy")} == {("running", 0)}, "no task lags")

    def psql(self, text):
        """Runs in the background."""
        script = Path(self.path(f"script-{len(self.workers)}.sql"))
        script.write_text(text)
        return self.spawn(self.server.command("psql", "-XqAt", "-f", str(script), self.database))

    def watch(self, query=STATE.format("copied")):
        self.watcher = self.psql(query + r" \watch 0.005")
        self.until(self.watcher.log, "the first read")

    def assert_whole_reads(self):
        """Returns the number of states that the watcher has seen."""
        self.until(lambda: self.state("public") in self.watcher.log().split(), "the last state is read")
        reads = list(itertools.dropwhile(lambda line: line == "|", self.watcher.log().split()[:-1]))
        self.assertEqual({line.partition("|")[0] for line in reads} - {str(self.total)}, set(), f"seed {SEED}")
        moves = [int(line.partition("|")[2]) for line in reads]
        self.assertEqual(moves, sorted(moves), f"seed {SEED}")
        return len(set(moves))

    def hold_step(self, config):
        """Starts a sink, whose step stays open until the returned function is called."""
        self.sql(HOLD)
        holder = self.session()
        holder("SELECT pg_advisory_lock(1)")
        sink = self.worker(config)
        self.until(lambda: self.sql("SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"), "an insert waits")
        return sink, lambda: holder("SELECT pg_advisory_unlock(1)")

    def await_wait(self, reason):
        self.until(lambda: {task["state"] for task in self.tasks("copy")} == {"waiting"} and reason in str(self.tasks("copy")),
                   f"all tasks wait: {reason}")


class Transfers(Bank):
    def run_transfers(self, faults):
        chance = random.Random(SEED)
        self.open_accounts(40)
        configs = {"source": self.config(self.bank()), "sink": self.config(self.copy())}
        self.watch()
        running = {name: self.worker(config) for name, config in configs.items()}
        self.await_copy()
        writer = self.psql("".join(transfer(chance, 40) + "SELECT FROM pg_sleep(0.003);\n" for _ in range(50_000)))
        for fault in (None, *faults):
            if fault in running:
                running[fault].process.kill()
                running[fault] = self.worker(configs[fault])
            elif fault == "node":
                self.node.end(signal.SIGKILL)
                self.node = self.start(None, "--upkeep-interval", "200ms", "--listen", self.node.rpc, new=False)
            elif fault == "compaction":
                self.ok("topic", "compact", f"shop.{chance.choice(TABLES)}")
            wanted = int(self.state("public").partition("|")[2]) + chance.randint(200, 400)
            self.until(lambda: int(self.state().partition("|")[2]) >= wanted, f"the copy goes on after: {fault}")
        writer.process.kill()
        self.await_copy()
        self.assertGreater(self.assert_whole_reads(), len(faults))
        self.await_offsets()

    def test_every_read_has_the_total(self):
        self.run_transfers(["compaction", "sink"])

    @long_test
    def test_every_read_has_the_total_through_kills(self):
        self.run_transfers(random.Random(SEED).sample(["source", "sink", "node", "compaction"] * 2, 8))

    @long_test
    def test_results_of_a_view_have_the_total_beside_the_tables_of_its_source(self):
        self.open_accounts(40)
        self.sql("CREATE TABLE copied.sums (id int PRIMARY KEY, balance int, moves int)")
        self.catch_up(self.bank())
        self.worker(self.config(self.bank()))
        self.ok("topic", "create", "sums", "-p", "8", "-c", "cleanup.policy=compact")
        self.spawn([BINARY, "sql", """INSERT INTO sums WITH accounts AS (
            SELECT id, balance, moves FROM "shop.checking" UNION ALL SELECT id, balance, moves FROM "shop.savings")
            SELECT id, sum(balance) AS balance, sum(moves) AS moves FROM accounts GROUP BY id"""])
        self.watch("SELECT sum(balance), sum(moves) FROM copied.sums")
        self.worker(self.config(self.copy(topics=["shop.checking", "shop.savings", "sums"])))
        self.await_copy()
        self.until(lambda: self.sql("TABLE copied.sums"), "the first results")
        chance = random.Random(SEED)
        self.sql("".join(transfer(chance, 40) + "SELECT FROM pg_sleep(0.003);" for _ in range(500)))
        self.await_copy()
        self.assertGreater(self.assert_whole_reads(), 1)

    @long_test
    def test_sink_needs_no_right_on_the_source(self):
        self.node = self.start(self.path("secured"), "--secret-file", self.path("secret"))
        self.env["PESSOA_SECRET_FILE"] = self.path("secret")
        self.open_accounts(40)
        self.catch_up(self.bank())
        Path(self.path("password")).write_text("password-of-app\n")
        login = self.ok("user", "create", "app", "--password-file", self.path("password"), "--for", "profile").out
        Path(self.path("login")).write_bytes(login)
        config = self.config(self.copy())
        for operation, kind, pattern in map(str.split, self.ok("connect", "rights", config).out.decode().splitlines()):
            self.ok("acl", "add", "app", operation, f"--{kind}", pattern)
        self.ok("connect", "run", config, "-e", "--client-settings", self.path("login"))
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT xmin::text) FROM copied.pessoa_offsets WHERE partition >= 0"), ["16|1"])
        self.await_copy()

    def test_the_staged_batches_of_a_step_share_their_locks(self):
        self.open_accounts(4800)
        self.sql("""CREATE TABLE seen (locks int);
                    CREATE FUNCTION count_locks() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
                      INSERT INTO seen SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND mode = 'AccessExclusiveLock';
                      RETURN NULL; END $$;
                    CREATE TRIGGER counting AFTER INSERT ON copied.checking EXECUTE FUNCTION count_locks()""")
        self.catch_up(self.bank(partitions=4))
        self.catch_up(self.copy())
        self.await_copy()
        self.assertEqual(self.sql("SELECT count(*) > 1, count(DISTINCT locks) FROM seen WHERE locks > 0"), ["t|1"])

    def test_step_reads_on_when_compaction_has_passed_its_cut(self):
        self.open_accounts(10_000)
        self.sql("UPDATE savings SET note = repeat(md5(id::text), 20)")
        bank = self.bank(partitions=1)
        self.catch_up(bank)
        self.watch()
        _, release = self.hold_step(self.with_little_memory(self.copy()))
        self.sql("UPDATE savings SET moves = 1 WHERE id % 2 = 0")
        self.catch_up(bank)
        self.ok("topic", "compact", "shop.savings")
        release()
        self.await_copy()
        self.assertEqual(self.assert_whole_reads(), 1)

    def test_closing_rolls_the_open_step_back(self):
        self.open_accounts(10_000)
        self.catch_up(self.bank())
        sink, release = self.hold_step(self.with_little_memory(self.copy()))
        sink.process.terminate()
        release()
        self.assertEqual(sink.process.wait(60), 0)
        self.assertEqual((self.state(), self.sql("SELECT max(next_offset) FROM copied.pessoa_offsets")), ("|", ["0"]))
        self.assertIn("20,000 records written", self.catch_up(self.copy()))
        self.await_copy()


class UnfinishedSource(Bank):
    """The source stops at a row that is too large, and goes on when it may skip that."""

    def test_sink_waits_for_the_first_snapshot(self):
        self.open_accounts(20_000)
        self.sql(f"INSERT INTO savings VALUES (0, 0, 0, {TOO_LARGE})")
        for table in TABLES:
            self.ok("topic", "create", f"shop.{table}", "-p", "2", "-c", "cleanup.policy=compact")
        self.watch()
        self.worker(self.config(self.copy()))
        self.await_state("copy", "running")
        source = self.worker(self.with_little_memory(self.bank()))
        self.await_wait("has no complete state yet: the first snapshot of source shop has written about")
        self.assertRegex(self.ok("connect", "status", "copy").out.decode(), r"shop.savings-0: table shop.\w+ has no complete state")
        source.stop()
        self.assertEqual(self.state(), "|")
        self.sql("DELETE FROM savings WHERE id = 0")
        self.catch_up(self.bank(on_bad_record="skip"))
        self.await_copy()
        self.assert_whole_reads()
        self.until(lambda: all((task["state"], task["lastError"]) == ("running", None) for task in self.tasks("copy")), "nothing waits")

    @long_test
    def test_sink_waits_for_the_rest_of_a_transaction(self):
        self.open_accounts(20_000)
        self.catch_up({**self.bank(), **self.copy()})
        before = self.state()
        self.sql(f"""BEGIN; UPDATE checking SET balance = 0, moves = 1; INSERT INTO savings VALUES (0, 0, 0, {TOO_LARGE});
                     UPDATE savings SET balance = 200 WHERE id > 0; COMMIT; DELETE FROM savings WHERE id = 0""")
        source = self.worker(self.with_little_memory(self.bank()))
        self.until(lambda: "is blocked" in source.log(), "the source stops")
        sink = self.worker(self.config(self.copy()), "-e")
        self.await_wait("for a transaction or a snapshot that it has not finished")
        source.stop()
        self.assertEqual(self.state(), before)
        self.catch_up(self.bank(on_bad_record="skip"))
        self.assertEqual(sink.process.wait(60), 0)
        self.assertRegex(self.state(), rf"^{self.total}\|20000$")


class Refusals(Bank):
    def setUp(self):
        super().setUp()
        self.open_accounts(40)
        self.catch_up({**self.bank(), **self.copy()})

    def change(self, statements):
        self.sql(f"BEGIN; UPDATE checking SET moves = moves + 1; UPDATE savings SET moves = moves + 1; {statements}; COMMIT")
        self.catch_up(self.bank())

    def test_refused_row_holds_back_all_tables_until_it_is_taken(self):
        self.sql("ALTER TABLE copied.savings ADD CONSTRAINT covered CHECK (balance >= 0)")
        before = self.state()
        self.change("UPDATE savings SET balance = -1 WHERE id = 7")
        self.is_blocked(self.copy(), "bad record at topic shop.savings.*covered")
        self.worker(self.config(self.copy()))
        self.until(lambda: sorted(task["state"] for task in self.tasks("copy")) == ["blocked"] + ["waiting"] * 15, "one task blocks")
        self.assertEqual(self.state(), before)
        self.sql("ALTER TABLE copied.savings DROP CONSTRAINT covered")
        self.await_copy()

    def test_dead_letter_leaves_the_step_whole_and_is_not_repeated_with_it(self):
        self.sql("""ALTER TABLE copied.checking ADD CHECK (balance >= 0); CREATE SEQUENCE tries;
                    CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS
                        $$BEGIN IF nextval('tries') < 3 THEN PERFORM pg_terminate_backend(pg_backend_pid()); END IF; RETURN NULL; END$$;
                    CREATE CONSTRAINT TRIGGER fail AFTER UPDATE ON copied.savings INITIALLY DEFERRED
                        FOR EACH ROW EXECUTE FUNCTION fail()""")
        self.change("UPDATE checking SET balance = -1 WHERE id = 7")
        said = self.catch_up(self.copy(on_bad_record="dead-letter"))
        self.assertRegex(said, "(?s)is retrying.*80 records written, 0 filtered out, 1 bad")
        self.assertEqual(self.state(), f"{self.total}|80")
        self.assertEqual([each["key"] for each in self.records("connect.copy.dead")], ['{"id":7}'])

    def test_deferrable_constraint_is_checked_at_the_cut_and_then_names_its_record(self):
        self.sql("ALTER TABLE copied.checking ADD FOREIGN KEY (id) REFERENCES copied.savings DEFERRABLE")
        self.change("".join(f"INSERT INTO {table} SELECT generate_series(41, 80), 0, 0;" for table in TABLES))
        self.catch_up(self.copy())
        self.await_copy()
        self.change("INSERT INTO checking VALUES (81, 0, 0)")
        self.is_blocked(self.copy(), r"bad record at topic shop.checking.*\(81\)")
        self.assertIn("1 bad", self.catch_up(self.copy(on_bad_record="skip")))
        self.assertEqual(self.state(), self.state("public"))


class Changes(Bank):
    def test_table_is_altered_in_the_middle_of_a_step(self):
        self.open_accounts(10_000)
        bank = self.bank(partitions=1)
        self.catch_up(bank)
        self.watch()
        sink, release = self.hold_step(self.with_little_memory(self.copy(source="shop", create=True)))
        self.sql("ALTER TABLE savings ADD rate int; UPDATE savings SET rate = 2, moves = 1 WHERE id = 1")
        self.catch_up(bank)
        release()
        self.await_copy()
        self.assert_whole_reads()
        self.assertNotRegex(sink.log(), "retrying|blocked")

    def test_worker_goes_on_when_a_member_that_subscribes_to_the_tables_has_left(self):
        """As a worker of 0.6 does."""
        self.open_accounts(40)
        self.catch_up({**self.bank(), **self.copy()})
        former = self.spawn([BINARY, "consume", "shop.checking", "-g", "connect.copy"])
        self.until(lambda: any(task["owner"] for task in self.tasks("copy")), "the member has partitions")
        sink = self.worker(self.config(self.copy()))
        self.until(lambda: "has 16 tasks" in sink.log(), "the worker has joined")
        former.stop()
        self.sql("UPDATE checking SET moves = 1")
        self.catch_up(self.bank())
        self.await_copy()
        self.await_offsets()

    def test_one_worker_takes_the_tables_when_they_get_an_owner_and_other_topics_stay_shared(self):
        self.open_accounts(40)
        self.sql("CREATE TABLE copied.notes (id int)")
        self.ok("topic", "create", "shop.notes", "-p", "4")
        for table in TABLES:
            self.ok("topic", "create", f"shop.{table}", "-p", "8", "-c", "cleanup.policy=compact")
        config = self.config(self.copy(topics=["shop.notes", "shop.checking", "shop.savings"]))

        def owners(of_notes):
            return {task["owner"] for task in self.tasks("copy") if task["task"].startswith("shop.notes") == of_notes}

        self.watch()
        sinks = [self.worker(config), self.worker(config)]
        self.until(lambda: len(owners(False) - {None}) == 2, "both workers have partitions")
        self.worker(self.config(self.bank()))
        self.await_copy()
        self.until(lambda: (len(owners(False)), len(owners(True) - {None})) == (1, 2), "one worker has the tables")
        chance = random.Random(SEED)
        for number in range(2):
            self.sql("".join(transfer(chance, 40) for _ in range(100)))
            self.produce("shop.notes", [{"id": number}])
            self.await_copy()
            self.await_offsets()
            sinks.append(self.worker(config))
            self.assertEqual(sinks[number].stop(), 0)
        self.sql(transfer(chance, 40))
        self.await_copy()
        self.until(lambda: self.sql("TABLE copied.notes ORDER BY 1") == ["0", "1"], "the notes arrive")
        self.assert_whole_reads()


class ChangedKeys(Bank):
    SUMS = 'INSERT INTO sums SELECT {0}, sum(balance) AS total FROM "shop.checking" WHERE id <= {1} GROUP BY {0}'

    def setUp(self):
        super().setUp()
        self.open_accounts(30)
        self.catch_up(self.bank(partitions=3))
        self.spawn([BINARY, "sql", self.SUMS.format("moves, id", 30)])

    def await_rows(self, count):
        self.until(lambda: self.sql("SELECT to_regclass('sums')") == ["sums"]
                   and self.sql("SELECT count(*), max(id) FROM sums") == [f"{count}|{count}"], f"the copy has {count} rows")

    def test_a_former_key_does_not_delete_the_row_of_a_new_one(self):
        config = self.config(self.sink(topics=["sums"], table="sums", create=True))
        sink = self.worker(config)
        self.await_rows(30)
        self.spawn([BINARY, "sql", self.SUMS.format("id, moves", 20)])
        self.await_rows(20)
        self.await_offsets()
        self.assertEqual(sink.stop(), 0)
        self.assertEqual(self.sql("SELECT count(*) FROM sums"), ["20"])
        self.sql("DROP TABLE sums")
        self.ok("connect", "reset", config, "copy", "--yes")
        self.ok("connect", "run", config, "-e")
        self.assertEqual(self.sql("SELECT count(*) FROM sums"), ["20"])

    def test_a_new_sink_passes_over_the_records_of_another_grouping(self):
        self.until(lambda: b'"id":30' in self.run_command("consume", "sums", "-e").out, "the first results")
        self.spawn([BINARY, "sql", self.SUMS.format("id", 20)])
        self.until(lambda: self.run_command("get", "sums", '{"id":1}').status == 0, "the new results")
        self.worker(self.config(self.sink(topics=["sums"], table="sums", create=True)))
        self.await_rows(20)
        self.assertEqual(self.sql("SELECT * FROM sums WHERE id = 1"), ["1|100"])

    def test_a_table_of_the_user_is_not_emptied(self):
        self.sql("CREATE TABLE sums (id int, moves int, total numeric, PRIMARY KEY (id, moves))")
        self.worker(self.config(self.sink(topics=["sums"], table="sums")))
        self.await_rows(30)
        self.spawn([BINARY, "sql", self.SUMS.format("id, moves", 20)])
        self.until(lambda: "TRUNCATE" in str(self.tasks("copy")), "the sink blocks")
        self.await_rows(30)
        self.sql("TRUNCATE sums")
        self.await_rows(20)


if __name__ == "__main__":
    unittest.main(verbosity=2)
