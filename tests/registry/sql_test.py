"""pessoa sql with --decode and --encode."""
import unittest

from records_world import ORDER, RecordsWorld, Running, avro_string, json_lines, order, parse_lines
from registry_world import avro_record, framed
from tier import long_test

SALE = {"id": "long", "customer": "long", "amount": {"type": "bytes", "logicalType": "decimal", "precision": 22, "scale": 2},
        "at": {"type": "long", "logicalType": "timestamp-micros"}}
CUSTOMER = """syntax = "proto3";
import "google/protobuf/timestamp.proto";
message Customer { int64 id = 1; string name = 2; google.protobuf.Timestamp since = 3; %s }"""


class Sql(RecordsWorld):
    def setUp(self):
        super().setUp()
        self.start()

    def rows(self, statement, *flags):
        return parse_lines(self.ok("sql", "--output", "jsonl", *flags, statement).out)

    def prepare_orders(self):
        self.create("orders")
        self.create("shops", compacted=True)
        self.value, self.key = self.add_schema("orders-value", ORDER), self.add_schema("shops-key", '"string"')

    def shop(self, name):
        return framed(self.key, avro_string(name))

    def test_avro_joins_protobuf_across_added_fields_as_json_does(self):
        big = 2**53 + 1  # a double cannot tell it from its neighbour
        sales = [{"id": 2**63 - 1 - i, "customer": big - i % 3, "amount": f"{10**18 + i}.0{i}", "at": f"2026-01-05T10:00:0{i}.00000{i}Z",
                  **({"coupon": f"c{i}"} if i > 4 else {})} for i in range(1, 9)]
        customers = [{"id": big, "name": "Ana", "since": "2026-01-05T10:00:03.5Z"},
                     {"id": big - 1, "name": "Zé", "since": "2020-02-29T00:00:00Z", "tier": "gold"}]
        self.create("sales", "json_sales", "customers", "json_customers", partitions=2)
        for schema, records in ((avro_record("Sale", **SALE), sales[:4]),
                                (avro_record("Sale", **SALE, coupon=(["null", "string"], None)), sales[4:])):
            self.add_schema("sales-value", schema)
            self.ok("produce", "sales", "--encode", stdin=json_lines(records))
        for field, record in zip(("", "string tier = 4;"), customers):
            self.add_schema("customers-value", CUSTOMER % field, extension="proto")
            self.ok("produce", "customers", "--encode", "--key-field", "id", stdin=json_lines([record]))
        self.ok("produce", "json_sales", stdin=json_lines(sales))
        self.ok("produce", "json_customers", "--key-field", "id", stdin=json_lines([{"tier": "", **each} for each in customers]))
        self.assertEqual({value[:5] for topic in ("sales", "customers") for _, value in self.stored(topic)},
                         {framed(number, b"") for number in (1, 2, 3, 4)})

        joined = "FROM {0}sales s LEFT JOIN latest({0}customers) c ON s.customer = c.id "
        each = "SELECT s.id, s.amount, s.at, s.coupon, c.name, c.tier, s.at::timestamptz > c.since AS later " + joined + "ORDER BY s.at"
        totals = "SELECT c.name, sum(s.amount) AS total, max(s.id) AS last, count(s.coupon) AS n " + joined + "GROUP BY 1 ORDER BY 1"
        for statement in (each, totals):
            self.assertEqual(self.ok("sql", "--decode", "--output", "csv", statement.format("")).out,
                             self.ok("sql", "--output", "csv", statement.format("json_")).out)
        self.assertEqual(self.rows(each.format(""), "--decode")[6],
                         {**{name: sales[6][name] for name in ("id", "amount", "at", "coupon")}, "name": "Zé", "tier": "gold",
                          "later": True})
        self.assertIn(f"Ana,{2 * 10**18 + 9}.09,{2**63 - 4},1\n".encode(),
                      self.ok("sql", "--decode", "--output", "csv", totals.format("")).out)

    def test_bad_records_follow_the_policy(self):
        self.prepare_orders()
        bad = (b"k", framed(99, b"\xff"))
        self.write("orders", (framed(77, b""), framed(self.value, order(1))), bad, framed(self.value, order(3)))
        self.fails(1, "offset 0: its value is not JSON.*--decode", "sql", "SELECT id FROM orders")
        self.fails(1, "topic orders, partition 0, offset 1: in its value, schema id 99", "sql", "--decode", "SELECT id FROM orders")
        self.fails(1, "offset 0: in its key", "sql", "--decode", "SELECT _key FROM orders")
        self.assertEqual(self.rows("SELECT id FROM orders", "--decode", "--on-bad-record", "skip"), [{"id": 1}, {"id": 3}])
        self.work("ids", 2, "sql", "--decode", "--on-bad-record", "dead-letter", "INSERT INTO ids SELECT id FROM orders")
        self.assertEqual(self.stored("ids"), [(framed(77, b""), b'{"id":1}'), (None, b'{"id":3}')])
        self.assertEqual(self.stored("sql-ids.dead"), [bad])

    def test_tables_have_decoded_keys_and_forget_replaced_bad_rows(self):
        self.prepare_orders()
        city = self.add_schema("shops-value", avro_record("Shop", city="string"))
        self.write("shops", (self.shop("a"), framed(99, b"")), (self.shop("a"), framed(city, avro_string("Faro"))),
                   (self.shop("b"), framed(city, avro_string("Beja"))), (self.shop("b"), None))
        self.write("orders", (self.shop("x"), framed(self.value, order(1, "a"))), framed(self.value, order(2, "b")))
        select = "SELECT o.id, s.city FROM orders o JOIN shops s ON o.shop = s._key"
        self.assertEqual(self.rows(select, "--decode"), [{"id": 1, "city": "Faro"}])
        self.work("placed", 1, "sql", "--decode", "INSERT INTO placed " + select)
        self.assertEqual(self.stored("placed"), [(self.shop("x"), b'{"id":1,"city":"Faro"}')])
        preview = Running(self, "sql", "--decode", "--follow", "SELECT city FROM shops", "--on-bad-record", "skip")
        preview.until(lambda: preview.out == b'a\tnull\na\t{"city":"Faro"}\nb\t{"city":"Beja"}\nb\tnull\n')
        self.assertEqual(preview.stop(), 0)

    @long_test
    def test_streams_are_joined_and_encoded(self):
        self.prepare_orders()
        self.create("returns")
        self.write("orders", framed(self.value, order(1)), framed(self.value, order(2)))
        self.write("returns", framed(self.value, order(2, "Faro")))
        self.work("pairs", 1, "sql", "--decode", "--encode=orders-value", "--grace", "1m",
                  "INSERT INTO pairs SELECT o.id, r.shop FROM orders o JOIN returns r ON o.id = r.id "
                  "AND r._time BETWEEN o._time AND o._time + interval '1 hour'")
        self.assertEqual(self.stored("pairs"), [(None, framed(self.value, order(2, "Faro")))])

    def test_an_insert_encodes_its_results(self):
        self.prepare_orders()
        self.write("orders", b'{"id":1,"shop":"Porto"}')
        total = self.add_schema("totals-value", avro_record("Total", shop="string", total="long"))
        key = self.add_schema("totals-key", avro_record("Key", shop="string"))
        small = self.add_schema("small-value", avro_record("Small", id="int"))
        grouped = "SELECT shop, sum(id) AS total FROM orders GROUP BY shop"
        self.work("totals", 1, "sql", "--decode", "--encode", "--encode-keys", "INSERT INTO totals " + grouped)
        self.write("orders", framed(self.value, order(2**40)))
        self.work("totals", 2, "sql", "--decode", "--encode", "--encode-keys", "INSERT INTO totals " + grouped)
        self.assertEqual(self.stored("totals")[0], (framed(key, avro_string("Porto")), framed(total, avro_string("Porto") + b"\2")))
        self.assertEqual(self.rows("SELECT _key.shop, total FROM totals", "--decode"), [{"shop": "Porto", "total": 2**40 + 1}])
        self.fails(1, f"--encode-keys by schema id {key}", "sql", "--decode", "--encode", "INSERT INTO totals " + grouped)

        self.work("small.dead", 1, "sql", "--decode", "--encode", "--name", "small", "--on-bad-record", "dead-letter",
                  "INSERT INTO small SELECT id FROM orders")
        self.assertEqual(self.stored("small"), [(None, framed(small, b"\2"))])
        self.assertEqual(self.stored("small.dead"), self.stored("orders")[1:])
        self.fails(1, "cannot be encoded.*small-value", "sql", "--decode", "--encode=small-value", "--on-bad-record", "skip",
                   "INSERT INTO misfits " + grouped)
        self.add_schema("local", avro_record("Local", id={"type": "long", "logicalType": "local-timestamp-millis"}))
        self.fails(2, "local timestamp", "sql", "--encode=local", "--time-zone", "Europe/Berlin", "INSERT INTO local SELECT id FROM orders")
        self.fails(2, "--encode needs INSERT INTO", "sql", "--encode", grouped)
        self.fails(2, "--encode-keys needs GROUP BY", "sql", "--encode-keys", "INSERT INTO totals SELECT id FROM orders")

    def test_a_view_decodes_and_encodes_and_writes_nothing_again_after_a_restart(self):
        self.prepare_orders()
        city = self.add_schema("shops-value", avro_record("Shop", city="string"))
        count = self.add_schema("cities-value", avro_record("Count", city="string", n="long"))
        key = self.add_schema("cities-key", avro_record("Key", city="string"))
        faro, beja = avro_string("Faro"), avro_string("Beja")
        self.write("shops", *((self.shop(name), framed(city, place)) for name, place in (("a", faro), ("b", faro), ("c", beja))))
        view = "sql", "--decode", "--encode", "--encode-keys", "INSERT INTO cities SELECT city, count(*) AS n FROM shops GROUP BY city"
        self.work("cities", 2, *view)
        first = [(framed(key, faro), framed(count, faro + b"\4")), (framed(key, beja), framed(count, beja + b"\2"))]
        self.assertCountEqual(self.stored("cities"), first)
        self.write("shops", (self.shop("c"), None))
        self.work("cities", 3, *view)
        self.assertCountEqual(self.stored("cities"), [*first, (framed(key, beja), None)])

    def test_an_insert_follows_the_newest_schema_and_its_key_is_found(self):
        def add_order(**fields):
            self.add_schema("orders-value", avro_record("Order", **{name: ("long", 0) for name in fields}))
            self.ok("produce", "orders", "--encode", stdin=json_lines([fields]))

        def described(topic):
            return self.ok("topic", "columns", topic, "--output", "json").json()

        self.create("orders")
        add_order(shop=1, amount=10)
        self.add_schema("totals-value", avro_record("Total", store="long", total="long"))
        copy = Running(self, "sql", "--decode", "INSERT INTO copy SELECT * FROM orders")
        totals = Running(self, "sql", "--decode", "--encode",
                         "INSERT INTO totals SELECT shop AS store, sum(amount) AS total FROM orders GROUP BY shop")
        for count in 1, 2:
            for worker, topic in (copy, "copy"), (totals, "totals"):
                worker.until(lambda: self.run_command("consume", topic, "-e", "-f", ".").out.count(b".") == count)
            add_order(shop=1, **({"amount": 20, "tax": 2} if count == 1 else {"net": 5}))
        self.assertEqual(totals.wait(), 1, totals.err)
        self.assertIn("no longer has the column amount", totals.err)
        self.assertEqual(self.rows("SELECT * FROM totals", "--decode"), [{"store": 1, "total": 30}])
        self.assertEqual([described("totals")[name] for name in ("source", "key")], ["registry", [{"name": "store", "column": "store"}]])
        copy.until(lambda: len(self.stored("copy")) == 3)
        self.assertEqual([column["name"] for column in described("copy")["columns"]], ["shop", "net"])

    def test_older_records_get_the_defaults_of_the_newest_schema(self):
        def add(record, **fields):
            self.add_schema("payments-value", avro_record("Payment", amount="long", **fields))
            self.ok("produce", "payments", "--encode", stdin=json_lines([record]))

        self.create("payments")
        add({"amount": 1, "payer": {"id": 1}}, payer=avro_record("Payer", id="long"))
        later = {"payer": avro_record("Payer", id="long", land=("string", "PT")), "currency": (["string", "null"], "EUR")}
        add({"amount": 10, "payer": {"id": 2, "land": "SE"}, "currency": None}, **later)
        add({"amount": 100, "payer": {"id": 3}, "currency": "EUR"}, **later)
        in_euros = "SELECT sum(amount) AS total FROM payments WHERE currency = 'EUR'"
        self.assertEqual(self.rows(in_euros, "--decode"), [{"total": 101}])
        self.assertEqual(self.rows("SELECT payer.land, currency FROM payments", "--decode"),
                         [{"land": "PT", "currency": "EUR"}, {"land": "SE", "currency": None}, {"land": "PT", "currency": "EUR"}])
        self.assertEqual(self.rows("SELECT * FROM payments LIMIT 1", "--decode"),
                         [{"amount": 1, "payer": {"id": 1, "land": "PT"}, "currency": "EUR"}])
        worker = Running(self, "sql", "--decode", "INSERT INTO euros " + in_euros)
        worker.until(lambda: b'{"total":101}' in self.run_command("consume", "euros", "-e").out)

    def test_state_that_is_made_of_keys_needs_the_same_decoding(self):
        self.prepare_orders()
        self.write("orders", (b"a", b'{"id":1}'))
        statement = "INSERT INTO sums SELECT _key AS k, sum(id) AS total FROM orders GROUP BY 1"
        self.work("sums", 1, "sql", statement)
        self.write("orders", (b"a", framed(self.value, order(2))))
        self.fails(1, "with --decode of keys", "sql", "--decode", statement)
        self.work("sums", 2, "sql", "--decode=values", statement)
        self.assertEqual(self.rows("SELECT * FROM sums"), [{"k": "a", "total": 3}])


if __name__ == "__main__":
    unittest.main(verbosity=2)
