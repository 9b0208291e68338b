"""A world with one node and a folder for tables, which pyiceberg and DuckDB judge, and Spark if it is there."""
import json
import os
import re
from pathlib import Path

from connect_world import ConnectWorld
from lake_readers import OWN_COLUMNS, Spark, by_duckdb, by_pyiceberg, open_table
from world import BINARY

HAS_SPARK = "PESSOA_SPARK_JARS" in os.environ


def without_own(rows):
    """The other columns that are not NULL."""
    return [{name: value for name, value in row.items() if name not in OWN_COLUMNS and value is not None} for row in rows]


def unused_files(folder):
    """Those that no snapshot uses, apart from the metadata's versions and the hint."""
    table = open_table(folder)
    used = set()
    for snapshot in table.snapshots():
        used.add(snapshot.manifest_list)
        for manifest in snapshot.manifests(table.io):
            if manifest.manifest_path not in used:
                used.update([manifest.manifest_path], (each.data_file.file_path for each in manifest.fetch_manifest_entry(table.io)))
    return [path for path in folder.rglob("*") if path.is_file() and f"file://{path}" not in used
            and not re.fullmatch(r"v\d+\.metadata\.json|version-hint\.text", path.name)]


class LakeWorld(ConnectWorld):
    def setUp(self):
        super().setUp()
        self.lake = Path(self.path("lake")).resolve()
        self.env.update(TZ="Asia/Tokyo", AWS_EC2_METADATA_DISABLED="true")

    def arguments(self, verb, *more):
        return ["lake", verb, *more, *([] if "--to" in more or "--file" in more else ["--to", str(self.lake)])]

    def fill(self, *arguments):
        """Runs the sink to the end of its topics, and returns what it has said."""
        return self.ok(*self.arguments("run", *arguments), "-e").err.decode()

    def cannot_fill(self, pattern, *arguments):
        return self.fails(1, pattern, *self.arguments("run", *arguments), "-e")

    def lake_worker(self, *arguments):
        return self.spawn([BINARY, *self.arguments("run", *arguments)])

    def verify(self, *arguments):
        ended = self.run_command(*self.arguments("verify", *arguments), "--output", "json")
        (report,) = json.loads(ended.out)["tables"]
        self.assertEqual(ended.status, int(report["differs"]), ended)
        return report

    def create_table_topic(self, name, partitions=1, *settings):
        self.ok("topic", "create", name, "-p", str(partitions),
                *(word for each in ("cleanup.policy=compact", *settings) for word in ("-c", each)))

    def put(self, topic, rows):
        """Of a dictionary by key; None is a tombstone."""
        self.put_records(topic, *((str(key), row and json.dumps(row)) for key, row in rows.items()))

    def describe(self, topic, *columns, **more):
        self.ok("topic", "columns", topic, "--set", "-", stdin=json.dumps({"columns": columns, **more}).encode())

    def table(self, name):
        return open_table(self.lake / name)

    def metadata(self, name):
        """The newest version, and its path."""
        path = max((self.lake / name).glob("metadata/v*.json"), key=lambda each: int(each.name[1:].partition(".")[0]))
        return json.loads(path.read_text()), path

    def total(self, name, what="records"):
        """Of the newest snapshot; 0 while there is none."""
        try:
            return int(self.metadata(name)[0]["snapshots"][-1]["summary"]["total-" + what])
        except (ValueError, IndexError, FileNotFoundError):
            return 0

    def types(self, name):
        return {each.name: str(each.field_type) for each in self.table(name).schema().fields if each.name not in OWN_COLUMNS}

    def rows(self, name, where="true"):
        """On which all readers agree, in the order of partitions and offsets."""
        rows, others = by_duckdb(self.lake / name, where), by_pyiceberg(self.table(name), where)
        for row, other in zip(rows, others):  # pyiceberg makes a NULL list of structs an empty one
            other.update({column: None for column, value in row.items() if value is None and other[column] == []})
        self.assertEqual(others, rows)
        if HAS_SPARK:
            spark = Spark()
            self.assertEqual(spark.rows(spark.table_in(self.lake / name), where.replace('"', '`')), rows)
        return rows

    def by_key(self, name):
        rows = self.rows(name)
        found = {row["_key"]: values for row, values in zip(rows, without_own(rows))}
        self.assertEqual(len(found), len(rows), "a key has two rows")
        return found
