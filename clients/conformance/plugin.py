"""A pytest plugin with the fixtures of the conformance suite. The drivers' own tests share its nodes."""

import os
import shlex
from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pytest
from cluster import Cluster
from driver import Adapter, Connection, Driver
from proxy import Proxy


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Prints the totals in the format that ./test adds up."""
    totals = {"succeeded": ["passed"], "failed": ["failed", "error"], "skipped": ["skipped"]}
    for name, outcomes in totals.items():
        reports = [report for outcome in outcomes for report in terminalreporter.stats.get(outcome, [])]
        for report in reports if name == "failed" else []:
            terminalreporter.write_line(f"failed {report.nodeid}")
        terminalreporter.write_line(f"{name}: {len(reports)}")


@pytest.fixture(scope="session")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Three nodes, which tolerate the pauses of a busy machine. A test that stops one must start it again."""
    with Cluster(tmp_path_factory.mktemp("cluster"), "--election-timeout", "2s") as nodes:
        nodes.add_nodes(3)
        yield nodes


@pytest.fixture(scope="session")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A single node, for the tests that an election on a busy machine must not disturb."""
    with Cluster(tmp_path_factory.mktemp("node")) as nodes:
        nodes.add_nodes(1)
        yield nodes


@pytest.fixture
def database(node: Cluster) -> Iterator[str]:
    name = node.create_database()
    yield name
    node.drop_database(name)


@pytest.fixture(params=["upgrade", "post"])
def transport(request: pytest.FixtureRequest) -> str:
    """A test can choose one with `parametrize`."""
    return str(request.param)


@pytest.fixture
def proxy(node: Cluster, transport: str) -> Iterator[Proxy]:
    with Proxy(node.hosts[0], allows_upgrade=transport == "upgrade") as server:
        yield server
        assert not server.faults, "No request matched the fault."


@pytest.fixture(
    scope="session",
    params=[shlex.split(line) for line in os.environ.get("GRAFT_TEST_ADAPTER", "").splitlines()] or [[]],
    ids=lambda command: os.path.basename(command[-1]) if command else "none",
)
def adapter(request: pytest.FixtureRequest) -> Iterator[Adapter]:
    """Each line of the variable is the command of an adapter. They share the nodes."""
    if not request.param:
        pytest.exit("Set GRAFT_TEST_ADAPTER to the command of the driver's adapter.", pytest.ExitCode.USAGE_ERROR)
    with closing(Adapter(request.param)) as process:
        yield process


@pytest.fixture
def driver(adapter: Adapter) -> Iterator[Driver]:
    with Driver(adapter) as connections:
        yield connections


@pytest.fixture
def direct(driver: Driver, node: Cluster, database: str) -> Connection:
    """A connection to a new database with the empty table t."""
    connection = driver.connect(node.hosts, database)
    connection.execute("CREATE TABLE t(id INTEGER PRIMARY KEY, n)")
    return connection


@pytest.fixture
def client(direct: Connection, proxy: Proxy, driver: Driver, database: str) -> Iterator[Connection]:
    """A second connection to the database of `direct`, through the proxy."""
    with closing(driver.connect([proxy.host], database)) as connection:
        yield connection
