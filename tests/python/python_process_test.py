"""Ctrl-C, fork, the end of the interpreter, and nodes that fail."""
import signal
import socket
from pathlib import Path

import pytest

import pessoa
from world import PATIENCE, suspend

# Longer than the tests wait, so a call that ignores Ctrl-C fails them.
SLOW = {key: 600_000 for key in ("default.api.timeout.ms", "request.timeout.ms", "max.block.ms", "delivery.timeout.ms",
                                 "socket.connection.setup.timeout.ms")}


@pytest.fixture
def silent():
    """A listener that never answers."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener


def press_ctrl_c(process, until):
    """Sends SIGINT when the program waits."""
    assert process.stdout.readline() == "calling\n", process.stderr.read()
    until(lambda: Path(f"/proc/{process.pid}/stat").read_text().split()[2] == "S")
    process.send_signal(signal.SIGINT)


def expect_interrupt(process):
    assert process.wait(PATIENCE) == -signal.SIGINT
    assert "KeyboardInterrupt" in process.stderr.read()


def test_ctrl_c_ends_each_wait_for_a_silent_node(world, program, until):
    node = world.start()
    for topic in ("orders", "quiet"):
        world.ok("topic", "create", topic)
    calls = ["cluster.admin().list_topics()", "producer.send('orders').result()", "producer.send('another')", "cluster.producer()",
             "producer.send('orders'); producer.flush()", "consumer.poll()", "list(consumer)"]
    programs = [program(f"""
        import pessoa, signal
        signal.signal(signal.SIGINT, signal.default_int_handler)
        with pessoa.connect(settings={SLOW}) as cluster:
            producer, consumer = cluster.producer(), cluster.consumer("quiet", group="g")
            producer.send("orders").result()
            input("ready\\n")
            print("calling")
            {call}
        """, env=world.env) for call in calls]
    for process in programs:
        assert process.stdout.readline() == "ready\n", process.stderr.read()
    suspend(node.process)
    for process in programs:
        print(file=process.stdin, flush=True)
    for process in programs:
        press_ctrl_c(process, until)
    for process in programs:
        expect_interrupt(process)


@pytest.mark.parametrize("call", ["pessoa.connect(address, settings=slow)",
                                  "asyncio.run(pessoa.aio.connect(address, settings=slow).__aenter__())"])
def test_ctrl_c_ends_connecting(program, until, silent, call):
    process = program(f"""
        import asyncio, pessoa, signal
        signal.signal(signal.SIGINT, signal.default_int_handler)
        address, slow = "127.0.0.1:{silent.getsockname()[1]}", {SLOW}
        print("calling")
        {call}
        """)
    silent.settimeout(PATIENCE)
    with silent.accept()[0]:
        press_ctrl_c(process, until)
        expect_interrupt(process)


def test_a_fork_is_told_to_connect_again_and_leaves_the_parent_alone(bootstrap, ten, program):
    process = program("""
        import os, sys, warnings, pessoa
        warnings.filterwarnings("ignore", ".*use of fork")
        address, topic = sys.argv[1:]
        with pessoa.connect(address) as cluster:
            producer, consumer = cluster.producer(settings={"linger.ms": 100_000}), cluster.consumer(topic, group=topic)
            pending, loop = producer.send(topic, "parent"), iter(consumer)
            next(loop)
            if os.fork() == 0:
                for call in (lambda: producer.send(topic), pending.result, producer.flush, consumer.poll, consumer.commit,
                             lambda: next(loop), cluster.admin().list_topics, cluster.producer, cluster.consumer):
                    try:
                        print("no error:", call())
                    except pessoa.Error as error:
                        assert "fork" in error.message and "connect again" in error.hint, error
                with pessoa.connect(address) as own:
                    print("child", own.producer().send(topic, "child").result().offset)
                sys.exit()
            assert os.wait()[1] == 0
            producer.flush()
            print("parent", pending.result().offset, next(loop).offset, len(cluster.admin().describe_group(topic).members))
        """, bootstrap, ten)
    assert process.communicate(timeout=PATIENCE) == ("child 10\nparent 11 1 1\n", "")
    assert process.returncode == 0


@pytest.mark.parametrize("text", [
    "pessoa.connect(address).producer(settings=lingering).send(topic, 'last')",
    "pessoa.connect(address).producer(settings=lingering).send(topic, 'last'); gc.collect()",
    "async def main(): return await (await pessoa.aio.connect(address)).producer(settings=lingering).enqueue(topic, 'last')\n"
    "asyncio.run(main())"], ids=["exit", "collected", "asyncio"])
def test_a_program_that_forgets_to_close_loses_nothing(bootstrap, cluster, topic, program, text):
    process = program(f"import asyncio, gc, pessoa\naddress, topic, lingering = {bootstrap!r}, {topic!r}, {{'linger.ms': 100_000}}\n{text}")
    assert process.communicate(timeout=PATIENCE) == ("", "")
    assert cluster.consumer(topic).poll(PATIENCE)[0].value == b"last"


def test_a_member_that_is_not_closed_commits_and_leaves_at_exit(bootstrap, cluster, ten, program):
    process = program("""
        import sys, pessoa
        consumer = pessoa.connect(sys.argv[1]).consumer(sys.argv[2], group=sys.argv[2], settings={"auto.commit.interval.ms": 600_000})
        for record in consumer:
            if record.offset == 4:
                sys.exit()
        """, bootstrap, ten)
    assert process.communicate(timeout=PATIENCE) == ("", "")
    group = cluster.admin().describe_group(ten)
    assert (group.members, group.offsets) == ([], {(ten, 0): 4})


def test_the_interpreter_ends_while_daemon_threads_wait(bootstrap, topic, program, silent):
    process = program("""
        import sys, threading, time, pessoa
        cluster = pessoa.connect(sys.argv[1])
        threading.Thread(target=list, args=(cluster.consumer(sys.argv[2]),), daemon=True).start()
        threading.Thread(target=pessoa._native.connect({"bootstrap.servers": sys.argv[3]}).wait, daemon=True).start()

        class SlowShutdown:
            def __del__(self, sleep=time.sleep):
                sleep(0.3)  # the waiting thread asks for the GIL meanwhile
        sys.modules["slow_shutdown"] = SlowShutdown()
        """, bootstrap, topic, f"127.0.0.1:{silent.getsockname()[1]}")
    assert process.communicate(timeout=PATIENCE) == ("", "")
    assert process.returncode == 0


def test_a_record_without_an_answer_is_in_doubt(world):
    node = world.start()
    with pessoa.connect(node.rpc, settings={"delivery.timeout.ms": 1500, "request.timeout.ms": 1500}) as cluster:
        cluster.admin().create_topic("orders")
        producer = cluster.producer()
        producer.send("orders").result()
        suspend(node.process)
        with pytest.raises(pessoa.Error) as raised:
            producer.send("orders").result()
        assert raised.value.in_doubt and not raised.value.retriable


def test_pythons_own_openssl_and_zstandard_work_after_the_import(program):
    process = program("""
        import pessoa, ssl
        from compression import zstd
        ssl.create_default_context()
        print(zstd.decompress(zstd.compress(b"both")))
        """)
    assert process.communicate(timeout=PATIENCE) == ("b'both'\n", "")


@pytest.mark.parametrize("imports", ["capnp, pessoa", "pessoa, capnp"])
def test_it_works_beside_pycapnp(bootstrap, topic, program, imports):
    root = Path(__file__).resolve().parents[2]
    process = program(f"""
        import {imports}, runpy, sys
        address, topic = sys.argv[2:4]
        with pessoa.connect(address) as cluster:
            del sys.argv[0]
            runpy.run_path(sys.argv[0], run_name="__main__")
            print([record.value for record in cluster.consumer(topic).until_end()])
        """, root / "examples/python/echo.py", bootstrap.split(",")[0], topic, topic)
    assert process.communicate("through pycapnp\n", timeout=PATIENCE) == ("0 0 through pycapnp\n[b'through pycapnp']\n", "")
    assert process.returncode == 0
