"""A world with a PostgreSQL server, and a database for each test with the tables t and copy."""
import json
import subprocess

from connect_servers import Postgres
from connect_world import ConnectWorld


def latest_rows(records):
    """What a table that follows these records would have, by key."""
    rows = {record["key"]: record["value"] for record in records}
    return {key: json.loads(value) for key, value in rows.items() if value is not None}


class CaptureWorld(ConnectWorld):
    @classmethod
    def setUpClass(cls):
        cls.server = Postgres(cls.addClassCleanup, "fsync=off", "wal_sender_timeout=3s", "timezone=Asia/Tokyo", "datestyle=German",
                              "wal_writer_delay=10ms", "max_replication_slots=100")
        cls.databases = 0

    def setUp(self):
        super().setUp()
        type(self).databases += 1
        self.database = f"db{self.databases}"
        self.server.sql("postgres", f"CREATE DATABASE {self.database}")
        self.sql("CREATE TABLE t (id int PRIMARY KEY, v int CHECK (v >= 0)); CREATE TABLE copy (LIKE t INCLUDING ALL)")

    def sql(self, text):
        return self.server.sql(self.database, text)

    def source(self, **more):
        return {"source.shop": {"type": "postgres", "url": self.server.url(self.database), "tables": ["t"], "topic": "shop.{table}",
                                "slot": self.database, **more}}

    def sink(self, **more):
        return {"sink.copy": {"type": "postgres", "url": self.server.url(self.database), "topics": ["shop.t"], "table": "copy", **more}}

    def changes(self, topic="shop.t"):
        return [(each["headers"]["op"], each["key"], each["value"]) for each in self.records(topic)]

    def differences(self, table="t", copy="copy"):
        return self.sql(f"(TABLE {table} EXCEPT ALL TABLE {copy}) UNION ALL (TABLE {copy} EXCEPT ALL TABLE {table}) LIMIT 5")

    def slot(self, column):
        return self.sql(f"SELECT {column} FROM pg_replication_slots WHERE slot_name = '{self.database}'")

    def await_free_slot(self):
        self.until(lambda: self.slot("active") != ["t"], "the slot is free")

    def rows(self, topic="shop.t"):
        return sorted(latest_rows(self.records(topic)).values(), key=lambda row: row["id"])

    def ids(self, topic="shop.t"):
        return [row["id"] for row in self.rows(topic)]

    def request_snapshot(self, sections, *flags):
        return self.ok("connect", "snapshot", self.config(sections), "shop", *flags).err.decode()

    def session(self):
        """A function that runs statements on one connection, and waits for them unless it is told not to."""
        process = subprocess.Popen(self.server.command("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", self.database), stdin=subprocess.PIPE,
                                   stdout=subprocess.PIPE, text=True, bufsize=1)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)

        def run(text, waits=True):
            process.stdin.write(f"{text};\n" + ("SELECT 'done';\n" if waits else ""))
            if waits:
                self.assertIn("done\n", iter(process.stdout.readline, ""))

        return run
