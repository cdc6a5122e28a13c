"""The behavior that has no counterpart in `sqlite3`, or whose counterpart depends on the version of Python."""

import ctypes
import gc
import os
import pickle
import signal
import sqlite3
import sys
import tempfile
import threading
import time
import tracemalloc
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from itertools import chain
from pathlib import Path
from typing import Any

import pytest
from cluster import HANG_LIMIT, ROOT, Cluster, run
from proxy import Proxy

import graft

LARGE = """
    WITH RECURSIVE r(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM r LIMIT ?) SELECT n, printf('%.10000c', 'x') FROM r
"""


def test_errors_have_sqlites_extended_codes(db: graft.Connection) -> None:
    with pytest.raises(sqlite3.IntegrityError, match=r"UNIQUE constraint failed: t\.id") as caught:
        db.execute("INSERT INTO t VALUES (1, 1), (1, 1)")

    copy = pickle.loads(pickle.dumps(caught.value))
    assert (copy.sqlite_errorcode, copy.sqlite_errorname) == (1555, "SQLITE_CONSTRAINT_PRIMARYKEY")


def test_the_module_names_the_servers_version_of_sqlite(db: graft.Connection) -> None:
    assert db.execute("SELECT sqlite_version()").fetchone() == (graft.sqlite_version,)


def test_a_callback_is_refused_with_an_alternative(db: graft.Connection) -> None:
    with pytest.raises(sqlite3.NotSupportedError, match="table permissions"):
        db.set_authorizer(print)


def test_a_database_in_an_option_is_pointed_to_the_path() -> None:
    with pytest.raises(sqlite3.OperationalError, match="belongs in the path"):
        graft.connect("graft://127.0.0.1?database=shop")


def test_the_check_of_foreign_keys_names_the_option_that_turns_them_on(db: graft.Connection, url: str) -> None:
    db.executescript("""
        CREATE TABLE child(id REFERENCES t ON DELETE CASCADE);
        INSERT INTO t VALUES (1, 1); INSERT INTO child VALUES (1)
    """)

    with pytest.raises(sqlite3.IntegrityError, match="foreign_keys=on"), db:
        db.execute("DELETE FROM t")
    with pytest.raises(sqlite3.IntegrityError, match="foreign_keys=on"):
        db.executescript("DELETE FROM t; INSERT INTO t VALUES (2, 2)")
    assert db.execute("SELECT * FROM t").fetchall() == [(1, 1)]
    with closing(graft.connect(f"{url}&foreign_keys=on")) as enforcing, enforcing:
        enforcing.execute("DELETE FROM t")

    assert db.execute("SELECT * FROM child").fetchall() == []


def test_a_dump_loads_although_a_child_table_precedes_its_parent(db: graft.Connection) -> None:
    db.executescript("CREATE TABLE child(id REFERENCES t); INSERT INTO t VALUES (1, 1); INSERT INTO child VALUES (1)")
    dump = list(db.iterdump())
    db.executescript("DROP TABLE child; DROP TABLE t")

    db.executescript("\n".join(dump))

    assert list(db.iterdump()) == dump


def test_a_large_result_needs_little_memory_and_allows_writes_between_its_rows(db: graft.Connection) -> None:
    numbers = []

    tracemalloc.start()
    try:
        for number, text in db.execute(LARGE, [2000]):
            numbers.append(number if len(text) == 10_000 else None)
            if number % 500 == 0:
                with db:
                    db.execute("INSERT INTO t(n) VALUES (?)", [number])
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()

    assert numbers == list(range(1, 2001))
    assert peak < 8_000_000, "The result has 20 MB."
    assert db.execute("SELECT sum(n) FROM t").fetchone() == (5000,)


def test_an_unusable_temporary_directory_is_not_mistaken_for_a_network_failure(
    db: graft.Connection, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))

    with pytest.raises(sqlite3.OperationalError, match="TMPDIR"):
        db.execute(LARGE, [200])

    assert db.execute("SELECT 1").fetchone() == (1,)


@pytest.mark.parametrize("level", ["", None])
def test_executemany_sends_batches(proxied: graft.Connection, proxy: Proxy, level: str | None) -> None:
    proxied.isolation_level = level

    cursor = proxied.executemany("INSERT INTO t(n) VALUES (?)", ([n] for n in range(2500)))

    assert cursor.rowcount == 2500
    # Outside a transaction, the first batch is sent again with a key.
    assert proxy.count("EXECUTE_MANY INSERT") == (3 if level == "" else 4)


def test_executemany_sends_fewer_rows_of_a_long_statement(proxied: graft.Connection, proxy: Proxy) -> None:
    cursor = proxied.executemany(f"INSERT INTO t(n) /* {'x' * (1 << 20)} */ VALUES (?)", [[1]] * 9)

    assert cursor.rowcount == 9
    assert proxy.count("EXECUTE_MANY INSERT") + proxy.count("EXECUTE INSERT") == 2


@pytest.mark.parametrize("level", ["", None])
def test_a_failed_executemany_returns_the_rows_that_it_has_read_ahead(db: graft.Connection, level: str | None) -> None:
    def reuse_one_list() -> Iterator[list[int]]:
        row = [0]
        for row[0] in (1, 1, *range(2, 1001), 5, 1001, 1001, 1002):
            yield row

    db.isolation_level = level
    rows: Iterator[list[int]] = reuse_one_list()
    messages = []

    for _ in range(3):
        with pytest.raises(sqlite3.IntegrityError) as caught:
            db.executemany("INSERT INTO t(id) VALUES (?)", rows)
        rows = chain(vars(caught.value)["unexecuted"], rows)
        messages.append(str(caught.value))
    db.executemany("INSERT INTO t(id) VALUES (?)", rows)

    assert "contains 998 rows" in messages[0]
    assert "contains 1 row " in messages[2]
    assert db.execute("SELECT id FROM t").fetchall() == [(n,) for n in range(1, 1003)]


def test_a_failed_executemany_returns_the_rest_of_a_list_and_a_row_that_cannot_be_bound(db: graft.Connection) -> None:
    rows = [(1,), (1,), (2,), (3, "extra"), (4,)]

    with pytest.raises(sqlite3.IntegrityError, match=r"t\.id$") as caught:
        db.executemany("INSERT INTO t(id) VALUES (?)", rows)

    assert vars(caught.value)["unexecuted"] == rows[2:]


def test_executemany_finds_the_row_that_fails_at_the_commit(db: graft.Connection) -> None:
    db.executescript("CREATE TABLE child(id REFERENCES t); INSERT INTO t VALUES (1, 1)")
    db.isolation_level = None

    with pytest.raises(sqlite3.IntegrityError) as caught:
        db.executemany("INSERT INTO child VALUES (?)", iter([(1,)] * 20 + [(2,)] + [(1,)] * 9))

    assert vars(caught.value)["unexecuted"] == [(1,)] * 9
    assert db.execute("SELECT count(*) FROM child").fetchone() == (20,)


@pytest.mark.parametrize(
    ("transport", "seconds"),
    [("upgrade", 0.05), *(pytest.param(each, 12, marks=pytest.mark.long) for each in ("upgrade", "post"))],
)
def test_a_query_runs_until_its_timeout(proxy: Proxy, database: str, seconds: float) -> None:
    endless = "WITH RECURSIVE r(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM r) SELECT count(*) FROM r"

    with closing(graft.connect(f"graft://{proxy.host}/{database}?query_timeout={seconds}")) as connection:
        start = time.monotonic()
        with pytest.raises(sqlite3.OperationalError, match="query_timeout"):
            connection.execute(endless)

    assert time.monotonic() - start > 0.9 * seconds
    assert proxy.count("EXECUTE WITH") == 1


def test_a_wrong_number_of_parameters_has_the_message_of_sqlite3(db: graft.Connection) -> None:
    # The second time, the driver knows the number.
    for _ in range(2):
        with pytest.raises(sqlite3.ProgrammingError, match="statement uses 2, and there are 1 supplied"):
            db.execute("SELECT ?, ? AS wrong_number", [1])


@pytest.mark.parametrize("level", ["", None])
def test_timeout_limits_the_wait_for_the_write_lock(
    db: graft.Connection, node: Cluster, database: str, level: str | None
) -> None:
    node.command("configuration", "set", "write-lock=1m", "--database", database, "-c", node.hosts[0])
    db.execute("INSERT INTO t(n) VALUES (1)")

    with closing(graft.connect(node.url(database), timeout=0, isolation_level=level)) as other:
        with pytest.raises(sqlite3.OperationalError) as caught:
            other.executemany("INSERT INTO t(n) VALUES (?)", iter([(2,), (4,)]))
        db.commit()
        with other:
            other.execute("INSERT INTO t(n) VALUES (3)")

    assert vars(caught.value)["sqlite_errorname"] == "SQLITE_BUSY"
    assert vars(caught.value)["unexecuted"] == [(2,), (4,)]
    assert db.execute("SELECT n FROM t").fetchall() == [(1,), (3,)]


def test_timeout_limits_a_write_that_a_follower_forwards(cluster: Cluster) -> None:
    database = cluster.create_database()
    cluster.command("configuration", "set", "write-lock=1m", "--database", database, "-c", cluster.hosts[0])
    leader = cluster.find_leader(database)
    follower = next(host for host in cluster.hosts if host != leader)

    with (
        closing(graft.connect(cluster.url(database), timeout=HANG_LIMIT)) as holder,
        closing(graft.connect(f"graft://{follower}/{database}", timeout=0, isolation_level=None)) as other,
    ):
        other.execute("CREATE TABLE t(n)")
        holder.execute("INSERT INTO t VALUES (1)")
        with pytest.raises(sqlite3.OperationalError, match="database is locked"):
            other.execute("INSERT INTO t VALUES (2)")
        holder.commit()
        other.execute("INSERT INTO t VALUES (3)")

        assert holder.execute("SELECT n FROM t").fetchall() == [(1,), (3,)]
    cluster.drop_database(database)


def test_a_rollback_with_an_empty_dict_ends_a_lost_transaction(db: graft.Connection) -> None:
    db.execute("INSERT INTO t(n) VALUES (1)")
    vars(db)["_executor"]._client._nodes.disconnect()
    with pytest.raises(graft.TransactionLostError):
        db.execute("INSERT INTO t(n) VALUES (2)")

    db.execute("ROLLBACK", {})

    assert db.execute("SELECT n FROM t").fetchall() == []


def test_autocommit_false_keeps_a_transaction_open_and_true_opens_none(db: graft.Connection) -> None:
    db.autocommit = False
    db.execute("CREATE TABLE undone(a)")
    db.executescript("INSERT INTO t(n) VALUES (1)")
    db.rollback()
    db.executescript("INSERT INTO t(n) VALUES (2)")
    db.rollback()
    was_open = db.in_transaction
    db.execute("INSERT INTO t(n) VALUES (3)")
    db.autocommit = True
    db.execute("INSERT INTO t(n) VALUES (4)")
    db.rollback()

    assert (was_open, db.in_transaction) == (True, False)
    assert db.execute("SELECT n FROM t UNION ALL SELECT name FROM sqlite_master").fetchall() == [(3,), (4,), ("t",)]


def test_threads_need_permission_to_share_a_connection(db: graft.Connection, url: str) -> None:
    with closing(graft.connect(url, check_same_thread=False)) as shared, ThreadPoolExecutor(4) as threads:
        results = list(threads.map(lambda n: shared.execute("SELECT ?", [n]).fetchone()[0], range(40)))
        refusal = threads.submit(db.execute, "SELECT 1").exception()

    assert results == list(range(40))
    assert isinstance(refusal, sqlite3.ProgrammingError)


def run_in_child(action: Callable[[], object], fork: Callable[[], int] | None = None) -> None:
    """By default, forks as uWSGI does, without the hooks of `os.register_at_fork`."""
    if (child := (fork or ctypes.PyDLL(None).fork)()) == 0:
        status = 1
        try:
            action()
            status = 0
        finally:
            os._exit(status)
    assert os.waitpid(child, 0)[1] == 0


def test_forked_workers_do_not_share_the_session_of_a_closed_connection(db: graft.Connection, url: str) -> None:
    def insert() -> None:
        with closing(graft.connect(url)) as connection, connection:
            connection.execute("INSERT INTO t(n) VALUES (?)", [os.getpid()])

    insert()
    for _ in range(3):
        run_in_child(insert)
    insert()

    assert db.execute("SELECT count(*), count(DISTINCT n) FROM t").fetchone() == (5, 4)


def test_a_forked_child_does_not_wait_for_a_thread_of_its_parent(db: graft.Connection, url: str) -> None:
    has_started, may_finish = threading.Event(), threading.Event()

    def pause(sql: str) -> None:
        if "parent" in sql:
            has_started.set()
            may_finish.wait(HANG_LIMIT)

    def insert_in_child() -> None:
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.alarm(int(HANG_LIMIT))
        shared.execute("INSERT INTO t(n) VALUES ('child')")

    with closing(graft.connect(url, isolation_level=None, check_same_thread=False)) as shared:
        shared.set_trace_callback(pause)
        with ThreadPoolExecutor(1) as threads:
            threads.submit(shared.execute, "INSERT INTO t(n) VALUES ('parent')")
            has_started.wait(HANG_LIMIT)
            try:
                # The interpreter itself needs its hooks if another thread is active.
                run_in_child(insert_in_child, os.fork)
            finally:
                may_finish.set()

    assert db.execute("SELECT n FROM t").fetchall() == [("child",), ("parent",)]


def test_a_forked_child_does_not_send_its_parents_batch(db: graft.Connection) -> None:
    def rows() -> Iterator[list[int]]:
        yield [1]
        run_in_child(lambda: db.execute("SELECT 1"))
        yield [2]

    db.isolation_level = None
    db.executemany("INSERT INTO t(n) VALUES (?)", rows())

    assert db.execute("SELECT n FROM t").fetchall() == [(1,), (2,)]


@pytest.mark.parametrize("in_transaction", [False, True])
def test_a_forked_child_leaves_its_parents_connection_alone(db: graft.Connection, in_transaction: bool) -> None:
    with db:
        db.execute("INSERT INTO t(n) VALUES ('before')")
    cursor = db.execute(LARGE, [300])
    db.execute("INSERT INTO t(n) VALUES ('parent')" if in_transaction else "SELECT 1")

    def use_inherited_objects() -> None:
        with pytest.raises(sqlite3.ProgrammingError, match="forked"):
            cursor.fetchall()
        if in_transaction:
            with pytest.raises(sqlite3.ProgrammingError, match="forked"):
                db.commit()
        else:
            with db:
                db.execute("INSERT INTO t(n) VALUES ('child')")
        db.close()

    run_in_child(use_inherited_objects)

    with db:
        db.execute("INSERT INTO t(n) VALUES ('after')")
    names = [name for (name,) in db.execute("SELECT n FROM t")]
    assert names == ["before", "parent" if in_transaction else "child", "after"]
    assert len(cursor.fetchall()) == 300


def test_an_exit_handler_can_commit(db: graft.Connection, url: str) -> None:
    program = """if True:
        import atexit, sys
        atexit.register(lambda: db.commit())
        import graft
        db = graft.connect(sys.argv[1])
        db.execute("INSERT INTO t(n) VALUES (1)")
    """

    run(sys.executable, "-c", program, url, cwd=ROOT / "clients/python")

    assert db.execute("SELECT n FROM t").fetchall() == [(1,)]


@pytest.mark.parametrize("transport", ["upgrade", "post"])
def test_an_abandoned_transaction_is_rolled_back(db: graft.Connection, proxy: Proxy, database: str) -> None:
    graft.connect(f"graft://{proxy.host}/{database}").execute("INSERT INTO t(n) VALUES (1)")

    assert proxy.requests[-1].text == "EXECUTE ROLLBACK"


@pytest.mark.filterwarnings("ignore:unclosed <socket:ResourceWarning")
def test_a_commit_in_a_finalizer_either_succeeds_or_fails(db: graft.Connection, url: str) -> None:
    commits = []

    class Owner:
        def __init__(self, connection: graft.Connection) -> None:
            self.connection, self.cycle = connection, self
            connection.execute("INSERT INTO t(n) VALUES (1)")

        def __del__(self) -> None:
            try:
                self.connection.commit()
                commits.append(1)
            except graft.TransactionLostError:
                commits.append(0)
            self.connection.close()

    Owner(graft.connect(url, check_same_thread=False))
    gc.collect()

    assert [tuple(commits)] == db.execute("SELECT count(*) FROM t").fetchall()


def test_an_at_sign_in_an_option_does_not_change_the_host(node: Cluster) -> None:
    with closing(graft.connect(f"graft://{node.hosts[0]}?password=a&user=me@{node.reserve_address()}")) as connection:
        assert connection.execute("SELECT 1").fetchone() == (1,)


def test_connections_reuse_the_sessions_of_closed_ones(db: graft.Connection, proxy: Proxy, database: str) -> None:
    for number in range(3):
        with closing(graft.connect(f"graft://{proxy.host}/{database}", isolation_level=None)) as connection:
            connection.execute("INSERT INTO t(n) VALUES (?)", [number])

    assert len({request.session for request in proxy.requests} - {0}) == 1
    assert db.execute("SELECT n FROM t").fetchall() == [(0,), (1,), (2,)]


@pytest.mark.parametrize(
    ("url", "options", "message"),
    [
        ("app.db", {}, "expected a URL"),
        ("graft://", {}, "hosts must"),
        ("graft://{host},", {}, "hosts must"),
        ("graft://127.0.0.1:70000", {}, "hosts must"),
        ("graft://app:hunter2/x@{host}", {}, "database name"),
        ("graft://{host}/", {}, "name after '/' is empty"),
        ("graft:///?host={host}", {}, "name after '/' is empty"),
        ("graft://{host}?foreign_keys=maybe", {}, "foreign_keys must"),
        ("graft://{host}/a%0D%0Ab", {}, "database name"),
        ("graft://{host}/missing", {}, "not found"),
        ("graft://{host}?ssl=true", {}, "option ssl is"),
        ("graft://{host}?user=app&password=a&hunter", {}, "an option is"),
        ("graft://{host}?ca=", {}, "option ca is"),
        ("graft://{host}?tls=maybe", {}, "tls must"),
        ("graft://{host}?tls=true", {}, "unable to open"),
        ("graft://{host}", {"ca": "missing.pem"}, r"can't load missing\.pem"),
        ("graft://{host}", {"ca": None}, "tls=False"),
        ("graft://{host}", {"token": "hunter2\r\nx: y"}, "token"),
        ("graft://app:hunter2@{host}", {"token": "a"}, "not both"),
        ("graft://{host}", {"failover_timeout": -1}, "failover_timeout"),
        ("graft://{host}?query_timeout=0", {}, "query_timeout must be above 0"),
        ("graft://{host}?query_timeout=601", {}, "at most 600"),
        ("graft://{host}?consistency=weak", {}, "linearizable or lease"),
        ("graft://{closed}", {"failover_timeout": 2 * HANG_LIMIT}, "refused"),
    ],
)
def test_a_wrong_url_fails_at_once_without_revealing_secrets(
    node: Cluster, url: str, options: dict[str, Any], message: str
) -> None:
    with pytest.raises(sqlite3.OperationalError, match=message) as caught:
        graft.connect(url.format(host=node.hosts[0], closed=node.reserve_address()), **options)

    assert "hunter2" not in str(caught.value)
