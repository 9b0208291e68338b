"""The fixture pessoa_cluster, in runs of pytest of their own."""
import os
import re
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest

from world import BINARY, PATIENCE

EXAMPLE = Path(os.environ.get("PESSOA_EXAMPLE_SOURCES", Path(__file__).resolve().parents[2] / "examples"), "python/checkout_test.py")


@pytest.fixture
def run_pytest(world, until):
    """Runs tests, and checks that nothing of their cluster is left."""
    def processes():
        found = []
        for process in Path("/proc").glob("[0-9]*"):
            try:
                found += [process.name] if world.env["TMPDIR"].encode() in (process / "environ").read_bytes() else []
            except OSError:
                pass
        return found

    def run(text, *options, prefix=(), command=BINARY):
        Path(world.path("user_test.py")).write_text(textwrap.dedent(text))
        ended = subprocess.run([*prefix, sys.executable, "-m", "pytest", "-q", "-rA", "-p", "no:cacheprovider", *options, "user_test.py"],
                               cwd=world.root, env={**world.env, "PESSOA_BIN": command}, capture_output=True, text=True,
                               timeout=3 * PATIENCE)
        until(lambda: not processes() and not os.listdir(world.env["TMPDIR"]))
        return ended

    return run


def outcomes(ended):
    return {name: outcome for outcome, name in re.findall(r"^(PASSED|FAILED|ERROR) user_test.py::(\S+)", ended.stdout, re.M)}


def test_the_example_sees_a_record_twice_without_idempotence(run_pytest):
    ended = run_pytest(EXAMPLE.read_text())
    assert list(outcomes(ended).values()) == ["PASSED", "PASSED"], ended.stdout


def test_faults_strike_and_the_next_test_finds_a_healed_cluster(run_pytest):
    ended = run_pytest("""
        import os, time, pessoa, pytest

        @pytest.fixture(scope="module")
        def shared(pessoa_session_cluster):
            return pessoa_session_cluster.connect().admin().create_topic("shared").name

        def test_leaves_a_mess(shared, pessoa_cluster):
            cluster = pessoa_cluster.connect()
            leader = cluster.admin().create_topic("orders", 1).partitions[0].leader
            assert pessoa_cluster.fault("kill", "leader orders/0").nodes == [leader]
            cluster.producer().send("orders", "paid").result()
            assert cluster.consumer("orders", group="billing").poll()[0].value == b"paid"
            assert cluster.admin().describe_topic("orders").topic.partitions[0].leader != leader

        def test_is_healed(shared, pessoa_cluster):
            with pessoa.connect() as cluster:
                assert [node.state for node in cluster.admin().info().nodes] == ["up"] * 3
                assert [topic.name for topic in cluster.admin().list_topics() if topic.name[0] != "_"] == [shared]
                assert cluster.admin().list_groups() == []
            assert os.environ["KAFKA_BOOTSTRAP_SERVERS"] == pessoa_cluster.kafka

        def test_our_producer_stores_once(shared, pessoa_cluster):
            producer = pessoa_cluster.connect().producer()
            with pessoa_cluster.fault("drop_ack", topic=shared, count=2) as fault:
                assert producer.send(shared, "once").result().offset == 0
            assert fault.hits == 2 and producer.stats().batches_repeated >= 2

        def test_a_fault_ends_by_itself(shared, pessoa_cluster):
            pessoa_cluster.fault("pause", "all", duration=0.2)
            assert pessoa_cluster.connect().producer().send(shared).result().offset == 1

        def test_bad_faults(pessoa_cluster):
            with pytest.raises(pessoa.Error, match="not_found.*node 7"):
                pessoa_cluster.fault("kill", "node 7")
            with pytest.raises(pessoa.Error, match="explode"):
                pessoa_cluster.fault("explode", "all")

        def test_never_struck(shared, pessoa_cluster):
            with pessoa_cluster.fault("drop_ack", topic=shared):
                pass

        def test_without_the_fixture():
            assert "PESSOA_BOOTSTRAP" not in os.environ
        """)
    results = outcomes(ended)
    assert results.pop("test_never_struck") == "FAILED" and "drop_ack on all never struck" in ended.stdout, ended.stdout
    assert list(results.values()) == ["PASSED"] * 6, ended.stdout


def test_nothing_outlives_a_killed_pytest(run_pytest):
    ended = run_pytest("""
        import os
        def test_dies(pessoa_cluster):
            assert "," not in pessoa_cluster.bootstrap
            pessoa_cluster.fault("pause", "all")
            os.kill(os.getpid(), 9)
        """, "-o", "pessoa_nodes=1")
    assert ended.returncode == -9, ended.stdout


def test_inside_dev_run_it_uses_that_cluster(run_pytest):
    ended = run_pytest("""
        import os
        outer = os.environ["PESSOA_BOOTSTRAP"]
        def test_same(pessoa_cluster):
            assert pessoa_cluster.bootstrap == outer
        """, prefix=[BINARY, "dev", "run", "--"])
    assert outcomes(ended) == {"test_same": "PASSED"}, ended.stdout


@pytest.mark.parametrize("command, nodes, complaint", [
    ("no-such-pessoa", "3", "'no-such-pessoa' was not found: install"), (BINARY, "three", "give a number of nodes"),
    (BINARY, "0", "did not start a cluster")], ids=["command", "word", "zero"])
def test_a_cluster_that_cannot_start_says_why(run_pytest, command, nodes, complaint):
    ended = run_pytest("def test_any(pessoa_cluster): pass", "-o", f"pessoa_nodes={nodes}", command=command)
    assert outcomes(ended) == {"test_any": "ERROR"} and complaint in ended.stdout
