"""Generated statements give PostgreSQL's rows, or fail in both. PESSOA_STATEMENTS and PESSOA_SEED choose them."""
import os
import random
import subprocess
import unittest

from connect_servers import Postgres
from csv_statements import COLUMNS, CsvGenerator, make_csv
from rows import as_record, make_rows, rows_of
from sql_world import SqlWorld, parse
from statements import SCHEMA, Generator, quoted
from tier import is_short_tier, long_test
from world import BINARY, PATIENCE, Ended

COUNT = int(os.environ.get("PESSOA_STATEMENTS", "200" if is_short_tier else "400"))
SEED = int(os.environ.get("PESSOA_SEED", "1"))
CLASSES = [r"\w+", r"\W+", r"\S+", r"\s(.)", r"[\w.-]+$", r"[-\w]+$", r"[\W_]+", r"[^\W\d]+", r"[]\w]+\\", r"\\w", r"\[?\w{3,64}",
           r"(?i)é\w+", "[^[:alpha:]]+", *(f"[[:{name}:]]+" for name in "alpha alnum upper lower punct space word graph print".split())]
SPANS = [*(f"interval '{text}'" for text in ("1 day", "24 hours", "1.5 days", "1.5 weeks", "-1 day +02:00:00", "210 days -30 hours")),
         "interval '3 days' / 2", "interval '3 days' / 3", "interval '12 hours' * 2", "-interval '1 day' * 2.5",
         "interval '2 days' - interval '24 hours'", "timestamptz '2026-01-03' - timestamptz '2026-01-01 12:00'"]
SPELLINGS = [
    "SELECT o.id::int, c.name FROM orders o, customers c WHERE c.id = o.customer AND o.qty > 1 ORDER BY 1 LIMIT 5 OFFSET 3",
    "SELECT count(*), min(d.name) FROM orders o, customers d, customers c WHERE c.id = o.customer AND d.land = c.land",
    "SELECT count(*), min(d.name) FROM orders o LEFT JOIN customers c ON c.id = o.customer, customers d WHERE d.id = o.qty",
    "SELECT count(*) FROM orders o, payments p WHERE p.order_id = o.id AND p.at BETWEEN o.at AND o.at + INTERVAL '30' SECOND",
    "SELECT id::int, c.name FROM orders o LEFT JOIN customers c USING (id) ORDER BY 1 OFFSET 9",
    "SELECT land, count(*) FROM orders JOIN customers c USING (id) JOIN customers d USING (land, id) GROUP BY land ORDER BY land",
    "SELECT 1 AS a FROM orders OFFSET 37", "SELECT 1 AS a FROM orders LIMIT 2 OFFSET 3", "SELECT DISTINCT 1 AS a FROM orders OFFSET 1",
    "SELECT since::date AS a, since::date + 30 AS b, since::date - date '2000-01-01' AS c, since::date < '1999-05-01' AS d,"
    " since >= date '1990-01-01' AS e, extract(epoch from since::date) AS f, since::date::text AS g,"
    " extract(hour from since::date + interval '90' minute) AS h, coalesce(since::date, '2001-02-03') AS i FROM customers ORDER BY id",
    "SELECT date '2026-01-05' = '2026-01-05T00:00:00+09:00' AS a, '2026-01-05 23:30-05' = date '2026-01-05' AS b",
    "SELECT at::date, count(*), max(at::date) FROM orders GROUP BY 1",
    "SELECT '2026-01-05 23:30-05'::date AS a, timestamptz '2026-01-05 23:30Z'::date AS b, date '2026-03-01' - '2026-02-01' AS c",
    "SELECT (INTERVAL '1.5' SECOND)::text AS a, (INTERVAL '-2' DAY)::text AS b, (INTERVAL '36' HOUR)::text AS c",
    "SELECT date_part('second', at)::text AS a, mod(price, 7) AS b, mod(-7, 2) AS c, greatest(qty, price, 2) AS d,"
    " least(qty, customer)::int AS e, greatest(shop, note) AS f, least(NULL, NULL) AS g FROM orders ORDER BY id",
    "SELECT 100 * sum(CASE WHEN qty > 1 THEN 1 ELSE 0 END) / 7 AS a, sum(qty::int) / 7 AS b, sum(qty::bigint) / 7 AS c,"
    " sum(length(note) + 1) / 7 AS d, sum(qty::int + 3000000000) / 7 AS e, sum(qty) / 7 AS f FROM orders",
    "SELECT CASE WHEN 1 = 0 THEN 1 / 0 ELSE 7 END AS a, CASE 2 WHEN 1 THEN 1 / 0 WHEN 2 THEN 3 ELSE 1 % 0 END AS b,"
    " coalesce(NULL, 1, 1 / 0) AS c, true OR 1 / 0 = 1 AS d",
    "SELECT qty::int AS shop, count(*) FROM orders GROUP BY shop, qty ORDER BY 1, 2"]
ATTEMPT = """CREATE FUNCTION attempt(query text) RETURNS text LANGUAGE plpgsql AS $$
    DECLARE result text;
    BEGIN EXECUTE 'SELECT coalesce(jsonb_agg(t), ''[]'') FROM (' || query || ') t' INTO result; RETURN result;
    EXCEPTION WHEN OTHERS THEN RETURN to_json(SQLSTATE || ' ' || SQLERRM); END $$;"""


def start_oracle(on_exit):
    """A server with the database `oracle`, which orders text by its bytes, and has attempt()."""
    server = Postgres(on_exit, "fsync=off", "timezone=UTC", "jit=off")
    server.sql("postgres", "CREATE DATABASE oracle TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C.UTF-8'")
    server.sql("oracle", ATTEMPT)
    return server


class AgainstPostgres(SqlWorld):
    def load(self, server, rng):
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

    def compare_other_spellings(self, server):
        for query in SPELLINGS:
            zone = "UTC" if "FROM" in query else "Asia/Tokyo"
            with self.subTest(query):
                [theirs] = server.sql("oracle", f"SET timezone = '{zone}'; SELECT attempt({quoted(query)})")
                self.assertEqual(self.select(query, "--time-zone", zone), parse(theirs))

    def compare_generated(self, server, statements):
        """Returns how many have failed in both."""
        answers = server.sql("oracle", "".join(f"SELECT attempt({quoted(each.theirs)});\n" for each in statements))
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
        print(f"PostgreSQL {server.version}, seed {SEED}: {len(answers)} statements, {failures} failed, {rows} rows, "
              f"{len(differences)} differ")
        self.assertFalse(bool(differences), "\n".join(sorted(differences, key=len)[:12]))
        self.assertGreater(rows, 5 * len(statements))
        return failures

    def test_generated_statements(self):
        rng, server = random.Random(SEED), start_oracle(self.addCleanup)
        self.load(server, rng)
        for compare in (self.compare_classes_of_characters, self.compare_changes_of_the_clocks, self.compare_other_spellings):
            with self.subTest(compare.__name__):
                compare(server)
        generator = Generator(rng)
        self.assertTrue(0 < self.compare_generated(server, [generator.statement() for _ in range(COUNT)]) < COUNT / 5)

    def compare_csv_files(self, count):
        rng, server = random.Random(SEED), start_oracle(self.addCleanup)
        tables = [f"file{i}" for i in range(8)]
        self.table(tables[0])
        for name in tables:
            text = make_csv(rng)
            server.sql("oracle", f"CREATE TABLE {name} ({','.join(map(' '.join, COLUMNS.items()))});\n"
                                 f"COPY {name} FROM STDIN CSV HEADER;\n{text}\\.\n")
            self.ok("produce", name, "-f", "csv", *(["--key-field", "id"] if name == tables[0] else ["--create"]), stdin=text.encode())
        generator = CsvGenerator(rng, tables)
        self.assertLessEqual(self.compare_generated(server, [generator.statement() for _ in range(count)]), count / 20)

    def test_csv_files_with_empty_cells(self):
        self.compare_csv_files(100 if is_short_tier else 200)

    @long_test
    def test_1000_statements_over_csv_files(self):
        self.compare_csv_files(1000)


if __name__ == "__main__":
    unittest.main(verbosity=2)
