"""Lookups, conditional appends, due times and discarded jobs."""
import asyncio
import os
import pickle
import signal
import subprocess
import sys
import threading
import time
from datetime import timedelta
from pathlib import Path

import pytest

import pessoa
from world import PATIENCE, suspend

ROOT = Path(__file__).resolve().parents[2]
KEYED = {"index.keys": "true", "retention.ms": "-1"}


@pytest.fixture
def accounts(cluster, name):
    cluster.admin().create_topic(name, 6, config=KEYED)
    return cluster.keyed_topic(name)


def test_a_conflict_gives_the_present_offset(accounts):
    assert accounts.get("ana") is None
    stored = accounts.append_if("ana", None, "1", b"2", headers={"by": "me"})
    assert accounts.get(b"ana") == (stored.partition, stored.offset, stored.timestamp_ms, b"2", (("by", b"me"),))
    with pytest.raises(pessoa.Error) as refused:
        accounts.append_if("ana", None, "3")
    assert (refused.value.code, refused.value.in_doubt) == ("condition_failed", False)
    assert pickle.loads(pickle.dumps(refused.value)).present_offset == stored.offset
    with pytest.raises(TypeError, match="offset of the key's newest record"):
        accounts.append_if("ana", True, "3")
    deleted = accounts.append_if("ana", stored.offset, None)
    with pytest.raises(pessoa.Error) as refused:
        accounts.append_if("ana", deleted.offset, "4")
    assert refused.value.present_offset is None
    first = accounts.history("ana", limit=2)
    assert ([record.value for record in first.records], first.has_more, first.may_lack_records) == ([b"1", b"2"], True, False)
    assert [record.value for record in accounts.history("ana", start=first.next).records] == [None]


def test_many_keys_exceed_one_answer(cluster, accounts, name):
    values = {f"k{number}": os.urandom(400_000) for number in range(80)} | {str(number): b"%d" % number for number in range(12_000)}
    with cluster.producer() as producer:
        for key, value in values.items():
            producer.send(name, value, key=key)
    assert [record and record.value for record in accounts.get_many([*values, "nobody", ""])] == [*values.values(), None, None]


def test_a_handle_does_not_outlive_its_topic(cluster, accounts, name):
    offset = accounts.append_if("ana", None, "old").offset
    cluster.admin().delete_topic(name)
    cluster.admin().create_topic(name, 6, config=KEYED)
    assert cluster.keyed_topic(name).append_if("ana", None, "new").offset == offset
    with pytest.raises(pessoa.Error, match="open it again"):
        accounts.append_if("ana", offset, "wrong")


def test_one_of_many_rivals_wins(bootstrap, accounts, name):
    async def race():
        async with pessoa.aio.connect(bootstrap) as cluster:
            topic = await cluster.keyed_topic(name)
            return await asyncio.gather(*(topic.append_if("ana", None, str(number)) for number in range(50)), return_exceptions=True)
    outcomes = asyncio.run(race())
    [winner] = [each for each in outcomes if isinstance(each, pessoa.Delivery)]
    assert {each.present_offset for each in outcomes if each is not winner} == {winner.offset}


def test_a_delay_needs_the_setting_and_then_holds(cluster, topic):
    admin, producer = cluster.admin(), cluster.producer()
    with pytest.raises(pessoa.Error, match="index.due=true"):
        producer.send(topic, "refused", delay=1)
    admin.alter_topic(topic, config={"index.due": "true"})
    due = time.time() + 1
    producer.send(topic, "later", delay=timedelta(days=7))
    producer.send(topic, "soon", delay=1).result()
    with cluster.queue("q" + topic, topic) as worker:
        [job] = worker.poll(PATIENCE)
        assert job.value == b"soon" and time.time() >= due - 0.001
        job.reject()
    queue = admin.describe_queue("q" + topic)
    assert queue.counts.scheduled == 1 and queue.next_due_ms > due * 1000


def test_a_delayed_record_waits_for_a_leader_that_has_not_heard_of_the_setting(shared_world, cluster, name):
    admin, producer = cluster.admin(), cluster.producer()
    for number, node in enumerate(shared_world.nodes):
        topic = admin.create_topic(f"{name}-{number}", 3).name
        for partition in range(3):
            producer.send(topic, "now", partition=partition).result()
        suspend(node.process)
        waking = threading.Timer(0.3, node.process.send_signal, [signal.SIGCONT])
        waking.start()
        admin.alter_topic(topic, config={"index.due": "true"})
        sent = [producer.send(topic, "later", partition=partition, delay=60) for partition in range(3)]
        waking.join()
        assert [each.result().offset for each in sent] == [1, 1, 1]


def test_a_seek_keeps_scheduled_jobs_unless_it_is_told_to_drop_them(cluster, topic):
    admin, queue = cluster.admin(), "q" + topic
    admin.alter_topic(topic, config={"index.due": "true"})
    sent = cluster.producer().send(topic, "later", delay=timedelta(days=7)).result()
    admin.create_queue(queue, topics=[topic])
    for flags, scheduled in ({}, 1), ({"drop_scheduled": True}, 0):
        admin.seek_queue(queue, {(topic, sent.partition): 1}, **flags)
        assert admin.describe_queue(queue).counts.scheduled == scheduled
    with pytest.raises(ValueError, match="contradicts"):
        admin.seek_queue(queue, {}, keep_due_after_ms=0, drop_scheduled=True)


def test_dead_jobs_are_discarded(cluster, ten, until):
    admin, queue = cluster.admin(), "q" + ten
    with cluster.queue(queue, ten) as worker:
        for _ in range(10):
            worker.poll(PATIENCE)[0].reject()
    until(lambda: admin.describe_queue(queue).counts.dead == 10)
    assert admin.discard_dead_jobs(queue, [2, 5]).discarded == 2
    assert (admin.discard_queue(queue).discarded, admin.retry_queue(queue).retried) == (8, 0)


def test_the_guides_account_is_never_overdrawn(cluster, bootstrap):
    program = Path(os.environ.get("PESSOA_EXAMPLE_SOURCES", ROOT / "examples"), "python/account.py")
    assert (ROOT / "examples/python/account.py").read_text() in (ROOT / "docs/keys.md").read_text()
    cluster.admin().create_topic("accounts", 3, config=KEYED)

    def book(amount):
        return subprocess.Popen([sys.executable, program, "ana", str(amount)], env={**os.environ, "PESSOA_BOOTSTRAP": bootstrap},
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    assert book(100).communicate(timeout=PATIENCE) == ("100\n", "")
    outputs = sorted("".join(each.communicate(timeout=PATIENCE)) for each in [book(-40) for _ in range(5)])
    assert outputs == ["20\n", "60\n", *3 * ["refused: ana has only 20\n"]]
