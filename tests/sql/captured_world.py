"""A world with tables that are captured from PostgreSQL, which judges our results for each row."""
import json
import subprocess

from connect_servers import Postgres
from connect_world import ConnectWorld
from statements import quoted
from table_world import TableWorld
from world import BINARY, PATIENCE

# PostgreSQL reads our result as a value of its own result's type, so that the spelling of a time does not count.
DIFFERENCES = """
    CREATE FUNCTION differences(expression text, source text, ours json) RETURNS SETOF text LANGUAGE plpgsql AS $$
    DECLARE number int; cells text; kind text; theirs text; own text;
    BEGIN
        FOR number, cells IN EXECUTE format('SELECT id, t::text FROM %I t', source) LOOP
            EXECUTE format('SELECT pg_typeof((SELECT %s FROM %I LIMIT 0))::text', expression, source) INTO kind;
            kind = CASE WHEN kind LIKE 'json%' OR kind LIKE '%[]' THEN 'jsonb' ELSE kind END;
            BEGIN
                EXECUTE format(CASE kind WHEN 'jsonb' THEN 'SELECT nullif(to_jsonb(%s), ''null'')::text' ELSE 'SELECT (%s)::text' END
                               || ' FROM %I WHERE id = %s', expression, source, number) INTO theirs;
            EXCEPTION WHEN data_exception OR feature_not_supported THEN theirs = 'fails'; END;
            own = CASE kind WHEN 'jsonb' THEN nullif((ours->number::text)::text, 'null') ELSE ours->>number::text END;
            IF ours->number::text IS NULL THEN own = 'fails'; ELSE EXECUTE format('SELECT %L::%s::text', own, kind) INTO own; END IF;
            IF own IS DISTINCT FROM theirs THEN
                RETURN NEXT format('%s of %s: %L, PostgreSQL %L', expression, cells, own, theirs);
            END IF;
        END LOOP;
    END $$;"""


class CapturedWorld(TableWorld, ConnectWorld):
    def setUp(self):
        super().setUp()
        self.server = Postgres(self.addCleanup, "fsync=off", "jit=off", "timezone=UTC")
        self.sql(DIFFERENCES)
        self.tables = []

    def sql(self, text):
        return self.server.sql("postgres", text)

    def database(self, **settings):
        return {"type": "postgres", "url": self.server.url("postgres"), **settings}

    def follow(self):
        self.catch_up({"source.db": self.database(tables=self.tables, topic="{table}")})

    def create(self, table, columns, rows):
        """Each row gets an `id`, from 0 on."""
        def cell(text):
            return "NULL" if text is None else quoted(str(text))

        values = ", ".join(f"({', '.join(map(cell, [number, *row]))})" for number, row in enumerate(rows))
        self.sql(f"CREATE TABLE {table} (id int PRIMARY KEY, {columns}); ALTER TABLE {table} REPLICA IDENTITY FULL;"
                 f"INSERT INTO {table} VALUES {values}")
        self.tables.append(table)

    def compare(self, table, expressions, zone="UTC"):
        """A row for which PostgreSQL fails must be a bad record."""
        script = f"SET timezone = '{zone}';\n"
        for expression in expressions:
            ended = subprocess.run(["pessoa sql", "--output", "jsonl", "--on-bad-record", "skip", "--time-zone", zone,
                                    f"SELECT id, {expression} AS v FROM {table}"],
                                   executable=BINARY + "-streams", env=self.env, capture_output=True, timeout=PATIENCE)
            self.assertEqual(ended.returncode, 0, ended.stderr.decode())
            # The numbers keep their digits.
            cells = (line.removeprefix('{"id":')[:-1].split(',"v":', 1) for line in ended.stdout.decode().splitlines())
            ours = "{" + ",".join(f"{json.dumps(number)}:{result}" for number, result in cells) + "}"
            script += f"SELECT differences({quoted(expression)}, '{table}', {quoted(ours)});\n"
        differences = self.sql(script)
        with self.subTest(table, zone=zone):
            self.assertFalse(bool(differences), f"{len(differences)} differ:\n" + "\n".join(differences[:40]))
