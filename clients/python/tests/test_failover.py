"""Exactly-once writes, lost transactions and unknown outcomes."""

import pickle
import signal
import sqlite3
import threading
from collections.abc import Callable
from contextlib import closing

import pytest
from cluster import HANG_LIMIT, Cluster
from proxy import Fault, Proxy

import graft

INSERT = "INSERT INTO t(n) VALUES (1)"


def count(connection: graft.Connection) -> int:
    return int(connection.execute("SELECT count(*) FROM t").fetchone()[0])


def commit_insert(connection: graft.Connection, begin: str = "BEGIN") -> bool:
    connection.execute(begin)
    connection.execute(INSERT)
    connection.commit()
    return not connection.in_transaction


# For each kind of write: a text in the request that commits, and a call that checks its own result.
WRITES: dict[str, tuple[str, Callable[[graft.Connection], object]]] = {
    "insert": (INSERT, lambda db: db.execute(INSERT).lastrowid == 1),
    "returning": (INSERT, lambda db: db.execute(f"{INSERT} RETURNING id, 9e999 > 0").fetchall() == [(1, 1)]),
    "executemany": (INSERT, lambda db: db.executemany(INSERT, [()]).rowcount == 1),
    "executescript": ('"sequence"', lambda db: db.executescript(f"BEGIN; {INSERT}; COMMIT")),
    "commit": ("COMMIT", commit_insert),
}


@pytest.mark.parametrize("write", WRITES)
@pytest.mark.parametrize(
    "fault", [fault for fault in Fault if fault not in (Fault.REPEAT_REQUEST, Fault.FORBID_REQUEST)]
)
def test_a_write_is_applied_once_and_returns_its_result(
    db: graft.Connection, proxied: graft.Connection, proxy: Proxy, write: str, fault: Fault
) -> None:
    text, call = WRITES[write]
    proxied.isolation_level = None
    proxy.inject(text, fault)

    assert call(proxied)

    if proxy.dropped:
        assert b"message" in proxy.dropped(), "The delayed original must be rejected."
    assert count(db) == 1
    assert proxied.execute("SELECT last_insert_rowid()").fetchone() == (1,)


# RFC 9110, section 9.2.2, forbids a proxy to do this. A script's transaction then runs twice, but commits only once.
@pytest.mark.parametrize("write", WRITES)
def test_a_write_that_a_proxy_repeats_is_applied_once(
    db: graft.Connection, proxied: graft.Connection, proxy: Proxy, write: str
) -> None:
    text, call = WRITES[write]
    proxied.isolation_level = None
    proxy.inject(text, Fault.REPEAT_REQUEST)

    assert call(proxied)

    assert count(db) == 1


def test_a_write_with_a_used_key_fails_and_the_next_one_gets_a_new_session(db: graft.Connection) -> None:
    db.isolation_level = None
    db.execute(INSERT)
    vars(db)["_executor"]._stream._session._number -= 1

    with pytest.raises(sqlite3.OperationalError, match="different request") as caught:
        db.execute("INSERT INTO t(n) VALUES (2)")
    db.execute("INSERT INTO t(n) VALUES (3)")

    assert not isinstance(caught.value, graft.UnknownOutcomeError)
    assert db.execute("SELECT n FROM t").fetchall() == [(1,), (3,)]


def test_a_repeated_script_is_not_retryable_if_its_second_copy_finds_the_lock_taken(
    db: graft.Connection, proxy: Proxy, database: str, url: str
) -> None:
    with (
        closing(graft.connect(url, check_same_thread=False)) as holder,
        closing(graft.connect(f"graft://{proxy.host}/{database}", timeout=0, failover_timeout=HANG_LIMIT)) as client,
    ):
        proxy.inject('"sequence"', Fault.REPEAT_REQUEST, lambda: holder.execute("BEGIN IMMEDIATE"))

        client.executescript(f"BEGIN; {INSERT}; COMMIT")

        assert not client.in_transaction
    assert count(db) == 1


def test_a_failed_write_reports_its_error_after_a_lost_response(proxied: graft.Connection, proxy: Proxy) -> None:
    proxied.isolation_level = None
    proxy.inject("INSERT", Fault.DROP_RESPONSE)

    with pytest.raises(sqlite3.IntegrityError):
        proxied.execute("INSERT INTO t VALUES (1, 1), (1, 1)")


def test_a_write_that_a_proxy_forbids_fails_with_the_proxys_error(proxied: graft.Connection, proxy: Proxy) -> None:
    proxied.isolation_level = None
    proxy.inject("INSERT", Fault.FORBID_REQUEST)

    with pytest.raises(sqlite3.OperationalError, match=r"^HTTP 403"):
        proxied.execute(INSERT)

    assert count(proxied) == 0


def test_a_truncated_result_is_read_again(proxied: graft.Connection, proxy: Proxy) -> None:
    proxy.inject("VALUES", Fault.TRUNCATE_RESPONSE)

    rows = proxied.execute("VALUES " + ", ".join(f"({n})" for n in range(100))).fetchall()

    assert rows == [(n,) for n in range(100)]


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


def test_a_lost_transaction_never_continues_in_autocommit(proxied: graft.Connection, proxy: Proxy) -> None:
    proxied.isolation_level = None
    proxied.execute("BEGIN CONCURRENT")
    proxied.execute(INSERT)
    proxy.inject("UPDATE", Fault.DROP_RESPONSE)

    with pytest.raises(graft.TransactionLostError):
        proxied.execute("UPDATE t SET n = 2")

    assert_lost_until_rollback(proxied)
    assert count(proxied) == 0


def test_a_commit_that_cannot_reach_its_node_fails_without_further_attempts(
    proxied: graft.Connection, proxy: Proxy
) -> None:
    proxied.execute("BEGIN CONCURRENT")
    proxied.execute(INSERT)
    proxy.inject("COMMIT", Fault.DROP_REQUEST)
    proxy.inject("COMMIT", Fault.DROP_REQUEST)

    with pytest.raises(graft.TransactionLostError, match="before the commit"):
        proxied.commit()
    proxied.rollback()

    assert "outcome" in proxy.requests[-1]
    assert count(proxied) == 0


@pytest.mark.long
def test_a_transaction_that_is_too_large_is_not_reported_as_retryable(db: graft.Connection) -> None:
    with pytest.raises(sqlite3.DataError):
        db.executemany("INSERT INTO t(n) VALUES (length(?))", [[bytes(1 << 20)]] * 70)

    with pytest.raises(sqlite3.DataError, match="call rollback"):
        db.commit()


def test_a_commit_that_conflicted_does_not_succeed_when_repeated(db: graft.Connection, url: str) -> None:
    db.execute("BEGIN CONCURRENT")
    db.execute("INSERT INTO t(n) VALUES (?)", [count(db)])
    with closing(graft.connect(url, isolation_level=None)) as other:
        other.execute(INSERT)

    with pytest.raises(graft.TransactionLostError) as caught:
        db.commit()

    assert vars(caught.value)["sqlite_errorname"] == "SQLITE_BUSY_SNAPSHOT"
    assert_lost_until_rollback(db)
    assert count(db) == 1


def interrupt_insert(connection: graft.Connection, proxy: Proxy, fault: Fault) -> KeyboardInterrupt:
    main = threading.get_ident()
    interrupted = threading.Event()

    def interrupt() -> None:
        signal.pthread_kill(main, signal.SIGUSR1)
        interrupted.wait(HANG_LIMIT)

    proxy.inject(INSERT, fault, interrupt)
    previous = signal.signal(signal.SIGUSR1, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt) as caught:
            connection.execute(INSERT)
    finally:
        interrupted.set()
        signal.signal(signal.SIGUSR1, previous)
    return caught.value


def test_a_statement_that_was_interrupted_is_never_committed(proxied: graft.Connection, proxy: Proxy) -> None:
    proxied.execute("BEGIN CONCURRENT")

    interrupt_insert(proxied, proxy, Fault.DROP_REQUEST)

    assert_lost_until_rollback(proxied)


def test_a_write_that_was_interrupted_can_be_resolved(proxied: graft.Connection, proxy: Proxy) -> None:
    proxied.isolation_level = None

    cause = interrupt_insert(proxied, proxy, Fault.DROP_RESPONSE).__cause__

    assert isinstance(cause, graft.UnknownOutcomeError)
    assert proxied.resolve(cause)


@pytest.mark.parametrize("write", ["insert", "commit"])
@pytest.mark.parametrize(("fault", "is_applied"), [(Fault.DROP_REQUEST, False), (Fault.DROP_RESPONSE, True)])
def test_an_unknown_outcome_can_be_resolved_later(
    db: graft.Connection, proxy: Proxy, database: str, write: str, fault: Fault, is_applied: bool
) -> None:
    text, call = WRITES[write]
    proxy.inject(text, fault, proxy.go_down)
    url = f"graft://{proxy.host}/{database}?failover_timeout=0"

    with closing(graft.connect(url, isolation_level=None)) as connection:
        with pytest.raises(graft.UnknownOutcomeError) as caught:
            # An abandoned write lock would delay the only attempt to resolve the commit.
            commit_insert(connection, "BEGIN CONCURRENT") if write == "commit" else call(connection)
        with pytest.raises(graft.UnknownOutcomeError):
            connection.resolve(caught.value)
        proxy.is_down = False
        if write == "commit":
            for later in (connection.commit, lambda: connection.execute(INSERT)):
                with pytest.raises(sqlite3.ProgrammingError, match="didn't run"):
                    later()
            assert connection.resolve(caught.value) == is_applied
        # Later writes must not discard the result.
        connection.executescript("PRAGMA user_version = 1; PRAGMA user_version = 2")

    assert not isinstance(caught.value, sqlite3.OperationalError)
    assert db.resolve(pickle.loads(pickle.dumps(caught.value))) == is_applied
    if proxy.dropped:
        proxy.dropped()
    assert count(db) == is_applied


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
    prefix = '"sequence","sql":"INSERT INTO t(n) VALUES (\'' if is_script else ""
    proxy.inject(f"{prefix}step{step}", fault, proxy.go_down)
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


def test_a_call_that_has_committed_rows_is_not_retryable(db: graft.Connection, proxy: Proxy, database: str) -> None:
    proxy.inject("last", Fault.DROP_REQUEST)
    url = f"graft://{proxy.host}/{database}?failover_timeout=0"

    with (
        closing(graft.connect(url, isolation_level=None)) as connection,
        pytest.raises(graft.PartialWriteError, match="first 1000 rows were committed, and the others were not"),
    ):
        connection.executemany("INSERT INTO t(n) VALUES (?)", [[1]] * 1000 + [["last"]])

    assert count(db) == 1000


def test_an_unavailable_cluster_is_a_retryable_error(db: graft.Connection, proxy: Proxy, database: str) -> None:
    with closing(graft.connect(f"graft://{proxy.host}/{database}", failover_timeout=0)) as connection:
        proxy.go_down()
        with pytest.raises(sqlite3.OperationalError, match="nothing was applied") as caught:
            connection.execute(INSERT)
        proxy.is_down = False

        assert vars(caught.value)["sqlite_errorname"] == "SQLITE_BUSY"
        assert (connection.in_transaction, count(connection)) == (False, 0)


@pytest.mark.parametrize("ending", ["SIGKILL", pytest.param("SIGSTOP", marks=pytest.mark.long)])
def test_a_connection_keeps_its_state_when_its_node_fails(cluster: Cluster, ending: str) -> None:
    with (
        closing(graft.connect(cluster.url(), isolation_level=None, failover_timeout=HANG_LIMIT)) as idle,
        closing(graft.connect(cluster.url(), failover_timeout=HANG_LIMIT)) as active,
    ):
        idle.executescript("""
            DROP TABLE IF EXISTS t; CREATE TABLE t(n); PRAGMA recursive_triggers = ON;
            CREATE TEMP TABLE kept(n); INSERT INTO kept VALUES (7)
        """)
        # With these requests, the connection finds the leader.
        for _ in cluster.hosts:
            count(active)
        active.execute("INSERT INTO t VALUES ('lost')")
        host = str(active._check()._stream._nodes._host)

        cluster.processes[host].send_signal(signal.Signals[ending])
        try:
            with pytest.raises(graft.TransactionLostError):
                active.commit()
            idle.execute("INSERT INTO t SELECT n FROM kept")
        finally:
            cluster.kill(host)
            cluster.start(host)

        assert idle.execute("PRAGMA recursive_triggers").fetchone() == (1,)
        assert idle.execute("SELECT n FROM t").fetchall() == [(7,)]
