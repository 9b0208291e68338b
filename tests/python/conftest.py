"""Real nodes for the tests: a shared cluster of three, and worlds of their own for tests that end nodes."""
import subprocess
import sys
import textwrap
import time
import uuid

import pytest

import pessoa
from secured_world import SecuredWorld
from world import PATIENCE


@pytest.fixture(autouse=True)
def no_inherited_cluster(monkeypatch):
    for name in ("PESSOA_BOOTSTRAP", "PESSOA_SECRET", "PESSOA_SECRET_FILE", "PESSOA_CLIENT_SETTINGS", "PESSOA_DEV"):
        monkeypatch.delenv(name, raising=False)


def open_world():
    made = SecuredWorld()
    made.setUp()
    yield made
    made.clean()


world = pytest.fixture(open_world, name="world")
shared_world = pytest.fixture(open_world, name="shared_world", scope="session")


@pytest.fixture(scope="session")
def bootstrap(shared_world):
    shared_world.start_three_nodes()
    return shared_world.env["PESSOA_BOOTSTRAP"]


@pytest.fixture
def cluster(bootstrap):
    with pessoa.connect(bootstrap) as connected:
        yield connected


@pytest.fixture
def name():
    """For the test's topic, group and transactional id."""
    return "t" + uuid.uuid4().hex


@pytest.fixture
def topic(cluster, name):
    return cluster.admin().create_topic(name, 1).name


@pytest.fixture
def ten(cluster, topic):
    """A topic with the values 0 to 9 in one partition."""
    with cluster.producer() as producer:
        for number in range(10):
            producer.send(topic, str(number))
    return topic


@pytest.fixture
def until():
    def wait(holds):
        deadline = time.monotonic() + PATIENCE
        while not holds():
            assert time.monotonic() < deadline
            time.sleep(0.01)
    return wait


@pytest.fixture
def program():
    """Starts Python text as a process, with pipes."""
    started = []

    def start(text, *arguments, env=None):
        started.append(subprocess.Popen([sys.executable, "-u", "-c", textwrap.dedent(text), *arguments], env=env, text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        return started[-1]

    yield start
    for process in started:
        with process:
            process.kill()
