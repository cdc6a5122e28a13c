"""What Python adds to the conformance suite's cases: interruptions, calls with several commits, and exceptions."""

import pickle
import signal
import sqlite3
import threading
from collections.abc import Callable
from contextlib import closing

import pytest
from cluster import HANG_LIMIT
from proxy import Fault, Proxy

import graft

INSERT = "INSERT INTO t(n) VALUES (1)"


def count(connection: graft.Connection) -> int:
    return int(connection.execute("SELECT count(*) FROM t").fetchone()[0])


def test_a_write_with_a_used_key_runs_in_a_new_session(db: graft.Connection) -> None:
    db.isolation_level = None
    db.execute(INSERT)
    vars(db)["_executor"]._stream._session._number -= 1

    db.execute("INSERT INTO t(n) VALUES (2)")
    db.execute("INSERT INTO t(n) VALUES (3)")

    assert db.execute("SELECT n FROM t").fetchall() == [(1,), (2,), (3,)]


def assert_lost_until_rollback(connection: graft.Connection) -> None:
    calls: list[Callable[[], object]] = [
        lambda: connection.execute(INSERT),
        lambda: connection.executemany(INSERT, [()]),
        lambda: connection.executescript(INSERT),
        connection.commit,
        connection.commit,
    ]
    for call in calls:
        with pytest.raises(graft.TransactionLostError):
            call()
        assert connection.in_transaction
    connection.rollback()


@pytest.mark.long
def test_a_transaction_that_is_too_large_is_not_reported_as_retryable(db: graft.Connection) -> None:
    with pytest.raises(sqlite3.DataError):
        db.executemany("INSERT INTO t(n) VALUES (length(?))", [[bytes(1 << 20)]] * 70)

    with pytest.raises(sqlite3.DataError, match="call rollback"):
        db.commit()


def interrupt(
    connection: graft.Connection, proxy: Proxy, fault: Fault, sql: str, *, needs_key: bool
) -> KeyboardInterrupt:
    main = threading.get_ident()
    interrupted = threading.Event()

    def send_signal() -> None:
        signal.pthread_kill(main, signal.SIGUSR1)
        interrupted.wait(HANG_LIMIT)

    proxy.inject(sql, fault, send_signal, needs_key=needs_key)
    previous = signal.signal(signal.SIGUSR1, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt) as caught:
            connection.execute(sql)
    finally:
        interrupted.set()
        signal.signal(signal.SIGUSR1, previous)
    return caught.value


def test_a_statement_that_was_interrupted_is_never_committed(proxied: graft.Connection, proxy: Proxy) -> None:
    proxied.execute("BEGIN CONCURRENT")

    interrupt(proxied, proxy, Fault.DROP_REQUEST, INSERT, needs_key=False)

    assert_lost_until_rollback(proxied)


def test_a_write_that_was_interrupted_can_be_resolved(proxied: graft.Connection, proxy: Proxy) -> None:
    proxied.isolation_level = None

    cause = interrupt(proxied, proxy, Fault.DROP_RESPONSE, INSERT, needs_key=True).__cause__

    assert isinstance(cause, graft.UnknownOutcomeError)
    assert proxied.resolve(cause)


def test_an_interrupted_query_has_no_unknown_outcome(proxied: graft.Connection, proxy: Proxy) -> None:
    proxied.isolation_level = None
    proxied.execute(INSERT)

    assert interrupt(proxied, proxy, Fault.DROP_RESPONSE, "SELECT 1", needs_key=False).__cause__ is None

    assert count(proxied) == 1


def test_an_unknown_outcome_is_not_retryable_and_survives_pickling(
    db: graft.Connection, proxy: Proxy, database: str
) -> None:
    proxy.inject(INSERT, Fault.DROP_RESPONSE, proxy.go_down)
    url = f"graft://{proxy.host}/{database}?failover_timeout=0"

    with (
        closing(graft.connect(url, isolation_level=None)) as client,
        pytest.raises(graft.UnknownOutcomeError) as caught,
    ):
        client.execute(INSERT)

    assert not isinstance(caught.value, sqlite3.OperationalError)
    assert db.resolve(pickle.loads(pickle.dumps(caught.value)))


def test_resolving_a_commit_keeps_its_changes_to_temporary_tables(
    db: graft.Connection, proxy: Proxy, database: str
) -> None:
    with closing(graft.connect(f"graft://{proxy.host}/{database}", failover_timeout=0)) as connection:
        connection.executescript("CREATE TEMP TABLE queue(n); INSERT INTO queue VALUES (1)")
        connection.execute("INSERT INTO t(n) SELECT n FROM queue")
        connection.execute("DELETE FROM queue")
        proxy.inject("COMMIT", Fault.DROP_RESPONSE, proxy.go_down)
        with pytest.raises(graft.UnknownOutcomeError) as caught:
            connection.commit()
        proxy.is_down = False
        with pytest.raises(sqlite3.ProgrammingError, match="didn't run"):
            connection.commit()

        assert connection.resolve(caught.value)

        assert (count(db), connection.execute("SELECT * FROM queue").fetchall()) == (1, [])


@pytest.mark.parametrize("is_script", [False, True])
@pytest.mark.parametrize("fault", [Fault.DROP_REQUEST, Fault.DROP_RESPONSE])
@pytest.mark.parametrize("step", [0, 1])
def test_the_outcome_of_one_commit_is_not_reported_as_that_of_a_longer_call(
    db: graft.Connection, proxy: Proxy, database: str, is_script: bool, fault: Fault, step: int
) -> None:
    size = 1 if is_script else 1000
    values = [f"step{number // size}" for number in range(3 * size)]
    proxy.inject(f"step{step}", fault, proxy.go_down)
    url = f"graft://{proxy.host}/{database}?failover_timeout=0"

    def write(connection: graft.Connection) -> None:
        if is_script:
            connection.executescript("".join(f"INSERT INTO t(n) VALUES ('{value}');" for value in values))
        else:
            connection.executemany("INSERT INTO t(n) VALUES (?)", [[value] for value in values])

    with closing(graft.connect(url, isolation_level=None)) as client, pytest.raises(graft.PartialWriteError) as caught:
        write(client)

    assert isinstance(cause := caught.value.__cause__, graft.UnknownOutcomeError)
    assert caught.value.completed == step * size
    assert db.resolve(cause) == (fault is Fault.DROP_RESPONSE)
    assert count(db) == (step + (fault is Fault.DROP_RESPONSE)) * size


@pytest.mark.parametrize("transport", ["post"])
def test_a_call_that_has_committed_rows_is_not_retryable(db: graft.Connection, proxy: Proxy, database: str) -> None:
    proxy.inject("last", Fault.THROTTLE_REQUEST)
    url = f"graft://{proxy.host}/{database}?failover_timeout=0"

    with (
        closing(graft.connect(url, isolation_level=None)) as connection,
        pytest.raises(graft.PartialWriteError, match="first 1000 rows were committed, and the others were not"),
    ):
        connection.executemany("INSERT INTO t(n) VALUES (?)", [[1]] * 1000 + [["last"]])

    assert count(db) == 1000


def test_an_implicit_transaction_does_not_begin_while_the_cluster_is_unavailable(
    db: graft.Connection, proxy: Proxy, database: str
) -> None:
    with closing(graft.connect(f"graft://{proxy.host}/{database}", failover_timeout=0)) as connection:
        proxy.go_down()
        with pytest.raises(sqlite3.OperationalError, match="nothing was applied") as caught:
            connection.execute(INSERT)
        proxy.is_down = False

        assert vars(caught.value)["sqlite_errorname"] == "SQLITE_BUSY"
        assert (connection.in_transaction, count(connection)) == (False, 0)
