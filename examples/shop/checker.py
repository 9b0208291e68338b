"""Compares every result with the rows that PostgreSQL itself computes from the first database."""
from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from clusters import Site
from pipeline import Pipeline
from postgres import Psql
from programs import PATIENCE, Failure, wait_until

TOPICS = {"customers": "shop.customers", "orders": "shop.orders", "payments": "shop.payments",
          "sales": "sales", "revenue": "revenue", "unpaid": "unpaid", "mails": "mails"}  # by table or view of the first database


def rows_of(database: Psql, name: str, source: str) -> Counter[str]:
    return Counter(database.sql(name, f"SELECT to_jsonb(each_row) FROM {source} each_row"))


def spelt_as(database: Psql, table: str, objects: list[str]) -> Counter[str]:
    """Lets PostgreSQL read JSON objects as rows of that table, so that equal numbers and times have equal text."""
    array = f"[{','.join(objects)}]".replace("'", "''")
    return rows_of(database, "shop", f"jsonb_populate_recordset(NULL::{table}, '{array}')")


def mails_in(outbox: Path) -> list[str]:
    return [json.dumps({"payment": int(file.stem), "body": file.read_text(encoding="utf-8")}) for file in outbox.glob("*.txt")]


def records_in(site: Site, topic: str) -> list[str]:
    """All records of a stream, also those in the bucket; the present rows of a table."""
    return site.run("sql", "--decode=values", "--output", "jsonl", f"SELECT * FROM {topic}").split("\n")[:-1]


def compare(where: str, expected: Counter[str], found: Counter[str]) -> Iterator[str]:
    for word, rows in (("missing", expected - found), ("surplus", found - expected)):
        if rows:
            yield f"{where}: {rows.total()} {word}, such as {next(iter(rows))}"


def differences(pipeline: Pipeline, *mirrors: Site) -> Iterator[str]:
    """The cheap comparisons come first."""
    database = pipeline.database
    expected = {table: rows_of(database, "shop", table) for table in TOPICS}
    for table in TOPICS:
        if not expected[table]:
            yield f"{table} is empty in the first database, so it proves nothing"
        if table == "mails":
            yield from compare("the outbox", expected[table], spelt_as(database, table, mails_in(pipeline.outbox)))
        else:
            yield from compare(f"table {table} of the second database", expected[table], rows_of(database, "reporting", table))
    for site in (pipeline.site, *mirrors):
        for table, topic in TOPICS.items():
            yield from compare(f"topic {topic} in {site.directory.name}", expected[table],
                               spelt_as(database, table, records_in(site, topic)))


def await_exact_results(pipeline: Pipeline, *mirrors: Site, patience: float = PATIENCE) -> None:
    """The first database must stand still."""
    def first_difference() -> str:
        pipeline.check_running()
        try:
            return next(differences(pipeline, *mirrors), "")
        except Failure as failure:  # such as a table that the sink has yet to create
            return str(failure)

    wait_until(first_difference, patience, pause=0.5)


def why_not_evicted(site: Site, topic: str) -> str:
    """A segment's file is named after its first offset. No node may still have the first one of any partition."""
    with site.admin() as admin:
        described = admin.describe_topic(topic)
    if any(each.local_start <= 0 for each in described.partitions):
        return f"a partition of {topic} has evicted no records"
    segments = [file for disk in site.disks for file in disk.glob(f"topics/{described.topic.id}-*/*.log")]
    if not segments:
        return f"found no segments of {topic}"
    return next((f"{file} is still there" for file in segments if int(file.stem) == 0), "")
