from collections.abc import Iterator
from contextlib import closing

import pytest
from cluster import HANG_LIMIT, Cluster
from proxy import Proxy
from sqlalchemy.dialects import registry

import graft

registry.register("graft", "graft.sqlalchemy", "GraftDialect")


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
