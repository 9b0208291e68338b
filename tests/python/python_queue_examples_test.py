"""The two example workers. PESSOA_EXAMPLES has the one in C++, built against the installed package."""
import os
import subprocess
import sys
import threading
from pathlib import Path

import pytest

import pessoa
from world import PATIENCE

SOURCES = Path(os.environ.get("PESSOA_EXAMPLE_SOURCES", Path(__file__).resolve().parents[2] / "examples"))


@pytest.mark.parametrize("language", ["python", "cpp"])
def test_an_example_accepts_rejects_and_ends_in_order(world, until, language):
    address = world.start().rpc
    command = ([sys.executable, SOURCES / "python/queue_worker.py"] if language == "python" else
               [Path(os.environ["PESSOA_EXAMPLES"], "queue_worker"), address, "mail", "jobs"])
    with pessoa.connect(address) as cluster:
        admin = cluster.admin()
        admin.create_topic("jobs", 1)
        with cluster.producer() as producer:
            for value in ("ana", "", "rui"):
                producer.send("jobs", value)
        with subprocess.Popen(command, env={**world.env, "PESSOA_BOOTSTRAP": address}, text=True, stdout=subprocess.PIPE) as worker:
            bound = threading.Timer(PATIENCE, worker.kill)
            bound.start()
            printed = [worker.stdout.readline() for _ in range(2)]
            worker.terminate()
        bound.cancel()
        assert (printed, worker.returncode) == (["mail to ana\n", "mail to rui\n"], 0)
        until(lambda: admin.describe_queue("mail").lag == 0)
        [letter] = cluster.consumer("mail.dead").until_end()
        assert b"there is no address" in dict(letter.headers)["__dlq.errors.message"]
