"""Exact values, error codes and transactions, without faults."""

import math

import pytest
from cluster import Cluster
from driver import Connection, Driver, Value, encode, fails
from frames import LEASE
from proxy import Proxy

INTEGERS: list[Value] = [0, -1, 2**53 + 1, 2**63 - 1, -(2**63)]
REALS: list[Value] = [1.0, -0.0, 5e-324, 0.1 + 0.2, 1.7976931348623157e308, math.inf, -math.inf]
TEXTS: list[Value] = ["", "a\0b", "1", "2026-01-02 03:04:05", '"\\\n\u2028é😀', "é" * 64, "x" * 127, "x" * 16_384]
BLOBS: list[Value] = [b"", b"\0", b"\xff\xfe", bytes(range(256)) * 1200]


def test_values_keep_their_type_and_every_bit(client: Connection) -> None:
    typed: dict[str, list[Value]]
    typed = {"null": [None], "integer": INTEGERS, "real": REALS, "text": TEXTS, "blob": BLOBS}
    expected = [(encode(value), name) for name, values in typed.items() for value in values]

    for values in typed.values():
        for value in values:
            client.execute("INSERT INTO t(n) VALUES (?)", value)
    result = client.execute("SELECT n, typeof(n) AS type FROM t ORDER BY id")

    assert result.columns == ["n", "type"]
    assert [(encode(value), name) for value, name in result.rows] == expected


def test_the_node_reads_values_as_they_were_meant(direct: Connection) -> None:
    sql = "SELECT ? = -9223372036854775807, ? = 1.5, hex(?), hex(?)"

    assert direct.execute(sql, 1 - 2**63, 1.5, "é", b"\x01\xff").rows == [(1, 1, "C3A9", "01FF")]


def test_a_result_of_many_frames_arrives_in_order(client: Connection) -> None:
    sql = "WITH RECURSIVE r(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM r LIMIT 3000) SELECT n, zeroblob(n) FROM r"

    assert client.execute(sql).rows == [(n, bytes(n)) for n in range(1, 3001)]


def test_an_error_after_rows_fails_the_query(client: Connection) -> None:
    sql = """
        WITH RECURSIVE r(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM r LIMIT 500)
        SELECT zeroblob(1000), abs(-9223372036854775807 - n / 500) FROM r
    """

    with fails(code=1, match="integer overflow"):
        client.execute(sql)

    assert client.count() == 0


def test_a_write_reports_its_changes_and_rowid(direct: Connection) -> None:
    inserted = direct.execute("INSERT INTO t VALUES (7, 1), (9007199254740993, 2)")
    updated = direct.execute("UPDATE t SET n = 3 WHERE id = 7")

    assert (inserted.changes, inserted.last_rowid, updated.changes) == (2, 2**53 + 1, 1)


def test_errors_have_sqlites_extended_codes(client: Connection) -> None:
    client.execute("CREATE TABLE u(a UNIQUE, b NOT NULL DEFAULT 0, c CHECK (c > 0))")
    client.execute("INSERT INTO u(a) VALUES (1)")

    for sql, code, message in [
        ("SELEC 1", 1, "syntax error"),
        ("SELECT * FROM missing", 1, "no such table: missing"),
        ("INSERT INTO t VALUES ('x', 1)", 20, "datatype mismatch"),
        ("INSERT INTO t VALUES (1, 1), (1, 1)", 1555, "UNIQUE constraint failed: t.id"),
        ("INSERT INTO u(a) VALUES (1)", 2067, "UNIQUE constraint failed: u.a"),
        ("INSERT INTO u(b) VALUES (NULL)", 1299, "NOT NULL constraint failed: u.b"),
        ("INSERT INTO u(c) VALUES (0)", 275, "CHECK constraint failed"),
    ]:
        with fails(code=code, match=message):
            client.execute(sql)


def test_a_transaction_is_isolated_and_survives_a_failed_statement(direct: Connection, client: Connection) -> None:
    client.execute("BEGIN")
    client.execute("INSERT INTO t VALUES (1, 'kept')")
    with fails(code=1555):
        client.execute("INSERT INTO t VALUES (1, 'duplicate')")
    for sql in ("SAVEPOINT a", "INSERT INTO t VALUES (2, 'undone')", "ROLLBACK TO a"):
        client.execute(sql)
    counts = client.count(), direct.count()
    for sql in ("COMMIT", "BEGIN", "DELETE FROM t", "ROLLBACK"):
        client.execute(sql)

    assert counts == (1, 0)
    assert direct.execute("SELECT n FROM t").rows == [("kept",)]


@pytest.mark.parametrize("begins", [False, True])
def test_the_wait_for_the_write_lock_is_limited(
    direct: Connection, driver: Driver, node: Cluster, database: str, begins: bool
) -> None:
    node.command("configuration", "set", "write-lock=1m", "--database", database, "-c", node.hosts[0])
    waiter = driver.connect(node.hosts, database, lock_timeout=0.001)
    direct.execute("BEGIN IMMEDIATE")
    direct.execute("INSERT INTO t(n) VALUES ('holder')")

    with fails(code=5):
        waiter.execute("BEGIN IMMEDIATE" if begins else "INSERT INTO t(n) VALUES ('too early')")
    direct.execute("COMMIT")
    waiter.execute("INSERT INTO t(n) VALUES ('waiter')")

    assert direct.execute("SELECT n FROM t").rows == [("holder",), ("waiter",)]


@pytest.mark.parametrize("transport", ["upgrade"])
@pytest.mark.parametrize("consistency", ["linearizable", "lease"])
def test_only_a_connection_that_asks_for_lease_reads_gets_them(
    direct: Connection, proxy: Proxy, driver: Driver, database: str, consistency: str
) -> None:
    direct.execute("INSERT INTO t(n) VALUES (1)")

    assert driver.connect([proxy.host], database, consistency=consistency).count() == 1

    assert bool(proxy.requests[-1].flags & LEASE) == (consistency == "lease")


def test_a_missing_database_fails_the_connection(driver: Driver, node: Cluster) -> None:
    with fails(match="not found"):
        driver.connect(node.hosts, "missing")
