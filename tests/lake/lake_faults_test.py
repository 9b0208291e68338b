"""A PostgreSQL table with all supported types changes at random, while two workers and three nodes are killed and paused, and
the store refuses requests and loses answers. In the end each reader must have exactly PostgreSQL's rows."""
import argparse
import base64
import datetime
import http.client
import json
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import time
import urllib.parse
from collections import Counter
from contextlib import ExitStack, closing
from decimal import Decimal
from pathlib import Path

from pyiceberg.catalog.rest import RestCatalog

from cluster import Cluster, Trouble, loopback_places
from connect_servers import Minio, Postgres
from connect_world import toml_text
from lake_readers import OWN_COLUMNS, Spark, by_duckdb, by_pyiceberg, open_table, s3_properties
from lake_servers import ReferenceCatalog
from local_server import LocalServer
from s3_stand_in import S3StandIn, refusal
from supervised import Worker

os.environ.update(no_proxy="*", AWS_EC2_METADATA_DISABLED="true")
KEYS = 2000


def as_time(text):
    return datetime.datetime.fromisoformat(text)


# The type, an expression for a random value, and how its text becomes what a reader must have.
COLUMNS = {
    "flag": ("boolean", "random() < 0.5", lambda text: text == "true"),
    "small": ("smallint", "random() * 60000 - 30000", int),
    "large": ("bigint", "(random() - 0.5) * 1.8e19", int),
    "single": ("real", "floor(random() * 1000) / 8", float),
    "wide": ("double precision", "CASE WHEN random() < 0.1 THEN 'NaN' ELSE (random() - 0.5) * 10 ^ (random() * 200 - 100) END",
             lambda text: text if text == "NaN" else float(text)),
    "price": ("numeric(10, 2)", "random() * 2e6 - 1e6", Decimal),
    "huge": ("numeric(38, 10)", "(random() - 0.5)::numeric * 1e27 + random()::numeric", Decimal),
    "free": ("numeric", "random()::numeric * 1e50", str),
    "note": ("text", "repeat(chr(32 + floor(random() * 2000)::int), floor(random() * 30)::int) || E'\\n\"'", str),
    "code": ("varchar(8)", "left(md5(random()::text), 8)", str),
    "raw": ("bytea", "decode(md5(random()::text), 'hex')", lambda text: bytes.fromhex(text[2:])),
    "token": ("uuid", "gen_random_uuid()", str),
    "born": ("date", "date '0001-01-01' + floor(random() * 3652058)::int", datetime.date.fromisoformat),
    "clock": ("time", "time '00:00' + random() * interval '23 hours'", str),
    "local_time": ("timestamp", "timestamp '1900-01-01' + random() * interval '300 years'", as_time),
    "instant": ("timestamptz", "timestamptz '1900-01-01 00:00Z' + random() * interval '300 years'", lambda text: as_time(text + ":00")),
    "span": ("interval", "random() * interval '400 days'", str),
    "facts": ("jsonb", "(ARRAY['null', '\"a\"', '[1.50, {}]', '{\"a\": {\"b\": null}}'])[1 + floor(random() * 4)]::jsonb",
              lambda text: text.replace(" ", "")),
    "state": ("state", "(ARRAY['open', 'paid'])[1 + floor(random() * 2)]::state", str),
    "tags": ("int[]", "ARRAY[1, floor(random() * 9)::int]", lambda text: json.loads(f"[{text[1:-1]}]")),
}


class FaultyProxy(LocalServer):
    """Answers 503 to some requests, and replaces the answers to others."""

    def __init__(self, on_exit, target, faults, generator):
        self.target, self.faults, self.generator, self.is_calm = urllib.parse.urlsplit(target).netloc, faults, generator, False
        super().__init__(on_exit, self.forward)

    def forward(self, request):
        chance = 1 if self.is_calm else self.generator.random()
        if chance < 0.02:
            self.faults["503"] += 1
            return refusal(503, "SlowDown")
        with closing(http.client.HTTPConnection(self.target, timeout=60)) as connection:
            connection.request(request.method, request.path, request.body, dict(request.headers))
            answer = connection.getresponse()
            content = answer.read()
        if chance < 0.1 and request.method in ("PUT", "POST"):
            self.faults["lost answers"] += 1
            return refusal(504, "GatewayTimeout")
        return answer.status, content, {name: answer.headers[name] for name in ("ETag", "Content-Type") if name in answer.headers}


class Run:
    def __init__(self, root, cleanup, is_full, seed):
        self.root, self.generator, self.faults, self.columns = root, random.Random(seed), Counter(), dict(COLUMNS)
        self.cluster = Cluster(str(root), loopback_places(3))
        cleanup.callback(self.cluster.close)
        self.postgres = Postgres(cleanup.callback, "fsync=off", "wal_sender_timeout=3s", "timezone=UTC")
        self.sql(f"""CREATE TYPE state AS ENUM ('open', 'paid');
                     CREATE TABLE t (id int PRIMARY KEY, {', '.join(f'{name} {each[0]}' for name, each in COLUMNS.items())});
                     ALTER TABLE t REPLICA IDENTITY FULL""")
        self.change_rows(500)
        self.bucket = (Minio if is_full else S3StandIn)(cleanup.callback)
        self.catalog = ReferenceCatalog(cleanup.callback, self.bucket) if is_full else None
        self.proxies = [FaultyProxy(cleanup.callback, each.url, self.faults, random.Random(seed))
                        for each in (self.bucket, self.catalog) if each]
        sink = {"type": "iceberg", "topics": ["shop.*"], "interval": "300ms", "keep_snapshots": "2s", "file_size": "256KiB"}
        s3 = {**self.bucket.settings(root / "secret"), "url": self.proxies[0].url, **sink}
        del s3["bucket"]
        sections = {"source.shop": {"type": "postgres", "url": self.postgres.url("postgres"), "tables": ["t"], "topic": "shop.t",
                                    "partitions": 3},
                    "sink.folder": {**sink, "to": "lake"}, "sink.s3": {**s3, "to": "s3://bucket/lake"}}
        if is_full:
            sections["sink.catalog"] = {**s3, "catalog": self.proxies[1].url}
        self.config = root / "connectors.toml"
        self.config.write_text("client.transaction.timeout.ms = 3000\n" + toml_text(sections))
        self.workers = [Worker(self.cluster.command("connect", "run", str(self.config)), root / f"worker-{n}.log") for n in range(2)]
        for worker in self.workers:
            cleanup.callback(worker.kill)

    def sql(self, text):
        return self.postgres.sql("postgres", text)

    def change_rows(self, count):
        values = ", ".join(f"CASE WHEN random() < 0.9 THEN ({each[1]})::{each[0]} END" for each in self.columns.values())
        ids = ", ".join(map(str, self.generator.sample(range(KEYS), count)))
        self.sql(f"""INSERT INTO t SELECT id, {values} FROM unnest(ARRAY[{ids}]) id
                       ON CONFLICT (id) DO UPDATE SET {', '.join(f'{name} = excluded.{name}' for name in self.columns)};
                     DELETE FROM t WHERE id % 211 = {self.generator.randrange(211)}""")

    def add_column(self):
        name, (kind, expression, parse) = f"added_{len(self.columns)}", self.generator.choice(list(COLUMNS.values()))
        default = f" DEFAULT ({expression})::{kind}" if self.generator.random() < 0.2 else ""
        self.sql(f"ALTER TABLE t ADD {name} {kind}{default}")
        self.columns[name] = (kind, expression, parse)

    def wait(self, seconds):
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            for worker in self.workers:
                worker.supervise()
            self.change_rows(20)
            time.sleep(0.1)

    def strike(self, kind):
        self.faults[kind] += 1
        node, worker = self.generator.choice(self.cluster.nodes), self.generator.choice(self.workers)
        if kind == "added columns":
            self.add_column()
        elif kind == "workers killed":
            worker.kill()
        elif kind == "workers paused":
            worker.pause(self.generator.uniform(1, 6))
        elif kind == "nodes killed":
            node.end(signal.SIGKILL)
            self.wait(1)
            node.start()
        else:
            node.pause()
            self.wait(2)
            node.resume()

    def run(self, seconds):
        self.wait(2)
        deadline, kinds = time.monotonic() + seconds, ["added columns", "workers paused", "nodes killed", "workers killed", "nodes paused"]
        while time.monotonic() < deadline or kinds:
            self.strike(kinds.pop(0) if kinds else self.generator.choices(
                ["added columns", "workers paused", "workers killed", "nodes killed", "nodes paused"], [1, 5, 5, 2, 2])[0])
            self.wait(self.generator.uniform(0.5, 4 if seconds > 10 else 1.5))
        for worker in self.workers:
            worker.kill()
        for proxy in self.proxies:
            proxy.is_calm = True
        self.change_rows(20)
        for command in (("connect", "run", str(self.config), "-e"), ("lake", "verify", "--file", str(self.config))):
            ended = subprocess.run(self.cluster.command(*command), capture_output=True, text=True, timeout=300, check=False)
            if ended.returncode != 0:
                raise Trouble(f"{command}: {ended.stdout} {ended.stderr}")

    def expected_rows(self):
        """In base64, because texts have line breaks."""
        cells = ", ".join(f"{name}::text" for name in self.columns)
        row = f"to_json(ARRAY[id::text, {cells}])::text"
        lines = self.sql(f"SELECT replace(encode(convert_to({row}, 'UTF8'), 'base64'), E'\\n', '') FROM t")
        rows = (json.loads(base64.b64decode(line)) for line in lines)
        return {int(row[0]): {"id": int(row[0]), **{name: None if text is None else each[2](text)
                                                    for (name, each), text in zip(self.columns.items(), row[1:])}} for row in rows}

    def read_all(self):
        folder = self.root / "lake/shop_t"
        for place, location, bucket in (("the folder", folder, None), ("S3", "s3://bucket/lake/shop_t", self.bucket)):
            yield f"pyiceberg from {place}", by_pyiceberg(open_table(location, bucket))
            yield f"DuckDB from {place}", by_duckdb(location, bucket=bucket)
        if not self.catalog:
            return
        spark = Spark()
        yield "Spark from the folder", spark.rows(spark.table_in(folder))
        catalog, registered = RestCatalog("reference", uri=self.catalog.url, **s3_properties(self.bucket)), "lake.without_catalog"
        catalog.register_table(registered, open_table("s3://bucket/lake/shop_t", self.bucket).metadata_location)
        name = spark.add_rest_catalog(self.catalog.url, self.bucket)
        yield "Spark from S3", spark.rows(f"{name}.{registered}")
        yield "Spark through the catalog", spark.rows(f"{name}.lake.shop_t")
        yield "pyiceberg through the catalog", by_pyiceberg(catalog.load_table("lake.shop_t"))

    def judge(self):
        expected = self.expected_rows()
        for reader, rows in self.read_all():
            found = {row["id"]: {name: value for name, value in row.items() if name not in OWN_COLUMNS} for row in rows}
            wrong = [(expected.get(key), found.get(key)) for key in expected.keys() | found.keys() if expected.get(key) != found.get(key)]
            if wrong or len(rows) != len(found) or any(row["_rest"] for row in rows):
                raise Trouble(f"{reader}: {len(rows)} rows of {len(expected)}; {len(wrong)} differ, such as {wrong[:1]}")
            print(f"{reader}: {len(rows)} rows and {len(self.columns) + 1} columns are equal")
        logs = "".join(worker.log.read_text() for worker in self.workers)
        if blocked := re.findall(r"(?m)^(?!shop).*: task .* is blocked.*", logs):
            raise Trouble(blocked[0])
        snapshots = open_table(self.root / "lake/shop_t").metadata.last_sequence_number
        print(f"faults: {dict(self.faults)}; snapshots in the folder: {snapshots}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=float(os.environ.get("PESSOA_CHAOS_SECONDS", "60")))
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    parser.add_argument("--full", action="store_true", help="with MinIO, the reference catalog and Spark")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    with ExitStack() as cleanup:
        root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pessoa-lake-"))).resolve()
        run = Run(root, cleanup, options.full, options.seed)
        try:
            run.run(options.seconds)
            run.judge()
        except Trouble as trouble:
            sys.exit(f"{trouble}\n" + "\n".join(worker.log.read_text()[-3000:] for worker in run.workers))


if __name__ == "__main__":
    main()
