"""Histories of a database, drawn from a seed: row changes, migrations, and operations on partitions and on the publication."""
import random
from dataclasses import dataclass, field

WIDTH = 20  # of a partition's range of ids
SLOTS = 6
# Values of added columns, and a type that they can be converted to.
TYPES = {"int": ("id * 3", "bigint"), "numeric(8, 2)": ("id / 7.0", "numeric(12, 4)"), "boolean": ("id % 2 = 0", "varchar(9)"),
         "timestamp(0)": ("timestamp '2026-01-01' + id * interval '1.5 s'", "timestamp(6)"), "varchar(9)": ("'é' || id", "varchar(20)")}


@dataclass
class Table:
    name: str
    has_body: bool = False
    columns: dict = field(default_factory=dict)  # the added ones: their type, or None once that was changed


class History:
    """Each step returns statements. `causes` has patterns of the reasons for which a connector may be blocked after them."""

    def __init__(self, seed, publication, version):
        self.random = random.Random(seed)
        self.publication, self.version = publication, version
        self.tables = [Table("docs", True), Table("small"), Table("events", self.random.random() < 0.5)]
        self.docs, self.small, self.events = self.tables
        self.extra = Table("extra")
        self.partitions = {}  # by slot
        self.names = 0
        self.label = "sad"
        self.causes = []

    def new_name(self, prefix):
        self.names += 1
        return f"{prefix}{self.names}"

    def schema(self):
        statements = ["CREATE TYPE mood AS ENUM ('sad', 'fine')"]
        for table in (*self.tables, self.extra):
            statements.append(f"CREATE TABLE {table.name} (id int PRIMARY KEY, v int, m mood{', body text' if table.has_body else ''})"
                              + (" PARTITION BY RANGE (id)" if table is self.events else ""))
            if table.has_body:
                statements.append(f"ALTER TABLE {table.name} ALTER body SET STORAGE EXTERNAL, REPLICA IDENTITY FULL")
        statements += [self.create_partition(), self.create_partition(), *(self.insert(table) for table in (*self.tables, self.extra))]
        return ";\n".join(statements)

    def step(self):
        steps = {self.change_rows: 40, self.transaction: 8, self.add_column: 6, self.drop_column: 2, self.rename_column: 2,
                 self.change_type: 3, self.rewrite: 2, self.vacuum: 2, self.truncate: 2, self.rename_label: 1, self.lose_identity: 2,
                 self.replace_table: 1, self.recreate_key: 1, self.change_key: 0.1, self.create_partition: 4, self.attach: 4,
                 self.remove_partition: 4, self.change_detached: 2, self.change_unlogged: 1, self.unpublish: 2, self.filter_rows: 1,
                 self.publish_inserts: 1, self.recreate_publication: 0.2}
        return self.random.choices(list(steps), list(steps.values()))[0]()

    # -- rows ---

    def some_table(self):
        return self.random.choice(self.tables)

    def insert(self, table, into=None, slot=None):
        if table is self.events and slot is None:
            slot = self.random.choice(sorted(self.partitions))
        first = (slot or 0) * WIDTH
        ids = self.random.sample(range(first, first + WIDTH), 5)
        values = {"id": "id", "v": self.random.randrange(100), "m": f"'{self.label}'",
                  **({"body": "repeat(md5(id::text), 100)"} if table.has_body else {}),
                  **{name: TYPES[kind][0] for name, kind in table.columns.items() if kind}}
        return (f"INSERT INTO {into or table.name} ({', '.join(values)}) SELECT {', '.join(map(str, values.values()))} "
                f"FROM unnest(ARRAY{ids}) AS id ON CONFLICT DO NOTHING")

    def change_rows(self, table=None):
        table = table or self.some_table()
        some = f"id % 4 = {self.random.randrange(4)}"
        return self.random.choice([
            self.insert(table), self.insert(table), f"UPDATE {table.name} SET v = v + 1 WHERE {some}",
            f"DELETE FROM {table.name} WHERE {some}",
            f"UPDATE {table.name} SET id = id # 1 WHERE {some} AND id # 1 NOT IN (SELECT id FROM {table.name})"])

    def transaction(self):
        return "; ".join(["BEGIN", *(self.change_rows() for _ in range(3)), self.random.choice(["COMMIT", "COMMIT", "ROLLBACK"])])

    # -- migrations ---

    def add_column(self):
        table, name, kind = self.some_table(), self.new_name("c"), self.random.choice(sorted(TYPES))
        how = self.random.choice(["", "", "DEFAULT 7", "DEFAULT (random() * 100)::int", None])
        if how is None:
            return f"ALTER TABLE {table.name} ADD {name} int GENERATED ALWAYS AS (length('{name}')) STORED"
        table.columns[name] = "int" if how else kind
        return f"ALTER TABLE {table.name} ADD {name} {table.columns[name]} {how}"

    def alter_column(self, alter):
        table = self.some_table()
        if not table.columns:
            return self.add_column()
        return f"ALTER TABLE {table.name} " + alter(table, self.random.choice(sorted(table.columns)))

    def drop_column(self):
        def alter(table, name):
            if table.columns[name] and self.random.random() < 0.3:
                return f"DROP {name}, ADD {name} {table.columns[name]}"
            del table.columns[name]
            return f"DROP {name}"

        return self.alter_column(alter)

    def rename_column(self):
        def alter(table, name):
            table.columns[new := self.new_name("c")] = table.columns.pop(name)
            return f"RENAME {name} TO {new}"

        return self.alter_column(alter)

    def change_type(self):
        def alter(table, name):
            kind, table.columns[name] = table.columns[name], None
            return f"ALTER {name} DROP DEFAULT" + (f", ALTER {name} TYPE {TYPES[kind][1]}" if kind else "")

        return self.alter_column(alter)

    def rewrite(self):
        table = self.some_table()
        column = "v" if table is self.events else self.random.choice(["id", "v"])
        return f"ALTER TABLE {table.name} ALTER {column} TYPE {self.random.choice(['int', 'bigint'])} USING {column} # 1"

    def some_relation(self):
        return self.random.choice([*(table.name for table in self.tables), *self.partitions.values()])

    def vacuum(self):
        return f"VACUUM FULL {self.some_relation()}"

    def truncate(self):
        return f"TRUNCATE {self.some_relation()}"

    def rename_label(self):
        old, self.label = self.label, self.new_name("label")
        return f"ALTER TYPE mood RENAME VALUE '{old}' TO '{self.label}'"

    def lose_identity(self):
        return f"ALTER TABLE docs REPLICA IDENTITY DEFAULT; {self.change_rows(self.docs)}; ALTER TABLE docs REPLICA IDENTITY FULL"

    def replace_table(self):
        return f"""BEGIN; CREATE TABLE next (LIKE small INCLUDING GENERATED); ALTER TABLE next ADD PRIMARY KEY (id);
                   {self.insert(self.small, 'next')}; DROP TABLE small; ALTER TABLE next RENAME TO small;
                   ALTER INDEX next_pkey RENAME TO small_pkey; COMMIT;
                   {self.change_rows(self.small)}; ALTER PUBLICATION {self.publication} ADD TABLE small"""

    def recreate_key(self):
        return """ALTER TABLE docs DROP CONSTRAINT docs_pkey; INSERT INTO docs (id, v) SELECT id, -1 FROM docs LIMIT 2;
                   DELETE FROM docs WHERE v = -1; ALTER TABLE docs ADD PRIMARY KEY (id)"""

    def change_key(self):
        self.causes.append('the primary key of "public"."small" has changed')
        return "ALTER TABLE small DROP CONSTRAINT small_pkey, ADD PRIMARY KEY (id, m)"

    # -- partitions ---

    def new_partition(self):
        """Its name and slot, after a statement that frees a slot if none is."""
        freed = self.remove_partition() if len(self.partitions) == SLOTS else ""
        slot = self.random.choice([each for each in range(SLOTS) if each not in self.partitions])
        self.partitions[slot] = self.new_name("part")
        return freed, self.partitions[slot], slot

    def identity(self, name):
        return f"ALTER TABLE {name} REPLICA IDENTITY FULL" if self.events.has_body else ""

    @staticmethod
    def bounds(slot):
        return f"FOR VALUES FROM ({slot * WIDTH}) TO ({(slot + 1) * WIDTH})"

    def create_partition(self):
        freed, name, slot = self.new_partition()
        early = f"{self.insert(self.events, slot=slot)}; UPDATE {name} SET v = 0" if self.names > 2 and self.random.random() < 0.3 else ""
        return f"{freed}; CREATE TABLE {name} PARTITION OF events {self.bounds(slot)}; {early}; {self.identity(name)}"

    def attach(self):
        freed, name, slot = self.new_partition()
        statements = f"""{freed}; CREATE TABLE {name} (LIKE events INCLUDING ALL); {self.identity(name)};
                         {self.insert(self.events, name, slot)}; ALTER TABLE events ATTACH PARTITION {name} {self.bounds(slot)}"""
        return f"BEGIN; {statements}; COMMIT" if self.random.random() < 0.3 and not freed else statements

    def remove_partition(self):
        if len(self.partitions) == 1:
            return self.create_partition()
        name = self.partitions.pop(self.random.choice(sorted(self.partitions)))
        return self.random.choice([f"DROP TABLE {name}", f"ALTER TABLE events DETACH PARTITION {name}",
                                   f"ALTER TABLE events DETACH PARTITION {name} CONCURRENTLY"])

    def change_unseen(self, hide, show):
        slot, name = self.random.choice(sorted(self.partitions.items()))
        return "; ".join([hide, f"DELETE FROM {name} WHERE id % 3 = 0", self.insert(self.events, name, slot), show]
                         ).replace("PART ", f"{name} ").replace("BOUNDS", self.bounds(slot))

    def change_detached(self):
        return self.change_unseen("ALTER TABLE events DETACH PARTITION PART ", "ALTER TABLE events ATTACH PARTITION PART BOUNDS")

    def change_unlogged(self):
        return self.change_unseen("ALTER TABLE PART SET UNLOGGED", "ALTER TABLE PART SET LOGGED")

    # -- the publication ---

    def unpublish(self):
        table, alter = self.some_table(), f"ALTER PUBLICATION {self.publication}"
        return f"{alter} DROP TABLE {table.name}; {self.change_rows(table)}; {alter} ADD TABLE {table.name}"

    def filter_rows(self):
        alter = f"ALTER PUBLICATION {self.publication}"
        return f"""{alter} DROP TABLE small; {alter} ADD TABLE small {self.random.choice(['WHERE (id > 9)', '(id, m)'])};
                   {self.change_rows(self.small)}; {alter} DROP TABLE small; {alter} ADD TABLE small"""

    def publish_inserts(self):
        alter = f"ALTER PUBLICATION {self.publication}"
        return f"{alter} SET (publish = 'insert'); {self.change_rows()}; {alter} SET (publish = 'insert, update, delete, truncate')"

    def recreate_publication(self):
        self.causes.append("the log cannot be read: .*publication .* does not exist")
        return f"""DROP PUBLICATION {self.publication}; {self.change_rows()};
                   CREATE PUBLICATION {self.publication} FOR TABLE {', '.join(table.name for table in self.tables)}
                   WITH (publish_via_partition_root = true{', publish_generated_columns = stored' if self.version >= 18 else ''})"""
