#!/usr/bin/env python3
"""A cluster of PESSOA_OLD_BIN with a query, a sink, a queue and a bucket is upgraded under load, and then uses more features."""
import itertools
import json
import os
import signal
import subprocess
import sys
import threading
from contextlib import ExitStack
from pathlib import Path

from cluster import BINARY, DIES_WITH_US, PATIENCE, environment, reserve_ports
from disks import Scenario, expect, play
from postgres import Postgres
from programs import Service

SHOPS = 5
QUERY = "INSERT INTO totals SELECT shop, count(*) AS sales, sum(id) AS total FROM sales GROUP BY shop"


class Feed:
    """One producer that writes the numbered records from 0 on."""

    def __init__(self, command, per_second):
        self.count, self.ending = 0, threading.Event()
        self.process = subprocess.Popen([*DIES_WITH_US, *command], stdin=subprocess.PIPE, text=True, env=environment())
        self.thread = threading.Thread(target=self.write, args=(per_second,), daemon=True)
        self.thread.start()

    def write(self, per_second):
        for number in itertools.count():
            print(json.dumps({"id": number, "shop": number % SHOPS, "note": "x" * 100}), file=self.process.stdin, flush=True)
            self.count = number + 1
            if self.ending.wait(1 / per_second):
                return

    def finish(self):
        self.ending.set()
        self.thread.join()
        self.process.stdin.close()
        expect(self.process.wait(PATIENCE) == 0, "a producer has failed")


class Pipeline:
    def __init__(self, run, cleanup):
        self.run, self.root, self.workers = run, Path(run.cluster.root), {}
        self.root.chmod(0o711)
        self.database = Postgres(self.root / "postgres", cleanup)
        self.database.sql("reporting", "CREATE TABLE public.copied (id int, shop int, note text)")
        (self.root / "password").write_text(self.database.passwords["postgres"])
        self.done = self.root / "done"
        self.done.touch()
        cleanup.callback(lambda: [worker.stop() for worker in self.workers.values()])
        run.must("topic", "create", "sales", "-p", "3", "-c", "remote.storage.enable=true", "-c", "local.retention.ms=1",
                 "-c", "segment.bytes=16384")
        run.must("topic", "create", "jobs", "-p", "2")
        self.start_workers()
        self.sales, self.jobs = Feed(run.cluster.command("produce", "sales"), 200), Feed(run.cluster.command("produce", "jobs"), 2)

    def sink_file(self, name, settings):
        file = self.root / f"{name}.toml"
        file.write_text(f'[sink.{name}]\ntype = "postgres"\nurl = "postgresql://postgres@127.0.0.1:{self.database.port}/reporting"\n'
                        f'password = {{ file = "password" }}\ntable = "public.{name}"\n{settings}\n')
        return str(file)

    def start_workers(self):
        command = self.run.cluster.command
        for name, words in {"query": command("sql", QUERY),
                            "sink": command("connect", "run", self.sink_file("copied", 'topics = ["sales"]')),
                            "queue": [*command("queue", "work", "work", "--from", "jobs"), "--", "sh", "-c", 'echo "$(cat)" >> "$0"',
                                      self.done]}.items():
            if name in self.workers:
                expect(self.workers[name].stop(signal.SIGTERM) == 0, f"the {name} has not stopped cleanly")
            self.workers[name] = Service(words, {}, self.root / f"{name}.log")
            self.workers[name].start()

    def totals(self):
        status, out, _ = self.run.cluster.ask("consume", "totals", "-e")
        return {row["shop"]: (row["sales"], row["total"]) for row in map(json.loads, out.splitlines() if status == 0 else [])}

    def finished_jobs(self):
        return {json.loads(line)["id"] for line in self.done.read_text().split("\n")[:-1]}

    def evicted(self):
        return sum(partition.get("localStart", 0) for partition in self.run.cluster.describe("sales")["partitions"])

    def await_results(self):
        """Of all that has been fed so far."""
        sales, jobs = self.sales.count, self.jobs.count
        for what, has_arrived in {"query": lambda: sum(count for count, _ in self.totals().values()) >= sales,
                                  "sink": lambda: int(self.database.sql("reporting", "SELECT count(*) FROM public.copied")[0]) >= sales,
                                  "queue": lambda: self.finished_jobs() >= set(range(jobs))}.items():
            self.run.wait(lambda: self.workers[what].check_running() or has_arrived(), f"the {what} catches up")

    def await_progress(self):
        evicted = self.evicted()
        self.run.wait(lambda: self.evicted() > evicted, "more records leave the disks for the bucket")
        self.await_results()

    def finish(self):
        self.sales.finish()
        self.jobs.finish()
        self.await_results()
        for name, worker in self.workers.items():
            expect("error" not in worker.printed(), f"an error has reached the {name}: {worker.printed()[-2000:]}")
        ids = range(self.sales.count)
        expected = {shop: (len(ids[shop::SHOPS]), sum(ids[shop::SHOPS])) for shop in range(SHOPS)}
        expect(self.totals() == expected, f"the totals are {self.totals()}, not {expected}")
        copied = self.database.sql("reporting", "SELECT id FROM public.copied ORDER BY id")
        expect(copied == list(map(str, ids)), "the sink's table lacks a sale, or has one twice")
        served = sorted(json.loads(record.value)["id"] for record in self.run.served("sales"))
        expect(served == list(ids), "the topic lacks a sale, or has one twice")
        self.run.must("cluster", "verify", "--bucket")
        self.run.say(f"exact: {len(ids)} sales, of which {self.evicted()} are only in the bucket, and {self.jobs.count} jobs")
        return expected


def use_keys(pipeline, totals):
    run = pipeline.run
    run.must("topic", "alter", "totals", "-c", "index.keys=true")
    found = json.loads(run.must("get", "totals", "--field", "shop=1"))
    expect((found["sales"], found["total"]) == totals[1], f"the lookup in the old query's topic gives {found}")
    run.must("topic", "create", "accounts", "-c", "index.keys=true", "-c", "retention.ms=-1")
    statuses = [run.cluster.ask("produce", "accounts", "--key", "a", "--if-absent", stdin="1\n")[0] for _ in range(2)]
    expect(statuses == [0, 6], f"two conditional appends end with {statuses}")


def use_due_times_and_discard(pipeline, _totals):
    run = pipeline.run
    run.must("topic", "alter", "jobs", "-c", "index.due=true")
    run.must("produce", "jobs", "--delay", "1h", stdin='{"id": -1}\n')
    run.must("produce", "jobs", "--delay", "1s", stdin='{"id": -2}\n')
    run.wait(lambda: -2 in pipeline.finished_jobs(), "the old queue runs the job that is due")
    expect(-1 not in pipeline.finished_jobs(), "a job has run before its time")
    run.must("produce", "rejected", "--create", stdin="one\n")
    work = [*run.cluster.command("queue", "work", "failing", "--from", "rejected", "-e"), "--", "sh", "-c", "exit 65"]
    subprocess.run(work, env=environment(), timeout=PATIENCE, check=False)
    expect(run.cluster.ask("status")[0] != 0, "the status hides a dead job")
    run.must("queue", "discard", "failing", "--all")


def use_descriptions_and_select(pipeline, totals):
    run, database = pipeline.run, pipeline.database
    database.sql("reporting", "CREATE TABLE public.chosen (twice int)")
    run.must("connect", "run", pipeline.sink_file("made", 'topics = ["totals"]\ncreate = true'), "-e")
    run.must("connect", "run", pipeline.sink_file("chosen", 'topics = ["sales"]\nselect = "id * 2 AS twice WHERE id < 3"'), "-e")
    made = database.sql("reporting", "SELECT shop, sales, total FROM public.made ORDER BY shop")
    expect(made == [f"{shop}|{sales}|{total}" for shop, (sales, total) in totals.items()], f"the table that the sink has made has {made}")
    expect(database.sql("reporting", "SELECT twice FROM public.chosen ORDER BY 1") == ["0", "2", "4"], "select has chosen other rows")


def use_lake(pipeline, _totals):
    tables = "sales", "totals", "--to", str(pipeline.root / "lake")
    pipeline.run.must("lake", "run", *tables, "-e")
    report = json.loads(pipeline.run.must("lake", "verify", *tables, "--output", "json"))
    expect([table["equal"] for table in report["tables"]] == [pipeline.sales.count, SHOPS], f"verify says {report}")


def use_apply_top_and_status(pipeline, _totals):
    run, file = pipeline.run, pipeline.root / "wanted.toml"
    file.write_text("[topics.orders]\nconfig.retention.ms = '30d'\n[topics.applied]\nconfig.retention.ms = '30d'\n")
    run.must("apply", str(file))
    kept = [run.cluster.describe(topic)["config"]["retention.ms"] for topic in ("orders", "applied")]
    expect(kept == ["2592000000"] * 2, f"after apply, an old and a new topic have the retentions {kept}")
    expect("sales" in run.must("top"), "top does not list the busiest topic")
    run.wait(lambda: run.cluster.ask("status")[0] == 0, "the status is good")


def upgrade_pipeline(run):
    run.cluster.client = run.nodes[0].binary
    with ExitStack() as cleanup:
        pipeline = Pipeline(run, cleanup)
        pipeline.await_progress()
        listeners = [f"127.0.0.1:{reserve_ports(1)}" for _ in run.nodes]
        for node, listener in zip(run.nodes, listeners):
            run.say(f"node {node.id} is upgraded")
            run.cluster.stop([node])
            node.binary, node.extra = BINARY, [*node.extra, "--listeners", f"outside://{listener}"]
            run.start_all()
            pipeline.await_progress()
        run.say("the workers are upgraded")
        run.cluster.client = BINARY
        pipeline.start_workers()
        pipeline.await_progress()
        totals = pipeline.finish()
        for use in use_keys, use_due_times_and_discard, use_descriptions_and_select, use_lake, use_apply_top_and_status:
            use(pipeline, totals)
            run.say(f"{use.__name__}: done")
        info = subprocess.run([BINARY, "cluster", "info", "-b", listeners[0], "--output", "json"], env=environment(), timeout=PATIENCE,
                              check=True, capture_output=True)
        expect([node["rpc"] for node in json.loads(info.stdout)["nodes"]] == listeners, f"a client of the new listener gets {info.stdout}")


if __name__ == "__main__":
    sys.exit(play(Scenario(upgrade_pipeline, binary=os.environ["PESSOA_OLD_BIN"], bucket=True, variables=("PESSOA_BUCKET_INTERVAL=1s",))))
