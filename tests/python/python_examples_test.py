"""The programs of the manual, while a leader is killed."""
import os
import re
import signal
import subprocess
import sys
import threading
from pathlib import Path

import pytest

import pessoa
from world import PATIENCE

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = Path(os.environ.get("PESSOA_EXAMPLE_SOURCES", ROOT / "examples"), "python")


@pytest.fixture
def own_cluster(world):
    world.start_three_nodes()
    with pessoa.connect(world.env["PESSOA_BOOTSTRAP"]) as cluster:
        yield cluster


def kill_leader(world, cluster, topic):
    leader = cluster.admin().describe_topic(topic).topic.partitions[0].leader
    next(node for node in world.nodes if node.at["node"] == str(leader)).end(signal.SIGKILL)


@pytest.fixture
def example(world):
    started = []

    def start(name):
        process = subprocess.Popen([sys.executable, "-u", PROGRAMS / name], env=world.env, text=True,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                   preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        started.append((process, threading.Timer(2 * PATIENCE, process.kill)))
        started[-1][1].start()
        return process

    yield start
    for process, bound in started:
        bound.cancel()
        with process:
            process.kill()


def read_values(process, count):
    return sorted(process.stdout.readline().split(" ", 2)[2] for _ in range(count))


def press_ctrl_c(process):
    process.send_signal(signal.SIGINT)
    assert process.wait(PATIENCE) == -signal.SIGINT, process.stderr.read()


@pytest.mark.parametrize("page, name", [("README.md", "orders.py"), ("docs/python.md", "orders.py"), ("docs/python.md", "shout.py")])
def test_the_documents_show_these_programs(page, name):
    program = re.sub(r'\A""".*\n', "", (ROOT / "examples/python" / name).read_text())
    assert f"```python\n{program}```" in (ROOT / page).read_text()


def test_the_first_example_survives_a_leader(world, own_cluster, example):
    orders = example("orders.py")
    assert read_values(orders, 100) == sorted(f"b'order {number}'\n" for number in range(100))
    kill_leader(world, own_cluster, "orders")
    own_cluster.producer().send("orders", "afterwards", partition=0).result()
    assert read_values(orders, 1) == ["b'afterwards'\n"]
    press_ctrl_c(orders)
    group = own_cluster.admin().describe_group("billing")
    assert not group.members and sum(group.offsets.values()) >= 100  # Ctrl-C may have struck inside the last print()


def test_a_producer_and_the_asyncio_example_neither_lose_nor_repeat_a_record(world, own_cluster, example):
    for topic in ("orders", "shouted"):
        own_cluster.admin().create_topic(topic, 1)
    shout = example("shout.py")
    producer, results = own_cluster.producer(), own_cluster.consumer("shouted")
    producer.send("orders", "order 0")
    shouted = results.poll(PATIENCE)
    for number in range(1, 20_000):
        producer.send("orders", f"order {number}")
        if number == 10_000:
            kill_leader(world, own_cluster, "orders")
    producer.flush()
    while len(shouted) < 20_000:
        assert (records := results.poll(PATIENCE))
        shouted += records
    press_ctrl_c(shout)
    assert [record.value for record in shouted + list(results.until_end())] == [b"ORDER %d" % number for number in range(20_000)]
