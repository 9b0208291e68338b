"""Which records a member of a group commits, and transactions."""
import contextlib

import pytest

import pessoa
from world import PATIENCE


def committed(cluster, name):
    return cluster.admin().describe_group(name).offsets.get((name, 0), 0)


def values(cluster, topic):
    return [record.value for record in cluster.consumer(topic).until_end()]


def test_a_record_whose_loop_body_raised_is_not_committed(cluster, ten):
    with pytest.raises(ZeroDivisionError), cluster.consumer(ten, group=ten) as consumer:
        for record in consumer:
            1 / (4 - record.offset)
    assert committed(cluster, ten) == 4


def test_it_comes_again_if_the_program_catches_the_exception(cluster, ten):
    seen = []
    with cluster.consumer(ten, group=ten) as consumer:
        for _ in range(2):
            with contextlib.suppress(ZeroDivisionError):
                for record in consumer:
                    seen.append(record.offset)
                    1 / (2 - record.offset)
    assert seen == [0, 1, 2, 2]
    assert committed(cluster, ten) == 2


def test_stop_commits_the_record_that_the_loop_is_at(cluster, ten):
    with cluster.consumer(ten, group=ten) as consumer:
        for record in consumer:
            if record.offset == 4:
                consumer.stop()
    assert committed(cluster, ten) == 5
    assert cluster.consumer(ten, group=ten).poll(PATIENCE)[0].offset == 5


def test_without_auto_commit_only_commit_commits(cluster, ten):
    with cluster.consumer(ten, group=ten, auto_commit=False) as consumer:
        for record in consumer:
            if record.offset == 2:
                consumer.commit()
            if record.offset == 9:
                consumer.stop()
    assert committed(cluster, ten) == 3


def test_the_last_poll_is_committed_unless_the_block_raises(cluster, ten):
    with pytest.raises(KeyError), cluster.consumer(ten, group=ten) as consumer:
        raise KeyError(consumer.poll(PATIENCE))
    assert committed(cluster, ten) == 0
    with cluster.consumer(ten, group=ten) as consumer:
        count = len(consumer.poll(PATIENCE))
    assert committed(cluster, ten) == count > 0


def test_members_share_the_partitions_and_take_over(cluster, name, until):
    cluster.admin().create_topic(name, 4)
    members = [cluster.consumer(name, group=name), cluster.consumer(group=name, pattern=name[:20] + ".*")]

    def shares():
        for member in members:
            member.poll(0.01)
        return [len(member.assignment()) for member in members]

    until(lambda: shares() == [2, 2])
    assert [len(member.assignment) for member in cluster.admin().describe_group(name).members] == [2, 2]
    members.pop().close()
    until(lambda: shares() == [4])
    with pytest.raises(pessoa.Error, match="has no end"):
        list(members[0].until_end())


def test_only_a_committed_transaction_is_visible(cluster, topic):
    producer = cluster.producer(transactional_id=topic)
    with pytest.raises(KeyError), producer.transaction():
        producer.send(topic, b"aborted").result()
        raise KeyError
    with producer.transaction():
        producer.send(topic, b"committed")
        producer.send_group_offsets(topic, {(topic, 0): 1})
    assert cluster.consumer(topic).poll(PATIENCE)[0].value == b"committed"
    assert values(cluster, topic) == [b"committed"]
    assert committed(cluster, topic) == 1


def test_a_nested_transaction_is_refused_and_leaves_the_outer_one_open(cluster, topic):
    producer = cluster.producer(transactional_id=topic)
    with producer.transaction():
        producer.send(topic, b"outer")
        with pytest.raises(pessoa.Error, match="open already"), producer.transaction():
            pass
    assert cluster.consumer(topic).poll(PATIENCE)[0].value == b"outer"


def test_each_input_is_copied_once_although_transactions_abort(cluster, ten, until):
    output = cluster.admin().create_topic(ten + "-out", 1).name
    producer, consumer = cluster.producer(transactional_id=ten), cluster.consumer(group=ten, auto_commit=False)
    consumer.subscribe(ten)
    raising, aborted_by_operator = {0, 3}, {6}
    for record in consumer:
        try:
            with producer.transaction(consumer):
                producer.send(output, record.value).result()
                if record.offset in raising:
                    raising.remove(record.offset)
                    raise KeyError
                if record.offset in aborted_by_operator:
                    cluster.admin().abort_transaction(ten)
            if record.offset == 9:
                consumer.stop()
        except KeyError:
            pass
        except pessoa.Error as error:
            assert error.code == "transaction_aborted"
            aborted_by_operator.remove(record.offset)
    assert not raising and not aborted_by_operator
    until(lambda: committed(cluster, ten) == 10 and len(values(cluster, output)) >= 10)
    assert values(cluster, output) == values(cluster, ten)


def test_a_newer_producer_fences_the_older(cluster, topic):
    older = cluster.producer(transactional_id=topic)
    older.begin_transaction()
    older.send(topic, b"zombie").result()
    described = cluster.admin().describe_transaction(topic)
    assert (described.state, described.timeout, described.partitions) == ("Ongoing", 60.0, [(topic, 0)])
    assert topic in [transaction.id for transaction in cluster.admin().list_transactions()]
    cluster.producer(transactional_id=topic)
    with pytest.raises(pessoa.Error, match="producer_fenced"):
        older.commit_transaction()
    assert values(cluster, topic) == []
