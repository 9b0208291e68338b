"""The fixtures pessoa_cluster and pessoa_session_cluster. pytest loads them when the package is installed."""
from __future__ import annotations

import os
from collections.abc import Iterator

import pytest

from .testing import ClusterError, DevCluster


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("pessoa_nodes", "the number of nodes of pessoa_cluster", default="3")
    parser.addini("pessoa_command", "the command that starts them, if it is neither PESSOA_BIN nor 'pessoa' on the PATH")


@pytest.fixture(scope="session")
def pessoa_session_cluster(pytestconfig: pytest.Config) -> Iterator[DevCluster]:
    """The cluster behind pessoa_cluster, for fixtures with a wider scope. Inside `pessoa dev run` it is that command's."""
    nodes = pytestconfig.getini("pessoa_nodes")
    if not nodes.isdecimal():
        pytest.fail(f"pessoa_nodes is {nodes!r}: give a number of nodes, such as 3", pytrace=False)
    try:
        if os.environ.get("PESSOA_DEV"):
            cluster = DevCluster(os.environ)
        else:
            cluster = DevCluster.start(int(nodes), command=pytestconfig.getini("pessoa_command") or None)
    except ClusterError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with cluster:
        yield cluster


@pytest.fixture
def pessoa_cluster(pessoa_session_cluster: DevCluster) -> Iterator[DevCluster]:
    """A healthy cluster, whose addresses are in the environment. After the test it is healed, and the test's topics are deleted."""
    cluster = pessoa_session_cluster
    with cluster.isolated(), pytest.MonkeyPatch.context() as patch:
        for name in ("PESSOA_SECRET", "PESSOA_SECRET_FILE", "PESSOA_CLIENT_SETTINGS"):
            patch.delenv(name, raising=False)  # the login of another cluster
        for name, value in cluster.environment.items():
            patch.setenv(name, value)
        yield cluster
