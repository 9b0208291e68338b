"""Generated histories of a database under a running connector. At the end the topics and a second database equal the tables.

PESSOA_HISTORIES is their number, and PESSOA_HISTORY_SEED the first seed.
"""
import json
import os
import re
import time
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from capture_histories import History
from capture_world import latest_rows
from connect_servers import Postgres
from connect_world import ConnectWorld, toml_text
from stream_world import Worker
from world import BINARY, PATIENCE

STEPS = 25
HISTORIES = int(os.environ.get("PESSOA_HISTORIES", 2 if os.environ.get("PESSOA_SHORT_TIER") else 40))
FIRST_SEED = int(os.environ.get("PESSOA_HISTORY_SEED", 1))


class Run:
    def __init__(self, world, seed):
        self.world, self.server, self.name = world, world.server, f"h{seed}"
        self.history = History(seed, f"pessoa_{self.name}", self.server.version)
        self.file = Path(world.path(f"{self.name}.toml"))
        self.partitions = self.history.random.choice([1, 3])
        self.worker = None
        self.story = []

    def sql(self, text):
        self.story.append(text)
        return self.server.sql(self.name, text)

    def write_file(self):
        tables = [table.name for table in self.history.tables]
        self.file.write_text(toml_text({
            f"source.{self.name}": {"type": "postgres", "url": self.server.url(self.name), "tables": tables,
                                    "topic": self.name + ".{table}", "truncate": "snapshot", "partitions": self.partitions},
            f"sink.{self.name}_copy": {"type": "postgres", "url": self.server.url(f"{self.name}_copy"), "source": self.name, "create": True,
                                       "topics": [f"{self.name}.{table}" for table in tables]}}))

    def start_worker(self):
        self.story.append("-- a worker starts")
        self.worker = Worker([BINARY, "connect", "run", self.file], self.file.with_suffix(".log"), self.world.env)

    def end_worker(self, kills):
        if worker := self.worker:
            self.worker = None
            worker.process.kill() if kills else worker.process.terminate()
            worker.process.wait(PATIENCE)
            self.story.append(f"-- the worker has {'been killed' if kills else 'stopped'}:\n{worker.log()}")

    def catch_up(self):
        """What it has said, if it is blocked. A killed worker's settings count until its session has expired."""
        deadline = time.monotonic() + PATIENCE
        while True:
            ended = self.world.run_command("connect", "run", self.file, "-e")
            said = ended.err.decode()
            if "have other settings" not in said or time.monotonic() > deadline:
                self.story.append(f"-- run -e:\n{said}")
                return said if ended.status != 0 else None

    def operate(self):
        history = self.history
        draw = history.random.random()
        if draw < 0.2:
            self.end_worker(kills=draw < 0.06) if self.worker else self.start_worker()
        elif draw < 0.21:
            self.story.append("-- a snapshot is requested")
            self.world.ok("connect", "snapshot", self.file, self.name, "--table", "docs")
        elif draw < 0.23 and history.extra not in history.tables:
            self.end_worker(kills=False)
            history.tables.append(history.extra)
            self.write_file()
            if self.catch_up():
                self.sql(f"ALTER PUBLICATION {history.publication} SET TABLE {', '.join(table.name for table in history.tables)}")
        elif self.worker:
            time.sleep(history.random.choice([0, 0.02, 0.1, 0.3]))  # paces the history against the worker

    def differences(self, table):
        columns = self.sql(f"""SELECT attname FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attnum > 0 AND NOT attisdropped
                               AND attgenerated = '' ORDER BY attnum""")
        query = f"SELECT {', '.join(columns)} FROM {{}} ORDER BY id"
        rows = json.dumps(list(latest_rows(self.world.records(f"{self.name}.{table}")).values()))
        fields = {name for row in json.loads(rows) for name in row}
        expected = self.sql(query.format(table))
        found = {"topic": self.server.sql(self.name, query.format(f"json_populate_recordset(NULL::{table}, $rows${rows}$rows$)")),
                 "copy": self.server.sql(f"{self.name}_copy", query.format(table))}
        return ([f"the {place} of {table} differs in {[row[:60] for row in sorted(set(lines) ^ set(expected))]}"
                 for place, lines in found.items() if lines != expected]
                + [f"the topic of {table} has the field {name}" for name in fields - set(columns)])

    def play(self):
        self.sql(self.history.schema())
        self.write_file()
        if said := self.catch_up():
            return f"blocked at the start: {said}"
        if self.history.random.random() < 0.7:
            self.start_worker()
        for _ in range(STEPS):
            self.sql(self.history.step())
            self.operate()
        self.end_worker(kills=False)
        if said := self.catch_up():
            return "blocked" if any(re.search(cause, said) for cause in self.history.causes) else "blocked without a cause"
        return "; ".join(line for table in self.history.tables for line in self.differences(table.name)) or "equal"

    def verdict(self):
        self.server.sql("postgres", f"CREATE DATABASE {self.name}; CREATE DATABASE {self.name}_copy")
        try:
            verdict = self.play()
        except Exception as failure:  # also a statement of the application that has failed
            verdict = repr(failure)
        self.end_worker(kills=True)
        if verdict not in ("equal", "blocked"):
            print(f"history {self.name}: {verdict}", *self.story, sep="\n  ", flush=True)
        slot = f"FROM pg_replication_slots WHERE database = '{self.name}'"
        self.world.until(lambda: not self.server.sql("postgres", f"SELECT 1 {slot} AND active"), "the slot is free")
        self.server.sql("postgres", f"DROP DATABASE {self.name} (FORCE); DROP DATABASE {self.name}_copy (FORCE)")
        if verdict in ("equal", "blocked"):  # each snapshot reads the states of all other connectors
            for connector in (self.name, f"{self.name}_copy"):
                self.world.ok("topic", "delete", f"connect.{connector}", "--yes")
        return verdict


class Oracle(ConnectWorld):
    def test_the_copy_is_equal_or_blocked_with_the_true_cause(self):
        self.server = Postgres(self.addCleanup, "fsync=off", "wal_writer_delay=10ms", "full_page_writes=off", "max_connections=200")
        seeds = range(FIRST_SEED, FIRST_SEED + HISTORIES)
        with ThreadPoolExecutor(6) as pool:
            verdicts = dict(zip(seeds, pool.map(lambda seed: Run(self, seed).verdict(), seeds)))
        counts = Counter(verdicts.values())
        print(f"PostgreSQL {self.server.version}: {counts['equal']} of {HISTORIES} histories end equal, {counts['blocked']} blocked")
        self.assertEqual({seed: verdict for seed, verdict in verdicts.items() if verdict not in ("equal", "blocked")}, {})
        self.assertLessEqual(counts["blocked"], max(1, HISTORIES // 10))


if __name__ == "__main__":
    unittest.main()
