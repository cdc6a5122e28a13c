"""Lost requests and responses, expired sessions, unknown outcomes and recreated databases."""

from collections.abc import Callable

import pytest
from cluster import Cluster, post
from driver import Connection, Driver, fails
from proxy import SOCKET_FAULTS, Fault, Proxy

INSERT = "INSERT INTO t(n) VALUES (1)"
BUSY, BUSY_SNAPSHOT = 5, 517


def commit_insert(connection: Connection, begin: str = "BEGIN") -> bool:
    for sql in (begin, INSERT, "COMMIT"):
        connection.execute(sql)
    return True


def run_script(connection: Connection) -> bool:
    connection.script(f"BEGIN; {INSERT}; COMMIT")
    return True


# For each kind of write: a text in the request that commits, and a call that checks its own result.
WRITES: dict[str, tuple[str, Callable[[Connection], bool]]] = {
    "insert": (INSERT, lambda db: db.execute(INSERT)[2:] == (1, 1)),
    "returning": (INSERT, lambda db: db.execute(f"{INSERT} RETURNING id, 9e999 > 0").rows == [(1, 1)]),
    "execute_many": ("INTO t", lambda db: db.execute_many("INSERT INTO t SELECT 1, ?1 WHERE ?1", [[0], [1]]) == 1),
    "script": (INSERT, run_script),
    "commit": ("COMMIT", commit_insert),
}

# A socket's transaction ends if the socket breaks before the commit arrives, which has its own test.
# RFC 9110, section 9.2.2, forbids a proxy to repeat a POST, but some do.
CASES = [
    (transport, fault, write)
    for transport, faults in (("upgrade", SOCKET_FAULTS), ("post", list(Fault)))
    for fault in faults
    for write in WRITES
    if fault is not Fault.FORBID_REQUEST
    and not (transport == "upgrade" and write == "commit" and fault in (Fault.DROP_REQUEST, Fault.DELAY_REQUEST))
]


def assert_lost_until_rollback(connection: Connection) -> None:
    for sql in (INSERT, "COMMIT", "COMMIT"):
        with fails("transaction_lost"):
            connection.execute(sql)
    connection.execute("ROLLBACK")


@pytest.mark.parametrize(("transport", "fault", "write"), CASES)
def test_a_write_is_applied_once_and_returns_its_result(
    direct: Connection, client: Connection, proxy: Proxy, fault: Fault, write: str
) -> None:
    text, call = WRITES[write]
    proxy.inject(text, fault)

    assert call(client)

    proxy.delayed()
    assert direct.count() == 1
    assert client.execute("SELECT last_insert_rowid()").rows == [(1,)]


@pytest.mark.parametrize("transport", ["upgrade"])
@pytest.mark.parametrize("fault", [Fault.DROP_REQUEST, Fault.DELAY_REQUEST])
def test_a_commit_that_is_reported_as_lost_never_takes_effect(client: Connection, proxy: Proxy, fault: Fault) -> None:
    proxy.inject("COMMIT", fault)

    # The node doesn't learn that a delayed request's socket is broken, so a write lock would delay the test.
    with fails("transaction_lost"):
        commit_insert(client, "BEGIN CONCURRENT" if fault is Fault.DELAY_REQUEST else "BEGIN")
    proxy.delayed()

    assert_lost_until_rollback(client)
    assert client.count() == 0


def test_a_delayed_write_has_no_effect_after_later_writes(client: Connection, proxy: Proxy) -> None:
    proxy.inject("UPDATE", Fault.DELAY_REQUEST)
    for sql in (INSERT, "UPDATE t SET n = 2", "UPDATE t SET n = 3"):
        client.execute(sql)

    proxy.delayed()

    assert client.execute("SELECT n FROM t").rows == [(3,)]


@pytest.mark.parametrize("transport", ["post"])
def test_a_repeated_script_succeeds_although_its_second_copy_finds_the_lock_taken(
    direct: Connection, proxy: Proxy, driver: Driver, node: Cluster, database: str
) -> None:
    client = driver.connect([proxy.host], database, lock_timeout=0.001)
    # The adapter is busy with the script, so the lock's holder must be another client.
    proxy.inject(INSERT, Fault.REPEAT_REQUEST, lambda: post(node.hosts[0], database, "BEGIN IMMEDIATE"))

    run_script(client)

    assert direct.count() == 1


def test_a_failed_write_reports_its_error_after_a_lost_response(client: Connection, proxy: Proxy) -> None:
    proxy.inject("INSERT", Fault.DROP_RESPONSE)

    with fails(code=1555):
        client.execute("INSERT INTO t VALUES (1, 1), (1, 1)")


@pytest.mark.parametrize("transport", ["post"])
def test_a_write_that_a_proxy_forbids_fails_with_the_proxys_error(client: Connection, proxy: Proxy) -> None:
    proxy.inject("INSERT", Fault.FORBID_REQUEST)

    with fails(match="403"):
        client.execute(INSERT)

    assert client.count() == 0


@pytest.mark.parametrize("size", [0, 3000])
def test_a_truncated_result_is_read_again(client: Connection, proxy: Proxy, size: int) -> None:
    proxy.inject("zeroblob", Fault.TRUNCATE_RESPONSE, needs_key=False)
    values = ", ".join(f"({n})" for n in range(100))

    rows = client.execute(f"SELECT column1, zeroblob({size}) FROM (VALUES {values})").rows

    assert rows == [(n, bytes(size)) for n in range(100)]


def test_a_lost_transaction_never_continues_in_autocommit(client: Connection, proxy: Proxy) -> None:
    client.execute("BEGIN CONCURRENT")
    client.execute(INSERT)
    proxy.inject("UPDATE", Fault.DROP_RESPONSE, needs_key=False)

    with fails("transaction_lost"):
        client.execute("UPDATE t SET n = 2")

    assert_lost_until_rollback(client)
    assert client.count() == 0


def test_a_commit_that_conflicted_does_not_succeed_when_repeated(direct: Connection, client: Connection) -> None:
    client.execute("BEGIN CONCURRENT")
    client.execute("INSERT INTO t(n) VALUES (?)", client.count())
    direct.execute(INSERT)

    with fails("transaction_lost", BUSY_SNAPSHOT):
        client.execute("COMMIT")

    assert_lost_until_rollback(client)
    assert client.count() == 1


def test_a_write_in_an_expired_session_gets_a_new_one(client: Connection, proxy: Proxy) -> None:
    client.execute(INSERT)
    proxy.expire_sessions()

    client.execute(INSERT)

    assert client.count() == 2


def test_a_transaction_whose_session_has_expired_succeeds_when_retried(client: Connection, proxy: Proxy) -> None:
    client.execute(INSERT)
    proxy.expire_sessions()

    with fails("transaction_lost"):
        commit_insert(client)
    client.execute("ROLLBACK")
    commit_insert(client)

    assert client.count() == 2


@pytest.mark.parametrize("write", ["insert", "commit"])
def test_a_write_is_not_repeated_if_its_session_expires_before_the_resend(
    direct: Connection, client: Connection, proxy: Proxy, write: str
) -> None:
    text, call = WRITES[write]
    proxy.inject(text, Fault.DROP_RESPONSE, proxy.expire_sessions)

    with fails("unknown_outcome"):
        call(client)
    if write == "commit":
        client.execute("ROLLBACK")
    client.execute("INSERT INTO t(n) VALUES (2)")

    assert direct.execute("SELECT n FROM t").rows == [(1,), (2,)]


@pytest.mark.parametrize("write", ["insert", "commit"])
@pytest.mark.parametrize(("fault", "is_applied"), [(Fault.DELAY_REQUEST, False), (Fault.DROP_RESPONSE, True)])
def test_an_unknown_outcome_can_be_resolved_later(
    direct: Connection, proxy: Proxy, driver: Driver, database: str, write: str, fault: Fault, is_applied: bool
) -> None:
    text, call = WRITES[write]
    proxy.inject(text, fault, proxy.go_down)
    client = driver.connect([proxy.host], database, failover_timeout=0)

    with fails("unknown_outcome"):
        # An abandoned write lock would delay the only attempt to resolve the commit.
        commit_insert(client, "BEGIN CONCURRENT") if write == "commit" else call(client)
    with fails("unknown_outcome"):
        client.resolve(client)
    proxy.is_down = False
    if write == "commit":
        for sql in ("COMMIT", INSERT):
            with fails():
                client.execute(sql)
        client.execute("ROLLBACK")
    # Later writes must not discard the result.
    for name in "ab":
        client.execute(f"CREATE TABLE {name}(n)")

    assert direct.resolve(client) == is_applied
    proxy.delayed()
    assert direct.count() == is_applied


def test_resolving_a_write_leaves_the_connections_transaction_open(
    direct: Connection, proxy: Proxy, driver: Driver, database: str
) -> None:
    proxy.inject(INSERT, Fault.DROP_RESPONSE, proxy.go_down)
    client = driver.connect([proxy.host], database, failover_timeout=0)
    with fails("unknown_outcome"):
        client.execute(INSERT)
    direct.execute("BEGIN CONCURRENT")
    direct.execute(INSERT)

    assert direct.resolve(client)

    assert direct.count() == 2


def test_an_unavailable_cluster_is_a_retryable_error(
    direct: Connection, proxy: Proxy, driver: Driver, database: str
) -> None:
    client = driver.connect([proxy.host], database, failover_timeout=0)
    client.execute(INSERT)
    proxy.go_down()

    # Neither statement can commit, so a lost response leaves no doubt.
    for sql in ("SELECT 1", "BEGIN IMMEDIATE"):
        with fails(code=BUSY):
            client.execute(sql)
    proxy.is_down = False
    client.execute(INSERT)

    assert direct.count() == 2


def test_a_connection_never_continues_in_a_new_database_of_the_same_name(
    client: Connection, proxy: Proxy, driver: Driver, node: Cluster, database: str
) -> None:
    node.drop_database(database)
    node.create_database(database)

    # The later attempts need a new socket.
    for _ in range(3):
        with fails(match="dropped"):
            client.execute("CREATE TABLE other(a)")

    assert driver.connect([proxy.host], database).execute("SELECT * FROM sqlite_master").rows == []


def test_a_write_is_not_resent_to_a_new_database_of_the_same_name(
    client: Connection, proxy: Proxy, driver: Driver, node: Cluster, database: str
) -> None:
    def recreate() -> None:
        node.drop_database(database)
        node.create_database(database)

    proxy.inject("CREATE", Fault.DROP_RESPONSE, recreate)

    with fails("unknown_outcome"):
        client.execute("CREATE TABLE other(a)")

    assert driver.connect([proxy.host], database).execute("SELECT * FROM sqlite_master").rows == []
