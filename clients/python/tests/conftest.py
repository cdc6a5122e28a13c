from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pytest
from cluster import HANG_LIMIT, Cluster
from proxy import Proxy
from sqlalchemy.dialects import registry

import graft

registry.register("graft", "graft.sqlalchemy", "GraftDialect")


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Prints the totals in the format that ./test adds up."""
    totals = {"succeeded": ["passed"], "failed": ["failed", "error"], "skipped": ["skipped"]}
    for name, outcomes in totals.items():
        reports = [report for outcome in outcomes for report in terminalreporter.stats.get(outcome, [])]
        for report in reports if name == "failed" else []:
            terminalreporter.write_line(f"failed {report.nodeid}")
        terminalreporter.write_line(f"{name}: {len(reports)}")


@pytest.fixture
def transport() -> str:
    """The conformance suite covers both transports. Here, a test chooses POST with `parametrize`."""
    return "upgrade"


@pytest.fixture
def url(node: Cluster, database: str) -> str:
    return node.url(database)


@pytest.fixture
def db(url: str) -> Iterator[graft.Connection]:
    """A connection to a new database with the empty table t."""
    with closing(graft.connect(url, timeout=HANG_LIMIT)) as connection:
        connection.execute("CREATE TABLE t(id INTEGER PRIMARY KEY, n)")
        yield connection


@pytest.fixture
def proxied(db: graft.Connection, proxy: Proxy, database: str) -> Iterator[graft.Connection]:
    """A second connection to the database of `db`, through the proxy."""
    with closing(graft.connect(f"graft://{proxy.host}/{database}", timeout=HANG_LIMIT)) as connection:
        yield connection
