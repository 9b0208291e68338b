"""The expressions of pessoa streams and of connectors, on records as our other tools write them."""
import json
import random
import unittest
from pathlib import Path

from stream_world import StreamWorld
from tier import is_short_tier, long_test
from world import BINARY

MINUTE = 1767607200000  # 2026-01-05T10:00:00Z
ROW = ("1", '{"id":1,"name":"one","land":"PT","at":"2026-01-05T10:00:05Z"}')
DELETION = ("1", None)


class Expressions(StreamWorld):
    def setUp(self):
        super().setUp()
        self.names = 0

    def name(self):
        self.names += 1
        return f"t{self.names}"

    def topic(self, *records, partitions=1):
        """A new one, with pairs of key and value, or with the partition as a third."""
        name = self.name()
        self.ok("topic", "create", name, "-p", str(partitions))
        self.produce(name, [dict(zip(("key", "value", "partition"), each)) for each in records], "-f", "json")
        return name

    def members(self, name, *values):
        return self.topic(*(("k", json.dumps({name: each})) for each in values))

    def preview(self, topic, *flags):
        return self.ok("streams", "run", "try", "--from", topic, "-e", *flags)

    def refuses(self, pattern, topic, *flags):
        return self.fails(1, pattern, "streams", "run", "try", "--from", topic, "-e", *flags)

    def records(self, topic):
        lines = self.run_command("consume", topic, "-o", "start", "-e", "-f", "json").out.decode().splitlines()
        return [(record["key"], record["value"]) for record in map(json.loads, lines)]

    def copy(self, topic, *flags):
        """Starts a worker, for written(). Each needs seconds to get its tasks, so a test starts all of them first."""
        output = self.name()
        return self.worker(output + "-app", "--from", topic, "--to", output, *flags), output

    def written(self, copy, count):
        worker, output = copy
        self.until(lambda: worker.process.poll() is not None or len(self.records(output)) >= count, f"{count} records")
        self.assertEqual(worker.stop(), 0, worker.log())
        return self.records(output)

    def sink(self, topic, **expressions):
        """Runs a file sink. Returns how it has ended, and the keys and values in its files."""
        name = self.name()
        settings = {"type": "file", "topics": [topic], "directory": self.path(name), **expressions}
        config = Path(self.path(name + ".toml"))
        config.write_text(f"[sink.{name}]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items()))
        ended = self.run_command("connect", "run", str(config), "-e")
        lines = [line for file in sorted(Path(self.path(name)).rglob("*.jsonl")) for line in file.read_text().splitlines()]
        return ended, [(record["key"], record["value"]) for record in map(json.loads, lines)]


class Numbers(Expressions):
    def test_of_3000_csv_orders_sql_the_flags_and_a_connector_pass_the_rows_that_python_computes(self):
        chance = random.Random(60)
        orders = [{"id": str(number), "amount": f"{chance.randrange(20000) / 100:.2f}", "qty": str(chance.randint(1, 12)),
                   "stock": str(chance.randint(1, 120)), "paid": chance.choice(["true", "false"]),
                   "discount": chance.choice(["", "5", "15"])} for number in range(3000)]
        self.ok("topic", "create", "orders", "-p", "3")
        self.produce("orders", [",".join(orders[0]), *(",".join(order.values()) for order in orders)], "-f", "csv")
        conditions = {
            "value->>'amount' > 100": lambda order: float(order["amount"]) > 100,
            "value->>'amount' < 100": lambda order: float(order["amount"]) < 100,
            "value->>'qty' = 7": lambda order: int(order["qty"]) == 7,
            "value->>'qty' <= value->>'stock'": lambda order: int(order["qty"]) <= int(order["stock"]),
            "value->>'discount' < 10": lambda order: order["discount"] == "5",
            "value->>'paid' AND value->>'qty' BETWEEN 2 AND 10": lambda order: order["paid"] == "true" and 2 <= int(order["qty"]) <= 10}
        for condition, holds in list(conditions.items())[::5 if is_short_tier else 1]:
            expected = sorted(order["id"] for order in orders if holds(order))
            self.assertTrue(100 < len(expected) < 2900)
            with self.subTest(flag=condition):
                lines = self.preview("orders", "--where", condition).out.splitlines()
                self.assertTrue(sorted(json.loads(line)["id"] for line in lines) == expected, f"{len(lines)} rows")
            with self.subTest(sql=condition):
                statement = "SELECT id FROM orders WHERE " + condition.replace("value->>", "").replace("'", "")
                lines = self.ok("sql", "--output", "csv", statement).out.decode().split()[1:]
                self.assertTrue(sorted(lines) == expected, f"{len(lines)} rows")
            with self.subTest(connector=condition):
                ended, records = self.sink("orders", where=condition)
                self.assertEqual(ended.status, 0, ended)
                self.assertTrue(sorted(json.loads(value)["id"] for _, value in records) == expected, f"{len(records)} rows")

    def test_aggregates_take_text_that_is_a_number_and_leave_out_empty_text(self):
        results = self.preview(self.members("n", "9", "", "10.5", 2), "--sum", "sum=value->>'n'", "--max", "max=value->'n'",
                               "--mean", "mean=value->>'n' * 3")
        self.assertEqual(results.out.splitlines()[-1], b'k\t{"sum":21.5,"max":10.5,"mean":21.5}')

    def test_text_that_is_no_number_makes_a_bad_record(self):
        topic = self.members("n", "5", "21,53")
        for condition in ("value->>'n' > 100", "CAST(value->>'n' AS REAL) > 100"):
            with self.subTest(condition):
                reason = "offset 1.*value->>'n' gives the text '21,53' instead of a number"
                self.refuses(reason, topic, "--where", condition)
                ended, _ = self.sink(topic, where=condition)
                self.assertEqual(ended.status, 1, ended)
                self.assertRegex(ended.err.decode(), reason)

    def test_an_expression_that_cannot_be_checked_runs_with_a_warning(self):
        topic, condition = self.members("n", 1, 2), "(SELECT value->>'n') = 2"
        previewed = self.preview(topic, "--where", condition)
        self.assertEqual(previewed.out, b'{"n": 2}\n')
        self.assertEqual(previewed.err.count(b"warning: --where runs without checks, because 'SELECT' at character 2"), 1, previewed)
        ended, records = self.sink(topic, where=condition)
        self.assertEqual(records, [("k", '{"n": 2}')])
        self.assertIn(b"the where expression runs without checks", ended.err)


class EmptyCells(Expressions):
    def setUp(self):
        super().setUp()
        self.produce("orders", ["amount,discount,cancelled", "100,10,1", "50,,", "30,,0"], "--create", "-f", "csv", "-k", "k")

    def net(self, expression):
        ended = self.preview("orders", "--sum", "net=" + expression)
        return json.loads(ended.out.splitlines()[-1].split(b"\t")[1])["net"], ended.err.decode()

    def test_they_take_a_default(self):
        for discount in ("coalesce(value->>'discount',0)", "ifnull(value->'discount',0)", "coalesce(CAST(value->>'discount' AS REAL),0)",
                         "CASE WHEN value->>'discount' IS NULL THEN 0 ELSE value->>'discount' END"):
            with self.subTest(discount):
                net, said = self.net("value->>'amount' - " + discount)
                self.assertEqual(net, 170)
                self.assertNotIn("warning", said)
        for condition in ("NOT coalesce(value->>'cancelled',0)", "CAST(coalesce(value->>'discount',0) AS INTEGER) = 0"):
            with self.subTest(condition):
                self.assertEqual(self.preview("orders", "--where", condition, "--value", "value->>'amount'").out, b"50\n30\n")
                self.assertEqual(len(self.sink("orders", where=condition)[1]), 2)

    def test_without_a_default_they_are_null_with_one_warning(self):
        remedy = "coalesce(value->>'discount', 0)"
        for expression in ("CAST(value->>'amount' AS REAL) - CAST(value->>'discount' AS REAL)", "value->>'amount' - value->>'discount'"):
            with self.subTest(expression):
                net, said = self.net(expression)
                self.assertEqual((net, said.count(remedy)), (90, 1), said)
                ended, _ = self.sink("orders", value=expression)
                self.assertEqual(ended.err.decode().count(remedy), 1, ended)


class Comparisons(Expressions):
    def passed(self, values, condition):
        return [json.loads(line)["n"] for line in self.preview(self.members("n", *values), "--where", condition).out.splitlines()]

    def test_a_long_literal_matches_one_id(self):
        ids = ["89351060000012345671", "89351060000012345672"]
        for condition in (f"value->>'n' = {ids[0]}", f"value->>'n' IN (1, {ids[0]})", f"value->>'n' < {ids[1]}"):
            with self.subTest(condition):
                self.assertEqual(self.passed(ids, condition), ids[:1])

    @long_test
    def test_a_cast_tests_for_an_integer(self):
        self.assertEqual(self.passed(["7", "n/a", "", "7.5", 8], "CAST(value->>'n' AS INTEGER) = value->>'n'"), ["7", 8])

    @long_test
    def test_a_default_of_0_is_before_every_date(self):
        self.assertEqual(self.passed([None, "2025-03-01", "", "2026-03-01"], "coalesce(value->>'n',0) >= '2026-01-01'"), ["2026-03-01"])


class Names(Expressions):
    def warnings(self, topic, *flags):
        return [line for line in self.preview(topic, *flags).err.decode().splitlines() if "warning" in line]

    def test_a_field_that_no_record_has_draws_one_warning(self):
        topic = self.members("amount", 1, 2)
        for flags in (["--sum", "a=value->>'amout'", "--max", "b=value->>'amout'"], ["--where", "value->>'amout' > 1"],
                      ["--select", "a=value->'amout'"]):
            with self.subTest(flags):
                [warning] = self.warnings(topic, *flags)
                self.assertRegex(warning, "'amout'.*missing from all of the first 2 records")
        self.assertEqual(self.warnings(self.topic(), "--sum", "a=value->>'amout'"), [])
        self.assertEqual(self.warnings(self.topic(("k", "{}"), ("k", '{"a":1}')), "--sum", "a=value->>'a'", "--count", "n"), [])

    @long_test
    def test_an_aggregate_of_nothing_but_null_draws_one_warning(self):
        [warning] = self.warnings(self.members("a", None, ""), "--count", "n", "--sum", "total=value->>'a'")
        self.assertIn("the aggregate total gets NULL", warning)

    @long_test
    def test_a_worker_warns_after_1000_records(self):
        worker, _ = self.copy(self.members("amount", *range(2500)), "--sum", "a=value->>'amout'")
        self.until(lambda: "'amout'" in worker.log(), "the worker warns")
        self.assertEqual(worker.stop(), 0, worker.log())
        self.assertEqual(worker.log().count("the first 1,000 records"), 1, worker.log())

    def test_each_name_gives_its_member(self):
        for name in ("a.b", "a[0]", "0", "$x", "1st", 'say "hi"', "größe.cm")[::5 if is_short_tier else 1]:
            with self.subTest(name):
                topic = self.topic(("k", json.dumps({name: "x"})), ("k", "{}"))
                self.assertEqual(self.preview(topic, "--select", f"text=value->>'{name}'", "--select", f"json=value->'{name}'").out,
                                 b'{"text":"x","json":"x"}\n{"text":null,"json":null}\n')


class Times(Expressions):
    WINDOWS = ("--time", "value->>'at'", "--window", "1m", "--grace", "0s", "--count", "n")

    def windows(self, times, *flags):
        """The start and count of each, and the warnings."""
        ended = self.preview(self.members("at", *times), *self.WINDOWS, *flags)
        results = [json.loads(line.split(b"\t")[1]) for line in ended.out.splitlines()]
        return [(each["start"], each["n"]) for each in results], [line for line in ended.err.decode().splitlines() if "warning" in line]

    @long_test
    def test_seconds_five_minutes_apart_are_in_two_windows(self):
        self.assertEqual(self.windows([1767607205, 1767607505.25]), ([(MINUTE, 1), (MINUTE + 300_000, 1)], []))

    def test_every_common_form_is_read(self):
        times = ["2026-01-05 10:00:05.93725+00", "2026-01-05T11:00:05+0100", "2026-01-05T10:00:05Z", "1767607205000", "1767607205",
                 1767607205000, 1767607205000000, 1767607205000000000, MINUTE - 0.01]
        self.assertEqual(self.windows(times), ([(MINUTE, len(times))], []))

    def test_a_time_without_a_zone_is_utc_with_one_notice_unless_a_zone_is_given(self):
        times = ["2026-01-05 10:00:00", "2026-01-05T10:00:59"]
        results, [notice] = self.windows(times)
        self.assertEqual(results, [(MINUTE, 2)])
        self.assertIn("--time-zone", notice)
        self.assertEqual(self.windows(times, "--time-zone", "Europe/Berlin"), ([(MINUTE - 3_600_000, 2)], []))

    def test_small_numbers_are_milliseconds_with_one_warning_unless_a_unit_is_given(self):
        results, [warning] = self.windows([1000, 61_000])
        self.assertEqual(results, [(0, 1), (60_000, 1)])
        self.assertIn("--time-unit", warning)
        self.assertEqual(self.windows([61], "--time-unit", "s"), ([(60_000, 1)], []))
        self.assertEqual(self.windows([1000, 120_000_000], "--time-unit", "ms"), ([(0, 1), (120_000_000, 1)], []))

    def test_mistakes_are_named_with_forms_that_work(self):
        topic = self.members("at", "05/01/2026")
        self.refuses("offset 0.*'05/01/2026' instead of a time such as 2026-", topic, *self.WINDOWS)
        for reason, *flags in [("Europe/Lisbon", *self.WINDOWS, "--time-zone", "Mars"), ("ms, us", *self.WINDOWS, "--time-unit", "h"),
                               ("need --time", "--time-unit", "s")]:
            self.fails(2, reason, "streams", "run", "try", "--from", topic, *flags)

    def test_produce_and_consume_read_the_times_of_postgresql(self):
        self.produce("times", [{"value": "a", "timestamp": "2026-01-05 10:00:00+00"}, {"value": "b", "timestamp": MINUTE + 1}],
                     "--create", "-f", "json", "-p", "0")
        for time in ("2026-01-05 11:00:00.001+0100", f"{MINUTE + 1}000"):
            self.assertEqual(self.ok("consume", "times", "-e", "-o", "@" + time).out, b"b\n")


class Tombstones(Expressions):
    def test_they_pass_each_flag_that_reads_the_value(self):
        topic = self.topic(ROW, DELETION, ("2", ROW[1]))
        cases = [["--where", "value->>'land' = 'PT'"], ["--where", "value LIKE '%PT%'"], ["--time", "value->>'at'"],
                 ["--select", "id=key", "--select", "name=value->'name'"], ["--value", "json_object('name', value->>'name')"],
                 ["--key", "key", "--where", "value->>'id' = 1", "--time", "value->>'at'", "--select", "id=value->'id'"]]
        for flags, copy in [(flags, self.copy(topic, *flags)) for flags in (cases[-1:] if is_short_tier else cases)]:
            with self.subTest(flags):
                self.assertIn(DELETION, self.written(copy, 2))

    def test_an_expression_that_tests_for_them_or_reads_only_the_key_decides(self):
        topic = self.topic(ROW, DELETION, ("2", ROW[1]))
        cases = {"value IS NOT NULL AND value->>'id' = 1": [ROW, ("2", ROW[1])], "key = '2'": [("2", ROW[1])]}
        marked = self.copy(topic, "--select", "id=value->'id'", "--select", "gone=value IS NULL")
        for condition, copy in [(condition, self.copy(topic, "--where", condition)) for condition in cases]:
            with self.subTest(condition):
                self.assertEqual(self.written(copy, len(cases[condition])), cases[condition])
                self.assertEqual(self.sink(topic, where=condition)[1], cases[condition])
        self.assertEqual(self.written(marked, 3)[1], ("1", '{"id":null,"gone":1}'))
        self.assertEqual(self.sink(topic, value="coalesce(value, 'gone')")[1][1], ("1", "gone"))

    @long_test
    def test_they_meet_the_terms_that_need_no_value(self):
        wanted, other = self.topic(ROW, ("2", None)), self.topic(DELETION)
        for condition in (f"topic = '{wanted}' AND value->>'id' > 0", f"NOT (topic = '{other}' OR value->>'id' IN (SELECT 0))"):
            with self.subTest(condition):
                previewed = self.preview(wanted, "--from", other, "--where", condition, "--key", "key")
                self.assertEqual(previewed.out.decode(), f"1\t{ROW[1]}\n2\t\n")
                self.assertEqual(self.sink(wanted, where=condition)[1], [ROW, ("2", None)])
                ended, records = self.sink(other, where=condition)
                self.assertEqual((ended.status, records), (0, []))

    def test_a_followed_query_prints_them_as_null(self):
        self.ok("topic", "create", "rows", "-p", "1")
        self.produce("rows", [dict(zip(("key", "value"), each)) for each in (ROW, DELETION)], "-f", "json")
        follower = self.spawn([BINARY, "sql", "--follow", "SELECT name FROM latest(rows)"])
        self.until(lambda: follower.log().count("1\t") == 2, "the row and its deletion")
        self.assertIn("1\tnull\n", follower.log())

    def test_they_pass_a_connector_and_get_their_new_key(self):
        topic = self.topic(ROW, DELETION)
        self.assertEqual(self.sink(topic, where="value->>'land' = 'PT'", key="'k' || key", value="'#' || key")[1],
                         [("k1", "#1"), ("k1", None)])

    def test_a_key_from_the_value_makes_them_bad_records(self):
        topic = self.topic(ROW, DELETION)
        for key in ("value->>'id'", "json_object('id', value->>'id')"):
            with self.subTest(key):
                self.refuses("offset 1.*the tombstone has no key after --key.*value IS NOT NULL AND", topic, "--key", key)
                ended, _ = self.sink(topic, key=key)
                self.assertEqual(ended.status, 1, ended)
                self.assertRegex(ended.err.decode(), "offset 1.*the tombstone has no key")
        self.assertEqual(self.preview(topic, "--key", "coalesce(value->>'id', key)", "--value", "value->>'name'").out, b"1\tone\n1\t\n")

    def test_aggregates_skip_them(self):
        counted = self.preview(self.topic(ROW, DELETION), "--key", "value->>'land'", "--time", "value->>'at'", "--count", "n")
        self.assertEqual(counted.out, b'PT\t{"n":1}\n')
        self.assertIn(b"null key or value: 1", counted.err)


class KeysInTwoPartitions(Expressions):
    SPLIT = "(?s)the key 'ana' of topics? .* is in partitions 0 and 2.*pessoa topic copy"
    COUNT = ("--count", "n", "--no-repartition")

    def test_a_new_application_has_one_total_for_the_key(self):
        topic = self.topic(("ana", "1", 0), ("ana", "1", 2), ("ana", None, 2), (None, "1", 1), partitions=3)
        previewed = self.preview(topic, "--count", "n")
        self.assertEqual(previewed.out, b'ana\t{"n":1}\nana\t{"n":2}\n')
        self.assertIn(b"null key or value: 2", previewed.err)
        count = ["count", "--from", topic, "--to", "counts", "--count", "n"]
        first = self.worker(*count)
        self.read("counts", 2)
        self.assertEqual(first.stop(), 0, first.log())
        self.produce(topic, [{"key": "ana", "value": "1", "partition": 1}], "-f", "json")
        self.worker(*count)
        self.assertEqual(self.read("counts", 3), [("ana", f'{{"n":{n}}}') for n in (1, 2, 3)])
        self.fails(2, "needs an aggregate", "streams", "run", "try", "--from", topic, "--no-repartition")

    def test_state_without_a_repartition_stays(self):
        topic = self.topic(("ana", "1"), partitions=2)
        count = ["count", "--from", topic, "--to", "counts", "--count", "n"]
        first = self.worker(*count, "--no-repartition")
        self.read("counts", 1)
        self.assertEqual((first.stop(), "warning" in first.log()), (0, False), first.log())
        self.produce(topic, [{"key": "ana", "value": "1"}], "-f", "json")
        self.worker(*count)
        self.assertEqual(self.read("counts", 2)[1], ("ana", '{"n":2}'))

    def test_a_preview_and_a_worker_stop(self):
        topic = self.topic(("ana", "1", 0), ("ana", "1", 2), ("ana", "1", 2), ("ben", "1", 1), partitions=3)
        self.refuses(self.SPLIT, topic, *self.COUNT)
        self.fails(1, self.SPLIT, "streams", "run", "count", "--from", topic, "--to", "counts", *self.COUNT)
        self.assertNotIn("ana", dict(self.records("counts")))
        for flags in (["--count", "n", "--key", "key"], ["--where", "1"], ["--where", "key = 'ben'", *self.COUNT]):
            self.assertNotIn(b"warning", self.preview(topic, *flags).err)

    @long_test
    def test_a_worker_remembers_the_keys_of_an_earlier_run(self):
        topic = self.topic(("ana", "1", 0), partitions=3)
        count = ["count", "--from", topic, "--to", "counts", *self.COUNT]
        first = self.worker(*count)
        self.read("counts", 1)
        self.assertEqual(first.stop(), 0, first.log())
        self.produce(topic, [{"key": "ana", "value": "1", "partition": 2}], "-f", "json")
        self.fails(1, self.SPLIT, "streams", "run", *count)
        self.assertEqual(len(self.records("counts")), 1)

    @long_test
    def test_several_topics_must_agree_on_the_partition(self):
        first, same, other = (self.topic(("ana", "1", index), partitions=count) for index, count in ((0, 1), (0, 3), (2, 3)))
        self.refuses(self.SPLIT, first, "--from", other, *self.COUNT)
        self.preview(first, "--from", same, *self.COUNT)
        self.fails(1, self.SPLIT, "streams", "run", "count", "--from", same, "--from", other, "--to", "counts", *self.COUNT)

    @long_test
    def test_many_keys_do_not_hide_it(self):
        self.ok("topic", "create", "many", "-p", "2")
        self.produce("many", (f"{key}\t1" for key in range(150_000)), "-f", "%k\t%v\n", "-p", "0")
        self.produce("many", (f"{key}\t1" for key in range(149_950, 300_000)), "-f", "%k\t%v\n", "-p", "1")
        self.refuses(r"the key '1499\d\d' of topic many is in partitions 0 and 1", "many", *self.COUNT)


if __name__ == "__main__":
    unittest.main(verbosity=2)
