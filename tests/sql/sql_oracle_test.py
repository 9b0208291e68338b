"""Generated statements give PostgreSQL's rows, or fail in both. PESSOA_STATEMENTS and PESSOA_SEED choose them."""
import os
import random
import subprocess
import unittest

from connect_servers import Postgres
from rows import as_record, make_rows, rows_of
from sql_world import SqlWorld, parse
from statements import SCHEMA, Generator, quoted
from world import BINARY, PATIENCE, Ended

COUNT = int(os.environ.get("PESSOA_STATEMENTS", "400"))
SEED = int(os.environ.get("PESSOA_SEED", "1"))
CLASSES = [r"\w+", r"\W+", r"\S+", r"\s(.)", r"[\w.-]+$", r"[-\w]+$", r"[\W_]+", r"[^\W\d]+", r"[]\w]+\\", r"\\w", r"\[?\w{3,64}",
           r"(?i)é\w+", "[^[:alpha:]]+", *(f"[[:{name}:]]+" for name in "alpha alnum upper lower punct space word graph print".split())]
SPANS = [*(f"interval '{text}'" for text in ("1 day", "24 hours", "1.5 days", "1.5 weeks", "-1 day +02:00:00", "210 days -30 hours")),
         "interval '3 days' / 2", "interval '3 days' / 3", "interval '12 hours' * 2", "-interval '1 day' * 2.5",
         "interval '2 days' - interval '24 hours'", "timestamptz '2026-01-03' - timestamptz '2026-01-01 12:00'"]
ATTEMPT = """CREATE FUNCTION attempt(query text) RETURNS text LANGUAGE plpgsql AS $$
    DECLARE result text;
    BEGIN EXECUTE 'SELECT coalesce(jsonb_agg(t), ''[]'') FROM (' || query || ') t' INTO result; RETURN result;
    EXCEPTION WHEN OTHERS THEN RETURN to_json(SQLSTATE || ' ' || SQLERRM); END $$;"""


class AgainstPostgres(SqlWorld):
    def load(self, server, rng):
        server.sql("postgres", "CREATE DATABASE oracle TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C.UTF-8'")
        for name, rows in make_rows(rng).items():
            values = ",".join("(" + ",".join("NULL" if each is None else quoted(str(each)) for each in row.values()) + ")" for row in rows)
            columns = ",".join(map(" ".join, SCHEMA[name].items()))
            server.sql("oracle", f"CREATE TABLE {name} ({columns}); INSERT INTO {name} VALUES {values}")
            if name == "customers":
                outdated = [(str(i), {"id": i, "credit": "n/a"}) for i in range(1, 15)] + [("13", None), ("14", None)]
                self.table(name, outdated + [(str(row["id"]), as_record(row, rng)) for row in rows], 3)
            else:
                self.stream(name, partitions=2)
                self.put(name, [(str(row["id"]), as_record(row, rng)) for row in rows])

    def run_directly(self, statement):
        """As `pessoa sql` starts it, in a third of the time."""
        ended = subprocess.run(["pessoa sql", "--output", "jsonl", statement], executable=BINARY + "-streams", env=self.env,
                               capture_output=True, timeout=PATIENCE)
        return Ended(ended.returncode, ended.stdout, ended.stderr)

    def compare_classes_of_characters(self, server):
        for text in ("São Paulo-1.b_c", "ÉVORA\u2003«Ωμέγα»]\\w", "東京 ٣ €5"):
            query = "SELECT " + ", ".join(f"substring({quoted(text)} from {quoted(pattern)}) AS c{n}" for n, pattern in enumerate(CLASSES))
            [theirs] = server.sql("oracle", f"SELECT attempt({quoted(query)})")
            self.assertEqual(self.select(query), parse(theirs), text)

    def compare_changes_of_the_clocks(self, server):
        for time in ("2026-03-28 01:30", "2026-03-30 00:00", "2026-10-24 01:30", "2026-10-25 00:30Z"):
            query = "SELECT " + ", ".join(
                f"extract(epoch from timestamptz '{time}' + ({span})) AS a{n}, extract(epoch from timestamptz '{time}' - ({span})) AS b{n},"
                f"({span})::text AS c{n}" for n, span in enumerate(SPANS))
            [theirs] = server.sql("oracle", f"SET timezone = 'Europe/Lisbon'; SELECT attempt({quoted(query)})")
            self.assertEqual(self.select(query, "--time-zone", "Europe/Lisbon"), parse(theirs), time)

    def test_generated_statements(self):
        rng = random.Random(SEED)
        server = Postgres(self.addCleanup, "fsync=off", "timezone=UTC", "jit=off")
        self.load(server, rng)
        generator = Generator(rng)
        statements = [generator.statement() for _ in range(COUNT)]
        answers = server.sql("oracle", ATTEMPT + "".join(f"SELECT attempt({quoted(each.theirs)});\n" for each in statements))
        for compare in (self.compare_classes_of_characters, self.compare_changes_of_the_clocks):
            with self.subTest(compare.__name__):
                compare(server)
        differences, failures, rows = [], 0, 0
        for statement, theirs in zip(statements, map(parse, answers), strict=True):
            ours = self.run_directly(statement.ours)
            if isinstance(theirs, str) or ours.status != 0:
                # Class 22 has the errors in data.
                failures += 1
                if not (isinstance(theirs, str) and theirs.startswith("22") and ours.status == 1):
                    differences.append(f"{statement.ours}\n  PostgreSQL: {str(theirs)[:200]}\n  Pessoa: {ours.status} {ours.err[:400]}")
                continue
            expected, found = rows_of(theirs, statement), rows_of(map(parse, ours.out.splitlines()), statement)
            rows += len(expected)
            if found != expected:
                first = next(pair for pair in zip([*expected, None], [*found, None]) if pair[0] != pair[1])
                differences.append(f"{statement.ours}\n  PostgreSQL: {first[0]}\n  Pessoa:     {first[1]}")
        print(f"PostgreSQL {server.version}, seed {SEED}: {COUNT} statements, {failures} failed, {rows} rows, {len(differences)} differ")
        self.assertFalse(bool(differences), "\n".join(sorted(differences, key=len)[:12]))
        self.assertTrue(0 < failures < COUNT / 5 and rows > 5 * COUNT)


if __name__ == "__main__":
    unittest.main()
