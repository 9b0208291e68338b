"""A table's key stays in one partition, whoever has written it first."""
import json
import unittest
from pathlib import Path

from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic
from kafka import KafkaAdminClient, KafkaProducer
from kafka.admin import NewPartitions as MorePartitions
from kafka.errors import InvalidPartitionsError

from keys_world import KEYS, ROWS, TABLE, KeysWorld, rows, settings
from secured_world import SecuredWorld
from world import PATIENCE, World

REFUSAL = "compacted and has records.*pessoa topic copy t NEW --partitions 4.*allow.more.partitions=true"


class Following(KeysWorld):
    def test_produce_deletes_the_rows_of_each_client(self):
        for topic in "consistent_random", "fnv1a_random", "kafka-python":
            with self.subTest(topic):
                self.ok("topic", "create", topic, "-p", "4" if topic == "consistent_random" else "7", *TABLE)
                if topic == "kafka-python":
                    producer = KafkaProducer(bootstrap_servers=self.kafka)
                    for key in KEYS:
                        producer.send(topic, b"v", key.encode())
                    producer.close(PATIENCE)
                else:
                    self.librdkafka(topic, KEYS, partitioner=topic)
                self.ok("produce", topic, *ROWS, stdin=rows(KEYS, "NULL"))
                self.assertEqual((len(self.exported(topic)), self.split_keys(topic)), (40, []))
                self.assertEqual(self.ok("consume", topic, "--latest").out, b"")

    def test_a_key_behind_many_records_of_another_is_found(self):
        self.ok("topic", "create", "probe", "-p", "2")
        self.librdkafka("probe", KEYS)
        self.ok("produce", "probe", *ROWS, stdin=rows(KEYS, "v"))
        split = self.split_keys("probe")
        hot = [key for key in KEYS if key not in split]
        self.ok("topic", "create", "t", "-p", "2", *TABLE)
        self.librdkafka("t", hot * 600 + split[:1] + hot * 600)
        self.ok("produce", "t", *ROWS, stdin=rows(split[:1], "NULL"))
        self.assertEqual(self.split_keys("t"), [])

    def test_the_console_and_a_query_follow_it_too(self):
        for topic in "posted", "inserted":
            self.ok("topic", "create", topic, "-p", "4", *TABLE)
            self.librdkafka(topic, KEYS)
        self.start_console().call("POST", "topics/posted/records", [{"key": key, "value": None} for key in KEYS])
        self.ok("produce", "input", "--create", *ROWS, stdin=rows(KEYS, "{}"))
        self.spawn("sql", "INSERT INTO inserted SELECT * FROM input")
        self.until(lambda: len(self.exported("inserted")) == 40, "the query's records")
        for topic in "posted", "inserted":
            self.assertEqual((len(self.exported(topic)), self.split_keys(topic)), (40, []), topic)

    def test_queries_find_the_rows_of_another_partitioner(self):
        self.ok("topic", "create", "people", "-p", "4", *TABLE)
        self.librdkafka("people", KEYS, '{"n":1}')
        self.ok("topic", "create", "orders", "-p", "4")
        self.ok("produce", "orders", *ROWS, stdin=rows(KEYS, '{"n":2}'))
        statements = [f"SELECT count(*) * 20 AS n FROM people WHERE _key = '{key}'" for key in KEYS[:4]]
        for statement in *statements, "SELECT count(*) AS n FROM orders o JOIN people p ON p._key = o._key":
            self.assertEqual(self.ok("sql", "--output", "jsonl", statement).json(), {"n": 20}, statement)

    def test_it_refuses_to_guess_and_each_way_on_works(self):
        self.ok("topic", "create", "t", "-p", "4", *TABLE)
        self.ok("produce", "t", *ROWS, stdin=rows(KEYS, "ours"))
        self.librdkafka("t", KEYS, "theirs")
        self.fails(2, "(?s)fit no single partitioner.*pessoa topic copy t NEW.*setting partitioner", "produce", "t", *ROWS,
                   stdin=rows(KEYS, "NULL"))
        self.assertEqual(len(self.exported("t")), 40)
        self.ok("topic", "copy", "t", "new")
        self.assertEqual(self.ok("consume", "new", "--latest", "-f", "%v\\n").out, b"theirs\n" * 20)
        self.ok("produce", "new", *ROWS, stdin=rows(KEYS, "NULL"))
        self.assertEqual(self.ok("consume", "new", "--latest").out, b"")
        self.ok("produce", "t", "-k", "mine", "-p", "3", stdin=b"v\n")
        self.ok("produce", "t", *ROWS, "--partitioner", "crc32", stdin=rows(["other"], "v"))
        self.librdkafka("t", ["other"])
        self.assertEqual((self.places("t")["mine"], len(self.places("t")["other"])), ({3}, 1))
        self.ok("produce", "t", *ROWS, "--partitioner", "murmur2", stdin=rows(["last"], "v"))
        self.librdkafka("t", ["last"], partitioner="murmur2_random")
        self.assertEqual(len(self.places("t")["last"]), 1)

    def test_aborted_records_do_not_count(self):
        self.ok("topic", "create", "t", "-p", "4", *TABLE)
        self.librdkafka("t", KEYS)
        misplaced = "".join(f"0 {key} v\n" for key in KEYS) + "not a record\n"
        self.fails(1, "", "produce", "t", "--atomic", "-f", "%p %k %v\\n", stdin=misplaced.encode())
        self.ok("produce", "t", *ROWS, stdin=rows(KEYS, "NULL"))
        self.assertEqual(self.split_keys("t"), [])


class Replays(KeysWorld):
    def test_keys_keep_their_partitions_only_in_as_many(self):
        api = self.start_console()
        self.ok("topic", "create", "from", "-p", "3")
        self.librdkafka("from", KEYS)
        export = self.ok("consume", "from", "-e", "-f", "json").out
        ways = {"pipe": lambda topic: self.ok("produce", topic, "-f", "json", stdin=export),
                "http": lambda topic: api.call("POST", f"topics/{topic}/records",
                                               api.request("GET", "topics/from/records?format=jsonl").body)}
        for way, replay in ways.items():
            with self.subTest(way):
                for topic, flags in (f"{way}3", ("-p", "3")), (f"{way}5", ("-p", "5")), (f"{way}-table", ("-p", "3", *TABLE)):
                    self.ok("topic", "create", topic, *flags)
                for topic in f"{way}5", f"{way}-table":
                    self.ok("produce", topic, *ROWS, stdin=rows(KEYS, "ours"))
                    replay(topic)
                    self.assertEqual((len(self.exported(topic)), self.split_keys(topic)), (40, []))
                replay(f"{way}3")
                self.assertEqual(self.places(f"{way}3"), self.places("from"))

    def test_a_given_partitioner_places_keys_anew(self):
        for topic in "from", "to", "direct":
            self.ok("topic", "create", topic, "-p", "3")
        self.librdkafka("from", KEYS)
        self.ok("produce", "direct", *ROWS, stdin=rows(KEYS, "v"))
        self.ok("produce", "to", "-f", "json", "--partitioner", "murmur2", stdin=self.ok("consume", "from", "-e", "-f", "json").out)
        self.assertEqual(self.places("to"), self.places("direct"))

    def test_an_export_without_the_number_goes_by_key_unless_the_partition_is_a_choice(self):
        self.ok("topic", "create", "from", "-p", "3")
        self.librdkafka("from", KEYS)
        for topic, left_out, flags in (("told", {"partitions"}, ("--partitioner", "crc32")),
                                       ("chosen", {"partitions", "offset"}, ())):
            self.ok("topic", "create", topic, "-p", "3")
            lines = [json.dumps({name: each[name] for name in each.keys() - left_out}) for each in self.exported("from")]
            self.ok("produce", topic, "-f", "json", *flags, stdin="\n".join(lines).encode())
            self.assertEqual(self.places(topic), self.places("from"))


class Growth(KeysWorld):
    def count(self, topic="t"):
        return len(self.described(topic)["partitions"])

    def test_every_interface_refuses_a_table_with_records(self):
        self.ok("topic", "create", "t", "-p", "2", *TABLE)
        self.ok("produce", "t", "-k", "a", "-p", "1", stdin=b"v\n")
        self.fails(1, REFUSAL, "topic", "alter", "t", "-p", "4")
        self.assertRegex(self.start_console().request("PATCH", "topics/t", {"partitions": 4}).body.decode(), REFUSAL)
        Path(self.path("wanted.toml")).write_text('[topics.t]\npartitions = 4\nconfig = { "cleanup.policy" = "compact" }\n')
        self.fails(2, "line 2: .*" + REFUSAL, "apply", self.path("wanted.toml"), "--allow-destructive", "--dry-run")
        admin = AdminClient({"bootstrap.servers": self.kafka})
        for validate_only in True, False:
            with self.assertRaisesRegex(KafkaException, REFUSAL) as refused:
                admin.create_partitions([NewPartitions("t", 4)], validate_only=validate_only)["t"].result(PATIENCE)
            self.assertEqual(refused.exception.args[0].code(), KafkaError.INVALID_PARTITIONS)
        python_admin = KafkaAdminClient(bootstrap_servers=self.kafka)
        self.addCleanup(python_admin.close)
        with self.assertRaises(InvalidPartitionsError):
            python_admin.create_partitions({"t": MorePartitions(4)})
        self.assertEqual(self.count(), 2)

        self.ok("topic", "alter", "t", "-c", "allow.more.partitions=true")
        admin.create_partitions([NewPartitions("t", 4)])["t"].result(PATIENCE)
        self.assertEqual(self.count(), 4)

    def test_the_settings_of_the_same_request_count(self):
        self.ok("produce", "t", "--create", "-k", "a", stdin=b"v\n")
        self.fails(1, REFUSAL, "topic", "alter", "t", "-p", "4", *TABLE)
        self.ok("topic", "alter", "t", "-p", "2", *TABLE, "-c", "allow.more.partitions=true")
        self.fails(1, REFUSAL, "topic", "alter", "t", "-p", "4", "-c", "allow.more.partitions=")
        self.ok("topic", "alter", "t", "-p", "4", "-c", "allow.more.partitions=", "-c", "cleanup.policy=delete")

    def test_a_new_table_grows_at_once(self):
        admin = AdminClient({"bootstrap.servers": self.kafka})
        admin.create_topics([NewTopic("t", 20, 1, config={"cleanup.policy": "compact"})])["t"].result(PATIENCE)
        admin.create_partitions([NewPartitions("t", 21)])["t"].result(PATIENCE)
        self.assertEqual(self.count(), 21)

    def test_a_name_alone_makes_no_changelog(self):
        self.ok("topic", "create", "app.store.changelog", *TABLE)
        self.ok("produce", "app.store.changelog", "-k", "a", stdin=b"v\n")
        self.fails(1, "has records", "topic", "alter", "app.store.changelog", "-p", "2")
        self.ok("topic", "create", "app.topology")
        self.ok("topic", "alter", "app.store.changelog", "-p", "2")


class LostLeader(World):
    def test_a_table_does_not_grow_in_doubt_and_other_partitions_take_records(self):
        self.start_three_nodes()
        for topic in "empty", "t":
            self.ok("topic", "create", topic, "-p", "3", "-r", "1", *TABLE)
        placed = self.ok("produce", "t", *ROWS, "--partitioner", "crc32", "--report", "%k %p\\n", stdin=rows(KEYS, "v"))
        self.env["PESSOA_BOOTSTRAP"] = self.nodes[0].rpc
        partitions = self.ok("topic", "describe", "t", "--output", "json").json()["partitions"]
        lost, = (each["index"] for each in partitions if each["leader"] == 3)
        self.nodes[2].end()
        self.fails(3, "not known whether empty", "topic", "alter", "empty", "-p", "4", *settings(self, "default.api.timeout.ms=1000"))
        others = [line for line in placed.out.decode().splitlines() if int(line.split()[1]) != lost]
        again = self.ok("produce", "t", *ROWS, "--report", "%k %p\\n", stdin=rows((line.split()[0] for line in others), "NULL"))
        self.assertEqual(sorted(again.out.decode().splitlines()), sorted(others))


class Rights(SecuredWorld):
    def test_the_right_to_write_suffices(self):
        self.node()
        self.ok("topic", "create", "t", "-p", "4", *TABLE)
        self.ok("produce", "t", *ROWS, "--partitioner", "fnv1a", stdin=rows(KEYS, "v"))
        writer = {"PESSOA_SECRET_FILE": "", "PESSOA_CLIENT_SETTINGS": self.user("writer", "--produce", "t")}
        self.fails(5, "lacks the right 'read'", "consume", "t", "-e", env=writer)
        self.ok("produce", "t", *ROWS, stdin=rows(KEYS, "NULL"), env=writer)
        self.assertEqual(self.ok("consume", "t", "--latest").out, b"")


if __name__ == "__main__":
    unittest.main()
