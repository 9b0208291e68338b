"""The asyncio client."""
import asyncio
import signal
import time

import pytest

import pessoa
from world import PATIENCE, suspend


def run(bootstrap, body, **settings):
    async def main():
        async with pessoa.aio.connect(bootstrap, settings=settings) as cluster:
            return await asyncio.wait_for(body(cluster), PATIENCE)
    return asyncio.run(main(), debug=True)


def test_tasks_send_in_order_and_a_loop_follows(bootstrap, name):
    async def body(cluster):
        await cluster.admin().create_topic(name, 1)
        producer, consumer, seen = cluster.producer(), cluster.consumer(name, group=name), []

        async def follow():
            async for record in consumer:
                seen.append(int(record.value))
                if len(seen) == 300:
                    consumer.stop()

        _, *stored = await asyncio.gather(follow(), *(producer.send(name, str(n)) for n in range(300)))
        assert [delivery.offset for delivery in stored] == seen == list(range(300))
        await consumer.close()
        assert (await cluster.admin().describe_group(name)).offsets == {(name, 0): 300}
    run(bootstrap, body, **{"buffer.memory": 8192})


def test_enqueue_does_not_wait_for_the_answer(bootstrap, topic):
    async def body(cluster):
        producer = cluster.producer(settings={"linger.ms": 100_000})
        pending = [await producer.enqueue(topic, b"x") for _ in range(3)]
        assert not pending[0].done()
        await producer.flush()
        assert [(await delivery).offset for delivery in pending] == [0, 1, 2]
    run(bootstrap, body)


@pytest.mark.parametrize("way", ["poll", "loop"])
def test_a_cancelled_wait_consumes_nothing(bootstrap, topic, way):
    async def body(cluster):
        producer, consumer, seen, cancelled = cluster.producer(), cluster.consumer(topic, group=topic), [], 0
        loop = aiter(consumer)

        async def read():
            seen.extend(await consumer.poll() if way == "poll" else [await anext(loop)])

        for number in range(50):
            reading = asyncio.create_task(read())
            await producer.send(topic, str(number))
            cancelled += reading.cancel()
            await asyncio.wait([reading])
        while len(seen) < 50:
            await read()
        assert cancelled and [record.offset for record in seen] == list(range(50))
    run(bootstrap, body)


def test_a_record_whose_loop_body_raised_is_not_committed(bootstrap, cluster, ten):
    async def body(connected):
        async for record in connected.consumer(ten, group=ten):
            1 / (4 - record.offset)
    with pytest.raises(ZeroDivisionError):
        run(bootstrap, body)
    assert cluster.admin().describe_group(ten).offsets == {(ten, 0): 4}


def test_a_member_keeps_its_group_while_the_event_loop_is_blocked(bootstrap, ten):
    async def body(cluster):
        consumer = cluster.consumer(ten, group=ten)
        await consumer.poll()
        before = await cluster.admin().describe_group(ten)
        time.sleep(4)  # longer than session.timeout.ms
        assert (await cluster.admin().describe_group(ten)).members == before.members != []
    run(bootstrap, body)


def test_a_cancelled_transaction_is_aborted(bootstrap, ten, until, cluster):
    async def body(connected):
        producer = connected.producer(transactional_id=ten)
        consumer = connected.consumer(ten, group=ten, auto_commit=False)
        sent = asyncio.Event()

        async def copy(hang):
            first = (await consumer.poll())[0]
            async with producer.transaction(consumer):
                await producer.send(ten, b"hang" if hang else b"copy of " + first.value)
                sent.set()
                if hang:
                    await asyncio.Future()

        hanging = asyncio.create_task(copy(hang=True))
        await sent.wait()
        hanging.cancel()
        await asyncio.wait([hanging])
        await copy(hang=False)
    run(bootstrap, body)
    until(lambda: [record.value for record in cluster.consumer(ten).until_end()][10:] == [b"copy of 0"])


def test_an_error_of_creation_comes_with_the_first_call(bootstrap):
    async def body(cluster):
        with pytest.raises(pessoa.Error, match="unknown_topic"):
            await cluster.consumer("missing").poll()
        with pytest.raises(pessoa.Error, match="invalid_config"):
            await cluster.producer(settings={"acks": 1, "enable.idempotence": True}).send("missing")
    run(bootstrap, body)


def test_the_event_loop_runs_while_the_cluster_is_silent(world):
    node = world.start()

    async def body(cluster):
        suspend(node.process)
        calls = asyncio.gather(cluster.admin().create_topic("orders"), cluster.producer().ready())
        done, _ = await asyncio.wait([calls], timeout=0.2)
        assert not done
        node.process.send_signal(signal.SIGCONT)
        assert (await calls)[0].name == "orders"
    run(node.rpc, body)
