"""Three workers on three nodes run pipelines, while workers, nodes and servers are killed, and workers are paused beyond their session.

    log       a file that is rotated by renaming -> a topic -> files: each line once, in order
    postgres  a table that pgbench changes -> a topic -> a second table: equal
    search    that topic -> an index: equal
    s3        a topic -> S3 -> a new topic: the same records, in order, once
"""
import argparse
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

from cluster import DIES_WITH_US, Cluster, Trouble, loopback_places, until
from connect_servers import Minio, Postgres, Search
from connect_world import toml_text
from supervised import Worker, check_restarts

ROWS = 20_000
WORKLOAD = f"""
\\set id random(1, {ROWS})
\\set other random(1, {ROWS})
BEGIN;
INSERT INTO accounts VALUES (:id, 0, 'new') ON CONFLICT (id) DO UPDATE SET balance = accounts.balance + 1;
UPDATE accounts SET balance = balance + :id, note = md5(note) WHERE id = :other;
DELETE FROM accounts WHERE id = :other AND balance % 5 = 0;
UPDATE accounts SET id = id + {ROWS} WHERE id = :id AND balance % 7 = 3 AND NOT EXISTS (SELECT FROM accounts WHERE id = :id + {ROWS});
COMMIT;
"""


class Run:
    def __init__(self, root, cleanup, pipelines):
        self.root, self.cleanup, self.pipelines = root, cleanup, pipelines
        self.cluster = Cluster(str(root), loopback_places(3))
        cleanup.callback(self.cluster.close)
        self.servers, self.faults, self.lines, self.pgbench = {}, Counter(), 0, None
        self.config = root / "connectors.toml"
        self.config.write_text(toml_text(self.prepare()))
        self.workers = [Worker(self.cluster.command("connect", "run", str(self.config)), root / f"worker-{n}.log") for n in range(3)]
        for worker in self.workers:
            cleanup.callback(worker.kill)

    def prepare(self):
        objects = {"object_age": "500ms", "object_size": "100KiB"}
        (self.root / "logs").mkdir()
        self.cluster.create_topic("lines", 1)
        sections = {"source.log": {"type": "file", "paths": ["logs/app.log*"], "topic": "lines"},
                    "sink.archive": {"type": "file", "topics": ["lines"], "directory": "archive", "format": "values", **objects}}
        if "postgres" in self.pipelines:
            postgres = self.servers["postgres"] = Postgres(self.cleanup.callback, "wal_sender_timeout=5s")
            postgres.sql("postgres", f"""CREATE TABLE accounts (id int PRIMARY KEY, balance bigint, note varchar(32));
                                         CREATE TABLE copy (LIKE accounts INCLUDING ALL);
                                         INSERT INTO accounts SELECT generate_series(1, {ROWS}), 1, 'old'""")
            (self.root / "workload.sql").write_text(WORKLOAD)
            self.cleanup.callback(self.stop_pgbench)
            database = {"type": "postgres", "url": postgres.url("postgres")}
            sections["source.shop"] = {**database, "tables": ["accounts"], "topic": "accounts", "partitions": 3}
            sections["sink.copy"] = {**database, "topics": ["accounts"], "table": "copy"}
        if "search" in self.pipelines:
            search = self.servers["search"] = Search(self.cleanup.callback)
            sections["sink.search"] = {"type": "elasticsearch", "url": search.url, "topics": ["accounts"], "index": "accounts"}
        if "s3" in self.pipelines:
            bucket = self.servers.setdefault("s3", Minio(self.cleanup.callback)).settings(self.root / "secret")
            sections["source.spread"] = {"type": "file", "paths": ["logs/app.log*"], "topic": "spread", "partitions": 3, "key": "value"}
            sections["sink.lake"] = {**bucket, "topics": ["spread"], "prefix": "lake", "compression": "zstd", **objects, "object_age": "2s"}
            sections["source.back"] = {**bucket, "prefix": "lake", "restore": True, "topic": "restored", "tasks": 3, "interval": "3s"}
        return sections

    def stop_pgbench(self):
        if self.pgbench:
            self.pgbench.kill()
            self.pgbench.wait()

    def write_log(self, stop):
        path = self.root / "logs/app.log"
        for rotation in range(10**6):
            with path.open("a") as file:
                for _ in range(300):
                    if stop.wait(0.01):
                        return
                    text = "".join(f"line {n}\n" for n in range(self.lines, self.lines + 10))
                    self.lines += 10
                    for part in (text[:-3], text[-3:]):
                        file.write(part)
                        file.flush()
            path.rename(f"{path}.{rotation}")

    def wait(self, seconds, changing=True):
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.cluster.check_running()
            for worker in self.workers:
                # A worker that starts while no node answers gives up, as every command does.
                if worker.process.poll() not in (None, 0, -signal.SIGKILL) and "cannot connect" not in worker.log.read_text()[-600:]:
                    raise Trouble(f"a worker has ended with {worker.process.returncode}")
                worker.supervise()
            if changing and "postgres" in self.servers and (not self.pgbench or self.pgbench.poll() is not None):
                command = self.servers["postgres"].command("pgbench", "-n", "-R", "200", "-T", "100000", "-f", self.root / "workload.sql")
                self.pgbench = subprocess.Popen([*DIES_WITH_US, *command], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            time.sleep(0.1)

    def strike(self, choice):
        worker = choice.choice(self.workers)
        if choice.random() < 0.4:
            worker.pause(8)
            self.faults["workers paused"] += 1
        else:
            worker.kill()
            self.faults["workers killed"] += 1
        node = choice.choice(self.cluster.nodes)
        node.end(signal.SIGKILL)
        self.faults["nodes killed"] += 1
        self.wait(choice.uniform(0.5, 2))
        node.start()
        self.cluster.await_health("lines")
        name = choice.choice([*self.servers, None, None])
        if name and (name != "search" or choice.random() < 0.3):  # it takes long to start
            self.servers[name].kill()
            self.faults[f"{name} killed"] += 1
            self.wait(choice.uniform(0.2, 1))
            self.servers[name].start()
        self.wait(choice.uniform(1, 4))

    def consume(self, topic, form):
        return self.cluster.ask("consume", topic, "-o", "start", "-e", "-f", form)[1].splitlines()

    def by_partition(self, topic):
        return sorted(self.consume(topic, "%p %k %v %d\n"), key=lambda line: line[0])

    def differences(self):
        """Of what has arrived so far."""
        lines = [f"line {n}" for n in range(self.lines)]
        files = sorted((self.root / "archive").rglob("*.jsonl"))
        pairs = {"the log's topic": (self.consume("lines", "%v\n"), lines),
                 "the archive": ([line for path in files for line in path.read_text().splitlines()], lines)}
        if "postgres" in self.servers:
            rows, copy = (self.servers["postgres"].sql("postgres", f"SELECT to_json(t) FROM {table} t ORDER BY id")
                          for table in ("accounts", "copy"))
            pairs["the second table"] = (copy, rows)
        if "search" in self.servers:
            found = self.servers["search"].documents("accounts").values()
            pairs["the index"] = (sorted(found, key=lambda row: row["id"]), [json.loads(row) for row in rows])
        if "s3" in self.servers:
            pairs["the spread topic"] = (sorted(self.consume("spread", "%v\n")), sorted(lines))
            pairs["the restored topic"] = (self.by_partition("restored"), self.by_partition("spread"))
        self.sizes = {name: len(expected) for name, (_, expected) in pairs.items()}
        return [f"{name} has {len(found)} of {len(expected)}, first {[pair for pair in zip(found, expected) if pair[0] != pair[1]][:1]}"
                for name, (found, expected) in pairs.items() if found != expected]

    def run(self, seconds, seed):
        stop = threading.Event()
        writer = threading.Thread(target=self.write_log, args=(stop,), daemon=True)
        writer.start()
        self.cleanup.callback(writer.join)
        self.cleanup.callback(stop.set)
        self.wait(1)
        choice, deadline = random.Random(seed), time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.strike(choice)
        stop.set()
        writer.join()
        self.stop_pgbench()
        try:
            until(lambda: self.wait(1, changing=False) or not self.differences(), "all copies equal their sources", 180)
        except Trouble as trouble:
            raise Trouble(f"{trouble}: {self.differences()}\n{self.cluster.ask('connect', 'status')[1]}") from None
        changes = f"; {len(self.consume('accounts', '%o' + chr(10)))} changes" if "postgres" in self.servers else ""
        print(f"equal: {self.sizes}{changes}; {dict(self.faults)}")
        check_restarts(self.workers, self.faults)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=float(os.environ.get("PESSOA_CHAOS_SECONDS", "10")))
    parser.add_argument("--with", dest="pipelines", nargs="*", choices=["postgres", "search", "s3"], default=["postgres"])
    options = parser.parse_args()
    seed = int(os.environ.get("PESSOA_CHAOS_SEED", random.SystemRandom().randrange(10**9)))
    print(f"seed {seed}", flush=True)
    os.environ["no_proxy"] = "*"
    with ExitStack() as cleanup:
        root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-connect-")))
        try:
            Run(root, cleanup, options.pipelines).run(options.seconds, seed)
        except Trouble as trouble:
            print(f"failed: {trouble}", *(f"{log.name}: {log.read_text(errors='replace')[-3000:]}" for log in sorted(root.glob("*.log"))),
                  sep="\n", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
