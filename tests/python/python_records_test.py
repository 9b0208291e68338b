"""Producers and consumers without a group."""
import pickle
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import pessoa
from world import PATIENCE


def offsets(records):
    return [record.offset for record in records]


def test_a_record_arrives_as_it_was_sent(cluster, name):
    cluster.admin().create_topic(name, 3)
    headers = (("trace", b"\0\xff"), ("trace", None), ("é", b""))
    stored = cluster.producer().send(name, bytes(range(256)), key=b"42", headers=headers, partition=2, timestamp_ms=1234).result()
    assert stored == pessoa.Delivery(partition=2, offset=0, timestamp_ms=1234)
    records = list(cluster.consumer(name).until_end())
    assert records == [pessoa.Record(name, 2, 0, 1234, b"42", bytes(range(256)), headers)]
    assert records[0].key == b"42" and pickle.loads(pickle.dumps(records)) == records


def test_a_table_is_compacted_on_request(cluster, name):
    admin = cluster.admin()
    admin.create_topic(name, 1, config={"cleanup.policy": "compact", "min.compaction.lag.ms": 86_400_000})
    with cluster.producer() as producer:
        for value in "old", "new":
            producer.send(name, value, key="ana").result()
    # Each replica is named, and a follower may not know yet that the last record is committed.
    assert {each.kind for each in admin.compact_topic(name, patience=0).remaining} - {"replica"} == {"min.compaction.lag.ms"}
    admin.alter_topic(name, config={"min.compaction.lag.ms": 0})
    assert admin.compact_topic(name).remaining == []
    assert [record.value for record in cluster.consumer(name).until_end()] == [b"new"]


def test_a_producer_follows_the_partitioner_of_a_table(cluster, name):
    cluster.admin().create_topic(name, 4, config={"cleanup.policy": "compact"})

    def place(**settings):
        with cluster.producer(settings=settings) as producer:
            return [producer.send(name, "v", key=str(number)).result().partition for number in range(20)]
    assert place(partitioner="consistent_random") == place() != place(partitioner="murmur2")
    with pytest.raises(pessoa.Error, match="fit no single partitioner"):
        place()


@pytest.mark.parametrize("codec", ["none", "gzip", "snappy", "lz4", "zstd"])
def test_text_buffers_empty_and_none_stay_distinct(cluster, topic, codec):
    with cluster.producer(settings={"compression.type": codec}) as producer:
        for data in ("olá", bytearray(b"array"), memoryview(b"v-i-e-w")[::2], b"", None):
            producer.send(topic, data, key=data, headers={"h": data})
    assert [(r.key, r.value, r.headers) for r in cluster.consumer(topic).until_end()] == [
        (data, data, (("h", data),)) for data in ("olá".encode(), b"array", b"view", b"", None)]


@pytest.mark.parametrize("arguments, complaint", [
    ({"value": {"a": 1}}, "value must be bytes, str or None, not dict"),
    ({"key": 42}, "key must be bytes, str or None, not int"),
    ({"topic": b"orders"}, "topic must be str, not bytes"),
    ({"headers": ["ab"]}, "headers must be a mapping, or pairs"),
    ({"headers": {1: b""}}, "a header's name must be str"),
    ({"headers": iter([("a", b"")])}, "use list"),
    ({"partition": 2 ** 40}, "partition must be an int of 32 bits"),
    ({"timestamp_ms": 1.5}, "timestamp_ms must be an int"),
])
def test_a_wrong_type_is_named(cluster, arguments, complaint):
    with pytest.raises(TypeError, match=complaint):
        cluster.producer().send(**{"topic": "orders", **arguments})


def test_an_error_has_code_hint_and_in_doubt(cluster, topic):
    producer = cluster.producer()
    with pytest.raises(pessoa.Error) as raised:
        producer.send("missing", b"")
    error = pickle.loads(pickle.dumps(raised.value))
    assert (error.code, error.in_doubt) == ("unknown_topic", False)
    assert "missing" in error.message and error.hint and f"try: {error.hint}" in str(error)
    with pytest.raises(pessoa.Error, match="message_too_large"):
        producer.send(topic, bytes(2 << 20))
    with pytest.raises(pessoa.Error, match="unknown_topic"):
        cluster.consumer("missing")
    with pytest.raises(pessoa.Error, match="invalid_config.*linger.ms"):
        cluster.producer(settings={"linger.mss": 1})
    with pytest.raises(TypeError, match="an argument of its own"):
        cluster.consumer([topic])


def test_flush_and_close_raise_the_errors_that_nobody_has_seen(cluster, name):
    cluster.admin().create_topic(name, 1, config={"message.timestamp.before.max.ms": 1000})
    producer = cluster.producer()
    with pytest.raises(pessoa.Error, match="invalid_timestamp"):
        producer.send(name, b"seen", timestamp_ms=1).result()
    producer.flush()
    for finish in (producer.flush, producer.close):
        producer.send(name, b"not seen", timestamp_ms=1)
        with pytest.raises(pessoa.Error, match="invalid_timestamp"):
            finish()
    assert producer.stats().records_failed == 3


def test_threads_keep_their_order_through_a_full_buffer(cluster, topic):
    producer = cluster.producer(settings={"buffer.memory": 16384})
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda key: [producer.send(topic, str(n), key=key) for n in range(700)], "abc"))
    producer.flush()
    records = list(cluster.consumer(topic).until_end())
    for key in (b"a", b"b", b"c"):
        assert [int(record.value) for record in records if record.key == key] == list(range(700))


def test_a_future_can_be_waited_for_again(cluster, topic):
    producer = cluster.producer(settings={"linger.ms": 100_000})
    future = producer.send(topic, b"late")
    with pytest.raises(TimeoutError):
        future.result(0.01)
    with pytest.raises(ValueError, match="0 or more"):
        future.result(-1)
    assert not future.done()
    producer.flush()
    assert future.done() and future.result().offset == 0


def test_a_seek_inside_a_loop_drops_the_fetched_records(cluster, ten):
    consumer, seen = cluster.consumer(ten), []
    for record in consumer.until_end():
        seen.append(record.offset)
        assert consumer.position((ten, 0)) == record.offset + 1
        if record.offset == 1:
            consumer.seek((ten, 0), 7)
    assert seen == [0, 1, 7, 8, 9]
    consumer.seek_to_start()
    assert offsets(consumer.until_end()) == list(range(10))
    assert consumer.offsets((ten, 0)) == (0, 10)


def test_seeks_to_the_end_and_to_a_time(cluster, topic):
    producer, consumer = cluster.producer(), cluster.consumer(topic)
    for time in (1000, 2000):
        producer.send(topic, timestamp_ms=time).result()
    consumer.seek_to_end()
    producer.send(topic, timestamp_ms=3000).result()
    assert offsets(consumer.poll(PATIENCE)) == [2]
    consumer.seek_to_time(1500)
    assert offsets(consumer.until_end()) == [1, 2]


def test_a_paused_partition_keeps_its_position(cluster, ten):
    consumer = cluster.consumer()
    consumer.assign([(ten, 0)])
    assert consumer.assignment() == [pessoa.TopicPartition(ten, 0)]
    for _ in consumer:
        consumer.pause([(ten, 0)])
        consumer.stop()
    assert consumer.poll(0.05) == []
    consumer.resume([(ten, 0)])
    assert offsets(consumer.until_end()) == list(range(1, 10))


def test_an_unassigned_partition_gives_no_more_records(cluster, ten):
    consumer = cluster.consumer(ten)
    next(iter(consumer))
    consumer.assign([])
    assert consumer.poll(0) == []


@pytest.mark.parametrize("ending", ["stop", "close"])
def test_another_thread_ends_a_waiting_loop(cluster, ten, ending, until):
    consumer, seen = cluster.consumer(ten), []
    with ThreadPoolExecutor(1) as pool:
        loop = pool.submit(lambda: [seen.append(record) for record in consumer])
        until(lambda: len(seen) == 10)
        getattr(consumer, ending)()
        assert len(loop.result(PATIENCE)) == 10


def test_a_waiting_loop_lets_other_threads_run(cluster, topic):
    consumer = cluster.consumer(topic)
    sender = threading.Timer(0.05, cluster.producer().send, (topic, b"wake"))
    sender.start()
    assert consumer.poll(PATIENCE)[0].value == b"wake"
    sender.join()


def test_closed_objects_say_so(bootstrap, topic):
    with pessoa.connect(bootstrap) as cluster:
        producer, consumer = cluster.producer(), cluster.consumer(topic)
    for call in (lambda: producer.send(topic), consumer.poll, cluster.admin().list_topics, cluster.producer):
        with pytest.raises(pessoa.Error, match="shutting_down"):
            call()
    cluster.close()


def test_try_send_raises_instead_of_waiting(cluster, topic):
    producer = cluster.producer(settings={"buffer.memory": 65536, "linger.ms": 100_000})
    assert producer.topic(topic).name == topic
    sent = [producer.send(topic)]
    with pytest.raises(pessoa.Error, match="overloaded") as raised:
        for _ in range(100_000):
            sent.append(producer.try_send(topic, b"x" * 1000))
    producer.flush()
    assert raised.value.retriable and len(sent) > 1 and [future.result().offset for future in sent] == list(range(len(sent)))


def test_offsets_are_found_for_partitions_that_are_not_assigned(cluster, name):
    cluster.admin().create_topic(name, 2, config={"retention.ms": -1})
    with cluster.producer() as producer:
        for time_ms in (1000, 2000, 3000):
            producer.send(name, partition=0, timestamp_ms=time_ms)
    consumer, both = cluster.consumer(), [(name, 0), (name, 1)]
    assert consumer.offsets_of(both) == [(0, 3), (0, 0)]
    assert consumer.offsets_at_time(both, 1500) == [1, None] and consumer.offset_at_time(both[0], 3001) is None
    consumer.assign(name)
    assert (consumer.assignment(), consumer.troubles(), consumer.in_group(), consumer.member_id()) == (both, [], False, "")


def test_a_consumer_reads_from_the_replica_in_its_rack(world, name, until):
    east = world.start(world.path("east"), "--peer-listen", "127.0.0.1:0", "--rack", "east")
    west = world.start(world.path("west"), "--peer-listen", "127.0.0.1:0", "--rack", "west", "--join", east.at["peer"], new=False)
    world.ok("cluster", "health", "-e")
    with pessoa.connect(east.rpc) as cluster:
        leader = cluster.admin().create_topic(name, 1, replicas=2).partitions[0].leader
        follower, rack = (west, "west") if str(leader) == east.at["node"] else (east, "east")
        with cluster.producer() as producer:
            producer.send(name, "near").result()

        def is_served_nearby():
            with cluster.consumer(name, settings={"client.rack": rack}) as consumer:
                assert [record.value for record in consumer.until_end()] == [b"near"]
            return follower.metric("pessoa_follower_bytes_out_total") > 0
        until(is_served_nearby)


@pytest.mark.parametrize("reset, end", [("earliest", 6), ("latest", 10)])
def test_skipped_offsets_are_reported_and_logged(cluster, ten, until, caplog, reset, end):
    cluster.admin().delete_records((ten, 0), before=6)
    gaps, values = [], []
    with cluster.consumer(ten, settings={"auto.offset.reset": reset}) as consumer:
        consumer.on_gap(lambda gap: gaps.append((gap, len(values))))
        consumer.seek((ten, 0), 2)
        until(lambda: values.extend(record.value for record in consumer.poll(0.05)) or (gaps and len(values) == 10 - end))
    assert gaps == [(((ten, 0), 2, end), 0)]
    assert f"skipped {end - 2} offsets of {ten}-0 (2 to {end - 1})" in caplog.text
