"""Records that a program finishes later, and the functions that a consumer calls: process(), backlogs and begin_at()."""
import asyncio
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import pessoa
from world import PATIENCE


def committed(cluster, name):
    return cluster.admin().describe_group(name).offsets.get((name, 0), 0)


def poll_all(consumer, count):
    records = []
    while len(records) < count:
        assert (more := consumer.poll(PATIENCE))
        records += more
    return records


def test_threads_finish_tasks_within_the_credit(cluster, ten):
    in_hand, counts, together = set(), [], threading.Barrier(2, timeout=PATIENCE)

    def work(task):
        together.wait()
        in_hand.remove(task.record.offset)
        task.done()

    def take(task):
        in_hand.add(task.record.offset)
        counts.append(len(in_hand))
        pool.submit(work, task)
        if task.record.value == b"7":
            consumer.stop()

    with cluster.consumer(ten, group=ten) as consumer, ThreadPoolExecutor(2) as pool:
        consumer.process(2, take)
        assert (len(counts), max(counts), in_hand) == (8, 2, set())
    assert committed(cluster, ten) == 8


def test_commits_stop_at_the_first_task_that_is_not_done(cluster, ten):
    held = []

    def take(task):
        held.append(task)
        if task.record.offset != 3:
            task.done()
        if task.record.offset == 6:
            consumer.commit()
            raise KeyError

    with cluster.consumer(ten, group=ten, auto_commit=False) as consumer:
        with pytest.raises(KeyError):
            consumer.process(5, take)
        held[3].done()
        assert committed(cluster, ten) == 3
        assert consumer.poll(PATIENCE)[0].offset == 3


def test_a_discarded_task_is_an_error_and_comes_again(cluster, ten):
    consumer = cluster.consumer(ten)
    with pytest.raises(pessoa.Error, match="offset 2 .* without done"):
        consumer.process(1, lambda task: task.record.offset == 2 or task.done())
    assert consumer.poll(PATIENCE)[0].offset == 2


def test_process_goes_on_where_a_loop_was_left(cluster, ten):
    consumer, seen = cluster.consumer(ten), []
    next(record for record in consumer if record.offset == 4)

    def take(task):
        seen.append(task.record.offset)
        for reading in (consumer.poll, lambda: consumer.process(1, take)):
            with pytest.raises(pessoa.Error, match="process"):
                reading()
        consumer.stop()
        task.done()

    consumer.stop()
    consumer.process(3, take)
    assert seen == []
    consumer.process(3, take)
    assert seen == [4] and consumer.poll(PATIENCE)[0].offset == 5


def test_ctrl_c_ends_process_with_tasks_in_hand(cluster, bootstrap, ten, program):
    process = program("""
        import signal, sys, pessoa
        signal.signal(signal.SIGINT, signal.default_int_handler)
        held = []
        def take(task):
            task.done() if task.record.offset < 4 else held.append(task)
            if len(held) == 2:
                print("waiting")
        with pessoa.connect(sys.argv[1]) as cluster:
            cluster.consumer(sys.argv[2], group=sys.argv[2]).process(2, take)
        """, bootstrap, ten)
    assert process.stdout.readline() == "waiting\n"
    process.send_signal(signal.SIGINT)
    assert process.wait(PATIENCE) == -signal.SIGINT
    assert committed(cluster, ten) == 4


@pytest.mark.parametrize("ending", ["cancel", "close"])
def test_asyncio_tasks_run_side_by_side_until_the_end(cluster, bootstrap, ten, ending):
    async def main():
        async with pessoa.aio.connect(bootstrap) as connected:
            consumer, last, started = connected.consumer(ten, group=ten), asyncio.Event(), []

            async def work(task):
                if task.record.offset == 9:
                    last.set()
                await (asyncio.sleep(0) if task.record.offset < 7 else asyncio.Event().wait())
                task.done()

            def take(task):
                started.append(asyncio.create_task(work(task)))
                return started[-1]

            running = asyncio.create_task(consumer.process(3, take))
            await last.wait()
            if ending == "close":
                await consumer.close()
                await running
            else:
                running.cancel()
                await asyncio.wait([running])

    asyncio.run(asyncio.wait_for(main(), PATIENCE))
    assert committed(cluster, ten) == 7


@pytest.mark.parametrize("reading", ["poll", "loop", "process"])
def test_begin_at_places_the_partitions_without_a_committed_offset(cluster, ten, reading):
    name = cluster.admin().create_topic(ten + "-new", 2).name
    with cluster.producer() as producer:
        for number in range(10):
            producer.send(name, partition=number % 2)
    cluster.admin().seek_group(name, {(ten, 0): 9})
    consumer, asked, seen = cluster.consumer(ten, name, group=name), [], []

    def last_record(partition):
        asked.append(partition)
        return consumer.offsets(partition).end - 1

    def note(record):
        seen.append((record.partition, record.offset))
        if len(seen) == 3:
            consumer.stop()

    consumer.begin_at(last_record)
    if reading == "process":
        consumer.process(1, lambda task: (note(task.record), task.done()))
    else:
        for record in consumer if reading == "loop" else poll_all(consumer, 3):
            note(record)
    assert (sorted(asked), sorted(seen)) == ([(name, 0), (name, 1)], [(0, 4), (0, 9), (1, 4)])


def test_begin_at_is_refused_without_a_group(cluster, ten):
    with pytest.raises(pessoa.Error, match="only the partitions of a group") as refusal:
        cluster.consumer(ten).begin_at(lambda partition: 5)
    assert "seek()" in str(refusal.value)


def test_begin_at_is_asked_again_after_a_failure_and_may_be_a_coroutine(bootstrap, ten):
    answers = [None, None, 6]

    async def place(partition):
        await asyncio.sleep(0)
        return answers.pop(0)

    async def main():
        async with pessoa.aio.connect(bootstrap) as connected:
            consumer = connected.consumer(ten, group=ten)
            await consumer.begin_at(place)
            for reading in (consumer.poll, lambda: consumer.process(1, print)):
                with pytest.raises(ValueError, match="returned None"):
                    await reading()
            return (await consumer.poll())[0].offset

    assert asyncio.run(asyncio.wait_for(main(), PATIENCE)) == 6


def test_commits_follow_the_backlog_while_the_member_only_keeps_alive(cluster, ten, until):
    with cluster.consumer(ten, group=ten, settings={"auto.commit.interval.ms": 10}) as consumer:
        poll_all(consumer, 10)
        for first in (3, 8):
            consumer.set_backlog({(ten, 0): first})
            until(lambda: consumer.keep_alive() or committed(cluster, ten) == first)
    assert committed(cluster, ten) == 8


def test_a_partition_that_is_given_up_is_committed_at_its_backlog(cluster, ten, name, until):
    other = cluster.admin().create_topic(name + "-other", 1).name
    with cluster.consumer(ten, group=ten) as consumer:
        poll_all(consumer, 10)
        consumer.set_backlog({(ten, 0): 5})
        consumer.subscribe_matching(".*" + other)
        until(lambda: consumer.keep_alive() or consumer.assignment() == [(other, 0)])
        assert consumer.in_group() and [member.id for member in cluster.admin().describe_group(ten).members] == [consumer.member_id()]
    assert committed(cluster, ten) == 5
